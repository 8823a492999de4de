/* The states of counters inside the bundle, so that a request need not carry their values. They
 * come from the checkpoint. Files are counted only for what it lacks. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/base/text/raw_text.h"
#include "common/config/config.h"
#include "common/config/seen.h"
#include "data/counters/arithmetic/key.h"
#include "data/counters/arithmetic/prior.h"
#include "data/counters/arithmetic/reader.h"
#include "data/prepared/fit/carried.h"
#include "data/prepared/follow/joins/join_state.h"
#include "data/counters/finished/finished_counts.h"
#include "data/counters/finished/history.h"
#include "data/prepared/learnt/changed.h"
#include "data/prepared/learnt/stand_in.h"
#include "data/prepared/learnt/unread_copies.h"
#include "data/raw/same_stream.h"
#include "serve/export/export_impl.h"
#include "serve/export/packing_team.h"
#include "serve/infer/packed_states.h"

/* The most counters: those of data.counters, and the one that retrieve.seen may add. */
enum { MOST_COUNTERS = 256 + 1 };
/* From this size on, counter states are written in the packed form, as a checkpoint encodes them. Smaller ones are
 * quickly sorted into tables that need no decoding. */
enum { PACKED_BYTES = 32 << 20 };

static const char *option_name(const struct export *e)
{
    return e->ckpt ? "the states of counters" : "publish.with_counters";
}

static void warn(const struct export *e, const char *before, const char *name, const char *after)
{
    char text[1024];
    snprintf(text, sizeof text, "%s: %s%.255s%s", option_name(e), before, name, after);
    if (e->spec->warn) e->spec->warn(NULL, text);
}

/* ---- which counters ---- */

static int owner_in_training(const struct export *e, const char *name)
{
    for (size_t i = 0; i < e->columns.n; i++)
        if (!strcmp(e->columns.names[i], name)) return e->columns.owner[i];
    return COLUMN_OF_COUNTER; /* a job of an earlier release did not list the counter of seen items as a column */
}

/* Whether the filter of a request to recommend may read this counter, even if the model does not. That holds for a
 * computed counter whose `of` has only the item's columns. */
static bool filters_may_read(const struct export *e, const struct counter_cfg *c)
{
    for (size_t k = 0; k < c->of.n; k++)
        if (!export_is_item_column(e, c->of.v[k])) return false;
    return c->of.n > 0 && owner_in_training(e, c->name) == COLUMN_OF_COUNTER;
}

/* Chooses the counters whose states the bundle gets: those that scoring or a request's filter may read. A counter is
 * left out if the training files had a column of its name. Training has then read that column, and mtps cannot be
 * sure that it would compute the same values. */
static void choose_counters(struct export *e)
{
    const struct data_cfg *data = &e->settings->data;
    struct export_counters *c = &e->counters;
    for (size_t i = 0; i < data->n_counters; i++) {
        const char *name = data->counters[i].name;
        if (!export_scoring_reads(e, name) && !filters_may_read(e, &data->counters[i])) continue;
        if (owner_in_training(e, name) == COLUMN_OF_COUNTER) {
            c->which[c->n] = i;
            c->v[c->n++] = &data->counters[i];
        } else if (!e->spec->recounts_early_rows) { /* only an export with --with-counters warns */
            warn(e, "the training files had a column ", name,
                 ", so the counter of that name has no states, and requests must send it");
        }
    }
}

static enum status find_columns(struct export *e, struct error *err)
{
    struct export_counters *c = &e->counters;
    const struct counter_reader_spec spec = {
        .data = &e->settings->data, .which = c->which, .n = c->n, .known = &e->columns};
    TRY(counter_reader_create(&spec, &c->reader, err));
    c->columns = counter_reader_columns(c->reader, &c->n_columns);
    if (e->spec->with_joins) return ST_OK;
    for (size_t i = 0; i < c->n_columns; i++)
        if (export_side_table_of(e, c->columns[i]) >= 0)
            warn(e, "a counter reads the column ", c->columns[i],
                 " of a side table, which the bundle lacks; requests must send that "
                 "column, unless the side tables are included too");
    return ST_OK;
}

