/* Turns a *page*, a block of parsed rows stored by column, into *records*, the transformed rows from which batches
 * are built. Each distinct value of a column is transformed once, and the result is copied to all rows with that
 * value. A page that is still being written (page_writer) has no list of distinct values yet, so recent results are
 * cached instead. */
#include "data/prepared/read/store.h"

#include <assert.h>
#include <math.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "data/feature/batch.h"
#include "data/feature/feature.h"
#include "data/feature/fit_impl.h"
#include "data/feature/number_lists.h"
#include "data/prepared/read/label_uses.h"
#include "data/prepared/retrieval/histories.h"
#include "data/prepared/rows/page_vectors.h"
#include "data/prepared/rows/row_labels.h"

/* Rows are copied in tiles of this many, which stay in the first-level cache while all columns are copied. */
enum { TILE = 32, LINE_WORDS = 16 };
enum { CACHE_BITS = 13 };

struct store_block {
    uint32_t *words;
    size_t n;
};

/* A page's column with transformed values, and the words of a stored row to which they go. */
struct field {
    struct column column;
    /* Where the column's value goes in a stored row: the index of its first 32-bit word, and the number of words.
     * There are more than KEY_WORDS for a vector, and when the keys of several adjacent columns are copied as one
     * value. */
    size_t at, words;
};

/* An entry of the cache that saves transforming the same number of a dense column again. */
struct cached {
    uint32_t column, number, result; /* the column's index + 1; the float before and after, as bits */
};

struct store_writer {
    struct store *store;
    size_t next; /* the index of the next row to add */
    struct field *fields;
    size_t n_fields, max_fields;
    uint64_t *keys;      /* the keys of bucketized numbers */
    uint32_t *words;     /* the values of one-hot and dense columns, as a stored row has them */
    uint32_t *by_column; /* a vector feature's transformed numbers, before they are transposed into `words` */
    size_t max_keys, max_words, max_by_column;
    struct cached *cache; /* [1 << CACHE_BITS] recently transformed numbers, for pages without dictionaries */
};

/* ---- records ---- */

static enum status place_ids(struct record *r, struct error *err)
{
    const struct schema *s = r->schema;
    for (size_t id = 0; id < s->n_ids; id++) {
        size_t f = s->plan->ids[id], n = s->features[f].cfg->bucketize;
        if (!s->features[f].multi) {
            r->id_word[id] = r->levels;
            r->levels += KEY_WORDS;
        }
        if (!n) continue;
        uint64_t *keys = ARENA_WITH(mem_array, &r->arena, r->bucket_keys[id], n + 1);
        TRY(arena_status(&r->arena, "buckets", err));
        for (size_t b = 0; b < n; b++) keys[b] = feature_bucket_key(b);
        keys[n] = feature_missing_key();
    }
    return ST_OK;
}

static enum status find_histories(struct record *r, struct error *err)
{
    const struct schema *s = r->schema;
    for (size_t id = 0; id < s->n_ids; id++) {
        const struct counter_cfg *c = schema_untimed_list(s, s->plan->ids[id]);
        if (!c) continue;
        r->histories[id] = histories_named(r->fit->histories, c->name);
        if (!r->histories[id])
            return error_set(
                err, ST_USAGE,
                "data.counters, %s: this command cannot read the counter's list without a trained model, because only training builds lists with `others`",
                c->name);
    }
    return ST_OK;
}

