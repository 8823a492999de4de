/* The run's file `removals` describes its last reissue in 64-bit numbers: the version, the mark of the erasure, and
 * the hashes of its items. The run's first version had no erasure, and the items of the checkpoint. */
#include "cli/retrain/reissue.h"

#include <string.h>

#include "build_id.h"
#include "cli/job/scoring.h"
#include "cli/retrain/counted.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/os/address.h"
#include "common/base/os/file.h"
#include "data/prepared/items/collect.h"
#include "serve/export/export.h"
#include "serve/infer/recommend/items.h"
#include "worker/erase/erasure.h"
#include "worker/session/session.h"

#define REMOVALS "removals"

enum { VERSION_WORD, ERASURE_WORD, HEAD_WORDS };

struct reissue {
    const struct run_series *runs;
    struct ckpt *ckpt;
    struct erasure_model model;
    struct catalogue *catalogue; /* NULL without a retrieval task */
    struct histories histories;
    struct buffer served, now; /* as in that file */
};

static void warn(UNUSED void *arg, const char *text)
{
    log_line(LOG_WARN, "retrain", "%s", text);
}

/* ---- whether one is due ---- */

static uint64_t *words_of(const struct buffer *b)
{
    return (uint64_t *)(void *)b->text;
}

static size_t n_items_of(const struct buffer *b)
{
    return b->n / sizeof(uint64_t) - HEAD_WORDS;
}

static enum status describe(const struct catalogue *c, uint64_t erasure,
                            struct buffer *out, struct error *err)
{
    pack_u64(out, 0);
    pack_u64(out, erasure);
    for (size_t i = 0; c && i < catalogue_size(c); i++)
        pack_u64(out, hash_id(catalogue_id(c, i).s, catalogue_id(c, i).n));
    return packed_status(out, "the catalogue", err);
}

/* The run only stands in for a damaged one, so it may lack some of the served items. */
static enum status describe_version(struct reissue *g, struct error *err)
{
    struct mtps_model *model;
    struct mtps_scorer *scorer = NULL;
    const struct item_index *items = NULL;
    TRY(loaded_open_to_score(g->runs->options->publish, MTPS_MMAP, NULL, &model, err));
    enum status st = describe(NULL, 0, &g->served, err);
    if (st == ST_OK && mtps_can_recommend(model))
        st = mtps_scorer_create(model, &scorer, NULL) == MTPS_OK
                 ? items_get(scorer, &items, err)
                 : mem_error(err, "the served version", 0);
    for (size_t i = 0; st == ST_OK && items && i < items->n; i++)
        pack_u64(&g->served, hash_id(items_id(items, i).s, items_id(items, i).n));
    mtps_scorer_destroy(scorer);
    loaded_release(model);
    return st == ST_OK ? packed_status(&g->served, "the catalogue", err) : st;
}

static enum status describe_served(struct reissue *g, struct error *err)
{
    char path[PATH_MAX], *bytes = NULL;
    uint64_t version = 0;
    size_t n = 0;
    runs_path(path, g->runs->live, REMOVALS);
    if (file_exists(path)) TRY(file_read_all(path, &bytes, &n, SIZE_MAX / 2, err));
    if (n >= HEAD_WORDS * sizeof version) memcpy(&version, bytes, sizeof version);
    const bool is_served = version == g->runs->version;
    if (is_served) buffer_add(&g->served, bytes, n);
    mem_free(bytes);
    if (!is_served && *g->runs->damaged && !address_is(g->runs->options->publish))
        return describe_version(g, err);
    return is_served ? packed_status(&g->served, path, err)
                     : describe(g->catalogue, 0, &g->served, err);
}

static enum status join_items(struct reissue *g, struct error *err)
{
    struct item_columns columns;
    enum status st = item_columns_find(g->model.schema, &columns, err);
    if (st == ST_OK)
        st = collect_tables(g->catalogue, &columns, &g->model.settings->data, err);
    item_columns_close(&columns);
    return st;
}

/* No comparison guards a reissue, so a table that was cut short must not empty the served catalogue. */
static enum status find_if_due(struct reissue *g, bool *is_due, struct error *err)
{
    const struct text catalogue = state_stored_bytes(g->ckpt, CATALOGUE_ARRAY);
    const uint64_t erasure = ckpt_last_erasure(g->ckpt).mark;
    if (!erasure && !catalogue.n) return ST_OK;
    TRY(erasure_model_open(g->ckpt, &g->model, err));
    if (catalogue.n) TRY(catalogue_unpack(catalogue, &g->catalogue, err));
    TRY(describe_served(g, err));
    if (catalogue.n) TRY(join_items(g, err));
    TRY(describe(g->catalogue, erasure, &g->now, err));
    uint64_t *items = words_of(&g->now) + HEAD_WORDS;
    const size_t n = erased_sort(items, n_items_of(&g->now)),
                 n_served = n_items_of(&g->served);
    size_t n_gone = 0;
    for (size_t i = 0; i < n_served; i++)
        n_gone += !erased_has(items, n, words_of(&g->served)[HEAD_WORDS + i]);
    *is_due = n_gone || erasure != words_of(&g->served)[ERASURE_WORD];
    if (2 * n_gone <= n_served) return ST_OK;
    error_set(err, ST_DATA, "%zu of the %zu served items would leave the catalogue",
              n_gone, n_served);
    return error_hint(err, ST_DATA,
                      "repair the items' side table, or use --force if that is intended");
}