static enum status read_before(struct export *e, struct error *err)
{
    const char *text = e->spec->counters_before;
    const struct value time = {.kind = VALUE_STRING, .s = raw_text_of(text)};
    if (counter_time(&e->settings->data.values, &time, &e->counters.before, NULL) == ST_OK &&
        !isnan(e->counters.before))
        return ST_OK;
    error_set(err, ST_USAGE, "--counters-before: '%.100s' is not a time", text);
    return error_hint(err, ST_USAGE, "write it as in the log, or like '2026-05-01 12:00:00'");
}

enum status export_make_counters(struct export *e, struct error *err)
{
    struct export_counters *c = &e->counters;
    size_t most = e->settings->data.n_counters;
    if (!e->spec->with_counters) return ST_OK;
    c->before = INFINITY;
    c->split = NAN;
    if (e->spec->counters_before) TRY(read_before(e, err));
    c->which = mem_array(most + 1, sizeof *c->which);
    c->v = mem_array(most + 1, sizeof(const struct counter_cfg *));
    if (!c->which || !c->v) return mem_error(err, "counters", most * sizeof *c->which);
    choose_counters(e);
    e->shape.n_counters = c->n;
    e->shape.counters = c->v;
    return c->n ? find_columns(e, err) : ST_OK;
}

void export_close_counters(struct export *e)
{
    counter_reader_destroy(e->counters.reader);
    state_lists_close(&e->counters.states);
    mem_free(e->counters.which);
    mem_free(e->counters.v);
}

/* Whether a counter's computed value could be misread by the rules for parsing a file's column. With data.decimal:
 * comma, its point could be taken for a thousands separator. And if the column's `missing` has a marker like 0, a
 * count of 0 would be read as missing. */
static bool differs_from_column(const struct export *e, const char *counter)
{
    const struct data_cfg *data = &e->settings->data;
    const struct schema_plan *p = e->schema->plan;
    bool differs = data->values.decimal == DECIMAL_COMMA;
    for (const struct schema_column *c = p->columns; c < p->columns + p->n_columns; c++) {
        const struct list_cfg *markers = c->missing ? c->missing : &data->train.missing;
        for (size_t i = 0; !strcmp(c->name, counter) && i < markers->n; i++)
            differs |= strchr(markers->v[i], '0') != NULL;
    }
    return differs;
}

/* Lists in the bundle's header the counters that training has computed itself, and whose values must therefore not
 * be parsed like a file's column. Only those for which it matters are listed (differs_from_column()). */
static void put_computed(const struct export *e, struct header_members *h)
{
    const struct data_cfg *data = &e->settings->data;
    for (size_t i = 0; i < data->n_counters; i++) {
        const char *name = data->counters[i].name;
        if (schema_computes(e->schema, name) && differs_from_column(e, name))
            members_add(h, COUNTERS_COMPUTED_MEMBER, json_string(name));
    }
}

void export_put_counters(const struct export *e, struct header_members *h)
{
    const struct export_counters *c = &e->counters;
    put_computed(e, h);
    if (!c->n) return;
    if (e->spec->recounts_early_rows) members_set(h, BUNDLE_RECOUNTS, json_integer(1));
    if (e->spec->counters_before) members_set(h, COUNTERS_BEFORE_MEMBER, json_string(e->spec->counters_before));
    for (size_t i = 0; i < c->n; i++) members_add(h, COUNTERS_MEMBER, json_string(c->v[i]->name));
    json_t *columns = members_list(h, COUNTERS_COLUMNS_MEMBER);
    for (size_t i = 0; i < c->n_columns; i++)
        members_append(h, columns, members_column(c->columns[i], export_owner(e, c->columns[i])));
}

