#include "serve/infer/lookup.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/os/mapped_file.h"
#include "common/math/half.h"

enum { I8_MAX = 127, CACHED_KEYS = 1 << 14 /* a smaller layer is not worth prefetching */ };

/* ---- opening ---- */

enum status lookup_section(const struct bundle *b, const char *prefix, const char *part,
                           enum section_type type, size_t rows, size_t cols,
                           const struct bundle_section **out, struct error *err)
{
    char name[2 * BUNDLE_MAX_NAME];
    snprintf(name, sizeof name, "%s/%s", prefix, part);
    const struct bundle_section *s = *out = bundle_find(b, name);
    if (!s) return error_set(err, ST_DATA, "%s: section %s is missing", b->path, name);
    if ((type == SECTION_TYPES || s->type == type) && (rows == SIZE_MAX || s->rows == rows) && s->cols == cols)
        return ST_OK;
    return error_set(err, ST_DATA, "%s: section %s has an unexpected type or shape", b->path, name);
}

/* Keys are in order and the directory fits them, without a branch that depends on them: key
 * i stands between its place's entry and the next, and entries never fall from 0 to n. Then
 * entry e is at least the number of keys whose place is below e (the last of them stands
 * before the entry behind its place), and at most (the first that is not stands at or after
 * its own). */
static bool is_in_order(const struct lookup_keys *l)
{
    const uint32_t *d = l->directory;
    size_t entries = (size_t)1 << l->bits, bad = d[0] != 0 || d[entries] != l->n;
    for (size_t e = 0; e < entries; e++) bad |= d[e] > d[e + 1];
    uint64_t before = 0;
    for (size_t i = 0; i < l->n; i++) {
        uint64_t mixed = hash_mix(l->keys[i]);
        size_t of = lookup_entry(mixed, l->bits);
        bad |= (mixed <= before && i) | (d[of] > i) | (d[of + 1] <= i);
        before = mixed;
    }
    return !bad;
}

/* What is_in_order found, row by row, to be said. */
static enum status say_disorder(const struct bundle *b, const struct lookup_keys *l, const char *prefix,
                                struct error *err)
{
    size_t entry = 0, entries = (size_t)1 << l->bits;
    uint64_t before = 0;
    for (size_t i = 0; i < l->n; i++) {
        uint64_t mixed = hash_mix(l->keys[i]);
        if (i && mixed <= before)
            return error_set(err, ST_DATA, "%s: %s: the keys are out of order at row %zu", b->path, prefix, i);
        before = mixed;
        size_t of = lookup_entry(mixed, l->bits);
        for (; entry <= of; entry++)
            if (l->directory[entry] != i) goto misfit;
    }
    while (entry <= entries && l->directory[entry] == l->n) entry++;
misfit:
    return error_set(err, ST_DATA, "%s: %s: entry %zu of the lookup index does not match the keys", b->path, prefix, entry);
}

enum status lookup_open_keys(const struct bundle *b, const char *prefix, const char *name, bool order,
                             struct lookup_keys *out, struct error *err)
{
    const struct bundle_section *keys, *directory;
    TRY(lookup_section(b, prefix, name, SECTION_U64, SIZE_MAX, 0, &keys, err));
    unsigned bits = lookup_bits(keys->rows);
    TRY(lookup_section(b, prefix, "directory", SECTION_U32, ((size_t)1 << bits) + 1, 0, &directory, err));
    *out = (struct lookup_keys){keys->rows, bits, directory->data, keys->data};
    return order && !is_in_order(out) ? say_disorder(b, out, prefix, err) : ST_OK;
}

