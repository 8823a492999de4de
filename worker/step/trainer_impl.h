/* The inside of a trainer. trainer.c takes the steps whose tables are on the servers, and lent_trainer.c those whose
 * tables are on the card. */
#ifndef MTPS_WORKER_STEP_TRAINER_IMPL_H
#define MTPS_WORKER_STEP_TRAINER_IMPL_H

#include "data/feature/task_boost.h"
#include "model/train/waves.h"
#include "worker/gpu/lent_steps.h"
#include "worker/step/trainer.h"

/* A step from its message until the answer to it: whether it counts is known then. */
struct in_flight_step {
    double *loss;     /* [n_local, n_tasks] */
    double *labelled; /* [n_local, n_tasks] as loss_sum.rows */
    size_t *rows;     /* [n_local] */
};

/* The outcomes that the caller has not taken yet, as a ring. */
struct trainer_outcomes {
    struct step_outcome v[2 * LENT_MOST_LAG];
    uint64_t n_known, n_taken;
    uint64_t skipped; /* of the trainer, at the last outcome */
};

struct trainer {
    struct trainer_spec spec;
    struct threads *threads; /* those of spec.threads that its lanes have work for */
    struct arena arena;      /* owns the arrays */
    size_t n_local, first_lane, n_tables, n_tasks;
    bool bf16, has_halves;
    struct session_caps caps;
    struct lanes *lanes;
    struct lanes **outgrown; /* [n_outgrown] earlier ones, to which messages may still point */
    size_t n_outgrown, max_outgrown;
    struct batches *batches;
    struct model_work *work, *rest_work; /* of each size of wave; NULL: there is no such wave */
    struct model_lane *lane;             /* [n_local] */
    struct waves waves;
    struct dense_sums *dense;
    struct id_dropout *id_dropout;
    float ***row_grads;               /* [n_local] = lane[i].row_grad */
    size_t n_slots;                   /* steps whose batches are held */
    uint64_t built;                   /* next step whose batches are to be built */
    double *label_shares;             /* [n_tasks] */
    double *scale;                    /* [n_tasks] of a loss, without what rises */
    double *scale_now;                /* [n_tasks] of this step */
    double *weight;                   /* [n_tasks] this step's boosts, times the weights of dwa */
    uint64_t phase_ends[BOOST_ENDED]; /* the first step after each phase of the boosts */
    uint64_t step;                    /* next one to compute */
    struct reply_queue *replies;
    struct in_flight_step *in_flight; /* [n_in_flight] by step */
    size_t n_in_flight;
    uint32_t flags; /* of the answers since the last edge; WIRE_SAVING when none came */
    uint64_t rows, skipped, updates, rows_lag, network_lag;
    struct loss_sum *loss; /* [n_tasks] of the rows since they were taken */
    uint64_t loss_rows;
    struct stage_times times;
    struct step_profile *profile;
    double startup_wait_s; /* for the first rows; it is in none of the times */
    /* What spec.restored and spec.position point to after trainer_move(). */
    struct stale_state *moved_state;
    struct pass_position moved_position;
    struct trainer_outcomes outcomes;
    /* With a card, spec.end_step ends a *stretch*: some steps whose tables are all in one place. */
    uint64_t run_end;
    struct lent_steps *lent; /* NULL: this stretch has them on the servers */
};

/* ---- of trainer.c ---- */

/* Goes on from this step with a new stretch, as a resume would. Counts and times stay. */
enum status trainer_restart(struct trainer *t, uint64_t step, struct error *err) MUST_USE;
enum status trainer_step_with_servers(struct trainer *t, uint32_t *flags, struct error *err) MUST_USE;
/* Sets scale_now and weight for t->step. */
void trainer_weigh_tasks(struct trainer *t);
/* Notes the losses[n_tasks] of one of the worker's lanes. They count once trainer_collect_losses() is called. */
void trainer_note_losses(struct trainer *t, uint64_t step, size_t lane, const struct batch *b, const double *losses);
void trainer_collect_losses(struct trainer *t, uint64_t step);
/* Adds the outcome after so many steps. It counts as skipped if a skip has become known since the last one. */
void trainer_add_outcome(struct trainer *t, uint64_t steps);
/* Returns the seconds since `start` without the waits for rows, which go to times.read. */
double trainer_busy_since(struct trainer *t, double start);

/* ---- of lent_trainer.c ---- */

/* The end of the stretch that begins at spec.start_step. */
uint64_t lent_trainer_stretch_end(const struct trainer *t);
/* Prepares and checks the card before a run's first step, and lends it the tables if this stretch allows that. */
enum status lent_trainer_begin(struct trainer *t, struct error *err) MUST_USE;
/* These are trainer_step(), trainer_await() and trainer_settle() while the tables are lent. */
enum status lent_trainer_step(struct trainer *t, uint32_t *flags, struct error *err) MUST_USE;
enum status lent_trainer_await(struct trainer *t, struct error *err) MUST_USE;
enum status lent_trainer_settle(struct trainer *t, struct error *err) MUST_USE;

#endif
