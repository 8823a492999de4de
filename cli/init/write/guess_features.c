/* The features of a guess as YAML: groups of columns of one kind, and what is left
 * out with the reason. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/write/guess_text.h"

enum { MAX_NAME = 255, LONG_LIST = 50, RUN_LEAST = 3 };
/* Whole numbers as ids: rows that a value has on average, values, size of their rows. */
enum { ROWS_A_CODE = 50, MOST_CODES = 2000, CODE_DIM = 4 };

/* ---- names of features ---- */

/* May the name stand in `names:`, as itself? */
static bool is_simple(const char *name)
{
    if (strpbrk(name, "*?/") || strstr(name, "..") || strlen(name) > MAX_NAME)
        return false;
    for (const char *c = name; *c; c++)
        if ((unsigned char)*c < ' ') return false;
    return *name && strcmp(name, ".") != 0;
}

/* Digits at the end of a name that could be a range's: no leading zero. */
static size_t digits_at_end(const char *name, unsigned long *number)
{
    size_t n = strlen(name), digits = 0;
    while (digits < n && digits < 9 && isdigit((unsigned char)name[n - 1 - digits]))
        digits++;
    if (digits < n && isdigit((unsigned char)name[n - 1 - digits])) return 0;
    if (!digits || (digits > 1 && name[n - digits] == '0')) return 0;
    *number = strtoul(name + n - digits, NULL, 10);
    return digits;
}

/* How many names from v on are prefix1, prefix2, prefix3 ... */
static size_t run_of(const struct guess_column *const *v, size_t n)
{
    unsigned long first, next;
    size_t digits = digits_at_end(v[0]->name, &first), run = 1;
    if (!digits) return 1;
    size_t prefix = strlen(v[0]->name) - digits;
    while (run < n) {
        size_t more = digits_at_end(v[run]->name, &next);
        if (!more || strlen(v[run]->name) - more != prefix || next != first + run) break;
        if (memcmp(v[run]->name, v[0]->name, prefix) != 0) break;
        run++;
    }
    return run;
}

/* "names: [...]" of these columns, with runs as ranges. */
static void write_names(struct guess *g, const struct guess_column *const *v, size_t n,
                        struct buffer *b)
{
    struct list_cfg names = {.v = arena_take(g->arena, n, sizeof *names.v)};
    for (size_t i = 0, run; names.v && i < n; i += run) {
        unsigned long last = 0;
        run = run_of(v + i, n - i);
        if (run < RUN_LEAST) run = 1;
        digits_at_end(v[i + run - 1]->name, &last);
        names.v[names.n++] =
            run > 1 ? guess_print(g, "%s..%lu", v[i]->name, last) : v[i]->name;
    }
    text_list(b, "  - {names: ", &names, 12, "");
}

/* "- {name: age". A column whose name cannot be a feature's is named by its number. */
static void write_name(const struct guess *g, const struct guess_column *c,
                       struct buffer *b)
{
    buffer_puts(b, "  - {name: ");
    if (!is_simple(c->name))
        buffer_printf(b, "column%zu, column: ", (size_t)(c - g->columns) + 1);
    text_scalar(b, c->name);
}

/* ---- features ---- */

typedef bool (*choose_fn)(const struct guess *g, const struct guess_column *c,
                          unsigned way);

/* All columns chosen as groups of one kind; keys: what follows the names. */
static void write_group(struct guess *g, choose_fn choose, unsigned way,
                        const char *comment, const char *keys, struct buffer *b)
{
    const struct guess_column **v = arena_take(g->arena, g->n_columns + 1, sizeof *v);
    size_t n = 0, all = 0;
    if (!v) return;
    for (size_t i = 0; i < g->n_columns; i++) {
        if (!choose(g, &g->columns[i], way)) continue;
        all++;
        if (is_simple(g->columns[i].name)) v[n++] = &g->columns[i];
    }
    if (!all) return;
    text_comment(b, 2, "%s", comment);
    if (n) {
        write_names(g, v, n, b);
        if (*keys && text_column(b) + strlen(keys) + 3 > TEXT_WIDTH)
            buffer_printf(b, ",\n     %s}\n", keys);
        else
            buffer_printf(b, "%s%s}\n", *keys ? ", " : "", keys);
    }
    for (size_t i = 0; i < g->n_columns; i++) {
        if (!choose(g, &g->columns[i], way) || is_simple(g->columns[i].name)) continue;
        write_name(g, &g->columns[i], b);
        buffer_printf(b, "%s%s}\n", *keys ? ", " : "", keys);
    }
}

enum { WAY_HASH = 1, WAY_LOG = 1, WAY_MEAN = 2 };

