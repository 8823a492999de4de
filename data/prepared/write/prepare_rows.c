#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "data/prepared/write/prepare.h"

enum { FIRST_ROWS = 4096 };

struct block_shape rows_shape(const struct prep *p)
{
    const struct schema_plan *plan = p->schema->plan;
    size_t n_tasks = p->schema->settings->n_tasks;
    return (struct block_shape){.width = {[COL_LENGTHS] = plan->n_multi,
                                          [COL_ONE_HOT] = plan->n_one_hot,
                                          [COL_NUMBERS] = plan->n_number,
                                          [COL_LABELS] = n_tasks,
                                          [COL_WEIGHTS] = plan->row_weights ? n_tasks : 0,
                                          [COL_DURATIONS] = plan->durations ? n_tasks : 0,
                                          [COL_GROUP] = plan->group != SIZE_MAX,
                                          [COL_SIDE] = p->n_parts - 1}};
}

enum status rows_create(const struct prep *p, struct prep_rows *out, struct error *err)
{
    out->n_ids = p->schema->n_features;
    out->n_kept = p->aux.n;
    out->ids = mem_zeroed(out->n_ids, sizeof *out->ids);
    out->kept = mem_zeroed(out->n_kept, sizeof *out->kept);
    out->parts =
        mem_array(1 + N_COLUMNS + 2 * out->n_ids + out->n_kept, sizeof *out->parts);
    if (!out->ids || !out->kept || !out->parts)
        return mem_error(err, "rows", out->n_ids * sizeof *out->ids);
    return block_create(&p->fixed, &out->fixed, err);
}

void rows_close(struct prep_rows *r)
{
    block_destroy(r->fixed);
    for (size_t i = 0; r->ids && i < r->n_ids; i++) {
        mem_free(r->ids[i].keys);
        mem_free(r->ids[i].codes);
        mem_free(r->ids[i].weights);
    }
    for (size_t i = 0; r->kept && i < r->n_kept; i++) {
        mem_free(r->kept[i].texts);
        mem_free(r->kept[i].numbers);
        mem_free(r->kept[i].codes);
    }
    mem_free(r->ids);
    mem_free(r->kept);
    mem_free(r->parts);
    arena_close(&r->copies);
    *r = (struct prep_rows){0};
}

void rows_clear(struct prep_rows *r)
{
    r->fixed->n = 0;
    arena_close(&r->copies);
    for (size_t i = 0; i < r->n_ids; i++) r->ids[i].n = 0;
}

enum status id_column_reserve(struct id_column *c, bool weighted, size_t n,
                              struct error *err)
{
    if (n <= c->max) return ST_OK;
    size_t max = array_next_capacity(n, FIRST_ROWS);
    if (!ARRAY_RESIZE(c->keys, max) || !ARRAY_RESIZE(c->codes, max) ||
        (weighted && !ARRAY_RESIZE(c->weights, max)))
        return mem_error(err, "ids of rows", max * sizeof *c->keys);
    c->max = max;
    return ST_OK;
}

enum status id_column_add(struct id_column *c, const uint64_t *keys, const float *weights,
                          size_t n, struct error *err)
{
    TRY(id_column_reserve(c, weights != NULL, c->n + n, err));
    if (n) memcpy(c->keys + c->n, keys, n * sizeof *keys);
    if (n && weights) memcpy(c->weights + c->n, weights, n * sizeof *weights);
    c->n += n;
    return ST_OK;
}

/* ---- columns kept for selections ---- */

static enum status reserve_kept(struct kept_rows *k, size_t n, struct error *err)
{
    if (n <= k->max) return ST_OK;
    size_t max = array_next_capacity(n, FIRST_ROWS);
    if (!ARRAY_RESIZE(k->texts, max) || !ARRAY_RESIZE(k->numbers, max) ||
        !ARRAY_RESIZE(k->codes, max))
        return mem_error(err, "kept columns", max * sizeof *k->texts);
    k->max = max;
    return ST_OK;
}

enum status rows_reserve(struct prep_rows *r, struct error *err)
{
    return rows_reserve_all(r, 1, err);
}

