#include "worker/ckpt/ckpt_import.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/containers/array.h"
#include "common/base/containers/buffer.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/presence.h"
#include "common/base/text/json_quote.h"
#include "common/base/text/raw_text.h"
#include "common/config/settings.h"
#include "common/math/optim.h"
#include "common/store/ckpt/ckpt_attach.h"
#include "common/store/ckpt/ckpt_dense.h"
#include "common/store/ckpt/ckpt_imported.h"
#include "common/store/ckpt/ckpt_merge.h"
#include "model/assemble/tables.h"
#include "worker/ckpt/erased_keys.h"
#include "worker/state/arrays.h"
#include "worker/state/train_state.h"

enum { BUCKETS_AT_ONCE = 16 }; /* of a table's rows in memory */

/* Rows of some buckets, the base's and the new ones. */
struct merged {
    uint64_t *keys, *last_step, *count;
    float *weights, *slots[2];
    size_t n, capacity;
};

/* What comes into one of the new checkpoint's tables. */
struct arrival {
    const struct keyed_rows *rows; /* NULL: nothing */
    float initial;                 /* of its state */
    double scale;
    struct erased_keys erased;
    size_t n_replaced, n_erased;
};

struct importing {
    const struct ckpt_import *spec;
    struct ckpt_table *tables; /* [n_tables] those of the base come first */
    struct arrival *arrivals;  /* [n_tables] */
    size_t n_tables;
    uint64_t last_step; /* the base's last step, counted as its rows count it */
    /* the rows being handed over */
    size_t table, bucket, next_new;
    struct merged rows;
    struct arena arena;
};

static enum status no_memory(struct error *err)
{
    return mem_error(err, "rows to import", 0);
}

static size_t width(const struct ckpt_table *t, size_t slot)
{
    return slot < t->n_slots ? t->slot_width[slot] : 0;
}

static bool grow(struct merged *m, const struct ckpt_table *t)
{
    if (m->n < m->capacity) return true;
    size_t n = array_next_capacity(m->capacity, m->n + 1);
    if (!ARRAY_RESIZE(m->keys, n) || !ARRAY_RESIZE(m->last_step, n) || !ARRAY_RESIZE(m->count, n) ||
        !ARRAY_RESIZE(m->weights, n * t->dim) || !ARRAY_RESIZE(m->slots[0], n * width(t, 0)) ||
        !ARRAY_RESIZE(m->slots[1], n * width(t, 1)))
        return false;
    m->capacity = n;
    return true;
}

static void close_rows(struct merged *m)
{
    void *all[] = {m->keys, m->last_step, m->count, m->weights, m->slots[0], m->slots[1]};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) mem_free(all[i]);
    *m = (struct merged){0};
}

/* An imported row is as young as the base. A step of the file may belong to another run, and is never
 * later than that. */
static uint64_t last_step_of(const struct importing *g, const struct keyed_rows *new, const struct keyed_row *row)
{
    bool own = new->has_last_step && (!g->spec->base || row->last_step < g->last_step);
    return own ? row->last_step : g->last_step;
}

/* old_count: that of the row that it replaces, or NULL. */
static enum status add_new(struct importing *g, const uint64_t *old_count, struct error *err)
{
    struct arrival *a = &g->arrivals[g->table];
    const struct keyed_rows *new = a->rows;
    const struct ckpt_table *t = &g->tables[g->table];
    const struct keyed_place *place = &new->places[g->next_new++];
    const struct keyed_row *row = keyed_rows_at(new, place->row);
    struct merged *m = &g->rows;
    size_t at = m->n;
    if (!old_count && a->erased.n_columns && erased_keys_have(&a->erased, place->key)) {
        a->n_erased++;
        return ST_OK;
    }
    if (!grow(m, t)) return no_memory(err);
    keyed_rows_prefetch(new, g->next_new);
    m->keys[at] = place->key;
    m->last_step[at] = last_step_of(g, new, row);
    m->count[at] = new->has_count ? row->count : old_count ? *old_count : 0;
    for (size_t j = 0; j < t->dim; j += new->dim)
        memcpy(m->weights + at * t->dim + j, row->weights, new->dim * sizeof(float));
    for (size_t j = at * t->dim; a->scale != 1 && j < (at + 1) * t->dim; j++)
        m->weights[j] = (float)(a->scale * (double)m->weights[j]);
    for (size_t k = 0; k < t->n_slots; k++)
        for (size_t j = 0; j < width(t, k); j++) m->slots[k][at * width(t, k) + j] = a->initial;
    m->n++;
    return ST_OK;
}

