#include "cli/init/log/event_table.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/times/times.h"
#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "data/feature/values/values.h"

/* A sample has at most about so many rows and cells, which take some 300 MB. */
static const double MOST_ROWS = 2e6, MOST_CELLS = 2e7;

/* ---- columns ---- */

/* From 1980 to 2040. */
static bool is_plausible_time(double number)
{
    double seconds;
    return values_time_of_number(number, &seconds) == VALUES_OK &&
           seconds >= 315532800.0 && seconds < 2208988800.0;
}

static bool is_clock(const struct guess_profile *p)
{
    uint64_t values = p->values - p->tokens, times = 0;
    for (size_t i = 0; i < TIME_OTHER; i++) times += p->times[i];
    if (times && guess_few(values - times, values)) return true;
    /* The profile counts neither fractions of seconds nor units below a millisecond. */
    return guess_is_number(p) && is_plausible_time(p->usual_low) &&
           is_plausible_time(p->usual_high) && p->usual_high < 10 * p->usual_low;
}

struct event_column *event_table_find(struct event_table *t, const struct guess_column *c)
{
    for (size_t i = 0; i < t->n_columns; i++)
        if (t->columns[i].column == c) return &t->columns[i];
    return NULL;
}

void event_table_add(struct event_table *t, struct guess_column *c)
{
    if (t->n_columns == EVENT_COLUMNS || c->is_time_part || event_table_find(t, c))
        return;
    t->columns[t->n_columns++] =
        (struct event_column){.column = c, .is_clock = is_clock(c->profile)};
}

static void drop_rows(struct event_table *t)
{
    for (struct event_column *c = t->columns; c < t->columns + t->n_columns; c++) {
        mem_free(c->codes);
        mem_free(c->values);
        key_set_close(&c->keys);
        *c = (struct event_column){.column = c->column,
                                   .is_clock = c->is_clock,
                                   .is_idle = c->is_idle,
                                   .is_position = c->is_position};
    }
    mem_free(t->order);
    mem_free(t->marks);
    mem_free(t->groups.start);
    mem_free(t->groups.rows);
    t->order = t->marks = NULL;
    t->groups = (struct event_groups){0};
    t->n_rows = 0;
    t->all_rows = 0;
    key_set_close(&t->items);
    mem_free(t->unsampled);
    t->unsampled = NULL;
}

void event_table_close(struct event_table *t)
{
    drop_rows(t);
    key_set_close(&t->skipped_users);
    key_set_close(&t->skipped_items);
}

/* ---- cells ---- */

/* Sets the cell's trimmed text. Words such as NULL are no values, as in training. */
static bool has_value(const struct event_table *t, const struct raw_field *f,
                      struct text *text)
{
    if (!f->n) return false;
    *text = f->v[0];
    return values_present(&t->g->data.values, &t->g->data.train.missing, false, text);
}

/* Spellings of one id, such as 4 and 4.0, have one key, as they have in training. */
uint64_t event_table_key(const struct event_table *t, struct text text)
{
    char room[VALUES_ID];
    struct text id = values_id_by(&t->g->data.values, text, room);
    return hash_id(id.s, id.n);
}

static double number_of(const struct event_table *t, const struct event_column *c,
                        struct text text)
{
    const struct values_cfg *cfg = &t->g->data.values;
    struct value v;
    double x;
    bool is_read =
        c->is_clock ? values_time(cfg, text, &x) == VALUES_OK
                    : values_number(cfg, text, &v) == VALUES_OK && value_number(&v, &x);
    return is_read ? x : (double)NAN;
}

