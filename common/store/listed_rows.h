/* The embedding rows that one server has listed for a published version (ps/changed_rows.c). The code that writes
 * versions gets them in this form, so a server need not know the versions' files. They are valid until the server's
 * next step. */
#ifndef MTPS_STORE_LISTED_ROWS_H
#define MTPS_STORE_LISTED_ROWS_H

#include "common/base/partition.h"

struct listed_keys {
    uint64_t *keys; /* [n] distinct, in the order of hash_mix(key); freed with mem_free() */
    size_t n;
};

/* A callback that copies the rows of these keys. It writes weights[keys.n, dim], and removed[keys.n]: 1 if the key
 * has no row to publish, and then its weights are 0. Several threads may call it at once. */
typedef void listed_rows_copy(const void *server, size_t table, struct listed_keys keys, uint8_t *removed,
                              float *weights);

struct listed_rows {
    struct range buckets; /* the hash buckets of the keys that this server owns */
    size_t n_tables, n_threads;
    const char *const *name;    /* [n_tables] */
    const size_t *dim;          /* [n_tables] */
    struct listed_keys *tables; /* [n_tables] each table's keys to publish; callers may replace a list */
    listed_rows_copy *copy;
    const void *server;
};

#endif
