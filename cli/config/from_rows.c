#include "cli/config/from_rows.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/config/bare_columns.h"
#include "cli/config/row_sample.h"
#include "cli/init/guess_impl.h"
#include "common/base/containers/buffer.h"
#include "common/base/log.h"
#include "common/config/config.h"
#include "common/config/lists.h"
#include "common/config/load/open_keys.h"
#include "common/config/load/retrieval_defaults.h"
#include "data/raw/raw.h"
#include "data/raw/schema_check.h"

/* Quantile buckets need no scale, and suit skewed numbers, outliers and missing values alike. */
enum { BUCKETS = 32 };
enum { NAMES_SHOWN = 6 };

enum reading { AS_ID, AS_NUMBER, AS_LIST, AS_VECTOR, AS_DOUBTFUL_ID, N_READINGS };

struct settling {
    struct settings *s;
    struct raw_columns columns;
    struct schema *schema;
    struct row_sample sample;
    struct buffer names[N_READINGS]; /* the first features with each reading */
    size_t n_names[N_READINGS];
    bool tells;
};

/* The other values are then bad rows, which training reports. */
static bool nearly_all(size_t part, size_t whole)
{
    return part > 0 && 10 * part >= 9 * whole;
}

static bool has_column(const struct raw_columns *columns, const char *name)
{
    for (size_t i = 0; i < columns->n; i++)
        if (!strcmp(columns->names[i], name))
            return columns->owner[i] != COLUMN_OF_COUNTER;
    return false;
}

/* ---- features ---- */

static bool is_same(const char *a, const char *b)
{
    return a && b && !strcmp(a, b);
}

/* Whether another key uses the column as an id. */
static bool identifies(const struct settings *s, const char *name)
{
    for (size_t j = 0; j < s->data.n_joins; j++)
        if (join_has_key(&s->data.joins[j], name)) return true;
    for (size_t i = 0; i < s->n_features; i++)
        if (is_same(s->features[i].table, name)) return true;
    return is_same(s->data.user.text, name) || is_same(s->data.group.text, name) ||
           (s->retrieve && is_same(s->retrieve->item_column, name));
}

/* The separator of a column of lists, or 0. */
static char separator_of(const struct sampled_column *c)
{
    if (2 * c->arrays > c->present) return ',';
    for (size_t k = 0; ROW_SAMPLE_SEPARATORS[k]; k++)
        if (20 * c->lists[k] > c->present) return ROW_SAMPLE_SEPARATORS[k];
    return 0;
}

/* Ids fill their range, with a standard deviation near 0.29 of it. Amounts have thin tails. */
static bool is_spread_like_ids(const struct sampled_column *c)
{
    const double least = 0.2 * (c->high - c->low);
    return !c->fractions && c->squares > least * least * (double)c->numbers;
}

/* Values cannot tell whole amounts from ids, nor the list 3,17 from a decimal comma. There the name
 * decides. */
static enum reading reading_of(const struct settings *s, const struct sampled_column *c)
{
    const unsigned hints = guess_hints(c->name);
    const bool is_numeric = nearly_all(c->numbers, c->present);
    if (identifies(s, c->name)) return AS_ID;
    if (nearly_all(c->vectors, c->present)) return AS_VECTOR;
    if (separator_of(c) && (!is_numeric || hints & HINT_KEY)) return AS_LIST;
    if (hints & (HINT_USER | HINT_ITEM)) return AS_ID;
    const bool has_many = c->distinct.n > BUCKETS;
    if (is_numeric && c->fractions && (has_many || !(hints & HINT_ID))) return AS_NUMBER;
    if (hints & HINT_KEY) return AS_ID;
    if (is_numeric && has_many && hints & (HINT_NUMBER | HINT_AMOUNT | HINT_TIME))
        return AS_NUMBER;
    /* An amount does little harm as an id if each of its values has enough rows. */
    size_t rows_of_value = 2;
    if (4 * c->numbers > c->present) rows_of_value = is_spread_like_ids(c) ? 5 : 50;
    if (hints & HINT_NUMBER) rows_of_value = 50;
    const bool is_thin = has_many && rows_of_value * c->distinct.n > c->present;
    return is_thin || !c->present ? AS_DOUBTFUL_ID : AS_ID;
}

static enum reading reading_of_counter(const struct counter_cfg *c)
{
    return c && c->kind != COUNTER_LIST && c->gives != COUNTER_SESSION ? AS_NUMBER
                                                                       : AS_ID;
}

static enum status settle_feature(struct settling *x, const char *name, struct error *err)
{
    const struct sampled_column *c = row_sample_find(&x->sample, name);
    const enum reading as =
        c ? reading_of(x->s, c) : reading_of_counter(counter_named(&x->s->data, name));
    char keys[64] = "{}";
    if (as == AS_NUMBER) snprintf(keys, sizeof keys, "{bucketize: %d}", BUCKETS);
    if (c && as == AS_VECTOR)
        snprintf(keys, sizeof keys, "{kind: dense, width: %zu}", c->width);
    if (c && as == AS_LIST)
        snprintf(keys, sizeof keys, "{split: \"%c\", pool: mean}", separator_of(c));
    if (x->n_names[as]++ < NAMES_SHOWN)
        buffer_printf(&x->names[as], "%s%s", x->names[as].n ? ", " : "", name);
    return open_keys_note_feature(x->s, name, keys, err);
}

