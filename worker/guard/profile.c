#include "worker/guard/profile.h"

#include <math.h>

#include "common/base/containers/array.h"
#include "common/math/fmath.h"
#include "data/prepared/read/cursor.h"

enum { HASHED_FEATURES = 16 }; /* that identify a row */

/* Sums of log2 |x| over the numbers other than 0. */
struct magnitudes {
    double n, sum, squares;
};

struct feature_profile {
    uint64_t subject;
    bool checked, identifies;
    uint64_t *values; /* [n_values] in the sample: keys, one item of each list, or bits */
    size_t n_values;
};

struct task_profile {
    uint64_t subject;
    bool checked;
    bool
        is_late; /* its labels are events, which are absent on purpose when their log stalls */
    struct label_sums {
        double labelled, positive;
        struct magnitudes sizes;
    } sums;
};

struct profile {
    const struct schema *schema;
    struct feature_profile *features;
    struct task_profile *tasks;
    struct row_sketch sketch;
    struct sample *sample;
    unsigned shift;
    struct readings readings;
    struct key_set distinct;
    uint32_t counts[SAMPLE_ROWS]; /* of its members */
    struct arena arena;
};

/* ---- what is measured ---- */

static uint64_t hash_text(const char *text, uint64_t seed)
{
    return text ? hash_bytes(text, strlen(text), seed) : seed;
}

/* Where columns come from, as flags. */
enum { OF_PATH = 1, OF_COUNTER = 2, OF_SIDE_TABLE = 4, OF_EVENTS = 8 };

static unsigned origins(const struct schema *s, const size_t *columns, size_t n)
{
    unsigned found = 0;
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; k < s->plan->n_known; k++) {
            int owner = s->plan->known_owner[k];
            if (strcmp(s->plan->known[k], s->plan->columns[columns[i]].name) != 0)
                continue;
            if (owner == COLUMN_OF_PATH) found |= OF_PATH;
            if (owner == COLUMN_OF_COUNTER) found |= OF_COUNTER;
            if (owner >= 0)
                found |= s->settings->data.joins[owner].events.given ? OF_EVENTS
                                                                     : OF_SIDE_TABLE;
        }
    return found;
}

/* A second delivery of a file may have other values from side tables, counters and the names
 * of folders, so those do not identify a row. */
static void describe_features(struct profile *p)
{
    const struct schema *s = p->schema;
    size_t hashed = 0;
    for (size_t i = 0; i < s->n_features; i++) {
        const struct schema_feature *f = &s->features[i];
        const struct feature_plan *plan = &s->plan->features[i];
        struct feature_profile *own = &p->features[i];
        bool derived = plan->from == FROM_CROSS;
        own->subject =
            hash_text(f->cfg->expr.text, hash_text(f->cfg->column, plan->store));
        own->subject = hash_text(f->name, own->subject);
        own->checked =
            !derived && !settings_names_fit(&s->settings->guard.ignore, f->name);
        unsigned from = plan->from == FROM_COLUMN
                            ? origins(s, &plan->column, 1)
                            : origins(s, plan->expr.inputs, plan->expr.n);
        own->checked = own->checked && !(from & OF_COUNTER); /* counters grow by design */
        own->identifies = !derived && !from && hashed < HASHED_FEATURES;
        hashed += own->identifies;
        if (own->checked) ARENA_WITH(mem_array, &p->arena, own->values, SAMPLE_ROWS);
    }
}

static void describe_tasks(struct profile *p)
{
    const struct settings *s = p->schema->settings;
    for (size_t k = 0; k < s->n_tasks; k++) {
        const struct task_cfg *t = &s->tasks[k];
        p->tasks[k].subject = hash_text(
            t->name, hash_text(t->label.text, hash_text(t->present.text, t->loss)));
        p->tasks[k].checked = !settings_names_fit(&s->guard.ignore, t->name);
        const struct schema_expr *label = &p->schema->plan->tasks[k].label;
        p->tasks[k].is_late = origins(p->schema, label->inputs, label->n) & OF_EVENTS;
    }
}

