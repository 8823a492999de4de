/* The folder of checkpoints: finding, keeping and removing them. */
#include "common/store/ckpt/ckpt_internal.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <jansson.h>

#include "common/base/os/address.h"
#include "common/base/os/atomic_file.h"
#include "common/base/os/presence.h"
#include "common/base/os/shared_file.h"
#include "common/base/os/unique.h"
#include "common/base/text/shell_quote.h"
#include "common/store/ckpt/ckpt_attach.h"
#include "common/store/ckpt/ckpt_peek.h"
#include "common/store/history.h"
#include "common/store/mirror/fetch.h"
#include "common/store/run_dir.h"
#include "common/store/unfinished_run.h"

struct entry {
    uint64_t step;
    const char *name; /* within names */
    bool needed;      /* a checkpoint that stays builds on it */
};

struct listing {
    const char **names;
    struct entry *v; /* newest first */
    size_t n;
};

static int newest_first(const void *a, const void *b)
{
    uint64_t x = ((const struct entry *)a)->step, y = ((const struct entry *)b)->step;
    return x < y ? 1 : x > y ? -1 : 0;
}

/* Lists the folder, and once more if a checkpoint has stepped aside for its successor. */
static enum status list_settled(const char *dir, const char ***names, size_t *n, struct error *err)
{
    TRY(presence_list(dir, names, n, err));
    for (size_t i = 0; i < *n; i++) {
        if (strncmp((*names)[i], CKPT_ASIDE, strlen(CKPT_ASIDE)) != 0) continue;
        ckpt_await_exchange(dir, (*names)[i] + strlen(CKPT_ASIDE));
        mem_free(*names);
        *names = NULL;
        return presence_list(dir, names, n, err);
    }
    return ST_OK;
}

/* Every step-* entry; no folder counts as an empty one. */
static enum status list_steps(const char *dir, struct listing *out, struct error *err)
{
    size_t n;
    *out = (struct listing){0};
    TRY(list_settled(dir, &out->names, &n, err));
    if (!n) return ST_OK;
    out->v = mem_array(n, sizeof *out->v);
    if (!out->v) {
        mem_free(out->names);
        return mem_error(err, dir, n * sizeof *out->v);
    }
    for (size_t i = 0; i < n; i++)
        if (ckpt_parse_name(out->names[i], &out->v[out->n].step)) {
            out->v[out->n].needed = false;
            out->v[out->n++].name = out->names[i];
        }
    if (out->n) qsort(out->v, out->n, sizeof *out->v, newest_first);
    return ST_OK;
}

static void listing_close(struct listing *l)
{
    mem_free(l->names);
    mem_free(l->v);
}

static enum status join(const char *dir, const char *name, char **out, struct error *err)
{
    char path[CKPT_PATH];
    TRY(manifest_path(dir, name, path, sizeof path, err));
    *out = mem_strdup(path);
    return *out ? ST_OK : mem_error(err, path, strlen(path));
}

/* ---- newest, resolve ---- */

struct search {
    void (*warn)(void *, const char *);
    void *arg;
    bool to_load;
    bool to_resume;                /* the files of counters are verified too */
    const struct history *history; /* of a run that is named by the user; else NULL */
};

/* Not the checkpoint's fault: looking at an older one would hide the trouble. */
static bool must_stop(enum status st)
{
    return st == ST_NOMEM || st == ST_INTERNAL || st == ST_BUSY;
}

/* Warns unless the checkpoint has the current model of its job. One that a rollback has undone is
 * ST_NOINPUT, and is closed. */
static enum status check_currency(const struct search *how, struct ckpt **c,
                                  struct error *why)
{
    enum ckpt_currency currency =
        how->history ? history_currency(how->history, *c, why) : CKPT_CURRENT;
    if (currency == CKPT_UNDONE) {
        ckpt_close(*c);
        *c = NULL;
        return ST_NOINPUT;
    }
    if (currency != CKPT_CURRENT && how->warn) how->warn(how->arg, why->text);
    return ST_OK;
}

