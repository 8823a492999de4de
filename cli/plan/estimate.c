/* Estimating the memory, traffic and checkpoint size of a training run (estimate.h). */
#include "cli/plan/estimate.h"

#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/plan/peak_memory.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/terminal.h"
#include "common/base/os/unique.h"
#include "common/base/smaller.h"
#include "common/math/optim.h"
#include "data/prepared/learnt/record.h"
#include "data/prepared/retrieval/catalogue.h"
#include "ps/table/table.h"
#include "worker/hot/hot_coverage.h"
#include "worker/learnt/task_rows.h"
#include "worker/report/decisions_file.h"

enum {
    COUNTERS = 3 * sizeof(uint64_t), /* bytes of an embedding row's key, last step and count */
    /* A snapshot for a checkpoint takes SNAPSHOT_ROW bytes for each embedding row. It also copies the rows that
     * training changes meanwhile, up to 1 / SNAPSHOT_DIVISOR of the tables (ps/table/snapshot.h). */
    SNAPSHOT_ROW = 5,
    SNAPSHOT_DIVISOR = 4,
    TALLIED_KEY = 24,      /* bytes of a key in a set, with its count */
    TRIAL_BYTES = 32 << 20 /* bytes that are written to measure a disk's speed */
};

/* ---- tables ---- */

/* Sums over the tables that train.table_memory limits. */
struct learnt_sums {
    uint64_t rows, memory, file;
    uint64_t trained; /* the memory of the rows that training changes */
};

static void add_table(struct estimate *e, const char *name, size_t dim, struct table_rows rows,
                      struct learnt_sums *sums)
{
    const struct table_cfg cfg = model_tables_cfg(e->session->spec.settings, name);
    const size_t n_state = optim_layout(cfg.optimizer.kind, dim).floats;
    const size_t row =
        table_shape_row_bytes(&(struct table_shape){.dim = dim, .bf16 = cfg.dtype == ROWS_BF16, .n_state = n_state});
    const uint64_t most = cfg.evict.max_rows ? cfg.evict.max_rows : UINT64_MAX;
    const uint64_t stored = smaller(rows.all, most) + smaller(rows.copies, most), waiting = smaller(rows.waiting, most);
    const struct estimate_table t = {name, dim, smaller(rows.all, most),
                                     .memory = stored * row + waiting * table_shape_row_bytes(&(struct table_shape){0}),
                                     .file = (stored + waiting) * COUNTERS + stored * (dim + n_state) * sizeof(float)};
    e->tables[e->n++] = t;
    e->bytes.published += t.rows * (sizeof(uint64_t) + dim * sizeof(float));
    if (cfg.vectors.text) {
        e->bytes.vectors += t.memory;
        e->file += t.file;
        return;
    }
    sums->rows += stored + waiting;
    sums->memory += t.memory;
    sums->file += t.file;
    sums->trained += smaller(rows.trained, most) * row;
}

/* Adds to the estimate the embedding tables that belong to a single task, and that the checkpoint being resumed has
 * but the estimate lacks. That happens to the tables of tasks added by a hot start whose old model has since been
 * deleted. */
static void add_tables_of_tasks(struct estimate *e, const struct ckpt *resumed, struct learnt_sums *sums)
{
    for (size_t i = 0; i < ckpt_n_tables(resumed); i++) {
        const struct ckpt_table *t = ckpt_table(resumed, i);
        bool is_new = t->dim && model_tables_is_of_task(t->name);
        for (size_t k = 0; k < e->n; k++) is_new &= strcmp(e->tables[k].name, t->name) != 0;
        if (is_new) add_table(e, t->name, t->dim, (struct table_rows){.all = ckpt_table_rows(resumed, i)}, sums);
    }
}

/* Sets the memory and checkpoint bytes of all embedding tables together. For their size at the limit
 * train.table_memory, all tables are taken to shrink or grow by the same factor. */
