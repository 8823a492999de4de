/* Items often share a column's value, such as their category, so each distinct text is kept once. */
#include "data/prepared/retrieval/catalogue.h"

#include <assert.h>
#include <math.h>

#include "common/base/containers/array.h"
#include "common/base/smaller.h"
#include "common/base/text/raw_text.h"
#include "data/prepared/rows/packed.h"
#include "data/upgrade/retrieval.h"

#define WHAT "the catalogue"

enum { FORMAT = 3 };
static const uint32_t TEXT_MISSING = UINT32_MAX;

struct item {
    uint64_t count, step;
};
static const uint64_t NO_ROW_YET = UINT64_MAX; /* the catalogue_step() of an item without rows */

struct catalogue {
    struct arena arena; /* owns the names */
    const char **columns;
    size_t n_columns;
    struct text_set ids, texts;
    struct item *items;
    double *times; /* [ids.n] the time of the row that each item's column values come from */
    /* [ids.n, n_columns] The index in `texts` of each item's value in each column, or TEXT_MISSING. The first
     * column, the id, is missing unless the files spell the id in another way. */
    uint32_t *cells;
    size_t max_items, max_times, max_cells;
    struct latest_rows latest;
    struct key_set erased;
    struct catalogue *unlisted;       /* the items that a side table no longer lists, the oldest first; or NULL */
    struct catalogue *rests[N_RESTS]; /* catalogues of the rows that are not trained on; both set, or both NULL */
    double eval_time;                 /* the time of data.eval's first row; INFINITY without data.eval */
};

enum status catalogue_create(const char *const *columns, size_t n, struct catalogue **out, struct error *err)
{
    assert(n > 0);
    struct catalogue *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, WHAT, sizeof *c);
    c->n_columns = n;
    c->eval_time = INFINITY;
    ARENA_ARRAY(&c->arena, c->columns, n);
    for (size_t k = 0; c->columns && k < n; k++) c->columns[k] = arena_strdup(&c->arena, columns[k]);
    enum status st = arena_status(&c->arena, WHAT, err);
    if (st == ST_OK)
        *out = c;
    else
        catalogue_destroy(c);
    return st;
}

void catalogue_destroy(struct catalogue *c)
{
    if (!c) return;
    text_set_close(&c->ids);
    text_set_close(&c->texts);
    catalogue_drop_rests(c);
    catalogue_destroy(c->unlisted);
    latest_rows_close(&c->latest);
    key_set_close(&c->erased);
    mem_free(c->items);
    mem_free(c->times);
    mem_free(c->cells);
    arena_close(&c->arena);
    mem_free(c);
}

/* ---- reading ---- */

size_t catalogue_size(const struct catalogue *c)
{
    return c->ids.n;
}

const char *const *catalogue_columns(const struct catalogue *c, size_t *n)
{
    *n = c->n_columns;
    return c->columns;
}

size_t catalogue_column(const struct catalogue *c, const char *name)
{
    for (size_t k = 0; k < c->n_columns; k++)
        if (!strcmp(c->columns[k], name)) return k;
    return SIZE_MAX;
}

uint32_t catalogue_find(const struct catalogue *c, struct text id)
{
    return text_set_find(&c->ids, id);
}

struct text catalogue_id(const struct catalogue *c, size_t place)
{
    return text_set_get(&c->ids, place);
}

struct text catalogue_cell(const struct catalogue *c, size_t place, size_t column)
{
    uint32_t code = c->cells[place * c->n_columns + column];
    if (code == TEXT_MISSING && !column) return catalogue_id(c, place);
    if (code == TEXT_MISSING) return (struct text){NULL, 0};
    const struct text cell = text_set_get(&c->texts, code);
    return cell.n ? cell : (struct text){"", 0};
}

uint64_t catalogue_count(const struct catalogue *c, size_t place)
{
    return c->items[place].count;
}

double catalogue_time(const struct catalogue *c, size_t place)
{
    return c->times[place];
}

