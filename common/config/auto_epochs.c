#include "common/config/auto_epochs.h"

#include <string.h>

#include "common/config/config.h"

/* The limits of `train.epochs: auto` for retrieval: the epochs for a log with times and for one without, and the
 * rows of all epochs together. The help text of train.epochs repeats these numbers. */
enum { EPOCHS_OF_EVENTS = 5, EPOCHS_OF_PAIRS = 12, MOST_EXAMPLES = 50000000 };

bool auto_epochs_is_set(const struct settings *s)
{
    return strcmp(config_node(s, "train.epochs")->text, "auto") == 0;
}

/* Gives more than one epoch only to a model that has nothing but retrieval tasks. A ranking task overfits in its
 * second epoch, whereas retrieval's softmax samples new negatives in each. */
double auto_epochs_most(const struct settings *s)
{
    if (s->n_ranking_tasks > 0 || s->data.one_pass || s->follow.enabled) return 1;
    return s->data.time.text ? EPOCHS_OF_EVENTS : EPOCHS_OF_PAIRS;
}

double auto_epochs_for(const struct settings *s, uint64_t rows)
{
    if (rows == 0 || !auto_epochs_is_set(s)) return s->train.epochs;
    uint64_t affordable = rows < MOST_EXAMPLES ? MOST_EXAMPLES / rows : 1;
    return (double)affordable < s->train.epochs ? (double)affordable : s->train.epochs;
}