enum status lookup_open(const struct bundle *b, const char *name, size_t dim,
                        const struct init_cfg *init, uint64_t seed, bool check,
                        struct lookup *out, struct error *err)
{
    char prefix[BUNDLE_MAX_NAME + 32], optional[BUNDLE_MAX_NAME + 64];
    const struct bundle_section *rows, *scales = NULL, *removed = NULL;
    struct lookup_keys keys;
    snprintf(prefix, sizeof prefix, "table/%s", name);
    TRY(lookup_open_keys(b, prefix, "keys", false, &keys, err));
    TRY(lookup_section(b, prefix, "rows", SECTION_TYPES, keys.n, dim, &rows, err));
    if (rows->type != SECTION_F32 && rows->type != SECTION_F16 && rows->type != SECTION_I8)
        return error_set(err, ST_DATA, "%s: table %s: unsupported type of embedding rows, %s", b->path, name,
                         section_type_name(rows->type));
    if (rows->type == SECTION_I8) TRY(lookup_section(b, prefix, "scales", SECTION_F32, keys.n, 0, &scales, err));
    snprintf(optional, sizeof optional, "%s/removed", prefix);
    if (bundle_find(b, optional)) TRY(lookup_section(b, prefix, "removed", SECTION_U8, keys.n, 0, &removed, err));
    *out = (struct lookup){.keys = keys,
                           .buckets = {0, N_BUCKETS},
                           .dim = dim,
                           .type = rows->type,
                           .rows = rows->data,
                           .scales = scales ? scales->data : NULL,
                           .removed = removed ? removed->data : NULL,
                           .init = *init,
                           .rng = row_init_rng(seed, name)};
    TRY(paged_open(b, name, out, err));
    if (!check || out->paged.all.keys) return ST_OK;
    if (!is_in_order(&keys)) return say_disorder(b, &keys, prefix, err);
    if (!bundle_is_finite(rows) || (scales && !bundle_is_finite(scales)))
        return error_set(err, ST_DATA, "%s: table %s contains a number that is not finite", b->path, name);
    return ST_OK;
}

/* ---- rows ---- */

/* Of the slices of a version, only one is read for each key. */
static bool may_have(const struct lookup *l, uint64_t mixed)
{
    return mixed / (UINT64_MAX / N_BUCKETS + 1) - l->buckets.first < l->buckets.end - l->buckets.first;
}

/* Entry 0 stands in for a key of another slice, so that no branch depends on the key. */
static size_t entry_to_ask(const struct lookup *l, uint64_t key)
{
    uint64_t mixed = hash_mix(key);
    return lookup_entry(mixed, l->keys.bits) * may_have(l, mixed);
}

/* Both out of the loops over keys: what a request's table is does not change in them. */
static void ask_directory(const struct lookup_request *r)
{
    const struct lookup_keys *k = &r->table->keys;
    for (size_t i = 0; i < r->n; i++) {
        r->place[i] = lookup_entry(hash_mix(r->keys[i]), k->bits);
        PREFETCH(k->directory + r->place[i]);
    }
    for (const struct lookup *l = r->table->base; l; l = l->base)
        for (size_t i = 0; l->keys.n > CACHED_KEYS && i < r->n; i++)
            PREFETCH(l->keys.directory + entry_to_ask(l, r->keys[i]));
}

static void ask_keys(const struct lookup_request *r)
{
    const struct lookup_keys *k = &r->table->keys;
    for (size_t i = 0; i < r->n; i++) PREFETCH(k->keys + k->directory[r->place[i]]);
    for (const struct lookup *l = r->table->base; l; l = l->base)
        for (size_t i = 0; l->keys.n > CACHED_KEYS && i < r->n; i++)
            PREFETCH(l->keys.keys + l->keys.directory[entry_to_ask(l, r->keys[i])]);
}

/* A row that the newest table of a chain has not got. */
static size_t find_below(const struct lookup *l, uint64_t key)
{
    uint64_t mixed = hash_mix(key);
    size_t before = 0;
    while (l->base) {
        before += l->keys.n;
        l = l->base;
        if (!may_have(l, mixed)) continue;
        size_t place = lookup_find_in(&l->keys, key, lookup_entry(mixed, l->keys.bits));
        if (place == SIZE_MAX) continue;
        PREFETCH((const char *)l->rows + place * l->dim * section_type_bytes(l->type));
        return l->removed && l->removed[place] ? SIZE_MAX : before + place;
    }
    return SIZE_MAX;
}

static void find_places(const struct lookup_request *r)
{
    const struct lookup *l = r->table;
    const char *rows = l->rows;
    size_t row_bytes = l->dim * section_type_bytes(l->type);
    for (size_t i = 0; i < r->n; i++) {
        size_t place = lookup_find_in(&l->keys, r->keys[i], r->place[i]);
        if (place != SIZE_MAX) {
            PREFETCH(rows + place * row_bytes);
            if (l->removed && l->removed[place]) place = SIZE_MAX;
        } else if (l->base) {
            place = find_below(l, r->keys[i]);
        }
        r->place[i] = place;
    }
}

