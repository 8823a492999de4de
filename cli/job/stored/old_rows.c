#include "cli/job/stored/old_rows.h"

#include <string.h>

#include "cli/config/from_rows.h"
#include "cli/job/stored/named_run.h"
#include "cli/job/stored/run_home.h"
#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/base/text/raw_text.h"
#include "common/base/text/shell_quote.h"
#include "common/config/check/splits.h"
#include "common/config/config.h"
#include "data/raw/listing/present_paths.h"
#include "data/raw/raw.h"

/* The run from which a hot start begins. */
struct source_run {
    const char *folder, *config;
    struct settings *settings; /* its stored settings, for settings_destroy(); NULL if unreadable */
};

static struct source_run open_source(const struct settings *now, struct arena *arena)
{
    struct source_run run = {0};
    if (!now->hot_start.from) return run;
    run.folder = named_run_of_source(arena, now->hot_start.from);
    run.config = named_run_config(arena, run.folder);
    if (run.config && settings_load(run.config, NULL, 0, &run.settings, &(struct error){0}) != ST_OK)
        run.settings = NULL;
    return run;
}

static bool is_added(const struct task_cfg *task, const struct settings *then)
{
    for (size_t k = 0; k < then->n_tasks; k++)
        if (!strcmp(then->tasks[k].name, task->name)) return false;
    return true;
}

/* Returns the number of the source's files, or 0 unless each pattern matches one. */
static size_t count_files(const struct source_cfg *source)
{
    const char **files;
    size_t n = 0;
    if (raw_expand(source, &files, &n, &(struct error){0}) != ST_OK) return 0;
    mem_free((void *)files);
    return n;
}

static bool has_files(const struct source_cfg *source)
{
    return source->files.n && strcmp(source->files.v[0], SOURCE_STREAM) != 0;
}

/* ---- the old rows ---- */

struct search {
    const struct settings *now, *then;
    struct arena *arena;
    struct source_cfg old; /* the old files, read as the new run reads its own */
    struct old_rows *out;
};

static enum status anchor_files(struct search *x, const struct source_run *run, struct error *err)
{
    const struct list_cfg *stored = &x->then->data.train.files;
    struct run_home home;
    TRY(run_home_find(&(struct run_home_spec){run->folder, run->config, x->then, NULL}, &home, err));
    const bool is_here = file_is_same(home.path, ".");
    const char **files = (const char **)arena_take(x->arena, stored->n, sizeof *files);
    if (!files) return mem_error(err, "files", stored->n * sizeof *files);
    for (size_t i = 0; i < stored->n; i++) {
        const char *copy = arena_strdup(x->arena, stored->v[i]);
        files[i] = is_here || !copy ? copy : present_paths_pattern(x->arena, home.path, copy, i);
    }
    x->old = x->now->data.train;
    x->old.files = (struct list_cfg){.v = files, .n = stored->n};
    return arena_status(x->arena, "files", err);
}

static void join_files(struct search *x, bool has_old, bool has_new)
{
    const struct list_cfg *lists[] = {&x->old.files, &x->now->data.train.files};
    const bool takes[] = {!has_old, has_old || !has_new};
    struct list_cfg *both = &x->out->both;
    both->v = (const char **)arena_take(x->arena, lists[0]->n + lists[1]->n, sizeof *both->v);
    for (size_t k = 0; both->v && k < 2; k++)
        for (size_t i = 0; takes[k] && i < lists[k]->n; i++)
            both->v[both->n++] = arena_strdup(x->arena, lists[k]->v[i]);
}

/* Whether the new run's data.train.where passes all rows that the old model was trained on, as far as a sample of
 * them shows. */
static bool keeps_old_rows(const struct search *x, bool is_same_where)
{
    const char *own = x->now->data.train.where.text, *old = x->old.where.text;
    if (is_same_where || !own) return true;
    struct source_cfg others = x->old;
    others.where.text = arena_printf(x->arena, "(%s) and not (%s)", old ? old : "true", own);
    return !from_rows_has_any(x->now, &others, NULL);
}

static enum status compare_rows(struct search *x, struct error *err)
{
    const struct source_cfg *train = &x->now->data.train;
    const struct text_cfg *old_where = &x->then->data.train.where;
    struct old_rows *out = x->out;
    const size_t n_old = count_files(&x->old);
    size_t n_common = 0;
    out->are_gone = !n_old;
    if (!n_old) return ST_OK;
    TRY(raw_common_files(train, &x->old, &n_common, err));
    const bool has_old = n_common == n_old, has_new = n_common == count_files(train);
    const bool is_same_where =
        raw_text_equal(splits_written(x->now, &train->where), splits_written(x->then, old_where));
    x->old.where.text = old_where->text;
    if (has_old && keeps_old_rows(x, is_same_where)) return ST_OK;

    out->are_left_out = true;
    out->old = x->old.files;
    out->is_loose = !is_same_where && !(has_old && has_new);
    join_files(x, has_old, has_new);
    if (train->where.text && old_where->text)
        out->where = is_same_where ? arena_strdup(x->arena, train->where.text)
                                   : arena_printf(x->arena, "(%s) or (%s)", old_where->text, train->where.text);
    for (const struct task_cfg *t = x->now->tasks; !out->labelled && t < x->now->tasks + x->now->n_tasks; t++)
        if (is_added(t, x->then) && from_rows_has_any(x->now, &x->old, t))
            out->labelled = arena_strdup(x->arena, t->name);
    return arena_status(x->arena, "files", err);
}

enum status old_rows_find(const struct settings *now, struct arena *arena, struct old_rows *out, struct error *err)
{
    const struct source_run run = open_source(now, arena);
    struct search x = {now, run.settings, arena, .out = out};
    enum status st = ST_OK;
    *out = (struct old_rows){0};
    if (run.settings && has_files(&run.settings->data.train) && has_files(&now->data.train)) {
        st = anchor_files(&x, &run, err);
        if (st == ST_OK) st = compare_rows(&x, err);
    }
    settings_destroy(run.settings);
    return st;
}

void old_rows_tell(const struct settings *now)
{
    struct arena arena = {0};
    struct old_rows rows;
    if (old_rows_find(now, &arena, &rows, &(struct error){0}) == ST_OK && rows.labelled)
        log_line(LOG_INFO, "hot",
                 "the old rows in %s%s have the label of %s too, and learning it there may gain much; "
                 "add them if the training rows lack them, or measure that with `mtps compare` and the same options",
                 shell_word(rows.old.v[0]).text, rows.old.n > 1 ? " and the other files" : "", rows.labelled);
    arena_close(&arena);
}

/* ---- the old test rows ---- */

bool old_rows_can_test(const struct settings *now, const struct source_cfg *test)
{
    struct arena arena = {0};
    if (!has_files(test)) return true;
    struct settings *then = open_source(now, &arena).settings;
    bool can = count_files(test) > 0;
    for (size_t k = 0; can && then && k < now->n_tasks; k++)
        can = !is_added(&now->tasks[k], then) || from_rows_has_any(now, test, &now->tasks[k]);
    settings_destroy(then);
    arena_close(&arena);
    return can;
}

bool old_rows_share_files(const struct source_cfg *a, const struct source_cfg *b)
{
    size_t n = 0;
    return b->files.n && raw_common_files(a, b, &n, &(struct error){0}) == ST_OK && n;
}
