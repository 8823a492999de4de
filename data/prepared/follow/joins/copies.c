/* Joined files are copied into a temporary folder, which is renamed once their hash is known. */
#include "data/prepared/follow/joins/copies.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/os/file.h"
#include "common/base/os/shared_file.h"
#include "common/base/text/raw_text.h"
#include "common/store/run_dir.h"
#include "data/prepared/identity/log_file.h"
#include "data/raw/io/source_guard.h"
#include "data/raw/io/source_hash.h"

static const char TEMPORARY[] = "incomplete";

static void print_hash(struct source_hash hash, char out[COPY_HASH_TEXT])
{
    snprintf(out, COPY_HASH_TEXT, "%016" PRIx64 "%016" PRIx64, hash.a, hash.b);
}

static void folder_of(const char *run_dir, const char *hash, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/" RUN_JOINS "/%s", run_dir, hash);
}

/* Gives the path of the copy of file i. It keeps the file's name, and the folders such as date=20240501 that give
 * columns. */
static void path_of(const char *run_dir, const char *hash, size_t i, const char *original, char out[PATH_MAX])
{
    size_t at = (size_t)snprintf(out, PATH_MAX, "%s/" RUN_JOINS "/%s/%zu", run_dir, hash, i);
    for (const char *part = original; *part && at < PATH_MAX;) {
        size_t n = strcspn(part, "/");
        if (!part[n] || memchr(part, '=', n)) at += (size_t)snprintf(out + at, PATH_MAX - at, "/%.*s", (int)n, part);
        part += n + (part[n] != '\0');
    }
}

/* Calls fsync() on the folder of the file `path` and on each folder above it, up to the one whose path has `top`
 * characters. It shortens `path` as it goes. */
static enum status sync_folders(char *path, size_t top, struct error *err)
{
    while (strlen(path) > top) {
        *strrchr(path, '/') = '\0';
        TRY(file_fsync(path, err));
    }
    return ST_OK;
}

static enum status copy_file(const char *from, char *to, struct source_hash *hash, struct error *err)
{
    char *slash = strrchr(to, '/');
    *slash = '\0';
    TRY(file_mkdirs(to, err));
    *slash = '/';
    TRY(source_copy(from, to, hash, err));
    return file_fsync(to, err);
}

/* Copies joined files into the run directory, from the original files or, with `replayed_run`, from that run's copy
 * of them. */
static enum status write_copy(const char *run_dir, struct copy copy, const char *replayed_run,
                              char hash_text[COPY_HASH_TEXT], struct error *err)
{
    char temporary[PATH_MAX], from[PATH_MAX], to[PATH_MAX];
    struct source_hash hash = source_hash_contents();
    folder_of(run_dir, TEMPORARY, temporary);
    TRY(file_remove_tree(temporary, err));
    for (size_t i = 0; i < copy.files.n; i++) {
        const char *original = copy.files.v[i];
        source_hash_text(&hash, original);
        if (replayed_run) path_of(replayed_run, copy.hash, i, original, from);
        path_of(run_dir, TEMPORARY, i, original, to);
        TRY(copy_file(replayed_run ? from : original, to, &hash, err));
        TRY(sync_folders(to, strlen(temporary), err));
    }
    print_hash(hash, hash_text);
    folder_of(run_dir, hash_text, to);
    if (file_exists(to)) return file_remove_tree(temporary, err);
    if (shared_file_rename(temporary, to)) return file_error(ST_CANTCREATE, err, "cannot be created", to);
    return sync_folders(to, strlen(run_dir), err);
}

enum status copies_make(const char *run_dir, struct text_list files, char hash[COPY_HASH_TEXT], struct error *err)
{
    for (size_t i = 0; i < files.n; i++)
        if (!raw_text_is_utf8(raw_text_of(files.v[i])))
            return error_set(err, ST_NOINPUT, "%s: its name is not valid UTF-8", files.v[i]);
    return write_copy(run_dir, (struct copy){.files = files}, NULL, hash, err);
}

static bool has_folder(const char *run_dir, struct copy copy)
{
    char folder[PATH_MAX];
    if (!copy.hash) return false;
    folder_of(run_dir, copy.hash, folder);
    return file_is_dir(folder);
}

size_t copies_n_folders(struct copy copy)
{
    return copy.each.n && copy.each.n == copy.files.n ? copy.each.n : 1;
}

struct copy copies_folder(struct copy copy, size_t i)
{
    if (copies_n_folders(copy) == 1) return copy;
    return (struct copy){copy.each.v[i].hash, {copy.files.v + i, 1}, .lender = copy.lender};
}

bool copies_add_hashes(struct copy copy, struct text_set *out)
{
    for (size_t i = 0; i < copies_n_folders(copy); i++)
        if (text_set_add(out, raw_text_of(copies_folder(copy, i).hash)) == SET_NONE) return false;
    return true;
}

const char *copies_name(const char *path)
{
    for (const char *next; (next = strstr(path, "/" RUN_JOINS "/"));) path = next + 1;
    return path;
}

