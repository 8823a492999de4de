/* Groups passes into periods, and notices when rows are missing from these.
 *
 * A period is one observation of the log: the passes of one hour of data.time, or of one
 * delivery if that covers more. Without data.time it is the files that were written together.
 * Only what the journal records is used, so a replay has the same periods. A zeroed struct has
 * none, and it is plain data. */
#ifndef MTPS_WORKER_GUARD_PERIODS_H
#define MTPS_WORKER_GUARD_PERIODS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Where a pass comes from. Times are Unix seconds. */
struct pass_origin {
    double earliest, latest;  /* the range of data.time in the pass's delivery without late rows, or NaN */
    const char *path;         /* the path of the pass's last file */
    double written;           /* when the pass's last file was last modified */
    bool continues, has_more; /* the pass's delivery began in an earlier pass; it goes on in a later one */
};

enum { PERIODS_KEPT = 256 }; /* more than the hours of a week */

struct period {
    double earliest, latest; /* the period's range of data.time; NaN without that setting */
    double rows;
    uint64_t passes;
};

struct periods {
    uint64_t n;                    /* periods so far; the last is the current one */
    struct period v[PERIODS_KEPT]; /* a ring of periods; the newest replaces the oldest */
    double end;             /* the end of the current period, in data.time or else in the files' modification times */
    double written;         /* when the current period's last pass was written */
    uint64_t writing;       /* a hash of the partition or batch job that wrote the current period's files, or 0 */
    uint64_t follows_pause; /* whether minutes passed between the period's first file and the file before it */
    uint64_t counted;       /* periods whose number of rows has been checked */
    double shortfall;       /* the mean square of log(rows / expected rows), counting only shortfalls */
    double begun[PERIODS_KEPT]; /* when each period began: its earliest data.time, or when its first file was written */
};

struct period_news {
    bool begins;      /* the pass is the first of a period */
    uint32_t gap;     /* how many periods with no rows, or hardly any, precede the one that this pass is in */
    const char *rule; /* the broken rule: "missing_rows", "time_gap" or NULL */
    char why[160];
};
struct period_news periods_add(struct periods *p, const struct pass_origin *from, double rows);

#endif
