/* Parsed pieces on their way from a worker to the leader. Ids travel as keys and kept columns
 * as texts or numbers: only the leader gives codes. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "data/prepared/write/share.h"

/* ---- packing ---- */

static void put_text(struct buffer *to, const char *text, size_t n)
{
    uint32_t length = text ? (uint32_t)n : TEXT_MISSING;
    char *at = buffer_extend(to, sizeof length + n);
    if (at) memcpy(at, &length, sizeof length);
    if (at && text) memcpy(at + sizeof length, text, n);
}

static void put_kept(struct buffer *to, const struct kept_rows *k, size_t n)
{
    parcel_put_number(to, k->as_numbers);
    parcel_put_number(to, k->all_numbers);
    if (k->as_numbers && k->all_numbers)
        buffer_add(to, k->numbers, n * sizeof *k->numbers);
    for (size_t i = 0; !k->as_numbers && i < n; i++)
        put_text(to, k->texts[i].s, k->texts[i].n);
}

static void put_rows(struct buffer *to, const struct prep *p,
                     const struct prep_rows *rows)
{
    const struct block *b = rows->fixed;
    parcel_put_number(to, b->n);
    for (int c = 0; c < N_COLUMNS; c++)
        buffer_add(to, b->col[c], b->n * block_row_bytes(&b->shape, c));
    for (size_t i = 0; i < rows->n_ids; i++) {
        const struct id_column *c = &rows->ids[i];
        parcel_put_number(to, c->n);
        buffer_add(to, c->keys, c->n * sizeof *c->keys);
        if (p->schema->features[i].weighted)
            buffer_add(to, c->weights, c->n * sizeof *c->weights);
    }
    for (size_t i = 0; i < p->parts[0].n_aux; i++)
        put_kept(to, &rows->kept[p->parts[0].aux[i]], b->n);
}

static void put_piece(struct buffer *to, const struct prep_thread *t)
{
    const struct skipped *s = &t->skipped;
    parcel_put_number(to, t->piece.file);
    parcel_put_number(to, t->piece.placeholder);
    parcel_put_number(to, t->piece.last);
    buffer_add(to, &t->bad, sizeof t->bad);
    parcel_put_number(to, s->n);
    buffer_add(to, s->at, s->n * sizeof *s->at);
    for (size_t i = 0; i < s->n * t->p->aux.n; i++)
        put_text(to, s->texts[i], strlen(s->texts[i]) + 1);
    put_rows(to, t->p, &t->rows);
}

/* ---- unpacking: texts point into the parcel ---- */

static struct text get_text(struct parcel_reader *r)
{
    uint32_t length;
    parcel_get(r, &length, sizeof length);
    return length == TEXT_MISSING ? (struct text){0}
                                  : (struct text){parcel_view(r, length), length};
}

static void get_kept(struct parcel_reader *r, struct kept_rows *k, size_t n)
{
    k->as_numbers = parcel_get_number(r);
    k->all_numbers = parcel_get_number(r);
    if (k->as_numbers && k->all_numbers)
        parcel_get(r, k->numbers, n * sizeof *k->numbers);
    for (size_t i = 0; !k->as_numbers && i < n; i++) {
        struct text t = get_text(r);
        k->texts[i] = (struct hashed_text){t.s, t.n, t.s ? hash_id(t.s, t.n) : 0};
    }
}

static enum status get_rows(struct parcel_reader *r, const struct prep *p,
                            struct prep_rows *rows, struct error *err)
{
    struct block *b = rows->fixed;
    size_t n = parcel_get_number(r);
    rows_clear(rows);
    TRY(rows_reserve_all(rows, n, err));
    b->n = n;
    for (int c = 0; c < N_COLUMNS; c++)
        parcel_get(r, b->col[c], n * block_row_bytes(&b->shape, c));
    for (size_t i = 0; i < rows->n_ids; i++) {
        struct id_column *c = &rows->ids[i];
        bool weighted = p->schema->features[i].weighted;
        c->n = parcel_get_number(r);
        TRY(id_column_reserve(c, weighted, c->n, err));
        parcel_get(r, c->keys, c->n * sizeof *c->keys);
        if (weighted) parcel_get(r, c->weights, c->n * sizeof *c->weights);
    }
    for (size_t i = 0; i < p->parts[0].n_aux; i++)
        get_kept(r, &rows->kept[p->parts[0].aux[i]], n);
    return ST_OK;
}

