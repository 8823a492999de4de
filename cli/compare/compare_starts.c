#include "cli/compare/compare_starts.h"

#include <assert.h>
#include <string.h>

#include "cli/config/queries.h"
#include "cli/hints/valid_rows.h"
#include "cli/job/stored/old_rows.h"
#include "common/config/config.h"

#define TEST_SHARE "20%"
#define ON_BOTH " on old+new"

static const double MOST_REPEATED = 0.1; /* the share of the new rows that may be in the old files too */
static const char *const usual_loads[] = {"none", "embeddings", "embeddings+experts", "all"};
enum { N_USUAL = sizeof usual_loads / sizeof *usual_loads, N_ON_BOTH = 2 };

/* ---- a start's cell ---- */

static struct compare_start start_of(const struct planner *p, const char *load)
{
    struct compare_start start = {load ? load : "hot start", p->c->args->from, {.arena = p->c->arena}};
    start.next.load = load;
    return start;
}

static struct compare_start first_start(const struct planner *p)
{
    return start_of(p, p->c->args->n_loads ? p->c->args->loads[0] : NULL);
}

static enum status derive(struct planner *p, const struct compare_start *start, bool tells, struct compare_cell *cell)
{
    struct key_changes typed = {.arena = p->c->arena, .failed = start->keys.failed};
    struct common_args args = {.config = cell->file, .verbosity = p->c->args->log_level < LOG_INFO ? -1 : 0};
    key_changes_put(&typed, "follow.publish", "null"); /* compared runs do not publish; this avoids the warning */
    key_changes_add(&typed, cell->sets, cell->n_sets);
    key_changes_add(&typed, start->keys.v, start->keys.n);
    TRY(key_changes_use(&typed, &args, p->err));
    TRY(next_run_open(&start->next, p->c->arena, tells, &args, p->err));
    cell->start = &start->next;
    cell->typed_file = cell->file;
    cell->file = args.config;
    cell->n_derived = args.n_sets - typed.n;
    cell->sets = args.sets;
    cell->n_sets = args.n_sets;
    return ST_OK;
}

enum status starts_apply(struct planner *p, const char *label, struct compare_cell *cell)
{
    const struct compare_start *start = p->starts;
    while (label && strcmp(start->label, label) != 0) start++;
    assert(start < p->starts + p->n_starts);
    return derive(p, start, false, cell);
}

/* Makes a cell of the comparison that begins from the old model in the way that `start` describes. It has the
 * settings that all cells share, and no value of --vary. The cell borrows `start`. */
static enum status plain_cell(struct planner *p, const struct compare_start *start, bool tells,
                              struct compare_cell *out)
{
    *out = (struct compare_cell){
        .file = p->c->args->files[0], .sets = p->sets.v, .n_sets = p->sets.n, .label = start->label};
    return derive(p, start, tells, out);
}

/* Loads the settings of the first of the compared ways to start from the old model. They are those of the whole run,
 * so the rows of data.holdout still count as training rows. */
static enum status load_first(struct planner *p, struct settings **out)
{
    const struct compare_start first = first_start(p);
    struct compare_cell cell;
    TRY(plain_cell(p, &first, false, &cell));
    return settings_load(cell.file, cell.sets, cell.n_sets, out, p->err);
}

/* ---- the test rows ---- */

static bool types(const struct planner *p, const char *key)
{
    for (size_t i = 0; i < p->c->args->n_sets; i++)
        if (!strncmp(p->c->args->sets[i], key, strlen(key))) return true;
    return false;
}

/* Whether the comparison can test on the old run's test files. They are unusable if they are gone, or lack the added
 * task's label. It then warns and unsets data.eval. */
static bool keeps_test_files(struct planner *p, const struct settings *s)
{
    const struct data_cfg *d = &s->data;
    const bool is_inherited = !p->c->args->files[0] && !types(p, "data.eval");
    if (!is_inherited || old_rows_share_files(&d->train, &d->eval) || old_rows_can_test(s, &d->eval)) return true;
    if (!old_rows_can_test(s, &d->train)) return true; /* they lack the label too, so dropping data.eval cannot help */
    log_line(LOG_WARN, "compare",
             "the old test rows in %s are gone or lack the added labels, so they are not used; "
             "--set data.eval.files=FILE names others",
             d->eval.files.v[0]);
    key_changes_put(&p->sets, "data.eval", "null");
    return false;
}

