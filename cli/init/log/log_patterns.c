#include "cli/init/log/log_patterns.h"

#include <string.h>

#include "cli/init/guess_impl.h"
#include "common/math/fmath.h"

static double share_of(size_t part, size_t whole)
{
    return whole ? (double)part / (double)whole : 0;
}

/* ---- frequencies ---- */

double pattern_variety(const struct event_column *c)
{
    double entropy = 0;
    for (size_t k = 0; k < c->keys.n; k++) {
        double p = share_of(c->values[k].rows, c->present);
        entropy -= p * fmath_log(p);
    }
    return fmath_exp(entropy);
}

static double chance_to_differ(const struct event_column *c)
{
    double same = 0;
    for (size_t k = 0; k < c->keys.n; k++) {
        double p = share_of(c->values[k].rows, c->present);
        same += p * p;
    }
    return 1 - same;
}

double pattern_dependence(struct event_table *t, const struct event_column *owner, const struct event_column *c)
{
    enum { LEAST_EXPECTED = 7 }; /* if 7 unequal pairs are expected, chance gives none only once in 1,000 times */
    if (!owner) return 0;
    const struct event_groups *groups = event_table_group(t, owner);
    double compared = 0, differing = 0;
    memset(t->marks, 0, c->keys.n * sizeof *t->marks);
    for (size_t k = 0; k < groups->n; k++) {
        const uint32_t *first = groups->rows + groups->start[k], *end = groups->rows + groups->start[k + 1];
        double n = 0, equal_pairs = 0;
        for (const uint32_t *row = first; row < end; row++) {
            if (c->codes[*row] == NO_VALUE) continue;
            equal_pairs += t->marks[c->codes[*row]]++;
            n++;
        }
        for (const uint32_t *row = first; row < end; row++)
            if (c->codes[*row] != NO_VALUE) t->marks[c->codes[*row]] = 0;
        if (n < 2) continue;
        /* The pairs within a group of n rows are not independent, so together they are weighted as n - 1
         * comparisons. */
        compared += n - 1;
        differing += n - 1 - 2 * equal_pairs / n;
    }
    double expected = compared * chance_to_differ(c);
    return expected < LEAST_EXPECTED ? 0 : 1 - differing / expected;
}

bool pattern_decides_gaps(struct event_table *t, const struct event_column *owner, const struct event_column *c)
{
    struct event_value values[] = {{.rows = t->n_rows - c->present}, {.rows = c->present}};
    struct event_column filled = {.codes = t->marks + 2, .values = values, .keys.n = 2, .present = t->n_rows};
    for (size_t i = 0; i < t->n_rows; i++) filled.codes[i] = c->codes[i] != NO_VALUE;
    return 10 * c->present > 9 * t->n_rows || pattern_dependence(t, owner, &filled) > 0.9;
}

bool pattern_is_amount(const struct event_column *c)
{
    double n = 0, x = 0, y = 0, xx = 0, yy = 0, xy = 0;
    for (const struct event_value *v = c->values; v < c->values + c->keys.n; v++) {
        double distance = fabs(v->number - c->column->profile->usual_mean);
        double rows = fmath_log((double)v->rows);
        if (isnan(distance)) continue;
        n++, x += distance, y += rows;
        xx += distance * distance, yy += rows * rows, xy += distance * rows;
    }
    double spread = (n * xx - x * x) * (n * yy - y * y);
    /* The correlation has a standard error of 1 / sqrt(n). */
    return spread > 0 && (x * y - n * xy) / sqrt(spread) > fmax(0.25, 3 / sqrt(n));
}

size_t pattern_commonest(const struct event_column *c)
{
    size_t most = 0;
    for (size_t k = 0; k < c->keys.n; k++)
        if (c->values[k].rows > most) most = c->values[k].rows;
    return most;
}

/* ---- positions ---- */

/* Statistics of a column's numbers in one group of rows, such as a user's. */
struct run {
    size_t steps, numbers, rises, falls;
    double low, high;
};

/* Whether the value `code` occurs for the first time in group k of the rows, such as one user's. marks[code]
 * remembers the last group that had it. */
static bool is_new(uint32_t *marks, uint32_t code, size_t k)
{
    if (code == NO_VALUE || marks[code] == k + 1) return false;
    marks[code] = (uint32_t)k + 1;
    return true;
}

static struct run run_of(struct event_table *t, size_t k, const struct event_column *session,
                         const struct event_column *c)
{
    struct run run = {.low = (double)INFINITY, .high = -(double)INFINITY};
    double before = (double)NAN;
    for (size_t i = t->groups.start[k]; i < t->groups.start[k + 1]; i++) {
        uint32_t row = t->groups.rows[i];
        double x = event_number(c, row);
        run.steps += !session || is_new(t->marks + t->n_rows, session->codes[row], k);
        run.numbers += is_new(t->marks, c->codes[row], k);
        run.rises += x > before;
        run.falls += x < before;
        run.low = fmin(run.low, x);
        run.high = fmax(run.high, x);
        before = x;
    }
    return run;
}