/* The newest that holds, hashes and all; *out NULL: none. */
static enum status first_valid(const char *dir, const struct listing *l,
                               const struct search *how, struct ckpt **out,
                               struct error *err)
{
    for (size_t i = 0; i < l->n; i++) {
        char *candidate;
        struct error why;
        TRY(join(dir, l->v[i].name, &candidate, err));
        enum status st = how->to_load ? ckpt_open_to_load(candidate, out, &why)
                                      : ckpt_open(candidate, true, out, &why);
        mem_free(candidate);
        if (st == ST_OK && how->to_resume &&
            (st = ckpt_check_attached(*out, &why)) != ST_OK) {
            ckpt_close(*out);
            *out = NULL;
        }
        if (st == ST_OK) st = check_currency(how, out, &why);
        if (st == ST_OK) return ST_OK;
        if (how->warn) {
            error_wrap(&why, st, "checkpoint %s skipped", l->v[i].name);
            how->warn(how->arg, why.text);
        }
        if (must_stop(st)) return error_set(err, st, "%s", why.text);
    }
    return ST_OK;
}

static enum status open_newest(const char *dir, const struct search *how,
                               struct ckpt **out, struct error *err)
{
    struct listing l;
    *out = NULL;
    TRY(list_steps(dir, &l, err));
    enum status st = first_valid(dir, &l, how, out, err);
    listing_close(&l);
    return st;
}

/* Its path in place of an open checkpoint; NULL of none. */
static enum status close_for_path(struct ckpt *c, char **path, struct error *err)
{
    *path = c ? mem_strdup(ckpt_path(c)) : NULL;
    enum status st = c && !*path ? mem_error(err, "path", strlen(ckpt_path(c))) : ST_OK;
    ckpt_close(c);
    return st;
}

static enum status newest_path(const char *dir, const struct search *how, char **path,
                               struct error *err)
{
    struct ckpt *c;
    TRY(open_newest(dir, how, &c, err));
    return close_for_path(c, path, err);
}

enum status ckpt_newest(const char *dir, void (*warn)(void *, const char *), void *arg,
                        char **path, struct error *err)
{
    return newest_path(dir, &(struct search){warn, arg, false, false, NULL}, path, err);
}

enum status ckpt_newest_to_load(const char *dir, void (*warn)(void *, const char *),
                                void *arg, char **path, struct error *err)
{
    return newest_path(dir, &(struct search){warn, arg, true, false, NULL}, path, err);
}

struct ckpt *ckpt_newest_of_run(const char *run_dir)
{
    char folder[PATH_MAX], *path = NULL;
    struct ckpt *ckpt = NULL;
    struct error why;
    run_dir_path(folder, run_dir, RUN_CHECKPOINTS);
    const bool is_open = ckpt_newest_to_load(folder, NULL, NULL, &path, &why) == ST_OK && path &&
                         ckpt_open(path, false, &ckpt, &why) == ST_OK;
    mem_free(path);
    return is_open ? ckpt : NULL;
}

enum status ckpt_newest_to_resume(const char *dir, void (*warn)(void *, const char *),
                                  void *arg, char **path, struct error *err)
{
    return newest_path(dir, &(struct search){warn, arg, true, true, NULL}, path, err);
}

/* The checkpoint that DIR/best.json names; *path NULL when there is no such file. */
static enum status read_best(const char *dir, const char *ckpt_dir, char **path,
                             struct error *err)
{
    char file[CKPT_PATH], *text;
    size_t bytes;
    uint64_t step;
    TRY(manifest_path(dir, "best.json", file, sizeof file, err));
    if (!presence_may_exist(file)) return ST_OK;
    struct error why;
    const enum status read = file_read_all(file, &text, &bytes, 1 << 20, &why);
    if (read != ST_OK) {
        /* If the folder of checkpoints cannot be read either, report that error and not the one of best.json. */
        struct listing steps;
        TRY(list_steps(ckpt_dir, &steps, err));
        listing_close(&steps);
        if (!presence_is_found(
                file, "the best checkpoint is unknown, so the newest one is tried"))
            return ST_OK;
        if (err) *err = why;
        return read;
    }
    json_t *root = json_loadb(text, bytes, JSON_REJECT_DUPLICATES, NULL);
    mem_free(text);
    const char *name = json_string_value(json_object_get(root, "checkpoint"));
    enum status st = ST_OK;
    if (!name || !ckpt_parse_name(name, &step)) {
        error_set(err, ST_NOINPUT,
                  "%s: the file does not contain a valid checkpoint name", file);
        st = error_hint(err, ST_NOINPUT,
                        "name a checkpoint in %s, or delete the file to use the newest",
                        ckpt_dir);
    } else {
        st = join(ckpt_dir, name, path, err);
    }
    json_decref(root);
    return st;
}

