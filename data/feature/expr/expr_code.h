/* What an expression is parsed to: postfix instructions for a small stack.
 * Only data/feature/expr, data/feature/ranking and the formulas of losses read it.
 *
 *   duration_ms > 0 and tab in [1, 2]
 *     COLUMN 0 | CONST 0 | GREATER | TEST_AND -> end | COLUMN 1 | IN list 0 | AND | end
 */
#ifndef MTPS_DATA_FEATURE_EXPR_EXPR_CODE_H
#define MTPS_DATA_FEATURE_EXPR_EXPR_CODE_H

#include <math.h>

#include "common/base/mem.h"
#include "data/feature/expr/expr.h"

enum {
    EXPR_NESTING = 64, /* parentheses and calls in one another */
    EXPR_STACK = 256,  /* values on the stack at once */
    EXPR_TEXT_MAX = 64 * 1024
};

/* The order matters: expr_eval.c asks for ranges (arithmetic, comparison, functions
 * of numbers up to OP_CLIP, then those of texts and times). Other folders use the
 * functions below. */
enum expr_op {
    /* arg: column, constant, list of constants, place to jump to */
    OP_COLUMN,
    OP_CONST,
    OP_IN,
    OP_NOT_IN,
    OP_TEST_AND, /* false on top decides an `and`: jump; else go on */
    OP_TEST_OR,
    OP_TEST_COALESCE, /* not missing: jump; else pop */
    OP_TEST_MISSING,  /* missing: jump */
    OP_TEST_IF,       /* pops; false: jump */
    OP_JUMP,
    OP_AND,
    OP_OR,
    OP_NOT,
    OP_ADD,
    OP_SUB,
    OP_MUL,
    OP_DIV,
    OP_MOD,
    OP_NEG,
    OP_EQUAL,
    OP_NOT_EQUAL,
    OP_LESS,
    OP_LESS_EQUAL,
    OP_GREATER,
    OP_GREATER_EQUAL,
    /* functions; n_args where it varies */
    OP_ABS,
    OP_FLOOR,
    OP_CEIL,
    OP_ROUND,
    OP_SQRT,
    OP_EXP,
    OP_LOG,
    OP_LOG2,
    OP_LOG1P,
    OP_POW,
    OP_MIN,
    OP_MAX,
    OP_CLIP,
    OP_IS_MISSING,
    OP_N_ITEMS,
    OP_ITEM,
    OP_HAS_ITEM,
    OP_ITEM_EQUALS, /* == with a list on its left; arg: the column that has its form */
    OP_EQUALS_ITEM, /* the same with the list on its right */
    OP_CONTAINS,
    OP_CONCAT,
    OP_STRIP_CURRENCY,
    OP_LOWER,
    OP_SUBSTR,
    OP_HASH,
    OP_HOUR,
    OP_WEEKDAY,
    OP_DATE,
    OP_SECONDS,
    OP_NEWEST, /* it is replaced before rows are read (data/prepared/read/newest.h) */
    OP_IF,
    OP_COALESCE /* known to the parser only */
};

static inline bool expr_op_is_jump(enum expr_op op)
{
    return op >= OP_TEST_AND && op <= OP_JUMP;
}

/* Whether it is a comparison, `and`, `or` or `not`. */
static inline bool expr_op_is_logical(enum expr_op op)
{
    return (op >= OP_AND && op <= OP_NOT) || (op >= OP_EQUAL && op <= OP_GREATER_EQUAL);
}

/* Whether it is a function of texts, lists or times. */
static inline bool expr_op_reads_text(enum expr_op op)
{
    return op >= OP_N_ITEMS && op <= OP_DATE;
}

static inline bool expr_op_reads_time(enum expr_op op)
{
    return op >= OP_HOUR && op <= OP_SECONDS;
}

/* Whether it reads the items of a list, or a part of a text. */
static inline bool expr_op_looks_inside(enum expr_op op)
{
    return (op >= OP_N_ITEMS && op <= OP_CONTAINS) || op == OP_SUBSTR;
}

static inline bool expr_op_gives_text(enum expr_op op)
{
    return op == OP_ITEM || (op >= OP_CONCAT && op <= OP_SUBSTR);
}

