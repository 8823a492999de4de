#include "cli/predict/one_rank.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/os/launcher.h"
#include "common/store/output.h"

/* A wrapper such as `time` puts words before those of the command. */
static bool ends_with_words(const char *line, int argc, char **argv)
{
    size_t end = strlen(line);
    for (int i = argc - 1; i > 0; i--) {
        const size_t n = strlen(argv[i]);
        if (n >= end || memcmp(line + end - n, argv[i], n) != 0) return false;
        end -= n + 1;
    }
    return true;
}

enum copies one_rank_find_copies(int argc, char **argv)
{
    const char *given = launcher_arguments();
    if (launcher_size() == 1 && !launcher_strangers()) return COPIES_NONE;
    if (given && ends_with_words(given, argc, argv)) return COPIES_CERTAIN;
    return !given && launcher_is_parent() ? COPIES_LIKELY : COPIES_NONE;
}

bool one_rank_works(enum copies copies, const char *output)
{
    struct stat out;
    const bool prints = output_is_stdout(output);
    /* A launcher collects the output through a pipe or a terminal, so a file is this rank's own. */
    const bool is_redirected = fstat(STDOUT_FILENO, &out) == 0 && S_ISREG(out.st_mode);
    if (copies == COPIES_NONE || (prints ? is_redirected : copies != COPIES_CERTAIN))
        return true;
    if (launcher_rank() != 0) return false;
    log_line(LOG_WARN, "job",
             "this command works in one process, so all ranks but the first do nothing; "
             "start it without mpirun or srun");
    return true;
}
