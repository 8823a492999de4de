/* Allocates the memory of a training step (work.h). */
#include "model/train/work.h"

#include <assert.h>

#include "common/base/os/control_group.h"
#include "common/math/gemm/scratch.h"
#include "model/ensemble.h"
#include "model/layers/gather.h"
#include "model/layer1/layer1_kernels.h"
#include "model/param_zones.h"
#include "model/train/list_loss.h"

static const char WHAT[] = "a lane's buffers";

/* The rows for which a thread keeps activations before the weights' gradients are summed (a round). Fewer cost more
 * barriers and more passes over those gradients; more cost only memory. */
enum { THREAD_ROWS = 2 * SUMS_ROUND };
/* A model with more than CACHED_WEIGHTS dense weights does not fit into the second-level cache. It sends LONG_CHUNK
 * rows through the net at once, which is more than usual, so that the weights are fetched from memory less often. */
enum { CACHED_WEIGHTS = 128 * 1024, LONG_CHUNK = 2 * NET_CHUNK };
/* How many examples go through the net at once in a model without dense weights. It is small, because the only gain
 * from more examples would be to reuse weights. */
enum { SHORT_CHUNK = 3 * NET_BLOCK };

/* Whether the activations of the whole lane must be kept at once. Gradient surgery compares the gradients of a whole
 * lane, and a list of the listwise loss may be as long as one. */
static bool needs_whole_lane(const struct model *m)
{
    return model_has_surgery(m) || list_loss_is_used(m);
}

/* The floats that each thread lends to its matrix products. */
static size_t gemm_scratch_floats(const struct model *m)
{
    enum { FEW_WEIGHTS = 32 * 1024 };
    return m->net.n_params > FEW_WEIGHTS ? GEMM_SCRATCH : 0;
}

static size_t round_rows(const struct model *m, size_t max_rows, size_t threads)
{
    size_t all = net_blocks(max_rows > 0 ? max_rows : 1) * NET_BLOCK;
    return needs_whole_lane(m) || all < threads * THREAD_ROWS ? all : threads * THREAD_ROWS;
}

/* Chooses how many rows have their activations kept at once (a round), and how many go through the net together (a
 * chunk). With gradient surgery, each thread has one chunk of the round. */
static void choose_rows(struct lane_work *w)
{
    w->round_rows = round_rows(w->m, w->max_rows, w->group.n);
    size_t blocks = (net_blocks(w->round_rows) + w->group.n - 1) / w->group.n;
    const struct net *net = &w->m->net;
    size_t weights = net->n_params;
    if (w->m->layer1 != NULL) weights -= w->m->n_x * net->buffers[NET_Y].width;
    w->chunk_rows = weights > CACHED_WEIGHTS ? LONG_CHUNK : NET_CHUNK;
    if (model_has_surgery(w->m)) w->chunk_rows = blocks * NET_BLOCK;
    w->reuses_chunks = net->n_params == 0 && !needs_whole_lane(w->m);
    if (!w->reuses_chunks) return;
    w->round_rows = net_round(w->max_rows + 1, NET_BLOCK);
    w->chunk_rows = SHORT_CHUNK;
}

/* Returns the number of examples whose activations are in memory at once, in w->round. */
static size_t kept_rows(const struct lane_work *w)
{
    return w->reuses_chunks ? w->group.n * w->chunk_rows : w->round_rows;
}

static bool y_has_norm(const struct net *net)
{
    for (size_t i = 0; i < net->n_layers; i++)
        if (net->layers[i].dst == NET_Y && net->layers[i].norm != NET_NONE) return true;
    return false;
}

/* Allocates the first layer's output and its gradient. They are bf16 if that layer's products are, unless a
 * normalization reads the output: subtracting the mean would magnify the rounding errors. */
