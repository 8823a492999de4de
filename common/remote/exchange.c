/* HTTP/1.0 keeps this short: a reply has no chunks, and ends with its connection. Closing the
 * connection also makes rclone give up the request. */
#include "common/remote/exchange.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/remote/client.h"

enum {
    LONGEST_HEAD = 16 << 10,
    SILENT_SECONDS_IF_LONG = 6 * 3600 /* the timeout for rclone's answer to a copy or a listing */
};

void rclone_request_call(struct rclone_request *r, const char *function, const struct buffer *json)
{
    buffer_printf(&r->text,
                  "POST /%s HTTP/1.0\r\nContent-Type: application/json\r\n"
                  "Content-Length: %zu\r\n\r\n",
                  function, json->n);
    buffer_add(&r->text, json->text, json->n);
    r->text.failed |= json->failed;
}

const char *rclone_request_json(const struct rclone_request *r)
{
    return strchr(r->text.text, '{');
}

static void add_escaped(struct buffer *b, const char *text)
{
    for (const unsigned char *c = (const unsigned char *)text; *c; c++)
        buffer_printf(b, *c < 0x80 && (isalnum(*c) || strchr("/-_.", *c)) ? "%c" : "%%%02X", *c);
}

void rclone_request_range(struct rclone_request *r, const char *fs, const char *path, uint64_t offset, void *into,
                          size_t n)
{
    buffer_puts(&r->text, "GET /%5B");
    add_escaped(&r->text, fs);
    buffer_puts(&r->text, "%5D/");
    add_escaped(&r->text, path);
    buffer_printf(&r->text, " HTTP/1.0\r\nRange: bytes=%" PRIu64 "-%" PRIu64 "\r\n\r\n", offset, offset + n - 1);
    r->into = into;
    r->n = n;
}

struct connection {
    int fd;
    double silent_seconds;
    const atomic_bool *stop;
    struct error *err;
};

static enum status broken(const struct connection *c)
{
    return error_set(c->err, ST_IO, "the answer broke off");
}

static enum status send_all(const struct connection *c, const char *bytes, size_t n)
{
    while (n) {
        ssize_t sent = send(c->fd, bytes, n, MSG_NOSIGNAL);
        if (sent < 0 && errno == EINTR) continue;
        if (sent < 0) return broken(c);
        bytes += sent;
        n -= (size_t)sent;
    }
    return ST_OK;
}

/* Receives up to n bytes. *got is 0 at the end of the reply. */
static enum status receive(const struct connection *c, void *into, size_t n, size_t *got)
{
    const double deadline = clock_seconds() + c->silent_seconds;
    for (;;) {
        if (c->stop && *c->stop) return error_set(c->err, ST_IO, "mtps cancelled the request before its reply came");
        ssize_t received = recv(c->fd, into, n, MSG_DONTWAIT);
        if (received >= 0) {
            *got = (size_t)received;
            return ST_OK;
        }
        if (errno != EAGAIN && errno != EINTR) return broken(c);
        if (clock_seconds() > deadline) return error_set(c->err, ST_IO, "rclone does not answer");
        poll(&(struct pollfd){.fd = c->fd, .events = POLLIN}, 1, c->stop ? 50 : 1000);
    }
}

static void parse_head(const char *head, struct rclone_reply *reply)
{
    const char *code = strchr(head, ' ');
    const char *range = strcasestr(head, "\r\nContent-Range:");
    const char *total = range ? strchr(range, '/') : NULL;
    const char *modified = strcasestr(head, "\r\nLast-Modified:");
    struct tm when = {0};
    reply->code = code ? (int)strtol(code, NULL, 10) : 0;
    if (total) reply->object_bytes = strtoull(total + 1, NULL, 10);
    if (modified && strptime(strchr(modified, ':') + 1, " %a, %d %b %Y %T", &when)) reply->modified = timegm(&when);
}

/* Reads the HTTP headers of a reply, and gives the first bytes of the body, which came with them. */
static enum status read_head(const struct connection *c, char head[LONGEST_HEAD], struct rclone_reply *reply,
                             char **body, size_t *n_body)
{
    size_t n = 0, got = 0;
    char *end = NULL;
    while (!end) {
        TRY(receive(c, head + n, LONGEST_HEAD - n, &got));
        if (!got) return broken(c);
        n += got;
        end = memmem(head, n, "\r\n\r\n", 4);
    }
    *end = '\0';
    parse_head(head, reply);
    *body = end + 4;
    *n_body = n - (size_t)(*body - head);
    return ST_OK;
}

static enum status read_range(const struct connection *c, const struct rclone_request *r, const char *first, size_t n,
                              size_t *n_received)
{
    if (n > r->n) return broken(c);
    memcpy(r->into, first, n);
    for (size_t got = 1; got && n < r->n; n += got) TRY(receive(c, (char *)r->into + n, r->n - n, &got));
    *n_received = n;
    return n ? ST_OK : broken(c);
}

static enum status read_body(const struct connection *c, const char *first, size_t n, struct buffer *body)
{
    char block[64 << 10];
    buffer_add(body, first, n);
    do {
        TRY(receive(c, block, sizeof block, &n));
        buffer_add(body, block, n);
    } while (n && !body->failed);
    return body->failed ? error_set(c->err, ST_NOMEM, "out of memory: the store's answer") : ST_OK;
}

/* Whether the reply's Content-Length is the n bytes that were asked for. It is less if the range reaches beyond the
 * object's end. */
static bool has_whole_range(const char *head, size_t n)
{
    const char *length = strcasestr(head, "\r\nContent-Length:");
    return length && strtoull(strchr(length, ':') + 1, NULL, 10) == n;
}

static enum status converse(const struct connection *c, const struct rclone_request *r, struct rclone_reply *reply)
{
    char head[LONGEST_HEAD], *first = NULL;
    size_t n = 0;
    TRY(send_all(c, r->text.text, r->text.n));
    TRY(read_head(c, head, reply, &first, &n));
    if (!r->into || reply->code != 206) return read_body(c, first, n, &reply->body);
    if (has_whole_range(head, r->n)) return read_range(c, r, first, n, &reply->n_received);
    reply->code = 416;
    return ST_OK;
}

enum status rclone_exchange(const struct rclone_request *r, const atomic_bool *stop, struct rclone_reply *reply,
                            struct error *err)
{
    struct connection c = {
        .silent_seconds = r->may_take_long ? SILENT_SECONDS_IF_LONG : RCLONE_SILENT_SECONDS, .stop = stop, .err = err};
    buffer_clear(&reply->body);
    *reply = (struct rclone_reply){.body = reply->body};
    if (r->text.failed) return error_set(err, ST_NOMEM, "out of memory: a request to the store");
    TRY(rclone_connect(&c.fd, err));
    enum status st = converse(&c, r, reply);
    close(c.fd);
    return st;
}
