/* The record of what a model has learnt: rows of files, and the splits that selected them. A file
 * is known by its bytes (data/prepared/identity/log_file.h) or by its first rows, and its name is not
 * stored. Not thread-safe. */
#ifndef MTPS_DATA_PREPARED_LEARNT_RECORD_H
#define MTPS_DATA_PREPARED_LEARNT_RECORD_H

#include "common/store/records.h"
#include "data/prepared/dataset.h"

/* The array of a checkpoint, of type DTYPE_U8, that has the bytes of learnt_pack(). */
#define LEARNT_ARRAY "learnt"

/* Beyond this number, the oldest files are forgotten. */
enum { LEARNT_MOST_FILES = 20000 };
/* The end of the rows of a file that data.one_pass has read, which does not count them. */
#define LEARNT_UNCOUNTED UINT64_MAX

/* How a training has selected its rows. A text is "" if it is not given. */
struct learnt_split {
    const char *where, *valid_where, *valid_by;
    double valid_fraction;
    uint64_t seed;    /* of that fraction, or 0 */
    uint64_t command; /* a hash of the command that converts the files */
    uint64_t sides;   /* from learnt_hash_sides(); 0 in a followed job */
};

enum { LEARNT_COLUMNS = 3 };

struct learnt_file {
    /* As in struct log_file. `hash` is 0 for an object of which only the head was fetched. */
    uint64_t bytes, hash, head, text_bytes, text_hash;
    uint64_t columns[LEARNT_COLUMNS]; /* from first_rows_choose(), or zeros */
    uint64_t first_row, end_row;      /* among the file's accepted rows */
    /* The number of the file's row 0, on which a validation fraction depends. A followed job has no
     * such fraction, and stores the file's id here. */
    uint64_t number;
    uint32_t split;
    uint32_t is_whole; /* the file had no other rows */
};

struct learnt {
    struct learnt_split *splits; /* [n_splits], distinct */
    struct learnt_file *files;   /* [n_files], the oldest first */
    size_t n_splits, max_splits, n_files, max_files;
    size_t n_earlier;   /* so many of the first files are those of earlier runs */
    bool is_incomplete; /* the model has also learnt files that are not listed */
    bool has_repeated;  /* a pass had rows of an earlier run; this is not stored */
    struct arena texts;
};

enum status learnt_create(struct learnt **out, struct error *err) MUST_USE;
void learnt_destroy(struct learnt *l); /* NULL is fine */

void learnt_pack(const struct learnt *l, struct buffer *out);
/* Fills an empty record with copies. ST_NOINPUT if the bytes are damaged. */
enum status learnt_unpack(struct learnt *l, struct unpacker *u,
                          struct error *err) MUST_USE;

/* Makes all files those of earlier runs, and removes repeated entries. */
enum status learnt_hand_on(struct learnt *l, struct error *err) MUST_USE;
/* Leader. Adds the files of the training data, and reads a sample of each. */
enum status learnt_add_files(struct learnt *l, const struct dataset *train,
                             struct error *err) MUST_USE;
/* Adds the files of a pass of a followed log. */
enum status learnt_add_pass(struct learnt *l, const struct settings *s,
                            struct file_entries files, struct error *err) MUST_USE;

/* ---- for this folder ---- */

/* Files of this size with the same head have many rows in common. */
enum { LEARNT_HEAD_BYTES = 64 << 10 };

/* The texts are borrowed from the settings. */
struct learnt_split learnt_split_of(const struct settings *s,
                                    const struct source_cfg *source);
bool learnt_validate_alike(const struct learnt_split *a, const struct learnt_split *b);

/* Where a file's rows are in a data set. */
struct file_place {
    uint64_t number; /* of its first row */
    uint64_t n_rows; /* or LEARNT_UNCOUNTED */
};
/* Gives one for each file of the source (mem_free). */
enum status learnt_place_files(const struct dataset *d, struct file_place **out,
                               struct error *err) MUST_USE;

#endif
