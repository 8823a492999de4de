/* `--set KEY={...}` replaces a whole mapping, and so also the keys that earlier options have set in it. */
#ifndef MTPS_CLI_CONFIG_CANCELLED_KEYS_H
#define MTPS_CLI_CONFIG_CANCELLED_KEYS_H

#include <stddef.h>

typedef void cancelled_key_fn(void *arg, const char *key, const char *mapping);

/* Calls `found` for each key of a --set that a later `--set KEY={...}` cancels, and no still later one sets again.
 * It finds nothing if an assignment cannot be parsed, which loading the configuration reports. */
void cancelled_keys_find(const char *const *sets, size_t n, cancelled_key_fn *found, void *arg);
/* Warns, on the first rank, of the keys that cancelled_keys_find() finds. */
void cancelled_keys_warn(const char *const *sets, size_t n);

#endif
