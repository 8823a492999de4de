/* Evaluates expressions on the rows of a page, and selects rows by them. */
#include "data/prepared/rows/filter.h"

#include <math.h>
#include <stdio.h>

#include "common/base/hash.h"
#include "common/config/seen.h"
#include "data/counters/arithmetic/key.h"
#include "data/feature/expr/expr_block.h"
#include "data/feature/expr/expr_watch.h"
#include "data/feature/negatives.h"
#include "data/feature/values/values.h"
#include "data/prepared/rows/erased_rows.h"
#include "data/prepared/rows/unix_times.h"

enum { MOST_TEXTS = 2 * PAGE_ROWS + 1 }; /* distinct texts of a page's column: good rows, bad rows, "missing" */

/* ---- expressions ---- */

enum status row_expr_open(const struct layout *l, const struct text_cfg *text, const char *what, struct row_expr *out,
                          struct error *err)
{
    *out = (struct row_expr){.what = what, .values = text->values};
    if (!text->text) return ST_OK;
    TRY(expr_parse(text, l->kept_names, l->n_kept, &out->expr, err));
    out->is_column = expr_is_column(out->expr);
    out->n = expr_n_columns(out->expr);
    ARENA_ARRAY(&out->arena, out->columns, out->n);
    ARENA_WITH(mem_array, &out->arena, out->parsed, out->n * MOST_TEXTS);
    ARENA_ARRAY(&out->arena, out->inputs, out->n);
    if (out->n == 1) ARENA_ARRAY(&out->arena, out->truth, MOST_TEXTS);
    TRY(arena_status(&out->arena, what, err));
    for (size_t i = 0; i < out->n; i++) {
        size_t kept = layout_kept(l, expr_column(out->expr, i));
        if (kept == SIZE_MAX) return layout_absent_column(what, expr_column(out->expr, i), err);
        out->columns[i] = l->texts + kept;
    }
    TRY(unix_times_create(out->expr, MOST_TEXTS, &out->unix_times, err));
    return expr_scratch_create(&out->scratch, err);
}

void row_expr_close(struct row_expr *e)
{
    arena_close(&e->arena);
    expr_scratch_destroy(e->scratch);
    unix_times_destroy(e->unix_times);
    expr_destroy(e->expr);
    *e = (struct row_expr){0};
}

static void keep_warning(void *row_expr, const char *line)
{
    struct row_expr *e = row_expr;
    if (!e->warning[0]) snprintf(e->warning, sizeof e->warning, "%s", line);
}

void row_expr_watch(struct row_expr *e)
{
    expr_watch(e->scratch, keep_warning, e);
    expr_watch(unix_times_scratch(e->unix_times), keep_warning, e);
}

const char *row_expr_warning(struct row_expr *e)
{
    expr_watch_flush(e->scratch);
    expr_watch_flush(unix_times_scratch(e->unix_times));
    return e->warning;
}

void row_expr_begin(struct row_expr *e, const struct page *p)
{
    e->page = p;
    e->has_tried_results = e->is_parsed = false;
    if (e->truth) memset(e->truth, 0, p->columns[e->columns[0]].n_values);
}

static void parse_values(struct row_expr *e)
{
    e->is_parsed = true;
    for (size_t i = 0; i < e->n; i++) {
        const struct column *c = &e->page->columns[e->columns[i]];
        struct value *v = e->parsed + i * MOST_TEXTS;
        /* An expression that is just a column reads its texts as numbers where they are numbers. */
        bool as_text = values_normalized(e->values) || (expr_column_is_string(e->expr, i) && !e->is_column);
        v[0] = (struct value){.kind = VALUE_MISSING};
        for (uint32_t code = 1; code < c->n_values; code++) {
            struct text t = column_text(c, code);
            if (as_text || !text_number(t, &v[code])) v[code] = (struct value){.kind = VALUE_STRING, .s = t};
        }
    }
}

