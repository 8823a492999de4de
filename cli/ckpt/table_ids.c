#include "cli/ckpt/table_ids.h"

#include <math.h>

#include "cli/ckpt/table_origin.h"
#include "cli/job/run_files.h"
#include "cli/job/stored/run_home.h"
#include "cli/job/vectors/table_folder.h"
#include "common/base/containers/array.h"
#include "common/base/containers/key_set_find_all.h"
#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "common/store/ckpt/ckpt_imported.h"
#include "common/store/ckpt/ckpt_peek.h"
#include "data/feature/feature.h"
#include "data/raw/listing/present_paths.h"
#include "data/raw/raw.h"
#include "model/assemble/tables.h"

/* ---- the model ---- */

enum status table_model_open(const struct common_args *common, struct ckpt *c, struct table_model *out,
                             struct error *err)
{
    const struct named_array *names = NULL;
    *out = (struct table_model){0};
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
    return schema_build(out->settings, &out->columns, false, &out->schema, err);
}

void table_model_close(struct table_model *m)
{
    schema_destroy(m->schema);
    raw_columns_close(&m->columns);
    settings_destroy(m->settings);
}

/* ---- ids in the data ---- */

enum { AT_ONCE = 256 }; /* keys that are looked up together, which hides the misses of the cache */

/* A table whose ids are sought. */
struct target {
    const char *name;
    struct id_rule rule;   /* how the dumped model makes keys of ids */
    struct key_set stored; /* the keys of the table's rows */
    bool *is_named;        /* [stored.n] whether the key's id has been found */
    struct keyed_ids *out;
    struct keyed_ids waiting; /* ids whose keys are yet to be looked up in `stored` */
};

/* A feature and the embedding table that it looks up. The feature's values in the data are hashed to find the ids
 * behind the table's keys. */
struct lead {
    size_t feature;
    struct target *target;
};

/* The state of one scan of the data, which hashes its ids to find those behind the keys of the embedding tables. */
struct search {
    struct target *targets;
    size_t n_targets;
    const struct schema *schema; /* of the data that is being searched */
    struct lead *leads;
    size_t n_leads, max_leads;
    size_t n_sought;            /* rows that still lack an id, in the tables being sought */
    size_t *columns, n_columns; /* the schema's columns that the searched features read */
    struct raw_field *fields;   /* [all columns of the schema] */
    struct feature_scratch *scratch;
    struct buffer pair;
    struct error loss; /* the first reason why files could not be searched; else its text is empty */
    struct arena arena;
};

static size_t n_unnamed(const struct target *t)
{
    return t->stored.n - t->out->n;
}

static enum status read_keys(struct target *t, struct ckpt *c, size_t table, struct error *err)
{
    struct ckpt_walk *w;
    struct ckpt_rows rows;
    enum status st;
    uint32_t places[AT_ONCE];
    bool fits = true;
    TRY(ckpt_walk_open(c, table, (struct range){0, N_BUCKETS}, true, &w, err));
    while ((st = ckpt_walk_next(w, &rows, err)) == ST_OK && rows.n && fits)
        for (size_t i = 0; i < rows.n; i += AT_ONCE)
            fits &= key_set_add_all(&t->stored, rows.keys + i, rows.n - i < AT_ONCE ? rows.n - i : AT_ONCE, places);
    ckpt_walk_close(w);
    t->is_named = fits ? mem_zeroed(t->stored.n, sizeof *t->is_named) : NULL;
    return t->is_named ? st : mem_error(err, "the keys of the table", t->stored.n * sizeof(uint64_t));
}

static bool lacks_name(const struct target *t, uint64_t key)
{
    uint32_t at = key_set_find(&t->stored, key);
    return at != SET_NONE && !t->is_named[at];
}

