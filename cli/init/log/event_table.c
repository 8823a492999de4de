#include "cli/init/log/event_table.h"

#include <assert.h>

#include "cli/init/guess_impl.h"
#include "data/feature/values/values.h"

/* ---- columns ---- */

/* Whether the number may be a Unix time from 1980 to 2040. */
static bool is_plausible_time(double number)
{
    double seconds;
    return values_time_of_number(number, &seconds) == VALUES_OK && seconds >= 315532800.0 && seconds < 2208988800.0;
}

static bool is_clock(const struct guess_profile *p)
{
    uint64_t values = p->values - p->tokens, times = 0;
    for (size_t i = 0; i < TIME_OTHER; i++) times += p->times[i];
    if (times && guess_few(values - times, values)) return true;
    /* The column's statistics do not recognise Unix times with fractions of seconds, or in units below a
     * millisecond. So a numeric column also counts as times if its usual range consists of plausible ones. */
    return guess_is_number(p) && is_plausible_time(p->usual_low) && is_plausible_time(p->usual_high) &&
           p->usual_high < 10 * p->usual_low;
}

struct event_column *event_table_find(struct event_table *t, const struct guess_column *c)
{
    for (size_t i = 0; i < t->n_columns; i++)
        if (t->columns[i].column == c) return &t->columns[i];
    return NULL;
}

void event_table_add(struct event_table *t, struct guess_column *c)
{
    if (t->n_columns == EVENT_COLUMNS || c->is_time_part || event_table_find(t, c)) return;
    t->columns[t->n_columns++] = (struct event_column){.column = c, .is_clock = is_clock(c->profile)};
}

void event_table_empty(struct event_table *t)
{
    for (struct event_column *c = t->columns; c < t->columns + t->n_columns; c++) {
        mem_free(c->codes);
        mem_free(c->values);
        mem_free(c->first_texts);
        key_set_close(&c->keys);
        *c = (struct event_column){
            .column = c->column, .is_clock = c->is_clock, .is_idle = c->is_idle, .is_position = c->is_position};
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
    event_table_empty(t);
    key_set_close(&t->skipped_users);
    key_set_close(&t->skipped_items);
}

enum status event_table_merge(struct event_table *t, struct event_column *c, const uint32_t *into, struct error *err)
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

static double time_of(const struct event_column *time, size_t row)
{
    const double x = event_number(time, row);
    return isnan(x) ? -(double)INFINITY : x;
}

enum status event_table_sort(struct event_table *t, const struct event_column *time, struct error *err)
{
    if (!time) return ST_OK;
    t->groups.by = NULL;
    size_t n = 0;
    for (; n < t->n_rows && (!n || time_of(time, n - 1) <= time_of(time, n)); n++) t->order[n] = (uint32_t)n;
    if (n == t->n_rows) return ST_OK;
    struct tally_value *rows = mem_array(t->n_rows, sizeof *rows);
    if (!rows) return mem_error(err, "rows of the log", t->n_rows * sizeof *rows);
    for (size_t i = 0; i < t->n_rows; i++) rows[i] = (struct tally_value){time_of(time, i), i};
    const enum status st = guess_sort(rows, t->n_rows, err);
    for (size_t i = 0; i < t->n_rows; i++) t->order[i] = (uint32_t)rows[i].n;
    mem_free(rows);
    return st;
}

const struct event_groups *event_table_group(struct event_table *t, const struct event_column *by)
{
    struct event_groups *groups = &t->groups;
    if (groups->by == by) return groups;
    groups->by = by;
    groups->n = by->keys.n;
    /* start[k + 1] begins as the start of group k, and moves to its end as the rows are placed. */
    groups->start[0] = groups->start[1] = 0;
    for (size_t k = 0; k < groups->n; k++) groups->start[k + 2] = groups->start[k + 1] + (uint32_t)by->values[k].rows;
    for (size_t i = 0; i < t->n_rows; i++) {
        uint32_t row = t->order[i], code = by->codes[row];
        if (code != NO_VALUE) groups->rows[groups->start[code + 1]++] = row;
    }
    return groups;
}
