/* Reads side tables. Threads work in *waves*: each parses one range into its batch, and then the caller takes the
 * batches in turn. */
#include "data/raw/join/side_reader.h"

#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/os/address.h"
#include "common/base/parallel.h"
#include "common/base/smaller.h"
#include "data/counters/arithmetic/key.h"
#include "data/feature/expr/expr.h"
#include "data/raw/convert/raw_convert.h"
#include "data/raw/join/list_stats.h"
#include "data/raw/join/stored_stats.h"
#include "data/raw/raw_range.h"
#include "data/raw/raw_reader.h"
#include "data/raw/value_warnings.h"

#define WHAT "side table"

enum {
    BATCH_BYTES = 64 << 10, /* the size of a batch when the caller reads alone */
    RANGE_BYTES = 256 << 10,
    /* The most memory for the rows of one range. A compressed file is one range, whose rows could otherwise take any
     * amount. */
    MOST_RANGE_BYTES = 8 << 20,
    MOST_THREADS = 16 /* more reading threads would only wait for the caller */
};

/* What one thread owns. */
struct side_thread {
    const struct side_reader *shared;
    struct raw_reader *reader;
    struct bad_rows *bad;
    struct expr_scratch *scratch;
    struct text *inputs; /* [n_columns] scratch for an expression's inputs */
    struct side_batch batch;
    bool has_ended; /* the thread's reader has no more rows */

    /* The bad rows of the thread's current range. */
    struct bad_rows bad_of_range;
    struct raw_range range;
    struct raw_range_end end;
};

/* A reader of a side table. Its columns are those of the key, the wanted ones, and then the inputs of `where` and of
 * `as_of`. */
struct side_reader {
    const struct raw_join_spec *spec;
    enum side_reading how;
    struct arena arena;
    const char **names; /* [n_columns] */
    const struct list_cfg **missing;
    size_t n_columns;
    struct expr *where; /* selects the table's rows; NULL: all rows */
    struct expr *as_of; /* gives a row's time; NULL: the table is not dated */

    struct side_thread alone; /* reads on the calling thread; opens no file if rows come from `kept` */
    enum status failure;      /* to be returned after the last batch */
    struct error why;

    /* For a table of list statistics: the counts, in which rows with the same key are added up. */
    struct list_stats *tally;
    struct stored_stats kept;
    struct raw_field *kept_fields; /* [n_columns] the current row, when reading the statistics in `kept` */
    size_t n_given;

    struct side_thread *threads; /* the reading threads; NULL: the caller reads alone */
    size_t n_threads, n_in_wave, n_taken;
    struct raw_ranges ranges;    /* in the order of reading */
    struct source_guard *guards; /* [ranges.n_files] each file's size and timestamps, to detect rewriting */
    size_t next_range;
    uint64_t line; /* the line at which the next batch begins */
    bool gave_up;
};

/* ---- one row ---- */

static size_t batch_bytes(const struct side_batch *b)
{
    return b->text.n + b->n * (sizeof *b->rows + b->stride * sizeof *b->cells);
}

static void add_cell(struct side_batch *b, struct side_cell *cell, const struct text *t)
{
    buffer_add(&b->text, t ? t->s : "", t ? t->n : 0);
    *cell = (struct side_cell){b->text.n, !t};
}

static enum status add_row(struct side_thread *t, const struct raw_field *fields, struct side_row row,
                           struct error *err)
{
    const struct raw_join_spec *spec = t->shared->spec;
    const struct join_cfg *cfg = spec->cfg;
    struct side_batch *b = &t->batch;
    TRY(ARRAY_NEED(b->rows, b->max_rows, b->n + 1, WHAT, err));
    TRY(ARRAY_NEED(b->cells, b->max_cells, (b->n + 1) * b->stride, WHAT, err));
    struct side_cell *cell = b->cells + b->n * b->stride;
    const struct raw_field *wanted = fields + cfg->keys.n;
    for (size_t i = 0; i < spec->n; i++) add_cell(b, cell++, wanted[i].n ? wanted[i].v : NULL);
    for (size_t k = 0; k < cfg->keys.n; k++) {
        char room[VALUES_ID];
        const struct text key = side_key(cfg->source.values, fields[k].v[0], room);
        row.hash = side_table_hash_next(row.hash, k, key);
        add_cell(b, cell++, &key);
    }
    if (b->text.failed) return mem_error(err, WHAT, b->text.n);
    if (cfg->as_of.text) row.hash = hash_bytes(&row.time, sizeof row.time, row.hash);
    row.file = t->reader ? raw_reader_file(t->reader) : cfg->source.files.v[0];
    row.line = t->reader && !t->shared->tally ? raw_reader_line(t->reader) : 0;
    b->rows[b->n++] = row;
    return ST_OK;
}

