#include "tests/unit/layer1_wide.h"

#include <math.h>

#define VW 16

struct wide {
    float v[VW];
};

static struct wide wide_of(float x)
{
    struct wide w;
    for (size_t i = 0; i < VW; i++) w.v[i] = x;
    return w;
}

static struct wide wide_fma(struct wide a, struct wide b, struct wide c)
{
    for (size_t i = 0; i < VW; i++) c.v[i] = fmaf(a.v[i], b.v[i], c.v[i]);
    return c;
}

#define V struct wide
#define LOAD(p) (*(const struct wide *)(p))
#define STORE(p, x) (*(struct wide *)(p) = (x))
#define ZERO() wide_of(0)
#define BROADCAST(x) wide_of(x)
#define FMA(a, b, c) wide_fma(a, b, c)
#define ADD(a, b) wide_fma(a, wide_of(1), b)
#define MUL(a, b) wide_fma(a, b, wide_of(-0.0f))
#define KERNELS layer1_wide_kernels
#define NAME "wide"
#define STRIP_ROWS 4
#define STRIP_VECTORS 4
#include "model/layer1_kernels_vector.inc"
