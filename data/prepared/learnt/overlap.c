/* Finds the rows that a model has learnt, with all workers. The leader matches the data set's files with those that
 * the model was trained on. Each worker then tests a share of the data set's rows, and the workers exchange bitmaps
 * of the learnt rows. */
#include "data/prepared/learnt/overlap.h"

#include <assert.h>
#include <math.h>

#include "common/base/containers/array.h"
#include "common/base/parallel.h"
#include "common/base/partition.h"
#include "data/counters/finished/history.h"
#include "data/prepared/learnt/copies.h"
#include "data/prepared/learnt/match.h"
#include "data/prepared/read/cursor.h"

#define WHAT "the split of an earlier training"

/* A word of a bitmap: which of 64 consecutive rows are learnt, within one file. */
struct marks {
    /* `word` is the index of these 64 rows in the bitmap. `learnt` has a bit for each of them that is learnt, and
     * `own` for each that the model's own run has learnt, as opposed to a run before its hot start. */
    uint64_t word, learnt, own;
    uint64_t doubtful;
    uint32_t file, has_new_label;
};

struct search {
    struct dataset *data;
    uint64_t least_rows; /* learnt rows are left out only if so many others remain; 0: never */
    uint64_t new_tasks;
    /* by_files: learnt rows are recognised only by the record of which files were read. by_samples: only by the
     * sampled fingerprints of rows. With either, all rows are tested, even those that the data set's filter rejects. */
    bool by_files, by_samples;
    uint64_t **bits;       /* receives the result of overlap_list() */
    struct dataset *wider; /* the data set with more raw columns, if earlier trainings' filters read them */
    struct buffer message; /* the leader's matches of the files, as sent to all workers */
    /* Each worker's copy of the record of learnt rows. It has the earlier trainings' row filters and samples of
     * fingerprints, but not their lists of files. */
    struct learnt *splits;
    const struct learnt_span *spans;
    size_t n_spans;
    /* [splits->n_splits] whether each earlier training's row filter is needed for these files, and can be evaluated
     * on them. */
    bool *applies;
    const char **columns; /* the raw columns that earlier trainings' filters read, and the data set lacks */
    size_t n_columns, max_columns;
    struct learnt_copies copies[LEARNT_MOST_SAMPLES];
    struct buffer marks;
    bool is_uncertain;
    struct arena arena;
};

/* The state of one thread that finds the learnt rows in a stretch of this worker's rows. */
struct marker {
    const struct search *search;
    struct range rows;
    size_t next_span;
    struct filter **filters; /* each earlier training's row filter; NULL until it is needed */
    /* One fingerprinter for each sample of learnt rows that has matches in the data set, since each sample may cover
     * other features. */
    struct fingerprinter *fingerprinters[LEARNT_MOST_SAMPLES];
    struct cursor *cursor;
    struct buffer marks;
    struct marks last;
    bool is_uncertain;
};

/* The fewest rows that are worth a thread. */
enum { LEAST_MARKED_ROWS = 4 * BLOCK_ROWS };

/* ---- spans ---- */

static enum status pack_spans(const struct learnt *l, struct search *s, struct error *err)
{
    struct learnt splits = *l;
    splits.n_files = splits.n_earlier = 0;
    if (s->by_files) splits = (struct learnt){.splits = l->splits, .n_splits = l->n_splits};
    struct buffer spans = {0};
    enum status st = s->by_samples ? ST_OK : learnt_match(l, s->data, s->by_files, &spans, &s->is_uncertain, err);
    pack_u64(&s->message, s->is_uncertain);
    pack_u64(&s->message, spans.n / sizeof *s->spans);
    pack(&s->message, spans.text, spans.n);
    learnt_pack(&splits, &s->message);
    buffer_close(&spans);
    return st;
}

static enum status unpack_spans(struct search *s, struct error *err)
{
    struct unpacker u = unpacker_of(&s->message);
    s->is_uncertain = unpack_u64(&u) != 0;
    s->n_spans = unpack_u64(&u);
    s->spans = unpack(&u, s->n_spans, sizeof *s->spans);
    TRY(learnt_create(&s->splits, err));
    return learnt_unpack(s->splits, &u, err);
}

