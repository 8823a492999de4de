#include "serve/infer/rank/recent_items.h"

#include <string.h>

#include "serve/infer/loaded_impl.h"
#include "serve/infer/rank/item_cache.h"

enum { LOG_BYTES = 256 << 10 }; /* room for 26,000 integer ids, or 7,000 UUIDs */
enum { TRAILER = 2 };           /* bytes after each id in the log: its length and its kind */

enum status recent_items_open(struct mtps_model *m, struct error *err)
{
    struct recent_items *r = &m->recent;
    r->item_input = SIZE_MAX;
    r->inputs = arena_take(m->arena, m->inputs.n_wide + 1, sizeof *r->inputs);
    if (!r->inputs || !ARENA_WITH(mem_array, m->arena, r->log, LOG_BYTES)) return loaded_no_memory(err);
    pthread_mutex_init(&r->lock, NULL);
    return ST_OK;
}

void recent_items_close(struct recent_items *r)
{
    if (r->log) pthread_mutex_destroy(&r->lock);
}

/* Appends an item's id to the buffer of recent ones. A full buffer keeps its newer half. An id that this cuts in two
 * is never read, because its stored length exceeds the bytes that are left of it. */
static void append(struct recent_items *r, const struct mtps_value *id)
{
    struct text bytes;
    if (!item_cache_id_bytes(id, &bytes)) return;
    if (r->n_bytes + bytes.n + TRAILER > LOG_BYTES) {
        memmove(r->log, r->log + r->n_bytes - LOG_BYTES / 2, LOG_BYTES / 2);
        r->n_bytes = LOG_BYTES / 2;
    }
    char *to = memcpy(r->log + r->n_bytes, bytes.s, bytes.n);
    to[bytes.n] = (char)bytes.n;
    to[bytes.n + 1] = (char)id->kind;
    r->n_bytes += bytes.n + TRAILER;
}

void recent_items_note(struct recent_items *r, const struct mtps_request *q, size_t column)
{
    if (q->n_candidates == 0 || pthread_mutex_trylock(&r->lock) != 0) return;
    r->n_inputs = q->n_inputs;
    for (size_t i = 0; i < q->n_inputs; i++) r->inputs[i] = q->inputs[i];
    if (column != SIZE_MAX) {
        if (r->item_input != q->inputs[column]) r->n_bytes = 0;
        r->item_input = q->inputs[column];
        for (size_t i = 0; i < q->n_candidates; i++) append(r, &q->candidates[i * q->n_inputs + column]);
    }
    pthread_mutex_unlock(&r->lock);
}

/* Returns the index in m of the input that has the name of input `input` of `other`, or SIZE_MAX. */
static size_t same_input(const struct mtps_model *m, const struct mtps_model *other, size_t input)
{
    if (input == SIZE_MAX) return SIZE_MAX;
    for (size_t i = 0; i < m->inputs.n_wide; i++)
        if (strcmp(m->inputs.v[i].name, other->inputs.v[input].name) == 0) return i;
    return SIZE_MAX;
}

void recent_items_inherit(struct mtps_model *m, struct mtps_model *earlier)
{
    struct recent_items *to = &m->recent, *from = &earlier->recent;
    pthread_mutex_lock(&from->lock);
    to->n_inputs = 0;
    for (size_t i = 0; i < from->n_inputs; i++) {
        size_t input = same_input(m, earlier, from->inputs[i]);
        if (input != SIZE_MAX) to->inputs[to->n_inputs++] = input;
    }
    to->item_input = same_input(m, earlier, from->item_input);
    to->n_bytes = to->item_input != SIZE_MAX ? from->n_bytes : 0;
    memcpy(to->log, from->log, to->n_bytes);
    pthread_mutex_unlock(&from->lock);
}

bool recent_items_previous(const struct recent_items *r, size_t *end, struct mtps_value *id)
{
    if (*end < TRAILER) return false;
    const char *trailer = r->log + *end - TRAILER;
    size_t n = (unsigned char)trailer[0];
    if (n > *end - TRAILER) return false;
    *end -= n + TRAILER;
    *id = (struct mtps_value){(enum mtps_kind)trailer[1], n, {.text = r->log + *end}};
    if (id->kind == MTPS_INTEGER || id->kind == MTPS_REAL) memcpy(&id->u, r->log + *end, sizeof id->u.integer);
    return true;
}
