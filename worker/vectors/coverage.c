/* Counts the ids without a vector. One thread reads the examples, so a long log is judged by its last rows. They
 * have the newest items, whose vectors are the most likely to be missing. */
#include "worker/vectors/coverage.h"

#include "common/base/log.h"
#include "common/base/smaller.h"
#include "data/feature/feature.h"
#include "data/feature/vector_tables.h"
#include "worker/ckpt/data_keys.h"

enum { MOST_ROWS = 100000, PULL_KEYS = 1024 };

struct coverage {
    const struct session *session;
    struct client *client;
    struct range rows;
    struct arena arena;
};

static enum status count_table(struct coverage *c, size_t table, const struct table_keys *keys, struct error *err)
{
    const struct model_tables *tables = c->session->tables;
    const size_t dim = tables->dim[table];
    struct wire_keys *pulls;
    float **pulled, *rows;
    size_t n_ids = 0, n_lacking = 0;
    ARENA_ARRAY(&c->arena, pulls, tables->n);
    ARENA_ARRAY(&c->arena, pulled, tables->n);
    ARENA_WITH(mem_array, &c->arena, rows, PULL_KEYS * dim);
    TRY(arena_status(&c->arena, "vectors", err));
    pulled[table] = rows;
    for (size_t first = 0; first < keys->n_keys; first += PULL_KEYS) {
        pulls[table] = (struct wire_keys){smaller(PULL_KEYS, keys->n_keys - first), keys->keys + first};
        TRY(client_pull(c->client, pulls, pulled, NULL, err));
        for (size_t i = 0; i < pulls[table].n; i++) {
            if (keys->keys[first + i] == feature_missing_key()) continue;
            n_ids++;
            n_lacking += vector_is_zero(rows + i * dim, dim);
        }
    }
    if (!n_lacking) return ST_OK;
    log_line(LOG_WARN, "data", "table %s: %zu of the %zu ids in the %s%zu rows have no vector, and get zeros%s",
             tables->name[table], n_lacking, n_ids, c->rows.first ? "last " : "", c->rows.end - c->rows.first,
             2 * n_lacking > n_ids ? "; check that the log and the side table write the ids alike" : "");
    return ST_OK;
}

enum status vectors_log_coverage(const struct session *s, struct client *client, struct dataset *data,
                                 struct error *err)
{
    const size_t n = data ? dataset_rows(data) : 0;
    if (!n || !vector_tables_exist(s->schema)) return ST_OK;
    struct coverage c = {.session = s, .client = client, .rows = {n - smaller(n, MOST_ROWS), n}};
    struct data_keys *found;
    TRY(data_keys_create(s, &found, err));
    enum status st = data_keys_add(found, data, c.rows, err);
    for (size_t t = 0; st == ST_OK && t < s->tables->n; t++) {
        if (!s->tables->is_given[t]) continue;
        struct table_keys keys;
        st = data_keys_of_table(found, s->tables->source[t], &keys, err);
        if (st == ST_OK) st = count_table(&c, t, &keys, err);
        table_keys_close(&keys);
    }
    data_keys_destroy(found);
    arena_close(&c.arena);
    return st;
}
