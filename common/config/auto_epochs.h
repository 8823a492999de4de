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

/* Returns the epochs for a hot start that continues an unchanged model on new rows: the smaller of `epochs` and
 * train.continued_epochs. A train.continued_epochs of 0 sets no limit. */
static inline double auto_epochs_continued(const struct settings *s, double epochs)
{
    const double most = (double)s->train.continued_epochs;
    return most > 0 && most < epochs ? most : epochs;
}

/* Whether a hot start that continues an unchanged model skips the validation split, and trains on all rows. It does
 * if it has only one epoch, because early stopping then gains little, and the rows split off would never be learnt,
 * not even by the next day's run. A run with test rows is taken for an experiment, and keeps its split. */
static inline bool auto_epochs_continue_unsplit(const struct settings *s)
{
    const struct valid_cfg *valid = &s->data.valid;
    return s->train.continued_epochs == 1 && valid->given && !valid->source.files.n && !s->data.eval.files.n &&
           !s->calibration.given;
}

#endif
