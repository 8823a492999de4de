/* data/prepared/prepare_taken: files that were prepared before are not read again, and what comes
 * out is, byte for byte, what all of them prepared at once give. */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "data/prepared/file/prepare_file.h"
#include "tests/unit/prepared/data_sample.h"

#define TEST(f)                                                                          \
    cmocka_unit_test_setup_teardown(f, data_sample_setup, data_sample_teardown)
#define SETS(...) ((const char *const[]){__VA_ARGS__, NULL})

#define TASKS "tasks: {click: {label: click}}\n"
static const char body[] =
    "data: {train: {files: [\"${dir}/day1.csv\"]}, group: user, bad_rows: {max: 100}, "
    "joins: [{files: [\"${dir}/items.csv\"], key: item}]}\n"
    "features: [{names: [user, item, kind]}, {name: words, split: ' '}, "
    "{name: tags, split: ' '}, {name: marks, column: tags, split: ' ', weight_split: t, "
    "table: marks}, "
    "{name: price, kind: dense}, {name: level, column: item, kind: one_hot}, "
    "{name: bucket, column: price, bucketize: 4, table: user}]\n" TASKS;

static void expect_ok(const struct data_sample *s, enum status st)
{
    if (st != ST_OK) fail_msg("%s", s->err.text);
}

/* The contents of the prepared file. */
static char *prepared(struct data_sample *s, const char *text, const char *const *sets,
                      bool force, size_t *n)
{
    char *data;
    s->opt.force = force;
    expect_ok(s, data_sample_config(s, text, sets));
    expect_ok(s, data_sample_schema(s, USE_TRAIN));
    expect_ok(s, data_sample_prepare(s, USE_TRAIN));
    assert_int_equal(file_read_all(s->path, &data, n, 1 << 26, NULL), ST_OK);
    return data;
}

static void same_as_at_once(struct data_sample *s, const char *text,
                            const char *const *sets)
{
    size_t n, n_once;
    char *taken = prepared(s, text, sets, false, &n);
    struct bad_rows bad = s->bad;
    char *once = prepared(s, text, sets, true, &n_once);
    assert_int_equal(n, n_once);
    assert_memory_equal(taken, once, n);
    assert_int_equal(bad.n_bad, s->bad.n_bad);
    assert_int_equal(bad.n_good, s->bad.n_good);
    assert_int_equal(bad.n_shown, s->bad.n_shown);
    for (size_t i = 0; i < bad.n_shown; i++)
        assert_string_equal(bad.shown[i], s->bad.shown[i]);
    mem_free(taken);
    mem_free(once);
}

