#include "worker/ckpt/table_dump.h"

#include <string.h>

#include "common/base/log.h"
#include "common/base/mem.h"

enum { BLOCK_ROWS = 4096 };

enum status table_dump_open(struct table_dump *d, struct ckpt *c, size_t table, bool has_ids, struct row_form form,
                            struct error *err)
{
    const size_t dim = ckpt_table(c, table)->dim;
    *d = (struct table_dump){.ckpt = c,
                             .table = table,
                             .dim = dim,
                             .columns = {{.name = has_ids ? "id" : "key", .type = has_ids ? ROW_ID : ROW_KEY},
                                         {.name = "count", .type = ROW_COUNT},
                                         {.name = "last_step", .type = ROW_COUNT},
                                         {.name = "vector", .type = ROW_VECTOR, .width = dim, .prefix = "w"}},
                             .layout = {form, d->columns, sizeof d->columns / sizeof *d->columns},
                             .encoder.table = &d->layout};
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

/* Adds all of a row but its first column. */
static enum status put_values(struct table_dump *d, const struct ckpt_rows *rows, size_t i, struct error *err)
{
    row_encoder_whole(&d->encoder, rows->count[i]);
    row_encoder_whole(&d->encoder, rows->last_step[i]);
    row_encoder_floats(&d->encoder, d->dim ? rows->weights + i * d->dim : NULL);
    return ++d->n_rows % BLOCK_ROWS ? ST_OK : write_block(d, err);
}

static enum status put_rows(void *dump, const struct ckpt_rows *rows, struct error *err)
{
    struct table_dump *d = dump;
    for (size_t i = 0; i < rows->n; i++) {
        row_encoder_whole(&d->encoder, rows->keys[i]);
        TRY(put_values(d, rows, i, err));
    }
    return ST_OK;
}

enum status table_dump_keys(struct table_dump *d, struct error *err)
{
    return ckpt_read_rows(d->ckpt, d->table, (struct range){0, N_BUCKETS}, put_rows, d, err);
}

/* ---- by id ---- */

/* The rows of some keys, each at the key's place in the set. */
struct chosen {
    struct key_set keys;
    struct table_csv rows;
    bool *found;
    struct arena arena;
};

static enum status keep_chosen(void *arg, const struct ckpt_rows *rows, UNUSED struct error *err)
{
    struct chosen *c = arg;
    const size_t dim = c->rows.dim;
    for (size_t i = 0; i < rows->n; i++) {
        size_t at = key_set_find(&c->keys, rows->keys[i]);
        if (at == SET_NONE) continue;
        c->found[at] = true;
        c->rows.count[at] = rows->count[i];
        c->rows.last_step[at] = rows->last_step[i];
        if (dim) memcpy(c->rows.weights + at * dim, rows->weights + i * dim, dim * sizeof(float));
    }
    return ST_OK;
}

static enum status choose(struct chosen *c, const struct keyed_ids *ids, struct error *err)
{
    for (size_t i = 0; i < ids->ids.n; i++)
        if (key_set_add(&c->keys, ids->keys[i]) == SET_NONE) return mem_error(err, "ids", i * sizeof *ids->keys);
    ARENA_ARRAY(&c->arena, c->found, c->keys.n + 1);
    ARENA_ARRAY(&c->arena, c->rows.count, c->keys.n + 1);
    ARENA_ARRAY(&c->arena, c->rows.last_step, c->keys.n + 1);
    ARENA_ARRAY(&c->arena, c->rows.weights, c->keys.n * c->rows.dim + 1);
    return arena_status(&c->arena, "the vectors of the ids", err);
}

enum status table_dump_ids(struct table_dump *d, const struct keyed_ids *ids, size_t *n_written, struct error *err)
{
    struct chosen chosen = {.rows.dim = d->dim};
    enum status st = choose(&chosen, ids, err);
    if (st == ST_OK) st = ckpt_read_rows(d->ckpt, d->table, (struct range){0, N_BUCKETS}, keep_chosen, &chosen, err);
    const struct ckpt_rows rows = {
        .count = chosen.rows.count, .last_step = chosen.rows.last_step, .weights = chosen.rows.weights};
    for (size_t i = 0; st == ST_OK && i < ids->ids.n; i++) {
        const size_t at = key_set_find(&chosen.keys, ids->keys[i]);
        if (!chosen.found[at]) continue;
        row_encoder_text(&d->encoder, text_set_get(&ids->ids, i));
        st = put_values(d, &rows, at, err);
    }
    *n_written = d->n_rows;
    key_set_close(&chosen.keys);
    arena_close(&chosen.arena);
    return st;
}
