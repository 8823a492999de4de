/* Adds the nodes of a net that is being compiled, and the parameters of its ops. A node reads runs of columns, so
 * any other input is first gathered from features or copied side by side. Each such input is made only once. */
#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "model/blocks/graph.h"
#include "model/ops/own_ops.h"
#include "model/param_zones.h"
#include "model/plan/compile.h"
#include "model/sequence/sequence.h"

/* ---- memory ---- */

const struct model *plan_model(const struct plan *p)
{
    return p->m;
}

enum status plan_status(const struct plan *p)
{
    return p->status;
}

void plan_fail_memory(struct plan *p)
{
    if (p->status == ST_OK) p->status = mem_error(p->err, "the plan of the model", 0);
}

static void *take(struct plan *p, struct arena *arena, size_t n, size_t size)
{
    void *v = p->status == ST_OK ? arena_take(arena, n > 0 ? n : 1, size) : NULL;
    if (v == NULL) plan_fail_memory(p);
    return v;
}

void *plan_take(struct plan *p, size_t n, size_t size)
{
    return take(p, p->m->arena, n, size);
}

void *plan_scratch(struct plan *p, size_t n, size_t size)
{
    return take(p, &p->scratch, n, size);
}

PRINTF_LIKE(2, 0)
static const char *format_text(struct plan *p, const char *format, va_list args)
{
    va_list again;
    va_copy(again, args);
    size_t size = (size_t)vsnprintf(NULL, 0, format, again) + 1;
    va_end(again);
    char *text = plan_take(p, size, 1);
    if (text == NULL) return "";
    vsnprintf(text, size, format, args);
    return text;
}

const char *plan_text(struct plan *p, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    const char *text = format_text(p, format, args);
    va_end(args);
    return text;
}

/* ---- nodes ---- */

struct plan_node *node_add(struct plan *p, struct plan_node node, const size_t *widths)
{
    struct plan_piece *in = plan_scratch(p, node.n_in, sizeof *in);
    if (in == NULL || !ARRAY_RESERVE(p->nodes, p->max_nodes, p->n_nodes + 1) ||
        !ARRAY_RESERVE(p->outputs, p->max_outputs, p->n_outputs + node.n_out)) {
        plan_fail_memory(p);
        return NULL;
    }
    for (size_t i = 0; i < node.n_in; i++) {
        in[i] = node.in[i];
        if (node.sort != NODE_PART) p->outputs[in[i].output].n_reads++;
    }
    node.in = in;
    node.first_out = p->n_outputs;
    node.unit = NET_NONE;
    for (size_t i = 0; i < node.n_out; i++)
        p->outputs[p->n_outputs++] =
            (struct plan_output){.node = p->n_nodes, .width = widths[i], .learns = {0, widths[i]}};
    p->nodes[p->n_nodes] = node;
    return &p->nodes[p->n_nodes++];
}

struct plan_piece node_piece(const struct plan *p, const struct plan_node *node, size_t i)
{
    if (node == NULL) return (struct plan_piece){.input = NET_NONE};
    assert(i < node->n_out);
    size_t output = node->first_out + i;
    return (struct plan_piece){.input = NET_NONE, .output = output, .width = p->outputs[output].width};
}

void node_reread(struct plan *p, size_t node, size_t i, struct plan_piece piece)
{
    if (p->status != ST_OK) return;
    p->outputs[p->nodes[node].in[i].output].n_reads--;
    p->outputs[piece.output].n_reads++;
    p->nodes[node].in[i] = piece;
}

/* ---- values as runs of columns ---- */

/* Adds a node that concatenates its inputs, which are either features or outputs of other nodes, and returns its
 * output. */
static struct plan_piece add_side_by_side(struct plan *p, struct plan_node node)
{
    struct range learns = {0, 0};
    size_t width = 0;
    for (size_t i = 0; i < node.n_in; width += node.in[i++].width) {
        if (node.in[i].stops) continue;
        if (learns.end == 0) learns.first = width;
        learns.end = width + node.in[i].width;
    }
    node.task = NET_NONE;
    node.n_out = 1;
    const struct plan_node *added = node_add(p, node, &width);
    if (added != NULL) p->outputs[added->first_out].learns = learns;
    return node_piece(p, added, 0);
}

static struct plan_piece find_or_add(struct plan *p, struct plan_node node)
{
    for (const struct plan_node *n = p->nodes; n != NULL && n < p->nodes + p->n_nodes; n++) {
        bool same = n->sort == node.sort && n->kind == node.kind && n->n_in == node.n_in;
        same &= n->items.max_len == node.items.max_len && n->items.newest_first == node.items.newest_first;
        for (size_t i = 0; same && i < n->n_in; i++) same = pieces_are_equal(n->in[i], node.in[i]);
        if (same) return node_piece(p, n, 0);
    }
    return add_side_by_side(p, node);
}

static struct plan_node join_of(struct plan_piece *pieces, size_t n)
{
    return (struct plan_node){.sort = NODE_OP, .name = "concat", .kind = &op_join, .in = pieces, .n_in = n};
}

