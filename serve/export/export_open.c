/* A checkpoint as an open model, by way of a bundle that lives only as long as that model. */
#include <limits.h>

#include "common/base/os/file.h"
#include "common/base/os/scratch.h"
#include "serve/export/export_impl.h"

/* The model stays open when its file is gone. */
enum status export_open_for_tests(const struct export_opening *spec,
                                  struct mtps_model **out, struct error *err)
{
    char folder[PATH_MAX];
    TRY(scratch_folder("recommend", folder, sizeof folder, err));
    const struct data_cfg *data = &spec->settings->data;
    const struct export_spec bundle = {.ckpt = spec->ckpt,
                                       .dir = folder,
                                       .rows = SECTION_F32,
                                       .with_joins = true,
                                       .with_counters = data->n_counters > 0,
                                       .without_eval = data->eval.files.n > 0,
                                       .build = spec->build};
    struct export_result result;
    enum status st = export_bundle(&bundle, &result, err);
    if (st == ST_OK)
        st = loaded_open_ranked(result.path,
                                MTPS_SKIP_BIG_CHECKS | (spec->mmap ? MTPS_MMAP : 0),
                                &spec->settings->ranking, out, err);
    mem_free(result.path);
    enum status removed = file_remove_tree(folder, st == ST_OK ? err : NULL);
    return st == ST_OK ? removed : st;
}
