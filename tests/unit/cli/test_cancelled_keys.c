#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/config/cancelled_keys.h"
#include "common/base/containers/buffer.h"

static void note(void *text, const char *key, const char *mapping)
{
    buffer_printf(text, "%s by %s;", key, mapping);
}

static void test_only_a_given_key_that_a_later_mapping_lacks_is_cancelled(void **state)
{
    static const struct {
        const char *sets[3], *found;
    } rows[] = {
        {{"a.b=1", "a={c: 2}"}, "a.b by a;"},
        {{"a.b=1", "a={}"}, "a.b by a;"},
        {{"a.b=1", "a={c: 2}", "a={c: 3}"}, "a.b by a;"},
        {{"a.b.c=1", "a={b: {d: 2}}"}, "a.b.c by a;"},
        {{"a={b: 1, c: 1}", "a={c: 2}"}, "a.b by a;"},
        {{"a={b: {c: 1}}", "a.b={d: 2}"}, "a.b.c by a.b;"},
        {{"a.b=1", "a={b: 2}"}, ""},
        {{"a.b=1", "a={b: null}"}, ""},
        {{"a.b=1", "a=null"}, ""},
        {{"a.b=1", "a=word"}, ""},
        {{"a.b=null", "a={c: 2}"}, ""},
        {{"a=word", "a={c: 2}"}, ""},
        {{"a={c: 2}", "a.b=1"}, ""},
        {{"a.b=1", "a={c: 2}", "a.b=3"}, ""},
        {{"ab.c=1", "a={d: 2}"}, ""},
        {{"a.dotted.name=1", "a={dotted.name: 2}"}, ""},
        {{"a.b=1", "a={c"}, ""},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct buffer found = {0};
        cancelled_keys_find(rows[i].sets, rows[i].sets[2] ? 3 : 2, note, &found);
        assert_string_equal(found.n ? found.text : "", rows[i].found);
        buffer_close(&found);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_given_key_that_a_later_mapping_lacks_is_cancelled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
