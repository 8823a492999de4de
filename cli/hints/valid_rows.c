#include "cli/hints/valid_rows.h"

#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/log_cause.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/launcher.h"
#include "common/store/earlier_run.h"
#include "common/store/run_dir.h"
#include "data/prepared/learnt/overlap.h"
#include "data/raw/raw.h"
#include "worker/session/session.h"

/* Appends the command-line options that make a random tenth of the training rows the validation rows. Rows with the
 * same data.group, such as a request, stay on one side of the split. The exception is a group that is the user,
 * since validation would then have only users whom training never saw. */
static void put_random_tenth(struct buffer *b, const struct settings *s)
{
    const char *group = s->data.group.text, *user = s->data.user.text;
    buffer_puts(b, " --set data.valid.fraction=0.1");
    if (group && user && !strstr(user, group)) shell_put_set(b, "data.valid.by", group);
}

/* The fewest training rows that a hot start's old model must not have learnt, for a random tenth of them to serve as
 * validation rows. That tenth then exceeds OVERLAP_LEAST_ROWS, the minimum for metrics, by over three standard
 * deviations. */
enum { LEAST_NEW_ROWS = 14 * OVERLAP_LEAST_ROWS };

/* Whether a random tenth of data.train can validate a hot start from `source`: either that model has learnt none of
 * the rows, or it has left enough of them unlearnt for the metrics. This parses the rows unless they are cached. It
 * gives false if they cannot be read. It also gives false in a job of several ranks, because each rank would read
 * all rows. */
static bool has_new_rows(const struct settings *s, struct ckpt *source)
{
    if (launcher_size() > 1) return false;
    const struct session_spec spec = {.settings = s, .uses = SESSION_TRAIN};
    struct session *session = NULL;
    struct learnt *record = NULL;
    struct learnt_overlap o = {0};
    struct error why;
    enum status st = learnt_create(&record, &why);
    if (st == ST_OK) st = learnt_read(record, source, LEARNT_ARRAY, &why);
    if (st == ST_OK) st = session_open(&spec, &session, &why);
    if (st == ST_OK) st = overlap_find(record, session->train, false, &o, &why);
    session_close(session);
    learnt_destroy(record);
    const uint64_t n_learnt = o.learnt + o.doubtful;
    return st == ST_OK && !o.is_uncertain && (!n_learnt || o.rows >= n_learnt + LEAST_NEW_ROWS);
}

/* Whether a hot start from the checkpoint at this path would have validation rows: separate files, or training rows
 * that the checkpoint has not learnt. With `sha256`, the checkpoint must also have that hash. */
static bool can_start_from(const char *path, const char *sha256, const struct settings *s)
{
    struct ckpt *source;
    struct error why;
    if (ckpt_open_resolved(path, NULL, NULL, &source, &why) != ST_OK) return false;
    const bool can =
        (!sha256 || !strcmp(sha256, ckpt_sha256(source))) && (s->data.valid.source.files.n || has_new_rows(s, source));
    ckpt_close(source);
    return can;
}

static bool starts_hot(const struct settings *s)
{
    return s->hot_start.from && (s->hot_start.mode != HOT_COLD || s->hot_start.include.n);
}

bool valid_rows_can_be_held_out(const struct settings *s)
{
    return !starts_hot(s) || can_start_from(s->hot_start.from, NULL, s);
}

enum status valid_rows_hint_comparison(const char *typed, const struct settings *s, bool is_held_out, struct error *err)
{
    static const char by_time[] = "newest(";
    const char *test = s->split_by ? s->split_by->text : "";
    struct buffer b = {0};
    if (!is_held_out)
        return error_hint(err, ST_USAGE, "set data.valid.files to rows that hot_start.from has not learnt");
    error_hint(err, ST_USAGE, "add --set data.valid.fraction=0.1");
    buffer_puts(&b, log_remedy("COMMAND", typed));
    /* If the test rows are split off by time, the validation rows are too. With random ones, the counters of a
     * validation row would include the labels of other validation rows, and inflate its metrics. */
    if (!strncmp(test, by_time, strlen(by_time)))
        shell_put_set(&b, "data.valid.where", test);
    else
        put_random_tenth(&b, s);
    return shell_hint(err, "to validate on some of the training rows", &b);
}