static enum status add_cell(struct event_table *t, struct event_column *c,
                            const struct raw_field *f, struct error *err)
{
    TRY(ARRAY_NEED(c->codes, c->codes_capacity, t->n_rows + 1, "rows of the log", err));
    c->codes[t->n_rows] = NO_VALUE;
    struct text text;
    if (!has_value(t, f, &text)) return ST_OK;
    size_t n_known = c->keys.n;
    uint32_t code = key_set_add(&c->keys, event_table_key(t, text));
    if (code == SET_NONE) return mem_error(err, "values of the log", n_known);
    if (code == n_known) {
        TRY(ARRAY_NEED(c->values, c->values_capacity, n_known + 1, "values of the log",
                       err));
        c->values[code] = (struct event_value){.number = number_of(t, c, text)};
    }
    struct event_value *v = &c->values[code];
    v->rows++;
    if (v->rows == (code < EVENT_TEXTS ? 1 : EVENT_TEXT_ROWS))
        v->text = guess_print(t->g, "%.*s", (int)text.n, text.s);
    c->codes[t->n_rows] = code;
    c->present++;
    return ST_OK;
}

/* ---- reading ---- */

static enum status add_row(void *arg, const struct raw_row *row, struct error *err)
{
    struct event_table *t = arg;
    for (size_t i = 0; i < t->n_columns; i++)
        if (!t->columns[i].is_idle)
            TRY(add_cell(t, &t->columns[i], &row->fields[i], err));
    t->n_rows++;
    return ST_OK;
}

static enum status read_rows(struct event_table *t, struct row_sample sample,
                             struct error *err)
{
    const char *names[EVENT_COLUMNS];
    struct data_cfg data = t->g->data;
    data.n_joins = 0;
    for (size_t i = 0; i < t->n_columns; i++) names[i] = t->columns[i].column->name;
    sample.columns = names;
    sample.n_columns = t->n_columns;
    drop_rows(t);
    TRY(times_sample(t->g, &data, &sample, NULL, err));

    size_t n = t->n_rows + 2;
    t->order = mem_array(n, sizeof *t->order);
    t->marks = mem_array(2 * n, sizeof *t->marks);
    t->groups.start = mem_array(n, sizeof *t->groups.start);
    t->groups.rows = mem_array(n, sizeof *t->groups.rows);
    if (!t->order || !t->marks || !t->groups.start || !t->groups.rows)
        return mem_error(err, "rows of the log", n * sizeof *t->order);
    for (size_t i = 0; i < t->n_rows; i++) t->order[i] = (uint32_t)i;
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
    return read_rows(
        t,
        (struct row_sample){rows, .visit = add_row, .arg = t, .takes_first_rows = true},
        err);
}

struct user_sampler {
    struct event_table *t;
    const struct event_column *user, *item;
    double share; /* of the users that are kept */
};

static enum status count_unsampled(struct event_table *t, uint64_t key, struct text text,
                                   struct error *err)
{
    if (text.n >= LONGEST_USER) return ST_OK;
    if (!t->unsampled) t->unsampled = mem_zeroed(UNSAMPLED_USERS, sizeof *t->unsampled);
    if (!t->unsampled) return guess_no_memory(err);
    struct unsampled_user *u = &t->unsampled[key % UNSAMPLED_USERS];
    if (u->key != key && u->lead) {
        u->lead--;
        return ST_OK;
    }
    if (u->key != key) {
        *u = (struct unsampled_user){.key = key};
        memcpy(u->text, text.s, text.n);
    }
    u->lead++;
    u->rows++;
    return ST_OK;
}

static enum status sample_row(void *arg, const struct raw_row *row, struct error *err)
{
    const struct user_sampler *s = arg;
    struct event_table *t = s->t;
    struct text user = {0}, item = {0};
    bool has_user = has_value(t, &row->fields[s->user - t->columns], &user);
    uint64_t key = has_user ? event_table_key(t, user) : t->all_rows;
    if (key_set_find(&t->skipped_users, key) != SET_NONE) return ST_OK;
    if (has_value(t, &row->fields[s->item - t->columns], &item)) {
        uint64_t item_key = event_table_key(t, item);
        if (key_set_find(&t->skipped_items, item_key) != SET_NONE) return ST_OK;
        if (key_set_add(&t->items, item_key) == SET_NONE)
            return mem_error(err, "items of the log", t->items.n);
    }
    t->all_rows++;
    if ((double)hash_mix(key) <= s->share * 0x1p64) return add_row(t, row, err);
    return has_user ? count_unsampled(t, key, user, err) : ST_OK;
}

