#include "worker/ckpt/keyed_ids.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/text/raw_text.h"
#include "data/feature/feature.h"
#include "data/feature/schema_plan.h"
#include "data/feature/values/values.h"
#include "model/assemble/tables.h"

enum { MAX_COMPOSED = 4096 }; /* the most bytes of an id that gets Unicode composition of its accents */

bool id_rule_key(struct id_rule rule, struct text id, uint64_t *out)
{
    char composed[MAX_COMPOSED];
    char buf[VALUES_ID];
    if (values_normalized(rule.values)) id = values_trim(id);
    if (values_normalized(rule.values) && id.n <= sizeof composed && values_may_compose(id)) {
        memcpy(composed, id.s, id.n);
        id = (struct text){composed, values_compose(composed, id.n)};
    }
    id = values_id_by(rule.values, id, buf);
    *out = hash_id(id.s, id.n);
    return !rule.are_keys || *out == feature_missing_key() || feature_number_key(id, out);
}

enum status id_rule_read(struct id_rule rule, struct text id, uint64_t *out, struct error *err)
{
    char shown[256];
    if (id_rule_key(rule, id, out)) return ST_OK;
    raw_text_print(id, 60, shown, sizeof shown);
    return error_set(err, ST_DATA, "the id '%s' is not a whole number below 2^64, which `key: uint64` requires", shown);
}

size_t id_rule_table(const struct schema *schema, const char *table)
{
    const char *name = model_tables_source(table);
    size_t found = SIZE_MAX;
    for (size_t t = 0; schema && t < schema->n_tables; t++) {
        const size_t n = strlen(schema->table_names[t]);
        if (!strncmp(name, schema->table_names[t], n) && (!name[n] || name[n] == '/')) found = t;
    }
    return found;
}

struct id_rule id_rule_of(const struct schema *schema, const char *table)
{
    if (!schema) return (struct id_rule){0};
    struct id_rule rule = {.values = &schema->settings->data.values};
    const size_t own = id_rule_table(schema, table);
    for (size_t i = 0; i < schema->n_features; i++) {
        const struct schema_feature *f = &schema->features[i];
        if (f->kind != FEATURE_ID || f->table != own) continue;
        rule.are_keys |= f->cfg->key != KEY_HASH;
        rule.are_crossed |= schema->plan->features[i].from == FROM_CROSS;
    }
    return rule;
}

enum status keyed_ids_add(struct keyed_ids *l, struct text id, uint64_t key, struct error *err)
{
    if (l->n == l->capacity) {
        const size_t n = array_next_capacity(l->capacity, l->n + 1);
        if (!ARRAY_RESIZE(l->ends, n) || !ARRAY_RESIZE(l->keys, n)) return mem_error(err, "ids", n * sizeof *l->keys);
        l->capacity = n;
    }
    buffer_add(&l->texts, id.s, id.n);
    if (l->texts.failed) return mem_error(err, "ids", l->texts.n);
    l->ends[l->n] = l->texts.n;
    l->keys[l->n++] = key;
    return ST_OK;
}

void keyed_ids_close(struct keyed_ids *l)
{
    buffer_close(&l->texts);
    mem_free(l->ends);
    mem_free(l->keys);
    *l = (struct keyed_ids){0};
}
