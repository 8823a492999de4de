#include "serve/export/bundle_write.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/os/full_io.h"
#include "common/base/os/scratch.h"
#include "common/base/os/shared_file.h"
#include "common/config/tree/flow.h"
#include "common/base/os/file.h"
#include "serve/infer/bundle_layout.h"

enum { PIECE_BYTES = 1 << 20, DIRECT_BYTES = 256 << 10 /* or more are written without a copy */ };

/* A section while it is being filled. */
struct filling {
    struct hash_stream *hash;
    unsigned char *buffer; /* at most PIECE_BYTES, from `written` on */
    size_t n;
    uint64_t written;
    /* Of a section whose pieces have checksums. */
    const struct bundle_section *checks;
    uint32_t *sums;       /* [checks->rows] */
    unsigned char *piece; /* [BUNDLE_PIECE] the n_piece bytes of a piece that is not complete */
    size_t n_sums, n_piece;
};

struct bundle_writer {
    int fd;
    const char *path, *head;
    struct bundle_plan *plan;
    struct filling *filling; /* [plan->n] */
    size_t header_bytes;
    uint64_t file_bytes;
};

/* ---- plan ---- */

void bundle_plan_close(struct bundle_plan *p)
{
    mem_free(p->sections);
    arena_close(&p->arena);
}

enum status bundle_plan_add(struct bundle_plan *p, const char *name, enum section_type type,
                            size_t rows, size_t cols, struct error *err)
{
    if (p->n == BUNDLE_MAX_SECTIONS)
        return error_set(err, ST_CANTCREATE, "%s: a bundle can hold at most %d sections", name, BUNDLE_MAX_SECTIONS);
    if (!bundle_good_name(name)) return error_set(err, ST_CANTCREATE,
            "'%s' is not a valid name for a bundle section, which has at most %d bytes, 255 between slashes, "
            "and no control characters", name, BUNDLE_MAX_NAME);
    TRY(ARRAY_NEED(p->sections, p->max, p->n + 1, "sections of the bundle", err));
    char *copy = arena_strdup(&p->arena, name);
    if (!copy) return mem_error(err, name, strlen(name));
    p->sections[p->n++] = (struct bundle_section){.name = copy, .type = type, .rows = rows, .cols = cols};
    return ST_OK;
}

enum status bundle_plan_put(struct bundle_plan *p, const char *name, enum section_type type, size_t rows, size_t cols,
                            const void *data, struct error *err)
{
    TRY(bundle_plan_add(p, name, type, rows, cols, err));
    p->sections[p->n - 1].data = data;
    return ST_OK;
}

enum status bundle_plan_checks(struct bundle_plan *p, struct error *err)
{
    const struct bundle_section *s = &p->sections[p->n - 1];
    char name[sizeof BUNDLE_CHECKS + BUNDLE_MAX_NAME];
    uint64_t bytes;
    if (!bundle_section_bytes(s, &bytes)) return error_set(err, ST_CANTCREATE, "section %s is too large", s->name);
    snprintf(name, sizeof name, BUNDLE_CHECKS "%s", s->name);
    return bundle_plan_add(p, name, SECTION_U32, bundle_most_pieces(bytes), 0, err);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct bundle_section *)a)->name, ((const struct bundle_section *)b)->name);
}

static struct bundle_section *plan_find(const struct bundle_plan *p, const char *name)
{
    struct bundle_section key = {.name = name};
    return bsearch(&key, p->sections, p->n, sizeof key, by_name);
}

/* ---- header ---- */

static enum status header_text(const struct bundle_writer *w, const char *id, char **out,
                               struct error *err)
{
    struct buffer b = {0};
    buffer_printf(&b, BUNDLE_HEAD "%s\", ", id);
    buffer_puts(&b, w->head);
    buffer_puts(&b, ",\n\"sections\": [");
    for (size_t i = 0; i < w->plan->n; i++) {
        const struct bundle_section *s = &w->plan->sections[i];
        buffer_puts(&b, i ? ",\n[" : "\n[");
        flow_put_string(&b, s->name);
        buffer_printf(&b, ", \"%s\", %zu, %zu, \"%016" PRIx64 "\"]", section_type_name(s->type), s->rows,
                      s->cols, s->checksum);
    }
    buffer_puts(&b, "]}\n");
    return buffer_take(&b, out, err);
}

/* The contents' name: of everything that the header says but the id itself. */
static enum status make_id(const struct bundle_writer *w, char id[BUNDLE_ID], struct error *err)
{
    static const char blank[] = "00000000000000000000000000000000";
    char *text;
    TRY(header_text(w, blank, &text, err));
    bool made = bundle_header_id(text, strlen(text), id);
    mem_free(text);
    return made ? ST_OK : error_set(err, ST_INTERNAL, "%s: the bundle's header has no id", w->path);
}

