/* Exports the states of list counters that have no times, such as a user's history. They need no counting: every
 * kind of run stores these histories with its model, and they are copied from there. */
#include "common/config/seen.h"
#include "data/prepared/retrieval/histories.h"
#include "data/upgrade/retrieval.h"
#include "serve/export/export_impl.h"

static bool has_changed(const struct counter_histories *c, size_t i, uint64_t since)
{
    return c->v[i].turn >= since || key_set_find(&c->forgotten, c->groups.keys[i]) != SET_NONE;
}

static enum status list_groups(const struct export *e, const struct counter_histories *c, uint64_t since,
                               size_t counter, struct state_lists *out, struct error *err)
{
    struct buffer state = {0};
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < c->groups.n; i++) {
        if (!has_changed(c, i, since)) continue;
        buffer_clear(&state);
        double tested = e->spec->without_eval ? c->v[i].tested : (double)INFINITY;
        histories_state(c, i, fmin(tested, e->counters.before), &state);
        if (!state.n && !state.failed) continue;
        st = state.failed ? mem_error(err, "states of counters", state.n)
                          : state_lists_add(out, counter, c->groups.keys[i], (struct text){state.text, state.n}, err);
    }
    buffer_close(&state);
    return st;
}

enum status export_add_histories(const struct export *e, const struct histories *h, bool only_changed,
                                 struct state_lists *out, struct error *err)
{
    for (size_t i = 0; i < e->counters.n; i++) {
        if (!counter_is_untimed(e->counters.v[i])) continue;
        const struct counter_histories *c = histories_named(h, e->counters.v[i]->name);
        TRY(list_groups(e, c, only_changed ? c->changed_since : 0, i, out, err));
        if (only_changed)
            for (size_t k = 0; k < c->forgotten.n; k++)
                if (!histories_find(c, c->forgotten.keys[k])->n)
                    TRY(state_lists_add(out, i, c->forgotten.keys[k], (struct text){0}, err));
    }
    return ST_OK;
}

enum status export_read_histories(struct export *e, struct error *err)
{
    const struct named_array *a = ckpt_find_state(e->ckpt, HISTORIES_ARRAY);
    struct histories h;
    if (e->spec->histories) return export_add_histories(e, e->spec->histories, false, &e->counters.states, err);
    enum status st = histories_open(e->settings, &h, err);
    if (st == ST_OK && a && a->type == DTYPE_U8)
        st = histories_merge(&h, (struct text){a->data, a->rows}, HISTORIES_OWN_TURNS, err);
    if (st == ST_OK) st = export_add_histories(e, &h, false, &e->counters.states, err);
    histories_close(&h);
    return st;
}

void export_choose_seen(struct export *e)
{
    const struct named_array *a = e->ckpt ? ckpt_find_state(e->ckpt, HISTORIES_ARRAY) : NULL;
    if (a && a->type == DTYPE_U8 && upgrade_histories_lack_seen_items((struct text){a->data, a->rows}))
        seen_use_longest_list(e->settings);
}
