/* A worker parses the share that the leader asks for. */
#include <fcntl.h>
#include <math.h>

#include "common/base/mem.h"
#include "data/prepared/write/share.h"

struct help {
    struct share_request request;
    struct parcel_reader wishes;
    struct share_answer answer;
    struct share_file file;
};

static enum status take_wishes(struct help *h, struct prep *p, struct error *err)
{
    const struct share_request *r = &h->request;
    if (raw_position_files(&r->to) > p->inputs->n_main)
        return error_set(err, ST_NOINPUT, "the worker finds only %zu of the input files",
                         p->inputs->n_main);
    for (size_t i = r->from.file; i < raw_position_files(&r->to); i++) {
        struct share_wish wish;
        parcel_get(&h->wishes, &wish, sizeof wish);
        p->inputs->v[i].is_new = wish.hash;
        if (wish.hash) raw_chunks_hash(p->pieces, i);
        raw_chunks_leave_out(p->pieces, i, wish.stands);
    }
    raw_chunks_range(p->pieces, &r->from, &r->to);
    return h->wishes.failed
               ? error_set(err, ST_PEER,
                           "the leader's request to prepare data is truncated")
               : ST_OK;
}

static enum status parse(struct help *h, struct prep *p, struct error *err)
{
    TRY(aux_collect(p->schema, p->source, p->opt, &p->aux, err));
    TRY(inputs_names(p->source, p->inputs, err));
    TRY(prepare_begin(p, err));
    TRY(take_wishes(h, p, err));
    TRY(share_signature(p, &h->request, &h->answer.signature, err));
    TRY(prepare_pieces(p, err));
    if (p->rest.n)
        return error_set(err, ST_DATA,
                         "a multi-line row continues past the end of this worker's part");
    return prepare_add_up(p, err);
}

static void put_answer(struct help *h, const struct prep *p, struct buffer *to)
{
    const struct feature_note *notes = p->scratch->notes;
    h->answer.n_pieces = h->file.pieces.n / sizeof(struct share_piece);
    h->answer.ignored_values = p->ignored_values;
    h->answer.ignored_names = p->n_ignored;
    buffer_add(to, &h->answer, sizeof h->answer);
    buffer_add(to, h->file.pieces.text, h->file.pieces.n);
    for (size_t i = h->request.from.file; i < raw_position_files(&h->request.to); i++) {
        const struct input_file *f = &p->inputs->v[i];
        const struct share_result result = {f->hash, f->bytes, p->files[i].n_ignored};
        buffer_add(to, &result, sizeof result);
    }
    buffer_add(to, p->ignored, p->n_ignored * sizeof *p->ignored);
    if (notes) buffer_add(to, notes, p->schema->plan->n_columns * sizeof *notes);
}

enum status prepare_share(const struct schema *schema, const struct source_cfg *source,
                          const struct prepare_options *opt, struct text request,
                          char **answer, size_t *n, struct error *err)
{
    struct help h = {.wishes = {.at = request.s, .left = request.n}};
    struct bad_rows bad = {.max = INFINITY}; /* the leader holds them to the limit */
    struct inputs in = {0};
    struct buffer out = {0};
    struct prep p = {.schema = schema,
                     .source = source,
                     .opt = opt,
                     .bad = &bad,
                     .inputs = &in,
                     .for_leader = &h.file};
    parcel_get(&h.wishes, &h.request, sizeof h.request);
    TRY(share_file_open(&h.file, h.request.path, O_WRONLY, err));
    pthread_mutex_init(&p.telling, NULL);
    /* On a network file system closing makes the rows visible to other hosts. */
    enum status st = share_file_close(&h.file, parse(&h, &p, err), err);
    if (st == ST_OK) put_answer(&h, &p, &out);
    prepare_close(&p);
    pthread_mutex_destroy(&p.telling);
    aux_close(&p.aux);
    inputs_close(&in);
    buffer_close(&h.file.pieces);
    if (out.failed) {
        size_t bytes = out.n;
        buffer_close(&out);
        return mem_error(err, "answer to the leader", bytes);
    }
    *answer = out.text;
    *n = out.n;
    return st;
}
