#include "serve/export/onnx/onnx_proto.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "build_id.h"
#include "common/base/containers/array.h"
#include "common/base/text/protobuf.h"
#include "common/config/rules/rules.h"

enum { IR_VERSION = 8, OPSET = 18, OPSET_ML = 2, MOST_BYTES = INT32_MAX - 4096 };

/* ---- the model ---- */

/* Reserves room for the whole model, because a buffer that grows is in memory twice while it is copied. */
enum status onnx_init(struct onnx *o, uint64_t expected_bytes, struct error *err)
{
    const size_t room = expected_bytes + 1;
    *o = (struct onnx){.underscores = 1, .initializers = {.text = mem_alloc(room), .capacity = room}};
    if (!o->initializers.text) return mem_error(err, "ONNX", room);
    const enum status st = arena_create(&o->arena, err);
    if (st != ST_OK) buffer_close(&o->initializers);
    return st;
}

void onnx_close(struct onnx *o)
{
    buffer_close(&o->nodes);
    buffer_close(&o->initializers);
    buffer_close(&o->inputs);
    buffer_close(&o->outputs);
    mem_free(o->values);
    name_index_close(&o->by_name);
    arena_destroy(o->arena);
}

static void put_opset(struct buffer *model, const char *domain, int version)
{
    struct buffer b = {0};
    protobuf_text(&b, 1, domain);          /* OperatorSetIdProto.domain */
    protobuf_int(&b, 2, (uint64_t)version); /* .version */
    protobuf_message(model, 8, &b);        /* ModelProto.opset_import */
}

static void append(struct buffer *to, struct buffer *from)
{
    if (from->failed) to->failed = true;
    if (from->n) buffer_add(to, from->text, from->n);
}

static enum status check_names(const struct onnx *o, struct error *err)
{
    if (o->clash[0] == o->clash[1]) return ST_OK;
    const struct onnx_value *a = &o->values[o->clash[0]], *b = &o->values[o->clash[1]];
    const struct rule_facts facts = {.has = {[TRAIT_ONNX] = true, [TRAIT_NAME_CLASH] = true}};
    return error_wrap(err, rules_check(RULES_EXPORTING, NULL, &facts, err), "%s %s and %s %s are both named %s",
                      a->what, a->owner, b->what, b->owner, a->name);
}

/* Closes `front`. */
static void prepend(struct buffer *to, struct buffer *front)
{
    const size_t n = to->n;
    to->failed |= front->failed;
    if (buffer_extend(to, front->n)) {
        memmove(to->text + front->n, to->text, n);
        memcpy(to->text, front->text, front->n);
    }
    buffer_close(front);
}

enum status onnx_check_size(uint64_t bytes, struct error *err)
{
    if (bytes <= MOST_BYTES) return ST_OK;
    error_set(err, ST_CANTCREATE, "ONNX: the model exceeds the format's limit of 2 GiB");
    return error_hint(err, ST_CANTCREATE,
                      "pass --onnx-rows N, with N below the number of embedding rows, to write the tables as "
                      "separate files");
}

/* The constants are nearly all of a large model, so the rest is put around them. */
enum status onnx_finish(struct onnx *o, const char *name, char **bytes, size_t *n,
                        struct error *err)
{
    struct buffer head = {0}, *model = &o->initializers; /* GraphProto.initializer = 5 */
    if (!o->failed) TRY(check_names(o, err));
    protobuf_text(&o->nodes, 2, name); /* .name follows .node = 1 */
    const uint64_t graph = o->nodes.n + model->n + o->inputs.n + o->outputs.n;
    TRY(onnx_check_size(o->is_too_large ? UINT64_MAX : graph, err));
    protobuf_int(&head, 1, IR_VERSION);
    protobuf_text(&head, 2, "mtps"); /* producer_name */
    protobuf_text(&head, 3, MTPS_VERSION);
    protobuf_length(&head, 7, graph);
    append(&head, &o->nodes);
    prepend(model, &head);
    append(model, &o->inputs);  /* GraphProto.input = 11 */
    append(model, &o->outputs); /* .output = 12 */
    put_opset(model, "", OPSET);
    put_opset(model, "ai.onnx.ml", OPSET_ML);
    model->failed |= o->failed;
    *n = model->n;
    return buffer_take(model, bytes, err);
}

/* ---- names ---- */

static const char *keep(struct onnx *o, char *name)
{
    if (!name) o->failed = true;
    return name ? name : "";
}

void onnx_reserve(struct onnx *o, const char *name)
{
    size_t n = strspn(name, "_");
    if (n >= o->underscores) o->underscores = n + 1;
}

const char *onnx_new(struct onnx *o, const char *what)
{
    char name[64];
    snprintf(name, sizeof name, "%s_%zu", what, o->n_names++);
    char *out = arena_take(o->arena, o->underscores + strlen(name) + 1, 1);
    if (!out) return keep(o, NULL);
    memset(out, '_', o->underscores);
    strcpy(out + o->underscores, name);
    return out;
}

