/* Judges the losses of a model, and looks for the cause of a poor one in a sample of the
 * rows. Nothing here fails a run: if the sample cannot be read, no feature is blamed. */
#include "worker/loss_warning.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>

#include "common/base/log.h"
#include "common/base/log_cause.h"
#include "common/base/mem.h"
#include "common/kinds/loss.h"
#include "common/math/target.h"

enum {
    MIN_ROWS = 200, /* fewer rows say little about a loss */
    MIN_STEPS = 20, /* a shorter training is not expected to beat a constant */
    SAMPLE_PARTS = 4,
    PART_ROWS = 2048,
    LARGE_INPUT = 100, /* a larger numeric input is suspect; standardized ones stay well below it */
    FAR_OUTSIDE = 10   /* an input over so many times the largest in training is suspect */
};

/* ---- the likely cause ---- */

struct extent {
    double low, high;
};

struct sample {
    struct extent *inputs;   /* [n_dense] each numeric input's lowest and highest value in the sample */
    double *distinct, *uses; /* [n_ids] each id feature's distinct ids and occurrences, summed over the sample */
    struct arena arena;
};

static void add_batch(struct sample *sample, const struct batch *b)
{
    for (size_t i = 0; i < b->n_rows * b->n_dense; i++) {
        struct extent *e = &sample->inputs[i % b->n_dense];
        e->low = fmin(e->low, b->dense[i]);
        e->high = fmax(e->high, b->dense[i]);
    }
    for (size_t i = 0; i < b->n_ids; i++) {
        sample->distinct[i] += (double)b->ids[i].n_distinct;
        sample->uses[i] += (double)b->ids[i].n;
    }
}

static bool add_part(struct sample *sample, const struct session *s, struct dataset *data, struct range rows)
{
    struct scan *scan;
    struct error err;
    const struct batch *b;
    if (scan_open(data, s->fit, rows.first, rows.end, PART_ROWS, &scan, &err) != ST_OK) return false;
    bool read = scan_next(scan, &b, &err) == ST_OK && b;
    if (read) add_batch(sample, b);
    scan_close(scan);
    return read;
}

/* Samples the inputs from several parts of the data, or from its beginning if it is small. False
 * if that fails. */
static bool take_sample(struct sample *sample, const struct session *s, struct dataset *data)
{
    ARENA_ARRAY(&sample->arena, sample->inputs, s->schema->n_dense);
    ARENA_ARRAY(&sample->arena, sample->distinct, s->schema->n_ids);
    ARENA_ARRAY(&sample->arena, sample->uses, s->schema->n_ids);
    if (sample->arena.failed_bytes) return false;
    for (size_t k = 0; k < s->schema->n_dense; k++) sample->inputs[k] = (struct extent){INFINITY, -INFINITY};
    uint64_t rows = dataset_rows(data);
    size_t parts = rows > SAMPLE_PARTS * PART_ROWS ? SAMPLE_PARTS : 1;
    for (size_t i = 0; i < parts; i++)
        if (!add_part(sample, s, data, partition_part(rows, i, parts))) return false;
    return true;
}

/* The causes of a poor loss, from the least likely to the most likely. */
enum cause { NO_CAUSE, SORTED, RARE_IDS, WAS_CONSTANT, IS_CONSTANT, LARGE, OUTSIDE };

struct suspect {
    enum cause cause;
    const char *feature;
    double size, trained_size; /* largest input in the sample, and in training. RARE_IDS: size = distinct ids / uses */
};

static double size_of(struct extent e)
{
    return fmax(fabs(e.low), fabs(e.high));
}

static struct suspect judge_column(const struct session *s, struct extent seen, size_t k)
{
    struct extent trained;
    bool known = fit_input_range(s->fit, k, &trained.low, &trained.high);
    struct suspect c = {.size = size_of(seen), .trained_size = size_of(trained)};
    bool varies = seen.low < seen.high, varied = trained.low < trained.high;
    if (known && c.trained_size == 0) /* the input was always 0 in training, so its weights have learnt nothing */
        c.cause = varies ? WAS_CONSTANT : NO_CAUSE;
    else if (known && (c.size > FAR_OUTSIDE * c.trained_size || fit_reaches_limit(s->fit, k, seen.low, seen.high)))
        c.cause = OUTSIDE;
    else if (c.size > LARGE_INPUT)
        c.cause = LARGE;
    else if (known && varies != varied)
        c.cause = varies ? WAS_CONSTANT : IS_CONSTANT;
    return c;
}

