/* All that a listing asks of the file system or of an object store. Every path may be an address.
 * The functions that return an int give 0 or an errno value. */
#ifndef MTPS_DATA_RAW_LISTING_STORAGE_H
#define MTPS_DATA_RAW_LISTING_STORAGE_H

#include <limits.h>

#include "common/base/containers/sets.h"
#include "common/base/mem.h"
#include "data/raw/io/source_guard.h"

enum storage_kind { STORAGE_UNKNOWN, STORAGE_FILE, STORAGE_FOLDER, STORAGE_OTHER };

/* Sets the error for an errno value that a storage function gave. An object store's own message is kept until this
 * thread's next call. */
enum status storage_error(const char *path, int code, struct error *err);

/* Refreshes this process's cached state of an object, or cached listing of a folder, in an object store, unless it
 * was fetched after `since`, a time of clock_seconds(). The other storage functions answer from that cache. With
 * `deep`, subfolders will be needed too. It does nothing for a local path. */
int storage_survey(const char *path, bool deep, double since);
/* Lists the folder that has this object of an object store, unless the object's state is cached already. Later
 * questions about the folder's other objects then need no request. */
void storage_survey_beside(const char *path);

struct storage_info {
    enum storage_kind kind;
    struct source_guard state;
};
/* Gives the kind and state of a path, and follows links. */
int storage_stat(const char *path, struct storage_info *out);
bool storage_has(const char *folder, const char *name);
/* The absolute path without links. */
int storage_resolve(const char *path, char out[PATH_MAX]);
/* Whether the files at this path get their times from this host's clock. */
bool storage_is_local(const char *path);
/* Returns a lower bound on the seconds that have passed since time_ns, one of the file's timestamps; 0 or less if
 * nothing is certain. The plain difference could be too large: a file server's clock may be wrong, and some object
 * stores keep the time that the file had before its upload. */
double storage_least_age(const char *path, int64_t time_ns);
/* Reads a whole file, and appends a zero. The caller frees *text with mem_free(). */
enum status storage_read(const char *path, char **text, size_t *n, struct error *err) MUST_USE;

/* The entries of a folder, in no particular order and without "." and "..". */
struct storage_folder {
    struct storage_entry {
        const char *name;
        enum storage_kind kind; /* STORAGE_UNKNOWN for a link, or if only stat() could tell */
    } * v;
    size_t n, capacity;
    struct arena arena;
};
/* Lists a folder. *out must be closed, also after a failure. */
int storage_list(const char *path, struct storage_folder *out);
void storage_folder_close(struct storage_folder *f);
/* Whether a folder has an entry; false also if it is missing or unreadable. It does not list the whole folder. */
bool storage_has_entries(const char *path);

/* Signs that a file is still being written. All are false for a file that cannot be opened. */
struct file_progress {
    bool has_writer; /* a process of this host has the file open for writing */
    bool ends_within_line;
};
struct file_progress storage_progress(const char *path);

/* ---- changes ---- */

/* A watcher of the changes that this host makes in some folders. Those of other hosts are found only by listing
 * again. One thread at a time, except for storage_changes_interrupt(). */
struct storage_changes;
enum status storage_changes_open(double poll_seconds, struct storage_changes **out, struct error *err) MUST_USE;
void storage_changes_close(struct storage_changes *c);
/* Starts to poll the objects at and below an address, at most every `poll_seconds`. Later calls return the status of
 * the last poll. It does nothing for a local path. ST_USAGE only if the store refuses the first poll. */
enum status storage_changes_follow(struct storage_changes *c, const char *path, struct error *err) MUST_USE;
/* Whether a poll of this followed address has ever succeeded. */
bool storage_changes_has_listed(const struct storage_changes *c, const char *path);
/* Watches a folder, and gives its number. c may be NULL here and in storage_changes_of(). */
int storage_changes_add(struct storage_changes *c, const char *folder);

enum storage_change { CHANGE_NONE, CHANGE_WRITTEN, CHANGE_RENAMED /* to this name */ };
/* Returns the change of a name in a watched folder since storage_changes_clear(). */
enum storage_change storage_changes_of(const struct storage_changes *c, int folder, const char *name);
void storage_changes_clear(struct storage_changes *c);
/* Listens for up to so long, and returns true as soon as there is a change. */
bool storage_changes_await(struct storage_changes *c, double seconds);
/* Ends the current wait and all later ones. */
void storage_changes_interrupt(struct storage_changes *c);

#endif
