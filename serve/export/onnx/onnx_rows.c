/* Embedding rows in a graph. A key without a row gets the values that training would start it with
 * (common/math/row_init.h). Drawing random ones takes some hundred nodes, so all features share
 * these, in a branch that runs only for a batch with such a key. */
#include "common/math/fmath.h"
#include "model/assemble/tables.h"
#include "serve/export/onnx/onnx_impl.h"
#include "serve/infer/sent_vectors.h"

static const int64_t WORD = INT64_C(1) << 32;

/* The id features whose embedding rows start with random values, which the graph draws for unknown keys. */
struct drawn {
    size_t n, widest;
    size_t *input;
    const char **keys, **places, **table; /* graph values of each input: keys, row numbers (-1: unknown), table */
    int64_t *key_a, *key_c, *stream;      /* the keys and the stream of each table's random generator */
    double *normal, *uniform; /* the scale of each table's normal or uniform initialisation; the other is 0 */
};

static const char *real(struct onnx_graph *g, double v)
{
    return onnx_doubles(g->o, 0, &v);
}

/* ---- uniform numbers: rng_uniform() of common/base/rng.c, with each word in an int64 ---- */

struct words {
    const char *high, *low; /* names of the ONNX values with a number's high and low 32 bits; `high` is signed */
};

static const char *low_word(struct onnx_graph *g, const char *x)
{
    return ONNX_NODE(g, "BitwiseAnd", x, onnx_int(g, WORD - 1));
}

static struct words split(struct onnx_graph *g, const char *x)
{
    const char *low = low_word(g, x);
    return (struct words){ONNX_NODE(g, "Div", ONNX_NODE(g, "Sub", x, low), onnx_int(g, WORD)), low};
}

/* Multiplies x by a 32-bit factor, into a high and a low word. The product with factor - 2^32 cannot overflow, and
 * lacks only x in its high word. */
static struct words multiply(struct onnx_graph *g, const char *x, uint32_t factor)
{
    struct words product = split(g, ONNX_NODE(g, "Mul", x, onnx_int(g, factor - WORD)));
    product.high = ONNX_NODE(g, "Add", product.high, x);
    return product;
}

/* Adds graph nodes that compute the low 32 bits of a ^ b ^ key, a step of the random generator. */
static const char *mix(struct onnx_graph *g, const char *a, const char *b, const char *key)
{
    return low_word(g, ONNX_NODE(g, "BitwiseXor", ONNX_NODE(g, "BitwiseXor", a, b), key));
}

/* Adds graph nodes that draw uniform doubles [n, all->widest], strictly between 0 and 1, with a row for each of the
 * keys [n, 1]. `owners` says which feature each key belongs to, as an index in `all`, and so selects the generator's
 * seed. */
static const char *uniforms(struct onnx_graph *g, const struct drawn *all, const char *keys, const char *owners)
{
    const struct words index = split(g, keys);
    const char *a = index.low, *b = index.high, *c = onnx_range(g, all->widest);
    const char *d = ONNX_NODE(g, "Gather", onnx_ints(g->o, all->n, all->stream), owners);
    const char *key_a = ONNX_NODE(g, "Gather", onnx_ints(g->o, all->n, all->key_a), owners);
    const char *key_c = ONNX_NODE(g, "Gather", onnx_ints(g->o, all->n, all->key_c), owners);
    for (int round = 0; round < 10; round++) {
        if (round > 0) key_a = ONNX_NODE(g, "Add", key_a, onnx_int(g, 0x9e3779b9));
        if (round > 0) key_c = ONNX_NODE(g, "Add", key_c, onnx_int(g, 0xbb67ae85));
        const struct words of_a = multiply(g, a, 0xd2511f53), of_c = multiply(g, c, 0xcd9e8d57);
        a = mix(g, of_c.high, b, key_a);
        b = of_c.low;
        c = mix(g, of_a.high, d, key_c);
        d = of_a.low;
    }
    const char *bits =
        ONNX_NODE(g, "Add", ONNX_NODE(g, "Mul", b, onnx_int(g, 1 << 21)), ONNX_NODE(g, "Div", a, onnx_int(g, 1 << 11)));
    const char *u = ONNX_NODE(g, "Mul", onnx_cast(g, bits, ONNX_DOUBLE), real(g, 0x1p-53));
    return ONNX_NODE(g, "Min", ONNX_NODE(g, "Add", u, real(g, 0x1p-54)), real(g, 1 - 0x1p-53));
}

