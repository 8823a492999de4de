#include "cli/compare/compare_command.h"

#include <string.h>

#include "common/base/os/file.h"
#include "common/config/shape.h"
#include "model/assemble/describe.h"

/* Adds the --set assignments of one run, with those of its cell from index `first` on. The configuration may be that
 * of a job in production. So a run publishes only if the command line says so, and has no mirror, which it would
 * take over from that job and from the other runs. */
static void put_sets(const struct compare *c, const struct compare_run *r, size_t first, size_t threads,
                     struct key_changes *sets)
{
    const struct compare_cell *cell = &c->cells[r->cell];
    key_changes_put(sets, "follow.publish", "null");
    key_changes_add(sets, cell->sets + first, cell->n_sets - first);
    key_changes_put(sets, "checkpoint.mirror", "null");
    key_changes_put(sets, "seed", arena_printf(c->arena, "%llu", (unsigned long long)r->seed));
    key_changes_put_text(sets, "run_dir", r->dir);
    if (!cell->threads) key_changes_put(sets, "cluster.threads", arena_printf(c->arena, "%zu", threads));
}

static enum status write_config(struct compare *c, const struct compare_run *r, const char *path, size_t threads,
                                struct error *err)
{
    struct key_changes sets = {.arena = c->arena};
    struct settings *s;
    char *text = NULL;
    put_sets(c, r, 0, threads, &sets);
    if (sets.failed || !path) return mem_error(err, "run", sets.n);
    TRY(settings_load_to_measure(c->cells[r->cell].file, sets.v, sets.n, &s, err));
    enum status st = compare_inherit(c, s, err);
    if (st == ST_OK) st = assemble_check(s, err);
    /* Writes the batch settings into the file as explicit values, so that no run chooses others by itself. */
    if (st == ST_OK) st = shape_set(s, shape_of(s), err);
    if (st == ST_OK) st = settings_print(s, false, &text, err);
    if (st == ST_OK) st = file_mkdirs(r->dir, err);
    if (st == ST_OK) st = file_write_atomic(path, text, strlen(text), err);
    mem_free(text);
    settings_destroy(s);
    return st;
}

static void add_options(struct key_changes *words, const char *name, const char *const *values, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (values[i]) compare_command_add(words, arena_printf(words->arena, "--%s=%s", name, values[i]));
}

static void add_start(const struct compare *c, const struct compare_run *r, size_t threads, struct key_changes *words)
{
    const struct compare_cell *cell = &c->cells[r->cell];
    const struct next_run *start = cell->start;
    struct key_changes sets = {.arena = c->arena};
    put_sets(c, r, cell->n_derived, threads, &sets);
    words->failed |= sets.failed;
    add_options(words, "config", &cell->typed_file, 1);
    add_options(words, "from", &start->source, 1);
    add_options(words, "load", &start->load, 1);
    add_options(words, "add-task", start->tasks, start->n_tasks);
    add_options(words, "data", start->files, start->n_files);
    add_options(words, "set", sets.v, sets.n);
    compare_command_add(words, "--curve");
}

enum status compare_command_train(struct compare *c, const struct compare_run *r, size_t threads,
                                  struct key_changes *words, struct error *err)
{
    const struct compare_args *args = c->args;
    const char *path = compare_run_file(c, r, "cell.yaml");
    TRY(write_config(c, r, path, threads, err));
    if (c->cells[r->cell].start)
        add_start(c, r, threads, words);
    else
        key_changes_add(words, (const char *const[]){"-c", path}, 2);
    if (args->workers) compare_command_add(words, arena_printf(c->arena, "--workers=%zu", args->workers));
    if (args->servers) compare_command_add(words, arena_printf(c->arena, "--servers=%zu", args->servers));
    if (r->until) compare_command_add(words, arena_printf(c->arena, "--until=%llu", (unsigned long long)r->until));
    return ST_OK;
}
