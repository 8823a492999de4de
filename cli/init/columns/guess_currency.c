#include "cli/init/columns/guess_currency.h"

#include <string.h>

#include "common/base/text/raw_text.h"
#include "data/feature/values/currency.h"

void guess_currency_add(struct guess *g, struct guess_profile *p, struct text t)
{
    const struct text sign = currency_sign_of(t);
    if (!sign.n) return;
    if (!p->signed_numbers++) p->currency = guess_keep(g, sign);
    p->other_signs += !raw_text_equal(sign, raw_text_of(p->currency));
}

static bool is_mostly_signed(const struct guess_profile *p)
{
    return !guess_few(p->signed_numbers, p->values) && 2 * (p->signed_numbers + p->numbers) > p->values - p->tokens;
}

/* Whether the column's amounts all have the same currency sign. A zero needs none. */
static bool has_one_currency(const struct guess_profile *p)
{
    if (!p->signed_numbers || p->most > 1 || !strcmp(p->currency, "%") || !strcmp(p->currency, "％")) return false;
    uint64_t zeros = 0;
    for (size_t i = 0; i < p->tally.n; i++) zeros += p->tally.v[i].number == 0 ? p->tally.v[i].n : 0;
    return is_mostly_signed(p) && guess_few(p->other_signs + p->numbers - zeros, p->signed_numbers);
}

bool guess_currency_strip(struct guess *g)
{
    bool has_new = false;
    for (struct guess_column *c = g->columns; c < g->columns + g->n_columns; c++) {
        if (c->stripped || c->said || !has_one_currency(c->profile)) continue;
        c->stripped =
            guess_print(g, "strip_currency(%s, %s)", guess_quoted(g, c->name), guess_constant(g, c->profile->currency));
        has_new = true;
    }
    return has_new;
}

bool guess_currency_needs_sign(const struct guess *g, const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    return c->stripped && g->data.values.decimal == DECIMAL_OPEN && p->commas.cells && p->unreadable;
}

static const char *find_example(const struct guess_profile *p)
{
    for (const struct profile_word *w = p->words; w < p->words + PROFILE_WORDS; w++)
        if (w->text && currency_sign_of(raw_text_of(w->text)).n) return w->text;
    return NULL;
}

const char *guess_currency_warning(struct guess *g, const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    /* No warning is needed if only a few values have a currency sign. The column is then read as numbers, and the
     * rows with a sign are reported as bad rows. */
    if (c->said || c->kind == GUESS_NUMBER || !is_mostly_signed(p)) return NULL;
    const char *example = find_example(p);
    return guess_print(g,
                       "column '%s'%s is not read as numbers, because values%s have a currency or "
                       "percent sign; remove the sign for numbers, or write {name: %s} for ids",
                       c->name, c->join ? " of a side table" : "",
                       example ? guess_print(g, " such as '%.40s'", example) : "", c->name);
}
