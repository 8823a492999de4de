#include "common/config/check/splits.h"

#include <assert.h>
#include <string.h>

#include "common/config/config.h"

/* A `where` that calls newest() is stored as "WRITTEN #= RESOLVED": as the user wrote it, and with newest() replaced
 * by what it found in the data. This separator cannot occur in an expression, except inside a string. */
static const char MARK[] = " #= ";

static const char *find_mark(const char *text)
{
    const char *call = text ? strstr(text, "newest") : NULL;
    return call ? strstr(call, MARK) : NULL;
}

/* Returns the YAML mapping of data.train, data.eval or data.valid that has this `where`, or NULL for any other
 * expression. */
static struct node *source_of(const struct settings *s, const struct text_cfg *where)
{
    const struct data_cfg *d = &s->data;
    const bool is_valid = where == &d->valid.where || where == &d->valid.source.where;
    const char *key = where == &d->train.where ? "train" : where == &d->eval.where ? "eval" : is_valid ? "valid" : NULL;
    return key && where->text ? node_get(node_get(s->tree->root, "data"), key) : NULL;
}

struct text splits_written(const struct settings *s, const struct text_cfg *expression)
{
    const struct node *source = source_of(s, expression);
    const struct node *where = source ? node_get(source, "where") : NULL;
    const char *mark = where ? find_mark(where->text) : NULL;
    if (mark) return (struct text){where->text, (size_t)(mark - where->text)};
    const char *text = expression->text ? expression->text : "";
    return (struct text){text, strlen(text)};
}

enum status splits_resolve(struct settings *s, struct text_cfg *where, const char *resolved, struct error *err)
{
    struct node *source = source_of(s, where);
    assert(source);
    const struct text written = splits_written(s, where);
    const char *both = arena_printf(s->arena, "%.*s%s%s", (int)written.n, written.s, MARK, resolved);
    /* Makes a new node, because the old one may also belong to the tree of what the user wrote. */
    struct node *value = both ? node_scalar(s->arena, both, strlen(both), false, where->at) : NULL;
    if (!value || !node_put(s->arena, source, "where", where->at, value)) return config_no_memory(err);
    where->text = both + written.n + strlen(MARK);
    return ST_OK;
}

void splits_adopt(struct settings *s)
{
    struct data_cfg *d = &s->data;
    struct text_cfg *all[] = {&d->train.where, &d->eval.where, &d->valid.where, &d->valid.source.where};
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        const char *mark = find_mark(all[i]->text);
        if (mark) all[i]->text = mark + strlen(MARK);
    }
}
