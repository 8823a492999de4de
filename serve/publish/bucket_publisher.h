/* Takes the versions of a job to an object store (serve/bucket/bucket_index.h has the layout).
 *
 * The job writes each version into a local folder as usual, but uploads it before it gives it its
 * number there. The newest local version is therefore always the one that the store serves, and a
 * store that fails is handled like a full disk: the next version makes up for it.
 *
 * One thread at a time calls these functions. */
#ifndef MTPS_SERVE_PUBLISH_BUCKET_PUBLISHER_H
#define MTPS_SERVE_PUBLISH_BUCKET_PUBLISHER_H

#include "serve/infer/version_parts.h"

struct bucket_publisher;
/* Begins a generation at the address, which ends the publishing of any earlier job. Then it leaves
 * in the local folder only the version that the store serves. */
enum status bucket_publisher_open(const char *address, const char *dir,
                                  struct bucket_publisher **out,
                                  struct error *err) MUST_USE;
void bucket_publisher_close(struct bucket_publisher *p); /* NULL is fine */

struct bucket_publication {
    uint64_t number;
    const char *temp;             /* the local folder with the version's own files */
    const struct part_ids *parts; /* that it names */
    bool is_tried_again;          /* by the caller if it fails, so it is given up early */
};
/* Uploads the parts that the generation lacks, and then the version. ST_BUSY if a later job has
 * taken over the address. err must not be NULL. */
enum status bucket_publisher_upload(struct bucket_publisher *p,
                                    const struct bucket_publication *v,
                                    struct error *err) MUST_USE;
/* Call it when the uploaded version is in the local folder, and that folder has been trimmed. It
 * removes the published versions but the newest `keep`, and then the parts that none needs. */
enum status bucket_publisher_trim(struct bucket_publisher *p, size_t keep,
                                  struct error *err) MUST_USE;

#endif
