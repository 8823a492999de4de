/* The option table: one row per key, in the order of the printed configuration. */
#include "common/config/table/options.h"

#include <stdint.h>

#include "common/config/table/option_rows.h"

_Static_assert(sizeof(size_t) == sizeof(uint64_t), "OPTION_COUNT fills both");
_Static_assert(sizeof(enum model_type) == sizeof(int), "OPTION_ENUM fills an int");


#define ID FOR(FEATURE_ID)
#define DENSE FOR(FEATURE_DENSE)
#define ONE_HOT FOR(FEATURE_ONE_HOT)

#define DNN (FOR(MODEL_DNN) | FOR(MODEL_WIDE_DEEP) | FOR(MODEL_DEEPFM))
#define WIDE (FOR(MODEL_FM) | FOR(MODEL_WIDE_DEEP) | FOR(MODEL_DEEPFM))
#define FUNNELS (FOR(MODEL_ESMM) | FOR(MODEL_AITM))
#define BOTTOM (DNN | FOR(MODEL_SHARE_BOTTOM) | FUNNELS)
#define ONE_POOL (FOR(MODEL_OMOE) | FOR(MODEL_MMOE))
#define OWN_EXPERTS (FOR(MODEL_CGC) | FOR(MODEL_PLE))
#define EXPERTS (ONE_POOL | OWN_EXPERTS)
#define TOWERS (EXPERTS | FOR(MODEL_SHARE_BOTTOM) | FUNNELS)
#define TWO_TOWER FOR(MODEL_TWO_TOWER)
#define DEEP (BOTTOM | EXPERTS | TWO_TOWER)

static const char *const feature_kinds[] = {"id", "dense", "one_hot", NULL};
static const char *const keep_sides[] = {"first", "last", NULL};
static const char *const key_kinds[] = {"hash", "uint64", NULL};
static const char *const losses[] = {"bce",        "mse",     "huber", "weighted_logistic",
                                     "completion", "log_mse", NULL};
static const char *const activations[] = {"relu", "gelu", "silu", "tanh", NULL};
static const char *const norms[] = {"none", "layer", NULL};
static const char *const model_types[MODEL_AITM + 2] = { /* ends with NULL */
    [MODEL_LR] = "lr",         [MODEL_FM] = "fm",
    [MODEL_DNN] = "dnn",       [MODEL_WIDE_DEEP] = "wide_deep",
    [MODEL_DEEPFM] = "deepfm", [MODEL_SHARE_BOTTOM] = "share_bottom",
    [MODEL_OMOE] = "omoe",     [MODEL_MMOE] = "mmoe",
    [MODEL_CGC] = "cgc",       [MODEL_PLE] = "ple",
    [MODEL_TWO_TOWER] = "two_tower", [MODEL_ESMM] = "esmm",
    [MODEL_AITM] = "aitm"};
static const char *const precisions[] = {"f32", "bf16", NULL};
static const char *const forms[] = {"auto", "gather", "project", NULL};
static const char *const log_levels[] = {"error", "warning", "info", "debug", NULL};
static const char *const wire_formats[] = {"f32", "bf16", NULL};

/* ---- features and tables ---- */

static const struct option attention_rows[] = {
    {"target", OPTION_STRING, AT(attention_cfg, target), .flags = OPTION_REQUIRED,
     .help = "The feature that the list attends to, such as the candidate item. It must be a "
             "single-valued id feature with the same embedding dim."},
    {"layers", OPTION_SIZES, .def = "[36]", .min = 1, .max = 65536, .unit = "units",
     AT(attention_cfg, layers),
     .help = "Hidden layer widths of the network that computes the attention weights."},
    {"activation", OPTION_ENUM, .def = "relu", .names = activations,
     AT(attention_cfg, activation), .help = "Activation after every hidden layer."},
};
static const struct option_group attention = {ROWS(attention_rows)};

static const struct option pool_rows[] = {
    {"sum", OPTION_NOTHING, .value = POOL_SUM, .help = "The sum of the embeddings."},
    {"mean", OPTION_NOTHING, .value = POOL_MEAN, .help = "The mean of the embeddings."},
    {"sqrtn", OPTION_NOTHING, .value = POOL_SQRTN,
     .help = "The sum of the embeddings, divided by the square root of their number."},
    {"attention", OPTION_GROUP, .group = &attention, .value = POOL_ATTENTION,
     .help = "A weighted sum, as in DIN: a small network computes each weight from the embedding "
             "and the target's embedding. Model type lr has no embeddings and uses the plain sum."},
};
static const struct option_group pool = {ROWS(pool_rows)};

