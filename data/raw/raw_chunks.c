/* Reads a source's files in order and splits their text at line ends. */
#include "data/raw/raw_chunks.h"

#include <assert.h>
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

enum { CHUNK_BYTES = 512 << 10, READ_AT_ONCE = READAHEAD_BLOCK, LOOK_BACK = 64 << 10 };

/* The state of one file. */
struct chunk_file {
    uint64_t bytes;
    size_t n_placeholders,
        n_issued; /* chunks in place of its text, and how many were returned */
    bool hash;
    struct source_hash hashed;
    struct stat before;
    struct source_file *file;       /* open, or NULL */
    struct source_readahead *ahead; /* reads it, or NULL */
};

struct raw_chunks {
    pthread_mutex_t lock;
    struct raw_form form;
    size_t chunk_bytes;
    const char **files;
    struct chunk_file *states; /* [n_files] */
    size_t n_files, next_file;
    struct raw_position from, to; /* the range to read */
    size_t n_ahead;               /* files that are decompressed at once */
    struct chunk_file *current;   /* next_file - 1; NULL between files */
    struct raw_chunk text;        /* text that was read but not returned yet */
    uint64_t done_before, total;
};

void raw_chunk_close(struct raw_chunk *chunk)
{
    mem_free(chunk->bytes);
    *chunk = (struct raw_chunk){0};
}

static enum status reserve(struct raw_chunk *chunk, size_t n, struct error *err)
{
    return ARRAY_NEED(chunk->bytes, chunk->capacity, n, "input text", err);
}

enum status raw_chunk_prepend(struct raw_chunk *chunk, const char *bytes, size_t n,
                              uint64_t line, struct error *err)
{
    TRY(reserve(chunk, chunk->n + n, err));
    memmove(chunk->bytes + n, chunk->bytes, chunk->n);
    if (n) memcpy(chunk->bytes, bytes, n);
    chunk->n += n;
    chunk->line = line;
    return ST_OK;
}

/* ---- opening ---- */

enum status raw_chunks_open(const struct source_cfg *source, size_t chunk_bytes,
                            struct raw_chunks **out, struct error *err)
{
    struct raw_chunks *p = mem_zeroed(1, sizeof *p);
    if (!p) return mem_error(err, "input files", sizeof *p);
    pthread_mutex_init(&p->lock, NULL);
    p->chunk_bytes = chunk_bytes ? chunk_bytes : CHUNK_BYTES;
    enum status st = raw_expand(source, &p->files, &p->n_files, err);
    if (st == ST_OK) st = raw_convert_form(source, p->files, p->n_files, &p->form, err);
    if (st == ST_OK && !(p->states = mem_zeroed(p->n_files, sizeof *p->states)))
        st = mem_error(err, "input files", p->n_files * sizeof *p->states);
    if (st != ST_OK) {
        raw_chunks_close(p);
        return st;
    }
    for (size_t i = 0; i < p->n_files; i++)
        p->total += p->states[i].bytes = raw_convert_bytes(source, p->files[i]);
    p->to.file = p->n_files;
    *out = p;
    return ST_OK;
}

static void close_file(struct chunk_file *f)
{
    source_readahead_stop(f->ahead);
    source_file_close(f->file);
    f->ahead = NULL;
    f->file = NULL;
}

void raw_chunks_close(struct raw_chunks *p)
{
    if (!p) return;
    for (size_t i = 0; p->states && i < p->n_files; i++) close_file(&p->states[i]);
    raw_chunk_close(&p->text);
    mem_free(p->files);
    mem_free(p->states);
    pthread_mutex_destroy(&p->lock);
    mem_free(p);
}

/* ---- options of files ---- */

size_t raw_chunks_files(const struct raw_chunks *p, const char *const **paths)
{
    *paths = p->files;
    return p->n_files;
}

void raw_chunks_leave_out(struct raw_chunks *p, size_t file, size_t n)
{
    assert(file < p->n_files);
    p->states[file].n_placeholders = n;
}

void raw_chunks_read_ahead(struct raw_chunks *p, size_t n_files)
{
    p->n_ahead = n_files;
}

void raw_chunks_hash(struct raw_chunks *p, size_t file)
{
    assert(file < p->n_files);
    p->states[file].hash = true;
}

void raw_chunks_hashed(const struct raw_chunks *p, size_t file, struct source_hash *hash,
                       uint64_t *bytes, struct stat *before)
{
    assert(file < p->n_files);
    *hash = p->states[file].hashed;
    *bytes = p->states[file].bytes;
    *before = p->states[file].before;
}

