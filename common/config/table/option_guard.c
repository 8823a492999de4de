/* The rows of the option table under `guard`. */
#include "common/config/table/option_rows.h"

#include "common/config/needs/need.h"

static const char *const modes[] = {"enforce", "warn", "off", NULL};

static const struct option guard_rows[] = {
    {"passes", OPTION_ENUM, .def = "enforce", .names = modes, AT(guard_cfg, passes), .needs = {NEED_PASSES},
     .help = "What happens to a pass that looks broken. enforce: it is set aside. warn: "
             "it is learnt, with a warning. off: passes are not checked."},
    {"models", OPTION_ENUM, .def = "enforce", .names = modes, AT(guard_cfg, models), .needs = {NEED_FOLLOWED_MODELS},
     .help = "What happens to a model that is worse than the served one, and to a new "
             "task that is not fit yet. enforce: it is not published. warn: it is "
             "published, with a warning. off: models are not checked."},
    {"patience", OPTION_COUNT, .def = "8", .min = 0, .max = 64, .unit = "periods", AT(guard_cfg, patience),
     .needs = {NEED_FOLLOW, NEED_CHECKED_PASSES},
     .help = "A change that lasts for this many periods in a row is accepted as real. A "
             "period is one hour of data.time. Without data.time, it is a set of files "
             "that were written together. 0: only `mtps passes accept` accepts a "
             "change."},
    {"tolerance", OPTION_REAL, .def = "0.02", .min = 0, .max = 1000, AT(guard_cfg, tolerance),
     .needs = {NEED_COMPARISON},
     .help = "The largest fraction by which a task's loss may exceed that of the served "
             "model, if it is to be published. Below 0.1, the task may also lose at "
             "most ten times this fraction of what the served model gains over a constant."},
    {"ignore", OPTION_STRINGS, .def = "[]", AT(guard_cfg, ignore), .needs = {NEED_COMPARISON},
     .help = "Features and tasks that are not checked: names, or patterns such as "
             "campaign_*."},
};
const struct option_group option_guard = {ROWS(guard_rows)};
