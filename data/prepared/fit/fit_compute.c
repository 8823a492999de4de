/* Statistics of the training rows: read from beside the prepared file, or counted and kept there. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/math/target.h"
#include "data/prepared/cache/findings.h"
#include "data/prepared/fit/fit_count.h"
#include "data/prepared/fit/fit_feed.h"
#include "data/prepared/fit/fit_sample.h"

/* Of what statistics come to: another number when the same rows give other ones. */
enum { STATISTICS_VERSION = 3, LABEL_COLUMNS = 4, FUNNEL_COLUMNS = 3 };

struct fitting {
    const struct dataset *d;
    struct fit *fit;
    struct label_count *labels; /* [n_tasks] */
    const struct fit_source *past; /* or NULL */
    size_t lane_rows;
    struct fit_counter *counter; /* these two: NULL until rows are looked at */
    struct lane_sample *sample;
};

/* ---- kept beside the prepared file ---- */

static void add_feature(struct source_hash *h, const struct schema_feature *f)
{
    const struct feature_cfg *c = f->cfg;
    double numbers[] = {c->default_value, c->default_mean, (double)c->max_levels,
                        (double)c->n_transforms};
    source_hash_text(h, f->name);
    source_hash_add(h, numbers, sizeof numbers);
    for (size_t i = 0; i < c->n_transforms; i++) {
        const struct transform_cfg *t = &c->transform[i];
        double transform[] = {t->kind, t->low, t->high};
        source_hash_add(h, transform, sizeof transform);
    }
}

/* All that statistics depend on besides the prepared file, whose key covers the schema. */
static struct source_hash inputs_of(const struct dataset *d)
{
    const struct schema *s = d->schema;
    const struct settings *settings = s->settings;
    uint64_t words = d->file->n_blocks * (BLOCK_ROWS / 64);
    struct source_hash h = {STATISTICS_VERSION, 0};
    if (d->selected) source_hash_add(&h, d->selected, words * sizeof *d->selected);
    for (size_t i = 0; i < s->n_features; i++) add_feature(&h, &s->features[i]);
    for (size_t k = 0; k < settings->n_tasks; k++) {
        uint64_t task[] = {settings->tasks[k].loss, funnel_step(settings, k)};
        source_hash_text(&h, settings->tasks[k].name);
        source_hash_add(&h, task, sizeof task);
    }
    return h;
}

static bool has_shape(const struct named_array *a, enum dtype type, size_t rows, size_t cols)
{
    return a && a->type == type && a->rows == rows && a->cols == cols;
}

static bool take_findings(struct fitting *g, struct findings *found)
{
    size_t n = g->d->schema->settings->n_tasks;
    const struct named_array *labels = findings_find(found, "labels"),
                             *funnel = findings_find(found, "funnel");
    struct fit_source from = {findings_find, found};
    if (!has_shape(labels, DTYPE_F64, n, LABEL_COLUMNS) ||
        !has_shape(funnel, DTYPE_U64, n, FUNNEL_COLUMNS) ||
        fit_from_arrays(g->d->schema, &from, &g->fit, NULL) != ST_OK)
        return false;
    memcpy(g->labels, labels->data, n * sizeof *g->labels);
    memcpy(g->fit->funnel, funnel->data, n * sizeof *g->fit->funnel);
    return true;
}

static bool recall(struct fitting *g, const struct source_hash *inputs)
{
    struct findings found;
    if (!findings_open(g->d->file, "statistics", inputs, &found)) return false;
    bool ok = take_findings(g, &found);
    findings_close(&found);
    return ok;
}

static enum status keep(const struct fitting *g, const struct source_hash *inputs, struct error *err)
{
    _Static_assert(sizeof *g->labels == LABEL_COLUMNS * sizeof(double), "an array of doubles");
    _Static_assert(sizeof *g->fit->funnel == FUNNEL_COLUMNS * sizeof(uint64_t), "an array of integers");
    size_t n, tasks = g->d->schema->settings->n_tasks;
    TRY(fit_list_arrays(g->fit, err));
    const struct named_array *arrays = fit_arrays(g->fit, &n);
    struct named_array *all = mem_array(n + 2, sizeof *all);
    if (!all) return mem_error(err, "statistics", n * sizeof *all);
    memcpy(all, arrays, n * sizeof *all);
    all[n++] = (struct named_array){"labels", DTYPE_F64, tasks, LABEL_COLUMNS, 0, g->labels};
    all[n++] = (struct named_array){"funnel", DTYPE_U64, tasks, FUNNEL_COLUMNS, 0, g->fit->funnel};
    findings_keep(g->d->file, "statistics", inputs, all, n);
    mem_free(all);
    return ST_OK;
}

