#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "data/feature/values/values.h"
#include "data/prepared/write/prepare.h"

/* ---- making ---- */

static struct prep_part *part_of(struct prep *p, int owner)
{
    size_t i = owner < 0 ? 0 : 1 + (size_t)owner;
    return &p->parts[i < p->n_parts && p->parts[i].rows ? i : 0];
}

/* Bytes that remembering one side row takes, about. */
static size_t place_bytes(const struct prep *p, int owner)
{
    const struct schema *s = p->schema;
    size_t bytes = 2 + sizeof(char *) + sizeof(size_t);
    for (size_t i = 0; i < s->n_features; i++)
        if (s->plan->features[i].owner == owner)
            bytes += s->plan->features[i].store == STORE_MULTI
                         ? 96
                         : 8 + 4 * s->features[i].width;
    return bytes + 4 * p->aux.n;
}

static void choose_rows(struct prep *p)
{
    p->parts[0].owner = -1;
    p->parts[0].rows = 1;
    for (size_t i = 1; i < p->n_parts; i++) {
        size_t rows = raw_side_rows(p->raw, i - 1) + 1;
        p->parts[i].owner = (int)i - 1;
        /* What would not fit beside the side tables is worked out every time. */
        bool fits =
            rows <= p->schema->settings->data.join_memory / place_bytes(p, (int)i - 1);
        p->parts[i].rows = fits ? rows : 0;
    }
}

static void list_features(struct prep *p)
{
    const struct schema *s = p->schema;
    for (size_t i = 0; i < p->n_parts; i++) {
        struct prep_part *part = &p->parts[i];
        ARENA_ARRAY(&p->arena, part->single, s->n_features);
        ARENA_ARRAY(&p->arena, part->multi, s->n_features);
        ARENA_ARRAY(&p->arena, part->level, s->n_features);
        ARENA_ARRAY(&p->arena, part->number, s->n_features);
        ARENA_ARRAY(&p->arena, part->aux, p->aux.n);
    }
    if (p->arena.failed_bytes) return;
    for (size_t i = 0; i < s->n_features; i++) {
        const struct feature_plan *f = &s->plan->features[i];
        struct prep_part *part = part_of(p, f->owner);
        if (f->store == STORE_SINGLE) part->single[part->n_single++] = i;
        if (f->store == STORE_MULTI) part->multi[part->n_multi++] = i;
        if (f->store == STORE_ONE_HOT) part->level[part->n_level++] = i;
        if (f->store != STORE_NUMBER) continue;
        part->number[part->n_number++] = i;
        part->width += f->width;
    }
    for (size_t i = 0; i < p->aux.n; i++) {
        struct aux_column *a = &p->aux.v[i];
        struct prep_part *part = part_of(p, a->owner);
        a->owner = part->owner;
        part->aux[part->n_aux++] = i;
    }
}

static void allocate(struct prep *p, struct prep_part *part)
{
    size_t n = part->rows, side = part->owner < 0 ? 0 : n;
    ARENA_ARRAY(&p->arena, part->state, n);
    ARENA_ARRAY(&p->arena, part->ids, n * part->n_single);
    ARENA_ARRAY(&p->arena, part->list, n * part->n_multi);
    ARENA_ARRAY(&p->arena, part->length, n * part->n_multi);
    ARENA_ARRAY(&p->arena, part->levels, n * part->n_level);
    ARENA_ARRAY(&p->arena, part->has_level, n * part->n_level);
    ARENA_ARRAY(&p->arena, part->numbers, n * part->width);
    ARENA_ARRAY(&p->arena, part->why, n);
    ARENA_ARRAY(&p->arena, part->bad_column, n);
    ARENA_ARRAY(&p->arena, part->coded, side);
    ARENA_ARRAY(&p->arena, part->aux_codes, side * part->n_aux);
}

enum status parts_create(struct prep *p, struct error *err)
{
    p->n_parts = 1 + p->schema->settings->data.n_joins;
    ARENA_ARRAY(&p->arena, p->parts, p->n_parts);
    TRY(arena_status(&p->arena, "rows of side tables", err));
    for (size_t i = 0; i < p->n_parts; i++) pthread_mutex_init(&p->parts[i].lock, NULL);
    choose_rows(p);
    list_features(p);
    for (size_t i = 1; i < p->n_parts; i++)
        if (p->parts[i].rows) allocate(p, &p->parts[i]);
    return arena_status(&p->arena, "rows of side tables", err);
}

static void free_rows(struct prep_part *part)
{
    for (size_t r = 0; part->why && r < part->rows; r++) mem_free(part->why[r]);
    mem_free(part->values);
    arena_close(&part->lists);
}