static const struct option feature_rows[] = {
    {"name", OPTION_NAME, .def_text = "none; give name or names", AT(feature_cfg, names),
     .flags = OPTION_NOT_EMPTY | OPTION_IDENTIFIER,
     .help = "Name of the feature. It is also the default name of its column and of its "
             "embedding table."},
    {"names", OPTION_STRINGS, .def_text = "none; give name or names", AT(feature_cfg, names),
     FLAG(feature_cfg, is_group), .flags = OPTION_NOT_EMPTY | OPTION_IDENTIFIER,
     .help = "Defines several features with the same settings. An entry may be a range "
             "(feat0..17) or a pattern (user_*) over the input columns, including joined ones. A "
             "pattern skips columns that a label, `present`, `row_weight` or another feature "
             "reads."},
    {"except", OPTION_STRINGS, .def_text = "none", AT(feature_cfg, except),
     .help = "Names or patterns to exclude from `names`."},
    {"kind", OPTION_ENUM, .def = "id", .names = feature_kinds, AT(feature_cfg, kind),
     .help = "Kind of the feature. id: a categorical value that is looked up in an embedding "
             "table. dense: a number, or a vector of `width` numbers. one_hot: one input for "
             "each distinct value in the training rows."},
    {"column", OPTION_STRING, .def_text = "the feature's name", AT(feature_cfg, column),
     .flags = OPTION_NOT_EMPTY, .help = "Input column."},
    {"expr", OPTION_TEXT, .def_text = "a column", AT(feature_cfg, expr),
     .help = "Computes the value from an expression instead of reading a column "
             "(docs/expressions.md)."},
    {"cross", OPTION_STRINGS, .def_text = "a column", AT(feature_cfg, cross), .kinds = ID,
     .flags = OPTION_NOT_EMPTY,
     .help = "Makes a feature cross of two id features: each pair of their values is one id."},
    {"bucketize", OPTION_COUNT, .min = 2, .max = 65536, .unit = "buckets",
     .def_text = "no buckets", AT(feature_cfg, bucketize), .kinds = ID,
     .help = "Turns a number into an id by quantile bucketing, with this many buckets. The "
             "boundaries are fitted on the training rows."},
    {"split", OPTION_STRING, .def_text = "one value", AT(feature_cfg, split), .kinds = ID,
     .flags = OPTION_NOT_EMPTY,
     .help = "Separator that splits the value into a list, which makes the feature multi-valued."},
    {"weight_split", OPTION_STRING, .def_text = "items have no weights",
     AT(feature_cfg, weight_split), .kinds = ID,
     .unhashed = "",
     .help = "Separator between id and weight in list items such as `id:weight`. Its last "
             "occurrence in an item counts. An item without it has weight 1 (docs/models.md)."},
    {"keep", OPTION_ENUM, .def = "first", .names = keep_sides, AT(feature_cfg, keep),
     .kinds = ID, .help = "Which end of a list is kept when the list is longer than `max_len`."},
    {"max_len", OPTION_COUNT, .def = "0", .max = 65536, .unit = "values",
     AT(feature_cfg, max_len), .kinds = ID,
     .help = "Maximum number of list items that are used. 0: no limit."},
    {"pool", OPTION_CHOICE, .def = "sum", .group = &pool, AT(feature_cfg, pool),
     N_AT(feature_cfg, attention), .kinds = ID,
     .help = "How the embeddings of a list are pooled into one vector. An empty list gives the "
             "zero vector."},
    {"table", OPTION_STRING, .def_text = "the feature's name", AT(feature_cfg, table),
     .kinds = ID, .flags = OPTION_NOT_EMPTY | OPTION_IDENTIFIER,
     .help = "Name of the embedding table. Features that name the same table share their "
             "embeddings."},
    {"dim", OPTION_COUNT, .min = 1, .max = 4096, .unit = "floats",
     .def_text = "the table's dim", AT(feature_cfg, dim), .kinds = ID,
     .help = "Embedding dimension. Shorthand for tables.TABLE.dim of the feature's table."},
    {"key", OPTION_ENUM, .def_text = "hash; uint64 for values of slots", .names = key_kinds,
     AT(feature_cfg, key), .kinds = ID,
     .help = "How an id becomes the key of an embedding row. hash: a 64-bit hash of its text. "
             "uint64: the id itself, which must be an integer from 0 to 2^64 - 1."},
    {"width", OPTION_COUNT, .def = "1", .min = 1, .max = 65536, .unit = "numbers",
     AT(feature_cfg, width), .kinds = DENSE,
     .help = "Length of a vector, such as a content embedding. Its column contains an array or a "
             "list of exactly this many numbers (docs/values.md)."},
    {"transform", OPTION_TRANSFORMS, .def = "[]", .kinds = DENSE,
     .help = "Transforms, applied in order: log1p, standardize, minmax, {clip: [low, high]}. The "
             "statistics of standardize and minmax are fitted on the training rows and stored in "
             "the checkpoint."},
    {"default", OPTION_REAL, .def = "0", .word = "mean", AT(feature_cfg, default_value),
     FLAG(feature_cfg, default_mean), .kinds = DENSE,
     .help = "Replaces a missing value before the transforms: a number, or `mean` for the mean "
             "of the training rows."},
    {"max_levels", OPTION_COUNT, .def = "1000", .min = 1, .max = 65536, .unit = "values",
     AT(feature_cfg, max_levels), .kinds = ONE_HOT,
     .help = "Maximum number of one-hot inputs. The most frequent values get them."},
    {"missing", OPTION_STRINGS, .def_text = "the source's `missing`", AT(feature_cfg, missing),
     FLAG(feature_cfg, has_missing),
     .help = "Strings that count as a missing value of this feature. They replace the source's "
             "`missing`."},
};
static const struct option_group feature = {ROWS(feature_rows), ELEMENT(feature_cfg),
                                            .max_elements = 65536};

#define LR(default)                                                                        \
    {"lr", OPTION_REAL, .def = default, .min = 0, .max = 1e6, AT(optimizer_cfg, lr),       \
     .help = "Learning rate."}
#define EPS(default)                                                                       \
    {"eps", OPTION_REAL, .def = default, .min = 0, .max = 1, AT(optimizer_cfg, eps),       \
     .help = "Added to the denominator for numerical stability."}
#define ACCUMULATOR(default)                                                               \
    {"initial_accumulator", OPTION_REAL, .def = default, .min = 0, .max = 1e6,             \
     AT(optimizer_cfg, initial_accumulator),                                               \
     .help = "Initial value of the sum of squared gradients."}
#define BETAS                                                                              \
    {"beta1", OPTION_REAL, .def = "0.9", .min = 0, .max = 0.999999,                        \
     AT(optimizer_cfg, beta1), .help = "Decay rate of the first moment."},                 \
        {"beta2", OPTION_REAL, .def = "0.999", .min = 0, .max = 0.999999,                  \
         AT(optimizer_cfg, beta2), .help = "Decay rate of the second moment."}
#define PENALTY(key, field, what)                                                          \
    {key, OPTION_REAL, .def = "0", .min = 0, .max = 1e6, AT(optimizer_cfg, field), .help = what}
#define FTRL(rate)                                                                         \
    LR(rate),                                                                              \
        {"beta", OPTION_REAL, .def = "1e-4", .min = 0, .max = 1e6, AT(optimizer_cfg, beta), \
         .flags = OPTION_ABOVE_MIN,                                                        \
         .help = "Added to the denominator, the root of the summed squared gradients."},       \
        PENALTY("l1", l1, "L1 regularisation: it sets weights with small gradients to exactly 0."), \
        PENALTY("l2", l2, "L2 regularisation: it shrinks weights towards 0.")
#define WEIGHT_DECAY                                                                       \
    {"weight_decay", OPTION_REAL, .def = "0", .min = 0, .max = 1e6,                        \
     AT(optimizer_cfg, weight_decay),                                                      \
     .help = "Decoupled weight decay: each update subtracts lr * weight_decay * weight."}

static const struct option sparse_sgd_rows[] = {LR("0.1")};
static const struct option sparse_adagrad_rows[] = {LR("0.1"), ACCUMULATOR("1e-7"),
                                                    EPS("1e-10")};
static const struct option sparse_adam_rows[] = {LR("0.001"), BETAS, EPS("1e-8")};
static const struct option sparse_ftrl_rows[] = {FTRL("0.1")};
static const struct option dense_sgd_rows[] = {LR("0.01"), WEIGHT_DECAY};
static const struct option dense_adagrad_rows[] = {LR("0.01"), ACCUMULATOR("0.1"),
                                                   EPS("1e-10"), WEIGHT_DECAY};
static const struct option dense_adam_rows[] = {LR("0.001"), BETAS, EPS("1e-8"), WEIGHT_DECAY};
static const struct option dense_ftrl_rows[] = {FTRL("0.01")};
static const struct option_group sparse_sgd = {ROWS(sparse_sgd_rows)};
static const struct option_group sparse_adagrad = {ROWS(sparse_adagrad_rows)};
static const struct option_group sparse_adam = {ROWS(sparse_adam_rows)};
static const struct option_group sparse_ftrl = {ROWS(sparse_ftrl_rows)};
static const struct option_group dense_sgd = {ROWS(dense_sgd_rows)};
static const struct option_group dense_adagrad = {ROWS(dense_adagrad_rows)};
static const struct option_group dense_adam = {ROWS(dense_adam_rows)};
static const struct option_group dense_ftrl = {ROWS(dense_ftrl_rows)};

