#include "data/prepared/file/dataset_block.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"

enum { VALUES_CHUNK = 1 << 18 };

#define BLOCK_AS_NAME(id, name, type) name,
#define BLOCK_AS_TYPE(id, name, type) DTYPE_##type,
static const char *const column_name[N_COLUMNS] = {BLOCK_COLUMNS(BLOCK_AS_NAME)};
static const enum dtype column_type[N_COLUMNS] = {BLOCK_COLUMNS(BLOCK_AS_TYPE)};
static const char *const values_name[N_VALUES] = {"multi/codes", "multi/keys", "multi/weights"};
static const char *const starts_name[N_VALUES] = {"multi/code_starts",
                                                  "multi/key_starts",
                                                  "multi/weight_starts"};
static const enum dtype values_type[N_VALUES] = {DTYPE_U32, DTYPE_U64, DTYPE_F32};

size_t block_row_bytes(const struct block_shape *s, enum block_column c)
{
    return s->width[c] * dtype_bytes(column_type[c]);
}

/* ---- blocks ---- */

enum status block_create(const struct block_shape *shape, struct block **out,
                         struct error *err)
{
    struct block *b = mem_zeroed(1, sizeof *b);
    if (!b) return mem_error(err, "block of rows", sizeof *b);
    b->shape = *shape;
    b->index = UINT64_MAX;
    b->max = BLOCK_ROWS;
    for (int c = 0; c < N_COLUMNS; c++) {
        if (!shape->width[c]) continue;
        b->col[c] = mem_array(BLOCK_ROWS, block_row_bytes(shape, c));
        if (!b->col[c]) {
            block_destroy(b);
            return mem_error(err, "block of rows", BLOCK_ROWS * block_row_bytes(shape, c));
        }
    }
    *out = b;
    return ST_OK;
}

void block_destroy(struct block *b)
{
    if (!b) return;
    for (int c = 0; c < N_COLUMNS; c++) mem_free(b->col[c]);
    for (int k = 0; k < N_VALUES; k++) mem_free(b->values[k].v);
    mem_free(b);
}

bool block_values_reserve(struct block_values *v, enum block_value kind, size_t n)
{
    return v->n + n <= v->max ||
           array_grow(&v->v, &v->max, v->n + n, dtype_bytes(values_type[kind]));
}

enum status block_reserve(struct block *b, size_t n, struct error *err)
{
    if (n <= b->max) return ST_OK;
    size_t max = n + n / 2;
    for (int c = 0; c < N_COLUMNS; c++) {
        if (!b->shape.width[c]) continue;
        size_t bytes = block_row_bytes(&b->shape, c);
        if (!array_resize(&b->col[c], max, bytes))
            return mem_error(err, "block of rows", max * bytes);
    }
    b->max = max;
    return ST_OK;
}

/* How many values of each kind these rows have. */
static void count_values(const struct block *b, size_t first, size_t n,
                         const struct block_list *lists, size_t count[N_VALUES])
{
    size_t width = b->shape.width[COL_LENGTHS];
    const uint32_t *lengths = block_u32(b, COL_LENGTHS) + first * width;
    for (size_t i = 0; i < n; i++)
        for (size_t m = 0; m < width; m++, lengths++) {
            count[lists[m].keyed ? BLOCK_KEYS : BLOCK_CODES] += *lengths;
            if (lists[m].weighted) count[BLOCK_WEIGHTS] += *lengths;
        }
}

enum status block_add_rows(struct block *b, const struct block *from, size_t first, size_t n,
                           const struct block_list *lists, size_t values[N_VALUES],
                           struct error *err)
{
    TRY(block_reserve(b, b->n + n, err));
    for (int c = 0; c < N_COLUMNS; c++) {
        size_t bytes = block_row_bytes(&b->shape, c);
        if (bytes)
            memcpy((char *)b->col[c] + b->n * bytes, (const char *)from->col[c] + first * bytes,
                   n * bytes);
    }
    b->n += n;
    if (!b->shape.width[COL_LENGTHS]) return ST_OK;
    size_t count[N_VALUES] = {0};
    count_values(from, first, n, lists, count);
    for (int k = 0; k < N_VALUES; k++) {
        size_t bytes = dtype_bytes(values_type[k]);
        if (!count[k]) continue;
        if (!block_values_reserve(&b->values[k], k, count[k]))
            return mem_error(err, "values of a block", count[k] * bytes);
        memcpy((char *)b->values[k].v + b->values[k].n * bytes,
               (const char *)from->values[k].v + values[k] * bytes, count[k] * bytes);
        b->values[k].n += count[k];
        values[k] += count[k];
    }
    return ST_OK;
}

/* ---- files ---- */

struct block_file {
    struct h5 *h5;
    struct block_shape shape;
    uint64_t rows, n_blocks, next;
    struct h5_data *col[N_COLUMNS], *values[N_VALUES];
    uint64_t *start[N_VALUES]; /* [n_blocks + 1] first value of each block */
};

static enum status file_new(struct h5 *h5, const struct block_shape *shape, uint64_t rows,
                            struct block_file **out, struct error *err)
{
    struct block_file *f = mem_zeroed(1, sizeof *f);
    if (!f) return mem_error(err, "prepared file", sizeof *f);
    *f = (struct block_file){.h5 = h5,
                             .shape = *shape,
                             .rows = rows,
                             .n_blocks = (rows + BLOCK_ROWS - 1) / BLOCK_ROWS};
    *out = f;
    return ST_OK;
}

void block_file_close(struct block_file *f)
{
    if (!f) return;
    for (int c = 0; c < N_COLUMNS; c++)
        if (f->col[c]) h5_data_close(f->col[c]);
    for (int k = 0; k < N_VALUES; k++) {
        if (f->values[k]) h5_data_close(f->values[k]);
        mem_free(f->start[k]);
    }
    mem_free(f);
}

