/* cli/init/guess: what a look at the head of files says of their form. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/mem.h"
#include "tests/unit/init/guess_sample.h"

/* ---- names ---- */

/* Words of a name, in any spelling, say what the column is; the last one decides. */
static void test_hints_of_names(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        unsigned has, lacks;
    } cases[] = {{"user_id", HINT_USER | HINT_ID, HINT_NUMBER},
                 {"userId", HINT_USER, 0},
                 {"UID", HINT_USER, 0},
                 {"video_id", HINT_ITEM, HINT_USER},
                 {"item", HINT_ITEM, 0},
                 {"is_click", HINT_OUTCOME, HINT_AMOUNT},
                 {"label", HINT_OUTCOME, 0},
                 {"label1", HINT_OUTCOME, 0},
                 {"click_label", HINT_OUTCOME, 0},
                 {"like_cnt", HINT_NUMBER, HINT_OUTCOME},
                 {"play_time_ms", HINT_AMOUNT, 0},
                 {"rating", HINT_AMOUNT, HINT_OUTCOME},
                 {"price", HINT_NUMBER, HINT_ID},
                 {"price_bucket", HINT_ID, HINT_NUMBER},
                 {"category_count", HINT_NUMBER, HINT_ID},
                 {"num_persons_worked_for_employer", HINT_NUMBER, HINT_ID},
                 {"detailed_industry_recode", HINT_ID, HINT_NUMBER},
                 {"follow_user_num", HINT_NUMBER, HINT_USER},
                 {"I7", HINT_NUMBER, 0},
                 {"C26", HINT_ID, 0},
                 {"timestamp", HINT_TIME, HINT_NUMBER},
                 {"date", HINT_DAY, HINT_TIME},
                 {"duration_ms", HINT_NUMBER, HINT_TIME | HINT_AMOUNT},
                 {"search_id", HINT_ROW, HINT_USER},
                 {"", 0, ~0u},
                 {"___", 0, ~0u},
                 {"col12", 0, ~0u}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        unsigned hints = guess_hints(cases[i].name);
        if ((hints & cases[i].has) != cases[i].has || hints & cases[i].lacks)
            fail_msg("'%s' hints at %#x", cases[i].name, hints);
    }
}

/* A name longer than any buffer is cut, not overrun. */
static void test_hint_of_a_long_name(void **state)
{
    (void)state;
    char name[5000];
    for (size_t i = 0; i < sizeof name - 1; i++) name[i] = i % 7 ? 'a' : '_';
    name[sizeof name - 1] = '\0';
    assert_int_equal(guess_hints(name), 0);
    memset(name, 'A', sizeof name - 1);
    assert_int_equal(guess_hints(name), 0);
}

/* ---- tallies ---- */

/* Values are counted exactly up to the limit; what is beyond is counted together. */
static void test_tally(void **state)
{
    (void)state;
    struct value_tally t;
    size_t place;
    tally_init(&t, 100, 2);
    for (uint64_t i = 0; i < 1000; i++) {
        assert_int_equal(tally_add(&t, i % 150, (double)(i % 150), &place, NULL), ST_OK);
        assert_int_equal(place, i % 150 < 100 ? i % 150 : SIZE_MAX);
        if (place != SIZE_MAX) t.sums[2 * place + 1] += 1;
    }
    assert_int_equal(t.n, 100);
    uint64_t n = t.n_more;
    for (size_t i = 0; i < t.n; i++) {
        assert_int_equal(t.v[i].n, i < 100 ? 7 : 6);
        assert_true(t.v[i].number == (double)i);
        assert_true(t.sums[2 * i] == 0 && t.sums[2 * i + 1] == (double)t.v[i].n);
        n += t.v[i].n;
    }
    assert_int_equal(n, 1000);
    tally_close(&t);
    tally_init(&t, 0, 0);
    assert_int_equal(tally_add(&t, 7, 0, &place, NULL), ST_OK);
    assert_int_equal(place, SIZE_MAX);
    assert_int_equal(t.n_more, 1);
    tally_close(&t);
}

/* ---- layout ---- */

/* Each separator is found, with its header line and its names. */
static void test_separators(void **state)
{
    struct guess_sample *f = *state;
    static const char *const all[] = {",", "\t", "|", ";", "::", "\001", " "};
    for (size_t s = 0; s < sizeof all / sizeof *all; s++) {
        const char *d = all[s];
        guess_line(f, "user%sprice%sclick", d, d);
        for (int i = 0; i < 60; i++)
            guess_line(f, "u%d%s%d.5%s%d", i % 9, d, i % 7, d, guess_click(i));
        guess_good(f, "click");
        assert_string_equal(f->g->data.train.delimiter, d);
        assert_int_equal(f->g->data.train.format, s == 1 ? SOURCE_TSV : SOURCE_CSV);
        assert_true(f->g->data.train.header);
        assert_string_equal(guess_kinds_text(f), "user id, price number, click label");
    }
}