static void make_y(struct lane_work *w)
{
    const struct model *m = w->m;
    size_t width = m->net.buffers[NET_Y].width;
    size_t round = kept_rows(w) * width, lane = w->max_rows * width;
    if (m->layer1 != NULL && layer1_projects(m->layer1))
        ARENA_WITH(mem_hot, &w->arena, w->lane->act[NET_Y], lane);
    else
        ARENA_WITH(mem_hot, &w->arena, w->round->act[NET_Y], round);
    if (m->layer1 == NULL || !layer1_is_bf16(m->layer1) || y_has_norm(&m->net)) {
        ARENA_WITH(mem_hot, &w->arena, w->lane->grad[NET_Y], lane);
        return;
    }
    ARENA_WITH(mem_hot, &w->arena, w->round->act16[NET_Y], round);
    ARENA_WITH(mem_hot, &w->arena, w->round->grad[NET_Y], round);
    ARENA_WITH(mem_hot, &w->arena, w->lane->grad16[NET_Y], lane);
}

static void keep_for_lane(struct lane_work *w, size_t buf)
{
    if (w->lane->grad[buf] != NULL) return;
    ARENA_WITH(mem_hot, &w->arena, w->lane->grad[buf], w->max_rows * w->m->net.buffers[buf].width);
}

static enum status make_chunks(struct lane_work *w, struct error *err)
{
    const struct net *net = &w->m->net;
    TRY(weights_create(net, w->m->bf16, true, &w->weights, err));
    TRY(level_chunk_create(net, true, kept_rows(w), &w->round, err));
    TRY(level_chunk_use(w->round, net, w->weights, err));
    TRY(level_chunk_create(net, true, 0, &w->lane, err));
    make_y(w);
    for (size_t i = 0; i < net->n_parts; i++) keep_for_lane(w, net->parts[i].buf);
    if (w->m->n_direct > 0) keep_for_lane(w, net->heads[0].buf);
    return arena_status(&w->arena, WHAT, err);
}

static enum status make_threads(struct lane_work *w, struct error *err)
{
    const struct model *m = w->m;
    if (model_has_surgery(m)) {
        const struct surgery_spec spec = {.kind = m->cfg.balance.kind,
                                          .n_tasks = m->n_tasks,
                                          .lane_rows = w->max_rows,
                                          .chunk_rows = w->chunk_rows,
                                          .group = w->group};
        TRY(surgery_create(&m->net, &spec, &w->surgery, err));
    }
    /* Turn work stealing off if there are more threads than cores. A running thread would steal all the work of
     * those that wait for its core, and timings would no longer predict a machine with enough cores. */
    bool steals = w->group.n > 1 && threads_size(w->group.pool) <= allowed_cores();
    steal_init(&w->tiles, w->group.n, steals, &w->arena);
    steal_init(&w->examples, w->group.n, steals, &w->arena);
    steal_init(&w->by_id, w->group.n, steals, &w->arena);
    ARENA_ARRAY(&w->arena, w->thread, w->group.n);
    TRY(arena_status(&w->arena, WHAT, err));
    for (size_t i = 0; i < w->group.n; i++) {
        struct work_thread *t = &w->thread[i];
        TRY(level_chunk_create(&m->net, true, 0, &t->view, err));
        ARENA_ARRAY(&w->arena, t->keys, w->chunk_rows);
        ARENA_ARRAY(&w->arena, t->factor, m->n_tasks);
        if (m->bf16 != NULL) ARENA_WITH(mem_array, &w->arena, t->scratch, SUMS_SCRATCH);
        if (gemm_scratch_floats(m) > 0) ARENA_WITH(mem_array, &w->arena, t->gemm_scratch, gemm_scratch_floats(m));
        t->view->weights = w->weights;
        t->view->item_grads = w->item_grads;
        t->view->keys = m->net.dropout ? t->keys : NULL;
        t->view->surgery = w->surgery != NULL ? surgery_of(w->surgery, i) : NULL;
    }
    return arena_status(&w->arena, WHAT, err);
}

static enum status make_results(struct lane_work *w, struct error *err)
{
    const struct model *m = w->m;
    ARENA_ARRAY(&w->arena, w->block_loss, net_blocks(w->max_rows) * m->n_tasks);
    if (list_loss_is_used(m)) ARENA_ARRAY(&w->arena, w->list_scratch, LIST_LOSS_SCRATCH * w->round_rows);
    size_t members = m->ensemble != NULL ? m->ensemble->n : 0;
    if (members > 0) ARENA_ARRAY(&w->arena, w->member_logits, members);
    for (size_t i = 0; w->member_logits != NULL && i < members; i++)
        ARENA_ARRAY(&w->arena, w->member_logits[i], w->max_rows * m->n_tasks);
    return arena_status(&w->arena, WHAT, err);
}

