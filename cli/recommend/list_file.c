/* Writes the recommendations for a file of users (list_file.h). score_rows() reads the users in blocks of rows, and
 * skips bad rows. Each thread then recommends for a slice of the block, and formats its own piece of the output. */
#include "cli/recommend/list_file.h"

#include <string.h>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/os/control_group.h"
#include "common/base/parallel.h"
#include "common/base/smaller.h"
#include "common/base/text/raw_text.h"
#include "data/writer/row_file.h"
#include "serve/infer/recommend/items.h"
#include "serve/infer/recommend/recommender.h"
#include "serve/infer/scorer.h"
#include "serve/score/score_rows.h"
#include "worker/session/data_warnings.h"

enum { SLICE_USERS = 32, MAX_SLICES = SCORE_ROWS_BLOCK / SLICE_USERS };

struct user_slice {
    struct row_encoder encoder;
    struct list_counts counts;
};

struct recommending_thread {
    struct mtps_scorer *scorer;
    struct mtps_value *row;  /* [n_wide] the user's inputs from the current row */
    struct mtps_value *item; /* [n_wide] the inputs of the row's item, when similar items are asked for */
};

struct listing {
    const struct list_file_spec *spec;
    const char *item_name; /* the name of the item's column */
    struct row_table table;
    struct recommending_thread threads[MAX_SLICES];
    size_t n_threads;
    struct user_slice slices[MAX_SLICES];
    const struct scored_block *block;
    bool *has_value; /* [n_inputs] whether some user has a value of the input */
    struct row_file *output;
    struct arena arena;
};

/* ---- lines ---- */

static bool is_column(const struct listing *l, const char *name)
{
    for (size_t k = 0; k < l->spec->n_keep; k++)
        if (!strcmp(l->spec->keep[k], name)) return true;
    return !strcmp(l->item_name, name) || mtps_find_score(l->spec->model, name) >= 0;
}

static const char *unused_name(struct listing *l, const char *name)
{
    while (name && is_column(l, name)) name = arena_printf(&l->arena, "%s_", name);
    return name;
}

static enum status name_columns(struct listing *l, struct error *err)
{
    const struct list_file_spec *spec = l->spec;
    l->item_name = arena_printf(&l->arena, "%s%s", spec->is_similar ? "similar_" : "", spec->model->catalogue.names[0]);
    TRY(arena_status(&l->arena, "the names of columns", err));
    for (size_t k = 0; k < spec->n_keep; k++) {
        const char *name = spec->keep[k];
        if (strcmp(name, l->item_name) != 0 && mtps_find_score(spec->model, name) < 0) continue;
        error_set(err, ST_USAGE, "--keep: the lists have a column \"%s\" of their own", name);
        return error_hint(err, ST_USAGE, "leave it out of --keep");
    }
    const size_t n_scores = mtps_n_scores(spec->model);
    struct row_column *c;
    ARENA_ARRAY(&l->arena, c, spec->n_keep + n_scores + 3);
    TRY(arena_status(&l->arena, "the names of columns", err));
    l->table = (struct row_table){spec->form, .columns = c};
    l->table.form.input = spec->users;
    l->table.form.copied = spec->keep;
    for (size_t k = 0; k < spec->n_keep; k++)
        *c++ = (struct row_column){spec->keep[k], .type = row_form_kept_type(&spec->form)};
    *c++ = (struct row_column){l->item_name, .type = ROW_TEXT};
    *c++ = (struct row_column){unused_name(l, "rank"), .type = ROW_COUNT};
    for (size_t k = 0; k < n_scores; k++)
        *c++ = (struct row_column){mtps_score_name(spec->model, k), .type = ROW_FLOAT};
    if (spec->explore) *c++ = (struct row_column){unused_name(l, "probability"), .type = ROW_FLOAT};
    l->table.n_columns = (size_t)(c - l->table.columns);
    return arena_status(&l->arena, "the names of columns", err);
}

static void put_list(const struct listing *l, const struct text *kept, const struct mtps_recommendations *list,
                     const double *probabilities, struct row_encoder *e)
{
    const float *score = list->scores;
    for (size_t i = 0; i < list->n; i++) {
        for (size_t k = 0; k < l->spec->n_keep; k++) row_encoder_text(e, kept[k]);
        row_encoder_text(e, (struct text){list->items[i].u.text, list->items[i].n});
        row_encoder_whole(e, i + 1);
        for (size_t k = 0; k < mtps_n_scores(l->spec->model); k++) row_encoder_floats(e, score++);
        if (l->spec->explore) row_encoder_floats(e, &(float){(float)probabilities[i]});
    }
}