bool catalogue_has_rows(const struct catalogue *c, size_t place)
{
    return c->items[place].step != NO_ROW_YET;
}

uint64_t catalogue_step(const struct catalogue *c, size_t place)
{
    return catalogue_has_rows(c, place) ? c->items[place].step : 0;
}

double catalogue_last_time(const struct catalogue *c)
{
    double last = -(double)INFINITY;
    for (size_t i = 0; c && i < catalogue_size(c); i++) last = fmax(last, c->times[i]);
    return last;
}

double catalogue_split_time(const struct catalogue *c)
{
    if (catalogue_last_time(c) >= c->eval_time) return NAN;
    return isfinite(c->eval_time) ? c->eval_time : (double)NAN;
}

const struct latest_rows *catalogue_view_latest(const struct catalogue *c)
{
    return &c->latest;
}

const struct key_set *catalogue_erased(const struct catalogue *c)
{
    return &c->erased;
}

/* ---- changing ---- */

enum status catalogue_add_erased(struct catalogue *c, uint64_t mark, struct error *err)
{
    if (key_set_add(&c->erased, mark) != SET_NONE) return ST_OK;
    return mem_error(err, WHAT, c->erased.n * sizeof mark);
}

struct latest_rows *catalogue_latest(struct catalogue *c)
{
    return &c->latest;
}

struct catalogue *catalogue_rest(const struct catalogue *c, enum rest_kind kind)
{
    return c->rests[kind];
}

enum status catalogue_make_rests(struct catalogue *c, struct error *err)
{
    enum status st = ST_OK;
    for (size_t k = 0; st == ST_OK && k < N_RESTS; k++)
        if (!c->rests[k]) st = catalogue_create(c->columns, c->n_columns, &c->rests[k], err);
    if (st != ST_OK) catalogue_drop_rests(c);
    return st;
}

void catalogue_drop_rests(struct catalogue *c)
{
    for (size_t k = 0; k < N_RESTS; k++) {
        catalogue_destroy(c->rests[k]);
        c->rests[k] = NULL;
    }
    c->eval_time = INFINITY;
}

void catalogue_set_eval_time(struct catalogue *c, double time)
{
    c->eval_time = time;
}

enum status catalogue_add(struct catalogue *c, struct text id, uint32_t *place, struct error *err)
{
    assert(id.n > 0);
    size_t n = c->ids.n;
    TRY(ARRAY_NEED(c->items, c->max_items, n + 1, WHAT, err));
    TRY(ARRAY_NEED(c->times, c->max_times, n + 1, WHAT, err));
    TRY(ARRAY_NEED(c->cells, c->max_cells, (n + 1) * c->n_columns, WHAT, err));
    *place = text_set_add(&c->ids, id);
    if (*place == SET_NONE) return mem_error(err, WHAT, c->ids.n_bytes);
    if (*place < n) return ST_OK;
    c->items[n] = (struct item){0};
    c->times[n] = -INFINITY;
    for (size_t k = 0; k < c->n_columns; k++) c->cells[n * c->n_columns + k] = TEXT_MISSING;
    return ST_OK;
}

enum status catalogue_list(struct catalogue *c, struct text id, uint32_t *place, struct error *err)
{
    size_t n = catalogue_size(c);
    TRY(catalogue_add(c, id, place, err));
    if (*place == n) c->items[n].step = NO_ROW_YET;
    return ST_OK;
}

void catalogue_add_count(struct catalogue *c, size_t place, uint64_t n)
{
    c->items[place].count += n;
}

void catalogue_subtract_count(struct catalogue *c, size_t place, uint64_t n)
{
    assert(n <= c->items[place].count);
    c->items[place].count -= n;
}

bool catalogue_take_time(struct catalogue *c, size_t place, double time)
{
    if (time < c->times[place]) return false;
    c->times[place] = time;
    return true;
}

void catalogue_limit_time(struct catalogue *c, double time)
{
    for (size_t i = 0; i < catalogue_size(c); i++) c->times[i] = fmin(c->times[i], time);
    latest_rows_limit_time(&c->latest, time);
}