/* Gives RUN for RUN/checkpoints/STEP. False for a checkpoint elsewhere. */
static bool find_run(const char *checkpoint, char out[PATH_MAX])
{
    const char *end = NULL;
    for (const char *at = checkpoint; (at = strstr(at, "/" RUN_CHECKPOINTS "/")); at++) end = at;
    if (!end) return false;
    while (end > checkpoint && end[-1] == '/') end--;
    return snprintf(out, PATH_MAX, "%.*s", (int)(end - checkpoint), checkpoint) < PATH_MAX;
}

static bool can_read_again(const struct settings *s)
{
    const struct source_cfg *train = &s->data.train;
    const char **files;
    size_t n;
    struct error why;
    if (s->follow.enabled || !train->files.n) return false;
    if (!strcmp(train->files.v[0], SOURCE_STREAM)) return source_is_command(train);
    if (raw_expand(train, &files, &n, &why) != ST_OK) return false;
    mem_free(files);
    return true;
}

/* Finds the checkpoint that the run was hot-started from, so that the run can be repeated with validation rows.
 * False if it is gone, or leaves no rows to validate on. Several paths are tried, because --fresh may have moved the
 * checkpoint, and hot_start.from may name a run that has newer ones by now. */
static bool find_source(const char *run, const struct settings *s, char out[PATH_MAX])
{
    char file[PATH_MAX], moved[PATH_MAX];
    const char *from = s->hot_start.from;
    run_dir_path(file, run, RUN_HOT_START);
    json_t *plan = json_load_file(file, 0, NULL);
    const char *sha256 = json_string_value(json_object_get(plan, "sha256"));
    const bool has_moved = sha256 && earlier_run_find(from, from, false, moved);
    const char *places[] = {from, has_moved ? moved : NULL, json_string_value(json_object_get(plan, "from"))};
    bool is_found = false;
    for (size_t i = 0; i < sizeof places / sizeof *places && !is_found; i++)
        is_found = places[i] && snprintf(out, PATH_MAX, "%s", places[i]) < PATH_MAX && can_start_from(out, sha256, s);
    json_decref(plan);
    return is_found;
}

/* Whether the command line would remove the new run's data.valid again. */
static bool overrides_valid(const struct common_args *c)
{
    static const char key[] = "data.valid";
    for (size_t i = 0; i < c->n_sets; i++)
        if (!strncmp(c->sets[i], key, strlen(key))) return true;
    return c->config != NULL;
}

static void put_training(struct buffer *b, const char *config, const char *run_dir, const struct settings *s)
{
    buffer_puts(b, "mtps train");
    shell_put_word(b, config);
    if (!s->data.valid.given) put_random_tenth(b, s);
    /* Unsets train.continued_epochs: with a value of 1 and no test rows, a hot start would train on its validation
     * rows too. */
    if (s->hot_start.from && s->train.continued_epochs == 1 && !s->data.eval.files.n)
        buffer_puts(b, " --set train.continued_epochs=null");
    /* The new run must not write to the old run's mirror or folder of versions. */
    if (s->checkpoint.mirror) buffer_puts(b, " --set checkpoint.mirror=null");
    if (s->follow.publish) buffer_puts(b, " --set follow.publish=null");
    buffer_puts(b, " --run-dir");
    shell_put_word(b, run_dir);
}

enum status valid_rows_hint_training(const struct model_command *c, const char *checkpoint, const struct settings *s,
                                     struct error *err)
{
    const bool is_hot = starts_hot(s);
    char run[PATH_MAX], source[PATH_MAX], config[PATH_MAX], copy[PATH_MAX + 32];
    char purpose[sizeof err->hint + 64];
    struct buffer b = {0};
    if (!can_read_again(s) || !find_run(checkpoint, run)) return ST_USAGE;
    run_dir_path(config, run, RUN_CONFIG);
    if (!file_exists(config) || (is_hot && !find_source(run, s, source))) return ST_USAGE;
    snprintf(copy, sizeof copy, "%s-valid", run);
    for (unsigned n = 2; file_exists(copy); n++) snprintf(copy, sizeof copy, "%s-valid%u", run, n);
    put_training(&b, config, copy, s);
    if (is_hot && strcmp(source, s->hot_start.from) != 0) shell_put_set(&b, "hot_start.from", source);
    buffer_puts(&b, " && ");
    shell_put_typed(&b, &c->typed, c->model, copy);
    if (!s->data.valid.given && overrides_valid(c->common)) put_random_tenth(&b, s);
    snprintf(purpose, sizeof purpose, "%s; or, to train again with validation rows", err->hint);
    return shell_hint(err, purpose, &b);
}
