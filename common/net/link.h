/* The sender's end of the step messages for one server: cuts that server's share out of a
 * whole message, sends it, and receives the answer. Used by workers, and by the server that
 * sends for the workers of its host (ps/rank/relay.h). One thread owns a link. */
#ifndef MTPS_NET_LINK_H
#define MTPS_NET_LINK_H

#include "common/base/mem.h"
#include "common/base/partition.h"
#include "common/net/wire.h"

/* Answers on their way at most. A rank holds two messages of a peer that nobody has taken:
 * with one more, server and sender could wait for each other. */
enum { LINK_MAX_AWAITED = 2 };

/* What the links of one sender have in common. */
struct link_spec {
    struct transport *net; /* NULL: the server is in this process, and links only cut */
    enum channel out, in;
    size_t n_tables, max_parts;
    const size_t *dim; /* [n_tables] */
    bool copies;       /* else a message stays borrowed until its answer is here */
    bool bf16;
};

struct link {
    const struct link_spec *spec; /* borrowed */
    size_t server;
    int rank;
    struct range buckets, dense; /* the share; buckets may change between messages */
    struct wire_answer
        answer; /* received last; valid until link_release or the next one */

    struct wire_part *parts; /* [max_parts] */
    struct wire_run *runs;   /* [max_parts, n_tables] */
    struct wire_keys *pulls; /* [n_tables] */
    struct wire_pieces pieces;
    struct wire_room room;
};

/* l: zeroed but for spec, server, rank and the share. Close it also after a failure. */
enum status link_open(struct link *l, struct arena *arena, struct error *err) MUST_USE;
void link_close(struct link *l);

/* The server's share; points into the argument. That of a step is valid until the next cut. */
struct wire_keys link_cut_keys(const struct link *l, const struct wire_keys *k);
struct wire_step link_cut(struct link *l, const struct wire_step *m);

/* Cuts and sends to each of links[n], from `first` on and round: senders that begin at
 * different servers do not queue at one. */
enum status link_send_all(struct link *links, size_t n, size_t first,
                          const struct wire_step *m, struct error *err) MUST_USE;
/* Waits for l->answer. A step that failed at the server gives that status. */
enum status link_receive(struct link *l, uint64_t step, struct error *err) MUST_USE;
void link_release(struct link *l);

/* ST_PEER unless the answers of links[n] have so many rows of a table together. */
enum status link_check_rows(const struct link *links, size_t n, size_t table,
                            size_t asked, struct error *err) MUST_USE;

#endif
