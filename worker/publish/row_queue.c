/* A queue of embedding rows (row_queue.h). Each piece is one block: its description, then keys, weights and flags. */
#include "worker/publish/row_queue.h"

#include <string.h>

struct queued_rows {
    struct queued_rows *next;
    size_t bytes;
    struct row_piece piece;
    uint64_t keys[];
};

void row_queue_init(struct row_queue *q)
{
    *q = (struct row_queue){0};
    pthread_mutex_init(&q->lock, NULL);
    pthread_cond_init(&q->changed, NULL);
}

void row_queue_close(struct row_queue *q)
{
    while (q->first) {
        struct queued_rows *rows = q->first;
        q->first = rows->next;
        mem_free(rows);
    }
    pthread_cond_destroy(&q->changed);
    pthread_mutex_destroy(&q->lock);
}

void row_queue_end(struct row_queue *q)
{
    pthread_mutex_lock(&q->lock);
    q->ended = true;
    pthread_cond_broadcast(&q->changed);
    pthread_mutex_unlock(&q->lock);
}

static enum status ended(struct error *err)
{
    return error_set(err, ST_STOPPED, "the embedding rows could not be copied");
}

static struct queued_rows *copy_piece(const struct row_piece *piece, size_t dim)
{
    size_t n = piece->n, floats = n * dim;
    size_t bytes = n * (sizeof(uint64_t) + 1) + floats * sizeof(float);
    struct queued_rows *rows = mem_alloc(sizeof *rows + bytes);
    if (!rows) return NULL;
    float *weights = (float *)(void *)(rows->keys + n);
    uint8_t *removed = (uint8_t *)(weights + floats);
    rows->next = NULL;
    rows->bytes = bytes;
    rows->piece = (struct row_piece){n, rows->keys, removed, weights, NULL};
    memcpy(rows->keys, piece->keys, n * sizeof *rows->keys);
    memcpy(weights, piece->rows, floats * sizeof *weights);
    memcpy(removed, piece->removed, n);
    return rows;
}

enum status row_queue_put(struct row_queue *q, const struct row_piece *piece, size_t dim, struct error *err)
{
    struct queued_rows *rows = copy_piece(piece, dim);
    if (!rows) return mem_error(err, "embedding rows to publish", piece->n * dim * sizeof(float));
    pthread_mutex_lock(&q->lock);
    while (!q->ended && q->bytes >= ROW_QUEUE_BYTES) pthread_cond_wait(&q->changed, &q->lock);
    *(q->first ? &q->last->next : &q->first) = rows;
    q->last = rows;
    q->bytes += rows->bytes;
    bool open = !q->ended;
    pthread_cond_broadcast(&q->changed);
    pthread_mutex_unlock(&q->lock);
    return open ? ST_OK : ended(err);
}

/* Takes the next piece from the queue; NULL once the queue has ended. */
static struct queued_rows *take(struct row_queue *q)
{
    pthread_mutex_lock(&q->lock);
    while (!q->ended && !q->first) pthread_cond_wait(&q->changed, &q->lock);
    struct queued_rows *rows = q->ended ? NULL : q->first;
    if (rows) {
        q->first = rows->next;
        q->bytes -= rows->bytes;
    }
    pthread_cond_broadcast(&q->changed);
    pthread_mutex_unlock(&q->lock);
    return rows;
}

enum status row_queue_feed(void *queue, size_t table, struct table_output *out, struct error *err)
{
    (void)table; /* the tables are queued in order */
    while (table_write_left(out)) {
        struct queued_rows *rows = take(queue);
        enum status st = rows ? table_write_floats(out, &rows->piece, err) : ended(err);
        mem_free(rows);
        TRY(st);
    }
    return ST_OK;
}
