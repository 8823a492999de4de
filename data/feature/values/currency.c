#include "data/feature/values/currency.h"

#include <string.h>

#include "data/feature/values/values.h"

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static struct text from(struct text t, size_t at)
{
    return (struct text){t.s + at, t.n - at};
}

/* Whether the text looks like a number. Any way of grouping digits will do, because the value is not needed. */
static bool looks_like_number(struct text t)
{
    for (t = values_trim(t); t.n; t = values_trim(from(t, 1)))
        if (!is_digit(t.s[0]) && (!t.s[0] || !strchr(".,'", t.s[0]))) return false;
    return true;
}

/* Whether the text is a currency symbol after at most two capitals, as in $ and HK$. */
static bool is_currency_symbol(struct text t)
{
    for (int i = 0; i < 2 && t.n && t.s[0] >= 'A' && t.s[0] <= 'Z'; i++) t = from(t, 1);
    const unsigned char *u = (const unsigned char *)t.s;
    if (t.n == 1) return u[0] == '$';
    if (t.n == 2) return u[0] == 0xc2 && u[1] >= 0xa2 && u[1] <= 0xa5; /* from ¢ to ¥ */
    /* Unicode's block of currency symbols begins at U+20A0. */
    return t.n == 3 && u[0] == 0xe2 && u[1] == 0x82 && u[2] >= 0xa0;
}

static bool is_sign(struct text t)
{
    static const char *const words[] = {"%",   "％",  "￥",  "＄",  "฿",    "元",  "円",  "원",  "zł",  "Kč",  "kr",
                                        "kr.", "Ft",  "lei", "руб", "руб.", "грн", "Rp",  "Rs",  "Rs.", "USD", "EUR",
                                        "GBP", "CNY", "RMB", "JPY", "INR",  "CHF", "CAD", "AUD", "NZD", "HKD", "SGD",
                                        "TWD", "KRW", "BRL", "MXN", "RUB",  "UAH", "PLN", "CZK", "HUF", "SEK", "NOK",
                                        "DKK", "TRY", "ZAR", "IDR", "THB",  "VND", "AED", "SAR", "ILS"};
    if (!t.n) return false;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (words[i][0] == t.s[0] && strlen(words[i]) == t.n && !memcmp(t.s, words[i], t.n)) return true;
    return is_currency_symbol(t);
}

/* Returns the length of the plus or minus that begins the text, or 0. */
static size_t minus_length(struct text t)
{
    if (t.n >= 3 && !memcmp(t.s, "\xe2\x88\x92", 3)) return 3;
    return t.n && (t.s[0] == '-' || t.s[0] == '+');
}

struct text currency_digits_of(struct text t)
{
    while (t.n && !is_digit(t.s[0])) t = from(t, 1);
    while (t.n && !is_digit(t.s[t.n - 1])) t.n--;
    return t;
}

struct text currency_sign_of(struct text t)
{
    const struct text none = {t.s, 0}, digits = currency_digits_of(t);
    if (!digits.n) return none;
    t = from(t, minus_length(t));
    const size_t first = (size_t)(digits.s - t.s), end = first + digits.n;
    /* Capital letters right before a whole number are not taken for a currency code, because ids such as AUD001 and
     * SAR-7 have that form. */
    const char last = first ? t.s[first - 1 - (first > 1 && t.s[first - 1] == '-')] : ' ';
    if (last >= 'A' && last <= 'Z' && !memchr(t.s, '.', t.n) && !memchr(t.s, ',', t.n)) return none;
    /* Skips a minus or a point between the symbol and the digits, as in $-5 and $.50, but not the point of Rs.50. */
    struct text before = {t.s, first};
    while (before.n && before.s[before.n - 1] && strchr(".+-", before.s[before.n - 1]) && !is_sign(before)) before.n--;
    const struct text after = from(t, end + (end < t.n && t.s[end] == '.'));
    const struct text sign = values_trim(before.n ? before : after);
    return !(before.n && after.n) && is_sign(sign) && looks_like_number(digits) ? sign : none;
}

struct text currency_strip(struct text t, struct text sign, char *room)
{
    const size_t minus = minus_length(t);
    if (!sign.n || t.n - minus <= sign.n) return t;
    if (!memcmp(t.s + t.n - sign.n, sign.s, sign.n)) return values_trim((struct text){t.s, t.n - sign.n});
    if (memcmp(t.s + minus, sign.s, sign.n) != 0) return t;
    const struct text rest = values_trim(from(t, minus + sign.n));
    memcpy(mempcpy(room, t.s, minus), rest.s, rest.n);
    return (struct text){room, minus + rest.n};
}
