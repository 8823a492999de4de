/* Processes that do one job together, such as the workers that prepare a data set. Code
 * that knows nothing of MPI talks to the other members through this interface.
 *
 * A NULL team is one process alone. All calls are collective: every member makes them in
 * the same order, from the thread that owns the transport. A member that has failed must
 * still reach the next call, so local work ends with team_agree():
 *
 *   TRY(team_agree(team, read_own_files(..., err), err));
 *
 * ST_PEER means that a member is lost, and no further call may be made. */
#ifndef MTPS_BASE_TEAM_H
#define MTPS_BASE_TEAM_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/containers/buffer.h"
#include "common/base/status.h"
#include "common/base/text/text.h"

struct team {
    size_t self, size; /* this process's index, and the number of processes; 0 is the leader */
    /* Starts to send a copy of the bytes. Messages between two processes keep their order. */
    enum status (*send)(void *link, size_t to, struct text bytes, struct error *err);
    /* Waits for a message, which is valid until the next one from that process. */
    enum status (*receive)(void *link, size_t from, struct text *bytes, struct error *err);
    /* Waits until all messages have left. */
    enum status (*flush)(void *link, struct error *err);
    void *link;
};

static inline size_t team_self(const struct team *t)
{
    return t ? t->self : 0;
}

static inline size_t team_size(const struct team *t)
{
    return t ? t->size : 1;
}

/* Gives every process of the team the failure of the first that has one, with its message. */
enum status team_agree(const struct team *t, enum status mine, struct error *err) MUST_USE;

/* The functions below agree on their outcome, so all members return the same status. A
 * buffer that has failed to grow counts as ST_NOMEM. */

/* Replaces the buffer of every process of the team by the leader's. */
enum status team_tell(const struct team *t, struct buffer *b, struct error *err) MUST_USE;

/* Receives the bytes of one process of the team. They are aligned to 8, and valid during the call. */
typedef enum status team_take(void *arg, size_t from, struct text bytes, struct error *err);
/* Calls `take` at the leader with each process's buffer, in the order of the processes. */
enum status team_gather(const struct team *t, const struct buffer *mine, team_take *take, void *arg,
                        struct error *err) MUST_USE;
/* Replaces each process's buffer by those of all processes of the team, end to end in their order. */
enum status team_concatenate(const struct team *t, struct buffer *b, struct error *err) MUST_USE;
/* Sends out[m] to each process m, and calls `take` with what each process has sent to this one, in the order of the
 * processes. */
enum status team_swap(const struct team *t, const struct buffer *out, team_take *take, void *arg,
                      struct error *err) MUST_USE;
/* Passes the `bytes` bytes of `state` from the leader through all processes in their order. Each calls `update` on
 * them, and all receive the last one's result. Sums that are built this way have the same bits as in one process. */
enum status team_fold(const struct team *t, void *state, size_t bytes, void (*update)(void *arg, void *state),
                      void *arg, struct error *err) MUST_USE;

#endif
