/* Keeps the copies that a run has left out (data/prepared/identity/copied_files.h) away from the commands that read its
 * files again: a resume, counters, and the rows that are split off those files. */
#ifndef MTPS_DATA_PREPARED_LEARNT_UNREAD_COPIES_H
#define MTPS_DATA_PREPARED_LEARNT_UNREAD_COPIES_H

#include "common/config/settings.h"

struct ckpt;

/* Leaves out, in this process, each training or validation file that is a copy of another, unless the checkpoint's run
 * has read it. *has_any, which may be NULL, says whether there is one. No training file is read if their sizes are the
 * recorded ones. Files that cannot be listed or read are left for their reader to report. */
enum status unread_copies_leave_out(const struct settings *s, struct ckpt *ckpt, bool *has_any,
                                    struct error *err) MUST_USE;
/* Does so only for the files that data.valid lists itself, and never clears *has_any. */
enum status unread_copies_leave_out_valid(const struct settings *s, struct ckpt *ckpt, bool *has_any,
                                          struct error *err) MUST_USE;

#endif
