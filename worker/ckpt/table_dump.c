#include "worker/ckpt/table_dump.h"

#include <string.h>

#include "common/base/log.h"
#include "worker/ckpt/keyed_rows.h"

enum { BLOCK_ROWS = 4096 };

enum status table_dump_open(struct table_dump *d, struct row_form form, struct error *err)
{
    size_t n = 0;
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
    if (st == ST_OK) st = write_block(d, err);
    if (st == ST_OK && d->encoder.not_utf8)
        log_line(LOG_WARN, "ckpt",
                 "some ids are not valid UTF-8, so their invalid bytes were replaced by U+FFFD; "
                 "csv and tsv output keep them unchanged");
    row_encoder_close(&d->encoder);
    return row_file_close(d->file, st, err);
}

/* Adds all of a row but its id and key. */
static enum status put_values(struct table_dump *d, uint64_t count, uint64_t last_step, const float *weights,
                              struct error *err)
{
    row_encoder_whole(&d->encoder, count);
    row_encoder_whole(&d->encoder, last_step);
    row_encoder_floats(&d->encoder, weights);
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

/* The rows of the ids. Their keys are sorted, and then merged with those of the checkpoint. */
struct chosen {
    struct keyed_rows rows; /* [n ids] in the order of the ids */
    bool *found;            /* [n ids] */
    size_t next;            /* of the places */
};

static enum status keep_chosen(void *arg, const struct ckpt_rows *rows, UNUSED struct error *err)
{
    struct chosen *c = arg;
    const struct keyed_rows *t = &c->rows;
    for (size_t i = 0; i < rows->n && c->next < t->n_places;) {
        const struct keyed_place *place = &t->places[c->next];
        if (place->key == rows->keys[i]) {
            struct keyed_row *row = keyed_rows_at(t, place->row);
            keyed_rows_prefetch(t, c->next);
            *row = (struct keyed_row){rows->count[i], rows->last_step[i]};
            if (t->dim) memcpy(row->weights, rows->weights + i * t->dim, t->dim * sizeof(float));
            c->found[place->row] = true;
            c->next++;
        } else if (partition_before(place->key, rows->keys[i])) {
            c->next++;
        } else {
            i++;
        }
    }
    return ST_OK;
}

static enum status put_chosen(struct table_dump *d, struct chosen *c, struct error *err)
{
    const struct keyed_ids *ids = d->ids;
    bool fits = c->found != NULL;
    for (size_t i = 0; fits && i < ids->n; i++) fits = keyed_rows_add(&c->rows, ids->keys[i]) != NULL;
    if (!fits || !keyed_rows_sort(&c->rows))
        return mem_error(err, "the vectors of the ids", ids->n * c->rows.row_bytes);
    TRY(ckpt_read_rows(d->ckpt, d->table, (struct range){0, N_BUCKETS}, keep_chosen, c, err));
    for (size_t i = 0; i < ids->n; i++) {
        if (!c->found[i]) continue;
        const struct keyed_row *row = keyed_rows_at(&c->rows, i);
        row_encoder_text(&d->encoder, keyed_ids_get(ids, i));
        if (d->has_keys) row_encoder_whole(&d->encoder, ids->keys[i]);
        TRY(put_values(d, row->count, row->last_step, row->weights, err));
    }
    return ST_OK;
}

enum status table_dump_write(struct table_dump *d, struct error *err)
{
    if (!d->ids) return ckpt_read_rows(d->ckpt, d->table, (struct range){0, N_BUCKETS}, put_rows, d, err);
    struct chosen chosen = {.rows.dim = d->dim, .found = mem_zeroed(d->ids->n, sizeof(bool))};
    const enum status st = put_chosen(d, &chosen, err);
    keyed_rows_close(&chosen.rows);
    mem_free(chosen.found);
    return st;
}
