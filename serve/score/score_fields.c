/* Chooses the fields that a scoring reads from each row: those of the labels and of `where`, the kept
 * ones, and those of the model's inputs that the bundle does not supply itself. */
#include "serve/score/score_rows_impl.h"

#include <stdio.h>
#include <string.h>

#include "common/base/text/nearest.h"
#include "common/config/config.h"
#include "data/feature/vector_tables.h"
#include "serve/infer/sent_vectors.h"

/* An empty list of missing-value markers. Columns that are read with it reach the model as they are, and the model
 * applies its own markers. */
static const struct list_cfg nothing;

/* Adds a column to those that are read, and returns its index in a row's fields. `missing` lists the texts that mean
 * a missing value. An existing entry is reused only if it has the same name and the same such list. */
static size_t need_column(struct row_scoring *s, const char *name, const struct list_cfg *missing)
{
    for (size_t i = 0; i < s->n_names; i++)
        if (!strcmp(s->names[i], name) && s->missing[i] == missing) return i;
    s->names[s->n_names] = name;
    s->missing[s->n_names] = missing;
    return s->n_names++;
}

static enum status parse_where(struct row_scoring *s, struct error *err)
{
    const struct text_cfg *text = &s->spec->source->where;
    if (!text->text) return ST_OK;
    TRY(expr_parse(text, s->files.columns.names, s->files.columns.n, &s->where.expr, err));
    s->where.n = expr_n_columns(s->where.expr);
    return ST_OK;
}

static enum status unknown_kept(const struct row_scoring *s, const char *name, struct error *err)
{
    const struct raw_columns *c = &s->files.columns;
    const char *near = s->files.absent ? NULL : nearest_word(name, c->names, c->n);
    error_set(err, ST_USAGE, "%s: column \"%s\" is not in the data", s->spec->keep_option, name);
    error_because(err, ST_USAGE, CAUSE_ABSENT_COLUMN, name);
    if (near) return error_hint(err, ST_USAGE, "did you mean \"%s\"?", near);
    if (c->n)
        error_hint(err, ST_USAGE, "choose one of the data's columns (the first is \"%s\", the last \"%s\")",
                   c->names[0], c->names[c->n - 1]);
    return score_columns_fault(&s->files, ST_USAGE, err);
}

static const char *kept_name(const struct row_scoring *s, size_t i)
{
    return known_spelling(s->spec->keep[i], s->files.columns.names, s->files.columns.n);
}

static bool lacks_kept(const struct row_scoring *s, size_t i)
{
    return !source_is_sparse(s->spec->settings->data.train.format) && !score_columns_have(&s->files, kept_name(s, i));
}

static enum status check_keep(const struct row_scoring *s, struct error *err)
{
    for (size_t i = 0; i < s->spec->n_keep - s->spec->n_own_keep; i++)
        if (lacks_kept(s, i)) return unknown_kept(s, s->spec->keep[i], err);
    return ST_OK;
}

static bool is_counted(const struct row_scoring *s, const char *name)
{
    size_t i = name_index_find(&s->files.index, name);
    return i == SIZE_MAX || s->files.columns.owner[i] == COLUMN_OF_COUNTER;
}

/* Whether the files have the column themselves, and not from a side table or a counter. */
static bool is_own_column(const struct row_scoring *s, const char *name)
{
    size_t i = name_index_find(&s->files.index, name);
    return i != SIZE_MAX && s->files.columns.owner[i] < 0 && !is_counted(s, name);
}

/* Whether the column is in a side table whose key the files have. */
static bool can_be_joined(const struct row_scoring *s, const char *name)
{
    size_t i = name_index_find(&s->files.index, name);
    int owner = i == SIZE_MAX ? -1 : s->files.columns.owner[i];
    if (owner < 0 || s->files.data.joins[owner].events.given) return false;
    const struct list_cfg *keys = &s->files.data.joins[owner].keys;
    for (size_t k = 0; k < keys->n; k++)
        if (!is_own_column(s, keys->v[k])) return false;
    return true;
}

/* Whether the column is a list counter without times, which cannot be computed from the scored files. */
static bool is_untimed(const struct row_scoring *s, const char *name)
{
    const struct counter_cfg *c = counter_named(&s->model->settings->data, name);
    return c && counter_is_untimed(c);
}

static bool takes_states(const struct row_scoring *s, const char *name)
{
    return (s->spec->as_requests || is_untimed(s, name)) && is_counted(s, name);
}

/* Whether input `place` of the model is read from the files being scored, as opposed to being looked up or computed
 * by the bundle. The bundle looks up the columns of side tables, unless the files being scored are themselves a
 * table of users or items. A counter is read from the files if they have a column with its name. */
