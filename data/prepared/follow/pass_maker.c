/* Collects rows of files into the pass being made, a segment in memory, and writes it. A page of rows of which only
 * some belong to the pass is encoded anew. */
#include "data/prepared/follow/pass_maker.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "common/base/containers/array.h"
#include "common/base/log.h"
#include "common/base/notice.h"
#include "common/base/os/file.h"
#include "common/config/seen.h"
#include "common/kinds/loss.h"
#include "common/math/target.h"
#include "common/store/journal.h"
#include "data/feature/task_columns.h"
#include "data/prepared/follow/file_rows.h"
#include "data/prepared/follow/pass_file.h"
#include "data/prepared/pass/feed.h"
#include "data/prepared/rows/filter.h"
#include "data/prepared/fit/carried.h"
#include "data/prepared/rows/page_labels.h"
#include "data/raw/convert/raw_convert.h"
#include "data/raw/io/source_guard.h"
#include "data/raw/later_columns.h"

/* If data.bad_rows is a share, so many bad rows are allowed in any file. One bad line would otherwise
 * reject a small file. */
enum { ALWAYS_TOLERATED = 10 };

struct pass_maker {
    struct pass_maker_spec spec;
    struct schema *schema;
    struct bad_rows limit;

    /* The file that is being read, described as a data source of its own. */
    char path[PATH_MAX], pattern[2 * PATH_MAX];
    const char *patterns[1];
    struct source_cfg source;
    struct file_rows *rows;
    struct file_rows_memory memory;
    struct raw_convert_hold converted;
    uint64_t hash;

    /* The members of this group parse and filter the rows. They are set up when the first file is opened, which sets
     * can_parse. */
    bool can_parse, foreign_file;
    struct buffer kept;
    struct layout layout;
    struct filter filter;    /* applies `where` */
    struct filter negatives; /* samples the negative rows */
    struct page_writer writer;
    struct page page;
    struct parsers *parsers;
    uint64_t joins_version;       /* identifies the side tables that `parsers` were opened with */
    struct raw_followed unjoined; /* without joins, this gives the parsers the schema's columns and no side tables */

    /* The members from here on describe the pass that is being made. */
    struct open_pass open;
    struct segment_writer segment;
    size_t last_bytes; /* the size of the previous pass */
    struct buffer scratch, left_out;
    struct census_taker census;
    struct parse_report report;
    struct file_entries files;
    size_t max_files;
    struct arena paths;
    bool said_notes;
};

enum status pass_maker_create(const struct pass_maker_spec *spec, struct pass_maker **out, struct error *err)
{
    struct pass_maker *m = mem_zeroed(1, sizeof *m);
    if (!m) return mem_error(err, "passes", sizeof *m);
    m->spec = *spec;
    m->source = spec->settings->data.train;
    m->patterns[0] = m->pattern;
    m->source.files.v = m->patterns;
    m->source.files.n = 1;
    m->source.cache = NULL; /* a file converted to text is read only once, so it is not cached */
    bad_rows_init(&m->limit, &spec->settings->data);
    enum status st = ST_OK;
    if (spec->columns) st = schema_build(spec->settings, spec->columns, false, &m->schema, err);
    if (st == ST_OK)
        *out = m;
    else
        pass_maker_destroy(m);
    return st;
}

static void close_file(struct pass_maker *m)
{
    file_rows_close(m->rows);
    m->rows = NULL;
    raw_convert_release(&m->converted);
}

static void close_parsing(struct pass_maker *m)
{
    close_file(m);
    parsers_close(m->parsers);
    parse_report_close(&m->report);
    page_close(&m->page);
    page_writer_close(&m->writer);
    filter_close(&m->filter);
    census_close(&m->census);
    layout_close(&m->layout);
    buffer_close(&m->kept);
    m->parsers = NULL;
    m->can_parse = false;
    memset(&m->report, 0, sizeof m->report);
    memset(&m->page, 0, sizeof m->page);
    memset(&m->writer, 0, sizeof m->writer);
    memset(&m->filter, 0, sizeof m->filter);
    memset(&m->layout, 0, sizeof m->layout);
}

void pass_maker_destroy(struct pass_maker *m)
{
    if (!m) return;
    close_parsing(m);
    schema_destroy(m->schema);
    file_rows_memory_close(&m->memory);
    segment_writer_close(&m->segment);
    buffer_close(&m->scratch);
    buffer_close(&m->left_out);
    mem_free(m->files.v);
    arena_close(&m->paths);
    mem_free(m);
}

