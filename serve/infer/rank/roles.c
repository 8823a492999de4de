/* Finds the inputs that each feature reads, and from these its role in ranking: user, item or
 * pair. Each feature has exactly one role. */
#include "serve/infer/rank/roles.h"

#include <string.h>

#include "common/kinds/loss.h"
#include "model/assemble/calibration.h"
#include "model/assemble/tables.h"
#include "serve/infer/named.h"

/* ---- what a feature reads ---- */

typedef void column_visit(const struct mtps_model *m, size_t column, void *arg);

static void visit_expr(const struct mtps_model *m, const struct schema_expr *e, column_visit *visit, void *arg)
{
    for (size_t i = 0; i < e->n; i++) visit(m, e->inputs[i], arg);
}

static void visit_feature(const struct mtps_model *m, size_t feature, column_visit *visit, void *arg)
{
    const struct feature_plan *p = &m->schema->plan->features[feature];
    if (p->from == FROM_COLUMN) visit(m, p->column, arg);
    if (m->inputs.vector_of[feature] != SIZE_MAX) visit(m, m->inputs.vector_of[feature], arg);
    if (p->from == FROM_EXPR) visit_expr(m, &p->expr, visit, arg);
    if (p->follows) visit_feature(m, p->leader, visit, arg);
    if (p->from != FROM_CROSS) return;
    for (size_t i = 0; i < 2; i++) visit_feature(m, p->cross[i], visit, arg);
}

/* The inputs of a request that a feature or a column depends on. */
struct sources {
    const struct roles *roles;
    bool any_varies;
    size_t first; /* the first input found that is not optional; SIZE_MAX: none */
    bool several;
    bool reads_time;
    bool is_unsteady; /* some counter changes with the time or with a request's events */
};

static void add_input(struct sources *s, size_t input, bool is_optional)
{
    s->any_varies |= s->roles->varies[input];
    if (is_optional) return;
    if (s->first == SIZE_MAX) s->first = input;
    s->several |= input != s->first;
}

static void add_time(struct sources *s)
{
    s->reads_time = true;
    s->any_varies |= s->roles->time_varies;
}

static void add_table(struct sources *s, const struct loaded_join *join)
{
    if (side_table_is_dated(&join->table)) add_time(s);
    for (size_t k = 0; k < join->n_keys; k++) add_input(s, join->keys[k].sent, join->keys[k].join != NULL);
}

/* Adds the inputs that a column depends on to `sources`. A counter depends on the columns of its `of`, and a column
 * of a side table on the inputs that give its key, directly or through other side tables. */
static void add_source(const struct mtps_model *m, size_t column, void *sources)
{
    struct sources *s = sources;
    const struct loaded_column *c = &m->inputs.columns[column];
    add_input(s, c->sent, c->join || c->counter || c->is_only_sent);
    for (size_t t = 0; c->join && t < c->join->n_chain; t++) add_table(s, c->join->chain[t]);
    if (!c->counter) return;
    add_time(s);
    s->is_unsteady |= !c->counter->is_steady;
    for (size_t k = 0; k < c->counter->n_of; k++) add_source(m, c->counter->of[k], s);
}

static struct sources sources_of(const struct roles *r, const struct mtps_model *m, size_t feature)
{
    struct sources s = {.roles = r, .first = SIZE_MAX};
    visit_feature(m, feature, add_source, &s);
    return s;
}

static struct sources sources_of_columns(const struct roles *r, const struct mtps_model *m, const bool *columns)
{
    struct sources s = {.roles = r, .first = SIZE_MAX};
    for (size_t c = 0; c < m->schema->plan->n_columns; c++)
        if (columns[c]) add_source(m, c, &s);
    return s;
}

/* Returns the one input of a request that alone decides a feature's value, given all that the feature depends on.
 * SIZE_MAX if there are several, or if a counter makes the value change with time or events. */
static size_t deciding_input(const struct sources *s)
{
    return s->several || s->is_unsteady ? SIZE_MAX : s->first;
}

/* ---- roles ---- */

/* Finds the input with the item's id: of those that vary between candidates, the one that alone decides the most
 * input columns of the model. SIZE_MAX if there is none. `width` is zeroed scratch for each input. */
static size_t find_item_input(const struct roles *r, const struct mtps_model *m, size_t *width)
{
    size_t best = SIZE_MAX;
    for (size_t i = 0; i < m->schema->n_features; i++) {
        const struct sources s = sources_of(r, m, i);
        size_t input = deciding_input(&s);
        if (input == SIZE_MAX || !r->varies[input]) continue;
        if (m->inputs.v[input].is_list || m->inputs.v[input].is_number) continue;
        width[input] += m->schema->features[i].width;
        if (best == SIZE_MAX || width[input] > width[best]) best = input;
    }
    return best;
}

