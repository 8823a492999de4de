#include "data/raw/io/source_lines.h"

#include <string.h>

#include "common/base/compiler.h"
#include "common/base/mem.h"
#include "data/raw/io/source_readahead.h"

/* Room for the longest record behind another one not looked at yet: a refill
 * that moves the rest to the front always has space for a large read. */
enum { CAPACITY = 5 * SOURCE_LINE_MAX / 2, EXCERPT = 128 };
enum { READ_AT_ONCE = READAHEAD_BLOCK }; /* stays in the cache until it is parsed */
enum { FIRST_READ = 4 << 10 };           /* after a seek, which may be for a few lines */

struct source_lines {
    struct source_file *file;
    struct source_readahead *ahead; /* reads the file; NULL: this thread does */
    char *buffer;      /* [CAPACITY] */
    size_t begin;      /* of the record */
    size_t end;        /* of the record's text, its last line end not included */
    size_t first_next; /* behind the record's first line and its line end */
    size_t next;       /* behind the record and its line end */
    size_t filled;     /* bytes in the buffer */
    size_t plain_end;  /* if it is after `begin`, the bytes between them are plain */
    size_t peek_begin, peek_next; /* of the line that source_lines_peek() has given ... */
    size_t peeked_at;             /* ... when `next` was this */
    uint64_t line;     /* number of the record's first line */
    uint64_t n_more;   /* further lines in the record */
    uint64_t stop_offset; /* in the file: no record starts there or later */
    size_t stop;          /* the same in the buffer; SIZE_MAX until it has been read */
    size_t progress_at;   /* in the buffer: the position of the last refill ... */
    double progress;      /* ... and source_lines_progress() there */
    size_t read_size;     /* doubles up to READ_AT_ONCE */
    bool overran;
    bool eof;
    const char *damage;
    bool damage_told;
    char excerpt[EXCERPT];
};

enum status source_lines_open(const char *path, enum encoding encoding, struct source_lines **out,
                              struct error *err)
{
    struct source_lines *l = mem_zeroed(1, sizeof *l);
    if (!l) return mem_error(err, "line reader", sizeof *l);
    l->stop_offset = UINT64_MAX;
    l->stop = SIZE_MAX;
    l->read_size = READ_AT_ONCE;
    enum status st = source_file_open(path, encoding, &l->file, err);
    if (st == ST_OK) {
        l->buffer = mem_alloc(CAPACITY + SOURCE_LINE_PADDING);
        if (!l->buffer) st = mem_error(err, "line buffer", CAPACITY);
    }
    if (st != ST_OK) {
        source_lines_close(l);
        return st;
    }
    *out = l;
    return ST_OK;
}

void source_lines_close(struct source_lines *l)
{
    if (!l) return;
    source_readahead_stop(l->ahead);
    mem_free(l->buffer);
    source_file_close(l->file);
    mem_free(l);
}

struct source_file *source_lines_file(const struct source_lines *l)
{
    return l->file;
}

enum status source_lines_read_ahead(struct source_lines *l, struct error *err)
{
    return source_file_is_packed(l->file) ? source_readahead_start(l->file, &l->ahead, err) : ST_OK;
}

static uint64_t bytes_in(const struct source_lines *l)
{
    return l->ahead ? source_readahead_bytes_in(l->ahead) : source_file_bytes_in(l->file);
}

/* Reads end at the stop, and start small again there. */
static size_t next_read_size(struct source_lines *l)
{
    size_t size = l->read_size;
    uint64_t offset = bytes_in(l);
    if (size < READ_AT_ONCE) l->read_size *= 2;
    if (offset >= l->stop_offset || l->stop_offset - offset > size) return size;
    l->read_size = FIRST_READ;
    return l->stop_offset - offset < FIRST_READ ? FIRST_READ : (size_t)(l->stop_offset - offset);
}

static enum status read_more(struct source_lines *l, size_t *n, struct error *err)
{
    char *to = l->buffer + l->filled;
    if (!l->ahead) return source_file_read(l->file, to, next_read_size(l), n, &l->damage, err);
    TRY(source_readahead_read(l->ahead, to, n, &l->damage, err));
    if (*n) return ST_OK;
    source_readahead_stop(l->ahead);
    l->ahead = NULL;
    return ST_OK;
}

