/* Measures, in this process and on the job's own data, the figures from which the job's memory is estimated. */
#ifndef MTPS_CLI_PLAN_MEMORY_FACTS_H
#define MTPS_CLI_PLAN_MEMORY_FACTS_H

#include "data/raw/join/raw_join.h"
#include "data/raw/parquet/parquet_decoder.h"
#include "worker/session/session.h"

/* The size of one evaluation, such as that of the test rows. */
struct scored_rows {
    uint64_t rows;
    uint64_t queries, targets; /* the numbers of a retrieval task's queries and target items */
    uint64_t baseline_rows;    /* the rows that the leader reads for the baseline item_rate */
    /* How many more ids an evaluated row has than a training row, on average, as with longer histories. */
    uint64_t more_ids;
};

/* Measured memory needs. Each figure is the largest of the job's trainings. Bytes leave out the pages of mapped
 * files. */
struct memory_facts {
    uint64_t preparing; /* the peak bytes so far, while preparing the data */
    uint64_t kept;      /* bytes still in use after the data is prepared, as for the catalogue and statistics */
    size_t threads;     /* the threads that have prepared the data */
    bool has_mpi;       /* the measuring process runs MPI, so the byte counts include MPI's memory */
    bool has_rehearsed; /* the raw files were read again despite the cache, to measure the memory for that */
    struct raw_join_bytes sides;
    struct parquet_memory parquet;
    struct scored_rows valid, test;
};

/* Adds the memory needs of one training to `f`, which began zeroed. Call it as soon as the session has its model. */
void memory_facts_add(struct memory_facts *f, const struct session *s);

/* The size of a source's files; 0 for objects in a store, a stream or the output of a command. */
uint64_t source_file_bytes(const struct source_cfg *source);

static inline uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

#endif
