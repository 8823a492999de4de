/* Reads the served version, warns of changes that its clients would notice, and scores it beside a candidate to
 * replace it. Nothing here changes the folder. */
#include "serve/publish/served.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/notice.h"
#include "common/base/os/presence.h"
#include "common/base/os/shared_file.h"
#include "common/base/text/raw_text.h"
#include "common/config/config.h"
#include "common/config/same_meaning.h"
#include "data/feature/values/values.h"
#include "data/raw/raw.h"
#include "model/assemble/factors.h"
#include "serve/infer/rank/choice.h"
#include "serve/infer/recommend/items.h"
#include "serve/infer/recommend/recommender.h"
#include "serve/score/list_new_items.h"
#include "serve/score/score_rows.h"

enum { OPEN_LIGHTLY = MTPS_SKIP_BIG_CHECKS | MTPS_MMAP };

void served_read(const char *dir, uint64_t number, struct served_version *out)
{
    char path[PATH_MAX];
    struct bundle *b;
    struct stat file;
    const char *job;
    snprintf(path, sizeof path, "%s/%" PRIu64 "/" BUNDLE_FILE, dir, number);
    *out = (struct served_version){.is_exported = true};
    if (shared_file_stat(path, &file) != 0) {
        if (!presence_is_absent(errno)) out->number = number;
        return;
    }
    enum status st = bundle_open(path, BUNDLE_CHECK_SMALL | BUNDLE_MAPPED, &b, NULL);
    if (st != ST_DATA) out->number = number;
    if (st != ST_OK) return;
    memcpy(out->id, b->id, sizeof out->id);
    out->is_exported = !node_get(b->header, PARTS_OF_ROWS);
    if (bundle_number(b, "step", &out->step, NULL) != ST_OK) out->step = 0;
    if (bundle_text(b, "job", &job, NULL) == ST_OK) snprintf(out->job, sizeof out->job, "%s", job);
    out->written = (double)file.st_mtim.tv_sec + 1e-9 * (double)file.st_mtim.tv_nsec;
    bundle_close(b);
}

/* ---- clients ---- */

static void warn(const char *kind, const char *name, const char *change)
{
    notice(NOTICE_INTERFACE_CHANGED, "the next version differs from the served one: the %s %s %s", kind, name, change);
}

static bool is_in_side_table(const struct mtps_model *m, const char *name)
{
    for (size_t c = 0; c < m->schema->plan->n_columns; c++)
        if (m->inputs.columns[c].join && !strcmp(m->inputs.columns[c].side, name)) return true;
    return false;
}

/* Returns the index of the input or optional input with this name; -1 if there is none. */
static ptrdiff_t find_place(const struct mtps_model *m, const char *name)
{
    ptrdiff_t place = mtps_find_input(m, name);
    return place >= 0 ? place : mtps_find_optional_input(m, name);
}

/* Warns of inputs that clients must send differently to the next version than to the served one, and returns whether
 * the next has a new input. */
static bool check_inputs(const struct mtps_model *served, const struct mtps_model *next)
{
    bool has_new = false;
    for (const struct mtps_input *in = next->inputs.v; in < next->inputs.v + next->inputs.n; in++) {
        ptrdiff_t i = mtps_find_input(served, in->name);
        has_new |= i < 0;
        if (i < 0 && is_in_side_table(served, in->name))
            warn("input", in->name, "must be sent, since no side table provides it");
        if (i < 0 && loaded_history_counter(&served->history, in->name))
            warn("input", in->name, "must be sent, since its counter has no states");
        if (i >= 0 && served->inputs.v[i].is_list && !in->is_list) warn("input", in->name, "takes no list any more");
        if (i >= 0 && served->inputs.v[i].is_weighted && !in->is_weighted)
            warn("input", in->name, "takes no weights any more");
        if (i >= 0 && !served->inputs.v[i].is_number && in->is_number) warn("input", in->name, "must be a number");
    }
    if (mtps_n_event_inputs(served) && !mtps_n_event_inputs(next))
        warn("member", "events", "is gone, and requests that have it will be refused");
    if (served->inputs.n == 1 && next->inputs.n > 1)
        warn("input", served->inputs.v[0].name, "must now be named in requests, because the model has several inputs");
    return has_new;
}

