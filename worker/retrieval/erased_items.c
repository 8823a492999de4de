/* Erases ids from the catalogue and the histories. An erased item leaves the catalogue and every history. An erased
 * user loses the histories, and leaves the latest rows that the catalogue keeps. An erased value of another column,
 * such as an author, is cleared in the items that have it. */
#include <string.h>

#include "common/base/hash.h"
#include "common/config/column_name.h"
#include "data/feature/values/side_table.h"
#include "data/feature/values/values.h"
#include "data/prepared/retrieval/catalogue.h"
#include "data/prepared/retrieval/histories.h"
#include "worker/erase/erasure.h"
#include "worker/state/part_functions.h"

static bool has_id(const struct erasure *e, struct text id)
{
    return erased_has(e->hashes, e->n, hash_id(id.s, id.n));
}

/* ---- the catalogue ---- */

static bool is_erased_item(void *erasure, const struct catalogue *c, size_t place)
{
    return has_id(erasure, catalogue_id(c, place));
}

static bool is_erased_user(void *erasure, uint64_t user)
{
    const struct erasure *e = erasure;
    return erased_has(e->hashes, e->n, user);
}

static enum status erase_cells(const struct erasure *e, const struct settings *s, struct catalogue *c, size_t column,
                               struct error *err)
{
    for (size_t place = 0; place < catalogue_size(c); place++) {
        char room[VALUES_ID];
        const struct text cell = catalogue_cell(c, place, column);
        if (cell.s && has_id(e, values_id_by(&s->data.values, cell, room)))
            TRY(catalogue_set_cell(c, place, column, (struct text){NULL, 0}, err));
    }
    return ST_OK;
}

static enum status erase_entries(struct erasure *e, const struct settings *s, struct catalogue *c, struct error *err)
{
    size_t column = catalogue_column(c, e->column);
    if (!column) return catalogue_remove(c, is_erased_item, e, err);
    return column == SIZE_MAX ? ST_OK : erase_cells(e, s, c, column, err);
}

static enum status rewrite_catalogue(struct erasure e, const struct settings *s, struct text bytes, struct buffer *out,
                                     struct error *err)
{
    struct catalogue *c;
    TRY(catalogue_unpack(bytes, &c, err));
    enum status st = erase_entries(&e, s, c, err);
    bool are_items = catalogue_column(c, e.column) == 0;
    if (are_items)
        for (size_t i = 0; st == ST_OK && i < e.n; i++)
            st = catalogue_add_erased(c, side_table_erased_mark(e.hashes[i]), err);
    for (enum rest_kind k = 0; st == ST_OK && k < N_RESTS && catalogue_rest(c, k); k++)
        st = erase_entries(&e, s, catalogue_rest(c, k), err);
    bool are_users = s->data.user.text && !strcmp(s->data.user.text, e.column);
    if (st == ST_OK && are_users) st = catalogue_forget_users(c, is_erased_user, &e, err);
    catalogue_pack(c, out);
    catalogue_destroy(c);
    return st;
}

/* ---- histories ---- */

static bool is_erased_group(void *erasure, const struct counter_histories *c, size_t group)
{
    const struct erasure *e = erasure;
    const struct list_cfg *of = &c->cfg->of;
    for (size_t k = 0; k < of->n; k++)
        if (spells_column(of->v[k], e->column) && erased_has(e->hashes, e->n, c->parts[group * of->n + k])) return true;
    return false;
}

static bool is_erased_value(void *erasure, const struct counter_histories *c, size_t code)
{
    const struct erasure *e = erasure;
    return spells_column(c->cfg->value.text, e->column) && erased_has(e->hashes, e->n, c->keys[code].hash);
}

static enum status rewrite_histories(struct erasure e, const struct settings *s, struct text bytes, struct buffer *out,
                                     uint64_t *n_groups, struct error *err)
{
    const struct histories_removal erased = {is_erased_group, is_erased_value, &e};
    struct histories h;
    enum status st = histories_open(s, &h, err);
    if (st == ST_OK) st = histories_merge(&h, bytes, HISTORIES_OWN_TURNS, err);
    for (size_t i = 0; st == ST_OK && i < h.n; i++) {
        size_t n = h.v[i].groups.n;
        st = histories_remove(&h.v[i], &erased, err);
        /* Only the erased histories of counters without times are counted here. Those with times are counted when
         * the counters' states are erased, and would count twice. */
        if (counter_is_untimed(h.v[i].cfg)) *n_groups += n - h.v[i].groups.n;
    }
    histories_pack(&h, out);
    histories_close(&h);
    return st;
}

enum status erase_items(struct state_erasing *e, struct error *err)
{
    const struct text catalogue = state_stored_bytes(e->ckpt, CATALOGUE_ARRAY);
    const struct text histories = state_stored_bytes(e->ckpt, HISTORIES_ARRAY);
    struct buffer rewritten = {0};
    enum status st = ST_OK;
    if (catalogue.n) {
        st = rewrite_catalogue(*e->ids, e->settings, catalogue, &rewritten, err);
        state_arrays_take(&e->arrays, CATALOGUE_ARRAY, &rewritten);
    }
    if (st == ST_OK && histories.n) {
        st = rewrite_histories(*e->ids, e->settings, histories, &rewritten, &e->n_groups, err);
        state_arrays_take(&e->arrays, HISTORIES_ARRAY, &rewritten);
    }
    return st;
}
