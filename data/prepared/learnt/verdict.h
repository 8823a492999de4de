/* Compares a tally with its record, and decides which rows a hot start may skip. Local, and the same at
 * every worker. */
#ifndef MTPS_DATA_PREPARED_LEARNT_VERDICT_H
#define MTPS_DATA_PREPARED_LEARNT_VERDICT_H

#include "data/prepared/learnt/tally.h"

struct learnt_verdict {
    uint8_t *skipped; /* by place, for tally_skip() */
    struct learnt_slots
        after;       /* the record once the other rows are learnt; only for all tasks */
    uint64_t n_rows; /* training rows */
    uint64_t n_skipped;   /* of those */
    uint64_t n_again;     /* further ones, in slots that the record has */
    uint64_t n_cut;       /* of those, in a first or last slot that has lost rows */
    uint64_t n_spared;    /* about so many late rows are among the skipped ones */
    uint64_t n_corrected; /* and about so many changed labels */
    bool has_news;        /* some offered row or label is new, if only for validation */
    uint64_t hash;        /* of `skipped` */
};

/* With is_unsplit, the validation rows are training rows too. Only the labels of `tasks` count
 * (learnt_task_bit()). Close the result also after a failure. */
enum status learnt_verdict_make(const struct dataset *d, const struct tally *t,
                                bool is_unsplit, uint64_t tasks,
                                struct learnt_verdict *out, struct error *err) MUST_USE;
void learnt_verdict_close(struct learnt_verdict *v);

#endif