enum status catalogue_set_cell(struct catalogue *c, size_t place, size_t column, struct text cell, struct error *err)
{
    assert(column < c->n_columns);
    if (!column && raw_text_equal(cell, catalogue_id(c, place))) cell.s = NULL;
    uint32_t code = cell.s ? text_set_add(&c->texts, cell) : TEXT_MISSING;
    if (cell.s && code == SET_NONE) return mem_error(err, WHAT, c->texts.n_bytes);
    c->cells[place * c->n_columns + column] = code;
    return ST_OK;
}

struct merging {
    struct catalogue *to;
    const struct catalogue *from;
    struct catalogue_merging how;
    catalogue_leaves *leaves; /* NULL, or a callback that picks the items of `from` to ignore */
    void *arg;
    size_t *columns;  /* [to->n_columns] each one's column in `from`, or SIZE_MAX */
    uint32_t *places; /* for each item of `from`: its index in `to`, or SET_NONE */
    struct arena arena;
};

/* Merges item i of `from` into `to`. An id keeps the spelling with which it came first. */
static enum status merge_item(struct merging *m, size_t i, struct error *err)
{
    struct catalogue *to = m->to;
    const struct catalogue *from = m->from;
    uint32_t place = catalogue_find(to, catalogue_id(from, i));
    if (place == SET_NONE && !m->how.adds_items) return ST_OK;
    if (place == SET_NONE) {
        TRY(catalogue_add(to, catalogue_id(from, i), &place, err));
        TRY(catalogue_set_cell(to, place, 0, catalogue_cell(from, i, 0), err));
    }
    m->places[i] = place;
    to->items[place].count += from->items[i].count;
    to->items[place].step = m->how.keeps_steps ? from->items[i].step : m->how.step;
    if (!catalogue_take_time(to, place, from->times[i])) return ST_OK;
    for (size_t k = 1; k < to->n_columns; k++)
        if (m->columns[k] != SIZE_MAX)
            TRY(catalogue_set_cell(to, place, k, catalogue_cell(from, i, m->columns[k]), err));
    return ST_OK;
}

static enum status merge_all(struct merging *m, struct error *err)
{
    const struct catalogue *from = m->from;
    ARENA_ARRAY(&m->arena, m->columns, m->to->n_columns);
    ARENA_WITH(mem_array, &m->arena, m->places, catalogue_size(from));
    TRY(arena_status(&m->arena, WHAT, err));
    for (size_t k = 0; k < m->to->n_columns; k++) m->columns[k] = catalogue_column(from, m->to->columns[k]);
    for (size_t i = 0; i < catalogue_size(from); i++) {
        m->places[i] = SET_NONE;
        if (!m->leaves || !m->leaves(m->arg, from, i)) TRY(merge_item(m, i, err));
    }
    for (size_t i = 0; i < from->erased.n; i++) TRY(catalogue_add_erased(m->to, from->erased.keys[i], err));
    for (size_t i = 0; i < from->latest.n; i++) {
        struct latest_entry entry = from->latest.v[i];
        entry.place = m->places[entry.place];
        if (entry.place != SET_NONE) TRY(latest_rows_add(&m->to->latest, entry, err));
    }
    for (size_t i = 0; i < from->latest.users.n; i++) {
        struct user_entry entry = from->latest.users.v[i];
        entry.place = m->places[entry.place];
        if (entry.place != SET_NONE) TRY(latest_users_add(&m->to->latest.users, entry, err));
    }
    return ST_OK;
}

static enum status merge_except(struct catalogue *to, const struct catalogue *from, struct catalogue_merging how,
                                catalogue_leaves *leaves, void *arg, struct error *err)
{
    struct merging m = {.to = to, .from = from, .how = how, .leaves = leaves, .arg = arg};
    enum status st = merge_all(&m, err);
    latest_rows_sort(&to->latest);
    arena_close(&m.arena);
    return st;
}

