/* The keys of a small data set, for each of the model's tables (needed_rows.h). */
#include "worker/ckpt/needed_rows.h"

#include "data/feature/vector_tables.h"
#include "worker/ckpt/data_keys.h"

/* Loading only the needed embedding rows pays if the checkpoint has at least so many rows for each look-up in the
 * data. The margin is needed because one thread finds the keys, while a full load uses all threads of all servers. */
enum { LEAST_ROWS_PER_LOOKUP = 8 };

static enum status list_keys(const struct data_keys *found, size_t source, struct arena *arena, struct wire_keys *out,
                             struct error *err)
{
    struct table_keys t;
    enum status st = data_keys_of_table(found, source, &t, err);
    if (st == ST_OK) {
        out->n = t.n_keys;
        out->keys = arena_own(arena, t.keys, t.n_keys, sizeof *t.keys);
        t.keys = NULL;
        st = arena_status(arena, "the ids of the examples", err);
    }
    table_keys_close(&t);
    return st;
}

enum status needed_rows_find(const struct session *s, struct dataset *data, const struct ckpt *ckpt,
                             struct arena *arena, const struct wire_keys **keys, struct error *err)
{
    const struct range all = {0, dataset_rows(data)};
    struct wire_keys *lists;
    struct data_keys *found;
    *keys = NULL;
    if (vector_tables_exist(s->schema)) return ST_OK; /* all rows are compared with the side tables */
    if (all.end * s->schema->n_ids >= ckpt_count_rows(ckpt).rows / LEAST_ROWS_PER_LOOKUP) return ST_OK;
    ARENA_ARRAY(arena, lists, s->tables->n);
    TRY(arena_status(arena, "the ids of the examples", err));
    TRY(data_keys_create(s, &found, err));
    enum status st = all.end ? data_keys_add(found, data, all, err) : ST_OK;
    for (size_t t = 0; t < s->tables->n && st == ST_OK; t++)
        st = list_keys(found, s->tables->source[t], arena, &lists[t], err);
    data_keys_destroy(found);
    if (st == ST_OK) *keys = lists;
    return st;
}
