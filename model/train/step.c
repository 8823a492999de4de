/* The step of a worker's lanes. Threads share a lane, and its phases divide the work among them in
 * different ways:
 *
 *   prepare     by weights: packs them, and computes the project form of layer 1
 *   examples    by examples: forward, losses and backward, in chunks that stay in the cache
 *   weights     by parameters: their gradients, as sums over the examples (sums.h)
 *   embeddings  by embedding rows: their gradients (row_grads.h)
 *
 * With a retrieval task, the phases named "negatives" take the step's pool through the item's side:
 * forward before the examples, and backward after them (model/retrieval/softmax.h).
 *
 * A loss within lists needs logits from other chunks. The examples of the whole lane then go forward,
 * the phase "lists" adds that loss's gradients (list_loss.h), and the examples go backward.
 *
 * A large lane goes through the second and third phase in several rounds. No sum depends on
 * the rounds or on the threads, so a thread that is ahead may take work from others (steal.h).
 * With several lanes, the threads form groups that take one each. */
#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/math/fmath.h"
#include "common/math/gemm/scratch.h"
#include "common/base/smaller.h"
#include "common/math/vec.h"
#include "model/ensemble.h"
#include "model/layers/gather.h"
#include "model/ops/op.h"
#include "model/param_zones.h"
#include "model/retrieval/sides.h"
#include "model/train/balance.h"
#include "model/train/bias_tower.h"
#include "model/train/chunk_loss.h"
#include "model/train/list_loss.h"
#include "model/train/work.h"

/* Points the thread's view at some examples of the round that begins at `round`. */
static struct level_chunk *view_of(const struct member_step *s, size_t thread,
                                   size_t round, struct range examples)
{
    struct level_chunk *c = s->w->thread[thread].view;
    const size_t kept_at = s->w->reuses_chunks ? thread * s->w->chunk_rows : examples.first - round;
    level_chunk_view(c, &s->m->net, s->w->round, kept_at);
    level_chunk_view(c, &s->m->net, s->w->lane, examples.first);
    c->n = examples.end - examples.first;
    return c;
}

/* The gradient of layer 1's output, for the whole lane. */
static struct sums_rows dy_of(const struct member_step *s)
{
    const struct level_chunk *lane = s->w->lane;
    return (struct sums_rows){lane->grad[NET_Y], lane->grad16[NET_Y],
                              s->m->net.buffers[NET_Y].width};
}

typedef void step_walk(const struct member_step *s, size_t thread, struct sums *sums);

/* Does the thread's share of what a walk passes. */
static void take_share(const struct member_step *s, size_t thread, step_walk *walk,
                       struct sums *sums)
{
    sums->share = (struct share){0};
    walk(s, thread, sums);
    sums->share = share_of(&sums->share, thread, s->w->group.n);
    walk(s, thread, sums);
}

/* ---- prepare ---- */

static void walk_packing(const struct member_step *s, UNUSED size_t thread, struct sums *sums)
{
    weights_pack(s->w->weights, s->params, &sums->share);
    if (s->w->layer1 != NULL) layer1_pack(s->w->layer1, &sums->share);
    if (s->w->softmax != NULL) softmax_pack_weights(s->w->softmax, &sums->share);
}

static void project_tiles(const struct member_step *s, size_t thread)
{
    const struct lane_work *w = s->w;
    const struct steal_job job = {layer1_project_units(w->layer1), LAYER1_UNITS / 2, LAYER1_UNITS};
    for (struct range units; steal_next(&w->tiles, thread, job, &units);)
        layer1_project(w->layer1, thread, units, w->lane->act[NET_Y]);
}

/* What multiplies the gradient of each task's loss in this step. */
static void set_factors(const struct member_step *s, double *factor)
{
    const struct model *m = s->m;
    for (size_t k = 0; k < m->n_tasks; k++) {
        factor[k] = m->tasks[k].weight * (s->weight ? s->weight[k] : 1);
        if (m->net.log_variance == NET_NONE) continue;
        double log_variance = (double)s->params[m->net.log_variance + k];
        factor[k] *= balance_uncertainty(m->tasks[k].loss) * fmath_exp(-log_variance);
    }
}

/* ---- examples ---- */

/* Gives layer 1 the results of attention, or takes their gradients from it. */
static void pass_attentions(const struct member_step *s, const struct level_chunk *c, bool backward)
{
    const struct model *m = s->m;
    for (size_t i = 0; m->net.n_attentions > 0 && i < m->n_x_inputs; i++) {
        if (!model_input_attends(&m->inputs[m->x_inputs[i]])) continue;
        const struct layer1_columns lane = layer1_columns_of(s->w->layer1, i);
        const size_t at = c->first * lane.ld;
        const struct op_rows x = {.act = lane.x + at, .grad = lane.dx + at, .ld = lane.ld};
        (backward ? op_copy_backward : op_copy)(c->n, op_attention_result(&m->net, c, m->x_inputs[i]), x);
    }
}