static enum status add_unlisted(struct catalogue *c, const struct catalogue *from, catalogue_leaves *ignores, void *arg,
                                struct error *err)
{
    const struct catalogue_merging how = {.adds_items = true, .keeps_steps = true};
    if (!c->unlisted) TRY(catalogue_create(c->columns, 1, &c->unlisted, err));
    TRY(merge_except(c->unlisted, from, how, ignores, arg, err));
    key_set_clear(&c->unlisted->erased);
    return ST_OK;
}

enum status catalogue_merge(struct catalogue *to, const struct catalogue *from, struct catalogue_merging how,
                            struct error *err)
{
    if (from->unlisted) TRY(add_unlisted(to, from->unlisted, NULL, NULL, err));
    return merge_except(to, from, how, NULL, NULL, err);
}

/* Merges `rest`, a catalogue of rows that training left out, into `to`. A row that is among the latest positive rows
 * of both counts once. That happens because `rest` may share rows with an earlier training, or with the other such
 * catalogue. */
static enum status take_rest(struct catalogue *to, const struct catalogue *rest, struct error *err)
{
    struct latest_rows learnt = to->latest;
    to->latest = (struct latest_rows){0};
    enum status st = catalogue_merge(to, rest, (struct catalogue_merging){0}, err);
    if (st == ST_OK) st = latest_rows_unite(&to->latest, &learnt, err);
    latest_rows_close(&learnt);
    return st;
}

enum status catalogue_with_rests(const struct catalogue *c, enum rest_kind last, struct catalogue **out,
                                 struct error *err)
{
    const struct catalogue_merging whole = {.adds_items = true, .keeps_steps = true};
    struct catalogue *copy;
    TRY(catalogue_create(c->columns, c->n_columns, &copy, err));
    enum status st = catalogue_merge(copy, c, whole, err);
    for (size_t k = 0; st == ST_OK && k <= last && c->rests[k]; k++) st = take_rest(copy, c->rests[k], err);
    if (st == ST_OK)
        *out = copy;
    else
        catalogue_destroy(copy);
    return st;
}

/* Removes items by copying the others, which also frees the texts that no item has any more. */
static enum status remove_items(struct catalogue *c, catalogue_leaves *leaves, void *arg, struct error *err)
{
    size_t first = 0;
    while (first < catalogue_size(c) && !leaves(arg, c, first)) first++;
    bool has_dead_texts = c->texts.n > 2 * catalogue_size(c) * c->n_columns;
    if (first == catalogue_size(c) && !has_dead_texts) return ST_OK;
    struct catalogue *kept;
    TRY(catalogue_create(c->columns, c->n_columns, &kept, err));
    const struct catalogue_merging how = {.adds_items = true, .keeps_steps = true};
    enum status st = merge_except(kept, c, how, leaves, arg, err);
    if (st == ST_OK) {
        const struct catalogue old = *c;
        *c = *kept;
        *kept = old;
        c->eval_time = old.eval_time;
        c->unlisted = old.unlisted;
        kept->unlisted = NULL;
        memcpy(c->rests, old.rests, sizeof c->rests);
        memset(kept->rests, 0, sizeof kept->rests);
    }
    catalogue_destroy(kept);
    return st;
}

enum status catalogue_remove(struct catalogue *c, catalogue_leaves *leaves, void *arg, struct error *err)
{
    if (c->unlisted) TRY(remove_items(c->unlisted, leaves, arg, err));
    return remove_items(c, leaves, arg, err);
}

/* ---- erased users ---- */

static void drop_users(struct catalogue *c, const uint32_t *surplus, catalogue_user_leaves *leaves, void *arg)
{
    struct latest_users *users = &c->latest.users;
    size_t n = 0;
    for (size_t i = 0; i < users->n; i++) {
        const struct user_entry e = users->v[i];
        if (!leaves(arg, e.user)) {
            users->v[n++] = e;
            continue;
        }
        c->items[e.place].count -= smaller(c->items[e.place].count, surplus[i]);
        latest_rows_subtract(&c->latest, (struct latest_entry){e.time, e.place, surplus[i]});
    }
    users->n = users->n_sorted = n;
}

