/* Lets a stopped run resume on exactly the data files that it began with, after they have moved or new files have
 * arrived in their folders. Other files would change the rows of each step.
 *
 * The checkpoint has a hash of the data (its digest), but may lack the files' names. So the leader guesses which
 * files are new, from their sizes and times, and all ranks leave those out (data/raw/listing/left_out.h). A guess is
 * accepted only if the remaining files give that digest.
 *
 * The digest includes the files' paths, although the model does not depend on them. So moved files are hashed under
 * their former paths (data/raw/listing/former_paths.h). Later checkpoints store the new paths and their digest. */
#ifndef MTPS_CLI_JOB_OWN_FILES_H
#define MTPS_CLI_JOB_OWN_FILES_H

#include "cli/job/job.h"
#include "cli/job/stale_inputs.h"

struct own_files_spec {
    /* The checkpoint to resume from. Only the leader needs it. */
    struct ckpt *ckpt;
    bool refuses_new;         /* fails with ST_MISMATCH if a new data file has arrived, instead of skipping it */
    struct stale_check stale; /* how to warn if a finished run's inputs have changed; zeroed: no check */
    /* Collective. Gives the job a session with the files that are listed now. */
    enum status (*open_data)(struct job *j, void *arg, struct error *err);
    void *arg;
};

/* Opens the data files that the checkpoint was trained on, and warns of the newer files that it leaves out.
 * Collective. If the old data are no longer there, it gives ST_MISMATCH and names a file that differs. */
enum status own_files_open(struct job *j, const struct own_files_spec *spec, struct error *err) MUST_USE;

/* Gives all ranks the leader's list of the data files to leave out (data/raw/listing/left_out.h). Collective. */
enum status own_files_share(struct job *j, struct error *err) MUST_USE;

#endif