/* Adds data.holdout to all cells if they have no other test rows. A random validation split of the training rows
 * cannot serve as their test set, because it changes with each cell's seed and rows. */
static void choose_test_rows(struct planner *p, const struct settings *s)
{
    const struct compare_args *args = p->c->args;
    const struct data_cfg *d = &s->data;
    if (args->on_given && args->on[0] != ON_EVAL) return;
    if (d->eval.files.n ? keeps_test_files(p, s) : d->holdout.text != NULL) return;
    if (!args->on_given && d->valid.source.files.n && old_rows_can_test(s, &d->valid.source)) return;
    key_changes_put(&p->sets, "data.holdout", TEST_SHARE);
    p->adds_holdout = true;
}

/* Fails if too few training rows are new to the old model for the data.holdout that the comparison has added. It
 * opens the data first, so that unreadable data is reported as such. */
static enum status check_holdout(struct planner *p)
{
    const struct compare_start first = first_start(p);
    struct compare_cell cell;
    TRY(plain_cell(p, &first, false, &cell));
    TRY(planner_open_data(p, &cell));
    if (!valid_rows_can_be_held_out(p->owner)) {
        error_set(p->err, ST_USAGE, "there are no test rows, and too few training rows are new to %s to hold some out",
                  p->c->args->from.source);
        return error_hint(p->err, ST_USAGE, "name test rows with --set data.eval.files=FILE, or new rows with --data");
    }
    log_line(LOG_INFO, "compare", "without test rows, the starts are measured with data.holdout: %s", TEST_SHARE);
    return ST_OK;
}

enum status starts_open(struct planner *p, struct settings **out)
{
    const struct compare_start first = first_start(p);
    struct compare_cell cell;
    struct settings *s;
    TRY(load_first(p, &s));
    choose_test_rows(p, s);
    settings_destroy(s);
    TRY(plain_cell(p, &first, true, &cell));
    return settings_load_to_measure(cell.file, cell.sets, cell.n_sets, out, p->err);
}

/* ---- trying a start ---- */

struct trial {
    uint64_t n_tested; /* the number of rows tested */
    struct length decided;
};

/* Tries one way to start from the old model, and fails as its training would before the first step. It leaves the
 * data of that training open. */
static enum status try_start(struct planner *p, const struct compare_start *start, struct trial *out)
{
    struct compare_cell cell;
    TRY(plain_cell(p, start, false, &cell));
    TRY(planner_open_data(p, &cell));
    const struct dataset *tested = p->c->on[0] == ON_EVAL ? p->session->eval : p->session->valid;
    out->n_tested = tested ? dataset_rows(tested) : 0;
    return planner_decide_start(p, &cell, &out->decided);
}

/* Logs that one way to start from the old model is left out of the comparison, because trying it has failed with
 * `st`. The user has not asked for it by name, so this returns ST_OK, unless memory ran out or the job was stopped. */
static enum status leave_out(struct planner *p, const char *label, enum status st)
{
    if (st == ST_NOMEM || st == ST_STOPPED) return st;
    log_line(LOG_INFO, "compare", "'%s' is left out: %s", label, p->err->text);
    *p->err = (struct error){0};
    return ST_OK;
}

/* Adds a start for each usual value of --load that training accepts. Each value loads all that the one before does,
 * so one that loads no more tables and tensors is a duplicate, and is skipped. */
static enum status list_usual(struct planner *p)
{
    size_t n_loaded = SIZE_MAX;
    for (size_t i = 0; i < N_USUAL; i++) {
        const struct compare_start start = start_of(p, usual_loads[i]);
        struct trial trial = {0};
        const enum status st = try_start(p, &start, &trial);
        if (st != ST_OK) TRY(leave_out(p, start.label, st));
        if (st != ST_OK || trial.decided.n_loaded == n_loaded) continue;
        n_loaded = trial.decided.n_loaded;
        p->starts[p->n_starts++] = start;
    }
    return ST_OK;
}

