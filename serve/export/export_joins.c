/* Side tables inside the bundle, so that a request need not carry their columns. */
#include "serve/export/export_impl.h"

#include <stdio.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "data/feature/vector_tables.h"
#include "data/prepared/fit/lists.h"
#include "data/raw/join/raw_join.h"
#include "data/raw/join/replace_rule.h"
#include "serve/export/bundle_cells.h"
#include "serve/export/erased_sides.h"
#include "serve/export/side_layers.h"

struct export_join {
    const char **names; /* [n] columns that scoring reads */
    bool *is_plain;     /* [n] as bundle_cells_read() takes it */
    size_t n;
    struct raw_join *raw; /* owns the table; NULL: it has not been read */
    struct side_table kept; /* that table without erased ids */
    struct arena arena;     /* of `kept` */
};

/* `own` is the `missing` of the feature that reads the column, or NULL. */
static void add_reader(struct export_join *j, const char *name, const struct list_cfg *own)
{
    size_t i = 0;
    while (i < j->n && strcmp(j->names[i], name) != 0) i++;
    if (i == j->n) j->names[j->n++] = name;
    j->is_plain[i] |= !own;
}

static void add_name(struct export_join *j, const char *name)
{
    add_reader(j, name, NULL);
}

int export_owner(const struct export *e, const char *name)
{
    for (size_t i = 0; i < e->columns.n; i++)
        if (!strcmp(e->columns.names[i], name) && e->columns.owner[i] >= 0) return e->columns.owner[i];
    return -1;
}

int export_side_table_of(const struct export *e, const char *name)
{
    int owner = export_owner(e, name);
    return owner >= 0 && e->settings->data.joins[owner].events.given ? -1 : owner;
}

/* Whether the column's vectors are embedding rows, and nothing else reads them. */
static bool is_only_in_table(const struct export *e, const char *column)
{
    return vector_tables_use_column(e->settings, column) && !export_model_reads(e, column);
}

/* Filters and limits may read any column of an item. */
static void add_item_tables(struct export *e)
{
    const struct retrieve_cfg *r = e->settings->retrieve;
    bool needs_listing = export_recommends(e) && r->catalogue != CATALOGUE_LOG;
    for (size_t j = 0; j < e->settings->data.n_joins; j++) {
        if (!export_is_item_table(e, j)) continue;
        for (size_t i = 0; i < e->columns.n; i++)
            if (e->columns.owner[i] == (int)j && !is_only_in_table(e, e->columns.names[i]))
                add_name(&e->joins[j], e->columns.names[i]);
        if (!needs_listing ||
            strcmp(e->settings->data.joins[j].key.text, r->item_column) != 0)
            continue;
        add_name(&e->joins[j], r->item_column); /* the ids, as the table spells them */
        needs_listing = false;
    }
}

enum status export_make_joins(struct export *e, struct error *err)
{
    const struct schema_plan *p = e->schema->plan;
    size_t n = e->settings->data.n_joins, most = e->columns.n + p->n_columns +
                                                 e->ranking->n_columns +
                                                 e->counters.n_columns + n * JOIN_MAX_KEYS + 1;
    e->joins = mem_zeroed(n + 1, sizeof *e->joins);
    e->sides = mem_zeroed(n + 1, sizeof *e->sides);
    if (!e->joins || !e->sides) return mem_error(err, "side tables", n * sizeof *e->joins);
    for (size_t j = 0; j < n; j++) {
        struct export_join *x = &e->joins[j];
        x->names = mem_zeroed(most, sizeof *x->names);
        x->is_plain = mem_zeroed(most, sizeof *x->is_plain);
        if (!x->names || !x->is_plain) return mem_error(err, "side tables", most);
    }
    add_item_tables(e);
    if (!e->spec->with_joins) return ST_OK;
    for (size_t c = 0; c < p->n_columns; c++)
        if (e->used[c] && p->columns[c].owner >= 0)
            add_reader(&e->joins[p->columns[c].owner], p->columns[c].name, p->columns[c].missing);
    for (size_t c = 0; c < e->ranking->n_columns; c++) {
        int owner = export_owner(e, e->ranking->columns[c]);
        if (owner >= 0) add_name(&e->joins[owner], e->ranking->columns[c]);
    }
    for (size_t c = 0; c < e->counters.n_columns; c++) {
        int owner = export_side_table_of(e, e->counters.columns[c]);
        if (owner >= 0) add_name(&e->joins[owner], e->counters.columns[c]);
    }
    /* Last tables first: a key may be a column of an earlier one. */
    for (size_t j = n; j-- > 0;) {
        const struct list_cfg *keys = &e->settings->data.joins[j].keys;
        for (size_t k = 0; e->joins[j].n && k < keys->n; k++) {
            int owner = export_owner(e, keys->v[k]);
            if (owner >= 0) add_name(&e->joins[owner], keys->v[k]);
        }
    }
    return ST_OK;
}

