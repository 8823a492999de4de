/* Translates model_config into a model type and its layer sizes. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/import/easyrec.h"
#include "cli/init/guess_impl.h"
#include "cli/init/import/lost_parts.h"
#include "cli/init/write/guess_text.h"
#include "common/base/text/number.h"

/* Known models, by the name of their message or by the model_name of a backbone. `lost` says
 * how the draft differs from the original. */
static const struct {
    const char *name, *type, *lost;
} models[] = {
    {"fm", "fm", NULL},
    {"deepfm", "deepfm", NULL},
    {"wide_and_deep", "wide_deep", NULL},
    {"dcn", "dnn", NULL},
    {"dcn_v1", "dnn", NULL},
    {"dcn_v2", "dnn", NULL},
    {"multi_tower", "dnn",
     "the towers per feature group are replaced by one network over all features"},
    {"multi_tower_din", "dnn",
     "the towers per feature group are replaced by one network over all features"},
    {"dlrm", "deepfm",
     "the dot-product interactions are replaced by a factorization machine"},
    {"fibinet", "deepfm",
     "the SENet field weights and bilinear interactions are replaced by a factorization machine"},
    {"autoint", "dnn", "the self-attention over fields is replaced by an MLP"},
    {"dssm", "two_tower", NULL},
    {"dssm_v2", "two_tower", NULL},
    {"mmoe", "mmoe", NULL},
    {"ple", "ple", NULL},
    {"esmm", "esmm", NULL},
    {"aitm", "aitm", NULL},
    {"dbmtl", "share_bottom", "the connections between task towers are omitted"},
    {"simple_multi_task", "share_bottom", NULL}};

static const char *either(const char *text, const char *other)
{
    return text ? text : other;
}

/* The feature group of a tower: the one that its `input` names, or else the one named
 * like the side. */
