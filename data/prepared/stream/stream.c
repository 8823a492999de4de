/* The stream of training batches. It takes its rows from shuffle windows or in the order of the files, and builds
 * batches ahead for the steps whose rows are in memory. */
#include "data/prepared/read/label_uses.h"
#include "data/prepared/stream/stream.h"

#include <assert.h>

#include "data/prepared/dataset_impl.h"
#include "data/prepared/pass/feed.h"
#include "data/prepared/stream/ahead.h"
#include "data/prepared/stream/passes.h"
#include "data/prepared/stream/windows.h"

struct stream {
    struct stream_spec spec;
    struct record record;
    struct windows *windows; /* gives the rows if they are shuffled; otherwise NULL, and `passes` gives them */
    struct passes *passes;
    uint64_t first_step; /* the run's step that counts as step 0 in `spec` and in the members below */
    uint64_t step;
    struct ahead *ahead;
};

uint64_t stream_steps_per_epoch(uint64_t rows, size_t batch_size, size_t n_lanes)
{
    uint64_t lane_rows = batch_size / n_lanes, longest = (rows + n_lanes - 1) / n_lanes;
    return (longest + lane_rows - 1) / lane_rows;
}

/* Opens the source of the training rows: windows.h if they are shuffled, and passes.h if they keep their order or
 * come from data.one_pass. */
static enum status open_source(struct stream *s, const struct dataset *d, const struct fit *fit, struct error *err)
{
    size_t lane_rows = s->spec.batch_size / s->spec.n_lanes;
    size_t n_own = s->spec.lane_end - s->spec.lane_first;
    /* The batches that are built ahead have at most the rows of one shuffle window, whatever the number of lanes. */
    size_t window_steps = d->spec.schema->settings->data.shuffle_window / lane_rows / (n_own ? n_own : 1);
    TRY(record_open(d->spec.schema, fit, dataset_negative_weight(d), &s->record, err));
    if (d->uses && d->uses->changed) s->record.uses = d->uses;
    TRY(ahead_create(&s->record, &s->spec, window_steps ? window_steps : 1, &s->ahead, err));
    if (d->spec.schema->settings->data.shuffle && !s->spec.position)
        return windows_open(d, &s->record, &s->spec, &s->windows, err);
    return passes_open(d, &s->record, &s->spec, &s->passes, err);
}

enum status stream_open(struct dataset *train, const struct fit *fit, const struct stream_spec *spec,
                        struct stream **out, struct error *err)
{
    if (!dataset_rows(train)) return error_set(err, ST_DATA, "no rows to train on");
    struct stream *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "stream", sizeof *s);
    s->spec = *spec;
    if (!spec->n_slots) s->spec.n_slots = STREAM_SLOTS;
    if (!spec->shapes.n_earlier) {
        s->spec.shapes = feed_shapes(train, spec->batch_size, spec->n_lanes);
        s->spec.shapes.now.sweeps = spec->shapes.now.sweeps;
    }
    assert(s->spec.shapes.now.batch_size == spec->batch_size);
    assert(s->spec.shapes.now.lanes == spec->n_lanes);
    assert(s->spec.shapes.now.first_step <= spec->start_step);
    s->first_step = train->first_step;
    s->spec.start_step -= s->first_step;
    s->spec.end_step -= s->first_step;
    if (s->first_step) s->spec.seed = hash_pair(spec->seed, s->first_step);
    enum status st = open_source(s, train, fit, err);
    if (st == ST_OK)
        *out = s;
    else
        stream_close(s);
    return st;
}

void stream_close(struct stream *s)
{
    if (!s) return;
    windows_close(s->windows);
    passes_close(s->passes);
    ahead_destroy(s->ahead);
    record_close(&s->record);
    mem_free(s);
}

enum status stream_reach(struct stream *s, uint64_t step, bool *ended, struct error *err)
{
    s->step = step - s->first_step;
    *ended = false;
    return s->passes ? passes_reach(s->passes, s->step, ended, err) : ST_OK;
}

static enum status rows_of(void *arg, size_t lane, struct batch_rows *rows, struct error *err)
{
    struct stream *s = arg;
    if (s->windows) return windows_rows(s->windows, lane, rows, err);
    passes_rows(s->passes, lane, rows);
    return ST_OK;
}

const struct record *stream_record(const struct stream *s)
{
    return &s->record;
}

enum status stream_rows(struct stream *s, size_t lane, struct batch_rows *out, struct error *err)
{
    *out = (struct batch_rows){.step = s->step, .trains = true, .seed = s->spec.seed};
    return rows_of(s, lane - s->spec.lane_first, out, err);
}

uint64_t stream_rows_end(const struct stream *s)
{
    const uint64_t end = s->windows ? windows_end(s->windows, s->step) : passes_end(s->passes);
    return s->first_step + (end > s->step ? end : s->step + 1);
}

enum status stream_next(struct stream *s, size_t lane, const struct batch **out, struct error *err)
{
    assert(lane >= s->spec.lane_first && lane < s->spec.lane_end);
    if (!ahead_has(s->ahead, s->step)) {
        /* Builds the batches of the steps [s->step, end) in one go. That covers the steps whose rows are in memory
         * already, up to the run's last step, and always at least the current one. */
        uint64_t end = stream_rows_end(s) - s->first_step;
        if (end > s->spec.end_step) end = s->spec.end_step;
        if (end <= s->step) end = s->step + 1;
        TRY(ahead_build(s->ahead, s->step, end, rows_of, s, err));
    }
    *out = ahead_batch(s->ahead, s->step, lane - s->spec.lane_first);
    return ST_OK;
}

void stream_position(const struct stream *s, uint64_t step, struct pass_position *out)
{
    passes_position(s->passes, step, out);
}

double stream_wait_s(const struct stream *s)
{
    return s->windows ? windows_wait_s(s->windows) : passes_wait_s(s->passes);
}
