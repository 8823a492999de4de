/* Holds the guard's state, stores it for checkpoints, and runs the checks of a pass's data. review.c judges the
 * model. Only the leader decides. */
#include "worker/guard/guard_impl.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "common/config/same_meaning.h"
#include "common/math/target.h"
#include "data/prepared/follow/pass_file.h"
#include "worker/eval/scorer_raw.h"
#include "worker/upgrade/guard.h"

enum { STATE_VERSION = 4 };
_Static_assert((int)SAMPLE_BATCH == (int)SCORE_BLOCK, "the scorer takes the sample's batches");

static enum status create_parts(struct guard *g, struct error *err)
{
    const struct session *session = g->spec.session;
    size_t n_logits = SAMPLE_ROWS * g->n_tasks;
    ARENA_ARRAY(&g->arena, g->metrics, g->n_tasks);
    if (is_leader(g)) {
        ARENA_ARRAY(&g->arena, g->records, g->n_tasks);
        ARENA_ARRAY(&g->arena, g->before, n_logits);
        ARENA_ARRAY(&g->arena, g->late, n_logits);
        ARENA_ARRAY(&g->arena, g->after, n_logits);
        if (g->settings->train.average_weights) ARENA_ARRAY(&g->arena, g->raw_before, n_logits);
        ARENA_ARRAY(&g->arena, g->rows, SAMPLE_ROWS);
        ARENA_ARRAY(&g->arena, g->new_ids, session->schema->n_features + 1);
        ARENA_ARRAY(&g->arena, g->withheld, g->n_tasks);
        ARENA_ARRAY(&g->arena, g->released, g->n_tasks);
        ARENA_ARRAY(&g->arena, g->offered, g->settings->ranking.scores.n + 1);
        TRY(ranking_create(g->settings, NULL, 0, &g->ranking, err));
        TRY(profile_create(session->schema, &g->profile, err));
        TRY(sample_create(session->schema, session->fit, &g->sample, err));
    }
    TRY(arena_status(&g->arena, "the guard", err));
    g->review = (struct review){
        .metrics = g->metrics, .fit = true, .sound = true, .withheld = g->withheld, .released = g->released};
    return progressive_create(g->settings->tasks, g->n_tasks, &g->progressive, err);
}

enum status guard_create(const struct scorer_spec *spec, struct guard **out, struct error *err)
{
    struct guard *g = mem_zeroed(1, sizeof *g);
    if (!g) return mem_error(err, "the guard", sizeof *g);
    g->spec = *spec;
    g->settings = spec->session->spec.settings;
    g->n_tasks = g->settings->n_tasks;
    enum status st = create_parts(g, err);
    if (st == ST_OK)
        *out = g;
    else
        guard_destroy(g);
    return st;
}

void guard_destroy(struct guard *g)
{
    if (!g) return;
    progressive_destroy(g->progressive);
    pass_groups_close(&g->groups);
    retrieval_check_close(&g->retrieval);
    buffer_close(&g->late_rows);
    buffer_close(&g->census);
    baseline_close(&g->baseline);
    pass_search_close(&g->search);
    ranking_destroy(g->ranking);
    profile_destroy(g->profile);
    sample_destroy(g->sample);
    arena_close(&g->arena);
    mem_free(g);
}

/* ---- state ---- */

void guard_pack(const struct guard *g, struct buffer *out)
{
    pack_u64(out, STATE_VERSION);
    pack_u64(out, g->has_served);
    pack_u64(out, g->n_tasks);
    for (size_t k = 0; k < g->n_tasks; k++) {
        pack_string(out, g->settings->tasks[k].name);
        pack_u64(out, profile_task_subject(&g->settings->tasks[k]));
        pack(out, &g->records[k], sizeof *g->records);
    }
    pack(out, profile_known_ids(g->profile), sizeof(struct known_ids));
    baseline_pack(&g->baseline, out);
    pack(out, &g->periods, sizeof g->periods);
    pack(out, &g->demand, sizeof g->demand);
    for (size_t i = 0; i < g->ranking->n_scores; i++)
        if (g->offered[i]) pack_string(out, g->settings->ranking.scores.key[i]);
}

