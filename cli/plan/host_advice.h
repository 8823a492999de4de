/* Chooses a number of hosts on which a job fits. More hosts do not always help: one process needs less
 * memory than a worker and a server, and no number of hosts shrinks a worker's network. */
#ifndef MTPS_CLI_PLAN_HOST_ADVICE_H
#define MTPS_CLI_PLAN_HOST_ADVICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

struct host_advice_spec {
    size_t given;
    size_t fastest;  /* the number of hosts beyond which the job gets no faster; at most `given` */
    uint64_t memory; /* bytes of a host */
    /* Gives the bytes that the fullest of so many hosts needs. */
    enum status (*need)(void *arg, size_t hosts, uint64_t *bytes, struct error *err);
    void *arg;
};

struct host_advice {
    size_t hosts;
    bool fits;
};

/* Chooses the first number of hosts on which the job fits into memory, in this order: the fastest number, more of
 * the given hosts, fewer of them, and more than are given. If none fits, it takes one host or all given ones,
 * whichever needs less. */
enum status host_advice(const struct host_advice_spec *spec, struct host_advice *out, struct error *err) MUST_USE;

#endif
