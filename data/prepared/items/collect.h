/* Fills a catalogue and histories from the rows of a log and from side tables. */
#ifndef MTPS_DATA_PREPARED_ITEMS_COLLECT_H
#define MTPS_DATA_PREPARED_ITEMS_COLLECT_H

#include "data/feature/item_columns.h"
#include "data/prepared/dataset.h"
#include "data/prepared/items/earlier_rows.h"
#include "data/prepared/retrieval/catalogue.h"
#include "data/prepared/retrieval/histories.h"

struct collection {
    struct catalogue *catalogue; /* the catalogue to fill; it or `histories` may be NULL */
    struct histories *histories;
    uint64_t step;                /* the training step that the catalogue stores as these items' last occurrence */
    bool times_by_step;           /* record `step` as each row's time, for a followed log without times */
    bool takes_all;               /* also add the items of rows that are not trained on to the catalogue */
    bool skips_learnt;            /* leaves out the rows that a hot start skips as already learnt */
    struct earlier_rows *earlier; /* finds the positive rows that an earlier run has counted already; or NULL */
};

/* collect_log(), collect_test() and collect_pass() are collective. Each worker reads a part of the rows, and all get
 * the same result. An id that `mtps forget` has erased (data.counter_past) is not collected from rows that predate
 * the erasure. */

/* Adds the rows of a finished log to the catalogue and the histories; valid and eval may be NULL. The rows that
 * training selects go into the catalogue and into all histories. Other rows add only to the users' seen items and,
 * if they have times, to two separate catalogues of the rows that are not trained on (catalogue_rest()). With
 * data.one_pass, this parses the whole source. */
enum status collect_log(const struct dataset *train, const struct dataset *valid, const struct dataset *eval,
                        const struct collection *into, struct error *err) MUST_USE;
/* Adds rows for evaluation that collect_log() was not given. */
enum status collect_test(const struct dataset *test, const struct collection *into, struct error *err) MUST_USE;
/* Adds the rows of a followed job's pass to the catalogue and the histories. Rows that it does not train on go only
 * into the seen items. */
enum status collect_pass(const struct dataset *pass, const struct collection *into, struct error *err) MUST_USE;

/* Gives the catalogue's items their values from the side tables, whose files `data` names. With `catalogue: table`,
 * the items also become those of that table, and with `both` it adds to them. After a failure, some items may have
 * new values. */
enum status collect_tables(struct catalogue *c, const struct item_columns *columns, const struct data_cfg *data,
                           struct error *err) MUST_USE;

#endif
