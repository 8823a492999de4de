#include "data/raw/raw_chunks.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "data/raw/raw.h"
#include "data/raw/convert/raw_convert.h"
#include "data/raw/io/source_readahead.h"
#include "data/raw/io/source_lines.h"

enum { PIECE_BYTES = 512 << 10, READ_AT_ONCE = AHEAD_AT_ONCE, LOOK_BACK = 64 << 10 };

/* What is wanted of a file beside its text. */
struct piece_file {
    uint64_t bytes;
    size_t stands, stood; /* pieces without text, and how many were given out */
    bool hash;
    struct source_hash hashed;
    struct stat before;
    struct source_file *file;   /* open, or NULL */
    struct source_ahead *ahead; /* reads it, or NULL */
};

struct raw_chunks {
    pthread_mutex_t lock;
    struct raw_form form;
    size_t piece_bytes;
    const char **files;
    struct piece_file *about; /* [n_files] */
    size_t n_files, next_file;
    struct raw_place from, to;  /* what is read */
    size_t n_ahead;             /* files that are unpacked at once */
    struct piece_file *current; /* next_file - 1; NULL between files */
    struct raw_chunk text; /* what was read and is not given out yet, as the next piece */
    uint64_t done_before, total;
};

void raw_chunk_close(struct raw_chunk *piece)
{
    mem_free(piece->bytes);
    *piece = (struct raw_chunk){0};
}

static enum status reserve(struct raw_chunk *piece, size_t n, struct error *err)
{
    return ARRAY_NEED(piece->bytes, piece->max, n, "input text", err);
}

enum status raw_chunk_prepend(struct raw_chunk *piece, const char *bytes, size_t n,
                              uint64_t line, struct error *err)
{
    TRY(reserve(piece, piece->n + n, err));
    memmove(piece->bytes + n, piece->bytes, piece->n);
    if (n) memcpy(piece->bytes, bytes, n);
    piece->n += n;
    piece->line = line;
    return ST_OK;
}

/* ---- opening ---- */

enum status raw_chunks_open(const struct source_cfg *source, size_t piece_bytes,
                            struct raw_chunks **out, struct error *err)
{
    struct raw_chunks *p = mem_zeroed(1, sizeof *p);
    if (!p) return mem_error(err, "input files", sizeof *p);
    pthread_mutex_init(&p->lock, NULL);
    p->piece_bytes = piece_bytes ? piece_bytes : PIECE_BYTES;
    enum status st = raw_expand(source, &p->files, &p->n_files, err);
    if (st == ST_OK) st = raw_convert_form(source, p->files, p->n_files, &p->form, err);
    if (st == ST_OK && !(p->about = mem_zeroed(p->n_files, sizeof *p->about)))
        st = mem_error(err, "input files", p->n_files * sizeof *p->about);
    if (st != ST_OK) {
        raw_chunks_close(p);
        return st;
    }
    for (size_t i = 0; i < p->n_files; i++)
        p->total += p->about[i].bytes = raw_convert_bytes(source, p->files[i]);
    p->to.file = p->n_files;
    *out = p;
    return ST_OK;
}

static void close_file(struct piece_file *f)
{
    source_ahead_stop(f->ahead);
    source_file_close(f->file);
    f->ahead = NULL;
    f->file = NULL;
}

void raw_chunks_close(struct raw_chunks *p)
{
    if (!p) return;
    for (size_t i = 0; p->about && i < p->n_files; i++) close_file(&p->about[i]);
    raw_chunk_close(&p->text);
    mem_free(p->files);
    mem_free(p->about);
    pthread_mutex_destroy(&p->lock);
    mem_free(p);
}

/* ---- what is wanted of files ---- */

size_t raw_chunks_files(const struct raw_chunks *p, const char *const **paths)
{
    *paths = p->files;
    return p->n_files;
}

void raw_chunks_leave_out(struct raw_chunks *p, size_t file, size_t n)
{
    p->about[file].stands = n;
}

void raw_chunks_read_ahead(struct raw_chunks *p, size_t n_files)
{
    p->n_ahead = n_files;
}

void raw_chunks_hash(struct raw_chunks *p, size_t file)
{
    p->about[file].hash = true;
}

void raw_chunks_hashed(const struct raw_chunks *p, size_t file, struct source_hash *hash,
                       uint64_t *bytes, struct stat *before)
{
    *hash = p->about[file].hashed;
    *bytes = p->about[file].bytes;
    *before = p->about[file].before;
}

/* ---- ranges ---- */

size_t raw_place_files(const struct raw_place *place)
{
    return place->file + (place->offset > 0);
}

