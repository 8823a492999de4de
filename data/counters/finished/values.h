/* Brings the values of counters from the members that work them out to those that have read the
 * rows, and keeps them there. They arrive by group, and are read in *blocks* of rows.
 *
 * The lists of a group's rows overlap. So a member is sent each id once, and keeps the ids of all
 * its lists in the order of their arrival; a list is a stretch of these. When they have used up
 * their memory, each further list is stored in full. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_VALUES_H
#define MTPS_DATA_COUNTERS_FINISHED_VALUES_H

#include "data/counters/finished/plan.h"
#include "data/counters/finished/lines.h"
#include "data/counters/finished/parcels.h"

struct counter_values_spec {
    const struct counter_plan *plan;
    const struct team *team;
    size_t n_threads;
    uint64_t n_rows;   /* above the numbers of the rows that this member has read */
    size_t n_families; /* the plan's families that may have values */
    /* [plan->n] How each counter is used, in the order of asking, or NULL for texts. A list of COLUMN_KEYS is only
     * hashes. */
    const enum column_use *uses;
};

struct counter_values;
/* Creates an empty store of values. All of the spec is borrowed, and the team only until counter_values_finish(). */
enum status counter_values_create(const struct counter_values_spec *spec, struct counter_values **out,
                                  struct error *err) MUST_USE;
void counter_values_destroy(struct counter_values *v);

/* The values that one thread has worked out for other members. Set the first two members, and zero the rest. */
struct counter_outbox {
    size_t thread;
    struct spool spool;      /* a bin of parcels for each member */
    struct buffer *unpacked; /* [members] the records of each member's next parcel */
    size_t n_members;
    bool has_lists; /* the unpacked records have lists */
    uint64_t *sent; /* [plan->n][members] items_end of the last list for that member */
    struct buffer room;
};
void counter_outbox_close(struct counter_outbox *box);
/* Adds the values of one family, for the member in the row's tag. Threads may share `v`. */
enum status counter_values_post(struct counter_values *v, struct counter_outbox *box, size_t family, uint64_t tag,
                                const struct counter_value *values, struct error *err) MUST_USE;
/* Packs the posted values into parcels. Call it after whole groups, in the thread that has posted them. */
enum status counter_values_pack(const struct counter_values *v, struct counter_outbox *box, struct error *err) MUST_USE;
/* Sends the parcels of a packed outbox, and empties it. The receiver's inbox gives them to counter_values_take(),
 * with `v` as its argument, while no thread posts. */
enum status counter_values_send(struct counter_outbox *box, struct record_exchange *x, struct error *err) MUST_USE;
parcel_taker counter_values_take;
/* Makes the values readable once the exchange has ended. */
enum status counter_values_finish(struct counter_values *v, struct error *err) MUST_USE;

/* One reader's block, zeroed at first. */
struct counter_block {
    size_t index;
    const struct value_record **records; /* [COUNTER_BLOCK_ROWS][n_families]; NULL: none yet */
    struct buffer room;
};
void counter_block_close(struct counter_block *b);

/* Sets the fields of a row, in the order of asking. cells[plan->n] are their memory. They are valid
 * until the next call with the block. Thread-safe. */
enum status counter_values_get(const struct counter_values *v, uint64_t row, struct counter_block *b,
                               struct counter_cell *cells, struct raw_field *fields, struct error *err) MUST_USE;

#endif
