/* Reads the earlier formats of a followed job's counters. Format 1 is that of release 0.3.0. It stores both states
 * and changes as blocks: a struct followed_block, and then n_format_1 entries. */
#ifndef MTPS_DATA_UPGRADE_COUNTERS_H
#define MTPS_DATA_UPGRADE_COUNTERS_H

#include "data/counters/followed/parts.h"

/* A counter's state for one group of rows, in format 1. */
struct format_1_state {
    uint64_t n;
    double last, value;
};
/* Converts such a state to today's form, and appends it. The counter must pass counter_is_plain(). Format 1 lacks
 * the hashes of the separate `of` values, so a group with several of them lacks those until it gets a row. */
void upgrade_counter_state(const struct counter_cfg *cfg, struct format_1_state group, struct buffer *out);

/* Loads the committed counts of format 1 or 2. */
enum status upgrade_load_counts(struct followed_counts *c, struct text head, struct text groups,
                                struct error *err) MUST_USE;

/* Takes a block of format 1 from the front of a pass's `changes`, and counts its rows into the layer. */
enum status upgrade_count_block(struct followed_counts *c, struct followed_layer *layer, struct text *changes,
                                struct error *err) MUST_USE;

#endif
