#include "worker/hot/plan/hot_source.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/os/address.h"
#include "common/base/os/file.h"
#include "common/store/ckpt/ckpt_erasure.h"
#include "common/store/ckpt/ckpt_imported.h"
#include "common/store/ckpt/ckpt_peek.h"
#include "common/store/earlier_run.h"
#include "common/store/run_dir.h"

void hot_source_describe(const struct ckpt *source, json_t *plan)
{
    const struct ckpt_meta *meta = ckpt_meta(source);
    struct manifest m;
    char digest[33];
    json_object_set_new(plan, "step", json_integer((json_int_t)meta->step));
    json_object_set_new(plan, "sha256", json_string(ckpt_sha256(source)));
    json_object_set_new(plan, "run_uuid", json_string(meta->run_uuid));
    if (!strcmp(meta->run_uuid, CKPT_IMPORT_UUID) && *meta->data_digest)
        json_object_set_new(plan, "vectors", json_string(meta->data_digest));
    if (manifest_read(ckpt_path(source), &m, NULL) != ST_OK) return;
    digest_hex(&m.digest, digest);
    json_object_set_new(plan, "digest", json_string(digest));
    manifest_close(&m);
}

json_t *hot_source_read_plan(const char *run_dir)
{
    char path[PATH_MAX];
    run_dir_path(path, run_dir, RUN_HOT_START);
    return json_load_file(path, 0, NULL);
}

/* Whether a checkpoint is the one from which a hot start began. Erasing ids changes a checkpoint's hashes but keeps
 * its step and run_uuid, so one that differs only in its hashes is SAME_IF_ERASED. */
enum likeness { SAME_MODEL, SAME_IF_ERASED, OTHER_MODEL };

static bool plan_has(const json_t *plan, const char *key, const char *value)
{
    const char *stored = json_string_value(json_object_get(plan, key));
    return stored && !strcmp(stored, value);
}

enum status hot_source_forget_plans(const char *run_dir, struct error *err)
{
    char path[PATH_MAX];
    run_dir_path(path, run_dir, RUN_HOT_START);
    if (file_exists(path)) TRY(file_remove_tree(path, err));
    run_dir_path(path, run_dir, RUN_HOLDOUT "/" RUN_HOT_START);
    return file_exists(path) ? file_remove_tree(path, err) : ST_OK;
}

/* ---- whether the source has changed ---- */

/* Compares a checkpoint, given by its manifest, with the one from which the run's hot start began. `plan`
 * (RUN/hot_start.json) records the step and the hashes of that one. If it has no SHA-256, an equal step is enough
 * for SAME_MODEL. */
static enum likeness compare_manifest(const json_t *plan, const struct manifest *m)
{
    char digest[33];
    digest_hex(&m->digest, digest);
    if ((uint64_t)json_integer_value(json_object_get(plan, "step")) != m->meta.step) return OTHER_MODEL;
    if (!json_object_get(plan, "sha256") || plan_has(plan, "sha256", m->sha256) || plan_has(plan, "digest", digest))
        return SAME_MODEL;
    const bool may_be_same_run = !json_object_get(plan, "run_uuid") || plan_has(plan, "run_uuid", m->meta.run_uuid);
    const bool is_import = !strcmp(m->meta.run_uuid, CKPT_IMPORT_UUID);
    return may_be_same_run && !is_import ? SAME_IF_ERASED : OTHER_MODEL;
}

static enum likeness compare_checkpoint(const json_t *plan, const char *path)
{
    struct manifest m;
    if (manifest_read(path, &m, NULL) != ST_OK) return SAME_MODEL;
    const enum likeness likeness = compare_manifest(plan, &m);
    manifest_close(&m);
    return likeness;
}

static bool lacks_erasure(const char *path)
{
    struct ckpt *c;
    struct error ignored;
    if (ckpt_peek_state(path, &c, &ignored) != ST_OK) return false;
    const bool lacks = !ckpt_last_erasure(c).mark;
    ckpt_close(c);
    return lacks;
}

/* Whether a hot start from `from` would now load another model than `plan` records. Like a real hot start, it skips
 * damaged and rolled-back checkpoints. */
static bool would_load_other(const json_t *plan, const char *from)
{
    char *path;
    struct error ignored;
    if (ckpt_resolve_to_load(from, NULL, NULL, &path, &ignored) != ST_OK) return false;
    const enum likeness likeness = compare_checkpoint(plan, path);
    const bool is_other = likeness == OTHER_MODEL || (likeness == SAME_IF_ERASED && lacks_erasure(path));
    mem_free(path);
    return is_other;
}

/* Whether the checkpoint at `path` belongs to this run itself. With --fresh, a run may hot-start from the previous
 * run in its own directory or mirror. hot_start.from then leads to the new run's own checkpoints, which must not be
 * mistaken for a changed source. */
static bool is_own_checkpoint(const char *run_dir, const char *path)
{
    char own_path[PATH_MAX];
    const char *name = strrchr(path, '/');
    struct manifest own, found;
    snprintf(own_path, sizeof own_path, "%s/" RUN_CHECKPOINTS "%s", run_dir, name ? name : "");
    if (manifest_read(own_path, &own, NULL) != ST_OK) return false;
    bool is_own = false;
    if (manifest_read(path, &found, NULL) == ST_OK) {
        is_own = !strcmp(own.sha256, found.sha256);
        manifest_close(&found);
    }
    manifest_close(&own);
    return is_own;
}

static bool has_changed(const json_t *plan, const char *run_dir, const char *from)
{
    char *path, moved[PATH_MAX];
    struct error ignored;
    if (earlier_run_find(run_dir, from, false, moved)) return false;
    if (ckpt_peek(from, &path, &ignored) != ST_OK) return false;
    const enum likeness likeness = compare_checkpoint(plan, path);
    const bool is_same = likeness == SAME_MODEL || is_own_checkpoint(run_dir, path);
    mem_free(path);
    if (is_same) return false;
    if (likeness == SAME_IF_ERASED) {
        /* The checkpoint's hashes differ from the recorded ones, which `mtps forget` could explain. Confirming that
         * means reading the checkpoint's state, a large download if it is in object storage. So such a checkpoint
         * counts as unchanged if its run id is the recorded one. */
        if (address_is(from) && json_object_get(plan, "run_uuid")) return false;
        if (!lacks_erasure(from)) return false;
    }
    /* A remote checkpoint is not examined further, since downloading its weights may take minutes. */
    return address_is(from) || would_load_other(plan, from);
}

bool hot_source_has_changed(const char *run_dir, const char *from)
{
    json_t *plan = hot_source_read_plan(run_dir);
    const bool has = json_integer_value(json_object_get(plan, "loaded")) && has_changed(plan, run_dir, from);
    json_decref(plan);
    return has;
}
