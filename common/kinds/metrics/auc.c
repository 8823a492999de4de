/* The area under the ROC curve. metric_rank_auc() in model/metrics computes it. */
#include "common/kinds/metric.h"

const struct metric_entry metric_entry_auc = {
    .help = "The chance that a positive row scores above a negative one. 0.5 is "
            "guessing, and 1 is perfect.",
    .labels = LABELS_BINARY,
    .better = BETTER_HIGHER,
};
