#include "serve/export/packing_team.h"

#include <assert.h>
#include <stdio.h>

#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/base/os/unique.h"
#include "common/store/run_dir.h"
#include "data/prepared/rows/packed.h"

#define WHAT "the states of counters"

enum { N_SOURCES = 3 };

static const struct source_cfg *source_at(const struct data_cfg *data, size_t i)
{
    const struct source_cfg *const all[N_SOURCES] = {&data->train, &data->valid.source, &data->eval};
    assert(i < N_SOURCES);
    return all[i];
}

static bool is_shared(const struct packing_team *p)
{
    return p && team_size(p->team) > 1 && p->data->n_counters;
}

/* Computes and encodes the counters' states with all workers. Collective. The leader gets the result in spec.keeper. */
static enum status pack_together(const struct packing_team *p, struct finished_counts_states spec, const char *folder,
                                 struct snapshot_times *times, struct error *err)
{
    struct counter_keeper keeper = {
        .which = spec.which, .n = spec.n, .folder = folder, .is_named = true, .is_for_bundle = true};
    struct counter_keeper *result = spec.keeper;
    spec.keeper = &keeper;
    spec.team = p->team;
    spec.threads = p->threads;
    const enum status st = finished_counts_final_states(&spec, times, err);
    if (st == ST_OK && result) {
        result->snapshots = keeper.snapshots;
        result->files = keeper.files;
    } else {
        counter_keeper_clear(&keeper);
    }
    return st;
}

/* ---- the other members ---- */

static enum status follow_order(const struct packing_team *p, struct unpacker order, struct error *err)
{
    const struct source_cfg *sources[N_SOURCES];
    double usual_end;
    struct finished_counts_states spec = {.data = p->data, .sources = sources, .usual_end = &usual_end};
    const char *folder = unpack_string(&order);
    spec.before = unpack(&order, 1, sizeof *spec.before);
    spec.n = unpack_u64(&order);
    spec.which = unpack(&order, spec.n, sizeof *spec.which);
    while (order.left && !order.bad && spec.n_sources < N_SOURCES)
        sources[spec.n_sources++] = source_at(p->data, unpack_u64(&order));
    return pack_together(p, spec, folder, NULL, err);
}

/* The loop of a helping worker: it carries out the leader's requests to encode counter states until an empty one
 * comes. Only a lost worker ends that early, because the leader learns of every other failure, and decides what
 * follows. */
static enum status help(const struct packing_team *p, struct error *err)
{
    struct buffer order = {0};
    enum status st;
    do {
        st = team_tell(p->team, &order, err);
        if (st == ST_OK && !order.n) break;
        if (st == ST_OK) st = follow_order(p, unpacker_of(&order), err);
    } while (st != ST_PEER);
    buffer_close(&order);
    return st;
}

/* ---- the leader ---- */

static enum status give_order(const struct packing_team *p, const struct finished_counts_states *spec,
                              const char *folder, struct error *err)
{
    struct buffer order = {0};
    pack_string(&order, folder);
    pack(&order, spec->before, sizeof *spec->before);
    pack_u64(&order, spec->n);
    pack(&order, spec->which, spec->n * sizeof *spec->which);
    for (size_t i = 0; i < spec->n_sources; i++) {
        size_t k = 0;
        while (source_at(p->data, k) != spec->sources[i]) k++;
        pack_u64(&order, k);
    }
    enum status st = packed_status(&order, WHAT, err);
    if (st == ST_OK) st = team_tell(p->team, &order, err);
    buffer_close(&order);
    return st;
}

/* Asks all workers to write their counter states into a temporary folder, and takes part. The folder is named so
 * that the job's next start deletes it. Its files stay open, so it can be deleted at once. */
static enum status lead_packing(const struct packing_team *p, const struct finished_counts_states *spec,
                                struct snapshot_times *times, struct error *err)
{
    char folder[PATH_MAX];
    assert(spec->data == p->data && spec->before && spec->usual_end);
    snprintf(folder, sizeof folder, "%s/" RUN_CHECKPOINTS "/.tmp-packed-%08x", p->run_dir, unique_number());
    TRY(file_mkdirs(folder, err));
    enum status st = give_order(p, spec, folder, err);
    if (st == ST_OK) st = pack_together(p, *spec, folder, times, err);
    const enum status removed = file_remove_tree(folder, NULL);
    (void)removed;
    return st;
}

enum status packing_team_pack(const struct packing_team *p, const struct finished_counts_states *spec,
                              struct snapshot_times *times, struct error *err)
{
    if (is_shared(p) && !spec->where) {
        const enum status st = lead_packing(p, spec, times, err);
        if (st != ST_NOINPUT && st != ST_IO && st != ST_CANTCREATE) return st;
        log_line(LOG_INFO, "publish", "one worker packs " WHAT ": %s", err->text);
    }
    return finished_counts_final_states(spec, times, err);
}

enum status packing_team_lead(const struct packing_team *p, packing_work *work, void *arg, struct error *err)
{
    if (team_self(p->team)) return is_shared(p) ? help(p, err) : ST_OK;
    const enum status st = work(arg, err);
    if (!is_shared(p) || st == ST_PEER) return st;
    struct buffer none = {0};
    TRY(team_tell(p->team, &none, err));
    return st;
}
