/* The model card's sections about training: what the checkpoint holds, and what its run wrote
 * into metrics.jsonl at the same step. What neither says is said to be unknown. Equal for
 * every export of a checkpoint. */
#include "serve/export/export_impl.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/config/check/hot_words.h"
#include "common/store/ckpt/ckpt.h"
#include "common/store/run_log.h"
#include "common/store/sha256.h"
#include "data/feature/values/values.h"
#include "data/prepared/learnt/record.h"

enum { MAX_FILES_SHOWN = 20 };

/* ---- data ---- */

static void put_source(struct buffer *b, const struct source_cfg *s)
{
    size_t n = s->files.n < MAX_FILES_SHOWN ? s->files.n : MAX_FILES_SHOWN;
    for (size_t i = 0; i < n; i++) {
        buffer_puts(b, i ? ", " : "");
        export_put_code(b, s->files.v[i]);
    }
    if (n < s->files.n) buffer_printf(b, " and %zu more", s->files.n - n);
    if (!s->where.text) return;
    buffer_puts(b, ", rows where ");
    export_put_code(b, s->where.text);
}

static void put_valid(struct buffer *b, const struct valid_cfg *v)
{
    if (v->source.files.n) {
        put_source(b, &v->source);
    } else if (v->where.text) {
        buffer_puts(b, "rows of data.train where ");
        export_put_code(b, v->where.text);
    } else {
        buffer_printf(b, "a fraction %.6g of the rows of data.train, chosen by the hash of ", v->fraction);
        if (v->by.text)
            export_put_code(b, v->by.text);
        else
            buffer_puts(b, "the row number");
    }
}

/* False for a number that only orders the rows. */
static bool write_date(double seconds, char *out, size_t size)
{
    struct tm parts;
    if (!(seconds >= VALUES_EARLIEST_TIME && seconds < UINT32_MAX)) return false;
    return gmtime_r(&(time_t){(time_t)seconds}, &parts) && strftime(out, size, "%Y-%m-%d %H:%M", &parts);
}

static void put_dates(struct buffer *b, const struct named_array *a)
{
    const double *times = a && a->type == DTYPE_F64 && a->rows == 2 ? a->data : NULL;
    char first[32], last[32];
    if (times && write_date(times[0], first, sizeof first) && write_date(times[1], last, sizeof last))
        buffer_printf(b, "| dates of the learnt rows | %s to %s UTC |\n", first, last);
    else
        buffer_puts(b, "| dates of the learnt rows | unknown: the checkpoint does not record them |\n");
}

static void put_data(struct buffer *b, const struct export *e)
{
    const struct data_cfg *d = &e->settings->data;
    const struct named_array *rows = ckpt_find_state(e->ckpt, "data_rows");
    bool known = rows && rows->type == DTYPE_U64 && rows->rows == 1;
    buffer_puts(b, "| data.train | ");
    put_source(b, &d->train);
    if (known)
        buffer_printf(b, " |\n| training rows per epoch | %" PRIu64 " |\n", ((const uint64_t *)rows->data)[0]);
    else
        buffer_puts(b, " |\n| training rows per epoch | unknown: the checkpoint does not record it |\n");
    put_dates(b, ckpt_find_state(e->ckpt, LEARNT_TIMES_ARRAY));
    for (size_t j = 0; j < d->n_joins; j++) {
        buffer_puts(b, "| side table | ");
        put_source(b, &d->joins[j].source);
        buffer_puts(b, ", joined on ");
        export_put_code(b, d->joins[j].key.text);
        if (d->joins[j].as_of.text) {
            buffer_puts(b, " as of ");
            export_put_code(b, d->joins[j].as_of.text);
        }
        buffer_puts(b, " |\n");
    }
    if (d->valid.given) {
        buffer_puts(b, "| held out for validation | ");
        put_valid(b, &d->valid);
        buffer_puts(b, " |\n");
    }
}

void export_card_training(const struct export *e, struct buffer *b)
{
    const struct ckpt_meta *m = ckpt_meta(e->ckpt);
    const struct hot_start_cfg *hot = &e->settings->hot_start;
    char hex[SHA256_HEX];
    bytes_sha256(m->config, strlen(m->config), hex);
    buffer_puts(b, "\n## Training\n\n| | |\n| --- | --- |\n");
    put_data(b, e);
    if (e->settings->pretrain.settings) {
        buffer_puts(b, "| embeddings pretrained on | ");
        put_source(b, &e->settings->pretrain.data);
        buffer_puts(b, " |\n");
    }
    if (hot->given && hot->from) {
        buffer_puts(b, "| hot start from | ");
        export_put_code(b, hot->from);
        buffer_printf(b, ", mode %s |\n", hot_words_of(e->settings));
    }
    buffer_printf(b, "| seed, lanes | %" PRIu64 ", %" PRIu64 " |\n| configuration | SHA-256 %s |\n", m->seed, m->lanes,
                  hex);
    buffer_printf(b, "| prepared data | %s |\n| run | %s |\n", m->data_digest, m->run_uuid);
}

