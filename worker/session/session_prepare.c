/* The leader sends each worker a share of the files to parse, and receives the results in
 * order. */
#include "worker/session/session_prepare.h"

#include <string.h>

#include "common/base/mem.h"
#include "data/prepared/write/share.h"

/* A request is this header, the bytes of session_found(), and the request of
 * prepare(). */
struct request_header {
    uint64_t use, n_found; /* n_found is 0 after the last request */
};

static enum status send_to(const struct crew *c, size_t worker,
                           const struct piece *pieces, size_t n, struct error *err)
{
    TRY(transport_send(c->net, c->topology->worker_rank[worker], CHANNEL_WORKERS, pieces,
                       n, err));
    return transport_flush(c->net, err);
}

static enum status receive(const struct crew *c, size_t worker, struct text *out,
                           struct error *err)
{
    struct message m;
    TRY(transport_recv(c->net, c->topology->worker_rank[worker], CHANNEL_WORKERS,
                       "a message of the data preparation", &m, err));
    *out = (struct text){(const char *)m.data, m.bytes};
    return ST_OK;
}

/* ---- the leader ---- */

static enum status send_request(void *arg, size_t worker, struct text request,
                                struct error *err)
{
    const struct session_share *share = arg;
    char *found;
    size_t n;
    TRY(session_found(&(struct session){.schema = share->schema}, &found, &n, err));
    const struct request_header header = {share->use, n};
    const struct piece pieces[] = {
        {&header, sizeof header}, {found, n}, {request.s, request.n}};
    enum status st =
        send_to(share->crew, worker, pieces, sizeof pieces / sizeof *pieces, err);
    mem_free(found);
    return st;
}

static enum status receive_reply(void *arg, size_t worker, struct text *answer,
                                 struct error *err)
{
    const struct session_share *share = arg;
    return receive(share->crew, worker, answer, err);
}

struct prepare_crew session_share_crew(struct session_share *share)
{
    const struct crew *c = share->crew;
    return (struct prepare_crew){c ? c->n_workers : 1, send_request, receive_reply,
                                 share};
}

enum status session_lead(const struct session_spec *spec, const struct crew *crew,
                         struct session **out, struct error *err)
{
    struct session_spec own = *spec;
    own.crew = crew;
    return session_share_end(crew, session_open(&own, out, err), err);
}

enum status session_share_end(const struct crew *crew, enum status st, struct error *err)
{
    struct request_header end = {0};
    if (st != ST_PEER)
        TRY(crew_tell(crew, &end, sizeof end, "a message of the data preparation", err));
    return st;
}

/* ---- the other workers ---- */

enum status session_help(const struct session_spec *spec, const struct crew *crew,
                         size_t n_threads, struct error *err)
{
    for (;;) {
        struct text m;
        struct request_header header = {0};
        TRY(receive(crew, 0, &m, err));
        if (m.n >= sizeof header) memcpy(&header, m.s, sizeof header);
        if (m.n < sizeof header + header.n_found)
            return error_set(err, ST_PEER,
                             "preparing data: the leader sent a truncated request");
        if (!header.n_found) return ST_OK;
        struct session_spec own = *spec;
        own.found = m.s + sizeof header;
        own.n_found = header.n_found;
        const struct text request = {own.found + own.n_found,
                                     m.n - sizeof header - own.n_found};
        struct error why;
        char *answer = NULL;
        size_t n = 0;
        const struct share_answer none = {0};
        struct piece pieces[] = {{&none, sizeof none}, {why.text, 0}};
        bool failed = session_read_share(&own, (enum use)header.use, n_threads, request,
                                         &answer, &n, &why) != ST_OK;
        if (failed)
            pieces[1] = (struct piece){why.text, strlen(why.text) + 1};
        else
            pieces[0] = (struct piece){answer, n};
        enum status st = send_to(crew, 0, pieces, failed ? 2 : 1, err);
        mem_free(answer);
        TRY(st);
    }
}
