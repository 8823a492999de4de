/* Rows of the option table for `features`, `tables` and the optimisers. */
#include "common/config/table/option_rows.h"

#include "common/config/needs/need.h"

#define ID FOR(FEATURE_ID)
#define DENSE FOR(FEATURE_DENSE)
#define ONE_HOT FOR(FEATURE_ONE_HOT)

static const char *const feature_kinds[] = {"id", "dense", "one_hot", NULL};
static const char *const keep_sides[] = {"first", "last", NULL};
static const char *const key_kinds[] = {"hash", "uint64", NULL};

static const struct option attention_rows[] = {
    {"target", OPTION_STRING, AT(attention_cfg, target), .flags = OPTION_REQUIRED,
     .help = "The feature that the list attends to, such as the candidate item. It must be a "
             "single-valued id feature with the same embedding dim."},
    {"layers", OPTION_SIZES, .def = "[36]", .min = 1, .max = 65536, .unit = "units", AT(attention_cfg, layers),
     .help = "Hidden layer widths of the network that computes the attention weights."},
    {"activation", OPTION_ENUM, .def = "relu", .names = option_activations, AT(attention_cfg, activation),
     .needs = {NEED_HIDDEN_LAYER}, .help = "Activation after every hidden layer."},
};
static const struct option_group attention = {ROWS(attention_rows)};

static const struct option pool_rows[] = {
    {"sum", OPTION_NOTHING, .value = POOL_SUM, .help = "The sum of the embeddings."},
    {"mean", OPTION_NOTHING, .value = POOL_MEAN, .help = "The mean of the embeddings."},
    {"sqrtn", OPTION_NOTHING, .value = POOL_SQRTN,
     .help = "The sum of the embeddings, divided by the square root of their number."},
    {"attention", OPTION_GROUP, .group = &attention, .value = POOL_ATTENTION, .needs = {NEED_EMBEDDINGS},
     .help = "A weighted sum, as in DIN: a small network computes each "
             "weight from the embedding and the target's embedding. "
             "Model type lr has no embeddings and uses the plain sum."},
};
static const struct option_group pool = {ROWS(pool_rows)};

