/* Fills the embedded template with the data as JSON; the page's script does the drawing. */
#include "cli/report/run_page.h"

#include <assert.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "cli/report/run_summary.h"
#include "common/base/mem.h"
#include "common/kinds/metric.h"
#include "common/store/output.h"

/* Writes the JSON with each '<' as \u003c, since a "</script>" in the data would end the script element. In JSON,
 * '<' occurs only inside strings, where both mean the same. */
static void put_data(FILE *f, const char *json)
{
    for (const char *less; (less = strchr(json, '<')); json = less + 1) {
        fwrite(json, 1, (size_t)(less - json), f);
        fputs("\\u003c", f);
    }
    fputs(json, f);
}

/* Returns the table of metrics as JSON, with which the page explains them, and marks the best value of each. */
static json_t *metric_entries_json(void)
{
    json_t *all = json_array();
    for (size_t i = 0; metric_entries[i]; i++) {
        const struct metric_entry *e = metric_entries[i];
        json_t *one = json_pack("{s:s, s:s+, s:s}", "name", metric_names[i], "title", metric_names[i],
                                e->has_k ? "@K" : "", "help", e->help);
        if (e->better != BETTER_NEAR_ONE) json_object_set_new(one, "rises", json_boolean(e->better == BETTER_HIGHER));
        json_array_append_new(all, one);
    }
    return all;
}

/* Writes the template from an offset up to the mark, and gives the offset behind the mark. */
static size_t put_until(FILE *f, size_t from, const char *mark)
{
    const unsigned char *at = memmem(run_page_html + from, run_page_html_bytes - from, mark, strlen(mark));
    assert(at);
    const size_t end = (size_t)(at - run_page_html);
    fwrite(run_page_html + from, 1, end - from, f);
    return end + strlen(mark);
}

enum status run_page_put(json_t *doc, const char *path, struct error *err)
{
    struct output *page;
    if (json_object_set_new(doc, "metric_entries", metric_entries_json()) != 0) return mem_error(err, "report", 1);
    char *json = json_dumps(doc, JSON_COMPACT | JSON_REAL_PRECISION(7));
    if (!json) return mem_error(err, "report", 1);
    enum status st = output_open(path, &page, err);
    if (st == ST_OK) {
        FILE *f = output_stream(page);
        size_t at = put_until(f, 0, "@DATA@");
        put_data(f, json);
        at = put_until(f, at, "@QUALITY@");
        fwrite(run_quality_js, 1, run_quality_js_bytes, f);
        fwrite(run_page_html + at, 1, run_page_html_bytes - at, f);
        st = output_close(page, output_status(page, err), err);
    }
    free(json);
    return st;
}

enum status run_page_write(const char *const *run_dirs, size_t n, const json_t *by, const char *program,
                           const char *path, struct error *err)
{
    json_t *runs = json_array();
    enum status st = ST_OK;
    for (size_t i = 0; i < n && st == ST_OK; i++) {
        json_t *run = NULL;
        st = run_summary(run_dirs[i], &run, err);
        if (st != ST_OK) break;
        json_t *values = json_array_get(by, i);
        if (values) json_object_set(run, "by", values);
        json_array_append_new(runs, run);
    }
    json_t *doc = json_pack("{s:s, s:o}", "program", program, "runs", runs);
    if (st == ST_OK && !doc) st = mem_error(err, "report", 1);
    if (st == ST_OK) st = run_page_put(doc, path, err);
    json_decref(doc);
    return st;
}
