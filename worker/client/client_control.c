/* Requests of a worker between steps: sent to every server, then all replies are
 * awaited. */
#include <assert.h>
#include <string.h>

#include "common/base/mem.h"
#include "worker/client/client_impl.h"

enum status client_ask(struct client *c, size_t i, struct error *err)
{
    struct server_call *call = &c->calls[i];
    TRY(wire_finish(&call->request, err));
    const struct message request = {.data = (const void *)call->request.text, .bytes = call->request.n};
    if (c->port) {
        TRY(c->port->control(c->port->server, &request, &call->reply, err));
        call->got = (struct message){.data = (const void *)call->reply.text, .bytes = call->reply.n};
        return ST_OK;
    }
    const struct piece piece = {request.data, request.bytes};
    return transport_send(c->net, c->links[i].rank, CHANNEL_CONTROL, &piece, 1, err);
}

enum status client_await_reply(struct client *c, size_t i, const char *what, struct error *err)
{
    if (!c->net) return ST_OK;
    return transport_recv(c->net, c->links[i].rank, CHANNEL_CONTROL, what, &c->calls[i].got, err);
}

enum status client_open_reply(struct client *c, size_t i, struct wire_reader *r, struct error *err)
{
    enum status st = wire_open_reply(&c->calls[i].got, r, err);
    return st != ST_OK && c->n_links > 1 ? error_wrap(err, st, "server %zu", i) : st;
}

enum status client_call(struct client *c, size_t server, const char *what, struct wire_reader *r,
                        struct error *err)
{
    TRY(client_ask(c, server, err));
    TRY(client_await_reply(c, server, what, err));
    return client_open_reply(c, server, r, err);
}

enum status client_call_all(struct client *c, const char *what, struct error *err)
{
    /* Each host begins with another server, so that the replies do not queue at one link. */
    const size_t first = c->first_sent, n = c->n_links;
    for (size_t i = 0; i < n; i++) TRY(client_ask(c, (first + i) % n, err));
    for (size_t i = 0; i < n; i++) TRY(client_await_reply(c, (first + i) % n, what, err));
    for (size_t i = 0; i < c->n_links; i++) TRY(client_open_reply(c, i, &c->calls[i].reader, err));
    return ST_OK;
}

/* Requests without a payload that comes back. */
static enum status ask_plain(struct client *c, const char *what, struct error *err)
{
    TRY(client_call_all(c, what, err));
    for (size_t i = 0; i < c->n_links; i++) TRY(wire_close(&c->calls[i].reader, err));
    return ST_OK;
}

static void begin_all(struct client *c, enum wire_kind kind, const char *text)
{
    for (size_t i = 0; i < c->n_links; i++) {
        wire_begin(&c->calls[i].request, kind);
        if (text) wire_put_text(&c->calls[i].request, text);
    }
}

enum status client_rates(struct client *c, const struct wire_rates *r, struct error *err)
{
    assert(r->n_dense == c->spec.n_dense && r->n_tables == c->spec.n_tables);
    for (size_t i = 0; i < c->n_links; i++) {
        struct link *l = &c->links[i];
        struct wire_rates part = *r;
        part.n_dense = l->dense.end - l->dense.first;
        part.dense = r->dense + l->dense.first;
        wire_begin(&c->calls[i].request, WIRE_RATES);
        wire_put_rates(&c->calls[i].request, &part);
    }
    return ask_plain(c, "confirmation that the learning rate multipliers are set", err);
}

enum status client_expire(struct client *c, const struct wire_expiry *tables, struct error *err)
{
    begin_all(c, WIRE_EXPIRE, NULL);
    for (size_t i = 0; i < c->n_links; i++) {
        for (size_t t = 0; t < c->spec.n_tables; t++) {
            wire_put(&c->calls[i].request, tables[t].min_step);
            wire_put(&c->calls[i].request, tables[t].first_bucket);
            wire_put(&c->calls[i].request, tables[t].n_buckets);
        }
    }
    return ask_plain(c, "confirmation that old embedding rows are evicted", err);
}

static enum status load(struct client *c, const char *ckpt_path, const struct wire_load *loads,
                        const struct wire_keys *keys, struct error *err)
{
    begin_all(c, WIRE_LOAD, ckpt_path);
    for (size_t i = 0; i < c->n_links; i++) {
        struct buffer *request = &c->calls[i].request;
        wire_put(request, loads ? c->spec.n_tables : 0);
        for (size_t t = 0; loads && t < c->spec.n_tables; t++) wire_put_load(request, &loads[t]);
        wire_put(request, keys != NULL);
        for (size_t t = 0; keys && t < c->spec.n_tables; t++) {
            const struct wire_keys own = link_slice_keys(&c->links[i], &keys[t]);
            wire_put(request, own.n);
            wire_put_bytes(request, own.keys, own.n * sizeof *own.keys);
        }
    }
    return ask_plain(c, "confirmation that the checkpoint is loaded", err);
}

enum status client_load(struct client *c, const char *ckpt_path, struct error *err)
{
    return load(c, ckpt_path, NULL, NULL, err);
}

enum status client_load_tables(struct client *c, const char *ckpt_path,
                               const struct wire_load *loads, struct error *err)
{
    return load(c, ckpt_path, loads, NULL, err);
}

