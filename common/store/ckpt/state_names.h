/* Lists the names of the arrays in a checkpoint's training state, for a caller that needs none of their values. */
#ifndef MTPS_STORE_CKPT_STATE_NAMES_H
#define MTPS_STORE_CKPT_STATE_NAMES_H

#include "common/store/ckpt/ckpt.h"

typedef enum status ckpt_name_take(void *arg, const char *name, struct error *err);
/* Calls take for each name, in no set order. A name is valid only during the call. */
enum status ckpt_walk_state_names(struct ckpt *c, ckpt_name_take *take, void *arg, struct error *err) MUST_USE;

#endif
