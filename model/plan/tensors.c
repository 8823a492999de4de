/* The directory of logical tensors: names, shapes and initial values, free of how
 * layers are fused; and the description that a log shows. */
#include "common/base/containers/array.h"
#include "common/base/containers/name_index.h"
#include "model/ensemble.h"
#include "model/plan/compile.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/rng.h"

/* ---- directory ---- */

enum status tensors_too_many(struct error *err)
{
    return error_set(err, ST_DATA, "the settings describe a larger model than the file contains");
}

enum status tensors_add(struct model *m, const char *name, struct model_tensor t,
                        struct error *err)
{
    if (name == NULL) return mem_error(err, "names of tensors", 0);
    if (m->n_tensors == m->most_tensors) return tensors_too_many(err);
    t.name = name;
    TRY(ARRAY_NEED(m->tensors, m->max_tensors, m->n_tensors + 1, "list of tensors", err));
    m->tensors[m->n_tensors++] = t;
    return ST_OK;
}

struct model_tensor tensor_of_weights(const struct op_matrix *m, size_t row, size_t rows, size_t col,
                                      size_t cols)
{
    return (struct model_tensor){.offset = m->w + row * m->ldw + col,
                                 .rows = rows,
                                 .cols = cols,
                                 .stride = m->ldw,
                                 .init = TENSOR_GLOROT,
                                 .fan_in = m->in,
                                 .fan_out = m->out,
                                 .decay = true};
}

struct model_tensor tensor_of_vector(size_t offset, size_t n, double value)
{
    return (struct model_tensor){
        .offset = offset, .rows = 1, .cols = n, .stride = n, .init = TENSOR_CONSTANT, .constant = value};
}

/* The inputs of the bias tower are numbered behind those of the model. */
static const char *input_name(const struct model *m, size_t input)
{
    return input < m->n_inputs ? m->inputs[input].name : m->bias_inputs[input - m->n_inputs].name;
}

static struct model_axis axis_of(struct plan *p, const struct plan_field *f)
{
    return (struct model_axis){.field = plan_text(p, "%s", f->name),
                               .feature = f->input != NET_NONE ? input_name(p->m, f->input) : NULL};
}

struct model_tensor tensor_with_rows_of(struct plan *p, struct model_tensor t, const struct plan_field *f)
{
    t.of_rows = axis_of(p, f);
    return t;
}

struct model_tensor tensor_with_cols_of(struct plan *p, struct model_tensor t, const struct plan_field *f)
{
    t.of_cols = axis_of(p, f);
    return t;
}

/* Glorot and Bengio 2010: uniform within sqrt(6 / (fan_in + fan_out)). The square
 * root is correctly rounded by IEEE 754, so it is the same on every machine. */
static double glorot(const struct model_tensor *t)
{
    return __builtin_sqrt(6.0 / (double)(t->fan_in + t->fan_out));
}

/* Layer i of a stack that has its place in the net. */
struct placed_layer {
    const struct plan_node *node;
    const struct net_layer *l;
    size_t i;
    bool is_last;
    const char *name; /* "tower/click/layer0" */
};

/* The weights of some columns of the layer's input, which begin at `row` of its matrix. */
static struct model_tensor layer_weights(const struct placed_layer *at, size_t row, size_t col, size_t width)
{
    const struct net_layer *l = at->l;
    const struct op_matrix all = {.in = l->in, .out = l->out, .w = l->w, .ldw = l->ldw};
    struct model_tensor t = tensor_of_weights(&all, row, width, 0, l->out);
    enum plan_start start = at->is_last ? at->node->stack.start : START_RANDOM;
    if (start == START_ZERO) {
        t.init = TENSOR_ZERO;
    } else if (start == START_EVEN || start == START_SUM) {
        t.init = TENSOR_CONSTANT;
        t.constant = start == START_SUM ? 1 : glorot(&t);
        t.decay = false; /* these are gains, as in a norm */
    } else if (start == START_IDENTITY || start == START_PROJECTION) {
        t.init = start == START_IDENTITY ? TENSOR_DIAGONAL : TENSOR_PROJECTION;
        t.constant = (double)col;
    } else if (at->node->is_bias && at->i == 0) {
        /* The bias tower starts large, like embeddings of unit size: it must explain an effect
         * sooner than the items' rows do. */
        t.init = TENSOR_UNIFORM;
        t.constant = 1;
    }
    return t;
}

/* Each field has a tensor, so adding or reordering inputs renames nothing. The first that is no
 * feature is plain "w". */
