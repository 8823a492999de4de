/* The metric list_auc. metric_rank_groups() in model/metrics computes it. */
#include "common/kinds/metric.h"

const struct metric_entry metric_entry_list_auc = {
    .help = "The AUC within each group, with the same weight for every group. Higher "
            "is better.",
    .labels = LABELS_BINARY,
    .better = BETTER_HIGHER,
    .by_group = true,
};