/* Reads the last section of the guard's stored state: the names of the named scores of the last model that was fit
 * for serving. It marks those that are still configured in g->offered. */
static void unpack_offered(struct guard *g, struct unpacker *u)
{
    while (u->left && !u->bad) {
        const char *name = unpack_string(u);
        if (!u->bad)
            for (size_t i = 0; i < g->ranking->n_scores; i++)
                g->offered[i] |= !strcmp(name, g->settings->ranking.scores.key[i]);
    }
}

/* Returns the settings of task k under its name in the guard's stored state. That is its old name if
 * hot_start.rename has renamed it since. */
static struct task_cfg stored_task(const struct guard *g, size_t k, const struct settings *then)
{
    struct task_cfg task = g->settings->tasks[k];
    const struct task_cfg *old = then ? rename_old_task(g->settings, &task, then) : NULL;
    if (old) task.name = old->name;
    return task;
}

/* Restores the guard's record of one task's quality from the stored state, matching the task by name. If the task's
 * definition has changed, its past measurements are cleared, but it stays served, because clients rely on its name.
 * After a hot start (`then`), a task that was trusted becomes TASK_DOUBTED: it must be compared with the served
 * version again. */
static void unpack_record(struct guard *g, struct unpacker *u, const struct settings *then)
{
    const char *name = unpack_string(u);
    uint64_t subject = unpack_u64(u);
    const struct task_record *stored = unpack(u, 1, sizeof *stored);
    if (!stored) return;
    for (size_t k = 0; k < g->n_tasks; k++) {
        struct task_record *r = &g->records[k];
        const struct task_cfg task = stored_task(g, k, then);
        if (strcmp(name, task.name) != 0) continue;
        *r = *stored;
        if (subject != profile_task_subject(&task))
            task_record_forget(r);
        else if (then && r->state == TASK_TRUSTED)
            r->state = TASK_DOUBTED;
    }
}

void guard_unpack_periods_and_demand(struct guard *g, struct unpacker *u)
{
    const struct periods *periods = unpack(u, 1, sizeof *periods);
    const struct demand *demand = unpack(u, 1, sizeof *demand);
    if (periods) g->periods = *periods;
    if (demand) g->demand = *demand;
}

static enum status unpack_statistics(struct guard *g, struct unpacker *u, struct error *err)
{
    const struct known_ids *ids = unpack(u, 1, sizeof *ids);
    if (ids) *profile_known_ids(g->profile) = *ids;
    TRY(baseline_unpack(&g->baseline, u, err));
    guard_unpack_periods_and_demand(g, u);
    return ST_OK;
}

/* Restores the guard's statistics of earlier passes. After a hot start it forgets the usual levels of duplicate rows
 * and of label leaks. With other features, more rows may look alike, and new features or a new model may predict the
 * labels better. Either would be mistaken for a fault. */
static enum status unpack_passes(struct guard *g, uint64_t version, struct unpacker *u, const struct settings *then,
                                 struct error *err)
{
    TRY(version == STATE_VERSION ? unpack_statistics(g, u, err) : upgrade_guard_statistics(g, version, u, err));
    if (!then) return ST_OK;
    baseline_forget(&g->baseline, RULE_COPIES, 0);
    for (size_t k = 0; k < g->n_tasks; k++) {
        const struct task_cfg stored = stored_task(g, k, then);
        const uint64_t subject = profile_task_subject(&g->settings->tasks[k]);
        TRY(baseline_copy(&g->baseline, profile_task_subject(&stored), subject, err));
        baseline_forget(&g->baseline, RULE_LEAK, subject);
        baseline_forget(&g->baseline, RULE_TOO_GOOD, subject);
    }
    return ST_OK;
}