/* ---- labels ---- */

static enum status no_label(const struct fitting *g, size_t k, struct error *err)
{
    error_set(err, ST_DATA, "task %s: none of the %llu training rows has a label",
              g->d->schema->settings->tasks[k].name,
              (unsigned long long)dataset_rows(g->d));
    return error_hint(
        err, ST_DATA,
        "check the task's `present` and `row_weight`, and data.train.where");
}

static enum status equal_labels(const struct fitting *g, size_t k, struct error *err)
{
    error_set(err, ST_DATA, "task %s: all training labels are %g",
              g->d->schema->settings->tasks[k].name, g->labels[k].low);
    return error_hint(err, ST_DATA,
                      "a binary task needs both classes: check the task's `label`");
}

/* The earlier training's {presence, base} of the task, or NULL. */
static const double *past_labels(const struct fitting *g, size_t k)
{
    char name[512];
    snprintf(name, sizeof name, "fit/task/%s", g->d->schema->settings->tasks[k].name);
    const struct named_array *a = g->past ? g->past->find(g->past->arg, name) : NULL;
    return has_shape(a, DTYPE_F64, 2, 0) ? a->data : NULL;
}

static enum status take_labels(struct fitting *g, struct error *err)
{
    const struct settings *settings = g->d->schema->settings;
    struct fit *f = g->fit;
    for (size_t k = 0; k < settings->n_tasks; k++) {
        const struct task_cfg *t = &settings->tasks[k];
        const struct label_count *l = &g->labels[k];
        const double *past = past_labels(g, k);
        bool absent = !(l->weight > 0);
        if (absent && !past) return no_label(g, k, err);
        bool equal = !absent && t->loss == LOSS_BCE && l->low == l->high;
        if (equal && !past) return equal_labels(g, k, err);
        f->labels[k] = absent ? FIT_LABELS_ABSENT : equal ? FIT_LABELS_EQUAL : FIT_LABELS_GIVEN;
        f->presence[k] = absent ? past[0] : l->weight / (double)dataset_rows(g->d);
        f->base[k] = absent || equal ? past[1] : l->target / l->weight;
        if (isfinite(target_logit(t->loss, f->base[k]))) continue;
        error_set(err, ST_DATA, "task %s: the mean training label is %g", t->name,
                  f->base[k]);
        return error_hint(
            err, ST_DATA,
            "the task's loss cannot learn from such labels: check the task's `label`");
    }
    return fit_list_arrays(f, err);
}

/* ---- the whole ---- */

static enum status begin_count(struct fitting *g, struct error *err)
{
    TRY(fit_create(g->d->schema, &g->fit, err));
    return counter_create(g->d, g->fit, g->labels, &g->counter, err);
}

static enum status find_shares(struct fitting *g, struct source_hash inputs, struct error *err)
{
    const struct named_array shares = {"shares", DTYPE_F64, g->d->schema->n_ids, 0, 0, g->fit->distinct_share};
    struct findings found;
    source_hash_add(&inputs, &g->lane_rows, sizeof g->lane_rows);
    if (findings_open(g->d->file, "sample", &inputs, &found)) {
        const struct named_array *a = findings_find(&found, shares.name);
        bool ok = has_shape(a, DTYPE_F64, shares.rows, 0);
        if (ok) memcpy(shares.data, a->data, shares.rows * sizeof(double));
        findings_close(&found);
        if (ok) return ST_OK;
    }
    if (!g->sample) TRY(sample_create(g->d, g->lane_rows, &g->sample, err));
    TRY(sample_finish(g->sample, shares.data, err));
    findings_keep(g->d->file, "sample", &inputs, &shares, 1);
    return ST_OK;
}

