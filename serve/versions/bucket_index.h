/* What a folder of versions in an object store holds, as of one listing
 * (docs/spec/bundle-format.md#in-object-stores).
 *
 *   ADDRESS/N/model.mtps                     an exported version
 *   ADDRESS/generation-G-R/N/model.mtps      a version that a job has published
 *   ADDRESS/generation-G-R/parts/ID.mtps     its parts
 *
 * A store has no rename, so a version exists once its model file does, which is written last.
 * Nor has it locks, so each start of a job writes into a generation of its own. G counts the
 * starts, and the random R tells simultaneous ones apart. The first version of a generation hides
 * all versions of earlier generations from that number on. So whatever a replaced job still
 * writes, it neither overwrites nor outranks the work of its successor. */
#ifndef MTPS_SERVE_VERSIONS_BUCKET_INDEX_H
#define MTPS_SERVE_VERSIONS_BUCKET_INDEX_H

#include <limits.h>

#include "common/remote/remote.h"

#define BUCKET_ONNX_FILE "model.onnx"
#define BUCKET_LEASE_FILE "STARTED" /* a running job renews it in its subfolder (bucket_lease.h) */

/* What the name of an object in a folder of versions says. Each start of a job writes into a subfolder of its own, a
 * *generation*, numbered G << 32 | R with a count G and a random R. It is 0 for an object outside of any. */
struct bucket_name {
    uint64_t generation;
    uint64_t version; /* the version whose folder has the object; otherwise 0 */
    bool is_model;    /* the object is the model file, with which that version exists */
    const char *part; /* the object's name within the folder of parts, or NULL */
};
/* Parses the name of an object, which is relative to the folder of versions. */
struct bucket_name bucket_name_parse(const char *name);

enum { BUCKET_GENERATION_NAME = 32 };
void bucket_generation_name(uint64_t generation, char out[BUCKET_GENERATION_NAME]);
/* Returns a new generation (the number of a job's own subfolder at an address) that follows this one, which may be
 * 0. */
uint64_t bucket_generation_after(uint64_t generation);

/* Joins an address or a path and a name with one slash. */
enum status bucket_join(char out[PATH_MAX], const char *folder, const char *name, struct error *err) MUST_USE;

struct bucket_version {
    uint64_t number, generation;
    const char *file;   /* the address of the version's model file */
    const char *folder; /* the address under which its shared files, and the versions that it builds on, are found */
    struct remote_info info; /* the size and modification time of the version's model file */
    bool is_onnx;
};
/* A hash that changes when the version is replaced. */
uint64_t bucket_version_stamp(const struct bucket_version *v);

struct bucket_index {
    struct remote_listing objects;
    struct bucket_version *versions; /* newest first; without the withdrawn, and those that a job has superseded */
    size_t n_versions, capacity;
    uint64_t withdrawn; /* the highest number of a withdrawn export (serve/infer/withdrawn.h), or 0 */
    /* The number of the newest subfolder generation-G-R with any object, as G << 32 | R; 0: none. */
    uint64_t generation;
    uint64_t state;      /* a hash of the listing, without the jobs' lease files, which change all the time; never 0 */
    bool is_one_version; /* the address names a version, not a folder of them */
    struct arena arena;
};

/* Lists a folder of versions, usually with one request. Close *out also after a failure. */
enum status bucket_index_read(const char *address, struct bucket_index *out, struct error *err) MUST_USE;
/* Lists versions as bucket_index_read() does, but the address may also name one version: FOLDER/N in whichever job's
 * subfolder it lies, another folder with a model file, or a file NAME.mtps. The last two get the number 1. */
enum status bucket_index_find(const char *address, struct bucket_index *out, struct error *err) MUST_USE;
void bucket_index_close(struct bucket_index *x);

/* Find a version by its number, or an object by its name. Both give NULL if there is none. */
const struct bucket_version *bucket_index_version(const struct bucket_index *x, uint64_t number);
const struct remote_entry *bucket_index_object(const struct bucket_index *x, const char *name);
bool bucket_index_is_withdrawn(const struct bucket_index *x, uint64_t number);

#endif