/* ---- normal numbers ---- */

/* The knots for interpolating the normal distribution's quantile function, which ONNX lacks. The quantile of a tail
 * probability p is a smooth function of r = sqrt(-log p), so parabolas around the knots r = FIRST_KNOT + i /
 * PER_UNIT give it within 1e-8. They reach beyond p = 2^-54. */
enum { PER_UNIT = 512, KNOTS = 2800 };
static const double FIRST_KNOT = 0.8;

static double quantile_at(double knot)
{
    const double r = FIRST_KNOT + knot / PER_UNIT;
    return fmath_normal_quantile(fmath_exp(-r * r));
}

/* Returns coefficient k of the parabola that approximates the normal quantile around each of these knots. */
static const char *parabola(struct onnx_graph *g, size_t k, const char *knots)
{
    static const double weights[3][3] = {{0, 1, 0}, {-0.5, 0, 0.5}, {0.5, -1, 0.5}};
    double factors[KNOTS] = {0};
    for (size_t i = 0; i < KNOTS; i++)
        for (size_t j = 0; j < 3; j++) factors[i] += weights[k][j] * quantile_at((double)(i + j) - 1);
    return ONNX_NODE(g, "Gather", onnx_doubles(g->o, KNOTS, factors), knots);
}

static const char *normals(struct onnx_graph *g, const char *u)
{
    const char *tail = ONNX_NODE(g, "Min", u, ONNX_NODE(g, "Sub", real(g, 1), u));
    const char *r = ONNX_NODE(g, "Sqrt", ONNX_NODE(g, "Neg", ONNX_NODE(g, "Log", tail)));
    const char *at = ONNX_NODE(g, "Mul", ONNX_NODE(g, "Sub", r, real(g, FIRST_KNOT)), real(g, PER_UNIT));
    const char *knot = onnx_cast(g, ONNX_NODE(g, "Add", at, real(g, 0.5)), ONNX_INT64);
    const char *distance = ONNX_NODE(g, "Sub", at, onnx_cast(g, knot, ONNX_DOUBLE));
    const char *x = parabola(g, 2, knot);
    for (size_t k = 2; k-- > 0;) x = ONNX_NODE(g, "Add", ONNX_NODE(g, "Mul", x, distance), parabola(g, k, knot));
    return ONNX_NODE(g, "Mul", x, ONNX_NODE(g, "Sign", ONNX_NODE(g, "Sub", real(g, 0.5), u)));
}

/* ---- the branch for unknown keys ---- */

static const char *concat(struct onnx_graph *g, const char *const *values, size_t n)
{
    struct buffer axis = {0};
    onnx_attribute_int(&axis, "axis", 0);
    return onnx_node_of(g->o, "Concat", "", NULL, &axis, values, n);
}

/* Draws the initial embedding rows of all inputs' unknown keys, after one row of zeros: float [1 + n, all->widest].
 * scratch: [all->n]. */
