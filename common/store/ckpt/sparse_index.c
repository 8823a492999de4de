/* Parses the index of a sparse file, and finds rows in it (sparse_index.h). */
#include "common/store/ckpt/sparse_index.h"

#include <assert.h>
#include <stdlib.h>

#include "common/base/mem.h"
#include "common/base/smaller.h"

enum { HEAD_ROWS, HEAD_COLUMNS, HEAD_CHUNK_ROWS, HEAD_WORDS };

static size_t count_parts(size_t rows, size_t part_rows)
{
    return rows / part_rows + (rows % part_rows != 0);
}

struct range row_list_rows(const struct row_list *l, struct range pieces)
{
    return (struct range){pieces.first * PIECE_ROWS, smaller(pieces.end * PIECE_ROWS, l->rows)};
}

struct extent row_list_extent(const struct row_list *l, size_t column, struct range rows)
{
    assert(column < l->n_columns && rows.first < rows.end && rows.end <= l->rows);
    size_t chunk = rows.first / l->chunk_rows, before = rows.first % l->chunk_rows;
    size_t n = smaller(rows.end - rows.first, l->chunk_rows - before);
    uint64_t start = l->offsets[chunk * l->n_columns + column], width = l->widths[column];
    return (struct extent){start + before * width, n * width};
}

/* Returns the index of the first piece (PIECE_ROWS consecutive rows) whose first key is in this hash bucket or a
 * later one. */
static size_t first_from(const struct row_list *l, size_t bucket)
{
    size_t low = 0, high = l->n_pieces;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (partition_bucket(row_list_first_key(l, middle)) < bucket)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct range row_list_pieces(const struct row_list *l, struct range buckets)
{
    size_t first = first_from(l, buckets.first);
    return (struct range){first ? first - 1 : 0, first_from(l, buckets.end)};
}

size_t row_list_find(const struct row_list *l, struct range among, uint64_t key)
{
    assert(among.first < among.end && among.end <= l->n_pieces);
    while (among.end - among.first > 1) {
        size_t middle = among.first + (among.end - among.first) / 2;
        if (partition_before(key, row_list_first_key(l, middle)))
            among.end = middle;
        else
            among.first = middle;
    }
    return among.first;
}

/* ---- parsing ---- */

struct unread_words {
    const uint64_t *at;
    size_t n;
};

/* Takes rows * columns words, or returns NULL if fewer are left. */
static const uint64_t *take(struct unread_words *w, size_t rows, size_t columns)
{
    if (rows > w->n / columns) return NULL;
    const uint64_t *taken = w->at;
    w->at += rows * columns;
    w->n -= rows * columns;
    return taken;
}

static bool ends_before(const struct row_list *l, size_t column, uint64_t limit)
{
    if (!l->widths[column] || l->rows > limit / l->widths[column]) return false;
    for (size_t i = 0; i < count_parts(l->rows, l->chunk_rows); i++) {
        const struct range rows = {i * l->chunk_rows, l->rows};
        const struct extent e = row_list_extent(l, column, rows);
        if (e.offset > limit || e.bytes > limit - e.offset) return false;
    }
    return true;
}

static bool parse_list(struct unread_words *w, uint64_t limit, struct row_list *l)
{
    const uint64_t *head = take(w, 1, HEAD_WORDS);
    if (!head) return false;
    l->rows = head[HEAD_ROWS];
    l->n_columns = head[HEAD_COLUMNS];
    l->chunk_rows = head[HEAD_CHUNK_ROWS];
    l->n_pieces = count_parts(l->rows, PIECE_ROWS);
    if (!l->n_columns || l->n_columns > LIST_COLUMNS || !l->chunk_rows) return false;
    if (l->chunk_rows < l->rows && l->chunk_rows % PIECE_ROWS != 0) return false;
    l->widths = take(w, 1, l->n_columns);
    l->offsets = take(w, count_parts(l->rows, l->chunk_rows), l->n_columns);
    l->pieces = take(w, l->n_pieces, 1 + l->n_columns);
    if (!l->widths || !l->offsets || !l->pieces) return false;
    for (size_t column = 0; column < l->n_columns; column++)
        if (!ends_before(l, column, limit)) return false;
    return true;
}

static bool parse_lists(struct unread_words w, struct sparse_index *index)
{
    for (struct row_list *l = index->lists; l < index->lists + index->n_lists; l++) {
        if (!parse_list(&w, index->offset, l)) return false;
        l->first_piece = index->n_pieces;
        index->n_pieces += l->n_pieces;
    }
    return w.n == 0;
}

static enum status malformed(const char *path, struct error *err)
{
    return error_set(err, ST_NOINPUT, "%s: the index of its rows is malformed", path);
}

enum status sparse_index_parse(const uint64_t *words, size_t n, uint64_t offset, const char *path,
                               struct sparse_index *out, struct error *err)
{
    *out = (struct sparse_index){.offset = offset};
    if (n < TAIL_WORDS) return malformed(path, err);
    const uint64_t *tail = words + n - TAIL_WORDS;
    if (tail[TAIL_MAGIC] != SPARSE_INDEX_MAGIC || tail[TAIL_LENGTH] != n || tail[TAIL_LISTS] > n / HEAD_WORDS)
        return malformed(path, err);
    out->rest_check = tail[TAIL_REST_CHECK];
    out->n_lists = tail[TAIL_LISTS];
    out->lists = mem_array(out->n_lists, sizeof *out->lists);
    if (!out->lists) return mem_error(err, path, out->n_lists * sizeof *out->lists);
    if (parse_lists((struct unread_words){words, n - TAIL_WORDS}, out)) return ST_OK;
    sparse_index_close(out);
    return malformed(path, err);
}

void sparse_index_close(struct sparse_index *index)
{
    mem_free(index->lists);
    *index = (struct sparse_index){0};
}

/* ---- the bytes between the rows ---- */

static int by_offset(const void *a, const void *b)
{
    uint64_t x = ((const struct extent *)a)->offset;
    uint64_t y = ((const struct extent *)b)->offset;
    return (x > y) - (x < y);
}

static size_t count_extents(const struct row_list *l)
{
    return count_parts(l->rows, l->chunk_rows) * l->n_columns;
}

/* Replaces sorted byte ranges of a file by the gaps before and between them, and returns the number of gaps. */
static size_t keep_gaps(struct extent *v, size_t n)
{
    size_t n_gaps = 0;
    uint64_t end = 0;
    for (size_t i = 0; i < n; i++) {
        const struct extent used = v[i];
        if (used.offset > end) v[n_gaps++] = (struct extent){end, used.offset - end};
        if (used.offset + used.bytes > end) end = used.offset + used.bytes;
    }
    return n_gaps;
}

enum status sparse_index_rest(const struct sparse_index *index, struct extent **out, size_t *n, struct error *err)
{
    const struct row_list *end = index->lists + index->n_lists;
    size_t n_used = 1, at = 0;
    for (const struct row_list *l = index->lists; l < end; l++) n_used += count_extents(l);
    struct extent *v = mem_array(n_used, sizeof *v);
    if (!v) return mem_error(err, "the parts of a sparse file", n_used * sizeof *v);
    for (const struct row_list *l = index->lists; l < end; l++)
        for (size_t i = 0; i < count_extents(l); i++) {
            const struct range rows = {i / l->n_columns * l->chunk_rows, l->rows};
            v[at++] = row_list_extent(l, i % l->n_columns, rows);
        }
    v[at] = (struct extent){index->offset, 0};
    qsort(v, n_used, sizeof *v, by_offset);
    *n = keep_gaps(v, n_used);
    *out = v;
    return ST_OK;
}
