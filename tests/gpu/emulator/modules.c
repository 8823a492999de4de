/* The driver's functions that load modules (module_abi.h), and launch their kernels. */
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "tests/gpu/emulator/device.h"
#include "tests/gpu/emulator/grid.h"
#include "tests/gpu/emulator/streams.h"

/* Only the kernel's own bytes of the arguments are queued. */
struct launch {
    const struct emulated_kernel *kernel;
    uint32_t blocks;
    unsigned char arguments[MOST_ARGUMENT_BYTES];
};

/* The file stays open, because the loader would take another one of the same number for this library. */
static void *load_library(const void *bytes, size_t n)
{
    char path[64];
    const int fd = memfd_create("kernels", MFD_CLOEXEC);
    if (fd < 0) return NULL;
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    void *library = write(fd, bytes, n) == (ssize_t)n ? dlopen(path, RTLD_NOW | RTLD_LOCAL) : NULL;
    if (!library) close(fd);
    return library;
}

int cuModuleLoadData(void **module, const void *image)
{
    ENTER_DEVICE();
    struct emulated_image head;
    if (!image) return CUDA_ERROR_INVALID_VALUE;
    if (strncmp(image, EMULATED_IMAGE_MAGIC, sizeof head.magic)) return CUDA_ERROR_INVALID_IMAGE;
    memcpy(&head, image, sizeof head);
    *module = load_library((const unsigned char *)image + sizeof head, head.bytes);
    struct emulated_module *m = *module ? dlsym(*module, "emulated_module") : NULL;
    if (!m) {
        const char *why = dlerror();
        return device_refuse(CUDA_ERROR_INVALID_IMAGE, "the kernels cannot be loaded: %s",
                             why ? why : "no memory file");
    }
    grid_connect(m);
    return CUDA_SUCCESS;
}

int cuModuleGetFunction(const struct emulated_kernel **kernel, void *module, const char *name)
{
    ENTER_DEVICE();
    char symbol[256];
    if (!module) return CUDA_ERROR_INVALID_HANDLE;
    snprintf(symbol, sizeof symbol, "emulated_kernel_%s", name);
    *kernel = dlsym(module, symbol);
    return *kernel ? CUDA_SUCCESS : device_refuse(CUDA_ERROR_NOT_FOUND, "no kernel is named %s", name);
}

static void run_launch(const void *arguments)
{
    const struct launch *l = arguments;
    grid_run(l->kernel, l->blocks, l->arguments);
}

int cuLaunchKernel(const struct emulated_kernel *kernel, unsigned grid_x, unsigned grid_y, unsigned grid_z,
                   unsigned block_x, unsigned block_y, unsigned block_z, unsigned shared_bytes, struct stream *s,
                   void **parameters, void **extra)
{
    ENTER_DEVICE();
    if (!kernel) return CUDA_ERROR_INVALID_HANDLE;
    if (!grid_x || grid_x > INT32_MAX || !parameters || !parameters[0]) return CUDA_ERROR_INVALID_VALUE;
    if (grid_y != 1 || grid_z != 1 || block_x != kernel->threads || block_x > MOST_THREADS || block_y != 1 ||
        block_z != 1 || shared_bytes || extra)
        return device_refuse(CUDA_ERROR_NOT_SUPPORTED, "%s needs a row of blocks of %u threads, without dynamic memory",
                             kernel->name, kernel->threads);
    if (kernel->argument_bytes > MOST_ARGUMENT_BYTES)
        return device_refuse(CUDA_ERROR_INVALID_VALUE, "%s has more than %d bytes of arguments", kernel->name,
                             MOST_ARGUMENT_BYTES);
    struct launch l = {.kernel = kernel, .blocks = grid_x};
    memcpy(l.arguments, parameters[0], kernel->argument_bytes);
    const size_t bytes = offsetof(struct launch, arguments) + kernel->argument_bytes;
    return stream_add(s, &(struct work){kernel->name, run_launch, &l, bytes});
}
