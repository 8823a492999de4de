/* The bundle that a delta is made against. */
#include "serve/export/export_impl.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/os/presence.h"
#include "common/store/ckpt/ckpt_erasure.h"

enum { MAX_SHOWN = 5 /* versions in a hint */ };

/* ---- what could be one ---- */

/* A complete version without projected rows: what a delta can be made against. */
struct candidate {
    uint64_t step;
    char checkpoint[33]; /* digest of the checkpoint that it was exported from */
    bool same_form;      /* its rows are kept as those of the delta will be */
};

static bool read_header(const struct export *e, const struct bundle *b, struct candidate *c)
{
    const char *checkpoint, *rows;
    uint64_t projected;
    if (node_get(b->header, "base") || bundle_number(b, "projected", &projected, NULL) != ST_OK || projected ||
        bundle_number(b, "step", &c->step, NULL) != ST_OK || bundle_text(b, "rows", &rows, NULL) != ST_OK ||
        bundle_text(b, "checkpoint", &checkpoint, NULL) != ST_OK)
        return false;
    c->same_form = !strcmp(rows, section_type_name(e->spec->rows));
    snprintf(c->checkpoint, sizeof c->checkpoint, "%s", checkpoint);
    return true;
}

/* False if the version is none. One that cannot be opened is passed over with a warning. */
static bool read_candidate(const struct export *e, const struct version_folder *f, uint64_t version,
                           struct candidate *c)
{
    char path[PATH_MAX];
    struct bundle *b;
    struct error why;
    if (!presence_may_exist(version_folder_bundle(f, version, path))) return false; /* ONNX, perhaps */
    if (bundle_open(path, BUNDLE_CHECK_SMALL | BUNDLE_MAPPED, &b, &why) != ST_OK) {
        if (e->spec->warn) e->spec->warn(NULL, why.text);
        return false;
    }
    bool is_candidate = read_header(e, b, c);
    bundle_close(b);
    return is_candidate;
}

/* The newest of the form that is wanted, else the newest, of a checkpoint where one is named;
 * 0: none. */
static enum status pick(const struct export *e, struct destination *d, const char *checkpoint, uint64_t *out,
                        struct error *err)
{
    struct version_numbers all;
    *out = 0;
    enum status st = destination_list_exports(d, &all, err);
    if (st == ST_NOINPUT && !presence_may_be_dir(d->folder.dir)) return ST_OK;
    for (size_t i = 0; st == ST_OK && i < all.n; i++) {
        struct candidate c;
        st = destination_fetch(d, all.v[i], err);
        if (st != ST_OK || !read_candidate(e, &d->folder, all.v[i], &c)) continue;
        if (checkpoint && strcmp(c.checkpoint, checkpoint) != 0) continue;
        if (c.same_form || !*out) *out = all.v[i];
        if (c.same_form) break;
    }
    mem_free(all.v);
    return st;
}

/* ---- what does not fit ---- */

/* Says which versions in -o would do. */
static enum status hint_candidates(const struct export *e, enum status st, struct error *err)
{
    char text[256];
    size_t at = 0, n = 0;
    struct version_numbers all;
    const struct version_folder *f = &e->destination->folder;
    enum status listed = version_folder_list(f->dir, &all, NULL);
    for (size_t i = 0; listed == ST_OK && i < all.n; i++) {
        struct candidate c;
        if (!read_candidate(e, f, all.v[i], &c) || ++n > MAX_SHOWN) continue;
        at += (size_t)snprintf(text + at, sizeof text - at, "%s%" PRIu64 " (step %" PRIu64 ")", at ? ", " : "",
                               all.v[i], c.step);
    }
    mem_free(all.v);
    if (!n)
        return error_hint(err, st, "%s has no full version yet; export one first, without --delta-from", e->spec->dir);
    if (n > MAX_SHOWN) snprintf(text + at, sizeof text - at, " and %zu more", n - MAX_SHOWN);
    return error_hint(err, st, "the full versions in %s are: %s; use one of them as the base, or export a full "
                               "version without --delta-from",
                      e->spec->dir, text);
}

