/* Turns a column into a label expression by deciding which of its values means 1. The
 * expression also covers other spellings that evaluation files or later files may use. A
 * value is never taken as the positive one only because it is rare. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/columns/guess_boolean.h"
#include "common/base/log.h"
#include "common/base/text/raw_text.h"
#include "common/base/text/shell_quote.h"
#include "data/feature/values/values.h"

/* The distinct values of a label column. */
struct label_values {
    char v[SHOWN_TEXTS][BOOLEAN_TEXT]; /* [n] the distinct values, folded by boolean_fold() */
    bool eval_only[SHOWN_TEXTS];       /* the value occurs only in the evaluation files */
    size_t n;
    char spellings[SHOWN_TEXTS][BOOLEAN_TEXT]; /* [n_spellings] the values as the files write them */
    size_t n_spellings;
    bool missing;    /* some value is a marker such as NULL */
    bool incomplete; /* some values did not fit: too many, or too long */
};

static void add_spelling(struct label_values *all, struct text t)
{
    for (size_t i = 0; i < all->n_spellings; i++)
        if (raw_text_equal(t, raw_text_of(all->spellings[i]))) return;
    if (all->n_spellings == SHOWN_TEXTS || t.n >= BOOLEAN_TEXT) return;
    memcpy(all->spellings[all->n_spellings], t.s, t.n);
    all->spellings[all->n_spellings++][t.n] = '\0';
}

static void add_text(struct label_values *all, struct text t, bool eval_only)
{
    char folded[BOOLEAN_TEXT];
    if (!t.n || guess_token(t) != SIZE_MAX) {
        all->missing = true;
        return;
    }
    if (!boolean_fold(t, folded)) {
        all->incomplete = true;
        return;
    }
    add_spelling(all, t);
    for (size_t i = 0; i < all->n; i++)
        if (!strcmp(all->v[i], folded)) return;
    if (all->n == SHOWN_TEXTS) {
        all->incomplete = true;
        return;
    }
    all->eval_only[all->n] = eval_only;
    strcpy(all->v[all->n++], folded);
}

/* Adds the label's value in one row of the evaluation files. */
static enum status add_eval_row(void *all, const struct raw_row *row, struct error *err)
{
    (void)err;
    if (row->fields[0].n) add_text(all, row->fields[0].v[0], true);
    return ST_OK;
}

/* Adds the column's values in the evaluation files, if there are any. */
static enum status add_eval(struct guess *g, const struct guess_column *c, struct label_values *all, struct error *err)
{
    if (!g->data.eval.files.n || source_is_sparse(g->data.train.format)) return ST_OK;
    struct data_cfg data = g->data;
    data.train = g->data.eval;
    struct raw_columns known;
    TRY(raw_columns_read(&data, &data.train, &known, err));
    bool present = guess_contains(known.names, known.n, c->name);
    raw_columns_close(&known);
    if (!present) return ST_OK; /* guess_split() reports the missing column. */
    struct row_sample sample = {
        .most_rows = GUESS_ROWS, .columns = &c->name, .n_columns = 1, .visit = add_eval_row, .arg = all};
    return row_sample_read(&data, &sample, err);
}

static void add_train(const struct guess_profile *p, struct label_values *all)
{
    for (size_t i = 0; i < SHOWN_TEXTS && p->texts[i]; i++) add_text(all, raw_text_of(p->texts[i]), false);
}

/* Whether the text is a stray value in a label with the classes `two`, and not just another spelling of one. */
static bool is_stray(const struct guess_profile *p, const size_t two[2], const char *text)
{
    char folded[BOOLEAN_TEXT], usual[BOOLEAN_TEXT];
    if (text == p->texts[two[0]] || text == p->texts[two[1]]) return false;
    if (guess_token(raw_text_of(text)) != SIZE_MAX) return false;
    if (!boolean_fold(raw_text_of(text), folded)) return true;
    for (size_t k = 0; k < 2; k++)
        if (boolean_fold(raw_text_of(p->texts[two[k]]), usual) && !strcmp(folded, usual)) return false;
    return boolean_of(folded) == BOOLEAN_UNKNOWN;
}

/* Collects in `all` the values that the label column has in the training files. If the label has two classes and a
 * few stray values, the strays are left out, and returned as a comma-separated list of constants for an expression. */
static const char *add_classes(struct guess *g, const struct guess_profile *p, struct label_values *all)
{
    size_t two[2];
    bool binary = guess_two_values(p, two) > 0;
    const char *strays = "";
    for (size_t i = 0; i < SHOWN_TEXTS && p->texts[i]; i++)
        if (binary && is_stray(p, two, p->texts[i]))
            strays = guess_append(g, strays, ", ", guess_constant(g, p->texts[i]));
        else
            add_text(all, raw_text_of(p->texts[i]), false);
    return strays;
}

