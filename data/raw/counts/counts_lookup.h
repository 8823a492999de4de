/* Gives the rows of a followed log the columns of their counters, from the values of the delivery
 * that is being read (counts.h). Each thread has its own. */
#ifndef MTPS_DATA_RAW_COUNTS_COUNTS_LOOKUP_H
#define MTPS_DATA_RAW_COUNTS_COUNTS_LOOKUP_H

#include "data/raw/counts/counts.h"

/* A zeroed struct has no counters. */
struct counts_lookup {
    const char *const *columns; /* [n_columns] that the counters read */
    size_t n_columns;
    size_t n; /* counters */
    /* Private: */
    struct counter_reader *reader;
    bool is_shared; /* the reader is another's */
    struct counter_reading *reading;
    struct counter_cell *cells; /* [n] */
};
enum status counts_lookup_open(struct counts_lookup *l,
                               const struct counter_reader_spec *spec,
                               struct error *err) MUST_USE;
/* For another thread. `from` must outlive it. */
enum status counts_lookup_share(struct counts_lookup *l, const struct counts_lookup *from,
                                struct error *err) MUST_USE;
void counts_lookup_close(struct counts_lookup *l);

/* Gives out[spec->n] from the fields of the columns, valid until the next call. `happened` is as in
 * counter_reading_begin(). ST_DATA means a bad row. */
enum status counts_lookup_row(struct counts_lookup *l, const struct counts *counts,
                              const struct raw_field *fields, const double *happened,
                              struct raw_field *out, struct error *err) MUST_USE;

#endif
