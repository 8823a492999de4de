#include "serve/infer/packed_states.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "common/base/smaller.h"
#include "data/counters/arithmetic/prior.h"
#include "serve/infer/loaded_impl.h"
#include "serve/infer/pieces.h"

#define WHAT "the states of counters"

/* ---- opening ---- */

bool packed_states_exist(const struct mtps_model *m)
{
    for (size_t i = 0; i < m->settings->data.n_counters; i++)
        if (m->counters.states[i] && m->counters.states[i]->packed) return true;
    return false;
}

const struct packed_family *packed_states_like(const struct mtps_model *m, struct counter_family family)
{
    const struct counter_states *s = m ? counter_states_named(m, family.counters[0]->name) : NULL;
    if (!s || !s->packed || s->packed->family.n != family.n) return NULL;
    for (size_t i = 0; i < family.n; i++)
        if (counter_definition(s->packed->family.counters[i]) != counter_definition(family.counters[i])) return NULL;
    return s->packed;
}

static struct counter_states *states_defined_as(struct mtps_model *m, uint64_t definition)
{
    const struct data_cfg *data = &m->settings->data;
    for (size_t i = 0; i < data->n_counters; i++)
        if (counter_definition(&data->counters[i]) == definition) return m->counters.states[i];
    return NULL;
}

static enum status join_counters(struct mtps_model *m, const struct bundle_section *list, struct packed_family *f,
                                 struct error *err)
{
    const uint64_t *definitions = list->data;
    const struct counter_cfg **v = arena_take(m->arena, m->counters.n, sizeof(const struct counter_cfg *));
    if (!v) return mem_error(err, "bundle", m->counters.n * sizeof(void *));
    size_t n = 0;
    for (; n < list->rows; n++) {
        struct counter_states *s = states_defined_as(m, definitions[n]);
        if (!s || s->packed || (n && s->cfg->of.n != v[0]->of.n)) break;
        s->packed = f;
        s->slot = n;
        v[n] = s->cfg;
    }
    f->family = (struct counter_family){v, n};
    if (n && n == list->rows) return ST_OK;
    return error_set(err, ST_DATA, "%s: section %s does not match data.counters", f->path, list->name);
}

static enum status open_family(struct mtps_model *m, const char *counter, size_t index, struct error *err)
{
    char prefix[BUNDLE_MAX_NAME];
    const struct bundle *b = m->bundle;
    const struct bundle_section *list, *directory, *groups;
    snprintf(prefix, sizeof prefix, PACKED_PREFIX "%s", counter);
    TRY(lookup_section(b, prefix, "counters", SECTION_U64, SIZE_MAX, 0, &list, err));
    TRY(lookup_section(b, prefix, "groups", SECTION_U8, SIZE_MAX, 0, &groups, err));
    TRY(lookup_section(b, prefix, "directory", SECTION_U64, SIZE_MAX, 0, &directory, err));
    if (!directory->rows || __builtin_popcountll(directory->rows - 1) != 1 || !directory->pieces != !groups->pieces)
        return error_set(err, ST_DATA, "%s: section %s has an unexpected type or shape", b->path, directory->name);
    struct packed_family *f = arena_take(m->arena, 1, sizeof *f);
    if (!f) return loaded_no_memory(err);
    *f = (struct packed_family){.index = index,
                                .groups = {groups->data, groups->rows},
                                .directory = directory->data,
                                .bits = (unsigned)__builtin_ctzll(directory->rows - 1),
                                .unchecked_groups = groups->pieces,
                                .unchecked_directory = directory->pieces,
                                .path = b->path};
    TRY(join_counters(m, list, f, err));
    f->base = packed_states_like(m->base, f->family);
    return ST_OK;
}

enum status packed_states_load(struct mtps_model *m, struct error *err)
{
    const struct data_cfg *data = &m->settings->data;
    for (size_t i = 0, n = 0; i < data->n_counters; i++) {
        char name[BUNDLE_MAX_NAME];
        snprintf(name, sizeof name, PACKED_PREFIX "%s/groups", data->counters[i].name);
        if (bundle_find(m->bundle, name)) TRY(open_family(m, data->counters[i].name, n++, err));
    }
    return ST_OK;
}

/* ---- groups ---- */

static struct text groups_near(const struct packed_family *f, uint64_t key)
{
    const uint64_t *entry = f->directory + lookup_entry(key, f->bits);
    const uint64_t begin = entry[0], end = entry[1];
    if (begin >= end || end > f->groups.n) return (struct text){0};
    return (struct text){f->groups.s + begin, end - begin};
}

/* Prefetches from disk the hash directory's entries for all keys, and then the counter states that these point to. A
 * wrong entry only fetches the wrong page. */
static void start_reading(const struct packed_family *f, const uint64_t *keys, size_t n)
{
    const bool may_be_evicted = pieces_may_be_evicted();
    for (size_t i = 0; i < n; i++) {
        const size_t entry = lookup_entry(keys[i], f->bits);
        pieces_ask_rows(f->unchecked_directory, entry, 2, may_be_evicted);
        PREFETCH(f->directory + entry);
    }
    for (size_t i = 0; i < n; i++) {
        const struct text near = groups_near(f, keys[i]);
        if (near.n) pieces_ask_rows(f->unchecked_groups, (size_t)(near.s - f->groups.s), near.n, may_be_evicted);
    }
}

