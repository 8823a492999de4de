/* Preparing, inside data/: raw rows -> rows by column in a spool, with provisional codes
 * -> prepared file with final codes.
 *
 *   prepare.c        cache: key, looking up, checking, giving out
 *   prepare_aux.c    which columns are kept for selections
 *   prepare_read.c   first pass: pieces of the raw files -> spool, by all threads
 *   share*.c         the same by several workers (share.h)
 *   prepare_part.c   what one owner (main rows or a join) decides of a row
 *   prepare_rows.c   the rows of a piece, by column
 *   prepare_code.c   dictionaries: keys and texts to codes, in the order of the rows
 *   prepare_filled.c counts of rows with a value
 *   prepare_skipped.c rows that were left out
 *   prepare_taken.c  earlier prepared files that have some of the rows
 *   prepare_taken_rows.c  taking these instead of reading their text
 *   prepare_files.c  what the file tells of each raw file, so that a later one can
 *   prepare_write.c  second pass: the prepared file
 *   prepare_final.c  its rows: from the spool, with final codes; statistics count them (fit_feed.h)
 *
 * Raw text is read once. A table or one_hot with more keys than data.dictionary_limit, or a column with
 * too many texts to keep, changes its form between two pieces: `changed` tells from which piece
 * on it has the new one, and the second pass gives all rows the last form. */
#ifndef MTPS_DATA_PREPARED_WRITE_PREPARE_H
#define MTPS_DATA_PREPARED_WRITE_PREPARE_H

#include <pthread.h>
#include <stdatomic.h>

#include "common/base/mem.h"
#include "common/base/threads.h"
#include "data/feature/feature.h"
#include "data/prepared/dataset.h"
#include "data/prepared/file/dataset_block.h"
#include "data/prepared/file/dataset_keys.h"
#include "data/prepared/fit/fit_feed.h"
#include "data/prepared/write/parcel.h"
#include "data/prepared/write/prepare_spool.h"
#include "data/prepared/write/spill.h"
#include "data/prepared/write/turns.h"
#include "data/prepared/write/visits.h"
#include "data/raw/raw_chunks.h"

/* Files of an older version are made again. The key names the data in checkpoints, which are
 * resumed with the same: it stays as it is. */
enum { PREPARED_VERSION = 2, PREPARED_KEY = 1 };

/* ---- columns kept for selections ---- */

/* TEXT: numbered texts. NUMBER: doubles, when there are too many texts. DROPPED: not even
 * these; only of columns that no selection needs yet. */
enum aux_kind { AUX_TEXT, AUX_NUMBER, AUX_DROPPED };

struct aux_column {
    const char *name;
    bool as_number; /* some selection reads it as number: other texts are bad rows ... */
    bool strict;    /* ... also yes, no and times */
    bool as_text;   /* some selection or --keep reads its text */
    /* of one preparation */
    int owner;    /* -1 main rows, else the join */
    size_t field; /* among the columns asked for */
    _Atomic enum aux_kind kind;
    bool all_numbers;
    struct text_set texts;
    struct text_spill pages; /* earlier texts, of a column that must keep them (aux_page) */
    _Atomic uint64_t changed; /* first piece with numbers, not codes; UINT64_MAX: none yet */
    double *numbers;  /* of the codes in pieces before that; [n_numbers] */
    size_t n_numbers;
};
struct aux {
    struct aux_column *v;
    size_t n, max;
    struct arena arena;
    bool for_training; /* the files are those of data.train, whose selections are covered */
};

/* Columns that the source's selections need (and `keep`), then those worth
 * keeping: plain columns of ids and of labels. */
enum status aux_collect(const struct schema *s, const struct source_cfg *source,
                        const struct prepare_options *opt, struct aux *out,
                        struct error *err) MUST_USE;
void aux_close(struct aux *a);
/* Is column `name` of a file, of this kind, enough for need? */
bool aux_covers(const struct aux_column *need, enum aux_kind kind, bool all_numbers);

/* A column whose texts are needed keeps them, in pages of so many: when its dictionary is full an
 * empty one begins, and codes count on. Rows in their order need one page at a time. SIZE_MAX: the
 * column has no pages. */
