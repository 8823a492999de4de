/* stream.c: the order of training rows. */
#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "data/prepared/stream/stream.h"
#include "tests/unit/prepared/data_sample.h"

#define TEST(f)                                                                          \
    cmocka_unit_test_setup_teardown(f, data_sample_setup, data_sample_teardown)

#define BODY                                                                             \
    "data: {train: {files: [\"${dir}/a.csv\"]}, group: user}\n"                          \
    "features: [{names: [user, item]}, {name: tags, split: ' ', pool: mean}, "           \
    "{name: more, column: tags, split: ' ', table: item}, "                              \
    "{name: price, kind: dense, transform: [standardize]}]\n"                            \
    "tasks: {click: {label: click}}\n"
#define SETS(...) ((const char *const[]){__VA_ARGS__, NULL})

enum { ROWS = 10000, MAX_LANES = 16 };

static void expect_ok(const struct data_sample *s, enum status st)
{
    if (st != ST_OK) fail_msg("%s", s->err.text);
}

static struct stream *open_stream(struct data_sample *s, struct stream_spec spec)
{
    struct stream *stream = NULL;
    expect_ok(s, stream_open(s->data, s->fit, &spec, &stream, &s->err));
    return stream;
}

static const struct batch *batch_at(struct data_sample *s, struct stream *stream, uint64_t step,
                                    size_t lane)
{
    const struct batch *b;
    bool ended;
    expect_ok(s, stream_reach(stream, step, &ended, &s->err));
    assert_false(ended);
    expect_ok(s, stream_next(stream, lane, &b, &s->err));
    return b;
}

/* Hash of steps [start, end) of lane `lane`, read by a worker of lanes [first, last). */
static uint64_t lane_hash(struct data_sample *s, size_t n_lanes, size_t first,
                          size_t last, size_t lane, size_t batch, uint64_t start,
                          uint64_t end)
{
    struct stream_spec spec = {.seed = 5, .n_lanes = n_lanes, .lane_first = first, .lane_end = last, .batch_size = batch, .start_step = start, .end_step = end};
    struct stream *stream = open_stream(s, spec);
    uint64_t h = 0;
    for (uint64_t step = start; step < end; step++)
        for (size_t l = first; l < last; l++) {
            const struct batch *b = batch_at(s, stream, step, l);
            batch_check(b);
            assert_int_equal(b->step, step);
            if (l == lane) h = batch_hash(b, h);
        }
    stream_close(stream);
    return h;
}

/* Every selected row comes exactly once an epoch for any number of lanes, and
 * each epoch and seed has an order of its own. */
static void test_each_row_once(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "a.csv", 0, ROWS);
    data_sample_train(s, BODY, SETS("data.train.where=row % 5 > 0"));
    for (size_t lanes = 1; lanes <= MAX_LANES; lanes *= 2) {
        uint64_t per_epoch = stream_steps_per_epoch(8000, 64, lanes), same = 0;
        static uint32_t seen[3][ROWS], place[3][ROWS];
        memset(seen, 0, sizeof seen);
        struct stream *stream =
            open_stream(s, (struct stream_spec){.seed = 5, .n_lanes = lanes, .lane_end = lanes, .batch_size = 64, .end_step = 3 * per_epoch});
        for (uint64_t step = 0; step < 3 * per_epoch; step++)
            for (size_t l = 0; l < lanes; l++) {
                const struct batch *b = batch_at(s, stream, step, l);
                for (size_t r = 0; r < b->n_rows; r++) {
                    seen[step / per_epoch][b->row[r]]++;
                    place[step / per_epoch][b->row[r]] = (uint32_t)(step % per_epoch);
                }
            }
        stream_close(stream);
        for (size_t i = 0; i < ROWS; i++) {
            for (size_t e = 0; e < 3; e++) assert_int_equal(seen[e][i], i % 5 > 0);
            same += i % 5 > 0 && place[0][i] == place[1][i];
        }
        assert_true(same < 8000 / 20); /* about 8000 / per_epoch by chance */
    }
}

