/* What is to be learnt: the labels that were asked for, or those that stand out. */
#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "common/base/text/nearest.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

/* A label that is picked without being asked for has at least so many rows of
 * either kind, or one in so many of all. */
enum { ENOUGH_ROWS = 10, ENOUGH_SHARE = 200 };
enum { MOST_PICKED = 12, MOST_LISTED = 12, MAX_NAME = 64 };

/* ---- what a column offers as a label ---- */

/* Its rows of the rarer of two values; 0 when it has not just two. */
static uint64_t rarer(const struct guess_profile *p)
{
    size_t two[2];
    return guess_two_values(p, two);
}

/* ---- labels that were asked for ---- */

/* NAME of NAME=EXPRESSION, or 0. */
static size_t given_name(const char *text)
{
    size_t n = 0;
    while (isalnum((unsigned char)text[n]) || text[n] == '_' || text[n] == '-' ||
           (unsigned char)text[n] >= 0x80)
        n++;
    return text[n] == '=' && text[n + 1] != '=' ? n : 0;
}

bool guess_labels_read(const struct guess *g, const struct guess_request *q, const char *column)
{
    bool reads = guess_contains(q->labels.v, q->labels.n, column);
    for (size_t k = 0; k < q->labels.n && !reads; k++) {
        const size_t n = given_name(q->labels.v[k]);
        const struct text_cfg label = {q->labels.v[k] + (n ? n + 1 : 0), {"--label", 1, 1}, &g->data.values};
        struct expr *e;
        reads = !strcmp(label.text, column);
        if (expr_parse(&label, NULL, 0, &e, NULL) != ST_OK) continue;
        for (size_t i = 0; i < expr_n_columns(e); i++) reads |= !strcmp(expr_column(e, i), column);
        expr_destroy(e);
    }
    return reads;
}

/* "rating >= 4" -> rating_ge_4. */
static const char *name_of_expression(struct guess *g, const char *text)
{
    static const struct {
        const char *sign, *word;
    } signs[] = {{">=", "ge"},  {"<=", "le"}, {"==", "is"},
                 {"!=", "not"}, {">", "gt"},  {"<", "lt"}};
    char name[MAX_NAME];
    size_t n = 0;
    while (*text && n + 8 < sizeof name) {
        const char *word = NULL;
        size_t used = 1;
        for (size_t i = 0; i < 6 && !word; i++)
            if (!strncmp(text, signs[i].sign, strlen(signs[i].sign))) {
                word = signs[i].word;
                used = strlen(signs[i].sign);
            }
        bool letter = isalnum((unsigned char)*text) || *text == '_';
        if (!letter && n && name[n - 1] != '_') name[n++] = '_';
        if (word) n += (size_t)sprintf(name + n, "%s_", word);
        if (letter) name[n++] = *text;
        text += used;
    }
    while (n && name[n - 1] == '_') n--;
    return n ? guess_print(g, "%.*s", (int)n, name) : "task";
}

/* The column's name, if a task may have it. */
static const char *name_of_column(struct guess *g, const struct guess_column *c)
{
    bool valid = strlen(c->name) <= 255;
    for (const char *at = c->name; *at; at++) valid &= *at != '/' && (unsigned char)*at >= ' ';
    if (!strcmp(c->name, "mean") || !strcmp(c->name, "shared"))
        return guess_print(g, "%s_task", c->name);
    return valid ? c->name
                 : guess_print(g, "%s_%zu", name_of_expression(g, c->name),
                               (size_t)(c - g->columns) + 1);
}

/* Columns that the label reads are not inputs, unless guess_leaks() clears one of
 * several. */
static enum status label_of_expression(struct guess *g, struct guess_task *t,
                                       struct error *err)
{
    struct expr *e, *any;
    const struct text_cfg text = {t->label, {"--label", 1, 1}, &g->data.values};
    enum status st = expr_parse(&text, g->names, g->n_columns, &e, err);
    if (st == ST_USAGE && expr_parse(&text, NULL, 0, &any, NULL) == ST_OK) {
        expr_destroy(any); /* only a column is unknown */
        return raw_columns_tell(g->found, g->cause, err);
    }
    TRY(st);
    if (expr_gives_string(e))
        st = error_set(
            err, ST_USAGE,
            "the label expression '%s' gives a string, but a label must be a number",
            t->label);
    if (!expr_n_columns(e))
        st = error_set(err, ST_USAGE, "the label '%s' reads no column; a comma separates labels, "
                       "so write numbers with a decimal point", t->label);
    for (size_t i = 0; st == ST_OK && i < expr_n_columns(e); i++) {
        struct guess_column *c = guess_find(g, expr_column(e, i));
        c->read = true;
        c->doubt = guess_print(g, "the label %s is computed from it", t->name);
        if (expr_n_columns(e) == 1 && c->kind != GUESS_LABEL) guess_leave_out(c, c->doubt);
        st = guess_label_spelling(g, c, t, err);
    }
    expr_destroy(e);
    return st;
}

