/* The sections `hot_start` and `pretrain` of the settings (docs/train/hot-start.md). */
#ifndef MTPS_CONFIG_SECTIONS_HOT_START_H
#define MTPS_CONFIG_SECTIONS_HOT_START_H

#include "common/config/sections/data.h"

enum hot_mode { HOT_COLD, HOT_SPARSE, HOT_SPARSE_SHARED, HOT_ALL };
const char *hot_mode_name(enum hot_mode mode); /* the mode as a configuration writes it */
enum hot_state { HOT_KEEP, HOT_RESET };
enum hot_statistics { HOT_STATISTICS_KEEP, HOT_STATISTICS_FIT };
enum hot_resize { HOT_RESIZE_ERROR, HOT_RESIZE_PAD, HOT_RESIZE_CUT };

/* Perturbs the weights that a hot start loads: each becomes shrink * weight + noise * a standard normal random
 * number. */
struct perturb_cfg {
    const char *name; /* a pattern of the tables and tensors to perturb */
    double shrink, noise;
    struct origin at;
};

struct freeze_cfg {
    struct list_cfg names; /* patterns of the tables and tensors to freeze */
    uint64_t until;        /* the step at which the frozen weights begin to learn; UINT64_MAX: never */
    struct origin at;
};

struct new_task_cfg {
    uint64_t only_new, ramp, open; /* steps to: freeze loaded weights; ramp up new losses; phase in new experts */
    const char *gate;              /* a new task's gate starts "uniform", or like that of the task with this name */
};

struct hot_start_cfg {
    bool given;
    const char *from; /* the checkpoint; NULL: the pretraining, or nothing is loaded */
    enum hot_mode mode;
    struct list_cfg include, exclude;         /* patterns of the tables and tensors to load, and not to load */
    struct pairs_cfg rename;                  /* maps each new name to the old one */
    enum hot_state state_sparse, state_dense; /* what to do with the saved optimiser state; `mode` sets the default */
    enum hot_statistics statistics;           /* where the features' statistics come from; filled in by mode */
    enum hot_resize resize;
    bool relearn, has_relearn;
    struct {
        uint64_t min_count, max_age; /* load only embedding rows seen so often, and within so many steps (0: any) */
    } rows;
    struct perturb_cfg *perturb;
    size_t n_perturb;
    struct freeze_cfg *freeze;
    size_t n_freeze;
    struct pairs_cfg lr_scale; /* maps a pattern to a factor on the learning rate */
    double *lr_factor;         /* [lr_scale.n] the factors as numbers */
    struct new_task_cfg new_task;
};

struct pretrain_cfg {
    bool given;
    struct source_cfg data;
    struct pairs_cfg labels;
    struct list_cfg features;
    double epochs, weight;
    size_t batch_size; /* 0 = train.batch_size */
    struct sizes_cfg layers;
    /* The settings of the pretraining, which is a run of its own in RUN_DIR/pretrain. The main settings own them.
     * NULL if there is no pretraining or it is skipped, and in bundles. */
    struct settings *settings;
};

#endif
