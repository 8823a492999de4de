/* What every column is to the model. */
#include <math.h>
#include <string.h>

#include "cli/init/columns/guess_currency.h"
#include "cli/init/columns/marked_lists.h"
#include "cli/init/columns/nested_cells.h"
#include "cli/init/guess_impl.h"
#include "cli/init/times/times.h"
#include "common/base/log.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

/* Rows from which "another value on every row" and, in slot text, "always the
 * same value" mean something. */
enum { ROWS_UNIQUE = 50, ROWS_CONSTANT = 200 };
/* Values from which on whole numbers may be amounts, and how large these are at most. */
enum { FEWEST_AMOUNTS = 6, MOST_AMOUNT = 100000000 };

/* All but a few. */
static bool all(uint64_t part, uint64_t whole)
{
    return part > 0 && guess_few(whole - part, whole);
}

/* ---- times ---- */

static enum guess_time time_of(const struct guess_column *c, unsigned hints)
{
    const struct guess_profile *p = c->profile;
    uint64_t values = p->values - p->tokens;
    if (p->most > 1 || !values) return TIME_NONE;
    if (all(p->times[TIME_DATE], values)) return TIME_DATE;
    if (all(p->times[TIME_DATE] + p->times[TIME_TEXT], values)) return TIME_TEXT;
    if (hints & HINT_ID && !(hints & (HINT_TIME | HINT_DAY))) return TIME_NONE;
    /* Numbers of nine or ten digits may be ids: the name, or that nearly every row
     * has its own, decides. */
    bool fine = hints & (HINT_TIME | HINT_DAY) || c->formula ||
                (p->tally.n * 2 > p->values && p->usual_high < 2 * p->usual_low);
    if (fine && all(p->times[TIME_SECONDS], values)) return TIME_SECONDS;
    if (fine && all(p->times[TIME_MILLIS], values)) return TIME_MILLIS;
    /* A column that is just called "time" may be a duration, unless it mostly grows. */
    bool moment = strcasecmp(c->name, "time") != 0 || p->falls * 4 < p->numbers;
    /* The rows of a list repeat their time, so then it must grow from one value to the next. */
    bool varied = p->tally.n * 4 > p->values || p->falls * 4 < p->tally.n;
    if (hints & HINT_TIME && moment && guess_is_number(p) && varied && p->tally.n > 24)
        return TIME_OTHER;
    /* A date may count the days of the log, but a `day` may be that of the week. */
    bool counts_days = hints & HINT_DAY && strcasestr(c->name, "date") && guess_is_number(p) &&
                       p->tally.n >= FEWEST_AMOUNTS && p->falls * 10 < p->numbers;
    return c->placeholder || counts_days || times_are_serial(c) ? TIME_OTHER : TIME_NONE;
}

/* ---- numbers ---- */

static bool is_numeric(const struct guess_profile *p)
{
    return guess_is_number(p) && p->most <= 1 && guess_few(p->zero_led, p->numbers);
}

static bool is_quantity(const struct guess_column *c, unsigned hints)
{
    const struct guess_profile *p = c->profile;
    if (!is_numeric(p)) return false;
    /* An app's versions 1.2 and 1.10 have no order as numbers. */
    bool has_few = p->tally.n <= SHOWN_TEXTS && 10 * p->tally.n < p->values;
    if (!all(p->whole, p->numbers)) return !(hints & (has_few ? HINT_ID : HINT_USER | HINT_ITEM | HINT_ROW));
    if (hints & HINT_ID) return false;
    if (hints & HINT_NUMBER || (hints & (HINT_AMOUNT | HINT_TIME) && p->tally.n > SHOWN_TEXTS)) return true;
    /* Only amounts have their thousands separated, as in 12,045. */
    if (!(hints & (HINT_KEY | HINT_USER | HINT_ITEM)) && p->commas.widths[2] == p->commas.cells &&
        commas_meaning(c) == COMMAS_NUMBER)
        return true;
    /* Ids are not negative, but for one or two that stand for unknown. Signed hashes are. */
    uint64_t negative = 0;
    for (size_t i = 0; i < p->tally.n; i++) negative += p->tally.v[i].number < 0;
    return negative > 2 && p->usual_low > -MOST_AMOUNT;
}

/* Whole numbers of which neither the name nor the values say what they are: they are
 * drafted as ids and as a number. Long ones are ids, unless they have a long tail. */
static bool is_unsure(const struct guess_column *c, unsigned hints)
{
    const struct guess_profile *p = c->profile;
    return is_numeric(p) && !(hints & HINT_KEY) && p->tally.n >= FEWEST_AMOUNTS &&
           (p->usual_high < MOST_AMOUNT || guess_is_skewed(p));
}

