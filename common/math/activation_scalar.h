/* The activations and their gradients for one float. The CPU and the card both compile this file. Products and sums
 * stand apart, so both get the same bits. common/math/vec.h has the activations of arrays. */
#ifndef MTPS_MATH_ACTIVATION_SCALAR_H
#define MTPS_MATH_ACTIVATION_SCALAR_H

#include <math.h>
#include <stdint.h>
#include <string.h>

#include "common/base/compiler.h"
#include "common/math/tiny.h"

/* Returns max(x, 0), written so that NaN stays NaN: a diverged model must not look healthy. */
ALWAYS_INLINE float relu_of(float x)
{
    return x <= 0 ? 0 : x;
}

/* The gradient of the input, where the output is y and has the gradient dy. */
ALWAYS_INLINE float relu_gradient(float y, float dy)
{
    return y > 0 ? dy : 0;
}

/* 2^n, -126 <= n <= 127. */
ALWAYS_INLINE float exp_power_of_two(int32_t n)
{
    uint32_t bits = ((uint32_t)n + 127) << 23;
    float x;
    memcpy(&x, &bits, sizeof x);
    return x;
}

/* Gives r and k for x = k ln 2 + r, |r| <= ln 2 / 2. */
ALWAYS_INLINE float exp_reduced(float x, int32_t *exponent)
{
    float k = x * 1.44269504f + 12582912.0f; /* 1.5 * 2^23: rounds to an integer */
    uint32_t bits;
    memcpy(&bits, &k, sizeof bits);
    *exponent = (int32_t)(bits - UINT32_C(0x4b400000));
    k -= 12582912.0f;
    return (x - k * 0.693145752f) - k * 1.42860677e-6f;
}

/* e^r of such an r. It sums the Taylor series, whose 8th term is below 2^-27. */
ALWAYS_INLINE float exp_series(float r)
{
    float p = 1.98412698e-4f;
    p = p * r + 1.38888889e-3f;
    p = p * r + 8.33333333e-3f;
    p = p * r + 4.16666667e-2f;
    p = p * r + 0.166666667f;
    p = p * r + 0.5f;
    return 1.0f + (r + r * r * p);
}

/* Gates and activations use e^-|x|, which cannot overflow, and take it as 0 below `least`. The
 * exponent stops a little below that point, so that no subnormal number arises on the way. */
struct exp_cutoff {
    float least, lowest_exponent;
};

static const struct exp_cutoff USUAL_CUTOFF = {TINY_VALUE, -36.0f};

ALWAYS_INLINE float falling_reduced(struct exp_cutoff cut, float x, int32_t *k)
{
    const float falling = -fabsf(x), lowest = cut.lowest_exponent;
    return exp_reduced(falling < lowest ? lowest : falling, k);
}

ALWAYS_INLINE float falling_power(struct exp_cutoff cut, float r, int32_t k)
{
    const float e = exp_series(r) * exp_power_of_two(k);
    return e < cut.least ? 0.0f : e;
}

/* It limits the exponent a second time. Without AVX-512's masks, the compiler also computes the
 * power for an x beyond the cutoff, and only then discards it. */
ALWAYS_INLINE float falling_exp(struct exp_cutoff cut, float x)
{
    enum { LEAST_POWER = -110 }; /* below that of any cutoff */
    int32_t k;
    const float r = falling_reduced(cut, x, &k);
    return falling_power(cut, r, k < LEAST_POWER ? LEAST_POWER : k);
}

/* 1 / (1 + e^-x), from e = falling_exp(x). */
ALWAYS_INLINE float sigmoid_from(float x, float e)
{
    return (x < 0 ? e : 1.0f) / (1.0f + e);
}

ALWAYS_INLINE float sigmoid_of(float x)
{
    return sigmoid_from(x, falling_exp(USUAL_CUTOFF, x));
}

/* sigmoid(x) and its slope g (1 - g), without the cancellation of 1 - g. */
struct sigmoid_slope {
    float g, slope;
};

ALWAYS_INLINE struct sigmoid_slope sigmoid_slope_from(float x, float e)
{
    float big = 1.0f / (1.0f + e), small = e * big;
    const struct sigmoid_slope at = {x < 0 ? small : big, small * big};
    return at;
}

ALWAYS_INLINE struct sigmoid_slope sigmoid_slope_of(float x)
{
    return sigmoid_slope_from(x, falling_exp(USUAL_CUTOFF, x));
}

/* Odd series where 1 - e would cancel, else (1 - e) / (1 + e) with e = exp(-2|x|). */
ALWAYS_INLINE float tanh_of(float x)
{
    float a = fabsf(x), s = x * x;
    float e = falling_exp(USUAL_CUTOFF, 2.0f * a);
    float big = (1.0f - e) / (1.0f + e);
    float p = -8.86323553e-3f;
    p = p * s + 2.18694885e-2f;
    p = p * s - 5.39682540e-2f;
    p = p * s + 0.133333333f;
    p = p * s - 0.333333333f;
    float small = a + a * s * p;
    return copysignf(a < 0.35f ? small : big, x);
}

/* The gradient of tanh's input, where the output is y and has the gradient dy. */
ALWAYS_INLINE float tanh_gradient(float y, float dy)
{
    return dy * (1.0f - y * y);
}

/* gelu(x) = x/2 (1 + tanh(u)) = x sigmoid(2u), u = sqrt(2/pi) (x + 0.044715 x^3).
 * The sigmoid does not cancel where tanh(u) is near -1. */
ALWAYS_INLINE float gelu_of(float x)
{
    return x * sigmoid_of(1.59576912f * (x + 0.044715f * x * x * x));
}

/* gelu'(x) = g + x g (1 - g) 2u', g = sigmoid(2u). Beyond |x| = 20 g is 0 or 1, and
 * the square of x could overflow. */
ALWAYS_INLINE float gelu_gradient(float x, float dy)
{
    float z = x > 20.0f ? 20.0f : x;
    z = z < -20.0f ? -20.0f : z;
    float s = z * z;
    struct sigmoid_slope at = sigmoid_slope_of(1.59576912f * (z + 0.044715f * z * s));
    float du2 = 1.59576912f * (1.0f + 0.134145f * s);
    return tiny_flush(dy * (at.g + z * at.slope * du2));
}

/* silu(x) = x sigmoid(x) and the gradient of x, from e = falling_exp(x). */
ALWAYS_INLINE float silu_from(float x, float e)
{
    return x * sigmoid_from(x, e);
}

ALWAYS_INLINE float silu_gradient_from(float x, float e, float dy)
{
    struct sigmoid_slope at = sigmoid_slope_from(x, e);
    return tiny_flush(dy * (at.g + x * at.slope));
}

ALWAYS_INLINE float silu_of(float x)
{
    return silu_from(x, falling_exp(USUAL_CUTOFF, x));
}

ALWAYS_INLINE float silu_gradient(float x, float dy)
{
    return silu_gradient_from(x, falling_exp(USUAL_CUTOFF, x), dy);
}

/* Returns a term of training's softmax, before it is divided by the sum of its row's terms. */
ALWAYS_INLINE float softmax_term(float x_minus_max)
{
    return falling_exp(USUAL_CUTOFF, x_minus_max);
}

#endif
