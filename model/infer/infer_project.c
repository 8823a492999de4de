/* Layer 1 from rows that were multiplied ahead of time: for every example a sum of
 * projected rows, those of near tables first and then those of far ones, each in order
 * of name; then the inputs that are not projected. */
#include <string.h>

#include "common/math/gemm/gemm.h"
#include "common/math/vec.h"
#include "common/math/vec_impl.h"
#include "model/layers/gather.h"
#include "model/infer/infer_impl.h"

enum { LISTED = 6144 }; /* projected rows that are added together */
enum { SHORT_LIST = 8 }; /* of an example, on average */

/* Projected rows that wait to be added to those of examples [begin, end) of the chunk. */
struct infer_lists {
    size_t begin, end, n;
    size_t width; /* of a projected row */
    uint32_t first[NET_CHUNK + 1]; /* first[l]: of example begin + l */
    float scale[LISTED];
    const float *row[LISTED + VEC_AHEAD];
};

struct infer_lists *infer_lists_create(struct arena *arena)
{
    struct infer_lists *p;
    return ARENA_ARRAY(arena, p, 1);
}

/* A part needs the rows themselves. */
static bool only_layer1_reads(const struct model *m, size_t input)
{
    for (size_t i = 0; i < m->net.n_parts; i++)
        if (net_depends_on(&m->net, m->net.parts[i].buf, input)) return false;
    return m->x_offset[input] != NET_NONE;
}

size_t infer_projected_width(const struct infer *f)
{
    const struct model *m = f->m;
    if (m->net.x_block == NET_NONE || m->net.n_attentions > 0 || m->ensemble != NULL) return 0;
    bool any = m->net.n_parts == 0;
    for (size_t i = 0; i < m->n_inputs && !any; i++) any = m->inputs[i].kind == INPUT_ID && only_layer1_reads(m, i);
    return any ? m->net.buffers[NET_Y].width : 0;
}

/* A table of vectors would be stored twice, and a request may replace its rows. */
bool infer_projects(const struct infer *f, size_t input)
{
    if (f->m->inputs[input].is_given) return false;
    return f->m->inputs[input].kind == INPUT_ID && only_layer1_reads(f->m, input) && infer_projected_width(f) > 0;
}

/* First row of the input's weights. */
static size_t first_row(const struct infer *f, size_t input)
{
    size_t row = 0;
    for (size_t i = 0; f->order[i] != input; i++) row += f->m->inputs[f->order[i]].width;
    return row;
}

void infer_project(const struct infer *f, size_t input, const float *row, float *out)
{
    size_t ld = f->m->net.buffers[NET_Y].width, dim = f->m->inputs[input].width;
    struct gemm g = {.m = 1, .n = ld, .k = dim, .a = {row, dim, false},
                     .b = {f->w + first_row(f, input) * ld, ld, false}, .ldc = ld};
    g.c = out;
    gemm_chain(&g);
}

/* ---- sums ---- */

enum { AT_ONCE = 6 }; /* rows that one pass adds */

ALWAYS_INLINE void add_rows(const size_t rows, const struct infer_lists *p, size_t first, float *y)
{
    const size_t width = p->width;
    float scale[AT_ONCE];
    const float *row[AT_ONCE];
#pragma GCC unroll 8
    for (size_t r = 0; r < rows; r++) {
        scale[r] = p->scale[first + r];
        row[r] = p->row[first + r];
    }
    ELEMENTWISE
    for (size_t j = 0; j < width; j++) {
        float sum = y[j];
        /* With this pragma, clang unrolls the inner loop too late to vectorise the outer one. */
#ifndef __clang__
#pragma GCC unroll 8
#endif
        for (size_t r = 0; r < rows; r++) sum += scale[r] * row[r][j];
        y[j] = sum;
    }
}

/* Gives the bits of vec_axpy_lists(), whose tiles do not pay for a few rows. */
VECTOR_CLONES
static void add_short_lists(const struct infer_lists *p, float *y, size_t ld)
{
    for (size_t l = 0; l < p->end - p->begin; l++, y += ld)
        for (size_t at = p->first[l]; at < p->first[l + 1]; at += AT_ONCE)
            switch (p->first[l + 1] - at) {
            case 1: add_rows(1, p, at, y); break;
            case 2: add_rows(2, p, at, y); break;
            case 3: add_rows(3, p, at, y); break;
            case 4: add_rows(4, p, at, y); break;
            case 5: add_rows(5, p, at, y); break;
            default: add_rows(AT_ONCE, p, at, y);
            }
}