/* ---- their states ---- */

struct listing {
    struct state_lists *lists;
    size_t counter;
};

static enum status list_group(void *listing, uint64_t key, struct text state, struct error *err)
{
    const struct listing *l = listing;
    return state_lists_add(l->lists, l->counter, key, state, err);
}

enum status export_states_of_counts(const struct export *e, const struct followed_counts *counts, bool only_changed,
                                    struct state_lists *out, struct error *err)
{
    TRY(state_lists_open(e->counters.n, out, err));
    for (size_t i = 0; i < out->n; i++) {
        size_t counter = e->counters.which[i];
        if (counter_is_untimed(e->counters.v[i])) continue;
        TRY(followed_counts_visit(counts, counter, only_changed, list_group, &(struct listing){out, i}, err));
        out->until = fmax(out->until, followed_counts_until(counts, counter));
    }
    return ST_OK;
}

struct file_listing {
    const struct export *export;
    struct state_lists *lists;
};

static enum status list_final_state(void *file_listing, size_t counter, uint64_t key, struct text state,
                                    struct error *err)
{
    const struct file_listing *l = file_listing;
    size_t i = 0;
    while (l->export->counters.which[i] != counter) i++;
    return state_lists_add(l->lists, i, key, state, err);
}

static bool shares_files(const struct source_cfg *a, const struct source_cfg *b)
{
    size_t n = 0;
    if (raw_is_same_stream(a, b)) return true;
    return b->files.n && raw_common_files(a, b, &n, NULL) == ST_OK && n > 0;
}

static bool is_split_by_time(const struct export *e, const struct data_cfg *data)
{
    for (size_t i = 0; !isnan(e->counters.split) && i < e->counters.n; i++) {
        const char *time = e->counters.v[i]->time.text;
        if (time && strcmp(time, seen_clock(data)->text) != 0) return false;
    }
    return !isnan(e->counters.split);
}

/* Counters normally count all rows of a file, whatever `where` selects. This finds how to keep the test rows out of
 * them, if the export asks for that and data.eval shares files with data.train. With a split by time, *before is
 * lowered to the cutoff. Otherwise *out becomes a condition that selects only the training and validation rows. */
static enum status find_earlier_rows(const struct export *e, const struct data_cfg *data, double *before,
                                     struct text_cfg *out, struct error *err)
{
    const struct source_cfg *valid = &data->valid.source;
    if (!e->spec->without_eval || !shares_files(&data->train, &data->eval)) return ST_OK;
    if (is_split_by_time(e, data)) {
        *before = fmin(*before, e->counters.split);
        return ST_OK;
    }
    *out = data->train.where;
    if (!out->text || !valid->where.text || !shares_files(&data->train, valid)) return ST_OK;
    out->text = arena_printf(e->settings->arena, "(%s) or (%s)", out->text, valid->where.text);
    return arena_status(e->settings->arena, "counters", err);
}

/* Warns of a few rows whose times lie far ahead of the log. They may be real, so only the user can leave them out. */
static void warn_of_rows_ahead(const struct export *e, double usual_end)
{
    bool fades = false;
    for (size_t i = 0; i < e->counters.n; i++) {
        const struct counter_cfg *c = e->counters.v[i];
        fades |= c->half_life > 0 || c->window > 0;
    }
    if (!fades || isnan(usual_end)) return;
    const time_t end = (time_t)usual_end;
    struct tm parts;
    char text[64];
    if (!gmtime_r(&end, &parts)) return;
    if (!strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &parts)) return;
    warn(e,
         "a few rows lie far ahead of the rest of the log, so the counters of their "
         "groups have faded; if their times are wrong, export with --counters-before ",
         text, "");
}

/* The data rows that some counters are to count, on top of their saved states in data->counter_past. */
struct counted_rows {
    const struct data_cfg *data;
    const struct source_cfg *sources[3];
    size_t n_sources;
    struct text_cfg where;
    double before;
    size_t which[MOST_COUNTERS], n;
    bool packs;
    const struct packing_team *team; /* the workers that help to encode the counters' states, or NULL */
};

