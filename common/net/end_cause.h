/* The reason for which a rank ends the job. Its last heartbeats tell the other ranks,
 * which would otherwise only see that its process has ended, and blame it. */
#ifndef MTPS_NET_END_CAUSE_H
#define MTPS_NET_END_CAUSE_H

#include "common/net/transport.h"

/* Words of the error message of a rank that has lost another rank without hearing a reason. `mtps launch` looks for
 * them, because it sees only the ranks' stderr. */
#define END_CAUSE_UNKNOWN "its process has ended while"

/* Sets the error with which this rank is ending the job. The rank's remaining heartbeat messages carry it to the
 * other ranks. Call it before transport_take_word(), which blocks all failing ranks but the one that prints its
 * error. */
void transport_set_cause(struct transport *t, enum status st, const struct error *err);

/* Returns the error of the first rank that has told this one that it ends the job, or ST_OK if none has. It does not
 * wait. */
enum status transport_heard_cause(struct transport *t, struct error *err) MUST_USE;

#endif
