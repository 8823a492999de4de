/* Everything that a run remembers beside its weights is a *part* of its state. This table says which
 * arrays of a checkpoint belong to each part, and which of them a bundle gets. worker/state/parts.c
 * has the functions of each part. */
#ifndef MTPS_COMMON_STORE_CKPT_STATE_PARTS_H
#define MTPS_COMMON_STORE_CKPT_STATE_PARTS_H

#include <stdbool.h>

enum state_part {
    STATE_OF_COUNTERS,
    STATE_OF_LOG,
    STATE_OF_LAYOUT,
    STATE_OF_LEARNT,
    STATE_OF_CALIBRATION,
    STATE_OF_STATISTICS,
    STATE_OF_FACTORS,
    STATE_OF_FORMS,
    STATE_OF_ITEMS,
    STATE_OF_RATES,
    STATE_OF_RATE_CHANGES,
    STATE_OF_IMPORTS,
    STATE_OF_FIRST_TASK,
    STATE_OF_PROGRESS,
    STATE_OF_BALANCE,
    STATE_OF_STALENESS,
    STATE_OF_GUARD,
    STATE_OF_EVIDENCE,
    STATE_OF_SKEW,
    N_STATE_PARTS
};

/* Returns the kind of training state to which the checkpoint's array of this name belongs, or N_STATE_PARTS. */
enum state_part state_part_of(const char *array);
/* Whether exports and published versions get this array of the checkpoint's training state as it is. */
bool state_is_served(const char *array);

#endif
