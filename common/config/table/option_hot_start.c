/* Rows of the option table for `hot_start`. */
#include "common/config/table/option_rows.h"

#include "common/config/check/hot_words.h"
#include "common/config/needs/need.h"

const char *hot_mode_name(enum hot_mode mode)
{
    return hot_words[mode];
}

static const char *const states[] = {"keep", "reset", NULL};
static const char *const statistics[] = {"keep", "fit", NULL};
static const char *const resizes[] = {"error", "pad", "cut", NULL};

static const struct option state_rows[] = {
    {"sparse", OPTION_ENUM, .def = "keep", .names = states, AT(hot_start_cfg, state_sparse),
     .help = "Whether loaded embedding rows keep their optimiser state. Even with keep, a state "
             "that no longer fits is converted or reset."},
    {"dense", OPTION_ENUM, .def_text = "keep if mode is all, otherwise reset", .names = states,
     AT(hot_start_cfg, state_dense),
     .needs = {NEED_LOADED_NETWORK},
     .help = "Whether loaded dense tensors keep their optimiser state."},
};
static const struct option_group state = {ROWS(state_rows)};

static const struct option row_rows[] = {
    {"min_count", OPTION_COUNT, .def = "0", UP_TO_ANY, .unit = "occurrences",
     AT(hot_start_cfg, rows.min_count),
     .help = "Loads only the embedding rows whose id was seen at least this many times in "
             "training."},
    {"max_age", OPTION_COUNT, .def = "0", UP_TO_ANY, .unit = "steps",
     AT(hot_start_cfg, rows.max_age),
     .help = "Loads only the embedding rows that were used at most this many steps before the "
             "checkpoint. In incremental training, the steps of earlier runs count too. "
             "0: no limit."},
};
static const struct option_group rows = {ROWS(row_rows)};

static const struct option perturb_rows[] = {
    {"shrink", OPTION_REAL, .def = "1", .min = 0, .max = 1, AT(perturb_cfg, shrink),
     .help = "Factor by which the loaded weights are multiplied."},
    {"noise", OPTION_REAL, .def = "0", .min = 0, .max = 1e3, AT(perturb_cfg, noise),
     .help = "Standard deviation of the Gaussian noise that is added after shrinking."},
};
static const struct option_group perturb = {ROWS(perturb_rows), ELEMENT(perturb_cfg),
                                            .max_elements = 256, .element = "PATTERN"};

static const struct option freeze_rows[] = {
    {"names", OPTION_STRINGS, AT(freeze_cfg, names), .flags = OPTION_REQUIRED | OPTION_NOT_EMPTY,
     .help = "Name patterns of the tables and tensors to freeze."},
    {"until", OPTION_COUNT, .min = 1, .max = 1e15, .unit = "steps", .def_text = "frozen for the whole run",
     AT(freeze_cfg, until), .help = "Steps after which they are unfrozen."},
};
static const struct option_group freeze = {ROWS(freeze_rows), ELEMENT(freeze_cfg),
                                           .max_elements = 256};

static const struct option new_task_rows[] = {
    {"only_new", OPTION_COUNT, .def = "0", .max = 1e15, .unit = "steps",
     AT(hot_start_cfg, new_task.only_new),
     .needs = {NEED_LOADED_PART},
     .help = "Initial steps in which all loaded parameters are frozen and only new ones "
             "are trained."},
    {"ramp", OPTION_COUNT, .def = "0", .max = 1e15, .unit = "steps",
     AT(hot_start_cfg, new_task.ramp),
     .help = "Steps after only_new over which the loss weight of new tasks rises "
             "linearly from 0 to its full value."},
    {"open", OPTION_COUNT, .def = "1000", .min = 1, .max = 1e15, .unit = "steps",
     AT(hot_start_cfg, new_task.open),
     .needs = {NEED_LOADED_PART, NEED_GATES, NEED_LOADED_GATES},
     .help = "Steps after only_new over which loaded gates start to use new experts. A "
             "new expert's gate weight rises linearly from 0 to an equal share."},
    {"gate", OPTION_STRING, .def = "uniform", .flags = OPTION_NOT_EMPTY,
     AT(hot_start_cfg, new_task.gate),
     .needs = {NEED_LOADED_PART, NEED_GATES, NEED_LOADED_GATES},
     .help = "Initial gate of new tasks: uniform (all experts equal), or the name of a task "
             "whose gate is copied from the checkpoint."},
};
static const struct option_group new_task = {ROWS(new_task_rows)};

