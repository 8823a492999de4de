#include "data/raw/row_sample.h"

#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/cpu_account.h"
#include "common/base/mem.h"
#include "common/config/config.h"
#include "data/feature/expr/expr.h"
#include "data/raw/io/source_guard.h"
#include "data/raw/raw_kind.h"

/* What all pieces together may cost. The bytes are those on disk. */
enum { MOST_PIECES = 128, MOST_BYTES = 16 << 20, MOST_SCANNED = 4000000 };
/* If that finds too few rows, a second search has so many times the pieces and bytes. */
enum { MORE_EFFORT = 16 };
enum { FEW_FILES = 32, LEAST_FIRST_ROWS = 1000 };
enum { LEAST_RANGE = 64 << 10, LEAST_RANGES = 8, PIECES_AHEAD = 8 };
enum { MOST_RUNS = 256, SHORTEST_RUN = 64 };

struct piece {
    struct raw_range range;
    double share;  /* of the budget */
    uint64_t rows; /* that were counted and pass the filter */
};

struct row_filter {
    struct expr *expr; /* NULL: all rows pass */
    struct expr_scratch *scratch;
    size_t *places; /* of its columns in a row; SIZE_MAX for a counter */
    struct text *cells;
    bool reads_counter;
};

/* What the first pass has found. */
struct census {
    uint64_t rows, scanned, n_bad;
    double bytes;
    bool is_partial;
};

struct sampler {
    struct row_sample *s;
    struct arena arena;
    const char **files;
    uint64_t *sizes; /* [n_files] */
    size_t n_files;
    double all_bytes;
    struct raw_form form;
    const char **names; /* the wanted columns, then those of the filter */
    size_t n_names;
    struct row_filter filter;
    struct raw *source, *reader;
    struct bad_rows bad_sides, bad;
    struct piece *pieces;
    size_t n_pieces, capacity, effort;
    struct census seen;
};

size_t row_sample_spread(size_t i, size_t n, size_t all)
{
    return n > 1 ? i * (all - 1) / (n - 1) : 0;
}

static enum status unless_skipped(const struct sampler *x, enum status st)
{
    bool is_of_file = st == ST_DATA || st == ST_USAGE || st == ST_NOINPUT;
    return is_of_file && x->s->skips_bad_files ? ST_OK : st;
}

/* ---- the filter ---- */

static enum status parse_filter(struct row_filter *f, const struct data_cfg *data,
                                struct error *err)
{
    struct raw_columns known;
    TRY(raw_columns_read(data, &data->train, &known, err));
    const bool has_any_name = source_is_sparse(data->train.format);
    enum status st = expr_parse(&data->train.where, has_any_name ? NULL : known.names,
                                has_any_name ? 0 : known.n, &f->expr, err);
    raw_columns_close(&known);
    return st == ST_OK ? expr_scratch_create(&f->scratch, err) : st;
}

static enum status choose_columns(struct sampler *x, const struct data_cfg *data,
                                  struct error *err)
{
    struct row_filter *f = &x->filter;
    if (x->s->filters && data->train.where.text) TRY(parse_filter(f, data, err));
    const size_t n = f->expr ? expr_n_columns(f->expr) : 0;
    ARENA_ARRAY(&x->arena, x->names, x->s->n_columns + n);
    ARENA_ARRAY(&x->arena, f->places, n);
    ARENA_ARRAY(&x->arena, f->cells, n);
    TRY(arena_status(&x->arena, "sampled columns", err));
    for (size_t i = 0; i < x->s->n_columns; i++)
        x->names[x->n_names++] = x->s->columns[i];
    for (size_t i = 0; i < n; i++) {
        const bool is_counter = counter_named(data, expr_column(f->expr, i)) != NULL;
        f->reads_counter |= is_counter;
        f->places[i] = is_counter ? SIZE_MAX : x->n_names;
        if (!is_counter) x->names[x->n_names++] = expr_column(f->expr, i);
    }
    return ST_OK;
}

