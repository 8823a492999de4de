/* The plan of a hot start: what each table and tensor of the new model takes from a
 * checkpoint, and why. Made once from the configuration, the names and shapes of both
 * sides, and the changes of meaning (hot_changes.h),
 * without servers or MPI; the dry run, the report and the loading all read
 * this one object.
 *
 * A target is a table or tensor of the new model, or (skipped) a part of the checkpoint
 * that nothing takes. */
#ifndef MTPS_WORKER_HOT_PLAN_HOT_PLAN_H
#define MTPS_WORKER_HOT_PLAN_HOT_PLAN_H

#include "common/math/optim_convert.h"
#include "common/store/ckpt/ckpt.h"
#include "model/model.h"
#include "worker/hot/plan/hot_changes.h"
#include "worker/hot/plan/hot_freeze.h"

enum hot_action {
    HOT_LOADED,
    HOT_INITIALISED, /* first values of a fresh model, or zeros */
    HOT_SKIPPED      /* of the checkpoint, not taken */
};
const char *hot_action_name(enum hot_action a);

enum { HOT_CLOSED = -1 }; /* a column for an expert, or a task, that has not been loaded */

struct hot_target {
    const char *name;   /* "table/user", "tower/click/layer0/w"; of the checkpoint when skipped */
    bool is_table;
    bool holds_vectors; /* a table that no rule for rows applies to */
    const struct model_tensor *tensor; /* of the new model, or NULL */
    const struct block *block;         /* that has the tensor, or NULL; the checkpoint's when skipped */
    size_t rows, cols;  /* of a tensor now; of a table 0 and dim */
    enum hot_action action;
    const char *source; /* its name in the checkpoint; NULL when it has none */
    size_t place;       /* of the source among the checkpoint's tables or tensors */
    size_t source_rows, source_cols; /* of a table: rows there, dim */
    size_t members, source_members;  /* that share the cols of a loaded table, whose `columns` are
                                        those of one member; else 1 */
    const int *columns; /* [cols] the source's column or HOT_CLOSED: of loaded gates, and of tables
                           with a column per task that are others now; else NULL */
    const int *inputs, *outputs; /* [rows], [cols]: the source's row and column, or -1; NULL: in the source's order */
    double shift;       /* added to the loaded values */
    bool restarted;     /* initialised because its meaning has changed */
    bool is_excluded;   /* skipped because of hot_start.exclude */
    bool zero;          /* initialised with zeros */
    struct optimizer_cfg optimizer; /* in the new run */
    bool keep_state;
    bool converts_state; /* the kept state goes through `conversion` */
    struct optim_conversion conversion;
    bool anchors;       /* optim_anchor() applies, to a kept or a fresh state */
    bool resized;
    bool pads_squares;  /* the added weights get the mean of the loaded ones' squared gradients */
    double padding;     /* the factor on the first values of the columns that resizing adds */
    uint64_t min_step;  /* of a table: rows seen last before it are left out */
    size_t task;        /* the new configuration's that it belongs to, or SIZE_MAX */
    double shrink, noise;
    double scale;       /* the part of `shrink` that rescales imported vectors; 0: they are not rescaled */
    const char *reason;
};

struct hot_plan {
    struct hot_target *targets; /* tables in order, tensors in order, then what is skipped */
    size_t n, n_tables, n_tensors;
    size_t n_loaded;
    struct hot_note *notes; /* [n_notes] changes of meaning; texts are those of the changes */
    size_t n_notes;
    const char *advice; /* what mode `all` would load beyond this plan, or NULL */
    uint64_t only_new;  /* hot_start.new_task.only_new, if it applies; UINT64_MAX: the whole run */
    bool *new_task; /* [n_tasks] nothing of it is in the checkpoint */
    bool *is_learner; /* [n_tasks] its own parts train although only_new is UINT64_MAX */
    /* Above 0 for a hot start within a run, whose steps continue here. The steps in `hot_start`
     * count from it. */
    uint64_t first_step;
    const struct settings *settings; /* borrowed */
    struct ckpt *ckpt;               /* borrowed; NULL: there is none */
    const char *path;                /* of the checkpoint */
    struct settings *then;           /* the checkpoint's; NULL: nothing was looked at */
    struct text_set features;        /* of the model's cross layers, for hot_names.h */
    struct arena *arena;
};

/* Distinct keys of a table, in (bucket, key) order. */
struct hot_keys {
    const uint64_t *v;
    size_t n;
};

/* The new model's side. */
struct hot_model {
    const char *const *tables;
    const size_t *dims; /* [n_tables] */
    size_t n_tables;
    const struct model_tensor *tensors;
    size_t n_tensors;
    const struct graph *graph;
    const struct hot_changes *changes; /* borrowed; NULL: none are known */
    struct hot_freeze freeze;
    const struct hot_keys *used; /* [n_tables] those that a sample of the training rows looks up, or NULL */
};

/* Statuses: ST_MISMATCH for everything that does not fit, one line each: a pattern that fits
 * nothing, two sources for one target, a shape, other ids, nothing loaded.
 * ckpt NULL (mode cold without a checkpoint): everything is initialised. settings and the
 * names of m are borrowed. */
enum status hot_plan_make(const struct settings *s, const struct hot_model *m, struct ckpt *ckpt,
                          const char *path, struct hot_plan **out, struct error *err) MUST_USE;
void hot_plan_destroy(struct hot_plan *p);
bool hot_adds_task(const struct hot_plan *p);

#endif