enum status rows_reserve_all(struct prep_rows *r, size_t more, struct error *err)
{
    size_t n = r->fixed->n + more;
    if (n <= r->fixed->max && (!r->n_kept || n <= r->kept[0].max)) return ST_OK;
    for (size_t i = 0; i < r->n_kept; i++) TRY(reserve_kept(&r->kept[i], n, err));
    return block_reserve(r->fixed, n, err);
}

/* A text that stays where it is until the rows have their codes. */
static enum status keep_text(struct prep_rows *r, const struct raw_chunk *piece,
                             struct text t, struct hashed_text *out, struct error *err)
{
    *out = (struct hashed_text){t.s, t.n, hash_id(t.s, t.n)};
    if (t.s >= piece->bytes && t.s < piece->bytes + piece->n) return ST_OK;
    out->s = arena_strndup(&r->copies, t.s, t.n);
    return out->s ? ST_OK : mem_error(err, "kept columns", t.n);
}

enum status rows_keep(struct prep_rows *r, const struct prep *p,
                      const struct raw_chunk *piece, const struct raw_field *fields,
                      struct error *err)
{
    const struct prep_part *main = &p->parts[0];
    size_t at = r->fixed->n;
    for (size_t i = 0; i < main->n_aux; i++) {
        const struct aux_column *a = &p->aux.v[main->aux[i]];
        struct kept_rows *k = &r->kept[main->aux[i]];
        if (!at) {
            /* What it is now it also is when these rows get their codes: only pieces before
             * this one can have changed it. */
            k->as_numbers = a->kind != AUX_TEXT;
            k->all_numbers = a->kind != AUX_DROPPED;
        }
        const struct raw_field *f = &fields[a->field];
        if (k->as_numbers) {
            k->numbers[at] = NAN;
            if (f->n && k->all_numbers)
                k->all_numbers = aux_number(p, f->v[0], &k->numbers[at]);
        } else {
            k->texts[at] = (struct hashed_text){0};
            if (f->n) TRY(keep_text(r, piece, f->v[0], &k->texts[at], err));
        }
    }
    return ST_OK;
}

/* ---- to the spool ---- */

static struct iovec part_of_ids(const struct id_column *c, const struct dictionary *d,
                                uint64_t piece)
{
    if (!d) return (struct iovec){0};
    if (piece >= d->changed) return (struct iovec){c->keys, c->n * sizeof *c->keys};
    return (struct iovec){c->codes, c->n * sizeof *c->codes};
}

static struct iovec part_of_kept(const struct kept_rows *k, const struct aux_column *a,
                                 size_t n, uint64_t piece)
{
    if (a->owner >= 0 || a->kind == AUX_DROPPED) return (struct iovec){0};
    if (piece >= a->changed) return (struct iovec){k->numbers, n * sizeof *k->numbers};
    return (struct iovec){k->codes, n * sizeof *k->codes};
}

enum status rows_spool(const struct prep_rows *r, const struct prep *p, uint64_t piece,
                       struct error *err)
{
    struct block *b = r->fixed;
    size_t n = 0;
    r->parts[n++] = (struct iovec){&b->n, sizeof b->n};
    for (int c = 0; c < N_COLUMNS; c++)
        if (b->shape.width[c])
            r->parts[n++] =
                (struct iovec){b->col[c], b->n * block_row_bytes(&b->shape, c)};
    for (size_t i = 0; i < r->n_ids; i++)
        r->parts[n++] = part_of_ids(&r->ids[i], dictionary_of(p, i), piece);
    for (size_t i = 0; i < r->n_ids; i++)
        r->parts[n++] = r->ids[i].weights ? (struct iovec){r->ids[i].weights,
                                                           r->ids[i].n * sizeof(float)}
                                          : (struct iovec){0};
    for (size_t i = 0; i < r->n_kept; i++)
        r->parts[n++] = part_of_kept(&r->kept[i], &p->aux.v[i], b->n, piece);
    return spool_write(p->spool, piece, r->parts, n, err);
}
