/* A comparison: the same data, several configurations, several seeds each.
 *
 *   cell   one combination of the varied values; its model is the same for all seeds
 *   run    a cell with a seed: one training, in a folder of its own
 *
 *   compare_plan     which cells there are, their widths and parameters; prepares data
 *   compare_starts.h   the cells of --from
 *   compare_train    a child process per run, side by side
 *   compare_halving.h  which of many are worth training to the end
 *   compare_read     results and curves from the run directories
 *   compare_summary.h  means, tests, who is best
 *   compare_verdict.h  which differences are more than chance
 *   compare_overview.h the table of variants by tasks
 *   compare_write.h    compare.csv, compare.json, compare.svg, curves.svg, compare.html
 *
 * All strings live in the comparison's arena. */
#ifndef MTPS_CLI_COMPARE_H
#define MTPS_CLI_COMPARE_H

#include <jansson.h>
#include <limits.h>

#include "cli/compare/compare_widths.h"
#include "cli/job/stored/next_run.h"
#include "common/base/log.h"
#include "common/base/mem.h"

/* Rows on which runs are measured. */
enum compare_on { ON_EVAL, ON_VALID, ON_TRAIN, N_ON };
extern const char *const compare_on_names[N_ON];

enum { COMPARE_MAX_SEEDS = 1000 };

/* In the folder of a start's run: a line with the seconds of each process that has trained it. */
#define COMPARE_SECONDS "seconds.txt"

struct compare_args {
    enum log_level log_level;
    const char *typed;       /* the command line, for hints */
    const char *const *sets; /* KEY=VALUE for every cell */
    size_t n_sets;
    const char **files;   /* configurations; more than one is a key of its own, "config" */
    size_t n_files;       /* at least 1; with --from, that file may be NULL */
    struct next_run from; /* its source is NULL without --from, and `loads` stand for its load */
    const char **loads;
    size_t n_loads;
    const char *metric;      /* NULL: each task's usual one */
    size_t workers, servers; /* of each run; 0: not given */
    const char **vary;       /* texts of --vary */
    size_t n_vary;
    size_t draws;       /* --random; 0 = a grid */
    size_t seeds, jobs; /* jobs 0: as many as fit */
    bool equal_params, dry_run, halving;
    size_t equal_to; /* parameters for equal_params; 0: those of the first cell with widths */
    const char *out; /* NULL: runs/NAME-compare */
    bool on_given;
    enum compare_on on[N_ON]; /* the first one decides who is best */
    size_t n_on;
};

struct compare_cell {
    const char *file;
    const char **values; /* [n_keys] YAML */
    const char **sets;   /* for settings_load: --set, varied values, solved widths, log */
    size_t n_sets;
    const struct next_run *start; /* with --from; else NULL */
    const char *typed_file;       /* of a start: its FILE, or NULL */
    size_t n_derived;             /* of a start: so many sets, from the first on, follow from its options */
    struct widths widths;         /* solved ones; n = 0: as configured */
    const char *label;            /* the varied values, for people */
    const char *id;               /* names the folder: a label and a hash of all that makes the model */
    const char *fingerprint;      /* equal for cells that would train the same model */
    size_t params;                /* dense */
    double deviation;             /* of params from the first cell's, relative; with equal_params:
                       * from the first with widths */
    size_t threads;               /* as configured; 0 = auto */
    uint64_t steps;               /* of a whole training */
    uint64_t epoch_steps;
    const char **scores; /* [n_scores] names of the tasks' scores, as configured */
    size_t n_scores;
    bool early_stop;
    const char *watch_task, *watch_metric; /* of early stopping; NULL: the mean, any */
};

/* PAUSED: at run.until, others decide whether it goes on. DROPPED: it does not. */
enum run_state { RUN_WAITING, RUN_ACTIVE, RUN_DONE, RUN_STOPPED, RUN_FAILED, RUN_PAUSED, RUN_DROPPED };

struct compare_run {
    size_t cell;
    uint64_t seed;
    const char *dir;
    enum run_state state;
    int code;            /* exit code of a failed one */
    const char *message; /* its error line */
    double train_s;
    double whole_s; /* of a start: its processes, without their curves */
    uint64_t rows;  /* learnt; a row counts once, however many epochs have read it */
    uint64_t until; /* step at which training pauses; 0: its end */
    uint64_t steps;
    json_t *metrics[N_ON];   /* {TASK: {METRIC: x}}; NULL when not measured */
    const char *notes[N_ON]; /* say that the model has learnt some of those rows, or are NULL */
    json_t *lines;           /* metrics.jsonl, an array in order of steps */
    json_t *valid_lines;     /* by curves_read_valid; with --halving only */
    json_t *traced;          /* of a start: by curves_read_traced */
};

struct compare {
    const struct compare_args *args;
    struct arena *arena;
    const char *name, *out;
    const char **keys; /* [n_keys] what is varied */
    size_t n_keys;
    struct compare_cell *cells;
    size_t n_cells;
    struct compare_run *runs; /* [n_cells * n_seeds], cell by cell */
    size_t n_runs, n_seeds;
    uint64_t first_seed;
    enum compare_on on[N_ON];
    size_t n_on;
    size_t baseline; /* cell that the others are compared with: the first, or halving_best */
    json_t *source;  /* with --from: the unchanged model's {TASK: {METRIC: x}} on on[0], or NULL */
};

/* Reads the configurations, prepares every data set that they name, solves
 * widths. Cells that would train the same model are left out but for the first.
 * compare_close frees what there is, also after an error. */
enum status compare_plan(const struct compare_args *args, struct compare *c, struct error *err) MUST_USE;
void compare_close(struct compare *c);

/* Trains and measures what is not finished yet. Ends children and gives ST_STOPPED
 * on SIGINT or SIGTERM. Runs that fail do not stop the others; the first one's
 * error and exit code are given at the end. */
enum status compare_train(struct compare *c, struct error *err) MUST_USE;

/* A run's files: result.json (training's own) and eval-SET.json. */
const char *compare_run_file(struct compare *c, const struct compare_run *r, const char *name);
/* Are finished runs measured on these rows? --halving needs data.valid, asked for or not. */
bool compare_measures(const struct compare *c, enum compare_on on);
/* Writes eval-valid.json of a trained run from its curve, if training has validated the
 * checkpoint that counts: no process then has to load and score it again. */
enum status compare_reuse_valid(struct compare *c, const struct compare_run *r, struct error *err) MUST_USE;
/* True when everything that is asked of the run is there. */
bool compare_is_finished(struct compare *c, const struct compare_run *r);

/* Fill in metrics, train_s and steps of a finished run. */
enum status compare_read_run(struct compare *c, struct compare_run *r, struct error *err) MUST_USE;
/* The same for all finished runs, and the lines of every run that has some. */
enum status compare_read(struct compare *c, struct error *err) MUST_USE;

/* If *folder is a comparison with a result, replaces it by the directory of its best run, which it writes to `room`.
 * ST_MISMATCH if that comparison has not ended. */
enum status compare_find_best(const char **folder, char room[PATH_MAX], struct error *err) MUST_USE;

/* Whether each run has finished, has failed, or was dropped by --halving. */
bool compare_has_ended(const struct compare *c);

/* Number of runs in a state. */
size_t compare_count(const struct compare *c, enum run_state state);

/* A run is trained from a file that has every key, so a cell with a hot start takes from that
 * checkpoint now what `mtps train` would take. */
enum status compare_inherit(const struct compare *c, struct settings *s, struct error *err) MUST_USE;

#endif
