/* The kind fm: the second-order term of a factorisation machine. */
#include "model/blocks/graph.h"

struct fm_options {
    bool bias;
    const char *vectors; /* prefix of the vectors of numbers and levels; NULL: NAME/vector */
    size_t dim;          /* filled in: floats of a field's vector */
};

static const struct option rows[] = {
    {"bias", OPTION_BOOL, .def = "false", AT(fm_options, bias),
     .help = "Adds a bias for each task."},
    {"vectors", OPTION_STRING, .def_text = "NAME/vector", AT(fm_options, vectors),
     .flags = OPTION_IDENTIFIER,
     .help = "What the names of the learned vectors of dense and one_hot features begin with."},
};
static const struct option_group options = {ROWS(rows), .size = sizeof(struct fm_options)};

/* Numbers and levels get learned vectors, and any other field is a vector itself. */
static bool is_vector(const struct graph *g, const struct shape_field *field)
{
    return field->feature == BLOCK_NONE || g->features[field->feature].kind == FEATURE_ID;
}

static enum status dims_differ(const struct shaping *s, const struct shape_field *first,
                               const struct shape_field *other)
{
    const struct graph_feature *f =
        other->feature != BLOCK_NONE ? &s->graph->features[other->feature] : NULL;
    if (f && f->at.file && !s->block->at.line) s->block->at = f->at;
    shape_fail(s, "it needs the same embedding dim for all fields, but %s has dim %zu and %s has dim %zu",
               other->name, other->width, first->name, first->width);
    if (!f || !f->table) return ST_USAGE;
    return error_hint(s->err, ST_USAGE, "give their tables the same dim, for example --set tables.%s.dim=%zu",
                      f->table, first->width);
}

static enum status shape(struct shaping *s)
{
    const struct shape *in = &s->block->in;
    const struct shape_field *first = NULL;
    if (s->block->of.v != s->block->siblings[0]->of.v)
        return shape_fail(s, "all tasks share its pairs, so it cannot read blocks of single tasks");
    for (const struct shape_field *f = in->fields; f < in->fields + in->n_fields; f++) {
        if (!is_vector(s->graph, f) || f->is_open) continue;
        if (!first) first = f;
        if (f->width != first->width) return dims_differ(s, first, f);
    }
    ((struct fm_options *)s->options)->dim = first ? first->width : s->graph->default_dim;
    return shape_set_vector(s, 1, false);
}

const struct block_kind block_fm = {
    .name = "fm",
    .help = "The sum of the dot products of all pairs of fields, as a term of each task's logit. "
            "Embeddings must have one dim, and dense and one_hot features get learned vectors. With "
            "several tasks, each weighs the factors by its tensor NAME/TASK/w.",
    .example = "{name: pairs, fm: {}, of: \"*\", for: tasks}",
    .options = &options,
    .flags = BLOCK_JOINS | BLOCK_ALL_TASKS,
    .shape = shape};
