#include "data/feature/expr/expr_watch.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/text/raw_text.h"
#include "data/feature/expr/expr_code.h"
#include "data/feature/values/digit_times.h"
#include "data/feature/values/values.h"

enum { SHOWN = 200, SHORTEST_DATE = 8, MOST_SITES = 64 };

/* A place in an expression whose values are checked for being misread. Its texts are copies, because the expression
 * may be destroyed before the scratch. */
struct watched_site {
    const struct expr_site *site;
    struct digit_times times;
    uint32_t n_unequal;
    bool has_equal_numbers, has_equal_times;
    char operand[SHOWN], whole[SHOWN];
};

void expr_watch(struct expr_scratch *s, expr_warn_fn *warn, void *arg)
{
    if (!s) return;
    expr_text_watch(s)->warn = warn;
    expr_text_watch(s)->arg = arg;
}

static struct watched_site *add_site(struct expr_watch *w, const struct expr_site *site)
{
    if (w->n == MOST_SITES || !ARRAY_RESERVE(w->sites, w->capacity, w->n + 1)) return NULL;
    struct watched_site *x = &w->sites[w->n++];
    *x = (struct watched_site){.site = site};
    raw_text_print(site->operand, SHOWN, x->operand, sizeof x->operand);
    if (site->whole.s) raw_text_print(site->whole, SHOWN, x->whole, sizeof x->whole);
    return x;
}

/* Returns what has been noted of the values at one place in the expression, or NULL if they are not checked. */
static inline struct watched_site *find_site(struct expr_scratch *s, const struct expr *e, size_t site)
{
    struct expr_watch *w = expr_text_watch(s);
    if (!w->warn) return NULL;
    for (size_t i = 0; i < w->n; i++)
        if (w->sites[i].site == &e->sites[site]) return &w->sites[i];
    return add_site(w, &e->sites[site]);
}

/* ---- times ---- */

void expr_watch_read_time(struct expr_scratch *s, const struct expr *e, size_t site, const struct expr_cell *time,
                          double seconds)
{
    struct watched_site *x = find_site(s, e, site);
    if (!x) return;
    if (time->kind == VALUE_STRING)
        digit_times_add_text(&x->times, (struct text){time->u.s, time->n}, seconds);
    else
        digit_times_add(&x->times, expr_cell_number(time), seconds);
}

void expr_watch_time(struct expr_scratch *s, const struct expr *e, const struct value *result, double seconds)
{
    const struct expr_cell time = expr_cell_of(result);
    if (!isnan(seconds)) expr_watch_read_time(s, e, 0, &time, seconds);
}

void expr_watch_times(struct expr_scratch *s, const struct expr *e, const double *results, size_t n)
{
    struct watched_site *x = find_site(s, e, 0);
    double seconds;
    for (size_t i = 0; x && i < n && !digit_times_ignore(&x->times, results[i]); i++)
        if (!isnan(results[i]) && values_time_of_number(results[i], &seconds) == VALUES_OK)
            digit_times_add(&x->times, results[i], seconds);
}

bool expr_watch_knows_times(struct expr_scratch *s, const struct expr *e, size_t site)
{
    const struct watched_site *x = find_site(s, e, site);
    return !x || x->times.fits_no_form;
}

/* ---- equality ---- */

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Whether two texts differ only in digits, and are too short to have time zones. Such texts mean different values. */
static bool have_same_shape(struct text a, struct text b)
{
    if (a.n != b.n || a.n > strlen("2026-01-05 21:10:07")) return false;
    for (size_t i = 0; i < a.n; i++)
        if (a.s[i] != b.s[i] && !(is_digit(a.s[i]) && is_digit(b.s[i]))) return false;
    return true;
}

/* Parses a text as a number. Long ids and hexadecimal ones can round to the same float, so they give false. */
static bool read_number(const struct values_cfg *values, struct text t, struct expr_cell *out)
{
    struct value v;
    if (!t.n || t.s[0] > '9' || values_number(values, t, &v) != VALUES_OK) return false;
    *out = expr_cell_of(&v);
    return v.kind != VALUE_FLOAT || (fabs(v.f) < 0x1p53 && !values_is_hex_number(t));
}

static bool are_equal_numbers(const struct values_cfg *values, struct text a, struct text b)
{
    struct expr_cell x, y;
    return read_number(values, a, &x) && read_number(values, b, &y) && !expr_cell_compare(&x, &y);
}

static bool are_equal_times(const struct values_cfg *values, struct text a, struct text b)
{
    int order;
    return a.n >= SHORTEST_DATE && b.n >= SHORTEST_DATE && expr_order_texts(values, a, b, &order, NULL) == ST_OK &&
           !order;
}

/* Called when an expression has found the string `a` unequal to others[n]. It notes, for a warning, whether `a`
 * nevertheless spells the same number or time as one of them. After the first few thousand calls it checks only
 * every 31st, since such a mistake affects many rows. 31 is a prime, so that the checks do not always hit the same
 * position of a list. */
void expr_watch_unequal(struct expr_scratch *s, const struct expr *e, size_t site, struct text a,
                        const struct expr_cell *others, size_t n)
{
    enum { CHECK_FIRST = 4096, CHECK_EVERY = 31, MOST_OTHERS = 8 };
    struct watched_site *x = find_site(s, e, site);
    if (!x || (x->n_unequal++ >= CHECK_FIRST && x->n_unequal % CHECK_EVERY)) return;
    for (size_t i = 0; i < n && i < MOST_OTHERS; i++) {
        const struct text b = {others[i].u.s, others[i].n};
        if (have_same_shape(a, b)) continue;
        x->has_equal_numbers |= x->site->is_untyped && are_equal_numbers(e->values, a, b);
        x->has_equal_times |= are_equal_times(e->values, a, b);
    }
}

/* ---- warnings ---- */

static void describe(const struct watched_site *x, struct buffer *out)
{
    const char *rest = x->whole + strnlen(x->whole, strlen(x->operand));
    if (x->has_equal_numbers)
        buffer_printf(out,
                      "'%s' compares strings, and some rows spell one number in two ways, like 19.90 and 19.9; "
                      "write %s + 0%s to compare numbers, or concat(%s)%s if you mean strings",
                      x->whole, x->operand, rest, x->operand, rest);
    else if (x->has_equal_times)
        buffer_printf(out,
                      "'%s' compares strings, and some rows spell one time in two ways, like 2026/1/5 and 2026-01-05; "
                      "put both sides into seconds(), or compare date(%s) with a number such as 20260105",
                      x->whole, x->operand);
    else
        digit_times_describe(&x->times, x->operand, out);
}

void expr_watch_flush(struct expr_scratch *s)
{
    if (!s) return;
    struct expr_watch *w = expr_text_watch(s);
    for (size_t i = 0; i < w->n; i++) {
        struct buffer line = {0};
        describe(&w->sites[i], &line);
        if (line.n && !line.failed) w->warn(w->arg, line.text);
        buffer_close(&line);
    }
    w->n = 0;
}
