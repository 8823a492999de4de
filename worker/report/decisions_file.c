#include "worker/report/decisions_file.h"

#include <limits.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/terminal.h"
#include "common/base/text/text_table.h"
#include "common/config/decisions.h"
#include "common/store/codec.h"
#include "common/store/run_dir.h"

static const char *path_of(const struct settings *s, char out[PATH_MAX])
{
    run_dir_path(out, s->run_dir, RUN_DECISIONS);
    return out;
}

/* ---- writing ---- */

/* Gives a number with the digits that the file keeps. A whole one is an integer, as 20000 is easier to read than 2e4. */
static json_t *number_json(double x)
{
    char text[32];
    if (!isfinite(x)) return json_null();
    if (x == floor(x) && fabs(x) < 1e17) return json_integer((json_int_t)x);
    snprintf(text, sizeof text, "%.*g", DECISIONS_DIGITS, x);
    return json_real(strtod(text, NULL));
}

static json_t *text_json(const char *text)
{
    return text ? codec_text(text) : json_null();
}

static json_t *value_json(const struct decision *d)
{
    if (d->type == DECISION_TEXT) return text_json(d->text);
    if (d->type == DECISION_FLAG) return json_boolean(d->flag);
    if (d->type == DECISION_COUNT && d->count <= INT64_MAX) return json_integer((json_int_t)d->count);
    return d->type == DECISION_NUMBER ? number_json(d->number) : json_null();
}

json_t *decisions_file_json(const struct settings *s)
{
    json_t *all = json_object();
    for (const struct decision *d = decisions_first(s); all && d; d = d->next) {
        json_t *name = codec_text(d->name);
        json_t *entry = json_pack("{s:o, s:o, s:o}", "value", value_json(d), "key", text_json(d->key), "reason",
                                  text_json(d->reason));
        const bool failed = json_object_set_new(all, json_string_value(name), entry);
        json_decref(name);
        if (!failed) continue;
        json_decref(all);
        all = NULL;
    }
    return all;
}

static int add_bytes(const char *bytes, size_t n, void *buffer)
{
    buffer_add(buffer, bytes, n);
    return 0;
}

/* Formats decisions.json with one line for each decision. jansson has no option for that layout. */
static void put_lines(struct buffer *b, json_t *all)
{
    const char *name, *before = "\n  ";
    json_t *entry;
    buffer_puts(b, "{\"format\": 1, \"decisions\": {");
    json_object_foreach (all, name, entry) {
        json_t *line = json_pack("{s:O}", name, entry);
        buffer_puts(b, before);
        if (json_dump_callback(line, add_bytes, b, JSON_EMBED | JSON_REAL_PRECISION(DECISIONS_DIGITS)))
            b->failed = true;
        json_decref(line);
        before = ",\n  ";
    }
    buffer_puts(b, "\n}}\n");
}

void decisions_file_write(const struct settings *s)
{
    char path[PATH_MAX];
    struct buffer b = {0};
    struct error why;
    json_t *all = decisions_file_json(s);
    put_lines(&b, all);
    enum status st = !all || b.failed ? mem_error(&why, "decisions", b.n) : arena_status(s->arena, "decisions", &why);
    if (st == ST_OK) st = file_write_atomic(path_of(s, path), b.text, b.n, &why);
    if (st != ST_OK) log_line(LOG_WARN, "report", RUN_DECISIONS " could not be written: %s", why.text);
    buffer_close(&b);
    json_decref(all);
}

/* ---- a resume ---- */

/* Whether every start or resume of a run makes this decision anew. If the current one has not made it, the stored
 * decision no longer holds. */
static bool is_of_each_start(const char *name)
{
    static const char *const prefixes[] = {"train.", "checkpoint.", "log.", "data.holdout"};
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
        if (!strncmp(name, prefixes[i], strlen(prefixes[i]))) return true;
    return false;
}

