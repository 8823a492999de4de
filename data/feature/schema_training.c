/* Finds the columns that only training needs. */
#include "data/feature/schema_plan.h"

static void mark_inputs(struct schema_plan *p, const struct schema_expr *e, bool value)
{
    if (!e->expr) return;
    for (size_t i = 0; i < e->n; i++) p->columns[e->inputs[i]].for_training = value;
}

static void mark_features(struct schema *s, bool training_only)
{
    for (size_t i = 0; i < s->n_features; i++) {
        const struct feature_plan *f = &s->plan->features[i];
        if (s->features[i].cfg->training_only != training_only) continue;
        if (f->from == FROM_COLUMN) s->plan->columns[f->column].for_training = training_only;
        mark_inputs(s->plan, &f->expr, training_only);
    }
}

void schema_mark_training_columns(struct schema *s)
{
    struct schema_plan *p = s->plan;
    const struct task_plan *end = p->tasks + s->settings->n_tasks;
    mark_features(s, true);
    for (const struct task_plan *t = p->tasks; t < end; t++) mark_inputs(p, &t->weight, true);
    /* Clears the training-only mark of each column that is also read by an ordinary feature or by a task. */
    mark_features(s, false);
    for (const struct task_plan *t = p->tasks; t < end; t++) {
        mark_inputs(p, &t->label, false);
        mark_inputs(p, &t->present, false);
        mark_inputs(p, &t->duration, false);
    }
    mark_inputs(p, &p->group, false);
}