enum status guard_unpack(struct guard *g, struct text bytes, const struct settings *then, struct error *err)
{
    struct unpacker u = {bytes.s, bytes.n, false};
    uint64_t version = unpack_u64(&u);
    bool known = version >= 1 && version <= STATE_VERSION;
    g->has_served = unpack_u64(&u);
    if (known)
        for (uint64_t n = unpack_u64(&u); n && !u.bad; n--) unpack_record(g, &u, then);
    if (known) TRY(unpack_passes(g, version, &u, then, err));
    if (known) unpack_offered(g, &u);
    guard_conclude(g);
    if (known && !u.bad) return ST_OK;
    error_set(err, ST_NOINPUT, "the guard's state in the checkpoint is damaged, or of a later release");
    return error_hint(err, ST_NOINPUT, "use the release that wrote the checkpoint");
}

/* ---- the sample ---- */

enum status guard_score_sample(struct guard *g, float *logits, struct error *err)
{
    size_t n;
    const struct batch *const *batches = sample_batches(g->sample, &n);
    return scorer_batches(&g->spec, batches, n, logits, err);
}

static enum status score_before(struct guard *g, struct error *err)
{
    size_t n;
    const struct batch *const *batches = sample_batches(g->sample, &n);
    if (g->raw_before) TRY(scorer_raw_batches(&g->spec, batches, n, g->raw_before, err));
    return guard_score_sample(g, g->before, err);
}

/* Collects in g->rows the label, the weight and the logits of each row in the guard's sample of the pass, for one
 * task. Rows without a label or with the weight 0 are skipped. Returns the number of rows. */
size_t guard_collect_rows(struct guard *g, size_t task, const float *before)
{
    size_t n_batches, n = 0, first_row = 0;
    const struct batch *const *batches = sample_batches(g->sample, &n_batches);
    assert(task < g->n_tasks);
    for (size_t j = 0; j < n_batches; j++) {
        const struct batch *b = batches[j];
        assert(first_row + b->n_rows <= SAMPLE_ROWS);
        for (size_t row = 0; row < b->n_rows; row++) {
            /* `i` is the index of this row and task within the batch. `at` is their index within the whole sample of
             * the pass, by which the logits are stored. */
            size_t i = row * g->n_tasks + task, at = first_row * g->n_tasks + i;
            if (isnan(b->labels[i]) || b->weights[i] == 0) continue;
            double target = target_of_label(g->settings->tasks[task].loss, (double)b->labels[i],
                                            b->durations ? (double)b->durations[i] : 1);
            g->rows[n++] = (struct scored_row){(float)target, b->weights[i], before[at], g->late[at], g->after[at]};
        }
        first_row += b->n_rows;
    }
    return n;
}

/* ---- is the pass sound? ---- */

static void explain_repeat(struct pass_overlap o, struct verdict *v)
{
    double percent = 100 * fmax(o.share, o.minor);
    *v = (struct verdict){.aside = o.is_certain, .rule = o.same ? "duplicate" : "seen_rows"};
    if (o.same)
        snprintf(v->why, sizeof v->why, "it has the same rows as pass %" PRIu64, o.first);
    else if (o.first == o.last)
        snprintf(v->why, sizeof v->why, "about %.0f%% of its rows were already in pass %" PRIu64, percent, o.first);
    else
        snprintf(v->why, sizeof v->why, "about %.0f%% of its rows were already in passes %" PRIu64 " to %" PRIu64,
                 percent, o.first, o.last);
}

/* Finds the verdict on a pass, usually by comparing its measurements with those of earlier passes. A pass that
 * certainly repeats learnt rows is set aside at once, and its measurements are not recorded. Otherwise the same
 * rows, delivered again and again, would look like a lasting change of the data. A few repeated or missing rows are
 * only reported, since they do not spoil the other rows. */