static void add_waiting(struct infer_lists *p, bool far, float *y, size_t ld)
{
    if (p->n == 0) return;
    for (size_t i = 0; i < VEC_AHEAD; i++) p->row[p->n + i] = p->row[p->n - 1];
    p->first[p->end - p->begin] = (uint32_t)p->n;
    size_t lists = p->end - p->begin;
    y += p->begin * ld;
    if (far)
        vec_axpy_far_lists(p->width, lists, p->first, p->scale, p->row, y, ld);
    else if (p->n > SHORT_LIST * lists)
        vec_axpy_lists(p->width, lists, p->first, p->scale, p->row, y, ld);
    else
        add_short_lists(p, y, ld);
    p->n = 0;
}

/* The rows of one input of example r, the last that the lists have. When they are full,
 * what waits is added, and the example goes on in the next ones. */
static void list_input(struct infer_lists *p, const struct model_input *in,
                       const struct batch_id *ids, const float *const *projected, size_t r,
                       bool far, float *y, size_t ld)
{
    size_t begin = gather_first(ids, r), end = gather_first(ids, r + 1);
    float scale = end - begin == 1 ? 1 : gather_scale(in->pool, end - begin);
    for (size_t o = begin; o < end; o++) {
        if (p->n == LISTED) {
            add_waiting(p, far, y, ld);
            p->begin = p->end - 1;
            p->first[0] = 0;
        }
        p->scale[p->n] = gather_factor(ids, o, scale);
        p->row[p->n++] = projected[o];
    }
}

/* The projected inputs of near or of far tables. */
static void add_tables(const struct infer *f, const struct batch *b,
                       const struct infer_projected *projected, const struct infer_summed *to,
                       bool far, size_t first, size_t n, struct infer_lists *p)
{
    bool any = false;
    for (size_t i = 0; i < to->n_inputs; i++)
        any |= projected[to->inputs[i]].row != NULL && projected[to->inputs[i]].far == far;
    p->begin = p->n = 0;
    for (size_t r = 0; any && r < n; r++) {
        p->first[r - p->begin] = (uint32_t)p->n;
        p->end = r + 1;
        for (size_t i = 0; i < to->n_inputs; i++) {
            size_t input = to->inputs[i];
            const struct model_input *in = &f->m->inputs[input];
            if (projected[input].row != NULL && projected[input].far == far)
                list_input(p, in, &b->ids[in->place], projected[input].row, first + r, far, to->y, to->ld);
        }
    }
    add_waiting(p, far, to->y, to->ld);
}

void infer_add_projected(const struct infer *f, const struct batch *b,
                         const struct infer_projected *projected, const struct infer_summed *to,
                         size_t first, size_t n, struct infer_work *w)
{
    w->lists->width = f->m->net.buffers[NET_Y].width;
    add_tables(f, b, projected, to, false, first, n, w->lists);
    add_tables(f, b, projected, to, true, first, n, w->lists);
}

static void sum_projected(const struct infer *f, const struct batch *b, const struct infer_projected *projected,
                        size_t first, size_t n, struct infer_work *w)
{
    size_t row = 0, ld = f->m->net.buffers[NET_Y].width;
    memset(w->y, 0, n * ld * sizeof *w->y);
    infer_add_projected(f, b, projected, &(struct infer_summed){f->order, f->n_order, w->y, ld}, first, n, w);
    for (size_t i = 0; i < f->n_order; i++) {
        const struct model_input *in = &f->m->inputs[f->order[i]];
        enum segment_kind kind = in->kind == INPUT_ONE_HOT ? SEGMENT_ONE_HOT : SEGMENT_DENSE;
        const struct segment s = {kind, i, 1, row, in->width, false, 0};
        if (projected[f->order[i]].row == NULL) infer_add_segment(f, &s, true, w);
        row += in->width;
    }
    infer_add_bias(f, n, w);
}

void infer_forward_projected(const struct infer *f, const struct batch *b,
                             const struct model_rows *rows,
                             const struct infer_projected *projected, struct infer_work *w,
                             float *logits)
{
    for (size_t first = 0; first < b->n_rows; first += NET_CHUNK) {
        infer_before_layer1(f, b, rows, first, w);
        sum_projected(f, b, projected, first, w->chunk->n, w);
        infer_after_layer1(f, w);
        infer_copy_logits(f->m, w->chunk, logits + first * f->m->n_tasks);
    }
}
