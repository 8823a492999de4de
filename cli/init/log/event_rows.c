/* Fills a table of events from the files. One consumer (data/raw/row_block.h) numbers the values of each column, so
 * they get their codes in the order of the files on any number of threads. */
#include <malloc.h>

#include "cli/init/guess_impl.h"
#include "cli/init/log/event_table.h"
#include "cli/init/times/times.h"
#include "common/base/containers/array.h"
#include "common/base/containers/key_set_copy.h"
#include "common/base/hash.h"
#include "common/base/os/control_group.h"
#include "common/base/parallel.h"
#include "data/feature/values/values.h"

/* A sample has at most about so many rows and cells, which take some 300 MB. */
static const double MOST_ROWS = 2e6, MOST_CELLS = 2e7;

/* Looking up a batch of keys at once hides the misses of the cache. */
enum { BATCH = 256, FIRST_TEXTS = 16 * EVENT_TEXTS };

/* The output buffers (streams) of a block of parsed rows (data/raw/row_block.h): whether each row is sampled, the
 * item keys, the users outside the sample, and from FIRST_COLUMN on the cells of each column. Each stream has its
 * own consumer. */
enum { CHOICES, ITEMS, UNSAMPLED, FIRST_COLUMN };
/* Whether a row is in the sample of the log. Rows are usually sampled by their user. BY_NUMBER is for a row without
 * a user: its row number decides later, since the parsing threads do not know that number. */
enum choice { LEFT_OUT, SAMPLED, BY_NUMBER };

struct reading {
    struct event_table *t;
    const struct event_column *user, *item; /* the id columns; NULL while the first rows are read */
    double share;                           /* the fraction of the users that are kept */
    struct values_screen screen;            /* words such as NULL are no values, as in training */
    size_t n_codes[EVENT_COLUMNS];
    /* Which columns are not loaded; copied from the table of events, whose cache lines other threads write. */
    bool is_idle[EVENT_COLUMNS];
};

/* ---- cells ---- */

/* Returns the key of an id. Its spellings, such as 4 and 4.0, have one key, as they have in training. */
static uint64_t key_of(const struct guess *g, struct text text, bool *has_spellings)
{
    char room[VALUES_ID];
    if (values_digits(text, &(int64_t){0})) return hash_id(text.s, text.n);
    struct text id = values_id_by(&g->data.values, text, room);
    if (id.s != text.s || id.n != text.n) *has_spellings = true;
    return hash_id(id.s, id.n);
}

uint64_t event_table_key(const struct event_table *t, struct text text)
{
    return key_of(t->g, text, &(bool){false});
}

static double number_of(const struct event_table *t, const struct event_column *c, struct text text)
{
    const struct values_cfg *cfg = &t->g->data.values;
    struct value v;
    double x;
    bool is_read = c->is_clock ? values_time(cfg, text, &x) == VALUES_OK
                               : values_number(cfg, text, &v) == VALUES_OK && value_number(&v, &x);
    return is_read ? x : (double)NAN;
}

/* ---- the readers ---- */

static bool is_sampled(const struct reading *r, uint64_t key)
{
    return (double)hash_mix(key) <= r->share * 0x1p64;
}

/* Reads the text and the key of the row's id. Returns false if the row has no value in this column. */
static bool read_id(const struct reading *r, const struct event_column *c, const struct raw_row *row, struct text *text,
                    uint64_t *key)
{
    const struct raw_field *f = &row->fields[c - r->t->columns];
    *text = raw_field_first(f);
    if (!f->n || !values_screen_present(&r->screen, false, text)) return false;
    *key = event_table_key(r->t, *text);
    return true;
}

/* Decides whether the row is sampled. Returns false if the row is skipped. */
static bool choose(const struct reading *r, const struct raw_row *row, struct row_block *b, uint8_t *choice)
{
    const struct event_table *t = r->t;
    struct text text;
    uint64_t user = 0, item = 0;
    const bool has_item = read_id(r, r->item, row, &text, &item);
    const bool has_user = read_id(r, r->user, row, &text, &user);
    if (has_user && key_set_find(&t->skipped_users, user) != SET_NONE) return false;
    if (has_item && key_set_find(&t->skipped_items, item) != SET_NONE) return false;
    if (has_item && r->share < 1) row_put(b, ITEMS, &item, sizeof item);
    *choice = !has_user ? BY_NUMBER : is_sampled(r, user) ? SAMPLED : LEFT_OUT;
    if (*choice == LEFT_OUT && text.n < LONGEST_USER) {
        row_put(b, UNSAMPLED, &user, sizeof user);
        row_put_text(b, UNSAMPLED, text);
    }
    return true;
}

