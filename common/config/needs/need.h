/* What must hold for a key to have an effect.
 *
 * A row of the option table lists its *needs* in `.needs`, and needs.def defines them. A need of a mapping holds for
 * all keys inside. unmet.h finds the values that lack one, and the reference prints them. */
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
