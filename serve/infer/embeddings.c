/* Finds the embedding rows of a chunk's keys. They are read in the file where it holds them as floats or multiplied
 * by the first layer (projected), and are otherwise unpacked or initialized. */
#include <string.h>

#include "common/base/containers/array.h"
#include "common/math/tiny.h"
#include "model/assemble/tables.h"
#include "serve/infer/embeddings.h"

/* ---- rows of tables ---- */

/* Makes room for n embedding rows of a table, and for the pointers to them. */
static bool grow_slots(struct embeddings *e, size_t table, size_t n, size_t dim)
{
    if (n <= e->max_slots[table]) return true;
    if (!ARRAY_RESIZE(e->rows[table], 2 * n * dim) || !ARRAY_RESIZE(e->at[table], 2 * n)) return false;
    e->max_slots[table] = 2 * n;
    return true;
}

static bool grow_identity(struct embeddings *e, size_t n)
{
    size_t filled = e->max_identity;
    if (!ARRAY_RESERVE(e->identity, e->max_identity, n)) return false;
    for (; filled < e->max_identity; filled++) e->identity[filled] = (uint32_t)filled;
    return true;
}

static bool reads_projected(const struct embeddings *e, size_t feature)
{
    return e->model->tables.projected[feature] && !e->is_for_side;
}

/* Makes room for the rows of all keys of the chunk. */
static bool make_room(struct embeddings *e)
{
    const struct schema *schema = e->model->schema;
    const struct model_tables *kinds = e->model->kinds;
    size_t occurrences = 0, own = 0;
    for (size_t t = 0; t < schema->n_tables; t++) e->n_slots[t] = 0;
    for (size_t i = 0; i < schema->n_ids; i++) {
        size_t feature = schema->plan->ids[i];
        occurrences += e->chunk->ids[i].n;
        for (const struct task_input *in = kinds->task_inputs_of[feature]; in; in = in->next) own += e->chunk->ids[i].n;
        if (!reads_projected(e, feature) || kinds->task_inputs_of[feature])
            e->n_slots[schema->features[feature].table] += e->chunk->ids[i].n;
    }
    for (size_t t = 0; t < kinds->n; t++)
        if (!grow_slots(e, t, e->n_slots[kinds->source[t]], kinds->dim[t])) return false;
    /* Reserve a result for each lookup. A key may be looked up in its embedding table, in the wide part's table, and
     * in the tables of the tasks' own embeddings. */
    return ARRAY_RESERVE(e->places, e->max_places, 2 * occurrences + own) && grow_identity(e, occurrences);
}

/* Queues a lookup of the first n keys of id feature i in one of the model's tables. The row numbers found will go to
 * *place, which is advanced past them. */
static void request(struct embeddings *e, size_t i, size_t n, size_t table, size_t slot, size_t **place)
{
    const struct chunk_ids *ids = &e->chunk->ids[i];
    e->requests[e->n_requests] = (struct lookup_request){&e->model->tables.v[table], ids->keys, n, *place};
    e->wanted[e->n_requests++] = (struct wanted_rows){i, table, slot, ids->has_sent ? ids->is_sent : NULL};
    *place += n;
}

/* Returns how many of a feature's keys must be looked up. If all rows of the chunk have the same keys, as a user's
 * feature has among candidates, the first row's keys suffice. Otherwise all are needed. */
static size_t period_of(const struct chunk_ids *ids, size_t n_rows)
{
    size_t n = n_rows > 1 && ids->n > 0 && !ids->has_sent ? ids->off[1] : 0;
    bool repeats = n > 0 && !memcmp(ids->keys, ids->keys + n, (ids->n - n) * sizeof *ids->keys);
    return repeats ? n : ids->n;
}

