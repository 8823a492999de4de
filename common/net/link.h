/* The sender's end of the step messages for one server. It slices that server's share out
 * of a whole message, sends it, and receives the reply. Workers use links, and so do
 * relays (ps/rank/relay.h). One thread owns a link. */
#ifndef MTPS_NET_LINK_H
#define MTPS_NET_LINK_H

#include "common/base/mem.h"
#include "common/base/partition.h"
#include "common/net/copies.h"
#include "common/net/wire.h"

/* The most requests that a sender may have outstanding at one server. The transport buffers only two unread messages
 * from each peer. With a third, the server and the sender could each block while sending to the other. */
enum { LINK_MAX_AWAITED = 2 };

/* The settings that a sender's connections to all servers share. */
struct link_spec {
    struct transport *net; /* NULL: the server is in this process, so messages are only sliced and not sent */
    enum channel out, in;
    size_t n_tables, max_parts;
    const size_t *dim; /* [n_tables] */
    bool copies;       /* messages are copied when sent; if false, each must stay unchanged until its reply */
    bool bf16;
    struct threads *threads; /* the threads that share the copying of messages, or NULL */
};

struct link {
    const struct link_spec *spec; /* borrowed */
    size_t server;
    int rank;
    /* The hash buckets of embedding keys, and the dense parameters, that the server owns. The buckets may change
     * between messages. */
    struct range buckets, dense;
    struct wire_answer answer; /* The last reply, valid until link_release() or the next one. */

    struct wire_part *parts; /* [max_parts] this server's slice of each partial sum of lanes' gradients */
    struct wire_run *runs;   /* [max_parts, n_tables] the embedding gradients of each entry of `parts` */
    struct wire_keys *pulls; /* [n_tables] */
    struct wire_step share;  /* the server's part of the message that is being sent */
    struct wire_pieces pieces;
    unsigned char *packed; /* the packed message, or NULL (wire_pack_early()) */
    struct wire_room room;
};

/* Opens the connection to one server. The caller sets spec, server, rank, buckets and dense, and zeroes the rest.
 * The arena must outlive the link. Close the link even if opening fails. */
enum status link_open(struct link *l, struct arena *arena, struct error *err) MUST_USE;
void link_close(struct link *l);

/* Return the server's part of a list of keys or of a step message, as a view into the argument. The slice of a step
 * is valid until the next one. If the message is only the dense or the sparse half of a step (step_halves.h), so is
 * the slice. */
struct wire_keys link_slice_keys(const struct link *l, const struct wire_keys *k);
struct wire_step link_slice_step(struct link *l, const struct wire_step *m);

/* Sends each of links[n] its server's part of a step message, starting at `first` and wrapping around, so that
 * different senders do not queue at the same server. */
enum status link_send_all(struct link *links, size_t n, size_t first, const struct wire_step *m,
                          struct error *err) MUST_USE;
/* Like link_send_all(), but the messages that several threads have packed for servers on other hosts are not sent
 * until link_send_packed(). Nothing else may be sent over these links in between. */
enum status link_pack_all(struct link *links, size_t n, size_t first, const struct wire_step *m,
                          struct error *err) MUST_USE;
enum status link_send_packed(struct link *links, size_t n, size_t first, struct error *err) MUST_USE;
/* Waits for the server's reply and puts it in l->answer. A step that failed at the server gives the server's status.
 * `half` is WIRE_DENSE_HALF or WIRE_ROWS_HALF if the reply must be for that half of the step (step_halves.h), and
 * otherwise 0. */
enum status link_receive(struct link *l, uint64_t step, uint32_t half, struct error *err) MUST_USE;
void link_release(struct link *l);

/* Queues in `c` a copy of the dense parameters from the server's reply into that server's range of the float vector
 * `after`. A reply may hold only the differences from the previous one, so `before` must have the previous
 * parameters, or zeros at first. It may be the same array as `after`. */
void link_copy_dense(const struct link *l, const float *before, float *after, struct copies *c);
/* Adds to `c` a memory copy that writes a table's rows [first, first + n) of the server's reply to `to`, as floats. */
void link_copy_rows(const struct link *l, size_t table, size_t first, size_t n, float *to, struct copies *c);

/* Gives ST_PEER unless the replies of links[n] together have `asked` rows of the
 * table. */
enum status link_check_rows(const struct link *links, size_t n, size_t table, size_t asked, struct error *err) MUST_USE;

#endif
