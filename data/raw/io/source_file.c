#include "data/raw/io/source_file.h"

#include <string.h>

#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "data/raw/io/source_archive.h"
#include "data/raw/io/source_decode.h"
#include "data/raw/io/source_foreign.h"
#include "data/raw/io/source_input.h"

enum { HEAD = 6 };

struct source_file {
    const char *path;
    struct source_input input;
    bool unguarded;
    struct source_archive *archive; /* NULL: plain */
    uint64_t bytes_in;              /* plain */
    bool at_start;
    enum encoding encoding; /* as configured, until the text shows another */
    bool keeps_encoding;
    struct source_decode *decode; /* NULL while the text needs no conversion */
    bool ended;
    struct source_hashing hashing; /* chunk NULL: nobody asks */
    uint64_t hash_begin, hash_end;
    bool cr; /* lines end with "\r" alone, as on old Macs */
};

/* The first bytes tell the compression; then the file starts again. */
static enum status look_at_head(struct source_file *f, struct error *err)
{
    unsigned char head[HEAD];
    size_t n;
    enum status st = source_input_read(&f->input, 0, head, sizeof head, &n, err);
    /* A file that gives not even its first bytes is no usable input. */
    if (st != ST_OK) return st == ST_IO && !f->input.object ? ST_NOINPUT : st;
    if (!source_archive_knows(head, n)) return ST_OK;
    return source_archive_open(&f->input, &f->archive, err);
}

enum status source_file_open(const char *path, enum encoding encoding, struct source_file **out,
                             struct error *err)
{
    struct source_file *f = mem_zeroed(1, sizeof *f);
    if (!f) return mem_error(err, "input file", sizeof *f);
    *f = (struct source_file){.path = path, .at_start = true, .encoding = encoding};
    enum status st = source_input_open(path, &f->input, err);
    if (st == ST_OK) st = look_at_head(f, err);
    if (st != ST_OK) {
        source_file_close(f);
        return st;
    }
    *out = f;
    return ST_OK;
}

void source_file_close(struct source_file *f)
{
    if (!f) return;
    source_archive_close(f->archive);
    source_input_close(&f->input);
    source_decode_close(f->decode);
    source_hashing_close(&f->hashing);
    mem_free(f);
}

void source_file_unguard(struct source_file *f)
{
    f->unguarded = true;
}

void source_file_keep_encoding(struct source_file *f)
{
    f->keeps_encoding = f->encoding != ENCODING_UTF8 && f->encoding != ENCODING_UTF16 && f->encoding < ENCODING_GBK;
}

static enum status read_plain(struct source_file *f, char *to, size_t capacity, size_t *n,
                              struct error *err)
{
    TRY(source_input_read(&f->input, f->bytes_in, to, capacity, n, err));
    if (f->hashing.chunk && f->bytes_in < f->hash_end) {
        uint64_t left = f->hash_end - f->bytes_in;
        source_hashing_add(&f->hashing, to, left < *n ? (size_t)left : *n);
    }
    f->bytes_in += *n;
    return ST_OK;
}

/* The check after each read keeps changed bytes from the parser, which would blame the rows or
 * the compression for them. */
static enum status read_bytes(struct source_file *f, char *to, size_t capacity, size_t *n,
                              const char **damage, struct error *err)
{
    enum status st = f->archive ? source_archive_read(f->archive, to, capacity, n, damage, err)
                                : read_plain(f, to, capacity, n, err);
    if (!f->unguarded) {
        TRY(source_input_check(&f->input, err));
        if (st == ST_OK && !*n) TRY(source_guard_check(&f->input.guard, f->path, err));
    }
    if (st == ST_OK && f->at_start) st = source_foreign_check(f->path, to, *n, err);
    return st;
}

/* Cut the UTF-8 byte order mark off the first block, which is longer than it
 * unless the file is. */
static size_t cut_mark(char *s, size_t n)
{
    if (n < 3 || memcmp(s, "\xef\xbb\xbf", 3) != 0) return n;
    memmove(s, s + 3, n - 3);
    return n - 3;
}

