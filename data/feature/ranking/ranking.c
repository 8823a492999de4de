/* Compiles the named scores. It goes through the expression parser's postfix code once, with a stack of
 * subexpressions (*parts*). A subexpression that involves no task and no parameter is not compiled, but stays a
 * range of the parser's code. The largest such ranges become the score's *terms*, which are evaluated row by row
 * from the columns, or constants if they read no column. */
#include "data/feature/ranking/ranking_program.h"

#include <math.h>
#include <string.h>

#include "common/base/text/nearest.h"
#include "common/config/config.h"
#include "common/config/rules/rules.h"

struct part {
    size_t begin, end; /* the subexpression's range of the parser's instructions */
    bool is_range;     /* the subexpression reads no task or parameter, so it stays uncompiled */
    bool is_string;
};

/* A call of if() or coalesce() whose last argument has not been read yet. */
struct open_call {
    enum expr_op op;
    size_t end;
};

struct compiler {
    struct ranking *r;
    bool numeric;       /* compiles for ranking_create_numeric() */
    const char **names; /* the names of the tasks, then of the parameters */
    struct expr_scratch *scratch;
    struct error *err;
    /* The index of the named score that is being compiled. The arrays below have one element for each of its
     * instructions. */
    size_t score;
    struct ranking_program *program;
    struct part *parts, *of_step;
    struct open_call *calls;
    size_t n_parts, n_calls;
    struct arena arena;
};

static size_t find_name(const char *const *names, size_t n, const char *name)
{
    size_t i = 0;
    while (i < n && strcmp(names[i], name) != 0) i++;
    return i;
}

static size_t n_names(const struct ranking *r)
{
    return r->settings->n_tasks + r->n_params;
}

static enum status no_memory(struct error *err)
{
    return mem_error(err, "ranking.scores", sizeof(struct ranking));
}

static enum status refuse_strings(const struct compiler *c)
{
    const struct ranking_cfg *cfg = &c->r->settings->ranking;
    const char *name = cfg->scores.key[c->score];
    if (c->numeric) {
        const struct rule_facts facts = {.has = {[TRAIT_ONNX] = true, [TRAIT_TEXT_SCORE] = true}};
        return error_wrap(c->err, rules_check(RULES_EXPORTING, NULL, &facts, c->err), "ranking.scores.%s", name);
    }
    config_fail(c->err, cfg->expr[c->score].at,
                "ranking.scores.%s: a string or a time cannot be computed from a "
                "task or a parameter",
                name);
    return error_hint(c->err, ST_USAGE, "compute strings and times from columns and constants only");
}

/* ---- parts ---- */

static void push(struct compiler *c, struct part part, struct ranking_step step)
{
    struct ranking_program *p = c->program;
    c->parts[c->n_parts++] = c->of_step[p->n_steps] = part;
    p->steps[p->n_steps++] = step;
}

static void push_column(struct compiler *c, size_t at)
{
    const struct expr *e = c->program->expr;
    const struct expr_column *column = &e->columns[e->code[at].arg];
    size_t n_tasks = c->r->settings->n_tasks;
    size_t i = find_name(c->names, n_names(c->r), column->name);
    struct part part = {at, at + 1, i == n_names(c->r), column->is_string};
    bool is_task = i < n_tasks;
    push(c, part,
         (struct ranking_step){.kind = is_task ? RANKING_TASK : RANKING_PARAM, .index = is_task ? i : i - n_tasks});
}

static bool reads_column(const struct expr *e, const struct part *part)
{
    for (size_t at = part->begin; at < part->end; at++)
        if (e->code[at].op == OP_COLUMN) return true;
    return false;
}

static enum status copy_list(struct compiler *c, size_t list, struct ranking_step *step)
{
    const struct expr *e = c->program->expr;
    double *v = arena_take(&c->r->arena, e->lists[list].n, sizeof *v);
    if (!v) return no_memory(c->err);
    for (; step->n_list < e->lists[list].n; step->n_list++)
        v[step->n_list] = expr_cell_number(&e->constants[e->lists[list].first + step->n_list]);
    step->list = v;
    return ST_OK;
}