void parts_close(struct prep *p)
{
    for (size_t i = 0; p->parts && i < p->n_parts; i++) {
        struct prep_part *part = &p->parts[i];
        free_rows(part);
        pthread_mutex_destroy(&part->lock);
    }
    p->parts = NULL;
    p->n_parts = 0;
}

enum status part_of_thread(struct prep_thread *t, struct error *err)
{
    t->main = t->p->parts[0];
    allocate(t->p, &t->main);
    return arena_status(&t->p->arena, "values of a row", err);
}

void part_of_thread_close(struct prep_thread *t)
{
    free_rows(&t->main);
}

/* ---- reading ---- */

/* Words of a list with n keys: weights take half of one each. */
static size_t list_words(const struct schema_feature *f, size_t n)
{
    return f->weighted ? n + (n + 1) / 2 : n;
}

/* NULL: the items have none. */
static const float *weights_behind(const struct schema_feature *f, const uint64_t *list, size_t n)
{
    return f->weighted ? (const float *)(const void *)(list + n) : NULL;
}

/* Lists of a side row stay where they are; those of main rows share one block. */
static enum status keep_list(struct prep_thread *t, struct prep_part *part, size_t used,
                             size_t n, size_t i, struct error *err)
{
    if (part->owner >= 0) {
        part->list[i] = arena_take(&part->lists, n + !n, sizeof **part->list);
        if (!part->list[i]) return mem_error(err, "lists of side tables", n * 8);
    } else {
        TRY(ARRAY_NEED(part->values, part->max_values, used + n, "lists of a row", err));
        part->list[i] = part->values + used;
    }
    const struct feature_keys *l = &t->list;
    if (l->n) memcpy(part->list[i], l->v, l->n * sizeof *l->v);
    if (l->n && l->weights) memcpy(part->list[i] + l->n, l->weights, l->n * sizeof *l->weights);
    return ST_OK;
}

static enum status read_lists(struct prep_thread *t, struct prep_part *part, size_t r,
                              const struct raw_field *fields, struct error *err)
{
    const struct schema *s = t->p->schema;
    size_t used = 0, first = r * part->n_multi;
    for (size_t i = 0; i < part->n_multi; i++) {
        TRY(feature_ids(s, part->multi[i], fields, t->scratch, &t->list, err));
        size_t words = list_words(&s->features[part->multi[i]], t->list.n);
        TRY(keep_list(t, part, used, words, first + i, err));
        part->length[first + i] = (uint32_t)t->list.n;
        used += words;
    }
    /* The block may have moved in between. */
    used = 0;
    for (size_t i = 0; part->owner < 0 && i < part->n_multi; i++) {
        part->list[i] = part->values + used;
        used += list_words(&s->features[part->multi[i]], part->length[i]);
    }
    return ST_OK;
}

static const struct values_cfg *values_of(const struct prep *p)
{
    return &p->schema->settings->data.values;
}

/* Can a selection that reads numbers make something of the text? */
static bool reads_as_number(const struct prep *p, const struct aux_column *a, struct text t)
{
    struct value v;
    double seconds;
    if (values_number(values_of(p), t, &v) <= VALUES_NONE) return true;
    return !a->strict &&
           (values_truth(t) >= 0 || values_time(values_of(p), t, &seconds) <= VALUES_NONE);
}

bool aux_number(const struct prep *p, struct text t, double *out)
{
    struct value v;
    if (!values_normalized(values_of(p))) return text_number(t, &v) && value_number(&v, out);
    return values_number(values_of(p), t, &v) == VALUES_OK && value_number(&v, out) &&
           (v.kind == VALUE_FLOAT || fabs(*out) <= 0x1p53);
}

/* A selection that reads the column as number must be able to. */
static enum status check_aux(struct prep_thread *t, struct prep_part *part,
                             const struct raw_field *fields, struct error *err)
{
    for (size_t i = 0; i < part->n_aux; i++) {
        const struct aux_column *a = &t->p->aux.v[part->aux[i]];
        const struct raw_field *f = &fields[a->field];
        if (!a->as_number || !f->n || reads_as_number(t->p, a, f->v[0])) continue;
        t->scratch->bad_column = a->field;
        return error_set(err, ST_DATA, "%s: not a number", a->name);
    }
    return ST_OK;
}

