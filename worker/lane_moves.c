/* Moves lanes between workers (lane_moves.h). Each worker keeps samples of its busy time. At a check the leader
 * gathers them, decides (deal/choice.h), and tells all the new assignment of lanes and when the next check is.
 * Samples and checks are counted in steps, so the workers need no message in between. */
#include "worker/lane_moves.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "worker/deal/choice.h"
#include "worker/deal/script.h"
#include "worker/deal/split.h"

enum { FIRST_CHECK = 4 }; /* the steps before the workers' speeds are first compared */

struct order {
    uint64_t next_check, sample_steps;
    size_t before[]; /* each worker's first lane, as in struct lane_table */
};

struct lane_moves {
    const struct crew *crew;
    struct order *order;
    size_t order_bytes, table_bytes;
    size_t *before; /* each worker's first lane in the current assignment */
    /* The samples of busy and total time since lanes were last reconsidered, in a ring, and the one that is being
     * taken. */
    double busy_s[DEAL_MOST_SAMPLES], seconds[DEAL_MOST_SAMPLES];
    uint64_t n_samples, steps;
    double busy_before_s, train_before_s; /* the busy and the total training seconds when the current sample began */
    /* Only the leader uses the members below. */
    const char *script;         /* fixed shares of lanes (deal/script.h), or NULL */
    struct deal_choice *choice; /* assigns lanes by the workers' measured speeds, or NULL */
    double *all_busy_s;         /* [DEAL_MOST_SAMPLES, n_workers] */
    struct arena arena;
};

/* ---- the leader ---- */

static enum status follow_script(struct lane_moves *m, uint64_t step, struct error *err)
{
    size_t n = m->crew->n_workers, *before = m->order->before;
    TRY(deal_script_read(m->script, step, n, before + 1, &m->order->next_check, err));
    for (size_t w = 0; w < n; w++) before[w + 1] += before[w];
    return ST_OK;
}

static enum status first_order(struct train_run *r, struct error *err)
{
    struct lane_moves *m = r->moves;
    size_t n = m->crew->n_workers, groups = deal_groups(r->settings->train.lanes, n);
    m->order->sample_steps = 1;
    m->order->next_check = groups > n ? r->state.step + FIRST_CHECK : UINT64_MAX;
    m->script = getenv(DEAL_SCRIPT_VARIABLE);
    if (m->script && *m->script) return follow_script(m, r->state.step, err);
    if (groups > n) TRY(deal_choice_create(groups, n, &m->choice, err));
    return deal_split_equally(groups, n, m->order->before, err);
}

static enum status take_samples(void *arg, size_t worker, const struct message *message, struct error *err)
{
    struct lane_moves *m = arg;
    double busy_s[DEAL_MOST_SAMPLES];
    if (message->bytes != sizeof busy_s)
        return error_set(err, ST_PEER, "worker %zu sent a malformed report of its speed (%zu bytes)", worker,
                         message->bytes);
    memcpy(busy_s, message->data, sizeof busy_s);
    for (size_t i = 0; i < DEAL_MOST_SAMPLES; i++) m->all_busy_s[i * m->crew->n_workers + worker] = busy_s[i];
    return ST_OK;
}

static void say_move(const struct train_run *r, const struct deal_verdict *v)
{
    const struct crew *c = r->spec->crew;
    const struct lane_table next = {c->n_workers, r->moves->order->before};
    size_t lanes = r->settings->train.lanes;
    log_line(LOG_PIPED, "job",
             "lanes move at step %llu, which should save %.0f%% of the time: "
             "worker %zu on %s goes from %zu to %zu of %zu lanes",
             (unsigned long long)r->state.step, 100 * v->gain, v->worker,
             transport_host(c->net, c->topology->worker_rank[v->worker]),
             lane_table_count(r->lane_table, lanes, v->worker), lane_table_count(next, lanes, v->worker), lanes);
}

static uint64_t steps_left(const struct train_run *r)
{
    uint64_t end = r->expected_end ? r->expected_end : TRAINER_NO_END;
    if (r->until && r->until < end) end = r->until;
    return end > r->state.step ? end - r->state.step : 0;
}

static enum status next_order(struct train_run *r, struct error *err)
{
    struct lane_moves *m = r->moves;
    struct deal_verdict v;
    if (!m->choice) return follow_script(m, r->state.step, err);
    uint64_t oldest = m->n_samples > DEAL_MOST_SAMPLES ? m->n_samples - DEAL_MOST_SAMPLES : 0;
    for (uint64_t i = oldest; i < m->n_samples; i++)
        deal_choice_add(m->choice, m->order->sample_steps, m->seconds[i % DEAL_MOST_SAMPLES],
                        m->all_busy_s + i % DEAL_MOST_SAMPLES * m->crew->n_workers);
    TRY(deal_choice_decide(m->choice, steps_left(r), m->order->before, &v, err));
    m->order->sample_steps = v.sample_steps;
    m->order->next_check = r->state.step + v.n_samples * v.sample_steps;
    if (v.gain > 0) say_move(r, &v);
    return ST_OK;
}

