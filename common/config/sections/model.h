/* The sections `tasks` and `model` of the settings. */
#ifndef MTPS_CONFIG_SECTIONS_MODEL_H
#define MTPS_CONFIG_SECTIONS_MODEL_H

#include "common/config/sections/features.h"

/* The number of a line in common/kinds/losses.def. A new loss needs no name here, because code
 * asks the loss's entry (common/kinds/loss.h). */
enum loss_kind {
    LOSS_BCE,
    LOSS_MSE,
    LOSS_HUBER,
    LOSS_WEIGHTED_LOGISTIC,
    LOSS_COMPLETION,
    LOSS_LOG_MSE,
    LOSS_SOFTMAX /* the retrieval task's loss: a label is 1 or absent, and a prediction is a score */
};
enum norm { NORM_NONE, NORM_LAYER };

/* The settings of a multilayer perceptron, such as a tower, a gate or an expert. */
struct mlp_cfg {
    bool given;
    struct sizes_cfg layers;
    enum activation activation;
    enum norm norm;     /* normalises the input of the activation */
    double dropout;     /* the fraction of the activations that is dropped */
    struct list_cfg of; /* the layers' inputs, in place of those that the model's type would give */
};

/* The two sides of two_tower and of the retrieval task. */
enum model_side { SIDE_USER, SIDE_ITEM, N_SIDES };

enum catalogue_source { CATALOGUE_LOG, CATALOGUE_TABLE, CATALOGUE_BOTH };
enum draw_new { DRAW_NEW_EVENLY, DRAW_NEW_BY_SCORE };

/* Predicts an item's popularity from its content (model/retrieval/popularity_loss.h). */
struct popularity_cfg {
    bool given;
    struct list_cfg of;
    double weight; /* the weight of the predicted popularity in the score */
};
/* A regression predicts each item's popularity from its content vector, which is first scaled to this Euclidean
 * length. So long a vector needs only small weights, which Adam reaches in a few hundred steps at its usual learning
 * rate. */
enum { POPULARITY_INPUT_LENGTH = 12 };
#define POPULARITY_BLOCK "retrieve/popularity"

/* Makes a task the retrieval task (docs/serve/retrieval.md). */
struct retrieve_cfg {
    bool given;
    struct text_cfg item;    /* name of the id feature that names an item */
    const char *item_column; /* filled in: the column that the item's feature reads */
    enum catalogue_source catalogue;
    struct list_cfg columns;      /* further columns of the log that belong to the item */
    struct mlp_cfg side[N_SIDES]; /* the layers of the user and item towers; `of` is filled in */
    size_t negatives;             /* negative items drawn in each step; 0 with all_negatives */
    bool all_negatives;
    double sampling; /* negatives are drawn in proportion to an item's count to this power */
    double temperature;
    bool normalize, bias;
    const char *bias_feature; /* filled in: the feature added to hold each item's bias, or NULL */
    struct popularity_cfg popularity;
    struct text_cfg seen;       /* name of the list counter with the user's seen items */
    bool keep_seen;             /* lists may repeat seen items, unless a request drops them */
    struct list_cfg candidates; /* names of counters whose items are ranked too */
    enum draw_new draw_new;     /* how new items are drawn for the positions that a list reserves for exploration */
    struct origin at;
};

struct task_cfg {
    const char *name;
    struct text_cfg label, present, row_weight; /* expressions; `present` and `row_weight` are optional */
    struct text_cfg duration;                   /* the divisor of the label for the loss `completion`, else NULL */
    double weight;
    enum loss_kind loss;
    struct text_cfg loss_expression; /* what training minimises instead of the loss's formula */
    double huber_delta, tweedie_power;
    bool standardize; /* standardise the labels of mse and huber, if they are very large or small */
    /* Set for `standardize: auto`. It differs from `true` only if the task has a `weight` other than 1, which the
     * user may have chosen for the unscaled loss. */
    bool standardize_is_auto;
    double list_weight;     /* the weight of the listwise loss over the rows of one data.group; 0: none */
    struct list_cfg output; /* the blocks whose sum is the logit; loading fills in the model's if the task names none */
    struct mlp_cfg tower;   /* filled in: the task's own tower, or the model's */
    struct mlp_cfg gate;
    size_t own;     /* filled in: the task's own experts (cgc, ple) */
    bool has_own;   /* the configuration gives the number of own experts, even if it is 0 */
    size_t own_dim; /* the width of the task's own embeddings; 0: it has none */
    /* Set for `own_dim: auto`. The width is then 0 in a run from scratch, and otherwise follows from the checkpoint
     * that the run continues (load/own_dim.h). */
    bool own_dim_is_auto;
    struct retrieve_cfg retrieve;
    struct origin at;
};