static bool is_sent(const struct row_scoring *s, size_t place)
{
    const char *name = s->model->inputs.v[place].name;
    const struct user_list *lists = s->model->catalogue.lists;
    const bool is_vector = vector_tables_use_column(s->model->settings, name);
    if ((s->spec->vectors || is_vector) && is_own_column(s, name)) return true;
    if (s->spec->joins_files && (score_columns_in_side_table(&s->files, name) || is_own_column(s, name))) return true;
    const bool is_joined = place < s->model->inputs.n && score_columns_have(&s->files, name);
    if (sent_vectors_is_stored(s->model, place) && !is_joined) return false;
    for (size_t i = 0; i < s->model->catalogue.n_lists; i++)
        if (lists[i].is_unscored && s->model->inputs.columns[lists[i].column].sent == place) return false;
    if (!score_columns_need(&s->files, place)) return place < s->model->inputs.n && can_be_joined(s, name);
    if (place < s->model->inputs.n) return !score_columns_need_no_time(&s->files, s->model, place);
    if (!loaded_history_counter(&s->model->history, name)) return false;
    return !takes_states(s, name);
}

static enum status check_untimed(const struct row_scoring *s, struct error *err)
{
    for (size_t i = 0; i < s->model->inputs.n; i++) {
        const char *name = s->model->inputs.v[i].name;
        if (!is_untimed(s, name) || !is_counted(s, name) || !is_sent(s, i)) continue;
        error_set(err, ST_USAGE, "the model reads the list %s, which neither the bundle nor the files have", name);
        return error_hint(err, ST_USAGE, "export the bundle with its counters");
    }
    return ST_OK;
}

/* The model's column for a counter whose values come from the bundle's states, or else SIZE_MAX. */
static size_t column_of_states(const struct row_scoring *s, const char *name)
{
    const struct mtps_model *m = s->model;
    if (!takes_states(s, name)) return SIZE_MAX;
    for (size_t c = 0; c < m->schema->plan->n_columns; c++) {
        const struct loaded_counter *counter = m->inputs.columns[c].counter;
        if (counter && !strcmp(counter->cfg->name, name)) return c;
    }
    return SIZE_MAX;
}

/* Warns that the bundle's vectors stay in use, since the side files' vectors come from another encoder and would
 * spoil every score. */
static enum status keep_stored_vectors(struct row_scoring *s)
{
    char text[sizeof s->bad_vector.text + 64];
    snprintf(text, sizeof text, "%s; the bundle's vectors are used, so new ids have none", s->bad_vector.text);
    if (s->spec->warn) s->spec->warn(NULL, text);
    s->bad_vector = (struct error){0};
    return ST_OK;
}

/* Adds the column of one of the model's inputs to those that are read. If that is a side table's column of content
 * vectors, the vectors that differ from the bundle's are loaded in advance. If one of them is malformed, the column
 * is instead joined as text, so that only the rows with that vector fail. */
static enum status need_input(struct row_scoring *s, size_t place, struct error *err)
{
    const char *name = s->model->inputs.v[place].name;
    s->inputs[place] = SIZE_MAX;
    if (!is_sent(s, place)) return ST_OK;
    const size_t feature = can_be_joined(s, name) ? file_vectors_feature(s->model, place) : SIZE_MAX;
    if (feature != SIZE_MAX) {
        const struct join_cfg *join =
            &s->files.data.joins[s->files.columns.owner[name_index_find(&s->files.index, name)]];
        const enum status st = file_vectors_read(s->model, feature, join, &s->newer[place], &s->bad_vector);
        if (st == ST_MISMATCH) return keep_stored_vectors(s);
        if (st == ST_OK) s->inputs[place] = need_column(s, join->keys.v[0], NULL);
        if (st != ST_OK && st != ST_DATA && err) *err = s->bad_vector;
        if (st != ST_DATA) return st;
    }
    s->inputs[place] = need_column(s, name, &nothing);
    return ST_OK;
}

