/* Project -> gather: P = E W_f once per distinct row, then sums per example; and backward
 * S[u] = sum of dy, dW_f = E^T S, dE = S W_f^T. A thread goes through its part of the columns
 * block by block, so that P and S never leave its cache. Levels of one_hot features are summed
 * from the same blocks of dy. These products are always in f32.
 *
 * Many features have one *usual* id, such as a flag that is mostly 0. Its row of P is added to
 * all examples at once and taken off all rows, itself included. Backward, its occurrences are not
 * visited: its row of S is what the others leave of the sum of all examples. */
#include <string.h>

#include "common/base/smaller.h"
#include "common/math/vec.h"
#include "model/layer1/layer1_impl.h"
#include "model/layers/gather.h"

enum {
    GROUP_ROWS = 256, /* of P; a group of features ends with the one that brings it to so many */
    PIECE = 96         /* distinct rows that are multiplied together */
};

/* Costs are in cycles for LINE columns. These are for adding one occurrence, and for fetching an
 * example's dy from other cores. */
enum { ADD_COST = 2, FETCH_COST = 4 };
/* Fetching a feature's weights and storing their gradient take as long as so many distinct rows. */
enum { FEATURE_ROWS = 32 };

/* The width of the block that begins at a column, or 0 at the end. */
static size_t block_cols(size_t first, size_t end)
{
    return smaller(end - first, KERNEL_COLS);
}

/* ---- memory ---- */

/* The source of a feature's row gradients: the sum of the blocks' parts of dE. */
static void add_gradients(const struct row_source *s, const struct batch_id *id, struct range distinct,
                          struct row_target to)
{
    const struct layer1_work *w = s->owner;
    const struct layer1_feature *f = &w->features[s->which];
    size_t dim = f->input->width, block = id->n_distinct * dim;
    float *de = f->de + distinct.first * dim;
    for (size_t i = 1; i < w->n_blocks; i++) vec_add((distinct.end - distinct.first) * dim, de + i * block, de);
    for (size_t u = distinct.first; u < distinct.end; u++, de += dim)
        vec_add(dim, de, to.rows + id->row[u] * to.ld);
}

/* The rows of a thread's p. Forward, it holds the projected rows of a group of features. Backward, it
 * holds a piece of S and then a block of one feature's weights, which are packed even with BLAS. */
static size_t scratch_rows(size_t most_distinct)
{
    const size_t forward = GROUP_ROWS + most_distinct;
    const size_t backward = PIECE + gemm_packed_width(MAX_PROJECT_DIM);
    return forward > backward ? forward : backward;
}

static void allocate_scratch(struct layer1_work *w, size_t most_distinct, struct layer1_scratch *s)
{
    const struct layer1 *l = w->l;
    ARENA_WITH(mem_array, &w->arena, s->block, w->max_rows * KERNEL_COLS);
    if (l->n_project == 0) return;
    ARENA_WITH(mem_array, &w->arena, s->p, scratch_rows(most_distinct) * KERNEL_COLS);
    size_t widest = MAX_PROJECT_DIM;
    for (size_t i = 0; i < l->n_project; i++)
        if (w->features[i].input->width > widest) widest = w->features[i].input->width;
    ARENA_WITH(mem_array, &w->arena, s->e, PIECE * widest);
    ARENA_WITH(mem_array, &w->arena, s->group, l->n_project);
    ARENA_WITH(mem_array, &w->arena, s->scale, w->max_rows);
}