/* Of the rows that `row % 5 > 0` selects, a step has the next ones. */
static void expect_file_order(struct data_sample *s, struct stream_spec spec)
{
    const uint64_t selected = ROWS / 5 * 4, lane_rows = spec.batch_size / spec.n_lanes;
    const uint64_t per_epoch = (selected + spec.batch_size - 1) / spec.batch_size;
    spec.end_step = spec.start_step + 2 * per_epoch;
    struct stream *stream = open_stream(s, spec);
    for (uint64_t step = spec.start_step; step < spec.end_step; step++)
        for (size_t i = spec.lane_first; i < spec.lane_end; i++) {
            size_t l = step % 3 ? i : spec.lane_first + spec.lane_end - 1 - i;
            uint64_t at = step % per_epoch * spec.batch_size + l * lane_rows, n = 0;
            const struct batch *b = batch_at(s, stream, step, l);
            batch_check(b);
            for (; n < lane_rows && at < selected; n++, at++)
                assert_int_equal(b->row[n], at / 4 * 5 + at % 4 + 1);
            assert_int_equal(b->n_rows, n);
        }
    stream_close(stream);
}

/* For any window, lanes of a worker and first step; also when lanes stay empty. */
static void test_file_order(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "a.csv", 0, ROWS);
    static const char *const windows[] = {
        "data.shuffle_window=65536", "data.shuffle_window=700", "data.shuffle_window=1"};
    static const struct stream_spec specs[] = {
        {.seed = 5, .n_lanes = 1, .lane_end = 1, .batch_size = 100},
        {.seed = 6, .n_lanes = 8, .lane_end = 8, .batch_size = 192},
        {.seed = 7, .n_lanes = 8, .lane_first = 5, .lane_end = 8, .batch_size = 192, .start_step = 40},
        {.seed = 8, .n_lanes = 4, .lane_first = 2, .lane_end = 4, .batch_size = 20000, .start_step = 1}};
    for (size_t w = 0; w < 3; w++) {
        data_sample_train(
            s, BODY, SETS("data.shuffle=false", "data.train.where=row % 5 > 0", windows[w]));
        for (size_t i = 0; i < 4; i++) expect_file_order(s, specs[i]);
    }
}

/* A lane's batches do not depend on which lanes the same worker reads: also not
 * on whether the worker holds all rows or windows of them. */
static void test_lanes_are_independent(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "a.csv", 0, ROWS);
    static const char *const windows[] = {
        "data.shuffle_window=65536", "data.shuffle_window=500", "data.shuffle_window=100",
        "data.shuffle_window=1"};
    for (size_t w = 0; w < 4; w++) {
        data_sample_train(s, BODY, SETS(windows[w]));
        for (size_t lane = 0; lane < 8; lane += 3) {
            uint64_t all = lane_hash(s, 8, 0, 8, lane, 128, 0, 170);
            assert_int_equal(lane_hash(s, 8, lane, lane + 1, lane, 128, 0, 170), all);
            assert_int_equal(
                lane_hash(s, 8, lane / 2 * 2, lane / 2 * 2 + 2, lane, 128, 0, 170), all);
        }
    }
}

/* A stream that starts at a step gives what one from the beginning gives there,
 * also across epochs. */
static void test_resuming(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "a.csv", 0, 3000);
    data_sample_train(s, BODY, SETS("data.shuffle_window=200"));
    uint64_t per_epoch = stream_steps_per_epoch(3000, 64, 4);
    struct stream_spec spec = {.seed = 5, .n_lanes = 4, .lane_end = 4, .batch_size = 64, .end_step = 3 * per_epoch};
    struct stream *stream = open_stream(s, spec);
    uint64_t *h = calloc(3 * per_epoch, sizeof *h);
    for (uint64_t step = 0; step < 3 * per_epoch; step++)
        for (size_t l = 0; l < 4; l++) {
            const struct batch *b = batch_at(s, stream, step, l);
            h[step] = batch_hash(b, h[step]);
        }
    stream_close(stream);
    for (uint64_t start = 0; start < 3 * per_epoch; start += 7) {
        spec.start_step = start;
        stream = open_stream(s, spec);
        for (uint64_t step = start; step < start + 5 && step < 3 * per_epoch; step++) {
            uint64_t got = 0;
            for (size_t l = 0; l < 4; l++) {
                const struct batch *b = batch_at(s, stream, step, l);
                got = batch_hash(b, got);
                assert_int_equal(b->step, step);
            }
            assert_int_equal(got, h[step]);
        }
        stream_close(stream);
    }
    free(h);
}

/* The seed decides the order. */
static void test_seeds(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "a.csv", 0, 1000);
    data_sample_train(s, BODY, NULL);
    uint64_t h[2];
    for (uint64_t seed = 0; seed < 2; seed++) {
        struct stream *stream = open_stream(
            s, (struct stream_spec){.seed = seed, .n_lanes = 1, .lane_end = 1, .batch_size = 64, .end_step = 1});
        h[seed] = batch_hash(batch_at(s, stream, 0, 0), 0);
        stream_close(stream);
    }
    assert_int_not_equal(h[0], h[1]);
}

