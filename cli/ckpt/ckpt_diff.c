/* mtps ckpt diff: compares two checkpoints and prints the result (ckpt_diff.h). */
#include "cli/ckpt/ckpt_diff.h"

#include <inttypes.h>
#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/store/ckpt/ckpt_diff.h"

/* The comparison of two checkpoints. Results are printed as text or collected as JSON. */
struct diff {
    struct ckpt *a, *b;
    const char *second; /* the path of checkpoint b, as the user typed it */
    bool json;
    struct ckpt_changes *changes; /* the changed embedding rows, for each table of checkpoint a */
    json_t *tables, *tensors;     /* the results as JSON; NULL for text output */
    size_t n_changed;             /* tables and tensors that differ */
};

static json_t *number(uint64_t v)
{
    return json_integer((json_int_t)v);
}

/* ---- tables ---- */

/* Reports a table or tensor whose values cannot be compared, and why. */
static void report_mismatch(struct diff *d, json_t *list, const char *kind, const char *name, const char *what)
{
    d->n_changed++;
    if (list)
        json_array_append_new(list, json_pack("{s:s, s:s}", "name", name, "difference", what));
    else
        printf("%s  %-32s %s\n", kind, name, what);
}

static json_t *changes_json(const struct ckpt_changes *c, const char *name, uint64_t before, uint64_t after, double rms)
{
    json_t *largest = json_array();
    for (size_t i = 0; i < c->n_largest; i++) {
        char key[24]; /* a string, as most JSON readers round 64-bit numbers */
        snprintf(key, sizeof key, "%" PRIu64, c->largest[i].key);
        json_array_append_new(largest, json_pack("{s:s, s:f}", "key", key, "distance", c->largest[i].distance));
    }
    return json_pack("{s:s, s:[o, o], s:o, s:o, s:o, s:f, s:o}", "name", name, "rows", number(before), number(after),
                     "added", number(c->added), "removed", number(c->removed), "changed", number(c->changed), "rms",
                     rms, "largest", largest);
}

static void print_changes(const struct ckpt_changes *c, const char *name, uint64_t before, uint64_t after, double rms)
{
    printf("table   %-32s rows %" PRIu64 " -> %" PRIu64 "  added %" PRIu64 "  removed %" PRIu64 "  changed %" PRIu64,
           name, before, after, c->added, c->removed, c->changed);
    if (rms > 0) printf("  rms %.3g", rms);
    putchar('\n');
    for (size_t i = 0; i < c->n_largest; i++)
        printf("          key %-20" PRIu64 " moved by %.3g\n", c->largest[i].key, c->largest[i].distance);
}

/* Compares the embedding rows. All are read and checked before anything is printed. */
static enum status compare_rows(struct diff *d, struct error *err)
{
    for (size_t a = 0; a < ckpt_n_tables(d->a); a++) {
        const struct ckpt_table *t = ckpt_table(d->a, a);
        size_t b = ckpt_find_table(d->b, t->name);
        if (b != SIZE_MAX && t->dim == ckpt_table(d->b, b)->dim)
            TRY(ckpt_diff_rows(d->a, a, d->b, b, &d->changes[a], err));
    }
    TRY(ckpt_check_rest(d->a, err));
    return ckpt_check_rest(d->b, err);
}

static void diff_table(struct diff *d, size_t a, size_t b)
{
    const struct ckpt_table *t = ckpt_table(d->a, a);
    const struct ckpt_changes c = d->changes[a];
    if (t->dim != ckpt_table(d->b, b)->dim) {
        char what[64];
        snprintf(what, sizeof what, "dim %zu -> %zu", t->dim, ckpt_table(d->b, b)->dim);
        report_mismatch(d, d->tables, "table ", t->name, what);
        return;
    }
    double n = (double)c.changed * (double)t->dim, rms = n > 0 ? sqrt(c.squares / n) : 0;
    uint64_t before = ckpt_table_rows(d->a, a), after = ckpt_table_rows(d->b, b);
    d->n_changed += c.added || c.removed || c.changed;
    if (d->tables)
        json_array_append_new(d->tables, changes_json(&c, t->name, before, after, rms));
    else
        print_changes(&c, t->name, before, after, rms);
}

