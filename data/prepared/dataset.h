/* Prepared data sets: making, opening, selecting, reading.
 *
 * A prepared file holds the accepted rows of some raw files, columnar, with
 * untransformed numbers, whatever `where` says; several uses share it. Opening
 * applies a selection (where, valid) and fixes the row order of training.
 *
 * Settings -> schema (features with their places) -> prepared file -> dataset
 * (selected rows) -> fit (statistics of the training rows) -> stream or scan
 * (batches). */
#ifndef MTPS_DATA_DATASET_H
#define MTPS_DATA_DATASET_H

#include <stdbool.h>
#include <stdint.h>

#include "common/config/settings.h"
#include "data/feature/batch.h"
#include "data/feature/fit.h"
#include "data/feature/schema.h"
#include "data/raw/raw.h"

/* ---- preparing ---- */

enum use { USE_TRAIN, USE_EVAL, USE_VALID, USE_INPUT };

/* Workers 1 .. n_workers - 1, which parse a share of the text each. Called by the thread that calls
 * prepare(); a failure is ST_PEER. */
struct prepare_crew {
    size_t n_workers;
    /* Have the worker call prepare_share(), without waiting for it. */
    enum status (*ask)(void *arg, size_t worker, struct text request, struct error *err);
    /* Wait for its answer, which is borrowed until the next call. */
    enum status (*hear)(void *arg, size_t worker, struct text *answer, struct error *err);
    void *arg;
};

struct prepare_options {
    const struct prepare_crew *crew; /* NULL: this process reads all text */
    bool labels_optional;
    const char *const *keep; /* columns whose text is kept */
    size_t n_keep;
    const char *keep_option; /* who asks for them: "--keep" */
    /* Not 0: where the files are those of data.train, the training rows are selected and counted
     * while they are written, so that fit_compute() with this argument reads no row. */
    size_t lane_rows;
    bool force; /* make it again */
    size_t threads;     /* 0: as many as the process may use and the files are worth */
    size_t piece_bytes; /* of raw text that a thread takes at once; 0: a good size */
    size_t kept_texts;  /* of a column beyond which its numbers are kept instead; 0: 2^17 */
    /* About once a second, by any thread, one at a time. total 0: not known. */
    void (*progress)(void *arg, uint64_t done, uint64_t total, uint64_t rows,
                     const char *phase);
    bool (*stop)(void *arg); /* asked after every block of rows; true: ST_STOPPED */
    void *arg;
};

/* Make the prepared file of a source unless it is in the cache (key: schema,
 * file names, sizes and contents, hash version; `where`, seed and transforms are
 * not part of it). Raw text is read once, by several threads, and not at all where an
 * earlier prepared file has its rows; the file is the same for any number of threads. Memory bounded; atomic. Gives its path (mem_free) and the bad-row ledger, also when it was
 * cached. */
enum status prepare(const struct schema *schema, const struct source_cfg *source,
                    const struct prepare_options *opt, char **path, struct bad_rows *bad,
                    struct error *err) MUST_USE;

/* What a worker of a crew does, with the schema, source and columns to keep of the leader's
 * prepare(). *answer: [*n], mem_free. */
enum status prepare_share(const struct schema *schema, const struct source_cfg *source,
                          const struct prepare_options *opt, struct text request, char **answer,
                          size_t *n, struct error *err) MUST_USE;

/* ---- opened and selected ---- */

struct dataset;
/* Selects rows: `where` of the source, minus or plus the validation part
 * (USE_TRAIN leaves it out, USE_VALID is only it when valid is a part of
 * training). source is the one that was prepared; path, schema and source are
 * borrowed, schema until dataset_close. */
enum status dataset_open(const char *path, const struct schema *schema,
                         const struct source_cfg *source, enum use use,
                         struct dataset **out, struct error *err) MUST_USE;
void dataset_close(struct dataset *d);
uint64_t dataset_rows(const struct dataset *d);      /* selected */
uint64_t dataset_rows_all(const struct dataset *d);  /* accepted rows in the file */
const char *dataset_digest(const struct dataset *d); /* hex key of the prepared file */
const struct schema *dataset_schema(const struct dataset *d);
/* Accepted rows on which each feature has a value, and on which each join found its side
 * row: [n_features], [n_joins]; NULL when the file does not say. */
#define JOIN_UNREAD UINT64_MAX /* for the count of a side table that nothing reads */
const uint64_t *dataset_filled(const struct dataset *d);
const uint64_t *dataset_joined(const struct dataset *d);
/* Most occurrences of id feature i on one row. */
size_t dataset_max_per_row(const struct dataset *d, size_t id);
/* Rows that were left out because they cannot be read: how many there are, how many accepted
 * rows stand before the i-th, and after that call the text of a kept column of it ("" when it had none). */
