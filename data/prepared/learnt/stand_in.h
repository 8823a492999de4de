/* Gives a command that scores with a checkpoint the states of its counters. */
#ifndef MTPS_DATA_PREPARED_LEARNT_STAND_IN_H
#define MTPS_DATA_PREPARED_LEARNT_STAND_IN_H

#include "data/prepared/fit/carried.h"

/* Attaches a checkpoint's counter states and erased ids to the settings, whose arena owns them. If data.train still
 * names the files that the checkpoint's run was trained on, the counters do not read those files again, but continue
 * from the states that were saved after counting them. */
enum status stand_in_attach(struct settings *s, struct ckpt *ckpt, struct error *err) MUST_USE;
/* Whether saved counter states may be incomplete, because an event log may since have got more late labels for the
 * rows that they count. */
bool stand_in_may_lack_events(const struct data_cfg *data);
/* Whether listing the source's files fails because some of them no longer exist. */
bool stand_in_are_gone(const struct source_cfg *source);

#endif
