#include "cli/plan/memory_facts.h"

#include <malloc.h>
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/os/address.h"
#include "common/base/os/control_group.h"
#include "common/base/os/memory_use.h"
#include "common/base/smaller.h"
#include "data/prepared/cache/rehearsal.h"
#include "data/prepared/items/queries.h"
#include "data/raw/raw_range.h"
#include "worker/eval/shown_rows.h"

enum { MOST_QUERY_ROWS = 1 << 16 }; /* beyond so many rows, only some users' queries are counted */

uint64_t source_file_bytes(const struct source_cfg *source)
{
    struct raw_ranges ranges;
    uint64_t bytes = 0;
    if (!source->files.n || source->command.n || address_is(source->files.v[0]) ||
        !strcmp(source->files.v[0], SOURCE_STREAM) || raw_ranges_list(source, 0, &ranges, &(struct error){0}) != ST_OK)
        return 0;
    for (size_t i = 0; i < ranges.n; i++) bytes += ranges.v[i].bytes;
    raw_ranges_close(&ranges);
    return bytes;
}

/* Guesses the rows of files that only training will read, from their size. */
static uint64_t unread_rows(const struct session *s, const struct source_cfg *source)
{
    const uint64_t bytes = source_file_bytes(source);
    const uint64_t train_bytes = bytes ? source_file_bytes(&s->spec.settings->data.train) : 0;
    if (!train_bytes) return 0;
    return (uint64_t)((double)dataset_expected_rows(s->train) * (double)bytes / (double)train_bytes);
}

/* Counts the queries with which the first retrieval task is evaluated on `data`. If that fails, it assumes one query
 * for each row. */
static void count_queries(const struct session *s, const struct dataset *data, struct scored_rows *out)
{
    const struct queries_spec spec = {.data = data,
                                      .task = s->spec.settings->n_ranking_tasks,
                                      .fit = s->fit,
                                      .catalogue = s->catalogue,
                                      .items = s->items,
                                      .histories = &s->histories,
                                      .user_side = s->tables->side[SIDE_USER],
                                      .n_parts = 1 + out->rows / MOST_QUERY_ROWS};
    struct queries q;
    out->queries = out->targets = out->rows;
    if (!data || !s->items) return;
    if (queries_open(&spec, &q, &(struct error){0}) == ST_OK) {
        out->queries = q.n * spec.n_parts;
        out->targets = q.n_rows * spec.n_parts;
    }
    queries_close(&q);
}

static uint64_t baseline_rows(const struct session *s)
{
    struct shown_rows shown;
    const bool has_items = shown_rows_open(s, &shown, &(struct error){0}) == ST_OK && shown.item.column;
    shown_rows_close(&shown);
    if (!has_items || dataset_rows(s->eval) > SHOWN_MOST_MEASURED) return 0;
    return dataset_rows(s->eval) + smaller(dataset_rows(s->train), SHOWN_MOST_EARLIER) +
           (s->valid ? smaller(dataset_rows(s->valid), SHOWN_MOST_EARLIER) : 0);
}

/* Returns how many more ids an evaluated row has than a training row, on average. Histories, for example, are longer
 * on later days. It samples rows from all over the data, and ignores read errors, which the evaluation will report. */
static uint64_t count_more_ids(const struct session *s, struct dataset *data)
{
    enum { PLACES = 16, ROWS = 64 };
    const uint64_t all = dataset_rows(data);
    double more = 0;
    size_t rows = 0;
    struct error ignored;
    for (uint64_t first = 0; first < all; first += larger(all / PLACES, ROWS)) {
        struct scan *scan;
        const struct batch *b;
        if (scan_open(data, s->fit, first, smaller(first + ROWS, all), ROWS, &scan, &ignored) != ST_OK) break;
        if (scan_next(scan, &b, &ignored) == ST_OK && b) {
            rows += b->n_rows;
            for (size_t i = 0; i < b->n_ids; i++)
                if (b->ids[i].off) more += (double)b->ids[i].n - (double)b->n_rows * fit_mean_per_row(s->fit, i);
        }
        scan_close(scan);
    }
    return rows && more > 0 ? (uint64_t)more / rows : 0;
}

/* Finds the largest evaluation, which decides the memory for scoring: it replaces *most with the counts of this data
 * source, if that has more rows. `data` is NULL if the source has not been opened, and its rows are then estimated. */
static void add_rows(const struct session *s, struct dataset *data, const struct source_cfg *source,
                     struct scored_rows *most)
{
    const uint64_t rows = data ? dataset_rows(data) : unread_rows(s, source);
    if (rows <= most->rows) return;
    *most = (struct scored_rows){.rows = rows};
    if (s->catalogue) count_queries(s, data, most);
    if (data && s->spec.settings->n_ranking_tasks) most->more_ids = count_more_ids(s, data);
    if (data && data == s->eval) most->baseline_rows = baseline_rows(s);
}

/* Whether the job will parse rows that this process has not put into the cache. */
static bool parses_later(const struct session *s)
{
    const struct settings *c = s->spec.settings;
    return c->follow.enabled || (c->data.valid.source.files.n && !s->valid) || (c->data.eval.files.n && !s->eval);
}

/* Measures the memory for parsing the raw files, by parsing them again. `mtps plan` may have found all rows in the
 * cache, but the real job may parse further rows, or read the side tables to publish or to test recommendations.
 * Counters are included only for a single-process job, because with several processes each needs less memory for
 * them. */
static void rehearse(struct memory_facts *f, const struct session *s)
{
    struct error why;
    const bool exports = s->spec.settings->follow.publish || (s->catalogue && s->eval);
    if (f->has_rehearsed || !(exports || parses_later(s))) return;
    f->has_rehearsed = true;
    if (rehearsal_run(s->train, parses_later(s) && !s->spec.net, &why) != ST_OK)
        log_line(LOG_WARN, "plan", "this estimate leaves out reading the files again: %s", why.text);
}

void memory_facts_add(struct memory_facts *f, const struct session *s)
{
    const struct data_cfg *data = &s->spec.settings->data;
    rehearse(f, s);
    f->preparing = memory_use_private_peak("", getpid());
    malloc_trim(0);
    f->kept = larger(f->kept, memory_use_private("", getpid()));
    f->threads = larger(f->threads, s->spec.threads ? s->spec.threads : allowed_cores());
    f->sides = raw_join_most_bytes();
    f->parquet = parquet_decoder_memory();
    f->has_mpi = s->spec.net != NULL;
    add_rows(s, s->valid, &data->valid.source, &f->valid);
    add_rows(s, s->eval, &data->eval, &f->test);
}
