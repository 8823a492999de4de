/* Main rows and side tables put together. */
#include "data/raw/raw.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/name_index.h"
#include "common/base/mem.h"
#include "common/base/text/nearest.h"
#include "common/base/text/raw_text.h"
#include "common/config/config.h"
#include "data/counters/finished/finished_counts.h"
#include "data/counters/followed/followed_counts.h"
#include "data/feature/values/values.h"
#include "data/raw/bad_row_paths.h"
#include "data/raw/join/events.h"
#include "data/raw/join/raw_join.h"
#include "data/raw/join/row_time.h"
#include "data/raw/join/side_ahead.h"
#include "data/raw/raw_range.h"
#include "data/raw/raw_reader.h"

/* Where a column is: wanted column `place` of its owner. */
struct owned_column {
    int owner;
    size_t place;
};

/* One join of an open raw. */
struct joined {
    struct raw_join *table; /* NULL: nobody needs it */
    struct events *events;  /* in its place for an event log ... */
    size_t way;             /* ... with the index of the row's moment */
    struct owned_column key[JOIN_MAX_KEYS]; /* [n_key] of the main row or of earlier joins */
    size_t n_key;
    const char **names;     /* [n] wanted of it */
    const struct list_cfg **missing;
    size_t n;
    struct text *texts; /* [n] of the current row */
    struct raw_field *fields;
    struct side_ahead ahead;
};

/* The counters of an open raw. */
struct counted {
    size_t *which;         /* [n] of data->counters */
    enum column_use *uses; /* [n] */
    size_t n;
    struct finished_counts_row row; /* the current one */
    /* A row of a finished log finds its values by its line. */
    struct finished_counts *table;
    struct finished_counts_cursor place;
    /* A row of a followed log finds them by its groups and times, which are read from these columns. */
    const char *const *columns;
    size_t n_columns;
    struct counter_reader *reader;
    struct counter_reading *reading;
};

struct raw {
    struct arena arena; /* owns the arrays */
    const struct data_cfg *data;
    struct raw_reader *main;
    const char **names; /* [n_main] wanted of the main rows */
    const struct list_cfg **missing;
    size_t n_main;
    struct joined *joins; /* [data->n_joins] */
    struct row_time time; /* for dated side tables */
    struct counted counted;
    struct name_index known, wanted; /* columns by name, while plan() runs */
    struct owned_column *columns;
    size_t n, n_asked; /* the columns that were asked for, then those of `moments` and `counted` */
    bool *absent;      /* [n_asked] of raw_open_uncounted(), while it runs; or NULL */
    const struct raw_followed *followed; /* or NULL */
    struct moments moments;              /* of event logs; a shared reader has a view of them */
    struct moment_scratch scratch;
    struct moment *now; /* [moments.n] of the current row */
    struct bad_rows *bad;
    struct raw_field *fields; /* [n] */
    uint32_t *side;           /* [n_joins] */
    double *happened;         /* [n_joins] */
    struct raw_row row;
    uint64_t join_bytes;
    enum column_use *uses; /* [n_main], or NULL */
    bool plain;    /* raw_allow_plain() has taken effect */
    bool direct;   /* the columns are those of the main rows, in their order */
    bool rejected; /* the last row, after the limit was last checked */
    bool is_check; /* of raw_check(): the joins are opened, but not read */
    bool shared;   /* the side tables are another's */
};

static bool borrows_events(const struct raw *r)
{
    return r->followed && r->followed->events;
}

void raw_close(struct raw *r)
{
    if (!r) return;
    raw_reader_close(r->main);
    row_time_close(&r->time);
    for (size_t j = 0; !r->shared && r->joins && j < r->data->n_joins; j++) {
        raw_join_destroy(r->joins[j].table);
        if (!borrows_events(r)) events_destroy(r->joins[j].events);
    }
    if (!r->shared) moments_close(&r->moments);
    moment_scratch_close(&r->scratch);
    counter_reading_destroy(r->counted.reading);
    if (!r->shared) counter_reader_destroy(r->counted.reader);
    if (!r->shared) finished_counts_destroy(r->counted.table);
    finished_counts_cursor_close(&r->counted.place);
    for (size_t i = 0; r->counted.row.cells && i < r->counted.n; i++)
        counter_cell_close(&r->counted.row.cells[i]);
    arena_close(&r->arena);
    mem_free(r);
}

