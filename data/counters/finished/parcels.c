/* A parcel is a struct parcel followed by its compressed records. It begins with its size, as every record does, so
 * record_exchange.h can send it like one. */
#include "data/counters/finished/parcels.h"

#include <string.h>

#include "common/base/mem.h"
#include "common/base/parallel.h"
#include "data/counters/finished/packing.h"

enum {
    SENT_BYTES = 4096,    /* the bytes of parcels that are handed to the record exchange at once */
    STRETCH_BYTES = 16384 /* the bytes of parcels that a thread unpacks at once */
};

struct parcel {
    uint64_t size, record_bytes;
    struct parcel_label label;
};

enum status parcel_pack(struct parcel_label label, struct text records, struct buffer *out, struct error *err)
{
    const size_t at = out->n;
    buffer_extend(out, sizeof(struct parcel));
    records_pack(records, out);
    if (out->failed) return mem_error(err, "records", at + records.n);
    const struct parcel head = {out->n - at, records.n, label};
    memcpy(out->text + at, &head, sizeof head);
    return ST_OK;
}

enum status parcels_send(struct record_exchange *x, size_t member, struct text parcels, struct error *err)
{
    while (parcels.n) {
        const size_t n = records_reaching(parcels, SENT_BYTES);
        buffer_add(record_exchange_to(x, member), parcels.s, n);
        TRY(record_exchange_sent(x, err));
        parcels = (struct text){parcels.s + n, parcels.n - n};
    }
    return ST_OK;
}

/* ---- opening ---- */

/* The state of the parallel loop that unpacks the received parcels. The first n_senders iterations each unpack one
 * sender's `is_ordered` parcels, in order. Each further iteration unpacks the other parcels in one part of the
 * inbox. */
struct opening {
    const struct parcel_inbox *box;
    size_t n_senders, n_stretches;
    size_t *ends;         /* [n_stretches + 1] the offsets that divide the inbox into parts, from 0 on */
    struct buffer *rooms; /* [n_threads] scratch for one parcel's unpacked records */
};

static const struct parcel *parcel_at(const struct parcel_inbox *box, size_t at)
{
    return (const void *)(box->parcels.text + at);
}

static enum status open_parcel(const struct opening *o, size_t thread, const struct parcel *p, struct error *err)
{
    struct buffer *room = &o->rooms[thread];
    buffer_clear(room);
    if (!buffer_extend(room, p->record_bytes)) return mem_error(err, "records", p->record_bytes);
    records_unpack(p + 1, room->text, room->n);
    return o->box->take(o->box->arg, thread, p->label, (struct text){room->text, room->n}, err);
}

static enum status run_task(void *opening, size_t thread, size_t task, struct error *err)
{
    const struct opening *o = opening;
    const bool is_ordered = task < o->n_senders;
    const size_t end = is_ordered ? o->box->parcels.n : o->ends[task - o->n_senders + 1];
    for (size_t at = is_ordered ? 0 : o->ends[task - o->n_senders]; at < end;) {
        const struct parcel *p = parcel_at(o->box, at);
        if (p->label.is_ordered == is_ordered && (!is_ordered || p->label.from == task))
            TRY(open_parcel(o, thread, p, err));
        at += p->size;
    }
    return ST_OK;
}

static void find_tasks(struct opening *o)
{
    const size_t n = o->box->parcels.n;
    for (size_t at = 0; at < n;) {
        const struct parcel *p = parcel_at(o->box, at);
        if (p->label.is_ordered && p->label.from >= o->n_senders) o->n_senders = (size_t)p->label.from + 1;
        at += p->size;
        if (at == n || at - o->ends[o->n_stretches] >= STRETCH_BYTES) o->ends[++o->n_stretches] = at;
    }
}

static enum status open_all(struct parcel_inbox *box, struct error *err)
{
    if (!box->parcels.n) return ST_OK;
    struct arena arena = {0};
    struct opening o = {.box = box};
    ARENA_ARRAY(&arena, o.ends, box->parcels.n / STRETCH_BYTES + 2);
    ARENA_ARRAY(&arena, o.rooms, box->n_threads);
    enum status st = arena_status(&arena, "records", err);
    if (st == ST_OK) {
        find_tasks(&o);
        st = parallel_for(box->n_threads, o.n_senders + o.n_stretches, run_task, &o, err);
    }
    for (size_t t = 0; o.rooms && t < box->n_threads; t++) buffer_close(&o.rooms[t]);
    arena_close(&arena);
    buffer_clear(&box->parcels);
    return st;
}

enum status parcel_inbox_add(void *inbox, UNUSED size_t from, struct text parcels, struct error *err)
{
    struct parcel_inbox *box = inbox;
    if (box->parcels.n + parcels.n >= box->memory) TRY(open_all(box, err));
    buffer_add(&box->parcels, parcels.s, parcels.n);
    return box->parcels.failed ? mem_error(err, "records", parcels.n) : ST_OK;
}

enum status parcel_inbox_finish(struct parcel_inbox *box, const struct team *team, enum status st, struct error *err)
{
    if (st == ST_OK) st = team_agree(team, open_all(box, err), err);
    buffer_close(&box->parcels);
    return st;
}
