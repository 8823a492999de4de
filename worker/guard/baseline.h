/* The guard's *baseline*: the usual values of its measurements of passes, such as the label rate. A new pass is
 * judged against it.
 *
 * A pass breaks a rule if a measurement is far from its usual values. It is then set aside, and its measurements stay
 * out of the baseline. Later passes count as breaking that rule too, until one is back at the usual level. The change
 * is taken to be real, and becomes the new norm, in two cases:
 *
 *   - All passes of `patience` periods in a row (periods.h) break the rule in the same direction, and a healthy log
 *     could do so (rule_may_last()). For unknown ids, one such pass in each period is enough. If the ids were all
 *     replaced at once (REPLACED_AT_ONCE), two periods are enough.
 *   - The user has accepted such a pass, and the next pass breaks the rule in the same way.
 *
 * A zeroed struct is an empty baseline. */
#ifndef MTPS_WORKER_GUARD_BASELINE_H
#define MTPS_WORKER_GUARD_BASELINE_H

#include "common/base/containers/sets.h"
#include "common/store/codec.h"
#include "data/prepared/rows/packed.h"
#include "worker/guard/rules.h"

enum { BASELINE_ASIDE = 1024, VERDICT_TEXT = 512 };

struct baseline {
    struct key_set keys;
    struct track *tracks; /* [keys.n] the history of each rule's measurement, for each feature or task */
    size_t capacity;
    uint64_t turn; /* the serial number of the current period, usually an hour's passes */
    /* The passes that were set aside since the last time when all rules held, oldest first. */
    struct aside_pass {
        uint64_t pass, turn, checksum;
    } aside[BASELINE_ASIDE];
    size_t n_aside;
};
void baseline_close(struct baseline *base);

struct readings {
    struct reading *v;
    size_t n, n_tasks;
    uint64_t checksum; /* of the pass's rows */
};

struct verdict {
    bool aside;
    bool changed;           /* a lasting change is accepted with this pass */
    const char *rule;       /* the name of the first broken rule, or NULL */
    char why[VERDICT_TEXT]; /* the explanation of how that rule is broken, or "" */
    /* If `changed` is set, an unusual change of the data is now accepted as the new norm. These are the passes that
     * were set aside only because of it, oldest first. */
    uint64_t cleared[BASELINE_ASIDE];
    size_t n_cleared;
    struct text_list new_ids; /* the features whose unknown ids look like new users or items; the guard owns the list */
};

/* Begins a new period. Call it before the period's first pass. */
void baseline_begin_period(struct baseline *base);
/* Compares one measurement of the next pass with its usual values, and returns whether it would break the guard's
 * rule for that measurement. Harmless causes, such as a gap in the log, are not considered here. */
struct finding baseline_check(const struct baseline *base, const struct reading *r, size_t n_tasks);
/* Whether the guard's rule for a measurement is broken by this pass's value `r`, or was broken by the previous
 * pass's value. */
bool baseline_is_broken(const struct baseline *base, const struct reading *r, size_t n_tasks);
/* Returns the values that this measurement had in the sound passes. It may have none. */
const struct series *baseline_history(const struct baseline *base, const struct reading *r);
/* Judges the next pass by its measurements, and adds it to the baseline. A change becomes the norm after `patience`
 * periods; with 0, only if the user accepts it. */
enum status baseline_judge(struct baseline *base, uint64_t pass, const struct readings *r, size_t patience,
                           struct verdict *out, struct error *err) MUST_USE;
/* Notes that the user has accepted a set-aside pass, which had these measurements. */
enum status baseline_approve(struct baseline *base, const struct readings *r, struct error *err) MUST_USE;

/* Forgets the usual values of the measurement that one of the guard's rules checks for a feature or task
 * (`subject`), because the model has changed. They are kept if the last pass has broken that rule. */
void baseline_forget(struct baseline *base, enum rule rule, uint64_t subject);

/* Copies the histories of all measurements from one feature or task to another. Both are given by their hashes. */
enum status baseline_copy(struct baseline *base, uint64_t from, uint64_t to, struct error *err) MUST_USE;

void baseline_pack(const struct baseline *base, struct buffer *out);
/* Fills an empty baseline from the bytes of baseline_pack(). Damaged bytes set u->bad. */
enum status baseline_unpack(struct baseline *base, struct unpacker *u, struct error *err) MUST_USE;
/* Reads only the last part of those bytes, which follows the passes that are set aside. */
enum status baseline_unpack_tracks(struct baseline *base, struct unpacker *u, struct error *err) MUST_USE;
/* Remembers a pass that is set aside, in place of the oldest if the list is full. */
void baseline_add_aside(struct baseline *base, struct aside_pass pass);

#endif
