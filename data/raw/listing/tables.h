/* Folders in which a log says which files count: tables of Delta Lake, Iceberg, Hudi and
 * Paimon, and the output of Spark's streaming file sink. They keep files whose rows were
 * deleted, rewritten or never committed, so reading all would repeat rows. */
#ifndef MTPS_DATA_RAW_LISTING_TABLES_H
#define MTPS_DATA_RAW_LISTING_TABLES_H

#include "data/raw/listing/storage.h"
#include "data/raw/listing/table_log.h"

struct table_format {
    const char *name; /* with its article: "an Iceberg table" */
    const char *log;  /* the folder of the table's transaction log */
    bool rewrites;    /* the format moves old rows into new files */
};

/* Whether this is the name of a transaction log's folder, so that the folder which has it may be a table such as
 * Delta Lake. */
bool tables_is_log_name(const char *name);

/* Finds the table, such as Delta Lake, that an absolute path without links is in, or gives NULL. Shortens the path
 * to the table's own folder. */
const struct table_format *tables_find(char *path);

/* Reads the log of the table at `root`, or sets log->unusable. The checkpoints of Delta Lake
 * are not read, so all commits since version 0 must still exist. ST_DATA if the log is not
 * valid. */
enum status tables_read(const struct table_format *format, const char *root, struct table_log *log,
                        struct error *err) MUST_USE;

#endif
