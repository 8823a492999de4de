/* Translates model_config into a model type and its layer sizes. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/import/easyrec_feature.h"
#include "cli/init/guess_impl.h"
#include "cli/init/import/lost_parts.h"
#include "cli/init/write/guess_text.h"

/* Maps EasyRec's models to model types of mtps. `name` is that of the model's protobuf message, or the model_name of
 * a backbone. `lost` says how the draft differs from the original. */
static const struct {
    const char *name, *type, *lost;
} models[] = {
    {"fm", "fm", NULL},
    {"deepfm", "deepfm", NULL},
    {"wide_and_deep", "wide_deep", NULL},
    {"dcn", "dnn", IMPORT_STACKED_CROSS},
    {"dcn_v1", "dnn", IMPORT_STACKED_CROSS},
    {"dcn_v2", "dnn", IMPORT_STACKED_CROSS},
    {"multi_tower", "dnn", "the towers per feature group are replaced by one network over all features"},
    {"multi_tower_din", "dnn", "the towers per feature group are replaced by one network over all features"},
    {"dlrm", "deepfm", "the dot-product interactions are replaced by a factorization machine" IMPORT_BLOCKS_OF("dlrm")},
    {"fibinet", "deepfm", "the SENet field weights and bilinear interactions are replaced by a factorization machine"},
    {"autoint", "dnn", "the self-attention over fields is replaced by an MLP"},
    {"dssm", "two_tower", NULL},
    {"dssm_v2", "two_tower", NULL},
    {"mmoe", "mmoe", NULL},
    {"ple", "ple", NULL},
    {"esmm", "esmm",
     "EasyRec sums its log losses over a batch and ignores the examples' weights, while the draft takes "
     "their weighted mean; the score of the draft's second task is probs_ctcvr"},
    {"aitm", "aitm",
     "in the draft, each task attends to the one before it, and model.aitm.constraint weighs the calibration loss"},
    {"dbmtl", "share_bottom",
     "the draft omits any experts, and the connections between task towers" IMPORT_BLOCKS_OF("dbmtl")},
    {"simple_multi_task", "share_bottom", NULL}};

/* The feature group of a tower: the one that its `input` names, or else the one named
 * like the side. */
static struct proto *side_group(struct easyrec *e, struct proto *tower, const char *side)
{
    const char *input = easyrec_either(proto_text(tower, "input"), side);
    for (struct proto *g = proto_get(e->model, "feature_groups"); g; g = proto_more(g))
        if (easyrec_is(g, "group_name", input)) return g;
    return NULL;
}

static void find_kind(struct easyrec *e)
{
    struct proto *params = proto_get(e->model, "model_params");
    for (size_t i = 0; i < sizeof models / sizeof *models; i++) {
        e->which = i;
        e->kind = proto_get(e->model, models[i].name);
        if (e->kind) return;
        e->kind = params;
        if (params && easyrec_is(e->model, "model_name", models[i].name)) return;
    }
    e->which = SIZE_MAX;
}

void easyrec_kind(struct easyrec *e)
{
    find_kind(e);
    if (e->which == SIZE_MAX || strcmp(models[e->which].type, "two_tower") != 0) return;
    e->sides[0] = side_group(e, proto_get(e->kind, "user_tower"), "user");
    e->sides[1] = side_group(e, proto_get(e->kind, "item_tower"), "item");
}

static const char *name_of_model(const struct easyrec *e)
{
    return e->which == SIZE_MAX ? "" : models[e->which].name;
}

static const char *type_of_model(const struct easyrec *e)
{
    return e->which == SIZE_MAX ? "dnn" : models[e->which].type;
}

bool easyrec_has_fm(const struct easyrec *e)
{
    return !strcmp(type_of_model(e), "fm") || !strcmp(type_of_model(e), "deepfm");
}

/* Whether the draft's model can read blocks. Cross layers and the towers of a two-tower model read only features. */
bool easyrec_takes_blocks(const struct easyrec *e)
{
    return strcmp(type_of_model(e), "fm") != 0 && strcmp(type_of_model(e), "two_tower") != 0 &&
           strncmp(name_of_model(e), "dcn", 3) != 0;
}

/* ---- layers ---- */

/* Returns the network below the first of m's fields `names` that has one. The names end with NULL. */
static struct proto *network_in(struct proto *m, const char *const *names)
{
    struct proto *net = NULL;
    while (*names && !net) net = easyrec_network(proto_get(m, *names++));
    return net;
}

#define NETWORK_IN(m, ...) network_in(m, (const char *const[]){__VA_ARGS__, NULL})