/* ---- users ---- */

/* Copies an input row's item columns to t->item, and all its other columns to t->row. The file may be a log, whose
 * rows describe both a user and an item. Returns false if all item columns are missing. */
static bool divide_row(const struct listing *l, size_t row, struct recommending_thread *t)
{
    const struct mtps_model *m = l->spec->model;
    const struct mtps_value *values = l->block->values + row * l->block->n_values;
    bool has_item = false;
    for (size_t i = 0; i < m->inputs.n_wide; i++) {
        bool is_items = m->catalogue.is_item_input[i];
        t->row[i] = is_items ? mtps_text(NULL) : values[i];
        t->item[i] = is_items ? values[i] : mtps_text(NULL);
        has_item |= t->item[i].kind != MTPS_MISSING;
    }
    return has_item;
}

static enum status make_list(const struct listing *l, size_t row, struct recommending_thread *t,
                             struct mtps_recommendations *list, struct error *err)
{
    const struct list_file_spec *spec = l->spec;
    ptrdiff_t id = mtps_find_user_input(spec->model);
    struct mtps_query query = spec->query;
    struct mtps_related related = {.items = t->item, .n = 1};
    struct mtps_exploration how;
    struct list_order order = {&query, .related = spec->is_similar ? &related : NULL};
    /* If all item columns of the row are missing, the item's id is set to "", which counts as an unknown item.
     * Otherwise the request would fail, since an item must have at least one value. */
    if (!divide_row(l, row, t)) t->item[mtps_find_item_input(spec->model)] = mtps_text("");
    query.user = t->row;
    related.is_for_user = id >= 0 && t->row[id].kind != MTPS_MISSING;
    if (spec->explore) {
        how = *spec->explore;
        /* Each row gets its own seed, so that rows that are alike, such as those of guests, still get different
         * random lists. */
        how.seed = hash_pair(how.seed, l->block->index * SCORE_ROWS_BLOCK + row);
        order.page.explore = &how;
    }
    return recommender_list(t->scorer, &order, list, err);
}

static enum status list_slice(void *listing, size_t thread, size_t i, struct error *err)
{
    struct listing *l = listing;
    struct recommending_thread *t = &l->threads[thread];
    struct user_slice *slice = &l->slices[i];
    for (size_t u = i * SLICE_USERS; u < smaller((i + 1) * SLICE_USERS, l->block->n); u++) {
        struct mtps_recommendations list;
        struct mtps_page page;
        TRY(make_list(l, u, t, &list, err));
        mtps_last_page(t->scorer, &page);
        put_list(l, l->block->kept + u * l->spec->n_keep, &list, page.probabilities, &slice->encoder);
        slice->counts.users++;
        slice->counts.items += list.n;
        slice->counts.unknown_users += list.is_popular != 0;
        slice->counts.short_lists += list.n < l->spec->query.top_k;
    }
    row_encoder_end_block(&slice->encoder);
    return ST_OK;
}

static enum status take_block(void *listing, const struct scored_block *b, struct error *err)
{
    struct listing *l = listing;
    size_t n = (b->n + SLICE_USERS - 1) / SLICE_USERS;
    l->block = b;
    for (size_t user = 0; user < b->n; user++)
        for (size_t i = 0; i < l->spec->model->inputs.n; i++)
            l->has_value[i] |= b->values[user * b->n_values + i].kind != MTPS_MISSING;
    TRY(parallel_for(l->n_threads, n, list_slice, l, err));
    for (size_t i = 0; i < n; i++) TRY(row_file_take(l->output, &l->slices[i].encoder, err));
    return ST_OK;
}

/* ---- the whole ---- */

static enum status open_threads(struct listing *l, struct error *err)
{
    size_t wanted = l->spec->settings->cluster.threads;
    l->n_threads = smaller(wanted ? wanted : usable_cores(), MAX_SLICES);
    for (struct recommending_thread *t = l->threads; t < l->threads + l->n_threads; t++) {
        struct mtps_error api;
        if (mtps_scorer_create(l->spec->model, &t->scorer, &api) != MTPS_OK)
            return error_set(err, ST_NOMEM, "%s", api.text);
        mtps_scorer_set_wide_rows(t->scorer, true);
        ARENA_ARRAY(&l->arena, t->row, l->spec->model->inputs.n_wide);
        ARENA_ARRAY(&l->arena, t->item, l->spec->model->inputs.n_wide);
    }
    ARENA_ARRAY(&l->arena, l->has_value, l->spec->model->inputs.n);
    return arena_status(&l->arena, "users", err);
}

