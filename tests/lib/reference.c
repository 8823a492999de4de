/* The forward pass once more, with plain loops in double, from the equations and
 * the logical tensors by name: it knows nothing of blocks, buffers or padding. */
#include <math.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/name_index.h"
#include "model/blocks/graph.h"
#include "model/layers/gather.h"
#include "model/layers/layers.h"
#include "model/ensemble.h"
#include "model/layers/norm.h"
#include "tests/lib/reference.h"

enum { NAME = 512, MOST_LAYERS = 16 };

struct ref {
    const struct model *m;
    const float *params;
    const double *x;  /* [D] of this row, after the cross layers */
    const double *x0; /* before them */
    size_t width;        /* of the widest layer */
    const struct name_index *tensors; /* their places in m->tensors */
    const uint64_t *key; /* of this row's dropout; NULL: none */
    const size_t *col;   /* [n_inputs + 1] where each input begins in x, and D */
    const bool *is_item; /* [n_inputs] it is on the item's side of two_tower */
    bool of_item;        /* the layers at hand are on that side */
};

/* printf of %s and %zu. Names are made for every row and layer, and printf would take most
 * of the time of a test (a library that extends it, as Fortran's does, makes it slow). */
static void PRINTF_LIKE(2, 3) print_name(char out[NAME], const char *format, ...)
{
    char *const end = out + NAME - 1;
    va_list args;
    va_start(args, format);
    for (const char *f = format; *f != '\0' && out < end; f++) {
        char digits[24], *word = digits + sizeof digits - 1;
        *word = '\0';
        if (f[0] != '%') {
            *--word = *f;
        } else if (*++f == 's') {
            word = va_arg(args, char *);
        } else {
            f++; /* zu */
            size_t n = va_arg(args, size_t);
            do *--word = (char)('0' + n % 10);
            while ((n /= 10) > 0);
        }
        while (*word != '\0' && out < end) *out++ = *word++;
    }
    va_end(args);
    *out = '\0';
}

/* Memory of a test's reference: running out of it ends the test. */
static double *take(size_t n)
{
    double *p = mem_zeroed(n, sizeof *p);
    if (p == NULL) abort();
    return p;
}

static const struct model_tensor *find(const struct ref *r, const char *name)
{
    size_t at = name_index_find(r->tensors, name);
    return at == SIZE_MAX ? NULL : &r->m->tensors[at];
}

/* out[t->cols] += in[t->rows] . tensor */
static void multiply(const struct ref *r, const struct model_tensor *t, const double *in,
                     double *out)
{
    for (size_t j = 0; j < t->cols; j++)
        for (size_t i = 0; i < t->rows; i++)
            out[j] += in[i] * (double)r->params[t->offset + i * t->stride + j];
}

/* One layer of a unit: in -> out; gives the number of outputs. Where in is x,
 * weights are one tensor per feature. */
static size_t layer(const struct ref *r, const char *unit, size_t index, const double *in,
                    double *out)
{
    char name[NAME];
    memset(out, 0, r->width * sizeof *out);
    bool of_x = in == r->x;
    for (size_t f = 0; f < r->m->n_inputs && of_x; f++) {
        if (r->m->inputs[f].direct || r->is_item[f] != r->of_item) continue;
        print_name(name, "%s/layer%zu/w/%s", unit, index,
                 r->m->inputs[f].name);
        const struct model_tensor *t = find(r, name);
        multiply(r, t, in + r->col[f], out);
    }
    if (!of_x) {
        print_name(name, "%s/layer%zu/w", unit, index);
        multiply(r, find(r, name), in, out);
    }
    print_name(name, "%s/layer%zu/b", unit, index);
    const struct model_tensor *b = find(r, name);
    for (size_t j = 0; j < b->cols; j++) out[j] += (double)r->params[b->offset + j];
    return b->cols;
}

