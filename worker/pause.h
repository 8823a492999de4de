/* Lets a training wait in memory at the step given by --until, until the process that
 * started it decides. A hyperparameter search then needs no checkpoint for a trial that
 * it drops, and no restart for one that it keeps.
 *
 * The two processes share a socket pair. The training sends one byte when it pauses, and
 * the parent answers with one number. A closed socket means "save a checkpoint and stop",
 * so no work is lost if the parent dies. */
#ifndef MTPS_WORKER_PAUSE_H
#define MTPS_WORKER_PAUSE_H

#include <stdbool.h>
#include <stdint.h>

/* The answers with which the parent process stops a paused training. Any other answer is the step at which to pause
 * next, or 0 to train to the end. */
#define PAUSE_SAVE UINT64_MAX       /* stop after a checkpoint */
#define PAUSE_DROP (UINT64_MAX - 1) /* stop without a checkpoint */

/* ---- the training ---- */

/* Announces the pause and blocks for the answer. PAUSE_SAVE also when the socket fails or a
 * signal requests a stop. */
uint64_t pause_wait(int fd);

/* ---- its parent ---- */

/* Opens the socket pair, whose ends close on exec. False, with nothing set, when the system has no sockets left. */
bool pause_open(int *parent, int *child);

/* For a readable socket: true when the training has paused, false when it has ended. */
bool pause_receive(int fd);

/* Sends the answer to a paused training. False when the training has ended. */
bool pause_answer(int fd, uint64_t answer);

#endif
