/* A walk through the folders matches a pattern name by name. Once the pattern is used up, all that is below counts.
 * In a table such as Delta Lake, its transaction log lists the files instead. */
#include "data/raw/listing/listing.h"

#include <errno.h>
#include <fnmatch.h>
#include <math.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/os/address.h"
#include "common/base/os/presence.h"
#include "data/raw/listing/names.h"
#include "data/raw/listing/path_hint.h"

struct walk {
    const struct listing *l;
    double since; /* a listing of an object store from before this time is made again */
    bool is_glob;
    bool takes_folders; /* a folder that the glob matches is taken too, with all files below it */
    size_t n_files, n_matches;
    const struct table_format *table; /* the format, such as Delta Lake, of the last table that was met */
    char path[PATH_MAX];
};

/* A folder that the walk is in. */
struct folder {
    const struct folder *outer;
    const char *rest; /* the rest of the glob; NULL: all that is below counts */
    size_t length;    /* of the folder's path, with the slash */
    struct source_guard state;
    int watch;
    struct listed_file files; /* a template for the folder's files, with what they share, such as the done file */
};

bool done_file_covers(const struct done_file *done, const struct source_guard *file)
{
    return done->exists && file->modified_ns <= done->modified_ns && file->changed_ns <= done->changed_ns;
}

static enum status visit(struct walk *w, struct listed_file file, struct error *err)
{
    file.path = w->path;
    w->n_files += !file.temporary;
    return w->l->visit(w->l->arg, &file, err);
}

static enum status report(const struct walk *w, enum status st, const struct error *why, struct error *err)
{
    if (st != ST_NOMEM && w->l->unavailable) {
        w->l->unavailable(w->l->arg, why);
        return ST_OK;
    }
    if (err) *err = *why;
    return st;
}

/* Reports that w->path cannot be read, except in two harmless cases. In a followed source a missing path is ignored,
 * since files come and go. In other sources, a path that a glob has matched gets only a warning if it is missing or
 * may not be read. */
static enum status unreadable(const struct walk *w, bool is_root, bool by_glob, int code, struct error *err)
{
    struct error why;
    bool is_missing = presence_is_absent(code);
    /* A missing path is normal below the pattern's top folder. In an object store it is for that folder too, which
     * exists only while it has objects. */
    bool may_vanish = !is_root || address_is(w->path);
    if (w->l->followed && is_missing && may_vanish) return ST_OK;
    if (!w->l->followed && by_glob && (is_missing || code == EACCES)) {
        if (!strstr(w->path, "lost+found")) /* every disk has this folder, which only root can read */
            presence_warn_of(*w->path ? w->path : ".", code, "the pattern leaves out any files there");
        return ST_OK;
    }
    return report(w, storage_error(*w->path ? w->path : ".", code, &why), &why, err);
}

/* ---- tables ---- */

/* Handles a table, such as Iceberg, whose transaction log cannot be read, so that its files may hold deleted rows.
 * If the pattern names the folder, it fails. With a glob it only warns, because the user may know that rows were
 * only ever appended. */
static enum status without_log(const struct walk *w, const char *root, const char *why, struct error *err)
{
    static atomic_flag warned = ATOMIC_FLAG_INIT;
    if (!w->is_glob) {
        error_set(err, ST_USAGE,
                  "%s: the folder is %s, whose files may contain deleted and outdated "
                  "rows, and %s",
                  root, w->table->name, why);
        return error_hint(err, ST_USAGE,
                          "export the table to plain Parquet files, or print its rows "
                          "with data.command; if rows were only ever appended, name its "
                          "data files with a pattern");
    }
    if (!atomic_flag_test_and_set(&warned))
        log_line(LOG_WARN, "data",
                 "%s is %s, and %s: all files that match are read, including any with "
                 "deleted or outdated rows",
                 root, w->table->name, why);
    return ST_OK;
}

/* Visits the files in the folder f that the table's transaction log lists as current. `inside` is the folder's path
 * within the table. */
static enum status walk_log(struct walk *w, const struct folder *f, const struct table_log *log, const char *inside,
                            struct error *err)
{
    size_t n = strlen(inside), skip = n + (n > 0);
    int flags = FNM_PATHNAME | (w->takes_folders ? FNM_LEADING_DIR : 0);
    char *below = w->path + f->length;
    for (size_t i = 0; i < log->paths.n; i++) {
        const struct text p = text_set_get(&log->paths, i);
        if (!log->live[i] || p.n <= skip) continue;
        if (n && (memcmp(p.s, inside, n) != 0 || p.s[n] != '/')) continue;
        snprintf(below, sizeof w->path - f->length, "%.*s", (int)(p.n - skip), p.s + skip);
        if (f->rest && fnmatch(f->rest, below, flags)) continue;
        TRY(visit(w, (struct listed_file){.table = w->table, .local = f->files.local}, err));
    }
    return ST_OK;
}

