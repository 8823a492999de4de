#include "tests/gpu/emulator/compiler.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/gpu/emulator/device.h"

/* The shell gets the folder and then the options. Linking without -fsanitize leaves out the sanitizers' libraries. */
static const char script[] =
    "cd \"$1\" && shift && exec >log 2>&1 && unset LD_PRELOAD\n"
    "flags='-std=c11 -O2 -g1 -fPIC -fvisibility=hidden -U_FORTIFY_SOURCE -I.'\n"
    "cc $flags -ffp-contract=off -fno-math-errno -fno-strict-aliasing -Werror=implicit-function-declaration"
    " -fsanitize=thread,alignment,bounds --param=tsan-instrument-func-entry-exit=0 \"$@\""
    " -include prelude.h -c kernels.c &&\n"
    "cc $flags -shared -Wl,-z,defs,-Bsymbolic,--wrap=memcpy,--wrap=memmove,--wrap=memset hooks.c kernels.o -lm"
    " -o linked.so && mv linked.so module.so\n";

static const struct {
    const char *name;
    const unsigned char *text;
    const size_t *bytes;
} own_files[] = {
    {"tests/gpu/emulator/module_abi.h", embedded_module_abi, &embedded_module_abi_bytes},
    {"prelude.h", embedded_prelude, &embedded_prelude_bytes},
    {"hooks.c", embedded_hooks, &embedded_hooks_bytes},
};
enum { N_OWN_FILES = sizeof own_files / sizeof *own_files };

/* ---- files ---- */

static struct bytes read_file(const char *folder, const char *name)
{
    char path[PATH_MAX];
    struct stat status;
    struct bytes b = {0};
    snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "re");
    if (!file) return b;
    if (!fstat(fileno(file), &status)) {
        b.at = device_zeroed((size_t)status.st_size + 1);
        b.n = fread(b.at, 1, (size_t)status.st_size, file);
    }
    fclose(file);
    return b;
}

static bool write_file(const char *folder, const char *name, const void *bytes, size_t n)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    for (char *slash = path + strlen(folder); (slash = strchr(slash + 1, '/'));) {
        *slash = '\0';
        mkdir(path, 0777);
        *slash = '/';
    }
    FILE *file = fopen(path, "we");
    if (!file) return false;
    const bool is_whole = fwrite(bytes, 1, n, file) == n;
    return !fclose(file) && is_whole;
}

static int remove_entry(const char *path, const struct stat *status UNUSED, int type UNUSED, struct FTW *walk UNUSED)
{
    return remove(path);
}

/* ---- compiling ---- */

/* The script gets its own process group, so that a signal to the job's group does not end it. */
static void run_script(const char *folder, const char *const *options, size_t n_options)
{
    const char *first[] = {"sh", "-c", script, "sh", folder};
    const char **argv = device_zeroed(sizeof first + (n_options + 1) * sizeof *argv);
    memcpy(argv, first, sizeof first);
    for (size_t i = 0; i < n_options; i++) argv[sizeof first / sizeof *first + i] = options[i];
    posix_spawnattr_t attributes;
    sigset_t none;
    sigemptyset(&none);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP);
    pid_t pid;
    if (!posix_spawn(&pid, "/bin/sh", NULL, &attributes, (char *const *)argv, environ))
        while (waitpid(pid, NULL, 0) < 0 && errno == EINTR) continue;
    posix_spawnattr_destroy(&attributes);
    free(argv);
}

static struct bytes compile(const struct source_file *files, size_t n_files, const char *const *options,
                            size_t n_options, struct bytes *log)
{
    char folder[PATH_MAX];
    const char *temporary = getenv("TMPDIR");
    snprintf(folder, sizeof folder, "%s/mtps-kernels-XXXXXX", temporary && *temporary ? temporary : "/tmp");
    if (!mkdtemp(folder)) return (struct bytes){0};
    bool ok = true;
    for (size_t i = 0; i < N_OWN_FILES; i++)
        ok &= write_file(folder, own_files[i].name, own_files[i].text, *own_files[i].bytes);
    for (size_t i = 0; i < n_files; i++)
        ok &= write_file(folder, i ? files[i].name : "kernels.c", files[i].text, strlen(files[i].text));
    if (ok) run_script(folder, options, n_options);
    const struct bytes library = read_file(folder, "module.so");
    if (!library.at) *log = read_file(folder, "log");
    nftw(folder, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
    return library;
}

/* ---- the cache ---- */

static uint64_t hash_more(uint64_t hash, const void *bytes, size_t n)
{
    for (size_t i = 0; i < n; i++) hash = hash_mix(hash + ((const unsigned char *)bytes)[i]);
    return hash_pair(hash, n);
}

static uint64_t hash_inputs(const struct source_file *files, size_t n_files, const char *const *options,
                            size_t n_options)
{
    uint64_t hash = hash_more(0, script, sizeof script);
    for (size_t i = 0; i < N_OWN_FILES; i++) hash = hash_more(hash, own_files[i].text, *own_files[i].bytes);
    for (size_t i = 0; i < n_options; i++) hash = hash_more(hash, options[i], strlen(options[i]));
    for (size_t i = 0; i < n_files; i++) {
        hash = hash_more(hash, files[i].name, strlen(files[i].name));
        hash = hash_more(hash, files[i].text, strlen(files[i].text));
    }
    return hash;
}

/* An entry is written under the name of its lock, and then renamed. Processes that want the same one wait for the first
 * of them. One that may not write to the cache compiles for itself. */
struct bytes compiler_build(const struct source_file *files, size_t n_files, const char *const *options,
                            size_t n_options, struct bytes *log)
{
    char name[32], path[PATH_MAX], lock_path[PATH_MAX];
    snprintf(name, sizeof name, "%016" PRIx64 ".so", hash_inputs(files, n_files, options, n_options));
    struct bytes library = read_file(CACHE_FOLDER, name);
    if (library.at) return library;
    snprintf(path, sizeof path, "%s/%s", CACHE_FOLDER, name);
    snprintf(lock_path, sizeof lock_path, "%s.new", path);
    mkdir(CACHE_FOLDER, 0777);
    const int lock = open(lock_path, O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    const bool is_locked = lock >= 0 && !flock(lock, LOCK_EX);
    library = read_file(CACHE_FOLDER, name);
    if (!library.at) {
        library = compile(files, n_files, options, n_options, log);
        if (library.at && is_locked && !ftruncate(lock, 0) && write(lock, library.at, library.n) == (ssize_t)library.n)
            rename(lock_path, path);
    }
    if (is_locked) flock(lock, LOCK_UN); /* a child that was forked meanwhile shares the lock */
    if (lock >= 0) close(lock);
    return library;
}
