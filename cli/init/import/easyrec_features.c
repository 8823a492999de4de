/* Features of EasyRec's and TorchEasyRec's configurations as entries of `features:`. */
#include <stdio.h>
#include <string.h>

#include "cli/init/import/easyrec.h"
#include "cli/init/guess_impl.h"
#include "cli/init/write/guess_text.h"
#include "common/base/text/number.h"

/* More boundaries than these become as many buckets of equal size. */
enum { MOST_BOUNDARIES = 32 };

/* What a feature is, with the history that it belongs to. */
struct feature {
    struct proto *own;      /* its message */
    struct proto *sequence; /* sequence_feature around it; NULL: none */
    const char *type, *name, *column;
    bool torch; /* of TorchEasyRec, whose defaults are others */
};

/* ---- features by name ---- */

/* id_feature {...} of TorchEasyRec, or the message itself with feature_type. */
static struct feature feature_of(struct proto *f)
{
    const char *type = proto_text(f, "feature_type");
    if (type || !f->first || f->first->text)
        return (struct feature){.own = f, .type = type ? type : "IdFeature"};
    f->first->used = true;
    return (struct feature){.own = f->first, .type = f->first->name, .torch = true};
}

/* The column: input_names of EasyRec, "user:age" of TorchEasyRec. */
static const char *column_of(struct proto *f, const char *name)
{
    const char *column = proto_text(f, "input_names"),
               *side = proto_text(f, "expression");
    if (!column && side) column = strrchr(side, ':') ? strrchr(side, ':') + 1 : side;
    return column ? column : name;
}

static struct proto *first_feature(struct easyrec *e)
{
    struct proto *f = proto_get(e->root, "feature_configs");
    return f ? f : proto_get(proto_get(e->root, "feature_config"), "features");
}

/* The id feature of this name outside of histories; NULL: none. */
static struct proto *find_id(struct easyrec *e, const char *name)
{
    for (struct proto *f = first_feature(e); f; f = proto_more(f)) {
        struct feature x = feature_of(f);
        const char *own = proto_text(x.own, "feature_name");
        if (!own) own = column_of(x.own, NULL);
        if (own && !strcmp(own, name) && strcasestr(x.type, "id") &&
            !strcasestr(x.type, "sequence"))
            return x.own;
    }
    return NULL;
}

/* Is the feature named below m: in a group, or with the histories that attention weighs?
 * Depth is that of the file. */
bool easyrec_names(struct proto *m, const char *name)
{
    bool found = false;
    for (struct proto *f = m ? m->first : NULL; f; f = f->next) {
        if (f->text &&
            (!strcmp(f->name, "feature_names") || !strcmp(f->name, "hist_seq") ||
             (!strcmp(f->name, "key") && !strcmp(m->name, "seq_att_map"))) &&
            !strcmp(f->text, name))
            found = f->used = true;
        found |= easyrec_names(f, name);
    }
    return found;
}

/* Without groups all features are read; two towers read theirs alone. */
static bool is_read(struct easyrec *e, const char *name)
{
    if (e->sides[0] && e->sides[1])
        return easyrec_names(e->sides[0], name) | easyrec_names(e->sides[1], name);
    return easyrec_names(e->model, name) || !proto_get(e->model, "feature_groups");
}

/* The id that a history is weighed against, seq_att_map {key: ... hist_seq: ...}: the first
 * history with the first key, the second with the second. */
static const char *target_of(struct proto *m, const char *name)
{
    for (struct proto *f = m ? m->first : NULL; f; f = f->next) {
        struct proto *key = strcmp(f->name, "seq_att_map") ? NULL : proto_get(f, "key");
        for (struct proto *h = key ? proto_get(f, "hist_seq") : NULL; h;
             h = proto_more(h)) {
            if (h->text && !strcmp(h->text, name)) return key->text;
            struct proto *next = proto_more(key);
            if (next) key = next;
        }
        const char *below = f->text ? NULL : target_of(f, name);
        if (below) return below;
    }
    return NULL;
}

