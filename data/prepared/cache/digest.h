/* The digest of a data set (dataset_digest()), which names its schema and its files. */
#ifndef MTPS_DATA_PREPARED_CACHE_DIGEST_H
#define MTPS_DATA_PREPARED_CACHE_DIGEST_H

#include "common/base/containers/buffer.h"
#include "data/prepared/dataset.h"
#include "data/raw/io/source_hash.h"
#include "data/raw/listing/former_paths.h"

#define DIGEST_MARK "s" /* begins a digest, and names its format */

/* Computes the data set's digest, the hash of its schema and files. It needs the segments, or the sample of
 * data.one_pass. */
enum status digest_set(struct dataset *d, struct error *err) MUST_USE;

/* Recomputes the data set's digest (the hash of its schema and files) after some data files or side table files have
 * been excluded (data/raw/listing/left_out.h). It parses no row. Files that have moved count under their old paths
 * in `former`, which may be NULL here and below. Only the leader calls it. */
enum status digest_of_listed(const struct dataset *d, const struct former_paths *former, char out[DATASET_DIGEST],
                             struct error *err) MUST_USE;

/* Appends the paths that enter the digests of a training, each with its 0 byte: the training files, the validation
 * files, and then those of side tables. `valid` may be NULL. Checkpoints store them in the array DIGEST_PATHS_ARRAY. */
#define DIGEST_PATHS_ARRAY "data_paths"
void digest_list_paths(const struct dataset *train, const struct dataset *valid, struct buffer *out);

/* Gives the hash that names a data set with counters in the cache. It covers the contents of all files, but not
 * their paths. */
void digest_of_counted(const struct dataset *d, char out[DATASET_DIGEST]);

/* Hashes what gives a file's bytes their meaning: the reading options, the schema and the side tables. That is
 * `meaning` in struct inputs. For cache/ only. */
enum status digest_meaning(const struct dataset_spec *spec, const struct former_paths *former, struct source_hash *h,
                           struct error *err) MUST_USE;
/* Tells whether the delay of an event log is measured on the source's rows, and if so adds the contents of its files
 * to the hash. For cache/ only. */
enum status digest_measured_files(const struct dataset_spec *spec, struct source_hash *h, bool *is_measured,
                                  struct error *err) MUST_USE;
/* Adds the paths and all bytes of the source's files and side tables to the hash, and sets *has_parquet if one is a
 * Parquet file. Checkpoints hold the result, so it must not change. */
enum status digest_whole_files(const struct dataset_spec *spec, const struct former_paths *former,
                               struct source_hash *h, bool *has_parquet, struct error *err) MUST_USE;

#endif
