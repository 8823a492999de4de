#include "data/raw/io/source_compress.h"

#include <stdbool.h>

#include <archive.h>
#include <archive_entry.h>

#include "common/base/mem.h"

struct source_pack {
    struct archive *archive;
    char *block; /* [SOURCE_HASH_CHUNK] not written yet */
    size_t n;
    uint64_t bytes;
    struct source_hash hash;
};

static enum status cannot_write(const struct source_pack *p, struct error *err)
{
    const char *why = archive_error_string(p->archive);
    return error_set(err, ST_IO, "it cannot be written: %s",
                     why ? why : "unknown reason");
}

static bool begin(struct archive *a, int fd)
{
    struct archive_entry *entry = archive_entry_new();
    bool ok = entry && archive_write_add_filter_zstd(a) == ARCHIVE_OK &&
              archive_write_set_options(a, "zstd:compression-level=1") == ARCHIVE_OK &&
              archive_write_set_format_raw(a) == ARCHIVE_OK &&
              archive_write_open_fd(a, fd) == ARCHIVE_OK;
    if (ok) {
        archive_entry_set_pathname(entry, "rows");
        archive_entry_set_filetype(entry, AE_IFREG);
        ok = archive_write_header(a, entry) == ARCHIVE_OK;
    }
    archive_entry_free(entry);
    return ok;
}

enum status source_pack_open(int fd, struct source_pack **out, struct error *err)
{
    struct source_pack *p = mem_zeroed(1, sizeof *p);
    if (!p) return mem_error(err, "text of rows", sizeof *p);
    p->archive = archive_write_new();
    p->block = mem_alloc(SOURCE_HASH_CHUNK);
    p->hash = source_hash_contents();
    enum status st = ST_OK;
    if (!p->archive || !p->block) st = mem_error(err, "text of rows", SOURCE_HASH_CHUNK);
    if (st == ST_OK && !begin(p->archive, fd)) st = cannot_write(p, err);
    if (st != ST_OK) {
        source_pack_close(p);
        return st;
    }
    *out = p;
    return ST_OK;
}

static enum status write_block(struct source_pack *p, struct error *err)
{
    if (!p->n) return ST_OK;
    source_hash_add(&p->hash, p->block, p->n);
    p->bytes += p->n;
    la_ssize_t got = archive_write_data(p->archive, p->block, p->n);
    if (got != (la_ssize_t)p->n) return cannot_write(p, err);
    p->n = 0;
    return ST_OK;
}

enum status source_pack_add(struct source_pack *p, const char *bytes, size_t n,
                            struct error *err)
{
    while (n) {
        size_t room = SOURCE_HASH_CHUNK - p->n, some = n < room ? n : room;
        memcpy(p->block + p->n, bytes, some);
        p->n += some;
        bytes += some;
        n -= some;
        if (p->n == SOURCE_HASH_CHUNK) TRY(write_block(p, err));
    }
    return ST_OK;
}

enum status source_pack_end(struct source_pack *p, uint64_t *bytes,
                            struct source_hash *hash, struct error *err)
{
    TRY(write_block(p, err));
    if (archive_write_close(p->archive) != ARCHIVE_OK) return cannot_write(p, err);
    *bytes = p->bytes;
    *hash = p->hash;
    return ST_OK;
}

void source_pack_close(struct source_pack *p)
{
    if (!p) return;
    archive_write_free(p->archive);
    mem_free(p->block);
    mem_free(p);
}