/* Every owner may be wanted for each column, each join's key and each column of the time. */
static enum status allocate(struct raw *r, struct error *err)
{
    size_t n_joins = r->data->n_joins, most = r->n + r->time.n;
    for (size_t j = 0; j < n_joins; j++) most += r->data->joins[j].keys.n;
    ARENA_ARRAY(&r->arena, r->names, most);
    ARENA_ARRAY(&r->arena, r->missing, most);
    ARENA_ARRAY(&r->arena, r->joins, n_joins);
    ARENA_ARRAY(&r->arena, r->columns, r->n);
    ARENA_ARRAY(&r->arena, r->fields, r->n);
    ARENA_ARRAY(&r->arena, r->side, n_joins);
    ARENA_ARRAY(&r->arena, r->happened, n_joins);
    ARENA_ARRAY(&r->arena, r->now, r->moments.n);
    ARENA_ARRAY(&r->arena, r->counted.uses, r->data->n_counters);
    ARENA_ARRAY(&r->arena, r->counted.row.cells, r->data->n_counters);
    ARENA_ARRAY(&r->arena, r->counted.row.fields, r->data->n_counters);
    TRY(arena_status(&r->arena, "raw columns", err));
    if (r->counted.reader) TRY(counter_reading_create(r->counted.reader, &r->counted.reading, err));
    for (size_t j = 0; j < n_joins; j++) {
        struct joined *join = &r->joins[j];
        r->side[j] = RAW_NO_MATCH;
        ARENA_ARRAY(&r->arena, join->names, most);
        ARENA_ARRAY(&r->arena, join->missing, most);
        ARENA_ARRAY(&r->arena, join->texts, most);
        ARENA_ARRAY(&r->arena, join->fields, most);
    }
    return arena_status(&r->arena, "joined columns", err);
}

static size_t want_counter(struct raw *r, const char *name)
{
    struct counted *c = &r->counted;
    for (size_t i = 0; i < c->n; i++)
        if (!strcmp(r->data->counters[c->which[i]].name, name)) return i;
    while (strcmp(r->data->counters[c->which[c->n]].name, name) != 0) c->which[c->n]++;
    return c->n++;
}

/* A followed event log keeps the columns that any of its readers may want. */
static size_t event_column(const struct joined *join, const char *name)
{
    size_t i = 0;
    while (i < join->n && strcmp(join->names[i], name) != 0) i++;
    assert(i < join->n);
    return i;
}

/* Want a column of its owner; gives its place there. again: it may be wanted already. */
static size_t want(struct raw *r, int owner, const char *name,
                   const struct list_cfg *missing, bool again)
{
    if (owner == COLUMN_OF_COUNTER) return want_counter(r, name);
    if (owner >= 0 && r->joins[owner].events) return event_column(&r->joins[owner], name);
    const char **names = owner < 0 ? r->names : r->joins[owner].names;
    const struct list_cfg **lists = owner < 0 ? r->missing : r->joins[owner].missing;
    size_t *n = owner < 0 ? &r->n_main : &r->joins[owner].n;
    for (size_t i = 0; again && i < *n; i++)
        if (strcmp(names[i], name) == 0 && lists[i] == missing) return i;
    names[*n] = name;
    lists[*n] = missing;
    return (*n)++;
}

static enum status no_column(const struct raw_columns *known, const char *name,
                             struct error *err)
{
    error_set(err, ST_USAGE, "no column '%s' in the data", name);
    const char *near = nearest_word(name, known->names, known->n);
    if (near) return error_hint(err, ST_USAGE, "did you mean '%s'?", near);
    return ST_USAGE;
}

enum { OF_NOBODY = -4 };

/* A list without times is missing here. It is made of prepared rows, once they have been selected. */
static bool is_untimed(const struct raw *r, const char *name)
{
    const struct counter_cfg *c = counter_named(r->data, name);
    return c && counter_is_untimed(c);
}

/* Who has a column: -1 main, a join, COLUMN_OF_COUNTER, or nobody. Sparse text may have any. */
static int owner_of(const struct raw *r, const struct raw_columns *known, bool sparse,
                    const char *name)
{
    size_t i = name_index_find(&r->known, name);
    if (i == SIZE_MAX) return sparse ? -1 : OF_NOBODY;
    if (known->owner[i] == COLUMN_OF_COUNTER && is_untimed(r, name)) return OF_NOBODY;
    return known->owner[i] == COLUMN_OF_PATH ? -1 : known->owner[i];
}

