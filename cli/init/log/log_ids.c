/* Finds the user, the item and the session of a log. */
#include "cli/init/guess_impl.h"
#include "cli/init/log/log_reading.h"
#include "common/base/log.h"

static bool may_hold_ids(const struct log_reading *l, const struct event_column *c)
{
    const struct guess_profile *p = c->column->profile;
    if (log_has_role(l, c) || c->is_position || c->keys.n < 2) return false;
    if (c->column->kind == GUESS_NUMBER || c->column->read) return false;
    if (c->column->said == SAID_TOKEN) return true;
    bool has_fractions = guess_is_number(p) && !guess_few(p->numbers - p->whole, p->numbers);
    /* Numbers with a fraction are ids only in a column named like a user's id: web analytics write a visitor's id as
     * two numbers with a point between them. */
    bool is_named_id = guess_hints(c->column->name) & HINT_KEY && name_says(c->column->name, ROLE_USER);
    return !log_is_time(c) && (!has_fractions || is_named_id);
}

const char *log_why_unfit(const struct log_reading *l, const struct event_column *c, enum column_role role)
{
    enum { TELLING_ROWS = 200 };
    const char *name = c->column->name;
    /* A column that is named like an item may be mostly empty, or have few values: many events of a site concern no
     * item, and a catalogue may be small. */
    bool is_named_item = role == ROLE_ITEM && name_says(name, role);
    if ((is_named_item ? 20 : 2) * c->present < l->table.n_rows) return "most rows have no id in it";
    if (c->keys.n < 2) return "it has only one value";
    if (!is_named_item && log_has_words_of_kinds(c)) return "its values are kinds of events";
    if (c->present >= TELLING_ROWS && c->keys.n == c->present) return "each row has another value";
    if (c->present >= TELLING_ROWS && c->keys.n <= GUESS_BEHAVIOURS && !is_named_item)
        return guess_print(l->g, "it has only %zu values", c->keys.n);
    if (name_says(name, role)) return NULL;
    if (guess_hints(name) & (HINT_NUMBER | HINT_AMOUNT)) return "its name is that of a quantity";
    if (name_tells_context(name)) return "its name is that of a place, a device or a group";
    if (role == ROLE_ITEM && name_says(name, ROLE_SESSION)) return "its name is that of a session or an order";
    return NULL;
}

static bool decides(struct log_reading *l, const struct event_column *owner, const struct event_column *c)
{
    return pattern_dependence(&l->table, owner, c) >= 0.9;
}

/* ---- by name ---- */

/* Scores column c as a candidate for `role` (such as the user), by its name and its values; 0 if it is no candidate.
 * A column whose values suit the role beats one that only has a better name, so visitor_id wins over a mostly empty
 * user_id. */
static double merit_of_named(struct log_reading *l, const struct event_column *c, enum column_role role, unsigned hint)
{
    int match = (int)name_says(c->column->name, role);
    if (guess_hints(c->column->name) & hint && c->present)
        match = NAME_PLAIN + 1;
    else if (!match || !may_hold_ids(l, c) || (match == NAME_QUALIFIED && c->keys.n <= GUESS_BEHAVIOURS))
        return 0;
    return log_why_unfit(l, c, role) ? match : match + NAME_PLAIN + 1;
}

static double as_named_user(struct log_reading *l, const struct event_column *c)
{
    return merit_of_named(l, c, ROLE_USER, HINT_USER);
}

static double as_named_item(struct log_reading *l, const struct event_column *c)
{
    return merit_of_named(l, c, ROLE_ITEM, HINT_ITEM);
}

static double as_named_session(struct log_reading *l, const struct event_column *c)
{
    if (!name_says(c->column->name, ROLE_SESSION) || c->keys.n == c->present) return 0;
    if (!may_hold_ids(l, c) || 10 * c->present < 9 * l->table.n_rows) return 0;
    if (!l->user.c) return c->keys.n > GUESS_BEHAVIOURS;
    return 10 * c->keys.n >= 9 * l->user.c->keys.n && decides(l, c, l->user.c);
}

void log_find_named_ids(struct log_reading *l)
{
    log_choose(l, &l->user, as_named_user, "its name says so");
    log_choose(l, &l->item, as_named_item, "its name says so");
    log_choose(l, &l->session, as_named_session, "its name says so");
}

/* ---- the columns that describe no other ---- */

static bool is_candidate(const struct log_reading *l, const struct event_column *c)
{
    enum { LONGEST_ID = 64 };
    const struct guess_profile *p = c->column->profile;
    if (!may_hold_ids(l, c) || 2 * c->present < l->table.n_rows) return false;
    if (c->column->said == SAID_TOKEN) return true;
    bool is_measure =
        guess_hints(c->column->name) & (HINT_NUMBER | HINT_AMOUNT | HINT_OUTCOME) || c->column->said == SAID_FLOAT;
    return !is_measure && p->bytes <= LONGEST_ID * p->values && 10 * c->keys.n <= 9 * c->present;
}

