/* Corrects the features that init has guessed from a log, using the inputs that the PaddleRec configuration
 * declares. A custom reader may map the columns to other inputs, so an undeclared column is dropped only if the log
 * has every declared input. */
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/import/lost_parts.h"
#include "cli/init/import/paddlerec.h"

static bool is_input(const struct guess_column *c)
{
    return c->kind != GUESS_LABEL && c->kind != GUESS_OUT;
}

/* Whether --ids names the column. */
static bool is_asked_for(const struct guess_column *c)
{
    return c->said == SAID_TOKEN;
}

static void take_numbers(struct guess *g, struct guess_column *c, size_t width)
{
    const struct guess_profile *p = c->profile;
    const bool is_vector = guess_is_number(p) && p->fewest == p->most;
    if (!is_vector || p->most != width)
        import_lose(g, "the declared width of", c->name,
                    "the rows do not hold that many numbers, so the draft follows the rows");
    if (!is_vector || c->kind == GUESS_NUMBER) return;
    c->kind = GUESS_NUMBER;
    c->width = p->most;
    c->log = p->low >= 0; /* Values that looked like ids are raw counts, and need a logarithm. */
}

/* Gives the columns their declared kinds, and returns whether the log has all declared inputs. */
static bool take_kinds(struct guess *g, const struct guess *declared)
{
    bool has_all = true;
    for (size_t i = 0; i < declared->n_columns; i++) {
        const struct guess_column *d = &declared->columns[i];
        struct guess_column *c = guess_find(g, d->name);
        has_all &= c || !is_input(d);
        if (!c || !is_input(c) || is_asked_for(c)) continue;
        if (d->kind == GUESS_NUMBER) take_numbers(g, c, d->width);
        if (d->kind == GUESS_ID && c->kind == GUESS_NUMBER && c->width == 1) c->kind = GUESS_ID;
    }
    return has_all;
}

void paddlerec_take_declared(struct guess *g, const struct guess *declared)
{
    const bool has_all = take_kinds(g, declared);
    size_t n_declared = 0;
    for (const struct guess_column *c = g->columns; c < g->columns + g->n_columns; c++)
        n_declared += is_input(c) && guess_find(declared, c->name);
    for (struct guess_column *c = g->columns; c < g->columns + g->n_columns; c++) {
        if (!is_input(c) || is_asked_for(c) || c->join || guess_find(declared, c->name)) continue;
        if (has_all && n_declared) {
            guess_leave_out(c, "the imported model does not read it");
            import_lose(g, "slot", c->name, "the file does not declare it as an input; --ids keeps it");
        } else {
            import_lose(g, "the role of slot", c->name,
                        "PaddleRec's own reader would not read it, but the draft does; "
                        "check its entry under features");
        }
    }
}