static void input_forward(const struct member_step *s, struct range examples,
                          struct level_chunk *c)
{
    const struct net *net = &s->m->net;
    gather_parts(s->m, s->b, &s->rows, examples.first, c);
    level_forward_early(net, s->params, PRODUCT_TRAINING, c);
    if (s->w->layer1 != NULL) {
        pass_attentions(s, c, false);
        layer1_forward(s->w->layer1, examples, c->act[NET_Y], c->act16[NET_Y]);
    } else if (net->x_block != NET_NONE) { /* x is empty */
        const struct net_block *x = &net->blocks[net->x_block];
        for (size_t r = 0; r < c->n; r++)
            memcpy(c->act[NET_Y] + r * x->n, s->params + x->b, x->n * sizeof(float));
    }
}

static void input_backward(const struct member_step *s, struct range examples, struct level_chunk *c)
{
    const struct net *net = &s->m->net;
    if (s->w->layer1 != NULL) {
        layer1_backward(s->w->layer1, examples, dy_of(s));
        pass_attentions(s, c, true);
    }
    for (size_t i = net_early_levels(net); i-- > 0;) level_backward(net, &net->levels[i], s->params, c);
}

/* The last member of an ensemble combines the logits of all. */
static void keep_logits(const struct member_step *s, size_t first,
                        const struct level_chunk *c)
{
    const struct ensemble *e = s->w->m->ensemble;
    size_t at = first * s->m->n_tasks;
    if (s->lane->logits == NULL) return;
    chunk_logits(s->m, c, (e ? s->w->member_logits[s->member] : s->lane->logits) + at);
    if (e == NULL || s->member + 1 < e->n) return;
    const float *z[ENSEMBLE_MAX_MEMBERS];
    for (size_t i = 0; i < e->n; i++) z[i] = s->w->member_logits[i] + at;
    ensemble_mean(e, z, c->n, s->lane->logits + at);
}

/* The losses of a chunk, and the gradients of its logits. */
static void chunk_gradients(const struct member_step *s, size_t thread, size_t first,
                            struct level_chunk *c)
{
    const struct model *m = s->m;
    const double *factor = s->w->thread[thread].factor;
    double *loss = s->w->block_loss + first / NET_BLOCK * m->n_tasks;
    chunk_losses(m, s->b, first, s->scale, factor, c, loss);
    if (s->w->softmax != NULL)
        softmax_losses(s->w->softmax, first, s->scale, factor, c, loss);
    if (m->net.bias.heads == NULL) return;
    bias_tower_forward(m, s->params, s->b, first, c);
    chunk_losses(m, s->b, first, s->scale, factor, c, loss);
}

static void chunk_forward(const struct member_step *s, size_t thread, struct range examples,
                          struct level_chunk *c)
{
    const struct model *m = s->m;
    input_forward(s, examples, c);
    level_forward_later(&m->net, s->params, PRODUCT_TRAINING, c);
    gather_direct_forward(m, m->direct, m->n_direct, s->params, s->b, &s->rows, examples.first, c);
    keep_logits(s, examples.first, c);
    chunk_gradients(s, thread, examples.first, c);
}

static void chunk_backward(const struct member_step *s, struct range examples, struct level_chunk *c)
{
    const struct model *m = s->m;
    const struct batch *b = s->b;
    gather_begin(b, &s->rows, examples.first, c); /* another thread may have gone forward */
    if (c->surgery != NULL) {
        const struct surgery_turn turn = {m->seed, b->step, b->n_rows > 0 ? b->row[0] : 0};
        surgery_begin(c->surgery, &turn, examples.first, b->n_rows);
    }
    if (m->net.bias.heads != NULL) bias_tower_backward(m, s->params, c);
    level_backward_from(&m->net, net_early_levels(&m->net), s->params, c);
    input_backward(s, examples, c);
}

enum direction { FORWARD, BACKWARD, THERE_AND_BACK };

static void chunk_step(const struct member_step *s, size_t thread, size_t round,
                       struct range examples, enum direction direction)
{
    const struct batch *b = s->b;
    struct level_chunk *c = view_of(s, thread, round, examples);
    if (s->m->net.dropout && c->n > 0)
        dropout_keys(s->m->seed, b->step, c->n, b->row + examples.first, s->w->thread[thread].keys);
    if (direction != BACKWARD) chunk_forward(s, thread, examples, c);
    if (direction != FORWARD) chunk_backward(s, examples, c);
}

