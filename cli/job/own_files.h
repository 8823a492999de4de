/* Lets a stopped run finish on its own files, after they have moved or others have arrived in their folders.
 *
 * The rows of a step follow from the data, so the run needs exactly the files that it began with.
 * Its checkpoint has their digest but may lack their names. So the leader guesses which files are new,
 * from their sizes and times, and all ranks leave those out (data/raw/listing/left_out.h). A guess
 * counts only if it gives the checkpoint's digest.
 *
 * Paths enter that digest, but not the model. Moved files must give it under their former paths
 * (data/raw/listing/former_paths.h). Later checkpoints have the new patterns and their digest. */
#ifndef MTPS_CLI_JOB_OWN_FILES_H
#define MTPS_CLI_JOB_OWN_FILES_H

#include "cli/job/job.h"
#include "cli/job/stale_inputs.h"

struct own_files_spec {
    /* The checkpoint whose files are sought, at the leader. */
    struct ckpt *ckpt;
    bool refuses_new;         /* a new data file is a mismatch too, and is not left out */
    struct stale_check stale; /* how to check a finished run's inputs; otherwise zeros */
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
