/* A row finds its values by its key and time. Its event is read too, because a row whose event
 * cannot be read was not counted, and is a bad row as in a finished log. */
#include "data/raw/counts/counts_lookup.h"

#include "common/base/mem.h"

static enum status allocate(struct counts_lookup *l, struct error *err)
{
    l->columns = counter_reader_columns(l->reader, &l->n_columns);
    l->cells = mem_zeroed(l->n, sizeof *l->cells);
    if (!l->cells) return mem_error(err, "counters", l->n * sizeof *l->cells);
    return counter_reading_create(l->reader, &l->reading, err);
}

enum status counts_lookup_open(struct counts_lookup *l,
                               const struct counter_reader_spec *spec, struct error *err)
{
    *l = (struct counts_lookup){.n = spec->n};
    if (!l->n) return ST_OK;
    TRY(counter_reader_create(spec, &l->reader, err));
    return allocate(l, err);
}

enum status counts_lookup_share(struct counts_lookup *l, const struct counts_lookup *from,
                                struct error *err)
{
    *l = (struct counts_lookup){.n = from->n, .reader = from->reader, .is_shared = true};
    return l->n ? allocate(l, err) : ST_OK;
}

void counts_lookup_close(struct counts_lookup *l)
{
    for (size_t i = 0; l->cells && i < l->n; i++) counter_cell_close(&l->cells[i]);
    mem_free(l->cells);
    counter_reading_destroy(l->reading);
    if (!l->is_shared) counter_reader_destroy(l->reader);
    *l = (struct counts_lookup){0};
}

enum status counts_lookup_row(struct counts_lookup *l, const struct counts *counts,
                              const struct raw_field *fields, const double *happened,
                              struct raw_field *out, struct error *err)
{
    counter_reading_begin(l->reading, fields, happened);
    for (size_t i = 0; i < l->n; i++) {
        struct counter_row row;
        TRY(counter_read_query(l->reading, i, &row, err));
        TRY(counter_read_event(l->reading, i, &row, err));
        const struct counter_value value = counts_find(counts, row.key, row.event.time);
        TRY(counter_cell_set(&l->cells[i], &value, COLUMN_TEXT, &out[i], err));
    }
    return ST_OK;
}