static struct range examples_of(struct range round, struct range blocks)
{
    return (struct range){smaller(round.first + blocks.first * NET_BLOCK, round.end),
                          smaller(round.first + blocks.end * NET_BLOCK, round.end)};
}

static void take_chunks(const struct member_step *s, size_t thread, struct range round,
                        enum direction direction)
{
    const struct lane_work *w = s->w;
    size_t blocks = net_blocks(round.end - round.first), chunk = w->chunk_rows / NET_BLOCK;
    /* Surgery has barriers, so every thread has one chunk, even if it is empty. */
    if (w->surgery != NULL) {
        chunk_step(s, thread, round.first, examples_of(round, partition_part(blocks, thread, w->group.n)),
                   direction);
        return;
    }
    const struct steal_job job = {blocks, (chunk + 3) / 4, chunk};
    for (struct range piece; steal_next(&w->examples, thread, job, &piece);)
        chunk_step(s, thread, round.first, examples_of(round, piece), direction);
}

static void lists_phase(const struct member_step *s, size_t thread, struct range round)
{
    assert(s->rounds == 1);
    const struct list_loss_lane lane = {.m = s->m,
                                        .b = s->b,
                                        .rows = view_of(s, thread, round.first, round),
                                        .scale = s->scale,
                                        .factor = s->w->thread[thread].factor,
                                        .scratch = s->w->list_scratch};
    list_loss_add_gradients(&lane, partition_part(s->b->n_rows, thread, s->w->group.n));
}

static void examples_phase(const struct member_step *s, size_t thread, struct range round)
{
    const struct lane_work *w = s->w;
    if (w->list_scratch == NULL) {
        take_chunks(s, thread, round, THERE_AND_BACK);
        return;
    }
    take_chunks(s, thread, round, FORWARD);
    thread_group_barrier(&w->group, thread, "lists");
    steal_reset(&w->examples, thread);
    lists_phase(s, thread, round);
    thread_group_barrier(&w->group, thread, "examples");
    take_chunks(s, thread, round, BACKWARD);
}

/* ---- weights ---- */

/* The thread's view holds the round. */
static void walk_levels(const struct member_step *s, size_t thread, struct sums *sums)
{
    const struct net *net = &s->m->net;
    const struct level_chunk *round = s->w->thread[thread].view;
    for (size_t i = 0; i < net->n_levels; i++) level_sums(net, &net->levels[i], s->params, round, sums);
    if (net->bias.heads != NULL) bias_tower_sums(s->m, round, sums);
    if (!sums->last) return;
    /* The rest has all rows of the lane at once. */
    bool resume = sums->resume;
    sums->resume = false;
    if (s->w->layer1 != NULL) {
        layer1_sums(s->w->layer1, dy_of(s), sums);
    } else if (net->x_block != NET_NONE) {
        const struct net_block *x = &net->blocks[net->x_block];
        sums_columns(sums, x->b, s->b->n_rows, x->n, dy_of(s));
    }
    gather_direct_sums(s->m, s->b, s->w->lane, sums);
    sums->resume = resume;
}

/* The units of this job are equal intervals of its costs. It ends the phase, and so also makes up
 * for uneven shares of the products before it. */
static void sums_by_id(const struct member_step *s, size_t thread, struct sums *sums)
{
    enum { UNIT_COST = 100000 }; /* cycles that are worth another walk */
    const struct lane_work *w = s->w;
    sums->share = (struct share){0};
    layer1_sums_by_id(w->layer1, thread, dy_of(s), sums);
    const struct share counted = sums->share;
    if (counted.at == 0) return;
    const size_t units = w->group.n * (counted.at / w->group.n / UNIT_COST + 1);
    const struct steal_job job = {units, 1, units};
    for (struct range piece; steal_next(&w->by_id, thread, job, &piece);) {
        sums->share = share_of(&counted, piece.first, units);
        sums->share.end = share_of(&counted, piece.end - 1, units).end;
        layer1_sums_by_id(w->layer1, thread, dy_of(s), sums);
    }
}

/* ---- embeddings ---- */

static void walk_embeddings(const struct member_step *s, UNUSED size_t thread,
                            struct sums *sums)
{
    const struct ensemble *e = s->w->m->ensemble;
    for (size_t t = 0; t < s->m->n_tables; t++) {
        size_t dim = s->m->table_dim[t];
        struct model_part part = e ? e->slices[s->member][t] : (struct model_part){0, dim};
        struct row_target to = {s->lane->row_grad[t] + part.first, part.width};
        sums->moderate &=
            row_grads_of_table(s->w->row_grads, s->lane->batch, t, dim, to, &sums->share);
    }
}