enum status layer1_project_allocate(struct layer1_work *w, const struct model_caps *caps,
                                    struct row_grads *row_grads, struct error *err)
{
    const struct layer1 *l = w->l;
    size_t N = l->n_out, most = 0;
    w->n_blocks = (N + KERNEL_COLS - 1) / KERNEL_COLS;
    ARENA_ARRAY(&w->arena, w->features, l->n_project);
    ARENA_ARRAY(&w->arena, w->scratch, w->n_threads);
    TRY(arena_status(&w->arena, "layer 1", err));
    for (size_t i = 0; i < l->n_project; i++) {
        struct layer1_feature *f = &w->features[i];
        const struct model_input *in = f->input = &l->inputs[l->project[i]];
        size_t cap = caps->max_distinct[in->place];
        if (cap > most) most = cap;
        f->w = l->w + l->offset[l->project[i]] * N;
        if (!in->is_given) ARENA_WITH(mem_array, &w->arena, f->de, w->n_blocks * cap * in->width);
        const struct row_source source = {.input = in, .add = add_gradients,
                                          .id_cost = w->n_blocks * (1 + in->width / 4), .which = i, .owner = w};
        TRY(row_grads_add(row_grads, source, err));
    }
    for (size_t t = 0; t < w->n_threads && l->n_project + l->n_one_hot > 0; t++)
        allocate_scratch(w, most, &w->scratch[t]);
    return arena_status(&w->arena, "layer 1", err);
}

/* ---- what both directions need ---- */

/* At most PIECE distinct rows of a feature, from u on. They are copied unless they are
 * neighbours already. */
static struct gemm_operand rows_from(const struct layer1_work *w, const struct layer1_feature *f, size_t u,
                                     size_t n, float *copy)
{
    const struct model_rows *rows = w->rows;
    const uint32_t *row = f->id->row + u;
    size_t table = f->input->table, dim = f->input->width;
    if (n > 0 && row[n - 1] - row[0] == n - 1 && (rows->place == NULL || rows->place[table] == NULL))
        return (struct gemm_operand){gather_row(rows, table, row[0], dim),
                                     rows->part != NULL ? rows->part[table].width : dim, false};
    /* The rows of a large batch do not fit into the cache. */
    for (size_t i = 0; i < n; i++) {
        const float *later = gather_row(rows, table, row[i], dim);
        PREFETCH(later);
        PREFETCH(later + dim - 1);
    }
    for (size_t i = 0; i < n; i++) memcpy(copy + i * dim, gather_row(rows, table, row[i], dim), dim * sizeof *copy);
    return (struct gemm_operand){copy, dim, false};
}

/* Fills scale[examples] with a list's pooling factors and returns it, or NULL if it has none. */
static const float *scale_of(const struct layer1_feature *f, struct range examples, float *scale)
{
    const uint32_t *off = f->id->off;
    if (off == NULL || f->input->pool == POOL_SUM || f->id->factor != NULL) return NULL;
    for (size_t r = examples.first; r < examples.end; r++)
        scale[r - examples.first] = gather_scale(f->input->pool, off[r + 1] - off[r]);
    return scale;
}

/* Feature i's rows of a block of a matrix with W's shape. They are too short for the processor
 * to fetch them ahead by itself. */
ALWAYS_INLINE void prefetch_block(const struct layer1_work *w, size_t i, const float *block, size_t cols)
{
    if (i >= w->l->n_project) return;
    block += w->features[i].w;
    for (size_t d = 0; d < w->features[i].input->width; d++, block += w->l->n_out)
        for (size_t c = 0; c < cols; c += LINE) PREFETCH_FAR(block + c);
}

/* ---- forward ---- */

/* A unit of the work is LINE columns of one part of the examples. More parts repeat the products,
 * but with fewer, some threads may have much more to do than others. */
static size_t choose_row_parts(const struct layer1_work *w, uint64_t products, uint64_t adds)
{
    size_t lines = w->l->n_out / LINE, best = 1;
    uint64_t least = UINT64_MAX;
    for (size_t parts = 1; parts <= w->n_threads; parts++) {
        size_t most = (lines * parts + w->n_threads - 1) / w->n_threads;
        /* Reading the ids and embedding rows costs as much as half a unit, for each block. */
        uint64_t halves = 2 * most + (most + LAYER1_UNITS - 1) / LAYER1_UNITS;
        uint64_t cost = halves * (products + adds / parts);
        if (cost < least) best = parts;
        if (cost < least) least = cost;
    }
    return best;
}

/* The most frequent id of a single-valued feature with few ids, if a quarter of the examples
 * have it. */