static bool is_event_log(const struct raw *r, int owner)
{
    return owner >= 0 && r->data->joins[owner].events.given;
}

/* A column of the key of join j comes from the main row or from an earlier join. */
static enum status plan_key(struct raw *r, const struct raw_columns *known, bool sparse,
                            size_t j, const char *name, struct error *err)
{
    const struct join_cfg *cfg = &r->data->joins[j];
    int owner = owner_of(r, known, sparse, name);
    if (owner < -1 && counter_named(r->data, name)) {
        config_fail(
            err, cfg->key.at,
            "join key '%s' is a counter, and counters are computed after the joins",
            name);
        return error_hint(err, ST_USAGE,
                          "join on a column of the main rows or of an earlier join");
    }
    if (owner >= (int)j || owner < -1 || is_event_log(r, owner)) {
        config_fail(err, cfg->key.at,
                    "join key '%s' is not a column of the main rows or of an earlier join%s%s",
                    name, *known->found ? "; " : "", known->found);
        if (owner > (int)j)
            return error_hint(err, ST_USAGE,
                              "move the join that provides this column before this join");
        size_t before = 0; /* columns that could be the key: joins follow the main rows */
        while (before < known->n && known->owner[before] < (int)j) before++;
        const char *near = nearest_word(name, known->names, before);
        if (near) return error_hint(err, ST_USAGE, "did you mean '%s'?", near);
        return error_hint(err, ST_USAGE,
                          "the key column must have the same name in the main data and "
                          "in the side table");
    }
    r->joins[j].key[r->joins[j].n_key++] = (struct owned_column){owner, want(r, owner, name, NULL, true)};
    return ST_OK;
}

/* Only a dated side table that is read makes the columns of data.time needed. */
static enum status plan_time(struct raw *r, const struct raw_columns *known, bool sparse,
                             struct error *err)
{
    for (size_t j = 0; j < r->data->n_joins; j++)
        r->time.is_needed |= r->joins[j].n && r->data->joins[j].as_of.text;
    for (size_t i = 0; r->time.is_needed && i < r->time.n; i++) {
        const char *name = expr_column(r->time.expr, i);
        if (owner_of(r, known, sparse, name) != -1) return row_time_lacks(r->data, name, err);
        r->time.places[i] = want(r, -1, name, NULL, true);
    }
    return ST_OK;
}

static enum status plan_counters(struct raw *r, const struct raw_columns *known,
                                 const char *const *names, struct error *err)
{
    struct counted *c = &r->counted;
    for (size_t i = 0; i < r->n_asked; i++)
        if (owner_of(r, known, false, names[i]) == COLUMN_OF_COUNTER) want_counter(r, names[i]);
    if (!r->followed || !c->n) return ST_OK;
    const struct counter_reader_spec spec = {.data = r->data, .which = c->which, .n = c->n, .known = known};
    TRY(counter_reader_create(&spec, &c->reader, err));
    c->columns = counter_reader_columns(c->reader, &c->n_columns);
    return ST_OK;
}

/* ways[n_joins]: for each event log that is wanted, the index of its moment + 1. */
static enum status plan_moments(struct raw *r, const struct raw_columns *known,
                                const char *const *names, size_t n, size_t *ways, struct error *err)
{
    for (size_t i = 0; i < n; i++) {
        int j = owner_of(r, known, false, names[i]);
        if (!is_event_log(r, j) || ways[j]) continue;
        TRY(moments_add_events(&r->moments, &r->data->joins[j], &r->data->time, known, err));
        ways[j] = r->moments.n;
    }
    return ST_OK;
}

static enum status borrow_events(struct raw *r, size_t j, struct error *err)
{
    struct joined *join = &r->joins[j];
    join->events = r->followed->events[j];
    join->names = (const char **)events_columns(join->events, &join->n);
    ARENA_ARRAY(&r->arena, join->texts, join->n);
    ARENA_ARRAY(&r->arena, join->fields, join->n);
    return arena_status(&r->arena, "joined columns", err);
}

