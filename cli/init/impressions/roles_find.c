/* The list is found first, because it tells the other roles apart: its rows share the user and the
 * time, and differ in the item and the position. */
#include "cli/init/impressions/roles_find.h"

#include <assert.h>
#include <string.h>

#include "cli/init/columns/guess_words.h"
#include "cli/init/guess_impl.h"
#include "cli/init/log/log_patterns.h"
#include "common/base/hash.h"

enum { FEWEST_LISTS = 20, LONGEST_MEAN = 2000, FEWEST_USERS = 30 };

bool impression_reading_decides(struct impression_reading *r,
                                const struct event_column *owner,
                                const struct event_column *c)
{
    return owner &&
           (c->keys.n < 2 || pattern_dependence(&r->log.table, owner, c) >= 0.98);
}

static bool is_free(const struct impression_reading *r, const struct event_column *c)
{
    const struct log_reading *l = &r->log;
    return c != l->user.c && c != l->item.c && c != l->time.c && c != r->list.c &&
           c != r->position;
}

static bool has_clock(const struct log_reading *l)
{
    return l->time.c && l->time.c->is_clock;
}

/* Whole hours or days do not tell one request from the next. */
static bool has_fine_clock(const struct log_reading *l)
{
    if (!has_clock(l)) return false;
    for (size_t k = 0; k < l->time.c->keys.n; k++)
        if (fmod(l->time.c->values[k].number, 1800) > 0) return true;
    return false;
}

/* ---- the position ---- */

static bool has_name_of_position(const char *name)
{
    WORD_LIST(places, "position", "pos", "rank", "slot");
    struct words w;
    words_split(name, &w);
    return name_says(name, ROLE_POSITION) || (w.n && word_is_one_of(w.v[0], places));
}

static bool is_position(struct impression_reading *r, const struct event_column *list,
                        const struct event_column *c)
{
    const struct guess_column *column = c->column;
    const struct guess_profile *p = column->profile;
    if (column->said == SAID_TOKEN || !guess_is_number(p) || p->whole < p->numbers)
        return false;
    if (p->usual_low > 1 || p->usual_high > LONGEST_MEAN) return false;
    /* If the chosen items were written first, the bias would explain every label. */
    if (column->why && !strncmp(column->why, GUESS_LEAK, strlen(GUESS_LEAK)))
        return false;
    struct numbering n = pattern_numbering(&r->log.table, list, NULL, c);
    if (has_name_of_position(column->name)) return n.distinct > 0.95;
    /* A rank by price also numbers a list, but not in the order of its rows. */
    return n.consecutive > 0.9 && n.rising > 0.99;
}

static struct event_column *find_position(struct impression_reading *r,
                                          const struct event_column *list)
{
    struct event_column *unnamed = NULL;
    LOG_COLUMNS (c, &r->log) {
        if (c == list || !is_free(r, c) || !is_position(r, list, c)) continue;
        if (has_name_of_position(c->column->name)) return c;
        if (!unnamed) unnamed = c;
    }
    return unnamed;
}

/* ---- a column with the list's id ---- */

static bool may_be_list(struct impression_reading *r, const struct event_column *c)
{
    struct log_reading *l = &r->log;
    /* The first rows of a shuffled log hold only a part of each list. */
    bool is_partial = !l->g->whole && !pattern_is_contiguous(&l->table, c);
    if (!is_free(r, c) || c->column->kind == GUESS_NUMBER || c->keys.n < FEWEST_LISTS)
        return false;
    double length = (double)c->present / (double)c->keys.n;
    if (length < (is_partial ? 1.05 : 1.5) || length > LONGEST_MEAN) return false;
    if (10 * c->present < 9 * l->table.n_rows) return false;
    if (l->user.c && !impression_reading_decides(r, c, l->user.c)) return false;
    return !has_clock(l) || pattern_is_brief(&l->table, c, l->time.c);
}

static bool has_name_of_list(const struct event_column *c)
{
    enum name_match match = name_says(c->column->name, ROLE_LIST);
    return match == NAME_PLAIN || (match && guess_hints(c->column->name) & HINT_KEY);
}