/* Adds a name to the list of removed inputs that the server still accepts. Gives false if memory is short. */
static bool retire(json_t **names, const char *name)
{
    if (!*names) *names = json_array();
    return !json_array_append_new(*names, json_string(name));
}

/* Lists the inputs that the next version no longer has, but that `mtps serve` will go on accepting and ignoring. If
 * the next version also has a new input (has_new), newly removed inputs are not listed. They may only have been
 * renamed, and refusing old clients is then better than scoring their rows without that value. */
static bool retire_inputs(const struct mtps_model *served, const struct mtps_model *next, bool has_new, json_t **names)
{
    bool ok = true;
    const struct node *earlier = node_get(served->bundle->header, "retired");
    if (earlier && earlier->kind == NODE_LIST)
        for (size_t i = 0; i < earlier->n; i++) {
            const struct node *name = earlier->items[i];
            if (name->kind == NODE_SCALAR && mtps_find_input(next, name->text) < 0) ok &= retire(names, name->text);
        }
    for (size_t i = 0; i < served->inputs.n; i++) {
        const char *name = served->inputs.v[i].name;
        if (find_place(next, name) >= 0) continue;
        warn("input", name,
             has_new ? "is gone, and requests that have it will be refused"
                     : "is gone; mtps serve will ignore it, but the libraries refuse it");
        if (!has_new) ok &= retire(names, name);
    }
    return ok;
}

/* The score by which requests are ranked if they name none; "" if that score is withheld. */
static const char *default_score(const struct mtps_model *m)
{
    size_t by;
    bool exists = choice_of_score(m, (struct text){0}, &by, NULL) == ST_OK;
    return exists ? mtps_score_name(m, by) : "";
}

static void check_outputs(const struct mtps_model *served, const struct mtps_model *next)
{
    for (size_t i = 0; i < mtps_n_scores(served); i++) {
        const char *name = mtps_score_name(served, i);
        const char *kind = i < served->outputs.n ? "task" : "score";
        if (mtps_find_score(next, name) < 0)
            warn(kind, name, "is gone from the responses");
        else if (!strcmp(name, default_score(served)) && strcmp(name, default_score(next)) != 0)
            warn(kind, name, "is no longer the default for ranking");
    }
    for (size_t i = 0; i < mtps_n_params(served); i++)
        if (mtps_find_param(next, served->named.params[i].name) < 0)
            warn("parameter", served->named.params[i].name, "is gone, and requests that set it will be refused");
}

static void check_item_columns(const struct mtps_model *served, const struct mtps_model *next)
{
    for (size_t i = 0; next->catalogue.is_there && i < served->catalogue.n_columns; i++)
        if (loaded_catalogue_find(&next->catalogue, served->catalogue.names[i]) == SIZE_MAX)
            warn("item's column", served->catalogue.names[i],
                 "is gone, and filters and limits that read it will be refused");
}

bool served_check_clients(const char *dir, const struct mtps_model *candidate, json_t **retired)
{
    struct mtps_model *served;
    /* A version that cannot be loaded has no clients. */
    if (loaded_open_to_score(dir, OPEN_LIGHTLY, NULL, &served, NULL) != ST_OK) return true;
    const bool ok = retire_inputs(served, candidate, check_inputs(served, candidate), retired);
    check_outputs(served, candidate);
    check_item_columns(served, candidate);
    loaded_release(served);
    return ok;
}

/* ---- scores ---- */

/* The most rows on which two versions' retrieval tasks are compared. Each costs up to two searches of both
 * catalogues. */
enum { MOST_RETRIEVALS = 4096 };

/* The state of comparing the served model with a candidate to replace it. The files are read once, for the
 * candidate, so that the rows of both models pair up. */
