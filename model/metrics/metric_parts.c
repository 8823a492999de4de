/* A sample sort whose splitters are examples at fixed positions. */
#include "model/metrics/metric_parts.h"

#include <stdlib.h>

#include "common/base/cpu_account.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/partition.h"
#include "common/base/smaller.h"

enum {
    SAMPLES_PER_PART = 32,
    /* Bounds on the parts (buckets of the sort) that a worker receives in one round of messages. */
    LEAST_AT_ONCE = 16,
    MOST_AT_ONCE = 64,
    DIGIT_BITS = 11,
    DIGITS = 1 << DIGIT_BITS,
    WORD_DIGITS = 3
};

/* ---- threads ---- */

size_t metric_n_threads(const struct metric_share *s)
{
    return s->threads ? threads_size(s->threads) : 1;
}

void metric_run(const struct metric_share *s, void (*work)(void *arg, size_t thread), void *arg)
{
    if (s->threads) {
        threads_run(s->threads, "metrics", work, arg);
        return;
    }
    const enum cpu_use before = cpu_account_switch(CPU_POOLED);
    work(arg, 0);
    cpu_account_switch(before);
}

static struct range part_of_thread(const struct metric_share *s, size_t n, size_t thread)
{
    return partition_part(n, thread, metric_n_threads(s));
}

/* ---- splitting ---- */

size_t metric_n_parts(const struct metric_share *s)
{
    return smaller(s->total / METRIC_PART_ROWS + 1, METRIC_MOST_PARTS);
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

/* Appends this worker's samples for choosing the splitters of the sort. The examples of all workers are divided into
 * equal intervals, and one is taken from each. Its offset there varies, so that periodic data does not bias the
 * sample. */
static void add_samples(const struct metric_share *s, enum metric_word major, enum metric_word minor,
                        struct buffer *out)
{
    size_t n_samples = metric_n_parts(s) * SAMPLES_PER_PART;
    uint64_t stretch = s->total / n_samples;
    for (size_t i = 0; i < n_samples; i++) {
        uint64_t position = i * stretch + hash_mix(i) % stretch;
        if (position < s->first || position >= s->first + s->n) continue;
        const struct splitter sample = {metric_key(&s->rows[position - s->first], major, minor), position};
        buffer_add(out, &sample, sizeof sample);
    }
}

/* Returns the bucket of the sort that an example belongs to; bucket p > 0 begins at the splitter lowest[p]. A first
 * binary search, without branches, compares only the keys. If the key equals a splitter's, a second search also
 * compares the positions. */
static size_t part_of(const struct splitter *lowest, size_t n_parts, struct splitter row)
{
    size_t part = 0;
    for (size_t n = n_parts; n > 1; n -= n / 2) part = lowest[part + n / 2].key <= row.key ? part + n / 2 : part;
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
};

static void split_keys(void *splitting, size_t thread)
{
    const struct splitting *x = splitting;
    const struct metric_share *s = x->share;
    const struct range rows = part_of_thread(s, s->n, thread);
    const size_t n_parts = metric_n_parts(s);
    for (size_t i = rows.first; i < rows.end; i++) {
        struct splitter row = {metric_key(&s->rows[i], x->major, x->minor), s->first + i};
        s->part[i] = (uint16_t)part_of(x->lowest, n_parts, row);
    }
}

enum status metric_split_by_key(struct metric_share *s, enum metric_word major, enum metric_word minor,
                                struct error *err)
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
        metric_run(s, split_keys, &(struct splitting){s, major, minor, v});
    }
    buffer_close(&samples);
    return st;
}

struct grouping {
    const struct metric_share *share;
    const uint64_t *skipped;
};