/* Chooses the files whose rows the bundle's counter states include. Besides the training files, these are the
 * validation and test files if data.eval_counters says that they continue the same log. */
static enum status choose_rows(const struct export *e, const struct data_cfg *data, struct counted_rows *r,
                               struct error *err)
{
    *r = (struct counted_rows){data, {&data->train}, 1, .before = e->counters.before};
    const struct source_cfg *later[] = {&data->valid.source, &data->eval};
    for (size_t i = 0; i < (e->spec->without_eval ? 1 : 2); i++) {
        if (data->eval_counters != EVAL_COUNTERS_CONTINUED) break;
        if (later[i]->files.n && !counter_lists_same_files(later[i], &data->train))
            r->sources[r->n_sources++] = later[i];
    }
    for (size_t i = 0; i < e->counters.n; i++)
        if (!counter_is_untimed(e->counters.v[i])) r->which[r->n++] = e->counters.which[i];
    return find_earlier_rows(e, data, &r->before, &r->where, err);
}

/* Whether to write the counters' states in the packed form (serve/infer/packed_states.h), and not as plain tables.
 * If `like`, an earlier version, has counters, its form is kept. Otherwise only large states are packed. Packing
 * needs the values that identify each group, such as user ids, so it is impossible if the checkpoint has only their
 * hashes. */
static bool are_packed(const struct export *e, struct text snapshots, const struct mtps_model *like)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < e->counters.n; i++) {
        const struct counter_snapshots found = counter_past_find(snapshots, e->counters.v[i]);
        if (!found.n) continue;
        if (found.v[0].is_by_key) return false;
        bytes += found.v[found.n - 1].totals.state_bytes;
    }
    if (like && like->counters.n) return packed_states_exist(like);
    /* The environment variable lets tests get packed states without a large log. */
    return bytes >= (getenv("MTPS_ALWAYS_PACK") ? 1 : PACKED_BYTES);
}

bool export_packs_files(const struct export *e, const struct data_cfg *data)
{
    return data->counter_past && are_packed(e, data->counter_past->stand_in.snapshots, NULL);
}

static enum status list_priors(const struct counter_keeper *k, struct file_listing *l, struct error *err)
{
    const struct text snapshots = {k->snapshots.text, k->snapshots.n};
    for (size_t i = 0; i < k->n; i++) {
        const struct counter_cfg *cfg = &l->export->settings->data.counters[k->which[i]];
        const struct text prior = counter_past_find(snapshots, cfg).v[0].prior;
        if (prior.n) TRY(list_final_state(l, k->which[i], counter_prior_key(cfg), prior, err));
    }
    return ST_OK;
}

/* Computes the counters' states in the packed form (serve/infer/packed_states.h). A checkpoint's states have the
 * same encoding, but are not simply copied, since they hold more than serving needs: fingerprints of the counted
 * rows, counters that the model does not read, and many single events that each request would have to add up. */
static enum status count_packed(struct finished_counts_states spec, const struct packing_team *team,
                                struct file_listing *l, struct snapshot_times *times, struct error *err)
{
    struct counter_keeper keeper = {
        .which = spec.which, .n = spec.n, .folder = state_files_temporary_folder(spec.data), .is_for_bundle = true};
    spec.take = NULL;
    spec.keeper = &keeper;
    enum status st = packing_team_pack(team, &spec, times, err);
    if (st == ST_OK) st = list_priors(&keeper, l, err);
    if (st == ST_OK) st = packed_source_add(&l->lists->packed, &l->export->settings->data, &keeper, err);
    counter_keeper_clear(&keeper);
    return st;
}

