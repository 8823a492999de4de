#include "data/prepared/read/dataset_stats.h"

#include <math.h>

#include "common/base/mem.h"
#include "data/feature/number_lists.h"
#include "data/prepared/read/cursor.h"

struct counting {
    const struct schema *schema;
    struct dataset_stats *out;
    struct key_set *features, *tables; /* the keys met so far */
    float *labels;                     /* [n_tasks] of a row */
    size_t n_features;                 /* that are counted */
};

/* ---- a row ---- */

static bool add_key(struct counting *c, size_t feature, uint64_t key)
{
    const struct schema_feature *f = &c->schema->features[feature];
    struct feature_stats *s = &c->out->features[feature];
    size_t known = c->features[feature].n;
    s->values++;
    if (f->kind == FEATURE_ID && f->cfg->key == KEY_UINT64 && key >> 63) s->high++;
    uint32_t index = key_set_add(&c->features[feature], key);
    if (index != known || f->kind != FEATURE_ID) return index != SET_NONE;
    return key_set_add(&c->tables[f->table], key) != SET_NONE;
}

static bool count_number(struct feature_stats *t, double v)
{
    if (isnan(v)) return false;
    if (!t->values || v < t->low) t->low = v;
    if (!t->values || v > t->high_value) t->high_value = v;
    t->mean += v; /* divided at the end */
    t->values++;
    return true;
}

static bool count_numbers(struct feature_stats *t, const struct column *columns,
                          size_t width, size_t row)
{
    bool any = false;
    for (size_t j = 0; j < width; j++) any |= count_number(t, (double)column_number(&columns[j], row));
    return any;
}

static bool count_feature(struct counting *c, const struct page_slice *s, size_t feature)
{
    const struct feature_plan *p = &c->schema->plan->features[feature];
    const struct column *column = &s->page->columns[layout_column(s->page->layout, feature)];
    struct feature_stats *t = &c->out->features[feature];
    uint64_t missing = p->store == STORE_SINGLE ? feature_missing_key() : LEVEL_MISSING;
    for (size_t i = 0; i < s->n; i++) {
        size_t row = s->rows[i], first = row, end = row + 1;
        if (p->store == STORE_NUMBER) {
            t->filled += count_numbers(t, column, p->width, row);
            continue;
        }
        if (p->store == STORE_MULTI) {
            first = page_starts(s->page, p->at)[row];
            end = page_starts(s->page, p->at)[row + 1];
        } else if (column_key(column, row) == missing) {
            continue;
        }
        t->filled += first < end;
        for (size_t cell = first; cell < end; cell++)
            if (number_list_is(c->schema->features[feature].cfg))
                count_number(t, (double)number_list_number(column_key(column, cell)));
            else if (!add_key(c, feature, column_key(column, cell)))
                return false;
    }
    return true;
}

static void count_labels(struct counting *c, const struct page *p, size_t row)
{
    const struct settings *settings = c->schema->settings;
    size_t n = settings->n_tasks;
    for (size_t k = 0; k < n; k++)
        c->labels[k] = column_number(&p->columns[p->layout->labels + k], row);
    for (size_t k = 0; k < n; k++) {
        struct task_stats *t = &c->out->tasks[k];
        double y = funnel_label(settings, c->labels, k), w = 1;
        funnel_count(settings, c->labels, k, &t->funnel);
        if (c->schema->plan->row_weights)
            w = column_number(&p->columns[p->layout->weights + k], row);
        if (isnan(y) || w == 0) continue;
        if (!t->present || y < t->low) t->low = y;
        if (!t->present || y > t->high) t->high = y;
        t->present++;
        t->weight += w;
        t->sum += w * y;
    }
}

static enum status count_slice(void *arg, const struct page_slice *s, struct error *err)
{
    struct counting *c = arg;
    for (size_t f = 0; f < c->n_features; f++)
        if (!count_feature(c, s, f)) return mem_error(err, "statistics", 0);
    for (size_t i = 0; i < s->n; i++) count_labels(c, s->page, s->rows[i]);
    return ST_OK;
}

/* ---- the whole ---- */

static void add_up(struct counting *c)
{
    const struct schema *s = c->schema;
    struct dataset_stats *o = c->out;
    for (size_t f = 0; f < s->n_features; f++) {
        struct feature_stats *t = &o->features[f];
        t->distinct = c->features[f].n;
        if ((s->plan->features[f].store == STORE_NUMBER || number_list_is(s->features[f].cfg)) && t->values)
            t->mean /= (double)t->values;
        if (t->values) o->slots++;
        if (s->features[f].kind == FEATURE_ID) o->values += t->values;
        o->high += t->high;
    }
    for (size_t t = 0; t < s->n_tables; t++) o->distinct += c->tables[t].n;
}

static enum status run(struct counting *c, const struct dataset *d, struct error *err)
{
    struct cursor *cursor;
    TRY(cursor_open(d, &cursor, err));
    enum status st = cursor_walk(cursor, NULL, 0, dataset_rows(d), count_slice, c, err);
    cursor_close(cursor);
    add_up(c);
    return st;
}

static enum status count(const struct dataset *d, size_t n_features, struct dataset_stats *out,
                         struct error *err)
{
    const struct schema *s = dataset_schema(d);
    *out = (struct dataset_stats){.rows = dataset_rows(d),
                                  .rows_all = dataset_rows_all(d),
                                  .ignored_values = d->report.summary.ignored_values,
                                  .ignored_names = d->report.ignored.n};
    struct counting c = {.schema = s,
                         .out = out,
                         .n_features = n_features,
                         .features = mem_zeroed(s->n_features, sizeof *c.features),
                         .tables = mem_zeroed(s->n_tables, sizeof *c.tables),
                         .labels = mem_array(s->settings->n_tasks, sizeof *c.labels)};
    out->tasks = mem_zeroed(s->settings->n_tasks, sizeof *out->tasks);
    out->features = mem_zeroed(s->n_features, sizeof *out->features);
    bool ok = out->tasks && out->features && c.features && c.tables && c.labels;
    enum status st = ok ? run(&c, d, err) : mem_error(err, "statistics", 0);
    for (size_t f = 0; c.features && f < s->n_features; f++) key_set_close(&c.features[f]);
    for (size_t t = 0; c.tables && t < s->n_tables; t++) key_set_close(&c.tables[t]);
    mem_free(c.features);
    mem_free(c.tables);
    mem_free(c.labels);
    if (st != ST_OK) dataset_stats_close(out);
    return st;
}

enum status dataset_stats(const struct dataset *d, struct dataset_stats *out,
                          struct error *err)
{
    return count(d, dataset_schema(d)->n_features, out, err);
}

enum status dataset_label_stats(const struct dataset *d, struct dataset_stats *out,
                                struct error *err)
{
    return count(d, 0, out, err);
}

void dataset_stats_close(struct dataset_stats *s)
{
    mem_free(s->tasks);
    mem_free(s->features);
    s->tasks = NULL;
    s->features = NULL;
}