static void add_line(const struct data_sample *s, const char *name, const char *line)
{
    char path[512];
    FILE *f = fopen(tmpdir_path(&s->dir, name, path, sizeof path), "a");
    assert_non_null(f);
    assert_true(fputs(line, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

enum { DAYS = 6 };

static void write_days(const struct data_sample *s)
{
    static const size_t rows[DAYS] = {700, 5000, 1, 0, 4096, 9000};
    data_sample_file(s, "items.csv", "item,kind,words\ni1,x,a b\ni2,y,\ni3,x,c\n");
    for (size_t i = 0; i < DAYS; i++) {
        char name[32];
        snprintf(name, sizeof name, "day%zu.csv", i + 1);
        data_sample_rows(s, name, i * 10000, rows[i]);
        if (i % 2) add_line(s, name, "1,u1,i1,dear,t1,1\n2,u2\n");
        if (i == 2) add_line(s, name, "3,u3,i99,1,t1,7\n4,\"u\n4\",i98,2,t5 t7,0\n");
    }
}

/* Any choice of days after any other, in any order, whatever form tables have. */
static void test_any_days(void **state)
{
    struct data_sample *s = *state;
    write_days(s);
    uint64_t random = 7;
    for (size_t i = 0; i < 24; i++) {
        char files[512] = "data.train={files: [";
        size_t n = strlen(files), n_files = 0;
        random = hash_mix(random + i);
        for (size_t d = 0; d < DAYS; d++) {
            if (!(random >> d & 1)) continue;
            n += (size_t)snprintf(files + n, sizeof files - n, "%s\"${dir}/day%zu.csv\"",
                                  n_files++ ? ", " : "", d + 1);
        }
        if (!n_files) continue;
        snprintf(files + n, sizeof files - n, "]}");
        static const char *const limits[] = {"data.dictionary_limit=4M",
                                             "data.dictionary_limit=40"};
        s->opt.threads = 1 + i % 3;
        same_as_at_once(s, body, SETS(files, limits[i / 2 % 2]));
    }
}

/* Day after day, also while a table outgrows its dictionary, and a column with too many texts has
 * numbers or is left out. */
static void test_days_added(void **state)
{
    struct data_sample *s = *state;
    write_days(s);
    static const char *const limits[] = {"data.dictionary_limit=4M",
                                         "data.dictionary_limit=40"};
    const char *const files[] = {"data.train={files: [\"${dir}/day1.csv\"]}",
                                 "data.train={files: [\"${dir}/day[12].csv\"]}",
                                 "data.train={files: [\"${dir}/day[1-5].csv\"]}",
                                 "data.train={files: [\"${dir}/day[1-6].csv\"]}"};
    for (size_t i = 0; i < 8; i++) {
        s->opt.kept_texts = i < 4 ? 0 : 60;
        same_as_at_once(s, body, SETS(files[i % 4], limits[i / 4]));
    }
}

/* Days that were prepared one by one, or some together, are put together from several files. */
static void test_days_put_together(void **state)
{
    struct data_sample *s = *state;
    write_days(s);
    static const char *const apart[][DAYS + 1] = {{"1", "2", "3", "4", "5", "6"},
                                                  {"12", "345", "6"},
                                                  {"456", "123"},
                                                  {"246", "12", "35"}};
    static const char *const limits[] = {"data.dictionary_limit=4M",
                                         "data.dictionary_limit=6000",
                                         "data.dictionary_limit=40"};
    for (size_t i = 0; i < 12; i++) {
        char cache[64], files[128];
        size_t n;
        snprintf(cache, sizeof cache, "data.cache=\"${dir}/cache%zu\"", i);
        s->opt.kept_texts = i % 2 ? 60 : i % 3 ? 6000 : 0;
        for (size_t k = 0; apart[i % 4][k]; k++) {
            snprintf(files, sizeof files, "data.train={files: [\"${dir}/day[%s].csv\"]}",
                     apart[i % 4][k]);
            mem_free(prepared(s, body, SETS(files, limits[i / 4], cache), false, &n));
        }
        s->opt.threads = 1 + i % 3;
        same_as_at_once(
            s, body,
            SETS("data.train={files: [\"${dir}/day?.csv\"]}", limits[i / 4], cache));
    }
}

static void put_at(const char *path, off_t at, const char *bytes)
{
    struct stat before;
    assert_int_equal(stat(path, &before), 0);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    assert_int_equal(pwrite(fd, bytes, strlen(bytes), at), strlen(bytes));
    const struct timespec times[2] = {before.st_atim, before.st_mtim};
    assert_int_equal(futimens(fd, times), 0);
    assert_int_equal(close(fd), 0);
}

static void make_old(const char *path)
{
    const struct timespec times[2] = {{.tv_sec = 1e9}, {.tv_sec = 1e9}};
    assert_int_equal(utimensat(AT_FDCWD, path, times, 0), 0);
}

/* Lines that the sample does not see become unreadable: whoever read them would count bad rows.
 * data.verify does. */
static void test_old_text_is_not_read(void **state)
{
    struct data_sample *s = *state;
    char path[512];
    size_t n, n_once;
    data_sample_file(s, "items.csv", "item,kind,words\ni1,x,a b\n");
    data_sample_rows(s, "day1.csv", 0, 30000);
    data_sample_rows(s, "day2.csv", 30000, 1000);
    data_sample_rows(s, "day3.csv", 31000, 1000);
    make_old(tmpdir_path(&s->dir, "day1.csv", path, sizeof path));
    const char *two = "data.train={files: [\"${dir}/day[12].csv\"]}";
    const char *three = "data.train={files: [\"${dir}/day?.csv\"]}";
    char *once = prepared(s, body, SETS(three), true, &n_once);
    assert_int_equal(unlink(s->path), 0);
    mem_free(prepared(s, body, SETS(two), false, &n));
    put_at(path, 30000, "\n\n?\n?\n?\n");
    char *taken = prepared(s, body, SETS(three), false, &n);
    assert_int_equal(s->bad.n_bad, 0);
    assert_int_equal(s->bad.n_good, 32000);
    assert_int_equal(n, n_once);
    assert_memory_equal(taken, once, n);
    mem_free(taken);
    mem_free(once);
    mem_free(prepared(s, body, SETS(three, "data.verify=true"), false, &n));
    assert_true(s->bad.n_bad > 0);
}

/* A side table has changed, or the earlier file is damaged: all is read. */
static void test_nothing_to_take(void **state)
{
    struct data_sample *s = *state;
    size_t n;
    write_days(s);
    mem_free(prepared(s, body, SETS("data.train={files: [\"${dir}/day[12].csv\"]}"),
                      false, &n));
    data_sample_file(s, "items.csv", "item,kind,words\ni1,z,a b\n");
    same_as_at_once(s, body, SETS("data.train={files: [\"${dir}/day[1-3].csv\"]}"));
    for (off_t at = 5000; at < 200000; at += 40000) {
        put_at(s->path, at, "damaged damaged damaged");
        const char *more = at / 40000 % 2
                               ? "data.train={files: [\"${dir}/day[1-4].csv\"]}"
                               : "data.train={files: [\"${dir}/day[1-5].csv\"]}";
        same_as_at_once(s, body, SETS(more));
    }
}

/* Slot text: names and values that no feature reads are counted as well. */
static void test_slot_text(void **state)
{
    struct data_sample *s = *state;
    static const char slots[] = "data: {train: {files: [\"${dir}/day1.txt\"]}, format: "
                                "slot, slot: {fixed: [click]}}\n"
                                "features: [{names: [a, b]}]\n" TASKS;
    data_sample_file(s, "day1.txt", "1 a:1 b:2 c:3 d:4\n0 a:2 b:3 c:5\n");
    data_sample_file(s, "day2.txt", "1 a:1 e:3 e:4\n0 a:2 b:3 c:5\n");
    same_as_at_once(s, slots, NULL);
    same_as_at_once(s, slots, SETS("data.train={files: [\"${dir}/day?.txt\"]}"));
    struct prepared *p;
    expect_ok(s, prepared_open(s->path, s->schema, &p, &s->err));
    assert_int_equal(p->ignored_names, 3);
    assert_int_equal(p->ignored_values, 6);
    prepared_close(p);
}

int main(void)
{
    log_setup("", 0, LOG_ERROR); /* damaged files are warned of */
    const struct CMUnitTest tests[] = {
        TEST(test_any_days),          TEST(test_days_added),
        TEST(test_days_put_together), TEST(test_old_text_is_not_read),
        TEST(test_nothing_to_take),   TEST(test_slot_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