static enum status count_rows(const struct export *e, const struct counted_rows *r, struct state_lists *out,
                              struct error *err)
{
    struct file_listing listing = {.export = e, .lists = out};
    double usual_end = NAN;
    const struct finished_counts_states spec = {.data = r->data,
                                                .which = r->which,
                                                .n = r->n,
                                                .sources = r->sources,
                                                .n_sources = r->n_sources,
                                                .before = &r->before,
                                                .usual_end = &usual_end,
                                                .past_is_own = r->sources[0] != &r->data->train,
                                                .where = r->where.text ? &r->where : NULL,
                                                .take = list_final_state,
                                                .arg = &listing};
    struct snapshot_times times[MOST_COUNTERS];
    enum status st =
        r->packs ? count_packed(spec, r->team, &listing, times, err) : finished_counts_final_states(&spec, times, err);
    if (st != ST_OK) return error_wrap(err, st, "%s", option_name(e));
    for (size_t i = 0; i < r->n; i++) out->until = fmax(out->until, times[i].latest);
    /* Keeps a stray row with a time far in the future from setting `until`, the end of the counted log. A request
     * without a time reads the counters as of `until`, and would then find all counts decayed and all sessions
     * ended. */
    if (!isnan(usual_end)) out->until = fmin(out->until, usual_end);
    warn_of_rows_ahead(e, usual_end);
    return ST_OK;
}

enum status export_states_of_files(const struct export *e, const struct data_cfg *data, const struct packing_team *team,
                                   struct state_lists *out, struct error *err)
{
    struct counted_rows rows;
    TRY(choose_rows(e, data, &rows, err));
    TRY(state_lists_open(e->counters.n, out, err));
    state_lists_limit(out, data->join_memory / 4, state_files_temporary_folder(data));
    rows.packs = export_packs_files(e, data);
    rows.team = team;
    return count_rows(e, &rows, out, err);
}

static void drop_lost_sources(const struct export *e, struct counted_rows *r)
{
    size_t n_kept = 1;
    for (size_t i = 1; i < r->n_sources; i++) {
        const struct source_cfg *s = r->sources[i];
        const char **files = NULL;
        size_t n;
        enum status st = source_is_command(s) ? ST_OK : raw_expand(s, &files, &n, NULL);
        if (st == ST_OK) mem_free((void *)files);
        if (st != ST_NOINPUT)
            r->sources[n_kept++] = s;
        else
            warn(e, "the counters lack the rows of ", s == &r->data->eval ? "data.eval" : "data.valid",
                 ", because files of it are gone");
    }
    r->n_sources = n_kept;
}

/* Splits the counters to export: those with saved states in `snapshots` move from `rows` to `stored`. Their states
 * already include the training files, which are the first source of `rows`. So `stored` gets only the remaining
 * sources to count. */
static void choose_stored(struct text snapshots, struct counted_rows *rows, struct counted_rows *stored)
{
    size_t n = rows->n;
    rows->n = 0;
    for (size_t i = 0; i < n; i++) {
        size_t k = rows->which[i];
        struct counted_rows *to = counter_past_find(snapshots, &rows->data->counters[k]).n ? stored : rows;
        to->which[to->n++] = k;
    }
    for (size_t i = 1; i < rows->n_sources; i++) stored->sources[stored->n_sources++] = rows->sources[i];
}

/* Lists the counter states that a hot start has inherited from the earlier run. It is needed for a followed job that
 * has counted no pass yet, since the job adopts these states only with its first one. */
static enum status inherited_states(struct export *e, struct state_lists *out, struct error *err)
{
    struct data_cfg *data = &e->settings->data;
    struct counted_rows rows, stored = {.data = data, .before = INFINITY};
    struct carried *c;
    TRY(choose_rows(e, data, &rows, err));
    TRY(carried_create(data, e->settings->arena, &c, err));
    TRY(carried_read(c, e->ckpt, err));
    choose_stored(c->before.snapshots, &rows, &stored);
    return stored.n ? count_rows(e, &stored, out, err) : ST_OK;
}

