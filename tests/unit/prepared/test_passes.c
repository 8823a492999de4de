/* data/prepared/stream and pass: the batches of a team, in each order of training. */
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "tests/unit/prepared/checks.h"
#include "tests/unit/prepared/job.h"

/* The first dense column identifies a row. */
#define BODY                                                                                                           \
    "data: {train: {files: [\"${dir}/day*\"]}, group: user, shuffle_window: 64}\n"                                     \
    "features: [{name: row, kind: dense, transform: []}, {names: [user, item]}, "                                      \
    "{name: tags, split: ' '}, {name: price, kind: dense, transform: [standardize]}, "                                 \
    "{name: level, column: item, kind: one_hot}, {name: bucket, column: price, "                                       \
    "bucketize: 4}]\ntasks: {click: {label: click}}\n"

enum { ROWS = 1500, RANGE_BYTES = 1000 };

static const struct order {
    const char *shuffle, *one_pass;
    bool shuffles, parses;
} orders[] = {{"data.shuffle=true", "data.one_pass=false", true, false},
              {"data.shuffle=false", "data.one_pass=false", false, false},
              {"data.shuffle=true", "data.one_pass=true", true, true},
              {"data.shuffle=false", "data.one_pass=true", false, true}};
enum { N_ORDERS = sizeof orders / sizeof *orders, ONE_PASS = 2 };

static void configure(struct data_sample *s, const struct order *o, const char *more)
{
    job_config(s, BODY, SETS(o->shuffle, o->one_pass, more));
}

/* Replaces a file of less than 64 KiB by a gzip file with one stored block. */
static void compress(const struct data_sample *s, const char *name)
{
    char path[512], *text;
    size_t n;
    uint32_t crc = UINT32_MAX;
    tmpdir_path(&s->dir, name, path, sizeof path);
    assert_int_equal(file_read_all(path, &text, &n, UINT16_MAX, NULL), ST_OK);
    for (size_t i = 0; i < n; i++) {
        crc ^= (unsigned char)text[i];
        for (int bit = 0; bit < 8; bit++) crc = crc >> 1 ^ (crc & 1 ? 0xedb88320 : 0);
    }
    const unsigned char header[] = {0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3, 1};
    const uint16_t lengths[] = {(uint16_t)n, (uint16_t)~n};
    const uint32_t trailer[] = {~crc, (uint32_t)n};
    struct buffer b = {0};
    buffer_add(&b, header, sizeof header);
    buffer_add(&b, lengths, sizeof lengths);
    buffer_add(&b, text, n);
    buffer_add(&b, trailer, sizeof trailer);
    assert_int_equal(file_write_atomic(path, b.text, b.n, NULL), ST_OK);
    buffer_close(&b);
    mem_free(text);
}

/* Plain files of several ranges, an empty one, and compressed ones that outlast a pass. */
static void write_days(struct data_sample *s)
{
    static const size_t ends[] = {300, 300, 900, 901, 1200, ROWS};
    for (size_t i = 0, first = 0; i < sizeof ends / sizeof *ends; first = ends[i++]) {
        char name[32];
        bool compressed = i == 2 || i == 5;
        snprintf(name, sizeof name, "day%zu.csv%s", i, compressed ? ".gz" : "");
        data_sample_rows(s, name, first, ends[i] - first);
        if (compressed) compress(s, name);
    }
    s->spec.range_bytes = RANGE_BYTES;
    s->spec.threads = 1;
}

/* Runs one epoch, or one pass to its end. */
static struct job *run_all(struct data_sample *s, size_t n_workers, uint64_t rows)
{
    uint64_t steps = s->settings->data.one_pass ? JOB_STEPS : (rows + 63) / 64;
    struct job *j = job_new(s, 0, steps);
    job_run(j, n_workers);
    assert_true(j->n_steps < JOB_STEPS);
    return j;
}

/* The job has trained once on each selected row, and in the order of the files unless it
 * shuffles. */
static void expect_rows(const struct job *j, bool (*selects)(size_t row))
{
    static uint8_t seen[ROWS];
    size_t last = 0, n_descents = 0, n = 0;
    memset(seen, 0, sizeof seen);
    for (uint64_t step = 0; step < j->n_steps; step++) {
        size_t before = n;
        if (j->s->settings->data.one_pass) assert_int_equal(j->positions[step].rows, n);
        for (const struct job_batch *b = j->batches[step]; b < j->batches[step] + JOB_LANES; b++)
            for (size_t r = 0; r < b->n; r++, n++) {
                size_t row = (size_t)b->first_dense[r];
                assert_true(row < ROWS);
                seen[row]++;
                n_descents += row < last;
                last = row;
            }
        assert_true(n > before);
    }
    for (size_t row = 0; row < ROWS; row++) assert_int_equal(seen[row], selects(row));
    assert_true(j->s->settings->data.shuffle ? n_descents > n / 5 : n_descents == 0);
}

