/* model_config as a model type with its layers. */
#include <stdlib.h>
#include <string.h>

#include "cli/init/import/easyrec.h"
#include "cli/init/guess_impl.h"
#include "cli/init/write/guess_text.h"
#include "common/base/text/number.h"

/* The model's message, or for a backbone of blocks its name. */
static const struct {
    const char *name, *type, *lost;
} models[] = {
    {"fm", "fm", NULL},
    {"deepfm", "deepfm", NULL},
    {"wide_and_deep", "wide_deep", NULL},
    {"dcn", "dnn", NULL},
    {"dcn_v1", "dnn", NULL},
    {"dcn_v2", "dnn", NULL},
    {"multi_tower", "dnn", "a tower for each group: one network reads all of them"},
    {"multi_tower_din", "dnn", "a tower for each group: one network reads all of them"},
    {"dlrm", "deepfm", "the dot products as inputs: a factorisation machine stands in"},
    {"fibinet", "deepfm", "the weights of fields and bilinear interactions"},
    {"autoint", "dnn", "the attention between fields: a network stands in"},
    {"dssm", "two_tower", NULL},
    {"dssm_v2", "two_tower", NULL},
    {"mmoe", "mmoe", NULL},
    {"ple", "ple", NULL},
    {"esmm", "esmm", NULL},
    {"aitm", "aitm", NULL},
    {"dbmtl", "share_bottom", "the paths from task to task"},
    {"simple_multi_task", "share_bottom", NULL}};

static bool is_named(struct proto *model, const char *key, const char *name)
{
    const char *text = proto_text(model, key);
    return text && !strcasecmp(text, name);
}

static const char *either(const char *text, const char *other)
{
    return text ? text : other;
}

