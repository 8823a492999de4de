/* The parts of ckpt_attach.c for a job that copies the files of counters ahead of the checkpoint that needs them. Such
 * a copy is a *spare*. Spares wait in a temporary folder beside the checkpoints, where any worker can write them. */
#ifndef MTPS_COMMON_STORE_CKPT_CKPT_SPARES_H
#define MTPS_COMMON_STORE_CKPT_CKPT_SPARES_H

#include <limits.h>
#include <stdatomic.h>

#include "common/store/ckpt/ckpt_attach.h"

#define CKPT_NO_STEP UINT64_MAX

struct ckpt_spares {
    const char *dir;     /* the folder of the run's checkpoints */
    const char *folder;  /* the folder of the spare copies, in `dir` */
    uint64_t unfinished; /* the step of a checkpoint that may still be on its way, or CKPT_NO_STEP */
};

/* Whether these files are large enough to be linked. */
bool ckpt_attachments_are_large(const struct ckpt_attachment *v, size_t n);
/* Whether a file needs a spare copy, because the next checkpoint could not link it. The folder must exist. */
bool ckpt_spare_is_needed(const struct ckpt_spares *s, const struct ckpt_attachment *a);
/* Makes a spare copy of a file, which gets its name once it is verified and synced. Setting *stop ends the copying
 * with ST_STOPPED. */
enum status ckpt_spare_make(const struct ckpt_spares *s, const struct ckpt_attachment *a, const atomic_bool *stop,
                            struct error *err) MUST_USE;
/* Moves the spares of these files into the save's folder, where ckpt_attach() finds them. */
void ckpt_spares_take(struct ckpt_save *save, const char *folder, const struct ckpt_attachment *v, size_t n);

/* For a damaged file of a checkpoint: finds one with this hash in another checkpoint of its run. */
bool ckpt_find_sound_copy(const char *damaged, const char *sha256, char out[PATH_MAX]);

#endif
