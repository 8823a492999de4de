/* What runs left: metrics and times from JSON files, curves from metrics.jsonl. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/compare/compare.h"
#include "common/base/os/file.h"
#include "common/store/run_dir.h"
#include "worker/report/curves.h"
#include "worker/report/report.h"

static enum status load_json(const char *path, json_t **out, struct error *err)
{
    json_error_t why;
    if (!path) return mem_error(err, "metrics", 1);
    *out = json_load_file(path, 0, &why);
    if (*out && json_is_object(*out)) return ST_OK;
    json_decref(*out);
    *out = NULL;
    error_set(err, ST_NOINPUT, "%s: %s", path, *why.text ? why.text : "not a JSON object");
    return error_hint(err, ST_NOINPUT,
                      "delete the file and run the same command again to "
                      "recompute it");
}

static enum status read_eval(struct compare *c, struct compare_run *r, enum compare_on on, const char *file,
                             json_t **whole, struct error *err)
{
    json_t *doc;
    const char *path = compare_run_file(c, r, file);
    TRY(load_json(path, &doc, err));
    json_t *eval = json_object_get(doc, "eval");
    json_decref(r->metrics[on]);
    r->metrics[on] = json_is_object(eval) ? json_incref(eval) : NULL;
    if (whole)
        *whole = doc;
    else
        json_decref(doc);
    return ST_OK;
}

bool compare_measures(const struct compare *c, enum compare_on on)
{
    for (size_t i = 0; i < c->n_on; i++)
        if (c->on[i] == on) return true;
    return on == ON_VALID && c->args->halving;
}

/* ---- the runs of starts ---- */

/* With data.holdout, the run's first training has the test rows. */
static const char *tested_dir(const struct compare *c, const struct compare_run *r, char first[PATH_MAX])
{
    run_dir_path(first, r->dir, RUN_HOLDOUT);
    return c->on[0] == ON_EVAL && file_is_dir(first) ? first : r->dir;
}

/* `at_least` stands in if the comparison was killed before it could note the time. */
static enum status read_start(struct compare *c, struct compare_run *r, double at_least, struct error *err)
{
    enum { MOST_BYTES = 1 << 20 };
    char path[PATH_MAX], *text = NULL;
    size_t n;
    double sum = 0;
    json_t *line;
    json_decref(r->traced);
    r->traced = NULL;
    TRY(curves_read_traced(tested_dir(c, r, path), &r->traced, err));
    if (file_read_all(run_dir_path(path, r->dir, COMPARE_SECONDS), &text, &n, MOST_BYTES, &(struct error){0}) ==
            ST_OK &&
        n)
        for (const char *at = text; at; at = strchr(at + 1, '\n')) sum += strtod(at, NULL);
    mem_free(text);
    r->whole_s = fmax(sum, at_least);
    json_array_foreach (r->traced, n, line) r->whole_s -= json_number_value(json_object_get(line, "seconds"));
    r->whole_s = fmax(r->whole_s, r->train_s);
    return ST_OK;
}

/* Each hot start has measured the unchanged model on its test rows. */
static void read_source(struct compare *c, const struct compare_run *r)
{
    char dir[PATH_MAX], path[PATH_MAX];
    json_t *stored = json_load_file(run_dir_path(path, tested_dir(c, r, dir), RUN_HOT_BEFORE), 0, NULL);
    const char *on = json_string_value(json_object_get(stored, "on"));
    if (on && !strcmp(on, compare_on_names[c->on[0]])) c->source = json_incref(json_object_get(stored, "before"));
    json_decref(stored);
}

/* ---- all runs ---- */

enum status compare_read_run(struct compare *c, struct compare_run *r, struct error *err)
{
    json_t *result;
    TRY(read_eval(c, r, ON_EVAL, "result.json", &result, err));
    /* The speed of the steps alone: preparation and evaluation are not in it, and
     * a run in several parts has it too. */
    double speed = json_number_value(json_object_get(result, "samples_per_s"));
    double rows = json_number_value(json_object_get(result, "rows"));
    r->train_s = speed > 0 ? rows / speed : 0;
    r->steps = (uint64_t)json_integer_value(json_object_get(result, "steps"));
    const json_t *training = json_object_get(json_object_get(result, "data"), "training");
    const json_t *epoch_rows = json_object_get(training, "rows_kept");
    const bool repeats_rows = epoch_rows && json_number_value(json_object_get(result, "epochs")) > 1;
    r->rows = (uint64_t)(repeats_rows ? json_number_value(epoch_rows) : rows);
    const double wall_s = json_number_value(json_object_get(result, "wall_s"));
    for (enum compare_on on = 0; on < N_ON; on++) {
        const json_t *learnt = json_object_get(json_object_get(result, "learnt"), compare_on_names[on]);
        const char *note = json_string_value(json_object_get(learnt, "note"));
        r->notes[on] = note ? arena_strdup(c->arena, note) : NULL;
    }
    json_decref(result);
    if (c->args->from.source) TRY(read_start(c, r, wall_s, err));
    for (enum compare_on on = 0; on < N_ON; on++) {
        char name[32];
        if (on == ON_EVAL || !compare_measures(c, on)) continue;
        snprintf(name, sizeof name, "eval-%s.json", compare_on_names[on]);
        TRY(read_eval(c, r, on, name, NULL, err));
    }
    if (r->metrics[c->on[0]]) return ST_OK;
    return error_set(err, ST_NOINPUT, "%s: the run has no metrics on data.%s", r->dir, compare_on_names[c->on[0]]);
}

