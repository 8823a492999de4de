/* Exports, jobs and readers at a destination, while each request to the store fails in turn. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/os/file.h"
#include "serve/export/bundle_write.h"
#include "serve/versions/destination.h"
#include "tests/lib/memory_store.h"
#include "tests/lib/tmpdir.h"

#define ADDRESS "s3://bucket/model"
#define CARD "MODEL_CARD.md"
#define LAST_FILE "vectors.f32" /* its name sorts behind the model file's */

enum { KEEP = 2, MOST_VERSIONS = 8 };

struct world {
    struct tmpdir dir;
    /* Every published version names part 0 and the part with its own number. */
    struct stored_part parts[MOST_VERSIONS];
};

static void begin_world(struct world *w)
{
    *w = (struct world){0};
    memory_store_clear();
    tmpdir_create(&w->dir);
}

static void end_world(struct world *w)
{
    tmpdir_remove(&w->dir);
    memory_store_clear();
}

/* ---- writers ---- */

static enum status add_nothing(UNUSED const void *arg, UNUSED struct bundle_writer *w, UNUSED struct error *err)
{
    return ST_OK;
}

static struct stored_part write_bundle(const char *path, const char *head, uint64_t value)
{
    struct stored_part file;
    struct bundle_plan plan = {0};
    assert_int_equal(bundle_plan_put(&plan, "value", SECTION_U64, 1, 0, &value, NULL), ST_OK);
    assert_int_equal(bundle_write(path, &plan, head, add_nothing, NULL, &file, NULL), ST_OK);
    bundle_plan_close(&plan);
    return file;
}

static enum status commit(struct destination *d, struct new_version v, const char *more)
{
    char temp[PATH_MAX], path[2 * PATH_MAX], head[256];
    struct error err;
    v.temp = version_folder_temp(&d->folder, temp);
    assert_int_equal(file_mkdirs(temp, NULL), ST_OK);
    const char *const others[] = {CARD, LAST_FILE};
    for (size_t i = 0; i < 2; i++) {
        snprintf(path, sizeof path, "%s/%s", temp, others[i]);
        assert_int_equal(file_write_atomic(path, "text", 4, NULL), ST_OK);
    }
    snprintf(path, sizeof path, "%s/" BUNDLE_FILE, temp);
    snprintf(head, sizeof head, "%s\"settings\": \"\"", more);
    write_bundle(path, head, v.number);
    enum status st = destination_commit(d, &v, &err);
    version_folder_discard(temp);
    return st;
}

/* `more` has further members of the header. */
static enum status export(const char *place, uint64_t number, const char *more) {
    struct destination d; enum status st = destination_open(&d, place, WRITER_EXPORT, NULL);
    if (st == ST_OK) st = commit(&d, (struct new_version){.number = number}, more);
    destination_close(&d);
    return st;
}

static const char *add_part(struct world *w, const struct destination *d, uint64_t number)
{
    char temp[PATH_MAX];
    version_folder_temp(&d->folder, temp);
    w->parts[number] = write_bundle(temp, "\"part\": \"rows\"", number);
    const char *id = w->parts[number].id;
    assert_int_equal(version_folder_add_part(&d->folder, temp, id, NULL), ST_OK);
    return id;
}

/* Like a job, it goes on if old versions cannot be removed. */
static enum status publish(struct world *w, struct destination *d, uint64_t number)
{
    char head[128];
    const struct part_ids ids = {{add_part(w, d, number), add_part(w, d, 0)}, 2, 2};
    snprintf(head, sizeof head, "\"" PARTS_OF_ROWS "\": [\"%s\", \"%s\"], ", ids.v[0], ids.v[1]);
    TRY(commit(d, (struct new_version){.number = number, .parts = &ids}, head));
    enum status trimmed = destination_trim(d, KEEP, &ids, NULL);
    assert_true(trimmed == ST_OK || trimmed == ST_IO);
    return ST_OK;
}

static enum status claim(struct world *w, struct destination *d, const char *place, const char *copy)
{
    char path[PATH_MAX];
    struct error err;
    /* All are starts of one run, so a later one takes the address over. */
    const struct job_place job = {place, tmpdir_path(&w->dir, copy, path, sizeof path), "s3://bucket/mirror"};
    return destination_claim(d, job, &err);
}

/* A job publishes n versions above the newest. Gives the last that has succeeded, or 0. */
static uint64_t run_job(struct world *w, const char *copy, size_t n)
{
    struct destination d;
    uint64_t last = 0;
    if (claim(w, &d, ADDRESS, copy) != ST_OK) n = 0;
    for (uint64_t number = destination_newest(&d) + 1; n--; number++)
        if (publish(w, &d, number) == ST_OK) last = number;
    destination_close(&d);
    return last;
}

/* ---- readers ---- */

