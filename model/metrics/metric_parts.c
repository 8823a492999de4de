/* A sample sort whose splitters are examples at fixed positions. */
#include "model/metrics/metric_parts.h"

#include <stdlib.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/parallel.h"
#include "common/base/partition.h"
#include "common/base/smaller.h"

enum {
    PART_ROWS = 8192, /* are sorted within a core's cache */
    SAMPLES_PER_PART = 32,
    PARTS_AT_ONCE = 16,   /* that a member receives in one round */
    SLICE_ROWS = 1 << 16, /* that a thread assigns to parts at once */
    DIGIT_BITS = 11,
    DIGITS = 1 << DIGIT_BITS,
    WORD_DIGITS = 3
};

/* ---- splitting ---- */

size_t metric_n_parts(const struct metric_share *s)
{
    return smaller(s->total / PART_ROWS + 1, METRIC_MOST_PARTS);
}

struct splitter {
    uint64_t key, position;
};

static bool precedes(struct splitter a, struct splitter b)
{
    return a.key != b.key ? a.key < b.key : a.position < b.position;
}

static int compare_splitters(const void *left, const void *right)
{
    const struct splitter *a = left, *b = right;
    return precedes(*b, *a) - precedes(*a, *b);
}

/* Takes one example from each stretch of positions, at an offset that varies so that
 * periodic data does not bias the sample. */
static void add_samples(const struct metric_share *s, enum metric_word major,
                        enum metric_word minor, struct buffer *out)
{
    size_t n_samples = metric_n_parts(s) * SAMPLES_PER_PART;
    uint64_t stretch = s->total / n_samples;
    for (size_t i = 0; i < n_samples; i++) {
        uint64_t position = i * stretch + hash_mix(i) % stretch;
        if (position < s->first || position >= s->first + s->n) continue;
        const struct splitter sample = {
            metric_key(&s->rows[position - s->first], major, minor), position};
        buffer_add(out, &sample, sizeof sample);
    }
}

/* Part p > 0 begins at lowest[p]. The first search has no branches and compares only the
 * keys, which decides unless the key is that of a splitter. */
static size_t part_of(const struct splitter *lowest, size_t n_parts, struct splitter row)
{
    size_t part = 0;
    for (size_t n = n_parts; n > 1; n -= n / 2)
        part = lowest[part + n / 2].key <= row.key ? part + n / 2 : part;
    if (lowest[part].key != row.key) return part;
    size_t n = part + 1;
    for (part = 0; n > 1; n -= n / 2)
        if (!precedes(row, lowest[part + n / 2])) part += n / 2;
    return part;
}

struct splitting {
    const struct metric_share *share;
    enum metric_word major, minor;
    const struct splitter *lowest;
    size_t n_slices;
};

static enum status split_slice(void *splitting, UNUSED size_t thread, size_t slice,
                               UNUSED struct error *err)
{
    const struct splitting *x = splitting;
    const struct metric_share *s = x->share;
    const struct range rows = partition_part(s->n, slice, x->n_slices);
    const size_t n_parts = metric_n_parts(s);
    for (size_t i = rows.first; i < rows.end; i++) {
        struct splitter row = {metric_key(&s->rows[i], x->major, x->minor), s->first + i};
        s->part[i] = (uint16_t)part_of(x->lowest, n_parts, row);
    }
    return ST_OK;
}

enum status metric_split_by_key(struct metric_share *s, enum metric_word major,
                                enum metric_word minor, struct error *err)
{
    size_t n_parts = metric_n_parts(s);
    if (n_parts == 1) {
        memset(s->part, 0, s->n * sizeof *s->part);
        return ST_OK;
    }
    struct buffer samples = {0};
    add_samples(s, major, minor, &samples);
    enum status st = team_concatenate(s->team, &samples, err);
    if (st == ST_OK) {
        struct splitter *v = (void *)samples.text;
        qsort(v, samples.n / sizeof *v, sizeof *v, compare_splitters);
        for (size_t p = 1; p < n_parts; p++) v[p] = v[p * SAMPLES_PER_PART];
        struct splitting x = {s, major, minor, v, s->n / SLICE_ROWS + 1};
        st = parallel_for(1 + s->more_threads, x.n_slices, split_slice, &x, err);
        st = team_agree(s->team, st, err);
    }
    buffer_close(&samples);
    return st;
}