enum status profile_create(const struct schema *s, struct profile **out,
                           struct error *err)
{
    struct profile *p = mem_zeroed(1, sizeof *p);
    if (!p) return mem_error(err, "the guard's measurements", sizeof *p);
    p->schema = s;
    p->readings.n_tasks = s->settings->n_tasks;
    if (ARENA_ARRAY(&p->arena, p->features, s->n_features)) describe_features(p);
    if (ARENA_ARRAY(&p->arena, p->tasks, s->settings->n_tasks)) describe_tasks(p);
    enum status st = arena_status(&p->arena, "the guard's measurements", err);
    if (st == ST_OK)
        *out = p;
    else
        profile_destroy(p);
    return st;
}

void profile_destroy(struct profile *p)
{
    if (!p) return;
    mem_free(p->readings.v);
    key_set_close(&p->distinct);
    arena_close(&p->arena);
    mem_free(p);
}

uint64_t profile_task_subject(const struct profile *p, size_t task)
{
    return p->tasks[task].subject;
}

/* ---- measuring ---- */

static uint64_t bits_of(float x)
{
    uint32_t bits;
    memcpy(&bits, &x, sizeof bits);
    return bits;
}

static float number_of(uint64_t bits)
{
    float x;
    memcpy(&x, &(uint32_t){(uint32_t)bits}, sizeof x);
    return x;
}

static void add_magnitude(struct magnitudes *m, float x, double times)
{
    if (x == 0 || !isfinite(x)) return;
    double size = fmath_log2(fabs((double)x));
    m->n += times;
    m->sum += times * size;
    m->squares += times * size * size;
}

static uint64_t fold(uint64_t hash, uint64_t value)
{
    return (hash ^ hash >> 29 ^ value) * UINT64_C(0x9e3779b97f4a7c15);
}

static void hash_numbers(const struct page_slice *s, const struct column *c,
                         uint64_t *hashes)
{
    for (size_t i = 0; i < s->n; i++)
        hashes[i] = fold(hashes[i], bits_of(column_number(c, s->rows[i])));
}

/* A list is represented by its length and its first and last items. */
static void hash_feature(const struct page_slice *s, size_t feature, uint64_t *hashes)
{
    const struct layout *layout = s->page->layout;
    const struct feature_plan *plan = &layout->schema->plan->features[feature];
    const struct column *c = &s->page->columns[layout_column(layout, feature)];
    if (plan->store == STORE_NUMBER) {
        hash_numbers(s, c, hashes);
    } else if (plan->store != STORE_MULTI) {
        for (size_t i = 0; i < s->n; i++)
            hashes[i] = fold(hashes[i], column_key(c, s->rows[i]));
    } else {
        const uint32_t *starts = page_starts(s->page, plan->at);
        for (size_t i = 0; i < s->n; i++) {
            uint32_t first = starts[s->rows[i]], n = starts[s->rows[i] + 1] - first;
            hashes[i] = fold(hashes[i], n ? column_key(c, first) + n : 0);
            hashes[i] = fold(hashes[i], n ? column_key(c, first + n - 1) : 0);
        }
    }
}

static void sketch_rows(struct profile *p, const struct page_slice *s)
{
    uint64_t features[PAGE_ROWS] = {0}, whole[PAGE_ROWS];
    for (size_t f = 0; f < p->schema->n_features; f++)
        if (p->features[f].identifies) hash_feature(s, f, features);
    memcpy(whole, features, s->n * sizeof *whole);
    for (size_t k = 0; k < p->readings.n_tasks; k++)
        hash_numbers(s, &s->page->columns[s->page->layout->labels + k], whole);
    for (size_t i = 0; i < s->n; i++)
        row_sketch_add(&p->sketch, hash_mix(features[i]), hash_mix(whole[i]));
}

static void count_labels(struct profile *p, const struct page_slice *s, size_t task)
{
    const struct column *c = &s->page->columns[s->page->layout->labels + task];
    struct task_profile *t = &p->tasks[task];
    bool binary = p->schema->settings->tasks[task].loss == LOSS_BCE;
    uint32_t counts[PAGE_ROWS];
    slice_count(s, c, counts);
    for (size_t v = 0; v < c->n_values; v++) {
        float y = c->numbers[v];
        if (isnan(y)) continue;
        t->sums.labelled += counts[v];
        t->sums.positive += counts[v] * (binary ? (double)y : y != 0);
        if (!binary) add_magnitude(&t->sums.sizes, y, counts[v]);
    }
}