struct numbering pattern_numbering(struct event_table *t, const struct event_column *owner,
                                   const struct event_column *session, const struct event_column *c)
{
    const struct event_groups *groups = event_table_group(t, owner);
    struct run all = {0};
    size_t rows = 0, consecutive = 0;
    memset(t->marks, 0, 2 * t->n_rows * sizeof *t->marks);
    for (size_t k = 0; k < groups->n; k++) {
        struct run run = run_of(t, k, session, c);
        if (run.steps < 2) continue;
        rows += owner->values[k].rows;
        if (run.numbers == run.steps && run.high - run.low + 1 == (double)run.steps)
            consecutive += owner->values[k].rows;
        all.steps += run.steps;
        all.numbers += run.numbers;
        all.rises += run.rises;
        all.falls += run.falls;
    }
    /* Consecutive numbers count only if the groups with several rows or sessions hold at least a quarter of all
     * rows. A few groups of two rows may have neighbouring numbers by chance. */
    if (4 * rows < owner->present) consecutive = 0;
    return (struct numbering){fmin(1, share_of(all.numbers, all.steps)), share_of(consecutive, rows),
                              share_of(all.rises, all.rises + all.falls)};
}

/* ---- the order of the files ---- */

bool pattern_is_contiguous(const struct event_table *t, const struct event_column *c)
{
    size_t runs = 0;
    for (size_t i = 0; i < t->n_rows; i++) runs += c->codes[i] != NO_VALUE && (!i || c->codes[i] != c->codes[i - 1]);
    return 10 * (runs - c->keys.n) < c->present - c->keys.n;
}

double pattern_falls(const struct event_table *t, const struct event_column *c)
{
    size_t falls = 0;
    for (size_t i = 1; i < t->n_rows; i++) falls += event_number(c, i) < event_number(c, i - 1);
    return share_of(falls, t->n_rows);
}

/* ---- times ---- */

bool pattern_is_brief(struct event_table *t, const struct event_column *c, const struct event_column *time)
{
    const double longest = 6 * 3600;
    const struct event_groups *groups = event_table_group(t, c);
    size_t late = 0;
    for (size_t k = 0; k < groups->n; k++) {
        double first = event_number(time, groups->rows[groups->start[k]]);
        for (size_t i = groups->start[k]; i < groups->start[k + 1]; i++)
            late += event_number(time, groups->rows[i]) - first > longest;
    }
    return 10 * late < c->present - c->keys.n;
}

/* The index in groups->rows of the first row of group k that is later than x. */
static size_t first_after(const struct event_groups *groups, size_t k, const struct event_column *time, double x)
{
    size_t low = groups->start[k], high = groups->start[k + 1];
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (event_number(time, groups->rows[middle]) > x)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

static double rows_around(const struct event_groups *groups, size_t k, const struct event_column *time, double x,
                          double reach)
{
    return (double)(first_after(groups, k, time, x + reach) - first_after(groups, k, time, x - reach));
}

/* Returns the time in seconds within which two rows count as the same visit: ten minutes, or 1/200 of the log's span
 * if that is less, but at least half the smallest step of the log's clock. */
static double reach_of_visit(const struct event_table *t, const struct event_column *time, double span)
{
    double finest = span;
    for (size_t i = 1; i < t->n_rows; i++) {
        double gap = event_number(time, t->order[i]) - event_number(time, t->order[i - 1]);
        if (gap > 0) finest = fmin(finest, gap);
    }
    return fmax(fmin(600, span / 200), finest / 2);
}

double pattern_burstiness(struct event_table *t, const struct event_column *c, const struct event_column *time)
{
    enum { PROBES = 20000, REACHES_AWAY = 6 };
    const struct event_groups *groups = event_table_group(t, c);
    double first = (double)INFINITY, last = event_number(time, t->order[t->n_rows - 1]);
    for (size_t k = 0; k < time->keys.n; k++) first = fmin(first, time->values[k].number);
    double reach = reach_of_visit(t, time, last - first), sum = 0;
    size_t probes = 0;
    for (size_t row = 0; row < t->n_rows; row += 1 + t->n_rows / PROBES) {
        double x = event_number(time, row), away = REACHES_AWAY * reach;
        if (isnan(x) || c->codes[row] == NO_VALUE) continue;
        double near = rows_around(groups, c->codes[row], time, x, reach) - 1;
        double far = rows_around(groups, c->codes[row], time, x - first > last - x ? x - away : x + away, reach);
        if (near + far > 0) sum += (near - far) / (near + far);
        probes++;
    }
    return probes ? sum / (double)probes : 0;
}