/* Replaces the topmost n subexpressions on the stack with an operation on them, whose instructions end before `end`. */
static enum status combine(struct compiler *c, enum expr_op op, size_t n, size_t end)
{
    const struct expr *e = c->program->expr;
    const struct part *args = c->parts + (c->n_parts -= n);
    struct part part = {args[0].begin, end, .is_range = true};
    bool branches = op == OP_IF || op == OP_COALESCE, strings = false;
    for (size_t i = 0; i < n; i++) {
        part.is_range &= args[i].is_range && !(c->numeric && reads_column(e, &args[i]));
        strings |= args[i].is_string;
    }
    part.is_string = branches ? strings : expr_op_gives_text(op);
    struct ranking_step step = {.kind = RANKING_OPERATION, .op = op, .n_args = n};
    if (part.is_range)
        c->program->n_steps -= n;
    else if (strings || expr_op_reads_text(op))
        return refuse_strings(c);
    else if (op == OP_IN || op == OP_NOT_IN)
        TRY(copy_list(c, e->code[end - 1].arg, &step));
    push(c, part, step);
    return ST_OK;
}

/* Compiles min() or max() into steps of two arguments: min(a, b, c) becomes min(a, min(b, c)). A call that reads no
 * task or parameter is not compiled, since it is evaluated from the columns. */
static enum status combine_extreme(struct compiler *c, const struct expr_instr *now, size_t end)
{
    const struct part *args = c->parts + c->n_parts - now->n_args;
    bool is_range = !c->numeric;
    for (size_t i = 0; i < now->n_args; i++) is_range &= args[i].is_range;
    if (is_range) return combine(c, (enum expr_op)now->op, now->n_args, end);
    struct part whole = {.begin = args[0].begin, .end = end};
    struct ranking_step step = {RANKING_OPERATION, .op = now->op, .n_args = 2};
    for (size_t i = 1; i < now->n_args; i++) {
        c->n_parts -= 2;
        push(c, whole, step);
    }
    return ST_OK;
}

static enum status read_instruction(struct compiler *c, size_t at)
{
    const struct expr *e = c->program->expr;
    const struct expr_instr *now = &e->code[at];
    enum expr_op op = (enum expr_op)now->op;
    switch (op) {
    case OP_COLUMN:
        push_column(c, at);
        return ST_OK;
    case OP_CONST:
        push(c, (struct part){at, at + 1, true, e->constants[now->arg].kind == VALUE_STRING}, (struct ranking_step){0});
        return ST_OK;
    case OP_TEST_MISSING:
    case OP_TEST_COALESCE:
        c->calls[c->n_calls++] = (struct open_call){op == OP_TEST_MISSING ? OP_IF : OP_COALESCE, now->arg};
        return ST_OK;
    case OP_TEST_AND:
    case OP_TEST_OR:
    case OP_TEST_IF:
    case OP_JUMP:
        return ST_OK;
    case OP_AND:
    case OP_OR:
        return combine(c, op, 2, at + 1);
    case OP_MIN:
    case OP_MAX:
        return combine_extreme(c, now, at + 1);
    default:
        return combine(c, op, now->n_args, at + 1);
    }
}

static enum status read_code(struct compiler *c)
{
    for (size_t at = 0; at < c->program->expr->n_code; at++) {
        TRY(read_instruction(c, at));
        while (c->n_calls && c->calls[c->n_calls - 1].end == at + 1) {
            enum expr_op op = c->calls[--c->n_calls].op;
            TRY(combine(c, op, op == OP_IF ? 3 : 2, at + 1));
        }
    }
    return ST_OK;
}

/* ---- terms ---- */

static size_t add_column(struct expr *e, const struct expr_column *column)
{
    size_t i = 0;
    while (i < e->n_columns && e->columns[i].name != column->name) i++;
    if (i == e->n_columns) e->columns[e->n_columns++] = *column;
    return i;
}

/* Returns a subexpression as an expression of its own; NULL when out of memory. */
static struct expr *cut_out(struct arena *a, const struct expr *whole, const struct part *part)
{
    size_t n = part->end - part->begin;
    struct expr *e = arena_take(a, 1, sizeof *e);
    if (!e) return NULL;
    *e = (struct expr){.values = whole->values,
                       .code = arena_take(a, n, sizeof *e->code),
                       .n_code = n,
                       .constants = whole->constants,
                       .lists = whole->lists,
                       .sites = whole->sites,
                       .columns = arena_take(a, n, sizeof *e->columns)};
    if (!e->code || !e->columns) return NULL;
    memcpy(e->code, whole->code + part->begin, n * sizeof *e->code);
    for (struct expr_instr *now = e->code; now < e->code + n; now++) {
        if (expr_op_is_jump((enum expr_op)now->op)) now->arg -= (uint32_t)part->begin;
        if (now->op == OP_COLUMN) now->arg = (uint32_t)add_column(e, &whole->columns[now->arg]);
    }
    return e;
}

