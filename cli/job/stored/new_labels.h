/* The rules for the tasks of a run that starts from an older model (next_run.h): the losses of added tasks, old labels
 * that the new rows lack, several epochs, and early stopping. They read the header and a sample of the new rows. */
#ifndef MTPS_CLI_JOB_STORED_NEW_LABELS_H
#define MTPS_CLI_JOB_STORED_NEW_LABELS_H

#include "cli/job/stored/next_run.h"

struct new_labels_spec {
    const struct next_run *next;
    const char *caller; /* begins a refusal, such as "--add-task" */
    const char *config;
    const struct settings *old;      /* the settings of the file `config` */
    const struct settings *begun;    /* of the run that the command resumes, or NULL */
    const struct common_args *typed; /* the user's own keys, which the caller applies last */
    /* Whether the rules see the configuration with the keys of `typed`. Otherwise they do so only if it fails
     * without them, or if a part of the model is not loaded. */
    bool typed_come_first;
    bool tells;
};

/* What the new rows mean for the old tasks. The texts are in the arena of the keys. */
struct new_labels {
    struct list_cfg unlabelled; /* old tasks that the rows have no labels of */
    bool keeps_some;            /* another old task has labels */
    bool is_frozen;             /* only the new weights learn */
    bool restarts_tables;       /* the embeddings return to their loaded values in each epoch */
};

/* Decides the tasks' settings for `mtps train --from`, and appends them to `keys`, which already name the old model
 * and the rows. ST_DATA if absent labels would ruin the old tasks. */
enum status new_labels_settle(const struct new_labels_spec *spec, struct key_changes *keys, struct new_labels *out,
                              struct error *err) MUST_USE;
/* Logs what becomes of the old tasks without labels, and whether the embeddings restart in each epoch. */
void new_labels_tell(const struct new_labels_spec *spec, const struct new_labels *found);
/* Makes an error in an added task's label name --add-task, although such tasks reach the configuration as keys of
 * --set. */
void new_labels_blame_option(const struct next_run *next, struct error *err);

#endif
