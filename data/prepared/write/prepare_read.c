/* The first pass: each thread takes a piece of the raw files, makes rows of it, gives them their
 * codes when it is the piece's turn, and writes them to the spool. */
#include <math.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/containers/array.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "data/prepared/cache/prepare_taken.h"
#include "data/prepared/write/share.h"

/* Of the first pieces all values are looked at for notes, of others a part (feature_notes.c). */
enum { WHY_BYTES = 256, WORTH_A_THREAD = 2 << 20, WATCHED_PIECES = 4 };

enum status prepare_tell(const struct prepare_options *opt, double *told, uint64_t done,
                         uint64_t total, uint64_t rows, const char *phase,
                         struct error *err)
{
    if (opt->stop && opt->stop(opt->arg)) {
        error_set(err, ST_STOPPED, "stopped on request while preparing the data");
        return error_hint(err, ST_STOPPED, "run the same command again to start over");
    }
    double now = clock_seconds();
    if (!*told) *told = now;
    if (!opt->progress || now - *told < 1) return ST_OK;
    *told = now;
    opt->progress(opt->arg, done, total, rows, phase);
    return ST_OK;
}

static enum status tell(struct prep *p, struct error *err)
{
    uint64_t done, total;
    raw_chunks_progress(p->pieces, &done, &total);
    pthread_mutex_lock(&p->telling);
    enum status st = prepare_tell(p->opt, &p->told, done, total, p->told_rows, "reading", err);
    pthread_mutex_unlock(&p->telling);
    return st;
}

/* ---- what is asked for ---- */

static enum status list_columns(struct prep *p, struct error *err)
{
    const struct schema_plan *plan = p->schema->plan;
    size_t most = plan->n_columns + p->aux.n + 1;
    ARENA_WITH(mem_array, &p->arena, p->columns, most);
    ARENA_ARRAY(&p->arena, p->missing, most);
    TRY(arena_status(&p->arena, "columns", err));
    for (size_t i = 0; i < plan->n_columns; i++) {
        p->columns[i] = plan->columns[i].name;
        p->missing[i] = plan->columns[i].missing;
    }
    p->n_columns = plan->n_columns;
    for (size_t i = 0; i < p->aux.n; i++) {
        struct aux_column *a = &p->aux.v[i];
        size_t j = 0;
        while (j < p->n_columns && (strcmp(p->columns[j], a->name) || p->missing[j])) j++;
        if (j == p->n_columns) p->columns[p->n_columns++] = a->name;
        a->field = j;
    }
    return ST_OK;
}

/* ---- threads ---- */

static size_t choose_threads(const struct prep *p)
{
    if (p->opt->threads) return p->opt->threads;
    cpu_set_t set;
    uint64_t done, total;
    size_t cores = sched_getaffinity(0, sizeof set, &set) ? 1 : (size_t)CPU_COUNT(&set);
    raw_chunks_progress(p->pieces, &done, &total);
    uint64_t worth = 1 + total / WORTH_A_THREAD;
    /* One more than there are cores: it works while another one waits for its turn. */
    size_t most = cores > 1 ? cores + 1 : 1;
    return worth < most ? (size_t)worth : most;
}

static enum status start_thread(struct prep *p, struct prep_thread *t, struct error *err)
{
    t->p = p;
    bad_rows_init(&t->bad, &p->schema->settings->data);
    TRY(raw_share(p->raw, p->source, &t->bad, &t->raw, err));
    TRY(feature_scratch_create(p->schema, &t->scratch, err));
    TRY(part_of_thread(t, err));
    TRY(rows_create(p, &t->rows, err));
    TRY(filled_create(p, &t->filled, err));
    ARENA_ARRAY(&p->arena, t->max_length, p->schema->plan->n_multi);
    ARENA_ARRAY(&p->arena, t->n_values, p->schema->plan->n_multi);
    return arena_status(&p->arena, "lists", err);
}

static void close_thread(struct prep_thread *t)
{
    raw_close(t->raw);
    feature_scratch_destroy(t->scratch);
    mem_free(t->list.v);
    part_of_thread_close(t);
    raw_chunk_close(&t->piece);
    skipped_close(&t->skipped);
    mem_free(t->copy);
    rows_close(&t->rows);
    buffer_close(&t->parcel);
    block_destroy(t->taken);
    filled_destroy(t->filled);
}

static void close_threads(struct prep *p)
{
    for (size_t i = 0; p->threads && i < p->n_threads; i++) close_thread(&p->threads[i]);
    p->threads = NULL;
}

