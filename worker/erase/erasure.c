/* Erases ids from a checkpoint (erasure.h). It deletes an id's embedding rows from the tables of the features that
 * read the id's column unchanged. Rows whose keys combine the id with something else, as in a feature cross, cannot
 * be found, and so stay. */
#include "worker/erase/erasure.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/config/column_name.h"
#include "common/config/config.h"
#include "common/store/ckpt/ckpt_copies.h"
#include "common/store/ckpt/ckpt_merge.h"
#include "common/store/run_dir.h"
#include "data/feature/column_sources.h"
#include "data/feature/schema_plan.h"
#include "data/feature/values/values.h"
#include "data/raw/raw.h"
#include "model/assemble/tables.h"
#include "worker/state/parts.h"

/* ---- the model ---- */

enum status erasure_model_open(struct ckpt *c, struct erasure_model *out, struct error *err)
{
    *out = (struct erasure_model){0};
    TRY(settings_parse(ckpt_meta(c)->config, ckpt_path(c), NULL, 0, &out->settings, err));
    TRY(ckpt_read_state(c, err));
    const struct data_cfg *data = &out->settings->data;
    const struct named_array *names = ckpt_find_state(c, "columns");
    if (names && names->type == DTYPE_U8)
        TRY(raw_columns_unpack(names->data, names->rows, &out->columns, err));
    else
        TRY(raw_columns_read(data, &data->train, &out->columns, err));
    return schema_build(out->settings, &out->columns, true, &out->schema, err);
}

void erasure_model_close(struct erasure_model *m)
{
    schema_destroy(m->schema);
    raw_columns_close(&m->columns);
    settings_destroy(m->settings);
}

uint64_t erasure_hash(const struct erasure_model *m, struct text id)
{
    char room[VALUES_ID];
    struct text canonical = values_id_by(&m->settings->data.values, id, room);
    return hash_id(canonical.s, canonical.n);
}

static bool reads_column(const struct schema *s, size_t feature, const char *column)
{
    const struct feature_plan *p = &s->plan->features[feature];
    if (p->from == FROM_CROSS) return reads_column(s, p->cross[0], column) || reads_column(s, p->cross[1], column);
    if (p->from == FROM_COLUMN) return !strcmp(s->plan->columns[p->column].name, column);
    for (size_t i = 0; i < p->expr.n; i++)
        if (!strcmp(s->plan->columns[p->expr.inputs[i]].name, column)) return true;
    return false;
}

static bool is_keyed_by(const struct schema *s, size_t feature, const char *column)
{
    const char *own = column_of_keys(s, feature);
    return own && !strcmp(own, column);
}

static bool keeps_ids_of(const struct counter_cfg *counter, const char *column)
{
    if (counter->once_per.text && spells_column(counter->once_per.text, column)) return true;
    for (size_t i = 0; i < counter->of.n; i++)
        if (spells_column(counter->of.v[i], column)) return true;
    return false;
}

/* Whether the feature is a list of the column's ids. A row whose list has an erased id is about other ids, so it is
 * still trained on. */
static bool lists_ids_of(const struct schema *s, size_t feature, const char *column)
{
    if (s->plan->features[feature].store != STORE_MULTI) return false;
    const char *own = column_of_keys(s, feature);
    for (size_t i = 0; own && column_is_of_log(s, own) && i < s->n_features; i++)
        if (is_keyed_by(s, i, column) && s->features[i].table == s->features[feature].table) return true;
    return false;
}

static void warn_of_remains(const struct erasure_model *m, const char *column)
{
    const struct schema *s = m->schema;
    const struct data_cfg *data = &m->settings->data;
    for (size_t i = 0; i < s->n_features; i++)
        if (s->plan->features[i].store != STORE_NUMBER && reads_column(s, i, column) && !is_keyed_by(s, i, column))
            log_line(LOG_WARN, "forget",
                     "feature %s is computed from %s, "
                     "so what it has learnt about these ids is not erased",
                     s->features[i].name, column);
    for (size_t i = 0; i < s->n_features; i++)
        if (lists_ids_of(s, i, column))
            log_line(LOG_WARN, "forget",
                     "feature %s lists values of %s, so rows that are trained on later give "
                     "these ids an embedding again; delete them from the lists in your files",
                     s->features[i].name, column);
    for (const struct counter_cfg *c = data->counters; c < data->counters + data->n_counters; c++)
        if (c->kind == COUNTER_LIST && !counter_is_untimed(c) && spells_column(c->value.text, column))
            log_line(LOG_WARN, "forget",
                     "counter %s lists values of %s, and the lists of other groups keep "
                     "these ids until newer ones push them out",
                     c->name, column);
    for (size_t j = 0; j < data->n_joins; j++)
        if (data->joins[j].source.items.given && join_has_key(&data->joins[j], column))
            log_line(LOG_WARN, "forget",
                     "the statistics of lists in %s are joined on %s, and keep these ids; "
                     "delete them from those files, and export with --recount",
                     data->joins[j].source.files.v[0], column);
}

bool erasure_has_table(const struct erasure_model *m, const char *column)
{
    for (size_t i = 0; i < m->schema->n_features; i++)
        if (is_keyed_by(m->schema, i, column)) return true;
    return false;
}

