/* Control requests: what is asked between steps. Each is decoded, done and
 * answered here; a request that fails is answered with its status and text, and
 * the server goes on. Pulls change nothing and may run in several threads at once;
 * everything else comes when no step is at work. */
#include <assert.h>
#include <stdatomic.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/os/memory_use.h"
#include "common/base/smaller.h"
#include "common/net/key_order.h"
#include "ps/server_impl.h"

/* The keys of one table in a pull, and the offset of their embedding rows in the reply. */
struct table_pull {
    struct wire_keys keys;
    size_t at;
};

struct shared_pull {
    const struct server *server;
    struct table_pull *tables;
    struct buffer *reply;
    size_t n_threads;
    atomic_bool is_refused;
    struct error *err; /* belongs to the thread that has set is_refused */
};

/* Each thread takes an equal part of every table's keys. With all threads, that is about its own shard. */
static void pull_share(void *shared_pull, size_t thread)
{
    struct shared_pull *p = shared_pull;
    for (size_t t = 0; t < p->server->spec.n_tables; t++) {
        const struct wire_keys all = p->tables[t].keys;
        const struct range own = partition_part(all.n, thread, p->n_threads);
        struct error why;
        if (own.first == own.end) continue;
        /* The check includes the next thread's first key. */
        if (key_order_check(all.keys + own.first, smaller(own.end + 1, all.n) - own.first, &why) != ST_OK) {
            if (!atomic_exchange(&p->is_refused, true)) *p->err = why;
            return;
        }
        float *rows = (float *)(void *)(p->reply->text + p->tables[t].at);
        server_pull(p->server, t, own.end - own.first, all.keys + own.first,
                    rows + own.first * p->server->tables[t].dim);
    }
}

static enum status answer_tables(struct shared_pull *p, struct wire_reader *r)
{
    const struct server *s = p->server;
    size_t n_keys = 0;
    for (size_t t = 0; t < s->spec.n_tables; t++) {
        const size_t n = (size_t)wire_get(r);
        const uint64_t *keys = wire_get_array(r, n, sizeof *keys);
        if (r->bad) break;
        wire_put(p->reply, n);
        p->tables[t] = (struct table_pull){{n, keys}, wire_put_room(p->reply, n * s->tables[t].dim * sizeof(float))};
        n_keys += n;
    }
    TRY(wire_close(r, p->err));
    TRY(wire_finish(p->reply, p->err));
    struct threads *threads = s->pull_threads ? threads_first(s->pull_threads, n_keys / PULL_THREAD_KEYS) : NULL;
    p->n_threads = threads ? threads_size(threads) : 1;
    if (threads)
        threads_run(threads, "pull", pull_share, p);
    else
        pull_share(p, 0);
    return p->is_refused ? ST_PEER : ST_OK;
}

/* Rows of keys for evaluation: {tables, per table n and keys} -> {per table n and rows}.
 * Nothing is inserted. */
static enum status handle_pull(struct server *s, struct wire_reader *r,
                               struct buffer *reply, struct error *err)
{
    uint64_t n_tables = wire_get(r);
    if (n_tables != s->spec.n_tables)
        return error_set(err, ST_PEER, "a pull request has %llu tables, but this server has %zu",
                         (unsigned long long)n_tables, s->spec.n_tables);
    wire_begin_reply(reply, ST_OK, NULL);
    struct table_pull *tables = mem_array(n_tables, sizeof *tables);
    if (!tables) return mem_error(err, "a pull", n_tables * sizeof *tables);
    enum status st = answer_tables(&(struct shared_pull){.server = s, .tables = tables, .reply = reply, .err = err}, r);
    mem_free(tables);
    return st;
}

static enum status handle_rates(struct server *s, struct wire_reader *r,
                                struct buffer *reply, struct error *err)
{
    struct wire_rate rates[WIRE_MAX_RATES];
    struct wire_rates all;
    wire_get_rates(r, rates, &all);
    TRY(wire_close(r, err));
    TRY(rates_set(s, &all, err));
    wire_begin_reply(reply, ST_OK, NULL);
    return ST_OK;
}

static enum status expire(struct server *s, size_t table, const struct wire_expiry *e,
                          struct error *err)
{
    uint64_t ids = 0; /* that wait for a row */
    for (struct shard *h = s->shards; h < s->shards + s->spec.n_shards; h++) {
        if (h->waiting[table])
            TRY(table_expire(h->waiting[table], e->min_step, e->first_bucket, e->n_buckets, &ids, err));
        TRY(table_expire(h->tables[table], e->min_step, e->first_bucket, e->n_buckets,
                         &s->stats.evicted, err));
    }
    return ST_OK;
}

/* A frozen table keeps its rows, since it could not learn them again. */
static enum status handle_expire(struct server *s, struct wire_reader *r,
                                 struct buffer *reply, struct error *err)
{
    for (size_t t = 0; t < s->spec.n_tables; t++) {
        struct wire_expiry e;
        e.min_step = wire_get(r);
        e.first_bucket = wire_get(r) % N_BUCKETS;
        e.n_buckets = wire_get(r);
        if (rates_of_table(s, t).kind != RATE_FROZEN) TRY(expire(s, t, &e, err));
    }
    TRY(wire_close(r, err));
    wire_begin_reply(reply, ST_OK, NULL);
    return ST_OK;
}

enum { MAX_PATH_BYTES = 4096 };

