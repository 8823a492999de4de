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
    /* The row may be learnt: only a minority of the sampled rows around it are, or the sample is inconclusive. */
    COPY_AMONG_FEW,
    COPY_AMONG_MOST,
    COPY_AMONG_ALL,
    COPY_SAMPLED
};
/* Estimates whether the model has already learnt row i of `s`. Only a sample of the learnt rows is stored, so most
 * rows are judged by whether the sampled rows around them in their file are learnt. */
enum copy_verdict learnt_copies_judge(const struct learnt_copies *c, const struct page_slice *s,
                                      const struct fingerprints *f, size_t i);

#endif
