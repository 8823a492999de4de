/* mtps data cache: shows and trims the cache of prepared data. */
#include <inttypes.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/data/cmd_data.h"
#include "common/base/clock.h"
#include "common/base/mem.h"
#include "common/base/text/duration.h"
#include "common/base/text/number.h"
#include "common/base/text/raw_text.h"
#include "data/prepared/cache/catalog.h"

#define DEFAULT_FOLDER ".cache/mtps"

struct args {
    struct common_args common;
    const char *verb, *folder;
    struct catalog_trim trim;
};

static enum status read_age(struct cli_parser *p, char *value)
{
    struct args *a = p->args;
    if (number_seconds(value, &a->trim.older_than_s) && a->trim.older_than_s > 0) return ST_OK;
    return cli_refuse(p, "--older-than: '%s' is not a duration, such as 30d or 12h", value);
}

static enum status read_size(struct cli_parser *p, char *value)
{
    struct args *a = p->args;
    if (number_bytes(value, &a->trim.max_bytes) && a->trim.max_bytes) return ST_OK;
    return cli_refuse(p, "--max-size: '%s' is not a size above 0, such as 50G", value);
}

static const struct cli_option options[] = {
    {"dir", 0, "DIR", AS_TEXT(folder),
     .help = "the cache (default: data.cache of the configuration, or " DEFAULT_FOLDER ")"},
    {"older-than", 0, "TIME", AS_CUSTOM(read_age),
     .help = "clean: delete what has not been used for this long, such as 30d"},
    {"max-size", 0, "SIZE", AS_CUSTOM(read_size),
     .help = "clean: delete the least recently used data sets until the cache is this small"},
    {"dry-run", AS_FLAG(trim.dry_run), .help = "clean: only say what would be deleted"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS({AS_TEXT(verb)}, {CONFIG_WORD}),
    .common = WITH_CONFIG,
    .usage = "ls|clean [-c FILE]",
    .about = "Show or trim the cache of prepared data.\v"
             "ls     list the data sets in the cache, the most recently used first\n"
             "clean  delete prepared data; without a limit, all of it. Data that a "
             "running job uses is kept.\n\n"
             "Examples:\n"
             "  mtps data cache ls\n"
             "  mtps data cache clean -c my.yaml --older-than 30d"};

static double megabytes(uint64_t bytes)
{
    return (double)bytes / 1e6;
}

/* Makes a file's name safe to print, since it may have any bytes. */
static const char *printable(const char *name, char out[PATH_MAX])
{
    raw_text_print(raw_text_of(name), PATH_MAX / 8, out, PATH_MAX);
    return out;
}

static enum status list_json(const struct catalog *c, struct error *err)
{
    char name[PATH_MAX];
    json_t *sets = json_array();
    for (const struct catalog_set *s = c->sets; s < c->sets + c->n_sets; s++)
        json_array_append_new(sets,
                              json_pack("{s:s, s:s, s:I, s:I, s:I, s:I, s:I, s:b}", "name", s->name, "first_file",
                                        printable(s->first_file, name), "files", (json_int_t)s->n_files, "raw_bytes",
                                        (json_int_t)s->raw_bytes, "rows", (json_int_t)s->rows, "bytes",
                                        (json_int_t)s->bytes, "last_used", (json_int_t)s->used, "in_use", s->in_use));
    return cli_print_json(json_pack("{s:I, s:I, s:o}", "bytes", (json_int_t)c->bytes, "other_bytes",
                                    (json_int_t)c->other_bytes, "data_sets", sets),
                          0, err);
}

static void list_text(const char *folder, const struct catalog *c)
{
    if (c->n_sets) printf("%10s %14s %6s  %-14s %s\n", "MB", "rows", "files", "last used", "first file");
    for (const struct catalog_set *s = c->sets; s < c->sets + c->n_sets; s++) {
        char age[DURATION_SIZE], used[2 * DURATION_SIZE] = "in use", name[PATH_MAX];
        if (!s->in_use)
            snprintf(used, sizeof used, "%s ago", duration_text(clock_unix_seconds() - (double)s->used, age));
        printf("%10.1f %14" PRIu64 " %6" PRIu64 "  %-14s %s\n", megabytes(s->bytes), s->rows, s->n_files, used,
               printable(s->first_file, name));
    }
    printf("%s: %.1f MB in all, of which %.1f MB belong to no data set%s\n", folder, megabytes(c->bytes),
           megabytes(c->other_bytes), c->n_sets > 1 ? "; data sets may share their files" : "");
}

static enum status run_ls(const struct args *a, struct error *err)
{
    struct catalog c;
    if (a->trim.older_than_s > 0 || a->trim.max_bytes || a->trim.dry_run)
        return error_set(err, ST_USAGE,
                         "mtps data cache ls: --older-than, --max-size and --dry-run are "
                         "options of 'clean'");
    enum status st = catalog_read(a->folder, &c, err);
    if (st == ST_OK && a->common.json)
        st = list_json(&c, err);
    else if (st == ST_OK)
        list_text(a->folder, &c);
    catalog_close(&c);
    return st;
}

static enum status run_clean(struct args *a, struct error *err)
{
    const struct catalog_trim *t = &a->trim;
    TRY(catalog_trim(a->folder, &a->trim, err));
    if (a->common.json)
        return cli_print_json(json_pack("{s:I, s:I, s:I, s:I}", "deleted", (json_int_t)t->n_deleted, "in_use",
                                        (json_int_t)t->n_in_use, "freed_bytes", (json_int_t)t->freed_bytes, "bytes",
                                        (json_int_t)t->left_bytes),
                              0, err);
    printf("%s: %s %zu data set%s and %.1f MB, which leaves %.1f MB\n", a->folder,
           t->dry_run ? "would delete" : "deleted", t->n_deleted, t->n_deleted == 1 ? "" : "s",
           megabytes(t->freed_bytes), megabytes(t->left_bytes));
    if (t->n_in_use) printf("kept %zu that running jobs use\n", t->n_in_use);
    return ST_OK;
}

int cmd_data_cache(int argc, char **argv)
{
    static const char *const verbs[] = {"ls", "clean"};
    struct args a = {0};
    struct settings *settings = NULL;
    struct error err = {0};
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.common, &err);
    if (st == ST_OK) st = cli_subcommand("data cache", a.verb, verbs, 2, &err);
    if (st == ST_OK && (a.common.config || a.common.n_sets)) st = cli_settings(&a.common, &settings, &err);
    if (!a.folder) a.folder = settings ? settings->data.cache : DEFAULT_FOLDER;
    if (st == ST_OK) st = strcmp(a.verb, "ls") ? run_clean(&a, &err) : run_ls(&a, &err);
    int code = cli_finish(st, &err);
    settings_destroy(settings);
    mem_free(a.common.sets);
    return code;
}
