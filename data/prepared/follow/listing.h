/* Lists the data files of followed folders again and again, and sleeps in between until
 * something changes. Only changes made on this host end a sleep, so callers also poll.
 *
 * A pattern is a folder, a file or a glob, and need not match anything yet. Names that
 * writers use for unfinished or auxiliary files are left out. One thread at a time,
 * except for listing_interrupt(). */
#ifndef MTPS_DATA_PREPARED_FOLLOW_LISTING_H
#define MTPS_DATA_PREPARED_FOLLOW_LISTING_H

#include "common/config/settings.h"

struct listed_file {
    const char *path; /* valid during the call */
    /* The nearest done file in its folder or above: the length of that folder's path (0:
     * there is none), and when it was written. */
    size_t done_length;
    int64_t done_ns;
    bool done_in_root; /* that folder is the followed one itself */
    bool in_root;
    bool renamed; /* it has been seen to arrive by a rename */
    bool local;   /* its file system has this host's clock */
};

struct listing;
/* The lists are borrowed. */
enum status listing_open(const struct list_cfg *patterns,
                         const struct list_cfg *done_files, struct listing **out,
                         struct error *err) MUST_USE;
void listing_close(struct listing *l);

typedef enum status listing_visit(void *arg, const struct listed_file *f,
                                  struct error *err);
/* Visits the files in no particular order. A folder that cannot be read is a warning.
 * ST_USAGE for a table whose files are rewritten, such as Delta Lake's. */
enum status listing_walk(struct listing *l, listing_visit *visit, void *arg,
                         struct error *err) MUST_USE;
/* Whether any walk has met a done file. */
bool listing_has_done_files(const struct listing *l);

/* Returns true early if a file or folder has changed since the last walk. */
bool listing_sleep(struct listing *l, double seconds);
/* Ends the current sleep and all later ones. Any thread may call it. */
void listing_interrupt(struct listing *l);

#endif
