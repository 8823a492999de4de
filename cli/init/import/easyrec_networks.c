/* Translates a network, which is any message with hidden_units. */
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/import/easyrec.h"
#include "common/base/text/number.h"

/* Finds the first message with hidden_units in an EasyRec model's configuration. It skips the field din_towers, and
 * fields such as final_dnn. EasyRec applies a final network after summing the outputs of the model's parts, and mtps
 * has no layers there. */
struct proto *easyrec_network(struct proto *m)
{
    struct proto *net = proto_peek(m, "hidden_units") ? m : NULL;
    for (struct proto *f = m ? m->first : NULL; f && !net; f = f->next)
        if (strncmp(f->name, "final", 5) != 0 && strcmp(f->name, "din_towers") != 0) net = easyrec_network(f);
    return net;
}

const char *easyrec_layers(struct easyrec *e, struct proto *net)
{
    const char *text = NULL;
    uint64_t size;
    for (struct proto *f = proto_get(net, "hidden_units"); f; f = proto_more(f)) {
        f->used = f->text && number_count(f->text, &size) && size >= 1 && size <= 65536;
        if (f->used) text = guess_append(e->g, text, ", ", f->text);
    }
    return text;
}

const char *easyrec_hidden_layers(struct easyrec *e, struct proto *net)
{
    const char *layers = easyrec_layers(e, net);
    if (!layers) return NULL;
    const char *last = strrchr(layers, ',');
    if (strcmp(last ? last + strlen(", ") : layers, "1") != 0) return layers;
    proto_agree(net, "final_activation", "linear");
    proto_agree(net, "use_final_bn", "false");
    return guess_print(e->g, "%.*s", last ? (int)(last - layers) : 0, layers);
}

const char *easyrec_activation(struct proto *net)
{
    static const char *const names[][2] = {
        {"relu", NULL}, {"gelu", "gelu"}, {"silu", "silu"}, {"swish", "silu"}, {"tanh", "tanh"}};
    struct proto *f = proto_peek(net, "activation");
    if (!f || !f->text) return NULL;
    const char *dot = strrchr(f->text, '.'); /* as in tf.nn.tanh and nn.GELU */
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strcasecmp(dot ? dot + 1 : f->text, names[i][0]) != 0) continue;
        f->used = true;
        return names[i][1];
    }
    return NULL;
}

/* Returns the network's dropout. The first layer's rate holds for all layers, and other rates are not imported. */
static double dropout_of(struct proto *net)
{
    const struct proto *f = proto_peek(net, "dropout_ratio");
    double rate;
    if (!f || !f->text || !number_real(f->text, &rate) || rate < 0 || rate >= 0.95) return 0;
    proto_agree(net, "dropout_ratio", f->text);
    return rate;
}

const char *easyrec_network_keys(struct easyrec *e, struct proto *net, bool with_defaults)
{
    const char *layers = easyrec_layers(e, net);
    if (!layers || !strcmp(layers, "1")) return ""; /* An activation or dropout needs a hidden layer. */
    const char *activation = easyrec_activation(net);
    const bool has_norm = easyrec_is(net, "use_ln", "true");
    const double dropout = dropout_of(net);
    struct buffer b = {0};
    proto_agree(net, "final_activation", easyrec_either(activation, "relu"));
    if (activation || with_defaults) buffer_printf(&b, ", activation: %s", activation ? activation : "relu");
    if (has_norm || with_defaults) buffer_printf(&b, ", norm: %s", has_norm ? "layer" : "none");
    if (dropout > 0 || with_defaults) buffer_printf(&b, ", dropout: %g", dropout);
    return guess_take(e->g, &b);
}

void easyrec_mark_same(struct easyrec *e, struct proto *m, const char *layers, const char *keys)
{
    const char *own = easyrec_layers(e, m);
    if (own && strcmp(own, layers) != 0) own = easyrec_hidden_layers(e, m);
    bool differs = own && (strcmp(own, layers) != 0 || strcmp(easyrec_network_keys(e, m, false), keys) != 0);
    for (struct proto *f = m ? m->first : NULL; f; f = f->next) {
        if (differs) f->used = false;
        if (!f->text) easyrec_mark_same(e, f, layers, keys);
    }
}
