/* What texts mean: docs/reference/values.md holds line by line, and what it leaves out. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/hash.h"
#include "data/feature/values/calendar.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

enum { CELL = 200, CELLS = 4 };

static const struct values_cfg normalized = {.reading = READ_NORMALIZED};
static const struct values_cfg version_2 = {.reading = READ_NORMALIZED, .hex_ids = true, .typed = true};

/* ---- results in writing ---- */

static const char *show_id(const struct values_cfg *cfg, struct text t)
{
    static char out[CELL];
    char buf[VALUES_ID];
    t = values_id_by(cfg, values_trim(t), buf);
    snprintf(out, sizeof out, "%.*s", (int)t.n, t.s);
    return out;
}

static const char *show_number(const struct values_cfg *cfg, struct text t)
{
    static char out[CELL];
    char buf[VALUES_ID];
    struct value v;
    enum values_result fit = values_number(cfg, t, &v);
    if (fit != VALUES_OK) return fit == VALUES_NONE ? "missing" : "refused";
    struct text id = value_id_text(&v, buf);
    snprintf(out, sizeof out, "%.*s", (int)id.n, id.s);
    return out;
}

static const char *show_time(const struct values_cfg *cfg, struct text t)
{
    static char out[CELL];
    double seconds;
    enum values_result fit = values_time(cfg, t, &seconds);
    if (fit != VALUES_OK) return fit == VALUES_NONE ? "missing" : "refused";
    int64_t s = (int64_t)floor(seconds), days = s / CALENDAR_DAY_S - (s % CALENDAR_DAY_S < 0);
    int date = (int)calendar_date(days), of_day = (int)(s - days * CALENDAR_DAY_S);
    snprintf(out, sizeof out, "%04d-%02d-%02d %02d:%02d:%02d", date / 10000, date / 100 % 100, date % 100,
             of_day / 3600, of_day / 60 % 60, of_day % 60);
    return out;
}

/* pair: of lists of pairs; NULL: others. */
static const char *show_pairs(const char *split, const char *pair, struct text t)
{
    static char out[CELL];
    char room[2 * CELL], buf[VALUES_ID];
    struct text item;
    size_t n = 0;
    assert_true(t.n * (pair ? strlen(pair) : 1) <= sizeof room);
    out[0] = '\0';
    struct values_items i = pair ? values_pairs(t, split, pair) : values_items(t, split);
    while (values_next(&i, room, &item)) {
        item = values_id(item, buf);
        n += (size_t)snprintf(out + n, sizeof out - n, "%s`%.*s`", n ? " " : "", (int)item.n, item.s);
    }
    return out;
}

static const char *show_items(const char *split, struct text t)
{
    return show_pairs(split, NULL, t);
}

/* ---- the page ---- */

/* Cells of a line of a table; single back quotes around a cell go. */
static size_t cells_of(const char *line, char cells[CELLS][CELL])
{
    size_t n = 0;
    for (const char *at = line + 1, *end; n < CELLS && (end = strchr(at, '|')); at = end + 1, n++) {
        while (*at == ' ' && at < end) at++;
        const char *stop = end;
        while (stop > at && stop[-1] == ' ') stop--;
        bool quoted = stop - at > 1 && *at == '`' && memchr(at + 1, '`', (size_t)(stop - at - 1)) == stop - 1;
        snprintf(cells[n], CELL, "%.*s", (int)(stop - at) - 2 * quoted, at + quoted);
    }
    return n;
}

typedef const char *show_fn(const struct values_cfg *cfg, struct text t);

static void check(const char *what, const char *text, const char *got, const char *want)
{
    if (strcmp(got, want)) fail_msg("%s of '%s' is %s, expected %s", what, text, got, want);
}

