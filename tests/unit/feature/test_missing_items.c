/* Lists skip the items that their own `missing` names, and lists side by side stay aligned. */
#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "common/config/item_rule.h"
#include "common/config/load/retrieval_defaults.h"
#include "common/upgrade/config.h"
#include "data/feature/number_lists.h"
#include "tests/unit/prepared/data_sample.h"

#define TEST(f) cmocka_unit_test_setup_teardown(f, data_sample_setup, data_sample_teardown)

#define PADDED "split: ' ', missing: ['0']"
#define BRACKETS "split: ' ', missing: ['[PAD]']"
#define LAST_TWO ", max_len: 2, keep: last"
#define A_AND_B "{name: s, sequence: {max_len: 9}, of: [a, b]}"

struct list_case {
    const char *a_keys, *b_keys; /* of the features a and b */
    const char *a, *b;           /* their cells; NULL: missing */
    const char *want;            /* the items of a, a bar, and those of b */
    const char *blocks;          /* the last one is the sequence s; NULL: the lists are pooled */
    const char *data_keys;
};

static void build(struct data_sample *s, const struct list_case *c)
{
    char body[1024], model[512];
    snprintf(body, sizeof body,
             "data: {train: {files: [\"${dir}/a.csv\"]}, %s}\n"
             "features: [{name: a, %s}, {name: b, %s}]\ntasks: {t: {label: y}}\n",
             c->data_keys ? c->data_keys : "values: normalized", c->a_keys, c->b_keys);
    snprintf(model, sizeof model,
             "model={type: blocks, towers: {layers: []}, blocks: [%s, {name: p, pool: {by: mean}, of: s}]}",
             c->blocks ? c->blocks : "");
    const char *const sets[] = {c->blocks ? model : NULL, NULL};
    data_sample_file(s, "a.csv", "a,b,y\n");
    if (data_sample_config(s, body, sets) != ST_OK) fail_msg("%s", s->err.text);
    /* The sample is parsed as a stored text. */
    assert_int_equal(upgrade_keep_cell_rules(s->settings, NULL, NULL), ST_OK);
    if (data_sample_schema(s, USE_TRAIN) != ST_OK) fail_msg("%s", s->err.text);
}

static void put_items(struct data_sample *s, size_t feature, const struct raw_field *fields, struct buffer *out)
{
    struct feature_scratch *x;
    struct feature_keys keys = {0};
    char room[FEATURE_TEXT];
    const struct text *texts = NULL;
    const float *weights = NULL;
    size_t n = 0;
    const bool has_numbers = number_list_is(s->schema->features[feature].cfg);
    assert_int_equal(feature_scratch_create(s->schema, &x, &s->err), ST_OK);
    if (feature_ids(s->schema, feature, fields, x, &keys, &s->err) != ST_OK) fail_msg("%s", s->err.text);
    for (size_t i = 0; has_numbers && i < keys.n; i++)
        buffer_printf(out, "%s%g", i ? " " : "", (double)number_list_number(keys.v[i]));
    if (!has_numbers) {
        assert_int_equal(feature_texts(s->schema, feature, fields, x, room, &texts, &weights, &n, &s->err), ST_OK);
        assert_int_equal(n, keys.n);
    }
    for (size_t i = 0; i < n; i++) {
        buffer_printf(out, "%s%.*s", i ? " " : "", (int)texts[i].n, texts[i].s);
        if (weights) buffer_printf(out, ":%g", (double)weights[i]);
    }
    mem_free(keys.v);
    feature_scratch_destroy(x);
}

static void expect_cases(struct data_sample *s, const struct list_case *cases, size_t n)
{
    for (const struct list_case *c = cases; c < cases + n; c++) {
        enum { MOST_COLUMNS = 4 };
        struct text texts[MOST_COLUMNS];
        struct raw_field fields[MOST_COLUMNS];
        struct buffer got = {0};
        build(s, c);
        assert_true(s->schema->plan->n_columns <= MOST_COLUMNS);
        for (size_t i = 0; i < s->schema->plan->n_columns; i++) {
            const char *cell = *s->schema->plan->columns[i].name == 'a' ? c->a : c->b;
            texts[i] = (struct text){cell, cell ? strlen(cell) : 0};
            fields[i] = (struct raw_field){.v = &texts[i], .n = cell != NULL};
        }
        put_items(s, 0, fields, &got);
        buffer_puts(&got, "|");
        put_items(s, 1, fields, &got);
        assert_string_equal(got.text, c->want);
        buffer_close(&got);
    }
}