static bool passes(const struct row_filter *f, const struct raw_row *row)
{
    struct error why;
    struct value v;
    if (!f->expr) return true;
    for (size_t i = 0; i < expr_n_columns(f->expr); i++)
        if (f->places[i] != SIZE_MAX)
            f->cells[i] = raw_field_first(&row->fields[f->places[i]]);
    const enum status st = expr_eval(f->expr, f->cells, f->scratch, &v, &why);
    if (st != ST_OK) return st != ST_DATA;
    return value_is_true(&v) || (f->reads_counter && v.kind == VALUE_MISSING);
}

/* ---- choosing the pieces ---- */

static enum status add_piece(struct sampler *x, struct raw_range range, double share,
                             struct error *err)
{
    TRY(ARRAY_NEED(x->pieces, x->capacity, x->n_pieces + 1, "sampled ranges", err));
    range.unhashed = true;
    x->pieces[x->n_pieces++] = (struct piece){.range = range, .share = share};
    return ST_OK;
}

/* Each file has its pieces at other places, or daily files would all show the same hours. */
static enum status add_parts(struct sampler *x, const struct raw_range *whole,
                             double share, struct error *err)
{
    const double golden_ratio = 0.6180339887498949;
    const double phase = fmod((double)whole->file * golden_ratio, 1);
    size_t n = (size_t)fmax(1, share * (double)(MOST_PIECES * x->effort));
    const uint64_t bytes = whole->bytes / (n > LEAST_RANGES ? n : LEAST_RANGES);
    struct raw_range_list all = {0};
    enum status st = raw_kind_of(&x->form)->split(
        &x->form, x->files[whole->file], whole, bytes > LEAST_RANGE ? bytes : LEAST_RANGE,
        &all, err);
    if (n > all.n) n = all.n;
    x->seen.is_partial |= n < all.n;
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        const size_t k = (i * all.n + (size_t)(phase * (double)all.n)) / n;
        st = add_piece(x, all.v[k], share / (double)n, err);
    }
    mem_free(all.v);
    return unless_skipped(x, st);
}

static bool is_large(const struct sampler *x)
{
    return x->all_bytes > MOST_BYTES;
}

static enum status choose_pieces(struct sampler *x, struct error *err)
{
    const bool takes_all = x->s->most_rows == ROW_SAMPLE_ALL;
    /* A conversion reads its whole file. */
    const bool takes_few = x->s->takes_first_rows || raw_range_is_converted(x->form.rows);
    size_t n = (size_t)(takes_few ? FEW_FILES : MOST_PIECES) * x->effort;
    if (takes_all || n > x->n_files) n = x->n_files;
    double bytes = 0;
    for (size_t i = 0; i < n; i++)
        bytes += (double)x->sizes[row_sample_spread(i, n, x->n_files)];
    x->n_pieces = 0;
    x->seen = (struct census){.is_partial = n < x->n_files};
    for (size_t i = 0; i < n; i++) {
        const size_t file = row_sample_spread(i, n, x->n_files);
        const struct raw_range whole = {.file = file,
                                        .end = UINT64_MAX,
                                        .bytes = x->sizes[file],
                                        .parquet = x->form.parquet};
        const double share = fmax((double)whole.bytes / bytes, 0.25 / (double)n);
        const bool is_stream = !strcmp(x->files[file], SOURCE_STREAM);
        if (is_large(x) && !takes_all && !takes_few && !is_stream)
            TRY(add_parts(x, &whole, share, err));
        else
            TRY(add_piece(x, whole, share, err));
    }
    return ST_OK;
}

/* ---- the first pass ---- */

static double bytes_done(const struct sampler *x, const struct piece *p)
{
    return raw_range_done(x->reader) * (double)p->range.bytes;
}

