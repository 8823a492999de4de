#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/mem.h"
#include "common/store/ckpt/ckpt_merge.h"
#include "tests/lib/toy_cluster.h"
#include "tests/lib/toy_save.h"

/* Half of the steps on one layout, a checkpoint, the other half on another. */
static void check_resume(size_t s1, size_t w1, size_t s2, size_t w2, const struct toy *t,
                         const struct toy_state *expected)
{
    struct toy first = *t;
    struct half h;
    struct toy_state got;
    first.steps = t->steps / 2;
    half_make(&h, &first, s1);
    const struct toy_job one = {
        .toy = &first, .n_servers = s1, .n_shards = 2, .last = half_save, .arg = &h};
    toy_cluster(&one, (int)(s1 + w1), 0, NULL, NULL);
    const struct toy_job two = {.toy = t,
                                .n_servers = s2,
                                .n_shards = 3,
                                .first = half_load,
                                .arg = &h,
                                .first_step = first.steps};
    toy_cluster(&two, (int)(s2 + w2), 7, &got, NULL);
    assert_true(h.rows > 100);
    assert_int_equal(h.rows, h.rows_loaded);
    assert_true(digest_equal(&h.live, &h.loaded));
    toy_state_equal(t, expected, &got);
    toy_state_close(&got);
    half_close(&h);
}

/* A checkpoint of S servers loaded by S' holds the same rows (one digest), and
 * training on from it gives the bits of training without the stop. */
static void test_resume_on_another_layout(void **state)
{
    (void)state;
    struct toy t;
    struct toy_state expected;
    toy_make(&t, 41);
    toy_reference(&t, &expected);
    check_resume(1, 1, 1, 1, &t, &expected);
    check_resume(1, 2, 3, 1, &t, &expected);
    check_resume(3, 2, 2, 3, &t, &expected);
    check_resume(4, 1, 1, 4, &t, &expected);
    toy_state_close(&expected);
}

/* The manifest names the rows that the servers held, whatever the save. */
static void test_manifest_says_what_servers_held(void **state)
{
    (void)state;
    struct toy t;
    struct half h;
    toy_make(&t, 42);
    half_make(&h, &t, 3);
    const struct toy_job job = {
        .toy = &t, .n_servers = 3, .n_shards = 2, .last = half_save, .arg = &h};
    toy_cluster(&job, 5, 0, NULL, NULL);
    struct ckpt *c;
    struct error err;
    if (ckpt_verify(h.path, &err) != ST_OK) fail_msg("%s", err.text);
    assert_int_equal(ckpt_open(h.path, true, &c, NULL), ST_OK);
    struct digest sum = {0, 0};
    struct ckpt_counts n = ckpt_count_rows(c);
    for (size_t i = 0; i < ckpt_n_files(c); i++) {
        const struct ckpt_file_info *f = ckpt_file(c, i);
        if (strncmp(f->name, "sparse", 6)) continue;
        digest_add(&sum, &f->digest);
    }
    assert_true(digest_equal(&sum, &h.live));
    assert_int_equal(n.rows, h.rows);
    assert_true(n.waiting > 0);
    ckpt_close(c);
    half_close(&h);
}

/* Loaded by two servers, what three have saved is the base of a checkpoint that holds the changes
 * since then alone, in two files of each; merged it has the rows that they held. */
static void test_changes_build_on_what_was_loaded(void **state)
{
    (void)state;
    struct toy t, first;
    struct half h;
    struct error err;
    struct ckpt *c, *merged;
    struct digest sum = {0, 0};
    char dir[300], *path;
    toy_make(&t, 45);
    t.server.increments = true;
    first = t;
    first.steps = t.steps / 2;
    half_make(&h, &first, 3);
    const struct toy_job one = {
        .toy = &first, .n_servers = 3, .n_shards = 2, .last = half_save, .arg = &h};
    toy_cluster(&one, 4, 0, NULL, NULL);
    const struct toy_job two = {.toy = &t,
                                .n_servers = 2,
                                .n_shards = 3,
                                .first = half_load,
                                .last = half_save_changes,
                                .arg = &h,
                                .first_step = first.steps};
    toy_cluster(&two, 3, 5, NULL, NULL);
    if (ckpt_verify(h.path, &err) != ST_OK) fail_msg("%s", err.text);
    assert_int_equal(ckpt_open(h.path, true, &c, NULL), ST_OK);
    assert_non_null(ckpt_base(c));
    assert_int_equal(ckpt_count_rows(c).rows, h.rows);
    if (ckpt_merge(c, tmpdir_path(&h.dir, "merged", dir, sizeof dir), &path, &err) != ST_OK)
        fail_msg("%s", err.text);
    assert_int_equal(ckpt_open(path, true, &merged, NULL), ST_OK);
    for (size_t i = 0; i + 2 < ckpt_n_files(merged); i++) digest_add(&sum, &ckpt_file(merged, i)->digest);
    assert_true(digest_equal(&sum, &h.live));
    ckpt_close(merged);
    ckpt_close(c);
    mem_free(path);
    half_close(&h);
}

static enum status expect_refusal(void *arg, struct client *c, struct error *err)
{
    struct half *h = arg;
    uint64_t rows = 1;
    enum status st = client_load(c, h->path, err);
    if (st != ST_MISMATCH ||
        !strstr(err->text, "table item: dim is 5 in the checkpoint, 6"))
        return error_set(err, ST_INTERNAL, "a wrong dim was taken");
    TRY(half_measure(c, &h->loaded, &rows, err));
    return rows ? error_set(err, ST_INTERNAL, "%llu rows were left",
                            (unsigned long long)rows)
                : ST_OK;
}