static enum status read_place(struct prep_thread *t, struct prep_part *part, size_t r,
                              const struct raw_field *fields, struct error *err)
{
    const struct schema *s = t->p->schema;
    uint64_t *ids = part->ids + r * part->n_single;
    for (size_t i = 0; i < part->n_single; i++)
        TRY(feature_id(s, part->single[i], fields, t->scratch, &ids[i], err));
    for (size_t i = 0; i < part->n_level; i++)
        TRY(feature_level(s, part->level[i], fields, t->scratch,
                          &part->levels[r * part->n_level + i],
                          &part->has_level[r * part->n_level + i], err));
    float *numbers = part->numbers + r * part->width;
    for (size_t i = 0; i < part->n_number; i++) {
        TRY(feature_numbers(s, part->number[i], fields, t->scratch, numbers, err));
        numbers += s->plan->features[part->number[i]].width;
    }
    TRY(check_aux(t, part, fields, err));
    return read_lists(t, part, r, fields, err);
}

/* What becomes of a side row is told to other threads by its state, which is set last. */
static enum status read_side(struct prep_thread *t, struct prep_part *part, size_t r,
                             const struct raw_field *fields, struct error *err)
{
    enum status st = read_place(t, part, r, fields, err);
    if (st == ST_DATA) {
        part->bad_column[r] = t->scratch->bad_column;
        part->why[r] = mem_strdup(err->text);
        if (!part->why[r]) return mem_error(err, "reason of a bad row", strlen(err->text));
    } else if (st != ST_OK) {
        return st;
    }
    atomic_store_explicit(&part->state[r], st == ST_OK ? PART_READ : PART_BAD,
                          memory_order_release);
    return ST_OK;
}

enum status part_read(struct prep_thread *t, struct prep_part *part, size_t r,
                      const struct raw_field *fields, size_t *column, struct error *err)
{
    if (part->owner < 0) {
        enum status st = read_place(t, part, r, fields, err);
        *column = t->scratch->bad_column;
        return st;
    }
    uint8_t state = atomic_load_explicit(&part->state[r], memory_order_acquire);
    if (state == PART_NEW) {
        enum status st = ST_OK;
        pthread_mutex_lock(&part->lock);
        if (atomic_load(&part->state[r]) == PART_NEW) st = read_side(t, part, r, fields, err);
        pthread_mutex_unlock(&part->lock);
        TRY(st);
        state = atomic_load(&part->state[r]);
    }
    if (state == PART_READ) return ST_OK;
    *column = part->bad_column[r];
    return error_set(err, ST_DATA, "%s", part->why[r]);
}

/* ---- putting ---- */

static enum status put_ids(struct prep_thread *t, const struct prep_part *part, size_t r,
                           struct error *err)
{
    const struct schema *s = t->p->schema;
    const struct schema_plan *plan = s->plan;
    struct prep_rows *rows = &t->rows;
    size_t n = rows->fixed->n;
    for (size_t i = 0; i < part->n_single; i++)
        TRY(id_column_add(&rows->ids[part->single[i]], &part->ids[r * part->n_single + i], NULL,
                          1, err));
    uint32_t *lengths = block_u32(rows->fixed, COL_LENGTHS) + n * plan->n_multi;
    for (size_t i = 0; i < part->n_multi; i++) {
        size_t at = r * part->n_multi + i, f = part->multi[i];
        lengths[plan->features[f].at] = part->length[at];
        TRY(id_column_add(&rows->ids[f], part->list[at],
                          weights_behind(&s->features[f], part->list[at], part->length[at]),
                          part->length[at], err));
    }
    uint32_t *levels = block_u32(rows->fixed, COL_ONE_HOT) + n * plan->n_one_hot;
    for (size_t i = 0; i < part->n_level; i++) {
        size_t at = r * part->n_level + i, f = part->level[i];
        levels[plan->features[f].at] = part->has_level[at] ? 0 : ONE_HOT_NONE;
        if (part->has_level[at]) TRY(id_column_add(&rows->ids[f], &part->levels[at], NULL, 1, err));
    }
    return ST_OK;
}

enum status part_put(struct prep_thread *t, const struct prep_part *part, size_t r,
                     struct error *err)
{
    const struct schema_plan *plan = t->p->schema->plan;
    struct block *b = t->rows.fixed;
    TRY(put_ids(t, part, r, err));
    const float *from = part->numbers + r * part->width;
    float *numbers = part->n_number ? block_f32(b, COL_NUMBERS) + b->n * plan->n_number : NULL;
    for (size_t i = 0; i < part->n_number; i++) {
        const struct feature_plan *f = &plan->features[part->number[i]];
        memcpy(numbers + f->at, from, f->width * sizeof *from);
        from += f->width;
    }
    return ST_OK;
}