void metric_split_by_group(struct metric_share *s, const uint64_t *skipped)
{
    size_t n_parts = metric_n_parts(s);
    for (size_t i = 0; i < s->n; i++) {
        uint64_t group = metric_key(&s->rows[i], WORD_GROUP_HIGH, WORD_GROUP);
        size_t part = (hash_mix(group) >> 32) * n_parts >> 32;
        s->part[i] = (uint16_t)(skipped && group == *skipped ? n_parts : part);
    }
}

/* ---- sorting a part ---- */

void metric_sort(struct metric_part *p, enum metric_word by)
{
    uint32_t count[WORD_DIGITS][DIGITS] = {{0}};
    for (size_t i = 0; i < p->n; i++)
        for (unsigned d = 0; d < WORD_DIGITS; d++)
            count[d][(p->rows[i].word[by] >> d * DIGIT_BITS) % DIGITS]++;
    for (unsigned d = 0; d < WORD_DIGITS; d++) {
        struct metric_row *from = p->rows, *to = p->spare;
        uint32_t *next = count[d];
        unsigned shift = d * DIGIT_BITS;
        if (next[(from->word[by] >> shift) % DIGITS] == p->n) continue;
        for (uint32_t digit = 0, sum = 0; digit < DIGITS; digit++) {
            uint32_t n = next[digit];
            next[digit] = sum;
            sum += n;
        }
        for (size_t i = 0; i < p->n; i++)
            to[next[(from[i].word[by] >> shift) % DIGITS]++] = from[i];
        p->rows = to;
        p->spare = from;
    }
}

/* ---- reducing ---- */

struct reduction {
    const struct metric_share *share;
    const struct metric_reducer *reducer;
    size_t n_parts, at_once;
    /* Where each part begins in share->order, and among the examples of all members. */
    uint64_t own[METRIC_MOST_PARTS + 2], all[METRIC_MOST_PARTS + 1];
    struct buffer *out; /* [members] the sizes of at_once parts, then their examples */
    size_t first;       /* part of the current round */
    struct buffer parts[PARTS_AT_ONCE], summaries;
    struct buffer spares[PARTS_AT_ONCE]; /* of each thread */
};

static void order_by_part(struct reduction *r)
{
    const struct metric_share *s = r->share;
    for (size_t i = 0; i < s->n; i++) r->own[s->part[i]]++;
    for (size_t p = 1; p <= r->n_parts; p++) r->own[p] += r->own[p - 1];
    for (size_t i = s->n; i-- > 0;) s->order[--r->own[s->part[i]]] = (uint32_t)i;
}

static void add_own_sizes(void *arg, void *state)
{
    const struct reduction *r = arg;
    uint64_t *all = state;
    for (size_t p = 0; p <= r->n_parts; p++) all[p] += r->own[p];
}

static uint64_t own_before(const struct reduction *r, size_t part)
{
    return r->own[smaller(part, r->n_parts)];
}

/* Leaves room for the examples. */
static void begin_message(const struct reduction *r, size_t first, struct buffer *out)
{
    buffer_clear(out);
    for (size_t p = first; p < first + r->at_once; p++) {
        uint64_t n = own_before(r, p + 1) - own_before(r, p);
        buffer_add(out, &n, sizeof n);
    }
    const size_t n = own_before(r, first + r->at_once) - own_before(r, first);
    buffer_extend(out, n * sizeof(struct metric_row));
}

static enum status pack_part(void *reduction, UNUSED size_t thread, size_t i,
                             UNUSED struct error *err)
{
    const struct reduction *r = reduction;
    const struct buffer *out = &r->out[i / r->at_once];
    const size_t part = r->first + i, begin = r->own[part - i % r->at_once];
    if (out->failed) return ST_OK; /* team_swap() reports it */
    struct metric_row *to = (void *)(out->text + r->at_once * sizeof(uint64_t));
    for (size_t k = r->own[part]; k < r->own[part + 1]; k++)
        to[k - begin] = r->share->rows[r->share->order[k]];
    return ST_OK;
}

/* A failure shows in the messages. */
static void pack_parts(struct reduction *r)
{
    const size_t members = team_size(r->share->team);
    const size_t n = smaller(members * r->at_once, r->n_parts - r->first);
    for (size_t m = 0; m < members; m++)
        begin_message(r, r->first + m * r->at_once, &r->out[m]);
    r->out->failed |=
        parallel_for(1 + r->share->more_threads, n, pack_part, r, NULL) != ST_OK;
}

