/* Finds the values of the user's and the item's columns that stand for no one user or item: the id
 * of all guests, a bot, "(not set)". Being frequent is never enough for an item, which may be a
 * bestseller, and seldom for a user, who may be a wholesaler. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/log/log_reading.h"
#include "common/base/log.h"

enum {
    FEWEST_IDS = 30, /* fewer do not show what is usual */
    MOST_FALSE = 50, /* ids that a draft lists for each column */
    OUTSIZED = 4,    /* times the rows of the next user */
    MANY_ROWS = 100
};

struct busy_id {
    const char *text;
    uint64_t key;
    double rows;
    uint32_t code; /* NO_VALUE for a user outside the sample */
    enum id_look look;
};

/* The frequent values of a column. */
struct census {
    struct log_reading *l;
    const struct event_column *c;
    bool of_users;
    double rows;       /* that were counted */
    struct busy_id *v; /* the most frequent first */
    size_t n;
    size_t n_outsized; /* the first so many are far ahead of all others */
    double most_plain; /* the rows of the first of those others that looks like any id */
};

/* ---- counting ---- */

static int by_rows(const void *a, const void *b)
{
    const struct busy_id *x = a, *y = b;
    if (x->rows != y->rows) return x->rows > y->rows ? -1 : 1;
    return (x->key > y->key) - (x->key < y->key);
}

/* The rows of the id at this place, or a bound for the rare ids that the census lacks. */
static double rows_at(const struct census *s, size_t place)
{
    return place < s->n ? s->v[place].rows : EVENT_TEXT_ROWS;
}

static bool has_weight(const struct census *s, const struct busy_id *id)
{
    return id->rows >= MANY_ROWS && id->rows >= 0.005 * s->rows;
}

static void find_gap(struct census *s)
{
    for (size_t i = 0; s->of_users && i < s->n && i < s->c->keys.n / FEWEST_IDS; i++)
        if (has_weight(s, &s->v[i]) && s->v[i].rows >= OUTSIZED * rows_at(s, i + 1))
            s->n_outsized = i + 1;
    size_t plain = s->n_outsized;
    while (plain < s->n && s->v[plain].look != ID_PLAIN) plain++;
    s->most_plain = rows_at(s, plain);
}

static void add_id(struct census *s, const char *text, uint64_t key, uint64_t rows,
                   uint32_t code)
{
    if (text && rows >= EVENT_TEXT_ROWS)
        s->v[s->n++] = (struct busy_id){text, key, (double)rows, code,
                                        id_look_of(text, s->of_users)};
}

/* The caller frees s->v. */
static enum status take_census(struct log_reading *l, const struct event_column *c,
                               bool of_users, struct census *s, struct error *err)
{
    const struct event_table *t = &l->table;
    bool has_all = of_users && t->unsampled;
    *s = (struct census){.l = l,
                         .c = c,
                         .of_users = of_users,
                         .rows = (double)(has_all ? t->all_rows : t->n_rows)};
    s->v = mem_array(c->present / EVENT_TEXT_ROWS + UNSAMPLED_USERS, sizeof *s->v);
    if (!s->v) return guess_no_memory(err);
    for (uint32_t k = 0; k < c->keys.n; k++)
        add_id(s, c->values[k].text, c->keys.keys[k], c->values[k].rows, k);
    for (size_t i = 0; has_all && i < UNSAMPLED_USERS; i++)
        add_id(s, t->unsampled[i].text, t->unsampled[i].key, t->unsampled[i].rows,
               NO_VALUE);
    qsort(s->v, s->n, sizeof *s->v, by_rows);
    find_gap(s);
    return ST_OK;
}

/* ---- by the text ---- */

/* Whether other ids have nearby numbers of the same sign, as when a numbering begins at 0. */
static bool is_in_numbering(const struct event_column *c, const char *text)
{
    enum { NEARBY = 100, FEWEST_NEIGHBOURS = 3 };
    double number = strtod(text, NULL);
    size_t n = 0;
    for (size_t k = 0; k < c->keys.n; k++) {
        double x = c->values[k].number;
        n += x != number && fabs(x - number) <= NEARBY && (x < 0) == (number < 0);
    }
    return n >= FEWEST_NEIGHBOURS;
}

static bool is_placeholder(const struct census *s, const struct busy_id *id)
{
    if (id->look == ID_PLACEHOLDER) return true;
    if (id->look == ID_PLAIN || s->c->keys.n < FEWEST_IDS) return false;
    if (id->look == ID_SUSPECT_WORD)
        return has_weight(s, id) && id->rows >= OUTSIZED * rows_at(s, s->c->keys.n / 10);
    if (!is_in_numbering(s->c, id->text)) return id->rows >= 0.005 * s->rows;
    /* Items are often numbered by their popularity. */
    return id->rows >= (s->of_users ? OUTSIZED : 2 * OUTSIZED) * s->most_plain;
}

