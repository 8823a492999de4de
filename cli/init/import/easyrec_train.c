/* Translates train_config into optimizers, a learning rate schedule, epochs and the batch
 * size. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/import/easyrec.h"
#include "cli/init/guess_impl.h"
#include "cli/init/import/lost_parts.h"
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
static const char *option(struct easyrec *e, const char *text, struct proto *m, const char *name, const char *key)
{
    double x;
    const char *value = proto_text(m, name);
    if (!value || !number_real(value, &x) || x < 0) return text;
    return guess_print(e->g, "%s, %s: %s", text, key, value);
}

/* The field's number if it is above 0, and otherwise 0. */
static double positive(struct proto *m, const char *name)
{
    return fmax(easyrec_real(m, name, 0), 0);
}

static const char *ftrl_options(struct easyrec *e, const char *text, struct proto *own)
{
    const double l2 = positive(own, "l2_reg"), start = positive(own, "initial_accumulator_value");
    text = option(e, text, own, "l1_reg", "l1");
    /* TensorFlow's penalty is l2 * w^2, and that of mtps is l2 * w^2 / 2. */
    if (l2 > 0) text = guess_print(e->g, "%s, l2: %.9g", text, 2 * l2);
    if (start == 0) return text;
    import_lose(e->g, "initial_accumulator_value of ftrl_optimizer", NULL,
                "the draft has its root as beta, which makes steps up to 30% smaller");
    return guess_print(e->g, "%s, beta: %.6g", text, sqrt(start));
}

/* Appends the optimizer's settings other than the learning rate. */
static const char *options(struct easyrec *e, const char *text, const char *kind, struct proto *own,
                           bool is_torch_dense)
{
    if (!strcmp(kind, "adam")) {
        text = option(e, text, own, "beta1", "beta1");
        text = option(e, text, own, "beta2", "beta2");
    }
    /* Only PyTorch's AdamW has the weight decay of mtps. */
    if (is_torch_dense && !strcmp(own->name, "adamw_optimizer"))
        text = option(e, text, own, "weight_decay", "weight_decay");
    if (strstr(kind, "adagrad")) text = option(e, text, own, "initial_accumulator_value", "initial_accumulator");
    if (strcmp(kind, "adam") == 0 || strstr(kind, "adagrad")) text = option(e, text, own, "eps", "eps");
    return strcmp(kind, "ftrl") ? text : ftrl_options(e, text, own);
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

/* The base learning rate of an optimizer_config, dense_optimizer or sparse_optimizer. */
static const char *rate_of(struct proto *m)
{
    static const char *const rates[] = {"lr", "learning_rate", "initial_learning_rate", "learning_rate_base", NULL};
    /* Looks only at m's own optimizer, and at the initial rate of its schedule. A search through all of m could find
     * the learning rate of another optimizer, or of a later stage of the schedule. */
    struct proto *own = optimizer_of(m);
    const char *lr = proto_text(proto_find_message(own, "manual_step_learning_rate"), "initial_learning_rate");
    if (!lr) lr = proto_find(own, rates);
    double x;
    return lr && number_real(lr, &x) ? lr : "0.002"; /* the default of both projects */
}

/* Gives "adam: {lr: 0.001}" for an optimizer_config, dense_optimizer or sparse_optimizer. */
static const char *optimizer_text(struct easyrec *e, struct proto *m, bool dense)
{
    const char *lr = rate_of(m), *kind = NULL;
    struct proto *own = optimizer_of(m);
    for (size_t i = 0; own && i < sizeof optimizers / sizeof *optimizers; i++)
        if (!strcmp(own->name, optimizers[i].name)) kind = dense ? optimizers[i].dense : optimizers[i].sparse;
    if (own && !kind)
        import_lose(e->g, "train_config", own->name, "this optimizer is not supported; the draft uses adam");
    if (!kind) kind = "adam";
    const char *text = guess_print(e->g, "%s: {lr: %s", kind, lr);
    if (own) text = options(e, text, kind, own, !strcmp(m->name, "dense_optimizer"));
    return guess_print(e->g, "%s}", text);
}

/* Imports the optimizers. Two optimizer_configs are for the embeddings and the dense parameters, but in
 * wide_and_deep for the wide part and the rest. Three are for the wide part, the embeddings and the dense
 * parameters. */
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
    if (guess_has_wide_part(p)) p->wide_optimizer = optimizer_text(e, first ? first : sparse, false);
}

/* ---- the schedule ---- */

static const char EXPONENTIAL[] = "exponential_decay_learning_rate";

/* Returns the number in the field `name` of the learning rate schedule m, or else `otherwise`, EasyRec's default.
 * Equal fields elsewhere in `train`, as in other optimizers' schedules, are marked as imported too. */
static double setting(struct proto *train, struct proto *m, const char *name, double otherwise)
{
    double x;
    const char *text = proto_text(m, name);
    proto_agree(train, name, text);
    return text && number_real(text, &x) && x >= 0 ? x : otherwise;
}

