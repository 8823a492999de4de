/* The table of a run's state. docs/spec/checkpoint-format.md describes the arrays. */
#include "worker/state/parts.h"

#include <assert.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/store/ckpt/state_parts.h"
#include "worker/state/part_functions.h"

struct part {
    const char *name;
    enum state_part arrays;
    enum state_moment moment;
    /* Whether this part of a run's state describes the followed log, as the counters do, and not the model. A
     * followed job loads such a part as in a resume even when its configuration has changed. */
    bool is_of_log;
    part_store *store;
    part_start *load;
    part_start *inherit;     /* loads this part from a hot start's old model; NULL: the part begins empty */
    const char *why_restart; /* the reason that a hot start's plan gives for beginning empty, or NULL */
    part_describe *describe;
    part_erase *erase; /* removes erased ids from this part; NULL: `mtps forget` leaves it as it is */
};

/* The parts of a run's state, in the order in which they are loaded, so a part may need those above it. All workers
 * make their collective calls in this order. */
static const struct part PARTS[] = {
    /* This part also holds the ids that `mtps forget` has erased, because the counters must go on ignoring the rows
     * of those ids. */
    {.name = "counters",
     .arrays = STATE_OF_COUNTERS,
     .moment = STATE_BEFORE_DATA,
     .is_of_log = true,
     .store = store_counters,
     .load = load_counters,
     .inherit = inherit_counters,
     .describe = describe_counters,
     .erase = erase_counters},

    {.name = "followed log",
     .arrays = STATE_OF_LOG,
     .moment = STATE_BEFORE_INTAKE,
     .is_of_log = true,
     .store = store_log,
     .load = load_log,
     .inherit = inherit_log,
     .erase = erase_log},

    /* This part drops the rows that the model has learnt from the test set. So it must come before the catalogue,
     * which reads the test rows. */
    {.name = "learnt files",
     .arrays = STATE_OF_LEARNT,
     .moment = STATE_BEFORE_SHAPE,
     .store = store_learnt,
     .load = load_learnt,
     .inherit = inherit_learnt,
     .describe = describe_learnt},

    /* The part "layout" has the batch size, the lanes, the number of rows and the data's columns, which exports and
     * later runs read. A resume computes all these anew. It loads only the batch settings that the run had earlier,
     * and the learning rate for its later epochs. */
    {.name = "layout",
     .arrays = STATE_OF_LAYOUT,
     .moment = STATE_BEFORE_MODEL,
     .store = store_layout,
     .load = load_layout},

    {.name = "calibration",
     .arrays = STATE_OF_CALIBRATION,
     .moment = STATE_BEFORE_MODEL,
     .store = store_calibration,
     .load = load_calibration,
     .describe = describe_calibration},

    /* The statistics of features and labels need no `describe` function: a hot start's plan reports each with its
     * feature or task. */
    {.name = "statistics",
     .arrays = STATE_OF_STATISTICS,
     .moment = STATE_BEFORE_MODEL,
     .store = store_statistics,
     .load = load_statistics,
     .inherit = inherit_statistics},

    {.name = "factors of scores",
     .arrays = STATE_OF_FACTORS,
     .moment = STATE_BEFORE_MODEL,
     .store = store_factors,
     .load = load_factors,
     .inherit = inherit_factors},

    {.name = "forms of the first layer",
     .arrays = STATE_OF_FORMS,
     .moment = STATE_BEFORE_MODEL,
     .store = store_forms,
     .load = load_forms,
     .inherit = inherit_forms},

    /* The catalogue and the seen items are one part, because a single reading of the rows collects both. */
    {.name = "catalogue and seen items",
     .arrays = STATE_OF_ITEMS,
     .moment = STATE_BEFORE_MODEL,
     .store = store_items,
     .load = load_items,
     .inherit = inherit_items,
     .describe = describe_items,
     .erase = erase_items},

    {.name = "factors of learning rates",
     .arrays = STATE_OF_RATES,
     .moment = STATE_AFTER_MODEL,
     .store = store_rates,
     .load = load_rates,
     .inherit = inherit_rates},

    /* This part, the record of changes to the learning rates, has no `load` function. The leader reads it at an
     * earlier point, when it compares a resume's settings with the checkpoint's. */
    {.name = "changes of learning rates",
     .arrays = STATE_OF_RATE_CHANGES,
     .moment = STATE_AFTER_MODEL,
     .store = store_rate_changes},

    {.name = "imported tables",
     .arrays = STATE_OF_IMPORTS,
     .moment = STATE_AFTER_MODEL,
     .store = store_imported,
     .load = load_imported,
     .inherit = inherit_imported},

    {.name = "first task",
     .arrays = STATE_OF_FIRST_TASK,
     .moment = STATE_AFTER_MODEL,
     .store = store_first_task,
     .load = load_first_task,
     .inherit = inherit_first_task},

    {.name = "steps and early stopping",
     .arrays = STATE_OF_PROGRESS,
     .moment = STATE_WITH_WEIGHTS,
     .store = store_progress,
     .load = load_progress,
     .inherit = inherit_progress,
     .describe = describe_progress},

    {.name = "balance",
     .arrays = STATE_OF_BALANCE,
     .moment = STATE_BEFORE_STEPS,
     .store = store_balance,
     .load = load_balance,
     .why_restart = "the tasks' weights follow the losses of the new run"},

    {.name = "staleness",
     .arrays = STATE_OF_STALENESS,
     .moment = STATE_BEFORE_STEPS,
     .store = store_stale,
     .load = load_stale,
     .why_restart = "the first steps use the newest parameters",
     .erase = erase_stale},

    {.name = "guard",
     .arrays = STATE_OF_GUARD,
     .moment = STATE_BEFORE_PASSES,
     .is_of_log = true,
     .store = store_guard,
     .load = load_guard,
     .why_restart = "a job compares only its own passes"},

    {.name = "evidence of the calibration",
     .arrays = STATE_OF_EVIDENCE,
     .moment = STATE_BEFORE_PASSES,
     .store = store_evidence,
     .load = load_evidence},

    /* The statistics by which serving detects skew. Only a followed job loads them; any other run measures them anew
     * for each checkpoint. */
    {.name = "profile of the rows",
     .arrays = STATE_OF_SKEW,
     .moment = STATE_BEFORE_PASSES,
     .is_of_log = true,
     .store = store_skew,
     .load = load_skew},
};