/* Builds lower(x) in ["yes", ...] from the values marked in `yes`. The usual words for
 * yes are added, so that the labels survive when another program saves the file. With
 * `gaps`, a missing value gives 0. */
static const char *expression(struct guess *g, const struct guess_column *c, const struct label_values *all,
                              const bool *yes, bool gaps)
{
    static const char *const usual[] = {"true", "t", "yes", "y", "1", "1.0"};
    const char *list = "";
    bool says_yes = false;
    size_t n = 0;
    for (size_t i = 0; i < all->n; i++) {
        if (!yes[i]) continue;
        says_yes |= boolean_of(all->v[i]) == BOOLEAN_YES;
        list = guess_append(g, list, ", ", guess_constant(g, all->v[i]));
        n++;
    }
    for (size_t k = 0; says_yes && k < sizeof usual / sizeof *usual; k++) {
        bool there = false;
        for (size_t i = 0; i < all->n; i++) there |= !strcmp(all->v[i], usual[k]);
        if (!there) list = guess_print(g, "%s, \"%s\"", list, usual[k]);
        n += !there;
    }
    const char *name = guess_quoted(g, c->name);
    if (gaps) name = guess_print(g, "coalesce(%s, \"\")", name);
    return n == 1 ? guess_print(g, "lower(%s) == %s", name, list) : guess_print(g, "lower(%s) in [%s]", name, list);
}

static void lower(const char *text, char out[BOOLEAN_TEXT])
{
    size_t n = 0;
    for (; text[n] && n + 1 < BOOLEAN_TEXT; n++)
        out[n] = text[n] >= 'A' && text[n] <= 'Z' ? (char)(text[n] - 'A' + 'a') : text[n];
    out[n] = '\0';
}

/* Adds the files' own spellings of the label values in `all`, such as "Yes.", with the same mark in `yes`. The
 * label's expression only applies lower(), which leaves capitals beyond A to Z, surrounding spaces and a final
 * period as they are, so it must list these spellings too. */
static void add_spellings(struct label_values *all, bool *yes)
{
    size_t n = all->n;
    for (size_t i = 0; i < all->n_spellings; i++) {
        char folded[BOOLEAN_TEXT], plain[BOOLEAN_TEXT];
        if (!boolean_fold(raw_text_of(all->spellings[i]), folded)) continue;
        lower(all->spellings[i], plain);
        for (size_t k = 0; k < n; k++) {
            if (strcmp(all->v[k], folded) != 0 || !strcmp(plain, folded)) continue;
            if (all->n == SHOWN_TEXTS) break;
            yes[all->n] = yes[k];
            strcpy(all->v[all->n++], plain);
            break;
        }
    }
}

static enum status ambiguous_label(struct guess *g, const struct guess_column *c, const struct label_values *all,
                                   struct error *err)
{
    const char *option = guess_label_option(g, c->name, c->profile->texts[0]);
    char list[512] = "";
    size_t at = 0;
    for (size_t i = 0; i < SHOWN_TEXTS && c->profile->texts[i] && at < 400; i++)
        at += (size_t)snprintf(list + at, 80, "%s'%.60s'", at ? ", " : "", c->profile->texts[i]);
    if (all->n > 2 || all->incomplete) {
        error_set(err, ST_USAGE, "label '%s' has more than two classes: %s%s", c->name, list,
                  all->incomplete ? ", ..." : "");
        return error_hint(err, ST_USAGE,
                          "use --each-class for one task per class, or predict one class "
                          "with %s",
                          option);
    }
    error_set(err, ST_USAGE, "label '%s' has the values %s, and it is unclear which one is the positive class", c->name,
              list);
    return error_hint(err, ST_USAGE, "name the positive class, for example %s", option);
}

/* Marks the values that mean 1. Returns false if that is unclear. */
static bool find_positives(const struct label_values *all, bool *yes)
{
    size_t n_yes = 0, unknown[2] = {0}, n_unknown = 0;
    bool no = false;
    for (size_t i = 0; i < all->n; i++) {
        enum boolean truth = boolean_of(all->v[i]);
        yes[i] = truth == BOOLEAN_YES;
        n_yes += yes[i];
        no |= truth == BOOLEAN_NO;
        if (truth == BOOLEAN_UNKNOWN && n_unknown++ < 2) unknown[n_unknown - 1] = i;
    }
    if (all->incomplete || !all->n) return false;
    if (!n_unknown) return n_yes > 0;
    if (all->n == 2) {
        size_t which = boolean_of_pair(all->v[0], all->v[1]);
        yes[0] = which == 0;
        yes[1] = which == 1;
        return which < 2;
    }
    /* If all values but one are words for no, the remaining one is positive, as `click` is beside 0 and 0.0. */
    if (n_unknown == 1 && no && !n_yes) return yes[unknown[0]] = true;
    return false;
}

