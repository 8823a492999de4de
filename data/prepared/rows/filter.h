/* Expressions over the kept columns of pages: `where`, the validation split, and the values
 * by which metrics are sliced. Each distinct text of a page is parsed once. A filter also
 * samples the negative rows of training. */
#ifndef MTPS_DATA_PREPARED_ROWS_FILTER_H
#define MTPS_DATA_PREPARED_ROWS_FILTER_H

#include "common/base/rng.h"
#include "data/prepared/rows/overrides.h"
#include "data/prepared/rows/page.h"
#include "data/prepared/use.h"
#include "data/raw/io/source_hash.h"

enum { ROW_EXPR_TEXT = 64, FILTER_WARNING = 512 };

/* An expression over the raw columns that pages of rows keep as text. It is used by one thread at a time, like a
 * filter. */
struct row_expr {
    const char *what; /* names the expression in errors */
    const struct values_cfg *values;
    struct expr *expr; /* the compiled expression; NULL if none is given */
    bool is_column, is_time;
    size_t n;
    size_t *columns;      /* [n] the page's column for each input of the expression */
    struct value *parsed; /* [n, 2 * PAGE_ROWS + 1] each input's values, by dictionary code */
    struct value *inputs; /* [n] */
    int8_t *truth;        /* with one input column, the result for each dictionary code: 1, -1, or 0 for unknown */
    const struct page *page;
    struct unix_times *unix_times; /* evaluates a whole page of Unix times at once; or NULL */
    const double *results; /* unix_times' value for each dictionary code of the page; NULL if it does not apply */
    /* Whether evaluating the current page at once (`results`) has been tried, and whether its texts have been parsed
     * (`parsed`). Each is done only when a row first needs it. */
    bool has_tried_results, is_parsed;
    struct expr_scratch *scratch;
    char text[ROW_EXPR_TEXT];
    char warning[FILTER_WARNING]; /* the first warning about values that may be misread, or "" */
    struct arena arena;
};

/* Opens an expression over the layout's kept columns. ST_USAGE when it is not valid. `what` is borrowed. Close it
 * also after a failure. */
enum status row_expr_open(const struct layout *l, const struct text_cfg *text, const char *what, struct row_expr *out,
                          struct error *err) MUST_USE;
void row_expr_close(struct row_expr *e);
/* Prepares for the rows of a page, which stays borrowed. */
void row_expr_begin(struct row_expr *e, const struct page *p);
/* Gives a row's value as the text of an id, or "missing"; valid until the next call. */
enum status row_expr_text(struct row_expr *e, size_t row, struct text *out, struct error *err) MUST_USE;

/* Gives a row's value as a number, or NaN. */
enum status row_expr_number(struct row_expr *e, size_t row, double *out, struct error *err) MUST_USE;

/* Opens the time that orders the log (seen_clock()). It is not given if there is none, or if the rows
 * lack its columns. */
enum status row_expr_open_time(const struct layout *l, struct row_expr *out, struct error *err) MUST_USE;
/* Gives a row's value as a time in seconds. It is NaN if the expression is not given, or if its value
 * is no time. */
double row_expr_time(struct row_expr *e, size_t row);
/* Looks for misread values from now on (expr_watch.h). *e must then stay at its address. */
void row_expr_watch(struct row_expr *e);
/* A warning about values that the expression may have misread so far, or "". */
const char *row_expr_warning(struct row_expr *e);

/* Selects a source's rows for one use: training, validation or evaluation. */
struct filter {
    struct row_expr where, valid, by;
    struct row_expr time; /* reads each row's time, to drop the time spans in overrides.times; opened lazily */
    double fraction;      /* the share of the rows that go to validation by chance */
    struct rng rng;
    bool wants_valid;
    const struct negatives_cfg *negatives; /* NULL: all negative rows are kept */
    struct rng negatives_rng;
    struct row_overrides overrides;
    struct source_hash hash; /* a hash of everything that decides which rows are selected */
    uint32_t rows[PAGE_ROWS];
};

/* Opens the filter that selects a source's rows for `use`, such as training. With source NULL it selects all rows.
 * Close it also after a failure. */
enum status filter_open(const struct layout *l, const struct source_cfg *source, enum use use, struct filter *out,
                        struct error *err) MUST_USE;
/* Makes the filter drop negative rows as data.negatives.keep says. USE_TRAIN does so by itself. */
void filter_drop_negatives(struct filter *f, const struct settings *s);
/* Whether the filter drops this row of the page as a negative, given the row's number. */
bool filter_drops(const struct filter *f, const struct page *p, size_t row, uint64_t number);
/* Makes the filter also apply `o`, such as leaving out learnt rows. The arrays of `o` are borrowed. */
void filter_override(struct filter *f, struct row_overrides o);
void filter_close(struct filter *f);
bool filter_splits(const struct filter *f);
bool filter_selects_all(const struct filter *f);
/* Whether the filter selects rows by their row numbers in the data set, as a random validation split does. Which
 * rows of a file are selected then depends on how many rows the files before it have. */
bool filter_uses_numbers(const struct filter *f);
/* Gives the selected rows of a page whose first row has this number in the data set. They
 * are valid until the next call. */
enum status filter_page(struct filter *f, const struct page *p, uint64_t first_row, struct page_slice *out,
                        struct error *err) MUST_USE;
/* A warning about values that the filter's expressions may have misread so far, or "". */
const char *filter_warning(struct filter *f);
void filter_clear_warning(struct filter *f);

#endif