enum status record_open(const struct schema *s, const struct fit *fit, float negative_weight, struct record *out,
                        struct error *err)
{
    struct record *r = out;
    size_t n_tasks = s->settings->n_tasks, n_lists = s->plan->n_multi;
    *r = (struct record){.schema = s, .fit = fit, .negative_weight = negative_weight};
    ARENA_ARRAY(&r->arena, r->id_word, s->n_ids);
    ARENA_ARRAY(&r->arena, r->bucket_keys, s->n_ids);
    ARENA_ARRAY(&r->arena, r->level_keys, s->n_one_hot);
    ARENA_ARRAY(&r->arena, r->histories, s->n_ids);
    TRY(arena_status(&r->arena, "rows in memory", err));
    TRY(find_histories(r, err));
    TRY(place_ids(r, err));
    /* Computes at which word of a stored row each section begins: dense values, labels, weights and so on. A section
     * that the rows lack takes no words, so one is present exactly if the next begins later. */
    r->dense = r->levels + s->n_one_hot;
    r->labels = r->dense + s->n_dense;
    r->weights = r->labels + n_tasks;
    r->durations = r->weights + (s->plan->row_weights ? n_tasks : 0);
    r->group = r->durations + (s->plan->durations ? n_tasks : 0);
    r->row = r->group + (s->plan->group.expr ? KEY_WORDS : 0);
    r->factor = r->row + KEY_WORDS;
    r->bounds = r->factor + (negative_weight != 1);
    r->lists = r->bounds + (n_lists ? n_lists + 1 : 0);
    for (size_t m = 0; m < n_lists; m++) r->id_word[s->features[s->plan->multi[m]].place] = r->bounds + m;
    for (size_t o = 0; o < s->n_one_hot; o++)
        for (size_t i = 0; i < fit->n_levels[o]; i++)
            if (key_set_add(&r->level_keys[o], fit->levels[o][i]) == SET_NONE)
                return mem_error(err, "levels", i * sizeof(uint64_t));
    return ST_OK;
}

void record_close(struct record *r)
{
    for (size_t o = 0; r->level_keys && o < r->schema->n_one_hot; o++) key_set_close(&r->level_keys[o]);
    arena_close(&r->arena);
}

/* ---- stores ---- */

enum status store_create(const struct record *r, size_t n_writers, struct store **out, struct error *err)
{
    struct store *s = mem_zeroed(1, sizeof *s);
    struct store_writer *writers = mem_zeroed(n_writers, sizeof *writers);
    if (!s || !writers) {
        mem_free(s);
        mem_free(writers);
        return mem_error(err, "rows in memory", sizeof *s + n_writers * sizeof *writers);
    }
    *s = (struct store){.record = r, .writers = writers, .n_writers = n_writers};
    pthread_mutex_init(&s->lock, NULL);
    *out = s;
    return ST_OK;
}

void store_spares_close(struct store_spares *s)
{
    for (size_t i = 0; i < s->n; i++) mem_free(s->v[i].words);
    mem_free(s->v);
    *s = (struct store_spares){0};
}

static void release_block(struct store_spares *spares, struct store_block b)
{
    if (spares && ARRAY_RESERVE(spares->v, spares->capacity, spares->n + 1))
        spares->v[spares->n++] = b;
    else
        mem_free(b.words);
}

void store_destroy(struct store *s)
{
    if (!s) return;
    for (struct store_writer *w = s->writers; w < s->writers + s->n_writers; w++) {
        mem_free(w->fields);
        mem_free(w->keys);
        mem_free(w->words);
        mem_free(w->by_column);
        mem_free(w->cache);
    }
    for (size_t i = 0; i < s->n_blocks; i++) release_block(s->spares, s->blocks[i]);
    pthread_mutex_destroy(&s->lock);
    mem_free(s->blocks);
    mem_free(s->writers);
    mem_free(s->rows);
    mem_free(s);
}

enum status store_begin(struct store *s, size_t n, struct error *err)
{
    s->n = s->block = s->used_words = 0;
    return store_resize(s, n, err);
}

enum status store_resize(struct store *s, size_t n, struct error *err)
{
    TRY(ARRAY_NEED(s->rows, s->max_rows, n, "rows in memory", err));
    s->n = n;
    return ST_OK;
}

struct store_writer *store_writer_at(struct store *s, size_t thread, size_t first)
{
    assert(thread < s->n_writers);
    struct store_writer *w = &s->writers[thread];
    w->store = s;
    w->next = first;
    return w;
}

/* Allocates a block of at least so many words. The size of lists is not known in advance, so a store grows by half
 * at a time. */
static struct store_block new_block(const struct store *s, size_t least)
{
    size_t known = s->n * s->record->lists;
    size_t n = known > s->max_words ? known - s->max_words : 0;
    if (n < s->max_words / 2) n = s->max_words / 2;
    if (n < least) n = least;
    uint32_t *words = mem_array(n, sizeof *words);
    mem_large(words, n * sizeof *words);
    return (struct store_block){words, n};
}

