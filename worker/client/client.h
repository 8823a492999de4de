/* A worker's link to all servers. One step is split-phase, so that the wire is
 * hidden by work:
 *
 *   client_step_begin   cut the push and the next keys per server, start sending
 *   client_update       one process only: the server's step, by the computing threads
 *   client_step_end     wait for the answers of all servers
 *
 * With a depth of more than 1 the next steps may begin before that: what they point to is copied,
 * and answers stay valid for a while. If the worker has several threads, the transport's own thread
 * then sends and receives, while they compute.
 *
 * Local: the server is in this process, nothing is copied; the answer points into
 * the server's memory. Remote: one message per server and step. Keys are globally
 * in (bucket, key) order and servers own contiguous bucket ranges, so answers
 * laid end to end are in the order asked. Where a server sends for all workers of its
 * host (common/net/topology.h), steps go to that one whole.
 *
 * One thread owns a client. */
#ifndef MTPS_WORKER_CLIENT_CLIENT_H
#define MTPS_WORKER_CLIENT_CLIENT_H

#include "common/net/port.h"
#include "common/net/topology.h"
#include "common/net/transport.h"
#include "common/net/wire.h"
#include "common/store/ckpt/ckpt.h"

struct client_spec {
    size_t worker; /* this worker's number */
    size_t n_tables;
    const size_t *dim; /* [n_tables], copied */
    size_t n_dense;    /* P */
    size_t max_parts;  /* parts of one push at most */
    size_t depth;      /* steps begun whose answers are awaited or in use; 0 is 1 */
    bool bf16;         /* gradients travel as bfloat16 (common/base/bfloat16.h) */
    struct threads *threads; /* borrowed; they share the copying in steps. May be NULL */
};

struct client;
enum status client_create_local(const struct client_spec *spec,
                                const struct server_port *port, struct client **out,
                                struct error *err) MUST_USE;
/* topology and transport are borrowed. */
enum status client_create_remote(const struct client_spec *spec, struct transport *t,
                                 const struct topology *topology, struct client **out,
                                 struct error *err) MUST_USE;
void client_destroy(struct client *c);
size_t client_n_servers(const struct client *c);
struct transport *client_transport(const struct client *c); /* NULL in one process */

/* ---- steps ---- */

/* m: the whole push and pull, not cut: n_dense = P, dense gradients [P], runs and
 * pulls over all buckets. Everything m points to stays borrowed until
 * client_step_end has returned (depth 1). With WIRE_NO_PUSH parts are ignored, with
 * WIRE_NO_PULL pulls are. */
enum status client_step_begin(struct client *c, const struct wire_step *m,
                              struct error *err) MUST_USE;

/* Whether the server is in this process. Then client_update comes between begin and end. */
bool client_is_local(const struct client *c);
const struct server_port *client_port(const struct client *c); /* NULL unless it is */
enum status client_update(struct client *c, struct threads *threads, struct error *err) MUST_USE;

/* The answer of the step begun first: flags and dense[P], rows per table in the order asked. Valid
 * until `depth` more steps have begun. ST_PEER when a server is lost, ST_INTERNAL when a joined
 * gradient is not finite. */
enum status client_step_end(struct client *c, struct wire_answer *out,
                            struct error *err) MUST_USE;

/* The dense parameters in the answers to messages before this step are not read again, so the next
 * answer may overwrite them. Optional. */
void client_retire_dense(struct client *c, uint64_t step);

/* ---- control: between steps; any worker unless said otherwise ---- */

/* Read-only: rows of keys (unknown keys give their initial row and stay unknown)
 * into rows[t] ([n, dim]); dense[P] too unless NULL, which is the running mean if there is one. */
enum status client_pull(struct client *c, const struct wire_keys *keys,
                        float *const *rows, float *dense, struct error *err) MUST_USE;
/* The same for one table of a local server. Several threads may call it at the same time. */
void client_pull_local(const struct client *c, size_t table, const struct wire_keys *keys,
                       float *rows);

/* The whole dense vector with optimiser slots. n = P. Put: slots may be fresh
 * (n_slots 0). Get: params and slots (of the optimiser's number) are filled;
 * decay is not given back. */
enum status client_dense_put(struct client *c, const struct wire_dense *d,
                             struct error *err) MUST_USE;
enum status client_dense_get(struct client *c, float *params, float *const *slots,
                             uint64_t *step, uint64_t *updates,
                             struct error *err) MUST_USE;

/* How parameters learn from the next step on: n_dense = P, rates of all floats. */
enum status client_rates(struct client *c, const struct wire_rates *r,
                         struct error *err) MUST_USE;

