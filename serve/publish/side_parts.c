/* Publishes side tables as parts. A part is named after its contents, so a table whose files were only touched, or
 * that a restarted job reads again, keeps its file. */
#include "serve/publish/side_parts.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/smaller.h"
#include "data/prepared/fit/lists.h"
#include "data/prepared/follow/joins/side_trial.h"
#include "data/raw/raw.h"
#include "serve/infer/loaded_sides.h"
#include "serve/infer/recommend/catalogue_rows.h"
#include "serve/publish/compactor.h"
#include "serve/export/side_layers.h"

enum { MODEL_PARTS = 3 }; /* the most shared files that the dense parameters and the catalogue take */

enum status side_parts_open(struct side_parts *p, struct export *model, const struct version_folder *folder,
                            struct error *err)
{
    const size_t n_joins = model->settings->data.n_joins;
    *p = (struct side_parts){.model = model, .folder = folder};
    p->stacks = mem_zeroed(STACK_OF_JOINS + n_joins, sizeof *p->stacks);
    p->files = mem_zeroed(n_joins, sizeof *p->files);
    if (!p->stacks || !p->files) return mem_error(err, "side tables", sizeof *p->stacks);
    p->n_stacks = STACK_OF_JOINS + n_joins;
    return ST_OK;
}

void side_parts_close(struct side_parts *p)
{
    for (size_t j = 0; STACK_OF_JOINS + j < p->n_stacks; j++) key_set_close(&p->files[j]);
    mem_free(p->stacks);
    mem_free(p->files);
    *p = (struct side_parts){0};
}

void side_parts_adopt(struct side_parts *p, const struct mtps_model *served)
{
    for (size_t j = 0; STACK_OF_JOINS + j < p->n_stacks; j++) {
        char section[64];
        snprintf(section, sizeof section, "join/%zu/hashes", j);
        if (!p->files[j].n && export_has_join(p->model, j))
            part_stack_adopt(&p->stacks[STACK_OF_JOINS + j], served, section);
    }
    part_stack_adopt(&p->stacks[STACK_OF_CATALOGUE], served, CATALOGUE_COUNTS);
}

void side_parts_drop_layers(struct side_parts *p)
{
    for (size_t i = 0; i < p->n_stacks; i++)
        if (i < STACK_OF_JOINS || p->stacks[i].n > 1) p->stacks[i].n = 0;
}

void side_parts_drop_tables(struct side_parts *p)
{
    for (size_t i = STACK_OF_JOINS; i < p->n_stacks; i++) p->stacks[i].n = 0;
}

/* ---- one side table ---- */

struct side_job {
    struct export *model;
    const struct side_source *source;
    const struct version_folder *folder;
    size_t join;
    struct join_cfg cfg; /* the join's settings, with its statistics of lists */
    struct arena arena;
    struct part_stack *stack;
    struct key_set files;  /* hashes that identify the side table's current files, to compare with side_parts.files */
    struct list_cfg added; /* the side table's files that are new since the last version */
    /* The side table's published parts that have been read. */
    struct bundle *open[PART_STACK_MAX];
    struct side_table layers[PART_STACK_MAX];
};

/* Hashes the names, sizes, times and inodes of a source's files; 0 if there are none. */
static uint64_t state_of_files(const struct source_cfg *source)
{
    const char **files;
    size_t n;
    uint64_t state = 0;
    if (raw_expand(source, &files, &n, NULL) != ST_OK) return 0;
    for (size_t i = 0; i < n; i++) {
        struct stat s;
        if (stat(files[i], &s) != 0) continue;
        const int64_t facts[] = {s.st_size, s.st_mtim.tv_sec, s.st_mtim.tv_nsec, (int64_t)s.st_ino};
        state = hash_bytes(files[i], strlen(files[i]), state);
        state = hash_bytes(facts, sizeof facts, state);
    }
    mem_free(files);
    return state;
}

