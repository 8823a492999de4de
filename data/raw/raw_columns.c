/* Which columns there are. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "data/raw/convert/raw_convert.h"
#include "data/raw/later_columns.h"
#include "data/raw/raw_missing_column.h"
#include "data/raw/raw_path.h"
#include "data/raw/raw_reader.h"

/* A side table that was saved with another separator, or with a title, seems to have one column. Its
 * other columns would be missed in the main rows instead. */
static enum status check_side_table(const struct source_cfg *source, const char *key,
                                    const struct raw_names *own, struct error *err)
{
    char shown[256];
    bool delimited = source->format == SOURCE_CSV || source->format == SOURCE_TSV;
    if (!delimited || own->n != 1 || !strcmp(own->v[0], key) || strchr(source->files.v[0], '=')) return ST_OK;
    raw_text_print(raw_text_of(own->v[0]), 60, shown, sizeof shown);
    error_set(err, ST_DATA, "%s: has no column '%s'; its only column is '%s'", source->files.v[0], key, shown);
    struct raw_columns none = {0};
    if (!source->command.n && raw_missing_column_describe(source, &none, NULL) == ST_OK && *none.cause)
        return error_hint(err, ST_DATA, "%s", none.cause);
    return error_hint(err, ST_DATA, "the first line must name the columns, separated by the side table's "
                                    "delimiter");
}

/* Names of one source that are not there yet belong to `owner`. key: of a side table, else NULL. */
static enum status add_source(const struct data_cfg *data,
                              const struct source_cfg *source, const char *key, struct raw_names *all,
                              size_t *n_owned, struct error *err)
{
    struct raw_wanted want = {.source = source, .slot = &data->slot};
    struct raw_names own = {0};
    enum status st = raw_reader_names(&want, &own, err);
    struct raw_columns none = {0};
    if (st == ST_DATA && !source->command.n && raw_missing_column_describe(source, &none, NULL) == ST_OK && *none.cause)
        error_hint(err, st, "%s", none.cause);
    if (st == ST_OK && key) st = check_side_table(source, key, &own, err);
    size_t place;
    for (size_t i = 0; st == ST_OK && i < own.n; i++)
        st = raw_names_add(all, raw_text_of(own.v[i]), &place, err);
    raw_names_close(&own);
    *n_owned = all->n;
    return st;
}

/* Of the names, add those that some row lacks. */
static enum status add_lacking(const struct source_cfg *source,
                               const struct raw_names *names, struct raw_names *all,
                               struct error *err)
{
    enum { ROWS = 10000 };
    struct bad_rows unheeded = {.max = INFINITY};
    struct raw_wanted want = {.source = source, .names = names->v, .n = names->n};
    struct raw_reader *r;
    TRY(raw_reader_open(&want, &unheeded, &r, err));
    bool *lacks = mem_zeroed(names->n, sizeof *lacks), got = true;
    enum status st = lacks ? ST_OK : mem_error(err, "column names", names->n);
    for (size_t row = 0; st == ST_OK && row < ROWS; row++) {
        st = raw_reader_next(r, &got, err);
        if (st != ST_OK || !got) break;
        const struct raw_field *fields = raw_reader_fields(r);
        for (size_t i = 0; i < names->n; i++) lacks[i] |= !fields[i].n;
    }
    size_t place;
    for (size_t i = 0; st == ST_OK && i < names->n; i++)
        if (lacks[i]) st = raw_names_add(all, raw_text_of(names->v[i]), &place, err);
    mem_free(lacks);
    raw_reader_close(r);
    return st;
}

/* A source that cannot be listed has its error elsewhere. */
static bool is_parquet(const struct source_cfg *source)
{
    const char **files;
    size_t n;
    struct raw_form form;
    if (raw_expand(source, &files, &n, NULL) != ST_OK) return false;
    bool parquet = raw_convert_form(source, files, n, &form, NULL) == ST_OK && form.parquet;
    mem_free(files);
    return parquet;
}

/* Members that some training rows of JSON Lines leave out may be left out by all rows of another
 * source. One that they all have is missed there. In Parquet, this applies to the keys of maps. */
