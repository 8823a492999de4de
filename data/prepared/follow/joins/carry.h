/* The state that joins carry from pass to pass, as of the last pass that was judged: the counts
 * of data.counters, and the ledger of side tables and events (ledger.h). Checkpoints store it.
 *
 * The leader's main thread owns it. The joiner (joiner.h), which runs a pass ahead on another
 * thread, reads the counts and leaves a *pass note* in RUN_DIR/passes for each pass: the rows
 * to count, and their time. A job that resumes applies the notes, and needs no raw file. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_CARRY_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_CARRY_H

#include <jansson.h>
#include <stdatomic.h>

#include "data/raw/join/counts.h"

struct carry;
/* `saved` is empty, or from carry_save() under any configuration. The settings are borrowed. */
enum status carry_open(const struct settings *settings, struct text saved,
                       struct carry **out, struct error *err) MUST_USE;
void carry_close(struct carry *c);

/* Call it for every pass in turn as soon as it is judged, and again if it is accepted later. Only
 * a pass that is trained on is counted. *time is that of its rows, or NaN if it is not known. */
enum status carry_pass(struct carry *c, const json_t *record, bool trained, double *time,
                       struct error *err) MUST_USE;
enum status carry_save(struct carry *c, struct buffer *out, struct error *err) MUST_USE;
/* Says that no checkpoint is older than this pass, so that copies can be deleted. */
void carry_cover(struct carry *c, uint64_t pass);
/* The configuration with the side tables of the last pass. Valid until the next call. */
enum status carry_side_tables(struct carry *c, const struct data_cfg **out,
                              struct error *err) MUST_USE;

/* ---- for the joiner ---- */

/* A copy of the ledger; NULL when memory is short. Only before the joiner's thread starts. */
json_t *carry_copy_ledger(const struct carry *c);
uint64_t carry_covered(const struct carry *c);

/* Waits until the pass has been judged, and gives the counts to the caller alone until
 * carry_release(). Returns false, without them, once `cancelled` is set. */
bool carry_acquire(struct carry *c, uint64_t pass,
                   const _Atomic bool *cancelled) MUST_USE;
void carry_release(struct carry *c);
/* Makes carry_acquire() notice that `cancelled` has been set. */
void carry_interrupt(struct carry *c);
/* Without carry_acquire(), only counts_find() may be called. */
struct counts *carry_counts(const struct carry *c);

/* A hash of all changes that have been counted. It needs carry_acquire(). */
uint64_t carry_lineage(const struct carry *c);

struct pass_note {
    double time;         /* of the rows; NaN if it is not known */
    uint64_t lineage;    /* of the counts from which the pass has its values */
    struct text changes; /* to the counts */
};
/* Whether the passes of this configuration have notes. */
bool carry_has_notes(const struct data_cfg *data);
enum status carry_write_note(const struct settings *settings, uint64_t pass,
                             const struct pass_note *note, struct error *err) MUST_USE;
/* Whether the run has a note that fits the configuration. It is copied from the run directory
 * `donor`, unless that is NULL, if only that has one. `lineage` may be NULL. */
bool carry_find_note(const struct settings *settings, uint64_t pass, const char *donor,
                     uint64_t *lineage);

#endif
