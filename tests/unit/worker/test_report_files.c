/* The files that a report keeps in the run directory. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/mem.h"
#include "common/base/os/atomic_file.h"
#include "common/base/os/file.h"
#include "tests/lib/tmpdir.h"
#include "worker/report/report.h"

static const char config[] = "version: 1\n"
                             "name: job\n"
                             "data: {train: {files: [train.csv]}}\n"
                             "features: [{name: x, kind: dense}]\n"
                             "tasks: {click: {label: click}}\n"
                             "model: {type: dnn, bottom: {layers: []}}\n";

static size_t count_temporary_files(const struct tmpdir *dir)
{
    const char **names;
    size_t n, count = 0;
    assert_int_equal(file_list(dir->path, &names, &n, NULL), ST_OK);
    for (size_t i = 0; i < n; i++) count += strstr(names[i], ".tmp") != NULL;
    mem_free(names);
    return count;
}

static void kill_a_writer(const char *path)
{
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        struct atomic_file f;
        if (atomic_file_open(path, 0666, &f, NULL) == ST_OK) raise(SIGKILL);
        _exit(1);
    }
    assert_int_equal(waitpid(child, NULL, 0), child);
}

static void test_the_next_job_removes_a_half_written_status(void **state)
{
    (void)state;
    struct tmpdir dir;
    struct settings *settings;
    struct report *report;
    char path[300];
    tmpdir_create(&dir);
    kill_a_writer(tmpdir_path(&dir, "status.json", path, sizeof path));
    assert_int_equal(count_temporary_files(&dir), 1);

    assert_int_equal(settings_parse(config, "job.yaml", NULL, 0, &settings, NULL), ST_OK);
    assert_int_equal(report_open(dir.path, settings, &report, NULL), ST_OK);
    assert_int_equal(count_temporary_files(&dir), 0);
    report_close(report);
    settings_destroy(settings);
    tmpdir_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_next_job_removes_a_half_written_status),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
