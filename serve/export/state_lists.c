/* The states of a list lie in one run of bytes in the order of their arrival. Only the entries that
 * point to them are sorted. */
#include "serve/export/state_lists.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/key_sort.h"
#include "common/base/text/raw_text.h"

#define WHAT "states of counters"

enum { PIECE_STATES = 1024 };

struct listed_state {
    uint64_t key, at, bytes;
};

struct state_list {
    struct listed_state *v;
    size_t n, capacity;
    char *bytes;
    size_t n_bytes, max_bytes;
};

enum status state_lists_open(size_t n_counters, struct state_lists *out,
                             struct error *err)
{
    *out = (struct state_lists){.v = mem_zeroed(n_counters + 1, sizeof *out->v),
                                .sizes = mem_zeroed(n_counters + 1, sizeof *out->sizes),
                                .until = -INFINITY};
    if (!out->v || !out->sizes) return mem_error(err, WHAT, n_counters * sizeof *out->v);
    out->n = n_counters;
    return ST_OK;
}

void state_lists_close(struct state_lists *l)
{
    for (size_t i = 0; i < l->n; i++) {
        mem_free(l->v[i].v);
        mem_free(l->v[i].bytes);
    }
    mem_free(l->v);
    mem_free(l->sizes);
    *l = (struct state_lists){0};
}

enum status state_lists_add(struct state_lists *l, size_t counter, uint64_t key,
                            struct text state, struct error *err)
{
    struct state_list *list = &l->v[counter];
    TRY(ARRAY_NEED(list->v, list->capacity, list->n + 1, WHAT, err));
    TRY(ARRAY_NEED(list->bytes, list->max_bytes, list->n_bytes + state.n + 1, WHAT, err));
    if (state.n) memcpy(list->bytes + list->n_bytes, state.s, state.n);
    list->v[list->n++] = (struct listed_state){key, list->n_bytes, state.n};
    list->n_bytes += state.n;
    l->sizes[counter].groups++;
    l->sizes[counter].bytes += state.n;
    return ST_OK;
}

uint64_t state_lists_groups(const struct state_lists *l)
{
    uint64_t n = 0;
    for (size_t i = 0; i < l->n; i++) n += l->sizes[i].groups;
    return n;
}

static struct text state_at(const struct state_list *list, size_t i)
{
    return (struct text){list->bytes + list->v[i].at, list->v[i].bytes};
}

/* ---- order ---- */

static uint64_t mixed_key_of(const struct listed_state *state)
{
    return hash_mix(state->key);
}
KEY_SORT_DEFINE(sort_states, struct listed_state, mixed_key_of)

static enum status sort_list(struct state_list *list, struct error *err)
{
    struct listed_state *scratch = mem_array(list->n + 1, sizeof *scratch);
    if (!scratch) return mem_error(err, WHAT, list->n * sizeof *scratch);
    sort_states(list->v, scratch, list->n);
    mem_free(scratch);
    return ST_OK;
}

/* ---- against a base ---- */

/* The newest layer with a key speaks for it, so each group of the base is found once. */
static bool is_current(const struct counter_states *base,
                       const struct counter_states *layer, size_t place)
{
    uint64_t key = layer->keys.keys[place];
    for (const struct counter_states *newer = base; newer != layer; newer = newer->base)
        if (lookup_find(&newer->keys, key) != SIZE_MAX) return false;
    return counter_states_at(layer, place).n > 0;
}

/* Adds an empty state for each group that the base has and the sorted list lacks. */
static enum status add_removals(struct state_lists *l, size_t counter,
                                const struct counter_states *base, struct error *err)
{
    const struct state_list *list = &l->v[counter];
    size_t n_sorted = list->n;
    for (const struct counter_states *layer = base; layer; layer = layer->base)
        for (size_t place = 0, at = 0; place < layer->keys.n; place++) {
            uint64_t key = layer->keys.keys[place];
            while (at < n_sorted && hash_mix(list->v[at].key) < hash_mix(key)) at++;
            bool is_listed = at < n_sorted && list->v[at].key == key;
            if (!is_listed && is_current(base, layer, place))
                TRY(state_lists_add(l, counter, key, (struct text){0}, err));
        }
    return ST_OK;
}

enum status state_lists_subtract(struct state_lists *l, size_t counter,
                                 const struct counter_states *base, struct error *err)
{
    struct state_list *list = &l->v[counter];
    struct state_size kept = {0};
    TRY(sort_list(list, err));
    TRY(add_removals(l, counter, base, err));
    for (size_t i = 0; i < list->n; i++) {
        if (raw_text_equal(state_at(list, i), counter_states_find(base, list->v[i].key)))
            continue;
        kept.bytes += list->v[i].bytes;
        list->v[kept.groups++] = list->v[i];
    }
    list->n = kept.groups;
    l->sizes[counter] = kept;
    return ST_OK;
}

/* ---- writing ---- */

static enum status feed_states(void *lists, size_t counter, struct table_output *out,
                               struct error *err)
{
    struct state_list *list = &((struct state_lists *)lists)->v[counter];
    uint64_t keys[PIECE_STATES];
    struct text states[PIECE_STATES];
    TRY(sort_list(list, err));
    for (size_t first = 0; first < list->n; first += PIECE_STATES) {
        size_t n = list->n - first < PIECE_STATES ? list->n - first : PIECE_STATES;
        for (size_t i = 0; i < n; i++) {
            keys[i] = list->v[first + i].key;
            states[i] = state_at(list, first + i);
            PREFETCH(states[i].s);
        }
        TRY(table_write_states(out, &(struct state_piece){n, keys, states}, err));
    }
    return ST_OK;
}

struct state_source state_lists_source(struct state_lists *l)
{
    return (struct state_source){l->sizes, feed_states, l};
}
