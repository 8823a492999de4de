#include "worker/upgrade/counters.h"

#include <string.h>

#include "common/base/log.h"
#include "data/prepared/fit/carried_team.h"
#include "data/prepared/fit/lists.h"
#include "data/prepared/learnt/changed.h"

static enum status select_intact_files(const struct uncounted_run *g, struct error *err)
{
    struct source_cfg *train = &g->then->data.train;
    struct own_files own;
    TRY(learnt_find_own_files(g->ckpt, train, g->then->arena, &own, err));
    if (!own.n) {
        log_line(LOG_WARN, "hot",
                 "hot start: the states of counters are counted from the earlier run's files; "
                 "its checkpoint does not list them, so changes to them go unnoticed");
        return ST_OK;
    }
    if (!own.intact.n) return error_set(err, ST_NOINPUT, "%s has changed or is gone", train->files.v[0]);
    if (own.n_lost)
        log_line(LOG_WARN, "hot",
                 "hot start: the counters lack the rows of %zu of the earlier run's %zu files, "
                 "which have changed or are gone%s%s; "
                 "restore them, because this checkpoint of an earlier release has no states",
                 own.n_lost, own.n, own.other ? ", and do not count " : "", own.other ? own.other : "");
    train->files = own.intact;
    return ST_OK;
}

static enum status count_old_files(const struct uncounted_run *g, struct raw_columns *columns, struct error *err)
{
    const struct data_cfg *data = &g->then->data;
    size_t *which = arena_take(g->then->arena, data->n_counters, sizeof *which);
    struct finished_counts_states spec = {.data = data, .which = which};
    if (!which) return mem_error(err, "counters", data->n_counters);
    /* Rows from a command or the standard input cannot be counted again, since they would not be the same today. */
    if (source_is_command(&data->train) || !strcmp(data->train.files.v[0], SOURCE_STREAM))
        return error_set(err, ST_NOINPUT, "its rows came from a stream");
    TRY(select_intact_files(g, err));
    TRY(lists_attach(g->then, lists_of_ckpt(g->ckpt), g->then, err));
    TRY(raw_columns_read(data, &data->train, columns, err));
    for (size_t i = 0; i < data->n_counters; i++)
        if (g->is_wanted[i] && carried_is_computed(columns, &data->counters[i])) which[spec.n++] = i;
    return carried_count(g->carried, g->then, &spec, err);
}

enum status upgrade_count_files(const struct uncounted_run *g, struct error *err)
{
    struct raw_columns columns = {0};
    struct error why;
    enum status st = count_old_files(g, &columns, &why);
    raw_columns_close(&columns);
    if (st == ST_OK) return ST_OK;
    if (st == ST_NOMEM || st == ST_STOPPED) return error_set(err, st, "%s", why.text);
    log_line(LOG_WARN, "hot",
             "hot start: the checkpoint has no states of counters, and they cannot be "
             "counted from its training files: %s",
             why.text);
    return ST_OK;
}
