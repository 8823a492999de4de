/* The inputs that requests must send, because the user has left their side tables or counter states out of the
 * bundle. */
#include <stdio.h>
#include <string.h>

#include "serve/export/export_impl.h"

/* Whether the model reads a column of e->columns whose side table or counter states the export leaves out. The side
 * tables of a retrieval model's items are never left out. */
static bool is_left_out(const struct export *e, size_t column)
{
    const int owner = e->columns.owner[column];
    const char *name = e->columns.names[column];
    if (owner == COLUMN_OF_COUNTER) return !e->spec->with_counters && export_model_reads(e, name);
    return !e->spec->with_joins && owner >= 0 && !e->settings->data.joins[owner].events.given &&
           !export_is_item_table(e, (size_t)owner) && export_model_reads(e, name) && !export_is_item_column(e, name);
}

void export_name_left_out(const struct export *e, char *out, size_t size)
{
    enum { MOST_NAMED = 4 };
    size_t n = 0;
    *out = '\0';
    for (size_t i = 0; i < e->columns.n; i++) {
        if (!is_left_out(e, i) || ++n > MOST_NAMED) continue;
        const size_t at = strlen(out);
        snprintf(out + at, size - at, "%s%.100s", n > 1 ? ", " : "", e->columns.names[i]);
    }
    const size_t at = strlen(out);
    if (n > MOST_NAMED) snprintf(out + at, size - at, " and %zu more", n - MOST_NAMED);
}

void export_put_left_out(const struct export *e, struct header_members *h)
{
    for (size_t i = 0; i < e->columns.n; i++)
        if (is_left_out(e, i)) members_add(h, BUNDLE_LEFT_OUT, json_string(e->columns.names[i]));
}