struct plan_piece node_join(struct plan *p, struct plan_piece *pieces, size_t n)
{
    return add_side_by_side(p, join_of(pieces, n));
}

static struct plan_piece part_of(struct plan *p, struct plan_piece *features, size_t n)
{
    return find_or_add(p, (struct plan_node){.sort = NODE_PART, .in = features, .n_in = n});
}

/* Returns a slice of a feature's columns in a form that other nodes can read. The whole feature is first copied into
 * the output of a node, and the slice refers to that output. */
static struct plan_piece cut_feature(struct plan *p, struct plan_piece piece)
{
    struct plan_piece all = piece;
    all.col = 0;
    all.width = p->m->inputs[piece.input].width;
    struct plan_piece cut = part_of(p, &all, 1);
    cut.col = piece.col;
    cut.width = piece.width;
    return cut;
}

static bool is_whole_feature(const struct plan *p, struct plan_piece piece)
{
    return piece.input != NET_NONE && piece.width == p->m->inputs[piece.input].width;
}

/* Replaces each run of neighbouring features in `pieces` by the output of a node that gathers them. Returns the new
 * number of pieces. */
static size_t gather_features(struct plan *p, struct plan_piece *pieces, size_t n)
{
    size_t left = 0;
    for (size_t i = 0; i < n;) {
        size_t first = i;
        while (i < n && is_whole_feature(p, pieces[i])) i++;
        if (i > first) {
            pieces[left++] = part_of(p, pieces + first, i - first);
        } else {
            struct plan_piece piece = pieces[i++];
            pieces[left++] = piece.input != NET_NONE ? cut_feature(p, piece) : piece;
        }
    }
    return left;
}

struct plan_piece node_source(struct plan *p, struct plan_value v)
{
    struct plan_piece *pieces = plan_scratch(p, v.n_pieces, sizeof *pieces);
    if (pieces == NULL) return node_piece(p, NULL, 0);
    if (v.n_pieces == 0) return part_of(p, pieces, 0);
    memcpy(pieces, v.pieces, v.n_pieces * sizeof *pieces);
    size_t n = gather_features(p, pieces, v.n_pieces);
    return n == 1 ? pieces[0] : find_or_add(p, join_of(pieces, n));
}

/* Returns a block's value as adjacent columns of one node, for use as the input of an op or a mixture of experts.
 * Those always write their inputs' gradients. So if the value is behind a stop_gradient, they get a copy of it, and
 * the gradients do not reach the original. */
static struct plan_piece writable_source(struct plan *p, struct plan_value v)
{
    struct plan_piece piece = node_source(p, v);
    return piece.stops ? find_or_add(p, join_of(&piece, 1)) : piece;
}

/* ---- what kinds add ---- */

static size_t task_of_block(const struct plan *p)
{
    const struct block *b = p->block;
    bool has_task = b != NULL && b->task != BLOCK_NONE && !(b->kind->flags & BLOCK_ALL_TASKS);
    return has_task ? b->task : NET_NONE;
}

/* Returns the name of the block that a tensor belongs to. That is usually the block being compiled. But a kind of
 * block with the flag BLOCK_ALL_TASKS compiles its blocks for all tasks at once, so the tensor may belong to another
 * task's. */
static const char *owner_of(const struct plan *p, const char *tensor)
{
    if (p->block == NULL || p->block->kind == NULL) return NULL;
    const struct block *named = p->block->kind->flags & BLOCK_ALL_TASKS ? graph_owner(p->m->graph, tensor) : NULL;
    return named != NULL && named->siblings == p->block->siblings ? named->name : p->block->name;
}

static struct plan_value add_result(struct plan *p, struct plan_node node, const size_t *widths)
{
    node.task = task_of_block(p);
    node.name = plan_text(p, "%s", node.name);
    node.block = owner_of(p, plan_text(p, "%s/", node.name));
    return value_of_piece(p, node_piece(p, node_add(p, node, widths), 0), node.name);
}

struct plan_value plan_items(struct plan *p, const struct block *list, struct net_items items)
{
    const struct plan_value pooled = plan_of(p, list);
    if (p->status != ST_OK) return (struct plan_value){0};
    struct plan_piece piece = pooled.pieces[0];
    piece.width = sequence_columns((struct sequence){items.max_len, pooled.width});
    const struct plan_node part = {.sort = NODE_PART, .name = p->block->name, .in = &piece, .n_in = 1, .items = items};
    return value_of_piece(p, find_or_add(p, part), list->name);
}

struct plan_value plan_stack(struct plan *p, const struct plan_stack *s, struct plan_value in)
{
    size_t n = stack_n_layers(s);
    assert(n > 0);
    p->n_layers += n;
    if (p->status == ST_OK && p->n_layers > p->m->most_tensors) p->status = tensors_too_many(p->err);
    struct plan_piece source = node_source(p, in);
    const struct plan_node node = {.sort = NODE_STACK,
                                   .name = s->name,
                                   .in = &source,
                                   .n_in = 1,
                                   .n_out = 1,
                                   .stack = *s,
                                   .source = in,
                                   .role = s->out == 1 ? UNIT_TOWER : UNIT_BOTTOM};
    return add_result(p, node, &(size_t){stack_width(s, n - 1)});
}

