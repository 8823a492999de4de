#include "worker/hot/hot_report.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/row_bytes.h"
#include "common/config/check/hot_words.h"
#include "model/blocks/block.h"
#include "worker/hot/plan/hot_names.h"
#include "worker/hot/plan/hot_source.h"
#include "worker/hot/plan/rates.h"
#include "worker/learnt/task_rows.h"

/* What each epoch does to a loaded table with evict.each_epoch, or NULL. */
static const char *epoch_note(const struct hot_plan *p, const struct hot_target *t)
{
    bool restores = t->is_table && rates_epoch_start(p, t) == EPOCH_RESTORES;
    return restores ? "trained rows begin each epoch as loaded" : NULL;
}

static const char *state_name(const struct hot_target *t)
{
    if (t->converts_state) return "converted";
    return t->keep_state ? "kept" : "fresh";
}

/* ---- a task's own embeddings ---- */

/* Their size with the loaded rows and a row for each id of the training data, before admission and eviction. */
struct own_size {
    size_t tables;
    uint64_t rows, bytes;
};

static struct own_size own_size_of(const struct hot_plan *p, const struct hot_coverage *c, size_t task)
{
    struct own_size size = {0};
    for (size_t i = 0; c && i < p->n_tables; i++) {
        const struct hot_target *t = &p->targets[i];
        if (t->task != task) continue;
        const uint64_t rows = c->rows[i] + c->tables[i].distinct - c->tables[i].distinct_found;
        const size_t floats = t->cols + optim_layout(t->optimizer.kind, t->cols).floats;
        size.tables++;
        size.rows += rows;
        size.bytes += rows * (ROW_OVERHEAD_BYTES + floats * sizeof(float));
    }
    return size;
}

static json_t *own_json(const struct hot_plan *p, const struct hot_coverage *c)
{
    json_t *tasks = json_object();
    for (size_t k = 0; k < p->settings->n_tasks; k++) {
        const struct task_cfg *t = &p->settings->tasks[k];
        const struct own_size size = own_size_of(p, c, k);
        if (size.tables)
            json_object_set_new(tasks, t->name,
                                json_pack("{s:I, s:I, s:I}", "dim", (json_int_t)t->own_dim, "rows",
                                          (json_int_t)size.rows, "bytes", (json_int_t)size.bytes));
    }
    return tasks;
}

/* False if the task has none. */
static bool own_line(const struct hot_plan *p, const struct hot_coverage *c, size_t task, char out[HOT_NAME])
{
    const struct task_cfg *t = &p->settings->tasks[task];
    const struct own_size size = own_size_of(p, c, task);
    if (!size.tables) return false;
    snprintf(out, HOT_NAME, "task %s has embeddings of its own (own_dim: %zu): %s%llu rows, %.2f MB", t->name,
             t->own_dim, c->sampled ? "at least " : "", (unsigned long long)size.rows, (double)size.bytes / 1e6);
    return true;
}

/* ---- JSON ---- */

static json_t *shape_json(size_t rows, size_t cols)
{
    return json_pack("[I, I]", (json_int_t)rows, (json_int_t)cols);
}

static json_t *target_json(const struct hot_target *t, size_t rows)
{
    json_t *o = json_pack("{s:s, s:s, s:s, s:s}", "name", t->name, "kind", t->is_table ? "table" : "tensor", "action",
                          hot_action_name(t->action), "reason", t->reason);
    if (t->block) {
        json_object_set_new(o, "block", json_string(t->block->name));
        json_object_set_new(o, "block_kind", json_string(t->block->kind->name));
    }
    if (t->action != HOT_SKIPPED) json_object_set_new(o, "shape", shape_json(rows, t->cols));
    if (t->source) {
        json_object_set_new(o, "source", json_string(t->source));
        json_object_set_new(o, "source_shape", shape_json(t->source_rows, t->source_cols));
    }
    if (t->action == HOT_LOADED) json_object_set_new(o, "state", json_string(state_name(t)));
    return o;
}

static json_t *share_json(const struct hot_share *s)
{
    return json_pack("{s:I, s:I, s:I, s:I}", "distinct", (json_int_t)s->distinct, "distinct_found",
                     (json_int_t)s->distinct_found, "lookups", (json_int_t)s->lookups, "lookups_found",
                     (json_int_t)s->lookups_found);
}

