/* Measures the lists that :recommend would give, where evaluation's own search cannot make them: a
 * named score ranks the candidates, or counters have the states of a bundle. The checkpoint is
 * exported to a temporary bundle, which is mapped, so the model need not fit into memory. */
#ifndef MTPS_WORKER_PUBLISH_SERVED_RECALL_H
#define MTPS_WORKER_PUBLISH_SERVED_RECALL_H

#include "model/metrics/metric.h"
#include "worker/client/client.h"
#include "worker/session/session.h"

/* Has the servers free their tables of vectors, which makes room for the bundle's index of the catalogue. It is for
 * the leader of a job that will not ask them for rows again. */
enum status served_recall_make_room(const struct session *session, struct client *client, struct error *err) MUST_USE;

/* Adds two kinds of metrics to the results: those of the lists that `mtps serve` would recommend, unless the results
 * have them, and the recall on items that a user returns to. If that is not possible, it warns and leaves them out.
 * The leader calls it after evaluate() of session->eval. */
void served_recall_measure(const struct session *session, const char *ckpt, struct metric_result *results);

/* Fails with ST_USAGE if the counters in a bundle of the checkpoint would include the rows of data.eval. */
enum status served_recall_check_rows(const struct settings *s, const char *ckpt, struct error *err) MUST_USE;

#endif