static enum infer_role role_of_sources(const struct roles *r, struct sources s)
{
    if (!s.any_varies) return ROLE_USER;
    bool is_item = r->item_input != SIZE_MAX && deciding_input(&s) == r->item_input;
    return is_item ? ROLE_ITEM : ROLE_PAIR;
}

static enum infer_role role_of_keys(const struct roles *r, const struct mtps_model *m, size_t feature)
{
    return role_of_sources(r, sources_of(r, m, feature));
}

enum infer_role roles_of_columns(const struct roles *r, const struct mtps_model *m, const bool *columns)
{
    return role_of_sources(r, sources_of_columns(r, m, columns));
}

/* Returns whether a feature depends on the user, the item or the pair. A list under attention depends on its target,
 * too. */
static enum infer_role role_of(const struct roles *r, const struct mtps_model *m, size_t feature)
{
    const struct schema_feature *f = &m->schema->features[feature];
    enum infer_role own = role_of_keys(r, m, feature);
    bool attends = f->kind == FEATURE_ID && f->pool == POOL_ATTENTION;
    return attends && role_of_keys(r, m, f->target) != own ? ROLE_PAIR : own;
}

/* Chooses the features whose embedding rows come multiplied by the first layer (small_tables.h). An item's lists
 * qualify, since they are short, such as its tags. Other lists are often histories, whose many such rows would take
 * longer to add than their pooled vector takes to multiply. */
static void choose_small_tables(struct roles *r, const struct mtps_model *m, const enum infer_role *of_feature)
{
    for (size_t i = 0; i < m->schema->n_features; i++) {
        bool is_short = !m->schema->features[i].multi || of_feature[i] == ROLE_ITEM;
        r->is_small[i] = is_short && small_tables_have(&m->small, i);
    }
}

static enum status find_time(struct roles *r, const struct mtps_model *m, struct error *err)
{
    bool *columns, *is_read;
    ARENA_ARRAY(&r->arena, columns, m->schema->plan->n_columns);
    ARENA_ARRAY(&r->arena, is_read, m->inputs.n_wide);
    TRY(arena_status(&r->arena, "the plan for ranking", err));
    loaded_choose_clocks(m, columns);
    loaded_find_places(m, columns, is_read);
    for (size_t i = 0; i < m->inputs.n_wide; i++) r->time_varies |= is_read[i] && r->varies[i];
    return ST_OK;
}

/* ---- what is parsed for each role ---- */

/* Flags for the features and columns to parse, from which a struct row_part is made. */
struct choice {
    bool *columns, *features;
};

static void choose_column(const struct mtps_model *m, size_t column, void *choice)
{
    (void)m;
    ((struct choice *)choice)->columns[column] = true;
}

static void choose_keys(const struct mtps_model *m, size_t feature, struct choice *c)
{
    c->features[feature] = true;
    visit_feature(m, feature, choose_column, c);
}

void roles_choose_feature(const struct mtps_model *m, size_t feature, bool *features, bool *columns)
{
    choose_keys(m, feature, &(struct choice){columns, features});
}

static void choose_feature(struct roles *r, const struct mtps_model *m, size_t feature, enum infer_role role,
                           struct choice *choices)
{
    const struct schema_feature *f = &m->schema->features[feature];
    if (role == ROLE_PAIR && !sources_of(r, m, feature).any_varies) {
        r->lists[r->n_lists++] = f->place;
        role = ROLE_USER;
    }
    choose_keys(m, feature, &choices[role]);
}

/* Chooses the columns that are needed to turn a candidate's logits into its scores. */
static void choose_last_steps(const struct roles *r, const struct mtps_model *m, struct choice *c)
{
    if (m->calibration && m->calibration->by != SIZE_MAX) choose_keys(m, m->calibration->by, c);
    for (size_t k = 0; k < m->settings->n_tasks; k++)
        if (loss_has_duration(m->settings->tasks[k].loss))
            visit_expr(m, &m->schema->plan->tasks[k].duration, choose_column, c);
    for (size_t t = 0; !r->score_counters.n && t < m->named.ranking->n_terms; t++)
        visit_expr(m, &m->named.term_exprs[t], choose_column, c);
}

/* Decides whether the named scores can be computed for all candidates at once, and if so lists the counters that
 * they read in r->score_counters. There are three conditions. The scores read no column but counters. All candidates
 * have the same time. And the request does not send a value of its own for any of those counters. */