enum status catalogue_forget_users(struct catalogue *c, catalogue_user_leaves *leaves, void *arg, struct error *err)
{
    if (c->unlisted) TRY(catalogue_forget_users(c->unlisted, leaves, arg, err));
    for (size_t k = 0; k < N_RESTS && c->rests[k]; k++) TRY(catalogue_forget_users(c->rests[k], leaves, arg, err));
    uint32_t *surplus = mem_array(c->latest.users.n + 1, sizeof *surplus);
    if (!surplus) return mem_error(err, WHAT, c->latest.users.n * sizeof *surplus);
    enum status st = latest_users_surplus(&c->latest.users, surplus, err);
    if (st == ST_OK) drop_users(c, surplus, leaves, arg);
    mem_free(surplus);
    return st;
}

/* ---- items that may return ---- */

struct unlisting {
    catalogue_leaves *leaves;
    void *arg;
};

static bool needs_no_memory(void *unlisting, const struct catalogue *c, size_t place)
{
    const struct unlisting *u = unlisting;
    return !catalogue_count(c, place) || !u->leaves(u->arg, c, place);
}

static bool has_left_long_ago(UNUSED void *arg, const struct catalogue *unlisted, size_t place)
{
    return catalogue_size(unlisted) - place > CATALOGUE_UNLISTED;
}

enum status catalogue_unlist(struct catalogue *c, catalogue_leaves *leaves, void *arg, struct error *err)
{
    struct unlisting u = {leaves, arg};
    TRY(add_unlisted(c, c, needs_no_memory, &u, err));
    TRY(remove_items(c->unlisted, has_left_long_ago, NULL, err));
    return remove_items(c, leaves, arg, err);
}

static bool has_returned(void *listed, const struct catalogue *unlisted, size_t place)
{
    return catalogue_find(listed, catalogue_id(unlisted, place)) != SET_NONE;
}

enum status catalogue_relist(struct catalogue *c, bool all, struct error *err)
{
    const struct catalogue_merging how = {.adds_items = all, .keeps_steps = true};
    if (!c->unlisted) return ST_OK;
    TRY(merge_except(c, c->unlisted, how, NULL, NULL, err));
    return remove_items(c->unlisted, has_returned, c, err);
}

/* ---- as bytes ----
 *
 * FORMAT, the number of columns and their names, the number of items, struct item[items], the
 * lengths of all cells item by item (TEXT_MISSING for a missing one), and their texts. The
 * first cell is the id. Then come the items' times, the number of ids that are spelt in another
 * way and each as its place and its text, the latest rows, their users,
 * the number of erased items and their marks, the time of data.eval, the number of rests, and those.
 * The catalogue of the unlisted items follows if there are any. */

static void pack_spellings(const struct catalogue *c, struct buffer *out)
{
    uint64_t n = 0;
    for (size_t i = 0; i < catalogue_size(c); i++) n += c->cells[i * c->n_columns] != TEXT_MISSING;
    pack_u64(out, n);
    for (size_t i = 0; i < catalogue_size(c); i++) {
        if (c->cells[i * c->n_columns] == TEXT_MISSING) continue;
        const struct text spelling = catalogue_cell(c, i, 0);
        pack_u64(out, i);
        pack_text(out, spelling.s, spelling.n);
    }
}

static struct text packed_cell(const struct catalogue *c, size_t i)
{
    size_t place = i / c->n_columns, column = i % c->n_columns;
    return column ? catalogue_cell(c, place, column) : catalogue_id(c, place);
}

