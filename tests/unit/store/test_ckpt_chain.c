/* Incremental checkpoints and their bases, against a plain map. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/mem.h"
#include "common/base/rng.h"
#include "common/store/ckpt/ckpt.h"
#include "common/store/ckpt/ckpt_dense.h"
#include "tests/lib/tmpdir.h"

enum {
    BUSY = 1500, /* keys that are trained */
    SPACE = 14 * BUSY,
    TABLES = 2,
    DIM = 3,
    PUSHES = 400,
    FEW = 37
};

static const struct ckpt_table tables[TABLES] = {
    {"user", DIM, 1, {"accumulator"}, {1}},
    {"user/waiting", 0, 0, {NULL}, {0}},
};

/* A row of the plain map; count 0: there is none. */
struct entry {
    uint64_t last_step, count;
};

struct model {
    struct rng rng;
    uint64_t n_random;
    uint64_t keys[SPACE]; /* in (bucket, key) order */
    struct entry now[TABLES][SPACE];
    uint64_t *removed[TABLES]; /* places in keys, as they went */
    size_t n_removed[TABLES];
};

static void check(enum status st, const struct error *err)
{
    if (st != ST_OK) fail_msg("%s", err->text);
}

static uint64_t draw(struct model *m, uint64_t n)
{
    return rng_u64(&m->rng, m->n_random++, 0) % n;
}

static int by_place(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return partition_before(x, y) ? -1 : partition_before(y, x);
}

