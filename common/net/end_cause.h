/* The reason for which a rank ends the job. Its last heartbeats tell the other ranks,
 * which would otherwise only see that its process has ended, and blame it. */
#ifndef MTPS_NET_END_CAUSE_H
#define MTPS_NET_END_CAUSE_H

#include "common/net/transport.h"

/* Words of the error message of a rank that has lost another rank without hearing a reason. `mtps launch` looks for
 * them, because it sees only the ranks' stderr. */
#define END_CAUSE_UNKNOWN "its process has ended while"

/* Sets the failure that this rank's last heartbeats report. Call it before transport_take_word(). */
void transport_set_cause(struct transport *t, enum status st, const struct error *err);

/* The failure of the first rank that was heard to end the job, or ST_OK. It does not wait. */
enum status transport_heard_cause(struct transport *t, struct error *err) MUST_USE;

#endif
