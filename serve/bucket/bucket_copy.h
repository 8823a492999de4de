/* A temporary copy of one version at an address, for a command that opens a bundle once. It lies
 * in $TMPDIR, or in /tmp. A model that was opened from it stays usable when it is closed. */
#ifndef MTPS_SERVE_BUCKET_BUCKET_COPY_H
#define MTPS_SERVE_BUCKET_BUCKET_COPY_H

#include "serve/bucket/bucket_index.h"

struct bucket_copy {
    char temp[PATH_MAX]; /* a private folder; empty if there is none */
};

/* Makes only the empty folder. */
enum status bucket_copy_create(struct bucket_copy *c, struct error *err) MUST_USE;
/* Makes it a folder of versions whose newest is the one that the address names, or the newest
 * there. Close *c also after a failure. */
enum status bucket_copy_fetch(struct bucket_copy *c, const char *address,
                              struct error *err) MUST_USE;
void bucket_copy_close(struct bucket_copy *c);

#endif
