/* The *boost* of a task with `weight: auto`, which multiplies its loss beside fit_task_weight().
 *
 * A rare label has small gradients, so the common tasks alone would shape the shared embeddings. The
 * boost gives all tasks gradients of about one size (docs/spec/formulas.md). Checkpoints store
 * it, and those without it have 1. */
#ifndef MTPS_FEATURE_TASK_BOOST_H
#define MTPS_FEATURE_TASK_BOOST_H

#include "data/feature/fit.h"

/* The typical derivative of the loss of a binary task with this rate of positives. */
double task_boost_slope(double rate);
/* Returns the boost of a binary task whose task_boost_slope() is `own`, if the largest among the tasks is `largest`. */
double task_boost_beside(double own, double largest);
/* Returns task_boost_beside() as a `weight` to write into a configuration. Unlike a boost, a weight applies in every
 * epoch, so it is rounded down, and at most 10. */
double task_boost_as_weight(double own, double largest);

/* Returns the learnt binary task with the smallest task_boost_slope(), or the number of tasks if there is none. */
size_t task_boost_rarest_task(const struct fit *f);

/* Sets all boosts from the statistics of the labels, after label_rules_decide(). */
void task_boost_decide(struct fit *f);
double task_boost(const struct fit *f, size_t task);

/* The three phases of training in which a task's boost has different effects. The task's loss is first multiplied by
 * the boost, then divided by it (binary tasks only), and finally left as it is. A lasting boost would make the task
 * memorise its rows sooner, and overfit in later epochs. */
enum boost_phase { BOOST_MULTIPLIES, BOOST_DIVIDES, BOOST_ENDED };
double task_boost_in_phase(const struct fit *f, size_t task, enum boost_phase phase);
/* Returns for how many epochs a boost multiplies a task's loss, and for how many it then divides it (enum
 * boost_phase). That is one epoch, or as many as give 100 steps, since fewer are too few to learn the task. */
size_t task_boost_phase_epochs(uint64_t epoch_steps);

/* Whether a task's boost multiplies its loss throughout the run, and not just in the first epochs. It does if
 * embeddings are evicted and learnt anew in each epoch, and with mgda, which needs gradients of similar size from
 * all tasks. */
bool task_boost_lasts(const struct settings *s);

#endif
