/* How the ids of an embedding table become keys, and a list of ids with their keys. */
#ifndef MTPS_WORKER_CKPT_KEYED_IDS_H
#define MTPS_WORKER_CKPT_KEYED_IDS_H

#include "common/base/containers/buffer.h"
#include "data/feature/schema.h"

/* How an embedding table's ids become its keys. A zeroed struct hashes each id as it is written. */
struct id_rule {
    const struct values_cfg *values; /* NULL if the model is unknown */
    bool are_keys;                   /* the ids are their own keys (key: uint64) */
    /* Whether the table belongs to a feature cross. The text of an id then only describes a key, and the key cannot
     * be computed from it. */
    bool are_crossed;
};
/* Gives the key of an id. False if the id should be a number and is none. */
bool id_rule_key(struct id_rule rule, struct text id, uint64_t *out);
/* Gives the key of an id, or ST_DATA. */
enum status id_rule_read(struct id_rule rule, struct text id, uint64_t *out, struct error *err) MUST_USE;

/* The schema's table whose keys a checkpoint's table has, such as NAME for wide/NAME, or else SIZE_MAX. */
size_t id_rule_table(const struct schema *schema, const char *table);
/* Returns how the ids of a checkpoint's table become keys. `schema` may be NULL. */
struct id_rule id_rule_of(const struct schema *schema, const char *table);

/* A list of ids with their keys. A zeroed struct is empty. */
struct keyed_ids {
    struct buffer texts; /* of all ids, end to end */
    size_t *ends;        /* [n] offsets in texts */
    uint64_t *keys;      /* [n] */
    size_t n, capacity;
};
enum status keyed_ids_add(struct keyed_ids *l, struct text id, uint64_t key, struct error *err) MUST_USE;
void keyed_ids_close(struct keyed_ids *l);

static inline struct text keyed_ids_get(const struct keyed_ids *l, size_t i)
{
    const size_t begin = i ? l->ends[i - 1] : 0;
    return (struct text){l->texts.text + begin, l->ends[i] - begin};
}

#endif
