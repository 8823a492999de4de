#include "serve/infer/training_profile.h"

#include <stdio.h>

#include "serve/infer/scorer.h"

struct stored_arrays {
    const struct bundle *bundle;
    struct named_array found[SKEW_ARRAYS]; /* a ring buffer that keeps find_array()'s results valid */
    size_t n;
};

static const struct named_array *find_array(void *stored_arrays, const char *name)
{
    struct stored_arrays *from = stored_arrays;
    char path[64];
    snprintf(path, sizeof path, "state/%s", name);
    const struct bundle_section *s = bundle_find(from->bundle, path);
    bool has_type = s && (s->type == SECTION_U64 || s->type == SECTION_F64);
    if (!has_type || !bundle_is_finite(s)) return NULL;
    enum dtype type = s->type == SECTION_U64 ? DTYPE_U64 : DTYPE_F64;
    struct named_array *array = &from->found[from->n++ % SKEW_ARRAYS];
    *array = (struct named_array){name, type, s->rows, s->cols, 0, (void *)s->data};
    return array;
}

enum status training_profile_read(const struct mtps_model *m, struct skew_profile *p, bool *found, struct error *err)
{
    struct stored_arrays stored = {.bundle = m->bundle};
    return skew_read(p, &(struct fit_source){find_array, &stored}, found, err);
}

bool training_profile_gaps_warning(const struct mtps_model *m, struct side_gaps g, char *out, size_t size)
{
    struct stored_arrays stored = {.bundle = m->bundle};
    g.in_training = side_gaps_stored_share(m->schema, g.join, &(struct fit_source){find_array, &stored});
    return side_gaps_warning(m->schema, g, out, size);
}

/* ---- rows of a caller ---- */

/* Whether the parser's last row has no value in any column of this side table, not even one that the request has
 * sent. */
static bool lacks_table(const struct row_parser *p, size_t join)
{
    const struct loaded_inputs *in = &p->model->inputs;
    if (!p->needs_side[join] || p->side[join] != SIZE_MAX) return false;
    for (size_t c = 0; c < p->model->schema->plan->n_columns; c++)
        if (in->columns[c].join == &in->joins[join] && p->fields[c].n) return false;
    return true;
}

void training_profile_count_gaps(const struct row_parser *p, uint64_t *lacking)
{
    for (size_t j = 0; j < p->model->settings->data.n_joins; j++) lacking[j] += lacks_table(p, j);
}

bool training_profile_judge_gaps(const struct mtps_model *m, const uint64_t *lacking, size_t n_rows, char *out,
                                 size_t size)
{
    for (size_t j = 0; j < m->settings->data.n_joins; j++) {
        const struct side_gaps g = {.join = j, .rows = n_rows, .lacking = lacking[j]};
        if (g.lacking && side_gaps_have_grown(g) && training_profile_gaps_warning(m, g, out, size)) return true;
    }
    return false;
}

/* Counts in lacking[n_joins] the rows without a match in each side table. columns[n_columns] is scratch. */
static void count_lacking(struct row_parser *p, const struct mtps_value *rows, size_t n_rows, bool *columns,
                          uint64_t *lacking)
{
    const struct mtps_model *m = p->model;
    for (size_t c = 0; c < m->schema->plan->n_columns; c++)
        columns[c] = m->inputs.columns[c].join && !loaded_catalogue_is_unscored(&m->catalogue, c);
    loaded_choose_clocks(m, columns);
    locale_t before = uselocale(m->plain);
    for (size_t i = 0; i < n_rows; i++) {
        struct error ignored; /* scoring reports a bad row */
        if (row_parser_read(p, rows + i * p->width, columns, &ignored) == ST_OK)
            training_profile_count_gaps(p, lacking);
    }
    uselocale(before);
}

int mtps_side_tables_warning(struct mtps_scorer *scorer, const struct mtps_value *rows, size_t n_rows, char *text,
                             size_t size)
{
    const struct side_gaps worst = {.rows = n_rows, .lacking = n_rows};
    if (!scorer || !rows || !text || !scorer->model->inputs.joins || !side_gaps_have_grown(worst)) return 0;
    const struct mtps_model *m = scorer->model;
    const size_t n_joins = m->settings->data.n_joins;
    bool *columns = mem_zeroed(m->schema->plan->n_columns + 1, sizeof *columns);
    uint64_t *lacking = mem_zeroed(n_joins + 1, sizeof *lacking);
    if (columns && lacking) count_lacking(&scorer->parser, rows, n_rows, columns, lacking);
    const bool found = lacking && training_profile_judge_gaps(m, lacking, n_rows, text, size);
    mem_free(columns);
    mem_free(lacking);
    return found;
}
