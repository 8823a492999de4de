/* Step messages and answers. They are sent as pieces from where their sections
 * stand, and read in place. */
#include <string.h>

#include "common/net/copies.h"
#include "common/base/mem.h"
#include "common/net/key_order.h"
#include "common/net/outbox.h"
#include "common/net/same_keys.h"
#include "common/net/step_halves.h"
#include "common/net/wire_impl.h"

static const unsigned char zeros[8];
static const uint64_t ROWS16 = UINT64_C(1) << 63; /* in the number of rows of an answer */

void wire_pieces_close(struct wire_pieces *p)
{
    buffer_close(&p->head);
    mem_free(p->v);
    mem_free(p->narrow);
    *p = (struct wire_pieces){0};
}

static enum status reserve_pieces(struct wire_pieces *p, size_t n, struct error *err)
{
    p->n = p->bytes = 0;
    if (n <= p->capacity) return ST_OK;
    mem_free(p->v);
    mem_free(p->narrow);
    p->capacity = 0;
    p->v = mem_array(n, sizeof *p->v);
    p->narrow = mem_array(n, sizeof *p->narrow);
    if (!p->v || !p->narrow) return mem_error(err, "message pieces", n * sizeof *p->v);
    p->capacity = n;
    return ST_OK;
}

/* One that goes on where the last piece ends makes it longer. */
static void put_piece(struct wire_pieces *p, const void *data, size_t bytes, bool narrow)
{
    struct piece *last = p->n && !narrow && !p->narrow[p->n - 1] ? &p->v[p->n - 1] : NULL;
    p->bytes += bytes;
    if (last && (const unsigned char *)last->data + last->bytes == data) {
        last->bytes += bytes;
    } else if (bytes) {
        PREFETCH(data); /* most pieces are short, and their cache misses should overlap */
        p->narrow[p->n] = narrow;
        p->v[p->n++] = (struct piece){data, bytes};
    }
}

static void put_padding(struct wire_pieces *p)
{
    put_piece(p, zeros, wire_padded(p->bytes) - p->bytes, false);
}

static void put_section(struct wire_pieces *p, const void *data, size_t bytes)
{
    put_piece(p, data, bytes, false);
    put_padding(p);
}

static void put_floats(struct wire_pieces *p, const float *x, size_t n, bool narrow)
{
    p->bf16 |= narrow;
    put_piece(p, x, n * (narrow ? sizeof(uint16_t) : sizeof *x), narrow);
    put_padding(p);
}

/* After the last field. */
static enum status put_head(struct wire_pieces *p, uint32_t flags, struct error *err)
{
    p->bf16 = flags & WIRE_BF16;
    TRY(wire_finish(&p->head, err));
    put_section(p, p->head.text, p->head.n);
    return ST_OK;
}

static void add_copies(const struct wire_pieces *p, unsigned char *to, struct copies *c)
{
    for (size_t i = 0; i < p->n; to += p->v[i++].bytes)
        copies_add(c, p->narrow[i] ? COPY_PACK : COPY_BYTES, to, p->v[i].data, p->v[i].bytes);
}

void wire_write(const struct wire_pieces *p, unsigned char *to)
{
    struct copies copies;
    copies_begin(&copies, p->threads);
    add_copies(p, to, &copies);
    copies_finish(&copies);
}

/* A single thread packs each message just before it sends it, while it is in the cache. */
enum status wire_pack_early(const struct wire_pieces *p, struct transport *t, struct inbox to,
                            struct copies *c, unsigned char **packed, struct error *err)
{
    *packed = NULL;
    if (c->threads && (p->copies || p->bf16)) TRY(transport_outbox(t, to.peer, to.channel, p->bytes, packed, err));
    if (*packed) add_copies(p, *packed, c);
    return ST_OK;
}

struct packing {
    const struct wire_pieces *pieces;
    const unsigned char *packed;
};

static void write_message(const void *arg, unsigned char *to)
{
    const struct packing *p = arg;
    if (to != p->packed) wire_write(p->pieces, to);
}