/* Ids that are numbers alone, as a trial has shown. */
static bool is_amount(const struct guess *g, const struct guess_column *c)
{
    return c->kind == GUESS_ID && c->unsure && g->plan.amounts == AMOUNTS_AS_NUMBERS;
}

static bool is_id(const struct guess *g, const struct guess_column *c, unsigned way)
{
    (void)way;
    return c->kind == GUESS_ID && !is_amount(g, c) && !c->table;
}

static bool is_slot_list(const struct guess *g, const struct guess_column *c,
                         unsigned way)
{
    bool list = g->data.train.format == SOURCE_SLOT && c->kind == GUESS_LIST;
    return list && c->whole_keys == !(way & WAY_HASH);
}

/* A number that the model does without. */
static bool is_screened(const struct guess *g, const struct guess_column *c)
{
    return g->plan.screened && c->weak && c->kind == GUESS_NUMBER && c->width == 1;
}

/* A number beside itself: steps that a sum cannot make are learnt from it. Whole numbers
 * of few values are ids as they stand, the others buckets with as many rows each, or what
 * lies between the borders that trees choose. */
static bool is_coded(const struct guess *g, const struct guess_column *c)
{
    bool number = c->kind == GUESS_NUMBER && c->width == 1 && !is_screened(g, c);
    if (g->plan.tree_buckets) return (number || is_amount(g, c)) && c->n_edges;
    return number && c->distinct > 2;
}

static bool is_number(const struct guess *g, const struct guess_column *c, unsigned way)
{
    bool number = c->kind == GUESS_NUMBER && c->width == 1 && !is_screened(g, c);
    if (g->plan.no_numbers && is_coded(g, c)) return false;
    return (number || is_amount(g, c)) && c->log == !!(way & WAY_LOG) &&
           c->has_missing == !!(way & WAY_MEAN);
}

/* Ids with weights, as sparse text has them. */
static bool is_bag(const struct guess *g, const struct guess_column *c, unsigned way)
{
    (void)g;
    (void)way;
    return c->kind == GUESS_LIST && c->said == SAID_BAG;
}

/* "table: NAME" for every id, when one is shared. */
static const char *with_table(struct guess *g, const char *keys)
{
    if (!g->plan.table) return keys;
    return guess_print(g, "%s%stable: %s", keys, *keys ? ", " : "", g->plan.table);
}

/* What a user has seen, weighed against what is shown now. */
static void write_history(const struct guess_column *c, struct buffer *b)
{
    buffer_printf(b,
                  "  - {name: %s, split: \"%s\", table: %s,\n"
                  "     pool: {attention: {target: %s, layers: [80, 40]}}}\n",
                  c->name, c->split, c->table, c->attends);
}

static void write_lists(const struct guess *g, struct buffer *b)
{
    for (size_t i = 0; i < g->n_columns; i++)
        if (g->columns[i].kind == GUESS_ID && g->columns[i].table)
            buffer_printf(b, "  - {name: %s, table: %s}\n", g->columns[i].name,
                          g->columns[i].table);
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct guess_column *c = &g->columns[i];
        if (c->kind != GUESS_LIST || !c->split || is_bag(g, c, 0)) continue;
        if (c->attends) {
            write_history(c, b);
            continue;
        }
        text_comment(b, 2,
                     "A list of ids (%.1f per row on average, %s%llu distinct), pooled "
                     "as the %s of their embeddings.",
                     c->per_row, c->capped ? "more than " : "",
                     (unsigned long long)c->distinct,
                     c->counted    ? "weighted mean"
                     : c->weighted ? "weighted sum"
                                   : "mean");
        write_name(g, c, b);
        buffer_puts(b, ", split: ");
        if ((unsigned char)c->split[0] < ' ')
            buffer_printf(b, "\"\\x%02x\"", (unsigned)c->split[0]);
        else
            buffer_printf(b, "\"%s\"", c->split);
        if (c->weighted) buffer_puts(b, ", weight_split: \":\"");
        buffer_puts(b, c->weighted && !c->counted ? ", pool: sum" : ", pool: mean");
        if (c->most > LONG_LIST) buffer_printf(b, ", max_len: %d", LONG_LIST);
        if (g->plan.table) buffer_printf(b, ", table: %s", g->plan.table);
        buffer_puts(b, "}\n");
    }
}

/* ---- numbers once more, as ids ---- */

static bool is_whole(const struct guess *g, const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    uint64_t most = (uint64_t)(g->rows / ROWS_A_CODE);
    if (most > MOST_CODES) most = MOST_CODES;
    return p && p->whole == p->numbers && !c->capped && c->distinct <= most;
}

/* "- {name: age_id" with an end that no column's name has. */
static void write_second_name(struct guess *g, const struct guess_column *c,
                              const char *end, struct buffer *b)
{
    const char *name = is_simple(c->name)
                           ? c->name
                           : guess_print(g, "column%zu", (size_t)(c - g->columns) + 1);
    do name = guess_print(g, "%s%s", name, end);
    while (*name && guess_find(g, name));
    text_entry(b, "  - {name: ", name, "");
}

