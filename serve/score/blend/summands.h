/* A *blend* is a named score of the form `a * TERM + b * TERM + ...`, in which each parameter stands
 * once, in front of its term. A term without a parameter has the fixed weight 1. */
#ifndef MTPS_SERVE_SCORE_BLEND_SUMMANDS_H
#define MTPS_SERVE_SCORE_BLEND_SUMMANDS_H

#include "common/base/mem.h"
#include "common/config/settings.h"
#include "serve/score/blend/cautious.h"

struct summands {
    /* The configuration's named scores, followed by one more for each term of the weighted sum. A model that is
     * opened with these settings so outputs the value of each term for each candidate. */
    struct ranking_cfg ranking;
    size_t score, first_term; /* indices in `ranking` of the weighted sum and of its first term */
    size_t n;
    size_t params[CHOICE_MOST_TERMS]; /* the parameter that weighs each term; SIZE_MAX: it has none */
    enum term_kind kinds[CHOICE_MOST_TERMS];
    struct arena arena;
};

/* Splits a named score of the form `a * TERM + b * TERM + ...` into its terms. ST_USAGE if it has another form. The
 * result borrows from the settings. Close it also after a failure. */
enum status summands_open(const struct settings *s, size_t score, struct summands *out, struct error *err) MUST_USE;
void summands_close(struct summands *s);

/* Sets the error for a named score that turns out not to be the weighted sum of its terms. */
enum status summands_refuse(const struct summands *s, struct error *err) MUST_USE;

#endif