static void request_rows(struct embeddings *e, const bool *is_small)
{
    const struct mtps_model *m = e->model;
    const struct model_tables *kinds = m->kinds;
    const struct schema *schema = m->schema;
    size_t *place = e->places;
    e->n_requests = 0;
    for (size_t t = 0; t < schema->n_tables; t++) e->n_slots[t] = 0;
    for (size_t i = 0; i < schema->n_ids; i++) {
        size_t feature = schema->plan->ids[i], t = schema->features[feature].table, slot = e->n_slots[t];
        struct chunk_ids *ids = &e->chunk->ids[i];
        const struct task_input *own = kinds->task_inputs_of[feature];
        bool is_found = is_small && is_small[feature];
        if (is_found && !own) continue;
        size_t n = period_of(ids, e->chunk->n_rows);
        if (reads_projected(e, feature)) {
            request(e, i, n, kinds->deep_table[t], SIZE_MAX, &place);
            e->requests[e->n_requests - 1].table = &m->tables.of_projected[feature];
            is_found = true;
        }
        if (n == 0 || (is_found && !own)) continue;
        for (size_t j = 0; j < n; j++) ids->idx[j] = (uint32_t)(slot + j);
        for (size_t j = n, k = 0; j < ids->n; j++, k = k + 1 < n ? k + 1 : 0) ids->idx[j] = (uint32_t)(slot + k);
        for (; own; own = own->next) request(e, i, n, own->table, slot, &place);
        if (kinds->deep[feature] && !is_found) request(e, i, n, kinds->deep_table[t], slot, &place);
        if (kinds->wide[feature]) request(e, i, n, kinds->wide_table[t], slot, &place);
        e->n_slots[t] += n;
    }
}

/* Replaces embedding rows that have tiny values, as older releases have stored them, by copies in `room` with those
 * values set to 0. The files may be mapped, and so cannot be changed. */
static void flush_rows(size_t n, size_t dim, const float **at, float *room)
{
    if (!tiny_in_rows(n, dim, at)) return;
    for (size_t j = 0; j < n; j++, room += dim) {
        tiny_flush_values(dim, at[j], room);
        at[j] = room;
    }
}

static void point_at_rows(struct embeddings *e, const struct lookup_request *r, const struct wanted_rows *w)
{
    size_t dim = r->table->dim;
    const float **at = e->at[w->table] + w->slot;
    float *room = e->rows[w->table] + w->slot * dim;
    lookup_rows(r, room, at);
    if (!e->model->kinds->is_given[w->table]) {
        flush_rows(r->n, dim, at, room);
        return;
    }
    const struct chunk_ids *ids = &e->chunk->ids[w->id];
    for (size_t j = 0; ids->has_sent && j < r->n; j++)
        if (ids->is_sent[j]) at[j] = ids->sent + j * dim;
}

/* ---- projected rows ---- */

enum { NEAR_ROWS = 512 }; /* tables of up to so many rows stay in the CPU's caches */

/* Whether the key's embedding row must be made now, because the table lacks it. The row of a missing
 * value was made when the model was opened. */
static bool is_born(const struct mtps_model *m, const struct lookup_request *r, size_t j)
{
    return r->place[j] == SIZE_MAX && r->keys[j] != m->tables.missing_key;
}

static bool is_projected(const struct wanted_rows *w)
{
    return w->slot == SIZE_MAX;
}

/* Makes room in e->born for projected rows (multiplied by the first layer) that are made during a look-up: those of
 * unknown ids, and copies with tiny values set to 0. */
static bool grow_born(struct embeddings *e)
{
    size_t n = 0, width = e->model->tables.projected_width;
    for (size_t k = 0; k < e->n_requests; k++)
        for (size_t j = 0; is_projected(&e->wanted[k]) && j < e->requests[k].n; j++)
            n += e->model->tables.had_tiny_weights || is_born(e->model, &e->requests[k], j);
    return ARRAY_RESERVE(e->born, e->max_born, n * width);
}

static void project_initial_row(struct embeddings *e, size_t feature, const struct lookup *table, uint64_t key,
                                float *to)
{
    row_init(&table->init, &table->rng, key, table->dim, e->initial);
    loaded_project(e->model, feature, e->initial, to);
}

/* Sets the pointers from a feature's keys to their projected rows (embeddings multiplied by the first layer). A row
 * that the bundle lacks, as for an unknown id, is computed into the free space at *born. */
