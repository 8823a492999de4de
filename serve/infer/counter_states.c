/* Finds the states of counters in the files of an open model. A file may have been opened without
 * its checks, so no lookup trusts a directory or an offset. */
#include "serve/infer/counter_states.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/config/config.h"
#include "data/counters/arithmetic/key.h"
#include "data/counters/arithmetic/state.h"
#include "serve/infer/loaded_impl.h"
#include "serve/infer/packed_states.h"

enum { BLOCK = 128 }; /* keys that are prefetched together */
enum { WINDOW = 4 };  /* stored keys that find_key() compares at once */

/* ---- finding ---- */

struct text counter_states_at(const struct counter_states *layer, size_t place)
{
    uint64_t begin = layer->offsets[place], end = layer->offsets[place + 1];
    if (begin >= end || end > layer->n_bytes) return (struct text){0};
    return (struct text){layer->bytes + begin, (size_t)(end - begin)};
}

static bool is_sound(const struct counter_states *layer, size_t place)
{
    struct text state = counter_states_at(layer, place);
    bool is_aligned = layer->offsets[place] % sizeof(uint64_t) == 0;
    return !state.n || (is_aligned && counter_state_is_valid(layer->cfg, layer->keys.keys[place], state));
}

/* The keys that are still being looked up, because the newer files of the bundle's chain lack them. `out` says where
 * each one's counter state is to be stored. */
struct open_keys {
    size_t n;
    uint64_t keys[BLOCK], mixed[BLOCK];
    struct text *out[BLOCK];
};

/* Returns the key's index, or SIZE_MAX, like lookup_find_in() but almost without branches. For counters of user-item
 * pairs, only about half of the keys looked up exist, so a branch on that would often be mispredicted. */
static size_t find_key(const struct lookup_keys *k, uint64_t key, size_t entry)
{
    size_t first = k->directory[entry], end = k->directory[entry + 1];
    if (end - first > WINDOW || first + WINDOW > k->n) return lookup_find_in(k, key, entry);
    const uint64_t *v = k->keys + first;
    unsigned equal = (unsigned)((v[0] == key) | (v[1] == key) << 1 | (v[2] == key) << 2 | (v[3] == key) << 3);
    return (first + (size_t)__builtin_ctz(equal | 1u << WINDOW)) | -(size_t)!equal;
}

/* Looks up the keys in `open` in one file of the bundle's chain. It stores the counter states that it finds, and
 * leaves the other keys in `open` for older files. Each loop prefetches what the next one reads. */
static void search_layer(const struct counter_states *layer, struct open_keys *open)
{
    const struct lookup_keys k = layer->keys;
    const size_t n = open->n;
    size_t at[BLOCK], n_found = 0, left = 0;
    struct text *found[BLOCK];
    for (size_t i = 0; i < n; i++) {
        at[i] = lookup_entry(open->mixed[i], k.bits);
        PREFETCH(k.directory + at[i]);
    }
    for (size_t i = 0; i < n; i++) {
        size_t first = k.directory[at[i]];
        if (first + WINDOW > k.n) continue;
        PREFETCH(k.keys + first);
        PREFETCH(k.keys + first + WINDOW - 1);
    }
    for (size_t i = 0; i < n; i++) at[i] = find_key(&k, open->keys[i], at[i]);
    for (size_t i = 0; i < n; i++) {
        size_t place = at[n_found] = at[i];
        open->keys[left] = open->keys[i];
        open->mixed[left] = open->mixed[i];
        found[n_found] = open->out[left] = open->out[i];
        n_found += place != SIZE_MAX;
        left += place == SIZE_MAX;
    }
    for (size_t i = 0; i < n_found; i++) PREFETCH(layer->offsets + at[i]);
    for (size_t i = 0; i < n_found; i++) {
        if (layer->is_checked || is_sound(layer, at[i])) *found[i] = counter_states_at(layer, at[i]);
        if (!found[i]->n) continue;
        PREFETCH(found[i]->s);
        PREFETCH(found[i]->s + found[i]->n - 1);
    }
    open->n = left;
}

void counter_states_find_all(const struct counter_states *s, const uint64_t *keys, size_t n, struct text *out)
{
    for (size_t first = 0; first < n; first += BLOCK) {
        struct open_keys open;
        open.n = n - first < BLOCK ? n - first : BLOCK;
        for (size_t i = 0; i < open.n; i++) {
            open.keys[i] = keys[first + i];
            open.mixed[i] = hash_mix(keys[first + i]);
            open.out[i] = &out[first + i];
            out[first + i] = (struct text){0};
        }
        for (const struct counter_states *l = s; l && open.n; l = l->base) search_layer(l, &open);
    }
}

struct text counter_states_find(const struct counter_states *s, uint64_t key)
{
    struct text state;
    counter_states_find_all(s, &key, 1, &state);
    return state;
}

/* ---- one layer ---- */

static enum status check_states(const struct bundle *file, const struct counter_states *l, struct error *err)
{
    const uint64_t *offsets = l->offsets;
    size_t n = l->keys.n;
    bool in_order = offsets[0] == 0 && offsets[n] == l->n_bytes;
    for (size_t i = 0; i < n; i++) in_order &= offsets[i] <= offsets[i + 1];
    if (!in_order)
        return error_set(err, ST_DATA, "%s: counter %s: the offsets do not match the states", file->path, l->cfg->name);
    for (size_t i = 0; i < n; i++)
        if (!is_sound(l, i))
            return error_set(err, ST_DATA, "%s: counter %s: state %zu is malformed", file->path, l->cfg->name, i);
    return ST_OK;
}

