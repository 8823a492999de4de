/* Builds the data set for data.one_pass, which does not cache all rows. It is only a sample, which every worker
 * keeps in memory: the first rows that pass the filter in some byte ranges from all over the files. So the time that
 * it takes does not grow with the data.
 *
 * The list of all ranges is cut into equal *stretches*, and each *round* of sampling reads one range of each
 * stretch. More than one round is needed only if the filter selects few rows. */
#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/parallel.h"
#include "common/base/partition.h"
#include "common/config/config.h"
#include "data/prepared/cache/digest.h"
#include "data/prepared/cache/segment.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/pass/feed.h"
#include "data/prepared/rows/filter.h"
#include "data/prepared/rows/parser.h"

enum {
    SAMPLE_ROWS = 1 << 17,
    N_STRETCHES = 64,
    EXPECTED_BYTES = 1 << 20, /* bytes that are prefetched of each range */
    MOST_ROUNDS = 4,          /* the most rounds of sampling, unless no row has been selected yet */
    PARSED_PER_ROW = 8        /* limits the parsing of a range to so many times its quota of rows */
};

/* The header of the sampled rows from one range of a file. In the memory blocks of d->sampled, each such header is
 * followed by these rows, encoded as a segment (segment.h). */
struct sampled {
    uint64_t range, rows;
    double raw_bytes; /* the bytes of the file that were parsed to get these rows */
};

struct sampled_segment {
    const struct sampled *head;
    struct text bytes;
};

struct sample_job {
    struct dataset *d;
    struct parsers *parsers;
    uint64_t quota;  /* the selected rows that the sample wants from each range of a file */
    bool exhaustive; /* the starts of the file ranges had no selected row, so each range is read to its end */
    size_t ranges[N_STRETCHES], n; /* the n ranges of files that this worker samples in this round */
    struct buffer results[N_STRETCHES];
    struct sampled_segment *segments; /* the rows sampled so far by all workers, one entry for each range of a file */
    size_t n_segments, max_segments;
    uint64_t rows; /* the sampled rows in all of `segments` */
};

/* The state of parsing the first rows of one range into a sampled segment. */
struct range_sample {
    struct parser *parser;
    struct filter filter;
    struct page_writer writer;
    struct page page;
    struct buffer bytes;
    struct segment_writer segment;
};

static enum status add_slice(struct range_sample *r, const struct page_slice *s, struct error *err)
{
    if (s->n == s->page->n_rows) return segment_writer_add(&r->segment, s->page, err);
    buffer_clear(&r->bytes);
    page_write_slice(&r->writer, s, &r->bytes);
    TRY(packed_status(&r->bytes, "a sample of the rows", err));
    if (!page_view(&r->page, (struct text){r->bytes.text, r->bytes.n}))
        return error_set(err, ST_INTERNAL, "a new page of rows cannot be read back");
    return segment_writer_add(&r->segment, &r->page, err);
}

static enum status take_rows(const struct sample_job *j, size_t range, struct range_sample *r, struct error *err)
{
    uint64_t parsed = 0;
    while (r->segment.rows < j->quota && (j->exhaustive || parsed < PARSED_PER_ROW * j->quota)) {
        const struct page *page;
        struct page_slice slice;
        TRY(dataset_check_stop(&j->d->spec, err));
        TRY(parser_next(r->parser, PAGE_ROWS, &page, err));
        if (!page) break;
        TRY(filter_page(&r->filter, page, one_pass_row_number(range, parsed), &slice, err));
        if (slice.n) TRY(add_slice(r, &slice, err));
        parsed += page->n_rows;
    }
    return ST_OK;
}

