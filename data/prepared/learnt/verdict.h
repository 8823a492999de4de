/* Compares the checksums of today's rows (tally.h) with those of the learnt rows, and decides which
 * rows a hot start may skip. It needs no communication, and gives the same result at every worker.
 * The invariants below continue the list in cli/retrain/from_scratch.h, and
 * tests/unit/prepared/test_row_verdict.c tests each:
 *
 *  10. A task skips the rows that it has learnt with their present labels, in any file and, with times, in any order.
 *      That also holds after a feature is removed or renamed (stale_sums.h).
 *  11. Rows of a new time are never skipped.
 *  12. Changed labels are never learnt alone. Their task repeats the whole period, or skips them if they are few and
 *      the run has new rows.
 *  13. A task repeats no row because of another task's labels, or because its own are gone.
 *  14. Late rows are learnt without their period, unless they would bias the task. If nothing tells them from the learnt
 *      rows, their slots are repeated, or skipped if that would add much to the run.
 *  15. The next record covers all of today's training rows, so the same files again have nothing to learn. */
#ifndef MTPS_DATA_PREPARED_LEARNT_VERDICT_H
#define MTPS_DATA_PREPARED_LEARNT_VERDICT_H

#include "data/prepared/learnt/tally.h"
#include "data/prepared/rows/overrides.h"

struct learnt_verdict {
    uint8_t *skipped; /* for each time span, file and chunk: the kinds of rows to skip (tally_skip()) */
    /* The checksums of the learnt rows as they will be after this run, for the next one. They are filled in only if
     * the labels of all tasks were compared. */
    struct learnt_slots after;
    uint64_t n_rows;      /* training rows */
    uint64_t n_skipped;   /* training rows that are skipped */
    uint64_t n_again;     /* rows that are not skipped, although their time span or file was learnt before */
    uint64_t n_cut;       /* the part of n_again in a first or last time span that is only partly in the data */
    uint64_t n_spared;    /* about how many rows are skipped although they came late and were never learnt */
    uint64_t n_corrected; /* about so many changed labels are among the skipped rows */
    uint64_t n_unlisted;  /* skipped rows that are in no learnt file, but whose checksums match learnt rows */
    bool has_news;        /* some row or label that passes `where` is new, even if it is a validation row */
    uint64_t hash;        /* a hash of the array `skipped` */
    /* By task: the labels of the training rows that are not skipped, and those above 0. */
    uint64_t n_labelled[MOST_MASKED_TASKS], n_positive[MOST_MASKED_TASKS];
};

/* Decides which of today's rows a hot start skips as learnt, from their checksums in `t`. With is_unsplit, the
 * validation rows are training rows too. Only the labels of `tasks` count (learnt_task_bit()). Close the result also
 * after a failure. */
enum status learnt_verdict_make(const struct dataset *d, const struct tally *t, bool is_unsplit, uint64_t tasks,
                                struct learnt_verdict *out, struct error *err) MUST_USE;
void learnt_verdict_close(struct learnt_verdict *v);

#endif