/* Every window of every lane and epoch has an order of its own. */
static void test_each_window_has_its_order(void **state)
{
    enum { LANES = 2, N = 2000, WINDOWS = N / 100 };
    struct data_sample *s = *state;
    uint64_t place[2][N];
    data_sample_rows(s, "a.csv", 0, N);
    data_sample_train(s, BODY, SETS("data.shuffle_window=100"));
    struct stream *stream =
        open_stream(s, (struct stream_spec){.seed = 5, .n_lanes = LANES, .lane_end = LANES, .batch_size = 100, .end_step = 2 * N / 100});
    for (size_t step = 0; step < 2 * WINDOWS; step++)
        for (size_t l = 0; l < LANES; l++) {
            const struct batch *b = batch_at(s, stream, step, l);
            uint64_t *to = place[step / WINDOWS] + l * N / LANES + step % WINDOWS * 100 / LANES;
            for (size_t r = 0; r < b->n_rows; r++) to[r] = b->row[r] % 100;
        }
    stream_close(stream);
    for (size_t a = 0; a < 2 * WINDOWS; a++)
        for (size_t b = 0; b < a; b++)
            assert_memory_not_equal(place[0] + a * 100, place[0] + b * 100, 100 * sizeof **place);
}

/* Epochs do not begin with the same block of the file. */
static void test_each_epoch_has_its_order_of_blocks(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "a.csv", 0, ROWS);
    data_sample_train(s, BODY, SETS("data.shuffle_window=1"));
    uint64_t per_epoch = stream_steps_per_epoch(ROWS, 500, 1), blocks = 0;
    for (uint64_t epoch = 0; epoch < 12; epoch++) {
        struct stream *stream = open_stream(
            s, (struct stream_spec){.seed = 5, .n_lanes = 1, .lane_end = 1, .batch_size = 500, .start_step = epoch * per_epoch, .end_step = epoch * per_epoch + 1});
        const struct batch *b = batch_at(s, stream, epoch * per_epoch, 0);
        blocks |= UINT64_C(1) << b->row[0] / 4096;
        stream_close(stream);
    }
    assert_int_equal(blocks, (UINT64_C(1) << (ROWS + 4095) / 4096) - 1);
}

enum { SORTED_ROWS = 400000, SORTED_BATCH = 32768 };

/* The fewest and the most positives of a full batch, which is a whole window. */
static struct range positives_in_batches(struct data_sample *s, bool (*is_positive)(size_t),
                                         size_t lanes, uint16_t sweeps)
{
    static bool seen[SORTED_ROWS];
    struct buffer text = {0};
    struct range counts = {SORTED_BATCH, 0};
    const uint64_t steps = SORTED_ROWS / SORTED_BATCH + 1;
    size_t n_seen = 0;
    memset(seen, 0, sizeof seen);
    buffer_puts(&text, "user,click\n");
    for (size_t i = 0; i < SORTED_ROWS; i++) buffer_printf(&text, "u,%d\n", is_positive(i));
    data_sample_file(s, "a.csv", text.text);
    buffer_close(&text);
    data_sample_train(s, "data: {train: \"${dir}/a.csv\", shuffle_window: 1}\n"
                         "features: [{name: user}]\ntasks: {click: {label: click}}\n", NULL);
    struct stream *stream = open_stream(
        s, (struct stream_spec){.seed = 5, .n_lanes = lanes, .lane_end = lanes, .batch_size = SORTED_BATCH, .end_step = steps, .shapes.now.sweeps = sweeps});
    for (uint64_t step = 0; step < steps; step++) {
        size_t n = 0;
        for (size_t l = 0; l < lanes; l++) {
            const struct batch *b = batch_at(s, stream, step, l);
            for (size_t r = 0; r < b->n_rows; r++, n_seen++) {
                assert_false(seen[b->row[r]]);
                seen[b->row[r]] = true;
                n += is_positive(b->row[r]);
            }
        }
        if (step + 1 < steps && n < counts.first) counts.first = n;
        if (step + 1 < steps && n > counts.end) counts.end = n;
    }
    stream_close(stream);
    assert_int_equal(n_seen, SORTED_ROWS);
    return counts;
}

static bool is_first(size_t row)
{
    return row < SORTED_ROWS / 16;
}

