/* A chunk from prepared keys: feature by feature, because a caller's columns are. */
#include <math.h>
#include <string.h>

#include "common/kinds/loss.h"
#include "data/feature/item_weights.h"
#include "serve/infer/chunk.h"
#include "serve/infer/sent_vectors.h"

/* Rows [first, first + n) of the caller's batch, which become those of the empty chunk. A
 * fault cuts n to the rows before it; what is kept is the first row's that has one. */
struct rows_of_keys {
    size_t first, n;
    struct error *err;
    enum status st;
};

static void fault(struct rows_of_keys *k, size_t row, enum status st)
{
    k->n = row;
    k->st = st;
}

static bool has_room(struct chunk_ids *ids, size_t n, struct rows_of_keys *k)
{
    if (chunk_ids_room(ids, n)) return true;
    fault(k, 0, mem_error(k->err, "keys", n * sizeof(uint64_t)));
    return false;
}

/* Keys [begin, end) of the batch are those of a chunk's row. */
struct key_range {
    size_t begin, end;
};

static struct key_range keys_of(const struct mtps_column *c, const struct rows_of_keys *k, size_t row)
{
    size_t at = k->first + row;
    return c->offsets ? (struct key_range){c->offsets[at], c->offsets[at + 1]} : (struct key_range){at, at + 1};
}

/* Every row has as many keys as the feature takes, and they are there. */
static void check_keys(const struct schema_feature *f, const struct mtps_column *c, struct rows_of_keys *k)
{
    bool many = f->kind == FEATURE_ID && f->multi;
    for (size_t r = 0; c->offsets && r < k->n; r++) {
        struct key_range at = keys_of(c, k, r);
        if (at.end < at.begin) {
            fault(k, r, error_set(k->err, ST_DATA, "%s: offsets must not decrease", f->name));
        } else if (at.end - at.begin > 1 && !many) {
            fault(k, r, error_set(k->err, ST_DATA, "%s: got %zu keys, but this feature takes a single key",
                                                   f->name, at.end - at.begin));
        } else if (at.end > at.begin && !c->keys) {
            fault(k, r, error_set(k->err, ST_USAGE, "%s: the column's keys are NULL", f->name));
        }
    }
    if (!c->offsets && !c->keys && k->n) fault(k, 0, error_set(k->err, ST_USAGE,
            "%s: the column's keys are NULL", f->name));
}

static void check_weights(const struct schema_feature *f, const struct mtps_column *c, struct rows_of_keys *k)
{
    for (size_t r = 0; c->numbers && r < k->n; r++) {
        struct key_range at = keys_of(c, k, r);
        for (size_t i = at.begin; i < at.end; i++)
            if (!isfinite(c->numbers[i])) {
                fault(k, r, error_set(k->err, ST_DATA, "%s: a weight is NaN or infinite", f->name));
                break;
            }
    }
}

static void copy_levels(struct chunk *to, size_t one_hot, const struct mtps_column *c, const struct rows_of_keys *k)
{
    for (size_t r = 0; r < k->n; r++) {
        struct key_range at = keys_of(c, k, r);
        to->one_hot[one_hot][r] = at.end > at.begin ? chunk_level(to->model, one_hot, c->keys[at.begin]) : ONE_HOT_NONE;
    }
}

/* The factors of the keys that copy_ids() has put there. */
static void copy_weights(struct chunk_ids *ids, enum pool pool, const struct mtps_column *c, const struct rows_of_keys *k)
{
    for (size_t r = 0; r < k->n; r++) {
        struct key_range at = keys_of(c, k, r);
        float *factor = ids->factor + ids->off[r];
        for (size_t i = at.begin; i < at.end; i++) factor[i - at.begin] = c->numbers ? c->numbers[i] : 1;
        item_weights_pool(pool, at.end - at.begin, factor);
    }
}

/* Without offsets each row has one key. A row without a key gets that of a missing id, unless the
 * feature is a list. */
static void copy_ids(struct chunk_ids *ids, bool many, const struct mtps_column *c, struct rows_of_keys *k)
{
    if (!c->offsets) {
        if (!has_room(ids, k->n, k)) return;
        memcpy(ids->keys, c->keys + k->first, k->n * sizeof *ids->keys);
        for (size_t r = 0; r < k->n; r++) ids->off[r] = (uint32_t)r;
        ids->n = k->n;
        return;
    }
    for (size_t r = 0; r < k->n; r++) {
        struct key_range at = keys_of(c, k, r);
        size_t n = at.end - at.begin;
        if (!has_room(ids, n + 1, k)) return;
        ids->off[r] = (uint32_t)ids->n;
        for (size_t i = at.begin; i < at.end; i++) ids->keys[ids->n++] = c->keys[i];
        if (!n && !many) ids->keys[ids->n++] = feature_missing_key();
    }
}

