/* Decides which columns score_rows() reads from the files, and explains those that are missing or
 * left out. */
#include "serve/score/score_columns.h"

#include <stdio.h>
#include <string.h>

#include "common/base/text/nearest.h"
#include "data/feature/negatives.h"
#include "data/feature/schema_plan.h"
#include "data/feature/vector_tables.h"
#include "data/raw/nested_columns.h"
#include "serve/infer/recommend/sides.h"
#include "serve/infer/scorer.h"
#include "serve/infer/sent_vectors.h"

/* ---- the files ---- */

static bool is_absent(const struct join_cfg *join)
{
    const char **files;
    size_t n;
    if (join->kept || join->events.given) return false;
    if (raw_expand(&join->source, &files, &n, NULL) != ST_OK) return true;
    mem_free(files);
    return false;
}

/* Files of the first side table that has none; NULL: all are there. */
static const char *absent_files(const struct data_cfg *d)
{
    for (size_t j = 0; j < d->n_joins; j++)
        if (is_absent(&d->joins[j])) return d->joins[j].source.files.v[0];
    return NULL;
}

/* Whether the model takes nothing from side tables but vectors, which every bundle has. */
static bool needs_only_vectors(const struct mtps_model *m)
{
    for (size_t i = 0; i < m->schema->plan->n_columns; i++)
        if (m->schema->plan->columns[i].owner >= 0) return false;
    return vector_tables_exist(m->schema);
}

static enum status read_columns(struct score_columns *c, const struct score_rows_spec *spec, struct error *err)
{
    raw_columns_close(&c->columns);
    name_index_close(&c->index);
    TRY(raw_columns_read(&c->data, &c->source, &c->columns, err));
    TRY(nested_columns_add(&c->source, spec->keep, NULL, spec->n_keep - spec->n_own_keep, &c->columns, err));
    return name_index_add_all(&c->index, c->columns.names, c->columns.n, err);
}

static enum status first_file(const struct source_cfg *source, char **out, struct error *err)
{
    const char **files;
    size_t n;
    TRY(raw_expand(source, &files, &n, err));
    *out = mem_strdup(files[0]);
    mem_free(files);
    return *out ? ST_OK : mem_error(err, "a file's name", 1);
}

/* A side table cannot provide its own key. */
static bool is_provided(const struct score_columns *c, const char *name)
{
    for (size_t i = 0; i < c->columns.n; i++) {
        int owner = c->columns.owner[i];
        if (!strcmp(c->columns.names[i], name)) return owner < 0 || !join_has_key(&c->data.joins[owner], name);
    }
    return false;
}

/* An input that training took from a side table is missed there, not in the rows. */
static enum status check_side_tables(const struct score_columns *c, const struct mtps_model *m, struct error *err)
{
    const struct schema_plan *plan = m->schema->plan;
    for (size_t i = 0; i < plan->n_columns; i++) {
        const struct schema_column *column = &plan->columns[i];
        if (column->owner < 0 || c->present || (size_t)column->owner >= c->data.n_joins ||
            m->inputs.columns[i].input == SIZE_MAX || !score_columns_need(c, m->inputs.columns[i].input) ||
            is_provided(c, column->name))
            continue;
        const struct source_cfg *side = &c->data.joins[column->owner].source;
        if (!side->files.n) continue;
        error_set(err, ST_USAGE, "%s: this side table has no column '%s', which the model reads", side->files.v[0],
                  column->name);
        return error_hint(err, ST_USAGE,
                          "check that the file has the separator and the header line that it had in "
                          "training");
    }
    return ST_OK;
}

/* Rows of JSON Lines leave out what they have not: where some input is there, the others become
 * columns too. Those that side tables or counters give stay theirs. */
static enum status add_inputs(struct score_columns *c, const struct score_rows_spec *spec, struct error *err)
{
    const struct mtps_model *m = spec->model;
    const char *absent = NULL;
    size_t there = 0;
    for (size_t i = 0; i < m->inputs.n; i++) {
        bool have =
            score_columns_have(c, m->inputs.v[i].name) || !score_columns_need(c, i) || sent_vectors_is_stored(m, i);
        there += have;
        if (!have && !absent) absent = m->inputs.v[i].name;
    }
    if (c->source.format != SOURCE_JSONL || !there || there == m->inputs.n) return ST_OK;
    size_t listed = c->source.columns.n;
    c->inputs = mem_array(listed + m->inputs.n, sizeof *c->inputs);
    if (!c->inputs) return mem_error(err, "columns", m->inputs.n * sizeof *c->inputs);
    for (size_t i = 0; i < listed; i++) c->inputs[i] = c->source.columns.v[i];
    for (size_t i = 0; i < m->inputs.n; i++)
        if (!score_columns_have(c, m->inputs.v[i].name)) c->inputs[listed++] = m->inputs.v[i].name;
    c->source.columns = (struct list_cfg){c->inputs, listed, {0}};
    if (spec->warn) {
        char text[512], more[64] = "";
        if (m->inputs.n - there > 1) snprintf(more, sizeof more, " and %zu more", m->inputs.n - there - 1);
        snprintf(text, sizeof text,
                 "%s: no row has the field '%s'%s, which the model reads; the values are treated as missing", c->first,
                 absent, more);
        spec->warn(NULL, text);
    }
    return read_columns(c, spec, err);
}

