/* A column as a label: which of its values is 1, also as the evaluation files and the
 * next ones may spell it. The rarer value is never taken because it is rare. */
#include <stdio.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/columns/guess_boolean.h"
#include "common/base/log.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

/* Distinct values of the column in one way of writing them. */
struct texts {
    char v[SHOWN_TEXTS][TRUTH_TEXT];
    bool of_eval[SHOWN_TEXTS]; /* met there alone */
    size_t n;
    char met[SHOWN_TEXTS][TRUTH_TEXT]; /* as they are written */
    size_t n_met;
    bool missing, open; /* a value means missing; there are more, or longer ones */
};

static void add_spelling(struct texts *all, struct text t)
{
    for (size_t i = 0; i < all->n_met; i++)
        if (raw_text_equal(t, raw_text_of(all->met[i]))) return;
    if (all->n_met == SHOWN_TEXTS || t.n >= TRUTH_TEXT) return;
    memcpy(all->met[all->n_met], t.s, t.n);
    all->met[all->n_met++][t.n] = '\0';
}

static void add_text(struct texts *all, struct text t, bool of_eval)
{
    char folded[TRUTH_TEXT];
    if (!t.n || guess_token(t) != SIZE_MAX) {
        all->missing = true;
        return;
    }
    if (!truth_fold(t, folded)) {
        all->open = true;
        return;
    }
    add_spelling(all, t);
    for (size_t i = 0; i < all->n; i++)
        if (!strcmp(all->v[i], folded)) return;
    if (all->n == SHOWN_TEXTS) {
        all->open = true;
        return;
    }
    all->of_eval[all->n] = of_eval;
    strcpy(all->v[all->n++], folded);
}

/* The column's values in the evaluation files, if there are such files. */
static enum status add_eval(struct guess *g, const struct guess_column *c,
                            struct texts *all, struct error *err)
{
    if (!g->data.eval.files.n || source_is_sparse(g->data.train.format)) return ST_OK;
    struct guess view = *g;
    view.data.train = g->data.eval;
    struct guess_head *head;
    const struct raw_row *row = NULL;
    struct raw_columns known;
    TRY(raw_columns_read(&view.data, &view.data.train, &known, err));
    bool there = false;
    for (size_t i = 0; i < known.n; i++) there |= !strcmp(known.names[i], c->name);
    raw_columns_close(&known);
    if (!there) return ST_OK; /* guess_split() says so */
    TRY(guess_head_open(&view, GUESS_ROWS, &c->name, 1, &head, err));
    enum status st;
    while ((st = guess_head_next(head, &row, err)) == ST_OK && row)
        if (row->fields[0].n) add_text(all, row->fields[0].v[0], true);
    guess_head_close(head);
    return st;
}

/* lower(x) in ["yes", ...]: `yes` holds which of the texts are 1. Words that mean yes
 * anywhere stand for one another, so that a file saved again keeps its labels. */
static const char *expression(struct guess *g, const struct guess_column *c,
                              const struct texts *all, const bool *yes, bool gaps)
{
    static const char *const usual[] = {"true", "t", "yes", "y", "1", "1.0"};
    const char *list = "";
    bool says_yes = false;
    size_t n = 0;
    for (size_t i = 0; i < all->n && list; i++) {
        if (!yes[i]) continue;
        says_yes |= truth_of(all->v[i]) == TRUTH_YES;
        list =
            guess_print(g, "%s%s%s", list, n++ ? ", " : "", guess_constant(g, all->v[i]));
    }
    for (size_t k = 0; says_yes && list && k < sizeof usual / sizeof *usual; k++) {
        bool there = false;
        for (size_t i = 0; i < all->n; i++) there |= !strcmp(all->v[i], usual[k]);
        if (!there) list = guess_print(g, "%s, \"%s\"", list, usual[k]);
        n += !there;
    }
    const char *name = guess_quoted(g, c->name);
    if (gaps) name = guess_print(g, "coalesce(%s, \"\")", name);
    if (!list || !name) return NULL;
    return n == 1 ? guess_print(g, "lower(%s) == %s", name, list)
                  : guess_print(g, "lower(%s) in [%s]", name, list);
}

static void lower(const char *text, char out[TRUTH_TEXT])
{
    size_t n = 0;
    for (; text[n] && n + 1 < TRUTH_TEXT; n++)
        out[n] = text[n] >= 'A' && text[n] <= 'Z' ? (char)(text[n] - 'A' + 'a') : text[n];
    out[n] = '\0';
}

/* lower() of the language knows A to Z: texts with other capitals, and those with blanks
 * or a full stop around them, are listed as they stand, too. */
