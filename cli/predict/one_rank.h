/* Decides which ranks do the work when mpirun starts a command that scores a bundle. That needs only one process, so
 * each rank would otherwise print all rows.
 *
 * Equal command lines do not prove equal work: a script may give each rank its own folder, and each host has its own
 * disks. So a rank stays idle only if another one certainly produces the same output. */
#ifndef MTPS_CLI_PREDICT_ONE_RANK_H
#define MTPS_CLI_PREDICT_ONE_RANK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* How certain it is that mpirun has started the very same command on other ranks too. */
enum copy_certainty { COPIES_NONE, COPIES_POSSIBLE, COPIES_CERTAIN };

struct copies_of_command {
    enum copy_certainty certainty; /* how surely other ranks run the same command, by mpirun's command line */
    uint64_t work;                 /* equal on ranks with the same launch, folder and arguments; or 0 */
};

/* Finds out whether other ranks run the same command. Call it before cli_parse(), which changes argv. */
struct copies_of_command one_rank_find_copies(int argc, char **argv);
/* Whether this process writes the output, which is a path or "-". `inputs` are the files on the command line.
 * The first of several ranks warns. */
bool one_rank_works(struct copies_of_command copies, const char *const *inputs, size_t n_inputs, const char *output);

#endif