void catalogue_pack(const struct catalogue *c, struct buffer *out)
{
    assert(c->latest.n_sorted == c->latest.n);
    size_t n = catalogue_size(c), bytes = 0;
    pack_u64(out, FORMAT);
    pack_u64(out, c->n_columns);
    for (size_t k = 0; k < c->n_columns; k++) pack_string(out, c->columns[k]);
    pack_u64(out, n);
    pack(out, c->items, n * sizeof *c->items);
    uint32_t *lengths = pack_space(out, n * c->n_columns * sizeof *lengths);
    for (size_t i = 0; lengths && i < n * c->n_columns; i++) {
        const struct text cell = packed_cell(c, i);
        lengths[i] = cell.s ? (uint32_t)cell.n : TEXT_MISSING;
        bytes += cell.n;
    }
    pack_u64(out, bytes);
    char *to = pack_space(out, bytes);
    for (size_t i = 0; lengths && to && i < n * c->n_columns; i++) {
        const struct text cell = packed_cell(c, i);
        if (cell.s) to = mempcpy(to, cell.s, cell.n);
    }
    pack(out, c->times, n * sizeof *c->times);
    pack_spellings(c, out);
    pack_text(out, (const char *)c->latest.v, c->latest.n * sizeof *c->latest.v);
    const struct latest_users *users = &c->latest.users;
    pack_text(out, (const char *)users->v, users->n * sizeof *users->v);
    pack_u64(out, c->erased.n);
    pack(out, c->erased.keys, c->erased.n * sizeof *c->erased.keys);
    pack(out, &c->eval_time, sizeof c->eval_time);
    pack_u64(out, c->rests[0] ? N_RESTS : 0);
    for (size_t k = 0; k < N_RESTS && c->rests[k]; k++) catalogue_pack(c->rests[k], out);
    if (c->unlisted && catalogue_size(c->unlisted)) catalogue_pack(c->unlisted, out);
}

static enum status damaged(struct error *err)
{
    return error_set(err, ST_DATA, "the array '" CATALOGUE_ARRAY "' is damaged");
}

static enum status unpack_columns(struct unpacker *u, struct catalogue **out, struct error *err)
{
    uint64_t n = unpack_u64(u);
    if (!n || n > u->left / sizeof(uint64_t)) return damaged(err);
    const char **names = mem_array(n, sizeof *names);
    if (!names) return mem_error(err, WHAT, n * sizeof *names);
    for (size_t k = 0; k < n; k++) names[k] = unpack_string(u);
    enum status st = u->bad ? damaged(err) : catalogue_create(names, n, out, err);
    mem_free(names);
    return st;
}

/* Appends an unpacked item to the catalogue, and takes its column values from the front of *texts. */
static enum status unpack_item(struct catalogue *c, const uint32_t *lengths, struct text *texts, struct error *err)
{
    size_t expected = catalogue_size(c);
    uint32_t place = 0;
    for (size_t k = 0; k < c->n_columns; k++) {
        if (k && lengths[k] == TEXT_MISSING) continue;
        if (lengths[k] > texts->n || (!k && !lengths[k])) return damaged(err);
        const struct text cell = {texts->s, lengths[k]};
        *texts = (struct text){texts->s + cell.n, texts->n - cell.n};
        TRY(k ? catalogue_set_cell(c, place, k, cell, err) : catalogue_add(c, cell, &place, err));
        if (place != expected) return damaged(err);
    }
    return ST_OK;
}

static enum status unpack_items(struct unpacker *u, struct catalogue *c, struct error *err)
{
    uint64_t n = unpack_u64(u);
    const struct item *items = unpack(u, n, sizeof *items);
    const uint32_t *lengths = unpack(u, n, c->n_columns * sizeof *lengths);
    struct text texts = unpack_text(u);
    if (u->bad) return damaged(err);
    for (size_t i = 0; i < n; i++) {
        TRY(unpack_item(c, lengths + i * c->n_columns, &texts, err));
        c->items[i] = items[i];
    }
    return texts.n ? damaged(err) : ST_OK;
}

static enum status unpack_times(struct unpacker *u, struct catalogue *c, struct error *err)
{
    const double *times = unpack(u, catalogue_size(c), sizeof *times);
    if (u->bad) return damaged(err);
    for (size_t i = 0; i < catalogue_size(c); i++) {
        if (isnan(times[i])) return damaged(err);
        c->times[i] = times[i];
    }
    return ST_OK;
}

