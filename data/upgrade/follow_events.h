/* Converts what earlier releases stored about a followed job's event logs, in checkpoints and in the journal, to the
 * present form. */
#ifndef MTPS_DATA_UPGRADE_FOLLOW_EVENTS_H
#define MTPS_DATA_UPGRADE_FOLLOW_EVENTS_H

#include "data/prepared/follow/joins/ledger.h"

/* The files of an event log that a followed job has read, as format 1 of its ledger lists them. */
struct format_1_files {
    struct format_1_file {
        const char *path, *text; /* the file's path, and its size, time and hash as the text "BYTES MODIFIED HASH" */
    } * v;
    size_t n;
};
extern const struct codec FORMAT_1_FILE_CODEC;

/* Gives a file of an event log the time span that it covers, if an earlier release has stored none. The span has no
 * beginning, since only the time of the file's last event is known. */
void upgrade_event_batch(struct arena *a, struct event_batch *b);

/* Turns an earlier release's list of read files into entries of log->batches, and empties that list. Files that the
 * job no longer held are taken to end just before log->from. The arena remembers if memory is short. */
void upgrade_event_log(struct arena *a, struct format_1_files *read, struct ledger_log *log);

#endif
