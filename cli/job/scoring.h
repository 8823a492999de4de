/* What `eval` and `predict` share: a job whose model comes from a checkpoint. */
#ifndef MTPS_CLI_JOB_SCORING_H
#define MTPS_CLI_JOB_SCORING_H

#include <jansson.h>

#include "cli/cli.h"
#include "cli/job/job.h"
#include "data/prepared/fit/lists.h"
#include "model/metrics/metric.h"

struct scoring_args {
    struct common_args common;
    const char *ckpt; /* checkpoint or run directory */
    bool hash_first;  /* the choice of scoring_settings is final */
    bool calibrates;  /* the command fits a calibration, so its keys may change */
    bool stands_in;   /* the rows of data.holdout are data.eval, as in its first training */
    bool is_repeated; /* the command has read these settings before, and has warned of edited keys */
    size_t servers;   /* SIZE_MAX: as configured */
};

/* The rows of --ckpt and --servers, for a struct args with the field `scoring`. */
#define SCORING_OPTIONS                                                                  \
    {"ckpt", 'k', "PATH", AS_TEXT(scoring.ckpt), .address = true,                        \
     .help = "checkpoint, or run directory (its best checkpoint, otherwise its "         \
             "newest); a PATH "                                                          \
             "argument works without '--ckpt'"},                                         \
        SERVERS_OPTION(scoring.servers)
/* The words of a command that needs a checkpoint. */
#define SCORING_WORDS                                                                    \
    {CONFIG_WORD},                                                                       \
    {                                                                                    \
        AS_TEXT(scoring.ckpt), .address = true,                                          \
            .missing = "--ckpt is missing: name a checkpoint or a run directory"         \
    }

/* Configuration of the checkpoint with -c and --set applied: ST_MISMATCH when
 * they change the model. *path (mem_free): the checkpoint folder. Joins have the checkpoint's
 * statistics of lists (lists_attach), and patterns stand for its features. Changes to the model's
 * inputs get a warning (edited_inputs.h). */
enum status scoring_settings(const struct scoring_args *a, char **path, struct settings **out,
                             struct error *err) MUST_USE;

/* For a command that reads data.eval, after scoring_settings(). A run with data.holdout has learnt
 * its test rows, so its first training replaces *path, *settings and a->ckpt, if it is still there.
 * A paused, earlier or copied checkpoint scores those rows itself, with a warning. */
enum status scoring_use_first_training(struct scoring_args *a, char **path, struct settings **settings,
                                       struct error *err) MUST_USE;

/* The same as scoring_settings() for a configuration that came with a model as text; what: for messages. */
enum status scoring_settings_from(const struct common_args *c, const char *text, const char *what,
                                  struct lists_source lists, struct settings **out, struct error *err) MUST_USE;

/* Other files than data.eval's (or data.train's where that is not given), read like them
 * (input_format.h, named_files.h): every row. option: what gave them, for messages. */
struct source_cfg scoring_files(const struct settings *s, const char **files, size_t n,
                                const char *option);

/* Gives each row of the source a line or a list in the output, even an empty one, unless a condition selects rows. */
void scoring_keep_empty_rows(struct source_cfg *source);

/* As scoring_files(), for files that take the place of data.eval's, and so have its `missing`. */
struct source_cfg scoring_test_files(const struct settings *s, const char **files, size_t n, const char *option);

/* Before any work: the output can be written, and is nothing that is read. model: its path. */
enum status scoring_check_output(const char *output, const struct common_args *c,
                                 const struct settings *s, const struct source_cfg *input,
                                 const char *model, struct error *err) MUST_USE;

/* Data, model and tables of the checkpoint at `path`, up to ready clients. On
 * server ranks returns when the job is over. given: the user's path, where an older checkpoint is
 * looked for when this one turns out to be damaged. */
enum status scoring_open(struct job *j, const struct session_spec *data, const char *path, const char *given,
                         struct error *err) MUST_USE;
/* Like job_data(), but reads rows as the release of the checkpoint at `path` did. */
enum status scoring_all_data(struct job *j, const struct session_spec *data, const char *path,
                             struct error *err) MUST_USE;
/* The first half of scoring_open(): the same, without the copies of training files that the run has left out. */
enum status scoring_data(struct job *j, const struct session_spec *data, const char *path, struct error *err) MUST_USE;
/* Its second half, after scoring_data. A command that scores nothing but one of the session's data sets
 * names it as `only`, since the other embedding rows then need not be loaded; others give NULL. */
enum status scoring_load(struct job *j, const char *path, const char *given, struct dataset *only,
                         struct error *err) MUST_USE;

/* A command that gives metrics calls this between job_data() and scoring_load(). It leaves out or
 * reports the rows that the model has learnt (held_out_check_model()). */
enum status scoring_check_rows(struct job *j, const char *path, const char *eval_name,
                               struct error *err) MUST_USE;

/* Prints a line for each of results[n_scores]. */
void scoring_print_metrics(const struct settings *s, const struct metric_result *results, const char *indent);
/* Prints those lines, or with --json an object that also has the number of rows. results may be NULL. */
void scoring_print_result(const struct common_args *c, const struct settings *s, uint64_t rows,
                          const struct metric_result *results);

#endif
