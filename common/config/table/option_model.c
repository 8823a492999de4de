/* Rows of the option table for `model` and `tasks`. */
#include "common/config/table/option_rows.h"

#include "common/config/needs/need.h"
#include "common/kinds/loss.h"

#define DNN (FOR(MODEL_DNN) | FOR(MODEL_WIDE_DEEP) | FOR(MODEL_DEEPFM))
#define WIDE (FOR(MODEL_FM) | FOR(MODEL_WIDE_DEEP) | FOR(MODEL_DEEPFM))
#define FUNNELS (FOR(MODEL_ESMM) | FOR(MODEL_AITM))
#define BOTTOM (DNN | FOR(MODEL_SHARE_BOTTOM) | FUNNELS)
#define ONE_POOL (FOR(MODEL_OMOE) | FOR(MODEL_MMOE))
#define OWN_EXPERTS (FOR(MODEL_CGC) | FOR(MODEL_PLE))
#define EXPERTS (ONE_POOL | OWN_EXPERTS)
#define TOWERS (EXPERTS | FOR(MODEL_SHARE_BOTTOM) | FUNNELS)
#define TWO_TOWER FOR(MODEL_TWO_TOWER)
#define BLOCKS FOR(MODEL_BLOCKS)
#define DEEP (BOTTOM | EXPERTS | TWO_TOWER)

const char *const option_activations[] = {"relu", "gelu", "silu", "tanh", NULL};
static const char *const norms[] = {"none", "layer", NULL};
static const char *const model_types[MODEL_BLOCKS + 2] = {/* ends with NULL */
                                                          [MODEL_LR] = "lr",
                                                          [MODEL_FM] = "fm",
                                                          [MODEL_DNN] = "dnn",
                                                          [MODEL_WIDE_DEEP] = "wide_deep",
                                                          [MODEL_DEEPFM] = "deepfm",
                                                          [MODEL_SHARE_BOTTOM] = "share_bottom",
                                                          [MODEL_OMOE] = "omoe",
                                                          [MODEL_MMOE] = "mmoe",
                                                          [MODEL_CGC] = "cgc",
                                                          [MODEL_PLE] = "ple",
                                                          [MODEL_TWO_TOWER] = "two_tower",
                                                          [MODEL_ESMM] = "esmm",
                                                          [MODEL_AITM] = "aitm",
                                                          [MODEL_BLOCKS] = "blocks"};

/* The option table's rows for what lies between the layers of an mlp, such as the activation. */
#define BETWEEN_LAYERS                                                                                                 \
    {"activation",                                                                                                     \
     OPTION_ENUM,                                                                                                      \
     .def = "relu",                                                                                                    \
     .names = option_activations,                                                                                      \
     AT(mlp_cfg, activation),                                                                                          \
     .needs = {NEED_HIDDEN_LAYER},                                                                                     \
     .help = "Activation after every hidden layer. gelu uses the tanh approximation."},                                \
        {"norm",                                                                                                       \
         OPTION_ENUM,                                                                                                  \
         .def = "none",                                                                                                \
         .names = norms,                                                                                               \
         AT(mlp_cfg, norm),                                                                                            \
         .needs = {NEED_HIDDEN_LAYER},                                                                                 \
         .help = "Normalisation. layer: LayerNorm, with a learned gain and bias, before "                              \
                 "the activation of every hidden layer."},                                                             \
    {                                                                                                                  \
        "dropout", OPTION_REAL, .def = "0", .min = 0, .max = 0.95, AT(mlp_cfg, dropout), .shapes = SHAPES_TRAINING,    \
                                .needs = {NEED_HIDDEN_LAYER},                                                          \
                                .help = "Dropout probability after every hidden layer"                                 \
                                        ". It applies only in training."                                               \
    }

/* The option table's row for the key `of`, which gives a part of a model, such as a tower, its own inputs. */
#define OWN_INPUTS(text)                                                                                               \
    {                                                                                                                  \
        "of", OPTION_STRINGS, AT(mlp_cfg, of),                                                                         \
            .def_text = "what the model type gives it", .flags = OPTION_NOT_EMPTY,                                     \
            .help = text ": features, patterns, and blocks as `mtps config blocks` lists them."                        \
    }

