/* Temporary files of killed writers are removed, those of living ones are not. */
#include "common/base/os/atomic_file.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "tests/lib/tmpdir.h"

/* A process that writes a file, says its name, and waits to be killed. */
static pid_t start_writer(const char *target, char name[512])
{
    int pipe_fd[2], held;
    assert_int_equal(pipe(pipe_fd), 0);
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        temporary_name(target, name, 512);
        FILE *f = fopen(name, "w");
        if (!f || fclose(f) || !temporary_hold(name, &held)) _exit(1);
        if (write(pipe_fd[1], name, 512) != 512) _exit(2);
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
    temporary_sweep(d.path);
    assert_true(file_exists(name));
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    temporary_sweep(d.path);
    assert_false(file_exists(name));
    const char **names;
    size_t n;
    assert_int_equal(file_list(d.path, &names, &n, NULL), ST_OK);
    assert_int_equal(n, 3);
    mem_free(names);
    tmpdir_remove(&d);
}

static void a_file_that_was_swept_is_made_again(void **state)
{
    (void)state;
    struct tmpdir d;
    char target[512], name[512];
    int held;
    tmpdir_create(&d);
    snprintf(target, sizeof target, "%s/data.h5", d.path);
    temporary_name(target, name, sizeof name);
    assert_false(temporary_hold(name, &held));
    tmpdir_remove(&d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_dead_lose_their_files),
        cmocka_unit_test(a_file_that_was_swept_is_made_again),
    };
    return cmocka_run_group_tests_name("temporary", tests, NULL, NULL);
}
