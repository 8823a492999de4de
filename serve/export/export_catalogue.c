/* The catalogue of a retrieval task inside the bundle (serve/infer/recommend/loaded_catalogue.h).
 * Only the id and the columns of the log are copied, because the bundle has the items' side
 * tables themselves. */
#include <stdio.h>
#include <string.h>

#include "common/config/config.h"
#include "common/config/seen.h"
#include "data/prepared/retrieval/catalogue.h"
#include "data/prepared/retrieval/popularity.h"
#include "data/upgrade/retrieval.h"
#include "serve/export/export_impl.h"

bool export_recommends(const struct export *e)
{
    return e->settings->retrieve && !e->spec->onnx;
}

/* ---- which side tables belong to the item ---- */

static bool item_side_reads(const struct export *e, const char *column)
{
    const struct schema_plan *p = e->schema->plan;
    for (size_t i = 0; i < e->schema->n_features; i++) {
        const struct feature_plan *f = &p->features[i];
        if (!e->kinds->side[SIDE_ITEM][i]) continue;
        if (f->from == FROM_COLUMN && !strcmp(p->columns[f->column].name, column)) return true;
        if (f->from == FROM_EXPR)
            for (size_t k = 0; k < f->expr.n; k++)
                if (!strcmp(p->columns[f->expr.inputs[k]].name, column)) return true;
    }
    return false;
}

static bool is_item_key(const struct export *e, size_t join, const char *key)
{
    int owner = export_owner(e, key);
    if (owner >= 0 && (size_t)owner < join && export_is_item_table(e, (size_t)owner)) return true;
    const struct retrieve_cfg *r = e->settings->retrieve;
    for (size_t i = 0; i < r->columns.n; i++)
        if (!strcmp(r->columns.v[i], key)) return true;
    return !strcmp(r->item_column, key) || item_side_reads(e, key);
}

bool export_is_item_table(const struct export *e, size_t join)
{
    const struct join_cfg *cfg = &e->settings->data.joins[join];
    if (!export_recommends(e) || cfg->events.given) return false;
    for (size_t k = 0; k < cfg->keys.n; k++)
        if (!is_item_key(e, join, cfg->keys.v[k])) return false;
    return true;
}

bool export_is_item_column(const struct export *e, const char *column)
{
    return export_recommends(e) && is_item_key(e, e->settings->data.n_joins, column);
}

/* ---- the catalogue's own table ---- */

static bool is_copied(const struct export *e, const char *const *names, size_t column)
{
    int owner = export_side_table_of(e, names[column]);
    return column == 0 || owner < 0 || !export_is_item_table(e, (size_t)owner);
}

void export_close_catalogue(struct export *e)
{
    json_decref(e->catalogue.member);
    buffer_close(&e->catalogue.bytes);
    arena_close(&e->catalogue.arena);
    e->catalogue = (struct catalogue_contents){0};
}

/* Fills which[*n] with the catalogue's columns that the bundle gets, and names them for its header. */
static void choose_columns(struct export *e, const struct catalogue *from, size_t *which, size_t *n)
{
    size_t n_all;
    const char *const *names = catalogue_columns(from, &n_all);
    e->catalogue.member = json_array();
    for (size_t k = 0; k < n_all; k++) {
        if (!is_copied(e, names, k)) continue;
        json_array_append_new(e->catalogue.member, members_column(names[k], -1));
        which[(*n)++] = k;
    }
}

/* Copies the hashes of the items that `mtps forget` has erased into the bundle, if its catalogue comes from a side
 * table. That table may still list them, and they must not be recommended. */
static void copy_erased(struct export *e, const struct catalogue *from)
{
    struct catalogue_contents *c = &e->catalogue;
    const struct key_set *erased = catalogue_erased(from);
    if (e->settings->retrieve->catalogue == CATALOGUE_LOG || !erased->n) return;
    if (!ARENA_WITH(mem_array, &c->arena, c->erased, erased->n)) return;
    memcpy(c->erased, erased->keys, erased->n * sizeof *c->erased);
    c->n_erased = erased->n;
}

