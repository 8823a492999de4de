/* The columns of a side table's vector in a page (page_vectors.h). */
#include "data/prepared/rows/page_vectors.h"

#include "common/math/transpose.h"
#include "data/prepared/rows/page_format.h"

/* Only vectors of at least so many numbers are stored once for all rows that share them. A shorter one is not worth
 * the extra read from the cache file. */
enum { LEAST_WIDTH = 32 };

bool page_vectors_apply(const struct feature_plan *p)
{
    return p->store == STORE_NUMBER && p->owner >= 0 && p->width >= LEAST_WIDTH;
}

VECTOR_CLONES
void page_vectors_transpose(const void *from, size_t rows, size_t cols, void *to)
{
    enum { BAND = 32 }; /* rows that are transposed together, to fill whole cache lines of the result */
    const size_t whole_rows = rows - rows % 8, whole_cols = cols - cols % 8;
    const float *x = from;
    float *y = to;
    for (size_t band = 0; band < whole_rows; band += BAND)
        for (size_t j = 0; j < whole_cols; j += 8)
            for (size_t i = band; i < band + BAND && i < whole_rows; i += 8)
                transpose_8x8(x + i * cols + j, cols, y + j * rows + i, rows);
    for (size_t i = 0; i < rows; i++)
        for (size_t j = i < whole_rows ? whole_cols : 0; j < cols; j++)
            memcpy(y + j * rows + i, x + i * cols + j, sizeof *y);
}

void page_vectors_pack(const struct page_vectors *v, struct buffer *out)
{
    const struct column_header header = {
        .n = (uint32_t)v->n_rows, .n_values = (uint32_t)v->n_distinct, .code_bytes = VECTOR_CODES};
    pack(out, &header, sizeof header);
    pack_u64(out, v->width);
    pack(out, v->codes, v->n_rows * sizeof *v->codes);
    void *values = pack_space(out, v->width * v->n_distinct * sizeof(float));
    if (values) page_vectors_transpose(v->distinct, v->n_distinct, v->width, values);
}

size_t page_vectors_view(struct page *p, size_t column, size_t n_distinct, struct unpacker *u)
{
    const struct layout *l = p->layout;
    const uint64_t width = unpack_u64(u);
    if (column < l->numbers || column >= l->labels || width > l->labels - column) return 0;
    const uint16_t *codes = unpack(u, p->n_rows, sizeof *codes);
    const float *values = unpack(u, width * n_distinct, sizeof *values);
    if (u->bad || n_distinct > p->n_rows) return 0;
    for (size_t r = 0; r < p->n_rows; r++)
        if (codes[r] >= n_distinct) return 0;
    for (size_t j = 0; j < width; j++)
        p->columns[column + j] = (struct column){.n = p->n_rows,
                                                 .n_values = n_distinct,
                                                 .numbers = values + j * n_distinct,
                                                 .codes = codes,
                                                 .code_bytes = sizeof *codes,
                                                 .stride = 1};
    return width;
}

struct text page_vectors_bytes(const struct column *columns, size_t width)
{
    const char *begin = (const char *)columns->codes - sizeof(uint64_t) - sizeof(struct column_header);
    const char *end = (const char *)columns->numbers + packed_size(width * columns->n_values * sizeof(float));
    return (struct text){begin, (size_t)(end - begin)};
}

size_t page_vectors_width(const struct column *columns, size_t n)
{
    size_t width = 1;
    while (width < n && columns->code_bytes && columns[width].codes == columns->codes) width++;
    return width;
}
