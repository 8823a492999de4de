#include "cli/config/plain_columns.h"

#include <math.h>

#include "cli/init/columns/guess_currency.h"
#include "cli/init/columns/wrapped_columns.h"
#include "cli/init/write/guess_features.h"

/* ---- features ---- */

static struct plain_reading as_id(const char *reason)
{
    return (struct plain_reading){PLAIN_ID, "{}", reason, NULL};
}

static struct plain_reading as_number(struct guess *g, const char *reason)
{
    return (struct plain_reading){PLAIN_NUMBER, guess_print(g, "{bucketize: %d}", PLAIN_BUCKETS), reason, NULL};
}

static const char *split_key(struct guess *g, const char *separator)
{
    return guess_print(g, "split: %s", guess_split_text(g, separator));
}

static struct plain_reading read_list(struct guess *g, const struct guess_column *c, const char *separator)
{
    const bool has_weights = c->weighted || c->said == SAID_BAG;
    if (c->has_fractions && !has_weights)
        return (struct plain_reading){
            PLAIN_LIST, guess_print(g, "{%s, bucketize: %d, pool: mean}", split_key(g, separator), PLAIN_BUCKETS),
            "its cells hold several numbers with fractions", NULL};
    const char *keys =
        guess_print(g, "{%s%s, pool: %s}", split_key(g, separator), has_weights ? ", weight_split: \":\"" : "",
                    has_weights && !c->counted ? "sum" : "mean");
    struct plain_reading r = {PLAIN_LIST, keys, "its cells hold several ids", NULL};
    if (wrapped_columns_has_numbers(c))
        r.warning = guess_print(g,
                                "column '%s' holds numbers in lists, but a pattern reads them as ids; "
                                "add {name: %s, split: \",\", bucketize: %d} to the features",
                                c->name, c->name, PLAIN_BUCKETS);
    return r;
}

static struct plain_reading read_number(struct guess *g, const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    if (c->width > 1)
        return (struct plain_reading){PLAIN_VECTOR, guess_print(g, "{kind: dense, width: %zu}", c->width),
                                      guess_print(g, "its cells hold %zu numbers each", c->width), NULL};
    if (p->whole == p->numbers && p->tally.n <= PLAIN_BUCKETS)
        return as_id("it has so few whole numbers that each can have an embedding");
    /* As a numeric feature, the column would make training skip the rows in which it has words. */
    if (10 * p->unreadable > p->values) {
        struct plain_reading r = as_id("it has many words among its numbers");
        r.warning =
            guess_print(g,
                        "column '%s' is read as ids, because it has many words among its numbers; "
                        "if they stand for missing values, list them in data.missing; for ids, write {name: %s}",
                        c->name, c->name);
        return r;
    }
    struct plain_reading r =
        as_number(g, guess_print(g, "the sampled values are numbers from %g to %g", p->low, p->high));
    if (!guess_few(p->unreadable, p->values))
        r.warning =
            guess_print(g,
                        "column '%s' is read as numbers, so the rows with words in it are bad rows; "
                        "if the words stand for missing values, list them in data.missing; for ids, write {name: %s}",
                        c->name, c->name);
    return r;
}

/* Whether the numbers fill their range evenly, as ids do, with a standard deviation near 0.29 of it. Quantities have
 * thin tails. */
static bool is_spread_like_ids(const struct guess_profile *p)
{
    const double least = 0.2 * (p->high - p->low);
    double squares = 0, n = 0;
    for (const struct tally_value *v = p->tally.v; v < p->tally.v + p->tally.n; v++) {
        if (isnan(v->number)) continue;
        squares += (double)v->n * (v->number - p->usual_mean) * (v->number - p->usual_mean);
        n += (double)v->n;
    }
    return squares > least * least * n;
}

/* Whether reading the column as an id may be a mistake. A quantity does little harm as an id if each of its values
 * has enough rows. */
static bool is_doubtful_id(const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    const unsigned hints = guess_hints(c->name);
    const bool has_numbers = 4 * (p->numbers - p->zero_led + p->signed_numbers) > p->values;
    if (hints & HINT_KEY) return false;
    /* Reading an empty column or a constant number as an id may be a mistake: it may be a numeric score that the log
     * does not fill yet. */
    if (!p->present || (has_numbers && p->tally.n == 1)) return true;
    if (has_numbers && p->whole < p->numbers && !(hints & HINT_ID)) return true;
    uint64_t rows_of_value = 2;
    if (has_numbers) rows_of_value = is_spread_like_ids(p) ? 5 : 50;
    if (hints & HINT_NUMBER) rows_of_value = 50;
    return p->tally.n > PLAIN_BUCKETS && rows_of_value * (p->tally.n + p->tally.n_more) > p->values;
}

