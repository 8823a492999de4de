/* Turns the feed's conditions on events into joins with the event log. */
#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "cli/init/lists/step_plan.h"
#include "common/base/text/raw_text.h"

/* ---- names ---- */

static bool feed_has_name(const struct settings *f, const char *name)
{
    for (size_t i = 0; i < f->n_features; i++)
        if (guess_contains(f->features[i].names.v, f->features[i].names.n, name)) return true;
    for (size_t i = 0; i < f->n_tasks; i++)
        if (!strcmp(f->tasks[i].name, name)) return true;
    for (size_t i = 0; i < f->model.n_blocks; i++)
        if (!strcmp(f->model.blocks[i].name, name)) return true;
    return guess_contains(f->ranking.scores.key, f->ranking.scores.n, name) ||
           guess_contains(f->ranking.params.key, f->ranking.params.n, name);
}

static bool is_taken(const struct step *s, const char *name)
{
    return feed_has_name(s->feed, name) || guess_find(s->g, name) || guess_contains(s->lists.names, s->lists.n, name) ||
           text_set_find(&s->names, raw_text_of(name)) != SET_NONE;
}

const char *step_new_name(struct step *s, const char *name)
{
    /* A plain word needs quotes neither in YAML nor in an expression. */
    struct buffer word = {0};
    if (!isalpha((unsigned char)*name)) buffer_puts(&word, "x");
    for (const char *c = name; *c; c++) buffer_add(&word, isalnum((unsigned char)*c) ? c : "_", 1);
    name = guess_take(s->g, &word);
    while (*name && is_taken(s, name)) name = guess_print(s->g, "%s_", name);
    return text_set_add(&s->names, raw_text_of(name)) == SET_NONE ? "" : name;
}

/* ---- conditions ---- */

/* Returns the conjunction of two conditions. Either may be NULL, which is true. */
static const char *both(struct step *s, const char *a, const char *b)
{
    if (!a || !b) return a ? a : b;
    return guess_print(s->g, "(%s) and (%s)", a, b);
}

static const char *kind_is(struct step *s, const char *kinds)
{
    return guess_print(s->g, strchr(kinds, ',') ? "%s in [%s]" : "%s == %s", s->event, kinds);
}

static const char *kind_is_not(struct step *s, const char *kinds)
{
    if (!kinds) return NULL;
    return guess_print(s->g, strchr(kinds, ',') ? "%s not in [%s]" : "%s != %s", s->event, kinds);
}

/* Returns the condition's text for use inside a larger expression, or NULL if it reads a column that is not in
 * columns[n]. A condition that is just a column's name is quoted if necessary. */
static const char *read_with(struct step *s, const struct text_cfg *condition, const char *const *columns, size_t n)
{
    struct expr *e;
    if (expr_parse(condition, columns, n, &e, NULL) != ST_OK) return NULL;
    expr_destroy(e);
    return guess_contains(columns, n, condition->text) ? guess_quoted(s->g, condition->text) : condition->text;
}

/* A filter of the old feed, sorted by where the new feed can evaluate it: on the joined event log, or on the rows of
 * recommended items. At most one member is set. */
struct condition {
    const char *on_events, *on_rows;
};

static enum status place_condition(struct step *s, const struct text_cfg *text, struct condition *out,
                                   struct error *err)
{
    *out = (struct condition){0};
    if (!text->text) return ST_OK;
    out->on_rows = read_with(s, text, s->lists.names, s->lists.n);
    if (!out->on_rows) out->on_events = read_with(s, text, s->g->names, s->g->n_columns);
    if (out->on_rows || out->on_events) return ST_OK;
    return config_fail(err, text->at,
                       "neither the lists nor the events have all the columns of '%s'; "
                       "log these columns with the events in %s",
                       text->text, s->q->actions.files.v[0]);
}

