/* Publishes the models of a followed job as versions. Every model goes through version_decide(), which says whether
 * it is published, whether it results from a pass, from accepting a pass that was set aside, or from a rollback, a
 * restart or a replay.
 *
 * A version's number is recorded in the journal before the version is written. So a replay gives each number the
 * same model, and writes any version that a kill or a full disk has prevented.
 *
 * Any worker may call the versions_ functions, but they act only at the leader of a job that publishes. The servers
 * must have applied all training steps before. */
#ifndef MTPS_WORKER_FOLLOW_VERSIONS_H
#define MTPS_WORKER_FOLLOW_VERSIONS_H

#include "worker/follow/follow_run.h"

/* The facts from which version_decide() decides whether a followed job publishes its current model. */
struct version_facts {
    enum guard_mode mode; /* the setting guard.models */
    bool is_recorded;     /* the journal has given this very model a version number */
    bool is_past;         /* the model's last pass is being replayed from the journal */
    bool is_fit;          /* the guard's review finds the model as good as the job's last version */
    bool is_sound;        /* the guard's review finds the model usable at all */
    bool loses;           /* the model has not yet been shown to be as good as the served version (contest.h) */
    bool serves_other_job;
    bool serves_dropped_passes; /* the served version has learnt passes that a rollback has undone */
};

enum version_decision {
    VERSION_NONE,     /* no version is published; the guard itself reports an unfit model */
    VERSION_RECORDED, /* the journal has numbered this model; write that version if it is missing */
    VERSION_NEW,
    VERSION_NEW_BUT_POOR, /* a poor model is published, because of guard.models: warn */
    VERSION_HELD
};
enum version_decision version_decide(struct version_facts facts);

/* Whether ids have been erased since the last version. */
bool versions_lack_erasure(const struct follow_run *f);

/* Do the work for versions before and after a pass that is trained on: comparing the model with the served one, and
 * offering it for publishing. */
enum status versions_before_pass(struct follow_run *f, const struct follow_pass *p, struct error *err) MUST_USE;
enum status versions_after_pass(struct follow_run *f, const struct follow_pass *p, struct error *err) MUST_USE;
/* Once the journal has been replayed: offers the model for publishing if the folder of versions lacks it, as after a
 * rollback. */
enum status versions_caught_up(struct follow_run *f, struct error *err) MUST_USE;
/* Call it between passes. From time to time it retries a version that could not be written, and republishes the
 * served model if side tables have changed (early_tables.h). */
enum status versions_idle(struct follow_run *f, struct error *err) MUST_USE;
/* Waits for the last version to be written when a stage of the job ends. If the job `finishes` too, a version that
 * still cannot be written is an error, and the side tables are checked for changes once more. */
enum status versions_end(struct follow_run *f, bool finishes, struct error *err) MUST_USE;
void versions_close(struct follow_run *f);

#endif
