/* A bundle is scored in one process. If mpirun starts such a command several times, each rank would print all rows.
 * But equal words are not equal work: a script may give each rank its own folder, and each host has its own disks.
 * So a rank stays idle only if another one certainly does its work. */
#ifndef MTPS_CLI_PREDICT_ONE_RANK_H
#define MTPS_CLI_PREDICT_ONE_RANK_H

#include <stdbool.h>
#include <stddef.h>

/* Whether other ranks run the same command. */
enum copies { COPIES_NONE, COPIES_POSSIBLE, COPIES_CERTAIN };

/* Call this before cli_parse(), which changes the words. */
enum copies one_rank_find_copies(int argc, char **argv);
/* Whether this process writes the output, which is a path or "-". `inputs` are the files on the command line.
 * The first of several ranks warns. */
bool one_rank_works(enum copies copies, const char *const *inputs, size_t n_inputs,
                    const char *output);

#endif