/* Whether these bytes of encoded counter states pass their checksums. */
static bool are_sound(const struct packed_family *f, struct text groups, struct piece_damage *damage)
{
    return !f->unchecked_groups || !groups.n ||
           pieces_check_rows(f->unchecked_groups, (size_t)(groups.s - f->groups.s), groups.n, damage);
}

/* Returns the encoded counter groups among which the key would be, like groups_near(), but an empty text if a
 * checksum fails. */
static struct text sound_groups_near(const struct packed_family *f, uint64_t key, struct piece_damage *damage)
{
    if (f->unchecked_directory && !pieces_check_rows(f->unchecked_directory, lookup_entry(key, f->bits), 2, damage))
        return (struct text){0};
    const struct text near = groups_near(f, key);
    return are_sound(f, near, damage) ? near : (struct text){0};
}

/* Verifies the encoded states in pieces of 128 KiB. It prefetches the next piece from disk while it verifies one,
 * because the kernel's read-ahead is turned off for this part of the file. */
enum status packed_family_check(const struct packed_family *f, struct error *err)
{
    enum { PART = 128 << 10 };
    struct piece_damage damage = {0};
    for (; f; f = f->base)
        for (size_t at = 0; f->unchecked_groups && at < f->groups.n; at += PART) {
            const size_t left = f->groups.n - at;
            if (left > PART) pieces_ask_rows(f->unchecked_groups, at + PART, smaller(left - PART, PART), false);
            if (!are_sound(f, (struct text){f->groups.s + at, smaller(left, PART)}, &damage))
                return pieces_report(damage, err);
        }
    return ST_OK;
}

void packed_family_prefetch(const struct packed_family *f, const uint64_t *keys, size_t n)
{
    enum { LINE = 64, MOST_AHEAD = 4 * LINE };
    if (f->unchecked_groups) start_reading(f, keys, n);
    for (size_t i = 0; i < n; i++) PREFETCH(f->directory + lookup_entry(keys[i], f->bits));
    for (size_t i = 0; i < n; i++) {
        const struct text near = groups_near(f, keys[i]);
        for (size_t at = 0; at < near.n && at < MOST_AHEAD; at += LINE) PREFETCH(near.s + at);
    }
}

/* The unfinished lookups of counter keys in one file. For each, `index` is the key's position in the caller's array,
 * and `rest` has the encoded groups that remain to be compared with it. */
struct open_searches {
    size_t n, index[FINDER_MOST_KEYS];
    struct text rest[FINDER_MOST_KEYS];
};

/* Looks up the keys in `open` among the counter states of one file. The states have variable lengths, so a search
 * must step through them one by one. All searches take their steps in turn, so that their cache misses overlap. */
static void search_layer(const struct packed_family *f, const uint64_t *keys, struct open_searches *open,
                         struct coded_group *out)
{
    enum { LINE = 64, MOST_AHEAD = 8 * LINE };
    const size_t n_name = f->family.counters[0]->of.n;
    while (open->n) {
        const size_t n = open->n;
        for (size_t k = 0; k < n; k++) {
            // NOLINTNEXTLINE(clang-analyzer-core.CallAndMessage): n grows by 0 or 1, after a write
            PREFETCH(open->rest[k].s);
            if (open->rest[k].n > LINE / 2) PREFETCH(open->rest[k].s + LINE / 2);
        }
        open->n = 0;
        for (size_t k = 0; k < n; k++) {
            const size_t i = open->index[k];
            struct text rest = open->rest[k];
            struct coded_group g;
            if (!group_code_next(&rest, n_name, &g)) continue;
            open->index[open->n] = i;
            open->rest[open->n] = rest;
            open->n += g.hash < keys[i] && rest.n;
            if (g.hash != keys[i]) continue;
            out[i] = g;
            for (size_t at = LINE; at < g.bytes.n + LINE && at < MOST_AHEAD; at += LINE)
                PREFETCH(g.bytes.s + smaller(at, g.bytes.n - 1));
        }
    }
}

/* Finds each key's encoded counter group in the newest file that has it, or gives empty bytes. */
static struct piece_damage find_groups(const struct packed_family *f, const uint64_t *keys, size_t n,
                                       struct coded_group *out)
{
    struct open_searches open;
    struct piece_damage damage = {0};
    memset(out, 0, n * sizeof *out);
    for (; f; f = f->base) {
        if (f->unchecked_groups && n > 1) start_reading(f, keys, n);
        for (size_t i = 0; i < n; i++) PREFETCH(f->directory + lookup_entry(keys[i], f->bits));
        open.n = 0;
        for (size_t i = 0; i < n; i++) {
            if (out[i].bytes.n) continue;
            open.index[open.n] = i;
            open.rest[open.n] = sound_groups_near(f, keys[i], &damage);
            open.n += open.rest[open.n].n > 0;
        }
        search_layer(f, keys, &open, out);
    }
    return damage;
}

