/* A counter of each kind of state, for tests of data/counters/arithmetic. */
#ifndef MTPS_TESTS_LIB_COUNTER_KINDS_H
#define MTPS_TESTS_LIB_COUNTER_KINDS_H

#include "common/config/settings.h"

enum { N_COUNTER_KINDS = 12 };

static inline struct counter_cfg counter_of_kind(size_t i)
{
    static const char *columns[] = {"user", "tab"};
    const struct counter_cfg kinds[N_COUNTER_KINDS] = {
        {.gap = 20},
        {.gives = COUNTER_SECONDS, .delay = 3},
        {.gives = COUNTER_SESSION, .gap = 8},
        {.kind = COUNTER_SUM, .gap = 20, .delay = 7},
        {.kind = COUNTER_SUM, .window = 48},
        {.kind = COUNTER_SUM, .half_life = 0.25},
        {.kind = COUNTER_MEAN, .half_life = 30, .smooth = 2, .prior_from_log = true},
        {.kind = COUNTER_LIST, .last = 4, .delay = 2},
        {.kind = COUNTER_LIST, .last = 3, .gap = 10},
        {.gives = COUNTER_AGE, .gap = 12},
        {.half_life = 9, .gap = 15},
        {.half_life = 20, .gap = 25, .once_per.text = "x"}};
    struct counter_cfg cfg = kinds[i];
    cfg.name = "counter";
    cfg.time.text = "t";
    cfg.of = (struct list_cfg){.v = columns, .n = 1 + i % 2};
    return cfg;
}

#endif