static uint32_t code_of(const struct row_expr *e, size_t i, size_t row)
{
    return column_code(&e->page->columns[e->columns[i]], row);
}

static void evaluate_page(struct row_expr *e, const struct column *c)
{
    e->results = unix_times_evaluate(e->unix_times, c);
    e->has_tried_results = true;
    if (e->results && e->is_time) expr_watch_times(e->scratch, e->expr, e->results, c->n_values);
}

/* The fast path for an expression over Unix times, which is evaluated for a whole page of rows at once. Sets *out to
 * its value in this row, or returns false if the fast path does not apply. */
ALWAYS_INLINE bool find_result(struct row_expr *e, size_t row, double *out)
{
    if (!e->unix_times) return false;
    const struct column *c = &e->page->columns[e->columns[0]];
    if (!e->has_tried_results) evaluate_page(e, c);
    if (!e->results) return false;
    *out = e->results[column_code(c, row)];
    return true;
}

static enum status evaluate(struct row_expr *e, size_t row, struct value *out, struct error *err)
{
    if (!e->is_parsed) parse_values(e);
    for (size_t i = 0; i < e->n; i++) e->inputs[i] = e->parsed[i * MOST_TEXTS + code_of(e, i, row)];
    if (e->is_column) {
        *out = e->inputs[0];
        return ST_OK;
    }
    enum status st = expr_eval_values(e->expr, e->inputs, e->scratch, out, err);
    const char *unread = e->warning[0] ? NULL : expr_unread_time(e->scratch);
    if (unread)
        snprintf(e->warning, sizeof e->warning,
                 "%s: the time '%s' cannot be parsed and is treated as missing; set "
                 "data.values: normalized to read this format (docs/reference/values.md)",
                 e->what, unread);
    return st == ST_OK ? st : error_wrap(err, st, "%s", e->what);
}

static enum status find_truth(struct row_expr *e, size_t row, bool *out, struct error *err)
{
    int8_t unknown = 0, *truth = e->truth ? &e->truth[code_of(e, 0, row)] : &unknown;
    if (!*truth) {
        struct value v;
        TRY(evaluate(e, row, &v, err));
        enum status st = values_condition(e->values, &v, out, err);
        if (st != ST_OK) return error_wrap(err, st, "%s", e->what);
        *truth = *out ? 1 : -1;
    }
    *out = *truth > 0;
    return ST_OK;
}

/* Evaluates a condition on a row. A missing value is false. A bare column may be a text, which has its own rules. */
ALWAYS_INLINE enum status is_true(struct row_expr *e, size_t row, bool *out, struct error *err)
{
    double x;
    if (e->is_column || !find_result(e, row, &x)) return find_truth(e, row, out, err);
    *out = fabs(x) > 0;
    return ST_OK;
}

enum status row_expr_text(struct row_expr *e, size_t row, struct text *out, struct error *err)
{
    *out = (struct text){"missing", strlen("missing")};
    if (e->is_column) {
        /* An expression that is just a column gives that column's text as the id. The text is not converted to a
         * number first. */
        struct text t = column_text(&e->page->columns[e->columns[0]], code_of(e, 0, row));
        if (t.s) *out = values_id_by(e->values, t, e->text);
        return ST_OK;
    }
    struct value v;
    TRY(evaluate(e, row, &v, err));
    if (v.kind != VALUE_MISSING) *out = value_id_text(&v, e->text);
    return ST_OK;
}

enum status row_expr_number(struct row_expr *e, size_t row, double *out, struct error *err)
{
    struct value v;
    if (!e->is_column && find_result(e, row, out)) return ST_OK;
    TRY(evaluate(e, row, &v, err));
    if (!value_number(&v, out)) *out = NAN;
    return ST_OK;
}

