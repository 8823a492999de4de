/* mtps passes: lists the passes of a job that follows a log, accepts one, or rolls back. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/passes/pass_list.h"
#include "cli/passes/pass_request.h"
#include "common/base/log.h"
#include "common/store/journal.h"

struct args {
    struct common_args common;
    const char *verb;
    struct pass_request request;
    uint64_t pass, last; /* a pass's number, and --last; 0: not given */
    bool findings;
};

static const struct cli_option options[] = {
    {"findings", AS_FLAG(findings), .help = "list: leave out the passes that were learnt as usual"},
    {"last", 0, "PASS", AS_WHOLE(last, 1, INT64_MAX),
     .help = "rollback: the last pass to drop; later ones are learnt again (default: the newest)"},
    {"queue", AS_FLAG(request.queues),
     .help = "only leave the request for the job, for example if the model does not fit "
             "on this host"},
    {"timeout", 0, "TIME", AS_SECONDS(request.timeout_s),
     .help = "how long to wait for a running job (default: 10min)"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS({AS_TEXT(verb)}, {AS_TEXT(request.run_dir)}, {"PASS", AS_WHOLE(pass, 1, INT64_MAX)}),
    .common = WITH_JSON,
    .usage = "list RUN\naccept RUN PASS\nrollback RUN PASS",
    .about = "List, accept or roll back the passes of a job that follows a log. The job "
             "may be running or stopped.\v"
             "list, ls  show each pass with the guard's verdict and its version\n"
             "accept    train on a pass that was set aside or rolled back\n"
             "rollback  take the job and the served model back to before a pass\n\n"
             "Examples:\n"
             "  mtps passes list runs/my --findings\n"
             "  mtps passes accept runs/my 17\n"
             "  mtps passes rollback runs/my 17"};

static const char *const verbs[] = {"list", "accept", "rollback"};

static enum status check(const struct args *a, struct error *err)
{
    TRY(cli_subcommand("passes", a->verb, verbs, 3, err));
    bool lists = !strcmp(a->verb, "list");
    if (!a->request.run_dir || lists != !a->pass)
        return error_set(err, ST_USAGE, "expected: mtps passes %s RUN%s", a->verb, lists ? "" : " PASS");
    if (a->last && strcmp(a->verb, "rollback") != 0) return error_set(err, ST_USAGE, "--last applies only to rollback");
    if (a->last && a->last < a->pass)
        return error_set(err, ST_USAGE, "--last %" PRIu64 " is before pass %" PRIu64, a->last, a->pass);
    if (a->findings && !lists) return error_set(err, ST_USAGE, "--findings applies only to list");
    if (journal_exists(a->request.run_dir)) return ST_OK;
    error_set(err, ST_NOINPUT, "%s: has no journal", a->request.run_dir);
    return error_hint(err, ST_NOINPUT, "name the run directory of a job with --follow");
}

static struct request request_of(const struct args *a)
{
    bool accepts = !strcmp(a->verb, "accept");
    return (struct request){.kind = accepts ? REQUEST_ACCEPT : REQUEST_ROLLBACK, .pass = a->pass, .last = a->last};
}

/* What the job's journal says after its newest record of the user's request. */
struct outcome {
    const struct args *args;
    uint64_t last, version;
};

static enum status note_outcome(void *outcome, const struct journal_record *r, UNUSED struct error *err)
{
    struct outcome *o = outcome;
    bool accepts = request_of(o->args).kind == REQUEST_ACCEPT;
    if (accepts && r->kind == RECORD_ACCEPT && r->pass.number == o->args->pass) *o = (struct outcome){.args = o->args};
    if (!accepts && r->kind == RECORD_ROLLBACK && r->rollback.first == o->args->pass)
        *o = (struct outcome){.args = o->args, .last = r->rollback.last};
    if (r->kind == RECORD_VERSION) o->version = r->version.failed ? 0 : r->version.number;
    return ST_OK;
}

static enum status print_outcome(const struct args *a, struct error *err)
{
    struct outcome o = {.args = a};
    if (!a->request.queues) TRY(journal_read(a->request.run_dir, note_outcome, &o, err));
    if (a->common.json)
        return cli_print_json(json_pack("{s:I, s:o*, s:o*, s:b}", "pass", (json_int_t)a->pass, "last",
                                        o.last ? json_integer((json_int_t)o.last) : NULL, "version",
                                        o.version ? json_integer((json_int_t)o.version) : NULL, "queued",
                                        a->request.queues),
                              0, err);
    if (a->request.queues)
        printf("the request is queued until the job carries it out");
    else if (o.last > a->pass)
        printf("passes %" PRIu64 " to %" PRIu64 " are rolled back", a->pass, o.last);
    else
        printf("pass %" PRIu64 " is %s", a->pass, o.last ? "rolled back" : "learnt");
    if (o.version) printf("; version %" PRIu64 " is published", o.version);
    putchar('\n');
    return ST_OK;
}

static enum status run(struct args *a, struct error *err)
{
    if (!a->verb) return cli_subcommand("passes", NULL, verbs, 3, err);
    if (!strcmp(a->verb, "ls")) a->verb = "list"; /* as in mtps ckpt */
    TRY(check(a, err));
    if (!strcmp(a->verb, "list")) return pass_list_print(a->request.run_dir, a->findings, a->common.json, err);
    TRY(pass_request_send(&a->request, request_of(a), err));
    return print_outcome(a, err);
}

int cmd_passes(int argc, char **argv)
{
    struct args a = {.request.timeout_s = 600};
    struct error err = {0};
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.common, &err);
    a.request.verbose = a.common.verbosity > 0;
    if (st == ST_OK) st = run(&a, &err);
    return cli_finish(st, &err);
}
