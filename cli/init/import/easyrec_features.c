/* Translates the features of EasyRec and TorchEasyRec into entries of `features:`. The
 * two schemas differ in field names and defaults, so most functions handle both. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/import/easyrec.h"
#include "cli/init/guess_impl.h"
#include "cli/init/import/lost_parts.h"
#include "cli/init/write/guess_text.h"
#include "common/base/containers/array.h"
#include "common/base/text/number.h"

/* More boundaries than this are replaced by as many quantile buckets. */
enum { MOST_BOUNDARIES = 32 };
static const char VECTOR_SEPARATORS[] = ",;| ";

/* What a feature is, with the history that it belongs to. */
struct easyrec_feature {
    struct proto *own;      /* the feature's message */
    struct proto *sequence; /* the enclosing sequence_feature, or NULL */
    const char *type, *name, *column;
    bool torch; /* It follows TorchEasyRec's schema. */
};

/* ---- features by name ---- */

/* TorchEasyRec wraps a feature in a message such as id_feature {...}. EasyRec has a field
 * feature_type instead. */
static struct easyrec_feature feature_of(struct proto *f)
{
    const char *type = proto_text(f, "feature_type");
    if (type || !f->first || f->first->text)
        return (struct easyrec_feature){.own = f, .type = type ? type : "IdFeature"};
    f->first->used = true;
    return (struct easyrec_feature){
        .own = f->first, .type = f->first->name, .torch = true};
}

/* TorchEasyRec writes a column as "user:age". */
static const char *without_side(const char *expression)
{
    const char *colon = strrchr(expression, ':');
    return colon ? colon + 1 : expression;
}

static const char *column_of(struct proto *f, const char *name)
{
    const char *column = proto_text(f, "input_names"),
               *expression = proto_text(f, "expression");
    return column ? column : expression ? without_side(expression) : name;
}

/* A feature without a name is known by its column. NULL if it has neither. */
static const char *name_of(struct proto *f)
{
    const char *name = proto_text(f, "feature_name");
    return name ? name : column_of(f, NULL);
}

/* The id feature with this name that is not a sequence, or NULL. */
static struct proto *find_id(struct easyrec *e, const char *name)
{
    for (struct proto *f = easyrec_first_feature(e); f; f = proto_more(f)) {
        struct easyrec_feature x = feature_of(f);
        const char *own = name_of(x.own);
        if (own && !strcmp(own, name) && strcasestr(x.type, "id") &&
            !strcasestr(x.type, "sequence"))
            return x.own;
    }
    return NULL;
}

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

/* Whether the model uses the feature. Without feature groups it uses all. A two-tower
 * model uses only the groups of its towers. */
static bool is_read(struct easyrec *e, const char *name)
{
    if (e->sides[0] && e->sides[1])
        return easyrec_names(e->sides[0], name) | easyrec_names(e->sides[1], name);
    return easyrec_names(e->model, name) || !proto_get(e->model, "feature_groups");
}

/* The attention target of a sequence, from seq_att_map {key: ... hist_seq: ...}. Keys and
 * sequences are paired in order. */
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

/* Whether one feature group below m names both features. */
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

/* Whether the id is the attention target of a TorchEasyRec sequence, which is expressed
 * by putting both in one group. */