/* best.json is in the folder of checkpoints, or else in the run directory. */
static enum status find_best(const char *run, const char *dir, char **path,
                             struct error *err)
{
    *path = NULL;
    TRY(read_best(dir, dir, path, err));
    return *path || !strcmp(run, dir) ? ST_OK : read_best(run, dir, path, err);
}

/* *out stays NULL when the checkpoint is damaged or missing. */
static enum status open_best(const char *path, const struct search *how,
                             struct ckpt **out, struct error *err)
{
    struct error why;
    enum status st = how->to_load ? ckpt_open_to_load(path, out, &why)
                                  : ckpt_open(path, true, out, &why);
    if (st == ST_OK) return ST_OK;
    *out = NULL;
    if (must_stop(st)) return error_set(err, st, "%s", why.text);
    error_wrap(&why, st,
               "the best checkpoint is skipped in favour of the newest valid one");
    if (how->warn) how->warn(how->arg, why.text);
    return ST_OK;
}

/* Reports that `dir` has no usable checkpoint. Verifying helps only if it has damaged ones. */
static enum status refuse_folder(const char *run, const char *dir, struct error *err)
{
    struct listing l;
    TRY(list_steps(dir, &l, err));
    const size_t n_steps = l.n;
    listing_close(&l);
    error_set(err, ST_NOINPUT, "%s: contains no usable checkpoint", dir);
    if (n_steps)
        return error_hint(err, ST_NOINPUT,
                          "run `mtps ckpt verify %s` to see what is wrong",
                          shell_word(run).text);
    return error_hint(
        err, ST_NOINPUT, "name the directory of a run that has saved a checkpoint%s",
        strcmp(run, dir) ? "" : "; for a bundle, name the run that it came from");
}

/* Opens the run's best checkpoint or, if it has none, its newest valid checkpoint. */
static enum status find_in(const char *run, const char *dir, const struct search *how,
                           struct ckpt **newest, struct error *err)
{
    char *best = NULL;
    TRY(find_best(run, dir, &best, err));
    enum status st = best ? open_best(best, how, newest, err) : ST_OK;
    mem_free(best);
    if (st != ST_OK || *newest) return st;
    TRY(open_newest(dir, how, newest, err));
    if (*newest) return ST_OK;
    return refuse_folder(run, dir, err);
}

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

bool ckpt_is(const char *path)
{
    char inner[CKPT_PATH];
    uint64_t step;
    if (manifest_path(path, MANIFEST_NAME, inner, sizeof inner, NULL) != ST_OK)
        return false;
    return file_exists(inner) || ckpt_parse_name(base_name(path), &step);
}

/* A damaged journal is no reason to refuse a checkpoint, which may be all that is left. */
static void read_history(const char *run, const struct search *how, struct history *h)
{
    struct error why;
    if (history_read(run, h, &why) == ST_OK || !how->warn) return;
    error_wrap(&why, ST_OK, "the checkpoint cannot be compared with its job");
    how->warn(how->arg, why.text);
}

