/* What a kernel may use beside plain C. NVRTC compiles kernels as C++, so they are written in the part that both
 * languages share: no compound literals, no designated initialisers, and casts from void pointers.
 *
 * A kernel is launched as blocks of CARD_BLOCK threads, and has one argument, a struct. All threads of a block must
 * reach each card_barrier(), and all threads of a warp each card_exchange(). Floats are never added atomically, since
 * their sum would then depend on the order of the threads. */
#ifndef MTPS_CUDA_KERNEL_INC
#define MTPS_CUDA_KERNEL_INC

#include <stdint.h>

#include "common/cuda/launch.h"

#ifdef __CUDACC_RTC__
#define CARD_KERNEL(name, arguments)                                                                                   \
    extern "C" __global__ void __launch_bounds__(CARD_BLOCK) name(const __grid_constant__ arguments a)
#endif
#define CARD_SHARED __shared__
#define CARD_UNROLL _Pragma("unroll")
#define CARD_UNROLL_4 _Pragma("unroll 4")

ALWAYS_INLINE uint32_t card_block(void)
{
    return blockIdx.x;
}

ALWAYS_INLINE uint32_t card_blocks(void)
{
    return gridDim.x;
}

ALWAYS_INLINE uint32_t card_thread(void)
{
    return threadIdx.x;
}

/* The thread's number among those of all blocks. */
ALWAYS_INLINE uint32_t card_index(void)
{
    return blockIdx.x * CARD_BLOCK + threadIdx.x;
}

ALWAYS_INLINE void card_barrier(void)
{
    __syncthreads();
}

/* Returns the x of the thread whose number differs from this one's in these bits. */
ALWAYS_INLINE float card_exchange(float x, int bits)
{
    return __shfl_xor_sync(0xffffffffU, x, bits);
}

/* The sum of x over `n` neighbouring threads, a power of two up to CARD_WARP. Each of them gets it. */
ALWAYS_INLINE float card_sum(float x, int n)
{
    for (int bits = n / 2; bits > 0; bits /= 2) x += card_exchange(x, bits);
    return x;
}

/* The atomic functions return the old value. */
ALWAYS_INLINE uint32_t card_add_32(uint32_t *to, uint32_t x)
{
    return atomicAdd(to, x);
}

ALWAYS_INLINE uint64_t card_add_64(uint64_t *to, uint64_t x)
{
    return atomicAdd((unsigned long long *)to, (unsigned long long)x);
}

ALWAYS_INLINE uint32_t card_or_32(uint32_t *to, uint32_t bits)
{
    return atomicOr(to, bits);
}

/* Stores x if *to is `expected`. */
ALWAYS_INLINE uint64_t card_swap_64(uint64_t *to, uint64_t expected, uint64_t x)
{
    return atomicCAS((unsigned long long *)to, (unsigned long long)expected, (unsigned long long)x);
}

/* These read a word that other threads of the kernel may change atomically. */
ALWAYS_INLINE uint32_t card_peek_32(const uint32_t *at)
{
    return __ldcg(at);
}

ALWAYS_INLINE uint64_t card_peek_64(const uint64_t *at)
{
    return __ldcg((const unsigned long long *)at);
}

#endif
