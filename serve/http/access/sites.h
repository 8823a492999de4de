/* Tells this machine from other sites, for a server without tokens. No name is looked up. */
#ifndef MTPS_SERVE_HTTP_ACCESS_SITES_H
#define MTPS_SERVE_HTTP_ACCESS_SITES_H

#include <stdbool.h>

/* Whether other machines may reach a server that listens on this address. A name is no address. */
bool sites_is_exposed(const char *address);

/* Whether a request with these Origin and Host headers may come from the page of another
 * site. `host` may be NULL. Equal names prove nothing, because any site can point its name
 * at this server. Equal numeric addresses do. */
bool sites_is_foreign(const char *origin, const char *host);

#endif
