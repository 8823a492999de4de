/* Packs the messages for many peers in one phase of the threads. Among many hosts, a single message
 * is too small to be worth waking them.
 *
 *   for each peer: wire_encode_step(...); wire_pack_early(...);
 *   copies_finish(...);
 *   for each peer: wire_send(...); */
#ifndef MTPS_NET_OUTBOX_H
#define MTPS_NET_OUTBOX_H

#include "common/net/copies.h"
#include "common/net/wire.h"

/* Gives the send buffer that the next transport_write() of so many bytes to this peer will use, once it is free.
 * *out is NULL if the peer may share memory with this rank, since the buffer is then not known yet. */
enum status transport_outbox(struct transport *t, int peer, enum channel ch, size_t bytes, unsigned char **out,
                             struct error *err) MUST_USE;

/* Prepares to pack a message before it is sent, if that is worthwhile. The memory copies into its send buffer are
 * queued in `c`, for several threads to carry out. *packed becomes that buffer, or NULL if wire_send() will pack the
 * message. */
enum status wire_pack_early(const struct wire_pieces *p, struct transport *t, struct inbox to, struct copies *c,
                            unsigned char **packed, struct error *err) MUST_USE;
/* Sends a message to a peer. `packed` is the send buffer into which wire_pack_early() has packed it, or NULL to pack
 * it now. The memory copies that wire_pack_early() has queued must be finished. */
enum status wire_send(const struct wire_pieces *p, struct transport *t, struct inbox to, const unsigned char *packed,
                      struct error *err) MUST_USE;

#endif
