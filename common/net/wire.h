/* Messages between workers and servers, declared once; docs/internals/protocol.md has the rules. All
 * numbers are little-endian. A message is a prefix of 16 bytes {magic "MTPS" u32, version u16,
 * kind u16, bytes of the whole message u64}, fields of 8 bytes, and sections, each padded with
 * zeros to a multiple of 8. Every size is checked against the bytes that are left before use (a
 * damaged or foreign message is ST_PEER with the check named, never a crash). No C struct is
 * ever sent: the fields of those below follow one another in their order.
 *
 * A *view* is a decoded message: numbers plus pointers into the message's bytes
 * (or, in one process, straight into the sender's buffers: encode and decode are
 * then skipped for the sections, and the same server code reads the view).
 *
 * step:    worker -> server, one a step, also when empty. Fields: step, flags, n_parts,
 *          n_tables, n_dense; per part level and index of its node and the length of its run in
 *          each table; per table the number of keys asked for. Sections: per part the dense
 *          gradient, and per table keys, counts, gradients; then per table the keys asked for
 * answer:  server -> worker. Fields: step, flags, updates, n_tables, n_dense, per table the
 *          number of rows. Sections: parameters, per table rows in the order asked. With
 *          WIRE_DENSE_DELTA parameters are the field n_patches and the sections of struct dense_delta.
 *          The top bit of a number of rows: they have two bytes a value also without WIRE_BF16
 *
 * Control requests and their replies (kinds from WIRE_PULL on) go on
 * CHANNEL_CONTROL; every reply starts with a status, and with the error text when
 * it is not ST_OK. */
#ifndef MTPS_NET_WIRE_H
#define MTPS_NET_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/containers/buffer.h"
#include "common/base/status.h"
#include "common/base/threads.h"
#include "common/net/dense_delta.h"
#include "common/net/transport.h"

enum { WIRE_VERSION = TRANSPORT_PROTOCOL };

enum wire_flags {
    WIRE_NONFINITE = 1,  /* a lane of the pushed step was not finite: all skip the step */
    WIRE_CHECKPOINT = 2, /* commit at the edge of the next step */
    WIRE_STOP = 4,       /* stop at the edge of the next step */
    WIRE_NO_PUSH = 8,    /* first message after start or resume */
    WIRE_NO_PULL = 16,   /* last message */
    WIRE_REPORT = 32,    /* progress is due at the edge of the next step */
    WIRE_VALIDATE = 64,  /* so is validation */
    WIRE_SAVING = 128,   /* a server still writes its file of a checkpoint */
    WIRE_BF16 = 256,     /* floats of this message are rounded (bfloat16.h) and have two bytes */
    WIRE_DENSE_DELTA = 512,  /* parameters come as changes since the last answer; no view has it */

    WIRE_REQUESTS = WIRE_CHECKPOINT | WIRE_STOP | WIRE_REPORT | WIRE_VALIDATE
};

enum wire_kind {
    WIRE_STEP = 1,
    WIRE_ANSWER,
    WIRE_REPLY,
    WIRE_PULL,      /* read-only: embedding rows of keys */
    WIRE_DENSE_GET, /* parameters and optimiser slots, in pieces (ps/dense_pieces.c) */
    WIRE_DENSE_PUT, /* the same, and weight decay mask, counters */
    WIRE_LOAD,      /* rows of this server's buckets from a checkpoint: path, struct wire_load per
                       table or none, and per table the only keys to load or none */
    WIRE_SAVE,      /* rows as they are now into this server's files of a checkpoint: path, struct
                       wire_save; steps go on */
    WIRE_STATS = 10,
    WIRE_BYE,     /* the server leaves its loop when every worker has said it */
    WIRE_SQUARES, /* server to server: sums of squares per dense block */
    WIRE_RATES,   /* how parameters learn, struct wire_rates */
    WIRE_SAVED,   /* waits until WIRE_SAVE has written the files, and describes each */
    WIRE_LOADS,   /* these four move buckets between servers (ps/bucket_move.c) */
    WIRE_BOUNDARIES,
    WIRE_MOVE_OUT,
    WIRE_MOVE_IN,
    WIRE_LIST_CHANGES, /* these two read the rows of a version to publish (ps/changed_rows.c) */
    WIRE_CHANGED_ROWS,
    WIRE_EXPIRE, /* evicts rows by age: the fields of struct wire_expiry for each table */
    WIRE_VERSION_FILES, /* servers compare or write the listed rows (worker/publish/server_files.c) */
    WIRE_PUT_ROWS,      /* compares or sets the rows of a table of vectors (ps/put_rows.c) */
    WIRE_SIGNALS,       /* takes the requests that a server rank has got by signal: wire_flags */
    WIRE_MEAN_GET,      /* these three are for the running mean of the dense weights (ps/mean.c) */
    WIRE_MEAN_PUT,
    WIRE_MEAN_LIMIT,
    WIRE_KIND_END
};

