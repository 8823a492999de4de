#include "cli/job/sampled_files.h"

#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>

#include "common/base/os/address.h"
#include "common/store/run_dir.h"
#include "common/store/run_log.h"
#include "data/prepared/identity/log_file.h"
#include "data/raw/convert/raw_convert.h"
#include "data/raw/raw.h"

/* The tolerance of file times. Stores give them in whole seconds, and the clocks of hosts differ a little. */
enum { CLOCK_MARGIN_S = 2 };

struct comparison {
    const struct run_files *files;
    double began; /* the start of the training, in Unix seconds */
    /* Caches the last answer of is_in_new_folder(): a data folder's path, and whether the folder has changed since
     * the training began. */
    char folder[PATH_MAX];
    bool is_folder_new;
    struct file_index index; /* an index of all recorded files */
    struct arena arena;
};

/* ---- times ---- */

/* Gives the time at which the training began, or about 0 if that is unknown. The times of the run's own files would
 * not do, since a copy or an erasure renews them. */
static double find_beginning(const char *run_dir)
{
    char path[PATH_MAX];
    run_dir_path(path, run_dir, RUN_LOG_METRICS);
    json_t *first = json_load_file(path, JSON_DISABLE_EOF_CHECK, NULL);
    double began = json_number_value(json_object_get(first, "t"));
    const double speed = json_number_value(json_object_get(first, "rows_per_s"));
    if (speed > 0) began -= json_number_value(json_object_get(first, "rows")) / speed;
    json_decref(first);
    return began - CLOCK_MARGIN_S;
}

static bool is_new(const struct comparison *c, struct source_guard state)
{
    return (double)state.modified_ns / 1e9 >= c->began || (double)state.changed_ns / 1e9 >= c->began;
}

/* Whether the file's folder is newer than the training. Files keep their times when their folder, or a link to it,
 * takes the place of another. */
static bool is_in_new_folder(struct comparison *c, const char *path)
{
    char copy[PATH_MAX];
    struct stat info;
    snprintf(copy, sizeof copy, "%s", path);
    const char *folder = dirname(copy);
    if (!strcmp(folder, c->folder)) return c->is_folder_new;
    snprintf(c->folder, sizeof c->folder, "%s", folder);
    c->is_folder_new = (!stat(folder, &info) && is_new(c, source_guard_of(&info))) ||
                       (!lstat(folder, &info) && is_new(c, source_guard_of(&info)));
    return c->is_folder_new;
}

/* Whether the file may have been written since the training began. `stamp` is the learnt_stamp() that the checkpoint
 * records for it, or 0. */
static bool may_be_rewritten(struct comparison *c, const struct run_file *file, uint64_t stamp)
{
    if (c->files->now->data.verify) return true;
    if (stamp) return stamp != learnt_stamp(file->path, &file->state);
    return is_new(c, file->state) || (!address_is(file->path) && is_in_new_folder(c, file->path));
}

/* ---- contents ---- */

/* Whether the file's sampled contents are those of the recorded file `entry`, or of any recorded file if that is
 * NULL. An unreadable file is taken to match. */
static bool has_samples(struct comparison *c, const struct run_file *file, const struct learnt_file *entry)
{
    struct file_index *x = &c->index;
    uint64_t hash;
    if (entry && entry->hash)
        return log_file_hash_stored(file->path, entry->bytes, &hash, NULL) != ST_OK || hash == entry->hash;
    if (file_index_find(x, file->path, &file->state, &c->arena, NULL) != ST_OK) return true;
    for (const struct file_match *m = x->matches; m < x->matches + x->n_matches; m++)
        if (m->relation >= FILE_GROWN && (!entry || entry == &x->entries[m->entry])) return true;
    return false;
}

static bool is_entry(struct comparison *c, const struct run_file *file, const struct learnt_file *entry)
{
    return file->state.bytes == entry->bytes &&
           (!may_be_rewritten(c, file, entry->stamp) || has_samples(c, file, entry));
}

/* Whether a file may have rows. A checkpoint does not record files without rows, such as a lone header. No converter
 * is run to find that out. */
static bool may_have_rows(const struct run_files *f, const struct run_file *file)
{
    struct data_cfg data = f->now->data;
    char pattern[2 * PATH_MAX];
    const char *patterns[] = {pattern};
    struct bad_rows bad;
    struct raw *reader;
    const struct raw_row *row;
    struct error ignored;
    if (data.train.command.n && !raw_convert_is_cached(&data.train, file->path)) return true;
    log_file_pattern(file->path, pattern);
    data.train.files = (struct list_cfg){.v = patterns, .n = 1};
    data.n_joins = data.n_counters = 0;
    bad_rows_init(&bad, &data);
    if (raw_open(&data, &data.train, NULL, NULL, 0, &bad, &reader, &ignored) != ST_OK) return true;
    const bool may = raw_next(reader, &row, &ignored) != ST_OK || row;
    raw_close(reader);
    return may;
}

/* ---- all files ---- */

static bool name_unknown(const struct run_file *file, struct buffer *why)
{
    buffer_printf(why, "%s is new or has changed", file->path);
    return true;
}

/* Appends to the message `why` that the recorded training file `entry` is gone, and returns true. `next` is the
 * present file at its position in the list, or NULL. */
static bool name_lost(const struct learnt_file *entry, const struct run_file *next, struct buffer *why)
{
    buffer_printf(why, "a file of %" PRIu64 " bytes is gone", entry->bytes);
    if (next) buffer_printf(why, " (%s is in its place)", next->path);
    return true;
}

/* Whether the training files differ from those that the checkpoint records for this run, not counting earlier runs.
 * Both lists are in the same order, so they are compared one by one. */
static bool differ_from_own(struct comparison *c, struct buffer *why)
{
    const struct run_files *f = c->files;
    const struct learnt_file *entry = f->record->files + f->record->n_earlier,
                             *end = f->record->files + f->record->n_files;
    if (entry == end || learnt_lacks_own_files(f->record)) return false;
    for (const struct run_file *file = f->v; file < f->v + f->n_train; file++) {
        if (!file->state.bytes) continue;
        if (entry < end && is_entry(c, file, entry))
            entry++;
        else if (may_be_rewritten(c, file, entry < end ? entry->stamp : 0) && may_have_rows(f, file))
            return entry < end && has_samples(c, file, NULL) ? name_lost(entry, file, why) : name_unknown(file, why);
    }
    return entry < end && name_lost(entry, NULL, why);
}

/* Whether some present training file matches none of the files that the checkpoint records, and so may have new
 * rows. This is for a hot start that found no new row: its checkpoint records no files of its own, only those of
 * earlier runs. */
static bool differ_from_earlier(struct comparison *c, struct buffer *why)
{
    const struct run_files *f = c->files;
    for (const struct run_file *file = f->v; file < f->v + f->n_train; file++)
        if (file->state.bytes && may_be_rewritten(c, file, 0) && !has_samples(c, file, NULL) && may_have_rows(f, file))
            return name_unknown(file, why);
    return false;
}

bool sampled_files_have_changed(const struct run_files *f, struct buffer *why)
{
    if (!f->n_train) return false;
    struct comparison c = {
        .files = f, .began = find_beginning(f->now->run_dir), .index = {f->record->files, .n = f->record->n_files}};
    const bool have_changed = (f->record->plan.is_idle ? differ_from_earlier : differ_from_own)(&c, why);
    key_set_close(&c.index.keys);
    arena_close(&c.arena);
    return have_changed;
}