static enum status put_row(void *reading, const struct raw_row *row, struct row_block *b, UNUSED struct error *err)
{
    const struct reading *r = reading;
    const struct event_table *t = r->t;
    const bool chooses = r->share < 1 || t->skipped_users.n || t->skipped_items.n;
    uint8_t choice = SAMPLED;
    if (r->user && chooses && !choose(r, row, b, &choice)) return ST_OK;
    row_put(b, CHOICES, &choice, 1);
    b->n_rows++;
    for (size_t i = 0; choice != LEFT_OUT && i < t->n_columns; i++)
        if (!r->is_idle[i]) row_put_field(b, FIRST_COLUMN + i, &row->fields[i]);
    return ST_OK;
}

/* ---- the consumers ---- */

static bool is_kept(const struct reading *r, const struct row_block *b, size_t row)
{
    const char choice = b->streams[CHOICES].text[row];
    return choice == SAMPLED || (choice == BY_NUMBER && is_sampled(r, b->first_row + row));
}

struct cells {
    size_t n, rows[BATCH];
    uint64_t keys[BATCH];
    struct text texts[BATCH];
};

static bool add_cells(struct event_table *t, struct event_column *c, struct cells *cells)
{
    uint32_t codes[BATCH];
    size_t n_known = c->keys.n;
    if (!key_set_add_all(&c->keys, cells->keys, cells->n, codes) ||
        !ARRAY_RESERVE(c->values, c->values_capacity, c->keys.n))
        return false;
    for (size_t i = 0; i < cells->n; i++) PREFETCH(&c->values[codes[i]]);
    for (size_t i = 0; i < cells->n; i++) {
        const uint32_t code = c->codes[cells->rows[i]] = codes[i];
        struct event_value *v = &c->values[code];
        if (code == n_known) {
            *v = (struct event_value){.number = number_of(t, c, cells->texts[i])};
            if (code < FIRST_TEXTS) c->first_texts[code] = guess_keep(t->g, cells->texts[i]);
            if (code < EVENT_TEXTS) v->text = c->first_texts[code];
            n_known++;
        }
        if (++v->rows == EVENT_TEXT_ROWS && !v->text) v->text = guess_keep(t->g, cells->texts[i]);
    }
    c->present += cells->n;
    cells->n = 0;
    return true;
}

static bool add_column(struct reading *r, size_t column, const struct row_block *b)
{
    const struct guess *g = r->t->g;
    struct event_column *c = &r->t->columns[column];
    const char *at = b->streams[FIRST_COLUMN + column].text;
    size_t n = r->n_codes[column];
    struct cells cells = {0};
    if (!c->first_texts && !ARRAY_RESIZE(c->first_texts, FIRST_TEXTS)) return false;
    if (!ARRAY_RESERVE(c->codes, c->codes_capacity, n + b->n_rows)) return false;
    for (size_t row = 0; row < b->n_rows; row++) {
        if (b->streams[CHOICES].text[row] == LEFT_OUT) continue;
        struct text *text = &cells.texts[cells.n];
        const bool has_text = row_get_first(&at, text);
        if (!is_kept(r, b, row)) continue;
        cells.rows[cells.n] = n;
        c->codes[n++] = NO_VALUE;
        if (!has_text || !values_screen_present(&r->screen, false, text)) continue;
        cells.keys[cells.n++] = key_of(g, *text, &c->has_spellings);
        if (cells.n == BATCH && !add_cells(r->t, c, &cells)) return false;
    }
    r->n_codes[column] = n;
    return add_cells(r->t, c, &cells);
}

static bool add_keys(struct key_set *set, const uint64_t *keys, size_t n)
{
    uint32_t codes[BATCH];
    for (size_t i = 0; i < n; i += BATCH)
        if (!key_set_add_all(set, keys + i, n - i < BATCH ? n - i : BATCH, codes)) return false;
    return true;
}

/* Finds the users with the most rows among those that are not sampled. Users are hashed into slots, and each slot
 * keeps its most frequent one by the Boyer-Moore majority vote. False when memory is short. */
