/* Values: any text is read or refused within its buffers, and an id's text is its own id. */
#include <math.h>
#include <stdlib.h>

#include "common/base/text/raw_text.h"
#include "data/feature/values/currency.h"
#include "data/feature/values/datum.h"
#include "data/feature/values/spelling.h"
#include "tests/fuzz/fuzz.h"

enum { WIDTH = 4 };

static void read_value(const struct values_cfg *cfg, struct text t)
{
    char first[VALUES_ID], second[VALUES_ID];
    struct text id = values_id_by(cfg, t, first);
    FUZZ_CHECK(raw_text_equal(values_id_by(cfg, id, second), id));

    struct value v;
    double number, again;
    if (text_number(t, &v) && value_number(&v, &number) && t.n < VALUES_ID) {
        FUZZ_CHECK(values_number(cfg, values_typed_number(cfg, t, first), &v) == VALUES_OK);
        FUZZ_CHECK(value_number(&v, &again) && fabs(again - number) <= 1e-15 * fabs(number));
    }
    (void)values_duration(t, &number);

    const struct values_cfg other = {.reading = READ_NORMALIZED, .decimal = DECIMAL_POINT, .dates = DATES_DAY_FIRST};
    char time[SPELLING_TIME];
    if (values_number(&other, t, &v) == VALUES_OK && value_number(&v, &number) && memchr(t.s, '.', t.n)) {
        const struct text own = spelling_translate_number(&other, cfg, t, first);
        FUZZ_CHECK(values_number(cfg, own.s == t.s ? t : values_ungrouped(cfg, own, first), &v) == VALUES_OK);
        FUZZ_CHECK(value_number(&v, &again) && fabs(again - number) <= 1e-15 * fabs(number));
    }
    if (spelling_may_order_date(t)) (void)spelling_translate_time(&other, cfg, t, time);

    float x[WIDTH];
    struct values_vector vector = values_vector(cfg, t, WIDTH, x);
    for (size_t i = 0; vector.result == VALUES_OK && i < vector.n && i < WIDTH; i++) FUZZ_CHECK(!isinf(x[i]));
}

/* Removing an amount's sign keeps its digits. */
static void strip_sign(struct text t)
{
    char *room = malloc(t.n);
    const struct text sign = currency_sign_of(t), rest = currency_strip(t, sign, room);
    FUZZ_CHECK(rest.n <= t.n && raw_text_equal(currency_digits_of(rest), currency_digits_of(t)));
    free(room);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct text t = {(const char *)data, n};
    struct values_cfg cfg = {.reading = READ_NORMALIZED, .hex_ids = true, .typed = true};
    if (!n) return 0;
    strip_sign(t);
    read_value(&cfg, t);
    cfg.decimal = DECIMAL_COMMA;
    read_value(&cfg, t);

    struct arena arena = {0};
    const struct datum escaped = datum_of_bytes(&cfg, t, &arena);
    FUZZ_CHECK(!datum_is_binary((struct text){escaped.s, escaped.n}));
    arena_close(&arena);
    return 0;
}