/* What is asked of a column that is read as a number: its n_args. A text that is no number
 * may answer. */
enum expr_ask { ASK_NUMBER, ASK_TRUTH, ASK_TIME };

struct expr_instr {
    uint16_t op;
    uint16_t n_args;
    uint32_t arg;
};

/* The values that an instruction takes off the stack for the rows that go straight on. All but jumps
 * then push one. */
static inline size_t expr_n_taken(const struct expr_instr *at)
{
    const enum expr_op op = (enum expr_op)at->op;
    if (op == OP_TEST_COALESCE || op == OP_TEST_IF || op == OP_JUMP) return 1;
    return op == OP_COLUMN ? 0 : op == OP_AND || op == OP_OR ? 2 : at->n_args;
}

/* A value on the stack. */
struct expr_cell {
    enum value_kind kind;
    union {
        int64_t i;
        double f;
        const char *s;
    } u;
    size_t n; /* bytes of a string; upper half of a WIDE number */
};

struct expr_list {
    uint32_t first, n;              /* constants */
    size_t items_of;                /* 1 + the column of a list that is tested; else 0 */
    const struct expr_cell *sorted; /* [n] the constants, with texts spelt as ids */
    size_t site;
};

struct expr_column {
    const char *name;
    bool is_string;
    struct expr_list_form form;
};

/* A place that may misread values (expr_watch.h): a function of times, ==, != or `in`. */
struct expr_site {
    struct text operand; /* the time or the left side, as it is written */
    struct text whole;   /* the comparison */
    uint32_t type;       /* the operand's variable, while the expression is parsed */
    bool is_untyped;     /* no use says whether the operand is a number or a string */
};

struct expr {
    const struct values_cfg *values; /* how columns are read; borrowed */
    struct arena *arena;             /* owns the arrays and strings */
    struct expr_instr *code;
    size_t n_code;
    size_t depth; /* most values on the stack */
    struct expr_cell *constants;
    struct expr_list *lists;
    struct expr_column *columns;
    size_t n_columns;
    struct expr_site *sites; /* the first is the whole expression; `arg` numbers the others */
    bool is_column, gives_string;
};

/* ---- values (expr_value.c) ---- */

static inline struct expr_cell expr_cell_int(int64_t i)
{
    return (struct expr_cell){.kind = VALUE_INT, .u.i = i};
}

static inline struct expr_cell expr_cell_missing(void)
{
    return (struct expr_cell){.kind = VALUE_MISSING};
}

static inline struct expr_cell expr_cell_string(const char *s, size_t n)
{
    return (struct expr_cell){.kind = VALUE_STRING, .u.s = s, .n = n};
}

/* Missing unless finite: no expression gives inf or nan. */
static inline struct expr_cell expr_cell_float(double f)
{
    if (!isfinite(f)) return expr_cell_missing();
    return (struct expr_cell){.kind = VALUE_FLOAT, .u.f = f};
}

/* The whole number f as an integer when it fits, else as a float. */
struct expr_cell expr_cell_whole(double f);
struct expr_cell expr_cell_wide(__int128 i); /* INT where it fits */
__int128 expr_cell_whole_value(const struct expr_cell *c); /* of INT or WIDE */
/* -1, 0, 1: exactly, also between integers and floats; strings by bytes. Both
 * are numbers or both are strings. */
int expr_cell_compare(const struct expr_cell *a, const struct expr_cell *b);
struct value expr_cell_value(const struct expr_cell *c);

static inline struct expr_cell expr_cell_of(const struct value *v)
{
    switch (v->kind) {
    case VALUE_INT:
        return expr_cell_int(v->i);
    case VALUE_FLOAT:
        return expr_cell_float(v->f);
    case VALUE_STRING:
        return expr_cell_string(v->s.s, v->s.n);
    case VALUE_WIDE:
        return (struct expr_cell){.kind = VALUE_WIDE, .u.i = v->i, .n = (size_t)v->high};
    case VALUE_MISSING:
        break;
    }
    return expr_cell_missing();
}

/* Not of a string. */
static inline double expr_cell_number(const struct expr_cell *c)
{
    if (c->kind == VALUE_WIDE) return (double)expr_cell_whole_value(c);
    return c->kind == VALUE_INT ? (double)c->u.i : c->u.f;
}