/* Looks up the keys of t->waiting, and keeps each id whose embedding row has no id yet. */
static enum status settle_waiting(struct target *t, struct error *err)
{
    struct keyed_ids *waiting = &t->waiting;
    uint32_t places[AT_ONCE];
    key_set_find_all(&t->stored, waiting->keys, waiting->n, places);
    for (size_t i = 0; i < waiting->n; i++)
        if (places[i] != SET_NONE) PREFETCH(&t->is_named[places[i]]);
    for (size_t i = 0; i < waiting->n; i++) {
        if (places[i] == SET_NONE || t->is_named[places[i]]) continue;
        t->is_named[places[i]] = true;
        TRY(keyed_ids_add(t->out, keyed_ids_get(waiting, i), waiting->keys[i], err));
    }
    waiting->n = 0;
    buffer_clear(&waiting->texts);
    return ST_OK;
}

static enum status name_key(void *target, struct text id, uint64_t key, struct error *err)
{
    struct target *t = target;
    TRY(keyed_ids_add(&t->waiting, id, key, err));
    return t->waiting.n == AT_ONCE ? settle_waiting(t, err) : ST_OK;
}

/* Ends the search of some files, whose status is `st`. The ids found in them are kept also after a failure. */
static enum status settle_all(struct search *s, enum status st, struct error *err)
{
    for (size_t i = 0; i < s->n_targets; i++) TRY(settle_waiting(&s->targets[i], err));
    return st;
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

static enum status add_leads(struct search *s, struct target *t, bool of_counters, struct error *err)
{
    const struct schema_plan *plan = s->schema->plan;
    const size_t table = id_rule_table(s->schema, t->name);
    for (size_t i = 0; i < s->schema->n_features; i++) {
        const struct schema_feature *f = &s->schema->features[i];
        const struct feature_plan *p = &plan->features[i];
        if (f->kind != FEATURE_ID || f->table != table || f->cfg->bucketize) continue;
        bool is_counter = p->from == FROM_COLUMN && schema_computes(s->schema, plan->columns[p->column].name);
        if (is_counter != of_counters) continue;
        TRY(ARRAY_NEED(s->leads, s->max_leads, s->n_leads + 1, "features", err));
        s->leads[s->n_leads++] = (struct lead){i, t};
        need_columns_of(s, i);
    }
    return ST_OK;
}

/* Finds the id behind the key of a feature cross. It has the form "a|b", in which a missing part is empty. */
static enum status name_cross(struct search *s, struct lead lead, uint64_t key, struct error *err)
{
    const struct feature_plan *p = &s->schema->plan->features[lead.feature];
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
    return name_key(lead.target, (struct text){s->pair.text, s->pair.n}, key, err);
}

static enum status search_feature(struct search *s, struct lead lead, struct error *err)
{
    const size_t feature = lead.feature;
    const struct feature_plan *p = &s->schema->plan->features[feature];
    char room[FEATURE_TEXT];
    const struct text *texts;
    const float *weights;
    size_t n;
    uint64_t key;
    if (p->from == FROM_CROSS) {
        TRY(feature_id(s->schema, feature, s->fields, s->scratch, &key, err));
        return lacks_name(lead.target, key) ? name_cross(s, lead, key, err) : ST_OK;
    }
    /* The rule that turns an id's text into its embedding key. It has no normalization, because feature_texts() has
     * applied that already. */
    const struct id_rule rule = {.are_keys = s->schema->features[feature].cfg->key != KEY_HASH};
    TRY(feature_texts(s->schema, feature, s->fields, s->scratch, room, &texts, &weights, &n, err));
    for (size_t i = 0; i < n; i++)
        if (id_rule_key(rule, texts[i], &key)) TRY(name_key(lead.target, texts[i], key, err));
    return ST_OK;
}

static enum status search_rows(struct search *s, struct raw *raw, struct error *err)
{
    while (s->n_sought) {
        const struct raw_row *row;
        TRY(raw_next(raw, &row, err));
        if (!row) break;
        for (size_t i = 0; i < s->n_columns; i++) s->fields[s->columns[i]] = row->fields[i];
        for (size_t i = 0; i < s->n_leads; i++) {
            const size_t before = n_unnamed(s->leads[i].target);
            enum status st = before ? search_feature(s, s->leads[i], err) : ST_OK;
            s->n_sought -= before - n_unnamed(s->leads[i].target);
            if (st != ST_DATA) TRY(st); /* a bad row is skipped, as in training */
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
    TRY(raw_open(&s->schema->settings->data, source, names, missing, s->n_columns, &ignored, &raw, err));
    s->scratch = NULL;
    enum status st = feature_scratch_create(s->schema, &s->scratch, err);
    if (st == ST_OK) st = search_rows(s, raw, err);
    feature_scratch_destroy(s->scratch);
    raw_close(raw);
    return st;
}

/* Adds the ids of a bucketized number, which are the numbers of its buckets. */
static enum status name_buckets(struct target *t, struct error *err)
{
    for (unsigned i = 0; i <= UINT16_MAX && n_unnamed(t); i++) {
        char digits[16];
        snprintf(digits, sizeof digits, "%u", i);
        TRY(name_key(t, raw_text_of(digits), feature_bucket_key(i), err));
    }
    return ST_OK;
}

static enum status plan_search(struct search *s, struct target *t, struct error *err)
{
    const size_t n_before = s->n_leads;
    TRY(name_key(t, raw_text_of("missing"), feature_missing_key(), err));
    TRY(settle_waiting(t, err));
    if (!n_unnamed(t)) return ST_OK;
    /* Searches the values of history features only if no other feature reads the table. A history is costly to
     * compute, and only repeats the ids of the feature whose table it shares. */
    TRY(add_leads(s, t, false, err));
    if (s->n_leads == n_before) TRY(add_leads(s, t, true, err));
    if (s->n_leads == n_before) return name_buckets(t, err);
    s->n_sought += n_unnamed(t);
    return ST_OK;
}

static enum status search(struct search *s, const struct table_model *m, const struct source_cfg *source,
                          struct error *err)
{
    s->schema = m->schema;
    s->n_leads = s->n_columns = s->n_sought = 0;
    ARENA_ARRAY(&s->arena, s->columns, s->schema->plan->n_columns);
    ARENA_ARRAY(&s->arena, s->fields, s->schema->plan->n_columns);
    TRY(arena_status(&s->arena, "ids", err));
    for (struct target *t = s->targets; t < s->targets + s->n_targets; t++)
        if (id_rule_table(s->schema, t->name) != SIZE_MAX) TRY(plan_search(s, t, err));
    return settle_all(s, s->n_leads ? search_source(s, source, err) : ST_OK, err);
}

/* ---- ids in all that a checkpoint descends from ---- */

/* Returns the first table that still lacks ids, or NULL. With a schema, only the tables of that schema count. */
static const struct target *first_lacking(const struct search *s, const struct schema *schema)
{
    for (const struct target *t = s->targets; t < s->targets + s->n_targets; t++)
        if (n_unnamed(t) && (!schema || id_rule_table(schema, t->name) != SIZE_MAX)) return t;
    return NULL;
}

static enum status search_training(struct search *s, const struct table_model *m, struct error *err)
{
    if (!m->schema || !first_lacking(s, m->schema)) return ST_OK;
    const struct source_cfg *train = &m->settings->data.train;
    if (!train->command.n && train->files.n && !strcmp(train->files.v[0], SOURCE_STREAM))
        return error_set(err, ST_NOINPUT, "the run was trained from standard input");
    return search(s, m, train, err);
}

/* Fails if training files of the checkpoint are gone or changed, even though their folder or pattern is still there. */
static enum status check_files(const struct table_model *m, struct ckpt *c, struct error *err)
{
    struct run_files files = {0};
    enum status st = run_files_open(m->settings, c, &files, err);
    if (st == ST_OK && run_files_lack_recorded(&files))
        st = error_set(err, ST_NOINPUT, "training files of %s are gone or have changed", ckpt_path(c));
    run_files_close(&files);
    return st;
}

/* Searches the imported files of vectors for the ids behind the embedding tables' keys. A task's private table and a
 * table of the wide part have no file of their own, so the file of the table that they derive from is searched. */
static enum status search_vectors(struct search *s, const struct table_origin *origin, struct error *err)
{
    struct table_folder folder = {0};
    enum status st = *origin->table
                         ? table_folder_add(&folder, (struct table_file){origin->table, origin->vectors}, err)
                         : table_folder_list(origin->vectors, &folder, err);
    for (struct target *t = s->targets; st == ST_OK && t < s->targets + s->n_targets; t++) {
        const struct table_file *file = table_folder_find(&folder, t->name);
        if (!file) file = table_folder_find(&folder, model_tables_source(t->name));
        if (!file && folder.n == 1) file = folder.files; /* hot_start.rename may have renamed the table */
        if (file && n_unnamed(t)) st = table_file_visit_ids(*file, t->rule, name_key, t, err);
    }
    table_folder_close(&folder);
    return settle_all(s, st, err);
}

/* Remembers the first failure to search a file. It counts only if ids are missing in the end, since other files may
 * have them. */
static void note_loss(struct search *s, enum status st, const struct error *why)
{
    if (st != ST_OK && !*s->loss.text) s->loss = *why;
}

/* Searches the training data or imported vectors of the run that wrote `c` for the ids behind the embedding keys.
 * With `is_searched`, that data has been searched already. *origin gets what the run started from, which can be
 * searched next. */
static void search_run(struct search *s, struct ckpt *c, bool is_searched, struct table_origin *origin)
{
    struct table_model m;
    struct error why = {0};
    *origin->earlier = *origin->vectors = '\0';
    enum status st = table_model_open(&(struct common_args){0}, c, &m, &why);
    if (st == ST_OK) st = table_origin_find(c, m.settings, origin, &why);
    note_loss(s, st, &why);
    if (st == ST_OK && *origin->vectors) note_loss(s, search_vectors(s, origin, &why), &why);
    if (st == ST_OK && !*origin->vectors && !m.schema)
        note_loss(s, error_set(&why, ST_NOINPUT, "the file of the import %s is unknown", ckpt_path(c)), &why);
    if (st == ST_OK && m.schema && !origin->is_import) {
        if (!is_searched) note_loss(s, search_training(s, &m, &why), &why);
        if (first_lacking(s, m.schema)) note_loss(s, check_files(&m, c, &why), &why);
    }
    table_model_close(&m);
}

static enum status search_origins(struct search *s, struct ckpt *c, struct error *err)
{
    struct table_origin origin;
    struct text_set seen = {0}; /* checkpoints visited; a later run may reuse a folder */
    search_run(s, c, true, &origin);
    while (first_lacking(s, NULL) && *origin.earlier) {
        struct ckpt *earlier = NULL;
        struct error why = {0};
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
    const struct target *t = first_lacking(s, NULL);
    if (!t || !*s->loss.text) return ST_OK;
    return error_set(err, ST_NOINPUT, "ckpt dump: the ids of %zu of the %zu rows of table %s cannot be found: %s",
                     n_unnamed(t), t->stored.n, t->name, s->loss.text);
}

enum status table_ids_find(const struct table_model *m, const struct source_cfg *source, struct ckpt *c,
                           struct sought_ids *tables, size_t n, struct error *err)
{
    struct search s = {0};
    ARENA_ARRAY(&s.arena, s.targets, n);
    enum status st = arena_status(&s.arena, "ids", err);
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        const char *name = ckpt_table(c, tables[i].table)->name;
        s.targets[s.n_targets++] = (struct target){name, id_rule_of(m->schema, name), .out = &tables[i].ids};
        st = read_keys(&s.targets[i], c, tables[i].table, err);
    }
    if (st == ST_OK) st = source ? search(&s, m, source, err) : search_training(&s, m, err);
    if (st == ST_OK && !source && first_lacking(&s, NULL)) st = search_origins(&s, c, err);
    for (size_t i = 0; i < s.n_targets; i++) {
        key_set_close(&s.targets[i].stored);
        mem_free(s.targets[i].is_named);
        keyed_ids_close(&s.targets[i].waiting);
    }
    mem_free(s.leads);
    buffer_close(&s.pair);
    arena_close(&s.arena);
    return st;
}
