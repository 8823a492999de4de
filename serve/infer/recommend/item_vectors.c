/* Computes the items' vectors (item_vectors.h), with threads that each take blocks of items. If the previous
 * version's vectors may be reused, a block is read twice: first to find the items that have changed, and then to
 * compute only those, in full chunks. */
#include "serve/infer/recommend/item_vectors.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/parallel.h"
#include "common/base/smaller.h"
#include "data/feature/vector_tables.h"
#include "model/assemble/tables.h"
#include "model/retrieval/sides.h"
#include "serve/infer/loaded_sides.h"
#include "serve/infer/recommend/sides.h"
#include "serve/infer/scorer.h"

enum { BLOCK_ITEMS = 32 * CHUNK_ROWS, SAMPLED_ITEMS = 1024, ALWAYS_KEPT_BYTES = 128 << 20 };

/* A set of items whose vectors are to be computed. Its i-th item is due[i], or first + i * step if `due` is NULL. */
struct pass {
    const uint32_t *due;
    size_t n, first, step;
    /* The number of leading items whose unchanged vectors carry_vectors() takes from the previous version. */
    size_t n_carried;
    float *vectors;           /* gets the vector of item i in its row i / step; or NULL */
    struct scan_index *index; /* gets each item's vector too; or NULL */
};

/* One thread's state for computing item vectors with the item tower. */
struct embedder {
    struct item_index *items;
    const struct item_index *earlier; /* a previous version's items, if its item tower has the same weights; or NULL */
    struct pass pass;
    const struct row_part *part;
    struct mtps_scorer *scorer;
    struct mtps_value *row;        /* [n_wide] the input values of the item being parsed */
    float *vectors;                /* [CHUNK_ROWS, retrieval tasks, mtps_vector_width()] the item tower's output */
    uint32_t in_chunk[CHUNK_ROWS]; /* the item that each row of the current chunk belongs to */
    uint32_t wanted[BLOCK_ITEMS];  /* the items whose vectors are to be computed */
    size_t n_wanted, n_kept;
    size_t first_unfit; /* the first item that has an invalid value; SIZE_MAX: none */
    struct error unfit; /* says which value of the item first_unfit is invalid */
};

/* ---- hashes ---- */

/* Hashes the settings and the tensors of the item's side. The model has been opened, so its bundle has every tensor. */
static uint64_t hash_network(const struct mtps_model *m)
{
    const struct side *side = &m->model->sides[SIDE_ITEM];
    uint64_t hash = hash_bytes(m->bundle->settings, strlen(m->bundle->settings), 0);
    for (size_t i = 0; i < side->m.n_tensors; i++) {
        char name[BUNDLE_MAX_NAME + 1];
        snprintf(name, sizeof name, "tensor/%s", side->whole[i]->name);
        const struct bundle_section *s = bundle_find(loaded_part_with(m, name), name);
        assert(s);
        hash = hash_bytes(s->data, s->bytes, hash);
    }
    return hash;
}

static uint64_t hash_ids(const struct embeddings *e, size_t request, size_t row, uint64_t hash)
{
    const struct wanted_rows *w = &e->wanted[request];
    const struct chunk_ids *ids = &e->chunk->ids[w->id];
    const size_t bytes = e->model->kinds->dim[w->table] * sizeof(float);
    for (size_t j = ids->off[row]; j < ids->off[row + 1]; j++) {
        hash = hash_pair(hash, hash_pair(w->id, ids->keys[j]));
        hash = hash_bytes(e->at[w->table][ids->idx[j]], bytes, hash);
        if (ids->weighted) hash = hash_bytes(&ids->factor[j], sizeof(float), hash);
    }
    return hash;
}

/* Hashes the item tower's inputs for one row of the chunk: its embedding rows, one-hot values and numbers. The
 * embedding rows must have been looked up. */