static bool begins_day(size_t row)
{
    return row % 40000 < 2500;
}

static bool is_sixteenth(size_t row)
{
    return row % 16 == 0;
}

/* A sixteenth of the rows are positive, so a batch of shuffled rows has about 2,048 of them. Whole blocks
 * in random order would often give it none. */
static void test_each_window_has_its_share_of_positives(void **state)
{
    bool (*const logs[])(size_t) = {is_first, begins_day, is_sixteenth};
    for (size_t i = 0; i < 6; i++) {
        struct range n = positives_in_batches(*state, logs[i / 2], i % 2 ? 8 : 1, i % 2 ? 16 : 1);
        assert_in_range(n.first, 1800, 2048);
        assert_in_range(n.end, 2048, 2300);
    }
}

/* Fewer rows than lanes: some lanes are empty, and that is all. */
static void test_fewer_rows_than_lanes(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "a.csv", 0, 6);
    data_sample_train(s, BODY, NULL);
    assert_int_equal(stream_steps_per_epoch(6, 64, 16), 1);
    struct stream *stream =
        open_stream(s, (struct stream_spec){.seed = 5, .n_lanes = 16, .lane_end = 16, .batch_size = 64, .end_step = 2});
    for (uint64_t step = 0; step < 2; step++) {
        size_t n = 0;
        for (size_t l = 0; l < 16; l++) {
            const struct batch *b = batch_at(s, stream, step, l);
            batch_check(b);
            assert_true(b->n_rows <= 1);
            n += b->n_rows;
        }
        assert_int_equal(n, 6);
    }
    stream_close(stream);
}

/* Lanes differ by one row at most; only the end of an epoch is short. */
static void test_short_ends(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "a.csv", 0, 130);
    data_sample_train(s, BODY, NULL);
    /* 130 rows, 4 lanes of 16: 32, 33, 32, 33 rows in 3 steps */
    static const size_t want[3][4] = {{16, 16, 16, 16}, {16, 16, 16, 16}, {0, 1, 0, 1}};
    assert_int_equal(stream_steps_per_epoch(130, 64, 4), 3);
    assert_int_equal(stream_steps_per_epoch(128, 64, 4), 2);
    struct stream *stream =
        open_stream(s, (struct stream_spec){.seed = 5, .n_lanes = 4, .lane_end = 4, .batch_size = 64, .end_step = 6});
    for (size_t step = 0; step < 6; step++)
        for (size_t l = 0; l < 4; l++) {
            const struct batch *b = batch_at(s, stream, step, l);
            assert_int_equal(b->n_rows, want[step % 3][l]);
        }
    stream_close(stream);
}

/* A batch stays valid during the next steps. */
static void test_slots(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "a.csv", 0, 1000);
    data_sample_train(s, BODY, NULL);
    struct stream *stream =
        open_stream(s, (struct stream_spec){.seed = 5, .n_lanes = 2, .lane_end = 2, .batch_size = 64, .end_step = 15});
    const struct batch *b[2][STREAM_SLOTS];
    uint64_t h[2][STREAM_SLOTS];
    for (size_t slot = 0; slot < STREAM_SLOTS; slot++)
        for (size_t l = 0; l < 2; l++) {
            b[l][slot] = batch_at(s, stream, slot, l);
            h[l][slot] = batch_hash(b[l][slot], 0);
        }
    for (size_t slot = 0; slot < STREAM_SLOTS; slot++)
        for (size_t l = 0; l < 2; l++)
            assert_int_equal(batch_hash(b[l][slot], 0), h[l][slot]);
    stream_close(stream);
}

/* Building batches allocates nothing once an epoch has been read. */
static void test_no_allocation(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "a.csv", 0, ROWS);
    static const char *const windows[] = {"data.shuffle_window=65536",
                                          "data.shuffle_window=128"};
    for (size_t w = 0; w < 2; w++) {
        data_sample_train(s, BODY, SETS(windows[w]));
        uint64_t per_epoch = stream_steps_per_epoch(ROWS, 64, 4), calls = 0;
        struct stream *stream =
            open_stream(s, (struct stream_spec){.seed = 5, .n_lanes = 4, .lane_end = 4, .batch_size = 64, .end_step = 3 * per_epoch});
        for (uint64_t step = 0; step < 3 * per_epoch; step++) {
            for (size_t l = 0; l < 4; l++) batch_at(s, stream, step, l);
            if (step == 2 * per_epoch) calls = mem_calls();
        }
        assert_int_equal(mem_calls(), calls);
        stream_close(stream);
    }
}

