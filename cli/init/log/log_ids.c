/* Finds the user, the item and the session of a log. */
#include "cli/init/guess_impl.h"
#include "cli/init/log/log_patterns.h"
#include "cli/init/log/log_reading.h"
#include "common/base/log.h"

static bool is_declared_id(const struct event_column *c)
{
    return c->column->said == SAID_TOKEN;
}

static bool may_hold_ids(const struct log_reading *l, const struct event_column *c)
{
    const struct guess_profile *p = c->column->profile;
    if (log_has_role(l, c) || log_is_position(l, c) || c->keys.n < 2) return false;
    if (is_declared_id(c)) return true;
    bool has_fractions =
        guess_is_number(p) && !guess_few(p->numbers - p->whole, p->numbers);
    /* Web analytics make a visitor's id of two numbers with a point between them. */
    bool is_named_id =
        guess_hints(c->column->name) & HINT_KEY && name_says(c->column->name, ROLE_USER);
    return !log_is_time(c) && (!has_fractions || is_named_id);
}

static const char *why_name_unfit(const char *name, enum column_role role)
{
    if (name_says(name, role)) return NULL;
    if (guess_hints(name) & (HINT_NUMBER | HINT_AMOUNT))
        return "its name is that of an amount";
    if (name_tells_context(name))
        return "its name is that of a place, a device or a group";
    if (role == ROLE_ITEM && name_says(name, ROLE_SESSION))
        return "its name is that of a session or an order";
    return NULL;
}

const char *log_why_unfit(const struct log_reading *l, const struct event_column *c,
                          enum column_role role)
{
    enum { TELLING_ROWS = 200 };
    const char *name = c->column->name;
    /* Many events of a site concern no item, and a catalogue may be small. */
    bool is_named_item = role == ROLE_ITEM && name_says(name, role);
    if ((is_named_item ? 20 : 2) * c->present < l->table.n_rows)
        return "most rows have no id in it";
    if (c->keys.n < 2) return "it has only one value";
    if (!is_named_item && log_has_words_of_kinds(c))
        return "its values are kinds of events";
    if (c->present >= TELLING_ROWS && c->keys.n == c->present)
        return "each row has another value";
    if (c->present >= TELLING_ROWS && c->keys.n <= GUESS_BEHAVIOURS && !is_named_item)
        return guess_print(l->g, "it has only %zu values", c->keys.n);
    return why_name_unfit(name, role);
}

static bool decides(struct log_reading *l, const struct event_column *owner,
                    const struct event_column *c)
{
    return pattern_dependence(&l->table, owner, c) >= 0.9;
}

/* ---- by name ---- */

enum status log_take_asked(struct log_reading *l, const char *option, const char *name,
                           struct log_role *role, struct error *err)
{
    struct guess *g = l->g;
    if (!name) return ST_OK;
    struct guess_column *column = guess_find(g, name);
    if (!column || column >= g->columns + g->n_own) {
        error_set(err, ST_USAGE, "%s: the log has no column '%s'", option, name);
        return column ? error_hint(err, ST_USAGE,
                                   "name a column of --data, not of a side table")
                      : raw_columns_tell(g->found, g->cause, err);
    }
    if (event_table_find(&l->table, column))
        return error_set(
            err, ST_USAGE,
            "%s: another option also names '%s', but two roles need two columns", option,
            name);
    event_table_add(&l->table, column);
    *role = (struct log_role){event_table_find(&l->table, column),
                              guess_print(g, "%s names it", option)};
    return ST_OK;
}

/* Of qualified names, the column with the most values wins: click_article_id over top_article. */
static struct event_column *best_named(struct log_reading *l, enum column_role role,
                                       bool must_fit)
{
    struct event_column *best = NULL;
    enum name_match best_match = NAME_OTHER;
    unsigned surely = role == ROLE_USER ? HINT_USER : HINT_ITEM;
    LOG_COLUMNS (c, l)
        if (!log_has_role(l, c) && guess_hints(c->column->name) & surely && c->present &&
            !(must_fit && log_why_unfit(l, c, role)))
            return c;
    LOG_COLUMNS (c, l) {
        enum name_match match = name_says(c->column->name, role);
        if (!match || match < best_match || !may_hold_ids(l, c)) continue;
        if (must_fit && log_why_unfit(l, c, role)) continue;
        if (match == NAME_QUALIFIED && c->keys.n <= GUESS_BEHAVIOURS) continue;
        if (best && match == best_match && c->keys.n <= best->keys.n) continue;
        best = c;
        best_match = match;
    }
    return best;
}

