/* Finds the kinds of events in a log, such as views and purchases, and which of them is the goal. It also decides
 * after which kinds an item counts as seen, so that the feed no longer recommends it. */
#include <ctype.h>
#include <string.h>

#include "cli/init/columns/dropped_columns.h"
#include "cli/init/columns/guess_words.h"
#include "cli/init/guess_impl.h"
#include "cli/init/log/log_reading.h"
#include "data/feature/values/values.h"

/* A behaviour with fewer rows is too rare to be learnt or to show a habit. */
enum { ENOUGH_ROWS = 20, ENOUGH_SHARE = 2000 };
/* If at least this share of a behaviour's events repeats an item, a feed that left out seen items would miss too
 * many. */
static const double OFTEN = 0.1;
/* If at least this share of a behaviour's events follow another behaviour on the same item, as purchases follow the
 * cart, the feed keeps recommending an item after that earlier behaviour. The limit is higher than OFTEN, because
 * all the items that are never bought would then crowd the feed too. */
static const double OFTEN_NEXT = 0.25;

/* ---- what follows what, for one user and one item ---- */

/* Counts of the kinds of events that follow each other for a user and an item. Kinds are codes of the event column.
 * Without that column, all rows are of kind 0. */
struct sequels {
    size_t n_kinds, rows[GUESS_BEHAVIOURS];
    size_t after[GUESS_BEHAVIOURS][GUESS_BEHAVIOURS]; /* [j][k] rows of behaviour j with an earlier row of k */
    size_t next[GUESS_BEHAVIOURS][GUESS_BEHAVIOURS];  /* [j][k] rows of behaviour j directly after a row of k */
    size_t all_rows, repeats;
};

/* What the current user has done with an item. Events with the same time do not count as following each other. */
struct item_past {
    size_t user;              /* 1 + the index of the user whom this entry describes; 0: unused */
    double time;              /* the time of the item's latest event */
    unsigned earlier, latest; /* bit sets of the kinds of events that came before `time`, and at it */
    uint32_t last_kind;
};

static void add_event(struct sequels *s, struct item_past *past, uint32_t kind, double time)
{
    if (past->latest && time > past->time) {
        s->next[kind][past->last_kind]++;
        past->earlier |= past->latest;
        past->latest = 0;
    }
    for (size_t k = 0; k < s->n_kinds; k++) s->after[kind][k] += past->earlier >> k & 1;
    s->repeats += past->earlier != 0;
    s->rows[kind]++;
    s->all_rows++;
    past->latest |= 1u << kind;
    past->last_kind = kind;
    past->time = time;
}

/* Prefetches for a loop over the rows grouped by user, which jumps about in memory. For the row FAR places after i,
 * it fetches the codes of the item and the time. For the row NEAR places after i, whose codes have arrived by now,
 * it fetches the entries that these codes point to. */
ALWAYS_INLINE void prefetch_rows(const struct log_reading *l, const struct event_groups *users, size_t i,
                                 const struct item_past *pasts)
{
    enum { NEAR = 16, FAR = 32 };
    const struct event_column *item = l->item.c, *time = l->time.c;
    if (i + FAR >= users->start[users->n]) return;
    const uint32_t near = users->rows[i + NEAR], far = users->rows[i + FAR];
    PREFETCH(&item->codes[far]);
    if (item->codes[near] != NO_VALUE) PREFETCH(&pasts[item->codes[near]]);
    if (!time) return;
    PREFETCH(&time->codes[far]);
    if (time->codes[near] != NO_VALUE) PREFETCH(&time->values[time->codes[near]]);
}