enum status erasure_check(const struct erasure_model *m, const char *column, struct error *err)
{
    const struct data_cfg *data = &m->settings->data;
    bool keeps_any = erasure_has_table(m, column);
    for (size_t i = 0; i < data->n_counters; i++) keeps_any |= keeps_ids_of(&data->counters[i], column);
    /* The item catalogue also keeps user ids: those of the latest rows that it was collected from. */
    if (m->settings->retrieve && data->user.text) keeps_any |= !strcmp(data->user.text, column);
    if (keeps_any) {
        warn_of_remains(m, column);
        return ST_OK;
    }
    error_set(err, ST_USAGE, "the model has no embedding table and no counter for the column '%.100s'", column);
    return error_hint(err, ST_USAGE, "name the column of an id feature, or one in `of` of a counter");
}

/* ---- embedding rows ---- */

/* How the keys of the erased ids are computed for one table. Features that share the table may differ in this. */
struct table_keys {
    bool are_hashes, are_numbers;
};

struct erasing {
    const struct erasure *erasure;
    struct ckpt *ckpt;
    struct erasure_model model;
    struct arena arena;
    struct table_keys *tables; /* [ckpt_n_tables] how each embedding table makes keys of the ids */
    struct state_erasing state;
    struct ckpt_erasure done;
};

/* Whether a stored table has the keys of the table `name`. The rows of NAME, the weights of wide/NAME and the ids
 * that wait for admission to either have the same keys. */
static bool has_keys_of(const struct ckpt_table *table, const char *name)
{
    const char *source = model_tables_source(table->name);
    size_t n = strlen(name);
    return !strncmp(source, name, n) && !strcmp(source + n, table->dim ? "" : CKPT_WAITING);
}

static enum status find_tables(struct erasing *g, struct error *err)
{
    const struct schema *s = g->model.schema;
    ARENA_ARRAY(&g->arena, g->tables, ckpt_n_tables(g->ckpt));
    TRY(arena_status(&g->arena, "tables", err));
    for (size_t i = 0; i < s->n_features; i++) {
        const struct schema_feature *f = &s->features[i];
        if (!is_keyed_by(s, i, g->erasure->column)) continue;
        for (size_t t = 0; t < ckpt_n_tables(g->ckpt); t++) {
            size_t original = ckpt_original_table(g->ckpt, t);
            if (!has_keys_of(ckpt_table(g->ckpt, original), s->table_names[f->table])) continue;
            g->tables[t].are_hashes |= f->cfg->key == KEY_HASH;
            g->tables[t].are_numbers |= f->cfg->key == KEY_UINT64;
        }
    }
    return ST_OK;
}

static bool is_erased_row(const void *erasing, size_t table, uint64_t key)
{
    const struct erasing *g = erasing;
    const struct erasure *e = g->erasure;
    char digits[VALUES_ID];
    if (g->tables[table].are_hashes && erased_has(e->hashes, e->n, key)) return true;
    if (!g->tables[table].are_numbers) return false;
    int n = snprintf(digits, sizeof digits, "%" PRIu64, key);
    return erased_has(e->hashes, e->n, hash_id(digits, (size_t)n));
}

static enum status count_rows(struct erasing *g, size_t table, struct error *err)
{
    struct ckpt_walk *walk;
    struct ckpt_rows rows;
    enum status st;
    TRY(ckpt_walk_open(g->ckpt, table, (struct range){0, N_BUCKETS}, true, &walk, err));
    while ((st = ckpt_walk_next(walk, &rows, err)) == ST_OK && rows.n)
        for (size_t i = 0; i < rows.n; i++) g->done.rows += is_erased_row(g, table, rows.keys[i]);
    ckpt_walk_close(walk);
    return st;
}

/* ---- the whole ---- */

static enum status erase_state(struct erasing *g, struct error *err)
{
    g->state = (struct state_erasing){.ids = g->erasure, .ckpt = g->ckpt, .settings = g->model.settings};
    TRY(state_erase(&g->state, err));
    g->done.groups = g->state.n_groups;
    const struct named_array outcome = ckpt_erasure_array(&g->done);
    state_arrays_lend(&g->state.arrays, &outcome, 1);
    return state_arrays_status(&g->state.arrays, err);
}

static enum status rewrite(struct erasing *g, const char *run_dir, struct error *err)
{
    char folder[PATH_MAX], *path;
    TRY(erasure_model_open(g->ckpt, &g->model, err));
    g->model.settings->run_dir = run_dir;
    TRY(find_tables(g, err));
    for (size_t t = 0; t < ckpt_n_tables(g->ckpt); t++)
        if (g->tables[t].are_hashes || g->tables[t].are_numbers) TRY(count_rows(g, t, err));
    TRY(erase_state(g, err));
    const struct ckpt_rewrite changes = {.config = ckpt_meta(g->ckpt)->config,
                                         .state = g->state.arrays.v,
                                         .n_state = g->state.arrays.n,
                                         .attached = g->state.arrays.attached,
                                         .n_attached = g->state.arrays.n_attached,
                                         .drops = is_erased_row,
                                         .arg = g,
                                         .replaces = true};
    run_dir_path(folder, run_dir, RUN_CHECKPOINTS);
    TRY(ckpt_merge_with(g->ckpt, &changes, folder, &path, err));
    mem_free(path);
    return ST_OK;
}

enum status erasure_apply(const struct erasure *e, const char *path, const char *run_dir, struct ckpt_erasure *out,
                          struct error *err)
{
    struct erasing g = {.erasure = e, .done.mark = e->mark};
    TRY(ckpt_open(path, true, &g.ckpt, err));
    enum status st = rewrite(&g, run_dir, err);
    *out = g.done;
    state_arrays_close(&g.state.arrays);
    arena_close(&g.arena);
    erasure_model_close(&g.model);
    ckpt_close(g.ckpt);
    return st;
}
