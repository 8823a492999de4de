/* Counters are computed in a pass of their own:
 *
 *   1. Each member reads its ranges, and sends each row to the owner of its group (counter_scan.h).
 *      So it does with the files that come before these (counter_history.h).
 *   2. The members tell each other the first events that they have read, which give the priors.
 *   3. Each member works out the values of its groups, bin by bin (counter_pieces.h), and sends
 *      them back to the rows (counter_values.h).
 *
 * Readers then find rows by range and line (counter_lines.h). */
#include "data/raw/join/raw_counters.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "data/raw/join/counter_history.h"
#include "data/raw/join/counter_pieces.h"

struct raw_counters {
    struct counter_plan plan;
    struct counter_lines lines;
    struct counter_values *values;
};

void raw_counters_destroy(struct raw_counters *c)
{
    if (!c) return;
    counter_values_destroy(c->values);
    counter_lines_close(&c->lines);
    counter_plan_close(&c->plan);
    mem_free(c);
}

/* The state of the pass, for values or for final states. */
struct counting {
    const struct counter_plan *plan;
    struct counter_records records;
    struct buffer *prior_bytes; /* [plan->n] */
    struct text *priors;        /* [plan->n] the same */
    size_t family;              /* that is being worked on */
    const struct raw_assignment *assignment;
    struct counter_values *values;
    struct record_exchange exchange;
    const struct raw_counters_states *states;
};

static void close_counting(struct counting *g)
{
    for (size_t i = 0; g->prior_bytes && i < g->plan->n; i++)
        buffer_close(&g->prior_bytes[i]);
    mem_free(g->prior_bytes);
    mem_free(g->priors);
    counter_records_close(&g->records);
}

static enum status open_counting(struct counting *g, struct error *err)
{
    g->prior_bytes = mem_zeroed(g->plan->n + 1, sizeof *g->prior_bytes);
    g->priors = mem_zeroed(g->plan->n + 1, sizeof *g->priors);
    if (!g->prior_bytes || !g->priors) return mem_error(err, "counters", g->plan->n);
    return counter_records_open(g->plan, &g->records, err);
}

/* ---- priors ---- */

static enum status merge_prior(void *arg, UNUSED size_t from, struct text state,
                               UNUSED struct error *err)
{
    counter_first_events_merge(arg, state);
    return ST_OK;
}

/* Collective. */
static enum status find_prior(struct counting *g, size_t i, struct error *err)
{
    const struct team *team = g->assignment->team;
    struct counter_first_events *first = &g->records.first[i];
    struct buffer *state = &g->prior_bytes[i];
    TRY(team_agree(team, counter_first_events_save(first, state, err), err));
    counter_first_events_close(first);
    TRY(team_gather(team, state, merge_prior, first, err));
    buffer_clear(state);
    TRY(team_agree(team, counter_first_events_save(first, state, err), err));
    TRY(team_tell(team, state, err));
    g->priors[i] = (struct text){state->text, state->n};
    return ST_OK;
}

static enum status find_priors(struct counting *g, struct error *err)
{
    for (size_t i = 0; i < g->plan->n; i++)
        if (counter_learns_prior(g->plan->counters[i])) TRY(find_prior(g, i, err));
    return ST_OK;
}

/* ---- groups ---- */

static enum status send_values(void *arg, const struct counter_record *row,
                               const struct counter_value *values, struct error *err)
{
    struct counting *g = arg;
    return counter_values_send(g->values, &g->exchange, g->family, row->tag, values, err);
}

static enum status give_state(void *arg, const struct counter_group *group,
                              struct text state, struct error *err)
{
    const struct counting *g = arg;
    size_t counter = g->plan->which[g->plan->families[g->family].first + group->counter];
    return g->states->take(g->states->arg, counter, group->key, state, err);
}

static enum status run_families(struct counting *g, struct error *err)
{
    const struct raw_assignment *a = g->assignment;
    for (g->family = 0; g->family < g->plan->n_families; g->family++) {
        const struct planned_family *f = &g->plan->families[g->family];
        const struct counter_rows_spec spec = {
            .family = f->family,
            .priors = g->priors + f->first,
            .take_values = g->values ? send_values : NULL,
            .take_state = g->states ? give_state : NULL,
            .horizon = INFINITY,
            .arg = g};
        for (size_t bin = 0; bin < COUNTER_BINS; bin++) {
            TRY(counter_pieces_run(&spec, &g->records.spool,
                                   g->family * COUNTER_BINS + bin,
                                   counter_memory(g->plan, MEMORY_OF_PIECES), err));
            if (a->progress) TRY(a->progress(a->arg, 0, 0, err));
        }
    }
    return ST_OK;
}

/* ---- values ---- */

/* Collective. If an earlier file is cut, those files are read again, each as one range. */
static enum status scan_earlier(struct counting *g, struct counter_history *history,
                                struct error *err)
{
    const struct team *team = g->assignment->team;
    bool is_cut;
    enum status st = counter_history_scan(history, &g->records, &is_cut, err);
    if (st == ST_OK && is_cut) {
        counter_records_close(&g->records);
        TRY(team_agree(team, counter_records_open(g->plan, &g->records, err), err));
        history->whole_files = true;
        st = counter_history_scan(history, &g->records, &is_cut, err);
    }
    if (st == ST_NOINPUT)
        error_hint(err, st,
                   "counters go on from the training files, so those must be there; a "
                   "bundle that "
                   "is exported with --with-counters does not need them");
    return st == ST_OK ? st : error_wrap(err, st, "data.eval_counters: continued");
}

