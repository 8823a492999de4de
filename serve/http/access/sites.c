#include "serve/http/access/sites.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

enum host_kind { HOST_NAME, HOST_ADDRESS, HOST_LOOPBACK };

static enum host_kind kind_of(const char *host)
{
    struct in_addr four;
    struct in6_addr six;
    if (inet_aton(host, &four)) return ntohl(four.s_addr) >> 24 == IN_LOOPBACKNET ? HOST_LOOPBACK : HOST_ADDRESS;
    if (inet_pton(AF_INET6, host, &six) != 1) return HOST_NAME;
    if (IN6_IS_ADDR_V4MAPPED(&six) && six.s6_addr[12] == IN_LOOPBACKNET) return HOST_LOOPBACK;
    return IN6_IS_ADDR_LOOPBACK(&six) ? HOST_LOOPBACK : HOST_ADDRESS;
}

bool sites_is_exposed(const char *address)
{
    struct addrinfo *found;
    if (getaddrinfo(address, "0", &(struct addrinfo){.ai_flags = AI_NUMERICHOST}, &found) != 0) return false;
    freeaddrinfo(found);
    return kind_of(address) != HOST_LOOPBACK;
}

bool sites_is_foreign(const char *origin, const char *host)
{
    const char *site = strstr(origin, "://");
    if (!site) return true; /* a sandboxed frame sends "null" */
    site += strlen("://");
    const bool has_brackets = *site == '[';
    const char *first = site + has_brackets;
    char name[NI_MAXHOST];
    snprintf(name, sizeof name, "%.*s", (int)strcspn(first, has_brackets ? "]" : ":"), first);
    const enum host_kind kind = kind_of(name);
    if (kind == HOST_NAME) return strcasecmp(name, "localhost") != 0;
    return kind == HOST_ADDRESS && (!host || strcasecmp(site, host) != 0);
}