static enum status sample_into(struct sample_job *j, size_t i, struct range_sample *r, struct error *err)
{
    const struct inputs *in = &j->d->inputs;
    const struct raw_range *range = &in->ranges[j->ranges[i]];
    struct report_summary summary;
    TRY(filter_open(&in->layout, in->spec->source, in->spec->use, &r->filter, err));
    filter_override(&r->filter, j->d->overrides);
    TRY(page_writer_open(&in->layout, &r->writer, err));
    TRY(page_open(&in->layout, &r->page, err));
    TRY(segment_writer_open(NULL, &r->segment, err));
    TRY(inputs_parse(in, j->parsers, j->ranges[i], &r->parser, err));
    TRY(take_rows(j, j->ranges[i], r, err));
    buffer_clear(&r->bytes);
    TRY(parser_report(r->parser, &r->bytes, &summary, err));
    TRY(segment_writer_finish(&r->segment, &r->bytes, NULL, err));
    const struct sampled head = {j->ranges[i], r->segment.rows, parser_done(r->parser) * (double)range->bytes};
    pack(&j->results[i], &head, sizeof head);
    pack_text(&j->results[i], r->segment.bytes.text, r->segment.bytes.n);
    return packed_status(&j->results[i], "a sample of the rows", err);
}

static enum status sample_range(void *arg, UNUSED size_t thread, size_t i, struct error *err)
{
    struct range_sample *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "a sample of the rows", sizeof *r);
    enum status st = sample_into(arg, i, r, err);
    parser_close(r->parser);
    filter_close(&r->filter);
    page_writer_close(&r->writer);
    page_close(&r->page);
    buffer_close(&r->bytes);
    segment_writer_close(&r->segment);
    mem_free(r);
    return st;
}

/* Chooses the byte ranges of the files that this worker samples in one round. The list of all ranges is cut into
 * N_STRETCHES equal parts. Round 0 takes the last range of each part, so that it includes the newest rows, round 1
 * the one before, and so on. Returns whether any worker has a range in this round. */
static bool choose_ranges(struct sample_job *j, size_t round)
{
    const struct inputs *in = &j->d->inputs;
    const struct team *team = in->spec->team;
    size_t n_all = 0;
    j->n = 0;
    for (size_t i = 0; i < N_STRETCHES; i++) {
        struct range stretch = partition_part(in->n_ranges, i, N_STRETCHES);
        if (stretch.end - stretch.first <= round) continue;
        size_t range = stretch.end - 1 - round;
        if (team_self(team) == one_pass_worker(j->d, range, n_all++)) j->ranges[j->n++] = range;
    }
    return n_all > 0;
}

static enum status read_own(struct sample_job *j, struct error *err)
{
    const struct dataset *d = j->d;
    for (size_t i = 0; i < j->n; i++) inputs_expect(&d->inputs, j->ranges[i], EXPECTED_BYTES);
    if (j->n && !j->parsers) TRY(parsers_open(&d->inputs.layout, d->spec.source, &d->limit, &j->parsers, err));
    return parallel_for(d->spec.threads, j->n, sample_range, j, err);
}

/* Appends the sampled rows in `found` to j->segments, one entry for each range of a file. The entries point into the
 * buffer's memory, which the data set takes over. */
static enum status keep_segments(struct sample_job *j, struct buffer *found, struct error *err)
{
    struct unpacker u = unpacker_of(found);
    if (found->text) arena_own(&j->d->sampled, found->text, found->n, 1);
    *found = (struct buffer){0};
    TRY(arena_status(&j->d->sampled, "a sample of the rows", err));
    while (u.left) {
        TRY(ARRAY_NEED(j->segments, j->max_segments, j->n_segments + 1, "a sample of the rows", err));
        struct sampled_segment *s = &j->segments[j->n_segments++];
        s->head = unpack(&u, 1, sizeof *s->head);
        s->bytes = unpack_text(&u);
        j->rows += s->head->rows;
    }
    return ST_OK;
}

/* Collective. Gives every worker the segments that were sampled in this round. A single worker keeps its results
 * where they are, because a copy of them all would take a third as long as parsing them. */
static enum status share_results(struct sample_job *j, struct error *err)
{
    const struct team *team = j->d->spec.team;
    if (team_size(team) == 1) {
        for (size_t i = 0; i < j->n; i++) TRY(keep_segments(j, &j->results[i], err));
        return ST_OK;
    }
    struct buffer all = {0};
    for (size_t i = 0; i < j->n; i++) buffer_add(&all, j->results[i].text, j->results[i].n);
    enum status st = team_concatenate(team, &all, err);
    if (st == ST_OK) st = team_agree(team, keep_segments(j, &all, err), err);
    buffer_close(&all);
    return st;
}