/* ---- negatives ---- */

static void walk_packing_items(const struct member_step *s, UNUSED size_t thread, struct sums *sums)
{
    softmax_pack_items(s->w->softmax, &sums->share);
}

static void walk_item_sums(const struct member_step *s, UNUSED size_t thread, struct sums *sums)
{
    softmax_item_sums(s->w->softmax, sums);
}

static void walk_item_weights(const struct member_step *s, UNUSED size_t thread, struct sums *sums)
{
    softmax_weight_sums(s->w->softmax, sums);
}

static void walk_item_gradients(const struct member_step *s, UNUSED size_t thread, struct sums *sums)
{
    softmax_add_gradients(s->w->softmax, sums);
}

static void negatives_forward(const struct member_step *s, size_t thread, struct sums *sums)
{
    thread_group_barrier(&s->w->group, thread, "negatives");
    softmax_items_forward(s->w->softmax, thread);
    thread_group_barrier(&s->w->group, thread, "negatives");
    take_share(s, thread, walk_packing_items, sums);
}

static void negatives_backward(const struct member_step *s, size_t thread, struct sums *sums)
{
    take_share(s, thread, walk_item_sums, sums);
    thread_group_barrier(&s->w->group, thread, "negatives");
    softmax_items_backward(s->w->softmax, thread);
    if (s->m->sides[SIDE_ITEM].m.n_tensors == 0) return;
    thread_group_barrier(&s->w->group, thread, "negatives");
    take_share(s, thread, walk_item_weights, sums);
    thread_group_barrier(&s->w->group, thread, "negatives");
    take_share(s, thread, walk_item_gradients, sums);
}

/* ---- a step ---- */

/* Each walk is divided among all threads by itself, because costs are comparable only between
 * jobs of one kind. */
static void thread_step(const struct member_step *s, size_t thread)
{
    struct lane_work *w = s->w;
    size_t B = s->b->n_rows;
    struct sums sums = {.thread = thread, .n_threads = w->group.n, .grad = s->grad, .moderate = true, .scratch = w->thread[thread].scratch};
    set_factors(s, w->thread[thread].factor);
    if (s->packs) take_share(s, thread, walk_packing, &sums);
    if (w->layer1 != NULL) project_tiles(s, thread);
    steal_reset(&w->by_id, thread);
    if (w->softmax != NULL) negatives_forward(s, thread, &sums);
    for (size_t i = 0; i < s->rounds; i++) {
        const struct range round = {smaller(i * w->round_rows, B), smaller((i + 1) * w->round_rows, B)};
        thread_group_barrier(&w->group, thread, "examples");
        examples_phase(s, thread, round);
        thread_group_barrier(&w->group, thread, "weights");
        steal_reset(&w->tiles, thread);
        steal_reset(&w->examples, thread);
        if (w->reuses_chunks) break; /* there is one round, and no weights */
        view_of(s, thread, round.first, round);
        sums.resume = i > 0;
        sums.last = i + 1 == s->rounds;
        take_share(s, thread, walk_levels, &sums);
    }
    sums.resume = false;
    if (w->layer1 != NULL) sums_by_id(s, thread, &sums);
    if (w->softmax != NULL) negatives_backward(s, thread, &sums);
    if (w->softmax != NULL || (w->layer1 != NULL && layer1_projects(s->m->layer1)))
        thread_group_barrier(&w->group, thread, "embeddings");
    take_share(s, thread, walk_embeddings, &sums);
    w->thread[thread].moderate = sums.moderate;
}

static void run_groups(void *arg, size_t thread)
{
    const struct model_work *w = arg;
    const struct member_step *s = w->step_of[thread];
    if (s == NULL) return;
    const size_t in_group = thread - s->w->group.first;
    gemm_lend_scratch(s->w->thread[in_group].gemm_scratch);
    thread_step(s, in_group);
    gemm_lend_scratch(NULL);
}

/* Of a task's log variance s: a label costs c exp(-s) loss + s / 2. */
static bool log_variance_backward(const struct member_step *s, size_t k, double loss)
{
    const struct model *m = s->m;
    const struct batch *b = s->b;
    double labels = 0;
    for (size_t r = 0; r < b->n_rows; r++) {
        size_t at = r * m->n_tasks + k;
        if (!isnan(b->labels[at])) labels += (double)b->weights[at] * s->scale[k];
    }
    /* The variance is in standard units too, or it would make up for the unit a second time. */
    if (m->tasks[k].usual_loss > 0) labels *= m->tasks[k].usual_loss;
    float *grad = s->grad + m->net.log_variance + k;
    *grad = (float)(0.5 * m->tasks[k].weight * labels - s->w->thread[0].factor[k] * loss);
    return vec_is_moderate(1, grad);
}

