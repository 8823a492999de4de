/* A hot start that repeats old rows on trained weights overfits, and is refused. Each later night would start
 * from the same run, and do the same. Whatever has caused the repeats, a training from scratch ends that, and
 * costs little more than such a night. */
#ifndef MTPS_CLI_RETRAIN_FROM_SCRATCH_H
#define MTPS_CLI_RETRAIN_FROM_SCRATCH_H

#include "worker/session/session.h"

enum scratch_verdict {
    SCRATCH_IS_NEEDLESS, /* the run has skipped most old rows, so they are not why it is worse */
    SCRATCH_LOSES_ROWS, /* data.train may lack rows that earlier runs have learnt */
    SCRATCH_MAY_HELP
};

/* Leader, for the session of a hot start. It reads the prepared rows, and compares them with the samples of
 * learnt rows that the run has inherited. */
enum status from_scratch_judge(const struct session *s, enum scratch_verdict *out,
                               struct error *err) MUST_USE;

#endif
