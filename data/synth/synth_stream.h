/* A log by the hour, whose catalogue and tastes keep changing.
 *
 *   users    Zipf; each has a bias, a device and a taste for every category
 *   items    are born at a steady rate, and fade within about a day. A fifth of the rows show
 *            older items that stay. Each item has a bias, a category and a length
 *   drift    the effects of categories and users turn from one random set to another
 *   rhythm   the number of rows and the label rates rise and fall once a day
 *
 * There are three binary tasks: click, like and finish. A row depends only on the spec, the
 * hour and its index. */
#ifndef MTPS_DATA_SYNTH_STREAM_H
#define MTPS_DATA_SYNTH_STREAM_H

#include <stddef.h>
#include <stdint.h>

struct synth_stream_spec {
    size_t first_hour, hours;
    size_t users, new_items; /* new_items are born in each hour */
    double drift;            /* the angle by which effects turn in a day, in radians */
    double rhythm;           /* the amplitude of the logits over a day */
    uint64_t seed;
};

enum { SYNTH_STREAM_TASKS = 3 };

struct synth_stream_row {
    uint64_t time, user, item, category, device, length; /* time and length in seconds */
    double probability[SYNTH_STREAM_TASKS];
    uint64_t label[SYNTH_STREAM_TASKS];
};

/* The rows of an hour, when an hour has `mean` rows on average. */
uint64_t synth_stream_rows(uint64_t mean, uint64_t hour);
/* Row `index` of the n_rows of an hour. */
struct synth_stream_row synth_stream_row(const struct synth_stream_spec *s, uint64_t hour, uint64_t index,
                                         uint64_t n_rows);

#endif
