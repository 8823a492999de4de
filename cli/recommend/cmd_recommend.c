/* mtps recommend: the best items for each user of a file. A run is exported to a temporary
 * bundle first, so its lists are those that a server would give. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "build_id.h"
#include "cli/config/idle_keys.h"
#include "cli/job/scoring.h"
#include "cli/predict/from_bundle.h"
#include "cli/predict/one_rank.h"
#include "cli/predict/output_options.h"
#include "cli/recommend/list_file.h"
#include "common/base/log.h"
#include "common/config/seen.h"
#include "common/store/output.h"
#include "serve/export/export.h"
#include "serve/infer/recommend/sides.h"

enum { MAX_NAMES = 4096, MAX_TOP_K = 1 << 20 };

struct args {
    struct scoring_args scoring;
    struct output_options output;
    const char *bundle, *input[MAX_NAMES], *keep[MAX_NAMES];
    size_t n_input, n_keep;
    struct mtps_limit limits[MTPS_MAX_LIMITS];
    struct mtps_exploration exploration;
    bool explores, keeps_seen, drops_seen, mmap;
    struct list_file_spec file;
};

#define INPUT_FILES AS_LIST(input, n_input, "input files")

/* Stores a word of the command line. The first is the model, unless an option has named it. */
static enum status read_word(struct cli_parser *p, char *value)
{
    struct args *a = p->args;
    if (a->scoring.ckpt || a->bundle) return cli_store(p, &(struct cli_option){INPUT_FILES}, value);
    a->scoring.ckpt = value;
    return ST_OK;
}

static enum status read_limit(struct cli_parser *p, char *value)
{
    struct args *a = p->args;
    char *number = strrchr(value, '=');
    size_t n_digits = number ? strspn(number + 1, "0123456789") : 0;
    if (!n_digits || number[1 + n_digits] || !strtoull(number + 1, NULL, 10))
        return cli_refuse(p,
                          "--max-per: expected a column and a number from 1 on, as in "
                          "author=2, but got '%s'",
                          value);
    if (a->file.query.n_limits == MTPS_MAX_LIMITS)
        return cli_refuse(p, "--max-per can be given at most %d times", MTPS_MAX_LIMITS);
    *number++ = 0;
    a->limits[a->file.query.n_limits++] = (struct mtps_limit){value, strtoull(number, NULL, 10)};
    return ST_OK;
}

static enum status read_number(struct cli_parser *p, const char *option, const char *value, double *out)
{
    char *end;
    *out = strtod(value, &end);
    if (*value && !*end && isfinite(*out) && *out >= 0) return ST_OK;
    return cli_refuse(p, "%s: expected a number from 0 on, but got '%s'", option, value);
}

static enum status read_temperature(struct cli_parser *p, char *value)
{
    struct args *a = p->args;
    return read_number(p, "--temperature", value, &a->exploration.temperature);
}

static enum status read_new_share(struct cli_parser *p, char *value)
{
    struct args *a = p->args;
    TRY(read_number(p, "--new-share", value, &a->exploration.new_share));
    if (a->exploration.new_share <= 1) return ST_OK;
    return cli_refuse(p, "--new-share: expected at most 1, but got '%s'", value);
}

static enum status check_options(struct cli_parser *p)
{
    struct args *a = p->args;
    if (!a->scoring.ckpt == !a->bundle)
        return cli_refuse(p, "name one model: a run directory, a checkpoint or a bundle");
    if (!a->n_input) return cli_refuse(p, "-i is missing: name the file of users");
    TRY(output_options_check(p, &a->output));
    a->file.form = a->output.form;
    return ST_OK;
}