static json_t *coverage_json(const struct hot_coverage *c)
{
    json_t *features = json_object(), *tables = json_object();
    for (size_t i = 0; i < c->n_features; i++) {
        if (c->features[i].table == SIZE_MAX) continue; /* no block reads it */
        json_t *o = share_json(&c->features[i]);
        json_object_set_new(o, "table", json_string(c->tables[c->features[i].table].name));
        json_object_set_new(features, c->features[i].name, o);
    }
    for (size_t i = 0; i < c->n_tables; i++) {
        json_t *o = share_json(&c->tables[i]);
        json_object_set_new(o, "rows", json_integer((json_int_t)c->rows[i]));
        json_object_set_new(tables, c->tables[i].name, o);
    }
    json_t *doc = json_pack("{s:o, s:o}", "features", features, "tables", tables);
    if (doc && c->sampled) json_object_set_new(doc, "sampled", json_integer((json_int_t)c->sampled));
    return doc;
}

static json_t *notes_json(const struct hot_note *notes, size_t n)
{
    json_t *changes = json_array();
    for (size_t i = 0; i < n; i++)
        json_array_append_new(changes, json_pack("{s:s, s:s, s:s}", "name", notes[i].name, "action", notes[i].action,
                                                 "reason", notes[i].reason));
    return changes;
}

/* No checkpoint can have the own embeddings of a new task, so summaries do not count them. */
static bool is_table_of_new_task(const struct hot_plan *p, size_t target)
{
    const size_t task = p->targets[target].task;
    return target < p->n_tables && task != SIZE_MAX && p->new_task && p->new_task[task];
}

json_t *hot_report_json(const struct hot_start *h, const struct hot_coverage *coverage)
{
    const struct hot_plan *p = h->plan;
    json_t *targets = json_array();
    for (size_t i = 0; i < p->n; i++) {
        const struct hot_target *t = &p->targets[i];
        bool counted = t->is_table && coverage && i < p->n_tables;
        json_t *target = target_json(t, counted ? coverage->rows[i] : t->rows);
        if (epoch_note(p, t)) json_object_set_new(target, "each_epoch", json_string(epoch_note(p, t)));
        if (is_table_of_new_task(p, i)) json_object_set_new(target, "of_new_task", json_true());
        json_array_append_new(targets, target);
    }
    json_t *doc =
        json_pack("{s:s, s:s, s:s, s:I, s:o}", "from", p->path, "mode", hot_mode_name(p->settings->hot_start.mode),
                  "load", hot_words_of(p->settings), "loaded", (json_int_t)p->n_loaded, "targets", targets);
    if (doc && h->ckpt) hot_source_describe(h->ckpt, doc);
    if (doc) json_object_set_new(doc, "changes", notes_json(p->notes, p->n_notes));
    if (doc) json_object_set_new(doc, "state", notes_json(h->state.v, h->state.n));
    if (doc) task_rows_add_json(p->settings, doc);
    if (doc && p->advice) json_object_set_new(doc, "advice", json_string(p->advice));
    if (doc) json_object_set_new(doc, "own_embeddings", own_json(p, coverage));
    if (doc && coverage) json_object_set_new(doc, "coverage", coverage_json(coverage));
    return doc;
}

/* ---- lines ---- */

/* The length of what names a tensor's line: its block, or else all before its layer. */
static size_t unit_of(const struct hot_target *t)
{
    size_t member = hot_member(t->name).n, n = t->block ? strlen(t->block->name) : 0;
    bool has_block_name = n && !strncmp(t->name + member, t->block->name, n) && t->name[member + n] == '/';
    return has_block_name ? member + n : hot_unit(t->name);
}

static bool same_fate(const struct hot_target *a, const struct hot_target *b)
{
    size_t n = unit_of(a);
    return !a->is_table && !b->is_table && a->action == b->action && !strcmp(a->reason, b->reason) &&
           !strcmp(state_name(a), state_name(b)) && unit_of(b) == n && !strncmp(a->name, b->name, n);
}

static void put_source(FILE *f, const struct hot_target *t, size_t unit)
{
    if (!t->source || t->action == HOT_SKIPPED || !strcmp(t->source, t->name)) return;
    size_t n = t->is_table ? strlen(t->source) : hot_unit(t->source);
    if (n != unit || strncmp(t->source, t->name, n) != 0) fprintf(f, "  from %.*s", (int)n, t->source);
}

static void put_tables_shape(FILE *f, const struct hot_target *t, const struct hot_coverage *c, size_t i)
{
    if (t->action == HOT_LOADED && c && c->rows[i] != t->source_rows)
        fprintf(f, "  %llu of %zu rows", (unsigned long long)c->rows[i], t->source_rows);
    else if (t->source)
        fprintf(f, "  %zu rows", t->source_rows);
    fprintf(f, "  dim %zu", t->action == HOT_SKIPPED ? t->source_cols : t->cols);
    if (t->resized) fprintf(f, " was %zu", t->source_cols);
}