/* out[n] = gain (out - mean) / sqrt(variance + eps) + bias */
static void norm(const struct ref *r, const char *unit, size_t index, size_t n,
                 double *out)
{
    char name[NAME];
    double mean = 0, variance = 0;
    print_name(name, "%s/layer%zu/norm/gain", unit, index);
    const float *gain = r->params + find(r, name)->offset;
    print_name(name, "%s/layer%zu/norm/bias", unit, index);
    const float *bias = r->params + find(r, name)->offset;
    for (size_t j = 0; j < n; j++) mean += out[j] / (double)n;
    for (size_t j = 0; j < n; j++)
        variance += (out[j] - mean) * (out[j] - mean) / (double)n;
    for (size_t j = 0; j < n; j++)
        out[j] = (double)gain[j] * (out[j] - mean) / sqrt(variance + (double)NORM_EPS) +
                 (double)bias[j];
}

static void drop(const struct ref *r, const char *unit, size_t index, double rate,
                 size_t n, double *out)
{
    if (rate == 0 || r->key == NULL) return;
    struct dropout d = dropout_make(rate, unit, index);
    for (size_t j = 0; j < n; j++)
        out[j] = dropout_keeps(&d, *r->key, j) ? out[j] / (1 - rate) : 0;
}

/* Layers 0 .. hidden-1 activated, then `linear` more without. */
static size_t stack(const struct ref *r, const char *unit, const struct mlp_cfg *mlp,
                    bool linear, const double *in, double *out)
{
    double *t[2] = {take(r->width), take(r->width)};
    const double *from = in;
    size_t n = 0;
    for (size_t i = 0; i < mlp->layers.n + linear; i++) {
        double *to = t[i % 2];
        n = layer(r, unit, i, from, to);
        if (i < mlp->layers.n && mlp->norm == NORM_LAYER) norm(r, unit, i, n, to);
        for (size_t j = 0; j < n && i < mlp->layers.n; j++)
            to[j] = layers_activation_reference(mlp->activation, to[j]);
        if (i < mlp->layers.n) drop(r, unit, i, mlp->dropout, n, to);
        from = to;
    }
    memcpy(out, from, n * sizeof *out);
    mem_free(t[0]);
    mem_free(t[1]);
    return n;
}

/* ---- architectures ---- */

struct experts {
    size_t n, width;
    double *f; /* [n, width] */
};

/* Appends experts GROUP/0 .. GROUP/n-1 of a level, all reading `in`. */
static void add_experts(const struct ref *r, size_t level, const char *group, size_t n,
                        const double *in, struct experts *e)
{
    char name[NAME];
    for (size_t i = 0; i < n; i++) {
        print_name(name, "expert/level%zu/%s/%zu", level, group, i);
        stack(r, name, &r->m->cfg.experts, false, in, e->f + e->n++ * e->width);
    }
}

/* out = sum of softmax(gate(in))_i * f_i */
static void mixture(const struct ref *r, size_t level, const char *who,
                    const struct mlp_cfg *gate, const double *in, const struct experts *e,
                    double *out)
{
    char name[NAME];
    double *g = take(r->width), sum = 0, most;
    print_name(name, "gate/level%zu/%s", level, who);
    stack(r, name, gate, true, in, g);
    most = g[0];
    for (size_t i = 1; i < e->n; i++) most = g[i] > most ? g[i] : most;
    for (size_t i = 0; i < e->n; i++) sum += g[i] = exp(g[i] - most);
    memset(out, 0, e->width * sizeof *out);
    for (size_t i = 0; i < e->n; i++)
        for (size_t j = 0; j < e->width; j++)
            out[j] += g[i] / sum * e->f[i * e->width + j];
    mem_free(g);
}

static double tower(const struct ref *r, size_t k, const double *in)
{
    char name[NAME];
    double *t = take(r->width), z;
    print_name(name, "tower/%s", r->m->tasks[k].name);
    stack(r, name, &r->m->tasks[k].tower, true, in, t);
    z = t[0];
    mem_free(t);
    return z;
}

static struct experts no_experts(const struct ref *r)
{
    const struct sizes_cfg *s = &r->m->cfg.experts.layers;
    size_t width = s->v[s->n - 1];
    return (struct experts){0, width, take(r->m->net.n_experts * width)};
}

static void mmoe(const struct ref *r, bool one_gate, double *z)
{
    struct experts e = no_experts(r);
    double *mix = take(e.width);
    add_experts(r, 0, "shared", r->m->cfg.expert_count, r->x, &e);
    for (size_t k = 0; k < r->m->n_tasks; k++) {
        const struct model_task *t = &r->m->tasks[k];
        mixture(r, 0, one_gate ? "shared" : t->name,
                one_gate ? &r->m->cfg.gates : &t->gate, r->x, &e, mix);
        z[k] = tower(r, k, mix);
    }
    mem_free(mix);
    mem_free(e.f);
}