static void add_spellings(struct texts *all, bool *yes)
{
    size_t n = all->n;
    for (size_t i = 0; i < all->n_met; i++) {
        char folded[TRUTH_TEXT], plain[TRUTH_TEXT];
        if (!truth_fold(raw_text_of(all->met[i]), folded)) continue;
        lower(all->met[i], plain);
        for (size_t k = 0; k < n; k++) {
            if (strcmp(all->v[k], folded) != 0 || !strcmp(plain, folded)) continue;
            if (all->n == SHOWN_TEXTS) break;
            yes[all->n] = yes[k];
            strcpy(all->v[all->n++], plain);
            break;
        }
    }
}

static enum status ask(const struct guess_column *c, const struct texts *all,
                       struct error *err)
{
    char list[512] = "";
    size_t at = 0;
    for (size_t i = 0; i < SHOWN_TEXTS && c->profile->texts[i] && at < 400; i++)
        at += (size_t)snprintf(list + at, 80, "%s'%.60s'", at ? ", " : "",
                               c->profile->texts[i]);
    if (all->n > 2 || all->open) {
        error_set(err, ST_USAGE,
                  "label '%s': its values are texts of more than two classes: %s%s",
                  c->name, list, all->open ? ", ..." : "");
        return error_hint(err, ST_USAGE,
                          "--each-class makes a task of each of them; --label '%s == "
                          "\"%s\"' of one",
                          c->name, c->profile->texts[0]);
    }
    error_set(err, ST_USAGE, "label '%s': its values are texts, %s: which of them is 1?",
              c->name, list);
    return error_hint(err, ST_USAGE, "--label '%s == \"%s\"', or the other one", c->name,
                      c->profile->texts[0]);
}

/* Which texts are 1. false: they do not tell. */
static bool decide(const struct texts *all, bool *yes)
{
    size_t n_yes = 0, open[2] = {0}, n_open = 0;
    bool no = false;
    for (size_t i = 0; i < all->n; i++) {
        enum truth truth = truth_of(all->v[i]);
        yes[i] = truth == TRUTH_YES;
        n_yes += yes[i];
        no |= truth == TRUTH_NO;
        if (truth == TRUTH_OPEN && n_open++ < 2) open[n_open - 1] = i;
    }
    if (all->open || !all->n) return false;
    if (!n_open) return n_yes > 0;
    if (all->n == 2) {
        size_t which = truth_of_pair(all->v[0], all->v[1]);
        yes[0] = which == 0;
        yes[1] = which == 1;
        return which < 2;
    }
    /* click, 0 and 0.0; yes and unknown words do not go together. */
    if (n_open == 1 && no && !n_yes) return yes[open[0]] = true;
    return false;
}

/* The evaluation files hold a text that is neither: its rows would count as 0. */
static void warn_of_eval(const struct guess_column *c, struct texts *all)
{
    for (size_t i = 0; i < all->n; i++)
        if (all->of_eval[i] && truth_of(all->v[i]) == TRUTH_OPEN)
            log_line(
                LOG_WARN, "init",
                "label %s: '%s' is met in the evaluation files alone: it counts as 0",
                c->name, all->v[i]);
}

/* Words that a label may hold: True, yes, 0. */
static bool all_truths(const struct texts *all)
{
    for (size_t i = 0; i < all->n; i++)
        if (values_truth(raw_text_of(all->v[i])) < 0) return false;
    for (size_t i = 0; i < all->n_met; i++)
        if (values_truth(raw_text_of(all->met[i])) < 0) return false;
    return true;
}

static enum status of_texts(struct guess *g, const struct guess_column *c,
                            struct guess_task *t, struct texts *all, size_t n_train,
                            struct error *err)
{
    bool yes[SHOWN_TEXTS] = {false};
    struct texts train = *all;
    train.n = n_train;
    if (!decide(&train, yes)) return ask(c, &train, err);
    for (size_t i = n_train; i < all->n; i++) yes[i] = truth_of(all->v[i]) == TRUTH_YES;
    warn_of_eval(c, all);
    bool all_yes = true;
    for (size_t i = 0; i < n_train; i++) all_yes &= yes[i];
    bool gaps = all_yes && (all->missing || c->profile->present < c->profile->rows);
    if (!gaps && all_truths(all)) return ST_OK; /* read as a label as it is */
    add_spellings(all, yes);
    t->label = expression(g, c, all, yes, gaps);
    const char *other = NULL;
    for (size_t i = 0; i < n_train; i++)
        if (!yes[i]) other = all->v[i];
    t->note = gaps    ? "no value counts as 0: the column says only yes"
              : other ? guess_print(g, "the other value is '%s'", other)
                      : "";
    if (!t->note || !t->label) return guess_no_memory(err);
    if (!*t->note) t->note = NULL;
    return ST_OK;
}

