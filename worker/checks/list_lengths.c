#include "worker/checks/list_lengths.h"

#include <inttypes.h>

#include "common/base/containers/array.h"
#include "common/base/log.h"
#include "common/base/smaller.h"
#include "common/config/config.h"
#include "data/feature/schema_index.h"

#define WHAT "the checks of the lists"

struct list_pair {
    const char *block;
    size_t features[2];
    size_t limit; /* the two lists' lengths are capped at this before they are compared */
    uint64_t n_differing;
    bool is_reported;
};

struct list_lengths {
    const struct schema *schema;
    struct list_pair *v;
    size_t n, capacity;
    uint64_t n_rows;
};

void list_lengths_destroy(struct list_lengths *l)
{
    if (!l) return;
    mem_free(l->v);
    mem_free(l);
}

/* ---- the pairs ---- */

/* The counter that mtps computes for this feature, or NULL. */
static const struct counter_cfg *counter_of(const struct schema *s, size_t feature)
{
    const struct feature_plan *p = &s->plan->features[feature];
    if (p->from != FROM_COLUMN) return NULL;
    const char *column = s->plan->columns[p->column].name;
    return schema_computes(s, column) ? counter_named(&s->settings->data, column) : NULL;
}

/* Returns the length at which a list feature is truncated by dropping its oldest entries, or SIZE_MAX. Such a cut is
 * harmless: the newest entries still line up with those of a longer parallel list. */
static size_t harmless_limit(const struct schema *s, size_t feature, enum keep_side newest)
{
    const struct feature_cfg *cfg = s->features[feature].cfg;
    const struct counter_cfg *counter = counter_of(s, feature);
    size_t limit = counter ? counter->last : SIZE_MAX;
    return cfg->max_len && cfg->keep == newest ? smaller(limit, cfg->max_len) : limit;
}

/* Whether the lengths of two parallel list features must be compared in the rows. Most pairs of counters need not,
 * because the check of the configuration already reports those that cannot line up. */
static bool needs_check(const struct schema *s, const size_t features[2])
{
    const struct counter_cfg *a = counter_of(s, features[0]);
    const struct counter_cfg *b = counter_of(s, features[1]);
    if ((a && counter_is_untimed(a)) || (b && counter_is_untimed(b))) return false;
    return !a || !b || (a->beside.n && b->beside.n);
}

static size_t list_feature(const struct schema *s, const struct graph *g, const struct block *input)
{
    size_t list = input->kind ? input->shape.list : input->index;
    return name_index_find(&s->plan->index->features, g->features[list].name);
}

static enum status add_pairs(struct list_lengths *l, const struct graph *g, const struct block *b, struct error *err)
{
    const struct schema *s = l->schema;
    for (size_t i = 1; i < b->of.n; i++) {
        struct list_pair pair = {.block = b->name, .limit = SIZE_MAX};
        const struct block *inputs[2] = {b->of.v[0], b->of.v[i]};
        for (size_t k = 0; k < 2; k++) {
            pair.features[k] = list_feature(s, g, inputs[k]);
            bool is_reversed = graph_newest_is_first(inputs[k]->kind ? inputs[k] : b);
            size_t limit = harmless_limit(s, pair.features[k], is_reversed ? KEEP_FIRST : KEEP_LAST);
            pair.limit = smaller(pair.limit, limit);
        }
        if (!needs_check(s, pair.features)) continue;
        TRY(ARRAY_NEED(l->v, l->capacity, l->n + 1, WHAT, err));
        l->v[l->n++] = pair;
    }
    return ST_OK;
}

enum status list_lengths_create(const struct schema *s, const struct graph *g, struct list_lengths **out,
                                struct error *err)
{
    struct list_lengths *l = mem_zeroed(1, sizeof *l);
    if (!l) return mem_error(err, WHAT, sizeof *l);
    l->schema = s;
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < g->n_blocks; i++)
        if (g->blocks[i]->kind == &block_sequence) st = add_pairs(l, g, g->blocks[i], err);
    *out = st == ST_OK && l->n ? l : NULL;
    if (!*out) list_lengths_destroy(l);
    return st;
}

/* ---- the rows ---- */

static size_t length_of(const struct page *p, size_t feature, size_t row, size_t limit)
{
    const uint32_t *starts = page_starts(p, p->layout->schema->plan->features[feature].at);
    return smaller(starts[row + 1] - starts[row], limit);
}

void list_lengths_add(struct list_lengths *l, const struct page_slice *s)
{
    for (struct list_pair *p = l->v; p < l->v + l->n; p++)
        for (const uint32_t *row = s->rows; row < s->rows + s->n; row++)
            p->n_differing += length_of(s->page, p->features[0], *row, p->limit) !=
                              length_of(s->page, p->features[1], *row, p->limit);
    l->n_rows += s->n;
}

void list_lengths_warn(struct list_lengths *l)
{
    for (struct list_pair *p = l->v; p < l->v + l->n; p++) {
        if (!p->n_differing || p->is_reported) continue;
        p->is_reported = true;
        log_line(LOG_WARN, "data",
                 "block '%s': the lists %s and %s are not aligned: their lengths differ "
                 "in %" PRIu64 " of %" PRIu64 " sampled rows; write a placeholder for "
                 "each missing entry, and give both features the same max_len and keep",
                 p->block, l->schema->features[p->features[0]].name, l->schema->features[p->features[1]].name,
                 p->n_differing, l->n_rows);
    }
}