static const char *draw(struct onnx_graph *g, const struct drawn *all, const char *is_unknown, const char **scratch)
{
    for (size_t i = 0; i < all->n; i++)
        scratch[i] = ONNX_NODE(g, "Expand", onnx_int(g, (int64_t)i), ONNX_NODE(g, "Shape", all->keys[i]));
    const char *unknown = ONNX_NODE(g, "Transpose", ONNX_NODE(g, "NonZero", is_unknown));
    const char *owners = ONNX_NODE(g, "Gather", concat(g, scratch, all->n), unknown);
    const char *keys = ONNX_NODE(g, "Gather", concat(g, all->keys, all->n), unknown);
    const char *u = uniforms(g, all, keys, owners);
    const char *normal = ONNX_NODE(g, "Gather", onnx_doubles(g->o, all->n, all->normal), owners);
    const char *uniform = ONNX_NODE(g, "Gather", onnx_doubles(g->o, all->n, all->uniform), owners);
    normal = ONNX_NODE(g, "Mul", normal, normals(g, u));
    uniform = ONNX_NODE(g, "Mul", uniform, ONNX_NODE(g, "Sub", ONNX_NODE(g, "Add", u, u), real(g, 1)));
    const char *rows = onnx_cast(g, ONNX_NODE(g, "Add", normal, uniform), ONNX_FLOAT);
    return ONNX_NODE(g, "Pad", rows, ONNX_INTS(g, 1, 0, 0, 0));
}

/* Adds ONNX nodes that give each input's embedding rows, and stores their names in rows[all->n]. A known key gets
 * its row of the table, and an unknown key a randomly drawn row. The graph computes both and adds them, with zeros
 * in place of the one that does not apply. */
static void look_up_or_draw(struct onnx_graph *g, const struct drawn *all, const char *places, const char **rows)
{
    const char *is_unknown = ONNX_NODE(g, "Less", places, onnx_int(g, 0));
    const char *drawn = draw(g, all, is_unknown, rows), *ones = onnx_cast(g, is_unknown, ONNX_INT64);
    const char *in_drawn = ONNX_NODE(g, "Mul", ones, ONNX_NODE(g, "CumSum", ones, onnx_int(g, 0)));
    const char *first = g->zero;
    for (size_t i = 0; i < all->n; i++) {
        const struct lookup *t = &g->m->tables.v[g->m->model->inputs[all->input[i]].table];
        const char *end = ONNX_NODE(g, "Add", first, ONNX_NODE(g, "Shape", all->keys[i]));
        const char *own = t->dim < all->widest ? onnx_columns(g, drawn, 0, t->dim) : drawn;
        if (t->init.dtype == ROWS_BF16) own = onnx_cast(g, onnx_cast(g, own, ONNX_BFLOAT16), ONNX_FLOAT);
        own = ONNX_NODE(g, "Gather", own, ONNX_NODE(g, "Slice", in_drawn, first, end));
        rows[i] = ONNX_NODE(g, "Add", ONNX_NODE(g, "Gather", all->table[i], all->places[i]), own);
        first = end;
    }
}

static void put_branches(struct onnx_graph *g, const struct drawn *all, const char **rows)
{
    const char *places = concat(g, all->places, all->n);
    /* Some key is unknown if the least row number is negative. A 0 is appended first, so that the minimum exists
     * even for a batch without keys. */
    const char *least = ONNX_NODE(g, "ReduceMin", ONNX_NODE(g, "Pad", places, ONNX_INTS(g, 0, 1)));
    const char *has_unknown = ONNX_NODE(g, "Less", least, onnx_int(g, 0));
    struct buffer branches = {0};
    const size_t first = g->o->nodes.n;
    look_up_or_draw(g, all, places, rows);
    onnx_attribute_branch(g->o, &branches, "then_branch", first, rows, all->n);
    for (size_t i = 0; i < all->n; i++) rows[i] = ONNX_NODE(g, "Gather", all->table[i], all->places[i]);
    onnx_attribute_branch(g->o, &branches, "else_branch", first, rows, all->n);
    onnx_if(g->o, has_unknown, &branches, rows, all->n);
    for (size_t i = 0; i < all->n; i++) g->rows[all->input[i]] = rows[i];
}

/* ---- tables ---- */

static bool starts_at_random(const struct lookup *t)
{
    return t->init.kind == INIT_NORMAL || t->init.kind == INIT_UNIFORM;
}

/* Adds an embedding table to the graph. One more row, for unknown keys, follows the table's own. It has zeros if
 * such keys get random values instead. */