/* PLE: path[k] is g_k of the level before, path[K] its shared output. */
static void ple_level(const struct ref *r, size_t level, bool last,
                      const double *const *in, double *const *out)
{
    const struct model *m = r->m;
    size_t K = m->n_tasks;
    for (size_t k = 0; k < K; k++) {
        struct experts e = no_experts(r);
        add_experts(r, level, m->tasks[k].name, m->tasks[k].own, in[k], &e);
        add_experts(r, level, "shared", m->cfg.expert_shared, in[K], &e);
        mixture(r, level, m->tasks[k].name, &m->tasks[k].gate, in[k], &e, out[k]);
        mem_free(e.f);
    }
    if (last || m->cfg.expert_shared == 0) return;
    struct experts all = no_experts(r);
    for (size_t k = 0; k < K; k++)
        add_experts(r, level, m->tasks[k].name, m->tasks[k].own, in[k], &all);
    add_experts(r, level, "shared", m->cfg.expert_shared, in[K], &all);
    mixture(r, level, "shared", &m->cfg.gates, in[K], &all, out[K]);
    mem_free(all.f);
}

static void ple(const struct ref *r, size_t n_levels, double *z)
{
    size_t K = r->m->n_tasks;
    const double **in = mem_array(K + 1, sizeof *in);
    double **out = mem_array(K + 1, sizeof *out);
    double *memory = take(2 * (K + 1) * r->width);
    if (in == NULL || out == NULL) abort();
    for (size_t k = 0; k <= K; k++) in[k] = r->x;
    for (size_t i = 0; i < n_levels; i++) {
        for (size_t k = 0; k <= K; k++)
            out[k] = memory + ((i % 2) * (K + 1) + k) * r->width;
        ple_level(r, i, i + 1 == n_levels, in, out);
        for (size_t k = 0; k <= K; k++) in[k] = out[k];
    }
    for (size_t k = 0; k < K; k++) z[k] = tower(r, k, in[k]);
    mem_free(memory);
    mem_free(out);
    mem_free(in);
}

static void share_bottom(const struct ref *r, double *z)
{
    double *s = take(r->width);
    bool none = r->m->cfg.bottom.layers.n == 0;
    if (!none) stack(r, "bottom", &r->m->cfg.bottom, false, r->x, s);
    for (size_t k = 0; k < r->m->n_tasks; k++) z[k] = tower(r, k, none ? r->x : s);
    mem_free(s);
}

static void separate(const struct ref *r, const char *prefix, const struct mlp_cfg *mlp,
                     double *z)
{
    char name[NAME];
    double *t = take(r->width);
    for (size_t k = 0; k < r->m->n_tasks; k++) {
        print_name(name, "%s/%s", prefix, r->m->tasks[k].name);
        stack(r, name, mlp, true, r->x, t);
        z[k] = t[0];
    }
    mem_free(t);
}

/* The vectors of all tasks on one side. */
static void side(const struct ref *r, const char *name,
                 const struct mlp_cfg *mlp, double *vectors)
{
    char unit[NAME];
    struct mlp_cfg hidden = *mlp, none = {0};
    size_t width = hidden.layers.v[--hidden.layers.n];
    const double *x = r->x;
    double *h = take(r->width), *v = take(r->width);
    if (hidden.layers.n > 0) stack(r, name, &hidden, false, x, h);
    for (size_t k = 0; k < r->m->n_tasks; k++) {
        print_name(unit, "%s/%s", name, r->m->tasks[k].name);
        stack(r, unit, &none, true, hidden.layers.n > 0 ? h : x, v);
        memcpy(vectors + k * width, v, width * sizeof *v);
    }
    mem_free(v);
    mem_free(h);
}

static double dot(size_t n, const double *a, const double *b)
{
    double sum = 0;
    for (size_t i = 0; i < n; i++) sum += a[i] * b[i];
    return sum;
}

