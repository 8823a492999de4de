/* Checks a side table by reading it (side_trial.h). If the table has only gained files since its last check, just
 * the new files are read, and if they are clearly fine, the table is accepted. Otherwise the whole table is read and
 * checked. So the verdict and its message are always those that a full check would give. */
#include "data/prepared/follow/joins/side_trial.h"

#include <math.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "data/feature/feature.h"
#include "data/feature/schema_plan.h"
#include "data/raw/join/raw_join.h"

enum {
    ALWAYS_TOLERATED = 10, /* if data.bad_rows is a share, even a small table may have so many bad rows */
    PEAK_GROWTH = 3        /* while an array is doubled, the old and the new one take 3 times its size */
};

bool side_trial_has_separate_files(const struct join_cfg *join)
{
    return !join->as_of.text && !join->events.given && !join->source.items.given && !source_is_command(&join->source) &&
           join->source.format != SOURCE_ALICCP;
}

bool side_trial_takes_uploads(const struct join_cfg *join, struct text_list files)
{
    const struct list_cfg *patterns = &join->source.files;
    size_t n_named = 0;
    for (size_t i = 0; i < patterns->n; i++)
        for (size_t k = 0; k < files.n; k++) n_named += !strcmp(patterns->v[i], files.v[k]);
    return n_named < files.n && side_trial_has_separate_files(join);
}

struct trial {
    const struct schema *schema;
    struct join_cfg cfg;
    int join;
    const char **names; /* [n] the table's columns that are read */
    const struct list_cfg **missing;
    size_t *column, n; /* the schema's indices of the columns that are read */
    struct text *texts;
    struct raw_field *cells, *fields; /* one row, ordered by the side table's columns and by the schema's */
    float *numbers;
    struct feature_scratch *scratch;
    struct feature_keys keys;
    struct raw_join *table;
    uint64_t bytes; /* memory that the table takes */
    struct bad_rows bad;
    struct arena arena;
};

static enum status list_columns(struct trial *t, struct error *err)
{
    const struct schema_plan *p = t->schema->plan;
    ARENA_ARRAY(&t->arena, t->names, p->n_columns);
    ARENA_ARRAY(&t->arena, t->missing, p->n_columns);
    ARENA_ARRAY(&t->arena, t->column, p->n_columns);
    ARENA_ARRAY(&t->arena, t->texts, p->n_columns);
    ARENA_ARRAY(&t->arena, t->cells, p->n_columns);
    ARENA_ARRAY(&t->arena, t->fields, p->n_columns);
    ARENA_ARRAY(&t->arena, t->numbers, p->n_number + 1);
    TRY(arena_status(&t->arena, "side table", err));
    for (size_t c = 0; c < p->n_columns; c++) {
        if (p->columns[c].owner != t->join) continue;
        t->names[t->n] = p->columns[c].name;
        t->missing[t->n] = p->columns[c].missing;
        t->cells[t->n].v = &t->texts[t->n];
        t->column[t->n++] = c;
    }
    return feature_scratch_create(t->schema, &t->scratch, err);
}

static bool reads_table(const struct trial *t, const struct feature_plan *f)
{
    if (f->from != FROM_EXPR) return f->owner == t->join;
    for (size_t i = 0; i < f->expr.n; i++)
        if (t->schema->plan->columns[f->expr.inputs[i]].owner == t->join) return true;
    return f->owner == t->join;
}

/* Checks that one row of the side table gives valid feature values, by computing each feature that reads this table
 * from it. Columns from elsewhere count as missing. */
static enum status try_row(struct trial *t, uint32_t row, struct error *err)
{
    const struct schema *s = t->schema;
    uint64_t key;
    bool present;
    raw_join_get(t->table, row, t->texts, t->cells);
    for (size_t i = 0; i < t->n; i++) t->fields[t->column[i]] = t->cells[i];
    for (size_t f = 0; f < s->n_features; f++) {
        enum feature_store store = s->plan->features[f].store;
        if (!reads_table(t, &s->plan->features[f])) continue;
        if (store == STORE_SINGLE) TRY(feature_id(s, f, t->fields, t->scratch, &key, err));
        if (store == STORE_MULTI) TRY(feature_ids(s, f, t->fields, t->scratch, &t->keys, err));
        if (store == STORE_ONE_HOT) TRY(feature_level(s, f, t->fields, t->scratch, &key, &present, err));
        if (store == STORE_NUMBER) TRY(feature_numbers(s, f, t->fields, t->scratch, t->numbers, err));
    }
    return ST_OK;
}

enum status side_trial_check_rows(const struct data_cfg *data, struct bad_rows *bad, uint64_t n_good, struct error *err)
{
    bool tolerant = data->bad_rows_is_share && data->bad_rows_max > 0;
    bad->n_good = n_good;
    bad->max = data->bad_rows_max;
    bad->max_is_share = data->bad_rows_is_share;
    if (tolerant && bad->n_bad <= ALWAYS_TOLERATED && bad->n_bad <= n_good) return ST_OK;
    return bad_rows_check(bad, true, err);
}