/* ---- the filters of the splits ---- */

static struct text_cfg expression(const struct search *s, const char *text)
{
    return (struct text_cfg){*text ? text : NULL, {WHAT, 1, 1}, &s->data->spec.schema->settings->data.values};
}

/* Lists the raw columns that an earlier training's filter reads and the data set does not keep. An expression that
 * does not fit these files is noticed when its filter is opened. */
static enum status list_columns(struct search *s, const char *text, struct error *err)
{
    const struct raw_columns known = schema_columns(s->data->spec.schema);
    const struct text_cfg cfg = expression(s, text);
    struct expr *e;
    if (!cfg.text) return ST_OK;
    enum status st = expr_parse(&cfg, known.names, known.n, &e, err);
    if (st != ST_OK) return st == ST_NOMEM ? st : ST_OK;
    st = ARRAY_NEED(s->columns, s->max_columns, s->n_columns + expr_n_columns(e), WHAT, err);
    for (size_t i = 0; st == ST_OK && i < expr_n_columns(e); i++)
        if (layout_kept(&s->data->inputs.layout, expr_column(e, i)) == SIZE_MAX)
            s->columns[s->n_columns++] = arena_strdup(&s->arena, expr_column(e, i));
    expr_destroy(e);
    return st;
}

static enum status plan_filters(struct search *s, struct error *err)
{
    ARENA_ARRAY(&s->arena, s->applies, s->splits->n_splits);
    for (size_t i = 0; s->applies && i < s->n_spans; i++) {
        uint32_t k = s->spans[i].split;
        if (s->applies[k] || !strcmp(s->splits->splits[k].where, LEARNT_IN_PART)) continue;
        s->applies[k] = true;
        TRY(list_columns(s, s->splits->splits[k].where, err));
        TRY(list_columns(s, s->splits->splits[k].valid_where, err));
        TRY(list_columns(s, s->splits->splits[k].valid_by, err));
    }
    return arena_status(&s->arena, WHAT, err);
}

/* Opens the data set a second time, as s->wider, with the raw columns that earlier trainings' filters read. The
 * added columns are only kept as text, which makes no row bad, so both openings number their rows alike. */
static enum status open_wider(struct search *s, struct error *err)
{
    struct dataset_spec spec = s->data->spec;
    struct bad_rows bad = s->data->limit;
    if (!s->n_columns) return ST_OK;
    spec.keep = (struct keep_request){s->columns, s->n_columns, .option = WHAT};
    enum status st = dataset_open(&spec, &bad, &s->wider, err);
    if (st != ST_OK) return st == ST_USAGE ? ST_OK : st;
    if (dataset_rows_all(s->wider) == dataset_rows_all(s->data) &&
        s->wider->inputs.n_files == s->data->inputs.n_files) {
        s->wider->overrides = s->data->overrides; /* borrowed from s->data */
        return s->data->overrides.hash || s->data->overrides.tested ? dataset_select(s->wider, err) : ST_OK;
    }
    /* The files have changed since the data set was first opened, so the rows of s->wider do not correspond to its
     * rows, and s->wider is dropped. */
    dataset_close(s->wider);
    s->wider = NULL;
    return ST_OK;
}

static const struct dataset *searched_rows(const struct search *s)
{
    return s->wider ? s->wider : s->data;
}

/* Opens the filter with which the k-th recorded training selected its rows. Close it also after a failure. */
static enum status open_filter(const struct search *s, size_t k, struct filter *f, struct error *err)
{
    const struct learnt_split *split = &s->splits->splits[k];
    const struct text_cfg where = expression(s, split->where);
    const struct text_cfg valid = expression(s, split->valid_where);
    const struct text_cfg by = expression(s, split->valid_by);
    const struct layout *l = &searched_rows(s)->inputs.layout;
    TRY(filter_open(l, NULL, USE_TRAIN, f, err));
    f->rng = rng_make(split->seed, RNG_VALID, 0);
    TRY(row_expr_open(l, &where, WHAT, &f->where, err));
    TRY(row_expr_open(l, &valid, WHAT, &f->valid, err));
    return row_expr_open(l, &by, WHAT, &f->by, err);
}