static enum status count_sequels(struct log_reading *l, const struct event_column *event, struct sequels *s,
                                 struct error *err)
{
    const struct event_groups *users = event_table_group(&l->table, l->user.c);
    struct item_past *pasts = mem_zeroed(l->item.c->keys.n + 1, sizeof *pasts);
    if (!pasts) return guess_no_memory(err);
    *s = (struct sequels){.n_kinds = event ? event->keys.n : 1};
    for (size_t user = 0; user < users->n; user++)
        for (size_t i = users->start[user]; i < users->start[user + 1]; i++) {
            prefetch_rows(l, users, i, pasts);
            uint32_t row = users->rows[i], item = l->item.c->codes[row], kind = event ? event->codes[row] : 0;
            if (item == NO_VALUE || kind == NO_VALUE || log_has_failed(l, row)) continue;
            if (pasts[item].user != user + 1) pasts[item] = (struct item_past){.user = user + 1};
            add_event(s, &pasts[item], kind, l->time.c ? event_number(l->time.c, row) : (double)row);
        }
    mem_free(pasts);
    return ST_OK;
}

/* Whether kind j comes after kind k, as a purchase comes after a view. Values that change at random
 * follow each other equally often in both directions. */
static bool follows(const struct sequels *s, size_t j, size_t k)
{
    double forth = (double)s->next[j][k], back = (double)s->next[k][j];
    return forth >= 0.05 * (double)s->rows[j] && forth > 1.5 * back && forth - back > 4 * sqrt(forth + back);
}

static size_t count_followed(const struct sequels *s, size_t j)
{
    size_t n = 0;
    for (size_t k = 0; k < s->n_kinds; k++) n += follows(s, j, k);
    return n;
}

static bool has_enough_rows(const struct sequels *s, size_t k)
{
    return s->rows[k] >= ENOUGH_ROWS && s->rows[k] * ENOUGH_SHARE >= s->all_rows;
}

/* ---- the column ---- */

/* Returns the code of a kind of event in any spelling, or NO_VALUE. */
static uint32_t find_value(const struct event_column *c, const char *text)
{
    for (uint32_t k = 0; k < c->keys.n; k++)
        if (log_is_same_kind(c->values[k].text, text)) return k;
    return NO_VALUE;
}

/* Whether the column's name says that it holds the kind of event. One that is just called `event` and holds 0 and 1
 * says whether one happened. */
static bool is_named_event(const struct event_column *c)
{
    const char *name = c->column->name;
    bool is_flag = true;
    for (size_t k = 0; k < c->keys.n; k++)
        is_flag &= values_truth((struct text){c->values[k].text, strlen(c->values[k].text)}) >= 0;
    return name_says(name, ROLE_EVENT) && (!is_flag || guess_hints(name) & HINT_KEY);
}

static enum status has_steps(struct log_reading *l, const struct event_column *c, bool *has, struct error *err)
{
    struct sequels s = {0};
    *has = false;
    if (guess_hints(c->column->name) & (HINT_NUMBER | HINT_AMOUNT | HINT_OUTCOME)) return ST_OK;
    if (name_tells_period(c->column->name)) return ST_OK;
    if (name_tells_repeat(c->column->name) || name_tells_future(c->column->name)) return ST_OK;
    const struct guess_profile *p = c->column->profile;
    if (guess_is_number(p) && p->low >= 0 && p->high <= 1) return ST_OK; /* The column is a label or a flag. */
    TRY(count_sequels(l, c, &s, err));
    for (size_t j = 0; j < s.n_kinds; j++) *has |= count_followed(&s, j) > 0;
    return ST_OK;
}

enum { GOAL_MERIT = 5 };

/* Rates how likely it is that column c holds each row's kind of event, such as view or purchase. A higher *merit is
 * more likely, and 0 rules the column out. */
static enum status merit_of_event(struct log_reading *l, const struct event_column *c, int *merit, struct error *err)
{
    *merit = 0;
    if (log_has_role(l, c) || c->is_position || c->is_clock) return ST_OK;
    bool is_known = log_has_words_of_kinds(c);
    if ((c->keys.n > GUESS_BEHAVIOURS && !is_known) || 2 * c->present < l->table.n_rows) return ST_OK;
    bool is_named = is_named_event(c), is_stepwise = false;
    if (!is_named && !is_known && !log_is_attribute(l, c)) TRY(has_steps(l, c, &is_stepwise, err));
    bool has_goal = l->q->goal && find_value(c, l->q->goal) != NO_VALUE;
    *merit = is_named && is_known ? 4 : is_known ? 3 : is_named ? 2 : is_stepwise;
    if (log_is_status(c) && !has_goal) *merit = 0;
    if (has_goal && (*merit || !log_is_attribute(l, c))) *merit += GOAL_MERIT;
    return ST_OK;
}

