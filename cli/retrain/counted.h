/* Keeps in the run directory a copy of the test files that --count-test has added to a version's counters, so that
 * the version can be exported again (reissue.h). No checkpoint has those rows, and the original files may be moved
 * or rewritten by then. The side tables that the rows were joined with are copied too, since counters and labels may
 * read them. */
#ifndef MTPS_CLI_RETRAIN_COUNTED_H
#define MTPS_CLI_RETRAIN_COUNTED_H

#include "common/config/settings.h"

/* Replaces the run's copy of the files of --count-test by those of `test`, or by nothing if that is NULL. Files in
 * object storage are not copied. */
enum status counted_keep(const struct settings *s, const struct source_cfg *test, struct error *err) MUST_USE;
/* Lists the run's copies of the files of --count-test, in their order, in the arena. There may be none. */
enum status counted_list(const char *run, struct arena *arena, struct list_cfg *out, struct error *err) MUST_USE;
/* Points each join in the settings at the copy of its side table that counted_keep() has stored in the run
 * directory. A join without such a copy keeps its files. */
enum status counted_attach_tables(const char *run, struct settings *s, struct error *err) MUST_USE;

#endif
