/* Looks at the checkpoint that a path or an address stands for, without reading its weights. */
#ifndef MTPS_STORE_CKPT_CKPT_PEEK_H
#define MTPS_STORE_CKPT_CKPT_PEEK_H

#include "common/store/ckpt/manifest.h"

/* Gives the named checkpoint, or a run's best one, or else its newest (mem_free). Unlike ckpt_resolve(), it does not
 * skip one that is damaged or rolled back. For an address, it gives a temporary folder that has only the manifest. */
enum status ckpt_peek(const char *path, char **out, struct error *err) MUST_USE;

/* Opens the checkpoint that ckpt_peek() chooses, and reads its training state. Its other files are neither fetched
 * nor checked, so only its manifest and that state may be used. */
enum status ckpt_peek_state(const char *path, struct ckpt **out, struct error *err) MUST_USE;

/* Opens only the manifest and the training state in the folder of one checkpoint. */
enum status ckpt_open_state(const char *folder, struct ckpt **out, struct error *err) MUST_USE;

#endif