/* A node of the binary tree over lanes: lanes [index << level, (index + 1) << level). */
struct wire_node {
    uint32_t level, index;
};

/* The largest node that begins at this lane and ends by `end`. */
static inline struct wire_node wire_largest_node(size_t lane, size_t end)
{
    uint32_t level = 0;
    while (lane % ((size_t)2 << level) == 0 && lane + ((size_t)2 << level) <= end) level++;
    return (struct wire_node){level, (uint32_t)(lane >> level)};
}

/* Of a key that is pulled and pushed, beside its floats: itself twice, and its count. */
enum { WIRE_KEY_BYTES = 2 * sizeof(uint64_t) + sizeof(uint32_t) };

struct wire_keys {
    size_t n;
    const uint64_t *keys; /* (bucket, key) order */
};

struct wire_run {
    size_t n;
    const uint64_t *keys;   /* [n] strictly increasing in (bucket, key) order */
    const uint32_t *counts; /* [n] occurrences */
    const float *grads;     /* [n, dim] */
};

/* A maximal aligned subtree of a worker's lanes, already summed. */
struct wire_part {
    struct wire_node node;
    const float *dense;          /* [n_dense of this server]; with bf16, its reader rounds it */
    const struct wire_run *runs; /* [n_tables] */
    const uint16_t *dense16;     /* in place of `dense` in a decoded message with WIRE_BF16 */
};

struct wire_step {
    uint64_t step; /* the step whose rows are asked for; the push belongs to step - 1 */
    uint32_t flags;
    size_t n_parts, n_tables, n_dense;
    const struct wire_part *parts; /* [n_parts] */
    const struct wire_keys *pulls; /* [n_tables]; NULL = nothing */
};

struct wire_answer {
    uint64_t step;
    uint32_t flags;
    uint64_t updates; /* optimiser updates done so far (skipped steps do not count) */
    size_t n_tables, n_dense;
    /* [n_dense] parameters, as the first of these that is not NULL. The first two need WIRE_BF16. */
    const struct dense_delta *delta;
    const uint16_t *dense16;
    const float *dense;
    const float *const *rows; /* [n_tables] -> [n, dim] */
    /* Decoded, [n_tables] or NULL: a table's rows are here instead if they came in two bytes. */
    const uint16_t *const *narrow_rows;
    const size_t *n_rows;     /* [n_tables] */
    const bool *rows16;       /* to encode, [n_tables] or NULL: the rows are bf16 values */
};

/* Messages are encoded into buffers that are reused, so that nothing is allocated once they have
 * their size. Puts that find no memory set `failed`, which wire_finish() reports. */
/* The buffer as plain memory of so many bytes; what it held is lost. NULL: out of memory. */
void *wire_scratch(struct buffer *b, size_t bytes);

/* ---- step and answer ---- */

/* Pieces of one message to send; arrays grow and stay. The pieces point into
 * head and into the buffers of the encoded view. */
struct wire_pieces {
    struct threads *threads; /* that share the copying, or NULL */
    bool copies; /* when sent; else the view stays borrowed as transport_send says */
    bool bf16;   /* floats of this message are narrowed; it is then copied too */
    struct buffer head;
    struct piece *v;
    bool *narrow; /* the piece stands for floats, which travel as bfloat16 */
    size_t n, capacity;
    size_t bytes; /* of the message */
};
void wire_pieces_close(struct wire_pieces *p);

/* dims: [n_tables] floats of a row's gradient. */
enum status wire_encode_step(const struct wire_step *m, const size_t *dims,
                             struct wire_pieces *out, struct error *err) MUST_USE;
enum status wire_encode_answer(const struct wire_answer *m, const size_t *dims,
                               struct wire_pieces *out, struct error *err) MUST_USE;

void wire_write(const struct wire_pieces *p, unsigned char *to); /* p->bytes */