enum status prepare_begin(struct prep *p, struct error *err)
{
    const struct schema *s = p->schema;
    p->told = clock_seconds();
    for (size_t i = 0; i < p->aux.n; i++) {
        p->aux.v[i].owner = -1;
        p->aux.v[i].all_numbers = true;
    }
    TRY(list_columns(p, err));
    TRY(raw_open(&s->settings->data, p->source, p->columns, p->missing, p->n_columns,
                 p->bad, &p->raw, err));
    TRY(raw_chunks_open(p->source, p->opt->piece_bytes, &p->pieces, err));
    TRY(files_begin(p, err));
    for (size_t i = 0; i < p->aux.n; i++)
        p->aux.v[i].owner = raw_column_owner(p->raw, p->aux.v[i].field);
    TRY(feature_scratch_create(s, &p->scratch, err));
    TRY(parts_create(p, err));
    p->fixed = rows_shape(p);
    TRY(dictionaries_create(p, err));
    if (p->taken) TRY(taken_begin(p, err));
    TRY(filled_create(p, &p->filled, err));
    TRY(turns_create(&p->turns, err));
    if (!p->for_leader) TRY(spool_create(s->settings->data.cache, &p->spool, err));
    ARENA_ARRAY(&p->arena, p->max_length, s->plan->n_multi);
    ARENA_ARRAY(&p->arena, p->n_values, s->plan->n_multi);
    p->n_threads = choose_threads(p);
    TRY(visits_create(dictionaries_places(p), p->n_threads, dictionaries_code, &p->visits, err));
    if (p->n_threads > 1) raw_chunks_read_ahead(p->pieces, p->n_threads);
    ARENA_ARRAY(&p->arena, p->threads, p->n_threads);
    TRY(arena_status(&p->arena, "threads", err));
    for (size_t i = 0; i < p->n_threads; i++) TRY(start_thread(p, &p->threads[i], err));
    return threads_create(p->n_threads, &p->pool, err);
}

void prepare_close(struct prep *p)
{
    threads_destroy(p->pool);
    close_threads(p);
    turns_destroy(p->turns);
    visits_destroy(p->visits);
    spool_destroy(p->spool);
    raw_chunks_close(p->pieces);
    raw_close(p->raw);
    feature_scratch_destroy(p->scratch);
    raw_chunk_close(&p->rest);
    spill_close(&p->skipped_at);
    text_spill_close(&p->skipped_texts);
    parts_close(p);
    dictionaries_close(p);
    filled_destroy(p->filled);
    files_close(p);
    arena_close(&p->arena);
}

/* ---- rows ---- */

static size_t place_of(const struct prep_part *part, const struct raw_row *row)
{
    if (part->owner < 0) return 0;
    uint32_t side = row->side[part->owner];
    return side == RAW_NO_MATCH ? part->rows - 1 : side;
}

/* The part of parts[i] that this thread works with; NULL: the main part covers it. */
static struct prep_part *part_at(struct prep_thread *t, size_t i)
{
    if (i == 0) return &t->main;
    return t->p->parts[i].rows ? &t->p->parts[i] : NULL;
}

static enum status read_labels(struct prep_thread *t, const struct raw_row *row, size_t *column,
                               struct error *err)
{
    struct block *b = t->rows.fixed;
    size_t n = b->shape.width[COL_LABELS];
    float *label = block_f32(b, COL_LABELS) + b->n * n;
    float weight;
    for (size_t k = 0; k < n; k++) {
        enum status st =
            feature_label(t->p->schema, k, row->fields, t->scratch, &label[k], &weight, err);
        *column = t->scratch->bad_column;
        if (st != ST_OK) return st;
        if (b->shape.width[COL_WEIGHTS]) block_f32(b, COL_WEIGHTS)[b->n * n + k] = weight;
    }
    return ST_OK;
}

static enum status read_durations(struct prep_thread *t, const struct raw_row *row,
                                  size_t *column, struct error *err)
{
    struct block *b = t->rows.fixed;
    size_t n = b->shape.width[COL_DURATIONS];
    if (!n) return ST_OK;
    float *to = block_f32(b, COL_DURATIONS) + b->n * n;
    for (size_t k = 0; k < n; k++) {
        to[k] = 0;
        if (!t->p->schema->plan->tasks[k].duration.expr) continue;
        enum status st =
            feature_duration(t->p->schema, k, row->fields, t->scratch, &to[k], err);
        *column = t->scratch->bad_column;
        if (st != ST_OK) return st;
    }
    return ST_OK;
}

