#include "worker/checks/column_roles.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "data/feature/column_sources.h"
#include "data/feature/feature.h"
#include "data/feature/item_columns.h"
#include "data/feature/values/values.h"
#include "data/prepared/fit/dependence.h"
#include "worker/checks/column_drift.h"

#define WHAT "the checks of the columns"

/* Thresholds for deciding that the item determines a column. They limit how often two rows of the same item may
 * differ in the column, relative to how often other pairs of rows do.
 *
 * LEAK_SHARE is for a column of the user tower, where that would leak the target item. It is strict, because a
 * legitimate column, such as the previous item, often correlates with the target. PROPERTY_SHARE is for a property
 * of the item. It is loose, because properties change now and then. */
static const double LEAK_SHARE = 0.05, PROPERTY_SHARE = 0.2;

enum role { ROLE_USER_SIDE, ROLE_ITEM, ROLE_RANKING };

/* A column that is checked against the way the retrieval model uses it. Its values are read from the column's raw
 * text if the parsed rows keep that, and otherwise from a feature that reads it unchanged. */
struct checked_column {
    const char *name;
    enum role role;
    const char *reader; /* the feature through which the model reads the column, or NULL */
    size_t feature;     /* a feature that reads the column unchanged; SIZE_MAX: none */
    bool is_reported;
    struct sampled_value *values; /* [COLUMN_ROLES_ROWS] */
};

struct column_roles {
    const struct schema *schema;
    struct checked_column *v;
    size_t n, capacity;
    size_t item_feature;
    uint64_t *items, *users; /* [COLUMN_ROLES_ROWS] each sampled row's item and user; 0: missing */
    double *times;           /* [COLUMN_ROLES_ROWS] each sampled row's time; -INFINITY: missing */
    size_t n_rows;
    struct arena arena;
};

void column_roles_destroy(struct column_roles *c)
{
    if (!c) return;
    mem_free(c->v);
    arena_close(&c->arena);
    mem_free(c);
}

/* ---- which columns are checked ---- */

static bool is_listed(const struct column_roles *c, const char *name)
{
    for (size_t i = 0; i < c->n; i++)
        if (!strcmp(c->v[i].name, name)) return true;
    return false;
}

/* Whether the rows must be checked to see if a column suits its use in the model (`role`). A column of a side table
 * usually needs no check, because the table's key shows what it belongs to. In the user tower it does: a table that
 * is keyed by the id of the log's row may leak that row's item. */
static bool needs_check(const struct schema *s, const char *name, enum role role)
{
    const char *user = s->settings->data.user.text;
    if (!strcmp(name, s->settings->retrieve->item_column)) return false;
    if (role != ROLE_ITEM && user && !strcmp(name, user)) return false;
    return column_is_of_log(s, name) || (role == ROLE_USER_SIDE && column_owner(s, name) >= 0);
}

static enum status add_column(struct column_roles *c, const char *name, enum role role, const char *reader,
                              struct error *err)
{
    if (is_listed(c, name) || !needs_check(c->schema, name, role)) return ST_OK;
    TRY(ARRAY_NEED(c->v, c->capacity, c->n + 1, WHAT, err));
    struct checked_column column = {.name = arena_strdup(&c->arena, name),
                                    .role = role,
                                    .reader = reader,
                                    .feature = column_plain_feature(c->schema, name)};
    ARENA_WITH(mem_array, &c->arena, column.values, COLUMN_ROLES_ROWS);
    TRY(arena_status(&c->arena, WHAT, err));
    c->v[c->n++] = column;
    return ST_OK;
}

static enum status add_item_columns(struct column_roles *c, struct error *err)
{
    struct item_columns item;
    enum status st = item_columns_find(c->schema, &item, err);
    for (size_t k = 0; st == ST_OK && k < item.n; k++) st = add_column(c, item.names[k], ROLE_ITEM, NULL, err);
    item_columns_close(&item);
    return st;
}

/* Adds to the checked columns those that a feature is computed from. If `feature` is SIZE_MAX, it adds those that
 * the named scores read. */
static enum status add_sources(struct column_roles *c, size_t feature, enum role role, struct error *err)
{
    struct column_sources sources = {.schema = c->schema};
    const char *reader = feature == SIZE_MAX ? NULL : c->schema->features[feature].name;
    enum status st =
        reader ? column_sources_add_feature(&sources, feature, err) : column_sources_add_scores(&sources, err);
    for (size_t i = 0; st == ST_OK && i < sources.n; i++) st = add_column(c, sources.names[i], role, reader, err);
    column_sources_close(&sources);
    return st;
}