static const struct option feature_rows[] = {
    {"name", OPTION_NAME, .def_text = "none; give name or names", AT(feature_cfg, names),
     .flags = OPTION_NOT_EMPTY | OPTION_IDENTIFIER,
     .help = "Name of the feature, and by default of its column and table."},
    {"names", OPTION_STRINGS, .def_text = "none; give name or names", AT(feature_cfg, names),
     FLAG(feature_cfg, is_group), .flags = OPTION_NOT_EMPTY | OPTION_IDENTIFIER,
     .help = "Defines several features with the same settings. An entry may be a range "
             "(feat0..17) or a pattern (user_*) over the input columns, including joined ones. "
             "A pattern skips columns that a label, `present`, `row_weight` or another feature reads."},
    {"except", OPTION_STRINGS, .def_text = "none", AT(feature_cfg, except), .flags = OPTION_RANGES,
     .help = "Names, ranges or patterns to exclude from `names`."},
    {"kind", OPTION_ENUM, .def = "id", .names = feature_kinds, AT(feature_cfg, kind),
     .help = "Kind of the feature. id: a categorical value that is looked up in an embedding "
             "table. dense: a number, or a vector of `width` numbers. one_hot: one input for "
             "each distinct value in the training rows."},
    {"column", OPTION_STRING, .def_text = "the feature's name", AT(feature_cfg, column), .flags = OPTION_NOT_EMPTY,
     .help = "Input column."},
    {"expr", OPTION_TEXT, .def_text = "a column", AT(feature_cfg, expr),
     .help = "Computes the value from an expression instead of reading a column "
             "(docs/reference/expressions.md)."},
    {"cross", OPTION_STRINGS, .def_text = "a column", AT(feature_cfg, cross), .kinds = ID,
     .flags = OPTION_NOT_EMPTY | OPTION_RANGES,
     .help = "Makes a feature cross of two id features: each pair of their values is one id."},
    {"bucketize", OPTION_COUNT, .min = 2, .max = 65536, .unit = "buckets", .def_text = "no buckets",
     AT(feature_cfg, bucketize), .kinds = ID,
     .help = "Turns a number into an id by quantile bucketing, with this many buckets. The "
             "boundaries are fitted on the training rows. With `split`, each number of the "
             "list becomes an id."},
    {"split", OPTION_STRING, .def_text = "one value", AT(feature_cfg, split), .kinds = ID, .flags = OPTION_NOT_EMPTY,
     .help = "Separator that splits the value into a list."},
    {"weight_split", OPTION_STRING, .def_text = "items have no weights", AT(feature_cfg, weight_split), .kinds = ID,
     .help = "Separator between id and weight in list items such as `id:weight`. Its last "
             "occurrence in an item counts. An item without it has weight 1 "
             "(docs/spec/formulas.md)."},
    {"keep", OPTION_ENUM, .def = "first", .names = keep_sides, AT(feature_cfg, keep), .kinds = ID,
     .needs = {NEED_MAX_LEN}, .help = "Which end of a list `max_len` keeps."},
    {"max_len", OPTION_COUNT, .def = "0", .max = 65536, .unit = "values", AT(feature_cfg, max_len), .kinds = ID,
     .needs = {NEED_LIST}, .help = "Maximum number of list items that are used. 0: no limit."},
    {"pool", OPTION_CHOICE, .def = "sum", .group = &pool, AT(feature_cfg, pool), N_AT(feature_cfg, attention),
     .kinds = ID, .needs = {NEED_LIST},
     .help = "How the embeddings of a list are pooled into one vector. "
             "An empty list gives the zero vector."},
    {"table", OPTION_STRING, .def_text = "the feature's name", AT(feature_cfg, table), .kinds = ID,
     .flags = OPTION_NOT_EMPTY | OPTION_IDENTIFIER, .help = "The embedding table, which features can share."},
    {"dim", OPTION_COUNT, .min = 1, .max = 4096, .unit = "floats", .def_text = "the table's dim", AT(feature_cfg, dim),
     .kinds = ID, .needs = {NEED_EMBEDDINGS, NEED_DEEP_READER},
     .help = "Embedding dimension. Shorthand for tables.TABLE.dim of the feature's table."},
    {"key", OPTION_ENUM, .def_text = "hash; uint64 for values of slots", .names = key_kinds, AT(feature_cfg, key),
     .kinds = ID, .needs = {NEED_NO_CROSS, NEED_NO_BUCKETS},
     .help = "How an id becomes the key of an embedding row. hash: a 64-bit hash of its text. "
             "uint64: the id itself, which must be an integer from 0 to 2^64 - 1."},
    {"width", OPTION_COUNT, .def = "1", .min = 1, .max = 65536, .unit = "numbers", AT(feature_cfg, width),
     .kinds = DENSE,
     .help = "Length of a vector, such as a content embedding. Its column contains an "
             "array or a list of exactly this many numbers (docs/reference/values.md)."},
    {"transform", OPTION_TRANSFORMS, .def_text = "standardize for a single number far from unit size", .kinds = DENSE,
     .help = "Transforms, applied in order: log1p, standardize, minmax, {clip: "
             "[low, high]}. The statistics of standardize and minmax are fitted on the "
             "training rows and stored in the checkpoint. `[]` leaves the numbers as they are."},
    {"default", OPTION_REAL, .def_text = "the mean of a single number that no training row lacks; otherwise 0",
     .word = "mean", AT(feature_cfg, default_value), FLAG(feature_cfg, default_mean), .kinds = DENSE,
     .help = "Replaces a missing value before the transforms: "
             "a number, or `mean` for the mean of the training rows."},
    {"max_levels", OPTION_COUNT, .def = "1000", .min = 1, .max = 65536, .unit = "values", AT(feature_cfg, max_levels),
     .kinds = ONE_HOT, .help = "Maximum number of one-hot inputs. The most frequent values get them."},
    {"training_only", OPTION_BOOL, .def = "false", AT(feature_cfg, training_only),
     .help = "Marks a feature that is known only after the item was shown, such as its "
             "position. It feeds model.bias_tower alone, and evaluation files and requests "
             "do not need it (docs/serve/ranking.md). Its kind must be one_hot or dense."},
    {"missing", OPTION_STRINGS, .def_text = "the source's `missing`", AT(feature_cfg, missing),
     FLAG(feature_cfg, has_missing), .needs = {NEED_NO_CROSS},
     .help = "Strings that count as a missing value of this feature. "
             "They replace the source's `missing`. A list of ids also skips these items, "
             "before `max_len` cuts it."},
    {"keep_missing_items", OPTION_BOOL, .def = "false", AT(feature_cfg, keeps_missing_items), .kinds = ID,
     .help = "Compares `missing` only with the whole cell, so a list reads such items as ids. "
             "A run that leaves this key out takes it from its checkpoint."},
};
const struct option_group option_feature = {ROWS(feature_rows), ELEMENT(feature_cfg), .max_elements = 65536};

