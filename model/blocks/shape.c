/* What the shape functions of all kinds share: joining, comparing and describing shapes. */
#include <stdarg.h>
#include <stdio.h>

#include "common/base/containers/sets.h"
#include "common/base/text/raw_text.h"
#include "common/config/config.h"
#include "model/blocks/graph.h"

enum status shape_fail(const struct shaping *s, const char *fmt, ...)
{
    char what[768];
    va_list args;
    va_start(args, fmt);
    vsnprintf(what, sizeof what, fmt, args);
    va_end(args);
    return config_fail(s->err, s->block->at, "block '%s' (%s): %s", s->block->name, s->block->kind->name, what);
}

struct shape_text shape_text(const struct shape *shape)
{
    char items[32] = "", fields[32] = "";
    struct shape_text out;
    if (shape->is_sequence && shape->max_len) snprintf(items, sizeof items, "%u x ", (unsigned)shape->max_len);
    if (shape->is_sequence && !shape->max_len) snprintf(items, sizeof items, "n x ");
    if (shape->n_fields > 1) snprintf(fields, sizeof fields, " in %u fields", (unsigned)shape->n_fields);
    snprintf(out.text, sizeof out.text, "[%.16s%s%zu%.24s]", items, shape->is_open ? "at least " : "", shape->width,
             fields);
    return out;
}

enum status shape_set_vector(struct shaping *s, size_t width, bool is_open)
{
    struct shape_field *field = arena_take(s->arena, 1, sizeof *field);
    if (!field) return config_no_memory(s->err);
    *field = (struct shape_field){s->block->name, width, BLOCK_NONE, is_open};
    s->block->shape = (struct shape){.width = width, .is_open = is_open, .fields = field, .n_fields = 1};
    return ST_OK;
}

enum status shape_set_width(struct shaping *s, const struct block_width *width)
{
    if (!width->like) return shape_set_vector(s, width->n, false);
    const struct shape *like = &width->like->shape;
    s->block->shape = (struct shape){
        .width = like->width, .is_open = like->is_open, .fields = like->fields, .n_fields = like->n_fields};
    return ST_OK;
}

/* Gives a field (a named run of columns) a name that is not in `taken`, since a first layer's tensors are named
 * after its input's fields. A name in use gets that of its input in front, INPUT/FIELD, until it is free. */
static enum status name_field(struct shaping *s, const struct block *input, struct text_set *taken,
                              struct shape_field *field)
{
    while (field->name && text_set_find(taken, raw_text_of(field->name)) != SET_NONE)
        field->name = arena_printf(s->arena, "%s/%s", input->name, field->name);
    if (!field->name || text_set_add(taken, raw_text_of(field->name)) == SET_NONE) return config_no_memory(s->err);
    return ST_OK;
}

static enum status check_read_once(struct shaping *s, const struct block_list *list)
{
    bool *is_read = mem_zeroed(s->graph->n_blocks, sizeof *is_read);
    if (!is_read) return config_no_memory(s->err);
    size_t i = 0;
    while (i < list->n && !is_read[list->v[i]->index]) is_read[list->v[i++]->index] = true;
    mem_free(is_read);
    if (i == list->n) return ST_OK;
    shape_fail(s, "it reads '%s' more than once", list->v[i]->name);
    return error_hint(s->err, ST_USAGE, "name each input once");
}

static enum status append_fields(struct shaping *s, const struct block *input, struct text_set *taken,
                                 struct shape_field *fields, struct shape *out)
{
    if (input->shape.is_sequence)
        return shape_fail(s, "it joins vectors, but '%s' is the sequence %s", input->name,
                          shape_text(&input->shape).text);
    for (size_t i = 0; i < input->shape.n_fields; i++) {
        fields[out->n_fields] = input->shape.fields[i];
        TRY(name_field(s, input, taken, &fields[out->n_fields++]));
    }
    out->width += input->shape.width;
    out->is_open |= input->shape.is_open;
    return ST_OK;
}

enum status shape_join(struct shaping *s, const struct block_list *list, struct shape *out)
{
    if (list->n == 1) {
        *out = list->v[0]->shape;
        return ST_OK;
    }
    size_t n = 0;
    for (size_t i = 0; i < list->n; i++) n += list->v[i]->shape.n_fields;
    TRY(shape_spend(s, n));
    TRY(check_read_once(s, list));
    struct shape_field *fields = arena_take(s->arena, n + 1, sizeof *fields);
    if (!fields) return config_no_memory(s->err);
    struct text_set taken = {0};
    enum status st = ST_OK;
    *out = (struct shape){.fields = fields};
    for (size_t i = 0; st == ST_OK && i < list->n; i++) st = append_fields(s, list->v[i], &taken, fields, out);
    text_set_close(&taken);
    return st;
}

enum status shape_spend(struct shaping *s, size_t n)
{
    s->graph->n_links += n;
    if (s->graph->n_links <= GRAPH_MOST_LINKS) return ST_OK;
    shape_fail(s, "the blocks have more than %d inputs and fields in all", GRAPH_MOST_LINKS);
    return error_hint(s->err, ST_USAGE, "join the inputs that many blocks read in one concat block");
}

enum status shape_as_sequence(struct shaping *s, const struct block *input, struct shape *out)
{
    *out = input->shape;
    if (out->is_sequence) return ST_OK;
    if (input->kind || !s->graph->features[input->index].is_list) {
        shape_fail(s, "it needs a sequence, but '%s' is the vector %s", input->name, shape_text(out).text);
        return error_hint(s->err, ST_USAGE, "name a list feature, which is an id feature with `split`");
    }
    out->is_sequence = true;
    out->max_len = s->graph->features[input->index].max_len;
    out->list = input->index;
    return ST_OK;
}

bool shape_widths_fit(const struct shape *a, const struct shape *b)
{
    return (a->is_open || a->width >= b->width) && (b->is_open || b->width >= a->width);
}

enum status shape_need_same_width(const struct shaping *s, const struct block *a, const struct block *b)
{
    if (shape_widths_fit(&a->shape, &b->shape)) return ST_OK;
    shape_fail(s, "'%s' is %s and '%s' is %s, but their widths must be equal", a->name, shape_text(&a->shape).text,
               b->name, shape_text(&b->shape).text);
    return error_hint(s->err, ST_USAGE, "an mlp with `out: like %s` has that width", a->name);
}

enum status shape_need_width(const struct shaping *s, const struct block *input, size_t width)
{
    if (shape_widths_fit(&input->shape, &(struct shape){.width = width})) return ST_OK;
    return shape_fail(s, "'%s' is %s, but it must be [%zu]", input->name, shape_text(&input->shape).text, width);
}
