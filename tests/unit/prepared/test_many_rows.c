/* data/prepared with more than 2^32 rows: a data set lists one segment many times. */
#include "common/base/mem.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/stream/stream.h"
#include "tests/unit/prepared/data_sample.h"

/* In the segment, x counts the rows. */
enum { SEGMENT_ROWS = 65541, N_SEGMENTS = 65536, N_LAST = 7 };
#define N_ROWS ((uint64_t)SEGMENT_ROWS * N_SEGMENTS)

static void expect_ok(const struct data_sample *s, enum status st)
{
    if (st != ST_OK) fail_msg("%s", s->err.text);
}

static void repeat_segment(struct data_sample *s)
{
    struct dataset *d = s->data;
    struct data_segment *segments = mem_array(N_SEGMENTS + 1, sizeof *segments);
    for (uint64_t i = 0; i <= N_SEGMENTS; i++) {
        segments[i] = d->segments[0];
        segments[i].first_row = i * SEGMENT_ROWS;
    }
    mem_free(d->segments);
    d->segments = segments;
    d->n_segments = N_SEGMENTS;
    expect_ok(s, dataset_select(d, &s->err));
}

static void check_values(const struct batch *b)
{
    for (size_t i = 0; i < b->n_rows; i++) {
        assert_true(b->row[i] < N_ROWS);
        assert_true(b->dense[i] == (float)(b->row[i] % SEGMENT_ROWS));
    }
}

/* The last rows are found by their number. */
static void check_scan(struct data_sample *s)
{
    struct scan *scan;
    const struct batch *b;
    expect_ok(s, scan_open(s->data, s->fit, N_ROWS - N_LAST, UINT64_MAX, 64, &scan, &s->err));
    expect_ok(s, scan_next(scan, &b, &s->err));
    assert_int_equal(b->n_rows, N_LAST);
    for (size_t i = 0; i < N_LAST; i++) assert_true(b->row[i] == N_ROWS - N_LAST + i);
    check_values(b);
    expect_ok(s, scan_next(scan, &b, &s->err));
    assert_null(b);
    scan_close(scan);
}

/* The last step of an epoch has the remaining rows, and the next step is full. */
static void check_stream(struct data_sample *s)
{
    enum { BATCH = 1000, LANES = 2 };
    uint64_t steps = stream_steps_per_epoch(N_ROWS, BATCH, LANES);
    assert_true(steps == (N_ROWS + BATCH - 1) / BATCH);
    struct stream_spec spec = {.seed = 1,
                               .n_lanes = LANES,
                               .lane_end = LANES,
                               .batch_size = BATCH,
                               .start_step = steps - 1,
                               .end_step = steps + 1};
    struct stream *stream;
    expect_ok(s, stream_open(s->data, s->fit, &spec, &stream, &s->err));
    for (uint64_t step = spec.start_step; step < spec.end_step; step++) {
        size_t n = 0;
        bool ended;
        expect_ok(s, stream_reach(stream, step, &ended, &s->err));
        for (size_t lane = 0; lane < LANES; lane++) {
            const struct batch *b;
            expect_ok(s, stream_next(stream, lane, &b, &s->err));
            check_values(b);
            n += b->n_rows;
        }
        assert_int_equal(n, step < steps ? N_ROWS % BATCH : BATCH);
    }
    stream_close(stream);
}

static void test_more_than_32_bits(void **state)
{
    struct data_sample *s = *state;
    struct buffer text = {0};
    buffer_printf(&text, "x,click\n");
    for (int i = 0; i < SEGMENT_ROWS; i++) buffer_printf(&text, "%d,%d\n", i, i % 2);
    data_sample_file(s, "a.csv", text.text);
    buffer_close(&text);
    for (int shuffle = 0; shuffle < 2; shuffle++) {
        const char *const sets[] = {shuffle ? "data.shuffle=true" : "data.shuffle=false", NULL};
        data_sample_train(s,
                          "data: {train: {files: [\"${dir}/a.csv\"]}}\n"
                          "features: [{name: x, kind: dense, transform: []}]\n"
                          "tasks: {click: {label: click}}\n",
                          sets);
        repeat_segment(s);
        assert_true(dataset_rows(s->data) == N_ROWS && N_ROWS > UINT32_MAX);
        check_scan(s);
        check_stream(s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_more_than_32_bits, data_sample_setup, data_sample_teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
