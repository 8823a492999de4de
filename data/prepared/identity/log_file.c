/* Computes the hashes by which a log's files are recognised, and converts them to and from entries of the journal.
 * Of a large uncompressed file only some samples are hashed, so that checking it again after it has grown is cheap.
 * A compressed file is hashed whole, since it can only be read from its start. */
#include "data/prepared/identity/log_file.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/smaller.h"
#include "data/raw/io/source_archive.h"

enum {
    N_SAMPLES = 16,
    SAMPLE_BYTES = LOG_FILE_HASHED_BYTES / N_SAMPLES,
    HEAD_BYTES = 64 << 10,
    FETCHED_WHOLE = 1 << 20,
    MOST_FOR_LINES = 16 << 20,
    MOST_FOR_REPEATS = 64 << 20,
    LEAST_REPEATS = 8 /* repeated lines; fewer may be equal by chance, if times are coarse */
};

/* Reads a file forwards. After a failure it gives nothing, and close_reader() reports it. */
struct reader {
    const char *path;
    struct source_input input;
    struct source_archive *archive; /* NULL: the bytes are given as they are stored */
    uint64_t at;
    enum status status;
    struct error *err;
    char block[HEAD_BYTES];
};

static void fail(struct reader *r, enum status st, const char *why)
{
    r->status = error_set(r->err, st, "%s: cannot be read: %s", r->path, why);
}

/* Reads up to n bytes into r->block; fewer only at the end. */
static size_t read_block(struct reader *r, size_t n)
{
    assert(n <= sizeof r->block);
    size_t total = 0;
    for (size_t got = 1; got && total < n && r->status == ST_OK; total += got, r->at += got) {
        const char *damage = NULL;
        got = 0;
        if (r->archive) {
            r->status = source_archive_read(r->archive, r->block + total, n - total, &got, &damage, r->err);
            if (damage) fail(r, ST_DATA, damage);
            continue;
        }
        r->status = source_input_read(&r->input, r->at, r->block + total, n - total, &got, r->err);
        if (r->status == ST_IO) r->status = ST_NOINPUT;
    }
    return total;
}

/* Opens a file. With `as_text`, a compressed one is read decompressed. */
static void open_reader(struct reader *r, const char *path, bool as_text, struct error *err)
{
    *r = (struct reader){.path = path, .err = err};
    r->status = source_input_open(path, &r->input, err);
    if (as_text && source_archive_knows((unsigned char *)r->block, read_block(r, 8)))
        r->status = source_archive_open(&r->input, &r->archive, err);
    r->at = 0;
}

static enum status close_reader(struct reader *r)
{
    source_archive_close(r->archive);
    source_input_close(&r->input);
    return r->status;
}

/* Reads from the reader's position up to the offset `end`, or to the end of the file, and returns the hash of those
 * bytes. */
static uint64_t hash_until(struct reader *r, uint64_t end)
{
    uint64_t hash = 0;
    while (r->at < end) {
        size_t n = read_block(r, end - r->at < SAMPLE_BYTES ? end - r->at : SAMPLE_BYTES);
        if (!n) break;
        hash = hash_bytes(r->block, n, hash);
    }
    return hash;
}

static uint64_t sample_offset(uint64_t bytes, uint64_t i)
{
    bool whole = bytes <= (uint64_t)N_SAMPLES * SAMPLE_BYTES;
    return whole ? i * SAMPLE_BYTES : (bytes - SAMPLE_BYTES) * i / (N_SAMPLES - 1);
}

/* Prefetches the parts of an object that log_file.hash covers. A small object is fetched whole, since its rows are
 * read next. */
static void expect_samples(const char *path, uint64_t bytes)
{
    if (bytes <= FETCHED_WHOLE && bytes) source_expect(path, 0, bytes);
    if (bytes <= FETCHED_WHOLE) return;
    for (uint64_t i = 0; i < N_SAMPLES; i++) source_expect(path, sample_offset(bytes, i), SAMPLE_BYTES);
}

/* Computes log_file.hash of the first `bytes` bytes. A file that is shorter gives another
 * hash. */