static void two_tower(const struct ref *r, double *z)
{
    char name[NAME];
    size_t width = model_vectors(r->m).width, n = r->m->n_tasks * width;
    double *user = take(n), *item = take(n);
    struct ref of_item = *r;
    of_item.of_item = true;
    side(r, "user", &r->m->cfg.user.mlp, user);
    side(&of_item, "item", &r->m->cfg.item.mlp, item);
    for (size_t k = 0; k < r->m->n_tasks; k++) {
        const double *u = user + k * width, *v = item + k * width, epsilon = (double)1e-12f;
        print_name(name, "match/%s/b", r->m->tasks[k].name);
        z[k] = dot(width, u, v) / sqrt((dot(width, u, u) + epsilon) * (dot(width, v, v) + epsilon)) /
                   r->m->cfg.temperature +
               (double)r->params[find(r, name)->offset];
    }
    mem_free(user);
    mem_free(item);
}

/* out[j] += element j of the vector of input f: a row of its table, or numbers and
 * levels times their vectors. */
static void field_vector(const struct ref *r, size_t f, double *out)
{
    char name[NAME];
    const struct model_input *in = &r->m->inputs[f];
    const double *x = r->x0 + r->col[f];
    print_name(name, "vector/%s", in->name);
    if (in->kind != INPUT_ID)
        multiply(r, find(r, name), x, out);
    else
        for (size_t j = 0; j < in->width; j++) out[j] += x[j];
}

/* z_k += sum over pairs of fields a < b of sum_j h_kj v_aj v_bj: the definition, pair by
 * pair. h of one task is 1. */
static void pairs(const struct ref *r, double *z)
{
    char name[NAME];
    const struct model *m = r->m;
    size_t d = m->graph->default_dim;
    for (size_t f = 0; f < m->n_inputs; f++)
        if (!m->inputs[f].direct && m->inputs[f].kind == INPUT_ID) d = m->inputs[f].width;
    double *v = take(m->n_inputs * d);
    for (size_t f = 0; f < m->n_inputs; f++)
        if (!m->inputs[f].direct) field_vector(r, f, v + f * d);
    for (size_t k = 0; k < m->n_tasks; k++) {
        print_name(name, "fm/%s/w", m->tasks[k].name);
        const struct model_tensor *h = m->n_tasks > 1 ? find(r, name) : NULL;
        for (size_t a = 0; a < m->n_inputs; a++)
            for (size_t b = a + 1; b < m->n_inputs; b++)
                for (size_t j = 0; j < d; j++)
                    z[k] += (h ? (double)r->params[h->offset + j * h->stride] : 1) *
                            v[a * d + j] * v[b * d + j];
    }
    mem_free(v);
}

static void fm(const struct ref *r, double *z)
{
    char name[NAME];
    for (size_t k = 0; k < r->m->n_tasks; k++) {
        print_name(name, "fm/%s/b", r->m->tasks[k].name);
        z[k] = (double)r->params[find(r, name)->offset];
    }
    pairs(r, z);
}

/* p / (1 - p) as it is written, good for logits that are not large. */
static void esmm(const struct ref *r, double *z)
{
    const struct sizes_cfg *steps = &r->m->cfg.steps;
    double p = 1;
    share_bottom(r, z);
    for (size_t i = 0; i < steps->n; i++) {
        p /= 1 + exp(-z[steps->v[i]]);
        z[steps->v[i]] = log(p / (1 - p));
    }
}

/* g, the tower's output, becomes its mixture with what the step before hands on. */
static void transfer(const struct ref *r, const char *task, const double *before, double *g)
{
    static const char *const parts[] = {"value", "query", "key"};
    char name[NAME];
    print_name(name, "transfer/%s/info/b", task);
    const struct model_tensor *bias = find(r, name);
    size_t dim = bias->cols;
    double *u = take(7 * dim), *of[2] = {u + dim, u + 4 * dim}, e[2];
    print_name(name, "transfer/%s/info/w", task);
    multiply(r, find(r, name), before, u);
    for (size_t j = 0; j < dim; j++) u[j] = fmax(0, u[j] + (double)r->params[bias->offset + j]);
    for (size_t v = 0; v < 2; v++) {
        for (size_t i = 0; i < 3; i++) {
            print_name(name, "transfer/%s/%s/w", task, parts[i]);
            multiply(r, find(r, name), v == 0 ? u : g, of[v] + i * dim);
        }
        e[v] = exp(dot(dim, of[v] + dim, of[v] + 2 * dim) / sqrt((double)dim));
    }
    for (size_t j = 0; j < dim; j++) g[j] = (e[0] * of[0][j] + e[1] * of[1][j]) / (e[0] + e[1]);
    mem_free(u);
}

