/* Records travel between members in *parcels*. Only a member's first thread may talk to the team, so it just copies
 * these: all threads pack them before, and all threads open them afterwards. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_PARCELS_H
#define MTPS_DATA_COUNTERS_FINISHED_PARCELS_H

#include "data/counters/finished/record_exchange.h"

struct parcel_label {
    uint32_t from;       /* the sender */
    uint32_t bin : 31;   /* the records' bin, or whatever else the receiver needs to know */
    bool is_ordered : 1; /* the ordered parcels of one sender are opened by one thread, in their order */
};

/* Appends a parcel of records (packing.h). */
enum status parcel_pack(struct parcel_label label, struct text records, struct buffer *out, struct error *err) MUST_USE;
enum status parcels_send(struct record_exchange *x, size_t member, struct text parcels, struct error *err) MUST_USE;

/* A callback that gets the records of one parcel, on any of the inbox's threads. They are valid during the call. */
typedef enum status parcel_taker(void *arg, size_t thread, struct parcel_label label, struct text records,
                                 struct error *err);

/* Collects received parcels, and opens them on several threads. Set the first four members, and zero the rest. */
struct parcel_inbox {
    size_t n_threads;
    uint64_t memory; /* bytes; the parcels are opened when they take this much */
    parcel_taker *take;
    void *arg;
    struct buffer parcels;
};
/* Adds received parcels to an inbox. It is the `take` of a record exchange, with the inbox as its argument. */
team_take parcel_inbox_add;
/* Opens the last parcels, and frees the inbox. Collective, after the exchange has ended with the status `st`. */
enum status parcel_inbox_finish(struct parcel_inbox *box, const struct team *team, enum status st,
                                struct error *err) MUST_USE;

#endif