enum model_type {
    MODEL_LR,
    MODEL_FM,
    MODEL_DNN,
    MODEL_WIDE_DEEP,
    MODEL_DEEPFM,
    MODEL_SHARE_BOTTOM,
    MODEL_OMOE,
    MODEL_MMOE,
    MODEL_CGC,
    MODEL_PLE,
    MODEL_TWO_TOWER,
    MODEL_ESMM,
    MODEL_AITM,
    MODEL_BLOCKS /* the user's own blocks; the other types are presets (common/config/presets/) */
};
/* Returns a model type's name as it is written, such as "lr". */
const char *model_type_name(enum model_type type);

struct side_cfg {
    struct list_cfg features; /* the tower's features, as names and patterns; ranges are expanded */
    struct mlp_cfg mlp;       /* the tower's layers, of which the last gives the user's or item's vector */
};

/* How the losses of several tasks become one gradient (docs/train/models.md). */
enum balance_kind { BALANCE_FIXED, BALANCE_UNCERTAINTY, BALANCE_DWA, BALANCE_PCGRAD, BALANCE_MGDA };
struct balance_cfg {
    enum balance_kind kind;
    uint64_t window;    /* dwa (dynamic weight average): the steps over which each task's loss is averaged */
    double temperature; /* dwa: the temperature of the softmax over the tasks */
};

/* A node of the parsed YAML. struct open_cfg below uses it for the value of a key that the general configuration
 * parser does not interpret, such as a block's kind with its options. */
struct node;
struct open_cfg {
    const char *key;
    const struct node *value;
    struct origin at;
};

/* An entry of model.blocks. Kinds and their options are known only to model/blocks/. */
struct block_cfg {
    const char *name;
    struct open_cfg kind; /* the block's kind, whose value is a mapping of options */
    struct list_cfg of, except;
    struct list_cfg tasks; /* the tasks that `for` lists, which each get the block; unused if it is for all */
    bool for_all_tasks;
    size_t count; /* the number of copies of the block; 0: just one, with no number in its name */
    struct origin at;
};

struct model_cfg {
    enum model_type type;
    struct block_cfg *blocks;
    size_t n_blocks;
    struct list_cfg output;
    struct mlp_cfg bottom; /* the shared bottom network of share_bottom, esmm, aitm, dnn and the types built on dnn */
    size_t expert_count;   /* the number of experts in omoe and mmoe */
    size_t expert_own;     /* each task's own experts in cgc and ple */
    size_t expert_shared;  /* the shared experts in cgc and ple */
    bool has_expert_own, has_expert_shared; /* the number is given, even if it is 0 */
    size_t expert_levels;                   /* the stacked levels of experts in ple */
    struct list_cfg wide_features;          /* wide_deep: names and patterns, ranges expanded */
    struct list_cfg wide_only;              /* the wide features that nothing else reads */
    bool has_wide_only;                     /* model.wide.only is given; otherwise only feature crosses are wide-only */
    struct optimizer_cfg wide_optimizer;    /* fm, deepfm, wide_deep: the optimiser of the wide part */
    struct mlp_cfg experts;                 /* layers of one expert */
    struct mlp_cfg gates;                   /* hidden layers of a gate; none = one linear layer */
    struct mlp_cfg towers;
    struct mlp_cfg bias_tower;    /* hidden layers over the features for training only */
    struct list_cfg interactions; /* names and patterns of the features to multiply in pairs; no ranges */
    size_t cross_layers;          /* the number of cross layers; for every type but lr and fm */
    size_t cross_rank;            /* the rank of a cross layer's matrix; 0 = full */
    struct balance_cfg balance;
    struct side_cfg user, item; /* the features of each tower in two_tower */
    double temperature;         /* two_tower: divides the cosine */
    struct list_cfg funnel;     /* names of tasks in order, two or more; empty: none */
    struct sizes_cfg steps;     /* filled in: the funnel's tasks as indices */
    size_t members;             /* models that differ by their seed; scores are their mean */
    double aitm_constraint;     /* the weight of aitm's penalty for scoring a funnel's task above the one before it */
    bool aitm_stop_gradient;
};

/* A *score* is a value that is predicted and measured: a task's own, or that of a funnel's task given the task
 * before it, such as "buy|click". */
enum { SCORE_OF_TASK = -1 };
struct score_cfg {
    const char *name;
    size_t task;
    /* For a conditional score such as "buy|click", the index of the task that is taken as given (click).
     * SCORE_OF_TASK for a task's plain score. */
    ptrdiff_t given;
};

#endif
