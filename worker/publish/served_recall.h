/* Measures the lists that :recommend would give, where evaluation's own search cannot make them: a
 * named score ranks the candidates, or counters have the states of a bundle. The checkpoint is
 * exported to a temporary bundle, which is mapped, so the model need not fit into memory. */
#ifndef MTPS_WORKER_PUBLISH_SERVED_RECALL_H
#define MTPS_WORKER_PUBLISH_SERVED_RECALL_H

#include "model/metrics/metric.h"
#include "worker/client/client.h"
#include "worker/session/session.h"

/* Tells the parameter servers to free their tables of vectors, to make room in memory for the temporary bundle on
 * which the served recall is measured. Only the leader calls it, and only when the job will pull no more embedding
 * rows. */
enum status served_recall_make_room(const struct session *session, struct client *client, struct error *err) MUST_USE;

/* Adds two kinds of metrics to `results`: the metrics of the lists that `mtps serve` would recommend, unless the
 * evaluation has measured those already, and the recall on items that a user has had before. If they cannot be
 * measured, it warns and leaves them out. The leader calls it after evaluate() has run on session->eval. */
void served_recall_measure(const struct session *session, const char *ckpt, struct metric_result *results);

/* Fails with ST_USAGE if the counters in a bundle of the checkpoint would include the rows of data.eval. */
enum status served_recall_check_rows(const struct settings *s, const char *ckpt, struct error *err) MUST_USE;

#endif
