/* Reads the large arrays of a checkpoint without leaving them cached in struct ckpt. A run keeps the checkpoint that
 * it started from open to its end, so cached arrays would take memory for the whole run. */
#ifndef MTPS_STORE_CKPT_CKPT_ARRAYS_H
#define MTPS_STORE_CKPT_CKPT_ARRAYS_H

#include "common/store/ckpt/ckpt.h"

/* Opens a checkpoint to read only its embedding rows, which are verified as they are read. It checks
 * the sizes of the other files, but reads none of them and lists no tensors. */
enum status ckpt_open_rows(const char *path, struct ckpt **out, struct error *err) MUST_USE;

/* A callback that gets a tensor with the name NAME, or an array of its optimiser state with the name SLOT/NAME. The
 * values are valid during the call, unless it takes them over and sets a->data to NULL. */
typedef enum status ckpt_array_take(void *arg, bool is_slot, struct named_array *a, struct error *err);
/* Reads dense.h5 one array at a time, the tensors before their optimiser state. The manifest's digest is compared
 * only at the end, so after a failure none of the values may be used. */
enum status ckpt_walk_dense(struct ckpt *c, ckpt_array_take *take, void *arg, struct error *err) MUST_USE;

/* Frees what ckpt_read_dense() has read. It can be read again. */
void ckpt_forget_dense(struct ckpt *c);

/* Takes over the values of an array of the checkpoint's training state, for mem_free(). The checkpoint keeps an
 * empty array of that name. Returns NULL if it has none. */
void *ckpt_take_state(struct ckpt *c, const char *name) MUST_USE;

#endif