static enum status first_layer_weights(struct plan *p, const struct placed_layer *at)
{
    const struct plan_value source = at->node->source;
    bool has_plain = false;
    for (size_t i = 0; i < source.n_fields; i++) {
        const struct plan_field *f = &source.fields[i];
        bool is_plain = f->input == NET_NONE && !has_plain;
        const char *name = is_plain ? arena_printf(p->m->arena, "%s/w", at->name)
                                    : arena_printf(p->m->arena, "%s/w/%s", at->name, f->name);
        size_t row = at->node->reads_x ? p->m->x_offset[f->input] : f->col;
        TRY(tensors_add(p->m, name, tensor_with_rows_of(p, layer_weights(at, row, f->col, f->width), f), p->err));
        has_plain |= is_plain;
    }
    return p->status;
}

static enum status layer_tensors(struct plan *p, const struct placed_layer *at)
{
    struct model *m = p->m;
    const struct net_layer *l = at->l;
    if (at->i == 0)
        TRY(first_layer_weights(p, at));
    else
        TRY(tensors_add(m, arena_printf(m->arena, "%s/w", at->name), layer_weights(at, 0, 0, l->in), p->err));
    double bias = at->is_last ? at->node->stack.bias : 0;
    TRY(tensors_add(m, arena_printf(m->arena, "%s/b", at->name), tensor_of_vector(l->b, l->out, bias), p->err));
    if (l->norm == NET_NONE) return ST_OK;
    TRY(tensors_add(m, arena_printf(m->arena, "%s/norm/gain", at->name), tensor_of_vector(l->gain, l->out, 1), p->err));
    return tensors_add(m, arena_printf(m->arena, "%s/norm/bias", at->name), tensor_of_vector(l->bias, l->out, 0), p->err);
}

/* The tensors of the bias tower's units, or of all others, in the order of the net. */
static enum status unit_tensors(struct plan *p, bool of_bias_tower)
{
    const struct net *net = &p->m->net;
    size_t *node_of_unit = plan_scratch(p, net->n_units, sizeof *node_of_unit);
    TRY(p->status);
    for (size_t i = 0; i < p->n_nodes; i++)
        if (p->nodes[i].sort == NODE_STACK) node_of_unit[p->nodes[i].unit] = i;
    for (size_t i = 0; i < net->n_units; i++) {
        const struct net_unit *u = &net->units[i];
        const struct plan_node *node = &p->nodes[node_of_unit[i]];
        for (size_t j = 0; j < u->n_layers && node->is_bias == of_bias_tower; j++) {
            const struct placed_layer at = {node, &net->layers[u->first + j], j, j + 1 == u->n_layers,
                                            plan_text(p, "%s/layer%zu", u->name, j)};
            size_t first = p->m->n_tensors;
            TRY(layer_tensors(p, &at));
            for (; first < p->m->n_tensors; first++) p->m->tensors[first].block = node->block;
        }
    }
    return p->status;
}

/* Weights of a direct input that is no id, a column per task. */
static enum status direct_tensors(struct model *m, size_t input, struct error *err)
{
    const struct model_input *in = &m->inputs[input];
    const struct net_direct *d = &m->net.direct;
    const char *feature = in->name + (strncmp(in->name, "wide/", 5) == 0 ? 5 : 0);
    for (size_t k = 0; k < m->n_ranking && in->kind != INPUT_ID; k++) {
        struct model_tensor t = {.offset = d->w + m->direct_row[input] * d->ld + k,
                                 .rows = in->width,
                                 .cols = 1,
                                 .stride = d->ld,
                                 .init = TENSOR_ZERO,
                                 .decay = true};
        const char *name =
            arena_printf(m->arena, "wide/%s/w/%s", m->tasks[k].name, feature);
        TRY(tensors_add(m, name, t, err));
    }
    return ST_OK;
}

/* Log variances of balance uncertainty start at 0: each loss with factor 1 (1/2: mse). */
static enum status balance_tensors(struct model *m, struct error *err)
{
    for (size_t k = 0; k < m->n_tasks && m->net.log_variance != NET_NONE; k++) {
        struct model_tensor t = {.offset = m->net.log_variance + k,
                                 .rows = 1,
                                 .cols = 1,
                                 .stride = 1,
                                 .init = TENSOR_ZERO};
        const char *name =
            arena_printf(m->arena, "balance/%s/log_variance", m->tasks[k].name);
        TRY(tensors_add(m, name, t, err));
    }
    return ST_OK;
}

/* Fields may have slashes in their names, so a block can join different ones into one name: a cross
 * layer's pairs (a, a/a) and (a/a, a). The later tensor gets a number, as in w/a/a/a.2. Between two
 * blocks the names are the user's choice, and a hot start could not tell which block is meant. */