size_t aux_page(const struct aux_column *a, const struct schema *s);
/* Moves its texts to its pages. */
enum status aux_spill(struct aux_column *a, const char *dir, struct error *err) MUST_USE;

struct filled;
struct earlier;

struct prep;
/* A number that a double holds with all its digits: a column of such can be kept as numbers. */
bool aux_number(const struct prep *p, struct text t, double *out);

/* ---- rows of a piece, by column ---- */

/* Keys of an id or one_hot feature on the rows that have one, then their codes. */
struct id_column {
    uint64_t *keys;  /* [n] */
    uint32_t *codes; /* [n] */
    float *weights;  /* [n] of items that have some; else NULL */
    size_t n, max;
};

/* A column kept for selections, of main rows. */
struct kept_rows {
    struct hashed_text *texts; /* [n rows]; point into the text of the piece, or to `copies` */
    double *numbers;           /* instead, when the column has numbers already; NaN missing */
    uint32_t *codes;
    size_t max;
    bool as_numbers, all_numbers;
};

struct prep_rows {
    struct block *fixed;   /* lengths, one_hot (0 or ONE_HOT_NONE), numbers, labels .. side */
    struct id_column *ids; /* [n_features] */
    struct kept_rows *kept; /* [aux.n] */
    size_t n_ids, n_kept;
    struct iovec *parts;
    struct arena copies; /* texts that are not in the piece as they are */
};

struct prep;
/* Columns whose values go to the file as they are read; one_hot: whether there is a key. */
struct block_shape rows_shape(const struct prep *p);
enum status rows_create(const struct prep *p, struct prep_rows *out,
                        struct error *err) MUST_USE;
void rows_close(struct prep_rows *r);
void rows_clear(struct prep_rows *r);
/* Room for one more row, and for n. */
enum status rows_reserve(struct prep_rows *r, struct error *err) MUST_USE;
enum status rows_reserve_all(struct prep_rows *r, size_t n, struct error *err) MUST_USE;
/* Room for n keys in all. */
enum status id_column_reserve(struct id_column *c, bool weighted, size_t n, struct error *err) MUST_USE;
/* weights: NULL, always or never. */
enum status id_column_add(struct id_column *c, const uint64_t *keys, const float *weights, size_t n,
                          struct error *err) MUST_USE;
/* To the spool, as record `piece`: the number of rows, then the fixed columns there are, then per feature its keys or codes
 * (none of numbers), then per feature the weights of its items (if they have some), then per kept column its codes or
 * numbers. */
enum status rows_spool(const struct prep_rows *r, const struct prep *p, uint64_t piece,
                       struct error *err) MUST_USE;
/* Keep the texts of the row of this piece that is being added. */
enum status rows_keep(struct prep_rows *r, const struct prep *p,
                      const struct raw_chunk *piece, const struct raw_field *fields,
                      struct error *err) MUST_USE;

/* ---- what one owner decides of a row ---- */

/* A join's part is worked out once per side row, by the first thread that needs it, and
 * remembered. */
enum part_state { PART_NEW, PART_READ, PART_BAD };
struct prep_part {
    int owner;   /* -1: main rows (and joins that are not remembered) */
    size_t rows; /* places: side rows and one for no match; 1 for main rows */
    size_t *single, n_single; /* features */
    size_t *multi, n_multi;
    size_t *level, n_level;
    size_t *number, n_number, width;
    size_t *aux, n_aux; /* columns of struct aux */
    /* [rows] */
    _Atomic uint8_t *state;
    uint64_t *ids;   /* [rows, n_single] keys */
    uint64_t **list; /* [rows, n_multi] keys, with the weights of weighted items behind them */
    uint32_t *length;
    uint64_t *levels; /* [rows, n_level] keys */
    bool *has_level;
    float *numbers; /* [rows, width] */
    char **why;     /* of bad ones */
    size_t *bad_column;
    /* memory of the lists: of one row, or of all side rows */
    uint64_t *values;
    size_t max_values;
    struct arena lists;
    pthread_mutex_t lock; /* of a join's: to work out a side row */
    /* columns kept for selections, of a join; set in the order of the main rows */
    bool *coded;
    uint32_t *aux_codes; /* [rows, n_aux]; TEXT_MISSING = missing */
};

/* Rows that cannot be read: how many accepted ones stand before each, and the texts of its
 * columns of struct aux [n, aux.n]. */
