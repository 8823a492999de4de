/* data/prepared/findings: what reading a whole prepared file has told is read again, not worked
 * out; a damaged file of it is as none. */
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "data/prepared/cache/findings.h"
#include "data/prepared/fit/fit_count.h"
#include "tests/unit/prepared/data_sample.h"

#define TEST(f)                                                                          \
    cmocka_unit_test_setup_teardown(f, data_sample_setup, data_sample_teardown)
#define SETS(...) ((const char *const[]){__VA_ARGS__, NULL})
#define BODY                                                                             \
    "data: {train: {files: [\"${dir}/a.csv\"], where: \"row < 2000\"}}\n"                \
    "features: [{names: [user]}, {name: tags, split: ' '}, "                             \
    "{name: price, kind: dense, default: mean, transform: [log1p, standardize]}, "       \
    "{name: item, kind: one_hot, max_levels: 5}, {name: bucket, column: price, "         \
    "bucketize: 6}]\n"                                                                   \
    "tasks: {click: {label: click}, price: {label: price, loss: mse}}\n"

static void expect_ok(const struct data_sample *s, enum status st)
{
    if (st != ST_OK) fail_msg("%s", s->err.text);
}

/* How many files of this kind are in the cache; path: one of them, but not `except` (or NULL). */
static size_t find(const struct data_sample *s, const char *kind, const char *except,
                   char path[1024])
{
    char dir[512], one[1024];
    const char **names;
    size_t n, found = 0;
    snprintf(dir, sizeof dir, "%s/cache", s->dir.path);
    expect_ok(s, file_list(dir, &names, &n, NULL));
    for (size_t i = 0; i < n; i++) {
        const char *end = strrchr(names[i], '.');
        if (!end || strcmp(end + 1, kind) != 0) continue;
        snprintf(one, sizeof one, "%s/%s", dir, names[i]);
        if (!except || strcmp(one, except) != 0) memcpy(path, one, sizeof one);
        found++;
    }
    mem_free(names);
    return found;
}

static void train(struct data_sample *s, const char *const *sets)
{
    data_sample_train(s, BODY, sets);
}

/* Every bit of a fit. */
static uint64_t hash_of(const struct data_sample *s)
{
    size_t n, tasks = s->settings->n_tasks;
    const struct named_array *v = fit_arrays(s->fit, &n);
    uint64_t h = hash_bytes(s->fit->funnel, tasks * sizeof *s->fit->funnel, n);
    for (size_t i = 0; i < n; i++) {
        h = hash_bytes(v[i].name, strlen(v[i].name), h);
        h = hash_bytes(v[i].data,
                       v[i].rows * (v[i].cols ? v[i].cols : 1) * dtype_bytes(v[i].type),
                       h);
    }
    return h;
}

/* Statistics and selected rows are the same whether they were worked out or found, and also after
 * any byte of their files was changed. */
static void test_same_bits(void **state)
{
    struct data_sample *s = *state;
    static const char *const kinds[] = {"rows", "statistics", "sample"};
    data_sample_rows(s, "a.csv", 0, 3000);
    train(s, NULL);
    uint64_t rows = dataset_rows(s->data), fit = hash_of(s),
             batches = data_sample_hash(s, 64);
    assert_int_equal(rows, 2000);
    for (size_t k = 0; k < 3; k++) {
        char path[1024], *data;
        size_t n;
        assert_int_equal(find(s, kinds[k], NULL, path), 1);
        assert_int_equal(file_read_all(path, &data, &n, 1 << 20, NULL), ST_OK);
        for (size_t at = 0; at < n; at += 1 + n / 12) {
            data[at] ^= 0x10;
            assert_int_equal(file_write_atomic(path, data, n, NULL), ST_OK);
            data[at] ^= 0x10;
            train(s, NULL);
            assert_int_equal(dataset_rows(s->data), rows);
            assert_true(hash_of(s) == fit);
            assert_true(data_sample_hash(s, 64) == batches);
        }
        assert_int_equal(file_write_atomic(path, data, n / 2, NULL), ST_OK);
        train(s, NULL);
        assert_true(hash_of(s) == fit);
        mem_free(data);
    }
}

/* They are read, not worked out again: those of other rows, put in their place, are believed. */
static void test_is_read(void **state)
{
    struct data_sample *s = *state;
    char own[1024], other[1024];
    data_sample_rows(s, "a.csv", 0, 3000);
    train(s, NULL);
    assert_int_equal(find(s, "rows", NULL, own), 1);
    train(s, SETS("data.train.where=row < 1000"));
    assert_int_equal(find(s, "rows", own, other), 2);
    assert_int_equal(rename(other, own), 0);
    train(s, NULL);
    assert_int_equal(dataset_rows(s->data), 1000);
}