/* Judges whether an id feature causes the poor loss by overfitting. If its ids hardly ever repeat, a second epoch
 * memorises each row's label in its embedding, unless the table is emptied after each epoch. */
static struct suspect judge_ids(const struct session *s, const struct sample *sample, const struct schema_feature *f)
{
    const size_t id = f->place;
    double share = sample->uses[id] > 0 ? sample->distinct[id] / sample->uses[id] : 0;
    bool repeated = s->spec.settings->train.epochs > 1 && !s->schema->tables[f->table]->evict.each_epoch;
    return (struct suspect){.cause = repeated && share > 0.5 ? RARE_IDS : NO_CAUSE, .size = share};
}

/* Finds the feature to blame: the likeliest cause wins, and among equal causes the largest input. */
static struct suspect find_suspect(const struct session *s, const struct sample *sample)
{
    struct suspect worst = {.cause = s->spec.settings->data.one_pass ? SORTED : NO_CAUSE};
    for (size_t i = 0; i < s->schema->n_features; i++) {
        const struct schema_feature *f = &s->schema->features[i];
        size_t n = f->kind == FEATURE_DENSE ? f->width : f->kind == FEATURE_ID;
        for (size_t k = f->place; k < f->place + n; k++) {
            struct suspect c = f->kind == FEATURE_ID ? judge_ids(s, sample, f) : judge_column(s, sample->inputs[k], k);
            c.feature = f->name;
            if (c.cause > worst.cause || (c.cause == worst.cause && c.size > worst.size)) worst = c;
        }
    }
    return worst;
}

static const char *remedy_for_rare_ids(const struct settings *s)
{
    if (!s->train.early_stop) return "train for one epoch, or use train.early_stop";
    if (!s->hot_start.from) return "train for one epoch";
    return log_remedy("ONE_EPOCH", "train for one epoch on new rows, or without the hot start");
}

static void describe(const struct suspect *c, const struct settings *s, char *out, size_t size)
{
    switch (c->cause) {
    case OUTSIDE:
        snprintf(out, size,
                 "feature %s gives inputs up to %.3g, but only up to %.3g in training; "
                 "check its unit, or add a `clip` transform",
                 c->feature, c->size, c->trained_size);
        break;
    case LARGE:
        snprintf(out, size,
                 "feature %s gives inputs up to %.3g; scale it, for example with "
                 "transform: [log1p, standardize]",
                 c->feature, c->size);
        break;
    case IS_CONSTANT:
        snprintf(out, size, "feature %s is constant in these rows, but not in training", c->feature);
        break;
    case WAS_CONSTANT:
        snprintf(out, size, "feature %s varies in these rows, but is constant in training", c->feature);
        break;
    case RARE_IDS:
        snprintf(out, size, "the model may have memorized the rare ids of feature %s; %s", c->feature,
                 remedy_for_rare_ids(s));
        break;
    case SORTED:
        snprintf(out, size,
                 "data.one_pass hardly shuffles sorted files, so try without it; also "
                 "check the label and the learning rates");
        break;
    case NO_CAUSE:
        snprintf(out, size,
                 "no feature seems to be the cause; check the label, the learning rates and the "
                 "number of steps, or train on more rows");
    }
}

/* ---- the verdict ---- */

/* The state of the warnings about one model. The cause is looked for once, when the first task needs it, and is told
 * once. */
struct warning {
    const struct settings *settings;
    const struct session *session; /* for sampling rows to find the cause; NULL if the cause is known already */
    struct dataset *data;
    const char *what;
    char cause[512];
};

static void warn(struct warning *w, size_t task, const char *metric, double loss, double constant)
{
    if (!*w->cause) {
        assert(w->session); /* finding the cause needs a session to sample rows */
        struct sample sample = {0};
        struct suspect suspect = {0};
        if (take_sample(&sample, w->session, w->data)) suspect = find_suspect(w->session, &sample);
        arena_close(&sample.arena);
        describe(&suspect, w->settings, w->cause, sizeof w->cause);
    }
    log_line(LOG_WARN, "train", "%s: task %s: %s %.4g is no better than that of a constant prediction (%.4g): %s",
             w->what, w->settings->tasks[task].name, metric, loss, constant, w->cause);
    snprintf(w->cause, sizeof w->cause, "see above");
}