static enum status plan_moment_columns(struct raw *r, const struct raw_columns *known, bool sparse,
                                       struct error *err)
{
    size_t first_counted = r->n - r->counted.n_columns;
    for (size_t i = r->n_asked; i < r->n; i++) {
        const char *name = i < first_counted ? r->moments.columns.v[i - r->n_asked]
                                             : r->counted.columns[i - first_counted];
        int owner = owner_of(r, known, sparse, name);
        if (owner < -1 || (i < first_counted && is_event_log(r, owner)))
            return error_set(err, ST_USAGE, "column '%s' is part of a key or a time, so it must "
                                            "come from the rows or from an ordinary side table", name);
        r->columns[i] = (struct owned_column){owner, want(r, owner, name, NULL, true)};
    }
    r->direct &= !r->moments.n;
    return ST_OK;
}

static enum status plan(struct raw *r, const struct raw_columns *known, bool sparse,
                        const char *const *names, const struct list_cfg *const *missing,
                        struct error *err)
{
    size_t *ways;
    ARENA_ARRAY(&r->arena, ways, r->data->n_joins + 1);
    ARENA_ARRAY(&r->arena, r->counted.which, r->data->n_counters);
    TRY(arena_status(&r->arena, "raw columns", err));
    TRY(name_index_add_all(&r->known, known->names, known->n, err));
    TRY(name_index_add_all(&r->wanted, names, r->n_asked, err));
    TRY(plan_counters(r, known, names, err));
    TRY(plan_moments(r, known, names, r->n_asked, ways, err));
    TRY(plan_moments(r, known, r->counted.columns, r->counted.n_columns, ways, err));
    r->n = r->n_asked + r->moments.columns.n + r->counted.n_columns;
    TRY(row_time_open(&r->time, r->data, known, err));
    TRY(allocate(r, err));
    for (size_t j = 0; j < r->data->n_joins; j++) {
        r->joins[j].way = ways[j] - 1;
        if (ways[j] && borrows_events(r)) TRY(borrow_events(r, j, err));
    }
    for (size_t i = 0; i < r->n_asked; i++) {
        bool again = name_index_find(&r->wanted, names[i]) != i;
        int owner = owner_of(r, known, sparse, names[i]);
        bool absent = owner == OF_NOBODY;
        if (absent && !(r->absent && r->absent[i]) && !is_untimed(r, names[i]))
            return no_column(known, names[i], err);
        if (r->absent) r->absent[i] = absent;
        r->columns[i] = (struct owned_column){
            owner, absent ? 0 : want(r, owner, names[i], missing ? missing[i] : NULL, again)};
        r->direct = (r->direct || !i) && owner == -1 && r->columns[i].place == i;
    }
    TRY(plan_moment_columns(r, known, sparse, err));
    /* From the last join on: a key may make an earlier join needed. */
    for (size_t j = r->data->n_joins; j-- > 0;) {
        const struct list_cfg *keys = &r->data->joins[j].keys;
        if (!r->joins[j].n || is_event_log(r, (int)j)) continue;
        for (size_t k = 0; k < keys->n; k++) TRY(plan_key(r, known, sparse, j, keys->v[k], err));
    }
    return plan_time(r, known, sparse, err);
}

/* An event log that is not followed is finished. */
static enum status read_events(struct raw *r, size_t j, struct error *err)
{
    const struct join_cfg *cfg = &r->data->joins[j];
    struct joined *join = &r->joins[j];
    TRY(events_create(cfg, join->names, join->n, r->data->join_memory, &join->events, err));
    if (r->is_check) return events_check(join->events, r->bad, err);
    return events_read_finished(join->events, r->bad, err);
}

static enum status read_sides(struct raw *r, struct error *err)
{
    for (size_t j = 0; j < r->data->n_joins; j++) {
        struct joined *join = &r->joins[j];
        if (!join->n || join->events) continue;
        if (is_event_log(r, (int)j)) {
            TRY(read_events(r, j, err));
            continue;
        }
        struct raw_join_spec spec = {.cfg = &r->data->joins[j],
                                     .names = join->names,
                                     .missing = join->missing,
                                     .n = join->n,
                                     .limit = r->data->join_memory,
                                     .used = &r->join_bytes};
        TRY(r->is_check ? raw_join_check(&spec, r->bad, err)
                        : raw_join_create(&spec, r->bad, &join->table, err));
        for (size_t i = 0; i < join->n; i++) join->fields[i].v = &join->texts[i];
    }
    return ST_OK;
}

