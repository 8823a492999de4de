/* What the servers hold, as the files that they would save say it. */
#ifndef MTPS_TESTS_ROWS_DIGEST_H
#define MTPS_TESTS_ROWS_DIGEST_H

#include "worker/client/client.h"

/* Digest of all rows, by a save into a temporary folder. */
enum status rows_digest(struct client *c, struct digest *out, struct error *err) MUST_USE;

#endif
