/* Summarises a run directory for the report. The run may be unfinished or may have crashed, so every file is
 * optional. */
#include "cli/report/run_summary.h"

#include <stdio.h>
#include <string.h>

#include "cli/report/run_importance.h"
#include "common/base/mem.h"
#include "common/base/os/privacy.h"
#include "common/config/print/flat.h"
#include "common/base/os/file.h"
#include "common/store/codec.h"
#include "common/store/run_dir.h"
#include "worker/report/curves.h"

enum { MAX_LOG_LINE = 4096 };

/* ---- warnings ---- */

/* Adds a warning. Ranks and restarts repeat warnings, so equal texts share one entry with a count. */
static void add_warning(json_t *warnings, const char *level, const char *text)
{
    json_t *message = codec_text(text), *entry;
    size_t i;
    json_array_foreach (warnings, i, entry) {
        if (!json_equal(json_object_get(entry, "text"), message)) continue;
        json_int_t times = json_integer_value(json_object_get(entry, "times"));
        json_object_set_new(entry, "times", json_integer(times + 1));
        json_decref(message);
        return;
    }
    if (json_array_size(warnings) < RUN_SUMMARY_MAX_WARNINGS)
        json_array_append_new(warnings, json_pack("{s:s, s:O, s:i}", "level", level, "text", message, "times", 1));
    json_decref(message);
}

/* Collects the warnings of a log, whose lines are as common/base/log.h writes them: "12:04:31.950 W s00 table text". */
static void read_log(const char *path, json_t *warnings)
{
    char line[MAX_LOG_LINE];
    FILE *f = fopen(path, "re");
    while (f && fgets(line, sizeof line, f)) {
        char level, topic[32];
        int at = 0;
        line[strcspn(line, "\n")] = '\0';
        if (sscanf(line, "%*2d:%*2d:%*2d.%*3d %c %*15s %31s %n", &level, topic, &at) != 2 || !at ||
            (level != 'W' && level != 'E'))
            continue;
        char text[MAX_LOG_LINE + sizeof topic];
        snprintf(text, sizeof text, "%s: %s", topic, line + at);
        add_warning(warnings, level == 'E' ? "error" : "warning", text);
    }
    if (f) fclose(f);
}

static enum status read_logs(const char *run_dir, json_t *warnings, struct error *err)
{
    char dir[PATH_MAX], path[PATH_MAX];
    const char **names;
    size_t n;
    run_dir_path(dir, run_dir, RUN_LOGS);
    if (!file_is_dir(dir)) return ST_OK;
    TRY(file_list(dir, &names, &n, err));
    for (size_t i = 0; i < n; i++)
        if (snprintf(path, sizeof path, "%s/%s", dir, names[i]) < PATH_MAX) read_log(path, warnings);
    mem_free(names);
    return ST_OK;
}

/* ---- files ---- */

/* Reads a JSON file of the run. Gives JSON null for a missing file, and also, with a warning, for a damaged one. */
static json_t *read_object(const char *run_dir, const char *name, json_t *warnings)
{
    char path[PATH_MAX], text[PATH_MAX + 256];
    json_error_t why;
    snprintf(path, sizeof path, "%s/%s", run_dir, name);
    if (!file_exists(path)) return json_null();
    json_t *doc = json_load_file(path, 0, &why);
    if (json_is_object(doc)) return doc;
    snprintf(text, sizeof text, "report: %s cannot be read: %s", name, doc ? "it is not a JSON object" : why.text);
    add_warning(warnings, "warning", text);
    json_decref(doc);
    return json_null();
}

static enum status read_config(const char *run_dir, json_t *config, json_t *warnings, struct error *err)
{
    char path[PATH_MAX];
    struct settings *s;
    struct flat flat = {0};
    struct arena arena = {0};
    struct error why;
    run_dir_path(path, run_dir, RUN_CONFIG);
    if (!file_exists(path)) return ST_OK;
    if (settings_load(path, NULL, 0, &s, &why) != ST_OK) {
        add_warning(warnings, "warning", why.text);
        return ST_OK;
    }
    enum status st = flat_make(&arena, s, &flat, err);
    for (size_t i = 0; st == ST_OK && i < flat.n; i++) {
        const struct flat_line *line = &flat.lines[i];
        const char *value = flat_public_value(&arena, line, line->value);
        json_array_append_new(config, json_pack("[o, o]", codec_text(line->key), codec_text(value)));
    }
    arena_close(&arena);
    settings_destroy(s);
    return st;
}