static enum status place_sections(struct bundle_writer *w, struct error *err)
{
    char *text, id[BUNDLE_ID];
    struct bundle_plan *p = w->plan;
    if (p->n) qsort(p->sections, p->n, sizeof *p->sections, by_name);
    TRY(make_id(w, id, err)); /* as long as the last one */
    TRY(header_text(w, id, &text, err));
    w->header_bytes = strlen(text);
    mem_free(text);
    if (w->header_bytes > BUNDLE_MAX_HEADER)
        return error_set(err, ST_CANTCREATE, "%s: the bundle's header would exceed the limit of 256 MiB", w->path);
    uint64_t at = bundle_align(BUNDLE_PREFIX + w->header_bytes);
    for (size_t i = 0; i < p->n; i++) {
        struct bundle_section *s = &p->sections[i];
        if (i && !strcmp(s[-1].name, s->name))
            return error_set(err, ST_CANTCREATE, "%s: section %s is defined twice", w->path, s->name);
        if (!bundle_section_bytes(s, &s->bytes) || __builtin_add_overflow(at, s->bytes, &at) || at > INT64_MAX / 2)
            return error_set(err, ST_CANTCREATE, "%s: section %s is too large", w->path, s->name);
        s->offset = at - s->bytes;
        at = bundle_align(at);
    }
    w->file_bytes = at;
    return ST_OK;
}

/* ---- bytes ---- */

static enum status failed(const struct bundle_writer *w, const char *what, struct error *err)
{
    int why = errno;
    error_set(err, ST_IO, "%s: cannot %s it: %s", w->path, what, strerror(why));
    return file_hint(err, ST_IO, why);
}

static enum status write_at(const struct bundle_writer *w, uint64_t at, const void *data,
                            size_t bytes, struct error *err)
{
    if (full_write(w->fd, data, bytes, at) < bytes) return failed(w, "write", err);
    return ST_OK;
}

static void filling_close(struct filling *f)
{
    hash_stream_destroy(f->hash);
    mem_free(f->buffer);
    mem_free(f->sums);
    mem_free(f->piece);
    *f = (struct filling){.written = f->written};
}

/* The next n bytes of the section. */
static void sum_pieces(const struct bundle_section *s, struct filling *f, const unsigned char *data, size_t n)
{
    for (uint64_t at = s->offset + f->written, end = at + n; at < end;) {
        uint64_t piece_end = (at / BUNDLE_PIECE + 1) * BUNDLE_PIECE;
        size_t taken = (size_t)((end < piece_end ? end : piece_end) - at);
        memcpy(f->piece + f->n_piece, data, taken);
        f->n_piece += taken;
        data += taken;
        at += taken;
        if (at < piece_end && at < s->offset + s->bytes) continue;
        f->sums[f->n_sums++] = bundle_piece_sum(f->piece, f->n_piece);
        f->n_piece = 0;
    }
}

static enum status write_next(const struct bundle_writer *w, const struct bundle_section *s, struct filling *f,
                              const void *data, size_t bytes, struct error *err)
{
    TRY(write_at(w, s->offset + f->written, data, bytes, err));
    hash_stream_add(f->hash, data, bytes);
    if (f->checks) sum_pieces(s, f, data, bytes);
    f->written += bytes;
    return ST_OK;
}

static enum status flush(struct bundle_writer *w, const struct bundle_section *s,
                         struct filling *f, struct error *err)
{
    TRY(write_next(w, s, f, f->buffer, f->n, err));
    f->n = 0;
    return ST_OK;
}

static enum status begin(const struct bundle_writer *w, const struct bundle_section *s, struct filling *f,
                         struct error *err)
{
    char name[sizeof BUNDLE_CHECKS + BUNDLE_MAX_NAME];
    f->hash = hash_stream_create();
    f->buffer = mem_alloc(s->bytes < PIECE_BYTES ? s->bytes : PIECE_BYTES);
    if (!f->hash || !f->buffer) return mem_error(err, w->path, PIECE_BYTES);
    snprintf(name, sizeof name, BUNDLE_CHECKS "%s", s->name);
    f->checks = plan_find(w->plan, name);
    if (!f->checks) return ST_OK;
    f->sums = mem_zeroed(bundle_most_pieces(s->bytes), sizeof *f->sums);
    f->piece = mem_alloc(BUNDLE_PIECE);
    return f->sums && f->piece ? ST_OK : mem_error(err, w->path, f->checks->bytes);
}