/* For each list feature that is pooled by attention, allocates the gradients of its items' embeddings. It registers
 * them in w->row_grads, which sums the gradients of each embedding row. */
static enum status make_item_grads(struct lane_work *w, const struct model_caps *caps, struct error *err)
{
    const struct net *net = &w->m->net;
    ARENA_ARRAY(&w->arena, w->item_grads, net->n_attentions + 1);
    for (size_t i = 0; w->item_grads != NULL && i < net->n_attentions; i++) {
        const struct model_input *list = &w->m->inputs[net->attentions[i].input];
        struct item_grads *g = &w->item_grads[i];
        g->max_items = caps->max_distinct[list->place];
        ARENA_WITH(mem_array, &w->arena, g->v, g->max_items * list->width);
        TRY(row_grads_add(w->row_grads, row_source_items(list, g->v), err));
    }
    return arena_status(&w->arena, WHAT, err);
}

static enum status fill(struct lane_work *w, const struct model_caps *caps, struct error *err)
{
    const struct model *m = w->m;
    choose_rows(w);
    if (param_zones_are_on()) ARENA_ARRAY(&w->arena, w->zoned_params, m->net.n_params);
    TRY(make_chunks(w, err));
    TRY(make_results(w, err));
    TRY(row_grads_create(m->n_tables, &w->row_grads, err));
    TRY(gather_add_sources(m, w->lane, w->row_grads, err));
    if (m->layer1 != NULL) TRY(layer1_work_create(m->layer1, caps, w->group.n, w->row_grads, &w->layer1, err));
    TRY(make_item_grads(w, caps, err));
    return make_threads(w, err);
}

static void lane_work_close(struct lane_work *w)
{
    for (size_t i = 0; w->thread != NULL && i < w->group.n; i++) level_chunk_destroy(w->thread[i].view);
    level_chunk_destroy(w->round);
    level_chunk_destroy(w->lane);
    layer1_work_destroy(w->layer1);
    row_grads_destroy(w->row_grads);
    surgery_destroy(w->surgery);
    softmax_destroy(w->softmax);
    weights_destroy(w->weights);
    arena_close(&w->arena);
}

/* Returns how many lanes are computed at the same time, each by one group of threads: the largest divisor of `lanes`
 * that is at most `threads`. */
static size_t count_groups(size_t threads, size_t lanes)
{
    assert(threads > 0 && lanes > 0);
    size_t n = threads < lanes ? threads : lanes;
    while (lanes % n != 0) n--;
    return n;
}

/* Divides the pool's threads into n_groups groups, and returns group i. Threads that are left over join the first
 * groups, because a barrier waits for the whole pool. If the groups have one thread each, the leftovers stay idle
 * instead: such a group skips the barriers, at which a larger one would wait for it. */
static struct thread_group group_of(struct threads *pool, size_t i, size_t n_groups)
{
    const size_t size = threads_size(pool) / n_groups;
    const size_t spare = size > 1 ? threads_size(pool) % n_groups : 0;
    return (struct thread_group){pool, i * size + (i < spare ? i : spare), size + (i < spare)};
}

static enum status make_groups(const struct model *m, const struct model_caps *caps, struct model_work *w,
                               struct error *err)
{
    if (w->threads == NULL) {
        TRY(threads_create(1, &w->own_threads, err));
        w->threads = w->own_threads;
    }
    size_t n = count_groups(threads_size(w->threads), w->n_lanes);
    ARENA_ARRAY(&w->arena, w->step_of, threads_size(w->threads));
    ARENA_ARRAY(&w->arena, w->groups, n);
    ARENA_ARRAY(&w->arena, w->steps, n);
    TRY(arena_status(&w->arena, WHAT, err));
    w->n_groups = n;
    for (size_t i = 0; i < n; i++) {
        const struct thread_group group = group_of(w->threads, i, n);
        assert(group.n > 0);
        for (size_t k = 0; k < group.n; k++) w->step_of[group.first + k] = &w->steps[i];
        w->groups[i] = (struct lane_work){.m = m, .group = group, .max_rows = caps->max_rows};
        TRY(fill(&w->groups[i], caps, err));
    }
    return ST_OK;
}