static uint64_t hash_inputs(const struct embedder *e, size_t row)
{
    const struct chunk *c = &e->scorer->chunk;
    const struct schema *schema = c->model->schema;
    uint64_t hash = 0;
    for (size_t k = 0; k < e->scorer->embeddings.n_requests; k++) hash = hash_ids(&e->scorer->embeddings, k, row, hash);
    for (size_t i = 0; i < schema->n_features; i++) {
        const struct schema_feature *f = &schema->features[i];
        if (!e->part->features[i] || f->kind == FEATURE_ID) continue;
        if (f->kind == FEATURE_ONE_HOT)
            hash = hash_pair(hash, c->one_hot[f->place][row]);
        else
            hash = hash_bytes(c->dense + row * schema->n_dense + f->place, f->width * sizeof *c->dense, hash);
    }
    return hash;
}

/* Whether the row has an id that a table of vectors lacks, so that a new side table file could give it a vector. */
static bool lacks_vector(const struct embedder *e, size_t row)
{
    const struct embeddings *found = &e->scorer->embeddings;
    const struct model_tables *tables = found->model->kinds;
    for (size_t k = 0; k < found->n_requests; k++) {
        const struct wanted_rows *w = &found->wanted[k];
        const struct chunk_ids *ids = &found->chunk->ids[w->id];
        if (!tables->is_given[w->table]) continue;
        for (size_t j = ids->off[row]; j < ids->off[row + 1]; j++)
            if (vector_is_zero(found->at[w->table][ids->idx[j]], tables->dim[w->table])) return true;
    }
    return false;
}

/* ---- chunks ---- */

static enum status add_row(struct embedder *e, uint32_t item, struct error *err)
{
    struct item_index *items = e->items;
    items_put_inputs(items, item, e->row);
    e->in_chunk[e->scorer->chunk.n_rows] = item;
    enum status st = row_parser_add(&e->scorer->parser, e->row, e->part, &e->scorer->chunk, err);
    if (st != ST_DATA) return st;
    items->biases[item] = NAN;
    const size_t d = items->vectors.dim;
    if (e->pass.vectors && item >= e->pass.n_carried)
        memset(e->pass.vectors + item / e->pass.step * d, 0, d * sizeof(float));
    if (e->pass.index) scan_index_put(e->pass.index, item, NULL);
    if (item >= e->first_unfit) return ST_OK;
    e->first_unfit = item;
    error_set(&e->unfit, st, "%s", err->text);
    items_blame(items, item, &e->unfit);
    return ST_OK;
}

/* Stores an item's vector and biases. The bias of retrieval task k is biases[k * stride]. */
static void set_vector(const struct embedder *e, size_t item, const float *vector, const float *biases, size_t stride)
{
    struct item_index *items = e->items;
    const size_t d = items->vectors.dim;
    if (e->pass.vectors) memcpy(e->pass.vectors + item / e->pass.step * d, vector, d * sizeof *vector);
    for (size_t k = 0; k < sides_n_tasks(items->model); k++) items->biases[k * items->n + item] = biases[k * stride];
    if (e->pass.index) scan_index_put(e->pass.index, item, vector);
}

/* Reuses an item's vector from the previous version, if `inputs`, the hash of the item tower's inputs for it, is the
 * same there. Returns whether it has done so. */
static bool keep_vector(struct embedder *e, size_t item, uint64_t inputs)
{
    const struct item_index *earlier = e->earlier;
    uint32_t was = items_find(earlier, items_id(e->items, item));
    if (was == SET_NONE || isnan(earlier->biases[was]) || earlier->inputs[was] != inputs) return false;
    if (item >= e->pass.n_carried)
        set_vector(e, item, scan_vector(&earlier->vectors, was), earlier->biases + was, earlier->n);
    e->items->inputs[item] = inputs;
    e->n_kept++;
    return true;
}

static void keep_unchanged(struct embedder *e, UNUSED const struct chunk_batch *b)
{
    for (size_t i = 0; i < e->scorer->chunk.n_rows; i++)
        if (!keep_vector(e, e->in_chunk[i], hash_inputs(e, i))) e->wanted[e->n_wanted++] = e->in_chunk[i];
}

