/* What the files that implement runs.h share. */
#ifndef MTPS_CLI_RETRAIN_RUNS_IMPL_H
#define MTPS_CLI_RETRAIN_RUNS_IMPL_H

#include "cli/retrain/runs.h"

enum { NOTE_SIZE = 80 };

/* ---- runs_folder.c ---- */

const char *runs_path_of(char out[PATH_MAX], const struct run_series *r, uint64_t number);
/* Deletes a run directory, after renaming it. If an interrupted deletion removed just the files by which `mtps
 * retrain` recognises its runs, the rest would otherwise never be deleted. */
enum status runs_remove(const struct run_series *r, const char *run, struct error *err) MUST_USE;
/* Lowers *number to that of the newest run before it, or to 0. */
enum status runs_step_back(const struct run_series *r, uint64_t *number, struct error *err) MUST_USE;
enum status runs_link_to_current(const struct run_series *r, const char *name, struct error *err) MUST_USE;
/* Gives the run that a link leads to. `out` is empty if there is no such link. */
void runs_follow_link(const struct run_series *r, const char *name, char out[PATH_MAX]);
/* Whether the run was made for the same folder or address of versions that the current command's --publish names. */
bool runs_is_published_here(const struct run_series *r, const char *run);
bool runs_has_todays_note(const struct run_series *r, const char *run);

/* ---- runs_versions.c ---- */

enum status runs_settle_announcement(const struct run_series *r, struct error *err) MUST_USE;
/* Returns the number of the version that the run has published at --publish, or 0. */
uint64_t runs_version_of_run(const struct run_series *r, const char *run);
bool runs_has_reissued(const char *run, const struct served_version *v);
bool runs_has_published(const struct run_series *r, const char *run, const struct served_version *v);
/* Whether the version that this run has published has been removed, or replaced by another with the same number. A
 * local folder of versions counts only if it still has its subfolder of parts, the files that versions share. */
bool runs_has_lost_version(const struct run_series *r, const char *run);
/* Removes the versions to which the run's model was exported again (reissue.h). publish.keep never removes exported
 * versions, so they would stay for ever, even with users who are erased later. */
enum status runs_remove_reissues(const struct run_series *r, const char *run, struct error *err) MUST_USE;

/* ---- runs_source.c ---- */

/* Refuses the retraining if the list of erased ids cannot be read from an earlier run, since it would learn those
 * ids again. `mtps forget` writes that list to all runs, so r->source is enough if there is one. */
enum status runs_check_erasures(struct run_series *r, struct error *err) MUST_USE;
/* Chooses the earlier run from which the next retraining starts, and sets r->source to it. A user may roll back by
 * deleting the newest published version. The run that made this version is then not chosen, so that later models do
 * not build on it. The symbolic link `served` still points to that run, so that a retraining on unchanged files does
 * not publish the same model again. */
enum status runs_choose_source(struct run_series *r, struct error *err) MUST_USE;
enum status runs_verify_source(struct run_series *r, struct error *err) MUST_USE;
void runs_warn_of_source(const struct run_series *r);

#endif