static const struct option init_rows[] = {
    {"zero", OPTION_NOTHING, .value = INIT_ZERO, .help = "Zeros."},
    {"normal", OPTION_REAL, .def = "1e-4", .min = 0, .max = 1e3, AT(init_cfg, scale), .value = INIT_NORMAL,
     .help = "A normal distribution with this standard deviation."},
    {"uniform", OPTION_REAL, .def = "0.01", .min = 0, .max = 1e3, AT(init_cfg, scale), .value = INIT_UNIFORM,
     .help = "A uniform distribution from -x to x, where x is this value."},
    {"constant", OPTION_REAL, .def = "0", .min = -1e3, .max = 1e3, AT(init_cfg, scale), .value = INIT_CONSTANT,
     .help = "This constant."},
};
static const struct option_group init = {ROWS(init_rows)};

static const struct option admit_rows[] = {
    {"min_count", OPTION_COUNT, .def = "1", .min = 1, .max = 4294967295.0, .unit = "occurrences",
     AT(table_cfg, admit.min_count),
     .help = "An id gets an embedding row once training has seen it this many times. "
             "Until then it uses the row's initial values and is not trained."},
};
static const struct option_group admit = {ROWS(admit_rows)};

static const struct option evict_rows[] = {
    {"unseen_days", OPTION_COUNT, .def = "0", .max = 366, .unit = "days", AT(table_cfg, evict.unseen_days),
     .needs = {NEED_DAYS, NEED_HOT_START},
     .help = "A hot start deletes the embedding rows and admission counts of ids that were not "
             "seen in this many days. Each hot start counts as one day. 0: nothing is deleted."},
    {"unseen", OPTION_SECONDS, .def = "0", .max = 1e10, .unit = "seconds", AT(table_cfg, evict.unseen),
     .flags = OPTION_RESUMABLE, .needs = {NEED_CLOCK},
     .help =
         "A followed job or a hot start deletes the embedding rows and admission counts of ids that "
         "have not occurred for this long, such as 30 d. The time is that of the rows if "
         "data.time is set. Otherwise a followed job uses that of its journal, and a hot start deletes nothing. 0: nothing is deleted."},
    {"max_rows", OPTION_COUNT, .def = "0", .max = 1e12, .unit = "rows", AT(table_cfg, evict.max_rows),
     .help = "Maximum number of embedding rows on all servers together. Above it the least "
             "recently used rows are evicted, 5 % at a time; an id that returns starts from "
             "its initial values. The limit is divided evenly among 1,024 hash buckets, "
             "and it also limits the ids that await admission. 0: no limit (docs/train/tables.md)."},
    {"each_epoch", OPTION_BOOL, .def = "false", AT(table_cfg, evict.each_epoch), .needs = {NEED_LATER_EPOCH},
     .help = "Reinitialises the embeddings at the start of every epoch after the first. "
             "The dense layers keep their weights, "
             "so they can train for several epochs without overfitting on rare ids. "
             "A table that a hot start loads returns to its loaded values instead. "
             "train.schedule does not apply to such a table (docs/train/model-options.md)."},
};
static const struct option_group evict = {ROWS(evict_rows)};

