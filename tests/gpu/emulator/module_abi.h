/* What the emulated card shares with a module of kernels. A module is a shared library that the emulated NVRTC builds
 * from a source, prelude.inc and hooks.inc. */
#ifndef MTPS_EMULATOR_MODULE_ABI_H
#define MTPS_EMULATOR_MODULE_ABI_H

#include <stddef.h>
#include <stdint.h>

enum { ACCESS_READS = 0, ACCESS_WRITES = 1, ACCESS_ATOMIC = 2 };

/* A module's image is this header and the library's bytes. */
#define EMULATED_IMAGE_MAGIC "mtps emulated 1"
struct emulated_image {
    char magic[sizeof EMULATED_IMAGE_MAGIC];
    uint64_t bytes;
};

struct emulated_place {
    uint32_t thread, block, blocks;
};

/* The symbol emulated_module. The card sets the members from `place` on when it loads the module. */
struct emulated_module {
    const unsigned char *constants; /* which end before `shared` */
    unsigned char *shared, *shared_end;
    const struct emulated_place *place;
    void (*access)(const void *at, size_t bytes, unsigned how);
    void (*barrier)(void);
    uint64_t (*shuffle)(uint32_t mask, uint64_t value, uint32_t bits);
    void (*fail)(const char *deed, const char *file, uint32_t line); /* does not return; the file may be NULL */
};

/* The symbol emulated_kernel_NAME. */
struct emulated_kernel {
    const char *name;
    void (*run)(const void *arguments);
    size_t argument_bytes;
    uint32_t threads; /* of a block */
    const struct emulated_module *module;
};

#endif
