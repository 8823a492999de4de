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

/* An iterator over the pending events of one group, with the fingerprints of their rows. The members are private. */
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
/* Merges the marks (pairs of an event hash and a row fingerprint) that earlier runs have stored into this run's
 * `marks`, and sorts them. An earlier mark is dropped if `marks` has it too or if it is in `replaced`. The number of
 * dropped ones is added to *n_repeated. */
enum status counter_marks_unite(struct buffer *marks, struct buffer *earlier, struct buffer *replaced,
                                uint64_t *n_repeated, struct error *err) MUST_USE;
/* Finds the row fingerprint of each event that a state stores one by one, in the sorted list `marks`, and returns
 * the state together with them. The fingerprints lie in `room`, which remembers a failed allocation. */
struct marked_state counter_marks_find(struct text marks, const struct counter_cfg *cfg, uint64_t key,
                                       struct text state, struct buffer *room);

#endif