static enum status claim_name(struct model *m, size_t tensor, struct name_index *names, struct error *err)
{
    struct model_tensor *t = &m->tensors[tensor];
    const char *wanted = t->name;
    size_t other;
    for (size_t number = 2; (other = name_index_find(names, t->name)) != SIZE_MAX; number++) {
        const char *block = m->tensors[other].block;
        if (block == NULL || t->block == NULL || strcmp(block, t->block) != 0) {
            error_set(err, ST_USAGE, "model.blocks: two blocks have a tensor with the name %s", t->name);
            return error_hint(err, ST_USAGE, "give one of them another name or prefix");
        }
        t->name = arena_printf(m->arena, "%s.%zu", wanted, number);
        if (t->name == NULL) return mem_error(err, "names of tensors", 0);
    }
    return name_index_add(names, t->name, tensor, err);
}

static enum status make_names_differ(struct model *m, struct error *err)
{
    struct name_index names = {0};
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < m->n_tensors; i++) st = claim_name(m, i, &names, err);
    name_index_close(&names);
    return st;
}

enum status tensors_build(struct plan *p)
{
    struct model *m = p->m;
    TRY(unit_tensors(p, false));
    for (size_t i = 0; i < p->n_tensors; i++) TRY(tensors_add(m, p->tensors[i].name, p->tensors[i], p->err));
    for (size_t i = 0; i < m->n_direct; i++) TRY(direct_tensors(m, m->direct[i], p->err));
    TRY(unit_tensors(p, true));
    TRY(balance_tensors(m, p->err));
    return make_names_differ(m, p->err);
}

const struct model_tensor *model_tensors(const struct model *m, size_t *n)
{
    *n = m->ensemble != NULL ? m->ensemble->n_tensors : m->n_tensors;
    return m->ensemble != NULL ? m->ensemble->tensors : m->tensors;
}

/* ---- values ---- */

static void init_uniform(const struct model_tensor *t, double bound, uint64_t seed,
                         float *params)
{
    const bool is_shared = t->init == TENSOR_PROJECTION;
    const size_t first = is_shared ? (size_t)t->constant * t->cols : 0;
    struct rng r = rng_named(seed, RNG_TENSOR_INIT, is_shared ? "projection" : t->name);
    for (size_t i = 0; i < t->rows; i++)
        for (size_t j = 0; j < t->cols; j++)
            params[t->offset + i * t->stride + j] =
                (float)((2 * rng_uniform(&r, first + i * t->cols + j, 0) - 1) * bound);
}

void model_init_params(const struct model *m, uint64_t seed, float *params)
{
    size_t n;
    memset(params, 0, model_n_params(m) * sizeof *params);
    for (const struct model_tensor *t = model_tensors(m, &n); n > 0; n--, t++) {
        if (t->init == TENSOR_GLOROT || t->init == TENSOR_PROJECTION) init_uniform(t, glorot(t), seed, params);
        if (t->init == TENSOR_UNIFORM) init_uniform(t, t->constant, seed, params);
        for (size_t j = 0; j < t->rows * t->cols && t->init == TENSOR_CONSTANT; j++)
            params[t->offset + j / t->cols * t->stride + j % t->cols] =
                (float)t->constant;
        for (size_t i = 0; i < t->rows && t->init == TENSOR_DIAGONAL; i++) {
            size_t col = i + (size_t)t->constant;
            if (col < t->cols) params[t->offset + i * t->stride + col] = 1;
        }
    }
}

void model_decay_mask(const struct model *m, uint8_t *mask)
{
    size_t n;
    memset(mask, 0, model_n_params(m));
    for (const struct model_tensor *t = model_tensors(m, &n); n > 0; n--, t++) {
        for (size_t r = 0; r < t->rows && t->decay; r++)
            memset(mask + t->offset + r * t->stride, 1, t->cols);
    }
}

/* ---- description ---- */

static void print_shape(FILE *f, const struct net *net, const struct net_unit *u)
{
    fprintf(f, " [%zu", net->layers[u->first].in);
    for (size_t i = 0; i < u->n_layers; i++)
        fprintf(f, " %zu", net->layers[u->first + i].out);
    fputc(']', f);
    const struct net_layer *l = &net->layers[u->first];
    if (l->norm != NET_NONE) fputs(" layer norm", f);
    if (l->dropout.below > 0) fprintf(f, " dropout %g", (double)l->dropout.rate);
}

static bool same_shape(const struct net *net, const struct net_unit *a,
                       const struct net_unit *b)
{
    if (a->n_layers != b->n_layers) return false;
    if (net->layers[a->first].in != net->layers[b->first].in) return false;
    for (size_t i = 0; i < a->n_layers; i++)
        if (net->layers[a->first + i].out != net->layers[b->first + i].out) return false;
    return true;
}

static bool ends_with_number(const char *name)
{
    const char *last = strrchr(name, '/');
    return last != NULL && last[1 + strspn(last + 1, "0123456789")] == '\0';
}