/* Does a group below m name both? Depth is that of the file. */
static bool are_together(const struct proto *m, const char *one, const char *other)
{
    bool first = false, second = false, below = false;
    for (const struct proto *f = m ? m->first : NULL; f; f = f->next) {
        bool name = f->text && !strcmp(f->name, "feature_names");
        first |= name && !strcmp(f->text, one);
        second |= name && !strcmp(f->text, other);
        below |= are_together(f, one, other);
    }
    return below || (first && second);
}

/* Is a history of TorchEasyRec weighed against this id? They are in one group then. */
static bool is_target(struct easyrec *e, const char *name)
{
    for (struct proto *f = first_feature(e); f; f = proto_more(f)) {
        struct proto *sequence = feature_of(f).own;
        const char *first = proto_text(sequence, "sequence_name");
        for (struct proto *s = first ? proto_get(sequence, "features") : NULL; s;
             s = proto_more(s)) {
            struct feature x = feature_of(s);
            const char *own = proto_text(x.own, "feature_name");
            if (!own) own = column_of(x.own, NULL);
            if (!own || strcmp(own, name) != 0) continue;
            const char *whole = guess_print(e->g, "%s__%s", first, own);
            if (whole && are_together(e->model, whole, own)) return true;
        }
    }
    return false;
}

/* ---- one entry ---- */

static void put(struct buffer *b, const char *key, const char *text)
{
    buffer_printf(b, ", %s: ", key);
    text_scalar(b, text);
}

static void open_entry(struct easyrec *e, const struct feature *f)
{
    struct buffer *b = &e->features;
    e->written[e->n_written++] = f->name;
    buffer_puts(b, "  - {name: ");
    text_scalar(b, f->name);
}

static size_t n_fields(struct proto *m, const char *name)
{
    size_t n = 0;
    for (struct proto *x = proto_get(m, name); x; x = proto_more(x)) n++;
    return n;
}

/* What stands for a missing number: the feature's, or that of its column. */
static const char *default_of(struct easyrec *e, const struct feature *f)
{
    double x;
    const char *text = proto_text(f->own, "default_value");
    for (struct proto *c = proto_get(e->data, "input_fields"); c && !text;
         c = proto_more(c)) {
        const char *name = proto_text(c, "input_name");
        if (name && !strcmp(name, f->column)) text = proto_text(c, "default_val");
    }
    return text && number_real(text, &x) ? text : "mean";
}

/* The value of "method=minmax,min=2.1,max=2.2" at a name; false: none. */
static bool setting(const char *text, const char *name, double *out)
{
    size_t n = strlen(name);
    for (const char *at = text; at; at = strchr(at, ',') ? strchr(at, ',') + 1 : NULL) {
        if (strncmp(at, name, n) != 0 || at[n] != '=') continue;
        char value[64];
        snprintf(value, sizeof value, "%.*s", (int)strcspn(at + n + 1, ","), at + n + 1);
        return number_real(value, out);
    }
    return false;
}

/* What is taken off the number, and what it is divided by then; false: nothing. */
static bool range_of(const struct feature *f, double *off, double *by)
{
    struct proto *normalizer = proto_get(f->own, "normalizer");
    const char *text = normalizer ? normalizer->text : NULL;
    *off = *by = 0;
    if (text && !strncmp(text, "method=minmax", 13) && setting(text, "min", off) &&
        setting(text, "max", by))
        *by -= *off;
    else if (text && !strncmp(text, "method=zscore", 13) && setting(text, "mean", off))
        (void)setting(text, "standard_deviation", by);
    if (normalizer) {
        normalizer->used = *by > 0; /* else it is named as not taken over */
        return normalizer->used;
    }
    const char *low = proto_text(f->own, "min_val"),
               *high = proto_text(f->own, "max_val");
    if (!high || !number_real(high, by) || (low && !number_real(low, off))) return false;
    *by -= *off;
    return *by > 0;
}

