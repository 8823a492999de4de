/* Which columns the files of score_rows() have. A model that holds its side tables reads
 * them from itself; labels, conditions, counters, the group and kept columns read a side
 * table's columns from its files, when these are there. */
#ifndef MTPS_SERVE_SCORE_SCORE_COLUMNS_H
#define MTPS_SERVE_SCORE_SCORE_COLUMNS_H

#include "common/base/containers/name_index.h"
#include "serve/score/score_rows.h"

struct score_columns {
    struct data_cfg data;       /* n_joins 0: side tables are not read */
    struct join_cfg *present;   /* owns data.joins if only some side tables are read; else NULL */
    size_t *join_of;            /* with `present`: their places in the settings */
    struct source_cfg source;   /* the files as they are read */
    const char **inputs;        /* columns of `source`; NULL: its own */
    struct raw_columns columns; /* of the files, and of side tables that are read */
    struct name_index index;    /* of columns */
    char *first;                /* the first file */
    bool *
        is_needed; /* [places of a row] by the side whose vectors are wanted; NULL: all are */
    const char
        *absent; /* files of a side table that are not there; NULL: nothing is amiss */
    bool is_damaged; /* these files are there, but cannot be read */
};

/* Closed by score_columns_close(), also after a failure. */
enum status score_columns_read(const struct score_rows_spec *spec, struct score_columns *out,
                               struct error *err) MUST_USE;
void score_columns_close(struct score_columns *c);

/* The place in the settings of c->data.joins[join]. */
static inline size_t score_columns_join(const struct score_columns *c, size_t join)
{
    return c->join_of ? c->join_of[join] : join;
}

bool score_columns_have(const struct score_columns *c, const char *name);
/* Whether the column comes from the files of a side table that is no event log. */
bool score_columns_in_side_table(const struct score_columns *c, const char *name);
/* The weight of a negative row. Rows of the training files are a sample, whatever they are used for. */
float score_columns_negative_weight(const struct score_rows_spec *spec);
/* Whether the result depends on this place of the model's rows. */
bool score_columns_need(const struct score_columns *c, size_t place);

/* Every column that the model reads is in the files. Requests may leave an input out, and so may
 * rows of JSON Lines; a file without a whole column, or with none at all, is more often a
 * mistake. */
enum status score_columns_check(const struct score_columns *c, const struct score_rows_spec *spec,
                                struct error *err) MUST_USE;

/* st, whose error says that a column is not there: the hint says why it may be. */
enum status score_columns_fault(const struct score_columns *c, enum status st, struct error *err);

/* Tells spec->warn which labels, and whether the group, are left out of rows with labels
 * because side tables' files are not there. schema: what was built of the columns. */
void score_columns_warn(const struct score_columns *c, const struct score_rows_spec *spec,
                        const struct schema *schema);

/* Whether the input is a time that the files lack, and can do without because they bring the values of all counters. */
bool score_columns_need_no_time(const struct score_columns *c, const struct mtps_model *m, size_t input);

#endif