static const struct option sparse_optimizer_rows[] = {
    {"sgd", OPTION_GROUP, .group = &sparse_sgd, .value = OPT_SGD,
     .help = "Stochastic gradient descent. It needs no optimiser state."},
    {"adagrad", OPTION_GROUP, .group = &sparse_adagrad, .value = OPT_ADAGRAD,
     .help = "AdaGrad, with one accumulator per weight."},
    {"rowwise_adagrad", OPTION_GROUP, .group = &sparse_adagrad, .value = OPT_ROWWISE_ADAGRAD,
     .help = "AdaGrad with one accumulator per embedding row, which sums the row's mean squared "
             "gradient."},
    {"adam", OPTION_GROUP, .group = &sparse_adam, .value = OPT_ADAM,
     .help = "Lazy Adam: an embedding row is updated only in steps whose batch contains its id."},
    {"ftrl", OPTION_GROUP, .group = &sparse_ftrl, .value = OPT_FTRL,
     .help = "FTRL-Proximal: like AdaGrad, but l1 keeps weights with small gradients at exactly "
             "0. mtps averages gradients over the batch. To reuse beta, l1 and l2 from a program "
             "that sums them, divide these by train.batch_size."},
};
static const struct option_group sparse_optimizer = {ROWS(sparse_optimizer_rows)};

static const struct option dense_optimizer_rows[] = {
    {"sgd", OPTION_GROUP, .group = &dense_sgd, .value = OPT_SGD,
     .help = "Stochastic gradient descent."},
    {"adagrad", OPTION_GROUP, .group = &dense_adagrad, .value = OPT_ADAGRAD,
     .help = "AdaGrad, with one accumulator per weight."},
    {"adam", OPTION_GROUP, .group = &dense_adam, .value = OPT_ADAM,
     .help = "Adam with bias correction. With weight_decay it is AdamW."},
    {"ftrl", OPTION_GROUP, .group = &dense_ftrl, .value = OPT_FTRL,
     .help = "FTRL-Proximal, the same as for embedding tables."},
};
static const struct option_group dense_optimizer = {ROWS(dense_optimizer_rows)};

static const struct option init_rows[] = {
    {"zero", OPTION_NOTHING, .value = INIT_ZERO, .help = "Zeros."},
    {"normal", OPTION_REAL, .def = "1e-4", .min = 0, .max = 1e3, AT(init_cfg, scale),
     .value = INIT_NORMAL, .help = "A normal distribution with this standard deviation."},
    {"uniform", OPTION_REAL, .def = "0.01", .min = 0, .max = 1e3, AT(init_cfg, scale),
     .value = INIT_UNIFORM, .help = "A uniform distribution from -x to x, where x is this value."},
    {"constant", OPTION_REAL, .def = "0", .min = -1e3, .max = 1e3, AT(init_cfg, scale),
     .value = INIT_CONSTANT, .help = "This constant."},
};
static const struct option_group init = {ROWS(init_rows)};

static const struct option admit_rows[] = {
    {"min_count", OPTION_COUNT, .def = "1", .min = 1, .max = 4294967295.0, .unit = "occurrences",
     AT(table_cfg, admit.min_count),
     .help = "An id gets an embedding row once training has seen it this many times. Until then "
             "it uses the row's initial values and is not trained."},
};
static const struct option_group admit = {ROWS(admit_rows)};

static const struct option evict_rows[] = {
    {"unseen_days", OPTION_COUNT, .def = "0", .max = 366, .unit = "days",
     AT(table_cfg, evict.unseen_days),
     .help = "A hot start deletes the embedding rows and admission counts of ids that were not "
             "seen in this many days. Each hot start counts as one day. 0: nothing is deleted."},
    {"max_rows", OPTION_COUNT, .def = "0", .max = 1e12, .unit = "rows",
     AT(table_cfg, evict.max_rows),
     .unhashed = "0",
     .help = "Maximum number of embedding rows on all servers together. Above it the least "
             "recently used rows are evicted, 5 % at a time; an id that returns starts from its "
             "initial values. The limit is divided evenly among 1,024 hash buckets, and it also "
             "limits the ids that await admission. 0: no limit (docs/tables.md)."},
    {"each_epoch", OPTION_BOOL, .def = "false", AT(table_cfg, evict.each_epoch),
     .unhashed = "false",
     .help = "Reinitialises the embeddings at the start of every epoch after the first. The dense "
             "layers keep their weights, so they can train for several epochs without overfitting "
             "on rare ids. train.schedule does "
             "not apply to such a table (docs/models.md)."},
};
static const struct option_group evict = {ROWS(evict_rows)};

static const char *const row_dtypes[] = {"f32", "bf16", NULL};
static const struct option table_rows[] = {
    {"dim", OPTION_COUNT, .def = "16", .min = 1, .max = 4096, .unit = "floats",
     AT(table_cfg, dim), .help = "Embedding dimension."},
    {"dtype", OPTION_ENUM, .def = "f32", .names = row_dtypes, AT(table_cfg, dtype),
     .unhashed = "f32",
     .help = "Storage type of the embeddings on the servers. bf16 halves their memory; it has 8 "
             "significant bits and uses stochastic rounding, so small updates count on average. "
             "Optimiser state, checkpoints and the weights of the wide part stay f32 "
             "(docs/tables.md)."},
    {"init", OPTION_CHOICE, .def = "{normal: 1e-4}", .group = &init, AT(table_cfg, init.kind),
     N_AT(table_cfg, init),
     .help = "Initialiser of the embeddings. The values depend only on the seed, the table, the "
             "id and the index within the row."},
    {"optimizer", OPTION_CHOICE, .def = "adagrad", .group = &sparse_optimizer,
     AT(table_cfg, optimizer.kind), N_AT(table_cfg, optimizer),
     .shapes = SHAPES_TRAINING,
     .help = "Optimiser of the embeddings."},
    {"l2", OPTION_REAL, .def = "0", .min = 0, .max = 1e3, AT(table_cfg, l2),
     .shapes = SHAPES_TRAINING,
     .help = "L2 regularisation of the embedding rows that a batch uses. Each update adds l2 * "
             "weight to the gradient of such a row once, however often its id occurs. The "
             "reported loss excludes this term."},
    {"admit", OPTION_GROUP, .group = &admit,
     .shapes = SHAPES_TRAINING,
     .help = "Admission: which ids get an embedding row (docs/tables.md)."},
    {"evict", OPTION_GROUP, .group = &evict,
     .shapes = SHAPES_TRAINING,
     .help = "Eviction: when embedding rows are deleted (docs/tables.md)."},
};
static const struct option_group table = {ROWS(table_rows), ELEMENT(table_cfg),
                                          .max_elements = 4096, .element = "TABLE"};

