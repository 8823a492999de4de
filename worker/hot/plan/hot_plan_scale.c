/* Rescales the pretrained embeddings that a hot start imports, to a magnitude that suits the table's learning rate.
 * The optimiser's first step would overwrite much smaller values, and training could hardly move much larger ones.
 * The dense layers are new, so no weight depends on the original scale. */
#include <math.h>
#include <string.h>

#include "common/store/ckpt/ckpt_imported.h"
#include "worker/hot/plan/hot_plan_impl.h"
#include "worker/hot/plan/rates.h"

static const double WANTED_SIZE = 0.3; /* RMS for imported vectors: 3 times a table's default learning rate */
enum { SAMPLE_ROWS = 1 << 16 };        /* rows are in the order of their hashes, so the first ones are a fair sample */

/* The root mean square of the weights of these keys, or of the whole table if `used` is NULL. */
static enum status measure(struct ckpt *c, size_t table, const struct hot_keys *used, double *out, struct error *err)
{
    const size_t dim = ckpt_table(c, table)->dim;
    struct ckpt_walk *walk = NULL;
    struct ckpt_rows rows;
    double squares = 0;
    size_t n = 0;
    if (used)
        TRY(ckpt_walk_keys(c, table, used->v, used->n, CKPT_WEIGHTS, &walk, err));
    else
        TRY(ckpt_walk_open(c, table, (struct range){0, N_BUCKETS}, false, &walk, err));
    enum status st = ST_OK;
    while (n < SAMPLE_ROWS * dim && (st = ckpt_walk_next(walk, &rows, err)) == ST_OK && rows.n)
        for (size_t i = 0; i < rows.n * dim && n < SAMPLE_ROWS * dim; i++, n++)
            squares += (double)rows.weights[i] * (double)rows.weights[i];
    ckpt_walk_close(walk);
    *out = n ? sqrt(squares / (double)n) : 0;
    return st;
}

/* Whether `t` is an imported table to be rescaled. The weights of a linear block are not: they are logits, which do
 * have a unit. */
static bool is_scaled(const struct planning *pl, const struct hot_target *t)
{
    return t->action == HOT_LOADED && !t->holds_vectors && !hot_is_by_task(&pl->now, t->name);
}

enum status hot_scale_imported(struct planning *pl, const struct hot_keys *used)
{
    if (pl->is_trial || strcmp(ckpt_meta(pl->ckpt)->run_uuid, CKPT_IMPORT_UUID) != 0) return ST_OK;
    if (pl->p->settings->train.has_max_steps && !pl->p->settings->train.max_steps) return ST_OK;
    for (size_t i = 0; i < pl->p->n_tables; i++) {
        struct hot_target *t = &pl->p->targets[i];
        double size = 0;
        if (!is_scaled(pl, t)) continue;
        /* Most rows of a large vocabulary may still have their initial values, which say nothing of the learnt ones. */
        if (used) TRY(measure(pl->ckpt, t->place, &used[i], &size, pl->err));
        if (size == 0) TRY(measure(pl->ckpt, t->place, NULL, &size, pl->err));
        if (size == 0) continue;
        /* A frozen table's vectors feed the same new layers. A power of two gives them back bit for bit in a dump. */
        const bool is_frozen = t->optimizer.lr == 0 || rates_keep_rows(pl->p, t);
        t->scale = is_frozen ? exp2(round(log2(WANTED_SIZE / size))) : WANTED_SIZE / size;
        t->shrink *= t->scale;
        t->reason =
            hot_text(pl, "%s%simported vectors are scaled by %.4g", t->reason, *t->reason ? "; " : "", t->scale);
    }
    return ST_OK;
}