struct comparing {
    const struct served_comparison *spec;
    struct mtps_model *candidate, *served;
    struct mtps_scorer *scorer; /* scores with the served model; the members below are for that model too */
    const char **names;         /* [n_inputs] the raw columns to read for the served model's inputs */
    size_t n_kept;     /* the raw columns read for each row: `names`, plus the item's id for a retrieval task */
    ptrdiff_t *shared; /* [n_wide] the index of each served input among the candidate model's, or -1 */
    struct mtps_value *request; /* [n_wide] the current row's inputs */
    float *scores;              /* [n_outputs] the current row's scores */
    size_t *output;             /* [n_tasks of the candidate] the served model's output for each task, if any */
    /* `recommender` and `user` are set only if the candidate model has a retrieval task. */
    struct mtps_scorer *recommender; /* recommends with the candidate model */
    struct mtps_value *user;         /* [the candidate model's n_wide] the input values of the user to recommend for */
    /* The served model's catalogue; set only with `catalogue: table`. */
    const struct item_index *served_items;
    struct mtps_value *new_items; /* [n_new_items] the item ids that the candidate model has and the served one lacks */
    size_t n_new_items;
    struct arena arena;
};

/* Scores a row with the served model. False if the server would refuse the request. */
static bool ask_served(struct comparing *c, const struct scored_block *b, size_t row)
{
    for (size_t i = 0, n = c->served->inputs.n; i < n; i++) {
        const struct text kept = b->kept[row * c->n_kept + i];
        c->request[i] = (struct mtps_value){kept.s ? MTPS_TEXT : MTPS_MISSING, kept.n, .u.text = kept.s};
        if (c->shared[i] < 0) continue;
        /* A list input is taken from the row as it was parsed for the candidate model. The raw column that was read
         * for the served model has only the first value of a list with several fields, as in slot:value files. */
        const struct mtps_value *own = &b->values[row * b->n_values + (size_t)c->shared[i]];
        if (own->kind == MTPS_LIST) c->request[i] = *own;
    }
    for (size_t i = c->served->inputs.n; i < c->served->inputs.n_wide; i++) {
        if (c->shared[i] < 0) continue;
        c->request[i] = b->values[row * b->n_values + (size_t)c->shared[i]];
        if (c->request[i].kind == MTPS_MISSING) c->request[i] = mtps_text("");
    }
    return mtps_score(c->scorer, c->request, 1, c->scores, NULL) == MTPS_OK;
}

static bool is_listed(struct mtps_scorer *scorer, const struct mtps_query *query, struct text item)
{
    struct mtps_recommendations list;
    if (mtps_recommend(scorer, query, &list, NULL) != MTPS_OK) return false;
    for (size_t i = 0; i < list.n; i++)
        if (raw_text_equal((struct text){list.items[i].u.text, list.items[i].n}, item)) return true;
    return false;
}

/* Whether a model recommends `item` to the user in `row`. The item's columns in `row` are cleared first. If the
 * usual list lacks the item, a list that may include seen items is checked too. One of the two compared models may
 * have learnt this very row, and would otherwise be penalised for leaving the item out as seen. */
static bool recommends(struct mtps_scorer *scorer, const struct mtps_model *m, struct mtps_value *row, struct text item,
                       struct mtps_query query)
{
    query.user = row;
    recommender_clear_item(m, row);
    if (is_listed(scorer, &query, item)) return true;
    query.keeps_seen = true;
    return is_listed(scorer, &query, item);
}

/* Returns, for the served and for the candidate model, whether it recommends the row's item to the row's user. Call
 * it after ask_served() for that row. The item's id is the row's last kept column; if that is missing, the result
 * has the weight 0. */
static struct paired_row pair_lists(struct comparing *c, const struct scored_block *b, size_t row)
{
    const struct settings *s = c->spec->settings;
    char room[VALUES_ID];
    struct text item = b->kept[(row + 1) * c->n_kept - 1];
    if (!item.s) return (struct paired_row){0};
    item = values_id_by(&s->data.values, item, room);
    for (size_t i = 0; i < c->candidate->inputs.n_wide; i++)
        c->user[i] = i < b->n_values ? b->values[row * b->n_values + i] : mtps_text(NULL);
    const struct mtps_query whole = {.top_k = s->metrics.top_k.v[0]};
    struct mtps_query own = whole;
    /* Items that only the candidate model knows are excluded from its recommendations. They were never offered to
     * the users in these rows, so recommending them could only count as a miss. */
    if (c->n_new_items && items_find(c->served_items, item) != SET_NONE) {
        own.excluded = c->new_items;
        own.n_excluded = c->n_new_items;
    } else if (c->n_new_items && c->spec->has_same_tables) {
        return (struct paired_row){0};
    }
    return (struct paired_row){1, 1, 0, recommends(c->recommender, c->candidate, c->user, item, own),
                               recommends(c->scorer, c->served, c->request, item, whole)};
}

