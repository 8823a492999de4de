/* For the emulator's own tests. A card's failure is final, so each program gets a card in a process of its own. */
#ifndef MTPS_EMULATOR_CHILD_CARD_H
#define MTPS_EMULATOR_CHILD_CARD_H

#include "tests/gpu/emulator/api.h"

struct outcome {
    int code;        /* the first that was not 0, or the signal that has ended the process, negated */
    uint64_t result; /* what the program has returned */
    char errors[4096];
};

/* Runs a program on an open card. A setting is NAME=VALUE for the environment, or NULL. */
struct outcome child_card_run(uint64_t (*program)(void), unsigned seed, const char *setting);

/* The rest is for those programs. must() ends the process unless the code is 0. */
void must(int code);
extern struct stream *first_stream, *second_stream;
void *poisoned_on_card(size_t bytes);
void *copied_to_card(const void *host, size_t bytes);

#endif
