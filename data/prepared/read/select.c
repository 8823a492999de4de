/* Counts, for each block of BLOCK_ROWS parsed rows, how many rows pass the filters, and how many of those have a
 * positive label. Each worker counts the segments of the data that it owns. */
#include <assert.h>
#include <stdio.h>

#include "data/prepared/read/selected_rows.h"
#include "data/prepared/read/survey.h"
#include "data/raw/value_warnings.h"

/* The state of counting the selected rows of each block of rows. The cached result for a segment is a bitmap of its
 * selected rows, followed by one of the positive rows for each counted task. It cannot hold counts, because where
 * blocks begin depends on the files before the segment. Only the counts are kept in memory. */
struct selection {
    struct dataset *d;
    uint64_t *bits, first_row; /* the bitmaps and the first row of the segment that this thread works on */
    size_t n_words;            /* words in each of the segment's bitmaps */
    char warning[FILTER_WARNING];
};

static enum status set_bits(void *arg, const struct page_slice *s, UNUSED struct error *err)
{
    const struct selection *own = arg;
    const uint64_t first = s->first_row - own->first_row;
    for (size_t k = 0; k <= own->d->n_counted_tasks; k++) {
        const struct column *columns = s->page->columns + s->page->layout->labels;
        const struct column labels = k ? columns[k - 1] : (struct column){0};
        uint64_t *bits = own->bits + k * own->n_words;
        for (size_t i = 0; i < s->n; i++) {
            uint64_t row = first + s->rows[i];
            uint64_t is_set = !k || column_number(&labels, s->rows[i]) > 0;
            bits[row / 64] |= is_set << row % 64;
        }
    }
    return ST_OK;
}

static enum status select_segment(void *arg, struct cursor *c, size_t segment, struct buffer *out, struct error *err)
{
    struct dataset *d = ((struct selection *)arg)->d;
    size_t n_words = (d->segments[segment].n_rows + 63) / 64;
    size_t bytes = (1 + d->n_counted_tasks) * n_words * sizeof(uint64_t);
    struct selection own = {
        .d = d, .bits = pack_space(out, bytes), .first_row = d->segments[segment].first_row, .n_words = n_words};
    if (!own.bits) return mem_error(err, "selected rows", bytes);
    memset(own.bits, 0, bytes);
    filter_clear_warning(&c->filter);
    TRY(cursor_walk_segment(c, segment, set_bits, &own, err));
    pack_string(out, filter_warning(&c->filter));
    return ST_OK;
}

static void take_warning(struct selection *s, struct unpacker *u)
{
    const char *warning = unpack_string(u);
    if (!s->warning[0]) snprintf(s->warning, sizeof s->warning, "%s", warning);
}

/* Counts the set bits of one of a segment's bitmaps of rows, separately for each block of rows. `kind` 0 is the
 * bitmap of the selected rows, which is added to d->before, and 1 + t that of task t's positive rows. d->before has
 * plain counts until count_selected() turns them into running totals. */
static void count_bits(struct dataset *d, size_t segment, size_t kind, struct unpacker *u)
{
    uint64_t first = d->segments[segment].first_row, n = d->segments[segment].n_rows;
    const uint64_t *bits = unpack(u, (n + 63) / 64, sizeof *bits);
    for (uint64_t row = 0, end; bits && row < n; row = end) {
        uint64_t block = (first + row) / BLOCK_ROWS, word = bits[row / 64] >> row % 64;
        uint64_t block_end = (block + 1) * BLOCK_ROWS - first;
        end = row / 64 * 64 + 64;
        if (block_end < end) {
            end = block_end;
            word &= (UINT64_C(1) << (end - row)) - 1;
        }
        const uint16_t count = (uint16_t)__builtin_popcountll(word);
        if (kind)
            d->positives[(kind - 1) * d->n_blocks + block] += count;
        else
            d->before[block + 1] += count;
    }
}

static enum status count_segment(void *arg, size_t segment, struct unpacker *u, UNUSED struct error *err)
{
    struct selection *s = arg;
    for (size_t kind = 0; kind <= s->d->n_counted_tasks; kind++) count_bits(s->d, segment, kind, u);
    take_warning(s, u);
    return ST_OK;
}

static size_t n_positives(const struct dataset *d)
{
    return d->n_counted_tasks * d->n_blocks;
}

static void pack_counts(const struct selection *s, struct buffer *out)
{
    buffer_clear(out);
    pack_string(out, s->warning);
    pack(out, s->d->before, (s->d->n_blocks + 1) * sizeof *s->d->before);
    pack(out, s->d->positives, n_positives(s->d) * sizeof *s->d->positives);
}