/* ---- inputs and outputs ---- */

static void put_dimension(struct buffer *shape, size_t value, const char *name)
{
    struct buffer d = {0};
    if (name)
        protobuf_text(&d, 2, name); /* Dimension.dim_param */
    else
        protobuf_int(&d, 1, value); /* .dim_value */
    protobuf_message(shape, 1, &d);
}

/* ValueInfoProto. Without `batch`, the first dimension is 1. */
static void put_value(struct buffer *to, unsigned field, const char *name, int type, const char *batch, size_t cols)
{
    struct buffer shape = {0}, tensor = {0}, kind = {0}, value = {0};
    put_dimension(&shape, 1, batch);
    if (cols) put_dimension(&shape, cols, NULL);
    protobuf_int(&tensor, 1, (uint64_t)type); /* TypeProto.Tensor.elem_type */
    protobuf_message(&tensor, 2, &shape);
    protobuf_message(&kind, 1, &tensor); /* TypeProto.tensor_type */
    protobuf_text(&value, 1, name);
    protobuf_message(&value, 2, &kind);
    protobuf_message(to, field, &value);
}

static void note_clash(struct onnx *o)
{
    size_t last = o->n_values - 1;
    size_t first = name_index_find(&o->by_name, o->values[last].name);
    if (first != SIZE_MAX && o->clash[0] == o->clash[1]) o->clash[0] = first, o->clash[1] = last;
    o->failed |= name_index_add(&o->by_name, o->values[last].name, last, NULL) != ST_OK;
}

static void note_value(struct onnx *o, struct onnx_value v)
{
    v.name = arena_printf(o->arena, "%s", v.name);
    o->failed |= !v.name || !ARRAY_RESERVE(o->values, o->max_values, o->n_values + 1);
    if (o->failed) return;
    o->values[o->n_values++] = v;
    note_clash(o);
}

void onnx_input(struct onnx *o, const char *name, const char *what, const char *owner, int type, const char *batch,
                size_t cols)
{
    put_value(&o->inputs, 11, name, type, batch, cols);
    note_value(o, (struct onnx_value){name, what, owner, type, cols, .output = false});
}

void onnx_output(struct onnx *o, const char *name, const char *what, const char *owner, const char *batch, size_t cols)
{
    put_value(&o->outputs, 12, name, ONNX_FLOAT, batch, cols);
    note_value(o, (struct onnx_value){name, what, owner, ONNX_FLOAT, cols, .output = true});
}

void onnx_declare_shape(struct onnx *o, const char *name, const char *batch, size_t cols)
{
    put_value(&o->outputs, 13, name, ONNX_FLOAT, batch, cols); /* GraphProto.value_info */
}

/* ---- constants ---- */

/* Adds a tensor up to its values, whose bytes the caller must add to o->initializers next. It adds nothing
 * and returns false if the model has no room for them. */
static bool begin_tensor(struct onnx *o, const char *name, int type, size_t rows, size_t cols)
{
    const size_t size = type == ONNX_FLOAT ? sizeof(float) : sizeof(double);
    const size_t bytes = (rows || cols ? rows : 1) * (cols ? cols : 1) * size;
    o->is_too_large |= o->initializers.n + bytes > MOST_BYTES;
    if (o->is_too_large) return false;
    struct buffer t = {0};
    if (rows || cols) protobuf_int(&t, 1, rows); /* TensorProto.dims */
    if (cols) protobuf_int(&t, 1, cols);
    protobuf_int(&t, 2, (uint64_t)type); /* .data_type */
    protobuf_text(&t, 8, name);
    protobuf_length(&t, 9, bytes); /* .raw_data */
    protobuf_length(&o->initializers, 5, t.n + bytes);
    append(&o->initializers, &t);
    buffer_close(&t);
    return true;
}

/* For numbers of eight bytes. */
static const char *put_vector(struct onnx *o, const char *name, int type, size_t n, const void *v)
{
    if (begin_tensor(o, name, type, n, 0)) buffer_add(&o->initializers, v, (n ? n : 1) * sizeof(double));
    return name;
}

/* A constant that is also listed as an input is that input's default. */
void onnx_optional_input(struct onnx *o, const char *name, const char *what, const char *owner, double value)
{
    put_vector(o, name, ONNX_DOUBLE, 1, &value);
    put_value(&o->inputs, 11, name, ONNX_DOUBLE, NULL, 0);
    note_value(o, (struct onnx_value){name, what, owner, ONNX_DOUBLE, .optional = true});
}

const char *onnx_floats(struct onnx *o, size_t rows, size_t cols, size_t stride, const float *v)
{
    const char *name = onnx_new(o, "c");
    size_t n = cols ? cols : 1;
    if (!begin_tensor(o, name, ONNX_FLOAT, rows, cols)) return name;
    for (size_t r = 0; r < (rows || cols ? rows : 1); r++)
        buffer_add(&o->initializers, v + r * (cols ? stride : 1), n * sizeof *v);
    return name;
}

