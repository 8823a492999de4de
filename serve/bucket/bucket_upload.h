/* Puts a version into an object store, so that it appears whole or not at all. */
#ifndef MTPS_SERVE_BUCKET_BUCKET_UPLOAD_H
#define MTPS_SERVE_BUCKET_BUCKET_UPLOAD_H

#include "serve/bucket/bucket_index.h"

/* Uploads the files of a version's local folder to FOLDER/NUMBER, the model file last. Its parts
 * must be there already. After a failure, the version may exist all the same. */
enum status bucket_upload_version(const char *local, const char *folder, uint64_t number,
                                  struct error *err) MUST_USE;
/* Uploads LOCAL/NAME to FOLDER/NAME. */
enum status bucket_upload_file(const char *local, const char *folder, const char *name,
                               struct error *err) MUST_USE;
/* ST_CANTCREATE if the index is that of one version, where a writer needs a folder of them. */
enum status bucket_check_writable(const struct bucket_index *x, const char *address,
                                  struct error *err) MUST_USE;

#endif
