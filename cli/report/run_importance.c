#include "cli/report/run_importance.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/report/run_page.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/store/run_dir.h"

static enum status write_result(const char *run_dir, const json_t *result, struct error *err)
{
    char path[PATH_MAX];
    run_dir_path(path, run_dir, RUN_IMPORTANCE);
    char *text = json_dumps(result, JSON_INDENT(2) | JSON_REAL_PRECISION(12));
    if (!text) return mem_error(err, RUN_IMPORTANCE, 0);
    const enum status st = file_write_atomic(path, text, strlen(text), err);
    free(text);
    return st;
}

static json_t *read_json(const char *run_dir, const char *name)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", run_dir, name);
    return json_load_file(path, 0, NULL);
}

json_t *run_importance_read(const char *run_dir)
{
    json_t *doc = read_json(run_dir, RUN_IMPORTANCE);
    /* These members show that mtps has stored the file. The output of --json, which a user may save under this name,
     * lacks them. */
    if (json_is_integer(json_object_get(doc, "step")) && json_is_boolean(json_object_get(doc, "has_other_settings")))
        return doc;
    json_decref(doc);
    return json_null();
}

/* Whether RUN/importance.json may be written: it is absent, or mtps has written it. An empty file is kept, since the
 * shell may have created it for this command's redirected output. A symbolic link is the user's too. */
static bool may_replace(const char *run_dir)
{
    char path[PATH_MAX];
    struct stat entry;
    run_dir_path(path, run_dir, RUN_IMPORTANCE);
    if (lstat(path, &entry) != 0) return errno == ENOENT;
    json_t *old = S_ISREG(entry.st_mode) ? run_importance_read(run_dir) : NULL;
    const bool is_own = json_is_object(old);
    json_decref(old);
    return is_own;
}

/* Whether the stored feature importance is to be kept in place of `result`. That is so if it was measured at the
 * same step with the run's own settings, and `result` with changed ones, such as other test rows. */
static bool has_better_result(const char *run_dir, const json_t *result)
{
    json_t *old = run_importance_read(run_dir);
    const bool is_better = json_is_true(json_object_get(result, "has_other_settings")) &&
                           json_is_false(json_object_get(old, "has_other_settings")) &&
                           json_equal(json_object_get(old, "step"), json_object_get(result, "step"));
    json_decref(old);
    return is_better;
}

/* Whether the run has finished. A running job writes report.html when it ends, and a page from before that must not
 * replace it. */
static bool is_done(const char *run_dir)
{
    json_t *status = read_json(run_dir, RUN_STATUS);
    const char *state = json_string_value(json_object_get(status, "state"));
    const bool done = state && !strcmp(state, "done");
    json_decref(status);
    return done;
}

/* Whether report.html may be regenerated. Only an existing plain report of one run may. A missing one may be too
 * costly to make. Any other page would lose content: further runs or --by metrics from `mtps report`, or whatever
 * the user has written. */
static bool may_renew(const char *page)
{
    static const char mark[] = "id=\"data\">";
    char *text;
    size_t n;
    if (access(page, W_OK) != 0) return false;
    if (file_read_all(page, &text, &n, SIZE_MAX - 1, NULL) != ST_OK) return false;
    const char *at = strstr(text, mark);
    json_t *doc = at ? json_loads(at + strlen(mark), JSON_DISABLE_EOF_CHECK, NULL) : NULL;
    const json_t *runs = json_object_get(doc, "runs");
    const bool is_plain =
        json_array_size(runs) == 1 && !json_object_size(json_object_get(json_array_get(runs, 0), "by"));
    json_decref(doc);
    mem_free(text);
    return is_plain;
}

static enum status renew_page(const char *run_dir, const char *program, struct error *err)
{
    char page[PATH_MAX];
    run_dir_path(page, run_dir, RUN_REPORT);
    if (!is_done(run_dir) || !may_renew(page)) {
        log_line(LOG_INFO, "report", "the next `mtps report` of this run will show these results");
        return ST_OK;
    }
    TRY(run_page_write(&run_dir, 1, NULL, program, page, err));
    log_line(LOG_INFO, "report", "%s now shows these results", page);
    return ST_OK;
}

void run_importance_store(const char *run_dir, const json_t *result, const char *program)
{
    char status[PATH_MAX];
    struct error err;
    run_dir_path(status, run_dir, RUN_STATUS);
    if (!file_exists(status) || access(run_dir, W_OK) != 0) return;
    if (!may_replace(run_dir))
        log_line(LOG_WARN, "report",
                 "%s/" RUN_IMPORTANCE " is kept, because mtps does not recognise it as its own; "
                 "to get these results into the report, give that file another name and repeat the command",
                 run_dir);
    else if (has_better_result(run_dir, result))
        log_line(LOG_INFO, "report", "the report keeps the results that were measured without -c or --set");
    else if (write_result(run_dir, result, &err) != ST_OK || renew_page(run_dir, program, &err) != ST_OK)
        log_line(LOG_WARN, "report", "the results could not be added to the report: %s", err.text);
}
