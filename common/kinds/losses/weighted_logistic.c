#include "common/kinds/losses/weighted_logistic.h"

#include "common/kinds/loss.h"

const struct loss_entry loss_entry_weighted_logistic = {
    .help = "Each example is a positive with the weight `label` and a negative with "
            "the weight 1, so the odds predict the mean watch time.",
    .labels = LABELS_AMOUNTS,
    .link = LINK_EXP,
    .value = loss_weighted_logistic,
};