static enum status add_term(struct compiler *c, struct expr *e, struct ranking_step *step)
{
    struct ranking *r = c->r;
    size_t *columns = arena_take(&r->arena, e->n_columns, sizeof *columns);
    if (!columns) return no_memory(c->err);
    for (size_t i = 0; i < e->n_columns; i++) {
        columns[i] = find_name(r->columns, r->n_columns, e->columns[i].name);
        if (columns[i] == r->n_columns) r->columns[r->n_columns++] = e->columns[i].name;
    }
    *step = (struct ranking_step){.kind = RANKING_TERM, .index = r->n_terms};
    r->terms[r->n_terms++] = (struct ranking_term){e, columns, c->score};
    return ST_OK;
}

static enum status finish_range(struct compiler *c, const struct part *part, struct ranking_step *step)
{
    struct expr *e = cut_out(&c->r->arena, c->program->expr, part);
    if (!e) return no_memory(c->err);
    if (e->n_columns) return add_term(c, e, step);
    struct value v;
    enum status st = expr_eval_values(e, NULL, c->scratch, &v, c->err);
    if (st == ST_DATA)
        return error_wrap(c->err, ST_USAGE, "ranking.scores.%s", c->r->settings->ranking.scores.key[c->score]);
    TRY(st);
    *step = (struct ranking_step){.kind = RANKING_CONSTANT, .constant = NAN};
    (void)value_number(&v, &step->constant);
    return ST_OK;
}

/* ---- the whole ---- */

static enum status compile_score(struct compiler *c)
{
    struct ranking_program *p = c->program = &c->r->programs[c->score];
    /* n bounds the number of compiled instructions. Each parsed one gives at most one, except that min() and max() give
     * up to one for each argument. Every argument has a parsed instruction of its own, so twice their number is enough.
     * */
    size_t n = 2 * p->expr->n_code, depth = 0;
    ARENA_ARRAY(&c->arena, c->parts, n);
    ARENA_ARRAY(&c->arena, c->of_step, n);
    ARENA_ARRAY(&c->arena, c->calls, n);
    TRY(arena_status(&c->arena, "ranking.scores", c->err));
    p->steps = arena_take(&c->r->arena, n, sizeof *p->steps);
    if (!p->steps) return no_memory(c->err);
    c->n_parts = 0;
    TRY(read_code(c));
    for (size_t i = 0; i < p->n_steps; i++) {
        if (c->of_step[i].is_range) TRY(finish_range(c, &c->of_step[i], &p->steps[i]));
        depth = depth + 1 - p->steps[i].n_args;
        if (depth > p->depth) p->depth = depth;
    }
    return ST_OK;
}

/* Refuses a parameter that no score uses. It is most often a misspelt one, whose new value would have no effect. */
static enum status check_param(const struct ranking *r, size_t param, struct error *err)
{
    const struct pairs_cfg *params = &r->settings->ranking.params;
    for (size_t i = 0; i < r->n_scores; i++)
        if (ranking_uses_param(r, i, param)) return ST_OK;
    config_fail(err, params->where[param], "ranking.params.%s: no score uses this parameter", params->key[param]);
    const char *near = nearest_word(params->key[param], params->key, param);
    if (near) return error_hint(err, ST_USAGE, "did you mean '%s'?", near);
    return error_hint(err, ST_USAGE, "use it in ranking.scores, or set it to null");
}

/* If the expression names a funnel's conditional score, such as like|click, which is not valid there, adds the hint
 * to write (like / click). */
static enum status hint_ratio(const struct settings *s, size_t score, enum status st, struct error *err)
{
    for (size_t k = s->n_tasks; st == ST_USAGE && k < s->n_scores; k++) {
        const char *name = s->scores[k].name, *bar = strchr(name, '|');
        if (bar && strstr(s->ranking.expr[score].text, name))
            return error_hint(err, st, "write (%.*s / %s) for the conditional score %s", (int)(bar - name), name,
                              bar + 1, name);
    }
    return st;
}

static enum status parse_scores(struct compiler *c, const char *const *known, size_t n_known)
{
    struct ranking *r = c->r;
    const struct settings *s = r->settings;
    size_t n_code = 1;
    ARENA_ARRAY(&c->arena, c->names, n_names(r) + 1);
    ARENA_ARRAY(&r->arena, r->programs, r->n_scores + 1);
    if (!c->names || !r->programs) return no_memory(c->err);
    for (size_t k = 0; k < s->n_tasks; k++) c->names[k] = s->tasks[k].name;
    for (size_t i = 0; i < r->n_params; i++) c->names[s->n_tasks + i] = s->ranking.params.key[i];
    for (size_t i = 0; i < r->n_scores; i++) {
        enum status st =
            expr_parse_number(&s->ranking.expr[i], known, n_known, c->names, n_names(r), &r->programs[i].expr, c->err);
        TRY(hint_ratio(s, i, st, c->err));
        n_code += r->programs[i].expr->n_code;
    }
    ARENA_ARRAY(&r->arena, r->columns, n_code);
    ARENA_ARRAY(&r->arena, r->terms, n_code);
    return arena_status(&r->arena, "ranking.scores", c->err);
}

