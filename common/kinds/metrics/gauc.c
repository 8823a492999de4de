/* The metric gauc, an average of the groups' AUCs. metric_rank_groups() in model/metrics computes it. */
#include "common/kinds/metric.h"

const struct metric_entry metric_entry_gauc = {
    .help = "The AUC within each group of data.group, such as a user, weighted by the"
            " group's rows. Higher is better.",
    .labels = LABELS_BINARY,
    .better = BETTER_HIGHER,
    .by_group = true,
};
