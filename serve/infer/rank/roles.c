/* Finds the inputs that each feature reads, and from these its role in ranking: user, item or
 * pair. Each feature has exactly one role. */
#include "serve/infer/rank/roles.h"

#include <string.h>

#include "model/assemble/calibration.h"
#include "model/assemble/tables.h"

/* ---- what a feature reads ---- */

typedef void column_visit(const struct mtps_model *m, size_t column, void *arg);

static void visit_expr(const struct mtps_model *m, const struct schema_expr *e,
                       column_visit *visit, void *arg)
{
    for (size_t i = 0; i < e->n; i++) visit(m, e->inputs[i], arg);
}

static void visit_feature(const struct mtps_model *m, size_t feature, column_visit *visit,
                          void *arg)
{
    const struct feature_plan *p = &m->schema->plan->features[feature];
    if (p->from == FROM_COLUMN) visit(m, p->column, arg);
    if (p->from == FROM_EXPR) visit_expr(m, &p->expr, visit, arg);
    for (size_t i = 0; p->from == FROM_CROSS && i < 2; i++)
        visit_feature(m, p->cross[i], visit, arg);
}

static bool is_attended(const struct schema_feature *f)
{
    return f->kind == FEATURE_ID && f->pool == POOL_ATTENTION;
}

/* The inputs that something reads. */
struct sources {
    const bool *varies;
    bool *reads; /* [n_wide] receives them, with the optional ones; or NULL */
    bool any_varies;
    size_t first; /* of those that are not optional; SIZE_MAX: none */
    bool several;
};

static void add_input(struct sources *s, size_t input, bool is_optional)
{
    if (s->reads) s->reads[input] = true;
    s->any_varies |= s->varies[input];
    if (is_optional) return;
    if (s->first == SIZE_MAX) s->first = input;
    s->several |= input != s->first;
}

/* A column of a side table leads to the input that is the key of its chain of tables. */
static void add_source(const struct mtps_model *m, size_t column, void *sources)
{
    const struct loaded_column *c = &m->inputs.columns[column];
    for (; c->join; c = &c->join->key) add_input(sources, c->sent, true);
    add_input(sources, c->sent, false);
}

static struct sources sources_of_keys(const struct mtps_model *m, const bool *varies,
                                      size_t feature)
{
    struct sources s = {.varies = varies, .first = SIZE_MAX};
    visit_feature(m, feature, add_source, &s);
    return s;
}

/* A list under attention depends on its target, too. */
static struct sources sources_of(const struct mtps_model *m, const bool *varies,
                                 size_t feature)
{
    const struct schema_feature *f = &m->schema->features[feature];
    struct sources s = sources_of_keys(m, varies, feature);
    if (is_attended(f)) visit_feature(m, f->target, add_source, &s);
    return s;
}

/* ---- roles ---- */

/* `width` is zeroed scratch for each input. */
static size_t find_item_input(const struct mtps_model *m, const bool *varies,
                              size_t *width)
{
    size_t best = SIZE_MAX;
    for (size_t i = 0; i < m->schema->n_features; i++) {
        struct sources s = sources_of(m, varies, i);
        if (s.first == SIZE_MAX || s.several || !varies[s.first]) continue;
        if (m->inputs.v[s.first].is_list || m->inputs.v[s.first].is_number) continue;
        width[s.first] += m->schema->features[i].width;
        if (best == SIZE_MAX || width[s.first] > width[best]) best = s.first;
    }
    return best;
}

static enum infer_role role_of(const struct roles *r, const struct mtps_model *m,
                               size_t feature)
{
    struct sources s = sources_of(m, r->varies, feature);
    if (!s.any_varies) return ROLE_USER;
    return !s.several && s.first == r->item_input ? ROLE_ITEM : ROLE_PAIR;
}

/* ---- what is parsed for each role ---- */

/* A row_part that is being made. */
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

static void choose_feature(struct roles *r, const struct mtps_model *m, size_t feature,
                           enum infer_role role, struct choice *choices)
{
    const struct schema_feature *f = &m->schema->features[feature];
    if (is_attended(f)) choose_keys(m, f->target, &choices[role]);
    if (role == ROLE_PAIR && !sources_of_keys(m, r->varies, feature).any_varies) {
        r->lists[r->n_lists++] = f->place;
        role = ROLE_USER;
    }
    choose_keys(m, feature, &choices[role]);
}