const struct schema *pass_maker_schema(const struct pass_maker *m)
{
    return m->schema;
}

bool pass_maker_can_parse(const struct pass_maker *m)
{
    return m->can_parse;
}

bool pass_maker_met_foreign_file(const struct pass_maker *m)
{
    return m->foreign_file;
}

struct open_pass pass_maker_open_pass(const struct pass_maker *m)
{
    return m->open;
}

/* ---- opening a file ---- */

static bool reads_column(const struct feature_cfg *f, const char *name)
{
    return f->column ? !strcmp(f->column, name) : settings_names_fit(&f->names, name);
}

/* Whether the file itself has the column of any feature. One that has none is probably no log. */
static bool has_feature(const struct settings *s, const struct raw_columns *c)
{
    for (size_t i = 0; i < c->n; i++) {
        bool is_joined = c->owner[i] != -1;
        if (!is_joined)
            for (size_t k = 0; k < s->n_features; k++)
                if (reads_column(&s->features[k], c->names[i])) return true;
    }
    return false;
}

static enum status read_schema(struct pass_maker *m, struct error *err)
{
    const struct settings *s = m->spec.settings;
    struct raw_columns columns;
    m->foreign_file = false;
    TRY(m->spec.joiner ? joiner_columns(m->spec.joiner, &m->source, &columns, err)
                       : raw_columns_read(&s->data, &m->source, &columns, err));
    enum status st = later_columns_add(&s->data.train, &columns, err);
    if (st == ST_OK) st = schema_build(s, &columns, false, &m->schema, err);
    m->foreign_file = st != ST_OK && !has_feature(s, &columns);
    raw_columns_close(&columns);
    return st;
}

enum status pass_maker_check_columns(const struct settings *s, const char *path, struct error *err)
{
    char pattern[2 * PATH_MAX];
    struct source_cfg source = s->data.train;
    struct raw_convert_hold converted;
    struct raw_columns columns = {0};
    struct schema *schema = NULL;
    log_file_pattern(path, pattern);
    source.files = (struct list_cfg){.v = (const char *[]){pattern}, .n = 1};
    source.cache = NULL;
    raw_convert_hold(&converted, path);
    enum status st = raw_columns_read(&s->data, &source, &columns, err);
    if (st == ST_OK) st = schema_build(s, &columns, false, &schema, err);
    schema_destroy(schema);
    raw_columns_close(&columns);
    raw_convert_release(&converted);
    return st;
}

/* Decides whether each file of the log must have all label columns. A file may lack one only if some task's column
 * was missing when the log began, and came later. Otherwise a missing label column is a fault, and the file is left
 * out until it is repaired. */
static void require_labels(struct pass_maker *m)
{
    m->source.settings = NULL;
    for (size_t k = 0; k < m->spec.settings->n_tasks; k++)
        if (task_columns_came_later(m->schema, k)) m->source.settings = m->spec.settings;
}

static enum status open_parsing(struct pass_maker *m, struct error *err)
{
    if (!m->schema) TRY(read_schema(m, err));
    require_labels(m);
    TRY(census_open(m->schema, true, &m->census, err));
    const struct raw_names *time = &m->census.time.columns;
    const struct keep_request keep = {time->v, time->n, .option = "data.time"};
    TRY(layout_choose_among(m->schema, &m->source, &keep, &m->kept, err));
    TRY(packed_status(&m->kept, "kept columns", err));
    struct unpacker kept = unpacker_of(&m->kept);
    TRY(layout_open(m->schema, &kept, &m->layout, err));
    /* The filter is opened as for test data (USE_EVAL), so that it applies `where` but holds out no rows for
     * validation. */
    TRY(filter_open(&m->layout, &m->source, USE_EVAL, &m->filter, err));
    filter_override(&m->filter, (struct row_overrides){.erased = carried_erased(&m->spec.settings->data),
                                                       .spares_unsettled = true});
    filter_drop_negatives(&m->negatives, m->spec.settings);
    TRY(page_writer_open(&m->layout, &m->writer, err));
    TRY(page_open(&m->layout, &m->page, err));
    TRY(parse_report_open(m->schema, &m->report, err));
    m->can_parse = true;
    return ST_OK;
}

