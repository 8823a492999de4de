/* Reads lists of numbers, and finds their buckets. */
#include "data/feature/number_lists.h"

#include <math.h>

#include "common/base/containers/array.h"
#include "common/base/text/raw_text.h"
#include "data/feature/fit_impl.h"
#include "data/feature/values/datum.h"
#include "data/feature/values/values_elements.h"

const char *number_list_split(const struct schema *s, const char *column)
{
    for (size_t m = 0; m < s->plan->n_multi; m++) {
        const struct feature_cfg *c = s->features[s->plan->multi[m]].cfg;
        const struct feature_plan *p = &s->plan->features[s->plan->multi[m]];
        if (number_list_is(c) && p->from == FROM_COLUMN && !strcmp(s->plan->columns[p->column].name, column))
            return c->split;
    }
    return NULL;
}

/* Encodes a number as an item. Equal numbers get equal bits: there is one NaN, and adding 0 turns -0 into 0. */
static uint64_t item_of(float x)
{
    uint32_t bits;
    x = isnan(x) ? NAN : x + 0.0f;
    memcpy(&bits, &x, sizeof bits);
    return bits;
}

static const struct list_cfg *markers_of(const struct schema *s, size_t feature)
{
    const struct feature_cfg *c = s->features[feature].cfg;
    const struct data_cfg *data = &s->settings->data;
    const int join = s->plan->features[feature].owner;
    if (c->has_missing) return &c->missing;
    return join < 0 ? &data->train.missing : &data->joins[join].source.missing;
}

/* Makes the elements that equal a marker of missing values missing. A marker such as -1 is compared as a number,
 * because typed lists have no spelling. */
static void blank_markers(const struct list_cfg *markers, struct feature_keys *list)
{
    for (size_t k = 0; k < markers->n; k++) {
        struct value v;
        double x;
        if (!text_number(raw_text_of(markers->v[k]), &v) || !value_number(&v, &x)) continue;
        const uint64_t marker = item_of((float)x);
        for (size_t i = 0; i < list->n; i++)
            if (list->v[i] == marker) list->v[i] = item_of(NAN);
    }
}

static size_t count_elements(const struct raw_field *field, const char *split)
{
    size_t n = 0;
    struct text t;
    if (field->typed) return datum_count(field->typed);
    for (size_t i = 0; i < field->n; i++) {
        struct values_elements e = values_elements(NULL, field->v[i], split);
        while (values_next_element(&e, &t)) n++;
    }
    return n;
}

static enum status invalid_element(const struct schema_feature *f, size_t position, struct text element,
                                   enum values_result result, struct error *err)
{
    char shown[160];
    raw_text_print(element, 40, shown, sizeof shown);
    return error_set(err, ST_DATA, "%s: element %zu of the list, '%s': %s", f->name, position + 1, shown,
                     result == VALUES_INVALID ? "expected a float32 number; check `split` and `missing`"
                                              : values_why(result, false));
}

/* Says which elements of a list of numbers are kept: those from position `first` on, except the skipped ones.
 * Skipping keeps the list aligned with a parallel list of ids. */
struct kept_elements {
    size_t first;
    const bool *is_skipped; /* per position; NULL if none is skipped */
};

static bool is_kept(struct kept_elements kept, size_t position)
{
    return position >= kept.first && !(kept.is_skipped && kept.is_skipped[position]);
}

/* Parses the list of numbers in `field` into out->v. Only the elements that `kept` selects are parsed, and at most
 * out->n of them. */
static enum status parse_elements(const struct schema *s, size_t feature, const struct raw_field *field,
                                  struct kept_elements kept, struct feature_keys *out, struct error *err)
{
    const struct schema_feature *f = &s->features[feature];
    const struct list_cfg *markers = markers_of(s, feature);
    for (size_t i = 0, at = 0, n = 0; i < field->n; i++) {
        struct values_elements e = values_elements(&s->settings->data.values, field->v[i], f->cfg->split);
        for (struct text t; n < out->n && values_next_element(&e, &t); at++) {
            if (!is_kept(kept, at)) continue;
            float x = NAN;
            const enum values_result result = values_in_list(markers, t) ? VALUES_OK : values_element(e.cfg, t, &x);
            if (result != VALUES_OK) return invalid_element(f, at, t, result, err);
            out->v[n++] = item_of(x);
        }
    }
    return ST_OK;
}

/* Selects the elements of a list that stay aligned with another list: it skips the positions in `gaps`, and then
 * drops the first `n_cut` of those that remain. */
static struct kept_elements keep_beside(const struct list_gaps *gaps, size_t n_cut)
{
    struct kept_elements kept = {0, gaps->is_skipped};
    for (; n_cut; kept.first++) n_cut -= !gaps->is_skipped[kept.first];
    return kept;
}

enum status number_list_read(const struct schema *s, size_t feature, const struct raw_field *field,
                             const struct list_gaps *gaps, struct feature_keys *out, struct error *err)
{
    const struct feature_cfg *c = s->features[feature].cfg;
    const size_t n_written = count_elements(field, c->split);
    const bool has_gaps = gaps && gaps->n == n_written && gaps->n_kept < n_written;
    const size_t all = has_gaps ? gaps->n_kept : n_written;
    const size_t n = c->max_len && all > c->max_len ? c->max_len : all;
    const size_t n_cut = c->keep == KEEP_LAST ? all - n : 0;
    const struct kept_elements kept = has_gaps ? keep_beside(gaps, n_cut) : (struct kept_elements){n_cut, NULL};
    TRY(ARRAY_NEED(out->v, out->max, n, "items of a list", err));
    out->n = n;
    out->weights = NULL;
    if (field->typed) {
        for (size_t i = 0, at = kept.first; i < n; at++)
            if (is_kept(kept, at)) out->v[i++] = item_of(datum_element(field->typed, at));
    } else {
        TRY(parse_elements(s, feature, field, kept, out, err));
    }
    blank_markers(markers_of(s, feature), out);
    return ST_OK;
}

void number_list_to_keys(const struct fit *fit, size_t feature, uint64_t *items, size_t n)
{
    const size_t buckets = fit->schema->features[feature].cfg->bucketize;
    for (size_t i = 0; buckets && i < n; i++) {
        const float x = number_list_number(items[i]);
        items[i] =
            isnan(x) ? feature_missing_key() : feature_bucket_key(fit_bucket(fit->borders[feature], buckets - 1, x));
    }
}
