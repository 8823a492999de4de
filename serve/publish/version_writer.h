/* Writes the versions of a running job's model into a folder (docs/spec/bundle-format.md). A version is a small file
 * with the dense parameters and a list of *parts*. These are shared files with the embedding rows and side tables.
 * Each version adds only the embedding rows and counter states that have changed, either as one part or as one from
 * each server (row_slice.h). With publish.project, a version is instead one file that holds everything.
 *
 * For each version call version_writer_describe(), version_writer_prepare(), version_writer_take_catalogue(),
 * version_writer_list_counters() and version_writer_write(), in this order and from one thread at a time. */
#ifndef MTPS_SERVE_PUBLISH_VERSION_WRITER_H
#define MTPS_SERVE_PUBLISH_VERSION_WRITER_H

#include "common/store/ckpt/ckpt_erasure.h"
#include "serve/publish/row_slice.h"
#include "serve/publish/served.h"
#include "serve/publish/side_parts.h"

struct version_writer;
/* Opens a writer of versions into the folder or address `place`. `build`, the id of this program, is borrowed. */
enum status version_writer_open(struct job_place place, const char *build, struct version_writer **out,
                                struct error *err) MUST_USE;
void version_writer_close(struct version_writer *w);
/* The highest version in the folder, whoever wrote it; 0: none. Any thread. */
uint64_t version_writer_newest(const struct version_writer *w);
/* What the folder serves now. It is read again only if its number has changed. */
const struct served_version *version_writer_served(struct version_writer *w);

/* Copies the model's configuration and the columns of its training data into the writer. If they differ from those
 * of the last version, the next version cannot be written as just the rows that were updated since. */
enum status version_writer_describe(struct version_writer *w, const struct settings *settings,
                                    const struct raw_columns *columns, struct error *err) MUST_USE;
/* Returns ST_USAGE if publish.project is set, but this model's embedding rows cannot be premultiplied by its first
 * layer. Call version_writer_describe() first. */
enum status version_writer_check(const struct version_writer *w, const struct model *model, struct error *err) MUST_USE;
/* Fails as version_writer_describe() and version_writer_check() would, without a writer or a folder. */
enum status version_writer_try(const struct settings *settings, const struct raw_columns *columns,
                               const struct model *model, struct error *err) MUST_USE;

/* Which embedding rows and counter states are written for a new version. It shares the others with earlier versions. */
enum version_rows {
    VERSION_ROWS_CHANGED,   /* those changed since the last version of this writer */
    VERSION_ROWS_DIFFERENT, /* those that differ from the published files, version_writer_chain() */
    VERSION_ROWS_ALL        /* all of them, so the version shares none with earlier ones */
};
/* Copies the ids that have been erased from the model. It comes before version_writer_prepare(). */
enum status version_writer_take_erased(struct version_writer *w, const struct erased_ids *ids,
                                       struct error *err) MUST_USE;
/* Writes the side tables of the next version. *needs then says which embedding rows the caller must supply at least.
 * A writer that has published nothing yet builds on the files of the served version, if that has the same tables and
 * counters.
 *
 * `erasures` is a number that identifies the set of ids erased from the model so far. It is below 2^63, or
 * ERASURES_UNNAMED. Two versions share files only if they have the same number. */
enum status version_writer_prepare(struct version_writer *w, const struct side_source *sides, uint64_t erasures,
                                   enum version_rows *needs, struct error *err) MUST_USE;
/* Returns the published parts with embedding rows, on which the next version builds. They are valid until it is
 * written. */
struct row_chain version_writer_chain(const struct version_writer *w);
/* Whether each of n_servers parameter servers should write its own embedding rows into a part, for a version with
 * counts[n_tables] rows. */
bool version_writer_wants_slices(const struct version_writer *w, enum version_rows rows, const uint64_t *counts,
                                 size_t n_servers);
/* Copies the catalogue of a retrieval task for the next version. NULL: there is none. */
enum status version_writer_take_catalogue(struct version_writer *w, const struct catalogue *catalogue,
                                          struct error *err) MUST_USE;
/* Where the states of counters come from. */
struct counter_source {
    struct followed_counts *counts;     /* the counters of a followed job, or NULL */
    const struct data_cfg *data;        /* without `counts`, the counters are computed from these files */
    struct histories *histories;        /* the states of list counters without a time, such as a log's seen items */
    const struct packing_team *packers; /* the workers that help to encode the counters' states, or NULL */
};
/* With publish.with_counters, copies the counter states for the next version: all of them or only the changed ones,
 * as `rows` says. Changes count since the last call. Close *out also after a failure. */
enum status version_writer_list_counters(const struct version_writer *w, struct counter_source source,
                                         enum version_rows rows, struct state_lists *out, struct error *err) MUST_USE;
/* Gives the merged parts that background compaction has finished their final file names. Call it between versions. */
void version_writer_tidy(struct version_writer *w);
/* Tells the writer that a list of changed embedding rows or counter states was collected, but never written. The
 * next list will lack those changes, so the next version cannot be written from that list alone. */
void version_writer_forget_rows(struct version_writer *w);

struct version_contents {
    uint64_t number, step;
    char job[SERVED_JOB];
    char run[SERVED_JOB]; /* the id of the run, for the model card */
    bool is_tried_again;  /* the caller retries a failure, so do not wait long for object storage */
    bool is_staged;       /* the version is written whole, but waits for version_writer_commit() */
    const bool *withheld; /* [n_tasks] marks the tasks to hide from clients; NULL: none */
    /* If this is set, the bundle is written only to compare the model with the served version, and gets no version
     * number. */
    const struct served_comparison *comparison;
    struct dense_arrays dense;
    bool has_all;           /* the embedding rows are complete, and not only the changed ones */
    const uint64_t *counts; /* [n_tables] how many embedding rows the callback `feed` supplies */
    row_feed *feed;
    void *arg;
    /* The temporary folder into which the parameter servers have written their embedding rows themselves, one file
     * each. Any other embedding rows come from the callback `feed`. */
    const char *slice_folder;
    const struct chain_part *slices; /* [n_slices] the servers' files in slice_folder */
    size_t n_slices;
    size_t n_servers;             /* the parameter servers that could write their own parts */
    struct state_lists *counters; /* the counters' states; complete if has_all is set */
};
/* Writes a version. *bytes gets the size of its own files, and of the parts that the previous version lacks. After a
 * failure the folder has no new version, and the next version will include this one's changes. */
enum status version_writer_write(struct version_writer *w, const struct version_contents *v, uint64_t *bytes,
                                 struct error *err) MUST_USE;

/* A version that a scorer can open, but that no server sees yet. Closing the writer discards it. */
struct staged_version {
    char folder[PATH_MAX];
    const char *served; /* the local folder in which the version now served lies, if any */
    struct served_version version;
};
const struct staged_version *version_writer_staged(const struct version_writer *w);
/* Removes the version that was written but not yet published, so that the next one builds on the served one. */
void version_writer_discard(struct version_writer *w);
/* Publishes the version that was written with is_staged. */
enum status version_writer_commit(struct version_writer *w, struct error *err) MUST_USE;

#endif
