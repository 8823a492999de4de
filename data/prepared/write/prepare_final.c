/* The rows of the prepared file: threads give the pieces their final codes, and the pieces are
 * put together to blocks in their order. */
#include <math.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "data/prepared/write/prepare.h"

enum { SOME_PIECES = 16 }; /* so much that a request to the disk is worth it */

/* One thread: a piece as it was spooled, and as rows of the file. */
struct finishing {
    struct spool_record record;
    struct block *rows;
    uint64_t piece;
    const struct iovec *ids, *weights, *kept; /* parts of the record */
    size_t *at;                               /* [n_features] next value of a list */
};

struct final {
    struct prep *p;
    const struct ranks *ranks;
    struct block_shape shape;
    size_t *place; /* [n_features] column of a single id among codes or among keys */
    struct block_list *lists; /* [M] */
    struct finishing *threads;
    _Atomic uint64_t next;          /* piece */
    struct turns *turns, *counting; /* one piece is written while another is counted */
    /* in the order of pieces */
    struct block *block;
    struct block_file *file;
    uint64_t done;
};

/* ---- where things lie ---- */

static void place_features(struct final *w)
{
    const struct prep *p = w->p;
    const struct schema_plan *plan = p->schema->plan;
    struct block_shape *shape = &w->shape;
    *shape = p->fixed;
    for (size_t i = 0; i < plan->n_single; i++) {
        size_t f = plan->single[i];
        w->place[f] = shape->width[prep_is_keyed(p, f) ? COL_KEYS : COL_CODES]++;
    }
    for (size_t o = 0; o < plan->n_one_hot; o++)
        if (p->levels[o].keyed) w->place[plan->one_hot[o]] = shape->width[COL_KEYS]++;
    for (size_t m = 0; m < plan->n_multi; m++) {
        w->lists[m] = (struct block_list){prep_is_keyed(p, plan->multi[m]),
                                          p->schema->features[plan->multi[m]].weighted};
        shape->values[w->lists[m].keyed ? BLOCK_KEYS : BLOCK_CODES] = true;
        if (w->lists[m].weighted) shape->values[BLOCK_WEIGHTS] = true;
    }
    for (size_t i = 0; i < p->parts[0].n_aux; i++) {
        enum aux_kind kind = p->aux.v[p->parts[0].aux[i]].kind;
        if (kind != AUX_DROPPED)
            shape->width[kind == AUX_NUMBER ? COL_AUX_NUMBER : COL_AUX_TEXT]++;
    }
}

/* ---- one piece ---- */

static void put_single(const struct final *w, struct finishing *t, size_t f)
{
    const struct dictionary *d = dictionary_of(w->p, f);
    const uint32_t *codes = t->ids[f].iov_base;
    const uint64_t *keys = t->ids[f].iov_base;
    size_t n = t->rows->n;
    if (!d->keyed) {
        const uint32_t *rank = w->ranks->table[w->p->schema->features[f].table];
        size_t width = w->shape.width[COL_CODES];
        uint32_t *to = block_u32(t->rows, COL_CODES) + w->place[f];
        for (size_t i = 0; i < n; i++) to[i * width] = rank[codes[i]];
        return;
    }
    size_t width = w->shape.width[COL_KEYS];
    uint64_t *to = block_u64(t->rows, COL_KEYS) + w->place[f];
    bool coded = t->piece < d->changed;
    for (size_t i = 0; i < n; i++)
        to[i * width] = coded ? d->set.keys[codes[i]] : keys[i];
}

static void put_level(const struct final *w, struct finishing *t, size_t o)
{
    const struct schema_plan *plan = w->p->schema->plan;
    const struct dictionary *d = &w->p->levels[o];
    size_t f = plan->one_hot[o];
    const uint32_t *codes = t->ids[f].iov_base;
    const uint64_t *keys = t->ids[f].iov_base;
    for (size_t i = 0; i < t->rows->n; i++) {
        uint32_t *level = block_u32(t->rows, COL_ONE_HOT) + i * plan->n_one_hot + o;
        bool present = *level != ONE_HOT_NONE;
        if (present) *level = d->keyed ? 0 : w->ranks->level[o][*codes++];
        if (!d->keyed) continue;
        uint64_t key = 0;
        if (present) key = t->piece < d->changed ? d->set.keys[*codes++] : *keys++;
        block_u64(t->rows, COL_KEYS)[i * w->shape.width[COL_KEYS] + w->place[f]] = key;
    }
}

