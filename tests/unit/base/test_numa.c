/* Placing threads on NUMA nodes, from copies of the system's files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "common/base/os/file.h"
#include "common/base/os/numa.h"
#include "tests/lib/tmpdir.h"

static void put_node(const struct tmpdir *d, int node, const char *list)
{
    char name[128], path[512];
    snprintf(name, sizeof name, "sys/devices/system/node/node%d", node);
    assert_int_equal(file_mkdirs(tmpdir_path(d, name, path, sizeof path), NULL), ST_OK);
    snprintf(name, sizeof name, "sys/devices/system/node/node%d/cpulist", node);
    tmpdir_write(d, name, list);
}

/* Two sockets of 8 cores with two processors each, and a node that has only memory. The process
 * may use the processors [0, n_allowed). */
static void read_host(size_t n_allowed, struct numa_nodes *out)
{
    struct tmpdir d;
    cpu_set_t allowed;
    CPU_ZERO(&allowed);
    for (size_t i = 0; i < n_allowed; i++) CPU_SET(i, &allowed);
    tmpdir_create(&d);
    put_node(&d, 0, "0-7,16-23\n");
    put_node(&d, 1, "\n");
    put_node(&d, 8, "8,9-15,24-31\n");
    tmpdir_write(&d, "sys/devices/system/node/online", "0-1,8\n");
    numa_read(d.path, &allowed, out);
    tmpdir_remove(&d);
}

static void test_threads_are_dealt_in_proportion(void **state)
{
    (void)state;
    struct numa_nodes nodes;
    read_host(32, &nodes);
    for (size_t i = 0; i < 16; i++) {
        const cpu_set_t *set = numa_place(&nodes, i, 16);
        assert_int_equal(CPU_COUNT(set), 16);
        assert_true(CPU_ISSET(i < 8 ? 23 : 31, set));
    }
    read_host(12, &nodes);
    for (size_t i = 0; i < 12; i++) {
        const cpu_set_t *set = numa_place(&nodes, i, 12);
        assert_int_equal(CPU_COUNT(set), i < 8 ? 8 : 4);
        assert_true(CPU_ISSET(i, set));
    }
}

/* A small pool, a process within one node, and a host that its files do not describe. */
static void test_others_are_left_to_the_scheduler(void **state)
{
    (void)state;
    struct numa_nodes nodes;
    read_host(32, &nodes);
    assert_null(numa_place(&nodes, 1, 15));
    read_host(8, &nodes);
    assert_null(numa_place(&nodes, 1, 8));
    read_host(33, &nodes);
    assert_null(numa_place(&nodes, 1, 33));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_threads_are_dealt_in_proportion),
        cmocka_unit_test(test_others_are_left_to_the_scheduler),
    };
    return cmocka_run_group_tests_name("numa", tests, NULL, NULL);
}
