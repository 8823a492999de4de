#include "serve/infer/bundle_layout.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/hash.h"
#include "common/base/os/full_io.h"
#include "common/base/os/memory_use.h"
#include "common/base/os/presence.h"
#include "common/base/os/shared_file.h"
#include "common/base/parallel.h"
#include "common/base/sha256.h"
#include "common/base/smaller.h"
#include "common/base/text/shell_quote.h"
#include "common/config/tree/flow.h"
#include "serve/infer/damage.h"
#include "serve/infer/pieces.h"
#include "serve/infer/withdrawn.h"

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "bundles are read in place");

static const struct {
    const char *name;
    size_t bytes;
} types[SECTION_TYPES] = {{"u8", 1},  {"u32", 4}, {"u64", 8}, {"i64", 8},
                          {"f32", 4}, {"f64", 8}, {"f16", 2}, {"i8", 1}};

const char *section_type_name(enum section_type t)
{
    return types[t].name;
}

size_t section_type_bytes(enum section_type t)
{
    return types[t].bytes;
}

bool bundle_section_bytes(const struct bundle_section *s, uint64_t *out)
{
    return !__builtin_mul_overflow((uint64_t)s->rows, s->cols ? s->cols : 1, out) &&
           !__builtin_mul_overflow(*out, section_type_bytes(s->type), out) &&
           *out <= INT64_MAX;
}

/* A number is infinite or NaN when all bits of its exponent are 1. Without branches: big tables
 * are read as fast as memory is. */
#define ALL_FINITE(type, exponent)                                     \
    static bool all_finite_##type(const type *bits, size_t n)          \
    {                                                                  \
        type bad = 0;                                                  \
        for (size_t i = 0; i < n; i++) bad |= (bits[i] & (exponent)) == (exponent); \
        return !bad;                                                   \
    }
ALL_FINITE(uint16_t, 0x7c00)
ALL_FINITE(uint32_t, 0x7f800000)
ALL_FINITE(uint64_t, 0x7ff0000000000000)

bool bundle_is_finite(const struct bundle_section *s)
{
    size_t n = s->bytes / section_type_bytes(s->type);
    if (s->type == SECTION_F16) return all_finite_uint16_t(s->data, n);
    if (s->type == SECTION_F32) return all_finite_uint32_t(s->data, n);
    return s->type != SECTION_F64 || all_finite_uint64_t(s->data, n);
}

static enum status damaged(const struct bundle *b, struct error *err, const char *what)
{
    return error_set(err, ST_DATA, "%s: %s", b->path, what);
}

/* ---- the file ---- */

uint64_t bundle_version_of(const char *name)
{
    uint64_t v = 0;
    if (*name < '1') return 0;
    for (; *name; name++) {
        unsigned digit = (unsigned)(unsigned char)*name - '0';
        if (digit > 9 || v > (UINT64_MAX - 1 - digit) / 10) return 0;
        v = 10 * v + digit;
    }
    return v;
}

/* Returns the errno if the folder cannot be listed to its end, and else 0. */
static int find_newest(const char *dir, uint64_t *best)
{
    *best = 0;
    DIR *d = presence_open_dir(dir);
    if (!d) return errno;
    for (const struct dirent *e; (errno = 0, e = readdir(d));) {
        uint64_t v = bundle_version_of(e->d_name);
        if (v > *best && !withdrawn_is(dir, v)) *best = v;
    }
    const int code = errno;
    closedir(d);
    return code;
}

uint64_t bundle_newest_version(const char *dir)
{
    uint64_t best;
    return find_newest(dir, &best) ? 0 : best;
}

/* A fault of the disk or the file server is ST_IO, like one in reading. */
static enum status open_error(const char *path, int code, struct error *err)
{
    const enum status st = code == EIO || code == ESTALE ? ST_IO : ST_NOINPUT;
    error_set(err, st, "%s: cannot open it: %s", path, strerror(code));
    return code == EACCES ? error_because(err, st, CAUSE_NO_PERMISSION, "") : st;
}

static enum status cannot_open(const char *path, int code, struct error *err)
{
    const enum status st = open_error(path, code, err);
    if (code == EACCES) return error_hint(err, ST_NOINPUT, "ask its owner to make it readable");
    if (!presence_is_absent(code)) return st;
    return error_hint(err, ST_NOINPUT, "give the folder that 'mtps export -o' wrote, one of its version folders, "
                                       "or a %s file", BUNDLE_FILE);
}

