/* serve/infer/include/mtps.h: all forms of a value give the same scores, a row's scores depend on
 * the row alone, and what does not fit is said. */
#include "serve/infer/include/mtps.h"

#include <locale.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/hash.h"
#include "common/math/half.h"
#include "tests/lib/reference.h"
#include "tests/unit/serve/library_sample.h"

/* ---- what is described ---- */

/* Inputs are raw columns; kinds of features and tasks are what the configuration says. */
static void describes_the_model(void **state)
{
    struct fixture *f = *state;
    struct mtps_info info;
    mtps_describe(f->model, &info);
    assert_string_equal(info.name, "sample");
    assert_string_equal(info.rows, "f32");
    assert_int_equal(info.version, 3);
    assert_int_equal(info.step, 12);
    assert_int_equal(info.n_rows, 6 * SAMPLE_KEYS);
    assert_true(mtps_input(f->model, library_input(f, "tags"))->is_list);
    assert_false(mtps_input(f->model, library_input(f, "user"))->is_list);
    assert_true(mtps_input(f->model, library_input(f, "price"))->is_number);
    assert_true(mtps_input(f->model, library_input(f, "length"))->is_number);
    assert_true(mtps_input(f->model, library_input(f, "hourmin"))->is_number);
    assert_int_equal(mtps_find_input(f->model, "hour"), -1);
    assert_int_equal(mtps_find_input(f->model, "click"), -1);
    assert_null(mtps_input(f->model, INPUTS));
    assert_int_equal(mtps_n_tasks(f->model), TASKS);
    assert_string_equal(mtps_task(f->model, 0)->name, "click");
    assert_int_equal(mtps_task(f->model, 0)->kind, MTPS_PROBABILITY);
    assert_int_equal(mtps_task(f->model, 1)->kind, MTPS_NUMBER);
    assert_int_equal(mtps_n_features(f->model), FEATURES);
    assert_int_equal(mtps_feature(f->model, 1)->is_list, 1);
    assert_int_equal(mtps_feature(f->model, 3)->kind, MTPS_FEATURE_LEVELS);
    assert_int_equal(mtps_feature(f->model, 5)->kind, MTPS_FEATURE_NUMBERS);
    assert_int_equal(mtps_feature(f->model, 1)->key, MTPS_KEY_TEXT);
    assert_int_equal(mtps_feature(f->model, 7)->key, MTPS_KEY_CROSS);
    assert_null(mtps_task(f->model, TASKS));
    assert_null(mtps_feature(f->model, FEATURES));
}

/* ---- the same bits ---- */

/* Alone, in any batch, and once more: a row has the same bits. */
static void a_row_has_its_own_bits(void **state)
{
    struct fixture *f = *state;
    float some[ROWS * TASKS];
    library_score(f);
    static const size_t sizes[] = {1, 2, 127, 128, 129, 300};
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        for (size_t first = 0; first < ROWS; first += sizes[i]) {
            size_t n = ROWS - first < sizes[i] ? ROWS - first : sizes[i];
            assert_int_equal(mtps_score(f->scorer, f->rows + first * INPUTS, n, some + first * TASKS, &f->err),
                             MTPS_OK);
        }
        assert_memory_equal(some, f->scores, sizeof some);
    }
    for (size_t i = 0; i < ROWS * TASKS; i++) assert_true(isfinite(f->scores[i]));
}

/* The scores are those of the reference forward pass over what the data side makes of
 * the same texts, up to the order of sums. */