static enum status attach_lists(struct side_job *job, struct error *err)
{
    char name[64];
    struct named_array lists = {0};
    if (!job->cfg.source.items.given || job->cfg.kept) return ST_OK;
    snprintf(name, sizeof name, LISTS_PREFIX "%zu", job->join);
    for (size_t i = 0; i < job->source->n_lists; i++)
        if (!strcmp(job->source->lists[i].name, name)) lists = job->source->lists[i];
    if (!lists.name) TRY(lists_count(job->source->data, job->join, &job->arena, &lists, err));
    job->cfg.kept = lists.data;
    job->cfg.n_kept = lists.rows;
    return ST_OK;
}

/* Puts hashes that identify a side table's current files into job->files, and lists in job->added the files whose
 * hashes are not in `before`. A followed job reads copies that are named after their contents, so each name is
 * hashed. Otherwise all files get one joint hash, of their names, sizes, times and inodes. */
static enum status list_files(struct side_job *job, const struct key_set *before, struct error *err)
{
    const struct source_cfg *source = &job->cfg.source;
    const size_t n = source->as_listed ? source->files.n : 1;
    job->added.at = source->files.at;
    ARENA_ARRAY(&job->arena, job->added.v, n + 1);
    TRY(arena_status(&job->arena, "side tables", err));
    for (size_t i = 0; i < n; i++) {
        const char *name = copies_name(source->files.v[i]);
        uint64_t file = source->as_listed ? hash_bytes(name, strlen(name), 0) : state_of_files(source);
        if (key_set_add(&job->files, file) == SET_NONE) return mem_error(err, "side tables", n * sizeof file);
        if (key_set_find(before, file) == SET_NONE) job->added.v[job->added.n++] = source->files.v[i];
    }
    return ST_OK;
}

static void close_layers(struct side_job *job)
{
    for (size_t i = 0; i < PART_STACK_MAX; i++) bundle_close(job->open[i]);
    memset(job->open, 0, sizeof job->open);
}

static enum status open_layers(struct side_job *job, size_t first, size_t n_cells, struct error *err)
{
    close_layers(job);
    for (size_t i = first; i < job->stack->n; i++) {
        job->layers[i] = (struct side_table){.n_cells = n_cells};
        TRY(part_stack_open(job->stack, i, job->folder, &job->open[i], err));
        TRY(loaded_side_layer(job->open[i], job->join, job->cfg.as_of.text != NULL, &job->layers[i], err));
    }
    return ST_OK;
}

static enum status put_part(struct side_job *job, size_t n_kept, const struct side_table *table, struct error *err)
{
    const struct side_contents side = {job->join, table, job->cfg.kept, job->cfg.n_kept};
    const struct contents part = {.head = "\"part\": \"side table\"", .sides = &side, .n_sides = 1};
    return part_stack_put(job->stack, n_kept, part, job->folder, err);
}

/* Returns the most parts that one side table may be spread over. Every table gets the same share of the parts that a
 * version may name. */
static size_t most_layers(const struct data_cfg *data)
{
    return smaller((PARTS_MAX_OF_SIDE_TABLES - MODEL_PARTS) / data->n_joins, PART_STACK_MAX);
}

static enum status add_layer(struct side_job *job, const struct side_table *layer, struct error *err)
{
    struct part_stack *s = job->stack;
    struct chain_part newest_first[PART_STACK_MAX] = {0};
    struct side_table merged;
    if (!layer->n_rows) return ST_OK;
    TRY(put_part(job, s->n, layer, err));
    for (size_t i = 0; i < s->n; i++) newest_first[i].file = s->v[s->n - 1 - i];
    const size_t n = compactor_plan(newest_first, s->n), first = s->n - n;
    if (!n) return ST_OK;
    TRY(open_layers(job, first, layer->n_cells, err));
    TRY(side_layers_merge(job->layers + first, n, &job->arena, &merged, err));
    return put_part(job, first, &merged, err);
}