/* The network's hidden layers. If it has none to import, they are `usual`, which may be NULL. */
static const char *hidden_layers(struct easyrec *e, struct proto *net, const char *key, const char *usual)
{
    const char *layers = easyrec_hidden_layers(e, net);
    if (!layers) return import_assume_layers(e->g, key, usual);
    if (strcmp(layers, easyrec_layers(e, net)) != 0 && !easyrec_is(net, "final_activation", "linear"))
        import_lose(e->g, "the activation of a last layer of one unit", NULL, "that layer is the output of the draft");
    return layers;
}

static size_t number(const char *text, size_t otherwise)
{
    return text ? (size_t)strtoul(text, NULL, 10) : otherwise;
}

static void count_experts(struct easyrec *e, struct proto *m)
{
    const char *n = easyrec_either(easyrec_count(m, "num_expert"), easyrec_count(m, "expert_num"));
    const size_t listed = easyrec_repeats(m, "experts");
    e->g->plan.experts = number(n, listed ? listed : e->torch ? 3 : 4);
    if (!n && !listed && !e->torch)
        import_lose(e->g, "num_expert", NULL, "the file gives no number, so the draft has 4 experts");
    proto_agree(m, "num_task", guess_print(e->g, "%zu", e->g->n_tasks));
}

static void count_levels(struct easyrec *e)
{
    struct guess_plan *p = &e->g->plan;
    struct proto *first = proto_get(e->kind, "extraction_networks");
    const char *each = easyrec_count(first, "expert_num_per_task"), *shared = easyrec_count(first, "share_num");
    p->own = number(each, 2);
    p->shared = number(shared, first ? 0 : 2);
    for (struct proto *x = first; x; x = proto_more(x)) {
        proto_agree(x, "expert_num_per_task", each);
        proto_agree(x, "share_num", proto_text(first, "share_num"));
        p->levels++;
    }
}

static void import_experts(struct easyrec *e, bool ple)
{
    static const char *const own[] = {"expert_mlp", "expert_dnn", "experts", "extraction_networks", NULL};
    struct guess_plan *p = &e->g->plan;
    struct proto *layer = proto_find_message(proto_peek(e->model, "backbone"), "mmoe");
    struct proto *m = layer ? layer : e->kind;
    struct proto *net = network_in(m, own), *gate = NETWORK_IN(m, "gate_mlp");
    p->expert = easyrec_layers(e, net);
    if (!p->expert) p->expert = import_assume_layers(e->g, "model.experts", "64");
    p->expert_keys = easyrec_network_keys(e, net, false);
    for (size_t i = 0; own[i]; i++)
        for (struct proto *x = proto_get(m, own[i]); x; x = proto_more(x))
            easyrec_mark_same(e, x, p->expert, p->expert_keys);
    p->gates = easyrec_either(easyrec_layers(e, gate), "");
    p->gate_keys = easyrec_network_keys(e, gate, false);
    if (ple)
        count_levels(e);
    else
        count_experts(e, m);
}

/* Imports the shared layers between the inputs and the towers or outputs. */
static void import_bottom(struct easyrec *e, const char *type)
{
    struct proto *blocks = proto_get(e->model, "backbone"), *net;
    struct proto *groups = proto_get(e->kind, "groups");
    const char *usual = "256, 128";
    if (!strcmp(type, "fm") || !strcmp(type, "mmoe") || !strcmp(type, "ple")) return;
    if (!strcmp(type, "esmm")) {
        net = groups && !proto_more(groups) ? easyrec_network(groups) : NULL;
        usual = NULL;
    } else if (blocks) {
        net = easyrec_network(blocks);
    } else if (e->towers[0]) {
        net = NETWORK_IN(e->kind, "bottom_dnn", "bottom_mlp");
        if (strcmp(type, "aitm") != 0) usual = "";
    } else {
        net = NETWORK_IN(e->kind, "top_dnn", "deep");
        if (!net) net = easyrec_network(e->kind);
    }
    e->g->plan.bottom = hidden_layers(e, net, "model.bottom", usual);
    e->g->plan.bottom_keys = easyrec_network_keys(e, net, false);
}

