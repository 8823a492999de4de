/* Lets the ranks of one host find out, without MPI, that they would print the same result. A script may start
 * mtps on only some ranks, so no rank waits for another: the first one that claims a piece of work does it. */
#ifndef MTPS_CLI_PREDICT_WORK_CLAIM_H
#define MTPS_CLI_PREDICT_WORK_CLAIM_H

#include <stdbool.h>
#include <stdint.h>

/* Returns a hash that is equal for ranks which would print the same result. It covers the mpirun that started them,
 * the current folder, the arguments and the files that these name. It is 0 if the output does not go to mpirun, or
 * if the same arguments may mean something else on another rank. */
uint64_t work_claim_identify(int argc, char **argv);

/* Whether this rank certainly has a standard input of its own, such as a file that a script has redirected, and not
 * the one from mpirun. */
bool work_claim_has_own_input(void);

/* Claims for this rank the right to run the command whose hash from work_claim_identify() is `work`. Returns false
 * if another rank has claimed it. The rank that holds a claim may claim it again. */
bool work_claim_take(uint64_t work);

#endif
