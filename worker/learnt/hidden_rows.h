/* Looks for learnt rows that the checksums take for new ones, by the samples and sketches of the record. Both
 * functions are collective. */
#ifndef MTPS_WORKER_LEARNT_HIDDEN_ROWS_H
#define MTPS_WORKER_LEARNT_HIDDEN_ROWS_H

#include "worker/learnt/comparison.h"
#include "worker/learnt/row_report.h"

/* A part of a learnt time span or chunk has no checksum of its own. This counts such parts as learnt, and renews
 * c->verdict, if they are merely the cut ends of learnt rows, or if the samples find all their rows. */
enum status hidden_rows_trust_parts(struct row_comparison *c, struct error *err) MUST_USE;

/* Sketches the chosen rows for the next run. If `matters`, it also sets notes->hides_learnt if most of the rows that
 * seem new are learnt ones, as in a log without times that has been shuffled. */
enum status hidden_rows_find(struct row_comparison *c, bool matters, struct row_notes *notes,
                             struct error *err) MUST_USE;

#endif