static int by_number(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

static struct model *make(uint64_t seed)
{
    struct model *m = mem_zeroed(1, sizeof *m);
    m->rng = rng_make(seed, RNG_TEST, 0);
    for (uint64_t i = 0; i < SPACE; i++) m->keys[i] = hash_mix(i + 1);
    qsort(m->keys, SPACE, sizeof *m->keys, by_place);
    for (size_t t = 0; t < TABLES; t++) m->removed[t] = mem_array(PUSHES, sizeof(uint64_t));
    return m;
}

static void destroy(struct model *m)
{
    for (size_t t = 0; t < TABLES; t++) mem_free(m->removed[t]);
    mem_free(m);
}

/* Pushes and removals of one step; keys may go and come back in it. */
static void train(struct model *m, uint64_t step)
{
    for (size_t t = 0; t < TABLES; t++) m->n_removed[t] = 0;
    for (size_t i = 0; i < PUSHES; i++) {
        size_t t = draw(m, TABLES), x = draw(m, BUSY) * (SPACE / BUSY);
        struct entry *e = &m->now[t][x];
        if (draw(m, 4) == 0 && e->count) {
            *e = (struct entry){0};
            m->removed[t][m->n_removed[t]++] = x;
        } else {
            *e = (struct entry){step, e->count + 1};
        }
    }
}

static float value(uint64_t key, const struct entry *e, size_t i)
{
    return (float)(hash_mix(key + 31 * e->count + i) >> 40);
}

/* What one server hands over: rows of its buckets, changed at `since` or later. */
struct source {
    const struct model *m;
    struct range buckets;
    uint64_t since, at, removed[PUSHES];
    size_t table;
    uint64_t keys[FEW], last_step[FEW], count[FEW];
    float weights[FEW * DIM], state[FEW];
};

static bool is_mine(const struct source *s, uint64_t key)
{
    return partition_bucket(key) >= s->buckets.first && partition_bucket(key) < s->buckets.end;
}

static enum status next(void *arg, size_t table, struct ckpt_rows *rows, struct error *err)
{
    struct source *s = arg;
    size_t n = 0;
    (void)err;
    if (table != s->table) s->at = 0;
    s->table = table;
    for (; s->at < SPACE && n < FEW; s->at++) {
        const struct entry *e = &s->m->now[table][s->at];
        uint64_t key = s->m->keys[s->at];
        if (!e->count || e->last_step < s->since || !is_mine(s, key)) continue;
        s->keys[n] = key;
        s->last_step[n] = e->last_step;
        s->count[n] = e->count;
        for (size_t i = 0; i < DIM; i++) s->weights[n * DIM + i] = value(key, e, i);
        s->state[n++] = value(key, e, DIM);
    }
    *rows = (struct ckpt_rows){n, s->keys, s->last_step, s->count, s->weights, {s->state, NULL}};
    return ST_OK;
}

static enum status removed(void *arg, size_t table, struct ckpt_removed *out, struct error *err)
{
    struct source *s = arg;
    const struct model *m = s->m;
    uint64_t places[PUSHES];
    size_t n = m->n_removed[table];
    (void)err;
    *out = (struct ckpt_removed){.keys = s->removed};
    memcpy(places, m->removed[table], n * sizeof *places);
    if (n) qsort(places, n, sizeof *places, by_number);
    for (size_t i = 0; i < n; i++)
        if (is_mine(s, m->keys[places[i]])) s->removed[out->n++] = m->keys[places[i]];
    for (size_t i = 0; i < SPACE; i++) out->table_rows += m->now[table][i].count && is_mine(s, m->keys[i]);
    return ST_OK;
}

/* base NULL: all rows. Gives the path. */
static char *save(const struct model *m, const char *dir, uint64_t step, size_t n_servers, const char *base)
{
    struct ckpt_file_info files[8] = {0};
    struct error err;
    struct ckpt_save *save;
    struct ckpt *c = NULL;
    char *path;
    const float w[2] = {(float)step, 1};
    const struct named_array dense = {"w", DTYPE_F32, 1, 2, 0, (void *)w};
    struct ckpt_meta meta = {.step = step, .config = "x: 1\n", .run_uuid = "", .data_digest = "", .build = ""};
    check(ckpt_begin(dir, step, 1, 0, &save, &err), &err);
    if (base) {
        check(ckpt_open(base, false, &c, &err), &err);
        meta.base = strrchr(base, '/') + 1;
        meta.base_sha256 = ckpt_sha256(c);
    }
    for (size_t i = 0; i < n_servers; i++) {
        struct source *s = mem_zeroed(1, sizeof *s);
        const struct ckpt_row_source rows = {s, next, base ? removed : NULL, NULL};
        s->m = m;
        s->buckets = partition_buckets(i, n_servers);
        s->since = base ? ckpt_meta(c)->step : 0;
        s->table = TABLES;
        check(ckpt_sparse_write(ckpt_save_path(save), i, n_servers, tables, TABLES, &rows, &files[i], &err), &err);
        mem_free(s);
    }
    check(ckpt_save_dense(save, &dense, 1, NULL, 0, &files[n_servers], &err), &err);
    check(ckpt_state_write(ckpt_save_path(save), &dense, 1, &files[n_servers + 1], &err), &err);
    check(ckpt_commit(save, &meta, tables, TABLES, files, n_servers + 2, NULL, NULL, &path, &err), &err);
    ckpt_close(c);
    return path;
}

static struct digest digest_of(const char *path)
{
    struct ckpt *c;
    struct digest d;
    struct error err;
    check(ckpt_open(path, true, &c, &err), &err);
    check(ckpt_digest(c, &d, &err), &err);
    ckpt_close(c);
    return d;
}

/* Rows that are read go through the map in step. */
struct reading {
    const struct model *m;
    size_t table, at, n;
    struct range buckets;
};

static void pass_others(struct reading *r)
{
    for (; r->at < SPACE; r->at++) {
        uint32_t bucket = partition_bucket(r->m->keys[r->at]);
        if (r->m->now[r->table][r->at].count && bucket >= r->buckets.first && bucket < r->buckets.end) return;
    }
}

static enum status compare(void *arg, const struct ckpt_rows *rows, struct error *err)
{
    struct reading *r = arg;
    (void)err;
    for (size_t i = 0; i < rows->n; i++, r->at++) {
        pass_others(r);
        assert_true(r->at < SPACE);
        const struct entry *e = &r->m->now[r->table][r->at];
        uint64_t key = r->m->keys[r->at];
        assert_int_equal(rows->keys[i], key);
        assert_int_equal(rows->last_step[i], e->last_step);
        assert_int_equal(rows->count[i], e->count);
        for (size_t k = 0; k < DIM && !r->table; k++) assert_true(rows->weights[i * DIM + k] == value(key, e, k));
        if (!r->table) assert_true(rows->slots[0][i] == value(key, e, DIM));
    }
    return ST_OK;
}

static void check_rows(struct model *m, const char *path)
{
    struct ckpt *c;
    struct error err;
    check(ckpt_open(path, true, &c, &err), &err);
    for (size_t t = 0; t < TABLES; t++) {
        size_t rows = 0;
        for (size_t i = 0; i < SPACE; i++) rows += m->now[t][i].count > 0;
        assert_int_equal(ckpt_table_rows(c, t), rows);
        for (size_t i = 0; i < 3; i++) {
            struct reading r = {.m = m, .table = t, .buckets = {0, N_BUCKETS}};
            if (i) r.buckets.first = draw(m, N_BUCKETS);
            if (i) r.buckets.end = r.buckets.first + 1 + draw(m, N_BUCKETS - r.buckets.first);
            check(ckpt_read_rows(c, t, r.buckets, compare, &r, &err), &err);
            pass_others(&r);
            assert_int_equal(r.at, SPACE);
        }
    }
    ckpt_close(c);
}

/* Random pushes and removals; each checkpoint, by any number of servers, holds the changes since the
 * one before: it reads like the full one of the same state, and has its digest. */
static void test_increments_read_as_the_whole(void **state)
{
    (void)state;
    enum { STEPS = 7 };
    struct tmpdir a, b;
    struct model *m = make(11);
    char *last = NULL;
    tmpdir_create(&a);
    tmpdir_create(&b);
    for (uint64_t step = 0; step < STEPS; step++) {
        struct error err;
        train(m, step);
        char *full = save(m, b.path, step + 1, 1, NULL);
        char *path = save(m, a.path, step + 1, 1 + draw(m, 4), last);
        check_rows(m, path);
        check(ckpt_verify(path, &err), &err);
        struct digest x = digest_of(full), y = digest_of(path);
        assert_true(digest_equal(&x, &y));
        mem_free(full);
        mem_free(last);
        last = path;
    }
    mem_free(last);
    destroy(m);
    tmpdir_remove(&a);
    tmpdir_remove(&b);
}

/* So many rows that the digest is summed in several parts of a table. */
static void test_digest_of_large_tables(void **state)
{
    (void)state;
    struct tmpdir a, b;
    struct model *m = make(13);
    tmpdir_create(&a);
    tmpdir_create(&b);
    for (size_t t = 0; t < TABLES; t++)
        for (size_t i = 0; i < SPACE; i++) m->now[t][i] = (struct entry){0, 1};
    char *base = save(m, a.path, 1, 2, NULL);
    train(m, 1);
    char *path = save(m, a.path, 2, 3, base), *full = save(m, b.path, 2, 1, NULL);
    struct digest x = digest_of(full), y = digest_of(path);
    assert_true(digest_equal(&x, &y));
    mem_free(base);
    mem_free(path);
    mem_free(full);
    destroy(m);
    tmpdir_remove(&a);
    tmpdir_remove(&b);
}

/* Whoever has read one table needs no file opened again for the others: they may be gone. */
static void test_files_are_opened_once(void **state)
{
    (void)state;
    struct tmpdir dir;
    struct error err;
    struct ckpt *c;
    struct digest d;
    struct model *m = make(14);
    const struct range all = {0, N_BUCKETS};
    tmpdir_create(&dir);
    train(m, 0);
    char *base = save(m, dir.path, 1, 2, NULL);
    train(m, 1);
    char *path = save(m, dir.path, 2, 2, base);
    struct reading first = {.m = m, .table = 0, .buckets = all}, second = {.m = m, .table = 1, .buckets = all};
    check(ckpt_open(path, true, &c, &err), &err);
    check(ckpt_read_rows(c, 0, all, compare, &first, &err), &err);
    check(file_remove_tree(path, &err), &err);
    check(file_remove_tree(base, &err), &err);
    check(ckpt_read_rows(c, 1, all, compare, &second, &err), &err);
    pass_others(&second);
    assert_int_equal(second.at, SPACE);
    check(ckpt_digest(c, &d, &err), &err);
    ckpt_close(c);
    mem_free(base);
    mem_free(path);
    destroy(m);
    tmpdir_remove(&dir);
}

static size_t count(const char *dir)
{
    const char **names;
    size_t n;
    struct error err;
    check(file_list(dir, &names, &n, &err), &err);
    size_t steps = 0;
    for (size_t i = 0; i < n; i++) steps += !strncmp(names[i], "step-", 5);
    mem_free(names);
    return steps;
}

/* What stays keeps its bases; without one it is refused by name, and an older one is the newest. */
static void test_bases_stay_as_long_as_they_are_needed(void **state)
{
    (void)state;
    struct tmpdir dir;
    struct error err = {0};
    struct model *m = make(12);
    struct ckpt *c;
    char *paths[6], *newest;
    tmpdir_create(&dir);
    /* 1 full, 2 and 3 on it; 4 full, 5 and 6 on it. */
    for (uint64_t i = 0; i < 6; i++) {
        train(m, i);
        paths[i] = save(m, dir.path, i + 1, 2, i % 3 ? paths[i - 1] : NULL);
    }
    check(ckpt_retire(dir.path, 2, NULL, &err), &err);
    assert_int_equal(count(dir.path), 4); /* 6, 5, their base 4, and the full 1 */
    check(ckpt_verify(paths[5], &err), &err);
    check(file_remove_tree(paths[3], &err), &err);
    assert_int_equal(ckpt_open(paths[5], false, &c, &err), ST_NOINPUT);
    assert_non_null(strstr(err.text, "step-000000000004"));
    mem_free(paths[3]);
    paths[3] = save(m, dir.path, 4, 1, NULL); /* of the same step, not the same */
    assert_int_equal(ckpt_open(paths[4], false, &c, &err), ST_NOINPUT);
    check(ckpt_newest(dir.path, NULL, NULL, &newest, &err), &err);
    assert_string_equal(newest, paths[3]);
    mem_free(newest);
    for (size_t i = 0; i < 6; i++) mem_free(paths[i]);
    destroy(m);
    tmpdir_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_increments_read_as_the_whole),
        cmocka_unit_test(test_digest_of_large_tables),
        cmocka_unit_test(test_files_are_opened_once),
        cmocka_unit_test(test_bases_stay_as_long_as_they_are_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
