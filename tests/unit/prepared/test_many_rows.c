/* data/prepared with more than 2^32 rows: a prepared file of a few is stretched, with nothing but
 * holes between the first rows and the last ones. */
#include <hdf5.h>

#include "common/base/mem.h"
#include "data/feature/fit_impl.h"
#include "data/prepared/file/prepare_file.h"
#include "tests/unit/prepared/data_sample.h"

/* The last rows of the file: x counts them from 1. */
#define N_ROWS ((UINT64_C(1) << 32) + 3 * BLOCK_ROWS + 5)
enum { N_LAST = 7, MAX_WIDTH = 8 };

static void expect_ok(const struct data_sample *s, enum status st)
{
    if (st != ST_OK) fail_msg("%s", s->err.text);
}

/* The dataset gets N_ROWS rows: zeros, and at the end those of `last` [N_LAST, width]. */
static void stretch(hid_t file, const char *name, const double *last)
{
    hid_t old = H5Dopen2(file, name, H5P_DEFAULT);
    assert_true(old >= 0);
    hid_t type = H5Dget_type(old), shape = H5Dget_space(old);
    hsize_t size[2] = {0, 0};
    int rank = H5Sget_simple_extent_ndims(shape);
    assert_true(rank <= 2 && H5Sget_simple_extent_dims(shape, size, NULL) >= 0 &&
                size[1] <= MAX_WIDTH);
    size[0] = N_ROWS;
    assert_true(H5Ldelete(file, name, H5P_DEFAULT) >= 0);
    hid_t plain = H5Pcreate(H5P_DATASET_CREATE),
          space = H5Screate_simple(rank, size, NULL);
    assert_true(H5Pset_fill_time(plain, H5D_FILL_TIME_NEVER) >= 0);
    hid_t d = H5Dcreate2(file, name, type, space, H5P_DEFAULT, plain, H5P_DEFAULT);
    assert_true(d >= 0);
    hsize_t first[2] = {N_ROWS - N_LAST, 0}, n[2] = {N_LAST, size[1]};
    hid_t memory = H5Screate_simple(rank, n, NULL);
    double rows[N_LAST * MAX_WIDTH] = {0};
    for (size_t i = 0; last && i < N_LAST * (size_t)(rank == 2 ? size[1] : 1); i++)
        rows[i] = last[i];
    assert_true(H5Sselect_hyperslab(space, H5S_SELECT_SET, first, NULL, n, NULL) >= 0);
    assert_true(H5Dwrite(d, H5T_NATIVE_DOUBLE, memory, space, H5P_DEFAULT, rows) >= 0);
    H5Sclose(memory);
    H5Sclose(space);
    H5Sclose(shape);
    H5Pclose(plain);
    H5Tclose(type);
    H5Dclose(d);
    H5Dclose(old);
}

static void stretch_file(const char *path)
{
    static const double x[N_LAST] = {1, 2, 3, 4, 5, 6, 7},
                        click[N_LAST] = {1, 0, 1, 0, 1, 0, 1};
    hid_t file = H5Fopen(path, H5F_ACC_RDWR, H5P_DEFAULT);
    assert_true(file >= 0);
    stretch(file, "numbers", x);
    stretch(file, "labels", click);
    stretch(file, "aux/codes", NULL);
    uint64_t rows = N_ROWS;
    hid_t a = H5Aopen(file, "rows", H5P_DEFAULT);
    assert_true(a >= 0 && H5Awrite(a, H5T_NATIVE_UINT64, &rows) >= 0);
    H5Aclose(a);
    assert_true(H5Fclose(file) >= 0);
}

/* The last rows are found by their number. */
static void check_scan(struct data_sample *s)
{
    struct scan *scan;
    const struct batch *b;
    expect_ok(
        s, scan_open(s->data, s->fit, N_ROWS - N_LAST, UINT64_MAX, 64, &scan, &s->err));
    expect_ok(s, scan_next(scan, &b, &s->err));
    assert_int_equal(b->n_rows, N_LAST);
    for (size_t i = 0; i < N_LAST; i++) {
        assert_true(b->row[i] == N_ROWS - N_LAST + i);
        assert_true(b->dense[i * b->n_dense] == (float)(i + 1));
        assert_true(b->labels[i] == (float)(i % 2 == 0));
    }
    expect_ok(s, scan_next(scan, &b, &s->err));
    assert_null(b);
    scan_close(scan);
}

/* Both lanes have batches up to the last step of an epoch, and each row is there once: those of a
 * lane's last step are none of its first. */
static void check_stream(struct data_sample *s)
{
    enum { BATCH = 1024, LANES = 2 };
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
    size_t last = 0;
    for (size_t step = 0; step < 2; step++)
        for (size_t lane = 0; lane < LANES; lane++) {
            const struct batch *b;
            expect_ok(s, stream_next(stream, lane, step, &b, &s->err));
            for (size_t i = 0; i < b->n_rows; i++) assert_true(b->row[i] < N_ROWS);
            if (!step) last += b->n_rows;
            if (step) assert_int_equal(b->n_rows, BATCH / LANES);
        }
    assert_int_equal(last, N_ROWS % BATCH);
    stream_close(stream);
}

static void test_more_than_32_bits(void **state)
{
    struct data_sample *s = *state;
    data_sample_file(s, "a.csv", "x,click\n1,0\n3,1\n5,0\n");
    data_sample_train(s,
                      "data: {train: {files: [\"${dir}/a.csv\"]}}\n"
                      "features: [{name: x, kind: dense}]\n"
                      "tasks: {click: {label: click}}\n",
                      NULL);
    dataset_close(s->data);
    s->data = NULL;
    stretch_file(s->path);
    expect_ok(s, dataset_open(s->path, s->schema, &s->settings->data.train, USE_TRAIN,
                              &s->data, &s->err));
    assert_true(dataset_rows(s->data) == N_ROWS);
    check_scan(s);
    check_stream(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(
        test_more_than_32_bits, data_sample_setup, data_sample_teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
