/* The layout of a run directory: the names of all that mtps writes there. A training writes the directory,
 * a resume continues it, and a hot start and the other commands read it.
 *
 * Users and later releases find these files by name, so a name never changes. To add one, name it here, and add it
 * to RUN_PARTS in earlier_run.c, so that --fresh moves it with its run. lint.run_dir finds names that are spelt out
 * elsewhere. This header needs no library, so the configuration and the raw data may include it too. */
#ifndef MTPS_STORE_RUN_DIR_H
#define MTPS_STORE_RUN_DIR_H

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

/* ---- what a run is made from ---- */

#define RUN_CONFIG "config.yaml"               /* the effective configuration */
#define RUN_DECISIONS "decisions.json"         /* what mtps chose by itself, and why */
#define RUN_ENVIRONMENT "environment.json"     /* the host and the working folder */
#define RUN_DATA_READ "data_read.json"         /* how many rows were read and kept */
#define RUN_MODEL "model.json"                 /* the blocks of the model */
#define RUN_HOT_START "hot_start.json"         /* what a hot start has loaded */
#define RUN_HOT_BEFORE "hot_start_before.json" /* the metrics of a hot start's source model */
#define RUN_HOT_SCORES "hot_start_scores.bin"  /* the source model's scores, while the run learns them */

/* ---- what it has learnt ---- */

#define RUN_CHECKPOINTS "checkpoints" /* a folder for each step (ckpt/ckpt.h) */
#define RUN_BEST_NAME "best.json"     /* in the folder of checkpoints: the best step by validation */
#define RUN_BEST RUN_CHECKPOINTS "/" RUN_BEST_NAME
/* The trainings that come before the run's own. Each of these folders is a run directory too. */
#define RUN_PRETRAIN "pretrain" /* the training of the section `pretrain` */
#define RUN_HOLDOUT "holdout"   /* the training without the rows of data.holdout */

/* ---- how it is going, and how it ended ---- */

#define RUN_STATUS "status.json"                 /* the state and the newest step */
#define RUN_RESULT "result.json"                 /* the final step and its metrics */
#define RUN_REPORT "report.html"                 /* the run's results as a page with charts */
#define RUN_LOGS "logs"                          /* a log file for each rank */
#define RUN_LOG_METRICS "metrics.jsonl"          /* losses and evaluations (run_log.h) */
#define RUN_LOG_ATTEMPTS "attempts.jsonl"        /* the starts by `mtps launch` */
#define RUN_GAUGES "metrics.prom"                /* the newest figures, for Prometheus */
#define RUN_GAUGES_JSON "metrics.json"           /* the newest figures, as JSON */
#define RUN_EVENTS_PREFIX "events.out.tfevents." /* the files for TensorBoard */

/* ---- who writes it ---- */

#define RUN_LOCK "LOCK"           /* keeps a second job out (lock.h) */
#define RUN_FIRST_JOB ".job"      /* the Slurm job that began the run */
#define RUN_FRESH ".fresh"        /* identifies the `mtps launch` that has applied --fresh, so its restarts resume */
#define RUN_LEAVING ".leaving"    /* a run that --fresh is moving out (earlier_run.h) */
#define RUN_EARLIER "earlier.txt" /* where --fresh has moved the earlier run */
#define RUN_MIRROR "mirror.json"  /* which mirror has a copy (mirror/index.h) */

/* ---- the folders of a job that follows a log ---- */

#define RUN_JOURNAL "journal"     /* the record of the job's passes (journal.h) */
#define RUN_PASSES "passes"       /* the prepared rows of the passes */
#define RUN_JOINS "joins"         /* copies of the side tables that passes were joined with */
#define RUN_EARLY "early"         /* side tables that are published before any pass is trained with them */
#define RUN_REQUESTS "requests"   /* commands that `mtps passes` and `mtps forget` leave for the job */
#define RUN_PUBLISHED "published" /* local copies of versions that go to an address */

/* ---- what others add later ---- */

#define RUN_IMPORTANCE "importance.json" /* the importance of each column */
#define RUN_WEIGHTS "weights"            /* the scores that `mtps weights` stores */
#define RUN_PYTHON_CALL "call.id"        /* the Python call that trained the run */
#define RUN_PYTHON_DRAFT "draft.json"    /* the configuration that a Python estimator has drafted */

/* Writes the path of a part of a run into `out`, and returns `out`. A path that is too long is cut. */
static inline const char *run_dir_path(char out[PATH_MAX], const char *run_dir, const char *name)
{
    snprintf(out, PATH_MAX, "%s/%s", run_dir, name);
    return out;
}

/* Writes the path of a step's checkpoint into `out`, and returns `out`. A path that is too long is cut. */
static inline const char *run_dir_checkpoint(char out[PATH_MAX], const char *run_dir, uint64_t step)
{
    snprintf(out, PATH_MAX, "%s/" RUN_CHECKPOINTS "/step-%012" PRIu64, run_dir, step);
    return out;
}

#endif