/* Move what is still needed to the front and read behind it. */
static enum status fill(struct source_lines *l, struct error *err)
{
    size_t gone = l->begin;
    l->progress = source_lines_progress(l);
    if (gone) {
        memmove(l->buffer, l->buffer + gone, l->filled - gone);
        l->begin = 0;
        l->end -= gone;
        l->first_next -= gone;
        l->next -= gone;
        l->filled -= gone;
        l->peek_begin = l->peek_next = l->peeked_at = 0;
        l->plain_end = l->plain_end > gone ? l->plain_end - gone : 0;
        if (l->stop != SIZE_MAX) l->stop = l->stop > gone ? l->stop - gone : 0;
    }
    size_t n = 0;
    l->progress_at = l->next;
    TRY(read_more(l, &n, err));
    l->filled += n;
    if (n == 0) l->eof = true;
    uint64_t offset = bytes_in(l);
    if (l->stop == SIZE_MAX && offset >= l->stop_offset)
        l->stop = l->filled - source_file_length_as_text(l->file, l->buffer + l->filled,
                                                         offset - l->stop_offset);
    return ST_OK;
}

/* Find the end of the line that starts at l->next. *stop: offset of its "\n", or
 * of the end of the file; *found is false when the line would make the record
 * too long. */
static enum status find_end(struct source_lines *l, size_t *stop, bool *found,
                            struct error *err)
{
    size_t looked = l->next;
    for (;;) {
        char *at = memchr(l->buffer + looked, '\n', l->filled - looked);
        *stop = at ? (size_t)(at - l->buffer) : l->filled;
        *found = *stop - l->begin <= SOURCE_LINE_MAX;
        if (at || l->eof || !*found) return ST_OK;
        size_t offset = l->filled - l->begin;
        TRY(fill(l, err));
        looked = l->begin + offset;
    }
}

/* The record now ends at `stop`. */
static void take_line(struct source_lines *l, size_t stop)
{
    l->end = stop;
    l->next = stop < l->filled ? stop + 1 : stop;
    if (l->next > stop && l->end > l->begin && l->buffer[l->end - 1] == '\r') l->end--;
}

static struct text record_of(const struct source_lines *l)
{
    return (struct text){l->buffer + l->begin, l->end - l->begin};
}

/* Throw away everything up to the next line end; keep the line's beginning. */
static enum status skip_line(struct source_lines *l, struct text *record,
                             struct error *err)
{
    memcpy(l->excerpt, l->buffer + l->begin, EXCERPT);
    *record = (struct text){l->excerpt, EXCERPT};
    for (;;) {
        char *at = memchr(l->buffer + l->begin, '\n', l->filled - l->begin);
        l->begin = at ? (size_t)(at - l->buffer) + 1 : l->filled;
        l->end = l->first_next = l->next = l->begin;
        if (at || l->eof) return ST_OK;
        TRY(fill(l, err));
    }
}

enum status source_lines_next(struct source_lines *l, enum source_line *kind,
                              struct text *record, struct error *err)
{
    l->line += 1 + l->n_more;
    l->n_more = 0;
    l->begin = l->next;
    if (l->begin >= l->stop) {
        l->line--;
        *kind = LINE_END;
        return ST_OK;
    }
    size_t stop = l->begin;
    bool found;
    TRY(find_end(l, &stop, &found, err));
    if (!found) {
        *kind = LINE_TOO_LONG;
        return skip_line(l, record, err);
    }
    bool partial = l->eof && stop == l->filled;
    take_line(l, stop);
    l->first_next = l->next;
    *record = record_of(l);
    *kind = LINE_OK;
    if (partial && l->damage) {
        *kind = l->damage_told ? LINE_END : LINE_DAMAGED;
        l->damage_told = true;
    } else if (partial && l->begin == l->filled) {
        l->line--;
        *kind = LINE_END;
    }
    return ST_OK;
}