/* A mostly empty user_id gives way to a visitor's id. Without another choice, the name decides. */
static struct event_column *find_named(struct log_reading *l, enum column_role role)
{
    struct event_column *c = best_named(l, role, true);
    return c ? c : best_named(l, role, false);
}

static bool may_be_session(struct log_reading *l, const struct event_column *c)
{
    if (!may_hold_ids(l, c) || 10 * c->present < 9 * l->table.n_rows) return false;
    if (!l->user.c) return c->keys.n > GUESS_BEHAVIOURS;
    return (double)c->keys.n >= 0.9 * (double)l->user.c->keys.n &&
           decides(l, c, l->user.c);
}

static void find_named_session(struct log_reading *l)
{
    struct event_column *best = NULL;
    LOG_COLUMNS (c, l) {
        bool groups_rows = c->keys.n < c->present;
        if (!name_says(c->column->name, ROLE_SESSION) || !groups_rows ||
            !may_be_session(l, c))
            continue;
        if (!best || c->keys.n > best->keys.n) best = c;
    }
    l->session = (struct log_role){best, "its name says so"};
}

void log_find_named_ids(struct log_reading *l)
{
    if (!l->user.c)
        l->user = (struct log_role){find_named(l, ROLE_USER), "its name says so"};
    if (!l->item.c)
        l->item = (struct log_role){find_named(l, ROLE_ITEM), "its name says so"};
    if (!l->session.c) find_named_session(l);
}

/* ---- the columns that describe no other ---- */

static bool is_candidate(const struct log_reading *l, const struct event_column *c)
{
    enum { LONGEST_ID = 64 };
    const struct guess_profile *p = c->column->profile;
    if (!may_hold_ids(l, c) || 2 * c->present < l->table.n_rows) return false;
    if (is_declared_id(c)) return true;
    bool is_measure =
        guess_hints(c->column->name) & (HINT_NUMBER | HINT_AMOUNT | HINT_OUTCOME) ||
        c->column->said == SAID_FLOAT;
    return !is_measure && p->bytes <= LONGEST_ID * p->values &&
           10 * c->keys.n <= 9 * c->present;
}

/* Of two columns that say the same, such as an id and a title, the shorter one is the id. */
static bool is_better_id(const struct event_column *a, const struct event_column *b)
{
    uint64_t a_bytes = a->column->profile->bytes, b_bytes = b->column->profile->bytes;
    if (a->is_clock && b->is_clock && a->keys.n != b->keys.n)
        return a->keys.n > b->keys.n;
    return a_bytes != b_bytes ? a_bytes < b_bytes : a < b;
}

/* Whether another column decides this one, as the item decides its category. */
static bool is_described(struct log_reading *l, const struct event_column *c)
{
    LOG_COLUMNS (other, l) {
        bool has_id_role =
            other == l->user.c || other == l->item.c || other == l->session.c;
        if (other == c || !(has_id_role || is_candidate(l, other))) continue;
        if (2 * other->keys.n < c->keys.n || !decides(l, other, c)) continue;
        if (has_id_role || !decides(l, c, other) || is_better_id(other, c)) return true;
    }
    return false;
}

/* The candidates that nothing decides, the most varied first. */
struct free_ids {
    struct event_column *v[EVENT_COLUMNS];
    size_t n;
};

