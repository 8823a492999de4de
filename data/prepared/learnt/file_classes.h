/* The one answer to "has this file changed?". Training (match.h), counters (changed.h,
 * worker/counters/counted_files.h) and resuming (cli/job/run_files.h) all compare today's files with a stored list
 * through it. It reads only samples of a file. */
#ifndef MTPS_DATA_PREPARED_LEARNT_FILE_CLASSES_H
#define MTPS_DATA_PREPARED_LEARNT_FILE_CLASSES_H

#include "common/base/containers/sets.h"
#include "data/prepared/learnt/record.h"
#include "data/raw/io/source_guard.h"

/* How one of today's files relates to a file in a stored list. A later value is a closer relation. */
enum file_relation {
    FILE_UNKNOWN,
    FILE_EDITED, /* the file shares only its beginning or its name with the listed one */
    FILE_GROWN,  /* the file begins with the listed file's whole text, perhaps compressed */
    FILE_SAME
};

struct file_match {
    size_t entry;
    enum file_relation relation;
    bool is_proven; /* the file is certainly unchanged, even outside the bytes that were sampled */
};

/* An index for finding which files of a stored list, such as the files that a model has learnt, match one of today's
 * files. Set the first three members, which are borrowed, and zero the rest. */
struct file_index {
    const struct learnt_file *entries;
    size_t n;
    /* NULL, or [n] hashes of the listed files' paths, by which files are then looked up. Such a list has no hashes
     * of the files' first bytes, so it cannot tell that a file has merely grown. */
    const uint64_t *names;

    struct file_match *matches; /* [n_matches] the listed files that the file looked up last relates to */
    size_t n_matches;
    uint64_t hash; /* the sampled hash of the file last looked up; only if the list has names */
    struct key_set keys;
    uint32_t *first, *next;
};
/* Finds all files in the stored list that the file at `path` equals, has grown from or resembles, and sets
 * x->matches. The index is built on first use, in the arena; only x->keys must be closed by the caller. */
enum status file_index_find(struct file_index *x, const char *path, const struct source_guard *state,
                            struct arena *arena, struct error *err) MUST_USE;

struct file_classes {
    struct classified_file {
        struct source_guard state; /* the file's size and times; zeros if it is gone */
        uint64_t hash;
        /* The entry of the stored list that stands for this one of today's files. If the list has file names, it is
         * the entry with the same name. Otherwise it is the entry with the most similar contents. Among equally
         * similar entries, it is the newest that is not matched to another file. */
        struct file_match match;
    } * files;
    struct entry_fate {
        enum file_relation closest; /* the closest relation that any of today's files has to this listed file */
        size_t n_files;             /* today's files that match this listed file, and hold its rows */
    } * fates;
};
/* Matches today's files with a stored list. The arena gets the result. A file that cannot be read is unknown, and
 * its error is returned at the end. */
enum status file_classes_make(struct file_index index, const char *const *paths, size_t n, struct arena *arena,
                              struct file_classes *out, struct error *err) MUST_USE;

#endif
