/* Inside of a server: shared by the files of ps/ alone. */
#ifndef MTPS_PS_SERVER_IMPL_H
#define MTPS_PS_SERVER_IMPL_H

#include "common/loan/loan.h"
#include "common/math/optim.h"
#include "common/net/step_halves.h"
#include "ps/join.h"
#include "ps/pulls.h"
#include "ps/server.h"
#include "ps/table/table.h"

enum { STEP_FLAGS = WIRE_NONFINITE | WIRE_REQUESTS };

struct server_table {
    char *name;
    size_t dim;
    struct optimizer_cfg optimizer;
    struct optim_layout layout;
    struct optim step; /* numbers of the step at work */
    float l2;
    uint64_t admit, empty_every;
    char *waiting; /* name of the ids that wait for a row; NULL: none do */
    char *copies;  /* name of the copies of its rows; NULL without evict.each_epoch */
    bool has_max_rows, is_given;
    uint8_t rate;      /* place in the server's rates */
};

/* A shard's `tables`, `waiting` and `copies` follow each other in one list of stores. */
enum { STORES_PER_TABLE = 3 };

/* A bucket sub-range and a dense sub-range, with one owning thread. */
struct shard {
    struct range buckets;
    struct range dense;    /* floats of this server's part */
    struct table **tables; /* [n_tables] */
    struct table **waiting; /* [n_tables] of dim 0: ids without a row; NULL: none wait */
    struct table **copies;  /* [n_tables] rows before their first update (each_epoch.c), or NULL */
    struct table **evictable; /* that list without the tables of vectors */
    struct arena arena; /* owns the shard's arrays */
    struct heap heap;   /* of its tables */
    size_t grown;       /* bytes that steps have taken from it since its last reserve */
    struct pulls *pulls;                  /* [n_workers] by sender */
    struct pull_request *requests;        /* [n_tables] of the pull at work */
    const struct pulled_table **recalled; /* [n_lanes] by part of the plan, for the table at work */
    const struct pulled_table **recalled_first; /* the same for the first table of its chain */
    struct join_work work;
    float *drawn; /* [JOIN_KEYS, largest dim] initial weights */
    float *grad; /* [widest row] with l2 added */
    float *before; /* [largest dim] a row as it was */
    float *weights; /* [largest dim] of a row that is not kept in floats */
    uint64_t keys_pushed, keys_pulled, evicted;
    uint64_t changed_bytes; /* in a file: of the rows changed since `marked` */
    enum status status; /* of this step */
    struct error err;
};

/* The embedding rows of one answer. */
struct answer_rows {
    float *floats; /* of all tables, packed, each table rounded up to 8 bytes */
    size_t capacity;
    const float **of_table; /* [n_tables] into floats */
};

/* What one worker sent and gets back in the step at work. */
struct worker_slot {
    bool here;
    struct wire_step view;
    struct answer_rows *ring, *answer; /* [n_answers]; the one of this step */
    size_t *n_rows;                    /* [n_tables] */
};

/* Loads of buckets, and how far rows have left after new boundaries (bucket_move.c). */
struct bucket_move {
    uint64_t bucket_bytes[N_BUCKETS]; /* each written by the thread of its shard */
    uint64_t counted_since;           /* stats.steps */
    size_t source, cursor; /* store * n_shards + shard, and the row, where moving goes on */
};

struct server {
    struct server_spec spec; /* tables, dense optimiser and schedule copied */
    struct arena arena;      /* owns the arrays that last as long as the server */
    struct server_table *tables;
    bool *rows16; /* [n_tables] weights are bf16, and travel so */
    struct range buckets, dense; /* of the whole; dense in floats */
    size_t n_dense, n_blocks, n_answers;
    size_t *boundaries; /* [n_servers + 1] first bucket of each server */

