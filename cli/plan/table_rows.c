#include "cli/plan/table_rows.h"

#include <math.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/smaller.h"

/* About the most keys that are read of a checkpoint's embedding table. Of a larger table only some key ranges are
 * read, which are a fair sample because keys are hashes. */
enum { MOST_READ_KEYS = 1 << 20 };

/* One table of the model, with the ids that the data has for it. */
struct counting {
    const char *name;
    const struct table_ids *ids;
    uint64_t least_times; /* how often an id must occur in one epoch to be admitted by the run's end */
    bool restores;        /* evict.each_epoch resets the hot start's rows to their loaded values, which needs copies */
    struct table_rows fresh;
};

struct loaded_rows {
    uint64_t all;
    uint64_t in_data, admitted; /* loaded rows whose id is in the data; those frequent enough there for admission */
};

static struct counting count_fresh(const struct session *s, const struct table_ids *ids, size_t table)
{
    const struct table_cfg cfg = model_tables_cfg(s->spec.settings, s->tables->name[table]);
    const double epochs = fmax(ceil((double)session_total_steps(s) / fmax((double)session_epoch_steps(s), 1)), 1);
    struct counting c = {.name = s->tables->name[table],
                         .ids = &ids[s->tables->source[table]],
                         .least_times = (uint64_t)ceil((double)cfg.admit.min_count / epochs),
                         .restores = cfg.evict.each_epoch};
    /* In two cases the ids' occurrences are undercounted, so all ids are assumed to pass admission. With
     * data.one_pass only a sample of the rows was counted. And items that are drawn as negatives occur more often
     * than the rows show. */
    if (s->spec.settings->data.one_pass || c.ids->pool_keys) c.least_times = 0;
    for (size_t i = 0; i < c.ids->distinct; i++) c.fresh.waiting += c.ids->times[i] < c.least_times;
    c.fresh.all = c.fresh.trained = c.ids->distinct - c.fresh.waiting;
    return c;
}

static void add_loaded(const struct counting *c, uint64_t key, struct loaded_rows *loaded)
{
    const uint32_t i = key_set_find(&c->ids->keys, key);
    loaded->all++;
    loaded->in_data += i != SET_NONE;
    loaded->admitted += i != SET_NONE && c->ids->times[i] >= c->least_times;
}

/* Estimates how many embedding rows the table ends with if the run starts from the rows `loaded`. The estimate
 * replaces *most unless it is smaller. `waiting` is the number of loaded ids that still await admission and do not
 * occur in the data. */
static void keep_larger(const struct counting *c, struct loaded_rows loaded, uint64_t waiting, struct table_rows *most)
{
    const uint64_t added = c->fresh.all - smaller(loaded.admitted, c->fresh.all);
    if (loaded.all + added < most->all) return;
    *most = (struct table_rows){.all = loaded.all + added,
                                .trained = loaded.in_data + added,
                                .copies = c->restores ? loaded.in_data : 0,
                                .waiting = c->fresh.waiting + waiting};
}

/* ---- checkpoints ---- */

/* An embedding table of a checkpoint, with the limits of hot_start.rows that choose which of its rows are loaded. */
struct stored_table {
    struct ckpt *ckpt;
    size_t place;
    uint64_t min_count, min_step;
    bool is_earlier_run; /* a hot start's checkpoint: its ids' occurrences add to the new ones for admission */
};

/* Returns the index of the checkpoint's table whose name is `name` followed by `ending`, or SIZE_MAX. */
static size_t find_stored(const struct ckpt *ckpt, const char *name, const char *ending)
{
    const size_t n = strlen(name);
    for (size_t i = 0; ckpt && i < ckpt_n_tables(ckpt); i++) {
        const char *stored = ckpt_table(ckpt, i)->name;
        if (!strncmp(stored, name, n) && !strcmp(stored + n, ending)) return i;
    }
    return SIZE_MAX;
}