/* Narrows the condition *where, if necessary, so that it rejects the events that only say that an item was shown. A
 * condition such as `event != "like"` was written for a log without such events, and would wrongly match them. */
static enum status leave_out_displays(struct step *s, const char **where, struct error *err)
{
    uint64_t n;
    if (!s->displays || strstr(*where, s->displays)) return ST_OK;
    TRY(step_count_events(s, both(s, *where, kind_is(s, s->displays)), &n, err));
    if (n) *where = both(s, *where, kind_is_not(s, s->displays));
    return ST_OK;
}

/* ---- joins ---- */

static size_t most_joins(const struct settings *feed)
{
    return feed->n_tasks + feed->data.n_counters + 1;
}

/* Adds a join with the event log, and returns the name of the flag that tells whether it has matched. Equal
 * conditions share a join. */
static const char *add_join(struct step *s, struct step_join join)
{
    for (size_t i = 0; join.where && i < s->n_joins; i++)
        if (s->joins[i].where && !strcmp(s->joins[i].where, join.where)) return s->joins[i].flag;
    assert(s->n_joins < most_joins(s->feed));
    join.flag = step_new_name(s, join.flag);
    s->joins[s->n_joins++] = join;
    return join.flag;
}

/* Translates a condition of the existing feed, which is about a row of the event log, into an expression about a row
 * of the log of recommended items. The expression reads the flag of a join with the event log, which is added if
 * necessary. */
static enum status translate(struct step *s, const struct text_cfg *text, const char *name, const char **out,
                             struct error *err)
{
    struct condition c;
    TRY(place_condition(s, text, &c, err));
    if (c.on_events) TRY(leave_out_displays(s, &c.on_events, err));
    if (!s->n_joins) {
        const char *where = c.on_events ? c.on_events : kind_is_not(s, s->unchosen);
        add_join(s, (struct step_join){both(s, where, s->event_filter), "chosen"});
    }
    if (c.on_events)
        *out =
            add_join(s, (struct step_join){both(s, c.on_events, s->event_filter), guess_print(s->g, "has_%s", name)});
    else
        *out = both(s, s->joins[0].flag, c.on_rows && strcmp(c.on_rows, "1") != 0 ? c.on_rows : NULL);
    return ST_OK;
}

static enum status keep_filter(struct step *s, struct error *err)
{
    const struct data_cfg *data = &s->feed->data;
    struct condition c;
    /* The existing feed's data.train.where is not carried over if its training and test rows come from the same
     * files. The filter then only splits off the newest rows for testing. It would also exclude the logged
     * recommendations, which are newer still. */
    if (data->eval.files.n && guess_contains(data->train.files.v, data->train.files.n, data->eval.files.v[0]))
        return ST_OK;
    TRY(place_condition(s, &data->train.where, &c, err));
    s->row_filter = c.on_rows;
    s->event_filter = c.on_events;
    return ST_OK;
}

enum status step_plan_joins(struct step *s, struct error *err)
{
    const struct settings *f = s->feed;
    ARENA_ARRAY(s->g->arena, s->joins, most_joins(f));
    ARENA_ARRAY(s->g->arena, s->labels, f->n_tasks);
    ARENA_ARRAY(s->g->arena, s->counted, f->data.n_counters + 1);
    TRY(guess_status(s->g, ST_OK, err));
    TRY(keep_filter(s, err));
    for (size_t k = 0; k < f->n_tasks; k++) TRY(translate(s, &f->tasks[k].label, f->tasks[k].name, &s->labels[k], err));
    for (size_t i = 0; i < f->data.n_counters; i++) {
        const struct counter_cfg *c = &f->data.counters[i];
        TRY(translate(s, &c->where, c->name, &s->counted[i], err));
    }
    if (s->displays) s->displayed = add_join(s, (struct step_join){kind_is(s, s->displays), "displayed"});
    s->row_filter = both(s, s->displayed, s->row_filter);
    return ST_OK;
}
