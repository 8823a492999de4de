/* data/prepared/cache: what new files add to the cache, and how it is listed and trimmed. */
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/base/os/file_lock.h"
#include "data/prepared/cache/cached_results.h"
#include "data/prepared/cache/catalog.h"
#include "tests/unit/prepared/checks.h"

#define BODY                                                                                                           \
    "data: {train: {files: [\"${dir}/day*.csv\"], where: \"row % 5 > 0\"}}\n"                                          \
    "features: [{names: [user, item]}, {name: tags, split: ' '}, "                                                     \
    "{name: price, kind: dense, transform: [log1p, standardize]}, "                                                    \
    "{name: bucket, column: price, bucketize: 4}]\ntasks: {click: {label: click}}\n"

enum { DAY = 86400, LONG_AGO = 1000000000 };

static const char *cache_of(const struct data_sample *s)
{
    static char path[PATH_MAX];
    return tmpdir_path(&s->dir, "cache", path, sizeof path);
}

static glob_t find(const struct data_sample *s, const char *pattern)
{
    char path[PATH_MAX];
    glob_t found = {0};
    snprintf(path, sizeof path, "%s/cache/%s", s->dir.path, pattern);
    int result = glob(path, 0, NULL, &found);
    assert_true(!result || result == GLOB_NOMATCH);
    return found;
}

struct files {
    size_t n, n_untouched; /* the latter still have the time LONG_AGO */
    uint64_t bytes;
};

static struct files count(const struct data_sample *s, const char *pattern)
{
    glob_t found = find(s, pattern);
    struct files f = {.n = found.gl_pathc};
    for (size_t i = 0; i < f.n; i++) {
        struct stat info;
        assert_int_equal(stat(found.gl_pathv[i], &info), 0);
        f.bytes += (uint64_t)info.st_size;
        f.n_untouched += info.st_mtime == LONG_AGO;
    }
    globfree(&found);
    return f;
}

static void set_time(const char *path, time_t seconds)
{
    const struct timespec times[2] = {{.tv_sec = seconds}, {.tv_sec = seconds}};
    assert_int_equal(utimensat(AT_FDCWD, path, times, 0), 0);
}

static void age_cache(const struct data_sample *s)
{
    glob_t found = find(s, "*");
    for (size_t i = 0; i < found.gl_pathc; i++) set_time(found.gl_pathv[i], LONG_AGO);
    globfree(&found);
}

/* Cuts each matching file to so many bytes, or deletes it with -1. */
static void spoil(const struct data_sample *s, const char *pattern, off_t bytes)
{
    glob_t found = find(s, pattern);
    assert_true(found.gl_pathc > 0);
    for (char **path = found.gl_pathv; *path; path++)
        assert_int_equal(bytes < 0 ? unlink(*path) : truncate(*path, bytes), 0);
    globfree(&found);
}

static void write_days(const struct data_sample *s, size_t first, size_t end)
{
    for (size_t day = first; day < end; day++) {
        char name[32];
        snprintf(name, sizeof name, "day%zu.csv", day);
        data_sample_rows(s, name, 300 * day, 300);
    }
}

/* The cache gives what parsing and counting everything gives. */
static void expect_as_parsed(struct data_sample *s, const char *const *sets)
{
    data_sample_train(s, BODY, sets);
    uint64_t cached = data_sample_hash(s, 256);
    s->spec.force = true;
    data_sample_train(s, BODY, sets);
    s->spec.force = false;
    assert_int_equal(data_sample_hash(s, 256), cached);
}

/* ---- new and changed files ---- */

/* A file adds one segment with its two summaries, wherever it sorts. Nothing is rewritten. */
static void test_new_file_touches_nothing_old(void **state)
{
    struct data_sample *s = *state;
    write_days(s, 1, 3);
    data_sample_train(s, BODY, NULL);
    for (size_t n_old = 2; n_old < 4; n_old++) {
        size_t day = n_old == 2 ? 3 : 0;
        age_cache(s);
        write_days(s, day, day + 1);
        data_sample_train(s, BODY, NULL);
        struct files segments = count(s, "*.segment"), summaries = count(s, "*.summary");
        assert_true(segments.n == n_old + 1 && segments.n_untouched == n_old);
        assert_true(summaries.n == 2 * segments.n && summaries.n_untouched == 2 * n_old);
        expect_as_parsed(s, NULL);
    }
}

/* The chance of being held out depends on a row's number, which an earlier file changes. */
static void test_earlier_file_with_validation(void **state)
{
    struct data_sample *s = *state;
    write_days(s, 1, 3);
    data_sample_train(s, BODY, SETS("data.valid={fraction: 0.3}"));
    write_days(s, 0, 1);
    expect_as_parsed(s, SETS("data.valid={fraction: 0.3}"));
}

