/* Rows of the option table for `pretrain`. */
#include "common/config/table/option_rows.h"

static const struct option pretrain_rows[] = {
    {"data", OPTION_GROUP, .group = &option_source, AT(pretrain_cfg, data),
     .flags = OPTION_REQUIRED | OPTION_SOURCE,
     .help = "Rows to pretrain on. Side tables are joined to them, except those made "
             "from the same files."},
    {"labels", OPTION_PAIRS, AT(pretrain_cfg, labels), .flags = OPTION_REQUIRED,
     .help = "NAME: column or expression, with values from 0 to 1. The names are the "
             "pretraining's own and need not be those of tasks."},
    {"features", OPTION_STRINGS, AT(pretrain_cfg, features),
     .flags = OPTION_REQUIRED | OPTION_NOT_EMPTY,
     .help = "Features that these rows have: names as `features` writes them, ranges "
             "(a0..17), patterns (user_*). Their tables are pretrained."},
    {"epochs", OPTION_REAL, .def = "1", .min = 0, .max = 1e6, .unit = "epochs",
     .flags = OPTION_ABOVE_MIN, AT(pretrain_cfg, epochs),
     .help = "Times that each of these rows is used."},
    {"weight", OPTION_REAL, .def = "1", .min = 0, .max = 1e6, .flags = OPTION_ABOVE_MIN,
     AT(pretrain_cfg, weight),
     .help = "Factor of their loss. With adagrad, a smaller one lets the main training "
             "move the embeddings further."},
    {"batch_size", OPTION_COUNT, .def_text = "train.batch_size", .min = 1,
     .max = 16777216, .unit = "rows", AT(pretrain_cfg, batch_size),
     .help = "Rows of one update."},
    {"layers", OPTION_SIZES, .def = "[64]", .min = 1, .max = 65536, .unit = "units",
     AT(pretrain_cfg, layers),
     .help = "Hidden layers of the pretraining's own network, which is not kept."},
};
const struct option_group option_pretrain = {ROWS(pretrain_rows)};