/* ---- the old and the new rows together ---- */

/* The settings for the cells that train on the old run's rows and the new rows together. They are tested on the same
 * rows as the cells that train only on the new ones. */
struct both_rows {
    struct old_rows old;
    struct key_changes keys;
    struct key_changes without_holdout; /* keys for a fixed data.eval, if data.holdout selects old rows too */
    const char *obstacle;               /* why such a start is impossible, or NULL */
};

static const char *without(struct arena *arena, const char *where, const char *tested)
{
    return arena_printf(arena, "(%s) and (is_missing(%s) or not (%s))", where ? where : "true", tested, tested);
}

static struct source_cfg old_source(const struct both_rows *b, const struct source_cfg *train)
{
    struct source_cfg old = *train;
    old.files = b->old.old;
    return old;
}

/* Keeps the test or validation rows (`source`) unchanged when the old run's rows are added to the training data: it
 * sets their files and filter explicitly, and excludes them from training. If no filter can exclude them, it sets
 * b->obstacle. */
static void keep_source(struct both_rows *b, const struct source_cfg *train, const struct source_cfg *source)
{
    struct arena *arena = b->keys.arena;
    const struct source_cfg old = old_source(b, train);
    const char *where = source->where.text;
    if (!source->files.n) return;
    key_changes_put_texts(&b->keys, arena_printf(arena, "%s.files", source->key), source->files.v, source->files.n);
    if (where) key_changes_put_text(&b->keys, arena_printf(arena, "%s.where", source->key), where);
    if (old_rows_share_files(&old, source) && (!where || b->old.is_loose))
        b->obstacle = "the old files have test or validation rows, which no condition would keep out";
    else if (b->old.is_loose && where && old_rows_share_files(train, source))
        b->old.where = without(arena, b->old.where, where);
}

/* Makes data.holdout still select the same test rows after the old run's rows are added to the training data, so
 * that all cells are tested alike. `first` are the settings of the training that leaves those rows out, and has them
 * as its data.eval. */
static enum status keep_holdout(struct planner *p, const struct settings *first, struct both_rows *b)
{
    struct key_changes *keys = &b->without_holdout;
    const char *tested = first->data.eval.where.text;
    struct buffer source = {0};
    const enum status st = queries_value(first, (struct config_query){.key = "data.eval"}, &source, p->err);
    key_changes_put_text(&b->keys, "data.holdout", tested);
    key_changes_put(keys, "data.holdout", "null");
    key_changes_put(keys, "data.eval", source.failed ? NULL : source.text);
    key_changes_put_text(keys, "data.eval.where", tested);
    key_changes_put_text(keys, "data.train.where", without(keys->arena, b->old.where, tested));
    buffer_close(&source);
    return st;
}

/* Finds the old run's training rows, and fills `b` with the settings for training on them and the new rows together.
 * `first` is the first of the compared ways to start from the old model, and its data must be open in the planner. */
static enum status find_both_rows(struct planner *p, const struct trial *first, struct both_rows *b)
{
    const struct settings *open = p->owner;
    const struct data_cfg *d = &open->data;
    struct settings *whole = NULL;
    if (open->split_by) TRY(load_first(p, &whole));
    const enum status st = old_rows_find(whole ? whole : open, p->c->arena, &b->old, p->err);
    settings_destroy(whole);
    if (st != ST_OK || !b->old.are_left_out) return st;
    const struct source_cfg old = old_source(b, &d->train);
    if (first->decided.learnt_share > MOST_REPEATED && !old_rows_share_files(&d->train, &old))
        b->obstacle = "the new files have old rows too, which would be learnt twice";
    if (d->valid.where.text) key_changes_put_text(&b->keys, "data.valid.where", d->valid.where.text);
    keep_source(b, &d->train, &d->valid.source);
    if (open->split_by)
        TRY(keep_holdout(p, open, b));
    else
        keep_source(b, &d->train, &d->eval);
    key_changes_put_texts(&b->keys, "data.train.files", b->old.both.v, b->old.both.n);
    if (b->old.where)
        key_changes_put_text(&b->keys, "data.train.where", b->old.where);
    else
        key_changes_put(&b->keys, "data.train.where", "null");
    return ST_OK;
}