enum status bundle_locate(const char *path, char *out, size_t size, struct error *err)
{
    struct stat s;
    if (shared_file_stat(path, &s)) return cannot_open(path, errno, err);
    int n = snprintf(out, size, "%s", path);
    if (S_ISDIR(s.st_mode)) {
        n = snprintf(out, size, "%s/%s", path, BUNDLE_FILE);
        if (n > 0 && (size_t)n < size && shared_file_stat(out, &s)) {
            uint64_t version;
            const int of_file = errno, of_folder = find_newest(path, &version);
            if (of_folder) return cannot_open(path, of_folder, err);
            if (!version && !presence_is_absent(of_file)) return cannot_open(out, of_file, err);
            if (!version) {
                error_set(err, ST_NOINPUT, "%s: contains neither %s nor a numbered version folder that may be served", path,
                          BUNDLE_FILE);
                return error_hint(err, ST_NOINPUT, "create a version with `mtps export --ckpt PATH -o %s`",
                                  shell_word(path).text);
            }
            n = snprintf(out, size, "%s/%lu/%s", path, (unsigned long)version, BUNDLE_FILE);
        }
    }
    if (n > 0 && (size_t)n < size) return ST_OK;
    return error_set(err, ST_NOINPUT, "%s: the path is too long", path);
}

static enum status changed(const struct bundle *b, struct error *err)
{
    damaged(b, err, "the file changed while it was being read");
    return error_hint(err, ST_DATA, "copy a bundle to a temporary name, then rename it");
}

static enum status read_at(const struct bundle *b, int fd, size_t offset, void *to, size_t bytes, struct error *err)
{
    ssize_t got = full_read(fd, to, bytes, offset);
    if (got < 0) return error_set(err, ST_IO, "%s: cannot read it: %s", b->path, strerror(errno));
    return (size_t)got < bytes ? changed(b, err) : ST_OK;
}

static struct lent_threads threads_for(const struct bundle *b)
{
    return b->bytes > BUNDLE_SMALL ? b->threads : (struct lent_threads){0};
}

enum { COPIED_BYTES = 8 << 20 }; /* by one thread at a time */

struct copying {
    const struct bundle *bundle;
    int fd;
    unsigned char *to;
};

static enum status copy_range(void *copying, UNUSED size_t thread, size_t i, struct error *err)
{
    const struct copying *c = copying;
    size_t first = i * COPIED_BYTES;
    return read_at(c->bundle, c->fd, first, c->to + first, smaller(c->bundle->bytes - first, COPIED_BYTES), err);
}

/* before: the state of the file when it was opened. Checksums may be skipped, so they cannot be relied on
 * to find a write that overlaps the copy. */
static enum status copy_contents(struct bundle *b, int fd, const struct stat *before, struct error *err)
{
    struct stat after;
    memory_use_expect(b->bytes, "the bundle", b->path);
    unsigned char *copy = mem_alloc(b->bytes);
    if (!copy) {
        mem_error(err, b->path, b->bytes);
        return error_hint(err, ST_NOMEM, "map the bundle instead of reading it into memory (--mmap, or MTPS_MMAP "
                                         "in the library), or export it with --rows f16 or int8");
    }
    b->contents = copy;
    mem_large(copy, b->bytes);
    size_t n_ranges = (b->bytes + COPIED_BYTES - 1) / COPIED_BYTES;
    TRY(parallel_on(threads_for(b), n_ranges, copy_range, &(struct copying){b, fd, copy}, err));
    bool same = fstat(fd, &after) == 0 && after.st_size == before->st_size &&
                after.st_mtim.tv_sec == before->st_mtim.tv_sec && after.st_mtim.tv_nsec == before->st_mtim.tv_nsec;
    return same ? ST_OK : changed(b, err);
}

/* ---- the header ---- */

static bool all_zero(const void *bytes, size_t n)
{
    const unsigned char *c = bytes;
    for (size_t i = 0; i < n; i++)
        if (c[i]) return false;
    return true;
}