/* Named items go before the list is cut, in any spelling of their id. The source's `missing` names only cells. */
static void test_named_items_are_skipped(void **state)
{
    static const struct list_case cases[] = {
        {PADDED LAST_TWO, "split: ' '" LAST_TWO, "5 6 7 0 0", "5 6 7 0 0", .want = "6 7|0 0"},
        {PADDED ", max_len: 2", PADDED, "0 0 5 0 6 7", "0 0", .want = "5 6|"},
        {PADDED, PADDED, "[5.0, 0.0, 10.0]", "00 0x 0", .want = "5 10|00 0x"},
        {"split: ' ', missing: ['-1.0', pad]", PADDED, "-1 pad null 0", NULL, .want = "0|"},
        {"split: ' ', missing: ['5', '1']", PADDED, "0.5e1 True 50e-1 51", "-0.0 false", .want = "51|"},
        /* The brackets of a marker do not enclose the list. */
        {BRACKETS, BRACKETS, "[PAD] [PAD] [PAD]", "[CLS] 5 [PAD]", .want = "|[CLS] 5"},
        {BRACKETS, BRACKETS, " [PAD] 5 [SEP] ", "['[PAD]', '5']", .want = "5 [SEP]|5"},
        {BRACKETS ", weight_split: ':'", BRACKETS, "[PAD] 5:2 [PAD]", "[5 6]", .want = "5:2|5 6"},
        {"split: ' ', missing: [pad], key: uint64", PADDED, "3 pad", NULL, .want = "3|"},
        {PADDED ", weight_split: ':'" LAST_TWO, PADDED, "5:2 6 0:1 0:nan 0", NULL, .want = "5:2 6:1|"},
        {PADDED ", weight_split: ':'", PADDED, "{\"5\": 2, \"0\": 1}", NULL, .want = "5:2|"},
        {"expr: 'concat(a, \" 0\")', " PADDED, PADDED, "5 6", NULL, .want = "5 6|"},
        {PADDED, PADDED, "5 0 0.0", NULL, .want = "5 0.0|", .data_keys = "values: as_written"},
        {"split: ' '", PADDED, "5 0", "5 0", .want = "5 0|5", .data_keys = "missing: ['0']"},
        {PADDED ", bucketize: 4", PADDED, "5 0 7", NULL, .want = "5 nan 7|"},
    };
    expect_cases(*state, cases, sizeof cases / sizeof *cases);
}

/* The first list of ids in a sequence decides which positions all its lists lose. */
static void test_lists_side_by_side_stay_aligned(void **state)
{
    static const struct list_case cases[] = {
        {PADDED, PADDED, "5 6 0", "p q 0", .want = "5 6|p q", A_AND_B},
        {PADDED, "split: ' '" LAST_TWO, "5 0 6 7 0", "p q r s t", .want = "5 6 7|r s", A_AND_B},
        {PADDED, PADDED, "5 6 7 0", "p 0 q 0", .want = "5 6 7|p (missing) q", A_AND_B},
        {PADDED, PADDED ", key: uint64", "5 6", "0 3", .want = "5 6|18446744073709551615 3", A_AND_B},
        {PADDED, PADDED, "5", NULL, .want = "5|(missing)", A_AND_B},
        {PADDED, "split: ' '", NULL, "p", .want = "|", A_AND_B},
        {PADDED, PADDED, NULL, NULL, .want = "|", A_AND_B},
        {PADDED, PADDED, "5 6", "p q 0 0", .want = "5 6|p q", A_AND_B},
        {"split: ' '", PADDED, "5 6 7", "p 0 q", .want = "5 6 7|p 0 q", A_AND_B},
        {PADDED, "split: ' ', bucketize: 4" LAST_TWO, "0 5 6 0 7 0", "x 1 2 3 nan x", .want = "5 6 7|2 nan", A_AND_B},
        {PADDED, "split: ' ', bucketize: 4, max_len: 2", "0 5 0 6 7", "1 2 3 4 5", .want = "5 6 7|2 4", A_AND_B},
        {"split: ' ', bucketize: 4", PADDED, "1 2 3", "5 0 6", .want = "1 3|5 6", A_AND_B},
        {"split: ' '", PADDED, "p q r", "5 0 6", .want = "p r|5 6", "{name: s, sequence: {max_len: 9}, of: [b, a]}"},
        {PADDED, "split: ' ', max_len: 9", "5 0 6", "p q r", .want = "5 6|p r",
         "{name: r, sequence: {max_len: 9}, of: a}, {name: s, sequence: {max_len: 9}, of: [r, b]}"},
    };
    expect_cases(*state, cases, sizeof cases / sizeof *cases);
}