static const struct option stack_rows[] = {
    {"layers", OPTION_SIZES, .def = "[]", .min = 1, .max = 65536, .unit = "units", AT(mlp_cfg, layers),
     .help = "Hidden layer widths."},
    BETWEEN_LAYERS,
};
const struct option_group option_stack = {ROWS(stack_rows), .size = sizeof(struct mlp_cfg)};

static const struct option block_rows[] = {
    {"name", OPTION_STRING, AT(block_cfg, name), .flags = OPTION_REQUIRED | OPTION_NOT_EMPTY,
     .help = "Name of the block, and prefix of its tensors' names."},
    {"of", OPTION_STRINGS, AT(block_cfg, of), .def_text = "the entry before it", .flags = OPTION_NOT_EMPTY,
     .help = "Inputs: earlier blocks, features, ranges (a0..17) and patterns with * and ?. "
             "A pattern gives features in order of name. "
             "`KIND: [INPUTS]` is short for `KIND: {}, of: [INPUTS]`."},
    {"except", OPTION_STRINGS, AT(block_cfg, except), .def_text = "none",
     .help = "Features that the patterns in `of` leave out: names, ranges or patterns."},
    {"for", OPTION_STRINGS, AT(block_cfg, tasks), FLAG(block_cfg, for_all_tasks), .word = "tasks",
     .def_text = "one block, which all tasks share", .flags = OPTION_NOT_EMPTY,
     .help = "Makes a copy NAME/TASK of the block for each listed task; the word "
             "`tasks` means all of them. If an input also has a copy for that task, "
             "the block reads that copy."},
    {"count", OPTION_COUNT, .min = 1, .max = 4096, .unit = "blocks", AT(block_cfg, count), .def_text = "one block",
     .help = "Makes this many blocks NAME/0, NAME/1 and so on, each with its own weights. "
             "NAME then stands for all of them."},
};
const struct option_group option_block = {ROWS(block_rows), ELEMENT(block_cfg),
                                          .open = offsetof(struct block_cfg, kind) + 1, .max_elements = 4096};

static const struct option mlp_rows[] = {
    {"layers", OPTION_SIZES, .min = 1, .max = 65536, .unit = "units",
     .def_text = "[128, 64] in a bottom, [32] in towers", AT(mlp_cfg, layers), FLAG(mlp_cfg, given),
     .help = "Hidden layer widths. [] means no hidden layer."},
    BETWEEN_LAYERS,
    OWN_INPUTS("Inputs of the first layer"),
};
static const struct option_group mlp = {ROWS(mlp_rows)};

static const struct option bias_tower_rows[] = {
    {"layers", OPTION_SIZES, .def = "[32]", .min = 1, .max = 65536, .unit = "units", AT(mlp_cfg, layers),
     .help = "Hidden layer widths, with the activation tanh. [] gives one weight for each "
             "input, which learns slowly."},
};
static const struct option_group bias_tower = {ROWS(bias_tower_rows)};

static const struct option expert_mlp_rows[] = {
    {"layers", OPTION_SIZES, .min = 1, .max = 65536, .unit = "units", .def_text = "[64]", AT(mlp_cfg, layers),
     FLAG(mlp_cfg, given),
     .help = "Layer widths of each expert. At least one is required, and all count as hidden layers."},
    BETWEEN_LAYERS,
    OWN_INPUTS("Inputs of the experts of the first level"),
};
static const struct option_group expert_mlp = {ROWS(expert_mlp_rows)};

