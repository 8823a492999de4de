/* Damage that shows in a mapped bundle after it was opened. There are two kinds:
 *
 * - A piece fails its check at its first use (pieces.h). Only the calls that need it fail.
 * - The file is *spoilt*: a page can no longer be read, or bytes have changed after their check.
 *   Every later call fails.
 *
 * Readers stay inside their sections whatever these hold. They compute first, and then confirm
 * that the file is not spoilt. Any thread may call these functions on an open bundle. */
#ifndef MTPS_SERVE_INFER_DAMAGE_H
#define MTPS_SERVE_INFER_DAMAGE_H

#include "serve/infer/bundle.h"

/* ---- for bundle.c and pieces.c ---- */

/* Maps the file, and sets b->contents and b->watch. */
enum status damage_watch_open(struct bundle *b, int fd, struct error *err) MUST_USE;
/* Makes an unreadable page of the bundle's mapped file end the process, instead of reading as zeros. It is for a
 * bundle whose readers will not check for damage after computing, and so would not notice the zeros. */
void damage_watch_end(struct bundle *b);
void damage_watch_close(struct bundle *b);
/* Returns the bundle's mapped file, or NULL unless it is mapped. */
const struct mapped_file *damage_watched_file(const struct bundle *b);
void damage_note_piece(const struct bundle *b, uint64_t offset);

/* ---- for readers ---- */

/* Confirms that the mapped file is still readable and unchanged, or gives ST_IO. If its size or time has changed,
 * all checksums verified so far are verified again, so that a mere `touch` does no harm. */
enum status damage_confirm_file(const struct bundle *b, struct error *err) MUST_USE;
/* Runs damage_confirm_file() on all files of a model. If all are still readable and unchanged, it returns st and
 * leaves *err alone. */
struct mtps_model;
enum status damage_confirm(const struct mtps_model *m, enum status st, struct error *err) MUST_USE;

/* ---- for a server ---- */

/* The files and offsets where damage was met most recently. Versions share files, so each new version is tested at
 * these offsets before it is served. A zeroed struct is empty. One thread at a time uses it. */
enum { DAMAGE_MOST_PLACES = 64 };
struct damage_places {
    struct damage_place {
        char id[BUNDLE_ID]; /* the id of the damaged file */
        uint64_t offset;
    } v[DAMAGE_MOST_PLACES];
    size_t n_added;
    bool is_fresh; /* damage has been collected since the caller last cleared this */
};
/* Whether a file of the model has changed, become unreadable or failed a checksum. Adds the offsets of the damage to
 * `met`. */
bool damage_collect(const struct mtps_model *m, struct damage_places *met);
/* Returns ST_IO if the model's files are still damaged at one of the offsets in `met`. */
enum status damage_probe(const struct mtps_model *m, const struct damage_places *met, struct error *err) MUST_USE;

#endif