enum status row_expr_open_time(const struct layout *l, struct row_expr *out, struct error *err)
{
    const struct text_cfg *time = seen_clock(&l->schema->settings->data);
    *out = (struct row_expr){0};
    enum status st = time ? row_expr_open(l, time, "data.time", out, err) : ST_OK;
    out->is_time = true;
    if (st != ST_USAGE) return st;
    row_expr_close(out);
    return ST_OK;
}

double row_expr_time(struct row_expr *e, size_t row)
{
    struct value v;
    struct error ignored;
    double time;
    if (find_result(e, row, &time))
        return !isnan(time) && values_time_of_number(time, &time) == VALUES_OK ? time : (double)NAN;
    if (!e->expr || evaluate(e, row, &v, &ignored) != ST_OK) return NAN;
    if (counter_time(e->values, &v, &time, &ignored) != ST_OK) return NAN;
    expr_watch_time(e->scratch, e->expr, &v, time);
    return time;
}

/* ---- filters ---- */

static enum status open_part(struct filter *f, const struct layout *l, const struct text_cfg *text, const char *what,
                             struct row_expr *out, struct error *err)
{
    source_hash_text(&f->hash, what);
    source_hash_text(&f->hash, text->text ? text->text : "");
    return row_expr_open(l, text, what, out, err);
}

void filter_drop_negatives(struct filter *f, const struct settings *s)
{
    const struct negatives_cfg *c = &s->data.negatives;
    if (!negatives_are_dropped(c)) return;
    f->negatives = c;
    f->negatives_rng = rng_make(s->seed, RNG_NEGATIVES, 0);
    source_hash_add(&f->hash, &c->keep, sizeof c->keep);
    source_hash_add(&f->hash, c->decisive.v, c->decisive.n * sizeof *c->decisive.v);
    source_hash_add(&f->hash, &s->seed, sizeof s->seed);
}

/* Whether the condition is a constant that holds. While newest() finds its time limit, it reads the rows through
 * such a condition (read/newest.c). */
static bool is_always_true(const struct row_expr *e)
{
    struct value v;
    return e->expr && expr_find_constant(e->expr, e->scratch, &v) && v.kind == VALUE_INT && v.i;
}

enum status filter_open(const struct layout *l, const struct source_cfg *source, enum use use, struct filter *out,
                        struct error *err)
{
    const struct settings *s = l->schema->settings;
    const struct valid_cfg *v = &s->data.valid;
    *out = (struct filter){.rng = rng_make(s->seed, RNG_VALID, 0)};
    for (uint32_t i = 0; i < PAGE_ROWS; i++) out->rows[i] = i;
    if (!source) return ST_OK;
    TRY(open_part(out, l, &source->where, "where", &out->where, err));
    if (is_always_true(&out->where)) row_expr_close(&out->where);
    if (use == USE_TRAIN) filter_drop_negatives(out, s);
    /* If data.valid names no files of its own, its rows are taken out of the training files. The filter must then
     * keep only one side of that split. */
    bool splits_training = v->given && !v->source.files.n;
    bool reads_training = use == USE_TRAIN || use == USE_VALID;
    if (!splits_training || !reads_training) return ST_OK;
    out->wants_valid = use == USE_VALID;
    source_hash_add(&out->hash, &out->wants_valid, sizeof out->wants_valid);
    if (v->where.text) return open_part(out, l, &v->where, "valid.where", &out->valid, err);
    out->fraction = v->fraction;
    source_hash_add(&out->hash, &v->fraction, sizeof v->fraction);
    source_hash_add(&out->hash, &s->seed, sizeof s->seed);
    return open_part(out, l, &v->by, "valid.by", &out->by, err);
}

void filter_override(struct filter *f, struct row_overrides o)
{
    f->overrides = o;
    if (o.hash) source_hash_add(&f->hash, &o.hash, sizeof o.hash);
    if (o.tested) source_hash_add(&f->hash, &o.tested_hash, sizeof o.tested_hash);
    const struct erased_ids *e = o.erased;
    if (!e) return;
    source_hash_add(&f->hash, e->fingerprints, e->n * sizeof *e->fingerprints);
    source_hash_add(&f->hash, e->until, e->n * sizeof *e->until);
    source_hash_add(&f->hash, e->rows, e->n_rows * sizeof *e->rows);
    source_hash_add(&f->hash, &o.spares_unsettled, sizeof o.spares_unsettled);
}