static enum status run_round(struct sample_job *j, struct error *err)
{
    enum status st = team_agree(j->d->spec.team, read_own(j, err), err);
    if (st == ST_OK) st = share_results(j, err);
    for (size_t i = 0; i < j->n; i++) buffer_close(&j->results[i]);
    return st;
}

/* Whether the sample has enough rows. Half of SAMPLE_ROWS is enough, and after MOST_ROUNDS rounds, even a single row
 * is. */
static bool has_enough(uint64_t rows, size_t rounds_done)
{
    return rows >= SAMPLE_ROWS / 2 || (rounds_done >= MOST_ROUNDS && rows > 0);
}

/* Samples further ranges, round by round, until the sample has enough rows or no range is left. */
static enum status run_until_enough(struct sample_job *j, struct error *err)
{
    for (size_t round = 0; !has_enough(j->rows, round) && choose_ranges(j, round); round++) TRY(run_round(j, err));
    return ST_OK;
}

static enum status run_rounds(struct sample_job *j, struct error *err)
{
    size_t n = j->d->inputs.n_ranges;
    j->quota = SAMPLE_ROWS / (n < N_STRETCHES ? n : N_STRETCHES);
    TRY(run_until_enough(j, err));
    if (j->rows) return ST_OK;
    /* Sampling has read only the start of each range of the files, and no row there has passed the filter. So it
     * starts over, and reads each range to its end. */
    j->exhaustive = true;
    j->n_segments = 0;
    arena_close(&j->d->sampled);
    return run_until_enough(j, err);
}

/* ---- the data set ---- */

static int compare_ranges(const void *a, const void *b)
{
    uint64_t x = ((const struct sampled_segment *)a)->head->range;
    uint64_t y = ((const struct sampled_segment *)b)->head->range;
    return (x > y) - (x < y);
}

static enum status add_segments(struct dataset *d, struct sampled_segment *v, size_t n, struct error *err)
{
    const struct inputs *in = &d->inputs;
    struct segment_reader reader = {0};
    if (n) qsort(v, n, sizeof *v, compare_ranges);
    for (size_t i = 0; i < n; i++) {
        TRY(segment_reader_open(&reader, NULL, v[i].bytes, err));
        const struct page_entry *end = &reader.index[reader.n_pages];
        const struct data_segment segment = {.memory = v[i].bytes,
                                             .n_rows = end->first_row,
                                             .n_skipped = end->first_skipped,
                                             .owner = i % team_size(d->spec.team)};
        TRY(dataset_add_segment(d, segment, reader.report, !in->ranges[v[i].head->range].begin, err));
        d->sample_bytes += v[i].head->raw_bytes;
    }
    if (team_self(d->spec.team)) return ST_OK;
    if (d->overrides.ranges || d->overrides.erased)
        return ST_OK; /* an earlier sampling of these files has already logged the parser's notes and set the digest */
    if (d->spec.use == USE_TRAIN) parse_report_log_notes(&d->report);
    return digest_set(d, err);
}

enum status dataset_sample(struct dataset *d, struct error *err)
{
    if (!d->counted && counters_read_earlier_rows(&d->spec.schema->settings->data)) TRY(one_pass_count(d, err));
    struct sample_job j = {.d = d, .parsers = d->counted};
    enum status st = run_rounds(&j, err);
    /* Keeps the parsers only for training data, because they hold the computed counter values, and training parses
     * the same files again after this sample. */
    if (d->spec.use != USE_TRAIN) d->counted = NULL;
    if (!d->counted) parsers_close(j.parsers);
    if (st == ST_OK) st = team_agree(d->spec.team, add_segments(d, j.segments, j.n_segments, err), err);
    mem_free(j.segments);
    TRY(st);
    struct buffer digest = {0};
    buffer_add(&digest, d->digest, sizeof d->digest);
    st = team_tell(d->spec.team, &digest, err);
    if (st == ST_OK) memcpy(d->digest, digest.text, sizeof d->digest);
    buffer_close(&digest);
    return st;
}