/* Hidden layers of the towers, the transfer, linear heads. */
static void aitm(const struct ref *r, double *z)
{
    const struct mlp_cfg linear = {0};
    const struct model *m = r->m;
    char name[NAME];
    size_t K = m->n_tasks;
    double *s = take(r->width), *g = take(K * r->width), *t = take(r->width);
    bool none = m->cfg.bottom.layers.n == 0;
    if (!none) stack(r, "bottom", &m->cfg.bottom, false, r->x, s);
    for (size_t k = 0; k < K; k++) {
        print_name(name, "tower/%s", m->tasks[k].name);
        stack(r, name, &m->tasks[k].tower, false, none ? r->x : s, g + k * r->width);
    }
    for (size_t i = 1; i < m->cfg.steps.n; i++) {
        size_t k = m->cfg.steps.v[i];
        transfer(r, m->tasks[k].name, g + m->cfg.steps.v[i - 1] * r->width, g + k * r->width);
    }
    for (size_t k = 0; k < K; k++) {
        print_name(name, "head/%s", m->tasks[k].name);
        stack(r, name, &linear, true, g + k * r->width, t);
        z[k] = t[0];
    }
    mem_free(g);
    mem_free(t);
    mem_free(s);
}

static void forward_row(const struct ref *r, double *z)
{
    const struct mlp_cfg none = {0};
    switch (r->m->cfg.type) {
    case MODEL_LR:
        separate(r, "lr", &none, z);
        break;
    case MODEL_FM:
        fm(r, z);
        break;
    case MODEL_DNN:
    case MODEL_WIDE_DEEP:
        separate(r, "dnn", &r->m->cfg.bottom, z);
        break;
    case MODEL_DEEPFM:
        separate(r, "dnn", &r->m->cfg.bottom, z);
        pairs(r, z);
        break;
    case MODEL_SHARE_BOTTOM:
        share_bottom(r, z);
        break;
    case MODEL_OMOE:
        mmoe(r, true, z);
        break;
    case MODEL_MMOE:
        mmoe(r, false, z);
        break;
    case MODEL_CGC:
        ple(r, 1, z);
        break;
    case MODEL_PLE:
        ple(r, r->m->cfg.expert_levels, z);
        break;
    case MODEL_TWO_TOWER:
        two_tower(r, z);
        break;
    case MODEL_ESMM:
        esmm(r, z);
        break;
    case MODEL_AITM:
        aitm(r, z);
        break;
    case MODEL_BLOCKS:
        abort();
    }
}

/* ---- inputs ---- */

/* out[i] += pooled row of example r, in double. */
static void add_pooled(const struct model_input *in, const struct batch *b,
                       const struct model_rows *rows, size_t r, double *out)
{
    const struct batch_id *f = &b->ids[in->place];
    size_t first = f->off != NULL ? f->off[r] : r,
           end = f->off != NULL ? f->off[r + 1] : r + 1;
    double n = (double)(end - first);
    double scale = in->pool == POOL_SUM ? 1 : in->pool == POOL_MEAN ? 1 / n : 1 / sqrt(n);
    for (size_t o = first; o < end; o++) {
        const float *row = gather_row(rows, in->table, f->row[f->idx[o]], in->width);
        for (size_t j = 0; j < in->width; j++)
            out[j] += (f->factor != NULL ? (double)f->factor[o] : scale) * (double)row[j];
    }
}