/* Chooses the columns to check. A column that the model uses in several ways is checked for the first. */
static enum status choose_columns(struct column_roles *c, const struct model_tables *t, struct error *err)
{
    for (size_t f = 0; f < c->schema->n_features; f++)
        if (t->side[SIDE_ITEM][f]) TRY(add_sources(c, f, ROLE_ITEM, err));
    TRY(add_item_columns(c, err));
    for (size_t f = 0; f < c->schema->n_features; f++)
        if (t->side[SIDE_USER][f]) TRY(add_sources(c, f, ROLE_USER_SIDE, err));
    for (size_t f = 0; f < c->schema->n_features; f++)
        if (t->deep[f] || t->wide[f]) TRY(add_sources(c, f, ROLE_RANKING, err));
    TRY(add_sources(c, SIZE_MAX, ROLE_RANKING, err));
    ARENA_WITH(mem_array, &c->arena, c->items, COLUMN_ROLES_ROWS);
    ARENA_WITH(mem_array, &c->arena, c->users, COLUMN_ROLES_ROWS);
    ARENA_WITH(mem_array, &c->arena, c->times, COLUMN_ROLES_ROWS);
    return arena_status(&c->arena, WHAT, err);
}

enum status column_roles_create(const struct schema *s, const struct model_tables *tables, struct column_roles **out,
                                struct error *err)
{
    *out = NULL;
    if (!s->settings->retrieve) return ST_OK;
    struct column_roles *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, WHAT, sizeof *c);
    c->schema = s;
    c->item_feature = item_feature(s);
    enum status st = choose_columns(c, tables, err);
    if (st == ST_OK && c->n)
        *out = c;
    else
        column_roles_destroy(c);
    return st;
}

/* ---- the sample ---- */

/* Returns the column that keeps the raw text of `name` in a page of parsed rows, or NULL. */
static const struct column *kept_column(const struct page *p, const char *name)
{
    size_t kept = name ? layout_kept(p->layout, name) : SIZE_MAX;
    if (kept == SIZE_MAX || !p->layout->kept[kept].stays) return NULL;
    return &p->columns[p->layout->texts + kept];
}

static struct sampled_value text_value(const struct schema *s, const struct column *texts, size_t row,
                                       bool may_be_amount)
{
    const struct values_cfg *values = &s->settings->data.values;
    const struct text text = column_text(texts, column_code(texts, row));
    char room[VALUES_ID];
    struct value parsed;
    double number;
    if (!text.n) return (struct sampled_value){0, NAN};
    const struct text id = values_id_by(values, text, room);
    bool is_amount =
        may_be_amount && values_number(values, text, &parsed) == VALUES_OK && value_number(&parsed, &number);
    return (struct sampled_value){hash_id(id.s, id.n), is_amount ? (float)number : NAN};
}

static struct sampled_value feature_value(const struct page *p, size_t feature, size_t row)
{
    const struct feature_plan *f = &p->layout->schema->plan->features[feature];
    const struct column *column = &p->columns[layout_column(p->layout, feature)];
    struct sampled_value v = {0, NAN};
    if (f->store == STORE_MULTI) {
        const uint32_t *starts = page_starts(p, f->at);
        for (size_t i = starts[row]; i < starts[row + 1]; i++) v.hash += hash_mix(column_key(column, i));
    } else if (f->store == STORE_NUMBER) {
        for (size_t k = 0; k < f->width; k++) {
            v.number = column_number(&column[k], row);
            v.hash = hash_bytes(&v.number, sizeof v.number, v.hash);
        }
    } else {
        v.hash = column_key(column, row);
    }
    return v;
}

/* Adds a column's values in these rows to the sample that is checked. If the parsed rows do not have the column, it
 * gets one constant value, so that no warning is ever given for it. */
static void add_values(struct column_roles *c, struct checked_column *column, const struct page_slice *s)
{
    const struct column *texts = kept_column(s->page, column->name);
    struct sampled_value *to = column->values + c->n_rows;
    for (size_t i = 0; i < s->n; i++)
        if (texts)
            to[i] = text_value(c->schema, texts, s->rows[i], true);
        else if (column->feature != SIZE_MAX)
            to[i] = feature_value(s->page, column->feature, s->rows[i]);
        else
            to[i] = (struct sampled_value){0, NAN};
}