/* What turns a candidate's logits into its scores. */
static void choose_last_steps(const struct mtps_model *m, struct choice *c)
{
    if (m->calibration && m->calibration->by != SIZE_MAX)
        choose_keys(m, m->calibration->by, c);
    for (size_t k = 0; k < m->settings->n_tasks; k++)
        if (m->settings->tasks[k].loss == LOSS_COMPLETION)
            visit_expr(m, &m->schema->plan->tasks[k].duration, choose_column, c);
    for (size_t t = 0; t < m->named.ranking->n_terms; t++)
        visit_expr(m, &m->named.term_exprs[t], choose_column, c);
}

static void find_inputs(struct roles *r, const struct mtps_model *m, enum infer_role role)
{
    struct sources s = {.varies = r->varies, .reads = r->reads[role], .first = SIZE_MAX};
    for (size_t c = 0; c < m->schema->plan->n_columns; c++)
        if (r->parts[role].columns[c]) add_source(m, c, &s);
}

static bool has_pairs(const struct roles *r, const struct mtps_model *m)
{
    bool any = m->has_durations || m->named.ranking->n_terms > 0;
    for (size_t i = 0; i < m->schema->n_features; i++)
        any |= r->parts[ROLE_PAIR].features[i];
    return any;
}

static void find_overrides(struct roles *r, const struct mtps_model *m)
{
    for (size_t i = m->inputs.n; i < m->inputs.n_wide; i++)
        if (r->reads[ROLE_ITEM][i]) r->overrides[r->n_overrides++] = i;
}

static enum status make_parts(struct roles *r, const struct mtps_model *m,
                              const enum infer_role *of_feature, struct error *err)
{
    struct choice choices[N_ROLES];
    for (size_t role = 0; role < N_ROLES; role++) {
        ARENA_ARRAY(&r->arena, choices[role].columns, m->schema->plan->n_columns);
        ARENA_ARRAY(&r->arena, choices[role].features, m->schema->n_features);
        ARENA_ARRAY(&r->arena, r->reads[role], m->inputs.n_wide);
        r->parts[role] = (struct row_part){.columns = choices[role].columns,
                                           .features = choices[role].features,
                                           .features_only = role != ROLE_PAIR};
    }
    TRY(arena_status(&r->arena, "the plan for ranking", err));
    for (size_t i = 0; i < m->schema->n_features; i++)
        choose_feature(r, m, i, of_feature[i], choices);
    choose_last_steps(m, &choices[ROLE_PAIR]);
    for (enum infer_role role = 0; role < N_ROLES; role++) find_inputs(r, m, role);
    find_overrides(r, m);
    r->has_pairs = has_pairs(r, m);
    return ST_OK;
}

/* ---- the whole ---- */

/* The model's inputs are the deep features, then the wide ones (assemble.c). */
static void fill_inputs(const struct mtps_model *m, const enum infer_role *of_feature,
                        enum infer_role *role, bool *projected)
{
    size_t n = 0;
    for (size_t i = 0; i < m->schema->n_features; i++) {
        if (!m->kinds->deep[i]) continue;
        projected[n] = m->tables.projected[i] != NULL;
        role[n++] = of_feature[i];
    }
    for (size_t i = 0; i < m->schema->n_features; i++)
        if (m->kinds->wide[i]) role[n++] = of_feature[i];
}

enum status roles_split(const struct mtps_model *m, const enum infer_role *of_feature,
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
        fill_inputs(m, of_feature, role, projected);
        st = infer_split_create(m->infer, &spec, out, err);
    }
    arena_close(&arena);
    return st;
}

enum status roles_open(struct roles *r, const struct mtps_model *m, const bool *varies,
                       struct error *err)
{
    enum infer_role *of_feature;
    size_t *width;
    *r = (struct roles){0};
    ARENA_ARRAY(&r->arena, r->varies, m->inputs.n_wide);
    ARENA_ARRAY(&r->arena, r->overrides, m->inputs.n_wide);
    ARENA_ARRAY(&r->arena, r->lists, m->schema->n_ids);
    ARENA_ARRAY(&r->arena, of_feature, m->schema->n_features);
    ARENA_ARRAY(&r->arena, width, m->inputs.n);
    TRY(arena_status(&r->arena, "the plan for ranking", err));
    memcpy(r->varies, varies, m->inputs.n_wide * sizeof *varies);
    r->item_input = find_item_input(m, varies, width);
    for (size_t i = 0; i < m->schema->n_features; i++) of_feature[i] = role_of(r, m, i);
    TRY(make_parts(r, m, of_feature, err));
    return roles_split(m, of_feature, false, &r->split, err);
}

void roles_close(struct roles *r)
{
    infer_split_destroy(r->split);
    arena_close(&r->arena);
    *r = (struct roles){0};
}