/* Adds the served and the candidate model's scores for a row to each task. All retrieval tasks are judged by the
 * same recommended lists, so these are made only once. */
static void pair_row(struct comparing *c, const struct scored_block *b, size_t row)
{
    const struct settings *s = c->spec->settings;
    struct paired_row lists = {0};
    for (size_t k = 0, i = row * s->n_tasks; k < s->n_tasks; k++, i++) {
        struct paired_scores *task = &c->spec->tasks[k];
        if (!task->is_served || isnan(b->labels[i]) || b->weights[i] == 0) continue;
        if (k < s->n_ranking_tasks) {
            const enum loss_kind loss = s->tasks[k].loss;
            const size_t output = (size_t)c->output[k];
            task->rows[task->n++] = (struct paired_row){
                b->labels[i], b->weights[i], b->durations[i],
                factors_for_loss(c->candidate->factors, k, loss, b->scores[i]),
                factors_for_loss(c->served->factors, c->served->outputs.index[output], loss, c->scores[output])};
        } else if (task->n < MOST_RETRIEVALS) {
            if (lists.weight == 0) lists = pair_lists(c, b, row);
            if (lists.weight != 0) task->rows[task->n++] = lists;
        }
    }
}

static enum status pair_block(void *comparing, const struct scored_block *b, struct error *err)
{
    struct comparing *c = comparing;
    if (b->index == SERVED_MOST_ROWS / SCORE_ROWS_BLOCK) return error_set(err, ST_STOPPED, "there are enough rows");
    for (size_t row = 0; row < b->n; row++)
        if (ask_served(c, b, row)) pair_row(c, b, row);
    return ST_OK;
}

/* Returns the index of a column among the values of a struct scored_block; -1 if they lack it. */
static ptrdiff_t find_value(const struct mtps_model *m, const char *name)
{
    return loaded_history_counter(&m->history, name) ? find_place(m, name) : mtps_find_input(m, name);
}

static enum status match_names(struct comparing *c, struct error *err)
{
    const struct mtps_model *served = c->served, *own = c->candidate;
    ARENA_ARRAY(&c->arena, c->names, served->inputs.n + 1);
    ARENA_ARRAY(&c->arena, c->shared, served->inputs.n_wide + 1);
    ARENA_ARRAY(&c->arena, c->request, served->inputs.n_wide + 1);
    ARENA_ARRAY(&c->arena, c->scores, served->outputs.n);
    ARENA_ARRAY(&c->arena, c->output, own->outputs.n);
    TRY(arena_status(&c->arena, "the served version", err));
    for (size_t i = 0; i < served->inputs.n; i++) {
        c->names[i] = served->inputs.v[i].name;
        c->shared[i] = find_value(own, c->names[i]);
    }
    /* The served model is given the counter values that were computed for the candidate model. The counters in its
     * own bundle are outdated, since they lack the rows that arrived after it was published. */
    for (size_t i = served->inputs.n; i < served->inputs.n_wide; i++) {
        const char *name = served->inputs.v[i].name;
        bool is_counter = loaded_history_counter(&served->history, name) != NULL;
        c->shared[i] = is_counter ? find_value(own, name) : -1;
        if (!is_counter && c->spec->has_same_tables) c->shared[i] = find_place(own, name);
        const struct counter_cfg *counter = counter_named(&served->settings->data, name);
        if (counter && counter_is_untimed(counter))
            c->shared[i] = -1; /* except for a history without times, which cannot be computed from raw rows */
    }
    mtps_scorer_set_wide_rows(c->scorer, true);
    for (size_t k = 0; k < own->outputs.n; k++) {
        const struct task_cfg *task = &own->settings->tasks[own->outputs.index[k]];
        const char *name = rename_old_task_name(own->settings, task, served->settings);
        size_t i = c->output[k] = (size_t)mtps_find_score(served, name);
        c->spec->tasks[k].is_served =
            i < served->outputs.n && served->outputs.tasks[i].kind == own->outputs.tasks[k].kind;
    }
    return ST_OK;
}

