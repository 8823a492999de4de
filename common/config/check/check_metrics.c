/* Validates `metrics`, and recognises the names of the metrics that it adds (ndcg@K). */
#include <stdio.h>
#include <string.h>

#include "common/config/config.h"
#include "common/config/lists.h"

enum { RETRIEVAL_TOP_K = 20, LIST_TOP_K = 5 };

size_t settings_top_index(const struct settings *s, const char *kind, const char *name)
{
    for (size_t i = 0; i < s->metrics.top_k.n; i++) {
        char known[TOP_NAME_BYTES];
        snprintf(known, sizeof known, "%s@%zu", kind, s->metrics.top_k.v[i]);
        if (strcmp(known, name) == 0) return i;
    }
    return SIZE_MAX;
}

/* Returns the default K of metrics.top_k, or 0 if there is none. */
static size_t default_top_k(const struct settings *s)
{
    if (s->retrieve) return RETRIEVAL_TOP_K;
    return s->data.group.text && lists_are_learnt(s) ? LIST_TOP_K : 0;
}

enum status check_metrics(struct settings *s, struct error *err)
{
    struct sizes_cfg *top_k = &s->metrics.top_k;
    if (!top_k->n && default_top_k(s)) {
        *top_k = (struct sizes_cfg){arena_take(s->arena, 1, sizeof *top_k->v), 1};
        if (!top_k->v) return config_no_memory(err);
        top_k->v[0] = default_top_k(s);
    }
    bool is_default;
    struct origin at = config_origin(s, "metrics.top_k", &is_default);
    if (top_k->n > MOST_TOP_K)
        return config_fail(err, at, "metrics.top_k: %zu values, at most %d are allowed", top_k->n, MOST_TOP_K);
    for (size_t i = 0; i < top_k->n; i++)
        for (size_t j = 0; j < i; j++)
            if (top_k->v[i] == top_k->v[j])
                return config_fail(err, at, "metrics.top_k: %zu is given twice", top_k->v[i]);
    return ST_OK;
}