static bool is_target(struct easyrec *e, const char *name)
{
    for (struct proto *f = easyrec_first_feature(e); f; f = proto_more(f)) {
        struct proto *sequence = feature_of(f).own;
        const char *first = proto_text(sequence, "sequence_name");
        for (struct proto *s = first ? proto_get(sequence, "features") : NULL; s;
             s = proto_more(s)) {
            struct easyrec_feature x = feature_of(s);
            const char *own = name_of(x.own);
            if (!own || strcmp(own, name) != 0) continue;
            const char *whole = guess_print(e->g, "%s__%s", first, own);
            if (are_together(e->model, whole, own)) return true;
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

static void put_column(struct easyrec *e, const struct easyrec_feature *f)
{
    if (strcmp(f->column, f->name) != 0) put(&e->features, "column", f->column);
}

static void open_entry(struct easyrec *e, const struct easyrec_feature *f)
{
    if (ARRAY_RESERVE(e->written, e->capacity, e->n_written + 1))
        e->written[e->n_written++] = f->name;
    else
        e->features.failed = true;
    text_entry(&e->features, "  - {name: ", f->name, "");
}

/* The replacement for a missing number: the feature's default, that of its column, or 0. */
static const char *default_of(struct easyrec *e, const struct easyrec_feature *f)
{
    double x;
    const char *text = proto_text(f->own, "default_value");
    for (struct proto *c = proto_get(e->data, "input_fields"); c && !text;
         c = proto_more(c)) {
        const char *name = proto_text(c, "input_name");
        if (name && !strcmp(name, f->column)) text = proto_text(c, "default_val");
    }
    return text && number_real(text, &x) ? text : "0";
}

/* Reads a number from a text such as "method=minmax,min=2.1,max=2.2". */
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

/* Finds the normalization (x - *off) / *by. Returns false if the feature has none. */
static bool normalization_of(const struct easyrec_feature *f, double *offset,
                             double *scale)
{
    struct proto *normalizer = proto_get(f->own, "normalizer");
    const char *text = normalizer ? normalizer->text : NULL;
    *offset = *scale = 0;
    if (text && !strncmp(text, "method=minmax", 13) && setting(text, "min", offset) &&
        setting(text, "max", scale))
        *scale -= *offset;
    else if (text && !strncmp(text, "method=zscore", 13) && setting(text, "mean", offset))
        (void)setting(text, "standard_deviation", scale);
    if (normalizer) {
        normalizer->used = *scale > 0; /* Otherwise the draft lists it as not imported. */
        return normalizer->used;
    }
    const char *low = proto_text(f->own, "min_val"),
               *high = proto_text(f->own, "max_val");
    if (!high || !number_real(high, scale) || (low && !number_real(low, offset)))
        return false;
    *scale -= *offset;
    return *scale > 0;
}

/* The bucket id is the number of boundaries that the value has reached. */
static void put_boundaries(struct easyrec *e, const struct easyrec_feature *f, size_t n,
                           const char *number)
{
    if (n > MOST_BOUNDARIES) {
        put_column(e, f);
        buffer_printf(&e->features, ", bucketize: %zu", n + 1);
        guess_unsupported(
            e->g, "boundaries of", f->name,
            "too many to list; replaced by the same number of quantile buckets");
        return;
    }
    const char *text = "";
    double x;
    for (struct proto *v = proto_get(f->own, "boundaries"); v; v = proto_more(v))
        if (v->text && number_real(v->text, &x))
            text = guess_append(e->g, text, " + ",
                                guess_print(e->g, "(%s >= %s)", number, v->text));
    put(&e->features, "expr", text);
}

static void put_table(struct easyrec *e, const struct easyrec_feature *f)
{
    const char *table = proto_text(f->own, "embedding_name");
    const char *dim = easyrec_count(f->own, "embedding_dim");
    if (table) put(&e->features, "table", table);
    if (dim) buffer_printf(&e->features, ", dim: %s", dim);
}

static void add_number(struct easyrec *e, const struct easyrec_feature *f)
{
    size_t boundaries = easyrec_repeats(f->own, "boundaries");
    double offset, scale;
    bool ranged = normalization_of(f, &offset, &scale);
    const char *number = guess_quoted(e->g, f->column);
    if (ranged && offset != 0)
        number = guess_print(e->g, "(%s %c %.9g) / %.9g", number, offset < 0 ? '+' : '-',
                             offset < 0 ? -offset : offset, scale);
    else if (ranged)
        number = guess_print(e->g, "%s / %.9g", number, scale);
    const char *buckets =
        ranged && !boundaries && !f->torch ? easyrec_count(f->own, "num_buckets") : NULL;
    open_entry(e, f);
    if (buckets &&
        strcmp(buckets, "1") != 0) { /* of equal width; values below them share one */
        put(&e->features, "expr",
            guess_print(e->g, "clip(floor(%s * %s), -1, %s - 1)", number, buckets,
                        buckets));
        put_table(e, f);
    } else if (boundaries) {
        put_boundaries(e, f, boundaries, number);
        put_table(e, f);
    } else if (ranged) {
        put(&e->features, "expr", number);
        buffer_printf(&e->features, ", kind: dense, default: %.9g",
                      (strtod(default_of(e, f), NULL) - offset) / scale);
    } else {
        put_column(e, f);
        buffer_printf(&e->features,
                      ", kind: dense, default: %s, transform: [standardize]",
                      default_of(e, f));
        guess_unsupported(
            e->g, "unscaled raw features", NULL,
            "the draft standardizes raw features that have no range or normalizer");
    }
    buffer_puts(&e->features, "}\n");
}

/* A feature cross becomes the concatenation of its columns. */
static void add_cross(struct easyrec *e, const struct easyrec_feature *f)
{
    const char *key = proto_get(f->own, "input_names") ? "input_names" : "expression";
    const char *text = "";
    for (struct proto *x = proto_get(f->own, key); x; x = proto_more(x))
        if (x->text)
            text = guess_append(e->g, text, ", \"_\", ",
                                guess_quoted(e->g, without_side(x->text)));
    open_entry(e, f);
    put(&e->features, "expr", guess_print(e->g, "concat(%s)", text));
    put_table(e, f);
    buffer_puts(&e->features, "}\n");
}

/* The separator between the ids of a cell, or NULL if a cell has one id. */
static const char *separator_of(struct easyrec *e, const struct easyrec_feature *f)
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
    /* The separator depends on whether feature generation (FG) has already run. */
    const char *mode = proto_text(e->data, "fg_mode"),
               *old = proto_text(e->data, "fg_encoded"), /* the predecessor of fg_mode */
                   *encoded = proto_text(e->data, "fg_encoded_multival_sep");
    bool raw = mode ? strcmp(mode, "FG_NONE") != 0 : old && !strcasecmp(old, "false");
    return raw ? "\x1d" : encoded ? encoded : "\x03";
}

static void put_pool(struct easyrec *e, const struct easyrec_feature *f)
{
    static const char *const types[] = {"pooling_type", NULL};
    const char *pool = f->sequence ? proto_find(e->model, types) : NULL;
    if (!pool && f->sequence) pool = "mean";
    if (!pool) pool = proto_text(f->own, f->torch ? "pooling" : "combiner");
    if (!pool) pool = "sum"; /* the default of both schemas */
    if (!strcmp(pool, "mean") || !strcmp(pool, "sqrtn"))
        buffer_printf(&e->features, ", pool: %s", pool);
    else if (strcmp(pool, "sum") != 0 && !f->sequence) /* listed as not imported */
        proto_get(f->own, f->torch ? "pooling" : "combiner")->used = false;
}

/* The hidden layers of the attention network, or NULL if none are given. The first
 * network that is found applies to all sequences. */
static const char *attention_layers(struct easyrec *e)
{
    static const char *const names[] = {"attn_mlp", "din_towers", "seq_dnn"};
    const char *layers = NULL;
    for (size_t i = 0; i < 3 && !layers; i++)
        layers = easyrec_units(e, proto_find_message(e->model, names[i]));
    const char *last = layers ? strrchr(layers, ',') : NULL;
    if (!last || strcmp(last, ", 1") != 0) return layers;
    return guess_print(e->g, "%.*s", (int)(last - layers), layers);
}

/* Pools a sequence by attention. It shares the embedding table of the target, whose
 * message is `of`. */
static void put_attention(struct easyrec *e, const struct easyrec_feature *f,
                          const char *target, struct proto *of)
{
    struct buffer *b = &e->features;
    const char *table = proto_text(of, "embedding_name");
    proto_agree(f->own, "embedding_name", table);
    proto_agree(f->own, "embedding_dim", proto_text(of, "embedding_dim"));
    text_entry(b, ", pool: {attention: {target: ", target, "");
    const char *layers = attention_layers(e);
    if (layers) buffer_printf(b, ", layers: [%s]", layers);
    buffer_puts(b, "}}");
    put(b, "table", table ? table : target);
}

/* Adds an id or a list of ids. */
static void add_ids(struct easyrec *e, const struct easyrec_feature *f,
                    const char *target)
{
    struct buffer *b = &e->features;
    const char *separator = separator_of(e, f);
    const char *length = easyrec_count(f->sequence ? f->sequence : f->own,
                                       f->torch ? "sequence_length" : "max_seq_len");
    open_entry(e, f);
    put_column(e, f);
    if (separator) {
        const char *weights = f->torch ? NULL : proto_text(f->own, "kv_separator");
        if (f->torch && easyrec_is(f->own, "weighted", "true")) weights = ":";
        put(b, "split", separator);
        if (weights && *weights) put(b, "weight_split", weights);
        if (length) buffer_printf(b, ", max_len: %s", length);
    }
    struct proto *of = target && separator ? find_id(e, target) : NULL;
    if (of) {
        put_attention(e, f, target, of);
    } else {
        if (separator) put_pool(e, f);
        put_table(e, f);
    }
    buffer_puts(b, "}\n");
}

/* Lists a feature that the draft omits. One line covers all its fields. */
static void omit(struct easyrec *e, const struct easyrec_feature *f, const char *why)
{
    proto_mark(f->own);
    import_lose(e->g, "feature", f->name, why);
}

/* The original model does not use this feature either, so nothing is lost. */
static void omit_unused(struct easyrec *e, const struct easyrec_feature *f)
{
    proto_mark(f->own);
    guess_unsupported(e->g, "feature", f->name, "no feature group of the model uses it");
}

static void add_vector(struct easyrec *e, const struct easyrec_feature *f,
                       const char *width)
{
    bool is_text = f->torch && easyrec_is(e->data, "dataset_type", "CsvDataset");
    const char *separator =
        is_text ? separator_of(e, f) : proto_text(f->own, "separator");
    if (proto_get(f->own, "boundaries") ||
        (separator &&
         (strlen(separator) != 1 || !strchr(VECTOR_SEPARATORS, *separator)))) {
        omit(e, f,
             "a vector needs to be an array, or numbers separated by ',', ';', '|' or "
             "spaces, and cannot have boundaries");
        return;
    }
    open_entry(e, f);
    put_column(e, f);
    buffer_printf(&e->features, ", kind: dense, width: %s}\n", width);
}

static void add_feature(struct easyrec *e, const struct easyrec_feature *f,
                        const char *target)
{
    bool number = strcasestr(f->type, "raw") ||
                  (strcasestr(f->type, "sequence") &&
                   easyrec_is(f->own, "sub_feature_type", "RawFeature"));
    const char *width = easyrec_count(f->own, "raw_input_dim");
    if (!width) width = easyrec_count(f->own, "value_dim");
    if (strcasestr(f->type, "combo"))
        add_cross(e, f);
    else if (number && (f->sequence || strcasestr(f->type, "sequence")))
        omit(e, f, "numeric sequence features are not supported");
    else if (number && width && strcmp(width, "1") != 0)
        add_vector(e, f, width);
    else if (number)
        add_number(e, f);
    else if (strcasestr(f->type, "id") || strcasestr(f->type, "tag") ||
             strcasestr(f->type, "sequence"))
        add_ids(e, f, target);
    else
        omit(e, f, "this feature type is not supported");
}

/* In click_seq {adgroup_id, brand}, each member is a column such as
 * click_seq__adgroup_id. It attends to the row's adgroup_id if the same group has that
 * feature. */
static void add_sequence(struct easyrec *e, struct proto *sequence)
{
    const char *name = proto_text(sequence, "sequence_name");
    for (struct proto *f = proto_get(sequence, "features"); f; f = proto_more(f)) {
        struct easyrec_feature x = feature_of(f);
        const char *own = name_of(x.own);
        if (!own || !name) continue;
        (void)column_of(x.own, NULL); /* This marks the expression as used. */
        x.sequence = sequence;
        x.name = x.column = guess_print(e->g, "%s__%s", name, own);
        if (!is_read(e, x.name)) {
            omit_unused(e, &x);
            continue;
        }
        bool known = are_together(e->model, x.name, own) && find_id(e, own);
        add_feature(e, &x, known ? own : NULL);
    }
}

enum status easyrec_features(struct easyrec *e, struct error *err)
{
    for (struct proto *f = easyrec_first_feature(e); f; f = proto_more(f)) {
        struct easyrec_feature x = feature_of(f);
        e->torch |= x.torch;
        if (proto_get(x.own, "sequence_name") && proto_get(x.own, "features")) {
            add_sequence(e, x.own);
            continue;
        }
        x.name = proto_text(x.own, "feature_name");
        x.column = column_of(x.own, x.name);
        if (!x.name) x.name = x.column;
        if (!x.name) {
            import_lose(e->g, "feature", x.type,
                        "it has neither a name nor an input column");
            continue;
        }
        const char *target = target_of(e->model, x.name);
        if (is_read(e, x.name))
            add_feature(e, &x, target);
        else
            omit_unused(e, &x);
    }
    if (e->features.failed) return guess_no_memory(err);
    if (e->n_written) return ST_OK;
    return error_set(err, ST_USAGE,
                     "%s: the configuration has no feature that mtps can import",
                     e->file);
}
