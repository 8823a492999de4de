/* Looks up many keys at once in an embedding table that is mapped from a file. The searches advance in rounds: all
 * of them prefetch their next page before any reads it, so that the waits for memory or disk overlap. */
#include "serve/infer/paged.h"

#include <stdio.h>

#include "common/base/smaller.h"
#include "serve/infer/lookup.h"

/* ---- opening ---- */

static enum status open_pieces(const struct bundle *b, const char *prefix, const char *part, enum section_type type,
                               size_t rows, size_t cols, const struct bundle_pieces **out, struct error *err)
{
    const struct bundle_section *s;
    TRY(lookup_section(b, prefix, part, type, rows, cols, &s, err));
    *out = s->pieces;
    if (s->pieces) return ST_OK;
    return error_set(err, ST_DATA, "%s: section " BUNDLE_CHECKS "%s is missing", b->path, s->name);
}

static enum status open_index(const struct bundle *b, const char *prefix, struct paged_rows *out, struct error *err)
{
    const struct bundle_section *s;
    TRY(lookup_section(b, prefix, "index", SECTION_U32, SIZE_MAX, 0, &s, err));
    out->index = s->data;
    for (out->bits = 0; out->bits < 32 && !s->pieces; out->bits++)
        if (s->rows == ((size_t)1 << out->bits) + 1) return ST_OK;
    return error_set(err, ST_DATA, "%s: section %s has an unexpected type or shape", b->path, s->name);
}

static enum status open_rows(const struct bundle *b, const char *prefix, const struct lookup *l, struct paged_rows *out,
                             struct error *err)
{
    TRY(open_index(b, prefix, out, err));
    TRY(open_pieces(b, prefix, "keys", SECTION_U64, SIZE_MAX, 0, &out->keys, err));
    out->n = out->keys->section->rows;
    if (out->n > l->keys.n)
        return error_set(err, ST_DATA, "%s: section %s has more keys than its table", b->path,
                         out->keys->section->name);
    if (l->scales) TRY(open_pieces(b, prefix, "scales", SECTION_F32, out->n, 0, &out->scales, err));
    return open_pieces(b, prefix, "rows", l->type, out->n, l->dim, &out->rows, err);
}

static const struct bundle_section *find_part(const struct bundle *b, const char *prefix, const char *part)
{
    char name[2 * BUNDLE_MAX_NAME];
    snprintf(name, sizeof name, "%s/%s", prefix, part);
    return bundle_find(b, name);
}

static bool has_unchecked_section(const struct bundle *b, const char *prefix)
{
    static const char *const parts[] = {"directory", "keys", "removed", "rows", "scales"};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        const struct bundle_section *s = find_part(b, prefix, parts[i]);
        if (s && s->pieces) return true;
    }
    return false;
}

enum status paged_open(const struct bundle *b, const char *name, struct lookup *l, struct error *err)
{
    char prefix[BUNDLE_MAX_NAME + 32];
    struct paged_table *t = &l->paged;
    snprintf(prefix, sizeof prefix, "table/%s", name);
    if (!has_unchecked_section(b, prefix)) return ST_OK;
    TRY(open_rows(b, prefix, l, &t->all, err));
    if (l->removed) TRY(open_pieces(b, prefix, "removed", SECTION_U8, t->all.n, 0, &t->all.removed, err));
    snprintf(prefix, sizeof prefix, BUNDLE_FREQUENT "%s", name);
    if (!find_part(b, prefix, "keys")) return ST_OK;
    return open_rows(b, prefix, l, &t->frequent, err);
}

/* ---- one key ---- */

enum probe_state { SEARCHING, FOUND, ANSWERED };

struct probe {
    uint64_t key;
    size_t *place;
    const struct lookup *layer;
    const struct paged_rows *rows; /* those of the file that is being searched */
    size_t rows_above;             /* the table's rows in the newer deltas, which were searched already */
    uint32_t first, end;           /* the range of rows that the index gives for the key's hash */
    uint32_t at;                   /* the key's row number: first as guessed from its hash, then as found */
    enum probe_state state;
};

enum { BATCH_KEYS = 512 };

struct batch_search {
    struct probe probes[BATCH_KEYS];
    size_t n;
    bool may_be_evicted;
    struct piece_damage damage;
};

static bool is_among_frequent(const struct probe *p)
{
    return p->rows == &p->layer->paged.frequent;
}

/* Prefetches entry p->at, which a key's search will read next, in one section of the file, such as the keys or the
 * embedding rows. It may also ask the kernel to read that page from disk, but never for the bundle's copy of the
 * frequent rows. Those are almost always in memory, so the system call would be wasted. */
static void ask(const struct batch_search *s, const struct probe *p, const struct bundle_pieces *section)
{
    if (section) pieces_ask(section, p->at, s->may_be_evicted && !is_among_frequent(p));
}

/* Continues a key's search in `l`, the table's next older file in a chain of deltas and their full bundle. A file
 * that was verified whole when it was opened is searched at once, and so are further ones like it. For a file that
 * is verified page by page, the search is only set up. */