void raw_chunks_range(struct raw_chunks *p, const struct raw_place *from,
                      const struct raw_place *to)
{
    p->from = *from;
    p->to = *to;
    p->next_file = from->file;
}

uint64_t raw_chunks_pass(struct raw_chunks *p, uint64_t n)
{
    p->done_before = p->to.offset;
    for (size_t i = 0; i < p->to.file; i++) p->done_before += p->about[i].bytes;
    p->text.index += n;
    return p->text.index - n;
}

size_t raw_chunks_size(const struct raw_chunks *p)
{
    return p->piece_bytes;
}

/* ---- reading ---- */

/* A line that is longer than any accepted one keeps one byte more than those may have, so that
 * it is seen to be too long; the rest of it is left out, up to its end. */
static void shorten(struct raw_chunk *text, size_t line)
{
    if (text->n - line > SOURCE_LINE_MAX + 1) text->n = line + SOURCE_LINE_MAX + 1;
}

static enum status read_some(struct piece_file *f, char *to, size_t *n,
                             const char **damage, struct error *err)
{
    return f->ahead ? source_ahead_read(f->ahead, to, n, damage, err)
                    : source_file_read(f->file, to, READ_AT_ONCE, n, damage, err);
}

/* Read until there are enough bytes and a line end among them, or the file ends. */
static enum status fill(struct raw_chunks *p, struct error *err)
{
    struct raw_chunk *text = &p->text;
    const char *damage = NULL;
    const char *end = text->n ? memrchr(text->bytes, '\n', text->n) : NULL;
    size_t line =
        end ? (size_t)(end - text->bytes) + 1 : 0; /* where the last line begins */
    while (!text->last && (text->n < p->piece_bytes || !line)) {
        size_t n, before = text->n;
        TRY(reserve(text, before + READ_AT_ONCE, err));
        TRY(read_some(p->current, text->bytes + before, &n, &damage, err));
        if (!n) {
            text->last = true;
            snprintf(text->damage, sizeof text->damage, "%s", damage ? damage : "");
            return ST_OK;
        }
        end = memchr(text->bytes + before, '\n', n);
        if (end && before - line > SOURCE_LINE_MAX) {
            /* What was cut off before goes on to here. */
            size_t skipped = (size_t)(end - text->bytes) - before;
            memmove(text->bytes + before, end, n - skipped);
            n -= skipped;
        }
        text->n += n;
        end = memrchr(text->bytes + before, '\n', n);
        if (end) line = (size_t)(end - text->bytes) + 1;
        shorten(text, line);
    }
    return ST_OK;
}

size_t raw_chunk_count(const char *s, size_t n, char what)
{
    size_t total = 0, i = 0;
    for (; i + 128 <= n; i += 128) {
        uint8_t some = 0; /* at most 128: fits, and is added up in vectors */
        for (size_t j = 0; j < 128; j++) some = (uint8_t)(some + (s[i + j] == what));
        total += some;
    }
    for (; i < n; i++) total += s[i] == what;
    return total;
}

/* Behind the first line that ends at piece_bytes or later; better behind an earlier one, when
 * it is near and has an even number of quotes before it. */
static size_t choose_cut(const struct raw_chunks *p)
{
    const struct raw_chunk *text = &p->text;
    if (text->n <= p->piece_bytes && text->last) return text->n;
    size_t from = text->n < p->piece_bytes ? text->n - 1 : p->piece_bytes - 1;
    const char *end = memchr(text->bytes + from, '\n', text->n - from);
    if (!end) end = memrchr(text->bytes, '\n', from);
    if (!end) return text->n;
    size_t cut = (size_t)(end - text->bytes) + 1,
           n_quotes = raw_chunk_count(text->bytes, cut, '"');
    for (size_t i = cut; i > 0 && cut - i < LOOK_BACK; i--) {
        char c = text->bytes[i - 1];
        if (c == '"') n_quotes--;
        if (c == '\n' && n_quotes % 2 == 0) return i;
    }
    return cut;
}

static enum status open_file(struct raw_chunks *p, size_t i, struct error *err)
{
    const char *path;
    struct piece_file *f = &p->about[i];
    if (f->file || f->stands) return ST_OK;
    uint64_t begin = i == p->from.file ? p->from.offset : 0;
    uint64_t end = i == p->to.file ? p->to.offset : UINT64_MAX;
    bool whole = !begin && end == UINT64_MAX;
    f->hash &= whole;
    TRY(raw_convert_path(&p->form, p->files[i], &path, err));
    if (f->hash && stat(path, &f->before))
        return error_set(err, ST_NOINPUT, "%s: %s", path, strerror(errno));
    TRY(source_file_open(path, p->form.source.encoding, &f->file, err));
    enum status st = f->hash ? source_file_hash(f->file, err) : ST_OK;
    if (!whole) st = source_file_range(f->file, begin, end, err);
    if (st == ST_OK && p->n_ahead && source_file_is_packed(f->file))
        st = source_ahead_start(f->file, &f->ahead, err);
    if (st != ST_OK) close_file(f);
    return st;
}

