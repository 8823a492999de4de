/* Reads and writes the two JSON files that describe a mirror (docs/spec/storage-rules.md). An *index*, in object
 * storage, lists the run's files at one moment. The *marker*, mirror.json in the run directory, names the index
 * whose files that directory has. */
#ifndef MTPS_STORE_MIRROR_INDEX_H
#define MTPS_STORE_MIRROR_INDEX_H

#include "common/store/codec.h"
#include "common/store/mirror/files.h"
#include "common/store/mirror/generation.h"

#define INDEX_FOLDER "index"
#define OBJECT_FOLDER "files"

/* The name of one of a mirror's indexes, which list its files: GENERATION-NUMBER.json. Such names sort by age, and
 * "" is none. */
struct index_name {
    char text[GENERATION_LENGTH + 32];
};
struct index_name index_name(struct generation g, uint64_t number);

struct mirror_index {
    uint64_t version;
    const char *checksum;      /* the checksum of the index's text; NULL in the indexes of older releases */
    const char *run;           /* a random id of the run, which stays the same across restarts */
    const char *config;        /* the configuration of the job that wrote the index */
    struct mirror_files files; /* the run's files, sorted; all are in the store */
    bool unfinished;           /* the newest checkpoint is from before the run's last requested step */
};

/* Whether this is the empty index that --fresh leaves after moving the run away (retire.h). Any job may then begin a
 * new run at this address. */
static inline bool index_is_vacant(const struct mirror_index *index)
{
    return !*index->config && !index->files.n;
}

/* The text of an index, whose version and checksum are filled in. */
enum status index_print(struct mirror_index index, struct buffer *out, struct error *err) MUST_USE;
/* Parses an index into one block (mem_free). ST_DATA if the text is damaged, or a file lies outside the mirrored
 * folders. */
enum status index_parse(struct text json, struct mirror_index **out, struct error *err) MUST_USE;
/* Reads the newest index of the mirror at this address. *out is NULL if there is none. */
enum status index_read(const char *address, struct index_name *name, struct mirror_index **out,
                       struct error *err) MUST_USE;

struct mirror_marker {
    const char *address, *run;
    const char *generation; /* the id under which this run directory last claimed the mirror (generation.h) */
    const char *index;      /* names an index of the mirror whose files are all in the run directory */
    bool restoring;         /* the run directory has fetched only a part of the mirror so far */
};

/* Reads a run directory's mirror.json into one block (mem_free). *out is NULL if it has none. */
enum status marker_read(const char *run_dir, struct mirror_marker **out, struct error *err) MUST_USE;
enum status marker_write(const char *run_dir, const struct mirror_marker *marker, struct error *err) MUST_USE;

#endif