/* False if the row has no value. A vector is represented by its first number. */
static bool value_of(const struct page *page, size_t feature, uint32_t row,
                     uint64_t *value)
{
    const struct feature_plan *plan = &page->layout->schema->plan->features[feature];
    const struct column *c = &page->columns[layout_column(page->layout, feature)];
    if (plan->store == STORE_NUMBER) {
        *value = bits_of(column_number(c, row));
        return !isnan(column_number(c, row));
    }
    if (plan->store != STORE_MULTI) {
        *value = column_key(c, row);
        return *value !=
               (plan->store == STORE_SINGLE ? feature_missing_key() : LEVEL_MISSING);
    }
    const uint32_t *starts = page_starts(page, plan->at);
    uint32_t n = starts[row + 1] - starts[row];
    if (n) *value = column_key(c, starts[row] + hash_mix(row) % n);
    return n > 0;
}

static enum status take_sample(struct profile *p, const struct page_slice *s,
                               struct error *err)
{
    uint32_t rows[PAGE_ROWS], offsets[PAGE_ROWS];
    struct page_slice chosen = {s->page, rows, 0, s->first_row, offsets};
    for (size_t i = 0; i < s->n; i++) {
        if (!sample_has(p->shift, s->first_row + s->offsets[i])) continue;
        rows[chosen.n] = s->rows[i];
        offsets[chosen.n++] = s->offsets[i];
    }
    for (size_t f = 0; f < p->schema->n_features; f++) {
        struct feature_profile *own = &p->features[f];
        for (size_t i = 0; own->checked && i < chosen.n; i++)
            own->n_values += value_of(s->page, f, rows[i], &own->values[own->n_values]);
    }
    return sample_add(p->sample, &chosen, err);
}

static enum status take_rows(void *arg, const struct page_slice *s, struct error *err)
{
    struct profile *p = arg;
    sketch_rows(p, s);
    for (size_t k = 0; k < p->readings.n_tasks; k++) count_labels(p, s, k);
    return take_sample(p, s, err);
}

enum status profile_measure(struct profile *p, const struct dataset *pass,
                            struct sample *sample, struct error *err)
{
    p->sketch = (struct row_sketch){0};
    p->sample = sample;
    p->shift = sample_shift(dataset_rows(pass));
    for (size_t f = 0; f < p->schema->n_features; f++) p->features[f].n_values = 0;
    for (struct task_profile *t = p->tasks; t < p->tasks + p->readings.n_tasks; t++)
        t->sums = (struct label_sums){0};
    struct cursor *cursor;
    TRY(sample_begin(sample, dataset_rows(pass), err));
    TRY(cursor_open(pass, &cursor, err));
    enum status st = cursor_walk(cursor, NULL, 0, dataset_rows(pass), take_rows, p, err);
    cursor_close(cursor);
    return st == ST_OK ? sample_end(sample, err) : st;
}

const struct row_sketch *profile_sketch(const struct profile *p)
{
    return &p->sketch;
}

/* ---- readings ---- */

/* Adds the mean sum / n as a reading of r's subject, unless n is 0. */
static void add_reading(struct profile *p, struct reading r, enum rule rule, double sum,
                        double n)
{
    if (!(n > 0)) return;
    r.rule = rule;
    r.point.value = (float)(sum / n);
    r.point.n = (float)n;
    r.point.rows = (float)p->sketch.rows;
    p->readings.v[p->readings.n++] = r;
}

static void add_magnitudes(struct profile *p, struct reading r, enum rule rule,
                           struct magnitudes m)
{
    if (m.n > 0)
        r.point.variance = (float)fmax((m.squares - m.sum * m.sum / m.n) / m.n, 0);
    add_reading(p, r, rule, m.sum, m.n);
}

