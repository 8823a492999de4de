#include "worker/ckpt/table_dump.h"

#include <string.h>

#include "common/base/log.h"
#include "common/store/ckpt/ckpt_copies.h"
#include "common/store/ckpt/ckpt_imported.h"
#include "worker/ckpt/keyed_rows.h"

enum { BLOCK_ROWS = 4096 };

enum status table_dump_open(struct table_dump *d, struct row_form form, struct error *err)
{
    size_t n = 0;
    TRY(ckpt_read_state(d->ckpt, err));
    d->scale = ckpt_table_scale(d->ckpt, ckpt_table(d->ckpt, ckpt_original_table(d->ckpt, d->table))->name);
    d->dim = ckpt_table(d->ckpt, d->table)->dim;
    if (d->ids) d->columns[n++] = (struct row_column){.name = "id", .type = ROW_ID};
    if (!d->ids || d->has_keys) d->columns[n++] = (struct row_column){.name = "key", .type = ROW_KEY};
    d->columns[n++] = (struct row_column){.name = "count", .type = ROW_COUNT};
    d->columns[n++] = (struct row_column){.name = "last_step", .type = ROW_COUNT};
    d->columns[n++] = (struct row_column){.name = "vector", .type = ROW_VECTOR, .width = d->dim, .prefix = "w"};
    d->layout = (struct row_table){form, d->columns, n};
    d->encoder.table = &d->layout;
    return row_file_open(&d->layout, &d->file, err);
}

static enum status write_block(struct table_dump *d, struct error *err)
{
    row_encoder_end_block(&d->encoder);
    return row_file_take(d->file, &d->encoder, err);
}

enum status table_dump_close(struct table_dump *d, enum status st, struct error *err)
{
    return row_file_close(d->file, st, err);
}

/* Writes a row's count, last step and weights: all columns but its id and key. */
static enum status put_values(struct table_dump *d, uint64_t count, uint64_t last_step, const float *weights,
                              struct error *err)
{
    row_encoder_whole(&d->encoder, count);
    row_encoder_whole(&d->encoder, last_step);
    for (size_t j = 0; d->unscaled && j < d->dim; j++) d->unscaled[j] = (float)((double)weights[j] / d->scale);
    row_encoder_floats(&d->encoder, d->unscaled ? d->unscaled : weights);
    return ++d->n_rows % BLOCK_ROWS ? ST_OK : write_block(d, err);
}

static enum status put_rows(void *dump, const struct ckpt_rows *rows, struct error *err)
{
    struct table_dump *d = dump;
    for (size_t i = 0; i < rows->n; i++) {
        row_encoder_whole(&d->encoder, rows->keys[i]);
        TRY(put_values(d, rows->count[i], rows->last_step[i], d->dim ? rows->weights + i * d->dim : NULL, err));
    }
    return ST_OK;
}

/* ---- by id ---- */

/* The ids whose rows are dumped. Their keys are sorted, and then merged with those of the checkpoint. */
struct chosen {
    struct table_dump *dump;
    struct keyed_rows rows; /* a key for each id, and with keeps_order also its embedding row */
    bool *found;            /* [n ids] with keeps_order: whether the checkpoint has a row for each id */
    size_t next;            /* the next wanted key to look for, as an index into the sorted rows.places */
};

static enum status put_id(struct table_dump *d, size_t id, const struct keyed_row *uses, const float *weights,
                          struct error *err)
{
    row_encoder_text(&d->encoder, keyed_ids_get(d->ids, id));
    if (d->has_keys) row_encoder_whole(&d->encoder, d->ids->keys[id]);
    return put_values(d, uses->count, uses->last_step, weights, err);
}

/* Prefetches for ids that come soon: first the offset of an id's text, and some rows later the text itself. */
ALWAYS_INLINE void prefetch_id(const struct chosen *c)
{
    enum { AHEAD = 8 };
    const struct keyed_place *places = c->rows.places + c->next;
    if (c->next + AHEAD + AHEAD >= c->rows.n_places) return;
    PREFETCH(&c->dump->ids->ends[places[AHEAD + AHEAD].row]);
    PREFETCH(keyed_ids_get(c->dump->ids, places[AHEAD].row).s);
}

