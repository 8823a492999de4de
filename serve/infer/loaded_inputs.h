/* The inputs that a request gives to an open model, and how the columns that its features read are filled: by such
 * an input, by a side table of the bundle, or by a counter whose states it has (loaded_history.h). Each column of a
 * side table's key is an input or a column of an earlier side table. The arrays are in the model's arena.
 *
 * A column that the bundle fills is an *optional input*: a request may send a value for it, which overrides the
 * bundle's. A request's row has the inputs first. A *wide* row also has the optional inputs, after them. The columns
 * that only a request's events have come last. */
#ifndef MTPS_SERVE_INFER_LOADED_INPUTS_H
#define MTPS_SERVE_INFER_LOADED_INPUTS_H

#include "common/config/settings.h"
#include "data/feature/column_kinds.h"
#include "data/feature/field.h"
#include "data/feature/values/side_table.h"
#include "serve/infer/include/mtps.h"

/* A raw column as the schema reads it, and the input or side table that fills it. */
struct loaded_column {
    size_t input;           /* the request's input that fills the column; SIZE_MAX if a side table or counter does */
    size_t sent;            /* the column's index in a request's row; SIZE_MAX: it is not read */
    struct mtps_input form; /* the type of input that a request should send for the column */
    const struct loaded_counter *counter; /* the counter that fills it, or NULL */
    struct loaded_join *join;             /* the side table that fills it, or NULL */
    const char *side;                     /* the name of the side table's column */
    size_t cell;                          /* that column's index in a row of the side table */
    struct field_form read;               /* how a request's value is converted for the features */
    /* How the column is read, for refusing a sent text that is an ambiguous number, such as 2.375 (decimals or
     * thousands). It is zeroed, so that nothing is refused, if the texts come from a reader of files, which has
     * settled their decimal sign. */
    struct column_kind doubted;
    bool trim;
    bool trims_sent;   /* trim blanks from texts that requests send, though not from stored ones (`trim`) */
    bool list;         /* the model read the column in the `slot` file format, where each cell is a list */
    bool is_counted;   /* a counter fills the column, so even values sent for it are read as plain numbers */
    bool vector;       /* the column is read only as a vector of numbers */
    bool is_only_sent; /* an optional input that the bundle does not fill (sent_vectors.h) */
};

/* A side table. One without cells is not inside the bundle, so requests carry its columns. */
struct loaded_join {
    size_t index;              /* the side table's index in data.joins */
    size_t n_keys;             /* the number of its key's columns */
    int owners[JOIN_MAX_KEYS]; /* where each key column comes from: -1 the main rows, or an earlier join's index */
    bool used;
    struct side_table table;
    const char **names;         /* [table.n_cells] the names of the table's columns */
    struct loaded_column *keys; /* [n_keys] the key's columns; they have no names until the table is used */
    /* [n_chain] The side tables that must be looked up to get a row of this one: this table itself, each table that
     * supplies a column of its key, and so on. It is set only if the model reads this table. */
    const struct loaded_join **chain;
    size_t n_chain;
};

struct loaded_inputs {
    /* Caches the results of loaded_unwraps() for each input: 1 if a list of one value stands for that value, -1 if
     * not, and 0 until it is known. Any thread may fill it. */
    _Atomic signed char *unwraps;
    struct mtps_input *v; /* [n_places] the inputs, in the order of a request's values */
    size_t n, n_wide;     /* the number of inputs, without and with the optional ones */
    size_t n_places;
    size_t first_time;             /* inputs [first_time, n) feed no feature, and only give the row's time */
    bool *is_left_out;             /* [n] the export has left out the input's side table or counter states */
    struct loaded_column *columns; /* [columns of the schema] */
    size_t *vector_of;         /* [n_features] the column that may replace the feature's embedding row, or SIZE_MAX */
    struct loaded_join *joins; /* [data.n_joins] the side tables; NULL: requests carry their columns */
};

/* `columns` has a flag for each column of the schema, and both functions set further flags. loaded_choose_groups()
 * flags the columns by which the flagged counters are grouped (their `of`). loaded_choose_clocks() flags the columns
 * that give a row's times. */
struct mtps_model;
void loaded_choose_groups(const struct mtps_model *m, bool *columns);
void loaded_choose_clocks(const struct mtps_model *m, bool *columns);
/* Finds which inputs of a request are needed to compute the schema's columns that are flagged in `columns`. It sets
 * is_read[i] if input i supplies such a column, or the key of a side table from which one comes. */
void loaded_find_places(const struct mtps_model *m, const bool *columns, bool *is_read);

/* Where the values of one input come from, if the rows are read from files. */
struct loaded_origin {
    const struct source_cfg *source; /* the data source, such as data.eval, that the values were read from; or NULL */
    bool is_counted;                 /* the input is a counter, whose values were computed from the files */
};
/* For scoring rows from files: makes the model parse each of the first n inputs with the settings of the data source
 * that origins[i] names, as a training run would. Without this call, the settings of the model's training files
 * apply. No thread may be scoring. */
enum status loaded_read_files(struct mtps_model *m, const struct loaded_origin *origins, size_t n,
                              struct error *err) MUST_USE;
/* Tells the model that its input texts will come from a file reader, which has already settled whether the decimal
 * sign is a point or a comma. A text such as 2.375 is then no longer refused as ambiguous. loaded_read_files() does
 * this too. No thread may be scoring. */
void loaded_trust_spelling(struct mtps_model *m);
/* Replaces the model's missing-value markers (`missing`), for its training files and its side tables, by those in
 * `data`. They apply to the cells of the bundle's side tables, and to the elements of lists of numbers. No thread
 * may be scoring. */
enum status loaded_set_missing(struct mtps_model *m, const struct data_cfg *data, struct error *err) MUST_USE;

/* Whether the input with the index `place` takes a list of at most one value as that single value, such as [12.7]
 * for 12.7. */
bool loaded_unwraps(const struct mtps_model *m, size_t place);

#endif