static enum status reject_row(const struct side_thread *t, const char *why, struct error *err)
{
    const struct raw_row *row = raw_reader_row(t->reader);
    bad_rows_add_after(t->bad, row->file, row->offset, row->line, 0, why, (struct text){"", 0});
    return bad_rows_check(t->bad, false, err);
}

/* Evaluates an expression whose inputs begin at `fields`. */
static enum status evaluate(const struct side_thread *t, const struct expr *e, const struct raw_field *fields,
                            struct value *out, struct error *err)
{
    for (size_t i = 0; i < expr_n_columns(e); i++) t->inputs[i] = fields[i].n ? fields[i].v[0] : (struct text){NULL, 0};
    return expr_eval(e, t->inputs, t->scratch, out, err);
}

/* Adds a row with its `as_of` time. A row without a time is a bad one, since nothing says from when on it was known. */
static enum status add_dated_row(struct side_thread *t, const struct raw_field *fields, struct side_row row,
                                 struct error *err)
{
    const struct side_reader *r = t->shared;
    struct value v;
    struct error why;
    enum status st = evaluate(t, r->as_of, fields + r->n_columns - expr_n_columns(r->as_of), &v, &why);
    if (st == ST_OK) st = counter_time(r->spec->cfg->source.values, &v, &row.time, &why);
    if (st == ST_OK) expr_watch_time(t->scratch, r->as_of, &v, row.time);
    if (st == ST_OK && isnan(row.time)) st = error_set(&why, ST_DATA, "the row has no time");
    if (st == ST_OK) return add_row(t, fields, row, err);
    if (st == ST_DATA && !row.is_wanted) return ST_OK;
    error_wrap(&why, st, "as_of");
    return st == ST_DATA ? reject_row(t, why.text, err) : error_set(err, st, "%s", why.text);
}

/* Evaluates `where` for a row. If that fails, the row is a bad one. */
static enum status find_if_wanted(const struct side_thread *t, const struct raw_field *fields, bool *out,
                                  struct error *err)
{
    const struct raw_join_spec *spec = t->shared->spec;
    *out = true;
    if (!t->shared->where) return ST_OK;
    struct value v;
    struct error why;
    enum status st = evaluate(t, t->shared->where, fields + spec->cfg->keys.n + spec->n, &v, &why);
    if (st == ST_OK) st = values_condition(spec->cfg->source.values, &v, out, &why);
    *out &= st == ST_OK;
    if (st == ST_OK) return ST_OK;
    if (st != ST_DATA) return error_set(err, st, "%s", why.text);
    return reject_row(t, why.text, err);
}

static enum status read_row(struct side_thread *t, struct error *err)
{
    const struct side_reader *r = t->shared;
    struct side_row row = {0};
    bool has_row;
    TRY(raw_reader_next(t->reader, &has_row, err));
    t->has_ended = !has_row;
    if (!has_row) return ST_OK;
    const struct raw_field *fields = raw_reader_fields(t->reader);
    TRY(find_if_wanted(t, fields, &row.is_wanted, err));
    for (size_t k = 0; k < r->spec->cfg->keys.n; k++)
        if (!fields[k].n) return ST_OK;
    if (!row.is_wanted && (r->tally || !r->spec->cfg->replaces)) return ST_OK;
    if (r->tally) {
        t->has_ended = r->how == SIDE_ROW_BY_ROW;
        return list_stats_add(r->tally, fields, err);
    }
    return r->as_of ? add_dated_row(t, fields, row, err) : add_row(t, fields, row, err);
}

static void clear_batch(struct side_batch *b)
{
    b->n = 0;
    buffer_clear(&b->text);
}

/* ---- the caller alone ---- */

/* Returns the next row of list statistics, or NULL after the last one. */
static const struct raw_field *next_statistics(struct side_reader *r)
{
    if (r->tally) return r->n_given < list_stats_rows(r->tally) ? list_stats_row(r->tally, r->n_given++) : NULL;
    if (r->n_given == r->kept.n_rows) return NULL;
    r->n_given++;
    stored_stats_row(&r->kept, r->names, r->n_columns, r->alone.inputs);
    return r->kept_fields;
}