static enum status read_stored(const struct counting *c, struct stored_table t, struct loaded_rows *out,
                               struct error *err)
{
    const uint64_t stored = ckpt_table_rows(t.ckpt, t.place);
    const size_t parts = smaller(stored / MOST_READ_KEYS + 1, N_BUCKETS);
    struct loaded_rows found = {0};
    struct ckpt_walk *walk;
    struct ckpt_rows rows;
    uint64_t n_read = 0;
    TRY(ckpt_walk_uses(t.ckpt, t.place, partition_buckets(0, parts), &walk, err));
    enum status st = ckpt_walk_next(walk, &rows, err);
    for (; st == ST_OK && rows.n; st = ckpt_walk_next(walk, &rows, err)) {
        n_read += rows.n;
        for (size_t i = 0; i < rows.n; i++)
            if (rows.count[i] >= t.min_count && rows.last_step[i] >= t.min_step) add_loaded(c, rows.keys[i], &found);
    }
    ckpt_walk_close(walk);
    if (st != ST_OK || !n_read) return st;
    *out = (struct loaded_rows){found.all * stored / n_read, found.in_data * stored / n_read,
                                found.admitted * stored / n_read};
    return ST_OK;
}

static struct loaded_rows count_stored(const struct counting *c, struct stored_table t)
{
    struct loaded_rows loaded = {.all = ckpt_table_rows(t.ckpt, t.place)};
    struct error why;
    if (read_stored(c, t, &loaded, &why) != ST_OK)
        log_line(LOG_WARN, "plan",
                 "this estimate may count ids of table %s twice, because its stored rows cannot be read: %s", c->name,
                 why.text);
    return loaded;
}

static void add_stored(const struct counting *c, struct stored_table t, struct table_rows *out)
{
    struct loaded_rows loaded = count_stored(c, t), waiting = {0};
    t.place = find_stored(t.ckpt, ckpt_table(t.ckpt, t.place)->name, CKPT_WAITING);
    t.min_count = 0;
    if (t.place != SIZE_MAX) waiting = count_stored(c, t);
    /* The checkpoint has ids that were too rare for admission so far. A hot start adds their new occurrences to the
     * old ones, so each such id that occurs in the new data is assumed to get a row. */
    if (t.is_earlier_run) loaded.all += waiting.in_data - waiting.admitted;
    keep_larger(c, loaded, waiting.all - waiting.in_data, out);
}

/* ---- all origins ---- */

static void add_pretrained(const struct counting *c, const struct model_tables *tables, const struct table_ids *ids,
                           struct table_rows *out)
{
    for (size_t t = 0; t < tables->n; t++) {
        if (strcmp(tables->name[t], c->name) != 0) continue;
        const struct key_set *keys = &ids[tables->source[t]].keys;
        struct loaded_rows loaded = {0};
        for (size_t i = 0; i < keys->n; i++) add_loaded(c, keys->keys[i], &loaded);
        keep_larger(c, loaded, 0, out);
    }
}

static void add_checkpoints(const struct counting *c, const struct row_origins *from, size_t table,
                            struct table_rows *out)
{
    const size_t place = find_stored(from->resumed, c->name, "");
    if (place != SIZE_MAX) add_stored(c, (struct stored_table){.ckpt = from->resumed, .place = place}, out);
    const struct hot_plan *hot = from->hot;
    if (!hot || hot->targets[table].action != HOT_LOADED) return;
    add_stored(c,
               (struct stored_table){hot->ckpt, hot->targets[table].place, hot->settings->hot_start.rows.min_count,
                                     hot->targets[table].min_step, true},
               out);
}

enum status table_rows_count(const struct session *s, const struct table_ids *ids, const struct row_origins *from,
                             struct table_rows *out, struct error *err)
{
    const struct session *earlier = from->pretraining;
    const size_t n_earlier = earlier ? earlier->schema->n_tables : 0;
    struct table_ids *earlier_ids = mem_zeroed(n_earlier, sizeof *earlier_ids);
    if (!earlier_ids) return mem_error(err, "ids", n_earlier * sizeof *earlier_ids);
    const enum status st = earlier ? table_ids_count(earlier, earlier_ids, err) : ST_OK;
    for (size_t t = 0; st == ST_OK && t < s->tables->n; t++) {
        struct counting c = count_fresh(s, ids, t);
        /* evict.each_epoch keeps backup copies only of rows that a hot start has loaded, so other runs need none. */
        c.restores &= s->spec.settings->hot_start.given;
        out[t] = s->tables->is_given[t] ? (struct table_rows){.all = c.ids->n_vectors} : c.fresh;
        if (s->tables->is_given[t]) continue;
        add_checkpoints(&c, from, t, &out[t]);
        if (earlier) add_pretrained(&c, earlier->tables, earlier_ids, &out[t]);
    }
    for (size_t t = 0; t < n_earlier; t++) table_ids_drop_keys(&earlier_ids[t]);
    mem_free(earlier_ids);
    return st;
}
