/* Plans a stage of a followed job, a stretch of passes with one configuration and one number of lanes (stage.h). It
 * gathers the facts for start_decide(), carries out its decision, and starts the thread that prepares passes. The
 * stage then repeats the journal's passes from start.first to start.end in order; `next` is the first one not yet
 * reached. */
#include "worker/follow/stage.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/notice.h"
#include "common/config/presets/presets.h"
#include "common/store/earlier_run.h"
#include "common/store/run_dir.h"
#include "data/raw/listing/former_paths.h"
#include "data/raw/raw.h"
#include "model/assemble/tables.h"
#include "worker/erase/erasure.h"
#include "worker/follow/requests.h"
#include "worker/hot/plan/hot_changes.h"

static enum status no_memory(struct error *err)
{
    return mem_error(err, "planning the passes", sizeof(struct stage));
}

/* ---- configurations ---- */

/* Gives KEY=VALUE as --set takes it, or KEY=null for a NULL value. The arena remembers a failure. */
static const char *assign(struct arena *arena, const char *key, const char *value)
{
    if (!value) return arena_printf(arena, "%s=null", key);
    char *set = arena_take(arena, settings_assign_bytes(key, value), 1);
    if (set) settings_assign_text(key, value, set);
    return set;
}

/* Parses a configuration that the journal or a checkpoint has recorded, but takes follow.publish, checkpoint.mirror
 * and train.device from `wanted`, the user's present settings. The run's config.yaml is written from the result,
 * and `mtps passes` starts the job from that file. With the recorded values, that job would publish and mirror to
 * the old places. */
static enum status parse_config(const char *config, const struct settings *wanted, struct settings **out,
                                struct error *err)
{
    const char *name = "the journal's configuration";
    struct arena arena = {0};
    const char *sets[] = {assign(&arena, "follow.publish", wanted->follow.publish),
                          assign(&arena, "checkpoint.mirror", wanted->checkpoint.mirror),
                          assign(&arena, "train.device", wanted->train.device == DEVICE_CUDA ? "cuda" : NULL)};
    enum status st = arena_status(&arena, name, err);
    if (st == ST_OK) st = settings_parse(config, name, sets, sizeof sets / sizeof *sets, out, err);
    arena_close(&arena);
    return st;
}

/* The recorded configuration decides all that shapes the model, including the message precision. Where and how the
 * job runs is taken from the configuration that the user wants now. */
enum status stage_settings(const char *config, const struct settings *wanted, struct settings **out, struct error *err)
{
    TRY(parse_config(config, wanted, out, err));
    struct settings *s = *out;
    enum wire_format wire = s->cluster.wire;
    s->run_dir = wanted->run_dir;
    s->follow = wanted->follow;
    s->checkpoint = wanted->checkpoint;
    s->log = wanted->log;
    s->cluster = wanted->cluster;
    s->cluster.wire = wire;
    s->train.max_steps = wanted->train.max_steps;
    s->train.has_max_steps = wanted->train.has_max_steps;
    return ST_OK;
}

/* Whether some embedding table that the settings `a` list has a different evict.unseen in the settings `b`. */
static bool evicts_otherwise(const struct settings *a, const struct settings *b)
{
    for (const struct table_cfg *t = a->tables; t < a->tables + a->n_tables; t++)
        if (t->evict.unseen != model_tables_cfg(b, t->name).evict.unseen) return true;
    return false;
}

/* Returns the first key that differs between two settings and changes the results of training, such as
 * train.precision, or NULL. A run that is not followed may change these keys when it resumes. A followed job may
 * not, because a replay of its journal would then give other results. */
static const char *changed_numerics(const struct settings *a, const struct settings *b)
{
    if (a->train.precision != b->train.precision) return "train.precision";
    if (a->train.table_memory != b->train.table_memory) return "train.table_memory";
    if (a->train.products != b->train.products) return "train.products";
    if (evicts_otherwise(a, b) || evicts_otherwise(b, a)) return "evict.unseen";
    return NULL;
}

/* Gives the first key that differs among the batch settings, or NULL. The lanes are left out, since each pass
 * records its own. */
static const char *changed_shape(const struct settings *a, const struct settings *b)
{
    if (a->train.batch_size != b->train.batch_size) return "train.batch_size";
    if (a->train.staleness != b->train.staleness) return "train.staleness";
    if (a->train.network_staleness != b->train.network_staleness) return "train.network_staleness";
    if (a->train.optimizer.rescales_beta2 != b->train.optimizer.rescales_beta2) return "train.rescale_beta2";
    return a->cluster.wire != b->cluster.wire ? "cluster.wire" : NULL;
}