static enum status read_prefix(const struct bundle *b, int fd, struct bundle_prefix *p, struct error *err)
{
    if (b->bytes < BUNDLE_PREFIX) return damaged(b, err, "the file is too short to be a bundle (under 64 bytes)");
    TRY(read_at(b, fd, 0, p, sizeof *p, err));
    if (memcmp(p->magic, bundle_magic, sizeof p->magic) != 0) return damaged(b, err,
            "not a bundle: the file does not start with a bundle's signature");
    if (p->version == 0 || p->version > BUNDLE_VERSION_SHARED) {
        error_set(err, ST_DATA, "%s: the bundle has format version %llu, but this program reads versions 1 to %d",
                  b->path, (unsigned long long)p->version, BUNDLE_VERSION_SHARED);
        return error_hint(err, ST_DATA, "upgrade the server or the library to the release that wrote the bundle");
    }
    if (!all_zero(p->zero, sizeof p->zero)) return damaged(b, err,
            "corrupt bundle: the reserved bytes at the start of the file are not 0");
    if (p->file_bytes != b->bytes)
        return error_set(err, ST_DATA, "%s: truncated or corrupt bundle: the file has %llu bytes, but should have "
                                       "%llu", b->path,
                         (unsigned long long)b->bytes, (unsigned long long)p->file_bytes);
    if (p->header_bytes > BUNDLE_MAX_HEADER || p->header_bytes > b->bytes - BUNDLE_PREFIX)
        return damaged(b, err, "corrupt bundle: the header's length exceeds the file size or 256 MiB");
    return ST_OK;
}

/* The prefix comes first, so that a foreign or incomplete file costs no memory. */
static enum status read_contents(struct bundle *b, int fd, unsigned flags, struct bundle_prefix *p, struct error *err)
{
    enum { SMALL_PART = 1 << 20 };
    struct stat s;
    if (fstat(fd, &s) || !S_ISREG(s.st_mode)) return error_set(err, ST_NOINPUT, "%s: not a regular file", b->path);
    b->bytes = (uint64_t)s.st_size;
    TRY(read_prefix(b, fd, p, err));
    b->format = p->version;
    b->shares = p->version % 2 == BUNDLE_VERSION_SHARED % 2;
    /* Each mapped file costs a system call in every request, and a version may have dozens of small parts. */
    if (flags & BUNDLE_CHECK_ON_USE && b->shares && b->bytes <= SMALL_PART) b->mapped = false;
    /* A bundle that does not fit in memory can only be mapped. */
    uint64_t available = b->bytes > BUNDLE_SMALL ? memory_use_available("") : 0;
    if (available && b->bytes > available) b->mapped = true;
    TRY(b->mapped ? damage_watch_open(b, fd, err) : copy_contents(b, fd, &s, err));
    if (hash_bytes(b->contents + BUNDLE_PREFIX, p->header_bytes, 0) != p->header_checksum)
        return damaged(b, err, "corrupt bundle: the checksum of the header does not match");
    return ST_OK;
}

static enum status header_fault(const struct bundle *b, const char *key, const char *what,
                                struct error *err)
{
    return error_set(err, ST_DATA, "%s: header: %s: %s", b->path, key, what);
}

enum status bundle_text(const struct bundle *b, const char *key, const char **out,
                        struct error *err)
{
    const struct node *n = node_get(b->header, key);
    if (!n || n->kind != NODE_SCALAR || n->plain) return header_fault(b, key, "expected a string", err);
    *out = n->text;
    return ST_OK;
}

bool bundle_whole(const struct node *n, uint64_t *out)
{
    if (!n || n->kind != NODE_SCALAR || !n->plain) return false;
    uint64_t v = 0;
    for (const char *c = n->text; *c; c++) {
        unsigned digit = (unsigned)(unsigned char)*c - '0';
        if (digit > 9 || v > ((uint64_t)INT64_MAX - digit) / 10) return false;
        v = 10 * v + digit;
    }
    *out = v;
    return n->text[0] != '0' || !n->text[1];
}

enum status bundle_number(const struct bundle *b, const char *key, uint64_t *out,
                          struct error *err)
{
    return bundle_whole(node_get(b->header, key), out)
               ? ST_OK
               : header_fault(b, key, "expected a non-negative integer", err);
}

