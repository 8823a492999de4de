/* What a kind of file must implement so that raw_reader.h and raw_range.h can read it.
 * An instance reads one range at a time. The list of files, partition columns and joins
 * are the callers' business. */
#ifndef MTPS_DATA_RAW_RAW_KIND_H
#define MTPS_DATA_RAW_RAW_KIND_H

#include "data/raw/convert/raw_convert.h"
#include "data/raw/raw_range.h"
#include "data/raw/raw_reader.h"

/* A growing list of ranges. */
struct raw_range_list {
    struct raw_range *v;
    size_t n, capacity;
};
enum status raw_range_list_add(struct raw_range_list *list, const struct raw_range *range, struct error *err) MUST_USE;

/* What the reader of one file format (struct raw_kind) reads. All of it is borrowed, and outlives that reader. */
struct raw_kind_spec {
    const struct raw_wanted *want; /* the columns to read, without partition columns */
    const struct raw_form *form;
    const char *const *files; /* [n_files] the paths of the source's files */
    size_t n_files;
    struct bad_rows *bad;
    /* Whether the reader gets byte ranges of files, as when threads share them. If false, it gets whole files, in
     * their order, and its raw_kind.finish() is never called. */
    bool by_range;
    /* The reader of which the new one is a clone, for another thread. It is set only if the new reader takes file
     * ranges (by_range). */
    void *origin;
};

struct raw_kind {
    /* Appends at least one range for a file. `whole` describes the file as one range. */
    enum status (*split)(const struct raw_form *form, const char *path, const struct raw_range *whole,
                         uint64_t range_bytes, struct raw_range_list *out, struct error *err);
    /* Prefetches the start of a file range that will be read soon, for raw_range_expect(). */
    void (*expect)(const char *path, const struct raw_range *range, uint64_t bytes);
    enum status (*hash)(const struct raw_form *form, const char *path, const struct raw_range *range,
                        struct source_hash *out, struct error *err);

    /* Makes a reader of this file format. *self is destroyed even if this fails, unless it is NULL. */
    enum status (*create)(const struct raw_kind_spec *spec, void **self, struct error *err);
    void (*destroy)(void *self);
    /* Adds the column names of the source. */
    enum status (*names)(void *self, struct raw_names *out, struct error *err);

    /* Abandons the current range, if any, and starts another. */
    enum status (*take)(void *self, const char *path, const struct raw_range *range, struct error *err);
    /* Reads a row, or sets row->fields to NULL at the end of the range. It sets fields,
     * line and offset. Unreadable rows go to bad_rows_add() and bad_rows_check(). */
    enum status (*next)(void *self, struct raw_row *row, struct error *err);
    /* Gives the line and column, from 1, of a wanted column's value in the current row.
     * The column is 0 if it is unknown. */
    void (*locate)(const void *self, size_t i, uint64_t *line, uint64_t *column);
    /* Guesses the text of wanted column i in a later row, for prefetching (raw_reader_peek()). It may be NULL. */
    struct text (*peek)(void *self, size_t i);
    /* Gives wanted column i of the current row as an exact value, for raw_written(). It may be NULL. */
    struct text (*exact)(void *self, size_t i);
    double (*done)(const void *self);
    enum status (*finish)(void *self, struct raw_range_end *out, struct error *err);
};

const struct raw_kind *raw_kind_of(const struct raw_form *form);

#endif
