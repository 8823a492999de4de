/* Carries embedding rows from the thread that gets them from the servers to the thread that
 * writes them. It holds a bounded number of bytes, so training waits for the disk only when
 * a version is larger than that. */
#ifndef MTPS_WORKER_PUBLISH_ROW_QUEUE_H
#define MTPS_WORKER_PUBLISH_ROW_QUEUE_H

#include <pthread.h>

#include "serve/publish/version_writer.h"

enum { ROW_QUEUE_BYTES = 256 << 20 };

struct row_queue {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct queued_rows *first, *last; /* the ends of the list of waiting rows */
    size_t bytes;
    bool ended;
};

void row_queue_init(struct row_queue *q);
void row_queue_close(struct row_queue *q);
/* Ends the queue when the producing or the writing thread gives up. The other one's calls then fail with ST_STOPPED. */
void row_queue_end(struct row_queue *q);
/* Appends a copy of a piece of f32 rows with this dim. */
enum status row_queue_put(struct row_queue *q, const struct row_piece *piece, size_t dim, struct error *err) MUST_USE;
/* Writes a table's queued embedding rows to `out`, waiting for them. It is the row_feed callback of a queue. */
enum status row_queue_feed(void *queue, size_t table, struct table_output *out, struct error *err) MUST_USE;

#endif