static bool hex16(const struct node *n, uint64_t *out)
{
    if (!n || n->kind != NODE_SCALAR || strlen(n->text) != 16) return false;
    *out = 0;
    for (const char *c = n->text; *c; c++) {
        bool digit = *c >= '0' && *c <= '9', letter = *c >= 'a' && *c <= 'f';
        if (!digit && !letter) return false;
        *out = *out << 4 | (uint64_t)(digit ? *c - '0' : *c - 'a' + 10);
    }
    return true;
}

bool bundle_good_name(const char *name)
{
    enum { MAX_PART = 255 };
    if (strlen(name) > BUNDLE_MAX_NAME) return false;
    for (const char *part = name;; part++) {
        size_t n = strcspn(part, "/");
        bool dots = (n == 1 || n == 2) && !strncmp(part, "..", n);
        if (!n || n > MAX_PART || dots) return false;
        for (size_t i = 0; i < n; i++)
            if ((unsigned char)part[i] < ' ') return false;
        part += n;
        if (!*part) return true;
    }
}

bool bundle_header_id(const char *header, size_t n, char id[BUNDLE_ID])
{
    enum { HEAD = sizeof BUNDLE_HEAD - 1, DIGITS = BUNDLE_ID - 1 };
    static const char digits[] = "0123456789abcdef";
    char zeros[DIGITS];
    unsigned char digest[SHA256_DIGEST];
    struct sha256 s;
    if (n < HEAD + DIGITS || memcmp(header, BUNDLE_HEAD, HEAD) != 0) return false;
    memset(zeros, '0', sizeof zeros);
    sha256_init(&s);
    sha256_add(&s, header, HEAD);
    sha256_add(&s, zeros, sizeof zeros);
    sha256_add(&s, header + HEAD + DIGITS, n - HEAD - DIGITS);
    sha256_end(&s, digest);
    for (size_t i = 0; i < DIGITS; i++) id[i] = digits[i % 2 ? digest[i / 2] & 15 : digest[i / 2] >> 4];
    id[DIGITS] = '\0';
    return true;
}

/* ---- sections ---- */

static enum status section_fault(const struct bundle *b, size_t i, const char *what,
                                 struct error *err)
{
    const char *name = b->sections[i].name;
    return error_set(err, ST_DATA, "%s: section %zu (%.100s): %s", b->path, i, name ? name : "?", what);
}

static bool read_type(const struct node *n, enum section_type *out)
{
    for (size_t t = 0; n && n->kind == NODE_SCALAR && t < SECTION_TYPES; t++) {
        if (strcmp(n->text, types[t].name) != 0) continue;
        *out = (enum section_type)t;
        return true;
    }
    return false;
}

/* [name, type, rows, cols, checksum] */
static enum status read_section(struct bundle *b, const struct node *list, size_t i,
                                uint64_t *at, struct error *err)
{
    struct bundle_section *s = &b->sections[i];
    const struct node *e = list->items[i];
    uint64_t rows, cols, limit = UINT64_C(1) << 40;
    if (e->kind != NODE_LIST || e->n != 5) return section_fault(b, i,
            "expected five values (name, type, rows, columns, checksum)", err);
    if (e->items[0]->kind != NODE_SCALAR || !bundle_good_name(e->items[0]->text))
        return section_fault(b, i, "invalid name", err);
    s->name = e->items[0]->text;
    if (i && strcmp(b->sections[i - 1].name, s->name) >= 0)
        return section_fault(b, i, "the section names are not in strictly increasing order", err);
    if (!read_type(e->items[1], &s->type)) return section_fault(b, i, "unknown type", err);
    if (!bundle_whole(e->items[2], &rows) || !bundle_whole(e->items[3], &cols) || rows > limit || cols > limit)
        return section_fault(b, i, "invalid shape", err);
    s->rows = rows;
    s->cols = cols;
    if (!hex16(e->items[4], &s->checksum)) return section_fault(b, i, "invalid checksum", err);
    s->offset = *at;
    if (!bundle_section_bytes(s, &s->bytes) || s->bytes > b->bytes - *at)
        return section_fault(b, i, "extends past the end of the file", err);
    s->data = b->contents + *at;
    uint64_t end = s->offset + s->bytes;
    *at = bundle_align(end);
    if (*at > b->bytes) return section_fault(b, i, "the file ends before the section's padding does", err);
    if (!all_zero(b->contents + end, *at - end)) return section_fault(b, i, "the padding after the section is not 0", err);
    return ST_OK;
}