static void find_in_memory(const struct lookup_request *requests, size_t n)
{
    for (size_t i = 0; i < n; i++) ask_directory(&requests[i]);
    for (size_t i = 0; i < n; i++) ask_keys(&requests[i]);
    for (size_t i = 0; i < n; i++) find_places(&requests[i]);
}

struct piece_damage lookup_places(const struct lookup_request *requests, size_t n)
{
    bool is_any_paged = false;
    for (size_t first = 0, end = 0; first < n; first = ++end) {
        while (end < n && !lookup_is_paged(requests[end].table)) end++;
        find_in_memory(requests + first, end - first);
        is_any_paged |= end < n;
    }
    return is_any_paged ? paged_places(requests, n) : (struct piece_damage){0};
}

enum status lookup_key_at(const struct lookup *l, size_t i, uint64_t *out, struct error *err)
{
    struct piece_damage damage;
    if (l->paged.all.keys && !pieces_check(l->paged.all.keys, i, &damage)) return pieces_report(damage, err);
    *out = l->keys.keys[i];
    return ST_OK;
}

ALWAYS_INLINE const float *unpack(const struct lookup *l, const void *rows, const float *scales, size_t i, float *room)
{
    size_t at = i * l->dim;
    if (l->type == SECTION_F32) return (const float *)rows + at;
    const uint16_t *half = (const uint16_t *)rows + at;
    const int8_t *eighth = (const int8_t *)rows + at;
    if (l->type == SECTION_F16)
        for (size_t j = 0; j < l->dim; j++) room[j] = half_to_float(half[j]);
    else
        for (size_t j = 0; j < l->dim; j++) room[j] = scales[i] * (float)eighth[j];
    return room;
}

static const float *frequent_row(const struct lookup *l, size_t place, float *room)
{
    for (; place >= l->keys.n; l = l->base) place -= l->keys.n;
    const struct paged_rows *r = &l->paged.frequent;
    return unpack(l, r->rows->data, r->scales ? r->scales->section->data : NULL, place, room);
}

const float *lookup_row(const struct lookup *l, uint64_t key, size_t place, float *room)
{
    if (place >= PAGED_FREQUENT) {
        if (place != SIZE_MAX) return frequent_row(l, place - PAGED_FREQUENT, room);
        row_init(&l->init, &l->rng, key, l->dim, room);
        return room;
    }
    for (; place >= l->keys.n; l = l->base) place -= l->keys.n;
    if (!l->file) return unpack(l, l->rows, l->scales, place, room);
    mapped_file_copy(l->file, (const float *)l->rows + place * l->dim, l->dim * sizeof *room, room);
    return room;
}

void lookup_rows(const struct lookup_request *r, float *room, const float **rows)
{
    const struct lookup *l = r->table;
    const float *all = l->rows;
    const size_t dim = l->dim, n_plain = l->type == SECTION_F32 && !l->file ? l->keys.n : 0;
    for (size_t i = 0; i < r->n; i++) {
        const size_t place = r->place[i];
        rows[i] = place < n_plain ? all + place * dim : lookup_row(l, r->keys[i], place, room + i * dim);
    }
}

/* ---- writing ---- */

static void pack_i8(const float *row, size_t dim, int8_t *to, float *scale)
{
    float most = 0;
    for (size_t j = 0; j < dim; j++) most = fabsf(row[j]) > most ? fabsf(row[j]) : most;
    *scale = most / I8_MAX;
    for (size_t j = 0; j < dim; j++) {
        float q = *scale > 0 ? rintf(row[j] / *scale) : 0;
        to[j] = (int8_t)(q > I8_MAX ? I8_MAX : q < -I8_MAX ? -I8_MAX : q);
    }
}

void lookup_pack(enum section_type type, const float *row, size_t dim, void *values,
                 float *scale)
{
    uint16_t *half = values;
    if (type == SECTION_F32)
        memcpy(values, row, dim * sizeof *row);
    else if (type == SECTION_I8)
        pack_i8(row, dim, values, scale);
    else
        for (size_t j = 0; j < dim; j++) half[j] = half_from_float(fminf(fmaxf(row[j], -HALF_MOST), HALF_MOST));
}
