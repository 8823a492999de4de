#include "cli/ckpt/table_ids.h"

#include <math.h>

#include "cli/ckpt/table_origin.h"
#include "cli/job/run_files.h"
#include "cli/job/stored/run_home.h"
#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "common/store/ckpt/ckpt_imported.h"
#include "common/store/ckpt/ckpt_peek.h"
#include "data/feature/feature.h"
#include "data/raw/listing/present_paths.h"
#include "data/raw/raw.h"
#include "model/assemble/tables.h"

/* ---- the model ---- */

static bool reads_table(const struct table_model *m, size_t feature)
{
    const struct schema_feature *f = &m->schema->features[feature];
    return f->kind == FEATURE_ID && f->table == m->table;
}

/* Tables such as wide/NAME and NAME/waiting have the keys of NAME. */
static void find_source(struct table_model *m, const char *table)
{
    const char *name = model_tables_source(table);
    for (size_t t = 0; t < m->schema->n_tables; t++) {
        size_t n = strlen(m->schema->table_names[t]);
        if (!strncmp(name, m->schema->table_names[t], n) && (!name[n] || name[n] == '/')) m->table = t;
    }
    for (size_t i = 0; i < m->schema->n_features; i++)
        m->rule.are_keys |= reads_table(m, i) && m->schema->features[i].cfg->key != KEY_HASH;
}

enum status table_model_open(const struct common_args *common, struct ckpt *c, const char *table,
                             struct table_model *out, struct error *err)
{
    const struct named_array *names = NULL;
    *out = (struct table_model){.table = SIZE_MAX};
    if (common->config) {
        TRY(cli_settings(common, &out->settings, err));
    } else {
        if (!c || !strcmp(ckpt_meta(c)->run_uuid, CKPT_IMPORT_UUID)) return ST_OK;
        TRY(present_paths_parse(ckpt_meta(c)->config, ckpt_path(c), common->sets, common->n_sets, &out->settings, err));
        TRY(run_home_anchor(out->settings, ckpt_path(c), err));
        TRY(ckpt_read_state(c, err));
        names = ckpt_find_state(c, "columns");
    }
    const struct data_cfg *data = &out->settings->data;
    if (names && names->type == DTYPE_U8)
        TRY(raw_columns_unpack(names->data, names->rows, &out->columns, err));
    else
        TRY(raw_columns_read(data, &data->train, &out->columns, err));
    TRY(schema_build(out->settings, &out->columns, false, &out->schema, err));
    out->rule.values = &data->values;
    find_source(out, table);
    return ST_OK;
}

void table_model_close(struct table_model *m)
{
    schema_destroy(m->schema);
    raw_columns_close(&m->columns);
    settings_destroy(m->settings);
}

/* ---- ids in the data ---- */

struct search {
    const struct table_model *model;
    const struct schema *schema;
    struct key_set stored;        /* the keys of the table */
    bool *is_named;               /* [stored.n] */
    size_t *features, n_features; /* whose values are searched */
    size_t *columns, n_columns;   /* of the schema, which those read */
    struct raw_field *fields;     /* [all columns of the schema] */
    struct feature_scratch *scratch;
    struct buffer pair;
    struct keyed_ids *out;
    const char *table;
    struct id_rule rule; /* of the dumped model */
    struct error loss;   /* the first reason why files could not be searched; else its text is empty */
    struct arena arena;
};

static enum status read_keys(struct search *s, struct ckpt *c, size_t table, struct error *err)
{
    struct ckpt_walk *w;
    struct ckpt_rows rows;
    enum status st;
    bool fits = true;
    TRY(ckpt_walk_uses(c, table, (struct range){0, N_BUCKETS}, &w, err));
    while ((st = ckpt_walk_next(w, &rows, err)) == ST_OK && rows.n && fits)
        for (size_t i = 0; i < rows.n; i++) fits &= key_set_add(&s->stored, rows.keys[i]) != SET_NONE;
    ckpt_walk_close(w);
    return fits ? st : mem_error(err, "the keys of the table", s->stored.n * sizeof(uint64_t));
}

static bool lacks_name(const struct search *s, uint64_t key)
{
    uint32_t at = key_set_find(&s->stored, key);
    return at != SET_NONE && !s->is_named[at];
}

static enum status name_key(struct search *s, uint64_t key, struct text id, struct error *err)
{
    if (!lacks_name(s, key)) return ST_OK;
    s->is_named[key_set_find(&s->stored, key)] = true;
    return keyed_ids_add(s->out, id, key, err);
}

static void need_column(struct search *s, size_t column)
{
    for (size_t i = 0; i < s->n_columns; i++)
        if (s->columns[i] == column) return;
    s->columns[s->n_columns++] = column;
}

static void need_columns_of(struct search *s, size_t feature)
{
    const struct feature_plan *p = &s->schema->plan->features[feature];
    if (p->from == FROM_COLUMN) need_column(s, p->column);
    if (p->follows) need_columns_of(s, p->leader);
    for (size_t i = 0; p->from == FROM_EXPR && i < p->expr.n; i++) need_column(s, p->expr.inputs[i]);
    for (size_t i = 0; p->from == FROM_CROSS && i < 2; i++) need_columns_of(s, p->cross[i]);
}