static void check_line(const char *table, char cells[CELLS][CELL], size_t n)
{
    struct text t = raw_text_of(cells[0]);
    if (strstr(table, "| items |")) {
        char one[CELL + 2]; /* one item has lost its quotes */
        bool bare = cells[1][0] && cells[1][0] != '`';
        snprintf(one, sizeof one, bare ? "`%s`" : "%s", cells[1]);
        check("items", cells[0], show_items(",", t), one);
    } else if (strstr(table, "| id |")) {
        check("id", cells[0], show_id(&version_2, t), cells[1]);
    } else {
        show_fn *show = strstr(table, "`decimal`") ? show_number : show_time;
        for (size_t i = 1; i < n; i++) {
            struct values_cfg cfg = {
                READ_NORMALIZED, (enum decimal_sign)(i - 1), (enum date_order)(i - 1), false, false, false};
            check(table, cells[0], show(&cfg, t), cells[i]);
        }
    }
}

/* Texts that mean missing stand in back quotes, several in a cell. */
static size_t check_missing(char *cell)
{
    size_t n = 0;
    for (char *word = strtok(cell, "` "); word; word = strtok(NULL, "` "), n++)
        if (!values_missing(raw_text_of(word))) fail_msg("'%s' is a value", word);
    return n;
}

static void test_page_holds(void **state)
{
    (void)state;
    FILE *f = fopen("docs/reference/values.md", "r");
    assert_non_null(f);
    char line[1000], table[1000] = "", cells[CELLS][CELL] = {0};
    size_t examples = 0, missing = 0;
    while (fgets(line, sizeof line, f)) {
        if (line[0] != '|') {
            table[0] = '\0';
        } else if (!table[0]) {
            strcpy(table, line);
        } else if (strncmp(line, "| ---", 5) != 0 && strstr(table, "| text |")) {
            size_t n = cells_of(line, cells);
            if (strstr(table, "| source |"))
                missing += check_missing(cells[0]);
            else
                check_line(table, cells, n);
            examples++;
        }
    }
    fclose(f);
    assert_true(examples > 30 && missing > 20);
}

/* ---- what the page leaves out ---- */

struct pair {
    const char *text, *want;
};

