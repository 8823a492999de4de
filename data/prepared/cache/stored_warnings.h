/* Stores the warnings from parsing (common/base/read_warnings.h) with each cached segment of rows, so that a run
 * which finds its rows in the cache gives them too. A segment has those of its own range of a file, and those of the
 * side tables and counters, which all segments share.
 *
 * Warnings and bad rows name files, and these may have moved by a later run. So a segment also stores each such
 * file's *role*, its number in its source (inputs.h), and the later run names the file that has this role then. */
#ifndef MTPS_DATA_PREPARED_CACHE_STORED_WARNINGS_H
#define MTPS_DATA_PREPARED_CACHE_STORED_WARNINGS_H

#include "common/base/read_warnings.h"
#include "data/prepared/cache/inputs.h"

void stored_warnings_pack(const struct read_warnings *all, struct buffer *out);
/* Adds packed warnings to a collection. */
void stored_warnings_unpack(struct unpacker *u, struct read_warnings *to);
/* Collective. Afterwards every worker has the warnings of all. */
enum status stored_warnings_unite(const struct team *team, struct read_warnings *own, struct error *err) MUST_USE;

/* The raw files that a cached segment's rows depend on, and that its warnings may name. */
struct segment_files {
    const struct inputs *in;
    const char *own; /* the segment's raw file; NULL for the warnings that all segments share */
};

/* Returns an empty collection for the warnings that arise while one cached segment of rows is parsed. It borrows
 * `files`. The reader may also look into other files of the source, but warnings about those are ignored, because
 * they are stored with those files' own segments. */
struct read_warnings stored_warnings_begin(const struct segment_files *files);

/* Appends a segment's own warnings, and those that all segments share, to its packed parse report. */
enum status stored_warnings_append(const struct segment_files *files, const struct read_warnings *own,
                                   const struct read_warnings *shared, struct buffer *report,
                                   struct error *err) MUST_USE;

/* The warnings of a data set's segments. A zeroed struct is empty. */
struct stored_warnings {
    struct read_warnings of_ranges, shared;
};

/* Undoes stored_warnings_append(): moves a segment's warnings from `report` to `all`, so that only the parse report
 * stays in the buffer. */
enum status stored_warnings_take(struct stored_warnings *all, const struct segment_files *files, struct buffer *report,
                                 struct error *err) MUST_USE;
void stored_warnings_log(const struct stored_warnings *all);
void stored_warnings_close(struct stored_warnings *all);

#endif
