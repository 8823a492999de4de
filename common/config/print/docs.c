#include "common/config/print/docs.h"

#include <stdio.h>
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/config/config.h"
#include "common/config/load/retrieval_defaults.h"
#include "common/config/table/key_search.h"

enum { WIDTH = 80, MAX_TEXT = 600 };

/* ---- pieces ---- */

/* The words whose bits are in a set. */
static const char *words_text(unsigned set, const char *const *words, char *out, size_t size)
{
    size_t used = 0;
    out[0] = '\0';
    for (size_t i = 0; words[i] && used < size; i++)
        if (set & FOR(i))
            used += (size_t)snprintf(out + used, size - used, "%s%s", used ? ", " : "", words[i]);
    return out;
}

/* The words of an enum that are in a set, by the path of its key. */
static const char *set_text(unsigned set, const char *path, char *out, size_t size)
{
    const struct option_group *group;
    char bad[64];
    return words_text(set, option_path(path, &group, bad, sizeof bad)->names, out, size);
}

/* "whole number, 1 to 4096 floats", "csv | tsv | slot". */
static const char *value_text(const struct option *o, char *out, size_t size)
{
    char range[128], choices[256];
    option_range_text(o, range, sizeof range);
    option_choices_text(o, choices, sizeof choices);
    if (o->type == OPTION_ENUM) {
        snprintf(out, size, "%s", choices);
        return out;
    }
    if (o->role != OPTION_ROLE_VALUE) {
        snprintf(out, size, "%s", o->role == OPTION_ROLE_WIDTH ? "whole number, or like NAME"
                                                               : "list of blocks or features");
        return out;
    }
    int n = snprintf(out, size, "%s", option_type_text(o));
    if (*choices) n += snprintf(out + n, size - (size_t)n, ": %s", choices);
    if (*range) n += snprintf(out + n, size - (size_t)n, ", %s", range);
    if (o->unit && *range) n += snprintf(out + n, size - (size_t)n, " %s", o->unit);
    if (o->word) snprintf(out + n, size - (size_t)n, ", or %s", o->word);
    return out;
}

static const char *default_text(const struct option *o, bool inherits, char *out, size_t size)
{
    if (o->flags & OPTION_REQUIRED)
        snprintf(out, size, "required");
    else if (inherits && !(o->flags & OPTION_INHERITS))
        snprintf(out, size, "the value of the general key that this one overrides");
    else if (o->def_v2)
        snprintf(out, size, "%s; in version 1: %s", o->def_v2, o->def);
    else if (o->def)
        snprintf(out, size, "%s", o->def);
    else
        snprintf(out, size, "%s", o->def_text ? o->def_text : "");
    return out;
}

/* "data, model". A key that is read before the others, such as `include`, and a mapping whose
 * keys each say it for themselves have "". */
static const char *shapes_text(struct option_effect effect, char *out, size_t size)
{
    static const char *const words[] = {"data", "model", "training", "metrics", "nothing", NULL};
    return words_text(effect.decided ? effect.shapes : 0, words, out, size);
}

/* "alone, untuned": when a default of retrieval holds. */
static const char *traits_text(unsigned traits, char *out, size_t size)
{
    size_t used = 0;
    snprintf(out, size, "always");
    for (size_t i = 0; retrieval_traits[i].name && used < size; i++)
        if (traits & FOR(i))
            used += (size_t)snprintf(out + used, size - used, "%s%s", used ? ", " : "",
                                     retrieval_traits[i].name);
    return out;
}

static bool has_retrieval_default(const struct option *o, const struct retrieval_default *row)
{
    const struct option_group *group;
    char bad[64];
    return option_path(row->key, &group, bad, sizeof bad) == o;
}

/* ---- explain ---- */

