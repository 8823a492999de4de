#include "common/store/unfinished_run.h"

#include <jansson.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "common/base/log_once.h"
#include "common/base/os/address.h"
#include "common/base/os/presence.h"
#include "common/base/text/raw_text.h"
#include "common/store/ckpt/ckpt_internal.h"
#include "common/store/journal.h"
#include "common/store/mirror/fetch.h"
#include "common/store/run_dir.h"

#define ADVICE "let the run finish, by repeating its command if it has ended, or name %s to accept this model"

/* Reads a JSON file of the run, or gives NULL if it cannot be opened. One that is not JSON counts as an empty
 * object, because a power cut may leave the status of a running job empty. */
static json_t *read_object(const char *run_dir, const char *name)
{
    char path[PATH_MAX];
    json_error_t fault;
    snprintf(path, sizeof path, "%s/%s", run_dir, name);
    json_t *doc = json_load_file(path, 0, &fault);
    if (doc || json_error_code(&fault) == json_error_cannot_open_file) return doc;
    return json_object();
}

static const char *text_of(const json_t *doc, const char *key)
{
    const char *text = json_string_value(json_object_get(doc, key));
    return text ? text : "";
}

static uint64_t count_of(const json_t *doc, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(doc, key));
}

static bool has_state(const json_t *status, const char *state)
{
    return !strcmp(text_of(status, "state"), state);
}

static bool is_paused(const json_t *status)
{
    const char *message = text_of(status, "message");
    return has_state(status, "paused") || (has_state(status, "stopped") && strstr(message, UNFINISHED_RUN_STOPPED) &&
                                           !strstr(message, UNFINISHED_RUN_SIGNALLED));
}

/* Whether the last step is saved, so that only the evaluation or the publishing is missing. */
static bool has_last_step(const json_t *status, uint64_t newest)
{
    return newest && newest == count_of(status, "total_steps") && newest == count_of(status, "step");
}

/* Whether the run's result.json is still valid: the run has finished, and no later command has begun to train it
 * further. A later command that only repeats the evaluation leaves it valid. status.json tells the two apart,
 * because a running job's `message` there is empty until it has made its last training step. */
static bool has_valid_result(const char *run_dir, const json_t *status, uint64_t newest)
{
    json_t *result = read_object(run_dir, RUN_RESULT);
    const bool has_steps = json_object_get(result, "steps") != NULL;
    const uint64_t steps = count_of(result, "steps");
    json_decref(result);
    const bool trains = has_state(status, "running") && !*text_of(status, "message");
    return has_steps && !trains && newest <= steps && count_of(status, "step") <= steps;
}

static const char *cause_in(const json_t *status)
{
    if (has_state(status, "failed")) return "it has failed";
    if (has_state(status, "stopped")) return "it was stopped by a signal";
    if (has_state(status, "unfinished")) return "it was killed or stopped, or is still running";
    return "it was killed, or is still running";
}

/* Whether the preliminary training of data.holdout has begun and is not done. In a run that had finished, this shows
 * that the user has since asked for more steps: such a command repeats the preliminary training first, before it
 * changes the run's own status. */
static bool has_begun_holdout(const char *run_dir)
{
    json_t *status = read_object(run_dir, RUN_HOLDOUT "/" RUN_STATUS);
    const bool has_begun = count_of(status, "step") && !has_state(status, "done");
    json_decref(status);
    return has_begun;
}

const char *unfinished_run_cause(const char *run_dir, uint64_t newest)
{
    json_t *status = read_object(run_dir, RUN_STATUS);
    const bool is_as_asked = !status || has_state(status, "done") || is_paused(status) ||
                             has_last_step(status, newest) ||
                             (has_valid_result(run_dir, status, newest) && !has_begun_holdout(run_dir));
    const char *cause = is_as_asked ? NULL : cause_in(status);
    json_decref(status);
    return cause;
}

