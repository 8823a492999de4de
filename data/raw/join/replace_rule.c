#include "data/raw/join/replace_rule.h"

#include <ctype.h>
#include <string.h>

#include "common/base/containers/sets.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "data/feature/expr/expr.h"
#include "data/feature/values/side_table.h"
#include "data/raw/raw_reader.h"

static bool has_both_keys(const struct join_cfg *join)
{
    return join->replaces && join->source.where.text && !join->source.items.given;
}

enum replace_rule replace_rule_of(const struct join_cfg *join)
{
    if (!has_both_keys(join) || join->never_hides) return REPLACE_NEVER_HIDES;
    return join->always_hides ? REPLACE_ALWAYS_HIDES : REPLACE_SKIPS_SNAPSHOTS;
}

/* ---- finding later snapshots ---- */

/* Counts for the *tail* of a side table: its last files, in none of which `where` keeps a row. */
struct tail {
    uint64_t n_rows;
    /* The table's rows that pass `where`, and how many of them have a key that recurs in those last files. */
    uint64_t n_kept, n_hidden;
};

/* A scan of a side table. It reads the key, the inputs of `as_of`, and then those of `where`. */
struct scan {
    const struct join_cfg *join;
    struct raw_wanted want;
    struct bad_rows unheeded; /* ignored: reading the table itself reports bad rows */
    struct raw_reader *reader;
    struct expr *where, *as_of;
    struct expr_scratch *scratch;
    struct text *inputs;
    size_t n_identifying; /* the leading columns: those of the key and of `as_of` */
    struct key_set dropped;
    struct arena arena;
};

static enum status parse_expressions(struct scan *s, struct error *err)
{
    const struct source_cfg *source = s->want.source = &s->join->source;
    struct raw_names known = {0};
    enum status st = raw_reader_names(&s->want, &known, err);
    if (st == ST_OK) st = raw_columns_add_paths(source, &known, err);
    if (st == ST_OK) st = expr_parse(&source->where, known.v, known.n, &s->where, err);
    if (st == ST_OK && s->join->as_of.text) st = expr_parse(&s->join->as_of, known.v, known.n, &s->as_of, err);
    raw_names_close(&known);
    return st == ST_OK ? expr_scratch_create(&s->scratch, err) : st;
}

static enum status open_scan(struct scan *s, struct error *err)
{
    const struct list_cfg *keys = &s->join->keys, **missing;
    const char **names;
    TRY(parse_expressions(s, err));
    s->n_identifying = keys->n + (s->as_of ? expr_n_columns(s->as_of) : 0);
    const size_t n = s->want.n = s->n_identifying + expr_n_columns(s->where);
    s->want.names = ARENA_ARRAY(&s->arena, names, n);
    s->want.missing = ARENA_ARRAY(&s->arena, missing, n);
    s->want.last_file_first = true;
    ARENA_ARRAY(&s->arena, s->inputs, n);
    TRY(arena_status(&s->arena, "side table", err));
    for (size_t i = 0; i < n; i++)
        names[i] = i < keys->n            ? keys->v[i]
                   : i < s->n_identifying ? expr_column(s->as_of, i - keys->n)
                                          : expr_column(s->where, i - s->n_identifying);
    return raw_reader_open(&s->want, &s->unheeded, &s->reader, err);
}

/* Gives the hash of the current row's key, and whether `where` keeps the row. Returns false if it has no key. */
static bool read_row(struct scan *s, uint64_t *hash, bool *is_kept)
{
    const struct values_cfg *values = s->join->source.values;
    const struct raw_field *fields = raw_reader_fields(s->reader);
    char room[VALUES_ID];
    struct value v;
    struct error why;
    *hash = 0;
    for (size_t i = 0; i < s->want.n; i++) s->inputs[i] = raw_field_first(&fields[i]);
    for (size_t i = 0; i < s->n_identifying; i++) {
        if (!fields[i].n) return false;
        *hash = side_table_hash_next(*hash, i, side_key(values, s->inputs[i], room));
    }
    if (expr_eval(s->where, s->inputs + s->n_identifying, s->scratch, &v, &why) != ST_OK ||
        values_condition(values, &v, is_kept, &why) != ST_OK)
        *is_kept = false;
    return true;
}