static bool is_spent(const struct sampler *x, const struct piece *p, uint64_t scanned)
{
    const uint64_t wanted = x->s->most_rows;
    if (wanted == ROW_SAMPLE_ALL) return false;
    if (x->s->takes_first_rows)
        return scanned >= wanted / x->n_pieces &&
               (x->n_pieces == 1 || scanned >= LEAST_FIRST_ROWS);
    if (scanned % SHORTEST_RUN || (double)scanned < 2 * p->share * (double)wanted)
        return false;
    return (double)scanned >= p->share * MOST_SCANNED ||
           (is_large(x) &&
            bytes_done(x, p) >= p->share * (double)(MOST_BYTES * x->effort));
}

/* Opens a piece, and gives its first row or NULL. */
static enum status begin_piece(struct sampler *x, const struct piece *p,
                               const struct raw_row **row, struct error *err)
{
    for (size_t i = 1; i <= PIECES_AHEAD && p + i < x->pieces + x->n_pieces; i++)
        raw_range_expect(x->files[p[i].range.file], &p[i].range, LEAST_RANGE);
    x->bad.n_bad = x->bad.n_shown = 0;
    TRY(raw_take_range(x->reader, x->files[p->range.file], &p->range, err));
    TRY(raw_next(x->reader, row, err));
    /* A range may begin inside a quoted cell of several lines, whose rest is no bad row. */
    if (p->range.begin && *row) x->bad.n_bad = x->bad.n_shown = 0;
    return ST_OK;
}

static void note_first_bad(struct row_sample *s, const struct bad_rows *bad)
{
    if (bad->n_shown && !*s->first_bad)
        memcpy(s->first_bad, bad->shown[0], sizeof s->first_bad);
}

/* If all rows are wanted, this pass visits them too. */
static enum status count_piece(struct sampler *x, struct piece *p, struct error *err)
{
    const struct raw_row *row;
    TRY(begin_piece(x, p, &row, err));
    for (uint64_t scanned = 0; row && !is_spent(x, p, scanned); scanned++) {
        const bool is_kept = passes(&x->filter, row);
        p->rows += is_kept;
        x->seen.rows += is_kept;
        x->seen.scanned++;
        if (is_kept && x->s->most_rows == ROW_SAMPLE_ALL)
            TRY(x->s->visit(x->s->arg, row, err));
        TRY(raw_next(x->reader, &row, err));
    }
    x->seen.is_partial |= row != NULL;
    x->seen.bytes += bytes_done(x, p);
    x->seen.n_bad += x->bad.n_bad;
    note_first_bad(x->s, &x->bad);
    return ST_OK;
}

static enum status count_rows(struct sampler *x, size_t effort, struct error *err)
{
    x->effort = effort;
    TRY(choose_pieces(x, err));
    for (size_t i = 0; i < x->n_pieces; i++)
        TRY(unless_skipped(x, count_piece(x, &x->pieces[i], err)));
    return ST_OK;
}

/* The filter may choose a small part of the data, and most files may be empty. */
static bool has_too_few(const struct sampler *x)
{
    if (!x->seen.is_partial) return false;
    if (x->s->takes_first_rows)
        return x->n_pieces < x->n_files && x->seen.rows < LEAST_FIRST_ROWS;
    return x->seen.rows < x->s->most_rows / (x->filter.expr ? 4 : 1);
}

/* ---- the second pass ---- */

static uint64_t sample_size(const struct sampler *x)
{
    return x->s->takes_first_rows || x->seen.rows < x->s->most_rows ? x->seen.rows
                                                                    : x->s->most_rows;
}

/* The number of the next row to visit, among the counted ones. */
static uint64_t next_wanted(const struct sampler *x)
{
    const uint64_t n = sample_size(x), taken = x->s->n_rows;
    const uint64_t runs = n / SHORTEST_RUN < MOST_RUNS ? n / SHORTEST_RUN : MOST_RUNS;
    if (taken == n) return UINT64_MAX;
    return taken + row_sample_spread(taken * runs / n, runs, x->seen.rows - n + 1);
}

