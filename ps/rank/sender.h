/* The server's end of the step messages of one rank, which is a worker or a relay
 * (relay.h). The other end is common/net/link.h. */
#ifndef MTPS_PS_RANK_SENDER_H
#define MTPS_PS_RANK_SENDER_H

#include "common/net/outbox.h"
#include "ps/server.h"

struct sender {
    struct threads *threads; /* the threads that help to copy messages */
    struct transport *net;
    int rank;
    bool is_relay;
    const size_t *dim; /* [n_tables], borrowed */
    bool copies;       /* replies are copied; if false, a reply's data is borrowed until the next message */

    uint64_t bytes; /* traffic so far, in both directions */
    struct wire_room room;
    uint64_t step;         /* the step of the reply in `pieces` */
    unsigned char *packed; /* the reply in its send buffer, if it was packed ahead (wire_pack_early()) */
    struct wire_pieces pieces;
};

/* Opens the server's end of the connection to one worker or relay. The caller sets the first five fields of *s, and
 * zeroes the rest. Close *s even if this fails. */
enum status sender_open(struct sender *s, const struct server_spec *spec, struct error *err) MUST_USE;
void sender_close(struct sender *s);

struct inbox sender_inbox(const struct sender *s);
enum channel sender_answer_channel(const struct sender *s);

/* Receives the next message, whose dense gradients must have n_dense floats. It is valid
 * until sender_release(). */
enum status sender_receive(struct sender *s, size_t n_dense, struct wire_step *out, struct error *err) MUST_USE;
void sender_release(struct sender *s);
enum status sender_answer(struct sender *s, const struct wire_answer *a, struct error *err) MUST_USE;
/* Together, these two send a reply as sender_answer() does, but let the replies to many ranks be copied in parallel.
 * sender_pack() adds to `c` the memory copies that put the reply into its send buffer. The caller carries out all
 * copies in `c`, and then calls sender_send(). */
enum status sender_pack(struct sender *s, const struct wire_answer *a, struct copies *c, struct error *err) MUST_USE;
enum status sender_send(struct sender *s, struct error *err) MUST_USE;

#endif