static void tell_features(struct settling *x)
{
    static const char *const words[] = {
        [AS_NUMBER] = "numbers", [AS_LIST] = "lists of ids", [AS_VECTOR] = "vectors"};
    for (size_t as = AS_NUMBER; as < N_READINGS; as++) {
        struct buffer *names = &x->names[as];
        if (x->n_names[as] > NAMES_SHOWN)
            buffer_printf(names, " and %zu more", x->n_names[as] - NAMES_SHOWN);
        if (!names->n || names->failed) continue;
        if (as != AS_DOUBTFUL_ID)
            log_line(LOG_INFO, "config", "these columns hold %s: %s", words[as],
                     names->text);
        else
            log_line(LOG_WARN, "config",
                     "these columns are read as ids, but may be numbers or have too many "
                     "values: %s; write {name: NAME, bucketize: %d} for a number, "
                     "or {name: NAME} for an id",
                     names->text, BUCKETS);
    }
}

/* ---- tasks ---- */

/* Two values, such as -1 and 1, are classes in another spelling, and a few stray values are bad
 * rows. Training explains both. */
static enum status settle_loss(const struct settling *x, const struct task_cfg *t,
                               struct error *err)
{
    enum { LARGEST_RATING = 10 };
    const struct sampled_column *c = row_sample_find(&x->sample, t->label.text);
    if (!c || !nearly_all(c->numbers, c->present)) return ST_OK;
    if (c->distinct.n <= 2 || 100 * (c->negative + c->above_one) < c->numbers)
        return ST_OK;
    if (c->distinct.n == 3 && c->negative)
        return ST_OK; /* -1 may stand for a missing label */
    /* The squared errors of a large amount would drown the other tasks. */
    bool is_large = c->largest > LARGEST_RATING && 100 * c->negative < c->numbers;
    const char *keys = is_large ? "{loss: log_mse}" : "{loss: mse}";
    if (x->tells)
        log_line(LOG_INFO, "config",
                 "the label of task %s is an amount, so the task has %s", t->name, keys);
    return open_keys_note_task(x->s, t->name, keys, err);
}

/* ---- a share of the rows ---- */

/* A list must stay whole. A user must not, or the test rows would have only unknown users. */
static bool splits_by_group(const struct settings *s)
{
    const char *group = s->data.group.text;
    if (!group || lists_are_learnt(s)) return group != NULL;
    return !s->retrieve && !is_same(group, s->data.user.text) &&
           !(guess_hints(group) & HINT_USER);
}

/* Writes a column or an expression so that it can be a part of another expression. */
static void put_operand(const struct settling *x, const char *text, struct buffer *out)
{
    if (!has_column(&x->columns, text)) {
        buffer_puts(out, text);
        return;
    }
    buffer_puts(out, "`");
    for (const char *c = text; *c; c++)
        buffer_add(out, *c == '`' ? "``" : c, *c == '`' ? 2 : 1);
    buffer_puts(out, "`");
}

/* The inner concat() leaves a column's type open, as the source's filter may need a number. */
static void put_hashed(const struct settling *x, const char *text, struct buffer *values)
{
    buffer_puts(values, values->n ? ", '/', coalesce(concat(" : "coalesce(concat(");
    put_operand(x, text, values);
    buffer_puts(values, "), '')");
}

/* Takes the files' most varied columns, until they tell most rows apart. The choice ignores the
 * features and the tasks, so that all variants of a comparison get the same rows. A column with two
 * values may be a label, which must not decide. False if the share would be far off. */
static bool put_varied_columns(const struct settling *x, struct buffer *values)
{
    enum { MOST_COLUMNS = 6, FEWEST_KEYS = 100, ENOUGH_KEYS = 1000000000 };
    const struct sampled_column *taken[MOST_COLUMNS];
    double keys = 1;
    for (size_t n = 0; n < MOST_COLUMNS && keys < ENOUGH_KEYS; n++) {
        const struct sampled_column *best = NULL;
        for (size_t i = 0; i < x->columns.n && x->columns.owner[i] == -1; i++) {
            const struct sampled_column *c =
                row_sample_find(&x->sample, x->columns.names[i]);
            bool is_free = !c->arrays && !c->vectors;
            for (size_t k = 0; k < n; k++) is_free &= taken[k] != c;
            if (is_free && c->distinct.n > (best ? best->distinct.n : 2)) best = c;
        }
        if (!best) break;
        taken[n] = best;
        keys *= (double)best->distinct.n;
        put_hashed(x, best->name, values);
    }
    return keys >= FEWEST_KEYS;
}

static enum status refuse_share(const struct settings *s, const char *why,
                                struct error *err)
{
    config_fail(err, *open_keys_share(s),
                "a share of test rows is chosen by their columns, but %s", why);
    return error_hint(err, ST_USAGE,
                      "give the share to data.valid, which chooses by row number, "
                      "or name test files in data.eval");
}

