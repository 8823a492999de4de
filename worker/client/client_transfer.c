#include "worker/client/client_transfer.h"

#include "common/net/transfer.h"
#include "worker/client/client_impl.h"

/* The progress of one server's pieces of the dense parameters. */
struct server_pieces {
    size_t piece_floats, n, n_asked, n_answered;
};

struct transfer {
    struct client *client;
    const struct dense_transfer *what;
    struct server_pieces *servers;
    /* The servers whose replies are awaited, and their inboxes. */
    size_t *awaited;
    struct inbox *boxes;
    /* The first error in transferring a piece of the dense parameters, with its message. */
    enum status failure;
    struct error why;
};

/* Divides a server's dense parameters into pieces. A server without any gets one empty piece, which carries its step
 * counters. */
static struct server_pieces plan_pieces(const struct transfer *t, size_t server)
{
    const struct client *c = t->client;
    const struct link *l = &c->links[server];
    const size_t bytes = transfer_piece_bytes(c->net, l->rank, c->n_links);
    const size_t blocks = bytes / t->what->weight_bytes / DENSE_BLOCK;
    const size_t floats = (blocks ? blocks : 1) * DENSE_BLOCK;
    const size_t n = (l->dense.end - l->dense.first + floats - 1) / floats;
    return (struct server_pieces){.piece_floats = floats, .n = n ? n : 1};
}

static struct range floats_of(const struct transfer *t, size_t server, size_t piece)
{
    const struct range own = t->client->links[server].dense;
    const size_t floats = t->servers[server].piece_floats;
    const size_t first = own.first + piece * floats;
    return (struct range){first, smaller(first + floats, own.end)};
}

/* Sends a server its next piece, if there is one. */
static enum status ask_next(struct transfer *t, size_t server, struct error *err)
{
    struct client *c = t->client;
    const struct link *l = &c->links[server];
    struct server_pieces *pieces = &t->servers[server];
    struct buffer *request = &c->calls[server].request;
    if (t->failure != ST_OK || pieces->n_asked == pieces->n) return ST_OK;
    if (c->net) TRY(transport_await_sent(c->net, l->rank, CHANNEL_CONTROL, err));
    const struct range floats = floats_of(t, server, pieces->n_asked);
    wire_begin(request, t->what->kind);
    wire_put(request, floats.first - l->dense.first);
    wire_put(request, floats.end - l->dense.first);
    if (t->what->write) t->what->write(t->what->arg, floats, request);
    t->failure = client_ask(c, server, &t->why);
    pieces->n_asked += t->failure == ST_OK;
    return ST_OK;
}

static enum status read_reply(const struct transfer *t, size_t server, struct error *err)
{
    const struct range floats = floats_of(t, server, t->servers[server].n_answered);
    struct wire_reader r;
    TRY(client_open_reply(t->client, server, &r, err));
    if (t->what->read) TRY(t->what->read(t->what->arg, floats, &r, err));
    return wire_close(&r, err);
}

static enum status take_reply(struct transfer *t, size_t server, struct error *err)
{
    struct client *c = t->client;
    TRY(client_await_reply(c, server, t->what->what, err));
    if (t->failure == ST_OK) t->failure = read_reply(t, server, &t->why);
    t->servers[server].n_answered++;
    if (c->net) transport_release(c->net, c->links[server].rank, CHANNEL_CONTROL);
    return ST_OK;
}

/* Fills t->awaited and t->boxes with the servers whose reply is outstanding, and returns their number. The list
 * begins at server `first` and wraps around. */
static size_t list_awaited(struct transfer *t, size_t first)
{
    const struct client *c = t->client;
    size_t n = 0;
    for (size_t i = 0; i < c->n_links; i++) {
        const size_t server = (first + i) % c->n_links;
        if (t->servers[server].n_answered == t->servers[server].n_asked) continue;
        t->awaited[n] = server;
        t->boxes[n++] = (struct inbox){c->links[server].rank, CHANNEL_CONTROL};
    }
    return n;
}

/* Exchanges all pieces of the dense parameters. After each reply, that server gets its next piece. Servers whose
 * replies have arrived take turns. */
static enum status run(struct transfer *t, struct error *err)
{
    struct client *c = t->client;
    const size_t window = c->net ? TRANSFER_WINDOW : 1;
    for (size_t i = 0; i < c->n_links; i++) t->servers[i] = plan_pieces(t, i);
    for (size_t round = 0; round < window; round++)
        for (size_t i = 0; i < c->n_links; i++) TRY(ask_next(t, (c->first_sent + i) % c->n_links, err));
    for (size_t n = list_awaited(t, 0), which = 0; n > 0;) {
        if (c->net) TRY(transport_wait(c->net, t->boxes, n, t->what->what, &which, err));
        const size_t server = t->awaited[which];
        TRY(take_reply(t, server, err));
        TRY(ask_next(t, server, err));
        n = list_awaited(t, server + 1);
    }
    if (t->failure != ST_OK && err) *err = t->why;
    return t->failure;
}

enum status client_transfer(struct client *c, const struct dense_transfer *what, struct error *err)
{
    struct transfer t = {.client = c, .what = what};
    struct arena arena = {0};
    ARENA_ARRAY(&arena, t.servers, c->n_links);
    ARENA_ARRAY(&arena, t.awaited, c->n_links);
    ARENA_ARRAY(&arena, t.boxes, c->n_links);
    enum status st = arena_status(&arena, "a transfer of the dense parameters", err);
    if (st == ST_OK) st = run(&t, err);
    /* After a failure, the transport may still borrow a request. */
    for (size_t i = 0; st == ST_OK && i < c->n_links; i++) buffer_close(&c->calls[i].request);
    arena_close(&arena);
    return st;
}
