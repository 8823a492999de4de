/* Chooses the raw columns that prepared rows keep as text, and numbers all columns of a page. */
#include "data/prepared/rows/layout.h"

#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/text/nearest.h"
#include "common/config/config.h"
#include "common/config/seen.h"
#include "data/feature/column_sources.h"
#include "data/counters/arithmetic/reader.h"
#include "data/feature/item_columns.h"
#include "data/feature/ranking/ranking.h"
#include "data/prepared/rows/shown_columns.h"
#include "data/raw/nested_columns.h"
#include "data/raw/raw.h"

enum { AS_NUMBER = 1, STRICT = 2, STAYS = 4, AS_WRITTEN = 16 };

/* The state of choosing which raw columns of a source the prepared rows keep as text. */
struct choice {
    struct raw_columns columns;
    bool is_followed;
    struct kept_column *v; /* the columns chosen so far; a name may repeat */
    size_t n, capacity;
    struct arena names;
};

static enum status add(struct choice *c, struct kept_column column, struct error *err)
{
    column.name = arena_strdup(&c->names, column.name);
    if (!column.name || !ARRAY_RESERVE(c->v, c->capacity, c->n + 1))
        return mem_error(err, "kept columns", c->n * sizeof column);
    c->v[c->n++] = column;
    return ST_OK;
}

static enum status add_filter(struct choice *c, const struct text_cfg *text, struct error *err)
{
    if (!text->text) return ST_OK;
    struct expr *e;
    TRY(expr_parse(text, c->columns.names, c->columns.n, &e, err));
    enum status st = ST_OK;
    for (size_t i = 0; i < expr_n_columns(e) && st == ST_OK; i++) {
        bool number = !expr_is_column(e) && !expr_column_is_string(e, i);
        bool strict = number && !expr_column_asks(e, i);
        st = add(c, (struct kept_column){.name = expr_column(e, i), .as_number = number, .strict = strict}, err);
    }
    expr_destroy(e);
    return st;
}

bool layout_shares_filters(const struct source_cfg *a, const struct source_cfg *b)
{
    if (!a->files.n || a->files.n != b->files.n) return false;
    for (size_t i = 0; i < a->files.n; i++)
        if (strcmp(a->files.v[i], b->files.v[i]) != 0) return false;
    return true;
}

/* Stores the columns that the filter data.holdout reads in the prepared rows, so that the training without the test
 * rows and the one with them can share the cache. It stores none if the filter reads one strictly as a number, since
 * any other text in that column would then make a row bad. */
static enum status add_holdout(struct choice *c, const struct data_cfg *d, struct error *err)
{
    const size_t before = c->n;
    if (add_filter(c, &d->holdout, NULL) == ST_NOMEM) return mem_error(err, "kept columns", 0);
    for (size_t i = before; i < c->n; i++)
        if (c->v[i].strict) c->n = before;
    return ST_OK;
}

static enum status add_filters(struct choice *c, const struct data_cfg *d, const struct source_cfg *source,
                               struct error *err)
{
    const struct source_cfg *all[] = {&d->train, &d->eval, &d->valid.source};
    TRY(add_filter(c, &source->where, err));
    if (source == &d->train && !c->is_followed && !d->one_pass) TRY(add_holdout(c, d, err));
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        /* If another source's `where` calls newest(), the training rows store that filter's columns too, because
         * newest() is computed from the training rows. */
        const char *where = all[i]->where.text;
        const bool gives_limit = source == &d->train && where && strstr(where, "newest");
        if (all[i] == source || !(gives_limit || layout_shares_filters(source, all[i]))) continue;
        /* A mistake in another source's filter is reported when that source is opened. */
        if (add_filter(c, &all[i]->where, NULL) == ST_NOMEM) return mem_error(err, "kept columns", 0);
    }
    if (!layout_shares_filters(source, &d->train) || !d->valid.given || d->valid.source.files.n) return ST_OK;
    TRY(add_filter(c, &d->valid.where, err));
    return add_filter(c, &d->valid.by, err);
}

enum status layout_absent_column(const char *reader, const char *column, struct error *err)
{
    error_set(err, ST_USAGE, "%s: column \"%s\" is not in the data", reader, column);
    return error_because(err, ST_USAGE, CAUSE_ABSENT_COLUMN, column);
}

