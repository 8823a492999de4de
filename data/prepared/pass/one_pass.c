/* Provides the batches for data.one_pass, which parses the raw files while training runs.
 *
 * The files are divided into byte ranges, which are read in shuffled order unless data.shuffle is false. They are
 * parsed in *passes*: each takes the next ranges until they are expected to hold the rows that it wants. A range
 * that is too large for one pass, such as a compressed file, stays open and gives some rows to each. These choices
 * depend only on the files and the position in them, never on who parses or how fast. */
#include <math.h>
#include <pthread.h>

#include "common/base/containers/array.h"
#include "common/base/log.h"
#include "common/base/os/address.h"
#include "common/base/parallel.h"
#include "common/store/earlier_run.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/pass/feed.h"
#include "data/prepared/read/store.h"
#include "data/prepared/rows/filter.h"
#include "data/prepared/rows/parser.h"
#include "data/raw/ambiguous_rows.h"

enum {
    FIRST_PASS_ROWS = 1 << 17, /* the size of the first pass; later ones double, so training starts soon */
    TURNS_AHEAD = 32,          /* so many of a worker's next ranges are prefetched from an object store */
    EXPECTED_BYTES = 2 << 20,  /* bytes that are prefetched of each range */
    WAITING_THREADS = 8,       /* least threads for Parquet in an object store, where reads wait */
    MOST_PER_SELECTED = 8,     /* to make up for a filter, a pass reads at most 8 times the rows */
    LEAST_OPEN = 16            /* a shuffled pass may mix so many large file ranges, or one per lane */
};

/* The rows that one pass takes from one range of a file. */
struct share {
    uint64_t turn, skip, quota; /* the range's index in the reading order, and its rows to skip and to take */
    struct parser *parser;      /* set only at the worker that reads the range */
    struct buffer report;
    /* The numbers of rows read from the file range, and whether it has ended. The worker that has read it sends this
     * to all others. */
    struct share_outcome {
        uint64_t index, n_accepted, n_selected, complete, cut;
    } outcome;
    struct text packed_report;
};

struct one_pass {
    struct feed feed;
    struct feed_spec spec;
    const struct inputs *in;
    const struct team *team;
    bool shuffle;
    uint32_t *order;           /* [n_ranges] the ranges in the order of reading */
    struct pass_position next; /* the position of the pass that is read next */
    struct share *shares;      /* [n_shares] the next pass's rows in each file range, unfinished ranges first */
    struct pass_part *parts;   /* [n_shares] the rows read from each range; empty where another worker reads */
    size_t n_shares, max_shares, max_parts;
    struct parsers *parsers;
    struct parse_report total;
    size_t n_logged; /* bad rows that have been logged */
    struct buffer message;
    pthread_mutex_t lock; /* guards the next two members */
    uint64_t n_parsed;
    uint64_t expected; /* the first range in the reading order that has not been prefetched */
};

static const struct raw_range *range_of(const struct one_pass *f, const struct share *s)
{
    return &f->in->ranges[f->order[s->turn]];
}

/* ---- planning ---- */

static const struct step_shape *shape_of_next(const struct one_pass *f)
{
    return step_shapes_at(&f->spec.shapes, f->next.first_step);
}

/* Whether the size of each pass should be fitted to a whole number of batches. That matters with many lanes, whose
 * shuffle buffers are made smaller, so that a pass has only a few batches. A few surplus rows would add a nearly
 * empty step to every pass, and the run would take many more steps than its schedule expects. */
static bool ends_with_batch(const struct one_pass *f)
{
    return shape_of_next(f)->window_rows < f->spec.d->spec.schema->settings->data.shuffle_window;
}

/* Lowers the rows to read, so that the selected ones are expected to nearly fill whole batches. */
static uint64_t fit_to_batches(const struct one_pass *f, uint64_t rows)
{
    const double margin = 1.0 / 16; /* aim 1/16 of a batch lower, as more rows may pass the filter */
    double per_batch =
        (double)shape_of_next(f)->batch_size * (double)f->next.sample_rows / (double)f->next.sample_selected;
    double batches = floor((double)rows / per_batch);
    return batches < 1 ? rows : (uint64_t)ceil((batches - margin) * per_batch);
}