/* Whole numbers that never repeat number the rows if they are sorted, or if amounts from
 * their range would have repeated by chance. */
static bool numbers_rows(const struct guess_profile *p)
{
    double n = (double)p->tally.n;
    return p->falls * 10 < p->numbers || n * n > 20 * (p->usual_high - p->usual_low);
}

static void take_number(struct guess_column *c)
{
    c->kind = GUESS_NUMBER;
    c->width = 1;
    c->log = guess_is_skewed(c->profile);
}

static bool take_vector(struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    uint64_t values = p->values - p->tokens;
    if (p->width < 2 || guess_is_number(p) || p->most > 1 || p->width_lead * 2 < values) return false;
    c->kind = GUESS_NUMBER;
    c->width = p->width;
    return true;
}

/* ---- lists of ids in a cell ---- */

/* Items may lack their weight, which is then 1. */
static bool is_weighted(const struct list_profile *l)
{
    return 2 * l->weighted > l->pieces && 2 * l->clocks < l->pieces;
}

/* Most cells may hold one number, as in 12 and 12|65. As numbers, the others would be bad rows. */
static bool is_list_of_numbers(const struct guess_column *c, size_t separator)
{
    const struct guess_profile *p = c->profile;
    const struct list_profile *l = &p->lists[separator];
    if (separator == LIST_COMMA && commas_meaning(c)) return commas_meaning(c) == COMMAS_LIST;
    return all(p->whole, p->numbers) && all(l->digits, l->pieces) && all(l->plain, l->pieces) &&
           !guess_few(l->rows, p->present) && p->unreadable >= l->rows &&
           !(guess_hints(c->name) & (HINT_NUMBER | HINT_AMOUNT | HINT_USER | HINT_ITEM));
}

/* The id of a user, an item or a request stays whole. Titles and names have spaces too, so a space
 * parts words only if the column's name says so. */
static bool may_part_words(const struct guess_column *c, size_t separator)
{
    const unsigned hints = guess_hints(c->name);
    if (hints & (HINT_USER | HINT_ITEM | HINT_ROW)) return false;
    return list_separators[separator] != ' ' || hints & HINT_SEVERAL;
}

static bool varies_in_length(const struct guess_profile *p, const struct list_profile *l)
{
    return l->fewest < l->most || !all(l->rows, p->present);
}

/* A tag may stand anywhere in its list. A part of a key (web|eu|u7), of a path or of an address keeps
 * its position, counted from one of the ends. This holds however rare most tags are. */
static bool has_moving_words(const struct guess_column *c, size_t separator)
{
    enum { FEWEST_MOVED = 8 };
    const struct list_profile *l = &c->profile->lists[separator];
    const uint64_t moved = l->moved[0] < l->moved[1] ? l->moved[0] : l->moved[1];
    /* The halves of a pair may have the same values, as the ends of a route do. */
    const bool is_pair = l->most == 2 && !varies_in_length(c->profile, l);
    return may_part_words(c, separator) && !is_pair && moved >= FEWEST_MOVED && 4 * moved >= l->shared &&
           10 * l->linked >= l->cells;
}

static bool is_list(const struct guess_column *c, size_t separator)
{
    const struct guess_profile *p = c->profile;
    const struct list_profile *l = &p->lists[separator];
    if (is_list_of_numbers(c, separator)) return true;
    if (guess_is_number(p) || l->rows < 2 || l->rows * 20 < p->present) return false;
    if (2 * p->arrays > p->present) return l->rows >= p->arrays;
    if (!all(l->plain, l->pieces)) return false;
    if (!guess_few(l->weighted, l->pieces)) return is_weighted(l);
    if (list_separators[separator] == '|' && !l->spaced && varies_in_length(p, l)) return true;
    if (has_moving_words(c, separator)) return true;
    bool combined = l->pieces >= 3 * l->tally.n && l->tally.n < l->cells;
    const bool varies = l->fewest < l->most || padding_find(&l->padding, l->rows);
    bool numbered = all(l->digits, l->pieces) && l->most >= 3 && varies;
    return !l->tally.n_more ? combined || numbered : numbered;
}

/* An object of JSON whose members are ids (guess_json.c). */
static bool is_mapping(const struct guess *g, const struct guess_column *c)
{
    const struct source_cfg *s = &g->data.train;
    return s->n_features && s->features->weight_split &&
           guess_contains(s->features->names.v, s->features->names.n, c->name);
}

