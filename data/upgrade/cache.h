/* Reads what earlier releases have stored about prepared data. Up to 0.2.0, a data set's digest had format 1, which
 * hashes whole files and lacks DIGEST_MARK. */
#ifndef MTPS_DATA_UPGRADE_CACHE_H
#define MTPS_DATA_UPGRADE_CACHE_H

#include "data/prepared/cache/digest.h"

static inline bool upgrade_digest_has_format_1(const char *digest)
{
    return digest[0] != DIGEST_MARK[0];
}

/* Leader. Computes a digest as digest_of_listed() does, but in the format of `stored`, a checkpoint's digest. In
 * format 1 it is "" for Parquet, since that digest depended on the reader of those releases. */
enum status upgrade_digest_like(const char *stored, const struct dataset *d, const struct former_paths *former,
                                char out[DATASET_DIGEST], struct error *err) MUST_USE;

/* Whether this is a file of the cache that only releases up to 0.2.0 wrote. */
bool upgrade_is_cache_file(const char *name);

#endif
