/* mtps weights: searches the parameters of a named score on the validation rows.
 *
 * The job only scores the rows, unless their scores are stored. The leader then searches
 * alone, after the other ranks have left. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "cli/job/scoring.h"
#include "cli/weights/feed.h"
#include "cli/weights/needed_keys.h"
#include "cli/weights/picture.h"
#include "cli/weights/result.h"
#include "common/base/log.h"
#include "common/base/os/privacy.h"
#include "common/base/text/number.h"
#include "common/store/ckpt/ckpt.h"
#include "common/store/run_dir.h"

enum { TRIALS = 1000, LEAST_TRIALS = 20, MOST_TRIALS = 100000, MOST_MARGIN = 10 };
enum { EXIT_INFEASIBLE = 1 };
struct args {
    struct scoring_args scoring;
    struct goal_args goal;
    const char *out; /* or NULL */
};

static enum status read_goal(struct cli_parser *p, char *value)
{
    struct args *a = p->args;
    if (a->goal.goal) return cli_refuse(p, "there can be only one goal; use --require for other tasks");
    a->goal.goal = value;
    a->goal.minimize = cli_given(p, "minimize");
    return ST_OK;
}

static enum status read_margin(struct cli_parser *p, char *value)
{
    struct args *a = p->args;
    double *margin = &a->goal.margin;
    if (number_real(value, margin) && *margin >= 0 && *margin <= MOST_MARGIN) return ST_OK;
    return cli_refuse(p, "--margin: '%s' is not a number from 0 to %d", value, MOST_MARGIN);
}

