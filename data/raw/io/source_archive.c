#include "data/raw/io/source_archive.h"

#include <endian.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <archive.h>
#include <archive_entry.h>

#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "data/raw/io/source_gzip.h"

enum { READ_BLOCK = 256 * 1024 };

struct source_archive {
    struct archive *archive;
    const char *block; /* decompressed, libarchive's */
    size_t n_block, used;
    struct buffer held; /* or ours: the first block of bzip2 */
    bool ended; /* for this decoder */
    bool finished; /* and nothing is left for another */
    bool damaged;
    struct source_gzip *gzip; /* feeds libarchive, which unpacks what is inside; or NULL */
    char reason[128];
    /* the compressed bytes */
    const char *path;           /* borrowed */
    struct source_input *input; /* borrowed */
    uint64_t start, at; /* where this decoder began; what it gets next */
    uint64_t n_read;    /* the bytes read in order: an earlier decoder may have read beyond `at` */
    enum status failed; /* a read has: that is not damage, but a disk or a network */
    struct error why;
    char *in;   /* [READ_BLOCK] */
    struct source_hashing *hashing; /* gets them too; NULL: nobody asks */
};

static const struct {
    const char *name;
    unsigned char magic[6];
    size_t n;
} known[] = {
    {"gzip", {0x1f, 0x8b}, 2},
    {"zstd", {0x28, 0xb5, 0x2f, 0xfd}, 4},
    {"lz4", {0x04, 0x22, 0x4d, 0x18}, 4},
    {"lz4 (legacy)", {0x02, 0x21, 0x4c, 0x18}, 4},
    {"xz", {0xfd, '7', 'z', 'X', 'Z', 0}, 6},
    {"bzip2", {'B', 'Z', 'h'}, 3},
};

/* A frame of zstd or lz4 with other data, such as the one that begins each file of pzstd. */
static bool is_skippable(const unsigned char *head)
{
    return (head[0] & 0xf0) == 0x50 && !memcmp(head + 1, "\x2a\x4d\x18", 3);
}

bool source_archive_knows(const unsigned char *head, size_t n)
{
    if (n >= 4 && is_skippable(head)) return true;
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (n >= known[i].n && memcmp(head, known[i].magic, known[i].n) == 0) return true;
    return false;
}

/* The stream ends here for us, with the reason libarchive gives. */
static void set_damaged(struct source_archive *a)
{
    const char *why = a->gzip ? source_gzip_damage(a->gzip) : NULL;
    if (!why) why = archive_error_string(a->archive);
    snprintf(a->reason, sizeof a->reason, "%s",
             why ? why : "compressed stream is damaged");
    a->damaged = true;
}

/* Up to n bytes of the file, aside from the decoder; none after a failure. */
static size_t peek(struct source_archive *a, uint64_t at, void *to, size_t n)
{
    size_t got = 0;
    if (a->failed == ST_OK) a->failed = source_input_read(a->input, at, to, n, &got, &a->why);
    return a->failed == ST_OK ? got : 0;
}

/* The next bytes of the file; none at its end and after a failure. */
static size_t read_file(void *arg, const void **block)
{
    struct source_archive *a = arg;
    size_t again = a->n_read - a->at < READ_BLOCK ? (size_t)(a->n_read - a->at) : READ_BLOCK;
    size_t n = peek(a, a->at, a->in, again ? again : READ_BLOCK);
    a->at += n;
    if (n && !again) {
        a->n_read = a->at;
        if (a->hashing) source_hashing_add(a->hashing, a->in, n);
    }
    *block = a->in;
    return n;
}

static la_ssize_t read_in(struct archive *archive, void *arg, const void **block)
{
    struct source_archive *a = arg;
    (void)archive;
    return (la_ssize_t)(a->gzip ? source_gzip_read(a->gzip, block) : read_file(a, block));
}