static bool count_unsampled(struct event_table *t, const struct buffer *users)
{
    if (!t->unsampled) t->unsampled = mem_zeroed(UNSAMPLED_USERS, sizeof *t->unsampled);
    if (!t->unsampled) return false;
    for (const char *at = users->text; at < users->text + users->n;) {
        uint64_t key;
        row_get(&at, &key, sizeof key);
        const struct text text = row_get_text(&at);
        struct unsampled_user *u = &t->unsampled[key % UNSAMPLED_USERS];
        if (u->key != key && u->lead) {
            u->lead--;
            continue;
        }
        if (u->key != key) {
            *u = (struct unsampled_user){.key = key};
            memcpy(u->text, text.s, text.n);
        }
        u->lead++;
        u->rows++;
    }
    return true;
}

static bool take_block(void *reading, size_t stream, const struct row_block *b)
{
    struct reading *r = reading;
    const struct buffer *s = &b->streams[stream];
    size_t n_kept = 0;
    if (!s->n) return true;
    if (stream >= FIRST_COLUMN) return add_column(r, stream - FIRST_COLUMN, b);
    if (stream == UNSAMPLED) return count_unsampled(r->t, s);
    if (stream == ITEMS) return add_keys(&r->t->items, (const void *)s->text, s->n / sizeof(uint64_t));
    for (size_t row = 0; row < b->n_rows; row++) n_kept += is_kept(r, b, row);
    r->t->n_rows += n_kept;
    if (r->user) r->t->all_rows += b->n_rows;
    return true;
}

/* ---- readings ---- */

static void restore_order(struct event_table *t)
{
    for (size_t i = 0; i < t->n_rows; i++) t->order[i] = (uint32_t)i;
    t->groups.by = NULL;
}

static enum status read_rows(struct reading r, struct row_sample sample, struct error *err)
{
    struct event_table *t = r.t;
    const size_t n_streams = FIRST_COLUMN + t->n_columns;
    const char *names[EVENT_COLUMNS];
    struct data_cfg data = t->g->data;
    data.n_joins = 0;
    for (size_t i = 0; i < t->n_columns; i++) {
        names[i] = t->columns[i].column->name;
        r.is_idle[i] = t->columns[i].is_idle;
    }
    sample.columns = names;
    sample.n_columns = t->n_columns;
    sample.consumers = (struct row_consumers){n_streams, n_streams, usable_cores(), put_row, take_block};
    sample.arg = &r;
    values_screen_init(&r.screen, &data.values, &data.train.missing);
    event_table_empty(t);
    TRY(times_sample(t->g, &data, &sample, NULL, err));
    /* Returns freed memory to the system: the table of events is the peak of memory, and its large arrays cannot
     * reuse the freed blocks. */
    malloc_trim(0);

    size_t n = t->n_rows + 2;
    t->order = mem_array(n, sizeof *t->order);
    t->marks = mem_array(2 * n, sizeof *t->marks);
    t->groups.start = mem_array(n, sizeof *t->groups.start);
    t->groups.rows = mem_array(n, sizeof *t->groups.rows);
    if (!t->order || !t->marks || !t->groups.start || !t->groups.rows)
        return mem_error(err, "rows of the log", n * sizeof *t->order);
    restore_order(t);
    return ST_OK;
}

static double most_rows(const struct event_table *t)
{
    double n = 0;
    for (size_t i = 0; i < t->n_columns; i++) n += !t->columns[i].is_idle;
    return fmin(MOST_ROWS, MOST_CELLS / n);
}

enum status event_table_read_head(struct event_table *t, uint64_t rows, struct error *err)
{
    rows = (uint64_t)fmin((double)rows, most_rows(t));
    return read_rows((struct reading){t, .share = 1}, (struct row_sample){rows, .takes_first_rows = true}, err);
}

static double share_of_users(const struct event_table *t, const struct event_column *user)
{
    /* The least number of users to sample, or a log of very few users would leave none. */
    enum { FEWEST_USERS = 20 };
    return fmax(most_rows(t) / t->g->rows, FEWEST_USERS / (double)user->keys.n);
}

/* Sets t->items to the keys of the item's column, for a table that has all rows. */
static enum status copy_items(struct event_table *t, const struct event_column *item, struct error *err)
{
    key_set_close(&t->items);
    return key_set_copy(&t->items, &item->keys, item->keys.n) ? ST_OK : guess_no_memory(err);
}

enum status event_table_read_users(struct event_table *t, const struct event_column *user,
                                   const struct event_column *item, struct error *err)
{
    const struct reading r = {t, user, item, .share = share_of_users(t, user)};
    TRY(read_rows(r, (struct row_sample){.most_rows = ROW_SAMPLE_ALL}, err));
    return r.share < 1 ? ST_OK : copy_items(t, item, err);
}

/* ---- skipping rows in memory ---- */

