#include "data/prepared/learnt/stand_in.h"

#include "common/base/log.h"
#include "common/config/config.h"
#include "data/counters/finished/history.h"
#include "data/prepared/learnt/changed.h"

bool stand_in_may_lack_events(const struct data_cfg *data)
{
    for (size_t j = 0; j < data->n_joins; j++)
        if (data->joins[j].events.given) return true;
    return false;
}

static enum status names_own_files(const struct data_cfg *data, struct ckpt *ckpt, bool *out, struct error *err)
{
    struct settings *then;
    TRY(settings_parse(ckpt_meta(ckpt)->config, ckpt_path(ckpt), NULL, 0, &then, err));
    *out = counter_lists_stored_files(&data->train, &then->data.train);
    settings_destroy(then);
    return ST_OK;
}

bool stand_in_are_gone(const struct source_cfg *source)
{
    const char **files;
    size_t n;
    enum status st = raw_expand(source, &files, &n, NULL);
    if (st == ST_OK) mem_free((void *)files);
    return st == ST_NOINPUT;
}

enum status stand_in_attach(struct settings *s, struct ckpt *ckpt, struct error *err)
{
    struct data_cfg *data = &s->data;
    struct carried *c = NULL;
    struct own_files own;
    bool is_own = false;
    if (!counters_read_earlier_rows(data)) return ST_OK;
    TRY(carried_create(data, s->arena, &c, err));
    TRY(carried_read(c, ckpt, err));
    if (!c->after.snapshots.n || data->eval_counters == EVAL_COUNTERS_SEPARATE) return ST_OK;
    TRY(names_own_files(data, ckpt, &is_own, err));
    if (!is_own) return ST_OK;
    /* Every rank keeps the counters' saved states, even if it can read the training files itself. Ranks may see
     * different files, and the leader decides for all whether to use the states or to count the files again. */
    c->past.stand_in.snapshots = c->after.snapshots;
    /* Training rows from standard input cannot be read and counted again, so the counters continue from their saved
     * states. */
    if (data->train.files.n && !strcmp(data->train.files.v[0], SOURCE_STREAM))
        return carried_stand_in(c, (struct list_cfg){0}, true, err);
    /* A training file that cannot be read is no error here. It is reported when the counters read it. */
    enum status st = learnt_find_own_files(ckpt, &data->train, s->arena, &own, err);
    if (st != ST_OK) return st == ST_NOMEM ? st : ST_OK;
    if (own.is_list_cut)
        log_line(LOG_WARN, "data",
                 "this checkpoint of an earlier release lists only %d of its training files, "
                 "so the counters lack the rows of any that were deleted; "
                 "score with a bundle from 'mtps export --with-counters'",
                 LEARNT_MOST_FILES);
    if (!own.n || (!own.n_lost && stand_in_may_lack_events(data))) return ST_OK;
    /* If some training files were deleted, the counters cannot be recomputed: they would lack those files' rows.
     * They must then continue from their saved states. */
    const bool lacks_files = own.has_deleted || (own.n_lost && stand_in_are_gone(&data->train));
    return carried_stand_in(c, own.newer, lacks_files, err);
}
