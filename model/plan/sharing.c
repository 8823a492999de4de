/* Finds which task each node works for, and where the gradients of several tasks meet: at a computed value that
 * nodes of several tasks read. Gradient surgery (model/train/surgery.h) needs each task's gradient there apart.
 * Fused first layers and mixtures of experts, the usual readers, provide that without a copy. All other cases get a
 * *fork*, a node that copies the value for each task. */
#include "model/blocks/graph.h"
#include "model/plan/compile.h"
#include "model/train/surgery.h"

#define NO_READER (NET_NONE - 1)

static size_t reading_task(const struct plan_node *node, size_t i)
{
    return node->in_task != NULL ? node->in_task[i] : node->task;
}

static void note_reader(size_t *so_far, size_t task)
{
    *so_far = *so_far == NO_READER || *so_far == task ? task : NET_NONE;
}

/* Finds the task that each node works for: that of its block, or else the only task that gives it a gradient. */
void sharing_find_tasks(struct plan *p)
{
    size_t *reader = plan_scratch(p, p->n_nodes, sizeof *reader);
    if (reader == NULL) return;
    for (size_t i = 0; i < p->n_nodes; i++) reader[i] = NO_READER;
    for (size_t k = 0; k < p->m->n_tasks; k++) note_reader(&reader[p->outputs[p->logits[k].output].node], k);
    for (size_t i = p->n_nodes; i-- > 0;) {
        struct plan_node *node = &p->nodes[p->order[i]];
        if (node->sort == NODE_PART) continue;
        if (node->task == NET_NONE && reader[p->order[i]] != NO_READER) node->task = reader[p->order[i]];
        for (size_t j = 0; j < node->n_in; j++)
            if (!node->in[j].stops) note_reader(&reader[p->outputs[node->in[j].output].node], reading_task(node, j));
    }
}

bool sharing_couples_tasks(const struct graph *g)
{
    for (size_t i = 0; i < g->n_blocks; i++)
        if (g->blocks[i]->kind != NULL && (g->blocks[i]->kind->flags & BLOCK_COUPLES_TASKS)) return true;
    return false;
}

/* ---- forks ---- */

/* Statistics of the graph's nodes that read one range of activations, and so pass a gradient back to it. */
struct readers {
    size_t *reads; /* [K] for each task, how often its nodes read the columns */
    size_t n, n_tasks;
    size_t n_stacks, n_mixes; /* how many readers are MLPs, and mixtures of experts at mix_level */
    size_t mix_level;
    bool is_shared; /* one of the reading nodes is shared by several tasks */
};

static void find_readers(const struct plan *p, struct plan_piece piece, struct readers *r)
{
    *r = (struct readers){.reads = r->reads};
    for (size_t k = 0; k < p->m->n_tasks; k++) r->reads[k] = 0;
    for (const struct plan_node *node = p->nodes; node < p->nodes + p->n_nodes; node++)
        for (size_t i = 0; i < node->n_in; i++) {
            if (!pieces_are_equal(node->in[i], piece)) continue;
            size_t task = reading_task(node, i);
            r->n++;
            r->is_shared |= task == NET_NONE;
            r->n_tasks += task != NET_NONE && r->reads[task]++ == 0;
            r->n_stacks += node->sort == NODE_STACK;
            if (node->sort == NODE_MIX && r->n_mixes == 0) r->mix_level = node->level;
            r->n_mixes += node->sort == NODE_MIX && node->level == r->mix_level;
        }
}

/* Whether a value with these readers must be copied for each task (a fork), so that the tasks' gradients can be
 * balanced. Balancing belongs where the tasks' paths separate. If a node that several tasks share reads the value
 * too, they separate later, so there is no fork here. */
static bool needs_fork(const struct readers *r)
{
    bool one_stack_each = r->n_stacks == r->n && r->n_tasks == r->n;
    return r->n_tasks > 1 && !r->is_shared && !one_stack_each && r->n_mixes < r->n;
}