static void write_second(struct guess *g, const struct guess_column *c, const char *end,
                         struct buffer *b)
{
    write_second_name(g, c, end, b);
    text_entry(b, ", column: ", c->name, "");
}

/* Ids that may be amounts, as numbers. */
static void write_amounts(struct guess *g, struct buffer *b)
{
    bool first = true;
    for (size_t i = 0; g->plan.amounts == AMOUNTS_AS_BOTH && i < g->n_columns; i++) {
        const struct guess_column *c = &g->columns[i];
        if (c->kind != GUESS_ID || !c->unsure) continue;
        if (first)
            text_comment(b, 2,
                         "Integer columns that could be either ids or quantities. Each is used "
                         "twice: as an id above, and as a dense feature here.");
        first = false;
        write_second(g, c, "_number", b);
        buffer_printf(b, ", kind: dense%s,\n     transform: [%sstandardize, {clip: [-3, 3]}]}\n",
                      c->has_missing ? ", default: mean" : "", c->log ? "log1p, " : "");
    }
}

/* The shortest text that is this number. */
static const char *number_text(struct guess *g, double x)
{
    char text[64];
    int digits = 1;
    do snprintf(text, sizeof text, "%.*g", digits, x);
    while (strtod(text, NULL) != x && ++digits <= 17);
    return guess_print(g, "%s", text);
}

/* How many of the borders the number is above. */
static const char *part_expression(struct guess *g, const struct guess_column *c)
{
    const char *name = guess_quoted(g, c->name), *text = "";
    for (size_t i = 0; i < c->n_edges; i++)
        text =
            guess_append(g, text, " + ",
                         guess_print(g, "(%s > %s)", name, number_text(g, c->edges[i])));
    return text;
}

static void write_cuts(struct guess *g, struct buffer *b)
{
    bool first = true;
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct guess_column *c = &g->columns[i];
        if (!is_coded(g, c)) continue;
        if (first)
            text_comment(b, 2,
                         g->plan.no_numbers
                             ? "Numeric columns, bucketized and embedded. Boosted trees "
                               "chose the bucket boundaries."
                             : "The numeric columns again, bucketized and embedded. "
                               "Boosted trees chose the bucket boundaries.");
        first = false;
        write_second_name(g, c, "_part", b);
        text_entry(b, ", expr: ", part_expression(g, c), "");
        buffer_printf(b, ", dim: %d}\n", CODE_DIM);
    }
}

static void write_codes(struct guess *g, struct buffer *b)
{
    bool first = true;
    for (size_t i = 0; g->plan.buckets && i < g->n_columns; i++) {
        if (!is_coded(g, &g->columns[i])) continue;
        if (first)
            text_comment(b, 2,
                         "The numeric columns again, as embeddings: integers with few "
                         "distinct values are used as ids, and other columns are split "
                         "into quantile buckets.");
        first = false;
        write_second(g, &g->columns[i], "_id", b);
        if (!is_whole(g, &g->columns[i]))
            buffer_printf(b, ", bucketize: %zu", g->plan.buckets);
        buffer_printf(b, ", dim: %d}\n", CODE_DIM);
    }
}

static void write_vectors(const struct guess *g, struct buffer *b)
{
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct guess_column *c = &g->columns[i];
        if (c->kind != GUESS_NUMBER || c->width == 1) continue;
        text_comment(b, 2, "A fixed-length vector of numbers.");
        write_name(g, c, b);
        buffer_printf(b, ", kind: dense, width: %zu}\n", c->width);
    }
}

/* A name that no column has. */
static void write_time_feature(struct guess *g, const char *what, const char *expr,
                               struct buffer *b)
{
    const char *name = guess_find(g, what) ? guess_print(g, "%s_of_row", what) : what;
    buffer_printf(b, "  - {name: %s", name);
    text_entry(b, ", expr: ", expr, "}\n");
}

static void write_time(struct guess *g, struct buffer *b)
{
    if (!g->hours && !g->weekdays) return;
    const struct guess_column *c = guess_find(g, g->when);
    const char *name = guess_quoted(g, c->name), *time = name;
    if (c->time == TIME_MILLIS) time = guess_print(g, "%s / 1000", name);
    if (c->time == TIME_DATE || c->time == TIME_TEXT)
        time = guess_print(g, "concat(%s)", name);
    text_comment(b, 2,
                 c->time == TIME_SECONDS || c->time == TIME_MILLIS
                     ? "Features derived from the timestamp, in UTC. For another time "
                       "zone, add its offset: hour(x, 8) is UTC+8."
                     : "Features derived from the date or time column.");
    if (g->hours) write_time_feature(g, "hour", guess_print(g, "hour(%s)", time), b);
    if (g->weekdays)
        write_time_feature(g, "weekday", guess_print(g, "weekday(%s)", time), b);
}

