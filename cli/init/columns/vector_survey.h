/* What all rows of a side table tell about one column of vectors. */
#ifndef MTPS_CLI_INIT_COLUMNS_VECTOR_SURVEY_H
#define MTPS_CLI_INIT_COLUMNS_VECTOR_SURVEY_H

#include "data/raw/raw.h"

struct vector_survey {
    const struct data_cfg *data;
    const struct join_cfg *join;
    const char *column;
    size_t width;
    bool reads_log; /* also read the log, to measure `unlisted` */

    /* The results of the survey begin here. After a bad vector, all but first_bad are 0. */
    char first_bad[512]; /* FILE:ROW of a cell that a table of vectors refuses, or "" */
    double scale_ratio;  /* ratio of a large to a small standard deviation among the elements */
    double unlisted;     /* the share of the log's rows whose key the side table lacks */
};

enum status vector_survey_read(struct vector_survey *s, struct error *err) MUST_USE;

#endif