static enum status add_optional(const struct data_cfg *data,
                                const struct source_cfg *source, struct raw_names *all,
                                size_t *n_owned, struct error *err)
{
    const struct source_cfg *train = &data->train;
    bool json = source->format == SOURCE_JSONL && train->format == SOURCE_JSONL;
    if (source == train || !train->files.n || train->command.n) return ST_OK;
    if (!json && !(is_parquet(source) && is_parquet(train))) return ST_OK;
    struct raw_wanted want = {.source = train, .slot = &data->slot};
    struct raw_names names = {0}, fresh = {0};
    size_t place;
    enum status st = ST_OK;
    /* Files that are gone by now say nothing. */
    bool there = raw_reader_names(&want, &names, NULL) == ST_OK;
    for (size_t i = 0; there && st == ST_OK && i < names.n; i++)
        if ((json || strchr(names.v[i], '.')) &&
            raw_names_find(all, raw_text_of(names.v[i])) == SIZE_MAX)
            st = raw_names_add(&fresh, raw_text_of(names.v[i]), &place, err);
    if (st == ST_OK && fresh.n) st = add_lacking(train, &fresh, all, err);
    raw_names_close(&names);
    raw_names_close(&fresh);
    *n_owned = all->n;
    return st;
}

/* What the rows bring themselves is not made. */
static enum status add_counters(const struct data_cfg *data, struct raw_names *all, size_t *n_owned,
                                struct error *err)
{
    size_t place;
    for (size_t i = 0; i < data->n_counters; i++)
        TRY(raw_names_add(all, raw_text_of(data->counters[i].name), &place, err));
    *n_owned = all->n;
    return ST_OK;
}

static enum status add_tally(const struct join_cfg *join, struct raw_names *all, size_t *n_owned,
                             struct error *err)
{
    const struct items_cfg *items = &join->source.items;
    size_t place;
    TRY(raw_names_add(all, raw_text_of(join->key.text), &place, err));
    if (items->count) TRY(raw_names_add(all, raw_text_of(items->count), &place, err));
    for (size_t i = 0; i < items->in.n; i++)
        TRY(raw_names_add(all, raw_text_of(items->in.key[i]), &place, err));
    *n_owned = all->n;
    return ST_OK;
}

/* The folder of an event log may be empty so far. Its flag is known without any file. */
static enum status add_events(const struct data_cfg *data, const struct join_cfg *join,
                              struct raw_names *all, size_t *n_owned, struct error *err)
{
    const char *flag = join->events.flag;
    size_t index, before = all->n;
    if (flag) TRY(raw_names_add(all, raw_text_of(flag), &index, err));
    if (flag && all->n == before)
        return config_fail(err, join->source.at, "events.flag: there is already a column '%s'", flag);
    *n_owned = all->n;
    enum status st = add_source(data, &join->source, join->keys.v[0], all, n_owned, err);
    return flag && (st == ST_NOINPUT || st == ST_DATA) ? ST_OK : st;
}

static enum status add_join(const struct data_cfg *data, size_t j, struct raw_names *all,
                            size_t *n_owned, struct error *err)
{
    const struct join_cfg *join = &data->joins[j];
    if (join->source.format == SOURCE_SLOT)
        return config_fail(err, join->source.at,
                           "a side table cannot have format: slot; use csv or tsv");
    enum status st = join->source.items.given ? add_tally(join, all, n_owned, err)
                     : join->events.given     ? add_events(data, join, all, n_owned, err)
                         : add_source(data, &join->source, join->keys.v[0], all, n_owned, err);
    return st == ST_OK ? st
                       : error_wrap(err, st, "side table with key %s", join->key.text);
}