static enum status add_old(struct importing *g, const struct ckpt_rows *rows, size_t i,
                           struct error *err)
{
    const struct ckpt_table *t = &g->tables[g->table];
    struct merged *m = &g->rows;
    size_t at = m->n;
    if (!grow(m, t)) return no_memory(err);
    m->keys[at] = rows->keys[i];
    m->last_step[at] = rows->last_step[i];
    m->count[at] = rows->count[i];
    if (t->dim) memcpy(m->weights + at * t->dim, rows->weights + i * t->dim, t->dim * sizeof(float));
    for (size_t k = 0; k < t->n_slots; k++)
        memcpy(m->slots[k] + at * width(t, k), rows->slots[k] + i * width(t, k),
               width(t, k) * sizeof(float));
    m->n++;
    return ST_OK;
}

/* New rows that come before `key`, or all of these buckets; equal ones take its place. */
static bool new_comes(const struct importing *g, const uint64_t *key)
{
    const struct keyed_rows *new = g->arrivals[g->table].rows;
    if (!new || g->next_new == new->n_places) return false;
    uint64_t mine = new->places[g->next_new].key;
    if (partition_bucket(mine) >= g->bucket + BUCKETS_AT_ONCE) return false;
    return !key || mine == *key || partition_before(mine, *key);
}

static enum status take_old(void *arg, const struct ckpt_rows *rows, struct error *err)
{
    struct importing *g = arg;
    for (size_t i = 0; i < rows->n; i++) {
        bool replaced = false;
        while (new_comes(g, &rows->keys[i])) {
            replaced = g->arrivals[g->table].rows->places[g->next_new].key == rows->keys[i];
            TRY(add_new(g, replaced ? &rows->count[i] : NULL, err));
        }
        g->arrivals[g->table].n_replaced += replaced;
        if (!replaced) TRY(add_old(g, rows, i, err));
    }
    return ST_OK;
}

static enum status next(void *arg, size_t table, struct ckpt_rows *out, struct error *err)
{
    struct importing *g = arg;
    struct merged *m = &g->rows;
    size_t n_base = g->spec->base ? ckpt_n_tables(g->spec->base) : 0;
    if (table != g->table) {
        close_rows(m);
        g->table = table;
        g->bucket = g->next_new = 0;
    }
    for (m->n = 0; !m->n && g->bucket < N_BUCKETS; g->bucket += BUCKETS_AT_ONCE) {
        const struct range some = {g->bucket, g->bucket + BUCKETS_AT_ONCE};
        if (table < n_base) TRY(ckpt_read_rows(g->spec->base, table, some, take_old, g, err));
        while (new_comes(g, NULL)) TRY(add_new(g, NULL, err));
    }
    *out = (struct ckpt_rows){.n = m->n,
                              .keys = m->keys,
                              .last_step = m->last_step,
                              .count = m->count,
                              .weights = m->weights,
                              .slots = {m->slots[0], m->slots[1]}};
    return ST_OK;
}

static enum status count_rows(void *arg, size_t table, uint64_t *rows, UNUSED struct error *err)
{
    const struct importing *g = arg;
    const struct ckpt *base = g->spec->base;
    *rows = g->arrivals[table].rows ? g->arrivals[table].rows->n_places : 0;
    if (base && table < ckpt_n_tables(base)) *rows += ckpt_table_rows(base, table);
    return ST_OK;
}

/* ---- tables ---- */

static const struct optimizer_cfg *optimizer_of(const struct settings *s, const char *table)
{
    for (size_t i = 1; i < s->n_tables; i++)
        if (!strcmp(s->tables[i].name, table)) return &s->tables[i].optimizer;
    return &s->tables[0].optimizer;
}

static enum status find_initial(struct importing *g, struct error *err)
{
    struct settings *s;
    if (!g->spec->base) return ST_OK;
    TRY(settings_parse(ckpt_meta(g->spec->base)->config, "the base's configuration", NULL, 0, &s, err));
    for (size_t i = 0; i < g->n_tables; i++)
        g->arrivals[i].initial = optim_initial_state(optimizer_of(s, g->tables[i].name));
    settings_destroy(s);
    return ST_OK;
}

static enum status find_last_step(struct importing *g, struct error *err)
{
    struct train_state state;
    if (!g->spec->base) return ST_OK;
    TRY(train_state_read(g->spec->base, &state, err));
    uint64_t steps = state.past.steps + state.step;
    g->last_step = steps ? steps - 1 : 0;
    return ST_OK;
}