static enum status find_verdict(struct guard *g, uint64_t pass, const struct census *census,
                                const struct pass_origin *from, const struct pass_files *files, enum guard_order order,
                                struct verdict *v, struct error *err)
{
    struct readings *readings;
    g->search.continues = from->continues;
    TRY(learnt_find_pass(g->spec.session->learnt, census, &g->search, err));
    if (g->settings->guard.passes == GUARD_MODE_OFF) return ST_OK;
    if (files->are_learnt && order != GUARD_ACCEPTED) {
        *v = (struct verdict){
            .aside = true, .rule = "duplicate", .why = "the hot start's checkpoint has learnt its rows"};
        return ST_OK;
    }
    if (g->search.overlap.is_certain && order != GUARD_ACCEPTED) {
        explain_repeat(g->search.overlap, v);
        return ST_OK;
    }
    TRY(profile_read(g->profile, &g->search, g->before, g->records, retrieval_check_point(&g->retrieval), &readings,
                     err));
    if (order == GUARD_ACCEPTED) return baseline_approve(&g->baseline, readings, err);

    const struct period_news news = periods_add(&g->periods, from, (double)census->rows);
    if (news.begins) baseline_begin_period(&g->baseline);
    readings->checksum = census->checksum;
    const struct text_list new_ids = guard_explain_readings(g, files, news.gap, readings);
    TRY(baseline_judge(&g->baseline, pass, readings, g->settings->guard.patience, v, err));
    if (!v->rule && g->search.overlap.minor > 0) explain_repeat(g->search.overlap, v);
    v->new_ids = new_ids;
    if (!news.rule) return ST_OK;
    size_t n = strlen(v->why);
    snprintf(v->why + n, sizeof v->why - n, "%s%s", n ? "; " : "", news.why);
    if (!v->rule) v->rule = news.rule;
    return ST_OK;
}

/* At the leader: measures the pass, and finds its verdict. The pass is set aside for a bad verdict only if
 * guard.passes is `enforce`. Any `order` other than GUARD_DECIDE, as in a replay, overrides the verdict. Unless the
 * pass is set aside, its rows are added to the record of learnt rows. */
static enum status judge_pass(struct guard *g, uint64_t pass, const struct pass_origin *from,
                              const struct pass_files *files, enum guard_order order, struct verdict *v,
                              struct error *err)
{
    struct census census;
    assert(is_leader(g));
    TRY(pass_file_census(g->spec.data, &g->census, &census, err));
    TRY(profile_measure(g->profile, g->spec.data, g->sample, err));
    TRY(score_before(g, err));
    TRY(find_verdict(g, pass, &census, from, files, order, v, err));
    if (g->settings->guard.passes != GUARD_MODE_ENFORCE) {
        v->aside = false;
        v->n_cleared = 0;
    }
    if (order != GUARD_DECIDE) v->aside = order == GUARD_WAS_ASIDE;
    if (v->aside) return ST_OK;
    profile_remember(g->profile);
    if (order != GUARD_ACCEPTED) demand_add_all(&g->demand, profile_demand(g->profile));
    const double times[2] = {from->earliest, from->latest};
    return learnt_add_found(g->spec.session->learnt, pass, &census, times, &g->search, err);
}

enum status guard_judge(struct guard *g, uint64_t pass, struct dataset *data, const struct pass_origin *from,
                        const struct pass_files *files, enum guard_order order, struct verdict *out, struct error *err)
{
    const struct team team = crew_team(g->spec.crew);
    *out = (struct verdict){0};
    g->spec.data = data;
    g->shift = sample_shift(dataset_rows(data));
    buffer_clear(&g->late_rows);
    TRY(retrieval_check_before(&g->retrieval, &g->spec, err));
    TRY(team_agree(&team, is_leader(g) ? judge_pass(g, pass, from, files, order, out, err) : ST_OK, err));
    return crew_tell(g->spec.crew, &out->aside, sizeof out->aside, "the guard's verdict", err);
}
