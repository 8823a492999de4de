#include "cli/retrain/reissue.h"

#include <inttypes.h>

#include "build_id.h"
#include "cli/job/scoring.h"
#include "cli/predict/from_bundle.h"
#include "cli/retrain/counted.h"
#include "cli/retrain/served_tables.h"
#include "common/base/log.h"
#include "data/prepared/fit/trained_model.h"
#include "data/prepared/items/collect.h"
#include "serve/export/export.h"
#include "serve/versions/destination.h"
#include "worker/erase/erasure.h"
#include "worker/session/session.h"

struct reissue {
    const struct run_series *runs;
    const char *run; /* the run that is exported */
    struct ckpt *ckpt;
    struct erasure_model model;
    struct catalogue *catalogue; /* NULL without a retrieval task */
    struct histories histories;
    struct mtps_model *served;
    struct settings *served_settings;
    struct served_tables tables;
};

static void warn(UNUSED void *arg, const char *text)
{
    log_line(LOG_WARN, "retrain", "%s", text);
}

/* ---- whether one is due ---- */

static enum status take_tables(struct reissue *g, const struct mtps_model *version, bool removes, struct error *err)
{
    struct served_tables_spec spec = {version, &g->model.settings->data, .removes = removes};
    if (ckpt_last_erasure(g->ckpt).mark) spec.erased = ckpt_erased_ids(g->ckpt);
    return served_tables_make(&spec, &g->tables, err);
}

/* Opens the served version, to reuse its side tables in the new export. If the model has no side tables, nothing is
 * needed from that version, so damage to it is no error. */
static enum status open_served(struct reissue *g, bool removes, struct error *err)
{
    const enum status st = from_bundle_open(g->runs->options->publish, MTPS_MMAP, &(struct common_args){0}, &g->served,
                                            &g->served_settings, err);
    if (st == ST_DATA && !g->model.settings->data.n_joins) return ST_OK;
    if (st == ST_DATA) return error_hint(err, st, "remove the damaged version's folder, and run the command again");
    TRY(st);
    return take_tables(g, g->served, removes, err);
}

/* Returns the number that identifies the last `mtps forget` whose ids were removed from this version, or 0. Only a
 * version that was exported again to remove ids stores such a number. */
static uint64_t erasure_of(const struct mtps_model *version)
{
    uint64_t mark;
    struct error absent;
    return version && bundle_number(version->bundle, "erasure", &mark, &absent) == ST_OK ? mark : 0;
}

static enum status find_if_due(struct reissue *g, bool *is_due, struct error *err)
{
    const struct text catalogue = state_stored_bytes(g->ckpt, CATALOGUE_ARRAY);
    const uint64_t erasure = ckpt_last_erasure(g->ckpt).mark;
    if (!erasure && !catalogue.n) return ST_OK;
    TRY(erasure_model_open(g->ckpt, &g->model, err));
    if (!erasure && g->model.settings->retrieve->catalogue == CATALOGUE_LOG) return ST_OK;
    TRY(open_served(g, true, err));
    *is_due = g->tables.n_removed || erasure != erasure_of(g->served);
    return ST_OK;
}

/* ---- making it ---- */

static enum status collect_counted(struct reissue *g, const struct source_cfg *test, struct error *err)
{
    struct settings *s = g->model.settings;
    struct schema *schema = NULL;
    struct dataset *rows = NULL;
    struct carried *erased;
    struct bad_rows bad;
    s->data.eval = *test;
    s->data.eval_counters = EVAL_COUNTERS_SEPARATE; /* only the rows' ids are needed, not their counters */
    bad_rows_init(&bad, &s->data);
    TRY(carried_create(&s->data, s->arena, &erased, err));
    TRY(carried_set_erased(erased, ckpt_erased_ids(g->ckpt), err));
    TRY(trained_model_attach_features(s, g->ckpt, err));
    TRY(session_schema(s, &s->data.eval, false, NULL, &schema, err));
    const struct dataset_spec spec = {schema, &s->data.eval, USE_EVAL, .threads = s->cluster.threads};
    const struct collection into = {.catalogue = g->catalogue, .histories = &g->histories};
    enum status st = dataset_open(&spec, &bad, &rows, err);
    if (st == ST_OK) st = collect_test(rows, &into, err);
    dataset_close(rows);
    schema_destroy(schema);
    return st;
}

static enum status add_counted(struct reissue *g, struct export_spec *spec, struct error *err)
{
    struct settings *s = g->model.settings;
    const struct text histories = state_stored_bytes(g->ckpt, HISTORIES_ARRAY);
    struct list_cfg files;
    TRY(counted_list(g->run, s->arena, &files, err));
    if (!files.n) return ST_OK;
    struct source_cfg *test = arena_take(s->arena, 1, sizeof *test);
    if (!test) return mem_error(err, "--test", sizeof *test);
    *test = scoring_test_files(s, files.v, files.n, "--test");
    test->as_listed = true;
    spec->later_rows = test;
    spec->later_joins = s->data.joins;
    TRY(counted_attach_tables(g->run, s, err));
    if (!g->catalogue) return ST_OK;
    TRY(histories_open(s, &g->histories, err));
    if (histories.n) TRY(histories_merge(&g->histories, histories, HISTORIES_OWN_TURNS, err));
    spec->catalogue = g->catalogue;
    spec->histories = &g->histories;
    return collect_counted(g, test, err);
}

