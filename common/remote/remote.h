/* Object stores: all that mtps asks of S3, GCS, OSS, Azure and HDFS.
 *
 * An address (common/base/os/address.h) names an object, or a folder, which is the prefix of
 * other objects. A folder needs no creation and no final slash. The requests are made by rclone,
 * which the first call starts and which ends with this process. It finds the credentials and
 * signs the requests, so no secret is in a request, a message or a command line.
 *
 * A request that fails, is throttled or stalls is repeated with growing pauses, and counted.
 * Every function may be called from any thread, and calls from several threads overlap. Each
 * error is one line that begins with the address, and its status says what kind it is:
 *
 *   ST_NOINPUT  The object does not exist. The store has answered, and the bucket exists.
 *   ST_IO       The store gave no answer within the caller's patience, or a local file failed.
 *               The call may succeed later. A write may or may not have happened.
 *   ST_USAGE    Somebody must act: the keys are refused even after they were read again, the bucket
 *               does not exist, the object is archived, rclone is missing, or the address is not
 *               valid. */
#ifndef MTPS_REMOTE_REMOTE_H
#define MTPS_REMOTE_REMOTE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/mem.h"
#include "common/base/os/address.h"
#include "common/base/status.h"

/* One version of an object. A listing and remote_stat() give the same values. */
struct remote_info {
    uint64_t bytes;
    /* Unix seconds, by the store's clock. GCS and some remotes give the time that the file had at its
     * writer; see remote_times_are_arrivals(). */
    int64_t modified;
    /* Distinguishes two versions of an object that have the same size and were written in the same second; 0 if the
     * store offers nothing for that. It is a hash of the store's checksum. Where a checksum would first have to be
     * computed, it is the modification time's fraction of a second. */
    uint64_t tag;
};
bool remote_info_equal(const struct remote_info *a, const struct remote_info *b);
/* Whether the store at this address gives the time of an object's upload as its modification time, rather than the
 * time that the file had at its writer. It sends no request to the store. */
bool remote_times_are_arrivals(const char *address);
/* Whether the address is in a store of objects, and not in a file system. False also if that cannot be found out. */
bool remote_has_buckets(const char *address);

/* ---- reading ---- */

/* Gives an object's size, time and version tag. ST_NOINPUT also if the address is a folder. */
enum status remote_stat(const char *address, struct remote_info *out, struct error *err) MUST_USE;

/* Gives a hash of an object's checksum, for the `version` that remote_stat() gave; 0 if the store has none. A disk
 * or SFTP remote reads the whole file for it, about once in a process. ST_NOINPUT if the object has changed. */
enum status remote_checksum(const char *address, const struct remote_info *version, uint64_t *out,
                            struct error *err) MUST_USE;
/* From now on, asks a disk or SFTP remote for every kind of checksum that it knows, and not just one, although it
 * reads the whole file for each. This is for checking older checkpoints, whose digests of the data were made from
 * all kinds. */
void remote_use_all_checksums(void);

struct remote_listing {
    struct remote_entry {
        const char *name; /* relative to the folder, without a final slash */
        bool is_folder;
        struct remote_info info; /* the object's size and time; zeros for a folder */
    } * v; /* the entries, sorted by strcmp() of the names; an object precedes its namesake folder */
    size_t n, capacity;
    struct arena arena;
};
enum {
    REMOTE_CHILDREN = 0,    /* the objects and folders in the folder */
    REMOTE_DESCENDANTS = 1, /* the objects at any depth, named as in "a/b/c"; no folders */
    /* Leaves out remote_info.tag, and may be added to either flag above. The tag of an object that was uploaded in
     * parts costs a request. */
    REMOTE_WITHOUT_TAGS = 2
};
/* remote_list() lists a folder, with one request for each REMOTE_PAGE entries. A folder that does not exist is
 * empty. *out must be closed, also after a failure. */
enum { REMOTE_PAGE = 1000 };
enum status remote_list(const char *folder, unsigned how, struct remote_listing *out, struct error *err) MUST_USE;
void remote_listing_close(struct remote_listing *l);

/* Reads exactly n bytes of an object from the offset on. ST_NOINPUT if the object no longer has the size and the
 * time in *version. To compare version->tag too, call remote_stat() after the last read. */
enum status remote_read(const char *address, const struct remote_info *version, uint64_t offset, void *into, size_t n,
                        struct error *err) MUST_USE;
/* Reads a whole object, and appends a zero. ST_DATA if it is larger than the limit. The caller
 * frees *data with mem_free(). */
enum status remote_get(const char *address, char **data, size_t *bytes, size_t limit, struct error *err) MUST_USE;
/* Copies an object to a file in an existing folder. The file appears whole or not at all. */
enum status remote_download(const char *address, const char *path, struct error *err) MUST_USE;

/* ---- writing ----
 * An object appears whole or not at all, and replaces the one that was there. There is no
 * rename and no conditional write. What was written is in every later listing. */

enum status remote_put(const char *address, const void *data, size_t bytes, struct error *err) MUST_USE;
/* Copies a file to an object. ST_NOINPUT if the file does not exist. It must not change during the call. */
enum status remote_upload(const char *path, const char *address, struct error *err) MUST_USE;
/* Removes one object. ST_OK if it is gone already. */
enum status remote_remove(const char *address, struct error *err) MUST_USE;

/* ---- failures ---- */

/* How long each call of one thread goes on repeating a request. */
struct remote_patience {
    double seconds;          /* how long to retry; 0: MTPS_STORE_PATIENCE, or 60; INFINITY is allowed */
    const atomic_bool *stop; /* may be NULL; once it is true, calls end soon with ST_IO */
};
/* Sets how long the calling thread retries failed requests, and returns the earlier setting. */
struct remote_patience remote_set_patience(struct remote_patience patience);
/* The calling thread repeats no failed request once `gives_up`, if it is not NULL, returns true. Unlike
 * remote_patience.stop, it lets running requests finish. */
void remote_give_up_when(bool (*gives_up)(void));

/* Counts of this process's requests to object stores. Apart from these counts, the notice NOTICE_STORE_UNAVAILABLE
 * is raised while calls have been failing for several seconds. */
struct remote_counts {
    uint64_t requests; /* attempts, including the repeated ones */
    uint64_t retries;  /* attempts that failed, were throttled or stalled, and were repeated */
    uint64_t failures; /* calls that were given up after their time for retries, or were refused */
    uint64_t bytes_read, bytes_written;
};
struct remote_counts remote_counts(void);

struct buffer;
/* Appends the totals in Prometheus' text format, as mtps_store_*_total. `labels` is "" or
 * such as `job="a"`. Appends nothing if this process has used no store. */
void remote_write_metrics(struct buffer *out, const char *labels);

#endif
