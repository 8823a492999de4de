#include "serve/http/models.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/os/presence.h"
#include "common/base/os/shared_file.h"
#include "serve/infer/bundle.h"
#include "serve/infer/loaded.h"
#include "serve/infer/withdrawn.h"
#include "serve/versions/model_name.h"
#include "serve/versions/version_folder.h"

enum { MAX_BROKEN = 256 };

struct models_broken {
    uint64_t version;
    uint64_t folder;  /* its state at the last attempt */
    uint64_t failure; /* a hash of the file's stamp and the message */
    bool may_pass;    /* without a change of the folder */
};

/* A folder of versions at one look. */
struct folder {
    struct version_numbers versions;
    uint64_t state; /* changes with any bundle in it, its parts and the warm-up file */
    bool is_unreadable;
};

static void say(const struct models *m, bool failed, const char *fmt, ...) PRINTF_LIKE(3, 4);
static void say(const struct models *m, bool failed, const char *fmt, ...)
{
    char text[2048];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    if (m->spec.say) m->spec.say(m->spec.arg, failed, text);
}

enum status models_create(const struct models_spec *spec, struct models **out, struct error *err)
{
    struct models *m = *out = mem_zeroed(1, sizeof *m);
    if (!m) return mem_error(err, "models", sizeof *m);
    m->spec = *spec;
    return ST_OK;
}

static void close_item(struct models_item *item)
{
    for (size_t i = 0; i < item->n_versions; i++) served_release(item->versions[i]);
    pthread_mutex_destroy(&item->lock);
    skew_watch_destroy(item->watch);
    mem_free(item->broken);
    mem_free((char *)atomic_load(&item->name));
    mem_free((char *)item->path);
}

void models_destroy(struct models *m)
{
    if (!m) return;
    for (size_t i = 0; i < m->n_items; i++) close_item(&m->items[i]);
    mem_free(m->items);
    mem_free(m);
}

/* ---- what is on disk ---- */

static void version_path(const struct models_item *item, uint64_t version, const char *file, char *out, size_t size)
{
    snprintf(out, size, "%s/%" PRIu64 "%s%s", item->path, version, file ? "/" : "", file ? file : "");
}

/* A place that is itself a bundle has one version for good. */
static bool is_bundle(const char *path)
{
    char file[PATH_MAX];
    struct stat s;
    if (shared_file_stat(path, &s) == 0 && !S_ISDIR(s.st_mode)) return true;
    snprintf(file, sizeof file, "%s/%s", path, BUNDLE_FILE);
    return shared_file_stat(file, &s) == 0;
}

static bool is_link(const char *path)
{
    struct stat s;
    return lstat(path, &s) == 0 && S_ISLNK(s.st_mode);
}

static struct served_stamp stamp_of(const struct stat *s)
{
    return (struct served_stamp){s->st_mtim, s->st_ctim, s->st_ino, s->st_size};
}

/* Of the version's file, or of the link that stands in place of its folder; false: there is none, or it
 * is withdrawn.
 * A version that cannot be examined has a stamp of zeros, and loading it tells why. */
static bool stamp(const struct models_item *item, uint64_t version, struct served_stamp *out)
{
    char file[PATH_MAX];
    struct stat s;
    version_path(item, version, NULL, file, sizeof file);
    *out = (struct served_stamp){0};
    if (withdrawn_is(item->path, version)) return false;
    if (lstat(file, &s) != 0) return !presence_is_absent(errno);
    if (!S_ISLNK(s.st_mode)) {
        version_path(item, version, BUNDLE_FILE, file, sizeof file);
        if (lstat(file, &s) != 0) return !presence_is_absent(errno);
    }
    *out = stamp_of(&s);
    return true;
}

/* Clocks of file systems are coarse: two files of a moment differ in the rest. */
static uint64_t stamp_hash(struct served_stamp t, uint64_t seed)
{
    const int64_t parts[] = {t.written.tv_sec,  t.written.tv_nsec, t.changed.tv_sec,
                             t.changed.tv_nsec, (int64_t)t.inode,  t.bytes};
    return hash_bytes(parts, sizeof parts, seed);
}

static bool same_file(struct served_stamp a, struct served_stamp b)
{
    return stamp_hash(a, 0) == stamp_hash(b, 0);
}