/* city -> city_Bonn, city_Koeln ...: a task a value. */
static enum status add_classes(struct guess *g, struct guess_column *c, struct error *err)
{
    const struct guess_profile *p = c->profile;
    if (p->most != 1 || p->tally.n_more || p->tally.n > SHOWN_TEXTS)
        return error_set(err, ST_USAGE,
                         "label '%s': --each-class supports at most %d classes, and only "
                         "one value per row",
                         c->name, SHOWN_TEXTS);
    c->kind = GUESS_LABEL;
    c->read = true;
    for (size_t i = 0; i < p->tally.n; i++) {
        if (guess_token(raw_text_of(p->texts[i])) != SIZE_MAX) continue;
        struct guess_task *t = &g->tasks[g->n_tasks++];
        const char *constant = guess_constant(g, p->texts[i]);
        const char *name = guess_print(g, "%s %s", c->name, p->texts[i]);
        t->name = name_of_expression(g, name);
        t->label = guess_print(g, "%s == %s", guess_quoted(g, c->name), constant);
        TRY(guess_label_spelling(g, c, t, err));
        for (size_t k = 0; k + 1 < g->n_tasks; k++)
            if (!strcmp(g->tasks[k].name, t->name))
                t->name = guess_print(g, "%s_%zu", t->name, i + 1);
    }
    return ST_OK;
}

static bool has_classes(const struct guess_request *q, const struct guess_column *c)
{
    return q->each_class && c->profile->tally.n > 2;
}

static enum status add_asked(struct guess *g, const struct guess_request *q,
                             const char *text, struct error *err)
{
    if (guess_find(g, text) && has_classes(q, guess_find(g, text)))
        return add_classes(g, guess_find(g, text), err);
    struct guess_task *t = &g->tasks[g->n_tasks++];
    struct guess_column *c = guess_find(g, text);
    size_t n = c ? 0 : given_name(text);
    t->name = c   ? name_of_column(g, c)
              : n ? guess_print(g, "%.*s", (int)n, text)
                  : name_of_expression(g, text);
    for (size_t i = 0; i + 1 < g->n_tasks; i++)
        if (!strcmp(g->tasks[i].name, t->name))
            return error_set(
                err, ST_USAGE,
                "two labels have the name '%s'; rename one with --label NAME=EXPRESSION",
                t->name);
    if (c) return guess_label(g, c, t, err);
    if (n && (c = guess_find(g, text + n + 1))) return guess_label(g, c, t, err);
    t->label = n ? text + n + 1 : text;
    return label_of_expression(g, t, err);
}

/* The length up to the first comma outside brackets and quotes. */
static size_t first_label(const char *text)
{
    const char *c = text;
    for (int depth = 0, quote = 0; *c; c++) {
        if (*c == ',' && !depth && !quote) break;
        if (quote && *c == '\\' && c[1]) c++;
        else if (quote ? *c == quote : strchr("\"'`", *c) != NULL) quote = quote ? 0 : *c;
        else if (!quote) depth += (*c == '(' || *c == '[') - (*c == ')' || *c == ']');
    }
    return (size_t)(c - text);
}

enum status guess_split_labels(struct guess *g, struct guess_request *q, struct error *err)
{
    struct raw_columns known;
    struct list_cfg labels = {0};
    size_t n_commas = 0;
    for (size_t i = 0; i < q->labels.n; i++)
        for (const char *c = q->labels.v[i]; *c; c++) n_commas += *c == ',';
    if (!n_commas) return ST_OK;
    if (!ARENA_ARRAY(g->arena, labels.v, q->labels.n + n_commas)) return guess_no_memory(err);
    TRY(raw_columns_read(&g->data, &g->data.train, &known, err));
    for (size_t i = 0; i < q->labels.n; i++)
        for (const char *text = q->labels.v[i]; *text; text += strspn(text, ", ")) {
            size_t name = given_name(text);
            bool is_column = guess_contains(known.names, known.n, name ? text + name + 1 : text);
            size_t n = is_column ? strlen(text) : first_label(text);
            labels.v[labels.n++] = guess_print(g, "%.*s", (int)n, text);
            text += n;
        }
    raw_columns_close(&known);
    q->labels = labels;
    return ST_OK;
}

/* The readers ask a source's settings which columns a file may lack, and need only its tasks for that. */
enum status guess_allow_absent_labels(struct guess *g, const struct guess_request *q, struct error *err)
{
    if (q->labels.n < 2) return ST_OK; /* each file needs one label */
    struct settings *s = arena_take(g->arena, 1, sizeof *s);
    if (!s || !ARENA_ARRAY(g->arena, s->tasks, q->labels.n)) return guess_no_memory(err);
    for (; s->n_tasks < q->labels.n; s->n_tasks++) {
        const char *text = q->labels.v[s->n_tasks];
        const size_t n = given_name(text);
        s->tasks[s->n_tasks].name = n ? guess_print(g, "%.*s", (int)n, text) : text;
        s->tasks[s->n_tasks].label.text = n ? text + n + 1 : text;
    }
    g->data.train.settings = s;
    return ST_OK;
}

