/* Finds out which hosts can take part in a job. It runs mtps itself on all of them at once, in
 * the way that mpirun will (remote_shell.h), and lets it look for a new file in the run
 * directory. So it finds a refused key, a missing program or library, and a folder that is not
 * shared or not writable. A connection that fails gets three tries. */
#ifndef MTPS_CLI_LAUNCH_PROBE_H
#define MTPS_CLI_LAUNCH_PROBE_H

#include "cli/launch/hosts.h"
#include "cli/launch/mpirun.h"

#include "common/base/long_wait.h"

#define PROBE_STORAGE_WAIT "the file system of %s to answer"

struct probe_spec {
    const struct mpirun *mpirun;
    const char *run_dir;
    /* The watchdog for a hung file system of the run directory; probing keeps resetting it. */
    struct long_wait *storage;
    size_t wanted;  /* so many hosts are enough; the others are spares */
    double limit_s; /* how long a host may take to answer */
    /* The seconds for which the hosts that were reachable before are awaited, and tried again if they fail. */
    double retry_s;
    /* A flag that ends the probes once it is true. Only probes that run in the background of a job have one, and
     * they log nothing. Otherwise it is NULL. */
    const atomic_bool *ends;
};

bool probe_is_called_off(const struct probe_spec *spec);

/* Probes the hosts, sets `reachable` and `reason` of each, and logs whom it is waiting for. It returns early if it
 * is called off, as by a stop. */
enum status probe_hosts(struct hosts *h, const struct probe_spec *spec, struct error *err) MUST_USE;

/* Answers a probe on the other host, as `mtps launch --probe FILE [DAEMON]`. Returns an exit code. */
int probe_answer(const char *marker, const char *daemon);

#endif