static const char *const row_dtypes[] = {"f32", "bf16", NULL};
static const struct option table_rows[] = {
    {"dim", OPTION_COUNT, .def = "16", .min = 1, .max = 4096, .unit = "floats", AT(table_cfg, dim),
     .needs = {NEED_EMBEDDINGS, NEED_DEEP_READER}, .help = "Embedding dimension."},
    {"vectors", OPTION_TEXT, .def_text = "the rows are trained", AT(table_cfg, vectors), .flags = OPTION_NOT_EMPTY,
     .help = "A column of a side table that has a vector of `dim` numbers for each id, such as "
             "a content embedding. These vectors are the table's rows, and are never trained. "
             "An id without a vector gets zeros (docs/reference/vectors.md)."},
    {"center", OPTION_BOOL, .def = "false", AT(table_cfg, center),
     .help = "With `vectors`, subtracts the mean vector from each vector, and scales the result "
             "to length 1. The mean is computed at the first training, and then stays fixed."},
    {"dtype", OPTION_ENUM, .def = "f32", .names = row_dtypes, AT(table_cfg, dtype), .needs = {NEED_DEEP_READER},
     .help = "Storage type of the embeddings on the servers. bf16 halves their memory; "
             "it has 8 significant bits and uses stochastic rounding, "
             "so small updates count on average. Optimiser state, "
             "checkpoints and the weights of the wide part stay f32 (docs/train/tables.md)."},
    {"init", OPTION_CHOICE, .def = "{normal: 1e-4}", .group = &init, AT(table_cfg, init.kind), N_AT(table_cfg, init),
     .needs = {NEED_DEEP_READER},
     .help = "Initialiser of the embeddings. The values depend only on the seed, "
             "the table, the id and the index within the row."},
    {"optimizer", OPTION_CHOICE, .def = "adagrad", .group = &option_sparse_optimizer, AT(table_cfg, optimizer.kind),
     N_AT(table_cfg, optimizer), .shapes = SHAPES_TRAINING, .needs = {NEED_DEEP_READER},
     .help = "Optimiser of the embeddings."},
    {"l2", OPTION_REAL, .def = "0", .min = 0, .max = 1e3, AT(table_cfg, l2), .shapes = SHAPES_TRAINING,
     .help = "L2 regularisation of the embedding rows that a batch uses. "
             "Each update adds l2 * weight to the gradient of such a row once, "
             "however often its id occurs. The reported loss excludes this term."},
    {"id_dropout", OPTION_REAL, .def = "0", .min = 0, .max = 0.95, AT(table_cfg, id_dropout), .shapes = SHAPES_TRAINING,
     .help = "Share of the ids that each training step hides, by reading their embeddings as zeros. "
             "The model then learns to score an item by its other features, as it must for a new "
             "item (docs/serve/new-videos.md)."},
    {"admit", OPTION_GROUP, .group = &admit, .shapes = SHAPES_TRAINING,
     .help = "Admission: which ids get an embedding row (docs/train/tables.md)."},
    {"evict", OPTION_GROUP, .group = &evict, .shapes = SHAPES_TRAINING,
     .help = "Eviction: when embedding rows are deleted (docs/train/tables.md)."},
};
const struct option_group option_table = {ROWS(table_rows), ELEMENT(table_cfg), .max_elements = 4096,
                                          .element = "TABLE"};
