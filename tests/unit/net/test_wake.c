#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/net/wake.h"

enum { NEVER = 60 }; /* s */

/* More calls than the pipe holds neither block nor last beyond one sleep, and a sleeper that
 * is gone does the caller no harm. */
static void test_a_call_ends_one_sleep(void **state)
{
    (void)state;
    struct wake w;
    wake_open(&w);
    int connected = wake_connect(getpid(), w.pipe[1]);
    assert_false(wake_sleep(&w, 1e-3));
    for (int i = 0; i < 70000; i++) wake_up(connected);
    assert_true(wake_sleep(&w, NEVER));
    assert_false(wake_sleep(&w, 0));
    wake_close(&w);
    wake_up(connected);
    close(connected);
}

static void connect_pair(int *from, int *to)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof at;
    int door = socket(AF_INET, SOCK_STREAM, 0);
    *from = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(door, (struct sockaddr *)&at, size), 0);
    assert_int_equal(listen(door, 1), 0);
    assert_int_equal(getsockname(door, (struct sockaddr *)&at, &size), 0);
    assert_int_equal(connect(*from, (struct sockaddr *)&at, size), 0);
    *to = accept(door, NULL, NULL);
    close(door);
}

static void test_bytes_wake_until_their_owner_reads_them(void **state)
{
    (void)state;
    struct wake w;
    int from, to;
    char got[8];
    connect_pair(&from, &to);
    wake_open(&w);
    uint64_t before = wake_watch_sockets(&w);
    assert_true(wake_sleep(&w, 0)); /* new sockets have room */
    assert_false(wake_sleep(&w, 0));
    assert_int_equal(write(from, "rows", 4), 4);
    assert_true(wake_sleep(&w, NEVER));
    assert_true(wake_sleep(&w, 0));
    assert_int_equal(wake_watch_sockets(&w), before + 4);
    assert_int_equal(read(to, got, sizeof got), 4);
    assert_false(wake_sleep(&w, 0));
    close(from);
    close(to);
    wake_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_call_ends_one_sleep),
        cmocka_unit_test(test_bytes_wake_until_their_owner_reads_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