static void scores_are_those_of_the_reference(void **state)
{
    struct fixture *f = *state;
    const struct bundle_sample *s = f->s;
    library_score(f);
    for (size_t r = 0; r < 40; r++) {
        uint64_t user = mtps_key(f->texts[r][library_input(f, "user")], strlen(f->texts[r][library_input(f, "user")]));
        uint64_t item = mtps_key(f->texts[r][library_input(f, "item")], strlen(f->texts[r][library_input(f, "item")]));
        char text[16];
        int hourmin = atoi(f->texts[r][library_input(f, "hourmin")]);
        const char *age = f->texts[r][library_input(f, "age")];
        float years = (float)atof(age);
        size_t bucket = (size_t)(years >= 18) + (years >= 30) + (years >= 50);
        uint64_t keys[6]; /* user, item, hour, both, age, then tags */
        keys[0] = user;
        keys[1] = item;
        keys[2] = mtps_key(text, (size_t)sprintf(text, "%d", hourmin / 100));
        keys[3] = hash_pair(user, item);
        keys[4] = r % 4 ? mtps_key(text, (size_t)sprintf(text, "%zu", bucket)) : mtps_key("missing", 7);
        static const char *const names[] = {"user", "item", "hour", "both", "age"};
        uint64_t tags[3];
        size_t n_tags = 0;
        const char *list = r % 5 == 0 ? "" : r % 5 == 1 ? "3" : r % 5 == 2 ? "4 77" : "3 4 9"; /* the last three */
        for (const char *c = list; *c; c += strspn(c, " ")) {
            size_t n = strcspn(c, " ");
            tags[n_tags++] = mtps_key(c, n);
            c += n;
        }
        /* One row of a batch, each occurrence its own row of memory. */
        float memory[8][8 * SAMPLE_DIM];
        const float *rows[8];
        const uint32_t *place[8] = {0};
        struct batch_id ids[6];
        uint32_t idx[8], off[2] = {0, (uint32_t)n_tags};
        for (size_t i = 0; i < 8; i++) idx[i] = (uint32_t)i;
        for (size_t i = 0; i < s->schema->n_features; i++) {
            const struct schema_feature *g = &s->schema->features[i];
            if (g->kind != FEATURE_ID) continue;
            size_t n = g->multi ? n_tags : 1;
            ids[g->place] = (struct batch_id){n, idx, n, g->multi ? off : NULL, idx, NULL, NULL, NULL, NULL};
            rows[g->table] = memory[g->table];
            for (size_t j = 0; j < n; j++) {
                uint64_t key = 0;
                for (size_t k = 0; k < 5; k++)
                    if (!strcmp(names[k], g->name)) key = keys[k];
                if (g->multi) key = tags[j];
                float *to = memory[g->table] + j * SAMPLE_DIM;
                const struct rng rng = row_init_rng(5, s->schema->table_names[g->table]);
                row_init(&s->schema->tables[g->table]->init, &rng, key, SAMPLE_DIM, to);
                for (size_t known = 0; known < SAMPLE_KEYS; known++)
                    if (mtps_key(text, (size_t)sprintf(text, "%zu", known)) == key)
                        memcpy(to, s->rows + known * SAMPLE_DIM, SAMPLE_DIM * sizeof *to);
            }
        }
        const uint32_t color = r % 4 == 3 ? ONE_HOT_NONE : (uint32_t)(r % 4);
        const uint32_t *one_hot[] = {&color};
        double price = r % 3 ? atof(f->texts[r][library_input(f, "price")]) : 7;
        float dense = (float)((log1p(r % 3 ? (double)(float)price : 7) - 1.5) / 0.75), z[TASKS];
        struct batch b = {.n_rows = 1, .n_tables = s->schema->n_tables, .n_ids = s->schema->n_ids, .n_one_hot = 1,
                          .n_dense = 1, .n_tasks = TASKS, .ids = ids, .one_hot = one_hot, .dense = &dense};
        struct model_rows at = {.rows = rows, .place = place};
        model_forward_reference(s->model, s->params, &b, &at, z);
        double click = 1 / (1 + exp(-(double)z[0]));
        double watched = model_link(s->model, 1, z[1]) * atof(f->texts[r][library_input(f, "length")]);
        /* A few hundred roundings of numbers around 1. */
        if (fabs(f->scores[r * TASKS] - click) > 1e-5) fail_msg("row %zu: %g, not %g", r, f->scores[r * TASKS], click);
        if (fabs(f->scores[r * TASKS + 1] - watched) > 1e-4 * fabs(watched) + 1e-5)
            fail_msg("row %zu: %g, not %g", r, f->scores[r * TASKS + 1], watched);
    }
}

/* ---- forms of a value ---- */

/* Replace one input of row 7 and give the score of the row. */
static float with(struct fixture *f, const char *name, struct mtps_value v)
{
    float out[TASKS];
    struct mtps_value row[INPUTS];
    memcpy(row, f->rows + 7 * INPUTS, sizeof row);
    row[library_input(f, name)] = v;
    if (mtps_score(f->scorer, row, 1, out, &f->err) != MTPS_OK) fail_msg("%s", f->err.text);
    return out[0];
}