/* The group that a side reads: `input` of its tower, else the one of the side's name. */
static struct proto *side_group(struct easyrec *e, struct proto *tower, const char *side)
{
    const char *input = either(proto_text(tower, "input"), side);
    for (struct proto *g = proto_get(e->model, "feature_groups"); g; g = proto_more(g))
        if (is_named(g, "group_name", input)) return g;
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
        if (params && is_named(e->model, "model_name", models[i].name)) return;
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

/* Those of m itself. mark: they are read now. */
static const char *own_units(struct easyrec *e, struct proto *m, bool mark)
{
    const char *text = NULL;
    uint64_t size;
    for (struct proto *f = m ? m->first : NULL; f; f = f->next) {
        if (strcmp(f->name, "hidden_units") != 0 || !f->text ||
            !number_count(f->text, &size) || size < 1 || size > 65536)
            continue;
        f->used |= mark;
        text = guess_print(e->g, "%s%s%s", either(text, ""), text ? ", " : "", f->text);
    }
    return text;
}

/* Depth is that of the file. Final layers are behind the sum of the parts. */
const char *easyrec_units(struct easyrec *e, struct proto *m)
{
    const char *text = own_units(e, m, true);
    for (struct proto *f = m ? m->first : NULL; f && !text; f = f->next)
        if (!f->text && strncmp(f->name, "final", 5) != 0) text = easyrec_units(e, f);
    return text;
}

/* Networks below m of the same layers are told with them. */
static void agree(struct easyrec *e, struct proto *m, const char *layers)
{
    const char *own = own_units(e, m, false);
    if (own && !strcmp(own, layers)) own_units(e, m, true);
    for (struct proto *f = m ? m->first : NULL; f; f = f->next)
        if (!f->text) agree(e, f, layers);
}

static size_t number(const char *text, size_t otherwise)
{
    return text ? (size_t)strtoul(text, NULL, 10) : otherwise;
}

static void take_experts(struct easyrec *e, bool ple)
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
            agree(e, x, p->expert);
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

/* What stands between the inputs and the towers or outputs; NULL: nothing. */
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

/* The first task's tower for all, and an entry for each task whose tower is another. */
static enum status take_towers(struct easyrec *e, const char *type, struct error *err)
{
    struct guess_plan *p = &e->g->plan;
    bool aitm = !strcmp(type, "aitm"); /* its towers are alike, and have layers */
    p->tower = "64";
    for (size_t k = 0; k < e->g->n_tasks && e->towers[k]; k++) {
        struct proto *net = proto_get(e->towers[k], "dnn");
        const char *own =
            own_units(e, net ? net : proto_get(e->towers[k], "mlp"), !aitm || !k);
        if (!k) p->tower = either(own, aitm ? "64" : "");
        if (aitm) agree(e, e->towers[k], p->tower);
        if (!k || aitm || !strcmp(either(own, ""), p->tower)) continue;
        TRY(entries_add(e->more, "tasks", e->g->tasks[k].name, "tower",
                        guess_print(e->g, "{layers: [%s]}", either(own, "")), err));
    }
    return ST_OK;
}

/* ---- parts ---- */

/* "list, name", or "name" without a list; NULL when out of memory. */
static const char *append(struct easyrec *e, const char *list, const char *name)
{
    struct buffer b = {0};
    text_scalar(&b, name);
    const char *text = b.failed ? NULL
                                : guess_print(e->g, "%s%s%s", either(list, ""),
                                              list ? ", " : "", b.text);
    buffer_close(&b);
    return text;
}

/* "a, b": the draft's features that the group names, without those of `others`; NULL: none. */
static enum status names_of(struct easyrec *e, struct proto *group, struct proto *others,
                            const char **out, struct error *err)
{
    *out = NULL;
    for (size_t i = 0; i < e->n_written; i++) {
        if (!easyrec_names(group, e->written[i])) continue;
        if (easyrec_names(others, e->written[i])) {
            TRY(easyrec_lose(e, "feature", e->written[i],
                             "on both sides: it is the user's alone", err));
            continue;
        }
        *out = append(e, *out, e->written[i]);
        if (!*out) return guess_no_memory(err);
    }
    return ST_OK;
}

/* Names in groups of the wide part: wide_deep or group_type is WIDE. */
static enum status wide_names(struct easyrec *e, const char **out, struct error *err)
{
    *out = NULL;
    for (struct proto *g = proto_get(e->model, "feature_groups"); g; g = proto_more(g)) {
        bool wide = is_named(g, "wide_deep", "WIDE") | is_named(g, "group_type", "WIDE");
        const char *names = NULL;
        if (wide) TRY(names_of(e, g, NULL, &names, err));
        if (names && *out) names = guess_print(e->g, "%s, %s", *out, names);
        if (names) *out = names;
    }
    if (!*out) *out = "\"*\"";
    return ST_OK;
}

/* Cross layers; those of the first version have vectors for matrices. */
static void take_cross(struct easyrec *e, const char *model)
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

static enum status add_side(struct easyrec *e, const char *side, struct proto *tower,
                            struct proto *group, struct proto *others, struct error *err)
{
    const char *names, *layers = easyrec_units(e, tower);
    const char *width = easyrec_count(e->kind, "output_dim");
    TRY(names_of(e, group, others, &names, err));
    if (!names || (!layers && !width))
        return error_set(err, ST_USAGE, "%s: dssm has no features or no layers for '%s'",
                         e->file, side);
    return entries_add(e->more, "model", side, NULL,
                       guess_print(e->g, "{features: [%s], layers: [%s%s%s]}", names,
                                   either(layers, ""), layers && width ? ", " : "",
                                   either(width, "")),
                       err);
}

/* The guess is a plain model until its entries make it this one. */
static enum status take_sides(struct easyrec *e, struct error *err)
{
    struct proto *user = proto_get(e->kind, "user_tower"),
                 *item = proto_get(e->kind, "item_tower");
    e->g->plan.type = "lr";
    e->g->plan.bottom = NULL;
    TRY(entries_add(e->more, "model", "type", NULL, "two_tower", err));
    const char *similarity = proto_text(e->kind, "similarity"), *scale = NULL;
    double x;
    if (similarity && !strcasecmp(similarity, "COSINE"))
        scale = proto_text(e->kind, "temperature");
    else if (similarity) /* named as not taken over */
        proto_get(e->kind, "similarity")->used = false;
    if (is_named(e->kind, "simi_func", "INNER_PRODUCT"))
        proto_get(e->kind, "simi_func")->used = false;
    if (scale && number_real(scale, &x) && x > 0 && x <= 1000)
        TRY(entries_add(e->more, "model", "temperature", NULL, scale, err));
    else
        TRY(easyrec_lose(e, "model_config.dssm", "",
                         "the scale of the similarity is not "
                         "learnt: see model.temperature",
                         err));
    /* Entries go behind the first line: the last one stands on top. */
    TRY(add_side(e, "item", item, e->sides[1], e->sides[0], err));
    return add_side(e, "user", user, e->sides[0], NULL, err);
}

/* ---- the whole ---- */

static void take_dropout(struct easyrec *e)
{
    static const char *const drops[] = {"dropout_ratio", NULL};
    const char *drop = proto_find(e->kind, drops);
    double share;
    if (!drop || !number_real(drop, &share) || share <= 0 || share >= 0.95) return;
    e->g->plan.dropout = share;
    proto_agree(e->kind, "dropout_ratio", drop);
}

enum status easyrec_model(struct easyrec *e, struct error *err)
{
    struct guess_plan *p = &e->g->plan;
    size_t which = e->which;
    const char *type = which == SIZE_MAX ? "dnn" : models[which].type;
    bool several = e->g->n_tasks > 1;
    if (several && !strcmp(type, "dnn")) type = "share_bottom";
    if (!several && (!strcmp(type, "esmm") || !strcmp(type, "aitm"))) type = "dnn";
    *p = (struct guess_plan){.type = type, .dim = 16};
    if (!strcmp(type, "two_tower")) return take_sides(e, err);
    p->funnel = !strcmp(type, "esmm") || !strcmp(type, "aitm");
    p->bottom = bottom_of(e, type);
    if (!strcmp(type, "mmoe") || !strcmp(type, "ple"))
        take_experts(e, !strcmp(type, "ple"));
    if (p->expert || p->funnel || !strcmp(type, "share_bottom"))
        TRY(take_towers(e, type, err));
    if (!strcmp(type, "wide_deep")) TRY(wide_names(e, &p->wide, err));
    take_dropout(e);
    take_cross(e, which == SIZE_MAX ? "" : models[which].name);
    if (which == SIZE_MAX)
        return easyrec_lose(e, "model_config", proto_text(e->model, "model_class"),
                            "this model has no counterpart: a network stands in", err);
    return models[which].lost ? easyrec_lose(e, "model_config", models[which].name,
                                             models[which].lost, err)
                              : ST_OK;
}