static enum status not_in_data(const struct raw_columns *c, const char *option, const char *name, struct error *err)
{
    layout_absent_column(option, name, err);
    const char *near = nearest_word(name, c->names, c->n);
    if (near) return error_hint(err, ST_USAGE, "did you mean \"%s\"?", near);
    if (!c->n) return ST_USAGE;
    return error_hint(err, ST_USAGE, "choose one of the data's columns (the first is \"%s\", the last \"%s\")",
                      c->names[0], c->names[c->n - 1]);
}

static enum status add_requested(struct choice *c, const struct keep_request *keep, struct error *err)
{
    for (size_t i = 0; i < keep->n; i++) {
        const char *name = known_spelling(keep->names[i], c->columns.names, c->columns.n);
        size_t j = 0;
        while (j < c->columns.n && strcmp(c->columns.names[j], name) != 0) j++;
        if (j == c->columns.n) return not_in_data(&c->columns, keep->option, keep->names[i], err);
        TRY(add(c, (struct kept_column){.name = name}, err));
        if (i < keep->n_shown) TRY(add(c, (struct kept_column){.name = name, .as_written = true}, err));
    }
    return ST_OK;
}

/* Stores a raw column's text in the prepared rows, marked `stays` so that page_write_slice() copies it too. A source
 * that lacks the column is no error here, since its rows can still be scored. The error comes only when something
 * reads the column. */
static enum status add_staying(struct choice *c, const char *name, struct error *err)
{
    for (size_t i = 0; name && i < c->columns.n; i++)
        if (!strcmp(c->columns.names[i], name)) return add(c, (struct kept_column){.name = name, .stays = true}, err);
    return ST_OK;
}

static enum status add_history(struct choice *c, const struct data_cfg *data, size_t i, struct error *err)
{
    const struct counter_reader_spec spec = {
        .data = data, .which = &i, .n = 1, .known = &c->columns, .events_optional = true, .ignores_time = true};
    struct counter_reader *reader;
    size_t n;
    enum status st = counter_reader_create(&spec, &reader, NULL);
    if (st != ST_OK) return st == ST_NOMEM ? mem_error(err, "kept columns", 0) : ST_OK;
    const char *const *names = counter_reader_columns(reader, &n);
    for (size_t k = 0; st == ST_OK && k < n; k++) st = add_staying(c, names[k], err);
    counter_reader_destroy(reader);
    return st;
}

/* Stores the raw columns from which the catalogue is built in the prepared rows: the item's columns and data.user.
 * Columns from side tables are normally left out, because the catalogue reads those tables itself. A followed job
 * stores them too, since its catalogue reads a side table again only when the table changes. */
static enum status add_items(struct choice *c, const struct schema *s, struct error *err)
{
    struct item_columns item;
    enum status st = item_columns_find(s, &item, NULL);
    for (size_t k = 0; st == ST_OK && k < item.n; k++)
        if (!k || item.owner[k] < 0 || c->is_followed) st = add_staying(c, item.names[k], NULL);
    item_columns_close(&item);
    if (st == ST_NOMEM) return mem_error(err, "kept columns", 0);
    return add_staying(c, s->settings->data.user.text, err);
}

/* Stores the raw columns that worker/checks/column_roles.h needs in order to tell which columns describe the user
 * and which the item. It leaves out a column that some feature holds unchanged, since the check can read that
 * feature, and the time column, which is known not to describe the item. */
static enum status add_checked(struct choice *c, const struct schema *s, struct error *err)
{
    const char *time = s->settings->data.time.text;
    struct column_sources sources = {.schema = s};
    enum status st = column_sources_add_scores(&sources, err);
    for (size_t f = 0; st == ST_OK && f < s->n_features; f++)
        if (!s->features[f].cfg->training_only) st = column_sources_add_feature(&sources, f, err);
    for (size_t i = 0; st == ST_OK && i < sources.n; i++) {
        const char *name = sources.names[i];
        if (!column_is_of_log(s, name) || (time && !strcmp(name, time))) continue;
        if (column_plain_feature(s, name) == SIZE_MAX) st = add_staying(c, name, err);
    }
    column_sources_close(&sources);
    return st;
}

/* Adds the columns that the expression of the time reads. A mistake in it is ignored here, and is reported by the code
 * that needs the time. */
