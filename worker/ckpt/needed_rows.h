/* Decides which embedding rows a command loads that only scores one data set. If the
 * examples are few beside the checkpoint's rows, it loads only the rows that they look up. */
#ifndef MTPS_WORKER_CKPT_NEEDED_ROWS_H
#define MTPS_WORKER_CKPT_NEEDED_ROWS_H

#include "common/net/wire.h"
#include "common/store/ckpt/ckpt.h"
#include "worker/session/session.h"

/* Lists the keys that the data set looks up. *keys gets a list for each of the model's tables, which the arena owns.
 * It is NULL if finding them would take about as long as loading all rows. */
enum status needed_rows_find(const struct session *s, struct dataset *data, const struct ckpt *ckpt,
                             struct arena *arena, const struct wire_keys **keys, struct error *err) MUST_USE;

#endif
