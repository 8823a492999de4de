/* An open prepared file: head, dictionaries, kept columns, rows by block. Checked
 * when it is opened; read-only, any thread may read blocks. */
#ifndef MTPS_DATA_PREPARED_FILE_PREPARE_FILE_H
#define MTPS_DATA_PREPARED_FILE_PREPARE_FILE_H

#include "common/base/mem.h"
#include "data/prepared/write/prepare.h"

struct kept_column {
    const char *name;
    int owner;
    enum aux_kind kind;
    bool all_numbers;
    size_t at; /* among the owner's columns of its kind */
    size_t page; /* aux_page(); SIZE_MAX: all its texts are one page */
};

struct prepared {
    struct arena arena; /* owns the arrays that are not read from the file */
    char *path;
    struct h5 *h5;
    bool borrowed; /* h5 is its writer's */
    const struct schema *schema;
    uint64_t rows, n_blocks, ignored_values, ignored_names;
    char *key;       /* hex */
    bool *keyed;     /* [n_tables] */
    uint64_t **keys; /* [n_tables] dictionary or NULL */
    size_t *n_keys;
    uint64_t **levels; /* [n_one_hot] dictionary; NULL: keys are in id/keys, codes 0 or ONE_HOT_NONE */
    size_t *n_levels;
    uint64_t *max_length; /* [M] */
    struct h5_data *skipped; /* [n_skipped] accepted rows before each that was left out */
    const char **skipped_names; /* [n_skipped_names] */
    size_t n_skipped, n_skipped_names;
    uint64_t *filled, *joined; /* [n_features], [n_joins] rows with a value; NULL: not counted */
    size_t *place;        /* [n_features] of single ids and such one_hots: column in id/codes or id/keys */
    struct kept_column *kept;
    const char **kept_names;
    size_t n_kept;
    struct block_shape shape;
    struct block_file *rows_file;
};

enum status prepared_open(const char *path, const struct schema *s, struct prepared **out,
                          struct error *err) MUST_USE;
/* The same in two steps and without the dictionaries of tables, which statistics do not need.
 * writing: NULL, or the file while it lacks only its rows; it is closed before the second step. */
enum status prepared_open_head(struct h5 *writing, const char *path, const struct schema *s,
                               struct prepared **out, struct error *err) MUST_USE;
enum status prepared_open_rows(struct prepared *p, struct error *err) MUST_USE;
void prepared_close(struct prepared *p);
/* Block `index` of the rows. A file whose rows are damaged (seen only here: opening
 * reads the rest) is removed, so that the next run makes it again. */
enum status prepared_read(const struct prepared *p, uint64_t index, struct block *b,
                          struct error *err) MUST_USE;
/* Index of a kept column; SIZE_MAX = not there. */
size_t prepared_kept(const struct prepared *p, const char *name);

/* Key of one_hot k on row i of a block; false: it is missing. */
static inline bool prepared_level(const struct prepared *p, const struct block *b, size_t i, size_t k,
                                  uint64_t *key)
{
    const struct schema_plan *plan = p->schema->plan;
    uint32_t code = block_u32(b, COL_ONE_HOT)[i * plan->n_one_hot + k];
    if (p->levels[k] ? code >= p->n_levels[k] : code == ONE_HOT_NONE) return false;
    *key = p->levels[k] ? p->levels[k][code]
                        : block_u64(b, COL_KEYS)[i * p->shape.width[COL_KEYS] + p->place[plan->one_hot[k]]];
    return true;
}

/* Some of the rows that were left out. Zeroed: none; text_page_close() frees it. */
struct skipped_page {
    size_t first, n;
    uint64_t at[BLOCK_ROWS];
    struct text_page texts; /* [n, n_skipped_names] */
};
/* Makes the page hold the i-th of them. */
enum status prepared_skipped(const struct prepared *p, size_t i, struct skipped_page *page,
                             struct error *err) MUST_USE;

/* Codes of a join's kept columns [rows, n]; the last row is "no match". */
enum status prepared_side(const struct prepared *p, int owner, uint32_t **codes,
                          size_t *rows, size_t *n, struct error *err) MUST_USE;
/* Earlier versions counted the rest of a damaged compressed file as one bad row. ST_NOINPUT
 * when the ledger shows such a row: the file must not be used. */
enum status prepared_check_whole(const struct prepared *p, struct error *err) MUST_USE;
/* The ledger of bad rows into b (its limit stays). */
enum status prepared_ledger(const struct prepared *p, struct bad_rows *b,
                            struct error *err) MUST_USE;

#endif
