/* Writes the imported features as entries of `features:`. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/import/easyrec_feature.h"
#include "cli/init/import/lost_parts.h"
#include "cli/init/write/guess_text.h"
#include "common/base/text/number.h"

/* The most bucket boundaries that are copied into the draft. A feature with more gets quantile buckets instead. */
enum { MOST_BOUNDARIES = 32 };

static void put(struct easyrec *e, const char *key, const char *text)
{
    buffer_printf(&e->entries, ", %s: ", key);
    text_scalar(&e->entries, text);
}

static void put_column(struct easyrec *e, const struct easyrec_feature *f)
{
    if (strcmp(f->column, f->name) != 0) put(e, "column", f->column);
}

/* ---- numbers ---- */

/* The replacement for a missing number: the feature's default, that of its column, or 0. */
static const char *default_of(struct easyrec *e, const struct easyrec_feature *f)
{
    double x;
    const char *text = proto_text(f->own, "default_value");
    if (f->stage == INPUT_ENCODED) text = easyrec_either(proto_text(f->own, "fg_encoded_default_value"), text);
    if (!text) text = easyrec_column_default(e, f->column);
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

/* A number after its normalizers. */
struct normalized {
    const char *expr;
    double missing;  /* the replacement for a missing value, after the normalizers */
    bool is_changed; /* `expr` transforms the column, and is not just its name. */
    bool is_unknown; /* A normalizer is not supported, so `expr` lacks it. */
};

static void rescale(struct easyrec *e, struct normalized *x, double offset, double scale)
{
    if (offset != 0) x->expr = guess_print(e->g, "(%s %c %.9g)", x->expr, offset < 0 ? '+' : '-', fabs(offset));
    x->expr = guess_print(e->g, "%s / %.9g", x->expr, scale);
    x->missing = (x->missing - offset) / scale;
    x->is_changed = true;
}

/* Applies TorchEasyRec's normalizer or EasyRec's normalizer_fn, if it is a known one. */
static bool apply_normalizer(struct easyrec *e, const char *text, struct normalized *x)
{
    double a, b;
    if (strstr(text, "method=minmax") && setting(text, "min", &a) && setting(text, "max", &b) && b > a) {
        rescale(e, x, a, b - a);
    } else if (strstr(text, "method=zscore") && setting(text, "mean", &a) && setting(text, "standard_deviation", &b) &&
               b > 0) {
        rescale(e, x, a, b);
    } else if (strstr(text, "method=log10") && setting(text, "threshold", &a) && setting(text, "default", &b) &&
               a >= 0) {
        /* Computes log10. The divisor is just below ln 10, so that rounding cannot put 1000 below a bucket boundary
         * of 3. */
        x->expr = guess_print(e->g, "if(%s > %.9g, log(%s) / 2.30258509299, %.9g)", x->expr, a, x->expr, b);
        x->missing = x->missing > a ? log10(x->missing) : b;
    } else if (!strcmp(text, "tf.math.log1p") && x->missing > -1) {
        x->expr = guess_print(e->g, "log1p(%s)", x->expr);
        x->missing = log1p(x->missing);
    } else {
        return false;
    }
    return x->is_changed = true;
}

static struct normalized normalize(struct easyrec *e, const struct easyrec_feature *f, double missing)
{
    struct normalized x = {.expr = guess_quoted(e->g, f->column), .missing = missing};
    const double low = easyrec_real(f->own, "min_val", 0), high = easyrec_real(f->own, "max_val", 0);
    if (high > low) rescale(e, &x, low, high - low);
    struct proto *normalizer = proto_peek(f->own, e->torch ? "normalizer" : "normalizer_fn");
    if (normalizer && normalizer->text && f->stage == INPUT_RAW) {
        normalizer->used = !*normalizer->text || apply_normalizer(e, normalizer->text, &x);
        x.is_unknown = !normalizer->used;
    }
    return x;
}

static void put_dense(struct easyrec *e, const struct easyrec_feature *f)
{
    const char *missing = default_of(e, f);
    const struct normalized x = normalize(e, f, strtod(missing, NULL));
    if (x.is_changed) {
        put(e, "expr", x.expr);
        buffer_printf(&e->entries, ", kind: dense, default: %.9g, transform: []", x.missing);
        return;
    }
    put_column(e, f);
    buffer_printf(&e->entries, ", kind: dense, default: %s, transform: [standardize]", missing);
    import_lose(e->g, "unscaled raw features", NULL, IMPORT_STANDARDIZED);
}

static void put_vector(struct easyrec *e, const struct easyrec_feature *f)
{
    put_column(e, f);
    buffer_printf(&e->entries, ", kind: dense, width: %s", easyrec_width(f));
    if (proto_peek(f->own, "max_val"))
        import_lose(e->g, "min_val and max_val of", f->name, "the draft does not rescale a vector");
}

/* The bucket id is the number of boundaries that the value has reached. */
static const char *bucket_expression(struct easyrec *e, const struct easyrec_feature *f, const char *number)
{
    const char *text = "";
    double x;
    for (struct proto *v = proto_get(f->own, "boundaries"); v; v = proto_more(v)) {
        v->used = v->text && number_real(v->text, &x);
        if (v->used) text = guess_append(e->g, text, " + ", guess_print(e->g, "(%s >= %s)", number, v->text));
    }
    return text;
}

static void put_buckets(struct easyrec *e, const struct easyrec_feature *f, bool is_list)
{
    const size_t n = easyrec_repeats(f->own, "boundaries");
    const char *count = n ? guess_print(e->g, "%zu", n + 1) : easyrec_count(f->own, "num_buckets");
    const struct normalized x = normalize(e, f, 0);
    if (f->stage == INPUT_ENCODED) {
        put_column(e, f);
    } else if (is_list || n > MOST_BOUNDARIES || x.is_unknown) {
        put_column(e, f);
        buffer_printf(&e->entries, ", bucketize: %s", count);
        import_lose(e->g, "boundaries of", f->name, "replaced by the same number of quantile buckets");
    } else if (n) {
        put(e, "expr", bucket_expression(e, f, x.expr));
    } else { /* Buckets of equal width from 0 to 1, and one for all negative values. */
        put(e, "expr", guess_print(e->g, "clip(floor(%s * %s), -1, %s - 1)", x.expr, count, count));
    }
}

/* ---- ids ---- */

/* A feature cross becomes the concatenation of its columns. */
static void put_cross(struct easyrec *e, const struct easyrec_feature *f)
{
    const char *key = proto_get(f->own, "input_names") ? "input_names" : "expression";
    const char *text = "";
    for (struct proto *x = proto_get(f->own, key); x; x = proto_more(x))
        if (x->text) text = guess_append(e->g, text, ", \"_\", ", guess_quoted(e->g, easyrec_without_side(x->text)));
    put(e, "expr", guess_print(e->g, "concat(%s)", text));
    if (e->torch && !easyrec_is(f->own, "value_dim", "1"))
        import_lose(e->g, "several values in", f->name,
                    "the draft crosses whole cells; for lists, use features[].cross");
}

/* In TorchEasyRec, an id has any number of values by default, and a number has one. */
static bool has_several_values(const struct easyrec *e, const struct easyrec_feature *f)
{
    if (f->sequence) return true;
    if (!e->torch) return easyrec_type_has(f, "tag");
    if (f->form == IMPORT_BUCKETS) return easyrec_width(f) != NULL;
    if (f->is_target || (f->form == IMPORT_CROSS && f->stage == INPUT_RAW)) return false;
    return !easyrec_is(f->own, "value_dim", "1") || easyrec_is(f->own, "weighted", "true");
}

static const char *pool_of(const struct easyrec *e, const struct easyrec_feature *f)
{
    const char *key = e->torch ? "pooling" : "combiner";
    if (f->pool) return f->pool;
    if (f->is_in_block) return "sum";
    if (f->member || easyrec_is(f->own, key, "mean")) return "mean";
    return easyrec_is(f->own, key, "sqrtn") ? "sqrtn" : "sum";
}

static void put_list(struct easyrec *e, const struct easyrec_feature *f)
{
    const char *weights = proto_text(f->own, "kv_separator"), *pool = pool_of(e, f);
    if (easyrec_is(f->own, "weighted", "true")) weights = ":";
    put(e, "split", easyrec_separator(e, f));
    if (weights && *weights) put(e, "weight_split", weights);
    if (f->max_len) buffer_printf(&e->entries, ", max_len: %zu", f->max_len);
    if (strcmp(pool, "sum") != 0) buffer_printf(&e->entries, ", pool: %s", pool);
    if (f->sequence && (easyrec_width(f) || easyrec_is(f->own, "value_dim", "0")))
        import_lose(e->g, "value_dim of", f->name, "the draft reads all values of a sequence's item as one id");
}

/* Returns the feature's embedding dimension. A factorization machine needs the same one for all features, and takes
 * that of the first plain id. */
static const char *dim_of(struct easyrec *e, const struct easyrec_feature *f)
{
    const char *own = easyrec_count(f->own, "embedding_dim");
    for (size_t i = 0; easyrec_has_fm(e) && i < e->n_features; i++) {
        if (e->features[i].sequence || !easyrec_type_has(&e->features[i], "id")) continue;
        const char *common = easyrec_count(e->features[i].own, "embedding_dim");
        if (!own || !common || !strcmp(own, common)) break;
        import_lose(e->g, "embedding_dim of", f->name,
                    "the draft's factorization machine reads all features, with one dimension");
        return common;
    }
    return own;
}

static void put_table(struct easyrec *e, const struct easyrec_feature *f)
{
    /* A list of numbers with quantile buckets does not share an embedding table, even if the imported file asks for
     * that. Each feature gets its own quantiles, so one bucket id would mean different ranges of numbers in two
     * features. */
    bool is_fitted = f->form == IMPORT_BUCKETS && f->stage != INPUT_ENCODED && has_several_values(e, f);
    const char *table = is_fitted ? NULL : proto_text(f->own, "embedding_name");
    const char *dim = dim_of(e, f);
    if (table && *table) put(e, "table", table);
    if (dim) buffer_printf(&e->entries, ", dim: %s", dim);
}

static void put_table_of_partner(struct easyrec *e, const struct easyrec_feature *f)
{
    const char *table = proto_text(f->partner->own, "embedding_name");
    proto_agree(f->own, "embedding_dim", proto_text(f->partner->own, "embedding_dim"));
    put(e, "table", table && *table ? table : f->partner->name);
    if (!table || !easyrec_is(f->own, "embedding_name", table))
        import_lose(e->g, "own embedding table of", f->name, "in the draft, a sequence shares the table of its target");
}

static void put_embedded(struct easyrec *e, const struct easyrec_feature *f)
{
    const bool is_list = has_several_values(e, f);
    if (f->form == IMPORT_BUCKETS)
        put_buckets(e, f, is_list);
    else if (f->form == IMPORT_CROSS && f->stage == INPUT_RAW)
        put_cross(e, f);
    else
        put_column(e, f);
    if (is_list) put_list(e, f);
    if (!is_list || f->has_encoder) { /* The mean of one value is that value, so `mean` is not reported as lost. */
        proto_agree(f->own, "pooling", "mean");
        proto_agree(f->own, "combiner", "mean");
    }
    if (f->partner)
        put_table_of_partner(e, f);
    else
        put_table(e, f);
}

/* Reports each `expression` of the feature that names another feature's output or a constant. The draft cannot
 * express those, and reads a column of that name instead. */
static void check_sides(struct easyrec *e, const struct easyrec_feature *f)
{
    for (const struct proto *x = f->own->first; x && f->stage == INPUT_RAW; x = x->next)
        if (x->text && !strcmp(x->name, "expression") &&
            (!strncmp(x->text, "feature:", 8) || !strncmp(x->text, "const:", 6)))
            import_lose(e->g, "expression", x->text, "the draft reads a column of that name");
}

void easyrec_entries(struct easyrec *e)
{
    for (const struct easyrec_feature *f = e->features; f < e->features + e->n_features; f++) {
        check_sides(e, f);
        text_entry(&e->entries, "  - {name: ", f->name, "");
        if (f->form != IMPORT_DENSE)
            put_embedded(e, f);
        else if (easyrec_width(f))
            put_vector(e, f);
        else
            put_dense(e, f);
        buffer_puts(&e->entries, "}\n");
    }
    e->g->features = guess_take(e->g, &e->entries);
}
