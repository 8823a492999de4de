/* A checkpoint written once more, as a full one. */
#ifndef MTPS_STORE_CKPT_CKPT_MERGE_H
#define MTPS_STORE_CKPT_CKPT_MERGE_H

#include "common/store/ckpt/ckpt.h"

/* Its dense and its state file, into the folder of a save. */
enum status ckpt_copy_dense(struct ckpt *c, const char *temp, struct ckpt_file_info *info,
                            struct error *err) MUST_USE;
enum status ckpt_copy_state(struct ckpt *c, const char *temp, struct ckpt_file_info *info,
                            struct error *err) MUST_USE;

/* One checkpoint in the folder DIR of all that c and its bases hold, checked.
 * Gives its path (mem_free). */
enum status ckpt_merge(struct ckpt *c, const char *dir, char **path,
                       struct error *err) MUST_USE;

#endif
