/* A relay alternates between collecting its workers' messages and collecting the servers'
 * replies. Up to LINK_MAX_AWAITED steps may be between the two. */
#include "ps/rank/relay.h"

#include <assert.h>

#include "common/net/copies.h"
#include "common/base/mem.h"
#include "common/net/link.h"
#include "common/net/step_halves.h"
#include "ps/rank/combine.h"
#include "ps/rank/sender.h"

/* A step that has been forwarded and awaits the servers' replies. */
struct pending_step {
    uint64_t step;
    uint32_t half;              /* a step's dense or embedding half (step_halves.h), forwarded like a whole step */
    struct combine_pull *pulls; /* [n_tables] each worker's positions among the merged keys */
};

struct relay {
    struct relay_spec spec;
    struct arena arena;
    size_t n_workers, n_servers, n_tables;
    struct sender *workers;     /* [n_workers] */
    struct wire_step *messages; /* [n_workers]; the first n_messages have arrived */
    struct combine *combine;    /* combines the workers' messages; NULL before the first step */
    struct range lanes;         /* the lanes that `combine` was made for */
    struct link_spec link_spec;
    struct link *links; /* [n_servers]; the first n_answers have replied */
    size_t n_messages, n_answers;
    struct pending_step pending[LINK_MAX_AWAITED];
    uint64_t n_sent, n_answered;

    /* The dense parameters of the answer to a worker. */
    float *dense;       /* [n_dense] the dense parameters */
    const float **rows; /* [n_tables] the embedding rows, which lie in `memory` */
    size_t *n_rows;     /* [n_tables] the number of embedding rows in the answer */
    struct buffer memory;
};

/* ---- making ---- */

static enum status allocate(struct relay *r, struct error *err)
{
    struct arena *a = &r->arena;
    ARENA_ARRAY(a, r->workers, r->n_workers);
    ARENA_ARRAY(a, r->messages, r->n_workers);
    ARENA_ARRAY(a, r->links, r->n_servers);
    ARENA_ARRAY(a, r->dense, r->spec.server->n_dense);
    ARENA_ARRAY(a, r->rows, r->n_tables);
    ARENA_ARRAY(a, r->n_rows, r->n_tables);
    for (size_t i = 0; i < LINK_MAX_AWAITED; i++) ARENA_ARRAY(a, r->pending[i].pulls, r->n_tables);
    return arena_status(a, "messages of this host's workers", err);
}

static enum status open_ends(struct relay *r, struct error *err)
{
    const struct relay_spec *spec = &r->spec;
    r->link_spec = (struct link_spec){.net = spec->net,
                                      .out = CHANNEL_HOST_STEP,
                                      .in = CHANNEL_HOST_ANSWER,
                                      .n_tables = r->n_tables,
                                      .max_parts = spec->server->n_lanes,
                                      .dim = spec->dim,
                                      .copies = true,
                                      .bf16 = spec->server->bf16,
                                      .threads = spec->threads};
    for (size_t i = 0; i < r->n_servers; i++) {
        r->links[i] = (struct link){.spec = &r->link_spec,
                                    .server = i,
                                    .rank = spec->topology->server_rank[i],
                                    .dense = partition_dense(spec->server->n_dense, i, r->n_servers)};
        TRY(link_open(&r->links[i], &r->arena, err));
    }
    for (size_t w = 0; w < r->n_workers; w++) {
        r->workers[w] = (struct sender){.net = spec->net,
                                        .rank = spec->topology->worker_rank[spec->workers.first + w],
                                        .dim = spec->dim,
                                        .copies = true,
                                        .threads = spec->threads};
        TRY(sender_open(&r->workers[w], spec->server, err));
    }
    return ST_OK;
}

static enum status fill(struct relay *r, struct error *err)
{
    const struct server_spec *s = r->spec.server;
    const struct range workers = r->spec.workers;
    r->n_workers = workers.end - workers.first;
    r->n_servers = s->n_servers;
    r->n_tables = s->n_tables;
    TRY(allocate(r, err));
    return open_ends(r, err);
}

enum status relay_create(const struct relay_spec *spec, struct relay **out, struct error *err)
{
    struct relay *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "messages of this host's workers", sizeof *r);
    r->spec = *spec;
    enum status st = fill(r, err);
    if (st == ST_OK)
        *out = r;
    else
        relay_destroy(r);
    return st;
}

