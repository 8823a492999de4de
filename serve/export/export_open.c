/* Opens a checkpoint for scoring, by exporting a temporary bundle that lives only as long as the open model. */
#include <limits.h>

#include "common/base/os/file.h"
#include "common/base/os/scratch.h"
#include "common/config/tree/flow.h"
#include "serve/export/export_impl.h"
#include "serve/infer/damage.h"

/* Makes lookups read large tables of vectors from the file, not through its mapping. Recommending reads every row,
 * so a mapping would make the whole table resident, beside the parameter servers' copy. The file has just been
 * written, so its checksums need no check. */
static void leave_vectors_in_file(struct mtps_model *m)
{
    for (size_t t = 0; t < m->kinds->n; t++) {
        struct lookup *l = &m->tables.v[t];
        if (!m->kinds->is_given[t] || l->keys.n * l->dim * sizeof(float) <= BUNDLE_SMALL) continue;
        l->file = damage_watched_file(m->bundle);
        l->paged = (struct paged_table){0};
    }
}

/* Exports the checkpoint as a bundle into a temporary folder, with the settings overridden by the --set values in
 * `sets`, and opens that bundle. The open model stays usable after the bundle's file is deleted. */
static enum status open_with(const struct export_opening *spec, const char *const *sets, size_t n_sets,
                             struct mtps_model **out, struct error *err)
{
    char folder[PATH_MAX];
    TRY(scratch_folder("recommend", folder, sizeof folder, err));
    const struct data_cfg *data = &spec->settings->data;
    const struct export_spec bundle = {.ckpt = spec->ckpt,
                                       .dir = folder,
                                       .writer = WRITER_SCRATCH,
                                       .rows = SECTION_F32,
                                       .with_joins = true,
                                       .with_counters = true,
                                       .home = spec->settings->home,
                                       .without_eval = data->eval.files.n > 0,
                                       .sets = sets,
                                       .n_sets = n_sets,
                                       .build = spec->build};
    struct export_result result;
    enum status st = export_bundle(&bundle, &result, err);
    if (st == ST_OK)
        st = loaded_open_ranked(result.path, MTPS_SKIP_BIG_CHECKS | (spec->mmap ? MTPS_MMAP : 0),
                                &spec->settings->ranking, out, err);
    if (st == ST_OK) leave_vectors_in_file(*out);
    mem_free(result.path);
    enum status removed = file_remove_tree(folder, st == ST_OK ? err : NULL);
    return st == ST_OK ? removed : st;
}

/* Opens a checkpoint as a bundle, in order to evaluate its recommendations. retrieve.keep_seen and
 * retrieve.candidates are taken from spec->settings, and not from the settings stored in the checkpoint. */
enum status export_open_for_tests(const struct export_opening *spec, struct mtps_model **out, struct error *err)
{
    const struct retrieve_cfg *r = spec->settings->retrieve;
    if (!r) return open_with(spec, NULL, 0, out, err);
    const char *task = spec->settings->tasks[spec->settings->n_ranking_tasks].name;
    struct buffer keep = {0}, candidates = {0};
    buffer_printf(&keep, "tasks.%s.retrieve.keep_seen=%s", task, r->keep_seen ? "true" : "false");
    buffer_printf(&candidates, "tasks.%s.retrieve.candidates=[", task);
    for (size_t i = 0; i < r->candidates.n; i++) {
        buffer_puts(&candidates, i ? ", " : "");
        flow_put_string(&candidates, r->candidates.v[i]);
    }
    buffer_puts(&candidates, "]");
    const char *const sets[] = {keep.text, candidates.text};
    enum status st = keep.failed || candidates.failed ? mem_error(err, "settings", candidates.n)
                                                      : open_with(spec, sets, 2, out, err);
    buffer_close(&keep);
    buffer_close(&candidates);
    return st;
}
