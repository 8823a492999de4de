/* Parquet files and stored data frames as rows. A range is consecutive row groups, and a
 * row's line is its number in the file. The parts of the reader are:
 *
 *   parquet_decoder   runs pyarrow, which decodes only the wanted columns
 *   parquet_file      gives the record batches of a range
 *   arrow_batch       checks a batch and finds values in it
 *   arrow_rows        makes fields of them, through typed values (arrow_datum)
 *
 * Files of a source may have different columns. Its names are those of a sample of its
 * files, which includes the first and the last ones. The other files are searched only for
 * names in the source's `columns`. */
#ifndef MTPS_DATA_RAW_PARQUET_RAW_PARQUET_H
#define MTPS_DATA_RAW_PARQUET_RAW_PARQUET_H

#include "common/base/containers/buffer.h"
#include "data/raw/raw_kind.h"

extern const struct raw_kind raw_parquet_kind;

/* Whether the column names of a source with n_files files are read from every file. With more files, only a sample
 * of them is read. */
bool raw_parquet_names_are_complete(size_t n_files);

/* Appends a word for each Parquet file of a source, for the request to write a file (parquet_decoder.h). It has the
 * values of these columns in the names of the file's folders, and the body of TYPES. Other formats give nothing. */
enum status raw_parquet_put_types(const struct source_cfg *source, const char *const *names, size_t n_names,
                                  struct buffer *out, struct error *err) MUST_USE;

/* Adds the names of a source's structs and maps, which are not among those of its columns. Other formats have none. */
enum status raw_parquet_nested_names(const struct source_cfg *source, struct raw_names *out,
                                     struct error *err) MUST_USE;

/* Appends about n_rows rows of the source's map columns as JSON Lines, so that `init` can
 * tell maps of ids to weights from maps of named values. */
enum status raw_parquet_sample_maps(const char *const *files, size_t n_files, size_t n_rows, struct buffer *out,
                                    struct error *err) MUST_USE;

#endif