/* No cached summary is used for other settings than its own. */
static void test_summaries_follow_the_settings(void **state)
{
    static const char *const changes[][3] = {{"data.train.where=row % 5 > 1"},
                                             {"data.valid={fraction: 0.3}"},
                                             {"data.valid={fraction: 0.4}"},
                                             {"data.valid={fraction: 0.4}", "seed=6"},
                                             {"data.valid={fraction: 0.4, by: row % 9}"},
                                             {"data.valid={where: row > 500}"},
                                             {"features.price.default=mean"},
                                             {"features.price.default=3"},
                                             {"features.price.transform=[standardize]"},
                                             {"features.price.transform=[{clip: [1, 2]}, standardize]"},
                                             {"features.price.transform=[{clip: [1, 3]}, standardize]"},
                                             {"features.bucket.bucketize=7"}};
    struct data_sample *s = *state;
    write_days(s, 0, 2);
    data_sample_train(s, BODY, NULL);
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) expect_as_parsed(s, changes[i]);
}

static void test_changed_files(void **state)
{
    struct data_sample *s = *state;
    const char *const *sets =
        SETS("data.joins=[{files: [\"${dir}/users.csv\"], key: user}]", "features.item.column=city");
    char digest[DATASET_DIGEST];
    write_days(s, 0, 2);
    data_sample_file(s, "users.csv", "user,city\nu1,a\n");
    data_sample_train(s, BODY, sets);
    for (size_t i = 0; i < 2; i++) {
        memcpy(digest, dataset_digest(s->data), sizeof digest);
        if (i) data_sample_file(s, "users.csv", "user,city\nu1,b\n");
        if (!i) data_sample_rows(s, "day1.csv", 301, 300);
        expect_as_parsed(s, sets);
        assert_string_not_equal(dataset_digest(s->data), digest);
        assert_int_equal(count(s, "*.segment").n, i ? 5 : 3);
    }
}

/* A large file is known by its size, its time and a sample. Only data.verify, or reading it
 * again, would see the bad row that is put between the sampled bytes. */
static void test_known_file_is_not_read(void **state)
{
    struct data_sample *s = *state;
    char path[PATH_MAX];
    data_sample_rows(s, "day0.csv", 0, 24000);
    tmpdir_path(&s->dir, "day0.csv", path, sizeof path);
    set_time(path, LONG_AGO);
    s->spec.range_bytes = 200000;
    data_sample_train(s, BODY, NULL);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    assert_int_equal(pwrite(fd, ",,,,", 4, 16400), 4);
    assert_int_equal(close(fd), 0);
    set_time(path, LONG_AGO);
    data_sample_train(s, BODY, NULL);
    assert_int_equal(s->bad.n_bad, 0);
    data_sample_train(s, BODY, SETS("data.verify=true"));
    assert_int_equal(s->bad.n_bad, 1);
}

/* Lost and damaged files are made again. A running job says what to do. */
static void test_lost_files(void **state)
{
    static const char *const patterns[] = {"*.segment", "*.summary", "*.set"};
    struct data_sample *s = *state;
    write_days(s, 0, 2);
    data_sample_train(s, BODY, NULL);
    uint64_t want = data_sample_hash(s, 256), bytes = count(s, "*").bytes;
    for (size_t i = 0; i < 9; i++) {
        spoil(s, patterns[i / 3], (const off_t[]){-1, 0, 40}[i % 3]);
        if (i < 3) {
            assert_int_equal(dataset_read(s->data, s->fit, &s->err), ST_NOINPUT);
            expect_text(s->err.text, i ? "is damaged" : "has been deleted");
        }
        data_sample_train(s, BODY, NULL);
        assert_int_equal(data_sample_hash(s, 256), want);
        assert_int_equal(count(s, "*").bytes, bytes);
    }
}

/* ---- listing and trimming ---- */

/* Days 0 to 1, last used 20 days ago; days 1 to 2, 10 days ago; day 3, still open. */
static void make_sets(struct data_sample *s)
{
    static const char *const files[] = {"data.train.files=[\"${dir}/day[01].csv\"]",
                                        "data.train.files=[\"${dir}/day[12].csv\"]",
                                        "data.train.files=[\"${dir}/day3.csv\"]"};
    write_days(s, 0, 4);
    for (time_t i = 0; i < 3; i++) {
        data_sample_train(s, BODY, SETS(files[i]));
        set_time(dataset_path(s->data), time(NULL) - (2 - i) * 10 * DAY);
    }
}