static void test_ids(void **state)
{
    static const struct pair cases[] = {
        {"1005", "1005"},
        {"1.005E+03", "1005"},
        {"TRUE", "1"},
        {"yes", "yes"},
        {"0.0", "0"},
        {"-0.0", "0"},
        {"-5.00", "-5"},
        {"5.", "5"},
        {"1e5", "100000"},
        {"100e-2", "1"},
        {"1.7e+18", "1700000000000000000"},
        {"1.2345678E7", "12345678"},
        {"2.5", "2.5"},
        {"1e-3", "1e-3"},
        {"007.0", "007.0"},
        {"00", "00"},
        {".0", ".0"},
        {"+5.0", "+5.0"},
        {"1.0.0", "1.0.0"},
        {"12e", "12e"},
        {"1e99", "1e99"},
        {"tRUE", "tRUE"},
        {"-", "-"},
        {"10.10", "10.10"},
        {" 17\t", "17"},
        {"\xc2\xa0"
         "17\xe3\x80\x80",
         "17"},
        {"9007199254740993.0", "9007199254740993"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *got = show_id(&normalized, raw_text_of(cases[i].text));
        check("id", cases[i].text, got, cases[i].want);
        char again[CELL];
        strcpy(again, got);
        check("id", again, show_id(&normalized, raw_text_of(again)), cases[i].want);
    }
}

static void test_truths(void **state)
{
    (void)state;
    static const char *const yes[] = {"true", "TRUE", "Yes", "t", "Y", "on", "1", "1.0", " True "};
    static const char *const no[] = {"false", "False", "NO", "f", "N", "off", "0", "0.0"};
    static const char *const neither[] = {"ja", "nein", "", "yess", "not", "tru"};
    for (size_t i = 0; i < sizeof yes / sizeof *yes; i++) assert_int_equal(values_truth(raw_text_of(yes[i])), 1);
    for (size_t i = 0; i < sizeof no / sizeof *no; i++) assert_int_equal(values_truth(raw_text_of(no[i])), 0);
    for (size_t i = 0; i < sizeof neither / sizeof *neither; i++)
        assert_int_equal(values_truth(raw_text_of(neither[i])), -1);
}

static void test_numbers(void **state)
{
    static const struct pair cases[] = {
        {" 5 ", "5"},
        {"1'780.55", "1780.55"},
        {"12,34,567", "1234567"},
        {"1.5e3", "1500"},
        {"True", "1"},
        {"NaN", "missing"},
        {"NA", "missing"},
        {"", "missing"},
        {"-1,234.5", "-1234.5"},
        {"\xe2\x88\x92"
         "5",
         "-5"},
        {"20240301120000000001", "20240301120000000001"},
        {"9007199254740993.0", "9007199254740993"},
        {"1,23,4", "refused"},
        {"1,2345.6", "refused"},
        {"1.2.3", "refused"},
        {"0x10", "refused"},
        {"1234,567.8", "refused"},
        {",5", "0.5"},
        {"1 234", "1234"},
        {"12 34", "refused"},
        {"$5", "refused"},
        {"--5", "refused"},
        {"-", "refused"},
        {"12,345,67", "refused"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        check("number", cases[i].text, show_number(&normalized, raw_text_of(cases[i].text)), cases[i].want);
    check("as written", "1,5", show_number(NULL, raw_text_of("1,5")), "refused");
    check("as written", "NaN", show_number(NULL, raw_text_of("NaN")), "refused");
}

static void test_times(void **state)
{
    static const struct pair cases[] = {
        {"2026-01-05 21:10:07", "2026-01-05 21:10:07"},
        {"2026-01-05T21:10:07.250Z", "2026-01-05 21:10:07"},
        {"2026-01-05T21:10:07+08:00", "2026-01-05 13:10:07"},
        {"2026/1/5 9:10", "2026-01-05 09:10:00"},
        {"20260105", "2026-01-05 00:00:00"},
        {"1767647407", "2026-01-05 21:10:07"},
        {"1767647407000", "2026-01-05 21:10:07"},
        {"5 Jan 2026", "2026-01-05 00:00:00"},
        {"Mon, 05 Jan 2026 21:10:07 GMT", "2026-01-05 21:10:07"},
        {"2026\xe5\xb9\xb4"
         "1\xe6\x9c\x88"
         "5\xe6\x97\xa5 21:10",
         "2026-01-05 21:10:00"},
        {"2026-01-05 21:10:07 +0000 UTC", "2026-01-05 21:10:07"},
        {"2026-01-05 21:10:07.123456789 +0100 CET m=+0.000012", "2026-01-05 20:10:07"},
        {"2026-01-05 18:10:07 -0300 -03", "2026-01-05 21:10:07"},
        {"2026-01-05T21:10:07+01:00[Europe/Paris]", "2026-01-05 20:10:07"},
        {"2026-01-05T21:10:07Z[UTC]", "2026-01-05 21:10:07"},
        {"Mon Jan 05 2026 21:10:07 GMT+0100 (Central European Standard Time)", "2026-01-05 20:10:07"},
        {"Jan 5, 2026, 9:10:07\u202fPM", "2026-01-05 21:10:07"},
        {"2026-01-05 21:10:07 CST", "refused"},
        {"2026-01-05 09:10:07 +0000 PM", "refused"},
        {"2026-01-05T21:10:07[Europe/Paris]", "refused"},
        {"0000-00-00 00:00:00", "missing"},
        {"2026-Jan-5", "2026-01-05 00:00:00"},
        {"2026-02-30", "refused"},
        {"20260105T211007Z", "2026-01-05 21:10:07"},
        {"20260105211007", "2026-01-05 21:10:07"},
        {"2026-01-05 21:10:07 +0100", "2026-01-05 20:10:07"},
        {"1767647407.25", "2026-01-05 21:10:07"},
        {"1767647407000000", "2026-01-05 21:10:07"},
        {"05/Jan/2026:21:10:07 +0000", "2026-01-05 21:10:07"},
        {"05-JAN-26", "2026-01-05 00:00:00"},
        {"January 5, 2026", "2026-01-05 00:00:00"},
        {"Mon Jan  5 21:10:07 2026", "2026-01-05 21:10:07"},
        {"2026-01-05 12:10 AM", "2026-01-05 00:10:00"},
        {"2026-01-05T21:10:07,5", "2026-01-05 21:10:07"},
        {"1969-12-31 23:59:59", "1969-12-31 23:59:59"},
        {"2026-01-05 25:00", "refused"},
        {"2026-13-01", "refused"},
        {"yesterday", "refused"},
        {"21:10", "refused"},
        {"2026-01-05 21:10 somewhere", "refused"},
        {"05/01/26", "refused"},
        {"None", "missing"},
        {"", "missing"},
        {"20260105.0", "2026-01-05 00:00:00"},
        {"5/5/2026", "2026-05-05 00:00:00"},
        {"46027.38", "refused"},
        {"14102100", "2014-10-21 00:00:00"},
        {"26010521", "2026-01-05 21:00:00"},
        {"14102124", "refused"},
        {"14130200", "refused"},
        {"20102113", "refused"}, /* 2020-10-21 13:00, or no day of 2010 */
        {"20101021", "2010-10-21 00:00:00"},
        {"2026", "refused"},
        {"0", "1970-01-01 00:00:00"},
        {"-86400", "1969-12-31 00:00:00"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        check("time", cases[i].text, show_time(&normalized, raw_text_of(cases[i].text)), cases[i].want);
}

static void test_items(void **state)
{
    static const struct {
        const char *split, *text, *want;
    } cases[] = {
        {"|", "a|b||NULL|c", "`a` `b` `c`"},
        {"|", "['a', \"it's\"]", "`a` `it's`"},
        {" ", "[1, 2,  3]", "`1` `2` `3`"},
        {" ", "a  b", "`a` `b`"},
        {"|", "[a|b]", "`a` `b`"},
        {",", "music, news, ", "`music` `news`"},
        {",", "{music,news}", "`music` `news`"},
        {",", "[New York]", "`New York`"},
        {",", "(500) Days, b", "`(500) Days` `b`"},
        {",", "('a',)", "`a`"},
        {",", "{'a', 'b'}", "`a` `b`"},
        {",", "[\"a\\\"b\", \"\"]", "`a\"b`"},
        {",", "[\"\\ud83d\\ude00\"]", "`\xf0\x9f\x98\x80`"},
        {",", "[", "`[`"},
        {",", "[\"open, b]", "`open, b`"},
        {",", "[None, nan, 1.0]", "`1`"},
        {",", "", ""},
        {",", "[1.5\n 2]", "`1.5` `2`"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        check("items", cases[i].text, show_items(cases[i].split, raw_text_of(cases[i].text)), cases[i].want);
}

/* A mapping is a list of pairs; other lists are as ever. */
static void test_pairs(void **state)
{
    static const struct {
        const char *pair, *text, *want;
    } cases[] = {
        {":", "{\"a\": 0.5, \"b:c\": 2}", "`a:0.5` `b:c:2`"},
        {"::", "{'a': '1', 7: 2.50,}", "`a::1` `7::2.50`"},
        {":", "{\"a\\\"b\":1,\"\\u97f3\":-1}", "`a\"b:1` `\xe9\x9f\xb3:-1`"},
        {":", "{\"a\", b, c : null}", "`a` `b` `c:null`"},
        {":", "{}", ""},
        {":", "{\"a\":", "`{\"a\":`"},
        {":", "{a: [1, 2]}", "`a:[1` `2]`"},
        {":", "a:1, b:2", "`a:1` `b:2`"},
        {":", "[[\"a\", 0.5], [\"b,c\", 2]]", "`a:0.5` `b,c:2`"},
        {":", "[('a', 0.5), (7, '2'), \"x\", y]", "`a:0.5` `7:2` `x` `y`"},
        {"::", "((a, 1),)", "`a::1`"},
        {":", "[[\"a\"], [], [\"b\", 1, 2]]", "`a:` `:` `b:1, 2`"},
        {":", "[[", "`[[`"},
        {":", "[\"a:1\", \"b\"]", "`a:1` `b`"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        check("pairs", cases[i].text, show_pairs(",", cases[i].pair, raw_text_of(cases[i].text)), cases[i].want);
}

/* Letters and their accents become one character, as Unicode's NFC has them; wide signs plain. */
static void test_composing(void **state)
{
    static const struct pair cases[] = {
        {"Ko\xcc\x88ln", "K\xc3\xb6ln"},
        {"e\xcc\xa3\xcc\x82", "\xe1\xbb\x87"},                    /* Vietnamese: two marks */
        {"\xe3\x81\x8b\xe3\x82\x99", "\xe3\x81\x8c"},             /* kana */
        {"\xe1\x84\x92\xe1\x85\xa1\xe1\x86\xab", "\xed\x95\x9c"}, /* hangul */
        {"\xef\xbc\x91\xef\xbc\xa1", "1A"},
        {"\xcc\x88x", "\xcc\x88x"},
        {"x\xff\xcc\x88", "x\xff\xcc\x88"},
        {"\xe5\x8c\x97\xe4\xba\xac", "\xe5\x8c\x97\xe4\xba\xac"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[CELL];
        strcpy(text, cases[i].text);
        text[values_compose(text, strlen(text))] = '\0';
        check("composed", cases[i].text, text, cases[i].want);
    }
}

/* Texts of signs that mean something, cut anywhere: nothing reads or writes beyond them, an id
 * is its own id, and items never take more room than the text. */
static void test_random_texts(void **state)
{
    static const char signs[] = "0123456789..,,--+eE::  TZ[](){}\"\"''\\\\un|/aNFt\xcc\x88\xe5\xb9\xb4";
    (void)state;
    uint64_t h = 11;
    for (size_t round = 0; round < 20000; round++) {
        size_t n = (h = hash_mix(h + round)) % 40;
        char *text = malloc(n + 1), *room = malloc(n + 1), id[VALUES_ID], again[VALUES_ID];
        for (size_t i = 0; i < n; i++) text[i] = signs[(h = hash_mix(h + i)) % (sizeof signs - 1)];
        text = realloc(text, n ? n : 1); /* so that a sanitizer sees the end */
        struct text t = {text, n}, item;
        struct values_cfg cfg = {
            READ_NORMALIZED, (enum decimal_sign)(round % 3), (enum date_order)(round % 3), false, false, false};
        struct value v;
        double seconds;
        struct text one = values_id(t, id);
        assert_true(raw_text_equal(values_id(one, again), one));
        if (values_number(&cfg, t, &v) == VALUES_OK) assert_true(value_id_text(&v, again).n < VALUES_ID);
        if (values_time(&cfg, t, &seconds) == VALUES_OK) assert_true(isfinite(seconds));
        (void)values_truth(t);
        struct values_items items = values_items(t, round % 2 ? "," : " ");
        while (values_next(&items, room, &item)) assert_true(items.used <= n && item.n <= n);
        if (round % 3 == 0 && n > 3) memcpy(text, round % 2 ? "[[" : "{'", 2), text[n - 1] = round % 2 ? ']' : '}';
        items = values_pairs(t, ",", ":");
        while (values_next(&items, room, &item)) assert_true(items.used <= n && item.n <= n);
        assert_true(values_compose(text, n) <= n);
        free(text);
        free(room);
    }
}

/* A source's list adds to the common texts, a feature's own stands instead. */
static void test_missing_lists(void **state)
{
    (void)state;
    const char *words[] = {"-1"};
    struct list_cfg list = {.v = words, .n = 1};
    struct text one = raw_text_of(" -1 "), none = raw_text_of("None"), text = raw_text_of(" x ");
    assert_false(values_present(&normalized, &list, false, &one));
    assert_false(values_present(&normalized, &list, false, &none));
    assert_true(values_present(&normalized, &list, true, &none));
    assert_true(values_present(&normalized, &list, false, &text));
    assert_int_equal(text.n, 1);
    one = raw_text_of(" -1 ");
    assert_true(values_present(NULL, &list, false, &one));
    assert_int_equal(one.n, 4);
}

static const struct {
    const char *marker, *text;
    bool is_missing_id, is_missing_number;
} marked[] = {
    {"-1", "-1.0", true, true},
    {"-1.0", "-1", true, true},
    {"-1", "-1e0", true, true},
    {"-1", "[-1]", true, true},
    {"NA", "[\"NA\"]", true, true},
    {"-1", "[-1, -1]", false, false},
    {"0", "00", false, true},
    {"00", "0", false, true},
    {"0", "-0.0", true, true},
    {"3.1", "3.10", false, true},
    {"0.5", "5e-1", false, true},
    {"1", "True", true, true},
    {"0", "[0,0]", false, false},
    {"9999", "+9999", false, true},
    {"-1", "-10", false, false},
    {"1970-01-01", "1969-12-31T23:00:00-01:00", true, true},
    {"9007199254740993", "9007199254740992", false, false},
};

/* A marker matches an id as an id, and a number as a number. The screen lets no such spelling through. */
static void test_markers_by_value(void **state)
{
    (void)state;
    struct values_cfg by_spelling = version_2;
    by_spelling.matches_spelling = true;
    for (size_t i = 0; i < sizeof marked / sizeof *marked; i++) {
        const char *marker = marked[i].marker;
        const struct list_cfg list = {.v = &marker, .n = 1};
        struct text t = raw_text_of(marked[i].text);
        struct values_screen screen;
        values_screen_init(&screen, &version_2, &list);
        if (values_screen_present(&screen, false, &t) == marked[i].is_missing_id ||
            values_screen_present(&screen, true, &t) == marked[i].is_missing_number)
            fail_msg("%s against the marker %s", marked[i].text, marker);
        assert_true(values_present_as(&by_spelling, &list, false, true, &t));
    }
}

static void expect_screened(const struct values_screen *screen, struct text t)
{
    struct text quick = t, slow = t;
    assert_int_equal(values_screen_present(screen, false, &quick),
                     values_present(screen->cfg, screen->missing, false, &slow));
    assert_true(quick.s == slow.s && quick.n == slow.n);
}

static void test_screen(void **state)
{
    (void)state;
    static const char *const parts[] = {"",   " ", "\t",   "\xc2\xa0", "\xe3\x80\x80", "-",    "1",   "?",        "x",
                                        "NA", "/", "null", "#N/A",     "1.#INF",       "<NA>", "\\N", "-nan(ind)"};
    const size_t n = sizeof parts / sizeof *parts;
    const char *words[] = {"-1", "?", ""};
    for (size_t k = 0; k < 4; k++) {
        const struct list_cfg list = {.v = words, .n = 2 + k / 2};
        struct values_screen screen;
        values_screen_init(&screen, k % 2 ? &normalized : NULL, &list);
        for (size_t i = 0; i < n * n * n; i++) {
            char text[CELL];
            snprintf(text, sizeof text, "%s%s%s", parts[i % n], parts[i / n % n], parts[i / n / n]);
            expect_screened(&screen, raw_text_of(text));
        }
    }
}

static void test_words(void **state)
{
    (void)state;
    for (size_t at = 0; at < 9; at++) {
        for (int c = 1; c < 0x80; c++) {
            char text[] = "123456789";
            text[at] = (char)c;
            assert_int_equal(values_is_word(raw_text_of(text)), at < 8 && c >= '@' && c != 'e' && c != 'E');
        }
    }
    assert_false(values_is_word(raw_text_of("False")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_page_holds),
                                       cmocka_unit_test(test_ids),
                                       cmocka_unit_test(test_truths),
                                       cmocka_unit_test(test_numbers),
                                       cmocka_unit_test(test_times),
                                       cmocka_unit_test(test_items),
                                       cmocka_unit_test(test_pairs),
                                       cmocka_unit_test(test_composing),
                                       cmocka_unit_test(test_random_texts),
                                       cmocka_unit_test(test_missing_lists),
                                       cmocka_unit_test(test_markers_by_value),
                                       cmocka_unit_test(test_screen),
                                       cmocka_unit_test(test_words)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