static_assert(sizeof PARTS / sizeof *PARTS == N_STATE_PARTS, "each part has a row");
static const struct part *const PARTS_END = PARTS + sizeof PARTS / sizeof *PARTS;

static bool owns(const struct part *p, const struct named_array *array)
{
    return state_part_of(array->name) == p->arrays;
}

static bool is_stored_in(const struct part *p, const struct ckpt *ckpt)
{
    size_t n;
    const struct named_array *arrays = ckpt_state(ckpt, &n);
    for (size_t i = 0; i < n; i++)
        if (owns(p, &arrays[i])) return true;
    return false;
}

static bool is_loaded(const struct part *p, struct state_origin origin)
{
    return origin.resumed || (origin.continues_job && p->is_of_log);
}

enum status state_start(enum state_moment moment, struct run_parts *state, struct state_origin origin,
                        struct error *err)
{
    struct ckpt *from = origin.resumed ? origin.resumed : origin.hot;
    assert(from || !origin.continues_job);
    if (from) TRY(ckpt_read_state(from, err));
    for (const struct part *p = PARTS; p < PARTS_END; p++) {
        assert(p == PARTS || p[-1].moment <= p->moment);
        part_start *start = is_loaded(p, origin) ? p->load : p->inherit;
        if (p->moment == moment && start) TRY(start(state, from, err));
    }
    return ST_OK;
}

enum status state_store(const struct run_parts *state, struct state_arrays *out, struct error *err)
{
    assert(state->session && state->progress && !out->n);
    for (const struct part *p = PARTS; p < PARTS_END; p++) {
        size_t first = out->n;
        TRY(p->store(state, out, err));
        for (size_t i = first; i < out->n; i++) assert(owns(p, &out->v[i]));
    }
    return state_arrays_status(out, err);
}

void state_note(struct state_notes *to, const char *name, struct hot_note note)
{
    if (to->n == to->capacity) {
        size_t capacity = array_next_capacity(to->capacity, to->n + 1);
        struct hot_note *larger = arena_take(to->arena, capacity, sizeof *larger);
        if (!larger) return;
        if (to->n) memcpy(larger, to->v, to->n * sizeof *larger);
        to->v = larger;
        to->capacity = capacity;
    }
    note.name = name;
    to->v[to->n++] = note;
}

enum status state_describe(const struct run_parts *state, struct state_origin origin, struct state_notes *out,
                           struct error *err)
{
    assert(origin.hot && !origin.resumed);
    for (const struct part *p = PARTS; p < PARTS_END; p++) {
        bool restarts = p->why_restart && !is_loaded(p, origin);
        if (restarts && is_stored_in(p, origin.hot)) state_note(out, p->name, note_restarted(p->why_restart, false));
        if (p->describe) p->describe(state, out);
    }
    return arena_status(out->arena, "the plan of the hot start", err);
}

enum status state_erase(struct state_erasing *e, struct error *err)
{
    size_t n;
    TRY(ckpt_read_state(e->ckpt, err));
    const struct named_array *stored = ckpt_state(e->ckpt, &n);
    state_arrays_lend(&e->arrays, stored, n);
    for (const struct part *p = PARTS; p < PARTS_END; p++)
        if (p->erase) TRY(p->erase(e, err));
    return state_arrays_status(&e->arrays, err);
}
