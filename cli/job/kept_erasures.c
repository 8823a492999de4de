#include "cli/job/kept_erasures.h"

#include <math.h>

#include "build_id.h"
#include "common/base/os/file.h"
#include "common/base/os/scratch.h"
#include "common/base/text/shell_quote.h"
#include "serve/export/export.h"
#include "serve/versions/erasures.h"
#include "serve/versions/held_ids.h"
#include "worker/hot/plan/hot_changes.h"

/* ---- the source of a hot start ---- */

/* Exports the checkpoint as a temporary bundle with all that a hot start would load from it, and opens that. If the
 * export with counters fails, it is repeated without: their states are then neither in the checkpoint nor computable
 * from its data files, so a hot start could not load them either. */
static enum status export_as_loaded(struct ckpt *source, const char *folder, struct mtps_model **out, struct error *err)
{
    struct export_result result;
    struct export_spec spec = {.ckpt = ckpt_path(source),
                               .dir = folder,
                               .writer = WRITER_SCRATCH,
                               .rows = SECTION_I8,
                               .with_counters = true,
                               .without_eval = true,
                               .skips_newer_files = true,
                               .build = MTPS_BUILD_ID};
    enum status st = export_bundle(&spec, &result, &(struct error){0});
    spec.with_counters = spec.without_eval = false;
    if (st != ST_OK) TRY(export_bundle(&spec, &result, err));
    st = loaded_open(result.path, BUNDLE_CHECK_SMALL | BUNDLE_MAPPED, out, err);
    mem_free(result.path);
    return st;
}

static enum status refuse_if_held(const char *from, struct ckpt *source, const struct erased_ids *ids,
                                  struct error *err)
{
    char folder[PATH_MAX];
    struct mtps_model *m = NULL;
    const char *column = NULL;
    TRY(scratch_folder("erased", folder, sizeof folder, err));
    enum status st = export_as_loaded(source, folder, &m, err);
    if (st == ST_OK) st = held_ids_find(m, ids, &column, err);
    if (st != ST_OK) error_wrap(err, st, "looking for erased ids in %s", from);
    if (column) {
        error_set(err, ST_MISMATCH, "hot_start.from: %s knows ids of %s that were erased from the served model", from,
                  column);
        st = error_hint(err, ST_MISMATCH, "erase them there too with `mtps forget %s`, or start from another run",
                        shell_word(from).text);
    }
    if (m) loaded_release(m);
    const enum status removed = file_remove_tree(folder, st == ST_OK ? err : NULL);
    return st == ST_OK ? removed : st;
}

static enum status check_source(const char *from, struct ckpt *source, const struct erased_ids *ids, struct error *err)
{
    const struct erased_ids own = ckpt_erased_ids(source);
    struct arena arena = {0};
    struct erased_ids lacking;
    enum status st = erasures_lacking(ids, &own, true, &arena, &lacking, err);
    if (st == ST_OK && lacking.n) st = refuse_if_held(from, source, &lacking, err);
    arena_close(&arena);
    return st;
}

/* ---- the folder ---- */

static enum status add_folder(const char *folder, struct erasures *all, struct carried *run, struct error *err)
{
    TRY(erasures_read(folder, all, err));
    if (!all->ids.n) return ST_OK;
    TRY(erasures_add(all, &(struct added_erasures){run->erased, .learnt_until = NAN}, NULL, err));
    return carried_set_erased(run, all->ids, err);
}

enum status kept_erasures_take(const struct settings *s, const char *folder, struct ckpt *source, struct carried *run,
                               struct error *err)
{
    struct erasures all = {0};
    const enum status st = folder ? add_folder(folder, &all, run, err) : ST_OK;
    erasures_close(&all);
    TRY(st);
    if (!source || !run->erased.n || s->hot_start.mode == HOT_COLD || hot_is_imported(source)) return ST_OK;
    return check_source(s->hot_start.from ? s->hot_start.from : ckpt_path(source), source, &run->erased, err);
}

static enum status copy_timed(const char *folder, const char *run_dir, struct erasures *e, struct error *err)
{
    uint64_t *ids;
    double *until;
    size_t n = 0;
    TRY(erasures_read(folder, e, err));
    ARENA_WITH(mem_array, &e->arena, ids, e->ids.n + 1);
    ARENA_WITH(mem_array, &e->arena, until, e->ids.n + 1);
    TRY(arena_status(&e->arena, "erased ids", err));
    for (size_t i = 0; i < e->ids.n; i++) {
        ids[n] = e->ids.fingerprints[i];
        until[n] = e->ids.until[i];
        n += isfinite(until[n]) != 0;
    }
    return n ? erasures_write(run_dir, &(struct erasures){.ids = {ids, n, until}}, err) : ST_OK;
}

enum status kept_erasures_copy(const char *folder, const char *run_dir, struct error *err)
{
    struct erasures e = {0};
    const enum status st = copy_timed(folder, run_dir, &e, err);
    erasures_close(&e);
    return st;
}
