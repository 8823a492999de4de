/* The profiles come from a sample, which can miss a rare gap. So these columns are read in full. */
#include "cli/init/columns/joined_numbers.h"

#include "data/feature/values/values.h"
#include "data/raw/row_sample.h"

enum { MOST_ROWS = 20000000 };

struct search {
    const struct values_cfg *values;
    bool *has_gap; /* [n] */
    size_t n;
};

static bool is_candidate(const struct guess_column *c)
{
    const bool is_number =
        (c->kind == GUESS_NUMBER && c->width == 1) || (c->kind == GUESS_ID && c->unsure);
    return is_number && c->join && !c->has_missing;
}

static enum status note_gaps(void *search, const struct raw_row *row,
                             UNUSED struct error *err)
{
    const struct search *s = search;
    struct value unused;
    for (size_t i = 0; i < s->n; i++) {
        const struct raw_field *f = &row->fields[i];
        if (!f->n || values_number(s->values, f->v[0], &unused) != VALUES_OK)
            s->has_gap[i] = true;
    }
    return ST_OK;
}

enum status joined_numbers_find(struct guess *g, struct error *err)
{
    struct search s = {.values = &g->data.values};
    const char **names;
    ARENA_ARRAY(g->arena, names, g->n_columns + 1);
    ARENA_ARRAY(g->arena, s.has_gap, g->n_columns + 1);
    TRY(arena_status(g->arena, "joined columns", err));
    for (size_t i = 0; i < g->n_columns; i++)
        if (is_candidate(&g->columns[i])) names[s.n++] = g->columns[i].name;
    if (!s.n || g->rows > MOST_ROWS) return ST_OK;
    struct row_sample all = {ROW_SAMPLE_ALL, names, s.n, .visit = note_gaps, .arg = &s};
    const enum status st = row_sample_read(&g->data, &all, err);
    for (size_t i = 0; st == ST_OK && i < s.n; i++)
        guess_find(g, names[i])->is_always_joined = !s.has_gap[i];
    return st == ST_NOMEM || st == ST_STOPPED ? st : ST_OK;
}