enum status wire_send(const struct wire_pieces *p, struct transport *t, struct inbox to,
                             const unsigned char *packed, struct error *err)
{
    const struct pieces all = {p->v, p->n};
    const struct packing packing = {p, packed};
    const struct message_writer w = {p->bytes, write_message, &packing, p->copies || p->bf16 ? NULL : &all};
    return transport_write(t, to.peer, to.channel, &w, err);
}

/* Fields in the order in which both sides handle them. */
#define STEP_FIELDS(F) F(step) F(flags) F(n_parts) F(n_tables) F(n_dense)
#define ANSWER_FIELDS(F) F(step) F(flags) F(updates) F(n_tables) F(n_dense)
#define PUT_FIELD(name) wire_put(head, m->name);
#define GET_FIELD(name) uint64_t name = wire_get(&r);

/* The length of a list of keys has 32 bits. If an earlier table has the same list, the bits above say
 * how many tables earlier, and the message leaves out the keys and their counts. */
enum { LENGTH_BITS = 32 };

static uint64_t run_length(struct same_keys *same, const struct wire_run *runs, size_t t)
{
    size_t earlier = same_keys_add(same, t, (struct wire_keys){runs[t].n, runs[t].keys});
    uint64_t back = same_keys_in_runs(&runs[earlier], &runs[t]) ? t - earlier : 0;
    return back << LENGTH_BITS | runs[t].n;
}

static uint64_t pull_length(struct same_keys *same, const struct wire_keys *pulls, size_t t)
{
    size_t earlier = same_keys_add(same, t, pulls[t]);
    uint64_t back = same_keys_in_pulls(&pulls[earlier], &pulls[t]) ? t - earlier : 0;
    return back << LENGTH_BITS | pulls[t].n;
}

/* Per part: node and run lengths; then the lengths of the pulls. */
static void put_step_head(struct buffer *head, const struct wire_step *m)
{
    struct same_keys same;
    wire_begin(head, WIRE_STEP);
    STEP_FIELDS(PUT_FIELD)
    for (size_t i = 0; i < m->n_parts; i++) {
        wire_put(head, m->parts[i].node.level);
        wire_put(head, m->parts[i].node.index);
        same_keys_begin(&same, m->n_tables);
        for (size_t t = 0; t < m->n_tables; t++) wire_put(head, run_length(&same, m->parts[i].runs, t));
    }
    same_keys_begin(&same, m->n_tables);
    for (size_t t = 0; t < m->n_tables; t++) wire_put(head, m->pulls ? pull_length(&same, m->pulls, t) : 0);
}

enum status wire_encode_step(const struct wire_step *m, const size_t *dims,
                             struct wire_pieces *out, struct error *err)
{
    struct same_keys same;
    size_t n_runs = m->n_parts * m->n_tables;
    TRY(reserve_pieces(out, 1 + 2 * (m->n_parts + 3 * n_runs + m->n_tables), err));
    put_step_head(&out->head, m);
    TRY(put_head(out, m->flags, err));
    for (size_t i = 0; i < m->n_parts; i++) {
        put_floats(out, m->parts[i].dense, m->n_dense, out->bf16);
        same_keys_begin(&same, m->n_tables);
        for (size_t t = 0; t < m->n_tables; t++) {
            const struct wire_run *run = &m->parts[i].runs[t];
            if (run_length(&same, m->parts[i].runs, t) == run->n) {
                put_section(out, run->keys, run->n * sizeof *run->keys);
                put_section(out, run->counts, run->n * sizeof *run->counts);
            }
            put_floats(out, run->grads, run->n * dims[t], out->bf16);
        }
    }
    same_keys_begin(&same, m->n_tables);
    for (size_t t = 0; m->pulls && t < m->n_tables; t++)
        if (pull_length(&same, m->pulls, t) == m->pulls[t].n)
            put_section(out, m->pulls[t].keys, m->pulls[t].n * sizeof *m->pulls[t].keys);
    wire_put_prefix(out->head.text, WIRE_STEP, out->bytes);
    return ST_OK;
}