static enum status scan_all(struct counting *g, const struct raw_counters_spec *spec,
                            struct counter_lines *lines, bool *cut, struct error *err)
{
    const struct source_cfg *earlier[COUNTER_MOST_EARLIER];
    struct counter_history history = {
        .sources = earlier,
        .n = counter_earlier_sources(spec->data, spec->source, earlier),
        .counted = g->assignment,
        .whole_files = team_size(g->assignment->team) == 1};
    /* Rows that are only scored have no outcomes, and then see those of the earlier files. */
    const struct counter_scan_spec scan = {.source = spec->source,
                                           .assignment = g->assignment,
                                           .lines = lines,
                                           .events_optional = history.n > 0};
    TRY(scan_earlier(g, &history, err));
    TRY(counter_scan(&scan, &g->records, cut, err));
    counter_lines_finish(lines);
    return ST_OK;
}

static enum status compute_values(struct counting *g,
                                  const struct raw_counters_spec *spec,
                                  struct raw_counters *c, bool *cut, struct error *err)
{
    const struct team *team = g->assignment->team;
    enum status st = counter_plan_open(spec->data, spec->which, spec->n, &c->plan, err);
    TRY(team_agree(team, st == ST_OK ? open_counting(g, err) : st, err));
    c->lines.spool.memory = counter_memory(&c->plan, MEMORY_OF_LINES);
    c->lines.spool.dir = c->plan.dir;
    TRY(scan_all(g, spec, &c->lines, cut, err));
    TRY(find_priors(g, err));

    const struct counter_values_spec values = {&c->plan, team, c->lines.n_rows,
                                               spec->uses};
    TRY(team_agree(team, counter_values_create(&values, &c->values, err), err));
    g->values = c->values;
    g->exchange = (struct record_exchange){.team = team,
                                           .memory = counter_round_bytes(&c->plan),
                                           .take = counter_values_take,
                                           .arg = c->values};
    st = record_exchange_begin(&g->exchange, err);
    TRY(record_exchange_end(&g->exchange, st == ST_OK ? run_families(g, err) : st, err));
    spool_close(&g->records.spool);
    return team_agree(team, counter_values_finish(c->values, err), err);
}

enum status raw_counters_create(const struct raw_counters_spec *spec,
                                const struct raw_assignment *assignment, bool *cut,
                                struct raw_counters **out, struct error *err)
{
    assert(spec->n > 0);
    struct raw_counters *c = mem_zeroed(1, sizeof *c);
    if (!c)
        return team_agree(assignment->team, mem_error(err, "counters", sizeof *c), err);
    struct counting g = {.plan = &c->plan, .assignment = assignment};
    enum status st = compute_values(&g, spec, c, cut, err);
    close_counting(&g);
    if (st == ST_OK)
        *out = c;
    else
        raw_counters_destroy(c);
    return st;
}

enum status raw_counters_of_files(const struct raw_counters_spec *spec,
                                  struct raw_counters **out, struct error *err)
{
    struct raw_ranges files;
    TRY(raw_ranges_list(spec->source, UINT64_MAX, &files, err));
    size_t *own = mem_array(files.n, sizeof *own);
    bool *cut = mem_array(files.n_files, sizeof *cut);
    for (size_t i = 0; own && i < files.n; i++) own[i] = i;
    const struct raw_assignment all = {.all = &files, .own = own, .n_own = files.n};
    enum status st = own && cut ? raw_counters_create(spec, &all, cut, out, err)
                                : mem_error(err, "counters", files.n * sizeof *own);
    mem_free(cut);
    mem_free(own);
    raw_ranges_close(&files);
    return st;
}

void raw_counters_cursor_close(struct raw_counters_cursor *cursor)
{
    buffer_close(&cursor->lines.room);
    counter_block_close(&cursor->block);
}

enum status raw_counters_get(const struct raw_counters *c,
                             struct raw_counters_cursor *cursor,
                             const struct raw_row *row, struct raw_counters_row *out,
                             struct error *err)
{
    struct counted_line found;
    TRY(counter_lines_find(&c->lines, &cursor->lines, row, &found, err));
    out->fault = found.fault;
    if (found.row != UINT64_MAX)
        return counter_values_get(c->values, found.row, &cursor->block, out->cells,
                                  out->fields, err);
    memset(out->fields, 0, c->plan.n * sizeof *out->fields);
    return ST_OK;
}

/* ---- final states ---- */

static enum status compute_states(struct counting *g, struct error *err)
{
    const struct raw_counters_states *spec = g->states;
    const struct counter_history history = {.sources = spec->sources,
                                            .n = spec->n_sources,
                                            .counted = g->assignment,
                                            .whole_files = true,
                                            .skips = spec->skips,
                                            .arg = spec->arg,
                                            .before = spec->before,
                                            .where = spec->where};
    bool is_cut;
    TRY(open_counting(g, err));
    TRY(counter_history_scan(&history, &g->records, &is_cut, err));
    assert(!is_cut);
    TRY(find_priors(g, err));
    for (size_t i = 0; i < g->plan->n; i++)
        if (g->priors[i].n)
            TRY(spec->take(spec->arg, g->plan->which[i],
                           counter_prior_key(g->plan->counters[i]), g->priors[i], err));
    return run_families(g, err);
}

enum status raw_counters_final_states(const struct raw_counters_states *spec,
                                      double *latest, struct error *err)
{
    const struct raw_ranges no_files = {0};
    const struct raw_assignment alone = {.all = &no_files};
    struct counter_plan plan;
    struct counting g = {.plan = &plan, .assignment = &alone, .states = spec};
    *latest = NAN;
    if (!spec->n) return ST_OK;
    enum status st = counter_plan_open(spec->data, spec->which, spec->n, &plan, err);
    if (st == ST_OK) st = compute_states(&g, err);
    if (st == ST_OK && isfinite(g.records.latest)) *latest = g.records.latest;
    close_counting(&g);
    counter_plan_close(&plan);
    return st;
}
