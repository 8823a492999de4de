/* Compares vectors by the distance of their sketches. One encoder gives slightly different numbers on other hardware
 * or in half precision, so only a distance can tell it from another one. */
#include "data/raw/vectors/vector_changes.h"

#include "common/base/hash.h"

static const double UNLIKE_DISTANCE = 0.1; /* as a share of the old vector's length */
enum { MOST_CORRECTIONS = 100 };

struct vector_sketch vector_sketch_of(const float *row, size_t dim)
{
    struct vector_sketch s = {0};
    if (vector_is_zero(row, dim)) return s;
    s.hash = hash_bytes(row, dim * sizeof *row, 0) | 1;
    for (size_t first = 0; first < dim; first += VECTOR_SKETCH_SUMS) {
        const float sign = hash_mix(first) & 1 ? 1.0f : -1.0f;
        for (size_t j = 0; j < VECTOR_SKETCH_SUMS && first + j < dim; j++) s.sums[j] += sign * row[first + j];
    }
    return s;
}

static bool are_unlike(const struct vector_sketch *old, const struct vector_sketch *now)
{
    double distance = 0, length = 0;
    for (size_t j = 0; j < VECTOR_SKETCH_SUMS; j++) {
        const double x = (double)old->sums[j], d = (double)now->sums[j] - x;
        distance += d * d;
        length += x * x;
    }
    return distance > UNLIKE_DISTANCE * UNLIKE_DISTANCE * length;
}

bool vector_counts_note(struct vector_counts *c, struct vector_sketch stored, struct vector_sketch read)
{
    if (!read.hash) {
        c->empty++;
        c->removed += stored.hash != 0;
    } else if (!stored.hash) {
        c->added++;
    } else if (stored.hash == read.hash) {
        c->same++;
    } else {
        c->changed++;
        c->unlike += are_unlike(&stored, &read);
    }
    return stored.hash != read.hash;
}

void vector_counts_add(struct vector_counts *to, const struct vector_counts *more)
{
    to->added += more->added;
    to->changed += more->changed;
    to->same += more->same;
    to->empty += more->empty;
    to->removed += more->removed;
    to->unlike += more->unlike;
}

enum status vector_counts_check(const struct vector_counts *c, const struct vector_source *source, bool is_whole,
                                struct error *err)
{
    const struct table_cfg *cfg = source->schema->tables[source->table];
    const uint64_t known = c->changed + c->same;
    if (2 * c->unlike <= known || (!is_whole && c->unlike <= MOST_CORRECTIONS)) return ST_OK;
    error_set(err, ST_MISMATCH,
              "%s: %llu of %llu known ids have other vectors in the column %s than the model "
              "was trained with, as after a change of the encoder",
              source->files->source.files.v[0], (unsigned long long)c->unlike, (unsigned long long)known,
              cfg->vectors.text);
    return error_hint(err, ST_MISMATCH,
                      "restore the old vectors, or train a new model; to keep the rest of this "
                      "model in a hot start, rename the column in the files and in tables.%s.vectors",
                      cfg->name);
}