void column_roles_expect(struct column_roles *c, uint64_t n_rows)
{
    if (c->n_rows + n_rows > COLUMN_ROLES_ROWS) c->n_rows = 0;
}

void column_roles_add(struct column_roles *c, const struct page_slice *s, struct row_expr *time)
{
    const struct column *users = kept_column(s->page, c->schema->settings->data.user.text);
    assert(c->n_rows + s->n <= COLUMN_ROLES_ROWS);
    row_expr_begin(time, s->page);
    for (size_t i = 0; i < s->n; i++) {
        c->times[c->n_rows + i] = fmax(row_expr_time(time, s->rows[i]), -INFINITY);
        uint64_t item = feature_value(s->page, c->item_feature, s->rows[i]).hash;
        c->items[c->n_rows + i] = item == feature_missing_key() ? 0 : hash_mix(item + 1);
        c->users[c->n_rows + i] = users ? text_value(c->schema, users, s->rows[i], false).hash : 0;
    }
    for (size_t k = 0; k < c->n; k++)
        if (!c->v[k].is_reported) add_values(c, &c->v[k], s);
    c->n_rows += s->n;
}

/* ---- warnings ---- */

static bool is_contradicted(enum role role, const struct dependence *on_item, const struct dependence *on_user)
{
    if (role == ROLE_ITEM) return dependence_is_foreign(on_item, on_user);
    double share = role == ROLE_USER_SIDE ? LEAK_SHARE : PROPERTY_SHARE;
    return dependence_decides(on_item, share) && !dependence_is_of_user(on_user);
}

static void warn(const struct checked_column *c, const struct dependence *on_item)
{
    size_t n = on_item->n, n_equal = n - on_item->partner_differs;
    if (c->role == ROLE_USER_SIDE)
        log_line(LOG_WARN, "data",
                 "retrieve.user_side: feature %s reads the column %s, "
                 "which depends on the item (%zu of %zu pairs of rows with one item agree); "
                 "unless requests know it before the item is chosen, it leaks the item to be "
                 "predicted and inflates the recall: move the feature to item_side",
                 c->reader, c->name, n_equal, n);
    else if (c->role == ROLE_ITEM)
        log_line(LOG_WARN, "data",
                 "retrieve: the column %s does not belong to the item (%zu of %zu pairs "
                 "of rows with one item differ), but negatives and candidates get the "
                 "value of their item's last row; take it out of item_side and "
                 "retrieve.columns, and send it with each request",
                 c->name, on_item->partner_differs, n);
    else
        log_line(LOG_WARN, "data",
                 "retrieve: the column %s belongs to the item (%zu of %zu pairs of rows "
                 "with one item agree), but the catalogue lacks it, so %s%s will miss it "
                 "when recommended items are ranked; add %s to retrieve.columns",
                 c->name, n_equal, n, c->reader ? "feature " : "a score", c->reader ? c->reader : "", c->name);
}

static enum status check_drift(const struct column_roles *c, struct checked_column *v, struct error *err)
{
    const struct drift_sample sample = {c->items, c->times, v->values, c->n_rows};
    bool is_of_item_side = v->role == ROLE_ITEM && v->reader;
    if (!is_of_item_side) return ST_OK;
    TRY(column_drift_find(&sample, &v->is_reported, err));
    if (v->is_reported)
        log_line(
            LOG_WARN, "data",
            "retrieve.item_side: feature %s reads the column %s, which moves with time, as an age or a running total does; "
            "a row's item has the value of its time and the negatives have their latest, "
            "so the model learns that difference and the recall falls: "
            "take the feature out of item_side, or use a fixed value such as the date of release",
            v->reader, v->name);
    return ST_OK;
}

enum status column_roles_warn(struct column_roles *c, struct error *err)
{
    struct row_pairs of_items = {0}, of_users = {0};
    enum status st = row_pairs_find(c->items, c->users, c->n_rows, &of_items, err);
    if (st == ST_OK) st = row_pairs_find(c->users, c->items, c->n_rows, &of_users, err);
    for (struct checked_column *v = c->v; st == ST_OK && v < c->v + c->n; v++) {
        if (v->is_reported) continue;
        const struct dependence on_item = dependence_measure(of_items, v->values);
        const struct dependence on_user = dependence_measure(of_users, v->values);
        v->is_reported = is_contradicted(v->role, &on_item, &on_user);
        if (v->is_reported)
            warn(v, &on_item);
        else
            st = check_drift(c, v, err);
    }
    mem_free(of_items.v);
    mem_free(of_users.v);
    return st;
}
