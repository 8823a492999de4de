/* Finds the values of the user's and the item's columns that stand for no one user or item: the id
 * of all guests, a bot, "(not set)". Being frequent is never enough for an item, which may be a
 * bestseller, and seldom for a user, who may be a wholesaler. */
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/log/log_reading.h"
#include "common/base/log.h"
#include "common/math/busy_users.h"

enum {
    FEWEST_IDS = 30, /* fewer ids do not show how many rows are usual */
    MOST_FALSE = 50, /* the most ids of guests, bots and the like that a draft lists for a column */
    OUTSIZED = 4,    /* an id such as 0 is a placeholder if it has so many times the rows of the busiest normal id */
    MANY_ROWS = 100
};
static const double HUGE_SHARE = 0.1;

struct busy_id {
    const char *text;
    uint64_t key;
    double rows;
    uint32_t code; /* the id's index among its column's distinct values; NO_VALUE for a user outside the sample */
};

/* Statistics of how many rows the ids of the user or item column have, against which an id is judged as unusually
 * frequent. */
struct census {
    struct log_reading *l;
    const struct event_column *c;
    bool of_users;
    double rows;       /* the rows of all ids together */
    double ordinary;   /* the rows of a busy but ordinary id */
    double most_plain; /* the most rows of any normal-looking id, except users with a huge share of all rows */
};

static struct census take_census(struct log_reading *l, const struct event_column *c, bool of_users)
{
    const struct event_table *t = &l->table;
    struct census s = {l, c, of_users, .most_plain = EVENT_TEXT_ROWS};
    s.rows = (double)(of_users && t->unsampled ? t->all_rows : t->n_rows);
    for (size_t k = 0; k < c->keys.n; k++) {
        double rows = t->marks[k] = (uint32_t)c->values[k].rows;
        if (rows > s.most_plain && !(of_users && rows >= HUGE_SHARE * s.rows) &&
            id_look_of(c->values[k].text, of_users) == ID_PLAIN)
            s.most_plain = rows;
    }
    s.ordinary = busy_users_ordinary(t->marks, c->keys.n);
    return s;
}

/* Returns id k with its number of rows. The ids of the sampled rows come first, and then the busy users outside the
 * sample. */
static struct busy_id id_at(const struct census *s, uint32_t k)
{
    const struct event_column *c = s->c;
    if (k < c->keys.n) return (struct busy_id){c->values[k].text, c->keys.keys[k], (double)c->values[k].rows, k};
    const struct unsampled_user *u = &s->l->table.unsampled[k - c->keys.n];
    return (struct busy_id){u->text, u->key, (double)u->rows, NO_VALUE};
}

static bool stands_out(const struct census *s, const struct busy_id *id, double factor)
{
    return id->rows >= fmax(fmax(MANY_ROWS, 0.005 * s->rows), factor * s->ordinary);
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
    if (id->rows < EVENT_TEXT_ROWS) return false;
    enum id_look look = id_look_of(id->text, s->of_users);
    if (look == ID_PLACEHOLDER) return true;
    if (look == ID_PLAIN || s->c->keys.n < FEWEST_IDS) return false;
    if (look == ID_SUSPECT_WORD) return stands_out(s, id, 2);
    if (!is_in_numbering(s->c, id->text)) return id->rows >= 0.005 * s->rows;
    /* An id such as 0 must stand out twice as much for an item as for a user, since items are often numbered by
     * popularity, and item 0 is then the real bestseller. */
    return id->rows >= (s->of_users ? OUTSIZED : 2 * OUTSIZED) * s->most_plain;
}

enum status log_hide_guests(struct log_reading *l, struct event_column *c, struct error *err)
{
    const struct census s = take_census(l, c, true);
    uint32_t *map = l->table.marks;
    bool has_guests = false;
    for (uint32_t k = 0; k < c->keys.n; k++) {
        const struct busy_id id = id_at(&s, k);
        map[k] = is_placeholder(&s, &id) ? NO_VALUE : k;
        has_guests |= map[k] != k;
    }
    return has_guests ? event_table_merge(&l->table, c, map, err) : ST_OK;
}

/* ---- by what a user does ---- */