/* Exports the run again, with the test rows that --count-test had added to its counters. If those cannot be read, it
 * exports without them and warns, since removing the ids matters more than the newest counts. */
static enum status export_with_counted(struct reissue *g, const struct export_spec *plain, struct export_result *out,
                                       struct error *err)
{
    struct export_spec spec = *plain;
    enum status st = add_counted(g, &spec, err);
    const bool has_counted = st != ST_OK || spec.later_rows;
    if (st == ST_OK) st = export_bundle(&spec, out, err);
    if (!has_counted || (st != ST_DATA && st != ST_USAGE && st != ST_NOINPUT)) return st;
    log_line(LOG_WARN, "retrain", "the version will lack the rows of --count-test: %s", err->text);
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
    spec.tables = g->tables.v;
    /* Whether counter states, such as users' histories, may be published follows today's configuration, and not that
     * of the old run. */
    spec.with_counters = g->runs->config->written->publish.with_counters;
    spec.recounts_early_rows = g->runs->config->written->publish.recounts;
    return spec;
}

static enum status make(struct reissue *g, uint64_t version, struct error *err)
{
    const struct text catalogue = state_stored_bytes(g->ckpt, CATALOGUE_ARRAY);
    struct export_result result;
    struct export_spec spec = spec_of_run(g, g->runs->options->publish);
    spec.version = version;
    if (catalogue.n) TRY(catalogue_unpack(catalogue, &g->catalogue, err));
    TRY(runs_announce_reissue(g->run, version, err));
    TRY(export_with_counted(g, &spec, &result, err));
    mem_free(result.path);
    return runs_note_reissue(g->run, version, result.id, err);
}

/* ---- the whole ---- */

static enum status open_run(struct reissue *g, struct error *err)
{
    char *path;
    TRY(ckpt_resolve_to_load(g->run, NULL, NULL, &path, err));
    enum status st = ckpt_open_to_load(path, &g->ckpt, err);
    mem_free(path);
    return st == ST_OK ? ckpt_read_state(g->ckpt, err) : st;
}

static void reissue_close(struct reissue *g)
{
    arena_close(&g->tables.arena);
    settings_destroy(g->served_settings);
    mtps_close(g->served);
    histories_close(&g->histories);
    catalogue_destroy(g->catalogue);
    erasure_model_close(&g->model);
    ckpt_close(g->ckpt);
}

enum status reissue_if_due(const struct run_series *r, uint64_t *version, struct error *err)
{
    struct reissue g = {.runs = r, .run = r->live};
    bool is_due = false;
    *version = 0;
    if (!*r->live) return ST_OK;
    enum status st = open_run(&g, err);
    if (st == ST_OK) st = find_if_due(&g, &is_due, err);
    if (st == ST_OK && is_due) st = make(&g, runs_next_reissue(r), err);
    if (st == ST_OK && is_due) *version = runs_next_reissue(r);
    if (st == ST_OK && g.tables.doubt != ST_OK) {
        st = g.tables.doubt;
        *err = g.tables.why;
    }
    reissue_close(&g);
    return st;
}

enum status reissue_without_test(const struct run_series *r, const char *dir, struct error *err)
{
    struct reissue g = {.runs = r, .run = r->live};
    struct export_result result = {0};
    enum status st = open_run(&g, err);
    if (st == ST_OK) st = erasure_model_open(g.ckpt, &g.model, err);
    if (st == ST_OK && g.model.settings->data.n_joins) st = open_served(&g, false, err);
    if (st == ST_OK) {
        const struct export_spec spec = spec_of_run(&g, dir);
        st = export_bundle(&spec, &result, err);
    }
    mem_free(result.path);
    reissue_close(&g);
    return st;
}

/* ---- earlier versions ---- */

struct renewal {
    const struct run_series *runs;
    char run[PATH_MAX]; /* the run of the version that was last asked for */
};

static bool has_run(void *renewal, const struct destination *d, uint64_t version)
{
    struct renewal *r = renewal;
    return runs_find_publisher(r->runs, d, version, r->run);
}

static void renew(void *renewal, uint64_t version, const struct mtps_model *old)
{
    struct error why = {0}, *err = &why;
    const struct renewal *r = renewal;
    struct reissue g = {.runs = r->runs, .run = r->run};
    enum status st = open_run(&g, err);
    if (st == ST_OK) st = erasure_model_open(g.ckpt, &g.model, err);
    if (st == ST_OK) st = take_tables(&g, old, true, err);
    if (st == ST_OK) st = make(&g, version, err);
    reissue_close(&g);
    if (st == ST_OK)
        log_line(LOG_INFO, "retrain", "version %" PRIu64 " is written again without its erased ids", version);
    else
        log_line(LOG_WARN, "retrain",
                 "version %" PRIu64 " had erased ids, and is deleted, because %s "
                 "cannot be exported in its place: %s",
                 version, r->run, why.text);
}

void reissue_earlier(const struct run_series *r, uint64_t newest)
{
    struct renewal renewal = {.runs = r};
    struct destination d;
    struct error why;
    if (destination_open(&d, r->options->publish, WRITER_REISSUE, &why) == ST_OK)
        destination_sweep_erased(&d, newest, &(struct version_renewer){has_run, renew, &renewal});
    else
        log_line(LOG_WARN, "retrain", "earlier versions cannot be searched for erased ids: %s", why.text);
    destination_close(&d);
}