    float *params;                 /* [n_dense] */
    struct dense_delta_encoder sent;    /* params as they travel, with spec.bf16 */
    float *rounded;                /* [n_dense] replaces `sent` with spec.kept_answers */
    float *slots[OPTIM_MAX_SLOTS]; /* [n_dense] or NULL; both optimisers' */
    size_t n_slots;
    float *mean, *mean_counts;     /* [n_dense] with spec.averages (mean.c), else NULL */
    uint16_t *mean_spans;          /* [n_dense] at the first weight of a span: how many follow */
    float mean_limit;
    float *decay;                  /* [n_dense] of 0 and 1, or NULL */
    struct wire_rate *rates;       /* [n_rates], or NULL: all learn plainly */
    struct rate_now *rates_now;    /* [n_rates] */
    uint8_t *rate_of;              /* [n_dense] */
    size_t n_rates;
    struct arena rates_arena;      /* owns these three; a request replaces them */
    float *joined;                 /* [n_dense], only with clip_norm and several lanes */
    double *squares;               /* [n_blocks], only with clip_norm */
    float clip_scale;

    struct shard *shards;
    struct worker_slot *workers;
    size_t n_senders; /* slots in use: a relay stands for all workers of its host */
    struct join_plan plan;
    struct join_chain *chains; /* [n_tables] of the plan */
    size_t *sender_of_part; /* [n_lanes] by part of the plan */
    struct optim dense_step, part_step;

    uint64_t step, updates; /* steps done; of these applied */
    struct wire_past past;  /* before this run */
    bool step_known;
    size_t n_here;
    uint32_t flags; /* ORed over the workers of the step at work */
    uint32_t half;  /* of the messages at work, or else of the last ones; 0: they are whole */
    bool pushing;   /* the step at work applies gradients */
    bool finished;  /* counters moved on already */
    struct wire_stats stats;
    uint64_t marked;   /* step of the newest snapshot or load, as rows' last_step */
    struct bucket_move move;
    struct listed_keys *listed; /* [n_tables], or NULL */
    struct save *save; /* at work (save.c), or NULL */
    struct loan_progress loan; /* of the card that has borrowed the tables (loan.c) */

    /* Called while saving and loading; NULL in one process. */
    void (*progress)(void *arg, uint64_t counter);
    void *progress_arg;
    void (*on_loaded)(void *arg); /* server_notify_loaded(), or NULL */
    void *on_loaded_arg;
    /* They share a large read-only pull. NULL in one process, where each thread pulls for itself. */
    struct threads *pull_threads;
};

extern const struct lender server_lender;

/* The failure of the first shard that has one. */
enum status server_status_of_shards(const struct server *s, struct error *err) MUST_USE;
/* The coefficients of the update that follows so many: for the dense floats outside or inside spec.dense_part, and for
 * a table. */
struct optim server_dense_step(const struct server *s, bool is_part, uint64_t updates);
struct optim server_table_step(const struct server *s, size_t table, uint64_t updates);

/* Keeping workers in step (step_sync.c): check that a message may come now, record its
 * arrival, ask whether a worker's message is still awaited, and record that it has been
 * answered. */
enum status step_sync_check(const struct server *s, size_t worker, const struct wire_step *m,
                       struct error *err) MUST_USE;
void step_sync_arrive(struct server *s, size_t worker, const struct wire_step *m);
bool step_sync_awaits(const struct server *s, size_t worker);
void step_sync_leave(struct server *s, size_t worker);

/* Joins the pushes for a shard's part of the chain that begins with this table, and updates the rows of
 * its tables (apply_rows.c). */
enum status server_apply_rows(struct server *s, struct shard *h, size_t table,
                              struct error *err) MUST_USE;
/* Empties or restores the tables with evict.each_epoch, if this step begins an epoch (each_epoch.c). */
enum status each_epoch_begin(const struct server *s, struct shard *h, struct error *err) MUST_USE;
/* The first step from this one on that does so, or UINT64_MAX. */
uint64_t each_epoch_next(const struct server *s, uint64_t step);
bool each_epoch_restores(const struct server *s, size_t table);
/* Copies those of rows[in->n] that have no copy yet. A row may be NULL. */
enum status each_epoch_copy(const struct server *s, struct shard *h, size_t table,
                            const struct join_rows *in, struct row *const *rows,
                            struct error *err) MUST_USE;
/* The same for one row, whose first update has this last_step. */
enum status each_epoch_copy_once(const struct server *s, struct shard *h, size_t table, struct row *row,
                                 uint64_t last_step, struct error *err) MUST_USE;
