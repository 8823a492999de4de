/* Remembers the hashes of raw files and their ranges in data.cache, so that a file is read
 * once for them. A file counts as unchanged when its path, size, modification time in
 * seconds and a sample of its bytes are the same. Hosts may see different times of one
 * file, so each of the last few counts. Inodes and change times do not matter. */
#ifndef MTPS_DATA_PREPARED_CACHE_CONTENTS_H
#define MTPS_DATA_PREPARED_CACHE_CONTENTS_H

#include "data/raw/io/source_guard.h"
#include "data/raw/io/source_hash.h"

struct contents_key {
    const char *cache, *path;
    struct source_hash part; /* says which bytes of the file are hashed, and how */
};

/* What the cache knows of a file. NEW: it was never read. CHANGED: it was read, and may have changed since. */
enum contents { CONTENTS_NEW, CONTENTS_CHANGED, CONTENTS_KNOWN };

/* Looks up a file's remembered hash, and sets *hash when the contents are known. */
enum contents contents_recall(const struct contents_key *key, struct source_hash *hash);
/* Stores a file's hash in the cache. `before` has the file's size and times from when reading began. Nothing is
 * stored if the file has changed since. */
void contents_remember(const struct contents_key *key, const struct source_guard *before, struct source_hash hash);

/* contents_note_parsed() notes in the cache that a file was parsed, by its size and a sample of its bytes.
 * contents_may_have_moved() tells whether a file of the same size and sample has been noted under any path. Such a
 * file may still differ, but it is worth hashing. Neither reads key->part. */
void contents_note_parsed(const struct contents_key *key);
bool contents_may_have_moved(const struct contents_key *key);

#endif
