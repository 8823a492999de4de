#include "worker/step/id_dropout.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"

static const char WHAT[] = "the embedding rows of id_dropout";

struct dropped_table {
    uint64_t below; /* a key whose random number is below this is hidden */
    size_t dim;
    float *rows;
    size_t max_floats;
};

struct id_dropout {
    uint64_t seed, step_seed;
    size_t n_tables;
    struct dropped_table *tables;
    const float **rows; /* [n_tables] the embedding rows that the model reads in this step */
    struct arena arena;
};

enum status id_dropout_create(const struct session *s, struct id_dropout **out, struct error *err)
{
    struct id_dropout *d = mem_zeroed(1, sizeof *d);
    if (!d) return mem_error(err, WHAT, sizeof *d);
    ARENA_ARRAY(&d->arena, d->tables, s->tables->n);
    ARENA_ARRAY(&d->arena, d->rows, s->tables->n);
    enum status st = arena_status(&d->arena, WHAT, err);
    if (st != ST_OK) {
        id_dropout_destroy(d);
        return st;
    }
    d->seed = s->spec.settings->seed;
    d->n_tables = s->tables->n;
    for (size_t t = 0; t < d->n_tables; t++) {
        double share = model_tables_cfg(s->spec.settings, s->tables->name[t]).id_dropout;
        d->tables[t].below = (uint64_t)(share * 0x1p64);
        d->tables[t].dim = s->tables->dim[t];
    }
    *out = d;
    return ST_OK;
}

void id_dropout_destroy(struct id_dropout *d)
{
    if (!d) return;
    for (size_t t = 0; t < d->n_tables; t++) mem_free(d->tables[t].rows);
    arena_close(&d->arena);
    mem_free(d);
}

static void clear_hidden(const struct id_dropout *d, const struct dropped_table *table, struct wire_keys keys,
                         float *rows)
{
    for (size_t i = 0; i < keys.n; i++)
        if (hash_pair(d->step_seed, keys.keys[i]) < table->below)
            memset(rows + i * table->dim, 0, table->dim * sizeof *rows);
}

enum status id_dropout_begin(struct id_dropout *d, uint64_t step, const struct wire_keys *keys,
                             const float *const *pulled, struct error *err)
{
    d->step_seed = hash_pair(d->seed, step);
    for (size_t t = 0; t < d->n_tables; t++) {
        struct dropped_table *table = &d->tables[t];
        d->rows[t] = pulled[t];
        if (!table->below || !keys[t].n) continue;
        const size_t n = keys[t].n * table->dim;
        TRY(ARRAY_NEED(table->rows, table->max_floats, n, WHAT, err));
        memcpy(table->rows, pulled[t], n * sizeof *table->rows);
        clear_hidden(d, table, keys[t], table->rows);
        d->rows[t] = table->rows;
    }
    return ST_OK;
}

const float *const *id_dropout_rows(const struct id_dropout *d)
{
    return d->rows;
}

void id_dropout_clear_gradients(const struct id_dropout *d, const struct model_lane *lane)
{
    for (size_t t = 0; t < d->n_tables; t++) {
        if (!d->tables[t].below) continue;
        const struct batch_table *own = &lane->batch->tables[t];
        clear_hidden(d, &d->tables[t], (struct wire_keys){own->n, own->keys}, lane->row_grad[t]);
    }
}