/* The number of rows to read for the next pass. With a filter and shuffling, more are read to make up
 * for the dropped ones. Without shuffling that is unsafe, because the selected rows may all lie
 * together. */
static uint64_t pass_rows(const struct one_pass *f)
{
    const struct step_shape *shape = shape_of_next(f);
    uint64_t rows = shape->lanes * shape->window_rows;
    if (f->next.pass < 32 && rows > (uint64_t)FIRST_PASS_ROWS << f->next.pass)
        rows = (uint64_t)FIRST_PASS_ROWS << f->next.pass;
    if (rows < shape->batch_size) rows = shape->batch_size;
    uint64_t times = f->shuffle ? f->next.sample_rows / f->next.sample_selected : 1;
    rows *= times < MOST_PER_SELECTED ? times : MOST_PER_SELECTED;
    return ends_with_batch(f) ? fit_to_batches(f, rows) : rows;
}

static bool add_share(struct one_pass *f, struct share s)
{
    size_t n = f->n_shares + 1, had = f->max_parts;
    if (!ARRAY_RESERVE(f->shares, f->max_shares, n) || !ARRAY_RESERVE(f->parts, f->max_parts, n)) return false;
    memset(f->parts + had, 0, (f->max_parts - had) * sizeof *f->parts);
    f->shares[f->n_shares++] = s;
    return true;
}

/* Chooses the ranges of files that the next pass reads: first those that the last pass left unfinished, and then new
 * ones. A range is *large* if it has too many rows to be read whole. Without shuffling, the pass ends with the first
 * such range. */
static enum status plan_pass(struct one_pass *f, struct error *err)
{
    size_t lanes = shape_of_next(f)->lanes, n_large = f->n_shares;
    size_t most_open = lanes < LEAST_OPEN ? LEAST_OPEN : lanes;
    if (most_open > PASS_MOST_OPEN) most_open = PASS_MOST_OPEN;
    if (!f->shuffle) most_open = 1;
    double rows_per_byte = (double)f->next.sample_rows / (double)f->next.sample_bytes;
    uint64_t wanted = pass_rows(f), large = (wanted + most_open - 1) / most_open, small_rows = 0;
    for (uint64_t turn = f->next.next; turn < f->in->n_ranges && small_rows + n_large * large < wanted; turn++) {
        struct share s = {.turn = turn};
        double rows = ceil((double)range_of(f, &s)->bytes * rows_per_byte);
        if (rows > (double)large) {
            n_large++;
        } else if (ends_with_batch(f) && small_rows + (uint64_t)rows > wanted) {
            break;
        } else {
            s.quota = UINT64_MAX; /* a small range is read whole */
            small_rows += (uint64_t)rows;
        }
        if (!add_share(f, s)) return mem_error(err, "ranges of a pass", turn);
    }
    /* Small file ranges are read whole. Each large range gives `large` rows to the pass. With shuffling, it gives
     * more if that is needed to fill the pass: the missing rows are divided equally among the large ranges. */
    uint64_t quota = n_large && wanted > small_rows ? (wanted - small_rows) / n_large : 0;
    for (struct share *s = f->shares; s < f->shares + f->n_shares; s++)
        if (s->quota != UINT64_MAX) s->quota = quota > large && f->shuffle ? quota : large;
    return ST_OK;
}

/* The selected rows that the planned pass is expected to have. */
static size_t expected_rows(const struct one_pass *f)
{
    double rows_per_byte = (double)f->next.sample_rows / (double)f->next.sample_bytes;
    double rows = 0;
    for (const struct share *s = f->shares; s < f->shares + f->n_shares; s++)
        rows += fmin((double)s->quota, (double)range_of(f, s)->bytes * rows_per_byte);
    return (size_t)(rows * (double)f->next.sample_selected / (double)f->next.sample_rows);
}

/* ---- reading ---- */

static bool is_own(const struct one_pass *f, const struct share *s)
{
    return one_pass_worker(f->spec.d, f->order[s->turn], s->turn) == team_self(f->team);
}

/* Prefetches this worker's next TURNS_AHEAD file ranges, even if they belong to later passes. `turn` is the index in
 * the reading order at which to begin. */
