#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/mem.h"
#include "data/prepared/read/dataset_impl.h"

static enum status read_texts(struct kept_reader *k, size_t first, struct error *err)
{
    char name[32];
    snprintf(name, sizeof name, "aux/%td", k->column - k->file->kept);
    return text_page_read(&k->texts, k->file->h5, name, first, k->column->page, err);
}

enum status kept_seek(struct kept_reader *k, uint32_t stored, struct error *err)
{
    if (stored == KEPT_MISSING || stored - k->texts.first < k->texts.n) return ST_OK;
    return kept_has_pages(k) ? read_texts(k, stored - stored % k->column->page, err)
                             : ST_OK;
}

enum status kept_open(const struct prepared *p, size_t column, struct kept_reader *out,
                      struct error *err)
{
    *out = (struct kept_reader){.file = p, .column = &p->kept[column]};
    if (out->column->kind == AUX_NUMBER) return ST_OK;
    TRY(read_texts(out, 0, err));
    int owner = out->column->owner;
    if (owner < 0) return ST_OK;
    enum status st =
        prepared_side(p, owner, &out->side, &out->side_rows, &out->side_width, err);
    if (st == ST_OK && (!out->side_rows || out->column->at >= out->side_width))
        st = error_set(
            err, ST_NOINPUT,
            "prepared data is damaged: the columns of join %d are inconsistent", owner);
    if (st != ST_OK) kept_close(out);
    return st;
}

void kept_close(struct kept_reader *k)
{
    text_page_close(&k->texts);
    mem_free(k->side);
    *k = (struct kept_reader){0};
}

enum status kept_block(const struct prepared *p, struct block **out, struct error *err)
{
    struct block_shape shape = {0};
    shape.width[COL_SIDE] = p->shape.width[COL_SIDE];
    shape.width[COL_AUX_TEXT] = p->shape.width[COL_AUX_TEXT];
    shape.width[COL_AUX_NUMBER] = p->shape.width[COL_AUX_NUMBER];
    return block_create(&shape, out, err);
}

uint32_t kept_stored(const struct kept_reader *k, const struct block *b, size_t i)
{
    uint32_t code;
    if (k->column->owner < 0) {
        code =
            block_u32(b, COL_AUX_TEXT)[i * b->shape.width[COL_AUX_TEXT] + k->column->at];
    } else {
        size_t joins = b->shape.width[COL_SIDE];
        uint32_t row = block_u32(b, COL_SIDE)[i * joins + (size_t)k->column->owner];
        if (row >= k->side_rows) row = (uint32_t)k->side_rows - 1;
        code = k->side[row * k->side_width + k->column->at];
    }
    return code;
}

uint32_t kept_code(const struct kept_reader *k, const struct block *b, size_t i)
{
    size_t code = kept_stored(k, b, i) - k->texts.first;
    return code < k->texts.n ? (uint32_t)code : KEPT_MISSING;
}

double kept_number(const struct kept_reader *k, const struct block *b, size_t i)
{
    return block_f64(b,
                     COL_AUX_NUMBER)[i * b->shape.width[COL_AUX_NUMBER] + k->column->at];
}

/* ---- by row number ---- */

static enum status kept_of(struct dataset *d, const char *column,
                           struct kept_reader **out, struct error *err)
{
    size_t i = prepared_kept(d->file, column);
    if (i == SIZE_MAX)
        return error_set(err, ST_INTERNAL,
                         "column \"%s\" is not stored in the prepared data", column);
    if (!d->kept) d->kept = mem_zeroed(d->file->n_kept, sizeof *d->kept);
    if (!d->kept)
        return mem_error(err, "kept columns", d->file->n_kept * sizeof *d->kept);
    if (!d->kept[i].file) TRY(kept_open(d->file, i, &d->kept[i], err));
    *out = &d->kept[i];
    return ST_OK;
}

enum status dataset_kept(struct dataset *d, const char *column, uint64_t row,
                         struct text *out, struct error *err)
{
    struct kept_reader *k = NULL;
    TRY(kept_of(d, column, &k, err));
    if (!d->block) TRY(kept_block(d->file, &d->block, err));
    TRY(prepared_read(d->file, row / BLOCK_ROWS, d->block, err));
    *out = (struct text){"", 0};
    if (k->column->kind == AUX_NUMBER) {
        double v = kept_number(k, d->block, row % BLOCK_ROWS);
        struct value number = {.kind = VALUE_FLOAT, .f = v};
        if (!isnan(v)) *out = value_id_text(&number, d->number);
        return ST_OK;
    }
    TRY(kept_seek(k, kept_stored(k, d->block, row % BLOCK_ROWS), err));
    uint32_t code = kept_code(k, d->block, row % BLOCK_ROWS);
    if (code != KEPT_MISSING) *out = kept_text(k, code);
    return ST_OK;
}

size_t dataset_skipped(const struct dataset *d)
{
    return d->file->n_skipped;
}

enum status dataset_skipped_at(struct dataset *d, size_t i, uint64_t *out,
                               struct error *err)
{
    TRY(prepared_skipped(d->file, i, &d->skipped, err));
    *out = d->skipped.at[i - d->skipped.first];
    return ST_OK;
}

struct text dataset_skipped_text(const struct dataset *d, size_t i, const char *column)
{
    const struct prepared *p = d->file;
    for (size_t k = 0; k < p->n_skipped_names; k++)
        if (!strcmp(p->skipped_names[k], column))
            return text_page_get(&d->skipped.texts,
                                 (i - d->skipped.first) * p->n_skipped_names + k);
    return (struct text){"", 0};
}
