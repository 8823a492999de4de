/* Finds the padding of equally long lists: an item that repeats at one of their ends, and appears nowhere else. */
#ifndef MTPS_CLI_INIT_COLUMNS_LIST_PADDING_H
#define MTPS_CLI_INIT_COLUMNS_LIST_PADDING_H

#include <stdint.h>

struct values_items;

enum { PADDING_BYTES = 48 };

/* The item that most often repeats at one end of the lists, by Boyer and Moore's majority vote. */
struct padding_end {
    char item[PADDING_BYTES];
    uint64_t lead;
    uint64_t n_items, n_elsewhere; /* since it took the lead: its occurrences at that end, and the others */
};

/* Begin with a zeroed struct. */
struct padding_profile {
    struct padding_end start, end;
};

/* Counts one list. `room` is the buffer of values_next(). */
void padding_add(struct padding_profile *p, struct values_items items, char *room);

/* Returns the padding of the n_lists counted lists, or NULL. */
const struct padding_end *padding_find(const struct padding_profile *p, uint64_t n_lists);

#endif
