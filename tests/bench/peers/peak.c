/* The bound of in_turn.py: steps that consist of multiply-adds on registers, and nothing else.
 *
 *   peak MULTIPLY_ADDS FILE
 *
 * It writes each step's processor time to FILE, as timing.py does, until it is killed. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "common/base/compiler.h"

#if defined(__AVX512F__)
enum { WIDTH = 16, CHAINS = 24 };
#elif defined(__AVX2__)
enum { WIDTH = 8, CHAINS = 12 };
#else
enum { WIDTH = 4, CHAINS = 24 };
#endif
typedef float vector VECTOR_OF(WIDTH * sizeof(float));

/* The compiler must not know these values, or find that nothing uses the results. */
static volatile vector kept[CHAINS];

static void step(unsigned long long multiply_adds)
{
    vector s[CHAINS];
    const vector half = kept[0] * 0 + 0.5F;
    for (int i = 0; i < CHAINS; i++) s[i] = kept[i];
#pragma GCC unroll 4
    for (unsigned long long left = multiply_adds / WIDTH / CHAINS; left > 0; left--)
#pragma GCC unroll 24
        for (int i = 0; i < CHAINS; i++) s[i] = s[i] * half + half;
    for (int i = 0; i < CHAINS; i++) kept[i] = s[i];
}

int main(int argc, char **argv)
{
    FILE *log = argc == 3 ? fopen(argv[2], "w") : NULL;
    if (log == NULL) {
        fputs("usage: peak MULTIPLY_ADDS FILE\n", stderr);
        return EXIT_FAILURE;
    }
    do {
        const clock_t start = clock();
        step(strtoull(argv[1], NULL, 10));
        const double us = 1e6 * (double)(clock() - start) / CLOCKS_PER_SEC;
        fprintf(log, "{\"serial_us\": %.0f, \"phases\": []}\n", us);
    } while (fflush(log) == 0);
    (void)fclose(log);
    return EXIT_FAILURE;
}