/* Other transforms, tasks or rows have statistics of their own; another learning rate has
 * not, and other lanes only another sample. */
static void test_inputs(void **state)
{
    struct data_sample *s = *state;
    char path[1024];
    data_sample_rows(s, "a.csv", 0, 3000);
    train(s, NULL);
    train(s, SETS("train.optimizer={adam: {lr: 0.5}}"));
    assert_int_equal(find(s, "statistics", NULL, path), 1);
    train(s, SETS("features.price.transform=[minmax]"));
    assert_int_equal(find(s, "statistics", NULL, path), 2);
    assert_true(s->fit->columns[0].stat[0][1] > s->fit->columns[0].stat[0][0]);
    train(s, SETS("data.train.where=row < 100"));
    assert_int_equal(find(s, "statistics", NULL, path), 3);
    expect_ok(s, data_sample_fit(s, 32));
    assert_int_equal(find(s, "statistics", NULL, path), 3);
    assert_int_equal(find(s, "sample", NULL, path), 4);
}

static void forget(const struct data_sample *s, const char *kind)
{
    char path[1024];
    while (find(s, kind, NULL, path)) assert_int_equal(unlink(path), 0);
}

/* Preparing leaves the statistics that counting the columns gives, for any threads, pieces,
 * selection and form of columns, and when days are added. */
static void test_counted_while_prepared(void **state)
{
    struct data_sample *s = *state;
    static const char *const cases[][2] = {
        {"data.train.where=null", "seed=1"},
        {"data.train.where=row % 3 > 0", "data.dictionary_limit=20"},
        {"data.train.where=null", "data.valid.fraction=0.3"},
        {"data.valid={fraction: 0.3, by: row}", "data.dictionary_limit=0"}};
    char path[1024];
    data_sample_rows(s, "day1.csv", 0, 5000);
    data_sample_rows(s, "day2.csv", 5000, 4500);
    for (size_t i = 0; i < 8; i++) {
        const char *days = i % 2 ? "data.train.files=[\"${dir}/day?.csv\"]"
                                 : "data.train.files=[\"${dir}/day1.csv\"]";
        s->opt = (struct prepare_options){
            .lane_rows = 50, .threads = 1 + i % 3, .piece_bytes = 9000 * i};
        expect_ok(
            s, data_sample_config(s, BODY, SETS(days, cases[i / 2][0], cases[i / 2][1])));
        expect_ok(s, data_sample_open(s, USE_TRAIN));
        assert_int_equal(find(s, "statistics", NULL, path), 1);
        struct block_file *rows = s->data->file->rows_file;
        s->data->file->rows_file = NULL; /* none may be read */
        expect_ok(s, data_sample_fit(s, 50));
        s->data->file->rows_file = rows;
        uint64_t fed = hash_of(s);
        forget(s, "rows");
        forget(s, "statistics");
        forget(s, "sample");
        expect_ok(s, data_sample_open(s, USE_TRAIN));
        expect_ok(s, data_sample_fit(s, 50));
        assert_true(hash_of(s) == fed);
        forget(s, "statistics");
        if (i % 2) forget(s, "h5");
    }
}

/* A folder that cannot be written to is no failure. */
static void test_no_folder(void **state)
{
    struct data_sample *s = *state;
    data_sample_rows(s, "a.csv", 0, 100);
    train(s, NULL);
    struct prepared elsewhere = *s->data->file;
    char nowhere[] = "/nowhere/a.h5";
    elsewhere.path = nowhere;
    double x = 1;
    const struct named_array a = {"x", DTYPE_F64, 1, 0, 0, &x};
    const struct source_hash inputs = {1, 2};
    struct findings f;
    findings_keep(&elsewhere, "kind", &inputs, &a, 1);
    assert_false(findings_open(&elsewhere, "kind", &inputs, &f));
    findings_keep(s->data->file, "kind", &inputs, &a, 1);
    assert_true(findings_open(s->data->file, "kind", &inputs, &f));
    assert_true(*(const double *)findings_find(&f, "x")->data == 1);
    assert_null(findings_find(&f, "y"));
    findings_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(test_same_bits), TEST(test_is_read),
                                       TEST(test_inputs), TEST(test_no_folder),
                                       TEST(test_counted_while_prepared)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
