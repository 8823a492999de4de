/* Tentatively unwraps the columns that seem to hold lists of one value, and then takes back those that are better
 * left as lists. */
#include "cli/init/columns/wrapped_columns.h"

#include <ctype.h>
#include <string.h>

#include "data/feature/values/values.h"
#include "data/feature/wrapped_values.h"
#include "data/raw/row_sample.h"

struct unwrapping {
    struct guess *g;
    const struct guess_request *q;
    const char **names; /* [n_columns] the names of the unwrapped columns; "" for the others */
    bool *is_longer;    /* [n_columns] some row has a list that cannot be unwrapped */
    const char **read;  /* [n_read] the columns being searched for longer lists */
    size_t n_read;
};

static bool is_bracketed(const char *s, size_t n)
{
    return n > 1 && s[0] == '[' && s[n - 1] == ']';
}

static bool starts_with_list(const struct guess_profile *p)
{
    return p->texts[0] && is_bracketed(p->texts[0], strlen(p->texts[0]));
}

/* Whether the column has times in lists of one value, such as ["2026-01-05 21:10:00"]. These need their own test,
 * because that text also parses as id:weight, with the weight 00. */
static bool has_times(const struct guess_profile *p)
{
    static const struct values_cfg values = {.reading = READ_NORMALIZED};
    double seconds;
    for (size_t i = 0; i < SHOWN_TEXTS && p->texts[i]; i++) {
        const size_t n = strlen(p->texts[i]);
        if (n <= 4) continue;
        const enum values_result result = values_time(&values, (struct text){p->texts[i] + 2, n - 4}, &seconds);
        if (result == VALUES_OK || result == VALUES_AMBIGUOUS) return true;
    }
    return false;
}

static bool has_lists_of_one(const struct guess_profile *p)
{
    const struct list_profile *l = &p->lists[LIST_COMMA];
    return starts_with_list(p) && (!l->weighted || has_times(p)) &&
           (l->pieces <= l->rows || guess_few(l->pieces - l->rows, l->rows));
}

bool wrapped_columns_has_numbers(const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    return p && p->arrays && p->width == 1 && 2 * p->width_lead > p->arrays &&
           p->lists[LIST_COMMA].digits == p->lists[LIST_COMMA].pieces;
}

/* ---- what the request says ---- */

static bool is_list_in_label(const struct unwrapping *u, const char *name)
{
    for (size_t i = 0; i < u->q->labels.n; i++) {
        struct text_cfg label = {u->q->labels.v[i], .values = &u->g->data.values};
        const char *sign = strchr(label.text, '=');
        if (wrapped_values_needs_list(&label, name)) return true;
        label.text = sign ? sign + 1 : NULL; /* NAME=EXPRESSION */
        if (wrapped_values_needs_list(&label, name)) return true;
    }
    return false;
}

static bool is_of_word(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

static bool has_word(const char *text, const char *word)
{
    for (const char *at = text; (at = strstr(at, word)); at++)
        if ((at == text || !is_of_word(at[-1])) && !is_of_word(at[strlen(word)])) return true;
    return false;
}

/* Whether an option of `mtps init` gives the column a use that a list cannot have. */
static bool has_role(const struct unwrapping *u, const char *name)
{
    const struct guess_request *q = u->q;
    const char *roles[] = {q->user, q->item, q->session, q->time, q->event, q->group};
    for (size_t i = 0; i < sizeof roles / sizeof *roles; i++)
        if (roles[i] && !strcmp(roles[i], name)) return true;
    for (size_t j = 0; j < u->g->data.n_joins; j++)
        if (!strcmp(u->g->data.joins[j].key.text, name)) return true;
    for (size_t i = 0; i < q->labels.n; i++)
        if (has_word(q->labels.v[i], name)) return true;
    return guess_contains(q->ids.v, q->ids.n, name);
}

/* ---- the trial ---- */

/* Makes the file readers turn a list of one value, such as [12.7], into that value in the columns u->names. Readers
 * do so for columns that a dense feature reads, so this adds such a feature to the source. A source that has no
 * features reads no typed columns, and is left alone. */
static enum status add_feature(struct unwrapping *u, struct source_cfg *source, struct error *err)
{
    const size_t n = source->n_features;
    if (!n) return ST_OK;
    struct feature_cfg *v = arena_take(u->g->arena, n + 1, sizeof *v);
    if (!v) return guess_no_memory(err);
    memcpy(v, source->features, n * sizeof *v);
    v[n] = (struct feature_cfg){.names = {.v = u->names, .n = u->g->n_columns}, .kind = FEATURE_DENSE};
    source->features = v;
    source->n_features++;
    return ST_OK;
}

/* Chooses for unwrapping the columns whose values seem to be lists of one value, and returns whether it has found
 * any. If a side table matches no row, its join key is chosen too, since wrapped keys may be the cause. */
static bool add_candidates(struct unwrapping *u)
{
    struct guess *g = u->g;
    bool has_added = false;
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct guess_column *c = &g->columns[i];
        if (!(c->join ? &c->join->source : &g->data.train)->n_features) continue;
        if (c->join && !c->profile->present)
            c = guess_find(g, c->join->key.text);
        else if (!has_lists_of_one(c->profile))
            continue;
        if (!c || !*c->name || *u->names[c - g->columns] || is_list_in_label(u, c->name)) continue;
        u->names[c - g->columns] = c->name;
        has_added = true;
    }
    return has_added;
}