size_t dataset_skipped(const struct dataset *d);
enum status dataset_skipped_at(struct dataset *d, size_t i, uint64_t *out, struct error *err) MUST_USE;
struct text dataset_skipped_text(const struct dataset *d, size_t i, const char *column);
/* Text of a kept or auxiliary column on a (prepared) row; valid until the next call. */
enum status dataset_kept(struct dataset *d, const char *column, uint64_t row,
                         struct text *out, struct error *err) MUST_USE;

/* An expression over kept columns, by row. what names it in errors (borrowed).
 * ST_USAGE when a column is not in the data. */
struct row_values;
enum status row_values_open(const struct dataset *d, const struct text_cfg *expr,
                            const char *what, struct row_values **out,
                            struct error *err) MUST_USE;
void row_values_close(struct row_values *v);
/* Its value on a (prepared) row as the text of an id, "missing" when it is; valid until
 * the next call. */
enum status row_values_text(struct row_values *v, uint64_t row, struct text *out,
                            struct error *err) MUST_USE;

/* ---- statistics of the training rows (data/feature/fit.h) ---- */

/* past: statistics of an earlier training that this one goes on from (fit/task/NAME), or
 * NULL. lane_rows: rows of a full lane batch; picks the form of layer 1 per feature
 * from how often ids repeat in a lane (never from timing). A task whose rows have no label, or
 * (bce) one class only, goes on with what past says of it; ST_DATA when it says nothing. */
enum status fit_compute(struct dataset *train, size_t lane_rows,
                        const struct fit_source *past, struct fit **out,
                        struct error *err) MUST_USE;

/* The same ahead of training, for it to find; what is wrong with the rows it reports itself. */
void fit_prepare(const char *path, const struct schema *schema, size_t lane_rows);

/* ---- training order: stream.c ---- */

struct stream;
/* Batches of lanes [lane_first, lane_end) of n_lanes, from start_step on. A
 * thread of its own reads windows ahead. */
struct stream_spec {
    uint64_t seed;
    size_t n_lanes, lane_first, lane_end;
    size_t batch_size; /* global */
    uint64_t start_step, end_step;
    size_t n_slots; /* buffers of a lane; 0: STREAM_SLOTS */
};
enum status stream_open(struct dataset *train, const struct fit *fit,
                        const struct stream_spec *spec, struct stream **out,
                        struct error *err) MUST_USE;
void stream_close(struct stream *s);
uint64_t stream_steps_per_epoch(uint64_t rows, size_t batch_size, size_t n_lanes);
/* Build the batch of a lane for the lane's next step into one of `slots` buffers
 * (from 0): valid until the same (lane, slot) is built again. Different lanes may be
 * called at once from different threads; all build one step before any builds the next.
 * Never allocates once warm. Waits when the window is not read yet
 * (stream_wait_s counts). */
enum { STREAM_SLOTS = 3 };
enum status stream_next(struct stream *s, size_t lane, size_t slot,
                        const struct batch **out, struct error *err) MUST_USE;
/* Seconds in which callers have waited for windows, those of several at once counted
 * once: never more than have passed. Between calls only. */
double stream_wait_s(const struct stream *s);

/* ---- scanning in input order: eval, predict ---- */

struct scan;
/* Selected rows [first, end) in input order, `batch_rows` at a time. */
enum status scan_open(struct dataset *d, const struct fit *fit, uint64_t first,
                      uint64_t end, size_t batch_rows, struct scan **out,
                      struct error *err) MUST_USE;
/* All features of a list have their values moved to other rows, together, so that
 * they say nothing about their row any more and keep their distribution. Rows are
 * visited with blocks of 4,096 in permuted order and exchange values within windows
 * of data.shuffle_window rows of that sequence (rounded up to whole batches); both
 * depend on seed alone. */
struct scan_exchange {
    const size_t *features; /* of the schema */
    size_t n;
    uint64_t seed;
};
/* Positions [first, end) of that sequence; first is a multiple of batch_rows. what is
 * borrowed. */
enum status scan_open_exchanged(struct dataset *d, const struct fit *fit, uint64_t first,
                                uint64_t end, size_t batch_rows,
                                const struct scan_exchange *what, struct scan **out,
                                struct error *err) MUST_USE;
void scan_close(struct scan *s);
/* *out NULL at the end; valid until the next call. */
enum status scan_next(struct scan *s, const struct batch **out,
                      struct error *err) MUST_USE;

/* Read the selected rows into memory, a window of data.shuffle_window rows at a time,
 * with transforms applied, as the reader of a stream does; nothing is kept. */
enum status dataset_read(struct dataset *d, const struct fit *fit,
                         struct error *err) MUST_USE;

/* Capacities for model_work_create: U_f and N at most for batches of `rows`. */
void dataset_caps(const struct dataset *d, const struct fit *f, size_t rows,
                  size_t *max_distinct /*[n_ids]*/, size_t *max_occurrences /*[n_ids]*/);

#endif