static const char *put_table(struct onnx_graph *g, const struct lookup *t)
{
    float *unknown = mem_zeroed(t->dim, sizeof *unknown);
    g->o->failed |= !unknown;
    if (!unknown) return "";
    if (!starts_at_random(t)) row_init(&t->init, &t->rng, 0, t->dim, unknown);
    const char *name = onnx_table(g->o, t->keys.n, t->dim, t->rows, unknown);
    mem_free(unknown);
    return name;
}

/* Adds the lookup of one input's keys. tables[n_tables] names the tables that are in the graph so far. */
static void add_input(struct onnx_graph *g, size_t input, const char *keys, const char **tables, struct drawn *all)
{
    const size_t table = g->m->model->inputs[input].table, i = all->n;
    const struct lookup *t = &g->m->tables.v[table];
    const char *places = onnx_encode(g, keys, (const int64_t *)t->keys.keys, t->keys.n, -1);
    if (!tables[table]) tables[table] = put_table(g, t);
    if (!starts_at_random(t)) {
        g->rows[input] = ONNX_NODE(g, "Gather", tables[table], places);
        return;
    }
    all->input[i] = input;
    all->keys[i] = keys;
    all->places[i] = places;
    all->table[i] = tables[table];
    all->key_a[i] = (uint32_t)t->rng.seed;
    all->key_c[i] = (uint32_t)((t->rng.seed ^ t->rng.stream) >> 32);
    all->stream[i] = (uint32_t)t->rng.stream;
    (t->init.kind == INIT_NORMAL ? all->normal : all->uniform)[i] = t->init.scale;
    if (t->dim > all->widest) all->widest = t->dim;
    all->n++;
}

void onnx_rows(struct onnx_graph *g)
{
    const struct mtps_model *m = g->m;
    const size_t most = m->model->n_inputs + 1;
    struct arena *arena = g->o->arena;
    struct drawn all = {0};
    const char **tables, **rows;
    ARENA_ARRAY(arena, tables, m->kinds->n + 1);
    ARENA_ARRAY(arena, rows, most);
    ARENA_ARRAY(arena, all.input, most);
    ARENA_ARRAY(arena, all.keys, most);
    ARENA_ARRAY(arena, all.places, most);
    ARENA_ARRAY(arena, all.table, most);
    ARENA_ARRAY(arena, all.key_a, most);
    ARENA_ARRAY(arena, all.key_c, most);
    ARENA_ARRAY(arena, all.stream, most);
    ARENA_ARRAY(arena, all.normal, most);
    ARENA_ARRAY(arena, all.uniform, most);
    g->o->failed |= arena_status(arena, "ONNX", NULL) != ST_OK;
    if (g->o->failed) return;
    for (size_t i = 0; i < m->schema->n_features; i++) {
        const struct schema_feature *f = &m->schema->features[i];
        if (f->kind != FEATURE_ID || (f->cfg->bucketize && !f->multi)) continue;
        f = &m->schema->features[sent_vectors_key_feature(m, i)];
        if (f == &m->schema->features[i] && sent_vectors_takes_numbers(m, i)) continue;
        if (m->kinds->deep[i]) add_input(g, m->kinds->deep_input[i], f->name, tables, &all);
        if (m->kinds->wide[i]) add_input(g, m->kinds->wide_input[i], f->name, tables, &all);
        for (const struct task_input *own = m->kinds->task_inputs_of[i]; own; own = own->next)
            add_input(g, own->input, f->name, tables, &all);
    }
    if (all.n == 0) return;
    put_branches(g, &all, rows);
    /* Declares the shape [batch, dim] of each single-id feature's embeddings. Without it, ONNX Runtime does not fuse
     * the first layer's matrix products with their sums. */
    for (size_t i = 0; i < m->schema->n_features; i++) {
        const struct schema_feature *f = &m->schema->features[i];
        const size_t input = m->kinds->deep_input[i];
        if (m->kinds->deep[i] && g->rows[input] && !f->multi)
            onnx_declare_shape(g->o, g->rows[input], "batch", m->kinds->dim[m->model->inputs[input].table]);
    }
}