/* Stops unwrapping the id columns that hold lists of one id, if most columns have bare values. The files then do not
 * wrap every value, so these are real lists, which may be longer in later files. Returns whether it has changed a
 * column. */
static bool keep_lists_of_ids(struct unwrapping *u)
{
    struct guess *g = u->g;
    size_t n_wrapped = 0, n_plain = 0;
    bool has_changed = false;
    for (size_t i = 0; i < g->n_own; i++) {
        n_wrapped += *u->names[i] != '\0';
        n_plain += !*u->names[i] && !starts_with_list(g->columns[i].profile);
    }
    for (size_t i = 0; n_plain >= n_wrapped && i < g->n_columns; i++) {
        struct guess_column c = g->columns[i];
        if (!*u->names[i] || has_role(u, c.name)) continue;
        if (guess_kind(g, &c, false) != ST_OK || c.kind == GUESS_NUMBER || c.kind == GUESS_TIME) continue;
        u->names[i] = "";
        has_changed = true;
    }
    return has_changed;
}

/* ---- longer lists ---- */

static enum status note_longer(void *arg, const struct raw_row *row, UNUSED struct error *err)
{
    struct unwrapping *u = arg;
    for (size_t i = 0; i < u->n_read; i++) {
        const struct text t = raw_field_first(&row->fields[i]);
        if (is_bracketed(t.s, t.n)) u->is_longer[guess_find(u->g, u->read[i]) - u->g->columns] = true;
    }
    return ST_OK;
}

/* Searches all rows for lists of more than one value in the columns to unwrap. Such a list would make a bad row, so
 * a sample is not enough. Later stages report faulty files. */
static enum status find_longer(struct unwrapping *u, const struct source_cfg *source, struct error *err)
{
    struct data_cfg data = u->g->data;
    data.train = *source;
    u->n_read = 0;
    for (size_t i = 0; i < u->g->n_columns; i++)
        if (*u->names[i] && !has_role(u, u->names[i])) u->read[u->n_read++] = u->names[i];
    if (!u->n_read || !source->files.n) return ST_OK;
    struct row_sample all = {ROW_SAMPLE_ALL, u->read, u->n_read, .visit = note_longer, .arg = u};
    const enum status st = row_sample_read(&data, &all, err);
    return st == ST_NOMEM || st == ST_STOPPED ? st : ST_OK;
}

bool wrapped_columns_exist(const struct guess *g)
{
    for (size_t i = 0; i < g->n_columns; i++) {
        const char *name = g->columns[i].name;
        if (!*name) continue;
        if (wrapped_values_unwraps(&g->data.train, name)) return true;
        for (size_t j = 0; j < g->data.n_joins; j++)
            if (wrapped_values_unwraps(&g->data.joins[j].source, name)) return true;
    }
    return false;
}

enum status wrapped_columns_find(struct guess *g, const struct guess_request *q, struct error *err)
{
    struct unwrapping u = {.g = g, .q = q};
    ARENA_ARRAY(g->arena, u.names, g->n_columns + 1);
    ARENA_ARRAY(g->arena, u.read, g->n_columns + 1);
    ARENA_ARRAY(g->arena, u.is_longer, g->n_columns + 1);
    TRY(arena_status(g->arena, "wrapped columns", err));
    for (size_t i = 0; i < g->n_columns; i++) u.names[i] = "";
    if (g->data.train.items.given || !add_candidates(&u)) return ST_OK;
    TRY(add_feature(&u, &g->data.train, err));
    TRY(add_feature(&u, &g->data.eval, err));
    for (size_t j = 0; j < g->data.n_joins; j++) TRY(add_feature(&u, &g->data.joins[j].source, err));
    do TRY(guess_profile_again(g, q->rows, err));
    while (add_candidates(&u));
    bool has_changed = keep_lists_of_ids(&u);
    TRY(find_longer(&u, &g->data.train, err));
    TRY(find_longer(&u, &g->data.eval, err));
    for (size_t i = 0; i < g->n_columns; i++) {
        if (u.is_longer[i]) u.names[i] = "";
        has_changed |= u.is_longer[i];
    }
    return guess_locale(g) || has_changed ? guess_profile_again(g, q->rows, err) : ST_OK;
}
