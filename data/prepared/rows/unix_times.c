#include "data/prepared/rows/unix_times.h"

#include <math.h>

#include "data/feature/expr/expr_block.h"
#include "data/feature/values/values.h"

/* A text of so many digits is a valid time, and means the same time as its number does. Shorter ones
 * may be dates, and a double does not hold all longer ones. */
enum { FEWEST_DIGITS = 10, MOST_DIGITS = 15 };

struct unix_times {
    const struct expr *expr;
    struct expr_block *block; /* NULL if the expression is a bare column */
    struct expr_numbers inputs;
    double results[];
};

enum status unix_times_create(const struct expr *e, size_t most_values, struct unix_times **out, struct error *err)
{
    *out = NULL;
    if (expr_n_columns(e) != 1 || (!expr_is_column(e) && expr_uses_texts(e))) return ST_OK;
    const size_t bytes = sizeof **out + most_values * sizeof(double);
    struct unix_times *u = *out = mem_alloc(bytes);
    if (!u) return mem_error(err, "times of rows", bytes);
    *u = (struct unix_times){.expr = e};
    for (size_t i = 0; i < EXPR_BLOCK_ROWS; i++) u->inputs.is_whole[i] = 1;
    return expr_is_column(e) ? ST_OK : expr_block_create(&u->block, err);
}

void unix_times_destroy(struct unix_times *u)
{
    if (u) expr_block_destroy(u->block);
    mem_free(u);
}

struct expr_scratch *unix_times_scratch(struct unix_times *u)
{
    return u ? expr_block_scratch(u->block) : NULL;
}

/* Parses all texts of a column as Unix times; false if one is not. Neighbouring times mostly begin with the same
 * digits, which are then parsed once. */
static bool parse_times(const struct column *c, double *out)
{
    enum { HEAD = 8 };
    static const double TENS[MOST_DIGITS - HEAD + 1] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7};
    const char *head = NULL;
    int64_t of_head = 0;
    out[0] = NAN;
    for (uint32_t code = 1; code < c->n_values; code++) {
        const struct text t = column_text(c, code);
        if (t.n < FEWEST_DIGITS || t.n > MOST_DIGITS) return false;
        if (!head || memcmp(head, t.s, HEAD) != 0) {
            head = t.s;
            if (*head == '0' || !values_digits((struct text){head, HEAD}, &of_head)) return false;
        }
        int64_t tail;
        if (!values_digits((struct text){t.s + HEAD, t.n - HEAD}, &tail)) return false;
        out[code] = (double)of_head * TENS[t.n - HEAD] + (double)tail;
    }
    return true;
}

const double *unix_times_evaluate(struct unix_times *u, const struct column *c)
{
    if (!parse_times(c, u->results)) return NULL;
    for (size_t first = 0; u->block && first < c->n_values; first += EXPR_BLOCK_ROWS) {
        const size_t left = c->n_values - first;
        const size_t n = left < EXPR_BLOCK_ROWS ? left : EXPR_BLOCK_ROWS;
        const double *results;
        struct error ignored; /* after an error, the caller evaluates the values that it needs one by one */
        memcpy(u->inputs.x, u->results + first, n * sizeof *results);
        if (expr_eval_block(u->expr, &u->inputs, n, u->block, &results, &ignored) != ST_OK) return NULL;
        memcpy(u->results + first, results, n * sizeof *results);
    }
    return u->results;
}
