#include "serve/infer/rank/small_tables.h"

#include "model/assemble/tables.h"
#include "serve/infer/loaded_impl.h"

/* An embedding table is multiplied by the first layer in advance if it has at most ROWS_PER_DIMENSION * dim rows.
 * The products then take at most that many times the memory of the feature's weights in the first layer. */
enum { ROWS_PER_DIMENSION = 4 };

static enum status find_place(const struct lookup *table, uint64_t key, size_t *place, struct error *err)
{
    const struct lookup_request request = {table, &key, 1, place};
    return pieces_report(lookup_places(&request, 1), err);
}

/* Adds a table's keys that have an embedding row to the set, and stops once that has more than `most`. A newer file
 * of the chain may have removed a key of an older one. */
static enum status collect_keys(const struct lookup *table, size_t most, struct key_set *keys, struct error *err)
{
    for (const struct lookup *layer = table; layer; layer = layer->base)
        for (size_t i = 0; i < layer->keys.n && keys->n <= most; i++) {
            uint64_t key;
            size_t place;
            TRY(lookup_key_at(layer, i, &key, err));
            TRY(find_place(table, key, &place, err));
            if (place != SIZE_MAX && key_set_add(keys, key) == SET_NONE) return loaded_no_memory(err);
        }
    return ST_OK;
}

static enum status open_table(struct mtps_model *m, size_t feature, struct error *err)
{
    struct small_table *t = &m->small.v[feature];
    const struct lookup *table = loaded_embeddings(m, feature);
    size_t most = ROWS_PER_DIMENSION * table->dim, width = m->small.width;
    if (key_set_add(&t->keys, m->tables.missing_key) == SET_NONE) return loaded_no_memory(err);
    TRY(collect_keys(table, most, &t->keys, err));
    if (t->keys.n > most) return ST_OK;
    float *room = arena_take(m->arena, table->dim, sizeof *room);
    ARENA_WITH(mem_array, m->arena, t->projected, t->keys.n * width);
    if (!room || !t->projected) return loaded_no_memory(err);
    for (size_t i = 0; i < t->keys.n; i++) {
        uint64_t key = t->keys.keys[i];
        size_t place;
        TRY(find_place(table, key, &place, err));
        const float *row = lookup_row(table, key, place, room);
        loaded_project(m, feature, row, t->projected + i * width);
    }
    return ST_OK;
}

enum status small_tables_open(struct mtps_model *m, struct error *err)
{
    size_t n = m->schema->n_features;
    m->small.width = m->tables.projected_width ? 0 : infer_projected_width(m->infer);
    if (m->small.width == 0) return ST_OK;
    m->small.v = arena_take(m->arena, n, sizeof *m->small.v);
    if (!m->small.v) return loaded_no_memory(err);
    m->small.n = n;
    for (size_t i = 0; i < n; i++)
        if (loaded_can_project(m->kinds, m->infer, i)) TRY(open_table(m, i, err));
    return ST_OK;
}

void small_tables_close(struct small_tables *t)
{
    for (size_t i = 0; i < t->n; i++) key_set_close(&t->v[i].keys);
}