/* How many boundaries the number has reached. */
static enum status put_boundaries(struct easyrec *e, const struct feature *f, size_t n,
                                  const char *number, struct error *err)
{
    struct buffer *b = &e->features;
    double x;
    if (n > MOST_BOUNDARIES) {
        if (strcmp(f->column, f->name) != 0) put(b, "column", f->column);
        buffer_printf(b, ", bucketize: %zu", n + 1);
        return easyrec_lose(e, "boundaries of", f->name,
                            "they are many: as many buckets of equal size stand in", err);
    }
    const char *text = "";
    for (struct proto *v = proto_get(f->own, "boundaries"); v && text; v = proto_more(v))
        if (v->text && number_real(v->text, &x))
            text = guess_print(e->g, "%s%s(%s >= %s)", text, *text ? " + " : "", number,
                               v->text);
    if (!text) return guess_no_memory(err);
    put(b, "expr", text);
    return ST_OK;
}

static void put_table(struct easyrec *e, const struct feature *f, const char *table)
{
    const char *dim = easyrec_count(f->own, "embedding_dim");
    if (table) put(&e->features, "table", table);
    if (dim) buffer_printf(&e->features, ", dim: %s", dim);
}

static enum status add_number(struct easyrec *e, const struct feature *f,
                              struct error *err)
{
    size_t boundaries = n_fields(f->own, "boundaries");
    double off, by, missing;
    bool ranged = range_of(f, &off, &by);
    const char *number = guess_quoted(e->g, f->column);
    if (ranged && off != 0)
        number = guess_print(e->g, "(%s %c %.9g) / %.9g", number, off < 0 ? '+' : '-',
                             off < 0 ? -off : off, by);
    else if (ranged)
        number = guess_print(e->g, "%s / %.9g", number, by);
    if (!number) return guess_no_memory(err);
    open_entry(e, f);
    if (boundaries) {
        TRY(put_boundaries(e, f, boundaries, number, err));
        put_table(e, f, proto_text(f->own, "embedding_name"));
    } else if (ranged) {
        const char *otherwise = default_of(e, f);
        put(&e->features, "expr", number);
        buffer_puts(&e->features, ", kind: dense, default: ");
        if (number_real(otherwise, &missing))
            buffer_printf(&e->features, "%.9g", (missing - off) / by);
        else
            buffer_puts(&e->features, otherwise);
    } else {
        if (strcmp(f->column, f->name) != 0) put(&e->features, "column", f->column);
        buffer_printf(&e->features,
                      ", kind: dense, default: %s, transform: [standardize]",
                      default_of(e, f));
        TRY(easyrec_lose(e, "numbers as they are", NULL,
                         "those without a range are standardized", err));
    }
    buffer_puts(&e->features, "}\n");
    return ST_OK;
}

/* Ids of several columns as one. */
static void add_combination(struct easyrec *e, const struct feature *f)
{
    const char *key = proto_get(f->own, "input_names") ? "input_names" : "expression";
    const char *text = "concat(";
    for (struct proto *x = proto_get(f->own, key); x && text; x = proto_more(x)) {
        if (!x->text) continue;
        const char *column = strrchr(x->text, ':') ? strrchr(x->text, ':') + 1 : x->text;
        text = guess_print(e->g, "%s%s%s", text, text[7] ? ", \"_\", " : "",
                           guess_quoted(e->g, column));
    }
    text = text ? guess_print(e->g, "%s)", text) : NULL;
    open_entry(e, f);
    if (text)
        put(&e->features, "expr", text);
    else
        e->features.failed = true;
    put_table(e, f, proto_text(f->own, "embedding_name"));
    buffer_puts(&e->features, "}\n");
}