/* ---- ranges ---- */

size_t raw_position_files(const struct raw_position *position)
{
    return position->file + (position->offset > 0);
}

void raw_chunks_range(struct raw_chunks *p, const struct raw_position *from,
                      const struct raw_position *to)
{
    assert(!p->current && from->file <= to->file);
    p->from = *from;
    p->to = *to;
    p->next_file = from->file;
}

uint64_t raw_chunks_pass(struct raw_chunks *p, uint64_t n)
{
    p->done_before = p->to.offset;
    for (size_t i = 0; i < p->to.file; i++) p->done_before += p->states[i].bytes;
    p->text.index += n;
    return p->text.index - n;
}

size_t raw_chunks_size(const struct raw_chunks *p)
{
    return p->chunk_bytes;
}

/* ---- reading ---- */

/* Bounds the memory for an overlong line. One byte more than the limit is kept, so
 * that the parser still reports the line as too long. */
static void truncate_long_line(struct raw_chunk *text, size_t line)
{
    if (text->n - line > SOURCE_LINE_MAX + 1) text->n = line + SOURCE_LINE_MAX + 1;
}

static enum status read_some(struct chunk_file *f, char *to, size_t *n,
                             const char **damage, struct error *err)
{
    return f->ahead ? source_readahead_read(f->ahead, to, n, damage, err)
                    : source_file_read(f->file, to, READ_AT_ONCE, n, damage, err);
}

/* Reads until there are enough bytes with a line end among them, or the file ends. */
static enum status fill(struct raw_chunks *p, struct error *err)
{
    struct raw_chunk *text = &p->text;
    const char *damage = NULL;
    const char *end = text->n ? memrchr(text->bytes, '\n', text->n) : NULL;
    size_t line =
        end ? (size_t)(end - text->bytes) + 1 : 0; /* where the last line begins */
    while (!text->last && (text->n < p->chunk_bytes || !line)) {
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
            /* Drops the rest of a truncated line. */
            size_t skipped = (size_t)(end - text->bytes) - before;
            memmove(text->bytes + before, end, n - skipped);
            n -= skipped;
        }
        text->n += n;
        end = memrchr(text->bytes + before, '\n', n);
        if (end) line = (size_t)(end - text->bytes) + 1;
        truncate_long_line(text, line);
    }
    return ST_OK;
}

size_t raw_chunk_count(const char *s, size_t n, char byte)
{
    size_t total = 0, i = 0;
    for (; i + 128 <= n; i += 128) {
        uint8_t some = 0; /* cannot overflow, and the loop vectorises */
        for (size_t j = 0; j < 128; j++) some = (uint8_t)(some + (s[i + j] == byte));
        total += some;
    }
    for (; i < n; i++) total += s[i] == byte;
    return total;
}

/* A chunk ends with the first line that reaches chunk_bytes. A nearby earlier line end
 * is preferred if that makes the number of quotes even, so that no quoted cell is
 * split. */
static size_t choose_length(const struct raw_chunks *p)
{
    const struct raw_chunk *text = &p->text;
    if (text->n <= p->chunk_bytes && text->last) return text->n;
    size_t from = text->n < p->chunk_bytes ? text->n - 1 : p->chunk_bytes - 1;
    const char *end = memchr(text->bytes + from, '\n', text->n - from);
    if (!end) end = memrchr(text->bytes, '\n', from);
    if (!end) return text->n;
    size_t length = (size_t)(end - text->bytes) + 1,
           n_quotes = raw_chunk_count(text->bytes, length, '"');
    for (size_t i = length; i > 0 && length - i < LOOK_BACK; i--) {
        char c = text->bytes[i - 1];
        if (c == '"') n_quotes--;
        if (c == '\n' && n_quotes % 2 == 0) return i;
    }
    return length;
}

