#include "cli/retrain/served_tables.h"

#include <string.h>

#include "cli/predict/from_bundle.h"
#include "common/base/log.h"
#include "data/prepared/follow/joins/side_watch.h"
#include "data/raw/join/raw_join.h"
#include "serve/export/erased_sides.h"
#include "serve/export/side_layers.h"

struct table_work {
    const struct served_tables_spec *spec;
    const struct join_cfg *cfg;
    const struct side_table *served;
    bool lists_items;
    struct raw_join *listed; /* today's keys; NULL if the files cannot be read */
    bool is_whole;
    struct raw_join *unfiltered; /* the keys in today's files, ignoring `where`; or NULL */
    size_t n_hidden;             /* served keys that today's files still have, but that the filter `where` drops */
    struct key_set viewed;       /* items that the catalogue keeps even if the side table lacks them */
};

/* ---- today's files ---- */

static enum status read_keys(const struct data_cfg *data, const struct join_cfg *cfg, struct raw_join **out,
                             struct error *err)
{
    struct bad_rows bad = {.max = INFINITY};
    uint64_t used = 0;
    const struct raw_join_spec spec = {cfg, .limit = data->join_memory, .used = &used};
    TRY(raw_join_create(&spec, &bad, out, err));
    return side_trial_check_rows(data, &bad, raw_join_rows(*out), err);
}

static bool has_key(const struct raw_join *files, uint64_t key)
{
    return files && lookup_find(&raw_join_table(files)->keys, key) != SIZE_MAX;
}

/* Whether today's files of the side table have this key, but the table's filter `where` drops its row. */
static bool is_hidden(const struct table_work *t, uint64_t key)
{
    return has_key(t->unfiltered, key) && !has_key(t->listed, key);
}

/* Sets t->n_hidden to the number of served keys that today's files still have, but that the side table's filter
 * `where` drops. If `where` drops over half of the served keys, the column that it reads is probably broken, so
 * t->n_hidden is 0. */
static void find_hidden(struct table_work *t)
{
    const struct lookup_keys *keys = &t->served->keys;
    struct join_cfg all = *t->cfg;
    struct error why;
    all.source.where.text = NULL;
    const bool is_read = read_keys(t->spec->data, &all, &t->unfiltered, &why) == ST_OK;
    for (size_t i = 0; i < keys->n; i++) t->n_hidden += is_hidden(t, keys->keys[i]);
    if (is_read && 2 * t->n_hidden <= keys->n) return;
    raw_join_destroy(t->unfiltered);
    t->unfiltered = NULL;
    t->n_hidden = 0;
}

static size_t count_unlisted(const struct table_work *t)
{
    const struct lookup_keys *keys = &t->served->keys;
    size_t n = 0;
    for (size_t i = 0; i < keys->n; i++) n += !has_key(t->listed, keys->keys[i]);
    return n;
}

/* Whether a table has lost so many keys that it may be cut off. A tiny table may always lose one. */
static bool has_shrunk(size_t before, size_t now)
{
    return now + 1 < before && side_watch_may_be_cut(before, now);
}

/* Returns ST_DATA if today's side table of items looks broken. One sign is that it has shrunk a lot: even if many
 * items expire, new ones normally keep its size. The other is that it lacks over half of the served items, which
 * suggests that their ids are now spelt differently. */
static enum status check_whole(const struct table_work *t, struct error *err)
{
    const struct lookup_keys *keys = &t->served->keys;
    const size_t n_gone = count_unlisted(t);
    if (2 * n_gone <= keys->n && !has_shrunk(keys->n, raw_join_table(t->listed)->keys.n + t->n_hidden)) return ST_OK;
    error_set(err, ST_DATA,
              "%s: %zu of the %zu served items would leave the catalogue, "
              "so the table may be broken or cut off, and they stay",
              t->cfg->source.files.v[0], n_gone - t->n_hidden, keys->n);
    return error_hint(err, ST_DATA, "repair the items' side table, or use --force if that is intended");
}

static enum status find_viewed(struct table_work *t, struct error *err)
{
    const struct mtps_model *m = t->spec->served;
    const struct side_table *cells = &m->catalogue.cells;
    if (m->settings->retrieve->catalogue != CATALOGUE_BOTH) return ST_OK;
    for (size_t row = 0; row < cells->n_rows; row++) {
        char room[VALUES_ID];
        const struct text id = side_table_cell(cells, row, 0);
        if (!id.n || !m->catalogue.counts[row]) continue;
        const uint64_t key = side_table_hash(side_key(&m->settings->data.values, id, room));
        if (key_set_add(&t->viewed, key) == SET_NONE) return mem_error(err, "the catalogue", row * sizeof key);
    }
    return ST_OK;
}

/* ---- one table ---- */

/* Warns that rows of erased ids may stay in a side table whose key has several columns. If today's files of that
 * table look broken, the served rows that they lack are kept. The served version stores only the hash of each row's
 * key, so it cannot tell which of those rows contain an erased id. */
static void warn_of_kept_rows(const struct table_work *t)
{
    const size_t n = count_unlisted(t) - t->n_hidden;
    if (!t->spec->erased.n || t->cfg->keys.n == 1 || t->is_whole || !n) return;
    log_line(LOG_WARN, "retrain",
             "%s: the erasure may be incomplete: this table looks broken or cut off, so the served version keeps "
             "%zu keys that it lacks, even those with an erased id; repair the table, or retrain with --force",
             t->cfg->source.files.v[0], n);
}