struct differences {
    char *text; /* how the two configurations differ, other than in the lanes (mem_free); NULL if not */
    bool only_shape;
    bool loses_tables; /* a hot start would load no embedding table */
    bool loses_all;    /* the model changes from or to `lr`, so a hot start would load no weights at all */
    struct needed_resize resize;
    /* If the two configurations differ only in writing the paths of the same files differently, this has the run's
     * own spelling as "KEY: PATTERNS", for a hint. Otherwise it is empty. */
    char old_spelling[320];
};

/* Lists a data source's old file patterns, and returns true, if the new ones only spell them differently. */
static bool list_respelt(const char *key, const struct source_cfg *then, const struct source_cfg *now,
                         struct buffer *out)
{
    const struct list_cfg *old = &then->files;
    if (former_patterns_are_same(old, &now->files) || !former_patterns_name_same(old, &now->files)) return false;
    buffer_printf(out, "%s%s.files: [", out->n ? ", " : "", key);
    for (size_t i = 0; i < old->n; i++) buffer_printf(out, "%s%s", i ? ", " : "", old->v[i]);
    buffer_puts(out, "]");
    return true;
}

/* Fills out->old_spelling if all `n_differences` between the configurations are only other spellings of the same
 * files. */
static void find_old_spelling(const struct data_cfg *then, const struct data_cfg *now, size_t n_differences,
                              struct differences *out)
{
    struct buffer text = {0};
    size_t n = list_respelt("data.train", &then->train, &now->train, &text);
    n += list_respelt("data.valid", &then->valid.source, &now->valid.source, &text);
    for (size_t j = 0; j < then->n_joins && j < now->n_joins; j++) {
        char key[40];
        snprintf(key, sizeof key, "data.joins.%zu", j);
        n += list_respelt(key, &then->joins[j].source, &now->joins[j].source, &text);
    }
    if (n && n == n_differences && !text.failed) snprintf(out->old_spelling, sizeof out->old_spelling, "%s", text.text);
    buffer_close(&text);
}

static enum status list_differences(const char *config, const struct settings *now, struct differences *out,
                                    struct error *err)
{
    struct settings *then;
    size_t n = 0;
    *out = (struct differences){0};
    TRY(settings_parse(config, "the journal's configuration", NULL, 0, &then, err));
    enum status st = settings_diff_resume(then, now, &out->text, &n, err);
    const char *numerics = changed_numerics(then, now);
    const char *key = numerics ? numerics : changed_shape(then, now);
    if (st == ST_OK && n) st = settings_needed_resize(then, now, true, &out->resize, err);
    find_old_spelling(&then->data, &now->data, n, out);
    out->loses_tables = !settings_may_share_tables(then, now);
    out->loses_all = preset_lacks_embeddings(&then->model) != preset_lacks_embeddings(&now->model);
    settings_destroy(then);
    if (st != ST_OK || n) return st;
    mem_free(out->text);
    *out =
        (struct differences){.text = key ? mem_strdup(key) : NULL, .only_shape = key && !numerics, .resize.option = ""};
    return out->text || !key ? ST_OK : no_memory(err);
}

enum status stage_is_same_config(const char *config, const struct settings *now, bool *out, struct error *err)
{
    struct differences d;
    TRY(list_differences(config, now, &d, err));
    *out = !d.text;
    mem_free(d.text);
    return ST_OK;
}

enum status stage_adapt_hot_start(const struct ckpt *own, struct settings *s, struct error *err)
{
    struct differences d;
    struct hot_start_cfg *h = &s->hot_start;
    TRY(list_differences(ckpt_meta(own)->config, s, &d, err));
    mem_free(d.text);
    if (!d.only_shape) return ST_OK;
    h->mode = HOT_ALL;
    h->state_sparse = h->state_dense = HOT_KEEP;
    h->statistics = HOT_STATISTICS_KEEP;
    h->include.n = h->exclude.n = h->n_perturb = 0;
    h->rows.min_count = h->rows.max_age = 0;
    return ST_OK;
}