/* Other threads may read the whole vector of parameters during the step, so a copy gets the zones. */
static void mark_red_zones(struct member_step *s)
{
    float *copy = s->w->zoned_params;
    param_zones_clear(s->m, copy);
    s->params = memcpy(copy, s->params, s->m->net.n_params * sizeof *copy);
    param_zones_mark(s->m, copy);
    param_zones_mark(s->m, s->grad);
}

static void begin_member(struct member_step *s)
{
    const struct ensemble *e = s->w->m->ensemble;
    const struct model_lane *lane = s->lane;
    size_t at = e != NULL ? s->member * e->stride : 0;
    s->m = e != NULL ? e->members[s->member] : s->w->m;
    s->params += at;
    s->grad = lane->grad + at;
    if (param_zones_are_on()) mark_red_zones(s);
    s->b = lane->batch;
    s->rows = e != NULL ? ensemble_rows(e, s->member, &lane->rows) : lane->rows;
    assert(s->b->n_rows <= s->w->max_rows);
    if (s->member == 0) memset(lane->loss, 0, s->m->n_tasks * sizeof *lane->loss);
    assert((s->w->softmax != NULL) == (s->m->sides != NULL));
    if (s->w->softmax != NULL) softmax_begin(s->w->softmax, s->params, s->b, &s->rows, s->scale);
    if (s->w->layer1 != NULL) layer1_begin(s->w->layer1, s->params, s->b, &s->rows);
}

/* Adds the member's share of the losses. Returns whether everything is finite. */
static bool end_member(const struct member_step *s, size_t members)
{
    const struct lane_work *w = s->w;
    size_t K = s->m->n_tasks, blocks = net_blocks(s->b->n_rows);
    bool finite = true;
    for (size_t k = 0; k < K; k++) {
        double loss = 0;
        for (size_t i = 0; i < blocks; i++) loss += w->block_loss[i * K + k];
        s->lane->loss[k] += loss / (double)members;
        finite &= isfinite(loss) != 0;
        if (s->m->net.log_variance != NET_NONE) finite &= log_variance_backward(s, k, loss);
    }
    for (size_t i = 0; i < w->group.n; i++) finite &= w->thread[i].moderate;
    param_zones_clear(s->m, s->grad);
    return finite;
}

/* Groups pass the same barriers, so all take as many rounds as the longest lane would need in the
 * last group, which is the smallest. */
static size_t count_rounds(const struct model_work *w, const struct model_lane *lanes)
{
    size_t rows = 1, most = w->groups[w->n_groups - 1].round_rows;
    for (size_t i = 0; i < w->n_groups; i++)
        if (lanes[i].batch->n_rows > rows) rows = lanes[i].batch->n_rows;
    return (rows + most - 1) / most;
}

static bool step_lanes(const struct model *m, const struct model_step *step, struct model_work *w, bool packs)
{
    size_t members = m->ensemble != NULL ? m->ensemble->n : 1;
    /* Groups of one thread have no barriers, so their lanes count as one phase. */
    const char *first_phase = w->n_groups > 1 && w->groups[0].group.n == 1 ? "lanes" : "prepare";
    bool finite = true;
    for (size_t member = 0; member < members; member++)
        for (size_t first = 0; first < w->n_lanes; first += w->n_groups) {
            size_t rounds = count_rounds(w, step->lanes + first);
            for (size_t i = 0; i < w->n_groups; i++) {
                w->steps[i] = (struct member_step){.w = &w->groups[i],
                                                   .lane = &step->lanes[first + i],
                                                   .member = member,
                                                   .params = step->params,
                                                   .scale = step->scale,
                                                   .weight = step->weight,
                                                   .rounds = rounds,
                                                   .packs = packs && first == 0};
                begin_member(&w->steps[i]);
            }
            threads_run(w->threads, first_phase, run_groups, w);
            for (size_t i = 0; i < w->n_groups; i++) finite &= end_member(&w->steps[i], members);
        }
    return finite;
}

bool model_step(const struct model *m, const struct model_step *step, struct model_work *w)
{
    return step_lanes(m, step, w, true);
}

/* The members of an ensemble overwrite each other's packed weights. */
bool model_step_more(const struct model *m, const struct model_step *step, struct model_work *w)
{
    return step_lanes(m, step, w, m->ensemble != NULL);
}