void relay_destroy(struct relay *r)
{
    if (!r) return;
    for (size_t w = 0; r->workers && w < r->n_workers; w++) sender_close(&r->workers[w]);
    for (size_t i = 0; r->links && i < r->n_servers; i++) link_close(&r->links[i]);
    for (struct pending_step *a = r->pending; a < r->pending + LINK_MAX_AWAITED; a++)
        for (size_t t = 0; a->pulls && t < r->n_tables; t++) buffer_close(&a->pulls[t].memory);
    combine_destroy(r->combine);
    buffer_close(&r->memory);
    arena_close(&r->arena);
    mem_free(r);
}

/* ---- to the servers ---- */

/* Returns the range of lanes whose gradients the workers' messages of this step carry. If they carry no gradients,
 * it returns the range of the last step that did. */
static struct range pushed_lanes(const struct relay *r)
{
    struct range all = {SIZE_MAX, 0};
    for (const struct wire_step *m = r->messages; m < r->messages + r->n_workers; m++)
        for (size_t i = 0; i < m->n_parts; i++) {
            const struct wire_node node = m->parts[i].node;
            if (node.level > 31) continue; /* invalid; combine_steps() will refuse the message */
            size_t first = (size_t)node.index << node.level;
            size_t end = first + ((size_t)1 << node.level);
            if (first < all.first) all.first = first;
            if (end > all.end) all.end = end;
        }
    if (all.end > r->spec.server->n_lanes) all.end = r->spec.server->n_lanes;
    return all.first < all.end ? all : r->lanes;
}

/* Recreates r->combine, which merges the workers' messages, if these now carry the gradients of other lanes. A relay
 * learns that only from the messages, since the workers may reassign their lanes at any step. */
static enum status fit_combine(struct relay *r, struct error *err)
{
    const struct server_spec *s = r->spec.server;
    const struct range lanes = pushed_lanes(r);
    if (r->combine && lanes.first == r->lanes.first && lanes.end == r->lanes.end) return ST_OK;
    const struct combine_spec spec = {.n_workers = r->n_workers,
                                      .n_lanes = s->n_lanes,
                                      .lanes = lanes,
                                      .n_tables = s->n_tables,
                                      .n_dense = s->n_dense,
                                      .dim = r->spec.dim,
                                      .threads = r->spec.threads,
                                      .bf16 = s->bf16};
    combine_destroy(r->combine);
    r->combine = NULL;
    r->lanes = lanes;
    return combine_create(&spec, &r->combine, err);
}

static enum status take_message(struct relay *r, struct error *err)
{
    assert(r->n_messages < r->n_workers && r->n_sent - r->n_answered < LINK_MAX_AWAITED);
    size_t w = r->n_messages++;
    TRY(sender_receive(&r->workers[w], r->spec.server->n_dense, &r->messages[w], err));
    if (r->n_messages < r->n_workers) return ST_OK;
    struct pending_step *a = &r->pending[r->n_sent++ % LINK_MAX_AWAITED];
    struct wire_step all;
    TRY(fit_combine(r, err));
    TRY(combine_steps(r->combine, r->messages, a->pulls, &all, err));
    a->step = all.step;
    a->half = all.flags & WIRE_HALVES;
    while (r->n_messages) sender_release(&r->workers[--r->n_messages]);
    for (size_t i = 0; i < r->n_servers; i++)
        r->links[i].buckets = (struct range){r->spec.boundaries[i], r->spec.boundaries[i + 1]};
    return link_send_all(r->links, r->n_servers, r->spec.server->index + 1, &all, err);
}

/* ---- back to the workers ---- */

/* Merges the servers' replies into the part that every worker gets alike: the step, the flags and the dense
 * parameters. */
static struct wire_answer common_answer(struct relay *r)
{
    struct wire_answer all = {.step = r->links->answer.step,
                              .updates = r->links->answer.updates,
                              .n_tables = r->n_tables,
                              .n_dense = wire_dense_floats(r->links->answer.flags, r->spec.server->n_dense),
                              .dense = r->dense,
                              .rows = r->rows,
                              .n_rows = r->n_rows};
    struct copies copies;
    copies_begin(&copies, r->spec.threads);
    for (const struct link *l = r->links; l < r->links + r->n_servers; l++) {
        all.flags |= l->answer.flags;
        link_copy_dense(l, r->dense, r->dense, &copies);
    }
    copies_finish(&copies);
    return all;
}