struct skipped {
    uint64_t *at;
    const char **texts;
    size_t n, max, max_texts;
    struct arena arena;
};

/* One thread of the first pass. */
struct prep_thread {
    struct prep *p;
    struct raw *raw;
    struct bad_rows bad;    /* of the piece */
    struct skipped skipped; /* likewise */
    struct feature_scratch *scratch;
    struct feature_keys list;
    struct prep_part main; /* lists of features are those of parts[0] */
    struct raw_chunk piece;
    char *copy; /* the text as it was, when reading it again may be needed */
    size_t max_copy;
    struct prep_rows rows;
    struct buffer parcel; /* the same between two workers */
    struct filled *filled;
    uint64_t *max_length, *n_values; /* [M] */
    struct block *taken; /* of an earlier file */
    const struct earlier *taken_from;
    uint64_t n_ignored;  /* values so far */
};

/* A dictionary: of a table or a one_hot feature. */
struct dictionary {
    struct key_set set;
    bool keyed;       /* too many keys: rows have these instead of codes ... */
    _Atomic uint64_t changed; /* ... from this piece on; UINT64_MAX: they have codes */
    size_t *features, n_features, max_features;
};

/* What a prepared file tells of one raw file. */
struct file_rows {
    uint64_t n, n_bad, n_ignored;
    size_t n_shown;
    char *shown[BAD_ROWS_SHOWN]; /* its first bad rows */
};

struct inputs;
struct share_file;
struct taken;
/* One preparation. */
struct prep {
    struct arena arena; /* owns the small arrays, and those of the parts */
    const struct schema *schema;
    const struct source_cfg *source;
    const struct prepare_options *opt;
    struct bad_rows *bad;
    struct aux aux;

    const char **columns; /* asked of raw_open() */
    const struct list_cfg **missing;
    size_t n_columns;
    struct raw *raw; /* holds the side tables */
    struct raw_chunks *pieces;
    struct inputs *inputs;   /* borrowed */
    struct taken *taken;     /* borrowed; NULL: all text is read */
    struct file_rows *files; /* [inputs->n_main] */
    uint64_t *ignored;       /* [n_ignored] hashes of names in slot text, sorted */
    size_t n_ignored;
    struct spool *spool;
    struct share_file *for_leader;  /* not NULL: rows go there, without codes, not to the spool */
    struct share_file *from_worker; /* not NULL: rows come from there, not from text */
    int file; /* the prepared one, while it is written; -1: cannot be opened twice */
    struct fit_feed *feed; /* gets the rows that are written to it, or NULL */
    struct turns *turns;   /* to be settled */
    struct visits *visits; /* to the dictionaries */
    struct threads *pool;
    struct prep_thread *threads; /* [n_threads] */
    size_t n_threads;

    struct prep_part *parts; /* [n_parts] main, then joins */
    size_t n_parts;
    struct dictionary *tables, *levels; /* [n_tables], [n_one_hot] */
    struct block_shape fixed;           /* of struct prep_rows */

    /* in the order of pieces */
    uint64_t rows;
    _Atomic uint64_t told_rows; /* the same, for others to look at */
    struct spill skipped_at; /* struct skipped of all pieces */
    struct text_spill skipped_texts;
    struct feature_scratch *scratch; /* its notes are those of all rows so far */
    struct raw_chunk rest; /* what the last piece has left for the next one */

    uint64_t *max_length, *n_values; /* [M] most on a row, and in all */
    struct filled *filled;
    uint64_t ignored_values, ignored_names;
    pthread_mutex_t telling;
    double told; /* when progress was told last */
};

/* The table of an id feature has no dictionary. */
static inline bool prep_is_keyed(const struct prep *p, size_t feature)
{
    return p->tables[p->schema->features[feature].table].keyed;
}

enum status parts_create(struct prep *p, struct error *err) MUST_USE;
void parts_close(struct prep *p);
/* The main part of a thread. */
enum status part_of_thread(struct prep_thread *t, struct error *err) MUST_USE;
void part_of_thread_close(struct prep_thread *t);
/* Work out place r of a part from the current row, unless that was done. A row that does not
 * fit: ST_DATA with the reason in err and the column in *column. */
