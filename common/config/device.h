/* The key train.device in the effective configuration.
 *
 * The key has no stored default. It is written only if the user gives it, or if the run has inherited a card from a
 * checkpoint. So the configuration of a plain run on the CPU does not mention it. */
#ifndef MTPS_CONFIG_DEVICE_H
#define MTPS_CONFIG_DEVICE_H

#include "common/config/settings.h"

#define DEVICE_KEY "train.device"

/* Whether the settings ask for a card, and leave any step to it. */
static inline bool device_needs_card(const struct settings *s)
{
    const struct train_cfg *t = &s->train;
    return t->device == DEVICE_CUDA && (s->follow.enabled || !(t->has_max_steps && t->max_steps == 0));
}

/* Gives `device` to the run and to its earlier trainings, unless the user has chosen one. Settings that were not
 * loaded from a file stay as they are. */
enum status device_inherit(struct settings *s, enum device device, struct error *err) MUST_USE;

/* Removes the key from the tree of a configuration. */
struct node;
void device_remove(struct node *root);

#endif
