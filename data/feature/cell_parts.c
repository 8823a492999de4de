#include "data/feature/cell_parts.h"

#include "data/feature/item_weights.h"
#include "data/feature/values/currency.h"
#include "data/feature/values/spelling.h"

/* Returns the separator of a list's items, or NULL if data.decimal does not apply to the cell, as for a list in
 * brackets. */
static const char *separator_of(const struct feature_cfg *f, struct text cell)
{
    if (cell_has_any(cell, "[({")) return NULL;
    if (f->split) return f->weight_split || !strchr(f->split, ',') ? f->split : NULL;
    if (f->weight_split) return " ";
    return cell_has_any(cell, ";") ? ";" : cell_has_any(cell, "|") ? "|" : cell_has_any(cell, " ") ? " " : NULL;
}

struct cell_parts cell_parts_of(const struct column_kind *kind, struct text cell)
{
    if (!kind->list) return (struct cell_parts){.rest = kind->has_currency ? currency_digits_of(cell) : cell};
    const char *split = separator_of(kind->list, cell);
    return (struct cell_parts){{cell.s, split ? cell.n : 0}, split, kind->list->weight_split};
}

bool cell_parts_next(struct cell_parts *i, struct text *out)
{
    if (!i->rest.n) return false;
    const char *end = i->split ? memmem(i->rest.s, i->rest.n, i->split, strlen(i->split)) : NULL;
    const size_t n = end ? (size_t)(end - i->rest.s) : i->rest.n, used = end ? n + strlen(i->split) : n;
    size_t skipped = i->pair ? item_weight_id(i->pair, (struct text){i->rest.s, n}).n : 0;
    if (i->pair && skipped < n) skipped += strlen(i->pair);
    *out = values_trim((struct text){i->rest.s + skipped, n - skipped});
    i->rest = (struct text){i->rest.s + used, i->rest.n - used};
    return true;
}

bool cell_reads_thousands(const struct values_cfg *cfg, const struct column_kind *kind, struct text cell)
{
    if (cfg->decimal == DECIMAL_OPEN || !column_kind_has_numbers(kind) || !cell.n) return false;
    const enum number_form grouped = cfg->decimal == DECIMAL_COMMA ? FORM_POINT_OPEN : FORM_COMMA_OPEN;
    struct cell_parts parts = cell_parts_of(kind, cell);
    for (struct text t; cell_parts_next(&parts, &t);)
        if (spelling_of_number(t) == grouped) return true;
    return false;
}