/* Whether a log loss is far above the constant's, or is NaN. */
static bool is_absurd_logloss(double loss, double constant)
{
    return !(loss < 2 * constant + 0.1);
}

/* Returns by how much the log loss per row of a constant prediction is lower if the constant is these rows' mean
 * label, and not the model's mean prediction. It is the advantage that the constant baseline has from knowing the
 * labels in hindsight. */
static double gain_of_hindsight(const struct metric_result *r)
{
    const double p = r->label_mean, predicted = r->pcoc * p;
    return -p * log(predicted) - (1 - p) * log1p(-predicted) - metric_constant_logloss(p);
}

/* Whether the rows prove that the model is not useful, where useful means a loss 2 % below that of a constant
 * prediction. Let G be the gain in log-likelihood over the constant that a useful model would have, summed over all
 * rows. Its observed gain would have a variance of about 2 G. So an observed gain below G - Z sqrt(2 G), which is Z
 * standard errors less, rules out such a model. For G below Z^2 / 2 that bound would rise again, so G is taken as at
 * least that. */
static bool rules_out_gain(enum loss_kind kind, const struct metric_result *r, double constant)
{
    static const double USEFUL = 0.02, Z = 3;
    const bool binary = loss_is_binary(kind);
    if ((binary ? r->auc : r->xauc) == 0.5) return true; /* the scores are all equal */
    const double n = (double)r->rows;
    const double seen = n * (binary ? constant - r->logloss : log(constant / r->rmse));
    const double gain = fmax(n * USEFUL * (binary ? constant : 1), Z * Z / 2);
    const double luck = binary ? fmin(n * gain_of_hindsight(r), Z * Z / 2) : 0;
    return seen + luck < gain - Z * sqrt(2 * gain);
}

/* Whether a loss is absurd, or no better than the constant's. Of the losses for numbers only mse aims at the mean,
 * so a good model with another loss can have a higher RMSE than the mean has. */
static bool is_poor(enum loss_kind kind, const struct metric_result *r, double constant, bool trained)
{
    const bool can_tell = trained && rules_out_gain(kind, r, constant);
    if (loss_is_binary(kind)) return is_absurd_logloss(r->logloss, constant) || (can_tell && r->logloss >= constant);
    bool minimizes_rmse = loss_outputs_label(kind) && loss_entries[kind]->is_squared;
    bool useless = r->rmse >= constant && (minimizes_rmse || r->xauc <= 0.5);
    return !(r->rmse < 3 * constant) || (can_tell && useless);
}

/* The standard error of the AUC of a random order. */
static double auc_error(const struct metric_result *r)
{
    const double pairs = r->positives * ((double)r->rows - r->positives);
    return sqrt((double)r->rows / (12 * pairs));
}

static bool orders_rows(const struct metric_result *r)
{
    return r->auc > 0.5 + 3 * auc_error(r);
}

static void judge_task(struct warning *w, size_t k, const struct metric_result *r, uint64_t steps)
{
    const struct task_cfg *t = &w->settings->tasks[k];
    bool binary = loss_is_binary(t->loss);
    /* This is the loss of always predicting the mean label. */
    double constant = binary ? metric_constant_logloss(r->label_mean) : sqrt(r->label_variance);
    bool can_judge = r->rows >= MIN_ROWS && constant > 0;
    if (!can_judge || !is_poor(t->loss, r, constant, steps >= MIN_STEPS)) return;
    /* A loss_expression need not give probabilities. */
    if (binary && t->loss_expression.text && !w->settings->calibration.given && orders_rows(r)) return;
    if (!binary)
        warn(w, k, "RMSE", r->rmse, constant);
    else if (t->list_weight > 0 && !w->settings->calibration.given && orders_rows(r))
        log_line(LOG_WARN, "train",
                 "%s: task %s orders the rows (AUC %.3f), but its log loss %.4g is above a "
                 "constant's (%.4g), because list_weight distorts the probabilities; "
                 "set `calibration`, or lower list_weight",
                 w->what, t->name, r->auc, r->logloss, constant);
    else
        warn(w, k, "log loss", r->logloss, constant);
}