static enum status try_filters(struct search *s, struct error *err)
{
    for (size_t k = 0; k < s->splits->n_splits; k++) {
        struct filter f;
        if (!s->applies[k]) continue;
        const enum status st = open_filter(s, k, &f, err);
        filter_close(&f);
        if (st == ST_NOMEM) return st;
        s->applies[k] = st == ST_OK;
        s->is_uncertain |= st != ST_OK;
    }
    return ST_OK;
}

static enum status need_filter(struct marker *m, size_t k, struct error *err)
{
    if (m->filters[k]) return ST_OK;
    m->filters[k] = mem_alloc(sizeof(struct filter));
    if (!m->filters[k]) return mem_error(err, WHAT, sizeof(struct filter));
    return open_filter(m->search, k, m->filters[k], err);
}

/* ---- marking rows ---- */

enum { BY_EARLIER_RUN = 1, BY_OWN_RUN = 2, BY_ANY_RUN = 3, PERHAPS = 4, DOUBTFUL = 8, IN_KNOWN_FILE = 16 };

static enum status apply_span(struct marker *m, const struct learnt_span *span, const struct page_slice *rows,
                              uint8_t learnt[PAGE_ROWS], struct error *err)
{
    const struct search *s = m->search;
    uint64_t in_file = rows->first_row - span->file_row;
    struct page_slice chosen;
    uint8_t mark = span->is_earlier ? BY_EARLIER_RUN : BY_OWN_RUN;
    if (span->is_guess) mark = PERHAPS;
    if (in_file >= span->end || !s->applies[span->split]) return ST_OK;
    TRY(need_filter(m, span->split, err));
    struct filter *f = m->filters[span->split];
    bool lacks_numbers = span->is_guess && !f->by.expr;
    f->fraction = lacks_numbers ? 0 : s->splits->splits[span->split].valid_fraction;
    /* f->rows is to list the rows that the filter selects. filter_page() does not write it if all rows are selected,
     * so it is filled with all rows beforehand. */
    for (uint32_t row = 0; row < PAGE_ROWS; row++) f->rows[row] = row;
    enum status st = filter_page(f, rows->page, span->number + in_file, &chosen, err);
    m->is_uncertain |= st != ST_OK;
    if (st != ST_OK) return st == ST_NOMEM ? st : ST_OK;
    for (size_t i = 0; i < chosen.n; i++) {
        uint64_t row = in_file + chosen.rows[i];
        if (row >= span->first && row < span->end) learnt[chosen.rows[i]] |= mark;
    }
    for (size_t i = 0; !span->is_guess && i < rows->page->n_rows; i++)
        if (in_file + i >= span->first && in_file + i < span->end) learnt[i] |= IN_KNOWN_FILE;
    return ST_OK;
}

/* Marks the rows of a page that the model has learnt according to its k-th sample of row fingerprints. A row that is
 * only probably learnt is marked as learnt in test data, where dropping a row does little harm. In training data it
 * is only marked as doubtful, because skipping it might lose a new row. */
static enum status apply_sample(struct marker *m, size_t k, const struct page_slice *rows, uint8_t learnt[PAGE_ROWS],
                                struct error *err)
{
    const struct search *s = m->search;
    const uint8_t by = k < s->splits->n_earlier_samples ? BY_EARLIER_RUN : BY_OWN_RUN;
    const uint8_t marks[] = {[COPY_AMONG_FEW] = PERHAPS,
                             [COPY_AMONG_MOST] = s->data->spec.use == USE_TRAIN ? DOUBTFUL : by,
                             [COPY_AMONG_ALL] = by,
                             [COPY_SAMPLED] = by};
    const struct fingerprints *f;
    TRY(fingerprinter_run(m->fingerprinters[k], m->cursor, rows, &f, err));
    for (size_t i = 0; i < rows->n; i++) {
        enum copy_verdict v = learnt_copies_judge(&s->copies[k], rows, f, i);
        uint8_t *mark = &learnt[rows->rows[i]];
        if (v == COPY_SAMPLED || !(*mark & IN_KNOWN_FILE)) *mark |= marks[v];
    }
    return ST_OK;
}