/* A folder that cannot be listed has no versions, and *err then says why. The caller frees f->versions.v. */
static enum status read_folder(const struct models_item *item, struct folder *f, struct error *err)
{
    char rows[PATH_MAX];
    struct served_stamp t;
    struct stat s;
    struct error why;
    const enum status st = version_folder_list(item->path, &f->versions, &why);
    f->is_unreadable = st != ST_OK && presence_may_be_dir(item->path);
    if (st == ST_NOMEM || f->is_unreadable) *err = why;
    if (st == ST_NOMEM) return st;
    snprintf(rows, sizeof rows, "%s/" BUNDLE_WARM_UP, item->path);
    if (lstat(rows, &s) == 0) f->state = stamp_hash(stamp_of(&s), 0);
    snprintf(rows, sizeof rows, "%s/" PARTS_FOLDER, item->path);
    if (lstat(rows, &s) == 0) f->state = stamp_hash(stamp_of(&s), f->state);
    for (size_t i = 0; i < f->versions.n; i++)
        if (stamp(item, f->versions.v[i], &t)) f->state = stamp_hash(t, f->state + f->versions.v[i]);
    return ST_OK;
}

/* ---- versions that cannot be used ---- */

static struct models_broken *find_broken(const struct models_item *item, uint64_t version)
{
    for (size_t i = 0; i < item->n_broken; i++)
        if (item->broken[i].version == version) return &item->broken[i];
    return NULL;
}

/* The oldest of many is forgotten: then it is tried, and said, once more. */
static void remember_broken(struct models_item *item, struct models_broken broken)
{
    if (!item->broken) item->broken = mem_zeroed(MAX_BROKEN, sizeof *item->broken);
    if (!item->broken) return;
    struct models_broken *known = find_broken(item, broken.version);
    if (!known && item->n_broken == MAX_BROKEN) {
        memmove(item->broken, item->broken + 1, (MAX_BROKEN - 1) * sizeof *item->broken);
        item->n_broken--;
    }
    *(known ? known : &item->broken[item->n_broken++]) = broken;
}

static bool is_damaged(struct models_item *item, const struct served *v)
{
    return damage_collect(v->model, &item->damage);
}

/* ---- opening ---- */

static enum status not_followed(const char *path, struct error *err)
{
    error_set(err, ST_NOINPUT, "%s: is a symbolic link, and links inside a served folder are not followed", path);
    return error_hint(err, ST_NOINPUT, "replace the link with the folder or file itself; only the path given to "
                                       "--bundle may be a link");
}

/* version 0: the place is a bundle itself. */
static enum status load(const struct models *m, struct models_item *item, uint64_t version, struct served **out,
                        struct error *err)
{
    char path[PATH_MAX], rows[PATH_MAX], parts[PATH_MAX];
    snprintf(path, sizeof path, "%s", item->path);
    if (version) {
        version_path(item, version, NULL, path, sizeof path);
        if (is_link(path)) return not_followed(path, err);
    }
    snprintf(rows, sizeof rows, "%s/" BUNDLE_WARM_UP, item->path);
    if (is_link(rows)) return not_followed(rows, err);
    snprintf(parts, sizeof parts, "%s/" PARTS_FOLDER, item->path);
    if (is_link(parts)) return not_followed(parts, err);
    struct mtps_model *open[MODELS_MAX_VERSIONS];
    size_t n_open = 0;
    for (size_t i = 0; i < item->n_versions; i++)
        if (!is_damaged(item, item->versions[i])) open[n_open++] = item->versions[i]->model;
    struct served_spec spec = {m->spec.n_scorers, m->spec.open_flags, presence_may_exist(rows) ? rows : NULL, open,
                               n_open, m->spec.rank_cache, n_open ? open[0] : NULL, m->spec.work, &item->damage};
    return served_open(path, version, &spec, out, err);
}

static enum status check_name(const struct models *m, const struct models_item *item, const char *name, struct error *err)
{
    if (!model_name_is_valid(name)) {
        error_set(err, ST_USAGE, "%s: the model name \"%s\" cannot be used in a URL", item->path, name);
        return error_hint(err, ST_USAGE, "choose a name of letters, digits, '.', '_' and '-' with --bundle %s",
                                         model_name_argument("NAME", item->path).text);
    }
    for (size_t i = 0; i < m->n_items; i++) {
        const struct models_item *other = &m->items[i];
        if (other == item || !other->name || strcmp(other->name, name) != 0) continue;
        error_set(err, ST_USAGE, "two models have the name %s: %s and %s", name, other->path, item->path);
        return error_hint(err, ST_USAGE, "give one of them another name with --bundle NAME=PATH");
    }
    return ST_OK;
}