static void warn(UNUSED void *arg, const char *text)
{
    log_line(LOG_WARN, "data", "%s", text);
}

/* Checks for model inputs, other than the item's, that no row of the users' file has a value for. Such an input gets
 * a warning, and counts as missing when items are ranked. It is an error if it comes from a side table or counter
 * that the bundle was exported without. */
static enum status check_context(const struct listing *l, struct error *err)
{
    const struct mtps_model *m = l->spec->model;
    for (size_t i = 0; i < m->inputs.first_time; i++) {
        if (l->has_value[i] || m->catalogue.is_item_input[i]) continue;
        const char *name = m->inputs.v[i].name;
        if (m->inputs.is_left_out[i]) {
            error_set(err, ST_USAGE,
                      "--data has no column '%s', whose side table or counter was left out of the bundle", name);
            return error_hint(err, ST_USAGE, "add the column to the file, or export a whole bundle");
        }
        log_line(LOG_WARN, "data",
                 "--data has no column '%s', so it is missing when the items are ranked; "
                 "add it to the file, or to retrieve.columns if it belongs to the item",
                 name);
    }
    return ST_OK;
}

static void warn_of_stale_counters(const struct listing *l)
{
    struct counter_ages *all = &l->threads[0].scorer->parser.history.ages;
    for (size_t i = 1; i < l->n_threads; i++) counter_ages_add(all, &l->threads[i].scorer->parser.history.ages);
    const char *warning = counter_ages_warning(all);
    if (warning) warn(NULL, warning);
}

/* Asks for an empty list, which shows what is wrong with the query before any user is read. */
static enum status check_query(const struct listing *l, struct error *err)
{
    struct mtps_query query = l->spec->query;
    struct mtps_recommendations list;
    query.top_k = 0;
    const struct list_order order = {&query, .page.explore = l->spec->explore};
    TRY(recommender_list(l->threads[0].scorer, &order, &list, err));
    counter_ages_clear(&l->threads[0].scorer->parser.history.ages);
    const char *unfit = items_warning(l->spec->model->catalogue.items);
    if (unfit) warn(NULL, unfit);
    return ST_OK;
}

static enum status list_users(struct listing *l, struct error *err)
{
    const struct list_file_spec *spec = l->spec;
    const enum model_side side = spec->is_similar ? SIDE_ITEM : SIDE_USER;
    const struct score_rows_spec rows = {.settings = spec->settings,
                                         .source = spec->users,
                                         .what = "--data",
                                         .labels_optional = true,
                                         .as_requests = true,
                                         .keep = spec->keep,
                                         .n_keep = spec->n_keep,
                                         .keep_option = "--keep",
                                         .keeps_written = true,
                                         .keeps_exact = row_form_kept_type(&spec->form) == ROW_COPY,
                                         .model = spec->model,
                                         .vectors = &side,
                                         .values = true,
                                         .n_threads = l->n_threads,
                                         .take = take_block,
                                         .arg = l,
                                         .warn = warn};
    struct bad_rows bad;
    uint64_t n_users;
    TRY(score_rows(&rows, &bad, &n_users, err));
    warn_bad_rows(&bad);
    warn_of_stale_counters(l);
    return n_users && !spec->is_similar ? check_context(l, err) : ST_OK;
}

enum status list_file_write(const struct list_file_spec *spec, struct list_counts *counts, struct error *err)
{
    struct listing l = {.spec = spec};
    for (size_t i = 0; i < MAX_SLICES; i++) l.slices[i].encoder.table = &l.table;
    enum status st = name_columns(&l, err);
    if (st == ST_OK) st = open_threads(&l, err);
    if (st == ST_OK) st = check_query(&l, err);
    if (st == ST_OK) st = row_file_open(&l.table, &l.output, err);
    if (st == ST_OK) st = row_file_close(l.output, list_users(&l, err), err);
    *counts = (struct list_counts){0};
    for (size_t i = 0; i < MAX_SLICES; i++) {
        counts->users += l.slices[i].counts.users;
        counts->items += l.slices[i].counts.items;
        counts->unknown_users += l.slices[i].counts.unknown_users;
        counts->short_lists += l.slices[i].counts.short_lists;
        row_encoder_close(&l.slices[i].encoder);
        mtps_scorer_destroy(l.threads[i].scorer);
    }
    arena_close(&l.arena);
    return st;
}