/* Gives the last spare block of at least so many words, and frees the smaller ones after it. Its
 * words are NULL if there is none. */
static struct store_block spare_block(struct store_spares *spares, size_t least)
{
    while (spares && spares->n) {
        struct store_block b = spares->v[--spares->n];
        if (b.n >= least) return b;
        mem_free(b.words);
    }
    return (struct store_block){0};
}

static bool add_block(struct store *s, size_t least)
{
    if (!ARRAY_RESERVE(s->blocks, s->max_blocks, s->n_blocks + 1)) return false;
    struct store_block b = spare_block(s->spares, least);
    if (!b.words) b = new_block(s, least);
    if (!b.words) return false;
    s->blocks[s->n_blocks++] = b;
    s->max_words += b.n;
    return true;
}

/* Takes n words from the first block, from the current one on, that has room for them, or else
 * from a new block. NULL when memory is short. */
static uint32_t *take_words(struct store *s, size_t n)
{
    uint32_t *words = NULL;
    pthread_mutex_lock(&s->lock);
    while (s->block < s->n_blocks && s->used_words + n > s->blocks[s->block].n) {
        s->block++;
        s->used_words = 0;
    }
    if (s->block < s->n_blocks || add_block(s, n)) {
        assert(s->used_words + n <= s->blocks[s->block].n);
        words = s->blocks[s->block].words + s->used_words;
        s->used_words += n;
    }
    pthread_mutex_unlock(&s->lock);
    return words;
}

/* Allocates the memory for each row of the slice in the store, and gives its address in `records`. */
static bool place_rows(struct store *s, const struct page_slice *slice, uint32_t **records)
{
    const struct schema *schema = s->record->schema;
    size_t sizes[PAGE_ROWS], total = 0;
    for (size_t i = 0; i < slice->n; i++) sizes[i] = s->record->lists;
    for (size_t m = 0; m < schema->plan->n_multi; m++) {
        const uint32_t *starts = page_starts(slice->page, m);
        size_t item_words = record_item_words(&schema->features[schema->plan->multi[m]]);
        for (size_t i = 0; i < slice->n; i++)
            sizes[i] += item_words * (starts[slice->rows[i] + 1] - starts[slice->rows[i]]);
    }
    for (size_t i = 0; i < slice->n; i++) total += sizes[i];
    uint32_t *next = total <= UINT32_MAX ? take_words(s, total) : NULL;
    if (!next) return false;
    for (size_t i = 0; i < slice->n; next += sizes[i++]) records[i] = next;
    return true;
}

/* ---- transforming the values of a page ---- */

static bool reserve_fields(struct store_writer *w, const struct page *p)
{
    const struct record *r = w->store->record;
    const struct layout *l = p->layout;
    size_t n_keys = 0, n_words = 0;
    for (size_t id = 0; id < r->schema->n_ids; id++)
        if (r->bucket_keys[id] && !r->schema->features[r->schema->plan->ids[id]].multi)
            n_keys += p->columns[layout_column(l, r->schema->plan->ids[id])].n_values;
    for (size_t o = 0; o < r->schema->n_one_hot; o++) n_words += p->columns[l->levels + o].n_values;
    for (size_t k = 0, width; k < r->schema->n_dense; k += width) {
        const struct column *c = &p->columns[l->numbers + k];
        width = page_vectors_width(c, r->schema->n_dense - k);
        n_words += width * c->n_values;
        if (width > 1 && !ARRAY_RESERVE(w->by_column, w->max_by_column, width * c->n_values)) return false;
    }
    w->n_fields = 0;
    if (page_is_in_writer(p) && !w->cache) {
        w->cache = mem_zeroed((size_t)1 << CACHE_BITS, sizeof *w->cache);
        if (!w->cache) return false;
    }
    /* w->fields lists the columns to copy into the stored rows. Each fills at least one of a row's first r->row
     * words, so there are at most r->row of them. */
    return ARRAY_RESERVE(w->fields, w->max_fields, r->row) && ARRAY_RESERVE(w->keys, w->max_keys, n_keys) &&
           ARRAY_RESERVE(w->words, w->max_words, n_words);
}

