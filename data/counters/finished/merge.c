/* Counts rows that overlap with earlier runs (merge.h). Each partition (bin) of the rows is read twice. The first
 * reading finds the rows' groups, and which stored events the rows repeat. The second divides the rows among the
 * *eras*, the periods between the stored states of earlier runs (data/counters/overlap.h). */
#include "data/counters/finished/merge.h"

#include <assert.h>
#include <math.h>

#include "common/base/containers/array.h"
#include "data/counters/arithmetic/key.h"
#include "data/counters/finished/pieces.h"

/* What is known of one group, such as a user, among the rows that are being counted. */
struct merged_group {
    double withheld; /* the time of its earliest row that the data's `where` filters out */
    bool has_events; /* at least one of its rows adds an event to the counter */
};

struct counter_merge {
    const struct counter_merge_spec *spec;
    const struct counter_cfg *cfg;
    size_t n_eras;
    const struct counter_rows_spec *rows; /* receives the values or states; NULL in counter_merge_survey() */
    const struct planned_family *family;

    struct overlap overlap;
    struct merged_group *groups; /* [overlap.keys.n] an entry for each group that has rows */
    size_t max_groups;
    struct buffer parts;                 /* [overlap.keys.n][of.n] the hashes of each group's `of` values */
    struct counter_first_events *unseen; /* gets the events that the newest stored states lack; or NULL */
    struct spool eras;                   /* the rows, partitioned by the stored state that they continue */
    size_t era;                          /* the period between two stored states (overlap.h) that is being counted */

    struct buffer room, record, state;
};

static enum status no_memory(struct error *err)
{
    return mem_error(err, "the earlier states of counters", sizeof(struct merged_group));
}

static bool gives_states(const struct counter_merge *m)
{
    return m->rows->take_state != NULL;
}

static struct counter_merge begin_merge(const struct counter_merge_spec *spec, const struct counter_rows_spec *rows)
{
    const struct counter_plan *plan = spec->records->plan;
    const struct planned_family *f = &plan->families[spec->family];
    const size_t i = f->first + spec->counter;
    return (struct counter_merge){.spec = spec,
                                  .rows = rows,
                                  .family = f,
                                  .cfg = plan->counters[i],
                                  .n_eras = plan->snapshots[i].n + 1,
                                  .overlap = {.cfg = plan->counters[i],
                                              .snapshots = plan->snapshots[i],
                                              .tables = spec->tables,
                                              .counter = spec->counter,
                                              .columns = spec->records->columns,
                                              .are_new = spec->are_new,
                                              .again = spec->again,
                                              .replaced = spec->replaced},
                                  .eras = counter_spool(plan, spec->memory / 2)};
}

static void close_merge(struct counter_merge *m)
{
    overlap_close(&m->overlap);
    mem_free(m->groups);
    buffer_close(&m->parts);
    spool_close(&m->eras);
    buffer_close(&m->room);
    buffer_close(&m->record);
    buffer_close(&m->state);
}

/* Returns the era, a period between two stored states (overlap.h), in which counting stops for group i. The state at
 * the end of that era becomes the group's new state. Counting stops at the group's first row that `where` excludes,
 * or at the time spec->before if that is earlier. */
static size_t final_era(const struct counter_merge *m, size_t i)
{
    double end = fmin(m->groups[i].withheld, m->spec->before);
    return overlap_era_at(&m->overlap, &m->overlap.groups[i], end);
}

/* ---- reading a bin ---- */

typedef enum status record_visitor(struct counter_merge *m, const struct counter_row *row, uint64_t tag,
                                   struct error *err);

/* Whether a row is ignored altogether, because `where` excludes it and it is older than all rows that `where`
 * selects. If an earlier run has counted such a row, it is not subtracted from the stored counts. */
static bool is_ignored(const struct counter_merge *m, const struct counter_record *r)
{
    return r->tag == COUNTER_WITHHELD && r->time < m->spec->records->spans[m->spec->family].first;
}

