/* The *census* of a pass tells which rows it has, before any negatives are dropped: their number, and a sample of
 * their fingerprints. Neither depends on the order of the rows, or on the division and format of the files. The
 * pass's file stores it, and the guard uses it to find out whether the rows have been learnt.
 *
 * Values from side tables, event logs, counters and the names of folders may differ in a second delivery of a row,
 * so they do not identify it. */
#ifndef MTPS_DATA_PREPARED_LEARNT_CENSUS_H
#define MTPS_DATA_PREPARED_LEARNT_CENSUS_H

#include "data/prepared/learnt/fingerprint.h"
#include "data/raw/join/moments.h"

/* The two ways in which a row's fingerprint identifies it. Both cover data.time, and neither the labels. */
enum identity {
    BY_FEATURES, /* the fingerprint hashes the row's features, in which few rows are equal */
    BY_MAIN_IDS, /* identifies a row by its first two id columns; survives a backfill of other columns */
    N_IDENTITIES
};
void census_kinds(const struct schema *s, struct fingerprint_kind out[N_IDENTITIES]);

enum { CENSUS_HASHES = 1 << 14 }; /* about so many rows of a large pass are sampled */

struct census {
    uint64_t rows;
    uint64_t checksum; /* a checksum of the features and labels of all rows */
    float rate;        /* the fraction of the rows whose fingerprints are stored, chosen by their value */
    /* The fingerprints of the sampled rows, for each of the two ways of identifying a row (enum identity).
     * BY_MAIN_IDS has none if it would cover the same columns as BY_FEATURES. */
    const uint64_t *hashes[N_IDENTITIES];
    size_t n[N_IDENTITIES];
};

/* Returns a view of a pass's packed row count and sampled fingerprints. The bytes stay borrowed. Damaged ones set
 * u->bad. */
struct census census_unpack(struct unpacker *u);

enum { MAIN_IDS = 2 };

struct census_taker {
    size_t features[FINGERPRINT_FEATURES], n_features, ids[MAIN_IDS], n_ids;
    struct moments time;
    struct moment_scratch scratch;
    struct raw_field *fields; /* scratch for one row's columns that data.time reads, and their texts */
    struct text *texts;
    struct row_hashes *rows; /* [n] the rows so far; lowering n forgets the last ones */
    size_t n, capacity;
};
/* Chooses the features and id columns that identify a row. It sets only these in `t`, which is zeroed. */
void census_choose_features(struct census_taker *t, const struct schema *s);
/* Begins to count the rows of a pass, and to compute a fingerprint of each. Set `with_time` if the pages of rows
 * will have the raw columns that data.time reads; the fingerprints then include the time. Close `t` also after a
 * failure. */
enum status census_open(const struct schema *s, bool with_time, struct census_taker *t, struct error *err) MUST_USE;
/* Counts and fingerprints some rows of a page. The arguments are those of take_slice. */
enum status census_add(void *taker, const struct page_slice *s, struct error *err) MUST_USE;
void census_pack(const struct census_taker *t, struct buffer *out);
void census_close(struct census_taker *t);

/* Where the columns of a feature or an expression come from, as flags. 0: from the log's files themselves. */
enum { OF_PATH = 1, OF_COUNTER = 2, OF_SIDE_TABLE = 4, OF_EVENTS = 8 };
unsigned census_column_origin(const struct data_cfg *data, const struct raw_columns *all, const char *name);
unsigned census_origins(const struct schema *s, const size_t *columns, size_t n);
unsigned census_feature_origins(const struct schema *s, size_t feature);

#endif