/* ---- model and tasks ---- */

/* The keys for what lies between the layers of a stack; `where` says after which of them. */
#define BETWEEN_LAYERS(where)                                                              \
    {"activation", OPTION_ENUM, .def = "relu", .names = activations,                       \
     AT(mlp_cfg, activation),                                                              \
     .help = "Activation after every " where ". gelu uses the tanh approximation."},       \
        {"norm", OPTION_ENUM, .def = "none", .names = norms, AT(mlp_cfg, norm),            \
         .help = "Normalisation. layer: LayerNorm, with a learned gain and bias, before "  \
                 "the activation of every " where "."},                                    \
        {"dropout", OPTION_REAL, .def = "0", .min = 0, .max = 0.95, AT(mlp_cfg, dropout),  \
         .shapes = SHAPES_TRAINING,                                                        \
         .help = "Dropout probability after every " where ". It applies only in training."}

static const struct option mlp_rows[] = {
    {"layers", OPTION_SIZES, .min = 1, .max = 65536, .unit = "units",
     .def_text = "none; required by the model types that use it", AT(mlp_cfg, layers),
     FLAG(mlp_cfg, given), .help = "Hidden layer widths. [] means no hidden layer."},
    BETWEEN_LAYERS("hidden layer"),
};
static const struct option_group mlp = {ROWS(mlp_rows)};

static const struct option expert_mlp_rows[] = {
    {"layers", OPTION_SIZES, .min = 1, .max = 65536, .unit = "units",
     .def_text = "none; required by the model types that use it", AT(mlp_cfg, layers),
     FLAG(mlp_cfg, given), .help = "Layer widths of each expert. At least one layer is required."},
    BETWEEN_LAYERS("layer"),
};
static const struct option_group expert_mlp = {ROWS(expert_mlp_rows)};

static const struct option expert_rows[] = {
    {"count", OPTION_COUNT, .min = 1, .max = 4096, .unit = "experts",
     .def_text = "none; required by the model types that use it", AT(model_cfg, expert_count),
     .models = ONE_POOL, .help = "Number of experts, which all tasks share."},
    {"own", OPTION_COUNT, .min = 0, .max = 4096, .unit = "experts",
     .def_text = "none; required by the model types that use it", AT(model_cfg, expert_own),
     FLAG(model_cfg, has_expert_own), .models = OWN_EXPERTS,
     .help = "Number of task-specific experts for each task, per level."},
    {"shared", OPTION_COUNT, .min = 0, .max = 4096, .unit = "experts",
     .def_text = "none; required by the model types that use it", AT(model_cfg, expert_shared),
     FLAG(model_cfg, has_expert_shared), .models = OWN_EXPERTS,
     .help = "Number of shared experts per level."},
    {"levels", OPTION_COUNT, .def = "1", .min = 1, .max = 64, .unit = "levels",
     AT(model_cfg, expert_levels), .models = FOR(MODEL_PLE),
     .help = "Number of stacked extraction levels."},
};
static const struct option_group experts = {ROWS(expert_rows), .shared = &expert_mlp,
                                            .shared_offset =
                                                offsetof(struct model_cfg, experts)};

static const struct option gate_rows[] = {
    {"layers", OPTION_SIZES, .def = "[]", .min = 1, .max = 65536, .unit = "units",
     AT(mlp_cfg, layers), FLAG(mlp_cfg, given),
     .help = "Hidden layer widths. With [] the gate is a single linear layer."},
    BETWEEN_LAYERS("hidden layer"),
};
static const struct option_group gates = {ROWS(gate_rows)};

static const struct option cross_rows[] = {
    {"layers", OPTION_COUNT, .def = "0", .min = 0, .max = 64, .unit = "layers",
     AT(model_cfg, cross_layers), .help = "Number of stacked cross layers. 0: none."},
    {"rank", OPTION_COUNT, .def = "0", .min = 0, .max = 65536, .unit = "units",
     AT(model_cfg, cross_rank),
     .help = "Rank of each layer's low-rank factorisation. 0: a full matrix. A rank of a quarter "
             "of the input width halves the computation."},
};
static const struct option_group cross = {ROWS(cross_rows)};
static const struct option dwa_rows[] = {
    {"window", OPTION_COUNT, .def = "100", .min = 1, .max = 1e15, .unit = "steps",
     AT(balance_cfg, window), .help = "Number of steps over which each task's loss is averaged."},
    {"temperature", OPTION_REAL, .def = "2", .min = 0, .max = 1e6,
     .flags = OPTION_ABOVE_MIN, AT(balance_cfg, temperature),
     .help = "Softmax temperature. A higher one makes the task weights more equal."},
};
static const struct option_group dwa = {ROWS(dwa_rows)};

static const struct option balance_rows[] = {
    {"fixed", OPTION_NOTHING, .value = BALANCE_FIXED,
     .help = "Uses only the weights in tasks.TASK.weight."},
    {"uncertainty", OPTION_NOTHING, .value = BALANCE_UNCERTAINTY,
     .help = "Uncertainty weighting: learns a log variance for each task."},
    {"dwa", OPTION_GROUP, .group = &dwa, .value = BALANCE_DWA,
     .help = "Dynamic weight average: a task whose loss falls slowly gets more weight."},
    {"pcgrad", OPTION_NOTHING, .value = BALANCE_PCGRAD,
     .help = "PCGrad: removes the conflicting components of the tasks' gradients at the shared "
             "representation."},
    {"mgda", OPTION_NOTHING, .value = BALANCE_MGDA,
     .help = "MGDA: uses the minimum-norm weighted mean of the tasks' gradients at the shared "
             "representation."},
};
static const struct option_group balance = {ROWS(balance_rows)};

static const struct option side_mlp_rows[] = {
    {"layers", OPTION_SIZES, .min = 1, .max = 65536, .unit = "units",
     .def_text = "none; required by the model types that use it", AT(mlp_cfg, layers),
     FLAG(mlp_cfg, given),
     .help = "Layer widths of this tower. The last layer is linear and gives the output vector; "
             "it must have the same width in both towers. Each task has its own last layer and "
             "shares the others."},
    BETWEEN_LAYERS("layer but the last"),
};
static const struct option_group side_mlp = {ROWS(side_mlp_rows)};

static const struct option side_rows[] = {
    {"features", OPTION_STRINGS, .def_text = "none; required by the model types that use it",
     AT(side_cfg, features), .flags = OPTION_NOT_EMPTY,
     .help = "Features of this tower: names, ranges (a0..17), or patterns with * and ?. Every "
             "feature must belong to exactly one tower."},
};
static const struct option_group side = {ROWS(side_rows), .shared = &side_mlp,
                                         .shared_offset = offsetof(struct side_cfg, mlp)};
