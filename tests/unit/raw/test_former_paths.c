/* data/raw/listing: the path that a moved file had under its earlier patterns. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "data/raw/listing/former_paths.h"

static struct move {
    const char *then[2], *now[2], *path, *former;
} moves[] = {
    {{"s.csv"}, {"./s.csv"}, "./s.csv", "s.csv"},
    {{"/a/1/s.csv"}, {"copy.csv"}, "copy.csv", "/a/1/s.csv"},
    {{"log"}, {"/b/log/"}, "/b/log/d=1/p.csv", "log/d=1/p.csv"},
    {{"log/"}, {"/var/log/copy"}, "/var/log/copy/p.csv", "log/p.csv"},
    {{"*.csv"}, {"/b/*.csv"}, "/b/p.csv", "p.csv"},
    {{"/a/d=*/"}, {"d=*/"}, "d=1/p.csv", "/a/d=1/p.csv"},
    {{"a/\\[x]/*"}, {"b"}, "b/p.csv", "a/[x]/p.csv"},
    {{"a/j9-*"}, {"a/j10-*"}, "a/j10-p", "a/j9-p"},
    {{"a/day*"}, {"b/*"}, "b/day1", "a/day1"},
    {{"a"}, {"b/*.csv"}, "b/p.csv", "a/p.csv"},
    {{"a/*.csv"}, {"b/p.csv"}, "b/p.csv", "a/p.csv"},
    {{"a/p.csv"}, {"b"}, "b/p.csv", "a/p.csv"},
    {{"a/log"}, {"b/log/p.csv"}, "b/log/p.csv", "a/log/p.csv"},
    {{"t.parquet"}, {"b/t.parquet"}, "b/t.parquet/t.parquet", "t.parquet/t.parquet"},
    {{"a/x*", "c/y*"}, {"b/x*", "b/y*"}, "b/y1", "c/y1"},
    {{"a/1", "a/2"}, {"b/2", "b/1"}, "b/1", "a/1"},
    {{"a/d=1/p", "a/d=2/p"}, {"b"}, "b/d=2/p", "a/d=2/p"},
    {{"a/d=1", "a/d=2"}, {"b"}, "b/d=2/p", "a/d=2/p"},
    {{"log"}, {"b/log/d=1", "b/log/d=2"}, "b/log/d=2/p", "log/d=2/p"},
    {{"log"}, {"b/1.csv", "b/2.csv"}, "b/2.csv", "log/2.csv"},
    {{"a"}, {"b"}, "/examples/b/p", "/examples/b/p"},
};

static void test_guesses(UNUSED void **state)
{
    for (struct move *m = moves; m < moves + sizeof moves / sizeof *moves; m++) {
        const struct list_cfg then = {.v = m->then, .n = m->then[1] ? 2 : 1};
        const struct list_cfg now = {.v = m->now, .n = m->now[1] ? 2 : 1};
        char guess[PATH_MAX];
        former_path_guess(&then, &now, m->path, guess);
        assert_string_equal(guess, m->former);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_guesses)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