/* Handles row i of those just read from the checkpoint, which belongs to the next wanted id in key order. It writes
 * the row at once, or with keeps_order stores it until all have been read. */
static enum status take_row(struct chosen *c, const struct ckpt_rows *rows, size_t i, struct error *err)
{
    const size_t dim = c->rows.dim;
    const size_t id = c->rows.places[c->next++].row;
    const struct keyed_row uses = {rows->count[i], rows->last_step[i]};
    if (!c->dump->keeps_order) {
        prefetch_id(c);
        return put_id(c->dump, id, &uses, dim ? rows->weights + i * dim : NULL, err);
    }
    struct keyed_row *row = keyed_rows_at(&c->rows, id);
    keyed_rows_prefetch(&c->rows, c->next);
    *row = uses;
    if (dim) memcpy(row->weights, rows->weights + i * dim, dim * sizeof(float));
    c->found[id] = true;
    return ST_OK;
}

static enum status merge_rows(void *chosen, const struct ckpt_rows *rows, struct error *err)
{
    struct chosen *c = chosen;
    for (size_t i = 0; i < rows->n && c->next < c->rows.n_places;) {
        const uint64_t key = c->rows.places[c->next].key;
        if (key == rows->keys[i])
            TRY(take_row(c, rows, i, err));
        else if (partition_before(key, rows->keys[i]))
            c->next++;
        else
            i++;
    }
    return ST_OK;
}

static enum status put_chosen(struct table_dump *d, struct chosen *c, struct error *err)
{
    const struct keyed_ids *ids = d->ids;
    bool fits = c->found != NULL;
    for (size_t i = 0; fits && i < ids->n; i++)
        fits = d->keeps_order ? keyed_rows_add(&c->rows, ids->keys[i]) != NULL
                              : keyed_rows_add_key(&c->rows, (struct keyed_place){ids->keys[i], i});
    if (!fits || !keyed_rows_sort(&c->rows))
        return mem_error(err, "the vectors of the ids", ids->n * (c->rows.row_bytes + sizeof *c->rows.places));
    TRY(ckpt_read_rows(d->ckpt, d->table, (struct range){0, N_BUCKETS}, merge_rows, c, err));
    for (size_t i = 0; d->keeps_order && i < ids->n; i++) {
        const struct keyed_row *row = keyed_rows_at(&c->rows, i);
        if (c->found[i]) TRY(put_id(d, i, row, row->weights, err));
    }
    return ST_OK;
}

static enum status put_table(struct table_dump *d, struct error *err)
{
    if (!d->ids) return ckpt_read_rows(d->ckpt, d->table, (struct range){0, N_BUCKETS}, put_rows, d, err);
    struct chosen chosen = {d, .rows.dim = d->dim, .found = mem_zeroed(d->ids->n, sizeof(bool))};
    const enum status st = put_chosen(d, &chosen, err);
    keyed_rows_close(&chosen.rows);
    mem_free(chosen.found);
    return st;
}

enum status table_dump_write(struct table_dump *d, struct error *err)
{
    if (d->scale != 1 && !(d->unscaled = mem_array(d->dim + 1, sizeof *d->unscaled)))
        return mem_error(err, "a vector", d->dim * sizeof *d->unscaled);
    enum status st = put_table(d, err);
    if (st == ST_OK) st = write_block(d, err);
    const bool not_utf8 = d->encoder.not_utf8;
    row_encoder_close(&d->encoder);
    mem_free(d->unscaled);
    if (st == ST_OK && not_utf8)
        log_line(LOG_WARN, "ckpt",
                 "some ids are not valid UTF-8, so their invalid bytes were replaced by U+FFFD; "
                 "csv and tsv output keep them unchanged");
    return st == ST_OK ? row_file_finish(d->file, err) : st;
}