static void expect_turns(struct one_pass *f, uint64_t turn)
{
    uint64_t end = turn + TURNS_AHEAD * team_size(f->team);
    if (end > f->in->n_ranges) end = f->in->n_ranges;
    pthread_mutex_lock(&f->lock);
    if (turn < f->expected) turn = f->expected;
    if (f->expected < end) f->expected = end;
    pthread_mutex_unlock(&f->lock);
    for (; turn < end; turn++)
        if (is_own(f, &(struct share){.turn = turn})) inputs_expect(f->in, f->order[turn], EXPECTED_BYTES);
}

/* Where the rows go that a pass selects from one range. */
struct selecting {
    struct filter filter;
    struct pass_part *part;
    struct store_writer *store; /* transforms the rows into memory; NULL: they are packed with slice_pack() */
    struct page_writer writer;  /* for slice_pack(), if `store` is NULL */
};

static enum status add_rows(struct selecting *to, const struct page_slice *s, struct error *err)
{
    if (!to->store) {
        slice_pack(s, &to->writer, &to->part->slices);
        return packed_status(&to->part->slices, "training rows", err);
    }
    uint32_t **records = pack_space(&to->part->records, s->n * sizeof *records);
    TRY(packed_status(&to->part->records, "training rows", err));
    return store_make_records(to->store, s, records, err);
}

/* Parses up to n rows of a range, not counting bad ones. With `to` NULL they are dropped. */
static enum status parse_rows(struct one_pass *f, struct share *s, uint64_t n, struct selecting *to, struct error *err)
{
    const struct dataset_spec *spec = &f->spec.d->spec;
    struct share_outcome *o = &s->outcome;
    *o = (struct share_outcome){.index = (uint64_t)(s - f->shares)};
    while (o->n_accepted < n && !f->feed.cancelled) {
        const struct page *page;
        struct page_slice slice = {0};
        uint64_t number = one_pass_row_number(f->order[s->turn], s->skip + o->n_accepted);
        TRY(parser_next(s->parser, n - o->n_accepted, &page, err));
        if (!page) break;
        if (to) TRY(filter_page(&to->filter, page, number, &slice, err));
        if (to && slice.n) TRY(add_rows(to, &slice, err));
        o->n_accepted += page->n_rows;
        o->n_selected += slice.n;
        pthread_mutex_lock(&f->lock); /* guards the progress report, which shows that this rank is alive */
        if (spec->progress) spec->progress(spec->arg, ++f->n_parsed, 0, 0, "reading");
        pthread_mutex_unlock(&f->lock);
    }
    struct report_summary summary;
    buffer_clear(&s->report);
    TRY(parser_report(s->parser, &s->report, &summary, err));
    o->complete = parser_is_complete(s->parser);
    o->cut = summary.cut;
    return ST_OK;
}

static enum status read_share(void *arg, size_t thread, size_t i, struct error *err)
{
    struct one_pass *f = arg;
    const struct dataset_spec *spec = &f->spec.d->spec;
    struct share *s = &f->shares[i];
    buffer_clear(&f->parts[i].slices);
    buffer_clear(&f->parts[i].records);
    if (!is_own(f, s)) return ST_OK;
    if (!s->parser) {
        expect_turns(f, s->turn);
        TRY(inputs_parse(f->in, f->parsers, f->order[s->turn], &s->parser, err));
        if (f->feed.store) parser_skip_dictionaries(s->parser);
        if (s->skip) TRY(parse_rows(f, s, s->skip, NULL, err)); /* skips the rows from before a resume */
    }
    struct selecting to = {.part = &f->parts[i]};
    if (f->feed.store) to.store = store_writer_at(f->feed.store, thread, 0);
    enum status st = filter_open(&f->in->layout, f->spec.has_all ? NULL : spec->source, spec->use, &to.filter, err);
    if (!f->spec.has_all) filter_override(&to.filter, f->spec.d->overrides);
    if (st == ST_OK && !to.store) st = page_writer_open(&f->in->layout, &to.writer, err);
    if (st == ST_OK) st = parse_rows(f, s, s->quota, &to, err);
    filter_close(&to.filter);
    page_writer_close(&to.writer);
    if (!s->outcome.complete) return st;
    parser_close(s->parser);
    s->parser = NULL;
    return st;
}

size_t one_pass_threads(const struct dataset *d)
{
    const struct inputs *in = &d->inputs;
    bool waits = in->ranges->parquet && address_is(in->files->path);
    if (waits && d->spec.threads < WAITING_THREADS) return WAITING_THREADS;
    return parallel_threads(d->spec.threads, SIZE_MAX);
}

