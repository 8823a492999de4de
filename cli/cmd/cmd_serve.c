/* mtps serve: bundles behind HTTP until a signal says stop. */
#include <jansson.h>
#include <limits.h>
#include <pthread.h>
#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "build_id.h"
#include "cli/cli.h"
#include "cli/predict/from_bundle.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/address.h"
#include "common/base/os/file.h"
#include "common/base/os/privacy.h"
#include "common/base/text/shell_quote.h"
#include "common/store/ckpt/ckpt.h"
#include "serve/http/access/sites.h"
#include "serve/http/access/tokens.h"
#include "serve/http/server.h"

enum { MAX_PLACES = 256, MAX_NUMBERS = 40 };

struct args {
    struct common_args common;
    struct model_server_spec spec;
    const char *given[MAX_PLACES]; /* [NAME=]PATH */
    struct server_place places[MAX_PLACES];
    const char *cache;
    bool skip_big_checks, mmap;
};

/* Whether the folder has versions, or belongs to a job that publishes there. */
static bool gets_versions(const char *run_dir)
{
    char config[PATH_MAX];
    struct settings *s;
    struct error ignored;
    if (from_bundle_exists(run_dir)) return true;
    snprintf(config, sizeof config, "%s/config.yaml", run_dir);
    if (settings_load(config, NULL, 0, &s, &ignored) != ST_OK) return false;
    bool publishes = s->follow.publish && file_is_same(s->follow.publish, run_dir);
    settings_destroy(s);
    return publishes;
}

/* The server would wait for ever for a version to appear among checkpoints. */
static enum status refuse_run(const char *path, struct error *err)
{
    char checkpoints[PATH_MAX], itself[PATH_MAX];
    snprintf(checkpoints, sizeof checkpoints, "%s/checkpoints", path);
    snprintf(itself, sizeof itself, "%s/../checkpoints", path);
    bool is_run = file_is_dir(checkpoints) || file_is_same(path, itself) || ckpt_is(path);
    if (!is_run || gets_versions(path)) return ST_OK;
    error_set(err, ST_NOINPUT, "%s: this is a run or a checkpoint, but the server needs a bundle", path);
    return error_hint(err, ST_NOINPUT, "export it first: mtps export %s -o DIR, and then mtps serve DIR",
                      shell_word(path).text);
}

/* [NAME=]PATH; a path with '=' in its first part needs "./" in front. */
static enum status split_place(char *given, struct server_place *out, struct error *err)
{
    size_t first = strcspn(given, "/");
    char *equals = memchr(given, '=', first), *path = equals ? equals + 1 : given;
    if (!*path) {
        error_set(err, ST_USAGE, "--bundle '%s': no path is given", given);
        return error_hint(err, ST_USAGE, "name a bundle or a folder of versions: [NAME=]PATH");
    }
    TRY(address_check(path, err));
    if (equals == given) {
        error_set(err, ST_USAGE, "--bundle '%s': the model name before '=' is empty", given);
        return error_hint(err, ST_USAGE, "use NAME=PATH, or only PATH to take the name stored in "
                                         "the bundle");
    }
    if (equals && memchr(path, '=', first - (size_t)(path - given))) {
        error_set(err, ST_USAGE, "--bundle '%s': more than one '='", given);
        return error_hint(err, ST_USAGE, "put './' before a path that contains '=': %.*s./%s",
                                         (int)(path - given), given, path);
    }
    if (equals) *equals = 0;
    *out = (struct server_place){.name = equals ? given : NULL, .path = path};
    return address_is(path) ? ST_OK : refuse_run(path, err);
}

static enum status read_token_file(struct cli_parser *p, char *value)
{
    struct args *a = p->args;
    if (a->spec.secrets.tokens) return cli_refuse(p, "--token-file: given twice; put all tokens into one file");
    a->spec.secrets.tokens = value;
    return ST_OK;
}

