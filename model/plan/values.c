/* The values of blocks while a net is compiled, as lists of runs of columns (pieces). Nothing here adds a node: a
 * value is computed only when a node reads it. */
#include <assert.h>

#include "common/base/smaller.h"
#include "model/blocks/graph.h"
#include "model/plan/compile.h"

/* A block's value while its runs of columns and its fields are appended. */
struct builder {
    struct plan_field *fields;
    struct plan_piece *pieces;
    struct plan_value v;
};

static bool begin(struct plan *p, size_t most_fields, size_t most_pieces, struct builder *b)
{
    *b = (struct builder){.fields = plan_scratch(p, most_fields, sizeof *b->fields),
                          .pieces = plan_scratch(p, most_pieces, sizeof *b->pieces)};
    b->v = (struct plan_value){.fields = b->fields, .pieces = b->pieces};
    return b->fields != NULL && b->pieces != NULL;
}

static void add_field(struct builder *b, struct plan_field field)
{
    field.col = b->v.width;
    b->fields[b->v.n_fields++] = field;
    b->v.width += field.width;
}

/* Appends a run of columns to the value. Neighbouring runs of one feature or node are merged. */
static void add_piece(struct builder *b, struct plan_piece piece)
{
    if (b->v.n_pieces > 0) {
        struct plan_piece *last = &b->pieces[b->v.n_pieces - 1];
        bool same_source = last->input == piece.input && last->output == piece.output;
        if (same_source && last->stops == piece.stops && last->col + last->width == piece.col) {
            last->width += piece.width;
            return;
        }
    }
    b->pieces[b->v.n_pieces++] = piece;
}

struct plan_value value_of_piece(struct plan *p, struct plan_piece piece, const char *name)
{
    struct builder b;
    if (!begin(p, 1, 1, &b)) return b.v;
    add_field(&b, (struct plan_field){.name = name, .width = piece.width, .input = piece.input});
    add_piece(&b, piece);
    return b.v;
}

/* ---- blocks ---- */

struct plan_value plan_of(struct plan *p, const struct block *b)
{
    if (b->kind != NULL) return p->values[b->index];
    size_t input = model_find_input(p->m, b->name);
    assert(input < p->m->n_inputs && !p->m->inputs[input].direct);
    const struct model_input *in = &p->m->inputs[input];
    const struct plan_piece all = {.input = input, .output = NET_NONE, .width = in->width};
    return value_of_piece(p, all, in->name);
}

static struct plan_value with_fields(struct plan *p, struct plan_value v, const struct shape *shape)
{
    struct builder b;
    if (!begin(p, shape->n_fields, 0, &b)) return b.v;
    for (size_t i = 0; i < shape->n_fields; i++) {
        const struct shape_field *f = &shape->fields[i];
        size_t input = NET_NONE;
        if (f->feature != BLOCK_NONE) input = model_find_input(p->m, p->m->graph->features[f->feature].name);
        add_field(&b, (struct plan_field){.name = f->name, .width = f->width, .input = input});
    }
    assert(b.v.width == v.width);
    v.fields = b.v.fields;
    v.n_fields = b.v.n_fields;
    return v;
}

struct plan_value plan_joined(struct plan *p, const struct block_list *list)
{
    struct plan_value *values = plan_scratch(p, list->n, sizeof *values);
    if (values == NULL) return (struct plan_value){0};
    for (size_t i = 0; i < list->n; i++) values[i] = plan_of(p, list->v[i]);
    struct plan_value v = plan_concat(p, values, list->n);
    /* A concatenated value has a named field for each block or feature in it. For the current block's own inputs,
     * these names are taken from block->in, where the graph has already made duplicate names distinct. */
    bool is_own_input = list == &p->block->of && (p->block->kind->flags & BLOCK_JOINS) && list->n > 1;
    return is_own_input ? with_fields(p, v, &p->block->in) : v;
}

struct plan_value plan_joined_as(struct plan *p, const struct block_list *list, const struct shape *joined)
{
    const struct plan_value v = plan_joined(p, list);
    return p->status == ST_OK ? with_fields(p, v, joined) : v;
}

enum status plan_give(struct plan *p, const struct block *b, struct plan_value v)
{
    TRY(p->status);
    bool is_vector = v.width > 0 && !b->shape.is_sequence;
    p->values[b->index] = is_vector ? with_fields(p, v, &b->shape) : v;
    return p->status;
}

enum status plan_give_columns(struct plan *p, const struct block *b, struct plan_value v)
{
    for (size_t k = 0; k < p->m->n_ranking; k++) TRY(plan_give(p, b->siblings[k], plan_slice(p, v, k, 1)));
    return ST_OK;
}

double plan_base(const struct plan *p, const struct block *b)
{
    return b->base_task != BLOCK_NONE ? p->m->tasks[b->base_task].base : 0;
}

/* ---- joining and cutting ---- */

struct plan_value plan_concat(struct plan *p, const struct plan_value *values, size_t n)
{
    size_t n_fields = 0, n_pieces = 0;
    for (size_t i = 0; i < n; i++) {
        n_fields += values[i].n_fields;
        n_pieces += values[i].n_pieces;
    }
    struct builder b;
    if (!begin(p, n_fields, n_pieces, &b)) return b.v;
    for (const struct plan_value *v = values; v < values + n; v++) {
        for (size_t i = 0; i < v->n_fields; i++) add_field(&b, v->fields[i]);
        for (size_t i = 0; i < v->n_pieces; i++) add_piece(&b, v->pieces[i]);
    }
    return b.v;
}

/* Returns the intersection of the columns [at, at + width) with `kept`, relative to `at`. */
static struct range overlap(size_t at, size_t width, struct range kept)
{
    size_t first = kept.first > at ? kept.first : at, end = smaller(at + width, kept.end);
    return first < end ? (struct range){first - at, end - at} : (struct range){0, 0};
}

struct plan_value plan_slice(struct plan *p, struct plan_value v, size_t col, size_t width)
{
    const struct range kept = {col, col + width};
    struct builder b;
    if (!begin(p, v.n_fields, v.n_pieces, &b)) return b.v;
    assert(kept.end <= v.width);
    for (size_t i = 0; i < v.n_fields; i++) {
        struct plan_field field = v.fields[i];
        struct range own = overlap(field.col, field.width, kept);
        field.width = own.end - own.first;
        if (field.width > 0) add_field(&b, field);
    }
    for (size_t i = 0, at = 0; i < v.n_pieces; at += v.pieces[i++].width) {
        struct plan_piece piece = v.pieces[i];
        struct range own = overlap(at, piece.width, kept);
        piece.col += own.first;
        piece.width = own.end - own.first;
        if (piece.width > 0) add_piece(&b, piece);
    }
    return b.v;
}

struct plan_value plan_stop_gradient(struct plan *p, struct plan_value v)
{
    struct plan_piece *pieces = plan_scratch(p, v.n_pieces, sizeof *pieces);
    if (pieces == NULL) return (struct plan_value){0};
    for (size_t i = 0; i < v.n_pieces; i++) {
        pieces[i] = v.pieces[i];
        pieces[i].stops = true;
    }
    v.pieces = pieces;
    return v;
}
