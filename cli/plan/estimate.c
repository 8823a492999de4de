/* Estimating the memory, traffic and checkpoint size of a training run (estimate.h). */
#include "cli/plan/estimate.h"

#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/plan/first_deal.h"
#include "common/base/clock.h"
#include "common/base/containers/sets.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/terminal.h"
#include "common/base/os/unique.h"
#include "common/base/phase.h"
#include "common/base/smaller.h"
#include "common/math/optim.h"
#include "common/net/wire.h"
#include "data/prepared/items/item_rows.h"
#include "data/prepared/learnt/record.h"
#include "data/prepared/read/store.h"
#include "data/prepared/stream/ahead.h"
#include "data/raw/vectors/vector_reader.h"
#include "model/train/waves.h"
#include "ps/table/table.h"
#include "serve/infer/recommend/item_vectors.h"
#include "worker/report/decisions_file.h"
#include "worker/step/dense_sums.h"
#include "worker/step/staleness.h"

enum {
    SCAN_ROWS = 4096,
    COUNTERS = 3 * sizeof(uint64_t), /* key, last step, count */
    BATCH_KEY = 28,                  /* bytes of a key in a batch, with its indices */
    /* Measured for an item with a short id: in the catalogue of a training, and beside its vector while
     * the served lists are measured. */
    CATALOGUE_ITEM = 200,
    SERVED_ITEM = 220,
    TRIAL_BYTES = 32 << 20 /* written to measure a disk */
};

/* ---- counting ---- */

/* What is known about the ids of one table of the schema. */
struct table_ids {
    struct key_set keys;
    uint64_t occurrences;
    uint64_t n_vectors; /* the rows of its side table, if it holds vectors */
    /* Those of a step's negatives, which every lane has beside its examples. */
    uint64_t pool_keys, pool_occurrences;
};

static enum status add_keys(const struct batch *b, struct table_ids *ids,
                            struct error *err)
{
    for (size_t t = 0; t < b->n_tables; t++)
        for (size_t i = 0; i < b->tables[t].n; i++) {
            if (key_set_add(&ids[t].keys, b->tables[t].keys[i]) == SET_NONE)
                return mem_error(err, "ids", 0);
            ids[t].occurrences += b->tables[t].count[i];
        }
    return ST_OK;
}

/* Closes the scan. */
static enum status count_scan(struct scan *scan, uint64_t n_rows, struct table_ids *ids,
                              struct error *err)
{
    const struct batch *b;
    enum status st = scan_next(scan, &b, err);
    struct phase phase = phase_begin("plan", "counting the distinct ids", n_rows);
    for (uint64_t done = 0; st == ST_OK && b;) {
        phase_tell(&phase, done += b->n_rows);
        st = add_keys(b, ids, err);
        if (st == ST_OK) st = scan_next(scan, &b, err);
    }
    scan_close(scan);
    return st;
}

static size_t negatives_of(const struct session *s)
{
    return s->items ? item_rows_pool_size(s->items) : 0;
}

/* The batch has the items from place `first` on. */
static enum status add_drawable(const struct session *s, const struct batch *b,
                                size_t first, struct table_ids *ids, struct error *err)
{
    const bool takes_all = s->items->n_drawable == s->items->store->n;
    for (size_t i = 0; i < b->n_ids; i++) {
        const struct batch_id *id = &b->ids[i];
        const size_t feature = s->schema->plan->ids[i],
                     t = s->schema->features[feature].table;
        if (!s->tables->side[SIDE_ITEM][feature]) continue;
        for (size_t key = 0; key < id->n_distinct; key++) {
            size_t n = 0;
            for (size_t k = id->t_off[key]; k < id->t_off[key + 1]; k++)
                n += takes_all || catalogue_has_rows(s->catalogue, first + id->t_row[k]);
            ids[t].occurrences += n;
            if (n &&
                key_set_add(&ids[t].keys, b->tables[t].keys[id->row[key]]) == SET_NONE)
                return mem_error(err, "ids", 0);
        }
    }
    return ST_OK;
}

