#include "serve/versions/held_ids.h"

#include <string.h>

#include "common/config/column_name.h"
#include "data/feature/column_sources.h"
#include "model/assemble/tables.h"
#include "serve/infer/packed_states.h"

struct search {
    const struct mtps_model *model;
    const struct erased_ids *ids;
    const char *found; /* the column of the first erased id found, or NULL */
};

static void ask(struct search *s, const char *column, uint64_t id_hash)
{
    if (erased_lists_id(s->ids, column, id_hash)) s->found = column;
}

/* ---- embedding rows ---- */

static enum status search_feature(struct search *s, size_t feature, struct error *err)
{
    const struct mtps_model *m = s->model;
    const char *column = column_of_keys(m->schema, feature);
    const size_t table = column ? model_tables_of(m->kinds, m->schema, feature) : SIZE_MAX;
    if (table == SIZE_MAX) return ST_OK;
    for (const struct lookup *layer = &m->tables.v[table]; layer; layer = layer->base)
        for (size_t i = 0; i < layer->keys.n && !s->found; i++) {
            uint64_t key;
            bool is_removed;
            TRY(lookup_key_at(layer, i, &key, err));
            if (!erased_lists_id(s->ids, column, column_id_hash(m->schema, feature, key))) continue;
            TRY(loaded_find_id(m, feature, key, &is_removed, err));
            if (!is_removed) s->found = column;
        }
    return ST_OK;
}

/* ---- counters ---- */

/* The inverse of hash_mix(). */
static uint64_t unmix(uint64_t x)
{
    x ^= x >> 31 ^ x >> 62;
    x *= UINT64_C(0x319642b2d24d8ec3);
    x ^= x >> 27 ^ x >> 54;
    x *= UINT64_C(0x96de1b173f119089);
    return x ^ x >> 30 ^ x >> 60;
}

/* Recovers the hashed id, such as a user's, from the key of a counter's group. It inverts counter_key_add_part(),
 * which mixed that hash into `seed` to give the key. */
static uint64_t part_of_key(uint64_t seed, uint64_t key)
{
    const uint64_t rotated = unmix(key) - unmix(hash_pair(seed, 0));
    return rotated >> 1 | rotated << 63;
}

/* Searches one group of a counter for erased ids. `parts` has a value for each of the counter's `of`, and need not
 * be aligned. */
static void search_group(struct search *s, const struct counter_cfg *cfg, const void *parts)
{
    const struct raw_columns *columns = &s->model->counters.columns;
    for (size_t k = 0; parts && k < cfg->of.n; k++) {
        uint64_t part;
        memcpy(&part, (const char *)parts + k * sizeof part, sizeof part);
        for (size_t c = 0; c < columns->n; c++)
            if (spells_column(cfg->of.v[k], columns->names[c])) ask(s, columns->names[c], part);
    }
}

static enum status search_counter(struct search *s, const struct counter_states *states, struct error *err)
{
    const struct counter_cfg *cfg = states->cfg;
    const uint64_t seed = counter_key_begin(cfg->name);
    TRY(packed_family_check(states->packed, err));
    for (const struct packed_family *f = states->packed; f && !states->slot; f = f->base) {
        struct text rest = f->groups;
        for (struct coded_group g; !s->found && group_code_next(&rest, cfg->of.n, &g);)
            if (g.states.n) search_group(s, cfg, g.bytes.s);
    }
    for (const struct counter_states *layer = states; layer; layer = layer->base)
        for (size_t i = 0; i < layer->keys.n && !s->found; i++) {
            const struct text state = counter_states_find(states, layer->keys.keys[i]);
            const uint64_t only_part = part_of_key(seed, layer->keys.keys[i]);
            if (state.n) search_group(s, cfg, cfg->of.n == 1 ? &only_part : counter_state_parts(cfg, state));
        }
    return ST_OK;
}

/* ---- side tables and the catalogue ---- */

static void search_side_table(struct search *s, const char *column, const struct side_table *table)
{
    for (const struct side_table *t = table; t; t = t->newer)
        for (size_t i = 0; i < t->keys.n && !s->found; i++) {
            const double until = erased_until(s->ids, erased_id_fingerprint(column, t->keys.keys[i]));
            if (!isnan(until) && side_table_match(t, i, nextafter(until, INFINITY)).row != SIZE_MAX) s->found = column;
        }
}

static void search_catalogue(struct search *s)
{
    const struct side_table *cells = &s->model->catalogue.cells;
    for (size_t row = 0; row < cells->n_rows && !s->found; row++)
        ask(s, s->model->settings->retrieve->item_column, side_table_hash(side_table_cell(cells, row, 0)));
}

enum status held_ids_find(const struct mtps_model *m, const struct erased_ids *ids, const char **column,
                          struct error *err)
{
    const struct data_cfg *data = &m->settings->data;
    struct search s = {m, ids, NULL};
    for (size_t f = 0; f < m->schema->n_features; f++) TRY(search_feature(&s, f, err));
    for (size_t i = 0; m->counters.n && i < data->n_counters; i++)
        if (m->counters.states[i]) TRY(search_counter(&s, m->counters.states[i], err));
    for (size_t j = 0; m->inputs.joins && j < data->n_joins; j++)
        if (data->joins[j].keys.n == 1 && !data->joins[j].source.items.given)
            search_side_table(&s, data->joins[j].keys.v[0], &m->inputs.joins[j].table);
    if (m->catalogue.is_there) search_catalogue(&s);
    *column = s.found;
    return ST_OK;
}