static enum status find_or_count(struct fitting *g, struct error *err)
{
    if (!dataset_rows(g->d))
        return error_set(err, ST_DATA,
                         "no training rows are left after filtering (`where`) and the "
                         "validation split");
    struct source_hash inputs = inputs_of(g->d);
    if (!g->counter && !recall(g, &inputs)) TRY(begin_count(g, err));
    if (g->counter) {
        TRY(counter_finish(g->counter, err));
        TRY(keep(g, &inputs, err));
    }
    return find_shares(g, inputs, err);
}

static enum status fitting_open(struct fitting *g, const struct dataset *train, size_t lane_rows,
                                struct error *err)
{
    *g = (struct fitting){.d = train, .lane_rows = lane_rows};
    g->labels = mem_zeroed(train->schema->settings->n_tasks, sizeof *g->labels);
    return g->labels ? ST_OK : mem_error(err, "statistics", sizeof *g->labels);
}

static void fitting_close(struct fitting *g)
{
    counter_destroy(g->counter);
    sample_destroy(g->sample);
    fit_destroy(g->fit);
    mem_free(g->labels);
}

enum status fit_compute(struct dataset *train, size_t lane_rows,
                        const struct fit_source *past, struct fit **out, struct error *err)
{
    struct fitting g;
    TRY(fitting_open(&g, train, lane_rows, err));
    g.past = past;
    enum status st = find_or_count(&g, err);
    if (st == ST_OK) st = take_labels(&g, err);
    if (st == ST_OK) {
        *out = g.fit;
        g.fit = NULL;
    }
    fitting_close(&g);
    return st;
}

void fit_prepare(const char *path, const struct schema *schema, size_t lane_rows)
{
    struct prepared *file;
    struct dataset *train;
    struct fit *fit;
    if (prepared_open_head(NULL, path, schema, &file, NULL) != ST_OK ||
        dataset_create(file, &schema->settings->data.train, USE_TRAIN, &train, NULL) != ST_OK)
        return;
    if (prepared_open_rows(file, NULL) == ST_OK && dataset_select(train, NULL) == ST_OK &&
        fit_compute(train, lane_rows, NULL, &fit, NULL) == ST_OK)
        fit_destroy(fit);
    dataset_close(train);
}

/* ---- while the file is written ---- */

struct fit_feed {
    struct dataset *train;
    struct selection *selection; /* NULL: all rows */
    struct fitting g;
    uint64_t rows; /* so far */
    enum status status;
    struct error ignored;
};

static enum status begin_feed(struct fit_feed *f, struct prepared *file, size_t lane_rows, struct error *err)
{
    TRY(dataset_create(file, &file->schema->settings->data.train, USE_TRAIN, &f->train, err));
    TRY(selection_open(f->train, &f->selection, err));
    TRY(fitting_open(&f->g, f->train, lane_rows, err));
    /* Which rows make the sample depends on how many are selected. */
    if (!f->selection) TRY(sample_create(f->train, lane_rows, &f->g.sample, err));
    return begin_count(&f->g, err);
}

struct fit_feed *fit_feed_open(struct h5 *h5, const char *path, const struct schema *s, size_t lane_rows)
{
    struct prepared *file;
    struct fit_feed *f = mem_zeroed(1, sizeof *f);
    if (!f) return NULL;
    f->status = prepared_open_head(h5, path, s, &file, &f->ignored);
    if (f->status == ST_OK) f->status = begin_feed(f, file, lane_rows, &f->ignored);
    return f;
}

static enum status feed_rows(struct fit_feed *f, const struct block *rows, struct error *err)
{
    uint64_t first = f->rows;
    f->rows += rows->n;
    TRY(f->selection ? selection_add(f->selection, rows, first, err) : sample_add(f->g.sample, rows, first, err));
    return counter_add(f->g.counter, rows, first, err);
}

void fit_feed_add(struct fit_feed *f, const struct block *rows)
{
    if (f && f->status == ST_OK) f->status = feed_rows(f, rows, &f->ignored);
}

void fit_feed_finish(struct fit_feed *f)
{
    if (!f || f->status != ST_OK) return;
    if (f->selection) selection_finish(f->selection);
    f->status = prepared_open_rows(f->train->file, &f->ignored);
    if (f->status == ST_OK) f->status = find_or_count(&f->g, &f->ignored);
}

void fit_feed_close(struct fit_feed *f)
{
    if (!f) return;
    fitting_close(&f->g);
    selection_close(f->selection);
    dataset_close(f->train);
    mem_free(f);
}
