/* Keeps track of which row gave each of the latest events that a counter state stores one by one
 * (data/counters/snapshots.h). A *mark* pairs the hash of such an event with the fingerprint of its row. The code
 * that updates states knows nothing of marks. So they are listed before the states change, and looked up afterwards
 * by the events' hashes. */
#ifndef MTPS_DATA_COUNTERS_STORED_MARKS_H
#define MTPS_DATA_COUNTERS_STORED_MARKS_H

#include "data/counters/arithmetic/group_code.h"

struct counter_mark {
    uint64_t event; /* the event's counter_event_fingerprint() */
    uint64_t row;
};

/* Hashes an event. Equal events of one group have the same fingerprint. */
uint64_t counter_event_fingerprint(uint64_t key, const struct counter_event *e);
/* Returns one hash of an event and of its row's fingerprint, by which a repeated row finds its stored event. An
 * event whose row is unknown has the fingerprint 0. */
uint64_t counter_mark_identity(struct counter_mark mark);

/* An iterator over the latest events of one group, which its counter state stores one by one instead of in totals.
 * It also gives the fingerprint of each event's row. The members are private. */
struct counter_kept {
    struct counter_unfolded events;
    uint64_t key;
    const uint64_t *marks;
};
/* Returns an iterator over the events that a group's state stores one by one. `marks` has the fingerprint of each
 * event's row, or is NULL. */
struct counter_kept counter_kept_begin(const struct counter_cfg *cfg, uint64_t key, struct text state,
                                       const uint64_t *marks);
/* Gives the state's next singly stored event, or returns false at the end. *mark gets the event's hash and the
 * fingerprint of its row, which is 0 if that is unknown. */
bool counter_kept_next(struct counter_kept *k, struct counter_event *event, struct counter_mark *mark);

/* Appends to `marks` an event hash and a row fingerprint for each event that a group's state stores one by one.
 * Events whose row is unknown are left out. */
void counter_marks_list(const struct counter_cfg *cfg, uint64_t key, struct marked_state state, struct buffer *marks);
enum status counter_marks_sort(struct buffer *marks, struct error *err) MUST_USE;
/* Adds the marks of earlier runs (`earlier`) to this run's `marks`, and sorts the result. A mark pairs an event's
 * hash with the fingerprint of the row that gave it. An earlier mark is dropped if `marks` or `replaced` has it too,
 * and *n_repeated is raised by the number of dropped ones. */
enum status counter_marks_unite(struct buffer *marks, struct buffer *earlier, struct buffer *replaced,
                                uint64_t *n_repeated, struct error *err) MUST_USE;
/* Returns a group's counter state together with a row fingerprint for each event that it stores one by one. The
 * fingerprints are looked up by event hash in the sorted list `marks`, and are written to `room`. If memory is
 * short, that buffer is marked as failed. */
struct marked_state counter_marks_find(struct text marks, const struct counter_cfg *cfg, uint64_t key,
                                       struct text state, struct buffer *room);

#endif
