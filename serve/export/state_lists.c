/* Collects the states of counters in bins, and sorts them. A bin has its states in the order of their arrival, each
 * after a struct listed_state. Only pointers to them are sorted, for one bin at a time. */
#include "serve/export/state_lists.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/key_sort.h"
#include "common/base/smaller.h"
#include "common/base/text/raw_text.h"

#define WHAT "states of counters"

enum { PIECE_STATES = 1024, LIMITED_BITS = 8 };

struct listed_state {
    uint64_t key, bytes;
};

enum status state_lists_open(size_t n_counters, struct state_lists *out, struct error *err)
{
    *out = (struct state_lists){
        .spool.memory = UINT64_MAX, .sizes = mem_zeroed(n_counters + 1, sizeof *out->sizes), .until = -INFINITY};
    if (!out->sizes) return mem_error(err, WHAT, n_counters * sizeof *out->sizes);
    out->n = n_counters;
    return ST_OK;
}

void state_lists_limit(struct state_lists *l, uint64_t memory, const char *dir)
{
    assert(!l->spool.n_bins);
    l->spool = (struct spool){.memory = memory, .dir = dir};
    l->bits = LIMITED_BITS;
}

void state_lists_close(struct state_lists *l)
{
    spool_close(&l->spool);
    mem_free(l->sizes);
    packed_source_destroy(l->packed);
    *l = (struct state_lists){0};
}

static size_t bin_of(const struct state_lists *l, size_t counter, uint64_t key)
{
    return counter << l->bits | lookup_entry(hash_mix(key), l->bits);
}

enum status state_lists_add(struct state_lists *l, size_t counter, uint64_t key, struct text state, struct error *err)
{
    const struct listed_state head = {key, state.n};
    const size_t bin = bin_of(l, counter, key);
    assert(state.n % sizeof key == 0);
    l->sizes[counter].groups++;
    l->sizes[counter].bytes += state.n;
    TRY(spool_add(&l->spool, bin, &head, sizeof head, err));
    return state.n ? spool_add(&l->spool, bin, state.s, state.n, err) : ST_OK;
}

uint64_t state_lists_groups(const struct state_lists *l)
{
    uint64_t n = 0;
    for (size_t i = 0; i < l->n; i++) n += l->sizes[i].groups;
    return n;
}

/* ---- order ---- */

struct sorted_state {
    uint64_t mixed_key;
    const struct listed_state *listed;
};

/* The counter states of one bin in sorted order, valid until the lists change. */
struct sorted_bin {
    struct sorted_state *v;
    size_t n, capacity;
    struct buffer room;
};

static void close_bin(struct sorted_bin *b)
{
    mem_free(b->v);
    buffer_close(&b->room);
}

static struct text state_of(const struct listed_state *s)
{
    return (struct text){(const char *)(s + 1), s->bytes};
}

static uint64_t mixed_key_of(const struct sorted_state *state)
{
    return state->mixed_key;
}

KEY_SORT_DEFINE(sort_states, struct sorted_state, mixed_key_of)

static enum status sort_bin(const struct state_lists *l, size_t bin, struct sorted_bin *out, struct error *err)
{
    struct text bytes;
    TRY(spool_read(&l->spool, bin, &out->room, &bytes, err));
    size_t n = 0;
    for (size_t at = 0; at < bytes.n; n++)
        at += sizeof(struct listed_state) + ((const struct listed_state *)(const void *)(bytes.s + at))->bytes;
    TRY(ARRAY_NEED(out->v, out->capacity, 2 * n + 1, WHAT, err));
    out->n = 0;
    for (size_t at = 0; at < bytes.n;) {
        const struct listed_state *s = (const void *)(bytes.s + at);
        out->v[out->n++] = (struct sorted_state){hash_mix(s->key), s};
        at += sizeof *s + s->bytes;
    }
    if (out->n) sort_states(out->v, out->v + out->n, out->n);
    return ST_OK;
}

/* ---- against a base ---- */

/* The base version's counter states lie in a chain of files, where newer ones override older ones. Returns whether
 * entry `place` of the file `layer` is in force: it is not empty, and no newer file has its key. */
static bool is_current(const struct counter_states *base, const struct counter_states *layer, size_t place)
{
    uint64_t key = layer->keys.keys[place];
    for (const struct counter_states *newer = base; newer != layer; newer = newer->base)
        if (lookup_find(&newer->keys, key) != SIZE_MAX) return false;
    return counter_states_at(layer, place).n > 0;
}

