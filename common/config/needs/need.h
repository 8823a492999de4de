/* The conditions that must hold for a key to have an effect. For example, hot_start.rows has none in a cold start.
 *
 * Such a condition is a *need*. Each key lists its needs in `.needs` of the option table, and needs.def defines
 * them. A need of a mapping applies to all keys inside it. unmet.h finds the values whose needs are not met, and the
 * reference of the keys prints the needs. */
#ifndef MTPS_CONFIG_NEEDS_NEED_H
#define MTPS_CONFIG_NEEDS_NEED_H

enum need {
    NEED_NOTHING,
#define NEED(name, least_writer, when, reason, hint, condition) NEED_##name,
#include "common/config/needs/needs.def"
#undef NEED
    N_NEEDS
};

/* The parts of the message "KEY has no effect WHEN, because REASON; HINT". */
struct need_words {
    const char *when, *reason, *hint;
    const char *name; /* such as "HOT_START"; the Python package recognises some warnings by it */
};
extern const struct need_words need_words[N_NEEDS];

#endif