static void put_params(struct wire_pieces *p, const struct wire_answer *m)
{
    const struct dense_delta *c = m->delta;
    if (c) {
        put_section(p, c->differences, c->n);
        put_section(p, c->counts, dense_delta_blocks(c->n) * sizeof *c->counts);
        put_section(p, c->patches, c->n_patches * sizeof *c->patches);
    } else if (m->dense16) {
        put_section(p, m->dense16, m->n_dense * sizeof *m->dense16);
    } else {
        put_floats(p, m->dense, m->n_dense, m->flags & WIRE_BF16);
    }
}

static bool has_rows16(const struct wire_answer *m, size_t table)
{
    return m->rows16 && m->rows16[table];
}

enum status wire_encode_answer(const struct wire_answer *view, const size_t *dims,
                               struct wire_pieces *out, struct error *err)
{
    struct wire_answer flagged = *view, *m = &flagged;
    if (m->delta) m->flags |= WIRE_DENSE_DELTA;
    TRY(reserve_pieces(out, 1 + 2 * (3 + m->n_tables), err));
    struct buffer *head = &out->head;
    wire_begin(head, WIRE_ANSWER);
    ANSWER_FIELDS(PUT_FIELD)
    for (size_t t = 0; t < m->n_tables; t++)
        wire_put(head, m->n_rows[t] | (has_rows16(m, t) ? ROWS16 : 0));
    if (m->delta) wire_put(head, m->delta->n_patches);
    TRY(put_head(out, m->flags, err));
    put_params(out, m);
    for (size_t t = 0; t < m->n_tables; t++)
        put_floats(out, m->rows[t], m->n_rows[t] * dims[t], m->flags & WIRE_BF16 || has_rows16(m, t));
    wire_put_prefix(out->head.text, WIRE_ANSWER, out->bytes);
    return ST_OK;
}

enum status wire_room_make(size_t max_parts, size_t n_tables, struct wire_room *out,
                           struct error *err)
{
    *out = (struct wire_room){.max_parts = max_parts, .n_tables = n_tables};
    out->parts = mem_array(max_parts, sizeof *out->parts);
    out->runs = mem_array(max_parts * n_tables, sizeof *out->runs);
    out->pulls = mem_array(n_tables, sizeof *out->pulls);
    out->rows = mem_array(n_tables, sizeof *out->rows);
    out->narrow_rows = mem_array(n_tables, sizeof *out->narrow_rows);
    out->n_rows = mem_array(n_tables, sizeof *out->n_rows);
    if (out->parts && out->runs && out->pulls && out->rows && out->narrow_rows && out->n_rows)
        return ST_OK;
    wire_room_close(out);
    return mem_error(err, "message views", max_parts * n_tables * sizeof *out->runs);
}

void wire_room_close(struct wire_room *r)
{
    mem_free(r->parts);
    mem_free(r->runs);
    mem_free(r->pulls);
    mem_free(r->rows);
    mem_free(r->narrow_rows);
    mem_free(r->n_rows);
    mem_free(r->floats);
    *r = (struct wire_room){0};
}

/* Room for all floats of this message: it has two bytes or more for each. */
static enum status reserve_floats(struct wire_room *room, uint64_t flags, size_t bytes,
                                  struct error *err)
{
    size_t n = flags & WIRE_BF16 ? bytes / sizeof(uint16_t) : 0;
    room->n_floats = 0;
    if (n <= room->capacity) return ST_OK;
    mem_free(room->floats);
    room->capacity = 0;
    room->floats = mem_array(n + n / 2, sizeof *room->floats);
    if (!room->floats) return mem_error(err,
                                        "buffer for decoding a message", n * sizeof *room->floats);
    room->capacity = n + n / 2;
    return ST_OK;
}

/* n elements of so many floats each. Narrow ones are there once `widening` is finished. */
static const float *get_floats(struct wire_reader *r, struct wire_room *room, uint64_t flags,
                               uint64_t n, size_t floats, struct copies *widening)
{
    if (!(flags & WIRE_BF16)) return wire_get_array(r, n, floats * sizeof(float));
    const uint16_t *x = wire_get_array(r, n, floats * sizeof *x);
    float *out = room->floats + room->n_floats;
    if (!x) return NULL;
    copies_add(widening, COPY_WIDEN, out, x, (size_t)n * floats * sizeof *out);
    room->n_floats += (size_t)n * floats;
    return out;
}