/* Says that a joined gradient is not finite, and gives ST_INTERNAL. */
enum status server_not_finite(const struct server *s, const char *what, struct error *err);

/* What the rates are in this step; dense floats that do not learn plainly are put right after
 * the optimiser (rates.c). */
void rates_step(struct server *s);
void rates_at(const struct server *s, uint64_t step, struct rate_now *out);
/* A block before and after the optimiser's work on it. */
struct rates_block {
    float params[DENSE_BLOCK], slots[OPTIM_MAX_SLOTS][DENSE_BLOCK];
    bool used;
};
void rates_before(const struct server *s, size_t first, size_t n, struct rates_block *b);
void rates_after(struct server *s, size_t first, size_t n, const struct rates_block *b);
struct rate_now rates_of_table(const struct server *s, size_t table);
enum status rates_set(struct server *s, const struct wire_rates *r, struct error *err) MUST_USE;

/* Adds a block of dense floats to their running mean, after its update (mean.c). */
void mean_update(struct server *s, size_t first, size_t n);
void mean_follow_rates(struct server *s); /* after rate_of has changed */
/* Sets the mean of these whole blocks to their weights, which have had no update. */
void mean_restart(struct server *s, struct range floats);

/* Reads a request and makes its reply; a failure becomes the reply (control.c). */
typedef enum status request_handler(struct server *s, struct wire_reader *r,
                                    struct buffer *reply, struct error *err);
request_handler bucket_move_loads, bucket_move_boundaries, bucket_move_out, bucket_move_in;
request_handler changed_rows_list, changed_rows_read, changed_rows_files;
request_handler put_rows_answer;
request_handler mean_get, mean_put, mean_set_limit;
request_handler dense_pieces_get, dense_pieces_put;
/* Reads the range of a piece. One that this server does not have makes the reader bad. */
struct range dense_pieces_range(const struct server *s, struct wire_reader *r);
void changed_rows_close(struct server *s);
/* These keys are pulled in a step. */
void bucket_move_count(struct server *s, size_t table, const uint64_t *keys, size_t n);
/* An equal part of the server's. */
struct range server_shard_buckets(const struct server *s, size_t shard);

/* Tables start empty, dense slots fresh. */
void server_clear(struct server *s);
/* Dense slots as they are before the first update. */
void server_fresh_slots(struct server *s, struct range floats);
/* Has this float of the server's the optimiser of spec.dense_part? All from it to *end have the same. */
bool server_is_part(const struct server *s, size_t f, size_t *end);

/* Rows of this server's buckets from a checkpoint (load.c). */
/* loads: [n_tables], or NULL: every table is there, and fits, under its own name.
 * only: [n_tables], or NULL. Just the weights of these keys are loaded, which is enough to score. */
enum status server_load(struct server *s, const char *path, const struct wire_load *loads,
                        const struct wire_keys *only, struct buffer *reply, struct error *err) MUST_USE;

/* The rows as they are now go into this folder (save.c). Steps go on; begin, end, load and stop
 * come between them. */
enum status server_save_begin(struct server *s, const char *temp, const struct wire_save *how,
                              struct error *err) MUST_USE;
/* A row's bytes there; dim 0: of an id that waits. */
static inline uint64_t server_row_bytes(const struct server_table *t, size_t dim)
{
    enum { COUNTERS = 3 * sizeof(uint64_t) }; /* key, last step, count */
    return COUNTERS + (dim ? (dim + t->layout.floats) * sizeof(float) : 0);
}
/* A checkpoint of this moment may be a base: what changes from here on is counted, and with
 * spec.increments removed keys are noted. */
void server_mark_tables(struct server *s);
bool server_saves(const struct server *s); /* it is still being written */
/* Waits for it. */
enum status server_save_end(struct server *s, struct wire_file **files, size_t *n,
                            struct error *err) MUST_USE; /* mem_free */
/* Gives it up, if there is one. */
void server_save_stop(struct server *s);
uint64_t server_file_bytes(const struct server *s); /* about what a save writes */

/* Rows of n keys side by side from the right shards, nothing inserted. */
void server_pull(const struct server *s, size_t table, size_t n, const uint64_t *keys,
                 float *out);

#endif
