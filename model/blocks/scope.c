/* Resolves the names in a block's list of inputs. A name is tried as each of these, in order:
 *
 *   1. an earlier entry of model.blocks. It gives that entry's blocks for the task of the reading block, or else
 *      the entry's shared blocks, or else its blocks for all tasks;
 *   2. the full name of an earlier block, such as tower/click;
 *   3. a feature, or a range of features;
 *   4. a wildcard pattern. It gives the matching features that the list has not named, sorted by name. */
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text/nearest.h"
#include "common/config/name_match.h"
#include "model/blocks/build.h"

/* The most comparisons of a feature's name with a wildcard pattern. It limits the time that an untrusted
 * configuration can take to load. */
enum { MOST_COMPARISONS = 1 << 25 };

static int compare_features(const void *a, const void *b, void *graph)
{
    const struct graph_feature *features = ((const struct graph *)graph)->features;
    return strcmp(features[*(const size_t *)a].name, features[*(const size_t *)b].name);
}

enum status scope_open(struct builder *b)
{
    struct graph *g = b->graph;
    b->by_name = arena_take(b->scratch, g->n_features + 1, sizeof *b->by_name);
    b->taken = arena_take(b->scratch, g->n_features + 1, sizeof *b->taken);
    if (!b->by_name || !b->taken) return config_no_memory(b->err);
    for (size_t i = 0; i < g->n_features; i++) {
        b->by_name[i] = i;
        TRY(name_index_add(&b->features, g->features[i].name, i, b->err));
        if (name_index_find(&b->features, g->features[i].name) != i)
            return error_set(b->err, ST_USAGE, "feature %s is defined twice", g->features[i].name);
    }
    qsort_r(b->by_name, g->n_features, sizeof *b->by_name, compare_features, g);
    return ST_OK;
}

void scope_close(struct builder *b)
{
    name_index_close(&b->stems);
    name_index_close(&b->names);
    name_index_close(&b->features);
}

/* ---- publishing ---- */

static enum status defined_twice(const struct builder *b, const struct block *block)
{
    config_fail(b->err, block->at, "block '%s' is defined twice", block->name);
    return error_hint(b->err, ST_USAGE,
                      "rename one of them; a task without an output gets a "
                      "block named tower/TASK");
}

static enum status add_run(struct builder *b, size_t first, size_t n)
{
    const struct block *block = b->blocks[first];
    size_t index = b->n_runs;
    struct block_run *run = CONFIG_PUSH(b->scratch, b->runs, b->n_runs, b->run_capacity);
    if (!run) return config_no_memory(b->err);
    *run = (struct block_run){block->task, first, n, BLOCK_NONE};
    TRY(name_index_add(&b->stems, block->stem, index, b->err));
    for (size_t r = name_index_find(&b->stems, block->stem); r != index; r = b->runs[r].next) {
        if (b->runs[r].task == block->task) return defined_twice(b, block);
        if (b->runs[r].next == BLOCK_NONE) b->runs[r].next = index;
    }
    return ST_OK;
}

enum status scope_publish(struct builder *b, size_t first)
{
    size_t end = b->graph->n_blocks;
    for (size_t i = first; i < end; i++) {
        const struct block *block = b->blocks[i];
        TRY(name_index_add(&b->names, block->name, i, b->err));
        if (name_index_find(&b->names, block->name) != i) return defined_twice(b, block);
        if (i + 1 < end && b->blocks[i + 1]->task == block->task) continue;
        TRY(add_run(b, first, i + 1 - first));
        first = i + 1;
    }
    return ST_OK;
}

/* ---- resolving ---- */

struct resolving {
    struct builder *b;
    struct reader *reader;
    struct origin at;
    struct name_list names; /* the names of the block's inputs, with ranges expanded */
    struct name_match except;
    const struct block **found;
    size_t n_found, capacity;
};

static enum status too_large(const struct resolving *r)
{
    config_fail(r->b->err, r->at, "%s: the blocks have too many inputs or patterns in all", r->reader->what);
    return error_hint(r->b->err, ST_USAGE, "join the inputs that many blocks read in one concat block");
}

static enum status take(struct resolving *r, size_t first, size_t n)
{
    struct graph *g = r->b->graph;
    if ((g->n_links += n) > GRAPH_MOST_LINKS) return too_large(r);
    for (size_t i = first; i < first + n; i++) {
        if (!config_reserve(g->arena, &r->found, r->n_found, &r->capacity, sizeof(struct block *)))
            return config_no_memory(r->b->err);
        r->found[r->n_found++] = r->b->blocks[i];
    }
    return ST_OK;
}

static enum status take_entry(struct resolving *r, size_t first_run)
{
    const struct block_run *runs = r->b->runs, *own = NULL, *shared = NULL;
    for (size_t i = first_run; i != BLOCK_NONE; i = runs[i].next) {
        if (runs[i].task == r->reader->task) own = &runs[i];
        if (runs[i].task == BLOCK_NONE) shared = &runs[i];
        r->reader->depends_on_task |= runs[i].task != BLOCK_NONE;
    }
    if (own) return take(r, own->first, own->n);
    if (shared) return take(r, shared->first, shared->n);
    for (size_t i = first_run; i != BLOCK_NONE; i = runs[i].next) TRY(take(r, runs[i].first, runs[i].n));
    return ST_OK;
}