static void sum_tables(struct estimate *e, const struct learnt_sums *sums)
{
    const uint64_t limit = e->session->spec.settings->train.table_memory;
    const double scale = (double)limit / (double)larger(sums->memory, 1);
    e->bytes.learnt = sums->memory;
    e->bytes.snapshot = larger(sums->rows * SNAPSHOT_ROW, smaller(sums->trained, sums->memory / SNAPSHOT_DIVISOR));
    if (limit)
        e->full_bytes =
            (struct table_bytes){limit, e->bytes.vectors, limit / SNAPSHOT_DIVISOR, limit + e->bytes.vectors};
    const bool is_full = limit && sums->memory > limit;
    if (is_full) e->bytes = e->full_bytes;
    e->file += is_full ? (uint64_t)((double)sums->file * scale) : sums->file;
}

static enum status fill_tables(struct estimate *e, const struct row_origins *from, struct error *err)
{
    const struct session *s = e->session;
    const size_t n = s->tables->n;
    struct table_rows *rows = mem_zeroed(n, sizeof *rows);
    struct learnt_sums sums = {0};
    if (!rows) return mem_error(err, "tables", n * sizeof *rows);
    enum status st = table_ids_count(s, e->ids, err);
    if (st == ST_OK) st = table_rows_count(s, e->ids, from, rows, err);
    for (size_t t = 0; t < n; t++) add_table(e, s->tables->name[t], s->tables->dim[t], rows[t], &sums);
    if (from->resumed && !from->hot) add_tables_of_tasks(e, from->resumed, &sums);
    sum_tables(e, &sums);
    for (size_t t = 0; t < s->schema->n_tables; t++) table_ids_drop_keys(&e->ids[t]);
    mem_free(rows);
    return st;
}

/* ---- the rest ---- */

static void add_hot_start(struct estimate *e, const struct hot_plan *hot)
{
    bool loads_tensors = false;
    for (size_t i = 0; i < hot->n_tensors; i++) loads_tensors |= hot->targets[hot->n_tables + i].action == HOT_LOADED;
    for (size_t i = 0; loads_tensors && i < ckpt_n_files(hot->ckpt); i++)
        if (!strcmp(ckpt_file(hot->ckpt, i)->name, "dense.h5")) e->hot_dense = ckpt_file(hot->ckpt, i)->bytes;
    e->hot_coverage = table_ids_expected(e->session, e->ids, HOT_COVERAGE_ROWS).keys * TALLIED_KEY;
}

/* The bytes of the catalogue, the histories and the record of learnt rows, as a checkpoint stores them. */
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

enum status estimate_make(const struct session *s, const struct row_origins *from, const struct memory_facts *facts,
                          struct estimate *out, struct error *err)
{
    const size_t n = s->tables->n + (from->resumed ? ckpt_n_tables(from->resumed) : 0);
    *out = (struct estimate){.session = s, .facts = *facts};
    TRY(session_count_params(s, s->spec.settings, &out->n_params, err));
    if (s->spec.settings->data.one_pass)
        log_line(LOG_WARN, "plan",
                 "with data.one_pass, ids are counted in a sample of %llu rows, so the "
                 "tables will probably grow larger than this estimate",
                 (unsigned long long)dataset_rows(s->train));
    out->ids = mem_zeroed(s->schema->n_tables, sizeof *out->ids);
    out->tables = mem_zeroed(n, sizeof *out->tables);
    const enum status st = out->ids && out->tables ? fill_tables(out, from, err) : mem_error(err, "tables", n);
    if (st != ST_OK) {
        estimate_close(out);
        return st;
    }
    const struct train_cfg *train = &s->spec.settings->train;
    const size_t slots = optim_layout(train->optimizer.kind, 1).n_slots;
    out->counters = s->spec.carried ? carried_bytes(s->spec.carried) : 0;
    out->remembered = remembered_bytes(s);
    out->file += model_n_params(s->model) * (1 + slots) * sizeof(float) + out->counters + out->remembered;
    if (train->average_weights) out->file += out->n_params * sizeof(float);
    if (from->hot && from->hot->n_loaded) add_hot_start(out, from->hot);
    return ST_OK;
}