static enum status read_sections(struct bundle *b, uint64_t at, struct error *err)
{
    const struct node *list = node_get(b->header, "sections");
    if (!list || list->kind != NODE_LIST || list->n > BUNDLE_MAX_SECTIONS)
        return header_fault(b, "sections", "expected a list of at most 1048576 entries", err);
    b->n_sections = list->n;
    b->sections = arena_take(b->arena, list->n + 1, sizeof *b->sections);
    if (!b->sections) return mem_error(err, b->path, list->n * sizeof *b->sections);
    for (size_t i = 0; i < list->n; i++) TRY(read_section(b, list, i, &at, err));
    return at == b->bytes ? ST_OK : damaged(b, err, "corrupt bundle: extra bytes follow the last section");
}

struct checking {
    const struct bundle *bundle;
    unsigned flags;
};

static enum status check_section(void *checking, UNUSED size_t thread, size_t i, struct error *err)
{
    const struct checking *c = checking;
    const struct bundle_section *s = &c->bundle->sections[i];
    if (s->pieces || (c->flags & BUNDLE_CHECK_SMALL && s->bytes > BUNDLE_SMALL)) return ST_OK;
    if (hash_bytes(s->data, s->bytes, 0) == s->checksum) return ST_OK;
    return section_fault(c->bundle, i, "the checksum does not match; the bundle is corrupt", err);
}

static enum status check_sections(const struct bundle *b, unsigned flags,
                                  struct error *err)
{
    return parallel_on(threads_for(b), b->n_sections, check_section, &(struct checking){b, flags}, err);
}

static bool is_under(const struct bundle_section *s, const char *prefix)
{
    return !strncmp(s->name, prefix, strlen(prefix));
}

static bool is_of_packed_groups(const struct bundle_section *s)
{
    return is_under(s, "family/") && strcmp(strrchr(s->name, '/'), "/counters") != 0;
}

/* Only the readers of these sections know how to check a piece. */
static enum status leave_rows_unchecked(struct bundle *b, struct error *err)
{
    for (struct bundle_section *s = b->sections; s < b->sections + b->n_sections; s++)
        if (is_under(s, "table/") || is_under(s, "projected/") || is_under(s, BUNDLE_FREQUENT) || is_of_packed_groups(s))
            TRY(pieces_open(b, s, err));
    return ST_OK;
}

/* Readers rely on what they have checked in these sections, and answers point into the catalogue after they
 * are confirmed. So these must not change with the file. */
static enum status copy_trusted_sections(struct bundle *b, struct error *err)
{
    for (struct bundle_section *s = b->sections; s < b->sections + b->n_sections; s++) {
        if (!is_under(s, "state/") && !is_under(s, "catalogue/")) continue;
        void *copy = arena_take(b->arena, s->bytes / sizeof(uint64_t) + 1, sizeof(uint64_t));
        if (!copy) return mem_error(err, b->path, s->bytes);
        s->data = memcpy(copy, s->data, s->bytes);
    }
    return ST_OK;
}

/* In memory, all rows are equally near, so the copy of the frequent ones is given back. */
static void release_section(struct bundle_section *s)
{
    size_t page = (size_t)getpagesize(), lead = -(uintptr_t)s->data % page;
    if (s->bytes > lead) (void)madvise((char *)s->data + lead, (s->bytes - lead) / page * page, MADV_DONTNEED);
    s->data = NULL;
}

/* Linux does not note the use of pages that are marked as random, and evicts them first. So the
 * frequent rows are not marked. */
static void advise_kernel(struct bundle *b)
{
    for (struct bundle_section *s = b->sections; s < b->sections + b->n_sections; s++) {
        if (s->pieces && !is_under(s, BUNDLE_FREQUENT)) pieces_expect_random_use(s->pieces);
        if (!b->mapped && is_under(s, BUNDLE_FREQUENT)) release_section(s);
    }
}

/* It names the contents, so that a delta's base is what it was. */
static enum status check_id(struct bundle *b, const char *header, size_t n, struct error *err)
{
    const char *id = NULL;
    TRY(bundle_text(b, "id", &id, err));
    if (!bundle_header_id(header, n, b->id)) return header_fault(b, "id", "must be at the start of the header", err);
    return strcmp(id, b->id) == 0 ? ST_OK : header_fault(b, "id", "does not match the header's contents", err);
}

