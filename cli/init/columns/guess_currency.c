#include "cli/init/columns/guess_currency.h"

#include <string.h>

#include "common/base/text/raw_text.h"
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
    t = values_trim(t);
    if (!t.n) return false;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (words[i][0] == t.s[0] && strlen(words[i]) == t.n && !memcmp(t.s, words[i], t.n)) return true;
    return is_currency_symbol(t);
}

bool guess_has_currency(struct text t)
{
    if (t.n && (t.s[0] == '-' || t.s[0] == '+')) t = from(t, 1);
    size_t first = 0, end = t.n;
    while (first < end && !is_digit(t.s[first])) first++;
    while (first < end && !is_digit(t.s[end - 1])) end--;
    if (first == end) return false;
    struct text before = {t.s, first};
    const struct text after = from(t, end + (end < t.n && t.s[end] == '.'));
    /* Capital letters right before a whole number are not taken for a currency code, because ids such as AUD001 and
     * SAR-7 have that form. */
    const char last = first ? t.s[first - 1 - (first > 1 && t.s[first - 1] == '-')] : ' ';
    if (last >= 'A' && last <= 'Z' && !memchr(t.s, '.', t.n) && !memchr(t.s, ',', t.n)) return false;
    /* Skips a sign or a point between the symbol and the digits, as in $-5 and $.50. */
    while (before.n && before.s[before.n - 1] && strchr(".+-", before.s[before.n - 1])) before.n--;
    return (before.n ? !after.n && is_sign(before) : is_sign(after)) &&
           looks_like_number((struct text){t.s + first, end - first});
}

static const char *find_example(const struct guess_profile *p)
{
    for (const struct profile_word *w = p->words; w < p->words + PROFILE_WORDS; w++)
        if (w->text && guess_has_currency(raw_text_of(w->text))) return w->text;
    return NULL;
}

const char *guess_currency_warning(struct guess *g, const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    /* No warning is needed if only a few values have a currency sign. The column is then read as numbers, and the
     * rows with a sign are reported as bad rows. */
    if (c->said || c->kind == GUESS_NUMBER || guess_few(p->signed_numbers, p->values) ||
        2 * (p->signed_numbers + p->numbers) <= p->values - p->tokens)
        return NULL;
    const char *example = find_example(p);
    return guess_print(g,
                       "column '%s'%s is not read as numbers, because values%s have a currency or "
                       "percent sign; remove the sign for numbers, or write {name: %s} for ids",
                       c->name, c->join ? " of a side table" : "",
                       example ? guess_print(g, " such as '%.40s'", example) : "", c->name);
}
