/* Writes the schemas' defaults into the parsed file, where they differ from what a draft does by
 * itself. An absent field is then imported or reported just as a written one is. The values are
 * those of easy_rec/python/protos and tzrec/protos. */
#include <fnmatch.h>

#include "cli/init/guess_impl.h"
#include "cli/init/import/easyrec.h"

enum system { OF_BOTH, OF_EASYREC, OF_TORCH };

static const struct schema_default {
    enum system system;
    const char *messages; /* a pattern for the paths of the messages that get the default */
    const char *name, *value;
    const char *beside; /* a field that the message must have, or NULL */
} defaults[] = {
    /* One list has the defaults of EasyRec and TorchEasyRec, because each schema has its own names for the messages. */
    {OF_BOTH, "*.optimizer_config.adagrad_optimizer", "initial_accumulator_value", "0.1", NULL},
    {OF_BOTH, "*.optimizer_config.ftrl_optimizer", "initial_accumulator_value", "0.1", NULL},
    {OF_BOTH, "*.optimizer_config.adam*w_optimizer", "weight_decay", "1e-6", NULL},
    {OF_BOTH, "*.optimizer_config.*.manual_step_learning_rate", "initial_learning_rate", "0.002", NULL},
    {OF_BOTH, "*.cosine_decay_learning_rate", "warmup_learning_rate", "0.0002", NULL},
    {OF_BOTH, "*_optimizer.*adagrad_optimizer", "initial_accumulator_value", "0", NULL},
    /* This `eps` is the default of FBGEMM, which updates TorchEasyRec's embeddings. */
    {OF_BOTH, "*.sparse_optimizer.*adagrad_optimizer", "eps", "1e-8", NULL},
    {OF_BOTH, "*.dense_optimizer.sgd_optimizer", "momentum", "0.9", NULL},

    {OF_BOTH, "*.exponential_decay_learning_rate", "decay_factor", "0.95", NULL},
    {OF_BOTH, "*.extraction_networks", "share_num", "0", NULL},
    {OF_TORCH, "model_config.dssm*", "temperature", "1", "user_tower"},
    {OF_TORCH, "model_config.deepfm", "wide_embedding_dim", "4", NULL},
    {OF_TORCH, "model_config.wide_and_deep", "wide_embedding_dim", "4", NULL},
    /* Each of the next three defaults is added only if the imported network has the field that is named last on that
     * line. For example, final_activation is added only beside `activation`. */
    {OF_EASYREC, "*mlp", "final_activation", "relu", "activation"},
    {OF_EASYREC, "*mlp", "use_final_bn", "true", "use_bn"},
    {OF_EASYREC, "*mlp", "use_bias", "false", "use_bn"},
    {OF_EASYREC, "*", "use_bn", "true", "hidden_units"},
};

static bool is_left_out(const struct easyrec *e, const struct schema_default *d, struct proto *m, const char *path)
{
    return d->system != (e->torch ? OF_EASYREC : OF_TORCH) && fnmatch(d->messages, path, 0) == 0 &&
           !proto_peek(m, d->name) && (!d->beside || proto_peek(m, d->beside));
}

static enum status fill_message(struct easyrec *e, struct proto *m, const char *path, struct error *err)
{
    struct proto **end = &m->first;
    for (; *end; end = &(*end)->next)
        if (!(*end)->text) TRY(fill_message(e, *end, guess_append(e->g, path, ".", (*end)->name), err));
    for (size_t i = 0; i < sizeof defaults / sizeof *defaults; i++) {
        const struct schema_default *d = &defaults[i];
        if (!is_left_out(e, d, m, path)) continue;
        *end = arena_take(e->g->arena, 1, sizeof **end);
        if (!*end) return guess_no_memory(err);
        **end = (struct proto){.name = d->name, .text = d->value, .is_default = true};
        end = &(*end)->next;
    }
    return ST_OK;
}

enum status easyrec_defaults(struct easyrec *e, struct error *err)
{
    return fill_message(e, e->root, "", err);
}
