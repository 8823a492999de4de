#include "data/raw/io/source_input.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "common/base/os/full_io.h"
#include "common/base/os/input.h"
#include "data/raw/objects/object_reader.h"

_Static_assert((int)SOURCE_PEEK == (int)OBJECT_LEAST_FETCH, "a look takes one fetch");

static enum status open_object(const char *address, struct source_input *in, struct error *err)
{
    struct object_version version;
    TRY(object_reader_open(address, &in->object, &version, err));
    in->path = address;
    in->guard = source_guard_of_object(address, &version);
    return ST_OK;
}

enum status source_input_open(const char *path, struct source_input *in, struct error *err)
{
    const char *why;
    struct stat info;
    *in = (struct source_input){.fd = -1};
    if (address_is(path)) return open_object(path, in, err);
    const int fd = input_open(path, &why);
    if (fd < 0) return error_set(err, ST_NOINPUT, "%s: %s", path, why);
    if (fstat(fd, &info)) {
        error_set(err, ST_IO, "%s: %s", path, strerror(errno));
        close(fd);
        return ST_IO;
    }
    *in = (struct source_input){path, source_guard_of(&info), fd, NULL};
    return ST_OK;
}

void source_input_close(struct source_input *in)
{
    if (!in->path) return;
    if (in->fd >= 0) close(in->fd);
    object_reader_close(in->object);
    *in = (struct source_input){.fd = -1};
}

enum status source_input_read(struct source_input *in, uint64_t offset, void *to, size_t n, size_t *got,
                              struct error *err)
{
    if (in->object) return object_reader_read(in->object, offset, to, n, got, err);
    const ssize_t bytes = full_read(in->fd, to, n, offset);
    *got = bytes < 0 ? 0 : (size_t)bytes;
    if (bytes < 0) return error_set(err, ST_IO, "%s: cannot read it: %s", in->path, strerror(errno));
    return ST_OK;
}

/* Checks only local files, because the reader of an object verifies every byte. */
enum status source_input_check(const struct source_input *in, struct error *err)
{
    return in->object ? ST_OK : source_guard_check_open(&in->guard, in->fd, in->path, err);
}

void source_input_limit(struct source_input *in, uint64_t end)
{
    if (in->object) object_reader_limit(in->object, end);
}

void source_expect(const char *path, uint64_t offset, uint64_t n)
{
    if (address_is(path)) object_expect(path, offset, n);
}