static enum status copy_catalogue(struct export *e, const struct catalogue *from, struct error *err)
{
    struct catalogue_contents *c = &e->catalogue;
    size_t n_all, *which;
    catalogue_columns(from, &n_all);
    if (ARENA_ARRAY(&c->arena, which, n_all)) choose_columns(e, from, which, &c->n_columns);
    copy_erased(e, from);
    c->n = catalogue_size(from);
    ARENA_WITH(mem_array, &c->arena, c->counts, c->n);
    ARENA_WITH(mem_array, &c->arena, c->lately, c->n);
    ARENA_WITH(mem_array, &c->arena, c->offsets, c->n * c->n_columns + 1);
    TRY(arena_status(&c->arena, "the catalogue", err));
    TRY(popularity_lately(from, c->lately, err));
    uint64_t *offset = c->offsets;
    *offset++ = 0;
    for (size_t i = 0; i < c->n; i++) {
        uint64_t count = catalogue_count(from, i);
        c->counts[i] = count < UINT32_MAX ? (uint32_t)count : UINT32_MAX;
        for (size_t k = 0; k < c->n_columns; k++) {
            struct text t = catalogue_cell(from, i, which[k]);
            if (t.n) buffer_add(&c->bytes, t.s, t.n);
            *offset++ = c->bytes.n;
        }
    }
    if (!c->bytes.failed && json_array_size(c->member) == c->n_columns) return ST_OK;
    return mem_error(err, "the catalogue", c->bytes.n);
}

/* Whether the bundle's catalogue also gets the items of a set of held-out rows, such as the validation or test rows
 * (catalogue_rest()). The checkpoint has only each item's totals over such a set, so its rows cannot be filtered by
 * time. The whole set is therefore left out if any of its rows is too late for --counters-before. */
static bool takes_rest(const struct export *e, const struct catalogue *from, enum rest_kind kind)
{
    const struct catalogue *rest = catalogue_rest(from, kind);
    if (!rest || (kind == REST_FROM_EVAL && e->spec->without_eval)) return false;
    return !e->spec->counters_before || catalogue_last_time(rest) < e->counters.before;
}

static void warn_of_learnt_rows(const struct export *e, const struct catalogue *from)
{
    if (e->spec->counters_before && e->spec->warn && catalogue_last_time(from) >= e->counters.before)
        e->spec->warn(NULL, "--counters-before: the model was trained on rows after this time, "
                            "and its seen items and popular items still include them; "
                            "to test recommendations, give a time after the training rows");
}

enum status export_take_catalogue(struct export *e, const struct catalogue *from, struct error *err)
{
    struct catalogue *whole;
    export_close_catalogue(e);
    if (!from || !export_recommends(e)) return ST_OK;
    warn_of_learnt_rows(e, from);
    if (!takes_rest(e, from, REST_BEFORE_EVAL)) return copy_catalogue(e, from, err);
    bool takes_both = takes_rest(e, from, REST_FROM_EVAL);
    TRY(catalogue_with_rests(from, takes_both ? REST_FROM_EVAL : REST_BEFORE_EVAL, &whole, err));
    enum status st = copy_catalogue(e, whole, err);
    catalogue_destroy(whole);
    return st;
}

enum status export_read_catalogue(struct export *e, struct error *err)
{
    const struct named_array *a = ckpt_find_state(e->ckpt, CATALOGUE_ARRAY);
    struct catalogue *from;
    if (!a || a->type != DTYPE_U8 || !export_recommends(e)) return ST_OK;
    if (e->spec->catalogue) return export_take_catalogue(e, e->spec->catalogue, err);
    TRY(catalogue_unpack((struct text){a->data, a->rows}, &from, err));
    enum status st = export_take_catalogue(e, from, err);
    e->counters.split = catalogue_split_time(from);
    if (upgrade_catalogue_lacks_latest_rows((struct text){a->data, a->rows})) e->catalogue.lately = NULL;
    catalogue_destroy(from);
    return st;
}

/* ---- seen items ---- */

static void warn_of_held_out(const struct export *e, const char *seen)
{
    const struct data_cfg *data = &e->settings->data;
    const struct counter_cfg *list = counter_named(data, seen);
    bool holds_out = data->eval.files.n || data->valid.given;
    char text[512];
    if (!holds_out || !counter_is_untimed(list) || counter_is_seen_items(list)) return;
    snprintf(text, sizeof text,
             "the list %.200s has only the training rows, "
             "so the bundle will recommend items that users have seen in held-out rows; "
             "to exclude those items too, train without setting retrieve.seen",
             seen);
    e->spec->warn(NULL, text);
}

void export_warn_of_seen(const struct export *e)
{
    const char *seen = export_recommends(e) ? e->settings->retrieve->seen.text : NULL;
    char text[512];
    if (!export_recommends(e) || !e->spec->warn) return;
    if (e->settings->retrieve->candidates.n && !e->spec->with_counters)
        e->spec->warn(NULL, "the bundle lacks the counters' states, so retrieve.candidates adds no "
                            "items to its lists");
    if (!seen || e->settings->retrieve->keep_seen) return;
    if (e->spec->with_counters) {
        warn_of_held_out(e, seen);
        return;
    }
    snprintf(text, sizeof text,
             "the bundle lacks the users' histories (%.200s), so it will also recommend items "
             "that they have seen, unless requests name these; %s to include the histories",
             seen, e->ckpt ? "remove --without-counters" : "remove publish.with_counters");
    e->spec->warn(NULL, text);
}
