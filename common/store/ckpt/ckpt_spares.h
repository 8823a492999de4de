/* Copies the files of counters' states in advance, for the next checkpoint that cannot hard-link them
 * (ckpt_attach.h). Such a copy is a *spare*. Spares wait in a temporary folder beside the checkpoints, where any
 * worker can write them. ckpt_attach.c has the code. */
#ifndef MTPS_COMMON_STORE_CKPT_CKPT_SPARES_H
#define MTPS_COMMON_STORE_CKPT_CKPT_SPARES_H

#include <limits.h>
#include <stdatomic.h>

#include "common/store/ckpt/ckpt_attach.h"

#define CKPT_NO_STEP UINT64_MAX

struct ckpt_spares {
    const char *dir;     /* the folder of the run's checkpoints */
    const char *folder;  /* the folder in `dir` where counter files are copied ahead of a checkpoint */
    uint64_t unfinished; /* the step of a checkpoint that may still be being saved, or CKPT_NO_STEP */
};

/* Whether these files of counters' states are large enough to be hard-linked between checkpoints, and not copied. */
bool ckpt_attachments_are_large(const struct ckpt_attachment *v, size_t n);
/* Whether a file of counters' states must be copied in advance, because the next checkpoint could not hard-link it.
 * s->folder must exist. */
bool ckpt_spare_is_needed(const struct ckpt_spares *s, const struct ckpt_attachment *a);
/* Copies the file of counter states `a` into s->folder, so that the next checkpoint need not wait for that copy. The
 * copy gets its final file name only once it is verified and synced. Setting *stop ends the copying with ST_STOPPED. */
enum status ckpt_spare_make(const struct ckpt_spares *s, const struct ckpt_attachment *a, const atomic_bool *stop,
                            struct error *err) MUST_USE;
/* Moves the copies of these files that ckpt_spare_make() has put in `folder` into the checkpoint that is being
 * saved, where ckpt_attach() finds them. */
void ckpt_spares_take(struct ckpt_save *save, const char *folder, const struct ckpt_attachment *v, size_t n);

/* For a damaged file of a checkpoint: finds one with this hash in another checkpoint of its run. */
bool ckpt_find_sound_copy(const char *damaged, const char *sha256, char out[PATH_MAX]);

#endif