/* What parts the ids of a cell; NULL: it holds one. */
static const char *separator_of(struct easyrec *e, const struct feature *f)
{
    const char *own = NULL;
    if (f->sequence || (f->torch && strcasestr(f->type, "sequence"))) {
        own = proto_text(f->sequence ? f->sequence : f->own, "sequence_delim");
        return own ? own : ";";
    }
    if (!f->torch) {
        if (!strcasestr(f->type, "tag") && !strcasestr(f->type, "sequence")) return NULL;
        own = proto_text(f->own, "separator");
        return own ? own : "|";
    }
    const char *dim = easyrec_count(f->own, "value_dim"); /* 0: any number of values */
    if ((dim && !strcmp(dim, "1")) || is_target(e, f->name)) return NULL;
    own = proto_text(f->own, "separator");
    if (own) return own;
    /* Rows that have been through feature generation are parted otherwise. */
    const char *mode = proto_text(e->data, "fg_mode"),
               *old = proto_text(e->data, "fg_encoded"), /* before fg_mode */
                   *encoded = proto_text(e->data, "fg_encoded_multival_sep");
    bool raw = mode ? strcmp(mode, "FG_NONE") != 0 : old && !strcasecmp(old, "false");
    return raw ? "\x1d" : encoded ? encoded : "\x03";
}

static void put_pool(struct easyrec *e, const struct feature *f)
{
    static const char *const types[] = {"pooling_type", NULL};
    const char *pool = f->sequence ? proto_find(e->model, types) : NULL;
    if (!pool && f->sequence) pool = "mean";
    if (!pool) pool = proto_text(f->own, f->torch ? "pooling" : "combiner");
    if (!pool) pool = f->torch ? "sum" : "mean"; /* as their schemas say */
    if (!strcmp(pool, "mean") || !strcmp(pool, "sqrtn"))
        buffer_printf(&e->features, ", pool: %s", pool);
    else if (strcmp(pool, "sum") != 0 && !f->sequence) /* named as not taken over */
        proto_get(f->own, f->torch ? "pooling" : "combiner")->used = false;
}

/* The first message of this name anywhere below m. Depth is that of the file. */
static struct proto *find_message(struct proto *m, const char *name)
{
    for (struct proto *f = m ? m->first : NULL; f; f = f->next) {
        if (f->text) continue;
        if (!strcmp(f->name, name)) return f;
        struct proto *below = find_message(f, name);
        if (below) return below;
    }
    return NULL;
}

/* Layers of the network that weighs histories, without its output; NULL: not written. All
 * histories have the first one's. */
static const char *attention_layers(struct easyrec *e)
{
    static const char *const names[] = {"attn_mlp", "din_towers", "seq_dnn"};
    const char *layers = NULL;
    for (size_t i = 0; i < 3 && !layers; i++)
        layers = easyrec_units(e, find_message(e->model, names[i]));
    const char *last = layers ? strrchr(layers, ',') : NULL;
    if (!last || strcmp(last, ", 1") != 0) return layers;
    return guess_print(e->g, "%.*s", (int)(last - layers), layers);
}

/* A history whose rows are weighed against the target's. */
static void put_attention(struct easyrec *e, const struct feature *f, const char *target,
                          struct proto *of)
{
    struct buffer *b = &e->features;
    const char *table = proto_text(of, "embedding_name");
    proto_agree(f->own, "embedding_name", table);
    proto_agree(f->own, "embedding_dim", proto_text(of, "embedding_dim"));
    buffer_puts(b, ", pool: {attention: {target: ");
    text_scalar(b, target);
    const char *layers = attention_layers(e);
    if (layers) buffer_printf(b, ", layers: [%s]", layers);
    buffer_puts(b, "}}");
    put(b, "table", table ? table : target);
}

