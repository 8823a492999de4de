/* Writes the dense file of a checkpoint. */
#ifndef MTPS_STORE_CKPT_CKPT_DENSE_H
#define MTPS_STORE_CKPT_CKPT_DENSE_H

#include "common/store/ckpt/ckpt.h"

/* Writes dense.h5 into the folder of the checkpoint that is being saved. `save` keeps the names and shapes for the
 * manifest, so the arrays may be freed before the commit. `slots` is the optimiser's state, and several may share a
 * name. */
enum status ckpt_save_dense(struct ckpt_save *save, const struct named_array *tensors, size_t n,
                            const struct ckpt_slot *slots, size_t n_slots, struct ckpt_file_info *info,
                            struct error *err) MUST_USE;

#endif
