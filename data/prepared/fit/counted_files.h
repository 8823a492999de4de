/* The training files of a run whose checkpoints lack the states of its counters. A hot start counts
 * these files again, and must know that they still have the rows that they had. */
#ifndef MTPS_DATA_PREPARED_FIT_COUNTED_FILES_H
#define MTPS_DATA_PREPARED_FIT_COUNTED_FILES_H

#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "common/config/settings.h"
#include "common/store/ckpt/ckpt.h"

#define COUNTED_FILES_ARRAY "counters_files"

/* Appends the bytes of that array. Streams are left out. */
enum status counted_files_list(const struct source_cfg *source, struct buffer *out,
                               struct error *err) MUST_USE;

/* Restricts the checkpoint's data.train to those of its files that are unchanged or have only grown,
 * and warns of the others. ST_NOINPUT if none is left. The arena gets the new names. */
enum status counted_files_select(struct ckpt *ckpt, struct source_cfg *source,
                                 struct arena *arena, struct error *err) MUST_USE;

#endif
