/* Makes the times of a log usable before its columns get their roles.
 *
 * A time may be spread over several columns, have placeholders such as 9999-12-31, or have digits
 * such as 2026010521 that look like a Unix time. One column
 * then gets a `formula`: an expression that gives the whole time, or a missing value. Later stages
 * read the formula's values in place of that column, and write the formula in place of its name. */
#ifndef MTPS_CLI_INIT_TIMES_TIMES_H
#define MTPS_CLI_INIT_TIMES_TIMES_H

#include "cli/init/guess_impl.h"

/* Decides data.dates, gives time columns the expressions that they need (guess_column.formula), and renews the
 * statistics that this changes. If q->time names a part of a time, it becomes the column whose expression gives the
 * whole time. ST_USAGE if it names ambiguous dates. */
enum status times_prepare(struct guess *g, struct guess_request *q, struct error *err) MUST_USE;

/* The step of times_prepare() that joins the columns of one time, such as a date and a time of day. Returns the
 * column whose formula then gives the whole time, or NULL. */
struct guess_column *times_join_parts(struct guess *g, struct guess_request *q);
/* Whether the column has the day numbers of a spreadsheet, which counts from 1900, for the years 1980 to 2039. */
bool times_are_serial(const struct guess_column *c);
/* Returns an expression that turns a spreadsheet's day numbers into Unix time, or into yyyymmdd if the column has
 * only whole days. */
const char *times_serial_formula(struct guess *g, const struct guess_column *c);
/* Whether the column holds texts such as 21:10. */
bool times_are_of_day(const struct guess_column *c);

/* Expressions to evaluate on each sampled row. While the callback for a row runs, numbers[i] is the value of the
 * expression texts[i]. It is NaN if that value is missing or no number, and 1 if texts[i] is NULL. */
struct row_expressions {
    const char *const *texts;
    double *numbers;
    size_t n;
    bool keeps_cells; /* do not replace time columns by the values of their formulas */
    uint64_t n_true;  /* the result: rows in which texts[0] holds */
    /* The expressions' values for each reading thread. If several threads read the rows, each fills its array here
     * instead of `numbers`, and n_true is not counted. */
    double *of_reader[ROW_READERS];
};
/* Reads a sample of rows like row_sample_read(), but a time column that has a guess_column.formula gets that
 * expression's values. It also evaluates the expressions in `more` on each row. Either `more` or h->visit may be
 * NULL. It overwrites the columns and callbacks in *h, so do not use them afterwards. */
enum status times_sample(const struct guess *g, const struct data_cfg *data, struct row_sample *h,
                         struct row_expressions *more, struct error *err) MUST_USE;

/* Returns the expression that replaces the time column, or else its name, for use in another expression. */
const char *times_expression(struct guess *g, const struct guess_column *c);
/* Like times_expression(), but the expression yields a string. Functions such as seconds() need that, because they
 * would read a bare column as a number. */
const char *times_text(struct guess *g, const struct guess_column *c);
/* Like times_expression(), for a column whose numbers are no dates, and only give the order of the rows. The
 * expression adds 0 or a small fraction to the column, so that a value such as 20260105 is never read as a date. */
const char *times_plain_number(struct guess *g, const struct guess_column *c);
/* Whether an expression is a sum from times_plain_number(). */
bool times_is_plain_number(const char *expression);
/* Returns the expression that replaces the time column, or else its name, for a key such as data.time, which takes a
 * name without backticks. */
const char *times_setting(const struct guess_column *c);

/* Whether the column is missing in so few rows that it can serve as the time of each row in a labelled log. */
bool times_cover_rows(const struct guess_column *c);

/* Returns the value that stands for "never" among the column's dates, such as 1970-01-01, unless the draft turns it
 * into a missing value. It is "" if its text is not known, and NULL if there is none. */
const char *times_open_placeholder(const struct guess *g, const struct guess_column *c);

/* Logs how the finished draft reads its time, or why it cannot use one. */
void times_tell(const struct guess *g);

#endif