static const struct option expert_rows[] = {
    {"count", OPTION_COUNT, .min = 1, .max = 4096, .unit = "experts", .def_text = "4", AT(model_cfg, expert_count),
     .models = ONE_POOL, .help = "Number of experts, which all tasks share."},
    {"own", OPTION_COUNT, .min = 0, .max = 4096, .unit = "experts", .def_text = "1", AT(model_cfg, expert_own),
     FLAG(model_cfg, has_expert_own), .models = OWN_EXPERTS, .needs = {NEED_TASK_WITH_DEFAULT},
     .help = "Task-specific experts for each task, per level."},
    {"shared", OPTION_COUNT, .min = 0, .max = 4096, .unit = "experts", .def_text = "2", AT(model_cfg, expert_shared),
     FLAG(model_cfg, has_expert_shared), .models = OWN_EXPERTS, .help = "Shared experts per level."},
    {"levels", OPTION_COUNT, .def = "1", .def_text = "2, or that of the checkpoint", .min = 1, .max = 64,
     .unit = "levels", AT(model_cfg, expert_levels), .models = FOR(MODEL_PLE),
     .help = "Stacked extraction levels. With 1, ple is cgc."},
};
static const struct option_group experts = {ROWS(expert_rows), .shared = &expert_mlp,
                                            .shared_offset = offsetof(struct model_cfg, experts)};

static const struct option gate_rows[] = {
    {"layers", OPTION_SIZES, .def = "[]", .min = 1, .max = 65536, .unit = "units", AT(mlp_cfg, layers),
     FLAG(mlp_cfg, given), .help = "Hidden layer widths. With [] the gate is a single linear layer."},
    BETWEEN_LAYERS,
    OWN_INPUTS("Inputs of the gate, on every level"),
};
static const struct option_group gates = {ROWS(gate_rows)};

static const struct option cross_rows[] = {
    {"layers", OPTION_COUNT, .def = "0", .min = 0, .max = 64, .unit = "layers", AT(model_cfg, cross_layers),
     .help = "Stacked cross layers. 0: none."},
    {"rank", OPTION_COUNT, .def = "0", .min = 0, .max = 65536, .unit = "units", AT(model_cfg, cross_rank),
     .needs = {NEED_CROSS_LAYERS},
     .help = "Rank of each layer's low-rank factorisation. 0: a full matrix. "
             "A rank of a quarter of the input width halves the computation."},
};
static const struct option_group cross = {ROWS(cross_rows)};
static const struct option dwa_rows[] = {
    {"window", OPTION_COUNT, .def = "100", .min = 1, .max = 1e15, .unit = "steps", AT(balance_cfg, window),
     .help = "Steps over which each task's loss is averaged."},
    {"temperature", OPTION_REAL, .def = "2", .min = 0, .max = 1e6, .flags = OPTION_ABOVE_MIN,
     AT(balance_cfg, temperature), .help = "Softmax temperature. A higher one makes the task weights more equal."},
};
static const struct option_group dwa = {ROWS(dwa_rows)};

static const struct option balance_rows[] = {
    {"fixed", OPTION_NOTHING, .value = BALANCE_FIXED, .help = "Uses only the weights in tasks.TASK.weight."},
    {"uncertainty", OPTION_NOTHING, .value = BALANCE_UNCERTAINTY,
     .help = "Uncertainty weighting: learns a log variance for each task."},
    {"dwa", OPTION_GROUP, .group = &dwa, .value = BALANCE_DWA, .needs = {NEED_SEVERAL_TASKS},
     .help = "Dynamic weight average: a task whose loss falls slowly gets more weight."},
    {"pcgrad", OPTION_NOTHING, .value = BALANCE_PCGRAD, .needs = {NEED_SEVERAL_TASKS},
     .help = "PCGrad: removes the conflicting components of the tasks' gradients at the "
             "shared representation."},
    {"mgda", OPTION_NOTHING, .value = BALANCE_MGDA, .needs = {NEED_SEVERAL_TASKS},
     .help = "MGDA: uses the minimum-norm weighted mean of the tasks' gradients at the "
             "shared representation."},
};
static const struct option_group balance = {ROWS(balance_rows)};

static const struct option side_mlp_rows[] = {
    {"layers", OPTION_SIZES, .min = 1, .max = 65536, .unit = "units", .def_text = "[64, 32]", AT(mlp_cfg, layers),
     FLAG(mlp_cfg, given),
     .help = "Layer widths of this tower. The last layer is linear and gives "
             "the output vector; it must have the same width in both towers. "
             "Each task has its own last layer and shares the others."},
    BETWEEN_LAYERS,
};
static const struct option_group side_mlp = {ROWS(side_mlp_rows)};

