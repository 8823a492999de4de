/* Lets a followed job publish a changed side table at once, before any pass has been joined with it.
 *
 * A published version normally has the side tables of the newest learnt pass. An *early table* replaces one of
 * these, until a learnt pass has seen other files of that table. Training never reads an early table, so it changes
 * no bit of the model.
 *
 * Only the journal's record of each version says which early tables it has. Their files are copied to RUN_DIR/early,
 * and not among the copies made for training, which another thread may create and delete at any moment. Files that
 * the learnt table has too are not copied again.
 *
 * Only a leader that publishes calls these functions. */
#ifndef MTPS_WORKER_FOLLOW_EARLY_TABLES_H
#define MTPS_WORKER_FOLLOW_EARLY_TABLES_H

#include "worker/follow/follow_run.h"

/* The side tables of a version. */
struct version_tables {
    struct early_tables early;
    struct data_cfg data; /* data settings whose joins name the copies of all side tables */
    uint64_t hash;        /* a hash of the tables' contents, by side_watch_name() */
    bool takes_uploads;   /* some side table can grow by further files */
};

/* Both functions give the side tables for a version, in the arena. A side table is *early* if it is published before
 * any pass was joined with it. early_tables_current() is for a new version: it keeps the last version's early
 * tables, unless a learnt pass has had newer files. early_tables_apply() uses exactly the given early tables, whose
 * copies must exist. */
enum status early_tables_current(struct follow_run *f, struct arena *arena, struct version_tables *out,
                                 struct error *err) MUST_USE;
enum status early_tables_apply(struct follow_run *f, struct early_tables early, struct arena *arena,
                               struct version_tables *out, struct error *err) MUST_USE;

/* Looks for changed files of the side tables, and validates each change once, as the joins of a pass would. If a
 * table has new, valid contents, it sets *changed and updates *tables, which must come from early_tables_current().
 * With `waits`, a changed file counts only after it has stayed unchanged for follow.settle. */
enum status early_tables_look(struct follow_run *f, bool waits, struct arena *arena, struct version_tables *tables,
                              bool *changed, struct error *err) MUST_USE;

/* Restores the missing copies of the side tables that a recorded version has published ahead of training. ST_NOINPUT
 * if neither the replayed run nor the original files have their contents. */
enum status early_tables_restore(const struct follow_run *f, struct early_tables early, struct error *err) MUST_USE;
/* Deletes the copies of side tables in RUN_DIR/early, except those of the newest versions. */
void early_tables_prune(const struct follow_run *f);

void early_tables_close(struct follow_run *f);

#endif