enum status part_read(struct prep_thread *t, struct prep_part *part, size_t r,
                      const struct raw_field *fields, size_t *column,
                      struct error *err) MUST_USE;
/* Copy place r to the row that is being added. */
enum status part_put(struct prep_thread *t, const struct prep_part *part, size_t r,
                     struct error *err) MUST_USE;

/* ---- codes ---- */

/* The dictionary of a feature; NULL: it is a number. */
struct dictionary *dictionary_of(const struct prep *p, size_t feature);
enum status dictionaries_create(struct prep *p, struct error *err) MUST_USE;
void dictionaries_close(struct prep *p);
/* How many places pieces visit for their codes. */
size_t dictionaries_places(const struct prep *p);
/* A visit of place i: gives the rows of a struct prep_thread some of their codes. */
enum status dictionaries_code(void *thread, size_t i, struct error *err) MUST_USE;

/* n rows were left out behind `rows` accepted ones; row: what could be read of one, or NULL. */
enum status skipped_add(struct skipped *s, const struct prep *p, uint64_t rows, uint64_t n,
                        const struct raw_row *row, struct error *err) MUST_USE;
/* Those of the piece that follows p->rows accepted ones. */
enum status skipped_join(struct prep *p, const struct skipped *piece, struct error *err) MUST_USE;
enum status skipped_write(struct prep *p, struct h5 *h5, struct error *err) MUST_USE;
void skipped_close(struct skipped *s);

/* Rows on which features have a value and joins a side row. */
enum status filled_create(const struct prep *p, struct filled **out, struct error *err) MUST_USE;
void filled_destroy(struct filled *f);
void filled_add(struct filled *f, const struct prep_rows *rows);
void filled_join(struct filled *f, const struct filled *other);
enum status filled_write(const struct filled *f, struct h5 *h5, struct error *err) MUST_USE;

/* ---- raw files one by one ---- */

/* Which of them are read, and which are hashed meanwhile. Before the first piece. */
enum status files_begin(struct prep *p, struct error *err) MUST_USE;
void files_close(struct prep *p);
/* A piece was read; in the order of pieces. */
enum status files_count(struct prep_thread *t, struct error *err) MUST_USE;
/* All were read. */
enum status files_end(struct prep *p, struct error *err) MUST_USE;
enum status files_write(const struct prep *p, struct h5 *h5, struct error *err) MUST_USE;

/* The rows of a piece that stands for text (raw_chunks.h). */
enum status taken_read(struct prep_thread *t, struct error *err) MUST_USE;

/* Its rows that were left out, as skipped_join(). */
enum status taken_skipped(struct prep_thread *t, struct error *err) MUST_USE;
/* A kept column with pages comes with the earlier file's codes. In the order of pieces: gives rows
 * [first, *end), as many as are on one page, their texts, which are valid until the next call. */
bool taken_has_pages(const struct prep_thread *t, size_t column);
enum status taken_page(struct prep_thread *t, size_t column, size_t first, size_t *end,
                       struct error *err) MUST_USE;

/* ---- both passes ---- */

enum status prepare_read(struct prep *p, struct error *err) MUST_USE;
/* Its steps: open everything; all threads work until no piece is left; add up their counts. */
enum status prepare_begin(struct prep *p, struct error *err) MUST_USE;
enum status prepare_pieces(struct prep *p, struct error *err) MUST_USE;
enum status prepare_add_up(struct prep *p, struct error *err) MUST_USE;
enum status prepare_write(struct prep *p, const char *path, const char *base,
                          struct error *err) MUST_USE;
void prepare_close(struct prep *p);

/* Provisional codes -> final ones. */
struct ranks {
    uint32_t **table, **level; /* [n_tables], [n_one_hot]; NULL entries: no dictionary */
};
/* The rows of the prepared file, by all threads. */
enum status prepare_final(struct prep *p, struct h5 *h5, const struct ranks *r,
                          struct error *err) MUST_USE;
/* Ask whether to stop (ST_STOPPED), and tell about progress when the last time, in
 * *told (0: never yet), is long enough ago. */
enum status prepare_tell(const struct prepare_options *opt, double *told, uint64_t done,
                         uint64_t total, uint64_t rows, const char *phase,
                         struct error *err) MUST_USE;

#endif