const char *onnx_table(struct onnx *o, size_t rows, size_t cols, const float *v, const float *last)
{
    const char *name = onnx_new(o, "c");
    if (!begin_tensor(o, name, ONNX_FLOAT, rows + 1, cols)) return name;
    buffer_add(&o->initializers, v, rows * cols * sizeof *v);
    buffer_add(&o->initializers, last, cols * sizeof *last);
    return name;
}

const char *onnx_doubles(struct onnx *o, size_t n, const double *v)
{
    return put_vector(o, onnx_new(o, "c"), ONNX_DOUBLE, n, v);
}

const char *onnx_ints(struct onnx *o, size_t n, const int64_t *v)
{
    return put_vector(o, onnx_new(o, "c"), ONNX_INT64, n, v);
}

/* ---- nodes ---- */

/* NodeProto: input = 1, output = 2, name = 3, op_type = 4, attribute = 5, domain = 7. */
const char *onnx_node_of(struct onnx *o, const char *op, const char *domain, const char *out,
                         struct buffer *attributes, const char *const *inputs, size_t n)
{
    struct buffer b = {0};
    if (!out) out = onnx_new(o, op);
    for (size_t i = 0; i < n; i++) protobuf_text(&b, 1, inputs[i]);
    protobuf_text(&b, 2, out);
    protobuf_text(&b, 4, op);
    if (attributes) {
        append(&b, attributes);
        buffer_close(attributes);
    }
    if (*domain) protobuf_text(&b, 7, domain);
    protobuf_message(&o->nodes, 1, &b);
    return out;
}

const char *onnx_node(struct onnx *o, const char *op, const char *out, struct buffer *attributes, ...)
{
    const char *inputs[8];
    size_t n = 0;
    va_list args;
    va_start(args, attributes);
    for (const char *in; n < 8 && (in = va_arg(args, const char *));) inputs[n++] = in;
    va_end(args);
    return onnx_node_of(o, op, "", out, attributes, inputs, n);
}

/* AttributeProto: name = 1, f = 2, i = 3, s = 4, g = 6, ints = 8, type = 20. */
enum { ATTRIBUTE_FLOAT = 1, ATTRIBUTE_INT = 2, ATTRIBUTE_TEXT = 3, ATTRIBUTE_GRAPH = 5, ATTRIBUTE_INTS = 7 };

void onnx_attribute_int(struct buffer *attributes, const char *name, int64_t v)
{
    struct buffer a = {0};
    protobuf_text(&a, 1, name);
    protobuf_int(&a, 3, (uint64_t)v);
    protobuf_int(&a, 20, ATTRIBUTE_INT);
    protobuf_message(attributes, 5, &a);
}

void onnx_attribute_float(struct buffer *attributes, const char *name, float v)
{
    struct buffer a = {0};
    protobuf_text(&a, 1, name);
    protobuf_float(&a, 2, v);
    protobuf_int(&a, 20, ATTRIBUTE_FLOAT);
    protobuf_message(attributes, 5, &a);
}

void onnx_attribute_ints(struct buffer *attributes, const char *name, const int64_t *v, size_t n)
{
    struct buffer a = {0};
    protobuf_text(&a, 1, name);
    for (size_t i = 0; i < n; i++) protobuf_int(&a, 8, (uint64_t)v[i]);
    protobuf_int(&a, 20, ATTRIBUTE_INTS);
    protobuf_message(attributes, 5, &a);
}

void onnx_attribute_text(struct buffer *attributes, const char *name, const char *v)
{
    struct buffer a = {0};
    protobuf_text(&a, 1, name);
    protobuf_text(&a, 4, v);
    protobuf_int(&a, 20, ATTRIBUTE_TEXT);
    protobuf_message(attributes, 5, &a);
}

void onnx_attribute_branch(struct onnx *o, struct buffer *attributes, const char *name, size_t first,
                           const char *const *results, size_t n)
{
    struct buffer a = {0}, graph = {0};
    if (o->nodes.failed) return;
    buffer_add(&graph, o->nodes.text + first, o->nodes.n - first);
    o->nodes.n = first;
    protobuf_text(&graph, 2, name);
    for (size_t i = 0; i < n; i++) {
        struct buffer output = {0};
        protobuf_text(&output, 1, results[i]);
        protobuf_message(&graph, 12, &output);
    }
    protobuf_text(&a, 1, name);
    protobuf_message(&a, 6, &graph);
    protobuf_int(&a, 20, ATTRIBUTE_GRAPH);
    protobuf_message(attributes, 5, &a);
}

void onnx_if(struct onnx *o, const char *condition, struct buffer *branches, const char **results, size_t n)
{
    for (size_t i = 0; i < n; i++) results[i] = onnx_new(o, "If");
    for (size_t i = 1; i < n; i++) protobuf_text(branches, 2, results[i]); /* NodeProto.output */
    onnx_node(o, "If", results[0], branches, condition, NULL);
}
