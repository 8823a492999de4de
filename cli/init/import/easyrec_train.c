/* Translates train_config into optimizers, a learning rate schedule, epochs and the batch
 * size. */
#include <stdlib.h>
#include <string.h>

#include "cli/init/import/easyrec.h"
#include "cli/init/guess_impl.h"
#include "common/base/text/number.h"

/* Optimizers by the name of their message, for embeddings and for dense parameters. */
static const struct {
    const char *name, *sparse, *dense;
} optimizers[] = {{"adam_optimizer", "adam", "adam"},
                  {"adamw_optimizer", "adam", "adam"},
                  {"adam_async_optimizer", "adam", "adam"},
                  {"adam_asyncw_optimizer", "adam", "adam"},
                  {"lazy_adam_optimizer", "adam", "adam"},
                  {"adagrad_optimizer", "adagrad", "adagrad"},
                  {"rowwise_adagrad_optimizer", "rowwise_adagrad", "adagrad"},
                  {"sgd_optimizer", "sgd", "sgd"},
                  {"ftrl_optimizer", "ftrl", "ftrl"}};

/* Appends the field `name` of m as `key`, if it is a non-negative number. */
static const char *option(struct easyrec *e, const char *text, struct proto *m,
                          const char *name, const char *key)
{
    double x;
    const char *value = proto_text(m, name);
    if (!value || !number_real(value, &x) || x < 0) return text;
    return guess_print(e->g, "%s, %s: %s", text, key, value);
}

/* Appends the optimizer's settings other than the learning rate. `torch` selects
 * TorchEasyRec's schema. */
static const char *options(struct easyrec *e, const char *text, const char *kind,
                           struct proto *own, bool torch, bool dense)
{
    double l2;
    if (!strcmp(kind, "adam")) {
        text = option(e, text, own, "beta1", "beta1");
        text = option(e, text, own, "beta2", "beta2");
    }
    /* Only AdamW decouples the weight decay as mtps does. Others add it to the gradient. */
    if (torch && dense && !strcmp(own->name, "adamw_optimizer"))
        text = option(e, text, own, "weight_decay", "weight_decay");
    if (strstr(kind, "adagrad"))
        text =
            torch || proto_get(own, "initial_accumulator_value")
                ? option(e, text, own, "initial_accumulator_value", "initial_accumulator")
                : guess_print(e->g, "%s, initial_accumulator: 0.1", text);
    if (strcmp(kind, "ftrl") != 0) return text;
    text = option(e, text, own, "l1_reg", "l1");
    /* TensorFlow's penalty is l2 * w^2, and that of mtps is l2 * w^2 / 2. */
    const char *penalty = proto_text(own, "l2_reg");
    if (penalty && number_real(penalty, &l2) && l2 > 0)
        text = guess_print(e->g, "%s, l2: %.9g", text, 2 * l2);
    return text;
}

/* The message of m whose name ends in _optimizer. */
static struct proto *optimizer_of(struct proto *m)
{
    for (struct proto *f = m ? m->first : NULL; f; f = f->next) {
        const char *end = strstr(f->name, "_optimizer");
        if (f->text || !end || end[strlen("_optimizer")]) continue;
        f->used = true;
        return f;
    }
    return NULL;
}

/* Gives "adam: {lr: 0.001}" for an optimizer_config, dense_optimizer or sparse_optimizer. */
static const char *optimizer_text(struct easyrec *e, struct proto *m, bool dense)
{
    static const char *const rates[] = {"lr", "learning_rate", "initial_learning_rate",
                                        "learning_rate_base", NULL};
    const char *lr = proto_find(m, rates), *kind = NULL;
    struct proto *own = optimizer_of(m);
    double x;
    for (size_t i = 0; own && i < sizeof optimizers / sizeof *optimizers; i++)
        if (!strcmp(own->name, optimizers[i].name))
            kind = dense ? optimizers[i].dense : optimizers[i].sparse;
    if (own && !kind)
        guess_unsupported(e->g, "train_config", own->name,
                          "this optimizer is not supported; the draft uses adam");
    if (!kind) kind = "adam";
    if (!lr || !number_real(lr, &x)) lr = "0.002"; /* the default of both projects */
    const char *text = guess_print(e->g, "%s: {lr: %s", kind, lr);
    if (own)
        text =
            options(e, text, kind, own, strcmp(m->name, "optimizer_config") != 0, dense);
    return guess_print(e->g, "%s}", text);
}