static void choose_features(struct search *s, bool of_counters)
{
    const struct schema_plan *plan = s->schema->plan;
    for (size_t i = 0; i < s->schema->n_features; i++) {
        const struct feature_plan *p = &plan->features[i];
        if (!reads_table(s->model, i) || s->schema->features[i].cfg->bucketize) continue;
        bool is_counter = p->from == FROM_COLUMN && schema_computes(s->schema, plan->columns[p->column].name);
        if (is_counter != of_counters) continue;
        s->features[s->n_features++] = i;
        need_columns_of(s, i);
    }
}

/* A cross has the id "a|b", in which a missing part is empty. */
static enum status name_cross(struct search *s, const struct feature_plan *p, uint64_t key, struct error *err)
{
    buffer_clear(&s->pair);
    for (size_t i = 0; i < 2; i++) {
        char room[FEATURE_TEXT];
        const struct text *texts;
        const float *weights;
        size_t n;
        TRY(feature_texts(s->schema, p->cross[i], s->fields, s->scratch, room, &texts, &weights, &n, err));
        if (i) buffer_puts(&s->pair, "|");
        if (n) buffer_add(&s->pair, texts->s, texts->n);
    }
    if (s->pair.failed) return mem_error(err, "ids", s->pair.n);
    return name_key(s, key, (struct text){s->pair.text, s->pair.n}, err);
}

static enum status search_feature(struct search *s, size_t feature, struct error *err)
{
    const struct feature_plan *p = &s->schema->plan->features[feature];
    char room[FEATURE_TEXT];
    const struct text *texts;
    const float *weights;
    size_t n;
    uint64_t key;
    if (p->from == FROM_CROSS) {
        TRY(feature_id(s->schema, feature, s->fields, s->scratch, &key, err));
        return lacks_name(s, key) ? name_cross(s, p, key, err) : ST_OK;
    }
    /* These texts are normalized already. */
    const struct id_rule rule = {.are_keys = s->schema->features[feature].cfg->key != KEY_HASH};
    TRY(feature_texts(s->schema, feature, s->fields, s->scratch, room, &texts, &weights, &n, err));
    for (size_t i = 0; i < n; i++)
        if (id_rule_key(rule, texts[i], &key)) TRY(name_key(s, key, texts[i], err));
    return ST_OK;
}

static enum status search_rows(struct search *s, struct raw *raw, struct error *err)
{
    while (s->out->ids.n < s->stored.n) {
        const struct raw_row *row;
        TRY(raw_next(raw, &row, err));
        if (!row) break;
        for (size_t i = 0; i < s->n_columns; i++) s->fields[s->columns[i]] = row->fields[i];
        for (size_t i = 0; i < s->n_features; i++) {
            enum status st = search_feature(s, s->features[i], err);
            if (st != ST_DATA) TRY(st); /* training has left such a row out too */
        }
    }
    return ST_OK;
}

static enum status search_source(struct search *s, const struct source_cfg *source, struct error *err)
{
    struct bad_rows ignored = {.max = INFINITY};
    struct raw *raw;
    const char **names = arena_take(&s->arena, s->n_columns + 1, sizeof *names);
    const struct list_cfg **missing = arena_take(&s->arena, s->n_columns + 1, sizeof(void *));
    TRY(arena_status(&s->arena, "ids", err));
    for (size_t i = 0; i < s->n_columns; i++) {
        names[i] = s->schema->plan->columns[s->columns[i]].name;
        missing[i] = s->schema->plan->columns[s->columns[i]].missing;
    }
    TRY(raw_open(&s->model->settings->data, source, names, missing, s->n_columns, &ignored, &raw, err));
    s->scratch = NULL;
    enum status st = feature_scratch_create(s->schema, &s->scratch, err);
    if (st == ST_OK) st = search_rows(s, raw, err);
    feature_scratch_destroy(s->scratch);
    raw_close(raw);
    return st;
}

/* The ids of a bucketized number are the numbers of its buckets. */
static enum status name_buckets(struct search *s, struct error *err)
{
    for (unsigned i = 0; i <= UINT16_MAX && s->out->ids.n < s->stored.n; i++) {
        char digits[16];
        snprintf(digits, sizeof digits, "%u", i);
        TRY(name_key(s, feature_bucket_key(i), raw_text_of(digits), err));
    }
    return ST_OK;
}

static enum status search(struct search *s, const struct table_model *m, const struct source_cfg *source,
                          struct error *err)
{
    s->model = m;
    s->schema = m->schema;
    s->n_features = s->n_columns = 0;
    ARENA_ARRAY(&s->arena, s->features, s->schema->n_features);
    ARENA_ARRAY(&s->arena, s->columns, s->schema->plan->n_columns);
    ARENA_ARRAY(&s->arena, s->fields, s->schema->plan->n_columns);
    TRY(arena_status(&s->arena, "ids", err));
    TRY(name_key(s, feature_missing_key(), raw_text_of("missing"), err));
    /* A history is costly to compute, and repeats the ids of the feature whose table it shares. */
    choose_features(s, false);
    if (!s->n_features) choose_features(s, true);
    return s->n_features ? search_source(s, source, err) : name_buckets(s, err);
}

