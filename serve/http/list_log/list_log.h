/* The log of the lists that a server has answered (docs/reference/serving.md).
 *
 * A request only formats its rows and queues them. One thread writes the queues into files, and
 * tries a file again until it is written. Meanwhile the queues grow up to a limit on their memory,
 * and further lists are counted as lost. So no request waits for a disk or a store, and none fails
 * because of the log.
 *
 * Any thread may call the functions between list_log_start() and list_log_stop(). */
#ifndef MTPS_SERVE_HTTP_LIST_LOG_LIST_LOG_H
#define MTPS_SERVE_HTTP_LIST_LOG_LIST_LOG_H

#include "serve/http/models.h"
#include "serve/http/protocol/ask.h"

enum {
    LIST_LOG_ID_BYTES = 34,        /* the size of a request's id, with the final zero */
    LIST_LOG_FILE_BYTES = 32 << 20 /* the most bytes of a file; a larger list is lost */
};

struct list_log_spec {
    const char *place;   /* a folder or an address; it lives as long as the process */
    double interval;     /* seconds between two files */
    double last_seconds; /* the time to write the files that are left when the server stops */
    size_t max_memory;   /* the most bytes of lists that may wait to be written */
};

struct list_log;
/* Starts the log of served lists and its writer thread, after all models have been added. Warnings go to the `say`
 * callback of `models`. */
enum status list_log_start(const struct list_log_spec *spec, const struct models *models, struct list_log **out,
                           struct error *err) MUST_USE;
/* Writes what is left, warns of what could not be written, and frees the log. No request may be in
 * progress. NULL is fine. */
void list_log_stop(struct list_log *log);

/* Makes an id that no other request to any server has. */
void list_log_make_id(struct list_log *log, char id[LIST_LOG_ID_BYTES]);
/* Queues the answer to a request to rank or to recommend. */
void list_log_add(struct list_log *log, const struct models_item *model, const struct served *version,
                  const struct ask *a);
/* Wakes the background thread to write the queued lists to files now, and returns without waiting for that. `log`
 * may be NULL. */
void list_log_flush(struct list_log *log);

/* Appends the log's series in Prometheus' text format. */
void list_log_write_metrics(struct list_log *log, struct jsonout *out);

#endif
