/* The parts of a published version: files of embedding rows and of side tables that it
 * shares with the other versions of its folder (docs/spec/bundle-format.md). A part is named
 * after its contents, so models that are open at the same time share one copy of it. */
#ifndef MTPS_SERVE_INFER_VERSION_PARTS_H
#define MTPS_SERVE_INFER_VERSION_PARTS_H

#include <stdatomic.h>

#include "common/base/partition.h"
#include "serve/infer/bundle.h"

#define PARTS_FOLDER "parts"
#define PARTS_SUFFIX ".mtps"
/* The members of a version's header that list the ids of its parts. */
#define PARTS_OF_ROWS "row_parts"
#define PARTS_OF_SIDE_TABLES "side_parts"
/* The header field of a version that differs from the previous one only by added keys in its side tables. It holds
 * the id of the last version that made any other change. */
#define PARTS_EXTENDS "extends"
/* The name of the header field that gives a file's range of hash buckets. Only a *slice* has it: a part that holds
 * the embedding rows of just that range of keys. */
#define PARTS_BUCKETS "buckets"

enum {
    PARTS_MAX_OF_ROWS = 128,
    PARTS_MAX_OF_SIDE_TABLES = 256,
    PARTS_MAX = PARTS_MAX_OF_ROWS + PARTS_MAX_OF_SIDE_TABLES
};

struct shared_part {
    _Atomic size_t holders;
    struct bundle *bundle;
    struct range buckets; /* the range of hash buckets that its embedding keys fall into */
};

/* Whether a part with this range of hash buckets has only one server's share of the embedding rows (a slice). Such a
 * part has no states of counters. */
static inline bool version_parts_is_slice(struct range buckets)
{
    return buckets.end - buckets.first < N_BUCKETS;
}

struct version_parts {
    struct shared_part *v[PARTS_MAX]; /* files of embedding rows, newest first; then other files, oldest first */
    bool is_new[PARTS_MAX];           /* the part is not shared with an open model, so it is not validated yet */
    size_t n, n_of_rows;
};

/* The ids of the shared files (parts) that a published version's header lists, in the order of struct version_parts. */
struct part_ids {
    const char *v[PARTS_MAX];
    size_t n, n_of_rows;
};
enum status version_parts_list(const struct bundle *version, struct part_ids *out, struct error *err) MUST_USE;

/* Gives the part with this id if it is open already, or NULL. */
typedef struct shared_part *version_parts_finder(const void *arg, const char *id);
/* Opens the parts that a version names. `flags` are of enum bundle_flags. Close *out even after a failure. */
enum status version_parts_open(const struct bundle *version, unsigned flags, version_parts_finder *find,
                               const void *arg, struct version_parts *out, struct error *err) MUST_USE;
void version_parts_close(struct version_parts *p);
struct shared_part *version_parts_find(const struct version_parts *p, const char *id);

#endif
