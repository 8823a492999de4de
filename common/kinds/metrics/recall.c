/* The metric recall@K. metric_top_add() in model/metrics computes it, and list_hits_of() for retrieval. */
#include "common/kinds/metric.h"

const struct metric_entry metric_entry_recall = {
    .help = "The share of a user's or group's positives that are among the first K "
            "items. Higher is better.",
    .labels = LABELS_BINARY | LABELS_ITEMS,
    .better = BETTER_HIGHER,
    .by_group = true,
    .has_k = true,
};