/* Waits until side tables, events and counters are ready for the file, and points the parsers at it. They are opened
 * anew only if a side table has changed. The wait may be long, so the file is checked again afterwards. */
static enum status open_parsers(struct pass_maker *m, const struct log_file *f, struct error *err)
{
    uint64_t version;
    TRY(joiner_prepare(m->spec.joiner, &m->layout, f, m->files.n, err));
    if (m->spec.joiner) TRY(log_file_check(f, err));
    const struct raw_followed *joins = joiner_followed(m->spec.joiner, &version);
    /* Without joins, the parsers get the log's columns from the schema, and do not look for them in the files. This
     * file's header is not enough, since it may lack a label column that the log got later. Searching the other
     * files would mean listing the whole log each time that the parsers are opened. */
    if (!joins) {
        m->unjoined = (struct raw_followed){.data = &m->spec.settings->data, .columns = schema_columns(m->schema)};
        joins = &m->unjoined;
    }
    if (m->parsers && version == m->joins_version) return parsers_switch(m->parsers, &m->source, err);
    parsers_close(m->parsers);
    m->parsers = NULL;
    m->joins_version = version;
    return parsers_open_followed(&m->layout, &m->source, joins, &m->limit, &m->parsers, err);
}

/* Makes m->rows give the rows of `f` from f->next on. The first file also sets up the parsing; if
 * that fails, the next file starts afresh. */
static enum status open_file(struct pass_maker *m, const struct log_file *f, uint64_t bytes, struct error *err)
{
    bool is_open = m->rows && !strcmp(m->path, f->path) && m->hash == f->hash;
    if (is_open && file_rows_position(m->rows).row == f->next.row) return ST_OK;
    close_file(m);
    TRY(log_file_check(f, err));
    snprintf(m->path, sizeof m->path, "%s", f->path);
    log_file_pattern(m->path, m->pattern);
    m->hash = f->hash;
    raw_convert_hold(&m->converted, m->path);
    enum status st = m->can_parse ? ST_OK : open_parsing(m, err);
    if (!m->can_parse) close_parsing(m);
    TRY(st);
    TRY(open_parsers(m, f, err));
    const struct file_rows_spec spec = {.parsers = m->parsers,
                                        .layout = &m->layout,
                                        .source = &m->source,
                                        .memory = &m->memory,
                                        .from = f->next,
                                        .bytes = bytes,
                                        .threads = m->spec.threads,
                                        .cancelled = m->spec.cancelled};
    return file_rows_open(&spec, &m->rows, err);
}

/* ---- adding rows ---- */

static enum status add_slice(struct pass_maker *m, const struct page_slice *s, struct parse_report *selected,
                             struct error *err)
{
    const struct page *page = s->page;
    if (s->n < page->n_rows) {
        buffer_clear(&m->scratch);
        page_write_slice(&m->writer, s, &m->scratch);
        TRY(packed_status(&m->scratch, "the rows of a pass", err));
        if (!page_view(&m->page, (struct text){m->scratch.text, m->scratch.n}))
            return error_set(err, ST_INTERNAL, "a new page of rows cannot be read back");
        page = &m->page;
    }
    TRY(pass_file_add(&m->segment, page, m->last_bytes, err));
    parse_report_count(selected, page);
    return ST_OK;
}

/* Stores the rows of a page that the pass does not train on, so that their items still count as seen by their users.
 * `selected` are the rows that pass `where`, and `kept` those that are trained on. */
static enum status add_left_out(struct pass_maker *m, const struct page_rows *rows, const struct page_slice *selected,
                                const struct page_slice *kept, struct error *err)
{
    const struct data_cfg *data = &m->spec.settings->data;
    uint32_t others[PAGE_ROWS];
    struct page_slice s = {rows->page, others, 0, 0, others};
    if (!seen_items(data)) return ST_OK;
    const bool only_selected = seen_needs_event(data, &data->train);
    for (size_t k = 0, i = 0; k < (only_selected ? selected->n : rows->end - rows->first); k++) {
        const size_t row = only_selected ? selected->rows[k] : rows->first + k;
        if (i < kept->n && kept->rows[i] == row)
            i++;
        else
            others[s.n++] = (uint32_t)row;
    }
    if (s.n) slice_pack(&s, &m->writer, &m->left_out);
    return packed_status(&m->left_out, "the rows of a pass", err);
}