/* If the folder lies in a table such as Delta Lake, visits its files by the transaction log, and sets *done. */
static enum status walk_table(struct walk *w, const struct folder *f, bool *done, struct error *err)
{
    char real[PATH_MAX], root[2 * PATH_MAX];
    struct table_log log = {0};
    struct error why;
    if (storage_resolve(f->length ? w->path : ".", real)) return ST_OK;
    const struct table_format *table = tables_find(memcpy(root, real, sizeof real));
    if (!table) return ST_OK;
    w->table = table;
    if (table->rewrites && w->l->followed) {
        error_set(err, ST_USAGE, "%s: %s cannot be followed, because it rewrites rows into new files", root,
                  table->name);
        return error_hint(err, ST_USAGE, "write its new rows to a folder of plain files");
    }
    size_t n = strlen(root);
    snprintf(root + n, sizeof root - n, "/%s", table->log);
    storage_changes_add(w->l->changes, root);
    root[n] = '\0';
    enum status st = tables_read(table, root, &log, &why);
    *done = !log.unusable;
    if (st != ST_OK)
        st = report(w, st, &why, err);
    else if (log.unusable)
        st = without_log(w, root, log.unusable, err);
    else
        st = walk_log(w, f, &log, real + n + (real[n] == '/'), err);
    table_log_close(&log);
    return st;
}

/* ---- folders ---- */

static void find_done_file(struct walk *w, struct folder *f)
{
    struct storage_info info;
    for (size_t i = 0; w->l->done_files && i < w->l->done_files->n; i++) {
        snprintf(w->path + f->length, sizeof w->path - f->length, "%s", w->l->done_files->v[i]);
        if (storage_stat(w->path, &info)) continue;
        f->files.done = (struct done_file){true, !f->outer, f->length, info.state.modified_ns, info.state.changed_ns};
    }
    w->path[f->length] = '\0';
}

/* Whether w->path is a done file, which marks other files as complete. It is if it has one of the configured names.
 * NAME.done is one too if it is empty, or if a file NAME stands beside it. Otherwise NAME.done is a data file that
 * its writer has renamed on finishing it. */
static bool is_done_file(struct walk *w, const char *name)
{
    struct storage_info info;
    for (size_t i = 0; w->l->done_files && i < w->l->done_files->n; i++)
        if (!strcmp(name, w->l->done_files->v[i])) return true;
    char *dot = strrchr(w->path, '.');
    if (!dot || strcmp(dot, ".done") != 0) return false;
    if (!storage_stat(w->path, &info) && !info.state.bytes) return true;
    *dot = '\0';
    bool is_beside = !storage_stat(w->path, &info);
    *dot = '.';
    return is_beside;
}

static enum status walk_folder(struct walk *w, struct folder *f, bool may_be_in_table, struct error *err);

/* Visits one entry of a folder. `part` of the glob has matched it, and `rest` follows. Either may be NULL. */
static enum status walk_entry(struct walk *w, const struct folder *f, struct storage_entry e, const char *part,
                              const char *rest, struct error *err)
{
    struct storage_info info = {.kind = e.kind};
    struct listed_file file = f->files;
    size_t space = sizeof w->path - f->length - 1; /* a slash may follow */
    if ((size_t)snprintf(w->path + f->length, space, "%s", e.name) >= space)
        return unreadable(w, false, false, ENAMETOOLONG, err);
    enum name_kind name = name_kind_of(e.name, part);
    /* Auxiliary files, such as done files and checksums, are usually skipped. But outside a followed job, a glob
     * that matches one, such as `*.crc`, makes it a data file, as a shell would. A bare `*` does not, because by it
     * the user means the folder's data. Auxiliary files that it matches stay unread, and are reported unless they
     * are empty. */
    bool as_in_shell = part && !rest && !w->l->followed && !w->takes_folders;
    bool is_auxiliary = name == NAME_AUXILIARY || is_done_file(w, e.name);
    if (is_auxiliary && !as_in_shell) return ST_OK;
    bool is_swept_up = is_auxiliary && !strcmp(part, "*");
    file.temporary |= name == NAME_TEMPORARY || is_swept_up;
    int code = e.kind == STORAGE_UNKNOWN || is_swept_up ? storage_stat(w->path, &info) : 0;
    if (code) return file.temporary ? ST_OK : unreadable(w, false, part, code, err);
    if (is_swept_up && !info.state.bytes) return ST_OK;
    w->n_matches += !rest;
    if (info.kind == STORAGE_FOLDER && (rest || w->takes_folders)) {
        struct folder inner = {.outer = f, .rest = rest, .files = file};
        return walk_folder(w, &inner, e.kind == STORAGE_UNKNOWN, err);
    }
    if (info.kind != STORAGE_FILE || rest) return ST_OK;
    file.change = storage_changes_of(w->l->changes, f->watch, e.name);
    return visit(w, file, err);
}

