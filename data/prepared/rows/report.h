/* The counts and warnings that parsing gives besides the rows. Each range has a report,
 * which is stored with its segment, and the reports of a source are added up in order. */
#ifndef MTPS_DATA_PREPARED_ROWS_REPORT_H
#define MTPS_DATA_PREPARED_ROWS_REPORT_H

#include "data/feature/feature.h"
#include "data/prepared/rows/page.h"
#include "data/raw/raw_range.h"

/* Stands in report.joined for a side table that nothing reads. */
#define JOIN_UNREAD UINT64_MAX

/* The header of a packed report of parsing. */
struct report_summary {
    uint64_t rows, skipped;  /* accepted and bad rows */
    uint64_t ignored_values; /* in files of the slot format, values under names that no feature reads */
    uint64_t lines, cut;     /* the range's lines; whether it ends within a quoted cell */
    struct source_hash hash;
};

struct parse_report {
    const struct schema *schema;
    struct report_summary summary;
    struct bad_rows bad;
    bool has_side_rows;         /* `bad` includes the bad rows of the side tables */
    uint64_t *filled;           /* [n_features] how many rows have a value for each feature */
    uint64_t *joined;           /* [n_joins] rows with a match in the side table */
    double *events_start;       /* [n_joins] when a finished event log begins; otherwise NaN */
    uint64_t *longest;          /* [M] for each list feature, the most items in any row */
    struct key_set ignored;     /* hashes of the names that no feature reads */
    struct feature_note *notes; /* [the schema's columns] */
    char hex_note[FEATURE_HEX_NOTE];
    struct arena arena;
};

/* Makes an empty report of parsing, without a limit of bad rows. Close it also after a failure. */
enum status parse_report_open(const struct schema *s, struct parse_report *out, struct error *err) MUST_USE;
void parse_report_close(struct parse_report *r);

/* Counts the rows of a page. */
void parse_report_count(struct parse_report *r, const struct page *p);

/* Appends the packed report. `side` has the bad rows of the side tables. */
void parse_report_pack(const struct parse_report *r, const struct bad_rows *side, struct buffer *out);
/* The bad rows within a packed report, or NULL if it has none. */
struct bad_rows *parse_report_bad_rows(struct buffer *packed, bool of_side_tables);
/* Adds to `total` the packed parse report of the next rows. Their byte range starts at line first_line of its file,
 * or 0 if that is unknown. Returns ST_DATA if the bad rows now exceed their limit, whatever the remaining rows are
 * like. */
enum status parse_report_add(struct parse_report *total, struct text packed, uint64_t first_line,
                             struct error *err) MUST_USE;

/* Logs a warning for each column with values that data.values: as_written misreads. */
void parse_report_log_notes(const struct parse_report *r);

#endif