/* z_k += w_k . x of a direct input, in double. */
static void add_direct(const struct ref *ref, const struct model_input *in,
                       const struct batch *b, const struct model_rows *rows, size_t r,
                       double *z)
{
    char name[NAME];
    const char *feature = strncmp(in->name, "wide/", 5) == 0 ? in->name + 5 : in->name;
    if (in->kind == INPUT_ID) add_pooled(in, b, rows, r, z);
    for (size_t k = 0; k < ref->m->n_tasks && in->kind != INPUT_ID; k++) {
        print_name(name, "wide/%s/w/%s", ref->m->tasks[k].name, feature);
        const struct model_tensor *t = find(ref, name);
        for (size_t j = 0; j < in->width; j++) {
            double x = in->kind == INPUT_ONE_HOT
                           ? b->one_hot[in->place][r] == j
                           : (double)b->dense[r * b->n_dense + in->place + j];
            z[k] += x * (double)ref->params[t->offset + j * t->stride];
        }
    }
}

/* Row of occurrence o of an id input. */
static const float *row_of(const struct model_input *in, const struct batch *b,
                           const struct model_rows *rows, size_t o)
{
    size_t u = b->ids[in->place].row[b->ids[in->place].idx[o]];
    return gather_row(rows, in->table, u, in->width);
}

/* out = sum_j w_j MLP([e_j, q, e_j - q, e_j q]) e_j, w_j the item's weight */
static void attention(const struct ref *ref, const struct net_attention *a,
                      const struct batch *b, const struct model_rows *rows, size_t r,
                      double *out)
{
    char name[NAME];
    const struct model_input *list = &ref->m->inputs[a->input];
    size_t dim = list->width, widths[MOST_LAYERS];
    const uint32_t *off = b->ids[list->place].off;
    if (a->mlp.n_layers > MOST_LAYERS) abort();
    struct mlp_cfg mlp = {.layers = {widths, a->mlp.n_layers - 1},
                          .activation = a->mlp.activation};
    for (size_t i = 0; i + 1 < a->mlp.n_layers; i++) widths[i] = a->mlp.layers[i].out;
    print_name(name, "attention/%s", list->name);
    const float *q = row_of(&ref->m->inputs[model_find_input(ref->m, a->target)], b, rows, r);
    double *x = take(4 * dim), *weight = take(ref->width);
    for (size_t o = off ? off[r] : r; o < (off ? off[r + 1] : r + 1); o++) {
        const float *e = row_of(list, b, rows, o);
        for (size_t k = 0; k < dim; k++) {
            x[k] = (double)e[k];
            x[dim + k] = (double)q[k];
            x[2 * dim + k] = (double)e[k] - (double)q[k];
            x[3 * dim + k] = (double)e[k] * (double)q[k];
        }
        stack(ref, name, &mlp, true, x, weight);
        const float *factor = b->ids[list->place].factor;
        if (factor != NULL) weight[0] *= (double)factor[o];
        for (size_t k = 0; k < dim; k++) out[k] += weight[0] * (double)e[k];
    }
    mem_free(weight);
    mem_free(x);
}

static const struct net_attention *attention_of(const struct model *m, size_t input)
{
    for (size_t i = 0; i < m->net.n_attentions; i++)
        if (m->net.attentions[i].input == input) return &m->net.attentions[i];
    return NULL;
}

static void input_row(const struct ref *ref, const struct batch *b,
                      const struct model_rows *rows, size_t r, double *x)
{
    const struct model *m = ref->m;
    memset(x, 0, ref->col[m->n_inputs] * sizeof *x);
    for (size_t i = 0; i < m->n_inputs; i++) {
        const struct model_input *in = &m->inputs[i];
        if (in->direct) continue;
        double *at = x + ref->col[i];
        const struct net_attention *a = attention_of(m, i);
        if (a != NULL) attention(ref, a, b, rows, r, at);
        if (in->kind == INPUT_ID && a == NULL) add_pooled(in, b, rows, r, at);
        if (in->kind == INPUT_ONE_HOT && b->one_hot[in->place][r] != ONE_HOT_NONE)
            at[b->one_hot[in->place][r]] = 1;
        for (size_t j = 0; j < in->width && in->kind == INPUT_DENSE; j++)
            at[j] = (double)b->dense[r * b->n_dense + in->place + j];
    }
}

