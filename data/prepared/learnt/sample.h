/* A sample of learnt rows, of bounded size, with the range of their times. Rows are sampled by their
 * fingerprints, so a row that comes again is sampled again. */
#ifndef MTPS_DATA_PREPARED_LEARNT_SAMPLE_H
#define MTPS_DATA_PREPARED_LEARNT_SAMPLE_H

#include "data/prepared/learnt/fingerprint.h"

enum { LEARNT_SAMPLE_MOST = 1 << 18 };

struct learnt_sample {
    struct learnt_sample_head {
        struct fingerprint_kind kind;
        uint64_t level;     /* as in fingerprint_is_sampled() */
        double first, last; /* the times of all rows, or NaN */
        double usual_last;  /* without a few rows that lie far ahead */
        double chance;      /* the share of the rows that look like another one */
    } head;
    uint64_t *v; /* [n] distinct and ascending, to mem_free */
    size_t n;
};

/* Collective. Gives every worker the sample of the selected rows, which must be freed also after a failure. */
enum status learnt_sample_take(const struct dataset *d, struct learnt_sample *out,
                               struct error *err) MUST_USE;
/* Adds a sample of the same kind. */
enum status learnt_sample_merge(struct learnt_sample *to,
                                const struct learnt_sample *from,
                                struct error *err) MUST_USE;

void learnt_sample_pack(const struct learnt_sample *s, struct buffer *out);
/* Makes a copy. Damaged bytes set u->bad. */
enum status learnt_sample_unpack(struct unpacker *u, struct learnt_sample *out,
                                 struct error *err) MUST_USE;

#endif