/* A checkpoint that is named is used as it is, but a rollback of it deserves a warning. */
static void warn_if_undone(const char *path, const struct search *how)
{
    char run[CKPT_PATH];
    struct history h;
    struct ckpt *c;
    struct error why;
    if (!how->warn || manifest_path(path, "../..", run, sizeof run, NULL) != ST_OK ||
        !journal_exists(run) || ckpt_open(path, false, &c, NULL) != ST_OK)
        return;
    read_history(run, how, &h);
    if (history_currency(&h, c, &why) == CKPT_UNDONE) how->warn(how->arg, why.text);
    history_close(&h);
    ckpt_close(c);
}

/* `path` is a run directory, or its folder of checkpoints. */
static enum status find_in_run(const char *path, struct search how, struct ckpt **newest,
                               struct error *err)
{
    char inner[CKPT_PATH], outer[CKPT_PATH];
    struct history h = {0};
    TRY(manifest_path(path, "checkpoints", inner, sizeof inner, err));
    TRY(manifest_path(path, "..", outer, sizeof outer, err));
    bool is_run = presence_may_be_dir(inner);
    const char *run = is_run ? path : outer;
    if (journal_exists(run)) read_history(run, &how, &h);
    how.history = &h;
    enum status st = find_in(path, is_run ? inner : path, &how, newest, err);
    history_close(&h);
    return st;
}

/* One of the two: the path of the one that is named, or that of a run, open. */
static enum status find(const char *given, const struct search *how, char **named,
                        struct ckpt **newest, struct error *err)
{
    char local[PATH_MAX];
    *named = NULL;
    *newest = NULL;
    if (address_is(given)) TRY(fetch_for_reading(given, FETCH_CHOSEN, local, err));
    const char *path = address_is(given) ? local : given;
    if (!presence_may_be_dir(path)) {
        error_set(err, ST_NOINPUT, "%s: no such folder", path);
        return error_hint(err, ST_NOINPUT,
                          "name a run directory, or a checkpoint in its "
                          "checkpoints/ folder");
    }
    if (ckpt_is(path)) {
        warn_if_undone(path, how);
        *named = mem_strdup(path);
        return *named ? ST_OK : mem_error(err, path, strlen(path));
    }
    TRY(find_in_run(path, *how, newest, err));
    if (how->warn) unfinished_run_warn(given, path, *newest, how->warn, how->arg);
    return ST_OK;
}

static enum status resolve(const char *path, const struct search *how, char **out,
                           struct error *err)
{
    struct ckpt *newest;
    *out = NULL;
    TRY(find(path, how, out, &newest, err));
    return *out ? ST_OK : close_for_path(newest, out, err);
}

enum status ckpt_resolve(const char *path, void (*warn)(void *, const char *), void *arg,
                         char **out, struct error *err)
{
    return resolve(path, &(struct search){warn, arg, false, false, NULL}, out, err);
}

enum status ckpt_resolve_to_load(const char *path, void (*warn)(void *, const char *),
                                 void *arg, char **out, struct error *err)
{
    return resolve(path, &(struct search){warn, arg, true, false, NULL}, out, err);
}

enum status ckpt_open_resolved(const char *path, void (*warn)(void *, const char *),
                               void *arg, struct ckpt **out, struct error *err)
{
    char *named;
    TRY(find(path, &(struct search){warn, arg, false, false, NULL}, &named, out, err));
    if (!named) return ST_OK;
    enum status st = ckpt_open(named, true, out, err);
    mem_free(named);
    return st;
}

/* ---- peeking ---- */

/* The first checkpoint that find_in() would try, of those that exist. */
static enum status first_choice(const char *run, const char *dir, char **out,
                                struct error *err)
{
    struct listing l;
    TRY(find_best(run, dir, out, err));
    if (*out && presence_may_be_dir(*out)) return ST_OK;
    mem_free(*out);
    *out = NULL;
    TRY(list_steps(dir, &l, err));
    const enum status st =
        l.n ? join(dir, l.v[0].name, out, err) : refuse_folder(run, dir, err);
    listing_close(&l);
    return st;
}

