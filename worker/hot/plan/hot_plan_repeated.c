/* Handles keys of hot_start, such as `rename`, that the user wrote for one earlier hot start and has left in the
 * configuration since. They are recognised by being in the checkpoint's own configuration too. */
#include <string.h>

#include "worker/hot/plan/hot_plan_impl.h"

/* For each renamed retrieval task, adds a rename of its table of item biases, unless the user has written one. */
static void add_renames_of_biases(struct planning *pl, struct pairs_cfg *renames)
{
    const struct settings *s = pl->p->settings;
    if (!s->hot_start.rename.n) return;
    for (size_t k = s->n_ranking_tasks; k < s->n_tasks; k++) {
        const char *name = s->tasks[k].retrieve.bias_feature;
        const char *old = name ? rename_old_biases(s, pl->p->then, name) : NULL;
        if (!old) continue;
        const char *key = hot_text(pl, "table/%s", name), *value = hot_text(pl, "table/%s", old);
        bool is_needed = hot_side_find(&pl->now, key) != SIZE_MAX && hot_side_find(&pl->then, value) != SIZE_MAX;
        for (size_t i = 0; i < renames->n; i++) is_needed &= strcmp(renames->key[i], key) != 0;
        if (!is_needed) continue;
        renames->key[renames->n] = key;
        renames->value[renames->n++] = value;
    }
}

/* Drops the entries of hot_start.rename that the checkpoint's own run has applied already. The checkpoint has the
 * new names, and applying a swap of two names again would undo it. */
enum status hot_drop_spent_renames(struct planning *pl)
{
    const struct pairs_cfg all = pl->h->rename;
    struct arena *a = pl->p->arena;
    if (!all.n) return ST_OK;
    struct hot_start_cfg *h = arena_take(a, 1, sizeof *h);
    const size_t most = all.n + pl->p->settings->n_tasks;
    struct pairs_cfg left = {.key = (const char **)arena_take(a, most, sizeof *left.key),
                             .value = (const char **)arena_take(a, most, sizeof *left.value)};
    if (!h || !left.key || !left.value) return hot_no_memory(pl);
    for (size_t i = 0; i < all.n; i++) {
        if (!rename_has_entry(&pl->p->then->hot_start, all.key[i], all.value[i])) {
            left.key[left.n] = all.key[i];
            left.value[left.n++] = all.value[i];
            continue;
        }
        const char *reason = hot_text(pl, "an entry applies only once, and the checkpoint already had '%s: %s'",
                                      all.key[i], all.value[i]);
        hot_note_once(pl, (struct hot_note){"hot_start.rename", "ignored", reason, false});
    }
    add_renames_of_biases(pl, &left);
    *h = *pl->h;
    h->rename = left;
    pl->h = h;
    return ST_OK;
}

bool hot_was_excluded(const struct planning *pl, const char *pattern)
{
    const struct list_cfg *then = &pl->p->then->hot_start.exclude;
    for (size_t i = 0; i < then->n; i++)
        if (!strcmp(then->v[i], pattern)) return true;
    return false;
}

static bool was_perturbed(const struct planning *pl, const char *pattern)
{
    const struct hot_start_cfg *then = &pl->p->then->hot_start;
    for (size_t i = 0; i < then->n_perturb; i++)
        if (!strcmp(then->perturb[i].name, pattern)) return true;
    return false;
}

static bool touches_learnt(const struct planning *pl, const char *pattern)
{
    const struct settings *s = pl->now.settings;
    for (size_t i = 0; i < pl->now.n; i++)
        if (pl->p->targets[i].source && hot_fits(pattern, pl->now.names[i], s, pl->now.features)) return true;
    for (size_t i = 0; i < s->data.n_counters; i++)
        if (hot_fits_counter(pattern, &s->data.counters[i])) return true;
    return false;
}

static void warn_repeated(struct planning *pl, const char *key, const char *pattern)
{
    if (!touches_learnt(pl, pattern)) return;
    const char *reason = hot_text(pl,
                                  "the checkpoint's run began with '%s' too; if that was meant "
                                  "for one hot start, remove it",
                                  pattern);
    hot_note_once(pl, (struct hot_note){key, "repeated", reason, true});
}

/* Warns of entries of hot_start.exclude and hot_start.perturb that the checkpoint's run had too. They are applied
 * again, since the user may mean them for every run. But they may be left over by mistake, and each time they
 * discard what was learnt. */
void hot_note_repeated(struct planning *pl)
{
    const struct hot_start_cfg *h = pl->h;
    for (size_t i = 0; i < h->exclude.n; i++)
        if (hot_was_excluded(pl, h->exclude.v[i])) warn_repeated(pl, "hot_start.exclude", h->exclude.v[i]);
    for (size_t i = 0; i < h->n_perturb; i++)
        if (was_perturbed(pl, h->perturb[i].name)) warn_repeated(pl, "hot_start.perturb", h->perturb[i].name);
}

/* Ignores hot_start.new_task.only_new if it is left over from the checkpoint's run, and this hot start adds no
 * parameter. The setting makes the first steps train only the new parameters, so here those steps would train
 * nothing. */
void hot_drop_spent_wait(struct planning *pl)
{
    struct hot_plan *p = pl->p;
    if (!p->only_new || !p->then->hot_start.new_task.only_new) return;
    for (size_t i = 0; i < pl->now.n; i++)
        if (p->targets[i].action != HOT_LOADED) return;
    p->only_new = 0;
    hot_note_once(pl, (struct hot_note){"hot_start.new_task.only_new", "ignored", "no table or tensor is new", false});
}
