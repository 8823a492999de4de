/* The marks of pending events (data/counters/snapshots.h). The arithmetic does not carry them, so they
 * are listed before states change, and found again afterwards by the fingerprints of their events. */
#ifndef MTPS_DATA_COUNTERS_STORED_MARKS_H
#define MTPS_DATA_COUNTERS_STORED_MARKS_H

#include "data/counters/arithmetic/group_code.h"

struct counter_mark {
    uint64_t event; /* the event's counter_event_fingerprint() */
    uint64_t row;
};

/* Hashes an event. Equal events of one group have the same fingerprint. */
uint64_t counter_event_fingerprint(uint64_t key, const struct counter_event *e);
/* The *identity* of an event that a row with this fingerprint has given. With the fingerprint 0, it
 * is that of an equal event without a mark. */
uint64_t counter_mark_identity(struct counter_mark mark);

/* Goes through the pending events of one group. The members are private. */
struct counter_kept {
    struct counter_unfolded events;
    uint64_t key;
    const uint64_t *marks;
};
/* Begins to go through a state's pending events. `marks` are as in struct marked_state, or NULL. */
struct counter_kept counter_kept_begin(const struct counter_cfg *cfg, uint64_t key, struct text state,
                                       const uint64_t *marks);
/* Gives the next pending event and its mark, or returns false. mark->row is 0 for an event without a mark. */
bool counter_kept_next(struct counter_kept *k, struct counter_event *event, struct counter_mark *mark);

/* Appends a struct counter_mark for each marked event of a group. */
void counter_marks_list(const struct counter_cfg *cfg, uint64_t key, struct marked_state state, struct buffer *marks);
enum status counter_marks_sort(struct buffer *marks, struct error *err) MUST_USE;
/* Sorts the marks of a run's rows, and adds the earlier ones that no row has repeated or replaced. It
 * adds the number of the others to *n_repeated. */
enum status counter_marks_unite(struct buffer *marks, struct buffer *earlier, struct buffer *replaced,
                                uint64_t *n_repeated, struct error *err) MUST_USE;
/* Gives a state those of the sorted marks that are its events'. They lie in `room`, which remembers a
 * failure. */
struct marked_state counter_marks_find(struct text marks, const struct counter_cfg *cfg, uint64_t key,
                                       struct text state, struct buffer *room);

#endif
