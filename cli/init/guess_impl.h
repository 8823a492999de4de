/* What the stages of guessing share. Inside data/guess*.c only.
 *
 *   layout -> profile -> tasks -> kinds -> leaks -> split -> plan */
#ifndef MTPS_DATA_GUESS_IMPL_H
#define MTPS_DATA_GUESS_IMPL_H

#include "cli/init/guess.h"
#include "cli/init/columns/guess_tally.h"
#include "common/base/mem.h"
#include "data/feature/expr/expr.h"
#include "data/raw/raw.h"

/* ---- what a name says (guess_names.c) ---- */

enum guess_hint {
    HINT_USER = 1,
    HINT_ITEM = 2,
    HINT_ID = 4,       /* category, zip_code, os */
    HINT_NUMBER = 8,   /* price, n_days */
    HINT_TIME = 16,    /* timestamp, created_at */
    HINT_DAY = 32,     /* date, dt */
    HINT_OUTCOME = 64, /* click, is_like: what happened, 0 or 1 */
    HINT_AMOUNT = 128, /* rating, watch_time: what happened, as a number */
    HINT_ROW = 256     /* request_id: one row, or a few that were shown together */
};
unsigned guess_hints(const char *name);

/* Words that mean that a number is missing ("NULL", "nan"); index or SIZE_MAX. */
enum { GUESS_TOKENS = 20 };
extern const char *const guess_tokens[GUESS_TOKENS];
size_t guess_token(struct text t);

/* ---- what values look like (guess_profile.c) ---- */

enum { LIST_SEPARATORS = 9, SHOWN_TEXTS = 32 };
extern const char list_separators[LIST_SEPARATORS];

/* Values as lists cut at one separator. */
struct list_profile {
    uint64_t rows, cells; /* with the separator; distinct ones of these */
    uint64_t pieces;      /* of these rows */
    uint64_t fewest, most;
    uint64_t plain;    /* pieces of letters, digits, '_', '-', '\'' and '.' */
    uint64_t digits;   /* pieces with a digit */
    uint64_t weighted; /* id:weight, of which the id is looked at */
    uint64_t large;    /* weights above 1000 */
    uint64_t clocks;   /* 12:30 */
    struct tally tally;
};

/* What a text with digits says of the decimal sign. */
enum number_form {
    FORM_OTHER,      /* no number */
    FORM_SMALL,      /* 999 */
    FORM_LARGE,      /* 1234 */
    FORM_COMMA,      /* 1,5 or 1.234,5 or 1.234.567 */
    FORM_POINT,      /* 1.5 or 1,234.5 or 1,234,567 */
    FORM_COMMA_OPEN, /* 1,234 */
    FORM_POINT_OPEN, /* 1.234 */
    N_FORMS
};

struct guess_profile {
    uint64_t rows, present; /* looked at; with a value */
    uint64_t values;        /* slot text has several a row */
    uint64_t fewest, most;  /* values of a row that has some */
    uint64_t numbers, whole, zeros, negatives, zero_led, keys, tokens;
    uint64_t times[TIME_OTHER]; /* values that read as one */
    bool token_seen[GUESS_TOKENS];
    /* What settles data.decimal and data.dates (guess_locale.c). */
    uint64_t forms[N_FORMS], day_first, month_first, dates_unclear;
    double low, high, sum; /* of the numbers */
    uint64_t bytes;
    struct tally tally;
    const char *texts[SHOWN_TEXTS]; /* the first distinct ones */
    struct list_profile lists[LIST_SEPARATORS];
};

/* Are the values numbers, apart from words for missing? A stray one may be wrong. */
bool guess_is_number(const struct guess_profile *p);
/* Words for missing stand among the numbers. */
bool guess_has_token(const struct guess_profile *p);

/* Rows to look at: as asked, fewer when the data are very wide. */
uint64_t guess_rows(const struct guess *g, uint64_t rows);

/* ---- rows of the head, from every file in turn (guess_head.c) ---- */