static const struct option aitm_rows[] = {
    {"constraint", OPTION_REAL, .def = "0.6", .min = 0, .max = 1e6,
     AT(model_cfg, aitm_constraint),
     .help = "Weight of AITM's calibration loss, which penalises a funnel step whose probability "
             "exceeds that of the previous step."},
    {"stop_gradient", OPTION_BOOL, .def = "false", AT(model_cfg, aitm_stop_gradient),
     .help = "Stops gradients from flowing back through the information that a funnel step "
             "passes to later steps. The towers still share their input."},
};
static const struct option_group aitm = {ROWS(aitm_rows)};

static const struct option wide_rows[] = {
    {"features", OPTION_STRINGS, .def_text = "none; required by wide_deep",
     AT(model_cfg, wide_features), .models = FOR(MODEL_WIDE_DEEP), .flags = OPTION_NOT_EMPTY,
     .help = "Features of the wide part: names, ranges (a0..17) or patterns (user_*)."},
    {"only", OPTION_STRINGS, .def_text = "the feature crosses among `features`",
     AT(model_cfg, wide_only), FLAG(model_cfg, has_wide_only), .models = FOR(MODEL_WIDE_DEEP),
     .help = "The wide features that the deep part does not read. All other wide features also "
             "get embeddings in the deep part. With [] the deep part reads every feature."},
    {"optimizer", OPTION_CHOICE, .def = "ftrl", .group = &sparse_optimizer,
     AT(model_cfg, wide_optimizer.kind), N_AT(model_cfg, wide_optimizer), .models = WIDE,
     .shapes = SHAPES_TRAINING,
     .help = "Optimiser of the wide part. It applies to the weights of ids (the tables "
             "wide/NAME) and to those of dense and one_hot features."},
};
static const struct option_group wide = {ROWS(wide_rows)};

static const struct option model_rows[] = {
    {"type", OPTION_ENUM, .names = model_types, AT(model_cfg, type), .flags = OPTION_REQUIRED,
     .help = "Model architecture (docs/models.md). lr: logistic regression. fm: factorisation "
             "machine. dnn: a separate network for each task. wide_deep: dnn plus a linear model "
             "of selected features. deepfm: fm and dnn on shared embeddings. share_bottom: a "
             "shared network and a tower for each task. omoe, mmoe: shared experts with one "
             "gate, or with a gate for each task. cgc, ple: task-specific and shared experts on "
             "one level, or on several. two_tower: the cosine of a user vector and an item "
             "vector. esmm, aitm: a tower for each step of `funnel`; esmm multiplies the steps' "
             "conditional probabilities, and aitm passes information from each step to the next. "
             "Keys that the type does not use are validated and then ignored, so one file can "
             "serve several types."},
    {"bottom", OPTION_GROUP, .group = &mlp, AT(model_cfg, bottom), .models = BOTTOM,
     .help = "The shared bottom network of share_bottom, esmm and aitm, or each task's own "
             "network in dnn, wide_deep and deepfm. With no layers the towers read the inputs "
             "directly, and dnn is linear. It is optional for esmm and aitm."},
    {"wide", OPTION_GROUP, .group = &wide, .models = WIDE,
     .help = "The linear part, which is added to each task's logit. It covers selected features "
             "in wide_deep, and all features in fm and deepfm."},
    {"experts", OPTION_GROUP, .group = &experts, .models = EXPERTS,
     .help = "The expert networks: their number, layers and levels."},
    {"gates", OPTION_GROUP, .group = &gates, AT(model_cfg, gates), .models = EXPERTS,
     .help = "The gating networks, which mix the experts' outputs."},
    {"towers", OPTION_GROUP, .group = &mlp, AT(model_cfg, towers), .models = TOWERS,
     .help = "The task towers, which lead from the shared layers to each task's output. In aitm "
             "each tower needs at least one layer, and the towers of the funnel must end with "
             "the same width."},
    {"cross", OPTION_GROUP, .group = &cross, .models = DEEP,
     .help = "DCN-v2 cross layers, applied to the inputs before all other layers. Each tower of "
             "two_tower has its own."},
    {"balance", OPTION_CHOICE, .def = "fixed", .group = &balance,
     AT(model_cfg, balance.kind), N_AT(model_cfg, balance),
     .help = "Method that balances the tasks' losses. Every method also applies "
             "tasks.TASK.weight. pcgrad and mgda need shared layers: share_bottom, omoe, mmoe, "
             "cgc or ple."},
    {"user", OPTION_GROUP, .group = &side, AT(model_cfg, user), .models = TWO_TOWER,
     .help = "The user tower of two_tower."},
    {"item", OPTION_GROUP, .group = &side, AT(model_cfg, item), .models = TWO_TOWER,
     .help = "The item tower of two_tower."},
    {"temperature", OPTION_REAL, .def = "0.1", .min = 0, .max = 1e3, .flags = OPTION_ABOVE_MIN,
     AT(model_cfg, temperature), .models = TWO_TOWER,
     .help = "Temperature of two_tower: the logit is cosine / temperature + bias."},
    {"members", OPTION_COUNT, .def = "1", .min = 1, .max = 64, .unit = "models",
     AT(model_cfg, members), .models = ~TWO_TOWER,
     .unhashed = "1",
     .help = "Size of an ensemble. The members have different initial values, train on the same "
             "batches in one run, and their scores are averaged. Embeddings and dense parameters "
             "grow by this factor."},
    {"funnel", OPTION_STRINGS, .def_text = "none; required by the model types that use it",
     AT(model_cfg, funnel), .flags = OPTION_NOT_EMPTY,
     .shapes = SHAPES_DATA | SHAPES_MODEL,
     .help = "Two or more bce tasks in the order in which they can happen, such as [click, buy]. "
             "A step is positive only if all earlier steps are, and it has no label if one of "
             "their labels is missing. Predictions and metrics also include each step's "
             "conditional probability, such as \"buy|click\". Works with every model type; esmm "
             "and aitm require it."},
    {"aitm", OPTION_GROUP, .group = &aitm, .models = FOR(MODEL_AITM),
     .help = "Settings of aitm."},
};
static const struct option_group model = {ROWS(model_rows)};