/* ---- states ---- */

struct decoded_groups {
    size_t n;
    uint64_t keys[FINDER_MOST_KEYS];
    struct text *states; /* [n][family.n] each group's decoded state of each counter */
    uint64_t *words;
    size_t max_states, max_words;
    struct group_decoder decoder;
};

void state_finder_close(struct state_finder *f)
{
    for (size_t i = 0; i < f->n; i++) {
        mem_free(f->families[i].states);
        mem_free(f->families[i].words);
    }
    mem_free(f->families);
    *f = (struct state_finder){0};
}

/* Decodes one group's state of each counter into out[family.n], or returns false if it is malformed. `words` has
 * room for a word for each byte of the group. */
static bool decode_group(struct group_decoder *d, struct counter_family family, const struct coded_group *g,
                         uint64_t *words, struct text *out)
{
    for (size_t k = 0; k < family.n; k++) out[k] = (struct text){0};
    if (!g->states.n) return true;
    group_decoder_enter(d, g, family.counters[0]->of.n);
    for (size_t k = 0; k < family.n; k++) {
        struct marked_state s;
        if (!group_decoder_state(d, words, &s)) return false;
        if (!counter_state_is_valid(family.counters[k], 0, s.state)) return false;
        out[k] = s.state;
        words += s.state.n / sizeof *words;
    }
    return true;
}

static enum status decode_groups(struct decoded_groups *d, const struct packed_family *f, const uint64_t *keys,
                                 size_t n, struct error *err)
{
    struct coded_group groups[FINDER_MOST_KEYS];
    size_t bytes = 0;
    d->n = 0;
    TRY(pieces_report(find_groups(f, keys, n, groups), err));
    for (size_t i = 0; i < n; i++) bytes += groups[i].states.n;
    TRY(ARRAY_NEED(d->words, d->max_words, bytes + 1, WHAT, err));
    TRY(ARRAY_NEED(d->states, d->max_states, n * f->family.n, WHAT, err));
    for (size_t i = 0, at = 0; i < n; at += groups[i++].states.n) {
        d->keys[i] = keys[i];
        if (decode_group(&d->decoder, f->family, &groups[i], d->words + at, d->states + i * f->family.n)) continue;
        error_set(err, ST_IO, "%s: counter %s: a state is malformed; the bundle is corrupt", f->path,
                  f->family.counters[0]->name);
        return error_hint(err, ST_IO, "copy or export the bundle again");
    }
    d->n = n;
    return ST_OK;
}

enum status state_finder_find(struct state_finder *f, const struct counter_states *s, const uint64_t *keys, size_t n,
                              struct text *out, struct error *err)
{
    const struct packed_family *p = s->packed;
    assert(n <= FINDER_MOST_KEYS);
    if (!p || !n) {
        counter_states_find_all(s, keys, n, out);
        return ST_OK;
    }
    for (; f->n <= p->index; f->n++) {
        TRY(ARRAY_NEED(f->families, f->capacity, f->n + 1, WHAT, err));
        f->families[f->n] = (struct decoded_groups){0};
        group_decoder_begin(&f->families[f->n].decoder);
    }
    struct decoded_groups *d = &f->families[p->index];
    if (d->n != n || memcmp(d->keys, keys, n * sizeof *keys) != 0) TRY(decode_groups(d, p, keys, n, err));
    for (size_t i = 0; i < n; i++) out[i] = d->states[i * p->family.n + s->slot];
    return ST_OK;
}

/* ---- keys ---- */

uint64_t counter_states_seed(const struct counter_states *s)
{
    return s->packed ? 0 : counter_key_begin(s->cfg->name);
}

enum status counter_states_read_key(const struct counter_states *s, struct counter_reading *reading, size_t i,
                                    uint64_t *key, struct error *err)
{
    if (!s->packed) return counter_read_key(reading, i, key, err);
    uint64_t part = 1;
    *key = 0;
    for (size_t k = 0; part && k < s->cfg->of.n; k++) {
        TRY(counter_read_part(reading, (struct counter_part_place){i, k}, &part, err));
        *key = part ? counter_key_add_part(*key, part) : 0;
    }
    return ST_OK;
}

/* Takes the first keys of a file, which are a fair sample since keys are hashes. */
size_t counter_states_sample(const struct counter_states *s, uint64_t *keys, size_t most)
{
    const uint64_t prior = counter_learns_prior(s->cfg) ? counter_prior_key(s->cfg) : 0;
    size_t n = 0;
    for (const struct packed_family *f = s->packed; f; f = f->base) {
        struct text rest = f->groups;
        struct piece_damage damage;
        for (struct coded_group g;
             n < most && group_code_next(&rest, s->cfg->of.n, &g) && are_sound(f, g.bytes, &damage);)
            if (g.states.n) keys[n++] = g.hash;
    }
    for (; s; s = s->base)
        for (size_t i = 0; n < most && i < s->keys.n; i++)
            if (s->keys.keys[i] != prior && counter_states_at(s, i).n) keys[n++] = s->keys.keys[i];
    return n;
}
