/* Lets `mtps init` read files as training will. Training detects each file's header line, its delimiter and the
 * letter case of its column names, by looking for the columns that the configuration names. So a draft sets these
 * keys only where that detection fails, because a key would also be forced on every later file. */
#ifndef MTPS_CLI_INIT_SNIFF_GUESS_READER_H
#define MTPS_CLI_INIT_SNIFF_GUESS_READER_H

#include "cli/init/guess_impl.h"

/* Init compares the header lines of at most so many files of a table. */
enum { GUESS_MOST_HEADERS = 32 };

/* Removes the explicit list of columns from the source, so that training finds each file's header line by itself. It
 * will look for a line with the column names `names`, so these must lead to the line from which source->columns
 * came. skip_lines is cleared too, if training would skip those lines anyway. */
enum status guess_leave_to_reader(struct guess *g, struct source_cfg *source, struct list_cfg names,
                                  struct error *err) MUST_USE;

/* Carries over from `before`, the old settings of data.train, the column names by which training finds each file's
 * header line (guess_leave_to_reader()). Call it after replacing those settings. */
enum status guess_keep_names(struct guess *g, const struct source_cfg *before, struct error *err) MUST_USE;

/* Returns the index of `name` in `names`, or else of the only one that differs from it just in its capitals, or
 * SIZE_MAX. */
size_t guess_find_in_any_case(const struct list_cfg *names, const char *name);

/* Changes the column names in the options `q` to the files' spelling. */
enum status guess_respell_request(struct guess *g, struct guess_request *q, struct error *err) MUST_USE;

/* Whether column i is named after its position, as col1 is. The header then has no name for it. */
bool guess_is_unnamed(const struct list_cfg *columns, size_t i);

#endif