static enum status set_up(struct raw *r, const struct source_cfg *source,
                          const char *const *columns,
                          const struct list_cfg *const *missing, struct error *err)
{
    bool sparse = source_is_sparse(source->format);
    struct raw_columns known = {0};
    if (!r->followed) TRY(raw_columns_read(r->data, source, &known, err));
    enum status st = plan(r, r->followed ? &r->followed->columns : &known, sparse, columns, missing, err);
    name_index_close(&r->known);
    name_index_close(&r->wanted);
    raw_columns_close(&known);
    TRY(st);
    TRY(read_sides(r, err));
    return raw_switch(r, source, err);
}

enum status raw_switch(struct raw *r, const struct source_cfg *source, struct error *err)
{
    struct raw_reader *main;
    struct raw_wanted wanted = {.source = source,
                                .slot = &r->data->slot,
                                .names = r->names,
                                .missing = r->missing,
                                .n = r->n_main};
    TRY(raw_reader_open(&wanted, r->bad, &main, err));
    if (r->plain) raw_reader_allow_plain(main);
    enum status st = r->uses ? raw_reader_set_uses(main, r->uses, r->n_main, err) : ST_OK;
    raw_reader_close(st == ST_OK ? r->main : main);
    if (st == ST_OK) r->main = main;
    return st;
}

static enum status create(const struct data_cfg *data, const struct raw_followed *followed,
                          const struct source_cfg *source, const char *const *columns,
                          const struct list_cfg *const *missing, bool *absent, size_t n,
                          struct bad_rows *bad, struct raw **out, struct error *err)
{
    struct raw *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "raw rows", sizeof *r);
    r->data = data;
    r->followed = followed;
    r->bad = bad;
    r->n_asked = n;
    r->absent = absent;
    enum status st = set_up(r, source, columns, missing, err);
    r->absent = NULL;
    if (st != ST_OK) {
        raw_close(r);
        return st;
    }
    *out = r;
    return ST_OK;
}

enum status raw_open_uncounted(const struct data_cfg *data, const struct source_cfg *source,
                               const char *const *columns, const struct list_cfg *const *missing,
                               bool *absent, size_t n, struct bad_rows *bad, struct raw **out,
                               struct error *err)
{
    return create(data, NULL, source, columns, missing, absent, n, bad, out, err);
}

enum status raw_open_followed(const struct raw_followed *f, const struct source_cfg *source,
                              const char *const *columns, const struct list_cfg *const *missing,
                              size_t n, struct bad_rows *bad, struct raw **out, struct error *err)
{
    return create(f->data, f, source, columns, missing, NULL, n, bad, out, err);
}

enum status raw_check(const struct data_cfg *data, const struct source_cfg *source,
                      const char *const *columns, size_t n, struct error *err)
{
    struct bad_rows ignored = {.max = INFINITY};
    struct raw *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "raw rows", sizeof *r);
    *r = (struct raw){.data = data, .bad = &ignored, .n_asked = n, .is_check = true};
    enum status st = set_up(r, source, columns, NULL, err);
    raw_close(r);
    return st;
}

bool raw_has_counters(const struct raw *r)
{
    return r->counted.n > 0 && !r->followed;
}

enum status raw_count(struct raw *r, const struct source_cfg *source,
                      const struct raw_assignment *assignment, bool *cut, struct error *err)
{
    const struct finished_counts_spec spec = {r->data, source, r->counted.which, r->counted.n,
                                           r->counted.uses};
    finished_counts_destroy(r->counted.table);
    r->counted.table = NULL;
    return finished_counts_create(&spec, assignment, cut, &r->counted.table, err);
}

enum status raw_open(const struct data_cfg *data, const struct source_cfg *source,
                     const char *const *columns, const struct list_cfg *const *missing,
                     size_t n, struct bad_rows *bad, struct raw **out, struct error *err)
{
    struct raw *r = NULL;
    TRY(raw_open_uncounted(data, source, columns, missing, NULL, n, bad, &r, err));
    const struct finished_counts_spec spec = {data, source, r->counted.which, r->counted.n, r->counted.uses};
    enum status st = spec.n ? finished_counts_of_files(&spec, &r->counted.table, err) : ST_OK;
    if (st == ST_OK)
        *out = r;
    else
        raw_close(r);
    return st;
}

/* ---- for several threads ---- */

