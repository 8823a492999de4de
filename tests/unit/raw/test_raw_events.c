/* data/raw/join/events.h: rows are joined with the events that follow them. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/containers/buffer.h"
#include "data/counters/arithmetic/key.h"
#include "data/raw/join/events.h"
#include "tests/unit/raw/raw_sample.h"

#define TEST(f) cmocka_unit_test_setup_teardown(f, raw_sample_setup, raw_sample_teardown)
#define T0 1e9

static struct arena arena;

static struct join_cfg *event_log(struct raw_sample *s)
{
    struct join_cfg *join = raw_sample_join(s, "e*.csv", "k");
    s->data.time.text = "t";
    join->events = (struct events_cfg){.given = true, .wait = 10, .time.text = "at", .flag = "liked"};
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
    assert_string_equal(raw_sample_read(s, "liked,v"),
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
                    "b,z,like,1000000000\n");
    raw_sample_file(s, "a.in", "k,video,t\na,1,1000000000\na,2,1000000000\na,3,1000000000\n");
    assert_string_equal(raw_sample_read(s, "video,liked"), "1|1\n2|0\n3|0\n");
}

static enum status add(struct raw_sample *s, struct events *e, uint64_t id, const char *text, struct events_read *read)
{
    raw_sample_file(s, "e.csv", text);
    const struct events_batch batch = {.id = id, .files = s->joins[0].source.files, .until = T0, .arena = &arena};
    return events_add(e, &batch, &s->bad, read, &s->err);
}

static void index_until(struct events *e, double end)
{
    assert_int_equal(events_index(e, (struct time_span){T0, end}, (struct time_spans){0}, NULL), ST_OK);
}

static const char *find(struct events *e, const char *key, double time)
{
    static char out[32];
    const struct value v = {.kind = VALUE_STRING, .s = {key, strlen(key)}};
    struct text text;
    struct raw_field field;
    enum event_match match = events_find(e, (struct moment){counter_key_add(1, NULL, &v), time}, &text, &field, NULL);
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
    assert_int_equal(add(s, e, 0, "k,at,v\na,1000000000,A\nx,1000000002,X\n", &read), ST_OK);
    assert_true(read.n == 2 && read.n_until == 1 && read.stretches.v->reached == T0 + 2);
    assert_int_equal(add(s, e, 1, "k,at,v\nb,1000000004,B\nb,1000000004,B2\n,1000000030,\n", &read), ST_OK);
    assert_true(read.n == 2 && read.stretches.n == 1 && read.stretches.v->first == T0 + 4 &&
                read.stretches.v->reached == T0 + 30);
    assert_int_equal(add(s, e, 2, "k,at,v\nc,1000000005,C\n", &read), ST_OK);
    assert_string_equal(find(e, "a", T0), "unknown");
    index_until(e, T0 + 30);
    assert_string_equal(find(e, "a", T0), "A");
    assert_string_equal(find(e, "b", T0), "B");
    assert_string_equal(find(e, "b", T0 + 1), "B");
    assert_string_equal(find(e, "a", T0 - 1), "unknown");
    assert_string_equal(find(e, "a", T0 + 21), "unknown");
    assert_string_equal(find(e, "a", NAN), "unknown");
    assert_false(events_cover(e, T0 + 21));
    assert_true(events_cover(e, T0));
    assert_int_equal(events_take_unmatchable(e), 1);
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
    index_until(e, T0 + 30);
    assert_string_equal(find(e, "b", T0), "none");
    assert_string_equal(find(e, "a", T0), "A");
    events_retain(e, is_among, &(unsigned){4});
    assert_int_equal(add(s, e, 3, "k,at,v\nd,1000000005,D\n", &read), ST_OK);
    index_until(e, T0 + 30);
    assert_string_equal(find(e, "a", T0), "none");
    assert_string_equal(find(e, "c", T0), "C");
    assert_string_equal(find(e, "d", T0), "D");
    assert_int_equal(events_take_used(e, 2).joined, 1);
    events_destroy(e);
    arena_close(&arena);
}

/* Every window holds half of the events. Walking through each would take 10^10 steps, far beyond the
 * time limit of a test. */