/* 21, 21.0 and "21" are one id; 21.5 is "21.5"; a list is the text that a file holds. */
static void forms_of_a_value_agree(void **state)
{
    struct fixture *f = *state;
    assert_true(with(f, "user", mtps_integer(21)) == with(f, "user", mtps_text("21")));
    assert_true(with(f, "user", mtps_real(21.0)) == with(f, "user", mtps_text("21")));
    assert_true(with(f, "user", mtps_real(21.5)) == with(f, "user", mtps_text("21.5")));
    assert_true(with(f, "user", mtps_integer(-3)) == with(f, "user", mtps_text("-3")));
    assert_true(with(f, "user", mtps_text("22")) != with(f, "user", mtps_text("21")));
    assert_true(with(f, "price", mtps_real(12.25)) == with(f, "price", mtps_text("12.25")));
    assert_true(with(f, "hourmin", mtps_integer(1530)) == with(f, "hourmin", mtps_text("1530")));
    struct mtps_value list[] = {mtps_integer(1), mtps_text("2"), mtps_real(3)};
    assert_true(with(f, "tags", mtps_list(list, 3)) == with(f, "tags", mtps_text("1 2 3")));
    assert_true(with(f, "tags", mtps_list(list, 0)) == with(f, "tags", mtps_text("")));
    assert_true(with(f, "tags", mtps_list(list, 2)) != with(f, "tags", mtps_list(list, 3)));
    struct mtps_value cut = {.kind = MTPS_TEXT, .n = 2, .u.text = "213"};
    assert_true(with(f, "user", cut) == with(f, "user", mtps_text("21")));
}

/* A missing value is one that is not given, or a text that means missing. */
static void absent_values_are_missing(void **state)
{
    struct fixture *f = *state;
    struct mtps_value none = {0};
    assert_true(with(f, "user", none) == with(f, "user", mtps_text("missing")));
    assert_true(with(f, "user", mtps_text("")) == with(f, "user", none));
    assert_true(with(f, "user", mtps_text(NULL)) == with(f, "user", none));
    assert_true(with(f, "price", none) == with(f, "price", mtps_integer(7))); /* the default */
    assert_true(with(f, "price", mtps_real(NAN)) == with(f, "price", none));
    assert_true(with(f, "user", mtps_real(INFINITY)) == with(f, "user", none));
    const struct mtps_value list[] = {mtps_integer(1), mtps_real(NAN), mtps_integer(2), none, mtps_text("")};
    assert_true(with(f, "tags", mtps_list(list, 5)) == with(f, "tags", mtps_text("1 2")));
    assert_true(with(f, "color", none) == with(f, "color", mtps_text("grey")));
    struct mtps_value empty[INPUTS] = {{0}};
    float out[TASKS];
    assert_int_equal(mtps_score(f->scorer, empty, 1, out, &f->err), MTPS_OK);
    assert_true(isfinite(out[0]) && out[1] == 0); /* without a length there is no time */
}

/* ---- errors ---- */

static void refused(struct fixture *f, const char *name, struct mtps_value v, const char *why)
{
    float out[ROWS * TASKS];
    struct mtps_value kept = f->rows[5 * INPUTS + library_input(f, name)];
    f->rows[5 * INPUTS + library_input(f, name)] = v;
    assert_int_equal(mtps_score(f->scorer, f->rows, ROWS, out, &f->err), MTPS_DATA);
    if (!strstr(f->err.text, why)) fail_msg("'%s' without '%s'", f->err.text, why);
    assert_int_equal(f->err.row, 5);
    assert_int_equal(mtps_score(f->scorer, f->rows, 1, out, NULL), MTPS_OK); /* and goes on */
    f->rows[5 * INPUTS + library_input(f, name)] = kept;
}

/* What does not fit names row, input and reason; the scorer goes on working. */
static void values_that_do_not_fit_are_refused(void **state)
{
    struct fixture *f = *state;
    struct mtps_value inner[] = {mtps_integer(1)}, nested[] = {mtps_list(inner, 1)};
    refused(f, "price", mtps_text("cheap"), "row 5: price: not a number");
    refused(f, "price", mtps_text("1e99"), "row 5: price: number out of range");
    refused(f, "user", mtps_list(inner, 1), "row 5: user: got a list, but this input takes a single value");
    refused(f, "tags", mtps_list(nested, 1), "row 5: tags: got a list, but this input takes a single value");
    refused(f, "hourmin", mtps_text("noon"), "row 5: ");
    refused(f, "length", mtps_text("long"), "row 5: length: not a number");
    refused(f, "user", (struct mtps_value){.kind = (enum mtps_kind)17}, "row 5: user: the value has an unknown kind");
}