enum status model_work_create(const struct model *m, const struct model_caps *caps, size_t n_lanes,
                              struct threads *threads, struct model_work **out, struct error *err)
{
    assert(n_lanes > 0);
    *out = NULL;
    struct model_work *w = mem_zeroed(1, sizeof *w);
    if (w == NULL) return mem_error(err, WHAT, sizeof *w);
    *w = (struct model_work){.threads = threads, .n_lanes = n_lanes};
    enum status st = make_groups(m, caps, w, err);
    if (st != ST_OK) {
        model_work_destroy(w);
        return st;
    }
    *out = w;
    return ST_OK;
}

/* Makes room for so many retrieval negatives. If their number grows with the catalogue, an eighth is added to spare,
 * so that this seldom allocates. */
enum status model_work_reserve(struct model_work *w, size_t negatives, struct error *err)
{
    for (struct lane_work *g = w->groups; g < w->groups + w->n_groups; g++) {
        if (g->m->sides == NULL || (g->softmax != NULL && negatives <= softmax_max_items(g->softmax))) continue;
        const size_t room = negatives + (g->softmax != NULL ? negatives / 8 : 0);
        softmax_destroy(g->softmax);
        g->softmax = NULL;
        TRY(softmax_create(g->m, g->max_rows, room, g->group.n, g->row_grads, &g->softmax, err));
    }
    return ST_OK;
}

/* Returns how many floats of memory a lane needs for one input feature of the first layer, including the feature's
 * gradients. */
static size_t input_floats(const struct model *m, const struct model_input *in, const struct model_caps *caps)
{
    if (in->direct || in->kind == INPUT_ONE_HOT) return 0;
    if (in->kind == INPUT_DENSE) return caps->max_rows * in->width;
    size_t distinct = caps->max_distinct[in->place];
    size_t items = model_input_attends(in) ? distinct * in->width : 0;
    if (!in->project) return items + 2 * caps->max_rows * in->width;
    size_t blocks = (m->net.buffers[NET_Y].width + KERNEL_COLS - 1) / KERNEL_COLS;
    return items + distinct * blocks * in->width;
}

/* Training in bf16 keeps bf16 copies of some activations and their gradients. Returns an upper bound on their size
 * for one row, in floats. */
static size_t narrow_floats(const struct net *net)
{
    size_t floats = net->buffers[NET_Y].width;
    for (const struct net_unit *u = net->units; u < net->units + net->n_units; u++)
        for (size_t i = u->first; i + 1 < u->first + u->n_layers; i++)
            if (net->layers[i].act == ACT_RELU && net->layers[i].dst != NET_Y) floats += net->layers[i].out;
    return floats;
}

uint64_t work_bytes(const struct model *m, const struct model_caps *caps, size_t n_lanes, size_t n_threads,
                    size_t negatives)
{
    const struct net *net = &m->net;
    size_t groups = count_groups(n_threads, n_lanes);
    uint64_t round = round_rows(m, caps->max_rows, n_threads / groups);
    uint64_t floats = m->bf16 != NULL ? net->n_params : 2 * net->n_params; /* packed for forward and backward */
    if (m->bf16 != NULL) floats += round * narrow_floats(net);
    for (size_t i = 0; i < net->n_buffers; i++) {
        uint64_t grads = i == NET_Y ? caps->max_rows : round;
        floats += net->buffers[i].width * (round * (net->buffers[i].pre ? 2 : 1) + grads);
    }
    for (size_t i = 0; i < m->n_inputs; i++) floats += input_floats(m, &m->inputs[i], caps);
    if (m->sides != NULL) floats += softmax_floats(m, caps->max_rows, negatives);
    const size_t scratch = gemm_scratch_floats(m) + (m->bf16 != NULL ? SUMS_SCRATCH : 0);
    return (groups * floats + n_threads * scratch) * sizeof(float);
}

void model_work_destroy(struct model_work *w)
{
    if (w == NULL) return;
    for (size_t i = 0; i < w->n_groups; i++) lane_work_close(&w->groups[i]);
    threads_destroy(w->own_threads);
    arena_close(&w->arena);
    mem_free(w);
}