enum { MOST_BATCHES = 80 };

/* The hash of each batch, which is taken when it is about to expire. */
static void hash_batches(struct data_sample *s, struct stream_spec spec, size_t n_threads,
                         uint64_t *hashes)
{
    const struct batch *held[STREAM_SLOTS][MAX_LANES];
    expect_ok(s, threads_create(n_threads, &spec.threads, &s->err));
    struct stream *stream = open_stream(s, spec);
    for (uint64_t step = 0; step < spec.end_step; step++) {
        for (size_t l = 0; l < spec.n_lanes; l++)
            held[step % STREAM_SLOTS][l] = batch_at(s, stream, step, l);
        for (size_t l = 0; step + 1 >= STREAM_SLOTS && l < spec.n_lanes; l++) {
            const struct batch *b = held[(step + 1) % STREAM_SLOTS][l];
            assert_int_equal(b->step, step + 1 - STREAM_SLOTS);
            hashes[b->step * spec.n_lanes + l] = batch_hash(b, 0);
        }
    }
    stream_close(stream);
    threads_destroy(spec.threads);
}

/* Batches do not depend on the threads that read and build them, whether those take whole
 * batches or, at the end of a window, parts of one. */
static void test_threads(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "a.csv", 0, 3 * ROWS);
    static const char *const orders[][2] = {
        {"data.shuffle_window=65536", "data.shuffle=true"},
        {"data.shuffle_window=11000", "data.shuffle=true"},
        {"data.shuffle_window=1", "data.shuffle=true"},
        {"data.shuffle_window=11000", "data.shuffle=false"}};
    for (size_t i = 0; i < sizeof orders / sizeof *orders; i++) {
        size_t lanes = i == 1 ? 1 : 2;
        struct stream_spec spec = {.seed = 5, .n_lanes = lanes, .lane_end = lanes, .batch_size = 1000, .end_step = 40};
        uint64_t want[MOST_BATCHES] = {0};
        for (size_t threads = 1; threads < 30; threads *= 3) {
            uint64_t got[MOST_BATCHES] = {0};
            s->spec.threads = threads;
            data_sample_train(s, BODY, SETS(orders[i][0], orders[i][1]));
            hash_batches(s, spec, threads, threads == 1 ? want : got);
            if (threads > 1) assert_memory_equal(got, want, sizeof want);
        }
    }
}

/* A stream may be closed at any time. */
static void test_closing_early(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "a.csv", 0, ROWS);
    data_sample_train(s, BODY, SETS("data.shuffle_window=128"));
    for (uint64_t i = 0; i < 20; i++) {
        struct stream *stream = open_stream(
            s, (struct stream_spec){.seed = 5, .n_lanes = 4, .lane_end = 4, .batch_size = 64, .end_step = 1000});
        for (uint64_t k = 0; k < i; k++) batch_at(s, stream, k, 0);
        stream_close(stream);
    }
}

/* Whichever allocation fails while opening, it is reported and nothing leaks. */
static void test_failing_allocations(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "a.csv", 0, 200);
    data_sample_train(s, BODY, NULL);
    struct stream_spec spec = {.seed = 5, .n_lanes = 4, .lane_end = 4, .batch_size = 64};
    uint64_t live = mem_live_bytes();
    for (uint64_t k = 1;; k++) {
        struct stream *stream = NULL;
        mem_fail_at(k);
        enum status st = stream_open(s->data, s->fit, &spec, &stream, &s->err);
        const struct batch *b;
        /* The reading thread may be what meets it. */
        if (st == ST_OK) st = stream_next(stream, 0, &b, &s->err);
        bool failed = st != ST_OK;
        stream_close(stream);
        mem_fail_at(0);
        assert_int_equal(mem_live_bytes(), live);
        if (!failed) break;
        assert_int_equal(st, ST_NOMEM);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_each_row_once),
        TEST(test_lanes_are_independent),
        TEST(test_resuming),
        TEST(test_seeds),
        TEST(test_each_window_has_its_order),
        TEST(test_file_order),
        TEST(test_each_epoch_has_its_order_of_blocks),
        TEST(test_each_window_has_its_share_of_positives),
        TEST(test_fewer_rows_than_lanes),
        TEST(test_short_ends),
        TEST(test_slots),
        TEST(test_no_allocation),
        TEST(test_threads),
        TEST(test_closing_early),
        TEST(test_failing_allocations),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