static uint32_t usual_id(const struct batch_id *id)
{
    uint32_t usual = NO_USUAL, most = (uint32_t)(id->n / 4);
    for (uint32_t u = 0; u < id->n_distinct && id->n_distinct <= PIECE && id->off == NULL; u++) {
        if (id->t_off[u + 1] - id->t_off[u] <= most) continue;
        usual = u;
        most = id->t_off[u + 1] - id->t_off[u];
    }
    return usual;
}

/* The occurrences that are visited on the way back. */
static size_t visited(const struct layer1_feature *f)
{
    const uint32_t *t_off = f->id->t_off;
    return f->id->n - (f->usual != NO_USUAL ? t_off[f->usual + 1] - t_off[f->usual] : 0);
}

void layer1_project_begin(struct layer1_work *w)
{
    uint64_t products = 0, adds = 0;
    for (size_t i = 0, base = 0; i < w->l->n_project; i++) {
        struct layer1_feature *f = &w->features[i];
        f->id = &w->b->ids[f->input->place];
        f->usual = usual_id(f->id);
        products += (f->id->n_distinct + 4) * f->input->width;
        adds += f->id->n;
        if (f->id->off != NULL) continue;
        f->base = base < GROUP_ROWS ? base : 0;
        f->opens = base >= GROUP_ROWS;
        base = f->base + f->id->n_distinct;
    }
    w->row_parts = w->l->n_project > 0 ? choose_row_parts(w, products, adds) : 0;
    w->step++;
}

/* A thread's examples in one block of columns. */
struct tile {
    const struct layer1_work *w;
    const struct layer1_scratch *s;
    struct range examples;
    size_t column, cols;
    float *y; /* of the lane */
};

/* Feature i's distinct rows times its weights, into p[U, cols]. */
static void project(const struct tile *t, size_t i, float *p)
{
    const struct layer1_work *w = t->w;
    const struct layer1_feature *f = &w->features[i];
    prefetch_block(w, i + 1, w->params + t->column, t->cols);
    for (size_t u = 0; u < f->id->n_distinct; u += PIECE) {
        size_t n = smaller(f->id->n_distinct - u, PIECE);
        gemm_chain(&(struct gemm){.m = n, .n = t->cols, .k = f->input->width,
                                  .a = rows_from(w, f, u, n, t->s->e),
                                  .b = {w->params + f->w + t->column, w->l->n_out, false},
                                  .c = p + u * t->cols, .ldc = t->cols});
    }
}

VECTOR_CLONES
static void move_usual_to_common(const struct layer1_feature *f, size_t cols, float *p, float *common)
{
    float usual[KERNEL_COLS];
    memcpy(usual, p + f->usual * cols, cols * sizeof *p);
    for (size_t c = 0; c < cols; c++) common[c] += usual[c];
    for (size_t u = 0; u < f->id->n_distinct; u++, p += cols)
        for (size_t c = 0; c < cols; c += LINE)
            for (size_t i = 0; i < LINE; i++) p[c + i] -= usual[c + i];
}

/* Sets the tile of y to the bias and the single-valued features. */
static void add_singles(const struct tile *t, float *y)
{
    const struct layer1_work *w = t->w;
    const struct layer1 *l = w->l;
    float common[KERNEL_COLS] = {0};
    struct kernel_group group = {t->examples.end - t->examples.first, 0, t->s->group, common};
    struct kernel_sums sums = {w->params + l->b + t->column, 0, y, l->n_out};
    for (size_t i = 0; i < l->n_project; i++) {
        const struct layer1_feature *f = &w->features[i];
        if (f->id->off != NULL) continue;
        if (f->opens) {
            l->kernels->gather(&group, t->cols, sums);
            sums = (struct kernel_sums){y, l->n_out, y, l->n_out};
            group.n = 0;
            memset(common, 0, sizeof common);
        }
        float *p = t->s->p + f->base * t->cols;
        project(t, i, p);
        if (f->usual != NO_USUAL) move_usual_to_common(f, t->cols, p, common);
        t->s->group[group.n++] = (struct kernel_feature){f->id->idx + t->examples.first, p};
    }
    l->kernels->gather(&group, t->cols, sums);
}

