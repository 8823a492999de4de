/* Chains of parts against a plain array of rows and states, whenever their merges finish. */
#include <fcntl.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/hash.h"
#include "serve/export/state_lists.h"
#include "serve/infer/lookup.h"
#include "serve/publish/compactor.h"
#include "serve/publish/row_slice.h"
#include "serve/versions/destination.h"
#include "tests/lib/tmpdir.h"

enum { KEYS = 2000, DIM = 8 };

static const char *const names[] = {"empty", "item"};
static const size_t dims[] = {3, DIM};
static const struct counter_cfg counter = {.name = "shown"};
static const struct counter_cfg *const counters[] = {&counter};

struct fixture {
    struct tmpdir dir;
    struct destination destination;
    struct compactor compactor;
    uint64_t keys[KEYS]; /* in the order of their mixed hash */
    float value[KEYS];   /* of all weights of the row; 0: it has none */
    float counted[KEYS]; /* the values that the states stand for; slices leave them alone */
    bool has_slices;
    uint64_t random;
};

static int by_mixed_hash(const void *a, const void *b)
{
    uint64_t x = hash_mix(*(const uint64_t *)a), y = hash_mix(*(const uint64_t *)b);
    return (x > y) - (x < y);
}

static int setup(void **state)
{
    struct fixture *f = *state = mem_zeroed(1, sizeof *f);
    assert_non_null(f);
    tmpdir_create(&f->dir);
    assert_int_equal(destination_claim(&f->destination, (struct job_place){.place = f->dir.path}, NULL), ST_OK);
    f->compactor.folder = &f->destination.folder;
    f->compactor.shape = (struct row_shape){2, names, dims, SECTION_F32, 1, counters};
    for (size_t i = 0; i < KEYS; i++) f->keys[i] = i;
    qsort(f->keys, KEYS, sizeof *f->keys, by_mixed_hash);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    compactor_clear(&f->compactor);
    destination_close(&f->destination);
    tmpdir_remove(&f->dir);
    mem_free(f);
    return 0;
}

static enum status feed(void *piece, size_t table, struct table_output *out, struct error *err)
{
    return table == 1 ? table_write_floats(out, piece, err) : ST_OK;
}

/* Each key also has a state, whose length and bytes follow from the value of its row. */
static struct text state_of(float value, uint64_t room[DIM])
{
    for (size_t j = 0; j < DIM; j++) room[j] = (uint64_t)value + j;
    size_t n = value == 0 ? 0 : 1 + room[0] % DIM;
    return (struct text){(const char *)room, n * sizeof *room};
}

/* Changes about one row in `every`. Of these, one in `removes` is removed; 0: none. */
static void add_part(struct fixture *f, uint64_t every, uint64_t removes)
{
    static uint64_t keys[KEYS];
    static uint8_t removed[KEYS];
    static float rows[KEYS][DIM];
    uint64_t counts[2] = {0}, room[DIM];
    struct state_lists states;
    assert_int_equal(state_lists_open(1, &states, NULL), ST_OK);
    for (size_t i = 0; i < KEYS; i++) {
        if (hash_mix(++f->random) % every) continue;
        size_t n = counts[1]++;
        removed[n] = removes && hash_mix(++f->random) % removes == 0;
        f->value[i] = removed[n] ? 0 : (float)(1 + f->random % 100000);
        keys[n] = f->keys[i];
        for (size_t j = 0; j < DIM; j++) rows[n][j] = f->value[i];
        assert_int_equal(state_lists_add(&states, 0, keys[n], state_of(f->value[i], room), NULL), ST_OK);
    }
    char temp[PATH_MAX];
    struct compactor *c = &f->compactor;
    struct stored_part stored;
    version_folder_temp(c->folder, temp);
    struct row_piece piece = {counts[1], keys, removed, rows, NULL};
    const struct table_source source = {&c->shape, counts, true, feed, &piece, state_lists_source(&states), NULL};
    const struct contents part = {.head = ROW_PART_HEAD, .shares = true, .rows = &source};
    assert_int_equal(contents_write(&part, temp, &stored, NULL), ST_OK);
    assert_int_equal(version_folder_add_part(c->folder, temp, stored.id, NULL), ST_OK);
    compactor_add(c, &(struct chain_part){stored, {0, N_BUCKETS}});
    state_lists_close(&states);
    memcpy(f->counted, f->value, sizeof f->counted);
}