/* `number` is that of the piece's first counted row. */
static enum status visit_piece(struct sampler *x, const struct piece *p, uint64_t number,
                               struct error *err)
{
    const uint64_t end = number + p->rows;
    uint64_t wanted = next_wanted(x);
    const struct raw_row *row;
    if (wanted >= end) return ST_OK;
    TRY(begin_piece(x, p, &row, err));
    while (row) {
        if (passes(&x->filter, row) && number++ >= wanted) {
            TRY(x->s->visit(x->s->arg, row, err));
            x->s->n_rows++;
            wanted = next_wanted(x);
            if (wanted >= end) break;
        }
        TRY(raw_next(x->reader, &row, err));
    }
    return ST_OK;
}

/* ---- the whole ---- */

static enum status open_source(struct sampler *x, const struct data_cfg *data,
                               struct error *err)
{
    TRY(raw_expand(&data->train, &x->files, &x->n_files, err));
    TRY(raw_convert_form(&data->train, x->files, x->n_files, &x->form, err));
    ARENA_ARRAY(&x->arena, x->sizes, x->n_files);
    TRY(choose_columns(x, data, err));
    TRY(raw_open(data, &data->train, x->names, NULL, x->n_names, &x->bad_sides,
                 &x->source, err));
    note_first_bad(x->s, &x->bad_sides);
    for (size_t i = 0; i < x->n_files; i++) {
        struct source_guard state = {0};
        if (!strcmp(x->files[i], SOURCE_STREAM))
            state.bytes = raw_convert_bytes(&data->train, x->files[i]);
        else
            TRY(unless_skipped(x, source_guard_take(x->files[i], &state, err)));
        x->sizes[i] = state.bytes ? state.bytes : 1; /* sizes are divisors */
        x->all_bytes += (double)x->sizes[i];
    }
    return raw_share(x->source, &x->bad, &x->reader, err);
}

static enum status take_sample(struct sampler *x, struct error *err)
{
    struct row_sample *s = x->s;
    const struct census *seen = &x->seen;
    TRY(count_rows(x, 1, err));
    if (has_too_few(x)) TRY(count_rows(x, MORE_EFFORT, err));
    s->n_rows = s->most_rows == ROW_SAMPLE_ALL ? seen->rows : 0;
    for (uint64_t i = 0, number = 0; i < x->n_pieces; number += x->pieces[i++].rows)
        TRY(unless_skipped(x, visit_piece(x, &x->pieces[i], number, err)));
    s->is_partial = seen->is_partial;
    s->whole = !seen->is_partial && s->n_rows == seen->rows;
    s->all_rows = (double)seen->rows;
    if (seen->is_partial && seen->bytes > 0)
        s->all_rows *= fmax(1, x->all_bytes / seen->bytes);
    const double visited = seen->scanned ? (double)s->n_rows / (double)seen->scanned : 1;
    s->n_bad = x->bad_sides.n_bad + (uint64_t)ceil((double)seen->n_bad * visited);
    return ST_OK;
}

enum status row_sample_read(const struct data_cfg *data, struct row_sample *s,
                            struct error *err)
{
    struct sampler x = {.s = s, .bad_sides = {.max = INFINITY}, .bad = {.max = INFINITY}};
    *s->first_bad = '\0';
    enum status st = open_source(&x, data, err);
    const enum cpu_growth before =
        cpu_account_mark(s->most_rows == ROW_SAMPLE_ALL ? CPU_REPEATED : CPU_CAPPED);
    if (st == ST_OK) st = take_sample(&x, err);
    cpu_account_mark(before);
    raw_close(x.reader);
    raw_close(x.source);
    expr_scratch_destroy(x.filter.scratch);
    expr_destroy(x.filter.expr);
    mem_free(x.pieces);
    mem_free(x.files);
    arena_close(&x.arena);
    return st;
}
