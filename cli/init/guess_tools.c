/* Helpers that all stages of `mtps init` share: texts owned by a struct guess, lookups, and names as expressions
 * write them. */
#include <assert.h>
#include <ctype.h>
#include <math.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/write/guess_text.h"
#include "common/base/text/number.h"
#include "common/base/containers/key_sort.h"
#include "common/base/os/control_group.h"
#include "common/base/text/shell_quote.h"
#include "data/feature/task_boost.h"

const char *const guess_encodings[] = {
    [ENCODING_UTF8] = "utf-8",    [ENCODING_LATIN1] = "latin1", [ENCODING_UTF16] = "utf-16",
    [ENCODING_CP1252] = "cp1252", [ENCODING_CP1250] = "cp1250", [ENCODING_CP1251] = "cp1251",
    [ENCODING_GBK] = "gbk",       [ENCODING_BIG5] = "big5",     [ENCODING_SHIFT_JIS] = "shift-jis",
    [ENCODING_EUC_KR] = "euc-kr"};

const char guess_outcome[] = "its name suggests an outcome, unknown at prediction time";

enum status guess_no_memory(struct error *err)
{
    return mem_error(err, "the draft configuration", sizeof(struct guess));
}

enum status guess_status(const struct guess *g, enum status st, struct error *err)
{
    TRY(arena_status(g->arena, "the draft configuration", err));
    return st;
}

struct guess_column *guess_find(const struct guess *g, const char *name)
{
    if (g->n_columns && g->index.n == g->n_columns) {
        uint32_t i = text_set_find(&g->index, (struct text){name, strlen(name)});
        return i == SET_NONE ? NULL : &g->columns[i];
    }
    /* Searches linearly, because the importers make columns without an index of their names. */
    for (size_t i = 0; i < g->n_columns; i++)
        if (!strcmp(g->columns[i].name, name)) return &g->columns[i];
    return NULL;
}

const char *guess_print(struct guess *g, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    int n = vsnprintf(NULL, 0, fmt, args);
    va_end(args);
    char *text = n < 0 ? NULL : arena_take(g->arena, (size_t)n + 1, 1);
    if (!text) return "";
    va_start(args, fmt);
    vsnprintf(text, (size_t)n + 1, fmt, args);
    va_end(args);
    return text;
}

const char *guess_copy(struct guess *g, const char *text)
{
    return text ? guess_print(g, "%s", text) : NULL;
}

const char *guess_keep(struct guess *g, struct text t)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the arena, which copies of `g` share */
    pthread_mutex_lock(&lock);
    const char *copy = arena_strndup(g->arena, t.s, t.n);
    pthread_mutex_unlock(&lock);
    return copy ? copy : "";
}

const char *guess_append(struct guess *g, const char *list, const char *separator, const char *item)
{
    assert(item);
    if (!list || !*list) return guess_copy(g, item);
    return guess_print(g, "%s%s%s", list, separator, item);
}

const char *guess_both(struct guess *g, const char *a, const char *b)
{
    return b ? guess_append(g, a, " and ", b) : a;
}

const char *guess_take(struct guess *g, struct buffer *b)
{
    char *text;
    size_t bytes = b->n + 1;
    if (buffer_take(b, &text, NULL) != ST_OK) text = NULL;
    return arena_own(g->arena, text, bytes, 1) ? text : "";
}

const char *guess_quoted(struct guess *g, const char *name)
{
    static const char *const words[] = {"and", "or", "not", "in", "true", "false", "missing"};
    bool plain = !isdigit((unsigned char)name[0]);
    for (const char *c = name; *c; c++) plain &= isalnum((unsigned char)*c) || *c == '_' || (unsigned char)*c >= 0x80;
    plain &= !guess_contains(words, sizeof words / sizeof *words, name);
    if (plain) return name;
    struct buffer b = {0};
    buffer_puts(&b, "`");
    for (const char *c = name; *c; c++) buffer_printf(&b, *c == '`' ? "%c`" : "%c", *c);
    buffer_puts(&b, "`");
    return guess_take(g, &b);
}

