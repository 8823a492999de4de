#include "cli/init/columns/nested_cells.h"

#include <fnmatch.h>
#include <string.h>

#include "cli/init/columns/guess_vectors.h"
#include "cli/init/guess_impl.h"
#include "common/base/text/raw_text.h"

enum nesting { OBJECTS, LISTS, SPARSE, PRINTED, N_NESTINGS };

static const struct {
    const char *what, *remedy;
    const char *patterns[8]; /* fnmatch() patterns that a cell may match */
} forms[] = {
    [OBJECTS] = {"lists of objects",
                 "save one member of the objects as a plain list, with any weights as in [\"id:0.5\"]",
                 {"\\[{*}]", "\\[ {*} ]", "\\[Row(*)]"}},
    [LISTS] = {"lists of lists", "flatten them", {"\\[\\[*]]", "\\[array(*)]"}},
    [SPARSE] = {"sparse vectors of Spark",
                "save them as plain lists of numbers, as with pyspark.ml.functions.vector_to_array()",
                {"([0-9]*,*\\[*],*\\[*])", "SparseVector(*)", "{*\"size\":*\"indices\":*\"values\":*}"}},
    [PRINTED] = {"printed vectors or arrays",
                 "save them as plain lists, as with tolist()",
                 {"array(\\[*)", "tensor(\\[*)", "DenseVector(*)", "WrappedArray(*)", "ArraySeq(*)", "List(*,*)"}},
};

static bool has_form(const char *cell, enum nesting form)
{
    for (const char *const *pattern = forms[form].patterns; *pattern; pattern++)
        if (!fnmatch(*pattern, cell, 0)) return true;
    return false;
}

/* Whether most of the column's first distinct values have this form. */
static bool mostly_has_form(const struct guess_profile *p, enum nesting form)
{
    size_t n = 0, n_fitting = 0;
    for (; n < SHOWN_TEXTS && p->texts[n]; n++) n_fitting += has_form(p->texts[n], form);
    return n > 1 && 2 * n_fitting >= n;
}

/* Whether the column is NAME.values of a sparse Spark vector. Spark stores a vector as a struct, which is read as
 * the columns NAME.size, NAME.indices and NAME.values. A dense vector has no indices. */
static bool has_values_of_sparse_vector(struct guess *g, const struct guess_column *c)
{
    if (!raw_text_ends_with(c->name, ".values")) return false;
    const int n = (int)(strrchr(c->name, '.') - c->name);
    const struct guess_column *indices = guess_find(g, guess_print(g, "%.*s.indices", n, c->name));
    return indices && indices->profile->present && guess_find(g, guess_print(g, "%.*s.size", n, c->name));
}

static enum nesting form_of(struct guess *g, const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    const struct list_profile *pairs = &p->lists[LIST_COMMA];
    if (has_values_of_sparse_vector(g, c)) return SPARSE;
    if (c->kind == GUESS_NUMBER) return N_NESTINGS;
    for (enum nesting form = 0; form < N_NESTINGS; form++) {
        const bool has_weights =
            form == LISTS && c->weighted && guess_few(pairs->pieces - pairs->weighted, pairs->pieces);
        if (!has_weights && mostly_has_form(p, form)) return form;
    }
    /* guess_vectors_find() has already judged the printed vectors of side tables. */
    const bool is_printed =
        c->kind != GUESS_LIST && !c->join && p->texts[0] && guess_vector_is_printed(raw_text_of(p->texts[0]));
    return is_printed ? PRINTED : N_NESTINGS;
}

bool nested_cells_take(struct guess *g, struct guess_column *c)
{
    const enum nesting form = form_of(g, c);
    return form < N_NESTINGS && guess_leave_out(c, forms[form].what) == ST_OK;
}

enum status nested_cells_refuse(const struct guess_column *c, const char *alternative, struct error *err)
{
    for (size_t i = 0; i < N_NESTINGS; i++) {
        if (c->kind != GUESS_OUT || c->why != forms[i].what) continue;
        error_set(err, ST_DATA, "column '%s' holds %s, which no feature can read", c->name, forms[i].what);
        return error_hint(err, ST_DATA, "%s, or %s", forms[i].remedy, alternative);
    }
    return ST_OK;
}
