#include "serve/score/bundle_past.h"

#include <math.h>
#include <string.h>

#include "common/base/containers/sets.h"
#include "common/config/config.h"
#include "data/counters/finished/glance.h"
#include "data/counters/finished/history.h"
#include "data/counters/stored/rewrite.h"
#include "data/prepared/identity/log_file.h"
#include "data/prepared/learnt/stand_in.h"
#include "serve/infer/loaded.h"
#include "serve/infer/packed_states.h"

#define WHAT "the states of counters"

/* ---- the states ---- */

struct group_list {
    const struct counter_states *states;
    struct state_finder finder;
    struct key_set keys; /* the keys of the counter groups met so far, since several files of a chain may have one */
    struct buffer groups;
};

static enum status add_group(struct group_list *l, uint64_t key, struct text state, struct error *err)
{
    const size_t n = l->keys.n;
    const uint32_t place = key_set_add(&l->keys, key);
    if (place == n && state.n) counter_groups_add(&l->groups, key, state);
    return place == SET_NONE || l->groups.failed ? mem_error(err, WHAT, l->groups.n) : ST_OK;
}

static enum status add_packed_layer(struct group_list *l, struct text layer, struct error *err)
{
    const struct counter_cfg *cfg = l->states->cfg;
    const uint64_t seed = counter_key_begin(cfg->name);
    for (struct coded_group g; group_code_next(&layer, cfg->of.n, &g);) {
        uint64_t key = seed, part;
        struct text state;
        for (size_t k = 0; k < cfg->of.n; k++) {
            memcpy(&part, g.bytes.s + k * sizeof part, sizeof part);
            key = counter_key_add_part(key, part);
        }
        TRY(state_finder_find(&l->finder, l->states, &g.hash, 1, &state, err));
        TRY(add_group(l, key, state, err));
    }
    return ST_OK;
}

static enum status list_groups(struct group_list *l, struct error *err)
{
    TRY(packed_family_check(l->states->packed, err));
    for (const struct packed_family *f = l->states->packed; f; f = f->base) TRY(add_packed_layer(l, f->groups, err));
    for (const struct counter_states *layer = l->states; layer; layer = layer->base)
        for (size_t i = 0; i < layer->keys.n; i++) {
            const uint64_t key = layer->keys.keys[i];
            TRY(add_group(l, key, counter_states_find(l->states, key), err));
        }
    return ST_OK;
}

static enum status write_counter(const struct counter_states *states, double until, struct state_writer *writer,
                                 struct buffer *snapshots, struct error *err)
{
    struct group_list l = {.states = states};
    struct snapshot_times times = counter_snapshot_empty().times;
    if (isfinite(until)) times.latest = until;
    enum status st = list_groups(&l, err);
    if (st == ST_OK)
        st = counter_past_of_groups(states->cfg, times, (struct text){l.groups.text, l.groups.n}, writer, snapshots,
                                    err);
    state_finder_close(&l.finder);
    key_set_close(&l.keys);
    buffer_close(&l.groups);
    return st;
}

static enum status take_states(const struct mtps_model *m, struct carried *c, struct error *err)
{
    struct state_writer writer;
    struct buffer snapshots = {0};
    enum status st = ST_OK;
    TRY(carried_open_writer(c, &writer, err));
    for (size_t i = 0; st == ST_OK && i < m->history.n_counters; i++) {
        const struct loaded_counter *counter = &m->history.counters[i];
        if (!counter_is_untimed(counter->cfg))
            st = write_counter(counter->states, m->counters.until, &writer, &snapshots, err);
    }
    if (st == ST_OK && snapshots.failed) st = mem_error(err, WHAT, snapshots.n);
    st = state_writer_close(&writer, st, &snapshots, &c->files, err);
    if (st == ST_OK) st = carried_set_states(c, &c->after, (struct text){snapshots.text, snapshots.n}, err);
    buffer_close(&snapshots);
    return st;
}

/* ---- the files that the states lack ---- */

/* Counts rows, and those of them that are no later than the bundle's counters. */
struct covered_rows {
    uint64_t n_rows, n_covered;
};

struct later_files {
    struct list_cfg list;
    struct covered_rows listed, all; /* the rows of the listed files, and of all files */
};

static void add_rows(struct covered_rows *to, const struct glance_rows *rows)
{
    to->n_rows += rows->n;
    to->n_covered += rows->n - rows->n_later;
}

