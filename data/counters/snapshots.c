/* A snapshot is a struct stored_snapshot, its blocks, its periods, the state of its prior, and the names
 * of its columns with zeros up to a multiple of 8 bytes. */
#include "data/counters/snapshots.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "data/counters/arithmetic/key.h"
#include "data/counters/arithmetic/layout.h"
#include "data/counters/arithmetic/reader.h"

struct stored_snapshot {
    uint64_t definition;
    struct snapshot_times times;
    struct snapshot_totals totals;
    uint32_t slot, is_by_key;
    uint64_t n_blocks, n_periods, prior_bytes, column_bytes;
};
_Static_assert(sizeof(struct stored_snapshot) == 152 && sizeof(struct snapshot_block) == 40, "checkpoints store them");

static size_t padding_of(size_t bytes)
{
    return -bytes % sizeof(uint64_t);
}

bool counter_past_skips(const struct counter_past *past, const struct counter_cfg *cfg, const uint64_t *parts,
                        double time)
{
    if (!past || !past->skips) return false;
    for (size_t k = 0; k < cfg->of.n; k++)
        if (past->skips(past->arg, cfg->of.v[k], parts[k], time)) return true;
    return false;
}

/* ---- reading ---- */

struct counter_snapshot counter_snapshot_empty(void)
{
    const double never = -(double)INFINITY;
    return (struct counter_snapshot){.times = {NAN, NAN, NAN, never, 0, 0},
                                     .totals = {.unmarked = never, .reach = never}};
}

/* Returns the array of n items at the front of *rest, and advances *rest past it and its padding. NULL if the bytes
 * are too few. */
static const void *take(struct text *rest, uint64_t n, size_t size)
{
    const char *first = rest->s;
    if (n > rest->n / sizeof(uint64_t) * sizeof(uint64_t) / size) return NULL;
    size_t bytes = n * size + padding_of(n * size);
    *rest = (struct text){first + bytes, rest->n - bytes};
    return first;
}

bool counter_past_next(struct text *rest, struct counter_snapshot *out)
{
    struct text left = *rest;
    const struct stored_snapshot *s = take(&left, 1, sizeof *s);
    if (!s) return false;
    *out = (struct counter_snapshot){.definition = s->definition,
                                     .times = s->times,
                                     .totals = s->totals,
                                     .slot = s->slot,
                                     .is_by_key = s->is_by_key != 0,
                                     .n_blocks = s->n_blocks,
                                     .n_periods = s->n_periods};
    out->blocks = take(&left, s->n_blocks, sizeof *out->blocks);
    out->periods = take(&left, s->n_periods, sizeof *out->periods);
    out->prior = (struct text){take(&left, s->prior_bytes, 1), s->prior_bytes};
    out->columns = (struct text){take(&left, s->column_bytes, 1), s->column_bytes};
    if (!out->blocks || !out->periods || !out->prior.s || !out->columns.s) return false;
    *rest = left;
    return true;
}

static bool is_valid(const struct counter_snapshot *s)
{
    const struct counter_head *prior = (const void *)s->prior.s;
    for (size_t i = 0; i < s->n_blocks; i++)
        if (s->blocks[i].first > s->blocks[i].last || (i && s->blocks[i].first < s->blocks[i - 1].last)) return false;
    for (size_t i = 0; i < s->n_periods; i++)
        if (!isfinite(s->periods[i].begin)) return false;
    if (s->columns.n && s->columns.s[s->columns.n - 1]) return false;
    return !s->prior.n || (s->prior.n >= sizeof *prior && prior->is_prior && counter_prior_is_valid(s->prior));
}

bool counter_past_is_valid(struct text past)
{
    if (past.n && (uintptr_t)past.s % sizeof(uint64_t)) return false;
    for (struct counter_snapshot s; counter_past_next(&past, &s);)
        if (!is_valid(&s)) return false;
    return !past.n;
}

bool counter_past_uses_file(struct text past, uint64_t file)
{
    for (struct counter_snapshot s; counter_past_next(&past, &s);)
        for (size_t i = 0; i < s.n_blocks; i++)
            if (s.blocks[i].file == file) return true;
    return false;
}

struct counter_snapshots counter_past_find(struct text past, const struct counter_cfg *cfg)
{
    struct counter_snapshots found = {0};
    uint64_t definition = counter_definition(cfg);
    for (struct counter_snapshot s; counter_past_next(&past, &s);)
        if (s.definition == definition && found.n < COUNTER_MOST_SNAPSHOTS) found.v[found.n++] = s;
    return found;
}

struct text counter_past_columns(struct text past)
{
    struct text columns = {0};
    for (struct counter_snapshot s; counter_past_next(&past, &s);) columns = s.columns;
    return columns;
}

bool counter_snapshot_has_columns(const struct counter_snapshot *s, struct text columns)
{
    return columns.n && columns.n == s->columns.n && !memcmp(columns.s, s->columns.s, columns.n);
}

/* New rows that begin exactly where an earlier run's rows began are assumed to contain all of that run's rows. They
 * can be counted again without missing an event, so the result is false for them. */
