/* Translates EasyRec's encoders of sequence features. A *group* names some sequences and, for attention, their
 * target features. If each sequence has a matching target, as clicked items have the candidate item, it gets `pool:
 * attention`. Otherwise, as with a sequence of the items' ages, the group's sequences are concatenated element by
 * element in one block. */
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/import/easyrec_feature.h"
#include "cli/init/import/lost_parts.h"
#include "cli/init/write/guess_text.h"

enum { USUAL_MAX_LEN = 100 }; /* the default length of a sequence, since a block needs a limit */

enum encoder_kind { ENCODER_UNKNOWN, ENCODER_POOLING, ENCODER_DIN, ENCODER_DOT };

struct sequence_group {
    const char *name;
    struct proto *own, *encoder; /* the messages of the group and of its encoder (or NULL) */
    enum encoder_kind kind;
    struct easyrec_feature **lists, **targets; /* the sequences and targets; each array has room for all features */
    size_t n_lists, n_targets;
};

struct sequence_blocks {
    struct buffer entries; /* the YAML under model.blocks */
    struct buffer outputs; /* the names of the attention blocks, each after ", " */
    size_t n;
};

/* ---- members and encoders ---- */

static void find_members(struct easyrec *e, struct sequence_group *s)
{
    s->n_lists = s->n_targets = 0;
    for (struct easyrec_feature *f = e->features; f < e->features + e->n_features; f++) {
        if (!easyrec_names(s->own, f->name)) continue;
        if (!f->sequence)
            s->targets[s->n_targets++] = f;
        else if (!f->has_encoder)
            s->lists[s->n_lists++] = f;
        else
            import_lose(e->g, "second encoder of", f->name, "the draft pools a sequence once, as its first group says");
    }
}

static bool reads_group(struct proto *encoder, const char *group)
{
    return encoder && (!proto_peek(encoder, "input") || easyrec_is(encoder, "input", group));
}

/* Finds the encoder of a sequence group. It stands beside the group, in `parent`, or it is a tower of the model. */
static void find_encoder(struct easyrec *e, struct proto *parent, struct sequence_group *s)
{
    static const char *const names[] = {
        [ENCODER_POOLING] = "pooling_encoder", [ENCODER_DIN] = "din_encoder", [ENCODER_DOT] = "simple_attention"};
    for (struct proto *x = proto_get(parent, "sequence_encoders"); x; x = proto_more(x))
        for (s->kind = ENCODER_POOLING; s->kind <= ENCODER_DOT; s->kind++) {
            s->encoder = proto_peek(x, names[s->kind]);
            if (reads_group(s->encoder, s->name)) return;
        }
    s->kind = ENCODER_DIN;
    for (s->encoder = proto_get(e->kind, "din_towers"); s->encoder; s->encoder = proto_more(s->encoder))
        if (reads_group(s->encoder, s->name)) return;
    s->encoder = strcmp(s->own->name, "sequence_features") ? NULL : s->own;
    if (!s->encoder) s->kind = ENCODER_UNKNOWN;
}

/* Returns the attention target of the sequence feature `name`, or NULL. EasyRec's seq_att_map {key: ... hist_seq:
 * ...} gives it: the i-th `key` is the target of the i-th `hist_seq`. */
static const char *key_of(struct proto *group, const char *name)
{
    for (struct proto *m = proto_get(group, "seq_att_map"); m; m = proto_more(m)) {
        struct proto *key = proto_get(m, "key"), *list = proto_get(m, "hist_seq");
        for (; key && list; key = proto_more(key), list = proto_more(list))
            if (list->text && !strcmp(list->text, name)) return key->text;
    }
    return NULL;
}

/* Returns the attention target whose id is of the same kind as the items of the sequence `list`, or NULL. */
static struct easyrec_feature *partner_of(const struct sequence_group *s, const struct easyrec_feature *list)
{
    const char *name = list->member ? list->member : key_of(s->own, list->name);
    for (size_t i = 0; name && list->form == IMPORT_IDS && i < s->n_targets; i++)
        if (!strcmp(s->targets[i]->name, name) && easyrec_type_has(s->targets[i], "id")) return s->targets[i];
    return NULL;
}

/* The keys of the attention network, each after ", ". */
static const char *network_keys(struct easyrec *e, const struct sequence_group *s)
{
    struct proto *net = easyrec_network(s->encoder ? s->encoder : s->own);
    if (!net && !s->encoder) net = proto_find_message(e->model, "attn_mlp");
    const char *layers = easyrec_hidden_layers(e, net), *activation = easyrec_activation(net);
    if (!layers) return s->encoder == s->own ? ", layers: [128, 64, 32]" : "";
    return guess_print(e->g, ", layers: [%s]%s%s", *layers ? layers : "1", activation ? ", activation: " : "",
                       activation ? activation : "");
}

/* ---- the three ways to pool ---- */

static void limit_length(struct easyrec_feature *f, const char *text)
{
    size_t n = text ? strtoul(text, NULL, 10) : 0;
    if (n && (!f->max_len || n < f->max_len)) f->max_len = n;
}

static void pool_plainly(struct sequence_group *s)
{
    bool sums = easyrec_is(s->encoder, "pooling_type", "sum");
    proto_agree(s->encoder, "pooling_type", "mean");
    for (size_t i = 0; i < s->n_lists; i++) s->lists[i]->pool = sums ? "sum" : "mean";
}