/* How many of `room` bytes to read. Latin-1 can be read from any line on, so its offsets must be exact: all bytes
 * that are read must fit into `capacity` as UTF-8. */
static size_t bytes_to_read(const struct source_file *f, size_t room, size_t capacity)
{
    return f->encoding == ENCODING_LATIN1 && capacity / 2 < room ? capacity / 2 : room;
}

/* Text of another encoding. */
static enum status read_decoded(struct source_file *f, char *to, size_t capacity, size_t *n,
                                const char **damage, struct error *err)
{
    for (;;) {
        *n = source_decode_take(f->decode, to, capacity);
        if (*n || f->ended) break;
        size_t room, got = 0;
        char *block = source_decode_buffer(f->decode, &room);
        TRY(read_bytes(f, block, bytes_to_read(f, room, capacity), &got, damage, err));
        f->ended = got == 0;
        source_decode_add(f->decode, got, f->ended);
    }
    if (f->at_start && *n) *n = cut_mark(to, *n);
    f->at_start = false;
    return ST_OK;
}

/* Decodes this block and the rest of the file. */
static enum status begin_decoding(struct source_file *f, const char *block, size_t n, struct error *err)
{
    size_t room;
    TRY(source_decode_open(f->encoding, &f->decode, err));
    memcpy(source_decode_buffer(f->decode, &room), block, n);
    source_decode_add(f->decode, n, false);
    return ST_OK;
}

static bool begins_with(struct text t, const char *mark, size_t n)
{
    return t.n >= n && !memcmp(t.s, mark, n);
}

/* The decoder of UTF-16 also knows the marks of UTF-32. */
static bool has_wide_mark(struct text t)
{
    return begins_with(t, "\xff\xfe", 2) || begins_with(t, "\xfe\xff", 2) || begins_with(t, "\0\0\xfe\xff", 4);
}

static bool is_continuation(char c)
{
    return (c & 0xc0) == 0x80;
}

/* Whether a block is valid UTF-8 with a letter that can hardly be one by chance. Two bytes may well be a letter of
 * an East Asian encoding. The block may begin and end inside a character. */
static bool proves_utf8(struct text t, enum encoding configured)
{
    const size_t least = configured >= ENCODING_GBK ? 3 : 2;
    size_t longest = 0;
    for (size_t i = 0; i < 3 && t.n && is_continuation(*t.s); i++) t.s++, t.n--;
    for (size_t n; t.n && (n = raw_text_character(t)); t.s += n, t.n -= n)
        if (n > longest) longest = n;
    return t.n < 4 && longest >= least;
}

/* The encoding of this block and of the rest. It is UTF-8 while the file has only ASCII. Whatever is configured, a byte
 * order mark decides, and so does the first block that has other letters. */
static enum encoding encoding_from_here(struct source_file *f, struct text block)
{
    if (f->at_start && has_wide_mark(block)) return f->encoding = ENCODING_UTF16;
    if (f->keeps_encoding) return f->encoding;
    if (f->at_start && begins_with(block, "\xef\xbb\xbf", 3)) f->encoding = ENCODING_UTF8;
    if (f->encoding == ENCODING_UTF8) return ENCODING_UTF8;
    const bool is_wide = f->encoding == ENCODING_UTF16;
    if (!is_wide && raw_text_is_ascii(block)) return ENCODING_UTF8;
    if (is_wide ? memchr(block.s, '\0', block.n) != NULL : !proves_utf8(block, f->encoding)) return f->encoding;
    return f->encoding = ENCODING_UTF8;
}

/* The first block tells how lines end. */
static void mend_ends(struct source_file *f, char *s, size_t n, bool first)
{
    if (first) f->cr = memchr(s, '\r', n) && !memchr(s, '\n', n);
    for (char *at = s; f->cr && (at = memchr(at, '\r', n - (size_t)(at - s)));) *at = '\n';
}

static enum status read_text(struct source_file *f, char *to, size_t capacity, size_t *n,
                             const char **damage, struct error *err);