/* An item that is drawn as a negative gets embedding rows, even if no example has it. */
static enum status count_catalogue(const struct session *s, struct table_ids *ids,
                                   struct error *err)
{
    const struct store *items = s->items->store;
    struct scan *scan;
    TRY(scan_open_stored(items, s->tables->side[SIDE_ITEM], 0, items->n, SCAN_ROWS, &scan,
                         err));
    const struct batch *b;
    enum status st = scan_next(scan, &b, err);
    for (size_t first = 0; st == ST_OK && b; first += SCAN_ROWS) {
        st = add_drawable(s, b, first, ids, err);
        if (st == ST_OK) st = scan_next(scan, &b, err);
    }
    scan_close(scan);
    TRY(st);
    for (struct table_ids *t = ids; t < ids + s->schema->n_tables; t++) {
        t->pool_occurrences = t->occurrences * negatives_of(s) / s->items->n_drawable;
        t->pool_keys = smaller(t->pool_occurrences, t->keys.n);
    }
    return ST_OK;
}

static enum status count_batch(void *n, const struct vector_batch *b,
                               UNUSED struct error *err)
{
    *(uint64_t *)n += b->n;
    return ST_OK;
}

static enum status count_vectors(const struct schema *schema, struct table_ids *ids,
                                 struct error *err)
{
    for (size_t t = 0; t < schema->n_tables; t++) {
        const size_t join = vector_table_join(schema, t);
        if (join == SIZE_MAX) continue;
        const struct vector_source source = {
            .schema = schema, .table = t, .files = &schema->settings->data.joins[join]};
        TRY(vector_read(&source, count_batch, &ids[t].n_vectors, err));
    }
    return ST_OK;
}

static enum status count_keys(const struct session *s, struct table_ids *ids,
                              struct error *err)
{
    struct scan *scan;
    TRY(count_vectors(s->schema, ids, err));
    if (negatives_of(s) > 0) TRY(count_catalogue(s, ids, err));
    TRY(scan_open(s->train, s->fit, 0, dataset_rows(s->train), SCAN_ROWS, &scan, err));
    return count_scan(scan, dataset_rows(s->train), ids, err);
}

static void fill_tables(const struct session *s, const struct table_ids *ids,
                        struct estimate *e)
{
    struct estimate_table vectors = {
        0}; /* no limit applies to these, and no snapshot copies them */
    for (size_t t = 0; t < e->n; t++) {
        struct table_cfg cfg = model_tables_cfg(s->spec.settings, s->tables->name[t]);
        size_t dim = s->tables->dim[t],
               floats = dim + optim_layout(cfg.optimizer.kind, dim).floats;
        size_t row = table_shape_row_bytes(&(struct table_shape){
            .dim = dim, .bf16 = cfg.dtype == ROWS_BF16, .n_state = floats - dim});
        uint64_t rows = ids[s->tables->source[t]].keys.n;
        if (cfg.vectors.text) rows = ids[s->tables->source[t]].n_vectors;
        if (cfg.evict.max_rows && rows > cfg.evict.max_rows) rows = cfg.evict.max_rows;
        e->tables[t] =
            (struct estimate_table){s->tables->name[t], dim, rows, rows * row,
                                    rows * (COUNTERS + floats * sizeof(float))};
        *(cfg.vectors.text ? &vectors.memory : &e->memory) += e->tables[t].memory;
        *(cfg.vectors.text ? &vectors.file : &e->file) += e->tables[t].file;
    }
    uint64_t limit = s->spec.settings->train.table_memory;
    if (limit && e->memory > limit) { /* assume that all tables shrink alike */
        e->file = (uint64_t)((double)e->file * (double)limit / (double)e->memory);
        e->memory = limit;
    }
    /* A snapshot copies rows while a checkpoint is written, which takes at most a
     * quarter more memory (ps/table/snapshot.h). */
    e->memory += e->memory / 4 + vectors.memory;
    e->file += vectors.file;
}

/* The bytes of a lane's batches: those that are in use, and those that are built ahead. */
static uint64_t batch_bytes(const struct session *s, const struct model_caps *caps,
                            const struct table_ids *ids, size_t lanes, size_t threads)
{
    const struct settings *settings = s->spec.settings;
    size_t floats = s->schema->n_dense + s->schema->n_one_hot + 2 * settings->n_tasks;
    uint64_t bytes = caps->max_rows * (floats * sizeof(float) + sizeof(uint64_t));
    for (size_t i = 0; i < s->schema->n_ids; i++)
        bytes += caps->max_distinct[i] * BATCH_KEY;
    for (size_t t = 0; t < s->schema->n_tables; t++)
        bytes += ids[t].pool_occurrences * BATCH_KEY;
    size_t ahead = smaller(ahead_steps(lanes, threads),
                           settings->data.shuffle_window / caps->max_rows / lanes);
    return bytes * (settings->train.staleness + STREAM_SLOTS + (ahead ? ahead - 1 : 0));
}

