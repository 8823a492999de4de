#include "common/kinds/optimizers/adagrad.h"

#include "common/kinds/optimizer_parts.h"

static const struct option table_keys[] = {LR("0.1"), ACCUMULATOR("1e-7"), EPS("1e-10")};
static const struct option network_keys[] = {LR("0.01"), ACCUMULATOR("0.1"), EPS("1e-10"), WEIGHT_DECAY};

OPTIMIZER_KERNELS(optimizer_adagrad)

const struct optimizer_entry optimizer_entry_adagrad = {
    .tables = {.help = "AdaGrad, with one accumulator per weight.",
               .keys = {ROWS(table_keys)},
               .allows_auto_batch = true},
    .network = {.help = "AdaGrad, with one accumulator per weight.", .keys = {ROWS(network_keys)}},
    .update = update,
    .update_rows = update_rows,
    .slots = {{"accumulator", .has_squares = true}},
    .has_accumulator = true,
};