static void attend_apart(struct easyrec *e, struct sequence_group *s)
{
    for (size_t i = 0; i < s->n_lists; i++) {
        struct easyrec_feature *f = s->lists[i], *target = partner_of(s, f);
        if (!target) {
            import_lose(e->g, "encoder of", f->name,
                        "the draft takes the sum or the mean of this sequence; write "
                        "the encoder in model.blocks");
            continue;
        }
        struct buffer b = {0};
        text_entry(&b, "{attention: {target: ", target->name, network_keys(e, s));
        buffer_puts(&b, "}}");
        f->pool = guess_take(e->g, &b);
        target->is_target = true;
        import_lose(e->g, "encoder of the group", s->name,
                    "in the draft, each sequence attends to one target id alone, by a "
                    "network without a softmax");
    }
}

static void put_names(struct buffer *b, struct easyrec_feature *const *features, size_t n)
{
    for (size_t i = 0; i < n; i++) text_entry(b, i ? ", " : "", features[i]->name, "");
}

static void attend_together(struct easyrec *e, struct sequence_group *s, struct sequence_blocks *blocks)
{
    struct buffer *b = &blocks->entries;
    const size_t k = ++blocks->n;
    size_t longest = 0;
    for (size_t i = 0; i < s->n_lists; i++) {
        s->lists[i]->is_in_block = true;
        limit_length(s->lists[i], easyrec_count(s->lists[i]->sequence, "sequence_length"));
        if (s->lists[i]->max_len > longest) longest = s->lists[i]->max_len;
    }
    for (size_t i = 0; i < s->n_lists; i++) {
        if (s->lists[i]->max_len) continue;
        s->lists[i]->max_len = longest ? longest : USUAL_MAX_LEN;
        import_lose(e->g, "unlimited length of", s->lists[i]->name,
                    "attention over several lists needs a limit; check max_len in the draft");
    }
    buffer_printf(b, "    - {name: group%zu_items, sequence: {newest: first}, of: [", k);
    put_names(b, s->lists, s->n_lists);
    buffer_printf(b, "]}\n    - {name: group%zu_attention, attention: {target: [", k);
    put_names(b, s->targets, s->n_targets);
    buffer_printf(b, "]%s}}\n", s->kind == ENCODER_DOT ? ", score: dot" : network_keys(e, s));
    buffer_printf(&blocks->outputs, ", group%zu_attention", k);
    import_lose(e->g, "attention weights of the group", s->name,
                s->kind == ENCODER_DOT ? "the draft scales the dot products before the softmax"
                                       : "the draft's attention network has no softmax");
}

/* ---- groups ---- */

/* Whether the group's sequences need an attention block in model.blocks, because `pool: attention` on each feature
 * cannot express them. That is so if some sequence has no matching target. The exception is a list of ids in a
 * sequence_feature whose other members have targets: it is simply pooled. */
static bool needs_block(const struct sequence_group *s)
{
    if (s->kind != ENCODER_DIN) return s->kind == ENCODER_DOT;
    bool has_pair = false;
    for (size_t i = 0; i < s->n_lists; i++) {
        const struct easyrec_feature *f = s->lists[i];
        if (!f->partner && (!f->member || f->form != IMPORT_IDS)) return true;
        has_pair |= f->partner != NULL;
    }
    return !has_pair;
}

static void import_group(struct easyrec *e, struct proto *parent, struct sequence_group *s,
                         struct sequence_blocks *blocks)
{
    const char *name = proto_text(s->own, "group_name");
    s->name = name ? name : s->own->name;
    find_members(e, s);
    if (!s->n_lists) return;
    find_encoder(e, parent, s);
    if (s->encoder) s->encoder->used = true;
    proto_get(s->encoder, "name");
    for (size_t i = 0; i < s->n_lists; i++) {
        struct easyrec_feature *f = s->lists[i];
        f->has_encoder = true;
        f->partner = s->kind == ENCODER_POOLING ? NULL : partner_of(s, f);
        limit_length(f, easyrec_count(s->encoder, "max_seq_length"));
    }
    if (s->kind == ENCODER_POOLING)
        pool_plainly(s);
    else if (needs_block(s) && s->n_targets && easyrec_takes_blocks(e))
        attend_together(e, s, blocks);
    else
        attend_apart(e, s);
}

static void import_groups(struct easyrec *e, struct proto *m, struct sequence_group *s, struct sequence_blocks *blocks)
{
    for (struct proto *f = m->first; f; f = f->next) {
        s->own = f;
        if (!strcmp(f->name, "sequence_groups") || proto_peek(f, "seq_att_map") ||
            easyrec_is(f, "group_type", "SEQUENCE") || easyrec_is(f, "group_type", "JAGGED_SEQUENCE"))
            import_group(e, m, s, blocks);
        else
            import_groups(e, f, s, blocks);
    }
}

void easyrec_sequences(struct easyrec *e)
{
    struct sequence_group s = {.lists = arena_take(e->g->arena, e->n_features, sizeof(struct easyrec_feature *)),
                               .targets = arena_take(e->g->arena, e->n_features, sizeof(struct easyrec_feature *))};
    struct sequence_blocks blocks = {0};
    if (!s.lists || !s.targets) return; /* guess_status() reports the arena's failure */
    for (struct easyrec_feature *f = e->features; f < e->features + e->n_features; f++)
        limit_length(f,
                     e->torch ? easyrec_count(f->sequence, "sequence_length") : easyrec_count(f->own, "max_seq_len"));
    import_groups(e, e->model, &s, &blocks);
    if (!blocks.n) return;
    s.n_lists = 0;
    for (struct easyrec_feature *f = e->features; f < e->features + e->n_features; f++)
        if (f->is_in_block) s.lists[s.n_lists++] = f;
    buffer_printf(&blocks.entries, "    - {name: " EASYREC_INPUT ", concat: [\"*\"%s], except: [",
                  guess_take(e->g, &blocks.outputs));
    put_names(&blocks.entries, s.lists, s.n_lists);
    buffer_puts(&blocks.entries, "]}\n");
    e->g->plan.blocks = guess_take(e->g, &blocks.entries);
}
