/* mtps verify-export: the same rows scored by the trainer and by the inference library. */
#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/job/scoring.h"
#include "cli/job/stored/run_home.h"
#include "cli/predict/from_bundle.h"
#include "cli/predict/from_checkpoint.h"
#include "cli/verify_export/verify_lists.h"
#include "cli/verify_export/verify_onnx.h"
#include "common/base/mem.h"
#include "common/store/ckpt/ckpt.h"
#include "serve/export/export.h"
#include "serve/score/score_rows.h"
#include "worker/eval/named_scores.h"

enum { EXIT_BEYOND = 1 }; /* beyond the promise: no failure of the program */
#define ONNX_PROMISE 1e-5

struct args {
    struct scoring_args scoring;
    const char *bundle;
    unsigned precision; /* a flag for opening it */
    bool mmap;
    double tolerance; /* negative: what the bundle promises */
};

/* What one way of scoring gives for one task. */
struct difference {
    double most;
    uint64_t n_different, n_infinite; /* rows */
};

struct verifying {
    struct arena arena; /* owns the arrays */
    struct mtps_model *model;
    struct mtps_scorer *scorer;
    FILE *trainer; /* its scores as tsv */
    char *line;
    size_t line_room;
    float *want;  /* [n_outputs] of one row */
    float *again; /* [SCORE_ROWS_BLOCK, n_tasks] */
    size_t n_tasks, n_outputs;  /* the outputs are the tasks, then the named scores */
    struct difference *library; /* [n_outputs] */
    struct verify_onnx *onnx;   /* NULL: not compared, `why` */
    double *by_onnx;            /* [n_outputs] largest differences */
    uint64_t onnx_rows;
    char why[256];
    uint64_t rows;
    const char *path; /* of the trainer's scores */
    struct counters_compared counters; /* if the bundle has their states */
    struct lists_compared lists;       /* if it can recommend */
};

static enum status read_tolerance(struct cli_parser *p, char *value)
{
    struct args *a = p->args;
    char *end;
    a->tolerance = strtod(value, &end);
    if (*value && !*end && a->tolerance >= 0) return ST_OK;
    return cli_refuse(p, "--tolerance: '%s' is not a number of at least 0", value);
}