/* Finds the run that `path` is, or whose folder of checkpoints it is. False if there is none. */
static bool find_run(const char *path, char run[PATH_MAX], char checkpoints[PATH_MAX])
{
    snprintf(run, PATH_MAX, "%s", path);
    if (manifest_path(run, RUN_CHECKPOINTS, checkpoints, PATH_MAX, NULL) != ST_OK) return false;
    if (presence_may_be_dir(checkpoints)) return true;
    return manifest_path(path, "..", run, PATH_MAX, NULL) == ST_OK &&
           manifest_path(run, RUN_CHECKPOINTS, checkpoints, PATH_MAX, NULL) == ST_OK && file_is_same(checkpoints, path);
}

static uint64_t newest_step(const char *checkpoints)
{
    const char **names;
    size_t n;
    uint64_t step, newest = 0;
    struct error ignored;
    if (presence_list(checkpoints, &names, &n, &ignored) != ST_OK) return 0;
    while (n--)
        if (ckpt_parse_name(names[n], &step) && step > newest) newest = step;
    mem_free(names);
    return newest;
}

/* Says why a run is unfinished, but only if `path` is the directory of a run that does not follow a log, or its
 * folder of checkpoints. */
static const char *cause_at(const char *path)
{
    char run[PATH_MAX], checkpoints[PATH_MAX];
    if (!find_run(path, run, checkpoints) || journal_exists(run)) return NULL;
    return unfinished_run_cause(run, newest_step(checkpoints));
}

/* Returns the path by which the user can name this checkpoint of the run `given`. If `given` is an address in object
 * storage, the result is the checkpoint's address there, and not its local path. */
static const char *name_checkpoint(const char *given, const char *checkpoint, char out[PATH_MAX])
{
    if (!address_is(given)) return checkpoint;
    size_t n = strlen(given);
    while (given[n - 1] == '/') n--;
    snprintf(out, PATH_MAX, "%.*s", (int)n, given);
    const bool is_inner = raw_text_ends_with(out, "/" RUN_CHECKPOINTS);
    snprintf(out, PATH_MAX, "%.*s%s%s", (int)n, given, is_inner ? "" : "/" RUN_CHECKPOINTS, strrchr(checkpoint, '/'));
    return out;
}

enum status unfinished_run_refuse(const char *path, struct error *err)
{
    char folder[PATH_MAX], name[PATH_MAX], *chosen;
    TRY(fetch_for_reading(path, FETCH_CHOSEN, folder, err));
    const char *cause = cause_at(folder);
    if (!cause) return ST_OK;
    TRY(ckpt_resolve_to_load(folder, NULL, NULL, &chosen, err));
    error_set(err, ST_NOINPUT, "%s: the run has not finished (%s)", path, cause);
    error_hint(err, ST_NOINPUT, ADVICE, name_checkpoint(path, chosen, name));
    mem_free(chosen);
    return ST_NOINPUT;
}

void unfinished_run_warn(const char *given, const char *folder, const struct ckpt *c,
                         void (*warn)(void *, const char *), void *arg)
{
    char name[PATH_MAX], text[2 * PATH_MAX];
    const char *cause = cause_at(folder);
    if (!cause || !log_once_is_due(ckpt_meta(c)->run_uuid)) return;
    snprintf(text, sizeof text, "%s: the run has not finished (%s), so its model of step %llu is used; " ADVICE, given,
             cause, (unsigned long long)ckpt_meta(c)->step, name_checkpoint(given, ckpt_path(c), name));
    warn(arg, text);
}

enum status unfinished_run_mark(const char *run_dir, struct error *err)
{
    static const char status[] = "{\"state\": \"unfinished\"}\n";
    char path[PATH_MAX];
    return file_write_atomic(run_dir_path(path, run_dir, RUN_STATUS), status, sizeof status - 1, err);
}

enum status unfinished_run_pass_on(const char *path, const char *copy, struct error *err)
{
    char folder[PATH_MAX];
    TRY(fetch_for_reading(path, FETCH_CHOSEN, folder, err));
    return cause_at(folder) ? unfinished_run_mark(copy, err) : ST_OK;
}