static void put_wrapped(struct buffer *out, const char *text, const char *indent)
{
    size_t column = 0;
    while (*text) {
        size_t n = strcspn(text, " ");
        if (column && column + 1 + n > WIDTH - strlen(indent)) {
            buffer_puts(out, "\n");
            column = 0;
        }
        buffer_puts(out, column ? " " : indent);
        buffer_add(out, text, n);
        column += n + (column ? 1 : 0);
        text += n + strspn(text + n, " ");
    }
    buffer_puts(out, "\n");
}

static void put_facts(struct buffer *out, const struct option *o, bool inherits,
                      struct option_effect effect)
{
    char text[MAX_TEXT];
    put_wrapped(out, o->help, "  ");
    buffer_printf(out, "  value:    %s\n", value_text(o, text, sizeof text));
    if (*default_text(o, inherits, text, sizeof text))
        buffer_printf(out, "  default:  %s\n", text);
    if (*shapes_text(effect, text, sizeof text)) buffer_printf(out, "  shapes:   %s\n", text);
    if (effect.resumable || (effect.decided && (!o->group || o->type == OPTION_CHOICE)))
        buffer_printf(out, "  resume:   %s\n",
                      effect.resumable ? "may change" : "must match the checkpoint");
    if (o->since) buffer_printf(out, "  since:    %s\n", o->since);
    if (o->models)
        buffer_printf(out, "  used by:  model type %s\n",
                      set_text(o->models, "model.type", text, sizeof text));
    if (o->kinds)
        buffer_printf(out, "  only for: features of kind %s\n",
                      set_text(o->kinds, "features.kind", text, sizeof text));
}

static void put_retrieval_defaults(struct buffer *out, const struct option *o)
{
    char text[MAX_TEXT];
    unsigned traits = 0;
    size_t n = 0;
    for (const struct retrieval_default *row = retrieval_defaults; row->key; row++) {
        if (!has_retrieval_default(o, row)) continue;
        if (n++ == 0)
            buffer_puts(out, "\n  defaults with a retrieval task, unless a checkpoint has a value:\n");
        buffer_printf(out, "    %s: %s\n        (%s)\n", row->key, row->value,
                      traits_text(row->traits, text, sizeof text));
        traits |= row->traits;
    }
    for (size_t i = 0; retrieval_traits[i].name; i++) {
        if (!(traits & FOR(i))) continue;
        snprintf(text, sizeof text, "%s: %s", retrieval_traits[i].name, retrieval_traits[i].meaning);
        put_wrapped(out, text, "  ");
    }
}

static void put_keys(struct buffer *out, const char *title, const struct option_group *group)
{
    buffer_printf(out, "\n  %s:\n", title);
    for (size_t i = 0; i < option_count(group); i++) {
        struct option_row row = option_row(group, i);
        char text[MAX_TEXT];
        buffer_printf(out, "    %-20s", row.o->key);
        const char *end = strstr(row.o->help, ". ");
        size_t n = end ? (size_t)(end - row.o->help) : strlen(row.o->help) - 1;
        buffer_printf(out, " %.*s", (int)n, row.o->help);
        if (*default_text(row.o, row.inherits, text, sizeof text) && !row.o->group)
            buffer_printf(out, " [%s]", text);
        buffer_puts(out, "\n");
    }
}

/* The kind in "model.blocks.KIND" or "model.blocks.NAME.KIND", or NULL. *rest: what follows it. */
static const struct option *kind_in(const char *key, const struct option_group *kinds,
                                    const char **rest)
{
    static const char prefix[] = "model.blocks";
    const struct option *found = NULL;
    if (strncmp(key, prefix, strlen(prefix)) != 0) return NULL;
    const char *dot = strchr(key + strlen(prefix), '.');
    for (size_t depth = 0; dot && depth < 2; depth++, dot = strchr(dot + 1, '.')) {
        char part[KEY_PATH];
        snprintf(part, sizeof part, "%.*s", (int)strcspn(dot + 1, "."), dot + 1);
        const struct option *kind = option_find(kinds, part);
        if (!kind || (found && option_find(found->group, part))) continue;
        found = kind;
        *rest = dot + 1 + strlen(part);
    }
    return found;
}

