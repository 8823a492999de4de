#include "common/kinds/optimizers/rowwise_adagrad.h"

#include "common/kinds/optimizer_parts.h"

extern const struct optimizer_entry optimizer_entry_adagrad;

static const struct option table_keys[] = {LR("0.1"), ACCUMULATOR("1e-7"), EPS("1e-10")};

OPTIMIZER_KERNELS(optimizer_rowwise_adagrad)

const struct optimizer_entry optimizer_entry_rowwise_adagrad = {
    .tables = {.help = "AdaGrad with one accumulator per embedding row, which sums the row's "
                       "mean squared gradient.",
               .keys = {ROWS(table_keys)},
               .allows_auto_batch = true},
    .update = update,
    .update_rows = update_rows,
    .slots = {{"accumulator", .has_squares = true}},
    .has_accumulator = true,
    .rowwise_of = &optimizer_entry_adagrad,
};
