/* Chooses the run that a new one starts from (runs.h). */
#include <string.h>

#include "cli/retrain/runs_impl.h"
#include "cli/retrain/stored_run.h"
#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/base/os/same_place.h"

static enum status find_live(struct run_series *r, const struct served_version *newest, struct error *err)
{
    memcpy(r->live, r->served, PATH_MAX);
    for (uint64_t number = UINT64_MAX; !*r->live || !runs_has_published(r, r->live, newest);) {
        TRY(runs_step_back(r, &number, err));
        *r->live = '\0';
        if (!number) break;
        runs_path_of(r->live, r, number);
    }
    return ST_OK;
}

/* If r->source, the run to start from, is damaged, replaces it by the newest undamaged published run before it, if
 * there is one. */
static enum status avoid_damaged(struct run_series *r, struct error *err)
{
    r->is_unverified = false;
    if (!*r->source || stored_run_is_whole(r->source)) return ST_OK;
    const uint64_t of_damaged = runs_version_of_run(r, r->source);
    memcpy(r->damaged, r->source, PATH_MAX);
    const bool is_live = file_is_same(r->live, r->damaged);
    *r->live = '\0';
    for (uint64_t number = UINT64_MAX;;) {
        TRY(runs_step_back(r, &number, err));
        *r->source = '\0';
        if (!number) return ST_OK;
        const uint64_t version = runs_version_of_run(r, runs_path_of(r->source, r, number));
        if (!version || version >= of_damaged || !stored_run_is_whole(r->source)) continue;
        if (is_live) memcpy(r->live, r->source, PATH_MAX);
        return ST_OK;
    }
}

static enum status check_erasures_of(const char *run, struct error *err)
{
    const enum status st = *run ? stored_run_check_readable(run, err) : ST_OK;
    if (st == ST_OK) return ST_OK;
    error_wrap(err, st, "the erasures of %s are unknown", run);
    return error_hint(err, st,
                      "ask the owner to make the runs readable; "
                      "or use --force, and then repeat any mtps forget");
}

enum status runs_check_erasures(struct run_series *r, struct error *err)
{
    char run[PATH_MAX];
    if (r->options->force) return ST_OK;
    enum status st = check_erasures_of(r->damaged, err);
    if (st == ST_OK) st = check_erasures_of(r->source, err);
    for (uint64_t number = UINT64_MAX; st == ST_OK && !*r->source && number;) {
        st = runs_step_back(r, &number, err);
        if (st == ST_OK && number) st = check_erasures_of(runs_path_of(run, r, number), err);
    }
    /* If a list of erased ids cannot be read, r->live, the run behind the served version, is cleared. Otherwise the
     * failed retraining would export and publish that run's model again. */
    if (st != ST_OK) *r->live = '\0';
    return st;
}

/* Sets r->source, the run that a new one starts from, to the newest run whose version is older than the served one,
 * or to "" if there is none. It is used if the run that made the served version has been deleted. */
static enum status find_ancestor(struct run_series *r, struct error *err)
{
    for (uint64_t number = UINT64_MAX;;) {
        TRY(runs_step_back(r, &number, err));
        *r->source = '\0';
        if (!number) return ST_OK;
        const uint64_t version = runs_version_of_run(r, runs_path_of(r->source, r, number));
        if (version && version < r->version && !runs_has_lost_version(r, r->source)) return ST_OK;
    }
}

enum status runs_choose_source(struct run_series *r, struct error *err)
{
    struct served_version newest;
    TRY(runs_find_version(r, &newest, err));
    r->version = newest.number;
    if (r->version) TRY(find_live(r, &newest, err));
    const bool has_earlier_reissue = *r->live && !same_place(r->live, r->served) && runs_has_reissued(r->live, &newest);
    r->is_rolled_back =
        r->version && *r->served && (runs_version_of_run(r, r->served) > r->version || has_earlier_reissue);
    if (!*r->live && *r->served && runs_has_lost_version(r, r->served)) r->is_rolled_back = true;
    const bool takes_live = *r->live && (r->is_rolled_back || !*r->served);
    memcpy(r->source, takes_live ? r->live : r->served, PATH_MAX);
    if (r->is_rolled_back && !*r->live) TRY(find_ancestor(r, err));
    /* With --hot, the source run's embedding rows are not checked for damage here. The hot start checks them while
     * it loads them, which saves reading them twice. */
    r->is_unverified = r->options->hot && *r->source && stored_run_leaves_only_rows_to_verify(r->source);
    if (!r->is_unverified) TRY(avoid_damaged(r, err));
    return runs_check_erasures(r, err);
}

enum status runs_verify_source(struct run_series *r, struct error *err)
{
    if (!r->is_unverified) return ST_OK;
    TRY(avoid_damaged(r, err));
    return runs_check_erasures(r, err);
}

bool runs_replace_damaged_source(struct run_series *r)
{
    struct error why;
    if (!r->is_unverified || avoid_damaged(r, &why) != ST_OK) return false;
    return r->has_lost_source = *r->damaged;
}

void runs_warn_of_source(const struct run_series *r)
{
    if (*r->damaged)
        log_line(LOG_WARN, "retrain",
                 "%s has no whole checkpoint, so --hot starts from %s; "
                 "the model lacks any later rows that data.train no longer has",
                 r->damaged, *r->source ? r->source : "no earlier run");
    else if (r->is_rolled_back)
        log_line(LOG_WARN, "retrain",
                 "the version of %s has been removed, so --hot starts from %s, "
                 "and lacks any later rows that data.train no longer has",
                 r->served, *r->source ? r->source : "no earlier run");
    else if (r->version && !*r->source && !*r->own_source)
        log_line(LOG_WARN, "retrain",
                 "--hot finds no run of the served version %llu in %s, so the new model "
                 "and its counters know only data.train; check --runs, and keep that folder",
                 (unsigned long long)r->version, r->options->runs);
}

const char *runs_with_erasures(const struct run_series *r, char out[PATH_MAX])
{
    if (*r->source) return r->source;
    for (uint64_t number = UINT64_MAX; runs_step_back(r, &number, NULL) == ST_OK && number;)
        if (stored_run_has_erased_ids(runs_path_of(out, r, number))) return out;
    return NULL;
}
