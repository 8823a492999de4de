/* The values come from the prepared rows. The hash of a context rolls from row to row. */
#include "data/prepared/learnt/fingerprint.h"

#include <assert.h>
#include <math.h>
#include <pthread.h>

#include "common/base/hash.h"
#include "data/feature/column_sources.h"
#include "data/prepared/read/survey.h"

static const uint64_t FACTOR = UINT64_C(0x9e3779b97f4a7c15);

struct fingerprinter {
    const struct dataset *data;
    bool is_timed;
    size_t columns[FINGERPRINT_FEATURES + 1],
        n_columns; /* of pages; none if one is missing */
    struct row_expr time;
    struct cursor *behind;                 /* reads the rows before a page */
    uint64_t context[FINGERPRINT_CONTEXT]; /* the hashes of the last rows, as a ring */
    uint64_t n_rolled, next_row, sum, oldest_factor;
    uint64_t of_page[PAGE_ROWS];
    struct fingerprints result;
};

/* ---- columns ---- */

/* Joined and counted values may differ when a row comes again, so they get no name. */
static uint64_t feature_name(const struct schema *s, size_t feature)
{
    const struct feature_plan *p = &s->plan->features[feature];
    if (p->from != FROM_COLUMN || p->store == STORE_MULTI) return 0;
    const char *name = s->plan->columns[p->column].name;
    return column_is_of_log(s, name) ? hash_bytes(name, strlen(name), p->store) : 0;
}

static uint64_t label_name(const struct schema *s, size_t task)
{
    const char *text = s->settings->tasks[task].label.text;
    return text && s->plan->tasks[task].label.expr ? hash_id(text, strlen(text)) : 0;
}

/* Ids come before numbers, which another format may round. */
static uint64_t most_varied(const struct page *page, uint64_t other_than)
{
    const struct layout *l = page->layout;
    uint64_t best = 0, most = 0;
    for (size_t f = 0; f < l->schema->n_features; f++) {
        uint64_t name = feature_name(l->schema, f);
        if (!name || name == other_than) continue;
        size_t column = layout_column(l, f);
        uint64_t rank = page->columns[column].n_values;
        if (column < l->numbers) rank += PAGE_ROWS;
        if (rank <= most) continue;
        most = rank;
        best = name;
    }
    return best;
}

enum status fingerprint_choose(const struct dataset *d, struct fingerprint_kind *out,
                               struct error *err)
{
    struct cursor *c;
    struct row_expr time;
    assert(dataset_rows_all(d) > 0);
    TRY(cursor_open(d, &c, err));
    enum status st = row_expr_open_time(&d->inputs.layout, &time, err);
    *out = (struct fingerprint_kind){.label = label_name(d->spec.schema, 0),
                                     .is_timed = time.expr != NULL};
    if (st == ST_OK) st = cursor_seek(c, 0, err);
    for (size_t i = 0; st == ST_OK && i < FINGERPRINT_FEATURES; i++)
        out->features[i] = most_varied(&c->page, out->features[0]);
    /* The order is fixed, so that the samples of several runs can be merged. */
    if (out->features[0] < out->features[1])
        memcpy(out->features, (uint64_t[]){out->features[1], out->features[0]},
               sizeof out->features);
    row_expr_close(&time);
    cursor_close(c);
    return st;
}

static size_t find_columns(const struct layout *l, struct fingerprint_kind kind,
                           size_t *out)
{
    const struct schema *s = l->schema;
    size_t n = 0, task = 0;
    for (; n < FINGERPRINT_FEATURES && kind.features[n]; n++) {
        size_t f = 0;
        while (f < s->n_features && feature_name(s, f) != kind.features[n]) f++;
        if (f == s->n_features) return 0;
        out[n] = layout_column(l, f);
    }
    if (!n || !kind.label) return n;
    while (task < s->settings->n_tasks && label_name(s, task) != kind.label) task++;
    out[n] = l->labels + task;
    return task < s->settings->n_tasks ? n + 1 : 0;
}

enum status fingerprinter_create(const struct dataset *d, struct fingerprint_kind kind,
                                 struct fingerprinter **out, struct error *err)
{
    assert(!d->spec.one_pass);
    struct fingerprinter *f = *out = mem_zeroed(1, sizeof *f);
    if (!f) return mem_error(err, "fingerprints of rows", sizeof *f);
    f->data = d;
    f->is_timed = kind.is_timed;
    f->n_columns = find_columns(&d->inputs.layout, kind, f->columns);
    f->oldest_factor = 1;
    for (size_t i = 0; i < FINGERPRINT_CONTEXT; i++) f->oldest_factor *= FACTOR;
    TRY(row_expr_open_time(&d->inputs.layout, &f->time, err));
    return cursor_open(d, &f->behind, err);
}

void fingerprinter_destroy(struct fingerprinter *f)
{
    if (!f) return;
    row_expr_close(&f->time);
    cursor_close(f->behind);
    mem_free(f);
}

/* ---- rows ---- */