static enum status fill_alone(struct side_reader *r, struct error *err)
{
    struct side_thread *t = &r->alone;
    const size_t enough = r->how == SIDE_ROW_BY_ROW ? 1 : BATCH_BYTES;
    while (!t->has_ended && batch_bytes(&t->batch) < enough) TRY(read_row(t, err));
    while (batch_bytes(&t->batch) < enough) {
        const struct raw_field *fields = next_statistics(r);
        if (!fields) break;
        TRY(add_row(t, fields, (struct side_row){.is_wanted = true}, err));
    }
    return ST_OK;
}

static enum status next_alone(struct side_reader *r, const struct side_batch **out, struct error *err)
{
    clear_batch(&r->alone.batch);
    if (r->failure == ST_OK) r->failure = fill_alone(r, &r->why);
    if (r->alone.batch.n) {
        *out = &r->alone.batch;
        return ST_OK;
    }
    if (r->failure != ST_OK && err) *err = r->why;
    return r->failure;
}

/* ---- in threads ---- */

static enum status read_range(void *reader, UNUSED size_t thread, size_t i, struct error *err)
{
    const struct side_reader *r = reader;
    struct side_thread *t = &r->threads[i];
    t->range = r->ranges.v[r->next_range + i];
    t->bad_of_range = (struct bad_rows){.max = INFINITY};
    clear_batch(&t->batch);
    const char *path = r->ranges.files[t->range.file];
    TRY(raw_reader_take(t->reader, path, &t->range, err));
    for (t->has_ended = false; !t->has_ended;) {
        if (batch_bytes(&t->batch) > MOST_RANGE_BYTES) return mem_error(err, WHAT, batch_bytes(&t->batch));
        TRY(read_row(t, err));
    }
    TRY(raw_reader_finish(t->reader, &t->end, err));
    /* Checks that the file has not changed. Otherwise its byte ranges might come from different versions of it. */
    return source_guard_check(&r->guards[t->range.file], path, err);
}

static void read_wave(struct side_reader *r)
{
    struct error ignored;
    r->n_in_wave = smaller(r->n_threads, r->ranges.n - r->next_range);
    r->n_taken = 0;
    r->gave_up = parallel_for(r->n_threads, r->n_in_wave, read_range, r, &ignored) != ST_OK;
    r->next_range += r->n_in_wave;
}

static enum status next_of_threads(struct side_reader *r, const struct side_batch **out, struct error *err)
{
    if (r->n_taken == r->n_in_wave && r->next_range == r->ranges.n) return ST_OK;
    if (r->n_taken == r->n_in_wave) read_wave(r);
    struct side_thread *t = &r->threads[r->n_taken++];
    r->gave_up = r->gave_up || t->end.cut;
    if (r->gave_up) return ST_OK;
    if (!t->range.begin) r->line = 1;
    for (size_t i = 0; i < t->batch.n; i++) t->batch.rows[i].line += r->line - 1;
    bad_rows_place(t->bad, r->line);
    r->line += t->end.lines;
    *out = &t->batch;
    return bad_rows_join(r->alone.bad, t->bad, err);
}

enum status side_reader_next(struct side_reader *r, const struct side_batch **out, struct error *err)
{
    *out = NULL;
    return r->threads ? next_of_threads(r, out, err) : next_alone(r, out, err);
}

double side_reader_done(const struct side_reader *r)
{
    uint64_t done = 0, total = 0;
    if (r->threads) {
        done = r->next_range - r->n_in_wave + r->n_taken;
        total = r->ranges.n;
    } else if (r->alone.reader) {
        raw_reader_progress(r->alone.reader, &done, &total);
    }
    return total ? (double)done / (double)total : 0;
}

bool side_reader_gave_up(const struct side_reader *r)
{
    return r->gave_up;
}

/* ---- the ranges ---- */

/* Whether the source is local text files, of which one is large enough to parse on several threads. Threads are not
 * used for an object store, whose files are prefetched in large pieces, or for Parquet, where each reader needs a
 * decoding process of its own. */
static bool has_large_text_file(const struct source_cfg *source)
{
    const char **files;
    size_t n;
    struct raw_form form;
    struct error ignored;
    bool is_any_large = false, are_local = true;
    if (raw_range_is_converted(source) || raw_expand(source, &files, &n, &ignored) != ST_OK) return false;
    for (size_t i = 0; are_local && i < n; i++) {
        struct source_guard state;
        are_local = !address_is(files[i]) && source_guard_of_file(files[i], &state);
        is_any_large |= are_local && state.bytes > 2 * (uint64_t)RANGE_BYTES;
    }
    const bool has =
        are_local && is_any_large && raw_convert_form(source, files, n, &form, &ignored) == ST_OK && !form.parquet;
    mem_free((void *)files);
    return has;
}

