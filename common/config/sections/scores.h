/* The sections `metrics`, `ranking` and `calibration` of the settings. */
#ifndef MTPS_CONFIG_SECTIONS_SCORES_H
#define MTPS_CONFIG_SECTIONS_SCORES_H

#include "common/config/sections/basics.h"

enum { MOST_TOP_K = 8, TOP_NAME_BYTES = 32 /* bytes of a metric's name, such as "recall@100" */ };

struct metrics_cfg {
    struct sizes_cfg top_k; /* each K of the metrics NAME@K: at most MOST_TOP_K, all different */
};

struct ranking_cfg {
    struct pairs_cfg scores; /* maps a name to an expression over tasks, inputs and parameters */
    struct text_cfg *expr;   /* [scores.n] filled in: the expression of each score */
    struct pairs_cfg params; /* maps a parameter's name to a number */
    double *value;           /* [params.n] filled in: the number of each parameter */
};

struct calibration_cfg {
    bool given;
    struct list_cfg tasks; /* the tasks to calibrate; empty = all that can be */
    struct text_cfg by;    /* gives a row's segment, which is calibrated on its own; not given = one for all rows */
    size_t min_rows;       /* the rows with which a segment is calibrated on its own */
};

#endif