/* Adds to the pass those rows that `where` selects and the sampling of negatives keeps. The guard's statistics
 * (census.h) count them without that sampling. They are computed last, when copying has brought the page into the
 * processor's cache. */
static enum status add_selected(struct pass_maker *m, const struct page_rows *rows, struct parse_report *selected,
                                struct error *err)
{
    struct page_slice s;
    /* Computes the row number on which random choices depend, such as the sampling of negatives. It is made of the
     * file's hash and the row's position in the file, so that a replay of the pass makes the same choices. */
    uint64_t first_row = m->hash + file_rows_position(m->rows).row - rows->end;
    TRY(filter_page(&m->filter, rows->page, first_row, &s, err));
    /* The filter has run on the whole page. Drops the selected rows outside [rows->first, rows->end), which belong
     * to other passes. */
    for (; s.n && s.rows[0] < rows->first; s.n--) s.rows++, s.offsets++;
    while (s.n && s.rows[s.n - 1] >= rows->end) s.n--;
    uint32_t kept[PAGE_ROWS];
    size_t n_kept = 0;
    for (size_t i = 0; i < s.n; i++)
        if (!filter_drops(&m->negatives, s.page, s.rows[i], first_row + s.rows[i])) kept[n_kept++] = s.rows[i];
    const struct page_slice sampled = {s.page, kept, n_kept, first_row, kept};
    m->open.accepted += rows->end - rows->first;
    m->open.selected += n_kept;
    assert(m->open.selected <= m->open.accepted);
    if (n_kept) TRY(add_slice(m, &sampled, selected, err));
    TRY(add_left_out(m, rows, &s, &sampled, err));
    return census_add(&m->census, &s, err);
}

/* Corrects the statistics of each feature in `report`, such as how many rows have a value, by those in `selected`.
 * The parser has counted every row that it read, but a pass must report only the rows that were selected for it. */
static void replace_counts(struct parse_report *report, const struct parse_report *selected)
{
    const struct schema *s = report->schema;
    memcpy(report->filled, selected->filled, s->n_features * sizeof *report->filled);
    for (size_t i = 0; i < s->plan->n_multi; i++)
        if (report->longest[i] < selected->longest[i]) report->longest[i] = selected->longest[i];
}

static enum status read_rows(struct pass_maker *m, struct log_file *f, uint64_t most, struct parse_report *report,
                             struct parse_report *selected, struct error *err)
{
    struct page_rows rows;
    TRY(parse_report_open(m->schema, report, err));
    TRY(parse_report_open(m->schema, selected, err));
    /* Marks the side tables' bad rows as already reported, so that they are not added to this file's report. They
     * were checked when the tables were copied into the run directory. */
    report->has_side_rows = true;
    do {
        TRY(file_rows_next(m->rows, most, report, &rows, err));
        if (rows.end > rows.first) TRY(add_selected(m, &rows, selected, err));
        assert(rows.first <= rows.end && rows.end - rows.first <= most);
        most -= rows.end - rows.first;
    } while (rows.end > rows.first);
    replace_counts(report, selected);
    f->next = file_rows_position(m->rows);
    f->complete = !rows.page;
    return ST_OK;
}

static enum status check_bad_rows(const struct pass_maker *m, struct bad_rows *bad, struct error *err)
{
    bool tolerant = m->limit.max_is_share && m->limit.max > 0;
    bad->max = m->limit.max;
    bad->max_is_share = m->limit.max_is_share;
    if (!tolerant || bad->n_bad > ALWAYS_TOLERATED) TRY(bad_rows_check(bad, true, err));
    if (bad->n_bad) notice(NOTICE_BAD_ROWS, "skipped %" PRIu64 " bad rows; the first: %s", bad->n_bad, bad->shown[0]);
    return ST_OK;
}

/* Adds the rows that were just read from a file to the counts and the list of files of the pass being made. */
static enum status add_to_record(struct pass_maker *m, const struct log_file *f, uint64_t first_row,
                                 const struct parse_report *report, struct error *err)
{
    static const struct bad_rows none;
    buffer_clear(&m->scratch);
    parse_report_pack(report, &none, &m->scratch);
    TRY(packed_status(&m->scratch, "counts of rows", err));
    TRY(parse_report_add(&m->report, (struct text){m->scratch.text, m->scratch.n}, 0, err));
    TRY(ARRAY_NEED(m->files.v, m->max_files, m->files.n + 1, "the files of a pass", err));
    const struct file_entry entry = log_file_entry(f, first_row);
    const struct file_entry *kept = codec_keep(&FILE_ENTRY_CODEC, &entry, &m->paths);
    if (kept) m->files.v[m->files.n++] = *kept;
    return arena_status(&m->paths, "the files of a pass", err);
}