static const struct option task_rows[] = {
    {"label", OPTION_TEXT, AT(task_cfg, label), .flags = OPTION_REQUIRED,
     .shapes = SHAPES_DATA,
     .help = "The label: a column or an expression. Labels of a bce task are between 0 and 1. A "
             "row with a missing label is skipped for this task only."},
    {"present", OPTION_TEXT, .def_text = "every row that has a label", AT(task_cfg, present),
     .shapes = SHAPES_DATA,
     .help = "Condition under which the label is valid. Other rows are skipped for this task."},
    {"weight", OPTION_REAL, .def = "1", .min = 0, .max = 1e6, AT(task_cfg, weight),
     .shapes = SHAPES_TRAINING,
     .help = "Weight of the task's loss."},
    {"row_weight", OPTION_TEXT, .def_text = "1", AT(task_cfg, row_weight),
     .shapes = SHAPES_DATA,
     .help = "Sample weight in this task's loss: a column or an expression, at least 0."},
    {"loss", OPTION_ENUM, .def = "bce", .names = losses, AT(task_cfg, loss),
     .help = "Loss function. bce: binary cross-entropy; predicts a probability. mse, huber: "
             "regression. The other three predict a watch time from labels of at least 0. "
             "weighted_logistic: each row is a positive with weight `label` and a negative with "
             "weight 1, so the odds estimate the mean time. completion: bce on the watched "
             "fraction of `duration`, capped at 1. log_mse: mse on log(1 + label)."},
    {"duration", OPTION_TEXT, .def_text = "none; required by loss: completion",
     AT(task_cfg, duration),
     .help = "Length of the watched item, in the label's unit: a column or an expression. Only "
             "for loss: completion. A row whose duration is missing or not above 0 is skipped "
             "for this task, and its prediction is 0."},
    {"huber_delta", OPTION_REAL, .def = "1", .min = 0, .max = 1e6, AT(task_cfg, huber_delta),
     .flags = OPTION_ABOVE_MIN,
     .shapes = SHAPES_MODEL,
     .help = "The Huber loss is quadratic for errors up to this size and linear above it."},
    {"tower", OPTION_GROUP, .group = &mlp, AT(task_cfg, tower), .models = TOWERS,
     .flags = OPTION_INHERITS, .def_text = "model.towers",
     .shapes = SHAPES_MODEL,
     .help = "Overrides model.towers for this task."},
    {"gate", OPTION_GROUP, .group = &gates, AT(task_cfg, gate),
     .models = EXPERTS & ~FOR(MODEL_OMOE), .flags = OPTION_INHERITS,
     .def_text = "model.gates",
     .shapes = SHAPES_MODEL,
     .help = "Overrides model.gates for this task."},
    {"own", OPTION_COUNT, .min = 0, .max = 4096, .unit = "experts", AT(task_cfg, own),
     FLAG(task_cfg, has_own), .models = OWN_EXPERTS, .flags = OPTION_INHERITS, .def_text = "model.experts.own",
     .shapes = SHAPES_MODEL,
     .help = "Number of task-specific experts of this task."},
};
static const struct option_group task = {ROWS(task_rows), ELEMENT(task_cfg),
                                         .max_elements = 256, .element = "TASK"};

/* ---- training and the rest ---- */

static const struct option cosine_rows[] = {
    {"floor", OPTION_REAL, .def = "0", .min = 0, .max = 1, AT(schedule_cfg, decay_floor),
     .help = "Final learning rate as a fraction of the base learning rate."},
};
static const struct option_group cosine = {ROWS(cosine_rows)};

static const struct option step_rows[] = {
    {"every", OPTION_COUNT, .min = 1, .max = 1e15, .unit = "updates",
     AT(schedule_cfg, decay_every), .flags = OPTION_REQUIRED,
     .help = "Number of updates between two reductions of the learning rate."},
    {"factor", OPTION_REAL, .def = "0.5", .min = 0, .max = 1, AT(schedule_cfg, decay_factor),
     .flags = OPTION_ABOVE_MIN,
     .help = "Each reduction multiplies the learning rate by this factor."},
};
static const struct option_group step_decay = {ROWS(step_rows)};

static const struct option decay_rows[] = {
    {"none", OPTION_NOTHING, .value = DECAY_NONE, .help = "A constant learning rate."},
    {"cosine", OPTION_GROUP, .group = &cosine, .value = DECAY_COSINE,
     .help = "Cosine decay from the end of the warm-up to the last update."},
    {"step", OPTION_GROUP, .group = &step_decay, .value = DECAY_STEP,
     .help = "Step decay: multiplies the learning rate by a factor at fixed intervals."},
};
static const struct option_group decay = {ROWS(decay_rows)};

static const struct option schedule_rows[] = {
    {"warmup_steps", OPTION_COUNT, .def = "0", .max = 1e15, .unit = "updates",
     AT(schedule_cfg, warmup_steps),
     .help = "Number of updates over which the learning rate rises linearly to its base value."},
    {"decay", OPTION_CHOICE, .def = "none", .group = &decay, AT(schedule_cfg, decay),
     .offset_n = 0, .help = "Decay of the learning rate after the warm-up."},
};
static const struct option_group schedule = {ROWS(schedule_rows)};

static const struct option early_stop_rows[] = {
    {"task", OPTION_STRING, .def = "mean", AT(train_cfg, early_stop_task),
     .flags = OPTION_NOT_EMPTY,
     .help = "The task whose metric is monitored, or `mean` for the mean over all tasks."},
    {"metric", OPTION_STRING, .def = "auc", AT(train_cfg, early_stop_metric),
     .flags = OPTION_NOT_EMPTY,
     .help = "The monitored metric. For bce: auc, logloss or gauc. For other losses: mae, rmse, "
             "xauc or gxauc. Also ndcg@K and recall@K, with a K from metrics.top_k. gauc and "
             "gxauc need data.group."},
    {"patience", OPTION_COUNT, .def = "2", .min = 0, .max = 1e6, .unit = "evaluations",
     AT(train_cfg, early_stop_patience),
     .help = "Training stops after this many consecutive validations without improvement."},
};
static const struct option_group early_stop = {ROWS(early_stop_rows)};

