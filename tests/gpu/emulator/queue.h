/* The operations that wait to be run. Each belongs to a chain, whose operations run in order, and knows how far each
 * other chain must have come before it. Any order that keeps to this may be drawn. Operations run inside the driver's
 * calls, and mostly as late as they can. */
#ifndef MTPS_EMULATOR_QUEUE_H
#define MTPS_EMULATOR_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { CHAINS = 64, MOST_OF_CHAIN = (1 << 25) - 1 };

/* A vector clock. It names the first n[c] operations of each chain c. */
struct past {
    uint32_t n[CHAINS];
};
void past_join(struct past *to, const struct past *more);

/* What an operation does. The name outlives the operation, and the arguments are copied with the struct. */
struct work {
    const char *name;
    void (*run)(const void *arguments);
    const void *arguments;
    size_t bytes;
};

struct operation {
    struct operation *next;
    struct work work;
    uint32_t chain;
    struct past past; /* itself and all that precede it */
    _Alignas(max_align_t) unsigned char arguments[];
};
/* The caller frees it with free(). */
struct operation *operation_create(const struct work *w, uint32_t chain, const struct past *past);

extern const struct operation *queue_running;
/* The name of an operation that has run. */
const char *queue_name(uint32_t chain, uint32_t number);

uint32_t queue_take_chain(void);
void queue_release_chain(uint32_t chain);
/* Adds all operations of a chain to *past. */
void queue_follow_chain(uint32_t chain, struct past *past);

/* Adds an operation after *past and after all that the host has waited for. Then *past includes the new one. */
void queue_add(const struct work *w, uint32_t chain, struct past *past);
/* Now and then runs some operations early. */
void queue_stir(void);
/* Run at least these operations, or all of them. They return the card's failure, or 0. */
int queue_wait(const struct past *past);
int queue_finish(void);

#endif