static enum status try_on_both(struct planner *p, const struct both_rows *b, uint64_t n_tested,
                               struct compare_start *start)
{
    struct trial trial = {0};
    start->next.files = b->old.both.v;
    start->next.n_files = b->old.both.n;
    if (b->obstacle) return error_set(p->err, ST_DATA, "%s", b->obstacle);
    key_changes_add(&start->keys, b->keys.v, b->keys.n);
    enum status st = try_start(p, start, &trial);
    if (st == ST_OK && trial.n_tested != n_tested && b->without_holdout.n) {
        key_changes_add(&start->keys, b->without_holdout.v, b->without_holdout.n);
        st = try_start(p, start, &trial);
    }
    if (st != ST_OK || trial.n_tested == n_tested) return st;
    return error_set(p->err, ST_USAGE, "it would be measured on other rows");
}

/* Adds two starts that train on the old and the new rows together: one from scratch, and one from the old model.
 * Only trying the hot start checks the old rows' labels. If they are unusable, they would mislead the training from
 * scratch too, so both starts are left out. */
static enum status list_on_both(struct planner *p, const struct both_rows *b, uint64_t n_tested)
{
    struct compare_start cold = start_of(p, "none"), hot = start_of(p, "all");
    cold.label = "none" ON_BOTH;
    hot.label = "all" ON_BOTH;
    if (b->old.are_gone) log_line(LOG_INFO, "compare", "'%s' is left out: the old files are gone", cold.label);
    if (!b->old.are_left_out || p->c->on[0] == ON_TRAIN) return ST_OK;
    const enum status of_hot = try_on_both(p, b, n_tested, &hot);
    if (of_hot == ST_DATA) return leave_out(p, b->old.labelled ? "old+new" : cold.label, of_hot);
    if (of_hot != ST_OK && b->old.labelled) TRY(leave_out(p, hot.label, of_hot));
    const enum status of_cold = try_on_both(p, b, n_tested, &cold);
    if (of_cold == ST_OK) p->starts[p->n_starts++] = cold;
    if (of_hot == ST_OK && b->old.labelled) p->starts[p->n_starts++] = hot;
    return of_cold == ST_OK ? ST_OK : leave_out(p, cold.label, of_cold);
}

/* ---- all starts ---- */

/* Lists all ways to start from the old model that training accepts. If training refuses even the default way, the
 * user's command is wrong, and the error is returned. */
static enum status list_all(struct planner *p)
{
    const struct compare_start first = first_start(p);
    struct both_rows both = {.keys.arena = p->c->arena, .without_holdout.arena = p->c->arena};
    struct trial trial = {0};
    TRY(try_start(p, &first, &trial));
    TRY(find_both_rows(p, &trial, &both));
    TRY(list_usual(p));
    return list_on_both(p, &both, trial.n_tested);
}

enum status starts_list(struct planner *p, bool is_varied, struct vary *labels)
{
    const struct compare_args *args = p->c->args;
    const size_t most = args->n_loads + N_USUAL + N_ON_BOTH;
    const char **values = (const char **)arena_take(p->c->arena, most, sizeof *values);
    p->starts = arena_take(p->c->arena, most, sizeof *p->starts);
    if (!values || !p->starts) return config_no_memory(p->err);
    if (p->adds_holdout) TRY(check_holdout(p));
    while (p->n_starts < args->n_loads) {
        p->starts[p->n_starts] = start_of(p, args->loads[p->n_starts]);
        p->n_starts++;
    }
    if (!p->n_starts && !is_varied && !types(p, "hot_start.mode=")) TRY(list_all(p));
    if (!p->n_starts) p->starts[p->n_starts++] = first_start(p);
    for (size_t i = 0; i < p->n_starts; i++) values[i] = p->starts[i].label;
    *labels = (struct vary){.key = "load", .values = values, .n = p->n_starts};
    return ST_OK;
}