enum status source_lines_extend(struct source_lines *l, enum source_line *kind,
                                struct text *record, struct error *err)
{
    size_t stop = l->next;
    bool found;
    l->overran |= l->next >= l->stop;
    TRY(find_end(l, &stop, &found, err));
    bool partial = l->eof && stop == l->filled;
    *kind = LINE_OK;
    if (!found)
        *kind = LINE_TOO_LONG;
    else if (partial && (l->damage || l->next == l->filled))
        *kind = LINE_END;
    if (*kind == LINE_OK) {
        take_line(l, stop);
        l->n_more++;
    }
    *record = record_of(l);
    return ST_OK;
}

static bool is_special(char c)
{
    return ((signed char)c <= 0) | (c == '"');
}

ALWAYS_INLINE bool has_special(const char *s, size_t n)
{
    unsigned char any = 0;
    for (size_t i = 0; i < n; i++) any |= is_special(s[i]);
    return any;
}

/* The number of plain bytes at the start of a text. */
VECTOR_CLONES static size_t count_plain(const char *s, size_t n)
{
    enum { BLOCK = 256, SMALL_BLOCK = 16 };
    size_t at = 0;
    while (at + BLOCK <= n && !has_special(s + at, BLOCK)) at += BLOCK;
    while (at + SMALL_BLOCK <= n && !has_special(s + at, SMALL_BLOCK)) at += SMALL_BLOCK;
    while (at < n && !is_special(s[at])) at++;
    return at;
}

bool source_lines_is_plain(struct source_lines *l)
{
    if (l->plain_end < l->begin) l->plain_end = l->begin;
    if (l->plain_end < l->end)
        l->plain_end += count_plain(l->buffer + l->plain_end, l->filled - l->plain_end);
    return l->plain_end >= l->end;
}

struct text source_lines_peek(struct source_lines *l)
{
    enum { LINES_AHEAD = 5 };
    size_t n_steps = l->peeked_at != l->next;
    l->peeked_at = l->next;
    if (l->peek_next <= l->next) {
        l->peek_next = l->next;
        n_steps = LINES_AHEAD;
    }
    while (n_steps--) {
        l->peek_begin = l->peek_next;
        const char *end = memchr(l->buffer + l->peek_begin, '\n', l->filled - l->peek_begin);
        if (!end) break;
        l->peek_next = (size_t)(end + 1 - l->buffer);
    }
    const size_t n = l->peek_next - l->peek_begin;
    return (struct text){l->buffer + l->peek_begin, n ? n - 1 : 0};
}

void source_lines_cut_back(struct source_lines *l)
{
    l->next = l->first_next;
    l->n_more = 0;
}

uint64_t source_lines_number(const struct source_lines *l)
{
    return l->line;
}

const char *source_lines_damage(const struct source_lines *l)
{
    return l->damage;
}

/* The bytes that have been read are spread evenly over the text that they gave. */
double source_lines_progress(const struct source_lines *l)
{
    if (l->next <= l->progress_at) return l->progress;
    double share = (double)(l->next - l->progress_at) / (double)(l->filled - l->progress_at);
    return l->progress + share * ((double)bytes_in(l) - l->progress);
}

/* ---- parts of a file ---- */

enum status source_lines_can_seek(struct source_lines *l, bool *can, struct error *err)
{
    /* The first block tells the encoding and the kind of line ends. */
    if (source_file_can_seek(l->file) && !source_file_bytes_in(l->file)) TRY(fill(l, err));
    *can = source_file_can_seek(l->file);
    return ST_OK;
}

uint64_t source_lines_offset(const struct source_lines *l)
{
    return source_file_bytes_in(l->file) -
           source_file_length_on_disk(l->file, l->buffer + l->filled, l->filled - l->next);
}

uint64_t source_lines_count(const struct source_lines *l)
{
    return l->line + l->n_more;
}

bool source_lines_overran(const struct source_lines *l)
{
    return l->overran;
}

void source_lines_seek(struct source_lines *l, uint64_t begin, uint64_t end)
{
    *l = (struct source_lines){.file = l->file,
                               .buffer = l->buffer,
                               .read_size = FIRST_READ,
                               .stop_offset = end,
                               .stop = begin < end ? SIZE_MAX : 0,
                               .progress = (double)begin};
    source_file_seek(l->file, begin, end);
}
