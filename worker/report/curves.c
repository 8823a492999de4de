/* Reads the curves from metrics.jsonl. That is only ever appended to, so the reader has to undo the steps that a
 * resumed run repeats. */
#include "worker/report/curves.h"

#include <string.h>

#include "common/base/mem.h"
#include "common/store/run_log.h"

static double step_of(const json_t *line)
{
    return json_number_value(json_object_get(line, "step"));
}

static bool is_kind(const json_t *line, const char *kind)
{
    const char *own = json_string_value(json_object_get(line, "kind"));
    return own && !strcmp(own, kind);
}

/* Inserts a line in the order of steps, replacing one of the same kind and step. With
 * `truncates`, the lines of later steps are removed. */
static void insert_line(json_t *lines, json_t *line, bool truncates)
{
    if (!json_is_number(json_object_get(line, "step"))) return;
    size_t n = json_array_size(lines);
    while (n && step_of(json_array_get(lines, n - 1)) > step_of(line)) {
        n--;
        if (truncates) json_array_remove(lines, n);
    }
    const char *kind = json_string_value(json_object_get(line, "kind"));
    for (size_t i = n; i-- > 0;) {
        const json_t *other = json_array_get(lines, i);
        if (step_of(other) < step_of(line)) break;
        if (is_kind(other, kind)) {
            json_array_set(lines, i, line);
            return;
        }
    }
    json_array_insert(lines, n, line);
}

/* Adds a line of metrics.jsonl to the curves, if it is a train, valid or eval line. A train or valid line also
 * removes the lines of later steps, which are left over from before a resume. An eval line must not: it is written
 * at the end of the run, but has the step of the best checkpoint, which may be earlier. */
static void add_any(void *lines, const struct run_log_line *line)
{
    bool truncates = !strcmp(line->kind, "train") || !strcmp(line->kind, "valid");
    if (truncates || !strcmp(line->kind, "eval")) insert_line(lines, line->json, truncates);
}

static void add_valid(void *lines, const struct run_log_line *line)
{
    if (!strcmp(line->kind, "valid")) insert_line(lines, line->json, false);
}

static void add_traced(void *lines, const struct run_log_line *line)
{
    if (!strcmp(line->kind, "curve") || !strcmp(line->kind, "eval")) insert_line(lines, line->json, false);
}

static bool is_aside(const json_t *line)
{
    return json_number_value(json_object_get(line, "aside")) != 0;
}

static double pass_of(const json_t *line)
{
    return json_number_value(json_object_get(line, "pass"));
}

/* Whether `line`, a pass's line in metrics.jsonl, makes the line `earlier` obsolete, because a restart or a rollback
 * has taken the job back in between. That is so if `earlier` has a later step. It is also so if both have the same
 * step and `line` is a learnt pass, since learning would have advanced the step. A set-aside pass does not advance
 * it, so at the same step it replaces only set-aside passes whose number is not below its own. */
static bool undoes(const json_t *line, const json_t *earlier)
{
    if (step_of(earlier) != step_of(line)) return step_of(earlier) > step_of(line);
    if (!is_aside(line)) return true;
    return is_aside(earlier) && pass_of(earlier) >= pass_of(line);
}

static void add_pass(void *lines, const struct run_log_line *line)
{
    if (strcmp(line->kind, "pass") != 0) return;
    size_t n = json_array_size(lines);
    while (n && undoes(line->json, json_array_get(lines, n - 1))) json_array_remove(lines, --n);
    json_array_append(lines, line->json);
}

static enum status read_lines(const char *run_dir, void (*add)(void *lines, const struct run_log_line *line),
                              json_t **out, struct error *err)
{
    json_t *lines = json_array();
    if (!lines) return mem_error(err, "training curves", sizeof *lines);
    run_log_read(run_dir, RUN_LOG_METRICS, 0, add, lines);
    *out = lines;
    return ST_OK;
}

enum status curves_read(const char *run_dir, json_t **out, struct error *err)
{
    return read_lines(run_dir, add_any, out, err);
}

enum status curves_read_valid(const char *run_dir, json_t **out, struct error *err)
{
    return read_lines(run_dir, add_valid, out, err);
}

enum status curves_read_traced(const char *run_dir, json_t **out, struct error *err)
{
    return read_lines(run_dir, add_traced, out, err);
}

enum status curves_read_passes(const char *run_dir, json_t **out, struct error *err)
{
    return read_lines(run_dir, add_pass, out, err);
}
