/* The arrays of train_state.h5, while a checkpoint is put together or rewritten. Their names are
 * distinct: an array replaces an earlier one of its name.
 *
 * A zeroed struct is empty. The list remembers a lack of memory, so only state_arrays_status()
 * needs a check. */
#ifndef MTPS_WORKER_STATE_ARRAYS_H
#define MTPS_WORKER_STATE_ARRAYS_H

#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "common/base/text/text.h"
#include "common/store/ckpt/ckpt.h"

struct state_arrays {
    struct named_array *v; /* [n] */
    size_t n, capacity;
    struct arena arena; /* owns the copies */
    bool failed;
    const struct ckpt_attachment *attached; /* [n_attached] the files to which the arrays refer */
    size_t n_attached;
};
void state_arrays_close(struct state_arrays *list);
enum status state_arrays_status(const struct state_arrays *list, struct error *err) MUST_USE;

/* Adds copies of arrays without strides, so training may go on to change the originals. */
void state_arrays_copy(struct state_arrays *list, const struct named_array *v, size_t n);
/* Adds arrays whose names and data stay as they are until the list is closed. */
void state_arrays_lend(struct state_arrays *list, const struct named_array *v, size_t n);
/* Adds the buffer's bytes as an array. It takes them over, and leaves the buffer empty. The name is borrowed. */
void state_arrays_take(struct state_arrays *list, const char *name, struct buffer *bytes);
/* Removes the arrays whose names begin with the prefix. */
void state_arrays_drop(struct state_arrays *list, const char *prefix);

static inline struct named_array state_bytes(const char *name, const void *bytes, size_t n)
{
    return (struct named_array){name, DTYPE_U8, n, 0, 0, (void *)bytes};
}

/* An array of bytes of a checkpoint whose state has been read. The result is empty if the
 * checkpoint is NULL or has no such array. */
struct text state_stored_bytes(struct ckpt *ckpt, const char *name);

#endif