static enum status explain_kind(const char *key, const struct option *kind, const char *rest,
                                char **out, struct error *err)
{
    struct buffer b = {0};
    const struct option *o = *rest ? option_find(kind->group, rest + 1) : NULL;
    if (*rest && !o) {
        error_set(err, ST_USAGE, "there is no key '%s': '%s' is unknown", key, rest + 1);
        return error_hint(err, ST_USAGE, "'mtps config explain model.blocks.%s' lists the options",
                          kind->key);
    }
    buffer_printf(&b, "%s\n", key);
    if (o) {
        put_facts(&b, o, false, option_path_effect("model.blocks"));
        return buffer_take(&b, out, err);
    }
    put_wrapped(&b, kind->help, "  ");
    buffer_printf(&b, "  example:  %s\n", kind->def_text);
    if (option_count(kind->group)) put_keys(&b, "options", kind->group);
    return buffer_take(&b, out, err);
}

enum status docs_explain(const char *key, const struct option_group *kinds, char **out,
                         struct error *err)
{
    struct buffer b = {0};
    const char *rest = "";
    const struct option *kind = key ? kind_in(key, kinds, &rest) : NULL;
    if (kind) return explain_kind(key, kind, rest, out, err);
    if (!key || !*key) {
        buffer_puts(&b, "Keys at the top level of a configuration:\n");
        put_keys(&b, "keys", &option_root);
        return buffer_take(&b, out, err);
    }
    const struct option_group *group;
    char bad[128];
    const struct option *o = option_path(key, &group, bad, sizeof bad);
    if (!o) {
        error_set(err, ST_USAGE, "there is no key '%s': '%s' is unknown", key, bad);
        const char *last = strrchr(key, '.');
        char where[KEY_PATH], keys[KEYS_NAMED * KEY_PATH];
        struct key_search found;
        snprintf(where, sizeof where, "%.*s", last ? (int)(last - key) : 0, key);
        key_search(where, last ? last + 1 : key, &found);
        if (found.n)
            return error_hint(err, ST_USAGE, "did you mean %s?",
                              key_search_text(&found, keys, sizeof keys));
        const char *nearest = option_nearest(group, bad);
        if (nearest) return error_hint(err, ST_USAGE, "did you mean '%s'?", nearest);
        return error_hint(err, ST_USAGE, "'mtps config explain' lists the keys at the top level");
    }
    buffer_printf(&b, "%s\n", key);
    put_facts(&b, o, (o->flags & OPTION_INHERITS) != 0, option_path_effect(key));
    put_retrieval_defaults(&b, o);
    if (o->group) put_keys(&b, "keys", o->group);
    if (o->group && o->group->open) put_keys(&b, "kinds", kinds);
    return buffer_take(&b, out, err);
}

/* ---- markdown ---- */

static void put_cell(struct buffer *out, const char *text, bool code)
{
    if (code && *text) buffer_puts(out, "`");
    for (const char *c = text; *c; c++) {
        if (*c == '|') buffer_puts(out, "\\");
        buffer_add(out, c, 1);
    }
    if (code && *text) buffer_puts(out, "`");
}