static enum status place_rows(struct importing *g, const struct keyed_rows *rows, struct error *err)
{
    size_t i = 0;
    while (i < g->n_tables && strcmp(g->tables[i].name, rows->name) != 0) i++;
    if (i == g->n_tables) g->tables[g->n_tables++] = (struct ckpt_table){.name = rows->name, .dim = rows->dim};
    struct ckpt *base = g->spec->base;
    struct arrival *a = &g->arrivals[i];
    a->rows = rows;
    a->scale = base ? ckpt_table_scale(base, rows->name) : 1;
    if (base) TRY(erased_keys_make(ckpt_erased_ids(base), g->spec->schema, rows->name, &g->arena, &a->erased, err));
    if (g->tables[i].dim == rows->dim || g->tables[i].dim == rows->dim * g->spec->members) return ST_OK;
    return error_set(err, ST_MISMATCH, "table %s: dim is %zu in the checkpoint, but %zu in the file", rows->name,
                     g->tables[i].dim, rows->dim);
}

static enum status list_tables(struct importing *g, struct error *err)
{
    const struct ckpt_import *spec = g->spec;
    if (spec->base) TRY(ckpt_read_state(spec->base, err));
    g->n_tables = spec->base ? ckpt_n_tables(spec->base) : 0;
    g->tables = mem_zeroed(g->n_tables + spec->n_tables, sizeof *g->tables);
    g->arrivals = mem_zeroed(g->n_tables + spec->n_tables, sizeof *g->arrivals);
    if (!g->tables || !g->arrivals) return no_memory(err);
    for (size_t i = 0; i < g->n_tables; i++) g->tables[i] = *ckpt_table(spec->base, i);
    for (size_t i = 0; i < spec->n_tables; i++) TRY(place_rows(g, &spec->tables[i], err));
    TRY(find_last_step(g, err));
    return find_initial(g, err);
}

/* ---- the other files ---- */

static enum status write_dense(struct ckpt *base, struct ckpt_save *save, struct ckpt_file_info *info,
                               struct error *err)
{
    return base ? ckpt_copy_dense(base, save, info, err)
                : ckpt_save_dense(save, NULL, 0, NULL, 0, info, err);
}

static enum status write_state(const struct ckpt_import *spec, const char *temp, struct ckpt_file_info *info,
                               struct error *err)
{
    const struct train_state fresh = {0};
    struct train_state_arrays memory;
    struct named_array own[TRAIN_STATE_ARRAYS];
    struct state_arrays all = {0};
    size_t n = train_state_list(&fresh, &memory, own);
    const struct named_array *arrays = spec->base ? ckpt_state(spec->base, &n) : own;
    state_arrays_lend(&all, arrays, n);
    for (const struct keyed_rows *t = spec->tables; t < spec->tables + spec->n_tables; t++) {
        const char *name = arena_printf(&all.arena, CKPT_IMPORTED "%s", t->name);
        const struct named_array mark = state_bytes(name, t->lacks_counts ? "\1" : "", 1);
        const bool keeps_mark = !t->lacks_counts && spec->base && ckpt_table_got_vectors(spec->base, t->name);
        if (name && !keeps_mark) state_arrays_lend(&all, &mark, 1);
    }
    enum status st = state_arrays_status(&all, err);
    if (st == ST_OK) st = ckpt_state_write(temp, all.v, all.n, info, err);
    state_arrays_close(&all);
    return st;
}

static void put_bytes(void *text, const char *bytes, size_t n)
{
    buffer_add(text, bytes, n);
}

static void put_name(struct buffer *text, const char *name)
{
    (void)json_quote(raw_text_of(name), JSON_QUOTE_VALID, put_bytes, text);
}

/* A hot start must know which tables have hashes of ids as their keys. Other keys are the user's business. */
static enum status own_config(const struct ckpt_import *spec, char **out, struct error *err)
{
    struct buffer text = {0};
    buffer_puts(&text, "version: 2\nname: import\ndata: {train: {files: [import.csv]}}\n"
                       "tasks: {none: {label: none}}\nmodel: {type: dnn, bottom: {layers: []}}\n"
                       "features: [{name: imported_number, kind: dense}");
    for (size_t i = 0; i < spec->n_tables; i++) {
        if (!spec->tables[i].has_hashes) continue;
        buffer_printf(&text, ", {name: imported_%zu, table: ", i);
        put_name(&text, model_tables_source(spec->tables[i].name));
        buffer_puts(&text, "}");
    }
    buffer_puts(&text, "]\n");
    struct settings *s = NULL;
    enum status st = text.failed ? no_memory(err) : settings_parse(text.text, "import", NULL, 0, &s, err);
    if (st == ST_OK) st = settings_print(s, false, out, err);
    settings_destroy(s);
    buffer_close(&text);
    return st;
}

