/* Finds out whether a followed job has learnt a pass's rows before, and records them as learnt. Rows that are
 * delivered again are recognised even in other files or in another order. For that, the job keeps samples of row
 * hashes (*fingerprints*), one sample for each way to hash a row (census.h). Each has a small share of all learnt
 * rows, and a larger share of the recent ones.
 *
 * Without data.time, different examples may have equal fingerprints. So a pass counts as a repeat only if far more
 * of its rows match than have matched by chance in recent passes. */
#ifndef MTPS_DATA_PREPARED_LEARNT_PASSES_H
#define MTPS_DATA_PREPARED_LEARNT_PASSES_H

#include "data/prepared/learnt/census.h"
#include "data/prepared/learnt/record.h"

struct pass_overlap {
    bool same;    /* one earlier pass had exactly these rows and labels */
    double share; /* the share of the pass's distinct rows that were learnt; 0 if chance explains it */
    /* Whether the pass's rows that equal learnt rows are certainly the same examples, delivered twice. In a log
     * without times, a partial match may only mean that the same users were shown the same items again. */
    bool is_certain;
    double minor;         /* with times: a share of repeated rows above chance, but too small to act on */
    uint64_t first, last; /* the first and last earlier pass that had rows of this pass */
};

/* The state of searching one pass's rows among the learnt ones (learnt_find_pass()). It begins zeroed. */
struct pass_search {
    bool continues; /* set by the caller: the pass belongs to the same delivery as the previous one */
    struct pass_rows {
        struct learnt_sample *learnt;
        struct key_set own; /* the pass's distinct sampled fingerprints */
        struct own_row *own_rows;
        size_t own_capacity;
        double copied; /* the share of the pass's sampled fingerprints that it has more than once */
        double found;  /* share of the pass's distinct rows that match learnt ones; less if they are few */
    } rows[N_IDENTITIES];
    struct pass_overlap overlap;
};
void pass_search_close(struct pass_search *p);

/* Prepares a followed job's record of learnt rows. Call it before the other functions here. The samples of row
 * hashes are kept when the job's configuration changes, although a hash that covers a changed feature can then no
 * longer match any row. */
enum status learnt_begin_passes(struct learnt *l, const struct fingerprint_kind kinds[N_IDENTITIES],
                                struct error *err) MUST_USE;
/* Estimates which share of a pass's rows has been learnt before, and sets p->overlap. `c` has the sampled
 * fingerprints of those rows. */
enum status learnt_find_pass(struct learnt *l, const struct census *c, struct pass_search *p,
                             struct error *err) MUST_USE;
/* Whether earlier runs have already learnt all these rows of a pass, from files with identical contents. Rows that
 * the record marks as no longer learnt, or that those runs selected with another `where`, do not count. */
bool learnt_has_files(const struct learnt *l, const struct settings *s, struct file_entries files);
/* Records the rows of the pass as learnt, after learnt_find_pass() has looked for them. Its first and last time may
 * be NaN. */
enum status learnt_add_found(struct learnt *l, uint64_t pass, const struct census *c, const double times[2],
                             const struct pass_search *p, struct error *err) MUST_USE;

/* ---- for the reader of stored passes ---- */

/* Returns the sample of the learnt passes' fingerprints of this kind. */
struct learnt_sample *learnt_passes_sample(struct learnt *l, enum identity by);
/* Updates `chance`, the probability that a new row has the fingerprint of a learnt one by coincidence, and returns
 * it. `copied` is the share of a pass's rows that occur more than once in that pass. */
double learnt_passes_add_chance(double chance, double copied);
/* Adds a pass's row fingerprints, which were sampled at this rate, to the sample of learnt rows. */
enum status learnt_passes_add_hashes(struct learnt_sample *s, uint64_t pass, const uint64_t *hashes, size_t n,
                                     float rate, struct error *err) MUST_USE;
/* Remembers the checksum of a whole pass. */
void learnt_passes_add_checksum(struct learnt_passes *to, uint64_t pass, uint64_t checksum);

#endif