/* ---- locales, rounded rows and side tables ---- */

/* Numbers have a point, whatever the locale of the program around says. */
static void the_locale_does_not_matter(void **state)
{
    struct fixture *f = *state;
    float out[ROWS * TASKS];
    static const char *const names[] = {"de_DE.UTF-8", "fr_FR.UTF-8", "C.UTF-8"};
    library_score(f);
    for (size_t i = 0; i < 3; i++) setlocale(LC_ALL, names[i]);
    assert_int_equal(mtps_score(f->scorer, f->rows, ROWS, out, &f->err), MTPS_OK);
    assert_memory_equal(out, f->scores, sizeof out);
    setlocale(LC_ALL, "C");
}

/* A weight beyond the largest of f16 becomes that one, no infinity that a reader would refuse. */
static void large_weights_fit_f16(void **state)
{
    const float row[] = {1e6f, -3e38f, 65504, 65519.99f, 1};
    const float want[] = {HALF_MOST, -HALF_MOST, HALF_MOST, HALF_MOST, 1};
    uint16_t half[5];
    float scale;
    (void)state;
    lookup_pack(SECTION_F16, row, 5, half, &scale);
    for (size_t i = 0; i < 5; i++) assert_true(half_to_float(half[i]) == want[i]);
}

/* i8 is the nearest of 255 values from minus to plus the largest weight of the row. */
static void i8_takes_the_nearest_value(void **state)
{
    const float row[] = {-12.7f, 0.06f, 0.04f, -0.06f, 3.24f, 3.26f, 12.7f};
    const int8_t want[] = {-127, 1, 0, -1, 32, 33, 127};
    int8_t got[7];
    float scale;
    (void)state;
    lookup_pack(SECTION_I8, row, 7, got, &scale);
    assert_true(fabsf(scale - 0.1f) < 1e-7f);
    assert_memory_equal(got, want, sizeof want);
}

/* Rounded rows change scores a little: f16 by 2^-11 of each weight, i8 by 1/254 of a row's largest. */
static void rounded_rows_change_scores_a_little(void **state)
{
    struct fixture *f = *state;
    static const enum section_type types[] = {SECTION_F16, SECTION_I8};
    static const double most[] = {0.004, 0.03};
    library_score(f);
    for (size_t i = 0; i < 2; i++) {
        char path[600];
        struct mtps_model *other;
        struct mtps_scorer *scorer;
        struct mtps_info info;
        float out[ROWS * TASKS];
        double worst = 0;
        tmpdir_path(&f->s->dir, section_type_name(types[i]), path, sizeof path);
        bundle_sample_write(f->s, path, types[i]);
        assert_int_equal(mtps_open(path, 0, &other, &f->err), MTPS_OK);
        mtps_describe(other, &info);
        assert_string_equal(info.rows, section_type_name(types[i]));
        assert_int_equal(mtps_scorer_create(other, &scorer, &f->err), MTPS_OK);
        assert_int_equal(mtps_score(scorer, f->rows, ROWS, out, &f->err), MTPS_OK);
        for (size_t r = 0; r < ROWS; r++) worst = fmax(worst, fabs(out[r * TASKS] - f->scores[r * TASKS]));
        assert_true(worst > 0 && worst < most[i]);
        mtps_scorer_destroy(scorer);
        mtps_close(other);
    }
}

/* Projected rows, and a side table inside: the scores of the plain bundle within 1e-6, also of
 * values that are missing and of ids that are not there. */