static const struct option side_rows[] = {
    {"features", OPTION_STRINGS, .def_text = "none; required by two_tower", AT(side_cfg, features),
     .flags = OPTION_NOT_EMPTY,
     .help = "Features of this tower: names, ranges (a0..17), or patterns with * and ?. "
             "Every feature must belong to exactly one tower."},
};
static const struct option_group side = {ROWS(side_rows), .shared = &side_mlp,
                                         .shared_offset = offsetof(struct side_cfg, mlp)};
static const struct option aitm_rows[] = {
    {"constraint", OPTION_REAL, .def = "0.6", .min = 0, .max = 1e6, AT(model_cfg, aitm_constraint),
     .help = "Weight of AITM's calibration loss, which penalises a funnel step whose "
             "probability exceeds that of the previous step."},
    {"stop_gradient", OPTION_BOOL, .def = "false", AT(model_cfg, aitm_stop_gradient),
     .help = "Stops gradients from flowing back through the information that a funnel step "
             "passes to later steps. The towers still share their input."},
};
static const struct option_group aitm = {ROWS(aitm_rows)};

static const struct option wide_rows[] = {
    {"features", OPTION_STRINGS, .def_text = "all features", AT(model_cfg, wide_features),
     .models = FOR(MODEL_WIDE_DEEP), .flags = OPTION_NOT_EMPTY,
     .help = "Features of the wide part: names, ranges (a0..17) or patterns (user_*)."},
    {"only", OPTION_STRINGS, .def_text = "the feature crosses among `features`", AT(model_cfg, wide_only),
     FLAG(model_cfg, has_wide_only), .models = FOR(MODEL_WIDE_DEEP),
     .help = "The wide features that the deep part does not read. All other wide features also "
             "get embeddings in the deep part. With [] the deep part reads every feature."},
    {"optimizer", OPTION_CHOICE, .def = "ftrl", .group = &option_sparse_optimizer, AT(model_cfg, wide_optimizer.kind),
     N_AT(model_cfg, wide_optimizer), .models = WIDE | BLOCKS, .shapes = SHAPES_TRAINING,
     .needs = {NEED_TYPE_WITH_TASK, NEED_WIDE_BLOCK},
     .help = "Optimiser of the wide part. It applies to the weights of ids (the tables "
             "wide/NAME) and to those of dense and one_hot features."},
};
static const struct option_group wide = {ROWS(wide_rows)};

