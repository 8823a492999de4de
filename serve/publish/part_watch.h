/* Detects damage in the *parts* of a published version, the files that the job's next version would reuse instead of
 * writing them again. A part is read again only if its size, times or identity have changed (its *stamp*), or if a
 * periodic check is due (common/base/os/recheck.h). One thread at a time calls these functions. */
#ifndef MTPS_SERVE_PUBLISH_PART_WATCH_H
#define MTPS_SERVE_PUBLISH_PART_WATCH_H

#include "serve/versions/version_folder.h"

struct part_watch { /* begins zeroed, with the folder set */
    const struct version_folder *folder;
    struct watched_part {
        char id[BUNDLE_ID];
        uint64_t stamp; /* the file's recheck_stamp() when it was last found intact; 0: it is suspect */
        uint64_t bytes;
    } v[PARTS_MAX];
    size_t n;
    double read_at; /* the clock_seconds() when all parts were last read */
};

/* Watches exactly these parts from now on. New ones among them count as sound, so the caller must
 * have just written them, or must verify them before it builds on them. */
void part_watch_set(struct part_watch *w, const struct part_ids *ids);
/* Fails if this watched part is damaged or missing. */
enum status part_watch_check(struct part_watch *w, const char *id, struct error *err) MUST_USE;
/* Verifies all watched parts again if the periodic check is due. part_watch_check() reports what it has found. */
void part_watch_reread(struct part_watch *w);

#endif
