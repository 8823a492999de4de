/* Checks a followed job's copy of a side table, by reading it as a join would.
 *
 * It remembers the keys of the last table that has passed. If the next one only adds files, it reads just these. One
 * thread owns a `struct known_rows`. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_SIDE_TRIAL_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_SIDE_TRIAL_H

#include "data/feature/schema.h"
#include "data/prepared/follow/joins/copies.h"

/* The keys and row counts of the last side table that side_trial_read() found sound. Zeroed, it knows no table. */
struct known_rows {
    struct text_set folders; /* the hashes that name the copies of the table's files */
    struct key_set keys;
    uint64_t n_good, n_bad;
    uint64_t bytes; /* an upper bound on the table's memory, as data.join_memory counts it */
};
void side_trial_forget(struct known_rows *known);

struct side_trial {
    const struct data_cfg *data;
    const struct schema *schema; /* NULL: the values are not checked */
    size_t join;
    const char *folder; /* the directory into which the table's files were copied */
    struct copy copy;
    struct known_rows *known;
};
/* Reads a copied side table to check that rows could be joined with it, and sets v->rows and v->latest. Errors name
 * the original files. */
enum status side_trial_read(const struct side_trial *spec, struct side_version *v, struct error *err) MUST_USE;

/* Whether each file of this side table can be read without the others. That is not so with `as_of`, `events`,
 * `items`, a command, or the format aliccp. With join->replaces, a file's rows may still replace another's, so
 * callers must check that too. */
bool side_trial_has_separate_files(const struct join_cfg *join);
/* Whether a side table can grow by new files that are checked one at a time. Each file must be readable without the
 * others, and the configuration must name a folder or a glob, which new files can match. `files` are the table's
 * present files. */
bool side_trial_takes_uploads(const struct join_cfg *join, struct text_list files);

/* Returns ST_DATA if a side table or an event file has more bad rows than data.bad_rows allows. `bad` has counted
 * them without applying a limit, and n_good is the number of the other rows. */
struct bad_rows;
enum status side_trial_check_rows(const struct data_cfg *data, struct bad_rows *bad, uint64_t n_good,
                                  struct error *err) MUST_USE;

#endif