/* The rows have their keys already, unless no other feature has these. */
static void copy_vectors(struct chunk *to, size_t feature, const struct mtps_column *c, struct rows_of_keys *k)
{
    const struct schema_feature *f = &to->model->schema->features[feature];
    struct chunk_ids *ids = &to->ids[f->place];
    for (; ids->n < k->n; ids->n++) {
        ids->off[ids->n] = (uint32_t)ids->n;
        ids->keys[ids->n] = feature_missing_key();
    }
    for (size_t r = 0; r < k->n; r++) {
        enum status st = sent_vectors_take_numbers(to, feature, r, c->numbers + (k->first + r) * f->width, k->err);
        if (st != ST_OK) fault(k, r, st);
    }
}

/* NaN is a missing value, so only infinity is refused. An id feature that takes numbers is
 * bucketized or a vector feature, and gets one key for each row. */
static void copy_numbers(struct chunk *to, size_t feature, const struct mtps_column *c, struct rows_of_keys *k)
{
    const struct schema_feature *f = &to->model->schema->features[feature];
    size_t width = to->model->features[feature].width;
    if (!c->numbers) {
        if (k->n) fault(k, 0, error_set(k->err, ST_USAGE, "%s: the column's numbers are NULL", f->name));
        return;
    }
    for (size_t r = 0; r < k->n; r++)
        for (size_t j = 0; j < width; j++)
            if (isinf(c->numbers[(k->first + r) * width + j]))
                fault(k, r, error_set(k->err, ST_DATA, "%s: a number is not finite", f->name));
    if (f->kind == FEATURE_ID && !has_room(&to->ids[f->place], k->n, k)) return;
    if (f->kind == FEATURE_ID && !f->cfg->bucketize) {
        copy_vectors(to, feature, c, k);
        return;
    }
    for (size_t r = 0; r < k->n; r++) {
        if (f->kind == FEATURE_ID) to->ids[f->place].off[r] = (uint32_t)r;
        chunk_put_numbers(to, feature, r, c->numbers + (k->first + r) * width);
    }
}

static void copy_keys(struct chunk *to, size_t i, const struct mtps_column *c, struct rows_of_keys *k)
{
    const struct schema_feature *f = &to->model->schema->features[i];
    check_keys(f, c, k);
    if (f->weighted) check_weights(f, c, k);
    if (!k->n) return;
    if (f->kind == FEATURE_ONE_HOT)
        copy_levels(to, f->place, c, k);
    else
        copy_ids(&to->ids[f->place], f->multi, c, k);
    if (f->weighted && k->n) copy_weights(&to->ids[f->place], f->pool, c, k);
}

static void copy_feature(struct chunk *to, size_t i, const struct mtps_column *columns, struct rows_of_keys *k)
{
    const size_t with_keys = sent_vectors_key_feature(to->model, i);
    const bool takes_numbers = to->model->features[i].kind == MTPS_FEATURE_NUMBERS;
    if (!takes_numbers || with_keys != i) copy_keys(to, i, &columns[with_keys], k);
    if (takes_numbers) copy_numbers(to, i, &columns[i], k);
}

/* As of raw values: one that is missing, or not above 0, is 0. */
static void copy_durations(struct chunk *to, const float *durations, struct rows_of_keys *k)
{
    const struct settings *settings = to->model->settings;
    size_t tasks = settings->n_tasks;
    memset(to->durations, 0, k->n * tasks * sizeof *to->durations);
    for (size_t r = 0; durations && r < k->n; r++)
        for (size_t i = 0; i < to->model->outputs.n; i++) {
            size_t t = to->model->outputs.index[i];
            float d = durations[(k->first + r) * to->model->outputs.n + i];
            if (!loss_has_duration(settings->tasks[t].loss)) continue;
            if (isinf(d)) fault(k, r, error_set(k->err, ST_DATA, "%s: a duration is not finite", settings->tasks[t].name));
            to->durations[r * tasks + t] = d > 0 ? d : 0;
        }
}

enum status chunk_fill_keys(struct chunk *to, const struct mtps_column *columns, const float *durations,
                            size_t first, size_t n, struct error *err)
{
    struct rows_of_keys k = {first, n, err, ST_OK};
    copy_durations(to, durations, &k);
    for (size_t i = 0; i < to->model->schema->n_features; i++) copy_feature(to, i, columns, &k);
    to->n_rows = k.n;
    return k.st;
}
