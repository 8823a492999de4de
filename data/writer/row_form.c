#include "data/writer/row_form.h"

#include <string.h>
#include <strings.h>

struct ending {
    const char *text;
    int meaning;
};

static const struct ending compressions[] = {{".gz", ROWS_GZIP},   {".gzip", ROWS_GZIP}, {".zst", ROWS_ZSTD},
                                             {".zstd", ROWS_ZSTD}, {".xz", ROWS_XZ},     {".bz2", ROWS_BZIP2},
                                             {".lz4", ROWS_LZ4},   {NULL, ROWS_PLAIN}};

static const struct ending formats[] = {
    {".tsv", ROWS_TSV},         {".tab", ROWS_TSV},      {".jsonl", ROWS_JSONL}, {".ndjson", ROWS_JSONL},
    {".parquet", ROWS_PARQUET}, {".parq", ROWS_PARQUET}, {".pq", ROWS_PARQUET},  {NULL, ROWS_CSV}};

static const char *const unwritable[] = {
    ".json",   ".xlsx", ".xlsm",    ".xlsb",   ".xls",     ".ods",      ".orc",       ".avro",        ".feather",
    ".arrow",  ".ipc",  ".npy",     ".npz",    ".pkl",     ".pickle",   ".h5",        ".hdf5",        ".hdf",
    ".pt",     ".pth",  ".sqlite",  ".duckdb", ".db",      ".tfrecord", ".tfrecords", ".safetensors", ".xml",
    ".html",   ".zip",  ".tar",     ".tgz",    ".7z",      ".rar",      ".br",        ".lzma",        ".lzo",
    ".snappy", ".lz",   ".deflate", ".z",      ".sqlite3", NULL};

static bool ends_with(struct text name, const char *ending)
{
    const size_t n = strlen(ending);
    return name.n >= n && !strncasecmp(name.s + name.n - n, ending, n);
}

/* Finds the name's ending in the table. The last entry, which has no text, stands for all others. */
static const struct ending *find_ending(struct text name, const struct ending *table)
{
    while (table->text && !ends_with(name, table->text)) table++;
    return table;
}

static enum status refuse(const struct row_form *form, const char *what, struct error *err)
{
    error_set(err, ST_USAGE, "%s: mtps cannot write %s files", form->path, what);
    return error_hint(err, ST_USAGE,
                      "end the name with .parquet, or with .csv, .tsv or .jsonl, "
                      "after which .gz, .zst, .xz, .bz2 or .lz4 may follow");
}

enum status row_form_complete(struct row_form *form, struct error *err)
{
    struct text name = {form->path, strlen(form->path)};
    const struct ending *compression = find_ending(name, compressions);
    form->compression = (enum row_compression)compression->meaning;
    if (compression->text) name.n -= strlen(compression->text);
    form->is_bare = ends_with(name, ".mtps-blocks");
    if (form->is_bare) form->format = ROWS_PARQUET;
    if (form->is_bare) return ST_OK;
    /* Spark and pandas also write JSON Lines under the ending .json, if they are asked to. */
    if (form->format == ROWS_JSONL && ends_with(name, ".json")) return ST_OK;
    for (const char *const *ending = unwritable; *ending; ending++)
        if (ends_with(name, *ending)) return refuse(form, *ending, err);
    const enum row_format named = (enum row_format)find_ending(name, formats)->meaning;
    if (named == ROWS_PARQUET && form->compression != ROWS_PLAIN) return refuse(form, "compressed .parquet", err);
    if (named == ROWS_PARQUET && form->format != ROWS_AS_NAMED)
        return error_set(err, ST_USAGE, "%s: the name asks for Parquet, but --format for text; leave --format out",
                         form->path);
    if (form->format == ROWS_AS_NAMED) form->format = named;
    return ST_OK;
}

bool row_form_names_format(const char *path)
{
    struct row_form form = {.path = path};
    struct error unused;
    return row_form_complete(&form, &unused) != ST_OK || form.format != ROWS_CSV || form.compression != ROWS_PLAIN;
}

enum row_type row_form_kept_type(const struct row_form *form)
{
    return form->format == ROWS_PARQUET && !form->is_bare ? ROW_COPY : ROW_TEXT;
}

bool row_form_is_delimited(const struct row_form *form)
{
    return form->format == ROWS_CSV || form->format == ROWS_TSV;
}