static enum status find_needed(struct score_columns *c, const struct score_rows_spec *spec, struct error *err)
{
    size_t n = spec->model->inputs.n_places;
    c->is_needed = mem_zeroed(n, sizeof *c->is_needed);
    if (!c->is_needed) return mem_error(err, "columns", n);
    return sides_find_places(spec->model, *spec->vectors, c->is_needed, err);
}

/* Lists of users or items take nothing from the files of side tables, unless a column is kept or tested. */
static bool does_without_sides(struct score_columns *c, const struct score_rows_spec *spec)
{
    const size_t n_joins = c->data.n_joins;
    struct error unused;
    if (!spec->vectors || !spec->as_requests || !spec->labels_optional || c->source.where.text) return false;
    c->data.n_joins = 0;
    bool has_all = read_columns(c, spec, &unused) == ST_OK;
    for (size_t i = 0; has_all && i < spec->n_keep; i++) has_all = score_columns_have(c, spec->keep[i]);
    if (!has_all) c->data.n_joins = n_joins;
    return has_all;
}

/* Leaves out the side tables whose files are absent, or all if the others cannot be joined without them. */
static enum status keep_present_sides(struct score_columns *c, const struct score_rows_spec *spec, struct error *err)
{
    const struct data_cfg all = c->data;
    c->data.joins = c->present = mem_array(all.n_joins, sizeof *c->present);
    c->join_of = mem_array(all.n_joins, sizeof *c->join_of);
    c->data.n_joins = 0;
    if (!c->present || !c->join_of) return mem_error(err, "side tables", all.n_joins * sizeof *c->present);
    for (size_t j = 0; j < all.n_joins; j++) {
        if (is_absent(&all.joins[j])) continue;
        c->join_of[c->data.n_joins] = j;
        c->present[c->data.n_joins++] = all.joins[j];
    }
    if (c->data.n_joins && read_columns(c, spec, &(struct error){0}) != ST_OK) c->data.n_joins = 0;
    return ST_OK;
}

/* For a bundle that has all that it needs of side tables. One that cannot be read counts as absent. */
static enum status read_with_optional_sides(struct score_columns *c, const struct score_rows_spec *spec,
                                            struct error *err)
{
    struct error why;
    char text[sizeof why.text + 64];
    if (does_without_sides(c, spec)) return ST_OK;
    c->absent = absent_files(&c->data);
    if (c->absent && spec->joins_files)
        TRY(keep_present_sides(c, spec, err));
    else if (c->absent)
        c->data.n_joins = 0;
    const enum status st = read_columns(c, spec, &why);
    if (err && st != ST_OK) *err = why;
    if (st != ST_DATA && st != ST_IO && st != ST_NOINPUT) return st;
    while (c->data.n_joins && !c->is_damaged) {
        const struct join_cfg *last = &c->data.joins[--c->data.n_joins];
        if (read_columns(c, spec, &(struct error){0}) != ST_OK) continue;
        if (last->events.given || !last->source.files.n) break;
        c->absent = last->source.files.v[0];
        c->is_damaged = true;
    }
    if (!c->is_damaged) return st;
    snprintf(text, sizeof text, "%s; only the bundle's side tables are used", why.text);
    if (spec->warn) spec->warn(NULL, text);
    c->data.n_joins = 0;
    return read_columns(c, spec, err);
}

enum status score_columns_read(const struct score_rows_spec *spec, struct score_columns *out, struct error *err)
{
    *out = (struct score_columns){.data = spec->settings->data, .source = *spec->source};
    /* What the training rows have says nothing of these, unless counters go on from them. */
    if (out->data.eval_counters == EVAL_COUNTERS_SEPARATE) out->data.train.files.n = 0;
    const bool has_sides = spec->model->inputs.joins || needs_only_vectors(spec->model);
    if (spec->vectors) TRY(find_needed(out, spec, err));
    TRY(first_file(spec->source, &out->first, err));
    TRY(has_sides ? read_with_optional_sides(out, spec, err) : read_columns(out, spec, err));
    TRY(check_side_tables(out, spec->model, err));
    return add_inputs(out, spec, err);
}

void score_columns_close(struct score_columns *c)
{
    raw_columns_close(&c->columns);
    name_index_close(&c->index);
    mem_free((void *)c->inputs);
    mem_free(c->present);
    mem_free(c->join_of);
    mem_free(c->first);
    mem_free(c->is_needed);
}

bool score_columns_need(const struct score_columns *c, size_t place)
{
    return !c->is_needed || c->is_needed[place];
}

bool score_columns_have(const struct score_columns *c, const char *name)
{
    const size_t i = name_index_find(&c->index, name);
    if (i == SIZE_MAX) return false;
    /* A file of users or items cannot be joined with an event log, whatever columns that has. */
    const int owner = c->columns.owner[i];
    return !c->is_needed || owner < 0 || !c->data.joins[owner].events.given;
}