static void set_list(struct guess *g, struct guess_column *c, size_t separator)
{
    const struct guess_profile *p = c->profile;
    const struct list_profile *l = &p->lists[separator];
    c->kind = GUESS_LIST;
    c->split = guess_print(g, "%c", list_separators[separator]);
    c->per_row = (double)(l->pieces + p->present - l->rows) / (double)p->present;
    c->most = l->most;
    c->distinct = l->tally.n;
    c->has_fractions = l->numbers == l->pieces && !guess_few(l->fractions, l->pieces);
}

static void take_padding(struct guess *g, struct guess_column *c, const struct list_profile *l)
{
    const struct padding_end *padded = varies_in_length(c->profile, l) ? NULL : padding_find(&l->padding, l->rows);
    if (!padded) return;
    const char *weight = c->weighted ? strrchr(padded->item, ':') : NULL;
    c->padding = guess_print(g, "%.*s", weight ? (int)(weight - padded->item) : PADDING_BYTES, padded->item);
    c->per_row -= (double)padded->n_items / (double)c->profile->present;
}

static bool take_list(struct guess *g, struct guess_column *c)
{
    for (size_t i = 0; i < LIST_SEPARATORS; i++) {
        const struct list_profile *l = &c->profile->lists[i];
        if (!is_list(c, i) && !(l->rows && is_mapping(g, c))) continue;
        set_list(g, c, i);
        c->weighted = is_weighted(l) || (l->weighted && is_mapping(g, c));
        c->counted = c->weighted && l->large > 0;
        c->capped = l->tally.n_more > 0;
        take_padding(g, c, l);
        return true;
    }
    return false;
}

/* ---- one column ---- */

static enum status decide_text(struct guess_column *c, unsigned hints)
{
    const struct guess_profile *p = c->profile;
    bool known = hints & (HINT_USER | HINT_ITEM);
    bool unique = !known && p->rows >= ROWS_UNIQUE && !p->markers &&
                  all(p->tally.n + p->tally.n_more, p->values);
    if (unique && 2 * p->dates_unclear > p->values)
        return guess_leave_out(
            c, "ambiguous dates: give --dates day_first or --dates month_first");
    if (unique && is_unsure(c, hints) && !numbers_rows(p)) {
        take_number(c);
        return ST_OK;
    }
    if (unique && 2 * p->signed_numbers > p->values)
        return guess_leave_out(c, "numbers with a currency or percent sign");
    if (unique && p->tally.n_more == 0)
        return guess_leave_out(c, "unique: every row has a different value");
    double length = (double)p->bytes / (double)p->values;
    if (!known && length > 40 && 2 * p->tally.n > p->values)
        return guess_leave_out(c, "free text");
    if (hints & HINT_ROW && p->tally.n * 20 > p->values)
        return guess_leave_out(c, "its name suggests a row, request or session id");
    c->kind = GUESS_ID;
    return ST_OK;
}

/* Slot text: every name may have several values. */
static void decide_slot(struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    bool vector = guess_is_number(p) && p->whole < p->numbers && p->fewest == p->most;
    c->kind = vector ? GUESS_NUMBER : GUESS_LIST;
    c->width = p->most;
    c->log = vector && p->most == 1 && guess_is_skewed(p);
    c->per_row = (double)p->values / (double)p->present;
    c->most = p->most;
    c->whole_keys = p->keys == p->values;
}

/* Columns of sparse text: their format says what they are. */
static enum status decide_sparse(struct guess *g, struct guess_column *c)
{
    enum { RARE = 5 }; /* on less than one row in so many */
    const struct guess_profile *p = c->profile;
    if (c->said == SAID_GROUP) {
        g->group = c->name;
        return guess_leave_out(c, "used to group the rows for GAUC");
    }
    if (c->said == SAID_MARK)
        return guess_leave_out(c, "metadata of the file format, not a feature");
    if (c->said == SAID_WEIGHT) {
        g->weight = guess_print(g, "coalesce(%s, 1)", c->name);
        return guess_leave_out(c, "used as the example weight (row_weight)");
    }
    if (c->said == SAID_NUMBER) {
        take_number(c);
        c->has_missing = RARE * p->present < p->rows;
        return ST_OK;
    }
    c->kind = GUESS_LIST;
    c->split = " ";
    c->per_row = (double)p->values / (double)p->present;
    c->most = p->most;
    return ST_OK;
}