static double latest_time(const struct side_table *table)
{
    double latest = 0;
    for (size_t i = 0; side_table_is_dated(table) && i < table->n_rows; i++) latest = fmax(latest, table->times[i]);
    return latest;
}

/* Reads a side table to check it, and sets v->rows and v->latest. */
static enum status try_table(struct trial *t, const struct data_cfg *data, struct side_version *v, struct error *err)
{
    if (t->schema) TRY(list_columns(t, err));
    const struct raw_join_spec spec = {&t->cfg, t->names, t->missing, t->n, data->join_memory, &t->bytes, NULL};
    TRY(raw_join_create(&spec, &t->bad, &t->table, err));
    uint64_t n_good = v->rows = raw_join_rows(t->table);
    v->latest = latest_time(raw_join_table(t->table));
    if (t->n)
        for (uint32_t row = 0; row < v->rows; row++) {
            struct error why;
            uint64_t line;
            enum status st = try_row(t, row, &why);
            if (st == ST_OK) continue;
            if (st != ST_DATA) return error_set(err, st, "%s", why.text);
            const char *file = raw_join_place(t->table, row, &line);
            bad_rows_add(&t->bad, file, line, 0, why.text, (struct text){0});
            n_good--;
        }
    t->bad.n_good = n_good;
    return ST_OK;
}

void side_trial_forget(struct known_rows *known)
{
    text_set_close(&known->folders);
    key_set_close(&known->keys);
    *known = (struct known_rows){0};
}

static bool is_known(const struct side_trial *spec, size_t folder)
{
    const char *hash = copies_folder(spec->copy, folder).hash;
    return text_set_find(&spec->known->folders, raw_text_of(hash)) != SET_NONE;
}

/* Adds the keys and row counts of the files just read to spec->known. False if a key is known already, or memory is
 * short. */
static bool remember(const struct side_trial *spec, const struct trial *t)
{
    struct known_rows *known = spec->known;
    const struct lookup_keys *keys = &raw_join_table(t->table)->keys;
    const size_t expected = known->keys.n + keys->n;
    for (size_t i = 0; i < keys->n; i++)
        if (key_set_add(&known->keys, keys->keys[i]) == SET_NONE) return false;
    known->n_good = t->bad.n_good;
    known->n_bad = t->bad.n_bad;
    known->bytes += t->bytes;
    return known->keys.n == expected && copies_add_hashes(spec->copy, &known->folders);
}

/* Checks a side table against the limits on bad rows and memory. It adds up the files just read and those that were
 * checked before (spec->known). */
static enum status judge(const struct side_trial *spec, struct trial *t, struct side_version *v, struct error *err)
{
    struct known_rows *known = spec->known;
    const bool is_whole = !known->folders.n;
    v->rows += known->keys.n;
    t->bad.n_bad += known->n_bad;
    TRY(side_trial_check_rows(spec->data, &t->bad, t->bad.n_good + known->n_good, err));
    if (spec->schema && side_trial_takes_uploads(&spec->data->joins[spec->join], spec->copy.files) &&
        remember(spec, t) && PEAK_GROWTH * known->bytes <= spec->data->join_memory)
        return ST_OK;
    side_trial_forget(known);
    return is_whole ? ST_OK : error_set(err, ST_DATA, "the whole table must be read");
}

static enum status read_unknown(const struct side_trial *spec, struct side_version *v, struct error *err)
{
    struct trial t = {
        .schema = spec->schema, .cfg = spec->data->joins[spec->join], .join = (int)spec->join, .bad.max = INFINITY};
    struct list_cfg *files = &t.cfg.source.files;
    t.cfg.kept = NULL;
    t.cfg.source.as_listed = true;
    files->n = 0;
    copies_list(spec->folder, spec->copy, &t.arena, files);
    const size_t n_all = files->n;
    files->n = 0;
    for (size_t i = 0; i < n_all; i++)
        if (!is_known(spec, i)) files->v[files->n++] = files->v[i];
    enum status st = arena_status(&t.arena, "side table", err);
    if (st == ST_OK) st = try_table(&t, spec->data, v, err);
    if (st == ST_OK) st = judge(spec, &t, v, err);
    if (st != ST_OK) copies_name_originals(spec->folder, spec->copy, err);
    raw_join_destroy(t.table);
    feature_scratch_destroy(t.scratch);
    mem_free(t.keys.v);
    arena_close(&t.arena);
    return st;
}

enum status side_trial_read(const struct side_trial *spec, struct side_version *v, struct error *err)
{
    const size_t n = copies_n_folders(spec->copy);
    size_t n_known = 0;
    for (size_t i = 0; i < n; i++) n_known += is_known(spec, i);
    if (n_known && n_known == spec->known->folders.n) {
        v->rows = spec->known->keys.n;
        if (n_known == n || read_unknown(spec, v, err) == ST_OK) return ST_OK;
    }
    side_trial_forget(spec->known);
    return read_unknown(spec, v, err);
}
