/* Parses the expression of a loss, and checks that it can be differentiated. */
#include "model/assemble/loss_expression.h"

#include <string.h>

#include "common/config/table/option_rows.h"

static const char *const variables[N_LOSS_VARIABLES] = {
    [LOSS_LABEL] = "label", [LOSS_PREDICTION] = "prediction", [LOSS_LOGIT] = "logit"};

struct translation {
    const struct task_cfg *task;
    const struct expr *e;
    struct loss_step *steps;
    double *constants;
    size_t n_constants;
    struct error *err;
};

static enum status refuse(const struct translation *t, const char *what, const char *hint)
{
    config_fail(t->err, t->task->loss_expression.at, "tasks.%s.loss_expression: %s", t->task->name, what);
    return error_hint(t->err, ST_USAGE, "%s", hint);
}

static enum status refuse_text(const struct translation *t)
{
    return refuse(t, "texts, times and missing values have no derivative",
                  "use arithmetic, comparisons, if() and the functions of numbers");
}

/* ---- the code ---- */

static enum status find_variable(const struct translation *t, size_t column, size_t *out)
{
    const char *name = expr_column(t->e, column);
    for (*out = 0; *out < N_LOSS_VARIABLES; ++*out)
        if (strcmp(name, variables[*out]) == 0) return ST_OK;
    config_fail(t->err, t->task->loss_expression.at,
                "tasks.%s.loss_expression: a loss can read label, prediction and logit, "
                "but not '%.60s'",
                t->task->name, name);
    return error_hint(t->err, ST_USAGE, "to use a column, read it in the task's `label` or `row_weight`");
}

static enum status take_constants(struct translation *t, size_t first, size_t n, size_t *place)
{
    *place = t->n_constants;
    for (const struct expr_cell *c = t->e->constants + first; n > 0; n--, c++) {
        if (c->kind == VALUE_STRING || c->kind == VALUE_MISSING) return refuse_text(t);
        t->constants[t->n_constants++] = expr_cell_number(c);
    }
    return ST_OK;
}

static enum status translate(struct translation *t, const struct expr_instr *in, struct loss_step *out)
{
    *out = (struct loss_step){(enum expr_op)in->op, in->n_args, in->arg};
    switch (out->op) {
    case OP_COLUMN:
        return find_variable(t, in->arg, &out->arg);
    case OP_CONST:
        return take_constants(t, in->arg, 1, &out->arg);
    case OP_IN:
    case OP_NOT_IN:
        out->n_args = t->e->lists[in->arg].n;
        return take_constants(t, t->e->lists[in->arg].first, out->n_args, &out->arg);
    case OP_AND:
    case OP_OR:
        out->n_args = 2;
        return ST_OK;
    case OP_IS_MISSING:
    case OP_TEST_COALESCE:
        return refuse_text(t);
    default:
        return expr_op_reads_text(out->op) ? refuse_text(t) : ST_OK;
    }
}

/* ---- the derivative ---- */

static bool rounds(enum expr_op op)
{
    return op == OP_FLOOR || op == OP_CEIL || op == OP_ROUND || op == OP_MOD;
}

/* Refuses a loss expression whose derivative by the logit is always 0. It walks through the instructions, and tracks
 * which values on the stack depend on the logit. The two branches of an if() meet at the target of a jump, so
 * joins[i] records that a branch which depends on the logit jumps to instruction i. */
static enum status check_derivative(const struct translation *t, bool *joins)
{
    bool moves[EXPR_STACK + 1] = {false};
    size_t top = 0;
    for (size_t at = 0; at < t->e->n_code; at++) {
        const struct loss_step *s = &t->steps[at];
        if (s->op == OP_COLUMN || s->op == OP_CONST) {
            moves[++top] = s->op == OP_COLUMN && s->arg != LOSS_LABEL;
        } else if (s->op == OP_IN || s->op == OP_NOT_IN) {
            moves[top] = false;
        } else if (s->op == OP_JUMP) {
            joins[s->arg] |= moves[top--];
        } else if (s->op == OP_TEST_IF) {
            top--;
        } else if (!expr_op_is_jump(s->op)) {
            for (size_t i = 1; i < s->n_args; i++, top--) moves[top - 1] |= moves[top];
            if (moves[top] && rounds(s->op))
                return refuse(t, "floor(), ceil(), round() and % of the prediction have no derivative",
                              "apply them to the label alone");
            if (expr_op_is_logical(s->op)) moves[top] = false;
        }
        moves[top] |= joins[at + 1];
    }
    if (moves[top]) return ST_OK;
    return refuse(t, "its derivative is always 0, so the task would learn nothing",
                  "use prediction or logit outside a comparison, as in pow(prediction - label, 2)");
}

/* ---- the whole ---- */

static enum status make_formula(struct arena *a, struct translation *t, const struct loss_formula **out)
{
    size_t n = t->e->n_code;
    /* A constant takes at least one character of the text. */
    t->constants = arena_take(a, strlen(t->task->loss_expression.text), sizeof *t->constants);
    t->steps = arena_take(a, n, sizeof *t->steps);
    bool *joins = arena_take(a, n + 1, sizeof *joins);
    struct loss_formula *f = arena_take(a, 1, sizeof *f);
    if (!f || !t->constants || !t->steps || !joins) return mem_error(t->err, "the formula of a loss", n);
    for (size_t i = 0; i < n; i++) TRY(translate(t, &t->e->code[i], &t->steps[i]));
    *f = (struct loss_formula){t->steps, n, t->constants, t->n_constants};
    *out = f;
    return check_derivative(t, joins);
}

enum status assemble_loss(struct arena *a, const struct task_cfg *task, const struct loss_formula **out,
                          struct error *err)
{
    struct expr *e;
    *out = NULL;
    if (task->loss_expression.text == NULL) return ST_OK;
    TRY(expr_parse_number(&task->loss_expression, NULL, 0, variables, N_LOSS_VARIABLES, &e, err));
    enum status st = make_formula(a, &(struct translation){.task = task, .e = e, .err = err}, out);
    expr_destroy(e);
    return st;
}