/* Sets t->marks for the rows whose value in column c has one of these keys. */
static void mark_rows(struct event_table *t, const struct event_column *c, const struct key_set *keys)
{
    uint32_t *is_among = t->marks + t->n_rows;
    if (!keys->n) return;
    for (size_t k = 0; k < c->keys.n; k++) is_among[k] = key_set_find(keys, c->keys.keys[k]) != SET_NONE;
    for (size_t row = 0; row < t->n_rows; row++)
        if (c->codes[row] != NO_VALUE) t->marks[row] |= is_among[c->codes[row]];
}

/* Whether the rows marked in t->marks can be removed from column c without reading the files again. A column stores
 * its values as codes, but must also know the texts of the first EVENT_TEXTS distinct values. Removing rows may make
 * other values the first ones, and this checks that c->first_texts has their texts too. */
static bool knows_texts(const struct event_table *t, const struct event_column *c)
{
    bool is_met[FIRST_TEXTS] = {false};
    if (c->has_spellings) return false;
    if (c->keys.n <= FIRST_TEXTS) return true;
    for (size_t row = 0, n = 0; row < t->n_rows && n < EVENT_TEXTS; row++) {
        const uint32_t code = c->codes[row];
        if (t->marks[row] || code == NO_VALUE) continue;
        if (code >= FIRST_TEXTS) return false;
        n += !is_met[code];
        is_met[code] = true;
    }
    return true;
}

/* Removes the rows in t->marks from the column, and numbers the remaining values again. Returns how many remain.
 * old_code[k] becomes the former code of value k. */
static uint32_t renumber(const struct event_table *t, struct event_column *c, uint32_t *new_code, uint32_t *old_code)
{
    uint32_t n_values = 0, *to = c->codes;
    memset(new_code, 0xff, c->keys.n * sizeof *new_code);
    for (size_t row = 0; row < t->n_rows; row++) {
        const uint32_t code = c->codes[row];
        if (code == NO_VALUE) {
            if (!t->marks[row]) *to++ = NO_VALUE;
        } else if (t->marks[row]) {
            c->values[code].rows--;
            c->present--;
        } else {
            if (new_code[code] == NO_VALUE) old_code[new_code[code] = n_values++] = code;
            *to++ = new_code[code];
        }
    }
    return n_values;
}

static bool keep_values(struct event_column *c, const uint32_t *old_code, size_t n)
{
    struct event_value *values = mem_array(n, sizeof *values);
    if (!values) return false;
    for (size_t k = 0; k < n; k++) {
        values[k] = c->values[old_code[k]];
        if (values[k].rows < EVENT_TEXT_ROWS) values[k].text = k < EVENT_TEXTS ? c->first_texts[old_code[k]] : NULL;
    }
    mem_free(c->values);
    c->values = values;
    c->values_capacity = n;
    uint64_t *keys = mem_array(n, sizeof *keys);
    if (!keys) return false;
    for (size_t k = 0; k < n; k++) keys[k] = c->keys.keys[old_code[k]];
    key_set_clear(&c->keys);
    const bool is_done = add_keys(&c->keys, keys, n);
    mem_free(keys);
    return is_done;
}

static enum status skip_in_column(void *table, UNUSED size_t thread, size_t i, struct error *err)
{
    struct event_table *t = table;
    struct event_column *c = &t->columns[i];
    if (!c->keys.n) return ST_OK;
    uint32_t *codes = mem_array(2 * c->keys.n, sizeof *codes);
    const bool is_done = codes && keep_values(c, codes, renumber(t, c, codes + c->keys.n, codes));
    mem_free(codes);
    return is_done ? ST_OK : guess_no_memory(err);
}

enum status event_table_skip(struct event_table *t, const struct event_column *user, const struct event_column *item,
                             struct error *err)
{
    bool has_all = t->n_rows == t->all_rows && share_of_users(t, user) >= 1;
    memset(t->marks, 0, t->n_rows * sizeof *t->marks);
    mark_rows(t, user, &t->skipped_users);
    mark_rows(t, item, &t->skipped_items);
    for (size_t i = 0; has_all && i < t->n_columns; i++) has_all = knows_texts(t, &t->columns[i]);
    if (!has_all) return event_table_read_users(t, user, item, err);
    TRY(parallel_for(guess_threads(t->n_rows), t->n_columns, skip_in_column, t, err));
    for (size_t row = 0; row < t->n_rows; row++) t->all_rows -= t->marks[row];
    t->n_rows = t->all_rows;
    restore_order(t);
    return copy_items(t, item, err);
}
