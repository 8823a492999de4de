/* Estimates the resources of a training run from its data, before it runs. */
#ifndef MTPS_CLI_PLAN_ESTIMATE_H
#define MTPS_CLI_PLAN_ESTIMATE_H

#include <jansson.h>

#include "worker/session/session.h"

struct estimate_table {
    const char *name; /* owned by the session */
    size_t dim;
    uint64_t
        rows; /* distinct ids in the training rows and the catalogue, capped by eviction */
    uint64_t memory; /* bytes at the servers */
    uint64_t file;   /* bytes in a checkpoint */
};

struct estimate {
    struct estimate_table *tables; /* [n] */
    size_t n;
    size_t n_params;       /* dense ones, without the padding between tensors */
    uint64_t memory, file; /* bytes of all tables and dense parameters, while saving */
    uint64_t counters;     /* the bytes of their states, which `file` includes */
    uint64_t step;         /* upper bound of one step's traffic, in bytes */
    uint64_t messages;     /* bytes that all servers hold of these */
    uint64_t alone;        /* bytes of one process with all lanes and all tables */
    uint64_t worker;       /* approximate bytes of memory of a worker */
};

/* Reads the training rows once; call it after session_model(). `workers` share the
 * lanes, and each has so many threads. */
enum status estimate_make(const struct session *s, size_t workers, size_t threads,
                          struct estimate *out, struct error *err) MUST_USE;
void estimate_close(struct estimate *e);

/* Such as "1.5 GiB". Returns out. */
enum { ESTIMATE_SIZE = 32 };
const char *estimate_size_text(uint64_t bytes, char out[ESTIMATE_SIZE]);

/* Prints the estimate for this many servers and workers. The time to save a checkpoint
 * comes from a trial write into run_dir. */
void estimate_print(const struct estimate *e, const struct session *s, size_t servers,
                    size_t workers, const char *run_dir);
/* Prints the estimate as one line of JSON, in bytes, without the trial write. Adds the
 * decisions and the fields of `more`, which may be NULL, and takes over its reference. */
void estimate_json(const struct estimate *e, const struct session *s, size_t servers,
                   size_t workers, json_t *more);

#endif
