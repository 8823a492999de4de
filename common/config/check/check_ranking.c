/* Validates the names and numbers of `ranking`. Its expressions are parsed by
 * data/feature/ranking. */
#include <string.h>

#include "common/config/config.h"
#include "common/config/ranking_limits.h"

enum { MOST_PARAMS = 256, LONGEST_NAME = 64 };

/* Whether a name needs no quotes in an expression, a tensor's name, a metric or a URL. */
static bool is_plain(const char *name)
{
    size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789");
    return n && n <= LONGEST_NAME && !name[n] && !strchr("0123456789", name[0]);
}

static enum status check_names(const struct settings *s, const struct pairs_cfg *names, const char *key, size_t most,
                               struct error *err)
{
    if (names->n > most)
        return config_fail(err, names->where[most], "%s: %zu entries, at most %zu are allowed", key, names->n, most);
    for (size_t i = 0; i < names->n; i++) {
        const char *name = names->key[i];
        if (!is_plain(name)) {
            config_fail(err, names->where[i], "%s: '%.80s' is not a valid name", key, name);
            return error_hint(err, ST_USAGE,
                              "use up to %d ASCII letters, digits and underscores, and do "
                              "not begin with a digit",
                              LONGEST_NAME);
        }
        for (size_t k = 0; k < s->n_tasks; k++) {
            if (strcmp(s->tasks[k].name, name) != 0) continue;
            config_fail(err, names->where[i], "%s.%s: a task has the same name", key, name);
            return error_hint(err, ST_USAGE, "choose another name");
        }
    }
    return ST_OK;
}

static enum status read_params(struct ranking_cfg *r, struct error *err)
{
    const struct pairs_cfg *params = &r->params;
    for (size_t i = 0; i < params->n; i++) {
        if (!number_real(params->value[i], &r->value[i]))
            return config_fail(err, params->where[i], "ranking.params.%s: expected a finite number, not '%.60s'",
                               params->key[i], params->value[i]);
        for (size_t k = 0; k < r->scores.n; k++) {
            if (strcmp(r->scores.key[k], params->key[i]) != 0) continue;
            config_fail(err, params->where[i], "ranking.params.%s: a score has the same name", params->key[i]);
            return error_hint(err, ST_USAGE, "choose another name");
        }
    }
    return ST_OK;
}

enum status check_ranking(struct settings *s, struct error *err)
{
    struct ranking_cfg *r = &s->ranking;
    TRY(check_names(s, &r->scores, "ranking.scores", MOST_NAMED_SCORES, err));
    TRY(check_names(s, &r->params, "ranking.params", MOST_PARAMS, err));
    r->expr = arena_take(s->arena, r->scores.n + 1, sizeof *r->expr);
    r->value = arena_take(s->arena, r->params.n + 1, sizeof *r->value);
    if (!r->expr || !r->value) return config_no_memory(err);
    for (size_t i = 0; i < r->scores.n; i++)
        r->expr[i] = (struct text_cfg){r->scores.value[i], r->scores.where[i], &s->data.values};
    return read_params(r, err);
}
