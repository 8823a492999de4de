/* A part is named after its contents, so a side table whose files were only touched, or
 * that a restarted job reads again, keeps its file. */
#include "serve/publish/side_parts.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/hash.h"
#include "data/prepared/fit/lists.h"
#include "data/raw/raw.h"

struct side_job {
    struct export *model;
    const struct side_source *source;
    const struct version_folder *folder;
    size_t join;
    struct join_cfg cfg; /* with its statistics of lists */
    struct arena arena;
    char temp[PATH_MAX];
};

/* 0 if there are no files. */
static uint64_t state_of_files(const struct source_cfg *source)
{
    const char **files;
    size_t n;
    uint64_t state = 0;
    if (raw_expand(source, &files, &n, NULL) != ST_OK) return 0;
    for (size_t i = 0; i < n; i++) {
        struct stat s;
        if (stat(files[i], &s) != 0) continue;
        const int64_t facts[] = {s.st_size, s.st_mtim.tv_sec, s.st_mtim.tv_nsec,
                                 (int64_t)s.st_ino};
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
    if (!lists.name)
        TRY(lists_count(job->source->data, job->join, &job->arena, &lists, err));
    job->cfg.kept = lists.data;
    job->cfg.n_kept = lists.rows;
    return ST_OK;
}

static enum status write_part(struct side_job *job, struct stored_part *out,
                              struct error *err)
{
    const struct contents part = {.head = "\"part\": \"side table\"",
                                  .shares = true,
                                  .sides = &job->model->sides[job->join],
                                  .n_sides = 1};
    uint64_t memory = 0;
    TRY(attach_lists(job, err));
    TRY(export_read_join(job->model, job->source->data, job->join, &job->cfg, &memory,
                         err));
    TRY(contents_write(&part, job->temp, out, err));
    return version_folder_add_part(job->folder, job->temp, out->id, err);
}

static enum status update(struct side_part *part, struct side_job *job, struct error *err)
{
    struct stored_part fresh;
    uint64_t files = state_of_files(&job->cfg.source);
    if (*part->stored.id && files == part->files) return ST_OK;
    version_folder_temp(job->folder, job->temp);
    enum status st = write_part(job, &fresh, err);
    export_drop_join(job->model, job->join);
    arena_close(&job->arena);
    if (st == ST_OK) *part = (struct side_part){fresh, files};
    return st;
}

enum status side_parts_update(struct side_part *parts, struct export *model,
                              const struct side_source *source,
                              const struct version_folder *folder, struct error *err)
{
    for (size_t j = 0; j < source->data->n_joins; j++) {
        struct side_job job = {.model = model,
                               .source = source,
                               .folder = folder,
                               .join = j,
                               .cfg = source->data->joins[j]};
        if (export_has_join(model, j) || job.cfg.source.items.given)
            TRY(update(&parts[j], &job, err));
    }
    return ST_OK;
}