static void add_fork(struct plan *p, struct plan_piece piece, const struct readers *r)
{
    size_t *tasks = plan_take(p, r->n_tasks, sizeof *tasks), n = 0, n_before = p->n_nodes;
    size_t *widths = plan_scratch(p, r->n_tasks, sizeof *widths);
    if (p->status != ST_OK) return;
    for (size_t k = 0; k < p->m->n_tasks; k++) {
        if (r->reads[k] == 0) continue;
        widths[n] = piece.width;
        tasks[n++] = k;
    }
    const struct plan_node node = {.sort = NODE_OP,
                                   .name = node_of(p, piece)->name,
                                   .task = NET_NONE,
                                   .in = &piece,
                                   .n_in = 1,
                                   .n_out = n,
                                   .kind = &op_fork,
                                   .spec = tasks};
    const struct plan_node *fork = node_add(p, node, widths);
    if (fork == NULL) return;
    for (size_t i = 0; i < n_before; i++)
        for (size_t j = 0; j < p->nodes[i].n_in; j++) {
            if (!pieces_are_equal(p->nodes[i].in[j], piece)) continue;
            size_t copy = 0;
            while (tasks[copy] != reading_task(&p->nodes[i], j)) copy++;
            node_reread(p, i, j, node_piece(p, fork, copy));
        }
}

static bool can_meet_at(const struct plan *p, struct plan_piece piece)
{
    const struct plan_node *maker = node_of(p, piece);
    return !piece.stops && p->outputs[piece.output].n_reads > 1 && maker->sort != NODE_PART &&
           maker->task == NET_NONE && maker->kind != &op_fork;
}

void sharing_add_forks(struct plan *p)
{
    struct readers r = {.reads = plan_scratch(p, p->m->n_tasks, sizeof *r.reads)};
    if (r.reads == NULL || sharing_couples_tasks(p->m->graph)) return;
    for (size_t i = 0, n = p->n_nodes; i < n && p->status == ST_OK; i++)
        if (p->nodes[i].sort != NODE_PART)
            for (size_t j = 0; j < p->nodes[i].n_in; j++) {
                struct plan_piece piece = p->nodes[i].in[j];
                if (!can_meet_at(p, piece)) continue;
                find_readers(p, piece, &r);
                if (needs_fork(&r)) add_fork(p, piece, &r);
            }
}

/* ---- meetings in the net ---- */

static bool has_one_unit_for_each_task(const struct net *net, const struct net_block *b)
{
    const struct net_unit *units = &net->units[b->first_unit];
    for (size_t i = 0; i < b->n_units; i++) {
        if (units[i].task == NET_NONE) return false;
        for (size_t j = 0; j < i; j++)
            if (units[j].task == units[i].task) return false;
    }
    return b->n_units > 1;
}

static bool is_mixed_by_several_tasks(const struct net *net, const struct net_expert *e)
{
    size_t first = NET_NONE;
    for (size_t i = 0; i < e->n_seen; i++) {
        size_t task = net->mixes[e->seen[i].mix].task;
        if (first == NET_NONE) first = task;
        if (task != NET_NONE && task != first) return true;
    }
    return false;
}

static bool is_part(const struct net *net, size_t buf)
{
    for (size_t i = 0; i < net->n_parts; i++)
        if (net->parts[i].buf == buf) return true;
    return false;
}

bool sharing_mark_meetings(struct plan *p)
{
    struct net *net = &p->m->net;
    bool any = false;
    if (sharing_couples_tasks(p->m->graph)) return false;
    for (struct net_block *b = net->blocks; b < net->blocks + net->n_blocks; b++) {
        bool reads_features = b->src == NET_X || is_part(net, b->src);
        b->meeting = !reads_features && b->learns.end > 0 && has_one_unit_for_each_task(net, b);
        if (b->meeting) b->learns = (struct range){0, b->in};
        any |= b->meeting;
    }
    for (struct net_level *level = net->levels; level < net->levels + net->n_levels; level++) {
        for (size_t i = 0; i < level->n_experts; i++) {
            struct net_expert *e = &net->experts[level->first_expert + i];
            e->meeting = is_mixed_by_several_tasks(net, e);
            level->meeting |= e->meeting;
        }
        any |= level->meeting;
    }
    for (size_t i = 0; i < net->n_ops; i++) any |= net->ops[i].kind == &op_fork;
    return any;
}
