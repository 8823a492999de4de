/* Macros that the files in optimizers/ share. They declare the usual configuration keys, and build an optimiser's
 * kernels from its update loop. */
#ifndef MTPS_KINDS_OPTIMIZER_PARTS_H
#define MTPS_KINDS_OPTIMIZER_PARTS_H

#include "common/base/compiler.h"
#include "common/config/table/option_rows.h"
#include "common/kinds/optimizer.h"

#define LR(default)                                                                                                    \
    {                                                                                                                  \
        "lr", OPTION_REAL, .def = default, .min = 0, .max = 1e6, AT(optimizer_cfg, lr), .flags = OPTION_RESUMABLE,     \
                           .help = "Learning rate."                                                                    \
    }
#define EPS(default)                                                                                                   \
    {                                                                                                                  \
        "eps", OPTION_REAL, .def = default, .min = 0, .max = 1, AT(optimizer_cfg, eps),                                \
                            .help = "Added to the denominator for numerical stability."                                \
    }
#define ACCUMULATOR(default)                                                                                           \
    {                                                                                                                  \
        "initial_accumulator", OPTION_REAL, .def = default, .min = 0, .max = 1e6,                                      \
                                            AT(optimizer_cfg, initial_accumulator),                                    \
                                            .help = "Initial value of the sum of squared gradients."                   \
    }
#define WEIGHT_DECAY                                                                                                   \
    {                                                                                                                  \
        "weight_decay", OPTION_REAL, .def = "0", .min = 0, .max = 1e6, AT(optimizer_cfg, weight_decay),                \
                                     .help = "Decoupled weight decay: each update "                                    \
                                             "subtracts lr * weight_decay * weight."                                   \
    }

/* Defines an optimiser's update() and update_rows() for each instruction set. `loop` is an ALWAYS_INLINE function
 * with the parameters of update(). It must compute the same bits for an element whether that falls into a SIMD
 * vector or into the scalar remainder. It must flush tiny gradients, weights and decaying state to zero
 * (common/math/tiny.h).
 *
 * The common embedding widths get specialised code, so that a row needs no inner loop. The optimiser's function
 * pointers refer to plain wrappers of the multi-versioned functions. Otherwise the dynamic loader would have to
 * choose an instruction set while it relocates those pointers. */
#define OPTIMIZER_KERNELS(loop)                                                                                        \
    ALWAYS_INLINE void each_row(const struct optim *o, size_t n, size_t dim, const float *g, float *const *rows)       \
    {                                                                                                                  \
        const struct optim c = *o;                                                                                     \
        for (size_t i = 0; i < n; i++)                                                                                 \
            if (rows[i]) loop(&c, dim, g + i * dim, rows[i], rows[i] + dim, rows[i] + 2 * dim);                        \
    }                                                                                                                  \
    VECTOR_CLONES static void loop##_rows(const struct optim *o, size_t n, size_t dim, const float *g,                 \
                                          float *const *rows)                                                          \
    {                                                                                                                  \
        if (dim == 1)                                                                                                  \
            each_row(o, n, 1, g, rows);                                                                                \
        else if (dim == 4)                                                                                             \
            each_row(o, n, 4, g, rows);                                                                                \
        else if (dim == 8)                                                                                             \
            each_row(o, n, 8, g, rows);                                                                                \
        else if (dim == 16)                                                                                            \
            each_row(o, n, 16, g, rows);                                                                               \
        else                                                                                                           \
            each_row(o, n, dim, g, rows);                                                                              \
    }                                                                                                                  \
    VECTOR_CLONES static void loop##_weights(const struct optim *o, size_t n, const float *g, float *w, float *first,  \
                                             float *second)                                                            \
    {                                                                                                                  \
        loop(o, n, g, w, first, second);                                                                               \
    }                                                                                                                  \
    static void update_rows(const struct optim *o, size_t n, size_t dim, const float *g, float *const *rows)           \
    {                                                                                                                  \
        loop##_rows(o, n, dim, g, rows);                                                                               \
    }                                                                                                                  \
    static void update(const struct optim *o, size_t n, const float *g, float *w, float *first, float *second)         \
    {                                                                                                                  \
        loop##_weights(o, n, g, w, first, second);                                                                     \
    }

#endif
