#include "worker/ckpt/erased_keys.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "data/feature/column_sources.h"
#include "model/assemble/tables.h"
#include "worker/ckpt/keyed_ids.h"

static bool is_column(const struct schema *s, const char *name)
{
    for (size_t i = 0; i < s->plan->n_known; i++)
        if (!strcmp(s->plan->known[i], name)) return true;
    return false;
}

static void add_column(struct erased_keys *k, const char *column)
{
    for (size_t i = 0; i < k->n_columns; i++)
        if (!strcmp(k->columns[i], column)) return;
    k->columns[k->n_columns++] = column;
}

enum status erased_keys_make(struct erased_ids ids, const struct schema *schema, const char *table, struct arena *arena,
                             struct erased_keys *out, struct error *err)
{
    *out = (struct erased_keys){.ids = ids};
    if (!ids.n) return ST_OK;
    const char *name = model_tables_source(table);
    const size_t own = id_rule_table(schema, name);
    const bool is_unknown = own == SIZE_MAX;
    const bool takes_all = is_unknown && !is_column(schema, name);
    ARENA_ARRAY(arena, out->columns, schema->n_features + 1);
    TRY(arena_status(arena, "erased ids", err));
    out->are_hashes = out->are_numbers = is_unknown;
    if (is_unknown) add_column(out, name);
    for (size_t i = 0; i < schema->n_features; i++) {
        const struct schema_feature *f = &schema->features[i];
        const char *column = column_of_keys(schema, i);
        if (!column || (!takes_all && (is_unknown || f->table != own))) continue;
        add_column(out, column);
        out->are_hashes |= f->cfg->key == KEY_HASH;
        out->are_numbers |= f->cfg->key == KEY_UINT64;
    }
    return ST_OK;
}

static bool has_hash(const struct erased_keys *k, uint64_t id_hash)
{
    for (size_t i = 0; i < k->n_columns; i++)
        if (erased_lists_id(&k->ids, k->columns[i], id_hash)) return true;
    return false;
}

bool erased_keys_have(const struct erased_keys *k, uint64_t key)
{
    char digits[sizeof "18446744073709551615"];
    if (k->are_hashes && has_hash(k, key)) return true;
    return k->are_numbers && has_hash(k, hash_id(digits, (size_t)snprintf(digits, sizeof digits, "%" PRIu64, key)));
}

void erased_keys_log(const char *table, uint64_t n_dropped)
{
    if (n_dropped)
        log_line(LOG_INFO, "ckpt", "table %s: the imported vectors of %" PRIu64 " erased id%s are left out", table,
                 n_dropped, n_dropped == 1 ? "" : "s");
}
