#include "common/kinds/optimizers/sgd.h"

#include "common/kinds/optimizer_parts.h"

static const struct option table_keys[] = {LR("0.1")};
static const struct option network_keys[] = {LR("0.01"), WEIGHT_DECAY};

OPTIMIZER_KERNELS(optimizer_sgd)

const struct optimizer_entry optimizer_entry_sgd = {
    .tables = {.help = "Stochastic gradient descent. It needs no optimiser state.", .keys = {ROWS(table_keys)}},
    .network = {.help = "Stochastic gradient descent.", .keys = {ROWS(network_keys)}},
    .update = update,
    .update_rows = update_rows,
    .is_sgd = true,
};