static const struct option train_rows[] = {
    {"batch_size", OPTION_COUNT, .def = "1024", .min = 1, .max = 1 << 24, .unit = "rows",
     AT(train_cfg, batch_size),
     .help = "Global batch size, over all workers. It does not depend on the number of workers."},
    {"lanes", OPTION_COUNT, .def = "auto", .min = 1, .max = 65536, .word = "auto",
     .unit = "lanes", AT(train_cfg, lanes),
     .help = "Equal parts of a batch that are computed in parallel: a power of two that divides "
             "batch_size. A thread computes one lane at a time, so threads beyond the number of "
             "lanes are idle. With the same lanes, any number of workers gives a bit-identical "
             "model. auto: chosen from the job's total threads when training starts (4 lanes for "
             "up to 4 threads), and stored in the checkpoints."},
    {"epochs", OPTION_REAL, .def = "1", .min = 0, .max = 1e6, .unit = "epochs",
     AT(train_cfg, epochs),
     .flags = OPTION_RESUMABLE,
     .help = "Number of passes over the training rows. Fractions such as 0.5 are allowed."},
    {"max_steps", OPTION_COUNT, .max = 1e15, .unit = "steps", .def_text = "no limit",
     AT(train_cfg, max_steps), FLAG(train_cfg, has_max_steps),
     .flags = OPTION_RESUMABLE,
     .help = "Training stops after this many steps, even if epochs remain."},
    {"staleness", OPTION_COUNT, .def = "0", .min = 0, .max = 64, .unit = "updates",
     AT(train_cfg, staleness),
     .unhashed = "0",
     .help = "Number of most recent updates that a step does not see yet. Above 0, communication "
             "overlaps with computation, and the model is still the same on every cluster "
             "layout. 0: fully synchronous. On several hosts, 1 hides most of the network time."},
    {"network_staleness", OPTION_COUNT, .min = 0, .max = 64, .unit = "updates",
     .def_text = "train.staleness", AT(train_cfg, network_staleness),
     FLAG(train_cfg, has_network_staleness),
     .unhashed = "0",
     .help = "Staleness of the dense parameters. The smaller of this and train.staleness limits "
             "how far communication overlaps with computation."},
    {"fresh_steps", OPTION_COUNT, .def = "100", .min = 0, .max = 1e15, .unit = "steps",
     AT(train_cfg, fresh_steps),
     .unhashed = "100",
     .help = "Number of initial steps that are fully synchronous, whatever the staleness. "
             "Parameters change fastest at the start, where staleness hurts tasks with rare "
             "labels most."},
    {"optimizer", OPTION_CHOICE, .def = "adam", .group = &dense_optimizer,
     AT(train_cfg, optimizer.kind), N_AT(train_cfg, optimizer),
     .help = "Optimiser of the dense parameters, that is, everything except the embedding tables."},
    {"schedule", OPTION_GROUP, .group = &schedule, AT(train_cfg, schedule),
     .help = "Learning rate schedule, for both dense parameters and embedding tables."},
    {"clip_norm", OPTION_REAL, .def = "0", .min = 0, .max = 1e9, AT(train_cfg, clip_norm),
     .help = "Clips the gradient of the dense parameters to this global norm. 0: no clipping."},
    {"table_memory", OPTION_BYTES, .def = "0", UP_TO_ANY, .unit = "bytes", AT(train_cfg, table_memory),
     .flags = OPTION_RESUMABLE, .unhashed = "0",
     .help = "Memory limit for all embedding tables together, divided evenly among the servers. "
             "Above it the least recently used rows of any table are evicted. 0: no limit "
             "(docs/tables.md)."},
    {"form", OPTION_ENUM, .def = "auto", .names = forms, AT(train_cfg, form),
     .help = "How training computes the first layer for id features; only speed and rounding "
             "differ. gather: concatenates each example's embeddings, then multiplies. project: "
             "multiplies each distinct embedding once, which is faster when ids repeat in a "
             "batch. auto: chosen for each feature from data statistics, and stored in the "
             "checkpoint."},
    {"precision", OPTION_ENUM, .def = "f32", .names = precisions, AT(train_cfg, precision),
     .flags = OPTION_RESUMABLE, .unhashed = "f32",
     .help = "Precision of the matrix products in the first layer, experts, gates and towers. "
             "bf16 rounds the operands to 8 significant bits and accumulates in f32. It is "
             "faster on processors with AMX or AVX-512 BF16; other processors emulate it. "
             "Weights, losses, output layers, optimisers, evaluation and scoring stay f32."},
    {"eval_every", OPTION_PERIOD, .def_text = "1 epoch when data.valid is given",
     AT(train_cfg, eval_every),
     .flags = OPTION_RESUMABLE,
     .help = "How often the model is validated on data.valid. With early_stop, prefer steps or "
             "epochs: with a time interval, the best checkpoint depends on the machine's speed."},
    {"early_stop", OPTION_GROUP, .group = &early_stop, FLAG(train_cfg, early_stop),
     .def_text = "no early stopping", .flags = OPTION_REPLACED | OPTION_RESUMABLE,
     .help = "Stops training when a metric on data.valid stops improving. The best checkpoint is "
             "kept and used for the final evaluation."},
};
static const struct option_group train = {ROWS(train_rows)};

static const struct option checkpoint_rows[] = {
    {"every", OPTION_PERIOD, .def = "10 min", AT(checkpoint_cfg, every),
     OPERATIONAL,
     .help = "How often a checkpoint is saved. One is always saved at the end."},
    {"keep", OPTION_COUNT, .def = "3", .min = 1, .max = 1e6, .unit = "checkpoints",
     AT(checkpoint_cfg, keep),
     OPERATIONAL,
     .help = "Number of most recent checkpoints to keep. The two newest full checkpoints are "
             "always kept, so 1 acts like 2. The best checkpoint is also kept, and so are the "
             "bases of every incremental checkpoint that is kept."},
    {"increments", OPTION_COUNT, .def = "0", .max = 100, .unit = "checkpoints",
     AT(checkpoint_cfg, increments),
     OPERATIONAL,
     .help = "Number of incremental checkpoints between two full ones. An incremental checkpoint "
             "stores only the embedding rows that changed since the previous checkpoint. 0: "
             "every checkpoint is full. 8 suits tables of several gigabytes."},
    {"increments_share", OPTION_SHARE, .def = "20%", .min = 0, .max = 10,
     AT(checkpoint_cfg, increments_share),
     OPERATIONAL,
     .help = "A full checkpoint is written early if the incremental ones would exceed this "
             "fraction of the last full one's size. This limits how much is read on resume."},
};
static const struct option_group checkpoint = {ROWS(checkpoint_rows)};

static const struct option cluster_rows[] = {
    {"servers", OPTION_COUNT, .def = "auto", .min = 1, .max = 65536, .word = "auto",
     .unit = "ranks", AT(cluster_cfg, servers),
     OPERATIONAL,
     .help = "Number of MPI ranks that are parameter servers; the other ranks are workers. "
             "Without mpirun, one process is both. auto: one server on each host that has at "
             "least two ranks, otherwise one for every four hosts."},
    {"servers_on", OPTION_STRINGS, .def = "[]", AT(cluster_cfg, servers_on),
     OPERATIONAL,
     .help = "Hosts that may run parameter servers. []: any host. Same as --servers-on."},
    {"threads", OPTION_COUNT, .def = "auto", .min = 1, .max = 4096, .word = "auto",
     .unit = "threads", AT(cluster_cfg, threads),
     OPERATIONAL,
     .help = "Compute threads per worker. auto: the available cores divided by the number of "
             "workers that share them."},
    {"server_threads", OPTION_COUNT, .def = "auto", .min = 1, .max = 4096, .word = "auto",
     .unit = "threads", AT(cluster_cfg, server_threads),
     OPERATIONAL,
     .help = "Threads per parameter server. auto: the available cores divided by the number of "
             "servers that share them, at most 8."},
    {"wire", OPTION_ENUM, .def = "f32", .names = wire_formats, AT(cluster_cfg, wire),
     .shapes = SHAPES_TRAINING, .flags = OPTION_RESUMABLE, .unhashed = UNHASHED_ALWAYS,
     .help = "Number format of the gradients, parameters and embeddings that workers and servers "
             "exchange. bf16 halves most messages; sums, stored parameters and optimiser state "
             "stay f32. A single process rounds in the same way, so the model is the same on "
             "every cluster layout."},
    {"deadline", OPTION_SECONDS, .def = "120 s", .min = 0.1, .max = 604800, .unit = "s",
     AT(cluster_cfg, deadline_s),
     OPERATIONAL,
     .help = "A rank that sends no heartbeat for this long counts as lost, and the job ends with "
             "exit code 76. Ranks also send heartbeats while they read, compute or wait for a "
             "disk, so this can be short."},
    {"storage_deadline", OPTION_SECONDS, .def = "10 min", .min = 0.1, .max = 604800,
     .unit = "s", AT(cluster_cfg, storage_deadline_s),
     OPERATIONAL,
     .help = "Timeout for a single read, write or sync of a file. When it expires, the job ends "
             "with exit code 76."},
};
static const struct option_group cluster = {ROWS(cluster_rows)};