static struct proto *side_group(struct easyrec *e, struct proto *tower, const char *side)
{
    const char *input = either(proto_text(tower, "input"), side);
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

/* ---- layers ---- */

/* The hidden_units of m itself, as "512, 256". With `mark`, they count as imported. */
static const char *own_units(struct easyrec *e, struct proto *m, bool mark)
{
    const char *text = NULL;
    uint64_t size;
    for (struct proto *f = m ? m->first : NULL; f; f = f->next) {
        if (strcmp(f->name, "hidden_units") != 0 || !f->text ||
            !number_count(f->text, &size) || size < 1 || size > 65536)
            continue;
        f->used |= mark;
        text = guess_append(e->g, text, ", ", f->text);
    }
    return text;
}

/* Skips final_dnn and its kin. They follow the sum of the model's parts, and mtps has no
 * layers there. */
const char *easyrec_units(struct easyrec *e, struct proto *m)
{
    const char *text = own_units(e, m, true);
    for (struct proto *f = m ? m->first : NULL; f && !text; f = f->next)
        if (!f->text && strncmp(f->name, "final", 5) != 0) text = easyrec_units(e, f);
    return text;
}

/* Marks the networks below m that have these layers as imported. */
static void mark_same_layers(struct easyrec *e, struct proto *m, const char *layers)
{
    const char *own = own_units(e, m, false);
    if (own && !strcmp(own, layers)) own_units(e, m, true);
    for (struct proto *f = m ? m->first : NULL; f; f = f->next)
        if (!f->text) mark_same_layers(e, f, layers);
}

static size_t number(const char *text, size_t otherwise)
{
    return text ? (size_t)strtoul(text, NULL, 10) : otherwise;
}

static void import_experts(struct easyrec *e, bool ple)
{
    static const char *const own[] = {"expert_mlp", "expert_dnn", "experts",
                                      "extraction_networks"};
    struct guess_plan *p = &e->g->plan;
    struct proto *net = proto_get(e->kind, "extraction_networks");
    for (size_t i = 0; i < 4 && !p->expert; i++)
        p->expert = easyrec_units(e, proto_get(e->kind, own[i]));
    p->expert = either(p->expert, "64");
    for (size_t i = 0; i < 4; i++)
        for (struct proto *x = proto_get(e->kind, own[i]); x; x = proto_more(x))
            mark_same_layers(e, x, p->expert);
    p->gates = "";
    if (!ple) {
        const char *n = easyrec_count(e->kind, "num_expert");
        size_t listed = 0;
        for (struct proto *x = proto_get(e->kind, "experts"); x; x = proto_more(x)) {
            proto_text(x, "expert_name");
            listed++;
        }
        p->experts =
            number(either(n, easyrec_count(e->kind, "expert_num")), listed ? listed : 4);
        return;
    }
    const char *each = easyrec_count(net, "expert_num_per_task"),
               *shared = easyrec_count(net, "share_num");
    p->own = number(each, 2);
    p->shared = number(shared, 2);
    for (struct proto *x = net; x; x = proto_more(x)) {
        proto_agree(x, "expert_num_per_task", each);
        proto_agree(x, "share_num", shared);
        p->levels++;
    }
}

/* The shared layers between the inputs and the towers or outputs, or NULL. */
static const char *bottom_of(struct easyrec *e, const char *type)
{
    struct proto *blocks = proto_get(e->model, "backbone");
    struct proto *groups = proto_get(e->kind, "groups");
    bool towers = e->towers[0] != NULL;
    if (!strcmp(type, "fm") || !strcmp(type, "mmoe") || !strcmp(type, "ple")) return NULL;
    if (!strcmp(type, "esmm"))
        return groups && !proto_more(groups) ? easyrec_units(e, groups) : NULL;
    if (blocks) return either(easyrec_units(e, blocks), "256, 128");
    if (towers) {
        const char *own = easyrec_units(e, proto_get(e->kind, "bottom_dnn"));
        return either(own, either(easyrec_units(e, proto_get(e->kind, "bottom_mlp")),
                                  !strcmp(type, "aitm") ? "256, 128" : ""));
    }
    const char *top = easyrec_units(e, proto_get(e->kind, "top_dnn"));
    return either(top, either(easyrec_units(e, e->kind), "256, 128"));
}

/* The first task's tower becomes the default. A task with other layers gets its own
 * entry. */
static void import_towers(struct easyrec *e, const char *type)
{
    struct guess_plan *p = &e->g->plan;
    bool aitm = !strcmp(type, "aitm"); /* needs equal, non-empty towers */
    p->tower = "64";
    for (size_t k = 0; k < e->g->n_tasks && e->towers[k]; k++) {
        struct proto *net = proto_get(e->towers[k], "dnn");
        const char *own =
            own_units(e, net ? net : proto_get(e->towers[k], "mlp"), !aitm || !k);
        if (!k) p->tower = either(own, aitm ? "64" : "");
        if (aitm) mark_same_layers(e, e->towers[k], p->tower);
        if (!k || aitm || !strcmp(either(own, ""), p->tower)) continue;
        easyrec_task_option(e, k, "tower",
                            guess_print(e->g, "{layers: [%s]}", either(own, "")));
    }
}

/* ---- wide part and cross layers ---- */

/* Lists, as "a, b", the draft's features that the group names and `others` does not. */
static const char *names_of(struct easyrec *e, struct proto *group, struct proto *others)
{
    struct buffer b = {0};
    for (size_t i = 0; i < e->n_written; i++) {
        if (!easyrec_names(group, e->written[i])) continue;
        if (easyrec_names(others, e->written[i]))
            import_lose(e->g, "feature", e->written[i],
                        "both towers use it; the draft keeps it in the user tower only");
        else
            text_entry(&b, b.n ? ", " : "", e->written[i], "");
    }
    return guess_take(e->g, &b);
}

/* Lists the features of all groups that are marked WIDE, or "*" if there are none. */
static const char *wide_names(struct easyrec *e)
{
    const char *all = NULL;
    for (struct proto *g = proto_get(e->model, "feature_groups"); g; g = proto_more(g)) {
        bool wide =
            easyrec_is(g, "wide_deep", "WIDE") | easyrec_is(g, "group_type", "WIDE");
        const char *names = wide ? names_of(e, g, NULL) : "";
        if (*names) all = guess_append(e->g, all, ", ", names);
    }
    return either(all, "\"*\"");
}

/* Imports cross layers. DCN v1 has weight vectors instead of matrices, which is rank
 * 1. */
static void import_cross(struct easyrec *e, const char *model)
{
    static const char *const counts[] = {"cross_num", NULL},
                             *const ranks[] = {"projection_dim", "low_rank", NULL},
                             *const versions[] = {"version", NULL};
    struct guess_plan *p = &e->g->plan;
    const char *cross = proto_find(e->kind, counts), *rank = proto_find(e->kind, ranks);
    const char *version = proto_find(e->kind, versions);
    if (!cross) return;
    bool second = !strcmp(model, "dcn_v2") || (version && !strcmp(version, "2"));
    p->cross = number(cross, 0);
    p->cross_rank = !second ? 1 : number(rank, 0);
}

/* ---- two towers ---- */

/* The guess is a plain model until its entries make it this one. */
static enum status import_side(struct easyrec *e, const char *side, struct proto *group,
                               struct proto *others, const char **out, struct error *err)
{
    const char *layers =
        easyrec_units(e, proto_get(e->kind, guess_print(e->g, "%s_tower", side)));
    const char *width = easyrec_count(e->kind, "output_dim");
    const char *names = names_of(e, group, others);
    if (width) layers = guess_append(e->g, layers, ", ", width);
    if (!*names || !layers)
        return error_set(err, ST_USAGE, "%s: the %s tower of the DSSM model has no %s",
                         e->file, side,
                         *names ? "layers (hidden_units or output_dim)"
                                : "feature that mtps can import");
    *out = guess_print(e->g, "{features: [%s], layers: [%s]}", names, layers);
    return ST_OK;
}

static enum status import_two_tower(struct easyrec *e, struct error *err)
{
    struct guess_plan *p = &e->g->plan;
    const char *similarity = proto_text(e->kind, "similarity"), *scale = NULL;
    double x;
    if (similarity && !strcasecmp(similarity, "COSINE"))
        scale = proto_text(e->kind, "temperature");
    else if (similarity) /* The draft lists it as not imported. */
        proto_get(e->kind, "similarity")->used = false;
    if (easyrec_is(e->kind, "simi_func", "INNER_PRODUCT"))
        proto_get(e->kind, "simi_func")->used = false;
    if (scale && number_real(scale, &x) && x > 0 && x <= 1000)
        p->temperature = scale;
    else
        import_lose(
            e->g, "model_config.dssm", NULL,
            "the similarity scale is fixed, not learned; set it with model.temperature");
    TRY(import_side(e, "item", e->sides[1], e->sides[0], &p->item_tower, err));
    return import_side(e, "user", e->sides[0], NULL, &p->user_tower, err);
}

/* ---- the model ---- */

static void import_dropout(struct easyrec *e)
{
    static const char *const drops[] = {"dropout_ratio", NULL};
    const char *drop = proto_find(e->kind, drops);
    double rate;
    if (!drop || !number_real(drop, &rate) || rate <= 0 || rate >= 0.95) return;
    e->g->plan.dropout = rate;
    proto_agree(e->kind, "dropout_ratio", drop);
}

/* A use_bn that is written stays unread, so the draft lists it like any other field. */
static bool has_field(const struct proto *m, const char *name)
{
    for (const struct proto *f = m->first; f; f = f->next)
        if (!strcmp(f->name, name) || has_field(f, name)) return true;
    return false;
}

static void note_batch_norm(struct easyrec *e)
{
    if (e->torch || !has_field(e->model, "hidden_units") || has_field(e->model, "use_bn"))
        return;
    import_lose(e->g, "use_bn: true (the default)", NULL,
                "batch normalization is not supported; `norm: layer` gives layer "
                "normalization");
}

/* Marks the layers of a backbone that the draft's type has too. The others are listed as lost. */
static void mark_kept_layers(struct easyrec *e, const char *type)
{
    proto_agree(e->model, "class_name", "MLP");
    if (guess_has_wide_part(&e->g->plan)) proto_agree(e->model, "class_name", "Add");
    if (!strcmp(type, "mmoe")) proto_agree(e->model, "class_name", "MMoE");
    if (!strcmp(type, "fm") || !strcmp(type, "deepfm"))
        proto_agree(e->model, "class_name", "FM");
}

/* With one deep group, the draft's network reads what the original reads. */
static void mark_only_group(struct easyrec *e)
{
    if (easyrec_repeats(e->model, "feature_groups") != 1) return;
    proto_agree(e->model, "wide_deep", "DEEP");
    proto_agree(e->model, "group_type", "DEEP");
}

enum status easyrec_model(struct easyrec *e, struct error *err)
{
    struct guess_plan *p = &e->g->plan;
    size_t which = e->which;
    assert(e->g->n_tasks > 0 && e->n_written > 0);
    const char *type = which == SIZE_MAX ? "dnn" : models[which].type;
    bool several = e->g->n_tasks > 1;
    if (several && !strcmp(type, "dnn")) type = "share_bottom";
    if (!several && (!strcmp(type, "esmm") || !strcmp(type, "aitm"))) type = "dnn";
    *p = (struct guess_plan){.type = type, .dim = 16};
    note_batch_norm(e);
    mark_kept_layers(e, type);
    mark_only_group(e);
    if (!strcmp(type, "two_tower")) return import_two_tower(e, err);
    p->funnel = !strcmp(type, "esmm") || !strcmp(type, "aitm");
    p->bottom = bottom_of(e, type);
    if (!strcmp(type, "mmoe") || !strcmp(type, "ple"))
        import_experts(e, !strcmp(type, "ple"));
    if (p->expert || p->funnel || !strcmp(type, "share_bottom")) import_towers(e, type);
    if (!strcmp(type, "wide_deep")) p->wide = wide_names(e);
    import_dropout(e);
    import_cross(e, which == SIZE_MAX ? "" : models[which].name);
    if (which == SIZE_MAX)
        import_lose(e->g, "model_config", proto_text(e->model, "model_class"),
                    "this model type is not supported; the draft uses a plain MLP");
    else if (models[which].lost)
        import_lose(e->g, "model_config", models[which].name, models[which].lost);
    return ST_OK;
}