static void set_counter_uses(struct raw *r, const enum column_use *uses)
{
    enum column_use *own = r->counted.uses;
    for (size_t i = 0; i < r->n_asked; i++)
        if (r->columns[i].owner == COLUMN_OF_COUNTER) own[r->columns[i].place] = uses[i];
    for (size_t i = 0; i < r->n_asked; i++)
        if (r->columns[i].owner == COLUMN_OF_COUNTER)
            own[r->columns[i].place] = feature_uses_merge(own[r->columns[i].place], uses[i]);
}

enum status raw_set_uses(struct raw *r, const enum column_use *uses, struct error *err)
{
    enum column_use *main;
    ARENA_ARRAY(&r->arena, main, r->n_main + 1);
    TRY(arena_status(&r->arena, "raw columns", err));
    /* Several of the columns may be one column of the main rows, which may also be a key. */
    for (size_t i = 0; i < r->n_asked; i++)
        if (r->columns[i].owner == -1) main[r->columns[i].place] = uses[i];
    set_counter_uses(r, uses);
    for (size_t i = 0; i < r->n; i++) {
        struct owned_column c = r->columns[i];
        if (c.owner != -1) continue;
        main[c.place] = i < r->n_asked ? feature_uses_merge(main[c.place], uses[i]) : COLUMN_TEXT;
    }
    for (const struct joined *join = r->joins; join < r->joins + r->data->n_joins; join++)
        for (size_t k = 0; join->table && k < join->n_key; k++)
            if (join->key[k].owner < 0) main[join->key[k].place] = COLUMN_TEXT;
    for (size_t i = 0; r->time.is_needed && i < r->time.n; i++) main[r->time.places[i]] = COLUMN_TEXT;
    r->uses = main;
    return raw_reader_set_uses(r->main, main, r->n_main, err);
}

void raw_allow_plain(struct raw *r)
{
    r->plain = r->direct && !r->data->n_joins && !r->counted.n;
    if (r->plain) raw_reader_allow_plain(r->main);
}

static enum status copy_plan(struct raw *to, const struct raw *from, struct error *err)
{
    TRY(row_time_share(&to->time, &from->time, err));
    to->counted = (struct counted){.n = from->counted.n,
                                   .table = from->counted.table,
                                   .n_columns = from->counted.n_columns,
                                   .reader = from->counted.reader};
    TRY(allocate(to, err));
    memcpy(to->columns, from->columns, from->n * sizeof *from->columns);
    memcpy(to->counted.uses, from->counted.uses, from->counted.n * sizeof *to->counted.uses);
    to->direct = from->direct;
    for (size_t j = 0; j < from->data->n_joins; j++) {
        const struct joined *a = &from->joins[j];
        struct joined *b = &to->joins[j];
        b->table = a->table;
        memcpy(b->key, a->key, sizeof b->key);
        b->n_key = a->n_key;
        b->n = a->n;
        b->events = a->events;
        b->way = a->way;
        if (b->events && borrows_events(to)) TRY(borrow_events(to, j, err));
        for (size_t i = 0; i < b->n; i++) b->fields[i].v = &b->texts[i];
    }
    return ST_OK;
}

enum status raw_share(const struct raw *r, struct bad_rows *bad, struct raw **out,
                      struct error *err)
{
    struct raw *v = mem_zeroed(1, sizeof *v);
    if (!v) return mem_error(err, "raw rows", sizeof *v);
    v->data = r->data;
    v->bad = bad;
    v->n = r->n;
    v->n_asked = r->n_asked;
    v->followed = r->followed;
    v->moments = r->moments;
    v->shared = true;
    enum status st = copy_plan(v, r, err);
    if (st == ST_OK) st = raw_reader_share(r->main, bad, &v->main, err);
    if (st != ST_OK) {
        raw_close(v);
        return st;
    }
    *out = v;
    return ST_OK;
}

enum status raw_take_range(struct raw *r, const char *path, const struct raw_range *range,
                           struct error *err)
{
    assert(r->shared);
    assert(!raw_has_counters(r) || r->counted.table);
    r->rejected = false;
    return raw_reader_take(r->main, path, range, err);
}

double raw_range_done(const struct raw *r)
{
    return raw_reader_done(r->main);
}

enum status raw_range_finish(struct raw *r, struct raw_range_end *out, struct error *err)
{
    return raw_reader_finish(r->main, out, err);
}