/* ---- memory of one evaluation (expr_text.c) ---- */

/* Valid until the next expr_text_reset. NULL when out of memory. */
char *expr_text_take(struct expr_scratch *s, size_t n) MUST_USE;
void expr_text_reset(struct expr_scratch *s);
void expr_text_unread(struct expr_scratch *s, struct text t); /* for expr_unread_time() */
struct expr_cell *expr_text_stack(struct expr_scratch *s); /* [-1 .. EXPR_STACK) */
struct expr_watch *expr_text_watch(struct expr_scratch *s);

/* ---- misread values (expr_watch.c) ---- */

struct expr_watch {
    void (*warn)(void *arg, const char *line); /* NULL: nothing is watched */
    void *arg;
    struct watched_site *sites;
    size_t n, capacity;
};
/* These take an index into e->sites, and do nothing unless the scratch is watched. */
void expr_watch_read_time(struct expr_scratch *s, const struct expr *e, size_t site,
                          const struct expr_cell *time, double seconds);
/* Whether the site's further Unix times in seconds would tell nothing. */
bool expr_watch_knows_times(struct expr_scratch *s, const struct expr *e, size_t site);
/* Takes a string and the others[n] that it does not equal. */
void expr_watch_unequal(struct expr_scratch *s, const struct expr *e, size_t site, struct text a,
                        const struct expr_cell *others, size_t n);

/* ---- membership (expr_list.c); all give false when out of memory ---- */

/* Fills `sorted` of each list of a finished expression. */
bool expr_list_sort_all(struct expr *e, size_t n_lists) MUST_USE;
/* Runs `in`, `not in`, has_item() or a comparison with a list, and replaces args[0] with the result.
 * Any argument may be missing. The steps of splitting a list are added to `steps`, unless that is NULL. */
bool expr_list_test(const struct expr *e, const struct expr_instr *at, struct expr_scratch *scratch,
                    struct expr_steps *steps, struct expr_cell *args) MUST_USE;

/* ---- work (expr_steps.c) ---- */

/* The steps that an instruction will take. `top` is the topmost value of the stack. */
uint64_t expr_steps_of(const struct expr *e, const struct expr_instr *at, const struct value *columns,
                       const struct expr_cell *top);

/* ---- functions on strings and times (expr_text.c, expr_time.c) ---- */

/* args: the n arguments, none missing. False when out of memory. */
bool expr_text_concat(struct expr_scratch *s, const struct expr_cell *args, size_t n, struct expr_cell *out) MUST_USE;
bool expr_text_lower(struct expr_scratch *s, const struct expr_cell *arg, struct expr_cell *out) MUST_USE;
bool expr_text_strip_currency(struct expr_scratch *s, const struct expr_cell *args, struct expr_cell *out) MUST_USE;
struct expr_cell expr_text_n_items(const struct expr_cell *args);
struct expr_cell expr_text_item(const struct expr_cell *args);
/* The same two of values that are normalized: item == NULL counts. */
bool expr_text_list(struct expr_scratch *s, const struct expr_cell *args, const struct expr_cell *item,
                    struct expr_cell *out) MUST_USE;
struct expr_cell expr_text_contains(const struct expr_cell *args);
struct expr_cell expr_text_substr(const struct expr_cell *args, size_t n);
struct expr_cell expr_text_hash(const struct expr_cell *arg);
/* The order of two strings: -1, 0 or 1. Times are ordered as times, however each is spelt, and all
 * else by its bytes. Normalized, a date that can be read in two ways is ST_DATA. */
enum status expr_order_texts(const struct values_cfg *values, struct text a, struct text b, int *order,
                             struct error *err) MUST_USE;
/* OP_HOUR to OP_SECONDS of a time and perhaps an offset in hours. Normalized, a text
 * that is no time is ST_DATA. */
enum status expr_time(const struct expr *e, const struct expr_instr *at, struct expr_scratch *s,
                      const struct expr_cell *args, struct expr_cell *out, struct error *err) MUST_USE;

/* Whether the expression cuts its texts or hands them on, so that 3,0 may be a list and no number. */
bool expr_may_read_lists(const struct expr *e);

#endif
