#include "cli/init/columns/guess_currency.h"

#include <string.h>

#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

/* Any way of grouping digits will do, because the value is not needed. */
static bool looks_like_number(struct text t)
{
    size_t digits = 0;
    t = values_trim(t);
    for (size_t i = 0; i < t.n; i++) {
        if (t.s[i] >= '0' && t.s[i] <= '9')
            digits++;
        else if (!t.s[i] || !strchr(i ? ".,' " : ".+-", t.s[i]))
            return false;
    }
    return digits > 0;
}

bool guess_has_currency(struct text t)
{
    static const char *const signs[] = {
        "$",  "%",  "€",  "£",   "¥",   "￥",  "₹",   "₩",   "₽", "元",  "円", "US$",
        "R$", "C$", "A$", "HK$", "USD", "EUR", "GBP", "CNY", "RMB", "JPY", "INR"};
    if (t.n && t.s[0] == '-') t = (struct text){t.s + 1, t.n - 1};
    for (size_t i = 0; i < sizeof signs / sizeof *signs; i++) {
        const size_t n = strlen(signs[i]);
        if (t.n <= n) continue;
        if (!memcmp(t.s, signs[i], n) &&
            looks_like_number((struct text){t.s + n, t.n - n}))
            return true;
        if (!memcmp(t.s + t.n - n, signs[i], n) &&
            looks_like_number((struct text){t.s, t.n - n}))
            return true;
    }
    return false;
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
    /* If only a few values have a sign, the column is numeric, and their rows are reported as bad. */
    if (c->said || c->kind == GUESS_NUMBER || guess_few(p->signed_numbers, p->values) ||
        2 * (p->signed_numbers + p->numbers) <= p->values - p->tokens)
        return NULL;
    const char *example = find_example(p);
    return guess_print(
        g,
        "column '%s'%s is not read as numbers, because values%s have a currency or "
        "percent sign; remove the sign for numbers, or write {name: %s} for ids",
        c->name, c->join ? " of a side table" : "",
        example ? guess_print(g, " such as '%.40s'", example) : "", c->name);
}
