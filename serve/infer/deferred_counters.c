#include "serve/infer/deferred_counters.h"

#include <math.h>
#include <string.h>

#include "data/counters/arithmetic/prior.h"

_Static_assert((int)CHUNK_ROWS <= (int)TOTALS_ROWS && (int)CHUNK_ROWS <= (int)HISTORY_BATCH, "a chunk is one batch");

enum { COUNTER_STEPS = 40 }; /* work counted against a request's limit for one counter of one row */

/* An expression in the counters' `of`, which several counters may share. */
struct noted_part {
    const char *text;
    struct counter_part_place place;
    uint64_t v[CHUNK_ROWS];
};

struct deferred_counter {
    const struct loaded_counter *loaded;
    struct totals_place place;
    struct asked_groups groups;
    double values[CHUNK_ROWS];
};

struct noted_clock {
    double asked[CHUNK_ROWS]; /* each row's own time, or INFINITY if it has none */
    double times[CHUNK_ROWS]; /* the time as of which each row's counters are computed */
};

struct deferred_counters {
    const struct mtps_model *model;
    struct deferred_counter *v; /* the counters; those with the same `of` and `time` are neighbours */
    size_t n;
    struct noted_part *parts;
    size_t n_parts;
    struct noted_clock *clocks; /* [n_clocks] the rows' times, for each distinct `time` expression */
    double *row_times;          /* [n_clocks] room for the times of one row */
};

/* ---- the plan ---- */

/* Computing a whole chunk at once gives only numbers. So it suits a counter only if the model reads the value as a
 * number, and not as a text. */
bool deferred_counters_suit(const struct loaded_counter *c)
{
    return counter_has_totals(c->cfg) && c->clock != SIZE_MAX && c->cfg->of.n > 0 &&
           (c->use == COLUMN_NUMBER || c->use == COLUMN_FLOAT);
}

static const uint64_t *add_part(struct deferred_counters *l, const char *text, struct counter_part_place place)
{
    for (size_t i = 0; i < l->n_parts; i++)
        if (!strcmp(l->parts[i].text, text)) return l->parts[i].v;
    l->parts[l->n_parts].text = text;
    l->parts[l->n_parts].place = place;
    return l->parts[l->n_parts++].v;
}

static void add_counter(struct deferred_counters *l, size_t index, struct arena *arena)
{
    const struct loaded_counter *loaded = &l->model->history.counters[index];
    const struct list_cfg *of = &loaded->cfg->of;
    const struct totals_place place = totals_cache_place(l->model, index);
    const uint64_t **parts;
    if (!ARENA_ARRAY(arena, parts, of->n)) return;
    for (size_t k = 0; k < of->n; k++) parts[k] = add_part(l, of->v[k], (struct counter_part_place){index, k});
    size_t at = l->n++;
    for (; at && l->v[at - 1].place.family > place.family; at--) l->v[at] = l->v[at - 1];
    l->v[at] =
        (struct deferred_counter){.loaded = loaded, .place = place, .groups = {.parts = parts, .n_parts = of->n}};
}

static bool is_chosen(const struct mtps_model *m, const bool *columns, size_t counter)
{
    for (size_t c = 0; c < m->schema->plan->n_columns; c++)
        if (columns[c] && m->inputs.columns[c].counter == &m->history.counters[counter]) return true;
    return false;
}

enum status deferred_counters_create(const struct mtps_model *m, const bool *columns, struct arena *arena,
                                     struct deferred_counters **out, struct error *err)
{
    struct deferred_counters *l;
    size_t n = 0, n_parts = 0;
    for (size_t i = 0; i < m->history.n_counters; i++) {
        if (!is_chosen(m, columns, i)) continue;
        n++;
        n_parts += m->history.counters[i].cfg->of.n;
    }
    if (!ARENA_ARRAY(arena, l, 1)) return arena_status(arena, "scorer", err);
    l->model = m;
    ARENA_ARRAY(arena, l->v, n);
    ARENA_ARRAY(arena, l->parts, n_parts);
    ARENA_ARRAY(arena, l->clocks, m->history.n_clocks);
    ARENA_ARRAY(arena, l->row_times, m->history.n_clocks);
    TRY(arena_status(arena, "scorer", err));
    for (size_t i = 0; i < m->history.n_counters; i++)
        if (is_chosen(m, columns, i)) add_counter(l, i, arena);
    *out = l;
    return arena_status(arena, "scorer", err);
}

const double *deferred_counters_values(const struct deferred_counters *l, size_t column)
{
    const struct deferred_counter *c = l->v;
    while (c->loaded != l->model->inputs.columns[column].counter) c++;
    return c->values;
}

/* ---- rows ---- */

size_t deferred_counters_n_parts(const struct deferred_counters *l)
{
    return l->n_parts;
}

struct counter_part_place deferred_counters_part(const struct deferred_counters *l, size_t k)
{
    return l->parts[k].place;
}

enum status deferred_counters_read_parts(const struct deferred_counters *l, struct row_parser *parser, uint64_t *parts,
                                         struct error *err)
{
    struct counter_reading *reading = row_history_begin_reading(&parser->history, parser->fields);
    for (size_t k = 0; k < l->n_parts; k++) TRY(counter_read_part(reading, l->parts[k].place, &parts[k], err));
    return ST_OK;
}

enum status deferred_counters_note(struct deferred_counters *l, struct row_parser *parser, const uint64_t *parts,
                                   size_t row, struct error *err)
{
    const struct row_history *h = &parser->history;
    for (size_t k = 0; k < l->n_parts; k++) l->parts[k].v[row] = parts[k];
    for (size_t k = 0; k < l->model->history.n_clocks; k++) l->clocks[k].asked[row] = h->times[k];
    return meter_add(&parser->meter, METER_VALUES, l->n * COUNTER_STEPS, err);
}