static void judge(struct warning *w, const struct metric_result *results, uint64_t steps)
{
    for (size_t k = 0; k < w->settings->n_tasks; k++) judge_task(w, k, &results[k], steps);
}

/* Warns if a task has learnt almost nothing, and too strong a weight decay may be the cause. The decay acts at every
 * step. So a value that was tuned on a small log shrinks the weights far more in an epoch of a large log, and a task
 * with weak gradients never starts to learn (tests/bench/studies.md). */
static void warn_of_decay(const struct settings *s, const char *what, const struct metric_result *results,
                          uint64_t steps)
{
    /* The weight decay of one epoch scales a weight by exp(-x). These are a usual and an excessive value of x. */
    static const double usual = 1.0 / 3, strong = 2;
    const struct train_cfg *t = &s->train;
    const double batches =
        (double)steps / fmax(1, (double)t->epochs) * (double)t->batch_size / (double)t->base_batch_size;
    const double decay = t->optimizer.lr * t->optimizer.weight_decay * batches;
    for (size_t k = 0; k < s->n_ranking_tasks && decay > strong; k++)
        if (results[k].rows >= MIN_ROWS && fabs(results[k].auc - 0.5) < 0.05 && auc_error(&results[k]) < 0.05)
            log_line(LOG_WARN, "train",
                     "%s: task %s has learnt almost nothing (AUC %.3f), and a weight_decay of %g is "
                     "strong for so many rows; try %.2g, or %s",
                     what, s->tasks[k].name, results[k].auc, t->optimizer.weight_decay,
                     t->optimizer.weight_decay * usual / decay,
                     log_remedy("DRAFT_AGAIN", "run `mtps init` again on the whole log"));
}

void loss_warn_held_out(const struct session *s, struct dataset *data, const char *what,
                        const struct metric_result *results, uint64_t steps)
{
    struct warning w = {.settings = s->spec.settings, .session = s, .data = data, .what = what};
    judge(&w, results, steps);
    warn_of_decay(w.settings, what, results, steps);
}

/* Warns of poor validation losses. A calibration that was fitted on these rows brings even a useless task's loss
 * just below that of a constant prediction. Such a task is therefore judged by its loss before calibration. */
void loss_warn_calibrated(const struct session *s, const struct metric_result *before,
                          const struct metric_result *after, uint64_t steps)
{
    struct warning w = {.settings = s->spec.settings, .session = s, .data = s->valid};
    for (size_t k = 0; k < w.settings->n_tasks; k++) {
        const enum loss_kind loss = w.settings->tasks[k].loss;
        bool is_useless = loss_is_binary(loss) && !orders_rows(&after[k]) &&
                          rules_out_gain(loss, &after[k], metric_constant_logloss(after[k].label_mean));
        w.what = is_useless ? "data.valid, before calibration" : "data.valid";
        judge_task(&w, k, is_useless ? &before[k] : &after[k], steps);
    }
    warn_of_decay(w.settings, "data.valid", after, steps);
}

void loss_warn_bundle(const struct settings *settings, const char *what, const struct metric_result *results,
                      uint64_t steps)
{
    struct warning w = {
        .settings = settings, .what = what, .cause = "`mtps eval` on the checkpoint names the likely feature"};
    judge(&w, results, steps);
}

/* Warns only of an absurd loss, and not of one that is merely no better than a constant's. The loss covers only the
 * last training rows, which may be harder than the rest by chance. */
void loss_warn_training(const struct session *s, const double *loss, uint64_t rows)
{
    const struct settings *settings = s->spec.settings;
    struct warning w = {.settings = settings, .session = s, .data = s->train, .what = settings_train_key(settings)};
    if (rows < MIN_ROWS) return;
    for (size_t k = 0; k < settings->n_tasks; k++) {
        double constant = metric_constant_logloss(fit_base(s->fit, k));
        if (target_is_share(settings->tasks[k].loss) && is_absurd_logloss(loss[k], constant))
            warn(&w, k, "log loss", loss[k], constant);
    }
}