/* Requests find the model from now on. */
static enum status set_name(const struct models *m, struct models_item *item, const char *name, struct error *err)
{
    TRY(check_name(m, item, name, err));
    const char *own = mem_strdup(name);
    if (!own) return mem_error(err, item->path, 0);
    atomic_store(&item->name, own);
    return ST_OK;
}

static void say_skew(void *models, const char *model, const char *text)
{
    say(models, true, "%s: %s", model, text);
}

/* Opened, counted and said; a model without a name gets that of the bundle. */
static enum status open_version(struct models *m, struct models_item *item, uint64_t version, struct served **out,
                                struct error *err)
{
    TRY(load(m, item, version, out, err));
    enum status st = item->name ? ST_OK : set_name(m, item, (*out)->info.name, err);
    if (st == ST_OK && !item->watch) st = skew_watch_create(item->name, say_skew, m, &item->watch, err);
    if (st != ST_OK) {
        served_release(*out);
        return st;
    }
    (*out)->watch = item->watch;
    /* Once a model: its clients may send what a file held in another form. */
    bool as_written = (*out)->model->settings->data.values.reading == READ_AS_WRITTEN;
    if (!atomic_fetch_add(&item->opened, 1) && as_written)
        say(m, false, "%s: this model compares ids exactly as written, so 101.0 and 101 are different ids; train "
                      "with data.values: normalized to treat them as the same (docs/reference/values.md)", item->name);
    say(m, false, "%s: version %" PRIu64 " is open", item->name, (*out)->version);
    return ST_OK;
}

static struct served *open_one(const struct models_item *item, uint64_t version)
{
    for (size_t i = 0; i < item->n_versions; i++)
        if (item->versions[i]->version == version) return item->versions[i];
    return NULL;
}

/* Whether a failure to load may end although the folder looks the same, as after a chmod of a part. */
static bool may_pass(enum status st, const struct error *why)
{
    return st == ST_NOMEM || st == ST_IO || why->cause == CAUSE_NO_PERMISSION;
}

/* *st: of what was opened now. A version may fail because of another file, such as its base or the warm-up,
 * so it is tried again after any change of the folder. A failure is reported once. */
static struct served *open_stamped(struct models *m, struct models_item *item, const struct folder *f,
                                   uint64_t version, struct served_stamp t, enum status *st, struct error *err)
{
    struct served *v;
    const struct models_broken *before = find_broken(item, version);
    if (before && before->folder == f->state && !before->may_pass) return NULL;
    *st = open_version(m, item, version, &v, err);
    if (*st == ST_OK) {
        v->file = t;
        return v;
    }
    if (!stamp(item, version, &t)) return NULL; /* it was removed meanwhile */
    uint64_t failure = hash_bytes(err->text, strlen(err->text), stamp_hash(t, 0));
    if (!before || before->failure != failure) {
        atomic_fetch_add(&item->refused, 1);
        say(m, true, "%s: version %" PRIu64 " cannot be loaded: %s%s%s", item->name ? item->name : item->path,
            version, err->text, err->hint[0] ? "; " : "", err->hint);
    }
    remember_broken(item, (struct models_broken){version, f->state, failure, may_pass(*st, err)});
    return NULL;
}

/* Returns the open version if it is sound and its file is unchanged. Otherwise it loads the file, and keeps a
 * sound open version if that fails. NULL means that there is no version of this number. */
static struct served *get_version(struct models *m, struct models_item *item, const struct folder *f, uint64_t version,
                                  enum status *st, struct error *err)
{
    struct served_stamp t;
    if (!stamp(item, version, &t)) return NULL;
    struct served *old = open_one(item, version);
    if (old && is_damaged(item, old)) old = NULL;
    struct served *v = old && same_file(old->file, t) ? NULL : open_stamped(m, item, f, version, t, st, err);
    if (v || !old) return v;
    served_hold(old);
    return old;
}