static void flush_marks(struct marker *m, uint64_t next_word, uint32_t file)
{
    if (m->last.learnt || m->last.doubtful) pack(&m->marks, &m->last, sizeof m->last);
    m->last = (struct marks){.word = next_word, .file = file};
}

static bool has_new_label(const struct search *s, const struct page *p, size_t row)
{
    const struct layout *l = p->layout;
    for (size_t k = 0; s->new_tasks && k < l->weights - l->labels; k++)
        if (s->new_tasks & learnt_task_bit(k) && !isnan(column_number(&p->columns[l->labels + k], row))) return true;
    return false;
}

/* Marks which of some rows of a page are learnt. A page has rows of one file only, and the pages come in order. */
static enum status mark_slice(void *marker, const struct page_slice *rows, struct error *err)
{
    struct marker *m = marker;
    const struct search *s = m->search;
    uint8_t learnt[PAGE_ROWS] = {0};
    const uint32_t file = (uint32_t)m->cursor->d->inputs.ranges[m->cursor->segment].file;
    TRY(dataset_check_stop(&s->data->spec, err));
    for (; m->next_span < s->n_spans; m->next_span++)
        if (s->spans[m->next_span].file_row + s->spans[m->next_span].end > rows->first_row) break;
    for (size_t i = m->next_span; i < s->n_spans && s->spans[i].file_row <= rows->first_row; i++)
        TRY(apply_span(m, &s->spans[i], rows, learnt, err));
    for (size_t k = 0; k < LEARNT_MOST_SAMPLES; k++)
        if (m->fingerprinters[k]) TRY(apply_sample(m, k, rows, learnt, err));
    for (size_t i = 0; i < rows->n; i++) {
        uint64_t row = rows->first_row + rows->rows[i], bit = UINT64_C(1) << row % 64;
        if (row / 64 != m->last.word || file != m->last.file) flush_marks(m, row / 64, file);
        uint8_t mark = learnt[rows->rows[i]];
        if (mark & BY_ANY_RUN) m->last.has_new_label |= has_new_label(s, rows->page, rows->rows[i]);
        if (mark & BY_OWN_RUN) m->last.own |= bit;
        if (mark & BY_ANY_RUN)
            m->last.learnt |= bit;
        else if (mark & DOUBTFUL)
            m->last.doubtful |= bit;
        else if (mark & PERHAPS)
            m->is_uncertain = true;
    }
    return ST_OK;
}

static bool reads_all(const struct search *s)
{
    return s->by_files || s->by_samples;
}

static enum status mark_stretch(struct marker *m, struct error *err)
{
    const struct search *s = m->search;
    const struct dataset *d = searched_rows(s);
    m->filters = mem_zeroed(s->splits->n_splits + 1, sizeof(struct filter *));
    if (!m->filters) return mem_error(err, WHAT, s->splits->n_splits);
    for (size_t k = 0; k < LEARNT_MOST_SAMPLES; k++)
        if (s->copies[k].are_found)
            TRY(fingerprinter_create(d, s->splits->samples[k].head.kind, &m->fingerprinters[k], err));
    TRY(cursor_open(d, &m->cursor, err));
    const struct range r = m->rows;
    TRY(reads_all(s) ? cursor_walk_all(m->cursor, r.first, r.end, mark_slice, m, err)
                     : cursor_walk(m->cursor, NULL, r.first, r.end, mark_slice, m, err));
    flush_marks(m, 0, 0);
    return packed_status(&m->marks, WHAT, err);
}

