#include "serve/export/bundle_cells.h"

#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "data/feature/schema_index.h"
#include "data/feature/schema_plan.h"
#include "data/feature/values/values.h"

/* The features and expressions that read one column of a side table. */
struct readers {
    const struct schema_column *columns; /* all columns of the schema */
    size_t first;                        /* the first of `columns` with the column's name, or SIZE_MAX */
    const struct source_cfg *source;
    /* Whether some feature or expression that reads the column has no `missing` setting of its own, and so uses the
     * side table's. */
    bool is_plain;
};

static bool is_missing_for_all(const struct readers *r, const char *text)
{
    const struct values_cfg *values = r->source->values;
    struct text t = raw_text_of(text);
    if (r->is_plain && values_present(values, &r->source->missing, false, &t)) return false;
    for (size_t c = r->first; c != SIZE_MAX; c = r->columns[c].next) {
        const struct list_cfg *own = r->columns[c].missing;
        if (own && values_present(values, own, true, &t)) return false;
    }
    return true;
}

/* Returns a text that all features and expressions which read a column take for missing, or NULL if there is none.
 * Such a text must be in all their `missing` lists, so it is enough to try the texts of one list. */
static const char *stand_in_of(const struct readers *r)
{
    const struct list_cfg *markers = &r->source->missing;
    if (is_missing_for_all(r, "")) return "";
    for (size_t c = r->first; c != SIZE_MAX; c = r->columns[c].next)
        if (r->columns[c].missing) markers = r->columns[c].missing;
    for (size_t i = 0; i < markers->n; i++)
        if (is_missing_for_all(r, markers->v[i])) return markers->v[i];
    return NULL;
}

static struct readers readers_of(const struct schema *schema, const struct raw_join_spec *spec, const bool *is_plain,
                                 size_t column)
{
    const size_t first = name_index_find(&schema->plan->index->columns, spec->names[column]);
    return (struct readers){schema->plan->columns, first, &spec->cfg->source, !is_plain || is_plain[column]};
}

bool bundle_cells_lose_nulls(const struct schema *schema, const struct raw_join_spec *spec, const bool *is_plain,
                             const struct raw_join *table, size_t column)
{
    const struct readers readers = readers_of(schema, spec, is_plain, column);
    return !stand_in_of(&readers) && raw_join_has_missing(table, column);
}

enum status bundle_cells_read(const struct schema *schema, struct raw_join_spec spec, const bool *is_plain,
                              struct bad_rows *bad, struct raw_join **out, struct error *err)
{
    static const struct list_cfg nothing;
    struct arena arena = {0};
    const struct list_cfg **missing;
    const char **stand_ins;
    spec.missing = ARENA_ARRAY(&arena, missing, spec.n + 1);
    spec.stand_ins = NULL;
    ARENA_ARRAY(&arena, stand_ins, spec.n + 1);
    enum status st = arena_status(&arena, "side table", err);
    for (size_t i = 0; st == ST_OK && i < spec.n; i++) {
        const struct readers readers = readers_of(schema, &spec, is_plain, i);
        const char *text = stand_in_of(&readers);
        missing[i] = &nothing;
        stand_ins[i] = text ? text : "";
        if (*stand_ins[i]) spec.stand_ins = stand_ins;
    }
    if (st == ST_OK) st = raw_join_create(&spec, bad, out, err);
    arena_close(&arena);
    return st;
}