static void compute(struct embedder *e, const struct chunk_batch *b)
{
    const struct mtps_model *m = e->items->model;
    size_t d = model_retrieval_width(m->model);
    infer_side_of_tasks(m->infer, &b->batch, &b->rows, SIDE_ITEM, e->scorer->work, e->vectors);
    for (size_t i = 0; i < e->scorer->chunk.n_rows; i++) {
        const float *vector = e->vectors + i * sides_n_tasks(m) * (d + 1);
        set_vector(e, e->in_chunk[i], vector, vector + d, d + 1);
        if (e->items->inputs) e->items->inputs[e->in_chunk[i]] = hash_inputs(e, i);
    }
}

/* Parses the items in e->wanted into chunks, and passes each chunk to `use`. `use` may write a new list into
 * e->wanted from its start. That is safe, because it writes no more entries than have been read. */
static enum status read_wanted(struct embedder *e, void (*use)(struct embedder *, const struct chunk_batch *),
                               struct error *err)
{
    struct chunk *chunk = &e->scorer->chunk;
    const size_t n = e->n_wanted;
    e->n_wanted = 0;
    for (size_t i = 0; i < n; i++) {
        struct chunk_batch b;
        TRY(add_row(e, e->wanted[i], err));
        bool is_due = chunk->n_rows == CHUNK_ROWS || (chunk->n_rows && i + 1 == n);
        if (!is_due) continue;
        TRY(embeddings_look_up_for_side(&e->scorer->embeddings, &b, err));
        for (size_t row = 0; e->items->lacks_row && row < chunk->n_rows; row++)
            e->items->lacks_row[e->in_chunk[row]] = lacks_vector(e, row);
        use(e, &b);
        chunk_empty(chunk);
    }
    return ST_OK;
}

static enum status embed_block(void *embedders, size_t thread, size_t block, struct error *err)
{
    struct embedder *e = (struct embedder *)embedders + thread;
    struct mtps_scorer *s = e->scorer;
    const size_t first = block * BLOCK_ITEMS, width = s->parser.width;
    e->n_wanted = smaller(e->pass.n - first, BLOCK_ITEMS);
    for (size_t i = 0; i < e->n_wanted; i++)
        e->wanted[i] = e->pass.due ? e->pass.due[first + i] : (uint32_t)(e->pass.first + (first + i) * e->pass.step);
    locale_t before = uselocale(s->model->plain);
    s->parser.width = s->model->inputs.n_wide;
    enum status st = e->earlier ? read_wanted(e, keep_unchanged, err) : ST_OK;
    if (st == ST_OK) st = read_wanted(e, compute, err);
    s->parser.width = width;
    uselocale(before);
    chunk_empty(&s->chunk);
    return st;
}

/* ---- the whole ---- */

/* Decides whether the item tower's output vectors are kept in memory. They are if they take little memory, or if the
 * tower reads no content vectors from side tables. Otherwise they are kept only if they are at most a quarter as
 * wide as the content vectors. With their search index, they then add less than a third to the memory of those. */
bool item_vectors_are_kept(const struct schema *s, const struct model_tables *tables, size_t n, size_t width)
{
    size_t content = 0;
    for (size_t i = 0; i < s->n_features; i++) {
        if (s->features[i].kind != FEATURE_ID || !tables->side[SIDE_ITEM][i]) continue;
        const struct table_cfg *table = s->tables[s->features[i].table];
        if (table->vectors.text) content += table->dim;
    }
    return !content || 4 * width <= content || n * width * sizeof(float) <= ALWAYS_KEPT_BYTES;
}

static enum status choose_keeping(const struct item_index *items, const struct item_extension *x, bool *keeps,
                                  struct error *err)
{
    const struct mtps_model *m = items->model;
    const size_t d = model_retrieval_width(m->model);
    const char *told = getenv("MTPS_ITEM_VECTORS");
    if (!told || !*told) told = item_vectors_are_kept(m->schema, m->kinds, items->n, d) ? "kept" : "computed";
    if (strcmp(told, "kept") != 0 && strcmp(told, "computed") != 0)
        return error_set(err, ST_USAGE, "MTPS_ITEM_VECTORS: expected kept or computed, but got '%.40s'", told);
    *keeps = x->earlier ? items_keep_vectors(x->earlier) : !strcmp(told, "kept");
    return ST_OK;
}