/* ---- labels that stand out ---- */

/* What a column is called as an outcome, if it can be a label; 0: it cannot. */
static unsigned outcome_of(const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    unsigned hints = guess_hints(c->name);
    if (p->most != 1) return 0;
    if (rarer(p)) return hints & HINT_OUTCOME ? HINT_OUTCOME : HINT_ID;
    if (guess_is_number(p) && p->tally.n > 1 && hints & (HINT_AMOUNT | HINT_OUTCOME))
        return HINT_AMOUNT;
    return 0;
}

bool guess_may_be_label(const struct guess_column *c)
{
    return outcome_of(c) != 0;
}

/* May it be picked as a label of this kind? */
static bool is_good(const struct guess_column *c, unsigned kind)
{
    uint64_t n = rarer(c->profile);
    return outcome_of(c) == kind && (kind == HINT_AMOUNT || n >= ENOUGH_ROWS ||
                                     n * ENOUGH_SHARE >= c->profile->rows);
}

enum status guess_pick_outcome(struct guess *g, struct guess_column *c, struct guess_task t, struct error *err)
{
    const struct guess_profile *p = c->profile;
    size_t two[2];
    const uint64_t n = guess_two_values(p, two);
    if (!is_good(c, outcome_of(c))) return ST_OK;
    t.name = name_of_column(g, c);
    t.picked = c->name;
    t.is_nearly_always = n && 100 * n < p->present && values_truth(raw_text_of(p->texts[two[0]])) == 1 &&
                         values_truth(raw_text_of(p->texts[two[1]])) == 0;
    g->tasks[g->n_tasks] = t;
    return guess_label(g, c, &g->tasks[g->n_tasks++], err);
}

static size_t count_kind(const struct guess *g, unsigned kind)
{
    size_t n = 0;
    for (size_t i = 0; i < g->n_columns; i++) n += is_good(&g->columns[i], kind);
    return n;
}

static enum status none_stands_out(struct guess *g, struct error *err)
{
    const char *list = "";
    size_t n = 0;
    static const unsigned order[] = {HINT_OUTCOME, HINT_AMOUNT, HINT_ID};
    for (size_t k = 0; k < 3; k++)
        for (size_t i = 0; i < g->n_columns; i++) {
            if (outcome_of(&g->columns[i]) != order[k]) continue;
            if (n++ < MOST_LISTED) list = guess_append(g, list, ", ", g->names[i]);
        }
    if (!n)
        error_set(err, ST_USAGE,
                  "no --label was given, and no column is binary or has a typical label "
                  "name such as click or rating");
    else
        error_set(err, ST_USAGE,
                  "no --label was given, and no column is clearly the label; the "
                  "candidates are: %s%s",
                  list, n > MOST_LISTED ? ", ..." : "");
    return error_hint(err, ST_USAGE,
                      "choose the label with --label COLUMN, or with an expression such "
                      "as --label 'rating >= 4'; for retrieval, give --user and --item");
}

static enum status pick(struct guess *g, struct error *err)
{
    static const struct {
        unsigned kind;
        size_t most;
        const char *what;
    } ways[] = {{HINT_OUTCOME, MOST_PICKED, "a binary column with a typical label name"},
                {HINT_AMOUNT, 1, "the only numeric column with a typical label name"},
                {HINT_ID, 1, "the only column with exactly two values"}};
    g->tasks = arena_take(g->arena, g->n_columns, sizeof *g->tasks);
    if (!g->tasks) return guess_no_memory(err);
    /* The click in a log of plays is nearly always 1, and must not hide the watch time. */
    for (size_t w = 0, n_useful = 0; !n_useful && w < (g->n_tasks ? 2 : 3); w++) {
        if (count_kind(g, ways[w].kind) > ways[w].most) break;
        for (struct guess_column *c = g->columns; c < g->columns + g->n_columns; c++) {
            if (!is_good(c, ways[w].kind)) continue;
            TRY(guess_pick_outcome(g, c, (struct guess_task){0}, err));
            n_useful += !g->tasks[g->n_tasks - 1].is_nearly_always;
            g->picked = ways[w].what;
        }
    }
    return g->n_tasks ? ST_OK : none_stands_out(g, err);
}

enum status guess_tasks(struct guess *g, const struct guess_request *q, struct error *err)
{
    if (!q->labels.n) return pick(g, err);
    size_t most = q->labels.n * (q->each_class ? SHOWN_TEXTS : 1);
    g->tasks = arena_take(g->arena, most, sizeof *g->tasks);
    if (!g->tasks) return guess_no_memory(err);
    for (size_t i = 0; i < q->labels.n; i++) TRY(add_asked(g, q, q->labels.v[i], err));
    return ST_OK;
}