/* Imports the tasks' towers. The first becomes the default, and a task with another tower gets its own entry. */
static void import_towers(struct easyrec *e, const char *type)
{
    struct guess_plan *p = &e->g->plan;
    bool aitm = !strcmp(type, "aitm"); /* AITM needs equal, non-empty towers */
    struct proto *net = NETWORK_IN(e->towers[0], "dnn", "mlp");
    p->tower = hidden_layers(e, net, "model.towers", e->towers[0] ? "" : "64");
    if (aitm && !*p->tower) p->tower = import_assume_layers(e->g, "model.towers", "64");
    p->tower_keys = easyrec_network_keys(e, net, false);
    for (size_t k = 1; k < e->g->n_tasks && e->towers[k]; k++) {
        net = NETWORK_IN(e->towers[k], "dnn", "mlp");
        const char *layers = hidden_layers(e, net, "model.towers", "");
        bool same_keys = !strcmp(easyrec_network_keys(e, net, false), p->tower_keys);
        if (aitm) {
            easyrec_mark_same(e, net, p->tower, p->tower_keys);
            proto_agree(e->towers[k], "relation_tower_names", e->g->tasks[k - 1].name);
            proto_agree(e->towers[k], "use_ait_module", "true");
        } else if (!same_keys || strcmp(layers, p->tower) != 0) {
            easyrec_task_option(
                e, k, "tower", guess_print(e->g, "{layers: [%s]%s}", layers, easyrec_network_keys(e, net, !same_keys)));
        }
    }
}

/* Lets the first layers read the blocks of the sequences, in place of the features. */
static void connect_blocks(struct easyrec *e)
{
    struct guess_plan *p = &e->g->plan;
    const char **first = p->expert ? &p->expert_keys : p->bottom ? &p->bottom_keys : &p->tower_keys;
    *first = guess_print(e->g, "%s, of: " EASYREC_INPUT, *first);
    if (p->expert) p->gate_keys = guess_print(e->g, "%s, of: " EASYREC_INPUT, p->gate_keys);
    if (p->levels > 1)
        import_lose(e->g, "inputs of the upper gates", NULL,
                    "with attention in model.blocks, the gates of all levels read the model's input");
}

/* ---- wide part and cross layers ---- */

/* Lists, as "a, b", the draft's features that are in the feature group `group` and not in `others`. */
static const char *names_of(struct easyrec *e, struct proto *group, struct proto *others)
{
    struct buffer b = {0};
    for (size_t i = 0; i < e->n_features; i++) {
        if (!easyrec_names(group, e->features[i].name)) continue;
        if (easyrec_names(others, e->features[i].name))
            import_lose(e->g, "feature", e->features[i].name,
                        "both towers use it; the draft keeps it in the user tower only");
        else
            text_entry(&b, b.n ? ", " : "", e->features[i].name, "");
    }
    return guess_take(e->g, &b);
}

/* Lists the features of all groups that are marked WIDE, or "*" if there are none. */
static const char *wide_names(struct easyrec *e)
{
    const char *all = NULL;
    for (struct proto *g = proto_get(e->model, "feature_groups"); g; g = proto_more(g)) {
        bool wide = easyrec_is(g, "wide_deep", "WIDE") | easyrec_is(g, "group_type", "WIDE");
        const char *names = wide ? names_of(e, g, NULL) : "";
        if (*names) all = guess_append(e->g, all, ", ", names);
    }
    return easyrec_either(all, "\"*\"");
}

/* Imports cross layers. DCN v1 has weight vectors instead of matrices, which is rank
 * 1. */
static void import_cross(struct easyrec *e, const char *model)
{
    static const char *const counts[] = {"cross_num", NULL}, *const ranks[] = {"projection_dim", "low_rank", NULL},
                             *const versions[] = {"version", NULL};
    struct guess_plan *p = &e->g->plan;
    const char *cross = proto_find(e->kind, counts), *rank = proto_find(e->kind, ranks);
    const char *version = proto_find(e->kind, versions);
    if (!cross && !proto_get(e->kind, "cross") && !proto_get(e->kind, "cross_tower")) return;
    bool second = !strcmp(model, "dcn_v2") || (version && !strcmp(version, "2"));
    p->cross = number(cross, 3);
    p->cross_rank = !second ? 1 : number(rank, e->torch ? 32 : 0);
}

/* ---- two towers ---- */

/* Translates one tower of a two-tower model into YAML in *out. That text is added to the draft later; until then the
 * draft is an ordinary ranking model. */
