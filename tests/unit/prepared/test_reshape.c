/* A stream whose batch size, lanes and sweeps change at random steps gives each row once in each epoch, and
 * the same batches on any team and after any resume. */
#include "common/base/hash.h"
#include "common/base/log.h"
#include "tests/unit/prepared/checks.h"
#include "tests/unit/prepared/job.h"

#define BODY                                                                                                           \
    "data: {train: {files: [\"${dir}/a.csv\"]}, group: list, shuffle_window: 700}\n"                                   \
    "features: [{name: row, kind: dense, transform: []}]\n"                                                            \
    "tasks: {click: {label: click}}\n"

enum { ROWS = 9001, SHAPES = 6, MOST_STEPS = 12, MOST_LANES = 16, EPOCHS = 3, DRAWS = 4 };

struct place {
    uint64_t step, lane, index;
};

struct run {
    const struct data_sample *s;
    struct step_shape shapes[SHAPES];
    /* Of the present start. */
    size_t shape;
    uint64_t step, end;
    struct pass_position from, reached;
    /* Each lane has its own, since workers do not wait for each other. */
    struct lane_log {
        size_t n;
        struct seen {
            struct place place;
            size_t row;
        } v[(SHAPES + EPOCHS) * ROWS];
    } lanes[MOST_LANES];
};

static enum status read_steps(struct run *r, const struct stream_spec *spec, struct stream *stream, struct error *err)
{
    for (uint64_t step = r->step; step < r->end; step++) {
        bool ended;
        TRY(stream_reach(stream, step, &ended, err));
        for (size_t lane = spec->lane_first; !ended && lane < spec->lane_end; lane++) {
            struct lane_log *log = &r->lanes[lane];
            const struct batch *b;
            TRY(stream_next(stream, lane, &b, err));
            for (size_t i = 0; i < b->n_rows; i++)
                log->v[log->n++] = (struct seen){{step, lane, i}, (size_t)b->dense[i]};
        }
    }
    return ST_OK;
}

static enum status work(const struct team *team, void *run, struct error *err)
{
    struct run *r = run;
    const struct data_cfg *data = &r->s->settings->data;
    const struct step_shape *now = &r->shapes[r->shape];
    const struct lane_table table = lane_table_even(team_size(team));
    const struct range own = lane_table_range(table, now->lanes, team_self(team));
    const struct stream_spec spec = {.n_lanes = now->lanes,
                                     .lane_first = own.first,
                                     .lane_end = own.end,
                                     .lane_table = table,
                                     .batch_size = now->batch_size,
                                     .start_step = r->step,
                                     .end_step = r->end,
                                     .shapes = {r->shapes, r->shape, *now},
                                     .position = data->one_pass ? &r->from : NULL};
    struct dataset_spec source = r->s->spec;
    struct bad_rows bad;
    struct dataset *d;
    struct fit *fit = NULL;
    struct stream *stream = NULL;
    source.schema = r->s->schema;
    source.source = &data->train;
    source.team = team;
    source.one_pass = data->one_pass;
    bad_rows_init(&bad, data);
    TRY(dataset_open(&source, &bad, &d, err));
    enum status st = fit_compute(d, 64, NULL, &fit, err);
    if (st == ST_OK) st = stream_open(d, fit, &spec, &stream, err);
    if (st == ST_OK) st = read_steps(r, &spec, stream, err);
    if (st == ST_OK && spec.position && !team_self(team)) stream_position(stream, r->end, &r->reached);
    stream_close(stream);
    fit_destroy(fit);
    dataset_close(d);
    return st;
}

static void draw_shapes(struct run *r, uint64_t seed)
{
    for (uint64_t i = 0, step = 0; i < SHAPES; i++) {
        uint64_t h = hash_pair(seed, i), lanes = 1U << h % 5;
        r->shapes[i] = (struct step_shape){.first_step = step,
                                           .lanes = lanes,
                                           .batch_size = lanes * ((100 + (h >> 8) % 600) / lanes),
                                           .window_rows = i ? 100 + (h >> 24) % 900 : r->s->settings->train.window_rows,
                                           .sweeps = (uint16_t)((1U << (h >> 56) % 5) / 2)};
        step += 1 + (h >> 40) % MOST_STEPS;
    }
}

static void train_until(struct run *r, uint64_t end, size_t n_workers)
{
    if (end == r->step) return;
    r->end = end;
    team_run_ok(n_workers, work, r);
    r->step = end;
    r->from = r->reached;
}

/* Several workers also stop and resume in the middle of each shape. */
static struct run *train(const struct data_sample *s, uint64_t seed, size_t n_workers)
{
    struct run *r = calloc(1, sizeof *r);
    assert_non_null(r);
    r->s = s;
    draw_shapes(r, seed);
    for (const struct step_shape *now = r->shapes; r->shape < SHAPES; r->shape++, now++) {
        uint64_t end = r->shape + 1 < SHAPES ? now[1].first_step : r->step + (uint64_t)EPOCHS * ROWS / now->batch_size;
        if (n_workers > 1) train_until(r, (r->step + end) / 2, n_workers - 1);
        train_until(r, end, n_workers);
    }
    return r;
}

/* Goes through the rows step by step and lane by lane. The i-th must belong to epoch i / n. */
static void expect_each_once(const struct run *r, size_t n)
{
    const struct data_cfg *data = &r->s->settings->data;
    size_t next[MOST_LANES] = {0}, times[ROWS] = {0}, i = 0, previous = 0;
    for (uint64_t step = 0; step < r->step; step++)
        for (size_t lane = 0; lane < MOST_LANES; lane++) {
            const struct lane_log *log = &r->lanes[lane];
            for (; next[lane] < log->n && log->v[next[lane]].place.step == step; i++) {
                size_t row = log->v[next[lane]++].row;
                assert_int_equal(times[row]++, i / n);
                assert_true(data->shuffle || i % n == 0 || row > previous);
                previous = row;
            }
        }
    assert_true(data->one_pass ? i == n : i > 2 * n);
}

static void test_each_row_once_in_any_shapes(void **state)
{
    struct data_sample *s = *state;
    struct buffer text = {0};
    buffer_puts(&text, "row,click,list\n");
    for (int row = 0; row < ROWS; row++) buffer_printf(&text, "%d,%d,%d\n", row, row % 7 == 2, row / 7 % 5);
    write_buffer(s, "a.csv", &text);
    s->spec.threads = 2;
    for (uint64_t seed = 0; seed < (uint64_t)8 * DRAWS; seed++) {
        bool filters = seed & 8;
        job_config(s, BODY,
                   SETS(seed & 1 ? "data.one_pass=true" : "data.one_pass=false",
                        seed % 8 > 5 ? "data.shuffle=false" : "data.shuffle=true",
                        seed & 2 ? "tasks.click.list_weight=1" : "tasks.click.list_weight=0",
                        filters ? "data.train.where=row % 3 > 0" : NULL));
        struct run *alone = train(s, seed, 1), *team = train(s, seed, 3);
        expect_each_once(alone, filters ? ROWS / 3 * 2 : ROWS);
        for (size_t lane = 0; lane < MOST_LANES; lane++) {
            const struct lane_log *a = &alone->lanes[lane], *b = &team->lanes[lane];
            assert_int_equal(a->n, b->n);
            assert_true(memcmp(a->v, b->v, a->n * sizeof *a->v) == 0);
        }
        free(alone);
        free(team);
    }
}

int main(void)
{
    log_setup("", 0, LOG_ERROR);
    const struct CMUnitTest tests[] = {TEST(test_each_row_once_in_any_shapes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
