/* Rows of an embedding table in a bundle, by key.
 *
 *   directory [2^b + 1]  see lookup_keys.h
 *   keys      [n]
 *   rows      [n, dim]   f32, f16, or i8 with a factor per row in
 *   scales    [n]        f32
 *   removed   [n]        u8, optional: not 0 if the key has no row, whatever older layers hold
 *
 * A key that is not there has the row that training would have given it before its first
 * step. Read-only; any thread.
 *
 * A large table of a mapped bundle may be unchecked (paged.h). Its sections must then be read only
 * at places that lookup_places() has given, or through lookup_key_at(). */
#ifndef MTPS_SERVE_LOOKUP_H
#define MTPS_SERVE_LOOKUP_H

#include "common/base/containers/lookup_keys.h"
#include "common/base/partition.h"
#include "common/math/row_init.h"
#include "serve/infer/paged.h"

/* The sections PREFIX/directory and PREFIX/NAME. order: check them, too. */
enum status lookup_open_keys(const struct bundle *b, const char *prefix, const char *name, bool order,
                             struct lookup_keys *out, struct error *err) MUST_USE;
/* A section PREFIX/NAME of this type and shape; type SECTION_TYPES, rows SIZE_MAX: any. */
enum status lookup_section(const struct bundle *b, const char *prefix, const char *name,
                           enum section_type type, size_t rows, size_t cols,
                           const struct bundle_section **out, struct error *err) MUST_USE;

struct lookup {
    struct lookup_keys keys;
    size_t dim;
    enum section_type type;
    const void *rows;
    const float *scales;
    const uint8_t *removed; /* or NULL */
    struct range buckets;   /* it has no keys of others */
    struct init_cfg init;
    struct rng rng;
    const struct lookup *base; /* the next older layer, for keys that are not here; or NULL */
    struct paged_table paged;
    const struct mapped_file *file; /* from which each f32 row is copied; NULL: it is read in place */
};

/* Whether the table or one of its older layers is checked as it is used. */
static inline bool lookup_is_paged(const struct lookup *l)
{
    while (l && !l->paged.all.keys) l = l->base;
    return l != NULL;
}

/* The sections table/NAME/... of a bundle. check: also that the keys are in order, that the
 * directory fits them, and that rows are finite (a pass over all of it); lookups stay within the
 * sections either way. A table that the bundle has left unchecked is not read. ST_DATA names the section. */
enum status lookup_open(const struct bundle *b, const char *name, size_t dim,
                        const struct init_cfg *init, uint64_t seed, bool check,
                        struct lookup *out, struct error *err) MUST_USE;

/* Keys of a table, and where their rows are. */
struct lookup_request {
    const struct lookup *table;
    const uint64_t *keys; /* [n] */
    size_t n;
    /* [n] Receives each key's row, or SIZE_MAX if it has none. The table's own rows are numbered first,
     * then those of its base, and so on. PAGED_FREQUENT may be added to a row's number. */
    size_t *place;
};
/* All of them; memory and disk are asked ahead. If a piece that was needed is damaged, the places
 * are safe to read but may be wrong, so whoever scores passes the result to pieces_report(). */
struct piece_damage lookup_places(const struct lookup_request *requests, size_t n);
/* Key i of one layer. ST_IO if its piece is damaged. */
enum status lookup_key_at(const struct lookup *l, size_t i, uint64_t *out, struct error *err) MUST_USE;
/* The row of a key that has this place: in the file where that holds floats, else unpacked, or
 * made of the key, into room[dim]. */
const float *lookup_row(const struct lookup *l, uint64_t key, size_t place, float *room);
/* The same for all keys of a request whose places are known, with room[n, dim] and rows[n]. */
void lookup_rows(const struct lookup_request *r, float *room, const float **rows);

/* A row as a bundle holds it: values[dim] of the type, and the factor of i8. */
void lookup_pack(enum section_type type, const float *row, size_t dim, void *values,
                 float *scale);

#endif