void estimate_close(struct estimate *e)
{
    mem_free(e->tables);
    mem_free(e->ids);
    e->tables = NULL;
    e->ids = NULL;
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

void estimate_print(const struct estimate *e, const struct peak_memory *peak, size_t servers, size_t workers,
                    const char *run_dir)
{
    const struct session *s = e->session;
    const uint64_t file = e->file + peak->stale;
    size_t lanes = s->spec.settings->train.lanes;
    char a[ESTIMATE_SIZE], b[ESTIMATE_SIZE];
    printf("%-24s %6s %14s %12s %12s\n", "table", "dim", "rows", "memory", "checkpoint");
    for (size_t t = 0; t < e->n; t++)
        printf("%-24s %6zu %14llu %12s %12s\n", e->tables[t].name, e->tables[t].dim,
               (unsigned long long)e->tables[t].rows, estimate_size_text(e->tables[t].memory, a),
               estimate_size_text(e->tables[t].file, b));
    printf("dense parameters  %zu\n", e->n_params);
    printf("steps             %llu of %zu rows, %zu lane%s\n", (unsigned long long)session_total_steps(s),
           s->spec.settings->train.batch_size, lanes, lanes == 1 ? "" : "s");
    const char *of_one = terminal_is_watched(STDOUT_FILENO) ? "" : "s"; /* scripts expect the plural even for 1 */
    printf("layout            %zu server%s, %zu worker%s\n", servers, servers == 1 ? of_one : "s", workers,
           workers == 1 ? of_one : "s");
    peak_memory_print(peak, e);
    printf("a step            up to %s of traffic between workers and servers\n", estimate_size_text(peak->traffic, a));
    if (e->counters) printf("counters          %s of states in each checkpoint\n", estimate_size_text(e->counters, a));
    double speed = disk_speed(run_dir);
    printf("a checkpoint      %s", estimate_size_text(file, a));
    if (speed > 0)
        printf(", written in about %.1f s at %s/s (measured in %s)", (double)file / speed + 0.05,
               estimate_size_text((uint64_t)speed, b), run_dir);
    putchar('\n');
}

void estimate_json(const struct estimate *e, const struct peak_memory *peak, size_t servers, size_t workers,
                   json_t *more)
{
    const struct session *s = e->session;
    const uint64_t file = e->file + peak->stale;
    json_t *tables = json_array();
    for (size_t t = 0; t < e->n; t++)
        json_array_append_new(tables,
                              json_pack("{s:s, s:I, s:I, s:I, s:I}", "name", e->tables[t].name, "dim",
                                        (json_int_t)e->tables[t].dim, "rows", (json_int_t)e->tables[t].rows, "memory",
                                        (json_int_t)e->tables[t].memory, "checkpoint", (json_int_t)e->tables[t].file));
    json_t *doc = json_pack(
        "{s:o, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "tables", tables, "parameters", (json_int_t)e->n_params,
        "steps", (json_int_t)session_total_steps(s), "lanes", (json_int_t)s->spec.settings->train.lanes, "servers",
        (json_int_t)servers, "workers", (json_int_t)workers, "server_memory", (json_int_t)peak->server, "worker_memory",
        (json_int_t)peak->worker, "step_bytes", (json_int_t)peak->traffic, "checkpoint_bytes", (json_int_t)file);
    json_object_set_new(doc, "batch_size", json_integer((json_int_t)s->spec.settings->train.batch_size));
    json_object_set_new(doc, "counter_bytes", json_integer((json_int_t)e->counters));
    json_object_update(doc, more);
    json_decref(more);
    json_object_set_new(doc, "peak_memory", peak_memory_json(peak, e));
    task_rows_add_json(s->spec.settings, doc);
    json_object_set_new(doc, "decisions", decisions_file_json(s->spec.settings));
    cli_print_json(doc, JSON_REAL_PRECISION(DECISIONS_DIGITS), NULL);
}
