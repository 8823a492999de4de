#include "cli/verify_export/verify_onnx.h"

#include <errno.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/containers/array.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/child.h"
#include "common/base/os/file.h"
#include "common/base/os/memory_use.h"
#include "common/base/os/scratch.h"
#include "common/kinds/loss.h"
#include "serve/export/onnx/onnx.h"
#include "serve/infer/scorer.h"

enum { NO_RUNTIME = 3 /* exit code of the script */ };

/* Files of the folder: started, once there is a runtime; model.onnx; N.values, N.offsets and N.weights of input N (of
 * floats, keys, keys with offsets, or these with weights); out, scores as float32. Lines of `inputs`: number, name, kind,
 * width. */
static const char script[] =
    "import sys\n"
    "try:\n"
    "    import numpy as np, onnxruntime as ort\n"
    "except ImportError:\n"
    "    sys.exit(3)\n"
    "folder, rows, step = sys.argv[1], int(sys.argv[2]), 256\n"
    "open(folder + '/started', 'w').close()\n"
    "if not rows:\n"
    "    sys.exit(0)\n"
    "o = ort.SessionOptions()\n"
    "o.log_severity_level = 3\n"
    "s = ort.InferenceSession(folder + '/model.onnx', o, providers=['CPUExecutionProvider'])\n"
    "known = {i.name for i in s.get_inputs()}\n"
    "inputs = []\n"
    "for line in open(folder + '/inputs'):\n"
    "    number, name, kind, width = line.rstrip('\\n').split('\\t')\n"
    "    read = lambda part, t: np.fromfile(folder + '/' + number + '.' + part, t)\n"
    "    v = read('values', {'numbers': np.float32, 'column': np.float64}.get(kind, np.int64))\n"
    "    v = v.reshape(rows, int(width)) if kind == 'numbers' else v\n"
    "    if name in known:\n"
    "        inputs.append((name, v, read('offsets', np.int64) if kind in ('list', 'weighted') else None,\n"
    "                       read('weights', np.float32) if kind == 'weighted' else None))\n"
    "names, out = [t.name for t in s.get_outputs()], open(folder + '/out', 'wb')\n"
    "for a in range(0, rows, step):\n"
    "    b, feed = min(rows, a + step), {}\n"
    "    for name, v, offsets, weights in inputs:\n"
    "        if offsets is None:\n"
    "            feed[name] = v[a:b]\n"
    "        else:\n"
    "            feed[name] = v[offsets[a]:offsets[b]]\n"
    "            feed[name + '.offsets'] = offsets[a:b + 1] - offsets[a]\n"
    "            if weights is not None:\n"
    "                feed[name + '.weights'] = weights[offsets[a]:offsets[b]]\n"
    "    np.stack(s.run(names, feed), 1).astype(np.float32).tofile(out)\n"
    "out.close()\n";

/* One input of the graph. */
struct onnx_input {
    FILE *values, *offsets, *weights;
    int64_t n; /* values written */
    /* The current row, until it is known whether it is compared. */
    uint64_t *keys;
    float *numbers; /* or the weights of the keys */
    size_t n_keys, max_keys, max_numbers;
};

struct verify_onnx {
    struct arena arena; /* owns the arrays that do not grow */
    struct mtps_model *m;
    char folder[PATH_MAX];
    struct onnx_input *features, *durations; /* [n_features], [n_tasks] */
    float *scores;                       /* [rows, n_tasks] of the rows that are compared */
    size_t rows, max_scores;
    float *row_durations;
    struct onnx_input *columns; /* [n_number_columns] of named scores */
    double *row_columns;
    double *terms; /* [rows, n_terms] */
    size_t max_terms;
    float *row_got, *row_named; /* [n_tasks + n_named], [n_named] */
    bool is_comparable, failed;
};

double verify_difference(float got, float want)
{
    if (got == want || (isnan(got) && isnan(want))) return 0;
    double d = fabs((double)got - (double)want);
    if (fabs((double)want) > 1) d /= fabs((double)want);
    return isnan(d) ? INFINITY : d;
}

/* ---- making ---- */

static FILE *open_part(const struct verify_onnx *v, size_t number, const char *part)
{
    char path[PATH_MAX + 64];
    snprintf(path, sizeof path, "%s/%zu.%s", v->folder, number, part);
    return fopen(path, "wbe");
}

static enum status cannot_write(const struct verify_onnx *v, struct error *err)
{
    return error_set(err, ST_IO, "%s: cannot write: %s", v->folder, strerror(errno));
}

static const struct onnx_options with_tables = {.tables = true};

