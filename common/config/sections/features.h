/* The sections `features` and `tables` of the settings. */
#ifndef MTPS_CONFIG_SECTIONS_FEATURES_H
#define MTPS_CONFIG_SECTIONS_FEATURES_H

#include "common/config/sections/basics.h"

enum feature_kind { FEATURE_ID, FEATURE_DENSE, FEATURE_ONE_HOT };
enum keep_side { KEEP_FIRST, KEEP_LAST };
enum pool { POOL_SUM, POOL_MEAN, POOL_SQRTN, POOL_ATTENTION };
enum activation { ACT_RELU, ACT_GELU, ACT_SILU, ACT_TANH };
/* How a list is pooled against another feature (model/blocks/kinds/attention.c). */
struct attention_cfg {
    const char *target; /* name of a single-valued id feature */
    struct sizes_cfg layers;
    enum activation activation;
};

enum key_kind { KEY_HASH, KEY_UINT64 };

enum transform_kind { TRANSFORM_LOG1P, TRANSFORM_STANDARDIZE, TRANSFORM_MINMAX, TRANSFORM_CLIP };
struct transform_cfg {
    enum transform_kind kind;
    double low, high; /* the limits of clip */
};
enum { MAX_TRANSFORMS = 8 };

/* One entry of `features`. With the key `names` it defines a group of features, and `names` then has several names
 * or patterns. Ranges such as a0..17 are expanded already. Patterns with * or ? are matched against the data's
 * columns later, by schema_build(). */
struct feature_cfg {
    struct list_cfg names;
    bool is_group;
    struct list_cfg except; /* patterns of columns that a group of features leaves out */
    enum feature_kind kind;
    const char *column;       /* the column to read; NULL = the feature's name */
    struct text_cfg expr;     /* computes the feature, instead of a column */
    struct list_cfg cross;    /* names of the two id features to cross; empty = not a cross */
    size_t bucketize;         /* N quantile buckets; 0 = not bucketized */
    const char *split;        /* multi-valued: separator; NULL = single-valued */
    const char *weight_split; /* separates an item's id from its weight; NULL = no weights */
    bool multi;               /* slot format: every id feature is multi-valued */
    enum keep_side keep;
    size_t max_len; /* the most values of a list; 0 = no limit */
    enum pool pool;
    struct attention_cfg attention; /* the options of `pool: attention` */
    const char *table;              /* the embedding table's name; NULL = the feature's name */
    size_t dim;                     /* the embedding width, which is copied to its table; 0: the table's own */
    enum key_kind key;
    size_t width; /* the length of a dense vector; 1 otherwise */
    struct transform_cfg transform[MAX_TRANSFORMS];
    size_t n_transforms;
    double default_value; /* replaces a missing dense value, before the transforms */
    bool default_mean;
    size_t max_levels; /* the most levels of a one_hot feature */
    bool has_missing;
    bool keeps_missing_items;
    bool training_only; /* read by the bias tower alone, and absent when scoring */
    bool is_item_bias;  /* mtps added it for retrieve.bias; it is no ordinary input of the model */
    struct list_cfg missing;
    struct origin at;
};

enum init_kind { INIT_ZERO, INIT_NORMAL, INIT_UNIFORM, INIT_CONSTANT };
enum row_dtype { ROWS_F32, ROWS_BF16 };
struct init_cfg {
    enum init_kind kind;
    double scale;         /* normal: the standard deviation; uniform: the bound; constant: the value */
    enum row_dtype dtype; /* the table's type, to which values are rounded */
};

/* The number of a line in common/kinds/optimizers.def. A new optimiser needs no name here, because
 * code asks the optimiser's entry (common/kinds/optimizer.h). */
enum optimizer_kind { OPT_SGD, OPT_ADAGRAD, OPT_ROWWISE_ADAGRAD, OPT_ADAM, OPT_FTRL };
struct optimizer_cfg {
    enum optimizer_kind kind;
    double lr;
    double initial_accumulator; /* the initial sum of squares of adagrad and rowwise_adagrad */
    double beta1, beta2;        /* the decay rates of adam's moments */
    double eps;
    double beta, l1, l2; /* the parameters of ftrl */
    double weight_decay; /* decoupled weight decay, as in AdamW; only for the dense part */
    double batches;      /* the batch size divided by the base batch (shape.h); 0 stands for 1 */
    bool rescales_beta2; /* adam: beta2 acts once for each base batch; dense part only */
};

/* The settings of one embedding table: an entry of `tables`, merged with `tables.default`. A table that has no entry
 * uses `default` itself. */
struct table_cfg {
    const char *name; /* "default" for the default entry, always element 0 */
    size_t dim;
    /* The column of a side table whose vectors are this table's rows, which are then never trained. */
    struct text_cfg vectors;
    bool center;          /* subtract the mean from the vectors, and scale them to length 1 */
    enum row_dtype dtype; /* how weights are stored */
    struct init_cfg init;
    struct optimizer_cfg optimizer;
    double l2; /* L2 regularisation of the embedding rows that a batch uses */

    double id_dropout; /* the share of the ids that each training step hides */
    struct {
        size_t min_count; /* occurrences with which an id gets a row */
    } admit;
    struct {
        size_t unseen_days; /* a hot start drops rows that were unseen for so many days; 0: none */
        double unseen;      /* seconds after which a followed job evicts a row; 0: never */
        size_t max_rows;    /* the most rows of the table; 0: any number */
        bool each_epoch;    /* all rows are evicted when another epoch begins */
    } evict;
    struct origin at;
};

#endif
