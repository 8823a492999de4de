/* Makes the side tables with which the served model is exported again, so that removed ids disappear from it even if
 * the retrained model is refused (reissue.h). That export is published without a test, and today's files may be the
 * very reason for the refusal. So all values are copied from the served version, and today's files only help to decide
 * which keys are removed:
 *
 *   - an item that its table no longer lists, unless the table looks broken;
 *   - an erased id (serve/export/erased_sides.h). */
#ifndef MTPS_CLI_RETRAIN_SERVED_TABLES_H
#define MTPS_CLI_RETRAIN_SERVED_TABLES_H

#include "common/store/ckpt/ckpt_erasure.h"
#include "serve/export/export.h"
#include "serve/infer/loaded.h"

struct served_tables {
    struct export_table *v; /* [data.n_joins]; they borrow from the served model */
    size_t n_removed;       /* the removed keys of all tables */
    /* Not ST_OK if today's side table looks broken, such as cut off, so that the items missing from it were kept
     * instead of removed. `why` then has the message. The tables are usable in either case. */
    enum status doubt;
    struct error why;
    struct arena arena;
};

struct served_tables_spec {
    const struct mtps_model *served;
    const struct data_cfg *data; /* the data settings of the run that is exported */
    bool removes;                /* whether to remove keys; if not, the served tables are used and no file is read */
    struct erased_ids erased;    /* the ids erased since that run was trained */
};
/* Makes the side tables for exporting the served model again (reissue.h). Close out->arena also after a failure. */
enum status served_tables_make(const struct served_tables_spec *spec, struct served_tables *out,
                               struct error *err) MUST_USE;

/* Whether the table's files have so few of the newest version's keys that they may be cut off. False if either cannot be read.
 * If it is true, *kept is the ratio of the two numbers of keys. */
bool served_tables_has_shrunk(const char *versions, const struct data_cfg *data, size_t join, double *kept);

#endif
