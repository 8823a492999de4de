/* Compares what each feature and task of a hot start means in the new run with what it meant in the checkpoint
 * (docs/spec/hot-start-rules.md). An equal name does not prove that the old statistics, embedding rows or weights
 * still apply.
 *
 * The comparison runs before the model is built, because it decides which statistics are kept, and these fix the
 * number of one-hot inputs. The hot start's plan then applies the result to tables and tensors.
 *
 * By listing a feature or task in hot_start.rename, even under an unchanged name, the user declares that its changed
 * source or label still means the same. An entry of hot_start.rename is ignored if the checkpoint's own run has
 * already applied it (same_meaning.h). */
#ifndef MTPS_WORKER_HOT_PLAN_HOT_CHANGES_H
#define MTPS_WORKER_HOT_PLAN_HOT_CHANGES_H

#include "common/base/containers/sets.h"
#include "common/base/mem.h"
#include "common/config/print/diff.h"
#include "common/store/ckpt/ckpt.h"
#include "data/feature/fit_carry.h"
#include "model/model.h"
#include "worker/state/parts.h"

struct hot_feature {
    struct hot_note note;
    size_t old;        /* index in the checkpoint's schema; SIZE_MAX: the feature is new */
    bool other_ids;    /* its ids mean something else now, so the old embedding rows do not apply */
    bool other_input;  /* its input means something else now, so the old weights do not apply */
    const int *inputs; /* for a dense or one-hot feature: each input's index in the checkpoint; NULL: unchanged */
};

struct hot_task {
    struct hot_note note;
    size_t old;        /* index among the checkpoint's tasks; SIZE_MAX: the task is new */
    bool other_labels; /* the labels' definition or scale has changed */
    bool other_output; /* the task's old output layer does not apply */
    bool other_units;  /* the label's unit has changed, so the task's whole old tower does not apply */
    bool is_converted; /* the task's loaded output layer is rescaled to the label's new unit */
    double bias_shift; /* added to the task's output bias */
};

struct hot_changes {
    const struct schema *now;     /* borrowed */
    struct schema *then;          /* the checkpoint's schema */
    struct hot_feature *features; /* [now->n_features] how each feature compares with the checkpoint's */
    struct hot_task *tasks;       /* [n_tasks] */
    struct hot_note reading;      /* a note on changed settings of how data is read, such as data.values */
    bool informative;             /* at least one feature gives the dense layers the same input as in the checkpoint */
    /* The name of a regression task whose large labels dominated the training of the checkpoint's shared layers, and
     * that no longer dominates in the new run; or NULL. */
    const char *dominant_task;
    bool *old_input_stays;           /* [then->n_features] whether the new model still gets each old feature's input */
    struct hot_gradients *gradients; /* how the gradients' sizes change (hot_gradients.h) */
    struct settings *old_settings;
    struct model *old_model; /* the checkpoint's model, which tells what its tensors stand for */
    struct text_set names;   /* the names of the present features, in order */
    struct arena arena;
};

/* Compares the features and tasks with the checkpoint's, and gives fit the checkpoint's statistics where they still
 * apply. *out is NULL for mode cold and for a checkpoint of imported tables alone. The result borrows from now and
 * fit, but not from ckpt. ST_MISMATCH when a changed task has no labels. */
enum status hot_changes_make(const struct schema *now, struct fit *fit, struct ckpt *ckpt, struct hot_changes **out,
                             struct error *err) MUST_USE;
void hot_changes_destroy(struct hot_changes *c);

/* Whether the checkpoint, whose state is read, has only imported tables and no model. */
bool hot_is_imported(struct ckpt *ckpt);

/* Classifies how the model differs from the checkpoint's, as settings_model_change() does, with two refinements.
 * Changing a feature's default counts as no change if that feature was never missing in the learnt rows. Adding or
 * removing a feature gives CHANGE_OTHER if some block must then be initialised anew, or computes something else for
 * the other features. ckpt_read_state() must have been called. */
enum status hot_model_change(const struct schema *now, const struct settings *then, struct ckpt *ckpt,
                             enum model_change *out, struct error *err) MUST_USE;

/* Whether an entry of `features` has the name, or a pattern for it. */
bool hot_has_feature(const struct settings *s, const char *name);

/* The feature of the new run with this name, or NULL. */
const struct hot_feature *hot_changes_feature(const struct hot_changes *c, struct text name);

/* The argument of the callback hot_past_task(). fit_compute() calls that to find a task's label statistics in the
 * hot start's checkpoint, under the task's old name if it was renamed. */
struct hot_past {
    const struct settings *settings; /* the new run's */
    struct ckpt *ckpt;               /* the earlier run's checkpoint, with its state read */
};
const struct named_array *hot_past_task(void *past, const char *name);

/* Returns the name of a changed setting that gives a table of vectors other rows than it had in the checkpoint, or
 * NULL. */
const char *hot_other_vectors(const struct table_cfg *now, const struct table_cfg *then);

#endif