static enum status checkpoint_config(const char *path, char **out, struct error *err)
{
    struct ckpt *c;
    TRY(ckpt_open(path, false, &c, err));
    *out = mem_strdup(ckpt_meta(c)->config);
    ckpt_close(c);
    return *out ? ST_OK : no_memory(err);
}

/* Finds how the user's configuration differs from the run's newest. If the journal no longer has that configuration,
 * the checkpoint does. */
static enum status compare_newest(const struct history *h, const char *checkpoint, const struct settings *now,
                                  struct differences *out, struct error *err)
{
    char *config;
    *out = (struct differences){0};
    if (history_config(h)) return list_differences(history_config(h), now, out, err);
    if (!checkpoint) return ST_OK;
    TRY(checkpoint_config(checkpoint, &config, err));
    enum status st = list_differences(config, now, out, err);
    mem_free(config);
    return st;
}

/* ---- replay ---- */

/* The state of rewriting a copy of another run's journal, so that its passes are replayed with the user's
 * configuration. */
struct rewriting {
    const struct follow_request *request;
    char *config; /* the new configuration for the copied journal; NULL: its records stay unchanged */
    bool configured;
};

/* Adapts one record of another run's journal to a replay with a different configuration, and returns whether to keep
 * it. Records that are about that run's model, such as its published versions, are dropped. The first pass gets the
 * new configuration, and each pass gets a number of lanes that divides the new batch size. The start record gets
 * this program's build, since this release creates the new model. */
static bool rewrite_record(void *rewriting, struct journal_record *record)
{
    struct rewriting *w = rewriting;
    struct pass_record *p = &record->pass;
    if (!w->config) return true;
    if (record->kind == RECORD_START) record->start.build = w->request->build;
    if (record->kind == RECORD_SNAPSHOT) record->snapshot.last.n = 0;
    bool is_about_other_model =
        record->kind == RECORD_REVIEW || record->kind == RECORD_CONTEST || record->kind == RECORD_VERSION;
    bool is_pass = record->kind == RECORD_PASS || record->kind == RECORD_ACCEPT;
    if (!is_pass) return !is_about_other_model;
    if (!w->request->lanes_auto) p->lanes = w->request->lanes;
    while (p->lanes > 1 && w->request->settings->train.batch_size % p->lanes) p->lanes /= 2;
    p->config = w->configured ? NULL : w->config;
    p->columns.n = 0;
    w->configured = true;
    return true;
}

/* For a replay of another run's journal: whether the user's configuration and lanes are that run's, so that the
 * replay trains the same model. */
static enum status is_same_model(const struct follow_request *r, const struct history *h, bool *same, struct error *err)
{
    struct kept_checkpoint *kept;
    size_t n;
    struct differences differences;
    assert(h->n_events > 0);
    TRY(history_checkpoints(r->replay, &kept, &n, err));
    enum status st = compare_newest(h, n ? kept[n - 1].path : NULL, r->settings, &differences, err);
    bool keeps_lanes = r->lanes_auto || r->lanes == h->events[h->n_events - 1].lanes;
    *same = !differences.text && keeps_lanes;
    mem_free(differences.text);
    mem_free(kept);
    return st;
}

/* Begins a replay with a copy of the other run's journal, which is rewritten if the user asks for another model. */
static enum status copy_journal(const struct follow_request *r, struct error *err)
{
    struct history h;
    struct rewriting w = {.request = r};
    bool same = false;
    enum status st = history_read(r->replay, &h, err);
    if (st == ST_OK && !h.n_events) {
        error_set(err, ST_NOINPUT, "--replay %s: has no journal with passes", r->replay);
        st = error_hint(err, ST_NOINPUT, "name the run directory of a job with --follow");
    }
    if (st == ST_OK) st = is_same_model(r, &h, &same, err);
    if (st == ST_OK && !same) st = settings_print(r->settings, false, &w.config, err);
    if (st == ST_OK) {
        log_line(LOG_INFO, "follow", "replaying passes %" PRIu64 " and later of %s with %s", h.events[0].pass,
                 r->replay, same ? "its own configuration" : "another configuration");
        st = journal_copy(r->replay, r->settings->run_dir, rewrite_record, &w, err);
    }
    mem_free(w.config);
    history_close(&h);
    return st;
}

static enum status refuse_unfollowed(const char *checkpoint, const char *run_dir, struct error *err)
{
    error_set(err, ST_MISMATCH, "%s was not trained with --follow", checkpoint);
    return earlier_run_hint(err, ST_MISMATCH, "leave --follow out", run_dir);
}

