/* The metric nDCG@K. metric_top_add() in model/metrics computes it, and list_hits_of() for retrieval. */
#include "common/kinds/metric.h"

const struct metric_entry metric_entry_ndcg = {
    .help = "The labels of the first K items, discounted by rank, as a share of the "
            "best possible order's. Higher is better.",
    .labels = LABELS_BINARY | LABELS_NUMBERS | LABELS_AMOUNTS | LABELS_ITEMS,
    .better = BETTER_HIGHER,
    .by_group = true,
    .has_k = true,
};
