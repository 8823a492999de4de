/* Drafts the step from a feed that learns from events to one that learns from the log of the lists that it has
 * recommended (mtps init --from-feed, docs/serve/impressions.md).
 *
 * The draft includes the feed's file. A row of the old feed is an event, and one of the new feed is a recommended
 * item. So each condition that the old feed puts on an event becomes a join with the event log, and a flag that
 * tells whether that join has matched replaces the condition. */
#ifndef MTPS_CLI_INIT_LISTS_STEP_H
#define MTPS_CLI_INIT_LISTS_STEP_H

#include "cli/init/guess.h"

/* The arguments of `mtps init --from-feed`. Everything is borrowed. */
struct step_request {
    const char *feed;   /* the feed's configuration file */
    const char *output; /* where the draft will be saved; NULL: the current folder */
    struct list_cfg lists;
    struct guess_request actions; /* the event log: only files, columns, event, time and rows are used */
};

/* Gives the draft of `mtps init --from-feed`, which has been checked against the files, and logs its choices. The
 * caller frees it with mem_free(). ST_USAGE if the feed, its logged lists and the events do not fit together. */
enum status step_draft(const struct step_request *q, char **out, struct error *err) MUST_USE;

/* Gives ST_USAGE, with the command to use, if the data are the log of recommended lists that `mtps serve` writes,
 * and the options do not say what to learn from it. */
enum status step_refuse_bare_lists(const struct guess *g, const struct guess_request *q, struct error *err) MUST_USE;

#endif
