/* All sources of a configuration, for code that treats them alike. */
#ifndef MTPS_COMMON_CONFIG_SOURCES_H
#define MTPS_COMMON_CONFIG_SOURCES_H

#include "common/config/settings.h"

/* Gives the sources one by one, and then NULL. One that is not configured has no files. */
static inline const struct source_cfg *settings_source(const struct settings *s, size_t i)
{
    const struct source_cfg *const rows[] = {&s->data.train, &s->data.valid.source, &s->data.eval, &s->pretrain.data};
    const size_t n = sizeof rows / sizeof *rows; // NOLINT(bugprone-sizeof-expression)
    if (i < n) return rows[i];
    return i - n < s->data.n_joins ? &s->data.joins[i - n].source : NULL;
}

#endif