bool counter_snapshot_is_cut_at(const struct counter_snapshot *s, double time)
{
    return time <= s->times.folded && time != s->times.first && time != s->times.origin;
}

bool counter_snapshot_has_other_rows_at(const struct counter_snapshot *s, double time, uint64_t row)
{
    const struct snapshot_times *t = &s->times;
    if (time > fmax(t->folded, s->totals.unmarked) || (time != t->first && time != t->origin)) return false;
    bool is_first = time == t->first && fingerprint_version(row ^ t->first_row) == 0;
    return !is_first && !(time == t->origin && fingerprint_version(row ^ t->origin_row) == 0);
}

bool counter_snapshot_is_vague_at(const struct counter_snapshot *s, struct text columns, double time)
{
    if (s->totals.n_marks && !counter_snapshot_has_columns(s, columns)) return time <= s->times.latest;
    return time <= s->totals.unmarked && time != s->times.first && time != s->times.origin;
}

double counter_snapshot_end(const struct counter_snapshot *s)
{
    return fmax(s->totals.reach, s->times.latest);
}

/* ---- writing ---- */

static void add_padded(struct buffer *to, const void *bytes, size_t n)
{
    const uint64_t zeros = 0;
    if (!n) return;
    buffer_add(to, bytes, n);
    buffer_add(to, &zeros, padding_of(n));
}

void counter_past_add(const struct counter_snapshot *s, struct buffer *past)
{
    const struct stored_snapshot head = {s->definition, s->times,     s->totals,  (uint32_t)s->slot, s->is_by_key,
                                         s->n_blocks,   s->n_periods, s->prior.n, s->columns.n};
    add_padded(past, &head, sizeof head);
    add_padded(past, s->blocks, s->n_blocks * sizeof *s->blocks);
    add_padded(past, s->periods, s->n_periods * sizeof *s->periods);
    add_padded(past, s->prior.s, s->prior.n);
    add_padded(past, s->columns.s, s->columns.n);
}

void counter_past_hand_on(const struct counter_snapshot *s, const struct counter_cfg *heir, struct buffer *past)
{
    struct counter_snapshot renamed = *s;
    renamed.definition = counter_definition(heir);
    counter_past_add(&renamed, past);
}

static void add_totals(struct counter_snapshot *to, const struct counter_snapshot *from)
{
    to->times.folded = fmax(to->times.folded, from->times.folded);
    to->totals.n_groups += from->totals.n_groups;
    to->totals.state_bytes += from->totals.state_bytes;
    to->totals.n_marks += from->totals.n_marks;
    to->totals.n_pending += from->totals.n_pending;
    to->totals.n_latest += from->totals.n_latest;
    to->totals.unmarked = fmax(to->totals.unmarked, from->totals.unmarked);
    to->totals.reach = fmax(to->totals.reach, from->totals.reach);
}

static int compare_blocks(const void *a, const void *b)
{
    const struct snapshot_block *x = a, *y = b;
    if (x->first != y->first) return x->first < y->first ? -1 : 1;
    return (x->last > y->last) - (x->last < y->last);
}

static int compare_periods(const void *a, const void *b)
{
    const struct snapshot_period *x = a, *y = b;
    return (x->begin > y->begin) - (x->begin < y->begin);
}

/* Sorts a snapshot's counts of events by time interval, adds up those of the same interval, and returns how many
 * entries are left. */
static size_t join_periods(struct snapshot_period *v, size_t n)
{
    size_t n_left = 0;
    if (n) qsort(v, n, sizeof *v, compare_periods);
    for (size_t i = 0; i < n; i++) {
        if (n_left && v[n_left - 1].begin == v[i].begin)
            v[n_left - 1].n_pending += v[i].n_pending;
        else
            v[n_left++] = v[i];
    }
    return n_left;
}

enum status counter_past_unite(struct text parts, const struct counter_cfg *cfg, struct text prior, struct buffer *past,
                               struct error *err)
{
    const uint64_t definition = counter_definition(cfg);
    struct counter_snapshot all = counter_snapshot_empty();
    struct buffer blocks = {0}, periods = {0};
    for (struct counter_snapshot s; counter_past_next(&parts, &s);) {
        if (s.definition != definition) continue;
        add_padded(&blocks, s.blocks, s.n_blocks * sizeof *s.blocks);
        add_padded(&periods, s.periods, s.n_periods * sizeof *s.periods);
        add_totals(&s, &all);
        all = s;
    }
    all.prior = prior;
    all.blocks = (const void *)blocks.text;
    all.n_blocks = blocks.n / sizeof *all.blocks;
    if (blocks.text) qsort(blocks.text, all.n_blocks, sizeof *all.blocks, compare_blocks);
    all.periods = (const void *)periods.text;
    all.n_periods = join_periods((void *)periods.text, periods.n / sizeof *all.periods);
    counter_past_add(&all, past);
    bool failed = past->failed || blocks.failed || periods.failed;
    buffer_close(&blocks);
    buffer_close(&periods);
    return failed ? mem_error(err, "the states of counters", past->n) : ST_OK;
}
