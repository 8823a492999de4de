/* Counts the distinct ids of a run's data, and how often they occur. */
#ifndef MTPS_CLI_PLAN_TABLE_IDS_H
#define MTPS_CLI_PLAN_TABLE_IDS_H

#include "common/base/containers/sets.h"
#include "worker/session/session.h"

enum { TABLE_IDS_BINS = 32 };

/* The ids of one table of the schema. */
struct table_ids {
    struct key_set keys;
    uint32_t *times; /* [max_times] each key's occurrences, up to UINT32_MAX */
    size_t max_times;

    uint64_t distinct, occurrences;
    /* Bin i has the ids that occur at least 2^i times, and less than twice as often. */
    struct {
        uint64_t ids, occurrences;
    } bins[TABLE_IDS_BINS];
    uint64_t n_vectors; /* the rows of the side table, if the table holds vectors */
    /* The distinct keys, and the id occurrences, of the negative items that a step samples. Every lane looks those
     * up beside its own examples. */
    uint64_t pool_keys, pool_occurrences;
};

/* Reads the training rows and the catalogue once, and fills the zeroed ids[schema->n_tables]. Call
 * table_ids_drop_keys() for each, also after a failure. */
enum status table_ids_count(const struct session *s, struct table_ids *ids, struct error *err) MUST_USE;
/* Frees the set of keys and each key's number of occurrences. The totals and the histogram `bins` stay valid. */
void table_ids_drop_keys(struct table_ids *ids);

/* The negatives of a step; 0 without a retrieval task. */
size_t table_ids_negatives(const struct session *s);

/* A number of distinct embedding keys, summed over all the model's tables, and the number of floats in their rows. */
struct key_counts {
    uint64_t keys, floats;
};
/* Returns an upper bound on the distinct keys that so many lanes have in a step. It assumes that different lanes
 * share no id, up to the number of ids that each table has. */
struct key_counts table_ids_most(const struct session *s, const struct table_ids *ids, size_t lanes);
/* Returns the expected number of distinct embedding keys that `examples` random examples look up, including the keys
 * of the negative items that one step samples. */
struct key_counts table_ids_expected(const struct session *s, const struct table_ids *ids, uint64_t examples);

#endif
