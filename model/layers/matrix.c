/* A weight matrix and its packed copies (matrix.h). */
#include "model/layers/matrix.h"

#include <assert.h>

enum { PIECE = 4096 }; /* floats that a thread packs as one unit of work */

static void *keep(const struct matrix *m, size_t k, size_t n, struct arena *arena)
{
    size_t words = m->bf16 != NULL ? bf16_packed(k, n) : gemm_packed_floats(k, n);
    uint32_t *packed = NULL;
    if (words > 0) ARENA_WITH(mem_hot, arena, packed, words);
    return packed;
}

void matrix_keep_forward(struct matrix *m, struct arena *arena)
{
    m->forward = keep(m, m->in, m->out, arena);
}

void matrix_keep_backward(struct matrix *m, struct arena *arena)
{
    m->backward = keep(m, m->out, m->in, arena);
}

static void pack(const struct matrix *m, const float *params, bool trans, struct share *share)
{
    void *packed = trans ? m->backward : m->forward;
    size_t k = trans ? m->out : m->in, n = trans ? m->in : m->out;
    size_t pieces = k * n / PIECE + 1;
    if (packed == NULL) return;
    /* Take this thread's part of the packing. A transposed copy is given twice the cost, since it takes about twice
     * as long. */
    struct range own = share_take(share, pieces, (trans ? 2 : 1) * k * n / pieces / 8);
    for (size_t i = own.first; i < own.end; i++) {
        const struct gemm_operand w = {params + m->w, m->ldw, trans};
        if (m->bf16 != NULL)
            bf16_pack_part(w, k, n, i, pieces, packed);
        else
            gemm_pack_rows(w, m->rows, k, n, i, pieces, packed);
    }
}

void matrix_pack(const struct matrix *m, const float *params, struct share *share)
{
    pack(m, params, false, share);
    pack(m, params, true, share);
}

static void multiply(const struct matrix *m, const void *packed, struct gemm *g, struct bf16_operands x)
{
    assert(m->rows == NULL || (packed != NULL && matrix_allows_rows(m->bf16)));
    if (m->bf16 != NULL) {
        x.b = packed;
        bf16_run(m->bf16, g, x);
    } else {
        g->packed = packed;
        gemm_run(g);
    }
}

void matrix_forward(const struct matrix *m, const float *params, struct gemm g, struct bf16_operands x)
{
    g.n = m->out;
    g.k = m->in;
    g.b = (struct gemm_operand){params + m->w, m->ldw, false};
    multiply(m, m->forward, &g, x);
}

void matrix_backward(const struct matrix *m, const float *params, struct gemm g, struct bf16_operands x)
{
    g.n = m->in;
    g.k = m->out;
    g.b = (struct gemm_operand){params + m->w, m->ldw, true};
    multiply(m, m->backward, &g, x);
}