enum status source_file_read(struct source_file *f, char *to, size_t capacity, size_t *n,
                             const char **damage, struct error *err)
{
    bool first = f->at_start;
    TRY(read_text(f, to, capacity, n, damage, err));
    if (*n && (first || f->cr)) mend_ends(f, to, *n, first);
    return ST_OK;
}

static enum status read_text(struct source_file *f, char *to, size_t capacity, size_t *n,
                             const char **damage, struct error *err)
{
    if (f->decode) return read_decoded(f, to, capacity, n, damage, err);
    const bool may_decode = f->at_start || f->encoding != ENCODING_UTF8;
    const size_t room = may_decode && capacity > DECODE_BLOCK ? DECODE_BLOCK : capacity;
    *n = 0;
    TRY(read_bytes(f, to, bytes_to_read(f, room, capacity), n, damage, err));
    if (encoding_from_here(f, (struct text){to, *n}) != ENCODING_UTF8) {
        TRY(begin_decoding(f, to, f->at_start && f->keeps_encoding ? cut_mark(to, *n) : *n, err));
        return read_decoded(f, to, capacity, n, damage, err);
    }
    if (f->at_start && *n) {
        f->at_start = false;
        *n = cut_mark(to, *n); /* 0 when the file is nothing but the mark */
    }
    return ST_OK;
}

/* ---- hashing ---- */

static enum status hash_bytes_at(struct source_file *f, uint64_t from, uint64_t end, uint64_t *at,
                                 struct error *err)
{
    char block[64 * 1024];
    for (*at = from; *at < end;) {
        size_t n = end - *at < sizeof block ? (size_t)(end - *at) : sizeof block;
        size_t got;
        TRY(source_input_read(&f->input, *at, block, n, &got, err));
        if (!got) break;
        source_hashing_add(&f->hashing, block, got);
        *at += got;
    }
    return ST_OK;
}

enum status source_file_hash(struct source_file *f, uint64_t end, struct error *err)
{
    uint64_t at;
    source_hashing_close(&f->hashing);
    f->hash_begin = f->bytes_in;
    f->hash_end = end;
    if (!source_hashing_begin(&f->hashing)) return mem_error(err, f->path, SOURCE_HASH_CHUNK);
    if (!f->archive) return ST_OK;
    /* The decoder has begun to read. */
    return hash_bytes_at(f, 0, source_archive_hash(f->archive, &f->hashing), &at, err);
}

enum status source_file_hashed(struct source_file *f, struct source_hash *hash, uint64_t *bytes,
                               struct error *err)
{
    /* What stands behind a compressed stream, or behind damage. */
    TRY(hash_bytes_at(f, f->hash_begin + f->hashing.bytes, f->hash_end, bytes, err));
    *hash = source_hashing_end(&f->hashing);
    return f->unguarded ? ST_OK : source_guard_check(&f->input.guard, f->path, err);
}

bool source_file_can_seek(const struct source_file *f)
{
    return !f->archive && f->encoding <= ENCODING_LATIN1 && !f->cr;
}

void source_file_seek(struct source_file *f, uint64_t offset, uint64_t end)
{
    f->bytes_in = offset;
    f->ended = false;
    source_input_limit(&f->input, end);
}

uint64_t source_file_length_on_disk(const struct source_file *f, const char *end, size_t n)
{
    uint64_t length = n;
    for (const char *at = end - n; f->decode && at < end; at++) length -= is_continuation(*at);
    return length;
}

size_t source_file_length_as_text(const struct source_file *f, const char *end, uint64_t n)
{
    if (!f->decode) return (size_t)n;
    const char *at = end;
    while (n) n -= !is_continuation(*--at);
    return (size_t)(end - at);
}

bool source_file_is_packed(const struct source_file *f)
{
    return f->archive != NULL;
}

uint64_t source_file_bytes_in(const struct source_file *f)
{
    return f->archive ? source_archive_bytes_in(f->archive) : f->bytes_in;
}