static struct catalog_trim trim(struct data_sample *s, struct catalog_trim how)
{
    uint64_t before = count(s, "*").bytes;
    expect_ok(s, catalog_trim(cache_of(s), &how, &s->err));
    assert_int_equal(before - count(s, "*").bytes, how.dry_run ? 0 : how.freed_bytes);
    return how;
}

static void test_listing(void **state)
{
    struct data_sample *s = *state;
    struct catalog c;
    expect_ok(s, catalog_read(cache_of(s), &c, &s->err));
    assert_true(!c.n_sets && !c.bytes);
    catalog_close(&c);
    make_sets(s);
    data_sample_file(s, "cache/0123456789abcdef0123456789abcdef.h5", "12345");
    expect_ok(s, catalog_read(cache_of(s), &c, &s->err));
    assert_int_equal(c.n_sets, 3);
    assert_true(c.bytes == count(s, "*").bytes && c.other_bytes == 5);
    for (size_t i = 0; i < 3; i++) {
        expect_text(c.sets[i].first_file, (const char *[]){"day3", "day1", "day0"}[i]);
        assert_true(c.sets[i].n_files == (i ? 2 : 1) && c.sets[i].rows == (i ? 600 : 300));
        assert_int_equal(c.sets[i].in_use, !i);
    }
    assert_int_equal(c.sets[0].raw_bytes, count(s, "../day3.csv").bytes);
    catalog_close(&c);
}

/* A segment stays while any remaining data set has it. */
static void test_trimming_by_age(void **state)
{
    struct data_sample *s = *state;
    make_sets(s);
    struct catalog_trim dry = trim(s, (struct catalog_trim){15 * DAY, .dry_run = true});
    struct catalog_trim done = trim(s, (struct catalog_trim){.older_than_s = 15 * DAY});
    assert_true(done.n_deleted == 1 && done.freed_bytes == dry.freed_bytes);
    assert_true(count(s, "*.segment").n == 3 && count(s, "*.summary").n == 6);
    /* Using a data set makes it young. */
    data_sample_train(s, BODY, SETS("data.train.files=[\"${dir}/day[12].csv\"]"));
    data_sample_close(s);
    assert_int_equal(trim(s, (struct catalog_trim){.older_than_s = DAY}).freed_bytes, 0);
}

static void train_with_limit(struct data_sample *s, size_t limit)
{
    char where[64];
    snprintf(where, sizeof where, "data.train.where=\"row < %zu\"", 1000 + limit);
    data_sample_train(s, BODY, SETS(where));
    data_sample_close(s);
}

/* The results of a filter that is no longer used go, although their segments stay. */
static void test_old_results_are_trimmed(void **state)
{
    struct data_sample *s = *state;
    write_days(s, 0, 2);
    train_with_limit(s, 0);
    const size_t n = count(s, "*.summary").n;
    train_with_limit(s, 1);
    assert_int_equal(count(s, "*.summary").n, 2 * n);
    age_cache(s);
    train_with_limit(s, 1);
    const struct catalog_trim done = trim(s, (struct catalog_trim){.older_than_s = DAY});
    const struct files left = count(s, "*.summary");
    assert_true(left.n == n && left.n_untouched == n && count(s, "*.segment").n_untouched == 2);
    assert_int_equal(done.left_bytes, count(s, "*").bytes);
}

/* One job's filter moves every night. It does not fill the cache, and another job keeps its results. */
static void test_results_are_limited(void **state)
{
    struct data_sample *s = *state;
    write_days(s, 0, 1);
    train_with_limit(s, 0);
    const size_t n = count(s, "*.summary").n;
    age_cache(s);
    for (size_t night = 1; night <= 2 * MOST_CACHED_RESULTS; night++) {
        train_with_limit(s, night);
        train_with_limit(s, 0);
    }
    const struct files left = count(s, "*.summary");
    assert_true(left.n == MOST_CACHED_RESULTS && left.n_untouched == n);
}

static void train_night(struct data_sample *s, size_t night, const char *setting)
{
    char side[64];
    write_days(s, night, night + 1);
    snprintf(side, sizeof side, "item,shelf\nnew,%zu\n", night);
    data_sample_file(s, "side.csv", side);
    data_sample_train(s, BODY, SETS("data.joins=[{files: \"${dir}/side.csv\", key: item}]", setting));
}

/* A side table changes every night, so no night reuses a segment. Another job's data stays, and so does a night
 * for as long as it is read. */