/* ---- making it ---- */

static enum status collect_counted(struct reissue *g, const struct source_cfg *test,
                                   struct error *err)
{
    struct settings *s = g->model.settings;
    struct schema *schema = NULL;
    struct dataset *rows = NULL;
    struct carried *erased;
    struct bad_rows bad;
    s->data.eval = *test;
    s->data.eval_counters =
        EVAL_COUNTERS_SEPARATE; /* the rows' features are not needed */
    bad_rows_init(&bad, &s->data);
    TRY(carried_create(&s->data, s->arena, &erased, err));
    TRY(carried_set_erased(erased, ckpt_erased_ids(g->ckpt), err));
    TRY(session_schema(s, &s->data.eval, false, NULL, &schema, err));
    const struct dataset_spec spec = {schema, &s->data.eval, USE_EVAL,
                                      .threads = s->cluster.threads};
    const struct collection into = {.catalogue = g->catalogue,
                                    .histories = &g->histories};
    enum status st = dataset_open(&spec, &bad, &rows, err);
    if (st == ST_OK) st = collect_test(rows, &into, err);
    dataset_close(rows);
    schema_destroy(schema);
    return st;
}

static enum status add_counted(struct reissue *g, struct export_spec *spec,
                               struct error *err)
{
    struct settings *s = g->model.settings;
    const struct text histories = state_stored_bytes(g->ckpt, HISTORIES_ARRAY);
    struct list_cfg files;
    TRY(counted_list(g->runs->live, s->arena, &files, err));
    if (!files.n) return ST_OK;
    struct source_cfg *test = arena_take(s->arena, 1, sizeof *test);
    if (!test) return mem_error(err, "--test", sizeof *test);
    *test = scoring_files(s, files.v, files.n, "--test");
    test->as_listed = true;
    spec->later_rows = test;
    if (!g->catalogue) return ST_OK;
    TRY(histories_open(s, &g->histories, err));
    if (histories.n)
        TRY(histories_merge(&g->histories, histories, HISTORIES_OWN_TURNS, err));
    spec->catalogue = g->catalogue;
    spec->histories = &g->histories;
    return collect_counted(g, test, err);
}

/* The removals matter more than the newest counts. */
static enum status export_with_counted(struct reissue *g, const struct export_spec *plain,
                                       struct export_result *out, struct error *err)
{
    struct export_spec spec = *plain;
    enum status st = add_counted(g, &spec, err);
    if (st == ST_OK) st = export_bundle(&spec, out, err);
    if (!spec.later_rows || (st != ST_DATA && st != ST_USAGE && st != ST_NOINPUT))
        return st;
    log_line(LOG_WARN, "retrain", "the version will lack the rows of --count-test: %s",
             err->text);
    *err = (struct error){0};
    return export_bundle(plain, out, err);
}

static struct export_spec spec_of_run(const struct reissue *g, const char *dir)
{
    struct export_spec spec = export_spec_of_published(g->model.settings);
    spec.ckpt = ckpt_path(g->ckpt);
    spec.dir = dir;
    spec.warn = warn;
    spec.build = MTPS_BUILD_ID;
    spec.skips_newer_files = true;
    return spec;
}

static enum status make(struct reissue *g, uint64_t *version, struct error *err)
{
    char path[PATH_MAX];
    struct export_result result;
    struct export_spec spec = spec_of_run(g, g->runs->options->publish);
    TRY(runs_announce_reissue(g->runs, &spec.version, err));
    TRY(export_with_counted(g, &spec, &result, err));
    mem_free(result.path);
    *version = words_of(&g->now)[VERSION_WORD] = result.version;
    return file_write_atomic(runs_path(path, g->runs->live, REMOVALS), g->now.text,
                             g->now.n, err);
}

/* ---- the whole ---- */

static enum status open_live_run(struct reissue *g, struct error *err)
{
    char *path;
    TRY(ckpt_resolve_to_load(g->runs->live, NULL, NULL, &path, err));
    enum status st = ckpt_open_to_load(path, &g->ckpt, err);
    mem_free(path);
    return st == ST_OK ? ckpt_read_state(g->ckpt, err) : st;
}

static void reissue_close(struct reissue *g)
{
    buffer_close(&g->served);
    buffer_close(&g->now);
    histories_close(&g->histories);
    catalogue_destroy(g->catalogue);
    erasure_model_close(&g->model);
    ckpt_close(g->ckpt);
}

enum status reissue_if_due(const struct run_series *r, uint64_t *version,
                           struct error *err)
{
    struct reissue g = {.runs = r};
    bool is_due = false;
    *version = 0;
    if (!*r->live) return ST_OK;
    enum status st = open_live_run(&g, err);
    if (st == ST_OK) st = find_if_due(&g, &is_due, err);
    if (st == ST_OK && is_due) st = make(&g, version, err);
    reissue_close(&g);
    return st;
}

enum status reissue_without_test(const struct run_series *r, const char *dir,
                                 struct error *err)
{
    struct reissue g = {.runs = r};
    struct export_result result = {0};
    enum status st = open_live_run(&g, err);
    if (st == ST_OK) st = erasure_model_open(g.ckpt, &g.model, err);
    if (st == ST_OK) {
        const struct export_spec spec = spec_of_run(&g, dir);
        st = export_bundle(&spec, &result, err);
    }
    mem_free(result.path);
    reissue_close(&g);
    return st;
}
