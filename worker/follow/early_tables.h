/* Lets a followed job publish a changed side table at once, before it has trained on any pass with that table.
 *
 * A published version normally has the side tables that the newest learnt pass was joined with. An *early table* is
 * a newer state of one of them, which is published in its place until a learnt pass has been joined with changed
 * files of that table. Training never reads an early table, so the model stays the same, bit for bit.
 *
 * The journal's record of a version is the only place that lists its early tables. Their files are copied to
 * RUN_DIR/early, apart from the copies for training, which another thread may create and delete at any moment. Files
 * that the learnt state of the table has too are not copied again.
 *
 * Only the leader calls these functions, and only if the job publishes. */
#ifndef MTPS_WORKER_FOLLOW_EARLY_TABLES_H
#define MTPS_WORKER_FOLLOW_EARLY_TABLES_H

#include "worker/follow/follow_run.h"

/* The side tables of a version. */
struct version_tables {
    struct early_tables early;
    struct data_cfg data; /* data settings whose joins name the copies of all side tables */
    uint64_t hash;        /* a hash of all side tables' contents (side_watch_name()) */
    bool takes_uploads;   /* some side table is a folder or pattern, to which new files can be added */
};

/* Both functions give the side tables to publish with a version, allocated in the arena. A table is *early* if it
 * has changed, and is published before any pass was trained with it. early_tables_current() is for a new version: it
 * keeps each early table of the last version, unless training has since used newer files. early_tables_apply() uses
 * exactly the tables in `early`, whose copies on disk must exist. */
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
