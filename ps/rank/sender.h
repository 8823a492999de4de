/* A server's end of the step messages of one rank: a worker, or a relay (relay.h). The other
 * end is common/net/link.h. */
#ifndef MTPS_PS_RANK_SENDER_H
#define MTPS_PS_RANK_SENDER_H

#include "ps/server.h"

struct sender {
    struct transport *net;
    int rank;
    bool is_relay;
    const size_t *dim; /* [n_tables], borrowed */
    bool copies;       /* else an answer stays borrowed until the rank's next message */

    uint64_t bytes; /* of its messages and their answers so far */
    struct wire_room room;
    struct wire_pieces pieces;
};

/* s: zeroed but for the first five fields. Close it also after a failure. */
enum status sender_open(struct sender *s, const struct server_spec *spec,
                        struct error *err) MUST_USE;
void sender_close(struct sender *s);

struct inbox sender_inbox(const struct sender *s);
enum channel sender_answer_channel(const struct sender *s);

/* Its next message, which has n_dense floats a part; valid until sender_release. */
enum status sender_receive(struct sender *s, size_t n_dense, struct wire_step *out,
                           struct error *err) MUST_USE;
void sender_release(struct sender *s);
enum status sender_answer(struct sender *s, const struct wire_answer *a,
                          struct error *err) MUST_USE;

#endif