static enum status make_room(struct item_index *items, const struct items_work *work, bool keeps, struct error *err)
{
    const struct mtps_model *m = items->model;
    const size_t d = model_retrieval_width(m->model);
    struct item_store *own = items->own = mem_zeroed(1, sizeof *own);
    if (!own) return mem_error(err, "the vectors of items", sizeof *own);
    atomic_init(&own->holders, 1);
    if (keeps) own->vectors = mem_huge(items->n * d, sizeof *own->vectors);
    if (keeps && !own->vectors) return mem_error(err, "the vectors of items", items->n * d * sizeof(float));
    ARENA_ARRAY(&items->arena, items->biases, sides_n_tasks(m) * items->n);
    items->vectors = (struct scan_items){items->n, d, own->vectors, .biases = items->biases};
    /* Keeps hashes of the item tower and of each item's inputs, so that the next version can reuse unchanged
     * vectors. They are not needed with publish.project, where versions share no files and each computes all its
     * vectors. */
    if (work->has_successors && !m->tables.projected_width) {
        ARENA_ARRAY(&items->arena, items->inputs, items->n + 1);
        ARENA_ARRAY(&items->arena, items->lacks_row, items->n + 1);
        items->network = hash_network(m);
    }
    return arena_status(&items->arena, "the vectors of items", err);
}

static void copy_trained(struct item_index *items, const struct item_index *earlier)
{
    const size_t n = items->n_trained;
    memcpy(items->inputs, earlier->inputs, n * sizeof *items->inputs);
    for (size_t k = 0; k < sides_n_tasks(items->model); k++)
        memcpy(items->biases + k * items->n, earlier->biases + k * earlier->n, n * sizeof *items->biases);
}

static bool has_changed(const struct item_index *items, const struct item_index *earlier, size_t i)
{
    return items->inputs[i] != earlier->inputs[i] || !isnan(items->biases[i]) != !isnan(earlier->biases[i]);
}

/* Takes over the previous version's vectors for the items of the training catalogue, as opposed to those that a side
 * table has added. If none of them has changed, both versions share one array. Otherwise the vectors of the
 * unchanged ones are copied. */
static void carry_vectors(struct item_index *items, const struct item_extension *x)
{
    const struct item_index *earlier = x->earlier;
    const size_t d = items->vectors.dim;
    bool are_same = true;
    for (size_t k = 0; k < x->due.n && x->due.v[k] < items->n_trained; k++)
        are_same &= !has_changed(items, earlier, x->due.v[k]);
    for (size_t i = 0; !are_same && items->own->vectors && i < items->n_trained; i++)
        if (isnan(items->biases[i]) || !has_changed(items, earlier, i))
            memcpy(items->own->vectors + i * d, scan_vector(&earlier->vectors, i), d * sizeof(float));
    if (!are_same) return;
    items->shared = earlier->shared ? earlier->shared : earlier->own;
    atomic_fetch_add(&items->shared->holders, 1);
    items->vectors.shared = items->shared->vectors;
    items->vectors.n_shared = items->n_trained;
}

static enum status embed_all(struct item_index *items, const struct items_work *work, struct pass pass,
                             struct arena *arena, struct error *err)
{
    const struct mtps_model *m = items->model;
    const struct item_index *earlier = work->earlier;
    const size_t n_blocks = (pass.n + BLOCK_ITEMS - 1) / BLOCK_ITEMS;
    const size_t n = work->threads.n ? work->threads.n : 1;
    const bool may_keep = items->inputs && earlier && earlier->inputs && earlier->network == items->network &&
                          items_keep_vectors(items) && items_keep_vectors(earlier);
    struct row_part part;
    struct embedder *all;
    ARENA_ARRAY(arena, all, n);
    for (size_t i = 0; all && i < n; i++) {
        all[i].items = items;
        all[i].earlier = may_keep ? earlier : NULL;
        all[i].pass = pass;
        all[i].part = &part;
        all[i].scorer = work->scorers[i];
        all[i].first_unfit = SIZE_MAX;
        ARENA_ARRAY(arena, all[i].row, m->inputs.n_wide);
        ARENA_ARRAY(arena, all[i].vectors, CHUNK_ROWS * sides_n_tasks(m) * (model_retrieval_width(m->model) + 1));
    }
    TRY(arena_status(arena, "the vectors of items", err));
    TRY(sides_whole_item(m, arena, &part, err));
    TRY(parallel_on(work->threads, n_blocks, embed_block, all, err));
    items->n_kept = items->n - pass.n;
    const struct embedder *first = all;
    for (size_t i = 0; i < n; i++) {
        items->n_kept += all[i].n_kept;
        if (all[i].first_unfit < first->first_unfit) first = &all[i];
    }
    items->unfit = first->unfit;
    return ST_OK;
}