/* Finds whether the rows are a log of served lists, by two columns that `mtps serve` always writes. */
static enum status find_list_log(const struct served_comparison *spec, bool *out, struct error *err)
{
    struct data_cfg bare = spec->settings->data;
    struct raw_columns columns = {0};
    bool has_time = false, has_probability = false;
    bare.n_joins = bare.n_counters = 0;
    enum status st = raw_columns_read(&bare, spec->source, &columns, err);
    for (size_t i = 0; st == ST_OK && i < columns.n; i++) {
        has_time |= !strcmp(columns.names[i], "served_at");
        has_probability |= !strcmp(columns.names[i], "probability");
    }
    raw_columns_close(&columns);
    *out = has_time && has_probability;
    return st;
}

static enum status find_new_items(struct comparing *c, struct error *err)
{
    const struct item_index *own;
    if (!mtps_can_recommend(c->served) || !mtps_can_recommend(c->candidate)) return ST_OK;
    TRY(items_get(c->scorer, &c->served_items, err));
    TRY(items_get(c->recommender, &own, err));
    return list_new_items(own, c->served_items, &c->arena, &c->new_items, &c->n_new_items, err);
}

/* Prepares the comparison of retrieval tasks. These are not compared if the rows are a log of the lists that `mtps
 * serve` has recommended. The served version chose those items, so it would recall nearly all of them, however bad
 * it is. */
static enum status prepare_lists(struct comparing *c, struct error *err)
{
    const struct settings *s = c->spec->settings;
    bool is_list_log;
    c->n_kept = c->served->inputs.n;
    if (!s->retrieve) return ST_OK;
    TRY(find_list_log(c->spec, &is_list_log, err));
    c->names[c->n_kept++] = s->retrieve->item_column;
    for (size_t k = s->n_ranking_tasks; k < s->n_tasks; k++)
        c->spec->tasks[k].is_served &= mtps_can_recommend(c->served) && !is_list_log;
    ARENA_ARRAY(&c->arena, c->user, c->candidate->inputs.n_wide);
    if (!c->user || mtps_scorer_create(c->candidate, &c->recommender, NULL) != MTPS_OK)
        return mem_error(err, "the served version", sizeof *c);
    mtps_scorer_set_wide_rows(c->recommender, true);
    bool is_table = s->retrieve->catalogue != CATALOGUE_LOG;
    return is_table && !is_list_log ? find_new_items(c, err) : ST_OK;
}

static enum status compare(struct comparing *c, const char *dir, const char *candidate, struct error *err)
{
    struct bad_rows bad;
    uint64_t n_rows;
    TRY(loaded_open_to_score(dir, OPEN_LIGHTLY, NULL, &c->served, err));
    loaded_trust_spelling(c->served);
    TRY(loaded_open_to_score(candidate, OPEN_LIGHTLY | LOADED_ALL_TASKS, NULL, &c->candidate, err));
    if (mtps_scorer_create(c->served, &c->scorer, NULL) != MTPS_OK)
        return mem_error(err, "the served version", sizeof *c);
    TRY(match_names(c, err));
    TRY(prepare_lists(c, err));
    const struct score_rows_spec rows = {.settings = c->spec->settings,
                                         .source = c->spec->source,
                                         .first_row = c->spec->first_row,
                                         .are_training_files = true,
                                         .joins_files = c->spec->has_same_tables,
                                         .counts = c->spec->counts,
                                         .keep = c->names,
                                         .n_keep = c->n_kept,
                                         .keep_option = "its inputs",
                                         .model = c->candidate,
                                         .values = true,
                                         .take = pair_block,
                                         .arg = c};
    enum status st = score_rows(&rows, &bad, &n_rows, err);
    return st == ST_STOPPED ? ST_OK : st;
}

enum status served_compare(const char *dir, const char *candidate, const struct served_comparison *spec,
                           struct error *err)
{
    struct comparing c = {.spec = spec};
    enum status st = compare(&c, dir, candidate, err);
    mtps_scorer_destroy(c.scorer);
    mtps_scorer_destroy(c.recommender);
    loaded_release(c.candidate);
    loaded_release(c.served);
    arena_close(&c.arena);
    return st;
}