/* Warns if `newest` brings another name, which the next start would take. */
static void warn_if_renamed(const struct models *m, const struct models_item *item, const struct served *newest)
{
    const char *name = newest->info.name, *place = item->address ? item->address : item->path;
    if (item->has_given_name || !strcmp(name, item->name)) return;
    if (item->n_versions && !strcmp(name, item->versions[0]->info.name)) return;
    say(m, true, "%s: version %" PRIu64 " is named %s, so the next start of this server changes the model's URLs; "
                 "to keep them, start it as `mtps serve %s`",
        item->name, newest->version, name, model_name_argument(item->name, place).text);
}

static void put_versions(struct models *m, struct models_item *item, struct served **v, size_t n)
{
    struct served *old[MODELS_MAX_VERSIONS];
    warn_if_renamed(m, item, v[0]);
    pthread_mutex_lock(&item->lock);
    size_t n_old = item->n_versions;
    memcpy(old, item->versions, n_old * sizeof *old);
    memcpy(item->versions, v, n * sizeof *v);
    item->n_versions = n;
    pthread_mutex_unlock(&item->lock);
    for (size_t i = 0; i < n_old; i++) {
        if (!open_one(item, old[i]->version)) say(m, false, "%s: version %" PRIu64 " is closed", item->name, old[i]->version);
        if (open_one(item, old[i]->version) == old[i])
            served_release(old[i]);
        else
            served_retire(old[i]);
    }
}

/* A folder without its file is no version yet. */
static bool is_newest_broken(struct models_item *item, const struct folder *f)
{
    struct served_stamp t;
    if (f->is_unreadable || (item->n_versions && is_damaged(item, item->versions[0]))) return true;
    for (size_t i = 0; i < f->versions.n; i++) {
        if (!stamp(item, f->versions.v[i], &t)) continue;
        const struct served *v = open_one(item, f->versions.v[i]);
        return find_broken(item, f->versions.v[i]) && !(v && same_file(v->file, t));
    }
    return false;
}

static bool has_changed(const struct models_item *item, const struct folder *f)
{
    struct folder now = {0};
    struct error ignored;
    const bool has = read_folder(item, &now, &ignored) != ST_OK || now.state != f->state;
    mem_free(now.versions.v);
    return has;
}

/* Warns once if the version that answers was taken back, which it outlasts only if no other can be used. If the
 * folder has changed since the look `f`, a successor may have come, so the next look decides. */
static void note_removal(const struct models *m, struct models_item *item, const struct folder *f)
{
    struct served_stamp t;
    const uint64_t version = item->n_versions ? item->versions[0]->version : 0;
    const bool left_store = item->absent_from && version >= item->absent_from;
    const bool is_removed = version && (left_store || !stamp(item, version, &t));
    if (is_removed && has_changed(item, f)) return;
    if (atomic_exchange(&item->serves_removed, is_removed) || !is_removed) return;
    say(m, true, "%s: version %" PRIu64 " is removed or withdrawn, but still answers, because %s has no other version "
                 "that may be served; export or publish one there before this server is restarted",
        item->name, version, item->address ? item->address : item->path);
}

/* The newest versions that can be used. An error is that of the last one that cannot: ST_USAGE
 * when the name in its bundle is of no use, else ST_NOINPUT. */
enum status models_look_at(struct models *m, struct models_item *item, bool again, struct error *err)
{
    struct folder f = {0};
    struct served *v[MODELS_MAX_VERSIONS];
    size_t n = 0;
    if (again) item->n_broken = 0;
    TRY(read_folder(item, &f, err));
    if (f.is_unreadable && !item->was_unreadable)
        say(m, true, "%s; no new version is served until the folder is readable", err->text);
    item->was_unreadable = f.is_unreadable;
    enum status st = ST_OK;
    for (size_t i = 0; i < f.versions.n && n < m->spec.n_versions && st != ST_USAGE; i++)
        if ((v[n] = get_version(m, item, &f, f.versions.v[i], &st, err))) n++;
    if (n) put_versions(m, item, v, n);
    note_removal(m, item, &f);
    atomic_store(&item->newest_is_broken, is_newest_broken(item, &f));
    mem_free(f.versions.v);
    return n ? ST_OK : st == ST_USAGE ? st : ST_NOINPUT;
}

/* A thread that wakes up may preempt one that has a longer time slice. The default slice is at most 3 ms,
 * so this thread asks for 4 ms. */