/* Refuses to begin a journal in the folder of another kind of run, which could then not resume. */
static enum status check_before_journal(const char *run_dir, struct error *err)
{
    char folder[PATH_MAX], *path = NULL;
    struct ckpt *c = NULL;
    struct journal_position at;
    run_dir_path(folder, run_dir, RUN_CHECKPOINTS);
    TRY(ckpt_newest_to_load(folder, NULL, NULL, &path, err));
    if (!path) return ST_OK;
    enum status st = ckpt_open(path, false, &c, err);
    if (st == ST_OK && !journal_position_of(c, &at)) st = refuse_unfollowed(path, run_dir, err);
    ckpt_close(c);
    mem_free(path);
    return st;
}

enum status stage_open_journal(const struct follow_request *r, struct journal **out, struct error *err)
{
    const char *run_dir = r->settings->run_dir;
    if (!journal_exists(run_dir)) TRY(check_before_journal(run_dir, err));
    if (r->replay && !journal_exists(run_dir)) TRY(copy_journal(r, err));
    return journal_open(run_dir, out, err);
}

/* ---- planning ---- */

struct planning {
    const struct follow_request *request;
    struct stage *stage;
    struct start_facts facts;
    char folder[PATH_MAX];          /* the run's folder of checkpoints */
    struct differences differences; /* how the user's configuration differs from the run's */
};

static void warn_skipped(UNUSED void *arg, const char *text)
{
    log_line(LOG_WARN, "ckpt", "%s", text);
}

/* Looks for the run's checkpoints that a rollback has undone. With `deletes`, it deletes them. Otherwise it sets
 * p->facts.has_undone_checkpoint if there is one. */
static enum status find_undone(struct planning *p, bool deletes, struct error *err)
{
    struct kept_checkpoint *kept;
    size_t n;
    TRY(history_checkpoints(p->request->settings->run_dir, &kept, &n, err));
    enum status st = ST_OK;
    p->facts.has_undone_checkpoint = false;
    for (size_t i = n; st == ST_OK && i-- > 0;) {
        if (!history_undoes(p->facts.history, kept[i].at)) continue;
        if (deletes) st = ckpt_remove(kept[i].path, err);
        p->facts.has_undone_checkpoint = !deletes;
    }
    mem_free(kept);
    return st;
}

/* Starts the stage from the run's newest undamaged checkpoint, if it has one. All its files are verified now,
 * because the stage is planned for this checkpoint, and could not fall back to an older one while loading. */
static enum status take_own_checkpoint(struct planning *p, struct error *err)
{
    struct stage *s = p->stage;
    struct ckpt *c;
    TRY(ckpt_sweep(p->folder, err));
    TRY(ckpt_newest(p->folder, warn_skipped, NULL, &s->checkpoint, err));
    if (!s->checkpoint) return ST_OK;
    TRY(ckpt_open(s->checkpoint, false, &c, err));
    enum status st = ckpt_mark_skipped(p->folder, c, err);
    p->facts.checkpoint = journal_position_of(c, &s->at) ? CHECKPOINT_OWN : CHECKPOINT_UNFOLLOWED;
    ckpt_close(c);
    return st;
}

/* Starts the stage from the oldest checkpoint of the run whose journal is being replayed, unless a rollback has
 * undone that checkpoint. The oldest is taken because it leaves the most passes to repeat. */
static enum status take_replayed_checkpoint(struct planning *p, struct error *err)
{
    struct stage *s = p->stage;
    struct kept_checkpoint *kept;
    size_t n;
    TRY(history_checkpoints(p->request->replay, &kept, &n, err));
    p->facts.can_replay = false;
    s->borrowed = n && !history_undoes(&s->history, kept[0].at);
    if (s->borrowed) {
        s->checkpoint = mem_strdup(kept[0].path);
        s->at = kept[0].at;
        p->facts.checkpoint = CHECKPOINT_REPLAYED;
    }
    mem_free(kept);
    return s->borrowed && !s->checkpoint ? no_memory(err) : ST_OK;
}

/* Finds out whether the user's configuration is the run's newest, the one that a rollback has
 * undone, or another. */