/* ST_DATA: a bad row. Nothing is kept of it. */
static enum status read_row(struct prep_thread *t, const struct raw_row *row, size_t *column,
                            struct error *err)
{
    TRY(rows_reserve(&t->rows, err));
    for (size_t i = 0; i < t->p->n_parts; i++) {
        struct prep_part *part = part_at(t, i);
        if (part) TRY(part_read(t, part, place_of(part, row), row->fields, column, err));
    }
    TRY(read_labels(t, row, column, err));
    return read_durations(t, row, column, err);
}

static enum status accept_row(struct prep_thread *t, const struct raw_row *row,
                              struct error *err)
{
    struct block *b = t->rows.fixed;
    for (size_t i = 0; i < t->p->n_parts; i++) {
        struct prep_part *part = part_at(t, i);
        if (part) TRY(part_put(t, part, place_of(part, row), err));
    }
    for (size_t j = 0; j + 1 < t->p->n_parts; j++)
        block_u32(b, COL_SIDE)[b->n * (t->p->n_parts - 1) + j] = row->side[j];
    if (b->shape.width[COL_GROUP]) {
        const struct raw_field *f = &row->fields[t->p->schema->plan->group];
        block_u64(b, COL_GROUP)[b->n] = feature_group(t->p->schema, f);
    }
    TRY(rows_keep(&t->rows, t->p, &t->piece, row->fields, err));
    b->n++;
    return ST_OK;
}

static enum status one_row(struct prep_thread *t, const struct raw_row *row, struct error *err)
{
    struct error why;
    size_t column = SIZE_MAX;
    enum status st = read_row(t, row, &column, &why);
    if (st == ST_OK) return accept_row(t, row, err);
    if (st != ST_DATA) {
        if (err) *err = why;
        return st;
    }
    char text[WHY_BYTES];
    snprintf(text, sizeof text, "%.*s", WHY_BYTES - 1, why.text);
    raw_reject(t->raw, column, text);
    return skipped_add(&t->skipped, t->p, t->rows.fixed->n, 1, row, err);
}

/* ---- pieces ---- */

static void clear_rows(struct prep_thread *t)
{
    rows_clear(&t->rows);
    /* A limit is for all pieces together. */
    t->bad = (struct bad_rows){.max = INFINITY};
    skipped_close(&t->skipped);
}

static enum status read_rows(struct prep_thread *t, struct error *err)
{
    const struct raw_row *row;
    uint64_t bad = 0;
    clear_rows(t);
    TRY(raw_take(t->raw, &t->piece, err));
    for (uint64_t seen = 0;; seen++) {
        if (seen % BLOCK_ROWS == 0) TRY(tell(t->p, err));
        TRY(raw_next(t->raw, &row, err));
        TRY(skipped_add(&t->skipped, t->p, t->rows.fixed->n, t->bad.n_bad - bad, NULL, err));
        if (!row) return ST_OK;
        TRY(one_row(t, row, err));
        bad = t->bad.n_bad;
    }
}

/* Reading changes texts in their place: doubled quotes, and what data.values asks for. */
static enum status keep_copy(struct prep_thread *t, struct error *err)
{
    const struct raw_chunk *piece = &t->piece;
    TRY(ARRAY_NEED(t->copy, t->max_copy, piece->n, "input text", err));
    if (piece->n) memcpy(t->copy, piece->bytes, piece->n);
    return ST_OK;
}

/* The piece before this one ends within a record: read all again, with that in front. */
static enum status read_again(struct prep_thread *t, struct error *err)
{
    struct raw_chunk *rest = &t->p->rest;
    if (t->piece.n) memcpy(t->piece.bytes, t->copy, t->piece.n);
    TRY(raw_chunk_prepend(&t->piece, rest->bytes, rest->n, rest->line, err));
    t->piece.first = rest->first;
    return read_rows(t, err);
}

/* Notes on values: a column's first one in the order of pieces is told. */
static void clear_notes(struct prep_thread *t)
{
    struct feature_note *notes = t->scratch->notes;
    for (size_t c = 0; notes && c < t->p->schema->plan->n_columns; c++) {
        notes[c].text[0] = '\0';
        notes[c].two_ids = false;
        notes[c].seen = t->piece.index < WATCHED_PIECES ? 0 : UINT16_MAX;
    }
}

static void join_notes(struct prep_thread *t)
{
    struct feature_note *to = t->p->scratch->notes, *from = t->scratch->notes;
    for (size_t c = 0; to && c < t->p->schema->plan->n_columns; c++)
        if (!to[c].text[0]) to[c] = from[c];
}