/* One line for targets i, i + 1, ...; gives how many. */
static size_t put_line(FILE *f, const struct hot_plan *p, const struct hot_coverage *c, size_t i)
{
    const struct hot_target *t = &p->targets[i];
    size_t n = 1;
    while (i + n < p->n && same_fate(t, &p->targets[i + n])) n++;
    size_t unit = t->is_table || n == 1 ? strlen(t->name) : unit_of(t);
    fprintf(f, "%-12s %-32.*s", hot_action_name(t->action), (int)unit, t->name);
    if (t->is_table)
        put_tables_shape(f, t, c, i);
    else if (n > 1)
        fprintf(f, "  %zu tensors", n);
    else if (t->action == HOT_SKIPPED)
        fprintf(f, "  [%zu, %zu]", t->source_rows, t->source_cols);
    else
        fprintf(f, "  [%zu, %zu]", t->rows, t->cols);
    put_source(f, t, t->is_table ? strlen(t->name) : hot_unit(t->name));
    if (t->converts_state)
        fputs("  state converted", f);
    else if (t->action == HOT_LOADED)
        fputs(t->keep_state ? "  with state" : "  state fresh", f);
    if (epoch_note(p, t)) fprintf(f, "  %s", epoch_note(p, t));
    fprintf(f, "%s%s\n", *t->reason ? "  " : "", t->reason);
    return n;
}

static void put_notes(FILE *f, const struct hot_note *notes, size_t n)
{
    for (size_t i = 0; i < n; i++) fprintf(f, "%-12s %-32s  %s\n", notes[i].action, notes[i].name, notes[i].reason);
}

static void put_share(FILE *f, const char *kind, const struct hot_share *s)
{
    double distinct = s->distinct ? 100.0 * (double)s->distinct_found / (double)s->distinct : 0;
    double lookups = s->lookups ? 100.0 * (double)s->lookups_found / (double)s->lookups : 0;
    fprintf(f, "%-8s %-24s  %6.2f %% of %llu ids  %6.2f %% of %llu lookups\n", kind, s->name, distinct,
            (unsigned long long)s->distinct, lookups, (unsigned long long)s->lookups);
}

static void put_coverage(FILE *f, const struct hot_coverage *c)
{
    fputs("share of the training data's ids that have a loaded embedding", f);
    if (c->sampled) fprintf(f, ", in a sample of %llu examples", (unsigned long long)c->sampled);
    fputs(":\n", f);
    for (size_t i = 0; i < c->n_features; i++)
        if (c->features[i].table != SIZE_MAX) put_share(f, "feature", &c->features[i]);
    for (size_t i = 0; i < c->n_tables; i++)
        if (!model_tables_is_of_task(c->tables[i].name)) put_share(f, "table", &c->tables[i]);
}

enum status hot_report_text(const struct hot_start *h, const struct hot_coverage *coverage, char **out,
                            struct error *err)
{
    const struct hot_plan *p = h->plan;
    char *text = NULL;
    size_t size = 0;
    FILE *f = open_memstream(&text, &size);
    if (!f) return mem_error(err, "report of the hot start", 0);
    fprintf(f, "mode %s%s%s", hot_words_of(p->settings), h->ckpt ? " from " : "", p->path);
    if (h->ckpt) fprintf(f, ", step %llu", (unsigned long long)ckpt_meta(h->ckpt)->step);
    fprintf(f, ": %zu of %zu tables and tensors loaded\n", p->n_loaded, p->n_tables + p->n_tensors);
    put_notes(f, p->notes, p->n_notes);
    for (size_t i = 0; i < p->n;) i += put_line(f, p, coverage, i);
    put_notes(f, h->state.v, h->state.n);
    char line[HOT_NAME];
    for (size_t k = 0; k < p->settings->n_tasks; k++)
        if (own_line(p, coverage, k, line)) fprintf(f, "%s\n", line);
    for (size_t k = 0; k < p->settings->n_tasks && task_rows_line(p->settings, k, line); k++) fprintf(f, "%s\n", line);
    if (p->advice) fprintf(f, "%s\n", p->advice);
    if (coverage) put_coverage(f, coverage);
    bool written = fclose(f) == 0;
    *out = written ? mem_strdup(text) : NULL;
    free(text);
    return *out ? ST_OK : mem_error(err, "report of the hot start", size);
}

/* ---- at the start of a training ---- */