static void check_states(const struct fixture *f, struct bundle *const *files, size_t n_rows)
{
    struct counter_states layers[PARTS_MAX_OF_ROWS];
    struct text found[KEYS];
    size_t stored = 0, n = 0;
    for (size_t i = 0; i < f->compactor.n; i++) {
        if (version_parts_is_slice(f->compactor.chain[i].buckets)) continue;
        assert_int_equal(counter_states_open(files[i], &counter, false, &layers[n], NULL), ST_OK);
        layers[n].is_checked = true; /* these bytes are no real states */
        if (n) layers[n - 1].base = &layers[n];
        stored += layers[n++].keys.n;
    }
    if (!f->has_slices) assert_int_equal(stored, n_rows);
    counter_states_find_all(layers, f->keys, KEYS, found);
    for (size_t i = 0; i < KEYS; i++) {
        uint64_t room[DIM];
        struct text want = state_of(f->counted[i], room);
        assert_int_equal(found[i].n, want.n);
        if (want.n) assert_memory_equal(found[i].s, want.s, want.n);
    }
}

/* Gives the number of rows that the chain stores. */
static size_t check_chain(const struct fixture *f)
{
    static const struct init_cfg init;
    const struct compactor *c = &f->compactor;
    struct bundle *files[PARTS_MAX_OF_ROWS];
    struct lookup layers[PARTS_MAX_OF_ROWS], empty;
    size_t places[KEYS], stored = 0;
    for (size_t i = 0; i < c->n; i++) {
        char path[PATH_MAX];
        version_folder_part(c->folder, c->chain[i].file.id, path);
        assert_int_equal(bundle_open(path, BUNDLE_CHECK_ALL, &files[i], NULL), ST_OK);
        assert_int_equal(lookup_open(files[i], "empty", 3, &init, 0, true, &empty, NULL), ST_OK);
        assert_int_equal(lookup_open(files[i], "item", DIM, &init, 0, true, &layers[i], NULL), ST_OK);
        layers[i].buckets = c->chain[i].buckets;
        if (i) layers[i - 1].base = &layers[i];
        stored += layers[i].keys.n;
    }
    lookup_places(&(struct lookup_request){layers, f->keys, KEYS, places}, 1);
    for (size_t i = 0; i < KEYS; i++) {
        float scratch[DIM];
        assert_int_equal(places[i] == SIZE_MAX, f->value[i] == 0);
        if (places[i] == SIZE_MAX) continue;
        const float *row = lookup_row(layers, f->keys[i], places[i], scratch);
        assert_true(fabsf(row[DIM - 1] - f->value[i]) <= 1e-3f * f->value[i]);
    }
    check_states(f, files, stored);
    for (size_t i = 0; i < c->n; i++) bundle_close(files[i]);
    return stored;
}

static void await_merges(struct compactor *c)
{
    for (size_t i = 0; i < COMPACTOR_THREADS; i++)
        while (c->compactions[i].thread.running && !atomic_load(&c->compactions[i].done)) usleep(200);
}

/* Merges are collected only now and then, so several of them are under way at once. */
static void run_chain(struct fixture *f, int versions, int collect_every)
{
    add_part(f, 1, 0);
    for (int v = 1; v <= versions; v++) {
        add_part(f, 30, 3);
        compactor_start(&f->compactor);
        if (v % collect_every) continue;
        await_merges(&f->compactor);
        compactor_collect(&f->compactor);
        assert_true(check_chain(f) < (size_t)3 * KEYS);
        assert_true(f->compactor.n < 14);
    }
}

static void test_a_chain_has_the_newest_rows(void **state)
{
    run_chain(*state, 80, 1);
}

static void test_merges_may_overlap_in_time(void **state)
{
    struct fixture *f = *state;
    f->compactor.shape.type = SECTION_I8;
    run_chain(f, 78, 13);
}

/* Only the merge that reaches the oldest part may forget a removed key. */
static void test_removed_rows_leave_the_disk(void **state)
{
    struct fixture *f = *state;
    add_part(f, 1, 0);
    add_part(f, 50, 0);
    add_part(f, 2, 0);
    add_part(f, 1, 1);
    compactor_start(&f->compactor);
    await_merges(&f->compactor);
    compactor_collect(&f->compactor);
    assert_int_equal(f->compactor.n, 1);
    assert_int_equal(check_chain(f), 0);
}

/* A damaged row is not copied under a new checksum. The chain is emptied instead, so that
 * the next version is a full one. */
static void test_damage_empties_the_chain(void **state)
{
    struct fixture *f = *state;
    struct compactor *c = &f->compactor;
    char path[PATH_MAX];
    for (int i = 0; i < 4; i++) add_part(f, 1, 0);
    version_folder_part(c->folder, c->chain[2].file.id, path);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    assert_int_equal(pwrite(fd, "x", 1, (off_t)c->chain[2].file.bytes - 1000), 1);
    close(fd);
    compactor_start(c);
    await_merges(c);
    compactor_collect(c);
    assert_int_equal(c->n, 0);

    add_part(f, 1, 0);
    version_folder_part(c->folder, c->chain[0].file.id, path);
    assert_int_equal(unlink(path), 0);
    compactor_collect(c);
    assert_int_equal(c->n, 0);
}