/* Experts of one group follow one another: "expert level0 shared x8 [592 64]". */
static size_t print_unit(FILE *f, const struct net *net, size_t i)
{
    const struct net_unit *u = &net->units[i];
    size_t stem = strlen(u->name), n = 1;
    bool is_numbered = u->role == UNIT_EXPERT && ends_with_number(u->name);
    if (is_numbered) {
        while (u->name[stem - 1] != '/') stem--;
        while (i + n < net->n_units && net->units[i + n].role == UNIT_EXPERT &&
               strncmp(net->units[i + n].name, u->name, stem) == 0 &&
               strchr(net->units[i + n].name + stem, '/') == NULL &&
               same_shape(net, u, &net->units[i + n])) {
            n++;
        }
        stem--;
    }
    for (size_t c = 0; c < stem; c++) fputc(u->name[c] == '/' ? ' ' : u->name[c], f);
    if (is_numbered) fprintf(f, " x%zu", n);
    print_shape(f, net, u);
    fputc('\n', f);
    return n;
}

/* "attention watched to video_id [64 36 1]" */
static void print_attention(FILE *f, const struct model *m, const struct net_attention *a)
{
    fprintf(f, "attention %s to %s [%zu", m->inputs[a->input].name, a->target, a->mlp.layers[0].in);
    for (size_t i = 0; i < a->mlp.n_layers; i++) fprintf(f, " %zu", a->mlp.layers[i].out);
    fputs("]\n", f);
}

static size_t count_params(const struct model *m)
{
    size_t n, sum = 0;
    for (const struct model_tensor *t = model_tensors(m, &n); n > 0; n--, t++) sum += t->rows * t->cols;
    return sum;
}

static size_t input_width(const struct model *m)
{
    size_t sum = 0;
    for (size_t i = 0; i < m->n_inputs; i++) sum += m->inputs[i].direct || m->inputs[i].own_feature ? 0 : m->inputs[i].width;
    return sum;
}

enum status model_describe(const struct model *m, char **out, struct error *err)
{
    char *text = NULL;
    size_t size = 0;
    *out = NULL;
    FILE *f = open_memstream(&text, &size);
    if (f == NULL) return mem_error(err, "description of the model", 0);
    for (size_t i = 0; i < m->net.n_units;) i += print_unit(f, &m->net, i);
    for (size_t i = 0; i < m->net.n_ops; i++)
        if (m->net.ops[i].text != NULL) fprintf(f, "%s\n", m->net.ops[i].text);
    for (size_t i = 0; i < m->net.n_attentions; i++) print_attention(f, m, &m->net.attentions[i]);
    if (m->ensemble != NULL) fprintf(f, "ensemble of %zu such models with different seeds\n", m->ensemble->n);
    fprintf(f, "inputs %zu, total input width %zu, tasks %zu, dense parameters %zu", m->n_inputs,
            input_width(m), m->n_tasks, count_params(m));
    if (fclose(f) == 0) *out = mem_strdup(text);
    free(text);
    return *out != NULL ? ST_OK : mem_error(err, "description of the model", size);
}

/* ---- products ---- */

static void put_product(struct model_product p, struct model_product *out, size_t max,
                        size_t *n)
{
    if (*n < max) out[(*n)++] = p;
}

static size_t member_products(const struct model *m, struct model_product *out, size_t max)
{
    const struct net *net = &m->net;
    size_t n = 0;
    for (const struct net_block *b = net->blocks; b < net->blocks + net->n_blocks; b++) {
        struct model_product fused = {.in = b->in};
        for (size_t i = 0; i < b->n_units; i++) fused.out += net->layers[net->units[b->first_unit + i].first].out;
        if (fused.in > 0) put_product(fused, out, max, &n);
    }
    for (const struct net_unit *u = net->units; u < net->units + net->n_units; u++)
        for (size_t i = u->first + 1; i < u->first + u->n_layers; i++)
            put_product((struct model_product){.in = net->layers[i].in, .out = net->layers[i].out}, out, max, &n);
    for (size_t i = 0; i < net->n_matrices; i++)
        for (size_t j = 0; j < net->matrices[i].per_row; j++)
            put_product((struct model_product){.in = net->matrices[i].in, .out = net->matrices[i].out}, out, max, &n);
    for (size_t i = 0; i < net->n_attentions; i++) {
        const struct net_attention *a = &net->attentions[i];
        for (const struct net_layer *l = a->mlp.layers; l < a->mlp.layers + a->mlp.n_layers; l++)
            put_product((struct model_product){l->in, l->out, &m->inputs[a->input]}, out, max, &n);
    }
    return n;
}

size_t model_products(const struct model *m, struct model_product *out, size_t max)
{
    size_t n = member_products(m, out, max);
    for (size_t i = 1; i < model_n_members(m); i++) n += member_products(m->ensemble->members[i], out + n, max - n);
    return n;
}
