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
    RULE_SEEN,     /* the share of the rows that may have been learnt before, where that is not certain */
    RULE_KNOWN,    /* the share of a feature's distinct ids that earlier passes had */
    RULE_PAIRS,    /* the share of the pairs of rows with the same id; never broken itself */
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

/* Whether the rule asks that the model does as well on the pass as on earlier ones. */
static inline bool rule_needs_model(enum rule rule)
{
    return rule == RULE_SIGNAL || rule == RULE_RECALL;
}

/* What has become of a feature's usual ids, if the new ones are spelt like them. */
enum replacement {
    REPLACED_NOT,
    REPLACED_AT_RANDOM, /* the ids were replaced by ones that rows share far less often */
    REPLACED_AT_ONCE    /* the ids were hashed or the catalogue is new, which only time tells apart */
};

/* One measurement of a pass. For RULE_LEAK, point.variance counts the features that the pass had
 * enough rows to examine. */
struct reading {
    enum rule rule;
    const char *name; /* of the feature or task; "" for rules about whole rows */
    uint64_t subject; /* a hash of the name and definition of the feature or task */
    struct point point;
    double predicted; /* RULE_RATE: the mean score of the model; 0 if it is not known */
    bool all_equal;   /* RULE_RATE, RULE_SIZE: the task has the same label in all rows */
    /* RULE_LEAK: the feature that explains the labels. RULE_FLOOD: a task whose labels for the frequent id are far
     * from expected, or NULL. */
    const char *culprit;
    bool has_many_ids;            /* RULE_LEAK: a small pass could not have examined that feature */
    size_t feature;               /* RULE_KNOWN, RULE_PAIRS: the feature's index */
    double known_rows;            /* RULE_KNOWN: the rows of the pass that have a known id */
    enum replacement replacement; /* RULE_KNOWN: what has become of the feature's usual ids */
    bool has_effect;   /* RULE_KNOWN: the model's scores are worse too, so the rule needs no more evidence than that */
    uint32_t gap;      /* periods that are missing before the pass, during which any measurement may drift */
    bool is_explained; /* an ordinary change of the log explains it, so it breaks no rule */
};

struct finding {
    int direction; /* +1: too high; -1: too low; 0: the rule holds */
    double usual;
    bool is_suspect; /* the rule holds, but the user should look */
};

/* Checks a measurement of a pass against its earlier values. The tasks of a pass share one chance of a false alarm,
 * so n_tasks affects the limits. */
struct finding rule_check(const struct reading *r, const struct series *history, size_t n_tasks);

/* Checks a measurement that rule_check() lets pass, while earlier passes have broken the rule in this direction with
 * the values `changed`. The finding has that direction unless the measurement is back at the usual level: it takes
 * less evidence to continue a change than to begin one. */
struct finding rule_check_pending(const struct reading *r, const struct series *history, const struct series *changed,
                                  int direction);

#define RULE_RATE_FACTOR 1.35 /* by which a rate must change to break RULE_RATE */

/* Whether RULE_SIGNAL has fallen far enough to matter. The caller must rule out noise. */
bool rule_signal_is_lost(double value, double usual);

/* The finding for users: "task click has 21% positive labels, but 44% is usual". */
void rule_explain(const struct reading *r, struct finding f, char *out, size_t size);

/* Whether a broken rule may be a real change, which becomes the norm once it has lasted. */
bool rule_may_last(const struct reading *r);

/* Returns the key under which checkpoints store a rule's history for one feature or task, whose hash is `subject`. */
uint64_t rule_key(enum rule rule, uint64_t subject);
/* A short name for programs: "label_rate". */
const char *rule_name(enum rule rule);

#endif