static uint64_t hash_samples(struct reader *r, uint64_t bytes)
{
    uint64_t hash = bytes;
    if (r->status == ST_OK && !r->archive) expect_samples(r->path, bytes);
    for (uint64_t i = 0; i < N_SAMPLES && i * SAMPLE_BYTES < bytes; i++) {
        uint64_t at = sample_offset(bytes, i);
        if (r->archive) hash_until(r, at); /* an archive cannot seek, so read up to there */
        r->at = at;
        size_t n = read_block(r, bytes - at < SAMPLE_BYTES ? bytes - at : SAMPLE_BYTES);
        hash = hash_bytes(r->block, n, hash);
    }
    return hash;
}

enum status log_file_hash_stored(const char *path, uint64_t bytes, uint64_t *out, struct error *err)
{
    struct reader r;
    open_reader(&r, path, false, err);
    *out = hash_samples(&r, bytes);
    return close_reader(&r);
}

enum status log_file_describe(struct log_file *f, struct error *err)
{
    struct reader r;
    TRY(log_file_hash_stored(f->path, f->bytes, &f->hash, err));
    open_reader(&r, f->path, true, err);
    f->text_hash = r.archive ? hash_until(&r, UINT64_MAX) : 0;
    f->text_bytes = r.at;
    return close_reader(&r);
}

enum status log_file_hash_text(const char *path, uint64_t *out, bool *has_lines, struct error *err)
{
    struct reader r;
    open_reader(&r, path, true, err);
    const size_t n = read_block(&r, sizeof r.block);
    *has_lines = n == sizeof r.block || (n && memchr(r.block, '\n', n - 1));
    *out = hash_bytes(r.block, n, 0);
    *out = hash_pair(*out, hash_until(&r, UINT64_MAX));
    return close_reader(&r);
}

enum status log_file_hash_lines(struct log_file *f, struct error *err)
{
    struct reader r;
    uint64_t bytes = log_file_text_bytes(f), sum = 0, line = 0;
    if (bytes > MOST_FOR_LINES) return ST_OK;
    open_reader(&r, f->path, true, err);
    for (size_t n; (n = read_block(&r, smaller(bytes - r.at, sizeof r.block)));)
        for (const char *c = r.block; c < r.block + n; c++) {
            if (*c == '\n') sum += hash_mix(line);
            line = *c == '\n' ? 0 : hash_mix(line + (unsigned char)*c + 1);
        }
    f->lines = line ? sum + hash_mix(line) : sum;
    return close_reader(&r);
}

enum status log_file_check(const struct log_file *f, struct error *err)
{
    uint64_t hash;
    TRY(log_file_hash_stored(f->path, f->bytes, &hash, err));
    if (hash == f->hash) return ST_OK;
    return error_set(err, ST_NOINPUT, "%s: the file has changed since it was read", f->path);
}

/* Compares the stored bytes of the two files first, which is cheap and recognises a file that has grown or moved. If
 * they differ, one of the two may be compressed, so the texts are compared: whole if `known` was compressed, and at
 * the sampled offsets if only `f` is. */
enum status log_file_continues(const struct log_file *f, const struct log_file *known, bool *out, struct error *err)
{
    struct reader r;
    uint64_t hash = 0;
    if (f->bytes >= known->bytes) TRY(log_file_hash_stored(f->path, known->bytes, &hash, err));
    *out = hash == known->hash;
    if (*out) return ST_OK;
    open_reader(&r, f->path, true, err);
    if (known->text_bytes)
        *out = hash_until(&r, known->text_bytes) == known->text_hash;
    else if (r.archive)
        *out = hash_samples(&r, known->bytes) == known->hash;
    return close_reader(&r);
}

enum status log_file_heads(const char *path, uint64_t heads[LOG_FILE_HEADS], size_t *n, struct error *err)
{
    struct reader r;
    open_reader(&r, path, true, err);
    size_t bytes = read_block(&r, HEAD_BYTES);
    heads[0] = 1;
    *n = 1;
    for (size_t at = 0, step = 1; at + step <= bytes; at += step, step = 1 + at / 16, ++*n) {
        assert(*n < LOG_FILE_HEADS);
        heads[*n] = hash_bytes(r.block + at, step, heads[*n - 1]);
    }
    return close_reader(&r);
}

