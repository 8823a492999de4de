#include "cli/predict/one_rank.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "cli/predict/work_claim.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/launcher.h"
#include "common/store/output.h"

/* Removes the word from the end of the line, if it stands there. */
static bool cut_word(char *line, const char *word)
{
    const size_t end = strlen(line), n = strlen(word);
    if (n >= end || line[end - n - 1] != ' ' || strcmp(line + end - n, word) != 0) return false;
    line[end - n - 1] = '\0';
    return true;
}

static bool is_among(const char *word, const char *const *names)
{
    const char *slash = strrchr(word, '/');
    for (; *names; names++)
        if (strcmp(slash ? slash + 1 : word, *names) == 0) return true;
    return false;
}

/* Returns how many of the following words are values of this option of MPICH's mpirun. */
static int count_values(const char *option, const char *next)
{
    static const char *const with_one[] = {"f",        "hostfile", "machinefile", "host", "hosts",
                                           "bind-to",  "map-by",   "launcher",    "wdir", "iface",
                                           "genvlist", "envlist",  NULL};
    static const char *const with_pair[] = {"genv", "env", NULL};
    if (*option != '-' || strchr(option, '=')) return 0;
    const char *name = option + strspn(option, "-");
    if (is_among(name, with_pair)) return strchr(next, '=') ? 1 : 2;
    return is_among(name, with_one);
}

/* Whether this word, which stands before mtps in the launcher's command, cannot give the ranks different work: it is
 * an option, a number, a variable or a known wrapper such as `time`. An unknown program might. */
static bool is_neutral(const char *word)
{
    static const char *const wrappers[] = {"time",    "timeout", "env", "nice", "nohup", "numactl",
                                           "taskset", "stdbuf",  "sh",  "bash", "exec",  NULL};
    const char *unit = word + strspn(word, "0123456789,-.");
    const bool is_number = !*unit || (unit > word && !unit[1] && strchr("smhd", *unit));
    return *word == '-' || is_number || strchr(word, '=') || is_among(word, wrappers);
}

/* Whether mpirun starts mtps in the same way on all ranks: directly, and not through a shell or an unknown wrapper
 * that may tell them apart. `line` is the launcher's command line, up to the name of mtps's command. */
static bool starts_only_mtps(char *line)
{
    char *rest;
    const char *word = strtok_r(line, " ", &rest);
    int n_values = 0;
    if (!word) return false;
    for (const char *next; (next = strtok_r(NULL, " ", &rest)); word = next) {
        if (strpbrk(word, "$`;&|<>(\n") || (!n_values && !is_neutral(word))) return false;
        n_values = n_values ? n_values - 1 : count_values(word, next);
    }
    return is_among(word, (const char *const[]){program_invocation_short_name, NULL});
}

static enum copy_certainty certainty_of(char *line, int argc, char **argv)
{
    /* A value of --set may read the rank from the environment. */
    const bool has_variable = strstr(line, "${") != NULL;
    for (int i = argc - 1; i > 0; i--)
        if (!cut_word(line, argv[i])) return COPIES_NONE;
    const char *command = strrchr(argv[0], ' ') + 1; /* the subcommand: argv[0] is a text such as "mtps predict" */
    return !has_variable && cut_word(line, command) && starts_only_mtps(line) ? COPIES_CERTAIN : COPIES_POSSIBLE;
}

struct copies_of_command one_rank_find_copies(int argc, char **argv)
{
    struct copies_of_command copies = {COPIES_NONE, 0};
    if (launcher_start()->role == LAUNCHER_ALONE) return copies;
    char *line = launcher_command();
    if (line)
        copies.certainty = certainty_of(line, argc, argv);
    else if (launcher_is_parent())
        copies.certainty = COPIES_POSSIBLE;
    mem_free(line);
    copies.work = work_claim_identify(argc, argv);
    return copies;
}