/* The settings of the first training of data.holdout, or NULL if its checkpoint is gone. */
static struct settings *read_first_training(const struct export *e)
{
    char run_dir[PATH_MAX];
    struct settings *first = NULL;
    struct error ignored;
    snprintf(run_dir, sizeof run_dir, "%s/../../" SETTINGS_HOLDOUT_DIR, ckpt_path(e->ckpt));
    struct ckpt *ckpt = ckpt_newest_of_run(run_dir);
    const bool found =
        ckpt && settings_parse(ckpt_meta(ckpt)->config, ckpt_path(ckpt), NULL, 0, &first, &ignored) == ST_OK;
    ckpt_close(ckpt);
    return found ? first : NULL;
}

/* Only the first training knows the time at which newest() has split the rows. */
void export_put_test_rows(const struct export *e, struct header_members *h)
{
    const struct settings *first = e->settings->holdout;
    struct settings *stored = NULL;
    if (first && strstr(first->data.eval.where.text, "newest")) first = stored = read_first_training(e);
    if (first && first->data.eval.where.text) members_set(h, "test_rows", json_string(first->data.eval.where.text));
    settings_destroy(stored);
}

/* ---- metrics ---- */

/* Kinds of evaluations, in the order of the card; of each the last line of this step. */
enum { EVAL, HOLDOUT, VALID, KINDS };
static const char *const kinds[KINDS] = {"eval", "holdout", "valid"};

struct evaluations {
    uint64_t step;
    json_t *line[KINDS];
};

static void keep_evaluation(void *arg, const struct run_log_line *line)
{
    struct evaluations *v = arg;
    const json_t *step = json_object_get(line->json, "step");
    if (!json_is_integer(step) || (uint64_t)json_integer_value(step) != v->step) return;
    for (size_t k = 0; k < KINDS; k++) {
        if (strcmp(line->kind, kinds[k]) != 0) continue;
        json_decref(v->line[k]);
        v->line[k] = json_incref(line->json);
    }
}

/* False unless the checkpoint is in RUN/checkpoints and RUN has a metrics.jsonl. */
static bool read_evaluations(const char *ckpt, struct evaluations *v)
{
    char run[PATH_MAX];
    char *name = realpath(ckpt, run) ? strrchr(run, '/') : NULL;
    if (!name) return false;
    *name = '\0';
    char *parent = strrchr(run, '/');
    if (!parent || strcmp(parent, "/checkpoints") != 0) return false;
    *parent = '\0';
    return run_log_read(run, RUN_LOG_METRICS, 0, keep_evaluation, v);
}

/* Numbers get the 13 digits that metrics.jsonl has, so the card shows the same text. */
static void put_metrics(struct buffer *b, json_t *results)
{
    const char *name, *separator = "";
    json_t *value;
    if (!json_object_size(results)) buffer_puts(b, "none, because no row has a label");
    json_object_foreach (results, name, value) {
        char text[64] = "";
        if (!json_is_number(value)) continue;
        json_dumpb(value, text, sizeof text - 1, JSON_ENCODE_ANY | JSON_REAL_PRECISION(13));
        buffer_puts(b, separator);
        export_put_cell(b, name);
        buffer_printf(b, " %s", text);
        separator = ", ";
    }
}

static void put_holdout(struct buffer *b, const json_t *line)
{
    const char *where = json_string_value(json_object_get(line, "where"));
    buffer_puts(b, "rows of data.train where ");
    export_put_code(b, where ? where : "?");
    buffer_puts(b, ". These metrics are those of a first training that held the rows out. "
                   "This model has learnt them too");
}

static void put_kind(struct buffer *b, const struct export *e, size_t kind, const json_t *line)
{
    const struct data_cfg *d = &e->settings->data;
    buffer_printf(b, "\nOn data.%s: ", kinds[kind]);
    if (kind == EVAL)
        put_source(b, &d->eval);
    else if (kind == HOLDOUT)
        put_holdout(b, line);
    else
        put_valid(b, &d->valid);
    const char *note = json_string_value(json_object_get(line, "note"));
    if (note) buffer_puts(b, ".\n\nNote on ");
    if (note) export_put_cell(b, note);
    buffer_puts(b, ".\n\n| task | metrics |\n| --- | --- |\n");
    for (size_t k = 0; k < e->settings->n_scores; k++) {
        const char *name = e->settings->scores[k].name;
        buffer_puts(b, "| ");
        export_put_cell(b, name);
        buffer_puts(b, " | ");
        put_metrics(b, json_object_get(json_object_get(line, "tasks"), name));
        buffer_puts(b, " |\n");
    }
}

void export_card_metrics(const struct export *e, struct buffer *b)
{
    struct evaluations v = {.step = ckpt_meta(e->ckpt)->step};
    bool found = read_evaluations(ckpt_path(e->ckpt), &v);
    buffer_puts(b, "\n## Metrics\n\n");
    if (v.line[EVAL] || v.line[HOLDOUT] || v.line[VALID])
        buffer_printf(b, "Measured after step %" PRIu64 ", from the run's `metrics.jsonl`.\n", v.step);
    else if (found)
        buffer_printf(b, "Unknown: the run's `metrics.jsonl` has no evaluation at step %" PRIu64 ".\n", v.step);
    else
        buffer_puts(b, "Unknown: the checkpoint is not inside a run directory that has a `metrics.jsonl`.\n");
    for (size_t k = 0; k < KINDS; k++) {
        if (v.line[k]) put_kind(b, e, k, v.line[k]);
        json_decref(v.line[k]);
    }
}