struct guess_head;
enum status guess_head_open(const struct guess *g, uint64_t rows,
                            const char *const *columns, size_t n, struct guess_head **out,
                            struct error *err) MUST_USE;
void guess_head_close(struct guess_head *h);
/* *row = NULL at the end. */
enum status guess_head_next(struct guess_head *h, const struct raw_row **row,
                            struct error *err) MUST_USE;
/* What was read: rows, bad rows, and an estimate of all there are. */
void guess_head_count(const struct guess_head *h, struct guess *g);

/* ---- labels of raw rows (guess_label_values.c) ---- */

struct guess_labels;
enum status guess_labels_open(struct guess *g, struct guess_labels **out,
                              struct error *err) MUST_USE;
void guess_labels_close(struct guess_labels *l);
/* [g->n_columns] columns that rows are read with. */
const char *const *guess_labels_columns(const struct guess_labels *l);
/* (*y)[k]: label of task k, NaN without one; valid until the next row. false: the row is
 * none of the training rows. */
bool guess_labels_read(struct guess_labels *l, const struct raw_row *row,
                       const double **y);

/* ---- stages ---- */

/* What the format or the header line of its source says of a column (guess_sparse.c). */
enum guess_said guess_says(const struct guess *g, const struct source_cfg *source,
                           const char *name);

enum status guess_layout(struct guess *g, const struct guess_request *q,
                         struct error *err) MUST_USE;
enum status guess_profile(struct guess *g, uint64_t rows, struct error *err) MUST_USE;
enum status guess_tasks(struct guess *g, const struct guess_request *q,
                        struct error *err) MUST_USE;
enum status guess_kinds(struct guess *g, struct error *err) MUST_USE;
enum status guess_leaks(struct guess *g, uint64_t rows, struct error *err) MUST_USE;
/* Labels that are one value throughout, to g->idle. keep: no error when none is left. */
enum status guess_drop_constant(struct guess *g, bool keep, struct error *err) MUST_USE;
enum status guess_split(struct guess *g, struct error *err) MUST_USE;

/* Count a text that is no plain number for what follows. */
void guess_values_add(struct guess_profile *p, struct text t, bool plain);
/* data.decimal and data.dates as the columns prove them. true: one of them changed, so the
 * columns are to be looked at again. */
bool guess_values(struct guess *g);

/* The column as the label of t: an expression that is 1 where its value says yes. ST_USAGE
 * with the values when they do not tell which of them does (guess_label.c). */
enum status guess_label(struct guess *g, struct guess_column *c, struct guess_task *t,
                        struct error *err) MUST_USE;

/* t->label compares a text of the column: also with what the evaluation files write for it,
 * '>50K.' for '>50K'. */
enum status guess_label_spelling(struct guess *g, const struct guess_column *c,
                                 struct guess_task *t, struct error *err) MUST_USE;

/* 'hash(concat(user, "/", item))' of the columns that tell rows apart best; NULL when none
 * do. */
const char *guess_row_hash(struct guess *g);
/* Are the training files small enough to be read once more? */
bool guess_is_small(const struct guess *g);

/* Borders of the numbers' parts, c->cuts, as trees would part them (guess_bin_edges.c). */
enum status guess_cuts(struct guess *g, struct error *err) MUST_USE;

/* `features:` of the configuration, appended (guess_features.c). */
struct buffer;
void guess_features(struct guess *g, struct buffer *b);

/* ---- small things ---- */

struct guess_column *guess_find(const struct guess *g, const char *name);
const char *guess_print(struct guess *g, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* A column's name as an expression: plain or in back quotes. */
const char *guess_quoted(struct guess *g, const char *name);
/* Text as a constant of the expression language. */
const char *guess_constant(struct guess *g, const char *text);
enum status guess_no_memory(struct error *err);
/* Leave a column out; why may be NULL when memory is short. */
enum status guess_leave_out(struct guess_column *c, const char *why,
                            struct error *err) MUST_USE;

#endif
