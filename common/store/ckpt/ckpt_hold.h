/* Keeps a checkpoint unchanged for a reader, while `mtps forget` replaces it or its job deletes it.
 *
 * A reader opens a checkpoint's files by their paths, at many times. While it holds the checkpoint, those paths give
 * the files of one moment (common/base/os/held_files.h), and the writer never waits. Where a file cannot be kept, as
 * on NFS, the held manifest does not match its successor, so reading fails and nothing is mixed.
 *
 * A process must not hold a checkpoint that it replaces itself. */
#ifndef MTPS_COMMON_STORE_CKPT_CKPT_HOLD_H
#define MTPS_COMMON_STORE_CKPT_CKPT_HOLD_H

#include "common/base/status.h"

/* Holds the checkpoint in this folder, with its bases. If the process holds it already, this hold has the same
 * contents. Returns NULL if it does not open, which the reader finds out itself. */
struct ckpt_hold;
struct ckpt_hold *ckpt_hold(const char *path) MUST_USE;
void ckpt_release(struct ckpt_hold *hold);
/* Returns the ckpt_sha256() of the held contents, or NULL for NULL. */
const char *ckpt_hold_sha256(const struct ckpt_hold *hold);

/* Closes the sparse files that an open checkpoint and its bases keep for further reads. A read opens them again. */
struct ckpt;
void ckpt_close_idle_files(struct ckpt *c);

/* ST_BUSY if the process holds the checkpoint at `path`, and that is no longer the one in its folder. */
enum status ckpt_hold_check_in_place(const char *path, struct error *err) MUST_USE;
/* Takes the outcome of reading the checkpoint at `path`. A failure that looks like damage becomes ST_BUSY if the held
 * checkpoint is no longer in that folder, so that no reader falls back to an older one. */
enum status ckpt_hold_explain(const char *path, enum status st, struct error *err) MUST_USE;

#endif
