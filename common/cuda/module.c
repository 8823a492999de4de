#include "common/cuda/module.h"

#include <stdio.h>

#include "common/base/mem.h"
#include "common/cuda/card_impl.h"
#include "common/cuda/launch.h"

/* NVRTC has no standard headers, but knows memcpy() and the functions of math.h by itself. */
static const char *const header_names[] = {"stdbool.h", "stddef.h", "stdint.h", "string.h", "math.h"};
static const char *const header_texts[] = {
    "", "#pragma once\n#define NULL nullptr\n",
    "#pragma once\n"
    "typedef unsigned char uint8_t; typedef unsigned short uint16_t; typedef unsigned uint32_t;\n"
    "typedef unsigned long uint64_t; typedef int int32_t; typedef long int64_t;\n"
    "#define INT32_MAX 2147483647\n#define UINT32_MAX 4294967295U\n"
    "#define UINT32_C(x) x##U\n#define UINT64_C(x) x##UL\n",
    "", "#pragma once\n#define INFINITY __int_as_float(0x7f800000)\n#define NAN __int_as_float(0x7fc00000)\n"};

static enum status compile_failed(void *program, int result, struct error *err)
{
    size_t bytes = 0;
    cuda.nvrtcGetProgramLogSize(program, &bytes);
    char *log = mem_zeroed(bytes + 1, 1);
    if (log) cuda.nvrtcGetProgramLog(program, log);
    error_set(err, ST_USAGE, "train.device: cuda: NVRTC cannot compile the kernels (error %d): %s", result,
              log ? log : "");
    mem_free(log);
    return error_hint(err, ST_USAGE, "install a complete NVRTC that knows this card, or use --device cpu");
}

/* Without fused multiply-adds, a formula gives the same bits as on the host. */
static enum status compile(void *program, const char *option, int architecture, char **code, struct error *err)
{
    char target[32];
    snprintf(target, sizeof target, "-arch=sm_%d", architecture);
    const char *const options[] = {target, "-default-device", "-fmad=false", "-Drestrict=__restrict__", "-w", option};
    size_t bytes = 0;
    int result = cuda.nvrtcCompileProgram(program, (int)(sizeof options / sizeof *options) - !option, options);
    if (!result) result = cuda.nvrtcGetCUBINSize(program, &bytes);
    if (result) return compile_failed(program, result, err);
    if (!(*code = mem_alloc(bytes))) return mem_error(err, "the card's kernels", bytes);
    cuda.nvrtcGetCUBIN(program, *code);
    return ST_OK;
}

enum status card_compile(struct card_source source, int architecture, char **code, struct error *err)
{
    enum { NEWEST_CUDA = 13 };
    if (!card.is_open) TRY(cuda_load_nvrtc(NEWEST_CUDA, err));
    void *program = NULL;
    char *text = mem_strndup((const char *)source.text, source.bytes);
    const int n_headers = sizeof header_names / sizeof *header_names;
    const bool is_made =
        text && !cuda.nvrtcCreateProgram(&program, text, "kernels", n_headers, header_texts, header_names);
    mem_free(text);
    if (!is_made) return mem_error(err, "the card's kernels", source.bytes);
    const enum status st = compile(program, source.option, architecture, code, err);
    cuda.nvrtcDestroyProgram(&program);
    return st;
}

static void *compile_module(void *module)
{
    struct card_module *m = module;
    m->status = card_compile(m->source, card.architecture, &m->code, &m->failure);
    return NULL;
}

enum status card_module_begin(struct card_module *m, struct card_source source, struct error *err)
{
    if (m->source.text) return ST_OK;
    m->source = source;
    return background_start(&m->compiler, "nvrtc", "the thread that compiles the card's kernels", compile_module, m,
                            err);
}

void card_module_join(struct card_module *m)
{
    background_join(&m->compiler);
}

enum status card_module_load(struct card_module *m, struct error *err)
{
    card_module_join(m);
    if (m->status != ST_OK) {
        *err = m->failure;
        return m->status;
    }
    if (!m->handle) (void)DRIVER(cuModuleLoadData, &m->handle, m->code);
    return card_status(err);
}

void module_queue(const struct card_launch *l, void *stream)
{
    void *function = NULL;
    const void *arguments = l->arguments;
    const unsigned blocks = (unsigned)((l->threads + CARD_BLOCK - 1) / CARD_BLOCK);
    if (blocks && DRIVER(cuModuleGetFunction, &function, l->module->handle, l->kernel))
        (void)DRIVER(cuLaunchKernel, function, blocks, 1, 1, CARD_BLOCK, 1, 1, 0, stream, &arguments, NULL);
}

void card_run(struct card_launch launch)
{
    module_queue(&launch, card.queues[CARD_WORK]);
}