static struct free_ids find_free_ids(struct log_reading *l)
{
    struct free_ids ids = {0};
    LOG_COLUMNS (c, l) {
        if (!is_candidate(l, c) || is_described(l, c)) continue;
        if (l->user.c && decides(l, c, l->user.c))
            continue; /* It is a session of the user. */
        size_t i = ids.n++;
        for (; i > 0 && pattern_variety(ids.v[i - 1]) < pattern_variety(c); i--)
            ids.v[i] = ids.v[i - 1];
        ids.v[i] = c;
    }
    return ids;
}

/* Whether the first n are far more varied than the others. */
static bool stand_out(const struct free_ids *ids, size_t n)
{
    return ids->n == n || (ids->n > n && pattern_variety(ids->v[n - 1]) >
                                             4 * pattern_variety(ids->v[n]));
}

/* ---- which of two columns is the user ---- */

static bool is_numbered(struct log_reading *l, const struct event_column *c)
{
    for (size_t i = 0; i < l->table.n_columns; i++)
        if (l->numbered[i] == c) return true;
    return false;
}

static double evenness(const struct event_column *c)
{
    return pattern_variety(c) / (double)c->keys.n;
}

/* Each test returns why a rather than b is the user, or NULL. */

static const char *by_position(struct log_reading *l, const struct event_column *a,
                               const struct event_column *b)
{
    return is_numbered(l, a) && !is_numbered(l, b) ? "another column numbers its rows"
                                                   : NULL;
}

static const char *by_visits(struct log_reading *l, const struct event_column *a,
                             const struct event_column *b)
{
    enum { LONG_VISIT = 30 };
    if (!l->time.c || !l->time.c->is_clock) return NULL;
    /* An item with many rows in a short life looks like a long visit. */
    if (a->present > LONG_VISIT * a->keys.n && evenness(a) < 1.15 * evenness(b))
        return NULL;
    double lead = pattern_burstiness(&l->table, a, l->time.c) -
                  pattern_burstiness(&l->table, b, l->time.c);
    /* Chance alone gives a lead of about the root of 1 / rows. */
    bool is_clear = lead > 0.1 + 3 / sqrt((double)l->table.n_rows);
    return is_clear ? "its rows come in short visits" : NULL;
}

static bool is_more_even(const struct event_column *a, const struct event_column *b)
{
    return evenness(a) > 1.4 * evenness(b);
}

/* The last two tests are weak, and a wide table without times is rarely a log of events. */
static bool looks_like_log(const struct log_reading *l)
{
    return l->time.c || l->g->n_own <= 5;
}

static const char *by_files(struct log_reading *l, const struct event_column *a,
                            const struct event_column *b)
{
    bool is_sorted =
        pattern_is_contiguous(&l->table, a) && !pattern_is_contiguous(&l->table, b);
    return is_sorted && looks_like_log(l) && !is_more_even(b, a)
               ? "the files keep its rows together"
               : NULL;
}

static const char *by_popularity(struct log_reading *l, const struct event_column *a,
                                 const struct event_column *b)
{
    return looks_like_log(l) && is_more_even(a, b)
               ? "it has no few values with most of the rows, as items have"
               : NULL;
}

static void take_pair(struct log_reading *l, struct event_column *user,
                      struct event_column *item, const char *why)
{
    if (log_why_unfit(l, user, ROLE_USER) || log_why_unfit(l, item, ROLE_ITEM)) return;
    l->user = (struct log_role){user, why};
    l->item = (struct log_role){item, "it is the other column with many ids"};
}

static void tell_pair_apart(struct log_reading *l, struct event_column *pair[2])
{
    static const char *(*const tests[])(struct log_reading *, const struct event_column *,
                                        const struct event_column *) = {
        by_position, by_visits, by_files, by_popularity};
    for (size_t i = 0; i < sizeof tests / sizeof *tests; i++)
        for (size_t k = 0; k < 2; k++) {
            const char *why = tests[i](l, pair[k], pair[1 - k]);
            if (!why) continue;
            take_pair(l, pair[k], pair[1 - k], why);
            return;
        }
    /* Files of bare pairs have the user first by convention. */
    if (l->g->n_own != 2) return;
    take_pair(l, &l->table.columns[0], &l->table.columns[1],
              "it is the first of two columns of ids");
    if (!l->user.c) return;
    log_line(
        LOG_WARN, "init",
        "neither names nor values tell the user from the item; if the first column is not the user, give --user COLUMN");
}

