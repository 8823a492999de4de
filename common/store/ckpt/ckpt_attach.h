/* Puts *attachments* into checkpoints: the files with the states of counters, and the one with the scores of a hot
 * start's source. These files are complete before a save begins, and are the same in all checkpoints of a run.
 *
 * Large ones are therefore hard-linked where possible. Two consecutive checkpoints never link to the same file, so
 * one damaged file cannot spoil both of the newest two. That needs a second copy of each file, which is made in
 * advance (ckpt_spares.h).
 *
 * A file's name contains an id, which is a checksum of its contents (file_sum.h) that is many times faster to verify
 * than SHA-256. An existing checkpoint's file may be named by another id, so a file whose checksum differs from its
 * id counts as damaged only if its SHA-256 is wrong too. */
#ifndef MTPS_COMMON_STORE_CKPT_CKPT_ATTACH_H
#define MTPS_COMMON_STORE_CKPT_CKPT_ATTACH_H

#include <limits.h>

#include "common/store/ckpt/ckpt.h"

enum { CKPT_LINKED_BYTES = 16 << 20 }; /* counter files are hard-linked only from this total size on */

enum attachment_kind { ATTACHED_COUNTERS, ATTACHED_SCORES, ATTACHED_NOTHING };

struct ckpt_attachment {
    enum attachment_kind kind;
    uint64_t id, bytes;
    char sha256[SHA256_HEX];
    int fd; /* the file, open for reading */
};

/* Returns the kind of attachment that a file of this name is, and gives its id. */
enum attachment_kind ckpt_attachment_of(const char *name, uint64_t *id);
/* Returns the word that begins the names of such files, which is also their role in a manifest. */
const char *ckpt_attachment_word(enum attachment_kind kind);
/* Puts files of counters' states into the folder of the checkpoint that is being saved. A copy made in advance
 * (ckpt_spares.h) that is there already stays. The commit lists them in the manifest. */
enum status ckpt_attach(struct ckpt_save *s, const struct ckpt_attachment *v, size_t n, struct error *err) MUST_USE;
/* Puts all attachments of the checkpoint `c` into the checkpoint that is being saved, and verifies them. Damaged
 * scores are left out. */
enum status ckpt_attach_from(struct ckpt_save *s, struct ckpt *c, struct error *err) MUST_USE;
/* The same, but without the files of counters' states. */
enum status ckpt_attach_scores_from(struct ckpt_save *s, struct ckpt *c, struct error *err) MUST_USE;
/* Verifies the hashes of a checkpoint's files of counters' states, on several threads. */
enum status ckpt_check_attached(struct ckpt *c, struct error *err) MUST_USE;
/* Finds a sound file of the source's scores, in this checkpoint or else in another one of its run. */
bool ckpt_find_scores(const struct ckpt *c, char out[PATH_MAX]);
/* Like ckpt_newest_to_load(), but it also verifies the files of counters' states. A resumed run may not read those
 * files, and so would not find their damage in time. */
enum status ckpt_newest_to_resume(const char *dir, void (*warn)(void *, const char *), void *arg, char **path,
                                  struct error *err) MUST_USE;
/* Gives the SHA-256 of an open file of counters' states. a->sha256 is the expected hash, or is empty. If this
 * process has already verified that the file has this hash, it is not read again. */
enum status ckpt_hash_attached(const struct ckpt_attachment *a, const char *name, char out[SHA256_HEX],
                               struct error *err) MUST_USE;
/* Copies the bytes of an open file to a new one. */
enum status ckpt_copy_file(int from, uint64_t bytes, int to, const char *to_path, struct error *err) MUST_USE;

#endif