/* The two windows of rows that each lane holds (data/prepared/stream/windows.h). */
static enum status window_bytes(const struct session *s, size_t lanes, uint64_t *out,
                                struct error *err)
{
    const size_t lane_rows = session_lane_rows(s->spec.settings);
    const size_t window = s->spec.settings->train.window_rows;
    const size_t rows = smaller(2 * lanes * (window > lane_rows ? window : lane_rows),
                                dataset_expected_rows(s->train));
    struct record record;
    enum status st = record_open(s->schema, s->fit, 1, &record, err);
    double words = (double)record.lists + 1; /* with its place in the order */
    for (size_t i = 0; st == ST_OK && i < s->schema->n_ids; i++) {
        const struct schema_feature *f = &s->schema->features[s->schema->plan->ids[i]];
        if (f->multi && !record.histories[i])
            words += fit_mean_per_row(s->fit, i) * (double)record_item_words(f);
    }
    record_close(&record);
    *out = rows * ((uint64_t)words * sizeof(uint32_t) + sizeof(void *));
    return st;
}

/* The distinct keys of some lanes in a step, and the floats of their rows. */
struct step_rows {
    uint64_t keys, floats;
};

/* A bound, as it supposes that lanes share no id until they have all ids of a table. */
static struct step_rows rows_of_lanes(const struct session *s,
                                      const struct table_ids *ids, size_t lanes)
{
    const double examples = (double)(lanes * session_lane_rows(s->spec.settings));
    struct step_rows rows = {0};
    for (size_t t = 0; t < s->tables->n; t++) {
        const size_t source = s->tables->source[t];
        double share = 0;
        for (size_t i = 0; i < s->schema->n_ids; i++)
            if (s->schema->features[s->schema->plan->ids[i]].table == source)
                share += fit_distinct_share(s->fit, i);
        uint64_t n = smaller((size_t)(share * examples) + ids[source].pool_keys,
                             ids[source].keys.n);
        rows.keys += n;
        rows.floats += n * s->tables->dim[t];
    }
    return rows;
}

/* A worker without its messages. Only the used pages of its arrays take memory. */
static enum status worker_bytes(const struct session *s, const struct table_ids *ids,
                                struct range lanes, size_t threads, uint64_t *out,
                                struct error *err)
{
    const size_t n = lanes.end - lanes.first, params = model_n_params(s->model);
    const struct staleness stale = staleness_of(&s->spec.settings->train);
    const struct step_rows lane = rows_of_lanes(s, ids, 1),
                           all = rows_of_lanes(s, ids, n);
    struct session_caps caps;
    TRY(window_bytes(s, n, out, err));
    TRY(session_caps_expected(s, &caps, err));
    const struct waves waves = waves_choose(s->model, &caps.caps, n, threads);
    const uint64_t gradients =
        dense_sums_vectors(lanes, waves.full) * params + n * lane.floats + all.floats;
    const uint64_t answers = staleness_depth(&stale) * (params + all.floats);
    const uint64_t keys = (stale.rows + STREAM_SLOTS) * (n * lane.keys + all.keys);
    *out += (gradients + answers) * sizeof(float) + keys * sizeof(uint64_t) +
            n * batch_bytes(s, &caps.caps, ids, n, threads) +
            waves_bytes(s->model, &caps.caps, waves, threads, negatives_of(s));
    session_caps_close(&caps);
    return ST_OK;
}

static enum status fill_steps(const struct session *s, const struct table_ids *ids,
                              size_t workers, size_t threads, struct estimate *e,
                              struct error *err)
{
    const size_t lanes = s->spec.settings->train.lanes, senders = smaller(workers, lanes);
    const size_t width = s->spec.settings->cluster.wire == WIRE_FORMAT_BF16 ? 2 : 4;
    struct first_deal deal;
    TRY(first_deal(lanes, workers, &deal, err));
    TRY(worker_bytes(s, ids, deal.lanes, threads, &e->worker, err));
    TRY(worker_bytes(s, ids, (struct range){0, lanes}, threads, &e->alone, err));
    const struct step_rows own = rows_of_lanes(s, ids, deal.lanes.end - deal.lanes.first);
    e->step = senders * (own.keys * WIRE_KEY_BYTES + 2 * width * own.floats) +
              (deal.all_parts + workers) * width * model_n_params(s->model);
    /* A server collects the rows of its answers as floats. One process packs no messages. */
    e->messages = senders * own.floats * sizeof(float) + (workers > 1 ? e->step : 0);
    if (workers > 1) e->worker += e->step / workers;
    e->alone += e->memory + rows_of_lanes(s, ids, lanes).floats * sizeof(float);
    return ST_OK;
}

