/* Rows taken from earlier prepared files. Of the files of a source some may be in them already: a
 * folder of days has one more, or one less, or several hosts have prepared a part each. Their text is not read again; their rows go
 * through the rest of preparing as if it had been, so that dictionaries, codes and the new file come
 * out the same.
 *
 * One exception: a column kept for selections that holds so many texts that the earlier file has
 * numbers instead, or nothing, stays like that also when fewer rows are left. Selections see the same
 * values either way. */
#ifndef MTPS_DATA_PREPARED_CACHE_PREPARE_TAKEN_H
#define MTPS_DATA_PREPARED_CACHE_PREPARE_TAKEN_H

#include "data/prepared/cache/prepare_key.h"

struct taken;
/* The prepared files in data.cache that have most of these files, made by the same rules.
 *   ending    what their names end with
 *   *out      NULL: there is none */
enum status taken_find(const struct inputs *in, const struct schema *s, const char *rules,
                       const char *ending, struct taken **out,
                       struct error *err) MUST_USE;
void taken_close(struct taken *t);
/* Before any row is read: kept columns get the form that they have in them, and dictionaries the keys
 * and texts of the one that has the first rows. */
enum status taken_begin(struct prep *p, struct error *err) MUST_USE;
/* The rows of file i, which is taken, keep their codes: they come from a file whose rows are all taken
 * and are the first ones, as when a day is added at the end. */
bool taken_has_codes(const struct taken *t, size_t file);
/* How many pieces stand for file i; 0: it is not there, its text is read. */
size_t taken_pieces(const struct taken *t, size_t file);
/* Files and bytes of text that are not read. */
size_t taken_files(const struct taken *t, uint64_t *bytes);
/* Slot text: values that no feature reads of a file, and the names of all. */
uint64_t taken_ignored(const struct taken *t, size_t file);
enum status taken_ignore(const struct taken *t, struct raw *raw,
                         struct error *err) MUST_USE;

#endif
