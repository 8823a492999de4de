/* The effective tree as YAML. What is printed reads back as the same tree. */
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/config/load/yaml.h"
#include "common/config/presets/presets.h"
#include "common/config/tree/yaml_quote.h"

enum {
    INDENT = 2,
    /* Lists go on in another line behind this. */
    LONG_LINE = 24 * 1024,
    FLOW_INDENT = 32 /* deeper than any key */
};

struct printer {
    struct buffer out;
    bool origins;
    const struct model_cfg *model;
    const char *type_name;
};

/* ---- words ---- */

static void put_flow(struct buffer *out, const struct node *node)
{
    if (node->kind == NODE_SCALAR) {
        yaml_put_node(out, node, YAML_WITH_VARIABLES);
        return;
    }
    bool map = node->kind == NODE_MAP;
    buffer_puts(out, map ? "{" : "[");
    size_t line = out->n;
    for (size_t i = 0; i < node->n; i++) {
        if (i) buffer_puts(out, ", ");
        if (out->n - line > LONG_LINE) {
            buffer_printf(out, "\n%*s", FLOW_INDENT, "");
            line = out->n;
        }
        if (map) {
            yaml_put_node(out, node->keys[i], YAML_LITERAL);
            buffer_puts(out, ": ");
        }
        put_flow(out, node->items[i]);
    }
    buffer_puts(out, map ? "}" : "]");
}

/* ---- lines ---- */

static void end_line(struct printer *p, const struct node *node, bool unused)
{
    if (p->origins) {
        buffer_printf(&p->out, "  # %s", node->at.file ? node->at.file : "default");
        if (node->at.line) buffer_printf(&p->out, ":%u", node->at.line);
        if (unused) buffer_printf(&p->out, ", not used by type %s", p->type_name);
    }
    buffer_puts(&p->out, "\n");
}

static void put_indent(struct printer *p, size_t depth)
{
    for (size_t i = 0; i < depth * INDENT; i++) buffer_puts(&p->out, " ");
}

static void put_map(struct printer *p, const struct option_group *group,
                    const struct node *map, size_t depth, bool unused);

/* Elements of `features` and `joins`: "- " and the keys below each other. */
static void put_elements(struct printer *p, const struct option_group *group,
                         const struct node *list, size_t depth, bool unused)
{
    for (size_t i = 0; i < list->n; i++) {
        size_t start = p->out.n + depth * INDENT;
        put_map(p, group, list->items[i], depth + 1, unused);
        if (!p->out.failed) p->out.text[start] = '-';
    }
}

static void put_entry(struct printer *p, const struct option *o, const struct node *value,
                      size_t depth, bool unused)
{
    bool named = o && o->type == OPTION_NAMED;
    bool elements = o && o->type == OPTION_LIST && value->n;
    bool block = value->kind == NODE_MAP && value->n;
    buffer_puts(&p->out, ":");
    if (!block && !elements) {
        buffer_puts(&p->out, " ");
        put_flow(&p->out, value);
        end_line(p, value, unused);
        return;
    }
    buffer_puts(&p->out, "\n");
    const struct option_group *inside = o ? o->group : NULL;
    if (elements) {
        put_elements(p, inside, value, depth + 1, unused);
        return;
    }
    for (size_t i = 0; named && i < value->n; i++) {
        put_indent(p, depth + 1);
        yaml_put_node(&p->out, value->keys[i], YAML_LITERAL);
        if (value->items[i]->n) {
            buffer_puts(&p->out, ":\n");
            put_map(p, inside, value->items[i], depth + 2, unused);
        } else {
            buffer_puts(&p->out, ": {}");
            end_line(p, value->items[i], unused);
        }
    }
    if (!named) put_map(p, inside, value, depth + 1, unused);
}

static void put_map(struct printer *p, const struct option_group *group,
                    const struct node *map, size_t depth, bool unused)
{
    for (size_t i = 0; i < map->n; i++) {
        const struct option *o = group ? option_find(group, map->keys[i]->text) : NULL;
        bool not_used = unused || (o && !preset_uses(p->model, o));
        put_indent(p, depth);
        yaml_put_node(&p->out, map->keys[i], YAML_LITERAL);
        put_entry(p, o, map->items[i], depth, not_used);
    }
}

enum status settings_print(const struct settings *s, bool origins, char **out,
                           struct error *err)
{
    struct printer p = {
        .origins = origins, .model = &s->model, .type_name = settings_model_name(s)};
    put_map(&p, &option_root, s->tree->root, 0, false);
    if (origins || p.out.n <= YAML_MAX_BYTES) return buffer_take(&p.out, out, err);
    error_set(err, ST_USAGE, "with all defaults, the configuration has %zu bytes, but a run can store only 64 MiB", p.out.n);
    buffer_close(&p.out);
    return error_hint(err, ST_USAGE, "name files by patterns, and list features with the same settings under `names`");
}

/* ---- a model's definition ---- */

static void put_names(struct buffer *out, const char *key, const struct list_cfg *list)
{
    if (!list->n) return;
    buffer_printf(out, "%s: [", key);
    for (size_t i = 0, line = out->n; i < list->n; i++) {
        if (i) buffer_puts(out, ", ");
        if (out->n - line > LONG_LINE) {
            buffer_printf(out, "\n%*s", FLOW_INDENT, "");
            line = out->n;
        }
        yaml_put_text(out, list->v[i], YAML_WITH_VARIABLES);
    }
    buffer_puts(out, "]");
}

static void put_block(struct buffer *out, const struct block_cfg *b)
{
    buffer_puts(out, "    - {name: ");
    yaml_put_text(out, b->name, YAML_WITH_VARIABLES);
    buffer_puts(out, ", ");
    yaml_put_text(out, b->kind.key, YAML_LITERAL);
    buffer_puts(out, ": ");
    put_flow(out, b->kind.value);
    put_names(out, ", of", &b->of);
    put_names(out, ", except", &b->except);
    put_names(out, ", for", &b->tasks);
    if (b->for_all_tasks) buffer_puts(out, ", for: tasks");
    if (b->count) buffer_printf(out, ", count: %zu", b->count);
    buffer_puts(out, "}\n");
}

static bool same_names(const struct list_cfg *a, const struct list_cfg *b)
{
    for (size_t i = 0; a->n == b->n && i < a->n; i++)
        if (strcmp(a->v[i], b->v[i]) != 0) return false;
    return a->n == b->n;
}

void definition_print(const struct definition *d, const struct task_cfg *tasks, size_t n_tasks,
                      struct buffer *out)
{
    buffer_puts(out, "model:\n  type: blocks\n  blocks:\n");
    for (size_t i = 0; i < d->n_blocks; i++) put_block(out, &d->blocks[i]);
    if (n_tasks == 0) return;
    bool agree = true;
    for (size_t k = 1; k < n_tasks; k++) agree &= same_names(&d->outputs[0], &d->outputs[k]);
    if (agree) put_names(out, "  output", &d->outputs[0]);
    buffer_puts(out, agree ? "\n" : "tasks:\n");
    for (size_t k = 0; k < n_tasks && !agree; k++) {
        buffer_puts(out, "  ");
        yaml_put_text(out, tasks[k].name, YAML_LITERAL);
        put_names(out, ": {output", &d->outputs[k]);
        buffer_puts(out, "}\n");
    }
}
