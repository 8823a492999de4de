/* Records travel between processes in *parcels*, which are compressed batches of them. Only a process's first thread
 * may talk to other processes. So that it is no bottleneck, it only copies finished parcels, and all threads share
 * the compressing and the unpacking. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_PARCELS_H
#define MTPS_DATA_COUNTERS_FINISHED_PARCELS_H

#include "data/counters/finished/record_exchange.h"

struct parcel_label {
    uint32_t from;       /* the sending process */
    uint32_t bin : 31;   /* a number for the receiver, such as the records' hash bin */
    bool is_ordered : 1; /* must be unpacked after the sender's earlier parcels with this flag */
};

/* Compresses records (packing.h), and appends them as one parcel for another process. */
enum status parcel_pack(struct parcel_label label, struct text records, struct buffer *out, struct error *err) MUST_USE;
enum status parcels_send(struct record_exchange *x, size_t member, struct text parcels, struct error *err) MUST_USE;

/* A callback that gets the unpacked records of one received parcel, on any of the inbox's threads. They are valid
 * during the call. */
typedef enum status parcel_taker(void *arg, size_t thread, struct parcel_label label, struct text records,
                                 struct error *err);

/* Collects the parcels of compressed records that other processes have sent, and unpacks them on several threads.
 * Set the first four members, and zero the rest. */
struct parcel_inbox {
    size_t n_threads;
    uint64_t memory; /* the received parcels are unpacked once they take so many bytes */
    parcel_taker *take;
    void *arg;
    struct buffer parcels;
};
/* Adds received parcels to an inbox. Use it as the callback `take` of a struct record_exchange, with the inbox as
 * its argument. */
team_take parcel_inbox_add;
/* Unpacks the parcels that are still in the inbox, and frees it. Collective, after the record exchange has ended
 * with the status `st`. */
enum status parcel_inbox_finish(struct parcel_inbox *box, const struct team *team, enum status st,
                                struct error *err) MUST_USE;

#endif
