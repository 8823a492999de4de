/* A bundle: a frozen model as one flat file that is used without decoding (docs/spec/bundle-format.md).
 *
 *   prefix 64 bytes | header text | section | section | ...
 *
 * The header is JSON: what the model is, and the list of sections sorted by name; their
 * places follow from their order, types and shapes, on multiples of 64 bytes. Nothing in
 * a file is trusted: sizes are compared with the file's before anything is allocated,
 * every byte is either under a checksum or must be 0, and only a regular file is opened.
 *
 * The file is read into memory and that copy is checked, so nothing that happens to the
 * file later affects an open bundle. BUNDLE_MAPPED is the exception.
 *
 * With BUNDLE_CHECK_ON_USE, the large tables of a mapped file are checked later (pieces.h).
 *
 * Read-only after opening; may be read by any thread. */
#ifndef MTPS_SERVE_BUNDLE_H
#define MTPS_SERVE_BUNDLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/parallel.h"
#include "common/config/tree/node.h"

/* Members of the header (docs/spec/bundle-format.md). */
#define BUNDLE_LEFT_OUT "left_out"
#define BUNDLE_HOME "home"
#define BUNDLE_RECOUNTS "recounts"

#define BUNDLE_FILE "model.mtps"
/* In a folder of versions: rows that a version must be able to score before it is served. */
#define BUNDLE_WARM_UP "warm_up.jsonl"
/* Names of sections begin with these: the checksums of another section's pieces, and the copy of a
 * table's most frequent rows. */
#define BUNDLE_CHECKS "checks/"
#define BUNDLE_FREQUENT "frequent/"

enum {
    /* Raise both by 2 when a reader that ignores a new member or section would score wrongly. */
    BUNDLE_VERSION = 5,        /* of a bundle that has all its sections itself */
    BUNDLE_VERSION_SHARED = 6, /* of one that leaves some to its parts or its base, and of a part */
    BUNDLE_ALIGN = 64,
    BUNDLE_PREFIX = 64,
    BUNDLE_PIECE = 4096, /* bytes of the file that are read and checked together */
    BUNDLE_MAX_HEADER = 256 << 20,
    BUNDLE_MAX_SECTIONS = 1 << 20,
    BUNDLE_MAX_NAME = 1024, /* of a section; each part between '/' has 255 at most */
    BUNDLE_ID = 33 /* hexadecimal digits and the final 0 */
};

enum section_type {
    SECTION_U8,
    SECTION_U32,
    SECTION_U64,
    SECTION_I64,
    SECTION_F32,
    SECTION_F64,
    SECTION_F16,
    SECTION_I8,
    SECTION_TYPES
};
const char *section_type_name(enum section_type t);
size_t section_type_bytes(enum section_type t);

struct bundle_section {
    const char *name;
    enum section_type type;
    size_t rows, cols; /* cols 0: one-dimensional */
    uint64_t offset, bytes;
    uint64_t checksum; /* XXH3-64 */
    const void *data;  /* NULL for the frequent rows of a file that is not mapped */
    const struct bundle_pieces *pieces; /* not NULL: it is unchecked, and must be read through pieces.h */
};

struct bundle {
    struct arena *arena;
    const struct node *header; /* the whole of it */
    const char *path;          /* of the file */
    char id[BUNDLE_ID];
    uint64_t format;      /* the format version */
    bool shares;          /* it is a part, or leaves sections to its parts or its base */
    const char *settings; /* flow text; NULL in a part (version_parts.h) */
    struct bundle_section *sections;
    size_t n_sections;
    const unsigned char *contents;
    uint64_t bytes;
    bool mapped;
    struct damage_watch *watch;  /* of a mapped file (damage.h) */
    struct lent_threads threads; /* that may read and check it, and its parts */
};

enum bundle_flags {
    BUNDLE_CHECK_ALL = 0,   /* every section's checksum */
    BUNDLE_CHECK_SMALL = 1, /* only those of sections up to BUNDLE_SMALL bytes, so damage in
                               big tables is not noticed */
    BUNDLE_MAPPED = 2,      /* mmap instead of a copy. Without one of the next two flags, the file
                               must stay as it is once it is open */
    BUNDLE_CHECK_ON_USE = 4, /* if the file is mapped, sections of embedding rows that have checksums of
                                their pieces are not read now, and are later read at random. It implies: */
    BUNDLE_WATCHED = 8       /* the caller confirms each result (damage.h), so the file may change */
};
enum { BUNDLE_SMALL = 16 << 20 };

/* path: a bundle's file, a folder that holds BUNDLE_FILE, or a folder of versions (the
 * one with the highest number). ST_NOINPUT when there is none, ST_DATA when it is damaged
 * or of another version: the text names the check. */
enum status bundle_open(const char *path, unsigned flags, struct bundle **out,
                        struct error *err) MUST_USE;
/* The same, but a large file is read and checked on several threads. */
enum status bundle_open_on_threads(const char *path, unsigned flags, struct lent_threads threads, struct bundle **out,
                                   struct error *err) MUST_USE;
void bundle_close(struct bundle *b);
/* The three steps of bundle_open(). The caller closes fd. */
enum status bundle_locate(const char *path, char *file, size_t size, struct error *err) MUST_USE;
enum status bundle_open_file(const char *file, int *fd, struct error *err) MUST_USE;
enum status bundle_read(const char *file, int fd, unsigned flags, struct lent_threads threads, struct bundle **out,
                        struct error *err) MUST_USE;

/* The version that a name in a folder of versions stands for; 0: none. */
uint64_t bundle_version_of(const char *name);
/* The highest version in a folder; 0 when there is none. */
uint64_t bundle_newest_version(const char *dir);

/* NULL when there is none. */
const struct bundle_section *bundle_find(const struct bundle *b, const char *name);
/* Is every number of a section finite? Whole numbers are. */
bool bundle_is_finite(const struct bundle_section *s);
/* A whole number below 2^63, without sign, blanks or zeros in front. */
bool bundle_whole(const struct node *n, uint64_t *out);
/* Text or number of the header; ST_DATA when it is missing or of another kind. */
enum status bundle_text(const struct bundle *b, const char *key, const char **out,
                        struct error *err) MUST_USE;
enum status bundle_number(const struct bundle *b, const char *key, uint64_t *out,
                          struct error *err) MUST_USE;

#endif
