#include "serve/export/erased_sides.h"

double erased_side_until(const void *erased_side, uint64_t key)
{
    const struct erased_side *s = erased_side;
    const struct list_cfg *columns = &s->cfg->keys;
    double until = NAN;
    if (!s->ids->n || s->cfg->source.items.given) return NAN;
    if (columns->n == 1) return erased_until(s->ids, erased_id_fingerprint(columns->v[0], key));
    const size_t row = side_table_find_hash(s->files, key, INFINITY).row;
    for (size_t k = 0; row != SIZE_MAX && k < columns->n; k++) {
        char room[VALUES_ID];
        const struct text id = side_key(s->values, side_table_cell(s->files, row, s->files->n_cells + k), room);
        until = fmax(until, erased_until(s->ids, erased_id_fingerprint(columns->v[k], side_table_hash(id))));
    }
    return until;
}