static void recall(const struct settings *s, const char *name, const json_t *entry)
{
    const json_t *v = json_object_get(entry, "value");
    const char *reason = json_string_value(json_object_get(entry, "reason"));
    struct decision d;
    if (json_is_string(v))
        d = (struct decision){name, DECIDED_TEXT(json_string_value(v))};
    else if (json_is_boolean(v))
        d = (struct decision){name, DECIDED_FLAG(json_is_true(v))};
    else if (json_is_integer(v) && json_integer_value(v) >= 0)
        d = (struct decision){name, DECIDED_COUNT((uint64_t)json_integer_value(v))};
    else if (json_is_number(v))
        d = (struct decision){name, DECIDED_NUMBER(json_number_value(v))};
    else
        return;
    d.key = json_string_value(json_object_get(entry, "key"));
    if (reason) decisions_put(s, d, "%s", reason);
}

void decisions_file_recall(const struct settings *s)
{
    char path[PATH_MAX];
    const char *name;
    json_t *file = json_load_file(path_of(s, path), 0, NULL), *now = decisions_file_json(s), *entry;
    json_t *stored = now ? json_object_get(file, "decisions") : NULL;
    json_object_foreach (stored, name, entry) {
        const json_t *value = json_object_get(json_object_get(now, name), "value");
        if (value ? json_equal(value, json_object_get(entry, "value")) : !is_of_each_start(name))
            recall(s, name, entry);
    }
    json_decref(file);
    json_decref(now);
}

void decisions_file_restore(const struct settings *s)
{
    char path[PATH_MAX];
    const char *name;
    json_t *file = json_load_file(path_of(s, path), 0, NULL), *entry;
    json_t *stored = json_object_get(file, "decisions");
    json_object_foreach (stored, name, entry) recall(s, name, entry);
    json_decref(file);
}

/* ---- for people ---- */

static void add_rows(struct text_table *t, const struct decision *d, const char *value, size_t columns)
{
    char reason[1280], wrapped[2 * sizeof reason], *rest = wrapped;
    if (d->key && strcmp(d->key, d->name) != 0)
        snprintf(reason, sizeof reason, "%s [%s]", d->reason, d->key);
    else
        snprintf(reason, sizeof reason, "%s", d->reason);
    terminal_wrap(reason, columns, wrapped, sizeof wrapped);
    for (char *line; (line = strsep(&rest, "\n"));) {
        text_table_row(t);
        text_table_cell(t, "%s", line == wrapped ? d->name : "");
        text_table_cell(t, "%s", line == wrapped ? value : "");
        text_table_cell(t, "%s", line);
    }
}

/* The groups in which a run's decisions are listed: first those that change the model or its rows, then those on
 * training, and last those that change no result, such as on checkpoints and logs. */
enum { OF_MODEL_OR_ROWS, OF_TRAINING, OF_OPERATION, N_GROUPS };

static int group_of(const char *name)
{
    if (!strncmp(name, "checkpoint.", strlen("checkpoint.")) || !strncmp(name, "log.", strlen("log.")))
        return OF_OPERATION;
    return !strncmp(name, "train.", strlen("train.")) || !strncmp(name, "cluster.", strlen("cluster."))
               ? OF_TRAINING
               : OF_MODEL_OR_ROWS;
}

void decisions_file_print(const struct settings *s, const char *heading)
{
    enum { SHOWN_DIGITS = 4, REASON_COLUMNS = 52, NEVER_SPLIT = 1000 };
    struct text_table t = {.width = NEVER_SPLIT, .left = UINT64_MAX};
    text_table_row(&t);
    text_table_cell(&t, "%s", heading);
    text_table_cell(&t, "value");
    text_table_cell(&t, "reason [the key to set, if it has another name]");
    for (int group = 0; group < N_GROUPS; group++) {
        for (const struct decision *d = decisions_first(s); d; d = d->next) {
            if (group_of(d->name) != group) continue;
            char text[32] = "";
            json_t *value = value_json(d);
            json_dumpb(value, text, sizeof text - 1, JSON_ENCODE_ANY | JSON_REAL_PRECISION(SHOWN_DIGITS));
            add_rows(&t, d, d->type == DECISION_TEXT ? d->text : text, REASON_COLUMNS);
            json_decref(value);
        }
    }
    putchar('\n');
    text_table_print(&t, stdout);
    text_table_free(&t);
}