static enum status unpack_spellings(struct unpacker *u, struct catalogue *c, struct error *err)
{
    for (uint64_t n = unpack_u64(u); n > 0; n--) {
        uint64_t place = unpack_u64(u);
        const struct text spelling = unpack_text(u);
        if (u->bad || place >= catalogue_size(c) || !spelling.n) return damaged(err);
        TRY(catalogue_set_cell(c, place, 0, spelling, err));
    }
    return ST_OK;
}

static enum status unpack_latest(struct unpacker *u, struct catalogue *c, struct error *err)
{
    const struct text bytes = unpack_text(u);
    const struct latest_entry *entries = (const void *)bytes.s;
    if (u->bad || bytes.n % sizeof *entries) return damaged(err);
    for (size_t i = 0; i < bytes.n / sizeof *entries; i++) {
        if (entries[i].place >= catalogue_size(c)) return damaged(err);
        TRY(latest_rows_add(&c->latest, entries[i], err));
    }
    latest_rows_sort(&c->latest);
    return ST_OK;
}

static enum status unpack_users(struct unpacker *u, struct catalogue *c, struct error *err)
{
    const struct text bytes = unpack_text(u);
    const struct user_entry *entries = (const void *)bytes.s;
    if (u->bad || bytes.n % sizeof *entries) return damaged(err);
    for (size_t i = 0; i < bytes.n / sizeof *entries; i++) {
        const struct user_entry e = entries[i];
        if (e.place >= catalogue_size(c) || !e.rows || isnan(e.time)) return damaged(err);
        TRY(latest_users_add(&c->latest.users, e, err));
    }
    latest_users_sort(&c->latest.users);
    return ST_OK;
}

static enum status unpack_erased(struct unpacker *u, struct catalogue *c, struct error *err)
{
    uint64_t n = unpack_u64(u);
    const uint64_t *marks = unpack(u, n, sizeof *marks);
    if (u->bad) return damaged(err);
    for (size_t i = 0; i < n; i++) TRY(catalogue_add_erased(c, marks[i], err));
    return ST_OK;
}

/* Unpacks one catalogue, and gives in *n_rests how many catalogues of its unlearnt rows follow it. The caller
 * destroys *c also after a failure. */
static enum status unpack_one(struct unpacker *u, struct catalogue **c, uint64_t *n_rests, struct error *err)
{
    if (unpack_u64(u) != FORMAT) return damaged(err);
    TRY(unpack_columns(u, c, err));
    assert(*c);
    TRY(unpack_items(u, *c, err));
    TRY(unpack_times(u, *c, err));
    TRY(unpack_spellings(u, *c, err));
    TRY(unpack_latest(u, *c, err));
    TRY(unpack_users(u, *c, err));
    TRY(unpack_erased(u, *c, err));
    const double *eval_time = unpack(u, 1, sizeof *eval_time);
    if (!eval_time || isnan(*eval_time)) return damaged(err);
    (*c)->eval_time = *eval_time;
    *n_rests = unpack_u64(u);
    return !*n_rests || *n_rests == N_RESTS ? ST_OK : damaged(err);
}

enum status catalogue_unpack(struct text bytes, struct catalogue **out, struct error *err)
{
    struct buffer room = {0};
    struct catalogue *c = NULL;
    uint64_t n_rests = 0, n_nested = 0;
    enum status st = upgrade_catalogue(&bytes, &room, err);
    struct unpacker u = {bytes.s, bytes.n, false};
    if (st == ST_OK) st = unpack_one(&u, &c, &n_rests, err);
    for (size_t k = 0; st == ST_OK && !n_nested && k < n_rests; k++) st = unpack_one(&u, &c->rests[k], &n_nested, err);
    assert(st != ST_OK || c);
    if (st == ST_OK && !n_nested && u.left) st = unpack_one(&u, &c->unlisted, &n_nested, err);
    if (st == ST_OK && (n_nested || u.bad || u.left)) st = damaged(err);
    buffer_close(&room);
    if (st == ST_OK)
        *out = c;
    else
        catalogue_destroy(c);
    return st;
}
