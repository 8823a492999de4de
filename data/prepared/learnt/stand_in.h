/* Gives a command that scores with a checkpoint the states of its counters. */
#ifndef MTPS_DATA_PREPARED_LEARNT_STAND_IN_H
#define MTPS_DATA_PREPARED_LEARNT_STAND_IN_H

#include "data/prepared/fit/carried.h"

/* Attaches the counters' states and erased ids of a checkpoint to the settings, whose arena owns them. If data.train
 * still names the run's files, counters use their saved states after those files instead of reading them. */
enum status stand_in_attach(struct settings *s, struct ckpt *ckpt, struct error *err) MUST_USE;
/* Whether counting the same files again can give more, because an event log may have grown. */
bool stand_in_may_lack_events(const struct data_cfg *data);
/* Whether the source names files that no longer exist. */
bool stand_in_are_gone(const struct source_cfg *source);

#endif
