/* Lets init read files as training will. The reader finds the header, the delimiter and the
 * capitals of each file by the columns that a configuration names, so a draft writes only what
 * the reader cannot find. A written value would hold for every later file. */
#ifndef MTPS_CLI_INIT_SNIFF_GUESS_READER_H
#define MTPS_CLI_INIT_SNIFF_GUESS_READER_H

#include "cli/init/guess_impl.h"

/* Init compares the header lines of at most so many files of a table. */
enum { GUESS_MOST_HEADERS = 32 };

/* Lets training detect each file's header line by itself, by removing the explicit list of columns from the source.
 * Training then takes the line that has the column names `names`, which must be the line that lists source->columns.
 * skip_lines is cleared too, if training would skip those lines anyway. */
enum status guess_leave_to_reader(struct guess *g, struct source_cfg *source, struct list_cfg names,
                                  struct error *err) MUST_USE;

/* Call it after replacing the settings of data.train, which were `before`. It carries over the column names that
 * training's reader searches for to find the header line (guess_leave_to_reader()). */
enum status guess_keep_names(struct guess *g, const struct source_cfg *before, struct error *err) MUST_USE;

/* Returns the index of `name` in `names`, or else of the only one that differs from it just in its capitals, or
 * SIZE_MAX. */
size_t guess_find_in_any_case(const struct list_cfg *names, const char *name);

/* Changes the column names in the options `q` to the files' spelling. */
enum status guess_respell_request(struct guess *g, struct guess_request *q, struct error *err) MUST_USE;

/* Whether column i is named after its position, as col1 is. The header then has no name for it. */
bool guess_is_unnamed(const struct list_cfg *columns, size_t i);

#endif
