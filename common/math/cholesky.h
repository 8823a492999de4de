/* Solves the small systems of Newton's method, with the same bits on every processor. */
#ifndef MTPS_COMMON_MATH_CHOLESKY_H
#define MTPS_COMMON_MATH_CHOLESKY_H

#include <math.h>
#include <stddef.h>

/* Replaces v[n] by a^-1 v. The matrix a[n, n] is positive definite. Only its lower triangle is read,
 * and that is overwritten. */
static inline void cholesky_solve(double *a, size_t n, double *v)
{
    for (size_t i = 0; i < n; i++) {
        double *row = a + i * n;
        for (size_t j = 0; j <= i; j++) {
            for (size_t k = 0; k < j; k++) row[j] -= row[k] * a[j * n + k];
            row[j] = j < i ? row[j] / a[j * n + j] : sqrt(row[i]);
        }
        for (size_t k = 0; k < i; k++) v[i] -= row[k] * v[k];
        v[i] /= row[i];
    }
    for (size_t i = n; i-- > 0;) {
        for (size_t k = i + 1; k < n; k++) v[i] -= a[k * n + i] * v[k];
        v[i] /= a[i * n + i];
    }
}

#endif