static bool is_share(const struct guess_profile *p)
{
    return guess_is_number(p) && p->low >= 0 && p->high <= 1;
}

/* Numbers everywhere, here and in the evaluation files. */
static bool all_numbers(const struct guess_profile *p, const struct texts *all)
{
    struct value v;
    for (size_t i = 0; i < all->n; i++)
        if (all->of_eval[i] && !text_number(raw_text_of(all->v[i]), &v)) return false;
    return guess_is_number(p);
}

enum status guess_label(struct guess *g, struct guess_column *c, struct guess_task *t,
                        struct error *err)
{
    const struct guess_profile *p = c->profile;
    c->kind = GUESS_LABEL;
    c->read = true;
    t->label = c->name;
    if (!p->present || p->most != 1)
        return error_set(err, ST_USAGE, "label '%s': %s", c->name,
                         p->present ? "it has several values in a row"
                                    : "no row that was looked at has a value");
    struct texts *all = arena_take(g->arena, 1, sizeof *all);
    if (!all) return guess_no_memory(err);
    for (size_t i = 0; i < SHOWN_TEXTS && p->texts[i]; i++)
        add_text(all, raw_text_of(p->texts[i]), false);
    all->open |= p->tally.n > SHOWN_TEXTS || p->tally.n_more > 0;
    size_t n_train = all->n;
    bool many = all->open;
    TRY(add_eval(g, c, all, err));
    all->open = many;
    bool says_yes_alone = n_train == 1 && !many && p->values > p->tokens &&
                          truth_of(all->v[0]) == TRUTH_YES &&
                          (p->tokens || p->present < p->rows);
    if (says_yes_alone || !all_numbers(p, all))
        return of_texts(g, c, t, all, n_train, err);
    if (is_share(p) || p->tally.n != 2 || p->tally.n_more || p->tokens) return ST_OK;
    t->label = guess_print(g, "%s == %.17g", guess_quoted(g, c->name), p->high);
    t->note = guess_print(g, "the other value is %g", p->low);
    return t->label && t->note ? ST_OK : guess_no_memory(err);
}

/* ---- labels that compare a text ---- */

/* The label with `other` where it compares with `text`; NULL: it does not, or not by == or in. */
static const char *take_other(struct guess *g, const char *label, const char *text,
                              const char *other)
{
    static const char quotes[] = "\"'";
    const char *more = guess_constant(g, other);
    for (size_t i = 0; more && i < 2; i++) {
        const char *constant = guess_print(g, "%c%s%c", quotes[i], text, quotes[i]);
        const char *at = constant ? strstr(label, constant) : NULL, *sign = at;
        if (!at) continue;
        while (sign > label && sign[-1] == ' ') sign--;
        if (sign > label && (sign[-1] == '[' || sign[-1] == ','))
            return guess_print(g, "%.*s%s, %s", (int)(at - label), label, more, at);
        if (sign - label >= 2 && !memcmp(sign - 2, "==", 2))
            return guess_print(g, "%.*sin [%s, %s]%s", (int)(sign - 2 - label), label,
                               constant, more, at + strlen(constant));
    }
    return NULL;
}

enum status guess_label_spelling(struct guess *g, const struct guess_column *c,
                                 struct guess_task *t, struct error *err)
{
    const struct guess_profile *p = c->profile;
    if (guess_is_number(p)) return ST_OK;
    struct texts *all = arena_take(g->arena, 1, sizeof *all);
    if (!all) return guess_no_memory(err);
    for (size_t i = 0; i < SHOWN_TEXTS && p->texts[i]; i++)
        add_text(all, raw_text_of(p->texts[i]), false);
    size_t n_train = all->n_met;
    TRY(add_eval(g, c, all, err));
    for (size_t i = n_train; i < all->n_met; i++) {
        char other[TRUTH_TEXT], text[TRUTH_TEXT];
        for (size_t k = 0; k < n_train; k++) {
            (void)truth_fold(raw_text_of(all->met[i]), other);
            (void)truth_fold(raw_text_of(all->met[k]), text);
            if (strcmp(text, other) != 0) continue;
            const char *label = take_other(g, t->label, all->met[k], all->met[i]);
            lower(all->met[k], text);
            lower(all->met[i], other);
            if (!label && strcmp(text, other) != 0)
                label = take_other(g, t->label, text, other);
            if (!label) continue;
            t->label = label;
            t->note = "as the evaluation files write it, too";
            break;
        }
    }
    return ST_OK;
}