static void put_row(struct buffer *out, const struct option_place *place)
{
    const struct option *o = place->o;
    char text[MAX_TEXT];
    bool code = o->def && !o->def_v2 && !(o->flags & OPTION_REQUIRED) && !place->inherits;
    buffer_puts(out, "| ");
    put_cell(out, place->path, true);
    buffer_puts(out, " | ");
    put_cell(out, value_text(o, text, sizeof text), false);
    buffer_puts(out, " | ");
    if (!o->group || o->flags & OPTION_REQUIRED || o->def_text || o->def)
        put_cell(out, default_text(o, place->inherits, text, sizeof text), code);
    buffer_printf(out, " | %s | %s | ", shapes_text(place->effect, text, sizeof text),
                  place->effect.resumable ? "may change" : "");
    put_cell(out, o->help, false);
    const struct retrieval_default *row = retrieval_defaults;
    while (row->key && !has_retrieval_default(o, row)) row++;
    if (row->key) buffer_puts(out, " Retrieval has [its own default](#defaults-of-retrieval).");
    if (o->group && o->group->shared && o->group->shared_inherits)
        buffer_puts(out, " Also accepts the file format keys, `data.format` to `data.command`.");
    if (o->models)
        buffer_printf(out, " *Used by %s.*",
                      set_text(o->models, "model.type", text, sizeof text));
    if (o->kinds)
        buffer_printf(out, " *Only for kind %s.*",
                      set_text(o->kinds, "features.kind", text, sizeof text));
    if (o->since) buffer_printf(out, " *Since %s.*", o->since);
    buffer_puts(out, " |\n");
}

/* Sections: one for the plain keys at the top, one per mapping below it. */
static bool visit_markdown(void *context, const struct option_place *place)
{
    struct buffer *out = context;
    static const char head[] = "| key | value | default | shapes | on resume | description |\n"
                               "| --- | --- | --- | --- | --- | --- |\n";
    if (place->shared) return true; /* put_row has said so */
    if (place->depth == 0 && place->o->group) {
        buffer_printf(out, "\n## %s\n\n%s\n\n%s", place->o->key, place->o->help, head);
        return true;
    }
    if (place->depth == 0 && !strcmp(place->path, option_root.options[0].key))
        buffer_puts(out, head);
    put_row(out, place);
    return true;
}

/* Programs take a line that begins with a key for the entry of that key, so these do not. */
static void put_retrieval_section(struct buffer *out)
{
    char text[MAX_TEXT];
    buffer_puts(
        out,
        "\n## Defaults of retrieval\n\n"
        "A model with a [retrieval task](../serve/retrieval.md) has its own defaults for these keys. The first row\n"
        "whose conditions all hold gives the value. `ITEM_bias` is the table of the first retrieval task's\n"
        "biases, and `ITEM_bias_TASK` that of a later one's.\n\n"
        "If a file leaves one of these keys out, a resume, a replay, a hot start and scoring take it from\n"
        "the checkpoint, and `RUN/config.yaml` shows the result. A hot start does not take the keys of\n"
        "*finished* jobs, and a task that the checkpoint lacks gets the defaults.\n\n"
        "| conditions | key | default |\n| --- | --- | --- |\n");
    for (const struct retrieval_default *row = retrieval_defaults; row->key; row++)
        buffer_printf(out, "| %s | `%s` | `%s` |\n", traits_text(row->traits, text, sizeof text),
                      row->key, row->value);
    buffer_puts(out, "\n| condition | meaning |\n| --- | --- |\n");
    for (const struct retrieval_trait_text *t = retrieval_traits; t->name; t++)
        buffer_printf(out, "| %s | %s |\n", t->name, t->meaning);
}