static const struct option hot_start_rows[] = {
    {"from", OPTION_STRING, .def_text = "the result of `pretrain`; otherwise required unless "
                                        "mode is none",
     AT(hot_start_cfg, from), .flags = OPTION_NOT_EMPTY,
     .help = "The checkpoint or folder of vectors to start from. A run gives its best with early stopping, "
             "and otherwise its newest."},
    {"mode", OPTION_ENUM, .def = "sparse", .names = hot_words, AT(hot_start_cfg, mode),
     .def_text = "all, but embeddings if the network of `from` does not fit, or a task is added in several epochs on other files",
     .help = "Which parameters are loaded. none or cold: none. embeddings or sparse: the embedding tables, and the "
             "weights of model.interactions. embeddings+experts: also the experts, or else the shared bottom. "
             "sparse+shared: also every dense tensor that both models have, so existing tasks "
             "start with unchanged logits. all: also the optimiser state of these tensors. "
             "network: all but the tables."},
    {"include", OPTION_STRINGS, .def = "[]", AT(hot_start_cfg, include),
     .help = "Name patterns of tables and tensors to load beyond `mode`."},
    {"exclude", OPTION_STRINGS, .def = "[]", AT(hot_start_cfg, exclude),
     .needs = {NEED_LOADED_PART},
     .help = "Name patterns of tables, tensors and counters that are not loaded."},
    {"rename", OPTION_PAIRS, .def = "{}", AT(hot_start_cfg, rename),
     .needs = {NEED_LOADED_PART},
     .help = "{NEW: OLD} loads this model's part NEW from the checkpoint's part OLD. "
             "Names are table/T, task/T, feature/F, or a prefix of tensor names. The "
             "same name on both sides declares that a changed task, feature or counter/C "
             "still means the same; such a name may be a pattern, as in counter/*."},
    {"state", OPTION_GROUP, .group = &state,
     .needs = {NEED_LOADED_PART},
     .help = "Whether the optimiser state is loaded or reset."},
    {"perturb", OPTION_NAMED, .group = &perturb, AT(hot_start_cfg, perturb),
     N_AT(hot_start_cfg, n_perturb),
     .needs = {NEED_LOADED_PART},
     .help = "Shrinks loaded weights and adds noise, by name pattern. The last matching pattern "
             "applies."},
    {"freeze", OPTION_LIST, .group = &freeze, AT(hot_start_cfg, freeze),
     N_AT(hot_start_cfg, n_freeze), .def_text = "nothing",
     .help = "Parameters that are frozen at the start. The last matching pattern applies."},
    {"lr_scale", OPTION_PAIRS, .def = "{}", AT(hot_start_cfg, lr_scale),
     .help = "Learning rate multipliers (0 or more), as {PATTERN: FACTOR}. The last "
             "matching pattern applies."},
    {"relearn", OPTION_BOOL, .def_text = "false", AT(hot_start_cfg, relearn),
     FLAG(hot_start_cfg, has_relearn),
     .help = "Whether every task learns all its labels, including those that the source has learnt. "
             "That may overfit. With true, mtps also freezes nothing by itself."},
    {"resize", OPTION_ENUM, .def = "error", .names = resizes, AT(hot_start_cfg, resize),
     .needs = {NEED_LOADED_PART},
     .help = "What a changed shape does. error: stop. pad: accept a larger shape; new "
             "inputs get weight 0, and new outputs and dimensions get their initial "
             "values. cut: accept a smaller shape and drop the excess. "
             "In a hot start that adds model.interactions, the default is pad."},
    {"rows", OPTION_GROUP, .group = &rows,
     .needs = {NEED_LOADED_PART},
     .help = "Filters for the embedding rows that are "
                                                   "loaded."},
    {"new_task", OPTION_GROUP, .group = &new_task,
     .help = "How tasks and experts that the checkpoint lacks are phased in."},
    {"statistics", OPTION_ENUM, .def_text = "keep if mode is sparse+shared or all; otherwise fit, except for buckets that still suit the values",
     .names = statistics, AT(hot_start_cfg, statistics),
     .help = "Source of the feature statistics (transforms, bucket boundaries and one_hot "
             "values). keep: the checkpoint. fit: the new training rows. The base rates of "
             "labels always come from the new rows."},
};
const struct option_group option_hot_start = {ROWS(hot_start_rows)};
