/* A *fingerprint* recognises a row in another file, of any format. It covers two features and a label.
 * Different examples often agree in those, so it also covers the row's time, or else the rows before
 * it in its file. Checkpoints store fingerprints, so the way of computing them must not change. */
#ifndef MTPS_DATA_PREPARED_LEARNT_FINGERPRINT_H
#define MTPS_DATA_PREPARED_LEARNT_FINGERPRINT_H

#include "data/prepared/read/cursor.h"

/* A list that is shown twice must not look like a copy, so the context is longer than usual lists. */
enum { FINGERPRINT_FEATURES = 2, FINGERPRINT_CONTEXT = 128 };

/* The columns are hashes of what they read, so other configurations find them too. 0: there is none. */
struct fingerprint_kind {
    uint64_t features[FINGERPRINT_FEATURES], label;
    uint64_t is_timed;
};
/* Takes the features that vary most in the first rows, and the time if the rows have one. */
enum status fingerprint_choose(const struct dataset *d, struct fingerprint_kind *out,
                               struct error *err) MUST_USE;

/* Whether a sample of one row in 2^level has this one. */
static inline bool fingerprint_is_sampled(uint64_t fingerprint, uint64_t level)
{
    return fingerprint && (uint64_t)__builtin_ctzll(fingerprint) >= level;
}

/* Those of a slice. */
struct fingerprints {
    size_t file; /* of the data set */
    /* 0: the row lacks a column, its time, or enough rows before it. */
    uint64_t v[PAGE_ROWS];
    double times[PAGE_ROWS]; /* or NaN */
};

/* It is used by one thread, and is fastest in the order of the rows. */
struct fingerprinter;
/* The data set has no one_pass. Destroy the result also after a failure. */
enum status fingerprinter_create(const struct dataset *d, struct fingerprint_kind kind,
                                 struct fingerprinter **out, struct error *err) MUST_USE;
void fingerprinter_destroy(struct fingerprinter *f);
/* The slice is of the cursor's page. The result is valid until the next call. */
enum status fingerprinter_run(struct fingerprinter *f, const struct cursor *c,
                              const struct page_slice *s, const struct fingerprints **out,
                              struct error *err) MUST_USE;

/* Collective. Visits this worker's share of the selected rows, with the negative ones that training
 * drops. Threads call `visit` one at a time, in any order. */
typedef enum status fingerprint_visitor(void *arg, const struct page_slice *s,
                                        const struct fingerprints *f, struct error *err);
enum status fingerprints_visit(const struct dataset *d, struct fingerprint_kind kind,
                               fingerprint_visitor *visit, void *arg,
                               struct error *err) MUST_USE;

#endif