static enum status read_pass(struct feed *feed, struct error *err)
{
    struct one_pass *f = (struct one_pass *)feed;
    const struct dataset *d = f->spec.d;
    if (!f->parsers) {
        TRY(parsers_open(&f->in->layout, d->spec.source, &d->limit, &f->parsers, err));
        TRY(inputs_check(f->in, f->in->n_files, f->in->n_all, err));
    }
    TRY(plan_pass(f, err));
    if (feed->store) TRY(store_begin(feed->store, expected_rows(f), err));
    return parallel_for(one_pass_threads(d), f->n_shares, read_share, f, err);
}

/* ---- finishing ---- */

static enum status exchange_outcomes(struct one_pass *f, struct error *err)
{
    buffer_clear(&f->message);
    for (const struct share *s = f->shares; s < f->shares + f->n_shares; s++) {
        if (!is_own(f, s)) continue;
        pack(&f->message, &s->outcome, sizeof s->outcome);
        pack_text(&f->message, s->report.text, s->report.n);
    }
    TRY(team_concatenate(f->team, &f->message, err));
    for (struct unpacker u = unpacker_of(&f->message); u.left;) {
        const struct share_outcome *o = unpack(&u, 1, sizeof *o);
        f->shares[o->index].outcome = *o;
        f->shares[o->index].packed_report = unpack_text(&u);
    }
    return ST_OK;
}

static enum status add_report(struct one_pass *f, const struct share *s, struct error *err)
{
    const struct raw_range *range = range_of(f, s);
    if (!s->outcome.cut) return parse_report_add(&f->total, s->packed_report, !range->begin, err);
    error_set(err, ST_DATA,
              "%s: data.one_pass cannot find where a row begins near byte %llu, because of a "
              "quoted cell with line breaks or a stray quote",
              f->in->files[range->file].path, (unsigned long long)range->end);
    return error_hint(err, ST_DATA,
                      "compress this file, which is then read from its start, or set "
                      "data.one_pass: false");
}

static void log_bad_rows(struct one_pass *f, bool is_last)
{
    const struct bad_rows *b = &f->total.bad;
    for (; f->n_logged < b->n_shown; f->n_logged++)
        log_line(LOG_WARN, "data", "skipped a bad row: %s", b->shown[f->n_logged]);
    if (is_last && b->n_bad)
        log_line(LOG_WARN, "data", "skipped %llu bad rows out of %llu", (unsigned long long)b->n_bad,
                 (unsigned long long)(b->n_bad + b->n_good));
}

/* Moves the reading position past the pass `done`. The file ranges that it has not read to their end stay open for
 * the next pass. */
static void advance(struct one_pass *f, const struct pass *done)
{
    struct pass_position *next = &f->next;
    next->pass++;
    next->first_step += done->n_steps;
    next->rows_before += done->n_rows;
    next->n_good = f->total.bad.n_good;
    next->n_bad = f->total.bad.n_bad;
    next->next += f->n_shares - next->n_open;
    next->n_open = 0;
    memset(next->open, 0, sizeof next->open);
    for (struct share *s = f->shares; s < f->shares + f->n_shares; s++) {
        buffer_close(&s->report);
        if (s->outcome.complete) continue;
        uint64_t rows = s->skip + s->outcome.n_accepted;
        next->open[next->n_open] = (struct open_range){s->turn, rows};
        f->shares[next->n_open++] = (struct share){.turn = s->turn, .skip = rows, .parser = s->parser};
    }
    f->n_shares = next->n_open;
}

static enum status finish_pass(struct feed *feed, struct pass *out, struct error *err)
{
    struct one_pass *f = (struct one_pass *)feed;
    enum status st = ST_OK;
    TRY(exchange_outcomes(f, err));
    *out = (struct pass){.start = f->next, .parts = f->parts, .n_parts = f->n_shares};
    for (size_t i = 0; i < f->n_shares && st == ST_OK; i++) {
        st = add_report(f, &f->shares[i], err);
        f->parts[i].position = out->n_rows;
        out->n_rows += f->shares[i].outcome.n_selected;
    }
    if (st == ST_OK && f->spec.d->spec.refuses_ambiguous) st = bad_rows_refuse_ambiguous(&f->total.bad, err);
    /* If data.bad_rows is a share, it is checked against the rows read so far, since the total is not known. */
    if (st == ST_OK) st = bad_rows_check(&f->total.bad, true, err);
    TRY(team_agree(f->team, st, err));
    out->n_steps = step_shapes_steps(&f->spec.shapes, f->next.first_step, out->n_rows);
    advance(f, out);
    out->is_last = !f->next.n_open && f->next.next == f->in->n_ranges;
    if (!team_self(f->team) && !f->spec.is_quiet) log_bad_rows(f, out->is_last);
    return ST_OK;
}

