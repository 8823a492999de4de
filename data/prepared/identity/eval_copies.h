/* Leaves the copies (copied_files.h) out of data.valid or data.eval, so that no row counts twice in a metric. The files
 * are compared before they are parsed, since a bundle and data.one_pass have no counts of their rows. */
#ifndef MTPS_DATA_PREPARED_IDENTITY_EVAL_COPIES_H
#define MTPS_DATA_PREPARED_IDENTITY_EVAL_COPIES_H

#include "common/base/text/text.h"
#include "common/config/settings.h"

struct eval_copies_spec {
    const struct settings *settings;
    const struct source_cfg *source;
    struct text read; /* the paths that a run has read, each with its 0 byte; they stay, also in another folder */
    bool warns;
    bool is_test; /* files on the command line are searched too, since they are measured and not just scored */
};

/* Leaves out, in this process, each file of the source that is a copy of another. It sets *has_any, which may be NULL,
 * if there is one, and never clears it. Files that cannot be listed or read are left for their reader to report. */
enum status eval_copies_leave_out(const struct eval_copies_spec *spec, bool *has_any, struct error *err) MUST_USE;

/* Whether the source has files, and they are not listed as those of data.train, whose copies it would share. */
bool eval_copies_has_own_files(const struct settings *s, const struct source_cfg *source);

#endif
