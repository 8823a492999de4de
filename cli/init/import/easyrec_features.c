/* Lists the features of EasyRec and TorchEasyRec that the draft gets, and names the others. The
 * two schemas differ in field names and defaults, so most functions handle both. */
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/import/easyrec_feature.h"
#include "cli/init/import/lost_parts.h"
#include "common/base/containers/array.h"

static const char VECTOR_SEPARATORS[] = ",;| ";

bool easyrec_type_has(const struct easyrec_feature *f, const char *word)
{
    return strcasestr(f->type, word) != NULL;
}

const char *easyrec_without_side(const char *expression)
{
    const char *colon = strrchr(expression, ':');
    return colon ? colon + 1 : expression;
}

const char *easyrec_width(const struct easyrec_feature *f)
{
    const char *width = easyrec_count(f->own, "raw_input_dim");
    if (!width) width = easyrec_count(f->own, "value_dim");
    return width && strcmp(width, "1") != 0 ? width : NULL;
}

const char *easyrec_separator(struct easyrec *e, const struct easyrec_feature *f)
{
    if (e->torch && f->sequence) return easyrec_either(proto_text(f->sequence, "sequence_delim"), ";");
    const char *own = proto_text(f->own, "separator");
    if (!e->torch) return easyrec_either(own, "|");
    if (!e->is_encoded) return easyrec_either(own, "\x1d");
    const char *encoded = easyrec_either(proto_text(e->data, "fg_encoded_multival_sep"), "\x03");
    return f->stage == INPUT_ENCODED ? encoded : easyrec_either(own, encoded);
}