/* Damage is data; what a read or the decoder could not do is not, and may work elsewhere. */
static enum status check_reads(const struct source_archive *a, struct error *err)
{
    if (a->failed) {
        if (err) *err = a->why;
        if (a->failed != ST_IO) return a->failed;
        return error_hint(err, ST_IO,
                          "run the command again; no partial result was cached");
    }
    /* zstd and xz refuse to take the memory that a wide window needs. */
    if (!a->damaged || !(strstr(a->reason, "too much memory") || strstr(a->reason, "allocate memory")))
        return ST_OK;
    error_set(err, ST_IO, "%s: cannot decompress it: %s", a->path, a->reason);
    return error_hint(err, ST_IO, "compress it with a smaller window (zstd without --long or "
                                  "--ultra, xz -6), or decompress it first");
}

static bool set_up(struct archive *a)
{
    /* A filter missing from this build of libarchive gives ARCHIVE_WARN: it
     * would start an external program. */
    return archive_read_support_filter_gzip(a) == ARCHIVE_OK &&
           archive_read_support_filter_zstd(a) == ARCHIVE_OK &&
           archive_read_support_filter_lz4(a) == ARCHIVE_OK &&
           archive_read_support_filter_xz(a) == ARCHIVE_OK &&
           archive_read_support_filter_bzip2(a) == ARCHIVE_OK &&
           archive_read_support_format_raw(a) == ARCHIVE_OK &&
           archive_read_support_format_empty(a) == ARCHIVE_OK;
}

/* libarchive hands on as plain bytes what has a broken header. Only bzip2's "BZh" may be text,
 * unless the magic number of a block follows. */
static void check_header(struct source_archive *a)
{
    char head[10];
    if (a->damaged || a->gzip || archive_filter_code(a->archive, 0) != ARCHIVE_FILTER_NONE) return;
    size_t n = peek(a, a->start, head, sizeof head);
    if (!n || (head[0] == 'B' && (n <= 4 || memcmp(head + 4, "1AY&SY", n - 4) != 0))) return;
    a->damaged = true;
    snprintf(a->reason, sizeof a->reason, "its header is not valid");
}

/* A new decoder, for the bytes from `start` on. */
static enum status begin_at(struct source_archive *a, uint64_t start, struct error *err)
{
    struct archive_entry *entry;
    const void *passed;
    struct archive *fresh = archive_read_new();
    if (!fresh) return mem_error(err, "decompression", 0);
    archive_read_free(a->archive);
    a->archive = fresh;
    if (!set_up(a->archive))
        return error_set(err, ST_INTERNAL,
                         "%s: the installed libarchive does not support one of the "
                         "compression formats: %s",
                         a->path, archive_error_string(a->archive));
    while (a->n_read < start && read_file(a, &passed)) continue;
    a->start = a->at = start;
    int got = archive_read_open(a->archive, a, NULL, read_in, NULL);
    if (got == ARCHIVE_OK) got = archive_read_next_header(a->archive, &entry);
    a->ended = got == ARCHIVE_EOF;
    if (!a->ended && got != ARCHIVE_OK && got != ARCHIVE_WARN) set_damaged(a);
    check_header(a);
    return check_reads(a, err);
}

/* Returns the offset after the whole skippable frames that begin at `at`. */
static uint64_t skip_frames(struct source_archive *a, uint64_t at)
{
    uint32_t head[2];
    char last;
    while (peek(a, at, head, sizeof head) == sizeof head &&
           is_skippable((const unsigned char *)head)) {
        uint64_t end = at + sizeof head + le32toh(head[1]);
        if (!peek(a, end - 1, &last, 1)) break;
        at = end;
    }
    return at;
}

static enum status begin(struct source_archive *a, struct error *err)
{
    unsigned char head[2];
    if (peek(a, 0, head, sizeof head) == sizeof head && !memcmp(head, "\x1f\x8b", 2)) {
        a->gzip = source_gzip_open(read_file, a);
        if (!a->gzip) return mem_error(err, "decompression", 0);
    }
    /* libarchive cannot tell zstd from lz4 by a skippable frame. */
    return begin_at(a, skip_frames(a, 0), err);
}

enum status source_archive_open(struct source_input *input, struct source_archive **out,
                                struct error *err)
{
    struct source_archive *a = mem_zeroed(1, sizeof *a);
    if (!a) return mem_error(err, "decompression", sizeof *a);
    a->path = input->path;
    a->input = input;
    a->in = mem_alloc(READ_BLOCK);
    enum status st = a->in ? begin(a, err) : mem_error(err, "decompression", READ_BLOCK);
    if (st == ST_OK)
        *out = a;
    else
        source_archive_close(a);
    return st;
}