/* Warns of unknown values in the evaluation files, whose rows would silently count as
 * 0. */
static void warn_of_eval_values(const struct guess_column *c, struct label_values *all)
{
    for (size_t i = 0; i < all->n; i++)
        if (all->eval_only[i] && boolean_of(all->v[i]) == BOOLEAN_UNKNOWN)
            log_line(LOG_WARN, "init",
                     "label '%s': the value '%s' occurs only in the evaluation files and "
                     "is treated as 0",
                     c->name, all->v[i]);
}

/* Whether training reads all values as labels by itself, like True, yes and 0. */
static bool all_booleans(const struct label_values *all)
{
    for (size_t i = 0; i < all->n; i++)
        if (values_truth(raw_text_of(all->v[i])) < 0) return false;
    for (size_t i = 0; i < all->n_spellings; i++)
        if (values_truth(raw_text_of(all->spellings[i])) < 0) return false;
    return true;
}

static enum status label_of_strings(struct guess *g, const struct guess_column *c, struct guess_task *t,
                                    struct label_values *all, size_t n_train, struct error *err)
{
    bool yes[SHOWN_TEXTS] = {false};
    struct label_values train = *all;
    train.n = n_train;
    if (!find_positives(&train, yes)) return ambiguous_label(g, c, &train, err);
    for (size_t i = n_train; i < all->n; i++) yes[i] = boolean_of(all->v[i]) == BOOLEAN_YES;
    warn_of_eval_values(c, all);
    bool all_yes = true;
    for (size_t i = 0; i < n_train; i++) all_yes &= yes[i];
    bool gaps = all_yes && (all->missing || c->profile->present < c->profile->rows);
    if (!gaps && all_booleans(all)) return ST_OK; /* No expression is needed. */
    add_spellings(all, yes);
    t->label = expression(g, c, all, yes, gaps);
    const char *other = NULL;
    for (size_t i = 0; i < n_train; i++)
        if (!yes[i]) other = all->v[i];
    if (gaps)
        t->note = "The column marks only positive rows, so a missing value is treated as 0.";
    else if (other)
        t->note = guess_print(g, "The negative class is '%s'.", other);
    return ST_OK;
}

/* Whether the label column is numeric in all files. It is not if only the evaluation files write words such as yes
 * or no, or if its two values are one number and one word. */
static bool all_numbers(const struct guess_profile *p, const struct label_values *all)
{
    struct value v;
    for (size_t i = 0; i < all->n; i++)
        if (all->eval_only[i] && !text_number(raw_text_of(all->v[i]), &v) && boolean_of(all->v[i]) != BOOLEAN_UNKNOWN)
            return false;
    return guess_is_number(p) && !(p->words[0].text && all->n == 2 && p->low == p->high);
}

static bool holds_probabilities(const struct guess_profile *p)
{
    return p->usual_low >= 0 && p->usual_high <= 1 && p->whole * 2 < p->numbers;
}

enum loss_kind guess_loss_of_column(const struct guess_profile *p)
{
    if (!guess_is_number(p) || (p->low >= 0 && p->high <= 1) || guess_two_values(p, (size_t[2]){0})) return LOSS_BCE;
    if (holds_probabilities(p) && (p->high > 2 || p->low < 0)) return LOSS_BCE;
    return guess_is_skewed(p) ? LOSS_LOG_MSE : LOSS_MSE;
}

/* Writes the label of a numeric column. Two numbers other than 0 and 1 become a comparison. Stray numbers, which
 * would change the loss or dominate it, are excluded. */
static void label_of_numbers(struct guess *g, const struct guess_column *c, struct guess_task *t)
{
    const struct guess_profile *p = c->profile;
    const char *name = guess_quoted(g, c->name);
    size_t two[2];
    if (p->low >= 0 && p->high <= 1) return;
    if (guess_two_values(p, two)) {
        double a = p->tally.v[two[0]].number, b = p->tally.v[two[1]].number;
        const char *low = guess_number(g, fmin(a, b)), *high = guess_number(g, fmax(a, b));
        if (p->numbers > p->tally.v[two[0]].n + p->tally.v[two[1]].n)
            t->present = guess_print(g, "%s in [%s, %s]", name, low, high);
        if (fmin(a, b) >= 0 && fmax(a, b) <= 1) return;
        t->label = guess_print(g, "%s == %s", name, high);
        t->note = guess_print(g, "The negative class is %s.", low);
        return;
    }
    double span = p->usual_high - p->usual_low;
    if (guess_loss_of_column(p) == LOSS_BCE)
        t->present = guess_print(g, "%s >= 0 and %s <= 1", name, name);
    else if (guess_is_skewed(p) && p->low < 0)
        t->present = guess_print(g, "%s >= 0", name);
    else if (guess_has_outliers(p) && !guess_is_skewed(p))
        t->present = guess_print(g, "%s >= %.6g and %s <= %.6g", name, p->usual_low - 10 * span, name,
                                 p->usual_high + 10 * span);
}

