/* The small text files that `mtps retrain` keeps in each run directory (runs.h lists them). */
#ifndef MTPS_CLI_RETRAIN_RUN_NOTE_H
#define MTPS_CLI_RETRAIN_RUN_NOTE_H

#include <limits.h>
#include <stdbool.h>

#include "common/base/status.h"

enum status run_note_write(const char *dir, const char *name, const char *text, struct error *err) MUST_USE;
/* Returns the text of the small file `name` in a run directory, which the caller frees, or NULL if it cannot be
 * read. */
char *run_note_read(const char *dir, const char *name);
bool run_note_begins_with(const char *dir, const char *name, const char *text);

/* Whether `note`, the text of the run's file `settings`, names this folder or address of versions, under any
 * spelling. */
bool run_note_names_place(const char *run, const char *note, const char *place);

/* run_note_find_place() gives the folder or address to which a run with these settings has published its versions,
 * by `mtps retrain` or by --publish. False if it has published none, if that cannot be told, or if the run directory
 * is a copy. */
struct settings;
bool run_note_find_place(const char *run, const struct settings *s, char out[PATH_MAX]);

#endif