static void test_a_busy_key_counts_each_event_once(void **state)
{
    enum { N = 150000 };
    static const char *const names[] = {"at"};
    struct raw_sample *s = *state;
    struct join_cfg *cfg = event_log(s);
    struct buffer text = {0};
    struct events *e;
    struct events_read read;
    cfg->events.wait = N / 2.0;
    buffer_printf(&text, "k,at\n");
    for (int i = N - 1; i >= 0; i--) buffer_printf(&text, "a,%.0f\n", T0 + i);
    assert_int_equal(events_create(cfg, names, 1, 1 << 30, &e, NULL), ST_OK);
    assert_int_equal(add(s, e, 0, text.text, &read), ST_OK);
    index_until(e, T0 + 2 * N);
    for (int i = 0; i < N; i++) {
        int second = i % 2 ? i / 2 : N - 1 - i / 2;
        double time = T0 + second;
        assert_true(strtod(find(e, "a", time), NULL) == time);
    }
    const struct events_used used = events_take_used(e, 0);
    assert_int_equal(used.joined + used.repeated, N);
    events_destroy(e);
    buffer_close(&text);
    arena_close(&arena);
}

/* The log has an event every 5 s in hours 10, 11, 20 and 21, and one in 1970 and in 2033. */
static void test_rows_outside_a_finished_log_have_no_label(void **state)
{
    struct raw_sample *s = *state;
    struct buffer text = {0};
    event_log(s);
    buffer_printf(&text, "k,at\nx,0\nx,2000000000\n");
    for (int t = 0; t < 7200; t += 5) buffer_printf(&text, "x,%.0f\nx,%.0f\n", T0 + 36000 + t, T0 + 72000 + t);
    raw_sample_file(s, "e.csv", text.text);
    raw_sample_file(s, "a.in",
                    "k,t\na,1000020000\na,1000035990\nx,1000040000\na,1000043190\n"
                    "a,1000055000\na,1000075000\na,1000090000\n");
    assert_string_equal(raw_sample_read(s, "liked"), "~\n~\n1\n~\n~\n0\n~\n");
    buffer_close(&text);
}

static struct time_spans gaps_of(double *times, size_t n, double *beats, size_t n_beats)
{
    const struct time_stretches found =
        stretches_find(&(struct time_list){times, n, n}, &(struct time_list){beats, n_beats, n_beats}, &arena);
    return stretches_unlabelled(found, 0, 0, &arena);
}

static void test_a_sparse_log_and_heartbeats_leave_no_gaps(UNUSED void **state)
{
    double times[1001], beat = T0 + 50000;
    for (size_t i = 0; i < 100; i++) times[i] = T0 + 30000 * (double)i;
    assert_int_equal(gaps_of(times, 100, NULL, 0).n, 2); /* before it, and after it */
    for (size_t i = 0; i <= 1000; i++) times[i] = i < 1000 ? T0 + (double)i : beat;
    assert_int_equal(gaps_of(times, 1001, NULL, 0).n, 3);
    assert_int_equal(gaps_of(times, 1001, &beat, 1).n, 2);
    const struct time_spans none = gaps_of(times, 0, NULL, 0);
    assert_true(none.n == 1 && isinf(none.v->first) && isinf(none.v->last));
    arena_close(&arena);
}

/* A shop's event log, and the hours of rows between its ends that get no label. Times are in hours. */
static const struct shop {
    const char *story;
    int days, open_days, open_hours; /* no hours: the times are dates */
    double wait;
    struct time_span lost[3];
    double unlabelled;
} shops[] = {
    {"nights", 14, 7, 14, 24, {{0, 0}}, 0},
    {"two nights", 3, 7, 14, 24, {{0, 0}}, 0},
    {"two weekends", 19, 5, 8, 168, {{0, 0}}, 0},
    {"dates", 30, 7, 0, 168, {{0, 0}}, 0},
    {"dates of working days", 30, 5, 0, 168, {{0, 0}}, 0},
    {"whole windows in a night", 5, 7, 14, 4, {{0, 0}}, 4 * 6},
    {"a lost day", 14, 7, 14, 48, {{143, 167}}, 48 + 34},
    {"a lost date", 30, 7, 0, 168, {{239, 241}}, 168 + 48},
    {"a lost noon, with a long wait", 14, 7, 14, 24, {{148, 153}}, 5},
    {"a lost noon, with a short wait", 5, 7, 14, 4, {{52, 57}}, 4 * 6 + 4 + 5},
    {"a Wednesday that is lost or a holiday", 33, 5, 8, 168, {{383, 407}}, 40},
    {"a lost Monday", 33, 5, 8, 72, {{335, 359}}, 72 + 88},
    {"outages at odd hours", 14, 7, 24, 1, {{30, 35}, {88, 93}, {190, 195}}, 3 * 6},
    {"an outage beside a long one", 7, 7, 24, 1, {{30, 35}, {48, 120}}, 6 + 73},
};