static enum status peek(const char *path, enum fetch_scope scope, char **out,
                        struct error *err)
{
    char local[PATH_MAX], inner[CKPT_PATH];
    TRY(fetch_for_reading(path, scope, local, err));
    TRY(manifest_path(local, "checkpoints", inner, sizeof inner, err));
    if (!ckpt_is(local))
        return first_choice(local, presence_may_be_dir(inner) ? inner : local, out, err);
    *out = mem_strdup(local);
    return *out ? ST_OK : mem_error(err, path, strlen(local));
}

enum status ckpt_peek(const char *path, char **out, struct error *err)
{
    return peek(path, FETCH_MANIFEST, out, err);
}

enum status ckpt_peek_state(const char *path, struct ckpt **out, struct error *err)
{
    char *folder = NULL;
    TRY(peek(path, FETCH_STATE, &folder, err));
    const enum status st = ckpt_open_state(folder, out, err);
    mem_free(folder);
    return st;
}

/* ---- retention ---- */

/* What somebody still reads may not go now (NFS keeps it as .nfs...): it is swept by the next
 * start, and no reason to fail. */
static void remove_trash(const char *path)
{
    enum status st = file_remove_tree(path, NULL);
    (void)st;
}

/* Out of sight by one rename, then removed: a crash in between leaves only trash. */
static enum status remove_checkpoint(const char *dir, const char *name, struct error *err)
{
    char path[CKPT_PATH], trash[CKPT_PATH];
    TRY(manifest_path(dir, name, path, sizeof path, err));
    int n =
        snprintf(trash, sizeof trash, "%s/.trash-%s-%08x", dir, name, unique_number());
    if (n < 0 || (size_t)n >= sizeof trash)
        return error_set(err, ST_IO, "%s: the path is too long", dir);
    if (shared_file_rename(path, trash))
        return error_set(err, ST_IO, "%s: cannot rename it for deletion: %s", path,
                         strerror(errno));
    remove_trash(trash);
    return ST_OK;
}

enum status ckpt_remove(const char *path, struct error *err)
{
    char dir[CKPT_PATH];
    const char *slash = strrchr(path, '/');
    snprintf(dir, sizeof dir, "%.*s", slash ? (int)(slash - path) : 1,
             slash ? path : ".");
    return remove_checkpoint(dir, slash ? slash + 1 : path, err);
}

static bool was_skipped(const char *path)
{
    char mark[CKPT_PATH];
    return manifest_path(path, CKPT_SKIPPED, mark, sizeof mark, NULL) == ST_OK &&
           file_exists(mark);
}

void ckpt_unmark_skipped(const struct ckpt *c)
{
    char mark[CKPT_PATH];
    for (; c; c = ckpt_base(c))
        if (manifest_path(ckpt_path(c), CKPT_SKIPPED, mark, sizeof mark, NULL) == ST_OK)
            unlink(mark);
}

bool ckpt_looks_whole(const char *path, struct manifest *m)
{
    bool ok = !was_skipped(path);
    for (size_t i = 0; i < m->n_files && ok; i++)
        ok = manifest_check_file(path, &m->files[i], false, NULL) == ST_OK;
    return ok;
}

/* Manifest and sizes only: retention runs after every save. Gives the base's name, "" for none. */
static bool looks_valid(const char *dir, const char *name, char base[CKPT_BASE_NAME])
{
    char path[CKPT_PATH];
    struct manifest m;
    base[0] = '\0';
    if (manifest_path(dir, name, path, sizeof path, NULL) != ST_OK) return false;
    if (manifest_read_without_tensors(path, &m, NULL) != ST_OK) return false;
    bool ok = ckpt_looks_whole(path, &m);
    if (m.meta.base) snprintf(base, CKPT_BASE_NAME, "%s", m.meta.base);
    manifest_close(&m);
    return ok;
}

static enum status mark_skipped(const char *dir, const char *name, struct error *err)
{
    char path[CKPT_PATH], mark[CKPT_PATH], base[CKPT_BASE_NAME];
    if (!looks_valid(dir, name, base)) return ST_OK;
    TRY(manifest_path(dir, name, path, sizeof path, err));
    TRY(manifest_path(path, CKPT_SKIPPED, mark, sizeof mark, err));
    return file_write_atomic(mark, "", 0, err);
}

