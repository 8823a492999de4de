/* The requests with which the leader lets the servers work on the files of a version themselves
 * (serve/publish/row_slice.h), and the servers' side of them. They come after client_list_changes()
 * and before the next step.
 *
 * ST_PEER means that a server is lost. After any other failure the leader can still read the rows
 * itself, as it must if the servers' hosts do not see the folder. */
#ifndef MTPS_WORKER_PUBLISH_SERVER_FILES_H
#define MTPS_WORKER_PUBLISH_SERVER_FILES_H

#include "serve/publish/row_slice.h"
#include "worker/client/client.h"

/* Has each server, which has listed all its keys, drop those whose embedding rows are unchanged in the published
 * files `chain`. counts[n_servers, n_tables] gets the numbers of the remaining keys. After a failure, the keys must
 * be listed again. */
enum status server_files_subtract(struct client *c, const struct row_chain *chain, size_t n_tables, uint64_t *counts,
                                  struct error *err) MUST_USE;
/* Has each server write the embedding rows that it has listed for the version into the folder `temp`, and then
 * forget the list. out[n_servers] describes their files. After a failure, all servers keep their lists. */
enum status server_files_write(struct client *c, const struct row_shape *shape, const char *temp,
                               struct chain_part *out, struct error *err) MUST_USE;

/* Answers, at a server, a request of server_files_subtract() or server_files_write(). It is the
 * server_spec.version_files of ps/server.h. */
enum status server_files_answer(const struct listed_rows *rows, size_t server, struct wire_reader *r,
                                struct buffer *reply, struct error *err) MUST_USE;

#endif