static enum status add_counts(void *arg, size_t from, struct text bytes, UNUSED struct error *err)
{
    struct selection *s = arg;
    struct unpacker u = {bytes.s, bytes.n, false};
    take_warning(s, &u);
    if (from == 0) return ST_OK; /* the total already has the leader's own counts */
    for (size_t b = 0; b <= s->d->n_blocks; b++) s->d->before[b] += unpack_u64(&u);
    const uint16_t *positives = unpack(&u, n_positives(s->d), sizeof *positives);
    for (size_t i = 0; positives && i < n_positives(s->d); i++) s->d->positives[i] += positives[i];
    return ST_OK;
}

static enum status count_selected(struct dataset *d, struct buffer *message, struct error *err)
{
    const struct source_hash key = {2, d->n_counted_tasks}; /* 2 is the version of the cached bitmaps */
    const struct team *team = d->spec.team;
    struct selection s = {.d = d};
    TRY(survey_run(d, &(struct survey){&key, select_segment, count_segment, &s}, err));
    pack_counts(&s, message);
    TRY(team_gather(team, message, add_counts, &s, err));
    pack_counts(&s, message);
    TRY(team_tell(team, message, err));
    struct unpacker u = unpacker_of(message);
    take_warning(&s, &u);
    if (s.warning[0] && !team_self(team)) value_warnings_give(NULL, s.warning);
    for (size_t b = 0; b <= d->n_blocks; b++) d->before[b] = unpack_u64(&u) + (b ? d->before[b - 1] : 0);
    const uint16_t *positives = unpack(&u, n_positives(d), sizeof *positives);
    if (positives) memcpy(d->positives, positives, n_positives(d) * sizeof *positives);
    return ST_OK;
}

/* Whether the training rows may be too many for one shuffle buffer (data.shuffle_window). They are compared with
 * half of that setting, because the buffer's size is later rounded down to whole batches, which can at most halve
 * it. */
static bool may_fill_windows(const struct dataset *d)
{
    const struct data_cfg *data = &d->spec.schema->settings->data;
    return d->spec.use == USE_TRAIN && data->shuffle && !d->spec.one_pass && d->n_blocks > 1 &&
           dataset_rows_all(d) > data->shuffle_window / 2;
}

static enum status begin_selection(struct dataset *d, bool *is_known, struct error *err)
{
    struct cursor *c;
    d->n_blocks = (dataset_rows_all(d) + BLOCK_ROWS - 1) / BLOCK_ROWS;
    mem_free(d->before);
    d->before = mem_zeroed(d->n_blocks + 1, sizeof *d->before);
    d->n_counted_tasks = may_fill_windows(d) ? d->spec.schema->settings->n_tasks : 0;
    mem_free(d->positives);
    d->positives = mem_zeroed(n_positives(d) + 1, sizeof *d->positives);
    if (!d->before || !d->positives) return mem_error(err, "blocks of rows", d->n_blocks * sizeof *d->before);
    TRY(cursor_open(d, &c, err));
    *is_known = filter_selects_all(&c->filter) && !d->n_counted_tasks;
    mem_free(d->selected);
    enum status st = selected_rows_create(&c->filter, dataset_rows_all(d), &d->selected, err);
    cursor_close(c);
    return st;
}

enum status dataset_select(struct dataset *d, struct error *err)
{
    struct buffer message = {0};
    bool is_known = false;
    TRY(team_agree(d->spec.team, begin_selection(d, &is_known, err), err));
    if (is_known)
        for (size_t b = 1; b <= d->n_blocks; b++) d->before[b] = b < d->n_blocks ? b * BLOCK_ROWS : dataset_rows_all(d);
    enum status st = is_known ? ST_OK : count_selected(d, &message, err);
    buffer_close(&message);
    return st;
}

static enum status note_selected(void *is_used, UNUSED const struct page_slice *s, UNUSED struct error *err)
{
    *(bool *)is_used = true;
    return ST_OK;
}

enum status dataset_unused_newest_file(const struct dataset *d, bool by_time, const char **out, struct error *err)
{
    const struct inputs *in = &d->inputs;
    *out = NULL;
    if (d->spec.one_pass || in->n_files < 2) return ST_OK;
    assert(d->n_segments == in->n_ranges);
    size_t newest = in->n_files - 1;
    for (size_t i = newest; by_time && i-- > 0;)
        if (in->files[i].guard.modified_ns > in->files[newest].guard.modified_ns) newest = i;
    struct cursor *c;
    bool has_rows = false, is_used = false;
    enum status st = ST_OK;
    TRY(cursor_open(d, &c, err));
    for (size_t i = 0; st == ST_OK && !is_used && i < d->n_segments; i++) {
        if (in->ranges[i].file != newest) continue;
        has_rows |= d->segments[i].n_rows > 0;
        st = cursor_walk_segment(c, i, note_selected, &is_used, err);
    }
    cursor_close(c);
    if (st == ST_OK && has_rows && !is_used) *out = in->files[newest].path;
    return st;
}