static enum status parse_header(struct bundle *b, const struct bundle_prefix *p,
                                struct error *err)
{
    struct node *header;
    const char *text = (const char *)b->contents + BUNDLE_PREFIX;
    struct error inner;
    enum status st = flow_parse(b->arena, text, p->header_bytes, "header", &header, &inner);
    if (st == ST_NOMEM) return mem_error(err, b->path, p->header_bytes);
    if (st != ST_OK) return damaged(b, err, inner.text);
    if (header->kind != NODE_MAP) return damaged(b, err, "corrupt bundle: the header is not a JSON object");
    b->header = header;
    const char *format = NULL;
    TRY(bundle_text(b, "format", &format, err));
    if (strcmp(format, "mtps-bundle") != 0) return header_fault(b, "format", "expected mtps-bundle", err);
    bool shares = node_get(header, "part") || node_get(header, "row_parts") || node_get(header, "base");
    if (b->shares && !shares)
        return damaged(b, err, "corrupt bundle: its format version asks for parts or a base, but it has neither");
    if (!node_get(header, "part")) TRY(bundle_text(b, "settings", &b->settings, err));
    return check_id(b, text, p->header_bytes, err);
}

static enum status read_file(struct bundle *b, int fd, unsigned flags, struct error *err)
{
    struct bundle_prefix p;
    TRY(read_contents(b, fd, flags, &p, err));
    TRY(parse_header(b, &p, err));
    uint64_t end = BUNDLE_PREFIX + p.header_bytes, at = bundle_align(end);
    if (at > b->bytes || !all_zero(b->contents + end, at - end))
        return damaged(b, err, "corrupt bundle: the padding after the header is not 0");
    TRY(read_sections(b, at, err));
    if (b->mapped && flags & BUNDLE_CHECK_ON_USE) {
        TRY(leave_rows_unchecked(b, err));
        TRY(copy_trusted_sections(b, err));
    }
    TRY(check_sections(b, flags, err));
    if (damage_confirm_file(b, NULL) != ST_OK) return changed(b, err);
    if (!(flags & (BUNDLE_CHECK_ON_USE | BUNDLE_WATCHED))) damage_watch_end(b);
    advise_kernel(b);
    return ST_OK;
}

enum status bundle_open_file(const char *file, int *fd, struct error *err)
{
    /* Neither a link nor a pipe that would wait. */
    *fd = open(file, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    return *fd >= 0 ? ST_OK : open_error(file, errno, err);
}

enum status bundle_read(const char *file, int fd, unsigned flags, struct lent_threads threads, struct bundle **out,
                        struct error *err)
{
    struct arena *arena;
    TRY(arena_create(&arena, err));
    struct bundle *b = arena_take(arena, 1, sizeof *b);
    const char *copy = b ? arena_strdup(arena, file) : NULL;
    if (!copy) {
        arena_destroy(arena);
        return mem_error(err, file, sizeof *b);
    }
    b->arena = arena;
    b->path = copy;
    b->threads = threads;
    b->mapped = flags & BUNDLE_MAPPED;
    enum status st = read_file(b, fd, flags, err);
    if (st == ST_OK)
        *out = b;
    else
        bundle_close(b);
    return st;
}

enum status bundle_open(const char *path, unsigned flags, struct bundle **out,
                        struct error *err)
{
    return bundle_open_on_threads(path, flags, (struct lent_threads){0}, out, err);
}

enum status bundle_open_on_threads(const char *path, unsigned flags, struct lent_threads threads, struct bundle **out,
                                   struct error *err)
{
    char file[PATH_MAX];
    int fd;
    TRY(bundle_locate(path, file, sizeof file, err));
    TRY(bundle_open_file(file, &fd, err));
    enum status st = bundle_read(file, fd, flags, threads, out, err);
    close(fd);
    return st;
}

void bundle_close(struct bundle *b)
{
    if (!b) return;
    if (!b->mapped) mem_free((void *)b->contents);
    damage_watch_close(b);
    arena_destroy(b->arena);
}

const struct bundle_section *bundle_find(const struct bundle *b, const char *name)
{
    size_t low = 0, high = b->n_sections;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = strcmp(b->sections[middle].name, name);
        if (order == 0) return &b->sections[middle];
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}
