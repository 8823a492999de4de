/* Writes the file of a pass, and reads it into memory. */
#include "data/prepared/follow/pass_file.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "common/base/containers/array.h"
#include "common/base/os/file.h"
#include "common/store/run_dir.h"
#include "data/feature/negatives.h"
#include "data/prepared/read/cursor.h"

/* The word that marks the start of the guard's statistics (census.h) in a pass file. A file without them has the
 * hash of the parsing rules at that position. */
static const uint64_t CENSUS_MARK = 0x31737573636e6563;
/* Precedes the rows that `where` has rejected, if the pass file has any. */
static const uint64_t LEFT_OUT_MARK = 0x3174756f7466656c;

void pass_file_path(const char *run_dir, uint64_t pass, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/" RUN_PASSES "/%012" PRIu64 SEGMENT_SUFFIX, run_dir, pass);
}

static uint64_t hash_rules(const struct schema *s)
{
    const struct data_cfg *data = &s->settings->data;
    struct source_hash h = {SEGMENT_VERSION, sizeof(struct bad_rows)};
    source_hash_text(&h, s->plan->text);
    inputs_hash_form(&h, &data->train);
    source_hash_text(&h, data->train.where.text ? data->train.where.text : "");
    for (size_t j = 0; j < data->n_joins; j++) {
        const char *where = data->joins[j].source.where.text;
        source_hash_text(&h, where ? where : "");
    }
    const struct negatives_cfg *negatives = &data->negatives;
    if (!negatives_are_dropped(negatives)) return h.a;
    source_hash_add(&h, &negatives->keep, sizeof negatives->keep);
    source_hash_add(&h, negatives->decisive.v, negatives->decisive.n * sizeof(size_t));
    source_hash_add(&h, &s->settings->seed, sizeof s->settings->seed);
    return h.a;
}

/* ---- writing ---- */

/* Memory and lengths that are multiples of this suit direct writes on any usual disk. */
enum { DIRECT_BYTES = 4096 };

/* Adds a page of rows to the pass's segment in memory. The buffer is allocated in huge pages, which also aligns a
 * large one for direct I/O (write_direct()). It grows while an eighth is still free, to leave room for the index and
 * the parse report that are appended last. */
enum status pass_file_add(struct segment_writer *segment, const struct page *page, size_t expected, struct error *err)
{
    struct buffer *b = &segment->bytes;
    size_t needed = b->n + page->bytes.n;
    if (needed + needed / 8 >= b->capacity) {
        size_t capacity = needed < expected ? expected + expected / 4 : 2 * needed;
        char *grown = mem_huge(capacity, 1);
        if (!grown) return mem_error(err, "the rows of a pass", capacity);
        if (b->n) memcpy(grown, b->text, b->n);
        mem_free(b->text);
        *b = (struct buffer){.text = grown, .n = b->n, .capacity = capacity};
    }
    TRY(segment_writer_add(segment, page, err));
    return packed_status(&segment->index, "the rows of a pass", err);
}

/* Writes a prefix of the bytes with direct I/O, which saves copying them to the page cache, and gives its length. It
 * is 0 if the file system cannot do that. Writing the rest reports any real failure. */
static size_t write_direct(int fd, const struct buffer *b)
{
    int flags = fcntl(fd, F_GETFL);
    size_t n = b->n - b->n % DIRECT_BYTES;
    bool is_aligned = (uintptr_t)b->text % DIRECT_BYTES == 0;
    if (!is_aligned || flags < 0 || fcntl(fd, F_SETFL, flags | O_DIRECT)) return 0;
    ssize_t written = write(fd, b->text, n);
    (void)fcntl(fd, F_SETFL, flags);
    return written > 0 ? (size_t)written : 0;
}

static enum status write_file(const char *path, const struct buffer *b, bool is_read_soon, struct error *err)
{
    struct atomic_file f;
    TRY(atomic_file_open(path, 0666, &f, err));
    size_t done = is_read_soon ? 0 : write_direct(f.fd, b);
    enum status st = file_write_all(f.fd, path, b->text + done, b->n - done, err);
    return atomic_file_close(&f, st, ATOMIC_SYNC_ALL, err);
}

static void count_selected(struct parse_report *r, uint64_t selected)
{
    double accepted = (double)r->summary.rows;
    r->summary.rows = r->bad.n_good = selected;
    r->summary.skipped = r->bad.n_bad;
    /* The parse report counts, for each side table, how many of all parsed rows found a match. The pass keeps only
     * the rows that `where` selects, and it is not known which of those matched. So each count is scaled by the
     * selected share of the rows. */
    for (size_t j = 0; j < r->schema->settings->data.n_joins; j++)
        if (r->joined[j] && r->joined[j] != JOIN_UNREAD)
            r->joined[j] = (uint64_t)((double)r->joined[j] / accepted * (double)selected + 0.5);
}

enum status pass_file_write(const char *path, const struct pass_contents *c, struct error *err)
{
    static const struct bad_rows none;
    struct segment_writer *w = c->segment;
    struct buffer tail = {0};
    count_selected(c->report, w->rows);
    if (c->left_out.n) {
        pack_u64(&tail, LEFT_OUT_MARK);
        pack_text(&tail, c->left_out.s, c->left_out.n);
    }
    pack_u64(&tail, CENSUS_MARK);
    census_pack(c->census, &tail);
    pack_u64(&tail, hash_rules(c->layout->schema));
    pack_text(&tail, c->kept.s, c->kept.n);
    parse_report_pack(c->report, &none, &tail);
    enum status st = packed_status(&tail, "counts of rows", err);
    if (st == ST_OK) st = segment_writer_finish(w, &tail, NULL, err);
    if (st == ST_OK) st = write_file(path, &w->bytes, c->is_read_soon, err);
    buffer_close(&tail);
    return st;
}