static enum status run_marker(void *markers, UNUSED size_t thread, size_t i, struct error *err)
{
    struct marker *m = (struct marker *)markers + i;
    const enum status st = mark_stretch(m, err);
    for (size_t k = 0; m->filters && k < m->search->splits->n_splits; k++) {
        if (m->filters[k]) filter_close(m->filters[k]);
        mem_free(m->filters[k]);
    }
    mem_free(m->filters);
    for (size_t k = 0; k < LEARNT_MOST_SAMPLES; k++) fingerprinter_destroy(m->fingerprinters[k]);
    cursor_close(m->cursor);
    return st;
}

static enum status mark_share(struct search *s, struct error *err)
{
    const struct dataset *d = searched_rows(s);
    const struct team *team = d->spec.team;
    const struct range own =
        partition_part(reads_all(s) ? dataset_rows_all(d) : dataset_rows(d), team_self(team), team_size(team));
    const size_t n = parallel_threads(d->spec.threads, dataset_rows_all(d) / team_size(team) / LEAST_MARKED_ROWS);
    struct marker *markers;
    TRY(try_filters(s, err));
    ARENA_ARRAY(&s->arena, markers, n);
    TRY(arena_status(&s->arena, WHAT, err));
    for (size_t i = 0; i < n; i++) {
        const struct range part = partition_part(own.end - own.first, i, n);
        markers[i] = (struct marker){.search = s, .rows = {own.first + part.first, own.first + part.end}};
    }
    const enum status st = parallel_for(n, n, run_marker, markers, err);
    for (struct marker *m = markers; m < markers + n; m++) {
        if (m->marks.n) pack(&s->marks, m->marks.text, m->marks.n);
        s->is_uncertain |= m->is_uncertain;
        buffer_close(&m->marks);
    }
    return st;
}

static void fold_doubt(void *search, void *is_uncertain)
{
    *(bool *)is_uncertain |= ((struct search *)search)->is_uncertain;
}

static enum status mark_rows(const struct learnt *l, struct search *s, struct error *err)
{
    const struct team *team = s->data->spec.team;
    TRY(team_agree(team, team_self(team) ? ST_OK : pack_spans(l, s, err), err));
    TRY(team_tell(team, &s->message, err));
    TRY(team_agree(team, unpack_spans(s, err), err));
    bool has_copies = false;
    for (size_t k = 0; k < s->splits->n_samples; k++) {
        TRY(learnt_copies_find(&s->splits->samples[k], s->data, &s->copies[k], err));
        has_copies |= s->copies[k].are_found;
    }
    if (!s->n_spans && !has_copies) return ST_OK;
    TRY(team_agree(team, plan_filters(s, err), err));
    TRY(open_wider(s, err));
    TRY(team_agree(team, mark_share(s, err), err));
    bool is_uncertain = false;
    TRY(team_fold(team, &is_uncertain, sizeof is_uncertain, fold_doubt, s, err));
    s->is_uncertain = is_uncertain;
    return team_concatenate(team, &s->marks, err);
}

/* ---- the result ---- */

/* Marks all rows of a file as not learnt if any of them has a label of a task that the hot start adds. The whole
 * file is then trained on again. */
static void keep_labelled_files(struct marks *v, size_t n)
{
    for (size_t first = 0, end = 0; first < n; first = end) {
        bool is_needed = false;
        for (; end < n && v[end].file == v[first].file; end++) is_needed |= v[end].has_new_label;
        for (size_t i = first; is_needed && i < end; i++) v[i].learnt = 0;
    }
}

static size_t bytes_of_bits(const struct dataset *d)
{
    return (dataset_rows_all(d) + 63) / 64 * sizeof(uint64_t);
}

static enum status make_bits(const struct dataset *d, const struct marks *v, size_t n, uint64_t **out,
                             struct error *err)
{
    assert(!*out);
    uint64_t *bits = mem_zeroed(1, bytes_of_bits(d));
    if (!bits) return mem_error(err, "learnt rows", bytes_of_bits(d));
    if (d->overrides.excluded) memcpy(bits, d->overrides.excluded, bytes_of_bits(d));
    for (size_t i = 0; i < n; i++) bits[v[i].word] |= v[i].learnt;
    *out = bits;
    return ST_OK;
}