static struct time_list events_of(const struct shop *shop)
{
    enum { IN_HOUR = 60, ON_DATE = 50 };
    const int in_day = shop->open_hours ? shop->open_hours * IN_HOUR + 1 : ON_DATE;
    struct time_list times = {.v = arena_take(&arena, (size_t)shop->days * in_day, sizeof *times.v)};
    for (int day = 0; day < shop->days; day++)
        for (int i = 0; i < in_day && day % 7 < shop->open_days; i++) {
            const double hour = 24 * day + (shop->open_hours ? (double)i / IN_HOUR : 0);
            bool is_lost = false;
            for (size_t k = 0; k < 3; k++) is_lost |= shop->lost[k].first < hour && hour < shop->lost[k].last;
            if (!is_lost) times.v[times.n++] = T0 + 3600 * hour;
        }
    return times;
}

static double unlabelled_hours(const struct shop *shop)
{
    struct time_list times = events_of(shop);
    struct time_spans rows = stretches_unlabelled(stretches_find(&times, NULL, &arena), 0, 3600 * shop->wait, &arena);
    stretches_unite(&rows, (struct time_span){times.v[0], times.v[times.n - 1]});
    double seconds = 0;
    for (size_t i = 0; i < rows.n; i++) seconds += rows.v[i].last - rows.v[i].first;
    arena_close(&arena);
    return round(seconds / 3600);
}

static void test_closing_hours_are_no_outages(UNUSED void **state)
{
    for (size_t i = 0; i < sizeof shops / sizeof *shops; i++) {
        const double hours = unlabelled_hours(&shops[i]);
        if (hours != shops[i].unlabelled) fail_msg("%s: %g hours", shops[i].story, hours);
    }
}

static void expect_doubtful(const struct shop *shop, size_t n)
{
    struct time_list times = events_of(shop);
    const size_t found = stretches_doubtful(stretches_find(&times, NULL, &arena), &arena).n;
    arena_close(&arena);
    if (found != n) fail_msg("%s: %zu silences", shop->story, found);
}

static void test_silences_of_only_some_weeks_are_doubtful(UNUSED void **state)
{
    static const struct {
        struct shop shop;
        size_t n;
    } cases[] = {{{"two of three weeks", 21, 7, 24, 48, {{72, 96}, {240, 264}}, 0}, 2},
                 {{"two weeks apart", 21, 7, 24, 48, {{72, 96}, {408, 432}}, 0}, 2},
                 {{"between nights", 21, 7, 14, 48, {{71, 95}, {239, 263}}, 0}, 2},
                 {{"between weekends", 19, 5, 8, 72, {{47, 71}, {215, 239}}, 0}, 2},
                 {{"every week", 21, 7, 24, 48, {{72, 96}, {240, 264}, {408, 432}}, 0}, 0}};
    for (size_t i = 0; i < sizeof shops / sizeof *shops; i++) expect_doubtful(&shops[i], 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        expect_doubtful(&cases[i].shop, cases[i].n);
        assert_true(unlabelled_hours(&cases[i].shop) == 0);
    }
}

static void test_a_few_wrong_times_are_no_part_of_a_file(UNUSED void **state)
{
    double times[1000] = {0, T0 - 20000, T0 + 20000, T0 + 3000, 2 * T0};
    for (size_t i = 5; i < 1000; i++) times[i] = T0 + (double)i;
    struct time_stretches s = stretches_find(&(struct time_list){times, 1000, 1000}, NULL, &arena);
    stretches_drop_strays(&s);
    assert_int_equal(s.n, 2);
    assert_true(s.v[0].last == T0 - 20000 && isnan(s.v[0].reached));
    assert_true(s.v[1].last == T0 + 3000 && s.v[1].reached == T0 + 999);
    arena_close(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_window),
        TEST(test_key_of_two_columns_and_a_filter),
        TEST(test_batches_come_and_go),
        TEST(test_a_busy_key_counts_each_event_once),
        TEST(test_rows_outside_a_finished_log_have_no_label),
        cmocka_unit_test(test_a_sparse_log_and_heartbeats_leave_no_gaps),
        cmocka_unit_test(test_closing_hours_are_no_outages),
        cmocka_unit_test(test_silences_of_only_some_weeks_are_doubtful),
        cmocka_unit_test(test_a_few_wrong_times_are_no_part_of_a_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
