/* Recognises the embedding rows of erased ids among imported vectors (docs/serve/erasing.md). An erasure names an id
 * and its column, and a model's features tell which columns a table has the ids of. */
#ifndef MTPS_WORKER_CKPT_ERASED_KEYS_H
#define MTPS_WORKER_CKPT_ERASED_KEYS_H

#include "common/base/mem.h"
#include "common/store/ckpt/ckpt_erasure.h"
#include "data/feature/schema.h"

/* The test for the keys of one table. A zeroed struct finds no key. */
struct erased_keys {
    struct erased_ids ids;
    const char **columns; /* [n_columns] the columns whose ids the table may have */
    size_t n_columns;
    bool are_hashes, are_numbers; /* how its keys may be made from the ids */
};

/* Makes the test for a table, such as "wide/user". If the model lacks that table, it is taken to have the ids of the
 * column of its name, or of any column if there is no such column. The result borrows from all arguments. */
enum status erased_keys_make(struct erased_ids ids, const struct schema *schema, const char *table, struct arena *arena,
                             struct erased_keys *out, struct error *err) MUST_USE;
bool erased_keys_have(const struct erased_keys *k, uint64_t key);

/* Logs how many imported vectors of a table were left out, unless none was. */
void erased_keys_log(const char *table, uint64_t n_dropped);

#endif
