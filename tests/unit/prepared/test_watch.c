/* data/prepared/follow/watch: which files are given, and when. A settle time of an hour keeps
 * the results independent of the machine's speed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "data/prepared/follow/watch.h"
#include "tests/lib/tmpdir.h"

static struct error err;

struct fixture {
    struct tmpdir dir;
    const char *pattern, *done_file;
    struct list_cfg patterns;
    struct follow_cfg cfg;
    struct watch *watch;
};

static int set_up(void **state)
{
    static struct fixture f;
    f = (struct fixture){.pattern = "logs", .done_file = "_SUCCESS"};
    f.patterns = (struct list_cfg){.v = &f.pattern, .n = 1};
    f.cfg = (struct follow_cfg){.complete = COMPLETE_RENAME,
                                .done_files = {.v = &f.done_file, .n = 1},
                                .settle_s = 3600};
    tmpdir_create(&f.dir);
    *state = &f;
    return chdir(f.dir.path) || mkdir("logs", 0777) ||
           watch_open(&f.patterns, &f.cfg, &f.watch, &err) != ST_OK;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    watch_close(f->watch);
    tmpdir_remove(&f->dir);
    return 0;
}

/* Reads all files that are ready after the next scan, as if each had 10 more rows. Expects
 * "NAME@FIRST_ROW" for each, with "+" between those of one delivery. */
static void assert_gives(struct fixture *f, const char *expected)
{
    struct buffer seen = {0};
    struct arrival a;
    buffer_puts(&seen, "");
    watch_sleep(f->watch, 60);
    while (watch_next(f->watch, &a, &err) == ST_OK && a.file.path) {
        if (a.is_renamed) continue;
        buffer_printf(&seen, "%s@%d%c", a.file.path + strlen("logs/"),
                      (int)a.file.next.row,
                      watch_delivery_continues(f->watch) ? '+' : ' ');
        a.file.next.row += 10;
        a.file.complete = true;
        assert_int_equal(watch_note(f->watch, &a.file, &err), ST_OK);
    }
    assert_string_equal(seen.text, expected);
    buffer_close(&seen);
}

static void deliver(struct fixture *f, const char *name, const char *text)
{
    tmpdir_write(&f->dir, "new", text);
    assert_int_equal(rename("new", name), 0);
}

static void unfinished_and_hidden_names_are_left_out(void **state)
{
    static const char *const names[] = {
        "logs/.a",    "logs/_a",     "logs/a.tmp",        "logs/a._COPYING_",
        "logs/a.crc", "logs/+tmp/a", "logs/_work/a",      "logs/b10",
        "logs/b9",    "logs/_d=1/a", "logs/a.inprogress", "logs/a.filepart"};
    struct fixture *f = *state;
    assert_false(mkdir("logs/+tmp", 0777) || mkdir("logs/_work", 0777) ||
                 mkdir("logs/_d=1", 0777) || symlink("..", "logs/_d=1/loop") ||
                 symlink("nowhere", "logs/dangling") || mkfifo("logs/pipe", 0666));
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        deliver(f, names[i], names[i]);
    assert_gives(f, "_d=1/a@0 b9@0 b10@0 ");
    assert_gives(f, "");
}

static void a_rename_needs_no_time_to_settle(void **state)
{
    struct fixture *f = *state;
    f->cfg.complete = COMPLETE_AUTO;
    assert_gives(f, "");
    deliver(f, "logs/a", "a\n");
    tmpdir_write(&f->dir, "logs/b", "b\n");
    assert_gives(f, "a@0 ");
    assert_true(watch_backlog(f->watch).settling);
    deliver(f, "logs/c", "c\n");
    assert_gives(f, ""); /* it must not overtake b */
    f->cfg.settle_s = 0;
    assert_gives(f, "b@0 c@0 ");
    assert_false(watch_backlog(f->watch).settling);
}

static void a_done_file_covers_the_folders_below(void **state)
{
    struct fixture *f = *state;
    f->cfg.complete = COMPLETE_DONE_FILE;
    assert_false(mkdir("logs/1", 0777) || mkdir("logs/1/x", 0777) ||
                 mkdir("logs/2", 0777));
    deliver(f, "logs/1/x/a", "a\n");
    deliver(f, "logs/1/b", "b\n");
    deliver(f, "logs/2/c", "c\n");
    assert_gives(f, "");
    assert_false(watch_backlog(f->watch).settling);
    deliver(f, "logs/1/_SUCCESS", "");
    deliver(f, "logs/2/_SUCCESS", "");
    assert_gives(f, "1/b@0+1/x/a@0 2/c@0 ");
}

static void a_file_gives_only_what_is_new(void **state)
{
    struct fixture *f = *state;
    deliver(f, "logs/a", "1\n");
    deliver(f, "logs/empty", "");
    assert_gives(f, "a@0 ");
    deliver(f, "logs/a", "1\n2\n");
    deliver(f, "logs/empty", "e\n");
    assert_gives(f, "a@10 empty@0 ");
    assert_false(link("logs/a", "logs/linked"));
    assert_gives(f, "");
    /* A writer rotates its file, and begins another under the same name. */
    assert_false(unlink("logs/linked") || rename("logs/a", "logs/a.1"));
    deliver(f, "logs/a", "3\n");
    assert_gives(f, "a@0 ");
    deliver(f, "logs/a", "4\n5\n");
    assert_gives(f, "");
}

static void deleted_files_are_forgotten(void **state)
{
    struct fixture *f = *state;
    char name[32], expected[32];
    uint64_t early = 0;
    for (int i = 0; i < 1200; i++) {
        snprintf(name, sizeof name, "logs/%d", i);
        snprintf(expected, sizeof expected, "%d@0 ", i);
        deliver(f, name, name);
        assert_gives(f, expected);
        if (i) assert_false(unlink(name));
        if (i == 400) early = mem_live_bytes();
    }
    assert_true(mem_live_bytes() < early + 20000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(unfinished_and_hidden_names_are_left_out, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_rename_needs_no_time_to_settle, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_done_file_covers_the_folders_below, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_file_gives_only_what_is_new, set_up, tear_down),
        cmocka_unit_test_setup_teardown(deleted_files_are_forgotten, set_up, tear_down),
    };
    return cmocka_run_group_tests_name("watch", tests, NULL, NULL);
}
