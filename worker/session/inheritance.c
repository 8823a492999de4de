#include "worker/session/inheritance.h"

#include <string.h>

#include "common/config/seen.h"
#include "data/counters/arithmetic/continued.h"
#include "data/counters/arithmetic/key.h"
#include "data/prepared/items/collect.h"

static struct text stored_bytes(struct ckpt *ckpt, const char *name)
{
    const struct named_array *a = ckpt_find_state(ckpt, name);
    return a && a->type == DTYPE_U8 ? (struct text){a->data, a->rows} : (struct text){0};
}

void inheritance_close(struct inheritance *h)
{
    earlier_rows_close(&h->rows);
    catalogue_destroy(h->rows.catalogue);
    histories_close(&h->histories);
    settings_destroy(h->settings);
}

/* ---- rows without times ---- */

static bool has_as_many_rows(const struct session *s)
{
    const struct named_array *a = ckpt_find_state(s->hot, "data_rows");
    return a && a->type == DTYPE_U64 && a->rows == 1 &&
           *(const uint64_t *)a->data == dataset_rows(s->train);
}

static bool select_alike(const struct source_cfg *a, const struct source_cfg *b)
{
    const char *x = a->where.text, *y = b->where.text;
    return x && y ? !strcmp(x, y) : x == y;
}

/* Without times, a user's second row with an item looks like the first, so rows are only taken for
 * repeated if the two runs share a file. */
static enum status prepare_untimed(struct session *s, struct inheritance *h,
                                   struct error *err)
{
    const struct settings *now = s->spec.settings;
    const struct counter_cfg *seen = seen_items(&now->data);
    const struct text histories = stored_bytes(s->hot, HISTORIES_ARRAY);
    size_t n_shared = 0;
    if (seen_clock(&now->data) && catalogue_latest(h->rows.catalogue)->n) return ST_OK;
    TRY(settings_parse(ckpt_meta(s->hot)->config, ckpt_path(s->hot), NULL, 0,
                       &h->settings, err));
    const struct source_cfg *then = &h->settings->data.train;
    if (then->files.n) TRY(raw_common_files(then, &now->data.train, &n_shared, err));
    if (!n_shared) return ST_OK;
    if (!seen || !histories.n) {
        size_t n_files;
        TRY(raw_common_files(&now->data.train, &now->data.train, &n_files, err));
        h->rows.repeats_all = n_shared == n_files &&
                              select_alike(then, &now->data.train) && has_as_many_rows(s);
        return ST_OK;
    }
    TRY(histories_open(now, &h->histories, err));
    h->rows.seen = histories_named(&h->histories, seen->name);
    return histories_merge(&h->histories, histories, HISTORIES_OWN_TURNS, err);
}

/* ---- taking ---- */

static bool is_new_column(const struct session *s, const struct catalogue *earlier,
                          const char *name)
{
    return catalogue_column(earlier, name) == SIZE_MAX &&
           schema_owner(s->schema->plan, name) < 0;
}

/* The earlier items are of no use if another column now names an item. */
static enum status take_items(struct session *s, struct text bytes, struct inheritance *h,
                              struct error *err)
{
    const struct catalogue_merging how = {.adds_items = true, .keeps_steps = true};
    struct inherited_items *taken = &s->inherited;
    struct catalogue *earlier;
    size_t n_columns;
    const char *const *columns = catalogue_columns(s->catalogue, &n_columns);
    TRY(catalogue_unpack(bytes, &earlier, err));
    if (catalogue_column(earlier, columns[0]) != 0) {
        catalogue_destroy(earlier);
        return ST_OK;
    }
    h->rows.catalogue = earlier;
    taken->n_items = catalogue_size(earlier);
    for (size_t k = n_columns; k-- > 1;)
        if (is_new_column(s, earlier, columns[k]))
            taken->new_column = arena_strdup(s->schema->arena, columns[k]);
    taken->n_lacking = taken->new_column ? taken->n_items : 0;
    TRY(catalogue_merge(s->catalogue, earlier, how, err));
    if (session_follows(s)) return ST_OK;
    TRY(prepare_untimed(s, h, err));
    return earlier_rows_open(&h->rows, err);
}

