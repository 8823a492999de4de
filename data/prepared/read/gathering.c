/* Gathers keys and values from the stored rows of a batch. These lie anywhere in memory, so they are prefetched
 * AHEAD rows early. */
#include "data/prepared/read/gathering.h"

#include "common/base/compiler.h"
#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/rng.h"
#include "common/base/smaller.h"
#include "data/feature/item_weights.h"
#include "data/prepared/retrieval/others.h"

enum { AHEAD = 24, LINE_WORDS = 16 };
/* How many features' keys are copied at once from each stored row. Loading a row into the processor's cache costs
 * more than copying a key, so the keys of neighbouring features are taken along. */
enum { STRIP_KEYS = 8 };

/* Returns the stride, in keys, between the features in gathering.strip. It is one cache line more than the number of
 * rows, so that the features fall into different cache sets. */
static size_t column_keys(size_t n_rows)
{
    return n_rows + LINE_WORDS / KEY_WORDS;
}

bool gathering_reserve(struct gathering *g, size_t n_rows)
{
    if (n_rows <= g->capacity) return true;
    if (!ARRAY_RESIZE(g->own, n_rows) || !ARRAY_RESIZE(g->donors, n_rows)) return false;
    if (!ARRAY_RESIZE(g->strip, STRIP_KEYS * column_keys(n_rows))) return false;
    g->capacity = n_rows;
    return true;
}

void gathering_close(struct gathering *g)
{
    mem_free(g->own);
    mem_free(g->donors);
    mem_free(g->strip);
}

void gathering_begin(struct gathering *g, const struct batch_rows *rows)
{
    uint32_t *const *records = rows->store->rows;
    g->rows = rows;
    g->strip_words = (struct range){0};
    g->record = rows->store->record;
    for (size_t r = 0; r < rows->n; r++) g->own[r] = records[rows->order[r]];
    if (!rows->n_exchanged) return;
    for (size_t r = 0; r < rows->n; r++) g->donors[r] = records[rows->donor[r]];
}

void gather_keys(const uint32_t *const *records, size_t n, size_t at, uint64_t *keys)
{
    size_t r = 0;
#pragma GCC unroll 4
    for (; r + AHEAD < n; r++) {
        PREFETCH(records[r + AHEAD] + at + 1);
        memcpy(&keys[r], records[r] + at, sizeof *keys);
    }
    for (; r < n; r++) memcpy(&keys[r], records[r] + at, sizeof *keys);
}

void gather_words(const uint32_t *const *records, size_t n, size_t at, size_t width, void *to, size_t stride)
{
    char *row = to;
    for (size_t r = 0; r < n; r++, row += stride * sizeof(uint32_t)) {
        if (r + AHEAD < n) PREFETCH(records[r + AHEAD] + at + width - 1);
        for (size_t i = 0; r + AHEAD < n && i + LINE_WORDS < width; i += LINE_WORDS)
            PREFETCH_FAR(records[r + AHEAD] + at + i);
        if (width == 1)
            memcpy(row, records[r] + at, sizeof(uint32_t));
        else
            memcpy(row, records[r] + at, width * sizeof(uint32_t));
    }
}

static const struct schema_feature *id_feature(const struct gathering *g, size_t id)
{
    const struct schema *s = g->record->schema;
    return &s->features[s->plan->ids[id]];
}

/* Returns the stored rows from which an id feature takes its values. They are the batch's own, unless the caller has
 * asked to swap in that feature's values from other rows (batch_rows.exchanged). */
static const uint32_t *const *records_of(const struct gathering *g, size_t id)
{
    for (size_t i = 0; i < g->rows->n_exchanged; i++)
        if (g->rows->exchanged[i] == g->record->schema->plan->ids[id]) return g->donors;
    return g->own;
}

/* ---- single ids ---- */

