/* The settings that go with a larger batch (larger_batch.h). */
#include "cli/plan/larger_batch.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/buffer.h"
#include "common/base/mem.h"

enum { MAX_BATCH = 1 << 20 };
static const double MAX_SETTING = 1e6; /* of any optimiser's key */

size_t larger_batch_limit(size_t batch, uint64_t steps)
{
    size_t factor = 1;
    while (factor < LARGER_BATCH_MAX_FACTOR && 2 * factor * batch <= MAX_BATCH &&
           steps / (2 * factor) >= LARGER_BATCH_MIN_STEPS)
        factor *= 2;
    return factor * batch;
}

/* ---- the rules ---- */

static const char *const optimizer_names[] = {[OPT_SGD] = "sgd",
                                              [OPT_ADAGRAD] = "adagrad",
                                              [OPT_ROWWISE_ADAGRAD] = "rowwise_adagrad",
                                              [OPT_ADAM] = "adam",
                                              [OPT_FTRL] = "ftrl"};

/* With k times the batch size, a setting is multiplied by k to this power. */
struct rule {
    enum optimizer_kind kind;
    const char *key;
    size_t offset;
    double power;
};
#define KEY(name) #name, offsetof(struct optimizer_cfg, name)

/* A gradient is the mean over a batch, so each example's part of it is k times smaller. AdaGrad and
 * FTRL divide that out again, provided that their constants shrink with it. Weight decay is
 * multiplied by the rate, and has k times fewer updates to act in. */
static const struct rule rules[] = {
    {OPT_SGD, KEY(lr), 1},
    {OPT_ADAGRAD, KEY(initial_accumulator), -2},
    {OPT_ADAGRAD, KEY(weight_decay), 1},
    {OPT_ROWWISE_ADAGRAD, KEY(initial_accumulator), -2},
    {OPT_ADAM, KEY(lr), 0.5},
    {OPT_ADAM, KEY(weight_decay), 0.5},
    {OPT_FTRL, KEY(beta), -1},
    {OPT_FTRL, KEY(l1), -1},
    {OPT_FTRL, KEY(l2), -1},
};

static double value_of(const struct rule *r, const struct optimizer_cfg *o)
{
    return *(const double *)((const char *)o + r->offset);
}

/* ---- assignments ---- */

PRINTF_LIKE(3, 4)
static enum status add(struct larger_batch *b, struct error *err, const char *format, ...)
{
    struct buffer text = {0};
    va_list args;
    va_start(args, format);
    buffer_vprintf(&text, format, args);
    va_end(args);
    char *set;
    TRY(buffer_take(&text, &set, err));
    char **last = ARRAY_PUSH(b->sets, b->n, b->capacity);
    if (!last) {
        mem_free(set);
        return mem_error(err, "settings", b->n * sizeof *b->sets);
    }
    *last = set;
    return ST_OK;
}

/* The key of an optimiser is PREFIX NAME.optimizer. */
struct optimizer_change {
    const char *prefix, *name;
    const struct optimizer_cfg *given; /* as the user has it */
    const struct optimizer_cfg *now;   /* after the assignments so far */
};

/* A value that is no longer the given one was inherited from an earlier assignment. */
static enum status scale_optimizer(struct larger_batch *b, struct optimizer_change o,
                                   double k, struct error *err)
{
    for (const struct rule *r = rules; r < rules + sizeof rules / sizeof *rules; r++) {
        double given = value_of(r, o.given);
        if (r->kind != o.given->kind || given == 0 || value_of(r, o.now) != given)
            continue;
        b->raises_sgd |= r->kind == OPT_SGD;
        TRY(add(b, err, "%s%s.optimizer.%s.%s=%.3g", o.prefix, o.name,
                optimizer_names[r->kind], r->key,
                fmin(given * pow(k, r->power), MAX_SETTING)));
    }
    return ST_OK;
}

/* Tables inherit from `default` and from each other, so the configuration is loaded again to see
 * which of them an assignment has reached. */