/* Evicts rows by age, with no step on its way: tables[n_tables]. */
enum status client_expire(struct client *c, const struct wire_expiry *tables,
                          struct error *err) MUST_USE;

/* Every server loads the rows of its buckets from this checkpoint folder; its
 * tables start empty. Rows are checked on the way: after ST_NOINPUT they must not be used. */
enum status client_load(struct client *c, const char *ckpt_path,
                        struct error *err) MUST_USE;
/* The same, each table as its entry says: loads[n_tables]. */
enum status client_load_tables(struct client *c, const char *ckpt_path,
                               const struct wire_load *loads, struct error *err) MUST_USE;
/* As client_load, but only the weights of keys[n_tables], or all rows if that is NULL. The servers can
 * then answer pulls of these keys, and must not train. */
enum status client_load_keys(struct client *c, const char *ckpt_path, const struct wire_keys *keys,
                             struct error *err) MUST_USE;
/* Every server writes its rows as they are now into its file in this folder, while steps go on:
 * their answers say WIRE_SAVING as long. The end waits; info[client_save_files()]. A begin that
 * fails may have begun at some servers: their next one, or the end, puts that right. */
enum status client_save_begin(struct client *c, const char *temp, struct error *err) MUST_USE;
/* The same with several files a server, or with changes alone: `base` is a checkpoint that was begun, or
 * loaded, by these servers. */
enum status client_save_as(struct client *c, const char *temp, const struct wire_save *how,
                           struct error *err) MUST_USE;
/* Files of all servers. A checkpoint's files have equal ranges of buckets: so where buckets have
 * moved there is one a slice, whatever `how` says. */
size_t client_save_files(const struct client *c, const struct wire_save *how);
enum status client_save_end(struct client *c, struct ckpt_file_info *info, struct error *err) MUST_USE;
/* Added up over servers (times: the largest). */
enum status client_stats(struct client *c, struct wire_stats *s,
                         struct error *err) MUST_USE;

/* Adds to *flags what signals have requested of the server ranks. The replies of steps tell that too. */
enum status client_take_signals(struct client *c, uint32_t *flags, struct error *err) MUST_USE;

/* Of each: out[n_servers]. */
enum status client_stats_each(struct client *c, struct wire_stats *out, struct error *err) MUST_USE;
struct wire_stats client_stats_sum(const struct wire_stats *each, size_t n);

/* borders[n_servers + 1]: the first bucket of each server, as this client cuts its messages. */
void client_boundaries(const struct client *c, size_t *boundaries);
void client_set_boundaries(struct client *c, const size_t *boundaries);
/* Bytes of steps since the last call: dense[n_servers], and of the rows of each bucket. *tight: the
 * host of a server has less memory left than twice what the fullest server holds. */
enum status client_loads(struct client *c, uint64_t *dense, uint64_t buckets[N_BUCKETS], bool *tight,
                         struct error *err) MUST_USE;
/* Leader, with no step or checkpoint on its way: rows go to their new servers, in pieces of about
 * so many bytes. Borders lie between slices; the other workers must set them, too. After a failure
 * rows are missing. */
enum status client_move(struct client *c, const size_t *boundaries, size_t piece_bytes,
                        struct error *err) MUST_USE;

/* Leader: the servers list the keys whose rows were updated or removed since the last call, or with
 * *all every key; counts[n_servers, n_tables]. *all becomes true if a server cannot tell what changed.
 * A row that min_count or max_age leaves out (row_filter.h) counts as removed; they must be the same as in the
 * last call, unless *all is set. */
struct row_limits {
    uint64_t min_count, max_age;
    const bool *spared; /* [n_tables] that keep all rows, or NULL */
};
enum status client_list_changes(struct client *c, struct row_limits limits, bool *all, uint64_t *counts,
                                struct error *err) MUST_USE;
/* Rows [first, first + n) of one such list, in the order of their mixed hash. They must be read before
 * the next step, and stay valid until the next request. */
struct changed_rows {
    const uint64_t *keys;
    const uint8_t *removed; /* [n] 1: the key has no row, and its weights are 0 */
    const float *weights;   /* [n, dim] */
};
enum status client_changed_rows(struct client *c, size_t server, size_t table, uint64_t first, size_t n,
                                struct changed_rows *out, struct error *err) MUST_USE;
/* Sends every server a WIRE_VERSION_FILES with the fields that `put` adds, and waits for all. Each reply
 * can then be read until the next request. */
enum status client_version_files(struct client *c, void (*put)(const void *arg, struct buffer *request),
                                 const void *arg, struct error *err) MUST_USE;
struct wire_reader *client_version_reply(struct client *c, size_t server);

/* Goodbye: servers return from server_run when all workers have said it. */
enum status client_bye(struct client *c, struct error *err) MUST_USE;

#endif
