/* The leader hands out shares, and takes their rows in order. */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/atomic_file.h"
#include "data/prepared/cache/prepare_taken.h"
#include "data/prepared/write/share.h"

struct share {
    size_t worker;
    struct share_request request; /* path "": there is no file */
    struct atomic_file file;      /* temporary, and never renamed */
    bool asked;                   /* an answer is to come */
};

/* ---- asking ---- */

/* Without one the leader reads the share, and meets what is wrong with the folder. */
static bool make_file(const struct prep *p, struct share *s)
{
    char stem[PATH_MAX], *path = s->request.path;
    snprintf(stem, sizeof stem, "%s/share", p->schema->settings->data.cache);
    bool made = atomic_file_open(stem, 0600, &s->file, NULL) == ST_OK;
    snprintf(path, sizeof s->request.path, "%s", made ? s->file.temp : "");
    return path[0];
}

static void remove_file(struct share *s)
{
    if (!s->request.path[0]) return;
    atomic_file_discard(&s->file);
    s->request.path[0] = '\0';
}

static enum status ask(const struct prep *p, struct share *s, struct error *err)
{
    const struct prepare_crew *crew = p->opt->crew;
    const struct share_request *r = &s->request;
    struct buffer out = {0};
    if (!make_file(p, s)) return ST_OK;
    buffer_add(&out, r, sizeof *r);
    for (size_t i = r->from.file; i < raw_position_files(&r->to); i++) {
        const struct share_wish wish = {p->taken ? taken_pieces(p->taken, i) : 0,
                                        p->inputs->v[i].is_new};
        buffer_add(&out, &wish, sizeof wish);
    }
    enum status st =
        out.failed ? mem_error(err, "request to a worker", out.n)
                   : crew->ask(crew->arg, s->worker, (struct text){out.text, out.n}, err);
    buffer_close(&out);
    s->asked = st == ST_OK;
    return st;
}

static enum status hear(const struct prep *p, struct share *s, struct parcel_reader *out,
                        struct error *err)
{
    const struct prepare_crew *crew = p->opt->crew;
    struct text answer = {0};
    enum status st = s->asked ? crew->hear(crew->arg, s->worker, &answer, err) : ST_OK;
    s->asked = false;
    *out = (struct parcel_reader){.at = answer.s, .left = answer.n};
    return st;
}

/* ---- taking ---- */

static enum status take_rows(struct prep *p, const struct share *s, uint64_t n_pieces,
                             struct parcel_reader *r, struct error *err)
{
    struct share_file file;
    size_t bytes = n_pieces * sizeof(struct share_piece);
    TRY(share_file_open(&file, s->request.path, O_RDONLY, err));
    void *pieces = buffer_extend(&file.pieces, bytes);
    if (!pieces) return share_file_close(&file, mem_error(err, file.path, bytes), err);
    parcel_get(r, pieces, bytes);
    file.first = raw_chunks_pass(p->pieces, n_pieces);
    p->from_worker = &file;
    enum status st = prepare_pieces(p, err);
    p->from_worker = NULL;
    buffer_close(&file.pieces);
    return share_file_close(&file, st, err);
}

static void take_files(struct prep *p, const struct share *s, struct parcel_reader *r)
{
    for (size_t i = s->request.from.file; i < raw_position_files(&s->request.to); i++) {
        struct input_file *f = &p->inputs->v[i];
        struct share_result result;
        parcel_get(r, &result, sizeof result);
        p->files[i].n_ignored += result.n_ignored;
        if (!f->is_new) continue;
        f->hash = result.hash;
        f->bytes = result.bytes;
        f->is_new = false;
    }
}

static enum status take_remarks(struct prep *p, const struct share_answer *a,
                                struct parcel_reader *r, struct error *err)
{
    struct feature_note *notes = p->scratch->notes, note;
    TRY(raw_ignore(p->raw, NULL, 0, a->ignored_values, err));
    for (size_t i = 0; i < a->ignored_names; i++) {
        uint64_t hash = parcel_get_number(r);
        TRY(raw_ignore(p->raw, &hash, 1, 0, err));
    }
    for (size_t c = 0; notes && c < p->schema->plan->n_columns; c++) {
        parcel_get(r, &note, sizeof note);
        if (!notes[c].text[0]) notes[c] = note;
    }
    return ST_OK;
}