/* Whether this test data is the training files without any `where`, while data.train has one. The test rows then
 * include the training rows, although the user has not asked for that. */
static bool surrounds_training(const struct dataset *d)
{
    const struct data_cfg *data = &d->spec.schema->settings->data;
    return d->spec.use == USE_EVAL && data->train.where.text && !d->spec.source->where.text &&
           counter_lists_same_files(d->spec.source, &data->train);
}

static enum status conclude(struct search *s, struct learnt_overlap *out, struct error *err)
{
    struct marks *v = (void *)s->marks.text;
    const size_t n = s->marks.n / sizeof *v;
    bool leaves_out = s->least_rows > 0;
    keep_labelled_files(v, n);
    *out = (struct learnt_overlap){.rows = dataset_rows(s->data), .is_uncertain = s->is_uncertain};
    for (size_t i = 0; i < n; i++) {
        out->learnt += (uint64_t)__builtin_popcountll(v[i].learnt);
        out->doubtful += (uint64_t)__builtin_popcountll(v[i].doubtful);
        if (v[i].own && !surrounds_training(s->data)) leaves_out = false;
    }
    out->is_left_out = leaves_out && out->learnt && out->learnt + s->least_rows <= out->rows;
    const struct team *team = s->data->spec.team;
    struct row_overrides *o = &s->data->overrides;
    if (s->bits && (out->learnt || o->excluded)) return team_agree(team, make_bits(s->data, v, n, s->bits, err), err);
    if (!out->is_left_out) return ST_OK;
    TRY(team_agree(team, make_bits(s->data, v, n, &o->excluded, err), err));
    o->hash = hash_bytes(o->excluded, bytes_of_bits(s->data), o->hash);
    return dataset_select(s->data, err);
}

static enum status find(const struct learnt *l, struct search s, struct learnt_overlap *out, struct error *err)
{
    enum status st = mark_rows(l, &s, err);
    if (st == ST_OK) st = conclude(&s, out, err);
    for (size_t k = 0; k < LEARNT_MOST_SAMPLES; k++) learnt_copies_close(&s.copies[k]);
    if (s.wider) s.wider->overrides = (struct row_overrides){0};
    dataset_close(s.wider);
    learnt_destroy(s.splits);
    buffer_close(&s.message);
    buffer_close(&s.marks);
    mem_free(s.columns);
    arena_close(&s.arena);
    return st;
}

enum status overlap_find(const struct learnt *l, struct dataset *d, bool leaves_out, struct learnt_overlap *out,
                         struct error *err)
{
    const struct search s = {.data = d, .least_rows = leaves_out ? OVERLAP_LEAST_ROWS : 0};
    return find(l, s, out, err);
}

enum status overlap_skip_without_sums(const struct learnt *l, struct dataset *d, uint64_t new_tasks, struct error *err)
{
    struct learnt_overlap unused;
    const struct search s = {.data = d, .least_rows = 1, .new_tasks = new_tasks};
    return find(l, s, &unused, err);
}

enum status overlap_list_by_files(const struct learnt *l, struct dataset *d, uint64_t **bits, struct error *err)
{
    struct learnt_overlap unused;
    *bits = NULL;
    return find(l, (struct search){.data = d, .bits = bits, .by_files = true}, &unused, err);
}

enum status overlap_list_by_samples(const struct learnt *l, struct dataset *d, uint64_t **bits, struct error *err)
{
    struct learnt_overlap unused;
    *bits = NULL;
    return find(l, (struct search){.data = d, .bits = bits, .by_samples = true}, &unused, err);
}

enum status overlap_list(const struct learnt *l, struct dataset *d, uint64_t **bits, struct learnt_overlap *out,
                         struct error *err)
{
    *bits = NULL;
    return find(l, (struct search){.data = d, .bits = bits}, out, err);
}