const char *guess_label_option(struct guess *g, const char *column, const char *text)
{
    struct buffer rule = {0};
    buffer_printf(&rule, "%s == \"", guess_quoted(g, column));
    for (const char *c = text; *c; c++)
        if (*c == '\n' || *c == '\t')
            buffer_puts(&rule, *c == '\n' ? "\\n" : "\\t");
        else
            buffer_printf(&rule, "%s%c", *c == '"' || *c == '\\' ? "\\" : "", *c);
    buffer_puts(&rule, "\"");
    return guess_print(g, "--label %s", shell_word(guess_take(g, &rule)).text);
}

const char *guess_number(struct guess *g, double x)
{
    if (x == floor(x) && fabs(x) < 1e15) return guess_print(g, "%.0f", x);
    char text[64];
    return guess_copy(g, number_print_real(x, text, sizeof text));
}

const char *guess_constant(struct guess *g, const char *text)
{
    char *out = arena_take(g->arena, 2 * strlen(text) + 3, 1), *at = out;
    if (!out) return "";
    *at++ = '"';
    for (const char *c = text; *c; c++) {
        if (*c == '"' || *c == '\\') *at++ = '\\';
        *at++ = *c;
    }
    *at++ = '"';
    *at = '\0';
    return out;
}

enum status guess_copy_list(struct guess *g, const char *const *v, size_t n, struct list_cfg *out, struct error *err)
{
    const char **copy = arena_take(g->arena, n + 1, sizeof *copy);
    if (!copy) return guess_no_memory(err);
    for (size_t i = 0; i < n; i++) copy[i] = guess_copy(g, v[i]);
    *out = (struct list_cfg){copy, n, {0}};
    return guess_status(g, ST_OK, err);
}

bool guess_contains(const char *const *v, size_t n, const char *text)
{
    for (size_t i = 0; i < n; i++)
        if (!strcmp(v[i], text)) return true;
    return false;
}

size_t guess_threads(uint64_t rows)
{
    enum { FEWEST_ROWS = 10000 };
    return rows < FEWEST_ROWS ? 1 : usable_cores();
}

/* Returns an integer that sorts as the value's number does. Adding 0 turns -0 into 0. */
static uint64_t rank_of(const struct tally_value *v)
{
    const double x = v->number + 0.0;
    uint64_t bits;
    memcpy(&bits, &x, sizeof bits);
    return x < 0 ? ~bits : bits | UINT64_C(1) << 63;
}

KEY_SORT_DEFINE(sort_by_rank, struct tally_value, rank_of)

void guess_sort_with(struct tally_value *v, struct tally_value *scratch, size_t n)
{
    sort_by_rank(v, scratch, n);
}

enum status guess_sort(struct tally_value *v, size_t n, struct error *err)
{
    struct tally_value *scratch = mem_array(n + 1, sizeof *v);
    if (!scratch) return mem_error(err, "sorted values", n * sizeof *v);
    sort_by_rank(v, scratch, n);
    mem_free(scratch);
    return ST_OK;
}

const char *guess_label_advice(const struct guess *g)
{
    return g->picked ? "; also name the labels with --label, or the draft becomes a feed" : "";
}

enum status guess_leave_out(struct guess_column *c, const char *why)
{
    assert(why);
    c->kind = GUESS_OUT;
    c->why = why;
    return ST_OK;
}

void guess_unsupported(struct guess *g, const char *what, const char *name, const char *why)
{
    struct buffer b = {0};
    if (name && *name) what = guess_append(g, what, " ", name);
    text_clean(&b, guess_print(g, "#   %s    %s", what, why));
    buffer_puts(&b, "\n");
    const char *line = guess_take(g, &b);
    if (!g->unsupported.n || !strstr(g->unsupported.text, line)) buffer_puts(&g->unsupported, line);
}

bool guess_has_wide_part(const struct guess_plan *p)
{
    static const char *const types[] = {"fm", "deepfm", "wide_deep"};
    return guess_contains(types, sizeof types / sizeof *types, p->type);
}

static double binary_spread(const struct guess_task *t)
{
    double rate = t->loss == LOSS_BCE && t->labelled ? t->sum / (double)t->labelled : 0;
    return task_boost_slope(rate);
}

double guess_task_weight(const struct guess *g, const struct guess_task *t)
{
    double own = binary_spread(t), most = own;
    for (size_t k = 0; k < g->n_tasks; k++) most = fmax(most, binary_spread(&g->tasks[k]));
    return task_boost_as_weight(own, most);
}
