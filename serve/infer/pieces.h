/* A large section of a mapped bundle that is read and checked piece by piece, when each is first
 * used (docs/spec/bundle-format.md). A piece is the part of the section that lies in one block
 * of BUNDLE_PIECE bytes of the file.
 *
 * A reader first asks for all the rows that it needs, so that the disk reads them together. It then
 * checks each row before it uses it. Any number of threads may do so at once. */
#ifndef MTPS_SERVE_INFER_PIECES_H
#define MTPS_SERVE_INFER_PIECES_H

#include <stdatomic.h>

#include "serve/infer/bundle.h"

struct bundle_pieces {
    const unsigned char *data; /* the bytes of the bundle's section */
    size_t row_bytes;
    size_t lead;               /* bytes of the section's first file block that come before the section */
    _Atomic uint64_t *checked; /* a bit for each block of the section whose checksum has been verified */
    const uint32_t *sums;      /* the checksum of each block of the section */
    const struct bundle *file;
    const struct bundle_section *section;
};

/* Prepares a section to be verified block by block (s->pieces, in the arena of b), if b has the checksums of its
 * blocks. ST_DATA if they have another shape than the section needs. */
enum status pieces_open(struct bundle *b, struct bundle_section *s, struct error *err) MUST_USE;
/* Turns off the kernel's read-ahead, which would read many pages for each row. */
void pieces_expect_random_use(const struct bundle_pieces *p);

/* Whether the process has read from a disk lately. Pages of a mapped bundle that were verified earlier may then have
 * left memory again. */
bool pieces_may_be_evicted(void);

static inline bool pieces_has_bit(const struct bundle_pieces *p, size_t piece)
{
    uint64_t bits = atomic_load_explicit(&p->checked[piece / 64], memory_order_relaxed);
    return bits >> piece % 64 & 1;
}

static inline bool pieces_are_checked(const struct bundle_pieces *p, size_t row)
{
    size_t begin = p->lead + row * p->row_bytes;
    size_t last = (begin + p->row_bytes - 1) / BUNDLE_PIECE;
    for (size_t piece = begin / BUNDLE_PIECE; piece <= last; piece++)
        if (!pieces_has_bit(p, piece)) return false;
    return true;
}

/* Starts to read the pages of a row from disk, and does not wait for them. */
void pieces_start_reading(const struct bundle_pieces *p, size_t row);

/* Prefetches a row from disk, or only from memory if the row has been used and should still be there. */
static inline void pieces_ask(const struct bundle_pieces *p, size_t row, bool may_be_evicted)
{
    if (may_be_evicted || !pieces_are_checked(p, row))
        pieces_start_reading(p, row);
    else
        PREFETCH(p->data + row * p->row_bytes);
}

/* A block (piece) of a bundle's section that has failed its check. A zeroed struct means that none has. */
struct piece_damage {
    const struct bundle_pieces *of;
    size_t piece;
};

/* Verifies those blocks of the file that hold a row and are not verified yet: their checksums, and that their
 * numbers are finite. Returns false, and fills *damage, if the row must not be used. */
bool pieces_check(const struct bundle_pieces *p, size_t row, struct piece_damage *damage);

/* Two functions for the n > 0 rows from `first` on: pieces_ask_rows() prefetches them, like pieces_ask(), and
 * pieces_check_rows() verifies their checksums, like pieces_check(). */
void pieces_ask_rows(const struct bundle_pieces *p, size_t first, size_t n, bool may_be_evicted);
bool pieces_check_rows(const struct bundle_pieces *p, size_t first, size_t n, struct piece_damage *damage);

/* Whether a block of the section that was verified before now fails its checksum. *offset is the position in the
 * file of the first such block. */
bool pieces_find_change(const struct bundle_pieces *p, uint64_t *offset);

/* Turns damage into a status: ST_OK if there is none. Otherwise it is ST_IO, because the request that met the damage
 * is not at fault, and the text names the file, the section and the bytes. */
enum status pieces_report(struct piece_damage damage, struct error *err) MUST_USE;

#endif
