/* Fills a catalogue and histories from training rows and side tables. */
#ifndef MTPS_DATA_PREPARED_ITEMS_COLLECT_H
#define MTPS_DATA_PREPARED_ITEMS_COLLECT_H

#include "data/feature/item_columns.h"
#include "data/prepared/dataset.h"
#include "data/prepared/retrieval/catalogue.h"
#include "data/prepared/retrieval/histories.h"

struct collection {
    struct catalogue *catalogue; /* either may be NULL */
    struct histories *histories;
    uint64_t step; /* that the items of these rows get */
};

/* Collective. Adds the selected rows of a data set, so no held-out row. Each worker reads a share,
 * and all get the same result. With one_pass, this parses the whole source. */
enum status collect_rows(const struct dataset *train, const struct collection *into,
                         struct error *err) MUST_USE;

/* Gives the items the cells of their side tables, whose files `data` names. With `catalogue:
 * table`, the items also become those of that table. After a failure, some may have new cells. */
enum status collect_tables(struct catalogue *c, const struct item_columns *columns,
                           const struct data_cfg *data, struct error *err) MUST_USE;

#endif