static void reverse_ranges(struct raw_range *v, size_t n)
{
    for (size_t i = 0; i < n / 2; i++) {
        const struct raw_range earlier = v[i];
        v[i] = v[n - 1 - i];
        v[n - 1 - i] = earlier;
    }
}

/* Reverses the order of the files. The ranges of each file keep their order. */
static void put_last_file_first(struct raw_ranges *all)
{
    for (size_t i = 0; i < all->n_files / 2; i++) {
        const char *earlier = all->files[i];
        all->files[i] = all->files[all->n_files - 1 - i];
        all->files[all->n_files - 1 - i] = earlier;
    }
    for (size_t i = 0; i < all->n; i++) all->v[i].file = all->n_files - 1 - all->v[i].file;
    reverse_ranges(all->v, all->n);
    for (size_t first = 0, end = 0; first < all->n; first = end) {
        while (end < all->n && all->v[end].file == all->v[first].file) end++;
        reverse_ranges(all->v + first, end - first);
    }
}

/* Records each file's size and times, to detect changes. Returns false if a byte range is too large for one thread's
 * batch, or if a file's size has changed since it was split into ranges. */
static bool guard_files(struct side_reader *r)
{
    const struct raw_ranges *all = &r->ranges;
    for (size_t i = 0; i < all->n; i++) {
        struct raw_range *range = &all->v[i];
        struct source_guard *state = &r->guards[range->file];
        const bool is_last = i + 1 == all->n || range[1].file != range->file;
        range->unhashed = true;
        if (range->bytes > 2 * (uint64_t)RANGE_BYTES) return false;
        if (is_last &&
            (!source_guard_of_file(all->files[range->file], state) || state->bytes != range->begin + range->bytes))
            return false;
    }
    return true;
}

/* ---- opening ---- */

static enum status open_thread(struct side_reader *r, struct side_thread *t, struct bad_rows *bad, struct error *err)
{
    t->shared = r;
    t->bad = bad;
    t->batch.stride = r->spec->n + r->spec->cfg->keys.n;
    ARENA_ARRAY(&r->arena, t->inputs, r->n_columns);
    TRY(arena_status(&r->arena, WHAT, err));
    if (r->where || r->as_of) TRY(expr_scratch_create(&t->scratch, err));
    value_warnings_watch(t->scratch);
    return ST_OK;
}

static void close_thread(struct side_thread *t)
{
    raw_reader_close(t->reader);
    expr_scratch_destroy(t->scratch);
    mem_free(t->batch.rows);
    mem_free(t->batch.cells);
    buffer_close(&t->batch.text);
}

/* Prepares threads to read the side table. If its files are small, or cannot be split into ranges, it prepares none.
 * The calling thread then reads them alone, and reports any fault of theirs. */
static enum status open_threads(struct side_reader *r, struct error *err)
{
    const struct source_cfg *source = &r->spec->cfg->source;
    struct error ignored;
    if (!has_large_text_file(source) || raw_ranges_list(source, RANGE_BYTES, &r->ranges, &ignored) != ST_OK)
        return ST_OK;
    if (r->spec->cfg->replaces) put_last_file_first(&r->ranges);
    ARENA_ARRAY(&r->arena, r->guards, r->ranges.n_files);
    TRY(arena_status(&r->arena, WHAT, err));
    if (!guard_files(r)) return ST_OK;
    const size_t n = parallel_threads(raw_join_threads(r->spec->cfg), smaller(r->ranges.n, MOST_THREADS));
    ARENA_ARRAY(&r->arena, r->threads, n);
    TRY(arena_status(&r->arena, WHAT, err));
    while (r->n_threads < n) {
        struct side_thread *t = &r->threads[r->n_threads++];
        TRY(open_thread(r, t, &t->bad_of_range, err));
        TRY(raw_reader_share(r->alone.reader, t->bad, &t->reader, err));
    }
    return ST_OK;
}