static enum status compare_config(struct planning *p, struct error *err)
{
    const struct settings *wanted = p->request->settings;
    const char *undone = history_undone_config(p->facts.history);
    struct differences from_undone = {0};
    mem_free(p->differences.text);
    TRY(compare_newest(p->facts.history, p->stage->checkpoint, wanted, &p->differences, err));
    if (p->differences.text && undone) TRY(list_differences(undone, wanted, &from_undone, err));
    bool is_the_undone_one = undone && !from_undone.text;
    if (!p->differences.text)
        p->facts.config = CONFIG_SAME;
    else
        p->facts.config = is_the_undone_one ? CONFIG_UNDONE : CONFIG_CHANGED;
    /* A changed configuration is normally accepted only if it has a `hot_start` section. One that changes only the
     * batch settings needs none, unless a rollback has just undone that same change. */
    p->facts.hot_start = wanted->hot_start.given || (p->differences.only_shape && !is_the_undone_one);
    mem_free(from_undone.text);
    return ST_OK;
}

/* Finds the journal's first erasure of ids that the starting checkpoint lacks, or NULL. */
static enum status find_erasure(const struct stage *s, const struct journal_record **out, struct error *err)
{
    struct ckpt *c;
    *out = history_next_erasure(&s->history, s->at.record);
    if (!*out || !s->checkpoint) return ST_OK;
    TRY(ckpt_open(s->checkpoint, false, &c, err));
    enum status st = history_lacked_erasure(&s->history, c, out, err);
    ckpt_close(c);
    return st;
}

/* Removes the ids that the journal record lists as erased (`mtps forget`) from the checkpoint that the stage starts
 * from. The result is saved as a checkpoint in this run's directory, even if the original belongs to another run
 * that is being replayed. */
static enum status erase(struct planning *p, const struct journal_record *record, struct error *err)
{
    struct stage *s = p->stage;
    const struct count_list *hashes = &record->erasure.hashes;
    const struct erasure e = {record->erasure.column, hashes->v, hashes->n, record->n};
    struct ckpt_erasure done;
    TRY(erasure_apply(&e, s->checkpoint, p->request->settings->run_dir, &done, err));
    log_line(LOG_INFO, "follow", "erased from %s: ids=%zu embedding_rows=%" PRIu64 " counter_states=%" PRIu64, e.column,
             e.n, done.rows, done.groups);
    mem_free(s->checkpoint);
    s->checkpoint = NULL;
    s->borrowed = false;
    return take_own_checkpoint(p, err);
}

/* Decides how the job goes on, by calling start_decide() until that says to begin a stage or to end the job. Its
 * other outcomes ask for a preparation, such as deleting rolled-back checkpoints or erasing ids, which is carried
 * out before the next call. The loop ends, because each preparation is needed only once, or once for each erasure. */
static enum status decide_start(struct planning *p, struct error *err)
{
    struct stage *s = p->stage;
    TRY(find_undone(p, false, err));
    if (!p->facts.has_undone_checkpoint) TRY(take_own_checkpoint(p, err));
    for (;;) {
        TRY(compare_config(p, err));
        const struct journal_record *erasure;
        TRY(find_erasure(s, &erasure, err));
        p->facts.erasure = erasure ? erasure->n : 0;
        p->facts.position = s->at.record;
        s->start = start_decide(&p->facts);
        if (s->start.state == START_ROLL_BACK) {
            TRY(find_undone(p, true, err));
            assert(!p->facts.has_undone_checkpoint);
            TRY(take_own_checkpoint(p, err));
        } else if (s->start.state == START_REPLAY) {
            TRY(take_replayed_checkpoint(p, err));
            assert(!p->facts.can_replay);
        } else if (s->start.state == START_ERASE) {
            assert(erasure);
            TRY(erase(p, erasure, err));
        } else {
            return ST_OK;
        }
    }
}