/* A model that ONNX cannot hold is no error: `why` gets the reason. */
static enum status unless_unsupported(enum status st, const struct error *e, char why[256], struct error *err)
{
    if (st != ST_USAGE && st != ST_CANTCREATE) return st == ST_OK ? st : error_set(err, st, "%s", e->text);
    snprintf(why, 256, "%.250s", e->text);
    return ST_OK;
}

static enum status write_graph(const struct verify_onnx *v, char why[256], struct error *err)
{
    char path[PATH_MAX + 64], *bytes;
    size_t n;
    struct error e;
    enum status st = onnx_write(v->m, &with_tables, &bytes, &n, &e);
    if (st != ST_OK) return unless_unsupported(st, &e, why, err);
    snprintf(path, sizeof path, "%s/model.onnx", v->folder);
    st = file_write_atomic(path, bytes, n, err);
    mem_free(bytes);
    /* The runtime holds the file and its own copy of the constants. */
    memory_use_expect(2 * n, "the graph in ONNX Runtime", NULL);
    return st;
}

/* Names of features hold neither tabs nor line ends (common/config). */
static enum status open_streams(struct verify_onnx *v, struct error *err)
{
    char path[PATH_MAX + 64];
    const struct mtps_model *m = v->m;
    size_t features = mtps_n_features(m), tasks = mtps_n_tasks(m);
    snprintf(path, sizeof path, "%s/inputs", v->folder);
    FILE *list = fopen(path, "we");
    if (!list) return cannot_write(v, err);
    bool ok = true;
    for (size_t i = 0; i < features; i++) {
        const struct mtps_feature *f = mtps_feature(m, i);
        bool numbers = f->kind == MTPS_FEATURE_NUMBERS;
        fprintf(list, "%zu\t%s\t%s\t%zu\n", i, f->name, numbers ? "numbers" : f->is_weighted ? "weighted" : f->is_list ? "list" : "keys", f->width);
        ok &= (v->features[i].values = open_part(v, i, "values")) != NULL;
        if (f->is_list) ok &= (v->features[i].offsets = open_part(v, i, "offsets")) != NULL;
        if (f->is_weighted) ok &= (v->features[i].weights = open_part(v, i, "weights")) != NULL;
        if (ok && f->is_list) fwrite(&v->features[i].n, sizeof v->features[i].n, 1, v->features[i].offsets);
    }
    for (size_t k = 0; k < tasks; k++) {
        if (!loss_has_duration(m->settings->tasks[k].loss)) continue;
        fprintf(list, "%zu\t%s.duration\tnumbers\t1\n", features + k, mtps_task(m, k)->name);
        ok &= (v->durations[k].values = open_part(v, features + k, "values")) != NULL;
    }
    for (size_t i = 0; i < m->named.n_number_columns; i++) {
        fprintf(list, "%zu\tcolumns/%s\tcolumn\t1\n", features + tasks + i, mtps_score_column(m, i));
        ok &= (v->columns[i].values = open_part(v, features + tasks + i, "values")) != NULL;
    }
    ok &= fclose(list) == 0;
    return ok ? ST_OK : cannot_write(v, err);
}

static enum status make(struct verify_onnx *v, char why[256], struct error *err)
{
    size_t features = mtps_n_features(v->m), tasks = mtps_n_tasks(v->m);
    ARENA_ARRAY(&v->arena, v->features, features + 1);
    ARENA_ARRAY(&v->arena, v->durations, tasks);
    ARENA_ARRAY(&v->arena, v->row_durations, tasks);
    ARENA_ARRAY(&v->arena, v->columns, v->m->named.n_number_columns + 1);
    ARENA_ARRAY(&v->arena, v->row_columns, v->m->named.n_number_columns + 1);
    ARENA_ARRAY(&v->arena, v->row_got, tasks + v->m->named.n);
    ARENA_ARRAY(&v->arena, v->row_named, v->m->named.n + 1);
    TRY(arena_status(&v->arena, "comparison with ONNX Runtime", err));
    struct error e;
    TRY(unless_unsupported(onnx_check(v->m, &with_tables, &e), &e, why, err));
    if (*why) return ST_OK;
    TRY(scratch_folder("onnx", v->folder, sizeof v->folder, err));
    return open_streams(v, err);
}

enum status verify_onnx_open(struct mtps_model *m, struct verify_onnx **out, char why[256], struct error *err)
{
    struct verify_onnx *v = *out = mem_zeroed(1, sizeof *v);
    *why = '\0';
    if (!v) return mem_error(err, "comparison with ONNX Runtime", sizeof *v);
    v->m = m;
    enum status st = make(v, why, err);
    if (st == ST_OK && !*why) return ST_OK;
    verify_onnx_close(v);
    *out = NULL;
    return st;
}

