/* Finds the lists of rows that were shown together. They help to identify other columns, because their rows share
 * the user and the time, and differ in the item and the position. */
#include <assert.h>
#include <strings.h>

#include "cli/init/guess_impl.h"
#include "cli/init/log/log_reading.h"
#include "common/base/hash.h"

enum { FEWEST_LISTS = 20, LONGEST_MEAN = 2000 };

/* Whether the log's time is fine enough to tell one request from the next. Whole hours or days are not. */
static bool has_fine_clock(const struct log_reading *l)
{
    for (size_t k = 0; log_has_clock(l) && k < l->time.c->keys.n; k++)
        if (fmod(l->time.c->values[k].number, 1800) > 0) return true;
    return false;
}

/* ---- the position ---- */

enum position_sign { POSITION_NONE, POSITION_LIKELY, POSITION_COUNTS, POSITION_NAMED };

static enum position_sign sign_of_position(struct log_reading *l, const struct event_column *list,
                                           const struct event_column *c)
{
    const char *name = c->column->name;
    const struct guess_profile *p = c->column->profile;
    if (c->column->said == SAID_TOKEN || c->column->read || !guess_is_number(p)) return POSITION_NONE;
    if (p->whole < p->numbers || p->usual_low > 1 || p->usual_high > LONGEST_MEAN) return POSITION_NONE;
    bool is_other = guess_hints(name) & (HINT_ID | HINT_NUMBER);
    /* If no column identifies the shown lists, as in a sample of the rows, a position is recognised by its column's
     * name alone. A rank that is fixed for an item or a user, such as a sales rank, is a feature and no position. */
    if (!list) return name_tells_place(name) && !is_other && !log_is_attribute(l, c) ? POSITION_LIKELY : POSITION_NONE;
    struct numbering n = pattern_numbering(&l->table, list, NULL, c);
    if (n.distinct <= 0.95) return POSITION_NONE;
    if (name_tells_place(name) || name_says(name, ROLE_POSITION)) return POSITION_NAMED;
    if (n.consecutive > 0.9 && n.rising > 0.99) return POSITION_COUNTS;
    /* If the column's commonest value occurs once in nearly every shown list, that value may mean the first
     * position. But a rank by price has the same pattern, so the column is only a likely position. */
    bool has_first = n.distinct > 0.995 && 10 * pattern_commonest(c) > 9 * list->keys.n;
    return has_first && !is_other && c->keys.n > 2 ? POSITION_LIKELY : POSITION_NONE;
}

static double as_position(struct log_reading *l, const struct event_column *c)
{
    /* Rates the column as a position twice, by its values within each shown list and by its name alone, and takes
     * the higher rating. The values alone would miss a grid, in which several items share a position. */
    return fmax(sign_of_position(l, l->list.c, c), log_decides(l, l->list.c, c) ? 0 : sign_of_position(l, NULL, c));
}

static bool has_positions(struct log_reading *l, const struct event_column *list)
{
    LOG_COLUMNS (c, l)
        if (!log_has_role(l, c) && sign_of_position(l, list, c) == POSITION_NAMED) return true;
    return false;
}

/* ---- the list ---- */

static double as_list(struct log_reading *l, const struct event_column *c)
{
    const struct guess_column *column = c->column;
    if (column->kind == GUESS_NUMBER || 10 * c->present < 9 * l->table.n_rows) return 0;
    enum name_match match = name_says(column->name, ROLE_LIST);
    bool is_named = match == NAME_PLAIN || (match && guess_hints(column->name) & HINT_KEY);
    bool is_contiguous = pattern_is_contiguous(&l->table, c);
    /* Ranking libraries call a list a group, and keep its rows together. */
    is_named |= is_contiguous && !strncasecmp(column->name, "group", 5);
    if (c->keys.n < (is_named && is_contiguous ? FEWEST_LISTS / 2 : FEWEST_LISTS)) return 0;
    /* For the column to be the id of a shown list, each of its values must have 1.5 rows on average. 1.05 is enough
     * if only the start of a shuffled log was read, because most rows of each list are then unseen. */
    double length = (double)c->present / (double)c->keys.n;
    if (length < (l->g->whole || is_contiguous ? 1.5 : 1.05) || length > LONGEST_MEAN) return 0;
    if (l->user.c && !log_decides(l, c, l->user.c)) return 0;
    if (log_has_clock(l) && !pattern_is_brief(&l->table, c, l->time.c)) return 0;
    if (is_named) return 2;
    if (column->time != TIME_NONE || column->said == SAID_TOKEN) return 0;
    if (has_fine_clock(l)) return log_decides(l, c, l->time.c);
    if (l->g->data.train.items.given && is_contiguous) return 1;
    /* The column is likely a list's id if another column numbers the rows that share its value. That does not hold
     * for a column named like a session: a session's steps are numbered too, but were not shown together. */
    return !name_says(column->name, ROLE_SESSION) && has_positions(l, c);
}