static void point_at_projected(struct embeddings *e, const struct lookup_request *r, const struct wanted_rows *w,
                               float **born)
{
    const struct mtps_model *m = e->model;
    struct chunk_ids *ids = &e->chunk->ids[w->id];
    size_t feature = m->schema->plan->ids[w->id], width = m->tables.projected_width;
    const float *rows = m->tables.projected[feature];
    e->projected[m->kinds->deep_input[feature]] =
        (struct infer_projected){ids->projected, r->table->keys.n > NEAR_ROWS};
    for (size_t j = 0; j < r->n; j++) {
        ids->projected[j] = r->place[j] != SIZE_MAX ? rows + r->place[j] * width : m->tables.missing[feature];
        if (is_born(m, r, j))
            project_initial_row(e, feature, r->table, r->keys[j], *born);
        else if (m->tables.had_tiny_weights)
            tiny_flush_values(width, ids->projected[j], *born);
        else
            continue;
        ids->projected[j] = *born;
        *born += width;
    }
    for (size_t j = r->n, k = 0; j < ids->n; j++, k = k + 1 < r->n ? k + 1 : 0) ids->projected[j] = ids->projected[k];
}

/* ---- small tables ---- */

/* Points the keys of the features with is_small at their precomputed first-layer products (rank/small_tables.h).
 * Leaves NULL for each key without a row, and returns the number of those. */
static size_t point_at_small(struct embeddings *e, const bool *is_small)
{
    const struct schema *schema = e->model->schema;
    const struct small_tables *small = &e->model->small;
    size_t n_unknown = 0;
    for (size_t i = 0; i < schema->n_ids; i++) {
        size_t feature = schema->plan->ids[i];
        if (!is_small[feature]) continue;
        const struct small_table *t = &small->v[feature];
        struct chunk_ids *ids = &e->chunk->ids[i];
        e->projected[e->model->kinds->deep_input[feature]] = (struct infer_projected){ids->projected, false};
        for (size_t j = 0; j < ids->n; j++) {
            uint32_t row = key_set_find(&t->keys, ids->keys[j]);
            ids->projected[j] = row != SET_NONE ? t->projected + row * small->width : NULL;
            n_unknown += row == SET_NONE;
        }
    }
    return n_unknown;
}

/* Looks up the features marked in is_small. Their embedding tables are small, so each row's product with the first
 * layer was precomputed. For an unknown id that product is computed now, into e->born. That buffer is otherwise used
 * only by bundles exported with --project, which have no such precomputed tables. */
static bool find_small(struct embeddings *e, const bool *is_small)
{
    const struct schema *schema = e->model->schema;
    const struct small_tables *small = &e->model->small;
    size_t n_unknown = is_small ? point_at_small(e, is_small) : 0;
    if (n_unknown == 0) return true;
    if (!ARRAY_RESERVE(e->born, e->max_born, n_unknown * small->width)) return false;
    float *born = e->born;
    for (size_t i = 0; i < schema->n_ids; i++) {
        size_t feature = schema->plan->ids[i];
        if (!is_small[feature]) continue;
        const struct lookup *table = loaded_embeddings(e->model, feature);
        struct chunk_ids *ids = &e->chunk->ids[i];
        for (size_t j = 0; j < ids->n; j++) {
            if (ids->projected[j]) continue;
            project_initial_row(e, feature, table, ids->keys[j], born);
            ids->projected[j] = born;
            born += small->width;
        }
    }
    return true;
}

/* ---- the batch ---- */

/* Returns the estimated cost of the look-up that has just finished, which counts against the limit on one request's
 * work. Each key has a fixed cost, and an unknown one also that of computing its initial embedding. */
static uint64_t count_steps(const struct embeddings *e)
{
    enum { PLACE_STEPS = 100, PROJECTED_PER_STEP = 64 };
    uint64_t steps = 0, width = e->model->tables.projected_width;
    for (size_t k = 0; k < e->n_requests; k++) {
        const struct lookup_request *r = &e->requests[k];
        uint64_t if_unknown = e->meter->keys[e->wanted[k].id].if_unknown;
        if (is_projected(&e->wanted[k])) if_unknown += width + if_unknown * width / PROJECTED_PER_STEP;
        for (size_t j = 0; j < r->n; j++) steps += PLACE_STEPS + (r->place[j] == SIZE_MAX ? if_unknown : 0);
    }
    return steps;
}