static enum status settle_newest(const struct settling *x, const char *group,
                                 struct error *err)
{
    struct buffer time = {0}, list = {0};
    put_operand(x, x->s->data.time.text, &time);
    if (group) put_operand(x, group, &list);
    enum status st = time.failed || list.failed
                         ? config_no_memory(err)
                         : open_keys_note_newest(x->s, time.text, list.text, err);
    buffer_close(&time);
    buffer_close(&list);
    return st;
}

static enum status settle_share(const struct settling *x, struct error *err)
{
    const char *group = splits_by_group(x->s) ? x->s->data.group.text : NULL;
    if (x->s->data.time.text) return settle_newest(x, group, err);
    struct buffer values = {0};
    bool is_varied = true;
    if (!group)
        is_varied = put_varied_columns(x, &values);
    else
        put_hashed(x, group, &values);
    enum status st = values.failed ? config_no_memory(err) : ST_OK;
    if (st == ST_OK)
        st = is_varied ? open_keys_note_hash(x->s, values.text, err)
                       : refuse_share(x->s, "these have too few distinct values", err);
    buffer_close(&values);
    return st;
}

/* ---- the whole ---- */

static enum status read_sample(struct settling *x, struct error *err)
{
    const struct settings *s = x->s;
    TRY(raw_columns_read(&s->data, &s->data.train, &x->columns, err));
    TRY(schema_build(s, &x->columns, false, &x->schema, err));
    for (size_t i = 0; i < x->schema->n_features; i++) {
        const struct schema_feature *f = &x->schema->features[i];
        if (open_keys_has_feature(s, f->cfg) && has_column(&x->columns, f->name))
            TRY(row_sample_want(&x->sample, f->name, err));
    }
    for (const struct task_cfg *t = s->tasks; t < s->tasks + s->n_tasks; t++)
        if (open_keys_has_loss(s, t) && has_column(&x->columns, t->label.text))
            TRY(row_sample_want(&x->sample, t->label.text, err));
    bool hashes_rows = open_keys_share(s) && !s->data.time.text && !splits_by_group(s);
    for (size_t i = 0; hashes_rows && i < x->columns.n && x->columns.owner[i] == -1; i++)
        TRY(row_sample_want(&x->sample, x->columns.names[i], err));
    return row_sample_read(&x->sample, &s->data, err);
}

static enum status note_findings(struct settling *x, struct error *err)
{
    const struct settings *s = x->s;
    for (size_t i = 0; i < x->schema->n_features; i++)
        if (open_keys_has_feature(s, x->schema->features[i].cfg))
            TRY(settle_feature(x, x->schema->features[i].name, err));
    if (x->tells) tell_features(x);
    for (const struct task_cfg *t = s->tasks; t < s->tasks + s->n_tasks; t++)
        if (open_keys_has_loss(s, t)) TRY(settle_loss(x, t, err));
    return open_keys_share(s) ? settle_share(x, err) : ST_OK;
}

static enum status settle_unread(const struct settling *x, struct error *err)
{
    const struct settings *s = x->s;
    bool has_plain = false;
    if (open_keys_share(s))
        return refuse_share(s, "these rows cannot be read before training", err);
    for (size_t i = 0; i < s->n_features; i++)
        has_plain |= open_keys_has_feature(s, &s->features[i]);
    if (has_plain && x->tells)
        log_line(
            LOG_WARN, "config",
            "the rows cannot be read before training, so a new model takes every plain column "
            "in `features` for ids; write {name: NAME, bucketize: %d} for a number",
            BUCKETS);
    return ST_OK;
}

static enum status look_at_rows(struct settling *x, struct error *err)
{
    if (!schema_can_read_header(x->s, &x->s->data.train)) return settle_unread(x, err);
    enum status st = read_sample(x, err);
    if (st == ST_OK) return note_findings(x, err);
    /* A followed folder may be empty so far, or begin with a file that the job will skip. */
    if (st != ST_NOMEM && x->s->follow.enabled) return settle_unread(x, err);
    return st == ST_NOINPUT || (st == ST_USAGE && !x->schema) ? ST_OK : st;
}

enum status from_rows_settle(struct settings *s, bool tells, struct error *err)
{
    if (!open_keys_exist(s)) return ST_OK;
    TRY(bare_columns_settle(s, err));
    struct settling x = {.s = s, .tells = tells};
    enum status st = look_at_rows(&x, err);
    for (size_t as = 0; as < N_READINGS; as++) buffer_close(&x.names[as]);
    row_sample_close(&x.sample);
    schema_destroy(x.schema);
    raw_columns_close(&x.columns);
    return st == ST_OK ? settings_inherit(s, NULL, INHERIT_RUN, err) : st;
}

void from_rows_tell(const char *file, const char *const *sets, size_t n_sets)
{
    struct settings *s;
    struct error why;
    if (settings_load(file, sets, n_sets, &s, &why) != ST_OK) return;
    if (from_rows_settle(s, true, &why) != ST_OK)
        log_line(LOG_DETAIL, "config", "%s", why.text);
    settings_destroy(s);
}
