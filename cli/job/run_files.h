/* Compares the data files that a run's sources list now with what one of its checkpoints records: the sizes and
 * sampled contents of the training files (data/prepared/learnt/record.h), and their paths if it has them. That only
 * suggests which files are new or moved; the checkpoint's digest of the data must confirm it. */
#ifndef MTPS_CLI_JOB_RUN_FILES_H
#define MTPS_CLI_JOB_RUN_FILES_H

#include "common/base/containers/buffer.h"
#include "data/prepared/learnt/file_classes.h"
#include "data/raw/listing/former_paths.h"

/* Whether a data file is among those that the checkpoint records as read. */
enum file_origin { FILE_IN_DOUBT, FILE_OF_RUN, FILE_UNRECORDED };

struct run_file {
    const char *path;
    const struct source_cfg *source;
    struct source_guard state;
    size_t n_behind; /* the files that follow this one in its source */
    enum file_origin origin;
    /* Whether the file may have arrived after the run began. That is so if a folder or a wildcard has matched it,
     * and the checkpoint's configuration has the same pattern, perhaps under another directory. It is false for a
     * file that the configuration names literally. */
    bool may_be_new;
    bool is_left_out; /* the caller's mark for a file to leave out */
};

struct run_files {
    struct run_file *v; /* [n] the n_train training files, then those of data.valid and data.joins */
    size_t n, n_train, capacity;
    bool has_same_training_patterns;
    bool lacks_file;    /* a training file that the checkpoint records is gone or has changed */
    int64_t written_ns; /* when the checkpoint was written */
    const struct settings *now;
    struct settings *then;
    struct former_paths former;
    struct learnt *record;
    struct arena arena;
};

/* Lists the run's present files, and compares them with the checkpoint. A source that cannot be listed has no files
 * here. `now` is borrowed. Close the result also after a failure. */
enum status run_files_open(const struct settings *now, struct ckpt *ckpt, struct run_files *out,
                           struct error *err) MUST_USE;
void run_files_close(struct run_files *f);

/* Maps the present data files to their former paths by position: the i-th file that is not marked is_left_out gets
 * the i-th path that the checkpoint stores. `out` borrows those paths, and stays empty if the checkpoint stores
 * none. */
enum status run_files_pair_with_stored(const struct run_files *f, struct ckpt *ckpt, struct former_paths *out,
                                       struct error *err) MUST_USE;

/* Whether a file that the checkpoint records is gone, or has other sampled contents. Unlike lacks_file, it always
 * reads the samples. */
bool run_files_lack_recorded(const struct run_files *f);

/* Whether the training files are exactly those that the checkpoint records, by their sizes and sampled contents. */
enum status run_files_match_record(struct run_files *f, bool *out, struct error *err) MUST_USE;

/* Gives the rows that the run has parsed of its training files, or 0 if the checkpoint does not record them. */
enum status run_files_recorded_rows(struct ckpt *ckpt, uint64_t *out, struct error *err) MUST_USE;

/* Gives ST_MISMATCH if a moved file is now in another partition folder, such as day=2, and the settings read that
 * folder's column. */
enum status run_files_check_partitions(const struct run_files *f, struct error *err) MUST_USE;

/* Appends the files marked is_left_out to a list in the format of left_out.h, so that all sources skip them. That
 * includes data.eval, if it still has the checkpoint's patterns, since it may read the same folder. */
void run_files_list_left_out(const struct run_files *f, struct buffer *list);

/* Each of the next two functions appends a clause for a message, and returns the data source of the first file that
 * it names, or NULL if there is none. run_files_name_left_out() names the files marked is_left_out.
 * run_files_explain() says how the present files differ from the run's, as far as that can be told. */
const struct source_cfg *run_files_name_left_out(const struct run_files *f, struct buffer *out);
const struct source_cfg *run_files_explain(const struct run_files *f, struct buffer *out);

#endif
