/* What a calibration is fitted on: histograms of uncalibrated logits with their labels,
 * one for each task and segment, and one for each task over all rows.
 *
 * Each worker adds its rows to histograms whose sums are whole numbers. The leader joins
 * them into *evidence*, which therefore depends neither on the order of the rows
 * nor on who added them. */
#ifndef MTPS_WORKER_CALIBRATE_HISTOGRAMS_H
#define MTPS_WORKER_CALIBRATE_HISTOGRAMS_H

#include "common/base/containers/sets.h"
#include "common/base/team.h"
#include "model/assemble/calibration.h"

enum { HISTOGRAM_BINS_PER_UNIT = 16, HISTOGRAM_BINS = 2 * CALIBRATION_REACH * HISTOGRAM_BINS_PER_UNIT };

/* Identifies a bin. Bins are sorted by these members, in this order. */
struct bin_place {
    uint64_t in_segment; /* 1: the bin is of the rows of `segment`; 0: of all rows, and `segment` is 0 */
    uint64_t segment;
    uint32_t task, bin;
};

/* The sums of one bin of a histogram of logits. Plain data, which checkpoints store. */
struct evidence_bin {
    struct bin_place place;
    double rows, weight, positive, logit; /* the sums of 1, weight, weight * label and weight * logit */
};

/* The joined histograms of all workers. A zeroed struct is empty. */
struct evidence {
    struct evidence_bin *bins; /* [n] sorted by bin_place; each has some weight */
    size_t n;
};
void evidence_close(struct evidence *e);
/* Multiplies all sums by a factor up to 1, and drops the bins that have faded away. */
void evidence_fade(struct evidence *e, double factor);
/* Replaces the joined histograms by bins from a checkpoint. ST_NOINPUT if they are not valid for so many tasks. */
enum status evidence_read(struct evidence *e, struct text bytes, size_t n_tasks, struct error *err) MUST_USE;

/* The histograms of one worker or thread. A zeroed struct is empty. */
struct histograms {
    struct key_set segments, places;
    struct exact_bin *bins; /* [places.n] */
    size_t max_bins;
    bool failed; /* an allocation has failed */
};
void histograms_close(struct histograms *t);

struct labelled_logit {
    size_t task;
    const uint64_t *segment; /* the row's value of the feature that is calibrated by; NULL without one */
    float logit, label, weight;
};
/* Adds a row, unless it lacks a label, a weight or a finite logit. */
void histograms_add(struct histograms *t, const struct labelled_logit *row);

/* Adds the histograms of another thread, and empties them. */
void histograms_take(struct histograms *t, struct histograms *from);

/* Collective. Adds the histograms of all the team's workers to `e` at the leader, and empties them. `e` keeps the
 * CALIBRATION_MOST_SEGMENTS segments (separately calibrated feature values) with the most rows. */
enum status histograms_join(struct histograms *t, const struct team *team, struct evidence *e,
                            struct error *err) MUST_USE;

#endif