enum status docs_markdown(char **out, struct error *err)
{
    struct buffer b = {0};
    buffer_puts(
        &b,
        "<!-- Generated by `mtps config docs` from the option table; do not edit. -->\n"
        "# Configuration\n\n"
        "A configuration is one YAML file, and an unknown key in it is an error.\n\n"
        "| command | purpose |\n| --- | --- |\n"
        "| `mtps config check -c FILE` | Validates the file. |\n"
        "| `mtps config show -c FILE` | Prints every value and where it was set. |\n"
        "| `mtps config explain KEY` | Prints this page's entry for a key. |\n\n"
        "`--set` overrides any value on the command line: `--set train.batch_size=2048`, `--set\n"
        "tasks.like.weight=0.5`, `--set 'data.train={files: [a.csv], where: \"x == 1\"}'`. Elements\n"
        "of `features` and `model.blocks` are addressed by name, and elements of `joins` by their index from 0.\n"
        "`--set KEY=null` removes a key.\n\n"
        "Whole numbers may end in k, M or G (powers of 1000). Sizes in bytes may end in KiB, MiB, GiB,\n"
        "or k, M, G (all powers of 1024). Durations are written `500 ms`, `120 s`, `10 min`, `2 h` or\n"
        "`1 d`. `TABLE`, `TASK` and `PATTERN` below are placeholders for your own names. For\n"
        "expressions see [Expressions](expressions.md). A file may have at most 1 MiB, 64 KiB per line\n"
        "and 16 levels of nesting.\n\n"
        "The column *shapes* says what changes with a key's value:\n\n"
        "| shapes | meaning |\n| --- | --- |\n"
        "| data | The rows that are read, their values or their statistics. |\n"
        "| model | The inputs or the architecture. `mtps eval` and `mtps predict` need the checkpoint's value. |\n"
        "| training | The weights that are learned, but not how they are used for scoring. |\n"
        "| metrics | Only the metrics that are reported. |\n"
        "| nothing | Neither the model nor its metrics. |\n\n"
        "`mtps compare` reuses a finished run only if all keys match, except those that shape nothing.\n"
        "`mtps train` resumes from a checkpoint only if all keys match, except those marked *may change*\n"
        "in the column *on resume*.\n\n");
    option_walk(visit_markdown, &b);
    put_retrieval_section(&b);
    return buffer_take(&b, out, err);
}

/* ---- kinds of blocks ---- */

static void put_kind(struct buffer *out, const struct option *kind)
{
    buffer_printf(out, "\n## %s\n\n%s\n\n```yaml\n- %s\n```\n", kind->key, kind->help, kind->def_text);
    for (size_t i = 0; i < option_count(kind->group); i++) {
        const struct option *o = option_row(kind->group, i).o;
        char text[MAX_TEXT];
        if (i == 0)
            buffer_puts(out, "\n| option | value | default | description |\n| --- | --- | --- | --- |\n");
        buffer_printf(out, "| `%s` | ", o->key);
        put_cell(out, value_text(o, text, sizeof text), false);
        buffer_puts(out, " | ");
        put_cell(out, default_text(o, false, text, sizeof text), o->def != NULL);
        buffer_puts(out, " | ");
        put_cell(out, o->help, false);
        buffer_puts(out, " |\n");
    }
}

enum status docs_kinds(const struct option_group *kinds, char **out, struct error *err)
{
    struct buffer b = {0};
    buffer_puts(
        &b,
        "<!-- Generated by `mtps config kinds` from the table of kinds; do not edit. -->\n"
        "# Kinds of blocks\n\n"
        "Each entry of [`model.blocks`](configuration.md#model) has a name, a kind with its options, and\n"
        "inputs. `mtps config explain model.blocks.KIND` prints a section of this page.\n\n"
        "A block's value is a vector or a sequence of vectors. A vector consists of *fields*, such as the\n"
        "embeddings of single features. These rules hold for all kinds:\n\n"
        "- A name among the inputs is an earlier block if there is one, and otherwise a feature.\n"
        "- A block with `for` reads its own task's copy of an input. If there is no such copy, it reads the\n"
        "  shared block of that name, or else the copies of all tasks. `NAME/TASK` names a single copy.\n"
        "- Two entries can have the same name if they are for different tasks.\n"
        "- Every entry must lead to a task's output. A feature that no block reads gives a warning.\n"
        "- Only the bias tower reads features with `training_only`.\n"
        "- `--set model.blocks.NAME.KIND.OPTION=VALUE` changes one option. A file that includes another\n"
        "  overrides blocks by name in the same way. A new block in that file is inserted before the next\n"
        "  overridden block. If none follows, it is added at the end.\n");
    for (size_t i = 0; i < kinds->n; i++) put_kind(&b, &kinds->options[i]);
    return buffer_take(&b, out, err);
}
