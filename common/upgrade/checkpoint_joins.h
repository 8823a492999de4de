/* The reader of checkpoints: it converts the event logs in a followed job's ledger of joins and in its journal. */
#ifndef MTPS_UPGRADE_CHECKPOINT_JOINS_H
#define MTPS_UPGRADE_CHECKPOINT_JOINS_H

#include "data/prepared/follow/joins/ledger.h"

/* The files of an event log that a job has read, as the first ledgers list them. */
struct released_files {
    struct released_file {
        const char *path, *text; /* a file, and its record as "BYTES MODIFIED HASH" */
    } * v;
    size_t n;
};
extern const struct codec RELEASED_FILE_CODEC;

/* Gives a batch without stretches one that has no beginning, since only its file's end is known. */
void upgrade_event_batch(struct arena *a, struct event_batch *b);

/* Turns the files into batches of the log, and empties their list. Those that the job no longer held are taken to end
 * just before the current period. The arena remembers if memory is short. */
void upgrade_event_log(struct arena *a, struct released_files *read, struct ledger_log *log);

#endif