static void split_groups(void *grouping, size_t thread)
{
    const struct grouping *g = grouping;
    const struct metric_share *s = g->share;
    const struct range rows = part_of_thread(s, s->n, thread);
    const size_t n_parts = metric_n_parts(s);
    for (size_t i = rows.first; i < rows.end; i++) {
        uint64_t group = metric_key(&s->rows[i], WORD_GROUP_HIGH, WORD_GROUP);
        size_t part = (hash_mix(group) >> 32) * n_parts >> 32;
        s->part[i] = (uint16_t)(g->skipped && group == *g->skipped ? n_parts : part);
    }
}

void metric_split_by_group(struct metric_share *s, const uint64_t *skipped)
{
    metric_run(s, split_groups, &(struct grouping){s, skipped});
}

/* ---- sorting a part ---- */

void metric_sort(struct metric_part *p, enum metric_word by)
{
    uint32_t count[WORD_DIGITS][DIGITS] = {{0}};
    for (size_t i = 0; i < p->n; i++)
        for (unsigned d = 0; d < WORD_DIGITS; d++) count[d][(p->rows[i].word[by] >> d * DIGIT_BITS) % DIGITS]++;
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
        for (size_t i = 0; i < p->n; i++) to[next[(from[i].word[by] >> shift) % DIGITS]++] = from[i];
        p->rows = to;
        p->spare = from;
    }
}

/* ---- reducing ---- */

/* The sizes that the workers add up before they exchange examples. */
struct team_sizes {
    uint64_t most_threads;
    uint64_t begins[METRIC_MOST_PARTS + 1]; /* where each bucket of the sort begins, over all workers */
};

struct reducing_thread {
    /* The thread's number of examples in each part (bucket of the sort), and later the position in share->order for
     * the next of them. */
    uint32_t next[METRIC_MOST_PARTS + 1];
    struct buffer spare;
};

struct reduction {
    const struct metric_share *share;
    const struct metric_reducer *reducer;
    size_t n_parts, at_once;
    uint64_t own[METRIC_MOST_PARTS + 1]; /* where each part (bucket of the sort) begins in share->order */
    struct team_sizes all;
    struct reducing_thread *threads;
    struct buffer *out; /* [members] a message for each worker: its buckets' sizes, then their examples */
    size_t first;       /* the first part of the examples that this round of messages sends */
    struct buffer parts[MOST_AT_ONCE], summaries;
};

static void count_rows(void *reduction, size_t thread)
{
    const struct reduction *r = reduction;
    const struct metric_share *s = r->share;
    const struct range rows = part_of_thread(s, s->n, thread);
    uint32_t *counts = r->threads[thread].next;
    for (size_t i = rows.first; i < rows.end; i++) counts[s->part[i]]++;
}

static void place_rows(void *reduction, size_t thread)
{
    const struct reduction *r = reduction;
    const struct metric_share *s = r->share;
    const struct range rows = part_of_thread(s, s->n, thread);
    uint32_t *next = r->threads[thread].next;
    for (size_t i = rows.first; i < rows.end; i++) s->order[next[s->part[i]]++] = (uint32_t)i;
}

/* Orders the examples by their part (bucket of the sort), with a stable counting sort. Those that are in no part
 * come last. */
static void order_by_part(struct reduction *r)
{
    const size_t n_threads = metric_n_threads(r->share);
    uint32_t before = 0;
    metric_run(r->share, count_rows, r);
    for (size_t p = 0; p <= r->n_parts; p++) {
        r->own[p] = before;
        for (size_t t = 0; t < n_threads; t++) {
            const uint32_t n = r->threads[t].next[p];
            r->threads[t].next[p] = before;
            before += n;
        }
    }
    metric_run(r->share, place_rows, r);
}

static void add_own_sizes(void *arg, void *state)
{
    const struct reduction *r = arg;
    struct team_sizes *all = state;
    const size_t n_threads = metric_n_threads(r->share);
    if (n_threads > all->most_threads) all->most_threads = n_threads;
    for (size_t p = 0; p <= r->n_parts; p++) all->begins[p] += r->own[p];
}

/* Chooses how many parts of the examples a worker receives in one round of messages. Each thread gets a part. Larger
 * rounds save messages, which a single process does not need. */
