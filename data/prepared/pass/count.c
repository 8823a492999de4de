/* Computes data.counters for data.one_pass, before the first row is parsed. */
#include "data/prepared/dataset_impl.h"
#include "data/prepared/pass/feed.h"
#include "data/prepared/rows/parser.h"

struct counting {
    struct dataset *d;
    double done, total; /* bytes of this worker's ranges */
    uint64_t rows;
    const char **files;
    size_t *own, n_own;
    bool *cut;
    struct arena arena;
};

/* If there are counters, each byte range of the files must be parsed by the worker that computed its counter values.
 * Otherwise the ranges go to the workers in turn. */
size_t one_pass_worker(const struct dataset *d, size_t range, uint64_t turn)
{
    if (d->inputs.ranges[range].one_process) return 0;
    return (d->counted ? range : turn) % team_size(d->spec.team);
}

static enum status tell_progress(void *arg, double bytes, uint64_t rows, struct error *err)
{
    struct counting *c = arg;
    const struct dataset_spec *spec = &c->d->spec;
    c->done += bytes;
    c->rows += rows;
    if (spec->progress) spec->progress(spec->arg, (uint64_t)c->done, (uint64_t)c->total, c->rows, "counting");
    return dataset_check_stop(spec, err);
}

static enum status choose_ranges(struct counting *c, struct error *err)
{
    const struct inputs *in = &c->d->inputs;
    c->done = c->total = 0;
    c->n_own = 0;
    for (size_t i = 0; i < in->n_ranges; i++) {
        if (one_pass_worker(c->d, i, 0) != team_self(in->spec->team)) continue;
        c->own[c->n_own++] = i;
        c->total += (double)in->ranges[i].bytes;
    }
    return inputs_check(in, 0, in->n_all, err);
}

static enum status set_up(struct counting *c, struct error *err)
{
    struct dataset *d = c->d;
    const struct inputs *in = &d->inputs;
    ARENA_ARRAY(&c->arena, c->files, in->n_files);
    ARENA_ARRAY(&c->arena, c->cut, in->n_files);
    ARENA_ARRAY(&c->arena, c->own, in->n_ranges);
    TRY(arena_status(&c->arena, "input files", err));
    for (size_t i = 0; i < in->n_files; i++) c->files[i] = in->files[i].path;
    return parsers_open(&in->layout, d->spec.source, &d->limit, &d->counted, err);
}

/* Computes the counters from all ranges of the files. If a file turns out to be split inside a quoted cell, it is
 * made a single range, and the counting is repeated. */
static enum status count(struct counting *c, struct error *err)
{
    struct inputs *in = &c->d->inputs;
    const struct team *team = in->spec->team;
    TRY(team_agree(team, set_up(c, err), err));
    do {
        inputs_join_ranges(in, c->cut);
        TRY(team_agree(team, choose_ranges(c, err), err));
        const struct raw_ranges all = {c->files, in->n_files, in->ranges, in->n_ranges};
        const struct raw_assignment own = {team, &all, c->own, c->n_own, tell_progress, c, in->spec->threads};
        TRY(parsers_count(c->d->counted, &own, c->cut, err));
    } while (memchr(c->cut, true, in->n_files));
    return ST_OK;
}

enum status one_pass_count(struct dataset *d, struct error *err)
{
    struct counting c = {.d = d};
    enum status st = count(&c, err);
    arena_close(&c.arena);
    return st;
}