static enum status take_parts(void *arg, UNUSED size_t from, struct text bytes,
                              struct error *err)
{
    struct reduction *r = arg;
    const uint64_t *sizes = (const void *)bytes.s;
    const struct metric_row *rows = (const void *)(sizes + r->at_once);
    for (size_t i = 0; i < r->at_once; rows += sizes[i++]) {
        buffer_add(&r->parts[i], rows, sizes[i] * sizeof *rows);
        if (r->parts[i].failed) return mem_error(err, "metrics", r->parts[i].n + bytes.n);
    }
    return ST_OK;
}

struct summarizing {
    struct reduction *reduction;
    size_t parts[PARTS_AT_ONCE]; /* the places in the round of those that have examples */
};

static enum status summarize_part(void *summarizing, size_t thread, size_t i,
                                  struct error *err)
{
    const struct summarizing *x = summarizing;
    struct reduction *r = x->reduction;
    const size_t first = r->first + team_self(r->share->team) * r->at_once;
    struct buffer *rows = &r->parts[x->parts[i]], *spare = &r->spares[thread];
    buffer_clear(spare);
    struct metric_part part = {(void *)rows->text, buffer_extend(spare, rows->n),
                               rows->n / sizeof *part.rows, r->all[first + x->parts[i]]};
    if (spare->failed) return mem_error(err, "metrics", rows->n);
    char *summary = r->summaries.text + i * r->reducer->summary_bytes;
    memset(summary, 0, r->reducer->summary_bytes);
    r->reducer->summarize(r->reducer->arg, &part, summary);
    buffer_clear(rows);
    return ST_OK;
}

/* A failure shows in r->summaries, which team_gather() reports. */
static void summarize_parts(struct reduction *r)
{
    struct summarizing x = {.reduction = r};
    size_t n = 0;
    for (size_t i = 0; i < r->at_once; i++)
        if (r->parts[i].n) x.parts[n++] = i;
    buffer_clear(&r->summaries);
    if (!n || !buffer_extend(&r->summaries, n * r->reducer->summary_bytes)) return;
    r->summaries.failed =
        parallel_for(1 + r->share->more_threads, n, summarize_part, &x, NULL) != ST_OK;
}

static enum status join_summaries(void *arg, UNUSED size_t from, struct text bytes,
                                  UNUSED struct error *err)
{
    const struct metric_reducer *reducer = ((struct reduction *)arg)->reducer;
    for (size_t at = 0; at < bytes.n; at += reducer->summary_bytes)
        reducer->join(reducer->arg, bytes.s + at);
    return ST_OK;
}

/* In each round, the members receive consecutive runs of at_once parts. */
static enum status run_rounds(struct reduction *r, struct error *err)
{
    const struct team *team = r->share->team;
    size_t members = team_size(team);
    order_by_part(r);
    TRY(team_fold(team, r->all, (r->n_parts + 1) * sizeof *r->all, add_own_sizes, r,
                  err));
    for (; r->first < r->n_parts; r->first += members * r->at_once) {
        pack_parts(r);
        TRY(team_swap(team, r->out, take_parts, r, err));
        summarize_parts(r);
        TRY(team_gather(team, &r->summaries, join_summaries, r, err));
    }
    return ST_OK;
}

enum status metric_reduce(const struct metric_share *s,
                          const struct metric_reducer *reducer, struct error *err)
{
    size_t members = team_size(s->team);
    struct reduction r = {.share = s, .reducer = reducer, .n_parts = metric_n_parts(s)};
    /* Larger rounds save messages, of which one process has none. */
    r.at_once = smaller((r.n_parts + members - 1) / members, PARTS_AT_ONCE);
    if (members == 1) r.at_once = smaller(r.at_once, 1 + s->more_threads);
    r.out = mem_zeroed(members, sizeof *r.out);
    enum status st = r.out ? ST_OK : mem_error(err, "metrics", members * sizeof *r.out);
    st = team_agree(s->team, st, err);
    if (st == ST_OK && r.out) st = run_rounds(&r, err);
    for (size_t m = 0; r.out && m < members; m++) buffer_close(&r.out[m]);
    for (size_t i = 0; i < PARTS_AT_ONCE; i++) {
        buffer_close(&r.parts[i]);
        buffer_close(&r.spares[i]);
    }
    buffer_close(&r.summaries);
    mem_free(r.out);
    return st;
}