/* n values of a list, in its table's final form. */
static void put_list(const struct final *w, struct finishing *t, size_t f, size_t n)
{
    const struct dictionary *d = dictionary_of(w->p, f);
    struct block_values *v = &t->rows->values[d->keyed ? BLOCK_KEYS : BLOCK_CODES];
    const uint32_t *codes = (const uint32_t *)t->ids[f].iov_base + t->at[f];
    const uint64_t *keys = (const uint64_t *)t->ids[f].iov_base + t->at[f];
    if (!d->keyed) {
        const uint32_t *rank = w->ranks->table[w->p->schema->features[f].table];
        uint32_t *to = (uint32_t *)v->v + v->n;
        for (size_t i = 0; i < n; i++) to[i] = rank[codes[i]];
    } else {
        uint64_t *to = (uint64_t *)v->v + v->n;
        bool coded = t->piece < d->changed;
        for (size_t i = 0; i < n; i++) to[i] = coded ? d->set.keys[codes[i]] : keys[i];
    }
    if (w->p->schema->features[f].weighted && n) {
        struct block_values *weights = &t->rows->values[BLOCK_WEIGHTS];
        memcpy((float *)weights->v + weights->n,
               (const float *)t->weights[f].iov_base + t->at[f], n * sizeof(float));
        weights->n += n;
    }
    t->at[f] += n;
    v->n += n;
}

/* Lists of all features stand together, row by row. */
static enum status put_lists(const struct final *w, struct finishing *t,
                             struct error *err)
{
    const struct schema_plan *plan = w->p->schema->plan;
    const uint32_t *length = block_u32(t->rows, COL_LENGTHS);
    size_t total = 0;
    for (size_t i = 0; i < t->rows->n * plan->n_multi; i++) total += length[i];
    for (int k = 0; k < N_VALUES; k++) {
        t->rows->values[k].n = 0;
        if (w->shape.values[k] && !block_values_reserve(&t->rows->values[k], k, total))
            return mem_error(err, "values of rows", total * sizeof(uint64_t));
    }
    for (size_t i = 0; i < t->rows->n; i++)
        for (size_t m = 0; m < plan->n_multi; m++)
            put_list(w, t, plan->multi[m], *length++);
    return ST_OK;
}

/* Columns of main rows kept for selections. */
static void put_kept(const struct final *w, struct finishing *t)
{
    const struct prep_part *main = &w->p->parts[0];
    size_t n = t->rows->n, n_texts = w->shape.width[COL_AUX_TEXT];
    size_t n_numbers = w->shape.width[COL_AUX_NUMBER], text = 0, number = 0;
    for (size_t k = 0; k < main->n_aux; k++) {
        const struct aux_column *a = &w->p->aux.v[main->aux[k]];
        const uint32_t *codes = t->kept[main->aux[k]].iov_base;
        const double *numbers = t->kept[main->aux[k]].iov_base;
        if (a->kind == AUX_TEXT) {
            uint32_t *to = block_u32(t->rows, COL_AUX_TEXT) + text++;
            for (size_t i = 0; i < n; i++) to[i * n_texts] = codes[i];
        } else if (a->kind == AUX_NUMBER) {
            double *to = block_f64(t->rows, COL_AUX_NUMBER) + number++;
            bool coded = t->piece < a->changed;
            for (size_t i = 0; i < n; i++) {
                if (!coded)
                    to[i * n_numbers] = numbers[i];
                else
                    to[i * n_numbers] =
                        codes[i] == TEXT_MISSING ? NAN : a->numbers[codes[i]];
            }
        }
    }
}

static enum status finish_piece(const struct final *w, struct finishing *t,
                                struct error *err)
{
    const struct schema *s = w->p->schema;
    TRY(spool_read(w->p->spool, t->piece, &t->record, err));
    const struct iovec *part = t->record.parts;
    size_t n = *(const size_t *)part++->iov_base;
    TRY(block_reserve(t->rows, n, err));
    t->rows->n = n;
    for (int c = 0; c < N_COLUMNS; c++) {
        if (!w->p->fixed.width[c]) continue;
        if (part->iov_len) memcpy(t->rows->col[c], part->iov_base, part->iov_len);
        part++;
    }
    t->ids = part;
    t->weights = part + s->n_features;
    t->kept = part + 2 * s->n_features;
    if (!n) return ST_OK;
    memset(t->at, 0, s->n_features * sizeof *t->at);
    for (size_t i = 0; i < s->plan->n_single; i++) put_single(w, t, s->plan->single[i]);
    for (size_t o = 0; o < s->n_one_hot; o++) put_level(w, t, o);
    put_kept(w, t);
    return s->plan->n_multi ? put_lists(w, t, err) : ST_OK;
}

