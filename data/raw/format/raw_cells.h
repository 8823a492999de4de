/* The requested columns of a row in the formats whose values carry their names: Parquet, JSON
 * Lines, slot text and the sparse formats. A name may be requested several times, with
 * different markers of missing values. */
#ifndef MTPS_DATA_RAW_FORMAT_RAW_CELLS_H
#define MTPS_DATA_RAW_FORMAT_RAW_CELLS_H

#include "common/base/mem.h"
#include "data/raw/raw_reader.h"

enum { RAW_NO_COLUMN = UINT32_MAX }; /* in raw_cells.next: no further column has this name */

/* How the features read a column, as flags. */
enum raw_readers {
    READ_KNOWN = 1,
    READ_AS_IDS = 2,       /* a feature reads the column as one id or several */
    READ_AS_SINGLE = 4,    /* read by a feature that names the column and takes one id, never as a list */
    READ_AS_FLAT_LIST = 8, /* a feature reads the column as a list, and none with weights */
    READ_UNWRAPPED = 16    /* a list of at most one value, such as [12.7], is read as that value */
};

struct raw_cells {
    struct arena arena; /* owns the arrays */
    struct raw_wanted want;
    struct raw_names names;   /* the distinct wanted names */
    uint32_t *first;          /* [n] for each distinct name, the first requested column that has it */
    uint32_t *next;           /* [n] for each column, the next one of the same name */
    struct text *texts;       /* [n] the text of each requested column in the current row */
    struct raw_field *fields; /* [n] the value of each requested column in the current row */
    size_t *offset;           /* [n] each value's byte offset in the row's raw text, for error messages */
    uint8_t *readers;         /* [names.n] caches raw_cells_readers() for each name; 0: not computed yet */
    /* The members from here on are for formats whose values have types, such as Parquet and JSON Lines.
     * raw_cells_init_typed() sets them up. */
    struct field_form *forms; /* [n] how each requested column is read */
    struct field_room *rooms; /* [n] the memory of each requested column's value */
    struct arena row;         /* the memory of the current row's data */
    const void *chunk;        /* the first memory block of `row`, to notice when that arena has outgrown it */
    bool no_memory;
};

/* Prepares the cells of the wanted columns. Call raw_cells_close() even if this fails. */
enum status raw_cells_init(struct raw_cells *c, const struct raw_wanted *want, struct error *err) MUST_USE;
/* raw_cells_init() for a format with typed values. */
enum status raw_cells_init_typed(struct raw_cells *c, const struct raw_wanted *want, struct error *err) MUST_USE;
void raw_cells_close(struct raw_cells *c);

/* Starts a row in which all columns are missing. */
void raw_cells_clear(struct raw_cells *c);
/* Sets *index to the index of a column name in c->names, or to SIZE_MAX if that column was not requested. If the
 * caller collects all names that occur in the data (c->want.collect), the name is added there in either case. */
enum status raw_cells_find(struct raw_cells *c, struct text name, size_t *index, struct error *err) MUST_USE;
/* Sets every requested column with this name, unless the value means missing for it.
 * The value's bytes must last for the row, and may be changed in place. */
void raw_cells_put(struct raw_cells *c, size_t index, struct text value, size_t offset);
/* Begins a new row, after which the typed values of earlier rows must not be used. To save time, their arena c->row
 * is not freed for every row, but only when it has grown beyond its first block of memory. */
static inline void raw_cells_next_row(struct raw_cells *c)
{
    if (c->chunk && c->chunk != c->row.head) arena_close(&c->row);
    c->chunk = c->row.head;
}
/* Stores a typed value, such as a number or a list, in each requested column with the name c->names[index]. The
 * value's text and list items are not copied, and must stay valid until the next row. */
void raw_cells_put_datum(struct raw_cells *c, size_t index, const struct datum *d, size_t offset);
/* Adapts a typed value to the features that read its column: a list of one value, such as [12.7], becomes that value
 * if they need it so. Returns an error message if the features cannot read the value, and otherwise NULL. */
const char *raw_cells_fit(struct raw_cells *c, size_t index, struct datum *d);
#define RAW_NOT_SINGLE "got a list, but a feature takes a single value: set its `split`"
#define RAW_NOT_FLAT "expected a list of single values: flatten it, or set weight_split for ids with weights"
/* ST_NOMEM if memory was short for a typed value. */
enum status raw_cells_status(const struct raw_cells *c, struct error *err) MUST_USE;

/* The first feature that reads the column as a list, or NULL. */
const struct feature_cfg *raw_cells_list_feature(const struct source_cfg *source, const char *column);
/* Returns how the features read the column with this index in `names`, as enum raw_readers flags. These only affect
 * values with data.typed_values; without it, only READ_KNOWN is set. */
unsigned raw_cells_readers(struct raw_cells *c, size_t index);

#endif
