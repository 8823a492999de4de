#include <inttypes.h>
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "common/config/seen.h"
#include "common/config/source_settings.h"
#include "common/kinds/loss.h"
#include "common/math/target.h"
#include "data/counters/arithmetic/key.h"
#include "data/feature/schema_plan.h"
#include "data/feature/vector_tables.h"

/* Texts carry their length, so that no text can look like two. */
static void put_text(struct buffer *w, const char *key, const char *text)
{
    if (text) buffer_printf(w, " %s=%zu:%s", key, strlen(text), text);
}

static void put_list(struct buffer *w, const char *key, const struct list_cfg *l)
{
    buffer_printf(w, " %s=%zu[", key, l->n);
    for (size_t i = 0; i < l->n; i++) put_text(w, "", l->v[i]);
    buffer_printf(w, "]");
}

static void put_source(struct buffer *w, const struct source_cfg *s)
{
    buffer_printf(w, " format=%d header=%d skip=%zu trim=%d encoding=%d", (int)s->format,
                  s->header, s->skip_lines, s->trim, (int)s->encoding);
    if (s->quotes != QUOTES_DOUBLE || s->backslash)
        buffer_printf(w, " quotes=%d backslash=%d", (int)s->quotes, s->backslash);
    if (s->short_rows) buffer_printf(w, " short_rows=1");
    if (s->skip_empty_rows) buffer_printf(w, " skip_empty_rows=1");
    put_text(w, "delimiter", s->delimiter);
    put_list(w, "columns", &s->columns);
    put_list(w, "missing", &s->missing);
}

static void put_features(struct buffer *w, const struct schema *s)
{
    for (size_t i = 0; i < s->n_features; i++) {
        const struct schema_feature *f = &s->features[i];
        const struct feature_plan *p = &s->plan->features[i];
        const struct feature_cfg *c = f->cfg;
        buffer_printf(w, "feature kind=%d", (int)f->kind);
        put_text(w, "name", f->name);
        if (vector_feature_is_brought(s, i))
            put_text(w, "own_vector_or_id", c->column);
        else if (p->from == FROM_EXPR)
            put_text(w, "expr", c->expr.text);
        else if (p->from == FROM_CROSS)
            buffer_printf(w, " cross=%zu,%zu", p->cross[0], p->cross[1]);
        else
            put_text(w, "column", s->plan->columns[p->column].name);
        if (c->has_missing) put_list(w, "missing", &c->missing);
        if (f->kind == FEATURE_DENSE) buffer_printf(w, " width=%zu", f->width);
        if (f->kind == FEATURE_ID) {
            buffer_printf(w, " table=%zu key=%d multi=%d bucketize=%zu", f->table,
                          (int)c->key, f->multi, c->bucketize);
            put_text(w, "split", c->split);
            if (f->weighted) put_text(w, "weight_split", c->weight_split);
            if (f->multi)
                buffer_printf(w, " keep=%d max_len=%zu", (int)c->keep, c->max_len);
            if (p->skipped) buffer_puts(w, " skips_items=1");
            if (p->follows) buffer_printf(w, " leader=%zu", p->leader);
        }
        buffer_printf(w, "\n");
    }
    for (size_t t = 0; t < s->n_tables; t++) {
        buffer_printf(w, "table");
        put_text(w, "name", s->table_names[t]);
        buffer_printf(w, "\n");
    }
}

static void put_tasks(struct buffer *w, const struct schema *s)
{
    for (size_t k = 0; k < s->settings->n_tasks; k++) {
        const struct task_cfg *t = &s->settings->tasks[k];
        const struct task_plan *p = &s->plan->tasks[k];
        buffer_printf(w, "task bce=%d", loss_is_binary(t->loss));
        put_text(w, "name", t->name);
        if (p->label.expr) put_text(w, "label", t->label.text);
        if (p->present.expr) put_text(w, "present", t->present.text);
        if (p->weight.expr) put_text(w, "row_weight", t->row_weight.text);
        if (loss_has_amounts(t->loss)) buffer_printf(w, " time=1");
        if (loss_is_retrieval(t->loss)) buffer_printf(w, " positives=1");
        if (p->duration.expr) put_text(w, "duration", t->duration.text);
        buffer_printf(w, "\n");
    }
}

/* How the rows are made is in their text. */
static void put_tally(struct buffer *w, const struct source_cfg *s)
{
    buffer_printf(w, " smooth=%.17g", s->items.smooth);
    put_text(w, "count", s->items.count);
}

static void put_events(struct buffer *w, const struct data_cfg *data, const struct events_cfg *e)
{
    buffer_printf(w, " wait=%.17g early=%.17g", e->wait, e->early);
    put_text(w, "flag", e->flag);
    put_list(w, "match", &e->match);
    put_text(w, "event_time", e->time.text);
    put_text(w, "row_time", data->time.text);
}

static void put_counters(struct buffer *w, const struct data_cfg *data)
{
    for (size_t i = 0; i < data->n_counters; i++) {
        const struct counter_cfg *c = &data->counters[i];
        if (seen_is_unhashed(data, c)) continue;
        buffer_printf(w, "counter gap=%.17g gives=%d", c->gap, (int)c->gives);
        put_text(w, "name", c->name);
        put_list(w, "of", &c->of);
        put_text(w, "time", c->time.text);
        if (!counter_is_plain(c))
            buffer_printf(w, " definition=%" PRIx64 " settles=%.17g", counter_definition(c),
                          c->settles);
        buffer_printf(w, "\n");
    }
}

const char *schema_describe(const struct schema *s)
{
    const struct data_cfg *data = &s->settings->data;
    struct buffer w = {0};
    put_features(&w, s);
    put_tasks(&w, s);
    for (size_t j = 0; j < data->n_joins; j++) {
        buffer_printf(&w, "join");
        put_text(&w, "key", data->joins[j].key.text);
        if (data->joins[j].keys.n > 1) put_list(&w, "keys", &data->joins[j].keys);
        put_source(&w, &data->joins[j].source);
        if (data->joins[j].source.items.given) put_tally(&w, &data->joins[j].source);
        if (data->joins[j].replaces) buffer_puts(&w, " replace");
        if (data->joins[j].as_of.text) {
            put_text(&w, "as_of", data->joins[j].as_of.text);
            put_text(&w, "row_time", data->time.text);
        }
        if (data->joins[j].events.given) put_events(&w, data, &data->joins[j].events);
        buffer_printf(&w, "\n");
    }
    put_counters(&w, data);
    const struct values_cfg *v = &data->values;
    if (v->reading == READ_NORMALIZED)
        buffer_printf(&w, "values normalized %d %d%s%s%s\n", (int)v->decimal, (int)v->dates,
                      v->hex_ids ? " hex_ids" : "", v->typed ? " typed" : "", v->matches_spelling ? "" : " by_value");
    if (v->reading == READ_NORMALIZED && source_values_are_unwrapped(s->settings))
        buffer_puts(&w, "unwrapped\n");
    buffer_printf(&w, "slot order=%d", (int)data->slot.order);
    put_text(&w, "separator", data->slot.separator);
    put_list(&w, "fixed", &data->slot.fixed);
    if (s->plan->group.expr) put_text(&w, "group", data->group.text);
    buffer_printf(&w, "\ndictionary_limit=%zu labels_optional=%d\n",
                  data->dictionary_limit, s->plan->labels_optional);
    const char *text = w.failed ? NULL : arena_strdup(s->arena, w.text);
    buffer_close(&w);
    return text;
}
