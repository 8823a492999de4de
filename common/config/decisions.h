/* What a run has decided for itself (docs/train/decisions.md). Whoever applies a rule records
 * its outcome here, at any log level:
 *
 *   const struct decision weight = {"tasks.*.weight", DECIDED_NUMBER(w), .of = task,
 *                                   .key = "tasks.*.weight"};
 *   decisions_put(s, weight, "the label has a variance of %g", variance);
 *
 * The list belongs to the settings but is not part of them, so constant settings accept
 * records. It uses their arena: only the thread that loaded them may record. The leader's list
 * becomes RUN/decisions.json. */
#ifndef MTPS_CONFIG_DECISIONS_H
#define MTPS_CONFIG_DECISIONS_H

#include "common/config/settings.h"

enum decision_type { DECISION_FLAG, DECISION_COUNT, DECISION_NUMBER, DECISION_TEXT };

struct decision {
    const char *name; /* the decision's name; scripts read it, so it never changes */
    enum decision_type type;
    union {
        bool flag;
        uint64_t count;
        double number;
        const char *text;
    };
    const char *key;       /* the key that overrides the decision, as --set takes it; NULL if none does */
    const char *of;        /* a task or feature, which replaces the * in `name` and `key` */
    const char *reason;    /* filled in by decisions_put() */
    struct decision *next; /* the next decision in the list; set by decisions_put() */
};

#define DECIDED_FLAG(value) .type = DECISION_FLAG, .flag = (value)
#define DECIDED_COUNT(value) .type = DECISION_COUNT, .count = (value)
#define DECIDED_NUMBER(value) .type = DECISION_NUMBER, .number = (value)
#define DECIDED_TEXT(value) .type = DECISION_TEXT, .text = (value)

/* Copies the decision, and replaces an earlier one of its name. The reason is a clause for people.
 * The arena remembers a failed allocation, which is reported when the list is stored. */
void decisions_put(const struct settings *s, struct decision d, const char *reason, ...) PRINTF_LIKE(3, 4);

/* Return the first of all decisions, and the decision of this name; or NULL. The list is sorted by name, and is
 * valid until settings_destroy(). */
const struct decision *decisions_first(const struct settings *s);
const struct decision *decisions_find(const struct settings *s, const char *name);

/* Copies all decisions, for settings that are made from others. */
void decisions_copy(const struct settings *to, const struct settings *from);
/* Removes the decisions whose names begin with this text. */
void decisions_drop(const struct settings *s, const char *prefix);

#endif