/* Returns a block's value laid out as a mixture of experts needs its experts: in aligned rows that are padded with
 * zeros. A node's whole output is laid out so already; anything else is copied. */
static struct plan_piece expert_source(struct plan *p, struct plan_value v)
{
    struct plan_piece piece = writable_source(p, v);
    if (p->status != ST_OK) return piece;
    if (!piece_is_whole(p, piece)) return find_or_add(p, join_of(&piece, 1));
    node_of(p, piece)->role = UNIT_EXPERT;
    return piece;
}

struct plan_value plan_mix(struct plan *p, const char *name, struct plan_value gate, const struct plan_value *experts,
                           size_t n)
{
    struct plan_piece *in = plan_scratch(p, n + 1, sizeof *in);
    if (in == NULL) return (struct plan_value){0};
    assert(n > 0 && gate.width == n);
    in[0] = writable_source(p, gate);
    for (size_t i = 0; i < n; i++) {
        assert(experts[i].width == experts[0].width);
        in[i + 1] = expert_source(p, experts[i]);
    }
    const struct plan_node node = {.sort = NODE_MIX, .name = name, .in = in, .n_in = n + 1, .n_out = 1};
    return add_result(p, node, &experts[0].width);
}

struct plan_value plan_op(struct plan *p, const struct plan_op *op)
{
    struct plan_piece *in = plan_scratch(p, op->n_in, sizeof *in);
    if (in == NULL) return (struct plan_value){0};
    assert(op->n_out > 0);
    for (size_t i = 0; i < op->n_in; i++) in[i] = writable_source(p, op->in[i]);
    const struct plan_node node = {.sort = NODE_OP,
                                   .name = p->block->name,
                                   .in = in,
                                   .n_in = op->n_in,
                                   .n_out = op->n_out,
                                   .kind = op->kind,
                                   .spec = op->spec,
                                   .text = op->text,
                                   .derives_relu = op->derives_relu};
    return add_result(p, node, op->widths);
}

void plan_op_scratch(struct plan *p, size_t n)
{
    if (n > p->m->net.scratch) p->m->net.scratch = n;
}

struct dropout plan_dropout(struct plan *p, double rate, const char *name, size_t number)
{
    if (rate == 0) return (struct dropout){0};
    p->m->net.dropout = true;
    return dropout_make(rate, name, number);
}

void plan_vectors(struct plan *p, size_t user, size_t item, size_t width)
{
    if (p->status != ST_OK) return;
    p->vectors[SIDE_USER] = p->nodes[p->n_nodes - 1].first_out + user;
    p->vectors[SIDE_ITEM] = p->nodes[p->n_nodes - 1].first_out + item;
    p->m->net.vectors.width = width;
}

/* ---- parameters ---- */

size_t plan_params(struct plan *p, size_t n)
{
    size_t at = p->m->net.n_params;
    p->m->net.n_params = net_round(at + n, NET_PAD_X);
    if (n > 0 && param_zones_are_on()) p->m->net.n_params += RED_ZONE_FLOATS;
    return at;
}

struct op_matrix plan_matrix(struct plan *p, size_t in, size_t out, unsigned flags)
{
    struct op_matrix m = {.index = p->n_matrices, .in = in, .out = out, .ldw = net_round(out, NET_PAD)};
    m.w = plan_params(p, in * m.ldw);
    m.b = flags & MATRIX_BIAS ? plan_params(p, out) : NET_NONE;
    struct net_matrix *kept = ARRAY_PUSH(p->matrices, p->n_matrices, p->max_matrices);
    if (kept != NULL)
        *kept = (struct net_matrix){in,
                                    out,
                                    m.w,
                                    m.ldw,
                                    .per_row = 1,
                                    .trains_in_f32 = (flags & MATRIX_TRAINS_F32) != 0,
                                    .scores_in_f32 = (flags & MATRIX_SCORES_F32) != 0};
    else
        plan_fail_memory(p);
    return m;
}

void plan_matrix_per_row(struct plan *p, const struct op_matrix *m, size_t vectors)
{
    if (p->status == ST_OK) p->matrices[m->index].per_row = vectors;
}

void plan_tensor(struct plan *p, struct model_tensor t, const char *format, ...)
{
    if (p->status == ST_OK && p->n_tensors == p->m->most_tensors) p->status = tensors_too_many(p->err);
    if (p->status != ST_OK) return;
    va_list args;
    va_start(args, format);
    t.name = format_text(p, format, args);
    va_end(args);
    t.block = owner_of(p, t.name);
    struct model_tensor *kept = ARRAY_PUSH(p->tensors, p->n_tensors, p->max_tensors);
    if (kept != NULL)
        *kept = t;
    else
        plan_fail_memory(p);
}

void plan_matrix_tensors(struct plan *p, const struct op_matrix *m, const char *name)
{
    plan_tensor(p, tensor_of_weights(m, 0, m->in, 0, m->out), "%s/w", name);
    if (m->b != NET_NONE) plan_tensor(p, tensor_of_vector(m->b, m->out, 0), "%s/b", name);
}
