#include "common/remote/azure_keys.h"

#include <stdio.h>
#include <string.h>

#include "common/remote/environment.h"

#define OPTION "RCLONE_CONFIG_" AZURE_REMOTE "_"

struct secret {
    enum { NO_SECRET, CONNECTION_STRING, ACCOUNT_KEY, SAS_TOKEN } kind;
    const char *value;
};

const char *azure_account(void)
{
    const char *own = remote_variable("RCLONE_AZUREBLOB_ACCOUNT", NULL);
    return own ? own : remote_variable("AZURE_STORAGE_ACCOUNT_NAME", "AZURE_STORAGE_ACCOUNT");
}

/* Finds the first Azure secret that the environment has. It gives none if the variables name an Entra identity,
 * which takes precedence. */
static struct secret find_secret(void)
{
    const char *string = remote_variable("AZURE_STORAGE_CONNECTION_STRING", NULL);
    const char *key = remote_variable("AZURE_STORAGE_KEY", "AZURE_STORAGE_ACCOUNT_KEY");
    const char *token = remote_variable("AZURE_STORAGE_SAS_TOKEN", NULL);
    if (remote_variable("AZURE_CLIENT_ID", NULL)) return (struct secret){NO_SECRET, NULL};
    if (string) return (struct secret){CONNECTION_STRING, string};
    if (key) return (struct secret){ACCOUNT_KEY, key};
    if (token && azure_account()) return (struct secret){SAS_TOKEN, token + (*token == '?')};
    return (struct secret){NO_SECRET, NULL};
}

/* Whether a connection string names the account, in a field or in the host of its endpoint. */
static bool string_names_account(const char *string, struct text account)
{
    char field[96], host[96];
    snprintf(field, sizeof field, "AccountName=%.*s", (int)account.n, account.s);
    snprintf(host, sizeof host, "://%.*s.", (int)account.n, account.s);
    const char *found = strstr(string, field);
    const bool is_in_field = found && strcspn(found, ";") == strlen(field);
    return is_in_field || strstr(string, host);
}

bool azure_remote_serves(struct text account)
{
    const struct secret secret = find_secret();
    const char *own = azure_account();
    if (secret.kind == NO_SECRET) return false;
    if (!account.n) return true;
    if (secret.kind == CONNECTION_STRING) return string_names_account(secret.value, account);
    return !own || (strlen(own) == account.n && !memcmp(own, account.s, account.n));
}

static const char *sas_entry(const char *token, struct arena *arena)
{
    const char *endpoint = remote_variable("RCLONE_AZUREBLOB_ENDPOINT", NULL);
    if (endpoint) return arena_printf(arena, OPTION "SAS_URL=%s?%s", endpoint, token);
    return arena_printf(arena, OPTION "SAS_URL=https://%s.blob.core.windows.net/?%s", azure_account(), token);
}

static const char *secret_entry(struct secret secret, struct arena *arena)
{
    switch (secret.kind) {
    case CONNECTION_STRING:
        return arena_printf(arena, OPTION "CONNECTION_STRING=%s", secret.value);
    case ACCOUNT_KEY:
        return arena_printf(arena, OPTION "KEY=%s", secret.value);
    case SAS_TOKEN:
        return sas_entry(secret.value, arena);
    default:
        return NULL;
    }
}

void azure_remote_entries(const char *out[AZURE_REMOTE_ENTRIES], struct arena *arena)
{
    out[0] = secret_entry(find_secret(), arena);
    out[1] = out[0] ? OPTION "TYPE=azureblob" : NULL;
    out[2] = NULL;
}