void models_give_way_to_requests(void)
{
    struct {
        uint32_t size, policy;
        uint64_t flags;
        int32_t nice;
        uint32_t priority;
        uint64_t slice_ns, deadline, period;
    } attr = {0}; /* of sched_setattr(2), which glibc declares only since 2.41 */
    if (syscall(SYS_sched_getattr, 0, &attr, sizeof attr, 0) != 0 || attr.policy != SCHED_OTHER) return;
    attr.slice_ns = 4000000;
    (void)syscall(SYS_sched_setattr, 0, &attr, 0); /* without it, requests only wait longer */
}

/* A place that is a bundle has no other version to return to, but its file may be sound again. */
static void reopen_if_damaged(struct models *m, struct models_item *item)
{
    struct served *v;
    struct error why;
    if (!item->n_versions || !is_damaged(item, item->versions[0])) return;
    const bool fails = open_version(m, item, 0, &v, &why) != ST_OK;
    if (!fails) put_versions(m, item, &v, 1);
    const bool failed_before = atomic_exchange(&item->newest_is_broken, fails);
    if (!fails || failed_before) return;
    atomic_fetch_add(&item->refused, 1);
    say(m, true, "%s: the bundle is damaged, and cannot be loaded again: %s", item->name, why.text);
}

void models_look(struct models *m, bool again)
{
    struct error err;
    for (size_t i = 0; i < m->n_items; i++) {
        struct models_item *item = &m->items[i];
        if (item->address) continue;
        if (is_bundle(item->path)) {
            reopen_if_damaged(m, item);
            continue;
        }
        /* Nothing usable on disk: what is open goes on. */
        if (models_look_at(m, item, again, &err) != ST_OK) continue;
    }
}

/* ---- adding ---- */

static enum status open_first(struct models *m, struct models_item *item, struct error *err)
{
    struct served *v = NULL;
    if (!is_bundle(item->path)) {
        error_set(err, ST_NOINPUT, "%s: is neither a bundle nor a folder of exported versions that may be served", item->path);
        return models_look_at(m, item, false, err);
    }
    TRY(open_version(m, item, 0, &v, err));
    put_versions(m, item, &v, 1);
    return ST_OK;
}

static enum status fill_item(struct models *m, struct models_item *item, const char *name, const char *path,
                             struct error *err)
{
    item->path = mem_strdup(path);
    if (!item->path) return mem_error(err, path, 0);
    item->has_given_name = name != NULL;
    return name ? set_name(m, item, name, err) : ST_OK;
}

/* open: at least one version must be. */
static enum status add(struct models *m, const char *name, const char *path, bool open, struct error *err)
{
    struct models_item *items = mem_resize(m->items, m->n_items + 1, sizeof *items);
    if (!items) return mem_error(err, path, 0);
    m->items = items;
    struct models_item *item = &items[m->n_items];
    memset(item, 0, sizeof *item);
    pthread_mutex_init(&item->lock, NULL);
    enum status st = fill_item(m, item, name, path, err);
    if (st == ST_OK && open) st = open_first(m, item, err);
    if (st == ST_OK)
        m->n_items++;
    else
        close_item(item);
    return st;
}

enum status models_add(struct models *m, const char *name, const char *path, struct error *err)
{
    return add(m, name, path, true, err);
}

bool models_is_folder(const char *path)
{
    struct stat s;
    return stat(path, &s) == 0 && !is_bundle(path);
}

enum status models_expect(struct models *m, const char *name, const char *path, struct error *err)
{
    return add(m, name, path, false, err);
}

/* ---- requests ---- */

struct models_item *models_find(struct models *m, const char *name, size_t n)
{
    for (size_t i = 0; i < m->n_items; i++) {
        const char *own = m->items[i].name;
        if (own && strlen(own) == n && !memcmp(own, name, n)) return &m->items[i];
    }
    return NULL;
}

struct served *models_hold(struct models_item *item, uint64_t version)
{
    pthread_mutex_lock(&item->lock);
    struct served *v = version ? open_one(item, version) : item->n_versions ? item->versions[0] : NULL;
    if (v) served_hold(v);
    pthread_mutex_unlock(&item->lock);
    return v;
}

size_t models_hold_all(struct models_item *item, struct served *out[MODELS_MAX_VERSIONS])
{
    pthread_mutex_lock(&item->lock);
    size_t n = item->n_versions;
    for (size_t i = 0; i < n; i++) {
        served_hold(item->versions[i]);
        out[i] = item->versions[i];
    }
    pthread_mutex_unlock(&item->lock);
    return n;
}