static enum status compile(struct compiler *c, const char *const *known, size_t n_known)
{
    TRY(parse_scores(c, known, n_known));
    TRY(expr_scratch_create(&c->scratch, c->err));
    for (c->score = 0; c->score < c->r->n_scores; c->score++) TRY(compile_score(c));
    if (!c->r->n_scores) return ST_OK;
    for (size_t i = 0; i < c->r->n_params; i++) TRY(check_param(c->r, i, c->err));
    return ST_OK;
}

static enum status create(const struct settings *s, const char *const *known, size_t n_known, bool numeric,
                          struct ranking **out, struct error *err)
{
    struct ranking *r = mem_zeroed(1, sizeof *r);
    if (!r) return no_memory(err);
    r->settings = s;
    r->n_scores = s->ranking.scores.n;
    r->n_params = s->ranking.params.n;
    struct compiler c = {.r = r, .numeric = numeric, .err = err};
    enum status st = compile(&c, known, n_known);
    expr_scratch_destroy(c.scratch);
    arena_close(&c.arena);
    if (st == ST_OK)
        *out = r;
    else
        ranking_destroy(r);
    return st;
}

enum status ranking_create(const struct settings *s, const char *const *known, size_t n_known, struct ranking **out,
                           struct error *err)
{
    return create(s, known, n_known, false, out, err);
}

enum status ranking_create_numeric(const struct settings *s, struct ranking **out, struct error *err)
{
    return create(s, NULL, 0, true, out, err);
}

void ranking_destroy(struct ranking *r)
{
    if (!r) return;
    for (size_t i = 0; r->programs && i < r->n_scores; i++) expr_destroy(r->programs[i].expr);
    arena_close(&r->arena);
    mem_free(r);
}

static bool uses(const struct ranking_program *p, enum ranking_step_kind kind, size_t index)
{
    for (size_t i = 0; i < p->n_steps; i++)
        if (p->steps[i].kind == kind && p->steps[i].index == index) return true;
    return false;
}

bool ranking_uses_task(const struct ranking *r, size_t score, size_t task)
{
    return uses(&r->programs[score], RANKING_TASK, task);
}

bool ranking_uses_param(const struct ranking *r, size_t score, size_t param)
{
    return uses(&r->programs[score], RANKING_PARAM, param);
}

bool ranking_is_plain_arithmetic(const struct ranking *r)
{
    for (const struct ranking_program *p = r->programs; p < r->programs + r->n_scores; p++)
        for (size_t i = 0; i < p->n_steps; i++)
            if (p->steps[i].op == OP_MOD || p->steps[i].op == OP_SECONDS) return false;
    return true;
}

/* ---- lists in place of numbers ---- */

/* Whether the column is a counter's list that cannot be read as a number. A list of one value, such as the last
 * price, may well be one. */
static bool is_no_number(const struct settings *s, const char *column)
{
    const struct counter_cfg *c = counter_named(&s->data, column);
    if (!c || c->kind != COUNTER_LIST) return false;
    return c->last > 1 || (s->retrieve && !strcmp(c->value.text, s->retrieve->item_column));
}

static enum status warn_of_term(struct settings *s, const struct ranking_term *t, struct error *err)
{
    for (size_t i = 0; i < expr_n_columns(t->expr); i++) {
        const char *column = expr_column(t->expr, i);
        if (!expr_column_is_number(t->expr, i) || !is_no_number(s, column)) continue;
        TRY(config_warn(s, err, s->ranking.expr[t->score].at,
                        "ranking.scores.%s reads the list counter %s as a number, so requests "
                        "will fail; use a counter without 'last', such as a count or a mean",
                        s->ranking.scores.key[t->score], column));
    }
    return ST_OK;
}

enum status ranking_warn_of_lists(struct settings *s, struct error *err)
{
    struct ranking *r;
    enum status st = ranking_create(s, NULL, 0, &r, NULL);
    if (st != ST_OK) return st == ST_NOMEM ? no_memory(err) : ST_OK;
    for (size_t t = 0; st == ST_OK && t < r->n_terms; t++) st = warn_of_term(s, &r->terms[t], err);
    ranking_destroy(r);
    return st;
}