static enum status import_side(struct easyrec *e, const char *side, struct proto *group, struct proto *others,
                               const char **out, struct error *err)
{
    struct proto *net = NETWORK_IN(e->kind, guess_print(e->g, "%s_tower", side));
    const char *layers = easyrec_layers(e, net);
    const char *width = easyrec_count(e->kind, "output_dim");
    const char *names = names_of(e, group, others);
    if (width) layers = guess_append(e->g, layers, ", ", width);
    if (!*names || !layers)
        return error_set(err, ST_USAGE, "%s: the %s tower of the DSSM model has no %s", e->file, side,
                         *names ? "layers (hidden_units or output_dim)" : "feature that mtps can import");
    const bool has_hidden_layer = strchr(layers, ',') != NULL; /* The last layer is linear. */
    *out = guess_print(e->g, "{features: [%s], layers: [%s]%s}", names, layers,
                       has_hidden_layer ? easyrec_network_keys(e, net, false) : "");
    return ST_OK;
}

static enum status import_two_tower(struct easyrec *e, struct error *err)
{
    struct guess_plan *p = &e->g->plan;
    const bool is_cosine = easyrec_is(e->kind, "similarity", "COSINE");
    const double x = is_cosine ? easyrec_real(e->kind, "temperature", 0) : 0;
    if (x > 0 && x <= 1000)
        p->temperature = proto_text(e->kind, "temperature");
    else
        import_lose(e->g, "the similarity of model_config.dssm", NULL,
                    "the draft divides a cosine by the default of model.temperature");
    TRY(import_side(e, "item", e->sides[1], e->sides[0], &p->item_tower, err));
    return import_side(e, "user", e->sides[0], NULL, &p->user_tower, err);
}

/* ---- the model ---- */

/* Marks a layer of an EasyRec backbone as imported if the draft's model type has the same layer, such as MLP or FM.
 * Unmarked layers are later reported to the user as not imported. */
static void mark_kept_layers(struct easyrec *e, const char *type)
{
    proto_agree(e->model, "class_name", "MLP");
    if (guess_has_wide_part(&e->g->plan)) proto_agree(e->model, "class_name", "Add");
    if (!strcmp(type, "mmoe")) proto_agree(e->model, "class_name", "MMoE");
    if (!strcmp(type, "fm") || !strcmp(type, "deepfm")) proto_agree(e->model, "class_name", "FM");
}

/* Reports each feature group of the imported model that lacks some imported feature. The draft then differs from the
 * original, because all its networks read all features. Sequence groups, an imported wide group, and sequences that
 * have an encoder are not checked. */
static void check_groups(struct easyrec *e)
{
    for (struct proto *g = proto_get(e->model, "feature_groups"); g; g = proto_more(g)) {
        bool is_wide = easyrec_is(g, "wide_deep", "WIDE") || easyrec_is(g, "group_type", "WIDE");
        if (easyrec_is(g, "group_type", "SEQUENCE") || (is_wide && e->g->plan.wide)) continue;
        size_t i = 0;
        while (i < e->n_features && (e->features[i].has_encoder || easyrec_names(g, e->features[i].name))) i++;
        if (i < e->n_features)
            import_lose(e->g, "feature group", proto_text(g, "group_name"),
                        "every part of the model gets all imported features");
    }
}

enum status easyrec_model(struct easyrec *e, struct error *err)
{
    struct guess_plan *p = &e->g->plan;
    size_t which = e->which;
    assert(e->g->n_tasks > 0 && e->n_features > 0);
    const char *type = type_of_model(e);
    bool several = e->g->n_tasks > 1;
    if (several && !strcmp(type, "dnn")) type = "share_bottom";
    if (!several && (!strcmp(type, "esmm") || !strcmp(type, "aitm"))) type = "dnn";
    p->type = type;
    p->dim = 16;
    if (!e->torch && proto_peek(e->model, name_of_model(e)) && !proto_peek(e->kind, "l2_regularization"))
        import_lose(e->g, "l2_regularization (the default)", NULL, IMPORT_NO_DENSE_L2);
    mark_kept_layers(e, type);
    if (!strcmp(type, "two_tower")) return import_two_tower(e, err);
    p->funnel = !strcmp(type, "esmm") || !strcmp(type, "aitm");
    import_bottom(e, type);
    if (!strcmp(type, "mmoe") || !strcmp(type, "ple")) import_experts(e, !strcmp(type, "ple"));
    if (p->expert || p->funnel || !strcmp(type, "share_bottom")) import_towers(e, type);
    if (!strcmp(type, "wide_deep")) p->wide = wide_names(e);
    if (p->blocks) connect_blocks(e);
    check_groups(e);
    import_cross(e, name_of_model(e));
    if (which == SIZE_MAX)
        import_lose(
            e->g, "model_config", proto_text(e->model, "model_class"),
            "the import does not know this model, so the draft is a plain MLP; write the model in model.blocks");
    else if (models[which].lost)
        import_lose(e->g, "model_config", models[which].name, models[which].lost);
    return ST_OK;
}