/* Gives the error for an outcome of start_decide() that ends the job. */
static enum status check_refusal(const struct planning *p, struct error *err)
{
    const char *run_dir = p->request->settings->run_dir;
    switch (p->stage->start.state) {
    case START_REFUSE_UNFOLLOWED:
        return refuse_unfollowed(p->stage->checkpoint, run_dir, err);
    case START_REFUSE_GAP:
        error_set(err, ST_NOINPUT, "%s: the journal does not match any usable checkpoint", run_dir);
        return earlier_run_hint(err, ST_NOINPUT, "restore journal/ and checkpoints/ from a backup", run_dir);
    case START_REFUSE_CHANGE:
        assert(p->differences.text);
        error_set(err, ST_MISMATCH, "%s does not match the configuration: %s", run_dir, p->differences.text);
        if (*p->differences.old_spelling)
            return error_hint(
                err, ST_MISMATCH, "a followed job knows its files by their paths, so keep the spelling %s%s",
                p->differences.old_spelling,
                p->facts.follows ? "; if they have moved, add --set hot_start.mode=all to continue by a hot start"
                                 : "");
        if (!p->facts.follows)
            return earlier_run_hint_with(err, ST_MISMATCH, "undo the change",
                                         p->differences.loses_tables ? NULL : run_dir, p->differences.resize.option);
        return error_hint(
            err, ST_MISMATCH,
            "add --set hot_start.mode=%s%s to continue with %s, or add --fresh to train from scratch and move the old run aside, or undo the change",
            p->differences.loses_all ? "none" : "all", p->differences.loses_all ? "" : p->differences.resize.option,
            p->differences.loses_all ? "an untrained model" : "the change by a hot start");
    case START_REFUSE_IDLE:
        error_set(err, ST_MISMATCH, "%s already has a journal, but that journal has no pass to replay", run_dir);
        return earlier_run_hint(err, ST_MISMATCH, "add --follow", run_dir);
    default:
        return ST_OK;
    }
}

/* If the user has changed the configuration, logs whether the change applies from the next pass on, or is postponed.
 * A postponed change is recorded in p->request->change, for the thread that prepares passes. */
static void announce_change(const struct planning *p)
{
    struct postponed_change *c = p->request->change;
    const struct start *start = &p->stage->start;
    if (start->state == START_RECONFIGURE && !c->files.n)
        log_line(LOG_INFO, "follow", "the configuration changes with the next pass: %s", p->differences.text);
    if (!start->postpones) return;
    if (!p->facts.hot_start)
        notice_begin(NOTICE_CONFIG_POSTPONED, "a rollback has undone this configuration, so the earlier one continues; "
                                              "restart with --set hot_start.mode=all to repeat the change");
    if (!c->active) {
        text_set_close(&c->files);
        *c = (struct postponed_change){.active = true, .settings = c->settings};
    }
    c->rollback = p->stage->at.rollback;
}

/* Sets s->config to the text of the configuration that the stage trains with: the checkpoint's, or one that the
 * journal has recorded. It stays NULL if the stage uses the user's. */
static enum status take_config(struct stage *s, struct error *err)
{
    if (s->start.config == USE_USER_CONFIG) return ST_OK;
    assert(s->checkpoint || s->start.config == USE_RECORDED_CONFIG);
    if (s->start.config == USE_CHECKPOINT_CONFIG) return checkpoint_config(s->checkpoint, &s->config, err);
    s->config = mem_strdup(s->history.events[s->start.first].record->pass.config);
    return s->config ? ST_OK : no_memory(err);
}

enum status stage_plan(const struct follow_request *r, struct stage *out, struct error *err)
{
    const char *run_dir = r->settings->run_dir;
    const struct history *h = &out->history;
    *out = (struct stage){0};
    TRY(history_read(run_dir, &out->history, err));
    uint64_t rollback = h->n_rollbacks ? h->rollbacks[h->n_rollbacks - 1].n : 0;
    struct planning p = {.request = r,
                         .stage = out,
                         .facts = {.history = h,
                                   .postponed = r->change->active,
                                   .rolled_back = history_undone_config(h) && r->change->rollback != rollback,
                                   .follows = r->follows,
                                   .can_replay = r->replay != NULL,
                                   .has_request = r->requests_only || request_next(run_dir).kind != REQUEST_NONE,
                                   .lanes = r->lanes,
                                   .batch_size = r->settings->train.batch_size,
                                   .lanes_auto = r->lanes_auto,
                                   .n_workers = r->n_workers}};
    run_dir_path(p.folder, run_dir, RUN_CHECKPOINTS);
    enum status st = decide_start(&p, err);
    out->at.rollback = rollback;
    out->next = out->start.first;
    out->changes = p.differences.text && p.facts.hot_start;
    if (st == ST_OK) st = check_refusal(&p, err);
    if (st == ST_OK) announce_change(&p);
    mem_free(p.differences.text);
    return st == ST_OK ? take_config(out, err) : st;
}