/* Lets the lists that hot_start.rename declares take the histories of their earlier definitions. */
static enum status continue_lists(struct session *s, struct error *err)
{
    const struct hot_start_cfg *hot = &s->spec.settings->hot_start;
    struct settings *then;
    if (!hot->rename.n) return ST_OK;
    TRY(settings_parse(ckpt_meta(s->hot)->config, ckpt_path(s->hot), NULL, 0, &then,
                       err));
    for (size_t i = 0; i < s->histories.n; i++) {
        struct counter_histories *c = &s->histories.v[i];
        const struct counter_cfg *earlier = counter_continued(hot, c->cfg, &then->data);
        if (earlier && !counter_is_seen_items(c->cfg) && !counter_is_seen_items(earlier))
            c->earlier_definition = counter_definition(earlier);
    }
    settings_destroy(then);
    return ST_OK;
}

static enum status take(struct session *s, struct inheritance *h, struct error *err)
{
    const struct text histories = stored_bytes(s->hot, HISTORIES_ARRAY);
    const struct text catalogue = stored_bytes(s->hot, CATALOGUE_ARRAY);
    size_t *n_groups = arena_take(s->schema->arena, s->histories.n + 1, sizeof *n_groups);
    TRY(continue_lists(s, err));
    if (histories.n)
        TRY(histories_merge(&s->histories, histories, HISTORIES_OWN_TURNS, err));
    histories_end_holding(&s->histories);
    for (size_t i = 0; n_groups && i < s->histories.n; i++)
        n_groups[i] = s->histories.v[i].groups.n;
    s->inherited.n_groups = n_groups;
    if (histories.n && histories_are_released(histories))
        s->inherited.seen_list = s->histories.longest_list;
    if (catalogue.n && s->catalogue) TRY(take_items(s, catalogue, h, err));
    return arena_status(s->schema->arena, "the earlier catalogue", err);
}

enum status inheritance_take(struct session *s, struct inheritance *out,
                             struct error *err)
{
    *out = (struct inheritance){0};
    enum status st = s->hot ? take(s, out, err) : ST_OK;
    return st == ST_OK ? st : error_wrap(err, st, "%s", ckpt_path(s->hot));
}

/* ---- new columns ---- */

/* Makes a catalogue of the earlier items without cells, so that it has those of any rows. */
static enum status list_earlier_items(const struct session *s,
                                      const struct catalogue *earlier,
                                      struct catalogue **out, struct error *err)
{
    size_t n_columns;
    const char *const *columns = catalogue_columns(s->catalogue, &n_columns);
    uint32_t place;
    TRY(catalogue_create(columns, n_columns, out, err));
    for (size_t i = 0; i < catalogue_size(earlier); i++)
        TRY(catalogue_list(*out, catalogue_id(earlier, i), &place, err));
    return ST_OK;
}

/* The first items of `read` are the earlier ones. */
static enum status copy_new_cells(struct session *s, const struct catalogue *earlier,
                                  const struct catalogue *read, struct error *err)
{
    size_t n_columns;
    const char *const *columns = catalogue_columns(read, &n_columns);
    s->inherited.n_lacking = 0;
    for (size_t i = 0; i < catalogue_size(earlier); i++) {
        uint32_t place = catalogue_find(s->catalogue, catalogue_id(read, i));
        if (place == SET_NONE) continue;
        s->inherited.n_lacking += !catalogue_has_rows(read, i);
        for (size_t k = 1; k < n_columns; k++)
            if (is_new_column(s, earlier, columns[k]) &&
                !catalogue_cell(s->catalogue, place, k).s)
                TRY(catalogue_set_cell(s->catalogue, place, k, catalogue_cell(read, i, k),
                                       err));
    }
    return ST_OK;
}

static enum status fill_new_columns(struct session *s, const struct catalogue *earlier,
                                    struct error *err)
{
    struct collection all = {.takes_all = true};
    enum status st =
        team_agree(s->team, list_earlier_items(s, earlier, &all.catalogue, err), err);
    if (st == ST_OK) st = collect_log(s->train, NULL, NULL, &all, err);
    if (st == ST_OK)
        st = team_agree(s->team, copy_new_cells(s, earlier, all.catalogue, err), err);
    catalogue_destroy(all.catalogue);
    return st;
}

enum status inheritance_settle(struct session *s, struct inheritance *h,
                               struct error *err)
{
    if (!h->rows.catalogue) return ST_OK;
    TRY(earlier_rows_subtract(&h->rows, s->catalogue, s->team, err));
    return s->inherited.new_column ? fill_new_columns(s, h->rows.catalogue, err) : ST_OK;
}
