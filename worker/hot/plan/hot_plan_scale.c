/* Brings imported vectors to the size at which a table learns well. The optimiser's first step would overwrite
 * small ones, and could not move large ones. The network is fresh, so nothing depends on their unit. */
#include <math.h>
#include <string.h>

#include "common/base/smaller.h"
#include "common/store/ckpt/ckpt_imported.h"
#include "worker/ckpt/data_keys.h"
#include "worker/hot/plan/hot_plan_impl.h"
#include "worker/hot/plan/rates.h"

static const double WANTED_SIZE = 0.3; /* three times the default rate of a table */
enum {
    SAMPLE_ROWS =
        1 << 16,     /* of a table, whose rows are in the order of their hashes, so the first ones are a fair sample */
    DATA_PARTS = 16, /* evenly spread stretches of the training data, with so many examples each: */
    PART_ROWS = 1 << 12
};

/* The root mean square of the walk's weights, or 0 without any. It closes the walk. */
static enum status measure_walk(struct ckpt_walk *walk, size_t dim, double *out, struct error *err)
{
    struct ckpt_rows rows;
    double squares = 0;
    size_t n = 0;
    enum status st = ST_OK;
    while (n < SAMPLE_ROWS * dim && (st = ckpt_walk_next(walk, &rows, err)) == ST_OK && rows.n)
        for (size_t i = 0; i < rows.n * dim && n < SAMPLE_ROWS * dim; i++, n++)
            squares += (double)rows.weights[i] * (double)rows.weights[i];
    ckpt_walk_close(walk);
    *out = n ? sqrt(squares / (double)n) : 0;
    return st;
}

/* Only the rows that the training looks up count, if there are any. Most rows of a large vocabulary may still have their
 * initial values, which say nothing of the learnt ones. */
static enum status measure(struct ckpt *c, size_t table, const struct table_keys *used, double *out, struct error *err)
{
    const size_t dim = ckpt_table(c, table)->dim;
    struct ckpt_walk *walk = NULL;
    TRY(ckpt_walk_keys(c, table, used->keys, used->n_keys, CKPT_WEIGHTS, &walk, err));
    TRY(measure_walk(walk, dim, out, err));
    if (*out > 0) return ST_OK;
    TRY(ckpt_walk_open(c, table, (struct range){0, N_BUCKETS}, false, &walk, err));
    return measure_walk(walk, dim, out, err);
}

static enum status sample_keys(const struct session *s, struct data_keys *keys, struct error *err)
{
    const uint64_t n_rows = s->train ? dataset_rows(s->train) : 0;
    for (size_t i = 0; i < DATA_PARTS; i++) {
        struct range part = partition_part(n_rows, i, DATA_PARTS);
        part.end = smaller(part.end, part.first + PART_ROWS);
        if (part.first < part.end) TRY(data_keys_add(keys, s->train, part, err));
    }
    return ST_OK;
}

/* The weights of a linear block are logits, which do have a unit. */
static bool is_scaled(const struct planning *pl, const struct hot_target *t)
{
    return t->action == HOT_LOADED && !t->holds_vectors && t->optimizer.lr > 0 && !rates_keep_rows(pl->p, t) &&
           !hot_is_by_task(&pl->now, t->name);
}

static enum status scale(struct planning *pl, const struct table_keys *used, struct hot_target *t)
{
    double size = 0;
    TRY(measure(pl->ckpt, t->place, used, &size, pl->err));
    if (size == 0) return ST_OK;
    t->shrink *= WANTED_SIZE / size;
    t->reason =
        hot_text(pl, "%s%simported vectors are scaled by %.4g", t->reason, *t->reason ? "; " : "", WANTED_SIZE / size);
    return ST_OK;
}

enum status hot_scale_imported(struct planning *pl, const struct session *s)
{
    struct data_keys *keys = NULL;
    if (pl->is_trial || strcmp(ckpt_meta(pl->ckpt)->run_uuid, CKPT_IMPORT_UUID) != 0) return ST_OK;
    if (pl->p->settings->train.has_max_steps && !pl->p->settings->train.max_steps) return ST_OK;
    TRY(data_keys_create(s, &keys, pl->err));
    enum status st = sample_keys(s, keys, pl->err);
    for (size_t i = 0; st == ST_OK && i < pl->p->n_tables; i++) {
        struct table_keys used;
        if (!is_scaled(pl, &pl->p->targets[i])) continue;
        st = data_keys_of_table(keys, s->tables->source[i], &used, pl->err);
        if (st == ST_OK) st = scale(pl, &used, &pl->p->targets[i]);
        table_keys_close(&used);
    }
    data_keys_destroy(keys);
    return st;
}
