/* Tells this machine from other sites, for a server without tokens. No name is looked up. */
#ifndef MTPS_SERVE_HTTP_ACCESS_SITES_H
#define MTPS_SERVE_HTTP_ACCESS_SITES_H

#include <stdbool.h>

/* Whether other machines may reach a server that listens on this address. A host name gives false, since only
 * numeric addresses are examined. */
bool sites_is_exposed(const char *address);

/* Whether a browser may have sent a request with these Origin and Host headers from the page of another site. `host`
 * may be NULL. Equal host names in both do not rule that out, because any site can point its name at this server.
 * Equal numeric addresses do. */
bool sites_is_foreign(const char *origin, const char *host);

#endif