enum status bundle_writer_add(struct bundle_writer *w, const char *name, const void *data,
                              size_t bytes, struct error *err)
{
    struct bundle_section *s = plan_find(w->plan, name);
    if (!s) return error_set(err, ST_INTERNAL, "%s: section %s was written without being declared", w->path, name);
    struct filling *f = &w->filling[s - w->plan->sections];
    if (bytes > s->bytes - f->written - f->n)
        return error_set(err, ST_INTERNAL, "%s: section %s got more bytes than were declared", w->path, name);
    if (!f->hash && f->written < s->bytes) TRY(begin(w, s, f, err));
    if (bytes >= DIRECT_BYTES && !f->n) {
        TRY(write_next(w, s, f, data, bytes, err));
        bytes = 0;
    }
    const unsigned char *from = data;
    while (bytes) {
        size_t room = PIECE_BYTES - f->n, n = bytes < room ? bytes : room;
        memcpy(f->buffer + f->n, from, n);
        f->n += n;
        from += n;
        bytes -= n;
        if (f->n == PIECE_BYTES) TRY(flush(w, s, f, err));
    }
    if (!f->hash || f->written + f->n < s->bytes) return ST_OK;
    TRY(flush(w, s, f, err));
    s->checksum = hash_stream_value(f->hash);
    if (f->checks) TRY(bundle_writer_add(w, f->checks->name, f->sums, bundle_most_pieces(s->bytes) * sizeof *f->sums, err));
    filling_close(f);
    return ST_OK;
}

/* ---- the whole ---- */

static enum status open_file(struct bundle_writer *w, struct error *err)
{
    w->fd = shared_file_create(w->path, O_WRONLY | O_EXCL | O_CLOEXEC, 0666);
    if (w->fd < 0)
        return error_set(err, ST_CANTCREATE, "%s: cannot create it: %s", w->path, strerror(errno));
    /* What is between sections reads as 0; a full disk shows now. */
    int why = posix_fallocate(w->fd, 0, (off_t)w->file_bytes);
    if (!why) return ST_OK;
    errno = why;
    return failed(w, "reserve disk space for", err);
}

static enum status start(struct bundle_writer *w, struct error *err)
{
    TRY(place_sections(w, err));
    TRY(open_file(w, err));
    for (size_t i = 0; i < w->plan->n; i++) {
        struct bundle_section *s = &w->plan->sections[i];
        if (!s->bytes) s->checksum = hash_bytes("", 0, 0);
        if (s->data) TRY(bundle_writer_add(w, s->name, s->data, s->bytes, err));
    }
    return ST_OK;
}

static enum status finish(struct bundle_writer *w, char id[BUNDLE_ID], struct error *err)
{
    for (size_t i = 0; i < w->plan->n; i++)
        if (w->filling[i].written < w->plan->sections[i].bytes)
            return error_set(err, ST_INTERNAL, "%s: section %s got fewer bytes than were declared", w->path,
                             w->plan->sections[i].name);
    char *text;
    TRY(make_id(w, id, err));
    TRY(header_text(w, id, &text, err));
    struct bundle_prefix p = {.version = w->plan->shares ? BUNDLE_VERSION_SHARED : BUNDLE_VERSION,
                              .header_bytes = w->header_bytes,
                              .header_checksum = hash_bytes(text, w->header_bytes, 0),
                              .file_bytes = w->file_bytes};
    memcpy(p.magic, bundle_magic, sizeof p.magic);
    enum status st = write_at(w, BUNDLE_PREFIX, text, w->header_bytes, err);
    mem_free(text);
    if (st == ST_OK) st = write_at(w, 0, &p, sizeof p, err);
    if (st == ST_OK && !scratch_sync_unless_declared(w->fd, w->path)) st = failed(w, "sync", err);
    return st;
}

enum status bundle_write(const char *path, struct bundle_plan *plan, const char *head, bundle_fill *fill,
                         const void *arg, struct stored_part *out, struct error *err)
{
    struct bundle_writer w = {.fd = -1, .path = path, .head = head, .plan = plan};
    w.filling = mem_zeroed(plan->n + 1, sizeof *w.filling);
    if (!w.filling) return mem_error(err, path, plan->n * sizeof *w.filling);
    enum status st = start(&w, err);
    if (st == ST_OK) st = fill(arg, &w, err);
    if (st == ST_OK) st = finish(&w, out->id, err);
    out->bytes = w.file_bytes;
    bool is_created = w.fd >= 0;
    if (is_created && close(w.fd) && st == ST_OK) st = failed(&w, "close", err);
    if (is_created && st != ST_OK) unlink(path);
    for (size_t i = 0; i < plan->n; i++) filling_close(&w.filling[i]);
    mem_free(w.filling);
    return st;
}