/* Reads only a side table's added files, and writes them as a new part on top of the others. They may have no rows,
 * which is no reason for a warning. */
static enum status add_files(struct side_job *job, struct error *err)
{
    struct export_spec quiet = *job->model->spec;
    struct export model = *job->model;
    struct join_cfg cfg = job->cfg;
    uint64_t memory = 0;
    quiet.warn = NULL;
    model.spec = &quiet;
    cfg.source.files = job->added;
    enum status st = export_read_join(&model, job->source->data, job->join, &cfg, &memory, err);
    if (st == ST_OK) st = add_layer(job, model.sides[job->join].table, err);
    export_drop_join(&model, job->join);
    return st;
}

static enum status add_changes(struct side_job *job, const struct side_table *whole, struct error *err)
{
    struct side_table changes;
    TRY(open_layers(job, 0, whole->n_cells, err));
    TRY(side_layers_subtract(whole, job->layers, job->stack->n, &job->arena, &changes, err));
    return add_layer(job, &changes, err);
}

static bool takes_layer(const struct side_job *job)
{
    const struct part_stack *s = job->stack;
    return job->source->is_followed && !job->model->spec->project && !job->cfg.source.items.given && s->n &&
           s->n < most_layers(job->source->data) && s->v[0].bytes >= PART_STACK_LEAST_BYTES;
}

/* Writes a side table in the shortest way that works: as a part with its added files, as a part with its changed
 * keys, or whole. */
static enum status write_table(struct side_job *job, bool has_grown, struct error *err)
{
    struct error why;
    uint64_t memory = 0;
    if (has_grown && takes_layer(job) && add_files(job, &why) == ST_OK) return ST_OK;
    TRY(attach_lists(job, err));
    TRY(export_read_join(job->model, job->source->data, job->join, &job->cfg, &memory, err));
    const struct side_table *whole = job->model->sides[job->join].table;
    if (takes_layer(job)) {
        if (add_changes(job, whole, &why) == ST_OK) return ST_OK;
        log_line(LOG_INFO, "publish", "the side table joined on %s is published whole: %s", job->cfg.key.text,
                 why.text);
    }
    return put_part(job, 0, whole, err);
}

/* Publishes a side table again if its files have changed. A side table that is not itself stored in the versions may
 * still supply a table of vectors. So its files are compared too, but only to update p->has_only_grown. */
static enum status update(struct side_parts *p, struct side_job *job, struct error *err)
{
    const struct key_set *before = &p->files[job->join];
    const bool has_part = export_has_join(p->model, job->join) || job->cfg.source.items.given;
    if (!has_part && !job->cfg.source.as_listed) return ST_OK;
    TRY(list_files(job, before, err));
    const bool keeps_all = before->n && before->n + job->added.n == job->files.n;
    const bool is_same = keeps_all && !job->added.n;
    const bool has_grown = keeps_all && !job->cfg.replaces && side_trial_has_separate_files(&job->cfg);
    p->has_only_grown &= is_same || has_grown;
    if (!has_part || (is_same && job->stack->n)) return ST_OK;
    return write_table(job, has_grown, err);
}

enum status side_parts_update(struct side_parts *p, const struct side_source *source, struct error *err)
{
    p->has_only_grown = true;
    p->takes_uploads =
        source->takes_uploads && p->model->spec->with_joins && !p->model->spec->project && most_layers(source->data);
    for (size_t j = 0; j < source->data->n_joins; j++) {
        struct side_job job = {.model = p->model,
                               .source = source,
                               .folder = p->folder,
                               .join = j,
                               .cfg = source->data->joins[j],
                               .stack = &p->stacks[STACK_OF_JOINS + j]};
        enum status st = update(p, &job, err);
        close_layers(&job);
        export_drop_join(p->model, j);
        arena_close(&job.arena);
        if (st != ST_OK) key_set_close(&job.files);
        key_set_close(&p->files[j]);
        p->files[j] = job.files;
        TRY(st);
    }
    return ST_OK;
}
