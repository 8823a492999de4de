/* data/raw/join/events.h: rows are joined with the events that follow them. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "data/feature/counter.h"
#include "data/raw/join/events.h"
#include "tests/unit/raw/raw_sample.h"

#define TEST(f) cmocka_unit_test_setup_teardown(f, raw_sample_setup, raw_sample_teardown)
#define T0 1e9

static struct join_cfg *event_log(struct raw_sample *s)
{
    struct join_cfg *join = raw_sample_join(s, "e*.csv", "k");
    s->data.time.text = "t";
    join->events = (struct events_cfg){
        .given = true, .wait = 10, .time.text = "at", .flag = "liked"};
    return join;
}

/* The window includes both of its ends, and the earliest event in it is taken. */
static void test_window(void **state)
{
    struct raw_sample *s = *state;
    event_log(s)->events.early = 2;
    raw_sample_file(s, "e1.csv",
                    "k,at,v\na,1000000010,end\nb,1000000011,late\nc,999999998,start\n"
                    "d,999999997,early\ne,1000000007,second\nf,1000000001,\n");
    raw_sample_file(s, "e2.csv", "v,at,k\nfirst,1000000003, e \nagain,1000000104,a\n");
    raw_sample_file(s, "a.in",
                    "k,t\na,1000000000\nb,1000000000\nc,1000000000\nd,1000000000\n"
                    "e,1000000000\nf,1000000000\na,1000000100\na,1000000050\n"
                    ",1000000000\na,\na,noon\n");
    assert_string_equal(
        raw_sample_read(s, "liked,v"),
        "1|end\n0|~\n1|start\n0|~\n1|first\n1|~\n1|again\n0|~\n~|~\n~|~\n");
    assert_int_equal(s->bad.n_bad, 1);
}

static void test_key_of_two_columns_and_a_filter(void **state)
{
    static const char *more[] = {"author"};
    struct raw_sample *s = *state;
    raw_sample_join(s, "videos.csv", "video");
    struct join_cfg *join = event_log(s);
    join->events.match = (struct list_cfg){.v = more, .n = 1};
    join->source.where.text = "type == \"like\"";
    raw_sample_file(s, "videos.csv", "video,author\n1,x\n2,y\n3,z\n");
    raw_sample_file(s, "e.csv",
                    "k,author,type,at\na,x,like,1000000001\na,y,skip,1000000001\n"
                    "b,z,like,1000000001\n");
    raw_sample_file(s, "a.in",
                    "k,video,t\na,1,1000000000\na,2,1000000000\na,3,1000000000\n");
    assert_string_equal(raw_sample_read(s, "video,liked"), "1|1\n2|0\n3|0\n");
}

static enum status add(struct raw_sample *s, struct events *e, uint64_t id,
                       const char *text, struct events_read *read)
{
    raw_sample_file(s, "e.csv", text);
    const struct events_batch batch = {
        .id = id, .files = s->joins[0].source.files, .until = T0, .limit = 2 * T0};
    return events_add(e, &batch, &s->bad, read, &s->err);
}

static const char *find(struct events *e, const char *key, double time)
{
    static char out[32];
    const struct value v = {.kind = VALUE_STRING, .s = {key, strlen(key)}};
    struct text text;
    struct raw_field field;
    enum event_match match = events_find(
        e, (struct moment){counter_key_add(1, NULL, &v), time}, &text, &field);
    if (match != EVENT_FOUND) return match == EVENT_NONE ? "none" : "unknown";
    snprintf(out, sizeof out, "%.*s", (int)text.n, text.s);
    return out;
}

static bool is_among(const void *set, uint64_t id)
{
    return *(const unsigned *)set >> id & 1;
}

static void test_batches_come_and_go(void **state)
{
    static const char *const names[] = {"v"};
    struct raw_sample *s = *state;
    struct events *e;
    struct events_read read;
    assert_int_equal(events_create(event_log(s), names, 1, 400, &e, NULL), ST_OK);
    assert_int_equal(add(s, e, 0, "k,at,v\na,1000000000,A\nx,1000000002,X\n", &read),
                     ST_OK);
    assert_true(read.n == 2 && read.n_until == 1 && read.span.last == T0 + 2);
    assert_int_equal(
        add(s, e, 1, "k,at,v\nb,1000000004,B\nb,1000000004,B2\n,1000000030,\n", &read),
        ST_OK);
    assert_true(read.n == 2 && read.earliest == T0 + 4 && read.span.last == T0 + 30);
    assert_int_equal(add(s, e, 2, "k,at,v\nc,1000000005,C\n", &read), ST_OK);
    assert_string_equal(find(e, "a", T0), "unknown");
    events_set_complete(e, (struct time_span){T0, T0 + 30});
    assert_string_equal(find(e, "a", T0), "A");
    assert_string_equal(find(e, "b", T0), "B");
    assert_string_equal(find(e, "b", T0 + 1), "B");
    assert_string_equal(find(e, "a", T0 - 1), "unknown");
    assert_string_equal(find(e, "a", T0 + 21), "unknown");
    assert_int_equal(events_take_unknown(e), 3);
    struct events_used used = events_take_used(e, 1);
    assert_true(used.joined == 1 && used.repeated == 1);

    /* A batch beyond the memory limit leaves nothing behind. */
    assert_int_equal(add(s, e, 3,
                         "k,at,v\nd,1000000005,D\ne,1000000005,E\nf,1000000005,F\n"
                         "g,1000000005,G\n",
                         &read),
                     ST_NOMEM);
    assert_string_equal(find(e, "d", T0), "none");

    events_retain(e, is_among, &(unsigned){5});
    assert_string_equal(find(e, "b", T0), "none");
    assert_string_equal(find(e, "a", T0), "A");
    events_retain(e, is_among, &(unsigned){4});
    assert_int_equal(add(s, e, 3, "k,at,v\nd,1000000005,D\n", &read), ST_OK);
    assert_string_equal(find(e, "a", T0), "none");
    assert_string_equal(find(e, "c", T0), "C");
    assert_string_equal(find(e, "d", T0), "D");
    assert_int_equal(events_take_used(e, 2).joined, 1);
    events_destroy(e);
}

static void test_wrong_clocks_do_not_move_a_span(UNUSED void **state)
{
    double times[10000];
    for (size_t i = 0; i < 10000; i++) times[i] = T0 + (double)i;
    times[5] = 0;
    times[50] = T0 + 1e6;
    times[500] = NAN;
    struct time_span span = moments_span(times, 10000, 60, INFINITY);
    assert_true(span.first == T0 && span.last == T0 + 9999);
    span = moments_span(times, 10, 0, T0 + 8);
    assert_true(span.first == T0 && span.last == T0 + 8);
    assert_true(isnan(moments_span(times + 500, 1, 0, INFINITY).last));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_window),
        TEST(test_key_of_two_columns_and_a_filter),
        TEST(test_batches_come_and_go),
        cmocka_unit_test(test_wrong_clocks_do_not_move_a_span),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
