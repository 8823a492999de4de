/* Lets ranks claim work (work_claim.h). A claim is a symbolic link whose name is the work's hash, and whose target
 * is the rank. */
#include "cli/predict/work_claim.h"

#include <glob.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/launcher.h"

static bool is_file(const char *path, const struct stat *file)
{
    struct stat found;
    return stat(path, &found) == 0 && found.st_dev == file->st_dev && found.st_ino == file->st_ino;
}

/* Whether the process has the file open. `descriptors` is a pattern for the numbers to look at. */
static bool has_open(long pid, const char *descriptors, const struct stat *file)
{
    char pattern[64];
    glob_t found;
    bool has = false;
    snprintf(pattern, sizeof pattern, "/proc/%ld/fd/%s", pid, descriptors);
    if (glob(pattern, GLOB_NOSORT, NULL, &found) != 0) return false;
    for (size_t i = 0; !has && i < found.gl_pathc; i++) has = is_file(found.gl_pathv[i], file);
    globfree(&found);
    return has;
}

/* Whether our output goes to mpirun, which collects it through a terminal or a pipe. */
static bool prints_to_mpirun(struct launcher_ancestors a)
{
    struct stat out;
    if (!a.daemon || fstat(STDOUT_FILENO, &out) != 0) return false;
    if (isatty(STDOUT_FILENO)) return has_open(a.started, "1", &out);
    return S_ISFIFO(out.st_mode) && has_open(a.daemon, "*", &out);
}

bool work_claim_has_own_input(void)
{
    struct stat in;
    if (fstat(STDIN_FILENO, &in) != 0) return false;
    /* mpirun forwards its standard input to rank 0, so there any pipe is assumed to come from mpirun. Looking for
     * the pipe among mpirun's open files, as below, could miss it, since mpirun may already have closed its end. */
    if (launcher_rank() == 0 && S_ISFIFO(in.st_mode)) return false;
    return !is_file("/dev/null", &in) && !has_open(launcher_ancestors().daemon, "*", &in);
}

/* Hashes an argument and the file that it names. Each rank may see another file under one name, as with /dev/fd/3 or
 * in its own container. */
static uint64_t add_word(uint64_t hash, const char *word)
{
    struct stat file;
    const char *value = strchr(word, '=');
    hash = hash_bytes(word, strlen(word), hash);
    if (stat(word, &file) != 0 && (!value || stat(value + 1, &file) != 0)) return hash;
    hash = hash_pair(hash, hash_pair(file.st_dev, file.st_ino));
    return S_ISREG(file.st_mode) ? hash_bytes(&file.st_ctim, sizeof file.st_ctim, hash) : hash;
}

static bool has_key(const char *text, const char *key)
{
    while ((text = strstr(text, key))) {
        text += strlen(key);
        if (strspn(text + strspn(text, "\"' "), ":=")) return true;
    }
    return false;
}

/* Whether a command-line argument might set a data source's `command`, a program that produces the rows and could
 * give each rank different ones. This guesses from the text of the argument and of a YAML file that it names,
 * because the parsed settings would be known only after every rank had loaded the bundle. */
static bool may_give_command(const char *word)
{
    enum { MOST_BYTES = 1 << 20 };
    const char *value = strchr(word, '='), *ending = strrchr(word, '.');
    char *text;
    size_t bytes;
    if (has_key(word, "command")) return true;
    if (!ending || (strcmp(ending, ".yaml") != 0 && strcmp(ending, ".yml") != 0)) return false;
    if (file_read_all(value ? value + 1 : word, &text, &bytes, MOST_BYTES, NULL) != ST_OK) return true;
    const bool may = has_key(text, "command") || has_key(text, "include");
    mem_free(text);
    return may;
}

uint64_t work_claim_identify(int argc, char **argv)
{
    const struct launcher_ancestors a = launcher_ancestors();
    if (!prints_to_mpirun(a)) return 0;
    const char *job = getenv("PMIX_NAMESPACE"); /* one daemon may serve several jobs */
    uint64_t hash = add_word(hash_pair((uint64_t)a.daemon, a.daemon_began), ".");
    if (job) hash = hash_bytes(job, strlen(job), hash);
    if (work_claim_has_own_input()) hash = add_word(hash, "/dev/stdin");
    for (int i = 0; i < argc; i++) {
        if (strchr(argv[i], '$') || may_give_command(argv[i])) return 0;
        hash = add_word(hash, argv[i]);
    }
    return hash;
}

bool work_claim_take(uint64_t work)
{
    /* Open MPI removes its folder after the job. A script may give each rank another TMPDIR. */
    const char *folder = getenv("PMIX_SERVER_TMPDIR");
    char path[PATH_MAX], rank[32], holder[sizeof rank] = "";
    struct stat link;
    snprintf(path, sizeof path, "%s/mtps-claim-%016" PRIx64, folder ? folder : "/tmp", work);
    snprintf(rank, sizeof rank, "%ld", launcher_rank());
    return symlink(rank, path) == 0 || lstat(path, &link) != 0 || link.st_uid != geteuid() ||
           readlink(path, holder, sizeof holder - 1) < 0 || strcmp(holder, rank) == 0;
}
