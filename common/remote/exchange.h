/* One HTTP request to rclone and its reply, on a connection of their own. */
#ifndef MTPS_REMOTE_EXCHANGE_H
#define MTPS_REMOTE_EXCHANGE_H

#include <stdatomic.h>
#include <stdint.h>

#include "common/base/containers/buffer.h"

#define RCLONE_COPY "operations/copyfile"
/* The seconds that rclone may take to answer. It gives up on a silent store long before, so this only ends a hang of
 * rclone itself. */
enum { RCLONE_SILENT_SECONDS = 300 };

struct rclone_request {
    uint64_t upload_bytes; /* the size of the file that RCLONE_COPY uploads; otherwise 0 */
    struct buffer text;    /* the whole request; rclone_request_*() write it */
    void *into;            /* where the bytes of an object go, or NULL */
    size_t n;              /* the bytes that are expected at `into` */
    bool may_take_long;    /* rclone says nothing until it has finished a copy or a listing */
};
/* Calls a function of rclone's remote control, such as "operations/stat", with a JSON object. */
void rclone_request_call(struct rclone_request *r, const char *function, const struct buffer *json);
/* Returns the JSON object of a request from rclone_request_call(). */
const char *rclone_request_json(const struct rclone_request *r);
/* Asks for n > 0 bytes of an object. */
void rclone_request_range(struct rclone_request *r, const char *fs, const char *path, uint64_t offset, void *into,
                          size_t n);

struct rclone_reply {
    int code; /* the HTTP status */
    struct buffer body;
    /* The size and modification time of the whole object, if the request has read a range of it. The HTTP status is
     * then 206, or 416 if the object is too short for the range. */
    uint64_t object_bytes;
    int64_t modified;
    size_t n_received; /* bytes of the range; fewer than were asked for, but not 0, if it broke off */
};
/* Sends a request to rclone, and reads the reply. ST_OK for a complete reply with any code, and for a range that
 * breaks off after its first byte. ST_IO if anything else breaks off, if it stalls, or once *stop is true; stop may
 * be NULL. The caller closes reply->body. */
enum status rclone_exchange(const struct rclone_request *r, const atomic_bool *stop, struct rclone_reply *reply,
                            struct error *err) MUST_USE;

#endif