static enum status recount(struct settings *s, struct error *err)
{
    for (size_t j = 0; j < s->data.n_joins; j++) {
        struct join_cfg *join = &s->data.joins[j];
        struct named_array a;
        if (!join->source.items.given) continue;
        TRY(lists_count(&s->data, j, s->arena, &a, err));
        join->kept = a.data;
        join->n_kept = a.rows;
    }
    return ST_OK;
}

static void warn_empty_table(const struct export *e, const struct join_cfg *join)
{
    char text[1024];
    snprintf(text, sizeof text, "the side table joined on %s has no rows, so all of its columns "
                                "are missing for every request", join->key.text);
    if (e->spec->warn) e->spec->warn(NULL, text);
}

static void warn_of_lost_nulls(const struct export *e, const struct raw_join_spec *spec, const struct export_join *x)
{
    for (size_t i = 0; e->spec->warn && i < x->n; i++) {
        if (!bundle_cells_lose_nulls(e->schema, spec, x->is_plain, x->raw, i)) continue;
        char text[1024];
        snprintf(text, sizeof text,
                 "the column %.255s of the side table joined on %.255s has nulls, which the bundle takes for values, "
                 "because no text is in every `missing` that applies to it; add \"\" to each, and train again",
                 x->names[i], spec->cfg->key.text);
        e->spec->warn(NULL, text);
    }
}

static double until_of_either(const void *erased_sides, uint64_t key)
{
    const struct erased_side *both = erased_sides;
    return fmax(erased_side_until(&both[0], key), erased_side_until(&both[1], key));
}

/* A model of cleaned logs has no erasures, but its side tables may still have the ids that its folder has erased. */
static enum status leave_out_erased(const struct export *e, const struct join_cfg *cfg, struct export_join *x,
                                    struct error *err)
{
    const struct side_table *all = raw_join_table(x->raw);
    const struct values_cfg *values = &e->settings->data.values;
    const struct erased_side both[] = {{&e->erased, values, cfg, all},
                                       {&e->destination->erasures.ids, values, cfg, all}};
    x->kept = *all;
    if (!both[0].ids->n && !both[1].ids->n) return ST_OK;
    return side_layers_remove(all, until_of_either, both, &x->arena, &x->kept, err);
}

enum status export_read_join(struct export *e, const struct data_cfg *data, size_t join, const struct join_cfg *cfg,
                             uint64_t *used, struct error *err)
{
    struct export_join *x = &e->joins[join];
    struct bad_rows bad;
    e->sides[join] = (struct side_contents){join, NULL, cfg->kept, cfg->n_kept};
    if (!x->n) return ST_OK;
    bad_rows_init(&bad, data);
    const struct raw_join_spec spec = {
        .cfg = cfg, .names = x->names, .n = x->n, .limit = data->join_memory, .used = used};
    TRY(bundle_cells_read(e->schema, spec, x->is_plain, &bad, &x->raw, err));
    TRY(bad_rows_check(&bad, true, err));
    if (!raw_join_rows(x->raw)) warn_empty_table(e, cfg);
    warn_of_lost_nulls(e, &spec, x);
    e->sides[join].table = &x->kept;
    return leave_out_erased(e, cfg, x, err);
}

void export_drop_join(struct export *e, size_t join)
{
    raw_join_destroy(e->joins[join].raw);
    e->joins[join].raw = NULL;
    arena_close(&e->joins[join].arena);
    e->sides[join] = (struct side_contents){0};
}

void export_close_joins(struct export *e)
{
    for (size_t j = 0; e->joins && j < e->settings->data.n_joins; j++) {
        struct export_join *x = &e->joins[j];
        raw_join_destroy(x->raw);
        arena_close(&x->arena);
        mem_free(x->names);
        mem_free(x->is_plain);
    }
    mem_free(e->joins);
    mem_free(e->sides);
}

/* ---- against the base of a delta ---- */

static bool base_has_lists(const struct export *e, const struct side_contents *side)
{
    char name[64];
    snprintf(name, sizeof name, "state/" LISTS_PREFIX "%zu", side->join);
    const struct bundle_section *s = bundle_find(loaded_side_file(e->base, name, NULL), name);
    return side->lists && s && s->bytes == side->lists_bytes && !memcmp(s->data, side->lists, s->bytes);
}

static bool is_same_row(const struct side_table *a, const struct side_table *b, size_t place)
{
    for (size_t c = 0; c < a->n_cells; c++) {
        struct text in_a = side_table_cell(a, side_table_row(a, place), c);
        struct text in_b = side_table_cell(b, side_table_row(b, place), c);
        if (!in_a.s || !in_b.s || !raw_text_equal(in_a, in_b)) return false;
    }
    return true;
}

static bool has_same_index(const struct side_table *a, const struct side_table *b)
{
    size_t n_keys = a->keys.n;
    if (n_keys != b->keys.n || a->n_rows != b->n_rows || !a->first != !b->first) return false;
    if (memcmp(a->keys.keys, b->keys.keys, n_keys * sizeof *a->keys.keys) != 0) return false;
    return !a->first || (!memcmp(a->first, b->first, n_keys * sizeof *a->first) &&
                         !memcmp(a->times, b->times, a->n_rows * sizeof *a->times));
}