/* Whether the path is on a network file system. For a pattern or a new file, its folder decides. */
static bool is_on_shared_disk(const char *path)
{
    enum { NFS = 0x6969, LUSTRE = 0x0bd00bd0, GPFS = 0x47504653, BEEGFS = 0x19830326, CEPH = 0x00c36400 };
    char copy[PATH_MAX];
    struct statfs disk;
    snprintf(copy, sizeof copy, "%s", path);
    for (char *at = copy; statfs(at, &disk) != 0; at = dirname(at))
        if (strcmp(at, ".") == 0 || strcmp(at, "/") == 0) return false;
    const long type = disk.f_type;
    return type == NFS || type == LUSTRE || type == GPFS || type == BEEGFS || type == CEPH;
}

static bool hosts_share_files(const char *const *inputs, size_t n_inputs, const char *output)
{
    for (size_t i = 0; i < n_inputs; i++)
        if (strcmp(inputs[i], "-") != 0 && !strstr(inputs[i], "://") && !is_on_shared_disk(inputs[i])) return false;
    return n_inputs && (output_is_stdout(output) || is_on_shared_disk(output));
}

static const char EVERY_RANK[] = "every rank prints its own result, even for the same rows";
static const char EACH_HOST[] = "one rank of each host scores the files that its host sees";

static void warn(const char *effect)
{
    log_line(LOG_WARN, "job", "this command works in one process, so %s; start it without mpirun or srun", effect);
}

/* Whether an input is the standard input from mpirun, which passes that only to the first rank. */
static bool reads_input_of_mpirun(const char *const *inputs, size_t n_inputs)
{
    for (size_t i = 0; i < n_inputs; i++)
        if (strcmp(inputs[i], "-") == 0) return !work_claim_has_own_input();
    return false;
}

/* Decides whether this rank scores and prints the rows, when mpirun's command line does not show whether other ranks
 * would print the same. Among a host's ranks that have the same working folder and arguments, only one prints. */
static bool prints_own_work(struct copies_of_command copies, const char *const *inputs, size_t n_inputs)
{
    const bool is_one_host = launcher_host().size == launcher_size();
    if (copies.certainty != COPIES_NONE && launcher_rank() == 0 && !(copies.work && is_one_host))
        warn(copies.work ? EACH_HOST : EVERY_RANK);
    if (!copies.work) return true;
    const bool works = reads_input_of_mpirun(inputs, n_inputs) ? launcher_rank() == 0 : work_claim_take(copies.work);
    /* Only one of the idle ranks should print the warning. They compete for a second claim (work_claim.h), under the
     * inverted hash, and the winner prints it. */
    if (!works && is_one_host && work_claim_take(~copies.work))
        warn("only one of the ranks with the same folder and arguments works");
    return works;
}

bool one_rank_works(struct copies_of_command copies, const char *const *inputs, size_t n_inputs, const char *output)
{
    struct stat out;
    const bool prints = output_is_stdout(output);
    /* If stdout is a regular file, a script has given this rank an output of its own, so the rank must write its
     * scores. If mpirun collected the output, stdout would be a pipe or a terminal. */
    if (prints && fstat(STDOUT_FILENO, &out) == 0 && S_ISREG(out.st_mode)) return true;
    const struct launcher_host host = launcher_host();
    const bool is_one_host = host.size == launcher_size();
    /* Under MPICH with several hosts, only the ranks on mpirun's host can see mpirun's command line. All ranks must
     * decide in the same way, so in that case they all ignore what the command line shows. */
    if (copies.certainty != COPIES_CERTAIN || (!is_one_host && launcher_kind() == LAUNCHER_HYDRA))
        return !prints || prints_own_work(copies, inputs, n_inputs);
    const bool is_once = is_one_host || hosts_share_files(inputs, n_inputs, output);
    if (launcher_rank() == 0) warn(is_once ? "all ranks but the first do nothing" : EACH_HOST);
    return (is_once ? launcher_rank() : host.rank) == 0;
}