static void choose_score_counters(struct roles *r, const struct mtps_model *m, struct choice *groups)
{
    size_t n = m->named.ranking->n_columns;
    if (!m->named.of_counters || r->time_varies || r->has_sent_counter) return;
    for (size_t i = 0; i < n; i++)
        if (r->varies[m->inputs.columns[m->named.columns[i]].sent]) return;
    for (size_t i = 0; i < n; i++) {
        const struct loaded_counter *c = named_counter(m, i);
        r->score_counters.v[r->score_counters.n++] = (size_t)(c - m->history.counters);
        for (size_t k = 0; k < c->n_of; k++) groups->columns[c->of[k]] = true;
    }
}

/* Builds in *out the list of features and columns to parse for one role (user, item or pair), from the flags in `c`.
 * If all candidates share one time, the time's columns are parsed only with the user. Otherwise they are added to
 * every role. */
static enum status make_part(struct roles *r, const struct mtps_model *m, enum infer_role role, struct choice c,
                             struct row_part *out, struct error *err)
{
    size_t *list;
    ARENA_ARRAY(&r->arena, list, m->schema->plan->n_columns);
    TRY(arena_status(&r->arena, "the plan for ranking", err));
    *out = (struct row_part){.columns = list,
                             .features = c.features,
                             .features_only = out != &r->parts[ROLE_PAIR],
                             .keeps_times = role != ROLE_USER && !r->time_varies};
    if (!out->keeps_times) loaded_choose_clocks(m, c.columns);
    loaded_find_places(m, c.columns, r->reads[role]);
    for (size_t i = 0; i < m->schema->plan->n_columns; i++)
        if (c.columns[i]) list[out->n_columns++] = i;
    return ST_OK;
}

/* Lists in r->pair_counters the counters that must be computed separately for each user-item pair. These are the
 * counters among the columns in `of_pairs`, except those computed for a whole chunk at once (r->deferred). It also
 * marks the columns that they group by in `groups`. */
static void choose_groups(struct roles *r, const struct mtps_model *m, const bool *of_pairs, struct choice *groups)
{
    for (size_t i = 0; i < m->history.n_counters; i++) {
        const struct loaded_counter *counter = &m->history.counters[i];
        bool is_read = false;
        for (size_t c = 0; c < m->schema->plan->n_columns; c++)
            is_read |=
                of_pairs[c] && m->inputs.columns[c].counter == counter && !deferred_features_count(r->deferred, c);
        if (is_read) r->pair_counters.v[r->pair_counters.n++] = i;
        if (is_read)
            for (size_t k = 0; k < counter->n_of; k++) groups->columns[counter->of[k]] = true;
    }
}

static bool has_pairs(const struct roles *r, const struct mtps_model *m)
{
    bool any = m->has_durations || (m->named.ranking->n_terms && !r->score_counters.n);
    for (size_t i = 0; i < m->schema->n_features; i++) any |= r->parts[ROLE_PAIR].features[i];
    return any;
}

/* Lists the inputs besides the id that an item's features read. By sending one, a request can override what the
 * bundle stores for the item. Most are optional inputs, but not all: in a bundle without side tables, an item's
 * vector is an ordinary input. */
static void find_overrides(struct roles *r, const struct mtps_model *m, const bool *item_columns)
{
    loaded_find_places(m, item_columns, r->reads[ROLE_ITEM]);
    for (size_t i = 0; i < m->inputs.n_wide; i++)
        if (r->reads[ROLE_ITEM][i] && i != r->item_input) r->overrides[r->n_overrides++] = i;
}

static void open_choice(struct roles *r, const struct mtps_model *m, struct choice *c)
{
    ARENA_ARRAY(&r->arena, c->columns, m->schema->plan->n_columns);
    ARENA_ARRAY(&r->arena, c->features, m->schema->n_features);
}