static enum status open_file(struct raw_chunks *p, size_t i, struct error *err)
{
    const char *path;
    struct chunk_file *f = &p->states[i];
    if (f->file || f->n_placeholders) return ST_OK;
    uint64_t begin = i == p->from.file ? p->from.offset : 0;
    uint64_t end = i == p->to.file ? p->to.offset : UINT64_MAX;
    bool whole = !begin && end == UINT64_MAX;
    f->hash &= whole;
    TRY(raw_convert_path(&p->form, p->files[i], &path, err));
    if (f->hash && stat(path, &f->before))
        return error_set(err, ST_NOINPUT, "%s: %s", path, strerror(errno));
    TRY(source_file_open(path, p->form.source.encoding, &f->file, err));
    if (path != p->files[i]) source_file_unguard(f->file); /* converted text */
    enum status st = f->hash ? source_file_hash(f->file, UINT64_MAX, err) : ST_OK;
    if (!whole) st = source_file_range(f->file, begin, end, err);
    if (st == ST_OK && p->n_ahead && source_file_is_packed(f->file))
        st = source_readahead_start(f->file, &f->ahead, err);
    if (st != ST_OK) close_file(f);
    return st;
}

static enum status begin_file(struct raw_chunks *p, struct error *err)
{
    size_t i = p->next_file;
    TRY(open_file(p, i, err));
    p->current = &p->states[i];
    /* An error in a later file is reported when that file is reached. */
    for (size_t k = 1; k < p->n_ahead && i + k < raw_position_files(&p->to); k++)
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

/* Returns a placeholder for a file that is not read. */
static void next_placeholder(struct raw_chunks *p, struct raw_chunk *chunk)
{
    struct chunk_file *f = &p->states[p->next_file];
    char *bytes = chunk->bytes;
    size_t capacity = chunk->capacity, n = ++f->n_issued;
    *chunk = (struct raw_chunk){.index = p->text.index++,
                                .file = p->next_file,
                                .path = p->files[p->next_file],
                                .bytes = bytes,
                                .capacity = capacity,
                                .line = 1,
                                .first = n == 1,
                                .last = n == f->n_placeholders,
                                .placeholder = n};
    p->done_before +=
        f->bytes * n / f->n_placeholders - f->bytes * (n - 1) / f->n_placeholders;
    p->next_file += chunk->last;
}

static enum status end_file(struct raw_chunks *p, struct error *err)
{
    struct chunk_file *f = p->current;
    source_readahead_stop(f->ahead);
    f->ahead = NULL;
    if (f->hash) TRY(source_file_hashed(f->file, &f->hashed, &f->bytes, err));
    p->done_before += source_file_bytes_in(f->file);
    close_file(f);
    p->current = NULL;
    return ST_OK;
}

static enum status next(struct raw_chunks *p, struct raw_chunk *chunk, bool *got,
                        struct error *err)
{
    struct raw_chunk *text = &p->text;
    chunk->index = text->index;
    *got = false;
    if (!p->current) {
        if (p->next_file >= raw_position_files(&p->to)) return ST_OK;
        if (p->states[p->next_file].n_placeholders) {
            next_placeholder(p, chunk);
            *got = true;
            return ST_OK;
        }
        TRY(begin_file(p, err));
    }
    TRY(fill(p, err));
    size_t length = choose_length(p);
    TRY(reserve(chunk, length, err));
    struct raw_chunk to = *text;
    to.bytes = chunk->bytes;
    to.capacity = chunk->capacity;
    to.n = length;
    bool ended = text->last && length == text->n;
    to.last = ended && to.file != p->to.file;
    if (length) memcpy(to.bytes, text->bytes, length);
    *chunk = to;
    text->index++;
    text->first = false;
    text->line += raw_chunk_count(to.bytes, length, '\n');
    text->n -= length;
    if (text->n) memmove(text->bytes, text->bytes + length, text->n);
    if (ended) TRY(end_file(p, err));
    *got = true;
    return ST_OK;
}

enum status raw_chunks_next(struct raw_chunks *p, struct raw_chunk *chunk, bool *got,
                            struct error *err)
{
    pthread_mutex_lock(&p->lock);
    enum status st = next(p, chunk, got, err);
    if (st != ST_OK) p->next_file = p->n_files; /* nothing more after a failure */
    if (st != ST_OK && p->current) {
        close_file(p->current);
        p->current = NULL;
    }
    pthread_mutex_unlock(&p->lock);
    return st;
}

static uint64_t bytes_in(const struct chunk_file *f)
{
    return f->ahead ? source_readahead_bytes_in(f->ahead) : source_file_bytes_in(f->file);
}

void raw_chunks_progress(struct raw_chunks *p, uint64_t *done, uint64_t *total)
{
    pthread_mutex_lock(&p->lock);
    *done = p->done_before + (p->current ? bytes_in(p->current) : 0);
    if (*done > p->total) *done = p->total;
    *total = p->total;
    pthread_mutex_unlock(&p->lock);
}