static enum status states_of_job(struct export *e, struct stored_joins saved, struct state_lists *out,
                                 struct error *err)
{
    struct join_state *joins;
    const struct log_clock no_clock = {0};
    enum status st = join_state_open(e->settings, saved, &no_clock, &joins, err);
    if (st == ST_OK) st = export_states_of_counts(e, join_state_counts(joins), false, out, err);
    const bool has_counted = st != ST_OK || followed_counts_groups(join_state_counts(joins)) || isfinite(out->until);
    join_state_close(joins);
    return has_counted ? st : inherited_states(e, out, err);
}

/* Collects the counters' states, from the checkpoint or by counting the files again. No rows can be taken out of
 * saved states. Further rows can be added, as in a hot start, but that is not exact for all rows that arrive late.
 * So if there are further rows and all training files still exist, the files are counted again. */
static enum status states_of_run(struct export *e, const struct mtps_model *like, struct state_lists *out,
                                 struct error *err)
{
    struct data_cfg *data = &e->settings->data;
    struct counted_rows rows, stored = {.data = data, .before = INFINITY};
    struct own_files own = {0};
    struct carried *c;
    char share[64];
    TRY(choose_rows(e, data, &rows, err));
    TRY(state_lists_open(e->counters.n, out, err));
    state_lists_limit(out, data->join_memory / 4, state_files_temporary_folder(data));
    if (!rows.n) return ST_OK;
    TRY(carried_create(data, e->settings->arena, &c, err));
    TRY(carried_read(c, e->ckpt, err));
    drop_lost_sources(e, &rows);
    rows.packs = stored.packs = are_packed(e, c->after.snapshots, like);
    TRY(unread_copies_leave_out(e->settings, e->ckpt, NULL, err));
    TRY(learnt_find_own_files(e->ckpt, &data->train, c->arena, &own, err));
    if (e->spec->skips_newer_files) own.newer.n = 0;
    struct source_cfg newer = data->train;
    newer.files = own.newer;
    if (newer.files.n) stored.sources[stored.n_sources++] = &newer;
    bool takes_all = isinf(rows.before) && !rows.where.text;
    bool has_further = newer.files.n || rows.n_sources > 1;
    /* A default export (recounts_early_rows) uses the saved states instead of running data.command again, since the
     * database that the command reads may be out of reach. */
    const bool runs_command = source_is_command(&data->train) && !e->spec->recounts_early_rows;
    bool prefers_files = runs_command || (has_further && own.n && !own.n_lost);
    prefers_files &= !e->spec->skips_newer_files;
    if (prefers_files && !stand_in_may_lack_events(data)) TRY(carried_stand_in(c, own.newer, false, err));
    if (takes_all && !prefers_files) choose_stored(c->after.snapshots, &rows, &stored);
    TRY(count_rows(e, &rows, out, err));
    snprintf(share, sizeof share, "%zu of %zu", own.n_lost, own.n);
    if (rows.n && own.n_lost)
        warn(e, "the counters may lack the rows of ", share,
             " training files, which have changed or are gone; restore them");
    if (!stored.n) return ST_OK;
    TRY(carried_set_states(c, &c->before, c->after.snapshots, err));
    return count_rows(e, &stored, out, err);
}

enum status export_read_counters(struct export *e, const struct mtps_model *like, struct error *err)
{
    if (!e->counters.n) return ST_OK;
    const struct stored_joins saved = join_state_stored(e->ckpt);
    TRY(saved.state.n ? states_of_job(e, saved, &e->counters.states, err)
                      : states_of_run(e, like, &e->counters.states, err));
    return export_read_histories(e, err);
}

enum status export_subtract_counters(struct export *e, const struct mtps_model *base, struct error *err)
{
    for (size_t i = 0; i < e->counters.n; i++) {
        const char *name = e->counters.v[i]->name;
        TRY(state_lists_subtract(&e->counters.states, i, counter_states_named(base, name), err));
    }
    return ST_OK;
}