static void write_file(const struct hot_start *h, const struct hot_coverage *coverage, const char *run_dir)
{
    char path[4200];
    struct error err;
    json_t *doc = hot_report_json(h, coverage);
    char *text = doc ? json_dumps(doc, JSON_INDENT(1)) : NULL;
    snprintf(path, sizeof path, "%s/hot_start.json", run_dir);
    if (!text || file_write_atomic(path, text, strlen(text), &err) != ST_OK)
        log_line(LOG_WARN, "report", "%s could not be written", path);
    free(text);
    json_decref(doc);
}

static const char *verb_of(const struct hot_note *n)
{
    static const char *const plurals[] = {"erasures", "seen items", "loaded parts"};
    for (size_t i = 0; i < sizeof plurals / sizeof plurals[0]; i++)
        if (!strcmp(n->name, plurals[i])) return "are";
    return "is";
}

static void log_notes(const struct hot_note *notes, size_t n_notes)
{
    for (const struct hot_note *n = notes; n_notes--; n++)
        if (n->warns || !strcmp(n->action, "frozen"))
            log_line(n->warns ? LOG_WARN : LOG_INFO, "hot", "hot start: %s %s %s: %s", n->name, verb_of(n), n->action,
                     n->reason);
}

static size_t count_loaded(const struct hot_target *targets, size_t n)
{
    size_t loaded = 0;
    for (size_t i = 0; i < n; i++) loaded += targets[i].action == HOT_LOADED;
    return loaded;
}

static double found_share(const struct hot_share *s)
{
    return (double)s->lookups_found / (double)s->lookups;
}

static void log_lowest_coverage(const struct hot_plan *p, const struct hot_coverage *c)
{
    const struct hot_share *lowest = NULL;
    for (const struct hot_share *s = c->features; s < c->features + c->n_features; s++) {
        if (s->table == SIZE_MAX || !s->lookups || p->targets[s->table].action != HOT_LOADED) continue;
        if (!lowest || found_share(s) < found_share(lowest)) lowest = s;
    }
    if (lowest && found_share(lowest) < 1)
        log_line(LOG_BRIEF, "hot", "the loaded embeddings cover %s least: %.1f %% of its lookups", lowest->name,
                 100 * found_share(lowest));
}

static void log_summary(const struct hot_start *h, const struct hot_coverage *coverage)
{
    const struct hot_plan *p = h->plan;
    struct buffer tasks = {0};
    size_t n_tables = 0;
    for (size_t i = 0; i < p->n_tables; i++) n_tables += !is_table_of_new_task(p, i);
    for (size_t k = 0; p->n_loaded && p->new_task && k < p->settings->n_tasks; k++)
        if (p->new_task[k]) buffer_printf(&tasks, "%s%s", tasks.n ? ", " : "; new tasks: ", p->settings->tasks[k].name);
    log_line(LOG_BRIEF, "hot", "the start '%s' loads %zu of %zu tables and %zu of %zu dense tensors%s",
             hot_words_of(p->settings), count_loaded(p->targets, p->n_tables), n_tables,
             count_loaded(p->targets + p->n_tables, p->n_tensors), p->n_tensors, tasks.n ? tasks.text : "");
    buffer_close(&tasks);
    char line[HOT_NAME];
    for (size_t k = 0; k < p->settings->n_tasks && task_rows_line(p->settings, k, line); k++)
        log_line(LOG_BRIEF, "hot", "%s", line);
    if (p->advice) log_line(LOG_BRIEF, "hot", "%s", p->advice);
    if (coverage) log_lowest_coverage(p, coverage);
}

enum status hot_report_run(const struct hot_start *h, const struct hot_coverage *coverage, const char *run_dir,
                           struct error *err)
{
    char *text;
    TRY(hot_report_text(h, coverage, &text, err));
    char *rest = text;
    for (char *line; (line = strsep(&rest, "\n")) && *line;) log_line(LOG_DETAIL, "hot", "%s", line);
    mem_free(text);
    if (!h->plan->settings->split_by) log_summary(h, coverage); /* the run itself follows */
    log_notes(h->plan->notes, h->plan->n_notes);
    log_notes(h->state.v, h->state.n);
    write_file(h, coverage, run_dir);
    return ST_OK;
}

enum status hot_report_start(const struct hot_start *h, const struct session *s, struct transport *net,
                             struct error *err)
{
    struct hot_coverage *coverage = NULL;
    if (h->plan->n_loaded) TRY(hot_coverage_make(h, s, net, &coverage, err));
    enum status st = hot_report_run(h, coverage, s->spec.settings->run_dir, err);
    hot_coverage_destroy(coverage);
    return st;
}
