/* Adapts the server to the table of functions through which a worker in the same process
 * calls it (common/net/port.h). */
#include "ps/server_impl.h"

static enum status port_accept(void *s, size_t worker, const struct wire_step *m, struct error *err)
{
    return server_accept(s, worker, m, err);
}

static enum status port_update(void *s, struct threads *threads, struct error *err)
{
    return server_update(s, threads, NULL, NULL, err);
}

static enum status port_answer(void *s, size_t worker, struct wire_answer *out, struct error *err)
{
    return server_answer(s, worker, out, err);
}

static enum status port_control(void *s, const struct message *request, struct buffer *reply, struct error *err)
{
    return server_control(s, request, reply, err);
}

static void port_pull(const void *s, size_t table, size_t n, const uint64_t *keys, float *out)
{
    server_pull(s, table, n, keys, out);
}

struct server_port server_port(struct server *s)
{
    return (struct server_port){.server = s,
                                .kept_answers = s->spec.kept_answers,
                                .accept = port_accept,
                                .update = port_update,
                                .answer = port_answer,
                                .control = port_control,
                                .pull = port_pull,
                                .lender = &server_lender};
}
