#include "common/store/mirror/fetch.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/base/os/scratch.h"
#include "common/remote/remote.h"
#include "common/store/ckpt/ckpt_internal.h"
#include "common/store/journal.h"
#include "common/store/mirror/index.h"
#include "common/store/mirror/transfer.h"
#include "common/store/run_dir.h"
#include "common/store/unfinished_run.h"

enum { FETCH_ATTEMPTS = 4, MOST_BEST_BYTES = 1 << 16, MOST_STATUS_BYTES = 64 << 20 };

/* The local name for a fetched checkpoint whose folder is not named by its step. */
static const struct checkpoint_name UNNAMED = {"single"};

struct fetch {
    const char *folder;
    char root[PATH_MAX];          /* the address without /checkpoints and a checkpoint's name */
    bool is_inner;                /* the given address has /checkpoints after the run's folder */
    struct checkpoint_name named; /* the checkpoint that the address names, if any */
    struct index_name index;      /* the mirror's index; "" if the address is no mirror, but a plain copy of a run */
    bool is_unfinished;           /* the mirror's index says that the run is unfinished */
    struct mirror_files files;
};

/* ---- what the address has ---- */

/* Cuts the last part off the address if that part equals `last`, and returns whether it has. */
static bool cut(char *address, const char *last)
{
    char *slash = strrchr(address, '/');
    bool fits = slash && slash[-1] != '/' && !strcmp(slash + 1, last);
    if (fits) *slash = '\0';
    return fits;
}

static void split_address(struct fetch *f, const char *address)
{
    uint64_t step;
    size_t n = strlen(address);
    while (n && address[n - 1] == '/') n--;
    snprintf(f->root, sizeof f->root, "%.*s", (int)n, address);
    const char *slash = strrchr(f->root, '/');
    if (slash && ckpt_parse_name(slash + 1, &step)) {
        snprintf(f->named.text, sizeof f->named.text, "%s", slash + 1);
        if (!cut(f->root, f->named.text)) f->named = (struct checkpoint_name){""};
    }
    f->is_inner = cut(f->root, RUN_CHECKPOINTS);
}

/* Adds the objects in the folder `from` of the address, or in its subfolders, to the files to fetch, as the run's
 * folder `to`. */
static enum status add_uploaded(struct fetch *f, const char *from, const char *to, struct error *err)
{
    char text[2 * PATH_MAX], object[2 * PATH_MAX];
    struct remote_listing all = {0};
    snprintf(text, sizeof text, "%s/%s", f->root, from);
    enum status st = remote_list(text, REMOTE_DESCENDANTS | REMOTE_WITHOUT_TAGS, &all, err);
    for (size_t i = 0; st == ST_OK && i < all.n; i++) {
        const char *name = all.v[i].name;
        if (*name == '.' || strstr(name, "/.")) continue;
        snprintf(text, sizeof text, "%s%s", to, name);
        snprintf(object, sizeof object, "%s%s", from, name);
        const struct mirror_file file = {.path = text, .bytes = all.v[i].info.bytes, .object = object};
        st = mirror_files_add(&f->files, file, err);
    }
    remote_listing_close(&all);
    return st;
}

/* Lists the files at an address that is no mirror, but an uploaded run directory, checkpoint or folder of
 * checkpoints. */
static enum status list_uploaded(struct fetch *f, struct error *err)
{
    char text[2 * PATH_MAX];
    struct remote_info info;
    bool may_be_run = f->is_inner || !*f->named.text;
    if (may_be_run) TRY(add_uploaded(f, MIRROR_CHECKPOINTS, MIRROR_CHECKPOINTS, err));
    if (f->files.n) return add_uploaded(f, RUN_JOURNAL "/", RUN_JOURNAL "/", err);
    if (f->is_inner) return ST_OK;
    snprintf(text, sizeof text, "%s/" MANIFEST_NAME, f->root);
    enum status st = *f->named.text ? ST_NOINPUT : remote_stat(text, &info, err);
    if (st == ST_NOINPUT) return add_uploaded(f, "", MIRROR_CHECKPOINTS, err);
    TRY(st);
    f->named = UNNAMED;
    snprintf(text, sizeof text, MIRROR_CHECKPOINTS "%s/", UNNAMED.text);
    return add_uploaded(f, "", text, err);
}

static enum status list_files(struct fetch *f, struct error *err)
{
    struct mirror_index *index;
    TRY(index_read(f->root, &f->index, &index, err));
    enum status st = index ? ST_OK : list_uploaded(f, err);
    for (size_t i = 0; index && st == ST_OK && i < index->files.n; i++)
        st = mirror_files_add(&f->files, index->files.v[i], err);
    f->is_unfinished = index && index->unfinished;
    mem_free(index);
    mirror_files_sort(&f->files);
    return st;
}

/* ---- fetching ---- */