static bool is_unlisted(const struct table_work *t, uint64_t key)
{
    if (has_key(t->listed, key)) return false;
    if (t->cfg->keys.n == 1 && (!t->lists_items || key_set_find(&t->viewed, key) != SET_NONE)) return false;
    return t->is_whole || is_hidden(t, key);
}

static double leaves(const void *table_work, uint64_t key)
{
    const struct table_work *t = table_work;
    if (is_unlisted(t, key)) return INFINITY;
    if (t->cfg->keys.n > 1 && !t->listed) return NAN;
    const struct erased_side erased = {&t->spec->erased, &t->spec->data->values, t->cfg,
                                       t->listed ? raw_join_table(t->listed) : NULL};
    return erased_side_until(&erased, key);
}

static enum status remove_keys(struct table_work *t, struct served_tables *out, struct side_table *rest,
                               struct error *err)
{
    struct error why = {0};
    enum status doubt = read_keys(t->spec->data, t->cfg, &t->listed, &why);
    if (t->listed && t->cfg->source.where.text && count_unlisted(t)) find_hidden(t);
    if (doubt == ST_OK) doubt = check_whole(t, &why);
    t->is_whole = doubt == ST_OK;
    if (t->lists_items) {
        out->doubt = doubt;
        out->why = why;
        TRY(find_viewed(t, err));
    }
    warn_of_kept_rows(t);
    TRY(side_layers_remove(t->served, leaves, t, &out->arena, rest, err));
    out->n_removed += t->served->keys.n - rest->keys.n;
    return ST_OK;
}

static enum status flatten(const struct side_table *table, struct arena *arena, struct side_table *out,
                           struct error *err)
{
    struct side_table *layers;
    size_t n = 0;
    *out = *table;
    if (!table->newer) return ST_OK;
    for (const struct side_table *t = table; t; t = t->newer) n++;
    ARENA_ARRAY(arena, layers, n);
    TRY(arena_status(arena, "side table", err));
    for (size_t i = 0; table; table = table->newer, i++) {
        layers[i] = *table;
        layers[i].newer = NULL;
    }
    return side_layers_merge(layers, n, arena, out, err);
}

static enum status take_table(const struct served_tables_spec *spec, size_t join, struct served_tables *out,
                              struct error *err)
{
    const struct loaded_join *stored = &spec->served->inputs.joins[join];
    const struct loaded_catalogue *c = &spec->served->catalogue;
    struct side_table *flat;
    ARENA_ARRAY(&out->arena, flat, 1);
    TRY(arena_status(&out->arena, "side table", err));
    TRY(flatten(&stored->table, &out->arena, flat, err));
    out->v[join] = (struct export_table){flat, stored->names};
    const struct side_table whole = *flat;
    struct table_work t = {spec, &spec->data->joins[join], &whole,
                           .lists_items = c->listing_table && c->tables[c->listing_table].join == join};
    if (!spec->removes || (!t.lists_items && (!spec->erased.n || t.cfg->source.items.given))) return ST_OK;
    const enum status st = remove_keys(&t, out, flat, err);
    raw_join_destroy(t.listed);
    raw_join_destroy(t.unfiltered);
    key_set_close(&t.viewed);
    return st;
}

/* Whether the served version contains side table `join`, with the same key as `cfg`. The tables can differ if the
 * served version's run is damaged, so that an older run with other joins is exported instead. */
static bool has_table(const struct mtps_model *m, size_t join, const struct join_cfg *cfg)
{
    const struct data_cfg *data = &m->settings->data;
    return m->inputs.joins && join < data->n_joins && m->inputs.joins[join].table.n_cells &&
           !strcmp(data->joins[join].key.text, cfg->key.text) && !data->joins[join].as_of.text == !cfg->as_of.text;
}

enum status served_tables_make(const struct served_tables_spec *spec, struct served_tables *out, struct error *err)
{
    *out = (struct served_tables){0};
    ARENA_ARRAY(&out->arena, out->v, spec->data->n_joins + 1);
    TRY(arena_status(&out->arena, "side table", err));
    for (size_t j = 0; j < spec->data->n_joins; j++)
        if (has_table(spec->served, j, &spec->data->joins[j])) TRY(take_table(spec, j, out, err));
    return ST_OK;
}

bool served_tables_has_shrunk(const char *versions, const struct data_cfg *data, size_t join, double *kept)
{
    struct mtps_model *served = NULL;
    struct settings *settings = NULL;
    struct served_tables_spec spec = {.data = data};
    struct side_table flat;
    struct table_work t = {&spec, &data->joins[join], .served = &flat};
    struct arena arena = {0};
    struct error why;
    bool has = from_bundle_open(versions, MTPS_MMAP, &(struct common_args){0}, &served, &settings, &why) == ST_OK &&
               has_table(served, join, t.cfg) &&
               flatten(&served->inputs.joins[join].table, &arena, &flat, &why) == ST_OK &&
               read_keys(data, t.cfg, &t.listed, &why) == ST_OK;
    if (has && t.cfg->source.where.text) find_hidden(&t);
    const size_t n_keys = has ? raw_join_table(t.listed)->keys.n + t.n_hidden : 0;
    has = has && has_shrunk(flat.keys.n, n_keys);
    if (has) *kept = (double)n_keys / (double)flat.keys.n;
    raw_join_destroy(t.listed);
    raw_join_destroy(t.unfiltered);
    arena_close(&arena);
    settings_destroy(settings);
    mtps_close(served);
    return has;
}