/* Columns in the names of folders come last: whoever else has one of the name goes first. */
enum status raw_columns_add_paths(const struct source_cfg *source, struct raw_names *all,
                                  struct error *err)
{
    const char **files;
    size_t n;
    TRY(raw_expand(source, &files, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; i < n && st == ST_OK; i++) st = raw_path_names(files[i], all, err);
    mem_free(files);
    return st;
}

/* Array of pointers, strings, owners: one block. n_owned[k]: names up to and with
 * owner k - 1, of n_owners; those behind are of paths. */
static enum status pack(const struct raw_names *all, const size_t *n_owned, size_t n_owners,
                        struct raw_columns *out, struct error *err)
{
    size_t bytes = all->n * (sizeof *out->names + sizeof *out->owner);
    for (size_t i = 0; i < all->n; i++) bytes += strlen(all->v[i]) + 1;
    const char **names = mem_alloc(bytes);
    if (!names) return mem_error(err, "column names", bytes);
    int *owner = (int *)(names + all->n);
    char *at = (char *)(owner + all->n);
    size_t who = 0;
    for (size_t i = 0; i < all->n; i++) {
        while (who < n_owners && i >= n_owned[who]) who++;
        owner[i] = who < n_owners ? (int)who - 1 : COLUMN_OF_PATH;
        names[i] = at;
        at = stpcpy(at, all->v[i]) + 1;
    }
    *out = (struct raw_columns){.names = names, .owner = owner, .n = all->n};
    return ST_OK;
}

static enum status pack_described(const struct source_cfg *source, const struct raw_names *all,
                                  const size_t *n_owned, size_t n_owners, size_t n_read,
                                  struct raw_columns *out, struct error *err)
{
    TRY(pack(all, n_owned, n_owners, out, err));
    for (size_t i = n_read; i < n_owned[0]; i++) out->owner[i] = COLUMN_OF_COUNTER;
    enum status st = raw_missing_column_describe(source, out, err);
    if (st == ST_OK) st = later_columns_add(source, out, err);
    if (st != ST_OK) raw_columns_close(out);
    return st;
}

enum status raw_columns_read(const struct data_cfg *data, const struct source_cfg *source,
                             struct raw_columns *out, struct error *err)
{
    struct raw_names all = {0};
    size_t *n_owned = mem_zeroed(data->n_joins + 1, sizeof *n_owned);
    if (!n_owned) return mem_error(err, "column names", sizeof *n_owned);
    enum status st = add_source(data, source, NULL, &all, &n_owned[0], err);
    if (st == ST_OK) st = add_optional(data, source, &all, &n_owned[0], err);
    size_t n_read = n_owned[0];
    if (st == ST_OK) st = add_counters(data, &all, &n_owned[0], err);
    for (size_t j = 0; st == ST_OK && j < data->n_joins; j++)
        st = add_join(data, j, &all, &n_owned[j + 1], err);
    if (st == ST_OK) st = raw_columns_add_paths(source, &all, err);
    if (st == ST_OK) st = pack_described(source, &all, n_owned, data->n_joins + 1, n_read, out, err);
    raw_names_close(&all);
    mem_free(n_owned);
    return st;
}

void raw_columns_close(struct raw_columns *c)
{
    mem_free(c->names);
    *c = (struct raw_columns){0};
}

/* ---- as bytes: "OWNER NAME" and a 0 for each ---- */

enum { MAX_OWNER = 1 << 16 };

static void pack_one(struct buffer *b, int owner, const char *name)
{
    buffer_printf(b, "%d %s%c", owner, name, 0);
}

enum status raw_columns_pack(const struct raw_columns *c, char **bytes, size_t *n,
                             struct error *err)
{
    struct buffer b = {0};
    for (size_t i = 0; i < c->n; i++) pack_one(&b, c->owner[i], c->names[i]);
    *n = b.n;
    return buffer_take(&b, bytes, err);
}

/* "OWNER NAME": gives the name, NULL when it is no such text. */
static const char *unpack_one(const char *text, int *owner)
{
    char *end;
    long v = strtol(text, &end, 10);
    if (end == text || *end != ' ' || v < COLUMN_OF_COUNTER || v > MAX_OWNER) return NULL;
    *owner = (int)v;
    return end + 1;
}

enum status raw_columns_unpack(const char *bytes, size_t n, struct raw_columns *out,
                               struct error *err)
{
    if (n && bytes[n - 1] != '\0')
        return error_set(err, ST_DATA, "the stored column names are truncated");
    size_t count = 0;
    for (size_t i = 0; i < n; i++) count += bytes[i] == '\0';
    size_t room = count * (sizeof *out->names + sizeof *out->owner) + n;
    const char **names = mem_alloc(room);
    if (!names) return mem_error(err, "column names", room);
    int *owner = (int *)(names + count);
    char *copy = (char *)(owner + count);
    if (n) memcpy(copy, bytes, n);
    for (size_t i = 0; i < count; i++, copy += strlen(copy) + 1) {
        names[i] = unpack_one(copy, &owner[i]);
        if (names[i]) continue;
        mem_free(names);
        return error_set(err, ST_DATA, "the stored column names are damaged at entry %zu",
                         i);
    }
    *out = (struct raw_columns){.names = names, .owner = owner, .n = count};
    return ST_OK;
}

enum status raw_columns_append(struct raw_columns *c, const char *name, struct error *err)
{
    for (size_t i = 0; i < c->n; i++)
        if (!strcmp(c->names[i], name)) return ST_OK;
    struct buffer b = {0};
    struct raw_columns longer = {0};
    for (size_t i = 0; i < c->n; i++) pack_one(&b, c->owner[i], c->names[i]);
    pack_one(&b, COLUMN_OF_PATH, name);
    enum status st = b.failed ? mem_error(err, "column names", b.n)
                              : raw_columns_unpack(b.text, b.n, &longer, err);
    buffer_close(&b);
    TRY(st);
    mem_free(c->names);
    c->names = longer.names;
    c->owner = longer.owner;
    c->n = longer.n;
    return ST_OK;
}