/* With deltas of a thousandth of the model, a row is rewritten only a few times. */
static void test_the_plan_bounds_work_and_length(void **state)
{
    enum { MODEL = 1000, VERSIONS = 5000 };
    struct chain_part chain[PARTS_MAX_OF_ROWS] = {{.file.bytes = MODEL}};
    size_t n = 1;
    uint64_t written = 0;
    (void)state;
    for (int v = 0; v < VERSIONS; v++) {
        memmove(chain + 1, chain, n++ * sizeof *chain);
        chain[0].file.bytes = 1;
        size_t inputs = compactor_plan(chain, n);
        assert_true(n <= 13);
        if (!inputs) continue;
        for (size_t i = 1; i < inputs; i++) chain[0].file.bytes += chain[i].file.bytes;
        if (chain[0].file.bytes > MODEL) chain[0].file.bytes = MODEL;
        written += chain[0].file.bytes;
        memmove(chain + 1, chain + inputs, (n - inputs) * sizeof *chain);
        n -= inputs - 1;
    }
    assert_true(written < (uint64_t)6 * VERSIONS);
}

/* ---- slices ---- */

static void copy_values(const void *fixture, UNUSED size_t table, struct listed_keys keys, uint8_t *removed,
                        float *weights)
{
    const struct fixture *f = fixture;
    for (size_t i = 0; i < keys.n; i++) {
        const uint64_t *key = bsearch(&keys.keys[i], f->keys, KEYS, 8, by_mixed_hash);
        removed[i] = f->value[key - f->keys] == 0;
        for (size_t j = 0; j < DIM; j++) weights[i * DIM + j] = f->value[key - f->keys];
    }
}

/* A server lists all its keys, and must be left with those whose value is not as before. */
static void add_slice(struct fixture *f, const struct row_chain *published, const float *before, struct range buckets)
{
    struct compactor *c = &f->compactor;
    struct listed_keys lists[2] = {{0}, {mem_array(KEYS, sizeof(uint64_t)), 0}};
    const struct listed_rows rows = {buckets, 2, 2, names, dims, lists, copy_values, f};
    uint64_t changed[KEYS];
    size_t n_changed = 0;
    for (size_t i = 0; i < KEYS; i++) {
        if (!range_has(buckets, partition_bucket(f->keys[i]))) continue;
        if (f->value[i] != 0) lists[1].keys[lists[1].n++] = f->keys[i];
        if (f->value[i] != before[i]) changed[n_changed++] = f->keys[i];
    }
    assert_int_equal(row_slice_subtract(&rows, published, NULL), ST_OK);
    assert_int_equal(lists[1].n, n_changed);
    assert_memory_equal(lists[1].keys, changed, n_changed * sizeof *changed);
    char temp[PATH_MAX];
    struct chain_part slice;
    version_folder_temp(c->folder, temp);
    assert_int_equal(row_slice_write(&rows, c->shape.type, temp, &slice, NULL), ST_OK);
    assert_int_equal(version_folder_add_part(c->folder, temp, slice.file.id, NULL), ST_OK);
    compactor_add(c, &slice);
    mem_free(lists[1].keys);
}

static void add_slices(struct fixture *f, size_t n_servers)
{
    const struct compactor *c = &f->compactor;
    struct chain_part parts[PARTS_MAX_OF_ROWS];
    const struct row_chain published = {c->folder, &c->shape, parts, c->n};
    float before[KEYS];
    memcpy(parts, c->chain, sizeof parts);
    memcpy(before, f->value, sizeof before);
    f->has_slices = true;
    for (size_t i = 0; i < KEYS; i++) {
        uint64_t draw = hash_mix(++f->random) % 30;
        if (draw < 3) f->value[i] = draw ? (float)(1 + f->random % 100000) : 0;
    }
    for (size_t s = n_servers; s-- > 0;) add_slice(f, &published, before, partition_buckets(s, n_servers));
}

/* Each version comes from another number of servers, as after a restart. */
static void test_slices_hold_the_differences_and_are_merged(void **state)
{
    struct fixture *f = *state;
    struct compactor *c = &f->compactor;
    c->shape.type = SECTION_I8;
    add_part(f, 1, 0);
    for (size_t v = 0; v < 24; v++) {
        add_slices(f, 2 + v % 4);
        check_chain(f);
        compactor_start(c);
        await_merges(c);
        compactor_collect(c);
        assert_true(check_chain(f) < (size_t)3 * KEYS);
        assert_true(c->n < 24);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_chain_has_the_newest_rows, setup, teardown),
        cmocka_unit_test_setup_teardown(test_merges_may_overlap_in_time, setup, teardown),
        cmocka_unit_test_setup_teardown(test_removed_rows_leave_the_disk, setup, teardown),
        cmocka_unit_test_setup_teardown(test_damage_empties_the_chain, setup, teardown),
        cmocka_unit_test_setup_teardown(test_slices_hold_the_differences_and_are_merged, setup, teardown),
        cmocka_unit_test(test_the_plan_bounds_work_and_length)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