enum status ckpt_mark_skipped(const char *dir, const struct ckpt *resumed,
                              struct error *err)
{
    struct listing l;
    enum status st = ST_OK;
    ckpt_unmark_skipped(resumed);
    TRY(list_steps(dir, &l, err));
    for (size_t i = 0; i < l.n && st == ST_OK; i++) {
        if (!strcmp(l.v[i].name, base_name(ckpt_path(resumed)))) break;
        st = mark_skipped(dir, l.v[i].name, err);
    }
    listing_close(&l);
    return st;
}

/* Marks what this one builds on; false when one of them is not usable. Bases are older, so they
 * come later in the list. */
static bool mark_needed(const char *dir, const struct listing *l, size_t i)
{
    char base[CKPT_BASE_NAME];
    bool ok = looks_valid(dir, l->v[i].name, base);
    while (base[0]) {
        while (i < l->n && strcmp(l->v[i].name, base) != 0) i++;
        if (i == l->n) return false;
        l->v[i].needed = true;
        ok = looks_valid(dir, l->v[i].name, base) && ok;
    }
    return ok;
}

static bool is_full(const char *dir, const char *name)
{
    char base[CKPT_BASE_NAME];
    return looks_valid(dir, name, base) && !base[0];
}

/* Whether the checkpoint looks invalid only because it cannot be read. Any older one may be its base. */
static bool is_hidden(const char *dir, const char *name)
{
    char path[CKPT_PATH], base[CKPT_BASE_NAME];
    return !looks_valid(dir, name, base) &&
           manifest_path(dir, name, path, sizeof path, NULL) == ST_OK &&
           presence_is_unreadable(
               path,
               "this checkpoint and the older ones are kept until it is readable or removed");
}

static bool is_among(const char *name, const char *const *paths, size_t n)
{
    while (n--)
        if (paths[n] && !strcmp(base_name(paths[n]), name)) return true;
    return false;
}

enum status ckpt_retire(const char *dir, size_t keep, const char *best, struct error *err)
{
    return ckpt_retire_except(dir, keep, &best, 1, err);
}

enum status ckpt_retire_except(const char *dir, size_t keep, const char *const *spared,
                               size_t n_spared, struct error *err)
{
    enum { LEAST = 2 };
    struct listing l;
    size_t valid = 0, full = 0;
    enum status st = ST_OK;
    if (keep < LEAST) keep = LEAST;
    TRY(list_steps(dir, &l, err));
    /* From the newest on, so that none is without its base at any moment. */
    for (size_t i = 0; i < l.n && st == ST_OK && !is_hidden(dir, l.v[i].name); i++) {
        if (full < LEAST && is_full(dir, l.v[i].name)) {
            l.v[i].needed = true; /* damage in one base must not cost the whole run */
            full++;
        }
        if (valid < keep)
            valid += mark_needed(dir, &l, i);
        else if (is_among(l.v[i].name, spared, n_spared))
            (void)mark_needed(dir, &l, i);
        else if (!l.v[i].needed)
            st = remove_checkpoint(dir, l.v[i].name, err);
    }
    listing_close(&l);
    return st;
}

static bool is_leftover(const char *name)
{
    return !strncmp(name, ".tmp-", strlen(".tmp-")) || !strncmp(name, ".trash-", strlen(".trash-"));
}

enum status ckpt_sweep(const char *dir, struct error *err)
{
    const char **names;
    size_t n;
    enum status st = ST_OK;
    if (!file_is_dir(dir)) return ST_OK;
    atomic_file_sweep(dir);
    TRY(file_list(dir, &names, &n, err));
    for (size_t i = 0; i < n && st == ST_OK; i++) {
        char path[CKPT_PATH];
        if (!is_leftover(names[i])) continue;
        st = manifest_path(dir, names[i], path, sizeof path, err);
        if (st == ST_OK) remove_trash(path);
    }
    mem_free(names);
    return st;
}
