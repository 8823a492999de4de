/* The rules for a sound pass. Each compares one measurement with its values in earlier passes.
 * A rule is broken by a change that is both large and too unlikely to be noise. docs/spec/follow-rules.md
 * lists the rules for users. */
#ifndef MTPS_WORKER_GUARD_RULES_H
#define MTPS_WORKER_GUARD_RULES_H

#include <stdbool.h>

#include "worker/guard/series.h"

/* The rules. Causes come before their effects, because a verdict names the first broken rule. For example, ids in
 * another spelling also find nothing in a side table. */
enum rule {
    RULE_SEEN,     /* the share of the rows that are probably, but not certainly, repeats of learnt rows */
    RULE_KNOWN,    /* the share of a feature's distinct ids that earlier passes had */
    RULE_PAIRS,    /* the chance that two rows have the same id of a feature; only helps to judge RULE_KNOWN */
    RULE_FILLED,   /* the share of the rows where a feature has a value */
    RULE_VARIED,   /* the share of a feature's values that differ from its most frequent one */
    RULE_FLOOD,    /* the share of the rows that have a feature's most frequent id */
    RULE_SCALE,    /* the mean of log2 |x| over a feature's numbers other than 0 */
    RULE_COPIES,   /* the share of the distinct rows that occur more than once */
    RULE_LABELLED, /* the share of the rows that have a task's label */
    RULE_RATE,     /* the mean of binary labels; for others, the share that is not 0 */
    RULE_SIZE,     /* the mean of log2 |y| over real labels other than 0 */
    RULE_LEAK,     /* the largest share of the labels' variance that one feature explains */
    RULE_TOO_GOOD, /* the share of the labels' variance that the model's scores explain */
    RULE_SIGNAL,   /* the correlation of a task's labels with the model's scores */
    RULE_RECALL,   /* the recall of the retrieval task */
    N_RULES
};

/* Whether the rule is about the model's quality on the pass, compared with earlier passes, and not about the data
 * alone. */
static inline bool rule_needs_model(enum rule rule)
{
    return rule == RULE_SIGNAL || rule == RULE_RECALL;
}

/* How a feature's usual ids were replaced by unknown ids of the same format, if they were. */
enum replacement {
    REPLACED_NOT,
    REPLACED_AT_RANDOM, /* the ids were replaced by ones that rows share far less often */
    REPLACED_AT_ONCE    /* all ids are new at once: a fault that hashed them, or a new catalogue */
};

/* One measurement of a pass, which one of the guard's rules checks. For RULE_LEAK, point.variance is no variance: it
 * holds the number of features that the pass had enough rows to examine for a leak. */
struct reading {
    enum rule rule;
    const char *name; /* of the feature or task; "" for rules about whole rows */
    uint64_t subject; /* a hash of the name and definition of the feature or task */
    struct point point;
    double predicted; /* RULE_RATE: the mean score of the model; 0 if it is not known */
    bool all_equal;   /* for RULE_RATE and RULE_SIZE: the task has the same label in all rows of the pass */
    /* What is to blame, or NULL. For RULE_LEAK, it is the feature that predicts the labels suspiciously well. For
     * RULE_FLOOD, it is a task whose labels are far from expected in the rows with the most frequent id. */
    const char *culprit;
    /* For RULE_LEAK: the feature `culprit` has so many ids that only large passes are checked for its leaks. */
    bool has_many_ids;
    size_t feature;               /* RULE_KNOWN, RULE_PAIRS: the feature's index */
    double known_rows;            /* RULE_KNOWN: the number of rows with an id that earlier passes had */
    enum replacement replacement; /* RULE_KNOWN: what has become of the feature's usual ids */
    bool has_effect;              /* RULE_KNOWN: the model also predicts worse, so less evidence breaks the rule */
    uint32_t gap;                 /* periods that are missing before the pass, during which any measurement may drift */
    bool is_explained; /* an ordinary change, such as new items, explains an unusual value, so no rule is broken */
};

struct finding {
    int direction; /* +1: too high; -1: too low; 0: the rule holds */
    double usual;
    bool is_suspect; /* the rule holds, but the user should look */
};

/* Checks a measurement of a pass against its earlier values. The tasks of a pass share one chance of a false alarm,
 * so n_tasks affects the limits. */
struct finding rule_check(const struct reading *r, const struct series *history, size_t n_tasks);

/* Checks whether an ongoing violation is over. Earlier passes have broken the rule in this direction, with the
 * values `changed`, and rule_check() finds nothing wrong with the current measurement. The finding keeps that
 * direction unless the measurement is back at the usual level, because it takes less evidence to continue a change
 * than to begin one. */
struct finding rule_check_pending(const struct reading *r, const struct series *history, const struct series *changed,
                                  int direction);

#define RULE_RATE_FACTOR 1.35 /* by which a rate must change to break RULE_RATE */

/* Whether RULE_SIGNAL has fallen far enough to matter. The caller must rule out noise. */
bool rule_signal_is_lost(double value, double usual);

/* The finding for users: "task click has 21% positive labels, but 44% is usual". */
void rule_explain(const struct reading *r, struct finding f, char *out, size_t size);

/* Whether this violation of a rule could be a real change of the data. If so, it is accepted as normal once it has
 * lasted. */
bool rule_may_last(const struct reading *r);

/* Returns the key under which checkpoints store a rule's past measurements of one feature or task. `subject` is the
 * hash of that feature or task. */
uint64_t rule_key(enum rule rule, uint64_t subject);
/* A short name for programs: "label_rate". */
const char *rule_name(enum rule rule);

#endif