/* Reads the sizes of the embedding tables from the manifests of the kept checkpoints. */
static enum status read_checkpoints(const char *run_dir, json_t *checkpoints, struct error *err)
{
    char dir[PATH_MAX], path[PATH_MAX];
    const char **names;
    size_t n;
    run_dir_path(dir, run_dir, RUN_CHECKPOINTS);
    if (!file_is_dir(dir)) return ST_OK;
    TRY(file_list(dir, &names, &n, err));
    for (size_t i = 0; i < n; i++) {
        if (strncmp(names[i], "step-", 5) != 0 ||
            snprintf(path, sizeof path, "%s/%s/MANIFEST.json", dir, names[i]) >= PATH_MAX)
            continue;
        json_t *manifest = json_load_file(path, 0, NULL);
        json_t *tables = json_object_get(manifest, "tables");
        if (json_is_array(tables))
            json_array_append_new(checkpoints,
                                  json_pack("{s:O, s:O}", "step", json_object_get(manifest, "step"), "tables", tables));
        json_decref(manifest);
    }
    mem_free(names);
    return ST_OK;
}

/* ---- curves ---- */

static double number_at(const json_t *line, const char *key)
{
    return json_number_value(json_object_get(line, key));
}

/* Sets each real number of the JSON object `into` to a weighted mean of itself, with the weight `share`, and the
 * member of `from` with the same name. */
static void mix(json_t *into, const json_t *from, double share)
{
    const char *key;
    json_t *value;
    json_object_foreach (into, key, value) {
        const json_t *other = json_object_get(from, key);
        if (json_is_real(value) && json_is_number(other))
            json_real_set(value, json_real_value(value) * share + json_number_value(other) * (1 - share));
    }
}

/* Merges `before`, the previous training record of metrics.jsonl, into `line`. A record has the mean loss and speed
 * of the steps since the record before it, so the two are averaged with their numbers of steps as weights. */
static void merge_lines(json_t *line, const json_t *before, double first_step)
{
    double own = number_at(line, "step") - number_at(before, "step");
    double all = number_at(line, "step") - first_step;
    if (!(own > 0) || !(all > own)) return;
    mix(json_object_get(line, "loss"), json_object_get(before, "loss"), own / all);
    json_t *speed = json_object_get(line, "rows_per_s");
    if (json_is_real(speed))
        json_real_set(speed, json_real_value(speed) * (own / all) + number_at(before, "rows_per_s") * (1 - own / all));
}

enum status run_summary_thin(json_t *lines, const char *kind, size_t max, struct error *err)
{
    size_t n = 0, i, seen = 0;
    json_t *line, *before = NULL, *kept = json_array();
    if (!kept) return mem_error(err, "curves", 1);
    json_array_foreach (lines, i, line) n += !strcmp(json_string_value(json_object_get(line, "kind")), kind);
    double first_step = 0; /* the first step of the lines that are being merged into one */
    json_array_foreach (lines, i, line) {
        bool ours = !strcmp(json_string_value(json_object_get(line, "kind")), kind);
        if (ours && n > max) {
            if (before) merge_lines(line, before, first_step);
            before = line;
            seen++;
            /* Divides the n lines evenly into `max` groups, and keeps only the last line of each, into which the
             * others are merged. */
            if (seen * max / n == (seen - 1) * max / n) continue;
            first_step = number_at(line, "step");
            before = NULL;
        }
        json_array_append(kept, line);
    }
    json_array_clear(lines);
    json_array_extend(lines, kept);
    json_decref(kept);
    return ST_OK;
}

static enum status read_curves(const char *run_dir, json_t *lines, struct error *err)
{
    json_t *found;
    TRY(curves_read(run_dir, &found, err));
    static const char *const kinds[] = {"train", "valid", "eval"};
    enum status st = ST_OK;
    for (size_t k = 0; k < 3 && st == ST_OK; k++) st = run_summary_thin(found, kinds[k], RUN_SUMMARY_MAX_LINES, err);
    json_array_extend(lines, found);
    json_decref(found);
    return st;
}