static enum status add_clock(struct choice *c, const struct text_cfg *time,
                             enum status (*add_column)(struct choice *, const char *, struct error *),
                             struct error *err)
{
    struct expr *e;
    enum status st = time ? expr_parse(time, c->columns.names, c->columns.n, &e, NULL) : ST_USAGE;
    if (st != ST_OK) return st == ST_NOMEM ? mem_error(err, "kept columns", 0) : ST_OK;
    for (size_t i = 0; st == ST_OK && i < expr_n_columns(e); i++) st = add_column(c, expr_column(e, i), err);
    expr_destroy(e);
    return st;
}

static enum status add_retrieval(struct choice *c, const struct schema *s, struct error *err)
{
    const struct data_cfg *data = &s->settings->data;
    if (!s->plan->has_features) return ST_OK;
    for (size_t i = 0; i < data->n_counters; i++)
        if (counter_has_histories(s->settings, &data->counters[i])) TRY(add_history(c, data, i, err));
    if (!s->settings->retrieve) return ST_OK;
    TRY(add_checked(c, s, err));
    TRY(add_clock(c, seen_clock(data), add_staying, err));
    return add_items(c, s, err);
}

/* Stores a column's text in the prepared rows only if it comes from the log's own files. Storing a column of a side
 * table or a counter could force that join or counter to be computed needlessly. */
static enum status add_of_main_rows(struct choice *c, const char *name, struct error *err)
{
    for (size_t i = 0; i < c->columns.n; i++)
        if (c->columns.owner[i] == -1 && !strcmp(c->columns.names[i], name))
            return add(c, (struct kept_column){.name = name}, err);
    return ST_OK;
}

static enum status add_staying_of_main_rows(struct choice *c, const char *name, struct error *err)
{
    const size_t n = c->n;
    TRY(add_of_main_rows(c, name, err));
    if (c->n > n) c->v[n].stays = true;
    return ST_OK;
}

/* Stores two kinds of raw columns in the prepared rows. The time columns are needed to record which rows the model
 * has learnt. Columns that may identify the shown item let evaluation compare the model with a baseline that
 * predicts each item's recent rate of positives. */
static enum status add_shown(struct choice *c, const struct schema *s, const struct source_cfg *source,
                             struct error *err)
{
    const struct data_cfg *data = &s->settings->data;
    struct shown_columns shown;
    if (c->is_followed || !s->plan->has_features) return ST_OK;
    if (data->one_pass && source == &data->train) return add_clock(c, seen_clock(data), add_staying_of_main_rows, err);
    TRY(add_clock(c, seen_clock(data), add_of_main_rows, err));
    if (!shown_columns_find(s, &shown)) return ST_OK;
    for (size_t i = 0; i < shown.n_items; i++)
        if (shown.items[i].feature == SIZE_MAX) TRY(add_of_main_rows(c, shown.items[i].column, err));
    return add_clock(c, &shown.time, add_of_main_rows, err);
}

static int compare_names(const void *a, const void *b)
{
    const struct kept_column *x = a, *y = b;
    const int order = strcmp(x->name, y->name);
    return order ? order : x->as_written - y->as_written;
}

static void pack_distinct(struct choice *c, struct buffer *out)
{
    size_t n = 0;
    if (c->n) qsort(c->v, c->n, sizeof *c->v, compare_names);
    for (size_t i = 0; i < c->n; i++) {
        if (!n || compare_names(&c->v[n - 1], &c->v[i])) c->v[n++] = c->v[i];
        c->v[n - 1].as_number |= c->v[i].as_number;
        c->v[n - 1].strict |= c->v[i].strict;
        c->v[n - 1].stays |= c->v[i].stays;
    }
    pack_u64(out, n);
    for (size_t i = 0; i < n; i++) {
        pack_string(out, c->v[i].name);
        pack_u64(out, (c->v[i].as_number ? AS_NUMBER : 0) | (c->v[i].strict ? STRICT : 0) |
                          (c->v[i].stays ? STAYS : 0) | (c->v[i].as_written ? AS_WRITTEN : 0));
    }
}