/* Whether column a is a better id than column b, when both identify the same thing. The one with shorter texts wins,
 * so an item's id is preferred to its title. */
static bool is_better_id(const struct event_column *a, const struct event_column *b)
{
    uint64_t a_bytes = a->column->profile->bytes, b_bytes = b->column->profile->bytes;
    if (a->is_clock && b->is_clock && a->keys.n != b->keys.n) return a->keys.n > b->keys.n;
    return a_bytes != b_bytes ? a_bytes < b_bytes : a < b;
}

/* Whether the values of another column determine this one, as the item determines its category. */
static bool is_described(struct log_reading *l, const struct event_column *c)
{
    LOG_COLUMNS (other, l) {
        bool has_id_role = other == l->user.c || other == l->item.c || other == l->session.c;
        if (other == c || !(has_id_role || is_candidate(l, other))) continue;
        if (2 * other->keys.n < c->keys.n || !decides(l, other, c)) continue;
        if (has_id_role || !decides(l, c, other) || is_better_id(other, c)) return true;
    }
    return false;
}

/* The columns that may be ids, except those determined by another column, as a category is by its item. The column
 * whose values have the highest entropy comes first. */
struct free_ids {
    struct event_column *v[EVENT_COLUMNS];
    size_t n;
};

static struct free_ids find_free_ids(struct log_reading *l)
{
    struct free_ids ids = {0};
    LOG_COLUMNS (c, l) {
        /* Also skips numeric columns with a long-tailed distribution (the flag column->log, set only if the data
         * have labels). They are more likely durations than ids. */
        if (!is_candidate(l, c) || c->column->log || is_described(l, c)) continue;
        if (l->user.c && decides(l, c, l->user.c)) continue; /* Each value has one user, as a session does. */
        size_t i = ids.n++;
        for (; i > 0 && pattern_variety(ids.v[i - 1]) < pattern_variety(c); i--) ids.v[i] = ids.v[i - 1];
        ids.v[i] = c;
    }
    return ids;
}

/* Whether exactly the first n candidate id columns stand out as the main ids, such as the user and the item: each
 * has over four times the variety of values (pattern_variety()) of any later one. */
static bool stand_out(const struct free_ids *ids, size_t n)
{
    return ids->n == n || (ids->n > n && pattern_variety(ids->v[n - 1]) > 4 * pattern_variety(ids->v[n]));
}

/* ---- which of two columns is the user ---- */

static double evenness(const struct event_column *c)
{
    return pattern_variety(c) / (double)c->keys.n;
}

bool log_has_visits(struct log_reading *l, const struct event_column *a, const struct event_column *b)
{
    enum { LONG_VISIT = 30 };
    if (!a || !b || !log_has_clock(l)) return false;
    /* Rows that come in bursts suggest a user's visits, but a popular, short-lived item has such bursts too. So if
     * column a has many rows for each value, it passes only if its values are more equally frequent than those of
     * column b. */
    if (a->present > LONG_VISIT * a->keys.n && evenness(a) < 1.15 * evenness(b)) return false;
    double lead = pattern_burstiness(&l->table, a, l->time.c) - pattern_burstiness(&l->table, b, l->time.c);
    /* Column a must be clearly burstier in time than column b. The margin grows for small tables, since chance alone
     * gives a difference of about 1 / sqrt(rows). */
    return lead > 0.1 + 3 / sqrt((double)l->table.n_rows);
}

enum user_sign { USER_NONE, USER_FIRST, USER_EVEN, USER_SORTED, USER_VISITS, USER_STEPS };

/* Returns the strongest evidence that column a, rather than b, is the user. */
static enum user_sign sign_of_user(struct log_reading *l, const struct event_column *a, const struct event_column *b)
{
    if (a->is_numbered && !b->is_numbered) return USER_STEPS;
    /* Column a is more likely the item than the user if a few of its values have most of the rows, while b is evenly
     * spread and the files are sorted by b. */
    if (evenness(b) > 1.4 * evenness(a) && pattern_is_contiguous(&l->table, b)) return USER_NONE;
    if (log_has_visits(l, a, b)) return USER_VISITS;
    /* The remaining tests give only weak evidence that column a is the user. They are skipped if a's values are much
     * less equally frequent than those of column b, which suggests items. They are also skipped in a wide table
     * without times, which is rarely a log of events. */
    if ((!l->time.c && l->g->n_own > 5) || evenness(b) > 1.4 * evenness(a)) return USER_NONE;
    if (pattern_is_contiguous(&l->table, a) && !pattern_is_contiguous(&l->table, b)) return USER_SORTED;
    if (evenness(a) > 1.4 * evenness(b)) return USER_EVEN;
    /* Files of bare pairs have the user first by convention. */
    return l->g->n_own == 2 && a < b ? USER_FIRST : USER_NONE;
}

