#include "cli/report/run_importance.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/report/run_page.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"

static enum status write_result(const char *run_dir, const json_t *result,
                                struct error *err)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" IMPORTANCE_FILE, run_dir);
    char *text = json_dumps(result, JSON_INDENT(2) | JSON_REAL_PRECISION(12));
    if (!text) return mem_error(err, IMPORTANCE_FILE, 0);
    const enum status st = file_write_atomic(path, text, strlen(text), err);
    free(text);
    return st;
}

/* A page that is missing may be too costly to make. The slices of `mtps report --by` are only in
 * their page, so a new one would lose them. */
static bool may_renew(const char *page)
{
    char *text;
    size_t n;
    if (file_read_all(page, &text, &n, SIZE_MAX - 1, NULL) != ST_OK) return false;
    const bool has_slices = strstr(text, "\"by\":{");
    mem_free(text);
    return !has_slices;
}

static enum status renew_page(const char *run_dir, const char *program, struct error *err)
{
    char page[PATH_MAX];
    snprintf(page, sizeof page, "%s/report.html", run_dir);
    if (!may_renew(page)) {
        log_line(LOG_INFO, "report",
                 "the next `mtps report` of this run will show these results");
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
    snprintf(status, sizeof status, "%s/status.json", run_dir);
    if (!file_exists(status) || access(run_dir, W_OK) != 0) return;
    if (write_result(run_dir, result, &err) != ST_OK ||
        renew_page(run_dir, program, &err) != ST_OK)
        log_line(LOG_WARN, "report", "the results could not be added to the report: %s",
                 err.text);
}