static uint64_t hash_row(const struct fingerprinter *f, const struct page *p, size_t row)
{
    uint64_t hash = 1;
    for (size_t k = 0; k < f->n_columns; k++) {
        const struct column *c = &p->columns[f->columns[k]];
        uint32_t code = column_code(c, row);
        if (f->columns[k] < p->layout->numbers)
            hash += c->keys[code];
        else
            hash += isnan(c->numbers[code]) ? UINT32_MAX : c->words[code];
        hash = hash_mix(hash);
    }
    return hash;
}

/* Formats round times below a millisecond differently. Only 30 bits stay, and the one that decides the
 * sampling: whoever tries all items and times for an erased user then finds mostly false rows. */
static uint64_t with_time(uint64_t hash, double time)
{
    double milliseconds = round(1e3 * time);
    if (!isfinite(milliseconds)) return 0;
    hash = hash_bytes(&milliseconds, sizeof milliseconds, hash);
    return (hash >> 34 << 34) | (hash & -hash);
}

static void roll_to(struct fingerprinter *f, const struct cursor *c, uint64_t end)
{
    assert(f->next_row >= c->first_row && end <= c->first_row + c->page.n_rows);
    for (; f->next_row < end; f->next_row++) {
        size_t row = f->next_row - c->first_row;
        uint64_t hash = hash_row(f, &c->page, row);
        uint64_t *oldest = &f->context[f->n_rolled++ % FINGERPRINT_CONTEXT];
        f->sum = f->sum * FACTOR + hash - *oldest * f->oldest_factor;
        *oldest = hash;
        f->of_page[row] = f->n_rolled < FINGERPRINT_CONTEXT ? 0 : hash_mix(f->sum);
    }
}

/* A context begins anew with each file, since files come and go. */
static enum status roll_page(struct fingerprinter *f, const struct cursor *c,
                             struct error *err)
{
    const struct raw_range *ranges = f->data->inputs.ranges;
    size_t first = c->segment;
    while (first && ranges[first - 1].file == ranges[first].file &&
           c->first_row - f->data->segments[first].first_row < FINGERPRINT_CONTEXT)
        first--;
    uint64_t before = c->first_row - f->data->segments[first].first_row;
    if (!before || f->next_row != c->first_row) {
        memset(f->context, 0, sizeof f->context);
        f->n_rolled = f->sum = 0;
        f->next_row =
            c->first_row - (before < FINGERPRINT_CONTEXT ? before : FINGERPRINT_CONTEXT);
    }
    while (f->next_row < c->first_row) {
        TRY(cursor_seek(f->behind, f->next_row, err));
        roll_to(f, f->behind, f->behind->first_row + f->behind->page.n_rows);
    }
    roll_to(f, c, c->first_row + c->page.n_rows);
    return ST_OK;
}

enum status fingerprinter_run(struct fingerprinter *f, const struct cursor *c,
                              const struct page_slice *s, const struct fingerprints **out,
                              struct error *err)
{
    struct fingerprints *r = &f->result;
    assert(s->page == &c->page);
    *out = r;
    r->file = f->data->inputs.ranges[c->segment].file;
    if (f->n_columns && !f->is_timed) TRY(roll_page(f, c, err));
    row_expr_begin(&f->time, s->page);
    for (size_t i = 0; i < s->n; i++) {
        r->times[i] = f->time.expr ? row_expr_time(&f->time, s->rows[i]) : (double)NAN;
        r->v[i] = f->n_columns && f->is_timed
                      ? with_time(hash_row(f, s->page, s->rows[i]), r->times[i])
                      : f->of_page[s->rows[i]];
    }
    return ST_OK;
}

/* ---- all rows ---- */

/* Each segment gets a copy, with the last two members. */
struct visit {
    struct fingerprint_kind kind;
    fingerprint_visitor *visitor;
    void *arg;
    pthread_mutex_t *lock;
    const struct cursor *cursor;
    struct fingerprinter *fingerprinter;
};

static enum status visit_slice(void *visit, const struct page_slice *s, struct error *err)
{
    const struct visit *v = visit;
    const struct fingerprints *f;
    TRY(fingerprinter_run(v->fingerprinter, v->cursor, s, &f, err));
    pthread_mutex_lock(v->lock);
    enum status st = v->visitor(v->arg, s, f, err);
    pthread_mutex_unlock(v->lock);
    return st;
}

static enum status visit_segment(void *visit, struct cursor *c, size_t segment,
                                 UNUSED struct buffer *out, struct error *err)
{
    struct visit v = *(const struct visit *)visit;
    v.cursor = c;
    c->filter.negatives = NULL;
    enum status st = fingerprinter_create(c->d, v.kind, &v.fingerprinter, err);
    if (st == ST_OK) st = cursor_walk_segment(c, segment, visit_slice, &v, err);
    fingerprinter_destroy(v.fingerprinter);
    return st;
}

static enum status take_nothing(UNUSED void *arg, UNUSED size_t segment,
                                UNUSED struct unpacker *u, UNUSED struct error *err)
{
    return ST_OK;
}

enum status fingerprints_visit(const struct dataset *d, struct fingerprint_kind kind,
                               fingerprint_visitor *visit, void *arg, struct error *err)
{
    pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    struct visit v = {.kind = kind, .visitor = visit, .arg = arg, .lock = &lock};
    return survey_run(d, &(struct survey){NULL, visit_segment, take_nothing, &v}, err);
}