static enum status fetch_under(const struct fetch *f, const char *prefix, bool tolerant, struct error *err)
{
    const struct transfer transfer = {.run_dir = f->folder, .address = f->root};
    struct mirror_files some = {.v = mirror_files_under(&f->files, prefix)};
    if (!some.v) return ST_OK;
    const struct mirror_file *end = f->files.v + f->files.n;
    while (some.v + some.n < end && mirror_file_is_under(some.v + some.n, prefix)) some.n++;
    return transfer_download(&transfer, &some, tolerant, err);
}

/* Fetches a checkpoint and those that it builds on. They are older, so the chain has an end. */
static enum status fetch_chain(const struct fetch *f, struct checkpoint_name name, struct error *err)
{
    char prefix[64], path[PATH_MAX];
    struct manifest m;
    snprintf(prefix, sizeof prefix, MIRROR_CHECKPOINTS "%s/", name.text);
    if (!mirror_files_under(&f->files, prefix))
        return error_set(err, ST_NOINPUT, "%s: has no checkpoint %s", f->root, name.text);
    TRY(fetch_under(f, prefix, false, err));
    snprintf(path, sizeof path, "%s/" MIRROR_CHECKPOINTS "%s", f->folder, name.text);
    TRY(manifest_read(path, &m, err));
    struct checkpoint_name base = {""};
    if (m.meta.base) snprintf(base.text, sizeof base.text, "%s", m.meta.base);
    manifest_close(&m);
    bool has_base = *base.text && strcmp(base.text, name.text) < 0;
    return has_base ? fetch_chain(f, base, err) : ST_OK;
}

/* Whether the checkpoint is valid, and not undone by a rollback. If it is not, its fetched copy is deleted. */
static enum status try_checkpoint(const struct fetch *f, struct checkpoint_name name, struct error *err)
{
    char path[PATH_MAX], *chosen = NULL;
    snprintf(path, sizeof path, "%s/" MIRROR_CHECKPOINTS "%s", f->folder, name.text);
    enum status st = fetch_chain(f, name, err);
    if (st == ST_OK) st = ckpt_resolve(f->folder, NULL, NULL, &chosen, err);
    if (st == ST_OK && !file_is_same(chosen, path))
        st = error_set(err, ST_NOINPUT, "it is damaged, or has been rolled back");
    mem_free(chosen);
    if (st != ST_NOINPUT) return st;
    TRY(file_remove_tree(path, err));
    return error_wrap(err, st, "checkpoint %s", name.text);
}

/* The checkpoint that best.json names, or none. */
static struct checkpoint_name read_best(const struct fetch *f)
{
    char path[PATH_MAX], *text;
    size_t n;
    struct checkpoint_name best = {""};
    snprintf(path, sizeof path, "%s/" RUN_BEST, f->folder);
    if (file_read_all(path, &text, &n, MOST_BEST_BYTES, NULL) != ST_OK) return best;
    const char *name = strstr(text, "step-");
    if (name) snprintf(best.text, sizeof best.text, "%.*s", (int)strcspn(name, "\""), name);
    mem_free(text);
    return best;
}

static bool has_moved_on(const struct fetch *f)
{
    struct index_name now;
    struct mirror_index *index;
    if (!*f->index.text || index_read(f->root, &now, &index, NULL) != ST_OK) return false;
    mem_free(index);
    return strcmp(now.text, f->index.text) != 0;
}

/* Fetches the first usable checkpoint. It tries the best one, and then all from the newest on. */
static enum status fetch_chosen(const struct fetch *f, struct error *err)
{
    struct checkpoint_name name = read_best(f), last = {""};
    for (size_t i = f->files.n;; name = last) {
        enum status st = *name.text ? try_checkpoint(f, name, err) : ST_NOINPUT;
        if (st != ST_NOINPUT || (*name.text && has_moved_on(f))) return st;
        if (*name.text) log_line(LOG_WARN, "ckpt", "%s: %s", f->root, err->text);
        do {
            if (!i) return error_set(err, ST_NOINPUT, "%s: contains no usable checkpoint", f->root);
            name = mirror_file_checkpoint(&f->files.v[--i]);
        } while (!*name.text || !strcmp(name.text, last.text));
        last = name;
    }
}

static enum status fetch_without_weights(const struct fetch *f, enum fetch_scope scope, struct error *err)
{
    char path[128];
    struct checkpoint_name name = f->named;
    if (!*name.text) {
        TRY(fetch_under(f, RUN_BEST, false, err));
        name = read_best(f);
    }
    for (size_t i = f->files.n; !*name.text && i--;) name = mirror_file_checkpoint(&f->files.v[i]);
    snprintf(path, sizeof path, MIRROR_CHECKPOINTS "%s/" MANIFEST_NAME, name.text);
    TRY(fetch_under(f, path, false, err));
    snprintf(path, sizeof path, MIRROR_CHECKPOINTS "%s/train_state.h5", name.text);
    return scope == FETCH_STATE ? fetch_under(f, path, false, err) : ST_OK;
}