static bool close_stream(struct onnx_input *s)
{
    bool ok = (!s->values || fclose(s->values) == 0) & (!s->offsets || fclose(s->offsets) == 0) &
              (!s->weights || fclose(s->weights) == 0);
    mem_free(s->keys);
    mem_free(s->numbers);
    *s = (struct onnx_input){0};
    return ok;
}

void verify_onnx_close(struct verify_onnx *v)
{
    if (!v) return;
    for (size_t i = 0; v->features && i < mtps_n_features(v->m); i++) close_stream(&v->features[i]);
    for (size_t k = 0; v->durations && k < mtps_n_tasks(v->m); k++) close_stream(&v->durations[k]);
    for (size_t i = 0; v->columns && i < v->m->named.n_number_columns; i++) close_stream(&v->columns[i]);
    mem_free(v->terms);
    if (*v->folder && file_remove_tree(v->folder, NULL) != ST_OK)
        log_line(LOG_WARN, "verify", "the temporary folder %s cannot be removed", v->folder);
    mem_free(v->scores);
    arena_close(&v->arena);
    mem_free(v);
}

/* ---- rows ---- */

static void take_feature(void *arg, size_t feature, const uint64_t *keys, size_t n, const float *numbers)
{
    struct verify_onnx *v = arg;
    const struct mtps_feature *f = mtps_feature(v->m, feature);
    struct onnx_input *s = &v->features[feature];
    bool dense = f->kind == MTPS_FEATURE_NUMBERS;
    size_t n_numbers = dense ? f->width : f->is_weighted ? n : 0;
    if (dense) n = 0;
    if (!ARRAY_RESERVE(s->keys, s->max_keys, n + 1) || !ARRAY_RESERVE(s->numbers, s->max_numbers, n_numbers + 1)) {
        v->failed = true;
        return;
    }
    s->n_keys = n;
    if (n) memcpy(s->keys, keys, n * sizeof *keys);
    if (n_numbers) memcpy(s->numbers, numbers, n_numbers * sizeof *numbers);
}

/* A level that is missing is no level: any key that is none of them. */
static void put_row(struct verify_onnx *v)
{
    static const uint64_t no_level = 0;
    for (size_t i = 0; i < mtps_n_features(v->m); i++) {
        const struct mtps_feature *f = mtps_feature(v->m, i);
        struct onnx_input *s = &v->features[i];
        if (f->kind == MTPS_FEATURE_NUMBERS) {
            fwrite(s->numbers, sizeof *s->numbers, f->width, s->values);
            continue;
        }
        bool none = !s->n_keys && !f->is_list;
        size_t n = none ? 1 : s->n_keys;
        fwrite(none ? &no_level : s->keys, sizeof *s->keys, n, s->values);
        if (s->weights) fwrite(s->numbers, sizeof *s->numbers, n, s->weights);
        s->n += (int64_t)n;
        if (s->offsets) fwrite(&s->n, sizeof s->n, 1, s->offsets);
    }
    for (size_t k = 0; k < mtps_n_tasks(v->m); k++)
        if (v->durations[k].values) fwrite(&v->row_durations[k], sizeof(float), 1, v->durations[k].values);
}

/* Writes the columns of named scores, and keeps the terms. A row with a text that is no number
 * cannot be given to the graph, and is not compared. */
static enum status put_columns(struct verify_onnx *v, struct mtps_scorer *s, const struct mtps_value *values,
                               struct error *err)
{
    size_t n_terms = v->m->named.ranking->n_terms;
    if (!n_terms) return ST_OK;
    TRY(ARRAY_NEED(v->terms, v->max_terms, (v->rows + 1) * n_terms, "comparison with ONNX Runtime", err));
    TRY(row_parser_read(&s->parser, values, v->m->named.is_column, err));
    TRY(ranking_terms_of_file(s->named.work, named_texts(s), v->terms + v->rows * n_terms, err));
    v->is_comparable = mtps_make_score_columns(s, values, 1, v->row_columns, NULL) == MTPS_OK;
    for (size_t i = 0; v->is_comparable && i < v->m->named.n_number_columns; i++)
        fwrite(&v->row_columns[i], sizeof(double), 1, v->columns[i].values);
    return ST_OK;
}