/* With data.holdout, both trainings have a catalogue. The servers free their vectors before the leader
 * measures the served lists. */
static void add_catalogue(const struct session *s, struct estimate *e)
{
    const struct settings *c = s->spec.settings;
    const size_t n = catalogue_size(s->catalogue),
                 width = model_retrieval_width(s->model);
    const size_t number =
        1 + (item_vectors_are_kept(s->schema, s->tables, n, width) ? sizeof(float) : 0);
    const uint64_t listed = n * CATALOGUE_ITEM * (c->holdout ? 2 : 1);
    const uint64_t served =
        c->holdout || c->data.eval.files.n ? n * (SERVED_ITEM + number * width) : 0;
    uint64_t freed = 0;
    for (size_t t = 0; t < e->n; t++)
        freed += s->tables->is_given[t] ? e->tables[t].memory : 0;
    e->worker += listed + served;
    e->alone += listed + served - smaller(served, freed);
}

/* The catalogue, the histories and the record of learnt rows, as a checkpoint stores them. */
static uint64_t remembered_bytes(const struct session *s)
{
    struct buffer catalogue = {0}, histories = {0}, learnt = {0};
    if (s->catalogue) catalogue_pack(s->catalogue, &catalogue);
    if (s->histories.n) histories_pack(&s->histories, &histories);
    if (s->learnt) learnt_pack(s->learnt, &learnt);
    const uint64_t bytes = catalogue.n + histories.n + learnt.n;
    buffer_close(&catalogue);
    buffer_close(&histories);
    buffer_close(&learnt);
    return bytes;
}

enum status estimate_make(const struct session *s, size_t workers, size_t threads,
                          struct estimate *out, struct error *err)
{
    size_t n = s->schema->n_tables;
    *out = (struct estimate){.n = s->tables->n};
    TRY(session_count_params(s, s->spec.settings, &out->n_params, err));
    if (s->spec.settings->data.one_pass)
        log_line(LOG_WARN, "plan",
                 "with data.one_pass, ids are counted in a sample of %llu rows, so the "
                 "tables will probably grow larger than this estimate",
                 (unsigned long long)dataset_rows(s->train));
    struct table_ids *ids = mem_zeroed(n + 1, sizeof *ids);
    out->tables = mem_zeroed(out->n + 1, sizeof *out->tables);
    enum status st =
        ids && out->tables ? count_keys(s, ids, err) : mem_error(err, "tables", n);
    if (st == ST_OK && ids) {
        fill_tables(s, ids, out);
        size_t slots = optim_layout(s->spec.settings->train.optimizer.kind, 1).n_slots;
        uint64_t dense = model_n_params(s->model) * (1 + slots) * sizeof(float);
        out->memory += dense;
        if (s->spec.settings->train.average_weights) {
            out->memory += out->n_params * (2 * sizeof(float) + sizeof(uint16_t));
            out->file += out->n_params * sizeof(float);
        }
        out->counters = s->spec.carried ? carried_bytes(s->spec.carried) : 0;
        out->file += dense + out->counters + remembered_bytes(s);
        st = fill_steps(s, ids, workers, threads, out, err);
        if (s->catalogue) add_catalogue(s, out);
    }
    for (size_t t = 0; ids && t < n; t++) key_set_close(&ids[t].keys);
    mem_free(ids);
    if (st != ST_OK) estimate_close(out);
    return st;
}

void estimate_close(struct estimate *e)
{
    mem_free(e->tables);
    e->tables = NULL;
}

/* ---- printing ---- */

/* Measures synced writes to this folder in bytes per second. Gives 0 on failure. */
static double disk_speed(const char *dir)
{
    char path[4200];
    snprintf(path, sizeof path, "%s/.speed-%08x", dir, unique_number());
    char *block = mem_zeroed(TRIAL_BYTES, 1);
    int fd = block ? open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666) : -1;
    double start = clock_seconds();
    bool done = fd >= 0 && write(fd, block, TRIAL_BYTES) == TRIAL_BYTES && fsync(fd) == 0;
    double seconds = clock_seconds() - start;
    if (fd >= 0) close(fd);
    if (fd >= 0) unlink(path);
    mem_free(block);
    return done && seconds > 0 ? TRIAL_BYTES / seconds : 0;
}