/* ---- sessions and their users ---- */

static bool is_session_of(struct log_reading *l, const struct event_column *session,
                          const struct event_column *user)
{
    if (pattern_dependence(&l->table, session, user) < 0.98) return false;
    if (l->time.c && l->time.c->is_clock)
        return pattern_is_brief(&l->table, session, l->time.c);
    return log_numbers_sessions(l, user, session);
}

/* The start of a session belongs to it as its user does. */
static bool runs_with_clock(const struct log_reading *l, const struct event_column *c)
{
    size_t near = 0;
    if (!c->is_clock || !l->time.c) return false;
    for (size_t row = 0; row < l->table.n_rows; row++)
        near += fabs(event_number(c, row) - event_number(l->time.c, row)) < 86400;
    return 2 * near > l->table.n_rows;
}

/* A region also belongs to the session, but has far fewer values than there are users. */
static struct event_column *find_user_of(struct log_reading *l,
                                         const struct event_column *session)
{
    struct event_column *best = NULL;
    double most = fmax(30, pattern_variety(session) / 50);
    LOG_COLUMNS (c, l) {
        if (!is_candidate(l, c) || c->keys.n >= session->keys.n ||
            pattern_variety(c) <= most)
            continue;
        if (log_why_unfit(l, c, ROLE_USER)) continue;
        if (runs_with_clock(l, c) || !is_session_of(l, session, c)) continue;
        best = c;
        most = pattern_variety(c);
    }
    return best;
}

static void find_session_of_user(struct log_reading *l)
{
    struct event_column *best = NULL;
    LOG_COLUMNS (c, l) {
        if (!is_candidate(l, c) || c->keys.n <= l->user.c->keys.n ||
            (best && c->keys.n <= best->keys.n))
            continue;
        if (is_session_of(l, c, l->user.c)) best = c;
    }
    l->session = (struct log_role){best, "it divides the rows of each user into visits"};
}

/* ---- by the values ---- */

/* The column that was taken for the user may be a session, with the user in another column. */
static void look_above_user(struct log_reading *l)
{
    struct event_column *user = find_user_of(l, l->user.c);
    if (user) {
        l->session =
            (struct log_role){l->user.c, "it divides the rows of each user into visits"};
        l->user = (struct log_role){user, "each session belongs to one of its values"};
    } else if (l->time.c && l->time.c->is_clock) {
        l->user_is_session = pattern_is_brief(&l->table, l->user.c, l->time.c);
    }
}

static void fill_open_roles(struct log_reading *l)
{
    bool has_user = l->user.c || l->session.c;
    if (has_user && l->item.c) return;
    struct free_ids ids = find_free_ids(l);
    if (!has_user && !l->item.c) {
        if (stand_out(&ids, 2)) tell_pair_apart(l, ids.v);
    } else if (stand_out(&ids, 1) &&
               !log_why_unfit(l, ids.v[0], has_user ? ROLE_ITEM : ROLE_USER)) {
        *(has_user ? &l->item : &l->user) =
            (struct log_role){ids.v[0], "it is the only other column with many ids"};
    }
    if (!has_user && l->user.c) look_above_user(l);
}

void log_find_other_ids(struct log_reading *l)
{
    fill_open_roles(l);
    if (!l->session.c) {
        if (l->user.c && l->item.c && !l->user_is_session) find_session_of_user(l);
        return;
    }
    if (!l->user.c)
        l->user = (struct log_role){find_user_of(l, l->session.c),
                                    "each session belongs to one of its values"};
    bool is_mostly_known = l->user.c && 2 * l->user.c->present >= l->table.n_rows;
    if (is_mostly_known || l->q->user) return;
    l->user = (struct log_role){
        l->session.c, l->user.c ? "it is the session, and most rows have no user"
                                : "it is the session, and the log has no user"};
    l->session.c = NULL;
    l->user_is_session = true;
}