static enum status visit_bin(struct counter_merge *m, record_visitor *visit, struct error *err)
{
    const struct spool *spool = m->spec->spool;
    const size_t bin = m->spec->bin;
    const uint64_t seed = counter_key_begin(m->cfg->name);
    for (size_t chunk = 0; chunk < spool_n_chunks(spool, bin); chunk++) {
        struct text set;
        TRY(spool_read_chunk(spool, bin, chunk, &m->room, &set, err));
        for (size_t at = 0; at < set.n;) {
            const struct counter_record *r = (const void *)(set.s + at);
            struct counter_row row = counter_record_row_of(m->family->family, m->spec->counter, r);
            row.key = group_hash(seed, row.parts, m->cfg->of.n);
            if (!is_ignored(m, r)) TRY(visit(m, &row, r->tag, err));
            at += r->size;
        }
    }
    return ST_OK;
}

static enum status add_group(struct counter_merge *m, const struct counter_row *row, size_t i, struct error *err)
{
    TRY(ARRAY_NEED(m->groups, m->max_groups, i + 1, "counters", err));
    m->groups[i] = (struct merged_group){.withheld = INFINITY};
    buffer_add(&m->parts, row->parts, m->cfg->of.n * sizeof *row->parts);
    return m->parts.failed ? no_memory(err) : ST_OK;
}

static enum status note_row(struct counter_merge *m, const struct counter_row *row, uint64_t tag, struct error *err)
{
    size_t n = m->overlap.keys.n;
    struct overlap_row noted;
    TRY(overlap_note(&m->overlap, row, &noted, err));
    if (noted.group == n) TRY(add_group(m, row, n, err));
    if (isnan(row->event.known)) return ST_OK;
    struct merged_group *g = &m->groups[noted.group];
    if (tag == COUNTER_WITHHELD)
        g->withheld = fmin(g->withheld, row->event.time);
    else if (m->unseen && noted.adds_to_prior)
        counter_first_events_add(m->unseen, row->event.time, row->event.number);
    return ST_OK;
}

static enum status survey_row(struct counter_merge *m, const struct counter_row *row, uint64_t tag, struct error *err)
{
    const struct counter_event *e = &row->event;
    if (e->time <= m->family->end) return note_row(m, row, tag, err);
    overlap_note_later(&m->overlap, e->time);
    if (m->unseen && !isnan(e->known)) counter_first_events_add(m->unseen, e->time, e->number);
    return ST_OK;
}

enum status counter_merge_survey(const struct counter_merge_spec *spec, struct overlap_evidence *evidence,
                                 struct counter_first_events *unseen, struct error *err)
{
    struct counter_merge m = begin_merge(spec, NULL);
    m.unseen = unseen;
    enum status st = visit_bin(&m, survey_row, err);
    overlap_evidence_add(evidence, &m.overlap.evidence);
    close_merge(&m);
    return st;
}

/* ---- dividing it ---- */

static enum status add_to_era(void *merge, size_t era, const struct counter_row *row, uint64_t tag, struct error *err)
{
    struct counter_merge *m = merge;
    buffer_clear(&m->record);
    counter_record_add(m->rows->family, row, tag, &m->record);
    if (m->record.failed) return no_memory(err);
    return spool_add(&m->eras, era, m->record.text, m->record.n, err);
}

static enum status divide_row(struct counter_merge *m, const struct counter_row *row, uint64_t tag, struct error *err)
{
    if (tag == COUNTER_WITHHELD) return ST_OK;
    if (gives_states(m)) tag = COUNTER_NO_TAG;
    const struct overlap *o = &m->overlap;
    size_t i = key_set_find(&o->keys, row->key);
    struct overlap_eras eras = overlap_eras_of(o, &o->groups[i], row, tag);
    if (gives_states(m) && eras.of_event != OVERLAP_NO_ERA) {
        size_t era = final_era(m, i);
        bool is_counted = !eras.is_surplus && overlap_has_folded(o, &o->groups[i], era, row->event.known);
        eras.of_event = is_counted ? OVERLAP_NO_ERA : era;
    }
    m->groups[i].has_events |= eras.of_event != OVERLAP_NO_ERA;
    return overlap_divide(eras, row, tag, add_to_era, m, err);
}