static enum status get_piece(struct parcel_reader *r, struct prep_thread *t,
                             struct error *err)
{
    struct skipped *s = &t->skipped;
    t->piece.file = parcel_get_number(r);
    t->piece.placeholder = parcel_get_number(r);
    t->piece.last = parcel_get_number(r);
    parcel_get(r, &t->bad, sizeof t->bad);
    skipped_close(s);
    TRY(skipped_add(s, t->p, 0, parcel_get_number(r), NULL, err));
    parcel_get(r, s->at, s->n * sizeof *s->at);
    for (size_t i = 0; i < s->n * t->p->aux.n; i++) s->texts[i] = get_text(r).s;
    return get_rows(r, t->p, &t->rows, err);
}

/* ---- the file ---- */

static enum status failed(const struct share_file *f, struct error *err)
{
    int why = errno;
    error_set(err, ST_IO, "%s: %s", f->path, strerror(why));
    return file_hint(err, ST_IO, why);
}

static enum status damaged(const struct share_file *f, struct error *err)
{
    error_set(err, ST_IO,
              "%s: the rows that another worker wrote to this temporary file are damaged "
              "or missing",
              f->path);
    return error_hint(err, ST_IO,
                      "check the file system of data.cache, and run the command again");
}

enum status share_file_open(struct share_file *f, const char *path, int flags,
                            struct error *err)
{
    *f = (struct share_file){.path = path, .fd = open(path, flags | O_CLOEXEC)};
    if (f->fd < 0) return failed(f, err);
    pthread_mutex_init(&f->lock, NULL);
    return ST_OK;
}

enum status share_file_close(struct share_file *f, enum status st, struct error *err)
{
    pthread_mutex_destroy(&f->lock);
    return close(f->fd) && st == ST_OK ? failed(f, err) : st;
}

static enum status transfer(const struct share_file *f, const struct share_piece *piece,
                            char *bytes, bool writing, struct error *err)
{
    for (size_t at = 0; at < piece->bytes;) {
        off_t offset = (off_t)(piece->offset + at);
        ssize_t n = writing ? pwrite(f->fd, bytes + at, piece->bytes - at, offset)
                            : pread(f->fd, bytes + at, piece->bytes - at, offset);
        if (n < 0 && errno == EINTR) continue;
        if (n <= 0) return n ? failed(f, err) : damaged(f, err);
        at += (size_t)n;
    }
    return ST_OK;
}

/* Sets the piece's offset. False: no memory. */
static bool take_place(struct share_file *f, uint64_t index, struct share_piece *piece)
{
    size_t end = (index + 1) * sizeof *piece;
    pthread_mutex_lock(&f->lock);
    piece->offset = f->bytes;
    f->bytes += piece->bytes;
    bool ok = end <= f->pieces.n || buffer_extend(&f->pieces, end - f->pieces.n);
    if (ok) memcpy(f->pieces.text + end - sizeof *piece, piece, sizeof *piece);
    pthread_mutex_unlock(&f->lock);
    return ok;
}

enum status share_file_write(struct share_file *f, struct prep_thread *t,
                             struct error *err)
{
    struct buffer *parcel = &t->parcel;
    if (!file_exists(f->path))
        return error_set(err, ST_STOPPED, "the leader has stopped");
    buffer_clear(parcel);
    put_piece(parcel, t);
    struct share_piece piece = {.bytes = parcel->n,
                                .hash = hash_bytes(parcel->text, parcel->n, 0)};
    if (parcel->failed || !take_place(f, t->piece.index, &piece))
        return mem_error(err, "rows for the leader", parcel->n);
    return transfer(f, &piece, parcel->text, true, err);
}

enum status share_file_next(struct share_file *f, struct prep_thread *t, bool *got,
                            struct error *err)
{
    struct share_piece piece;
    pthread_mutex_lock(&f->lock);
    uint64_t i = f->next++;
    pthread_mutex_unlock(&f->lock);
    t->piece.index = f->first + i;
    *got = i < f->pieces.n / sizeof piece;
    if (!*got) return ST_OK;
    memcpy(&piece, f->pieces.text + i * sizeof piece, sizeof piece);
    buffer_clear(&t->parcel);
    char *bytes = buffer_extend(&t->parcel, piece.bytes);
    if (!bytes) return mem_error(err, "rows of another worker", piece.bytes);
    TRY(transfer(f, &piece, bytes, false, err));
    if (hash_bytes(bytes, piece.bytes, 0) != piece.hash) return damaged(f, err);
    struct parcel_reader r = {.at = bytes, .left = piece.bytes};
    TRY(get_piece(&r, t, err));
    return r.failed || r.left ? damaged(f, err) : ST_OK;
}