/* Reads the metrics of the held-out rows, which only the first training of data.holdout has measured. */
static enum status read_held_out(const char *run_dir, json_t *summary, struct error *err)
{
    char dir[PATH_MAX];
    json_t *lines, *line;
    size_t i;
    if (!json_object_get(json_object_get(summary, "result"), "holdout")) return ST_OK;
    run_dir_path(dir, run_dir, RUN_HOLDOUT);
    TRY(curves_read(dir, &lines, err));
    json_array_foreach (lines, i, line)
        if (!strcmp(json_string_value(json_object_get(line, "kind")), "eval"))
            json_object_set(summary, "held_out", line);
    json_decref(lines);
    return ST_OK;
}

static bool has_finding(const json_t *pass)
{
    return json_object_get(pass, "why") || json_object_get(pass, "model_why");
}

/* Reads a followed job's log records, one for each pass, into `passes`, and downsamples them for the report. Before
 * that, it copies the newest records in which the guard has found a problem to `findings`, since downsampling could
 * drop them. */
static enum status read_passes(const char *run_dir, json_t *passes, json_t *findings, struct error *err)
{
    json_t *found, *line;
    size_t i;
    TRY(curves_read_passes(run_dir, &found, err));
    json_array_foreach (found, i, line) {
        if (has_finding(line)) json_array_append(findings, line);
        if (json_array_size(findings) > RUN_SUMMARY_MAX_WARNINGS) json_array_remove(findings, 0);
    }
    json_array_extend(passes, found);
    json_decref(found);
    return run_summary_thin(passes, "pass", RUN_SUMMARY_MAX_LINES, err);
}

static enum status check_dir(const char *run_dir, struct error *err)
{
    static const char *const markers[] = {RUN_STATUS, RUN_LOG_METRICS};
    char path[PATH_MAX];
    for (size_t i = 0; i < 2; i++) {
        snprintf(path, sizeof path, "%s/%s", run_dir, markers[i]);
        if (file_exists(path)) return ST_OK;
    }
    error_set(err, ST_NOINPUT, "%s: not a run directory: it contains neither status.json nor metrics.jsonl", run_dir);
    return error_hint(err, ST_NOINPUT, "give the run_dir of a training run, such as runs/my");
}

enum status run_summary(const char *run_dir, json_t **out, struct error *err)
{
    TRY(check_dir(run_dir, err));
    privacy_note_model(run_dir);
    json_t *warnings = json_array(), *lines = json_array(), *config = json_array(), *checkpoints = json_array(),
           *passes = json_array(), *findings = json_array();
    enum status st = read_logs(run_dir, warnings, err);
    if (st == ST_OK) st = read_curves(run_dir, lines, err);
    if (st == ST_OK) st = read_passes(run_dir, passes, findings, err);
    if (st == ST_OK) st = read_config(run_dir, config, warnings, err);
    if (st == ST_OK) st = read_checkpoints(run_dir, checkpoints, err);
    json_t *status = read_object(run_dir, RUN_STATUS, warnings);
    json_t *result = read_object(run_dir, RUN_RESULT, warnings);
    json_t *environment = read_object(run_dir, RUN_ENVIRONMENT, warnings);
    /* Reports are shared, and the path of the working folder is private. */
    json_object_del(environment, "directory");
    json_t *model = read_object(run_dir, RUN_MODEL, warnings);
    json_t *hot_start = read_object(run_dir, RUN_HOT_START, warnings);
    *out = json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "name", codec_text(run_dir),
                     "status", status, "result", result, "environment", environment, "lines", lines, "checkpoints",
                     checkpoints, "config", config, "warnings", warnings, "passes", passes, "findings", findings,
                     "model", model, "hot_start", hot_start);
    if (*out) json_object_set_new(*out, "decided", read_object(run_dir, RUN_DECISIONS, warnings));
    if (*out) json_object_set_new(*out, "data", read_object(run_dir, RUN_DATA_READ, warnings));
    if (*out) json_object_set_new(*out, "importance", run_importance_read(run_dir));
    if (st == ST_OK && !*out) st = mem_error(err, "report", 1);
    if (st == ST_OK) st = read_held_out(run_dir, *out, err);
    if (st != ST_OK) json_decref(*out);
    return st;
}