static void tell_pair_apart(struct log_reading *l, struct event_column *pair[2])
{
    enum user_sign signs[] = {sign_of_user(l, pair[0], pair[1]), sign_of_user(l, pair[1], pair[0])};
    bool user = signs[1] > signs[0];
    if (!signs[user] || log_why_unfit(l, pair[user], ROLE_USER) || log_why_unfit(l, pair[!user], ROLE_ITEM)) return;
    l->user.c = pair[user];
    l->item.c = pair[!user];
    if (signs[user] == USER_FIRST)
        log_line(LOG_WARN, "init",
                 "neither names nor values tell the user from the item; "
                 "if the first column is not the user, give --user COLUMN");
}

/* ---- sessions and their users ---- */

static bool is_session_of(struct log_reading *l, const struct event_column *session, const struct event_column *user)
{
    if (!log_decides(l, session, user)) return false;
    if (log_has_clock(l)) return pattern_is_brief(&l->table, session, l->time.c);
    return log_numbers_sessions(l, user, session);
}

/* Whether the column is a time within a day of its rows' time, such as the start of a session. Like the user, such a
 * column is constant in a session, but it is no user. */
static bool runs_with_clock(const struct log_reading *l, const struct event_column *c)
{
    size_t near = 0;
    if (!c->is_clock || !l->time.c) return false;
    for (size_t row = 0; row < l->table.n_rows; row++)
        near += fabs(event_number(c, row) - event_number(l->time.c, row)) < 86400;
    return 2 * near > l->table.n_rows;
}

/* Whether a column that looks like a user id may instead be a parameter of the request, such as a search's number of
 * guests. Both recur over several requests. The signs of a parameter include: its values are quantities, or small
 * numbers such as days; they depend on the item; or each occurs only within a few hours. */
static bool is_of_request(struct log_reading *l, const struct event_column *c)
{
    const struct guess_profile *p = c->column->profile;
    if (name_tells_role(c->column->name)) return true;
    return (guess_is_number(p) && p->usual_high < 1000) || pattern_is_amount(c) ||
           pattern_dependence(&l->table, l->item.c, c) > 0.3 || !log_has_clock(l) ||
           pattern_is_brief(&l->table, c, l->time.c);
}

/* Scores column c as the user id, in a log whose column of shown lists or sessions is known; 0 if it is unfit. A
 * user id is constant within each list or session. So is a region, which is ruled out by having far fewer distinct
 * values. */
static double as_user_of_visits(struct log_reading *l, const struct event_column *c)
{
    const struct event_column *visit = l->list.c ? l->list.c : l->session.c;
    if (!is_candidate(l, c) || c->keys.n >= visit->keys.n || log_why_unfit(l, c, ROLE_USER)) return 0;
    if (pattern_variety(c) <= fmax(30, pattern_variety(visit) / 50)) return 0;
    if (runs_with_clock(l, c) || !is_session_of(l, visit, c)) return 0;
    return l->has_labels && is_of_request(l, c) ? 0 : pattern_variety(c);
}

static double as_session_of_user(struct log_reading *l, const struct event_column *c)
{
    return is_candidate(l, c) && c->keys.n > l->user.c->keys.n && is_session_of(l, c, l->user.c);
}

/* ---- by the values ---- */

static const char DIVIDES_USERS[] = "it divides the rows of each user into visits";

static void fill_open_roles(struct log_reading *l)
{
    bool has_user = l->user.c || l->session.c;
    if (l->list.c || (has_user && l->item.c)) return;
    struct free_ids ids = find_free_ids(l);
    if (!has_user && !l->item.c) {
        if (stand_out(&ids, 2)) tell_pair_apart(l, ids.v);
    } else if (stand_out(&ids, 1) && !log_why_unfit(l, ids.v[0], has_user ? ROLE_ITEM : ROLE_USER)) {
        (has_user ? &l->item : &l->user)->c = ids.v[0];
    }
    if (has_user || !l->user.c) return;
    /* The column that was just guessed to be the user may really be a session. So it is tried as one, and a user
     * column is sought among the others. Without one, the guess stands. */
    l->session = (struct log_role){l->user.c, DIVIDES_USERS};
    l->user.c = NULL;
    log_choose(l, &l->user, as_user_of_visits, NULL);
    if (l->user.c) return;
    l->user.c = l->session.c;
    l->session.c = NULL;
    l->user_is_session = log_has_clock(l) && pattern_is_brief(&l->table, l->user.c, l->time.c);
}

void log_find_other_ids(struct log_reading *l)
{
    fill_open_roles(l);
    if (l->session.c || l->list.c) log_choose(l, &l->user, as_user_of_visits, NULL);
    if (l->user.c && l->item.c && !l->user_is_session) log_choose(l, &l->session, as_session_of_user, DIVIDES_USERS);
    bool is_mostly_known = l->user.c && 2 * l->user.c->present >= l->table.n_rows;
    if (is_mostly_known || l->q->user || l->has_labels || !l->session.c) return;
    /* Without a user column, the session serves as the user, because a feed needs someone to have a history. */
    l->user = l->session;
    l->session.c = NULL;
    l->user_is_session = true;
}
