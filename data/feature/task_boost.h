/* The *boost* of a task with `weight: auto`, which multiplies its loss beside fit_task_weight().
 *
 * A rare label has small gradients, so the common tasks alone would shape the shared embeddings. The
 * boost gives all tasks gradients of about one size (docs/internals/formulas.md). Checkpoints store
 * it, and those without it have 1. */
#ifndef MTPS_FEATURE_TASK_BOOST_H
#define MTPS_FEATURE_TASK_BOOST_H

#include "data/feature/fit.h"

/* The typical derivative of the loss of a binary task with this rate of positives. */
double task_boost_slope(double rate);
/* The boost of a binary task with the slope `own`, beside one with the slope `largest`. */
double task_boost_beside(double own, double largest);

/* Sets all boosts from the statistics of the labels, after label_rules_decide(). */
void task_boost_decide(struct fit *f);
double task_boost(const struct fit *f, size_t task);

/* A boosted task memorises its rows sooner, and would overfit when they repeat. So the second epoch divides
 * by the boost, and later ones have none. Epochs count from 0, and all from TASK_BOOST_EPOCHS on are alike. */
enum { TASK_BOOST_EPOCHS = 2 };
double task_boost_in_epoch(const struct fit *f, size_t task, size_t epoch);

/* Whether all epochs are like the first: embeddings restart in each, or mgda needs even gradients. */
bool task_boost_lasts(const struct settings *s);

#endif