static enum status add_unrepeated(struct counter_merge *m, size_t i, size_t era, struct error *err)
{
    struct merged_group *g = &m->groups[i];
    const uint64_t *parts = (const void *)m->parts.text;
    struct counter_row row = {.key = m->overlap.keys.keys[i], .parts = parts + i * m->cfg->of.n};
    struct counter_kept kept = overlap_pending_begin(&m->overlap, era, row.key);
    while (overlap_next_unrepeated(&m->overlap, era, &kept, &row.event)) {
        if (row.event.time >= m->spec->before) continue;
        g->has_events = true;
        TRY(add_to_era(m, era, &row, COUNTER_NO_TAG, err));
    }
    return ST_OK;
}

static enum status divide_bin(struct counter_merge *m, struct error *err)
{
    for (size_t i = 0; i < m->overlap.keys.n; i++)
        for (size_t e = 1; e < m->n_eras; e++)
            if (!gives_states(m) || e == final_era(m, i)) TRY(add_unrepeated(m, i, e, err));
    return visit_bin(m, divide_row, err);
}

/* ---- running it ---- */

static struct text folded_part(struct counter_merge *m, struct text state)
{
    buffer_clear(&m->state);
    counter_state_folded_part(m->cfg, state, &m->state);
    return (struct text){m->state.text, m->state.failed ? 0 : m->state.n};
}

static struct text find_state(void *arg, const struct counter_group *group)
{
    struct counter_merge *m = arg;
    const struct overlap *o = &m->overlap;
    return folded_part(m, o->groups[key_set_find(&o->keys, group->key)].states[m->era]);
}

static enum status take_values(void *arg, const struct counter_record *row, const struct counter_value *values,
                               struct error *err)
{
    const struct counter_merge *m = arg;
    const struct counter_rows_spec *rows = m->rows;
    if (m->state.failed) return no_memory(err);
    return rows->take_values(rows->arg, row, values, err);
}

static enum status take_state(void *arg, const struct counter_group *group, struct text state, struct error *err)
{
    const struct counter_merge *m = arg;
    const struct counter_rows_spec *rows = m->rows;
    if (m->state.failed) return no_memory(err);
    return rows->take_state(rows->arg, group, state, err);
}

static enum status run_eras(struct counter_merge *m, struct error *err)
{
    struct counter_rows_spec rows = *m->rows;
    rows.find_state = find_state;
    rows.take_values = rows.take_values ? take_values : NULL;
    rows.take_state = rows.take_state ? take_state : NULL;
    rows.arg = m;
    for (m->era = 0; m->era < m->n_eras; m->era++)
        TRY(counter_pieces_run(&rows, &m->eras, m->era, m->eras.memory, err));
    spool_close(&m->eras);
    return ST_OK;
}

static enum status run_merge(struct counter_merge *m, struct error *err)
{
    TRY(visit_bin(m, note_row, err));
    TRY(divide_bin(m, err));
    TRY(run_eras(m, err));
    const uint64_t *parts = (const void *)m->parts.text;
    for (size_t i = 0; gives_states(m) && i < m->overlap.keys.n; i++) {
        const struct overlap_group *g = &m->overlap.groups[i];
        const struct counter_group group = {0, m->overlap.keys.keys[i], parts + i * m->cfg->of.n};
        if (!m->groups[i].has_events) TRY(take_state(m, &group, folded_part(m, g->states[final_era(m, i)]), err));
    }
    return ST_OK;
}

enum status counter_merge_run(const struct counter_merge_spec *spec, const struct counter_rows_spec *rows,
                              struct error *err)
{
    struct counter_merge m = begin_merge(spec, rows);
    enum status st = run_merge(&m, err);
    close_merge(&m);
    return st;
}