/* u[width of feature `to`] += x W of a cross layer, over the features of its side. */
static void cross_product(const struct ref *r, size_t layer, size_t to, const double *x, double *u)
{
    const struct model *m = r->m;
    char name[NAME];
    double *v = take(m->cfg.cross_rank + 1);
    for (size_t f = 0; f < m->n_inputs; f++) {
        if (m->inputs[f].direct || r->is_item[f] != r->is_item[to]) continue;
        if (m->cfg.cross_rank > 0)
            print_name(name, "cross/layer%zu/v/%s", layer, m->inputs[f].name);
        else
            print_name(name, "cross/layer%zu/w/%s/%s", layer, m->inputs[f].name, m->inputs[to].name);
        multiply(r, find(r, name), x + r->col[f], m->cfg.cross_rank > 0 ? v : u);
    }
    print_name(name, "cross/layer%zu/u/%s", layer, m->inputs[to].name);
    if (m->cfg.cross_rank > 0) multiply(r, find(r, name), v, u);
    mem_free(v);
}

/* x, equal to x0, after the cross layers. */
static void cross_row(const struct ref *r, double *x)
{
    const struct model *m = r->m;
    char name[NAME];
    size_t D = r->col[m->n_inputs];
    for (size_t l = 0; l < m->cfg.cross_layers && graph_first(m->graph, &block_cross) != NULL; l++) {
        double *u = take(D);
        for (size_t f = 0; f < m->n_inputs; f++) {
            if (m->inputs[f].direct) continue;
            cross_product(r, l, f, x, u + r->col[f]);
            print_name(name, "cross/layer%zu/b/%s", l, m->inputs[f].name);
            const float *bias = r->params + find(r, name)->offset;
            for (size_t j = 0; j < m->inputs[f].width; j++) u[r->col[f] + j] += (double)bias[j];
        }
        for (size_t j = 0; j < D; j++) x[j] += r->x0[j] * u[j];
        mem_free(u);
    }
}

static bool is_item(const struct model *m, const char *feature)
{
    for (size_t i = m->graph->n_features; i < m->graph->n_blocks; i++) {
        const struct block *b = m->graph->blocks[i];
        for (size_t j = 0; j < b->of.n && strcmp(b->name, "input/item") == 0; j++)
            if (strcmp(b->of.v[j]->name, feature) == 0) return true;
    }
    return false;
}

void reference_logits(const struct model *m, const float *params, const struct batch *b,
                      const struct model_rows *rows, bool training, double *logits)
{
    size_t *col = mem_zeroed(m->n_inputs + 1, sizeof *col);
    bool *items = mem_zeroed(m->n_inputs, sizeof *items);
    struct name_index tensors = {0};
    if (col == NULL || items == NULL) abort();
    for (size_t i = 0; i < m->n_tensors; i++)
        if (name_index_add(&tensors, m->tensors[i].name, i, NULL) != ST_OK) abort();
    for (size_t i = 0; i < m->n_inputs; i++) {
        col[i + 1] = col[i] + (m->inputs[i].direct ? 0 : m->inputs[i].width);
        items[i] = is_item(m, m->inputs[i].name);
    }
    size_t D = col[m->n_inputs];
    double *x = take(D + 1), *x0 = take(D + 1), *z = take(m->n_tasks);
    uint64_t key;
    struct ref ref = {m, params, x, x0, 1, &tensors, training && m->net.dropout ? &key : NULL, col, items, false};
    for (size_t i = 0; i < m->net.n_layers; i++)
        if (m->net.layers[i].out > ref.width) ref.width = m->net.layers[i].out;
    for (size_t i = 0; i < m->net.n_attentions; i++)
        for (size_t j = 0; j < m->net.attentions[i].mlp.n_layers; j++)
            if (m->net.attentions[i].mlp.layers[j].out > ref.width)
                ref.width = m->net.attentions[i].mlp.layers[j].out;
    for (size_t r = 0; r < b->n_rows; r++) {
        input_row(&ref, b, rows, r, x);
        if (ref.key != NULL) dropout_keys(m->seed, b->step, 1, b->row + r, &key);
        memcpy(x0, x, D * sizeof *x);
        cross_row(&ref, x);
        forward_row(&ref, z);
        for (size_t i = 0; i < m->n_inputs; i++)
            if (m->inputs[i].direct) add_direct(&ref, &m->inputs[i], b, rows, r, z);
        for (size_t k = 0; k < m->n_tasks; k++) logits[r * m->n_tasks + k] = z[k];
    }
    name_index_close(&tensors);
    mem_free(z);
    mem_free(items);
    mem_free(col);
    mem_free(x0);
    mem_free(x);
}