/* The same, but the floats stay as they came: their user widens them to where it needs them. */
static void get_in_place(struct wire_reader *r, bool is_narrow, uint64_t n, size_t floats,
                         const float **wide, const uint16_t **narrow)
{
    *wide = is_narrow ? NULL : wire_get_array(r, n, floats * sizeof **wide);
    *narrow = is_narrow ? wire_get_array(r, n, floats * sizeof **narrow) : NULL;
}

static void get_delta(struct wire_reader *r, size_t n, struct dense_delta *c)
{
    *c = (struct dense_delta){.n = n, .n_patches = (size_t)wire_get(r)};
    c->differences = wire_get_array(r, n, sizeof *c->differences);
    c->counts = wire_get_array(r, dense_delta_blocks(n), sizeof *c->counts);
    c->patches = wire_get_array(r, c->n_patches, sizeof *c->patches);
    if (!r->bad && !dense_delta_is_valid(c)) r->bad = true;
}

static enum status wrong(struct error *err, const char *what, uint64_t is,
                         uint64_t expected)
{
    return error_set(err, ST_PEER, "received a message with %llu %s, expected %llu",
                     (unsigned long long)is, what, (unsigned long long)expected);
}

static enum status check_kind(const struct wire_reader *r, enum wire_kind kind,
                              struct error *err)
{
    if (r->kind == kind) return ST_OK;
    return error_set(err, ST_PEER, "received a message of kind %d, expected kind %d",
                     r->kind, kind);
}

static void get_step_head(struct wire_reader *r, struct wire_room *room, size_t n_parts)
{
    for (size_t i = 0; i < n_parts; i++) {
        uint64_t level = wire_get(r), index = wire_get(r);
        if (level > 31 || index > UINT32_MAX) r->bad = true;
        room->parts[i].node = (struct wire_node){(uint32_t)level, (uint32_t)index};
        room->parts[i].runs = room->runs + i * room->n_tables;
        for (size_t t = 0; t < room->n_tables; t++)
            room->runs[i * room->n_tables + t].n = (size_t)wire_get(r);
    }
    for (size_t t = 0; t < room->n_tables; t++) room->pulls[t].n = (size_t)wire_get(r);
}

/* Leaves only the length in *n. Gives how many tables before table t its keys are, or 0. */
static size_t split_length(struct wire_reader *r, size_t t, size_t *n)
{
    const size_t back = *n >> LENGTH_BITS;
    *n = (uint32_t)*n;
    r->bad |= back > t;
    return r->bad ? 0 : back;
}

static void get_run_keys(struct wire_reader *r, size_t t, struct wire_run *run)
{
    const struct wire_run *earlier = run - split_length(r, t, &run->n);
    r->bad |= earlier->n != run->n;
    run->keys = earlier < run ? earlier->keys : wire_get_array(r, run->n, sizeof *run->keys);
    run->counts = earlier < run ? earlier->counts : wire_get_array(r, run->n, sizeof *run->counts);
}

static void get_pull_keys(struct wire_reader *r, size_t t, struct wire_keys *pull)
{
    const struct wire_keys *earlier = pull - split_length(r, t, &pull->n);
    r->bad |= earlier->n != pull->n;
    pull->keys = earlier < pull ? earlier->keys : wire_get_array(r, pull->n, sizeof *pull->keys);
}

static void get_step_sections(struct wire_reader *r, struct wire_room *room, uint64_t flags,
                              size_t n_parts, size_t n_dense, const size_t *dims)
{
    struct copies widening;
    copies_begin(&widening, room->threads);
    for (size_t i = 0; i < n_parts; i++) {
        get_in_place(r, flags & WIRE_BF16, n_dense, 1, &room->parts[i].dense, &room->parts[i].dense16);
        for (size_t t = 0; t < room->n_tables; t++) {
            struct wire_run *run = &room->runs[i * room->n_tables + t];
            get_run_keys(r, t, run);
            run->grads = get_floats(r, room, flags, run->n, dims[t], &widening);
        }
    }
    copies_finish(&widening);
    for (size_t t = 0; t < room->n_tables; t++) get_pull_keys(r, t, &room->pulls[t]);
}