/* The rest of a request to load: no lists of keys, or one for each table. */
static enum status load_listed(struct server *s, const char *path, const struct wire_load *loads,
                               struct wire_reader *r, struct buffer *reply, struct error *err)
{
    size_t n = wire_get(r) ? s->spec.n_tables : 0;
    struct wire_keys *only = n ? mem_array(n, sizeof *only) : NULL;
    if (n && !only) return mem_error(err, "keys to load", n * sizeof *only);
    for (size_t t = 0; t < n; t++) {
        only[t].n = (size_t)wire_get(r);
        only[t].keys = wire_get_array(r, only[t].n, sizeof *only[t].keys);
    }
    enum status st = wire_close(r, err);
    for (size_t t = 0; t < n && st == ST_OK; t++) st = key_order_check(only[t].keys, only[t].n, err);
    if (st == ST_OK) st = server_load(s, path, loads, only, reply, err);
    mem_free(only);
    return st;
}

static enum status handle_load(struct server *s, struct wire_reader *r,
                               struct buffer *reply, struct error *err)
{
    char path[MAX_PATH_BYTES];
    wire_get_text(r, path, sizeof path);
    uint64_t n = wire_get(r);
    if (n && n != s->spec.n_tables)
        return error_set(err, ST_PEER,
                         "a request to load a checkpoint has %llu tables, but this server has %zu",
                         (unsigned long long)n, s->spec.n_tables);
    struct wire_load *loads = n ? mem_zeroed((size_t)n, sizeof *loads) : NULL;
    if (n && !loads) return mem_error(err, "tables to load", (size_t)n * sizeof *loads);
    for (size_t t = 0; t < n; t++) wire_get_load(r, &loads[t]);
    enum status st = load_listed(s, path, loads, r, reply, err);
    mem_free(loads);
    return st;
}

static enum status handle_save(struct server *s, struct wire_reader *r,
                               struct buffer *reply, struct error *err)
{
    char path[MAX_PATH_BYTES];
    wire_get_text(r, path, sizeof path);
    struct wire_save how;
    wire_get_save(r, &how);
    TRY(wire_close(r, err));
    TRY(server_save_begin(s, path, &how, err));
    wire_begin_reply(reply, ST_OK, NULL);
    return ST_OK;
}

static enum status handle_saved(struct server *s, struct wire_reader *r,
                                struct buffer *reply, struct error *err)
{
    TRY(wire_close(r, err));
    struct wire_file *files = NULL;
    size_t n = 0;
    TRY(server_save_end(s, &files, &n, err));
    wire_begin_reply(reply, ST_OK, NULL);
    for (size_t i = 0; i < n; i++) wire_put_file(reply, &files[i]);
    mem_free(files);
    return ST_OK;
}

static enum status handle_stats(struct server *s, struct wire_reader *r,
                                struct buffer *reply, struct error *err)
{
    TRY(wire_close(r, err));
    struct wire_stats stats = s->stats;
    stats.resident = memory_use_peak();
    stats.updates = s->updates;
    stats.saving = server_saves(s);
    stats.bytes = server_bytes(s);
    stats.file_bytes = server_file_bytes(s);
    for (size_t i = 0; i < s->spec.n_shards; i++) stats.changed_bytes += s->shards[i].changed_bytes;
    for (size_t t = 0; t < s->spec.n_tables; t++) stats.rows += server_rows(s, t);
    stats.rows += s->loan.new_rows;
    wire_begin_reply(reply, ST_OK, NULL);
    wire_put_stats(reply, &stats);
    return ST_OK;
}

static enum status handle_bye(struct server *s, struct wire_reader *r,
                              struct buffer *reply, struct error *err)
{
    (void)s;
    TRY(wire_close(r, err));
    wire_begin_reply(reply, ST_OK, NULL);
    return ST_OK;
}

enum status server_control(struct server *s, const struct message *request,
                           struct buffer *reply, struct error *err)
{
    static request_handler *const handlers[WIRE_KIND_END] = {
        [WIRE_PULL] = handle_pull,   [WIRE_DENSE_GET] = dense_pieces_get,
        [WIRE_LOAD] = handle_load,   [WIRE_DENSE_PUT] = dense_pieces_put,
        [WIRE_SAVE] = handle_save,   [WIRE_STATS] = handle_stats,
        [WIRE_RATES] = handle_rates, [WIRE_BYE] = handle_bye,
        [WIRE_SAVED] = handle_saved, [WIRE_LOADS] = bucket_move_loads,
        [WIRE_MOVE_IN] = bucket_move_in,    [WIRE_BOUNDARIES] = bucket_move_boundaries,
        [WIRE_LIST_CHANGES] = changed_rows_list, [WIRE_CHANGED_ROWS] = changed_rows_read,
        [WIRE_MOVE_OUT] = bucket_move_out, [WIRE_EXPIRE] = handle_expire,
        [WIRE_VERSION_FILES] = changed_rows_files, [WIRE_PUT_ROWS] = put_rows_answer,
        [WIRE_MEAN_GET] = mean_get, [WIRE_MEAN_PUT] = mean_put, [WIRE_MEAN_LIMIT] = mean_set_limit,
    };
    struct wire_reader r;
    TRY(wire_open(request, &r, err));
    if (!handlers[r.kind])
        return error_set(err, ST_PEER, "received a message of kind %d, expected a request", r.kind);
    assert(!s->loan.has_changes || r.kind == WIRE_STATS || r.kind == WIRE_SAVED || r.kind == WIRE_BYE);
    struct error failure = {.text = "", .hint = ""};
    enum status st = handlers[r.kind](s, &r, reply, &failure);
    if (st != ST_OK) wire_begin_reply(reply, st, &failure);
    return wire_finish(reply, err);
}
