/* shuffle.c: lists stay whole in each order of training, and in a validation split. */
#include "common/base/log.h"
#include "tests/unit/prepared/checks.h"
#include "tests/unit/prepared/job.h"

#define BODY                                                                                                           \
    "data: {train: {files: [\"${dir}/a.csv\"]}, group: list}\n"                                                        \
    "features: [{name: row, kind: dense, transform: []}]\n"                                                            \
    "tasks: {click: {label: click, list_weight: 1}}\n"

/* The lists take turns among a few groups, so that a plain shuffle would often join two. */
enum { ROWS = 3500, LENGTH = 7, LISTS = ROWS / LENGTH, GROUPS = 5, NOWHERE = -1 };

static void write_log(struct data_sample *s, bool has_groups)
{
    struct buffer text = {0};
    buffer_puts(&text, "row,click,list\n");
    for (int row = 0; row < ROWS; row++) {
        buffer_printf(&text, "%d,%d,", row, row % LENGTH == 2);
        if (has_groups) buffer_printf(&text, "%d", row / LENGTH % GROUPS);
        buffer_puts(&text, "\n");
    }
    write_buffer(s, "a.csv", &text);
    s->spec.threads = 1;
}

static struct job *run_epoch(struct data_sample *s, size_t n_workers)
{
    struct job *j = job_new(s, 0, 0);
    job_run(j, 1);
    uint64_t steps = stream_steps_per_epoch(j->workers[0].rows, JOB_BATCH, JOB_LANES);
    free(j);
    j = job_new(s, 0, s->settings->data.one_pass ? JOB_STEPS : steps);
    job_run(j, n_workers);
    return j;
}

struct tally {
    size_t rows, pieces; /* a piece is a run of rows of one list */
    size_t descents, joined;
    size_t lengths[LISTS];
    bool seen[ROWS];
};

static void add_row(struct tally *t, int previous, int row)
{
    assert_false(t->seen[row]);
    t->seen[row] = true;
    t->rows++;
    t->lengths[row / LENGTH]++;
    if (previous != NOWHERE && previous / LENGTH == row / LENGTH) return;
    t->pieces++;
    t->descents += row < previous;
    t->joined += previous != NOWHERE && (previous / LENGTH - row / LENGTH) % GROUPS == 0;
}

static struct tally tally_of(const struct job *j)
{
    struct tally t = {0};
    for (size_t lane = 0; lane < JOB_LANES; lane++) {
        int previous = NOWHERE;
        for (uint64_t step = 0; step < j->n_steps; step++) {
            const struct job_batch *b = &j->batches[step][lane];
            for (size_t i = 0; i < b->n; i++) {
                add_row(&t, previous, (int)b->first_dense[i]);
                previous = (int)b->first_dense[i];
            }
        }
    }
    assert_int_equal(t.rows, j->workers[0].rows);
    return t;
}

/* With windows of 448 rows, one worker holds all rows at once, while each of three holds windows. */
static void test_lists_are_shuffled_whole(void **state)
{
    enum { MOST_CUTS = 2 * JOB_LANES }; /* at the ends of the windows */
    static const char *const sets[] = {NULL, "data.shuffle_window=448", "data.one_pass=true", "data.negatives.keep=0.5",
                                       "data.train.where=row % 3 > 0"};
    struct data_sample *s = *state;
    write_log(s, true);
    for (size_t i = 0; i < sizeof sets / sizeof *sets; i++) {
        job_config(s, BODY, SETS(sets[i]));
        struct job *alone = run_epoch(s, 1), *team = run_epoch(s, 3);
        const struct tally t = tally_of(alone);
        assert_in_range(t.pieces, LISTS, LISTS + MOST_CUTS);
        assert_in_range(t.descents, LISTS / 3, 2 * LISTS / 3);
        assert_true(t.joined <= MOST_CUTS); /* chance would give LISTS / GROUPS */
        job_expect_same(alone, team);
        free(alone);
        free(team);
    }
}

static void test_other_rows_are_shuffled_singly(void **state)
{
    struct data_sample *s = *state;
    for (int has_groups = 0; has_groups < 2; has_groups++) {
        write_log(s, has_groups);
        job_config(s, BODY, SETS(has_groups ? "tasks.click.list_weight=0" : NULL));
        struct job *j = run_epoch(s, 1);
        assert_true(tally_of(j).pieces > 9 * ROWS / 10);
        free(j);
    }
}

static void test_validation_takes_whole_lists(void **state)
{
    struct data_sample *s = *state;
    write_log(s, true);
    job_config(s, BODY, SETS("data.valid.fraction=0.3", "data.group=floor(row / 7)"));
    struct job *j = run_epoch(s, 1);
    const struct tally t = tally_of(j);
    assert_in_range(t.rows, 6 * ROWS / 10, 8 * ROWS / 10);
    for (size_t list = 0; list < LISTS; list++) assert_int_equal(t.lengths[list] % LENGTH, 0);
    free(j);
}

int main(void)
{
    log_setup("", 0, LOG_ERROR);
    const struct CMUnitTest tests[] = {TEST(test_lists_are_shuffled_whole), TEST(test_other_rows_are_shuffled_singly),
                                       TEST(test_validation_takes_whole_lists)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