static void fill_strip(struct gathering *g, size_t at)
{
    const uint32_t *const *records = g->own;
    const size_t n = g->rows->n, ld = column_keys(n);
    uint64_t *restrict strip = g->strip;
    g->strip_words = (struct range){at, at + (size_t)STRIP_KEYS * KEY_WORDS};
    for (size_t r = 0; r < n; r++) {
        const uint32_t *keys = records[r] + at;
        const uint32_t *later = records[r + AHEAD < n ? r + AHEAD : r] + at;
        PREFETCH(later);
        PREFETCH(later + (size_t)STRIP_KEYS * KEY_WORDS - 1);
        for (size_t k = 0; k < STRIP_KEYS; k++) memcpy(&strip[k * ld + r], keys + k * KEY_WORDS, sizeof *strip);
    }
}

static void gather_singles(struct gathering *g, size_t id, uint64_t *keys)
{
    const size_t at = g->record->id_word[id], n = g->rows->n;
    const bool is_own = records_of(g, id) == g->own;
    const bool has_neighbours = at + (size_t)STRIP_KEYS * KEY_WORDS <= g->record->levels;
    if (is_own && has_neighbours && !range_has(g->strip_words, at)) fill_strip(g, at);
    if (is_own && range_has(g->strip_words, at)) {
        const size_t column = (at - g->strip_words.first) / KEY_WORDS;
        memcpy(keys, g->strip + column * column_keys(n), n * sizeof *keys);
    } else {
        gather_keys(records_of(g, id), n, at, keys);
    }
}

/* ---- lists without times ---- */

static struct others others_of(const struct gathering *g, size_t id)
{
    return (struct others){g->record->histories[id], id_feature(g, id)->cfg, g->rows->trains};
}

static struct list_reference reference_at(const uint32_t *record, size_t bound)
{
    struct list_reference r = {0};
    if (record[bound + 1] > record[bound]) memcpy(&r, record + record[bound], sizeof r);
    return r;
}

/* Histories are looked up for HISTORY_ROWS rows at a time. Getting from a row to its history takes several dependent
 * memory loads, so each load is done for all these rows before the next, and their cache misses overlap. */
enum { HISTORY_ROWS = 64, SAMPLED_LINES = 8 };
struct history_rows {
    size_t n;
    struct list_reference row[HISTORY_ROWS];
    const struct group_history *history[HISTORY_ROWS];
};

static void find_histories(const struct gathering *g, size_t id, size_t first, struct history_rows *h)
{
    const uint32_t *const *records = records_of(g, id) + first;
    const size_t at = g->record->id_word[id];
    h->n = smaller(g->rows->n - first, HISTORY_ROWS);
    for (size_t r = 0; r < h->n; r++) PREFETCH(records[r] + at + 1);
    for (size_t r = 0; r < h->n; r++) PREFETCH(records[r] + records[r][at]);
    for (size_t r = 0; r < h->n; r++) h->row[r] = reference_at(records[r], at);
    for (size_t r = 0; r < h->n; r++) {
        h->history[r] = histories_find(g->record->histories[id], h->row[r].group);
        PREFETCH(&h->history[r]->codes);
        PREFETCH(&h->history[r]->n);
    }
}

/* Prefetches the rows' histories, up to most_lines cache lines of each. Sampling from a short history reads nearly
 * all of its lines. */
ALWAYS_INLINE void prefetch_histories(const struct history_rows *h, size_t most_lines)
{
    for (size_t r = 0; r < h->n; r++) {
        const size_t n = smaller(h->history[r]->n, most_lines * LINE_WORDS);
        for (size_t i = 0; i < n; i += LINE_WORDS) PREFETCH_FAR(h->history[r]->codes + i);
    }
}

/* Prefetches the whole table of the ids' keys, if it fits into the processor's cache and the batch will read most of
 * it anyway. That is so if the batch has more ids than the table has cache lines. Reading in order is several times
 * faster than one miss at a time. */
ALWAYS_INLINE void prefetch_keys(const struct counter_histories *c, size_t occurrences)
{
    enum { LINE = 64, CACHED = 1 << 20 }; /* bytes */
    const size_t bytes = c->ids.n * sizeof *c->keys;
    if (bytes > CACHED || bytes / LINE > occurrences) return;
    for (size_t at = 0; at < bytes; at += LINE) PREFETCH_FAR((const char *)c->keys + at);
}

