/* Collects the embedding keys that a set of examples looks up, in the order in which a checkpoint stores its rows. A
 * command can then read only the embeddings that it needs (ckpt_walk_keys). So its memory grows with the examples'
 * distinct keys, and not with the size of the tables. */
#ifndef MTPS_WORKER_CKPT_DATA_KEYS_H
#define MTPS_WORKER_CKPT_DATA_KEYS_H

#include "common/base/partition.h"
#include "worker/session/session.h"

struct data_keys;

/* Creates an empty set of keys. The session is borrowed, and must have its model. */
enum status data_keys_create(const struct session *s, struct data_keys **out, struct error *err) MUST_USE;
void data_keys_destroy(struct data_keys *k); /* accepts NULL */

/* Adds the embedding keys that these examples look up. It reports progress to the session's transport meanwhile. */
enum status data_keys_add(struct data_keys *k, struct dataset *data, struct range examples, struct error *err) MUST_USE;

/* Adds the embedding keys of at most `most` examples, in evenly spread stretches. */
enum status data_keys_add_sample(struct data_keys *k, struct dataset *data, uint64_t most, struct error *err) MUST_USE;

struct key_use {
    uint64_t key;
    uint32_t feature; /* an index in the schema */
    uint32_t times;   /* how often the feature looks this key up; it saturates at UINT32_MAX */
};

/* The keys that the examples look up in one table. Both arrays are in (bucket, key) order. */
struct table_keys {
    struct key_use *uses; /* how often each feature looks up each key */
    uint64_t *keys;       /* the table's distinct keys */
    size_t n_uses, n_keys;
};

/* The keys of one of the schema's tables. Several threads may call it at the same time.
 * Close the result even after a failure. */
enum status data_keys_of_table(const struct data_keys *k, size_t table, struct table_keys *out,
                               struct error *err) MUST_USE;
void table_keys_close(struct table_keys *t);

#endif
