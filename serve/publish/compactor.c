/* Plans and runs the background merges of the files (parts) that hold a published model's embedding rows. Concurrent
 * merges never share an input: a new one takes only parts that are newer than the inputs of all running ones. */
#include "serve/publish/compactor.h"

#include <assert.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/base/log.h"

enum {
    LEAST_INPUTS = 4,
    LONGEST_CHAIN = 48, /* with so many unmerged versions in the chain, publishing waits for the merges */
    NICE = 5            /* the merges' nice value: training comes first */
};
_Static_assert(LONGEST_CHAIN < (int)PARTS_MAX_OF_ROWS, "readers accept every chain");

static uint64_t bytes_of(const struct chain_part *parts, size_t n)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < n; i++) bytes += parts[i].file.bytes;
    return bytes;
}

static size_t layer_end(const struct chain_part *parts, size_t n, size_t first)
{
    size_t end = first + 1;
    while (end < n && parts[end].buckets.first) end++;
    return end;
}

static size_t count_layers(const struct compactor *c)
{
    size_t layers = 0;
    for (size_t i = 0; i < c->n; i = layer_end(c->chain, c->n, i)) layers++;
    return layers;
}

/* Returns how many of the newest parts to merge. Parts are taken in whole *layers*: a layer is one part, or all
 * parts that the servers have written for one version. It takes the most layers such that the oldest is no larger
 * than the others together. So a large layer is rewritten only after as many new bytes have been added. */
size_t compactor_plan(const struct chain_part *parts, size_t n)
{
    size_t inputs = 0;
    uint64_t newer = 0;
    for (size_t first = 0, layers = 1; first < n; layers++) {
        size_t end = layer_end(parts, n, first);
        uint64_t bytes = bytes_of(parts + first, end - first);
        if (layers >= LEAST_INPUTS && newer >= bytes) inputs = end;
        newer += bytes;
        first = end;
    }
    return inputs;
}

bool compactor_is_overdue(const struct compactor *c)
{
    return c->n && (compactor_plan(c->chain, c->n) == c->n || count_layers(c) >= LONGEST_CHAIN);
}

static void *run_compaction(void *arg)
{
    struct compaction *job = arg;
    id_t self = (id_t)syscall(SYS_gettid); /* glibc has gettid() from 2.30 on */
    (void)setpriority(PRIO_PROCESS, self, getpriority(PRIO_PROCESS, self) + NICE);
    job->status = row_merge_write(&job->merge, job->temp, &job->output, &job->err);
    atomic_store(&job->done, true);
    return NULL;
}

/* Starts at most one background merge. It considers only the parts that are newer than the inputs of all running
 * merges, so that no two merges share an input. */
void compactor_start(struct compactor *c)
{
    struct compaction *job = NULL;
    size_t idle_parts = c->n;
    for (struct compaction *j = c->compactions; j < c->compactions + COMPACTOR_THREADS; j++)
        if (!j->thread.running)
            job = j;
        else if (j->above < idle_parts)
            idle_parts = j->above;
    size_t n = compactor_plan(c->chain, idle_parts);
    if (n && n == c->n && c->too_large && bytes_of(c->chain, n) >= c->too_large) c->needs_all = true;
    if (!job || !n || c->needs_all) return;
    memcpy(job->inputs, c->chain, n * sizeof *c->chain);
    job->merge = (struct row_merge){c->folder, &c->shape, job->inputs, n, n == c->n, &job->cancel};
    job->above = 0;
    atomic_store(&job->cancel, false);
    atomic_store(&job->done, false);
    version_folder_temp(c->folder, job->temp);
    /* If no thread can be started, the merge is tried again with the next version. */
    enum status ignored = background_start(&job->thread, "merge", "a thread", run_compaction, job, NULL);
    (void)ignored;
}

void compactor_add(struct compactor *c, const struct chain_part *part)
{
    assert(c->n < PARTS_MAX_OF_ROWS);
    memmove(c->chain + 1, c->chain, c->n++ * sizeof *c->chain);
    c->chain[0] = *part;
    for (size_t i = 0; i < COMPACTOR_THREADS; i++) c->compactions[i].above++;
}

/* Replaces a merge's inputs in the chain by its result, and adjusts the positions of the merges that work on older
 * parts. */
static void replace_inputs(struct compactor *c, const struct compaction *job)
{
    size_t fewer = job->merge.n_inputs - 1, end = job->above + job->merge.n_inputs;
    c->chain[job->above] = (struct chain_part){job->output, {0, N_BUCKETS}};
    memmove(c->chain + job->above + 1, c->chain + end, (c->n - end) * sizeof *c->chain);
    c->n -= fewer;
    for (struct compaction *j = c->compactions; j < c->compactions + COMPACTOR_THREADS; j++)
        if (j->thread.running && j->above >= end) j->above -= fewer;
}

/* Waits for a merge. False if it found the chain damaged. */
static bool finish(struct compactor *c, struct compaction *job)
{
    background_join(&job->thread);
    enum status st = job->status;
    if (st == ST_OK) st = version_folder_add_part(c->folder, job->temp, job->output.id, &job->err);
    if (st == ST_OK)
        replace_inputs(c, job);
    else
        log_line(LOG_WARN, "publish", "compaction failed: %s", job->err.text);
    return st != ST_DATA && st != ST_NOINPUT;
}

bool compactor_has_finished(const struct compactor *c)
{
    for (size_t i = 0; i < COMPACTOR_THREADS; i++)
        if (c->compactions[i].thread.running && atomic_load(&c->compactions[i].done)) return true;
    return false;
}

void compactor_collect(struct compactor *c)
{
    bool intact = true;
    bool must_wait = count_layers(c) >= LONGEST_CHAIN || c->n >= PARTS_MAX_OF_ROWS;
    for (struct compaction *j = c->compactions; j < c->compactions + COMPACTOR_THREADS; j++)
        if (j->thread.running && (must_wait || atomic_load(&j->done))) intact &= finish(c, j);
    for (size_t i = 0; intact && i < c->n; i++) intact = version_folder_has_part(c->folder, c->chain[i].file.id);
    if (!intact)
        log_line(LOG_WARN, "publish",
                 "%s: a file of embedding rows is damaged or missing, so the next version "
                 "is a full one",
                 c->folder->dir);
    if (!intact || c->n >= PARTS_MAX_OF_ROWS) compactor_clear(c);
}

void compactor_clear(struct compactor *c)
{
    for (size_t i = 0; i < COMPACTOR_THREADS; i++) atomic_store(&c->compactions[i].cancel, true);
    for (struct compaction *j = c->compactions; j < c->compactions + COMPACTOR_THREADS; j++) {
        if (!j->thread.running) continue;
        background_join(&j->thread);
        version_folder_discard(j->temp);
    }
    c->n = 0;
    c->needs_all = false;
}