/* Converts each row's value of time expression k into the time as of which its counters are computed. It also
 * records how old those counters' states are at that time, for the warning about stale counters. Consecutive rows
 * with the same time, which is usual in a request, are handled together. */
static void read_clock(struct deferred_counters *l, struct row_history *h, size_t k, const bool *is_noted, size_t n)
{
    struct noted_clock *clock = &l->clocks[k];
    for (size_t row = 0; row < n;) {
        const double asked = l->row_times[k] = clock->asked[row];
        const double time = row_history_time(h, asked);
        size_t n_noted = 0;
        for (; row < n && clock->asked[row] == asked; row++) {
            clock->times[row] = time;
            n_noted += is_noted[row];
        }
        for (const struct deferred_counter *c = l->v; n_noted && c < l->v + l->n; c++)
            if (c->loaded->clock == k) counter_ages_note_rows(&h->ages, c->loaded, l->row_times, n_noted);
    }
}

/* ---- values ---- */

static void compute_from_totals(const struct deferred_counters *l, struct deferred_counter *c,
                                const struct row_history *h, const struct group_totals *const *entries)
{
    static const struct counter_totals none = {-(double)INFINITY, 0, 0};
    const struct counter_cfg *cfg = c->loaded->cfg;
    const bool learns_prior = counter_learns_prior(cfg);
    double priors[CHUNK_ROWS];
    struct totals_rows rows;
    rows.n = c->groups.n;
    rows.times = l->clocks[c->loaded->clock].times;
    rows.priors = priors;
    for (size_t i = 0; i < rows.n; i++) {
        const struct counter_totals *t = entries[i] ? &entries[i]->of[c->place.slot] : &none;
        rows.last[i] = t->last;
        rows.count[i] = t->n;
        rows.sum[i] = t->sum;
        priors[i] = cfg->prior;
    }
    for (size_t i = 0; learns_prior && i < rows.n; i++) priors[i] = row_history_prior(h, c->loaded, rows.times[i]);
    counter_totals_values(cfg, &rows, c->values);
}

/* A family of counters (those with the same `of` and `time`), with the cached totals of the group that each row of
 * the chunk belongs to. */
struct family_rows {
    struct deferred_counter *first, *end;
    const struct group_totals *entries[CHUNK_ROWS];
};

/* Computes one row's counters without the fast path of cached totals. That is needed if the row has no group, if its
 * time is too early for the totals (not after `settled`), or if the request has events for its group. */
static enum status correct_row(const struct deferred_counters *l, const struct family_rows *f, struct row_history *h,
                               size_t row, struct error *err)
{
    const struct group_totals *entry = f->entries[row];
    for (struct deferred_counter *c = f->first; c < f->end; c++) {
        const double *times = l->clocks[c->loaded->clock].times;
        if (!entry) {
            c->values[row] = NAN;
            continue;
        }
        h->has_early_row |= times[row] < l->model->counters.until;
        const bool is_settled = times[row] > entry->settled;
        if (is_settled && !(h->events.n_groups && c->loaded->takes_events)) continue;
        if (row && f->entries[row - 1] == entry && times[row - 1] == times[row]) {
            c->values[row] = c->values[row - 1];
            continue;
        }
        const uint64_t key = asked_groups_key(&c->groups, row, counter_states_seed(c->loaded->states));
        if (is_settled && !row_history_has_events(h, c->loaded, key)) continue;
        TRY(row_history_count_group(h, c->loaded, key, times[row], &c->values[row], err));
    }
    return ST_OK;
}

static enum status compute_family(struct deferred_counters *l, struct family_rows *f, struct row_history *h,
                                  struct error *err)
{
    const size_t n = f->first->groups.n;
    const double until = l->model->counters.until;
    bool may_have_events = false;
    double earliest[CHUNK_ROWS];
    for (size_t i = 0; i < n; i++) earliest[i] = INFINITY;
    for (struct deferred_counter *c = f->first; c < f->end; c++) {
        const double *times = l->clocks[c->loaded->clock].times;
        compute_from_totals(l, c, h, f->entries);
        may_have_events |= h->events.n_groups && c->loaded->takes_events;
        if (c > f->first && c->loaded->clock == c[-1].loaded->clock) continue;
        for (size_t i = 0; i < n; i++) earliest[i] = times[i] < earliest[i] ? times[i] : earliest[i];
    }
    for (size_t i = 0; i < n; i++)
        if (may_have_events || !f->entries[i] || earliest[i] <= until || earliest[i] <= f->entries[i]->settled)
            TRY(correct_row(l, f, h, i, err));
    return ST_OK;
}

enum status deferred_counters_compute(struct deferred_counters *l, struct row_history *h, struct totals_cache *cache,
                                      const bool *is_noted, size_t n, struct error *err)
{
    struct family_rows f;
    for (size_t row = 0; row < n; row++)
        for (size_t k = 0; !is_noted[row] && k < l->n_parts; k++) l->parts[k].v[row] = 0;
    for (size_t k = 0; k < l->model->history.n_clocks; k++) read_clock(l, h, k, is_noted, n);
    for (f.first = l->v; f.first < l->v + l->n; f.first = f.end) {
        const size_t family = f.first->place.family;
        for (f.end = f.first; f.end < l->v + l->n && f.end->place.family == family; f.end++) f.end->groups.n = n;
        TRY(totals_cache_find(cache, l->model, family, &f.first->groups, f.entries, err));
        TRY(compute_family(l, &f, h, err));
    }
    return ST_OK;
}