/* Why the worker's rows cannot be used; NULL: they can. */
static const char *objection(const struct prep *p, const struct share *s,
                             const struct share_answer *a,
                             const struct parcel_reader *rest)
{
    struct source_hash own;
    if (p->rest.n) return "the part begins inside a multi-line row";
    if (!a->n_pieces)
        return rest->left && !rest->at[rest->left - 1] ? rest->at
                                                       : "the worker returned no rows";
    bool same = share_signature(p, &s->request, &own, NULL) == ST_OK &&
                own.a == a->signature.a && own.b == a->signature.b;
    return same ? NULL
                : "the worker sees different input files (size, modification time or "
                  "contents)";
}

static enum status take(struct prep *p, struct share *s, struct error *err)
{
    struct parcel_reader r;
    struct share_answer answer;
    uint64_t before = p->rows;
    raw_chunks_range(p->pieces, &s->request.from, &s->request.to);
    if (!s->asked) return prepare_pieces(p, err);
    TRY(hear(p, s, &r, err));
    parcel_get(&r, &answer, sizeof answer);
    const char *why = objection(p, s, &answer, &r);
    if (why) {
        log_line(LOG_INFO, "prepare",
                 "the leader parses worker %zu's part of the input itself: %s", s->worker,
                 why);
        remove_file(s);
        return prepare_pieces(p, err);
    }
    TRY(take_rows(p, s, answer.n_pieces, &r, err));
    remove_file(s);
    take_files(p, s, &r);
    TRY(take_remarks(p, &answer, &r, err));
    if (r.failed)
        return error_set(err, ST_PEER,
                         "the reply of worker %zu about its prepared rows is truncated",
                         s->worker);
    log_line(LOG_INFO, "prepare", "worker %zu has read %" PRIu64 " rows", s->worker,
             p->rows - before);
    return ST_OK;
}

/* ---- all shares ---- */

static enum status lead(struct prep *p, struct raw_position *cuts, struct share *shares,
                        struct error *err)
{
    size_t n_cuts = p->opt->crew->n_workers, n = 0;
    TRY(share_plan(p, cuts, &n_cuts, err));
    for (size_t i = 0; i < n_cuts; i++) {
        if (cuts[i].file == cuts[i + 1].file && cuts[i].offset == cuts[i + 1].offset)
            continue;
        shares[n] = (struct share){.worker = n, .request = {cuts[i], cuts[i + 1], ""}};
        n++;
    }
    if (n > 1) atomic_file_sweep(p->schema->settings->data.cache);
    for (size_t i = 1; i < n; i++) TRY(ask(p, &shares[i], err));
    for (size_t i = 0; i < n; i++) TRY(take(p, &shares[i], err));
    return ST_OK;
}

/* After a failure workers stop, as their files are gone, and no answer is left unread. */
static enum status dismiss(const struct prep *p, struct share *shares, size_t n,
                           enum status st, struct error *err)
{
    struct parcel_reader unused;
    for (size_t i = 0; i < n; i++) remove_file(&shares[i]);
    for (size_t i = 0; i < n && st != ST_PEER; i++)
        TRY(hear(p, &shares[i], &unused, err));
    return st;
}

enum status share_lead(struct prep *p, struct error *err)
{
    size_t n = p->opt->crew->n_workers;
    struct raw_position *cuts = mem_array(n + 1, sizeof *cuts);
    struct share *shares = mem_zeroed(n, sizeof *shares);
    enum status st = cuts && shares
                         ? dismiss(p, shares, n, lead(p, cuts, shares, err), err)
                         : mem_error(err, "shares of workers", n * sizeof *shares);
    mem_free(cuts);
    mem_free(shares);
    return st;
}