static bool any_row(UNUSED size_t row)
{
    return true;
}

static bool two_of_three(size_t row)
{
    return row % 3 > 0;
}

static bool two_stretches(size_t row)
{
    return (row >= 560 && row < 600) || (row >= 1000 && row < 1030);
}

/* More workers than lanes leave some without any; those still read their share. The last
 * filter leaves most passes empty, also the first and the last. */
static void test_each_row_once_on_any_team(void **state)
{
    static const struct {
        const char *where;
        bool (*selects)(size_t row);
        uint64_t rows;
    } filters[] = {{NULL, any_row, ROWS},
                   {"data.train.where=row % 3 > 0", two_of_three, 1000},
                   {"data.train.where=(row >= 560 and row < 600) or (row >= 1000 and row < 1030)", two_stretches, 70}};
    struct data_sample *s = *state;
    write_days(s);
    for (size_t f = 0; f < 3; f++)
        for (const struct order *o = orders; o < orders + N_ORDERS; o++) {
            configure(s, o, filters[f].where);
            s->spec.threads = 1;
            struct job *alone = run_all(s, 1, filters[f].rows);
            expect_rows(alone, filters[f].selects);
            s->spec.threads = 2;
            struct job *team = run_all(s, f == 1 ? 6 : 3 - f / 2, filters[f].rows);
            job_expect_same(alone, team);
            assert_string_equal(alone->workers[0].digest, team->workers[0].digest);
            free(team);
            free(alone);
        }
}

/* Prepared rows give the same batches however they are divided among files and ranges, also
 * when rows are held out by chance. */
static void test_any_files_and_ranges(void **state)
{
    struct data_sample *s = *state;
    write_days(s);
    data_sample_rows(s, "all.csv", 0, ROWS);
    for (const struct order *o = orders; o < orders + ONE_PASS; o++) {
        const char *valid = "data.valid={fraction: 0.2}";
        struct job *one = job_new(s, 0, 50), *many = job_new(s, 0, 50);
        s->spec.range_bytes = 0;
        job_config(s, BODY, SETS(o->shuffle, valid, "data.train.files=[\"${dir}/all.csv\"]"));
        job_run(one, 1);
        s->spec.range_bytes = RANGE_BYTES;
        configure(s, o, valid);
        job_run(many, 2);
        assert_true(one->workers[0].n_segments == 1 && many->workers[0].n_segments > 12);
        job_expect_same(one, many);
        free(one);
        free(many);
    }
}

/* A stream that starts at any step, on another team, continues as the whole one did. */
static void test_resuming_at_every_step(void **state)
{
    struct data_sample *s = *state;
    write_days(s);
    s->spec.range_bytes = 2500;
    for (const struct order *o = orders; o < orders + N_ORDERS; o++) {
        configure(s, o, "data.train.where=row % 3 > 0 and (row < 200 or row > 750)");
        struct job *whole = job_new(s, 0, o->parses ? JOB_STEPS : 14);
        job_run(whole, 1);
        for (uint64_t step = 1; step < whole->n_steps + o->parses; step++) {
            struct job *j = job_new(s, step, step + 5 < whole->end ? step + 5 : whole->end);
            j->from = whole->positions[step];
            job_run(j, step % 4 ? 1 : 2);
            job_expect_same(whole, j);
            for (uint64_t at = step; at < j->n_steps; at++)
                assert_int_equal(j->positions[at].rows, whole->positions[at].rows);
            free(j);
        }
        free(whole);
    }
}

/* A small source is its own sample, so one pass has the statistics of preparing. It writes
 * nothing. */
static void test_one_pass_needs_no_cache(void **state)
{
    struct data_sample *s = *state;
    write_days(s);
    configure(s, &orders[ONE_PASS], NULL);
    struct job *pass = run_all(s, 1, ROWS);
    assert_false(file_exists(s->settings->data.cache));
    assert_int_equal(pass->workers[0].expected_rows, ROWS);
    configure(s, &orders[0], NULL);
    struct job *prepared = run_all(s, 1, ROWS);
    assert_int_equal(pass->workers[0].fit_hash, prepared->workers[0].fit_hash);
    free(pass);
    free(prepared);
}

/* The sample has the last range of each of 64 stretches, and of a large one only the start.
 * It looks further if the filter has selected nothing there. */
