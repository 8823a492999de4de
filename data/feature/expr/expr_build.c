#include "data/feature/expr/expr_build.h"

#include <string.h>

#include "common/base/containers/array.h"

void expr_build_close(struct expr_build *b)
{
    mem_free(b->code);
    mem_free(b->constants);
    mem_free(b->lists);
    mem_free(b->sites);
    mem_free(b->columns);
    mem_free(b->column_type);
    mem_free(b->variables);
    *b = (struct expr_build){0};
}

bool expr_build_code(struct expr_build *b, enum expr_op op, size_t n_args, size_t arg,
                     int net)
{
    if (!ARRAY_RESERVE(b->code, b->cap_code, b->n_code + 1)) return false;
    b->code[b->n_code++] =
        (struct expr_instr){(uint16_t)op, (uint16_t)n_args, (uint32_t)arg};
    b->depth = (size_t)((int64_t)b->depth + net);
    if (b->depth > b->depth_max) b->depth_max = b->depth;
    return true;
}

bool expr_build_constant(struct expr_build *b, struct expr_cell c, size_t *index)
{
    if (!ARRAY_RESERVE(b->constants, b->cap_constants, b->n_constants + 1)) return false;
    b->constants[ *index = b->n_constants++] = c;
    return true;
}

bool expr_build_list(struct expr_build *b, struct expr_list l, size_t *index)
{
    if (!ARRAY_RESERVE(b->lists, b->cap_lists, b->n_lists + 1)) return false;
    b->lists[ *index = b->n_lists++] = l;
    return true;
}

bool expr_build_site(struct expr_build *b, struct expr_site site, size_t *index)
{
    if (!ARRAY_RESERVE(b->sites, b->cap_sites, b->n_sites + 1)) return false;
    b->sites[ *index = b->n_sites++] = site;
    return true;
}

bool expr_build_variable(struct expr_build *b, enum expr_type type, size_t at,
                         uint32_t *out)
{
    if (!ARRAY_RESERVE(b->variables, b->cap_variables, b->n_variables + 1)) return false;
    *out = (uint32_t)b->n_variables;
    b->variables[b->n_variables++] = (struct expr_variable){*out, type, at, DEFAULT_NONE};
    return true;
}

bool expr_build_column(struct expr_build *b, const char *name, size_t at, size_t *index)
{
    for (*index = 0; *index < b->n_columns; ++*index)
        if (strcmp(b->columns[*index].name, name) == 0) return true;
    if (!ARRAY_RESERVE(b->columns, b->cap_columns, b->n_columns + 1) ||
        !ARRAY_RESERVE(b->column_type, b->cap_column_type, b->n_columns + 1) ||
        !expr_build_variable(b, TYPE_OPEN, at, &b->column_type[b->n_columns]))
        return false;
    b->columns[b->n_columns++] = (struct expr_column){.name = name};
    return true;
}

static struct expr_variable *root(struct expr_build *b, uint32_t v)
{
    while (b->variables[v].parent != v) {
        b->variables[v].parent = b->variables[b->variables[v].parent].parent;
        v = b->variables[v].parent;
    }
    return &b->variables[v];
}

enum expr_type expr_build_type(struct expr_build *b, uint32_t variable, size_t *bound_at)
{
    struct expr_variable *r = root(b, variable);
    if (bound_at) *bound_at = r->bound_at;
    return r->type == TYPE_OPEN && r->as_number ? TYPE_NUMBER : r->type;
}

void expr_build_default(struct expr_build *b, uint32_t variable, enum expr_default why, size_t at)
{
    struct expr_variable *r = root(b, variable);
    if (r->type != TYPE_OPEN || r->as_number >= why) return;
    r->as_number = why;
    r->bound_at = at;
}

void expr_build_allow_string(struct expr_build *b, uint32_t variable)
{
    struct expr_variable *r = root(b, variable);
    if (r->as_number == DEFAULT_OF_ORDER) r->as_number = DEFAULT_OF_TIME;
}

static bool may_become(const struct expr_variable *open, enum expr_type type)
{
    return type != TYPE_STRING || open->as_number != DEFAULT_OF_ORDER;
}

bool expr_build_bind(struct expr_build *b, uint32_t variable, enum expr_type type,
                     size_t at)
{
    struct expr_variable *r = root(b, variable);
    if (r->type == TYPE_OPEN && may_become(r, type)) {
        r->type = type;
        r->bound_at = at;
    }
    return r->type == type;
}

bool expr_build_join(struct expr_build *b, uint32_t x, uint32_t y, size_t at)
{
    struct expr_variable *p = root(b, x), *q = root(b, y);
    if (p == q) return true;
    if (p->type != TYPE_OPEN && q->type != TYPE_OPEN) return p->type == q->type;
    if (p->type == TYPE_OPEN) {
        struct expr_variable *swap = p;
        p = q;
        q = swap;
    }
    if (!may_become(q, p->type)) return false;
    q->parent = (uint32_t)(p - b->variables);
    if (p->type == TYPE_OPEN && !p->as_number) p->bound_at = at;
    expr_build_default(b, q->parent, q->as_number, q->bound_at);
    return true;
}

/* memcpy of nothing from NULL is not allowed. */
static void *copy(struct arena *a, const void *from, size_t n, size_t size)
{
    void *to = arena_take(a, n, size);
    if (to && n) memcpy(to, from, n * size);
    return to;
}

bool expr_build_finish(struct expr_build *b, struct expr *e)
{
    for (size_t i = 0; i < b->n_columns; i++)
        b->columns[i].is_string =
            expr_build_type(b, b->column_type[i], NULL) != TYPE_NUMBER;
    for (size_t i = 1; i < b->n_sites; i++)
        b->sites[i].is_untyped = expr_build_type(b, b->sites[i].type, NULL) == TYPE_OPEN;
    e->sites = copy(e->arena, b->sites, b->n_sites, sizeof *e->sites);
    e->code = copy(e->arena, b->code, b->n_code, sizeof *e->code);
    e->n_code = b->n_code;
    e->depth = b->depth_max;
    e->constants = copy(e->arena, b->constants, b->n_constants, sizeof *e->constants);
    e->lists = copy(e->arena, b->lists, b->n_lists, sizeof *e->lists);
    e->columns = copy(e->arena, b->columns, b->n_columns, sizeof *e->columns);
    e->n_columns = b->n_columns;
    return e->sites && e->code && e->constants && e->lists && e->columns && expr_list_sort_all(e, b->n_lists);
}