static const struct cli_option options[] = {
    SCORING_OPTIONS,
    {"bundle", 'u', "DIR", AS_TEXT(bundle), .address = true,
     .missing = "--bundle is missing: name the folder that 'mtps export' wrote",
     .help = "bundle file, folder of one version, or folder of versions"},
    {"mmap", AS_FLAG(mmap), .help = CLI_MMAP_HELP},
    {"precision", 0, "f32|bf16", AS_CHOICE(precision), .codes = cli_precisions,
     .help = "for the inference library: " CLI_PRECISION_HELP},
    {"tolerance", 't', "X", AS_CUSTOM(read_tolerance),
     .help = "largest difference that passes (default: depends on the bundle, see above)"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS(SCORING_WORDS),
    .common = WITH_CONFIG,
    .usage = "PATH",
    .about = "Check that an exported bundle gives the same scores as its checkpoint. Scores data.eval with "
             "the checkpoint and with the inference library, at many batch sizes, and prints the largest "
             "difference for each task and named score.\n"
             "The tolerance is 0 for f32 embedding rows, and 1e-6 for a bundle exported "
             "with --project or "
             "--shared. There is no default tolerance with quantised or dropped "
             "embedding rows, or with "
             "--precision bf16. If python3 (or the interpreter in MTPS_PYTHON) has "
             "onnxruntime, the model "
             "is also checked as ONNX, with a tolerance of 1e-5. If the bundle has the "
             "states of counters, "
             "they must be those that an export would have now. If it can recommend, the "
             "lists of the first "
             "rows must have the scores of its model, within 1e-4.\n"
             "Exits with 1 if a difference exceeds the tolerance. An infinite score fails any finite "
             "tolerance. Exits with 78 if the bundle was exported from another checkpoint.\v"
             "Example:\n"
             "  mtps verify-export runs/my --bundle models/my"};

/* A published version has no checkpoint of its own; one of the same step has its weights. */
static enum status check_step(const struct mtps_model *model, const char *path, struct error *err)
{
    struct ckpt *ckpt;
    TRY(ckpt_open(path, false, &ckpt, err));
    unsigned long long step = ckpt_meta(ckpt)->step, published = model->info.step;
    ckpt_close(ckpt);
    if (step == published) return ST_OK;
    error_set(err, ST_MISMATCH, "%s was published at step %llu, but %s is a checkpoint of step %llu",
              model->info.path, published, path, step);
    return error_hint(err, ST_MISMATCH, "name a version and a checkpoint of the same step");
}

/* A difference says something only about a bundle and the checkpoint that it was made of. */
static enum status check_checkpoint(const struct mtps_model *model, const char *path, struct error *err)
{
    const char *of;
    struct ckpt *ckpt;
    struct digest digest;
    char hex[33];
    if (node_get(model->bundle->header, PARTS_OF_ROWS)) return check_step(model, path, err);
    TRY(bundle_text(model->bundle, "checkpoint", &of, err));
    TRY(ckpt_open(path, false, &ckpt, err));
    enum status st = ckpt_digest(ckpt, &digest, err);
    ckpt_close(ckpt);
    TRY(st);
    digest_hex(&digest, hex);
    if (!strcmp(of, hex)) return ST_OK;
    error_set(err, ST_MISMATCH, "%s was exported from another checkpoint: its source has digest "
                                "%s, but %s has digest %s", model->info.path, of, path, hex);
    return error_hint(err, ST_MISMATCH, "name the checkpoint of step %llu ('mtps ckpt digest' "
                                        "prints a checkpoint's digest), or export this checkpoint",
                      (unsigned long long)model->info.step);
}

/* ---- the trainer ---- */

static enum status score_with_trainer(struct job *j, const char *ckpt, const char *path,
                                      struct arena *arena, struct error *err)
{
    struct session_spec data = {.settings = j->settings, .net = j->net, .uses = SESSION_EVAL};
    if (!j->settings->data.eval.files.n) {
        error_set(err, ST_USAGE, "data.eval is not given, so there are no rows to compare the "
                                 "scores on");
        return error_hint(err, ST_USAGE, "name its files: --set 'data.eval={files: [FILE]}'");
    }
    TRY(named_scores_keep_in(&data, arena, err));
    TRY(scoring_open(j, &data, ckpt, ckpt, err));
    if (j->is_server) return ST_OK;
    const struct scorer_spec scorer = {j->session, j->session->eval, j->client, &j->crew, .threads = j->threads};
    const struct score_file_spec file = {.settings = j->settings, .form = {.path = path, .format = ROWS_TSV}};
    return from_checkpoint_write(&scorer, &file, err);
}

/* Next line of the trainer's scores: want[n_outputs], without the conditional scores that stand
 * between the tasks and the named scores. An empty field is no number. */
static enum status next_line(struct verifying *v, float *want, struct error *err)
{
    if (getline(&v->line, &v->line_room, v->trainer) <= 0)
        return error_set(err, ST_MISMATCH, "the inference library scored more rows than the "
                                           "checkpoint (which scored at least %llu)",
                         (unsigned long long)v->rows);
    char *rest = v->line;
    size_t n_scores = v->model->settings->n_scores;
    for (size_t k = 0; k < n_scores + v->model->named.n; k++) {
        char *field = strsep(&rest, "\t"), *end = NULL;
        float x = field ? strtof(field, &end) : NAN;
        if (k < v->n_tasks || k >= n_scores) *want++ = end == field ? NAN : x;
    }
    return ST_OK;
}

/* ---- comparing ---- */

static const char *output_name(const struct verifying *v, size_t k)
{
    return k < v->n_tasks ? mtps_task(v->model, k)->name : mtps_named_score(v->model, k - v->n_tasks)->name;
}

static void compare(struct verifying *v, const struct scored_block *b, size_t row)
{
    for (size_t k = 0; k < v->n_outputs; k++) {
        float got = k < v->n_tasks ? v->again[row * v->n_tasks + k]
                                   : ranking_float(b->named[row * v->model->named.n + k - v->n_tasks]);
        double d = verify_difference(got, v->want[k]);
        struct difference *x = &v->library[k];
        if (d == 0) continue;
        /* The checkpoint's infinite score is read from its file as NaN, so the two cannot be compared. */
        if (isinf(got) && isnan(v->want[k])) {
            x->n_infinite++;
            continue;
        }
        if (d > x->most) x->most = d;
        x->n_different++;
    }
}

/* Batches of 1, 2, 3, ... rows through the C interface. */
static enum status score_again(struct verifying *v, const struct scored_block *b, struct error *err)
{
    struct mtps_error api;
    mtps_scorer_set_wide_rows(v->scorer, b->n_values > mtps_n_inputs(v->model));
    for (size_t first = 0, n = 1; first < b->n; first += n, n++) {
        if (n > b->n - first) n = b->n - first;
        enum mtps_status st = mtps_score(v->scorer, b->values + first * b->n_values, n, v->again + first * v->n_tasks, &api);
        if (st != MTPS_OK) return error_set(err, ST_INTERNAL, "mtps_score: %s", api.text);
    }
    return ST_OK;
}

static enum status take_block(void *arg, const struct scored_block *b, struct error *err)
{
    struct verifying *v = arg;
    TRY(score_again(v, b, err));
    for (size_t i = 0; i < b->n; i++) {
        TRY(next_line(v, v->want, err));
        compare(v, b, i);
        TRY(verify_lists_add(&v->lists, v->scorer, b->values + i * b->n_values,
                             b->n_values, err));
        if (v->onnx)
            TRY(verify_onnx_add(v->onnx, v->scorer, b->values + i * b->n_values, v->again + i * v->n_tasks, err));
        /* The block's own scores went through in other batches. */
        if (memcmp(b->scores + i * v->n_tasks, v->again + i * v->n_tasks, v->n_tasks * sizeof(float)) != 0)
            return error_set(err, ST_INTERNAL,
                             "row %llu: the inference library gives different scores for "
                             "different batch sizes",
                             (unsigned long long)(v->rows + i));
    }
    v->rows += b->n;
    return ST_OK;
}

static enum status open_verifying(struct verifying *v, struct mtps_model *model, const char *path,
                                  struct error *err)
{
    *v = (struct verifying){.model = model, .n_tasks = mtps_n_tasks(model), .path = path};
    v->n_outputs = v->n_tasks + model->named.n;
    ARENA_ARRAY(&v->arena, v->want, v->n_outputs);
    ARENA_ARRAY(&v->arena, v->again, SCORE_ROWS_BLOCK * v->n_tasks);
    ARENA_ARRAY(&v->arena, v->library, v->n_outputs);
    ARENA_ARRAY(&v->arena, v->by_onnx, v->n_outputs);
    TRY(arena_status(&v->arena, "scores", err));
    struct mtps_error api;
    if (mtps_scorer_create(model, &v->scorer, &api) != MTPS_OK) return error_set(err, ST_NOMEM, "%s", api.text);
    v->trainer = fopen(path, "re");
    if (!v->trainer || getline(&v->line, &v->line_room, v->trainer) < 0)
        return error_set(err, ST_IO, "%s: cannot read it", path);
    return ST_OK;
}

static void close_verifying(struct verifying *v)
{
    if (v->trainer) fclose(v->trainer);
    free(v->line);
    verify_onnx_close(v->onnx);
    mtps_scorer_destroy(v->scorer);
    arena_close(&v->arena);
}

static enum status score_with_library(struct verifying *v, const struct settings *s, struct error *err)
{
    struct bad_rows bad;
    uint64_t rows;
    struct score_rows_spec spec = {.settings = s,
                                   .source = &s->data.eval,
                                   .model = v->model,
                                   .values = true,
                                   .take = take_block,
                                   .arg = v};
    TRY(score_rows(&spec, &bad, &rows, err));
    if (getline(&v->line, &v->line_room, v->trainer) < 0) return ST_OK;
    return error_set(err, ST_MISMATCH, "the checkpoint scored more rows than the inference "
                                       "library (which scored %llu)", (unsigned long long)rows);
}

static enum status compare_counters(struct verifying *v, const char *path, struct error *err)
{
    struct ckpt *ckpt;
    char home[PATH_MAX];
    TRY(run_home_of_checkpoint(path, home, err));
    TRY(ckpt_open(path, false, &ckpt, err));
    enum status st = export_compare_counters(ckpt, home, v->model, &v->counters, err);
    ckpt_close(ckpt);
    return st;
}

/* ---- the result ---- */

/* Negative: nothing is promised. */
static double promise_of(const struct args *a, const struct mtps_model *model)
{
    uint64_t min_count = 0, max_age = 0;
    if (a->tolerance >= 0) return a->tolerance;
    if (a->precision) return -1;
    bool known = bundle_number(model->bundle, "min_count", &min_count, NULL) == ST_OK &&
                 bundle_number(model->bundle, "max_age", &max_age, NULL) == ST_OK;
    if (!known || min_count || max_age || strcmp(model->info.rows, "f32") != 0) return -1;
    return model->info.projected || node_get(model->bundle->header, "shared") ? 1e-6 : 0;
}

/* A graph adds up in other orders: it is promised less. It is also promised where rows are
 * left out, as only those are compared whose ids are there. */
static bool onnx_is_kept(const struct verifying *v, double promise)
{
    bool kept = true;
    for (size_t k = 0; k < v->n_outputs; k++) kept &= v->by_onnx[k] <= fmax(promise, ONNX_PROMISE);
    return kept;
}

/* An expression can magnify a difference at will, so named scores count only where the tasks
 * must be exact. */
static double largest_difference(const struct verifying *v, double promise)
{
    double largest = 0;
    for (size_t k = 0; k < (promise == 0 ? v->n_outputs : v->n_tasks); k++) largest = fmax(largest, v->library[k].most);
    return largest;
}

static bool fails_by_infinite_score(const struct verifying *v, double promise)
{
    if (promise < 0 || isinf(promise)) return false;
    for (size_t k = 0; k < v->n_outputs; k++)
        if (v->library[k].n_infinite) return true;
    return false;
}

static bool lists_are_kept(const struct verifying *v, double promise)
{
    return promise < 0 || v->lists.most <= fmax(promise, LISTS_PROMISE);
}

static bool is_kept(const struct verifying *v, double promise)
{
    bool has_same_scores = promise < 0 || largest_difference(v, promise) <= promise;
    return has_same_scores && onnx_is_kept(v, promise) && lists_are_kept(v, promise) &&
           !v->counters.different && !fails_by_infinite_score(v, promise);
}

static void print_verdict(const struct verifying *v, double promise)
{
    double largest = largest_difference(v, promise);
    if (promise >= 0 && largest > promise)
        printf("FAILED: largest difference %.3g (tolerance %g)\n", largest, promise);
    else if (fails_by_infinite_score(v, promise))
        printf("FAILED: an infinite score cannot be compared; look for huge values in data.eval, or train "
               "with lower learning rates\n");
    else if (v->counters.different)
        printf("FAILED: the states of counters differ; those of a finished run change "
               "with its files\n");
    else if (!lists_are_kept(v, promise))
        printf("FAILED: the scores of recommended items differ by more than the "
               "tolerance %g\n",
               fmax(promise, LISTS_PROMISE));
    else if (!onnx_is_kept(v, promise))
        printf("FAILED: ONNX Runtime's scores differ by more than the tolerance %g\n", fmax(promise, ONNX_PROMISE));
    else if (promise >= 0)
        printf("OK: largest difference %.3g (tolerance %g)\n", largest, promise);
    else
        printf("largest difference %.3g; no tolerance applies, because embedding rows were dropped or "
               "numbers rounded (set one with --tolerance)\n", largest);
}

static void print_library(const struct verifying *v)
{
    printf("%llu rows; largest difference between the inference library and the checkpoint:\n",
           (unsigned long long)v->rows);
    for (size_t k = 0; k < v->n_outputs; k++) {
        const struct difference *x = &v->library[k];
        printf("%-13s %.3g in %llu rows", output_name(v, k), x->most, (unsigned long long)x->n_different);
        if (x->n_infinite)
            printf("; %llu rows have an infinite score\n", (unsigned long long)x->n_infinite);
        else
            puts(x->n_different ? "" : ": bit-identical");
    }
    if (v->model->counters.n)
        printf("%llu states of counters; %llu differ in the bundle\n", (unsigned long long)v->counters.states,
               (unsigned long long)v->counters.different);
    if (v->lists.lists)
        printf("%llu lists out of %llu items; their scores differ from those of whole "
               "rows by at most %.3g\n",
               (unsigned long long)v->lists.lists, (unsigned long long)v->lists.items,
               v->lists.most);
    fflush(stdout);
}

static void print_onnx(const struct verifying *v, double promise)
{
    if (*v->why) {
        printf("ONNX Runtime was not checked: %s\n", v->why);
        return;
    }
    printf("ONNX Runtime, on %llu rows (tolerance %g):\n",
           (unsigned long long)v->onnx_rows, fmax(promise, ONNX_PROMISE));
    for (size_t k = 0; k < v->n_outputs; k++) printf("%-13s %.3g\n", output_name(v, k), v->by_onnx[k]);
}

/* Gives null for an infinite difference, as when only one side has a score. JSON has no infinity. */
static json_t *json_difference(double d)
{
    return isfinite(d) ? json_real(d) : json_null();
}

static json_t *library_json(const struct difference *x)
{
    return json_pack("{s:o, s:I, s:o*}", "library", json_difference(x->most), "different", (json_int_t)x->n_different,
                     "infinite", x->n_infinite ? json_integer((json_int_t)x->n_infinite) : NULL);
}

/* failed: what ONNX Runtime did, or NULL. */
static void print_json(const struct verifying *v, double promise, const char *failed)
{
    json_t *tasks = json_object(), *named = json_object();
    for (size_t k = 0; k < v->n_outputs; k++)
        json_object_set_new(k < v->n_tasks ? tasks : named, output_name(v, k), library_json(&v->library[k]));
    json_t *doc = json_pack("{s:I, s:b, s:o}", "rows", (json_int_t)v->rows, "ok", !failed && is_kept(v, promise), "tasks", tasks);
    if (promise >= 0) json_object_set_new(doc, "promise", json_real(promise));
    if (v->model->counters.n)
        json_object_set_new(doc, "counters",
                            json_pack("{s:I, s:I}", "states",
                                      (json_int_t)v->counters.states, "different",
                                      (json_int_t)v->counters.different));
    if (v->lists.lists)
        json_object_set_new(doc, "recommended",
                            json_pack("{s:I, s:I, s:o}", "lists",
                                      (json_int_t)v->lists.lists, "items",
                                      (json_int_t)v->lists.items, "difference",
                                      json_difference(v->lists.most)));
    bool compared = !failed && !*v->why;
    if (failed) json_object_set_new(doc, "onnx_failed", json_string(failed));
    if (*v->why) json_object_set_new(doc, "onnx_skipped", json_string(v->why));
    if (compared) json_object_set_new(doc, "onnx_rows", json_integer((json_int_t)v->onnx_rows));
    for (size_t k = 0; k < v->n_outputs && compared; k++)
        json_object_set_new(json_object_get(k < v->n_tasks ? tasks : named, output_name(v, k)), "onnx",
                            json_difference(v->by_onnx[k]));
    if (v->model->named.n) json_object_set(doc, "named_scores", named);
    json_decref(named);
    cli_print_json(doc, JSON_REAL_PRECISION(12), NULL);
}

/* What the library gave, first: it stands whatever ONNX Runtime does. */
static enum status show(const struct args *a, struct verifying *v, double promise, struct error *err)
{
    bool json = a->scoring.common.json;
    struct error why;
    enum status st = ST_OK;
    if (!json) print_library(v);
    if (v->onnx) st = verify_onnx_run(v->onnx, v->scorer, v->by_onnx, &v->onnx_rows, v->why, &why);
    if (st != ST_OK) *err = why;
    if (json) print_json(v, promise, st == ST_OK ? NULL : why.text);
    if (json || st != ST_OK) return st;
    print_onnx(v, promise);
    print_verdict(v, promise);
    return ST_OK;
}

static enum status verify(struct args *a, struct mtps_model *model, const struct settings *s, const char *path,
                          const char *ckpt, bool *kept, struct error *err)
{
    struct verifying v;
    double promise = promise_of(a, model);
    enum status st = open_verifying(&v, model, path, err);
    if (a->precision) snprintf(v.why, sizeof v.why, "it has no scores in bf16 to compare");
    if (st == ST_OK && !a->precision) st = verify_onnx_open(model, &v.onnx, v.why, err);
    if (st == ST_OK) st = score_with_library(&v, s, err);
    if (st == ST_OK && model->counters.n) st = compare_counters(&v, ckpt, err);
    if (st == ST_OK) st = show(a, &v, promise, err);
    *kept = st != ST_OK || is_kept(&v, promise);
    close_verifying(&v);
    return st;
}

static enum status temp_file(char *out, size_t size, struct error *err)
{
    const char *dir = getenv("TMPDIR");
    snprintf(out, size, "%s/mtps-verify-XXXXXX", dir && *dir ? dir : "/tmp");
    int fd = mkstemp(out);
    if (fd < 0) {
        *out = '\0';
        return error_set(err, ST_CANTCREATE, "cannot make a temporary file in %s", dir && *dir ? dir : "/tmp");
    }
    close(fd);
    return ST_OK;
}

int cmd_verify_export(int argc, char **argv)
{
    static struct args a = {.scoring = {.servers = SIZE_MAX}, .tolerance = -1};
    struct settings *settings = NULL, *own = NULL;
    struct mtps_model *model = NULL;
    struct error err = {0};
    struct arena arena = {0};
    struct job job;
    char *path = NULL, scores[4096] = "";
    bool kept = true;
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.scoring.common, &err);
    unsigned flags = a.precision | LOADED_CHECK_WHOLE | (a.mmap ? MTPS_MMAP : 0);
    if (st == ST_OK) st = from_bundle_open(a.bundle, flags, &a.scoring.common, &model, &own, &err);
    a.scoring.hash_first = true; /* as export has chosen */
    if (st == ST_OK) st = scoring_settings(&a.scoring, &path, &settings, &err);
    if (st == ST_OK) settings->ranking = own->ranking; /* an export may have changed it */
    /* Learnt rows serve for a comparison too. */
    if (st == ST_OK && settings->holdout) settings->data.eval = settings->data.train;
    if (st == ST_OK) st = check_checkpoint(model, path, &err);
    if (st == ST_OK) st = temp_file(scores, sizeof scores, &err);
    st = job_open(&job, settings, a.scoring.servers, st, &err);
    if (st == ST_OK) st = score_with_trainer(&job, path, scores, &arena, &err);
    if (st == ST_OK && job.leader) st = verify(&a, model, settings, scores, path, &kept, &err);
    int code = job_close(&job, st, &err);
    if (*scores) unlink(scores);
    settings_destroy(settings);
    settings_destroy(own);
    mtps_close(model);
    arena_close(&arena);
    mem_free(path);
    free(a.scoring.common.sets);
    return code ? code : kept ? 0 : EXIT_BEYOND;
}
