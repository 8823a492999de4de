/* Chooses the initial scale of the columns that a hot start with `resize: pad` adds to embeddings and layers.
 *
 * A dense layer ignores new inputs, because its weights for them start at 0. A product of two padded vectors, such
 * as a dot product, has no such weights. Ordinary random values would change its result, and zeros in both vectors
 * would never get a gradient. So new columns that enter a product start with very small random values. */
#include <fnmatch.h>
#include <math.h>
#include <string.h>

#include "common/config/presets/presets.h"
#include "model/assemble/tables.h"
#include "worker/hot/plan/hot_plan_impl.h"

static const double SMALL_EMBEDDING = 1e-3, SMALL_SHARE = 1e-2;

static bool is_product(const struct block *b)
{
    return b->kind == &block_match || b->kind == &block_dot || b->kind == &block_fm || b->kind == &block_pairs ||
           b->kind == &block_scale;
}

/* Whether the block's existing output columns change when its input gets more columns, as with a layer norm. Padding
 * such a block cannot keep its old outputs. */
static bool depends_on_width(const struct block *b)
{
    const struct mlp_cfg *mlp = graph_hidden_layers(b);
    if (mlp) return mlp->layers.n && mlp->norm == NORM_LAYER;
    return b->kind == &block_norm || b->kind == &block_senet || b->kind == &block_slice ||
           b->kind == &block_attention || b->kind == &block_self_attention || b->kind == &block_transfer;
}

static void warn_of_widths(struct planning *pl, const struct block *b, bool is_resized)
{
    const struct block *old = hot_graph_find(&pl->then.graph, hot_old_name(pl, b->name));
    if (!old || !depends_on_width(b)) return;
    bool has_wider_input =
        b->of.n && old->of.n && !graph_hidden_layers(b) && b->of.v[0]->shape.width != old->of.v[0]->shape.width;
    if (!is_resized && !has_wider_input) return;
    const char *reason = hot_text(pl, "block %s depends on its width, so padding changes the scores at once", b->name);
    hot_note_once(pl, (struct hot_note){"hot_start.resize", "applied", reason, true});
}

/* Whether the tensor is the first layer's weight matrix of a `pool: attention`, and has more input rows than in the
 * checkpoint because the embeddings have become wider. */
static bool attends_to_wider_items(const struct hot_target *t)
{
    const char *name = t->name + hot_member(t->name).n;
    return !t->block && t->rows > t->source_rows && !fnmatch("attention/*/layer0/w", name, 0);
}

/* Pads the first layer of an attention network for wider embeddings. Its input is the concatenation [e, q, e - q, e
 * * q] of a history item e and the query q. To keep its outputs, each of the four parts gets its new rows at its own
 * end. */
static enum status pad_attention(struct planning *pl, struct hot_target *t)
{
    enum { N_TERMS = 4 };
    const size_t dim = t->rows / N_TERMS, old_dim = t->source_rows / N_TERMS;
    int *inputs = arena_take(pl->p->arena, t->rows, sizeof *inputs);
    if (!inputs) return hot_no_memory(pl);
    for (size_t i = 0; i < t->rows; i++) inputs[i] = i % dim < old_dim ? (int)(i / dim * old_dim + i % dim) : -1;
    t->inputs = inputs;
    return ST_OK;
}

/* Marks the blocks and features whose output is a factor of a product, such as a dot product, with no dense layer in
 * between. `tables` gets the embedding tables of those features. */
static enum status find_factors(struct planning *pl, bool *is_factor, struct name_index *tables)
{
    const struct graph *g = pl->now.graph.graph;
    for (size_t i = g->n_blocks; i-- > g->n_features;) {
        const struct block *b = g->blocks[i];
        bool passes_on = is_factor[i] && !graph_hidden_layers(b);
        if (!is_product(b) && !passes_on) continue;
        for (size_t j = 0; j < b->reads.n; j++) is_factor[b->reads.v[j]->index] = true;
    }
    for (size_t i = 0; i < g->n_features; i++)
        if (is_factor[i] && g->features[i].table) TRY(name_index_add(tables, g->features[i].table, i, pl->err));
    return ST_OK;
}

static double padding_of(const struct planning *pl, const struct hot_target *t, const bool *is_factor,
                         const struct name_index *tables)
{
    if (t->is_table) {
        const char *name = t->name + strlen("table/");
        double size = fabs(model_tables_cfg(pl->now.settings, name).init.scale);
        bool is_read = name_index_find(tables, name) != SIZE_MAX;
        return is_read && size > SMALL_EMBEDDING ? SMALL_EMBEDDING / size : 1;
    }
    if (!t->block) return 1;
    if (t->block->kind == &block_fm) return SMALL_SHARE;
    bool gives_factor =
        is_factor[t->block->index] && graph_hidden_layers(t->block) && hot_is_last_layer(&pl->now, t->name);
    return gives_factor ? SMALL_SHARE : 1;
}

bool hot_has_interactions(const struct settings *s)
{
    return s->model.interactions.n && !preset_lacks_interactions(&s->model);
}

/* Returns what happens to a loaded tensor whose size has changed: the value of hot_start.resize. If that is not set
 * and the model gains feature interactions, the tensor is padded. `mtps init` widens the embeddings when it adds
 * interactions, so without padding its newer draft could not start from the older model. */
enum hot_resize hot_resize_of(const struct planning *pl)
{
    const struct hot_plan *p = pl->p;
    bool adds_products = p->then && hot_has_interactions(p->settings) && !hot_has_interactions(p->then);
    if (adds_products && !config_given(p->settings, "hot_start.resize")) return HOT_RESIZE_PAD;
    return (enum hot_resize)pl->h->resize;
}

enum status hot_plan_padding(struct planning *pl)
{
    const struct graph *g = pl->now.graph.graph;
    if (hot_resize_of(pl) != HOT_RESIZE_PAD || !pl->changes) return ST_OK;
    struct name_index tables = {0};
    bool *is_factor = arena_take(pl->p->arena, g->n_blocks, sizeof *is_factor);
    if (!is_factor) return hot_no_memory(pl);
    enum status st = find_factors(pl, is_factor, &tables);
    bool pads_tensors = false;
    for (size_t i = 0; st == ST_OK && i < pl->p->n; i++) {
        struct hot_target *t = &pl->p->targets[i];
        if (!t->resized) continue;
        t->padding = padding_of(pl, t, is_factor, &tables);
        pads_tensors |= !t->is_table;
        if (attends_to_wider_items(t)) st = pad_attention(pl, t);
        if (t->block && t->cols != t->source_cols) warn_of_widths(pl, t->block, true);
    }
    for (size_t i = g->n_features; pads_tensors && i < g->n_blocks; i++) warn_of_widths(pl, g->blocks[i], false);
    name_index_close(&tables);
    return st;
}