/* In the order of pieces: where the rows of this one begin is known now. */
static enum status settle(struct prep_thread *t, struct error *err)
{
    struct prep *p = t->p;
    struct raw_chunk *piece = &t->piece;
    if (p->rest.n) TRY(read_again(t, err));
    uint64_t line;
    size_t cut = piece->placeholder || p->from_worker ? 0 : raw_cut(t->raw, &line);
    p->rest.n = 0;
    if (cut) {
        TRY(raw_chunk_prepend(&p->rest, piece->bytes + piece->n - cut, cut, line, err));
        p->rest.first = piece->first && cut == piece->n;
    }
    if (piece->placeholder && p->taken)
        TRY(taken_skipped(t, err));
    else if (!p->for_leader)
        TRY(skipped_join(p, &t->skipped, err));
    p->rows += t->rows.fixed->n;
    p->told_rows = p->rows;
    join_notes(t);
    TRY(files_count(t, err));
    return bad_rows_join(p->bad, &t->bad, err);
}

static void count_rows(struct prep_thread *t)
{
    const struct block *b = t->rows.fixed;
    size_t width = b->shape.width[COL_LENGTHS];
    const uint32_t *length = block_u32(b, COL_LENGTHS);
    for (size_t i = 0; i < b->n; i++)
        for (size_t m = 0; m < width; m++, length++) {
            if (*length > t->max_length[m]) t->max_length[m] = *length;
            t->n_values[m] += *length;
        }
    filled_add(t->filled, &t->rows);
}

static void tell_values(void *unused, const char *line)
{
    (void)unused;
    log_line(LOG_WARN, "data", "%s", line);
}

static enum status make_rows(struct prep_thread *t, struct error *err)
{
    struct prep *p = t->p;
    clear_notes(t);
    if (!t->piece.placeholder && !p->from_worker) {
        TRY(keep_copy(t, err));
        return read_rows(t, err);
    }
    TRY(tell(p, err));
    if (p->for_leader) clear_rows(t); /* the leader has them in an earlier file */
    return t->piece.placeholder && p->taken ? taken_read(t, err) : ST_OK;
}

static enum status do_piece(struct prep_thread *t, struct error *err)
{
    struct prep *p = t->p;
    TRY(make_rows(t, err));
    if (!turns_enter(p->turns, t->piece.index)) return ST_OK;
    TRY(settle(t, err));
    turns_leave(p->turns);
    count_rows(t);
    TRY(visits_make(p->visits, (size_t)(t - p->threads), t->piece.index, t, err));
    if (turns_failed(p->turns)) return ST_OK;
    return p->for_leader ? share_file_write(p->for_leader, t, err)
                         : rows_spool(&t->rows, p, t->piece.index, err);
}

static void work(void *arg, size_t thread)
{
    struct prep *p = arg;
    struct prep_thread *t = &p->threads[thread];
    struct error why;
    bool got = true;
    while (!turns_failed(p->turns)) {
        enum status st = p->from_worker ? share_file_next(p->from_worker, t, &got, &why)
                                        : raw_chunks_next(p->pieces, &t->piece, &got, &why);
        if (st == ST_OK && !got) return;
        if (st == ST_OK) st = do_piece(t, &why);
        if (st == ST_OK) continue;
        turns_fail(p->turns, t->piece.index, st, &why);
        visits_fail(p->visits, t->piece.index);
    }
}

enum status prepare_pieces(struct prep *p, struct error *err)
{
    threads_run(p->pool, work, p);
    return turns_result(p->turns, err);
}

/* What threads have counted does not depend on who counted it. */
enum status prepare_add_up(struct prep *p, struct error *err)
{
    for (size_t i = 0; i < p->n_threads; i++) {
        const struct prep_thread *t = &p->threads[i];
        for (size_t m = 0; m < p->schema->plan->n_multi; m++) {
            if (t->max_length[m] > p->max_length[m]) p->max_length[m] = t->max_length[m];
            p->n_values[m] += t->n_values[m];
        }
        filled_join(p->filled, t->filled);
        TRY(raw_add_ignored(p->raw, t->raw, err));
    }
    TRY(files_end(p, err));
    p->ignored_values = raw_ignored_values(p->raw);
    p->ignored_names = raw_ignored_names(p->raw);
    return ST_OK;
}

enum status prepare_read(struct prep *p, struct error *err)
{
    const struct prepare_crew *crew = p->opt->crew;
    TRY(prepare_begin(p, err));
    TRY(crew && crew->n_workers > 1 ? share_lead(p, err) : prepare_pieces(p, err));
    TRY(prepare_add_up(p, err));
    TRY(bad_rows_check(p->bad, true, err));
    feature_tell(p->schema, p->scratch, tell_values, NULL);
    /* Dictionaries and spool are all that the second pass needs. */
    close_threads(p);
    raw_close(p->raw);
    p->raw = NULL;
    return ST_OK;
}