/* Two optimizer_configs are for the embeddings and the dense parameters, but in
 * wide_and_deep for the wide part and the rest. Three are for the wide part, the
 * embeddings and the dense parameters. */
static void import_optimizers(struct easyrec *e, struct proto *train)
{
    struct guess_plan *p = &e->g->plan;
    struct proto *dense = proto_get(train, "dense_optimizer");
    struct proto *sparse = proto_get(train, "sparse_optimizer");
    struct proto *first = proto_get(train, "optimizer_config");
    struct proto *second = first ? proto_more(first) : NULL;
    struct proto *third = second ? proto_more(second) : NULL;
    bool apart = !strcmp(p->type, "wide_deep");
    if (!dense) dense = third ? third : second ? second : first;
    if (!sparse) sparse = apart && second ? second : first;
    p->optimizer = optimizer_text(e, dense, true);
    p->table_optimizer = optimizer_text(e, sparse, false);
    if (guess_has_wide_part(p))
        p->wide_optimizer = optimizer_text(e, first ? first : sparse, false);
}

/* Reads the first field with one of the names, and marks all that repeat its value. */
static const char *read_all(struct proto *m, const char *const *names)
{
    const char *text = proto_find(m, names);
    for (size_t i = 0; names[i]; i++) proto_agree(m, names[i], text);
    return text;
}

/* Imports warm-up and stepwise decay. */
static void import_schedule(struct easyrec *e, struct proto *train)
{
    static const char *const steps[] = {"decay_steps", "decay_size", NULL},
                             *const factors[] = {"decay_factor", NULL},
                             *const warmups[] = {"burnin_steps", "warmup_steps",
                                                 "warmup_size", NULL},
                             *const units[] = {"by_epoch", NULL};
    const char *by_epoch = proto_find(train, units);
    if (by_epoch && !strcasecmp(by_epoch, "true")) {
        guess_unsupported(e->g, "train_config", "by_epoch",
                          "train.schedule counts steps, not epochs; the draft keeps the "
                          "learning rate constant");
        return;
    }
    const char *every = read_all(train, steps), *factor = read_all(train, factors),
               *warmup = read_all(train, warmups);
    double x;
    uint64_t n;
    if (!factor) factor = "0.95"; /* the default of both projects */
    if (every && number_count(every, &n) && n && number_real(factor, &x) && x > 0 &&
        x <= 1)
        e->g->plan.schedule =
            guess_print(e->g, "step: {every: %s, factor: %s}", every, factor);
    if (warmup && number_count(warmup, &n) && n) e->g->plan.warmup_steps = warmup;
}

/* embedding_regularization is an L2 penalty on the embeddings that a batch uses. */
static void import_penalty(struct easyrec *e)
{
    double x;
    const char *l2 = proto_text(e->model, "embedding_regularization");
    if (!l2 || !number_real(l2, &x) || x <= 0 || x > 1000) return;
    e->g->plan.l2 = l2;
    guess_unsupported(e->g, "model_config.embedding_regularization:", l2,
                      "imported as tables.default.l2, which penalizes an embedding once "
                      "per batch, not once per occurrence");
}

void easyrec_train(struct easyrec *e)
{
    struct guess_plan *p = &e->g->plan;
    struct proto *train = proto_get(e->root, "train_config");
    double x;
    import_optimizers(e, train);
    import_penalty(e);
    import_schedule(e, train);
    const char *clip = proto_text(train, "gradient_clipping_by_norm");
    if (clip && number_real(clip, &x) && x > 0) p->clip = clip;
    const char *every = easyrec_count(train, "log_step_count_steps");
    if (every) p->log_every = guess_print(e->g, "%s steps", every);
    const char *epochs = easyrec_count(train, "num_epochs"),
               *passes = easyrec_count(e->data, "num_epochs"),
               *steps = easyrec_count(train, "num_steps"),
               *batch = easyrec_count(e->data, "batch_size");
    if (!epochs) epochs = passes;
    p->epochs = epochs ? epochs : steps ? "1000" : "1";
    p->max_steps = steps;
    p->batch_size = batch ? (size_t)strtoul(batch, NULL, 10) : 1024;
    p->lanes = guess_lanes(p->batch_size);
}
