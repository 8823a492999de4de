/* Times the scoring of a few blocks of rows, and counts the keys of one pull (scoring_trial.h). */
#include "cli/plan/scoring_trial.h"

#include <math.h>

#include "cli/job/job.h"
#include "common/base/containers/sets.h"
#include "common/base/hash.h"
#include "common/base/smaller.h"
#include "worker/ckpt/saver.h"
#include "worker/eval/scorer.h"

enum {
    TIMED_BLOCKS = 2,
    MOST_COUNTED_KEYS = 1 << 21 /* counting keys stops here, to bound time and memory */
};

/* Times the scoring of a few blocks twice. The first run touches fresh memory, so only the second one counts. */
static enum status time_blocks(const struct job *j, struct scorer *scorer, struct scoring_cost *out, struct error *err)
{
    const struct dataset *d = j->session->train;
    const struct scorer_takers nobody = {.args = out};
    const struct range blocks = {0, smaller(TIMED_BLOCKS, scorer_n_blocks(d))};
    const double rows = (double)smaller(blocks.end * SCORE_BLOCK, dataset_rows(d));
    struct threads_account account = {0};
    TRY(scorer_score_in_threads(scorer, (struct range){0, 1}, &nobody, err));
    threads_measure(j->threads, &account);
    const enum status st = scorer_score_in_threads(scorer, blocks, &nobody, err);
    threads_measure(j->threads, NULL);
    for (size_t i = 0; i < account.n_phases; i++) out->compute_s += account.phases[i].total_s / rows;
    return st;
}

static enum status time_scoring(struct job *j, struct scoring_cost *out, struct error *err)
{
    TRY(threads_create(1, &j->threads, err));
    TRY(job_serve(j, err));
    TRY(saver_init(j->session, j->client, err));
    const struct scorer_spec spec = {j->session, j->session->train, j->client,
                                     &j->crew,   j->threads,        .uncalibrated = true};
    struct scorer *scorer;
    TRY(scorer_open(&spec, NULL, &scorer, err));
    const enum status st = time_blocks(j, scorer, out, err);
    scorer_close(scorer);
    return st;
}

static enum status count_block(const struct model_tables *tables, const struct batch *b, struct key_set *seen,
                               struct scoring_cost *sums, struct error *err)
{
    for (size_t t = 0; t < tables->n; t++) {
        const struct batch_table *own = &b->tables[tables->source[t]];
        const size_t before = seen->n;
        for (size_t i = 0; i < own->n; i++)
            if (key_set_add(seen, hash_mix(own->keys[i]) + t) == SET_NONE)
                return mem_error(err, "the keys of the first rows", seen->n * sizeof(uint64_t));
        sums->block_keys += (double)own->n;
        sums->row_floats += (double)((seen->n - before) * tables->dim[t]);
    }
    return ST_OK;
}

static enum status count_keys(struct session *s, struct scoring_cost *out, struct error *err)
{
    struct scan *scan;
    TRY(scan_open(s->train, s->fit, 0, (uint64_t)out->round_rows, SCORE_BLOCK, &scan, err));
    struct key_set seen = {0};
    double rows = 0;
    enum status st = ST_OK;
    while (st == ST_OK && out->block_keys < MOST_COUNTED_KEYS) {
        const struct batch *b;
        st = scan_next(scan, &b, err);
        if (st != ST_OK || !b) break;
        rows += (double)b->n_rows;
        st = count_block(s->tables, b, &seen, out, err);
    }
    out->keys = (double)seen.n / fmax(rows, 1);
    out->block_keys /= fmax(rows, 1);
    out->row_floats /= fmax(rows, 1);
    key_set_close(&seen);
    scan_close(scan);
    return st;
}

enum status scoring_trial(struct session *session, struct settings *settings, size_t threads, struct scoring_cost *out,
                          struct error *err)
{
    struct job j = {.settings = settings, .leader = true, .crew = {.n_workers = 1}, .session = session};
    *out = (struct scoring_cost){.threads = (double)threads,
                                 .round_rows = (double)(threads * SCORE_BLOCK),
                                 .scores = (double)settings->n_scores};
    if (!dataset_rows(session->train)) return ST_OK;
    const enum status st = time_scoring(&j, out, err);
    client_destroy(j.client);
    server_destroy(j.server);
    threads_destroy(j.threads);
    return st == ST_OK ? count_keys(session, out, err) : st;
}
