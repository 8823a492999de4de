#include "serve/infer/rank/item_reader.h"

#include <assert.h>
#include <string.h>

#include "serve/infer/loaded_impl.h"

/* A text that repeats among a chunk of candidates is parsed only once. If a feature has few repeats in a chunk, as
 * an author's id does, the search for them does not pay, and is skipped for this many chunks. */
enum { PAUSE = 16 };

struct read_feature {
    size_t feature;
    size_t *columns, n_columns; /* the columns that the feature reads */
    size_t pause;               /* the chunks left for which the search for repeated texts is skipped */
};

struct item_reader {
    const struct mtps_model *model;
    struct read_feature *features;
    size_t n_features;
    size_t **rows; /* [n_joins][CHUNK_ROWS] each item's row in each side table; NULL: not read */
    const struct row_part *part;
    /* The number of the current items. */
    size_t n;
    struct text **texts; /* [n_columns][CHUNK_ROWS] the items' cells in the columns that their features read */
    struct text ids[CHUNK_ROWS];
    char digits[CHUNK_ROWS][VALUES_ID];
};

/* ---- the plan ---- */

/* Whether column `c` is determined by the item's id, which is the request's input number `input`. It is if it is
 * that input, or comes from a side table whose key is that input, directly or through other side tables. */
static bool follows_from(const struct loaded_column *c, size_t input)
{
    if (c->is_only_sent) return true; /* always missing here: items that send it go to the row parser */
    if (!c->join) return !c->counter && c->sent == input;
    for (size_t t = 0; t < c->join->n_chain; t++) {
        const struct loaded_join *table = c->join->chain[t];
        for (size_t k = 0; k < table->n_keys; k++)
            if (!table->keys[k].join && table->keys[k].sent != input) return false;
    }
    return true;
}

static bool is_readable(const struct roles *roles, const struct mtps_model *m)
{
    const struct row_part *part = &roles->parts[ROLE_ITEM];
    bool all = roles->item_input != SIZE_MAX && part->keeps_times;
    for (size_t i = 0; i < part->n_columns; i++)
        all &= follows_from(&m->inputs.columns[part->columns[i]], roles->item_input);
    return all;
}

/* Adds a feature with the columns that it reads. `is_read` is scratch for each feature and each column. */
static bool plan_feature(struct item_reader *r, struct arena *arena, size_t feature, bool *is_read)
{
    const struct mtps_model *m = r->model;
    size_t n_columns = m->schema->plan->n_columns, n = 0;
    struct read_feature *f = &r->features[r->n_features++];
    memset(is_read, 0, n_columns * sizeof *is_read);
    roles_choose_feature(m, feature, is_read + n_columns, is_read);
    for (size_t c = 0; c < n_columns; c++) n += is_read[c];
    *f = (struct read_feature){.feature = feature};
    f->columns = arena_take(arena, n + 1, sizeof *f->columns);
    for (size_t c = 0; f->columns && c < n_columns; c++)
        if (is_read[c]) f->columns[f->n_columns++] = c;
    return f->columns != NULL;
}

static void plan_columns(struct item_reader *r, struct arena *arena)
{
    for (size_t i = 0; i < r->part->n_columns; i++) {
        size_t column = r->part->columns[i];
        const struct loaded_join *join = r->model->inputs.columns[column].join;
        ARENA_ARRAY(arena, r->texts[column], CHUNK_ROWS);
        for (size_t t = 0; join && t < join->n_chain; t++)
            if (!r->rows[join->chain[t]->index]) ARENA_ARRAY(arena, r->rows[join->chain[t]->index], CHUNK_ROWS);
    }
}

enum status item_reader_create(struct roles *roles, const struct mtps_model *m, struct item_reader **out,
                               struct error *err)
{
    const struct row_part *part = &roles->parts[ROLE_ITEM];
    size_t n_features = m->schema->n_features, n_columns = m->schema->plan->n_columns;
    struct item_reader *r;
    bool *is_read;
    *out = NULL;
    if (!is_readable(roles, m)) return ST_OK;
    if (!ARENA_ARRAY(&roles->arena, r, 1)) return loaded_no_memory(err);
    r->model = m;
    r->part = part;
    ARENA_ARRAY(&roles->arena, r->features, n_features);
    ARENA_ARRAY(&roles->arena, r->rows, m->settings->data.n_joins);
    ARENA_ARRAY(&roles->arena, r->texts, n_columns);
    ARENA_ARRAY(&roles->arena, is_read, n_columns + n_features);
    TRY(arena_status(&roles->arena, "the plan for ranking", err));
    for (size_t i = 0; i < n_features; i++)
        if (part->features[i] && !plan_feature(r, &roles->arena, i, is_read)) break;
    plan_columns(r, &roles->arena);
    TRY(arena_status(&roles->arena, "the plan for ranking", err));
    *out = r;
    return ST_OK;
}

/* ---- texts ---- */