static size_t choose_at_once(const struct reduction *r)
{
    const size_t members = team_size(r->share->team);
    size_t wanted = smaller(r->all.most_threads, MOST_AT_ONCE);
    if (members > 1 && wanted < LEAST_AT_ONCE) wanted = LEAST_AT_ONCE;
    return smaller((r->n_parts + members - 1) / members, wanted);
}

static uint64_t own_before(const struct reduction *r, size_t part)
{
    return r->own[smaller(part, r->n_parts)];
}

/* Begins a message to a worker with the sizes of the parts of the examples that it gets, and leaves room for those
 * examples. */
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

/* The distributed sort divides the examples into buckets, and each round of messages sends r->at_once of them to
 * each worker. This returns the index of the first bucket that worker `member` gets in the current round. */
static size_t first_of(const struct reduction *r, size_t member)
{
    return r->first + member * r->at_once;
}

/* Copies the n examples that s->order lists from position `first` on. */
static void gather(const struct metric_share *s, size_t first, size_t n, struct metric_row *to)
{
    for (size_t i = 0; i < n; i++) to[i] = s->rows[s->order[first + i]];
}

static void fill_messages(void *reduction, size_t thread)
{
    const struct reduction *r = reduction;
    const struct metric_share *s = r->share;
    for (size_t m = 0; m < team_size(s->team); m++) {
        if (m == team_self(s->team) || r->out[m].failed) continue;
        const size_t first = own_before(r, first_of(r, m));
        const struct range own = part_of_thread(s, own_before(r, first_of(r, m + 1)) - first, thread);
        struct metric_row *to = (void *)(r->out[m].text + r->at_once * sizeof(uint64_t));
        gather(s, first + own.first, own.end - own.first, to + own.first);
    }
}

/* Packs the examples of this round of the exchange into a message for each other worker. A failure shows in the
 * messages, and team_swap() reports it. */
static void pack_parts(struct reduction *r)
{
    const struct team *team = r->share->team;
    for (size_t m = 0; m < team_size(team); m++)
        if (m != team_self(team)) begin_message(r, first_of(r, m), &r->out[m]);
    if (team_size(team) > 1) metric_run(r->share, fill_messages, r);
}

static void take_own_rows(void *reduction, size_t thread)
{
    struct reduction *r = reduction;
    const struct range own = part_of_thread(r->share, r->at_once, thread);
    for (size_t i = own.first; i < own.end; i++) {
        const size_t part = first_of(r, team_self(r->share->team)) + i;
        const size_t first = own_before(r, part), n = own_before(r, part + 1) - first;
        struct metric_row *to = (void *)buffer_extend(&r->parts[i], n * sizeof *to);
        if (to) gather(r->share, first, n, to);
    }
}

struct unpacking {
    struct reduction *reduction;
    const void *message;
};

static void take_sent_rows(void *unpacking, size_t thread)
{
    const struct unpacking *u = unpacking;
    struct reduction *r = u->reduction;
    const struct range own = part_of_thread(r->share, r->at_once, thread);
    const uint64_t *sizes = u->message;
    const struct metric_row *rows = (const void *)(sizes + r->at_once);
    for (size_t i = 0; i < own.end; rows += sizes[i++])
        if (i >= own.first) buffer_add(&r->parts[i], rows, sizes[i] * sizeof *rows);
}

static enum status take_parts(void *arg, size_t from, struct text bytes, struct error *err)
{
    struct reduction *r = arg;
    if (from == team_self(r->share->team))
        metric_run(r->share, take_own_rows, r);
    else
        metric_run(r->share, take_sent_rows, &(struct unpacking){r, bytes.s});
    for (size_t i = 0; i < r->at_once; i++)
        if (r->parts[i].failed) return mem_error(err, "metrics", r->parts[i].n + bytes.n);
    return ST_OK;
}