/* ---- ids in all that a checkpoint descends from ---- */

static bool lacks_ids(const struct search *s)
{
    return s->out->ids.n < s->stored.n;
}

static enum status search_training(struct search *s, const struct table_model *m, struct error *err)
{
    if (m->table == SIZE_MAX) return ST_OK;
    const struct source_cfg *train = &m->settings->data.train;
    if (!train->command.n && train->files.n && !strcmp(train->files.v[0], SOURCE_STREAM))
        return error_set(err, ST_NOINPUT, "the run was trained from standard input");
    return search(s, m, train, err);
}

/* A folder or a pattern may still be there, and yet have lost files. */
static enum status check_files(const struct table_model *m, struct ckpt *c, struct error *err)
{
    struct run_files files = {0};
    enum status st = run_files_open(m->settings, c, &files, err);
    if (st == ST_OK && run_files_lack_recorded(&files))
        st = error_set(err, ST_NOINPUT, "training files of %s are gone or have changed", ckpt_path(c));
    run_files_close(&files);
    return st;
}

static enum status search_vectors(struct search *s, const char *path, struct error *err)
{
    struct keyed_ids list = {0};
    enum status st = keyed_ids_read(path, "id", s->rule, &list, err);
    if (st == ST_OK && list.column_is_unnamed) st = error_set(err, ST_NOINPUT, "%s has no column 'id'", path);
    for (size_t i = 0; st == ST_OK && i < list.ids.n; i++)
        st = name_key(s, list.keys[i], text_set_get(&list.ids, i), err);
    keyed_ids_close(&list);
    return st;
}

/* Other files may have the same ids, so a failure counts only if some are missing in the end. */
static void note_loss(struct search *s, enum status st, const struct error *why)
{
    if (st != ST_OK && !*s->loss.text) s->loss = *why;
}

/* Searches what the checkpoint's own run has read, and finds its origin. */
static void search_run(struct search *s, struct ckpt *c, bool is_searched, struct table_origin *origin)
{
    struct table_model m;
    struct error why;
    *origin->earlier = *origin->vectors = '\0';
    enum status st = table_model_open(&(struct common_args){0}, c, s->table, &m, &why);
    if (st == ST_OK) st = table_origin_find(c, m.settings, origin, &why);
    note_loss(s, st, &why);
    if (st == ST_OK && *origin->vectors) {
        note_loss(s, search_vectors(s, origin->vectors, &why), &why);
    } else if (st == ST_OK && !m.schema) {
        note_loss(s, error_set(&why, ST_NOINPUT, "the file of the import %s is unknown", ckpt_path(c)), &why);
    } else if (st == ST_OK && m.table != SIZE_MAX) {
        if (!is_searched) note_loss(s, search_training(s, &m, &why), &why);
        if (lacks_ids(s)) note_loss(s, check_files(&m, c, &why), &why);
    }
    table_model_close(&m);
}

static enum status search_origins(struct search *s, struct ckpt *c, struct error *err)
{
    struct table_origin origin;
    struct text_set seen = {0}; /* a source's folder may have got a later run since */
    search_run(s, c, true, &origin);
    while (lacks_ids(s) && *origin.earlier) {
        struct ckpt *earlier;
        struct error why;
        const size_t n_seen = seen.n;
        text_set_add(&seen, raw_text_of(origin.earlier));
        const enum status st = seen.n > n_seen ? ckpt_peek_state(origin.earlier, &earlier, &why)
                                               : error_set(&why, ST_NOINPUT, "%s has been replaced", origin.earlier);
        note_loss(s, st, &why);
        if (st != ST_OK) break;
        search_run(s, earlier, false, &origin);
        ckpt_close(earlier);
    }
    text_set_close(&seen);
    if (!lacks_ids(s) || !*s->loss.text) return ST_OK;
    return error_set(err, ST_NOINPUT, "ckpt dump: the ids of %zu of the %zu rows of table %s cannot be found: %s",
                     s->stored.n - s->out->ids.n, s->stored.n, s->table, s->loss.text);
}

enum status table_ids_find(const struct table_model *m, const struct source_cfg *source, struct ckpt *c, size_t table,
                           struct keyed_ids *out, struct error *err)
{
    struct search s = {.out = out, .table = ckpt_table(c, table)->name, .rule = m->rule};
    enum status st = read_keys(&s, c, table, err);
    ARENA_ARRAY(&s.arena, s.is_named, s.stored.n + 1);
    if (st == ST_OK) st = arena_status(&s.arena, "ids", err);
    if (st == ST_OK) st = source ? search(&s, m, source, err) : search_training(&s, m, err);
    if (st == ST_OK && !source && lacks_ids(&s)) st = search_origins(&s, c, err);
    buffer_close(&s.pair);
    key_set_close(&s.stored);
    arena_close(&s.arena);
    return st;
}