void stage_close(struct stage *s)
{
    intake_close(s->intake);
    log_state_close(&s->log);
    history_close(&s->history);
    raw_columns_close(&s->columns);
    arena_close(&s->arena);
    mem_free(s->first_item.record);
    buffer_close(&s->first_item.bytes);
    mem_free(s->checkpoint);
    mem_free(s->config);
    *s = (struct stage){0};
}

/* ---- starting ---- */

/* Parses the columns that a journal record lists as texts. It joins the texts, each ending with a zero byte, into
 * the form that raw_columns_unpack() reads. */
enum status stage_columns(struct text_list texts, struct raw_columns *out, struct error *err)
{
    struct buffer packed = {0};
    for (size_t i = 0; i < texts.n; i++) buffer_add(&packed, texts.v[i], strlen(texts.v[i]) + 1);
    enum status st = packed.failed ? no_memory(err) : raw_columns_unpack(packed.text, packed.n, out, err);
    buffer_close(&packed);
    return st;
}

/* Keeps the columns as a list of texts, for the journal's record of a configuration's first
 * pass. */
static enum status list_columns(struct stage *s, const struct raw_columns *c, struct error *err)
{
    struct text_list *texts = &s->column_texts;
    char *packed;
    size_t n;
    TRY(raw_columns_pack(c, &packed, &n, err));
    arena_own(&s->arena, packed, n, 1);
    ARENA_ARRAY(&s->arena, texts->v, c->n);
    TRY(arena_status(&s->arena, "column names", err));
    for (; texts->n < c->n; packed += strlen(packed) + 1) texts->v[texts->n++] = packed;
    return ST_OK;
}

/* Reads the stage's columns: from the journal if it builds a recorded model again, and from the checkpoint if it
 * goes on with a model. A new model gets them later, from its first pass. */
static enum status read_columns(struct stage *s, struct ckpt *past, struct error *err)
{
    if (s->start.state == START_REBUILD) {
        const struct text_list texts = s->history.events[s->next].record->pass.columns;
        return texts.n ? stage_columns(texts, &s->columns, err) : ST_OK;
    }
    if (s->start.builds_model) return ST_OK;
    const struct named_array *a = ckpt_find_state(past, "columns");
    if (a && a->type == DTYPE_U8) return raw_columns_unpack(a->data, a->rows, &s->columns, err);
    return error_set(err, ST_NOINPUT, "%s: the array 'columns' is missing", ckpt_path(past));
}

/* Returns for each task whether it is new, that is, missing from the checkpoint `past`. The first pass must have
 * labels for the new ones. A failed allocation is noted in the arena. */
static const bool *find_new_tasks(struct stage *s, const struct settings *settings, struct ckpt *past)
{
    char name[512];
    bool *is_new = arena_take(&s->arena, settings->n_tasks, sizeof *is_new);
    for (size_t k = 0; is_new && k < settings->n_tasks; k++) {
        snprintf(name, sizeof name, "fit/task/%s", settings->tasks[k].name);
        is_new[k] = !past || !hot_past_task(&(struct hot_past){settings, past}, name);
    }
    return is_new;
}

enum status stage_note_pass(struct stage *s, const struct journal_record *record, bool trained, struct error *err)
{
    TRY(join_state_pass(s->log.joins, record, trained, &s->log.time, err));
    return trained ? ST_OK : stage_count_pass(s, err);
}

enum status stage_count_pass(struct stage *s, struct error *err)
{
    return join_state_count(s->log.joins, err);
}

/* Lists in `spec` the journal's passes that this stage repeats, for the thread that prepares passes. That thread
 * restores the rows of the passes that may be trained on, and replays the changes of side tables and events of all
 * of them. Passes from before the stage's start are not repeated, so their changes are applied here instead. */
static enum status hand_out_passes(struct stage *s, struct intake_spec *spec, struct error *err)
{
    struct pass_record *recorded, *later;
    assert(s->next <= s->start.end && s->start.end <= s->history.n_events);
    spec->recorded = ARENA_ARRAY(&s->arena, recorded, s->start.end - s->next);
    spec->later = ARENA_ARRAY(&s->arena, later, s->start.end - s->next);
    TRY(arena_status(&s->arena, "planning the passes", err));
    for (size_t i = 0; i < s->start.end; i++) {
        const struct pass_event *e = &s->history.events[i];
        if (i >= s->next) {
            /* A rolled-back pass is not trained on. But its rows are still needed if it was the first of a
             * configuration, because the model's statistics come from them. */
            bool needs_rows = !e->dropped || e->configures;
            if (needs_rows) recorded[spec->n_recorded++] = e->record->pass;
            if (!e->accepted) later[spec->n_later++] = e->record->pass;
        } else if (e->n > s->at.record && !e->accepted) {
            TRY(stage_note_pass(s, e->record, false, err));
        }
    }
    return ST_OK;
}