const char *estimate_size_text(uint64_t bytes, char out[ESTIMATE_SIZE])
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    double v = (double)bytes;
    size_t u = 0;
    while (v >= 1000 && u < 4) v /= 1024, u++;
    snprintf(out, ESTIMATE_SIZE, u ? "%.3g %s" : "%.0f %s", v, units[u]);
    return out;
}

void estimate_print(const struct estimate *e, const struct session *s, size_t servers,
                    size_t workers, const char *run_dir)
{
    size_t lanes = s->spec.settings->train.lanes;
    char a[ESTIMATE_SIZE], b[ESTIMATE_SIZE];
    printf("%-24s %6s %14s %12s %12s\n", "table", "dim", "rows", "memory", "checkpoint");
    for (size_t t = 0; t < e->n; t++)
        printf("%-24s %6zu %14llu %12s %12s\n", e->tables[t].name, e->tables[t].dim,
               (unsigned long long)e->tables[t].rows,
               estimate_size_text(e->tables[t].memory, a),
               estimate_size_text(e->tables[t].file, b));
    printf("dense parameters  %zu\n", e->n_params);
    printf("steps             %llu of %zu rows, %zu lane%s\n",
           (unsigned long long)session_total_steps(s), s->spec.settings->train.batch_size,
           lanes, lanes == 1 ? "" : "s");
    const char *of_one =
        terminal_is_watched(STDOUT_FILENO) ? "" : "s"; /* programs expect one form */
    printf("layout            %zu server%s, %zu worker%s\n", servers,
           servers == 1 ? of_one : "s", workers, workers == 1 ? of_one : "s");
    printf("a server          about %s\n",
           estimate_size_text((e->memory + e->messages) / servers, a));
    printf("a worker          about %s, with the rows that it shuffles\n",
           estimate_size_text(e->worker, a));
    printf("a step            up to %s of traffic between workers and servers\n",
           estimate_size_text(e->step, a));
    if (e->counters)
        printf("counters          %s of states in each checkpoint\n",
               estimate_size_text(e->counters, a));
    double speed = disk_speed(run_dir);
    printf("a checkpoint      %s", estimate_size_text(e->file, a));
    if (speed > 0)
        printf(", written in about %.1f s at %s/s (measured in %s)",
               (double)e->file / speed + 0.05, estimate_size_text((uint64_t)speed, b),
               run_dir);
    putchar('\n');
}

void estimate_json(const struct estimate *e, const struct session *s, size_t servers,
                   size_t workers, json_t *more)
{
    json_t *tables = json_array();
    for (size_t t = 0; t < e->n; t++)
        json_array_append_new(
            tables,
            json_pack("{s:s, s:I, s:I, s:I, s:I}", "name", e->tables[t].name, "dim",
                      (json_int_t)e->tables[t].dim, "rows", (json_int_t)e->tables[t].rows,
                      "memory", (json_int_t)e->tables[t].memory, "checkpoint",
                      (json_int_t)e->tables[t].file));
    json_t *doc =
        json_pack("{s:o, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "tables", tables,
                  "parameters", (json_int_t)e->n_params, "steps",
                  (json_int_t)session_total_steps(s), "lanes",
                  (json_int_t)s->spec.settings->train.lanes, "servers",
                  (json_int_t)servers, "workers", (json_int_t)workers, "server_memory",
                  (json_int_t)((e->memory + e->messages) / servers), "worker_memory",
                  (json_int_t)e->worker, "step_bytes", (json_int_t)e->step,
                  "checkpoint_bytes", (json_int_t)e->file);
    json_object_set_new(doc, "batch_size",
                        json_integer((json_int_t)s->spec.settings->train.batch_size));
    json_object_set_new(doc, "counter_bytes", json_integer((json_int_t)e->counters));
    json_object_update(doc, more);
    json_decref(more);
    json_object_set_new(doc, "decisions", decisions_file_json(s->spec.settings));
    cli_print_json(doc, JSON_REAL_PRECISION(DECISIONS_DIGITS), NULL);
}
