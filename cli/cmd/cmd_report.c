/* mtps report: writes an HTML page about one or more runs. */
#include <stdio.h>
#include <string.h>

#include "build_id.h"
#include "cli/cli.h"
#include "cli/report/run_slices.h"
#include "cli/report/run_page.h"
#include "common/base/mem.h"
#include "common/store/output.h"

struct args {
    const char **runs;
    size_t n_runs;
    const char *out;
    const char **by; /* expressions */
    size_t n_by;
};

static error_t parse(int key, char *arg, struct argp_state *state)
{
    struct args *a = state->input;
    switch (key) {
    case ARGP_KEY_INIT:
        a->runs = mem_zeroed((size_t)state->argc, sizeof *a->runs);
        a->by = mem_zeroed((size_t)state->argc, sizeof *a->by);
        return a->runs && a->by ? 0 : ENOMEM;
    case 'b':
        a->by[a->n_by++] = arg;
        return 0;
    case 'o':
        a->out = arg;
        return 0;
    case ARGP_KEY_ARG:
        a->runs[a->n_runs++] = arg;
        return 0;
    case ARGP_KEY_END:
        if (!a->n_runs) argp_error(state, "no run directory is given");
        if (a->n_runs > 1 && !a->out)
            argp_error(state, "a report of several runs needs an output file: give -o "
                              "FILE");
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp_option options[] = {
    {"out", 'o', "FILE", 0,
     "HTML file to write (default: report.html in the run "
     "directory)",
     0},
    {"by", 'b', "EXPR", 0,
     "also evaluate on data.eval and show the metrics for each value of this column or "
     "expression; may be repeated",
     0},
    {0}};
static const struct argp argp = {
    options,
    parse,
    "RUN [RUN...]",
    "Write an HTML report of one run, or of several runs side by side: loss and metric "
    "curves, gates and experts, time breakdown, embedding tables, settings and "
    "warnings. The report is one self-contained file, built from the run directories "
    "without training.\v"
    "Example:\n"
    "  mtps report runs/my",
    NULL,
    NULL,
    NULL};

/* Makes an array with the sliced metrics of each run. run_slices() sets *code. */
static enum status measure(const struct args *a, json_t **out, int *code,
                           struct error *err)
{
    *out = json_array();
    for (size_t i = 0; i < a->n_runs && a->n_by && !*code; i++) {
        json_t *values;
        TRY(run_slices(a->runs[i], a->by, a->n_by, &values, code, err));
        if (values) json_array_append_new(*out, values);
    }
    return ST_OK;
}

int cmd_report(int argc, char **argv)
{
    struct args a = {0};
    struct error err = {0};
    char own[4096];
    enum status st = cli_parse(&argp, argc, argv, &a, NULL, &err);
    if (st == ST_OK && !a.out) {
        int n = snprintf(own, sizeof own, "%s/report.html", a.runs[0]);
        a.out = own;
        if (n < 0 || (size_t)n >= sizeof own)
            st = error_set(&err, ST_USAGE, "the name of the run directory is too long");
    }
    json_t *by = NULL;
    int code = 0;
    if (st == ST_OK) st = measure(&a, &by, &code, &err);
    if (st == ST_OK && !code)
        st = run_page_write(a.runs, a.n_runs, by, "mtps " MTPS_VERSION, a.out, &err);
    if (st == ST_OK && !code && !output_is_stdout(a.out)) printf("page  %s\n", a.out);
    json_decref(by);
    mem_free(a.runs);
    mem_free(a.by);
    return code ? code : cli_finish(st, &err);
}