enum status log_hide_guests(struct log_reading *l, struct event_column *c,
                            struct error *err)
{
    struct census s;
    uint32_t *map = l->table.marks;
    TRY(take_census(l, c, true, &s, err));
    for (uint32_t k = 0; k < c->keys.n; k++) map[k] = k;
    bool has_guests = false;
    for (const struct busy_id *id = s.v; id < s.v + s.n; id++) {
        assert(id->code != NO_VALUE);
        if (!is_placeholder(&s, id)) continue;
        map[id->code] = NO_VALUE;
        has_guests = true;
    }
    mem_free(s.v);
    return has_guests ? event_table_merge(&l->table, c, map, err) : ST_OK;
}

/* ---- by what a user does ---- */

struct activity {
    double items;
    double pace; /* the distinct times on a day with events; a basket has one */
};

static struct activity activity_of(struct log_reading *l, uint32_t user)
{
    struct activity a = {0};
    if (user == NO_VALUE) return a;
    const struct event_groups *users = event_table_group(&l->table, l->user.c);
    double before = -(double)INFINITY, moments = 0, days = 0;
    memset(l->table.marks, 0, l->item.c->keys.n * sizeof *l->table.marks);
    for (size_t i = users->start[user]; i < users->start[user + 1]; i++) {
        uint32_t row = users->rows[i], item = l->item.c->codes[row];
        if (item != NO_VALUE && !l->table.marks[item]++) a.items++;
        if (!l->time.c || !l->time.c->is_clock) continue;
        double time = event_number(l->time.c, row);
        moments += time > before;
        days += floor(time / 86400) > floor(before / 86400);
        before = fmax(before, time);
    }
    a.pace = moments / fmax(days, 1);
    return a;
}

/* Why the user is no single person, or NULL. */
static const char *why_no_person(const struct census *s, size_t place)
{
    enum { MOST_IN_A_DAY = 250, MANY_ITEMS = 100 };
    const struct busy_id *id = &s->v[place];
    struct guess *g = s->l->g;
    bool is_far_ahead =
        place < s->n_outsized || id->rows >= OUTSIZED * rows_at(s, s->c->keys.n / 100);
    if (!s->of_users || !has_weight(s, id) || !is_far_ahead) return NULL;
    struct activity a = activity_of(s->l, id->code);
    if (a.items >= MANY_ITEMS && a.items >= 0.9 * (double)s->l->item.c->keys.n)
        return "it has nearly all items, as a crawler or a shared id has";
    if (a.pace > MOST_IN_A_DAY)
        return guess_print(g, "it has %.0f events a day, as a bot or a shared id has",
                           a.pace);
    if (id->rows >= 0.1 * s->rows && id->rows >= 10 * s->most_plain)
        return guess_print(g, "it has %.0f times the rows of the busiest usual user",
                           id->rows / s->most_plain);
    return NULL;
}

/* ---- the result ---- */

static void warn_of(const struct census *s, const struct busy_id *id, const char *why)
{
    const char *what =
        guess_print(s->l->g, "the %s '%.60s' of column '%s' has %.2g%% of the rows",
                    s->of_users ? "user" : "item", id->text, s->c->column->name,
                    fmin(99, 100 * id->rows / s->rows));
    if (why)
        log_line(
            LOG_WARN, "init",
            "%s, which the draft leaves out because %s; to keep them, remove this id from each `where`",
            what, why);
    else
        log_line(
            LOG_WARN, "init",
            "%s, far more than others; if it is a bot or a shared id, leave it out with a `where` in data.train and in the counters",
            what);
}

/* Adds the column's test to r->usable, and the keys that must not be measured to `skipped`. */
static enum status judge_ids(const struct census *s, struct guess_retrieval *r,
                             struct key_set *skipped, struct error *err)
{
    struct guess *g = s->l->g;
    const char *list = NULL;
    for (size_t i = 0; i < s->n && skipped->n < MOST_FALSE; i++) {
        const struct busy_id *id = &s->v[i];
        const char *why = is_placeholder(s, id) ? "it does not look like a real id"
                                                : why_no_person(s, i);
        if (!why && i >= s->n_outsized) continue;
        warn_of(s, id, why);
        if (why) list = guess_append(g, list, ", ", guess_constant(g, id->text));
        if (key_set_add(skipped, id->key) == SET_NONE) return guess_no_memory(err);
    }
    if (!list) return ST_OK;
    r->usable = guess_both(g, r->usable, log_is_none_of(g, s->c, list));
    r->has_false_users |= s->of_users;
    return ST_OK;
}

enum status log_find_false_ids(struct log_reading *l, struct guess_retrieval *r,
                               struct error *err)
{
    struct event_table *t = &l->table;
    struct census users = {0}, items = {0};
    enum status st = take_census(l, l->user.c, true, &users, err);
    if (st == ST_OK) st = take_census(l, l->item.c, false, &items, err);
    if (st == ST_OK) st = judge_ids(&users, r, &t->skipped_users, err);
    if (st == ST_OK) st = judge_ids(&items, r, &t->skipped_items, err);
    mem_free(users.v);
    mem_free(items.v);
    return st;
}