static const struct option log_rows[] = {
    {"level", OPTION_ENUM, .def = "info", .names = log_levels, AT(log_cfg, level),
     OPERATIONAL,
     .help = "Minimum severity of the messages that are logged. debug adds a few diagnostics, "
             "such as why a file is not cached. For a line per step, use log.every."},
    {"every", OPTION_PERIOD, .def = "5 s", AT(log_cfg, every),
     OPERATIONAL,
     .help = "How often a progress line is logged. With a time interval, steps 8, 16, 32 and so "
             "on up to 1,024 are also logged, so that short runs have learning curves."},
};
static const struct option_group logging = {ROWS(log_rows)};

static const struct option metrics_rows[] = {
    {"top_k", OPTION_SIZES, .def = "[]", .min = 1, .max = 100000, .unit = "rows",
     AT(metrics_cfg, top_k),
     .shapes = SHAPES_METRICS, .flags = OPTION_RESUMABLE, .unhashed = "[]",
     .help = "Reports ndcg@K and recall@K within each group of data.group, for each K in this "
             "list (at most 8 values)."},
};
static const struct option_group metrics = {ROWS(metrics_rows)};

static const struct option root_rows[] = {
    {"version", OPTION_VERSION, .def = "1", .min = 1, .max = SETTINGS_VERSION,
     AT(settings, version),
     .help = "Version of the configuration format. Write 2 in new files. The versions differ "
             "only in the defaults of data.values and data.hex_ids. The outermost file decides; "
             "the version of an included file has no effect."},
    {"name", OPTION_STRING, .def_text = "the file name without its extension",
     AT(settings, name), .flags = OPTION_NOT_EMPTY | OPTION_IDENTIFIER,
     .shapes = SHAPES_NOTHING,
     .help = "Name of the run. It gives the default run directory."},
    {"seed", OPTION_COUNT, .def = "42", UP_TO_ANY, AT(settings, seed),
     .shapes = SHAPES_DATA | SHAPES_MODEL,
     .help = "Seed of all random numbers, including the initial weights and the order of the "
             "rows."},
    {"run_dir", OPTION_STRING, .def_text = "runs/NAME", AT(settings, run_dir),
     .flags = OPTION_NOT_EMPTY | OPTION_RESUMABLE,
     .shapes = SHAPES_NOTHING,
     .help = "Directory for the run's checkpoints, logs and metrics. Same as --run-dir."},
    {"include", OPTION_PRELUDE, .def_text = "none",
     .help = "Base configuration files that this file overrides. Paths are relative to this "
             "file's directory. Mappings are merged key by key, `features`, `counters` and "
             "`freeze` by name, and `joins` by their files. Other lists are replaced, and null "
             "removes a key."},
    {"vars", OPTION_PRELUDE, .def_text = "none",
     .help = "Variables. ${name} in any value is replaced by the variable; write $${ for a "
             "literal ${. ${seed} is always defined."},
    {"data", OPTION_GROUP, .group = &option_data, AT(settings, data), .flags = OPTION_REQUIRED,
     .shapes = SHAPES_DATA,
     .help = "The input data and its format. File format keys that are set here are the defaults "
             "of every source."},
    {"features", OPTION_LIST, .group = &feature, AT(settings, features),
     N_AT(settings, n_features), .flags = OPTION_REQUIRED | OPTION_NOT_EMPTY,
     .shapes = SHAPES_DATA | SHAPES_MODEL,
     .help = "The input features of the model."},
    {"tables", OPTION_NAMED, .group = &table, AT(settings, tables), N_AT(settings, n_tables),
     .shapes = SHAPES_MODEL,
     .help = "Settings of the embedding tables, by name. `default` applies to every table, and "
             "the other entries override it."},
    {"model", OPTION_GROUP, .group = &model, AT(settings, model), .flags = OPTION_REQUIRED,
     .shapes = SHAPES_MODEL,
     .help = "The model's architecture."},
    {"tasks", OPTION_NAMED, .group = &task, AT(settings, tasks), N_AT(settings, n_tasks),
     .flags = OPTION_REQUIRED | OPTION_NOT_EMPTY,
     .shapes = SHAPES_DATA | SHAPES_MODEL,
     .help = "The prediction tasks, by name. A task's keys override the corresponding keys of "
             "`model`."},
    {"train", OPTION_GROUP, .group = &train, AT(settings, train),
     .shapes = SHAPES_TRAINING,
     .help = "Batch size, length of training, optimiser and validation."},
    {"pretrain", OPTION_GROUP, .group = &option_pretrain, AT(settings, pretrain),
     FLAG(settings, pretrain.given), .def_text = "no pretraining",
     .shapes = SHAPES_TRAINING, .unhashed = "not given",
     .help = "Pretrains the embeddings on other data at the start of the run "
             "(docs/pretraining.md). It is skipped when hot_start.from is set or hot_start.mode "
             "is cold."},
    {"hot_start", OPTION_GROUP, .group = &option_hot_start, AT(settings, hot_start),
     FLAG(settings, hot_start.given), .def_text = "train from scratch",
     .shapes = SHAPES_TRAINING, .flags = OPTION_RESUMABLE,
     .help = "Initialises the model from a checkpoint of an earlier run (docs/hot-start.md). "
             "These keys are ignored when a run resumes from its own checkpoint."},
    {"metrics", OPTION_GROUP, .group = &metrics, AT(settings, metrics),
     .def_text = "the usual metrics", .help = "Additional evaluation metrics (docs/metrics.md)."},
    {"checkpoint", OPTION_GROUP, .group = &checkpoint, AT(settings, checkpoint),
     .help = "When checkpoints are saved, and how many are kept."},
    {"cluster", OPTION_GROUP, .group = &cluster, AT(settings, cluster),
     .help = "Processes, threads and timeouts. Only `wire` changes the trained model."},
    {"log", OPTION_GROUP, .group = &logging, AT(settings, log),
     .help = "Log level and progress lines."},
};
const struct option_group option_root = {ROWS(root_rows)};

const char *model_type_name(enum model_type type)
{
    return model_types[type];
}