static void diff_tables(struct diff *d)
{
    for (size_t i = 0; i < ckpt_n_tables(d->a); i++) {
        const char *name = ckpt_table(d->a, i)->name;
        size_t other = ckpt_find_table(d->b, name);
        if (other == SIZE_MAX)
            report_mismatch(d, d->tables, "table ", name, "only in the first checkpoint");
        else
            diff_table(d, i, other);
    }
    for (size_t i = 0; i < ckpt_n_tables(d->b); i++) {
        const char *name = ckpt_table(d->b, i)->name;
        if (ckpt_find_table(d->a, name) == SIZE_MAX)
            report_mismatch(d, d->tables, "table ", name, "only in the second checkpoint");
    }
}

/* ---- tensors ---- */

/* Reports the change relative to the tensor's norm, and the largest change of one element. */
static void diff_tensor(struct diff *d, const struct named_array *a, const struct named_array *b)
{
    const float *x = a->data, *y = b->data;
    double squares = 0, length = 0, largest = 0;
    if (a->rows != b->rows || a->cols != b->cols) {
        char what[128];
        snprintf(what, sizeof what, "shape [%zu, %zu] -> [%zu, %zu]", a->rows, a->cols, b->rows, b->cols);
        report_mismatch(d, d->tensors, "tensor", a->name, what);
        return;
    }
    for (size_t i = 0; i < a->rows * (a->cols ? a->cols : 1); i++) {
        double by = (double)y[i] - (double)x[i];
        squares += by * by;
        length += (double)x[i] * (double)x[i];
        largest = fmax(largest, fabs(by));
    }
    if (squares == 0) return;
    d->n_changed++;
    double relative = length > 0 ? sqrt(squares / length) : 1;
    if (d->tensors)
        json_array_append_new(d->tensors,
                              json_pack("{s:s, s:f, s:f}", "name", a->name, "relative", relative, "largest", largest));
    else
        printf("tensor  %-48s changed by %.3g %%  largest %.3g\n", a->name, 100 * relative, largest);
}

static enum status diff_tensors(struct diff *d, struct error *err)
{
    const struct named_array *a, *b;
    size_t n_a, n_b;
    TRY(ckpt_read_dense(d->a, &a, &n_a, err));
    TRY(ckpt_read_dense(d->b, &b, &n_b, err));
    for (size_t i = 0; i < n_a; i++) {
        const struct named_array *other = ckpt_find_tensor(d->b, a[i].name);
        if (other)
            diff_tensor(d, &a[i], other);
        else
            report_mismatch(d, d->tensors, "tensor", a[i].name, "only in the first checkpoint");
    }
    for (size_t i = 0; i < n_b; i++)
        if (!ckpt_find_tensor(d->a, b[i].name))
            report_mismatch(d, d->tensors, "tensor", b[i].name, "only in the second checkpoint");
    return ST_OK;
}

/* ---- both checkpoints ---- */

static enum status print_json(const struct diff *d, struct error *err)
{
    json_t *doc = json_pack("{s:[s, s], s:[o, o], s:b, s:O, s:O}", "paths", ckpt_path(d->a), ckpt_path(d->b), "steps",
                            number(ckpt_meta(d->a)->step), number(ckpt_meta(d->b)->step), "same", d->n_changed == 0,
                            "tables", d->tables, "tensors", d->tensors);
    return cli_print_json(doc, JSON_REAL_PRECISION(9), err);
}

static enum status diff_both(void *arg, struct ckpt *b, struct error *err)
{
    struct diff *d = arg;
    d->b = b;
    TRY(compare_rows(d, err));
    if (d->json) {
        d->tables = json_array();
        d->tensors = json_array();
    } else {
        printf("%s, step %" PRIu64 "\n%s, step %" PRIu64 "\n", ckpt_path(d->a), ckpt_meta(d->a)->step, ckpt_path(d->b),
               ckpt_meta(d->b)->step);
    }
    diff_tables(d);
    TRY(diff_tensors(d, err));
    if (d->json) return print_json(d, err);
    if (!d->n_changed) puts("all embedding rows and dense tensors are equal");
    return ST_OK;
}

static enum status diff_first(void *arg, struct ckpt *a, struct error *err)
{
    struct diff *d = arg;
    d->a = a;
    d->changes = mem_zeroed(ckpt_n_tables(a), sizeof *d->changes);
    if (!d->changes) return mem_error(err, "tables", ckpt_n_tables(a) * sizeof *d->changes);
    enum status st = ckpt_use(d->second, cli_warn, diff_both, d, err);
    mem_free(d->changes);
    return st;
}

enum status ckpt_diff(const char *a, const char *b, bool json, struct error *err)
{
    struct diff d = {.second = b, .json = json};
    enum status st = ckpt_use(a, cli_warn, diff_first, &d, err);
    json_decref(d.tables);
    json_decref(d.tensors);
    return st;
}