/* Copies one worker's rows of a table out of the servers' replies. Indices ascend and count over the concatenated
 * replies, so one pass finds all rows. */
static void pick_rows(const struct relay *r, size_t table, const uint32_t *indices, size_t n, float *out)
{
    const struct link *l = r->links;
    size_t dim = r->spec.dim[table], before = 0;
    struct copies copies;
    copies_begin(&copies, NULL);
    for (size_t i = 0; i < n; i++) {
        for (; indices[i] >= before + l->answer.n_rows[table]; l++) before += l->answer.n_rows[table];
        link_copy_rows(l, table, indices[i] - before, 1, out + i * dim, &copies);
    }
    copies_finish(&copies);
}

/* The embedding rows that are picked out of the servers' replies for one worker. */
struct picking {
    const struct relay *relay;
    const struct combine_pull *pulls;
    size_t worker;
    float *out;
};

static void pick_share(void *arg, size_t thread)
{
    const struct picking *p = arg;
    const struct relay *r = p->relay;
    size_t n_threads = threads_size(r->spec.threads);
    float *out = p->out;
    for (size_t t = 0; t < r->n_tables; out += r->n_rows[t] * r->spec.dim[t], t++) {
        struct range own = partition_part(r->n_rows[t], (thread + t) % n_threads, n_threads);
        pick_rows(r, t, p->pulls[t].indices + p->pulls[t].first[p->worker] + own.first, own.end - own.first,
                  out + own.first * r->spec.dim[t]);
    }
}

static enum status find_rows(struct relay *r, const struct combine_pull *pulls, size_t w, struct error *err)
{
    size_t floats = 0;
    for (size_t t = 0; t < r->n_tables; t++) {
        r->n_rows[t] = pulls[t].first[w + 1] - pulls[t].first[w];
        floats += r->n_rows[t] * r->spec.dim[t];
    }
    float *at = wire_scratch(&r->memory, floats * sizeof *at);
    if (!at) return mem_error(err, "embedding rows of a reply", floats * sizeof *at);
    threads_run(r->spec.threads, "pick rows", pick_share, &(struct picking){r, pulls, w, at});
    for (size_t t = 0; t < r->n_tables; t++) {
        r->rows[t] = at;
        at += r->n_rows[t] * r->spec.dim[t];
    }
    return ST_OK;
}

static enum status take_answer(struct relay *r, struct error *err)
{
    assert(r->n_answered < r->n_sent);
    const struct pending_step *a = &r->pending[r->n_answered % LINK_MAX_AWAITED];
    TRY(link_receive(&r->links[r->n_answers++], a->step, a->half, err));
    if (r->n_answers < r->n_servers) return ST_OK;
    for (size_t t = 0; t < r->n_tables; t++) TRY(link_check_rows(r->links, r->n_servers, t, a->pulls[t].n, err));
    const struct wire_answer answer = common_answer(r);
    for (size_t w = 0; w < r->n_workers; w++) {
        TRY(find_rows(r, a->pulls, w, err));
        TRY(sender_answer(&r->workers[w], &answer, err));
    }
    while (r->n_answers) link_release(&r->links[--r->n_answers]);
    r->n_answered++;
    return ST_OK;
}

/* Lists at most two inboxes: that of the next server whose reply is due, and that of the next worker whose message
 * is due. The relay forwards nothing until it has heard from all servers, or all workers, so waiting for them in a
 * fixed order costs no time. */
size_t relay_inboxes(const struct relay *r, struct inbox out[RELAY_INBOXES])
{
    size_t n = 0;
    if (r->n_sent > r->n_answered) out[n++] = (struct inbox){r->links[r->n_answers].rank, CHANNEL_HOST_ANSWER};
    if (r->n_sent - r->n_answered < LINK_MAX_AWAITED) out[n++] = sender_inbox(&r->workers[r->n_messages]);
    return n;
}

enum status relay_take(struct relay *r, struct inbox from, struct error *err)
{
    return from.channel == CHANNEL_HOST_ANSWER ? take_answer(r, err) : take_message(r, err);
}
