/* Side tables that are published before any pass has been joined with them.
 *
 * A model's side tables are those of its newest learnt pass. An *early table* takes the
 * place of one of these in the published versions, until a learnt pass has seen other
 * files of that table. Training never reads it, so it changes no bit of the model.
 *
 * The record of each version names its early tables, and nothing else remembers them.
 * Their copies are in RUN_DIR/early, apart from the joiner's, whose thread may make and
 * delete copies at any moment. Only the files that the learnt table has too are not copied again.
 *
 * All this is for a leader that publishes. */
#ifndef MTPS_WORKER_FOLLOW_EARLY_TABLES_H
#define MTPS_WORKER_FOLLOW_EARLY_TABLES_H

#include "worker/follow/follow_run.h"

/* The side tables of a version. */
struct version_tables {
    struct early_tables early;
    struct data_cfg data; /* data settings whose joins name the copies of all side tables */
    uint64_t hash;        /* of the tables' contents, by side_watch_name() */
    bool takes_uploads;   /* some table can gain files */
};

/* These two give a version's side tables, in the arena. The first is for a new version: it has those early tables of
 * the last one that still hold. The second has exactly the given ones, whose copies must exist. */
enum status early_tables_current(struct follow_run *f, struct arena *arena, struct version_tables *out,
                                 struct error *err) MUST_USE;
enum status early_tables_apply(struct follow_run *f, struct early_tables early, struct arena *arena,
                               struct version_tables *out, struct error *err) MUST_USE;

/* Looks at the files of the side tables, and checks each state once as the joiner would.
 * If one has new contents that pass, *changed is set and *tables, which comes from
 * early_tables_current(), has it. Only with `waits` does it wait for follow.settle. */
enum status early_tables_look(struct follow_run *f, bool waits, struct arena *arena, struct version_tables *tables,
                              bool *changed, struct error *err) MUST_USE;

/* Makes the copies of a recorded version again where they are missing. ST_NOINPUT if
 * neither the replayed run nor the originals have their contents. */
enum status early_tables_restore(const struct follow_run *f, struct early_tables early, struct error *err) MUST_USE;
/* Deletes all copies but those of the newest versions. */
void early_tables_prune(const struct follow_run *f);

void early_tables_close(struct follow_run *f);

#endif
