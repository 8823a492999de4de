/* Counts the embedding rows that a run ends with: those that it loads, and those that its data adds. An id
 * that is in both counts once. */
#ifndef MTPS_CLI_PLAN_TABLE_ROWS_H
#define MTPS_CLI_PLAN_TABLE_ROWS_H

#include "cli/plan/table_ids.h"
#include "worker/hot/plan/hot_plan.h"

/* Where a run loads rows from. Each may be NULL. */
struct row_origins {
    struct ckpt *resumed;
    const struct hot_plan *hot;
    const struct session *pretraining; /* a pretraining whose rows will be loaded, but are not saved yet */
};

/* The numbers of rows of one table, before any eviction. */
struct table_rows {
    uint64_t all;
    uint64_t trained; /* the rows whose ids the data has */
    uint64_t copies;  /* backup copies of loaded rows, from which evict.each_epoch resets them each epoch */
    uint64_t waiting; /* ids that admit.min_count leaves without a row */
};

/* Counts the rows of each table into out[s->tables->n]. `ids` must still have their keys. A checkpoint whose rows
 * cannot be read is only a warning. */
enum status table_rows_count(const struct session *s, const struct table_ids *ids, const struct row_origins *from,
                             struct table_rows *out, struct error *err) MUST_USE;

#endif
