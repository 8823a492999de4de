/* A memory of bounded size of the rows and ids that the job has learnt. It recognises rows that
 * are delivered again in any division and order, and it tells new ids from known ones.
 *
 * It samples rows by their hashes, so a row that comes again is sampled again. A share of all
 * learnt rows stays in the sample for good, and a larger share of the recent ones.
 *
 * Without data.time, different examples may look alike. A repeat must therefore exceed by far
 * what chance has given in recent passes. A zeroed struct is an empty memory. */
#ifndef MTPS_WORKER_GUARD_SEEN_H
#define MTPS_WORKER_GUARD_SEEN_H

#include "data/prepared/follow/census.h"

enum { SEEN_PASSES = 1 << 14, SEEN_IDS = 1 << 19 };

/* The sample for one way to identify rows. */
struct seen_rows {
    struct seen_row *v;
    size_t n, capacity;
    double learnt; /* the sum of the passes' distinct rows */
    double chance; /* the share of a sound pass that may be among them */

    /* The pass that was compared last. */
    struct key_set own; /* its distinct sampled hashes */
    struct own_row *own_rows;
    size_t own_capacity;
    double copied; /* the share of them that it has more than once */
    double found;  /* the share of them that is known, less if few matches say so */
};

struct pass_overlap {
    bool same;    /* one earlier pass had exactly these rows and labels */
    double share; /* of the distinct rows; 0 unless chance cannot explain it */
    /* The rows are the same examples. Without times, a partial overlap may instead mean that
     * the same users get the same items again. */
    bool is_certain;
    double
        minor; /* with times: the share, if it is too small for `share` but no chance */
    uint64_t first, last; /* the passes that had them */
};

struct seen {
    bool has_times; /* set by the owner */
    bool continues; /* likewise: the next pass is of the same delivery as the last */
    struct seen_rows rows[N_IDENTITIES];
    struct pass_overlap overlap; /* of the pass that was compared last */
    struct seen_tables {
        uint64_t n_passes;
        uint64_t was_repeat; /* the pass that was compared last */
        struct seen_pass {
            uint64_t pass, checksum;
        } passes[SEEN_PASSES];  /* the newest replaces the oldest */
        uint16_t ids[SEEN_IDS]; /* fingerprints; an id replaces the one in its slot */
    } tables;
};
void seen_close(struct seen *m);

/* Sets m->overlap. */
enum status seen_compare(struct seen *m, const struct census *c,
                         struct error *err) MUST_USE;
/* Adds the pass that was compared last. */
enum status seen_add_pass(struct seen *m, uint64_t pass, const struct census *c,
                          struct error *err) MUST_USE;

/* `subject` tells the ids of different features apart. */
void seen_add_id(struct seen *m, uint64_t subject, uint64_t id);
bool seen_has_id(const struct seen *m, uint64_t subject, uint64_t id);

void seen_pack(const struct seen *m, struct buffer *out);
/* Fills an empty memory from the guard's state of this version. Damaged bytes set u->bad. */
enum status seen_unpack(struct seen *m, uint64_t version, struct unpacker *u,
                        struct error *err) MUST_USE;

#endif