static enum status list_columns(struct row_scoring *s, struct error *err)
{
    const struct schema_plan *p = s->schema->plan;
    s->n_values = s->model->history.n_counters || s->spec->vectors || s->spec->joins_files ||
                          vector_tables_exist(s->model->schema)
                      ? s->model->inputs.n_wide
                      : s->model->inputs.n;
    size_t most = p->n_columns + s->where.n + s->spec->n_keep + s->n_values + 1;
    size_t *where;
    s->where.inputs = ARENA_ARRAY(&s->arena, where, most);
    ARENA_ARRAY(&s->arena, s->names, most);
    ARENA_ARRAY(&s->arena, s->missing, most);
    ARENA_ARRAY(&s->arena, s->keep, most);
    ARENA_ARRAY(&s->arena, s->keep_states, most);
    ARENA_ARRAY(&s->arena, s->inputs, most);
    ARENA_ARRAY(&s->arena, s->newer, s->n_values + 1);
    TRY(arena_status(&s->arena, "columns", err));
    /* The columns to read begin with the schema's, in its order, so that a column has the same index in a row's
     * fields as in the schema. */
    for (size_t i = 0; i < p->n_columns; i++) {
        s->names[i] = p->columns[i].name;
        s->missing[i] = p->columns[i].missing;
    }
    s->n_names = p->n_columns;
    for (size_t i = 0; i < s->where.n; i++) where[i] = need_column(s, expr_column(s->where.expr, i), NULL);
    for (size_t i = 0; i < s->spec->n_keep; i++) {
        s->keep_states[i] = column_of_states(s, s->spec->keep[i]);
        const bool is_read = s->keep_states[i] == SIZE_MAX && !lacks_kept(s, i);
        s->keep[i] = is_read ? need_column(s, kept_name(s, i), NULL) : SIZE_MAX;
    }
    for (size_t i = 0; i < s->n_values; i++) TRY(need_input(s, i, err));
    return ST_OK;
}

/* Gives the columns that label expressions may read. When a file of users or items is scored, the columns of event
 * logs and counters are left out: such a file has no late labels, and no time column by which to look them up. */
static enum status find_label_columns(struct row_scoring *s, struct raw_columns *out, struct error *err)
{
    const struct raw_columns *all = &s->files.columns;
    const char **names;
    int *owners;
    *out = *all;
    if (!s->spec->vectors) return ST_OK;
    out->names = ARENA_ARRAY(&s->arena, names, all->n + 1);
    out->owner = ARENA_ARRAY(&s->arena, owners, all->n + 1);
    TRY(arena_status(&s->arena, "columns", err));
    out->n = 0;
    for (size_t i = 0; i < all->n; i++) {
        if (all->owner[i] >= 0 && s->files.data.joins[all->owner[i]].events.given) continue;
        if (all->owner[i] == COLUMN_OF_COUNTER && s->spec->labels_optional) continue;
        names[out->n] = all->names[i];
        owners[out->n++] = all->owner[i];
    }
    return ST_OK;
}

/* Finds out which columns the files to score have, and builds the schema for their labels. It checks that the
 * columns needed for the model, the labels, the `where` filter and the output exist. */
static enum status open_columns(struct row_scoring *s, struct error *err)
{
    const struct score_rows_spec *spec = s->spec;
    struct score_columns *files = &s->files;
    TRY(score_columns_read(spec, files, err));
    TRY(score_columns_check(files, spec, err));
    TRY(check_untimed(s, err));
    struct raw_columns labelled;
    TRY(find_label_columns(s, &labelled, err));
    enum status st = schema_build_tasks(spec->settings, &labelled, spec->labels_optional, &s->schema, err);
    if (st == ST_OK) st = parse_where(s, err);
    TRY(score_columns_fault(files, st, err));
    TRY(check_keep(s, err));
    score_columns_warn(files, spec, s->schema);
    return ST_OK;
}

/* Returns where a column comes from: the scored files, a side table or a counter. An unknown column is taken to be
 * in the scored files, since in a sparse format their first rows need not show it. */
static struct loaded_origin origin_of(const struct row_scoring *s, const char *name)
{
    const size_t i = name_index_find(&s->files.index, name);
    const int owner = i == SIZE_MAX ? -1 : s->files.columns.owner[i];
    if (owner == COLUMN_OF_COUNTER) return (struct loaded_origin){.is_counted = true};
    return (struct loaded_origin){.source = owner < 0 ? &s->files.source : &s->files.data.joins[owner].source};
}

/* Tells the model which data source each input comes from, so that it is parsed with that source's settings. */
static enum status name_origins(struct row_scoring *s, struct error *err)
{
    struct loaded_origin *origins;
    ARENA_ARRAY(&s->arena, origins, s->n_values + 1);
    TRY(arena_status(&s->arena, "columns", err));
    for (size_t i = 0; i < s->n_values; i++)
        if (s->inputs[i] != SIZE_MAX) origins[i] = origin_of(s, s->model->inputs.v[i].name);
    return loaded_read_files(s->spec->model, origins, s->n_values, err);
}

enum status score_fields_choose(struct row_scoring *s, struct error *err)
{
    TRY(open_columns(s, err));
    TRY(list_columns(s, err));
    return name_origins(s, err);
}
