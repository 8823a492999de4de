/* The sizes of a training run that follow from its data, whatever ranks it runs on. peak_memory.h divides
 * them among the hosts. */
#ifndef MTPS_CLI_PLAN_ESTIMATE_H
#define MTPS_CLI_PLAN_ESTIMATE_H

#include <jansson.h>

#include "cli/plan/memory_facts.h"
#include "cli/plan/table_rows.h"

struct estimate_table {
    const char *name; /* owned by the session, or by the resumed checkpoint */
    size_t dim;
    uint64_t rows;   /* embedding rows, loaded or new, as far as eviction keeps them */
    uint64_t memory; /* bytes at the servers */
    uint64_t file;   /* bytes in a checkpoint */
};

/* The memory of all tables at all servers. */
struct table_bytes {
    uint64_t learnt, vectors;
    uint64_t snapshot;  /* further bytes while a checkpoint is written */
    uint64_t published; /* the keys and weights of a full version, as floats */
};

struct estimate {
    const struct session *session;
    struct memory_facts facts;
    struct table_ids *ids;         /* [schema->n_tables] the counts of ids, without their keys */
    struct estimate_table *tables; /* [n] */
    size_t n;
    size_t n_params; /* dense parameters, without the padding between tensors */
    struct table_bytes bytes;
    struct table_bytes full_bytes; /* the tables' bytes at train.table_memory; zeroed without that key */
    uint64_t file;                 /* bytes of a checkpoint, without its stale parameters */
    /* Two parts of a checkpoint's size (`file`), in bytes. `counters` is for the counters' states. `remembered` is
     * for the catalogue, the histories and the record of which rows were learnt. */
    uint64_t counters, remembered;
    /* The leader's bytes in a hot start: for the old model's dense parameters, and for finding which of the data's
     * ids the old model knows. */
    uint64_t hot_dense, hot_coverage;
};

/* Estimates the sizes of a run, for which it reads the training rows once. Call it after session_model(). The
 * session and `from` must outlive the estimate. */
enum status estimate_make(const struct session *s, const struct row_origins *from, const struct memory_facts *facts,
                          struct estimate *out, struct error *err) MUST_USE;
void estimate_close(struct estimate *e);

/* The room for a size as text, such as "1.5 GiB". estimate_size_text() returns `out`. */
enum { ESTIMATE_SIZE = 32 };
const char *estimate_size_text(uint64_t bytes, char out[ESTIMATE_SIZE]);

/* Prints the estimate for this many servers and workers. The time to save a checkpoint
 * comes from a trial write into run_dir. */
struct peak_memory;
void estimate_print(const struct estimate *e, const struct peak_memory *peak, size_t servers, size_t workers,
                    const char *run_dir);
/* Prints the estimate as one line of JSON, in bytes, without the trial write. Adds the
 * decisions and the fields of `more`, which may be NULL, and takes over its reference. */
void estimate_json(const struct estimate *e, const struct peak_memory *peak, size_t servers, size_t workers,
                   json_t *more);

#endif