static void assert_names(const char *dir, const char *wanted)
{
    char text[256] = "";
    const char **names;
    size_t n;
    assert_int_equal(file_list(dir, &names, &n, NULL), ST_OK);
    for (size_t i = 0, at = 0; i < n; i++)
        at += (size_t)snprintf(text + at, sizeof text - at, "%s%s", i ? " " : "", names[i]);
    mem_free(names);
    assert_string_equal(text, wanted);
}

/* Checks that each version in a folder opens with its own contents, and has its parts. */
static void assert_whole_folder(const char *dir)
{
    char path[PATH_MAX];
    struct version_folder f;
    struct version_numbers all;
    assert_int_equal(version_folder_init(&f, dir, "test", NULL), ST_OK);
    assert_int_equal(version_folder_list(dir, &all, NULL), ST_OK);
    for (size_t i = 0; i < all.n; i++) {
        struct bundle *b;
        struct part_ids ids;
        version_folder_bundle(&f, all.v[i], path);
        assert_int_equal(bundle_open(path, BUNDLE_CHECK_ALL, &b, NULL), ST_OK);
        assert_int_equal(*(const uint64_t *)bundle_find(b, "value")->data, all.v[i]);
        assert_int_equal(version_parts_list(b, &ids, NULL), ST_OK);
        for (size_t k = 0; k < ids.n; k++) assert_true(version_folder_has_part(&f, ids.v[k]));
        bundle_close(b);
    }
    mem_free(all.v);
}

static enum status fetch(const char *dir, size_t n_versions)
{
    struct bucket_cache cache;
    const struct bucket_reader reader = {.n_versions = n_versions};
    enum status st = bucket_cache_open(&cache, ADDRESS, dir, NULL);
    if (st == ST_OK) st = bucket_cache_update(&cache, &reader, NULL);
    bucket_cache_close(&cache);
    return st;
}

static void assert_object(const struct bucket_version *v, const char *name)
{
    char address[PATH_MAX];
    snprintf(address, sizeof address, "%s/%s", v->folder, name);
    if (!memory_store_count(address)) fail_msg("%s is missing", address);
}

/* Checks that each version at the address has all its objects, and gives the newest. */
static uint64_t assert_whole_address(const struct world *w)
{
    char name[128];
    struct bucket_index x;
    assert_int_equal(bucket_index_read(ADDRESS, &x, NULL), ST_OK);
    for (const struct bucket_version *v = x.versions; v < x.versions + x.n_versions; v++) {
        snprintf(name, sizeof name, "%" PRIu64 "/" CARD, v->number);
        assert_object(v, name);
        snprintf(name, sizeof name, "%" PRIu64 "/" LAST_FILE, v->number);
        assert_object(v, name);
        for (uint64_t own = 0; v->generation && own < 2; own++) {
            snprintf(name, sizeof name, "parts/%s.mtps", w->parts[own * v->number].id);
            assert_object(v, name);
        }
    }
    uint64_t newest = x.n_versions ? x.versions[0].number : 0;
    bucket_index_close(&x);
    return newest;
}

/* ---- faults ---- */

/* It calls memory_store_fail_after(), and gives what memory_store_heal() has said. */
typedef bool story(struct world *w, size_t n_requests, enum store_fault fault);

static void fail_each_request(story *play, size_t least_requests)
{
    for (enum store_fault fault = 0; fault < STORE_FAULTS; fault++) {
        size_t n = 0;
        for (bool was_met = true; was_met; n += was_met) {
            struct world w;
            begin_world(&w);
            was_met = play(&w, n, fault);
            end_world(&w);
        }
        assert_true(n >= least_requests);
    }
}

static bool play_export(struct world *w, size_t n_requests, enum store_fault fault)
{
    memory_store_fail_after(n_requests, fault);
    enum status st = export(ADDRESS, 7, "");
    bool was_met = memory_store_heal();
    assert_int_equal(st, was_met ? ST_IO : ST_OK);
    bool exists = assert_whole_address(w) == 7;
    assert_true(exists || was_met);
    assert_int_equal(export(ADDRESS, 7, ""), exists ? ST_CANTCREATE : ST_OK);
    assert_int_equal(assert_whole_address(w), 7);
    return was_met;
}

static void test_an_export_is_whole_or_absent_and_can_be_repeated(UNUSED void **state)
{
    fail_each_request(play_export, 5);
}

/* The second job removes versions of both generations. */
static bool play_jobs(struct world *w, size_t n_requests, enum store_fault fault)
{
    char dir[PATH_MAX];
    assert_int_equal(run_job(w, "first", 1), 1);
    memory_store_fail_after(n_requests, fault);
    uint64_t told = run_job(w, "second", 3);
    bool was_met = memory_store_heal();
    uint64_t newest = assert_whole_address(w);
    assert_true(newest >= 1 && newest >= told);
    assert_true(was_met || told == 4);

    /* A successor goes on above all that a server may have seen, and leaves no litter. */
    assert_int_equal(run_job(w, "third", KEEP), newest + KEEP);
    assert_int_equal(assert_whole_address(w), newest + KEEP);
    assert_int_equal(memory_store_count(ADDRESS), 1 + 3 * KEEP + (1 + KEEP));
    assert_int_equal(fetch(tmpdir_path(&w->dir, "reader", dir, sizeof dir), 1), ST_OK);
    assert_whole_folder(dir);
    return was_met;
}