/* Parses an optional expression. *out stays NULL if the text is not given. */
static enum status parse_expression(const struct source_cfg *source, const struct text_cfg *text, struct expr **out,
                                    struct error *err)
{
    if (!text->text) return ST_OK;
    const struct raw_wanted want = {.source = source};
    struct raw_names known = {0};
    enum status st = raw_reader_names(&want, &known, err);
    if (st == ST_OK) st = raw_columns_add_paths(source, &known, err);
    if (st == ST_OK) st = expr_parse(text, known.v ? known.v : (const char *[]){NULL}, known.n, out, err);
    raw_names_close(&known);
    return st;
}

static enum status list_columns(struct side_reader *r, struct error *err)
{
    /* An empty list of markers of missing values. A side table that is computed from lists (`items`) is read with
     * it, so that its counts do not depend on the `missing` setting of the feature that reads them. */
    static const struct list_cfg nothing;
    const struct raw_join_spec *spec = r->spec;
    const struct items_cfg *items = &spec->cfg->source.items;
    const size_t n_keys = spec->cfg->keys.n;
    const size_t n_where = r->where ? expr_n_columns(r->where) : 0;
    const size_t n_as_of = r->as_of ? expr_n_columns(r->as_of) : 0;
    const size_t n = r->n_columns = n_keys + spec->n + n_where + n_as_of;
    ARENA_ARRAY(&r->arena, r->names, n);
    ARENA_ARRAY(&r->arena, r->missing, n);
    TRY(arena_status(&r->arena, WHAT, err));
    for (size_t k = 0; k < n_keys; k++) r->names[k] = spec->cfg->keys.v[k];
    if (items->given) TRY(list_stats_create(&spec->cfg->source, spec->names, spec->n, &r->tally, err));
    for (size_t i = 0; i < spec->n; i++) {
        /* The column items.count is computed, and is not in the file. The key's column is read in its place. */
        const bool counts = items->count && !strcmp(items->count, spec->names[i]);
        r->names[n_keys + i] = counts ? r->names[0] : spec->names[i];
        r->missing[n_keys + i] = items->given ? &nothing : spec->missing[i];
    }
    for (size_t i = 0; i < n_where; i++) r->names[n_keys + spec->n + i] = expr_column(r->where, i);
    for (size_t i = 0; i < n_as_of; i++) r->names[n - n_as_of + i] = expr_column(r->as_of, i);
    return ST_OK;
}

static enum status open_files(struct side_reader *r, struct bad_rows *bad, struct error *err)
{
    const struct join_cfg *cfg = r->spec->cfg;
    TRY(parse_expression(&cfg->source, &cfg->source.where, &r->where, err));
    TRY(parse_expression(&cfg->source, &cfg->as_of, &r->as_of, err));
    TRY(list_columns(r, err));
    TRY(open_thread(r, &r->alone, bad, err));
    const struct raw_wanted want = {.source = &cfg->source,
                                    .names = r->names,
                                    .missing = r->missing,
                                    .n = r->n_columns,
                                    .last_file_first = cfg->replaces};
    TRY(raw_reader_open(&want, bad, &r->alone.reader, err));
    return r->how == SIDE_IN_THREADS ? open_threads(r, err) : ST_OK;
}

static enum status open_kept(struct side_reader *r, struct error *err)
{
    r->n_columns = 1 + r->spec->n;
    TRY(stored_stats_open(r->spec->cfg, &r->kept, err));
    ARENA_ARRAY(&r->arena, r->names, r->n_columns);
    ARENA_ARRAY(&r->arena, r->kept_fields, r->n_columns);
    TRY(open_thread(r, &r->alone, NULL, err));
    r->alone.has_ended = true;
    for (size_t i = 0; i < r->n_columns; i++) {
        r->names[i] = i ? r->spec->names[i - 1] : r->spec->cfg->key.text;
        r->kept_fields[i] = (struct raw_field){.v = &r->alone.inputs[i], .n = 1};
    }
    return ST_OK;
}

enum status side_reader_open(const struct raw_join_spec *spec, struct bad_rows *bad, enum side_reading how,
                             struct side_reader **out, struct error *err)
{
    struct side_reader *r = *out = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, WHAT, sizeof *r);
    r->spec = spec;
    r->how = how;
    return spec->cfg->kept ? open_kept(r, err) : open_files(r, bad, err);
}

void side_reader_close(struct side_reader *r)
{
    if (!r) return;
    for (size_t i = 0; i < r->n_threads; i++) close_thread(&r->threads[i]);
    close_thread(&r->alone);
    raw_ranges_close(&r->ranges);
    list_stats_destroy(r->tally);
    expr_destroy(r->where);
    expr_destroy(r->as_of);
    arena_close(&r->arena);
    mem_free(r);
}