/* Separators inside quotes and the signs of lists in cells do not count. */
static void test_separator_beside_others(void **state)
{
    struct guess_sample *f = *state;
    guess_line(f, "id;tags;text;click");
    for (int i = 0; i < 60; i++)
        guess_line(f, "%d;a,b|c;\"x;y, \nz\";%d", i % 20, guess_click(i));
    guess_good(f, "click");
    assert_string_equal(f->g->data.train.delimiter, ";");
    assert_int_equal(f->g->rows_seen, 60);
    guess_line(f, "id\ttags\tclick");
    for (int i = 0; i < 60; i++) guess_line(f, "%d\ta,b,c\t%d", i % 20, guess_click(i));
    guess_good(f, "click");
    assert_string_equal(f->g->data.train.delimiter, "\t");
}

/* A first line is a header when it is no number over a column of numbers, also if
 * other names are numbers; not when it repeats below, or has the same name twice. */
static void test_header(void **state)
{
    struct guess_sample *f = *state;
    guess_line(f, "click,101,205");
    for (int i = 0; i < 60; i++) guess_line(f, "%d,%d,%d", guess_click(i), i % 9, i % 17);
    guess_good(f, "");
    assert_true(f->g->data.train.header);
    assert_string_equal(guess_kinds_text(f), "click label, 101 id, 205 id");

    for (int i = 0; i < 60; i++) guess_line(f, "%d,%d,%d", guess_click(i), i % 9, i % 17);
    guess_good(f, "col1");
    assert_false(f->g->data.train.header);
    assert_true(f->g->names_listed);
    assert_string_equal(guess_kinds_text(f), "col1 label, col2 id, col3 id");

    /* A word for missing in the first row of numbers is no name. */
    guess_line(f, "a,NULL,1");
    for (int i = 0; i < 60; i++)
        guess_line(f, "%c,%d,%d", "ab"[i % 2], i % 9, guess_click(i));
    guess_good(f, "col3");
    assert_false(f->g->data.train.header);

    for (int i = 0; i < 60; i++) guess_line(f, "%s,%c", i ? "x" : "who", "yn"[i % 2]);
    guess_good(f, "col2");
    assert_false(f->g->data.train.header);
}

/* A name that is empty or met twice becomes one of ours; the line is skipped. */
static void test_awkward_header(void **state)
{
    struct guess_sample *f = *state;
    guess_line(f, ",a,b,b,click");
    for (int i = 0; i < 80; i++)
        guess_line(f, "%d,%d,%d,%d,%d", i, i % 5, i % 7, i % 8, guess_click(i));
    assert_int_equal(guess_made(f, "click"), ST_OK);
    assert_string_equal(guess_kinds_text(f),
                        "col1 out, a id, b id, col4 id, click label");
    assert_true(f->g->data.train.header && f->g->names_listed);
    assert_int_equal(f->g->rows_seen, 80);
}

/* One sign per file: what proves it in one column goes for the others. */
static void test_decimal_sign(void **state)
{
    struct guess_sample *f = *state;
    guess_line(f, "user;views;weight;price;click");
    for (int i = 0; i < 200; i++) {
        char views[16], many[16];
        snprintf(many, sizeof many, "%d.%03d", 1 + i % 9, i * 37 % 1000);
        snprintf(views, sizeof views, "%d", i * 7 % 900);
        guess_line(f, "u%d;%s;%d,%03d;%d,%02d;%d", i % 20, i % 3 ? many : views, i % 17,
                   i * 13 % 1000, i % 50, i % 97, guess_click(i));
    }
    assert_int_equal(guess_made(f, "click"), ST_OK);
    assert_int_equal(f->g->data.values.decimal, DECIMAL_COMMA);
    assert_string_equal(
        guess_kinds_text(f),
        "user id, views number, weight number, price number, click label");
}

/* RecBole's types behind the names are left away. */
static void test_typed_header(void **state)
{
    struct guess_sample *f = *state;
    guess_line(f, "user_id:token\titem_id:token\trating:float");
    for (int i = 0; i < 80; i++) guess_line(f, "%d\t%d\t%d", i % 11, i % 13, 1 + i % 5);
    guess_good(f, "");
    assert_string_equal(guess_kinds_text(f), "user_id id, item_id id, rating label");
    assert_string_equal(f->g->data.train.columns.v[2], "rating");
    assert_int_equal(f->g->tasks[0].loss, LOSS_MSE);
}

/* --columns names a file without a header line; the count must fit. */
static void test_given_columns(void **state)
{
    struct guess_sample *f = *state;
    static const char *const names[] = {"uid", "price", "finish"};
    f->q.columns = (struct list_cfg){(const char **)names, 3, {0}};
    for (int i = 0; i < 60; i++)
        guess_line(f, "%d\t%d\t%d", i % 9, i % 17, guess_click(i));
    guess_good(f, "");
    assert_string_equal(guess_kinds_text(f), "uid id, price number, finish label");
    assert_false(f->g->data.train.header);
    f->q.columns.n = 2;
    for (int i = 0; i < 60; i++)
        guess_line(f, "%d\t%d\t%d", i % 9, i % 17, guess_click(i));
    assert_int_equal(guess_made(f, "price"), ST_USAGE);
    assert_non_null(strstr(f->err.text, "3 columns"));
}

