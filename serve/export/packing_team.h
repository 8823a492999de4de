/* Lets all workers of a training help to compute and encode (pack) the counters' states for the version that the
 * leader publishes. Each takes its own range of the groups, and the bundle is the same as from one process. */
#ifndef MTPS_SERVE_EXPORT_PACKING_TEAM_H
#define MTPS_SERVE_EXPORT_PACKING_TEAM_H

#include "data/counters/finished/finished_counts.h"

struct packing_team {
    const struct team *team;     /* the processes that share the packing; NULL: one process */
    size_t threads;              /* this worker's threads, as in struct raw_assignment */
    const struct data_cfg *data; /* the data settings, which name the same files at all workers */
    const char *run_dir;         /* the run directory, which all workers share */
};

typedef enum status packing_work(void *arg, struct error *err);
/* Runs `work` at the leader, while the other workers stand by to help it encode the counters' states. Collective.
 * `work` uses the team only through packing_team_pack(), and the leader returns its outcome. The others fail only if
 * a worker is lost. */
enum status packing_team_lead(const struct packing_team *p, packing_work *work, void *arg, struct error *err) MUST_USE;

/* Computes the counters' states for a bundle by finished_counts_final_states(), with all workers of `p`. `p` is NULL
 * outside the work of packing_team_lead(). If another worker cannot read or write its files, the leader does it
 * alone. */
enum status packing_team_pack(const struct packing_team *p, const struct finished_counts_states *spec,
                              struct snapshot_times *times, struct error *err) MUST_USE;

#endif