/* Returns why the values are those of a list's id, or NULL. */
static const char *acts_as_list(struct impression_reading *r,
                                const struct event_column *c)
{
    struct log_reading *l = &r->log;
    if (c->column->time != TIME_NONE || c->column->said == SAID_TOKEN) return NULL;
    if (has_fine_clock(l))
        return impression_reading_decides(r, c, l->time.c) ? "its rows have one time"
                                                           : NULL;
    if (l->g->data.train.items.given && pattern_is_contiguous(&l->table, c))
        return "it differs from one list to the next";
    /* The steps of a session are numbered too, but were not shown together. */
    if (name_says(c->column->name, ROLE_SESSION)) return NULL;
    const struct event_column *position = find_position(r, c);
    return position && has_name_of_position(position->column->name)
               ? "a position numbers its rows"
               : NULL;
}

/* Of several, the one with the most values wins: a search may have several pages. */
static void find_list(struct impression_reading *r, bool by_name)
{
    struct log_role best = {0};
    LOG_COLUMNS (c, &r->log) {
        if (by_name != has_name_of_list(c) || (best.c && c->keys.n <= best.c->keys.n))
            continue;
        if (!may_be_list(r, c)) continue;
        const char *why = by_name ? "its name says so" : acts_as_list(r, c);
        if (why) best = (struct log_role){c, why};
    }
    r->list = best;
}

/* ---- lists without an id ---- */

static enum status number_moments(struct impression_reading *r, struct error *err)
{
    struct event_column *m = &r->moments;
    assert(!m->codes && r->log.time.c);
    m->present = r->log.table.n_rows;
    m->codes = mem_array(m->present, sizeof *m->codes);
    m->values = mem_zeroed(m->present, sizeof *m->values);
    if (!m->codes || !m->values) return guess_no_memory(err);
    for (size_t row = 0; row < m->present; row++) {
        const uint32_t pair[] = {r->visitor ? r->visitor->codes[row] : 0,
                                 r->log.time.c->codes[row]};
        m->codes[row] = key_set_add(&m->keys, hash_id((const char *)pair, sizeof pair));
        if (m->codes[row] == SET_NONE) return guess_no_memory(err);
        m->values[m->codes[row]].rows++;
    }
    return ST_OK;
}

/* Users also rate or buy several items in one second, but then many other rows stand alone. */
static enum status find_moments(struct impression_reading *r, struct error *err)
{
    struct log_reading *l = &r->log;
    bool is_exploded = l->g->data.train.items.given;
    r->visitor = l->user.c ? l->user.c : l->session.c;
    bool has_requests = r->visitor ? has_fine_clock(l) || (is_exploded && l->time.c)
                                   : is_exploded && has_fine_clock(l);
    if (!has_requests) return ST_OK;
    TRY(number_moments(r, err));
    size_t alone = 0;
    for (size_t k = 0; k < r->moments.keys.n; k++)
        alone += r->moments.values[k].rows == 1;
    if (is_exploded ||
        (r->moments.keys.n >= FEWEST_LISTS && 20 * alone < r->moments.present))
        r->list = (struct log_role){&r->moments, "no column holds the id of a list"};
    return ST_OK;
}

/* Asks the role finder of feeds. It would also put a session in the place of a named user. */
static void find_ids_as_in_feed(struct log_reading *l)
{
    const struct log_role user = l->user, session = l->session;
    log_find_other_ids(l);
    if (user.c || l->user.c == session.c) l->user = user;
    if (session.c) l->session = session;
}

static enum status find_without_list_id(struct impression_reading *r, struct error *err)
{
    struct log_reading *l = &r->log;
    const struct log_role user = l->user, item = l->item;
    if (has_clock(l) && !(user.c && item.c)) find_ids_as_in_feed(l);
    TRY(find_moments(r, err));
    if (r->list.c) return ST_OK;
    /* Without lists, values prove too little: many tables have a time and two columns of ids. */
    l->user = user;
    l->item = item;
    return ST_OK;
}