static enum status find_moments(struct log_reading *l, struct error *err)
{
    const struct event_column *visitor = l->user.c ? l->user.c : l->session.c;
    struct event_column *m = &l->moments;
    size_t alone = 0;
    assert(!m->codes && l->time.c);
    m->present = l->table.n_rows;
    m->codes = mem_array(m->present, sizeof *m->codes);
    m->values = mem_zeroed(m->present, sizeof *m->values);
    if (!m->codes || !m->values) return guess_no_memory(err);
    for (size_t row = 0; row < m->present; row++) {
        m->codes[row] = key_set_add(&m->keys, hash_pair(visitor ? visitor->codes[row] : 0, l->time.c->codes[row]));
        if (m->codes[row] == SET_NONE) return guess_no_memory(err);
        m->values[m->codes[row]].rows++;
    }
    for (size_t k = 0; k < m->keys.n; k++) alone += m->values[k].rows == 1;
    /* Rows with the same visitor and time are taken as one shown list only if under 5 % of all rows share these with
     * no other row. In a log of ratings or purchases, users also have several rows in one second, but many rows
     * there are single. */
    bool are_lists =
        m->keys.n >= FEWEST_LISTS && 20 * alone < m->present && ((visitor && has_fine_clock(l)) || has_positions(l, m));
    if (l->g->data.train.items.given ? visitor || has_fine_clock(l) : are_lists)
        l->list = (struct log_role){m, "no column holds the id of a list"};
    return ST_OK;
}

static enum status find_without_list_id(struct log_reading *l, struct error *err)
{
    const struct log_role user = l->user, item = l->item, session = l->session;
    if (log_has_clock(l) && !(user.c && item.c)) log_find_other_ids(l);
    TRY(find_moments(l, err));
    /* Keeps the columns just guessed as the user and the item only if the log has shown lists, or each user's rows
     * come in short bursts of time. Otherwise the earlier choices are restored, because a time and two id columns
     * alone do not prove a log of users and items. */
    if (l->list.c || log_has_visits(l, l->user.c, l->item.c)) return ST_OK;
    l->user = user;
    l->item = item;
    l->session = session;
    return ST_OK;
}

/* ---- the item ---- */

static double as_item(struct log_reading *l, const struct event_column *c)
{
    if (c->column->kind != GUESS_ID || c->column->read) return 0;
    double distinct = pattern_numbering(&l->table, l->list.c, NULL, c).distinct;
    enum name_match match = name_says(c->column->name, ROLE_ITEM);
    if (distinct <= (match ? 0.7 : 0.97)) return 0;
    if (match || guess_hints(c->column->name) & HINT_KEY) return 3 + match;
    /* The column is likely the item if it determines another column that varies within a list, as an item determines
     * its category. A price, which also varies within a list, determines nothing. */
    LOG_COLUMNS (other, l)
        if (other != c && log_decides(l, c, other) && !log_decides(l, l->list.c, other)) return 2;
    return distinct > 0.995 && 2 * c->keys.n < c->present;
}

enum status log_find_lists(struct log_reading *l, struct error *err)
{
    if (l->list.c && l->list.c->keys.n == l->list.c->present) l->list.c = NULL;
    if (l->q->group && !l->list.c)
        return error_set(err, ST_USAGE,
                         "--group: no two inspected rows share a value of '%s'; "
                         "name the column with the id of a list",
                         l->q->group);
    /* A column that is called a session may be the id of a single list of shown items. */
    struct event_column *session = l->session.c;
    l->session.c = NULL;
    log_choose(l, &l->list, as_list, "its rows belong to one request");
    if (session != l->list.c) l->session.c = session;
    if (!l->list.c && l->time.c) TRY(find_without_list_id(l, err));
    if (l->list.c || l->item.c || l->user.c) log_choose(l, &l->position, as_position, NULL);
    if (!l->list.c) return ST_OK;
    if (l->position.c && as_position(l, l->position.c) > POSITION_LIKELY)
        l->position.why = "it numbers the rows of a list";
    /* Now that the shown lists are known, chooses the item's column anew, as one whose values do not repeat within a
     * list. The earlier choice stays if the list's id is the user's id, because a user may see an item twice. */
    if (!l->q->item && l->list.c != l->user.c) l->item.c = NULL;
    log_choose(l, &l->item, as_item, "it differs within a list");
    if (l->list.c != &l->moments) log_find_other_ids(l);
    return ST_OK;
}