/* Copies a small file of an uploaded run, if it has that file. */
static enum status fetch_if_uploaded(const struct fetch *f, const char *name, struct error *err)
{
    char address[2 * PATH_MAX], path[PATH_MAX], *text;
    size_t n;
    snprintf(address, sizeof address, "%s/%s", f->root, name);
    enum status st = remote_get(address, &text, &n, MOST_STATUS_BYTES, err);
    if (st != ST_OK) return st == ST_NOINPUT ? ST_OK : st;
    st = file_write_atomic(run_dir_path(path, f->folder, name), text, n, err);
    mem_free(text);
    return st;
}

/* Gives the local run directory the files that tell whether the run has finished. */
static enum status fetch_status(const struct fetch *f, struct error *err)
{
    char path[PATH_MAX];
    TRY(file_remove_tree(run_dir_path(path, f->folder, RUN_STATUS), err));
    if (*f->index.text) return f->is_unfinished ? unfinished_run_mark(f->folder, err) : ST_OK;
    TRY(fetch_if_uploaded(f, RUN_RESULT, err));
    return fetch_if_uploaded(f, RUN_STATUS, err);
}

static enum status fetch_listed(const struct fetch *f, enum fetch_scope scope, struct error *err)
{
    const struct mirror_files none = {0};
    if (!*f->named.text && !mirror_files_under(&f->files, MIRROR_CHECKPOINTS "step-")) {
        error_set(err, ST_NOINPUT, "%s: contains no checkpoint", f->root);
        return error_hint(err, ST_NOINPUT,
                          "name the address of a job's checkpoint.mirror, or of an "
                          "uploaded run directory or checkpoint");
    }
    if (scope == FETCH_MANIFEST || scope == FETCH_STATE) return fetch_without_weights(f, scope, err);
    log_line(LOG_INFO, "ckpt", "fetching from %s to %s", f->root, f->folder);
    TRY(transfer_prune(f->folder, &none, err));
    TRY(fetch_under(f, RUN_JOURNAL "/", false, err));
    if (*f->named.text) return fetch_chain(f, f->named, err);
    if (scope == FETCH_ALL) return fetch_under(f, MIRROR_CHECKPOINTS, true, err);
    TRY(fetch_under(f, RUN_BEST, false, err));
    TRY(fetch_chosen(f, err));
    return fetch_status(f, err);
}

/* Retries if a file has vanished during the fetch. A running job may delete the files that one index of the mirror
 * lists as soon as it has written the next index. */
enum status fetch_checkpoints(const char *address, const char *folder, enum fetch_scope scope, char out[PATH_MAX],
                              struct error *err)
{
    TRY(address_check(address, err));
    for (int attempt = 1;; attempt++) {
        struct fetch f = {.folder = folder};
        split_address(&f, address);
        enum status st = list_files(&f, err);
        if (st == ST_OK) st = fetch_listed(&f, scope, err);
        mirror_files_close(&f.files);
        snprintf(out, PATH_MAX, "%s%s%s", folder, *f.named.text ? "/" MIRROR_CHECKPOINTS : "", f.named.text);
        if (st != ST_NOINPUT || attempt == FETCH_ATTEMPTS || !has_moved_on(&f)) return st;
    }
}

/* ---- for one process ---- */

static char scratch[PATH_MAX / 2];
static pid_t scratch_owner;

static void remove_scratch(void)
{
    if (getpid() == scratch_owner && file_remove_tree(scratch, NULL) != ST_OK)
        log_line(LOG_WARN, "ckpt", "%s could not be deleted", scratch);
}

static enum status make_scratch(struct error *err)
{
    if (scratch_owner) return ST_OK;
    TRY(scratch_folder("checkpoint", scratch, sizeof scratch, err));
    scratch_owner = getpid();
    atexit(remove_scratch);
    return ST_OK;
}

enum status fetch_scratch_path(const char *name, char out[PATH_MAX], struct error *err)
{
    TRY(make_scratch(err));
    snprintf(out, PATH_MAX, "%s/%s", scratch, name);
    return ST_OK;
}

/* Remembers the result for each address as a link in the temporary folder, so that it is fetched only once. */
enum status fetch_for_reading(const char *path, enum fetch_scope scope, char out[PATH_MAX], struct error *err)
{
    char folder[PATH_MAX], link[PATH_MAX];
    snprintf(out, PATH_MAX, "%s", path);
    if (!address_is(path)) return ST_OK;
    TRY(make_scratch(err));
    uint64_t name = hash_bytes(path, strlen(path), scope);
    snprintf(folder, sizeof folder, "%s/%016" PRIx64, scratch, name);
    snprintf(link, sizeof link, "%s/%016" PRIx64 ".fetched", scratch, name);
    ssize_t n = readlink(link, out, PATH_MAX - 1);
    if (n > 0) {
        out[n] = '\0';
        return ST_OK;
    }
    TRY(fetch_checkpoints(path, folder, scope, out, err));
    return symlink(out, link) ? file_error(ST_CANTCREATE, err, "cannot be created", link) : ST_OK;
}
