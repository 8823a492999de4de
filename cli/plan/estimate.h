/* What a training will need, from the statistics of its data: before it runs. */
#ifndef MTPS_CLI_PLAN_ESTIMATE_H
#define MTPS_CLI_PLAN_ESTIMATE_H

#include <jansson.h>

#include "worker/session/session.h"

struct estimate_table {
    const char *name; /* of the session's tables */
    size_t dim;
    uint64_t
        rows; /* distinct ids of the training rows; all get a row at the latest now */
    uint64_t memory; /* bytes at the servers */
    uint64_t file;   /* bytes in a checkpoint */
};

struct estimate {
    struct estimate_table *tables; /* [n] */
    size_t n;
    uint64_t n_params;
    uint64_t memory, file; /* of all tables and the dense part, while saving */
    uint64_t step;         /* largest step message of all workers together, bytes */
    uint64_t worker;       /* memory of a worker, bytes, about */
};

/* After session_model. workers: how many share the lanes. Reads the training rows once. */
enum status estimate_make(const struct session *s, size_t workers, struct estimate *out,
                          struct error *err) MUST_USE;
void estimate_close(struct estimate *e);

/* Prints it for so many servers and workers. run_dir: where the speed of a save is measured. */
void estimate_print(const struct estimate *e, const struct session *s, size_t servers,
                    size_t workers, const char *run_dir);
/* The same as a line of JSON, in bytes; no disk is measured. speed (or NULL) is taken over. */
void estimate_json(const struct estimate *e, const struct session *s, size_t servers,
                   size_t workers, json_t *speed);

#endif