/* Columns whose header says what they hold, as in RecBole's files. */
static enum status decide_typed(struct guess *g, struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    if (c->said == SAID_FLOATS && take_vector(c)) return ST_OK;
    if (c->said == SAID_FLOATS)
        return guess_leave_out(
            c, "several numbers in one cell; select one with the item() function");
    if (c->said == SAID_FLOAT) {
        take_number(c);
        return ST_OK;
    }
    c->kind = GUESS_ID;
    if (c->said == SAID_TOKEN || take_list(g, c)) return ST_OK;
    size_t blank = 0;
    while (list_separators[blank] != ' ') blank++;
    set_list(g, c, blank);
    if (c->distinct < p->tally.n) c->distinct = p->tally.n;
    return ST_OK;
}

enum status guess_kind(struct guess *g, struct guess_column *c, bool slot)
{
    const struct guess_profile *p = c->profile;
    unsigned hints = guess_hints(c->name);
    c->distinct = p->tally.n;
    c->capped = p->tally.n_more > 0;
    c->has_missing = p->present < p->rows || p->tokens > 0 || p->markers > 0 || c->formula;
    if (c->kind == GUESS_LABEL || c->kind == GUESS_OUT) return ST_OK;
    if (!p->present) return guess_leave_out(c, "empty in every inspected row");
    if (!*c->name) return guess_leave_out(c, "it has no name");
    if (c->said >= SAID_BAG) return decide_sparse(g, c);
    bool texts = slot || c->said == SAID_TOKEN || c->said == SAID_TOKENS;
    c->time = texts ? TIME_NONE : time_of(c, hints);
    c->kind = GUESS_TIME;
    if (c->time != TIME_NONE) return c->doubt ? guess_leave_out(c, c->doubt) : ST_OK;
    if (c->has_parts) return guess_leave_out(c, "a part of a time that cannot be read");
    if (p->tally.n == 1 && !p->tally.n_more && p->present == p->rows &&
        (!slot || p->rows >= ROWS_CONSTANT))
        return guess_leave_out(c,
                               guess_print(g, "constant: always '%.40s'", p->texts[0]));
    /* Signed numbers are no outcome, whatever their name: y may be a coordinate. */
    bool outcome = hints & (HINT_OUTCOME | HINT_AMOUNT) && !(p->usual_low < -1);
    if (outcome && !c->doubt && c->said != SAID_TOKEN) c->doubt = guess_outcome;
    if (slot && p->most == 1 && hints & (HINT_ROW | HINT_TIME) && p->tally.n * 20 > p->values)
        return guess_leave_out(
            c, "its name suggests a timestamp, or a row, request or session id");
    if (slot) {
        decide_slot(c);
        return ST_OK;
    }
    if (c->said != SAID_NOTHING) return decide_typed(g, c);
    const bool has_several = !c->stripped && (take_vector(c) || take_list(g, c) || marked_lists_take(c));
    if (nested_cells_take(g, c) || has_several) return ST_OK;
    if (is_quantity(c, hints) || guess_currency_needs_sign(g, c)) {
        take_number(c);
        return ST_OK;
    }
    TRY(decide_text(c, hints));
    c->unsure = c->kind == GUESS_ID && is_unsure(c, hints);
    if (c->unsure) c->log = guess_is_skewed(p);
    return ST_OK;
}

const char *guess_comma_warning(struct guess *g, const struct guess_column *c)
{
    const enum comma_meaning meaning = commas_meaning(c);
    if (meaning == COMMAS_NONE || meaning == COMMAS_LIST || c->said) return NULL;
    if (c->kind != GUESS_NUMBER && !guess_is_number(c->profile))
        return guess_print(g, "column '%s' is not read as numbers, but may hold numbers with a comma; set data.decimal "
                              "for numbers, or write {name: %s, split: \",\"} for lists", c->name, c->name);
    /* Where the comma is the decimal sign, spreadsheets separate values by semicolons. */
    const char *delimiter = (c->join ? &c->join->source : &g->data.train)->delimiter;
    if (meaning == COMMAS_NUMBER || (delimiter && *delimiter == ';')) return NULL;
    return guess_print(g, "column '%s' is read as numbers with a comma, but may hold lists of ids; write "
                          "{name: %s, split: \",\"} for lists, or {name: %s, bucketize: 32} for numbers",
                       c->name, c->name, c->name);
}

/* Such as <a><b>, c("a", "b"), a / b, a line for each, or Chinese commas. */
static bool has_other_separators(const struct guess_profile *p)
{
    size_t n = 0;
    for (size_t i = 0; i < SHOWN_TEXTS && p->texts[i]; i++)
        n += strpbrk(p->texts[i], "<\"/\n") || strstr(p->texts[i], "\xe3\x80\x81") ||
             strstr(p->texts[i], "\xef\xbc\x8c");
    return 2 * n > SHOWN_TEXTS;
}