static void enter_layer(struct probe *p, const struct lookup *l)
{
    p->state = ANSWERED;
    for (; l && !l->paged.all.keys; l = l->base) {
        size_t at = lookup_find(&l->keys, p->key);
        if (at != SIZE_MAX) {
            if (!l->removed || !l->removed[at]) *p->place = p->rows_above + at;
            return;
        }
        p->rows_above += l->keys.n;
    }
    if (!l) return;
    p->state = SEARCHING;
    p->layer = l;
    p->rows = l->paged.frequent.n ? &l->paged.frequent : &l->paged.all;
}

static void leave_rows(struct probe *p)
{
    if (is_among_frequent(p)) {
        p->rows = &p->layer->paged.all;
        return;
    }
    p->rows_above += p->layer->keys.n;
    enter_layer(p, p->layer->base);
}

/* Guesses the number of a key's row. The index gives a range of rows for the top bits of the key's hash. Hashes are
 * spread evenly, so interpolating by their next bits comes within a few rows. Returns false if that range is empty. */
static bool guess_place(struct probe *p)
{
    const struct paged_rows *r = p->rows;
    uint64_t mixed = hash_mix(p->key), share = (mixed << r->bits) >> 32;
    size_t entry = lookup_entry(mixed, r->bits);
    p->first = r->index[entry];
    p->end = r->index[entry + 1];
    p->at = p->first + (uint32_t)(share * (p->end - p->first) >> 32);
    return p->first < p->end && p->end <= r->n;
}

static void ask_for_key(const struct batch_search *s, struct probe *p)
{
    while (p->state == SEARCHING && !guess_place(p)) leave_rows(p);
    if (p->state == SEARCHING) ask(s, p, p->rows->keys);
}

static bool is_sound(struct batch_search *s, const struct bundle_pieces *section, size_t row)
{
    return !section || pieces_are_checked(section, row) || pieces_check(section, row, &s->damage);
}

/* Searches from the guessed row towards the key in steps that double, so that it mostly stays in one page, and ids
 * that were chosen to collide cost few steps. Returns false if the key is not there, or a checksum fails. */
static bool find_key(struct batch_search *s, struct probe *p)
{
    const struct bundle_pieces *section = p->rows->keys;
    const uint64_t *keys = section->section->data, mixed = hash_mix(p->key);
    size_t first = p->first, end = p->end, at = p->at;
    for (size_t step = 1; first < end; step *= 2) {
        if (at != p->at && !pieces_are_checked(section, at)) pieces_start_reading(section, at);
        if (!is_sound(s, section, at)) return false;
        p->at = (uint32_t)at;
        if (keys[at] == p->key) return true;
        bool is_above = hash_mix(keys[at]) < mixed;
        if (is_above)
            first = at + 1;
        else
            end = at;
        step = smaller(step, (end - first + 1) / 2);
        at = is_above ? at + step : at - step;
    }
    return false;
}

static void search_and_ask_for_row(struct batch_search *s, struct probe *p)
{
    if (!find_key(s, p)) {
        leave_rows(p);
        return;
    }
    p->state = FOUND;
    ask(s, p, p->rows->rows);
    ask(s, p, p->rows->scales);
    ask(s, p, p->rows->removed);
}

static void answer(struct batch_search *s, const struct probe *p)
{
    const struct paged_rows *r = p->rows;
    if (!is_sound(s, r->rows, p->at) || !is_sound(s, r->scales, p->at) || !is_sound(s, r->removed, p->at)) return;
    if (r->removed && r->removed->data[p->at]) return;
    *p->place = p->rows_above + p->at + (is_among_frequent(p) ? PAGED_FREQUENT : 0);
}

/* ---- many keys ---- */

/* Advances all searches by one page, and returns whether another round is needed. */
static bool search_round(struct batch_search *s)
{
    bool is_any_left = false;
    for (struct probe *p = s->probes; p < s->probes + s->n; p++) ask_for_key(s, p);
    for (struct probe *p = s->probes; p < s->probes + s->n; p++) {
        if (p->state == SEARCHING) search_and_ask_for_row(s, p);
        is_any_left |= p->state == SEARCHING;
    }
    return is_any_left;
}

static void search_batch(struct batch_search *s)
{
    while (search_round(s)) continue;
    for (const struct probe *p = s->probes; p < s->probes + s->n; p++)
        if (p->state == FOUND) answer(s, p);
    s->n = 0;
}

struct piece_damage paged_places(const struct lookup_request *requests, size_t n)
{
    struct batch_search s;
    s.n = 0;
    s.may_be_evicted = pieces_may_be_evicted();
    s.damage = (struct piece_damage){0};
    for (const struct lookup_request *r = requests; r < requests + n; r++) {
        if (!lookup_is_paged(r->table)) continue;
        for (size_t i = 0; i < r->n; i++) {
            struct probe *p = &s.probes[s.n++];
            r->place[i] = SIZE_MAX;
            *p = (struct probe){.key = r->keys[i], .place = &r->place[i]};
            enter_layer(p, r->table);
            if (s.n == BATCH_KEYS) search_batch(&s);
        }
    }
    search_batch(&s);
    return s.damage;
}