/* ---- the item and the user of lists ---- */

/* Returns 0 if the column is not the item, and more for a better name. */
static int merit_of_item(struct impression_reading *r, const struct event_column *c)
{
    const char *name = c->column->name;
    if (!is_free(r, c) || c->column->kind != GUESS_ID) return 0;
    double distinct = pattern_numbering(&r->log.table, r->list.c, NULL, c).distinct;
    enum name_match match = name_says(name, ROLE_ITEM);
    if (match) return distinct > 0.7 ? 2 + (int)match : 0;
    if (guess_hints(name) & HINT_KEY) return distinct > 0.97 ? 2 : 0;
    return distinct > 0.995 && 2 * c->keys.n < c->present;
}

static void find_item(struct impression_reading *r)
{
    struct event_column *best = NULL;
    int most = 0;
    r->log.item.c = NULL;
    LOG_COLUMNS (c, &r->log) {
        int merit = merit_of_item(r, c);
        if (merit > most || (best && merit == most && c->keys.n > best->keys.n)) {
            best = c;
            most = merit;
        }
    }
    r->log.item = (struct log_role){best, "it differs within a list"};
}

static bool may_be_user(struct impression_reading *r, const struct event_column *c)
{
    struct log_reading *l = &r->log;
    if (!is_free(r, c) || c->column->kind != GUESS_ID || 2 * c->present < l->table.n_rows)
        return false;
    for (int role = 0; role < N_ROLES; role++)
        if (name_says(c->column->name, (enum column_role)role)) return false;
    return impression_reading_decides(r, r->list.c, c) &&
           !pattern_is_brief(&l->table, c, l->time.c);
}

/* A region also belongs to the list, but has far fewer values than there are users. */
static void find_user(struct impression_reading *r)
{
    double most = fmax(FEWEST_USERS, (double)r->list.c->keys.n / 50);
    LOG_COLUMNS (c, &r->log) {
        if (pattern_variety(c) <= most || !may_be_user(r, c)) continue;
        r->log.user =
            (struct log_role){c, "each list has one of its values, and they come again"};
        most = pattern_variety(c);
    }
}

/* ---- a time that does not count from 1970 ---- */

/* It repeats in each row of a list, so guess_kinds() has taken it for an id. */
static bool is_relative_time(struct impression_reading *r, const struct event_column *c)
{
    const struct guess_column *column = c->column;
    size_t n_lists = r->list.c->keys.n;
    if (!is_free(r, c) || column->said == SAID_TOKEN || !guess_is_number(column->profile))
        return false;
    if (!(guess_hints(column->name) & HINT_TIME) || 4 * c->keys.n <= n_lists)
        return false;
    /* A duration would fall from one list to the next as often as it rises. */
    return 4 * column->profile->falls < n_lists &&
           impression_reading_decides(r, r->list.c, c);
}

static void find_relative_time(struct impression_reading *r)
{
    LOG_COLUMNS (c, &r->log)
        if (!r->log.time.c && is_relative_time(r, c))
            r->log.time = (struct log_role){c, "it grows from one list to the next"};
}

/* ---- the whole ---- */

enum status impression_reading_find(struct impression_reading *r, struct error *err)
{
    struct log_reading *l = &r->log;
    log_find_named_ids(l);
    log_find_clock(l);
    if (l->time.c) TRY(event_table_sort(&l->table, l->time.c, err));
    if (!r->list.c) find_list(r, true);
    if (!r->list.c) find_list(r, false);
    if (!r->list.c) TRY(find_without_list_id(r, err));
    if (!r->list.c) return ST_OK;
    r->position = find_position(r, r->list.c);
    if (!l->q->item) find_item(r);
    if (!l->user.c && has_clock(l)) find_user(r);
    if (!l->g->when) find_relative_time(r);
    return ST_OK;
}

void impression_reading_close(struct impression_reading *r)
{
    event_table_close(&r->log.table);
    mem_free(r->moments.codes);
    mem_free(r->moments.values);
    key_set_close(&r->moments.keys);
}
