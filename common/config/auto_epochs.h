/* train.epochs: auto. The configuration keeps the word, and the number follows from the training
 * rows, so every rank and every resume finds the same one. */
#ifndef MTPS_CONFIG_AUTO_EPOCHS_H
#define MTPS_CONFIG_AUTO_EPOCHS_H

#include "common/config/settings.h"

bool auto_epochs_is_set(const struct settings *s);

/* Returns the most epochs that auto gives, which the smallest logs get. With auto, s->train.epochs has this number. */
double auto_epochs_most(const struct settings *s);

/* The epochs of a training on so many rows, with or without auto. */
double auto_epochs_for(const struct settings *s, uint64_t rows);

/* Returns `epochs`, but at most train.continued_epochs unless that is 0. The limit is for a hot start that continues
 * an unchanged model on new rows. */
static inline double auto_epochs_continued(const struct settings *s, double epochs)
{
    const double most = (double)s->train.continued_epochs;
    return most > 0 && most < epochs ? most : epochs;
}

/* Whether a hot start that continues an unchanged model trains on the validation rows too, instead of splitting them
 * off. It does if it has only one epoch: early stopping then gains little, and the next day's run would never learn
 * those rows. A run with test rows is an experiment, and still splits them off. */
static inline bool auto_epochs_continue_unsplit(const struct settings *s)
{
    const struct valid_cfg *valid = &s->data.valid;
    return s->train.continued_epochs == 1 && valid->given && !valid->source.files.n && !s->data.eval.files.n &&
           !s->calibration.given;
}

#endif
