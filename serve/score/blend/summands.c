/* Cuts the text of a named score that is a weighted sum into its terms. The score has been parsed already, and its
 * terms are parsed again. */
#include "serve/score/blend/summands.h"

#include <string.h>

#include "data/feature/ranking/ranking.h"

#define WHAT "the terms of a score"

enum status summands_refuse(const struct summands *s, struct error *err)
{
    error_set(err, ST_USAGE, "ranking.scores.%s: a feed's weights can be fitted only in a sum of up to %d terms",
              s->ranking.scores.key[s->score], CHOICE_MOST_TERMS);
    return error_hint(err, ST_USAGE, "write each parameter once, in front of its term: a * next + b * log1p(demand)");
}

static const char *after_spaces(const char *text)
{
    return text + strspn(text, " \t\r\n");
}

/* Takes "PARAM *" off the text, and returns that parameter or SIZE_MAX. */
static size_t take_param(const struct pairs_cfg *params, const char **text)
{
    const char *start = after_spaces(*text);
    for (size_t i = 0; i < params->n; i++) {
        const size_t n = strlen(params->key[i]);
        if (strncmp(start, params->key[i], n) != 0 || *after_spaces(start + n) != '*') continue;
        *text = after_spaces(start + n) + 1;
        return i;
    }
    return SIZE_MAX;
}

static bool parses(const struct text_cfg *text)
{
    struct expr *expr = NULL;
    struct error ignored;
    enum status st = expr_parse(text, NULL, 0, &expr, &ignored);
    expr_destroy(expr);
    return st == ST_OK;
}

/* Parses the next term of a weighted sum, and advances *text past it. The term ends at the first + at which the text
 * so far is a valid expression. So a + inside brackets or quotes does not end it. */
static enum status take_term(struct summands *s, const char **text, struct error *err)
{
    struct ranking_cfg *r = &s->ranking;
    struct text_cfg term = r->expr[s->score];
    if (s->n == CHOICE_MOST_TERMS) return summands_refuse(s, err);
    s->params[s->n++] = take_param(&r->params, text);
    const char *start = *text;
    do {
        if (!**text) return summands_refuse(s, err);
        *text += strcspn(*text, "+");
        term.text = arena_strndup(&s->arena, start, (size_t)(*text - start));
        TRY(arena_status(&s->arena, WHAT, err));
        *text += **text == '+';
    } while (!parses(&term));
    r->expr[r->scores.n] = term;
    r->scores.value[r->scores.n] = term.text;
    r->scores.where[r->scores.n] = r->scores.where[s->score];
    r->scores.key[r->scores.n++] = arena_printf(&s->arena, "%s (term %zu)", r->scores.key[s->score], s->n);
    return arena_status(&s->arena, WHAT, err);
}

static enum status copy_scores(struct summands *s, const struct ranking_cfg *from, struct error *err)
{
    struct ranking_cfg *to = &s->ranking;
    const size_t room = from->scores.n + CHOICE_MOST_TERMS;
    *to = *from;
    ARENA_ARRAY(&s->arena, to->scores.key, room);
    ARENA_ARRAY(&s->arena, to->scores.value, room);
    ARENA_ARRAY(&s->arena, to->scores.where, room);
    ARENA_ARRAY(&s->arena, to->expr, room);
    TRY(arena_status(&s->arena, WHAT, err));
    for (size_t i = 0; i < from->scores.n; i++) {
        to->scores.key[i] = from->scores.key[i];
        to->scores.value[i] = from->scores.value[i];
        to->scores.where[i] = from->scores.where[i];
        to->expr[i] = from->expr[i];
    }
    return ST_OK;
}

static bool has_params_in_front(const struct summands *s, const struct ranking *r)
{
    size_t n_used = 0;
    for (size_t param = 0; param < r->n_params; param++) {
        size_t n = 0;
        for (size_t j = 0; j < s->n; j++) {
            if (ranking_uses_param(r, s->first_term + j, param)) return false;
            n += s->params[j] == param;
        }
        if (n > 1) return false;
        n_used += n;
    }
    return n_used > 0;
}

static bool reads_pair(const struct data_cfg *data, const struct expr *expr)
{
    for (size_t i = 0; i < expr_n_columns(expr); i++)
        for (size_t k = 0; k < data->n_counters; k++)
            if (data->counters[k].of.n > 1 && !strcmp(data->counters[k].name, expr_column(expr, i))) return true;
    return false;
}

static enum status examine_terms(struct summands *s, struct settings settings, struct error *err)
{
    struct ranking *r = NULL;
    settings.ranking = s->ranking;
    TRY(ranking_create(&settings, NULL, 0, &r, err));
    for (size_t j = 0; j < s->n; j++)
        for (size_t task = 0; task < settings.n_tasks; task++)
            if (ranking_uses_task(r, s->first_term + j, task)) s->kinds[j] = TERM_OF_MODEL;
    for (const struct ranking_term *t = r->terms; t < r->terms + r->n_terms; t++)
        if (t->score >= s->first_term && reads_pair(&settings.data, t->expr))
            s->kinds[t->score - s->first_term] = TERM_OF_PAIR;
    const bool is_blend = has_params_in_front(s, r);
    ranking_destroy(r);
    return is_blend ? ST_OK : summands_refuse(s, err);
}

enum status summands_open(const struct settings *s, size_t score, struct summands *out, struct error *err)
{
    *out = (struct summands){.score = score, .first_term = s->ranking.scores.n};
    TRY(copy_scores(out, &s->ranking, err));
    for (const char *text = s->ranking.expr[score].text; *text;) TRY(take_term(out, &text, err));
    return examine_terms(out, *s, err);
}

void summands_close(struct summands *s)
{
    arena_close(&s->arena);
}