enum status wire_decode_step(const struct message *msg, const size_t *dims,
                             size_t expect_dense, struct wire_room *room,
                             struct wire_step *out, struct error *err)
{
    struct wire_reader r;
    TRY(wire_open(msg, &r, err));
    TRY(check_kind(&r, WIRE_STEP, err));
    STEP_FIELDS(GET_FIELD)
    expect_dense = wire_dense_floats(flags, expect_dense);
    if (n_tables != room->n_tables) return wrong(err, "tables", n_tables, room->n_tables);
    if (n_dense != expect_dense) return wrong(err, "dense parameters", n_dense, expect_dense);
    if (n_parts > room->max_parts)
        return error_set(err, ST_PEER,
                         "received a message with %llu partial gradient sums, expected at most "
                         "%zu",
                         (unsigned long long)n_parts, room->max_parts);
    get_step_head(&r, room, (size_t)n_parts);
    TRY(reserve_floats(room, flags, msg->bytes, err));
    get_step_sections(&r, room, flags, (size_t)n_parts, expect_dense, dims);
    TRY(wire_close(&r, err));
    *out = (struct wire_step){.step = step,
                              .flags = (uint32_t)flags,
                              .n_parts = (size_t)n_parts,
                              .n_tables = room->n_tables,
                              .n_dense = expect_dense,
                              .parts = room->parts,
                              .pulls = room->pulls};
    return key_order_check_step(out, room->threads, err);
}

/* room->n_rows are as the message has them. True when some table's rows are narrow. */
static bool get_rows(struct wire_reader *r, struct wire_room *room, uint64_t flags,
                     const size_t *dims)
{
    bool any = false;
    for (size_t t = 0; t < room->n_tables; t++) {
        bool narrow = flags & WIRE_BF16 || room->n_rows[t] & ROWS16;
        room->n_rows[t] &= ~ROWS16;
        get_in_place(r, narrow, room->n_rows[t], dims[t], &room->rows[t], &room->narrow_rows[t]);
        any |= narrow;
    }
    return any;
}

enum status wire_decode_answer(const struct message *msg, const size_t *dims,
                               size_t expect_dense, struct wire_room *room,
                               struct wire_answer *out, struct error *err)
{
    struct wire_reader r;
    TRY(wire_open(msg, &r, err));
    if (r.kind == WIRE_REPLY) { /* the step failed at the server */
        enum status st = wire_open_reply(msg, &r, err);
        return st != ST_OK ? st : check_kind(&r, WIRE_ANSWER, err);
    }
    TRY(check_kind(&r, WIRE_ANSWER, err));
    ANSWER_FIELDS(GET_FIELD)
    expect_dense = wire_dense_floats(flags, expect_dense);
    if (n_tables != room->n_tables) return wrong(err, "tables", n_tables, room->n_tables);
    if (n_dense != expect_dense) return wrong(err, "dense parameters", n_dense, expect_dense);
    for (size_t t = 0; t < room->n_tables; t++) room->n_rows[t] = (size_t)wire_get(&r);
    struct wire_answer a = {.step = step,
                            .flags = (uint32_t)flags & ~(uint32_t)WIRE_DENSE_DELTA,
                            .updates = updates,
                            .n_tables = room->n_tables,
                            .n_dense = expect_dense,
                            .rows = room->rows,
                            .n_rows = room->n_rows};
    if (flags & WIRE_BF16 && flags & WIRE_DENSE_DELTA) {
        get_delta(&r, expect_dense, &room->delta);
        a.delta = &room->delta;
    } else {
        get_in_place(&r, flags & WIRE_BF16, expect_dense, 1, &a.dense, &a.dense16);
    }
    if (get_rows(&r, room, flags, dims)) a.narrow_rows = room->narrow_rows;
    TRY(wire_close(&r, err));
    *out = a;
    return ST_OK;
}
