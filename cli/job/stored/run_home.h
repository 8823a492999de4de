/* A run's home is the folder in which it began, and at which the relative paths of its configuration start.
 * environment.json names it, but older runs lack that, and a run may have moved together with its files. So the home
 * is a folder from which these paths lead to the run's own files, if there is one. */
#ifndef MTPS_CLI_JOB_STORED_RUN_HOME_H
#define MTPS_CLI_JOB_STORED_RUN_HOME_H

#include <limits.h>

#include "common/config/settings.h"

struct run_home {
    char path[PATH_MAX]; /* the absolute path of the folder that the run was started in */
    bool is_guess;       /* the path is only the likely folder, without evidence */
};

struct run_home_spec {
    const char *run, *config;      /* the run directory, and its config.yaml */
    const struct settings *stored; /* the settings of the file `config` */
    const char *likely;            /* a guess at the absolute path where the run began; NULL: the current folder */
};

enum status run_home_find(const struct run_home_spec *spec, struct run_home *out, struct error *err) MUST_USE;

/* Gives the folder in which a run, or the run that has this checkpoint, was started. For any other path it is the
 * current folder. */
enum status run_home_of_checkpoint(const char *path, char out[PATH_MAX], struct error *err) MUST_USE;
/* For a merged copy of a checkpoint, which has no run directory: records in the folder `copy` where the checkpoint's
 * run was started, if that is known. Its relative paths start there. */
enum status run_home_pass_on(const char *checkpoint, const char *copy, struct error *err) MUST_USE;
/* Makes the relative paths of a checkpoint's settings start at the folder in which its run was started. */
enum status run_home_anchor(struct settings *s, const char *checkpoint, struct error *err) MUST_USE;

/* The folder in which a followed job was started last. It is empty if the journal names none. */
enum status run_home_of_journal(const char *run, char out[PATH_MAX], struct error *err) MUST_USE;

#endif