static enum status scale_tables(struct larger_batch *b, const char *config,
                                const struct settings *s, double k, struct error *err)
{
    struct settings *loaded = NULL;
    enum status st = ST_OK;
    for (size_t t = 0; t < s->n_tables && st == ST_OK; t++) {
        const struct table_cfg *given = &s->tables[t];
        const struct table_cfg *now = loaded ? &loaded->tables[t] : given;
        assert(!strcmp(now->name, given->name));
        const struct optimizer_change o = {"tables.", given->name, &given->optimizer,
                                           &now->optimizer};
        size_t before = b->n;
        st = scale_optimizer(b, o, k, err);
        if (st != ST_OK || b->n == before) continue;
        settings_destroy(loaded);
        loaded = NULL;
        st = settings_load(config, (const char *const *)b->sets, b->n, &loaded, err);
    }
    settings_destroy(loaded);
    return st;
}

static enum status scale_steps(struct larger_batch *b, const char *key, uint64_t steps,
                               double k, struct error *err)
{
    return steps > 1 ? add(b, err, "%s=%.0f", key, ceil((double)steps / k)) : ST_OK;
}

/* The run and its schedule keep their lengths in examples. */
static enum status scale_schedule(struct larger_batch *b, const struct train_cfg *t,
                                  double k, struct error *err)
{
    if (t->has_max_steps) TRY(scale_steps(b, "train.max_steps", t->max_steps, k, err));
    TRY(scale_steps(b, "train.schedule.warmup_steps", t->schedule.warmup_steps, k, err));
    if (t->schedule.decay != DECAY_STEP) return ST_OK;
    return scale_steps(b, "train.schedule.decay.step.every", t->schedule.decay_every, k,
                       err);
}

enum status larger_batch_make(const struct common_args *args, const struct settings *s,
                              bool has_wide_part, size_t batch, struct larger_batch *out,
                              struct error *err)
{
    const struct optimizer_cfg *dense = &s->train.optimizer,
                               *wide = &s->model.wide_optimizer;
    const double k = (double)batch / (double)s->train.batch_size;
    assert(batch >= s->train.batch_size);
    *out = (struct larger_batch){.batch = batch, .factor = k, .n_given = args->n_sets};
    for (size_t i = 0; i < args->n_sets; i++) TRY(add(out, err, "%s", args->sets[i]));
    if (batch == s->train.batch_size) return ST_OK;
    TRY(scale_optimizer(out, (struct optimizer_change){"", "train", dense, dense}, k,
                        err));
    if (has_wide_part)
        TRY(scale_optimizer(out, (struct optimizer_change){"model.", "wide", wide, wide},
                            k, err));
    TRY(scale_tables(out, args->config, s, k, err));
    return scale_schedule(out, &s->train, k, err);
}

void larger_batch_close(struct larger_batch *b)
{
    for (size_t i = 0; i < b->n; i++) mem_free(b->sets[i]);
    mem_free(b->sets);
    *b = (struct larger_batch){0};
}

/* ---- printing ---- */

void larger_batch_print(const struct larger_batch *b, uint64_t steps)
{
    static const char INDENT[] = "                  ";
    printf("a larger batch    of %zu rows leaves %.0f steps, and needs these settings:\n",
           b->batch, ceil((double)steps / b->factor));
    for (size_t i = b->n_given; i < b->n; i++) printf("%s  %s\n", INDENT, b->sets[i]);
    printf(
        "%sOn two test logs with Adam and AdaGrad, "
        "AUC fell by less than 0.001 with these\n%ssettings, "
        "and by up to 0.009 without them. Rare labels can lose more (docs/train/tuning.md).\n",
        INDENT, INDENT);
    if (b->raises_sgd)
        printf("%sSGD can diverge at the higher rate, so prefer another optimiser.\n",
               INDENT);
}

void larger_batch_warn_of_few_steps(size_t batch, uint64_t steps)
{
    enum { USUAL_BATCH = 1024 };
    if (batch <= USUAL_BATCH || steps >= LARGER_BATCH_MIN_STEPS) return;
    printf("advice            the run has fewer than %d steps; on two test logs, "
           "so few steps lowered AUC. Lower train.batch_size (docs/train/tuning.md)\n",
           LARGER_BATCH_MIN_STEPS);
}

json_t *larger_batch_json(const struct larger_batch *b)
{
    json_t *sets = json_array();
    for (size_t i = b->n_given; i < b->n; i++)
        json_array_append_new(sets, json_string(b->sets[i]));
    return sets;
}