enum status guess_label(struct guess *g, struct guess_column *c, struct guess_task *t, struct error *err)
{
    const struct guess_profile *p = c->profile;
    c->kind = GUESS_LABEL;
    c->read = true;
    t->label = c->stripped ? c->stripped : c->name;
    if (!p->present || p->most != 1)
        return error_set(err, ST_USAGE, "label '%s': %s", c->name,
                         p->present ? "a row has several values, but a label needs exactly one"
                                    : "the column is empty in every inspected row");
    if (p->texts[0] && p->texts[0][0] == '[' && raw_text_ends_with(p->texts[0], "]"))
        return error_set(err, ST_USAGE,
                         "label '%s' holds JSON arrays such as '%.40s', but needs one value; "
                         "compare one of its items, as in --label %s",
                         c->name, p->texts[0],
                         shell_wordf("item(%s, \",\", 0) == \"1\"", guess_quoted(g, c->name)).text);
    struct label_values *all = &(struct label_values){0};
    const char *strays = add_classes(g, p, all);
    all->incomplete |= p->tally.n > SHOWN_TEXTS || p->tally.n_more > 0;
    size_t n_train = all->n;
    bool many = all->incomplete;
    TRY(add_eval(g, c, all, err));
    all->incomplete = many;
    bool only_positives = n_train == 1 && !many && p->values > p->tokens && boolean_of(all->v[0]) == BOOLEAN_YES &&
                          (p->tokens || p->present < p->rows);
    if (!only_positives && all_numbers(p, all)) {
        label_of_numbers(g, c, t);
        return ST_OK;
    }
    if (*strays) t->present = guess_print(g, "%s not in [%s]", guess_quoted(g, c->name), strays);
    return label_of_strings(g, c, t, all, n_train, err);
}

/* ---- label expressions that compare with a string ---- */

/* Extends a label that compares with `text`, by == or in, to match `other` too. Returns
 * NULL if the label has no such comparison. */
static const char *also_match(struct guess *g, const char *label, const char *text, const char *other)
{
    static const char quotes[] = "\"'";
    const char *more = guess_constant(g, other);
    for (size_t i = 0; i < 2; i++) {
        const char *constant = guess_print(g, "%c%s%c", quotes[i], text, quotes[i]);
        const char *at = strstr(label, constant), *sign = at;
        if (!at) continue;
        while (sign > label && sign[-1] == ' ') sign--;
        if (sign > label && (sign[-1] == '[' || sign[-1] == ','))
            return guess_print(g, "%.*s%s, %s", (int)(at - label), label, more, at);
        if (sign - label >= 2 && !memcmp(sign - 2, "==", 2))
            return guess_print(g, "%.*sin [%s, %s]%s", (int)(sign - 2 - label), label, constant, more,
                               at + strlen(constant));
    }
    return NULL;
}

enum status guess_label_spelling(struct guess *g, const struct guess_column *c, struct guess_task *t, struct error *err)
{
    const struct guess_profile *p = c->profile;
    if (guess_is_number(p)) return ST_OK;
    struct label_values *all = &(struct label_values){0};
    add_train(p, all);
    size_t n_train = all->n_spellings;
    TRY(add_eval(g, c, all, err));
    for (size_t i = n_train; i < all->n_spellings; i++) {
        char other[BOOLEAN_TEXT], text[BOOLEAN_TEXT];
        for (size_t k = 0; k < n_train; k++) {
            (void)boolean_fold(raw_text_of(all->spellings[i]), other);
            (void)boolean_fold(raw_text_of(all->spellings[k]), text);
            if (strcmp(text, other) != 0) continue;
            const char *label = also_match(g, t->label, all->spellings[k], all->spellings[i]);
            lower(all->spellings[k], text);
            lower(all->spellings[i], other);
            if (!label && strcmp(text, other) != 0) label = also_match(g, t->label, text, other);
            if (!label) continue;
            t->label = label;
            t->note = "The label also matches the spelling in the evaluation files.";
            break;
        }
    }
    return ST_OK;
}