static const struct cli_option options[] = {
    SCORING_OPTIONS,
    {"maximize", 0, "METRIC", AS_CUSTOM(read_goal),
     .help = "the goal: a task's GAUC (like), its nDCG (like.ndcg@5), or a retrieval task (default: the first one)"},
    {"minimize", 0, "METRIC", AS_CUSTOM(read_goal), .help = "the goal, for an unwanted outcome"},
    {"require", 0, "CONSTRAINT", AS_LIST(goal.constraints, goal.n_constraints, "uses of --require"),
     .help = "a bound on a metric's change from the baseline, such as 'click>=-0.005', "
             "'click.ndcg@5>=-1%' or 'hate<=0'; may be repeated"},
    {"range", 0, "NAME=RANGE", AS_LIST(goal.ranges, goal.n_ranges, "uses of --range"),
     .help = "values of a parameter: LOW:HIGH, LOW:HIGH:log or one value; may be repeated "
             "(default: from 0 to four times the configured value, or to 1 if that is 0)"},
    {"score", 0, "NAME", AS_TEXT(goal.score), .help = "the named score to search, if there are several"},
    {"baseline", 0, "NAME", AS_TEXT(goal.baseline),
     .help = "task or named score to compare with (default: the score with its "
             "configured weights)"},
    {"margin", 0, "Z", AS_CUSTOM(read_margin),
     .help = "count each change as Z standard errors worse than it was measured "
             "(default: 1)"},
    {"trials", 0, "N", AS_WHOLE(goal.trials, LEAST_TRIALS, MOST_TRIALS),
     .help = "number of sets of weights to try (default: 1000)"},
    {"output", 'o', "DIR", AS_TEXT(out),
     .help = "folder for the stored scores and the picture (default: "
             "weights in the run directory)"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS(SCORING_WORDS),
    .common = WITH_CONFIG,
    .usage = "PATH",
    .about = "Search the weights of a named score (ranking.params) on the validation "
             "rows, for a goal with constraints. Print them with their effect on the "
             "validation and the evaluation rows, and draw the trade-off. "
             "For a retrieval task, fit the weights of a feed on the rows of data.holdout or data.eval.\v"
             "The scores of the rows are stored, so further searches do not load the "
             "model. The exit code is 1 if no weights meet the constraints. The "
             "configuration is read from the checkpoint; -c and --set override it.\n\n"
             "Example:\n"
             "  mtps weights runs/my --maximize buy --require 'click>=-0.005'"};

/* ---- scoring ---- */

enum split { SPLIT_VALID, SPLIT_EVAL, N_SPLITS };
static const char *const split_names[N_SPLITS] = {"valid", "eval"};

struct weights {
    const struct args *args;
    struct settings *settings;
    char *ckpt; /* the checkpoint's folder */
    struct goal goal;
    struct stored_scores rows[N_SPLITS];
    size_t n_splits;
    const char *files[N_SPLITS], *picture;
    struct arena arena;
};

/* Returns the default output folder: RUN/weights for RUN/checkpoints/STEP. A checkpoint elsewhere has it in the
 * current folder. */
static const char *usual_folder(struct weights *w)
{
    static const char inner[] = RUN_CHECKPOINTS "/step-";
    const char *last = NULL;
    for (const char *at = w->ckpt; (at = strstr(at, inner)); at++)
        if (at == w->ckpt || at[-1] == '/') last = at;
    return arena_printf(&w->arena, "%.*s" RUN_WEIGHTS, last ? (int)(last - w->ckpt) : 0, w->ckpt);
}

static enum status make_folder(struct weights *w, struct error *err)
{
    const char *dir = w->args->out ? w->args->out : usual_folder(w);
    if (!dir) return mem_error(err, "--output", strlen(w->ckpt));
    const char *score = w->settings->ranking.scores.key[w->goal.score];
    w->picture = arena_printf(&w->arena, "%s/%s.svg", dir, score);
    for (size_t i = 0; i < N_SPLITS; i++) w->files[i] = arena_printf(&w->arena, "%s/%s.scores", dir, split_names[i]);
    TRY(arena_status(&w->arena, "--output", err));
    privacy_guard_folder(dir);
    enum status st = file_mkdirs(dir, err);
    return st == ST_OK ? st : error_hint(err, st, "choose another folder with --output");
}

static struct dataset *data_of(const struct job *j, size_t split)
{
    return split == SPLIT_VALID ? j->session->valid : j->session->eval;
}

/* The leader reads the stored scores. If some are not stored, it sets *missing to a text that the
 * caller frees. */
static enum status open_rows(struct weights *w, const struct job *j, char **missing, struct error *err)
{
    struct ckpt *ckpt;
    bool complete = true;
    if (j->is_server) return ST_OK;
    if (j->leader) TRY(make_folder(w, err));
    TRY(ckpt_open(w->ckpt, false, &ckpt, err));
    enum status st = ST_OK;
    for (size_t i = 0; i < w->n_splits && st == ST_OK; i++) {
        st = stored_scores_open(w->goal.ranking, data_of(j, i), ckpt_sha256(ckpt), &w->rows[i], err);
        if (st == ST_OK && j->leader) complete &= stored_scores_read(&w->rows[i], w->files[i]);
    }
    ckpt_close(ckpt);
    if (st != ST_OK || complete) return st;
    *missing = mem_strdup("scores");
    return *missing ? ST_OK : mem_error(err, "scores", 1);
}

static enum status score_rows_once(struct weights *w, struct job *j, struct error *err)
{
    TRY(scoring_load(j, w->ckpt, w->args->scoring.ckpt, NULL, err));
    if (j->is_server) return ST_OK;
    for (size_t i = 0; i < w->n_splits; i++) {
        const struct scorer_spec scorer = {
            .session = j->session, .data = data_of(j, i), .client = j->client, .crew = &j->crew, .threads = j->threads};
        stored_scores_close(&w->rows[i]);
        TRY(stored_scores_compute(&w->rows[i], &scorer, err));
    }
    return ST_OK;
}

static enum status get_rows(struct weights *w, struct job *j, bool *scored, struct error *err)
{
    const struct session_spec data = {.settings = w->settings, .net = j->net, .uses = SESSION_VALID | SESSION_EVAL};
    char *missing = NULL;
    w->n_splits = j->settings->data.eval.files.n ? N_SPLITS : 1;
    TRY(scoring_data(j, &data, w->ckpt, err));
    TRY(scoring_check_rows(j, w->ckpt, NULL, err));
    enum status st = job_agree(j, open_rows(w, j, &missing, err), "reading scores", err);
    if (st == ST_OK) st = job_tell(j, &missing, err);
    *scored = missing != NULL;
    mem_free(missing);
    return st == ST_OK && *scored ? score_rows_once(w, j, err) : st;
}

/* Caches the rows' scores for later searches; a failure is only a warning. Nothing is cached if the checkpoint is
 * damaged: the scores then come from an older checkpoint, but would be filed under this one. */
static void store_rows(const struct weights *w)
{
    struct error why;
    if (ckpt_is_damaged(w->ckpt)) return;
    for (size_t i = 0; i < w->n_splits; i++)
        if (stored_scores_write(&w->rows[i], w->files[i], &why) == ST_OK)
            log_line(LOG_INFO, "weights", "the scores of %zu rows are now stored in %s", w->rows[i].n_rows,
                     w->files[i]);
        else
            log_line(LOG_WARN, "weights", "the scores were not stored: %s", why.text);
}

/* ---- searching ---- */

static enum status show(const struct weights *w, const struct search *s, struct error *err)
{
    enum status drawn = picture_write(s, w->picture, err);
    if (s->feasible) result_warn(s);
    if (w->args->scoring.common.json)
        TRY(cli_print_json(result_json(s, w->picture), JSON_REAL_PRECISION(15), err));
    else
        result_print(s, w->picture);
    return cli_flush(drawn, err);
}

static int search_and_show(const struct weights *w, size_t n_threads)
{
    const struct stored_scores *eval = w->n_splits > 1 ? &w->rows[SPLIT_EVAL] : NULL;
    struct error err = {0};
    struct search s;
    enum status st = search_run(&w->goal, &w->rows[SPLIT_VALID], eval, n_threads, &s, &err);
    if (st == ST_OK) st = show(w, &s, &err);
    bool infeasible = st == ST_OK && !s.feasible;
    if (infeasible) result_explain_infeasible(&s, &err);
    search_close(&s);
    int code = cli_finish(infeasible ? ST_DATA : st, &err);
    return infeasible ? EXIT_INFEASIBLE : code;
}

static void weights_close(struct weights *w)
{
    for (size_t i = 0; i < N_SPLITS; i++) stored_scores_close(&w->rows[i]);
    goal_close(&w->goal);
    settings_destroy(w->settings);
    mem_free(w->ckpt);
    arena_close(&w->arena);
}

/* Scores the rows, searches the weights, and returns the exit code. `st` and `err` are the outcome of the caller's
 * earlier steps. Call it even after a failure, so that the other ranks learn of that. */
static int search_weights(struct weights *w, enum status st, struct error *err)
{
    struct job job;
    bool scored = false;
    if (st == ST_OK) st = goal_open(&w->args->goal, w->settings, &w->goal, err);
    st = job_open(&job, w->settings, w->args->scoring.servers, st, err);
    assert(st != ST_OK || (w->ckpt && w->settings)); /* job_open() passes an earlier failure on */
    if (st == ST_OK) st = get_rows(w, &job, &scored, err);
    size_t n_threads = st == ST_OK && job.leader ? threads_size(job.threads) : 0;
    int code = job_close(&job, st, err);
    if (!code && n_threads && scored) store_rows(w);
    if (!code && n_threads) code = search_and_show(w, n_threads);
    return code;
}

int cmd_weights(int argc, char **argv)
{
    struct args a = {.scoring = {.servers = SIZE_MAX}, .goal = {.margin = 1, .trials = TRIALS}};
    struct weights w = {.args = &a};
    struct error err = {0};
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.scoring.common, &err);
    if (st == ST_OK) st = scoring_settings(&a.scoring, &w.ckpt, &w.settings, &err);
    bool is_feed = st == ST_OK && weights_are_of_feed(&a.goal, w.settings);
    const struct model_command command = {{argc, argv, NULL}, &a.scoring.common, a.scoring.ckpt};
    if (st == ST_OK && !is_feed) st = needed_keys_check(command, w.ckpt, &a.goal, w.settings, &err);
    if (st == ST_OK && !is_feed) st = scoring_use_first_training(&a.scoring, &w.ckpt, &w.settings, &err);
    int code = is_feed ? weights_fit_feed(&a.scoring, &a.goal, w.settings, w.ckpt) : search_weights(&w, st, &err);
    weights_close(&w);
    free(a.scoring.common.sets);
    return code;
}