enum status client_load_keys(struct client *c, const char *ckpt_path, const struct wire_keys *keys,
                             struct error *err)
{
    return load(c, ckpt_path, NULL, keys, err);
}

static void read_file(struct wire_reader *r, struct ckpt_file_info *info)
{
    struct wire_file f = {.name = ""};
    wire_get_file(r, &f);
    *info =
        (struct ckpt_file_info){.bytes = f.bytes,
                                .rows = f.rows,
                                .digest = {.low = f.digest_low, .high = f.digest_high}};
    _Static_assert(sizeof info->name == sizeof f.name, "the wire carries the whole name");
    _Static_assert(sizeof info->sha256 == sizeof f.sha256,
                   "the wire carries the whole hash");
    memcpy(info->name, f.name, sizeof info->name);
    memcpy(info->sha256, f.sha256, sizeof info->sha256);
}

static bool has_moved(const struct client *c)
{
    for (size_t i = 0; i < c->n_links; i++)
        if (c->links[i].buckets.end != partition_buckets(i, c->n_links).end) return true;
    return false;
}

size_t client_save_files(const struct client *c, const struct wire_save *how)
{
    return has_moved(c) ? partition_slices(c->n_links) : c->n_links * how->files;
}

enum status client_save_as(struct client *c, const char *temp, const struct wire_save *how,
                           struct error *err)
{
    struct wire_save own = *how;
    bool moved = has_moved(c);
    own.first = 0;
    own.all = client_save_files(c, how);
    begin_all(c, WIRE_SAVE, temp);
    for (size_t i = 0; i < c->n_links; i++, own.first += own.files) {
        if (moved) own.files = (c->links[i].buckets.end * own.all + N_BUCKETS - 1) / N_BUCKETS - own.first;
        c->calls[i].files_saved = own.files;
        wire_put_save(&c->calls[i].request, &own);
    }
    return ask_plain(c, "confirmation that a checkpoint has started", err);
}

enum status client_save_begin(struct client *c, const char *temp, struct error *err)
{
    const struct wire_save all = {.files = 1};
    return client_save_as(c, temp, &all, err);
}

enum status client_save_end(struct client *c, struct ckpt_file_info *info, struct error *err)
{
    begin_all(c, WIRE_SAVED, NULL);
    TRY(client_call_all(c, "confirmation that the checkpoint files are written", err));
    for (size_t i = 0; i < c->n_links; i++) {
        for (size_t k = 0; k < c->calls[i].files_saved; k++) read_file(&c->calls[i].reader, info++);
        TRY(wire_close(&c->calls[i].reader, err));
    }
    return ST_OK;
}

static void add_stats(struct wire_stats *sum, const struct wire_stats *s)
{
    sum->steps = s->steps > sum->steps ? s->steps : sum->steps;
    sum->updates = s->updates > sum->updates ? s->updates : sum->updates;
    sum->skipped = s->skipped > sum->skipped ? s->skipped : sum->skipped;
    sum->keys_pulled += s->keys_pulled;
    sum->keys_pushed += s->keys_pushed;
    sum->traffic += s->traffic;
    sum->resident += s->resident;
    sum->rows += s->rows;
    sum->bytes += s->bytes;
    sum->evicted += s->evicted;
    sum->file_bytes += s->file_bytes;
    sum->changed_bytes += s->changed_bytes;
    sum->saving += s->saving;
    sum->busy_s = s->busy_s > sum->busy_s ? s->busy_s : sum->busy_s;
    sum->wait_s = s->wait_s > sum->wait_s ? s->wait_s : sum->wait_s;
}

struct wire_stats client_stats_sum(const struct wire_stats *each, size_t n)
{
    struct wire_stats sum = {0};
    for (size_t i = 0; i < n; i++) add_stats(&sum, &each[i]);
    return sum;
}

enum status client_stats(struct client *c, struct wire_stats *s, struct error *err)
{
    struct wire_stats *each = mem_zeroed(c->n_links, sizeof *each);
    if (!each) return mem_error(err, "statistics of servers", c->n_links * sizeof *each);
    enum status st = client_stats_each(c, each, err);
    *s = client_stats_sum(each, c->n_links);
    mem_free(each);
    return st;
}

enum status client_stats_each(struct client *c, struct wire_stats *out, struct error *err)
{
    begin_all(c, WIRE_STATS, NULL);
    TRY(client_call_all(c, "the statistics of a server", err));
    for (size_t i = 0; i < c->n_links; i++) {
        wire_get_stats(&c->calls[i].reader, &out[i]);
        TRY(wire_close(&c->calls[i].reader, err));
    }
    return ST_OK;
}

enum status client_take_signals(struct client *c, uint32_t *flags, struct error *err)
{
    begin_all(c, WIRE_SIGNALS, NULL);
    TRY(client_call_all(c, "the requests that a server has got by signal", err));
    for (size_t i = 0; i < c->n_links; i++) {
        *flags |= (uint32_t)wire_get(&c->calls[i].reader);
        TRY(wire_close(&c->calls[i].reader, err));
    }
    return ST_OK;
}

enum status client_bye(struct client *c, struct error *err)
{
    begin_all(c, WIRE_BYE, NULL);
    return ask_plain(c, "confirmation of the shutdown", err);
}
