#include "cli/config/queries.h"

#include <jansson.h>
#include <string.h>

#include "common/config/config.h"
#include "common/config/print/docs.h"
#include "common/config/tree/flow.h"
#include "data/feature/expr/expr.h"
#include "data/feature/task_columns.h"
#include "data/raw/raw.h"

/* ---- values ---- */

static bool is_shown(const struct node *node, bool only_written)
{
    bool is_default = node && node->at.file && !strcmp(node->at.file, "default");
    return node && !(only_written && is_default);
}

/* Appends a scalar as JSON. A number keeps its digits. YAML has further forms, such as .5, which become texts. */
static void put_scalar(struct buffer *out, const struct node *node)
{
    const size_t flags = JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL;
    json_t *value = node->plain ? json_loads(node->text, flags, NULL) : NULL;
    if (node_is_null(node))
        buffer_puts(out, "null");
    else if (json_is_number(value) || json_is_boolean(value))
        buffer_puts(out, node->text);
    else
        flow_put_string(out, node->text);
    json_decref(value);
}

static void put_value(struct buffer *out, const struct node *node, bool only_written)
{
    if (node->kind == NODE_SCALAR) {
        put_scalar(out, node);
        return;
    }
    const bool is_map = node->kind == NODE_MAP;
    buffer_puts(out, is_map ? "{" : "[");
    for (size_t i = 0, n_put = 0; i < node->n; i++) {
        if (is_map && !is_shown(node->items[i], only_written)) continue;
        if (n_put++) buffer_puts(out, ", ");
        if (is_map) flow_put_string(out, node->keys[i]->text);
        if (is_map) buffer_puts(out, ": ");
        put_value(out, node->items[i], only_written);
    }
    buffer_puts(out, is_map ? "}" : "]");
}

static enum status check_key(const char *key, struct error *err)
{
    char *text;
    TRY(docs_explain(key, &(struct option_group){0}, &text, err));
    mem_free(text);
    return ST_OK;
}

enum status queries_value(const struct settings *s, struct config_query q, struct buffer *out, struct error *err)
{
    const struct node *node = q.key ? config_node(s, q.key) : s->tree->root;
    if (!node) TRY(check_key(q.key, err));
    if (q.only_names) {
        for (size_t i = 0; node && node->kind == NODE_MAP && i < node->n; i++)
            if (is_shown(node->items[i], q.only_written))
                buffer_printf(out, "%s%s", out->n ? "\n" : "", node->keys[i]->text);
    } else if (is_shown(node, q.key && q.only_written)) {
        put_value(out, node, q.only_written);
    } else {
        buffer_puts(out, "null");
    }
    return ST_OK;
}

/* ---- absent columns ---- */

struct search {
    const struct settings *settings;
    struct raw_columns columns; /* the data files' columns, then those that the files lack */
};

static enum status add_column(struct search *x, const char *name, struct error *err)
{
    bool may_be_absent = task_columns_reader(x->settings, name) || task_columns_only_features_read(x->settings, name);
    return may_be_absent ? raw_columns_append(&x->columns, name, err) : ST_OK;
}

/* Adds the columns that an expression reads. A text that is no expression may still be the name of a column, such as
 * "is new". */
static enum status add_inputs(struct search *x, const struct text_cfg *text, struct error *err)
{
    struct expr *e;
    if (!text->text) return ST_OK;
    if (expr_parse(text, x->columns.names, x->columns.n, &e, NULL) != ST_OK &&
        expr_parse(text, NULL, 0, &e, NULL) != ST_OK)
        return add_column(x, text->text, err);
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < expr_n_columns(e); i++) st = add_column(x, expr_column(e, i), err);
    expr_destroy(e);
    return st;
}

static enum status add_of_feature(struct search *x, const struct feature_cfg *f, struct error *err)
{
    if (f->expr.text) return add_inputs(x, &f->expr, err);
    if (f->column) return add_column(x, f->column, err);
    for (size_t i = 0; !f->cross.n && i < f->names.n; i++)
        if (!feature_is_pattern(f, i)) TRY(add_column(x, f->names.v[i], err));
    return ST_OK;
}

static enum status add_all(struct search *x, struct error *err)
{
    const struct settings *s = x->settings;
    for (const struct task_cfg *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        TRY(add_inputs(x, &t->label, err));
        TRY(add_inputs(x, &t->present, err));
        TRY(add_inputs(x, &t->row_weight, err));
        TRY(add_inputs(x, &t->duration, err));
    }
    for (size_t i = 0; i < s->n_features; i++) TRY(add_of_feature(x, &s->features[i], err));
    return ST_OK;
}

enum status queries_absent_columns(const struct settings *s, struct buffer *out, struct error *err)
{
    const struct list_cfg *listed = &s->data.optional_columns;
    struct search x = {.settings = s};
    if (!s->data.train.files.n)
        return error_set(err, ST_USAGE, "data.train is not set: list its files in the configuration");
    TRY(raw_columns_read(&s->data, &s->data.train, &x.columns, err));
    const size_t n_present = x.columns.n;
    enum status st = source_is_sparse(s->data.train.format) ? ST_OK : add_all(&x, err);
    buffer_puts(out, "[");
    for (size_t i = 0; i < listed->n + x.columns.n - n_present; i++) {
        if (i) buffer_puts(out, ", ");
        flow_put_string(out, i < listed->n ? listed->v[i] : x.columns.names[n_present + i - listed->n]);
    }
    buffer_puts(out, "]");
    raw_columns_close(&x.columns);
    return st;
}
