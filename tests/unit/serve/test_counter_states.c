/* serve/infer/counter_states: damaged sections are refused by the checks, and give no state without
 * them. serve/export/state_lists: each failing allocation is reported. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "data/counters/arithmetic/state.h"
#include "data/upgrade/counters.h"
#include "serve/export/state_lists.h"
#include "tests/lib/failing.h"

enum { N = 2, STATE_WORDS = 16 };
enum { DIRECTORY, KEYS, OFFSETS, STATES, N_SECTIONS };

static const char *of[] = {"user"};
static const struct counter_cfg counter = {.name = "shown", .of = {.v = of, .n = 1}};

/* The sections of two groups, as an open file has them. */
struct sample {
    uint32_t directory[2];
    uint64_t keys[N], offsets[N + 1], states[N * STATE_WORDS];
    struct bundle_section sections[N_SECTIONS];
    struct bundle file;
};

static void make_sample(struct sample *s)
{
    struct buffer bytes = {0};
    *s = (struct sample){.directory = {0, N}};
    bool ascends = hash_mix(1) < hash_mix(2);
    for (size_t i = 0; i < N; i++) {
        s->keys[i] = ascends ? 1 + i : 2 - i;
        upgrade_counter_state(&counter, (struct format_1_state){5 + i, 100, 4}, &bytes);
        s->offsets[i + 1] = bytes.n;
    }
    assert_true(bytes.n <= sizeof s->states);
    memcpy(s->states, bytes.text, bytes.n);
    const struct bundle_section sections[] = {{.name = "counter/shown/directory", SECTION_U32, 2, .data = s->directory},
                                              {.name = "counter/shown/keys", SECTION_U64, N, .data = s->keys},
                                              {.name = "counter/shown/offsets", SECTION_U64, N + 1, .data = s->offsets},
                                              {.name = "counter/shown/states", SECTION_U8, bytes.n, .data = s->states}};
    memcpy(s->sections, sections, sizeof sections);
    s->file = (struct bundle){.path = "m", .sections = s->sections, .n_sections = N_SECTIONS};
    buffer_close(&bytes);
}

/* The checks name the fault. Without them, the second group has no state. */
static void expect_damage(const struct sample *s, const char *fault)
{
    struct counter_states layer;
    struct error err;
    assert_int_equal(counter_states_open(&s->file, &counter, true, &layer, &err), ST_DATA);
    assert_non_null(strstr(err.text, fault));
    assert_int_equal(counter_states_open(&s->file, &counter, false, &layer, NULL), ST_OK);
    assert_int_equal(counter_states_find(&layer, s->keys[1]).n, 0);
}

static void test_a_sound_state_is_found_with_and_without_checks(UNUSED void **state)
{
    struct sample s;
    struct counter_states layer;
    make_sample(&s);
    for (int check = 0; check < 2; check++) {
        assert_int_equal(counter_states_open(&s.file, &counter, check, &layer, NULL), ST_OK);
        struct text found = counter_states_find(&layer, s.keys[1]);
        assert_ptr_equal(found.s, (const char *)s.states + s.offsets[1]);
        assert_int_equal(found.n, s.offsets[2] - s.offsets[1]);
        assert_int_equal(counter_states_find(&layer, 3).n, 0);
    }
}

static void test_damage_is_refused_or_harmless(UNUSED void **state)
{
    struct sample s;
    make_sample(&s);
    s.offsets[2] += 8;
    expect_damage(&s, "the offsets do not match");
    make_sample(&s);
    s.offsets[1] = UINT64_MAX - 7;
    expect_damage(&s, "the offsets do not match");
    make_sample(&s);
    memmove((char *)s.states + s.offsets[1] + 4, (char *)s.states + s.offsets[1], s.offsets[1]);
    s.offsets[1] += 4;
    s.sections[STATES].rows = s.offsets[2] += 4;
    expect_damage(&s, "is malformed");
    make_sample(&s);
    s.states[s.offsets[1] / sizeof *s.states] = UINT64_MAX << 32; /* its pending events */
    expect_damage(&s, "state 1 is malformed");
    make_sample(&s);
    s.directory[1] = UINT32_MAX;
    expect_damage(&s, "the lookup index does not match");
}

static void test_a_section_of_another_shape_is_always_refused(UNUSED void **state)
{
    struct sample s;
    struct counter_states layer;
    for (size_t i = 0; i < N_SECTIONS; i++) {
        make_sample(&s);
        s.sections[i].cols = 1;
        assert_int_equal(counter_states_open(&s.file, &counter, false, &layer, NULL), ST_DATA);
    }
}

/* The list has the first group of the sample as it is, and a new one. */
static enum status subtract_sample(void *sample, struct error *err)
{
    const struct sample *s = sample;
    const struct text first = {(const char *)s->states, s->offsets[1]};
    struct counter_states base;
    struct state_lists lists;
    TRY(counter_states_open(&s->file, &counter, true, &base, err));
    enum status st = state_lists_open(1, &lists, err);
    if (st == ST_OK) st = state_lists_add(&lists, 0, s->keys[0], first, err);
    if (st == ST_OK) st = state_lists_add(&lists, 0, 3, first, err);
    if (st == ST_OK) st = state_lists_subtract(&lists, 0, &base, err);
    if (st == ST_OK) {
        assert_int_equal(lists.sizes[0].groups, 2); /* the new one, and a removal */
        assert_int_equal(lists.sizes[0].bytes, first.n);
    }
    state_lists_close(&lists);
    return st;
}

static void test_differences_survive_each_failing_allocation(UNUSED void **state)
{
    struct sample s;
    make_sample(&s);
    EACH_ALLOCATION_FAILS(subtract_sample(&s, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_sound_state_is_found_with_and_without_checks),
                                       cmocka_unit_test(test_damage_is_refused_or_harmless),
                                       cmocka_unit_test(test_a_section_of_another_shape_is_always_refused),
                                       cmocka_unit_test(test_differences_survive_each_failing_allocation)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
