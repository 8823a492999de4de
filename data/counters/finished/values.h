/* Brings the values of counters from the processes that compute them to those that have read the rows, and keeps
 * them there. They arrive by group, and are read in *blocks* of rows.
 *
 * The lists of a group's rows overlap. So a process is sent each id once, and keeps the ids of all its lists in the
 * order of their arrival; a list is a slice of these. When they have used up their memory, each further list is
 * stored in full. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_VALUES_H
#define MTPS_DATA_COUNTERS_FINISHED_VALUES_H

#include "data/counters/finished/plan.h"
#include "data/counters/finished/lines.h"
#include "data/counters/finished/parcels.h"

struct counter_values_spec {
    const struct counter_plan *plan;
    const struct team *team;
    size_t n_threads;
    uint64_t n_rows;   /* greater than the number of any row that this process has read */
    size_t n_families; /* how many of plan->families may have values */
    /* [plan->n] How each counter's column is used, in the order of the caller's list of counters, or NULL for texts.
     * A list of COLUMN_KEYS is only hashes. */
    const enum column_use *uses;
};

struct counter_values;
/* Creates an empty store of values. All of the spec is borrowed, and the team only until counter_values_finish(). */
enum status counter_values_create(const struct counter_values_spec *spec, struct counter_values **out,
                                  struct error *err) MUST_USE;
void counter_values_destroy(struct counter_values *v);

/* The counter values that one thread has computed for the rows of other processes. Set the first two members, and
 * zero the rest. */
struct counter_outbox {
    size_t thread;
    struct spool spool;      /* a bin of compressed values for each process */
    struct buffer *unpacked; /* [team size] each process's records that are not compressed yet */
    size_t n_members;
    bool has_lists; /* the unpacked records have lists */
    uint64_t *sent; /* [plan->n][team size] items_end of the last list sent to that process */
    struct buffer room;
};
void counter_outbox_close(struct counter_outbox *box);
/* Adds one row's values of the counters in plan->families[family]. They go to the process that has read the row,
 * which `tag` names. Threads may share `v`. */
enum status counter_values_post(struct counter_values *v, struct counter_outbox *box, size_t family, uint64_t tag,
                                const struct counter_value *values, struct error *err) MUST_USE;
/* Compresses the values from counter_values_post() for sending. Call it after whole groups, in the thread that has
 * posted them. */
enum status counter_values_pack(const struct counter_values *v, struct counter_outbox *box, struct error *err) MUST_USE;
/* Sends an outbox's compressed values to their processes, and empties it. The receiver's inbox gives them to
 * counter_values_take(), with `v` as its argument, while no thread posts. */
enum status counter_values_send(struct counter_outbox *box, struct record_exchange *x, struct error *err) MUST_USE;
parcel_taker counter_values_take;
/* Makes the values readable, once all processes have sent theirs. */
enum status counter_values_finish(struct counter_values *v, struct error *err) MUST_USE;

/* The counter values of COUNTER_BLOCK_ROWS consecutive rows, which one reader caches. It is zeroed at first. */
struct counter_block {
    size_t index;
    const struct value_record **records; /* [COUNTER_BLOCK_ROWS][n_families]; NULL: none yet */
    struct buffer room;
};
void counter_block_close(struct counter_block *b);

/* Sets a row's fields to its counter values, in the order of the caller's list of counters. cells[plan->n] are their
 * memory. They are valid until the next call with the block. Thread-safe. */
enum status counter_values_get(const struct counter_values *v, uint64_t row, struct counter_block *b,
                               struct counter_cell *cells, struct raw_field *fields, struct error *err) MUST_USE;

#endif