static void forward_tile(const struct tile *t)
{
    const struct layer1 *l = t->w->l;
    size_t first = t->examples.first, n = t->examples.end - first;
    float *y = t->y + first * l->n_out + t->column;
    add_singles(t, y);
    for (size_t i = 0; i < l->n_project; i++) {
        const struct layer1_feature *f = &t->w->features[i];
        if (f->id->off == NULL) continue;
        const struct kernel_lists lists = {n, f->id->off + first, f->id->idx, f->id->factor,
                                           scale_of(f, t->examples, t->s->scale)};
        project(t, i, t->s->p);
        l->kernels->gather_lists(&lists, t->s->p, t->cols, y, l->n_out);
    }
}

size_t layer1_project_units(const struct layer1_work *w)
{
    return w->row_parts * (w->l->n_out / LINE);
}

void layer1_project(const struct layer1_work *w, size_t thread, struct range units, float *y)
{
    const size_t lines = w->l->n_out / LINE;
    struct tile t = {.w = w, .s = &w->scratch[thread], .y = y};
    for (size_t u = units.first; u < units.end; u += t.cols / LINE) {
        t.examples = partition_part(w->b->n_rows, u / lines, w->row_parts);
        t.column = u % lines * LINE;
        t.cols = smaller(block_cols(t.column, w->l->n_out), (units.end - u) * LINE);
        if (t.examples.first < t.examples.end) forward_tile(&t);
    }
}

/* ---- backward ---- */

/* One block of the columns of dy. A thread fetches it when it first needs it. These blocks do not
 * depend on the threads, because each has a part of dE. */
struct dy_block {
    const struct layer1_work *w;
    const struct layer1_scratch *scratch;
    struct sums_rows dy;
    size_t number, column, cols;
    struct layer1_fetched *got;
};

/* Rows that are a multiple of 512 bytes apart would share few sets of the cache, so they are
 * copied. Others are only fetched, in the order of memory. */
static const float *block_rows(struct dy_block *k)
{
    size_t B = k->w->b->n_rows;
    float *copy = k->scratch->block;
    struct layer1_fetched *got = k->got;
    if (got->step == k->w->step && got->number == k->number) return got->rows;
    *got = (struct layer1_fetched){.step = k->w->step, .number = k->number, .rows = copy, .ld = k->cols};
    if (k->dy.narrow != NULL) {
        bf16_widen(B, k->cols, k->dy.narrow + k->column, k->dy.ld, copy, k->cols);
    } else if (k->dy.ld % 128 == 0) {
        for (size_t r = 0; r < B; r++)
            memcpy(copy + r * k->cols, k->dy.wide + r * k->dy.ld + k->column, k->cols * sizeof *copy);
    } else {
        got->rows = k->dy.wide + k->column;
        got->ld = k->dy.ld;
        for (size_t r = 0; r < B; r++)
            for (size_t c = 0; c < k->cols; c += LINE) PREFETCH_FAR(got->rows + r * got->ld + c);
    }
    return got->rows;
}

static const float *block_total(struct dy_block *k)
{
    const float *dy = block_rows(k);
    if (!k->got->has_total) sums_add_rows(k->w->b->n_rows, k->cols, dy, k->got->ld, k->got->total);
    k->got->has_total = true;
    return k->got->total;
}

/* S for all ids of a feature. */
static void sum_with_usual(struct dy_block *k, struct kernel_ids ids, size_t usual, float *sums)
{
    const float *total = block_total(k);
    float *own = memset(sums + usual * k->cols, 0, k->cols * sizeof *sums), others[KERNEL_COLS] = {0};
    struct kernel_ids before = ids, after = ids;
    before.n = usual;
    after.n -= usual + 1;
    after.t_off += usual + 1;
    k->w->l->kernels->sum(&before, k->got->rows, k->got->ld, k->cols, sums);
    k->w->l->kernels->sum(&after, k->got->rows, k->got->ld, k->cols, own + k->cols);
    sums_add_rows(ids.n, k->cols, sums, k->cols, others);
    for (size_t c = 0; c < k->cols; c++) own[c] = total[c] - others[c];
}