static enum status choose(struct choice c, const struct schema *s, const struct source_cfg *source,
                          const struct keep_request *keep, size_t n_keep, struct buffer *out, struct error *err)
{
    enum status st = add_filters(&c, &s->settings->data, source, err);
    if (st == ST_OK) st = add_retrieval(&c, s, err);
    if (st == ST_OK) st = add_shown(&c, s, source, err);
    for (size_t i = 0; i < n_keep && st == ST_OK; i++) st = add_requested(&c, &keep[i], err);
    if (st == ST_OK) pack_distinct(&c, out);
    mem_free(c.v);
    arena_close(&c.names);
    return st;
}

enum status layout_choose_among(const struct schema *s, const struct source_cfg *source,
                                const struct keep_request *keep, struct buffer *out, struct error *err)
{
    const struct choice c = {.columns = schema_columns(s), .is_followed = true};
    return choose(c, s, source, keep, 1, out, err);
}

bool layout_measures_named_scores(const struct settings *s)
{
    bool blends_counts = s->retrieve && s->retrieve->candidates.n;
    return s->data.group.text && s->n_ranking_tasks && !blends_counts;
}

enum status layout_choose_kept(const struct schema *s, const struct source_cfg *source, const struct keep_request *keep,
                               struct buffer *out, struct error *err)
{
    const struct data_cfg *data = &s->settings->data;
    struct raw_columns columns;
    struct ranking *ranking = NULL;
    struct keep_request all[] = {*keep, {.option = "ranking.scores"}};
    TRY(raw_columns_read(data, source, &columns, err));
    enum status st = nested_columns_add(source, keep->names, NULL, keep->n_shown, &columns, err);
    /* Rows keep the input columns of the named scores, if metrics are computed for those scores. */
    if (st == ST_OK && layout_measures_named_scores(s->settings))
        st = ranking_create(s->settings, NULL, 0, &ranking, err);
    if (ranking) {
        all[1].names = ranking->columns;
        all[1].n = ranking->n_columns;
    }
    if (st == ST_OK) st = choose((struct choice){.columns = columns}, s, source, all, 2, out, err);
    ranking_destroy(ranking);
    raw_columns_close(&columns);
    return st;
}

enum status layout_open(const struct schema *s, struct unpacker *kept, struct layout *out, struct error *err)
{
    const struct schema_plan *plan = s->plan;
    size_t n_tasks = s->settings->n_tasks;
    *out = (struct layout){.schema = s, .n_kept = unpack_u64(kept)};
    ARENA_ARRAY(&out->arena, out->kept, out->n_kept);
    ARENA_ARRAY(&out->arena, out->kept_names, out->n_kept);
    TRY(arena_status(&out->arena, "kept columns", err));
    for (size_t i = 0; i < out->n_kept; i++) {
        const char *name = out->kept_names[i] = unpack_string(kept);
        uint64_t use = unpack_u64(kept);
        out->kept[i] = (struct kept_column){use & AS_WRITTEN, name, use & AS_NUMBER, use & STRICT, use & STAYS};
    }
    out->levels = plan->n_single;
    out->group = out->levels + plan->n_one_hot;
    out->numbers = out->group + (plan->group.expr != NULL);
    out->labels = out->numbers + plan->n_number;
    out->weights = out->labels + n_tasks;
    out->durations = out->weights + (plan->row_weights ? n_tasks : 0);
    out->lengths = out->durations + (plan->durations ? n_tasks : 0);
    out->items = out->lengths + plan->n_multi;
    out->item_weights = out->items + plan->n_multi;
    out->texts = out->item_weights + plan->n_multi;
    out->n_columns = out->texts + out->n_kept;
    return ST_OK;
}

void layout_close(struct layout *l)
{
    arena_close(&l->arena);
}

size_t layout_kept(const struct layout *l, const char *name)
{
    const struct kept_column key = {.name = name};
    const struct kept_column *found = bsearch(&key, l->kept, l->n_kept, sizeof key, compare_names);
    return found ? (size_t)(found - l->kept) : SIZE_MAX;
}

size_t layout_column(const struct layout *l, size_t feature)
{
    const struct feature_plan *f = &l->schema->plan->features[feature];
    const size_t first[] = {
        [STORE_SINGLE] = 0, [STORE_MULTI] = l->items, [STORE_ONE_HOT] = l->levels, [STORE_NUMBER] = l->numbers};
    return first[f->store] + f->at;
}