static void add_field(struct store_writer *w, const struct column *c, size_t at, size_t words)
{
    assert(w->n_fields < w->max_fields); /* reserve_fields() has made room */
    w->fields[w->n_fields++] = (struct field){*c, at, words};
}

/* Adds a column of keys to w->fields, the list of columns to copy into the stored rows, with word `at` of a row as
 * its target. If it is adjacent to the list's last column both in the source and in the target, the two are merged
 * into one wider copy. That is common for rows that are still in a page_writer. */
static void add_key_field(struct store_writer *w, const struct column *c, size_t at)
{
    if (w->n_fields > 0) {
        struct field *last = &w->fields[w->n_fields - 1];
        bool side_by_side = last->column.stride > 1 && last->column.keys + last->words / KEY_WORDS == c->keys;
        if (side_by_side && last->at + last->words == at) {
            last->words += KEY_WORDS;
            return;
        }
    }
    add_field(w, c, at, KEY_WORDS);
}

typedef uint32_t number_function(const struct record *r, size_t index, float x);

/* Returns the bucket of the number x in the bucketized feature f. A missing number has a bucket of its own, after
 * the others. */
static uint32_t bucket_of(const struct record *r, size_t f, float x)
{
    size_t n = r->schema->features[f].cfg->bucketize;
    return (uint32_t)(isnan(x) ? n : fit_bucket(r->fit->borders[f], n - 1, x));
}

/* Transforms x for dense column k, and returns the result's bits. */
static uint32_t transform_of(const struct record *r, size_t k, float x)
{
    uint32_t bits;
    x = fit_transform(&r->fit->columns[k], x);
    memcpy(&bits, &x, sizeof bits);
    return bits;
}

/* Sets results[v] = function(index, value v of the page's column). */
ALWAYS_INLINE void map_numbers(const struct store_writer *w, const struct page *p, size_t column,
                               number_function *function, size_t index, uint32_t *restrict results)
{
    const struct record *r = w->store->record;
    const struct column c = p->columns[column];
    if (!page_is_in_writer(p)) {
        for (size_t v = 0; v < c.n_values; v++) results[v] = function(r, index, c.numbers[v]);
        return;
    }
    const uint32_t tag = (uint32_t)column + 1, salt = (uint32_t)hash_mix(tag);
    struct cached *cache = w->cache;
    for (size_t v = 0; v < c.n_values; v++) {
        const float x = c.numbers[v * c.stride];
        uint32_t bits;
        memcpy(&bits, &x, sizeof bits);
        struct cached *e = &cache[(bits ^ salt) * UINT64_C(0x9e3779b97f4a7c15) >> (64 - CACHE_BITS)];
        if (UNLIKELY(e->column != tag || e->number != bits)) *e = (struct cached){tag, bits, function(r, index, x)};
        results[v] = e->result;
    }
}

/* Adds a dictionary-encoded column to w->fields, the list of columns to copy into the stored rows. `values` has the
 * transformed value for each dictionary code, and is copied from in place of the column's own dictionary. */
static void add_mapped_field(struct store_writer *w, const struct column *c, const void *values, size_t at,
                             size_t words)
{
    struct column mapped = *c;
    mapped.words = values;
    mapped.stride = 1;
    add_field(w, &mapped, at, words);
}

/* Lists the columns that give one key for each row: the ids that are no lists, and the group. The
 * values of a bucketized number become the keys of their buckets. */
static void list_key_fields(struct store_writer *w, const struct page *p)
{
    const struct record *r = w->store->record;
    uint64_t *keys = w->keys;
    uint32_t buckets[PAGE_ROWS];
    for (size_t id = 0; id < r->schema->n_ids; id++) {
        size_t f = r->schema->plan->ids[id], column = layout_column(p->layout, f);
        const struct column *c = &p->columns[column];
        if (r->schema->features[f].multi) continue;
        if (!r->bucket_keys[id]) {
            add_key_field(w, c, r->id_word[id]);
            continue;
        }
        map_numbers(w, p, column, bucket_of, f, buckets);
        for (size_t v = 0; v < c->n_values; v++) keys[v] = r->bucket_keys[id][buckets[v]];
        add_mapped_field(w, c, keys, r->id_word[id], KEY_WORDS);
        keys += c->n_values;
    }
    if (r->group < r->row) add_key_field(w, &p->columns[p->layout->group], r->group);
}

