/* The metric gxauc, which is xauc within groups. metric_rank_groups() in model/metrics computes it. */
#include "common/kinds/metric.h"

const struct metric_entry metric_entry_gxauc = {
    .help = "The xauc within each group, weighted by the group's rows. Higher is "
            "better.",
    .labels = LABELS_NUMBERS | LABELS_AMOUNTS,
    .better = BETTER_HIGHER,
    .by_group = true,
};
