/* The compiler from a graph of blocks to a net, as its own files see it. Its passes, in order:
 *
 *   values.c, nodes.c   the kinds' plan functions add nodes, each of which reads runs of columns
 *   outputs.c           the tasks' logits, and the bias tower
 *   sharing.c           which task each node works for, and where tasks meet
 *   schedule.c          the level of each node, and the list of features that gets layer 1
 *   layout.c            fused blocks, buffers and the parameters of stacks
 *   flow.c              who overwrites a gradient and who adds; what each buffer depends on
 *   tensors.c           the names and the initial values of the parameters
 *
 * The net follows from the graph and the inputs alone, so it is the same on every rank. */
#ifndef MTPS_MODEL_PLAN_COMPILE_H
#define MTPS_MODEL_PLAN_COMPILE_H

#include "model/plan/plan.h"

/* Compiles m->graph: fills m->net, m->tensors and the list of the first layer's inputs. */
enum status compile_model(struct model *m, struct error *err) MUST_USE;
/* Compiles one side of the graph's retrieval task into m, a model without tasks (retrieval/sides.h). */
enum status compile_side(struct model *m, enum model_side side, struct error *err) MUST_USE;

/* A *piece* of a value: columns [col, col + width) of a feature or of a node's output. */
struct plan_piece {
    /* The index of the feature that has these columns, or NET_NONE if they are a node's output. The inputs of dense
     * layers and ops are always of the second kind. */
    size_t input;
    size_t output; /* an index into plan.outputs */
    size_t col, width;
    bool stops; /* no gradient goes back through these columns */
};

struct plan_output {
    size_t node, width;
    struct range learns; /* the columns for which the producing node needs a gradient */
    size_t n_reads;
    struct net_head at; /* the output's buffer and column, once layout.c has placed it */
};

enum node_sort { NODE_PART, NODE_STACK, NODE_MIX, NODE_OP };

struct plan_node {
    enum node_sort sort;
    const char *name;
    const char *block; /* the name of the node's block, as in struct model_tensor */
    size_t task;       /* the node's task; NET_NONE if it works for several */
    /* The node's inputs. A NODE_PART gathers features, and a NODE_MIX reads its gate and then its experts. */
    struct plan_piece *in;
    size_t n_in;
    const size_t *in_task; /* [n_in] the task for which each input is read; NULL: `task` for all */
    size_t first_out, n_out;
    size_t level;
    bool is_bias; /* the node belongs to the bias tower */

    struct net_items items; /* which items of a list a NODE_PART gathers */

    /* The members for a stack of dense layers. */
    struct plan_stack stack;
    struct plan_value source; /* the dense layers' input; its fields give the first layer's tensors their names */
    enum unit_role role;
    /* The node's first dense layer is computed as a part of the model's layer 1, the fused product that reads the
     * features (NET_X). */
    bool reads_x;
    bool is_logit; /* the node's output is, unchanged, the logit of task `logit` */
    size_t logit;
    size_t unit; /* the node's index in net.units; NET_NONE until it is placed */

    /* The members for a node that is an op: one operation, such as a product, with code of its own. */
    const struct op_kind *kind;
    const void *spec;
    const char *text;
    bool derives_relu;
};

struct plan {
    struct model *m;
    struct error *err;
    enum status status;        /* the first failure */
    struct arena scratch;      /* lives until the net is complete */
    const struct block *block; /* the block that is being planned, or NULL */
    struct plan_value *values; /* [graph.n_blocks] the columns that make up each block's output */
    struct plan_node *nodes;
    struct plan_output *outputs;
    struct model_tensor *tensors; /* the ops' tensors */
    struct net_matrix *matrices;
    size_t n_nodes, n_outputs, n_tensors, n_matrices;
    size_t max_nodes, max_outputs, max_tensors, max_matrices;
    size_t n_layers;
    size_t n_early_nodes;      /* so many of the first nodes pool lists by attention, before the first layer (net.h) */
    size_t *order;             /* [n_nodes] the nodes, each after those that it reads */
    struct plan_piece *logits; /* [K] */
    /* [n_tasks] whether the term from each task's own embeddings is already in its logit. The array may be NULL. */
    bool *has_own_term;
    /* [n_tasks] the index in `outputs` of the bias tower's output for each task. NULL without a bias tower. */
    size_t *bias_outputs;
    size_t vectors[N_SIDES]; /* the user's and the item's vector in `outputs`, if net.vectors.width is not 0 */
    struct plan_retrieval {
        struct plan_piece vector, item_bias, popularity;
    } * retrieval; /* [net.n_retrieval] each retrieval task's item vector, item bias and predicted popularity */
};

