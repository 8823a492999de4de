/* Which releases of Open MPI a rank accepts, and where it looks for one. The installations are empty files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "common/base/os/file.h"
#include "common/net/open_mpi.h"
#include "common/net/open_mpi_search.h"
#include "tests/lib/tmpdir.h"

static void test_only_4_1_and_5_are_accepted(void **state)
{
    (void)state;
    static const struct {
        const char *release;
        enum launcher_kind kind;
    } rows[] = {{"4.1.0", LAUNCHER_OPEN_MPI_4},
                {" 4.1.7a1, package", LAUNCHER_OPEN_MPI_4},
                {"5.0.11", LAUNCHER_OPEN_MPI_5},
                {"4.0.3", LAUNCHER_NONE},
                {"3.1.6", LAUNCHER_NONE},
                {"1.10.7", LAUNCHER_NONE},
                {"6.0.0", LAUNCHER_NONE},
                {"4", LAUNCHER_NONE},
                {"", LAUNCHER_NONE}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        assert_int_equal(open_mpi_kind_of(rows[i].release), rows[i].kind);
}

/* Makes the empty file PREFIX/FOLDER/NAME. */
static void install(const struct tmpdir *d, const char *prefix, const char *folder, const char *name)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s/%s", d->path, prefix, folder);
    assert_int_equal(file_mkdirs(path, NULL), ST_OK);
    snprintf(path, sizeof path, "%s/%s/%s", prefix, folder, name);
    tmpdir_write(d, path, "");
}

static void set_path(const char *variable, const struct tmpdir *d, const char *name)
{
    char path[PATH_MAX];
    setenv(variable, tmpdir_path(d, name, path, sizeof path), 1);
}

static void expect_library(const struct tmpdir *d, enum launcher_kind launcher, const char *name)
{
    char path[PATH_MAX], found[PATH_MAX], real[PATH_MAX], wanted[PATH_MAX];
    open_mpi_search_library(launcher, found);
    assert_non_null(realpath(found, real));
    assert_non_null(realpath(tmpdir_path(d, name, path, sizeof path), wanted));
    assert_string_equal(real, wanted);
}

static void test_each_place_wins_over_the_ones_before(void **state)
{
    (void)state;
    static const char *const prefixes[] = {"path", "module", "named", "launcher"};
    struct tmpdir d;
    char path[PATH_MAX];
    tmpdir_create(&d);
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++) {
        install(&d, prefixes[i], "bin", "mpirun");
        install(&d, prefixes[i], i % 2 ? "lib" : "lib64", "libmpi.so.40");
    }
    install(&d, "mpich", "bin", "mpirun");
    install(&d, "mpich", "lib", "libmpi.so.12");
    clearenv();
    open_mpi_search_library(LAUNCHER_SRUN, path);
    assert_string_equal(path, "libmpi.so.40");

    snprintf(path, sizeof path, ":%s/mpich/bin::%s/path/bin", d.path, d.path);
    setenv("PATH", path, 1);
    expect_library(&d, LAUNCHER_SRUN, "path/lib64/libmpi.so.40");
    set_path("LD_LIBRARY_PATH", &d, "module/lib");
    expect_library(&d, LAUNCHER_SRUN, "module/lib/libmpi.so.40");
    set_path("MTPS_MPIRUN", &d, "named/bin/mpirun");
    set_path("OMPI_LIBDIR_LOC", &d, "launcher/lib"); /* which counts only under Open MPI 5 */
    expect_library(&d, LAUNCHER_SRUN, "named/lib64/libmpi.so.40");
    expect_library(&d, LAUNCHER_OPEN_MPI_5, "launcher/lib/libmpi.so.40");
    set_path("OMPI_LIBDIR_LOC", &d, "outside/the/container");
    expect_library(&d, LAUNCHER_OPEN_MPI_5, "named/lib64/libmpi.so.40");
    tmpdir_remove(&d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_4_1_and_5_are_accepted),
        cmocka_unit_test(test_each_place_wins_over_the_ones_before),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
