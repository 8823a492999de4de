/* The rows of the option table under `ranking`. */
#include "common/config/table/option_rows.h"

#include "common/config/needs/need.h"

static const struct option ranking_rows[] = {
    {"scores", OPTION_PAIRS, .def = "{}", AT(ranking_cfg, scores),
     .help = "Named scores. Each is an expression over tasks, parameters and input "
             "columns, for example {feed: \"click * (1 + a * like)\"}."},
    {"params", OPTION_PAIRS, .def = "{}", AT(ranking_cfg, params), .needs = {NEED_SCORES},
     .help = "The parameters of the named scores, for example {a: 8}. An export and each "
             "request can give them other values."},
};
const struct option_group option_ranking = {ROWS(ranking_rows)};