/* Transforms the distinct vectors of a feature, whose `width` dense columns begin at k, and writes them to `vectors`
 * one after another. */
static void transform_vectors(const struct store_writer *w, const struct column *columns, size_t k, size_t width,
                              uint32_t *vectors)
{
    const size_t n = columns->n_values;
    for (size_t j = 0; j < width; j++)
        fit_transform_many(&w->store->record->fit->columns[k + j], columns[j].numbers, n, w->by_column + j * n);
    page_vectors_transpose(w->by_column, width, n, vectors);
}

static void list_word_fields(struct store_writer *w, const struct page *p)
{
    const struct record *r = w->store->record;
    uint32_t *words = w->words;
    _Static_assert((uint32_t)SET_NONE == (uint32_t)ONE_HOT_NONE, "an unknown level is none");
    for (size_t o = 0; o < r->schema->n_one_hot; o++) {
        const struct column *c = &p->columns[p->layout->levels + o];
        for (size_t v = 0; v < c->n_values; v++) words[v] = key_set_find(&r->level_keys[o], c->keys[v * c->stride]);
        add_mapped_field(w, c, words, r->levels + o, 1);
        words += c->n_values;
    }
    for (size_t k = 0, width; k < r->schema->n_dense; k += width) {
        const struct column *c = &p->columns[p->layout->numbers + k];
        width = page_vectors_width(c, r->schema->n_dense - k);
        if (width > 1)
            transform_vectors(w, c, k, width, words);
        else if (page_is_in_writer(p))
            map_numbers(w, p, p->layout->numbers + k, transform_of, k, words);
        else
            fit_transform_many(&r->fit->columns[k], c->numbers, c->n_values, words);
        add_mapped_field(w, c, words, r->dense + k, width);
        words += width * c->n_values;
    }
    /* Labels, weights and durations are in the same order in a page and in a stored row. */
    for (size_t k = 0; k < r->group - r->labels; k++)
        add_field(w, &p->columns[p->layout->labels + k], r->labels + k, 1);
}

/* ---- copying values to records ---- */

struct tile {
    const struct page *page;
    const uint32_t *rows; /* [n] the tile's rows, as indices into the page */
    uint32_t *const *records;
    size_t n;
};

ALWAYS_INLINE void copy_cells(const struct tile *tile, const struct field *f, size_t words, size_t code_bytes)
{
    /* The tile is copied into a local, so that the compiler knows that writes to the rows cannot change it. */
    const struct tile t = *tile;
    const struct column c = {
        .words = f->column.words, .codes = f->column.codes, .code_bytes = code_bytes, .stride = f->column.stride};
    const size_t at = f->at;
#pragma GCC unroll 4
    for (size_t i = 0; i < t.n; i++)
        memcpy(t.records[i] + at, c.words + words * column_code(&c, t.rows[i]), words * sizeof(uint32_t));
}

/* Copies one column's values into the stored rows of a tile. Each width of values and of dictionary codes gets a
 * loop of its own. */
ALWAYS_INLINE void copy_field(const struct tile *t, const struct field *f, size_t words)
{
    switch (f->column.code_bytes) {
    case 0:
        copy_cells(t, f, words, 0);
        break;
    case 1:
        copy_cells(t, f, words, 1);
        break;
    case 2:
        copy_cells(t, f, words, 2);
        break;
    default:
        copy_cells(t, f, words, 4);
        break;
    }
}

static void copy_adjacent_keys(const struct tile *t, const struct field *f)
{
    for (size_t i = 0; i < t->n; i++)
        memcpy(t->records[i] + f->at, f->column.keys + t->rows[i] * f->column.stride, f->words * sizeof(uint32_t));
}

ALWAYS_INLINE void copy_items(const struct column *column, size_t words, size_t first, size_t n, uint32_t *to)
{
    const struct column c = *column;
    for (size_t i = 0; i < n; i++)
        memcpy(to + words * i, c.words + words * column_code(&c, first + i), words * sizeof *to);
}

