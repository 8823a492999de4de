/* Parses a range of a raw file into pages. The result depends only on the range's bytes,
 * the layout and the side tables, so any thread of any worker may parse any range. */
#ifndef MTPS_DATA_PREPARED_ROWS_PARSER_H
#define MTPS_DATA_PREPARED_ROWS_PARSER_H

#include "data/feature/feature.h"
#include "data/prepared/rows/report.h"

/* The side tables of a source, which the parsers of one process share. */
struct parsers;
/* Reads a source's side tables, which all its parsers share. The layout and the source are borrowed, and limit gives
 * the allowed bad rows. */
enum status parsers_open(const struct layout *l, const struct source_cfg *source, const struct bad_rows *limit,
                         struct parsers **out, struct error *err) MUST_USE;
/* Opens the parsers for a log that is followed (raw_open_followed()). The other arguments are those of
 * parsers_open(). */
enum status parsers_open_followed(const struct layout *l, const struct source_cfg *source,
                                  const struct raw_followed *followed, const struct bad_rows *limit,
                                  struct parsers **out, struct error *err) MUST_USE;
/* Collective. Computes the counters' values for the rows of the byte ranges in `assignment` (see raw_count()). If
 * the configuration has counters, call it before any row is parsed. */
enum status parsers_count(struct parsers *all, const struct raw_assignment *assignment, bool *cut,
                          struct error *err) MUST_USE;
/* Makes later parsers read the files of another source, which must have the same columns. The side tables stay
 * loaded. No parser may be open during the call. If it fails, no parser may be opened until it has been called
 * again. */
enum status parsers_switch(struct parsers *all, const struct source_cfg *source, struct error *err) MUST_USE;
void parsers_close(struct parsers *all);

/* The parser of one range. It is used by one thread at a time. */
struct parser;
/* Opens a parser for a range of the file at `path`, which is borrowed. */
enum status parser_open(struct parsers *all, const char *path, const struct raw_range *range, struct parser **out,
                        struct error *err) MUST_USE;
void parser_close(struct parser *p);

/* Gives the next page, with at most `most` rows, valid until the next call. *out is NULL at the range's end, and
 * also once the range alone has more bad rows than the limit allows. Whoever adds up the ranges' parse reports then
 * finds that the limit is exceeded. */
enum status parser_next(struct parser *p, uint64_t most, const struct page **out, struct error *err) MUST_USE;
/* From now on, the parser's pages get no dictionaries of distinct values (page_view_writer()), and its reports do
 * not count the features' values. */
void parser_skip_dictionaries(struct parser *p);
/* Whether the whole range has been parsed. */
bool parser_is_complete(const struct parser *p);
/* The part of the range that has been parsed, from 0 to 1. */
double parser_done(const struct parser *p);

/* Packs the counts and warnings of the rows parsed since the last call. *summary is a copy of the packed header. */
enum status parser_report(struct parser *p, struct buffer *out, struct report_summary *summary,
                          struct error *err) MUST_USE;

/* Computes a feature from raw fields, and sets it in the writer's next row. `list` is scratch. ST_DATA means that
 * the fields do not fit. */
enum status parser_set_feature(struct page_writer *w, size_t feature, const struct raw_field *fields,
                               struct feature_scratch *x, struct feature_keys *list, struct error *err) MUST_USE;

#endif