/* Adds at most `most` rows of a file to the pass being made, and advances *f. After a failure the pass has none of
 * them. The limit of bad rows applies only with `is_new`, since the rows of a replayed pass have passed it. */
static enum status add_rows(struct pass_maker *m, struct log_file *f, uint64_t most, bool is_new, struct error *err)
{
    const struct open_pass before = m->open;
    size_t pages_before = segment_writer_n_pages(&m->segment), counted_before = m->census.n,
           left_out_before = m->left_out.n;
    struct log_file after = *f;
    struct parse_report report = {0}, selected = {0};
    enum status st = open_file(m, f, is_new ? f->bytes : UINT64_MAX, err);
    if (st == ST_OK) st = read_rows(m, &after, most, &report, &selected, err);
    if (st == ST_OK && is_new) st = check_bad_rows(m, &report.bad, err);
    if (st == ST_OK) st = add_to_record(m, &after, f->next.row, &report, err);
    parse_report_close(&report);
    parse_report_close(&selected);
    if (st != ST_OK || after.complete) close_file(m);
    if (st == ST_OK) {
        *f = after;
        joiner_added(m->spec.joiner);
        return ST_OK;
    }
    m->open = before;
    segment_writer_truncate(&m->segment, pages_before);
    m->census.n = counted_before;
    m->left_out.n = left_out_before;
    return st;
}

/* Adds the file's rows to the pass. Those that are appended after the file was opened are left for later, since its
 * hash does not cover them. */
enum status pass_maker_add(struct pass_maker *m, struct log_file *f, uint64_t most, struct error *err)
{
    struct source_guard state;
    TRY(source_guard_take(f->path, &state, err));
    bool may_be_longer = m->rows || joiner_has_waited_for(m->spec.joiner, f);
    if (state.bytes == f->bytes || (may_be_longer && log_file_check(f, NULL) == ST_OK))
        return add_rows(m, f, most, true, err);
    return error_set(err, ST_NOINPUT, "%s: the file changed while it was being read", f->path);
}

enum status pass_maker_end_delivery(struct pass_maker *m, struct error *err)
{
    return joiner_end_delivery(m->spec.joiner, m->files.n, err);
}

bool pass_maker_has_labels(struct pass_maker *m, size_t task)
{
    assert(task < m->spec.settings->n_tasks);
    const enum loss_kind loss = m->spec.settings->tasks[task].loss;
    const bool binary = loss_is_binary(loss), needs_positive = !isfinite(target_logit(loss, 0));
    float low = INFINITY, high = -INFINITY;
    for (size_t i = 0; i < segment_writer_n_pages(&m->segment); i++) {
        if (!page_view(&m->page, segment_writer_page(&m->segment, i))) break;
        for (size_t row = 0; row < m->page.n_rows; row++) {
            const float label = page_label(&m->page, task, row);
            if (label < low) low = label;
            if (label > high) high = label;
        }
        if (needs_positive && high <= 0) continue;
        if (binary ? low < high : low <= high) return true;
    }
    return false;
}

/* ---- finishing ---- */

static enum status clear_pass(struct pass_maker *m, struct error *err)
{
    m->open = (struct open_pass){0};
    segment_writer_close(&m->segment);
    m->segment = (struct segment_writer){0};
    m->census.n = 0;
    buffer_clear(&m->left_out);
    m->files.n = 0;
    arena_close(&m->paths);
    if (!m->can_parse) return ST_OK;
    parse_report_close(&m->report);
    return parse_report_open(m->schema, &m->report, err);
}