static const struct cli_option options[] = {
    {"ckpt", 'k', "PATH", AS_TEXT(scoring.ckpt),
     .help = "checkpoint, or run directory (its best checkpoint, otherwise its newest); a "
             "PATH argument works without '--ckpt', and can also be a bundle"},
    {"bundle", 'u', "DIR", AS_TEXT(bundle), .address = true, .help = "bundle from 'mtps export'"},
    {"data", 'i', "FILE...", INPUT_FILES,
     .help = "files with a row for each user and any columns of the context, or - for "
             "standard input"},
    {"top-k", 0, "N", AS_WHOLE(file.query.top_k, 1, MAX_TOP_K), .help = "number of items for each user (default: 20)"},
    {"by", 0, "SCORE", AS_TEXT(file.query.by),
     .help = "task or named score to rank by (default: the first named score, otherwise "
             "the first retrieval task)"},
    {"candidates", 0, "N", AS_WHOLE(file.query.n_candidates, 1, MAX_TOP_K),
     .help = "number of items that the model retrieves for ranking (default: up to 200, and at least --top-k)"},
    {"filter", 0, "EXPR", AS_TEXT(file.query.filter),
     .help = "recommend only items for whose columns this expression is true"},
    {"max-per", 0, "COL=N", AS_CUSTOM(read_limit),
     .help = "allow at most N items of a list to have the same value in this column "
             "(repeatable)"},
    {"keep-seen", AS_FLAG(keeps_seen), .help = "also recommend items that the user has seen"},
    {"drop-seen", AS_FLAG(drops_seen), .help = "recommend only new items, even if the model allows repeats"},
    {"similar", AS_FLAG(file.is_similar),
     .help = "list related items: each row has an item, and may have a user to rank for"},
    {"explore", AS_FLAG(explores), .help = "sample each list from the scores, and add the column 'probability'"},
    {"explore-seed", 0, "N", AS_WHOLE(exploration.seed, 0, INT64_MAX), .needs = "explore",
     .help = "the same seed and input give the same lists (default: 0)"},
    {"temperature", 0, "T", AS_CUSTOM(read_temperature), .needs = "explore",
     .help = "how far lists stray from the best items, in standard deviations of the "
             "candidates' scores (default: 0.25)"},
    {"new-share", 0, "S", AS_CUSTOM(read_new_share), .needs = "explore",
     .help = "share of the places that are reserved for new items (default: 0.05)"},
    {"new-if", 0, "EXPR", AS_TEXT(exploration.new_if), .needs = "explore",
     .help = "the items for which this expression is true are new (default: those with fewer "
             "than 10 positive training rows)"},
    {"keep", 'e', "COL,...", AS_NAMES(keep, n_keep, "columns for --keep"),
     .help = "input columns that begin each line (default: that of data.user, or with "
             "--similar the item's)"},
    OUTPUT_OPTIONS(output),
    {"mmap", AS_FLAG(mmap), .help = CLI_MMAP_HELP},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS({CONFIG_WORD}, {AS_CUSTOM(read_word)}),
    .common = WITH_CONFIG,
    .check = check_options,
    .usage = "PATH -i FILE...",
    .about = "Recommend items for each user of a file, with a model that has a retrieval "
             "task. The output has a line for each user and item, best first, with the "
             "item's rank and scores. With a run, the users' histories leave out the "
             "rows of data.eval, so that those can test the lists.\v"
             "Examples:\n"
             "  mtps recommend runs/my -i users.csv --top-k 20 -o lists.csv\n"
             "  mtps recommend runs/my -i items.csv --similar -o related.csv"};

/* ---- the model ---- */

static enum status check_retrieves(const struct settings *s, const char *path, struct error *err)
{
    if (s->retrieve) return ST_OK;
    error_set(err, ST_USAGE, "%s: the model has no retrieval task", path);
    return error_hint(err, ST_USAGE, "add a task with `retrieve`, or score given rows with 'mtps predict'");
}

static enum status open_bundle(struct args *a, struct settings **settings, struct error *err)
{
    TRY(from_bundle_open(a->bundle, a->mmap ? MTPS_MMAP : 0, &a->scoring.common, &a->file.model, settings, err));
    TRY(check_retrieves(*settings, a->bundle, err));
    const struct mtps_model *m = a->file.model;
    bool allows_seen = a->keeps_seen || m->settings->retrieve->keep_seen;
    bool needs_seen = !allows_seen && !a->drops_seen && !a->file.is_similar;
    if (needs_seen && m->settings->retrieve->seen.text && !m->history.n_counters)
        log_line(LOG_WARN, "recommend",
                 "the bundle lacks the users' histories, so it does not know which items "
                 "they have seen; export it with its counters");
    return ST_OK;
}

/* Opens a bundle or a checkpoint. *path (mem_free) is that of the checkpoint, or NULL for a bundle. */
static enum status open_model(struct args *a, char **path, struct settings **settings, struct error *err)
{
    if (a->bundle) return open_bundle(a, settings, err);
    enum status st = scoring_settings(&a->scoring, path, settings, err);
    if (st == ST_NOINPUT && !*path && from_bundle_exists(a->scoring.ckpt)) {
        a->bundle = a->scoring.ckpt;
        return open_bundle(a, settings, err);
    }
    TRY(st);
    TRY(check_retrieves(*settings, a->scoring.ckpt, err));
    const struct export_opening run = {*path, *settings, a->mmap, MTPS_BUILD_ID};
    return export_open_for_tests(&run, &a->file.model, err);
}

/* ---- the lists ---- */

/* Chooses the input columns that are copied to the output to identify each row, unless the command names some. That
 * is the item's id for similar items, and otherwise data.user, or without it the inputs of the user's tower. */