static inline struct plan_node *node_of(const struct plan *p, struct plan_piece piece)
{
    return &p->nodes[p->outputs[piece.output].node];
}

static inline bool piece_is_whole(const struct plan *p, struct plan_piece piece)
{
    return piece.col == 0 && piece.width == p->outputs[piece.output].width;
}

static inline bool pieces_are_equal(struct plan_piece a, struct plan_piece b)
{
    return a.input == b.input && a.output == b.output && a.col == b.col && a.width == b.width && a.stops == b.stops;
}

static inline size_t stack_n_layers(const struct plan_stack *s)
{
    return s->hidden.layers.n + (s->out > 0);
}

static inline size_t stack_width(const struct plan_stack *s, size_t layer)
{
    return layer < s->hidden.layers.n ? s->hidden.layers.v[layer] : s->out;
}

/* ---- nodes.c ---- */

void plan_fail_memory(struct plan *p);
/* Allocates like plan_take(), but the memory lives only as long as the plan. */
void *plan_scratch(struct plan *p, size_t n, size_t size) MUST_USE;
/* Adds a node that reads a copy of node.in, and has outputs of these widths. It gives NULL after a
 * failure, and otherwise a pointer that holds until the next node is added. */
struct plan_node *node_add(struct plan *p, struct plan_node node, const size_t *widths);
/* Returns all columns of output i of a node, or no columns after a failure. */
struct plan_piece node_piece(const struct plan *p, const struct plan_node *node, size_t i);
/* Replaces input i of a node by the columns in `piece`. */
void node_reread(struct plan *p, size_t node, size_t i, struct plan_piece piece);
/* Adds a node that copies n runs of columns side by side, and returns its output. */
struct plan_piece node_join(struct plan *p, struct plan_piece *pieces, size_t n);
/* Returns a block's value as consecutive columns that a node can read. If the value is not in that form yet, a node
 * is added that gathers or copies its columns. */
struct plan_piece node_source(struct plan *p, struct plan_value v);

/* ---- values.c ---- */

/* Wraps one run of columns as a block's value, with a single field of this name. */
struct plan_value value_of_piece(struct plan *p, struct plan_piece piece, const char *name);

/* ---- own_term.c ---- */

/* Returns the term that a task's own embeddings add to its logit, or an empty value if it has none. Later calls
 * return an empty value too, so the term is added only once. */
struct plan_value own_term_take(struct plan *p, size_t task);

/* ---- the passes ---- */

void outputs_add_logits(struct plan *p);
void outputs_add_retrieval(struct plan *p);
void outputs_add_side(struct plan *p, enum model_side side);
void outputs_add_bias_tower(struct plan *p);

void sharing_find_tasks(struct plan *p);
/* Keeps the tasks' gradients apart, so that they can be balanced. Where several tasks read one value, it adds a
 * *fork*: a node that copies the value for each task, so that each copy gets one task's gradient. No fork is needed
 * if the readers are first layers that are fused into one matrix, or the mixtures of experts of one level, since
 * these keep the gradients apart themselves. */
void sharing_add_forks(struct plan *p);
/* Sets the flag `meeting` on the parts of the net at which the gradients of several tasks flow together, such as
 * experts that the gates of several tasks mix. Returns whether there is any. */
bool sharing_mark_meetings(struct plan *p);
/* Whether the model has a block through which one task's loss trains another task's blocks (BLOCK_COUPLES_TASKS).
 * The gradient in a task's blocks is then not that task's alone. */
bool sharing_couples_tasks(const struct graph *g);

void schedule_levels(struct plan *p);
void schedule_layer1(struct plan *p);

void layout_net(struct plan *p);

void flow_gradients(struct plan *p);
void flow_dependencies(struct plan *p);

enum status tensors_build(struct plan *p) MUST_USE;
/* The error for a model that has more than most_tensors. */
enum status tensors_too_many(struct error *err);
/* Adds a tensor to the model. A NULL name means out of memory, as from arena_printf(). */
enum status tensors_add(struct model *m, const char *name, struct model_tensor t, struct error *err) MUST_USE;

#endif