/* Room for views, made once. What is decoded stays valid until the next decode
 * with the same room, and while the message does. */
struct wire_room {
    struct threads *threads; /* that share the decoding, or NULL; set it after the make */
    size_t max_parts, n_tables;
    struct wire_part *parts; /* [max_parts] */
    struct wire_run *runs;   /* [max_parts, n_tables] */
    struct wire_keys *pulls; /* [n_tables] */
    const float **rows;      /* [n_tables] */
    const uint16_t **narrow_rows; /* [n_tables] */
    size_t *n_rows;          /* [n_tables] */
    float *floats;           /* [capacity] gradients of rows in a message with WIRE_BF16 */
    size_t n_floats, capacity;
    struct dense_delta delta;
};
enum status wire_room_make(size_t max_parts, size_t n_tables, struct wire_room *out,
                           struct error *err) MUST_USE;
void wire_room_close(struct wire_room *r);

/* n_dense: what this server (or link) must have. */
enum status wire_decode_step(const struct message *m, const size_t *dims, size_t n_dense,
                             struct wire_room *room, struct wire_step *out,
                             struct error *err) MUST_USE;
enum status wire_decode_answer(const struct message *m, const size_t *dims,
                               size_t n_dense, struct wire_room *room,
                               struct wire_answer *out, struct error *err) MUST_USE;

/* ---- control messages: put fields and sections, finish; open, get in the same order
 * ---- */

void wire_begin(struct buffer *b, enum wire_kind kind); /* forgets what b held */
void wire_put(struct buffer *b, uint64_t x);
void wire_put_bytes(struct buffer *b, const void *data,
                    size_t bytes); /* padded to 8 */
void wire_put_text(struct buffer *b, const char *s);
/* Room of this many bytes (padded to 8, the padding zeroed) to fill in place, as
 * an offset into data, which later puts may move. */
size_t wire_put_room(struct buffer *b, size_t bytes);
enum status wire_finish(struct buffer *b, struct error *err) MUST_USE;

/* Start a reply with this outcome; anything but ST_OK carries err and ends it. */
void wire_begin_reply(struct buffer *b, enum status st, const struct error *err);

/* Reading never passes the end: what is missing reads as 0 or NULL and sets
 * `bad`, which wire_close() turns into ST_PEER. */
struct wire_reader {
    const unsigned char *data;
    size_t at, bytes;
    enum wire_kind kind;
    bool bad;
};
enum status wire_open(const struct message *m, struct wire_reader *r,
                      struct error *err) MUST_USE;
uint64_t wire_get(struct wire_reader *r);
/* A section of n elements of this size. */
const void *wire_get_array(struct wire_reader *r, uint64_t n, size_t size);
/* A text of at most this many bytes, with its final 0 (truncation is bad). */
bool wire_get_text(struct wire_reader *r, char *out, size_t size);
/* ST_PEER when something was missing, or bytes are left over. */
enum status wire_close(struct wire_reader *r, struct error *err) MUST_USE;
/* Open a reply: gives back the status it carries, with its text. */
enum status wire_open_reply(const struct message *m, struct wire_reader *r,
                            struct error *err) MUST_USE;

/* What runs that this one was hot-started from have done. */
struct wire_past {
    uint64_t steps;         /* added to the step in rows' last_step, so that ages go on */
    uint64_t sparse_updates, dense_updates; /* added to t of optimisers whose state was kept */
};

/* Dense floats with what belongs to them, both ways (WIRE_DENSE_PUT, reply of
 * WIRE_DENSE_GET). */
struct wire_dense {
    uint64_t step, updates;
    struct wire_past past;
    size_t n;
    size_t n_slots;        /* 0: slots start fresh */
    const float *params;   /* [n] */
    const float *slots[2]; /* [n] each */
    const uint8_t *decay;  /* [n] of 0 and 1; NULL = no weight decay anywhere */
};
void wire_put_dense(struct buffer *b, const struct wire_dense *d);
void wire_get_dense(struct wire_reader *r, struct wire_dense *d);

/* What a later epoch does to a table with evict.each_epoch. Checkpoints store these numbers. */
enum wire_epoch_start {
    EPOCH_EMPTIES,
    EPOCH_RESTORES /* the rows return to their values before the run's first update */
};

/* How a group of parameters learns beside what its optimiser says. In steps before `from`
 * nothing of it changes, state included; then a change counts `scale` times. With open > 0
 * it is a gate's bias that is not learned in steps [from, from + open - opened) but set, to
 * the logarithm of a share that rises in a line to 1; `opened` steps of it were done before. */
