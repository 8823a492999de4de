#include "data/prepared/cache/rehearsal.h"

#include "common/base/parallel.h"
#include "common/base/read_warnings.h"
#include "common/config/config.h"
#include "data/prepared/dataset_impl.h"

struct rehearsal {
    const struct dataset *d;
    struct parsers *parsers;
    struct arena arena;
};

static enum status count_alone(struct rehearsal *r, struct error *err)
{
    const struct inputs *in = &r->d->inputs;
    struct raw_ranges all = {.n_files = in->n_files, .v = in->ranges, .n = in->n_ranges};
    size_t *own;
    bool *cut;
    ARENA_ARRAY(&r->arena, all.files, in->n_files);
    ARENA_ARRAY(&r->arena, cut, in->n_files);
    ARENA_ARRAY(&r->arena, own, in->n_ranges);
    TRY(arena_status(&r->arena, "input files", err));
    for (size_t i = 0; i < in->n_files; i++) all.files[i] = in->files[i].path;
    for (size_t i = 0; i < in->n_ranges; i++) own[i] = i;
    const struct raw_assignment assignment = {
        .all = &all, .own = own, .n_own = in->n_ranges, .threads = r->d->spec.threads};
    return parsers_count(r->parsers, &assignment, cut, err);
}

static enum status decode_page(void *rehearsal, UNUSED size_t thread, size_t range, struct error *err)
{
    const struct rehearsal *r = rehearsal;
    const struct page *page;
    struct parser *parser;
    if (!r->d->inputs.ranges[range].parquet) return ST_OK;
    TRY(inputs_parse(&r->d->inputs, r->parsers, range, &parser, err));
    const enum status st = parser_next(parser, PAGE_ROWS, &page, err);
    parser_close(parser);
    return st;
}

/* Opens the parsers, and decodes a page on each thread. A model with counters cannot parse a row before the counters
 * are computed from all rows. For it, this computes the counters instead if `counts` is set, and otherwise does
 * nothing more. */
static enum status rehearse(struct rehearsal *r, bool counts, struct error *err)
{
    const struct dataset *d = r->d;
    TRY(parsers_open(&d->inputs.layout, d->spec.source, &d->limit, &r->parsers, err));
    if (!d->inputs.n_ranges) return ST_OK;
    if (counters_read_earlier_rows(&d->spec.schema->settings->data)) return counts ? count_alone(r, err) : ST_OK;
    const size_t n = parallel_threads(d->spec.threads, d->inputs.n_ranges);
    return parallel_for(n, n, decode_page, r, err);
}

enum status rehearsal_run(const struct dataset *d, bool counts, struct error *err)
{
    if (!d->was_cached) return ST_OK;
    struct rehearsal r = {.d = d};
    struct read_warnings known = {0}, *before = read_warnings_collect(&known);
    const enum status st = rehearse(&r, counts, err);
    parsers_close(r.parsers);
    arena_close(&r.arena);
    read_warnings_collect(before);
    read_warnings_close(&known);
    return st;
}