/* ---- blocks ---- */

static enum status flush(struct final *w, struct error *err)
{
    struct block *b = w->block;
    if (!b->n) return ST_OK;
    TRY(prepare_tell(w->p->opt, &w->p->told, w->done, w->p->rows, w->p->rows, "writing",
                     err));
    TRY(block_file_append(w->file, b, err));
    w->done += b->n;
    b->n = 0;
    for (int k = 0; k < N_VALUES; k++) b->values[k].n = 0;
    return ST_OK;
}

static enum status append(struct final *w, const struct block *rows, struct error *err)
{
    size_t values[N_VALUES] = {0};
    for (size_t i = 0; i < rows->n;) {
        size_t room = BLOCK_ROWS - w->block->n, left = rows->n - i;
        size_t n = left < room ? left : room;
        TRY(block_add_rows(w->block, rows, i, n, w->lists, values, err));
        if (w->block->n == BLOCK_ROWS) TRY(flush(w, err));
        i += n;
    }
    return ST_OK;
}

static void work(void *arg, size_t thread)
{
    struct final *w = arg;
    struct finishing *t = &w->threads[thread];
    struct error why;
    while (!turns_failed(w->turns)) {
        t->piece = atomic_fetch_add(&w->next, 1);
        if (t->piece >= spool_records(w->p->spool)) return;
        enum status st = finish_piece(w, t, &why);
        if (st == ST_OK) {
            if (!turns_enter(w->turns, t->piece)) return;
            st = append(w, t->rows, &why);
            if (st == ST_OK) turns_leave(w->turns);
            if (t->piece % SOME_PIECES == SOME_PIECES - 1) file_write_out(w->p->file);
        }
        if (st == ST_OK && turns_enter(w->counting, t->piece)) {
            fit_feed_add(w->p->feed, t->rows);
            turns_leave(w->counting);
        }
        if (st != ST_OK) turns_fail(w->turns, t->piece, st, &why);
    }
}

/* ---- all ---- */

static enum status start(struct final *w, struct h5 *h5, struct error *err)
{
    const struct prep *p = w->p;
    const struct schema *s = p->schema;
    w->place = mem_zeroed(s->n_features, sizeof *w->place);
    w->lists = mem_zeroed(s->plan->n_multi, sizeof *w->lists);
    w->threads = mem_zeroed(p->n_threads, sizeof *w->threads);
    if (!w->place || !w->lists || !w->threads)
        return mem_error(err, "prepared file", s->n_features * sizeof *w->place);
    place_features(w);
    for (size_t i = 0; i < p->n_threads; i++) {
        struct finishing *t = &w->threads[i];
        TRY(block_create(&w->shape, &t->rows, err));
        t->at = mem_zeroed(s->n_features, sizeof *t->at);
        if (!t->at) return mem_error(err, "prepared file", s->n_features * sizeof *t->at);
    }
    TRY(turns_create(&w->turns, err));
    TRY(turns_create(&w->counting, err));
    TRY(block_create(&w->shape, &w->block, err));
    uint64_t total[N_VALUES] = {0};
    for (size_t m = 0; m < s->plan->n_multi; m++) {
        total[w->lists[m].keyed ? BLOCK_KEYS : BLOCK_CODES] += p->n_values[m];
        if (w->lists[m].weighted) total[BLOCK_WEIGHTS] += p->n_values[m];
    }
    return block_file_create(h5, &w->shape, p->rows, total, &w->file, err);
}

static void close_all(struct final *w)
{
    for (size_t i = 0; w->threads && i < w->p->n_threads; i++) {
        spool_record_close(&w->threads[i].record);
        block_destroy(w->threads[i].rows);
        mem_free(w->threads[i].at);
    }
    mem_free(w->threads);
    mem_free(w->place);
    mem_free(w->lists);
    turns_destroy(w->turns);
    turns_destroy(w->counting);
    block_destroy(w->block);
    block_file_close(w->file);
}

enum status prepare_final(struct prep *p, struct h5 *h5, const struct ranks *r,
                          struct error *err)
{
    struct final w = {.p = p, .ranks = r};
    enum status st = start(&w, h5, err);
    if (st == ST_OK) {
        threads_run(p->pool, work, &w);
        st = turns_result(w.turns, err);
    }
    if (st == ST_OK) st = flush(&w, err);
    if (st == ST_OK) st = block_file_finish(w.file, err);
    close_all(&w);
    return st;
}