static enum status commit(struct importing *g, struct ckpt_save *save,
                          const struct ckpt_file_info *files, char **path, struct error *err)
{
    char *config = NULL;
    const struct ckpt_import *spec = g->spec;
    struct ckpt_meta meta = {.lanes = 1, .batch_size = 1, .run_uuid = CKPT_IMPORT_UUID,
                             .data_digest = spec->data_digest ? spec->data_digest : ""};
    if (spec->base) meta = *ckpt_meta(spec->base);
    meta.base = meta.base_sha256 = NULL; /* all rows are written */
    if (spec->base) TRY(ckpt_attach_from(save, spec->base, err));
    if (!spec->base) TRY(own_config(spec, &config, err));
    if (config) meta.config = config;
    meta.build = spec->build;
    enum status st = ckpt_commit(save, &meta, g->tables, g->n_tables, files, 3, NULL, NULL, path, err);
    mem_free(config);
    return st;
}

static enum status write_all(struct importing *g, struct ckpt_save *save, char **path,
                             struct error *err)
{
    struct ckpt_file_info files[3] = {0};
    const char *temp = ckpt_save_path(save);
    const struct ckpt_row_source rows = {.arg = g, .next = next, .count = count_rows};
    TRY(ckpt_sparse_write(temp, 0, 1, g->tables, g->n_tables, &rows, &files[0], err));
    if (g->spec->base) TRY(ckpt_check_rest(g->spec->base, err));
    TRY(write_dense(g->spec->base, save, &files[1], err));
    TRY(write_state(g->spec, temp, &files[2], err));
    return commit(g, save, files, path, err);
}

static enum status write_checkpoint(struct importing *g, char **path, struct error *err)
{
    char dir[4096];
    struct ckpt_save *save;
    const struct ckpt_import *spec = g->spec;
    snprintf(dir, sizeof dir, "%s/checkpoints", spec->run_dir);
    bool is_taken;
    if (presence_find_dir(dir, &is_taken, err) != ST_OK) return ST_CANTCREATE;
    if (is_taken) {
        error_set(err, ST_CANTCREATE,
                  "%s: this folder already contains checkpoints", spec->run_dir);
        return error_hint(err, ST_CANTCREATE, "choose another output folder with -o");
    }
    TRY(file_mkdirs(dir, err));
    uint64_t bytes = spec->base ? ckpt_full_bytes(spec->base) : 0;
    for (size_t i = 0; i < spec->n_tables; i++)
        bytes += spec->tables[i].n_places * (spec->tables[i].dim * sizeof(float) + 24);
    TRY(ckpt_begin(dir, spec->base ? ckpt_meta(spec->base)->step : 0, 1, bytes, &save, err));
    enum status st = write_all(g, save, path, err);
    if (st == ST_OK) return st;
    ckpt_abandon(save);
    rmdir(dir); /* it would be in the way of the next try */
    return st;
}

static void warn_of_unknown_ids(const struct importing *g)
{
    for (size_t i = 0; g->spec->base && i < ckpt_n_tables(g->spec->base); i++) {
        const struct arrival *a = &g->arrivals[i];
        if (a->rows && !a->n_replaced && !a->n_erased && ckpt_table_rows(g->spec->base, i))
            log_line(LOG_WARN, "ckpt", "none of the %zu ids had a row in table %s; unless all are new, spell them as "
                     "`mtps ckpt dump --with-ids` does", a->rows->n_rows, a->rows->name);
    }
}

enum status ckpt_import(const struct ckpt_import *spec, char **path, struct error *err)
{
    struct importing g = {.spec = spec, .table = SIZE_MAX};
    enum status st = list_tables(&g, err);
    if (st == ST_OK) st = write_checkpoint(&g, path, err);
    if (st == ST_OK) warn_of_unknown_ids(&g);
    for (size_t i = 0; st == ST_OK && i < g.n_tables; i++) erased_keys_log(g.tables[i].name, g.arrivals[i].n_erased);
    arena_close(&g.arena);
    close_rows(&g.rows);
    mem_free(g.tables);
    mem_free(g.arrivals);
    return st;
}