/* The first n bytes of the text (mem_free), or NULL. */
static char *read_text(const char *path, size_t n)
{
    struct reader r;
    char *text = mem_alloc(n + 1);
    if (!text) return NULL;
    open_reader(&r, path, true, NULL);
    for (size_t got; (got = read_block(&r, smaller(n - r.at, sizeof r.block)));)
        memcpy(text + r.at - got, r.block, got);
    if (close_reader(&r) == ST_OK && r.at == n) return text;
    mem_free(text);
    return NULL;
}

static uint64_t count_lines(const char *from, const char *end)
{
    uint64_t n = 0;
    for (; (from = memchr(from, '\n', (size_t)(end - from))); from++) n++;
    return n;
}

/* The length of the first n lines, or 0 if the text has fewer. */
static size_t length_of_lines(struct text t, size_t n)
{
    const char *at = t.s;
    for (; n && (at = memchr(at, '\n', (size_t)(t.s + t.n - at))); n--) at++;
    return at ? (size_t)(at - t.s) : 0;
}

/* Searches `earlier`, the text of an earlier file, for the first LEAST_REPEATS lines after the header of `f`.
 * Returns where they begin in it, or NULL. `header` is the length of the header line, which must be equal in both
 * files. */
static const char *find_first_lines(const struct log_file *f, struct text earlier, size_t header)
{
    const size_t n = smaller(log_file_text_bytes(f), header + HEAD_BYTES);
    char *head = n > header ? read_text(f->path, n) : NULL;
    size_t length = 0;
    if (head && !memcmp(head, earlier.s, header))
        length = length_of_lines((struct text){head + header, n - header}, LEAST_REPEATS);
    const char *at = length ? memmem(earlier.s, earlier.n, head + header, length) : NULL;
    mem_free(head);
    return at && at > earlier.s && at[-1] == '\n' ? at : NULL;
}

static uint64_t count_repeated_lines(const struct log_file *f, struct text earlier, bool has_header)
{
    const size_t header = length_of_lines(earlier, has_header);
    const char *at = find_first_lines(f, earlier, header), *end = earlier.s + earlier.n;
    if (!at || header + (size_t)(end - at) >= log_file_text_bytes(f)) return 0;
    char *text = read_text(f->path, header + (size_t)(end - at));
    const bool is_same = text && !memcmp(text + header, at, (size_t)(end - at));
    mem_free(text);
    return is_same ? count_lines(at, end) : 0;
}

/* Counts the lines at the start of `f` that repeat lines of `known`. The result must count rows, and a bad line
 * gives no row. Any of the bad lines of `known` may be among the repeated ones, so all of them are subtracted. Too
 * high a result would make the caller skip new rows. */
uint64_t log_file_repeated_rows(const struct log_file *f, const struct log_file *known, bool has_header)
{
    const uint64_t n = log_file_text_bytes(known);
    char *text = n && n <= MOST_FOR_REPEATS ? read_text(known->path, n) : NULL;
    const uint64_t repeated = text ? count_repeated_lines(f, (struct text){text, n}, has_header) : 0;
    const uint64_t lines = repeated ? count_lines(text, text + n - 1) + 1 - has_header : 0;
    mem_free(text);
    if (!repeated || lines < known->next.row || log_file_check(known, NULL) != ST_OK) return 0;
    return repeated - smaller(repeated, lines - known->next.row);
}

struct file_entry log_file_entry(const struct log_file *f, uint64_t first_row)
{
    return (struct file_entry){.path = f->path,
                               .bytes = f->bytes,
                               .modified_ns = f->modified_ns,
                               .hash = f->hash,
                               .id = f->id,
                               .head = f->head,
                               .text_bytes = f->text_bytes,
                               .text_hash = f->text_hash,
                               .lines = f->lines,
                               .first_row = first_row,
                               .rows = f->next.row - first_row,
                               .complete = f->complete,
                               .range = {f->next.range_begin, f->next.range_first_row}};
}

struct log_file log_file_of_entry(const struct file_entry *e)
{
    return (struct log_file){.path = e->path,
                             .bytes = e->bytes,
                             .modified_ns = e->modified_ns,
                             .hash = e->hash,
                             .id = e->id ? e->id : hash_id(e->path, strlen(e->path)),
                             .head = e->head,
                             .text_bytes = e->text_bytes,
                             .text_hash = e->text_hash,
                             .lines = e->lines,
                             .next = {e->first_row + e->rows, e->range.begin, e->range.first_row},
                             .complete = e->complete};
}
