#include "worker/report/curves.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "common/base/mem.h"

enum { MAX_LINE = 1 << 20 };

static double step_of(const json_t *line)
{
    return json_number_value(json_object_get(line, "step"));
}

static bool is_kind(const json_t *line, const char *kind)
{
    const char *own = json_string_value(json_object_get(line, "kind"));
    return own && !strcmp(own, kind);
}

/* Put a line behind those of its step and before; one of its kind at its step it replaces.
 * voids: lines of later steps are removed. */
static void insert_line(json_t *lines, json_t *line, bool voids)
{
    if (!json_is_number(json_object_get(line, "step"))) return;
    size_t n = json_array_size(lines);
    while (n && step_of(json_array_get(lines, n - 1)) > step_of(line)) {
        n--;
        if (voids) json_array_remove(lines, n);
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

/* Training and validation void what is behind them. An evaluation does not: it comes last
 * and is about the step of the best checkpoint. */
static void add_any(json_t *lines, json_t *line)
{
    bool voids = is_kind(line, "train") || is_kind(line, "valid");
    if (voids || is_kind(line, "eval")) insert_line(lines, line, voids);
}

static void add_valid(json_t *lines, json_t *line)
{
    if (is_kind(line, "valid")) insert_line(lines, line, false);
}

static enum status read_lines(const char *run_dir, void (*add_line)(json_t *, json_t *),
                              json_t **out, struct error *err)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/metrics.jsonl", run_dir);
    json_t *lines = json_array();
    char *text = mem_alloc(MAX_LINE);
    if (!lines || !text) {
        json_decref(lines);
        mem_free(text);
        return mem_error(err, "curves", MAX_LINE);
    }
    FILE *f = fopen(path, "re");
    while (f && fgets(text, MAX_LINE, f)) {
        json_t *line = json_loads(text, 0, NULL);
        if (line) add_line(lines, line);
        json_decref(line);
    }
    if (f) fclose(f);
    mem_free(text);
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
