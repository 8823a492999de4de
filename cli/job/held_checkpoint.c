/* Compares the checkpoints that the ranks hold (held_checkpoint.h). */
#include "cli/job/held_checkpoint.h"

#include <poll.h>
#include <string.h>

enum { MOST_ATTEMPTS = 20, PAUSE_MS = 100 };

enum status held_checkpoint_agree(struct job *j, const struct ckpt_hold *hold, struct error *err)
{
    const char *own = ckpt_hold_sha256(hold);
    char *leaders = j->leader ? (char *)own : NULL;
    enum status st = ST_OK;
    TRY(job_tell(j, &leaders, err));
    if (own && leaders && strcmp(own, leaders) != 0) {
        error_set(err, ST_BUSY, "the ranks have found different contents in the checkpoint's folder");
        st = error_hint(err, ST_BUSY, "if mtps forget was rewriting it, run the same command again");
    }
    if (!j->leader) mem_free(leaders);
    return job_agree(j, st, "opening the checkpoint", err);
}

/* Tries again if the checkpoint is replaced between the holds of two ranks. */
static enum status hold_everywhere(struct job *j, const char *path, struct ckpt_hold **hold, struct error *err)
{
    struct error why = {0};
    for (int attempt = 1;; attempt++) {
        struct ckpt_hold *next = ckpt_hold(path); /* first, so that a source that is held already stays as it is */
        if (next) {
            ckpt_release(*hold);
            *hold = next;
        }
        const enum status st = held_checkpoint_agree(j, *hold, &why);
        if (st != ST_BUSY || attempt == MOST_ATTEMPTS) {
            if (st != ST_OK) *err = why;
            return st;
        }
        ckpt_release(*hold);
        *hold = NULL;
        poll(NULL, 0, PAUSE_MS);
    }
}

enum status held_checkpoint_take_source(struct job *j, struct hot_start *hot, struct error *err)
{
    char *path = j->leader ? hot->path : NULL;
    TRY(job_tell(j, &path, err));
    if (!path) {
        ckpt_release(hot->hold);
        hot->hold = NULL;
        return ST_OK;
    }
    const enum status st = hold_everywhere(j, path, &hot->hold, err);
    if (!j->leader) mem_free(path);
    TRY(st);
    return job_agree(j, hot_start_match_hold(hot, err), "opening the checkpoint", err);
}