static enum status misfit(const struct export *e, const char *why, struct error *err)
{
    error_set(err, ST_MISMATCH, "--delta-from %s: %s", e->spec->delta_from, why);
    return error_hint(err, ST_MISMATCH, "export a full version, without --delta-from");
}

static enum status no_base(const struct export *e, const char *why, struct error *err)
{
    error_set(err, ST_MISMATCH, "--delta-from %s: %s", e->spec->delta_from, why);
    return hint_candidates(e, ST_MISMATCH, err);
}

static enum status check_settings(const struct export *e, struct error *err)
{
    char *diff = NULL;
    size_t n = 0;
    TRY(settings_diff_model(e->base->settings, e->settings, &diff, &n, err));
    enum status st = n ? misfit(e, diff, err) : ST_OK;
    mem_free(diff);
    return st;
}

/* A delta only hides rows and states, and its base would keep those of erased ids. */
static enum status check_erasure(const struct export *e, struct error *err)
{
    uint64_t of_base = 0, own = ckpt_last_erasure(e->ckpt).mark;
    if (!own || (bundle_whole(node_get(e->base->bundle->header, "erasure"), &of_base) && of_base == own))
        return ST_OK;
    return misfit(e, "the base still has ids that 'mtps forget' has erased from the checkpoint", err);
}

/* A delta finds its base beside itself: both are versions in one folder. */
static enum status check_place(const struct export *e, struct error *err)
{
    char base[PATH_MAX], dir[PATH_MAX];
    if (!realpath(e->base->bundle->path, base) || !realpath(e->destination->folder.dir, dir))
        return no_base(e, "the base version must be in the output folder (-o)", err);
    char *slash = strrchr(base, '/');
    *slash = '\0';
    char want[PATH_MAX + 32];
    snprintf(want, sizeof want, "%s/%" PRIu64, dir, e->base->info.version);
    return !strcmp(base, want) && !strcmp(slash + 1, BUNDLE_FILE)
               ? ST_OK
               : no_base(e, "the base must be one of the numbered versions in the output folder (-o)", err);
}

/* ---- which one is meant ---- */

static bool is_run(const char *path)
{
    char below[PATH_MAX];
    int n = snprintf(below, sizeof below, "%s/checkpoints", path);
    return n > 0 && (size_t)n < sizeof below && file_is_dir(below);
}

static enum status read_digest(void *digest, struct ckpt *c, struct error *err)
{
    TRY(ckpt_digest(c, digest, err));
    return ckpt_check_rest(c, err);
}

/* The version in -o that was exported from a checkpoint. */
static enum status find_by_checkpoint(const struct export *e, char out[PATH_MAX], struct error *err)
{
    char hex[33];
    struct digest digest;
    uint64_t version;
    TRY(ckpt_use(e->spec->delta_from, e->spec->warn, read_digest, &digest, err));
    digest_hex(&digest, hex);
    TRY(pick(e, e->destination, hex, &version, err));
    version_folder_version(&e->destination->folder, version, out);
    return version ? ST_OK : no_base(e, "the output folder (-o) has no full version that was exported from this "
                                        "checkpoint", err);
}

static enum status find_newest(const struct export *e, struct destination *d, char out[PATH_MAX], struct error *err)
{
    uint64_t version;
    TRY(pick(e, d, NULL, &version, err));
    version_folder_version(&d->folder, version, out);
    return version ? ST_OK : no_base(e, "this folder contains no full version", err);
}

static enum status find_at_address(const struct export *e, char out[PATH_MAX], struct error *err)
{
    struct destination *d = e->destination;
    char from[PATH_MAX];
    size_t n = strlen(d->address);
    TRY(bucket_join(from, e->spec->delta_from, "", err));
    bool is_inside = !strncmp(from, d->address, n) && from[n] == '/';
    if (is_inside && !from[n + 1]) return find_newest(e, d, out, err);
    uint64_t version = is_inside ? bucket_name_parse(from + n + 1).version : 0;
    if (!version) {
        error_set(err, ST_USAGE, "--delta-from %s: the base of a delta must be at the address that the delta is "
                                 "exported to", e->spec->delta_from);
        return error_hint(err, ST_USAGE, "give %s/N for version N, or %s for its newest full version", d->address,
                          d->address);
    }
    TRY(destination_fetch(d, version, err));
    if (file_exists(version_folder_version(&d->folder, version, out))) return ST_OK;
    return error_wrap(err, bucket_has_no_version(e->spec->delta_from, err), "--delta-from");
}