static enum status write_pass(struct pass_maker *m, uint64_t pass, bool is_read_soon, struct error *err)
{
    char path[PATH_MAX];
    const struct pass_contents contents = {
        &m->layout,   {m->kept.text, m->kept.n},        &m->segment, &m->census, &m->report,
        is_read_soon, {m->left_out.text, m->left_out.n}};
    pass_file_path(m->spec.settings->run_dir, pass, path);
    TRY(pass_file_write(path, &contents, err));
    m->last_bytes = m->segment.bytes.n;
    if (!m->said_notes) parse_report_log_notes(&m->report);
    if (!m->said_notes && *filter_warning(&m->filter)) log_line(LOG_WARN, "data", "%s", filter_warning(&m->filter));
    m->said_notes = true;
    return ST_OK;
}

enum status pass_maker_finish(struct pass_maker *m, uint64_t pass, struct journal_record **record, struct buffer *bytes,
                              struct error *err)
{
    struct journal_record made = {.kind = RECORD_PASS,
                                  .pass = {.number = pass,
                                           .rows = m->open.selected,
                                           .bad_rows = m->report.bad.n_bad,
                                           .files = m->files,
                                           .earliest = NAN,
                                           .latest = NAN,
                                           .clock = NAN}};
    size_t n_pages = segment_writer_n_pages(&m->segment);
    enum status st = write_pass(m, pass, m->spec.has_readers, err);
    if (st == ST_OK) st = joiner_finish(m->spec.joiner, pass, &made.pass, err);
    if (st == ST_OK) st = record_clone(&made, record, err);
    if (st != ST_OK) {
        segment_writer_truncate(&m->segment, n_pages);
        return st;
    }
    *bytes = m->segment.bytes;
    m->segment.bytes = (struct buffer){0};
    st = clear_pass(m, err);
    if (st == ST_OK) return ST_OK;
    mem_free(*record);
    buffer_close(bytes);
    return st;
}

/* ---- restoring ---- */

static bool has_usable_pass_file(const struct pass_maker *m, const char *run_dir, uint64_t pass, char path[PATH_MAX])
{
    pass_file_path(run_dir, pass, path);
    return m->schema && pass_file_is_usable(path, m->schema);
}

static enum status copy_file(const char *from, const char *to, struct error *err)
{
    char *bytes;
    size_t n;
    TRY(file_read_all(from, &bytes, &n, SIZE_MAX - 1, err));
    enum status st = file_write_atomic(to, bytes, n, err);
    mem_free(bytes);
    return st;
}

/* Reads again the rows that a pass in the journal took from one file. A changed configuration may reject other rows
 * as bad, so the recorded number of rows may be off. A file that was read to its end and has not grown is therefore
 * read to its end again. */
static enum status add_entry(struct pass_maker *m, const struct file_entry *entry, struct error *err)
{
    struct source_guard now;
    struct log_file f = log_file_of_entry(entry);
    TRY(source_guard_take(f.path, &now, err));
    uint64_t rows = f.complete && now.bytes == f.bytes ? UINT64_MAX : entry->rows;
    f.next = (struct file_position){.row = entry->first_row};
    return add_rows(m, &f, rows, false, err);
}

/* The rows come from the first of these that is usable: this run's pass file, that of the
 * replayed run, and the raw files. */
enum status pass_maker_restore(struct pass_maker *m, const struct pass_record *record, const char *replayed_run,
                               struct error *err)
{
    char own[PATH_MAX], other[PATH_MAX];
    uint64_t pass = record->number;
    bool has_note;
    TRY(joiner_replay(m->spec.joiner, record, &has_note, err));
    if (has_note && has_usable_pass_file(m, m->spec.settings->run_dir, pass, own))
        return joiner_skip(m->spec.joiner, err);
    if (has_note && replayed_run && has_usable_pass_file(m, replayed_run, pass, other)) {
        TRY(copy_file(other, own, err));
        return joiner_skip(m->spec.joiner, err);
    }
    enum status st = record->files.n ? ST_OK : error_set(err, ST_NOINPUT, "the journal lists no files");
    for (size_t i = 0; st == ST_OK && i < record->files.n; i++) st = add_entry(m, &record->files.v[i], err);
    if (st == ST_OK) {
        TRY(write_pass(m, pass, true, err));
        TRY(joiner_finish(m->spec.joiner, pass, NULL, err));
        return clear_pass(m, err);
    }
    TRY(joiner_skip(m->spec.joiner, err));
    TRY(clear_pass(m, err));
    if (st == ST_STOPPED) return st;
    error_wrap(err, st, "pass %" PRIu64 " must be read again", pass);
    return st != ST_NOINPUT ? st : error_hint(err, st, "restore that file as it was");
}