static void test_published_versions_are_whole_or_absent(UNUSED void **state)
{
    fail_each_request(play_jobs, 30);
}

/* Version 5 is a delta, which needs version 3. */
static bool play_reader(struct world *w, size_t n_requests, enum store_fault fault)
{
    char dir[PATH_MAX];
    tmpdir_path(&w->dir, "reader", dir, sizeof dir);
    assert_int_equal(run_job(w, "first", 1), 1);
    assert_int_equal(fetch(dir, 2), ST_OK);
    assert_int_equal(export(ADDRESS, 3, ""), ST_OK);
    assert_int_equal(run_job(w, "second", 1), 4);
    assert_int_equal(export(ADDRESS, 5, "\"base_version\": 3, "), ST_OK);
    memory_store_fail_after(n_requests, fault);
    enum status st = fetch(dir, 2);
    bool was_met = memory_store_heal();
    assert_int_equal(st, was_met ? ST_IO : ST_OK);
    assert_whole_folder(dir);
    assert_int_equal(fetch(dir, 2), ST_OK);
    assert_whole_folder(dir);
    assert_names(dir, BUCKET_FILES_MARK " 3 4 5 parts");
    return was_met;
}

static void test_fetched_versions_are_whole_or_absent(UNUSED void **state)
{
    fail_each_request(play_reader, 6);
}

/* ---- other writers ---- */

static void test_a_number_is_taken_once_in_a_folder_as_at_an_address(UNUSED void **state)
{
    struct world w;
    begin_world(&w);
    const char *const places[] = {w.dir.path, ADDRESS};
    for (size_t i = 0; i < 2; i++) {
        struct destination slow;
        assert_int_equal(destination_open(&slow, places[i], WRITER_EXPORT, NULL), ST_OK);
        assert_int_equal(destination_check_free(&slow, 7, NULL), ST_OK);
        assert_int_equal(export(places[i], 7, ""), ST_OK);
        assert_int_equal(commit(&slow, (struct new_version){.number = 7}, ""), ST_CANTCREATE);
        assert_int_equal(destination_newest(&slow), 7);
        destination_close(&slow);
    }
    assert_names(w.dir.path, "7");
    end_world(&w);
}

static void test_a_job_trims_only_published_versions(UNUSED void **state)
{
    struct world w;
    struct destination d;
    char dir[PATH_MAX];
    begin_world(&w);
    const char *const places[] = {tmpdir_path(&w.dir, "out", dir, sizeof dir), ADDRESS};
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(export(places[i], 1, ""), ST_OK);
        assert_int_equal(claim(&w, &d, places[i], "copy"), ST_OK);
        for (uint64_t v = 2; v <= 5; v++) assert_int_equal(publish(&w, &d, v), ST_OK);
        assert_whole_folder(d.folder.dir);
        assert_false(version_folder_has_part(&d.folder, w.parts[3].id));
        destination_close(&d);
    }
    assert_names(dir, "1 4 5 parts");
    assert_int_equal(assert_whole_address(&w), 5);
    assert_int_equal(memory_store_count(BUNDLE_FILE), 3);
    assert_int_equal(memory_store_count(ADDRESS "/1/"), 3);
    end_world(&w);
}

static void test_a_job_yields_to_exports_and_to_a_later_job(UNUSED void **state)
{
    struct world w;
    struct destination d;
    begin_world(&w);
    assert_int_equal(claim(&w, &d, ADDRESS, "first"), ST_OK);
    assert_int_equal(export(ADDRESS, 3, ""), ST_OK);
    assert_int_equal(publish(&w, &d, 1), ST_CANTCREATE);
    assert_int_equal(destination_newest(&d), 3);
    assert_int_equal(publish(&w, &d, 4), ST_OK);
    assert_int_equal(run_job(&w, "second", 1), 5);
    size_t n_objects = memory_store_count(ADDRESS);
    assert_int_equal(publish(&w, &d, 6), ST_BUSY);
    assert_int_equal(memory_store_count(ADDRESS), n_objects);
    assert_int_equal(destination_newest(&d), 4);
    destination_close(&d);
    end_world(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_an_export_is_whole_or_absent_and_can_be_repeated),
                                       cmocka_unit_test(test_published_versions_are_whole_or_absent),
                                       cmocka_unit_test(test_fetched_versions_are_whole_or_absent),
                                       cmocka_unit_test(test_a_number_is_taken_once_in_a_folder_as_at_an_address),
                                       cmocka_unit_test(test_a_job_trims_only_published_versions),
                                       cmocka_unit_test(test_a_job_yields_to_exports_and_to_a_later_job)};
    log_setup("", 0, LOG_WARN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