/* A table of another width is refused by name, and no row of any table stays. */
static void test_mismatch_loads_nothing(void **state)
{
    (void)state;
    struct toy t, other;
    struct half h;
    toy_make(&t, 43);
    half_make(&h, &t, 2);
    const struct toy_job one = {
        .toy = &t, .n_servers = 2, .n_shards = 1, .last = half_save, .arg = &h};
    toy_cluster(&one, 3, 0, NULL, NULL);
    other = t;
    other.dims[1] = other.tables[1].dim = 6;
    other.server.tables = other.tables;
    const struct toy_job two = {
        .toy = &other, .n_servers = 2, .n_shards = 1, .first = expect_refusal, .arg = &h};
    toy_cluster(&two, 3, 0, NULL, NULL);
    half_close(&h);
}

/* A hot start: rows from a checkpoint changed on their way, some parts frozen or slowed. */
static enum status load_hot(void *arg, struct client *c, struct error *err)
{
    struct half *h = arg;
    size_t n = h->toy->server.n_dense;
    struct wire_load loads[TOY_TABLES];
    const struct wire_rate rates[4] = {{.scale = 1}, {.scale = 1, .from = 3}, {.scale = 0.25},
                                       {.scale = 1, .from = 1, .open = 2}};
    const uint8_t tables[TOY_TABLES] = {0, 1, 2, 0};
    for (size_t i = 0; i < TOY_TABLES; i++) {
        loads[i] = (struct wire_load){.keep_state = i > 0, .min_count = 2, .min_step = i % 2,
                                      .shrink = 0.5, .noise = 0.25};
        snprintf(loads[i].source, sizeof loads[i].source, "%s", i ? h->toy->tables[i].name : "");
    }
    TRY(client_load_tables(c, h->path, loads, err));
    uint8_t *of = mem_zeroed(n, 1);
    for (size_t i = 0; i < n; i++) of[i] = i % 7 == 0 ? 3 : i % 5 == 0 ? 2 : i > 2000;
    const struct wire_dense d = {.past = {h->step, h->updates, 0}, .n = n, .params = h->params};
    const struct wire_rates r = {.n = 4, .n_dense = n, .n_tables = TOY_TABLES, .rates = rates,
                                 .dense = of, .tables = tables};
    enum status st = client_dense_put(c, &d, err);
    if (st == ST_OK) st = client_rates(c, &r, err);
    mem_free(of);
    return st == ST_OK ? half_measure(c, &h->loaded, &h->rows_loaded, err) : st;
}

static enum status measure_end(void *arg, struct client *c, struct error *err)
{
    struct half *h = arg;
    return half_measure(c, &h->live, &h->rows, err);
}

/* A hot start gives the same rows on any layout, and so does training from it. */
static void test_hot_start_on_any_layout(void **state)
{
    (void)state;
    static const size_t layouts[][2] = {{1, 1}, {3, 1}, {1, 3}, {2, 4}};
    struct toy t;
    struct half h, first = {0};
    struct toy_state expected, got;
    toy_make(&t, 45);
    half_make(&h, &t, 2);
    const struct toy_job one = {
        .toy = &t, .n_servers = 2, .n_shards = 2, .last = half_save, .arg = &h};
    toy_cluster(&one, 4, 0, NULL, NULL);
    uint64_t rows_saved = h.rows;
    for (size_t i = 0; i < sizeof layouts / sizeof *layouts; i++) {
        const struct toy_job two = {.toy = &t,
                                    .n_servers = layouts[i][0],
                                    .n_shards = 1 + i % 3,
                                    .first = load_hot,
                                    .last = measure_end,
                                    .arg = &h};
        toy_cluster(&two, (int)(layouts[i][0] + layouts[i][1]), 9, &got, NULL);
        if (i == 0) {
            first = h;
            expected = got;
            assert_true(h.rows_loaded > 0 && h.rows_loaded < rows_saved);
            continue;
        }
        assert_true(digest_equal(&h.loaded, &first.loaded));
        assert_true(digest_equal(&h.live, &first.live));
        toy_state_equal(&t, &expected, &got);
        toy_state_close(&got);
    }
    toy_state_close(&expected);
    half_close(&h);
}

static enum status save_nowhere(void *arg, struct client *c, struct error *err)
{
    struct half *h = arg;
    struct ckpt_file_info files[4];
    char path[300];
    snprintf(path, sizeof path, "%s/missing/folder", h->dir.path);
    TRY(client_save_begin(c, path, err));
    enum status st = client_save_end(c, files, err);
    if (st != ST_CANTCREATE && st != ST_IO)
        return error_set(err, ST_INTERNAL, "saved into nowhere");
    return half_measure(c, &h->live, &h->rows, err);
}

/* A save that fails is reported by its server's words; the servers go on. */
static void test_failed_save_is_survived(void **state)
{
    (void)state;
    struct toy t;
    struct half h;
    toy_make(&t, 44);
    half_make(&h, &t, 2);
    const struct toy_job job = {
        .toy = &t, .n_servers = 2, .n_shards = 1, .last = save_nowhere, .arg = &h};
    toy_cluster(&job, 3, 0, NULL, NULL);
    assert_true(h.rows > 0);
    half_close(&h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_resume_on_another_layout),
        cmocka_unit_test(test_manifest_says_what_servers_held),
        cmocka_unit_test(test_changes_build_on_what_was_loaded),
        cmocka_unit_test(test_mismatch_loads_nothing),
        cmocka_unit_test(test_hot_start_on_any_layout),
        cmocka_unit_test(test_failed_save_is_survived),
    };
    return cmocka_run_group_tests_name("snapshot", tests, NULL, NULL);
}