enum status verify_onnx_add(struct verify_onnx *v, struct mtps_scorer *s, const struct mtps_value *values,
                            const float *scores, struct error *err)
{
    size_t tasks = mtps_n_tasks(v->m);
    v->is_comparable = true;
    TRY(row_parser_show(&s->parser, values, take_feature, v, v->row_durations, err));
    v->failed |= !ARRAY_RESERVE(v->scores, v->max_scores, (v->rows + 1) * tasks);
    if (v->failed) return mem_error(err, "comparison with ONNX Runtime", v->rows);
    TRY(put_columns(v, s, values, err));
    if (!v->is_comparable) return ST_OK;
    put_row(v);
    memcpy(v->scores + v->rows++ * tasks, scores, tasks * sizeof *scores);
    return ST_OK;
}

/* ---- running ---- */

/* Else what failed is no fault of the model. */
static bool has_started(const struct verify_onnx *v)
{
    char path[PATH_MAX + 64];
    snprintf(path, sizeof path, "%s/started", v->folder);
    return file_exists(path);
}

/* With 0 rows, the script only shows whether there is a runtime. */
static enum status run_script(const struct verify_onnx *v, size_t n_rows, char why[256], struct error *err)
{
    const char *python = getenv("MTPS_PYTHON");
    char rows[32];
    pid_t pid;
    if (!python || !*python) python = "python3";
    snprintf(rows, sizeof rows, "%zu", n_rows);
    const char *const argv[] = {python, "-c", script, v->folder, rows, NULL};
    if (child_start(&(struct child_spec){.argv = argv}, &pid, NULL) != ST_OK) {
        snprintf(why, 256, "%.100s cannot be started: %s", python, strerror(errno));
        return ST_OK;
    }
    struct child_exit end = child_wait(pid);
    if (end.code == 0) return ST_OK;
    if (has_started(v)) {
        error_set(err, ST_INTERNAL, "ONNX Runtime failed on the model");
        return error_hint(err, ST_INTERNAL, "see its error message above; to try another "
                                            "onnxruntime version, set MTPS_PYTHON to another "
                                            "Python interpreter");
    }
    if (end.signal)
        snprintf(why, 256, "%.100s was ended by signal %d", python, end.signal);
    else if (end.code == NO_RUNTIME || end.code == 127)
        snprintf(why, 256, "%.100s cannot import onnxruntime", python);
    else
        snprintf(why, 256, "%.100s exited with code %d before it could import onnxruntime",
                           python, end.code);
    return ST_OK;
}

static void compare_row(const struct verify_onnx *v, struct mtps_scorer *s, size_t row, double *most)
{
    size_t tasks = mtps_n_tasks(v->m);
    const struct ranking_rows own = {1, v->row_got, tasks, v->terms ? v->terms + row * v->m->named.ranking->n_terms : NULL};
    named_compute(s, &own, NULL, v->row_named, v->m->named.n);
    for (size_t k = 0; k < tasks + v->m->named.n; k++) {
        float want = k < tasks ? v->scores[row * tasks + k] : v->row_named[k - tasks];
        most[k] = fmax(most[k], verify_difference(v->row_got[k], want));
    }
}

static enum status read_scores(const struct verify_onnx *v, struct mtps_scorer *s, double *most, struct error *err)
{
    char path[PATH_MAX + 64];
    size_t outputs = mtps_n_tasks(v->m) + v->m->named.n;
    snprintf(path, sizeof path, "%s/out", v->folder);
    FILE *f = fopen(path, "rbe");
    if (!f) return error_set(err, ST_IO, "%s: cannot read it", path);
    bool ok = true;
    for (size_t row = 0; ok && row < v->rows; row++) {
        ok = fread(v->row_got, sizeof *v->row_got, outputs, f) == outputs;
        if (ok) compare_row(v, s, row, most);
    }
    fclose(f);
    return ok ? ST_OK : error_set(err, ST_INTERNAL,
                                  "ONNX Runtime returned fewer scores than expected");
}

enum status verify_onnx_run(struct verify_onnx *v, struct mtps_scorer *s, double *most, uint64_t *rows,
                            char why[256], struct error *err)
{
    bool ok = true;
    for (size_t i = 0; i < mtps_n_features(v->m); i++) ok &= close_stream(&v->features[i]);
    for (size_t k = 0; k < mtps_n_tasks(v->m); k++) ok &= close_stream(&v->durations[k]);
    for (size_t i = 0; i < v->m->named.n_number_columns; i++) ok &= close_stream(&v->columns[i]);
    *rows = v->rows;
    *why = '\0';
    if (!ok) return cannot_write(v, err);
    /* The graph is a second copy of all embedding rows, so it is built only for a runtime that is there. */
    TRY(run_script(v, 0, why, err));
    if (*why || !v->rows) return ST_OK;
    TRY(write_graph(v, why, err));
    if (!*why) TRY(run_script(v, v->rows, why, err));
    return *why ? ST_OK : read_scores(v, s, most, err);
}