/* A separator at which many cells could be split, or 0. Names and times have spaces too, so a space separates only items such as 17 and v17. */
static char possible_separator(const struct guess_column *c)
{
    for (size_t i = 0;
         i < LIST_SEPARATORS && !c->time && !c->stripped && !(guess_hints(c->name) & (HINT_USER | HINT_ITEM)); i++) {
        const struct list_profile *l = &c->profile->lists[i];
        const char separator = list_separators[i];
        if (10 * l->plain < 9 * l->pieces) continue; /* the pieces are no list items, as in the interval (0,10] */
        bool has_items = separator == ' ' ? guess_few(l->pieces - l->digits, l->pieces)
                                          : separator == '|' || (separator != '#' && 2 * l->spaced < l->rows);
        if (has_items && 20 * l->rows > c->profile->present) return separator;
    }
    return 0;
}

/* Decides, with a warning, how to read a column whose cells may be single ids or lists separated by `mark`. If whole
 * cells hardly repeat, a model could learn nothing from them as ids, so they are split into lists. */
static struct plain_reading read_possible_list(struct guess *g, const struct guess_column *c, char mark)
{
    const char *separator = guess_print(g, "%c", mark);
    const bool splits = c->capped || 5 * c->distinct > c->profile->present;
    struct plain_reading r = splits ? read_list(g, c, separator) : as_id("its cells repeat as a whole");
    r.warning = guess_print(g,
                            "column '%s' may hold ids or lists, and is read as %s; "
                            "write {name: %s} for ids, or {name: %s, %s} for lists",
                            c->name, splits ? "lists" : "ids", c->name, c->name, split_key(g, separator));
    return r;
}

/* Returns a warning for a column of many times written as text, or else NULL. Such a column is read as ids, so the
 * model will not know any later time. */
static const char *text_warning(struct guess *g, const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    if (p->tally.n <= PLAIN_BUCKETS) return NULL;
    if (c->time == TIME_TEXT)
        return guess_print(g,
                           "column '%s' holds times and is read as ids, so later times will be unknown; "
                           "use a feature with an expr such as hour(%s), or write {name: %s} for ids",
                           c->name, c->name, c->name);
    return NULL;
}

static struct plain_reading read_column(struct guess *g, struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    if (c->said == SAID_TOKEN) return as_id("another key uses the column as an id");
    guess_kind(g, c, p->most > 1);
    if (guess_currency_needs_sign(g, c)) return as_number(g, "the sampled values are amounts");
    const bool is_clock = c->kind == GUESS_TIME && c->time != TIME_DATE && guess_is_number(p);
    if (c->kind == GUESS_NUMBER || is_clock) return read_number(g, c);
    if (c->kind == GUESS_LIST) return c->split ? read_list(g, c, c->split) : as_id("the slot holds several ids");
    if (possible_separator(c)) return read_possible_list(g, c, possible_separator(c));
    struct plain_reading r = as_id(guess_is_number(p) ? "nothing shows that its numbers are quantities"
                                   : p->present       ? "the sampled values are texts"
                                                      : "it is empty in the sampled rows");
    r.warning = text_warning(g, c);
    if (!r.warning) r.warning = guess_words_warning(g, c);
    const bool has_buckets = guess_is_number(p) && !p->unreadable && !p->zero_led && p->tally.n > PLAIN_BUCKETS;
    if (!r.warning && is_doubtful_id(c)) r.kind = has_buckets ? PLAIN_ID_AND_NUMBER : PLAIN_DOUBTFUL_ID;
    return r;
}

struct plain_reading plain_column_feature(struct guess *g, struct guess_column *c)
{
    struct plain_reading r = read_column(g, c);
    const char *of_commas = g->data.values.decimal == DECIMAL_OPEN ? guess_comma_warning(g, c) : NULL;
    const char *of_currency = guess_currency_warning(g, c);
    if (of_commas) r.warning = of_commas;
    if (of_currency) r.warning = of_currency;
    return r;
}