bool score_columns_in_side_table(const struct score_columns *c, const char *name)
{
    const size_t i = name_index_find(&c->index, name);
    const int owner = i == SIZE_MAX ? -1 : c->columns.owner[i];
    return owner >= 0 && !c->data.joins[owner].events.given;
}

/* Training files that cannot be listed any more are not the ones that are read here. */
float score_columns_negative_weight(const struct score_rows_spec *spec)
{
    const struct data_cfg *data = &spec->settings->data;
    const float weight = negatives_file_weight(&data->negatives);
    struct error unused;
    size_t n_common;
    if (weight == 1 || spec->are_training_files || spec->source == &data->train) return weight;
    if (raw_common_files(&data->train, spec->source, &n_common, &unused) != ST_OK) return 1;
    return n_common ? weight : 1;
}

/* ---- what is not there ---- */

static enum status lacks(const struct score_columns *c, const char *name, struct error *err)
{
    const char *near = nearest_word(name, c->columns.names, c->columns.n);
    error_set(err, ST_USAGE, "%s: has no column '%s', which the model reads", c->first, name);
    if (c->columns.cause[0]) return error_hint(err, ST_USAGE, "%s", c->columns.cause);
    if (near)
        return error_hint(err, ST_USAGE,
                          "the closest column name is '%s'; every column that the model reads must "
                          "exist, even if it is empty",
                          near);
    return error_hint(err, ST_USAGE, "add the column, and leave it empty where values are unknown");
}

bool score_columns_need_no_time(const struct score_columns *c, const struct mtps_model *m, size_t input)
{
    bool is_idle =
        mtps_is_time_input(m, input) && !m->history.has_dated_table && !score_columns_have(c, m->inputs.v[input].name);
    for (size_t k = 0; is_idle && k < m->history.n_counters; k++) {
        const size_t i = name_index_find(&c->index, m->history.counters[k].cfg->name);
        is_idle = i != SIZE_MAX && c->columns.owner[i] != COLUMN_OF_COUNTER;
    }
    return is_idle;
}

enum status score_columns_check(const struct score_columns *c, const struct score_rows_spec *spec, struct error *err)
{
    const struct mtps_model *m = spec->model;
    if (source_is_sparse(spec->settings->data.train.format)) return ST_OK; /* any name may come */
    for (size_t i = 0; i < m->inputs.n; i++)
        if (score_columns_need(c, i) && !sent_vectors_is_stored(m, i) && !score_columns_have(c, m->inputs.v[i].name) &&
            !score_columns_need_no_time(c, m, i))
            return lacks(c, m->inputs.v[i].name, err);
    return ST_OK;
}

static const char *absence_of(const struct score_columns *c)
{
    return c->is_damaged ? "cannot be read" : "was not found";
}

enum status score_columns_fault(const struct score_columns *c, enum status st, struct error *err)
{
    if (st != ST_USAGE || !c->absent) return st;
    return error_hint(err, st,
                      "the column may be in a side table whose file, %s, %s; "
                      "the bundle contains only the side-table columns that the model "
                      "reads",
                      c->absent, absence_of(c));
}

/* ---- what is left out ---- */

static bool reads_some(const struct score_columns *c, const struct text_cfg *text)
{
    struct expr *e;
    bool some = false;
    if (text->text && score_columns_have(c, text->text)) return true;
    if (!text->text || expr_parse(text, NULL, 0, &e, NULL) != ST_OK) return false;
    for (size_t i = 0; i < expr_n_columns(e); i++) some |= score_columns_have(c, expr_column(e, i));
    expr_destroy(e);
    return some;
}

/* Whether the files have a column of any label. Files without any are meant only for scoring, so
 * their missing labels get no warning. */
static bool is_labelled(const struct score_columns *c, const struct settings *s)
{
    for (size_t k = 0; k < s->n_tasks; k++)
        if (reads_some(c, &s->tasks[k].label) || reads_some(c, &s->tasks[k].present)) return true;
    return false;
}

static void append(char *to, size_t size, const char *what, const char *of)
{
    size_t n = strlen(to);
    snprintf(to + n, size - n, "%s%s%s", n ? ", " : "", what, of);
}

void score_columns_warn(const struct score_columns *c, const struct score_rows_spec *spec, const struct schema *schema)
{
    const struct settings *s = spec->settings;
    char out[1024] = "", text[2048];
    if (!c->absent || !spec->warn || !is_labelled(c, s)) return;
    for (size_t k = 0; k < s->n_tasks; k++) {
        const struct task_plan *t = &schema->plan->tasks[k];
        if (!t->label.expr) append(out, sizeof out, "the label of ", s->tasks[k].name);
        if (t->label.expr && s->tasks[k].present.text && !t->present.expr)
            append(out, sizeof out, "`present` of ", s->tasks[k].name);
    }
    if (s->data.group.text && !schema->plan->group.expr) append(out, sizeof out, "data.group, ", s->data.group.text);
    if (!*out) return;
    snprintf(text, sizeof text,
             "%s %s, and no other file has the columns for: %s; the metrics are "
             "computed without them",
             c->absent, absence_of(c), out);
    spec->warn(NULL, text);
}