static const struct option model_rows[] = {
    {"type", OPTION_ENUM, .names = model_types, AT(model_cfg, type), .flags = OPTION_REQUIRED,
     .needs = {NEED_TYPE_WITH_TASK},
     .help = "Model architecture (docs/train/models.md). lr: logistic regression. fm: "
             "factorisation machine. dnn: a separate network for each task. wide_deep: "
             "dnn plus a linear model of selected features. deepfm: fm and dnn on shared "
             "embeddings. share_bottom: a shared network and a tower for each task. "
             "omoe, mmoe: shared experts with one gate, or with a gate for each task. "
             "cgc, ple: task-specific and shared experts on one level, or on several. "
             "two_tower: the cosine of a user vector and an item vector. esmm, aitm: a "
             "tower for each step of `funnel`; esmm multiplies the steps' conditional "
             "probabilities, and aitm passes information from each step to the next. "
             "blocks: the graph in `blocks`; the type may then be left out. Keys of "
             "other types are validated and ignored, with a warning only if --set gives them."},
    {"blocks", OPTION_LIST, .group = &option_block, AT(model_cfg, blocks), N_AT(model_cfg, n_blocks),
     .def_text = "none; required by the type blocks", .needs = {NEED_BLOCK_READER},
     .help = "The model as a graph of named blocks. Each entry has one more key, its kind, "
             "whose value is a mapping of that kind's options (docs/reference/block-kinds.md). "
             "With another model type, the bottom, experts, gates and towers can name "
             "these blocks in their key `of`."},
    {"output", OPTION_STRINGS, AT(model_cfg, output), .models = BLOCKS, .flags = OPTION_NOT_EMPTY,
     .def_text = "a tower for each task, over the last entry of `blocks`",
     .needs = {NEED_RANKING_TASK, NEED_TASK_WITH_DEFAULT},
     .help = "Blocks of width 1 whose sum is a task's logit. If a block has a copy for "
             "each task, each task uses its own copy."},
    {"bottom", OPTION_GROUP, .group = &mlp, AT(model_cfg, bottom), .models = BOTTOM, .needs = {NEED_RANKING_TASK},
     .help = "The shared bottom network of share_bottom, esmm and aitm, or each task's "
             "own network in dnn, wide_deep and deepfm. With no layers the towers read the "
             "inputs directly, and dnn is linear. By default, esmm and aitm have none."},
    {"wide", OPTION_GROUP, .group = &wide, .models = WIDE | BLOCKS, .needs = {NEED_RANKING_TASK},
     .help = "The linear part, which is added to each task's logit. "
             "It covers selected features in wide_deep, and all features in fm and deepfm."},
    {"experts", OPTION_GROUP, .group = &experts, .models = EXPERTS, .needs = {NEED_RANKING_TASK},
     .help = "The expert networks: their number, layers and levels."},
    {"gates", OPTION_GROUP, .group = &gates, AT(model_cfg, gates), .models = EXPERTS,
     .needs = {NEED_RANKING_TASK, NEED_TASK_WITH_DEFAULT},
     .help = "The gating networks, which mix the experts' outputs."},
    {"towers", OPTION_GROUP, .group = &mlp, AT(model_cfg, towers), .models = TOWERS | BLOCKS,
     .needs = {NEED_RANKING_TASK, NEED_TOWER, NEED_TASK_WITH_DEFAULT},
     .help = "The layers between the shared ones and each task's output. In aitm each "
             "tower needs at least one layer, and the towers of the funnel must end with "
             "the same width."},
    {"bias_tower", OPTION_GROUP, .group = &bias_tower, AT(model_cfg, bias_tower), .needs = {NEED_TRAINING_ONLY},
     .help = "A small network for each task over the features with `training_only`. Its "
             "output is added to the task's logit in training, and left out in scoring."},
    {"interactions", OPTION_STRINGS, .def = "[]", AT(model_cfg, interactions), .models = TOWERS | FOR(MODEL_DNN),
     .needs = {NEED_RANKING_TASK, NEED_PLACE_FOR_PAIRS},
     .help = "Id features whose embeddings are multiplied, such as [user_id, video_id]. "
             "The dot product of each pair is added to every task's logit, with a learned "
             "weight for each pair and task. It takes 2 to 362 features, which may be lists. "
             "A pair of different dims uses the first columns of the larger. A pattern "
             "such as \"*\" matches only id features. A name that is no id feature is left out with a warning. "
             "But it is refused as misspelt if it is no column of the data, and resembles a "
             "feature that the list lacks."},
    {"cross", OPTION_GROUP, .group = &cross, .models = DEEP, .needs = {NEED_RANKING_TASK, NEED_PLACE_FOR_CROSS},
     .help = "DCN-v2 cross layers, applied to the inputs before all other layers. "
             "Each tower of two_tower has its own."},
    {"balance", OPTION_CHOICE, .def = "fixed", .group = &balance, AT(model_cfg, balance.kind), N_AT(model_cfg, balance),
     .help = "Method that balances the tasks' losses. Every method also applies tasks.TASK.weight. "
             "pcgrad and mgda need shared layers: share_bottom, omoe, mmoe, cgc or ple."},
    {"user", OPTION_GROUP, .group = &side, AT(model_cfg, user), .models = TWO_TOWER, .needs = {NEED_RANKING_TASK},
     .help = "The user tower of two_tower."},
    {"item", OPTION_GROUP, .group = &side, AT(model_cfg, item), .models = TWO_TOWER, .needs = {NEED_RANKING_TASK},
     .help = "The item tower of two_tower."},
    {"temperature", OPTION_REAL, .def = "0.1", .min = 0, .max = 1e3, .flags = OPTION_ABOVE_MIN,
     AT(model_cfg, temperature), .models = TWO_TOWER, .needs = {NEED_RANKING_TASK},
     .help = "Temperature of two_tower: the logit is cosine / temperature + bias."},
    {"members", OPTION_COUNT, .def = "1", .min = 1, .max = 64, .unit = "models", AT(model_cfg, members),
     .needs = {NEED_NO_VECTORS, NEED_NO_RETRIEVAL},
     .help = "Size of an ensemble. The members have different initial values, "
             "train on the same batches in one run, and their scores are averaged. "
             "Embeddings and dense parameters grow by this factor."},
    {"funnel", OPTION_STRINGS, .def_text = "none", AT(model_cfg, funnel), .flags = OPTION_NOT_EMPTY,
     .shapes = SHAPES_DATA | SHAPES_MODEL,
     .help = "Two or more bce tasks in the order in which they can happen, "
             "such as [click, buy]. A step is positive only if all earlier steps are, "
             "and it has no label if one of their labels is missing. "
             "Predictions and metrics also include each step's conditional probability, "
             "such as \"buy|click\". Works with every model type; esmm and aitm require it."},
    {"aitm", OPTION_GROUP, .group = &aitm, .models = FOR(MODEL_AITM), .needs = {NEED_RANKING_TASK},
     .help = "Settings of aitm."},
};
const struct option_group option_model = {ROWS(model_rows)};