static bool is_old(struct filter *f, const struct page *p, size_t row)
{
    const struct row_overrides *o = &f->overrides;
    const enum erased_row found = erased_row_find(o->erased, p, row, row_expr_time(&f->time, row));
    return found >= (o->spares_unsettled ? ERASED_OLD : ERASED_UNSETTLED);
}

static bool is_excluded(const struct filter *f, uint64_t number)
{
    const struct row_overrides *o = &f->overrides;
    const uint64_t word = (o->excluded ? o->excluded[number / 64] : 0) | (o->tested ? o->tested[number / 64] : 0);
    return word >> number % 64 & 1;
}

static bool is_excluded_in_pass(struct filter *f, size_t row, uint64_t number)
{
    const struct row_overrides *o = &f->overrides;
    const double time = row_expr_time(&f->time, row);
    if (!isfinite(time)) return o->ranges[number >> ROW_BITS_IN_RANGE];
    size_t low = 0;
    for (size_t high = o->n_times; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (o->times[middle].last < time)
            low = middle + 1;
        else
            high = middle;
    }
    return low < o->n_times && o->times[low].first <= time;
}

void filter_close(struct filter *f)
{
    row_expr_close(&f->time);
    row_expr_close(&f->where);
    row_expr_close(&f->valid);
    row_expr_close(&f->by);
}

bool filter_splits(const struct filter *f)
{
    return f->valid.expr || f->fraction > 0;
}

bool filter_selects_all(const struct filter *f)
{
    return !f->where.expr && !filter_splits(f) && !f->negatives && !f->overrides.excluded && !f->overrides.ranges &&
           !f->overrides.erased && !f->overrides.tested;
}

bool filter_uses_numbers(const struct filter *f)
{
    return (f->fraction > 0 && !f->by.expr) || f->negatives || f->overrides.excluded || f->overrides.tested;
}

static enum status is_validation_row(struct filter *f, size_t row, bool *out, struct error *err)
{
    *out = false;
    if (f->overrides.is_unsplit) return ST_OK;
    if (f->valid.expr) return is_true(&f->valid, row, out, err);
    struct text t;
    TRY(row_expr_text(&f->by, row, &t, err));
    *out = rng_uniform(&f->rng, hash_id(t.s, t.n), 0) < f->fraction;
    return ST_OK;
}

static bool splits_by_numbers(const struct filter *f)
{
    return f->fraction > 0 && !f->valid.expr && !f->by.expr && !f->overrides.is_unsplit;
}

/* Keeps those of f->rows[n] that are on the wanted side of the random validation split, which goes by row numbers,
 * and gives their count. */
static size_t split_by_numbers(struct filter *f, size_t n, uint64_t first_number)
{
    static const uint32_t zeros[PAGE_ROWS];
    uint64_t numbers[PAGE_ROWS];
    double chances[PAGE_ROWS];
    size_t n_kept = 0;
    if (!n) return 0;
    for (size_t i = 0; i < n; i++) numbers[i] = first_number + f->rows[i];
    rng_uniforms(&f->rng, n, numbers, zeros, chances);
    for (size_t i = 0; i < n; i++) {
        f->rows[n_kept] = f->rows[i];
        n_kept += (chances[i] < f->fraction) == f->wants_valid;
    }
    return n_kept;
}

bool filter_drops(const struct filter *f, const struct page *p, size_t row, uint64_t number)
{
    const struct negatives_cfg *c = f->negatives;
    if (!c) return false;
    for (size_t i = 0; i < c->decisive.n; i++)
        if (column_number(&p->columns[p->layout->labels + c->decisive.v[i]], row) > 0) return false;
    return rng_uniform(&f->negatives_rng, number, 0) >= c->keep;
}