enum status stage_start(struct stage *s, const struct follow_request *r, const struct settings *settings,
                        struct state_origin origin, const struct journal *journal, size_t threads, struct error *err)
{
    const struct journal_record *last = journal_last(journal, RECORD_PASS);
    struct ckpt *past = origin.resumed ? origin.resumed : origin.hot;
    struct run_parts state = {.settings = settings, .log = &s->log};
    TRY(state_start(STATE_BEFORE_INTAKE, &state, origin, err));
    TRY(read_columns(s, past, err));
    /* If the last pass ended in the middle of a delivery, the next pass continues that delivery. */
    bool is_within_delivery = last && last->pass.more;
    bool takes_new_files = s->start.then == THEN_FOLLOW;
    struct history_files files = {0};
    struct intake_spec spec = {.settings = settings,
                               .columns = s->columns.names ? &s->columns : NULL,
                               .threads = threads,
                               .joins = s->log.joins,
                               .replayed_run = r->replay,
                               .last_wait = journal_last(journal, RECORD_WAIT),
                               .has_readers = r->n_workers > 1,
                               .files = takes_new_files ? &files.entries : NULL,
                               .next_pass = journal_last_pass(journal) + 1,
                               .next_part = is_within_delivery ? last->pass.part + 1 : 0,
                               .change = s->changes ? r->change : NULL,
                               .new_tasks = s->start.builds_model ? find_new_tasks(s, settings, past) : NULL};
    if (s->start.state == START_NEW_RUN) spec.first_file = r->first_file;
    TRY(hand_out_passes(s, &spec, err));
    enum status st = takes_new_files ? history_files_read(r->settings->run_dir, &files, err) : ST_OK;
    if (st == ST_OK) st = intake_open(&spec, &s->intake, err);
    history_files_close(&files);
    return st;
}

enum status stage_await(struct stage *s, struct journal *journal, double seconds, bool *ready, struct error *err)
{
    struct intake_item *item = &s->first_item;
    *ready = !s->start.builds_model;
    if (*ready) return list_columns(s, &s->columns, err);
    /* Waits for the first pass, because a new model cannot be built without its columns. */
    TRY(intake_next(s->intake, seconds, item, err));
    if (item->kind == INTAKE_SKIP) {
        TRY(journal_add(journal, item->record, err));
        mem_free(item->record);
        *item = (struct intake_item){0};
    }
    *ready = item->kind != INTAKE_NOTHING;
    if (!*ready || item->kind == INTAKE_END) return ST_OK;
    s->first_pass = item->record ? item->record->pass.number : s->history.events[s->next].pass;
    const struct raw_columns columns = s->columns.names ? s->columns : intake_columns(s->intake);
    return list_columns(s, &columns, err);
}

bool stage_yields(const struct stage *s, const char *run_dir)
{
    return s->start.state == START_RECONFIGURE && request_next(run_dir).kind != REQUEST_NONE;
}

bool stage_has_lost_checkpoint(const struct stage *s)
{
    struct ckpt *c;
    struct error why;
    if (s->start.state != START_RECONFIGURE || s->borrowed) return false;
    if (ckpt_open(s->checkpoint, true, &c, &why) != ST_OK) return true;
    ckpt_close(c);
    return false;
}

bool stage_idle_reason(struct stage *s, char out[PATH_MAX])
{
    const struct held_rows held = intake_held_rows(s->intake);
    bool is_new = held.join != s->held.join || held.rows != s->held.rows;
    s->held = held;
    *out = '\0';
    if (held.join)
        snprintf(out, PATH_MAX, "rows wait for the %s %s", held.join->events.given ? "event log" : "side table",
                 held.join->source.files.v[0]);
    else if (held.rows)
        snprintf(out, PATH_MAX, "%" PRIu64 " rows wait for more files to fill a pass", held.rows);
    return is_new;
}

bool stage_is_over(struct stage *s, const struct follow_cfg *cfg)
{
    return cfg->stops_when_idle && intake_idle_s(s->intake) >= cfg->idle_s;
}