enum status log_find_event(struct log_reading *l, struct error *err)
{
    struct event_column *best = NULL;
    int most = 0;
    if (l->event.c) return ST_OK;
    LOG_COLUMNS (c, l) {
        int merit;
        TRY(merit_of_event(l, c, &merit, err));
        if (merit <= most) continue;
        most = merit;
        best = c;
    }
    l->event.c = best;
    return ST_OK;
}

/* ---- the order of importance ---- */

struct ranked_kinds {
    const struct sequels *s;
    enum interest interest[GUESS_BEHAVIOURS]; /* the interest that each kind of event shows, by its code */
    uint32_t codes[GUESS_BEHAVIOURS];         /* the kinds' codes, in the order of guess_retrieval.behaviours */
    size_t n_positive;
};

static bool is_positive(enum interest interest)
{
    return interest > INTEREST_NONE;
}

static bool comes_before(const struct ranked_kinds *kinds, size_t a, size_t b)
{
    const struct sequels *s = kinds->s;
    enum interest x = kinds->interest[a], y = kinds->interest[b];
    if (is_positive(x) != is_positive(y)) return is_positive(x);
    if (x != y) return x < y;
    /* If two kinds of events show equally strong interest in an item, the commoner one counts as more important,
     * since its task has more rows to learn from. */
    if (x != INTEREST_UNKNOWN) return s->rows[a] < s->rows[b];
    if (count_followed(s, a) != count_followed(s, b)) return count_followed(s, a) < count_followed(s, b);
    return s->rows[a] > s->rows[b];
}

static void rank_kinds(const struct event_column *event, uint32_t goal, struct ranked_kinds *kinds)
{
    for (uint32_t k = 0; k < event->keys.n; k++) {
        kinds->interest[k] = log_interest_of(&event->values[k]);
        if (k == goal && !is_positive(kinds->interest[k])) kinds->interest[k] = INTEREST_UNKNOWN;
        kinds->n_positive += is_positive(kinds->interest[k]);
        size_t i = k;
        for (; i > 0 && comes_before(kinds, k, kinds->codes[i - 1]); i--) kinds->codes[i] = kinds->codes[i - 1];
        kinds->codes[i] = k;
    }
}

/* Returns the index in `kinds` of the most important kind of event with enough rows, or else of the most important
 * one. */
static size_t best_learnable_kind(const struct ranked_kinds *kinds)
{
    for (size_t i = kinds->n_positive; i-- > 0;)
        if (has_enough_rows(kinds->s, kinds->codes[i])) return i;
    return kinds->n_positive - 1;
}

static void choose_goal(const struct ranked_kinds *kinds, uint32_t asked, struct guess_retrieval *r)
{
    size_t last = kinds->n_positive - 1, i = last;
    if (asked != NO_VALUE) {
        while (kinds->codes[i] != asked) i--;
        r->goal_why = "--goal names it";
    } else {
        i = best_learnable_kind(kinds);
        uint32_t code = kinds->codes[i];
        if (i < last)
            r->goal_why = "those that matter more have too few rows";
        else if (kinds->interest[code] != INTEREST_UNKNOWN)
            r->goal_why = "its name shows the most interest";
        else
            r->goal_why = count_followed(kinds->s, code) ? "it follows the other kinds" : "it is the rarest kind";
    }
    r->goal = &r->behaviours[i];
}

/* ---- behaviours ---- */

static bool is_name_taken(struct guess *g, const struct guess_retrieval *r, const char *name)
{
    WORD_LIST(reserved, "mean", "shared", "next", "history", "default");
    for (size_t i = 0; i < r->n_behaviours; i++)
        if (!strcmp(r->behaviours[i].name, name)) return true;
    return word_is_one_of(name, reserved) || guess_find(g, name) || guess_is_dropped(g, name) ||
           guess_quoted(g, name) != name;
}

