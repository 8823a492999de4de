/* Statistics of features that a hot start takes from the checkpoint. */
#ifndef MTPS_WORKER_HOT_PLAN_HOT_STATISTICS_H
#define MTPS_WORKER_HOT_PLAN_HOT_STATISTICS_H

#include "common/store/ckpt/ckpt.h"
#include "data/prepared/dataset.h"

/* Features that the checkpoint has with the same definition (kind, transforms, default,
 * buckets) get its statistics; others keep those of fit. s: the new settings. */
enum status hot_statistics_keep(const struct settings *s, struct ckpt *ckpt, struct fit *fit,
                                struct error *err) MUST_USE;

/* For fit_compute(): the statistics of a task in the checkpoint, under its name there. */
struct hot_past {
    const struct settings *settings; /* the new ones */
    struct ckpt *ckpt;               /* with its state read */
};
const struct named_array *hot_past_task(void *past, const char *name);

#endif
