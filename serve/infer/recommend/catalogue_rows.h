/* Reads the arrays of a catalogue from the files of a bundle (loaded_catalogue.h), with one row for each item. A
 * published version may keep them in a part file that it shares with earlier versions. A second file then has the k
 * rows that have changed since:
 *
 *   catalogue/changed/places  [k]  their row numbers, ascending; numbers past the last row add items
 *   catalogue/changed/...          the arrays `counts`, `lately`, `offsets` and `bytes` of these rows */
#ifndef MTPS_SERVE_INFER_RECOMMEND_CATALOGUE_ROWS_H
#define MTPS_SERVE_INFER_RECOMMEND_CATALOGUE_ROWS_H

#include "serve/infer/recommend/loaded_catalogue.h"

#define CATALOGUE_CHANGED CATALOGUE_MEMBER "/changed"
/* The names of two sections. A version's file that has the first holds the catalogue, and one that has the second
 * holds its changed rows. */
#define CATALOGUE_COUNTS CATALOGUE_MEMBER "/counts"
#define CATALOGUE_PLACES CATALOGUE_CHANGED "/places"

/* Points the catalogue's arrays `cells`, `counts`, `lately` (the items' recent popularity) and `erased` into the
 * bundle's file. */
enum status catalogue_rows_open(const struct bundle *file, size_t n_cells, struct loaded_catalogue *c,
                                struct error *err) MUST_USE;
/* Applies the file's changed rows, if it has any: it replaces the catalogue's arrays by changed copies in the arena. */
enum status catalogue_rows_change(const struct bundle *file, struct arena *arena, struct loaded_catalogue *c,
                                  struct error *err) MUST_USE;

#endif
