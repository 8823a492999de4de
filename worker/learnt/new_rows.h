/* A hot start that only continues a model trains on the rows that are new to it. Otherwise a daily run
 * on a growing folder would learn the first day again and again, and overfit. */
#ifndef MTPS_WORKER_LEARNT_NEW_ROWS_H
#define MTPS_WORKER_LEARNT_NEW_ROWS_H

#include "worker/session/session.h"

/* Whether a hot start with these settings has nothing to gain from the checkpoint's rows. */
enum status new_rows_suffice(const struct settings *s, struct ckpt *from, bool *out,
                             struct error *err) MUST_USE;
/* Collective. With `skips`, s->train stops selecting the rows of earlier runs, unless too few would
 * remain. A warning says if most of the remaining rows are learnt. */
enum status new_rows_select(struct session *s, bool skips, struct error *err) MUST_USE;

#endif