/* ---- reading ---- */

/* Returns whether the next word of `tail` is `mark`, which announces an optional section of a pass file. If so, it
 * consumes that word. */
static bool has_mark(struct unpacker *tail, uint64_t mark)
{
    struct unpacker rest = *tail;
    if (unpack_u64(&rest) != mark) return false;
    *tail = rest;
    return true;
}

static struct text unpack_left_out(struct unpacker *tail)
{
    return has_mark(tail, LEFT_OUT_MARK) ? unpack_text(tail) : (struct text){0};
}

/* Makes the bytes of a pass file the data set's only segment. The file's tail holds, in this order: the unselected
 * rows and the guard's statistics if there are any, the hash of the parsing rules, the kept raw columns, and the
 * parse report. */
static enum status add_segment(struct dataset *d, struct text bytes, struct segment_reader *r, struct error *err)
{
    TRY(segment_reader_open(r, NULL, bytes, err));
    struct unpacker tail = {r->report.s, r->report.n, false};
    d->left_out = unpack_left_out(&tail);
    if (has_mark(&tail, CENSUS_MARK)) census_unpack(&tail);
    if (unpack_u64(&tail) != hash_rules(d->spec.schema))
        return error_set(err, ST_MISMATCH, "it was prepared for other features or tasks");
    struct text kept = unpack_text(&tail);
    TRY(layout_open(d->spec.schema, &(struct unpacker){kept.s, kept.n, false}, &d->inputs.layout, err));
    TRY(parse_report_open(d->spec.schema, &d->report, err));
    TRY(ARRAY_NEED(d->segments, d->max_segments, 1, "segments", err));
    d->segments[0] = (struct data_segment){0};
    const struct page_entry *end = &r->index[r->n_pages];
    const struct data_segment segment = {.memory = bytes, .n_rows = end->first_row, .n_skipped = end->first_skipped};
    return dataset_add_segment(d, segment, (struct text){tail.at, tail.left}, 0, err);
}

static enum status load(const char *path, struct text bytes, struct dataset *d, struct error *err)
{
    struct segment_reader reader = {0};
    if (!bytes.s) {
        TRY(file_read_all(path, &d->sample.text, &d->sample.n, SIZE_MAX - 1, err));
        bytes = (struct text){d->sample.text, d->sample.n};
    }
    enum status st = add_segment(d, bytes, &reader, err);
    segment_reader_close(&reader);
    return st == ST_OK ? st : error_wrap(err, st, "%s", path);
}

enum status pass_file_open(const char *path, struct text bytes, const struct dataset_spec *spec, uint64_t first_step,
                           struct dataset **out, struct error *err)
{
    struct dataset *d = mem_zeroed(1, sizeof *d);
    if (!d) {
        TRY(team_agree(spec->team, mem_error(err, "data set", sizeof *d), err));
        return ST_NOMEM;
    }
    /* A pass file holds only rows that `where` has selected. So the data set gets no source, and thus no filter. */
    *d = (struct dataset){.spec = {.schema = spec->schema, .team = spec->team, .threads = spec->threads},
                          .first_step = first_step,
                          .lock = -1};
    d->inputs.spec = &d->spec;
    enum status st = team_agree(spec->team, load(path, bytes, d, err), err);
    if (st == ST_OK) st = dataset_select(d, err);
    if (st == ST_OK)
        *out = d;
    else
        dataset_close(d);
    return st;
}

void pass_file_use_spares(struct dataset *pass, struct store_spares *spares)
{
    pass->spares = spares;
}

/* Computes a pass's row count and sampled fingerprints, by which the guard finds repeated rows, for a pass file that
 * does not store them. The prepared rows no longer have their times, so the fingerprints lack those. */
static enum status take_census(const struct dataset *pass, struct buffer *out, struct error *err)
{
    struct census_taker taker;
    struct cursor *cursor = NULL;
    enum status st = census_open(pass->spec.schema, false, &taker, err);
    if (st == ST_OK) st = cursor_open(pass, &cursor, err);
    if (st == ST_OK) st = cursor_walk_segment(cursor, 0, census_add, &taker, err);
    if (st == ST_OK) census_pack(&taker, out);
    cursor_close(cursor);
    census_close(&taker);
    return st;
}

enum status pass_file_census(const struct dataset *pass, struct buffer *memory, struct census *out, struct error *err)
{
    struct segment_reader r = {0};
    enum status st = segment_reader_open(&r, NULL, pass->segments[0].memory, err);
    struct unpacker u = {r.report.s, r.report.n, false};
    buffer_clear(memory);
    unpack_left_out(&u);
    if (st == ST_OK && has_mark(&u, CENSUS_MARK))
        pack(memory, u.at, u.left);
    else if (st == ST_OK)
        st = take_census(pass, memory, err);
    segment_reader_close(&r);
    u = unpacker_of(memory);
    *out = census_unpack(&u);
    return st == ST_OK ? packed_status(memory, "the census of a pass", err) : st;
}

bool pass_file_is_usable(const char *path, const struct schema *schema)
{
    struct dataset *d;
    struct segment_reader reader = {0};
    struct page page = {0};
    struct error why;
    const struct dataset_spec spec = {.schema = schema};
    if (pass_file_open(path, (struct text){0}, &spec, 0, &d, &why) != ST_OK) return false;
    enum status st = page_open(&d->inputs.layout, &page, &why);
    if (st == ST_OK) st = segment_reader_open(&reader, NULL, d->segments[0].memory, &why);
    for (size_t i = 0; st == ST_OK && i < reader.n_pages; i++) st = segment_reader_page(&reader, i, &page, &why);
    page_close(&page);
    segment_reader_close(&reader);
    dataset_close(d);
    return st == ST_OK;
}
