/* A *mark* is the fingerprint of the row that gave a pending event (data/counters/snapshots.h). The code that
 * updates states does not carry marks, so they are listed before states change, and found again afterwards by the
 * hashes of their events. */
#ifndef MTPS_DATA_COUNTERS_STORED_MARKS_H
#define MTPS_DATA_COUNTERS_STORED_MARKS_H

#include "data/counters/arithmetic/group_code.h"

struct counter_mark {
    uint64_t event; /* the event's counter_event_fingerprint() */
    uint64_t row;
};

/* Hashes an event. Equal events of one group have the same fingerprint. */
uint64_t counter_event_fingerprint(uint64_t key, const struct counter_event *e);
/* Returns a hash of an event together with the fingerprint of its row. With the fingerprint 0, it is the hash of an
 * equal event whose row is unknown. */
uint64_t counter_mark_identity(struct counter_mark mark);

/* An iterator over the pending events of one group, with the fingerprints of their rows. The members are private. */
struct counter_kept {
    struct counter_unfolded events;
    uint64_t key;
    const uint64_t *marks;
};
/* Begins to go through the pending events of a group's state. `marks` has the fingerprint of each event's row, or is
 * NULL. */
struct counter_kept counter_kept_begin(const struct counter_cfg *cfg, uint64_t key, struct text state,
                                       const uint64_t *marks);
/* Gives the next pending event and its mark, or returns false. mark->row is the fingerprint of the event's row, or 0
 * if that is unknown. */
bool counter_kept_next(struct counter_kept *k, struct counter_event *event, struct counter_mark *mark);

/* Appends a struct counter_mark for each pending event of a group whose row's fingerprint is known. */
void counter_marks_list(const struct counter_cfg *cfg, uint64_t key, struct marked_state state, struct buffer *marks);
enum status counter_marks_sort(struct buffer *marks, struct error *err) MUST_USE;
/* Sorts the marks (event and row fingerprints) of a run's rows, and adds the `earlier` ones that no row has repeated
 * or replaced. It adds the number of the other earlier ones to *n_repeated. */
enum status counter_marks_unite(struct buffer *marks, struct buffer *earlier, struct buffer *replaced,
                                uint64_t *n_repeated, struct error *err) MUST_USE;
/* Looks up a state's pending events in the sorted `marks`, and returns the state with their rows' fingerprints.
 * These lie in `room`, which remembers a failure. */
struct marked_state counter_marks_find(struct text marks, const struct counter_cfg *cfg, uint64_t key,
                                       struct text state, struct buffer *room);

#endif
