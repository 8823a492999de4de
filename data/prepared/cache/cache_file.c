/* Names the files in data.cache, and reads and writes small cached results. Such a file holds its contents, followed
 * by their hash as a checksum. */
#include "data/prepared/cache/cache_file.h"

#include <inttypes.h>
#include <stdio.h>

#include "common/base/log.h"
#include "common/base/os/atomic_file.h"
#include "common/base/os/file.h"
#include "common/base/os/privacy.h"

void cache_path(const char *folder, struct source_hash name, const char *suffix, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/%016" PRIx64 "%016" PRIx64 "%s", folder, name.a, name.b, suffix);
}

bool cache_file_read(const char *path, struct buffer *out)
{
    char *bytes;
    size_t n;
    uint64_t sum;
    buffer_clear(out);
    if (file_read_all(path, &bytes, &n, SIZE_MAX / 2, NULL) != ST_OK) return false;
    bool whole = n >= sizeof sum;
    if (whole) {
        n -= sizeof sum;
        memcpy(&sum, bytes + n, sizeof sum);
        whole = sum == hash_bytes(bytes, n, 0);
    }
    if (whole) buffer_add(out, bytes, n);
    mem_free(bytes);
    return whole && !out->failed;
}

static enum status write_file(const char *path, const struct buffer *contents, struct error *err)
{
    const uint64_t sum = hash_bytes(contents->text, contents->n, 0);
    struct atomic_file f;
    TRY(atomic_file_open(path, 0666, &f, err));
    privacy_limit(f.fd);
    enum status st = file_write_all(f.fd, path, contents->text, contents->n, err);
    if (st == ST_OK) st = file_write_all(f.fd, path, &sum, sizeof sum, err);
    return atomic_file_close(&f, st, ATOMIC_SYNC_NONE, err);
}

void cache_file_write(const char *path, const struct buffer *contents)
{
    struct error why;
    if (!contents->failed && write_file(path, contents, &why) != ST_OK)
        log_line(LOG_DEBUG, "prepare", "a result is not cached: %s", why.text);
}