static void one_model(const struct model *m, const float *params, const struct batch *b,
                      const struct model_rows *rows, float *logits)
{
    size_t n = b->n_rows * m->n_tasks;
    double *z = take(n);
    reference_logits(m, params, b, rows, false, z);
    for (size_t i = 0; i < n; i++) logits[i] = (float)z[i];
    mem_free(z);
}

void model_forward_reference(const struct model *m, const float *params,
                             const struct batch *b, const struct model_rows *rows,
                             float *logits)
{
    const struct ensemble *e = m->ensemble;
    float *own[ENSEMBLE_MAX_MEMBERS];
    if (e == NULL) {
        one_model(m, params, b, rows, logits);
        return;
    }
    for (size_t i = 0; i < e->n; i++) {
        struct model_rows part = ensemble_rows(e, i, rows);
        own[i] = mem_zeroed(b->n_rows * m->n_tasks, sizeof(float));
        if (own[i] == NULL) abort();
        one_model(e->members[i], params + i * e->stride, b, &part, own[i]);
    }
    ensemble_mean(e, (const float *const *)own, b->n_rows, logits);
    for (size_t i = 0; i < e->n; i++) mem_free(own[i]);
}

/* ---- kernels ---- */

double layers_activation_reference(enum activation act, double x)
{
    switch (act) {
    case ACT_RELU:
        return x > 0 ? x : 0;
    case ACT_GELU:
        return 0.5 * x * (1 + tanh(sqrt(2 / M_PI) * (x + 0.044715 * x * x * x)));
    case ACT_SILU:
        return x / (1 + exp(-x));
    case ACT_TANH:
        return tanh(x);
    }
    return 0;
}

/* FTRL as in the paper, where z is not multiplied by the learning rate. */
static void ftrl_reference(const struct optimizer_cfg *cfg, double lr, double g, double *w,
                           double *z, double *n)
{
    bool fresh = *n == 0 && *z == 0;
    double unscaled = fresh ? -*w * cfg->beta / lr : *z / lr;
    double sigma = (sqrt(*n + g * g) - sqrt(*n)) / lr;
    *n += g * g;
    unscaled += g - sigma * *w;
    double sign = unscaled < 0 ? -1 : 1;
    *w = fabs(unscaled) <= cfg->l1
             ? 0
             : -(unscaled - sign * cfg->l1) / ((cfg->beta + sqrt(*n)) / lr + cfg->l2);
    *z = unscaled * lr;
}

void optim_row_reference(const struct optimizer_cfg *cfg, double lr, uint64_t t,
                         size_t dim, const float *g, double *w, double *state)
{
    double mean = 0;
    for (size_t i = 0; i < dim; i++) mean += (double)g[i] * g[i] / (double)dim;
    if (cfg->kind == OPT_ROWWISE_ADAGRAD) state[0] += mean;
    for (size_t i = 0; i < dim; i++) {
        double x = g[i];
        if (cfg->kind == OPT_SGD) w[i] -= lr * x;
        if (cfg->kind == OPT_ROWWISE_ADAGRAD)
            w[i] -= lr * x / (sqrt(state[0]) + cfg->eps);
        if (cfg->kind == OPT_ADAGRAD) {
            state[i] += x * x;
            w[i] -= lr * x / (sqrt(state[i]) + cfg->eps);
        }
        if (cfg->kind == OPT_ADAM) {
            double *m = state + i, *v = state + dim + i;
            *m = cfg->beta1 * *m + (1 - cfg->beta1) * x;
            *v = cfg->beta2 * *v + (1 - cfg->beta2) * x * x;
            double m_hat = *m / (1 - pow(cfg->beta1, (double)t));
            double v_hat = *v / (1 - pow(cfg->beta2, (double)t));
            w[i] -= lr * m_hat / (sqrt(v_hat) + cfg->eps);
        }
        if (cfg->kind == OPT_FTRL)
            ftrl_reference(cfg, lr, x, &w[i], &state[i], &state[dim + i]);
    }
}