static enum status count_distinct(struct profile *p, const struct feature_profile *f,
                                  uint32_t *most, struct error *err)
{
    uint32_t codes[SAMPLE_ROWS];
    key_set_clear(&p->distinct);
    if (!key_set_add_all(&p->distinct, f->values, f->n_values, codes))
        return mem_error(err, "the guard's measurements", sizeof codes);
    memset(p->counts, 0, p->distinct.n * sizeof *p->counts);
    *most = 0;
    for (size_t i = 0; i < f->n_values; i++)
        if (++p->counts[codes[i]] > *most) ++*most;
    return ST_OK;
}

static enum status read_feature(struct profile *p, size_t feature,
                                const struct seen *seen, struct error *err)
{
    const struct feature_profile *f = &p->features[feature];
    const struct key_set *set = &p->distinct;
    struct reading r = {.name = p->schema->features[feature].name, .subject = f->subject};
    double n = (double)f->n_values;
    uint32_t most;
    if (!f->checked) return ST_OK;
    TRY(count_distinct(p, f, &most, err));
    add_reading(p, r, RULE_FILLED, n, (double)sample_rows(p->sample));
    add_reading(p, r, RULE_VARIED, n - most, n);
    if (p->schema->plan->features[feature].store == STORE_NUMBER) {
        struct magnitudes sizes = {0};
        for (size_t i = 0; i < set->n; i++)
            add_magnitude(&sizes, number_of(set->keys[i]), p->counts[i]);
        add_magnitudes(p, r, RULE_SCALE, sizes);
    } else if (set->n > 1 && seen->n_passes) { /* a lone new id is usually a new date */
        size_t known = 0;
        for (size_t i = 0; i < set->n; i++)
            known += seen_has_id(seen, f->subject, set->keys[i]);
        add_reading(p, r, RULE_KNOWN, (double)known, (double)set->n);
    }
    return ST_OK;
}

static void read_task(struct profile *p, size_t task, const struct task_scores *scores)
{
    const struct task_profile *t = &p->tasks[task];
    struct reading r = {.name = p->schema->settings->tasks[task].name,
                        .subject = t->subject,
                        .predicted = scores->mean};
    if (!t->checked) return;
    if (!t->is_late)
        add_reading(p, r, RULE_LABELLED, t->sums.labelled, (double)p->sketch.rows);
    add_reading(p, r, RULE_RATE, t->sums.positive, t->sums.labelled);
    add_magnitudes(p, r, RULE_SIZE, t->sums.sizes);
    r.point.variance = 1;
    add_reading(p, r, RULE_SIGNAL, scores->correlation * scores->n, scores->n);
}

/* The rules about whole rows start anew when other features identify a row. */
static void read_rows(struct profile *p, struct overlap overlap)
{
    struct reading r = {.name = "", .pass = overlap.pass};
    double n = (double)p->sketch.n;
    for (size_t f = 0; f < p->schema->n_features; f++)
        if (p->features[f].identifies)
            r.subject = hash_pair(r.subject, p->features[f].subject);
    add_reading(p, r, RULE_SEEN, overlap.share * n, n);
    add_reading(p, r, RULE_COPIES, row_sketch_repeated(&p->sketch) * n, n);
}

enum status profile_read(struct profile *p, const struct seen *seen,
                         struct overlap overlap, const struct task_scores *scores,
                         const struct readings **out, struct error *err)
{
    struct readings *r = &p->readings;
    size_t most = 2 + 3 * p->schema->n_features + 4 * r->n_tasks;
    TRY(ARRAY_NEED(r->v, r->capacity, most, "the guard's measurements", err));
    r->n = 0;
    read_rows(p, overlap);
    for (size_t f = 0; f < p->schema->n_features; f++) TRY(read_feature(p, f, seen, err));
    for (size_t k = 0; k < r->n_tasks; k++) read_task(p, k, &scores[k]);
    *out = r;
    return ST_OK;
}

void profile_remember(const struct profile *p, uint64_t pass, struct seen *seen)
{
    seen_add_pass(seen, pass, &p->sketch);
    for (size_t f = 0; f < p->schema->n_features; f++) {
        const struct feature_profile *own = &p->features[f];
        if (p->schema->plan->features[f].store == STORE_NUMBER) continue;
        for (size_t i = 0; i < own->n_values; i++)
            seen_add_id(seen, own->subject, own->values[i]);
    }
}