enum status counter_states_open(const struct bundle *file, const struct counter_cfg *cfg, bool check,
                                struct counter_states *out, struct error *err)
{
    char prefix[BUNDLE_MAX_NAME];
    const struct bundle_section *offsets, *states;
    struct lookup_keys keys;
    snprintf(prefix, sizeof prefix, "counter/%s", cfg->name);
    TRY(lookup_open_keys(file, prefix, "keys", check, &keys, err));
    TRY(lookup_section(file, prefix, "offsets", SECTION_U64, keys.n + 1, 0, &offsets, err));
    TRY(lookup_section(file, prefix, "states", SECTION_U8, SIZE_MAX, 0, &states, err));
    *out = (struct counter_states){
        .cfg = cfg, .keys = keys, .offsets = offsets->data, .bytes = states->data, .n_bytes = states->rows};
    return check ? check_states(file, out, err) : ST_OK;
}

/* ---- a model ---- */

static size_t index_of_counter(const struct data_cfg *data, const char *name)
{
    const struct counter_cfg *c = counter_named(data, name);
    return c ? (size_t)(c - data->counters) : SIZE_MAX;
}

const struct counter_states *counter_states_named(const struct mtps_model *m, const char *name)
{
    size_t i = index_of_counter(&m->settings->data, name);
    return i == SIZE_MAX ? NULL : m->counters.states[i];
}

/* Finds a counter's states in a delta's base, or NULL if the base lacks them. They are read with the delta's
 * settings, so both must define the counter alike. */
static enum status find_below(const struct mtps_model *m, const struct counter_cfg *cfg,
                              const struct counter_states **out, struct error *err)
{
    *out = m->base ? counter_states_named(m->base, cfg->name) : NULL;
    if (!*out || counter_definition((*out)->cfg) == counter_definition(cfg)) return ST_OK;
    return error_set(err, ST_DATA, "%s: counter %s differs in this delta's base version", m->bundle->path, cfg->name);
}

/* Opens a counter's states in each of the model's files that has some. For a published version, these are its parts
 * with embedding rows, except parts that cover only one hash range of the keys. If there is no such part, the states
 * are in the bundle's own file. */
static enum status open_layers(struct mtps_model *m, size_t counter, bool check, struct error *err)
{
    const struct counter_cfg *cfg = &m->settings->data.counters[counter];
    const struct version_parts *p = &m->parts;
    struct counter_states *layers = arena_take(m->arena, p->n_of_rows + 1, sizeof *layers);
    if (!layers) return loaded_no_memory(err);
    bool may_change = m->bundle->mapped;
    for (size_t i = 0; i < p->n_of_rows; i++) may_change |= p->v[i]->bundle->mapped;
    size_t n = 0;
    for (size_t i = 0; i < p->n_of_rows; i++)
        if (!version_parts_is_slice(p->v[i]->buckets))
            TRY(counter_states_open(p->v[i]->bundle, cfg, check && p->is_new[i], &layers[n++], err));
    if (!n) TRY(counter_states_open(m->bundle, cfg, check, &layers[n++], err));
    for (size_t i = 0; i < n; i++) {
        layers[i].is_checked = check && !may_change;
        if (i) layers[i - 1].base = &layers[i];
    }
    TRY(find_below(m, cfg, &layers[n - 1].base, err));
    m->counters.states[counter] = layers;
    m->counters.n++;
    return ST_OK;
}

static enum status read_until(struct mtps_model *m, struct error *err)
{
    const struct bundle_section *s = bundle_find(m->bundle, COUNTERS_UNTIL_SECTION);
    bool is_one_number = s && s->type == SECTION_F64 && s->rows == 1 && !s->cols;
    if (is_one_number) m->counters.until = *(const double *)s->data;
    if (is_one_number && m->counters.until < INFINITY) return ST_OK;
    return loaded_fault(m, err, "section " COUNTERS_UNTIL_SECTION " is missing or is not a time");
}

enum status counter_states_load(struct mtps_model *m, bool check, struct error *err)
{
    const struct data_cfg *data = &m->settings->data;
    const struct node *names = node_get(m->bundle->header, COUNTERS_MEMBER);
    m->counters.until = -INFINITY;
    m->counters.states = arena_take(m->arena, data->n_counters + 1, sizeof(struct counter_states *));
    if (!m->counters.states) return loaded_no_memory(err);
    if (!names) return ST_OK;
    const char *expected = "header: " COUNTERS_MEMBER ": expected a list of distinct names of data.counters";
    if (names->kind != NODE_LIST) return loaded_fault(m, err, expected);
    for (size_t i = 0; i < names->n; i++) {
        const struct node *name = names->items[i];
        size_t c = name->kind == NODE_SCALAR ? index_of_counter(data, name->text) : SIZE_MAX;
        if (c == SIZE_MAX || m->counters.states[c]) return loaded_fault(m, err, expected);
        TRY(open_layers(m, c, check, err));
    }
    TRY(packed_states_load(m, err));
    TRY(loaded_columns(m, COUNTERS_COLUMNS_MEMBER, &m->counters.columns, err));
    return read_until(m, err);
}