static enum status take_pattern(struct resolving *r, const char *pattern)
{
    struct builder *b = r->b;
    bool matches = false;
    b->n_comparisons += b->graph->n_features * (1 + r->except.n_patterns);
    if (b->n_comparisons > MOST_COMPARISONS) return too_large(r);
    for (size_t i = 0; i < b->graph->n_features; i++) {
        size_t f = b->by_name[i];
        const char *name = b->graph->features[f].name;
        if (b->graph->features[f].is_item_bias || fnmatch(pattern, name, 0) != 0) continue;
        matches = true;
        if (b->taken[f] == b->n_lists || name_match(&r->except, name)) continue;
        b->taken[f] = b->n_lists;
        TRY(take(r, f, 1));
    }
    if (matches) return ST_OK;
    config_fail(b->err, r->at, "%s: no feature matches '%.100s'", r->reader->what, pattern);
    return error_hint(b->err, ST_USAGE, "a pattern matches features, not blocks");
}

static enum status unknown_name(const struct resolving *r, const char *name)
{
    const struct builder *b = r->b;
    const struct definition *d = &b->definition;
    const char **known = arena_take(b->scratch, b->graph->n_features + d->n_blocks + 1, sizeof *known);
    size_t n = 0;
    if (!known) return config_no_memory(b->err);
    for (size_t i = 0; i < d->n_blocks; i++) {
        known[n++] = d->blocks[i].name;
        if (strcmp(d->blocks[i].name, name) != 0) continue;
        config_fail(b->err, r->at, "%s: it reads '%s', which does not come before it", r->reader->what, name);
        return error_hint(b->err, ST_USAGE, "a block can only read features and earlier blocks");
    }
    for (size_t i = 0; i < b->graph->n_features; i++) known[n++] = b->graph->features[i].name;
    config_fail(b->err, r->at, "%s: there is no block or feature '%.100s'", r->reader->what, name);
    const char *nearest = nearest_word(name, known, n);
    if (nearest) return error_hint(b->err, ST_USAGE, "did you mean '%s'?", nearest);
    return error_hint(b->err, ST_USAGE,
                      "name an earlier block, or a feature that is not for "
                      "training only");
}

static bool is_block(const struct builder *b, const char *name)
{
    return name_index_find(&b->stems, name) != SIZE_MAX || name_index_find(&b->names, name) != SIZE_MAX;
}

static enum status take_name(struct resolving *r, const char *name)
{
    const struct builder *b = r->b;
    size_t at = name_index_find(&b->stems, name);
    if (at != SIZE_MAX) return take_entry(r, at);
    at = name_index_find(&b->names, name);
    if (at == SIZE_MAX) at = name_index_find(&b->features, name);
    if (at != SIZE_MAX) return take(r, at, 1);
    return names_is_pattern(name) ? take_pattern(r, name) : unknown_name(r, name);
}

/* Reads and checks the names that a block's `except` leaves out of its inputs. A misspelt one would otherwise leave
 * its feature in the model without a warning. */
static enum status read_except(struct resolving *r)
{
    const struct list_cfg *except = r->reader->except;
    for (size_t i = 0; except && i < except->n; i++) {
        const char *name = except->v[i];
        if (!names_is_pattern(name) && name_index_find(&r->b->features, name) == SIZE_MAX) {
            config_fail(r->b->err, except->at, "%s: `except` names '%.100s', which is not a feature", r->reader->what,
                        name);
            return error_hint(r->b->err, ST_USAGE, "list features that the patterns in `of` match");
        }
        TRY(name_match_add(&r->except, name, r->b->err));
    }
    return ST_OK;
}

static enum status resolve(struct resolving *r, const struct list_cfg *written)
{
    struct builder *b = r->b;
    TRY(read_except(r));
    for (size_t i = 0; i < written->n; i++) {
        if (name_index_find(&b->features, written->v[i]) != SIZE_MAX)
            TRY(names_add(b->scratch, &r->names, written->v[i], b->err));
        else
            TRY(names_expand(b->scratch, &r->names, written->v[i], written->at, b->err));
    }
    b->n_lists++;
    for (size_t i = 0; i < r->names.n; i++) {
        size_t f = name_index_find(&b->features, r->names.v[i]);
        if (f != SIZE_MAX && !is_block(b, r->names.v[i])) b->taken[f] = b->n_lists;
    }
    for (size_t i = 0; i < r->names.n; i++) TRY(take_name(r, r->names.v[i]));
    return ST_OK;
}

enum status scope_resolve(struct builder *b, struct reader *reader, struct block_list *list)
{
    struct resolving r = {.b = b, .reader = reader, .at = list->written.at};
    enum status st = resolve(&r, &list->written);
    name_match_close(&r.except);
    *list = (struct block_list){.v = r.found, .n = r.n_found};
    return st;
}
