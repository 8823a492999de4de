/* Matches a checkpoint's counters with those of the present configuration, to tell which of them continue from their
 * stored states. */
#ifndef MTPS_WORKER_COUNTERS_FATES_H
#define MTPS_WORKER_COUNTERS_FATES_H

#include "common/store/ckpt/ckpt.h"
#include "data/counters/arithmetic/continued.h"

struct counter_fates {
    struct settings *then;  /* the checkpoint's settings, whose arena also owns `v` */
    struct counter_fate *v; /* [now->data.n_counters] */
};
/* Matches the present counters with those of a checkpoint, whose state has been read. Close the result also after a
 * failure. */
enum status counter_fates_open(const struct settings *now, struct ckpt *ckpt, struct counter_fates *out,
                               struct error *err) MUST_USE;
void counter_fates_close(struct counter_fates *f);

#endif