void copies_hash_all(struct file_copies each, char hash[COPY_HASH_TEXT])
{
    struct source_hash all = source_hash_contents();
    for (size_t i = 0; i < each.n; i++) source_hash_text(&all, each.v[i].hash);
    if (each.n == 1)
        snprintf(hash, COPY_HASH_TEXT, "%s", each.v[0].hash);
    else
        print_hash(all, hash);
}

static const char *holder_of(const char *run_dir, struct copy folder)
{
    return folder.lender && !has_folder(run_dir, folder) ? folder.lender : run_dir;
}

bool copies_exist(const char *run_dir, struct copy copy)
{
    for (size_t i = 0; i < copies_n_folders(copy); i++) {
        const struct copy folder = copies_folder(copy, i);
        if (!has_folder(holder_of(run_dir, folder), folder)) return false;
    }
    return true;
}

static enum status compare_hash(struct copy copy, const char *hash, struct error *err)
{
    if (!strcmp(hash, copy.hash)) return ST_OK;
    return error_set(err, ST_NOINPUT, "%s: has changed since it was read, and its copy has been deleted",
                     copy.files.n ? copy.files.v[0] : hash);
}

static enum status check_folder(const char *run_dir, struct copy copy, struct error *err)
{
    struct source_hash hash = source_hash_contents();
    char text[COPY_HASH_TEXT];
    if (!copy.hash || copies_exist(run_dir, copy)) return ST_OK;
    for (size_t i = 0; i < copy.files.n; i++) {
        source_hash_text(&hash, copy.files.v[i]);
        TRY(source_copy(copy.files.v[i], NULL, &hash, err));
    }
    print_hash(hash, text);
    return compare_hash(copy, text, err);
}

static enum status restore_folder(const char *run_dir, struct copy copy, const char *replayed_run, struct error *err)
{
    char hash[COPY_HASH_TEXT];
    if (copies_exist(run_dir, copy)) return ST_OK;
    TRY(write_copy(run_dir, copy, replayed_run && has_folder(replayed_run, copy) ? replayed_run : NULL, hash, err));
    return compare_hash(copy, hash, err);
}

enum status copies_check(const char *run_dir, struct copy copy, struct error *err)
{
    for (size_t i = 0; i < copies_n_folders(copy); i++) TRY(check_folder(run_dir, copies_folder(copy, i), err));
    return ST_OK;
}

enum status copies_restore(const char *run_dir, struct copy copy, const char *replayed_run, struct error *err)
{
    for (size_t i = 0; i < copies_n_folders(copy); i++)
        TRY(restore_folder(run_dir, copies_folder(copy, i), replayed_run, err));
    return ST_OK;
}

static void path_of_file(const char *run_dir, struct copy copy, size_t i, char out[PATH_MAX])
{
    const struct copy folder = copies_folder(copy, i);
    path_of(holder_of(run_dir, folder), folder.hash, folder.files.n > 1 ? i : 0, copy.files.v[i], out);
}

void copies_list(const char *run_dir, struct copy copy, struct arena *arena, struct list_cfg *patterns)
{
    const char **v = arena_take(arena, patterns->n + copy.files.n + 1, sizeof *v);
    if (!v) return;
    if (patterns->n) memcpy(v, patterns->v, patterns->n * sizeof *v);
    patterns->v = v;
    for (size_t i = 0; i < copy.files.n; i++) {
        char path[PATH_MAX], pattern[2 * PATH_MAX];
        path_of_file(run_dir, copy, i, path);
        log_file_pattern(path, pattern);
        v[patterns->n++] = arena_strdup(arena, pattern);
    }
}

void copies_name_originals(const char *run_dir, struct copy copy, struct error *err)
{
    for (size_t i = 0; i < copy.files.n; i++) {
        const char *original = copy.files.v[i];
        char path[PATH_MAX];
        path_of_file(run_dir, copy, i, path);
        for (char *at; (at = strstr(err->text, path));) {
            const struct error before = *err;
            size_t offset = (size_t)(at - err->text);
            snprintf(at, sizeof err->text - offset, "%s%s", original, before.text + offset + strlen(path));
        }
    }
}

/* Renames each folder of copied files before deleting it, so that one which is half deleted is never taken for
 * whole. */
void copies_prune(const char *run_dir, const struct text_set *wanted)
{
    char folder[PATH_MAX], temporary[PATH_MAX];
    const char **names;
    size_t n;
    folder_of(run_dir, "", folder);
    folder_of(run_dir, TEMPORARY, temporary);
    if (file_remove_tree(temporary, NULL) != ST_OK || file_list(folder, &names, &n, NULL) != ST_OK) return;
    for (size_t i = 0; i < n; i++) {
        if (text_set_find(wanted, raw_text_of(names[i])) != SET_NONE) continue;
        folder_of(run_dir, names[i], folder);
        if (shared_file_rename(folder, temporary) || file_remove_tree(temporary, NULL) != ST_OK) break;
    }
    mem_free(names);
}