/* Returns the task name for a kind of event: "Add to cart" gives add_to_cart, and 4 gives event_4. */
static const char *name_of_task(struct guess *g, const struct guess_retrieval *r, const char *value)
{
    enum { MOST_WORDS = 4 };
    struct words w;
    const char *name = "";
    words_split(value, &w);
    for (size_t i = 0; i < w.n && i < MOST_WORDS; i++) name = guess_append(g, name, "_", w.v[i]);
    if (!*name) name = guess_print(g, "%zu", r->n_behaviours + 1);
    if (isdigit((unsigned char)*name)) name = guess_print(g, "event_%s", name);
    while (*name && is_name_taken(g, r, name)) name = guess_print(g, "%s_", name);
    return name;
}

/* Whether users often return to an item after the behaviour with index `place`, for the same behaviour or a more
 * important one. */
static bool is_come_back_to(const struct ranked_kinds *kinds, size_t place)
{
    const struct sequels *s = kinds->s;
    uint32_t k = kinds->codes[place];
    for (size_t i = place < kinds->n_positive ? place : 0; i < kinds->n_positive; i++) {
        uint32_t j = kinds->codes[i];
        double often = j == k ? OFTEN : OFTEN_NEXT;
        bool is_often = (double)s->after[j][k] >= often * (double)s->rows[j];
        if (is_often && s->after[j][k] >= ENOUGH_ROWS) return true;
    }
    return false;
}

/* Whether a feed should stop recommending an item to a user after an event of the behaviour with index `place`. It
 * should not if users often return to the item after such an event. If users return after every positive behaviour,
 * the item also stays after a neutral event, such as an impression, but not after a dislike. */
static bool makes_seen(const struct ranked_kinds *kinds, size_t place)
{
    if (is_come_back_to(kinds, place)) return false;
    if (kinds->interest[kinds->codes[place]] != INTEREST_NONE) return true;
    for (size_t i = 0; i < kinds->n_positive; i++)
        if (!is_come_back_to(kinds, i)) return true;
    return false;
}

static const char *test_of_values(struct log_reading *l, struct log_spellings values)
{
    return guess_print(l->g, values.n == 1 ? "%s == %s" : "%s in [%s]", guess_quoted(l->g, l->event.c->column->name),
                       values.constants);
}

/* Estimates the log's rows of this kind that a task can learn. Events without an item, such as the start of a
 * session, teach it nothing. */
static double rows_to_learn(const struct log_reading *l, uint32_t kind)
{
    const struct event_table *t = &l->table;
    size_t n = 0;
    for (size_t row = 0; row < t->n_rows; row++)
        n += l->event.c->codes[row] == kind && l->item.c->codes[row] != NO_VALUE && !log_has_failed(l, row);
    return (double)n * (double)t->all_rows / (double)t->n_rows;
}

static void add_behaviour(struct log_reading *l, const struct ranked_kinds *kinds, struct guess_retrieval *r)
{
    struct guess *g = l->g;
    const struct sequels *s = kinds->s;
    size_t place = r->n_behaviours;
    uint32_t code = kinds->codes[place];
    struct guess_behaviour *b = &r->behaviours[place];
    b->value = l->event.c->values[code].text;
    b->label = guess_both(g, test_of_values(l, l->spellings[code]), r->label);
    b->test = guess_both(g, b->label, r->usable);
    b->name = name_of_task(g, r, b->value);
    b->rows = rows_to_learn(l, code);
    b->is_positive = place < kinds->n_positive;
    l->event.c->values[code].is_against = !b->is_positive;
    b->makes_seen = makes_seen(kinds, place);
    for (size_t i = 0; i < s->n_kinds && s->rows[code]; i++)
        b->after[i] = (double)s->after[code][kinds->codes[i]] / (double)s->rows[code];
    r->n_behaviours++;
}