static bool base_has_table(const struct export *e, const struct side_contents *side)
{
    bool base_has_join = e->base->inputs.joins && side->join < e->base->settings->data.n_joins;
    if (!side->table || !base_has_join || !e->base->inputs.joins[side->join].used) return false;
    const struct side_table *a = side->table, *b = &e->base->inputs.joins[side->join].table;
    if (b->newer || a->n_cells != b->n_cells || !has_same_index(a, b)) return false;
    for (size_t place = 0; place < a->n_rows; place++)
        if (!is_same_row(a, b, place)) return false;
    return true;
}

static void leave_to_base(struct export *e, struct side_contents *side)
{
    bool lists = base_has_lists(e, side), table = base_has_table(e, side);
    if (lists) side->lists = NULL;
    if (table) side->table = NULL;
    e->shares_sides |= lists || table;
}

/* False if spec.tables lacks the table, or has other columns. */
static bool take_given_table(struct export *e, size_t join)
{
    const struct join_cfg *cfg = &e->settings->data.joins[join];
    const struct export_join *x = &e->joins[join];
    if (!e->spec->tables || !x->n) return false;
    const struct export_table *given = &e->spec->tables[join];
    bool fits = given->rows && given->rows->n_cells == x->n;
    for (size_t i = 0; fits && i < x->n; i++) fits = !strcmp(given->names[i], x->names[i]);
    if (fits) e->sides[join] = (struct side_contents){join, given->rows, cfg->kept, cfg->n_kept};
    else if (e->spec->warn)
        e->spec->warn(NULL, "the served version has other side tables than this run, so their files are read");
    return fits;
}

enum status export_read_joins(struct export *e, struct error *err)
{
    const struct data_cfg *d = &e->settings->data;
    uint64_t used = 0;
    e->erased = ckpt_erased_ids(e->ckpt);
    TRY(destination_read_erasures(e->destination, err));
    if (e->spec->recount) TRY(recount(e->settings, err));
    else TRY(lists_attach(e->settings, lists_of_ckpt(e->ckpt), e->settings, err));
    for (size_t j = 0; j < d->n_joins; j++) {
        if (take_given_table(e, j)) continue;
        const enum status st = export_read_join(e, d, j, &d->joins[j], &used, err);
        if (st == ST_NOINPUT && e->spec->prefers_side_files && !export_is_item_table(e, j))
            return error_hint(err, st, "restore the side table; or add --without-joins, and send its columns with each request");
        TRY(st);
        if (e->spec->warn && export_has_join(e, j)) replace_rule_warn(&d->joins[j]);
        if (e->base) leave_to_base(e, &e->sides[j]);
    }
    return ST_OK;
}

/* The columns of side tables that named scores read. */
static void put_score_columns(const struct export *e, struct header_members *h)
{
    for (size_t c = 0; c < e->ranking->n_columns; c++) {
        int owner = export_owner(e, e->ranking->columns[c]);
        if (owner >= 0) members_add(h, "score_columns", members_column(e->ranking->columns[c], owner));
    }
}

static json_t *key_owners(const struct export *e, const struct list_cfg *keys, struct header_members *h)
{
    if (keys->n == 1) return json_integer(export_owner(e, keys->v[0]));
    json_t *owners = json_array();
    for (size_t k = 0; k < keys->n; k++) members_append(h, owners, json_integer(export_owner(e, keys->v[k])));
    return owners;
}

/* Whose column each side table's key is (-1 the main rows), and the columns inside. */
void export_put_joins(const struct export *e, struct header_members *h)
{
    bool has_joins = e->spec->with_joins;
    for (size_t j = 0; j < e->settings->data.n_joins; j++)
        has_joins |= export_has_join(e, j);
    put_score_columns(e, h);
    if (!has_joins) return;
    if (e->spec->with_joins && e->spec->prefers_side_files && raw_text_is_utf8(raw_text_of(e->spec->home)))
        members_set(h, BUNDLE_HOME, json_string(e->spec->home));
    json_t *joins = members_list(h, "joins");
    for (size_t j = 0; j < e->settings->data.n_joins; j++) {
        json_t *names = json_array();
        for (size_t c = 0; c < e->joins[j].n; c++) members_append(h, names, json_string(e->joins[j].names[c]));
        members_append(h, joins, json_pack("[o, o]", key_owners(e, &e->settings->data.joins[j].keys, h), names));
    }
}

bool export_has_dated_join(const struct export *e)
{
    for (size_t j = 0; j < e->settings->data.n_joins; j++)
        if (export_has_join(e, j) && e->settings->data.joins[j].as_of.text) return true;
    return false;
}

bool export_has_join(const struct export *e, size_t join)
{
    return e->joins[join].n > 0;
}