static enum status make_parts(struct roles *r, const struct mtps_model *m, const enum infer_role *of_feature,
                              struct error *err)
{
    struct choice choices[N_ROLES], groups;
    for (size_t role = 0; role < N_ROLES; role++) {
        open_choice(r, m, &choices[role]);
        ARENA_ARRAY(&r->arena, r->reads[role], m->inputs.n_wide);
    }
    open_choice(r, m, &groups);
    ARENA_ARRAY(&r->arena, r->score_counters.v, m->history.n_counters);
    ARENA_ARRAY(&r->arena, r->pair_counters.v, m->history.n_counters);
    TRY(arena_status(&r->arena, "the plan for ranking", err));
    for (size_t i = 0; i < m->schema->n_features; i++) choose_feature(r, m, i, of_feature[i], choices);
    choose_score_counters(r, m, &groups);
    choose_last_steps(r, m, &choices[ROLE_PAIR]);
    loaded_choose_groups(m, choices[ROLE_USER].columns);
    loaded_choose_groups(m, choices[ROLE_ITEM].columns);
    r->is_cacheable = !r->time_varies || !sources_of_columns(r, m, choices[ROLE_ITEM].columns).reads_time;
    /* Finds the inputs by which a request can override an item's stored values. This must precede make_part(), which
     * adds the columns of the row's time to the item's. Otherwise sending a time would count as such an override,
     * and the items would never be cached. */
    find_overrides(r, m, choices[ROLE_ITEM].columns);
    for (enum infer_role role = 0; role < N_ROLES; role++)
        TRY(make_part(r, m, role, choices[role], &r->parts[role], err));
    TRY(deferred_features_create(m, &r->parts[ROLE_PAIR], NULL, &r->deferred, err));
    choose_groups(r, m, choices[ROLE_PAIR].columns, &groups);
    loaded_choose_groups(m, choices[ROLE_PAIR].columns);
    loaded_find_places(m, choices[ROLE_PAIR].columns, r->reads[ROLE_PAIR]);
    TRY(make_part(r, m, ROLE_PAIR, groups, &r->groups, err));
    r->has_pairs = has_pairs(r, m);
    return ST_OK;
}

/* ---- the whole ---- */

static void fill_inputs(const struct mtps_model *m, const enum infer_role *of_feature, const bool *is_small,
                        enum infer_role *role, bool *projected)
{
    const struct model_tables *t = m->kinds;
    for (size_t i = 0; i < m->schema->n_features; i++) {
        if (t->wide[i]) role[t->wide_input[i]] = of_feature[i];
        for (const struct task_input *own = t->task_inputs_of[i]; own; own = own->next)
            role[own->input] = of_feature[i];
        if (!t->deep[i]) continue;
        role[t->deep_input[i]] = of_feature[i];
        projected[t->deep_input[i]] = m->tables.projected[i] != NULL || (is_small && is_small[i]);
    }
}

enum status roles_split(const struct mtps_model *m, const enum infer_role *of_feature, const bool *is_small,
                        bool many_users, struct infer_split **out, struct error *err)
{
    struct arena arena = {0};
    enum infer_role *role;
    bool *projected;
    ARENA_ARRAY(&arena, role, model_n_inputs(m->model));
    ARENA_ARRAY(&arena, projected, model_n_inputs(m->model));
    enum status st = arena_status(&arena, "the plan for ranking", err);
    if (st == ST_OK) {
        const struct infer_split_spec spec = {role, projected, many_users};
        fill_inputs(m, of_feature, is_small, role, projected);
        st = infer_split_create(m->infer, &spec, out, err);
    }
    arena_close(&arena);
    return st;
}

enum status roles_open(struct roles *r, const struct mtps_model *m, const bool *varies, bool has_sent_counter,
                       struct error *err)
{
    enum infer_role *of_feature;
    size_t *width;
    *r = (struct roles){.has_sent_counter = has_sent_counter};
    ARENA_ARRAY(&r->arena, r->varies, m->inputs.n_wide);
    ARENA_ARRAY(&r->arena, r->overrides, m->inputs.n_wide);
    ARENA_ARRAY(&r->arena, r->lists, m->schema->n_ids);
    ARENA_ARRAY(&r->arena, of_feature, m->schema->n_features);
    ARENA_ARRAY(&r->arena, r->is_small, m->schema->n_features);
    ARENA_ARRAY(&r->arena, width, m->inputs.n);
    TRY(arena_status(&r->arena, "the plan for ranking", err));
    memcpy(r->varies, varies, m->inputs.n_wide * sizeof *varies);
    TRY(find_time(r, m, err));
    r->item_input = find_item_input(r, m, width);
    for (size_t i = 0; i < m->schema->n_features; i++) of_feature[i] = role_of(r, m, i);
    choose_small_tables(r, m, of_feature);
    TRY(make_parts(r, m, of_feature, err));
    return roles_split(m, of_feature, r->is_small, false, &r->split, err);
}

void roles_close(struct roles *r)
{
    infer_split_destroy(r->split);
    deferred_features_destroy(r->deferred);
    arena_close(&r->arena);
    *r = (struct roles){0};
}
