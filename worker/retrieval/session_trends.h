/* Gives the items of a session their trends in popularity (data/prepared/retrieval/popularity.h). They describe the
 * rows that are being learnt, so they are found again after a resume, and nothing stores them. */
#ifndef MTPS_WORKER_RETRIEVAL_SESSION_TRENDS_H
#define MTPS_WORKER_RETRIEVAL_SESSION_TRENDS_H

#include "worker/session/session.h"

/* Both functions below are collective, and must be called after session_renew_items(). They do nothing if the
 * retrieval task has no item biases, or if data.shuffle is off. */

/* Computes the items' trends in popularity from the training rows of a finished log. */
enum status session_trends_of_log(struct session *s, struct error *err) MUST_USE;
/* Computes the items' trends in popularity from the rows of a pass. */
enum status session_trends_of_pass(struct session *s, const struct dataset *pass, struct error *err) MUST_USE;

#endif
