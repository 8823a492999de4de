/* The sections `train`, `publish`, `checkpoint`, `cluster` and `log` of the settings. */
#ifndef MTPS_CONFIG_SECTIONS_TRAIN_H
#define MTPS_CONFIG_SECTIONS_TRAIN_H

#include "common/config/sections/features.h"

enum decay_kind { DECAY_NONE, DECAY_COSINE, DECAY_STEP };
struct schedule_cfg {
    uint64_t warmup_steps; /* linear from lr/warmup to lr */
    enum decay_kind decay;
    double decay_floor;   /* cosine: lr ends at floor * lr */
    uint64_t decay_every; /* step decay: the updates between two decays */
    double decay_factor;  /* step decay: the factor on lr at each decay */
};

enum layer1_form { FORM_AUTO, FORM_GATHER, FORM_PROJECT };
enum precision { PRECISION_F32, PRECISION_BF16 };
enum products { PRODUCTS_OWN, PRODUCTS_BLAS };
enum device { DEVICE_CPU, DEVICE_CUDA };

struct train_cfg {
    size_t batch_size;      /* rows of a step over all workers; while it is auto, the base batch (shape.h) */
    size_t base_batch_size; /* filled in: the batch that the optimisers' settings and state refer to */
    size_t lanes;           /* power of two dividing batch_size; 1 while it is auto */
    size_t window_rows;     /* filled in: the rows of a lane that are shuffled together */
    double epochs;
    size_t continued_epochs; /* the most epochs when a hot start continues a model; 0: no limit */
    uint64_t max_steps;
    bool has_max_steps;         /* false = epochs alone decide */
    uint64_t staleness;         /* updates that a step's embedding rows lag behind */
    uint64_t network_staleness; /* updates that a step's dense parameters lag behind */
    bool has_network_staleness;
    uint64_t fresh_steps;           /* the first steps, which have no staleness */
    struct optimizer_cfg optimizer; /* the optimiser of the dense part */
    struct schedule_cfg schedule;
    uint64_t table_memory; /* bytes of all tables on all servers; 0 = no limit */
    double clip_norm;      /* global norm of the dense gradient; 0 = off */
    bool average_weights;  /* scoring uses a running mean of the dense weights */
    enum device device;    /* what computes the steps of a training */
    enum layer1_form form;
    enum precision precision;    /* the number format of matrix products */
    enum products products;      /* what computes matrix products in f32 */
    struct every_cfg eval_every; /* how often data.valid is evaluated */
    bool early_stop;
    const char *early_stop_task;   /* a score's name or "mean" (of the tasks) */
    const char *early_stop_metric; /* such as auc or ndcg@10 */
    size_t early_stop_patience;
};

enum publish_rows { PUBLISH_F32, PUBLISH_F16, PUBLISH_INT8 };
struct publish_cfg {
    size_t keep; /* the number of versions to keep */
    enum publish_rows rows;
    bool with_joins, with_counters;
    bool recounts;          /* `predict` and `eval` recompute counters for rows older than the bundle's */
    struct list_cfg shared; /* names and patterns of the features that all rows of a request share */
    size_t min_count;
    size_t max_age; /* the greatest age of a published row, in steps; 0: any age */
    bool project;
};

struct checkpoint_cfg {
    struct every_cfg every;
    size_t keep;
    size_t increments;       /* incremental checkpoints in a row between full ones; 0: none */
    double increments_share; /* the most bytes of the increments, as a fraction of the full checkpoint */
    const char *mirror;      /* address of the run's copy (common/store/mirror), or NULL */
};

/* How gradients, parameters and rows travel. Loaded settings never have WIRE_FORMAT_AUTO. */
enum wire_format { WIRE_FORMAT_F32, WIRE_FORMAT_BF16, WIRE_FORMAT_AUTO };

struct cluster_cfg {
    size_t servers;             /* the number of parameter servers; 0 = auto */
    struct list_cfg servers_on; /* the hosts that may run servers; empty = all */
    size_t threads;             /* threads of a worker; 0 = auto */
    size_t server_threads;      /* threads of a server; 0 = auto */
    double deadline_s;
    double storage_deadline_s;
    enum wire_format wire;
};

struct log_cfg {
    int level; /* 0 error, 1 warning, 2 info, 3 debug */
    struct every_cfg every;
};

#endif