struct rule_case {
    const char *then, *now; /* the features of a stored configuration of 0.13.0, and of one that continues it */
    const char *set;
    const char *want; /* for each entry of `now`: c for the cell rule, and s if it skips */
};

static struct settings *parse(const char *features, const char *set)
{
    char text[512];
    struct settings *s = NULL;
    struct error err;
    snprintf(text, sizeof text,
             "{name: t, data: {train: {files: [a.csv]}}, features: [%s], "
             "tasks: {t: {label: y}}, model: {type: dnn, bottom: {layers: [4]}}}",
             features);
    if (settings_parse(text, "t", &set, set != NULL, &s, &err) != ST_OK) fail_msg("%s", err.text);
    return s;
}

static void expect_rules(const struct settings *s, const char *want)
{
    assert_int_equal(s->n_features, strlen(want));
    for (size_t i = 0; i < s->n_features; i++)
        assert_int_equal(s->features[i].keeps_missing_items ? 'c' : 's', want[i]);
}

/* Only a list that the old model had, with the same `missing`, keeps the cell rule. The stored text remembers that. */
static void test_rules_are_inherited_and_stored(UNUSED void **state)
{
    static const struct rule_case cases[] = {
        {"{name: a, " PADDED "}", "{name: b, " PADDED "}, {name: a, " PADDED "}", NULL, "sc"},
        {"{name: a, split: ' '}", "{name: a, " PADDED "}", NULL, "s"},
        {"{name: a, missing: ['0']}", "{name: a, " PADDED "}", NULL, "s"},
        {"{name: a, " PADDED "}", "{name: a, split: ' ', missing: ['0', '-1']}", NULL, "s"},
        {"{names: ['a*'], " PADDED "}", "{name: a1, " PADDED "}", NULL, "c"},
        {"{name: a1, " PADDED "}", "{name: a2, " PADDED "}, {names: ['a*'], " PADDED "}", NULL, "sc"},
        {"{name: a, " PADDED "}", "{name: b, " PADDED "}", "hot_start={from: r, rename: {feature/b: feature/a}}", "c"},
    };
    for (const struct rule_case *c = cases; c < cases + sizeof cases / sizeof *cases; c++) {
        struct settings *then = parse(c->then, NULL), *now = parse(c->now, c->set), *stored;
        struct error err;
        char *text;
        assert_int_equal(upgrade_keep_cell_rules(now, then, &err), ST_OK);
        expect_rules(now, c->want);
        assert_int_equal(settings_print(now, false, &text, &err), ST_OK);
        assert_int_equal(settings_parse(text, "t", NULL, 0, &stored, &err), ST_OK);
        expect_rules(stored, c->want);
        /* The other ranks of a job inherit from the text of the leader. */
        assert_int_equal(settings_inherit(now, NULL, INHERIT_RUN, &err), ST_OK);
        assert_int_equal(settings_inherit(now, text, INHERIT_RUN, &err), ST_OK);
        expect_rules(now, c->want);
        mem_free(text);
        settings_destroy(stored);
        settings_destroy(now);
        settings_destroy(then);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_named_items_are_skipped),
        TEST(test_lists_side_by_side_stay_aligned),
        cmocka_unit_test(test_rules_are_inherited_and_stored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
