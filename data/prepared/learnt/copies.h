/* Finds the rows of a data set that a model has learnt, from a sample of the learnt rows' fingerprints. Rows are
 * sampled by their fingerprint's value, so only rows whose value is in the sampled range (*probes*) can be looked
 * up. The other rows of a file are judged by the probes around them. */
#ifndef MTPS_DATA_PREPARED_LEARNT_COPIES_H
#define MTPS_DATA_PREPARED_LEARNT_COPIES_H

#include "data/prepared/learnt/sample.h"

/* Where a data set repeats rows that a model has learnt, judged by a sample of their fingerprints. The members are
 * private, except for `are_found`. */
struct learnt_copies {
    bool are_found;
    const struct learnt_sample_head *head;
    const struct learnt_sample *sample;
    struct key_set sampled;
    struct copied_stretch *files;
    size_t n_files;
};

/* Collective. Searches a data set for the rows in a sample of learnt rows, which is borrowed. Close the result also
 * after a failure. */
enum status learnt_copies_find(const struct learnt_sample *sample, const struct dataset *d, struct learnt_copies *out,
                               struct error *err) MUST_USE;
void learnt_copies_close(struct learnt_copies *c);

enum copy_verdict {
    COPY_NONE,
    COPY_AMONG_FEW, /* perhaps learnt: few sampled rows near this one are, or the sample cannot tell */
    COPY_AMONG_MOST,
    COPY_AMONG_ALL,
    COPY_SAMPLED
};
/* Tells whether row i of `s` repeats a row that the model has learnt, or lies among rows that do. */
enum copy_verdict learnt_copies_judge(const struct learnt_copies *c, const struct page_slice *s,
                                      const struct fingerprints *f, size_t i);

#endif