static void test_sample_of_many_files(void **state)
{
    enum { SMALL_FILES = 299, LARGE_ROWS = 20000 };
    struct data_sample *s = *state;
    data_sample_rows(s, "day000.csv", 0, LARGE_ROWS);
    for (size_t i = 0; i < SMALL_FILES; i++) {
        char name[32];
        snprintf(name, sizeof name, "day%03zu.csv", i + 1);
        data_sample_rows(s, name, LARGE_ROWS + 10 * i, 10);
    }
    struct job *alone = job_new(s, 0, 0), *team = job_new(s, 0, 0);
    for (int filtered = 0; filtered < 2; filtered++) {
        configure(s, &orders[ONE_PASS], filtered ? "data.train.where=row >= 19000 and row < 19100" : NULL);
        job_run(alone, 1);
        job_run(team, 3);
        job_expect_same(alone, team);
        const struct job_worker *w = &alone->workers[0];
        const uint64_t all = LARGE_ROWS + 10 * SMALL_FILES;
        assert_string_equal(w->digest, team->workers[0].digest);
        assert_int_equal(w->rows, filtered ? 100 : 2048 + 10 * (4 * 64 - 1));
        /* The header takes much of a small file. */
        if (!filtered) assert_in_range(w->expected_rows, all * 8 / 10, all * 12 / 10);
    }
    free(alone);
    free(team);
}

/* The sample ends after 2^17 rows, so the rows that follow are met only by the pass. */
static void write_long_file(struct data_sample *s, const char *tail)
{
    struct buffer text = {0};
    buffer_puts(&text, "x,click\n");
    for (int i = 0; i < 1 << 17; i++) buffer_puts(&text, i % 2 ? "1,1\n" : "2,0\n");
    buffer_puts(&text, tail);
    write_buffer(s, "long.csv", &text);
}

static void test_one_pass_counts_bad_rows(void **state)
{
    struct data_sample *s = *state;
    const char *body = "data: {train: {files: [\"${dir}/long.csv\"]}, one_pass: true, "
                       "shuffle: false, shuffle_window: 16, bad_rows: {max: 2}}\n"
                       "features: [{name: x, kind: dense, transform: []}]\ntasks: {click: {label: click}}\n";
    struct job *j = job_new(s, 0, JOB_STEPS);
    j->from = (struct pass_position){.pass = 9, .n_good = 1 << 17, .next = 1, .n_open = 1, .open = {{0, 1 << 17}}};
    write_long_file(s, "3,1\nbad,0\n4\n5,0\n");
    job_config(s, body, NULL);
    job_run(j, 1);
    assert_true(j->n_steps == 1 && j->batches[0][0].n == 2);
    assert_true(j->batches[0][0].first_dense[0] == 3 && j->batches[0][0].first_dense[1] == 5);
    j->from.n_bad = 1; /* an earlier run has met one more */
    struct error err = job_fail(j, 2, ST_DATA);
    expect_text(err.text, "3 rows are bad");
    expect_text(err.text, "long.csv:131075:");
    free(j);
}

static void test_position_of_other_files(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "day.csv", 0, 100);
    configure(s, &orders[ONE_PASS], NULL);
    struct job *j = job_new(s, 0, 1);
    j->from.next = 2;
    job_fail(j, 1, ST_MISMATCH);
    j->from = (struct pass_position){.next = 1, .n_open = 1, .open = {{1, 0}}};
    job_fail(j, 1, ST_MISMATCH);
    free(j);
}

/* Whichever allocation fails, on whichever thread, the job reports it or has the right
 * batches. Only every fifth is tried, unless MTPS_THOROUGH is set. */
static void test_failing_allocations(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "day.csv", 0, 100);
    s->spec.threads = 1;
    for (const struct order *o = orders; o < orders + N_ORDERS - 1; o++) {
        struct job *want = job_new(s, 0, 2), *j = job_new(s, 0, 2);
        configure(s, o, "data.train.where=row != 7");
        job_run(want, 1);
        uint64_t live = mem_live_bytes(), k = 1;
        for (bool reached = true; reached; k += getenv("MTPS_THOROUGH") ? 1 : 5) {
            uint64_t calls = mem_calls();
            mem_fail_at(k);
            enum status st = job_work(NULL, j, &s->err);
            mem_fail_at(0);
            reached = mem_calls() - calls >= k;
            if (st != ST_NOMEM || !reached) expect_ok(s, st);
            if (st == ST_OK) job_expect_same(want, j);
            assert_int_equal(mem_live_bytes(), live);
        }
        assert_true(k > 100);
        free(want);
        free(j);
    }
}

int main(void)
{
    log_setup("", 0, LOG_ERROR);
    const struct CMUnitTest tests[] = {TEST(test_each_row_once_on_any_team), TEST(test_any_files_and_ranges),
                                       TEST(test_resuming_at_every_step),    TEST(test_one_pass_needs_no_cache),
                                       TEST(test_one_pass_counts_bad_rows),  TEST(test_position_of_other_files),
                                       TEST(test_sample_of_many_files),      TEST(test_failing_allocations)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
