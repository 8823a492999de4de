/* Lists the data files that a pattern stands for, for finished logs, followed logs, side tables and event logs
 * alike. It recognises files that are still being written by their temporary names (names.h), done files such as
 * _SUCCESS, and tables such as Delta Lake, whose transaction log lists their files (tables.h). It reaches files only
 * through storage.h.
 *
 * A pattern is a file, a folder with all that is below it, or a glob of either. */
#ifndef MTPS_DATA_RAW_LISTING_LISTING_H
#define MTPS_DATA_RAW_LISTING_LISTING_H

#include <limits.h>

#include "common/config/settings.h"
#include "data/raw/listing/storage.h"
#include "data/raw/listing/tables.h"

/* The nearest marker of completion, such as _SUCCESS, in a data file's folder or above it. */
struct done_file {
    bool exists;
    bool in_root;         /* the done file lies in the top folder of the source's pattern */
    size_t folder_length; /* the length of the path of the done file's folder */
    int64_t modified_ns, changed_ns;
};
/* Whether the done file, such as _SUCCESS, exists and came after the data file, and so vouches for it. Both their
 * modification times and their times of arrival (ctime) must show that. A copying tool keeps the modification times,
 * but may copy the done file first. */
bool done_file_covers(const struct done_file *done, const struct source_guard *file);

struct listed_file {
    const char *path; /* valid during the call */
    bool temporary;   /* its name or a folder above it marks the file as temporary, so it does not count */
    /* The format, such as Delta Lake, of the table whose transaction log names the file, or NULL. Such a file needs
     * no done file. Nobody has looked whether it exists. */
    const struct table_format *table;
    struct done_file done;
    bool in_root;
    bool local; /* its times come from this host's clock */
    enum storage_change change;
};

struct listing {
    /* Whether a followed job reads the source. That changes three rules. The files need not exist yet. A table
     * format that rewrites old rows into new files is refused, since those would look like new data. And a glob
     * matches both files and folders, whereas otherwise it matches folders only if it matches no file. */
    bool followed;
    const struct list_cfg *done_files; /* the names of done files, or NULL */
    struct storage_changes *changes;   /* watches each folder that is listed for changes; or NULL */
    enum status (*visit)(void *arg, const struct listed_file *f, struct error *err);
    /* Is told of each folder or table's transaction log that cannot be read, and the walk goes on. If it is NULL,
     * the first of them ends the walk. */
    void (*unavailable)(void *arg, const struct error *why);
    void *arg;
    /* The seconds for which a cached listing of an object store is reused. For a followed source, `changes` keeps
     * that listing up to date. */
    double reused_seconds;
};

/* Visits the files of a pattern, in no particular order. ST_USAGE for a table, such as Iceberg, whose current files
 * cannot be determined. Unless the source is followed, ST_NOINPUT if no file counts. */
enum status listing_walk(const struct listing *l, const char *pattern, struct error *err) MUST_USE;

/* Copies what a glob says before its first wildcard, without the escapes. If there is a
 * wildcard, it stops after the last slash before it, and gives the rest of the glob. */
const char *listing_fixed_part(const char *glob, char out[PATH_MAX]);

/* A file of a finished source. */
struct found_file {
    const char *path;
    struct source_guard state;
    struct done_file done;
};
/* The files of a finished source. A zeroed struct is an empty list. */
struct found_files {
    struct found_file *v;
    size_t n, capacity;
    struct arena arena;
};
/* Lists the files of a source that is not followed, in the order of raw_expand(), and warns of files with temporary
 * names. ST_NOINPUT if the transaction log of a table, such as Delta Lake, names a file that is missing. done_files
 * has the names of markers such as _SUCCESS, or is NULL. An object store's cached listing is reused for up to
 * reused_seconds. */
enum status listing_find(const struct source_cfg *source, const struct list_cfg *done_files, double reused_seconds,
                         struct found_files *out, struct error *err) MUST_USE;
void found_files_close(struct found_files *f);

/* What it means that a file of one of these patterns is no longer there. */
enum absence {
    ABSENCE_NONE,           /* the file exists, or nobody can tell now */
    ABSENCE_SOURCE_AWAY,    /* the pattern's folder is missing or empty, as if not mounted */
    ABSENCE_SUBFOLDER_AWAY, /* the file's folder is missing or empty, and may have been deleted */
    ABSENCE_DELETED         /* deleted or renamed: its folder is there, with other files */
};
enum absence listing_absence(const struct list_cfg *patterns, const char *path);

#endif