struct summarizing {
    struct reduction *reduction;
    size_t parts[MOST_AT_ONCE], n; /* which of the received parts have examples, counted from this round's first */
};

static void summarize_own_parts(void *summarizing, size_t thread)
{
    const struct summarizing *x = summarizing;
    struct reduction *r = x->reduction;
    const uint64_t *begins = r->all.begins + first_of(r, team_self(r->share->team));
    const struct range own = part_of_thread(r->share, x->n, thread);
    for (size_t i = own.first; i < own.end; i++) {
        struct buffer *rows = &r->parts[x->parts[i]], *spare = &r->threads[thread].spare;
        buffer_clear(spare);
        struct metric_part part = {(void *)rows->text, buffer_extend(spare, rows->n), rows->n / sizeof *part.rows,
                                   begins[x->parts[i]]};
        if (spare->failed) return;
        char *summary = r->summaries.text + i * r->reducer->summary_bytes;
        memset(summary, 0, r->reducer->summary_bytes);
        r->reducer->summarize(r->reducer->arg, &part, summary);
        buffer_clear(rows);
    }
}

/* Reduces each bucket of sorted examples that this worker has received to a summary. A lack of memory is noted in
 * r->summaries, and team_gather() reports it. */
static void summarize_parts(struct reduction *r)
{
    struct summarizing x = {.reduction = r};
    for (size_t i = 0; i < r->at_once; i++)
        if (r->parts[i].n) x.parts[x.n++] = i;
    buffer_clear(&r->summaries);
    if (!x.n || !buffer_extend(&r->summaries, x.n * r->reducer->summary_bytes)) return;
    metric_run(r->share, summarize_own_parts, &x);
    for (size_t t = 0; t < metric_n_threads(r->share); t++) r->summaries.failed |= r->threads[t].spare.failed;
}

static enum status join_summaries(void *arg, UNUSED size_t from, struct text bytes, UNUSED struct error *err)
{
    const struct metric_reducer *reducer = ((struct reduction *)arg)->reducer;
    for (size_t at = 0; at < bytes.n; at += reducer->summary_bytes) reducer->join(reducer->arg, bytes.s + at);
    return ST_OK;
}

/* Exchanges and summarises all parts of the examples. In each round of messages, each worker receives at_once
 * consecutive parts. */
static enum status run_rounds(struct reduction *r, struct error *err)
{
    const struct team *team = r->share->team;
    size_t members = team_size(team);
    order_by_part(r);
    const size_t bytes = offsetof(struct team_sizes, begins) + (r->n_parts + 1) * sizeof(uint64_t);
    TRY(team_fold(team, &r->all, bytes, add_own_sizes, r, err));
    r->at_once = choose_at_once(r);
    for (; r->first < r->n_parts; r->first += members * r->at_once) {
        pack_parts(r);
        TRY(team_swap(team, r->out, take_parts, r, err));
        summarize_parts(r);
        TRY(team_gather(team, &r->summaries, join_summaries, r, err));
    }
    return ST_OK;
}

enum status metric_reduce(const struct metric_share *s, const struct metric_reducer *reducer, struct error *err)
{
    const size_t members = team_size(s->team), n_threads = metric_n_threads(s);
    struct reduction r = {.share = s, .reducer = reducer, .n_parts = metric_n_parts(s)};
    struct arena arena = {0};
    ARENA_ARRAY(&arena, r.out, members);
    ARENA_ARRAY(&arena, r.threads, n_threads);
    enum status st = team_agree(s->team, arena_status(&arena, "metrics", err), err);
    if (st == ST_OK) st = run_rounds(&r, err);
    for (size_t m = 0; r.out && m < members; m++) buffer_close(&r.out[m]);
    for (size_t t = 0; r.threads && t < n_threads; t++) buffer_close(&r.threads[t].spare);
    for (size_t i = 0; i < r.at_once; i++) buffer_close(&r.parts[i]);
    buffer_close(&r.summaries);
    arena_close(&arena);
    return st;
}
