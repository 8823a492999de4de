/* Generations: every start of a job claims one at the address of its mirror, and writes only
 * under its name. The start with the highest name owns the mirror.
 *
 * A name is a number and a random part, such as 000000000007-5f2c9a10, so names sort by age with
 * strcmp(). Two starts that draw the same number still have an order, and the lower one learns of
 * the higher by its next check. No conditional write is needed, only that a listing has what was
 * written before it. */
#ifndef MTPS_STORE_MIRROR_GENERATION_H
#define MTPS_STORE_MIRROR_GENERATION_H

#include <stdbool.h>

#include "common/base/status.h"

#define GENERATION_FOLDER "generations"
enum { GENERATION_LENGTH = 12 + 1 + 8 };

struct generation {
    char name[GENERATION_LENGTH + 1]; /* "" means no generation, and sorts before all others */
};

/* Parses the name of a generation, which is one job's claim to a mirror, from the start of the text. It is "" if
 * there is none. */
struct generation generation_of(const char *text);
bool generation_is_older(struct generation a, struct generation b);
/* Returns a new name for a job's claim to a mirror, which sorts above `last`. */
struct generation generation_after(struct generation last);

/* Each start of a job claims its mirror under a new name, its *generation*. Finds the newest generation of the
 * mirror at this address. */
enum status generation_newest(const char *address, struct generation *out, struct error *err) MUST_USE;
/* Claims the mirror at this address under the name `own`, and checks that no later job has claimed it. `job` is the
 * id of the Slurm job, or NULL. */
enum status generation_claim(const char *address, struct generation own, const char *job, struct error *err) MUST_USE;
/* Whether the claim `g` to the mirror exists, and was made by this Slurm job. */
enum status generation_is_of_job(const char *address, struct generation g, const char *job, bool *out,
                                 struct error *err) MUST_USE;
/* Checks that the claim `own` still owns the mirror. ST_BUSY if a later job has claimed it, and ST_CANTCREATE if
 * this claim has been deleted. */
enum status generation_check(const char *address, struct generation own, struct error *err) MUST_USE;

#endif
