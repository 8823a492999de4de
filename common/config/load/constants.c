/* Finds constants in expressions that are valid, but that no user can have meant. */
#include <string.h>

#include "common/base/text/number.h"
#include "common/config/load/open_keys.h"
#include "common/config/load/short_forms.h"
#include "common/config/problems.h"
#include "common/config/unquoted_date.h"

struct constants {
    struct problems *problems;
    const char *stored;
    struct error *err;
};

static enum status check_expression(const char *key, const struct node *value, struct error *err)
{
    double x;
    bool percent, truth, is_share = open_keys_share_of(value) > 0;
    if (is_share && !strcmp(key, "where")) {
        config_fail(err, value->at, "where: expected a condition, but %s is true for every row", value->text);
        return error_hint(err, ST_USAGE,
                          "to hold out a share of the rows, "
                          "set data.valid, data.eval or data.holdout to that number");
    }
    bool is_true = (number_share(value->text, &x, &percent) && x != 0) || (number_bool(value->text, &truth) && truth);
    if (is_true && !is_share && !strcmp(key, "holdout")) {
        config_fail(err, value->at,
                    "data.holdout: expected a condition, "
                    "or a share between 0 and 1, not %s",
                    value->text);
        return error_hint(err, ST_USAGE, "for a fifth of the rows, write 0.2 or 20%%");
    }
    return unquoted_date_refuse(value->text, value->at, err);
}

static bool holds_expressions(const struct option *o)
{
    return o->type == OPTION_TEXT || o->type == OPTION_PAIRS || !strcmp(o->key, "of");
}

static enum status check_texts(const struct constants *c, const char *key, const struct node *value)
{
    for (size_t i = 0; i < value->n; i++) TRY(check_texts(c, "", value->items[i]));
    if (value->kind != NODE_SCALAR || value->at.file == c->stored) return ST_OK;
    return problems_note(c->problems, check_expression(key, value, c->err), NULL, c->err);
}

static enum status check_keys(const struct constants *c, const struct option_group *group, const struct node *map)
{
    for (size_t i = 0; map->kind == NODE_MAP && i < map->n; i++) {
        const struct option *o = option_find(group, map->keys[i]->text);
        const struct node *value = map->items[i];
        if (!o) continue;
        if (holds_expressions(o)) TRY(check_texts(c, o->key, value));
        if (o->type == OPTION_GROUP) TRY(check_keys(c, o->group, value));
        if (o->type != OPTION_LIST && o->type != OPTION_NAMED) continue;
        for (size_t k = 0; k < value->n; k++) TRY(check_keys(c, o->group, value->items[k]));
    }
    return ST_OK;
}

enum status constants_check(const struct settings *s, const struct node *root, const char *stored, struct error *err)
{
    return check_keys(&(struct constants){s->tree->problems, stored, err}, &option_root, root);
}
