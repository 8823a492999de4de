/* Lists, checks and reads a folder of vectors (data/raw/listing/vector_files.h). */
#ifndef MTPS_CLI_JOB_VECTORS_TABLE_FOLDER_H
#define MTPS_CLI_JOB_VECTORS_TABLE_FOLDER_H

#include "cli/job/vectors/table_file.h"

/* The file that a folder has while a dump gives its finished files their names. */
#define TABLE_FOLDER_UNFINISHED ".unfinished-dump"

/* The files of a folder of vectors. A zeroed struct is empty. Close it also after a failure. */
struct table_folder {
    struct table_file *files; /* [n] */
    size_t n, capacity;
    struct table_file foreign; /* the first file in another program's format, such as .npy; or else zeroed */
    struct keyed_rows *rows;   /* [n_rows] each table's rows, once they are read */
    size_t n_rows;
    struct arena arena;
};

/* Whether the path has files of tables, and is neither a run nor a checkpoint. */
bool table_folder_is(const char *path);
/* Lists the files of the embedding tables in a folder. ST_NOINPUT if there is none, and ST_DATA if a table has two
 * files, if all files are in other programs' formats, or if a dump has replaced only some of them. */
enum status table_folder_list(const char *path, struct table_folder *out, struct error *err) MUST_USE;
/* Gives ST_DATA for a file in another program's format. */
enum status table_folder_refuse_format(const char *path, struct error *err) MUST_USE;
/* Adds a file as the vectors of the table file.table, whatever the file is called. That name and the path are
 * borrowed. */
enum status table_folder_add(struct table_folder *f, struct table_file file, struct error *err) MUST_USE;
/* The file of a table, or NULL. */
const struct table_file *table_folder_find(const struct table_folder *f, const char *table);
/* Reads all files, with the ids as this model reads them. `schema` may be NULL. A file whose dim is unknown, because
 * it has no rows, is left out. */
enum status table_folder_read(struct table_folder *f, const struct schema *schema, struct error *err) MUST_USE;
void table_folder_close(struct table_folder *f);

/* table_folder_digest() identifies the folder's contents by a hash of the tables' names and of samples of their
 * files. This is the size of its text. */
enum { TABLE_FOLDER_DIGEST = 17 };
void table_folder_digest(const struct table_folder *f, char out[TABLE_FOLDER_DIGEST]);

/* Appends the path of a table's file without its ending. */
void table_folder_put_stem(const char *folder, const char *table, struct buffer *out);

#endif