static bool read_ids(struct item_reader *r, const struct item_ids *ids)
{
    r->n = ids->n;
    for (size_t i = 0; i < ids->n; i++)
        if (ids->v[i]->kind == MTPS_TEXT) PREFETCH(ids->v[i]->u.text);
    for (size_t i = 0; i < ids->n; i++) {
        const struct mtps_value *id = ids->v[i];
        if (id->kind == MTPS_INTEGER) {
            const struct value number = {.kind = VALUE_INT, .i = id->u.integer};
            r->ids[i] = value_id_text(&number, r->digits[i]);
        } else if (id->kind == MTPS_TEXT && id->n > 0) {
            r->ids[i] = (struct text){id->u.text, id->n};
            if (values_may_compose(r->ids[i])) return false;
        } else if (id->kind == MTPS_MISSING) {
            r->ids[i] = (struct text){NULL, 0};
        } else {
            return false;
        }
    }
    return true;
}

/* Fills texts[r->n] with the items' cells in one column, as they are stored or were sent, and prefetches their
 * bytes. */
static void read_column(const struct item_reader *r, const struct loaded_column *c, struct text *texts)
{
    const size_t n = r->n, cell = c->cell;
    if (c->is_only_sent) {
        memset(texts, 0, n * sizeof *texts);
        return;
    }
    if (!c->join) {
        memcpy(texts, r->ids, n * sizeof *texts);
        return;
    }
    const struct side_table table = c->join->table;
    const size_t *rows = r->rows[c->join->index];
    for (size_t i = 0; i < n; i++) {
        texts[i] = side_table_cell(&table, rows[i], cell);
        PREFETCH(texts[i].s);
    }
}

/* ---- side tables ---- */

/* Mixes column k of a side table's key into each item's hash in hashes[r->n]. An item that lacks a value there gets
 * SIZE_MAX in keys[r->n]. */
static void hash_key_column(const struct item_reader *r, const struct loaded_join *join, size_t k, uint64_t *hashes,
                            size_t *keys)
{
    const struct loaded_column *c = &join->keys[k];
    struct text texts[CHUNK_ROWS];
    char digits[VALUES_ID];
    read_column(r, c, texts);
    for (size_t i = 0; i < r->n; i++)
        if (row_text_is_missing(c, &texts[i]))
            keys[i] = SIZE_MAX;
        else
            hashes[i] = side_table_hash_next(hashes[i], k, side_key(c->read.values, texts[i], digits));
}

/* Looks up the items' hashes among a side table's keys. Each of keys[r->n] that is not SIZE_MAX becomes the index of
 * the key found, or SIZE_MAX. */
static void find_keys(const struct item_reader *r, const struct lookup_keys *k, const uint64_t *hashes, size_t *keys)
{
    for (size_t i = 0; i < r->n; i++) {
        if (keys[i] == SIZE_MAX) continue;
        keys[i] = lookup_entry(hash_mix(hashes[i]), k->bits);
        PREFETCH(k->directory + keys[i]);
    }
    for (size_t i = 0; i < r->n; i++)
        if (keys[i] != SIZE_MAX) PREFETCH(k->keys + k->directory[keys[i]]);
    for (size_t i = 0; i < r->n; i++)
        if (keys[i] != SIZE_MAX) keys[i] = lookup_find_in(k, hashes[i], keys[i]);
}

static void find_rows(struct item_reader *r, const struct loaded_join *join, double time, struct valid_times *spans)
{
    const struct side_table *t = &join->table;
    size_t *rows = r->rows[join->index];
    assert(!t->is_narrow);
    uint64_t hashes[CHUNK_ROWS] = {0};
    memset(rows, 0, r->n * sizeof *rows);
    for (size_t c = 0; c < join->n_keys; c++) hash_key_column(r, join, c, hashes, rows);
    if (!t->newer) find_keys(r, &t->keys, hashes, rows);
    for (size_t i = 0; i < r->n; i++) {
        const struct side_match match = t->newer && rows[i] != SIZE_MAX ? side_table_find_hash(t, hashes[i], time)
                                                                        : side_table_match(t, rows[i], time);
        if (match.after > spans[i].after) spans[i].after = match.after;
        if (match.until < spans[i].until) spans[i].until = match.until;
        rows[i] = match.row;
        if (match.row >= t->n_rows) continue;
        PREFETCH((const uint64_t *)t->offsets + match.row * t->stride);
        PREFETCH((const uint64_t *)t->offsets + (match.row + 1) * t->stride);
    }
}

/* ---- texts that repeat ---- */

enum { SLOT_BITS = 8, SHORT_TEXT = 15 };
_Static_assert(CHUNK_ROWS <= UINT8_MAX, "a byte holds any item");
_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "masks keep the first bytes");

/* A short text in 16 bytes, so that two compare as two integers: its bytes, then zeros, and its length in the last
 * byte. */
struct packed_text {
    uint64_t low, high;
};

/* Packs a short text. It reads 16 bytes, because a loop over a few would mostly be mispredicted. */
static inline struct packed_text pack_text(struct text t)
{
    struct packed_text p;
    memcpy(&p.low, t.s, sizeof p.low);
    memcpy(&p.high, t.s + sizeof p.low, sizeof p.high);
    uint64_t mask = (UINT64_C(1) << t.n % 8 * 8) - 1, is_long = -(uint64_t)(t.n / 8);
    p.low &= mask | is_long;
    p.high = (p.high & mask & is_long) | (uint64_t)t.n << 56;
    return p;
}