static enum status begin_file(struct raw_chunks *p, struct error *err)
{
    size_t i = p->next_file;
    TRY(open_file(p, i, err));
    p->current = &p->about[i];
    /* What is wrong with a later file is said when its turn comes. */
    for (size_t k = 1; k < p->n_ahead && i + k < raw_place_files(&p->to); k++)
        if (open_file(p, i + k, NULL) != ST_OK) break;
    p->text.path = p->files[i];
    p->text.file = p->next_file++;
    p->text.first = i != p->from.file || !p->from.offset;
    p->text.last = false;
    p->text.line = p->text.first ? 1 : p->from.line;
    p->text.n = 0;
    p->text.damage[0] = '\0';
    return ST_OK;
}

/* A piece in the place of text that nobody needs. */
static void stand_in(struct raw_chunks *p, struct raw_chunk *piece)
{
    struct piece_file *about = &p->about[p->next_file];
    char *bytes = piece->bytes;
    size_t max = piece->max, n = ++about->stood;
    *piece = (struct raw_chunk){.index = p->text.index++,
                                .file = p->next_file,
                                .path = p->files[p->next_file],
                                .bytes = bytes,
                                .max = max,
                                .line = 1,
                                .first = n == 1,
                                .last = n == about->stands,
                                .stands = n};
    p->done_before +=
        about->bytes * n / about->stands - about->bytes * (n - 1) / about->stands;
    p->next_file += piece->last;
}

static enum status end_file(struct raw_chunks *p, struct error *err)
{
    struct piece_file *f = p->current;
    source_ahead_stop(f->ahead);
    f->ahead = NULL;
    if (f->hash) TRY(source_file_hashed(f->file, &f->hashed, &f->bytes, err));
    p->done_before += source_file_bytes_in(f->file);
    close_file(f);
    p->current = NULL;
    return ST_OK;
}

static enum status next(struct raw_chunks *p, struct raw_chunk *piece, bool *got,
                        struct error *err)
{
    struct raw_chunk *text = &p->text;
    piece->index = text->index;
    *got = false;
    if (!p->current) {
        if (p->next_file >= raw_place_files(&p->to)) return ST_OK;
        if (p->about[p->next_file].stands) {
            stand_in(p, piece);
            *got = true;
            return ST_OK;
        }
        TRY(begin_file(p, err));
    }
    TRY(fill(p, err));
    size_t cut = choose_cut(p);
    TRY(reserve(piece, cut, err));
    struct raw_chunk to = *text;
    to.bytes = piece->bytes;
    to.max = piece->max;
    to.n = cut;
    bool ended = text->last && cut == text->n;
    to.last = ended && to.file != p->to.file;
    if (cut) memcpy(to.bytes, text->bytes, cut);
    *piece = to;
    text->index++;
    text->first = false;
    text->line += raw_chunk_count(to.bytes, cut, '\n');
    text->n -= cut;
    if (text->n) memmove(text->bytes, text->bytes + cut, text->n);
    if (ended) TRY(end_file(p, err));
    *got = true;
    return ST_OK;
}

enum status raw_chunks_next(struct raw_chunks *p, struct raw_chunk *piece, bool *got,
                            struct error *err)
{
    pthread_mutex_lock(&p->lock);
    enum status st = next(p, piece, got, err);
    if (st != ST_OK) p->next_file = p->n_files; /* nothing more after a failure */
    if (st != ST_OK && p->current) {
        close_file(p->current);
        p->current = NULL;
    }
    pthread_mutex_unlock(&p->lock);
    return st;
}

static uint64_t bytes_in(const struct piece_file *f)
{
    return f->ahead ? source_ahead_bytes_in(f->ahead) : source_file_bytes_in(f->file);
}

void raw_chunks_progress(struct raw_chunks *p, uint64_t *done, uint64_t *total)
{
    pthread_mutex_lock(&p->lock);
    *done = p->done_before + (p->current ? bytes_in(p->current) : 0);
    if (*done > p->total) *done = p->total;
    *total = p->total;
    pthread_mutex_unlock(&p->lock);
}
