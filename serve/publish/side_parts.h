/* Publishes a model's side tables as *parts*, files that its versions share. Each join that gives columns to
 * features, or statistics of lists, has at least one part. A side table is read again only when its files change.
 *
 * In a followed job, the new and changed keys of a large table go into a further part, and such layers are merged by
 * the rule of compactor.h. If the table has only gained files, only these are read. A table that has lost a key is
 * written whole, so that no new version contains a deleted row.
 *
 * If side tables can gain files, a large catalogue and large dense parameters become parts too. A version that only
 * adds a file to a side table then need not write them again. */
#ifndef MTPS_SERVE_PUBLISH_SIDE_PARTS_H
#define MTPS_SERVE_PUBLISH_SIDE_PARTS_H

#include "common/base/containers/sets.h"
#include "serve/export/export_impl.h"
#include "serve/publish/part_stack.h"

/* Indexes into side_parts.stacks, which has the parts of the dense parameters, of the catalogue and of each side
 * table. Join j has STACK_OF_JOINS + j. */
enum { STACK_OF_DENSE, STACK_OF_CATALOGUE, STACK_OF_JOINS };

struct side_parts {
    struct export *model;
    const struct version_folder *folder;
    struct part_stack *stacks; /* [n_stacks] each table's list of parts; if empty, the table is written whole */
    size_t n_stacks;
    struct key_set *files; /* [n_joins] for each side table, hashes of the files that were read last */
    /* Whether new files may be added to some side table while the job runs. side_parts_update() sets this member and
     * has_only_grown. */
    bool takes_uploads;
    bool has_only_grown; /* the tables have at most gained keys */
};
/* Prepares to publish a model's side tables, catalogue and dense parameters as parts, with none yet. It borrows the
 * model and the folder. Close it also after a failure. */
enum status side_parts_open(struct side_parts *p, struct export *model, const struct version_folder *folder,
                            struct error *err) MUST_USE;
void side_parts_close(struct side_parts *p);
/* Starts from the shared files (parts) in which the served version has its side tables and its catalogue, so that
 * the next version can reuse them. Their contents are compared with the current data before they are reused. */
void side_parts_adopt(struct side_parts *p, const struct mtps_model *served);
/* Makes the next version rewrite in full the dense parameters, the catalogue, and each side table that is spread
 * over several shared files (parts). In such data a newer part may only hide outdated rows, which still exist in an
 * older one. */
void side_parts_drop_layers(struct side_parts *p);
/* Forgets the parts of all side tables, so that the next version writes them whole. */
void side_parts_drop_tables(struct side_parts *p);

struct side_source {
    const struct data_cfg *data;     /* the data settings, whose joins name the side tables' files */
    const struct named_array *lists; /* known statistics of the tables' list columns; the rest are computed */
    size_t n_lists;
    bool is_followed;    /* the files are a followed job's copies, which it has checked */
    bool takes_uploads;  /* new files may be added to some side table while the job runs */
    bool has_same_model; /* the model is unchanged since the job published its last version */
};

/* Publishes the side tables that have changed as new parts. A failure must fail the version, because the model was
 * checked with these tables and no others. */
enum status side_parts_update(struct side_parts *p, const struct side_source *source, struct error *err) MUST_USE;

#endif