static void the_whole_gives_nearly_the_same(void **state)
{
    struct fixture *f = *state;
    char path[600];
    struct mtps_model *whole;
    struct mtps_scorer *scorer;
    float scores[ROWS * TASKS];
    tmpdir_path(&f->s->dir, "whole", path, sizeof path);
    bundle_sample_write_whole(f->s, path);
    assert_int_equal(mtps_open(path, 0, &whole, &f->err), MTPS_OK);
    assert_int_equal(mtps_scorer_create(whole, &scorer, &f->err), MTPS_OK);
    assert_int_equal(mtps_n_inputs(whole), INPUTS - 1);
    assert_int_equal(mtps_find_input(whole, "price"), -1);
    struct mtps_value *rows = calloc(ROWS * (INPUTS - 1), sizeof *rows);
    for (size_t r = 0; r < ROWS; r++) {
        struct mtps_value *own = f->rows + r * INPUTS, *item = &own[library_input(f, "item")];
        if (r % 3 == 0) *item = mtps_integer((int64_t)(r % 25));
        if (r % 11 == 0) *item = mtps_text(NULL);
        if (r % 7 == 0) own[library_input(f, "user")] = mtps_text("");
        bool known = item->kind == MTPS_INTEGER && item->u.integer < SAMPLE_ITEMS;
        library_put(f, r, "price", "%s", known ? bundle_sample_price((size_t)item->u.integer) : "");
        for (size_t i = 0; item->kind == MTPS_TEXT && i < SAMPLE_ITEMS; i++) {
            char text[16];
            size_t n = (size_t)snprintf(text, sizeof text, "%zu", i);
            if (n == item->n && !memcmp(text, item->u.text, n)) library_put(f, r, "price", "%s", bundle_sample_price(i));
        }
        for (size_t i = 0; i < INPUTS - 1; i++)
            rows[r * (INPUTS - 1) + i] = own[library_input(f, mtps_input(whole, i)->name)];
    }
    library_score(f);
    assert_int_equal(mtps_score(scorer, rows, ROWS, scores, &f->err), MTPS_OK);
    size_t different = 0;
    for (size_t i = 0; i < ROWS * TASKS; i++) {
        float most = 1e-6f * (1 + fabsf(f->scores[i]));
        if (!(fabsf(scores[i] - f->scores[i]) <= most)) fail_msg("row %zu: %g, not %g", i / TASKS, scores[i], f->scores[i]);
        different += scores[i] != f->scores[i];
    }
    assert_true(different > 0); /* the order of sums is another one */
    free(rows);
    mtps_scorer_destroy(scorer);
    mtps_close(whole);
}

/* A number is the same one where files write fractions with a comma. */
static void numbers_do_not_depend_on_the_sign_of_files(void **state)
{
    struct fixture *f = *state;
    char path[512];
    struct mtps_model *model;
    struct mtps_scorer *scorer;
    struct mtps_value rows[3 * INPUTS] = {{0}};
    float out[3 * TASKS];
    snprintf(path, sizeof path, "%s/comma.mtps", f->s->dir.path);
    bundle_sample_write_changed(f->s, path, "values: as_written, hex_ids: false, typed_values: false, decimal: open",
                                "values: normalized, hex_ids: false, typed_values: false, decimal: comma");
    assert_int_equal(mtps_open(path, 0, &model, &f->err), MTPS_OK);
    assert_int_equal(mtps_scorer_create(model, &scorer, &f->err), MTPS_OK);
    size_t price = (size_t)mtps_find_input(model, "price");
    rows[price] = mtps_real(1.234);
    rows[INPUTS + price] = mtps_text("1,234");
    rows[2 * INPUTS + price] = mtps_integer(1234);
    assert_int_equal(mtps_score(scorer, rows, 3, out, &f->err), MTPS_OK);
    assert_memory_equal(out, out + TASKS, TASKS * sizeof *out);
    assert_true(out[0] != out[2 * TASKS]);
    mtps_scorer_destroy(scorer);
    mtps_close(model);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(describes_the_model),
        CASE(a_row_has_its_own_bits),
        CASE(scores_are_those_of_the_reference),
        CASE(forms_of_a_value_agree),
        CASE(absent_values_are_missing),
        CASE(values_that_do_not_fit_are_refused),
        CASE(the_locale_does_not_matter),
        CASE(large_weights_fit_f16),
        CASE(i8_takes_the_nearest_value),
        CASE(rounded_rows_change_scores_a_little),
        CASE(the_whole_gives_nearly_the_same),
        CASE(numbers_do_not_depend_on_the_sign_of_files),
    };
    return cmocka_run_group_tests_name("infer_library", tests, NULL, NULL);
}