enum status compare_read(struct compare *c, struct error *err)
{
    for (size_t i = 0; i < c->n_runs; i++) {
        struct compare_run *r = &c->runs[i];
        if (r->state == RUN_DONE) TRY(compare_read_run(c, r, err));
        if (r->state == RUN_DONE && c->args->from.source && !c->source) read_source(c, r);
        json_decref(r->lines);
        r->lines = NULL;
        TRY(curves_read(r->dir, &r->lines, err));
    }
    return ST_OK;
}

bool compare_has_ended(const struct compare *c)
{
    return compare_count(c, RUN_DONE) + compare_count(c, RUN_FAILED) + compare_count(c, RUN_DROPPED) == c->n_runs;
}

/* Whether the runs that compare.json lists have all ended, as compare_has_ended() means it. */
static bool have_ended(const json_t *runs)
{
    for (size_t i = 0; i < json_array_size(runs); i++) {
        const char *state = json_string_value(json_object_get(json_array_get(runs, i), "state"));
        if (state && strcmp(state, "done") != 0 && strcmp(state, "failed") != 0 && strcmp(state, "dropped") != 0)
            return false;
    }
    return true;
}

/* The comparison may have moved, so only the part of the run's path within it counts. */
enum status compare_find_best(const char **folder, char room[PATH_MAX], struct error *err)
{
    snprintf(room, PATH_MAX, "%s/compare.json", *folder);
    json_t *doc = json_load_file(room, 0, NULL);
    const char *run = json_string_value(json_object_get(json_object_get(doc, "best"), "folder"));
    const size_t n = json_string_length(json_object_get(doc, "folder"));
    const bool is_found = run && n < strlen(run) && snprintf(room, PATH_MAX, "%s%s", *folder, run + n) < PATH_MAX;
    const bool has_ended = have_ended(json_object_get(doc, "runs"));
    json_decref(doc);
    if (!has_ended) {
        error_set(err, ST_MISMATCH, "%s: this comparison has not finished, so it has no winner", *folder);
        return error_hint(err, ST_MISMATCH, "run the same `mtps compare` again to finish it, or name one of its runs");
    }
    if (is_found) *folder = room;
    return ST_OK;
}

/* ---- validation that training has done ---- */

/* Step of the checkpoint that result.json names, as in ".../step-000000000151"; -1: none. */
static json_int_t result_step(const struct compare_run *r)
{
    json_t *result = report_last_result(r->dir);
    const char *name = json_string_value(json_object_get(result, "checkpoint"));
    const char *dash = name ? strrchr(name, '-') : NULL;
    json_int_t step = dash ? strtoll(dash + 1, NULL, 10) : -1;
    json_decref(result);
    return step;
}

/* metrics.jsonl sorts its keys; tables show tasks and metrics in the order of `mtps eval`. */
static json_t *in_order(const struct compare_cell *cell, const json_t *tasks)
{
    json_t *all = json_object(), *order = report_metric_json(&(struct metric_result){.lists.n = 1});
    for (size_t k = 0; k < cell->n_scores; k++) {
        json_t *from = json_object_get(tasks, cell->scores[k]), *to = json_object(), *zero;
        const char *name;
        json_object_foreach (order, name, zero) {
            json_t *value = json_object_get(from, name);
            if (value) json_object_set(to, name, value);
        }
        json_object_update_missing(to, from);
        json_object_set_new(all, cell->scores[k], to);
    }
    json_decref(order);
    return all;
}

static enum status write_valid(struct compare *c, const struct compare_run *r, const json_t *tasks, struct error *err)
{
    const char *path = compare_run_file(c, r, "eval-valid.json");
    json_t *doc = json_pack("{s:o}", "eval", in_order(&c->cells[r->cell], tasks));
    char *text = json_dumps(doc, JSON_COMPACT | JSON_REAL_PRECISION(12));
    enum status st = path && text ? file_write_atomic(path, text, strlen(text), err) : mem_error(err, "metrics", 1);
    free(text);
    json_decref(doc);
    return st;
}

enum status compare_reuse_valid(struct compare *c, const struct compare_run *r, struct error *err)
{
    json_t *lines, *line;
    TRY(curves_read_valid(r->dir, &lines, err));
    json_int_t step = result_step(r);
    enum status st = ST_OK;
    size_t i;
    json_array_foreach (lines, i, line) {
        if (json_integer_value(json_object_get(line, "step")) == step)
            st = write_valid(c, r, json_object_get(line, "tasks"), err);
    }
    json_decref(lines);
    return st;
}
