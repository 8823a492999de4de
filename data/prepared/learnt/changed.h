/* Tells whether the files that a training has read are still the same. */
#ifndef MTPS_DATA_PREPARED_LEARNT_CHANGED_H
#define MTPS_DATA_PREPARED_LEARNT_CHANGED_H

#include "data/prepared/learnt/record.h"

/* A hash of the side tables whose columns a training's row filters read, or 0 if there are none. Event logs and
 * tables with times are left out, because their new rows say nothing about older examples. */
uint64_t learnt_hash_sides(const struct schema *s, const struct learnt_split *split);

/* What has become of the training files of the run that wrote a checkpoint. */
struct own_files {
    size_t n, n_lost; /* the run's files, and those that are gone or rewritten; n is 0 if none is listed */
    bool is_list_cut; /* the checkpoint's list of files is incomplete, so none is compared, and n is 0 */
    /* Patterns for the files that are unchanged, or have only grown. */
    struct list_cfg intact;
    /* Patterns for all files of the source but the unchanged ones. */
    struct list_cfg newer;
    const char *other; /* a file of the source that is new or rewritten, or NULL */
    /* Whether at least one of the run's training files was deleted, as opposed to rewritten with other contents. */
    bool has_deleted;
};
/* Looks for the training files of the run that wrote the checkpoint, among those that the source has now. The arena
 * gets the names. */
enum status learnt_find_own_files(struct ckpt *ckpt, const struct source_cfg *source, struct arena *arena,
                                  struct own_files *out, struct error *err) MUST_USE;

#endif
