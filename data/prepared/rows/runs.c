/* Divides the features into *runs*, which are parsed together. A run grows as long as the next feature is of the
 * same kind, and its value is stored right after the previous one. */
#include "data/prepared/rows/runs.h"

static struct run run_from(const struct schema *s, size_t feature)
{
    const struct feature_plan *p = &s->plan->features[feature];
    struct run run = {.kind = RUN_OTHER, .first = feature, .n = 1, .at = p->at};
    if (p->from != FROM_COLUMN || s->plan->columns[p->column].missing) return run;
    if (p->store == STORE_SINGLE && s->features[feature].cfg->key == KEY_HASH) run.kind = RUN_KEYS;
    if (p->store == STORE_NUMBER && p->width == 1) run.kind = RUN_NUMBERS;
    run.columns[0] = (uint32_t)p->column;
    return run;
}

static bool continues(const struct run *run, const struct run *next)
{
    bool same_kind = run->kind != RUN_OTHER && next->kind == run->kind;
    bool is_adjacent = next->at == run->at + run->n;
    return same_kind && is_adjacent && run->n < PLAIN_ROW_COLUMNS;
}

static void mark_inputs(const struct schema_expr *e, bool *is_read)
{
    if (!e->expr) return;
    for (size_t i = 0; i < e->n; i++) is_read[e->inputs[i]] = true;
}

static void mark_feature(const struct schema *s, size_t feature, bool *is_read)
{
    const struct feature_plan *p = &s->plan->features[feature];
    if (p->from == FROM_COLUMN) is_read[p->column] = true;
    if (p->from == FROM_EXPR) mark_inputs(&p->expr, is_read);
    if (p->from != FROM_CROSS) return;
    for (size_t i = 0; i < 2; i++) mark_feature(s, p->cross[i], is_read);
}

static void mark_tasks(const struct schema *s, bool *is_read)
{
    for (size_t k = 0; k < s->settings->n_tasks; k++) {
        const struct task_plan *t = &s->plan->tasks[k];
        mark_inputs(&t->label, is_read);
        mark_inputs(&t->present, is_read);
        mark_inputs(&t->weight, is_read);
        mark_inputs(&t->duration, is_read);
    }
    mark_inputs(&s->plan->group, is_read);
}

enum status runs_find(const struct schema *s, size_t n_columns, const size_t *kept, size_t n_kept, struct arena *arena,
                      struct runs *out, struct error *err)
{
    bool *is_read;
    *out = (struct runs){0};
    ARENA_ARRAY(arena, is_read, n_columns);
    ARENA_ARRAY(arena, out->v, s->n_features);
    ARENA_ARRAY(arena, out->other_columns, n_columns);
    TRY(arena_status(arena, "columns", err));
    for (size_t f = 0; f < s->n_features; f++) {
        const struct run next = run_from(s, f);
        struct run *last = out->n ? &out->v[out->n - 1] : NULL;
        if (last && continues(last, &next))
            last->columns[last->n++] = next.columns[0];
        else
            out->v[out->n++] = next;
        if (next.kind == RUN_OTHER) mark_feature(s, f, is_read);
    }
    mark_tasks(s, is_read);
    for (size_t k = 0; k < n_kept; k++) is_read[kept[k]] = true;
    for (size_t c = 0; c < n_columns; c++)
        if (is_read[c]) out->other_columns[out->n_other_columns++] = c;
    return ST_OK;
}
