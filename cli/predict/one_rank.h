/* A bundle is scored in one process. If mpirun or srun starts such a command several times, only the first
 * rank works, because each would print all rows. But a script that gives each rank its own files must keep all ranks. */
#ifndef MTPS_CLI_PREDICT_ONE_RANK_H
#define MTPS_CLI_PREDICT_ONE_RANK_H

#include <stdbool.h>

/* Whether other ranks run the same command. */
enum copies { COPIES_NONE, COPIES_LIKELY, COPIES_CERTAIN };

/* Call this before cli_parse(), which changes the words. */
enum copies one_rank_find_copies(int argc, char **argv);
/* Whether this process writes the output, which is a path or "-". The first of several ranks warns. */
bool one_rank_works(enum copies copies, const char *output);

#endif