/* An expression for the rows of the chosen behaviours; NULL if that is all rows, or none. */
static const char *test_of(struct log_reading *l, const struct guess_retrieval *r, const bool *chosen)
{
    struct log_spellings values = {0};
    size_t n = 0;
    for (size_t i = 0; i < r->n_behaviours; i++) {
        if (!chosen[i]) continue;
        const struct log_spellings *kind = &l->spellings[find_value(l->event.c, r->behaviours[i].value)];
        values.constants = guess_append(l->g, values.constants, ", ", kind->constants);
        values.n += kind->n;
        n++;
    }
    if (n == r->n_behaviours && l->event.c->present == l->table.n_rows) return NULL;
    return n ? test_of_values(l, values) : NULL;
}

static void sum_up_behaviours(struct log_reading *l, struct guess_retrieval *r)
{
    bool positive[GUESS_BEHAVIOURS], seen[GUESS_BEHAVIOURS];
    r->repeats = true;
    for (size_t i = 0; i < r->n_behaviours; i++) {
        positive[i] = r->behaviours[i].is_positive;
        seen[i] = r->behaviours[i].makes_seen;
        r->repeats &= !seen[i];
    }
    r->label = guess_both(l->g, test_of(l, r, positive), r->label);
    r->seen = test_of(l, r, seen);
}

static enum status describe_kinds(struct log_reading *l, const struct sequels *s, struct guess_retrieval *r,
                                  struct error *err)
{
    const struct event_column *c = l->event.c;
    struct ranked_kinds kinds = {.s = s};
    const char *values = "";
    for (size_t k = 0; k < c->keys.n; k++)
        values = guess_print(l->g, "%s%s'%.30s'", values, k ? ", " : "", c->values[k].text);
    uint32_t goal = l->q->goal ? find_value(c, l->q->goal) : NO_VALUE;
    if (l->q->goal && goal == NO_VALUE)
        return error_set(err, ST_USAGE, "--goal: column '%s' has no value '%s'; choose one of %s", c->column->name,
                         l->q->goal, values);
    rank_kinds(c, goal, &kinds);
    if (!kinds.n_positive)
        return error_set(err, ST_USAGE,
                         "no kind of event in column '%s' shows interest in an item; name one of %s with --goal VALUE",
                         c->column->name, values);
    r->event = (struct guess_role){c->column, l->event.why};
    while (r->n_behaviours < s->n_kinds) add_behaviour(l, &kinds, r);
    choose_goal(&kinds, goal, r);
    sum_up_behaviours(l, r);
    return ST_OK;
}

/* Checks the number of kinds in the event column again, since the first rows may have had fewer than the whole log. */
static enum status check_event(struct log_reading *l, struct error *err)
{
    const struct event_column *c = l->event.c;
    bool fits = c && c->keys.n <= GUESS_BEHAVIOURS && c->keys.n >= (l->q->goal ? 1 : 2);
    if (fits) return ST_OK;
    l->event.c = NULL;
    if (c && l->q->event && c->keys.n != 1)
        return error_set(err, ST_USAGE,
                         "--event: column '%s' has %zu values, but a draft can have 1 to %d kinds of events",
                         c->column->name, c->keys.n, GUESS_BEHAVIOURS);
    if (l->q->goal)
        return error_set(
            err, ST_USAGE,
            "--goal: no column with kinds of events has the value '%s'; name that column with --event COLUMN",
            l->q->goal);
    return ST_OK;
}

enum status log_describe_behaviours(struct log_reading *l, struct guess_retrieval *r, struct error *err)
{
    struct sequels s = {0};
    TRY(log_merge_kinds(l, err));
    TRY(check_event(l, err));
    TRY(count_sequels(l, l->event.c, &s, err));
    r->log.repeat_share = s.all_rows ? (double)s.repeats / (double)s.all_rows : 0;
    r->repeats = r->log.repeat_share >= OFTEN;
    if (l->event.c) TRY(describe_kinds(l, &s, r, err));
    r->positive = guess_both(l->g, r->label, r->usable);
    if (r->has_false_users) r->seen = guess_both(l->g, r->seen, r->usable);
    return ST_OK;
}
