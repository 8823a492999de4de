/* Lists what a resume needs of a run directory, while its job goes on changing it. */
#ifndef MTPS_STORE_MIRROR_SCAN_H
#define MTPS_STORE_MIRROR_SCAN_H

#include "common/store/mirror/files.h"

/* The journal is mirrored in pieces of this size, so that a new record uploads only the last piece again. */
enum { MIRROR_PIECE_BYTES = 256 << 10 };

/* Lists the files that a resume needs in the empty list *out, sorted. A file that `known` has with the same contents
 * keeps its object in the mirror, and is not read again if its mirror_stamp() is the same too.
 *
 * The job can resume from the listed files. It still can if any number of the newest checkpoints are left out,
 * provided that the oldest stays. Checkpoints that are known to be damaged are not listed. The call fails if the job
 * deletes something meanwhile, and is then worth another try. Close *out also after a failure. */
enum status mirror_scan(const char *run_dir, const struct mirror_files *known, struct mirror_files *out,
                        struct error *err) MUST_USE;

/* Reads the bytes of a piece of the journal. */
enum status mirror_read_piece(const char *run_dir, const struct mirror_file *piece, void *into,
                              struct error *err) MUST_USE;

#endif
