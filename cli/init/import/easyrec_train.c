/* train_config as optimisers, rates, epochs and batches. */
#include <stdlib.h>
#include <string.h>

#include "cli/init/import/easyrec.h"
#include "cli/init/guess_impl.h"
#include "common/base/text/number.h"

/* Optimisers by their messages. What the dense part lacks is another rule there. */
static const struct {
    const char *name, *rule, *dense;
} optimizers[] = {{"adam_optimizer", "adam", "adam"},
                  {"adamw_optimizer", "adam", "adam"},
                  {"adam_async_optimizer", "adam", "adam"},
                  {"adam_asyncw_optimizer", "adam", "adam"},
                  {"lazy_adam_optimizer", "adam", "adam"},
                  {"adagrad_optimizer", "adagrad", "adagrad"},
                  {"rowwise_adagrad_optimizer", "rowwise_adagrad", "adagrad"},
                  {"sgd_optimizer", "sgd", "sgd"},
                  {"ftrl_optimizer", "ftrl", "ftrl"}};

static const char *option(struct easyrec *e, const char *text, struct proto *m,
                          const char *name, const char *key)
{
    double x;
    const char *value = text ? proto_text(m, name) : NULL;
    if (!value || !number_real(value, &x) || x < 0) return text;
    return guess_print(e->g, "%s, %s: %s", text, key, value);
}

/* What an optimiser's own message says beside its rate. torch: TorchEasyRec's. */
static const char *options(struct easyrec *e, const char *text, const char *kind,
                           struct proto *own, bool torch, bool dense)
{
    double l2;
    if (!strcmp(kind, "adam")) {
        text = option(e, text, own, "beta1", "beta1");
        text = option(e, text, own, "beta2", "beta2");
    }
    /* This AdamW takes lr times it off, as here; others add it to gradients. */
    if (torch && dense && !strcmp(own->name, "adamw_optimizer"))
        text = option(e, text, own, "weight_decay", "weight_decay");
    if (strstr(kind, "adagrad"))
        text =
            torch || proto_get(own, "initial_accumulator_value")
                ? option(e, text, own, "initial_accumulator_value", "initial_accumulator")
                : guess_print(e->g, "%s, initial_accumulator: 0.1", text);
    if (strcmp(kind, "ftrl") != 0) return text;
    text = option(e, text, own, "l1_reg", "l1");
    /* TensorFlow's stands before the squares, ours before half of them. */
    const char *penalty = proto_text(own, "l2_reg");
    if (text && penalty && number_real(penalty, &l2) && l2 > 0)
        text = guess_print(e->g, "%s, l2: %.9g", text, 2 * l2);
    return text;
}

/* The message of m that names an optimiser. */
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

/* "adam: {lr: 0.001}" of an optimizer_config, a dense_optimizer or a sparse_optimizer. */
static enum status rule(struct easyrec *e, struct proto *m, bool dense, const char **out,
                        struct error *err)
{
    static const char *const rates[] = {"lr", "learning_rate", "initial_learning_rate",
                                        "learning_rate_base", NULL};
    const char *lr = proto_find(m, rates), *kind = NULL;
    struct proto *own = optimizer_of(m);
    double x;
    for (size_t i = 0; own && i < sizeof optimizers / sizeof *optimizers; i++)
        if (!strcmp(own->name, optimizers[i].name))
            kind = dense ? optimizers[i].dense : optimizers[i].rule;
    if (own && !kind)
        TRY(easyrec_lose(e, "train_config", own->name, "adam stands in", err));
    if (!kind) kind = "adam";
    /* The default of both projects. */
    const char *text =
        guess_print(e->g, "%s: {lr: %s", kind, lr && number_real(lr, &x) ? lr : "0.002");
    if (text && own)
        text =
            options(e, text, kind, own, strcmp(m->name, "optimizer_config") != 0, dense);
    *out = text ? guess_print(e->g, "%s}", text) : NULL;
    return *out ? ST_OK : guess_no_memory(err);
}

/* Two optimizer_configs are for the embeddings and the dense part; in wide_and_deep for the
 * wide part and all else, and three for the wide part, the embeddings and the dense part. */
static enum status take_rules(struct easyrec *e, struct proto *train, struct error *err)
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
    TRY(rule(e, dense, true, &p->optimizer, err));
    TRY(rule(e, sparse, false, &p->table_optimizer, err));
    if (!apart && strcmp(p->type, "fm") != 0 && strcmp(p->type, "deepfm") != 0)
        return ST_OK;
    const char *weights;
    TRY(rule(e, first ? first : sparse, false, &weights, err));
    return entries_add(e->more, "model", "wide", "optimizer",
                       guess_print(e->g, "{%s}", weights), err);
}

/* The first of the names, and all that say the same. */
static const char *read_all(struct proto *m, const char *const *names)
{
    const char *text = proto_find(m, names);
    for (size_t i = 0; names[i]; i++) proto_agree(m, names[i], text);
    return text;
}

/* Rates that rise, and fall by a factor after so many steps. */
static enum status take_schedule(struct easyrec *e, struct proto *train,
                                 struct error *err)
{
    static const char *const steps[] = {"decay_steps", "decay_size", NULL},
                             *const factors[] = {"decay_factor", NULL},
                             *const rises[] = {"burnin_steps", "warmup_steps",
                                               "warmup_size", NULL},
                             *const units[] = {"by_epoch", NULL};
    const char *by_epoch = proto_find(train, units);
    if (by_epoch && !strcasecmp(by_epoch, "true"))
        return easyrec_lose(e, "train_config", "by_epoch",
                            "train.schedule counts updates: rates stay as they are", err);
    const char *every = read_all(train, steps), *factor = read_all(train, factors),
               *rise = read_all(train, rises);
    double x;
    uint64_t n;
    if (!factor) factor = "0.95"; /* as the schemas say */
    if (every && number_count(every, &n) && n && number_real(factor, &x) && x > 0 &&
        x <= 1)
        e->g->plan.schedule =
            guess_print(e->g, "step: {every: %s, factor: %s}", every, factor);
    if (!rise || !number_count(rise, &n) || !n) return ST_OK;
    return entries_add(e->more, "train", "schedule", "warmup_steps", rise, err);
}

/* embedding_regularization adds the squares of the vectors that a batch reads. */
static enum status take_penalty(struct easyrec *e, struct error *err)
{
    double x;
    const char *l2 = proto_text(e->model, "embedding_regularization");
    if (!l2 || !number_real(l2, &x) || x <= 0 || x > 1000) return ST_OK;
    TRY(entries_add(e->more, "tables", "default", "l2", l2, err));
    return easyrec_lose(e, "model_config.embedding_regularization:", l2,
                        "tables.default.l2 counts a row once in a batch, however often "
                        "it is met",
                        err);
}

enum status easyrec_train(struct easyrec *e, struct error *err)
{
    struct guess_plan *p = &e->g->plan;
    struct proto *train = proto_get(e->root, "train_config");
    double x;
    TRY(take_rules(e, train, err));
    TRY(take_penalty(e, err));
    TRY(take_schedule(e, train, err));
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
    p->lanes = p->batch_size % 4 ? p->batch_size % 2 ? 1 : 2 : 4;
    return ST_OK;
}