static void test_superseded_sets_go(void **state)
{
    struct data_sample *s = *state;
    train_night(s, 0, "features=[{name: user}]");
    train_night(s, 0, "features=[{name: item}]");
    const int reading = open(dataset_path(s->data), O_RDONLY | O_CLOEXEC);
    assert_int_equal(file_lock(reading, FILE_LOCK_SHARED), FILE_LOCK_TAKEN);
    age_cache(s);
    for (size_t night = 1; night < 7; night++) train_night(s, night, "features=[{name: item}]");
    struct files left = count(s, "*.segment");
    assert_true(left.n_untouched == 2 && left.n == 2 + 4 + 5 + 6 + 7);
    close(reading);
    train_night(s, 7, "features=[{name: item}]");
    left = count(s, "*.segment");
    assert_true(left.n_untouched == 1 && left.n == 1 + 5 + 6 + 7 + 8);
}

static void test_trimming_by_size(void **state)
{
    struct data_sample *s = *state;
    make_sets(s);
    uint64_t bytes = count(s, "*").bytes;
    assert_int_equal(trim(s, (struct catalog_trim){.max_bytes = bytes}).n_deleted, 0);
    struct catalog_trim done = trim(s, (struct catalog_trim){.max_bytes = bytes - 1});
    assert_true(done.n_deleted == 1 && done.left_bytes == count(s, "*").bytes);
    assert_int_equal(count(s, "*.segment").n, 3);
    done = trim(s, (struct catalog_trim){.max_bytes = 1});
    assert_true(done.n_deleted == 1 && done.n_in_use == 1);
}

/* That holds also for a list that is read-only, as another user's is, or unreadable. */
static void test_running_job_keeps_its_data(void **state)
{
    struct data_sample *s = *state;
    make_sets(s);
    assert_int_equal(chmod(dataset_path(s->data), 0444), 0);
    struct catalog_trim done = trim(s, (struct catalog_trim){0});
    assert_true(done.n_deleted == 2 && done.n_in_use == 1);
    assert_int_equal(chmod(dataset_path(s->data), 0644), 0);
    spoil(s, "*.set", 0);
    assert_int_equal(catalog_trim(cache_of(s), &(struct catalog_trim){0}, &s->err), ST_BUSY);
    expect_ok(s, dataset_read(s->data, s->fit, &s->err));
    data_sample_close(s);
    assert_int_equal(trim(s, (struct catalog_trim){0}).left_bytes, 0);
    assert_int_equal(count(s, "*").n, 0);
}

static bool try_trimming(void *sample)
{
    struct data_sample *s = sample;
    struct error err;
    return catalog_trim(cache_of(s), &(struct catalog_trim){0}, &err) == ST_BUSY;
}

/* New segments are in no list yet. The job stops only if trimming is refused. */
static void test_no_trimming_while_preparing(void **state)
{
    struct data_sample *s = *state;
    write_days(s, 0, 1);
    s->spec = (struct dataset_spec){.stop = try_trimming, .arg = s};
    expect_ok(s, data_sample_config(s, BODY, NULL));
    assert_int_equal(data_sample_open(s, USE_TRAIN), ST_STOPPED);
    assert_false(try_trimming(s));
}

static void test_foreign_files_stay(void **state)
{
    static const char *const names[] = {"cache/model.h5",
                                        "cache/notes.set",
                                        "cache/beef.segment",
                                        "cache/contents-of-my-folder.txt",
                                        "cache/0123456789abcdef0123456789abcdef.csv",
                                        "cache/20240101120000123-clicks.h5",
                                        "cache/20240101120000123.sample"};
    enum { N = sizeof names / sizeof *names };
    struct data_sample *s = *state;
    char link[PATH_MAX];
    make_sets(s);
    data_sample_close(s);
    for (size_t i = 0; i < N; i++) data_sample_file(s, names[i], "mine");
    data_sample_file(s, "cache/contents-0123456789abcdef", "of a release");
    tmpdir_path(&s->dir, "cache/0123456789abcdef0123456789abcdef.rows", link, sizeof link);
    assert_int_equal(symlink("../day0.csv", link), 0);
    trim(s, (struct catalog_trim){0});
    assert_int_equal(count(s, "*").n, N + 1);
}

int main(void)
{
    log_setup("", 0, LOG_ERROR);
    const struct CMUnitTest tests[] = {TEST(test_new_file_touches_nothing_old),
                                       TEST(test_earlier_file_with_validation),
                                       TEST(test_summaries_follow_the_settings),
                                       TEST(test_changed_files),
                                       TEST(test_known_file_is_not_read),
                                       TEST(test_lost_files),
                                       TEST(test_listing),
                                       TEST(test_trimming_by_age),
                                       TEST(test_old_results_are_trimmed),
                                       TEST(test_results_are_limited),
                                       TEST(test_superseded_sets_go),
                                       TEST(test_trimming_by_size),
                                       TEST(test_running_job_keeps_its_data),
                                       TEST(test_no_trimming_while_preparing),
                                       TEST(test_foreign_files_stay)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