/* A bundle or the folder of a version as it is; of a folder of versions the newest complete
 * one; of a checkpoint or a run the version that was exported from it. */
static enum status find_base(const struct export *e, char out[PATH_MAX], struct error *err)
{
    const char *from = e->spec->delta_from;
    if (*e->destination->address) return find_at_address(e, out, err);
    if (ckpt_is(from) || is_run(from)) return find_by_checkpoint(e, out, err);
    TRY(bucket_join(out, from, BUNDLE_FILE, err));
    if (!file_is_dir(from) || file_exists(out)) {
        snprintf(out, PATH_MAX, "%s", from);
        return ST_OK;
    }
    struct destination folder;
    enum status st = destination_open(&folder, from, WRITER_SCRATCH, err);
    if (st == ST_OK) st = find_newest(e, &folder, out, err);
    destination_close(&folder);
    return st;
}

static size_t count_bases(const struct mtps_model *m)
{
    size_t n = 0;
    while ((m = m->base)) n++;
    return n;
}

/* The base's checkpoint, when this one has come from it by increments and no row goes but by removal. */
static const struct ckpt *find_since(const struct export *e)
{
    const char *manifest;
    uint64_t min_count, max_age;
    const struct bundle *b = e->base->bundle;
    const struct ckpt *c = e->ckpt;
    if (!node_get(b->header, "manifest") || bundle_text(b, "manifest", &manifest, NULL) != ST_OK) return NULL;
    if (bundle_number(b, "min_count", &min_count, NULL) != ST_OK || bundle_number(b, "max_age", &max_age, NULL) != ST_OK)
        return NULL;
    if (min_count || max_age || e->spec->min_count || e->spec->max_age) return NULL;
    while (c && strcmp(ckpt_sha256(c), manifest) != 0) c = ckpt_base(c);
    return c;
}

static enum status load_base(struct export *e, const char *path, struct error *err)
{
    enum status st = loaded_open(path, BUNDLE_CHECK_ALL | BUNDLE_WATCHED | (e->spec->mmap ? BUNDLE_MAPPED : 0), &e->base, err);
    return st == ST_NOINPUT ? hint_candidates(e, error_wrap(err, st, "--delta-from"), err) : st;
}

enum status export_open_base(struct export *e, struct error *err)
{
    char path[PATH_MAX];
    if (!e->spec->delta_from) return ST_OK;
    enum status st = find_base(e, path, err);
    if (st == ST_OK) st = load_base(e, path, err);
    if (st == ST_DATA) {
        error_wrap(err, st, "--delta-from: the base is damaged, so this version is a full one");
        if (e->spec->warn) e->spec->warn(NULL, err->text);
        return ST_OK;
    }
    TRY(st);
    const struct mtps_model *b = e->base;
    if (count_bases(b) == LOADED_MOST_BASES) return misfit(e, "the chain of deltas has reached its maximum length of 16", err);
    if (b->parts.n) return misfit(e, "the base was published by a running job, which removes it in time", err);
    TRY(check_place(e, err));
    if (b->tables.projected_width) return misfit(e, "the base was exported with --project, which deltas do not support", err);
    TRY(check_settings(e, err));
    TRY(check_erasure(e, err));
    if (b->kinds->n != e->kinds->n) return misfit(e, "the base has different embedding tables than the checkpoint", err);
    for (size_t t = 0; t < e->kinds->n; t++) {
        const char *name = e->kinds->name[t];
        if (strcmp(b->kinds->name[t], name) != 0) return misfit(e,
                "the base has different embedding tables than the checkpoint", err);
        if (b->tables.v[t].type != e->spec->rows)
            return misfit(e, "the base stores its embedding rows in a different type; pass the same --rows as for "
                             "the base", err);
        if (b->kinds->dim[t] != ckpt_table(e->ckpt, e->table[t])->dim)
            return misfit(e, "the embedding tables of the base have a different dim than those of the checkpoint", err);
    }
    e->since = find_since(e);
    return ST_OK;
}