static size_t count_others(const struct gathering *g, size_t id, uint32_t *off)
{
    const struct others o = others_of(g, id);
    struct history_rows h;
    size_t total = 0;
    for (size_t first = 0; first < g->rows->n; first += h.n) {
        find_histories(g, id, first, &h);
        prefetch_histories(&h, 1);
        for (size_t r = 0; r < h.n; r++) {
            total += others_count(&o, h.history[r], h.row[r]);
            off[first + r + 1] = (uint32_t)total;
        }
    }
    return total;
}

static void gather_others(const struct gathering *g, size_t id, const uint32_t *off, uint64_t *keys)
{
    const uint32_t *const *records = records_of(g, id);
    const struct others o = others_of(g, id);
    const struct rng rng = rng_named(g->rows->seed, RNG_OTHERS, id_feature(g, id)->name);
    const uint64_t of_step = rng_u64(&rng, g->rows->step, 0);
    struct history_rows h;
    prefetch_keys(o.histories, off[g->rows->n]);
    for (size_t first = 0; first < g->rows->n; first += h.n) {
        find_histories(g, id, first, &h);
        prefetch_histories(&h, SAMPLED_LINES);
        for (size_t r = 0; r < h.n; r++) {
            uint64_t number;
            memcpy(&number, records[first + r] + g->record->row, sizeof number);
            others_write(&o, h.history[r], h.row[r], hash_pair(of_step, number), keys + off[first + r]);
        }
    }
}

/* ---- other lists ---- */

static size_t count_items(const struct gathering *g, size_t id, uint32_t *off)
{
    const uint32_t *const *records = records_of(g, id);
    const size_t at = g->record->id_word[id], n = g->rows->n;
    const bool weighted = id_feature(g, id)->weighted;
    size_t total = 0;
    for (size_t r = 0; r < n; r++) {
        if (r + AHEAD < n) PREFETCH(records[r + AHEAD] + at + 1);
        uint32_t words = records[r][at + 1] - records[r][at];
        total += weighted ? words / (KEY_WORDS + 1) : words / KEY_WORDS;
        off[r + 1] = (uint32_t)total;
    }
    return total;
}

static void gather_items(const struct gathering *g, size_t id, const uint32_t *off, uint64_t *keys, float *factors)
{
    const uint32_t *const *records = records_of(g, id);
    const size_t at = g->record->id_word[id], n = g->rows->n, ahead = AHEAD / 4;
    for (size_t r = 0; r < n; r++) {
        const uint32_t *later = records[r + ahead < n ? r + ahead : r];
        for (size_t word = later[at]; word < later[at + 1]; word += LINE_WORDS) PREFETCH(later + word);
        const uint32_t *items = records[r] + records[r][at];
        size_t first = off[r], n_items = off[r + 1] - first;
        memcpy(keys + first, items, n_items * sizeof *keys);
        if (!factors) continue;
        memcpy(factors + first, items + KEY_WORDS * n_items, n_items * sizeof *factors);
        item_weights_pool(id_feature(g, id)->pool, n_items, factors + first);
    }
}

/* ---- any id feature ---- */

size_t gathering_count(const struct gathering *g, size_t id, uint32_t *off)
{
    const bool *only = g->rows->only;
    if (only && !only[g->record->schema->plan->ids[id]]) {
        if (off) memset(off, 0, (g->rows->n + 1) * sizeof *off);
        return 0;
    }
    if (!off) return g->rows->n;
    return g->record->histories[id] ? count_others(g, id, off) : count_items(g, id, off);
}

void gathering_write(struct gathering *g, size_t id, const uint32_t *off, uint64_t *keys, float *factors)
{
    if (!off)
        gather_singles(g, id, keys);
    else if (g->record->histories[id])
        gather_others(g, id, off, keys);
    else
        gather_items(g, id, off, keys, factors);
}
