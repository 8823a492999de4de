#include "common/kinds/optimizer.h"

#include <math.h>

#include "common/config/table/option_rows.h"

#define TABLE_OPTIMIZER OPTIMIZER

#define OPTIMIZER(name) extern const struct optimizer_entry optimizer_entry_##name;
#include "common/kinds/optimizers.def"
#undef OPTIMIZER

enum {
#define OPTIMIZER(name) NUMBER_##name,
#include "common/kinds/optimizers.def"
#undef OPTIMIZER
};

const struct optimizer_entry *const optimizer_entries[] = {
#define OPTIMIZER(name) &optimizer_entry_##name,
#include "common/kinds/optimizers.def"
#undef OPTIMIZER
    NULL};

const char *const optimizer_names[] = {
#define OPTIMIZER(name) #name,
#include "common/kinds/optimizers.def"
#undef OPTIMIZER
    NULL};

/* ---- the choices of the option table ---- */

#define CHOICE(name, use)                                                                                              \
    {.key = #name,                                                                                                     \
     .type = OPTION_GROUP,                                                                                             \
     .group = &optimizer_entry_##name.use.keys,                                                                        \
     .value = NUMBER_##name,                                                                                           \
     .help = optimizer_entry_##name.use.help},

static const struct option for_tables[] = {
#define OPTIMIZER(name) CHOICE(name, tables)
#include "common/kinds/optimizers.def"
#undef OPTIMIZER
};
const struct option_group option_sparse_optimizer = {ROWS(for_tables)};

#undef TABLE_OPTIMIZER
#define TABLE_OPTIMIZER(name)
static const struct option for_network[] = {
#define OPTIMIZER(name) CHOICE(name, network)
#include "common/kinds/optimizers.def"
#undef OPTIMIZER
};
const struct option_group option_dense_optimizer = {ROWS(for_network)};

/* ---- arithmetic ---- */

double optimizer_compound(double x, double k)
{
    return scalar_power(x, (uint64_t)k) * (1 - (k - floor(k)) * (1 - x));
}