static enum status compute_kept(struct item_index *items, const struct items_work *work, const struct item_extension *x,
                                struct arena *arena, struct error *err)
{
    const struct pass due = {.due = x->due.v,
                             .n = x->earlier ? x->due.n : items->n,
                             .step = 1,
                             .n_carried = x->earlier ? items->n_trained : 0,
                             .vectors = items->own->vectors};
    struct scan_index **index = &items->own->index;
    TRY(embed_all(items, work, due, arena, err));
    if (x->earlier) carry_vectors(items, x);
    return items->shared ? scan_index_extend(items->shared->index, &items->vectors, index, err)
                         : scan_index_create(&items->vectors, index, err);
}

static enum status begin_index(struct item_index *items, const struct items_work *work, struct arena *arena,
                               struct error *err)
{
    struct scan_index **index = &items->own->index;
    if (items->shared) return scan_index_begin(items->shared->index, NULL, &items->vectors, index, err);
    const size_t step = items->n / SAMPLED_ITEMS + 1;
    struct pass some = {.n = items->n / step, .step = step};
    struct scan_items sample = {.n = some.n, .dim = items->vectors.dim};
    sample.vectors = ARENA_ARRAY(arena, some.vectors, sample.n * sample.dim);
    ARENA_ARRAY(arena, sample.biases, sample.n);
    TRY(arena_status(arena, "the vectors of items", err));
    TRY(embed_all(items, work, some, arena, err));
    return scan_index_begin(NULL, &sample, &items->vectors, index, err);
}

/* Computes the items' vectors, and adds them to the search index.
 *
 * A version may differ from the previous one (x->earlier) only by new keys in side tables. The items of the training
 * catalogue that these may affect are then computed first. If none has changed, both versions share the index of the
 * training catalogue. That step also parses the items with invalid values again, so the new version repeats the
 * warning about them. */
static enum status compute_index(struct item_index *items, const struct items_work *work,
                                 const struct item_extension *x, struct arena *arena, struct error *err)
{
    if (x->earlier) {
        struct pass trained = {.due = x->due.v, .step = 1};
        while (trained.n < x->due.n && x->due.v[trained.n] < items->n_trained) trained.n++;
        TRY(embed_all(items, work, trained, arena, err));
        carry_vectors(items, x);
    }
    const struct error first_unfit = items->unfit;
    TRY(begin_index(items, work, arena, err));
    const size_t first = scan_index_first_own(items->own->index);
    const struct pass rest = {.n = items->n - first, .first = first, .step = 1, .index = items->own->index};
    TRY(embed_all(items, work, rest, arena, err));
    if (*first_unfit.text) items->unfit = first_unfit;
    items->n_kept = items->vectors.n_shared;
    return ST_OK;
}

enum status item_vectors_compute(struct item_index *items, const struct items_work *work,
                                 const struct item_extension *x, struct error *err)
{
    struct arena arena = {0};
    bool keeps = true;
    if (model_retrieval_width(items->model->model) > SCAN_MAX_DIM)
        return error_set(err, ST_DATA, "the vectors of items have more than %d numbers", SCAN_MAX_DIM);
    TRY(choose_keeping(items, x, &keeps, err));
    TRY(make_room(items, work, keeps, err));
    if (x->earlier) copy_trained(items, x->earlier);
    const enum status st = (keeps ? compute_kept : compute_index)(items, work, x, &arena, err);
    items->index = items->own->index;
    arena_close(&arena);
    return st;
}
