/* The part of a module that is not instrumented. Kernels are compiled with the instrumentation of the sanitizers for
 * threads, alignment and bounds, and these functions take the place of their run-time libraries. */
#include "tests/gpu/emulator/module_abi.h"

extern const unsigned char __ehdr_start[];
extern unsigned char __start_emulated_shared[], __stop_emulated_shared[];
__attribute__((used, section("emulated_shared"))) static unsigned char makes_the_section_exist;

__attribute__((visibility("default"))) struct emulated_module emulated_module = {
    .constants = __ehdr_start, .shared = __start_emulated_shared, .shared_end = __stop_emulated_shared};

/* ---- threads ---- */

struct emulated_index {
    uint32_t x;
};

#define INDEX(name)                                                                                                    \
    struct emulated_index emulated_##name(void)                                                                        \
    {                                                                                                                  \
        return (struct emulated_index){emulated_module.place->name};                                                   \
    }
INDEX(thread)
INDEX(block)
INDEX(blocks)

void __syncthreads(void)
{
    emulated_module.barrier();
}

uint64_t emulated_shuffle(uint32_t mask, uint64_t value, uint32_t bits)
{
    return emulated_module.shuffle(mask, value, bits);
}

/* ---- atomic functions ---- */

static uint64_t load(const void *at, size_t bytes, unsigned how)
{
    if ((uintptr_t)at % bytes) emulated_module.fail("makes a misaligned atomic access", NULL, 0);
    emulated_module.access(at, bytes, how | ACCESS_ATOMIC);
    return bytes == 4 ? *(const uint32_t *)at : *(const uint64_t *)at;
}

static void store(void *at, size_t bytes, uint64_t x)
{
    if (bytes == 4)
        *(uint32_t *)at = (uint32_t)x;
    else
        *(uint64_t *)at = x;
}

uint64_t emulated_peek(const void *at, size_t bytes)
{
    return load(at, bytes, ACCESS_READS);
}

uint64_t emulated_add(void *at, size_t bytes, uint64_t x)
{
    const uint64_t old = load(at, bytes, ACCESS_WRITES);
    store(at, bytes, old + x);
    return old;
}

uint64_t emulated_or(void *at, size_t bytes, uint64_t x)
{
    const uint64_t old = load(at, bytes, ACCESS_WRITES);
    store(at, bytes, old | x);
    return old;
}

uint64_t emulated_swap(void *at, size_t bytes, uint64_t expected, uint64_t x)
{
    const uint64_t old = load(at, bytes, ACCESS_WRITES);
    if (old == (bytes == 4 ? (uint32_t)expected : expected)) store(at, bytes, x);
    return old;
}

uint64_t emulated_add_float(void *at, size_t bytes, double x)
{
    emulated_module.fail("adds a float atomically, so the sum depends on the order of the threads", NULL, 0);
    return 0;
}

/* ---- other accesses ---- */

#define HOOK(name, bytes, how, ...)                                                                                    \
    void __tsan_##name(const void *at __VA_ARGS__)                                                                     \
    {                                                                                                                  \
        emulated_module.access(at, bytes, how);                                                                        \
    }
#define HOOKS(bytes)                                                                                                   \
    HOOK(read##bytes, bytes, ACCESS_READS, )                                                                           \
    HOOK(write##bytes, bytes, ACCESS_WRITES, )                                                                         \
    HOOK(unaligned_read##bytes, bytes, ACCESS_READS, )                                                                 \
    HOOK(unaligned_write##bytes, bytes, ACCESS_WRITES, )
HOOKS(1)
HOOKS(2)
HOOKS(4)
HOOKS(8)
HOOKS(16)
HOOK(read_range, bytes, ACCESS_READS, , size_t bytes)
HOOK(write_range, bytes, ACCESS_WRITES, , size_t bytes)

void __tsan_init(void) {}
void __tsan_func_entry(void *caller) {}
void __tsan_func_exit(void) {}

void *__real_memmove(void *to, const void *from, size_t bytes);
void *__real_memset(void *to, int value, size_t bytes);

void *__wrap_memcpy(void *to, const void *from, size_t bytes)
{
    __tsan_read_range(from, bytes);
    __tsan_write_range(to, bytes);
    return __real_memmove(to, from, bytes);
}

void *__wrap_memset(void *to, int value, size_t bytes)
{
    __tsan_write_range(to, bytes);
    return __real_memset(to, value, bytes);
}

/* clang calls these to copy and clear structs. */
__attribute__((alias("__wrap_memcpy"))) void *__wrap_memmove(void *to, const void *from, size_t bytes);
__attribute__((alias("__wrap_memcpy"))) void *__tsan_memcpy(void *to, const void *from, size_t bytes);
__attribute__((alias("__wrap_memcpy"))) void *__tsan_memmove(void *to, const void *from, size_t bytes);
__attribute__((alias("__wrap_memset"))) void *__tsan_memset(void *to, int value, size_t bytes);

/* What the compiler tells about a failed check begins with its place in the source. */
struct location {
    const char *file;
    uint32_t line, column;
};

void __ubsan_handle_type_mismatch_v1(const struct location *l, const void *at)
{
    emulated_module.fail("makes a misaligned access", l->file, l->line);
}

void __ubsan_handle_out_of_bounds(const struct location *l, const void *index)
{
    emulated_module.fail("indexes an array out of bounds", l->file, l->line);
}
