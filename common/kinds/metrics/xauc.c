/* The AUC of a numeric label. metric_rank_xauc() in model/metrics computes it. */
#include "common/kinds/metric.h"

const struct metric_entry metric_entry_xauc = {
    .help = "The share of pairs with different labels that are ordered correctly. 0.5"
            " is guessing, and 1 is perfect.",
    .labels = LABELS_NUMBERS | LABELS_AMOUNTS,
    .better = BETTER_HIGHER,
};
