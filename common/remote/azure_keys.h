/* The secrets of Azure's own tools: AZURE_STORAGE_CONNECTION_STRING, AZURE_STORAGE_KEY and
 * AZURE_STORAGE_SAS_TOKEN. rclone knows only Entra identities by itself. So its environment gets a
 * remote with the first of these secrets that is set, and they stay out of requests and of the
 * user's own remotes. */
#ifndef MTPS_REMOTE_AZURE_KEYS_H
#define MTPS_REMOTE_AZURE_KEYS_H

#include <stdbool.h>

#include "common/base/mem.h"
#include "common/base/text/text.h"

#define AZURE_REMOTE "MTPSAZURE"

/* Returns the Azure storage account that an environment variable names, or NULL. */
const char *azure_account(void);

/* Whether the rclone remote AZURE_REMOTE, which has the user's Azure secret, exists and is for this account.
 * `account` is empty if the address names none. */
bool azure_remote_serves(struct text account);

/* azure_remote_entries() fills `out` with the NULL-terminated environment variables that pass the user's Azure
 * secret to rclone, as the remote AZURE_REMOTE. There are none without a secret. A failed allocation is recorded in
 * the arena. */
enum { AZURE_REMOTE_ENTRIES = 3 };
void azure_remote_entries(const char *out[AZURE_REMOTE_ENTRIES], struct arena *arena);

#endif