enum status event_table_read_users(struct event_table *t, const struct event_column *user,
                                   const struct event_column *item, struct error *err)
{
    /* A log of very few users would otherwise leave none. */
    enum { FEWEST_USERS = 20 };
    double share = fmax(most_rows(t) / t->g->rows, FEWEST_USERS / (double)user->keys.n);
    struct user_sampler s = {t, user, item, share};
    return read_rows(
        t,
        (struct row_sample){.most_rows = ROW_SAMPLE_ALL, .visit = sample_row, .arg = &s},
        err);
}

enum status event_table_merge(struct event_table *t, struct event_column *c,
                              const uint32_t *into, struct error *err)
{
    struct key_set kept = {0};
    uint32_t *new_code = t->marks + t->n_rows;
    for (uint32_t k = 0; k < c->keys.n; k++) {
        assert(into[k] == NO_VALUE || into[into[k]] == into[k]);
        if (into[k] != k) continue;
        new_code[k] = key_set_add(&kept, c->keys.keys[k]);
        if (new_code[k] == SET_NONE) {
            key_set_close(&kept);
            return guess_no_memory(err);
        }
        c->values[new_code[k]] = c->values[k];
        c->values[new_code[k]].rows = 0;
    }
    key_set_close(&c->keys);
    c->keys = kept;
    c->present = 0;
    for (uint32_t *code = c->codes; code < c->codes + t->n_rows; code++) {
        if (*code != NO_VALUE) *code = into[*code];
        if (*code == NO_VALUE) continue;
        *code = new_code[*code];
        c->values[*code].rows++;
        c->present++;
    }
    t->groups.by = NULL;
    return ST_OK;
}

/* ---- order and groups ---- */

struct timed_row {
    double time;
    uint32_t row;
};

static int by_time(const void *a, const void *b)
{
    const struct timed_row *x = a, *y = b;
    if (x->time != y->time) return x->time < y->time ? -1 : 1;
    return (x->row > y->row) - (x->row < y->row);
}

enum status event_table_sort(struct event_table *t, const struct event_column *time,
                             struct error *err)
{
    if (!time) return ST_OK;
    struct timed_row *rows = mem_array(t->n_rows + 1, sizeof *rows);
    if (!rows) return mem_error(err, "rows of the log", t->n_rows * sizeof *rows);
    for (size_t i = 0; i < t->n_rows; i++)
        rows[i] = (struct timed_row){fmax(event_number(time, i), -(double)INFINITY),
                                     (uint32_t)i};
    qsort(rows, t->n_rows, sizeof *rows, by_time);
    for (size_t i = 0; i < t->n_rows; i++) t->order[i] = rows[i].row;
    t->groups.by = NULL;
    mem_free(rows);
    return ST_OK;
}

const struct event_groups *event_table_group(struct event_table *t,
                                             const struct event_column *by)
{
    struct event_groups *groups = &t->groups;
    if (groups->by == by) return groups;
    groups->by = by;
    groups->n = by->keys.n;
    /* start[k + 1] begins as the start of group k, and moves to its end as the rows are placed. */
    groups->start[0] = groups->start[1] = 0;
    for (size_t k = 0; k < groups->n; k++)
        groups->start[k + 2] = groups->start[k + 1] + (uint32_t)by->values[k].rows;
    for (size_t i = 0; i < t->n_rows; i++) {
        uint32_t row = t->order[i], code = by->codes[row];
        if (code != NO_VALUE) groups->rows[groups->start[code + 1]++] = row;
    }
    return groups;
}