static enum status choose_kept(struct args *a, struct error *err)
{
    const struct mtps_model *m = a->file.model;
    if (a->n_keep) return ST_OK;
    if (a->file.is_similar) {
        a->keep[a->n_keep++] = m->catalogue.names[0];
        return ST_OK;
    }
    if (mtps_find_user_input(m) >= 0) {
        a->keep[a->n_keep++] = m->settings->data.user.text;
        return ST_OK;
    }
    bool *is_read = mem_zeroed(m->inputs.n_places, sizeof *is_read);
    if (!is_read) return mem_error(err, "columns", m->inputs.n_places);
    enum status st = sides_find_places(m, SIDE_USER, is_read, err);
    for (size_t i = 0; i < m->inputs.n && a->n_keep < MAX_NAMES; i++)
        if (is_read[i]) a->keep[a->n_keep++] = m->inputs.v[i].name;
    mem_free(is_read);
    return st;
}

static void print_result(const struct args *a, const struct list_counts *c)
{
    const char *rows = a->file.is_similar ? "given items" : "users";
    if (c->unknown_users)
        log_line(c->unknown_users == c->users ? LOG_WARN : LOG_INFO, "recommend",
                 "the model does not know %llu of the %llu %s, so they get the items "
                 "that are popular lately",
                 (unsigned long long)c->unknown_users, (unsigned long long)c->users, rows);
    if (c->short_lists)
        log_line(LOG_WARN, "recommend",
                 "%llu of the %llu lists have fewer than %zu items, because no other item is allowed",
                 (unsigned long long)c->short_lists, (unsigned long long)c->users, a->file.query.top_k);
    if (output_is_stdout(a->file.form.path)) return;
    if (a->scoring.common.json)
        cli_print_json(json_pack("{s:I, s:I, s:I}", "users", (json_int_t)c->users, "items", (json_int_t)c->items,
                                 "unknown_users", (json_int_t)c->unknown_users),
                       0, NULL);
    else
        printf("%llu items for %llu %s: %s\n", (unsigned long long)c->items, (unsigned long long)c->users, rows,
               a->file.form.path);
}

static void warn_of_partial_lists(const struct mtps_model *m)
{
    /* A model without any user history needs no warning, because --drop-seen is then refused with an error. */
    if (!m->catalogue.n_lists) return;
    if (!m->history.n_counters)
        log_line(LOG_WARN, "recommend",
                 "--drop-seen: the bundle lacks the users' histories, so it leaves out only the items "
                 "that the input lists; export it with its counters");
    else if (!seen_items(&m->settings->data))
        log_line(LOG_WARN, "recommend",
                 "--drop-seen: the model knows only the items in its list counters, so others may be repeated; "
                 "to leave out all, train without retrieve.seen, and allow repeats with retrieve.keep_seen");
}

static enum status write_lists(struct args *a, const struct settings *s, const char *ckpt, struct error *err)
{
    struct mtps_model *m = a->file.model;
    struct source_cfg users = scoring_files(s, a->input, a->n_input, "--data");
    struct list_counts counts;
    users.as_listed = true;
    scoring_keep_empty_rows(&users);
    TRY(idle_keys_warn_in_scoring(s, &a->scoring.common, "data.eval", a->input, a->n_input, err));
    TRY(loaded_catalogue_check(m, err));
    if (!ckpt) TRY(from_bundle_check_commands(m, s, &users, err));
    TRY(scoring_check_output(a->file.form.path, &a->scoring.common, s, &users, ckpt ? ckpt : m->bundle->path, err));
    TRY(choose_kept(a, err));
    a->file.settings = s;
    a->file.users = &users;
    a->file.n_keep = a->n_keep;
    a->file.query.keeps_seen = a->drops_seen ? MTPS_DROP_SEEN : a->keeps_seen;
    if (a->drops_seen) warn_of_partial_lists(m);
    a->file.explore = a->explores ? &a->exploration : NULL;
    enum status st = list_file_write(&a->file, &counts, err);
    a->file.users = NULL;
    if (st == ST_OK) print_result(a, &counts);
    return st;
}

int cmd_recommend(int argc, char **argv)
{
    static struct args a = {.scoring.servers = SIZE_MAX,
                            .file = {.keep = a.keep, .query = {.top_k = 20, .limits = a.limits}}};
    struct settings *settings = NULL;
    struct error err = {0};
    char *ckpt = NULL;
    a.exploration = mtps_default_exploration();
    const struct copies_of_command copies = one_rank_find_copies(argc, argv);
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.scoring.common, &err);
    if (st == ST_OK && a.keeps_seen && a.drops_seen)
        st = error_set(&err, ST_USAGE, "--keep-seen and --drop-seen are opposites; give only one of them");
    if (st == ST_OK && one_rank_works(copies, a.input, a.n_input, a.file.form.path)) {
        st = open_model(&a, &ckpt, &settings, &err);
        if (st == ST_OK) st = write_lists(&a, settings, ckpt, &err);
    }
    mtps_close(a.file.model);
    settings_destroy(settings);
    mem_free(ckpt);
    free(a.scoring.common.sets);
    return cli_finish(st, &err);
}
