#include "data/counters/finished/glance.h"

#include <math.h>
#include <stdlib.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "data/counters/arithmetic/rows.h"
#include "data/raw/raw.h"

struct glancing {
    struct data_cfg data; /* without counters, which the raw reader would compute */
    struct source_cfg source;
    struct raw_columns columns;
    struct glance_spec spec;
    size_t *which, n; /* one counter of each family */
    size_t
        n_all; /* with the counters whose outcomes are looked for, which follow those */
    struct counter_reader *reader;
    struct counter_reading *reading;
    struct bad_rows ignored;
    struct raw *raw;
    double times[GLANCE_HEAD_ROWS];
};

static void choose_counters(struct glancing *g, const struct data_cfg *data)
{
    for (size_t i = 0; i < data->n_counters; i++) {
        size_t k = 0;
        if (counter_is_untimed(&data->counters[i])) continue;
        while (k < g->n &&
               !counters_share_groups(&data->counters[g->which[k]], &data->counters[i]))
            k++;
        if (k == g->n) g->which[g->n++] = i;
    }
    g->n_all = g->n;
    for (size_t i = 0; g->spec.finds_outcomes && i < data->n_counters; i++)
        if (glance_bit(i) && !counter_is_untimed(&data->counters[i]))
            g->which[g->n_all++] = i;
}

static enum status open_rows(struct glancing *g, const struct data_cfg *data,
                             struct error *err)
{
    const struct text no_columns = {0};
    size_t n_columns;
    g->which = mem_array(2 * data->n_counters + 1, sizeof *g->which);
    if (!g->which) return mem_error(err, "counters", data->n_counters);
    choose_counters(g, data);
    TRY(raw_columns_read(data, &g->source, &g->columns, err));
    const struct counter_reader_spec spec = {.data = data,
                                             .which = g->which,
                                             .n = g->n_all,
                                             .known = &g->columns,
                                             .events_optional = true,
                                             .fingerprinted = &no_columns};
    TRY(counter_reader_create(&spec, &g->reader, err));
    TRY(counter_reading_create(g->reader, &g->reading, err));
    const char *const *names = counter_reader_columns(g->reader, &n_columns);
    return raw_open(&g->data, &g->source, names, NULL, n_columns, &g->ignored, &g->raw,
                    err);
}

static void find_outcomes(struct glancing *g, uint32_t *found)
{
    for (size_t i = g->n; i < g->n_all; i++) {
        struct counter_row row;
        struct error ignored;
        if (*found & glance_bit(g->which[i])) continue;
        if (counter_read_query(g->reading, i, &row, &ignored) == ST_OK && row.key &&
            counter_read_event(g->reading, i, &row, &ignored) == ST_OK &&
            !row.lacks_outcome)
            *found |= glance_bit(g->which[i]);
    }
}

static void add_row(struct glancing *g, struct glance *out)
{
    uint64_t hash = out->heads[out->n_head];
    double time = NAN;
    for (size_t i = 0; i < g->n; i++) {
        struct counter_row row;
        struct error ignored;
        if (counter_read_query(g->reading, i, &row, &ignored) != ST_OK || !row.key)
            continue;
        time = fmin(time, row.event.time);
        hash = hash_bytes(&row.event.time, sizeof row.event.time, hash);
        hash = hash_bytes(row.parts,
                          g->data.counters[g->which[i]].of.n * sizeof *row.parts, hash);
    }
    if (isnan(time)) return;
    out->rows.n++;
    out->rows.n_earlier += time < g->spec.from;
    out->rows.n_later += time >= g->spec.until;
    out->rows.first = fmin(out->rows.first, time);
    out->rows.last = fmax(out->rows.last, time);
    find_outcomes(g, &out->rows.outcomes);
    if (out->n_head == GLANCE_HEAD_ROWS) return;
    g->times[out->n_head++] = time;
    out->heads[out->n_head] = hash;
}

static int compare_times(const void *a, const void *b)
{
    const double *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}

static enum status read_rows(struct glancing *g, struct glance *out, struct error *err)
{
    while (g->spec.reads_all || out->n_head < GLANCE_HEAD_ROWS) {
        const struct raw_row *row;
        TRY(raw_next(g->raw, &row, err));
        if (!row) break;
        counter_reading_begin(g->reading, row->fields, NULL);
        add_row(g, out);
    }
    if (!out->n_head) return ST_OK;
    qsort(g->times, out->n_head, sizeof *g->times, compare_times);
    out->rows.head_middle = g->times[out->n_head / 2];
    out->head_last = g->times[out->n_head - 1];
    return ST_OK;
}

enum status glance_at(const struct data_cfg *data, struct glance_spec spec,
                      struct glance *out, struct error *err)
{
    struct glancing g = {
        .data = *data, .source = data->train, .spec = spec, .ignored.max = INFINITY};
    *out = (struct glance){.head_last = NAN,
                           .rows = {.head_middle = NAN, .first = NAN, .last = NAN}};
    g.data.n_counters = 0;
    g.source.files = (struct list_cfg){&spec.path, 1, data->train.files.at};
    enum status st = open_rows(&g, data, err);
    if (st == ST_OK) st = read_rows(&g, out, err);
    raw_close(g.raw);
    counter_reading_destroy(g.reading);
    counter_reader_destroy(g.reader);
    raw_columns_close(&g.columns);
    mem_free(g.which);
    return st;
}