/* Finds items whose cell in a column of this side table repeats an earlier item's, so that it is parsed only once.
 * same[i] becomes the index of that earlier item, or else i. It may overlook a repeat, as each slot of its hash
 * table remembers only the latest cell. */
static void find_repeats(const struct side_table *table, const struct text *cells, size_t n, uint8_t *same)
{
    /* pack_text() reads beyond a cell's end, so it is safe only within the table's own bytes, short of their end. */
    const uintptr_t first = (uintptr_t)table->bytes;
    const size_t n_safe = table->n_bytes > SHORT_TEXT ? table->n_bytes - SHORT_TEXT : 0;
    uint8_t slots[1 << SLOT_BITS] = {0}; /* a hash table of item indices plus 1 */
    struct packed_text packed[CHUNK_ROWS + 1];
    packed[0] = (struct packed_text){0, UINT64_MAX}; /* a sentinel that equals no text */
    for (size_t i = 0; i < n; i++) {
        const struct text cell = cells[i];
        same[i] = (uint8_t)i;
        if (!cell.s || cell.n > SHORT_TEXT || (uintptr_t)cell.s - first >= n_safe) continue;
        const struct packed_text p = packed[i + 1] = pack_text(cell);
        uint8_t *slot = &slots[hash_mix(p.low + p.high) >> (64 - SLOT_BITS)];
        bool repeats = ((packed[*slot].low ^ p.low) | (packed[*slot].high ^ p.high)) == 0;
        *slot = repeats ? *slot : (uint8_t)(i + 1);
        same[i] = (uint8_t)(*slot - 1);
    }
}

static inline bool repeat_keys(struct chunk_ids *ids, size_t earlier)
{
    size_t first = ids->off[earlier], end = ids->off[earlier + 1];
    if (ids->n + end - first > ids->max && !chunk_ids_room(ids, end - first)) return false;
    for (size_t i = first; i < end; i++) ids->keys[ids->n++] = ids->keys[i];
    return true;
}

/* ---- features ---- */

static inline bool compute_feature(struct item_reader *r, const struct read_feature *f, size_t item,
                                   struct row_parser *parser, struct chunk *to)
{
    struct error ignored;
    for (size_t k = 0; k < f->n_columns; k++) {
        const struct loaded_column *c = &r->model->inputs.columns[f->columns[k]];
        struct text *t = &r->texts[f->columns[k]][item];
        bool is_there = !row_text_is_missing(c, t);
        parser->fields[f->columns[k]] = (struct raw_field){.v = t, .n = is_there};
    }
    return row_parser_add_feature(parser, f->feature, item, to, &ignored) == ST_OK;
}

static bool fill_feature(struct item_reader *r, struct read_feature *f, struct row_parser *parser, struct chunk *to)
{
    const struct schema_feature *feature = &r->model->schema->features[f->feature];
    const struct loaded_column *c = &r->model->inputs.columns[f->columns[0]];
    struct chunk_ids *ids = feature->kind == FEATURE_ID ? &to->ids[feature->place] : NULL;
    bool may_repeat = ids && !ids->weighted && f->n_columns == 1 && c->join;
    bool searches = may_repeat && f->pause == 0;
    uint8_t same[CHUNK_ROWS];
    size_t n_repeats = 0;
    if (searches) find_repeats(&c->join->table, r->texts[f->columns[0]], r->n, same);
    for (size_t i = 0; i < r->n; i++) {
        bool repeats = searches && same[i] < i;
        if (ids) ids->off[i] = (uint32_t)ids->n;
        bool ok = repeats ? repeat_keys(ids, same[i]) : compute_feature(r, f, i, parser, to);
        if (!ok) return false;
        n_repeats += repeats;
    }
    if (f->pause > 0) f->pause--;
    if (searches && n_repeats < r->n / 4) f->pause = PAUSE;
    return true;
}

bool item_reader_fill(struct item_reader *r, struct row_parser *parser, const struct item_ids *ids, struct chunk *to,
                      struct valid_times *spans)
{
    const struct mtps_model *m = r->model;
    if (!read_ids(r, ids)) return false;
    for (size_t i = 0; i < r->n; i++) spans[i] = (struct valid_times){-(double)INFINITY, INFINITY};
    for (size_t j = 0; j < m->settings->data.n_joins; j++)
        if (r->rows[j]) find_rows(r, &m->inputs.joins[j], ids->time, spans);
    for (size_t i = 0; i < r->part->n_columns; i++) {
        size_t column = r->part->columns[i];
        read_column(r, &m->inputs.columns[column], r->texts[column]);
    }
    chunk_fill_blank(to, r->n);
    for (size_t i = 0; i < r->n_features; i++) {
        if (fill_feature(r, &r->features[i], parser, to)) continue;
        chunk_empty(to);
        return false;
    }
    return true;
}