/* ---- rows ---- */

static void side_cells(const struct joined *join, uint32_t side)
{
    if (side != RAW_NO_MATCH)
        raw_join_get(join->table, side, join->texts, join->fields);
    else
        for (size_t i = 0; i < join->n; i++) join->fields[i].n = 0;
}

/* A row that lacks a column of the key has no match. */
static uint32_t find_side(const struct raw *r, const struct joined *join, const struct raw_field *main, double time)
{
    struct text key[JOIN_MAX_KEYS];
    for (size_t k = 0; k < join->n_key; k++) {
        const struct owned_column c = join->key[k];
        const struct raw_field *field = c.owner < 0 ? &main[c.place] : &r->joins[c.owner].fields[c.place];
        if (!field->n) return RAW_NO_MATCH;
        key[k] = field->v[0];
    }
    return raw_join_find(join->table, key, time);
}

static void look_ahead(const struct raw *r, struct joined *join)
{
    struct text key[JOIN_MAX_KEYS];
    for (size_t k = 0; k < join->n_key; k++)
        key[k] = join->key[k].owner < 0 ? raw_reader_peek(r->main, join->key[k].place) : (struct text){0};
    side_ahead_add(&join->ahead, raw_join_table(join->table), &r->data->values, key, join->n_key);
}

/* Find the side rows of the main row just read and their cells. ST_DATA means a bad row. */
static enum status join_row(struct raw *r, const struct raw_field *main, struct error *err)
{
    double time = NAN;
    if (r->time.is_needed) TRY(row_time_read(&r->time, main, &time, err));
    for (size_t j = 0; j < r->data->n_joins; j++) {
        struct joined *join = &r->joins[j];
        if (!join->table) continue;
        if (side_ahead_pays(raw_join_table(join->table))) look_ahead(r, join);
        r->side[j] = find_side(r, join, main, time);
        side_cells(join, r->side[j]);
    }
    return ST_OK;
}

/* The next main row whose counters can be read. */
static enum status next_main(struct raw *r, bool *got, struct error *err)
{
    struct counted *c = &r->counted;
    for (;;) {
        TRY(raw_reader_next(r->main, got, err));
        if (!*got) return ST_OK;
        r->row = *raw_reader_row(r->main);
        if (!r->direct) r->row.fields = r->fields;
        r->row.side = r->side;
        r->row.happened = r->happened;
        if (c->table) TRY(finished_counts_get(c->table, &c->place, &r->row, &c->row, err));
        if (!c->row.fault) return ST_OK;
        raw_reader_add_bad(r->main, r->bad, r->row.line, 0, c->row.fault, (struct text){0});
        TRY(bad_rows_check(r->bad, false, err));
    }
}

static void gather(struct raw *r, const struct raw_field *main, size_t first, size_t end)
{
    for (size_t i = first; i < end; i++) {
        struct owned_column c = r->columns[i];
        r->fields[i] = c.owner == COLUMN_OF_COUNTER ? r->counted.row.fields[c.place]
                       : c.owner == OF_NOBODY       ? (struct raw_field){0}
                       : c.owner < 0                ? main[c.place]
                                                    : r->joins[c.owner].fields[c.place];
    }
}

/* Looks up events. ST_DATA means a bad row. */
static enum status join_moments(struct raw *r, const struct raw_field *main, struct error *err)
{
    static const uint32_t sides[] = {[EVENT_NONE] = RAW_NO_MATCH, [EVENT_UNKNOWN] = RAW_UNKNOWN};
    gather(r, main, r->n_asked, r->n - r->counted.n_columns);
    TRY(moments_read(&r->moments, r->fields + r->n_asked, &r->scratch, r->now, err));
    for (size_t j = 0; j < r->data->n_joins; j++) {
        struct joined *join = &r->joins[j];
        if (join->events)
            r->side[j] = sides[events_find(join->events, r->now[join->way], join->texts,
                                           join->fields, &r->happened[j])];
    }
    return ST_OK;
}

/* Looks up followed counters, which may read events. ST_DATA means a bad row. The row's own event is
 * read only to find that out: as in a finished log, a row with an unreadable event was not counted. */
