/* Converts format 1 of a checkpoint's array `learnt_periods`, which release 0.8.0 wrote. */
#ifndef MTPS_DATA_UPGRADE_LEARNT_H
#define MTPS_DATA_UPGRADE_LEARNT_H

#include "data/prepared/rows/packed.h"

/* If `u` is at the start of an array of format 1, writes it to the empty `room` in format 2, and points `u` there.
 * Damaged bytes set u->bad. */
enum status upgrade_periods(struct unpacker *u, struct buffer *room, struct error *err) MUST_USE;

#endif