static void set_warmup(struct easyrec *e, double steps)
{
    if (steps >= 1) e->g->plan.warmup_steps = guess_print(e->g, "%.0f", steps);
}

/* Imports an exponential decay: the rate is multiplied by decay_factor at intervals, or smoothly without
 * `staircase`, and never falls below min_learning_rate. */
static void import_exponential(struct easyrec *e, struct proto *train, struct proto *optimizer)
{
    struct proto *m = proto_find_message(optimizer, EXPONENTIAL);
    double every = setting(train, m, "decay_steps", setting(train, m, "decay_size", 0));
    double factor = setting(train, m, "decay_factor", 1);
    double least = setting(train, m, "min_learning_rate", 0) / strtod(rate_of(optimizer), NULL);
    /* Without a learning rate of its own, a burn-in keeps the base learning rate. */
    bool rises = setting(train, m, "burnin_learning_rate", 0) > 0;
    set_warmup(e, setting(train, m, rises ? "burnin_steps" : "warmup_size", 0));
    if (rises) import_lose(e->g, "train_config", "burnin_learning_rate", "the draft warms up from 0");
    if (every < 1) every = 4000000;
    if (factor <= 0 || factor >= 1 || least >= 1) return;
    if (easyrec_is(m, "staircase", "false")) {
        factor = pow(factor, 1 / every);
        every = 1;
    }
    proto_agree(train, "staircase", proto_text(m, "staircase"));
    e->g->plan.schedule = guess_print(e->g, "step: {every: %.0f, factor: %.14g%s}", every, factor,
                                      least > 0 ? guess_print(e->g, ", floor: %.6g", least) : "");
}

/* Imports a cosine schedule. That of mtps spans the training, so total_steps must agree with num_steps. */
static void import_cosine(struct easyrec *e, struct proto *train, struct proto *m)
{
    const char *steps = easyrec_count(train, "num_steps");
    set_warmup(e, setting(train, m, "warmup_steps", 10000));
    if (!steps || !easyrec_is(m, "total_steps", steps)) {
        import_lose(e->g, "train_config", m->name,
                    "its total_steps is not num_steps; the draft keeps the learning "
                    "rate constant after the warm-up");
        return;
    }
    proto_agree(train, "total_steps", steps);
    e->g->plan.schedule = "cosine: {}";
}

/* Imports the learning rate schedule. EasyRec has a schedule for each optimizer, but mtps has one for all. The last
 * schedule in the file is taken, since EasyRec lists the optimizer of the dense parameters last. */
static void import_schedule(struct easyrec *e, struct proto *train)
{
    static const char *const units[] = {"by_epoch", NULL};
    const char *by_epoch = proto_find(train, units);
    if (by_epoch && !strcasecmp(by_epoch, "true")) {
        import_lose(e->g, "train_config", "by_epoch",
                    "train.schedule counts steps, not epochs; the draft keeps the "
                    "learning rate constant");
        return;
    }
    struct proto *decaying = NULL;
    struct proto *cosine = proto_find_message(train, "cosine_decay_learning_rate");
    for (struct proto *f = train ? train->first : NULL; f; f = f->next)
        if (proto_find_message(f, EXPONENTIAL)) decaying = f;
    if (decaying)
        import_exponential(e, train, decaying);
    else if (cosine)
        import_cosine(e, train, cosine);
    if (e->g->plan.schedule && proto_find_message(train, "constant_learning_rate"))
        import_lose(e->g, "train_config", "constant_learning_rate", "the draft has one schedule for all parameters");
}

/* ---- the rest ---- */

/* Imports embedding_regularization, an L2 penalty on the embeddings that a batch uses. */
static void import_penalty(struct easyrec *e)
{
    double x;
    const char *l2 = proto_text(e->model, "embedding_regularization");
    if (!l2 || !number_real(l2, &x) || x <= 0 || x > 1000) return;
    e->g->plan.l2 = l2;
    import_lose(e->g, "model_config.embedding_regularization:", l2,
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
    const char *epochs = easyrec_count(train, "num_epochs"), *passes = easyrec_count(e->data, "num_epochs"),
               *steps = easyrec_count(train, "num_steps"), *batch = easyrec_count(e->data, "batch_size");
    if (!epochs) epochs = passes;
    if (!epochs && !steps && !e->torch)
        import_lose(e->g, "num_epochs: 0 (the default)", NULL,
                    "EasyRec then trains until it is stopped, and the draft for one epoch; set train.epochs");
    /* If only steps are given, so many epochs let max_steps end the training. */
    p->epochs = epochs ? epochs : steps ? "1000000" : "1";
    p->max_steps = steps;
    p->batch_size = batch ? (size_t)strtoul(batch, NULL, 10) : e->torch ? 1024 : 32;
    p->keeps_batch = true;
}
