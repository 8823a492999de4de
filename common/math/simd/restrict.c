/* Makes the choice of vector instructions follow the C library's, which users can restrict:
 *
 *   GLIBC_TUNABLES=glibc.cpu.hwcaps=-AVX512F               AVX2 at most
 *   GLIBC_TUNABLES=glibc.cpu.hwcaps=-AVX512F,-AVX2,-FMA    plain C
 *
 * VECTOR_CLONES and __builtin_cpu_supports read a table that the compiler's runtime fills. The
 * linker sends the calls that fill it here (--wrap). They come while the program is still being
 * relocated, so this file must not call through the procedure linkage table. */
#if defined(__x86_64__)
#include <stdbool.h>

#if __has_include(<sys/platform/x86.h>)
#include <sys/platform/x86.h>
#endif
#ifdef CPU_FEATURE_ACTIVE /* defined from glibc 2.34 on */
#define IS_ACTIVE(feature) CPU_FEATURE_ACTIVE(feature)
#else
#define IS_ACTIVE(feature) true
#endif

/* NOLINTBEGIN: the names and the layout are the ABI of libgcc and compiler-rt. */
extern struct {
    unsigned vendor, type, subtype, features;
} __cpu_model;
enum { BIT_AVX2 = 1 << 10, BIT_FMA = 1 << 14, BIT_AVX512F = 1 << 15 };

int __real___cpu_indicator_init(void);
int __wrap___cpu_indicator_init(void);

int __wrap___cpu_indicator_init(void)
{
    int result = __real___cpu_indicator_init();
    if (!IS_ACTIVE(AVX512F)) __cpu_model.features &= ~(unsigned)BIT_AVX512F;
    if (!IS_ACTIVE(AVX2) || !IS_ACTIVE(FMA)) __cpu_model.features &= ~(unsigned)(BIT_AVX512F | BIT_AVX2 | BIT_FMA);
    return result;
}
/* NOLINTEND */

/* Applies the user's limit on vector instructions at startup, since nothing else does so in a build without
 * VECTOR_CLONES. */
__attribute__((constructor)) static void restrict_instructions(void)
{
    __wrap___cpu_indicator_init();
}
#else
typedef int restrict_not_x86; /* a file must declare something */
#endif
