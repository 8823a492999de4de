#include "cli/init/columns/guess_commas.h"

#include <string.h>

#include "cli/init/guess_impl.h"
#include "common/base/log.h"
#include "common/base/text/shell_quote.h"

static unsigned __int128 bit_of(const char *digits)
{
    const int first = digits[0] - '0';
    return (unsigned __int128)1 << (digits[1] == ',' ? first : 10 * first + digits[1] - '0');
}

static int count_bits(unsigned __int128 x)
{
    return __builtin_popcountll((uint64_t)x) + __builtin_popcountll((uint64_t)(x >> 64));
}

static bool is_triples(struct text cell)
{
    for (size_t i = 0; i < cell.n; i++)
        if ((cell.s[i] == ',') != (i % 4 == 3)) return false;
    return cell.n % 4 == 3;
}

void commas_add(struct comma_profile *p, struct text cell, bool may_be_number)
{
    for (size_t i = 0; i < cell.n; i++)
        if (cell.s[i] != ',' && (cell.s[i] < '0' || cell.s[i] > '9')) return;
    const char *comma = memrchr(cell.s, ',', cell.n);
    if (!comma || cell.s[0] == ',' || cell.s[cell.n - 1] == ',') return;
    const size_t width = (size_t)(cell.s + cell.n - comma - 1);
    p->cells++;
    p->no_numbers += !may_be_number || (cell.s[0] == '0' && cell.s[1] != ',');
    p->widths[width < 4 ? width - 1 : 3]++;
    p->triples += is_triples(cell);
    p->heads |= bit_of(cell.s);
    p->point_zero += width == 1 && comma[1] == '0';
    if (width == 1) return;
    p->zero_led += comma[1] == '0';
    p->zero_ended += comma[width] == '0';
    p->tails |= bit_of(comma + 1);
}

/* Whether cells such as 101,205,330 are lists of ids, and not numbers with separators of thousands. Numbers would
 * usually include some whose first part is shorter, as in 1,205,330. Failing that, about a tenth of them would have
 * a last part that begins with 0, which ids do not. */
static bool has_ids_of_three_digits(const struct guess_column *c, unsigned hints)
{
    enum { MANY = 100 };
    const struct comma_profile *p = &c->profile->commas;
    const struct list_profile *l = &c->profile->lists[LIST_COMMA];
    if (!p->triples || !guess_few(p->cells - p->triples, p->cells)) return false;
    if (hints & HINT_SEVERAL && !(hints & HINT_NUMBER)) return true;
    if (hints & (HINT_NUMBER | HINT_AMOUNT | HINT_USER | HINT_ITEM | HINT_ROW)) return false;
    if (p->zero_led && !p->no_numbers) return false; /* valid numbers such as 101,005: no id begins with 0 */
    return l->most >= 3 && ((l->fewest < l->most && p->cells > SHOWN_TEXTS) || (p->cells >= MANY && !p->zero_led));
}

enum comma_meaning commas_meaning(const struct guess_column *c)
{
    const struct guess_profile *all = c->profile;
    const struct comma_profile *p = &all->commas;
    const unsigned hints = guess_hints(c->name);
    if (!p->cells || 2 * (p->cells + all->numbers) < all->tally.n) return COMMAS_NONE;
    if (c->stripped) return COMMAS_NUMBER;
    if (has_ids_of_three_digits(c, hints)) return COMMAS_LIST;
    const bool has_zero_led = !guess_few(p->zero_led, p->cells);
    /* Last parts of three digits, some with a leading 0, mean separators of thousands. The other parts may be
     * shorter, as in India's 1,23,045. */
    if (has_zero_led && p->widths[2] == p->cells) return COMMAS_NUMBER;
    if (guess_few(all->lists[LIST_COMMA].rows, all->present)) return COMMAS_NONE;
    if (!guess_few(p->no_numbers, p->cells) && (!has_zero_led || 20 * p->no_numbers > p->cells)) return COMMAS_LIST;
    if (has_zero_led || all->usual_low < 0) return COMMAS_NUMBER;
    /* The cells are lists of ids if their first and last parts take many different values, but no last part begins
     * with 0. If they were decimal numbers, about a tenth of them would have such a 0, as in 12,05. */
    if (count_bits(p->tails) >= 50 && count_bits(p->heads) >= 30) return COMMAS_LIST;
    if (hints & (HINT_NUMBER | HINT_AMOUNT | HINT_USER | HINT_ITEM)) return COMMAS_NUMBER;
    /* A mix of cells such as 12,60 and 12,6 means lists. A program that writes decimals would keep the trailing zero
     * in all of them, or in none. */
    if (!guess_few(p->zero_ended, p->cells) && !guess_few(p->widths[0], p->cells)) return COMMAS_LIST;
    /* A column that is named like an id holds lists, unless all its cells are such as 7,0, as a data frame writes
     * the id 7, or all end in three digits, as with a separator of thousands. */
    if (hints & HINT_KEY && p->point_zero < p->cells && p->widths[2] < p->cells) return COMMAS_LIST;
    return count_bits(p->heads) > 2 ? COMMAS_UNCLEAR : COMMAS_NUMBER;
}

/* Whether some task's label is the column's whole value, or a comparison of that value such as `genre == 3`. The
 * option --each-class writes such labels. */
static bool is_whole_label(const struct guess *g, const struct guess_column *c)
{
    const size_t n = strlen(c->name);
    for (size_t k = 0; k < g->n_tasks; k++) {
        const char *label = g->tasks[k].label; /* a retrieval task has none */
        if (label && strcspn(label, " =!<>") == n && !strncmp(label, c->name, n)) return true;
    }
    return false;
}

void commas_warn_of_labels(struct guess *g)
{
    if (g->data.train.format < SOURCE_LIBSVM) return;
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct guess_column *c = &g->columns[i];
        if (!c->profile || !c->profile->commas.cells || !is_whole_label(g, c)) continue;
        log_line(LOG_WARN, "init",
                 "label '%s' has commas, and the draft reads labels such as 1,3 as one value; "
                 "if these are several labels, name each, as in --label %s",
                 c->name, shell_wordf("has_item(%s, \",\", 3)", guess_quoted(g, c->name)).text);
    }
}
