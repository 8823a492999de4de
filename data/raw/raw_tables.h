/* Folders that are tables of Delta Lake, Iceberg, Hudi or Paimon. Such a folder keeps files whose
 * rows were deleted, rewritten or never committed, and only the table's log says which files
 * count. Reading all of them would repeat rows and bring deleted ones back.
 *
 * The JSON log of a Delta Lake table is replayed if it is complete. The other logs are in
 * formats that mtps does not read. Not thread-safe. */
#ifndef MTPS_DATA_RAW_RAW_TABLES_H
#define MTPS_DATA_RAW_RAW_TABLES_H

#include <limits.h>
#include <stdbool.h>

#include "common/base/status.h"
#include "data/raw/format/delta_log.h"

/* Remembers the folder of the previous file, so files should come in sorted order. A zeroed
 * struct is ready for use. */
struct raw_tables {
    char folder[PATH_MAX], real[PATH_MAX]; /* as given, and without links */
    char root[PATH_MAX];                   /* of its table; "" if there is none */
    const char *format;
    struct delta_log log; /* of `root` */
};
void raw_tables_close(struct raw_tables *t);

/* Sets *live unless the file lies in a table whose log excludes it. If the log cannot be used,
 * a file that was found by listing a folder is ST_USAGE. A file that a pattern selected
 * (`selected`) is live then, with one warning per process. */
enum status raw_tables_check(struct raw_tables *t, const char *file, bool selected,
                             bool *live, struct error *err) MUST_USE;

#endif
