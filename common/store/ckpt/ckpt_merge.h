/* Rewrites an incremental checkpoint and those that it builds on as one full checkpoint. */
#ifndef MTPS_STORE_CKPT_CKPT_MERGE_H
#define MTPS_STORE_CKPT_CKPT_MERGE_H

#include "common/store/ckpt/ckpt.h"

/* Copies the dense file of a checkpoint into the temporary folder of a checkpoint that is being saved. */
enum status ckpt_copy_dense(struct ckpt *c, struct ckpt_save *save, struct ckpt_file_info *info,
                            struct error *err) MUST_USE;

/* Writes the verified contents of `c`, and of the checkpoints that it builds on, as one full checkpoint in `dir`.
 * The caller frees *path with mem_free(). */
enum status ckpt_merge(struct ckpt *c, const char *dir, char **path, struct error *err) MUST_USE;

/* The changes that ckpt_merge_with() makes while it merges: another configuration, another state file, and rows to
 * leave out. */
struct ckpt_rewrite {
    const char *config;
    const struct named_array *state;
    size_t n_state;
    const struct ckpt_attachment *attached; /* [n_attached] files of counters' states; NULL: those of the checkpoint */
    size_t n_attached;
    /* Whether a row is left out, or NULL. Several threads call it at the same time. */
    bool (*drops)(const void *arg, size_t table, uint64_t key);
    const void *arg;
    bool replaces; /* replace the checkpoint of that step in `dir`, which may be c itself */
};
enum status ckpt_merge_with(struct ckpt *c, const struct ckpt_rewrite *changes, const char *dir, char **path,
                            struct error *err) MUST_USE;

#endif