struct activity {
    double items;
    double pace; /* distinct event times per active day, so a whole basket counts once */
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
        if (!log_has_clock(l)) continue;
        double time = event_number(l->time.c, row);
        moments += time > before;
        days += floor(time / 86400) > floor(before / 86400);
        before = fmax(before, time);
    }
    a.pace = moments / fmax(days, 1);
    return a;
}

/* Why the user is no single person, or NULL. */
static const char *why_no_person(const struct census *s, const struct busy_id *id)
{
    enum { MOST_IN_A_DAY = 250, MANY_ITEMS = 100 };
    struct guess *g = s->l->g;
    if (!s->of_users || !stands_out(s, id, OUTSIZED)) return NULL;
    struct activity a = activity_of(s->l, id->code);
    if (a.items >= MANY_ITEMS && a.items >= 0.9 * (double)s->l->item.c->keys.n)
        return "it has nearly all items, as a crawler or a shared id has";
    if (a.pace > MOST_IN_A_DAY) return guess_print(g, "it has %.0f events a day, as a bot or a shared id has", a.pace);
    if (id->rows >= HUGE_SHARE * s->rows && id->rows >= 10 * s->most_plain)
        return guess_print(g, "it has %.0f times the rows of the busiest usual user", id->rows / s->most_plain);
    return NULL;
}

/* ---- the result ---- */

static void warn_of(const struct census *s, const struct busy_id *id, const char *why)
{
    const char *advice = "far more than others; if it is a bot or a shared id, "
                         "leave it out with a `where` in data.train and in the counters";
    if (why)
        advice = guess_print(s->l->g,
                             "which the draft leaves out because %s; "
                             "to keep them, remove this id from each `where`",
                             why);
    log_line(LOG_WARN, "init", "the %s '%.60s' of column '%s' has %.2g%% of the rows, %s",
             s->of_users ? "user" : "item", id->text, s->c->column->name, fmin(99, 100 * id->rows / s->rows), advice);
}

/* Finds the ids that stand for no single user or item, such as a guest id or a bot. Their keys are added to
 * `skipped`, so that they do not distort the log's statistics. A filter that drops their rows is added to r->usable,
 * except in a log with labels: a ranking model must serve guests too, and there real users have as many rows a day
 * as bots. */
static enum status judge_ids(struct census s, struct guess_retrieval *r, struct key_set *skipped, struct error *err)
{
    struct guess *g = s.l->g;
    const char *list = NULL;
    size_t n = s.c->keys.n + (s.of_users && s.l->table.unsampled ? UNSAMPLED_USERS : 0);
    for (uint32_t k = 0; k < n && skipped->n < MOST_FALSE; k++) {
        const struct busy_id id = id_at(&s, k);
        const char *why = is_placeholder(&s, &id) ? "it does not look like a real id" : NULL;
        if (why && s.l->has_labels) continue;
        if (!why && !s.l->has_labels) why = why_no_person(&s, &id);
        if (!why && !(s.of_users && busy_users_dominates(id.rows, s.ordinary, s.rows))) continue;
        warn_of(&s, &id, why);
        if (why) list = guess_append(g, list, ", ", guess_constant(g, id.text));
        if (key_set_add(skipped, id.key) == SET_NONE) return guess_no_memory(err);
    }
    if (!list) return ST_OK;
    r->usable = guess_both(g, r->usable, log_is_none_of(g, s.c, list));
    r->has_false_users |= s.of_users;
    return ST_OK;
}

enum status log_read_usable(struct log_reading *l, struct guess_retrieval *r, struct error *err)
{
    struct event_table *t = &l->table;
    TRY(event_table_read_users(t, l->user.c, l->item.c, err));
    TRY(event_table_sort(t, l->time.c, err));
    l->g->rows = (double)t->all_rows;
    if (l->user.c != l->time.c) TRY(judge_ids(take_census(l, l->user.c, true), r, &t->skipped_users, err));
    TRY(judge_ids(take_census(l, l->item.c, false), r, &t->skipped_items, err));
    if (!t->skipped_users.n && !t->skipped_items.n) return ST_OK;
    TRY(event_table_skip(t, l->user.c, l->item.c, err));
    return event_table_sort(t, l->time.c, err);
}