const char *guess_words_warning(struct guess *g, const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    if (c->said || c->time) return NULL;
    for (size_t i = 0; i < LIST_SEPARATORS; i++) {
        const struct list_profile *l = &p->lists[i];
        const char separator = list_separators[i];
        const bool is_key = strchr("|#", separator) && !varies_in_length(p, l);
        if (separator < ' ' || is_key || !may_part_words(c, i) || 10 * l->plain < 9 * l->pieces) continue;
        if (l->cells > SHOWN_TEXTS && 3 * l->rows > p->present && 2 * l->linked > l->cells)
            return guess_print(g, "column '%s' is read as ids, but its cells have words in common; write "
                                  "{name: %s, split: \"%c\"} if they are lists", c->name, c->name, separator);
    }
    if (!(guess_hints(c->name) & HINT_SEVERAL) || !has_other_separators(p)) return NULL;
    return guess_print(g, "column '%s' is read as ids, but its cells may be lists in a form that mtps does not "
                          "know; if so, save them as a|b|c", c->name);
}

/* ---- all of them ---- */

static void warn_of_doubts(struct guess *g, const struct guess_column *c)
{
    const char *warning = c->read ? NULL : guess_currency_warning(g, c);
    if (!warning && !c->read) warning = guess_comma_warning(g, c);
    if (!warning && !c->read && c->kind == GUESS_ID) warning = guess_words_warning(g, c);
    if (warning) log_line(LOG_WARN, "init", "%s", warning);
    if (g->is_partly_read && c->kind == GUESS_OUT && !c->read && c->distinct == (c->profile->numbers > 0))
        log_line(LOG_WARN, "init", "column '%s' does not vary in the sample, so it is dropped; if other rows have "
                 "numbers in it, add {name: %s, bucketize: 32} to the features", c->name, c->name);
}

static enum status add_missing(struct guess *g, const char *text, struct error *err)
{
    struct list_cfg *missing = &g->data.train.missing;
    /* Without the usual ones, which data.values: normalized knows. */
    if (values_missing(raw_text_of(text)) || !strcmp(text, "NA") ||
        guess_contains(missing->v, missing->n, text))
        return ST_OK;
    TRY(guess_copy_list(g, missing->v, missing->n, missing, err)); /* It has a spare entry. */
    missing->v[missing->n++] = text;
    g->data.eval.missing = *missing;
    return ST_OK;
}

/* Words that stand for a missing number or label somewhere mean it everywhere. */
static enum status take_tokens(struct guess *g, const struct guess_column *c,
                               struct error *err)
{
    const struct guess_profile *p = c->profile;
    bool number = (c->kind == GUESS_NUMBER || c->unsure || c->read) && guess_is_number(p);
    if (!number && c->kind != GUESS_TIME && c->kind != GUESS_LABEL) return ST_OK;
    for (size_t k = 0; k < GUESS_TOKENS; k++)
        if (p->token_seen[k]) TRY(add_missing(g, guess_tokens[k], err));
    for (const struct profile_word *w = p->words; w < p->words + PROFILE_WORDS; w++) {
        if (!number || !guess_is_marker(p, w)) continue;
        log_line(LOG_WARN, "init",
                 "column '%s' contains numbers and %llu times '%.40s', which the draft "
                 "reads as a missing value (data.missing)",
                 c->name, (unsigned long long)w->n, w->text);
        TRY(add_missing(g, w->text, err));
    }
    return ST_OK;
}

/* libsvm also holds tables that are full, as those of LETOR are: no row leaves out a 0. */
static bool is_full(const struct guess *g)
{
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct guess_column *c = &g->columns[i];
        if (c->said == SAID_NUMBER && c->profile->present < c->profile->rows) return false;
    }
    return true;
}

enum status guess_kinds(struct guess *g, struct error *err)
{
    const struct list_cfg *fixed = &g->data.slot.fixed;
    for (struct guess_column *c = g->columns; c < g->columns + g->n_columns; c++) {
        guess_kind(g, c, g->data.train.format == SOURCE_SLOT && !guess_contains(fixed->v, fixed->n, c->name));
        warn_of_doubts(g, c);
    }
    if (g->data.train.format == SOURCE_LIBSVM) g->sparse = !is_full(g);
    for (size_t i = 0; i < g->n_columns; i++) TRY(take_tokens(g, &g->columns[i], err));
    return ST_OK;
}