bool plain_columns_need_point(const struct guess *g)
{
    bool has_thousands = false, has_proof = false;
    for (const struct guess_column *c = g->columns; c < g->columns + g->n_columns; c++) {
        const struct guess_profile *p = c->profile;
        const enum comma_meaning commas = commas_meaning(c);
        if (commas == COMMAS_LIST || 20 * p->forms[FORM_OTHER] > p->values) continue;
        /* With the point, cells such as 101,205 that may be lists would become numbers. */
        if (commas == COMMAS_UNCLEAR || (commas && !c->stripped && p->commas.triples == p->commas.cells)) return false;
        if (guess_hints(c->name) & (HINT_ID | HINT_USER | HINT_ITEM | HINT_ROW)) continue;
        if (p->forms[FORM_COMMA]) return false;
        has_thousands |= p->forms[FORM_COMMA_OPEN] && commas == COMMAS_NUMBER;
        has_proof |= p->forms[FORM_POINT] > 0;
    }
    return has_thousands && has_proof;
}

struct plain_reading plain_column_counter(struct guess *g, const struct counter_cfg *counter)
{
    if (!counter) return as_id("the first rows do not have it");
    return counter->kind != COUNTER_LIST && counter->gives != COUNTER_SESSION
               ? as_number(g, "the counter gives numbers")
               : as_id("the counter gives ids");
}

/* ---- tasks ---- */

static uint64_t count_beyond_probabilities(const struct guess_profile *p)
{
    uint64_t n = 0;
    for (const struct tally_value *v = p->tally.v; v < p->tally.v + p->tally.n; v++)
        if (v->number < 0 || v->number > 1) n += v->n;
    return n;
}

/* Returns a warning for labels such as 1 and 2, or 0 and 9.99, which may be classes or quantities; NULL for other
 * labels. */
static const char *two_values_warning(struct guess *g, const struct guess_column *c, const char *task)
{
    const struct guess_profile *p = c->profile;
    if (!guess_is_number(p) || p->tally.n != 2 || p->low == p->high || p->high <= 1) return NULL;
    return guess_print(g,
                       "label '%s' has only the values %g and %g; set tasks.%s.label to \"%s > %g\" for two classes, "
                       "or tasks.%s.loss to mse for a regression task",
                       c->name, p->low, p->high, task, c->name, (p->low + p->high) / 2, task);
}

/* Whether the label is non-negative and exceeds any rating, which gives it the loss log_mse. This rule must not
 * change: a short file's losses are inferred anew at every start, and users' scripts read the metrics of that loss. */
static bool is_large_amount(const struct guess_profile *p)
{
    enum { LARGEST_RATING = 10 };
    return p->usual_low >= 0 && p->high > LARGEST_RATING;
}

struct plain_reading plain_column_loss(struct guess *g, const struct guess_column *c, const char *task)
{
    const struct guess_profile *p = c->profile;
    const enum loss_kind loss = guess_loss_of_column(p);
    if (!guess_is_number(p) && p->numbers + p->commas.cells > 0 && p->tally.n > PLAIN_BUCKETS)
        return (struct plain_reading){
            .keys = "{}",
            .reason = "many sampled labels cannot be read as numbers",
            .warning = guess_print(g,
                                   "label '%s' seems to be numeric, but many of its values cannot be read; "
                                   "set data.decimal for numbers with a comma, or data.missing for words",
                                   c->name)};
    /* A label with three values, of which one is negative, gets the binary loss too: it may be 0 and 1, with -1 for
     * a missing label. Training then refuses the -1, and explains what to do. */
    if (loss == LOSS_BCE || (p->tally.n == 3 && p->low < 0))
        return (struct plain_reading){.keys = "{}",
                                      .reason = "the sampled labels are classes or probabilities",
                                      .warning = two_values_warning(g, c, task)};
    struct plain_reading r = {.kind = PLAIN_NUMBER,
                              .keys = "{loss: mse, standardize: true}",
                              .reason =
                                  guess_print(g, "the sampled labels are numbers from %g to %g", p->low, p->high)};
    const bool has_few_amounts = 100 * count_beyond_probabilities(p) < p->numbers - p->tally.n_more;
    if (loss == LOSS_LOG_MSE || (is_large_amount(p) && !has_few_amounts)) {
        r.keys = "{loss: log_mse}";
    } else if (has_few_amounts) {
        r.warning = guess_print(g,
                                "label '%s' gets a regression task, but over 99%% of its values are from 0 to 1; "
                                "set tasks.%s.loss to mse to confirm this, or to bce if the other values are mistakes",
                                c->name, task);
    }
    return r;
}