static enum status create_columns(struct block_file *f, const uint64_t *total,
                                  struct error *err)
{
    size_t chunk = f->rows < BLOCK_ROWS ? f->rows + !f->rows : BLOCK_ROWS;
    for (int c = 0; c < N_COLUMNS; c++)
        if (f->shape.width[c])
            TRY(h5_data_create(f->h5, column_name[c], column_type[c], f->shape.width[c],
                               chunk, &f->col[c], err));
    for (int k = 0; k < N_VALUES; k++) {
        if (!f->shape.values[k]) continue;
        size_t n = total[k] < VALUES_CHUNK ? total[k] + !total[k] : VALUES_CHUNK;
        TRY(h5_data_create(f->h5, values_name[k], values_type[k], 0, n, &f->values[k],
                           err));
        f->start[k] = mem_zeroed(f->n_blocks + 1, sizeof(uint64_t));
        if (!f->start[k]) return mem_error(err, "starts of blocks", f->n_blocks * 8);
    }
    return ST_OK;
}

enum status block_file_create(struct h5 *h5, const struct block_shape *shape,
                              uint64_t rows, const uint64_t total_values[N_VALUES],
                              struct block_file **out, struct error *err)
{
    struct block_file *f;
    TRY(file_new(h5, shape, rows, &f, err));
    enum status st = create_columns(f, total_values, err);
    if (st == ST_OK)
        *out = f;
    else
        block_file_close(f);
    return st;
}

enum status block_file_append(struct block_file *f, const struct block *b,
                              struct error *err)
{
    for (int c = 0; c < N_COLUMNS; c++)
        if (f->col[c]) TRY(h5_data_append(f->col[c], b->col[c], b->n, err));
    for (int k = 0; k < N_VALUES; k++) {
        if (!f->values[k]) continue;
        if (b->values[k].n)
            TRY(h5_data_append(f->values[k], b->values[k].v, b->values[k].n, err));
        f->start[k][f->next + 1] = f->start[k][f->next] + b->values[k].n;
    }
    f->next++;
    return ST_OK;
}

enum status block_file_finish(struct block_file *f, struct error *err)
{
    for (int k = 0; k < N_VALUES; k++)
        if (f->values[k])
            TRY(h5_write(f->h5, starts_name[k], DTYPE_U64, f->n_blocks + 1, 0,
                         f->start[k], err));
    return ST_OK;
}

static enum status check_starts(const struct block_file *f, int k, size_t n,
                                struct error *err)
{
    bool ok = n == f->n_blocks + 1 && f->start[k][0] == 0 &&
              f->start[k][n - 1] == h5_data_rows(f->values[k]);
    for (size_t i = 1; ok && i < n; i++) ok = f->start[k][i - 1] <= f->start[k][i];
    if (ok) return ST_OK;
    return error_set(err, ST_NOINPUT, "the array %s is inconsistent with %s",
                     starts_name[k], values_name[k]);
}

static enum status open_columns(struct block_file *f, struct error *err)
{
    for (int c = 0; c < N_COLUMNS; c++) {
        if (!f->shape.width[c]) continue;
        TRY(h5_data_open(f->h5, column_name[c], column_type[c], &f->col[c], err));
        if (h5_data_rows(f->col[c]) != f->rows ||
            h5_data_cols(f->col[c]) != f->shape.width[c])
            return error_set(
                err, ST_NOINPUT,
                "the array %s does not have the shape that the file declares",
                column_name[c]);
    }
    for (int k = 0; k < N_VALUES; k++) {
        if (!f->shape.values[k]) continue;
        size_t n, cols;
        TRY(h5_data_open(f->h5, values_name[k], values_type[k], &f->values[k], err));
        TRY(h5_read(f->h5, starts_name[k], DTYPE_U64, &n, &cols, (void **)&f->start[k],
                    err));
        TRY(check_starts(f, k, n, err));
    }
    return ST_OK;
}

enum status block_file_open(struct h5 *h5, const struct block_shape *shape, uint64_t rows,
                            struct block_file **out, struct error *err)
{
    struct block_file *f;
    TRY(file_new(h5, shape, rows, &f, err));
    enum status st = open_columns(f, err);
    if (st == ST_OK)
        *out = f;
    else
        block_file_close(f);
    return st;
}

enum status block_file_read(struct block_file *f, uint64_t index, struct block *b,
                            struct error *err)
{
    uint64_t first = index * BLOCK_ROWS;
    if (b->index == index) return ST_OK;
    b->index = UINT64_MAX;
    b->n = f->rows - first < BLOCK_ROWS ? (size_t)(f->rows - first) : BLOCK_ROWS;
    for (int c = 0; c < N_COLUMNS; c++)
        if (f->col[c] && b->col[c])
            TRY(h5_data_read(f->col[c], first, b->n, b->col[c], err));
    for (int k = 0; k < N_VALUES; k++) {
        if (!f->values[k] || !b->shape.values[k]) continue;
        struct block_values *v = &b->values[k];
        uint64_t from = f->start[k][index], n = f->start[k][index + 1] - from;
        v->n = 0;
        if (!block_values_reserve(v, k, n))
            return mem_error(err, "values of a block", n * 8);
        v->n = n;
        if (n) TRY(h5_data_read(f->values[k], from, n, v->v, err));
    }
    b->index = index;
    return ST_OK;
}

uint64_t block_file_values(const struct block_file *f, enum block_value kind)
{
    return f->values[kind] ? h5_data_rows(f->values[kind]) : 0;
}
