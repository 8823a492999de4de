/* The server's end of one rank's step messages (sender.h). Relays use channels of their own, because one rank may be
 * both a server and a relay. */
#include "ps/rank/sender.h"

enum status sender_open(struct sender *s, const struct server_spec *spec, struct error *err)
{
    s->pieces.copies = s->copies;
    TRY(wire_room_make(spec->n_lanes, spec->n_tables, &s->room, err));
    s->pieces.threads = s->room.threads = s->threads;
    return ST_OK;
}

void sender_close(struct sender *s)
{
    wire_room_close(&s->room);
    wire_pieces_close(&s->pieces);
}

struct inbox sender_inbox(const struct sender *s)
{
    return (struct inbox){s->rank, s->is_relay ? CHANNEL_HOST_STEP : CHANNEL_STEP};
}

enum channel sender_answer_channel(const struct sender *s)
{
    return s->is_relay ? CHANNEL_HOST_ANSWER : CHANNEL_STEP;
}

enum status sender_receive(struct sender *s, size_t n_dense, struct wire_step *out, struct error *err)
{
    struct message m;
    TRY(transport_recv(s->net, s->rank, sender_inbox(s).channel, "a step message", &m, err));
    s->bytes += m.bytes;
    enum status st = wire_decode_step(&m, s->dim, n_dense, &s->room, out, err);
    return st == ST_OK ? st : error_wrap(err, st, "rank %d", s->rank);
}

void sender_release(struct sender *s)
{
    transport_release(s->net, s->rank, sender_inbox(s).channel);
}

static struct inbox reply_box(const struct sender *s)
{
    return (struct inbox){s->rank, sender_answer_channel(s)};
}

static enum status name_step(const struct sender *s, enum status st, struct error *err)
{
    if (st == ST_OK) return st;
    return error_wrap(err, st, "sending the reply to step %llu", (unsigned long long)s->step);
}

enum status sender_pack(struct sender *s, const struct wire_answer *a, struct copies *c, struct error *err)
{
    TRY(wire_encode_answer(a, s->dim, &s->pieces, err));
    s->bytes += s->pieces.bytes;
    s->step = a->step;
    return name_step(s, wire_pack_early(&s->pieces, s->net, reply_box(s), c, &s->packed, err), err);
}

enum status sender_send(struct sender *s, struct error *err)
{
    return name_step(s, wire_send(&s->pieces, s->net, reply_box(s), s->packed, err), err);
}

enum status sender_answer(struct sender *s, const struct wire_answer *a, struct error *err)
{
    struct copies none;
    copies_begin(&none, NULL);
    TRY(sender_pack(s, a, &none, err));
    return sender_send(s, err);
}