void source_archive_close(struct source_archive *a)
{
    if (!a) return;
    archive_read_free(a->archive);
    source_gzip_close(a->gzip);
    buffer_close(&a->held);
    mem_free(a->in);
    mem_free(a);
}

static void next_block(struct source_archive *a)
{
    const void *block;
    la_int64_t offset;
    a->used = a->n_block = 0;
    int got = archive_read_data_block(a->archive, &block, &a->n_block, &offset);
    a->block = block;
    if (got == ARCHIVE_EOF) {
        a->n_block = 0;
        a->ended = true;
    } else if (got != ARCHIVE_OK && got != ARCHIVE_WARN) {
        set_damaged(a);
        a->n_block = 0;
    }
}

/* Damage anywhere in a block of bzip2 garbles all of it, and shows only at its end. So the block
 * with the header line is held back until the decoder takes more input. */
static enum status hold_first_block(struct source_archive *a, struct error *err)
{
    la_int64_t taken = archive_filter_bytes(a->archive, 1);
    do {
        next_block(a);
        buffer_add(&a->held, a->block, a->n_block);
        if (a->held.failed)
            return mem_error(err, "decompression", a->held.n + a->n_block);
    } while (a->n_block && archive_filter_bytes(a->archive, 1) == taken);
    a->block = a->held.text;
    a->n_block = a->damaged ? 0 : a->held.n;
    return ST_OK;
}

/* Zeros and white space up to the file's end, as tapes and `echo >>` leave them. */
static bool is_padding(struct source_archive *a, uint64_t at)
{
    for (size_t n; (n = peek(a, at, a->in, READ_BLOCK)) > 0; at += n)
        for (size_t i = 0; i < n; i++)
            if (a->in[i] && !strchr(" \t\r\n", a->in[i])) return false;
    return true;
}

static bool is_lz4_frame(struct source_archive *a, uint64_t at)
{
    enum { FRAME = 0x184d2204, LEGACY = 0x184c2102 };
    uint32_t magic;
    return peek(a, at, &magic, sizeof magic) == sizeof magic &&
           (le32toh(magic) == FRAME || le32toh(magic) == LEGACY);
}

/* libarchive ends without an error at bytes that begin no stream, and at an empty frame of lz4. */
static enum status look_behind_end(struct source_archive *a, struct error *err)
{
    uint64_t at = source_archive_bytes_in(a);
    if (a->gzip && source_gzip_damage(a->gzip)) {
        set_damaged(a);
        return ST_OK;
    }
    if (!a->gzip && at > a->start) {
        at = skip_frames(a, at);
        if (is_lz4_frame(a, at)) return begin_at(a, at, err);
    }
    a->finished = true;
    a->damaged = !is_padding(a, at);
    if (a->damaged)
        snprintf(a->reason, sizeof a->reason,
                 "the bytes after offset %llu are neither compressed data nor padding",
                 (unsigned long long)at);
    return ST_OK;
}

enum status source_archive_read(struct source_archive *a, char *to, size_t capacity, size_t *n,
                                const char **damage, struct error *err)
{
    *n = 0;
    while (a->used == a->n_block && !a->finished && !a->damaged) {
        if (a->ended)
            TRY(look_behind_end(a, err));
        else if (!a->held.text &&
                 archive_filter_code(a->archive, 0) == ARCHIVE_FILTER_BZIP2)
            TRY(hold_first_block(a, err));
        else
            next_block(a);
    }
    TRY(check_reads(a, err));
    if (a->damaged) *damage = a->reason;
    size_t left = a->n_block - a->used;
    *n = left < capacity ? left : capacity;
    if (*n) memcpy(to, a->block + a->used, *n);
    a->used += *n;
    return ST_OK;
}

uint64_t source_archive_hash(struct source_archive *a, struct source_hashing *to)
{
    a->hashing = to;
    return a->n_read;
}

uint64_t source_archive_bytes_in(const struct source_archive *a)
{
    if (a->gzip) return source_gzip_bytes_in(a->gzip);
    la_int64_t n = archive_filter_bytes(a->archive, -1);
    return a->start + (n > 0 ? (uint64_t)n : 0);
}