static enum status find_rows(struct embeddings *e, const bool *is_small, struct error *err)
{
    if (!make_room(e) || !find_small(e, is_small)) return mem_error(err, "embedding rows", 0);
    request_rows(e, is_small);
    TRY(pieces_report(lookup_places(e->requests, e->n_requests), err));
    if (e->meter->limit) TRY(meter_add(e->meter, METER_VALUES, count_steps(e), err));
    if (e->model->tables.projected_width && !grow_born(e)) return mem_error(err, "embedding rows", 0);
    float *born = e->born;
    for (size_t k = 0; k < e->n_requests; k++) {
        if (is_projected(&e->wanted[k]))
            point_at_projected(e, &e->requests[k], &e->wanted[k], &born);
        else
            point_at_rows(e, &e->requests[k], &e->wanted[k]);
    }
    return ST_OK;
}

static void describe_ids(struct embeddings *e)
{
    const struct schema *schema = e->model->schema;
    for (size_t i = 0; i < schema->n_ids; i++) {
        struct chunk_ids *ids = &e->chunk->ids[i];
        ids->off[e->chunk->n_rows] = (uint32_t)ids->n;
        e->batch_ids[i] = (struct batch_id){.n_distinct = ids->n,
                                            .row = e->identity,
                                            .n = ids->n,
                                            .off = schema->features[schema->plan->ids[i]].multi ? ids->off : NULL,
                                            .idx = ids->idx,
                                            .factor = ids->factor};
    }
}

enum status embeddings_look_up_small(struct embeddings *e, const bool *is_small, struct chunk_batch *out,
                                     struct error *err)
{
    const struct schema *schema = e->model->schema;
    TRY(find_rows(e, is_small, err));
    describe_ids(e);
    out->batch = (struct batch){.n_rows = e->chunk->n_rows,
                                .n_tables = e->model->kinds->n,
                                .n_ids = schema->n_ids,
                                .n_one_hot = schema->n_one_hot,
                                .n_dense = schema->n_dense,
                                .n_tasks = e->model->settings->n_tasks,
                                .ids = e->batch_ids,
                                .one_hot = (const uint32_t *const *)e->chunk->one_hot,
                                .dense = e->chunk->dense};
    out->rows = (struct model_rows){.rows = (const float *const *)e->rows, .at = (const float *const *const *)e->at};
    out->projected = e->projected;
    return ST_OK;
}

enum status embeddings_look_up(struct embeddings *e, struct chunk_batch *out, struct error *err)
{
    return embeddings_look_up_small(e, NULL, out, err);
}

enum status embeddings_look_up_for_side(struct embeddings *e, struct chunk_batch *out, struct error *err)
{
    e->is_for_side = true;
    enum status st = embeddings_look_up(e, out, err);
    e->is_for_side = false;
    return st;
}

enum status embeddings_open(struct embeddings *e, struct chunk *chunk, struct meter *meter, struct error *err)
{
    const struct schema *schema = chunk->model->schema;
    size_t n_tables = chunk->model->kinds->n + 1;
    e->model = chunk->model;
    e->chunk = chunk;
    e->meter = meter;
    ARENA_ARRAY(&e->arena, e->requests, e->model->kinds->n_inputs + 1);
    ARENA_ARRAY(&e->arena, e->wanted, e->model->kinds->n_inputs + 1);
    ARENA_ARRAY(&e->arena, e->rows, n_tables);
    ARENA_ARRAY(&e->arena, e->at, n_tables);
    ARENA_ARRAY(&e->arena, e->n_slots, schema->n_tables + 1);
    ARENA_ARRAY(&e->arena, e->max_slots, n_tables);
    ARENA_ARRAY(&e->arena, e->batch_ids, schema->n_ids + 1);
    ARENA_ARRAY(&e->arena, e->projected, e->model->kinds->n_inputs + 1);
    ARENA_ARRAY(&e->arena, e->initial, loaded_widest_feature(e->model));
    return arena_status(&e->arena, "scorer", err);
}

void embeddings_close(struct embeddings *e)
{
    for (size_t t = 0; e->rows && t < e->model->kinds->n; t++) mem_free(e->rows[t]);
    for (size_t t = 0; e->at && t < e->model->kinds->n; t++) mem_free(e->at[t]);
    mem_free(e->places);
    mem_free(e->identity);
    mem_free(e->born);
    arena_close(&e->arena);
}