static const struct option task_rows[] = {
    {"label", OPTION_TEXT, AT(task_cfg, label), .flags = OPTION_REQUIRED, .def_text = "the task's name",
     .shapes = SHAPES_DATA,
     .help = "The label, from 0 to 1 for bce. A row with a missing label is skipped for "
             "this task only. A task with `retrieve` learns from the rows whose label is "
             "above 0, and from all rows if it has no `label`."},
    {"present", OPTION_TEXT, .def_text = "every row that has a label", AT(task_cfg, present), .shapes = SHAPES_DATA,
     .help = "Condition under which the label is valid. Other rows are skipped for this task."},
    {"weight", OPTION_REAL, .def = "auto", .word = "auto", .min = 0, .max = 1e6, AT(task_cfg, weight),
     .shapes = SHAPES_TRAINING,
     .help = "Weight of the task's loss. auto: 1, but up to 20 for a rare task "
             "(docs/reference/values.md#the-weight-of-a-rare-task). For a regression task, see `standardize`."},
    {"row_weight", OPTION_TEXT, .def_text = "1", AT(task_cfg, row_weight), .shapes = SHAPES_DATA,
     .help = "Sample weight in this task's loss, at least 0."},
    {"loss", OPTION_ENUM, .def = "bce", .def_text = "bce; by the values, if the key `label` is left out",
     .names = loss_names, AT(task_cfg, loss),
     .help = "Loss function. It also decides which labels are valid, how a logit becomes a "
             "prediction and which metrics are reported (docs/reference/training-kinds.md)."},
    {"loss_expression", OPTION_TEXT, .def_text = "the formula of `loss`", AT(task_cfg, loss_expression),
     .shapes = SHAPES_TRAINING,
     .help = "The loss of one row in training, as an expression of `label`, `prediction` and "
             "`logit`. mtps finds its derivative. `loss` still decides how a logit becomes a "
             "prediction, which labels are valid and which metrics are reported."},
    {"duration", OPTION_TEXT, .def_text = "none; required by loss: completion", AT(task_cfg, duration),
     .help = "Length of the watched item, in the label's unit. Only for loss: "
             "completion. A row whose duration is missing or not above 0 is skipped for "
             "this task, and its prediction is 0."},
    {"huber_delta", OPTION_REAL, .def = "1", .min = 0, .max = 1e6, AT(task_cfg, huber_delta), .flags = OPTION_ABOVE_MIN,
     .shapes = SHAPES_MODEL, .needs = {NEED_HUBER},
     .help = "The Huber loss is quadratic for errors up to this size and linear above it."},
    {"tweedie_power", OPTION_REAL, .def = "1.5", .min = 1, .max = 1.99, AT(task_cfg, tweedie_power),
     .shapes = SHAPES_TRAINING, .needs = {NEED_TWEEDIE},
     .help = "The Tweedie loss assumes that a label's variance grows with this power of "
             "its mean. 1 gives the Poisson loss, and values near 2 the gamma loss."},
    {"standardize", OPTION_BOOL, .def = "auto", .word = "auto", AT(task_cfg, standardize),
     FLAG(task_cfg, standardize_is_auto), .shapes = SHAPES_TRAINING, .needs = {NEED_REGRESSION},
     .help = "Scales the loss of a regression task, so that it does not drown the other tasks, and lets "
             "mse and huber learn large or small labels in standard units. Predictions keep the "
             "label's unit. With false, `weight` multiplies the raw loss. With true, the weight of mse "
             "or huber multiplies the scaled loss. Otherwise a weight below 1 is taken to be meant "
             "for the raw loss, but never counts more than 1 "
             "(docs/reference/values.md#the-weight-of-a-regression)."},
    {"list_weight", OPTION_REAL, .def = "0", .min = 0, .max = 1000, AT(task_cfg, list_weight), .shapes = SHAPES_MODEL,
     .help = "Weight of a softmax loss within each list, which is added to the task's "
             "own loss. A list is a run of neighbouring rows with one data.group. A larger "
             "weight favours the order within a list over the log loss (docs/serve/ranking.md)."},
    {"output", OPTION_STRINGS, AT(task_cfg, output), .models = BLOCKS, .flags = OPTION_INHERITS | OPTION_NOT_EMPTY,
     .def_text = "model.output", .shapes = SHAPES_MODEL, .help = "Overrides model.output for this task."},
    {"tower", OPTION_GROUP, .group = &mlp, AT(task_cfg, tower), .models = TOWERS | BLOCKS, .flags = OPTION_INHERITS,
     .def_text = "model.towers", .shapes = SHAPES_MODEL, .needs = {NEED_TOWER},
     .help = "Overrides model.towers for this task."},
    {"gate", OPTION_GROUP, .group = &gates, AT(task_cfg, gate), .models = EXPERTS & ~FOR(MODEL_OMOE),
     .flags = OPTION_INHERITS, .def_text = "model.gates", .shapes = SHAPES_MODEL,
     .help = "Overrides model.gates for this task."},
    {"own", OPTION_COUNT, .min = 0, .max = 4096, .unit = "experts", AT(task_cfg, own), FLAG(task_cfg, has_own),
     .models = OWN_EXPERTS, .flags = OPTION_INHERITS, .def_text = "model.experts.own", .shapes = SHAPES_MODEL,
     .help = "Task-specific experts of this task."},
    {"own_dim", OPTION_COUNT, .def = "auto", .word = "auto", .min = 0, .max = 64, AT(task_cfg, own_dim),
     FLAG(task_cfg, own_dim_is_auto), .shapes = SHAPES_MODEL, .needs = {NEED_OWN_LOGIT, NEED_ID_FEATURE},
     .help = "Dimension of the task's own embeddings, which add a term to its logit alone; 0 "
             "gives it none. With 1, each id has a bias for the task. Wider ones go through "
             "a hidden layer, so ids can interact. auto: 4 for a task that a hot start adds "
             "and for a rare task beside imported vectors, the checkpoint's value for an old task, and otherwise 0."},
    {"retrieve", OPTION_GROUP, .group = &option_retrieve, AT(task_cfg, retrieve), FLAG(task_cfg, retrieve.given),
     .def_text = "none: a ranking task", .shapes = SHAPES_MODEL,
     .help = "Makes this a retrieval task, which learns from positive rows to find their "
             "item in the whole catalogue (docs/serve/retrieval.md). The first such task finds the "
             "candidates. Later ones take its keys, so {} is enough, and may have their own "
             "user_side and temperature. The scores come after those of the ranking tasks."},
};
const struct option_group option_task = {ROWS(task_rows), ELEMENT(task_cfg), .max_elements = 256, .element = "TASK"};

const char *model_type_name(enum model_type type)
{
    return model_types[type];
}