static const struct cli_option plain_options[] = {
    {"bundle", 'b', "[NAME=]PATH", AS_LIST(given, spec.n_places, "bundles"), .address = true,
     .missing = "--bundle is missing: name a bundle or a folder of versions",
     .help = "bundle, or folder of versions, to serve, as a path or an address such as s3://bucket/models/my; "
             "may be repeated; a PATH argument works without '--bundle' (default NAME: the name in the configuration of the newest version at the start)"},
    {"cache", 0, "DIR", AS_TEXT(cache),
     .help = "folder for the versions that are fetched from addresses; with it, the server can restart while "
             "the store is down (default: mtps/bundles in $XDG_CACHE_HOME or ~/.cache)"},
    {"listen", 0, "ADDRESS", AS_TEXT(spec.address),
     .help = "IP address to listen on (default: 127.0.0.1, reachable only from this machine); any address "
             "beyond loopback needs --token-file or --no-token"},
    {"token-file", 0, "FILE", AS_CUSTOM(read_token_file),
     .help = "require 'Authorization: Bearer TOKEN' with one of the tokens in this file, one on each line; "
             "the file may change while the server runs (default: no token is needed)"},
    {"no-token", AS_FLAG(spec.is_open),
     .help = "answer anyone who can reach the port, and pages of any site, for example behind a proxy that "
             "checks the clients"},
    {"tls-cert", 0, "FILE", AS_TEXT(spec.secrets.certificate), .needs = "tls-key",
     .help = "serve HTTPS with this PEM certificate chain, which may be renewed while the server runs "
             "(default: plain HTTP)"},
    {"tls-key", 0, "FILE", AS_TEXT(spec.secrets.key), .needs = "tls-cert",
     .help = "the certificate's private key, as PEM without a passphrase"},
    {"log-lists", 0, "PLACE", AS_TEXT(spec.log_lists), .address = true,
     .help = "write each recommended or ranked list as rows of JSON Lines into PLACE/MODEL, from which a job "
             "can learn; PLACE is a folder or an address (default: no log)"},
    {"skip-big-checks", AS_FLAG(skip_big_checks),
     .help = "skip the checksums of bundle sections over 16 MiB, so that large bundles open faster"},
    {"mmap", AS_FLAG(mmap), .help = CLI_MMAP_HELP},
    {"precision", 0, "f32|bf16", AS_CHOICE(spec.open_flags), .codes = cli_precisions,
     .help = CLI_PRECISION_HELP},
    {"plain-output", AS_FLAG(spec.plain),
     .help = "for a model with one output, ':predict' returns bare scores without the output's name, as "
             "TensorFlow Serving does"},
};
enum { N_PLAIN = sizeof plain_options / sizeof *plain_options };
static struct cli_option options[N_PLAIN + MAX_NUMBERS + 1];

/* Options with numbers come from the server's table. */
static void fill_options(void)
{
    static char help[MAX_NUMBERS][160];
    assert(n_server_options <= MAX_NUMBERS);
    memcpy(options, plain_options, sizeof plain_options);
    for (size_t i = 0; i < n_server_options; i++) {
        const struct server_option *o = &server_options[i];
        snprintf(help[i], sizeof help[i], "%s (default: %llu)", o->help, (unsigned long long)o->usual);
        options[N_PLAIN + i] = (struct cli_option){o->name, 0, o->unit, help[i], .type = CLI_WHOLE,
                                                   .at = offsetof(struct args, spec.numbers) + o->place,
                                                   .least = o->least, .most = o->most};
    }
}

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS({AS_LIST(given, spec.n_places, "bundles"), .address = true}),
    .common = WITH_JSON,
    .usage = "[NAME=]PATH...",
    .about = "Serve scores over HTTP with the Open Inference Protocol (KServe V2) and TensorFlow Serving's "
             "':predict' API. A web page is at / and metrics are at /metrics. New model versions are loaded "
             "when they appear, or on SIGHUP. SIGTERM stops the server after it has answered all pending "
             "requests.\v"
             "Example:\n"
             "  mtps serve models/my"};

static enum status check_secret_path(const char *option, const char *path, struct error *err)
{
    if (!path) return ST_OK;
    if (strlen(path) >= TOKENS_SHORTEST && access(path, F_OK) != 0) {
        error_set(err, ST_NOINPUT, "%s: cannot open the file: %s", option, strerror(errno));
        return error_hint(err, ST_NOINPUT, "give the path of a file; the value is not shown, as it may be a secret");
    }
    if (*path) return ST_OK;
    /* An unset variable in a script must not turn a protection off. */
    error_set(err, ST_USAGE, "%s: the path is empty", option);
    return error_hint(err, ST_USAGE, "name a file, or leave the option out");
}

static enum status check_access(const struct model_server_spec *spec, struct error *err)
{
    if (spec->secrets.tokens && spec->is_open) {
        error_set(err, ST_USAGE, "--token-file and --no-token contradict each other");
        return error_hint(err, ST_USAGE, "leave one of them out");
    }
    if (spec->secrets.tokens || spec->is_open || !sites_is_exposed(spec->address)) return ST_OK;
    error_set(err, ST_USAGE, "--listen %s: without a token, other machines could read any user's scores and history",
              spec->address);
    return error_hint(err, ST_USAGE, "add --token-file FILE, or --no-token if a proxy or the network keeps strangers out");
}