/* ---- all workers ---- */

enum status lane_moves_open(struct train_run *r, struct error *err)
{
    size_t n = r->spec->crew->n_workers;
    r->lane_table = lane_table_even(n);
    if (n == 1) return ST_OK;
    struct lane_moves *m = r->moves = mem_zeroed(1, sizeof *m);
    if (!m) return mem_error(err, "the table of lanes", sizeof *m);
    m->crew = r->spec->crew;
    m->table_bytes = (n + 1) * sizeof *m->before;
    m->order_bytes = sizeof *m->order + m->table_bytes;
    m->order = arena_own(&m->arena, mem_zeroed(1, m->order_bytes), 1, m->order_bytes);
    r->lane_table.before = ARENA_ARRAY(&m->arena, m->before, n + 1);
    ARENA_ARRAY(&m->arena, m->all_busy_s, DEAL_MOST_SAMPLES * n);
    TRY(arena_status(&m->arena, "the table of lanes", err));
    if (leads(r)) TRY(first_order(r, err));
    TRY(crew_tell(m->crew, m->order, m->order_bytes, "the table of lanes", err));
    memcpy(m->before, m->order->before, m->table_bytes);
    return ST_OK;
}

void lane_moves_close(struct lane_moves *m)
{
    if (!m) return;
    deal_choice_destroy(m->choice);
    arena_close(&m->arena);
    mem_free(m);
}

/* Returns the seconds that this worker has spent computing. Waiting for rows is left out, because with data.one_pass
 * all workers wait for the slowest reader, so it says nothing about this worker's speed. */
static double total_busy_s(const struct train_run *r)
{
    struct stage_times t;
    trainer_times(r->trainer, &t);
    return t.keys + t.model;
}

static void begin_sample(struct train_run *r)
{
    r->moves->steps = 0;
    r->moves->busy_before_s = total_busy_s(r);
    r->moves->train_before_s = r->train_s;
}

static void count_step(struct train_run *r)
{
    struct lane_moves *m = r->moves;
    if (++m->steps < m->order->sample_steps) return;
    size_t i = m->n_samples++ % DEAL_MOST_SAMPLES;
    m->busy_s[i] = total_busy_s(r) - m->busy_before_s;
    m->seconds[i] = r->train_s - m->train_before_s;
    begin_sample(r);
}

static enum status move(struct train_run *r, struct error *err)
{
    struct lane_moves *m = r->moves;
    double start = clock_seconds();
    TRY(trainer_settle(r->trainer, err));
    TRY(dwa_share(r->dwa, err));
    memcpy(m->before, m->order->before, m->table_bytes);
    if (session_follows(r->spec->session)) return ST_OK;
    TRY(trainer_move(r->trainer, m->crew, err));
    /* Wait for the servers, so that the measured time covers the whole move. They answer only once the slowest
     * worker has its rows. */
    TRY(trainer_settle(r->trainer, err));
    double seconds = clock_seconds() - start;
    r->train_s += seconds;
    if (m->choice) deal_choice_moved(m->choice, seconds);
    log_line(LOG_DETAIL, "job", "the move took %.2f s, and this worker has %zu lanes now", seconds,
             trainer_n_lanes(r->trainer));
    return ST_OK;
}

static enum status check(struct train_run *r, struct error *err)
{
    struct lane_moves *m = r->moves;
    TRY(crew_gather(m->crew, m->busy_s, sizeof m->busy_s, "speeds of workers", take_samples, m, err));
    if (leads(r)) TRY(next_order(r, err));
    TRY(crew_tell(m->crew, m->order, m->order_bytes, "the table of lanes", err));
    if (memcmp(m->before, m->order->before, m->table_bytes)) TRY(move(r, err));
    m->n_samples = 0;
    begin_sample(r);
    return ST_OK;
}

enum status lane_moves_after_step(struct train_run *r, struct error *err)
{
    struct lane_moves *m = r->moves;
    if (!m || r->state.stopped_early) return ST_OK;
    count_step(r);
    bool is_over = r->state.step == trainer_end_step(r->trainer);
    /* In a followed job, lanes move only between passes, where that costs nothing. */
    bool can_move = session_follows(r->spec->session) ? is_over : trainer_can_move(r->trainer);
    if (can_move && r->state.step >= m->order->next_check) TRY(check(r, err));
    if (is_over) m->busy_before_s -= total_busy_s(r); /* total_busy_s() restarts at 0 in the next pass */
    return ST_OK;
}