struct wire_rate {
    double scale;
    uint64_t from, open, opened;
    enum wire_epoch_start epoch_start;
};
enum { WIRE_MAX_RATES = 256 };
struct wire_rates {
    size_t n, n_dense, n_tables;
    const struct wire_rate *rates; /* [n]; 0 is that of plain learning */
    const uint8_t *dense;          /* [n_dense] which one; of this server's floats */
    const uint8_t *tables;         /* [n_tables] */
};
void wire_put_rates(struct buffer *b, const struct wire_rates *r);
/* rates[WIRE_MAX_RATES] takes the groups, which `out` points to. */
void wire_get_rates(struct wire_reader *r, struct wire_rate *rates, struct wire_rates *out);

/* A table deletes the rows that were last pushed before min_step, in n_buckets buckets from
 * first_bucket on. The last bucket is followed by bucket 0. */
struct wire_expiry {
    uint64_t min_step, first_bucket, n_buckets;
};

/* How a table takes rows from the checkpoint of a WIRE_LOAD. Without these every table
 * takes the one of its own name as it is. */
enum { WIRE_TABLE_NAME = 256, WIRE_MAX_COLUMNS = 256 };
#define WIRE_FRESH UINT32_MAX
struct wire_load {
    char source[WIRE_TABLE_NAME]; /* the table's name there; empty: starts without rows */
    bool keep_state;              /* of the optimiser; else fresh */
    bool resize;                  /* rows are cut or get their first values behind the end */
    /* Equal parts of a row here and in the checkpoint; 0 counts as 1. Each is resized, and has its
     * columns moved, as a row of its own. Those that the checkpoint lacks stay fresh. */
    size_t members, source_members;
    /* Column j comes from column from[j], or stays fresh (WIRE_FRESH); n_columns 0: all from
     * their own places. */
    size_t n_columns;
    uint32_t from[WIRE_MAX_COLUMNS];
    uint64_t min_count, min_step; /* other rows are left out */
    double shrink, noise;         /* w becomes shrink w + noise z, z normal; 1 and 0: as it is */
    double padding;               /* with resize, the factor on the first values of new columns */
    /* Whether optim_convert() applies to a kept state, and optim_anchor() to any state. */
    bool converts_state, anchors;
    double state_factor[2], old_initial_state; /* as in struct optim_conversion */
};
void wire_put_load(struct buffer *b, const struct wire_load *l);
void wire_get_load(struct wire_reader *r, struct wire_load *l);

/* What a server writes, in the request of WIRE_SAVE. */
struct wire_save {
    uint64_t files;   /* its rows are cut into so many, each with as many buckets */
    uint64_t changes; /* 1: rows changed since the checkpoint of step `base` alone; 0: all */
    uint64_t base;
    uint64_t first, all; /* number of its first file, of so many; the client sets them */
};
void wire_put_save(struct buffer *b, const struct wire_save *s);
void wire_get_save(struct wire_reader *r, struct wire_save *s);

/* A server's file in a checkpoint, in the reply of WIRE_SAVED. */
struct wire_file {
    char name[64];
    uint64_t bytes, rows;
    char sha256[65];
    uint64_t digest_low, digest_high;
};
void wire_put_file(struct buffer *b, const struct wire_file *f);
void wire_get_file(struct wire_reader *r, struct wire_file *f);

/* Reply of WIRE_STATS. */
struct wire_stats {
    uint64_t steps, updates,
        skipped; /* step messages handled; of these applied; skipped */
    uint64_t keys_pulled, keys_pushed;
    uint64_t traffic;      /* bytes of step messages and their answers */
    uint64_t resident;     /* peak memory of the process, bytes */
    uint64_t rows, bytes;  /* rows held; memory */
    uint64_t evicted;      /* rows deleted since max_rows was reached */
    uint64_t file_bytes;   /* of these rows in a checkpoint, about; and of those alone that */
    uint64_t changed_bytes; /* have changed since the last one was begun, or loaded */
    uint64_t saving;        /* servers that still write their files of a checkpoint */
    double busy_s, wait_s; /* joining, applying, copying; waiting for messages */
};
void wire_put_stats(struct buffer *b, const struct wire_stats *s);
void wire_get_stats(struct wire_reader *r, struct wire_stats *s);

#endif
