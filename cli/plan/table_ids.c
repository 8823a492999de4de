#include "cli/plan/table_ids.h"

#include <math.h>

#include "common/base/containers/array.h"
#include "common/base/phase.h"
#include "common/base/smaller.h"
#include "data/prepared/items/item_rows.h"
#include "data/prepared/read/store.h"
#include "data/raw/vectors/vector_reader.h"

enum { SCAN_ROWS = 4096 };

static enum status add_key(struct table_ids *ids, uint64_t key, size_t times, struct error *err)
{
    const size_t before = ids->keys.n;
    const uint32_t i = key_set_add(&ids->keys, key);
    if (i == SET_NONE || !ARRAY_RESERVE(ids->times, ids->max_times, ids->keys.n))
        return mem_error(err, "ids", before * sizeof key);
    ids->times[i] = (uint32_t)smaller(times + (i < before ? ids->times[i] : 0), UINT32_MAX);
    ids->occurrences += times;
    return ST_OK;
}

static enum status add_keys(const struct batch *b, struct table_ids *ids, struct error *err)
{
    for (size_t t = 0; t < b->n_tables; t++)
        for (size_t i = 0; i < b->tables[t].n; i++)
            TRY(add_key(&ids[t], b->tables[t].keys[i], b->tables[t].count[i], err));
    return ST_OK;
}

/* Counts the ids in the rows of a scan, and closes it. */
static enum status count_scan(struct scan *scan, uint64_t n_rows, struct table_ids *ids, struct error *err)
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

size_t table_ids_negatives(const struct session *s)
{
    return s->items ? item_rows_pool_size(s->items) : 0;
}

/* Counts the ids in the item features of `b`, a batch of catalogue items whose row i is item first + i. Items that
 * training cannot sample as negatives are skipped. */
static enum status add_drawable(const struct session *s, const struct batch *b, size_t first, struct table_ids *ids,
                                struct error *err)
{
    const bool takes_all = s->items->n_drawable == s->items->store->n;
    for (size_t i = 0; i < b->n_ids; i++) {
        const struct batch_id *id = &b->ids[i];
        const size_t feature = s->schema->plan->ids[i], t = s->schema->features[feature].table;
        if (!s->tables->side[SIDE_ITEM][feature]) continue;
        for (size_t key = 0; key < id->n_distinct; key++) {
            size_t n = 0;
            for (size_t k = id->t_off[key]; k < id->t_off[key + 1]; k++)
                n += takes_all || catalogue_has_rows(s->catalogue, first + id->t_row[k]);
            if (n) TRY(add_key(&ids[t], b->tables[t].keys[id->row[key]], n, err));
        }
    }
    return ST_OK;
}

/* Counts the ids of the catalogue. An item that is drawn as a negative gets embedding rows, even if no example has
 * it. */
static enum status count_catalogue(const struct session *s, struct table_ids *ids, struct error *err)
{
    const struct store *items = s->items->store;
    struct scan *scan;
    TRY(scan_open_stored(items, s->tables->side[SIDE_ITEM], 0, items->n, SCAN_ROWS, &scan, err));
    const struct batch *b;
    enum status st = scan_next(scan, &b, err);
    for (size_t first = 0; st == ST_OK && b; first += SCAN_ROWS) {
        st = add_drawable(s, b, first, ids, err);
        if (st == ST_OK) st = scan_next(scan, &b, err);
    }
    scan_close(scan);
    TRY(st);
    for (struct table_ids *t = ids; t < ids + s->schema->n_tables; t++) {
        t->pool_occurrences = t->occurrences * table_ids_negatives(s) / s->items->n_drawable;
        t->pool_keys = smaller(t->pool_occurrences, t->keys.n);
    }
    return ST_OK;
}

static enum status count_batch(void *n, const struct vector_batch *b, UNUSED struct error *err)
{
    *(uint64_t *)n += b->n;
    return ST_OK;
}

static enum status count_vectors(const struct schema *schema, struct table_ids *ids, struct error *err)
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

static void fill_bins(struct table_ids *ids)
{
    ids->distinct = ids->keys.n;
    for (size_t i = 0; i < ids->keys.n; i++) {
        const int bin = TABLE_IDS_BINS - 1 - __builtin_clz(ids->times[i] | 1);
        ids->bins[bin].ids++;
        ids->bins[bin].occurrences += ids->times[i];
    }
}

enum status table_ids_count(const struct session *s, struct table_ids *ids, struct error *err)
{
    struct scan *scan;
    TRY(count_vectors(s->schema, ids, err));
    if (table_ids_negatives(s) > 0) TRY(count_catalogue(s, ids, err));
    TRY(scan_open(s->train, s->fit, 0, dataset_rows(s->train), SCAN_ROWS, &scan, err));
    TRY(count_scan(scan, dataset_rows(s->train), ids, err));
    for (size_t t = 0; t < s->schema->n_tables; t++) fill_bins(&ids[t]);
    return ST_OK;
}

void table_ids_drop_keys(struct table_ids *ids)
{
    key_set_close(&ids->keys);
    mem_free(ids->times);
    ids->times = NULL;
    ids->max_times = 0;
}

struct key_counts table_ids_most(const struct session *s, const struct table_ids *ids, size_t lanes)
{
    const double examples = (double)(lanes * session_lane_rows(s->spec.settings));
    struct key_counts rows = {0};
    for (size_t t = 0; t < s->tables->n; t++) {
        const size_t source = s->tables->source[t];
        double share = 0;
        for (size_t i = 0; i < s->schema->n_ids; i++)
            if (s->schema->features[s->schema->plan->ids[i]].table == source) share += fit_distinct_share(s->fit, i);
        uint64_t n = smaller((size_t)(share * examples) + ids[source].pool_keys, ids[source].distinct);
        rows.keys += n;
        rows.floats += n * s->tables->dim[t];
    }
    return rows;
}

/* Returns the expected number of distinct ids in a random fraction `share` of the examples. An id with n occurrences
 * in the whole data is absent from that sample with probability (1 - share)^n. */
static uint64_t expected_ids(const struct table_ids *ids, double share)
{
    double sum = 0;
    for (size_t i = 0; i < TABLE_IDS_BINS; i++) {
        const double n = (double)ids->bins[i].ids;
        if (n > 0) sum += n * (1 - pow(1 - share, (double)ids->bins[i].occurrences / n));
    }
    return (uint64_t)sum;
}

struct key_counts table_ids_expected(const struct session *s, const struct table_ids *ids, uint64_t examples)
{
    const double share = fmin((double)examples / (double)dataset_rows(s->train), 1);
    struct key_counts sum = {0};
    for (size_t t = 0; t < s->tables->n; t++) {
        const struct table_ids *own = &ids[s->tables->source[t]];
        const uint64_t n = smaller(expected_ids(own, share) + own->pool_keys, own->distinct);
        sum.keys += n;
        sum.floats += n * s->tables->dim[t];
    }
    return sum;
}
