/* Opens the card and compiles its kernels (gpu.h, kernels.h). */
#include "worker/gpu/gpu.h"

#include <stdlib.h>

#include "worker/gpu/kernels.h"

static struct card_module modules[2]; /* for f32 and bf16 */

struct card_source gpu_kernels_source(bool bf16)
{
    return (struct card_source){gpu_kernels_text, gpu_kernels_text_bytes, bf16 ? "-DGPU_BF16" : NULL};
}

/* A job that is refused for its data may end while NVRTC still works, which would crash in that library's exit. */
static void join_compilers(void)
{
    for (size_t i = 0; i < sizeof modules / sizeof *modules; i++) card_module_join(&modules[i]);
}

static enum status begin(bool bf16, struct error *err)
{
    TRY(card_open(err));
    if (!modules[bf16].source.text) atexit(join_compilers);
    return card_module_begin(&modules[bf16], gpu_kernels_source(bf16), err);
}

enum status gpu_open(const struct train_cfg *train, struct error *err)
{
    return begin(train->precision == PRECISION_BF16, err);
}

enum status gpu_kernels_load(bool bf16, struct error *err)
{
    TRY(begin(bf16, err));
    return card_module_load(&modules[bf16], err);
}

struct card_launch gpu_kernel(bool bf16, const char *name, size_t threads, const void *arguments)
{
    return (struct card_launch){&modules[bf16], name, threads, arguments};
}