static void feature_backward(struct dy_block *k, size_t i, struct sums *s)
{
    const struct layer1_work *w = k->w;
    const struct layer1_feature *f = &w->features[i];
    const struct batch_id *id = f->id;
    size_t U = id->n_distinct, dim = f->input->width, N = w->l->n_out;
    if (!share_take_one(&s->share, (ADD_COST * visited(f) + (U + FEATURE_ROWS) * dim) * k->cols / LINE)) return;
    const float *dy = block_rows(k);
    const float *scale = scale_of(f, (struct range){0, w->b->n_rows}, k->scratch->scale);
    float *sums = k->scratch->p, *transposed = sums + (size_t)PIECE * KERNEL_COLS;
    struct gemm dw = {.m = dim, .n = k->cols, .b = {sums, k->cols, false},
                      .c = s->grad + f->w + k->column, .ldc = N, .ld_start = N};
    struct gemm de = {.n = dim, .k = k->cols, .a = {sums, k->cols, false},
                      .b = {w->params + f->w + k->column, N, true}, .packed = transposed, .ldc = dim};
    if (!f->input->is_given) gemm_pack(de.b, de.k, de.n, 0, 1, transposed);
    prefetch_block(w, i + 1, w->params + k->column, k->cols);
    prefetch_block(w, i, s->grad + k->column, k->cols);
    /* The loop runs once even without ids, because that clears dW. */
    for (size_t u = 0; u == 0 || u < U; u += PIECE, dw.start = dw.c) {
        dw.k = de.m = smaller(U - u, PIECE);
        const struct kernel_ids ids = {de.m, id->t_off + u, id->t_row, id->t_factor, scale};
        if (f->usual != NO_USUAL)
            sum_with_usual(k, ids, f->usual, sums);
        else
            w->l->kernels->sum(&ids, dy, k->got->ld, k->cols, sums);
        dw.a = rows_from(w, f, u, dw.k, k->scratch->e);
        dw.a.trans = true;
        gemm_chain(&dw);
        if (f->input->is_given) continue;
        de.c = f->de + (k->number * U + u) * dim;
        gemm_chain(&de);
    }
    sums_check(s, dim, k->cols, dw.c, N);
}

static void sum_levels(struct dy_block *k, size_t input, struct sums *s)
{
    const struct layer1 *l = k->w->l;
    const struct model_input *in = &l->inputs[input];
    size_t B = k->w->b->n_rows, N = l->n_out;
    if (!share_take_one(&s->share, (B + in->width) * 2 * ADD_COST * k->cols / LINE)) return;
    const float *dy = block_rows(k);
    sums_levels(s, l->w + l->offset[input] * N + k->column, N, in->width, k->w->b->one_hot[in->place], B,
                k->cols, dy, k->got->ld);
}

static void sum_bias(struct dy_block *k, struct sums *s)
{
    size_t B = k->w->b->n_rows;
    if (!share_take_one(&s->share, ADD_COST * B * k->cols / LINE)) return;
    float *sum = memcpy(s->grad + k->w->l->b + k->column, block_total(k), k->cols * sizeof *sum);
    sums_check(s, 1, k->cols, sum, k->cols);
}

void layer1_sums_by_id(const struct layer1_work *w, size_t thread, struct sums_rows dy, struct sums *s)
{
    const struct layer1 *l = w->l;
    struct dy_block k = {.w = w, .scratch = &w->scratch[thread], .dy = dy, .got = &w->scratch[thread].fetched};
    for (; (k.cols = block_cols(k.column, l->n_out)) > 0; k.column += k.cols, k.number++) {
        /* The thread that passes from one block to the next fetches both. */
        if (k.number > 0 && l->n_project > 0) share_take_one(&s->share, FETCH_COST * w->b->n_rows * k.cols / LINE);
        if (layer1_sums_bias_by_id(l)) sum_bias(&k, s);
        for (size_t i = 0; i < l->n_project; i++) feature_backward(&k, i, s);
        for (size_t i = 0; i < l->n_one_hot; i++) sum_levels(&k, l->one_hot[i], s);
    }
}
