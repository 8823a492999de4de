/* What a worker holds besides the servers: the data it reads, the statistics
 * that are part of the model, and the model. Built the same way for train, eval,
 * predict and bench. With a crew, the functions that open data, and session_model(), are
 * collective: all workers share the work, and get the same result. */
#ifndef MTPS_WORKER_SESSION_SESSION_H
#define MTPS_WORKER_SESSION_SESSION_H

#include "common/net/topology.h"
#include "common/net/transport.h"
#include "data/prepared/dataset.h"
#include "data/prepared/fit/carried.h"
#include "data/prepared/retrieval/histories.h"
#include "model/assemble/tables.h"
#include "worker/client/crew.h"
#include "worker/hot/plan/hot_freeze.h"
#include "worker/state/parts.h"

enum session_use { SESSION_TRAIN = 1, SESSION_VALID = 2, SESSION_EVAL = 4, SESSION_INPUT = 8 };
/* Further flags of `uses`. They set dataset_spec.refuses_ambiguous and schema_plan.refuses_id_words. */
enum { SESSION_UNAMBIGUOUS = 16, SESSION_REFUSES_ID_WORDS = 32 };

struct session_spec {
    const struct settings *settings; /* borrowed, as everything here */
    struct transport *net;           /* NULL in one process */
    const struct crew *crew;         /* NULL: this process works alone */
    size_t threads;                  /* that read the data; 0: all cores */
    unsigned uses;
    const struct source_cfg *input; /* SESSION_INPUT: rows to score */
    const char *const *keep;        /* columns whose text is kept */
    size_t n_keep, n_shown;         /* the first n_shown are also kept in the spelling of their files */
    const char *keep_option;        /* who asks for them: "--keep" */
    bool calibrates;                /* the command replaces the checkpoint's calibration */
    /* The columns of a followed log, or NULL. With them no data is opened: each pass becomes
     * the training data in turn. */
    const struct raw_columns *columns;
    /* Of a training, or NULL. The leader has filled it from the checkpoint that it resumes or starts
     * hot from. The session tells the others, and adds the states after the training files. */
    struct carried *carried;
};

enum { SESSION_DIGEST = 2 * DATASET_DIGEST };

/* What a hot start has brought of the catalogue and the histories (inheritance.h). */
struct inherited_items {
    const size_t *n_groups;              /* [histories.n] */
    const struct counter_cfg *seen_list; /* that stands for seen items without states; or NULL */
    size_t n_items;
    const char *new_column; /* the first column of the log that those items did not have; or NULL */
    size_t n_lacking;       /* of those items, which no row has given the new columns */
};

struct session {
    struct session_spec spec;
    struct team workers;
    const struct team *team; /* the workers, or NULL without a crew */
    struct schema *schema;
    struct dataset *train, *valid, *eval; /* those in use; eval also holds SESSION_INPUT */
    struct fit *fit;
    struct model *model;
    /* These come with the model, and every worker has them (session_retrieval.h). */
    struct catalogue *catalogue;     /* of the retrieval task, or NULL */
    struct item_rows *items;         /* its items as rows */
    struct histories histories;      /* of list counters; most models have none */
    struct row_checks *row_checks;   /* at the leader, once it has checked rows */
    struct calibration *calibration; /* that scoring applies, or NULL: session_calibration.h */
    struct factors *factors;         /* on the scores, which scoring applies: session_factors.h */
    struct factor_sums *factor_sums; /* [n_tasks] that they come from, or NULL */
    uint8_t *project;                /* [n_features] form of layer 1, kept in checkpoints */
    struct model_tables *tables;
    enum use preparing;                /* the source that is being prepared, ... */
    double preparing_since;            /* ... and since when, by clock_seconds() */
    bool advised;                      /* the log has advised data.one_pass */
    char data_digest[SESSION_DIGEST];  /* of what training reads; "" in other sessions */
    struct named_array *lists;         /* [n_lists] statistics of lists for checkpoints, in the schema's */
    size_t n_lists;                    /* arena; the leader of a training alone has them */
    struct step_shape *earlier_shapes; /* of a resumed run (shape_history.h) */
    size_t n_earlier_shapes;
    uint64_t shape_step;     /* the first with the shape of the settings */
    struct rates *rates;     /* of a hot start, or NULL: everything learns plainly */
    bool *imported;          /* [tables->n] as in ckpt_imported.h, or NULL: none is */
    bool *got_vectors;       /* [tables->n] as in ckpt_table_got_vectors(), or NULL: none has */
    bool lacks_import_marks; /* a table descends from a checkpoint with ckpt_lacks_import_marks() */
    double *scales;          /* [tables->n] the factors of imported vectors (ckpt_imported.h), or NULL: all are 1 */
    struct ckpt *hot;        /* borrowed: the checkpoint that training starts hot from, or NULL */
    bool continues_job;      /* that checkpoint is the followed job's own, so its counts go on */
    struct inherited_items inherited;
    struct learnt *learnt; /* which rows the model has learnt, or NULL */
    bool continues_model;  /* a hot start trains an unchanged model on new rows */
    bool is_idle;          /* it has no new rows, and takes no step */
    bool repeats_rows;     /* a hot start has no training row that is new to its checkpoint */
    /* Why a new hot start would be worse than a training from scratch on all of its source's rows, or NULL. */
    const char *handicap;
    struct hot_freeze freeze;    /* that the rows of a new hot start call for */
    struct held_out *held_out;   /* whether valid and eval are new to it (worker/learnt), or NULL */
    struct hot_changes *changes; /* of features and tasks since that checkpoint, or NULL */
    bool keeps_shape;            /* a resumed run goes on in the shape of its checkpoint, ... */
    uint16_t kept_sweeps;        /* ... which has these */
    double later_rate;           /* of small_batch_later_rate(), if it is below 1; else 0 */
};