/* Copies the first part of a glob, and gives what follows it, or NULL. */
static const char *first_part(const char *glob, char part[PATH_MAX])
{
    size_t n = strcspn(glob, "/");
    snprintf(part, PATH_MAX, "%.*s", (int)n, glob);
    glob += n + strspn(glob + n, "/");
    return *glob ? glob : NULL;
}

static enum status walk_entries(struct walk *w, const struct folder *f, const struct storage_folder *entries,
                                struct error *err)
{
    char part[PATH_MAX];
    const char *rest = f->rest ? first_part(f->rest, part) : NULL;
    if (f->rest && (!strcmp(part, ".") || !strcmp(part, "..")))
        return walk_entry(w, f, (struct storage_entry){.name = part}, part, rest, err);
    for (const struct storage_entry *e = entries->v; e < entries->v + entries->n; e++)
        if (!f->rest || !fnmatch(part, e->name, FNM_PERIOD))
            TRY(walk_entry(w, f, *e, f->rest ? part : NULL, rest, err));
    return ST_OK;
}

/* Whether a link has led back into a folder that the walk is already in. */
static bool is_inside_itself(const struct folder *f)
{
    for (const struct folder *o = f->outer; o && !o->rest; o = o->outer)
        if (o->state.device == f->state.device && o->state.inode == f->state.inode) return true;
    return false;
}

/* Lists the folder w->path, and visits its entries. `may_be_in_table` is false if no folder above it is a table such
 * as Delta Lake, which saves looking for a transaction log there. */
static enum status walk_folder(struct walk *w, struct folder *f, bool may_be_in_table, struct error *err)
{
    struct storage_info info;
    struct storage_folder entries;
    f->length = strlen(w->path);
    const char *path = f->length ? w->path : ".";
    int code = storage_survey(path, !f->rest || strchr(f->rest, '/'), w->since);
    if (!code) code = storage_stat(path, &info);
    if (code) return unreadable(w, !f->outer, f->rest, code, err);
    f->state = info.state;
    if (is_inside_itself(f)) return ST_OK;
    if (f->length && w->path[f->length - 1] != '/') w->path[f->length++] = '/';
    w->path[f->length] = '\0';
    f->watch = storage_changes_add(w->l->changes, path);
    f->files.in_root = !f->outer;
    if (!f->outer) f->files.local = storage_is_local(path);
    /* Look for the done file before listing the folder. In the other order, a file written between the two steps
     * would be missing from a list that counts as complete. */
    find_done_file(w, f);
    code = storage_list(path, &entries);
    enum status st = code ? unreadable(w, !f->outer, f->rest, code, err) : ST_OK;
    bool done = code != 0;
    for (size_t i = 0; i < entries.n; i++) may_be_in_table |= tables_is_log_name(entries.v[i].name);
    if (!done && may_be_in_table) st = walk_table(w, f, &done, err);
    if (!done && st == ST_OK) st = walk_entries(w, f, &entries, err);
    storage_folder_close(&entries);
    return st;
}

/* ---- patterns ---- */

const char *listing_fixed_part(const char *glob, char out[PATH_MAX])
{
    const char *rest = glob;
    size_t n = 0, folder = 0;
    for (; *glob && !strchr("*?[", *glob) && n < PATH_MAX - 2; glob++) {
        glob += glob[0] == '\\' && glob[1];
        out[n++] = *glob;
        if (*glob == '/') folder = n, rest = glob + 1;
    }
    out[*glob ? folder : n] = '\0';
    return *glob ? rest : NULL;
}

/* Takes w->path literally, and not as a glob. A file that is named so counts, even if its name looks temporary or a
 * table's transaction log omits it. */
