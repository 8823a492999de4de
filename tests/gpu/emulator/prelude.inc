/* What a kernel sees of CUDA when the host's compiler takes it as C (common/cuda/kernel.inc). */
#include <math.h>
#include <stdbool.h>
#include <string.h>

#include "tests/gpu/emulator/module_abi.h"

extern struct emulated_module emulated_module;

#define CARD_KERNEL(name, arguments)                                                                                   \
    static inline __attribute__((always_inline)) void name(const arguments a);                                         \
    static void emulated_run_##name(const void *a)                                                                     \
    {                                                                                                                  \
        name(*(const arguments *)a);                                                                                   \
    }                                                                                                                  \
    __attribute__((visibility("default"))) const struct emulated_kernel emulated_kernel_##name = {                     \
        "the kernel " #name, emulated_run_##name, sizeof(arguments), CARD_BLOCK, &emulated_module};                    \
    static inline void name(const arguments a)

/* These never change within a thread. */
struct emulated_index {
    uint32_t x;
};
__attribute__((const)) struct emulated_index emulated_thread(void);
__attribute__((const)) struct emulated_index emulated_block(void);
__attribute__((const)) struct emulated_index emulated_blocks(void);
#define threadIdx emulated_thread()
#define blockIdx emulated_block()
#define gridDim emulated_blocks()

/* Blocks run one after the other, and so can use the same variables. */
#define __shared__ static __attribute__((used, section("emulated_shared")))

void __syncthreads(void);

uint64_t emulated_shuffle(uint32_t mask, uint64_t value, uint32_t bits);
#define __shfl_xor_sync(mask, x, bits)                                                                                 \
    __extension__({                                                                                                    \
        union {                                                                                                        \
            uint64_t word;                                                                                             \
            __typeof__(+(x)) value;                                                                                    \
        } exchanged = {0};                                                                                             \
        exchanged.value = (x);                                                                                         \
        exchanged.word = emulated_shuffle(mask, exchanged.word, bits);                                                 \
        exchanged.value;                                                                                               \
    })

/* Each takes a word of 4 or 8 bytes, and returns its old value. */
uint64_t emulated_add(void *at, size_t bytes, uint64_t x);
uint64_t emulated_or(void *at, size_t bytes, uint64_t x);
uint64_t emulated_swap(void *at, size_t bytes, uint64_t expected, uint64_t x);
uint64_t emulated_peek(const void *at, size_t bytes);
uint64_t emulated_add_float(void *at, size_t bytes, double x);

#define EMULATED_ON_WORD(f, at) _Generic(*(at), int: f, unsigned: f, unsigned long long: f)
#define atomicAdd(at, x)                                                                                               \
    ((__typeof__(*(at)))_Generic(*(at), float: emulated_add_float, double: emulated_add_float, int: emulated_add,      \
                                 unsigned: emulated_add, unsigned long long: emulated_add)(at, sizeof *(at), x))
#define atomicOr(at, x) ((__typeof__(*(at)))EMULATED_ON_WORD(emulated_or, at)(at, sizeof *(at), x))
#define atomicCAS(at, old, x) ((__typeof__(*(at)))EMULATED_ON_WORD(emulated_swap, at)(at, sizeof *(at), old, x))
#define __ldcg(at) ((__typeof__(*(at)))EMULATED_ON_WORD(emulated_peek, at)(at, sizeof *(at)))

/* The compiler instruments a copy of one word, but may expand a longer one without any check. */
void *__wrap_memcpy(void *to, const void *from, size_t bytes);
void *__wrap_memset(void *to, int value, size_t bytes);
#undef memcpy
#undef memset
#define memcpy(to, from, bytes)                                                                                        \
    (__builtin_constant_p(bytes) && (bytes) <= 8 && !((bytes) & ((bytes)-1)) ? __builtin_memcpy(to, from, bytes)       \
                                                                             : __wrap_memcpy(to, from, bytes))
#define memset __wrap_memset