static void write_left_out(const struct guess *g, struct buffer *b)
{
    bool first = true;
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct guess_column *c = &g->columns[i];
        bool time = c->kind == GUESS_TIME && !g->hours && !g->weekdays;
        if (c->kind != GUESS_OUT && !time) continue;
        if (first)
            text_comment(b, 2,
                         "Columns that are not used as features, each with the reason:");
        first = false;
        buffer_puts(b, "  #   ");
        text_clean(b, c->name);
        buffer_printf(b, "%*s  ", (int)(strlen(c->name) < 24 ? 24 - strlen(c->name) : 0),
                      "");
        text_clean(b, time ? "a timestamp" : c->why);
        buffer_puts(b, "\n");
    }
}

/* All in one comment: wide data have hundreds. */
static void write_screened(struct guess *g, struct buffer *b)
{
    struct buffer names = {0};
    for (size_t i = 0; i < g->n_columns; i++)
        if (is_screened(g, &g->columns[i]))
            buffer_printf(&names, "%s%s", names.n ? ", " : "", g->columns[i].name);
    const char *text = guess_take(g, &names);
    if (*text)
        text_comment(b, 2,
                     "Dropped numeric columns, in which boosted trees found no "
                     "measurable signal: %s.",
                     text);
}

static const char *id_comment(struct guess *g)
{
    const struct guess_column *most = NULL;
    size_t n = 0;
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct guess_column *c = &g->columns[i];
        if (c->kind != GUESS_ID) continue;
        n++;
        if (!most || c->distinct > most->distinct) most = c;
    }
    if (!n || !g->rows_seen)
        return "Categorical features (ids), each with its own embedding table.";
    return guess_print(g,
                       "Categorical features (ids), %s. The largest is %s, with %s%llu "
                       "distinct values in the inspected rows. If one of these is a "
                       "quantity, move it to the dense features.",
                       g->plan.table ? "sharing one embedding table"
                                     : "each with its own embedding table",
                       most->name, most->capped ? "more than " : "",
                       (unsigned long long)most->distinct);
}

void guess_features(struct guess *g, struct buffer *b)
{
    static const char *const numbers[] = {
        "Dense features, standardized on the training rows and clipped at 3 standard "
        "deviations.",
        "Dense features with a long tail: log(1 + x) is applied before standardizing.",
        "Dense features with missing values, which are replaced by the mean.",
        "Dense features with a long tail and missing values, which are replaced by the "
        "mean."};
    static const char *const keys[] = {
        "kind: dense, transform: [standardize, {clip: [-3, 3]}]",
        "kind: dense, transform: [log1p, standardize, {clip: [-3, 3]}]",
        "kind: dense, default: mean, transform: [standardize, {clip: [-3, 3]}]",
        "kind: dense, default: mean, transform: [log1p, standardize, {clip: [-3, 3]}]"};
    static const char absent[] = "Numeric features that most rows omit. They are used "
                                 "unscaled, and an omitted value is 0.";
    buffer_puts(b, "features:\n");
    const char *comment = id_comment(g), *id_keys = with_table(g, "");
    const char *slot_keys = with_table(g, "pool: sum");
    const char *text_keys = with_table(g, "pool: sum, key: hash");
    const char *bag_keys = with_table(g, "split: \" \", weight_split: \":\", pool: sum");
    write_group(g, is_id, 0, comment, id_keys, b);
    write_group(g, is_slot_list, 0,
                "Slots with any number of 64-bit integer ids per example. Their "
                "embeddings are summed.",
                slot_keys, b);
    write_group(g, is_slot_list, WAY_HASH,
                "Slots with string ids, which are hashed. Their embeddings are summed.",
                text_keys, b);
    write_group(
        g, is_bag, 0,
        "Lists of id:weight pairs, pooled as the weighted sum of their embeddings.",
        bag_keys, b);
    write_lists(g, b);
    for (unsigned way = 0; way < 4; way++) {
        bool zero = way & WAY_MEAN && (g->sparse || g->data.train.format == SOURCE_LIBSVM);
        write_group(g, is_number, way, zero ? absent : numbers[way],
                    zero ? "kind: dense, default: 0" : keys[way], b);
    }
    write_amounts(g, b);
    if (g->plan.tree_buckets && !g->sparse) write_cuts(g, b);
    if (!g->plan.tree_buckets && !g->sparse) write_codes(g, b);
    write_vectors(g, b);
    write_time(g, b);
    write_screened(g, b);
    write_left_out(g, b);
    buffer_puts(b, "\n");
}
