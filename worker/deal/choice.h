/* Decides when lanes move between workers, and where to. The decision is a function of the timing samples that it is
 * given; it reads no clock.
 *
 * Lanes move when all of this holds for some window of the newest samples:
 *  - Another assignment of lanes would have shortened the steps by a twentieth, beyond the samples' noise. A short
 *    window needs a larger gain, so a clear case takes three samples.
 *  - The time that was lost in the window is more than a move costs.
 *  - The rest of the run repays the move.
 * Each move doubles the length of samples, and a long time without a move halves it. So a host whose speed keeps
 * changing causes ever fewer moves.
 *
 * Every worker keeps at least one lane, so that its speed can still be measured. */
#ifndef MTPS_WORKER_DEAL_CHOICE_H
#define MTPS_WORKER_DEAL_CHOICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

enum { DEAL_MOST_SAMPLES = 8 }; /* the most timing samples between two decisions on moving lanes */

struct deal_choice;
/* Creates the state for deciding when lanes move between workers. There must be more lanes than workers. */
enum status deal_choice_create(size_t n_lanes, size_t n_workers, struct deal_choice **out, struct error *err) MUST_USE;
void deal_choice_destroy(struct deal_choice *c);

/* Adds a sample: so many steps took `seconds`, of which worker w computed for busy_s[w]. */
void deal_choice_add(struct deal_choice *c, uint64_t steps, double seconds, const double *busy_s);
/* Notes the seconds that the last move of lanes has cost. Until then, a move is assumed to cost one step. */
void deal_choice_moved(struct deal_choice *c, double seconds);

struct deal_verdict {
    double gain;   /* the share of a step's time that moving lanes should save; 0: no move */
    size_t worker; /* the worker whose number of lanes changes most */
    /* The next decision is due after n_samples timing samples of sample_steps steps each. */
    uint64_t n_samples, sample_steps;
};

/* Decides whether lanes move. before[n_workers + 1] has the first lane of each worker, and a move replaces it. */
enum status deal_choice_decide(struct deal_choice *c, uint64_t steps_left, size_t *before, struct deal_verdict *out,
                               struct error *err) MUST_USE;

#endif
