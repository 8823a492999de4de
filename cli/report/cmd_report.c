/* mtps report: writes an HTML page about one or more runs. */
#include <stdio.h>
#include <string.h>

#include "build_id.h"
#include "cli/cli.h"
#include "cli/report/run_slices.h"
#include "cli/report/run_page.h"
#include "common/store/output.h"
#include "common/store/run_dir.h"

enum { MAX_WORDS = 4096 };

struct args {
    struct common_args common;
    const char *runs[MAX_WORDS];
    size_t n_runs;
    const char *out;
    const char *by[MAX_WORDS]; /* the expressions of --by */
    size_t n_by;
};

static enum status check_options(struct cli_parser *p)
{
    const struct args *a = p->args;
    if (a->n_runs > 1 && !a->out) return cli_refuse(p, "a report of several runs needs an output file: give -o FILE");
    if (a->common.json && a->out && output_is_stdout(a->out))
        return cli_refuse(p, "--json and the page cannot both go to standard output: "
                             "give -o FILE");
    return ST_OK;
}

static const struct cli_option options[] = {
    {"output", 'o', "FILE", AS_TEXT(out), .help = "HTML file to write (default: report.html in the run directory)"},
    {"by", 'b', "EXPR", AS_LIST(by, n_by, "uses of --by"),
     .help = "also evaluate on data.eval and show the metrics for each value of this "
             "column or expression; may be repeated"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS({AS_LIST(runs, n_runs, "runs"), .missing = "no run directory is given"}),
    .common = WITH_JSON,
    .check = check_options,
    .usage = "RUN [RUN...]",
    .about = "Write an HTML report of one run, or of several runs side by side: loss and "
             "metric curves, gates and experts, time breakdown, embedding tables, "
             "settings and warnings. The report is one self-contained file, built from "
             "the run directories without training.\v"
             "Example:\n"
             "  mtps report runs/my"};

/* Makes an array with each run's metrics by the values of --by. run_slices() sets *code. */
static enum status measure(const struct args *a, json_t **out, int *code, struct error *err)
{
    *out = json_array();
    for (size_t i = 0; i < a->n_runs && a->n_by && !*code; i++) {
        json_t *values;
        TRY(run_slices(a->runs[i], a->by, a->n_by, &values, code, err));
        if (values) json_array_append_new(*out, values);
    }
    return ST_OK;
}

static enum status print_result(const struct args *a, struct error *err)
{
    if (a->common.json) return cli_print_json(json_pack("{ss}", "page", a->out), 0, err);
    if (!output_is_stdout(a->out)) printf("page  %s\n", a->out);
    return ST_OK;
}

int cmd_report(int argc, char **argv)
{
    struct args a = {0};
    struct error err = {0};
    char own[4096];
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.common, &err);
    if (st == ST_OK && !a.out) {
        int n = snprintf(own, sizeof own, "%s/" RUN_REPORT, a.runs[0]);
        a.out = own;
        if (n < 0 || (size_t)n >= sizeof own)
            st = error_set(&err, ST_USAGE, "the name of the run directory is too long");
    }
    json_t *by = NULL;
    int code = 0;
    if (st == ST_OK) st = measure(&a, &by, &code, &err);
    if (st == ST_OK && !code) st = run_page_write(a.runs, a.n_runs, by, "mtps " MTPS_VERSION, a.out, &err);
    if (st == ST_OK && !code) st = print_result(&a, &err);
    json_decref(by);
    return code ? code : cli_finish(st, &err);
}