static enum status scan_rows(struct scan *s, struct tail *out, struct error *err)
{
    const char *file = NULL;
    uint64_t n_read = 0, hash;
    size_t n_tail_keys = 0;
    while (!out->n_kept || out->n_rows) {
        bool got, is_kept;
        TRY(raw_reader_next(s->reader, &got, err));
        if (!got) break;
        if (!read_row(s, &hash, &is_kept)) continue;
        if (!out->n_kept && file != raw_reader_file(s->reader)) {
            file = raw_reader_file(s->reader);
            out->n_rows = n_read;
            n_tail_keys = s->dropped.n;
        }
        n_read++;
        out->n_kept += is_kept;
        out->n_hidden += is_kept && key_set_find(&s->dropped, hash) < n_tail_keys;
        if (!out->n_kept && key_set_add(&s->dropped, hash) == SET_NONE)
            return mem_error(err, "keys of a side table", s->dropped.n * sizeof hash);
    }
    return ST_OK;
}

static enum status measure_tail(const struct join_cfg *join, struct tail *out, struct error *err)
{
    struct scan s = {.join = join, .unheeded.max = INFINITY};
    *out = (struct tail){0};
    if (source_is_command(&join->source)) return ST_OK;
    enum status st = open_scan(&s, err);
    if (st == ST_OK) st = scan_rows(&s, out, err);
    raw_reader_close(s.reader);
    expr_destroy(s.where);
    expr_destroy(s.as_of);
    expr_scratch_destroy(s.scratch);
    key_set_close(&s.dropped);
    arena_close(&s.arena);
    return st;
}

/* Whether the comparison whose operator is at `sign` in `text` has its constant on the left, as in `0 < stock`. */
static bool is_reversed(const char *text, const char *sign)
{
    const char *left = sign, *right = sign + strspn(sign, "<>= ");
    if (strchr("0123456789.-'\"", *right)) return false;
    while (left > text && left[-1] == ' ') left--;
    if (left > text && strchr("'\"", left[-1])) return true;
    while (left > text && (isalnum((unsigned char)left[-1]) || left[-1] == '_')) left--;
    return isdigit((unsigned char)*left);
}

static bool has_upper_bound(const char *text)
{
    for (const char *sign = strpbrk(text, "<>"); sign; sign = strpbrk(sign + 1, "<>"))
        if ((*sign == '<') != is_reversed(text, sign)) return true;
    return false;
}

/* Guesses the meaning of a side table's last files, when none of their rows passes `where`. They may be later
 * snapshots of the whole table, which the user wants to ignore, or updates that remove items. They count as
 * snapshots if they repeat the keys of most rows that pass `where`. Over half is enough if `where` is an upper bound
 * such as `day <= 2`, which suggests dates. Otherwise it takes 90%, since `hidden == 0` or `stock > 0` may really
 * remove many items. */
static bool are_snapshots(const struct join_cfg *join, const struct tail *t)
{
    const double most_hidden = has_upper_bound(join->source.where.text) ? 0.5 : 0.9;
    return (double)t->n_hidden > most_hidden * (double)t->n_kept;
}

enum status replace_rule_count_harmless(const struct join_cfg *join, uint64_t *out, struct error *err)
{
    const enum replace_rule rule = replace_rule_of(join);
    struct tail t;
    *out = rule == REPLACE_NEVER_HIDES ? UINT64_MAX : 0;
    if (rule != REPLACE_SKIPS_SNAPSHOTS) return ST_OK;
    TRY(measure_tail(join, &t, err));
    if (are_snapshots(join, &t)) *out = t.n_rows;
    return ST_OK;
}

void replace_rule_warn(const struct join_cfg *join)
{
    struct tail t;
    struct error why;
    if (!has_both_keys(join) || measure_tail(join, &t, &why) != ST_OK || !t.n_hidden) return;
    const enum replace_rule rule = replace_rule_of(join);
    const char *outcome = NULL;
    if (rule != REPLACE_ALWAYS_HIDES && are_snapshots(join, &t))
        outcome = "they are taken for later snapshots, and are left out; "
                  "to remove that many keys, delete their rows";
    else if (rule == REPLACE_NEVER_HIDES)
        outcome = "this model of an earlier release keeps the earlier rows; "
                  "to remove these keys, delete their rows, or train again";
    else if (2 * t.n_hidden > t.n_kept)
        outcome = "with `replace`, they hide those rows; "
                  "if they are later snapshots, leave them out of `files`";
    if (outcome)
        log_line(LOG_WARN, "data",
                 "side table %s: `where` keeps no row of its last files, "
                 "which have the keys of %llu of the %llu other rows; %s",
                 join->source.files.v[0], (unsigned long long)t.n_hidden, (unsigned long long)t.n_kept, outcome);
}