/* An id, or a list of them. */
static void add_ids(struct easyrec *e, const struct feature *f, const char *target)
{
    struct buffer *b = &e->features;
    const char *separator = separator_of(e, f);
    const char *length = easyrec_count(f->sequence ? f->sequence : f->own,
                                       f->torch ? "sequence_length" : "max_seq_len");
    open_entry(e, f);
    if (strcmp(f->column, f->name) != 0) put(b, "column", f->column);
    if (separator) {
        const char *weighted = f->torch ? proto_text(f->own, "weighted") : NULL;
        const char *weights = f->torch ? NULL : proto_text(f->own, "kv_separator");
        if (weighted && !strcasecmp(weighted, "true")) weights = ":";
        put(b, "split", separator);
        if (weights && *weights) put(b, "weight_split", weights);
        if (length) buffer_printf(b, ", max_len: %s", length);
    }
    struct proto *of = target && separator ? find_id(e, target) : NULL;
    if (of) {
        put_attention(e, f, target, of);
    } else {
        if (separator) put_pool(e, f);
        put_table(e, f, proto_text(f->own, "embedding_name"));
    }
    buffer_puts(b, "}\n");
}

/* A feature that the draft has not: one line stands for all that it says. */
static enum status leave(struct easyrec *e, const struct feature *f, const char *why,
                         struct error *err)
{
    proto_mark(f->own);
    return easyrec_lose(e, "feature", f->name, why, err);
}

static enum status add(struct easyrec *e, const struct feature *f, const char *target,
                       struct error *err)
{
    bool number = strcasestr(f->type, "raw");
    const char *width = easyrec_count(f->own, "raw_input_dim");
    if (!width) width = easyrec_count(f->own, "value_dim");
    if (strcasestr(f->type, "combo")) {
        add_combination(e, f);
    } else if (number && (f->sequence || strcasestr(f->type, "sequence"))) {
        return leave(e, f, "numbers of a history have no counterpart", err);
    } else if (number && width && strcmp(width, "1") != 0) {
        return leave(e, f, "a vector in one cell has no counterpart", err);
    } else if (number) {
        return add_number(e, f, err);
    } else if (strcasestr(f->type, "id") || strcasestr(f->type, "tag") ||
               strcasestr(f->type, "sequence")) {
        add_ids(e, f, target);
    } else {
        return leave(e, f, "this kind has no counterpart", err);
    }
    return ST_OK;
}

/* click_seq {adgroup_id, brand}: a column click_seq__adgroup_id, weighed against the
 * adgroup_id of the row when the model reads that, too. */
static enum status add_sequence(struct easyrec *e, struct proto *sequence,
                                struct error *err)
{
    const char *name = proto_text(sequence, "sequence_name");
    for (struct proto *f = proto_get(sequence, "features"); f; f = proto_more(f)) {
        struct feature x = feature_of(f);
        const char *own = proto_text(x.own, "feature_name");
        if (!own) own = column_of(x.own, NULL);
        if (!own || !name) continue;
        (void)column_of(x.own, NULL); /* the sequence's name is before it in the data */
        x.sequence = sequence;
        x.name = x.column = guess_print(e->g, "%s__%s", name, own);
        if (!x.name) return guess_no_memory(err);
        if (!is_read(e, x.name)) {
            TRY(leave(e, &x, "no group of the model reads it", err));
            continue;
        }
        bool known = are_together(e->model, x.name, own) && find_id(e, own);
        TRY(add(e, &x, known ? own : NULL, err));
    }
    return ST_OK;
}

enum status easyrec_features(struct easyrec *e, struct error *err)
{
    for (struct proto *f = first_feature(e); f; f = proto_more(f)) {
        struct feature x = feature_of(f);
        if (proto_get(x.own, "sequence_name") && proto_get(x.own, "features")) {
            TRY(add_sequence(e, x.own, err));
            continue;
        }
        x.name = proto_text(x.own, "feature_name");
        x.column = column_of(x.own, x.name);
        if (!x.name) x.name = x.column;
        if (!x.name) {
            TRY(easyrec_lose(e, "feature", x.type, "it has no name", err));
            continue;
        }
        const char *target = target_of(e->model, x.name);
        if (is_read(e, x.name))
            TRY(add(e, &x, target, err));
        else
            TRY(leave(e, &x, "no group of the model reads it", err));
    }
    if (e->features.text) return ST_OK;
    return error_set(err, ST_USAGE, "%s: no feature that has a counterpart", e->file);
}
