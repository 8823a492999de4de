/* A job without joins, counters and eviction by time adds nothing to its checkpoints. */
#include "worker/follow/carried.h"

#include <math.h>
#include <string.h>

#include "data/prepared/fit/lists.h"
#include "model/assemble/assemble.h"

#define JOINS_ARRAY "joins"
#define TIMELINE_ARRAY "timeline"

static struct text find_bytes(struct ckpt *past, const char *name)
{
    const struct named_array *a = past ? ckpt_find_state(past, name) : NULL;
    return a && a->type == DTYPE_U8 ? (struct text){a->data, a->rows} : (struct text){0};
}

enum status carried_open(const struct settings *settings, struct ckpt *past,
                         struct carried *out, struct error *err)
{
    const struct text timeline = find_bytes(past, TIMELINE_ARRAY);
    *out = (struct carried){.timeline = mem_zeroed(1, sizeof *out->timeline)};
    if (!out->timeline) return mem_error(err, "eviction", sizeof *out->timeline);
    if (timeline.n && !timeline_read(out->timeline, timeline.s, timeline.n))
        return error_set(err, ST_NOINPUT, "%s: the array '" TIMELINE_ARRAY "' is damaged",
                         ckpt_path(past));
    return carry_open(settings, find_bytes(past, JOINS_ARRAY), &out->carry, err);
}

void carried_close(struct carried *c)
{
    carry_close(c->carry);
    mem_free(c->timeline);
    buffer_close(&c->saved);
    buffer_close(&c->counted_files);
    arena_close(&c->lists);
}

static bool evicts(const struct settings *s)
{
    for (size_t i = 0; i < s->n_tables; i++)
        if (s->tables[i].evict.unseen > 0) return true;
    return false;
}

enum status carried_evict(struct carried *c, const struct session *session,
                          struct client *client, uint64_t step, double recorded,
                          struct error *err)
{
    const struct settings *s = session->spec.settings;
    const struct model_tables *tables = session->tables;
    bool by_rows = s->data.time.text != NULL, any = false;
    if (!evicts(s)) return ST_OK;
    double before =
        timeline_add(c->timeline, step, by_rows ? c->rows_time : recorded, by_rows);
    struct wire_expiry *orders = mem_array(tables->n + 1, sizeof *orders);
    if (!orders) return mem_error(err, "eviction", tables->n * sizeof *orders);
    for (size_t t = 0; t < tables->n; t++) {
        double period = model_tables_cfg(s, tables->name[t]).evict.unseen;
        orders[t] = expiry_of(c->timeline, before, period);
        any |= orders[t].n_buckets > 0;
    }
    enum status st = any ? client_expire(client, orders, err) : ST_OK;
    mem_free(orders);
    return st;
}

static enum status count_lists(struct carried *c, const struct data_cfg *data,
                               struct session *session, struct error *err)
{
    arena_close(&c->lists);
    session->n_lists = 0;
    ARENA_ARRAY(&c->lists, session->lists, data->n_joins);
    TRY(arena_status(&c->lists, "statistics of lists", err));
    for (size_t j = 0; j < data->n_joins; j++)
        if (data->joins[j].source.items.given)
            TRY(lists_count(data, j, &c->lists, &session->lists[session->n_lists++],
                            err));
    return ST_OK;
}

/* The name of a copy tells its contents. */
static enum status update_lists(struct carried *c, struct session *session,
                                struct error *err)
{
    const struct data_cfg *data;
    struct buffer files = {0};
    TRY(carry_side_tables(c->carry, &data, err));
    for (size_t j = 0; j < data->n_joins; j++)
        if (data->joins[j].source.items.given)
            buffer_printf(&files, "%s\n", data->joins[j].source.files.v[0]);
    if (files.failed) return mem_error(err, "statistics of lists", files.n);
    bool same =
        !files.n || (c->counted_files.n && !strcmp(files.text, c->counted_files.text));
    buffer_close(&c->counted_files);
    c->counted_files = files;
    return same ? ST_OK : count_lists(c, data, session, err);
}

enum status carried_list(struct carried *c, struct session *session,
                         struct named_array *arrays, size_t *n, struct error *err)
{
    const struct settings *s = session->spec.settings;
    if (evicts(s))
        arrays[(*n)++] = (struct named_array){
            TIMELINE_ARRAY, DTYPE_U8, timeline_bytes(c->timeline), 0, 0, c->timeline};
    if (!s->data.n_joins && !carry_has_notes(&s->data)) return ST_OK;
    buffer_clear(&c->saved);
    TRY(carry_save(c->carry, &c->saved, err));
    arrays[(*n)++] =
        (struct named_array){JOINS_ARRAY, DTYPE_U8, c->saved.n, 0, 0, c->saved.text};
    return update_lists(c, session, err);
}