bool easyrec_names(struct proto *m, const char *name)
{
    bool found = false;
    for (struct proto *f = m ? m->first : NULL; f; f = f->next) {
        if (f->text &&
            (!strcmp(f->name, "feature_names") || strstr(f->name, "hist_seq") ||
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
    if (e->sides[0] && e->sides[1]) return easyrec_names(e->sides[0], name) | easyrec_names(e->sides[1], name);
    return easyrec_names(e->model, name) || !proto_get(e->model, "feature_groups");
}

/* ---- what a message describes ---- */

static bool has_vocabulary(struct proto *own)
{
    static const char *const names[] = {"hash_bucket_size", "num_buckets", "vocab_list", "vocab_dict",
                                        "vocab_file",       "zch",         "dynamicemb"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (proto_peek(own, names[i])) return true;
    return false;
}

static enum imported_form form_of(const struct easyrec *e, const struct easyrec_feature *f)
{
    if (easyrec_type_has(f, "combo")) return IMPORT_CROSS;
    if (easyrec_type_has(f, "id") || easyrec_type_has(f, "tag")) return IMPORT_IDS;
    if (!e->torch && f->sequence && !easyrec_is(f->own, "sub_feature_type", "RawFeature")) return IMPORT_IDS;
    if (proto_peek(f->own, "boundaries")) return IMPORT_BUCKETS;
    if (e->torch) return !easyrec_type_has(f, "raw") && has_vocabulary(f->own) ? IMPORT_IDS : IMPORT_DENSE;
    const char *buckets = easyrec_count(f->own, "num_buckets");
    bool has_range = easyrec_real(f->own, "max_val", 0) > easyrec_real(f->own, "min_val", 0);
    return buckets && strcmp(buckets, "1") != 0 && has_range ? IMPORT_BUCKETS : IMPORT_DENSE;
}

/* Describes the feature of a message. TorchEasyRec wraps it in a message such as id_feature {...}. EasyRec has a
 * field feature_type instead. A feature without a name is known by its column. */
static struct easyrec_feature feature_of(struct easyrec *e, struct proto *m)
{
    struct easyrec_feature f = {.own = m, .type = proto_text(m, "feature_type")};
    if (!f.type && m->first && !m->first->text && !proto_peek(m, "input_names")) {
        f = (struct easyrec_feature){.own = m->first, .type = m->first->name};
        e->torch = f.own->used = true;
    }
    if (!f.type) f.type = "IdFeature";
    if (easyrec_type_has(&f, "sequence")) f.sequence = f.own;
    const char *expression = proto_text(f.own, "expression");
    f.column = proto_text(f.own, "input_names");
    if (!f.column && expression) f.column = easyrec_without_side(expression);
    f.name = easyrec_either(proto_text(f.own, "feature_name"), f.column);
    if (!f.column) f.column = f.name;
    f.form = form_of(e, &f);
    return f;
}

/* Adds the feature of a message. In the sequence_feature click_seq, the member brand is the feature
 * click_seq__brand. */
static enum status add_feature(struct easyrec *e, struct proto *m, struct proto *sequence, struct error *err)
{
    struct easyrec_feature f = feature_of(e, m);
    if (!sequence && proto_text(f.own, "sequence_name")) {
        for (struct proto *x = proto_get(f.own, "features"); x; x = proto_more(x)) TRY(add_feature(e, x, f.own, err));
        return ST_OK;
    }
    if (!f.name) {
        import_lose(e->g, "feature", f.type, "it has neither a name nor an input column");
        return ST_OK;
    }
    if (sequence) {
        const char *prefix = proto_text(sequence, "sequence_name");
        f.sequence = sequence;
        f.member = f.name;
        f.name = guess_print(e->g, "%s__%s", prefix, f.name);
        f.column = guess_print(e->g, "%s__%s", prefix, f.column);
    }
    if (!is_read(e, f.name)) { /* The original model does not read the feature either. */
        proto_mark(f.own);
        guess_unsupported(e->g, "feature", f.name, "no feature group of the model uses it");
        return ST_OK;
    }
    if (!ARRAY_RESERVE(e->features, e->capacity, e->n_features + 1)) return guess_no_memory(err);
    e->features[e->n_features++] = f;
    return ST_OK;
}

/* ---- features that the draft cannot have ---- */

static bool is_readable_vector(struct easyrec *e, const struct easyrec_feature *f)
{
    if (f->form == IMPORT_BUCKETS) return e->torch; /* only TorchEasyRec pools a vector's bucket embeddings */
    bool is_text = !e->torch || easyrec_is(e->data, "dataset_type", "CsvDataset");
    const char *separator = is_text ? easyrec_separator(e, f) : proto_text(f->own, "separator");
    return !separator || (strlen(separator) == 1 && strchr(VECTOR_SEPARATORS, *separator));
}

static const char *why_omitted(struct easyrec *e, const struct easyrec_feature *f)
{
    if (!f->column) return "the data lack its column";
    bool is_computable = easyrec_type_has(f, "id") || easyrec_type_has(f, "raw") || easyrec_type_has(f, "tag") ||
                         (f->sequence ? !e->torch : f->form == IMPORT_CROSS);
    if (f->stage == INPUT_RAW && !is_computable)
        return "this feature type is not supported; add it as a column or as features[].expr";
    if (f->form == IMPORT_IDS || f->form == IMPORT_CROSS) return NULL;
    if (f->sequence && (f->form == IMPORT_DENSE || easyrec_width(f) || proto_peek(f->own, "seq_multi_sep")))
        return "numeric sequences need boundaries, and one number for each item";
    if (easyrec_width(f) && !is_readable_vector(e, f))
        return "a vector needs to be an array, or numbers separated by ',', ';', '|' or "
               "spaces, and cannot have boundaries";
    return NULL;
}

/* Marks the feature's fields for TorchEasyRec's feature generation as imported, since the data already have the
 * generated column. */
static void mark_generation(const struct easyrec_feature *f)
{
    static const char *const names[] = {"expression",
                                        "variables",
                                        "map",
                                        "key",
                                        "nested_map",
                                        "pkey",
                                        "skey",
                                        "show_pkey",
                                        "show_skey",
                                        "need_key",
                                        "need_discrete",
                                        "combiner",
                                        "query",
                                        "title",
                                        "document",
                                        "method",
                                        "normalizer",
                                        "separator",
                                        "value_separator",
                                        "kv_delimiter",
                                        "value_map",
                                        "fill_missing",
                                        "operator_name",
                                        "operator_lib_file",
                                        "operator_params",
                                        "text_normalizer",
                                        "tokenizer_type",
                                        "sequence_fields"};
    for (struct proto *x = f->own->first; x; x = x->next) {
        if (!guess_contains(names, sizeof names / sizeof *names, x->name)) continue;
        x->used = true;
        proto_mark(x);
    }
}

enum status easyrec_features(struct easyrec *e, struct error *err)
{
    for (struct proto *m = easyrec_first_feature(e); m; m = proto_more(m)) TRY(add_feature(e, m, NULL, err));
    if (e->n_features) TRY(easyrec_inputs(e, err));
    size_t n_kept = 0;
    for (size_t i = 0; i < e->n_features; i++) {
        const struct easyrec_feature f = e->features[i];
        const char *why = why_omitted(e, &f);
        if (why) { /* Reports the omitted feature once, and not each of its fields. */
            proto_mark(f.own);
            import_lose(e->g, "feature", f.name, why);
            continue;
        }
        if (f.stage != INPUT_RAW) mark_generation(&f);
        e->features[n_kept++] = f;
    }
    e->n_features = n_kept;
    if (!n_kept) return error_set(err, ST_USAGE, "%s: the configuration has no feature that mtps can import", e->file);
    easyrec_sequences(e);
    easyrec_entries(e);
    return ST_OK;
}
