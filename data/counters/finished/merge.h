/* Counts the bins of one counter era by era (data/counters/overlap.h), in bounded memory. An era's
 * events are those of the rows, and the pending ones that no row repeats. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_MERGE_H
#define MTPS_DATA_COUNTERS_FINISHED_MERGE_H

#include "common/base/team.h"
#include "data/counters/finished/scan.h"

struct counter_merge_spec {
    /* Of a family of one counter. It takes either values or states. */
    const struct counter_rows_spec *rows;
    struct counter_snapshots snapshots; /* at least one */
    struct counter_records *records;
    size_t family;
    const struct team *team;
    double before; /* the states get no event of a row from this time on */
};

/* Collective, and comes before any member sends values. Gives the verdict of overlap_are_new()
 * on the rows of all members. */
enum status counter_merge_are_new(const struct counter_merge_spec *spec, bool *out,
                                  struct error *err) MUST_USE;

/* Adds the events of this member's groups that the newest snapshot has not counted. */
enum status counter_merge_new_events(const struct counter_merge_spec *spec, bool are_new,
                                     struct counter_first_events *out,
                                     struct error *err) MUST_USE;

struct counter_merge;
/* The spec is borrowed. Destroy the result also after a failure. */
enum status counter_merge_create(const struct counter_merge_spec *spec, bool are_new,
                                 struct counter_merge **out, struct error *err) MUST_USE;
void counter_merge_destroy(struct counter_merge *m);

/* Takes the place of counter_pieces_run() for a bin of the records. */
enum status counter_merge_run(struct counter_merge *m, size_t bin,
                              struct error *err) MUST_USE;
/* Follows the last bin, and gives the states of this member's groups that have no rows. */
enum status counter_merge_finish(struct counter_merge *m, struct error *err) MUST_USE;

#endif