/* Blanks behind commas are trimmed; another encoding than UTF-8 must be named. */
static void test_trim_and_encoding(void **state)
{
    struct guess_sample *f = *state;
    guess_line(f, "city, age, click");
    for (int i = 0; i < 60; i++)
        guess_line(f, "%s, %d, %d", i % 2 ? "K\xf6ln" : "M\xfcnchen", i % 50,
                   guess_click(i));
    f->q.encoding = ENCODING_CP1252;
    guess_good(f, "click");
    assert_true(f->g->data.train.trim);
    assert_int_equal(f->g->data.train.encoding, ENCODING_CP1252);
    assert_string_equal(guess_kinds_text(f), "city id, age number, click label");
}

/* The evaluation file may have a header line when the training file has none, and
 * the other way round: the names are listed once. */
static void test_eval_without_header(void **state)
{
    struct guess_sample *f = *state;
    f->q.eval = (struct list_cfg){&f->eval_file, 1, {0}};
    tmpdir_write(&f->dir, "eval.txt", "0,3,7\n1,4,8\n0,3,9\n");
    guess_line(f, "click,user,item");
    for (int i = 0; i < 60; i++) guess_line(f, "%d,%d,%d", guess_click(i), i % 9, i % 17);
    guess_good(f, "");
    assert_true(f->g->data.train.header);
    assert_false(f->g->data.eval.header);
    assert_int_equal(f->g->data.eval.columns.n, 3);
    tmpdir_write(&f->dir, "eval.txt", "click,user,thing\n1,4,8\n0,3,9\n");
    guess_line(f, "click,user,item");
    for (int i = 0; i < 60; i++) guess_line(f, "%d,%d,%d", guess_click(i), i % 9, i % 17);
    assert_int_equal(guess_made(f, ""), ST_DATA);
    assert_non_null(strstr(f->err.text, "no column 'item'"));
}

/* Slot text in both orders, with plain values in front. */
static void test_slot_text(void **state)
{
    struct guess_sample *f = *state;
    for (int i = 0; i < 90; i++)
        guess_line(f, "%d:1 %d:29 1%d543128959394097760:29 %d:64", guess_click(i),
                   1000 + i, i % 7, 2000 + i);
    guess_good(f, "1");
    assert_int_equal(f->g->data.train.format, SOURCE_SLOT);
    assert_int_equal(f->g->data.slot.order, SLOT_VALUE_FIRST);
    assert_string_equal(guess_kinds_text(f), "1 label, 29 list, 64 list");
    assert_true(guess_column_of(f, "29")->whole_keys);
    static const char *const names[] = {"id", "click"};
    f->q.columns = (struct list_cfg){(const char **)names, 2, {0}};
    for (int i = 0; i < 90; i++)
        guess_line(f, "%d,%d,cat:c%d,w:0.%d,w:1.5", i, guess_click(i), i % 7, i % 9);
    guess_good(f, "");
    assert_int_equal(f->g->data.slot.order, SLOT_NAME_FIRST);
    assert_string_equal(f->g->data.slot.separator, ",");
    assert_string_equal(guess_kinds_text(f), "id out, click label, cat list, w number");
    assert_false(guess_column_of(f, "cat")->whole_keys);
    assert_int_equal(guess_column_of(f, "w")->width, 2);
}

/* Files that are no rows: empty, binary, one value a line, ragged. */
static void test_no_rows(void **state)
{
    struct guess_sample *f = *state;
    f->text[0] = '\0';
    assert_int_equal(guess_made(f, "x"), ST_NOINPUT);
    for (int i = 0; i < 9; i++) guess_line(f, "word%d", i);
    assert_int_equal(guess_made(f, "x"), ST_DATA);
    for (int i = 0; i < 90; i++)
        guess_line(f, "%s", i % 3 ? "a,b" : i % 2 ? "a" : "a,b,c,d");
    assert_int_equal(guess_made(f, "x"), ST_DATA);
    guess_line(f, "a,b,click");
    assert_int_equal(guess_made(f, "click"), ST_DATA);
    f->file = "/nowhere/at/all";
    guess_line(f, "a,b,click");
    assert_int_equal(guess_made(f, "click"), ST_NOINPUT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        GUESS_TEST(test_hints_of_names),
        GUESS_TEST(test_hint_of_a_long_name),
        GUESS_TEST(test_tally),
        GUESS_TEST(test_separators),
        GUESS_TEST(test_separator_beside_others),
        GUESS_TEST(test_header),
        GUESS_TEST(test_awkward_header),
        GUESS_TEST(test_decimal_sign),
        GUESS_TEST(test_typed_header),
        GUESS_TEST(test_given_columns),
        GUESS_TEST(test_trim_and_encoding),
        GUESS_TEST(test_eval_without_header),
        GUESS_TEST(test_slot_text),
        GUESS_TEST(test_no_rows),
    };
    return cmocka_run_group_tests_name("guess", tests, NULL, NULL);
}
