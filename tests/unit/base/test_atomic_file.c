/* common/base/os/atomic_file: all or nothing, and what killed writers leave is removed. */
#include "common/base/os/atomic_file.h"

#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "tests/lib/tmpdir.h"

/* A process that writes a file, says its name, and waits to be killed. */
static pid_t start_writer(const char *target, char name[512])
{
    int pipe_fd[2];
    assert_int_equal(pipe(pipe_fd), 0);
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        struct atomic_file f = {0};
        if (atomic_file_open(target, 0666, &f, NULL) != ST_OK) _exit(1);
        if (write(pipe_fd[1], f.temp, 512) != 512) _exit(2);
        for (;;) pause();
    }
    assert_int_equal(read(pipe_fd[0], name, 512), 512);
    close(pipe_fd[0]);
    close(pipe_fd[1]);
    return pid;
}

static void only_the_dead_lose_their_files(void **state)
{
    (void)state;
    struct tmpdir d;
    char target[512], name[512];
    tmpdir_create(&d);
    snprintf(target, sizeof target, "%s/data.h5", d.path);
    tmpdir_write(&d, "data.h5", "kept");
    tmpdir_write(&d, "mine.tmp", "kept");
    tmpdir_write(&d, "data.h5.123.tmp", "kept");
    pid_t pid = start_writer(target, name);
    atomic_file_sweep(d.path);
    assert_true(file_exists(name));
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    atomic_file_sweep(d.path);
    assert_false(file_exists(name));
    const char **names;
    size_t n;
    assert_int_equal(file_list(d.path, &names, &n, NULL), ST_OK);
    assert_int_equal(n, 3);
    mem_free(names);
    tmpdir_remove(&d);
}

static void assert_only_file(const struct tmpdir *d, const char *path, const char *want)
{
    const char **names;
    char *text;
    size_t n;
    assert_int_equal(file_list(d->path, &names, &n, NULL), ST_OK);
    assert_int_equal(n, 1);
    assert_int_equal(file_read_all(path, &text, &n, 100, NULL), ST_OK);
    assert_string_equal(text, want);
    mem_free(names);
    mem_free(text);
}

static void the_old_file_stays_until_the_new_one_is_complete(void **state)
{
    (void)state;
    struct tmpdir d;
    struct atomic_file f;
    char path[512];
    tmpdir_create(&d);
    tmpdir_write(&d, "a", "old");
    tmpdir_path(&d, "a", path, sizeof path);
    assert_int_equal(atomic_file_open(path, 0666, &f, NULL), ST_OK);
    assert_int_equal(file_write_all(f.fd, path, "ne", 2, NULL), ST_OK);
    assert_int_equal(atomic_file_close(&f, ST_DATA, ATOMIC_SYNC_ALL, NULL), ST_DATA);
    assert_only_file(&d, path, "old");

    assert_int_equal(atomic_file_open(path, 0666, &f, NULL), ST_OK);
    assert_int_equal(file_write_all(f.fd, path, "new", 3, NULL), ST_OK);
    atomic_file_sweep(d.path); /* the writer's own sweep spares it, too */
    assert_int_equal(atomic_file_close(&f, ST_OK, ATOMIC_SYNC_ALL, NULL), ST_OK);
    assert_only_file(&d, path, "new");
    tmpdir_remove(&d);
}

static void a_failure_names_the_file_and_leaves_nothing(void **state)
{
    (void)state;
    struct tmpdir d;
    struct error err;
    const char **names;
    char path[512];
    size_t n;
    tmpdir_create(&d);
    tmpdir_path(&d, "folder/a", path, sizeof path);
    assert_int_equal(atomic_file_write(path, "x", 1, ATOMIC_SYNC_NONE, &err), ST_CANTCREATE);
    assert_non_null(strstr(err.text, "folder/a: "));
    assert_int_equal(file_mkdirs(path, NULL), ST_OK);
    assert_int_equal(atomic_file_write(path, "x", 1, ATOMIC_SYNC_NONE, &err), ST_IO);
    tmpdir_path(&d, "folder", path, sizeof path);
    assert_int_equal(file_list(path, &names, &n, NULL), ST_OK);
    assert_int_equal(n, 1);
    mem_free(names);
    tmpdir_remove(&d);
}

static void sweeps_by_name_and_age(void **state)
{
    (void)state;
    enum { BESIDE, WHOLE_FOLDER, NEVER };
    static const struct {
        const char *name;
        bool old;
        int removed_by;
    } files[] = {{"a.csv.1-2-3-4.0123abcd.tmp", true, BESIDE},
                 {"a.csv2.1-2-3-4.0123abcd.tmp", true, WHOLE_FOLDER},
                 {"a.csv.1-2-3-5.0123abcd.tmp", false, NEVER},
                 {"a.csv.0123abcd.tmp", true, NEVER},
                 {"a.csv.tmp-copy", true, NEVER},
                 {"a.csv", true, NEVER}};
    enum { N = sizeof files / sizeof *files };
    const struct timespec long_ago[] = {{.tv_sec = 1000000000}, {.tv_sec = 1000000000}};
    struct tmpdir d;
    char path[512];
    tmpdir_create(&d);
    for (size_t i = 0; i < N; i++) {
        tmpdir_write(&d, files[i].name, "x");
        tmpdir_path(&d, files[i].name, path, sizeof path);
        if (files[i].old) assert_int_equal(utimensat(AT_FDCWD, path, long_ago, 0), 0);
    }
    for (int step = BESIDE; step < NEVER; step++) {
        if (step == BESIDE) atomic_file_sweep_beside(tmpdir_path(&d, "a.csv", path, sizeof path));
        if (step == WHOLE_FOLDER) atomic_file_sweep(d.path);
        for (size_t i = 0; i < N; i++)
            assert_int_equal(file_exists(tmpdir_path(&d, files[i].name, path, sizeof path)),
                             files[i].removed_by > step);
    }
    tmpdir_remove(&d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_dead_lose_their_files),
        cmocka_unit_test(sweeps_by_name_and_age),
        cmocka_unit_test(the_old_file_stays_until_the_new_one_is_complete),
        cmocka_unit_test(a_failure_names_the_file_and_leaves_nothing),
    };
    return cmocka_run_group_tests_name("atomic_file", tests, NULL, NULL);
}