/* Replaces the n numbers of list feature f in a stored row by the keys of their buckets. */
static void bucketize_items(const struct record *r, size_t f, size_t n, uint32_t *items)
{
    const uint64_t *keys = r->bucket_keys[r->schema->features[f].place];
    for (uint32_t *at = items; at < items + KEY_WORDS * n; at += KEY_WORDS) {
        uint64_t item;
        memcpy(&item, at, sizeof item);
        memcpy(at, &keys[bucket_of(r, f, number_list_number(item))], sizeof item);
    }
}

static void copy_lists(const struct record *r, const struct tile *t)
{
    const struct layout *l = t->page->layout;
    for (size_t i = 0; i < t->n; i++) t->records[i][r->bounds] = (uint32_t)r->lists;
    for (size_t m = 0; m < r->schema->plan->n_multi; m++) {
        const struct column *items = &t->page->columns[l->items + m];
        const struct column *weights = &t->page->columns[l->item_weights + m];
        const uint32_t *starts = page_starts(t->page, m);
        const size_t f = r->schema->plan->multi[m];
        const bool has_numbers = number_list_is(r->schema->features[f].cfg);
        for (size_t i = 0; i < t->n; i++) {
            uint32_t *record = t->records[i], *bound = record + r->bounds + m;
            uint32_t first = starts[t->rows[i]], n = starts[t->rows[i] + 1] - first;
            copy_items(items, KEY_WORDS, first, n, record + bound[0]);
            if (has_numbers) bucketize_items(r, f, n, record + bound[0]);
            bound[1] = bound[0] + KEY_WORDS * n;
            if (!weights->n) continue;
            copy_items(weights, 1, first, n, record + bound[1]);
            bound[1] += n;
        }
    }
}

static void copy_tile(const struct store_writer *w, const struct page_slice *s, uint32_t *const *records, size_t first)
{
    const struct record *r = w->store->record;
    const struct tile t = {s->page, s->rows + first, records + first, s->n - first < TILE ? s->n - first : TILE};
    /* The memory of the next tile of rows is prefetched a little with each column. */
    size_t line = 0, n_lines = first + TILE < s->n ? TILE * r->lists / LINE_WORDS : 0;
    for (size_t k = 0; k < w->n_fields; k++) {
        for (size_t end = line + w->fields[k].words * TILE / LINE_WORDS; line < end && line < n_lines; line++)
            PREFETCH(t.records[TILE] + line * LINE_WORDS);
        if (w->fields[k].words > KEY_WORDS && w->fields[k].column.code_bytes)
            copy_cells(&t, &w->fields[k], w->fields[k].words, w->fields[k].column.code_bytes);
        else if (w->fields[k].words > KEY_WORDS)
            copy_adjacent_keys(&t, &w->fields[k]);
        else if (w->fields[k].words == KEY_WORDS)
            copy_field(&t, &w->fields[k], KEY_WORDS);
        else
            copy_field(&t, &w->fields[k], 1);
    }
    for (size_t i = 0; i < t.n; i++) {
        uint64_t number = s->first_row + s->offsets[first + i];
        memcpy(t.records[i] + r->row, &number, sizeof number);
        uint32_t *weights = r->weights < r->durations ? t.records[i] + r->weights : NULL;
        const float factor =
            row_labels_finish(r->schema->settings, r->fit, t.records[i] + r->labels, weights, r->negative_weight);
        if (r->factor < r->bounds) memcpy(t.records[i] + r->factor, &factor, sizeof factor);
    }
    if (r->bounds < r->lists) copy_lists(r, &t);
}

enum status store_make_records(struct store_writer *w, const struct page_slice *rows, uint32_t **records,
                               struct error *err)
{
    struct store *s = w->store;
    if (!place_rows(s, rows, records) || !reserve_fields(w, rows->page))
        return mem_error(err, "rows in memory", s->n * s->record->lists * sizeof(uint32_t));
    list_key_fields(w, rows->page);
    list_word_fields(w, rows->page);
    for (size_t first = 0; first < rows->n; first += TILE) copy_tile(w, rows, records, first);
    return s->record->uses ? label_uses_apply(s->record, rows, records, err) : ST_OK;
}

enum status store_add(void *writer, const struct page_slice *rows, struct error *err)
{
    struct store_writer *w = writer;
    TRY(store_make_records(w, rows, w->store->rows + w->next, err));
    w->next += rows->n;
    return ST_OK;
}