/* Fills f->rows with the rows that neither the sampling of negatives nor f->overrides leaves out, and gives their
 * count. */
static size_t list_candidates(struct filter *f, const struct page *p, uint64_t first_row)
{
    const struct row_overrides *o = &f->overrides;
    const bool has_rules = f->negatives || o->excluded || o->tested || o->ranges || o->erased;
    size_t n = 0;
    for (; !has_rules && n < p->n_rows; n++) f->rows[n] = (uint32_t)n;
    for (uint32_t row = 0; has_rules && row < p->n_rows; row++) {
        if (is_excluded(f, first_row + row)) continue;
        if (filter_drops(f, p, row, first_row + row)) continue;
        if (o->ranges && is_excluded_in_pass(f, row, first_row + row)) continue;
        if (!o->erased || !is_old(f, p, row)) f->rows[n++] = row;
    }
    return n;
}

/* Keeps those of rows[*n] for which the condition holds, by evaluating the whole page at once. Returns false, and
 * changes nothing, if that is not possible. */
static bool test_at_once(struct row_expr *e, uint32_t *rows, size_t *n)
{
    double unused;
    if (!*n || e->is_column || !find_result(e, rows[0], &unused)) return false;
    const struct column c = e->page->columns[e->columns[0]];
    size_t n_kept = 0;
    for (size_t i = 0; i < *n; i++) {
        const uint32_t row = rows[n_kept] = rows[i];
        n_kept += fabs(e->results[column_code(&c, row)]) > 0;
    }
    *n = n_kept;
    return true;
}

/* Filters f->rows[*n] by `where`, and by the validation split if that depends on column values. Both are tested in
 * one loop, so that an error is reported for the first row that has any. */
static enum status test_values(struct filter *f, size_t *n, struct error *err)
{
    const bool has_where = f->where.expr && !test_at_once(&f->where, f->rows, n);
    const bool has_split = filter_splits(f) && !splits_by_numbers(f);
    if (!has_where && !has_split) return ST_OK;
    size_t n_kept = 0;
    for (size_t i = 0; i < *n; i++) {
        bool selected = true, valid = f->wants_valid;
        if (has_where) TRY(is_true(&f->where, f->rows[i], &selected, err));
        if (selected && has_split) TRY(is_validation_row(f, f->rows[i], &valid, err));
        if (selected && valid == f->wants_valid) f->rows[n_kept++] = f->rows[i];
    }
    *n = n_kept;
    return ST_OK;
}

enum status filter_page(struct filter *f, const struct page *p, uint64_t first_row, struct page_slice *out,
                        struct error *err)
{
    *out = (struct page_slice){p, f->rows, p->n_rows, first_row, f->rows};
    if (filter_selects_all(f)) return ST_OK;
    if ((f->overrides.ranges || f->overrides.erased) && !f->time.page)
        TRY(row_expr_open_time(p->layout, &f->time, err));
    row_expr_watch(&f->where);
    row_expr_watch(&f->valid);
    row_expr_begin(&f->time, p);
    row_expr_begin(&f->where, p);
    row_expr_begin(&f->valid, p);
    row_expr_begin(&f->by, p);
    out->n = list_candidates(f, p, first_row);
    TRY(test_values(f, &out->n, err));
    if (splits_by_numbers(f)) out->n = split_by_numbers(f, out->n, split_number_of(&f->overrides, first_row));
    return ST_OK;
}

const char *filter_warning(struct filter *f)
{
    const char *where = row_expr_warning(&f->where), *valid = row_expr_warning(&f->valid);
    return *where ? where : *valid ? valid : f->by.warning;
}

void filter_clear_warning(struct filter *f)
{
    (void)filter_warning(f);
    f->where.warning[0] = f->valid.warning[0] = f->by.warning[0] = '\0';
}
