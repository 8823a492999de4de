/* The mirror of a run: a copy, at an address, of all that a resume needs (checkpoint.mirror).
 * docs/spec/storage-rules.md has its layout, and says why it is safe.
 *
 * A thread of the leader keeps the copy up to date while training goes on. Any state of the copy
 * is one in which a kill could have left the run directory. Whatever takes effect outside the job,
 * such as a version, must wait for mirror_secure_journal(), so that a successor knows of it.
 *
 * Any thread may call the functions between mirror_open() and mirror_close(). They all accept a
 * NULL mirror, and then do nothing. */
#ifndef MTPS_STORE_MIRROR_MIRROR_H
#define MTPS_STORE_MIRROR_MIRROR_H

#include "common/store/lock.h"
#include "common/store/mirror/transfer.h"

/* What mirror_open() needs. The texts are copied. */
struct mirror_spec {
    const char *address, *run_dir;
    const struct lock *lock; /* the lock on the run directory */
    const char *config;      /* the job's configuration; NULL: the mirror keeps the one that it has */
    const char *job;         /* the id of the Slurm job that this process belongs to, or NULL */
    /* A callback that gets the configuration of an existing mirror, and may refuse it with an error. It is called
     * before the takeover, so a job that is still writing that mirror is not disturbed. It is not called if the
     * mirror was made from this run directory. May be NULL. */
    enum status (*accepts)(void *arg, const char *config, struct error *err);
    void *arg;
    /* Set if the job was restarted automatically. It then fails instead of taking the mirror over, if the run has
     * meanwhile been started elsewhere. */
    bool yields;
    struct mirror_pulse pulse; /* a callback for long waits on the object store; returning an error ends the wait */
};

/* Takes the mirror over from any earlier job, and restores the run directory from it if that is empty or older.
 * ST_MISMATCH if the mirror belongs to another run. Nothing is uploaded before the first mirror_update(), so a job
 * that then refuses to start leaves the mirror's files as they were. */
struct mirror;
enum status mirror_open(const struct mirror_spec *spec, struct mirror **out, struct error *err) MUST_USE;
/* Closes the mirror, and abandons what is being copied. */
void mirror_close(struct mirror *m);

/* The address at which the run directory was last mirrored (mem_free), or NULL. */
enum status mirror_address_of(const char *run_dir, char **out, struct error *err) MUST_USE;

/* Replaces mirror_spec.config. It must come before the first mirror_update(). */
enum status mirror_set_config(struct mirror *m, const char *config, struct error *err) MUST_USE;

/* How far this job has come with its training. The mirror records that, so that its readers can tell an unfinished
 * run (unfinished_run.h). */
enum mirror_training {
    MIRROR_UNTRAINED, /* this job has not trained yet: the mirror stays finished or unfinished, as it was */
    MIRROR_TRAINING,
    MIRROR_TRAINED /* training has reached its last step, or the step to pause at, and has saved it */
};
void mirror_set_training(struct mirror *m, enum mirror_training training);

/* Says that the run directory has changed. It does not wait. */
void mirror_update(struct mirror *m);

/* Fails once a later job has taken the mirror over (ST_BUSY), or the mirror was deleted. It is cheap. */
enum status mirror_check(struct mirror *m, struct error *err) MUST_USE;

/* Waits until the mirror has the journal as it is now, with all that its passes need, and any job that takes the
 * mirror over will see that. During an outage of the store it fails at once. */
enum status mirror_secure_journal(struct mirror *m, struct error *err) MUST_USE;
/* Waits until the mirror matches the run directory: it has the journal and all checkpoints, and no longer has what
 * was deleted there. Unlike mirror_secure_journal(), it makes a new attempt even during an outage of the store. */
enum status mirror_secure_all(struct mirror *m, struct error *err) MUST_USE;

/* struct mirror_pins names the checkpoints that the job must not delete yet: they are being uploaded, or a resume
 * from the mirrored journal would start from them. During an outage of the store it names none, so that old
 * checkpoints do not fill the disk. */
enum { MIRROR_PINS = 3 };
struct mirror_pins {
    struct checkpoint_name v[MIRROR_PINS];
};
struct mirror_pins mirror_pins(struct mirror *m);

#endif
