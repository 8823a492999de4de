/* SHA-256 of files and memory (sha256.h). The only file that includes OpenSSL. */
#include "common/base/os/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/evp.h>

#include "common/base/mem.h"
#include "common/base/os/shared_file.h"
#include "common/base/phase.h"
#include "common/store/sha256_stream.h"

enum { READ_BYTES = 1 << 20, SHA256_BYTES = 32 };

static void to_hex(const unsigned char bytes[SHA256_BYTES], char hex[SHA256_HEX])
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < SHA256_BYTES; i++) {
        hex[2 * i] = digits[bytes[i] >> 4];
        hex[2 * i + 1] = digits[bytes[i] & 15];
    }
    hex[SHA256_HEX - 1] = '\0';
}

void bytes_sha256(const void *data, size_t bytes, char hex[SHA256_HEX])
{
    unsigned char out[SHA256_BYTES] = {0};
    unsigned n = 0;
    if (EVP_Digest(data, bytes, out, &n, EVP_sha256(), NULL) != 1 || n != SHA256_BYTES) {
        fputs("error: this libcrypto has no SHA-256\n", stderr); /* and nothing can be trusted */
        abort();
    }
    to_hex(out, hex);
}

struct sha256_stream {
    EVP_MD_CTX *context;
    const char *name;
};

void sha256_stream_destroy(struct sha256_stream *s)
{
    if (s) EVP_MD_CTX_free(s->context);
    mem_free(s);
}

enum status sha256_stream_create(const char *name, struct sha256_stream **out, struct error *err)
{
    struct sha256_stream *s = mem_alloc(sizeof *s);
    if (!s) return mem_error(err, name, sizeof *s);
    *s = (struct sha256_stream){EVP_MD_CTX_new(), name};
    enum status st = ST_OK;
    if (!s->context)
        st = mem_error(err, name, sizeof *s);
    else if (EVP_DigestInit_ex(s->context, EVP_sha256(), NULL) != 1)
        st = error_set(err, ST_INTERNAL, "%s: libcrypto has no SHA-256", name);
    if (st == ST_OK)
        *out = s;
    else
        sha256_stream_destroy(s);
    return st;
}

enum status sha256_stream_add(struct sha256_stream *s, const void *data, size_t bytes, struct error *err)
{
    if (EVP_DigestUpdate(s->context, data, bytes) == 1) return ST_OK;
    return error_set(err, ST_INTERNAL, "%s: SHA-256 failed", s->name);
}

enum status sha256_stream_finish(struct sha256_stream *s, char hex[SHA256_HEX], struct error *err)
{
    unsigned char out[SHA256_BYTES];
    if (EVP_DigestFinal_ex(s->context, out, NULL) != 1)
        return error_set(err, ST_INTERNAL, "%s: SHA-256 failed", s->name);
    to_hex(out, hex);
    return ST_OK;
}

static enum status hash_fd(int fd, const char *path, struct sha256_stream *stream, void *buffer,
                           struct error *err)
{
    uint64_t total = 0;
    struct stat file;
    struct phase phase = phase_begin("ckpt", "computing the checksum of a large file",
                                     fstat(fd, &file) ? 0 : (uint64_t)file.st_size);
    for (;;) {
        ssize_t n = read(fd, buffer, READ_BYTES);
        if (n < 0 && errno == EINTR) continue;
        if (n < 0)
            return error_set(err, ST_IO, "%s: cannot read it: %s", path, strerror(errno));
        if (n == 0) return ST_OK;
        TRY(sha256_stream_add(stream, buffer, (size_t)n, err));
        total += (uint64_t)n;
        phase_tell(&phase, total);
    }
}

static enum status hash_rest(int fd, const char *path, char hex[SHA256_HEX], struct error *err)
{
    struct sha256_stream *stream = NULL;
    void *buffer = mem_alloc(READ_BYTES);
    enum status st = buffer ? sha256_stream_create(path, &stream, err) : mem_error(err, path, READ_BYTES);
    if (st == ST_OK) st = hash_fd(fd, path, stream, buffer, err);
    if (st == ST_OK) st = sha256_stream_finish(stream, hex, err);
    sha256_stream_destroy(stream);
    mem_free(buffer);
    return st;
}

enum status file_sha256(const char *path, char hex[SHA256_HEX], struct error *err)
{
    int fd = shared_file_open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return error_set(err, ST_NOINPUT, "%s: cannot open it: %s", path,
                         strerror(errno));
    enum status st = hash_rest(fd, path, hex, err);
    close(fd);
    return st;
}

enum status open_file_sha256(int fd, const char *name, char hex[SHA256_HEX], struct error *err)
{
    if (lseek(fd, 0, SEEK_SET) < 0) return file_error(ST_IO, err, "cannot read it", name);
    return hash_rest(fd, name, hex, err);
}