static enum status walk_named(struct walk *w, struct error *err)
{
    struct storage_info info;
    char path[PATH_MAX];
    int code = storage_survey(w->path, true, w->since);
    if (!code) code = storage_stat(w->path, &info);
    if (code && w->l->followed) return unreadable(w, true, false, code, err);
    if (code == ENOENT && address_is(w->path))
        return error_set(err, ST_NOINPUT, "%s: there is no such object or folder", w->path);
    if (code && address_is(w->path)) return storage_error(w->path, code, err);
    if (code) {
        error_set(err, ST_NOINPUT, "%s: %s", w->path, code == ENOENT ? "no such file" : strerror(code));
        return error_hint(err, ST_NOINPUT, PATH_HINT_RELATIVE);
    }
    w->is_glob = false;
    w->takes_folders = true;
    if (info.kind == STORAGE_FOLDER) return walk_folder(w, &(struct folder){0}, true, err);
    const char *slash = strrchr(memcpy(path, w->path, sizeof path), '/');
    struct folder f = {.length = slash ? (size_t)(slash - path) + 1 : 0, .files.in_root = true};
    find_done_file(w, &f);
    f.watch = storage_changes_add(w->l->changes, f.length ? w->path : ".");
    f.files.change = storage_changes_of(w->l->changes, f.watch, path + f.length);
    f.files.local = w->l->followed && storage_is_local(path);
    memcpy(w->path, path, sizeof path);
    return visit(w, f.files, err);
}

static enum status walk_glob(struct walk *w, const char *glob, bool takes_folders, struct error *err)
{
    struct folder root = {.rest = listing_fixed_part(glob, w->path)};
    w->is_glob = true;
    w->takes_folders = takes_folders;
    return root.rest ? walk_folder(w, &root, true, err) : walk_named(w, err);
}

static enum status nothing_found(const struct walk *w, const char *pattern, struct error *err)
{
    if (w->table)
        return error_set(err, ST_NOINPUT,
                         "%s: none of these files belongs to the newest version of %s, "
                         "according to %s",
                         pattern, w->table->name, w->table->log);
    if (w->is_glob) return error_set(err, ST_NOINPUT, "%s: no %sfile matches", pattern, w->n_matches ? "regular " : "");
    error_set(err, ST_NOINPUT, "%s: the folder contains no data files", pattern);
    return error_hint(err, ST_NOINPUT,
                      "files whose names begin with . or _ are ignored, and so are "
                      "temporary names such as *.tmp");
}

/* Starts to poll the object store that a pattern names. Sets *is_known if the store has ever answered. From then on,
 * the known objects still count while it is unreachable. */
static enum status follow_store(struct walk *w, const char *pattern, bool *is_known, struct error *err)
{
    struct error why;
    listing_fixed_part(pattern, w->path);
    enum status st = storage_changes_follow(w->l->changes, w->path, &why);
    *is_known = st == ST_OK || storage_changes_has_listed(w->l->changes, w->path);
    if (st == ST_USAGE && err) *err = why;
    return st == ST_OK || st == ST_USAGE ? st : report(w, st, &why, err);
}

enum status listing_walk(const struct listing *l, const char *pattern, struct error *err)
{
    const double reused = l->followed ? INFINITY : l->reused_seconds;
    struct walk w = {.l = l, .since = clock_seconds() - reused};
    bool is_known = true;
    struct storage_info info;
    char glob[PATH_MAX];
    bool is_glob = strpbrk(pattern, "*?[") != NULL;
    bool wants_folders = is_glob && pattern[strlen(pattern) - 1] == '/';
    TRY(address_check(pattern, err));
    if (l->followed && address_is(pattern)) TRY(follow_store(&w, pattern, &is_known, err));
    if (!is_known) return ST_OK;
    snprintf(glob, sizeof glob, "%s%s", pattern, wants_folders ? "*" : "");
    if (is_glob && !l->followed && !wants_folders) TRY(walk_glob(&w, glob, false, err));
    if (is_glob && !w.n_files) TRY(walk_glob(&w, glob, true, err));
    /* If the glob has matched nothing, try it as a plain path, since a real name may contain `*`, `?` or `[`. */
    bool may_be_name = !w.n_files && !(l->followed && address_is(pattern));
    if (!is_glob || (may_be_name && !storage_stat(pattern, &info))) {
        snprintf(w.path, sizeof w.path - 1, "%s", pattern);
        TRY(walk_named(&w, err));
    }
    return w.n_files || l->followed ? ST_OK : nothing_found(&w, pattern, err);
}

enum absence listing_absence(const struct list_cfg *patterns, const char *path)
{
    char folder[PATH_MAX];
    struct storage_info info;
    storage_survey_beside(path);
    if (storage_stat(path, &info) != ENOENT) return ABSENCE_NONE;
    const char *slash = strrchr(path, '/');
    snprintf(folder, sizeof folder, "%.*s.", slash ? (int)(slash - path) + 1 : 0, path);
    if (storage_has_entries(folder)) return ABSENCE_DELETED;
    for (size_t i = 0; i < patterns->n; i++) {
        listing_fixed_part(patterns->v[i], folder);
        if (*folder && !strncmp(path, folder, strlen(folder)) && !storage_has_entries(folder))
            return ABSENCE_SOURCE_AWAY;
    }
    return ABSENCE_SUBFOLDER_AWAY;
}