static inline bool session_follows(const struct session *s)
{
    return s->spec.columns != NULL;
}

/* `resumed` may be NULL. */
static inline struct state_origin session_origin(const struct session *s, struct ckpt *resumed)
{
    return (struct state_origin){resumed, s->hot, s->continues_job};
}

/* Reads the headers, and opens the data sets in use. A training with data.one_pass leaves
 * data.eval to session_open_eval(), so that its first step does not wait for it. */
enum status session_open(const struct session_spec *spec, struct session **out, struct error *err) MUST_USE;
void session_close(struct session *s);
bool session_has_eval(const struct session *s);
enum status session_open_eval(struct session *s, struct error *err) MUST_USE;
/* The second half of session_open(). */
enum status session_open_data(struct session *s, struct error *err) MUST_USE;

/* Whether the counter has times and the model needs it, so that checkpoints have its states. */
bool session_keeps_states(const struct session *s, const struct counter_cfg *cfg);

/* Collective. Builds the schema from the source's columns, which only the leader reads. */
enum status session_schema(const struct settings *settings, const struct source_cfg *source, bool labels_optional,
                           const struct team *team, struct schema **out, struct error *err) MUST_USE;

/* Statistics and model: from a checkpoint (its statistics and forms), or with
 * ckpt NULL fitted on the training rows. */
enum status session_model(struct session *s, struct ckpt *ckpt, struct error *err) MUST_USE;

/* Its first part, for a caller that must know the rows before the model is made. It leaves out
 * those that a hot start has learnt. */
enum status session_select_rows(struct session *s, struct ckpt *ckpt, struct error *err) MUST_USE;

/* Logs the parts of the model. */
void session_log_model(const struct session *s);

/* Makes a model of the session's features, statistics and forms. */
enum status session_assemble(const struct session *s, struct model **out, struct error *err) MUST_USE;

/* Starts the parts of STATE_AFTER_MODEL, from the resumed checkpoint or by the plan of a hot start. */
enum status session_after_model(struct session *s, struct ckpt *ckpt, const struct hot_plan *plan,
                                struct error *err) MUST_USE;

/* Names the contents of all open data sets. The first 32 characters name the training data. */
enum { SESSION_DATA_NAME = 4 * DATASET_DIGEST };
void session_data_name(const struct session *s, char out[SESSION_DATA_NAME]);

/* ST_MISMATCH unless the session's training data (and validation data in files of
 * its own) is what the checkpoint was trained on. Only the leader checks. */
enum status session_same_data(const struct session *s, struct ckpt *ckpt, struct error *err) MUST_USE;

/* Rows of a full lane batch, steps of an epoch, and steps that training will take. With
 * data.one_pass the last two are estimates. */
size_t session_lane_rows(const struct settings *s);
uint64_t session_epoch_steps(const struct session *s);
uint64_t session_total_steps(const struct session *s);
/* The step at which training ends, unless data.one_pass reaches the end of the data before. */
uint64_t session_step_limit(const struct session *s);

/* Dense parameters (what checkpoints hold, no padding) of the model that these
 * settings make of the session's features and statistics. They may differ from
 * the session's own in `model`, `train` and the tasks' parts. After session_model. */
enum status session_count_params(const struct session *s, const struct settings *settings, size_t *params,
                                 struct error *err) MUST_USE;

/* Capacities for model_work_create and infer for batches of `rows`; arrays live
 * in the session's caps, freed with it. */
struct session_caps {
    struct model_caps caps;
    size_t *distinct; /* caps.max_distinct, to write to */
    size_t *max_keys; /* [tables->n] distinct keys at most */
};
enum status session_caps_make(const struct session *s, const struct dataset *d, size_t rows, struct session_caps *out,
                              struct error *err) MUST_USE;
/* Capacities for the batches of a lane, with twice the usual distinct ids of lists. A batch may
 * exceed them, and then session_caps_grow() raises them and returns true. */
enum status session_caps_expected(const struct session *s, struct session_caps *out, struct error *err) MUST_USE;
bool session_caps_grow(const struct session *s, const struct batch *b, struct session_caps *c);
void session_caps_close(struct session_caps *c);

#endif