static enum status join_counts(struct raw *r, const struct raw_field *main, struct error *err)
{
    struct counted *c = &r->counted;
    size_t first = r->n - c->n_columns;
    gather(r, main, first, r->n);
    counter_reading_begin(c->reading, r->fields + first, r->happened);
    for (size_t i = 0; i < c->n; i++) {
        struct counter_row row;
        TRY(counter_read_query(c->reading, i, &row, err));
        TRY(counter_read_event(c->reading, i, &row, err));
        const struct counter_value value = followed_counts_find(r->followed->counts, row.key, row.event.time);
        TRY(counter_cell_set(&c->row.cells[i], &value, c->uses[i], &c->row.fields[i], err));
    }
    return ST_OK;
}

/* The next main row whose moments can be read, with its joins. */
static enum status next_joined(struct raw *r, bool *got, struct error *err)
{
    for (struct error why;;) {
        TRY(next_main(r, got, err));
        if (!*got) return ST_OK;
        enum status st = r->data->n_joins ? join_row(r, raw_reader_fields(r->main), &why) : ST_OK;
        if (st == ST_OK && r->moments.n) st = join_moments(r, raw_reader_fields(r->main), &why);
        if (st == ST_OK && r->counted.reader) st = join_counts(r, raw_reader_fields(r->main), &why);
        if (st != ST_DATA) return st == ST_OK ? st : error_set(err, st, "%s", why.text);
        raw_reader_add_bad(r->main, r->bad, r->row.line, 0, why.text, (struct text){0});
        TRY(bad_rows_check(r->bad, false, err));
    }
}

enum status raw_next(struct raw *r, const struct raw_row **row, struct error *err)
{
    bool got;
    *row = NULL;
    if (r->rejected) TRY(bad_rows_check(r->bad, false, err));
    r->rejected = false;
    TRY(next_joined(r, &got, err));
    if (!got) return ST_OK;
    if (!r->direct) gather(r, raw_reader_fields(r->main), 0, r->n_asked);
    r->bad->n_good++;
    *row = &r->row;
    return ST_OK;
}

struct text raw_written(const struct raw *r, size_t column)
{
    const struct owned_column c = r->columns[column];
    return c.owner == -1 ? raw_reader_written(r->main, c.place) : (struct text){0};
}

void raw_reject(struct raw *r, size_t column, const char *why)
{
    r->bad->n_good--;
    r->rejected = true;
    if (column == SIZE_MAX) {
        raw_reader_add_bad(r->main, r->bad, r->row.line, 0, why, (struct text){0});
        return;
    }
    const struct raw_field *field = &r->row.fields[column];
    struct text value = field->n ? field->v[0] : (struct text){"", 0};
    char digits[VALUES_ID];
    if (field->typed) value = datum_text(NULL, field->typed, digits);
    struct owned_column c = r->columns[column];
    uint64_t line = r->row.line, at = 0;
    char text[512];
    if (c.owner == -1) {
        raw_reader_place(r->main, c.place, &line, &at);
    } else if (c.owner >= 0 && r->joins[c.owner].table && r->side[c.owner] != RAW_NO_MATCH) {
        uint64_t side_line;
        const char *file =
            raw_join_place(r->joins[c.owner].table, r->side[c.owner], &side_line);
        snprintf(text, sizeof text, "%s" BAD_ROW_JOINED_FROM "%s:%llu)", why, file,
                 (unsigned long long)side_line);
        why = text;
    }
    raw_reader_add_bad(r->main, r->bad, line, at, why, value);
}

size_t raw_side_rows(const struct raw *r, size_t join)
{
    return r->joins[join].table ? raw_join_rows(r->joins[join].table) : 0;
}

bool raw_reads_side(const struct raw *r, size_t join)
{
    return r->joins[join].table || r->joins[join].events;
}

void raw_progress(const struct raw *r, uint64_t *done, uint64_t *total)
{
    raw_reader_progress(r->main, done, total);
}

uint64_t raw_ignored_values(const struct raw *r)
{
    const struct raw_slot *slot = raw_reader_slot(r->main);
    return slot ? raw_slot_ignored_values(slot) : 0;
}

enum status raw_ignored(const struct raw *r, uint64_t **hashes, size_t *n, struct error *err)
{
    const struct raw_slot *slot = raw_reader_slot(r->main);
    *hashes = NULL;
    *n = 0;
    return slot ? raw_slot_ignored(slot, hashes, n, err) : ST_OK;
}