/* Lists the source's files whose rows the bundle's counters do not include yet. A bundle does not record its files,
 * so these are the ones with rows after `until`, the time of its last counted row. A file that cannot be read is
 * listed too, so that the error is reported when it is counted. */
static enum status find_later_files(const struct carried *c, const struct source_cfg *source, double until,
                                    struct later_files *later, struct error *err)
{
    struct list_cfg *out = &later->list;
    struct data_cfg data = *c->data;
    struct glancer glancer = {.data = &data};
    const char **files;
    size_t n;
    data.train = *source;
    *later = (struct later_files){.list.at = source->files.at};
    if (!source->files.n || source_is_command(source) || !strcmp(source->files.v[0], SOURCE_STREAM)) return ST_OK;
    const enum status st = raw_expand(source, &files, &n, err);
    if (st != ST_OK) return st == ST_NOINPUT ? ST_OK : st;
    ARENA_ARRAY(c->arena, out->v, n + 1);
    for (size_t i = 0; out->v && i < n; i++) {
        char pattern[2 * PATH_MAX];
        struct glance found;
        struct error unused;
        log_file_pattern(files[i], pattern);
        const struct glance_spec spec = {.path = pattern, .reads_all = true, .until = nextafter(until, INFINITY)};
        const bool is_read = glance_at(&glancer, spec, &found, &unused) == ST_OK;
        add_rows(&later->all, &found.rows);
        if (is_read && !found.rows.n_later) continue;
        add_rows(&later->listed, &found.rows);
        out->v[out->n++] = arena_strdup(c->arena, pattern);
    }
    glancer_close(&glancer);
    mem_free((void *)files);
    return arena_status(c->arena, WHAT, err);
}

static enum status stand_in(const struct mtps_model *m, const struct source_cfg *source, struct carried *c,
                            struct error *err)
{
    struct later_files train, valid, scored;
    TRY(find_later_files(c, &c->data->train, m->counters.until, &train, err));
    TRY(find_later_files(c, &c->data->valid.source, m->counters.until, &valid, err));
    TRY(find_later_files(c, source, m->counters.until, &scored, err));
    TRY(take_states(m, c, err));
    TRY(carried_stand_in(c, train.list, false, err));
    c->past.stand_in.allows_old_rows =
        bundle_past_covers_few(scored.all.n_covered, scored.all.n_rows) &&
        bundle_past_covers_few(scored.all.n_covered + train.listed.n_covered, scored.all.n_rows + train.listed.n_rows);
    c->past.stand_in.has_valid = !valid.list.n && m->settings->data.eval_counters == EVAL_COUNTERS_CONTINUED;
    return ST_OK;
}

/* ---- the choice ---- */

static bool shares_files(const struct source_cfg *a, const struct source_cfg *b)
{
    size_t n;
    return raw_common_files(a, b, &n, NULL) == ST_OK && n > 0;
}

enum status bundle_past_attach(const struct mtps_model *model, struct settings *settings,
                               const struct source_cfg *source, struct error *err)
{
    struct data_cfg *data = &settings->data;
    const struct hot_start_cfg *hot = &model->settings->hot_start;
    const bool is_hot = hot->given && hot->from;
    const bool is_continued = data->eval_counters != EVAL_COUNTERS_SEPARATE;
    struct carried *c;
    if (!counters_read_earlier_rows(data) || !counter_lists_stored_files(&data->train, &model->settings->data.train) ||
        (!is_continued && !shares_files(source, &data->train)))
        return ST_OK;
    TRY(carried_create(data, settings->arena, &c, err));
    /* Decides whether to count the training files again instead of using the bundle's counter states. That is better
     * if late labels may have arrived since the export, because the states lack those. But it is not done for the
     * model of a hot start: its states include days from earlier runs, which its own training files may lack. */
    const bool prefers_files = !is_hot && stand_in_may_lack_events(data) && !stand_in_are_gone(&data->train);
    if (is_continued && model->counters.n && !prefers_files && !counter_lists_same_files(source, &data->train))
        TRY(stand_in(model, source, c, err));
    c->past.lacks_earlier_runs = is_hot;
    return ST_OK;
}

enum status bundle_past_replace_log(const struct mtps_model *model, struct settings *settings, struct error *err)
{
    struct data_cfg *data = &settings->data;
    struct carried *c;
    TRY(carried_create(data, settings->arena, &c, err));
    TRY(take_states(model, c, err));
    data->train.files.n = data->valid.source.files.n = 0;
    return carried_set_states(c, &c->before, c->after.snapshots, err);
}