/* ---- opening ---- */

static void close_feed(struct feed *feed)
{
    struct one_pass *f = (struct one_pass *)feed;
    for (size_t i = 0; i < f->n_shares; i++) {
        parser_close(f->shares[i].parser);
        buffer_close(&f->shares[i].report);
    }
    for (size_t i = 0; i < f->max_parts; i++) {
        buffer_close(&f->parts[i].slices);
        buffer_close(&f->parts[i].records);
    }
    if (!f->spec.d->counted) parsers_close(f->parsers);
    parse_report_close(&f->total);
    buffer_close(&f->message);
    pthread_mutex_destroy(&f->lock);
    mem_free(f->shares);
    mem_free(f->parts);
    mem_free(f->order);
    mem_free(f);
}

static enum status fill(struct one_pass *f, struct error *err)
{
    const struct dataset *d = f->spec.d;
    const struct pass_position *from = &f->next;
    size_t n = f->in->n_ranges;
    bool fits = from->next <= n && from->n_open <= PASS_MOST_OPEN;
    for (size_t i = 0; fits && i < from->n_open; i++) {
        fits = from->open[i].turn < n;
        if (!add_share(f, (struct share){.turn = from->open[i].turn, .skip = from->open[i].rows}))
            return mem_error(err, "ranges of a pass", i);
    }
    if (!fits) {
        error_set(err, ST_MISMATCH, "the checkpoint's position in data.train does not fit the files");
        return earlier_run_hint(err, ST_MISMATCH, "restore the old files", "RUN");
    }
    f->order = mem_array(n, sizeof *f->order);
    if (!f->order) return mem_error(err, "ranges of the input", n * sizeof *f->order);
    struct rng r = rng_make(f->spec.seed, RNG_BLOCK_ORDER, 0);
    for (size_t i = 0; i < n; i++) f->order[i] = (uint32_t)i;
    if (f->shuffle) rng_permutation(&r, (uint32_t)n, f->order);
    /* The size of each pass is estimated from the bytes and rows in a sample of the data. A resumed run takes these
     * numbers from its checkpoint, so that it plans the same passes. */
    bool has_sizes = from->sample_bytes && from->sample_selected && from->sample_selected <= from->sample_rows;
    if (!has_sizes) {
        f->next.sample_bytes = (uint64_t)fmax(d->sample_bytes, 1);
        f->next.sample_rows = d->report.summary.rows;
        f->next.sample_selected = dataset_rows(d);
    }
    TRY(parse_report_open(d->spec.schema, &f->total, err));
    f->total.bad = d->limit;
    f->total.bad.n_good = from->n_good;
    f->total.bad.n_bad = from->n_bad;
    /* Marks the side tables' bad rows as included in the total, so that they are not counted twice. They were first
     * counted when a sample of the data was read. */
    f->total.has_side_rows = true;
    return ST_OK;
}

enum status feed_one_pass(const struct feed_spec *spec, const struct pass_position *from, struct feed **out,
                          struct error *err)
{
    struct one_pass *f = mem_zeroed(1, sizeof *f);
    if (!f) return mem_error(err, "stream", sizeof *f);
    f->feed = (struct feed){.read = read_pass, .finish = finish_pass, .close = close_feed};
    f->spec = *spec;
    f->in = &spec->d->inputs;
    f->team = spec->d->spec.team;
    f->shuffle = spec->d->spec.schema->settings->data.shuffle;
    f->next = *from;
    f->parsers = spec->d->counted;
    pthread_mutex_init(&f->lock, NULL);
    enum status st = fill(f, err);
    if (st == ST_OK)
        *out = &f->feed;
    else
        close_feed(&f->feed);
    return st;
}