static enum status parse_all(int argc, char **argv, struct args *a, struct error *err)
{
    fill_options();
    TRY(cli_parse(&command_line, argc, argv, a, &a->common, err));
    TRY(check_secret_path("--token-file", a->spec.secrets.tokens, err));
    TRY(check_secret_path("--tls-cert", a->spec.secrets.certificate, err));
    TRY(check_secret_path("--tls-key", a->spec.secrets.key, err));
    TRY(check_access(&a->spec, err));
    if (a->skip_big_checks) a->spec.open_flags |= MTPS_SKIP_BIG_CHECKS;
    if (a->mmap) a->spec.open_flags |= MTPS_MMAP;
    for (size_t i = 0; i < a->spec.n_places; i++) {
        TRY(split_place((char *)a->given[i], &a->places[i], err));
        privacy_note_model(a->places[i].path);
    }
    privacy_guard_folder(a->spec.log_lists);
    return ST_OK;
}

static void say(void *unused, bool failed, const char *text)
{
    (void)unused;
    log_line(failed ? LOG_WARN : LOG_INFO, "serve", "%s", text);
}

/* This may take long, so it comes before signals are held. */
static enum status fetch_addresses(struct args *a, struct error *err)
{
    signal(SIGHUP, SIG_IGN);
    for (struct server_place *p = a->places; p < a->places + a->spec.n_places; p++) {
        if (!address_is(p->path)) continue;
        const struct bucket_watch_spec spec = {.address = p->path, .cache = a->cache, .say = say,
                                               .n_versions = a->spec.numbers.versions,
                                               .poll_s = a->spec.numbers.poll};
        TRY(bucket_watch_open(&spec, &p->bucket, err));
        p->path = bucket_watch_folder(p->bucket);
    }
    return ST_OK;
}

static enum status print_address(const struct args *a, const struct model_server *s, struct error *err)
{
    const struct http *h = server_http(s);
    struct models *m = server_models(s);
    json_t *models = json_object();
    for (size_t i = 0; i < m->n_items; i++) {
        struct served *v = models_hold(&m->items[i], 0);
        const char *name = m->items[i].name;
        if (name) json_object_set_new(models, name, v ? json_integer((json_int_t)v->version) : json_null());
        served_release(v);
    }
    if (a->common.json) {
        json_t *doc = json_pack("{s:s, s:i, s:o}", "url", http_url(h), "port", (int)http_port(h), "models", models);
        cli_print_json(doc, 0, NULL);
    } else {
        char *text = json_dumps(models, JSON_COMPACT);
        printf("%s serves %s\n", http_url(h), text ? text : "");
        free(text);
        json_decref(models);
    }
    return cli_flush(ST_OK, err);
}

static pthread_t main_thread;

static void pass_to_main_thread(int sig)
{
    pthread_kill(main_thread, sig);
}

/* Signals stay pending until serve() waits for them. Threads that a library started before main() do not
 * inherit the mask, so a handler passes on what they receive. */
static void hold_signals(sigset_t *signals)
{
    static const int held[] = {SIGTERM, SIGINT, SIGHUP};
    struct sigaction pass = {.sa_handler = pass_to_main_thread, .sa_flags = SA_RESTART};
    main_thread = pthread_self();
    sigemptyset(signals);
    for (size_t i = 0; i < sizeof held / sizeof *held; i++) sigaddset(signals, held[i]);
    pthread_sigmask(SIG_BLOCK, signals, NULL);
    for (size_t i = 0; i < sizeof held / sizeof *held; i++) sigaction(held[i], &pass, NULL);
}

/* Until a signal says stop; one more ends the process the usual way. */
static void serve(struct model_server *s, const sigset_t *signals)
{
    for (int sig = 0; sig != SIGTERM && sig != SIGINT;) {
        if (sigwait(signals, &sig) != 0) return;
        if (sig == SIGHUP) server_look(s);
    }
    sigset_t stop = *signals;
    sigdelset(&stop, SIGHUP);
    signal(SIGTERM, SIG_DFL);
    signal(SIGINT, SIG_DFL);
    pthread_sigmask(SIG_UNBLOCK, &stop, NULL);
    log_line(LOG_INFO, "serve", "stop requested");
}

int cmd_serve(int argc, char **argv)
{
    static struct args a = {.spec = {.address = "127.0.0.1", .version = MTPS_VERSION, .say = say}};
    struct model_server *server = NULL;
    struct error err;
    sigset_t signals;
    a.spec.places = a.places;
    server_defaults(&a.spec.numbers);
    enum status st = parse_all(argc, argv, &a, &err);
    if (st != ST_OK) return cli_finish(st, &err);
    if (a.spec.open_flags & MTPS_BF16) cli_say_bf16();
    st = fetch_addresses(&a, &err);
    hold_signals(&signals);
    if (st == ST_OK) st = server_start(&a.spec, &server, &err);
    if (st == ST_OK) st = print_address(&a, server, &err);
    if (st == ST_OK) serve(server, &signals);
    server_stop(server);
    for (size_t i = 0; i < a.spec.n_places; i++) bucket_watch_close(a.places[i].bucket);
    return cli_finish(st, &err);
}