struct subtraction {
    struct state_lists *lists;
    size_t counter, bin;
    const struct counter_states *base;
    struct sorted_bin sorted;
    struct buffer kept; /* the current bin's states that differ from the base, and so go into the delta */
    struct state_size size;
};

static void keep(struct subtraction *s, const struct listed_state *state)
{
    buffer_add(&s->kept, state, sizeof *state + state->bytes);
    s->size.groups++;
    s->size.bytes += state->bytes;
}

/* Returns the index of the first key in one file of the base's chain that falls into this bin or a later one. */
static size_t first_place(const struct subtraction *s, const struct counter_states *layer, size_t bin)
{
    size_t low = 0;
    for (size_t high = layer->keys.n; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (bin_of(s->lists, s->counter, layer->keys.keys[middle]) < bin)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Marks in the delta the counter groups that have disappeared since the base version. For each key in the current
 * hash range that is in force in the base's file `layer`, but absent from the new states, it adds an empty state. */
static void keep_removals(struct subtraction *s, const struct counter_states *layer)
{
    const struct sorted_bin *b = &s->sorted;
    const size_t end = first_place(s, layer, s->bin + 1);
    for (size_t place = first_place(s, layer, s->bin), at = 0; place < end; place++) {
        const uint64_t key = layer->keys.keys[place];
        while (at < b->n && b->v[at].mixed_key < hash_mix(key)) at++;
        bool is_listed = at < b->n && b->v[at].mixed_key == hash_mix(key);
        if (!is_listed && is_current(s->base, layer, place)) keep(s, &(struct listed_state){key, 0});
    }
}

static enum status subtract_from_bin(struct subtraction *s, struct error *err)
{
    uint64_t keys[PIECE_STATES];
    struct text old[PIECE_STATES];
    TRY(sort_bin(s->lists, s->bin, &s->sorted, err));
    buffer_clear(&s->kept);
    for (const struct counter_states *layer = s->base; layer; layer = layer->base) keep_removals(s, layer);
    for (size_t first = 0; first < s->sorted.n; first += PIECE_STATES) {
        const struct sorted_state *v = s->sorted.v + first;
        const size_t n = smaller(s->sorted.n - first, PIECE_STATES);
        for (size_t i = 0; i < n; i++) keys[i] = v[i].listed->key;
        counter_states_find_all(s->base, keys, n, old);
        for (size_t i = 0; i < n; i++)
            if (!raw_text_equal(state_of(v[i].listed), old[i])) keep(s, v[i].listed);
    }
    if (s->kept.failed) return mem_error(err, WHAT, s->kept.n);
    spool_drop(&s->lists->spool, s->bin);
    return s->kept.n ? spool_add(&s->lists->spool, s->bin, s->kept.text, s->kept.n, err) : ST_OK;
}

enum status state_lists_subtract(struct state_lists *l, size_t counter, const struct counter_states *base,
                                 struct error *err)
{
    struct subtraction s = {.lists = l, .counter = counter, .base = base};
    enum status st = ST_OK;
    for (s.bin = counter << l->bits; st == ST_OK && s.bin >> l->bits == counter; s.bin++)
        st = subtract_from_bin(&s, err);
    l->sizes[counter] = s.size;
    close_bin(&s.sorted);
    buffer_close(&s.kept);
    return st;
}

/* ---- writing ---- */

static enum status feed_bin(const struct sorted_bin *b, struct table_output *out, struct error *err)
{
    uint64_t keys[PIECE_STATES];
    struct text states[PIECE_STATES];
    for (size_t first = 0; first < b->n; first += PIECE_STATES) {
        const size_t n = smaller(b->n - first, PIECE_STATES);
        for (size_t i = 0; i < n; i++) {
            keys[i] = b->v[first + i].listed->key;
            states[i] = state_of(b->v[first + i].listed);
            PREFETCH(states[i].s);
        }
        TRY(table_write_states(out, &(struct state_piece){n, keys, states}, err));
    }
    return ST_OK;
}

static enum status feed_states(void *lists, size_t counter, struct table_output *out, struct error *err)
{
    const struct state_lists *l = lists;
    struct sorted_bin sorted = {0};
    enum status st = ST_OK;
    for (size_t bin = counter << l->bits; st == ST_OK && bin >> l->bits == counter; bin++) {
        st = sort_bin(l, bin, &sorted, err);
        if (st == ST_OK) st = feed_bin(&sorted, out, err);
    }
    close_bin(&sorted);
    return st;
}

struct state_source state_lists_source(struct state_lists *l)
{
    return (struct state_source){l->sizes, feed_states, l};
}
