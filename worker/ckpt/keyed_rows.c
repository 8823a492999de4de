#include "worker/ckpt/keyed_rows.h"

#include "common/base/containers/array.h"
#include "common/base/containers/key_sort.h"
#include "common/base/partition.h"

enum { CHUNK_BYTES = 16 << 20 }; /* the most bytes of a chunk, unless one row has more */

static bool add_chunk(struct keyed_rows *t)
{
    if (!t->n_chunks) {
        t->row_bytes = sizeof(struct keyed_row) + (t->dim + t->dim % 2) * sizeof(float);
        while (t->row_bytes << (t->chunk_bits + 1) <= CHUNK_BYTES) t->chunk_bits++;
    }
    if (!ARRAY_RESERVE(t->chunks, t->max_chunks, t->n_chunks + 1)) return false;
    /* The first chunk gets no huge pages, since a small table would use little of them. */
    char *chunk = (t->n_chunks ? mem_huge : mem_array)((size_t)1 << t->chunk_bits, t->row_bytes);
    if (chunk) t->chunks[t->n_chunks++] = chunk;
    return chunk != NULL;
}

bool keyed_rows_add_key(struct keyed_rows *t, struct keyed_place place)
{
    struct keyed_place *to = ARRAY_PUSH(t->places, t->n_places, t->max_places);
    if (to) *to = place;
    return to != NULL;
}

struct keyed_row *keyed_rows_add(struct keyed_rows *t, uint64_t key)
{
    if (t->n_rows == t->n_chunks << t->chunk_bits && !add_chunk(t)) return NULL;
    return keyed_rows_add_key(t, (struct keyed_place){key, t->n_rows}) ? keyed_rows_at(t, t->n_rows++) : NULL;
}

static uint64_t key_of(const struct keyed_place *place)
{
    return place->key;
}
KEY_SORT_DEFINE(sort_places, struct keyed_place, key_of)

bool keyed_rows_sort(struct keyed_rows *t)
{
    size_t ends[N_BUCKETS + 1] = {0};
    struct keyed_place *sorted = mem_huge(t->n_places, sizeof *sorted);
    if (!sorted) return false;
    for (size_t i = 0; i < t->n_places; i++) ends[partition_bucket(t->places[i].key) + 1]++;
    for (size_t b = 0; b < N_BUCKETS; b++) ends[b + 1] += ends[b];
    for (size_t i = 0; i < t->n_places; i++) sorted[ends[partition_bucket(t->places[i].key)]++] = t->places[i];
    for (size_t b = 0, first = 0; b < N_BUCKETS; first = ends[b++])
        sort_places(sorted + first, t->places, ends[b] - first);
    mem_free(t->places);
    t->places = sorted;
    t->max_places = t->n_places;
    return true;
}

void keyed_rows_close(struct keyed_rows *t)
{
    for (size_t i = 0; i < t->n_chunks; i++) mem_free(t->chunks[i]);
    mem_free((void *)t->chunks);
    mem_free(t->places);
    *t = (struct keyed_rows){0};
}
