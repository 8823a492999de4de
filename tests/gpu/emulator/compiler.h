/* Builds a module (module_abi.h) with the host's cc. Results are cached in the build's folder, by a hash of all their
 * texts and options. Any thread may call it. */
#ifndef MTPS_EMULATOR_COMPILER_H
#define MTPS_EMULATOR_COMPILER_H

#include <stddef.h>

struct source_file {
    const char *name, *text;
};

/* Bytes from malloc() that are followed by a zero. */
struct bytes {
    char *at;
    size_t n;
};

/* The first file includes the others. The library's `at` is NULL after a failure, which the log explains. */
struct bytes compiler_build(const struct source_file *files, size_t n_files, const char *const *options,
                            size_t n_options, struct bytes *log);

/* The build embeds these files of this folder. */
extern const unsigned char embedded_module_abi[], embedded_prelude[], embedded_hooks[];
extern const size_t embedded_module_abi_bytes, embedded_prelude_bytes, embedded_hooks_bytes;

#endif
