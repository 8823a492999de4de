#include "data/raw/nested_columns.h"

#include <string.h>

#include "common/base/containers/name_index.h"
#include "common/base/text/nearest.h"
#include "data/raw/parquet/raw_parquet.h"
#include "data/raw/raw.h"

/* Whether a name is neither optional nor among the columns. */
static enum status find_lacking(const char *const *names, const bool *is_optional, size_t n,
                                const struct raw_columns *columns, bool *out, struct error *err)
{
    struct name_index known = {0};
    const enum status st = name_index_add_all(&known, columns->names, columns->n, err);
    *out = false;
    for (size_t i = 0; st == ST_OK && i < n; i++)
        *out |= !(is_optional && is_optional[i]) && name_index_find(&known, names[i]) == SIZE_MAX;
    name_index_close(&known);
    return st;
}

enum status nested_columns_add(const struct source_cfg *source, const char *const *names, const bool *is_optional,
                               size_t n, struct raw_columns *columns, struct error *err)
{
    bool lacks_some = false;
    if (n && !source_is_sparse(source->format)) TRY(find_lacking(names, is_optional, n, columns, &lacks_some, err));
    if (!lacks_some) return ST_OK;
    struct raw_names nested = {0};
    enum status st = raw_parquet_nested_names(source, &nested, err);
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        const char *name = known_spelling(names[i], (const char *const *)nested.v, nested.n);
        if ((is_optional && is_optional[i]) || raw_names_find(&nested, (struct text){name, strlen(name)}) == SIZE_MAX)
            continue;
        st = raw_columns_append(columns, name, err);
    }
    raw_names_close(&nested);
    return st;
}
