/* The rows of the option table under `calibration`. */
#include "common/config/table/option_rows.h"

static const struct option calibration_rows[] = {
    {"tasks", OPTION_STRINGS, .def = "[]", AT(calibration_cfg, tasks),
     .help = "The tasks to calibrate. []: all tasks with the loss bce."},
    {"by", OPTION_TEXT, .def_text = "one map for all rows", AT(calibration_cfg, by),
     .help = "The name of a feature whose values are calibrated separately, such as a page "
             "or a country. It must be a single id, a one_hot or a bucketized feature."},
    {"min_rows", OPTION_COUNT, .def = "1000", .min = 1, .max = 1e12, .unit = "rows", AT(calibration_cfg, min_rows),
     .help = "A value of `by` with fewer labelled rows than this uses the calibration "
             "of all rows. That counts in full from a tenth of this many rows of the rarer class. "
             "With --follow, older rows lose weight, with a half-life of "
             "at most 1,000 times this many rows."},
};
const struct option_group option_calibration = {ROWS(calibration_rows)};
